//! The typed configuration: the settings of the whole process, the sections, and the constraints between keys.

use std::time::Duration;

use flamestore_limits::Limits;
use flamestore_model::web_url;
use serde_json::Value;

use crate::key::{Key, active, ours};
use crate::sections::*;
use crate::setting::{Section, section, without_last_slash};
use crate::target::Targets;
use crate::values::ConfigValues;

section! {
    /// The checked configuration.
    pub struct Config {
        /// Comma-separated roles to run. `-modules` lists them.
        target: Targets = "all", active("target", "target"),
            |names: Vec<String>| Targets::parse(names.iter().map(String::as_str));
        /// Reads the tenant from the X-Scope-OrgID header. Otherwise all data belongs to the tenant `anonymous`, and a
        /// request for another tenant is refused. Set it to false explicitly to ignore the header.
        multitenancy_enabled: bool = "false", active("multitenancy_enabled", "auth.multitenancy-enabled");
        /// Enables the API for recording rules, and the evaluation of the rules that it has stored.
        recording_rules_enabled: bool = "false",
            active("tenant_settings.recording_rules.enabled", "tenant-settings.recording-rules.enabled");
        /// Processes and /debug/pprof URLs that distributors profile, and queries for counts of requests, as
        /// [a list](../using/record.md#in-the-server).
        scrape_profiles: Value = "", ours("pyroscope.scrape_profiles", "");
        /// How long to keep serving on shutdown after /ready starts to fail, so that load balancers can react.
        shutdown_delay: Duration = "0s", active("shutdown_delay", "shutdown-delay");
        /// Memory limit of the process in bytes; caches, queues and queries are sized to fit. 0 = the container's limit
        /// or the machine's memory.
        memory_limit: u64 = "0", ours("memory_limit", "memory-limit");
        /// Path under which a reverse proxy serves the UI. Changes links, not routes.
        base_url: String = "", active("api.base-url", "api.base-url"), without_last_slash;
        /// URL at which people open the UI, such as `https://profiles.example.org`. Links in alerts start with it,
        /// and identity providers send users back to it.
        external_url: String = "", ours("api.external-url", "api.external-url"), external_url;
        /// Origins of pages that may show the UI in a frame, such as `https://portal.example.org` or
        /// `https://*.example.org`.
        frame_ancestors: Vec<String> = "", ours("ui.frame_ancestors", "ui.frame-ancestors"), origin_patterns;
    } with {
        recording: RecordingSection,
        server: ServerSection,
        admin_server: AdminServerSection,
        auth: AuthSection,
        tls: TlsSection,
        cluster: ClusterSection,
        memberlist: MemberlistSection,
        ring: RingSection,
        tracing: TracingSection,
        storage: StorageSection,
        pyroscopedb: PyroscopedbSection,
        compactor: CompactorSection,
        distributor: DistributorSection,
        discovery: DiscoverySection,
        ingester: IngesterSection,
        querier: QuerierSection,
        regressions: RegressionsSection,
        debug_info: DebugInfoSection,
        source: SourceSection,
        outbound: OutboundSection,
        limits: Limits,
        runtime_config: RuntimeConfigSection,
        values: ConfigValues,
    }
}

/// The default of `limits.ingestion_rate_mb` with multi-tenancy.
const TENANT_RATE_MB: f64 = 4.0;

impl Config {
    /// Converts the values and checks constraints between keys. Returns all problems.
    pub(crate) fn from_values(values: &ConfigValues) -> Result<Self, Vec<String>> {
        let mut problems = Vec::new();
        let mut config = Config::read(values, &mut problems);
        config.derive_defaults();
        problems.extend(config.conflicts());
        if problems.is_empty() && !config.is_standalone() {
            problems.extend(config.tls.between_members());
        }
        if problems.is_empty() { Ok(config) } else { Err(problems) }
    }

    /// Whether the process has all roles and joins no cluster.
    pub fn is_standalone(&self) -> bool {
        self.target.is_all() && self.memberlist.join_members.is_empty()
    }

    /// Whether the operator has said that the names of tenants mean nothing on this server.
    pub fn ignores_tenants(&self) -> bool {
        !self.multitenancy_enabled && self.values.is_given("multitenancy_enabled")
    }

    /// Sets the defaults that depend on other keys.
    fn derive_defaults(&mut self) {
        for (dir, name) in
            [(&mut self.compactor.data_dir, "compactor"), (&mut self.querier.disk_cache_dir, "disk-cache")]
        {
            if dir.as_os_str().is_empty() {
                *dir = self.pyroscopedb.data_path.join(name);
            }
        }
        if self.server.grpc_listen_address.is_empty() && self.is_standalone() {
            self.server.grpc_listen_address = self.server.http_listen_address.clone();
        }
        // The limit protects tenants from each other. A process protects itself by its handling of overload.
        if self.multitenancy_enabled && !self.values.is_given("limits.ingestion_rate_mb") {
            self.limits.ingestion_rate_mb = TENANT_RATE_MB;
            self.values.limits.ingestion_rate_mb = TENANT_RATE_MB;
        }
        if !self.values.is_given("memberlist.advertise_port") {
            self.memberlist.advertise_port = self.memberlist.bind_port;
        }
    }

    fn conflicts(&self) -> Vec<String> {
        let Config { ring, recording, cluster, storage, .. } = self;
        let mut problems = Vec::new();
        if ring.heartbeat_period >= ring.heartbeat_timeout {
            problems.push("ingester.lifecycler.heartbeat_period: must be shorter than ring.heartbeat_timeout".into());
        }
        if recording.destination().is_some_and(|url| web_url::parse(url.expose()).is_none()) {
            let key = "compaction_worker.metrics_exporter.remote_write_address";
            problems.push(format!("{key}: must be a URL such as http://prometheus:9090/api/v1/write"));
        }
        if recording.max_catch_up < recording.interval {
            problems.push("recording_rules.max_catch_up: must be at least recording_rules.evaluation_interval".into());
        }
        if cluster.secret_file.is_none() && cluster.secret_mode != SecretMode::Require {
            problems.push(
                "cluster.secret_file (flag -cluster.secret-file): must be set together with cluster.secret_mode".into(),
            );
        }
        problems.extend(storage.missing_key().map(|path| format!("{path}: must be set for this backend")));
        problems
    }
}

/// Removes a slash at the end.
fn external_url(text: String) -> Result<String, String> {
    let url = text.trim().trim_end_matches('/');
    let is_valid =
        url.is_empty() || web_url::parse(url).is_some_and(|url| web_url::is_base(&url)) && !url.contains(' ');
    if is_valid { Ok(url.into()) } else { Err("must start with http:// or https://, and have no query".into()) }
}

fn origin_patterns(texts: Vec<String>) -> Result<Vec<String>, String> {
    let wrong: Vec<_> = texts.iter().filter(|text| !is_origin_pattern(text)).map(|text| format!("{text:?}")).collect();
    match wrong.len() {
        0 => Ok(texts),
        1 => Err(format!("{} is not an origin such as https://portal.example.org", wrong[0])),
        _ => Err(format!("{} are not origins such as https://portal.example.org", wrong.join(", "))),
    }
}

/// Browsers ignore a source that has a path, or characters that no host has.
fn is_origin_pattern(text: &str) -> bool {
    let host =
        text.strip_prefix("https://").or_else(|| text.strip_prefix("http://")).map(|it| it.trim_end_matches('/'));
    let is_host =
        |host: &str| !host.is_empty() && host.chars().all(|c| c.is_ascii_alphanumeric() || "-.:*".contains(c));
    text == "*" || host.is_some_and(is_host)
}

/// The configuration keeps its values, for the pages that show them.
impl Section for ConfigValues {
    fn keys() -> Vec<Key> {
        Vec::new()
    }

    fn read(values: &ConfigValues, _: &mut Vec<String>) -> Self {
        values.clone()
    }
}

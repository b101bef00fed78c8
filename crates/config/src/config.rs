//! The typed configuration, one struct for each section, made from the values of the registry.

use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use flamestore_limits::Limits;

use crate::endpoint::Endpoint;
use crate::read::Read;
use crate::recording::{self, RecordingSection};
use crate::security::{self, AdminServerSection, AuthSection, ClusterSection, TlsSection};
use crate::target::Targets;
use crate::values::ConfigValues;

/// The checked configuration.
#[derive(Debug, Clone)]
pub struct Config {
    pub target: Targets,
    pub multitenancy_enabled: bool,
    /// Whether users may store recording rules.
    pub recording_rules_enabled: bool,
    pub recording: RecordingSection,
    /// Unchecked, because a mistake in a target must not stop the process. An empty text if it is not set.
    pub scrape_profiles: serde_json::Value,
    pub shutdown_delay: Duration,
    /// 0 = the memory of the container or the machine.
    pub memory_limit: u64,
    /// Path of the UI behind a proxy, without a slash at its end.
    pub base_url: String,
    /// URL at which people open the UI, without a slash at its end. Empty if it is not known.
    pub external_url: String,
    /// Sources in the syntax of a content security policy.
    pub frame_ancestors: Vec<String>,
    pub server: ServerSection,
    pub admin_server: AdminServerSection,
    pub auth: AuthSection,
    pub tls: TlsSection,
    pub cluster: ClusterSection,
    pub memberlist: MemberlistSection,
    pub ring: RingSection,
    pub tracing: TracingSection,
    pub storage: StorageSection,
    pub pyroscopedb: PyroscopedbSection,
    pub compactor: CompactorSection,
    pub distributor: DistributorSection,
    pub ingester: IngesterSection,
    pub querier: QuerierSection,
    pub regressions: RegressionsSection,
    pub debug_info: DebugInfoSection,
    pub outbound: OutboundSection,
    pub limits: Limits,
    pub runtime_config: RuntimeConfigSection,
    pub self_profiling: SelfProfilingSection,
    /// Lines for the log about settings without effect, with the reason.
    pub notes: Vec<String>,
    /// The values by path, for the configuration pages.
    pub values: ConfigValues,
}

/// The continuous search for regressions.
#[derive(Debug, Clone)]
pub struct RegressionsSection {
    pub enabled: bool,
    pub evaluation_interval: Duration,
    /// The URLs may have passwords.
    pub alertmanager_urls: Vec<Secret>,
    pub alertmanager_credentials_file: Option<PathBuf>,
}

/// Uploads and downloads of debug information.
#[derive(Debug, Clone)]
pub struct DebugInfoSection {
    /// Whether uploads are accepted.
    pub enabled: bool,
    pub upload_timeout: Duration,
    pub upload_stale_period: Duration,
    pub max_concurrent_uploads: usize,
    /// The URLs may have passwords.
    pub debuginfod_urls: Vec<Secret>,
}

/// Requests to other servers.
#[derive(Debug, Clone, Default)]
pub struct OutboundSection {
    pub ca_files: Vec<PathBuf>,
    /// Each is `URL PATH`.
    pub credentials_files: Vec<String>,
    /// Each is `URL NAME=VALUE`.
    pub headers: Vec<Secret>,
}

/// Listeners and log.
#[derive(Debug, Clone)]
pub struct ServerSection {
    /// Empty = all addresses.
    pub http_listen_address: String,
    pub http_listen_port: u16,
    /// 0 = no bound.
    pub http_listen_conn_limit: u64,
    pub grpc_listen_address: String,
    pub grpc_listen_port: u16,
    pub graceful_shutdown_timeout: Duration,
    pub http_read_timeout: Duration,
    pub http_read_header_timeout: Duration,
    pub http_write_timeout: Duration,
    pub http_idle_timeout: Duration,
    pub grpc_max_recv_msg_bytes: usize,
    pub grpc_max_send_msg_bytes: usize,
    /// 0 = no bound.
    pub grpc_max_concurrent_streams: u64,
    pub path_prefix: String,
    /// `logfmt` or `json`.
    pub log_format: String,
    /// `debug`, `info`, `warn` or `error`.
    pub log_level: String,
    pub log_requests_at_info: bool,
    /// In `/metrics`.
    pub max_tenant_histograms: usize,
}

/// Gossip.
#[derive(Debug, Clone)]
pub struct MemberlistSection {
    pub node_name: String,
    pub bind_addr: Vec<String>,
    pub bind_port: u16,
    pub advertise_addr: String,
    pub advertise_port: u16,
    pub join_members: Vec<String>,
    pub cluster_label: String,
    pub abort_if_join_fails: bool,
    pub min_join_backoff: Duration,
    pub max_join_backoff: Duration,
    pub max_join_retries: u64,
    pub rejoin_interval: Duration,
    pub leave_timeout: Duration,
    pub left_members_timeout: Duration,
    pub stream_timeout: Duration,
    /// Sends of a message for each digit of the number of members.
    pub retransmit_factor: u64,
    pub push_pull_interval: Duration,
    pub gossip_interval: Duration,
    pub gossip_nodes: u64,
    pub gossip_to_dead_time: Duration,
}

/// Ring membership: addresses, heartbeats and timeouts.
#[derive(Debug, Clone)]
pub struct RingSection {
    pub heartbeat_period: Duration,
    pub heartbeat_timeout: Duration,
    pub excluded_zones: Vec<String>,
    /// Empty = the interface with the default route.
    pub interface_names: Vec<String>,
    pub enable_inet6: bool,
    pub unregister_on_shutdown: bool,
}

/// Traces of the process itself.
#[derive(Debug, Clone)]
pub struct TracingSection {
    pub enabled: bool,
    /// Empty = the address in the environment, if any.
    pub otlp_endpoint: String,
}

/// The bucket.
#[derive(Debug, Clone)]
pub struct StorageSection {
    pub backend: Backend,
    pub prefix: String,
    pub filesystem_dir: PathBuf,
    /// Concurrent requests to a remote store.
    pub max_requests: usize,
    pub s3: S3Section,
    pub gcs: GcsSection,
    pub azure: AzureSection,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Backend {
    Filesystem,
    S3,
    Gcs,
    Azure,
}

#[derive(Debug, Clone)]
pub struct S3Section {
    pub endpoint: String,
    pub region: String,
    pub bucket_name: String,
    pub access_key_id: String,
    pub secret_access_key: Secret,
    pub insecure: bool,
    pub force_path_style: bool,
    /// `auto`, `path-style` or `virtual-hosted`.
    pub bucket_lookup_type: String,
    pub native_aws_auth_enabled: bool,
    /// `SSE-S3`, `SSE-KMS` or empty.
    pub sse_type: String,
    pub sse_kms_key_id: String,
}

#[derive(Debug, Clone)]
pub struct GcsSection {
    pub bucket_name: String,
    pub service_account: Secret,
    pub endpoint: String,
}

#[derive(Debug, Clone)]
pub struct AzureSection {
    pub account_name: String,
    pub account_key: Secret,
    pub connection_string: Secret,
    pub container_name: String,
    pub endpoint_suffix: String,
    pub user_assigned_id: String,
    pub az_tenant_id: String,
    pub client_id: String,
    pub client_secret: Secret,
    pub max_retries: u64,
}

/// The local directory, block size and retention by disk.
#[derive(Debug, Clone)]
pub struct PyroscopedbSection {
    pub data_path: PathBuf,
    pub max_block_duration: Duration,
    pub row_group_target_bytes: u64,
    pub min_free_disk_gb: u64,
    /// 0 to 1.
    pub min_disk_available_share: f64,
    pub enforcement_interval: Duration,
    pub disable_enforcement: bool,
}

#[derive(Debug, Clone)]
pub struct CompactorSection {
    pub compaction_interval: Duration,
    /// Each a multiple of the one before.
    pub block_ranges: Vec<Duration>,
    pub compaction_concurrency: usize,
    /// `None` = no bound.
    pub max_compaction_time: Option<Duration>,
    pub cleanup_interval: Duration,
    pub deletion_delay: Duration,
    pub enabled_tenants: Vec<String>,
    pub disabled_tenants: Vec<String>,
    pub block_cleanup_enabled: bool,
    /// Memory limit of a job.
    pub max_memory_bytes: u64,
    /// 0 = no bound.
    pub max_block_bytes: u64,
    pub brief_index: bool,
    /// Folder for temporary files of jobs.
    pub data_dir: PathBuf,
    /// 0 = no bound.
    pub max_tenant_bytes: u64,
}

#[derive(Debug, Clone)]
pub struct DistributorSection {
    pub push_timeout: Duration,
    pub max_inflight_bytes: usize,
    pub max_decoding_bytes: usize,
    /// 0 = as many as there are cores.
    pub max_concurrent_decodes: usize,
    /// Additional ports for OTLP, which the public port serves too.
    pub otlp_grpc: Option<Endpoint>,
    pub otlp_http: Option<Endpoint>,
}

#[derive(Debug, Clone)]
pub struct IngesterSection {
    pub max_head_bytes: usize,
    pub max_head_age: Duration,
    /// `auto`, `none`, `async` or `sync`.
    pub log_copy: String,
    /// 0 = the default of the mode.
    pub log_copy_interval: Duration,
    pub replication_factor: u64,
    pub wal_dir: PathBuf,
    pub wal_segment_bytes: u64,
    pub wal_commit_delay: Duration,
    pub wal_commit_bytes: usize,
    pub wal_queue_bytes: usize,
    pub flush_concurrency: usize,
    /// Empty = the host's name.
    pub id: String,
    pub address: String,
    /// 0 = the gRPC port.
    pub port: u16,
    pub availability_zone: String,
}

#[derive(Debug, Clone)]
pub struct QuerierSection {
    pub max_concurrent: usize,
    pub max_queued: usize,
    pub timeout: Duration,
    pub block_cache_bytes: usize,
    /// 0 = none.
    pub result_cache_bytes: u64,
    /// 0 = none; else at least [`MIN_DISK_CACHE_BYTES`].
    pub disk_cache_bytes: u64,
    pub disk_cache_dir: PathBuf,
    /// `usize::MAX`: no bound.
    pub max_query_bytes: usize,
}

/// Files with overrides by tenant.
#[derive(Debug, Clone)]
pub struct RuntimeConfigSection {
    /// Or addresses that begin with `http://` or `https://`.
    pub files: Vec<PathBuf>,
    pub period: Duration,
    /// Timeout for fetching a file from a server.
    pub http_client_timeout: Duration,
}

#[derive(Debug, Clone)]
pub struct SelfProfilingSection {
    pub disable_push: bool,
    /// Empty = `anonymous`.
    pub tenant_id: String,
}

/// A secret that `Debug` and pages do not show.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Secret(pub(crate) String);

impl Secret {
    /// The secret, for use in credentials.
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_empty() { "Secret(empty)" } else { "Secret(********)" })
    }
}

/// Default ports of OTLP.
const OTLP_GRPC_PORT: u16 = 4317;
const OTLP_HTTP_PORT: u16 = 4318;

/// Smallest useful disk cache.
const MIN_DISK_CACHE_BYTES: u64 = 64 << 20;

impl Config {
    /// Converts the values and checks constraints between keys. Returns all problems.
    pub(crate) fn from_values(values: ConfigValues, notes: Vec<String>) -> Result<Self, Vec<String>> {
        let read = Read { values: &values };
        let mut problems = Vec::new();

        let target = Targets::parse(read.list("target").iter().map(String::as_str)).unwrap_or_else(|why| {
            problems.push(format!("target: {why}"));
            Targets::default()
        });
        let block_ranges = read.durations("compactor.block_ranges").unwrap_or_else(|why| {
            problems.push(format!("compactor.block_ranges: {why}"));
            Vec::new()
        });
        let share = read.float("pyroscopedb.min_disk_available_percentage");
        if !(0.0..1.0).contains(&share) {
            problems.push(format!("pyroscopedb.min_disk_available_percentage: {share} is not a share from 0 to 1"));
        }
        for never_zero in [
            "compactor.compaction_interval",
            "compactor.cleanup_interval",
            "querier.timeout",
            "debug_info.upload_timeout",
            "debug_info.upload_stale_period",
            "server.http_server_read_timeout",
            "server.http_server_write_timeout",
            "server.http_server_idle_timeout",
            "auth.reload_period",
            "runtime_config.period",
            "runtime_config.http_client_timeout",
            "pyroscopedb.enforcement_interval",
            "pyroscopedb.max_block_duration",
            "ingester.max_head_age",
            "ingester.lifecycler.heartbeat_period",
            "ingester.lifecycler.ring.heartbeat_timeout",
        ] {
            if read.duration(never_zero).is_zero() {
                problems.push(format!("{never_zero}: must be longer than 0"));
            }
        }

        let heartbeat = read.duration("ingester.lifecycler.heartbeat_period");
        if heartbeat >= read.duration("ingester.lifecycler.ring.heartbeat_timeout") {
            problems.push("ingester.lifecycler.heartbeat_period: must be shorter than ring.heartbeat_timeout".into());
        }

        let mut endpoint = |path, default_port| match read.text(path) {
            none if none.is_empty() => None,
            text => Endpoint::parse(&text, default_port).map_err(|why| problems.push(format!("{path}: {why}"))).ok(),
        };
        let otlp_grpc = endpoint("distributor.receivers.otlp.protocols.grpc.endpoint", OTLP_GRPC_PORT);
        let otlp_http = endpoint("distributor.receivers.otlp.protocols.http.endpoint", OTLP_HTTP_PORT);

        let data_path = PathBuf::from(read.text("pyroscopedb.data_path"));
        let compactor_dir = match read.text("compactor.data_dir") {
            none if none.is_empty() => data_path.join("compactor"),
            dir => PathBuf::from(dir),
        };
        let disk_cache_dir = match read.text("querier.disk_cache_dir") {
            none if none.is_empty() => data_path.join("disk-cache"),
            dir => PathBuf::from(dir),
        };
        let disk_cache_bytes = read.int("querier.disk_cache_bytes");
        if (1..MIN_DISK_CACHE_BYTES).contains(&disk_cache_bytes) {
            problems.push(format!("querier.disk_cache_bytes: must be 0 or at least {MIN_DISK_CACHE_BYTES}"));
        }
        let external_url = read.text("api.external-url").trim().trim_end_matches('/').to_owned();
        let is_url = ["http://", "https://"].iter().any(|scheme| external_url.starts_with(scheme));
        if !external_url.is_empty() && (!is_url || external_url.contains(['?', '#', ' '])) {
            problems.push("api.external-url: must start with http:// or https://, and have no query".to_owned());
        }
        let frame_ancestors = read.list("ui.frame_ancestors");
        for text in frame_ancestors.iter().filter(|text| !is_origin_pattern(text)) {
            problems.push(format!("ui.frame_ancestors: {text:?} is not an origin such as https://portal.example.org"));
        }
        let wal_dir = match read.text("ingester.wal_dir") {
            none if none.is_empty() => data_path.join("wal"),
            dir => PathBuf::from(dir),
        };
        let config = Config {
            target,
            recording_rules_enabled: read.bool("tenant_settings.recording_rules.enabled"),
            recording: recording::section(&read, &mut problems),
            scrape_profiles: read.value("pyroscope.scrape_profiles").clone(),
            multitenancy_enabled: read.bool("multitenancy_enabled"),
            shutdown_delay: read.duration("shutdown_delay"),
            memory_limit: read.int("memory_limit"),
            base_url: read.text("api.base-url").trim_end_matches('/').to_owned(),
            external_url,
            frame_ancestors,
            server: ServerSection {
                http_listen_address: read.text("server.http_listen_address"),
                http_listen_port: read.port("server.http_listen_port"),
                http_listen_conn_limit: read.int("server.http_listen_conn_limit"),
                grpc_listen_address: read.text("server.grpc_listen_address"),
                grpc_listen_port: read.port("server.grpc_listen_port"),
                graceful_shutdown_timeout: read.duration("server.graceful_shutdown_timeout"),
                http_read_timeout: read.duration("server.http_server_read_timeout"),
                http_read_header_timeout: read.duration("server.http_server_read_header_timeout"),
                http_write_timeout: read.duration("server.http_server_write_timeout"),
                http_idle_timeout: read.duration("server.http_server_idle_timeout"),
                grpc_max_recv_msg_bytes: read.size("server.grpc_server_max_recv_msg_size"),
                grpc_max_send_msg_bytes: read.size("server.grpc_server_max_send_msg_size"),
                grpc_max_concurrent_streams: read.int("server.grpc_server_max_concurrent_streams"),
                path_prefix: read.text("server.http_path_prefix").trim_end_matches('/').to_owned(),
                log_format: read.text("server.log_format"),
                log_level: read.text("server.log_level"),
                log_requests_at_info: read.bool("server.log_request_at_info_level_enabled"),
                max_tenant_histograms: read.size("server.max_tenant_histograms"),
            },
            admin_server: security::admin_server(&read, &mut problems),
            auth: security::auth(&read),
            tls: security::tls(&read, &mut problems),
            cluster: security::cluster(&read, &mut problems),
            memberlist: MemberlistSection {
                node_name: read.text("memberlist.node_name"),
                bind_addr: read.list("memberlist.bind_addr"),
                bind_port: read.port("memberlist.bind_port"),
                advertise_addr: read.text("memberlist.advertise_addr"),
                // The default is the default of bind_port.
                advertise_port: match values.is_given("memberlist.advertise_port") {
                    true => read.port("memberlist.advertise_port"),
                    false => read.port("memberlist.bind_port"),
                },
                join_members: read.list("memberlist.join_members"),
                cluster_label: read.text("memberlist.cluster_label"),
                abort_if_join_fails: read.bool("memberlist.abort_if_cluster_join_fails"),
                min_join_backoff: read.duration("memberlist.min_join_backoff"),
                max_join_backoff: read.duration("memberlist.max_join_backoff"),
                max_join_retries: read.int("memberlist.max_join_retries"),
                rejoin_interval: read.duration("memberlist.rejoin_interval"),
                leave_timeout: read.duration("memberlist.leave_timeout"),
                left_members_timeout: read.duration("memberlist.left_ingesters_timeout"),
                stream_timeout: read.duration("memberlist.stream_timeout"),
                retransmit_factor: read.int("memberlist.retransmit_factor"),
                push_pull_interval: read.duration("memberlist.pull_push_interval"),
                gossip_interval: read.duration("memberlist.gossip_interval"),
                gossip_nodes: read.int("memberlist.gossip_nodes"),
                gossip_to_dead_time: read.duration("memberlist.gossip_to_dead_nodes_time"),
            },
            ring: RingSection {
                heartbeat_period: read.duration("ingester.lifecycler.heartbeat_period"),
                heartbeat_timeout: read.duration("ingester.lifecycler.ring.heartbeat_timeout"),
                excluded_zones: read.list("ingester.lifecycler.ring.excluded_zones"),
                interface_names: read.list("ingester.lifecycler.interface_names"),
                enable_inet6: read.bool("ingester.lifecycler.enable_inet6"),
                unregister_on_shutdown: read.bool("ingester.lifecycler.unregister_on_shutdown"),
            },
            tracing: TracingSection {
                enabled: read.bool("tracing.enabled"),
                otlp_endpoint: read.text("tracing.otlp_endpoint"),
            },
            storage: StorageSection {
                backend: match read.text("storage.backend").as_str() {
                    "s3" => Backend::S3,
                    "gcs" => Backend::Gcs,
                    "azure" => Backend::Azure,
                    _ => Backend::Filesystem,
                },
                prefix: read.text("storage.prefix").trim_matches('/').to_owned(),
                filesystem_dir: PathBuf::from(read.text("storage.filesystem.dir")),
                max_requests: read.size("storage.max_requests").max(1),
                s3: S3Section {
                    endpoint: read.text("storage.s3.endpoint"),
                    region: read.text("storage.s3.region"),
                    bucket_name: read.text("storage.s3.bucket_name"),
                    access_key_id: read.text("storage.s3.access_key_id"),
                    secret_access_key: read.secret("storage.s3.secret_access_key"),
                    insecure: read.bool("storage.s3.insecure"),
                    force_path_style: read.bool("storage.s3.force_path_style"),
                    bucket_lookup_type: read.text("storage.s3.bucket_lookup_type"),
                    native_aws_auth_enabled: read.bool("storage.s3.native_aws_auth_enabled"),
                    sse_type: read.text("storage.s3.sse.type"),
                    sse_kms_key_id: read.text("storage.s3.sse.kms_key_id"),
                },
                gcs: GcsSection {
                    bucket_name: read.text("storage.gcs.bucket_name"),
                    service_account: read.secret("storage.gcs.service_account"),
                    endpoint: read.text("storage.gcs.endpoint"),
                },
                azure: AzureSection {
                    account_name: read.text("storage.azure.account_name"),
                    account_key: read.secret("storage.azure.account_key"),
                    connection_string: read.secret("storage.azure.connection_string"),
                    container_name: read.text("storage.azure.container_name"),
                    endpoint_suffix: read.text("storage.azure.endpoint_suffix"),
                    user_assigned_id: read.text("storage.azure.user_assigned_id"),
                    az_tenant_id: read.text("storage.azure.az_tenant_id"),
                    client_id: read.text("storage.azure.client_id"),
                    client_secret: read.secret("storage.azure.client_secret"),
                    max_retries: read.int("storage.azure.max_retries"),
                },
            },
            pyroscopedb: PyroscopedbSection {
                data_path,
                max_block_duration: read.duration("pyroscopedb.max_block_duration"),
                row_group_target_bytes: read.int("pyroscopedb.row_group_target_size"),
                min_free_disk_gb: read.int("pyroscopedb.min_free_disk_gb"),
                min_disk_available_share: share,
                enforcement_interval: read.duration("pyroscopedb.enforcement_interval"),
                disable_enforcement: read.bool("pyroscopedb.disable_enforcement"),
            },
            compactor: CompactorSection {
                compaction_interval: read.duration("compactor.compaction_interval"),
                block_ranges,
                compaction_concurrency: read.size("compactor.compaction_concurrency").max(1),
                max_compaction_time: Some(read.duration("compactor.max_compaction_time")).filter(|d| !d.is_zero()),
                cleanup_interval: read.duration("compactor.cleanup_interval"),
                deletion_delay: read.duration("compactor.deletion_delay"),
                enabled_tenants: read.list("compactor.enabled_tenants"),
                disabled_tenants: read.list("compactor.disabled_tenants"),
                block_cleanup_enabled: read.bool("compactor.block_cleanup_enabled"),
                max_memory_bytes: read.size("compactor.max_memory_bytes") as u64,
                max_block_bytes: read.size("compactor.max_block_bytes") as u64,
                brief_index: read.bool("compactor.brief_index"),
                data_dir: compactor_dir,
                max_tenant_bytes: read.size("compactor.max_tenant_bytes") as u64,
            },
            distributor: DistributorSection {
                push_timeout: read.duration("distributor.pushtimeout"),
                max_inflight_bytes: read.size("distributor.max_inflight_bytes"),
                max_decoding_bytes: read.size("distributor.max_decoding_bytes"),
                max_concurrent_decodes: read.size("distributor.max_concurrent_decodes"),
                otlp_grpc,
                otlp_http,
            },
            ingester: IngesterSection {
                max_head_bytes: read.size("ingester.max_head_bytes"),
                max_head_age: read.duration("ingester.max_head_age"),
                log_copy: read.text("ingester.log_copy"),
                log_copy_interval: read.duration("ingester.log_copy_interval"),
                replication_factor: read.int("ingester.lifecycler.ring.replication_factor"),
                wal_dir,
                wal_segment_bytes: read.int("ingester.wal_segment_bytes"),
                wal_commit_delay: read.duration("ingester.wal_commit_delay"),
                wal_commit_bytes: read.size("ingester.wal_commit_bytes"),
                wal_queue_bytes: read.size("ingester.wal_queue_bytes"),
                flush_concurrency: read.size("ingester.flush_concurrency").max(1),
                id: read.text("ingester.lifecycler.id"),
                address: read.text("ingester.lifecycler.address"),
                port: read.port("ingester.lifecycler.port"),
                availability_zone: read.text("ingester.lifecycler.availability_zone"),
            },
            querier: QuerierSection {
                max_concurrent: read.size("frontend_worker.max_concurrent").max(1),
                max_queued: read.size("querier.max_queued"),
                timeout: read.duration("querier.timeout"),
                block_cache_bytes: read.size("querier.block_cache_bytes"),
                result_cache_bytes: read.int("querier.result_cache_bytes"),
                disk_cache_bytes,
                disk_cache_dir,
                max_query_bytes: match read.size("querier.max_query_bytes") {
                    0 => usize::MAX,
                    bytes => bytes,
                },
            },
            regressions: RegressionsSection {
                enabled: read.bool("regressions.enabled"),
                evaluation_interval: read.duration("regressions.evaluation_interval"),
                alertmanager_urls: read.list("regressions.alertmanager_urls").into_iter().map(Secret).collect(),
                alertmanager_credentials_file: read.file("regressions.alertmanager_credentials_file"),
            },
            debug_info: DebugInfoSection {
                enabled: read.bool("debug_info.enabled"),
                upload_timeout: read.duration("debug_info.upload_timeout"),
                upload_stale_period: read.duration("debug_info.upload_stale_period"),
                max_concurrent_uploads: read.size("debug_info.max_concurrent_uploads").max(1),
                debuginfod_urls: read.list("symbolizer.debuginfod_url").into_iter().map(Secret).collect(),
            },
            outbound: OutboundSection {
                ca_files: read.list("outbound.ca_files").iter().map(PathBuf::from).collect(),
                credentials_files: read.list("outbound.credentials_files"),
                headers: read.list("outbound.headers").into_iter().map(Secret).collect(),
            },
            runtime_config: RuntimeConfigSection {
                files: read.list("runtime_config.file").iter().map(PathBuf::from).collect(),
                period: read.duration("runtime_config.period"),
                http_client_timeout: read.duration("runtime_config.http_client_timeout"),
            },
            self_profiling: SelfProfilingSection {
                disable_push: read.bool("self_profiling.disable_push"),
                tenant_id: read.text("self_profiling.tenant_id"),
            },
            limits: values.limits.clone(),
            notes,
            values: values.clone(),
        };
        if !(Duration::from_secs(1)..=Duration::from_secs(3600)).contains(&config.regressions.evaluation_interval) {
            problems.push("regressions.evaluation_interval: must be between 1s and 1h".into());
        }
        problems.extend(config.missing());
        if problems.is_empty() && !config.is_standalone() {
            problems.extend(config.tls.between_members());
        }
        if problems.is_empty() { Ok(config) } else { Err(problems) }
    }

    /// Whether the process has all roles and joins no cluster.
    pub fn is_standalone(&self) -> bool {
        self.target.is_all() && self.memberlist.join_members.is_empty()
    }

    /// Missing keys that the chosen backend requires.
    fn missing(&self) -> Vec<String> {
        let storage = &self.storage;
        let needs: &[(&str, bool)] = match storage.backend {
            Backend::Filesystem => &[("storage.filesystem.dir", storage.filesystem_dir == Path::new(""))],
            Backend::S3 => &[("storage.s3.bucket_name", storage.s3.bucket_name.is_empty())],
            Backend::Gcs => &[("storage.gcs.bucket_name", storage.gcs.bucket_name.is_empty())],
            Backend::Azure => &[("storage.azure.container_name", storage.azure.container_name.is_empty())],
        };
        needs
            .iter()
            .filter(|(_, gone)| *gone)
            .map(|(path, _)| format!("{path}: must be set for this backend"))
            .collect()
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::KeyKind;
    use crate::keys::{not_yet, registry};

    #[test]
    fn every_key_with_an_effect_has_a_typed_field() {
        // `from_values` names each path in its source, and nothing else in this file does.
        let source = concat!(include_str!("config.rs"), include_str!("recording.rs"), include_str!("security.rs"));
        // The keys of TLS are read by their section and their name.
        let is_read = |path: &str| source.contains(&format!("\"{path}\""));
        let is_read_in_parts = |path: &str| {
            path.contains("tls_") && path.rsplit_once('.').is_some_and(|(block, name)| is_read(block) && is_read(name))
        };
        for key in &registry().keys {
            let own = key.status.holds_a_value()
                && !matches!(key.kind, KeyKind::Limit(_))
                && not_yet::why(key.path).is_none();
            assert!(!own || is_read(key.path) || is_read_in_parts(key.path), "{} is never read", key.path);
        }
        Config::from_values(ConfigValues::default(), Vec::new()).unwrap();
    }

    #[test]
    fn secrets_are_redacted() {
        assert_eq!(format!("{:?}", Secret("hush".into())), "Secret(********)");
    }
}

//! The table of limits: one line a limit gives its field, default, flag, strict reading and its line in the reference.

use std::fmt;

use flamestore_model::Fault;
use flamestore_model::time::SECOND_NANOS;
use serde::de::{MapAccess, Visitor};
use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use crate::finding_labels::{AlertLabels, DeploymentLabels};
use crate::human_duration::HumanDuration;
use crate::limit_value::{LimitKind, LimitValue};
use crate::nearest::nearest;
use crate::recording_rule::ProvisionedRules;
use crate::relabel::{DefaultRules, RelabelRule, default_rules};
use crate::source_hosts::SourceHosts;
use crate::source_repositories::SourceRepositories;
use crate::structured::{DistributorSampling, IngestLimit, KeepOrDropRules, SymbolizerLimits};
use crate::usage_groups::UsageGroups;

/// Whether setting a limit changes anything here.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    Enforced,
    /// Checked and shown, but not used yet, for this reason.
    NotYet(&'static str),
    /// Known to Pyroscope and accepted, with the reason why there is nothing for it to limit here.
    None(&'static str),
}

/// Metadata of one limit.
#[derive(Debug, Clone, Copy)]
pub struct LimitSpec {
    /// The key under `limits:` and under a tenant in `overrides:`.
    pub name: &'static str,
    /// `limits.<name>`
    pub path: &'static str,
    /// The flag without its dash.
    pub flag: Option<&'static str>,
    pub kind: LimitKind,
    pub effect: Effect,
    pub doc: &'static str,
}

/// Errors of setting a limit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SetError {
    /// There is no limit of that name; the nearest one, if any is near.
    Unknown { name: String, nearest: Option<&'static str> },
    /// The value does not read as the limit's kind.
    Value { name: &'static str, why: String },
}

impl fmt::Display for SetError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SetError::Unknown { name, nearest: Some(near) } => {
                write!(f, "there is no limit {name:?}; did you mean {near:?}?")
            }
            SetError::Unknown { name, nearest: None } => write!(f, "there is no limit {name:?}"),
            SetError::Value { name, why } => write!(f, "limit {name}: {why}"),
        }
    }
}

impl std::error::Error for SetError {}

impl From<SetError> for Fault {
    fn from(e: SetError) -> Self {
        Fault::invalid(e.to_string())
    }
}

macro_rules! limits {
    ($( $(#[doc = $doc:literal])+ $name:ident : $type:ty = $default:expr, $flag:expr, $effect:expr; )*) => {
        /// All limits of one tenant. A field's name is its key in YAML; 0 means "off" wherever a bound is meant.
        #[derive(Debug, Clone, PartialEq)]
        pub struct Limits {
            $( $(#[doc = $doc])+ pub $name: $type, )*
        }

        impl Default for Limits {
            fn default() -> Self {
                Limits { $( $name: $default, )* }
            }
        }

        /// Every limit in the order of the table.
        pub const SPECS: &[LimitSpec] = &[
            $( LimitSpec {
                name: stringify!($name),
                path: concat!("limits.", stringify!($name)),
                flag: $flag,
                kind: <$type as LimitValue>::KIND,
                effect: $effect,
                doc: concat!($($doc),+),
            }, )*
        ];

        impl Limits {
            /// Sets one limit from a scalar, a map or a list. A null leaves it as it is.
            pub fn set(&mut self, name: &str, value: &Value) -> Result<(), SetError> {
                $( if name == stringify!($name) {
                    if !value.is_null() {
                        self.$name = <$type as LimitValue>::read(value)
                            .map_err(|why| SetError::Value { name: stringify!($name), why })?;
                    }
                    return Ok(());
                } )*
                Err(SetError::Unknown { name: name.to_owned(), nearest: nearest(name, SPECS.iter().map(|s| s.name)) })
            }

            /// The value of one limit as it would stand in YAML.
            pub fn get(&self, name: &str) -> Option<Value> {
                $( if name == stringify!($name) {
                    return Some(self.$name.show());
                } )*
                None
            }
        }
    };
}

const V2: Effect = Effect::None("there is only one storage layout and one write path");
const SHARDS: Effect = Effect::None("placement follows the observed load, not a fixed number of shards");
const ENFORCED: Effect = Effect::Enforced;
const VERSION_LABELS: [&str; 16] = [
    "version",
    "service_version",
    "service.version",
    "app_version",
    "app_kubernetes_io_version",
    "app.kubernetes.io/version",
    "release_version",
    "service_git_ref",
    "git_sha",
    "git_commit",
    "commit",
    "image_tag",
    "container.image.tag",
    "container_image_tag",
    "container.image.tags",
    "image_digest",
];

limits! {
    /// Ingestion rate limit of a tenant, in MiB of uncompressed pprof and label text per second; -1 = unlimited. With
    /// `multitenancy_enabled`, the default is 4.
    ingestion_rate_mb: f64 = -1.0, Some("distributor.ingestion-rate-limit-mb"), ENFORCED;
    /// Burst size of the ingestion rate limit, in MiB; raised to `max_profile_size_bytes` if that is larger.
    ingestion_burst_size_mb: f64 = 2.0, Some("distributor.ingestion-burst-size-mb"), ENFORCED;
    /// Maximum size of a request body, in MiB.
    ingestion_body_limit_mb: f64 = 256.0, Some("distributor.ingestion-body-limit-mb"), ENFORCED;
    /// Ingestion quota per period, maintained by an external system.
    ingestion_limit: Option<IngestLimit> = None, None, ENFORCED;
    /// Sampling probability per usage group.
    distributor_sampling: Option<DistributorSampling> = None, None, ENFORCED;
    /// Stores labels and totals of profiles that sampling drops, without stacks, in series with the label
    /// `__sampled__="true"`.
    keep_stripped_profiles: bool = false, Some("distributor.sampling.keep-stripped-profiles"), ENFORCED;
    /// Includes profiles that were stored without stacks in query results.
    include_stripped_profiles: bool = false, Some("query-backend.include-stripped-profiles"), ENFORCED;
    /// Stores the retry of a push once. If false, every request that a client sends is stored.
    deduplicate_pushes: bool = true, Some("distributor.deduplicate-pushes"), ENFORCED;
    /// Gives equal profiles the same id.
    profile_id_deterministic: bool = false, Some("validation.profile-id-deterministic"),
        Effect::None("limits.deduplicate_pushes recognises a retry by its content");
    /// Names profiles without a service `NAMESPACE/WORKLOAD`, if they have OpenTelemetry's attributes of a pod.
    name_services_by_workload: bool = false, Some("distributor.name-services-by-workload"), ENFORCED;
    /// Gives the samples of Java flight recordings the label `thread_pool`, which names at most this many pools of a profile, and
    /// calls the rest `other`. 0: no such label.
    max_thread_pools: u64 = 0, Some("distributor.max-thread-pools"), ENFORCED;
    /// Fails queries with 503 instead of returning partial results, which Grafana marks only in their names and labels.
    fail_partial_queries: bool = false, Some("querier.fail-partial-queries"), ENFORCED;
    /// Moves the start of `SelectSeries` back to a whole minute or hour if its step is a multiple of that, and at least five
    /// minutes. It is rarely needed, because summaries answer steps with any start.
    align_series_steps: bool = false, Some("querier.align-series-steps"), ENFORCED;
    /// Labels that name the version of a service, separated by commas. The search for regressions uses the first one
    /// that changes.
    version_labels: Vec<String> = VERSION_LABELS.map(str::to_owned).into(), Some("regressions.version-labels"), ENFORCED;
    /// Labels that tell the deployments of a service apart, which the search for regressions examines one by one. Commas separate
    /// groups, and vertical bars the labels of a group, of which the first that a series has counts. Empty: a service is examined as a whole.
    deployment_labels: DeploymentLabels = DeploymentLabels::default(), Some("regressions.deployment-labels"), ENFORCED;
    /// Further labels of profiles that the alert of a finding gets, separated by commas.
    alert_labels: AlertLabels = AlertLabels::default(), Some("regressions.alert-labels"), ENFORCED;
    /// A finding alerts and fails a rollout only if the causes of its deploy or change add this percentage to the cost of an
    /// instance. Smaller ones are listed as notices.
    min_regression_percent: f64 = 5.0, Some("regressions.min-percent"), ENFORCED;
    /// Prefixes of the libraries that are own code, separated by commas, such as `github.com/acme` or `org.acme`. A prefix
    /// after `-` excludes, and the longest prefix decides. Needed only where the inference of own code is wrong.
    own_code: Vec<String> = Vec::new(), Some("querier.own-code"), ENFORCED;
    /// Price of one core for a month, by which costs are also shown as money. 0 = no price.
    price_core_month: f64 = 0.0, Some("querier.price-core-month"), ENFORCED;
    /// Price of one GiB of memory for a month. 0 = no price.
    price_gib_month: f64 = 0.0, Some("querier.price-gib-month"), ENFORCED;
    /// The currency of the prices, such as `EUR`.
    price_currency: String = String::new(), Some("querier.price-currency"), ENFORCED;
    /// Hosts of repositories for source text and links to it, each with `github`, `gitlab`, `gitea` or a URL template.
    /// github.com, gitlab.com, gitea.com and codeberg.org need no entry.
    source_hosts: SourceHosts = SourceHosts::default(), Some("query-frontend.source-hosts"), ENFORCED;
    /// Repositories whose source text every reader of the tenant can see, such as `https://github.com/acme/shop` or
    /// `https://github.com/acme/*`.
    source_repositories: SourceRepositories = SourceRepositories::default(), Some("query-frontend.source-repositories"), ENFORCED;
    /// Lets every reader of the tenant see all source text that the servers in `symbolizer.debuginfod_url` have.
    source_from_debuginfod: bool = false, Some("query-frontend.source-from-debuginfod"), ENFORCED;
    /// Maximum series of one push processed concurrently.
    push_max_concurrency: u64 = 256, Some("distributor.push.max-concurrency"),
        Effect::None("the series of a push are decoded one after another and written in one batch");
    /// Maximum length of a label name, in bytes.
    max_label_name_length: u64 = 1024, Some("validation.max-length-label-name"), ENFORCED;
    /// Maximum length of a label value, in bytes. Longer values of sample labels are cut.
    max_label_value_length: u64 = 2048, Some("validation.max-length-label-value"), ENFORCED;
    /// Maximum labels per series, including `__name__` and `service_name`.
    max_label_names_per_series: u64 = 30, Some("validation.max-label-names-per-series"), ENFORCED;
    /// Maximum distinct values of `__session_id__` per series; 0 drops the label.
    max_sessions_per_series: u64 = 0, Some("validation.max-sessions-per-series"), ENFORCED;
    /// Sorts labels strictly by name.
    enforce_labels_order: bool = false, Some("validation.enforce-labels-order"),
        Effect::None("labels are always sorted by name");
    /// Accepts any UTF-8 label name. If false, dots become underscores and other names outside `[a-zA-Z0-9_]` are rejected.
    disable_label_sanitization: bool = true, Some("validation.disable-label-sanitization"), ENFORCED;
    /// Maximum uncompressed size of a stored profile, in bytes. A larger one is made to fit. 0 = only the body limit applies.
    max_profile_size_bytes: u64 = 4_194_304, Some("validation.max-profile-size-bytes"), ENFORCED;
    /// Maximum samples of a stored profile. One with more is made to fit.
    max_profile_stacktrace_samples: u64 = 16_000, Some("validation.max-profile-stacktrace-samples"), ENFORCED;
    /// Maximum labels per sample.
    max_profile_stacktrace_sample_labels: u64 = 100, Some("validation.max-profile-stacktrace-sample-labels"), ENFORCED;
    /// Maximum stack depth. Deeper stacks are truncated at the leaf end.
    max_profile_stacktrace_depth: u64 = 1000, Some("validation.max-profile-stacktrace-depth"), ENFORCED;
    /// Maximum length of a symbol, in bytes. Longer symbols are truncated at the start.
    max_profile_symbol_value_length: u64 = 65_535, Some("validation.max-profile-symbol-value-length"), ENFORCED;
    /// Usage groups: named label selectors for metrics, sampling and quotas. A name may contain `${labels.NAME}`.
    distributor_usage_groups: UsageGroups = UsageGroups::none(), None, ENFORCED;
    /// Window in which profiles of a series are summed before they are stored.
    distributor_aggregation_window: HumanDuration = HumanDuration::ZERO, Some("distributor.aggregation-window"),
        Effect::None("profiles are never summed before they are stored");
    /// Aggregation period.
    distributor_aggregation_period: HumanDuration = HumanDuration::ZERO, Some("distributor.aggregation-period"),
        Effect::None("profiles are never summed before they are stored");
    /// Relabelling rules for incoming series, in Prometheus' format.
    ingestion_relabeling_rules: Vec<RelabelRule> = Vec::new(), Some("distributor.ingestion-relabeling-rules"), ENFORCED;
    /// Position of the built-in rules: `first`, `last` or `disabled`.
    ingestion_relabeling_default_rules_position: DefaultRules = DefaultRules::First,
        Some("distributor.ingestion-relabeling-default-rules-position"), ENFORCED;
    /// Rules, keep and drop only, on `__type__` and `__unit__` of each value column.
    sample_type_relabeling_rules: KeepOrDropRules = KeepOrDropRules::default(),
        Some("distributor.sample-type-relabeling-rules"), ENFORCED;
    /// Ingesters per tenant; 0 = all.
    ingestion_tenant_shard_size: u64 = 0, Some("distributor.ingestion-tenant-shard-size"), SHARDS;
    /// Minimum duration of accepted pushes.
    ingestion_artificial_delay: HumanDuration = HumanDuration::ZERO, Some("distributor.ingestion-artificial-delay"), ENFORCED;
    /// Maximum series of a tenant in one ingester between two flushes; 0 = unlimited.
    max_local_series_per_tenant: u64 = 0, Some("ingester.max-local-series-per-tenant"), ENFORCED;
    /// Like `max_local_series_per_tenant`; the lower one applies. Each ingester enforces the full value on its own.
    /// The default grows with the memory for heads.
    max_global_series_per_tenant: u64 = 50_000, Some("ingester.max-global-series-per-tenant"), ENFORCED;
    /// Maximum query lookback; an earlier start time is clamped. 0 = unlimited.
    max_query_lookback: HumanDuration = HumanDuration::ZERO, Some("querier.max-query-lookback"), ENFORCED;
    /// Maximum time range of a query, with one second of tolerance; 0 = unlimited.
    max_query_length: HumanDuration = HumanDuration::ZERO, Some("querier.max-query-length"), ENFORCED;
    /// Maximum concurrent subqueries of a query; 0 = the number of cores.
    max_query_parallelism: u64 = 0, Some("querier.max-query-parallelism"),
        Effect::NotYet("a query reads a fixed number of blocks at a time");
    /// Enables AnalyzeQuery.
    query_analysis_enabled: bool = true, Some("querier.query-analysis-enabled"), ENFORCED;
    /// Enables series counts in AnalyzeQuery.
    query_analysis_series_enabled: bool = false, Some("querier.query-analysis-series-enabled"), ENFORCED;
    /// Default node limit of a flame graph; 0 = unlimited.
    max_flamegraph_nodes_default: u64 = 8192, Some("querier.max-flamegraph-nodes-default"), ENFORCED;
    /// Maximum node limit that a query may request; 0 = unlimited.
    max_flamegraph_nodes_max: u64 = 1_048_576, Some("querier.max-flamegraph-nodes-max"), ENFORCED;
    /// Applies the node limits of flame graphs to merged pprof profiles too.
    max_flamegraph_nodes_on_select_merge_profile: bool = false,
        Some("querier.max-flamegraph-nodes-on-select-merge-profile"), ENFORCED;
    /// Store-gateways per tenant; 0 = all.
    store_gateway_tenant_shard_size: u64 = 0, Some("store-gateway.tenant-shard-size"), SHARDS;
    /// Splits a query across queriers at multiples of this interval.
    split_queries_by_interval: HumanDuration = HumanDuration::ZERO, Some("querier.split-queries-by-interval"),
        Effect::None("one querier runs a whole query, and the store-gateways share its reads");
    /// Validates partial results before merging them.
    query_sanitize_on_merge: bool = true, Some("querier.sanitize-on-merge"),
        Effect::None("profiles are validated at ingestion");
    /// Maximum concurrent asynchronous queries per tenant.
    max_async_query_concurrency: u64 = 5, Some("query-frontend.max-async-query-concurrency"),
        Effect::None("queries are always synchronous");
    /// Retention period of blocks; 0 = use `retention_period`.
    compactor_blocks_retention_period: HumanDuration = HumanDuration::ZERO, Some("compactor.blocks-retention-period"), ENFORCED;
    /// Retention period of summaries, if they should outlast the profiles. They have the load, functions and libraries of
    /// each service. 0 = as long as the profiles.
    summary_retention_period: HumanDuration = HumanDuration::ZERO, Some("compactor.summary-retention-period"), ENFORCED;
    /// Shards a compaction splits blocks into.
    compactor_split_and_merge_shards: u64 = 0, Some("compactor.split-and-merge-shards"), SHARDS;
    /// Shards per stage of a split compaction.
    compactor_split_and_merge_stage_size: u64 = 0, Some("compactor.split-and-merge-stage-size"), SHARDS;
    /// Groups blocks are split in.
    compactor_split_groups: u64 = 1, Some("compactor.split-groups"), SHARDS;
    /// Compactors per tenant; 0 = all.
    compactor_tenant_shard_size: u64 = 0, Some("compactor.compactor-tenant-shard-size"), SHARDS;
    /// Age at which objects without a committed block are deleted. A request to delete profiles shortens it to
    /// `compactor.deletion_delay`, even if it is 0 (never).
    compactor_partial_block_deletion_delay: HumanDuration = HumanDuration::from_secs(86_400),
        Some("compactor.partial-block-deletion-delay"), ENFORCED;
    /// Writes sums of longer times next to the profiles.
    compactor_downsampler_enabled: bool = true, Some("compactor.compactor-downsampler-enabled"),
        Effect::None("compaction always writes roll-ups");
    /// Encryption of this tenant's objects.
    s3_sse_type: String = String::new(), None, Effect::None("encryption is set for the whole bucket");
    /// KMS key of this tenant's objects.
    s3_sse_kms_key_id: String = String::new(), None, Effect::None("encryption is set for the whole bucket");
    /// KMS encryption context of this tenant's objects.
    s3_sse_kms_encryption_context: String = String::new(), None, Effect::None("encryption is set for the whole bucket");
    /// Rejects profiles older than this; 0 = disabled.
    reject_older_than: HumanDuration = HumanDuration::from_secs(3600), Some("validation.reject-older-than"), ENFORCED;
    /// Rejects profiles further in the future than this; 0 = disabled.
    reject_newer_than: HumanDuration = HumanDuration::from_secs(600), Some("validation.reject-newer-than"), ENFORCED;
    /// Write path of Pyroscope.
    write_path: String = "segment-writer".to_owned(), Some("write-path"), V2;
    /// Fraction of writes sent to ingesters.
    write_path_ingester_weight: f64 = 1.0, Some("write-path.ingester-weight"), V2;
    /// Fraction of writes sent to segment writers.
    write_path_segment_writer_weight: f64 = 0.0, Some("write-path.segment-writer-weight"), V2;
    /// Timeout of writes to segment writers.
    write_path_segment_writer_timeout: HumanDuration = HumanDuration::from_secs(5), Some("write-path.segment-writer-timeout"), V2;
    /// Compression of writes between processes.
    write_path_compression: String = "none".to_owned(), Some("write-path.compression"), V2;
    /// Acknowledges pushes before they are durable.
    async_ingest: bool = false, Some("async-ingest"), Effect::None("a push is acknowledged only after its data is durable");
    /// Enables Pyroscope's query backend.
    enable_query_backend: bool = true, Some("enable-query-backend"), V2;
    /// Start of the time range that the query backend serves.
    enable_query_backend_from: String = "auto".to_owned(), Some("enable-query-backend-from"), V2;
    /// Encoding of trees between processes.
    query_tree_enabled: bool = false, Some("querier.query-tree-enabled"), V2;
    /// Finds datasets by the index in each block.
    force_dataset_index_lookup: bool = true, Some("querier.force-dataset-index-lookup"), V2;
    /// Skips the shards without a service in that search.
    dataset_index_shard_pruning: bool = true, Some("querier.dataset-index-shard-pruning"), V2;
    /// Finds the datasets of a service by the metadata of blocks.
    dataset_lookup_from_metadata: bool = true, Some("query-backend.dataset-lookup-from-metadata"), V2;
    /// Retention period if `compactor_blocks_retention_period` is 0. If both are 0, blocks do not expire.
    retention_period: HumanDuration = HumanDuration::from_secs(31 * 86_400), Some("retention-period"), ENFORCED;
    /// Shards of a tenant.
    adaptive_placement_tenant_shards: u64 = 0, Some("adaptive-placement.tenant-shards"), SHARDS;
    /// Initial shards per service.
    adaptive_placement_default_dataset_shards: u64 = 1, Some("adaptive-placement.default-dataset-shards"), SHARDS;
    /// Load balancing of shards.
    adaptive_placement_load_balancing: String = "dynamic".to_owned(), Some("adaptive-placement.load-balancing"), SHARDS;
    /// Minimum shards per service.
    adaptive_placement_min_dataset_shards: u64 = 1, Some("adaptive-placement.min-dataset-shards"), SHARDS;
    /// Maximum shards per service.
    adaptive_placement_max_dataset_shards: u64 = 1024, Some("adaptive-placement.max-dataset-shards"), SHARDS;
    /// Bytes per second per shard.
    adaptive_placement_unit_size_bytes: u64 = 131_072, Some("adaptive-placement.unit-size-bytes"), SHARDS;
    /// Window in which shards are added quickly.
    adaptive_placement_burst_window: HumanDuration = HumanDuration::from_secs(17 * 60), Some("adaptive-placement.burst-window"), SHARDS;
    /// Window before shards are taken away.
    adaptive_placement_decay_window: HumanDuration = HumanDuration::from_secs(19 * 60), Some("adaptive-placement.decay-window"), SHARDS;
    /// Provisioned recording rules, which are read-only in the API.
    recording_rules: ProvisionedRules = ProvisionedRules::default(), None, ENFORCED;
    /// Maximum recording rules created through the API; 0 = unlimited.
    max_recording_rules: u64 = 25, Some("recording-rules.max-rules-per-tenant"), ENFORCED;
    /// Maximum size of a recording rule created through the API, in bytes of JSON; 0 = unlimited.
    max_recording_rule_size_bytes: u64 = 65_536, Some("recording-rules.max-rule-size-bytes"), ENFORCED;
    /// Maximum series of a recording rule in one window. A window with more is not written. 0 = unlimited.
    max_recording_rule_series: u64 = 10_000, Some("recording-rules.max-series-per-rule"), ENFORCED;
    /// Maximum settings of user interfaces; 0 = unlimited.
    max_settings: u64 = 1000, Some("tenant-settings.max-settings"), ENFORCED;
    /// Maximum size of a setting, in bytes of its name and value; 0 = unlimited.
    max_setting_size_bytes: u64 = 65_536, Some("tenant-settings.max-setting-size-bytes"), ENFORCED;
    /// Maximum bytes that changes of the settings write in an hour; the same for recording rules. 0 = unlimited.
    max_settings_bytes_per_hour: u64 = 268_435_456, Some("tenant-settings.max-bytes-per-hour"), ENFORCED;
    /// Maximum stored ad hoc profiles; 0 = unlimited.
    max_adhoc_profiles: u64 = 1000, Some("ad-hoc-profiles.max-profiles"), ENFORCED;
    /// Maximum total size of the ad hoc profiles in the bucket, in bytes; 0 = unlimited.
    max_adhoc_storage_bytes: u64 = 1_073_741_824, Some("ad-hoc-profiles.max-storage-bytes"), ENFORCED;
    /// Maximum requests to delete profiles. A finished request counts for 30 days. 0 = unlimited.
    max_deletion_requests: u64 = 1000, Some("compactor.max-deletion-requests"), ENFORCED;
    /// Maximum size of a file with debug information, uploaded or from debuginfod, in bytes; 0 = unlimited.
    max_debug_info_size_bytes: u64 = 1_073_741_824, Some("debug-info.max-upload-size"), ENFORCED;
    /// Maximum build ids with debug information; 0 = unlimited. At the limit, an upload displaces files that were not
    /// used within the retention period of blocks.
    max_debug_info_files: u64 = 10_000, Some("debug-info.max-files"), ENFORCED;
    /// Maximum total size of the lookup tables made from debug information, in bytes; 0 = unlimited. Unused files are
    /// displaced as for `max_debug_info_files`.
    max_debug_info_storage_bytes: u64 = 21_474_836_480, Some("debug-info.max-storage-bytes"), ENFORCED;
    /// Deletes debug information that no query and no agent has needed for this long; 0 = keep it until a limit is reached.
    debug_info_retention_period: HumanDuration = HumanDuration::ZERO, Some("debug-info.retention-period"), ENFORCED;
    /// Symbolising of native frames on the server.
    symbolizer: SymbolizerLimits = SymbolizerLimits::default(), None,
        Effect::None("native frames get names whenever the tenant has their debug information");
}

/// One MiB, which is what the `_mb` limits count in.
const MIB: f64 = 1_048_576.0;

impl Limits {
    /// Bytes a second a tenant may push; `None` = no bound. The limit 0 stops a tenant, as in Pyroscope.
    pub fn ingestion_rate_bytes(&self) -> Option<f64> {
        (self.ingestion_rate_mb >= 0.0).then_some(self.ingestion_rate_mb * MIB)
    }

    /// Size of the bucket in bytes: at least one profile of the largest allowed size, so that every valid profile can pass.
    pub fn ingestion_burst_bytes(&self) -> f64 {
        (self.ingestion_burst_size_mb * MIB).max(self.max_profile_size_bytes as f64)
    }

    /// Largest request body in bytes; `None` = no bound.
    pub fn body_limit_bytes(&self) -> Option<usize> {
        (self.ingestion_body_limit_mb > 0.0).then_some((self.ingestion_body_limit_mb * MIB) as usize)
    }

    /// Age at which blocks go; `None` = they stay.
    pub fn retention(&self) -> Option<std::time::Duration> {
        self.compactor_blocks_retention_period.enabled().or_else(|| self.retention_period.enabled())
    }

    /// The oldest time that is kept, in nanoseconds since the epoch.
    pub fn kept_from_nanos(&self, now_nanos: i64) -> i64 {
        let kept = self.retention().map(|age| i64::try_from(age.as_nanos()).unwrap_or(i64::MAX));
        kept.map_or(i64::MIN, |nanos| now_nanos.saturating_sub(nanos))
    }

    /// The oldest time that summaries keep after its profiles are deleted. `None` if they do not.
    pub fn summaries_from_nanos(&self, now_nanos: i64) -> Option<i64> {
        let period = self.summary_retention_period.enabled().map(|_| self.summary_retention_period.nanos())?;
        Some(now_nanos.saturating_sub(period).min(self.kept_from_nanos(now_nanos)))
    }

    /// Most series of a tenant in the heads of one of `ingesters`; `None` = no bound.
    pub fn max_series(&self, ingesters: usize) -> Option<u64> {
        let share = self.max_global_series_per_tenant.div_ceil(ingesters.max(1) as u64);
        [self.max_local_series_per_tenant, share].into_iter().filter(|n| *n > 0).min()
    }

    /// The relabelling of series: two lists to apply one after the other.
    pub fn series_rules(&self) -> [&[RelabelRule]; 2] {
        match self.ingestion_relabeling_default_rules_position {
            DefaultRules::First => [default_rules(), &self.ingestion_relabeling_rules],
            DefaultRules::Last => [&self.ingestion_relabeling_rules, default_rules()],
            DefaultRules::Disabled => [&self.ingestion_relabeling_rules, &[]],
        }
    }

    /// Every limit that is a number, for metrics: durations in seconds, true as 1.
    pub fn numbers(&self) -> Vec<(&'static str, f64)> {
        let number = |spec: &LimitSpec| {
            let value = self.get(spec.name)?;
            let number = match spec.kind {
                LimitKind::Bool => value.as_bool().map(|b| if b { 1.0 } else { 0.0 }),
                LimitKind::Int | LimitKind::Float => value.as_f64(),
                LimitKind::Duration => {
                    value.as_str()?.parse::<HumanDuration>().ok().map(|d| d.nanos() as f64 / SECOND_NANOS as f64)
                }
                LimitKind::Text | LimitKind::Structured => None,
            };
            Some((spec.name, number?))
        };
        SPECS.iter().filter_map(number).collect()
    }

    /// Names and values that differ from those of `base`.
    pub fn differing(&self, base: &Limits) -> Vec<(&'static str, Value)> {
        let changed = |spec: &LimitSpec| {
            let mine = self.get(spec.name)?;
            (base.get(spec.name).as_ref() != Some(&mine)).then_some((spec.name, mine))
        };
        SPECS.iter().filter_map(changed).collect()
    }
}

impl Serialize for Limits {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        let mut map = s.serialize_map(Some(SPECS.len()))?;
        for spec in SPECS {
            map.serialize_entry(spec.name, &self.get(spec.name))?;
        }
        map.end()
    }
}

/// Strict: starts from the defaults, and one unknown name or bad value refuses all.
impl<'de> Deserialize<'de> for Limits {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        struct Map;
        impl<'de> Visitor<'de> for Map {
            type Value = Limits;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a map of limits")
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Limits, A::Error> {
                let mut limits = Limits::default();
                while let Some(name) = map.next_key::<String>()? {
                    limits.set(&name, &map.next_value()?).map_err(serde::de::Error::custom)?;
                }
                Ok(limits)
            }
        }
        d.deserialize_map(Map)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn every_limit_shows_a_value_that_sets_it_again() {
        let defaults = Limits::default();
        for spec in SPECS {
            let shown = defaults.get(spec.name).unwrap();
            let mut again = Limits::default();
            again.set(spec.name, &shown).unwrap_or_else(|e| panic!("{}: {e}", spec.name));
            assert_eq!(again, defaults, "{}", spec.name);
        }
        let json = serde_json::to_string(&defaults).unwrap();
        assert_eq!(serde_json::from_str::<Limits>(&json).unwrap(), defaults);
    }

    #[test]
    fn values_read_from_yaml_scalars_and_from_flag_text() {
        let mut l = Limits::default();
        for (name, value, shown) in [
            ("ingestion_rate_mb", json!(4), json!(4)),
            ("ingestion_rate_mb", json!("0.5"), json!(0.5)),
            ("compactor_blocks_retention_period", json!("720h"), json!("30d")),
            ("reject_older_than", json!(0), json!("0s")),
            ("max_query_length", json!("0"), json!("0s")),
            ("max_global_series_per_tenant", json!("0"), json!(0)),
            ("max_global_series_per_tenant", json!(-1), json!(0)),
            ("disable_label_sanitization", json!("false"), json!(false)),
            ("s3_sse_type", json!(7), json!("7")),
            ("ingestion_relabeling_default_rules_position", json!("last"), json!("last")),
            ("distributor_usage_groups", json!({"a": "{x=\"y\"}"}), json!({"a": "{x=\"y\"}"})),
            ("distributor_usage_groups", json!("{\"a\": \"{}\"}"), json!({"a": "{}"})),
            ("max_label_name_length", json!(null), json!(1024)),
        ] {
            l.set(name, &value).unwrap_or_else(|e| panic!("{name}={value}: {e}"));
            assert_eq!(l.get(name), Some(shown), "{name}={value}");
        }
    }

    #[test]
    fn a_bad_value_or_an_unknown_name_is_refused_with_its_name() {
        for (name, value, says) in [
            ("ingestion_rate_mb", json!("fast"), "ingestion_rate_mb"),
            ("max_query_length", json!(5), "duration"),
            ("max_query_length", json!("5 parsecs"), "duration"),
            ("max_label_name_length", json!(1.5), "whole number"),
            ("async_ingest", json!("maybe"), "neither true nor false"),
            ("ingestion_limit", json!({"period": "day"}), "unknown field"),
            ("ingestion_relabeling_default_rules_position", json!("middle"), "first"),
            ("ingestion_rate", json!(1), "ingestion_rate_mb"),
            ("max_lable_name_length", json!(1), "max_label_name_length"),
            ("zebra", json!(1), "no limit"),
        ] {
            let said = Limits::default().set(name, &value).unwrap_err().to_string();
            assert!(said.contains(says), "{name}={value}: {said}");
        }
    }

    #[test]
    fn every_valid_profile_fits_the_burst() {
        let l = Limits::default();
        assert!(l.ingestion_burst_bytes() >= l.max_profile_size_bytes as f64);
        assert_eq!(l.ingestion_rate_bytes(), None);
    }

    #[test]
    fn the_tighter_bound_on_series_holds_and_zero_is_none() {
        let bound = |local, global, ingesters| {
            let l = Limits {
                max_local_series_per_tenant: local,
                max_global_series_per_tenant: global,
                ..Limits::default()
            };
            l.max_series(ingesters)
        };
        assert_eq!(bound(0, 5000, 1), Some(5000));
        assert_eq!(bound(0, 5000, 3), Some(1667));
        assert_eq!(bound(100, 5000, 3), Some(100));
        assert_eq!(bound(0, 0, 1), None);
    }

    #[test]
    fn limits_that_are_numbers_show_as_such() {
        let numbers: std::collections::HashMap<_, _> = Limits::default().numbers().into_iter().collect();
        assert_eq!(numbers["ingestion_rate_mb"], -1.0);
        assert_eq!(numbers["reject_older_than"], 3600.0);
        assert_eq!(numbers["disable_label_sanitization"], 1.0);
        assert!(!numbers.contains_key("ingestion_limit"));
    }

    #[test]
    fn retention_comes_from_the_compactors_limit_first() {
        let mut l = Limits::default();
        assert_eq!(l.retention().map(|d| d.as_secs()), Some(31 * 86_400));
        l.set("compactor_blocks_retention_period", &json!("168h")).unwrap();
        assert_eq!(l.retention().map(|d| d.as_secs()), Some(168 * 3600));
        l.set("compactor_blocks_retention_period", &json!("0")).unwrap();
        l.set("retention_period", &json!("0s")).unwrap();
        assert_eq!(l.retention(), None);
    }
}

//! The one table of errors: every refusal by its stable id, with its kind, what it discards, and the keys it depends on.

use super::{Discard, Kind};

/// One line of the table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Entry {
    /// Stable: scripts and alerts may depend on it. Never reused for something else.
    pub id: &'static str,
    pub kind: Kind,
    /// The reason under which what was thrown away is counted.
    pub discard: Option<Discard>,
    /// YAML paths of what decides, the most likely one first.
    pub keys: &'static [&'static str],
    /// Description of the error.
    pub meaning: &'static str,
    /// Advice for the caller; the relevant limits are appended.
    pub advice: &'static str,
}

macro_rules! table {
    ($( $name:ident = $id:literal, $kind:ident, $discard:expr, $keys:expr, $meaning:literal, $advice:literal; )*) => {
        /// The stable name of one way to be refused.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum FaultId {
            $( #[doc = $meaning] $name, )*
        }

        impl FaultId {
            /// All, in the order of the table.
            pub const ALL: &'static [FaultId] = &[ $( FaultId::$name, )* ];

            /// The line of the table.
            pub const fn entry(self) -> Entry {
                match self {
                    $( FaultId::$name => Entry {
                        id: $id,
                        kind: Kind::$kind,
                        discard: $discard,
                        keys: &$keys,
                        meaning: $meaning,
                        advice: $advice,
                    }, )*
                }
            }
        }
    };
}

table! {
    // Everything that has no better name: one id for each kind.
    InvalidRequest = "invalid-request", Invalid, None, [],
        "The request is malformed, or its parameters contradict each other.", "correct what the message names";
    UnreadableUpload = "unreadable-upload", Unprocessable, Some(Discard::MalformedProfile), [],
        "The body of an upload does not have the declared format, or its values cannot be used.",
        "correct the file or the parameter that the message names";
    TooLarge = "too-large", TooLarge, None, [],
        "A message or a file exceeds a size limit.", "send smaller requests";
    NoTenant = "no-tenant", Unauthenticated, None, ["multitenancy_enabled"],
        "The request has no tenant, an invalid one, or several where only one is allowed.",
        "send one tenant in the header X-Scope-OrgID, with letters, digits and !-_.*'()";
    NoCredential = "no-credential", Unauthenticated, None, ["auth.file"],
        "The request has no credential, or one that is wrong or expired.", "send a valid token, or a name and a password";
    LoopbackOnly = "loopback-only", Forbidden, None, ["auth.file", "auth.open"],
        "The server has no credentials, so it serves only its own machine.",
        "give the server credentials, or set auth.open on a network that you trust";
    SingleTenant = "single-tenant", Forbidden, None, ["multitenancy_enabled"],
        "The request names a tenant, but the server has only the tenant `anonymous`.",
        "set multitenancy_enabled, or send no tenant";
    Forbidden = "forbidden", Forbidden, None, [], "The client has no permission for this request.", "ask the operator of the server";
    NotFound = "not-found", NotFound, None, [], "The requested object does not exist.", "check the name or the id";
    Conflict = "conflict", Conflict, None, [],
        "Another client changed the object at the same time.", "read the latest version and repeat the change";
    Limited = "limited", Limited, None, [], "A rate limit or quota is exceeded.", "retry later, or send a smaller request";
    NotBuilt = "not-built", Unimplemented, None, [], "The server does not implement this feature.", "remove it from the request";
    Unavailable = "unavailable", Unavailable, None, [],
        "A component is down or overloaded.", "retry the request after a moment";
    TimedOut = "timed-out", TimedOut, None, ["querier.timeout", "server.http_server_read_timeout"],
        "The request exceeded its timeout, or the client stopped sending the body.", "send a smaller request, or send it faster";
    Cancelled = "cancelled", Cancelled, None, [], "The client cancelled the request.", "no action is needed";
    DataDamaged = "data-damaged", Corrupt, None, [],
        "Stored data is damaged.", "restore the file that the server's log names";
    ServerBug = "server-bug", Internal, None, [],
        "The server has a bug. Its log has the details.", "report it with these log lines";

    // Uploads.
    NoProfiles = "no-profiles", Invalid, None, [],
        "A push contains no profile.", "send at least one series with one sample";
    BodyTooLarge = "body-too-large", TooLarge, Some(Discard::BodySizeLimitExceeded), ["limits.ingestion_body_limit_mb"],
        "The body of a push exceeds the limit of the tenant.", "send smaller requests";
    UnfoldsTooLarge = "unfolds-too-large", TooLarge, Some(Discard::ProfileSizeLimit), ["limits.max_profile_size_bytes"],
        "An upload expands to more than 16 times the maximum profile size.", "send smaller requests";
    TooLargeForMemory = "too-large-for-memory", TooLarge, Some(Discard::ProfileSizeLimit), ["memory_limit"],
        "The memory of the process is too small to receive or to decode the request.", "send smaller requests";
    UploadNameIllegal = "upload-name-illegal", Invalid, Some(Discard::InvalidLabels), [],
        "The parameter name of /ingest does not have the form app.type{key=value}.", "write name=app.cpu{key=value}";
    OtlpMalformed = "otlp-malformed", Invalid, Some(Discard::MalformedProfile), [],
        "An OTLP request has invalid references or lacks a required field.", "fix or update the exporter";
    ProfileNotPprof = "profile-not-pprof", Unprocessable, Some(Discard::MalformedProfile), [],
        "A profile is not in the pprof format.", "send a whole pprof file, uncompressed or gzip";
    ProfileMalformed = "profile-malformed", Invalid, Some(Discard::MalformedProfile), [],
        "A pprof is malformed or inconsistent.", "fix or update the profiler";
    NoUsableSamples = "no-usable-samples", Invalid, Some(Discard::MalformedProfile), [],
        "All samples of a profile are invalid.", "send samples with known locations and no negative values";
    ProfileTooLarge = "profile-too-large", Invalid, Some(Discard::ProfileSizeLimit), ["limits.max_profile_size_bytes"],
        "A profile is too large to be made to fit the limit of size.", "send profiles more often";
    TooManySamples = "too-many-samples", Invalid, Some(Discard::SamplesLimit),
        ["limits.max_profile_stacktrace_samples"],
        "A profile has too many samples to be made to fit the limit.", "send profiles more often";
    TooManySampleLabels = "too-many-sample-labels", Invalid, Some(Discard::SampleLabelsLimit),
        ["limits.max_profile_stacktrace_sample_labels"],
        "A sample has too many labels.", "send fewer labels";
    ProfileTooOld = "profile-too-old", Invalid, Some(Discard::NotInIngestionWindow), ["limits.reject_older_than"],
        "The time of a profile is too far in the past.", "correct the clock of the sender";
    ProfileTooNew = "profile-too-new", Invalid, Some(Discard::NotInIngestionWindow), ["limits.reject_newer_than"],
        "The time of a profile is too far in the future.", "correct the clock of the sender";

    // Labels.
    NoProfileName = "no-profile-name", Invalid, Some(Discard::InvalidLabels), [],
        "A series has no label __name__.", "set it, for example to process_cpu";
    NoServiceName = "no-service-name", Invalid, Some(Discard::MissingLabels), [],
        "The label service_name is empty.", "set it to the name of the service";
    LabelNameEmpty = "label-name-empty", Invalid, Some(Discard::InvalidLabels), [],
        "A label has no name.", "name it or remove it";
    LabelNameIllegal = "label-name-illegal", Invalid, Some(Discard::InvalidLabels),
        ["limits.disable_label_sanitization"],
        "A label name has invalid characters.", "use letters, digits and _";
    LabelNamesCollide = "label-names-collide", Invalid, Some(Discard::DuplicateLabelNames),
        ["limits.disable_label_sanitization"],
        "Two label names are equal after dots were replaced by _, but their values differ.", "rename one of them";
    DuplicateLabel = "duplicate-label", Invalid, Some(Discard::DuplicateLabelNames), [],
        "A label name occurs twice in one series.", "send each label once";
    TooManyLabels = "too-many-labels", Invalid, Some(Discard::MaxLabelNamesPerSeries),
        ["limits.max_label_names_per_series"],
        "A series has too many labels, including those of its samples.", "send fewer labels";
    LabelNameTooLong = "label-name-too-long", Invalid, Some(Discard::LabelNameTooLong),
        ["limits.max_label_name_length"],
        "A label name is too long.", "shorten it";
    LabelValueTooLong = "label-value-too-long", Invalid, Some(Discard::LabelValueTooLong),
        ["limits.max_label_value_length"],
        "The value of a label is too long.", "shorten it";

    // Rates and quotas of tenants.
    RateLimited = "rate-limited", Limited, Some(Discard::RateLimited),
        ["limits.ingestion_rate_mb", "limits.ingestion_burst_size_mb"],
        "The tenant exceeds its ingestion rate.", "send fewer profiles";
    QuotaReached = "quota-reached", Limited, Some(Discard::IngestLimitReached), ["limits.ingestion_limit"],
        "The quota of the tenant for this period is exhausted.", "wait for the next period";
    TooManySeries = "too-many-series", Limited, Some(Discard::SeriesLimit),
        ["limits.max_global_series_per_tenant", "limits.max_local_series_per_tenant"],
        "A push would exceed the maximum number of active series of the tenant.", "use fewer label values";
    TooManyRules = "too-many-rules", Limited, None, ["limits.max_recording_rules"],
        "The tenant has the maximum number of recording rules.", "delete a rule first";
    TooManyChanges = "too-many-changes", Limited, None, ["limits.max_settings_bytes_per_hour"],
        "The tenant changes its settings or its recording rules too often.", "retry within an hour";
    TooManyAdHocProfiles = "too-many-adhoc-profiles", Limited, None, ["limits.max_adhoc_profiles"],
        "The tenant has the maximum number of ad hoc profiles.", "delete one first";
    AdHocStorageFull = "adhoc-storage-full", Limited, None, ["limits.max_adhoc_storage_bytes"],
        "An upload would exceed the total size of the ad hoc profiles of the tenant.", "delete some first";
    DebugFileTooLarge = "debug-file-too-large", TooLarge, None, ["limits.max_debug_info_size_bytes"],
        "A file with debug information exceeds the size limit.", "compress it with objcopy --compress-debug-sections";
    DebugFileUnusable = "debug-file-unusable", Invalid, None, [],
        "A file with debug information is truncated, is not an ELF file, has no names, or has another build id.",
        "upload the complete, unstripped executable or its debug file";
    TooManyDebugFiles = "too-many-debug-files", Limited, None, ["limits.max_debug_info_files"],
        "The tenant has the maximum number of files with debug information, and all are in use.", "delete some first";
    DebugStorageFull = "debug-storage-full", Limited, None, ["limits.max_debug_info_storage_bytes"],
        "An upload would exceed the total size of the debug information of the tenant.", "delete some files first";
    TooManyDeletions = "too-many-deletions", Limited, None, ["limits.max_deletion_requests"],
        "The tenant has the maximum number of stored requests to delete profiles.", "wait until old requests expire";

    // Overload and absence.
    Starting = "starting", Unavailable, None, [],
        "The server is starting and replays its write-ahead log.", "retry the request after a moment";
    Stopping = "stopping", Unavailable, None, ["server.graceful_shutdown_timeout"],
        "The server is stopping.", "retry the request after a moment";
    MemoryFull = "memory-full", Unavailable, None,
        ["ingester.max_head_bytes", "distributor.max_inflight_bytes", "distributor.max_decoding_bytes"],
        "The memory for request bodies, decoding, unflushed profiles or large responses is in use.",
        "retry the request after a moment";
    Overloaded = "overloaded", Unavailable, None, ["distributor.pushtimeout"],
        "The ingesters get more profiles than they can store. The push was refused before it was decoded.",
        "retry the request after a moment; if this lasts, add ingesters or give them more CPU";
    TooManyQueries = "too-many-queries", Unavailable, None, ["querier.max_queued", "frontend_worker.max_concurrent"],
        "The query queue is full.", "retry the query after a moment";
    LogFull = "log-full", Unavailable, None, [],
        "The write-ahead log has no more room, because its disk is nearly full, or the bucket is down or too slow for flushing.",
        "retry the request after a moment";
    LogBusy = "log-busy", Unavailable, None, ["ingester.wal_queue_bytes", "distributor.pushtimeout"],
        "The disk of the write-ahead log cannot keep up with the pushes.", "retry the request after a moment";
    LogFailing = "log-failing", Unavailable, None, [],
        "The write-ahead log cannot be written: the disk is full or broken.", "free or repair the disk, then retry";
    BucketFailing = "bucket-failing", Unavailable, None, [],
        "The object store returns errors or does not respond.", "retry the request after a moment";
    BucketDenied = "bucket-denied", Internal, None, [],
        "The object store refuses the credentials of the process.", "correct the credentials or their permissions";

    PushPending = "push-pending", Unavailable, None, [],
        "The profile may be stored, but that cannot be confirmed yet.", "retry the same request after a moment";
    PartialResult = "partial-result", Unavailable, None, ["limits.fail_partial_queries"],
        "The result of a query would lack profiles, and the tenant does not accept partial results.",
        "retry the query after a moment";
    IndexMoved = "index-moved", Unavailable, None, [],
        "The list of blocks changed during a query.", "retry the query";
    PartUnreachable = "part-unreachable", Unavailable, None, [],
        "A required process of the cluster does not respond.", "retry the request after a moment";

    // Queries.
    TimeRangeMissing = "time-range-missing", Invalid, Some(Discard::MissingTimeRange), [],
        "A query has no start or no end.", "set both, in milliseconds since the epoch";
    TimeRangeInvalid = "time-range-invalid", Invalid, Some(Discard::InvalidTimeRange), [],
        "The start of a query is after its end.", "swap start and end";
    TimeRangeTooLong = "time-range-too-long", Invalid, Some(Discard::QueryLimit), ["limits.max_query_length"],
        "The time range of a query is too long.", "use a shorter range";
    TooManyNodes = "too-many-nodes", Invalid, Some(Discard::FlamegraphLimit), ["limits.max_flamegraph_nodes_max"],
        "A query requests more flame graph nodes than the tenant may have, or none.", "request fewer nodes";
    MergeTooLarge = "merge-too-large", Invalid, Some(Discard::QueryLimit), ["querier.max_query_bytes"],
        "The merged data of a query exceeds the memory limit for one query.",
        "use a shorter range or a more specific selector";
    AnswerTooLarge = "answer-too-large", Invalid, Some(Discard::QueryLimit), [],
        "A merged profile exceeds the maximum message size.",
        "get it from /api/v1/query with format=pprof, which has no such limit, or set max_nodes";
    SelectorMalformed = "selector-malformed", Invalid, None, [],
        "A label selector is malformed.", "use for example {service_name=\"app\", env=~\"dev|prod\"}";
    ProfileTypeMalformed = "profile-type-malformed", Invalid, None, [],
        "A profile type does not have the form name:type:unit:period-type:period-unit.",
        "use one of those that ProfileTypes returns";
}

impl FaultId {
    /// The general id of a kind.
    pub const fn of_kind(kind: Kind) -> Self {
        match kind {
            Kind::Invalid => FaultId::InvalidRequest,
            Kind::Unprocessable => FaultId::UnreadableUpload,
            Kind::TooLarge => FaultId::TooLarge,
            Kind::Unauthenticated => FaultId::NoTenant,
            Kind::Forbidden => FaultId::Forbidden,
            Kind::NotFound => FaultId::NotFound,
            Kind::Conflict => FaultId::Conflict,
            Kind::Limited => FaultId::Limited,
            Kind::Unimplemented => FaultId::NotBuilt,
            Kind::Unavailable => FaultId::Unavailable,
            Kind::TimedOut => FaultId::TimedOut,
            Kind::Cancelled => FaultId::Cancelled,
            Kind::Corrupt => FaultId::DataDamaged,
            Kind::Internal => FaultId::ServerBug,
        }
    }

    /// The stable word.
    pub const fn as_str(self) -> &'static str {
        self.entry().id
    }

    /// Whether it says no more than the kind does.
    pub fn is_general(self) -> bool {
        self == Self::of_kind(self.entry().kind)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashSet;

    #[test]
    fn every_id_is_there_once_in_small_letters_and_dashes() {
        let mut seen = HashSet::new();
        for id in FaultId::ALL {
            let entry = id.entry();
            assert!(seen.insert(entry.id), "{} twice", entry.id);
            assert!(entry.id.chars().all(|c| c.is_ascii_lowercase() || c == '-'), "{}", entry.id);
            assert!(entry.meaning.ends_with('.') && !entry.advice.ends_with('.'), "{}", entry.id);
        }
    }

    #[test]
    fn each_kind_has_a_general_id_of_that_kind() {
        for id in FaultId::ALL {
            let kind = id.entry().kind;
            assert_eq!(FaultId::of_kind(kind).entry().kind, kind);
        }
        assert!(FaultId::ServerBug.is_general() && !FaultId::RateLimited.is_general());
    }
}

//! The metrics of pushed profiles.

use flamestore_model::{Discard, TenantId};
use flamestore_telemetry::metrics::{PROFILE_TYPE, SERVICE, TENANT, USAGE_GROUP, metrics, profile_name};

metrics! {
    pub struct DistributorMetrics("distributor") {
        /// Size of a profile as received.
        received_compressed_bytes: Histogram[profile_name("type"), TENANT] =
            "pyroscope_distributor_received_compressed_bytes", profile_bytes;
        /// Size of a profile after decompression.
        received_decompressed_bytes: Histogram[profile_name("type"), TENANT] =
            "pyroscope_distributor_received_decompressed_bytes", profile_bytes;
        /// Samples of a profile.
        received_samples: Histogram[profile_name("type"), TENANT] = "pyroscope_distributor_received_samples", numbers;
        /// Size of the samples of a profile.
        received_samples_bytes: Histogram[profile_name("type"), TENANT] =
            "pyroscope_distributor_received_samples_bytes", profile_bytes;
        /// Size of the strings, functions, locations and mappings of a profile.
        received_symbols_bytes: Histogram[profile_name("type"), TENANT] =
            "pyroscope_distributor_received_symbols_bytes", profile_bytes;
        /// Size of a profile at the stages received, sampled and normalized.
        received_decompressed_bytes_total: Histogram["stage", TENANT] =
            "pyroscope_distributor_received_decompressed_bytes_total", profile_bytes;
        /// Profiles received, by OpenTelemetry scope where there is one.
        profiles_received_total: Counter[TENANT, "scope_name", "scope_version"] =
            "pyroscope_distributor_profiles_received_total";
        /// Time to parse a profile.
        parse_duration_seconds: Histogram = "pyroscope_distributor_parse_duration_seconds", quick_seconds;
        /// Series in one push.
        push_batch_series: Histogram[TENANT] = "pyroscope_distributor_push_batch_series", numbers;
        /// Bytes of profiles after decompression, by usage group.
        usage_group_received_decompressed_total: Counter[profile_name("type"), TENANT, USAGE_GROUP] =
            "pyroscope_usage_group_received_decompressed_total";
        /// Bytes of discarded profiles, by usage group.
        usage_group_discarded_bytes_total: Counter["reason", TENANT, USAGE_GROUP] =
            "pyroscope_usage_group_discarded_bytes_total";
        /// Profiles that were stored, without repeated ones.
        stored_profiles_total: Counter[TENANT] = "flamestore_distributor_stored_profiles_total";
        /// Profiles that were refused, by the id of the error. A request that cannot be read counts as one. The tenant is
        /// empty if the request had no valid credential or tenant.
        refused_profiles_total: Counter[TENANT, "error"] = "flamestore_distributor_refused_profiles_total";
        /// Profiles that were acknowledged without being stored again, because they were retries.
        duplicate_profiles_total: Counter[TENANT] = "flamestore_distributor_duplicate_profiles_total";
        /// Profiles whose missing or implausible timestamp was replaced by that of the request.
        repaired_times_total: Counter[TENANT, "format", "reason"] = "flamestore_distributor_repaired_times_total";
        /// Sum of the values of stored profiles, in the unit of the profile type.
        profile_value_total: Counter[TENANT, SERVICE, PROFILE_TYPE] = "flamestore_profile_value_total";
        /// Profiles that are summed in flamestore_profile_value_total.
        profile_value_profiles_total: Counter[TENANT, SERVICE, PROFILE_TYPE] =
            "flamestore_profile_value_profiles_total";
        /// Number of ingesters that store each profile.
        replication_factor: Gauge = "pyroscope_distributor_replication_factor";
        /// Ingesters this distributor is connected to.
        ingester_clients: Gauge = "pyroscope_distributor_ingester_clients";
        /// Samples of all profiles received.
        profile_samples_received_total: Counter = "pyroscope_ingester_profile_samples_received_total";
        /// Profiles added to heads.
        profiles_created_total: Counter[profile_name("profile_name")] = "pyroscope_head_profiles_created_total";
        /// Sample values received by heads.
        received_sample_values_total: Counter[profile_name("profile_name")] =
            "pyroscope_head_received_sample_values_total";
        /// Sample values stored in heads.
        ingested_sample_values_total: Counter[profile_name("profile_name")] =
            "pyroscope_head_ingested_sample_values_total";
        /// Discarded samples.
        discarded_samples_total: Counter["reason", TENANT] = "pyroscope_discarded_samples_total";
        /// Bytes of discarded profiles.
        discarded_bytes_total: Counter["reason", TENANT] = "pyroscope_discarded_bytes_total";
    }
}

impl DistributorMetrics {
    /// `bytes` is 0 if other samples of the same profile are stored.
    pub(crate) fn discarded(&self, tenant: &TenantId, reason: Discard, samples: u64, bytes: u64) {
        self.discarded_samples_total.with([reason.as_str(), tenant.as_str()]).inc_by(samples);
        self.discarded_bytes_total.with([reason.as_str(), tenant.as_str()]).inc_by(bytes);
    }
}

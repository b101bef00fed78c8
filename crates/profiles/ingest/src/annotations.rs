//! Annotations of profiles that were stored although others like them were dropped or refused.
//!
//! Grafana's data source and Profiles Drilldown read them, so the field names must not change.

use flamestore_limits::quota::Reached;
use flamestore_limits::structured::IngestLimit;
use flamestore_model::Annotation;
use flamestore_model::annotation::{REFUSED, SAMPLED, THROTTLED};
use serde_json::json;

/// Returns the annotation for a profile of a sampled usage group.
pub(crate) fn sampled(usage_group: &str, probability: f64) -> Annotation {
    let body = json!({"body": {"source": {"usageGroup": usage_group, "probability": probability}}});
    Annotation::new(SAMPLED, body.to_string())
}

/// Returns the annotation for a profile of a service of which others were just refused.
pub fn refused() -> Annotation {
    Annotation::new(REFUSED, "{}")
}

/// Returns the annotation for a profile that was stored although a quota is used up.
pub fn throttled(quota: &IngestLimit, reached: &Reached<'_>) -> Annotation {
    let sampling = &quota.sampling;
    let body = json!({"body": {
        "periodType": quota.period_type,
        "periodLimitMb": reached.limit_mb,
        "limitResetTime": quota.limit_reset_time,
        "samplingPeriodSec": sampling.period.nanos() / 1_000_000_000,
        "samplingRequests": sampling.num_requests,
        "usageGroup": reached.usage_group,
    }});
    Annotation::new(THROTTLED, body.to_string())
}

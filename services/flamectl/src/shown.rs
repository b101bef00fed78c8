//! Explains empty results: the range is older than the server returns.

use flamestore_model::time::MILLISECOND_NANOS;
use serde_json::Value;

use flamestore_model::MillisRange;

use crate::client::Client;
use crate::failure::Failure;
use crate::times;

const LIMITS: &str = "/api/v1/tenant_limits";

/// Returns the failure for a query without results. It names a possible reason.
pub(crate) fn nothing(client: &Client, what: &str, range: MillisRange) -> Failure {
    let found = format!("there are no profiles of {what} from {range}");
    // The limits are unknown if the server does not have this endpoint or if the query has several tenants.
    let limits = client.get(LIMITS).ok().and_then(|text| serde_json::from_str(&text).ok());
    let hidden = limits.and_then(|limits| hidden(&limits, range, times::now_nanos() / MILLISECOND_NANOS));
    Failure::nothing(hidden.map_or(found.clone(), |why| format!("{found}; {why}")))
}

/// Returns the limit that hides the start of a range.
fn hidden(limits: &Value, range: MillisRange, now_ms: i64) -> Option<String> {
    let age = |name: &str| {
        let text = limits.get(name)?.as_str()?;
        let millis = i64::try_from(times::parse_duration(text).ok()?.as_millis()).ok()?;
        (millis > 0).then(|| (millis, format!("{text} ({name})")))
    };
    let kept = age("compactor_blocks_retention_period").or_else(|| age("retention_period"));
    let (millis, limit) = age("max_query_lookback").into_iter().chain(kept).min()?;
    (range.from_ms < now_ms.saturating_sub(millis))
        .then(|| format!("the server returns no profiles older than {limit}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_nearest_limit_is_named_if_the_range_begins_before_it() {
        let now_ms = 1_795_000_000_000;
        let range = |days: i64| MillisRange { from_ms: now_ms - days * 86_400_000, until_ms: now_ms };
        let limits =
            json!({ "max_query_lookback": "1w", "retention_period": "31d", "compactor_blocks_retention_period": "0s" });
        assert_eq!(hidden(&limits, range(6), now_ms), None);
        assert!(hidden(&limits, range(8), now_ms).unwrap().ends_with("1w (max_query_lookback)"));
        let limits = json!({ "max_query_lookback": "0s", "retention_period": "31d" });
        assert_eq!(hidden(&limits, range(30), now_ms), None);
        assert!(hidden(&limits, range(32), now_ms).unwrap().ends_with("31d (retention_period)"));
        assert_eq!(hidden(&json!({}), range(1000), now_ms), None);
    }
}

//! The route `/api/v1/import/times`.

use std::sync::Arc;

use axum::extract::{RawQuery, State};
use axum::response::Response;
use flamestore_analysis::Caller;
use flamestore_analysis::select::CheckedSelect;
use flamestore_analysis::times::{SeriesTimes, read_times};
use flamestore_ingest::ContentId;
use flamestore_model::labels::names;
use flamestore_model::{Fault, FaultId, Matcher, ProfileType, Selector, TenantId, TimeRange};
use serde::Serialize;

use super::{FromCaller, Parameters, json, refused};
use crate::frontend::Frontend;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Times {
    tenant: TenantId,
    kept_from_nanos: i64,
    series: Vec<SeriesTimes>,
}

pub(super) async fn times(
    State(frontend): State<Arc<Frontend>>,
    FromCaller(caller): FromCaller,
    RawQuery(query): RawQuery,
) -> Response {
    read(&frontend, &caller, query).await.and_then(|times| json(&times)).unwrap_or_else(refused)
}

async fn read(frontend: &Frontend, caller: &Caller, query: Option<String>) -> Result<Times, Fault> {
    let parameters = Parameters::read(query, &["service", "type", "from", "until"])?;
    let Ok([tenant]) = <[TenantId; 1]>::try_from(caller.limits.tenants()) else {
        return Err(Fault::invalid("an import has one tenant"));
    };
    let kept_from_nanos = frontend.context.overrides.of(&tenant).kept_from_nanos(frontend.context.clock.now_nanos());
    let mut times = Times { tenant, kept_from_nanos, series: Vec::new() };
    let Some(service) = parameters.get("service") else { return Ok(times) };
    let selector = Selector::default().and(Matcher::equal(names::SERVICE_NAME, service));
    let select = CheckedSelect::new(ProfileType::parse(parameters.get("type").unwrap_or_default())?, selector);
    // The limits on the range of queries do not apply: a profile that they hide would be imported again.
    let (from_ms, until_ms) = parameters.range_ms("from", "until", caller.limits.now_ms)?;
    let profiles = select.over(TimeRange::from_millis(from_ms, until_ms));
    let session = frontend.session_of_samples(&caller.limits);
    times.series = frontend
        .compute_in(session, caller, async |session| read_times(session, profiles, ContentId::is_imported).await)
        .await?;
    if caller.report.completeness().without_losses().lacks_data() {
        let message =
            "an ingester or the bucket is down, or a block cannot be read, so the stored profiles are not known";
        return Err(Fault::of(FaultId::PartialResult, message));
    }
    Ok(times)
}

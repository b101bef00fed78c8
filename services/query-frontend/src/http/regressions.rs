//! The routes `/api/v1/regressions` and `/api/v1/deploys`.

use std::sync::Arc;

use axum::extract::{RawQuery, State};
use axum::response::Response;
use flamestore_analysis::regressions::RegressionRequest;
use flamestore_findings::search;
use flamestore_model::{Fault, QueryText, time_text};
use flamestore_report::gate::DEFAULT_MIN_DURATION;
use flamestore_rpc::{Access, HttpRoutes};
use flamestore_verdict::gate::rollout::RolloutGate;

use crate::frontend::Frontend;
use crate::http::{FromCaller, Parameters, json, refused};

const OF_SELECTION: [&str; 3] = ["from", "until", "query"];
const OF_ROLLOUT: [&str; 3] = ["version", "minShare", "gate"];
/// They have no effect without `gate`.
const OF_GATE: [&str; 3] = ["minDuration", "failOnLocks", "failOnNotices"];

pub(crate) fn routes(frontend: Arc<Frontend>) -> HttpRoutes {
    HttpRoutes::new()
        .get("/api/v1/regressions", Access::Read, regressions)
        .get("/api/v1/deploys", Access::Read, deploys)
        .with_state(frontend)
}

async fn regressions(
    State(frontend): State<Arc<Frontend>>,
    FromCaller(caller): FromCaller,
    RawQuery(query): RawQuery,
) -> Response {
    let answer = async {
        let parameters = Parameters::read(query, &[OF_SELECTION, OF_ROLLOUT, OF_GATE].concat())?;
        let rollout = rollout(&parameters)?;
        let request = request(&parameters, caller.limits.now_ms)?;
        let mut report = search::regressions(&frontend.context, &caller, &request).await?;
        if rollout.wants_outcome {
            search::add_stored_findings(&frontend.context, &caller, &request, &mut report).await;
        }
        report.set_locks_apart();
        rollout.complete(&mut report);
        // Both reports have the field `partial`.
        caller.report.note_marked();
        json(&report)
    };
    answer.await.unwrap_or_else(refused)
}

async fn deploys(
    State(frontend): State<Arc<Frontend>>,
    FromCaller(caller): FromCaller,
    RawQuery(query): RawQuery,
) -> Response {
    let answer = async {
        let request = request(&Parameters::read(query, &OF_SELECTION)?, caller.limits.now_ms)?;
        let report = search::deploys(&frontend.context, &caller, &request).await?;
        caller.report.note_marked();
        json(&report)
    };
    answer.await.unwrap_or_else(refused)
}

fn request(parameters: &Parameters, now_ms: i64) -> Result<RegressionRequest, Fault> {
    let (from_ms, until_ms) = parameters.range_ms("from", "until", now_ms)?;
    let selector = parameters.get("query").map(QueryText::selector_of).transpose()?.unwrap_or_default();
    // The API treats the time 0 as missing, but here it was given.
    Ok(RegressionRequest { selector, from_ms: from_ms.max(1), until_ms: until_ms.max(1) })
}

fn rollout(parameters: &Parameters) -> Result<RolloutGate, Fault> {
    let wants_outcome = parameters.switch("gate")?;
    if !wants_outcome && let Some(name) = OF_GATE.iter().find(|name| parameters.get(name).is_some()) {
        return Err(Fault::invalid(format!("{name} needs gate=true")));
    }
    let duration = parameters.get("minDuration").unwrap_or(DEFAULT_MIN_DURATION);
    let min_duration = time_text::parse_duration_without_months(duration)
        .ok_or_else(|| Fault::invalid(format!("minDuration is {duration:?}: write a duration such as 15m")))?;
    Ok(RolloutGate {
        // A script with an unset variable must not pass because of the versions that already run.
        version: parameters.get_even_if_empty("version").map(str::to_owned),
        min_share: parameters.get("minShare").map(parse_share).transpose()?,
        wants_outcome,
        min_duration,
        counts_locks: parameters.switch("failOnLocks")?,
        counts_notices: parameters.switch("failOnNotices")?,
    })
}

fn parse_share(text: &str) -> Result<f64, Fault> {
    let share = text.parse().ok().filter(|share| (0.0..=1.0).contains(share));
    share.ok_or_else(|| Fault::invalid(format!("minShare is {text:?}: write a fraction from 0 to 1, such as 0.02")))
}

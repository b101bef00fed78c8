//! Reads the counts of requests of a comparison, and the endpoints of its causes.

use flamestore_compare::Sides;
use flamestore_model::Fault;
use flamestore_model::meaning::table::REQUESTS;
use flamestore_plan::{MAX_MERGES, Session};
use flamestore_report::{Report, Row, Warning};
use flamestore_verdict::comparison::requests;
use flamestore_verdict::traffic::Traffic;
use flamestore_verdict::traffic::mix::ChangedFunction;
use futures::{StreamExt, TryStreamExt};

use super::CompareRequest;
use super::parts::Parts;
use crate::confined::unless_refused;
use crate::traffic::{
    StoredCounts, StoredTraffic, changes_of, endpoint_behind, judge_traffic, stored_counts, traffic_of_sides,
};

#[derive(Default)]
pub(super) enum Counts {
    #[default]
    Absent,
    /// The service has counts, but they do not cover both sides.
    Unused,
    Used(Box<UsedCounts>),
}

pub(super) struct UsedCounts {
    stored: Sides<StoredCounts>,
    traffic: Sides<StoredTraffic>,
}

impl Counts {
    pub(super) fn traffic(&self) -> Option<Sides<&Traffic>> {
        let Counts::Used(used) = self else { return None };
        Some(changes_of(&used.traffic).traffic)
    }
}

pub(super) async fn counts_of(
    session: &Session,
    sides: &[Parts; 2],
    request: &CompareRequest,
) -> Result<Counts, Fault> {
    unless_refused("counts of requests", read_counts(session, sides, request).await)
}

async fn read_counts(session: &Session, [left, right]: &[Parts; 2], request: &CompareRequest) -> Result<Counts, Fault> {
    let (Some(before), Some(after)) = (left.range, right.range) else { return Ok(Counts::Absent) };
    let has_services = !left.facts.labels.service.is_empty() && !right.facts.labels.service.is_empty();
    if !has_services || REQUESTS.includes(&request.left.wanted.profile_type) {
        return Ok(Counts::Absent);
    }
    let stored = futures::try_join!(
        stored_counts(session, &left.facts.labels.service, before),
        stored_counts(session, &right.facts.labels.service, after)
    )?;
    let counts = match stored {
        (Some(before), Some(after)) => Sides { before, after },
        (None, None) => return Ok(Counts::Absent),
        _ => return Ok(Counts::Unused),
    };
    let wanted = Sides { before: &request.left.wanted, after: &request.right.wanted };
    let traffic = traffic_of_sides(session, counts.as_ref(), wanted, Sides { before, after }).await?;
    Ok(traffic.map_or(Counts::Unused, |traffic| Counts::Used(Box::new(UsedCounts { stored: counts, traffic }))))
}

/// `causes` are the largest ones, whatever rows the report lists.
pub(super) async fn add_requests(
    session: &Session,
    report: &mut Report,
    causes: &[Row],
    counts: Counts,
    right: &Parts,
    request: &CompareRequest,
) -> Result<(), Fault> {
    let UsedCounts { stored, traffic } = match counts {
        Counts::Absent => return Ok(()),
        Counts::Unused => {
            report.warnings.push(Warning::UnusedRequests);
            return Ok(());
        }
        Counts::Used(used) => *used,
    };
    let mut tests = Vec::new();
    for cause in requests::causes_to_test(causes, &request.left.wanted.profile_type) {
        tests.push(Box::pin(endpoint_behind(session, &traffic, ChangedFunction::of_row(cause))));
    }
    let endpoints = futures::stream::iter(tests).buffered(MAX_MERGES).try_collect::<Vec<_>>().await;
    let remaining = requests::excuse_causes(report, causes, unless_refused("endpoints of the causes", endpoints)?);
    let circumstances = requests::circumstances(report, &remaining, &right.facts);
    let change = judge_traffic(session, stored.as_ref(), &traffic, circumstances).await?;
    requests::add_change(report, change, changes_of(&traffic).traffic);
    Ok(())
}

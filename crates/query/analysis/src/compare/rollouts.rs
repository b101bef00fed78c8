//! Reads when the other versions of a service ran, and narrows the sides to the time that counts.

use flamestore_compare::Sides;
use flamestore_contract::Query;
use flamestore_flamegraph::quantity::{QuantityOptions, QuantitySeries};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, Matcher, Selector, TimeRange};
use flamestore_plan::{Session, finished};
use flamestore_verdict::comparison::time::{WholeSide, narrowed};
use flamestore_verdict::labels::group_value;

use super::CompareRequest;
use super::parts::{Parts, parts_within, step_ms};
use crate::confined::unless_refused;
use crate::quantities::quantity_query;
use crate::select::CheckedSelect;

/// The read of all versions that a side would select without its conditions on version labels.
struct VersionsRead {
    wanted: CheckedSelect,
    range: TimeRange,
    labels: Vec<String>,
}

impl VersionsRead {
    /// The sides of most comparisons of versions need the same read.
    fn serves(&self, other: &VersionsRead) -> bool {
        let has_same_series =
            self.wanted.profile_type == other.wanted.profile_type && self.wanted.selector == other.wanted.selector;
        has_same_series && self.range == other.range && self.labels == other.labels
    }
}

pub(super) async fn narrow(
    session: &Session,
    sides: [Parts; 2],
    request: &CompareRequest,
) -> Result<[Parts; 2], Fault> {
    let [left, right] = sides;
    let others = unless_refused("other versions", read_other_versions(session, &left, &right, request).await)?;
    let (Some(before), Some(after)) = (whole_side(&left, &others.before), whole_side(&right, &others.after)) else {
        return Ok([left, right]);
    };
    let has_one_selector = request.left.wanted.selector.has_conditions_of(&request.right.wanted.selector);
    let select_other_instances = !has_one_selector && !request.compares_endpoints();
    let times = narrowed(Sides { before, after }, &request.left.wanted.profile_type, select_other_instances);
    let parts = futures::try_join!(
        parts_within(session, left, &request.left.wanted, times.before),
        parts_within(session, right, &request.right.wanted, times.after),
    );
    parts.map(<[Parts; 2]>::from)
}

/// Returns for each side the versions that only its conditions on version labels keep out.
async fn read_other_versions(
    session: &Session,
    left: &Parts,
    right: &Parts,
    request: &CompareRequest,
) -> Result<Sides<Vec<QuantitySeries>>, Fault> {
    let of_left = versions_read(session, left, &request.left.wanted);
    let of_right = versions_read(session, right, &request.right.wanted);
    let (mut before, mut after) = match (of_left, of_right) {
        (Some(of_left), Some(of_right)) if of_left.serves(&of_right) => {
            let versions = read_versions(session, Some(of_left)).await?;
            (versions.clone(), versions)
        }
        (of_left, of_right) => futures::try_join!(read_versions(session, of_left), read_versions(session, of_right))?,
    };
    before.retain(|version| !selects(session, &request.left.wanted, version));
    after.retain(|version| !selects(session, &request.right.wanted, version));
    Ok(Sides { before, after })
}

/// Returns `None` unless the side selects versions of one service.
fn versions_read(session: &Session, side: &Parts, wanted: &CheckedSelect) -> Option<VersionsRead> {
    let service = &side.facts.labels.service;
    let (of_versions, matchers): (Vec<Matcher>, Vec<Matcher>) =
        wanted.selector.matchers.iter().cloned().partition(|matcher| is_on_version(session, matcher));
    if service.is_empty() || of_versions.is_empty() {
        return None;
    }
    let mut labels = Vec::from_iter(of_versions.into_iter().map(|matcher| matcher.name));
    labels.sort();
    labels.dedup();
    let selector = Selector { matchers }.and(Matcher::equal(SERVICE_NAME, service));
    // Only the times and the instances count, so filters of stacks do not apply.
    let wanted = CheckedSelect::new(wanted.profile_type.clone(), selector);
    Some(VersionsRead { wanted, range: side.range?, labels })
}

async fn read_versions(session: &Session, read: Option<VersionsRead>) -> Result<Vec<QuantitySeries>, Fault> {
    let Some(VersionsRead { wanted, range, labels }) = read else { return Ok(Vec::new()) };
    let options = QuantityOptions { step_ms: Some(step_ms(range)), group_by: labels, ..QuantityOptions::default() };
    let query = quantity_query(&wanted, range, Some(range), options);
    Ok(finished(session.read(Query::Quantities(query)).await?).await?.groups)
}

fn selects(session: &Session, wanted: &CheckedSelect, version: &QuantitySeries) -> bool {
    let mut conditions = wanted.selector.matchers.iter().filter(|matcher| is_on_version(session, matcher));
    conditions.all(|matcher| matcher.matches_value(group_value(version, &matcher.name).unwrap_or_default()))
}

fn is_on_version(session: &Session, matcher: &Matcher) -> bool {
    session.limits.version_labels.contains(&matcher.name)
}

/// Returns `None` if the side cannot be read, or has no data.
fn whole_side<'a>(side: &'a Parts, other_versions: &'a [QuantitySeries]) -> Option<WholeSide<'a>> {
    let quantities = side.quantities.as_ref().filter(|quantities| !quantities.total.points.is_empty())?;
    Some(WholeSide { facts: &side.facts, quantities, step_ms: step_ms(side.range?), other_versions })
}

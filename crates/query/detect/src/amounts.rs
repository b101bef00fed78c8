//! Finds the [places](crate::places) in a program whose amount has multiplied.
//!
//! The *amount* of a place is what it costs one instance: its waiting threads, or its share of the CPU time. A contrast
//! compares shares, and fails where one lock is the whole profile, or where idle threads have most of it. These searches
//! compare amounts instead. Those vary with the load, so they must rise by a large factor.
//!
//! Say that the calls of `fetch` go from 20 to 200 ms at 9:00. The first stage finds a [`Rise`] at 9:00, with the hour
//! before it and the minutes after it as its sides. [`findings`] reads these. The second stage finds that `fetch` has
//! gone from 0.2 to 2 threads, which is a [`RisenPlace`] and becomes a finding. Each search has its own stages:
//!
//! | search | first stage | second stage |
//! |---|---|---|
//! | waiting for locks | [`locks`] | [`locks`] |
//! | other waiting | [`episodes`] | [`waiting`] |
//! | a short episode of a share | [`episodes`] | [`shares`] |
//! | a share that grows over days | [`creep`] | [`shares`] |

mod callers;
pub(crate) mod creep;
pub(crate) mod episodes;
mod gains;
mod idle;
pub(crate) mod locks;
pub(crate) mod shares;
pub(crate) mod waiting;

use std::sync::Arc;

use flamestore_compare::Sides;
use flamestore_flamegraph::Tree;
use flamestore_model::time::MINUTE_MS;
use flamestore_report::regressions::{InstanceCount, MeasuredChange, Sufficiency, Waiting};

use crate::finding::{Evidence, Finding};
use crate::fleet::{Fleet, VersionSpan};
use crate::function_shares::{FunctionKey, FunctionShares};
use crate::history::{History, HistoryScope, ValueMeaning};
use crate::places::Neighbour;
use crate::reader::{Reader, SideProfiles};
use crate::statistics::{MAX_PART_OF_RISE, Share};
use crate::timeline::Timeline;

/// A place waits this many times as long as before. Twice the traffic gives four times the collisions at a lock, and
/// must be no finding.
const MIN_WAIT_FACTOR: f64 = 5.0;
/// A rise and its end must last this long, so a stall of four minutes is no finding. A baseline needs half of it.
pub(crate) const LASTING_MS: i64 = 8 * MINUTE_MS;
/// The factor by which a total or a cell must grow to be examined. A place with an eighth of a total raises it by half
/// if it waits five times as long.
const MIN_RISE_FACTOR: f64 = 1.5;

/// A time at which some places may have risen.
pub(crate) struct Rise<'a> {
    /// The span that has it.
    span: &'a VersionSpan,
    /// The span before it, if the rise began with a deploy.
    replaced: Option<&'a VersionSpan>,
    /// The sides that are compared.
    before: HistoryScope,
    after: HistoryScope,
    pub(crate) since_ms: i64,
    ended_ms: Option<i64>,
    /// The conditions that a place must meet for a finding.
    min_rise: MinRise,
}

impl Rise<'_> {
    pub(crate) fn is_deploy(&self) -> bool {
        self.replaced.is_some()
    }
}

/// An amount must grow by both a factor and a difference.
#[derive(Debug, Clone, Copy)]
struct MinRise {
    factor: f64,
    added: f64,
}

impl MinRise {
    fn is_met(self, Sides { before, after }: Sides<f64>) -> bool {
        after >= self.factor * before && after - before >= self.added
    }
}

/// The profiles of both sides of a rise. They are the input of the second stage.
pub(crate) struct RiseSides<'a> {
    rise: &'a Rise<'a>,
    measure: ValueMeaning,
    trees: Sides<Tree>,
    shares: Sides<Arc<FunctionShares>>,
    /// The whole cost of an instance.
    totals: Sides<f64>,
    /// The number of instances that have the rise.
    affected: f64,
}

/// A place that has risen enough.
pub(crate) struct RisenPlace {
    function: String,
    neighbour: Neighbour,
    /// The additional amount of an instance.
    added: f64,
    /// The whole cost that the instance would have without it.
    baseline: f64,
    measured: Option<MeasuredChange>,
    evidence: Evidence,
}

impl RiseSides<'_> {
    fn shares_of(&self, function: &str) -> Sides<Share> {
        self.shares.as_ref().map(|shares| shares.share(&[FunctionKey::total(function)]))
    }

    /// Returns a place that waits longer. `amounts` are those of one instance.
    fn waiting_place(&self, function: &str, neighbour: Neighbour, amounts: Sides<f64>) -> RisenPlace {
        let waiting = Waiting { before: amounts.before * self.affected, after: amounts.after * self.affected };
        RisenPlace {
            function: function.to_owned(),
            neighbour,
            added: amounts.after - amounts.before,
            baseline: self.totals.before,
            measured: None,
            evidence: Evidence::Waiting(waiting),
        }
    }
}

pub(crate) fn sufficiency(fleet: &Fleet) -> Sufficiency {
    let has_baseline = fleet.whole.until_ms - fleet.whole.from_ms >= 2 * LASTING_MS;
    if has_baseline { Sufficiency::Enough } else { Sufficiency::TooShort }
}

/// Returns a finding for each place that the second stage, `risen_places`, finds in some rises. A place that rises again
/// while its finding is open gets no second one.
pub(crate) async fn findings<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    mut rises: Vec<Rise<'_>>,
    risen_places: fn(&RiseSides<'_>) -> Vec<RisenPlace>,
) -> Result<Vec<Finding>, H::Error> {
    rises.sort_by_key(|rise| rise.after.from_ms);
    let mut found: Vec<Finding> = Vec::new();
    for rise in &rises {
        let sides = read_sides(reader, fleet, rise).await?;
        for place in risen_places(&sides) {
            let cause = finding(fleet, &sides, place);
            if !found.iter().any(|known| known.identity().is_continued_by(&cause.identity())) {
                found.push(cause);
            }
        }
    }
    Ok(found)
}

async fn read_sides<'a, H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    rise: &'a Rise<'a>,
) -> Result<RiseSides<'a>, H::Error> {
    let SideProfiles { trees, shares } = reader.sides(Sides { before: &rise.before, after: &rise.after }).await?;
    let total = |span, scope: &HistoryScope| fleet.load(span, scope.from_ms, scope.until_ms).per_instance();
    let before = total(rise.replaced.unwrap_or(rise.span), &rise.before);
    let after = total(rise.span, &rise.after);
    let affected = latest_instances(fleet, rise, rise.span);
    Ok(RiseSides { rise, measure: reader.measure, trees, shares, totals: Sides { before, after }, affected })
}

/// Counts the instances of a span at the end of a rise. A rollout may have gone on since its start.
fn latest_instances(fleet: &Fleet, rise: &Rise<'_>, span: &VersionSpan) -> f64 {
    let until_ms = rise.ended_ms.unwrap_or(i64::MAX).min(rise.span.until_ms);
    fleet.load(span, until_ms - LASTING_MS, until_ms).instances().round().max(1.0)
}

fn finding(fleet: &Fleet, sides: &RiseSides<'_>, place: RisenPlace) -> Finding {
    let rise = sides.rise;
    let version = if rise.is_deploy() { rise.span.name() } else { None };
    let previous_version = if version.is_some() { rise.replaced.and_then(VersionSpan::name) } else { None };
    let total = latest_instances(fleet, rise, &fleet.whole).max(sides.affected);
    Finding {
        shares: sides.shares_of(&place.function).map(|share| share.estimate(0.0)),
        function: place.function,
        caller: place.neighbour.caller,
        call: place.neighbour.call,
        previous_version,
        since_ms: if version.is_some() { rise.span.from_ms } else { rise.since_ms },
        version,
        ended_ms: rise.ended_ms,
        change: place.added / place.baseline.max(1.0),
        measured: place.measured,
        cost: place.added * sides.affected,
        instances: InstanceCount { affected: sides.affected as u32, total: total as u32 },
        scopes: Sides { before: rise.before.clone(), after: rise.after.clone() },
        evidence: place.evidence,
        ..Finding::default()
    }
}

/// Returns the time from which an amount has fallen back.
fn end_of_rise(timeline: &Timeline, levels: Sides<f64>) -> Option<i64> {
    timeline.falls(levels, MAX_PART_OF_RISE, LASTING_MS).next().map(|at| timeline.points[at].from_ms)
}

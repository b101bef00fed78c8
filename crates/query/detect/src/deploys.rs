//! Compares each new version with the one that it replaces.
//!
//! The second side is the first half hour of the new version after its [`warm_up`], or longer if it has few samples. The
//! first side is the old version at the same time, as far as it still runs, and otherwise just before. A [`Contrast`]
//! names the functions that differ. Then [`attribution`] keeps those that came with the version, and [`duration`] follows
//! each to its end.
//!
//! ```text
//!   version 1   ###########################
//!   version 2                      ###########################
//!   before                  [             ]
//!   after                          [             ]
//! ```
//!
//! The [replacement](replacements) of all instances without a new version is a deploy too. It is called a *restart*.
//!
//! A version that is replaced during its warm-up was never judged. Its successor is compared with the version before it.

mod attribution;
mod duration;
pub(crate) mod replacements;
mod warm_up;

use flamestore_compare::Sides;
use flamestore_model::senders::WarmUp;
use flamestore_model::time::MINUTE_MS;

use crate::canary::{self, slower_everywhere};
use crate::contrast::{Contrast, LOWER_LOAD, MIN_SAMPLES};
use crate::finding::Finding;
use crate::fleet::{Fleet, VersionSpan};
use crate::function_shares::FunctionKey;
use crate::grid::Grid;
use crate::history::{History, HistoryScope};
use crate::reader::Reader;
use crate::steps;
use crate::window::{SIDE_MS, Window, Windows};
pub(crate) use attribution::MIN_EARLY_CHANGE;
use attribution::{belongs_to_version, is_restored_by_rollback, is_taken_over};
use replacements::{Restart, Restarts};
pub(crate) use warm_up::WarmUps;

/// Maximum number of deploys that are compared. The latest ones are.
pub const MAX_DEPLOYS: usize = 150;
/// A version is judged when it has run this long, or as long as its predecessor. A version of two minutes has mostly
/// the samples of its start.
pub(crate) const MIN_AGE_MS: i64 = 5 * MINUTE_MS;

/// The instances that a deploy replaces, and the new ones.
#[derive(Debug, Clone)]
struct Succession {
    /// The indexes of both spans in the fleet. They are equal for a restart.
    indexes: Sides<usize>,
    /// For a restart, the parts of that span.
    parts: Option<Sides<VersionSpan>>,
}

#[derive(Debug)]
pub(crate) struct Deploys {
    /// Those with enough data, by their time.
    pub(crate) compared: Vec<Deploy>,
    /// One still runs, and is too young for a comparison or is still warming up. Or a restart is just ending.
    pub(crate) has_young: bool,
    /// The latest one that still runs, unless it is a rollback.
    pub(crate) running: Option<RunningDeploy>,
    pub(crate) warm_ups: WarmUps,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct RunningDeploy {
    pub(crate) age_ms: i64,
    /// Its instances have too few samples for a comparison, as an idle canary has.
    pub(crate) lacks_samples: bool,
}

/// The replacement of one version by another, or a restart.
#[derive(Debug)]
pub(crate) struct Deploy {
    succession: Succession,
    /// Its suspects are only those that came with the version.
    pub(crate) contrast: Contrast,
    /// It also had a certain suspect that did not come with the version.
    has_other_change: bool,
    /// The part of the cost of a new instance that is work which old instances did before.
    pub(crate) taken_over: f64,
    /// The part that a [spread growth](Contrast::spread) adds, if it came with the version and the suspects have less than half of it.
    pub(crate) spread_change: Option<f64>,
}

/// A deploy at which the load or the cost of an instance has changed a lot. That can hide a regression.
#[derive(Debug, Clone, PartialEq)]
pub struct LoadChange {
    /// `None` for a restart.
    pub version: Option<String>,
    /// Relative to an instance before it.
    pub change: f64,
    pub scopes: Sides<HistoryScope>,
}

/// Compares the latest deploys.
pub(crate) async fn compare<H: History>(
    reader: &mut Reader<'_, H>,
    windows: Windows<'_>,
    grid: &Grid,
) -> Result<Deploys, H::Error> {
    let fleet = windows.fleet;
    let Restarts { completed, has_one_ending } = replacements::restarts(reader.history, fleet).await?;
    let warm_ups = WarmUps::of_versions(fleet, reader.measure.warm_up);
    let mut deploys = Deploys { compared: Vec::new(), has_young: has_one_ending, running: None, warm_ups };
    for mut succession in successions(fleet, completed) {
        succession.skip_unjudged_baseline(fleet, &deploys.compared);
        let deploy = compare_spans(reader, windows, grid, &succession).await?;
        let is_judged = deploy.as_ref().is_some_and(|it| it.contrast.has_samples() && !it.contrast.is_warming_up);
        if let Some(age_ms) = succession.age_if_running(fleet) {
            deploys.has_young |= !is_judged && age_ms < steps::MIN_AGE_MS;
            let lacks_samples = deploy.as_ref().is_some_and(|it| it.contrast.shares.after.samples < MIN_SAMPLES);
            deploys.running = Some(RunningDeploy { age_ms, lacks_samples });
        }
        if deploy.as_ref().map_or(reader.measure.warm_up, |it| it.contrast.warm_up) == WarmUp::Slow {
            deploys.warm_ups.add(fleet, &succession);
        }
        deploys.compared.extend(deploy);
    }
    Ok(deploys)
}

/// Returns the latest new versions, and as many of the latest restarts as [`MAX_DEPLOYS`] leaves room for, by their time.
fn successions(fleet: &Fleet, restarts: Vec<Restart>) -> Vec<Succession> {
    let mut all = Vec::new();
    for new in fleet.spans.len().saturating_sub(MAX_DEPLOYS)..fleet.spans.len() {
        let Some(old) = fleet.predecessor(&fleet.spans[new]) else { continue };
        if !both_run_from_start(fleet, &fleet.spans[old], &fleet.spans[new]) {
            all.push(Succession { indexes: Sides { before: old, after: new }, parts: None });
        }
    }
    for Restart { index, parts } in restarts.into_iter().rev().take(MAX_DEPLOYS - all.len()) {
        all.push(Succession { indexes: Sides { before: index, after: index }, parts: Some(parts) });
    }
    all.sort_by_key(|one| one.spans(fleet).after.from_ms);
    all
}

impl Succession {
    fn spans<'a>(&'a self, fleet: &'a Fleet) -> Sides<&'a VersionSpan> {
        match &self.parts {
            Some(parts) => parts.as_ref(),
            None => self.indexes.map(|index| &fleet.spans[index]),
        }
    }

    /// Takes the baseline of the old version if that never got warm, because a cause of it would be on both sides. An old
    /// version with a gross cause stays, so that a fix of it shows. A rollback brings no new cause.
    fn skip_unjudged_baseline(&mut self, fleet: &Fleet, earlier: &[Deploy]) {
        let brought_old = |it: &&Deploy| !it.is_restart() && it.succession.indexes.after == self.indexes.before;
        let Some(previous) = earlier.iter().find(brought_old) else { return };
        let is_unjudged = previous.contrast.is_warming_up && previous.contrast.suspects.is_empty();
        if is_unjudged && self.is_new_version(fleet) && previous.succession.is_new_version(fleet) {
            self.indexes.before = previous.succession.indexes.before;
        }
    }

    /// Returns whether it is neither a restart nor a rollback.
    fn is_new_version(&self, fleet: &Fleet) -> bool {
        let Sides { before: old, after: new } = self.spans(fleet);
        self.parts.is_none() && !fleet.is_rollback(new, old)
    }

    /// Returns the age of its new instances if they still run. A rollback has none, because it goes to a version that is known.
    fn age_if_running(&self, fleet: &Fleet) -> Option<i64> {
        let new = self.spans(fleet).after;
        let is_new = self.parts.is_some() || self.is_new_version(fleet);
        (is_new && !fleet.continues_after(new.until_ms)).then_some(new.until_ms - new.from_ms)
    }
}

/// Returns the regressions that came with some deploys.
pub(crate) async fn regressions<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    grid: &Grid,
    deploys: &[Deploy],
) -> Result<Vec<Finding>, H::Error> {
    let mut found: Vec<Finding> = Vec::new();
    for (index, deploy) in deploys.iter().enumerate() {
        found.extend(slower_everywhere(reader, fleet, deploy).await?);
        for suspect in &deploy.contrast.suspects {
            // A rollback to a version with a known regression is reported again.
            let was_reported =
                found.iter().any(|earlier| !earlier.is_notice() && earlier.function == *suspect.function);
            if !was_reported && is_restored_by_rollback(reader, fleet, deploy, suspect).await? {
                continue;
            }
            found.extend(duration::finding(reader, fleet, grid, deploy, &deploys[index + 1..], suspect).await?);
        }
    }
    Ok(found)
}

/// Returns whether two versions run side by side from the start of the data on. Neither is then known to be the newer
/// one.
fn both_run_from_start(fleet: &Fleet, old: &VersionSpan, new: &VersionSpan) -> bool {
    let starts_with_data = new.from_ms - fleet.whole.from_ms <= MIN_AGE_MS;
    starts_with_data && old.until_ms.min(new.until_ms) > new.from_ms + SIDE_MS + 2 * MIN_AGE_MS
}

/// Compares a new span from its start on. If that finds nothing certain in a small canary, it is compared again from
/// its promotion on.
async fn compare_spans<H: History>(
    reader: &mut Reader<'_, H>,
    windows: Windows<'_>,
    grid: &Grid,
    succession: &Succession,
) -> Result<Option<Deploy>, H::Error> {
    let start_ms = succession.spans(windows.fleet).after.from_ms;
    let Some(first) = compare_from(reader, windows, grid, succession, start_ms).await? else { return Ok(None) };
    if first.contrast.certain_suspects().next().is_none()
        && let Some(promoted_ms) = time_of_promotion(windows.fleet, &first)
        && let Some(promoted) = compare_from(reader, windows, grid, succession, promoted_ms).await?
        && (first.contrast.suspects.is_empty() || !promoted.contrast.suspects.is_empty())
    {
        return Ok(Some(promoted));
    }
    Ok(Some(first))
}

/// Compares a new span from some time on with an old one. Returns `None` if it has too little data.
async fn compare_from<H: History>(
    reader: &mut Reader<'_, H>,
    windows: Windows<'_>,
    grid: &Grid,
    succession: &Succession,
    start_ms: i64,
) -> Result<Option<Deploy>, H::Error> {
    let fleet = windows.fleet;
    let spans = succession.spans(fleet);
    let first = windows_from(windows, spans, start_ms);
    if first.after.load.covered_ms < first.before.load.covered_ms.min(MIN_AGE_MS as f64) {
        return Ok(None);
    }
    let contrast = warm_up::contrast(reader, windows, grid, spans, first).await?;
    let mut deploy = Deploy {
        succession: succession.clone(),
        contrast,
        has_other_change: false,
        taken_over: 0.0,
        spread_change: None,
    };
    for suspect in std::mem::take(&mut deploy.contrast.suspects) {
        if is_taken_over(reader, fleet, &deploy, &suspect).await? {
            deploy.taken_over += suspect.change;
        } else if belongs_to_version(reader, fleet, grid, &deploy, &suspect).await? {
            deploy.contrast.suspects.push(suspect);
        } else {
            deploy.has_other_change |= suspect.is_certain;
        }
    }
    if let Some(spread) = deploy.contrast.spread.take()
        && deploy.explained_change() < spread.change / 2.0
        && !is_taken_over(reader, fleet, &deploy, &spread).await?
        && belongs_to_version(reader, fleet, grid, &deploy, &spread).await?
    {
        deploy.spread_change = Some(spread.change);
    }
    Ok(Some(deploy))
}

/// Returns the window of a new span from some time on, and that of the old one which is nearest to it.
fn windows_from(windows: Windows<'_>, spans: Sides<&VersionSpan>, start_ms: i64) -> Sides<Window> {
    let Sides { before: old, after: new } = spans;
    let after = windows.starting_at(new, start_ms);
    let until_ms = after.scope.until_ms.min(old.until_ms);
    let from_ms = windows.ending_at(old, until_ms).scope.from_ms.min(new.from_ms);
    Sides { before: windows.of(old, from_ms, until_ms), after }
}

/// Returns the time at which the instances of a version got the usual load, if they began with less, as a small canary
/// does. Until then, work in the background has a larger share, and that of a slower function can be as small as
/// before.
fn time_of_promotion(fleet: &Fleet, deploy: &Deploy) -> Option<i64> {
    let new = deploy.spans(fleet).after;
    let min_cost = LOWER_LOAD * deploy.contrast.windows.before.load.per_instance();
    let cost = |from_ms: i64, length_ms: i64| fleet.load(new, from_ms, from_ms + length_ms).per_instance();
    let mut times_ms = new.points.iter().map(|point| point.time_ms);
    let time_ms = times_ms.find(|time_ms| cost(*time_ms, 1).min(cost(*time_ms, MIN_AGE_MS)) >= min_cost)?;
    (time_ms >= new.from_ms + MIN_AGE_MS).then_some(time_ms)
}

impl Deploy {
    pub(crate) fn spans<'a>(&'a self, fleet: &'a Fleet) -> Sides<&'a VersionSpan> {
        self.succession.spans(fleet)
    }

    pub(crate) fn is_restart(&self) -> bool {
        self.succession.parts.is_some()
    }

    /// Adds the versions to a finding, or that it came with a restart.
    pub(crate) fn attribute(&self, fleet: &Fleet, found: Finding) -> Finding {
        if self.is_restart() {
            return Finding { is_restart: true, ..found };
        }
        let Sides { before: old, after: new } = self.spans(fleet);
        Finding { version: new.name(), previous_version: new.name().and(old.name()), ..found }
    }

    /// Returns the part that its causes, and the work that it has taken over, add to the cost of an instance.
    pub(crate) fn explained_change(&self) -> f64 {
        self.taken_over + self.contrast.certain_suspects().map(|suspect| suspect.change).sum::<f64>()
    }

    /// Returns whether the rollout explains 60 % of a rise of a share in the whole service. If the version adds 4
    /// points to that share and reaches half of the instances within `scope`, it explains a rise of 2 points.
    pub(crate) fn explains_rise(&self, fleet: &Fleet, key: FunctionKey, scope: &HistoryScope, rise: f64) -> bool {
        let has_known_change = self.contrast.certain_suspects().next().is_some() || !self.contrast.moved.is_empty();
        if !has_known_change || self.has_other_change {
            return false;
        }
        let reached = self.rolled_out_part(fleet, scope.until_ms) - self.rolled_out_part(fleet, scope.from_ms);
        reached * self.contrast.rise(&[key]) >= 0.6 * rise
    }

    /// Returns the part of all instances that had the new version in the minutes before a time.
    fn rolled_out_part(&self, fleet: &Fleet, until_ms: i64) -> f64 {
        let instance_ms = |span: &VersionSpan| fleet.load(span, until_ms - MIN_AGE_MS, until_ms).instance_ms;
        instance_ms(self.spans(fleet).after) / instance_ms(&fleet.whole).max(1.0)
    }

    /// Returns the change of the load of an instance if it is large.
    ///
    /// The whole cost of an instance is asked first, because at a very low load the unchanged stacks are those of the
    /// background. A fall of the unchanged stacks counts too, because a slower function can make up for it.
    pub(crate) fn load_change(&self, fleet: &Fleet) -> Option<LoadChange> {
        let version = if self.is_restart() { None } else { Some(self.spans(fleet).after.name()?) };
        if self.contrast.is_warming_up || !self.contrast.has_samples() {
            return None;
        }
        let is_large = |ratio: &f64| ratio.is_finite() && !(LOWER_LOAD..=1.0 + canary::MIN_CHANGE).contains(ratio);
        let ratio = [self.contrast.cost_ratio(), self.contrast.load_ratio.min(1.0)].into_iter().find(is_large)?;
        Some(LoadChange { version, change: ratio - 1.0, scopes: self.contrast.scopes() })
    }
}

/// Returns the start of a span to the minute. The timeline of a long range has coarser steps.
pub(crate) async fn start_of<H: History>(
    reader: &Reader<'_, H>,
    fleet: &Fleet,
    span: &VersionSpan,
) -> Result<i64, H::Error> {
    if fleet.step_ms <= 2 * MINUTE_MS {
        return Ok(span.from_ms);
    }
    let first_step = HistoryScope::of_version(&span.version, span.from_ms, span.from_ms + fleet.step_ms);
    Ok(Fleet::read(reader.history, &first_step).await?.map_or(span.from_ms, |first| first.whole.from_ms))
}

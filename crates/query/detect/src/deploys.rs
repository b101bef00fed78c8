//! Compares each new version with the one that it replaces.

use flamestore_compare::Sides;
use flamestore_model::time::MINUTE_MS;

use crate::canary::{self, slower_everywhere};
use crate::contrast::{Contrast, LOWER_LOAD};
use crate::course::{BACK, MIN_DURATION_MS, locate, recovery};
use crate::finding::Finding;
use crate::fleet::{Fleet, VersionSpan};
use crate::function_shares::Key;
use crate::grid::Grid;
use crate::history::{History, HistoryScope};
use crate::reader::Reader;
use crate::statistics::{LIKELY_SCORE, MAX_PART_OF_RISE, Share};
use crate::suspect::Suspect;
use crate::timeline::Point;
use crate::window::{SIDE_MS, Windows};

/// Maximum number of deploys that are compared. The latest ones are.
pub const MAX_DEPLOYS: usize = 150;
/// A version is judged when it has run this long, or as long as its predecessor.
pub(crate) const MIN_AGE_MS: i64 = 5 * MINUTE_MS;
/// A process is still warming up until this age, so only large changes count.
const WARM_AGE_MS: i64 = 20 * MINUTE_MS;
/// The least change during the warm-up. A function that adds 10 % to a new version is reported after [`MIN_AGE_MS`].
/// One that adds 2 % may only fill a cache, and is reported if it still does after [`WARM_AGE_MS`].
const MIN_EARLY_CHANGE: f64 = 0.04;
/// The number of slices of a new version that must all show a change.
const SLICES: i64 = 3;

/// The contrast between two spans of a fleet.
#[derive(Debug)]
pub(crate) struct Deploy {
    old: usize,
    new: usize,
    pub(crate) contrast: Contrast,
    /// Whether it has a change that did not come with the version.
    has_other_change: bool,
    /// The part of the cost of a new instance that it has taken over from old ones.
    pub(crate) taken_over: f64,
}

impl Deploy {
    /// Returns the old span and the new one.
    pub(crate) fn spans<'a>(&self, fleet: &'a Fleet) -> [&'a VersionSpan; 2] {
        [&fleet.spans[self.old], &fleet.spans[self.new]]
    }

    /// Returns the part that its causes, and the work that it has taken over, add to the cost of an instance.
    pub(crate) fn explained(&self) -> f64 {
        self.taken_over + self.contrast.certain_suspects().map(|suspect| suspect.change).sum::<f64>()
    }

    /// Returns whether the spread of the new version explains a rise of a key within a scope.
    pub(crate) fn explains(&self, fleet: &Fleet, key: Key, scope: &HistoryScope, rise: f64) -> bool {
        let part = |from_ms: i64| {
            let profiled = |span: &VersionSpan| fleet.load(span, from_ms, from_ms + MIN_AGE_MS).profiled;
            profiled(&fleet.spans[self.new]) / profiled(&fleet.whole).max(1.0)
        };
        let spread = || part(scope.until_ms - MIN_AGE_MS) - part(scope.from_ms - MIN_AGE_MS);
        let is_known = self.contrast.certain_suspects().next().is_some() || !self.contrast.moved.is_empty();
        is_known && !self.has_other_change && spread() * self.contrast.rise(&[key]) >= 0.6 * rise
    }

    pub(crate) fn load_change(&self, fleet: &Fleet, found: &[Finding]) -> Option<LoadChange> {
        let version = fleet.spans[self.new].name()?;
        let is_large = |ratio: &f64| ratio.is_finite() && !(LOWER_LOAD..=1.0 + canary::MIN_CHANGE).contains(ratio);
        // A slower function can make up for a lower load. At a very low one, the unchanged stacks are those of the background.
        let ratio = [self.contrast.cost_ratio(), self.contrast.load_ratio.min(1.0)].into_iter().find(is_large)?;
        let has_finding = found.iter().any(|one| one.version.as_ref() == Some(&version));
        let scopes = self.contrast.scopes();
        (self.contrast.has_samples() && !has_finding).then_some(LoadChange { version, change: ratio - 1.0, scopes })
    }
}

/// A deploy without a regression, at which the load of an instance has changed a lot. That can hide one.
#[derive(Debug, Clone, PartialEq)]
pub struct LoadChange {
    pub version: String,
    /// Relative to an instance of the version before.
    pub change: f64,
    pub scopes: Sides<HistoryScope>,
}

/// Returns the deploys that have enough data, by their time.
pub(crate) async fn compare<H: History>(
    reader: &mut Reader<'_, H>,
    windows: Windows<'_>,
    grid: &Grid,
) -> Result<Vec<Deploy>, H::Error> {
    let (spans, mut deploys) = (&windows.fleet.spans, Vec::new());
    for new in spans.len().saturating_sub(MAX_DEPLOYS)..spans.len() {
        let Some(old) = windows.fleet.predecessor(&spans[new]) else { continue };
        // Of two versions that both run from the start of the data, none is known to be the newer one.
        let is_early = spans[new].from_ms - windows.fleet.whole.from_ms <= MIN_AGE_MS;
        if is_early && spans[old].until_ms.min(spans[new].until_ms) > spans[new].from_ms + 2 * WARM_AGE_MS {
            continue;
        }
        let Some(mut deploy) = compare_at(reader, windows, grid, [old, new], spans[new].from_ms).await? else {
            continue;
        };
        if deploy.contrast.certain_suspects().next().is_none()
            && let Some(promoted_ms) = promotion(windows.fleet, &deploy)
            && let Some(promoted) = compare_at(reader, windows, grid, [old, new], promoted_ms).await?
            && (deploy.contrast.suspects.is_empty() || !promoted.contrast.suspects.is_empty())
        {
            deploy = promoted;
        }
        deploys.push(deploy);
    }
    Ok(deploys)
}

/// Compares a new run from some time on with an old one. Returns `None` if it has too little data.
async fn compare_at<H: History>(
    reader: &mut Reader<'_, H>,
    windows: Windows<'_>,
    grid: &Grid,
    [old, new]: [usize; 2],
    start_ms: i64,
) -> Result<Option<Deploy>, H::Error> {
    let spans = &windows.fleet.spans;
    let after = windows.at(&spans[new], start_ms, 1);
    // The old version is read at the same time, as far as it still runs.
    let until_ms = after.scope.until_ms.min(spans[old].until_ms);
    let from_ms = windows.at(&spans[old], until_ms, -1).scope.from_ms.min(spans[new].from_ms);
    let before = windows.of(&spans[old], from_ms, until_ms);
    if after.load.covered_ms < before.load.covered_ms.min(MIN_AGE_MS as f64) {
        return Ok(None);
    }
    let longest_ms = (after.scope.length() / 3).min(WARM_AGE_MS);
    let warmer = [longest_ms / 4, longest_ms].map(|ms| windows.at(&spans[new], after.scope.from_ms + ms, 1));
    let warmer = warmer.into_iter().filter(|window| window.load.covered_ms >= MIN_AGE_MS as f64).collect();
    let contrast = Contrast::read(reader, grid, Sides { before, after }, warmer).await?;
    let mut deploy = Deploy { old, new, contrast, has_other_change: false, taken_over: 0.0 };
    for suspect in std::mem::take(&mut deploy.contrast.suspects) {
        if is_taken_over(reader, windows.fleet, &deploy, &suspect).await? {
            deploy.taken_over += suspect.change;
        } else if belongs_to_version(reader, windows.fleet, grid, &deploy, &suspect).await? {
            deploy.contrast.suspects.push(suspect);
        } else {
            deploy.has_other_change |= suspect.is_certain;
        }
    }
    Ok(Some(deploy))
}

/// Returns the time at which the instances of a version got the usual load, if they began with less, as a small canary does.
/// Until then, work in the background has a larger share, and that of a slower function can be as small as before.
fn promotion(fleet: &Fleet, deploy: &Deploy) -> Option<i64> {
    let new = &fleet.spans[deploy.new];
    let usual = deploy.contrast.windows.before.load.per_instance();
    let has_usual_load = |time_ms: &i64| {
        let first = fleet.load(new, *time_ms, time_ms + 1);
        let later = fleet.load(new, *time_ms, time_ms + MIN_AGE_MS);
        first.per_instance().min(later.per_instance()) >= LOWER_LOAD * usual
    };
    let time_ms = new.points.iter().map(|point| point.time_ms).find(has_usual_load)?;
    (time_ms >= new.from_ms + MIN_AGE_MS).then_some(time_ms)
}

/// Returns the regressions that the deploys brought.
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
            let was_reported =
                found.iter().any(|earlier| !earlier.is_notice() && earlier.function == *suspect.function);
            if !was_reported && is_restored_by_rollback(reader, fleet, deploy, suspect).await? {
                continue;
            }
            found.extend(follow(reader, fleet, grid, &deploys[index..], suspect).await?);
        }
    }
    Ok(found)
}

/// Follows a suspect of the first of some deploys to its end. Returns `None` if it was a transient.
async fn follow<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    grid: &Grid,
    deploys: &[Deploy],
    suspect: &Suspect,
) -> Result<Option<Finding>, H::Error> {
    let deploy = &deploys[0];
    let (old, new) = (&fleet.spans[deploy.old], &fleet.spans[deploy.new]);
    let (carriers, keys) = carriers(fleet, deploys, suspect);
    let last_ms = carriers.iter().map(|span| span.until_ms).max().unwrap_or(new.until_ms);
    let mut ended_ms = Some(last_ms).filter(|last_ms| fleet.continues_after(*last_ms));

    // It can also end while its version runs. Cells show that if the version has nearly all instances.
    let profiled = |span: &VersionSpan, from_ms, until_ms| fleet.load(span, from_ms, until_ms).profiled;
    let is_carried = |point: &Point| {
        let carried: f64 = carriers.iter().map(|span| profiled(span, point.from_ms, point.until_ms)).sum();
        carried >= 0.9 * profiled(&fleet.whole, point.from_ms, point.until_ms)
    };
    let mut timeline = grid.timeline(keys.as_deref().unwrap_or_default());
    timeline.points.retain(is_carried);
    if let Some(keys) = keys
        && let Some(scope) = recovery(&timeline, suspect)
    {
        let time_ms = locate(reader, scope, &keys, [suspect.levels.after, suspect.levels.before]).await?;
        if time_ms - new.from_ms < MIN_DURATION_MS {
            return Ok(None);
        }
        ended_ms = Some(time_ms);
    }
    let (exposed, instances) = extent(fleet, &carriers, ended_ms.is_none());
    let version = new.name();
    Ok(Some(Finding {
        previous_version: old.name().filter(|_| version.is_some()),
        version,
        ended_ms,
        ..deploy.contrast.finding(fleet, suspect, start_of(reader, fleet, new).await?, exposed, instances)
    }))
}

/// Returns whether a deploy goes back to an older version, which had that cost before it was replaced.
async fn is_restored_by_rollback<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    deploy: &Deploy,
    suspect: &Suspect,
) -> Result<bool, H::Error> {
    let (old, new) = (&fleet.spans[deploy.old], &fleet.spans[deploy.new]);
    let older = fleet.spans.iter().take_while(|span| span.version != old.version);
    let Some(earlier) = older.filter(|span| span.version == new.version && span.from_ms < new.from_ms).last() else {
        return Ok(false);
    };
    let cell = reader.shares(&earlier.scope(earlier.until_ms - SIDE_MS, earlier.until_ms)).await?;
    Ok(cell.total > 0.0 && suspect.has_risen(cell.share(&suspect.keys).value))
}

/// Returns whether the old instances did that much work until the deploy and then gave it up, as a leader does with its job.
async fn is_taken_over<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    deploy: &Deploy,
    suspect: &Suspect,
) -> Result<bool, H::Error> {
    let old = &fleet.spans[deploy.old];
    let start_ms = fleet.spans[deploy.new].from_ms;
    if old.until_ms < start_ms + MIN_AGE_MS {
        return Ok(false);
    }
    let former = old.scope(start_ms - SIDE_MS, start_ms).parts(SLICES);
    let Sides { before, after } = &deploy.contrast.windows;
    let [former_rate, old_rate, new_rate] =
        [fleet.load(old, start_ms - SIDE_MS, start_ms), before.load, after.load].map(|load| load.mean());
    let now = deploy.contrast.shares.before.share(&suspect.keys);
    let had_it = |then: Share| {
        let is_given_up = now.value < then.value / 2.0 && now.score(then, 0.0) > LIKELY_SCORE;
        is_given_up && then.value * former_rate - now.value * old_rate >= 0.8 * suspect.rise() * new_rate
    };
    let cells = reader.cells(former).await?;
    Ok(!cells.is_empty() && cells.iter().all(|(_, cell)| had_it(cell.share(&suspect.keys))))
}

/// Returns whether a change came with a version, and not just at about its time.
async fn belongs_to_version<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    grid: &Grid,
    deploy: &Deploy,
    suspect: &Suspect,
) -> Result<bool, H::Error> {
    let (old, new) = (&fleet.spans[deploy.old], &fleet.spans[deploy.new]);
    let Sides { before, after } = &deploy.contrast.windows;
    if after.load.covered_ms < WARM_AGE_MS as f64 && suspect.change < MIN_EARLY_CHANGE {
        return Ok(false);
    }
    let Sides { before: low, after: high } = deploy.contrast.shares_of(&suspect.keys);
    let lacks = |share: Share| suspect.progress(share.value) < BACK && high.score(share, 0.0) < -LIKELY_SCORE;
    let has = |share: Share| suspect.has_risen(share.value) && low.score(share, 0.0) > LIKELY_SCORE;
    let last_ms = before.scope.until_ms;
    let mut scopes = vec![
        old.scope(new.from_ms.min(last_ms - MIN_AGE_MS), last_ms),
        new.scope(after.scope.until_ms, after.scope.until_ms + after.scope.length()),
        new.scope(after.scope.from_ms, after.scope.from_ms + (after.scope.length() / SLICES / 2).max(MIN_AGE_MS)),
    ];
    scopes.extend(after.scope.parts(SLICES));
    let [last, later, slices @ ..] = &reader.all_shares(&scopes).await?[..] else { return Ok(false) };
    // A spike is only in some slices, and a step without a deploy is not in the first minutes.
    if slices.iter().any(|cell| cell.total > 0.0 && lacks(cell.share(&suspect.keys))) {
        return Ok(false);
    }
    // The old version must not have it in its last minutes.
    if last.total > 0.0 && has(last.share(&suspect.keys)) {
        return Ok(false);
    }
    // The grid hardly shows a canary, so its later hours are read too.
    let later = later.share(&suspect.keys);
    if later.samples > 0.0 && suspect.progress(later.value) < MAX_PART_OF_RISE && lacks(later) {
        return Ok(false);
    }
    let is_young = new.until_ms - new.from_ms < MIN_DURATION_MS;
    Ok(!(is_young && grid.timeline(&suspect.keys).is_daily(new.from_ms, suspect.levels, 0)))
}

/// Returns the spans that have a regression of the first deploy. Also returns its keys, unless its code moved.
fn carriers<'a>(fleet: &'a Fleet, deploys: &[Deploy], suspect: &Suspect) -> (Vec<&'a VersionSpan>, Option<Vec<Key>>) {
    let first = &fleet.spans[deploys[0].new];
    let (mut carriers, mut keys) = (vec![deploys[0].new], Some(suspect.keys.clone()));
    for (index, span) in fleet.spans.iter().enumerate().skip(deploys[0].new + 1) {
        if fleet.is_rollback(span, first) || !fleet.predecessor(span).is_some_and(|old| carriers.contains(&old)) {
            continue;
        }
        // A version with too little data is assumed to have it.
        let contrast = deploys.iter().find(|deploy| deploy.new == index).map(|deploy| &deploy.contrast);
        if let Some((contrast, known)) = contrast.filter(|contrast| contrast.has_samples()).zip(keys.as_ref()) {
            let function = Key::total(&suspect.function);
            if contrast.rise(known) < -0.5 * suspect.rise() {
                let has_moved = contrast.moved.iter().any(|(old, _)| *old == function);
                if !has_moved && contrast.rise(&[function]) < -0.25 * suspect.rise() {
                    continue;
                }
                keys = None;
            }
        }
        carriers.push(index);
    }
    (carriers.into_iter().map(|index| &fleet.spans[index]).collect(), keys)
}

/// Returns the numbers of the instances of some spans and of all instances: the latest ones, or those at the widest extent.
fn extent(fleet: &Fleet, carriers: &[&VersionSpan], is_open: bool) -> (f64, f64) {
    let at = |time_ms: i64| {
        let instances = |span: &VersionSpan| fleet.load(span, time_ms, time_ms + 1).instances();
        (carriers.iter().map(|span| instances(span)).sum::<f64>(), instances(&fleet.whole))
    };
    let all = fleet.whole.points.iter().map(|point| at(point.time_ms)).filter(|(affected, _)| *affected > 0.0);
    let mut steps: Vec<(f64, f64)> = all.rev().take(if is_open { 3 } else { usize::MAX }).collect();
    if is_open {
        // The last step often lacks the instances whose profiles have not arrived.
        let most = steps.iter().map(|(affected, _)| affected.round()).fold(0.0, f64::max);
        steps.retain(|(affected, _)| affected.round() == most);
    }
    let width = |(affected, all): &(f64, f64)| affected * affected / all;
    steps.into_iter().max_by(|a, b| width(a).total_cmp(&width(b))).unwrap_or((1.0, 1.0))
}

/// Returns the start of a span to the minute.
pub(crate) async fn start_of<H: History>(
    reader: &Reader<'_, H>,
    fleet: &Fleet,
    span: &VersionSpan,
) -> Result<i64, H::Error> {
    if fleet.step_ms <= 2 * MINUTE_MS {
        return Ok(span.from_ms);
    }
    let scope = HistoryScope::of_version(&span.version, span.from_ms, span.from_ms + fleet.step_ms);
    Ok(Fleet::read(reader.history, &scope).await?.map_or(span.from_ms, |first| first.whole.from_ms))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{LoadPoint, VersionSeries};

    #[test]
    fn an_incomplete_last_step_does_not_lower_the_instances_of_an_open_finding() {
        let series = |version: &str, instances: &[f64]| {
            let point = |(minute, instances): (i64, &f64)| LoadPoint {
                time_ms: minute * MINUTE_MS,
                value: 1.0,
                instances: *instances,
            };
            VersionSeries {
                version: version.to_owned(),
                points: (0..).zip(instances).map(point).collect(),
                profile_ms: 30_000,
            }
        };
        let versions = vec![series("1", &[3.0, 3.0]), series("2", &[4.0, 4.0, 3.0])];
        let fleet = Fleet::of(versions, MINUTE_MS, 3 * MINUTE_MS).unwrap();
        assert_eq!(extent(&fleet, &[&fleet.spans[1]], true), (4.0, 7.0));
    }
}

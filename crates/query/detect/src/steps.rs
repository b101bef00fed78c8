//! Finds the times at which a function became slower without a deploy, as with a feature flag.
//!
//! 1. [`rises`] finds the lasting rises of shares in the grid. Those that a rollout explains are dropped.
//! 2. The time of each rise is located to some minutes, the clearest rise first.
//! 3. A [`Contrast`] compares the profiles before and after that time, within one version and outside of its
//!    [warm-ups](crate::deploys::WarmUps).
//! 4. A suspect is a finding unless it is a spike, a daily job, the end of a dip, the work of each morning or a new
//!    name. Until it has lasted for [`MIN_AGE_MS`], it can still be a spike, and is only a *young* step.
//!
//! One step raises the shares of a function, of its callers and of its callees. The first contrast shows all of these
//! rises, so the others need none of their own.
//!
//! Shares show a step only after about ten minutes. A gate asks sooner, so a [`jump`] of the whole cost in the last minutes
//! gets a contrast too.

mod jump;
mod rises;

use flamestore_compare::{MIN_CAUSE, Sides};
use flamestore_model::time::{DAY_MS, MINUTE_MS};

use crate::change_point::{MIN_DURATION_MS, PRECISION_MS, RECOVERED_PART, ends_dip, locate_change, recovery};
use crate::contrast::{Contrast, Exposure};
use crate::deploys::{Deploys, WarmUps};
use crate::finding::Finding;
use crate::fleet::{Fleet, VersionSpan};
use crate::function_shares::{FunctionKey, Portion};
use crate::grid::Grid;
use crate::history::{History, HistoryScope};
use crate::pre_check::WINDOW_MS;
use crate::reader::Reader;
use crate::suspect::Suspect;
use crate::timeline::Timeline;
use crate::window::{Window, Windows};
use rises::{ShareRise, lasting_rises, young_rises};

/// Maximum number of rises that are located.
const MAX_LOCATED: usize = 40;
/// Maximum number of times without a deploy at which a search compares two sides.
pub(crate) const MAX_COMPARED: usize = 12;
/// Further rises within the same cells are located last. A renamed package with 40 functions would otherwise use up
/// [`MAX_LOCATED`], and hide a step at another time.
const MAX_LOCATED_TOGETHER: usize = 8;
/// A rise that still holds is a regression at this age. A spike or a job of 30 minutes is at most a notice.
pub const MIN_AGE_MS: i64 = 45 * MINUTE_MS;

#[derive(Default)]
pub(crate) struct Steps {
    pub(crate) lasting: Vec<Finding>,
    /// They hold at the end of the data, and are too young to be judged.
    pub(crate) young: Vec<Finding>,
}

pub(crate) async fn find<H: History>(
    reader: &mut Reader<'_, H>,
    windows: Windows<'_>,
    grid: &Grid,
    deploys: &Deploys,
) -> Result<Steps, H::Error> {
    let fleet = windows.fleet;
    let spans = deploys.warm_ups.warm_spans(fleet);
    let mut rises = Vec::from_iter(grid.keys(MIN_CAUSE).into_iter().flat_map(|key| lasting_rises(grid, key)));
    rises.retain(|rise| !is_of_deploy(fleet, deploys, rise));
    rises.sort_by(|a, b| b.score.total_cmp(&a.score));
    let latest = reader.cells(vec![latest_minutes(fleet)]).await?;
    let mut latest_rises = Vec::from_iter(latest.iter().flat_map(|cell| young_rises(grid, cell)));
    latest_rises.retain(|rise| !is_of_deploy(fleet, deploys, rise));
    latest_rises.truncate(MAX_LOCATED_TOGETHER);

    let mut contrasts: Vec<Contrast> = Vec::new();
    let mut located = 0;
    let mut found = Steps::default();
    for rise in with_crowded_last(&rises).into_iter().chain(&latest_rises) {
        if contrasts.iter().any(|contrast| shows(contrast, rise)) {
            continue;
        }
        located += 1;
        if located > MAX_LOCATED || contrasts.len() >= MAX_COMPARED {
            break;
        }
        let time_ms = locate_change(reader, rise.scope.clone(), Portion::from(&[rise.key]), rise.levels).await?;
        let Some(sides) = sides_around(windows, &spans, time_ms, PRECISION_MS) else { continue };
        if contrasts.iter().any(|contrast| contrast.windows.after.scope == sides.after.scope) {
            continue;
        }
        let contrast = Contrast::read(reader, grid, sides).await?;
        found.add(reader, fleet, grid, &deploys.warm_ups, &contrast).await?;
        contrasts.push(contrast);
    }
    let beside_warm_ups = Vec::from_iter(deploys.compared.iter().flat_map(|deploy| deploy.times_beside_warm_up(fleet)));
    for time_ms in beside_warm_ups.into_iter().rev().take(MAX_COMPARED - contrasts.len()) {
        if let Some(sides) = sides_around(windows, &spans, time_ms, PRECISION_MS) {
            let contrast = Contrast::read(reader, grid, sides).await?;
            found.add(reader, fleet, grid, &deploys.warm_ups, &contrast).await?;
        }
    }
    found.young.extend(causes_of_jump(reader, windows, &spans, grid).await?);
    Ok(found)
}

impl Steps {
    /// Adds those suspects of a contrast that are not harmless.
    async fn add<H: History>(
        &mut self,
        reader: &mut Reader<'_, H>,
        fleet: &Fleet,
        grid: &Grid,
        warm_ups: &WarmUps,
        contrast: &Contrast,
    ) -> Result<(), H::Error> {
        for suspect in &contrast.suspects {
            match confirm(reader, fleet, grid, warm_ups, contrast, suspect).await? {
                Some(step) if age_ms(fleet, step.since_ms) < MIN_AGE_MS => self.young.push(step),
                step => self.lasting.extend(step),
            }
        }
        Ok(())
    }
}

/// Returns the young steps behind a jump of the cost that still holds. More load has none.
async fn causes_of_jump<H: History>(
    reader: &mut Reader<'_, H>,
    windows: Windows<'_>,
    spans: &[VersionSpan],
    grid: &Grid,
) -> Result<Vec<Finding>, H::Error> {
    let fleet = windows.fleet;
    let Some(since_ms) = jump::start(fleet) else { return Ok(Vec::new()) };
    let Some(sides) = sides_around(windows, spans, since_ms, 0) else { return Ok(Vec::new()) };
    // The first minutes of a version are no baseline.
    if sides.before.load.covered_ms < WINDOW_MS as f64 {
        return Ok(Vec::new());
    }
    let contrast = Contrast::read(reader, grid, sides).await?;
    let causes = contrast.suspects.iter().filter(|suspect| !is_harmless(fleet, grid, &contrast, suspect, since_ms));
    Ok(causes.map(|suspect| finding(fleet, &contrast, suspect, since_ms)).collect())
}

fn latest_minutes(fleet: &Fleet) -> HistoryScope {
    HistoryScope::all(fleet.whole.until_ms - WINDOW_MS, fleet.whole.until_ms)
}

fn is_of_deploy(fleet: &Fleet, deploys: &Deploys, rise: &ShareRise) -> bool {
    deploys.compared.iter().any(|deploy| deploy.explains_rise(fleet, rise.key, &rise.scope, rise.size()))
}

/// Keeps the order of some rises, except that those beyond [`MAX_LOCATED_TOGETHER`] at one time come last.
fn with_crowded_last(rises: &[ShareRise]) -> Vec<&ShareRise> {
    let mut first = Vec::new();
    let mut last = Vec::new();
    for (at, rise) in rises.iter().enumerate() {
        let mut overlapping = rises[..at].iter().filter(|other| other.overlaps(rise));
        if overlapping.nth(MAX_LOCATED_TOGETHER - 1).is_some() {
            last.push(rise);
        } else {
            first.push(rise);
        }
    }
    [first, last].concat()
}

/// Returns whether the sides of a contrast lie around a rise, and differ by 60 % of it.
fn shows(contrast: &Contrast, rise: &ShareRise) -> bool {
    let Sides { before, after } = &contrast.windows;
    let is_near = before.scope.from_ms < rise.scope.until_ms && rise.scope.from_ms < after.scope.until_ms;
    is_near && contrast.rise(&[rise.key]) >= 0.6 * rise.size()
}

/// The sides leave out `margin_ms` before and after the time.
fn sides_around(windows: Windows<'_>, spans: &[VersionSpan], time_ms: i64, margin_ms: i64) -> Option<Sides<Window>> {
    let span = span_around(windows.fleet, spans, time_ms, margin_ms)?;
    Some(Sides {
        before: windows.ending_at(span, time_ms - margin_ms),
        after: windows.starting_at(span, time_ms + margin_ms),
    })
}

/// Returns the span with the most data on both sides of a time, or of the gap that ends at it.
fn span_around<'a>(fleet: &Fleet, spans: &'a [VersionSpan], time_ms: i64, margin_ms: i64) -> Option<&'a VersionSpan> {
    let last_ms = fleet.last_before(time_ms - margin_ms)?;
    let before = |span: &VersionSpan| fleet.load(span, last_ms + margin_ms - MIN_DURATION_MS, last_ms).instance_ms;
    let after = |span: &VersionSpan| fleet.load(span, time_ms + margin_ms, time_ms + MIN_DURATION_MS).instance_ms;
    let size = |span: &VersionSpan| before(span).min(after(span));
    spans.iter().filter(|span| size(span) > 0.0).max_by(|a, b| size(a).total_cmp(&size(b)))
}

/// Returns the finding of a suspect, or `None` if it is harmless.
async fn confirm<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    grid: &Grid,
    warm_ups: &WarmUps,
    contrast: &Contrast,
    suspect: &Suspect,
) -> Result<Option<Finding>, H::Error> {
    let Sides { before, after } = &contrast.windows;
    // The time of the contrast was found for another key, which may have risen a little earlier or later.
    let both_sides = after.scope.during(before.scope.from_ms, after.scope.until_ms);
    let since_ms = locate_change(reader, both_sides, suspect.portion(), suspect.levels).await?;
    if is_harmless(fleet, grid, contrast, suspect, since_ms) {
        return Ok(None);
    }
    let ended_ms = time_of_end(reader, fleet, grid, warm_ups, since_ms, suspect).await?;
    if ended_ms.is_some_and(|ended_ms| ended_ms - since_ms < MIN_DURATION_MS) {
        return Ok(None);
    }
    Ok(Some(Finding { ended_ms, ..finding(fleet, contrast, suspect, since_ms) }))
}

/// Returns whether the history before a step, or the next day, shows that it is no regression.
fn is_harmless(fleet: &Fleet, grid: &Grid, contrast: &Contrast, suspect: &Suspect, since_ms: i64) -> bool {
    let timeline = grid.timeline(suspect.portion());
    let is_young = age_ms(fleet, since_ms) < MIN_AGE_MS;
    (is_young && timeline.has_risen_twice_before(since_ms - timeline.step_ms, suspect.levels))
        || timeline.is_daily(since_ms, suspect.levels, 0)
        || ends_dip(&timeline, since_ms, suspect)
        || may_be_work_of_each_morning(fleet, &timeline, since_ms, suspect)
        || is_new_name(grid, &contrast.windows.after, since_ms, suspect)
}

fn finding(fleet: &Fleet, contrast: &Contrast, suspect: &Suspect, since_ms: i64) -> Finding {
    let instances = fleet.load_of_all(&contrast.windows.after.scope).instances();
    contrast.finding(fleet, suspect, since_ms, Exposure { exposed: instances, total: instances })
}

/// Returns the time with data since a step.
fn age_ms(fleet: &Fleet, since_ms: i64) -> i64 {
    fleet.load(&fleet.whole, since_ms, fleet.whole.until_ms).covered_ms as i64
}

/// A service that pauses each night can have other work in the morning than in the evening. So a rise after such a
/// pause counts only if the same hours of the day before lacked it.
fn may_be_work_of_each_morning(fleet: &Fleet, timeline: &Timeline, since_ms: i64, suspect: &Suspect) -> bool {
    let last_ms = fleet.last_before(since_ms - PRECISION_MS);
    let follows_pause = last_ms.is_none_or(|last_ms| since_ms - last_ms >= MIN_DURATION_MS);
    let yesterday = timeline.median(since_ms - DAY_MS, since_ms - DAY_MS + MIN_DURATION_MS.max(timeline.step_ms));
    follows_pause && yesterday.is_none_or(|share| suspect.progress(share) > RECOVERED_PART)
}

/// Without a version label, a deploy that renames a function looks like a step. Its caller then has not grown.
fn is_new_name(grid: &Grid, after: &Window, since_ms: i64, suspect: &Suspect) -> bool {
    after.scope.version.as_deref() == Some("")
        && suspect.caller_change < suspect.change / 2.0
        && grid.replaces_another(FunctionKey::total(&suspect.function), since_ms)
}

/// Returns the time at which a share fell back, if it has.
async fn time_of_end<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    grid: &Grid,
    warm_ups: &WarmUps,
    since_ms: i64,
    suspect: &Suspect,
) -> Result<Option<i64>, H::Error> {
    let timeline = grid.timeline(suspect.portion());
    let end_of_data_ms = fleet.whole.until_ms;
    if let Some(scope) = recovery(&timeline.during(since_ms + timeline.step_ms / 2, end_of_data_ms), suspect) {
        let scope = scope.during(scope.from_ms.max(since_ms), scope.until_ms);
        return locate_change(reader, scope, suspect.portion(), suspect.levels_of_fall()).await.map(Some);
    }
    let is_cold = warm_ups.includes(end_of_data_ms - 1) || warm_ups.includes(end_of_data_ms - WINDOW_MS);
    if is_cold || age_ms(fleet, since_ms) >= MIN_DURATION_MS {
        return Ok(None);
    }
    // A job may have ended a few minutes ago, which the grid is too coarse to show.
    let latest = reader.shares(&latest_minutes(fleet)).await?;
    let has_recovered = suspect.progress(latest.share(suspect.portion()).value) < RECOVERED_PART;
    Ok(has_recovered.then_some(end_of_data_ms))
}

//! Finds the times at which a function became slower without a deploy.

use flamestore_compare::{MIN_CAUSE, Sides};
use flamestore_model::time::{DAY_MS, MINUTE_MS};

use crate::contrast::{Contrast, MIN_DEVIATION};
use crate::course::{BACK, MIN_DURATION_MS, PRECISION_MS, follows_dip, locate, recovery};
use crate::deploys::Deploy;
use crate::finding::Finding;
use crate::fleet::{Fleet, VersionSpan};
use crate::function_shares::Key;
use crate::grid::Grid;
use crate::history::{History, HistoryScope};
use crate::reader::Reader;
use crate::statistics::{CLEAR_SCORE, Share};
use crate::suspect::Suspect;
use crate::timeline::Point;
use crate::window::Windows;

/// Maximum number of rises that are located.
const MAX_LOCATED: usize = 40;
/// Maximum number of times without a deploy at which a search compares two sides.
pub(crate) const MAX_COMPARED: usize = 12;
/// A renamed package gives each of its functions a rise, so further ones within the same cells are located last.
const MAX_LOCATED_TOGETHER: usize = 8;
/// More than three cells are a side only if they have at most this many samples, as those of an idle service do.
const MAX_WIDE_SAMPLES: f64 = 20_000.0;
/// A rise that still holds is a regression at this age. Before, it may be a spike or a job, and is at most a notice.
pub(crate) const MIN_AGE_MS: i64 = 45 * MINUTE_MS;

/// A rise of a key within some cells.
#[derive(Debug)]
struct ShareRise {
    key: Key,
    scope: HistoryScope,
    levels: [f64; 2],
    score: f64,
}

impl ShareRise {
    fn size(&self) -> f64 {
        self.levels[1] - self.levels[0]
    }

    fn overlaps(&self, other: &ShareRise) -> bool {
        self.scope.from_ms <= other.scope.until_ms && other.scope.from_ms <= self.scope.until_ms
    }
}

pub(crate) async fn regressions<H: History>(
    reader: &mut Reader<'_, H>,
    windows: Windows<'_>,
    grid: &Grid,
    deploys: &[Deploy],
) -> Result<Vec<Finding>, H::Error> {
    let mut rises: Vec<ShareRise> = grid.keys(MIN_CAUSE).into_iter().flat_map(|k| rises(grid, k)).collect();
    rises.retain(|rise| !deploys.iter().any(|it| it.explains(windows.fleet, rise.key, &rise.scope, rise.size())));
    rises.sort_by(|a, b| b.score.total_cmp(&a.score));
    let (mut compared, mut located, mut found) = (Vec::<Contrast>::new(), 0, Vec::new());
    let is_late =
        |at: usize| rises[..at].iter().filter(|it| it.overlaps(&rises[at])).nth(MAX_LOCATED_TOGETHER - 1).is_some();
    let (late, early): (Vec<usize>, Vec<usize>) = (0..rises.len()).partition(|at| is_late(*at));
    for rise in early.into_iter().chain(late).map(|at| &rises[at]) {
        if compared.iter().any(|contrast| shows(contrast, rise)) {
            continue;
        }
        located += 1;
        if located > MAX_LOCATED || compared.len() >= MAX_COMPARED {
            break;
        }
        let time_ms = locate(reader, rise.scope.clone(), &[rise.key], rise.levels).await?;
        let Some(span) = span_around(windows.fleet, time_ms) else { continue };
        let sides = Sides {
            before: windows.at(span, time_ms - PRECISION_MS, -1),
            after: windows.at(span, time_ms + PRECISION_MS, 1),
        };
        if compared.iter().any(|contrast| contrast.windows.after.scope == sides.after.scope) {
            continue;
        }
        let contrast = Contrast::read(reader, grid, sides, Vec::new()).await?;
        for suspect in &contrast.suspects {
            found.extend(confirm(reader, windows.fleet, grid, &contrast, suspect).await?);
        }
        compared.push(contrast);
    }
    Ok(found)
}

/// Returns whether a contrast has seen a rise.
fn shows(contrast: &Contrast, rise: &ShareRise) -> bool {
    let Sides { before, after } = &contrast.windows;
    let is_near = before.scope.from_ms < rise.scope.until_ms && rise.scope.from_ms < after.scope.until_ms;
    is_near && contrast.rise(&[rise.key]) >= 0.6 * rise.size()
}

/// Returns the lasting rises of a key.
fn rises(grid: &Grid, key: Key) -> Vec<ShareRise> {
    let timeline = grid.timeline(&[key]);
    let points = &timeline.points;
    let mut all = Vec::new();
    let pooled = |points: &[Point]| Share::pooled(points.iter().map(Point::share));
    // Each shape is the number of cells of a side, and of the cells between the sides, which contain the step.
    let samples = pooled(points).samples / points.len().max(1) as f64;
    let shapes = [(1, 0), (1, 1), (3, 1), (9, 1), (27, 1)].into_iter();
    for (width, between) in shapes.filter(|(width, _)| *width <= 3 || *width as f64 * samples <= MAX_WIDE_SAMPLES) {
        let mut variance = None;
        for first in 1..points.len().saturating_sub(between) {
            let before = &points[first.saturating_sub(width)..first];
            let after = &points[first + between..(first + between + width).min(points.len())];
            let (low, high) = (pooled(before), pooled(after));
            let size = high.value - low.value;
            if size < 0.8 * MIN_CAUSE * (1.0 - low.value) || low.score(high, MIN_DEVIATION.powi(2)) < CLEAR_SCORE {
                continue;
            }
            let lag_ms = (width.min(2) + between) as f64 * timeline.step_ms as f64;
            let score = low.score(
                high,
                *variance.get_or_insert_with(|| grid.variance(&timeline, lag_ms, None)) + MIN_DEVIATION.powi(2),
            );
            let scope = HistoryScope::all(points[first - 1].from_ms, after[0].until_ms);
            let length = (MIN_DURATION_MS + timeline.step_ms).max(3 * timeline.step_ms);
            let later = timeline.median(after[0].from_ms, after[0].from_ms + length).unwrap_or(high.value);
            let time_ms = points[first].from_ms;
            let earlier = timeline.median(time_ms - length, time_ms).unwrap_or(low.value);
            if score >= CLEAR_SCORE
                && later - earlier.max(low.value) >= 0.5 * size
                && !timeline.is_daily(time_ms, [low.value, high.value].into(), 0)
            {
                all.push(ShareRise { key, scope, levels: [low.value, high.value], score });
            }
        }
    }
    // Of overlapping rises, the clearest one stays.
    all.sort_by(|a, b| b.score.total_cmp(&a.score));
    let mut kept: Vec<ShareRise> = Vec::new();
    for rise in all {
        if !kept.iter().any(|other| rise.overlaps(other)) {
            kept.push(rise);
        }
    }
    kept
}

/// Returns the span with the most data on both sides of a time, or of the gap that ends at it.
fn span_around(fleet: &Fleet, time_ms: i64) -> Option<&VersionSpan> {
    let last_ms = fleet.last_before(time_ms - PRECISION_MS)?;
    let size = |span: &&VersionSpan| {
        let before = fleet.load(span, last_ms + PRECISION_MS - MIN_DURATION_MS, last_ms);
        before.profiled.min(fleet.load(span, time_ms + PRECISION_MS, time_ms + MIN_DURATION_MS).profiled)
    };
    fleet.spans.iter().filter(|span| size(span) > 0.0).max_by(|a, b| size(a).total_cmp(&size(b)))
}

/// Returns the regression of a suspect, unless it is a spike, a daily job, the end of a dip or a new name.
async fn confirm<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    grid: &Grid,
    contrast: &Contrast,
    suspect: &Suspect,
) -> Result<Option<Finding>, H::Error> {
    let Sides { before, after } = &contrast.windows;
    let timeline = grid.timeline(&suspect.keys);
    let end_ms = fleet.whole.until_ms;
    // The time was found for another key, which may have risen a little earlier or later.
    let around = after.scope.during(before.scope.from_ms, after.scope.until_ms);
    let since_ms = locate(reader, around, &suspect.keys, [suspect.levels.before, suspect.levels.after]).await?;
    let age = fleet.load(&fleet.whole, since_ms, end_ms).covered_ms as i64;
    if age < MIN_AGE_MS || timeline.is_daily(since_ms, suspect.levels, 0) || follows_dip(&timeline, since_ms, suspect) {
        return Ok(None);
    }
    // A service that pauses each night can have other work in the morning than in the evening.
    let follows_pause =
        fleet.last_before(since_ms - PRECISION_MS).is_none_or(|last_ms| since_ms - last_ms >= MIN_DURATION_MS);
    let day_before = timeline.median(since_ms - DAY_MS, since_ms - DAY_MS + MIN_DURATION_MS.max(grid.step_ms));
    if follows_pause && day_before.is_none_or(|share| suspect.progress(share) > BACK) {
        return Ok(None);
    }
    let may_be_renamed = after.scope.version.as_deref() == Some("") && suspect.caller_change < suspect.change / 2.0;
    if may_be_renamed && grid.replaces_another(Key::total(&suspect.function), since_ms) {
        return Ok(None);
    }
    let mut ended_ms = None;
    if let Some(scope) = recovery(&timeline.during(since_ms + grid.step_ms / 2, end_ms), suspect) {
        let scope = scope.during(scope.from_ms.max(since_ms), scope.until_ms);
        ended_ms = Some(locate(reader, scope, &suspect.keys, [suspect.levels.after, suspect.levels.before]).await?);
    } else if age < MIN_DURATION_MS {
        // The grid is too coarse for the last minutes.
        let last = reader.shares(&HistoryScope::all(end_ms - MIN_AGE_MS / 3, end_ms)).await?;
        ended_ms = Some(end_ms).filter(|_| suspect.progress(last.share(&suspect.keys).value) < BACK);
    }
    if ended_ms.is_some_and(|ended_ms| ended_ms - since_ms < MIN_DURATION_MS) {
        return Ok(None);
    }
    let instances = fleet.load(&fleet.whole, after.scope.from_ms, after.scope.until_ms).instances();
    Ok(Some(Finding { ended_ms, ..contrast.finding(fleet, suspect, since_ms, instances, instances) }))
}

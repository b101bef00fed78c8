//! Finds the leaks of one process: the [places](crate::places) whose level keeps growing.
//!
//! A restart frees the memory, so the mean of a fleet can be flat. The search therefore follows single lives:
//!
//! 1. [`growing`] tests each place in the whole life.
//! 2. If that finds nothing, it tests ever shorter ends of the life, for a leak that began recently.
//! 3. If the total has grown by more than the largest leak explains, the growth may be spread over many places, as when
//!    one cache holds objects of twenty constructors. The life is then searched again with their
//!    [common caller](crate::common_caller) as one place.

mod growing;

use crate::common_caller::{MOST, common_caller};
use crate::history::{History, HistoryScope};
use crate::levels::{GaugeReading, GaugeReadings};
use crate::lives::{Criteria, ProcessLifetime, Ranker, suffixes};
use crate::places::Neighbour;
use crate::ramp::{Ramp, peak_before_fall};
use growing::leaks_in;
pub(crate) use growing::{is_unchanged, min_amount};

/// For a finding, a function grows faster than the rest of its process by at least this factor. If the morning's
/// traffic adds 30 % to all memory, a function that has also gained 30 % is no leak.
const MIN_OUTGROWTH: f64 = 1.25;
/// A leak that is found only in an end of a life must begin after this many cells of it. The last hours of a daily wave
/// rise from their first cell on.
const MIN_FLAT_CELLS: usize = 3;
/// A place with this part of a spread growth belongs to it, also if it grows unevenly, as when a compiler inlines it at
/// times.
const MIN_PART: f64 = 0.1;

/// A life whose stacks were read.
pub(crate) struct Process {
    pub(crate) life: ProcessLifetime,
    /// This function holds all stacks that pass through it.
    pub(crate) common_caller: Option<String>,
    pub(crate) leaks: Vec<Leak>,
    /// The functions whose growth counts as that of their common caller.
    pub(crate) parts: Vec<String>,
}

/// A process with the levels of its whole life. These are large, so callers keep them only if they need them.
pub(crate) struct SearchedProcess {
    pub(crate) process: Process,
    pub(crate) levels: GaugeReadings,
}

/// A place that keeps growing in a life.
pub(crate) struct Leak {
    pub(crate) function: String,
    pub(crate) neighbour: Neighbour,
    pub(crate) ramp: Ramp,
    /// The cell before the ramp, and the last one.
    pub(crate) before: LeakReading,
    pub(crate) after: LeakReading,
}

/// The levels of a place and of its process in one cell.
pub(crate) struct LeakReading {
    pub(crate) scope: HistoryScope,
    pub(crate) held: f64,
    pub(crate) total: f64,
}

#[derive(Clone, Copy)]
pub(crate) struct LeakInProcess<'a> {
    pub(crate) process: &'a Process,
    pub(crate) leak: &'a Leak,
}

/// Searches a life. `levels` has all its [cells](crate::levels::cells). Returns `None` if they are too few.
pub(crate) async fn search<H: History>(
    ranker: &Ranker<'_, H>,
    life: ProcessLifetime,
    levels: GaugeReadings,
) -> Result<Option<SearchedProcess>, H::Error> {
    if !Ramp::has_enough(levels.cells.len()) {
        return Ok(None);
    }
    let leaks = leaks_of_life(ranker, None, &life, &levels).await?;
    // A single place that has most of the growth is the better answer.
    let min_spread = leaks.iter().map(|leak| leak.ramp.growth()).fold(0.0, f64::max) / MOST;
    if let Some(caller) = caller_of_growth(ranker, &levels, &leaks, min_spread).await? {
        let joined = life.levels(ranker.history, Some(&caller), &life.scope).await?;
        let found = leaks_of_life(ranker, Some(&caller), &life, &joined).await?;
        if let Some(spread) = found.iter().find(|leak| leak.function == caller && leak.ramp.growth() > min_spread) {
            let mut parts = Vec::from_iter(leaks.into_iter().map(|leak| leak.function));
            parts.extend(absorbed_places(&levels, &joined, MIN_PART * spread.ramp.growth()));
            parts.retain(|part| found.iter().all(|leak| leak.function != *part));
            let process = Process { life, common_caller: Some(caller), leaks: found, parts };
            return Ok(Some(SearchedProcess { process, levels: joined }));
        }
    }
    Ok(Some(SearchedProcess { process: Process { life, common_caller: None, leaks, parts: Vec::new() }, levels }))
}

/// Searches a whole life, and then its ends.
async fn leaks_of_life<H: History>(
    ranker: &Ranker<'_, H>,
    common_caller: Option<&str>,
    life: &ProcessLifetime,
    whole: &GaugeReadings,
) -> Result<Vec<Leak>, H::Error> {
    let mut leaks = leaks_in(whole, ranker.measure, ranker.criteria);
    let candidates = places_that_end_high(whole, ranker.criteria);
    for suffix in suffixes(&life.scope, life.is_fast).into_iter().skip(1) {
        if !leaks.is_empty() || candidates.is_empty() {
            break;
        }
        let levels = life.levels(ranker.history, common_caller, &suffix).await?;
        leaks = leaks_in(&levels, ranker.measure, ranker.criteria);
        leaks.retain(|leak| {
            leak.ramp.first_cell >= MIN_FLAT_CELLS && candidates.contains(&leak.function) && !leak.is_given_back(whole)
        });
    }
    Ok(leaks)
}

/// Returns the places that end above all their levels in the first two thirds, by half of the least growth.
fn places_that_end_high(levels: &GaugeReadings, criteria: Criteria) -> Vec<String> {
    let Some(last) = levels.cells.last() else { return Vec::new() };
    let earlier = &levels.cells[..levels.cells.len() * 2 / 3];
    let mut found = Vec::new();
    for function in last.places.functions() {
        let highest = earlier.iter().map(|cell| cell.places.amount(function)).fold(0.0, f64::max);
        if last.places.amount(function) - highest >= criteria.min_growth / 2.0 * last.total {
            found.push(function.to_owned());
        }
    }
    found
}

/// Returns the common caller of the growth of a life, if its total has grown by more than `min_growth`.
async fn caller_of_growth<H: History>(
    ranker: &Ranker<'_, H>,
    levels: &GaugeReadings,
    leaks: &[Leak],
    min_growth: f64,
) -> Result<Option<String>, H::Error> {
    let [first, .., last] = &levels.cells[..] else { return Ok(None) };
    let lowest = levels.cells.iter().map(|cell| cell.total).fold(f64::INFINITY, f64::min);
    let has_grown = last.total - lowest > min_growth.max(ranker.criteria.min_growth * lowest);
    if !has_grown {
        return Ok(None);
    }
    let scopes = [first.scope.clone(), last.scope.clone()];
    let caller = common_caller(ranker.history, scopes, ranker.criteria.min_growth / 2.0).await?;
    // Leaks in several own functions say more than the framework above them.
    let has_own_place = leaks.iter().any(|leak| last.places.is_own_code(&leak.function));
    Ok(caller.filter(|caller| caller.is_own || !has_own_place).map(|caller| caller.function))
}

/// Returns the places that have gained an amount, and that lose most of their level to the common caller in `joined`.
fn absorbed_places(apart: &GaugeReadings, joined: &GaugeReadings, min_gain: f64) -> Vec<String> {
    let [first, .., last] = &apart.cells[..] else { return Vec::new() };
    let Some(last_joined) = joined.cells.last() else { return Vec::new() };
    let grown = last.places.functions().filter(|it| last.places.amount(it) - first.places.amount(it) >= min_gain);
    grown.filter(|it| last_joined.places.amount(it) < last.places.amount(it) / 2.0).map(str::to_owned).collect()
}

/// Returns the leaks of one function in some processes, in their order.
pub(crate) fn leaks_of<'a>(processes: &'a [Process], function: &str) -> Vec<LeakInProcess<'a>> {
    let mut found = Vec::new();
    for process in processes {
        if let Some(leak) = process.leaks.iter().find(|leak| leak.function == function) {
            found.push(LeakInProcess { process, leak });
        }
    }
    found
}

impl Leak {
    /// Returns whether its function has had four fifths of its level in a process, and has then given it back there. A
    /// pod that starts in the morning sees only the rise of the load. If yesterday's pod reached the same level at noon
    /// and fell in the evening, the list marks the function as `mayBeLoad`. A real leak below that peak gets the same
    /// mark.
    pub(crate) fn may_be_load_in(&self, levels: &GaugeReadings) -> bool {
        self.peak_given_back(levels).is_some_and(|peak| self.after.held <= MIN_OUTGROWTH * peak)
    }

    /// Returns whether its function has a gradual fall in some levels, as memory has that follows the load.
    pub(crate) fn is_given_back(&self, levels: &GaugeReadings) -> bool {
        self.peak_given_back(levels).is_some()
    }

    fn peak_given_back(&self, levels: &GaugeReadings) -> Option<f64> {
        peak_before_fall(&levels.of(&self.function), self.ramp.growth())
    }
}

impl LeakReading {
    fn of(cell: &GaugeReading, function: &str) -> LeakReading {
        LeakReading { scope: cell.scope.clone(), held: cell.places.amount(function), total: cell.total }
    }
}

//! Lists the leaks of one service, and the trends of its other functions.
//!
//! It searches the same kind of processes as the findings do, with the lower [`Criteria::REPORT`]. Each place gets a
//! row:
//!
//! | row | its place |
//! |---|---|
//! | steady | leaks in some process |
//! | may be load | leaks in some process, but another one had about as much and gave it back |
//! | any other | has only a trend |
//!
//! The steps of a long timeline hide frequent restarts. So if a long range shows no leak, its last six hours are
//! searched too, and are reported if they show one.

mod rows;

use std::collections::BTreeSet;

use flamestore_compare::Sides;
use flamestore_model::time::{DAY_MS, HOUR_MS};
use flamestore_report::growth::{GrowthReport, GrowthRow};
use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt};

use crate::extent::extent;
use crate::fleet::Fleet;
use crate::history::{History, HistoryScope, ValueMeaning};
use crate::leaks::{self, Leak, LeakInProcess, Process, SearchedProcess, is_unchanged, leaks_of};
use crate::levels::{Cells, GaugeReadings, cells};
use crate::lives::{Criteria, Instance, ProcessLifetime, Ranker};
use crate::ramp::Ramp;
use rows::{PlaceTrends, summarise};

/// The end of a range that is searched again if the range has twice this length. A week has steps of ten minutes, in
/// which a process that restarts every 40 minutes shows no leak.
const RECENT_MS: i64 = 6 * HOUR_MS;
/// Maximum number of rows whose instances are searched.
const MAX_LOCATED: usize = 5;
/// Maximum number of common callers with which the other processes are read again. Further ones stay steady.
const MAX_COMMON_CALLERS: usize = 3;
/// Number of processes whose further stacks are read at a time.
const PARALLEL_SEARCHES: usize = 4;

#[derive(Default)]
pub struct Growth {
    /// It has all rows, and no profile type.
    pub report: GrowthReport,
    /// The latest leak of each of the first rows that are steady.
    pub leaks: Vec<LeakSides>,
}

/// The start and the end of a leak in one process.
pub struct LeakSides {
    /// The index of its row.
    pub row: usize,
    pub place: String,
    pub scopes: Sides<HistoryScope>,
    /// The level at the start, as a part of that at the end.
    pub old_part: f64,
}

/// The processes whose stacks are read for a range.
struct Selection {
    fleet: Fleet,
    ranked: Vec<Instance>,
    /// By their end.
    lives: Vec<ProcessLifetime>,
    /// The number of lives that ended before the last day. They are read in full only if their first and last cells
    /// differ.
    old_count: usize,
}

/// The levels of a searched process. They can show that a leak of another process is only load.
struct KnownLevels {
    life: ProcessLifetime,
    /// In `levels`, this function holds all stacks that pass through it.
    common_caller: Option<String>,
    levels: GaugeReadings,
}

pub async fn growth_report<H: History>(
    history: &H,
    measure: ValueMeaning,
    from_ms: i64,
    until_ms: i64,
) -> Result<Growth, H::Error> {
    let mut ranges = vec![HistoryScope::all(from_ms, until_ms)];
    if until_ms - from_ms >= 2 * RECENT_MS {
        ranges.push(HistoryScope::all(until_ms - RECENT_MS, until_ms));
    }
    let selections = try_join_all(ranges.iter().map(|range| Selection::read(history, measure, range))).await?;
    // One read serves both ranges.
    let first_cells = Vec::from_iter(selections.iter().flatten().flat_map(Selection::first_cells));
    let mut readings = GaugeReadings::read_each(history, None, &first_cells).await?.into_iter();

    let mut of_whole_range = None;
    let mut known = Vec::new();
    for selection in selections {
        let mut growth = Growth::default();
        if let Some(selection) = selection {
            let own = readings.by_ref().take(selection.lives.len()).collect();
            growth = report_of(history, measure, selection, own, &mut known).await?;
        }
        if !growth.leaks.is_empty() {
            return Ok(growth);
        }
        of_whole_range.get_or_insert(growth);
    }
    Ok(of_whole_range.unwrap_or_default())
}

impl Selection {
    async fn read<H: History>(
        history: &H,
        measure: ValueMeaning,
        range: &HistoryScope,
    ) -> Result<Option<Selection>, H::Error> {
        let Some(fleet) = Fleet::read(history, range).await? else { return Ok(None) };
        let ranker = Ranker { history, measure, fleet: &fleet, criteria: Criteria::REPORT };
        let ranked = ranker.rank().await?;
        let mut lives = ranker.choose(&ranked).await?;
        lives.sort_by_key(|life| life.scope.until_ms);
        let latest = lives.iter().rfind(|life| Ramp::has_enough(cells_of(life).scopes.len()));
        let last_day_ms = latest.map_or(i64::MIN, |life| life.scope.until_ms - DAY_MS);
        let old_count = lives.partition_point(|life| life.scope.until_ms < last_day_ms);
        Ok(Some(Selection { fleet, ranked, lives, old_count }))
    }

    /// Returns the cells of each life that are read first: both ends of an old one, and all of any other.
    fn first_cells(&self) -> Vec<Cells<'_>> {
        let mut all = Vec::from_iter(self.lives.iter().map(cells_of));
        for cells in &mut all[..self.old_count] {
            if let [first, .., last] = &cells.scopes[..] {
                cells.scopes = vec![first.clone(), last.clone()];
            }
        }
        all
    }
}

fn cells_of(life: &ProcessLifetime) -> Cells<'_> {
    cells(&life.timeline, &life.scope)
}

/// `readings` has the [first cells](Selection::first_cells) of each life. `known` gets each process that is searched,
/// and may already have those of a longer range.
async fn report_of<H: History>(
    history: &H,
    measure: ValueMeaning,
    Selection { fleet, ranked, lives, old_count }: Selection,
    readings: Vec<GaugeReadings>,
    known: &mut Vec<KnownLevels>,
) -> Result<Growth, H::Error> {
    let ranker = Ranker { history, measure, fleet: &fleet, criteria: Criteria::REPORT };
    let mut processes = Vec::new();
    let mut trends = PlaceTrends::default();
    for SearchedProcess { process, levels } in search_lives(&ranker, lives, readings, old_count).await? {
        trends.add(&levels);
        known.push(KnownLevels { life: process.life.clone(), common_caller: process.common_caller.clone(), levels });
        processes.push(process);
    }
    if processes.is_empty() {
        return Ok(Growth::default());
    }
    let like_load = take_leaks_like_load(history, &mut processes, known).await?;
    let mut rows = trends.into_rows(&processes, &like_load);
    let leaks = locate_leaks(history, &ranked, &processes, &mut rows).await?;
    Ok(Growth { report: summarise(&ranked, &processes, rows), leaks })
}

/// Searches all lives, except for the old ones that have not changed.
async fn search_lives<H: History>(
    ranker: &Ranker<'_, H>,
    lives: Vec<ProcessLifetime>,
    readings: Vec<GaugeReadings>,
    old_count: usize,
) -> Result<Vec<SearchedProcess>, H::Error> {
    let mut lives = lives.into_iter().zip(readings);
    let old = lives.by_ref().take(old_count).filter(|(_, ends)| !is_unchanged(ends, ranker.measure, ranker.criteria));
    let changed = Vec::from_iter(old.map(|(life, _)| life));
    let all_cells = Vec::from_iter(changed.iter().map(cells_of));
    let of_changed = GaugeReadings::read_each(ranker.history, None, &all_cells).await?;
    let lives = changed.into_iter().zip(of_changed).chain(lives);
    let searches = Vec::from_iter(lives.map(|(life, levels)| leaks::search(ranker, life, levels)));
    let searched: Vec<_> = futures::stream::iter(searches).buffered(PARALLEL_SEARCHES).try_collect().await?;
    Ok(searched.into_iter().flatten().collect())
}

/// Takes the leaks that may be load out of the processes. A young process may have seen only the rise of the load,
/// while the other ones show its fall too.
async fn take_leaks_like_load<H: History>(
    history: &H,
    processes: &mut [Process],
    known: &[KnownLevels],
) -> Result<Vec<Leak>, H::Error> {
    // The other processes have the stacks of a common caller at many places, so they are read again with that caller.
    let mut joined = Vec::new();
    let callers = BTreeSet::from_iter(processes.iter().filter_map(|process| process.common_caller.as_deref()));
    for caller in callers.into_iter().take(MAX_COMMON_CALLERS) {
        let others = known.iter().filter(|other| other.common_caller.as_deref() != Some(caller));
        let cells = Vec::from_iter(others.map(|other| cells_of(&other.life)));
        joined.extend(GaugeReadings::read_each(history, Some(caller), &cells).await?);
    }
    let all_levels = Vec::from_iter(known.iter().map(|other| &other.levels).chain(&joined));
    let may_be_load = |leak: &mut Leak| all_levels.iter().any(|levels| leak.may_be_load_in(levels));
    Ok(processes.iter_mut().flat_map(|process| process.leaks.extract_if(.., may_be_load)).collect())
}

/// Names the instances of the first rows, and returns the latest leak of each.
async fn locate_leaks<H: History>(
    history: &H,
    ranked: &[Instance],
    processes: &[Process],
    rows: &mut [GrowthRow],
) -> Result<Vec<LeakSides>, H::Error> {
    let mut leaks = Vec::new();
    for (at, row) in rows.iter_mut().take(MAX_LOCATED).enumerate() {
        let Some(latest) = leaks_of(processes, row.caller.as_deref().unwrap_or(&row.name)).pop() else { continue };
        row.instance_names = extent(history, ranked, latest).await?.names;
        let LeakInProcess { leak, .. } = latest;
        leaks.push(LeakSides {
            row: at,
            place: leak.function.clone(),
            scopes: Sides { before: leak.before.scope.clone(), after: leak.after.scope.clone() },
            old_part: leak.before.held / leak.after.held,
        });
    }
    Ok(leaks)
}

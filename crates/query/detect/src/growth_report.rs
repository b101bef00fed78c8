//! Lists the leaks of one service, and the trends of its other functions.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_compare::Sides;
use flamestore_model::time::{DAY_MS, HOUR_MS};
use flamestore_report::growth::{GrowthReport, GrowthRow};
use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt};

use crate::extent::extent;
use crate::fleet::Fleet;
use crate::history::{History, HistoryScope, ValueMeaning};
use crate::leaks::{Leak, Process, is_unchanged, leaking};
use crate::levels::{GaugeReadings, cells};
use crate::lives::{Demands, Instance, ProcessLifetime, Ranker};
use crate::places::AmountsByPlace;
use crate::ramp::{Ramp, Trend};

/// The end of a long range that is reported if the whole shows no leak.
const RECENT_MS: i64 = 6 * HOUR_MS;
/// Maximum number of rows whose instances are searched.
const MAX_LOCATED: usize = 5;
/// Maximum number of common callers with which the other processes are read again. Further ones stay steady.
const MAX_COMMON_CALLERS: usize = 3;
/// Number of processes whose further stacks are read at a time.
const PARALLEL_SEARCHES: usize = 4;

/// A place in the processes that have it at their end.
#[derive(Default)]
struct Course {
    trend: Trend,
    processes: usize,
    latest_level: f64,
    call: Option<String>,
}

/// A process whose stacks were read.
struct Searched {
    life: ProcessLifetime,
    /// In `levels`, this function holds all stacks that pass through it.
    common_caller: Option<String>,
    levels: GaugeReadings,
}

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

pub async fn growth_report<H: History>(
    history: &H,
    measure: ValueMeaning,
    from_ms: i64,
    until_ms: i64,
) -> Result<Growth, H::Error> {
    let mut scopes = vec![HistoryScope::all(from_ms, until_ms)];
    if until_ms - from_ms >= 2 * RECENT_MS {
        // The steps of a long timeline hide frequent restarts.
        scopes.push(HistoryScope::all(until_ms - RECENT_MS, until_ms));
    }
    let choices = try_join_all(scopes.iter().map(|scope| Choice::read(history, measure, scope))).await?;
    let all_cells = Vec::from_iter(choices.iter().flatten().flat_map(Choice::first_cells));
    let mut readings = GaugeReadings::read_each(history, None, &all_cells).await?.into_iter();

    let mut first = None;
    let mut searched = Vec::new();
    for choice in choices {
        let mut growth = Growth::default();
        if let Some(choice) = choice {
            let own = readings.by_ref().take(choice.lives.len()).collect();
            growth = report_of(history, measure, choice, own, &mut searched).await?;
        }
        if !growth.leaks.is_empty() {
            return Ok(growth);
        }
        first.get_or_insert(growth);
    }
    Ok(first.unwrap_or_default())
}

/// The processes whose stacks are read for a range.
struct Choice {
    fleet: Fleet,
    ranked: Vec<Instance>,
    /// By their end.
    lives: Vec<ProcessLifetime>,
    /// The number of lives that ended before the last day. They are read in full only if their first and last cells differ.
    earlier: usize,
}

impl Choice {
    async fn read<H: History>(
        history: &H,
        measure: ValueMeaning,
        scope: &HistoryScope,
    ) -> Result<Option<Choice>, H::Error> {
        let Some(fleet) = Fleet::read(history, scope).await? else { return Ok(None) };
        let ranker = Ranker { history, measure, fleet: &fleet, demands: Demands::REPORT };
        let ranked = ranker.rank().await?;
        let mut lives = ranker.choose(&ranked).await?;
        lives.sort_by_key(|life| life.scope.until_ms);
        let latest = lives.iter().rfind(|life| Ramp::has_enough(cells_of(life).1.len()));
        let last_day_ms = latest.map_or(i64::MIN, |life| life.scope.until_ms - DAY_MS);
        let earlier = lives.partition_point(|life| life.scope.until_ms < last_day_ms);
        Ok(Some(Choice { fleet, ranked, lives, earlier }))
    }

    /// Returns the cells of each life that are read first.
    fn first_cells(&self) -> Vec<(&Fleet, Vec<HistoryScope>)> {
        let mut all = Vec::from_iter(self.lives.iter().map(cells_of));
        for (_, cells) in &mut all[..self.earlier] {
            if let [first, .., last] = &cells[..] {
                *cells = vec![first.clone(), last.clone()];
            }
        }
        all
    }
}

fn cells_of(life: &ProcessLifetime) -> (&Fleet, Vec<HistoryScope>) {
    (&life.timeline, cells(&life.timeline, &life.scope))
}

/// `readings` has the [first cells](Choice::first_cells) of each life. `searched` gets each process that is read, and may have
/// those of a longer range.
async fn report_of<H: History>(
    history: &H,
    measure: ValueMeaning,
    Choice { fleet, ranked, lives, earlier }: Choice,
    readings: Vec<GaugeReadings>,
    searched: &mut Vec<Searched>,
) -> Result<Growth, H::Error> {
    let ranker = Ranker { history, measure, fleet: &fleet, demands: Demands::REPORT };
    let mut lives = lives.into_iter().zip(readings);
    let changed = lives.by_ref().take(earlier).filter(|(_, ends)| !is_unchanged(ends, measure, ranker.demands));
    let changed = Vec::from_iter(changed.map(|(life, _)| life));
    let of_changed = GaugeReadings::read_each(history, None, &Vec::from_iter(changed.iter().map(cells_of))).await?;
    let lives = changed.into_iter().zip(of_changed).chain(lives);
    let searches = Vec::from_iter(lives.map(|(life, whole)| Process::of(&ranker, life, whole)));
    let mut searches = futures::stream::iter(searches).buffered(PARALLEL_SEARCHES);
    let mut processes = Vec::new();
    let mut courses = BTreeMap::new();
    while let Some(found) = searches.try_next().await? {
        if let Some((process, levels)) = found {
            add_courses(&mut courses, &levels);
            searched.push(Searched {
                life: process.life.clone(),
                common_caller: process.common_caller.clone(),
                levels,
            });
            processes.push(process);
        }
    }
    if processes.is_empty() {
        return Ok(Growth::default());
    }
    let like_load = take_leaks_like_load(history, &mut processes, searched).await?;
    let mut rows = Vec::from_iter(courses.into_iter().map(|(name, course)| row(name, course, &processes, &like_load)));
    rows.sort_by(|a, b| {
        let by_trend = (b.is_steady, b.may_be_load).cmp(&(a.is_steady, a.may_be_load));
        by_trend.then(b.per_hour.total_cmp(&a.per_hour))
    });
    let mut leaks = Vec::new();
    for (at, row) in rows.iter_mut().take(MAX_LOCATED).enumerate() {
        let latest = leaking(&processes, row.caller.as_deref().unwrap_or(&row.name)).pop();
        if let Some((process, leak)) = latest {
            row.instance_names = extent(history, &ranked, process, leak).await?.names;
            leaks.push(LeakSides {
                row: at,
                place: leak.function.clone(),
                scopes: Sides { before: leak.before.scope.clone(), after: leak.after.scope.clone() },
                old_part: leak.before.held / leak.after.held,
            });
        }
    }
    Ok(Growth { report: summarise(&ranked, &processes, rows), leaks })
}

/// Takes the leaks that may be load out of the processes. A young process may have seen only the rise of the load, while the
/// other ones show its fall too.
async fn take_leaks_like_load<H: History>(
    history: &H,
    processes: &mut [Process],
    searched: &[Searched],
) -> Result<Vec<Leak>, H::Error> {
    // The other processes have the stacks of a common caller at many places, so they are read again with that caller.
    let mut joined = Vec::new();
    let callers = BTreeSet::from_iter(processes.iter().filter_map(|process| process.common_caller.as_deref()));
    for caller in callers.into_iter().take(MAX_COMMON_CALLERS) {
        let others = searched.iter().filter(|other| other.common_caller.as_deref() != Some(caller));
        let cells = Vec::from_iter(others.map(|other| cells_of(&other.life)));
        joined.extend(GaugeReadings::read_each(history, Some(caller), &cells).await?);
    }
    let all_levels = Vec::from_iter(searched.iter().map(|other| &other.levels).chain(&joined));
    let may_be_load = |leak: &mut Leak| all_levels.iter().any(|levels| leak.may_be_load_in(levels));
    Ok(processes.iter_mut().flat_map(|process| process.leaks.extract_if(.., may_be_load)).collect())
}

fn add_courses(courses: &mut BTreeMap<String, Course>, levels: &GaugeReadings) {
    let Some(last) = levels.0.last() else { return };
    for function in last.places.functions() {
        let course = courses.entry(function.to_owned()).or_default();
        course.trend.add(Trend::between_ends(&levels.of(function)));
        course.processes += 1;
        course.latest_level = last.places.amount(function);
        course.call = last.places.neighbour(function, &AmountsByPlace::default()).call;
    }
}

fn row(function: String, course: Course, processes: &[Process], like_load: &[Leak]) -> GrowthRow {
    let mut leaks = Vec::from_iter(leaking(processes, &function).into_iter().map(|(_, leak)| leak));
    let is_steady = !leaks.is_empty();
    if !is_steady {
        leaks.extend(like_load.iter().filter(|leak| leak.function == function));
    }
    let mut row = GrowthRow {
        file: None,
        caller_file: None,
        name: function,
        caller: None,
        source: None,
        per_hour: course.trend.slope() * HOUR_MS as f64,
        processes: course.processes,
        level: course.latest_level,
        is_steady,
        may_be_load: !is_steady && !leaks.is_empty(),
        instance_names: Vec::new(),
    };
    let mut call = course.call;
    if let Some(latest) = leaks.last() {
        row.per_hour = leaks.iter().map(|leak| leak.ramp.slope).sum::<f64>() / leaks.len() as f64 * HOUR_MS as f64;
        row.processes = leaks.len();
        row.level = latest.after.held;
        call.clone_from(&latest.neighbour.call);
    }
    if let Some(call) = call {
        row.caller = Some(std::mem::replace(&mut row.name, call));
    }
    row
}

fn summarise(ranked: &[Instance], processes: &[Process], rows: Vec<GrowthRow>) -> GrowthReport {
    let all: BTreeSet<&String> = ranked.iter().filter_map(|instance| instance.scope.instance.as_ref()).collect();
    let read: BTreeSet<&String> = processes.iter().filter_map(|process| process.life.scope.instance.as_ref()).collect();
    let mut trend = Trend::default();
    for instance in ranked {
        trend.add(instance.trend);
    }
    let mut covered_ms = 0.0;
    for Process { life, .. } in processes {
        covered_ms += life.timeline.load(&life.timeline.whole, life.scope.from_ms, life.scope.until_ms).covered_ms;
    }
    GrowthReport {
        processes: processes.len(),
        seconds: covered_ms / 1e3,
        assumed_restarts: processes.iter().filter(|process| process.life.follows_fall).count(),
        instances: all.len(),
        unread_instances: all.len() - read.len(),
        per_hour: trend.slope() * HOUR_MS as f64,
        matched: rows.len(),
        rows,
        ..GrowthReport::default()
    }
}

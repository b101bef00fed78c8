//! Lists the leaks of one service, and the trends of its other functions.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_compare::Sides;
use flamestore_model::time::HOUR_MS;
use flamestore_report::growth::{GrowthReport, GrowthRow};

use crate::extent::extent;
use crate::fleet::Fleet;
use crate::history::{History, HistoryScope, ValueMeaning};
use crate::leaks::{Process, leaking};
use crate::levels::GaugeReadings;
use crate::lives::{Demands, Instance, Ranker};
use crate::places::AmountsByPlace;
use crate::ramp::Trend;

/// The end of a long range that is read again if the whole shows no growth.
const RECENT_MS: i64 = 6 * HOUR_MS;
/// Maximum number of rows whose instances are searched.
const MAX_LOCATED: usize = 5;

/// A place in the processes that have it at their end.
#[derive(Default)]
struct Course {
    trend: Trend,
    processes: usize,
    latest_level: f64,
    call: Option<String>,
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
    let whole = report_of(history, measure, HistoryScope::all(from_ms, until_ms)).await?;
    if !whole.leaks.is_empty() || until_ms - from_ms < 2 * RECENT_MS {
        return Ok(whole);
    }
    // The steps of a long timeline hide frequent restarts.
    let recent = report_of(history, measure, HistoryScope::all(until_ms - RECENT_MS, until_ms)).await?;
    Ok(if recent.leaks.is_empty() { whole } else { recent })
}

async fn report_of<H: History>(history: &H, measure: ValueMeaning, scope: HistoryScope) -> Result<Growth, H::Error> {
    let Some(fleet) = Fleet::read(history, &scope).await? else { return Ok(Growth::default()) };
    let ranker = Ranker { history, measure, fleet: &fleet, demands: Demands::REPORT };
    let ranked = ranker.rank().await?;
    let mut lives = ranker.choose(&ranked).await?;
    lives.sort_by_key(|life| life.scope.until_ms);
    let mut processes = Vec::new();
    let mut courses = BTreeMap::new();
    for life in lives {
        if let Some((process, levels)) = Process::read(&ranker, life).await? {
            add_courses(&mut courses, &levels);
            processes.push(process);
        }
    }
    if processes.is_empty() {
        return Ok(Growth::default());
    }
    let mut rows: Vec<GrowthRow> = courses.into_iter().map(|(name, course)| row(name, course, &processes)).collect();
    rows.sort_by(|a, b| b.is_steady.cmp(&a.is_steady).then(b.per_hour.total_cmp(&a.per_hour)));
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

fn add_courses(courses: &mut BTreeMap<String, Course>, levels: &GaugeReadings) {
    let Some(last) = levels.0.last() else { return };
    for function in last.places.functions() {
        let course = courses.entry(function.to_owned()).or_default();
        course.trend.add(Trend::of(levels.of(function).into_iter()));
        course.processes += 1;
        course.latest_level = last.places.amount(function);
        course.call = last.places.neighbour(function, &AmountsByPlace::default()).call;
    }
}

fn row(function: String, course: Course, processes: &[Process]) -> GrowthRow {
    let leaks = leaking(processes, &function);
    let mut row = GrowthRow {
        file: None,
        caller_file: None,
        name: function,
        caller: None,
        source: None,
        per_hour: course.trend.slope() * HOUR_MS as f64,
        processes: course.processes,
        level: course.latest_level,
        is_steady: !leaks.is_empty(),
        instance_names: Vec::new(),
    };
    let mut call = course.call;
    if let Some((_, latest)) = leaks.last() {
        row.per_hour = leaks.iter().map(|(_, leak)| leak.ramp.slope).sum::<f64>() / leaks.len() as f64 * HOUR_MS as f64;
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

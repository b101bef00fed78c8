//! Makes the rows and the totals of the list of growth.
//!
//! A row with leaks has the mean slope of their ramps. Any other row has the trend of its place in all processes. If
//! most of a place is one call of a library, the row is named after that call, and the place is its caller.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_model::time::HOUR_MS;
use flamestore_report::growth::{GrowthReport, GrowthRow};

use crate::leaks::{Leak, Process, leaks_of};
use crate::levels::GaugeReadings;
use crate::lives::Instance;
use crate::places::AmountsByPlace;
use crate::trend::Trend;

#[derive(Default)]
pub(super) struct PlaceTrends(BTreeMap<String, PlaceTrend>);

/// A place in the processes that have it at their end.
#[derive(Default)]
struct PlaceTrend {
    trend: Trend,
    processes: usize,
    latest_level: f64,
    call: Option<String>,
}

impl PlaceTrends {
    /// Adds a process. The latest one must come last.
    pub(super) fn add(&mut self, levels: &GaugeReadings) {
        let Some(last) = levels.cells.last() else { return };
        for function in last.places.functions() {
            let place = self.0.entry(function.to_owned()).or_default();
            place.trend.add(Trend::between_ends(&levels.of(function)));
            place.processes += 1;
            place.latest_level = last.places.amount(function);
            place.call = last.places.neighbour(function, &AmountsByPlace::default()).call;
        }
    }

    /// Returns the steady rows, those that may be load, and then all others. Within each kind, the fastest is first.
    pub(super) fn into_rows(self, processes: &[Process], like_load: &[Leak]) -> Vec<GrowthRow> {
        let mut rows = Vec::from_iter(self.0.into_iter().map(|(name, place)| row(name, place, processes, like_load)));
        let kind = |row: &GrowthRow| (row.is_steady, row.may_be_load);
        rows.sort_by(|a, b| kind(b).cmp(&kind(a)).then(b.per_hour.total_cmp(&a.per_hour)));
        rows
    }
}

fn row(function: String, place: PlaceTrend, processes: &[Process], like_load: &[Leak]) -> GrowthRow {
    let mut leaks = Vec::from_iter(leaks_of(processes, &function).into_iter().map(|one| one.leak));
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
        per_hour: place.trend.slope() * HOUR_MS as f64,
        processes: place.processes,
        level: place.latest_level,
        is_steady,
        may_be_load: !is_steady && !leaks.is_empty(),
        instance_names: Vec::new(),
    };
    let mut call = place.call;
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

pub(super) fn summarise(ranked: &[Instance], processes: &[Process], rows: Vec<GrowthRow>) -> GrowthReport {
    let all: BTreeSet<&String> = ranked.iter().filter_map(|instance| instance.scope.instance.as_ref()).collect();
    let read: BTreeSet<&String> = processes.iter().filter_map(|process| process.life.scope.instance.as_ref()).collect();
    let mut trend = Trend::default();
    for instance in ranked {
        trend.add(instance.trend);
    }
    let mut covered_ms = 0.0;
    for Process { life, .. } in processes {
        covered_ms += life.timeline.load_of_all(&life.scope).covered_ms;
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

//! Measures how fast the level of each function grows within processes.
//!
//! Each process has its own line, so a restart or a new pod changes nothing. The lines of a function have one slope: that of
//! all processes, or else that of those in which it grows steadily, as after a deploy that brings a leak.

use std::cmp::Reverse;

use flamestore_flamegraph::Tree;
use flamestore_flamegraph::tree::OTHER;
use flamestore_report::growth::{GrowthReport, GrowthRow};
use foldhash::{HashMap, HashSet};

use crate::fleet::{Fleet, Load};
use crate::history::{History, HistoryScope};
use crate::place::Ownership;
use crate::reader::by_function;
use crate::restarts::{restarts, sudden_falls};
use crate::{HOUR, MINUTE};

/// Maximum numbers of instances and of processes that are read: half for their length, and the newest of the others.
const MAX_INSTANCES: usize = 8;
const MAX_PROCESSES: usize = 8;
/// The number of times at which a process is read, and the minimum.
const CELLS: usize = 8;
const MIN_CELLS: usize = 4;
/// The end of a long range that is read again if the whole shows no growth.
const RECENT_MS: i64 = 6 * HOUR;
/// Further functions count as one.
const MAX_FUNCTIONS: usize = 10_000;
/// A line through a steady growth explains this part of its variance. It explains at most 0.8 of a single step.
const MIN_EXPLAINED: f64 = 0.85;
/// A steady growth adds at least this part to the level of a process. Among many small functions, some rise by chance.
const MIN_GROWTH: f64 = 0.005;

#[derive(Clone, PartialEq, Eq, Hash)]
struct Code {
    name: String,
    caller: Option<String>,
}

/// Sums of the distances from the mean time and the mean level of each process.
#[derive(Clone, Copy, Default)]
struct Fit {
    products: f64,
    squares: f64,
    time_squares: f64,
    /// The sum of the products of a line that adds [`MIN_GROWTH`].
    min_products: f64,
}

impl Fit {
    fn add(&mut self, other: Fit) {
        self.products += other.products;
        self.squares += other.squares;
        self.time_squares += other.time_squares;
        self.min_products += other.min_products;
    }

    fn per_hour(self) -> f64 {
        self.products / self.time_squares
    }

    fn is_steady(self) -> bool {
        self.products > self.min_products && self.products.powi(2) >= MIN_EXPLAINED * self.time_squares * self.squares
    }
}

/// The fits of one function.
#[derive(Default)]
struct Fits {
    /// The processes that have the function.
    present: Fit,
    steady: Fit,
    steady_processes: usize,
    latest_level: f64,
}

/// The parts of the time of a process that have data.
struct Process {
    cells: Vec<HistoryScope>,
    loads: Vec<Load>,
    /// It starts with a fall of the level, which is only taken for a restart.
    follows_fall: bool,
}

impl Process {
    fn covered_ms(&self) -> f64 {
        self.loads.iter().map(|load| load.covered_ms).sum()
    }
}

/// Returns all rows, and no profile type.
pub async fn slopes<H: History>(history: &H, from_ms: i64, until_ms: i64) -> Result<GrowthReport, H::Error> {
    let has_growth = |report: &GrowthReport| report.rows.iter().any(|row| row.is_steady);
    let whole = slopes_within(history, from_ms, until_ms).await?;
    if has_growth(&whole) || until_ms - from_ms < 2 * RECENT_MS {
        return Ok(whole);
    }
    // The steps of a long timeline hide frequent restarts.
    let recent = slopes_within(history, until_ms - RECENT_MS, until_ms).await?;
    Ok(if has_growth(&recent) { recent } else { whole })
}

async fn slopes_within<H: History>(history: &H, from_ms: i64, until_ms: i64) -> Result<GrowthReport, H::Error> {
    let (processes, unread_instances) = processes(history, HistoryScope::all(from_ms, until_ms)).await?;
    let Some(latest) = processes.last().and_then(|process| process.cells.last()) else {
        return Ok(GrowthReport::default());
    };
    let ownership = Ownership::read(history, latest).await?;
    let mut fits: HashMap<Code, Fits> = HashMap::default();
    // The times of all processes.
    let mut times = Fit::default();
    for process in &processes {
        let mut levels: HashMap<Code, [f64; CELLS]> = HashMap::default();
        let mut hours = Vec::new();
        let mut loads = process.loads.iter();
        let add_cell = |tree: Tree| {
            let Some(load) = loads.next().filter(|_| tree.total() > 0) else { return };
            let scale = load.per_instance() / tree.total() as f64;
            for_each_leaf(&by_function(tree), &ownership, |code, value| {
                entry(&mut levels, code)[hours.len()] += value * scale;
            });
            hours.push((load.centre_ms - from_ms as f64) / HOUR as f64);
        };
        history.trees(&process.cells, add_cell).await?;
        let [first_hour, .., last_hour] = hours[..] else { continue };
        let hours = centred(&hours);
        let time_squares = dot(&hours, &hours);
        let mean_level = process.loads.iter().map(Load::per_instance).sum::<f64>() / process.loads.len() as f64;
        let min_products = MIN_GROWTH * mean_level / (last_hour - first_hour) * time_squares;
        let of_times = Fit { time_squares, min_products, ..Fit::default() };
        times.add(of_times);
        fits.values_mut().for_each(|fits| fits.latest_level = 0.0);
        for (code, levels) in levels {
            let fits = entry(&mut fits, code);
            fits.latest_level += levels[hours.len() - 1];
            let levels = centred(&levels[..hours.len()]);
            let fit = Fit { products: dot(&hours, &levels), squares: dot(&levels, &levels), ..of_times };
            fits.present.add(fit);
            if fit.is_steady() {
                fits.steady.add(fit);
                fits.steady_processes += 1;
            }
        }
    }
    if times.time_squares == 0.0 {
        return Ok(GrowthReport::default());
    }
    let of_all = |fits: &Fits| Fit { products: fits.present.products, squares: fits.present.squares, ..times };
    let per_hour = fits.values().map(|fits| of_all(fits).per_hour()).sum();
    let row = |(Code { name, caller }, fits): (Code, Fits)| {
        let is_in_some = !of_all(&fits).is_steady() && fits.steady_processes > 0;
        let fit = if is_in_some { fits.steady } else { of_all(&fits) };
        GrowthRow {
            name,
            caller,
            per_hour: fit.per_hour(),
            processes: if is_in_some { fits.steady_processes } else { processes.len() },
            level: fits.latest_level,
            is_steady: fit.is_steady(),
        }
    };
    let mut rows: Vec<GrowthRow> = fits.into_iter().map(row).collect();
    rows.sort_by(|a, b| {
        b.per_hour.total_cmp(&a.per_hour).then_with(|| (&a.name, &a.caller).cmp(&(&b.name, &b.caller)))
    });
    Ok(GrowthReport {
        processes: processes.len(),
        assumed_restarts: processes.iter().filter(|process| process.follows_fall).count(),
        unread_instances,
        seconds: processes.iter().map(Process::covered_ms).sum::<f64>() / 1e3,
        per_hour,
        matched: rows.len(),
        rows,
        ..GrowthReport::default()
    })
}

/// Returns the processes to read, by their end, and the number of instances that have none of them.
async fn processes<H: History>(history: &H, whole: HistoryScope) -> Result<(Vec<Process>, usize), H::Error> {
    let mut spans = history.instances(std::slice::from_ref(&whole)).await?.concat();
    let all_instances = spans.len();
    spans.sort_by_key(|span| (Reverse(span.last_ms - span.first_ms), span.name.clone()));
    keep_some(&mut spans, MAX_INSTANCES, |span| span.first_ms);
    let named = spans.into_iter().map(|span| HistoryScope { instance: Some(span.name), ..whole.clone() });
    let mut instances: Vec<HistoryScope> = named.collect();
    if instances.is_empty() {
        instances.push(whole);
    }
    let mut processes = Vec::new();
    for instance in instances {
        let Some(timeline) = Fleet::read(history, &instance).await? else { continue };
        let first = timeline.whole.from_ms.max(instance.from_ms);
        // One profile can fill several points.
        let step = timeline.step.max(timeline.profile_ms / MINUTE * MINUTE);
        let points = Vec::from_iter(timeline.whole.points.iter().step_by((step / timeline.step) as usize).copied());
        let mut starts = [vec![first], sudden_falls(&points), restarts(&timeline.whole.points, timeline.step)].concat();
        starts.sort_unstable();
        starts.dedup();
        for (at, start_ms) in starts.iter().enumerate() {
            // The points beside a restart can have both processes.
            let from_ms = if at == 0 { *start_ms } else { start_ms + step };
            let until_ms = starts.get(at + 1).map_or(timeline.whole.until_ms, |next_ms| next_ms - step);
            let found = process(&timeline, &instance.during(from_ms, until_ms), step);
            processes.extend(found.map(|process| Process { follows_fall: at > 0, ..process }));
        }
    }
    processes.sort_by(|a, b| b.covered_ms().total_cmp(&a.covered_ms()));
    keep_some(&mut processes, MAX_PROCESSES, |process| process.cells[0].from_ms);
    processes.sort_by_key(|process| process.cells.last().map(|cell| cell.until_ms));
    let read: HashSet<_> = processes.iter().filter_map(|process| process.cells[0].instance.as_ref()).collect();
    let unread_instances = all_instances - read.len();
    Ok((processes, unread_instances))
}

/// Keeps the first half of `count` items, and the newest of the others.
fn keep_some<T>(longest_first: &mut Vec<T>, count: usize, start_ms: impl Fn(&T) -> i64) {
    if longest_first.len() > count {
        longest_first[count / 2..].sort_by_key(|item| Reverse(start_ms(item)));
        longest_first.truncate(count);
    }
}

/// Divides the time of a process into cells of whole steps. Returns `None` if it has too few.
fn process(timeline: &Fleet, scope: &HistoryScope, step: i64) -> Option<Process> {
    let steps = scope.length() / step;
    let count = steps.min(CELLS as i64);
    let limit = |n: i64| scope.from_ms + steps * n / count * step;
    let mut process = Process { cells: Vec::new(), loads: Vec::new(), follows_fall: false };
    for cell in (0..count).map(|n| scope.during(limit(n), limit(n + 1))) {
        let load = timeline.load(&timeline.whole, cell.from_ms, cell.until_ms);
        if load.per_instance() > 0.0 {
            // The middle by value would make a fast growth look slower.
            let centre_ms = (cell.from_ms + cell.until_ms) as f64 / 2.0;
            let is_complete = load.covered_ms >= cell.length() as f64;
            process.loads.push(if is_complete { Load { centre_ms, ..load } } else { load });
            process.cells.push(cell);
        }
    }
    (process.cells.len() >= MIN_CELLS).then_some(process)
}

fn for_each_leaf(tree: &Tree, ownership: &Ownership<'_>, mut each: impl FnMut(Code, f64)) {
    let mut is_own = vec![None; tree.name_count()];
    // The nearest node with own code at or above each node. 0 is none.
    let mut own_nodes = vec![0; tree.parents().len()];
    for (node, value) in (0..).zip(tree.self_values()).skip(1) {
        let name = tree.name_of(node);
        let is_own = *is_own[tree.name_ids()[node as usize] as usize]
            .get_or_insert_with(|| ownership.is_own(name) == Some(true));
        let own_node = if is_own { node } else { own_nodes[tree.parents()[node as usize] as usize] };
        own_nodes[node as usize] = own_node;
        if *value > 0 {
            let caller = (!is_own && own_node != 0).then(|| tree.name_of(own_node).to_owned());
            each(Code { name: name.to_owned(), caller }, *value as f64);
        }
    }
}

fn entry<T: Default>(map: &mut HashMap<Code, T>, code: Code) -> &mut T {
    let has_room = map.len() < MAX_FUNCTIONS || map.contains_key(&code);
    map.entry(if has_room { code } else { Code { name: OTHER.to_owned(), caller: None } }).or_default()
}

fn centred(values: &[f64]) -> Vec<f64> {
    let mean = values.iter().sum::<f64>() / values.len() as f64;
    values.iter().map(|value| value - mean).collect()
}

fn dot(a: &[f64], b: &[f64]) -> f64 {
    a.iter().zip(b).map(|(a, b)| a * b).sum()
}

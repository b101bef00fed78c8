//! The most expensive functions of a recording, and how much of its time is not fully known.

mod parts;

use std::collections::HashMap;
use std::sync::Arc;

use flamestore_model::TimeRange;
use flamestore_model::frame::{CodeKind, Frame, OwnCode, ProfiledProgram, label_of, shown_name};

use crate::process::file_name;
use crate::stacks::{Location, Stacks, frames};
use crate::summary::parts::CallTree;

/// With more, the cheaper half is forgotten.
const MAX_FUNCTIONS: usize = 20_000;
const SHOWN_FUNCTIONS: usize = 5;
const SHOWN_PARTS: usize = 3;
const MIN_PERCENT: f64 = 0.1;
/// If no function has this share of the CPU time, the parts of the program are shown in place of its functions.
const LARGE_PERCENT: f64 = 5.0;
const SHOWN_CHARS: usize = 100;
/// Stands for the stacks that have only the runtime, such as its collector and its compiler.
const RUNTIME: &str = "[runtime]";
/// Stands for the stacks of wall time that have only the runtime and the standard library. Most are idle threads.
const OUTSIDE: &str = "[runtime and standard library]";

#[derive(Debug, Default)]
pub struct RecordingSummary {
    cpu: FunctionTimes,
    cpu_calls: CallTree,
    wall: FunctionTimes,
    /// The stacks of [`OUTSIDE`] by their last function.
    wall_outside: FunctionTimes,
    /// The parts of the CPU time that are not fully known.
    unnamed_nanos: i64,
    cut_nanos: i64,
    /// The part of `cut_nanos` whose callers are Java code, which perf cannot unwind.
    below_java_nanos: i64,
    unsampled_nanos: i64,
    /// The time of the profiles of all types. Its end is excluded.
    pub time: Option<TimeRange>,
}

impl RecordingSummary {
    /// Of other types than CPU time and wall time, only the time counts.
    pub fn add(&mut self, stacks: &Stacks) {
        let own = TimeRange { from_nanos: stacks.start_nanos, to_nanos: stacks.start_nanos + stacks.duration_nanos };
        self.time = Some(self.time.map_or(own, |time| time.span(own)));
        if let Some(column) = stacks.time_column("cpu") {
            self.add_cpu(stacks, column);
        }
        if let Some(column) = stacks.time_column("wall") {
            self.add_wall(stacks, column);
        }
    }

    fn add_cpu(&mut self, stacks: &Stacks, column: usize) {
        let functions = functions_by_location(stacks);
        for (row, values) in &stacks.rows {
            let Some(leaf) = row.stack.first() else { continue };
            let nanos = values[column];
            let add = |sum: &mut i64, counts: bool| *sum = sum.saturating_add(if counts { nanos } else { 0 });
            let has_frame = |name: &str| row.stack.iter().any(|location| location.is(name));
            let is_below_java = has_frame(frames::JAVA_CODE);
            add(&mut self.below_java_nanos, is_below_java);
            add(&mut self.cut_nanos, is_below_java || has_frame(frames::TRUNCATED));
            if leaf.is(frames::NOT_SAMPLED) || leaf.is(frames::START_UP) {
                add(&mut self.unsampled_nanos, true);
                add(&mut self.cpu.nanos, true);
                continue;
            }
            let unnamed = name_of_unnamed(leaf);
            add(&mut self.unnamed_nanos, unnamed.is_some());
            let functions = row.stack.iter().flat_map(|location| &functions[&Arc::as_ptr(location)]);
            self.cpu_calls.add(functions.clone().rev().map(|function| function.label.as_str()), nanos);
            let credited = credited(functions).unwrap_or(if is_below_java { frames::JAVA_CODE } else { RUNTIME });
            self.cpu.add(unnamed.unwrap_or_else(|| credited.to_owned()), nanos);
        }
        self.cpu.forget_cheapest();
    }

    fn add_wall(&mut self, stacks: &Stacks, column: usize) {
        let functions = functions_by_location(stacks);
        for (row, values) in &stacks.rows {
            let mut functions = row.stack.iter().flat_map(|location| &functions[&Arc::as_ptr(location)]).peekable();
            let last = functions.peek().copied();
            let function = functions.find(|function| !function.is_standard);
            if let (None, Some(last)) = (function, last) {
                self.wall_outside.add(last.label.clone(), values[column]);
            }
            self.wall.add(function.map_or(OUTSIDE, |function| &function.label).to_owned(), values[column]);
        }
        self.wall.forget_cheapest();
        self.wall_outside.forget_cheapest();
    }

    /// Returns nothing if there was neither CPU time nor wall time.
    pub fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if self.cpu.nanos > 0 {
            lines.push(format!(
                "{:.2} s of CPU time: {:.0} % without a name, {:.0} % without a whole stack, {:.0} % not sampled",
                self.cpu.seconds(),
                self.cpu.percent(self.unnamed_nanos),
                self.cpu.percent(self.cut_nanos),
                self.cpu.percent(self.unsampled_nanos),
            ));
            lines.extend(self.cpu_rows());
        }
        if self.wall.nanos > 0 {
            lines.push(format!("{:.2} s of wall time in all threads, running or waiting", self.wall.seconds()));
            // A tool such as `jar` is a part of the standard library.
            let is_all_outside = self.wall_outside.nanos == self.wall.nanos;
            lines.extend(if is_all_outside { &self.wall_outside } else { &self.wall }.rows(MIN_PERCENT));
        }
        lines
    }

    fn cpu_rows(&self) -> Vec<String> {
        let cpu = &self.cpu;
        let is_large = |(name, nanos): (&String, i64)| !name.starts_with('[') && cpu.percent(nanos) >= LARGE_PERCENT;
        let parts = self.cpu_calls.largest_parts(SHOWN_PARTS);
        if parts.is_empty() || cpu.largest(SHOWN_FUNCTIONS).any(is_large) {
            return cpu.rows(MIN_PERCENT).collect();
        }
        let mut rows = Vec::from_iter(cpu.rows(LARGE_PERCENT));
        let has_unknown_java = cpu.percent(self.below_java_nanos) >= LARGE_PERCENT;
        let scope = if has_unknown_java { format!("outside {}, ", frames::JAVA_CODE) } else { String::new() };
        rows.push(format!("{scope}no function is large; these parts are the largest, with all that they call:"));
        rows.extend(parts.into_iter().map(|(name, nanos)| cpu.row(name, nanos)));
        rows
    }
}

#[derive(Debug, Default)]
struct FunctionTimes {
    /// The time of each function, with its calls into the runtime and the standard library.
    own_nanos: HashMap<String, i64>,
    nanos: i64,
}

impl FunctionTimes {
    fn add(&mut self, name: String, nanos: i64) {
        self.nanos = self.nanos.saturating_add(nanos);
        let own = self.own_nanos.entry(name).or_default();
        *own = own.saturating_add(nanos);
    }

    fn forget_cheapest(&mut self) {
        if self.own_nanos.len() > MAX_FUNCTIONS {
            self.own_nanos = self.largest(MAX_FUNCTIONS / 2).map(|(name, nanos)| (name.clone(), nanos)).collect();
        }
    }

    fn largest(&self, count: usize) -> impl Iterator<Item = (&String, i64)> {
        let mut all: Vec<_> = self.own_nanos.iter().map(|(name, nanos)| (name, *nanos)).collect();
        all.sort_unstable_by(|a, b| b.1.cmp(&a.1).then(a.0.cmp(b.0)));
        all.into_iter().take(count)
    }

    fn seconds(&self) -> f64 {
        self.nanos as f64 / 1e9
    }

    fn percent(&self, nanos: i64) -> f64 {
        100.0 * nanos as f64 / self.nanos as f64
    }

    fn rows(&self, min_percent: f64) -> impl Iterator<Item = String> {
        self.largest(SHOWN_FUNCTIONS)
            .filter(move |(_, nanos)| self.percent(*nanos) >= min_percent)
            .map(|(name, nanos)| self.row(name, nanos))
    }

    fn row(&self, name: &str, nanos: i64) -> String {
        format!("{:5.1} % {name}", self.percent(nanos))
    }
}

/// Returns what to show for code that has no name.
fn name_of_unnamed(leaf: &Location) -> Option<String> {
    match leaf {
        Location::Address { address, start, offset, file, .. } => {
            Some(format!("{}+{:#x}", file_name(file), address.wrapping_sub(*start).wrapping_add(*offset)))
        }
        Location::Named { .. } => [frames::UNKNOWN, frames::GENERATED_CODE, frames::JAVA_CODE]
            .into_iter()
            .find(|name| leaf.is(name))
            .map(str::to_owned),
    }
}

/// A function of a stack, other than one of the runtime.
struct Function {
    label: String,
    is_standard: bool,
}

/// Returns the innermost function outside the standard library, or else the innermost one within it.
fn credited<'a>(mut stack: impl Iterator<Item = &'a Function> + Clone) -> Option<&'a str> {
    let function = stack.clone().find(|function| !function.is_standard).or_else(|| stack.next());
    function.map(|function| function.label.as_str())
}

fn functions_by_location(stacks: &Stacks) -> HashMap<*const Location, Vec<Function>> {
    let all = stacks.rows.keys().flat_map(|row| &row.stack);
    let locations: HashMap<_, _> = all.map(|location| (Arc::as_ptr(location), &**location)).collect();
    let program = ProfiledProgram::of(locations.values().flat_map(|location| frames_of(location)));
    let function = |(frame, _): (Frame<'_>, i64)| {
        let kind = Frame { program: Some(&program), ..frame }.origin(OwnCode::default()).kind;
        let file = Some(frame.stable_file()).filter(|file| !file.is_empty());
        let label = label_of(&shown_name(frame.name), file.as_deref()).chars().take(SHOWN_CHARS).collect();
        let is_standard = kind == CodeKind::StandardLibrary;
        // The standard library of C starts every thread, and is called by every runtime.
        let is_of_libc = is_standard && frame.binary.contains(".so");
        let is_runtime = kind == CodeKind::Runtime || is_of_libc || frame.name.starts_with('[');
        (!is_runtime).then_some(Function { label, is_standard })
    };
    locations.iter().map(|(key, location)| (*key, frames_of(location).filter_map(function).collect())).collect()
}

/// Returns the named frames of a location, with their lines.
fn frames_of(location: &Location) -> impl Iterator<Item = (Frame<'_>, i64)> {
    let (frames, binary) = match location {
        Location::Named { frames, binary } => (&frames[..], binary.as_deref().unwrap_or_default()),
        Location::Address { .. } => (&[][..], ""),
    };
    frames.iter().map(move |it| {
        (Frame { name: &it.function, file: &it.file, start_line: it.start_line, binary, program: None }, it.line)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_summary_has_own_times_and_what_is_unknown() {
        let mut stacks = Stacks::cpu();
        let rows: [(&[&str], i64); 4] = [
            (&["price", "main"], 4),
            (&["price", frames::TRUNCATED], 1),
            (&[frames::GENERATED_CODE, "main"], 3),
            (&[frames::NOT_SAMPLED], 2),
        ];
        for (names, seconds) in rows {
            stacks.add(names.iter().map(|name| Location::named(name)).collect(), seconds * 1_000_000_000);
        }
        let mut summary = RecordingSummary::default();
        summary.add(&stacks);
        let first = "10.00 s of CPU time: 30 % without a name, 10 % without a whole stack, 20 % not sampled";
        assert_eq!(summary.lines(), [first, " 50.0 % price", " 30.0 % [generated code]"]);
    }

    #[test]
    fn a_native_call_without_its_java_callers_has_no_whole_stack_and_may_be_that_of_a_large_function() {
        let mut stacks = Stacks::cpu();
        let rows: [(&[&str], i64); 3] = [
            (&[frames::KERNEL, frames::JAVA_CODE, frames::NATIVE_CODE], 95),
            (&["com/acme/Shop.copy", "com/acme/Shop.main"], 3),
            (&["com/acme/Shop.digest", "com/acme/Shop.main"], 2),
        ];
        for (names, tenths) in rows {
            stacks.add(names.iter().map(|name| Location::named(name)).collect(), tenths * 100_000_000);
        }
        let mut summary = RecordingSummary::default();
        summary.add(&stacks);
        let first = "10.00 s of CPU time: 0 % without a name, 95 % without a whole stack, 0 % not sampled";
        let lines = summary.lines();
        assert_eq!(lines[..2], [first, " 95.0 % [Java code]"]);
        assert!(lines[2].starts_with("outside [Java code], no function is large;"), "{lines:?}");
    }

    #[test]
    fn the_runtime_and_the_standard_library_count_for_their_caller() {
        let mut stacks = Stacks::cpu();
        let rows: [(&[&str], i64); 3] = [
            (&["runtime.mallocgc", "strings.Map", "main.slug", "main.main"], 5),
            (&["sort.Sort", "github.com/acme/db.Query", "main.main"], 3),
            (&["runtime.scanobject", "runtime.gcBgMarkWorker"], 2),
        ];
        for (names, seconds) in rows {
            stacks.add(names.iter().map(|name| Location::new(name, "a.go", 1)).collect(), seconds * 1_000_000_000);
        }
        let mut summary = RecordingSummary::default();
        summary.add(&stacks);
        let expected = [" 50.0 % main.slug", " 30.0 % github.com/acme/db.Query", " 20.0 % [runtime]"];
        assert_eq!(summary.lines()[1..], expected);
    }

    #[test]
    fn a_program_without_a_large_function_is_shown_by_its_parts() {
        let mut stacks = Stacks::cpu();
        let location = |name: &str| Location::new(name, "a.go", 1);
        for (part, functions) in [("main.check", 24), ("main.parse", 16), ("main.emit", 10)] {
            for function in 0..functions {
                stacks.add([&format!("main.f{function}Of{}", &part[5..]), part, "main.main"].map(location).into(), 1);
            }
        }
        stacks.add(vec![location("runtime.gcBgMarkWorker")], 50);
        let mut summary = RecordingSummary::default();
        summary.add(&stacks);
        let lines = summary.lines();
        assert_eq!(lines[1], " 50.0 % [runtime]");
        assert_eq!(lines[3..], [" 24.0 % main.check", " 16.0 % main.parse", " 10.0 % main.emit"]);
    }

    #[test]
    fn wall_time_names_the_callers_of_waits_and_sums_up_idle_threads() {
        let mut stacks = Stacks::wall();
        let rows: [(&[&str], i64); 3] = [
            (&["java/lang/Thread.sleep", "com/acme/Quotes.fetch", "com/acme/Shop.main"], 4),
            (&["java/lang/Object.wait", "java/lang/Thread.run"], 3),
            (&["java/lang/ref/Reference.waitForReferencePendingList"], 3),
        ];
        for (names, seconds) in rows {
            stacks.add(names.iter().map(|name| Location::named(name)).collect(), seconds * 1_000_000_000);
        }
        let mut summary = RecordingSummary::default();
        summary.add(&stacks);
        let first = "10.00 s of wall time in all threads, running or waiting";
        assert_eq!(summary.lines(), [first, " 60.0 % [runtime and standard library]", " 40.0 % com/acme/Quotes.fetch"]);
    }

    #[test]
    fn wall_time_names_the_last_functions_of_a_program_that_is_all_standard_library() {
        let mut stacks = Stacks::wall();
        let rows: [(&[&str], i64); 2] =
            [(&["java/util/zip/Deflater.deflate", "java/lang/Thread.run"], 3), (&["java/lang/Object.wait"], 1)];
        for (names, seconds) in rows {
            stacks.add(names.iter().map(|name| Location::named(name)).collect(), seconds * 1_000_000_000);
        }
        let mut summary = RecordingSummary::default();
        summary.add(&stacks);
        assert_eq!(summary.lines()[1..], [" 75.0 % java/util/zip/Deflater.deflate", " 25.0 % java/lang/Object.wait"]);
    }
}

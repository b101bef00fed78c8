//! Writes the results as a table, as Markdown or as JSON.

use std::io::{self, Write};
use std::path::Path;

use clap::ValueEnum;
use flamestore_model::measure::Measure;
use flamestore_report::gate::{ConditionOutcome, ConditionResult};
use flamestore_report::signed;
use serde_json::{Value, json};

use super::interval::Interval;
use super::timings::{RISK, Row, Timings};
use crate::columns::{Lines, plain};
use crate::diff::markdown::{cell, code, write_verdicts};
use crate::diff::{self, SameWork, verdict};
use crate::failure::Failure;
use crate::output::Output;
use crate::paint::Paint;
use crate::series::write_json;

/// A job finds its earlier message by this first line.
const MARK: &str = "<!-- flamectl bench -->";
const SIDES: [&str; 2] = ["before", "after"];
const NANOS: Measure = Measure::Time(1e-9);

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Form {
    /// The times with their intervals, and the functions that explain them.
    Table,
    /// The object of `diff`, with the times in `bench`.
    Json,
    /// The table for a pull request, or the summary of a job.
    Markdown,
}

impl Form {
    pub(super) fn of_file(path: Option<&Path>) -> Form {
        match diff::Form::of_file(path) {
            diff::Form::Table | diff::Form::Sums => Form::Table,
            diff::Form::Json => Form::Json,
            diff::Form::Markdown => Form::Markdown,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Direction {
    Slower,
    Faster,
    Noise,
    TooFewRuns,
}

impl Direction {
    fn of(row: &Row) -> Direction {
        match row.interval() {
            Some(interval) if interval.low > 0.0 => Direction::Slower,
            Some(interval) if interval.high < 0.0 => Direction::Faster,
            Some(_) => Direction::Noise,
            None => Direction::TooFewRuns,
        }
    }

    fn word(self) -> &'static str {
        match self {
            Direction::Slower => "slower",
            Direction::Faster => "faster",
            Direction::Noise => "noise",
            Direction::TooFewRuns => "unknown",
        }
    }
}

/// One line of the table of times.
struct Entry {
    /// Before, after, the change, its interval and its direction.
    cells: [String; 5],
    name: String,
    direction: Option<Direction>,
}

pub(super) struct Results<'a> {
    pub(super) names: &'a [String; 2],
    pub(super) timings: &'a Timings,
    pub(super) comparison: Option<&'a SameWork>,
    pub(super) profiled_runs: u32,
    pub(super) verdicts: &'a [ConditionResult],
}

impl Results<'_> {
    pub(super) fn write(&self, out: &mut Output, form: Form, limit: usize, paint: Paint) -> Result<(), Failure> {
        match form {
            Form::Table => Ok(self.write_table(out, limit, paint)?),
            Form::Markdown => Ok(self.write_markdown(out)?),
            Form::Json => write_json(out, &self.json()?),
        }
    }

    fn write_table(&self, out: &mut dyn Write, limit: usize, paint: Paint) -> io::Result<()> {
        writeln!(out, "before {}\nafter  {}", plain(&self.names[0]), plain(&self.names[1]))?;
        writeln!(out, "{}\n", self.method())?;
        let entries = self.entries();
        let cells = |Entry { cells, name, .. }: &Entry| {
            let [before, after, change, interval, kind] = cells.clone();
            [before, after, change, interval, kind, name.clone()]
        };
        let titles = ["BEFORE", "AFTER", "CHANGE", "INTERVAL", "KIND", "NAME"];
        let lines = Lines::of(titles, &Vec::from_iter(entries.iter().map(cells)));
        writeln!(out, "{}", paint.head(&lines.head))?;
        for (entry, line) in entries.iter().zip(lines.rows) {
            let line = match entry.direction {
                Some(Direction::Slower) => paint.bad(&line),
                Some(Direction::Faster) => paint.good(&line),
                Some(Direction::Noise | Direction::TooFewRuns) => line,
                None => paint.faint(&line),
            };
            writeln!(out, "{line}")?;
        }
        for remark in self.remarks(plain) {
            writeln!(out, "{remark}")?;
        }
        if let Some(comparison) = self.comparison {
            writeln!(out, "\n{}\n", self.method_of_profiles())?;
            comparison.write_table(out, limit, paint)?;
        }
        verdict::write(out, self.verdicts, paint)
    }

    fn write_markdown(&self, out: &mut dyn Write) -> io::Result<()> {
        writeln!(out, "{MARK}\n### {} against {}\n", code(&self.names[1]), code(&self.names[0]))?;
        write_verdicts(out, self.verdicts)?;
        writeln!(out, "| | before | after | change | interval | |\n|---|--:|--:|--:|--:|---|")?;
        for Entry { cells, name, .. } in self.entries() {
            writeln!(out, "| {} | {} |", cell(&name), cells.join(" | "))?;
        }
        for remark in std::iter::once(self.method()).chain(self.remarks(code)) {
            writeln!(out, "\n{remark}")?;
        }
        if let Some(comparison) = self.comparison {
            writeln!(out, "\n{}\n", self.method_of_profiles())?;
            comparison.write_markdown(out)?;
        }
        Ok(())
    }

    fn json(&self) -> io::Result<Value> {
        let mut object = match self.comparison {
            Some(comparison) => comparison.json(self.verdicts)?,
            None => json!({"conditions": diff::json::conditions(self.verdicts)}),
        };
        let row = |row: &Row| {
            json!({
                "name": row.name(),
                "beforeNanos": row.pairs.before(),
                "afterNanos": row.pairs.after(),
                "change": row.pairs.change(),
                "interval": row.interval().map(|it| [it.low, it.high]),
                "kind": Direction::of(row).word(),
                "bytes": row.bytes,
            })
        };
        object["bench"] = json!({
            "before": self.names[0],
            "after": self.names[1],
            "runs": self.timings.runs,
            "profiledRuns": self.profiled_runs,
            "confidence": 1.0 - RISK,
            "rows": Vec::from_iter(self.timings.shown().into_iter().map(row)),
            "onlyBefore": self.timings.unpaired[0],
            "onlyAfter": self.timings.unpaired[1],
        });
        Ok(object)
    }

    fn entries(&self) -> Vec<Entry> {
        let mut entries = Vec::new();
        for row in self.timings.shown() {
            let direction = Direction::of(row);
            let [before, after] = [row.pairs.before(), row.pairs.after()].map(|it| NANOS.show_mean(it));
            let interval = row.interval().map_or("-".to_owned(), interval_words);
            let cells = [before, after, signed(row.pairs.change()), interval, direction.word().to_owned()];
            entries.push(Entry { cells, name: row.name(), direction: Some(direction) });
            if let Some(bytes @ [before, after]) = row.bytes.filter(|bytes| *bytes != [0.0; 2]) {
                let change = if before > 0.0 { signed(after / before - 1.0) } else { "new".to_owned() };
                let [before, after] = bytes.map(|it| Measure::BYTES.show_mean(it));
                let cells = [before, after, change, String::new(), String::new()];
                entries.push(Entry { cells, name: format!("{}, allocated", row.name()), direction: None });
            }
        }
        entries
    }

    fn method(&self) -> String {
        let times = if self.timings.benchmarks.is_empty() {
            "Times of the whole command, which has printed no benchmark"
        } else {
            "Times of one iteration"
        };
        let confidence = 100.0 * (1.0 - RISK);
        format!("{times}. {} of each side, intervals of {confidence:.0} %.", runs(self.timings.runs))
    }

    fn method_of_profiles(&self) -> String {
        format!("CPU profiles of another {} of each side, scaled to the measured change:", runs(self.profiled_runs))
    }

    fn remarks(&self, quoted: fn(&str) -> String) -> Vec<String> {
        let Timings { wall, cpu, benchmarks, unpaired, .. } = self.timings;
        let mut remarks = Vec::new();
        for (side, names) in SIDES.iter().zip(unpaired).filter(|(_, names)| !names.is_empty()) {
            let names = Vec::from_iter(names.iter().map(|name| quoted(name)));
            remarks.push(format!("Only {side}, and not compared: {}", names.join(", ")));
        }
        if self.timings.deciding().iter().any(|row| row.interval().is_none()) {
            remarks.push("The runs are too few for an interval: raise --max-time.".to_owned());
        }
        if benchmarks.is_empty() && wall.has_changed() && (self.timings.substitute().is_none() || !cpu.has_changed()) {
            remarks.push("The difference may be waiting, which a CPU profile does not show.".to_owned());
        }
        remarks
    }
}

fn runs(count: u32) -> String {
    format!("{count} run{}", if count == 1 { "" } else { "s" })
}

fn interval_words(Interval { low, high }: Interval) -> String {
    format!("{} to {}", signed(low), signed(high))
}

/// Returns `+12.0% (+9.1% to +15.0%)`.
pub(super) fn change_words(row: &Row) -> String {
    let interval = row.interval().map_or("too few runs".to_owned(), interval_words);
    format!("{} ({interval})", signed(row.pairs.change()))
}

/// Returns the message of the progress bar, with the row that has changed most.
pub(super) fn progress(timings: &Timings) -> String {
    let size = |row: &Row| row.pairs.change().ln_1p().abs();
    let largest = timings.deciding().iter().max_by(|a, b| size(a).total_cmp(&size(b)));
    let words = largest.map(|row| format!(": {} {}", plain(&row.name()), change_words(row)));
    runs(timings.runs) + &words.unwrap_or_default()
}

/// Returns the result of the timed runs in one line. The profiles can take longer than these runs, and do not change it.
pub(super) fn before_profiles(timings: &Timings, verdicts: &[ConditionResult]) -> String {
    let mut line = if verdicts.is_empty() { progress(timings) } else { runs(timings.runs) };
    for verdict in verdicts {
        let outcome = match verdict.outcome {
            ConditionOutcome::Holds => "fails",
            ConditionOutcome::Passes => "passes",
            ConditionOutcome::Undecided => "is undecided",
        };
        line += &format!("; '{}' {outcome}: {}", verdict.condition, plain(&verdict.text));
    }
    line + ". Profiling further runs for the cause"
}

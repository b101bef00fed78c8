//! The meaning of the samples of each event.
//!
//! A sample of cycles has no time of its own. In order of trust, its time follows from the header of
//! `perf script --header`, from the request, and from the distance between samples. These give the total, which is divided
//! by the periods: perf starts a process with tiny ones, and adjusts them to reach its frequency.

use flamestore_model::time::SECOND_NANOS;

use super::{MAX_EVENTS, NAMELESS, header, may_be_header, record};
use crate::gaps::Gaps;
use crate::ingest::DEFAULT_PERIOD_NANOS;
use crate::stacks::is_idle_task;

/// The quantity that samples are stored as.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Quantity {
    CpuTime,
    OffCpuTime,
    Events,
}

/// The value of the samples of an event.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Weight {
    pub(super) quantity: Quantity,
    /// The value of 1 in the period on the line of a sample. `None` if the periods tell nothing.
    scale: Option<f64>,
    otherwise: i64,
    /// Nothing tells the time of a sample, so it is the default.
    pub(super) is_assumed: bool,
}

impl Weight {
    pub(super) fn of_sample(&self, period: Option<i64>) -> i64 {
        period.zip(self.scale).map_or(self.otherwise, |(period, scale)| (period as f64 * scale).round() as i64)
    }
}

/// The source of an event. The first ones measure CPU time best.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    Clock,
    Cycles,
    /// Other events that occur continuously while code runs.
    Running,
    OffCpu,
    Other,
}

/// Returns the name of an event without modifiers and processor unit, as in `cycles:u` and `cpu_core/cycles/P`.
fn counter(event: &str) -> &str {
    let name = event.split(':').next().unwrap_or_default();
    let name = name.split_once('/').map_or(name, |(_unit, event)| event);
    name.split(['/', ',']).next().unwrap_or_default()
}

fn source(event: &str) -> Source {
    match counter(event) {
        "cpu-clock" | "task-clock" => Source::Clock,
        "cycles" | "cpu-cycles" => Source::Cycles,
        "ref-cycles" | "bus-cycles" | "instructions" | NAMELESS => Source::Running,
        "offcpu-time" => Source::OffCpu,
        _ => Source::Other,
    }
}

/// The option `-F` or `-c` of `perf record`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Rate {
    Hertz(i64),
    Every(i64),
}

/// The samples of one event.
#[derive(Default)]
struct Sampled<'a> {
    event: &'a str,
    /// The distances between samples of one thread.
    gaps: Gaps<&'a str>,
    /// The number of the samples that have a period, and the sum of those. The idle task has none of them.
    with_period: f64,
    periods: f64,
}

/// The header and the times of a recording.
#[derive(Default)]
pub(super) struct Sampling<'a> {
    /// The events in the header.
    declared: Vec<(&'a str, Option<Rate>)>,
    of_command_line: Option<Rate>,
    sampled: Vec<Sampled<'a>>,
    /// The times of the earliest and the latest sample.
    span: Option<(i64, i64)>,
    has_periods: bool,
}

impl<'a> Sampling<'a> {
    pub(super) fn read(text: &'a str) -> Self {
        let mut sampling = Sampling::default();
        for line in text.lines() {
            if let Some(comment) = line.strip_prefix('#') {
                sampling.comment(comment.trim());
                continue;
            }
            if !may_be_header(line) || record(line).is_some() {
                continue;
            }
            let Some(header) = header(line) else { continue };
            let all = &mut sampling.sampled;
            let at = all.iter().position(|known| known.event == header.event).unwrap_or(all.len());
            if at == all.len() && at < MAX_EVENTS {
                all.push(Sampled { event: header.event, ..Sampled::default() });
            }
            let Some(sampled) = all.get_mut(at) else { continue };
            sampling.has_periods |= header.period.is_some();
            if let Some(period) = header.period.filter(|_| !is_idle_task(header.command.as_bytes())) {
                sampled.with_period += 1.0;
                sampled.periods += period as f64;
            }
            let Some(nanos) = header.nanos else { continue };
            let (first, latest) = sampling.span.unwrap_or((nanos, nanos));
            sampling.span = Some((first.min(nanos), latest.max(nanos)));
            sampled.gaps.add_sample(header.thread, nanos);
        }
        sampling
    }

    /// Reads `event : name = cycles, …, { sample_period, sample_freq } = 99, …, freq = 1` and `cmdline : perf record …`.
    fn comment(&mut self, comment: &'a str) {
        let positive = |text: &str| text.trim().parse().ok().filter(|number: &i64| *number > 0);
        if let Some(event) = comment.strip_prefix("event : name = ") {
            let name = event.split(", ").next().unwrap_or_default();
            let number = event.split_once("sample_freq } = ").and_then(|(_, rest)| positive(rest.split(',').next()?));
            let is_frequency = event.split(", ").any(|field| field.trim() == "freq = 1");
            if self.declared.len() < MAX_EVENTS && counter(name) != "dummy" {
                self.declared.push((name, number.map(if is_frequency { Rate::Hertz } else { Rate::Every })));
            }
        } else if let Some(command) = comment.strip_prefix("cmdline :") {
            let mut words = command.split([' ', '=']).take_while(|word| *word != "--").peekable();
            self.of_command_line = std::iter::from_fn(|| Some((words.next()?, words.peek().copied()))).find_map(
                |(word, next)| match word {
                    "-F" | "--freq" => positive(next?).map(Rate::Hertz),
                    "-c" | "--count" => positive(next?).map(Rate::Every),
                    word => positive(word.strip_prefix("-F")?).map(Rate::Hertz),
                },
            );
        }
    }

    /// Returns the time from the first to the last sample.
    pub(super) fn span_nanos(&self) -> i64 {
        self.span.map_or(0, |(first, last)| last - first)
    }

    /// Returns the name of an event. If the samples have none, it is that of the only event in the header.
    pub(super) fn name<'n>(&'n self, event: &'n str) -> &'n str {
        match self.declared[..] {
            [(only, _)] if event == NAMELESS => only,
            _ => event,
        }
    }

    fn rate(&self, event: &str) -> Option<Rate> {
        let declared = self.declared.iter().find(|(name, _)| *name == self.name(event));
        declared.and_then(|(_, rate)| *rate).or(self.of_command_line)
    }

    /// Returns the source of an event if its samples can stand for CPU time. A fixed number of cycles cannot.
    fn source_of_time(&self, event: &str) -> Option<Source> {
        match (source(self.name(event)), self.rate(event)) {
            (Source::Cycles | Source::Running, Some(Rate::Every(_))) | (Source::OffCpu | Source::Other, _) => None,
            (source, _) => Some(source),
        }
    }

    /// Returns the value of the samples of an event. `requested_nanos` is the period of the request, if it has one.
    ///
    /// Only one counter gives CPU time, because cycles and instructions that were sampled together cover the same time.
    pub(super) fn weight(&self, event: &str, requested_nanos: Option<i64>) -> Weight {
        let (rate, source) = (self.rate(event), source(self.name(event)));
        let of_time = self.sampled.iter().filter_map(|it| Some((self.source_of_time(it.event)?, it.event)));
        let best = of_time.min_by_key(|(source, _)| *source).map_or(event, |(_, best)| best);
        if self.source_of_time(event).is_none() || counter(event) != counter(best) {
            let quantity = if source == Source::OffCpu { Quantity::OffCpuTime } else { Quantity::Events };
            let otherwise = if let Some(Rate::Every(events)) = rate { events } else { 1 };
            return Weight { quantity, scale: Some(1.0), otherwise, is_assumed: false };
        }
        let sampled = self.sampled.iter().find(|known| known.event == event);
        let observed = || sampled?.gaps.period_nanos(requested_nanos);
        let otherwise = match rate {
            Some(Rate::Hertz(hertz)) => (SECOND_NANOS / hertz).max(1),
            Some(Rate::Every(nanos)) => nanos,
            None => observed().or(requested_nanos).unwrap_or(DEFAULT_PERIOD_NANOS),
        };
        let is_clock = source == Source::Clock;
        let mean_period = sampled.filter(|it| it.periods > 0.0).map(|it| it.periods / it.with_period);
        let scale = if is_clock { Some(1.0) } else { mean_period.map(|mean| otherwise as f64 / mean) };
        let is_stated = rate.is_some() || requested_nanos.is_some() || (is_clock && self.has_periods);
        Weight { quantity: Quantity::CpuTime, scale, otherwise, is_assumed: !is_stated && observed().is_none() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn samples(event: &str, micros: &[i64]) -> String {
        micros.iter().map(|micros| format!("server 12 7.{micros:06}: 7 {event}:\n\t1 main (x)\n\n")).collect()
    }

    /// Returns the quantity and the value of a sample whose line has the period 7.
    fn weight(text: &str, event: &str, requested_nanos: Option<i64>) -> (Quantity, i64) {
        let weight = Sampling::read(text).weight(event, requested_nanos);
        (weight.quantity, weight.of_sample(Some(7)))
    }

    #[test]
    fn the_event_decides_between_time_and_counts() {
        for (event, expected) in [
            ("cpu-clock:ppp", (Quantity::CpuTime, 7)),
            ("task-clock", (Quantity::CpuTime, 7)),
            ("cycles:u", (Quantity::CpuTime, 10_000_000)),
            ("cpu_core/cycles/P", (Quantity::CpuTime, 10_000_000)),
            ("cpu/cpu-cycles,period=100000/u", (Quantity::CpuTime, 10_000_000)),
            ("offcpu-time", (Quantity::OffCpuTime, 7)),
            ("cpu/mem-loads,ldlat=30/P", (Quantity::Events, 7)),
            ("page-faults", (Quantity::Events, 7)),
            ("sched:sched_switch", (Quantity::Events, 7)),
        ] {
            assert_eq!(weight(&samples(event, &[0]), event, None), expected, "{event}");
        }
    }

    #[test]
    fn the_header_has_the_frequency_or_the_period() {
        let event = |name: &str, number: i64, more: &str| {
            format!(
                "# event : name = {name}, , size = 112, {{ sample_period, sample_freq }} = {number}, mmap = 1{more}\n"
            )
        };
        for (head, name, quantity, nanos) in [
            (event("cycles:P", 4000, ", freq = 1"), "cycles:P", Quantity::CpuTime, 250_000),
            (event("cycles", 100_000, ""), "cycles", Quantity::Events, 100_000),
            (event("cpu-clock", 999, ", freq = 1, task = 1"), "cpu-clock", Quantity::CpuTime, 1_001_001),
            (event("cpu-clock", 500_000, ""), "cpu-clock", Quantity::CpuTime, 500_000),
            (event("page-faults", 50, "") + &event("dummy:HG", 1, ""), NAMELESS, Quantity::Events, 50),
            (
                "# cmdline : /usr/bin/perf record -g -F 50 -- sh -c 3\n".to_owned(),
                "cycles",
                Quantity::CpuTime,
                20_000_000,
            ),
            ("# cmdline : perf record -F200 ./a\n".to_owned(), "cycles", Quantity::CpuTime, 5_000_000),
        ] {
            let weight = Sampling::read(&head).weight(name, Some(10_000_000));
            assert_eq!((weight.quantity, weight.of_sample(None)), (quantity, nanos), "{head}");
        }
    }

    #[test]
    fn without_a_header_the_usual_distance_of_samples_is_their_time() {
        // perf adjusts its period at the start, and the thread waits twice.
        let text = samples("cycles", &[0, 3, 20, 269, 520, 770, 40_000, 40_250, 900_000]);
        assert_eq!(weight(&text, "cycles", None), (Quantity::CpuTime, 250_000));
        assert_eq!(weight(&text, "cycles", Some(240_000)), (Quantity::CpuTime, 240_000));
        assert_eq!(weight(&text, "cycles", Some(10_000_000)), (Quantity::CpuTime, 250_000));
        assert_eq!(Sampling::read(&text).span_nanos(), 900_000_000);
        // Two threads take turns.
        let thread = |at: i64| format!("server {} 7.{:06}: 7 cycles:\n", 12 + at % 2, at * 500);
        assert_eq!(weight(&(0..9).map(thread).collect::<String>(), "cycles", None).1, 1_000_000);
    }

    #[test]
    fn the_periods_of_cycles_divide_the_total() {
        let lines = [("cc", 1), ("cc", 999), ("cc", 2_000), ("swapper", 40)];
        let text = lines.map(|(command, period)| format!("{command} 1 7.0: {period} cycles:\n")).concat();
        let weight = Sampling::read(&text).weight("cycles", Some(1_000_000));
        assert_eq!([1, 999, 2_000].map(|period| weight.of_sample(Some(period))), [1_000, 999_000, 2_000_000]);
    }

    #[test]
    fn time_counts_once_if_several_counters_were_sampled() {
        let events = ["instructions", "cpu_core/cycles/", "cpu_atom/cycles/"];
        let text = events.map(|event| samples(event, &[0])).concat();
        let quantities = events.map(|event| weight(&text, event, None).0);
        assert_eq!(quantities, [Quantity::Events, Quantity::CpuTime, Quantity::CpuTime]);
    }
}

//! The type suffix of an application name. For example, `svc.alloc_space` means the allocated bytes of the service
//! `svc`.

use flamestore_model::short_types::usual_parts;
use flamestore_model::{Fault, FaultId, ProfileType, Unit};

/// The profile type of an upload that only contains stacks with numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TreeType {
    /// `__name__`.
    pub(crate) name: &'static str,
    pub(crate) sample_type: &'static str,
    pub(crate) sample_unit: &'static str,
    /// Type and unit. Both are empty if there is no period.
    pub(crate) period_type: (&'static str, &'static str),
    /// The stored value of the number 1 in the upload. 0 if numbers are stored unchanged.
    pub(crate) period: i64,
}

impl TreeType {
    pub(crate) fn is_gauge(&self) -> bool {
        let profile_type = ProfileType {
            name: self.name.into(),
            sample_type: self.sample_type.into(),
            sample_unit: self.sample_unit.into(),
            period_type: self.period_type.0.into(),
            period_unit: self.period_type.1.into(),
        };
        profile_type.is_gauge()
    }

    /// Returns the factor for sample counts. Counts of samples with a fixed rate become time.
    pub(crate) fn factor(&self) -> i64 {
        self.period.max(1)
    }

    pub(crate) fn is_cpu_time(&self) -> bool {
        self.sample_type == "cpu"
    }

    /// Returns the type for numbers in a unit. If they are times or sizes like its values, they are no sample counts.
    pub(crate) fn in_unit(self, unit: Unit) -> TreeType {
        match (unit, self.sample_unit) {
            (Unit::Time(period), "nanoseconds") | (Unit::Bytes(period), "bytes") => TreeType { period, ..self },
            _ => self,
        }
    }
}

/// Returns the suffix for the `units` that older SDKs send.
pub(crate) fn of_units(units: &str) -> &'static str {
    match units {
        _ if matches!(Unit::parse(units), Unit::Bytes(_)) => "bytes",
        "goroutines" => "goroutines",
        "lock_samples" => "mutex_count",
        "lock_nanoseconds" => "mutex_duration",
        "exceptions" => "exceptions",
        "objects" => "objects",
        _ => "cpu",
    }
}

/// Reads `units`, which people type. So times have more spellings than in pprof.
pub(crate) fn unit_of(units: &str) -> Unit {
    Unit::parse(match units.trim().to_lowercase().trim_end_matches('s') {
        "nsec" | "nano" | "nanosec" => "ns",
        "usec" | "\u{b5}sec" | "\u{3bc}sec" | "micro" | "microsec" => "us",
        "msec" | "milli" | "millisec" => "ms",
        _ => units,
    })
}

/// Returns the event that `units` names, such as `cycles`: any unit that is no time, no size, no samples and no type.
pub(crate) fn event_of_units(units: &str) -> Option<&str> {
    let units = units.trim();
    let is_samples = ["", "sample", "samples"].iter().any(|word| units.eq_ignore_ascii_case(word));
    (!is_samples && unit_of(units) == Unit::Count && of_units(units) == "cpu").then_some(units)
}

/// Counts of cycles, page faults or other events.
pub(crate) fn events() -> TreeType {
    plain("perf", "events", "count")
}

/// Returns the error for an unknown suffix. A guess could store values with a wrong unit.
pub(crate) fn unknown(app: &str, suffix: &str) -> Fault {
    Fault::of(
        FaultId::UploadNameIllegal,
        format!(
            "name: unknown profile type {suffix:?}: the part behind the last dot of {app:?} says what is counted; \
             end it with .cpu, .wall, .alloc_space, .inuse_objects or another short type"
        ),
    )
}

/// The clock by which a profiler has sampled, as far as its file tells.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Clock {
    Cpu,
    Wall,
    Unknown,
}

impl Clock {
    pub(crate) fn tree_type(self, period_nanos: i64) -> TreeType {
        if self == Clock::Wall { wall(period_nanos) } else { cpu(period_nanos) }
    }
}

/// CPU time.
pub(crate) fn cpu(period_nanos: i64) -> TreeType {
    timed("process_cpu", "cpu", period_nanos)
}

/// Wall-clock time.
pub(crate) fn wall(period_nanos: i64) -> TreeType {
    timed("wall", "wall", period_nanos)
}

/// Returns the type for a suffix, which is a short type or a unit.
pub(crate) fn tree_type(suffix: &str, period_nanos: i64) -> Option<TreeType> {
    let parts = match suffix {
        "seconds" | "milliseconds" | "microseconds" | "nanoseconds" => usual_parts("wall")?,
        "bytes" => ["memory", "samples", "bytes"],
        "objects" => ["memory", "samples", "count"],
        word => usual_parts(word)?,
    };
    Some(match parts {
        [name, sample_type @ ("cpu" | "wall"), _] => timed(name, sample_type, period_nanos),
        [name @ "off_cpu", sample_type, unit] => TreeType { period: period_nanos, ..plain(name, sample_type, unit) },
        // Pyroscope swaps these two for text.
        ["goroutines", "goroutine", unit] => plain("goroutine", "goroutines", unit),
        [name, sample_type, unit] => plain(name, sample_type, unit),
    })
}

fn timed(name: &'static str, sample_type: &'static str, period_nanos: i64) -> TreeType {
    TreeType {
        name,
        sample_type,
        sample_unit: "nanoseconds",
        period_type: ("cpu", "nanoseconds"),
        period: period_nanos.max(1),
    }
}

pub(crate) fn plain(name: &'static str, sample_type: &'static str, sample_unit: &'static str) -> TreeType {
    TreeType { name, sample_type, sample_unit, period_type: ("", ""), period: 0 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::ingest_text;

    fn id(app: &str, period: i64) -> (String, i64) {
        let (service, suffix) = app.rsplit_once('.').unwrap_or((app, "cpu"));
        let t = tree_type(suffix, period).unwrap();
        let (period_type, period_unit) = t.period_type;
        (format!("{service} {}:{}:{}:{period_type}:{period_unit}", t.name, t.sample_type, t.sample_unit), t.factor())
    }

    #[test]
    fn the_last_part_of_the_name_is_the_type() {
        for (app, period, expected, factor) in [
            ("svc", 10_000_000, "svc process_cpu:cpu:nanoseconds:cpu:nanoseconds", 10_000_000),
            ("a.b.cpu", 10_101_010, "a.b process_cpu:cpu:nanoseconds:cpu:nanoseconds", 10_101_010),
            ("svc.itimer", 7, "svc process_cpu:cpu:nanoseconds:cpu:nanoseconds", 7),
            ("svc.wall", 10_000_000, "svc wall:wall:nanoseconds:cpu:nanoseconds", 10_000_000),
            ("svc.alloc_space", 100, "svc memory:alloc_space:bytes::", 1),
            ("svc.goroutines", 100, "svc goroutine:goroutines:count::", 1),
            ("svc.lock_duration", 100, "svc block:delay:nanoseconds::", 1),
            ("svc.off_cpu", 100, "svc off_cpu:off_cpu:nanoseconds::", 100),
            ("svc.mutex", 100, "svc mutex:delay:nanoseconds::", 1),
            ("svc.malloc_bytes", 100, "svc memory:malloc_bytes:bytes::", 1),
            ("svc.bytes", 100, "svc memory:samples:bytes::", 1),
            ("svc.cpu", 0, "svc process_cpu:cpu:nanoseconds:cpu:nanoseconds", 1),
        ] {
            assert_eq!(id(app, period), (expected.to_owned(), factor), "{app}");
        }
    }

    #[test]
    fn without_a_suffix_the_units_are_the_type() {
        let sample_type = |units| tree_type(of_units(units), 1).map(|t| (t.name, t.sample_unit)).unwrap();
        for (units, expected) in [
            ("", ("process_cpu", "nanoseconds")),
            ("samples", ("process_cpu", "nanoseconds")),
            ("bytes", ("memory", "bytes")),
            ("objects", ("memory", "count")),
            ("lock_nanoseconds", ("mutex", "nanoseconds")),
        ] {
            assert_eq!(sample_type(units), expected, "{units}");
        }
    }

    #[test]
    fn the_error_for_an_unknown_suffix_names_it() {
        let fault = ingest_text("my.app", "folded", "a 1").unwrap_err();
        assert_eq!(fault.kind, flamestore_model::Kind::Invalid);
        assert!(fault.message.contains("\"app\""), "{fault}");
    }
}

//! The type suffix of an application name. For example, `svc.alloc_space` means the allocated bytes of the service
//! `svc`.

use flamestore_model::{Fault, FaultId, Unit};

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
    /// Returns the factor for sample counts. Counts of samples with a fixed rate become time.
    pub(crate) fn factor(&self) -> i64 {
        self.period.max(1)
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

/// Splits an application name into service and type. Without a dot, the whole name is the service, and its type is
/// `default`. `period_nanos` is the time of a sample.
///
/// Errors: `Invalid` for an unknown suffix, because guessing could store values with a wrong unit.
pub(crate) fn split<'a>(app: &'a str, default: &'a str, period_nanos: i64) -> Result<(&'a str, TreeType), Fault> {
    let (service, suffix) = app.rsplit_once('.').unwrap_or((app, default));
    match tree_type(suffix, period_nanos) {
        Some(tree_type) => Ok((service, tree_type)),
        None => Err(Fault::of(
            FaultId::UploadNameIllegal,
            format!(
                "name: unknown profile type {suffix:?}: the part behind the last dot of {app:?} says what is counted; \
             end it with .cpu, .wall, .alloc_space, .inuse_objects or another known type"
            ),
        )),
    }
}

/// Returns service and type, or `None` if the name has no type suffix.
pub(crate) fn named(app: &str, period_nanos: i64) -> Option<(&str, TreeType)> {
    let (service, suffix) = app.rsplit_once('.')?;
    tree_type(suffix, period_nanos).map(|tree_type| (service, tree_type))
}

/// CPU time.
pub(crate) fn cpu(period_nanos: i64) -> TreeType {
    timed("process_cpu", "cpu", period_nanos)
}

/// Wall-clock time.
pub(crate) fn wall(period_nanos: i64) -> TreeType {
    timed("wall", "wall", period_nanos)
}

/// Returns the type for a suffix.
pub(crate) fn tree_type(suffix: &str, period_nanos: i64) -> Option<TreeType> {
    Some(match suffix {
        "cpu" | "itimer" => cpu(period_nanos),
        "wall" | "seconds" | "milliseconds" | "microseconds" | "nanoseconds" => wall(period_nanos),
        "inuse_objects" => plain("memory", "inuse_objects", "count"),
        "alloc_objects" => plain("memory", "alloc_objects", "count"),
        "inuse_space" => plain("memory", "inuse_space", "bytes"),
        "alloc_space" => plain("memory", "alloc_space", "bytes"),
        "alloc_in_new_tlab_objects" => plain("memory", "alloc_in_new_tlab_objects", "count"),
        "alloc_in_new_tlab_bytes" => plain("memory", "alloc_in_new_tlab_bytes", "bytes"),
        "alloc_outside_tlab_objects" => plain("memory", "alloc_outside_tlab_objects", "count"),
        "alloc_outside_tlab_bytes" => plain("memory", "alloc_outside_tlab_bytes", "bytes"),
        "live" => plain("memory", "live", "count"),
        "bytes" => plain("memory", "samples", "bytes"),
        "objects" => plain("memory", "samples", "count"),
        "goroutines" => plain("goroutine", "goroutines", "count"),
        "mutex_count" => plain("mutex", "contentions", "count"),
        "mutex_duration" => plain("mutex", "delay", "nanoseconds"),
        "block_count" | "lock_count" => plain("block", "contentions", "count"),
        "block_duration" | "lock_duration" => plain("block", "delay", "nanoseconds"),
        "exceptions" => plain("exceptions", "samples", "count"),
        _ => return None,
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

    fn id(app: &str, period: i64) -> (String, i64) {
        let (service, t) = split(app, "cpu", period).unwrap();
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
            ("svc.bytes", 100, "svc memory:samples:bytes::", 1),
            ("svc.cpu", 0, "svc process_cpu:cpu:nanoseconds:cpu:nanoseconds", 1),
        ] {
            assert_eq!(id(app, period), (expected.to_owned(), factor), "{app}");
        }
    }

    #[test]
    fn without_a_suffix_the_units_are_the_type() {
        let sample_type = |app, units| split(app, of_units(units), 1).map(|(_, t)| (t.name, t.sample_unit)).unwrap();
        for (units, expected) in [
            ("", ("process_cpu", "nanoseconds")),
            ("samples", ("process_cpu", "nanoseconds")),
            ("bytes", ("memory", "bytes")),
            ("objects", ("memory", "count")),
            ("lock_nanoseconds", ("mutex", "nanoseconds")),
        ] {
            assert_eq!(sample_type("svc", units), expected, "{units}");
        }
        assert_eq!(sample_type("svc.alloc_space", "objects"), ("memory", "bytes"));
    }

    #[test]
    fn the_error_for_an_unknown_suffix_names_it() {
        let fault = split("my.app", "cpu", 1).unwrap_err();
        assert_eq!(fault.kind, flamestore_model::Kind::Invalid);
        assert!(fault.message.contains("\"app\""), "{fault}");
    }
}

//! The profiles that the columns of Datadog's files become. The table of meanings knows the names of those columns.

use flamestore_model::meaning::Meaning;
use flamestore_model::meaning::table::{
    ALLOCATED_BYTES, ALLOCATED_OBJECTS, ALLOCATION_SAMPLES, BLOCK_COUNT, BLOCK_TIME, BYTES_IN_USE, CPU_TIME,
    EXCEPTIONS, GOROUTINES, LEAKED_GOROUTINES, MUTEX_COUNT, MUTEX_TIME, OBJECTS_IN_USE, WALL_TIME,
};
use flamestore_model::{ProfileType, QuantityKind};

/// Only the profiler for Python has it.
pub(super) const PYTHON_COLUMN: &str = "lock-acquire-wait";

/// These count the samples of another column, or are events for a timeline. Python records one lock in a hundred, and does not
/// scale its times up.
pub(super) const UNUSED_COLUMNS: [&str; 11] = [
    "sample",
    "samples",
    "cpu-sample",
    "cpu-samples",
    "wall-samples",
    "alloc-samples-unscaled",
    "timeline",
    PYTHON_COLUMN,
    "lock-acquire",
    "lock-release",
    "lock-release-hold",
];

/// A profile as it is stored.
pub(super) struct Kind {
    pub(super) name: &'static str,
    pub(super) period_type: (&'static str, &'static str),
    pub(super) columns: &'static [Column],
}

pub(super) struct Column {
    pub(super) name: &'static str,
    pub(super) unit: &'static str,
    meanings: &'static [&'static Meaning],
}

pub(super) const KINDS: [Kind; 8] = [
    Kind {
        name: "process_cpu",
        period_type: ("cpu", "nanoseconds"),
        columns: &[Column { name: "cpu", unit: "nanoseconds", meanings: &[&CPU_TIME] }],
    },
    Kind {
        name: "wall",
        period_type: ("wall", "nanoseconds"),
        columns: &[Column { name: "wall", unit: "nanoseconds", meanings: &[&WALL_TIME] }],
    },
    Kind {
        name: "memory",
        period_type: ("space", "bytes"),
        columns: &[
            // These profilers scale their samples up to objects.
            Column { name: "alloc_objects", unit: "count", meanings: &[&ALLOCATED_OBJECTS, &ALLOCATION_SAMPLES] },
            Column { name: "alloc_space", unit: "bytes", meanings: &[&ALLOCATED_BYTES] },
            Column { name: "inuse_objects", unit: "count", meanings: &[&OBJECTS_IN_USE] },
            Column { name: "inuse_space", unit: "bytes", meanings: &[&BYTES_IN_USE] },
        ],
    },
    Kind {
        name: "mutex",
        period_type: ("contentions", "count"),
        columns: &[
            Column { name: "contentions", unit: "count", meanings: &[&MUTEX_COUNT] },
            Column { name: "delay", unit: "nanoseconds", meanings: &[&MUTEX_TIME] },
        ],
    },
    Kind {
        name: "block",
        period_type: ("contentions", "count"),
        columns: &[
            Column { name: "contentions", unit: "count", meanings: &[&BLOCK_COUNT] },
            Column { name: "delay", unit: "nanoseconds", meanings: &[&BLOCK_TIME] },
        ],
    },
    Kind {
        name: "goroutine",
        period_type: ("goroutine", "count"),
        columns: &[Column { name: "goroutine", unit: "count", meanings: &[&GOROUTINES] }],
    },
    Kind {
        name: "goroutine_leak",
        period_type: ("goroutineleak", "count"),
        columns: &[Column { name: "goroutineleak", unit: "count", meanings: &[&LEAKED_GOROUTINES] }],
    },
    Kind {
        name: "exceptions",
        period_type: ("exceptions", "count"),
        columns: &[Column { name: "samples", unit: "count", meanings: &[&EXCEPTIONS] }],
    },
];

impl Column {
    pub(super) fn is_gauge(&self) -> bool {
        self.meanings.iter().all(|meaning| meaning.kind == QuantityKind::Level)
    }
}

impl Kind {
    /// Returns the column that stores a sample type of a part of a form, if this kind has one.
    pub(super) fn column_for(&self, part_name: &str, sample_type: &str, unit: &str) -> Option<&'static Column> {
        if UNUSED_COLUMNS.contains(&sample_type) {
            return None;
        }
        // Go's mutex and block profiles differ only in the names of their parts.
        let is_named = self.period_type.0 != "contentions" || part_name.contains(self.name);
        let name = if is_named { self.name } else { "unknown" };
        let (period_name, period_unit) = self.period_type;
        let id = format!("{name}:{}:{unit}:{period_name}:{period_unit}", sample_type.replace('-', "_"));
        let meaning = Meaning::of(&ProfileType::parse(&id).ok()?)?;
        self.columns.iter().find(|column| column.unit.eq_ignore_ascii_case(unit) && column.meanings.contains(&meaning))
    }
}

//! The files of a summary, and their columns after `service_name`.

use flamestore_flamegraph::summary::SectionScope;

use super::Encode::{Delta, Dictionary, Plain};
use super::{Column, Encode, column};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum SummaryTable {
    Services,
    Load,
    Functions,
    Libraries,
}

/// A Parquet type, and its annotation.
type Kind = (&'static str, &'static str);

const TEXT: Kind = ("binary", "(STRING)");
const TIME: Kind = ("int64", "(TIMESTAMP(NANOS,true))");
const INTEGER: Kind = ("int64", "");
const REAL: Kind = ("double", "");

const FUNCTIONS: &[(&str, Kind, Encode)] = &[
    ("profile_type", TEXT, Dictionary),
    ("library", TEXT, Dictionary),
    ("kind", TEXT, Dictionary),
    ("self", INTEGER, Plain),
    ("total", INTEGER, Plain),
    ("function", TEXT, Dictionary),
    ("self_amount", REAL, Plain),
    ("total_amount", REAL, Plain),
    ("file", TEXT, Dictionary),
    ("function_id", INTEGER, Plain),
];

const LIBRARIES: &[(&str, Kind, Encode)] = &[
    ("profile_type", TEXT, Dictionary),
    ("library", TEXT, Dictionary),
    ("kind", TEXT, Dictionary),
    ("self", INTEGER, Plain),
    ("total", INTEGER, Plain),
    ("self_amount", REAL, Plain),
    ("total_amount", REAL, Plain),
];

impl SummaryTable {
    pub(crate) const ALL: [SummaryTable; 4] =
        [SummaryTable::Services, SummaryTable::Load, SummaryTable::Functions, SummaryTable::Libraries];

    pub(super) const fn file(self, scope: SectionScope) -> &'static str {
        match (scope, self) {
            (SectionScope::Service, SummaryTable::Services) => "services.parquet",
            (SectionScope::Service, SummaryTable::Load) => "load.parquet",
            (SectionScope::Service, SummaryTable::Functions) => "functions.parquet",
            (SectionScope::Service, SummaryTable::Libraries) => "libraries.parquet",
            (SectionScope::Group, SummaryTable::Services) => "group_services.parquet",
            (SectionScope::Group, SummaryTable::Load) => "group_load.parquet",
            (SectionScope::Group, SummaryTable::Functions) => "group_functions.parquet",
            (SectionScope::Group, SummaryTable::Libraries) => "group_libraries.parquet",
        }
    }

    fn fields(self) -> &'static [(&'static str, Kind, Encode)] {
        match self {
            SummaryTable::Services => &[
                ("profile_type", TEXT, Dictionary),
                ("labels", TEXT, Plain),
                ("min_time", TIME, Plain),
                ("max_time", TIME, Plain),
                ("total_value", INTEGER, Plain),
                ("has_annotations", ("boolean", ""), Plain),
                ("symbol_tables", TEXT, Dictionary),
                ("load_rows", INTEGER, Delta),
                ("function_rows", INTEGER, Delta),
                ("library_rows", INTEGER, Delta),
                ("amount", REAL, Plain),
                ("marks", TEXT, Dictionary),
            ],
            SummaryTable::Load => &[
                ("profile_type", TEXT, Dictionary),
                ("time", TIME, Dictionary),
                ("duration_nanos", INTEGER, Dictionary),
                ("amount", REAL, Plain),
                ("instance_seconds", REAL, Plain),
                ("profiled_seconds", REAL, Plain),
                ("total_value", INTEGER, Plain),
                ("profile_count", INTEGER, Dictionary),
                ("estimated_amount", REAL, Plain),
            ],
            SummaryTable::Functions => FUNCTIONS,
            SummaryTable::Libraries => LIBRARIES,
        }
    }

    pub(super) fn columns(self) -> Vec<Column> {
        self.fields().iter().map(|(path, _, encode)| Column { statistics: false, ..column(path, *encode) }).collect()
    }

    pub(super) fn schema(self) -> String {
        let field = |(name, (kind, annotation), _): &(&str, Kind, _)| format!("required {kind} {name} {annotation};");
        self.fields().iter().map(field).collect()
    }
}

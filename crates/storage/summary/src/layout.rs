//! The files of a summary, and their columns after `service_name`.

use flamestore_block::tables::Encode::{Delta, Dictionary, Plain};
use flamestore_block::tables::{ColumnLayout, Encode, TableLayout, TableWriter, bulk, column, sums};
use flamestore_flamegraph::summary::SectionScope;
use flamestore_memory::Scratch;
use flamestore_model::Fault;

/// A file of a summary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Table(pub(crate) SectionScope, pub(crate) SummaryTable);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SummaryTable {
    Services,
    Load,
    Functions,
    Libraries,
    Minutes,
    Tree,
    TreeNames,
    FunctionHours,
}

/// A Parquet type, and its annotation.
type Kind = (&'static str, &'static str);

const TEXT: Kind = ("binary", "(STRING)");
const TIME: Kind = ("int64", "(TIMESTAMP(NANOS,true))");
const INTEGER: Kind = ("int64", "");
const SMALL: Kind = ("int32", "");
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

/// The columns of the two lists of minutes.parquet.
pub(crate) const PROFILES: [&str; 2] = ["profiles.list.element.millis", "profiles.list.element.total_value"];
pub(crate) const LEVELS: [&str; 3] =
    ["levels.list.element.nanos", "levels.list.element.value", "levels.list.element.instances"];

const LISTS: &str = "
    required group profiles (LIST) { repeated group list { required group element {
      required int32 millis;
      required int64 total_value; } } }
    required group levels (LIST) { repeated group list { required group element {
      required int64 nanos;
      required double value;
      required double instances; } } }";

/// A query reads one minute in 60 of minutes.parquet, so its pages are small.
const MINUTE_PAGE_ROWS: usize = 2 << 10;
/// A tree has a few thousand names.
const NAME_PAGE_ROWS: usize = 2 << 10;

impl Table {
    pub(crate) const TREE: Table = Table(SectionScope::Service, SummaryTable::Tree);
    pub(crate) const TREE_NAMES: Table = Table(SectionScope::Service, SummaryTable::TreeNames);
    pub(crate) const FUNCTION_HOURS: Table = Table(SectionScope::Service, SummaryTable::FunctionHours);
    /// It has the rows of both scopes.
    pub(crate) const MINUTES: Table = Table(SectionScope::Service, SummaryTable::Minutes);

    pub(crate) const fn file(self) -> &'static str {
        self.1.file(self.0)
    }

    /// All columns, in the order of the schema.
    pub(crate) fn columns(self) -> Vec<ColumnLayout> {
        std::iter::once(column("service_name", Dictionary)).chain(self.1.columns()).collect()
    }

    pub(crate) fn writer(self, spill: &Scratch) -> Result<TableWriter, Fault> {
        let Table(_, table) = self;
        let layout = TableLayout {
            file: self.file(),
            schema: format!("message summary {{ required binary service_name (STRING); {} }}", table.schema()),
            columns: self.columns(),
            sorted_by: if table == SummaryTable::Minutes { &[1] } else { &[1, 0] },
        };
        TableWriter::dense(layout, spill)
    }
}

impl SummaryTable {
    /// Those that each scope has.
    pub(crate) const ALL: [SummaryTable; 4] =
        [SummaryTable::Services, SummaryTable::Load, SummaryTable::Functions, SummaryTable::Libraries];

    const fn file(self, scope: SectionScope) -> &'static str {
        match (scope, self) {
            (SectionScope::Service, SummaryTable::Services) => "services.parquet",
            (SectionScope::Service, SummaryTable::Load) => "load.parquet",
            (SectionScope::Service, SummaryTable::Functions) => "functions.parquet",
            (SectionScope::Service, SummaryTable::Libraries) => "libraries.parquet",
            (SectionScope::Group, SummaryTable::Services) => "group_services.parquet",
            (SectionScope::Group, SummaryTable::Load) => "group_load.parquet",
            (SectionScope::Group, SummaryTable::Functions) => "group_functions.parquet",
            (SectionScope::Group, SummaryTable::Libraries) => "group_libraries.parquet",
            (_, SummaryTable::Minutes) => "minutes.parquet",
            (_, SummaryTable::Tree) => "tree.parquet",
            (_, SummaryTable::TreeNames) => "tree_names.parquet",
            (_, SummaryTable::FunctionHours) => "function_hours.parquet",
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
                ("first_minute_row", INTEGER, Delta),
                ("minute_stride", INTEGER, Dictionary),
                ("minute_groups", INTEGER, Dictionary),
                ("first_tree_row", INTEGER, Delta),
                ("tree_rows", INTEGER, Delta),
                ("first_tree_name", INTEGER, Delta),
                ("tree_names", INTEGER, Delta),
                ("first_function_hour_row", INTEGER, Delta),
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
            SummaryTable::Tree => &[
                ("profile_type", TEXT, Dictionary),
                ("parent_delta", SMALL, Plain),
                ("name_id", SMALL, Plain),
                ("value", INTEGER, Plain),
            ],
            SummaryTable::TreeNames => &[("profile_type", TEXT, Dictionary), ("name", TEXT, Plain)],
            SummaryTable::FunctionHours => {
                &[("profile_type", TEXT, Dictionary), ("total", INTEGER, Plain), ("extra_share", REAL, Plain)]
            }
            SummaryTable::Minutes => &[
                ("profile_type", TEXT, Dictionary),
                ("minute", SMALL, Delta),
                ("total_value", INTEGER, Plain),
                ("profile_count", INTEGER, Plain),
                ("amount", REAL, Plain),
                ("profiled_seconds", REAL, Plain),
            ],
        }
    }

    fn columns(self) -> Vec<ColumnLayout> {
        let of_field = |&(path, _, encode): &(&'static str, Kind, Encode)| match (self, encode) {
            (SummaryTable::Minutes, Plain) => bulk(path, encode, 3).with_pages(MINUTE_PAGE_ROWS),
            (SummaryTable::Tree | SummaryTable::FunctionHours, Plain) => sums(path, encode, 3),
            (SummaryTable::TreeNames, Plain) => bulk(path, encode, 3).with_pages(NAME_PAGE_ROWS),
            _ => column(path, encode).without_statistics(),
        };
        let mut fields = self.fields().to_vec();
        if self == SummaryTable::Minutes {
            fields.extend(PROFILES.into_iter().chain(LEVELS).map(|path| (path, INTEGER, Plain)));
        }
        fields.iter().map(of_field).collect()
    }

    fn schema(self) -> String {
        let field = |(name, (kind, annotation), _): &(&str, Kind, _)| format!("required {kind} {name} {annotation};");
        let lists = if self == SummaryTable::Minutes { LISTS } else { "" };
        self.fields().iter().map(field).collect::<String>() + lists
    }
}

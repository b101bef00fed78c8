//! The block format: the files, their columns and the encoding of each column.
//!
//! The encodings were chosen by measurements with profiles of five Go services (44,000 profiles, 6.0 million samples);
//! see `docs/reference/block-format.md`. Readers must not rely on them, because each file describes its own encodings.

use flamestore_model::TimeRange;
use flamestore_model::time::HOUR_NANOS;

/// The newest version. Readers accept all versions up to it. A block has the oldest version that can express it.
pub const VERSION: u32 = 2;

/// The version of flushed blocks, which every member of a cluster must be able to read.
pub const FLUSHED_VERSION: u32 = 1;

/// The first version in which the rows of a profile type can be sorted by hour.
pub const BY_HOUR_SINCE: u32 = 2;

/// Maximum number of hours of a profile type that is sorted by hour. A merge keeps pages of each.
pub(crate) const MAX_HOURS: usize = 50;

/// The number of the hour of a time, since the Unix epoch.
pub(crate) fn hour_of(time_nanos: i64) -> i64 {
    time_nanos.div_euclid(HOUR_NANOS)
}

/// The number of hours that a range touches.
pub(crate) fn hour_count(range: TimeRange) -> usize {
    (hour_of(range.to_nanos) - hour_of(range.from_nanos)).max(0) as usize + 1
}

/// Revision of the writer. Increase it if a compacted block with the same rows gets different bytes, for example after an
/// update of a library. Its id depends on the revision, so two versions of the program never write different bytes
/// under the same id during an upgrade.
pub const REVISION: u32 = 11;

/// Number of consecutive samples that share a row of span_filters.parquet.
pub(crate) const SPAN_FILTER_SAMPLES: u64 = 32 << 10;

/// Number of the largest spans of a series that rollup_spans.parquet lists for each hour.
pub(crate) const ROLLED_SPANS: usize = 3;

/// The Parquet files of a block.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum Table {
    Series,
    Profiles,
    Samples,
    Stacktraces,
    FnTree,
    Locations,
    Functions,
    /// Optional. The time buckets of a roll-up.
    RollUp(Resolution),
    /// Optional. The totals of each bucket by stack.
    RollUpSamples(Resolution),
    /// Optional. Bloom filters of the span and trace ids of samples. Its rows do not belong to datasets.
    SpanFilters,
    /// Optional. The largest spans of each hour of a series. Its rows do not belong to datasets either.
    RollUpSpans,
}

/// The length of the buckets of a roll-up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum Resolution {
    /// The whole block for all series of a profile type. One stack has the total of all with the same functions, so only
    /// trees can use it.
    Tree,
    /// The whole block. There is one bucket for each series, or for all series of a profile type.
    Block,
    /// There is one bucket for each series. If the rows are sorted by hour, there is also one for all series of a type,
    /// which has totals like those of `Tree`.
    Hour,
    /// Only blocks of versions up to 0.5 have it.
    FiveMinutes,
}

impl Resolution {
    /// Sorted from long to short.
    pub(crate) const ALL: [Resolution; 4] =
        [Resolution::Tree, Resolution::Block, Resolution::Hour, Resolution::FiveMinutes];

    /// The length of a bucket. Buckets start at multiples of it. `None` if the bucket spans the whole block.
    pub(crate) const fn nanos(self) -> Option<i64> {
        match self {
            Resolution::Tree | Resolution::Block => None,
            Resolution::Hour => Some(HOUR_NANOS),
            Resolution::FiveMinutes => Some(300_000_000_000),
        }
    }
}

/// The encoding of the values of a column before zstd compression.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Encode {
    /// For repeated values, such as names and constants.
    Dictionary,
    /// For values that zstd compresses best without an encoding.
    Plain,
    /// `DELTA_BINARY_PACKED`, for increasing numbers.
    Delta,
    /// `DELTA_BYTE_ARRAY`, for sorted text.
    FrontCoded,
}

/// One leaf column.
#[derive(Debug, Clone, Copy)]
pub struct ColumnLayout {
    /// Dotted path in the schema.
    pub path: &'static str,
    pub(crate) encode: Encode,
    /// zstd level in short-lived blocks.
    level: i32,
    /// zstd level for [`Packing::Dense`].
    dense_level: i32,
    /// Maximum number of rows of a page.
    page_rows: usize,
    /// The same for [`Packing::SmallPages`].
    small_page_rows: usize,
    /// Whether each page has minimum and maximum values. Row groups always have them.
    pub(crate) statistics: bool,
}

/// The effort for compression, and the size of pages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Packing {
    /// For flushed blocks and those of the first compaction, which are usually replaced within hours.
    Quick,
    /// For flushed blocks with many services. Each has few rows, and a flame graph would decode mostly those of others.
    SmallPages,
    /// For the blocks of later compactions, which are stored and read for months.
    Dense,
}

/// Minimum number of services of a block with [`Packing::SmallPages`].
const MANY_SERVICES: usize = 32;

impl Packing {
    pub(crate) const fn of(level: u32, services: usize) -> Self {
        match level {
            0 if services >= MANY_SERVICES => Packing::SmallPages,
            0 | 1 => Packing::Quick,
            _ => Packing::Dense,
        }
    }
}

impl ColumnLayout {
    pub(crate) const fn zstd_level(&self, packing: Packing) -> i32 {
        match packing {
            Packing::Quick | Packing::SmallPages => self.level,
            Packing::Dense => self.dense_level,
        }
    }

    pub(crate) const fn page_rows(&self, packing: Packing) -> usize {
        match packing {
            Packing::SmallPages => self.small_page_rows,
            Packing::Quick | Packing::Dense => self.page_rows,
        }
    }

    /// For the columns that a flame graph or a timeline reads.
    const fn with_small_pages(self, small_page_rows: usize) -> Self {
        ColumnLayout { small_page_rows, ..self }
    }

    pub const fn with_pages(self, page_rows: usize) -> Self {
        ColumnLayout { page_rows, small_page_rows: page_rows, ..self }
    }

    /// For a column that is never searched.
    pub const fn without_statistics(self) -> Self {
        ColumnLayout { statistics: false, ..self }
    }
}

/// Compared to level 3, files are one twelfth smaller and need 50 % more CPU; see docs/reference/block-format.md.
const DENSE_LEVEL: i32 = 9;

pub const fn column(path: &'static str, encode: Encode) -> ColumnLayout {
    ColumnLayout {
        path,
        encode,
        level: 3,
        dense_level: 3,
        page_rows: 16 << 10,
        small_page_rows: 16 << 10,
        statistics: true,
    }
}

/// A column with many rows that is never searched.
pub const fn bulk(path: &'static str, encode: Encode, level: i32) -> ColumnLayout {
    ColumnLayout { level, dense_level: DENSE_LEVEL, statistics: false, ..column(path, encode).with_pages(64 << 10) }
}

/// A column with many random ids. Higher zstd levels do not compress them better.
const fn ids(path: &'static str, level: i32) -> ColumnLayout {
    ColumnLayout { dense_level: level, ..bulk(path, Encode::Plain, level) }
}

/// A column with many rows of which queries read only some.
pub const fn sums(path: &'static str, encode: Encode, level: i32) -> ColumnLayout {
    bulk(path, encode, level).with_pages(16 << 10)
}

const SERVICE: ColumnLayout = column("service_name", Encode::Dictionary);
pub(crate) const SPAN_ID: ColumnLayout = ids("span_id", 1);
pub(crate) const TRACE_ID: ColumnLayout = ids("trace_id", 1);
pub(crate) const ANNOTATION_KEY: ColumnLayout = column("annotations.key_value.key", Encode::Dictionary);
pub(crate) const ANNOTATION_VALUE: ColumnLayout = column("annotations.key_value.value", Encode::Dictionary);

/// The list of the hours of a series.
pub(crate) const HOURS: [ColumnLayout; 6] = [
    column("hours.list.element.min_time", Encode::Delta),
    column("hours.list.element.max_time", Encode::Delta),
    column("hours.list.element.profile_count", Encode::Delta),
    column("hours.list.element.first_profile", Encode::Delta),
    column("hours.list.element.sample_count", Encode::Delta),
    column("hours.list.element.first_sample", Encode::Delta),
];

/// The optional columns of a table.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Optional {
    /// For samples.
    pub(crate) spans: bool,
    pub(crate) traces: bool,
    /// For profiles.
    pub(crate) annotations: bool,
    /// For series.
    pub(crate) hours: bool,
}

impl Optional {
    /// The optional columns in schema order. They follow the required ones.
    pub(crate) fn columns(self) -> impl Iterator<Item = ColumnLayout> {
        let annotations = self.annotations.then_some([ANNOTATION_KEY, ANNOTATION_VALUE]);
        let links = [self.spans.then_some(SPAN_ID), self.traces.then_some(TRACE_ID)];
        let hours = self.hours.then_some(HOURS);
        links.into_iter().flatten().chain(annotations.into_iter().flatten()).chain(hours.into_iter().flatten())
    }
}

impl Table {
    pub(crate) const fn is_tree(self) -> bool {
        matches!(self, Table::RollUp(Resolution::Tree) | Table::RollUpSamples(Resolution::Tree))
    }

    /// The tables that every block has.
    pub(crate) const ALL: [Table; 7] = [
        Table::Series,
        Table::Profiles,
        Table::Samples,
        Table::Stacktraces,
        Table::FnTree,
        Table::Locations,
        Table::Functions,
    ];

    /// All tables, including optional ones.
    pub(crate) fn known() -> impl Iterator<Item = Table> {
        let optional = Resolution::ALL.into_iter().flat_map(|r| [Table::RollUp(r), Table::RollUpSamples(r)]);
        Table::ALL.into_iter().chain(optional).chain([Table::SpanFilters, Table::RollUpSpans])
    }

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Table::Series => "series",
            Table::Profiles => "profiles",
            Table::Samples => "samples",
            Table::Stacktraces => "stacktraces",
            Table::FnTree => "fn_tree",
            Table::Locations => "locations",
            Table::Functions => "functions",
            Table::SpanFilters => "span_filters",
            Table::RollUpSpans => "rollup_spans",
            Table::RollUp(Resolution::Tree) => "rollup_tree",
            Table::RollUp(Resolution::Block) => "rollup_block",
            Table::RollUp(Resolution::Hour) => "rollup_1h",
            Table::RollUp(Resolution::FiveMinutes) => "rollup_5m",
            Table::RollUpSamples(Resolution::Tree) => "rollup_tree_samples",
            Table::RollUpSamples(Resolution::Block) => "rollup_block_samples",
            Table::RollUpSamples(Resolution::Hour) => "rollup_1h_samples",
            Table::RollUpSamples(Resolution::FiveMinutes) => "rollup_5m_samples",
        }
    }

    pub(crate) const fn file(self) -> &'static str {
        match self {
            Table::Series => "series.parquet",
            Table::Profiles => "profiles.parquet",
            Table::Samples => "samples.parquet",
            Table::Stacktraces => "stacktraces.parquet",
            Table::FnTree => "fn_tree.parquet",
            Table::Locations => "locations.parquet",
            Table::Functions => "functions.parquet",
            Table::SpanFilters => "span_filters.parquet",
            Table::RollUpSpans => "rollup_spans.parquet",
            Table::RollUp(Resolution::Tree) => "rollup_tree.parquet",
            Table::RollUp(Resolution::Block) => "rollup_block.parquet",
            Table::RollUp(Resolution::Hour) => "rollup_1h.parquet",
            Table::RollUp(Resolution::FiveMinutes) => "rollup_5m.parquet",
            Table::RollUpSamples(Resolution::Tree) => "rollup_tree_samples.parquet",
            Table::RollUpSamples(Resolution::Block) => "rollup_block_samples.parquet",
            Table::RollUpSamples(Resolution::Hour) => "rollup_1h_samples.parquet",
            Table::RollUpSamples(Resolution::FiveMinutes) => "rollup_5m_samples.parquet",
        }
    }

    /// The required columns, in schema order.
    pub(crate) fn columns(self) -> Vec<ColumnLayout> {
        use Encode::{Delta, Dictionary, FrontCoded, Plain};
        let own = match self {
            Table::SpanFilters => {
                return vec![column("first_sample", Delta), ids("bloom_filter", 1).with_pages(8)];
            }
            Table::RollUpSpans => {
                return vec![
                    column("first_profile", Delta),
                    column("time", Delta),
                    ids("profile_id", 3),
                    SPAN_ID,
                    TRACE_ID,
                    column("value", Plain),
                    column("omitted_spans", Plain),
                ];
            }
            Table::Series => vec![
                column("profile_type", Dictionary),
                column("series_id", Delta),
                column("fingerprint", Plain),
                column("labels.key_value.key", Dictionary).with_small_pages(1 << 10),
                column("labels.key_value.value", Dictionary).with_small_pages(1 << 10),
                column("min_time", Plain),
                column("max_time", Plain),
                column("profile_count", Delta),
                column("first_profile", Delta),
                column("sample_count", Delta),
                column("first_sample", Delta),
                column("total_value", Plain),
                column("instance.id", Delta),
                column("instance.has_unique_times", Plain),
                column("instance.has_durations", Plain),
                column("period", Dictionary),
            ],
            Table::Profiles => vec![
                column("profile_type", Dictionary),
                column("series_id", Delta),
                column("profile_row", Delta),
                column("time", Delta).with_small_pages(4 << 10),
                // Measured durations fill a dictionary of a megabyte, which each read of a few pages would decode.
                column("duration_nanos", Delta).with_small_pages(4 << 10),
                // A page has several profile types of a service, so zstd can compress the ids that the types of one
                // pprof share.
                ids("profile_id", 3).with_pages(16 << 10).with_small_pages(4 << 10),
                column("total_value", Plain).with_small_pages(4 << 10),
                column("sample_count", Plain).with_small_pages(4 << 10),
            ],
            Table::Samples => vec![
                ColumnLayout { statistics: true, ..bulk("profile_row", Delta, 1) },
                bulk("stacktrace_id", Plain, 3).with_small_pages(8 << 10),
                // The writer chooses a dictionary if there are few distinct values. For others, zstd level 3 is no
                // better than 1.
                bulk("value", Plain, 1).with_small_pages(8 << 10),
            ],
            Table::Stacktraces => vec![
                column("stacktrace_id", Delta),
                bulk("parent_delta", Plain, 3),
                bulk("location_id", Plain, 3),
                bulk("fn_node_id", Plain, 3).with_small_pages(4 << 10),
            ],
            Table::FnTree => {
                vec![
                    column("fn_node_id", Delta),
                    bulk("parent_delta", Plain, 3).with_small_pages(4 << 10),
                    bulk("function_id", Plain, 3).with_small_pages(4 << 10),
                ]
            }
            Table::Locations => vec![
                column("location_id", Delta),
                column("line_index", Dictionary),
                column("address", Delta),
                column("is_folded", Plain),
                bulk("function_id", Plain, 3),
                bulk("line", Plain, 3),
                column("binary", Dictionary),
                column("build_id", Dictionary),
                column("mapping_start", Dictionary),
                column("mapping_limit", Dictionary),
                column("mapping_offset", Dictionary),
                column("mapping_flags", Dictionary),
            ],
            Table::Functions => vec![
                column("function_id", Delta),
                column("name", FrontCoded).with_small_pages(1 << 10),
                column("system_name", FrontCoded),
                column("filename", Dictionary),
                column("start_line", Plain),
            ],
            Table::RollUp(_) => vec![
                column("profile_type", Dictionary),
                column("series_id", Delta),
                column("rollup_row", Delta),
                column("time", Delta),
                column("profile_count", Delta),
                column("first_profile", Delta),
                column("sample_count", Delta),
                column("first_sample", Delta),
                column("rollup_sample_count", Delta),
                column("first_rollup_sample", Delta),
                column("total_value", Plain),
            ],
            // Queries read only some buckets of each series, so smaller pages reduce unneeded reads.
            Table::RollUpSamples(_) => vec![
                ColumnLayout { statistics: true, ..sums("rollup_row", Delta, 1) },
                sums("stacktrace_id", Plain, 3),
                sums("value", Plain, 1),
            ],
        };
        std::iter::once(SERVICE).chain(own).collect()
    }

    /// The schema, in the text form of the Parquet format.
    pub(crate) fn schema(self, optional: Optional) -> String {
        let service = match self {
            Table::SpanFilters | Table::RollUpSpans => "",
            _ => "required binary service_name (STRING);",
        };
        // A series that is sorted by hour has no single place. The nulls also stop a reader of version 1.
        let place = if optional.hours { "optional" } else { "required" };
        let own = match self {
            Table::SpanFilters => "required int64 first_sample (INTEGER(64,false)); required binary bloom_filter;",
            Table::RollUpSpans => {
                "required int32 first_profile (INTEGER(32,false));
                 required int64 time (TIMESTAMP(NANOS,true));
                 required fixed_len_byte_array(16) profile_id (UUID);
                 required fixed_len_byte_array(8) span_id;
                 required fixed_len_byte_array(16) trace_id;
                 required int64 value;
                 required int64 omitted_spans (INTEGER(64,false));"
            }
            Table::Series => &format!(
                "required binary profile_type (STRING);
                 required int32 series_id (INTEGER(32,false));
                 required int64 fingerprint (INTEGER(64,false));
                 required group labels (MAP) {{ repeated group key_value {{
                   required binary key (STRING);
                   required binary value (STRING); }} }}
                 required int64 min_time (TIMESTAMP(NANOS,true));
                 required int64 max_time (TIMESTAMP(NANOS,true));
                 required int32 profile_count (INTEGER(32,false));
                 {place} int32 first_profile (INTEGER(32,false));
                 required int64 sample_count (INTEGER(64,false));
                 {place} int64 first_sample (INTEGER(64,false));
                 required int64 total_value;
                 required group instance {{
                   required int32 id (INTEGER(32,false));
                   required boolean has_unique_times;
                   required boolean has_durations; }}
                 required int64 period;"
            ),
            Table::Profiles => {
                "required binary profile_type (STRING);
                 required int32 series_id (INTEGER(32,false));
                 required int32 profile_row (INTEGER(32,false));
                 required int64 time (TIMESTAMP(NANOS,true));
                 required int64 duration_nanos;
                 required fixed_len_byte_array(16) profile_id (UUID);
                 required int64 total_value;
                 required int32 sample_count (INTEGER(32,false));"
            }
            Table::Samples => {
                "required int32 profile_row (INTEGER(32,false));
                 required int32 stacktrace_id (INTEGER(32,false));
                 required int64 value;"
            }
            Table::Stacktraces => {
                "required int32 stacktrace_id (INTEGER(32,false));
                 required int32 parent_delta (INTEGER(32,false));
                 required int32 location_id (INTEGER(32,false));
                 required int32 fn_node_id (INTEGER(32,false));"
            }
            Table::FnTree => {
                "required int32 fn_node_id (INTEGER(32,false));
                 required int32 parent_delta (INTEGER(32,false));
                 required int32 function_id (INTEGER(32,false));"
            }
            Table::Locations => {
                "required int32 location_id (INTEGER(32,false));
                 required int32 line_index (INTEGER(32,false));
                 required int64 address (INTEGER(64,false));
                 required boolean is_folded;
                 optional int32 function_id (INTEGER(32,false));
                 optional int64 line;
                 optional binary binary (STRING);
                 optional binary build_id (STRING);
                 optional int64 mapping_start (INTEGER(64,false));
                 optional int64 mapping_limit (INTEGER(64,false));
                 optional int64 mapping_offset (INTEGER(64,false));
                 optional int32 mapping_flags (INTEGER(32,false));"
            }
            Table::Functions => {
                "required int32 function_id (INTEGER(32,false));
                 required binary name (STRING);
                 optional binary system_name (STRING);
                 optional binary filename (STRING);
                 required int64 start_line;"
            }
            Table::RollUp(_) => {
                "required binary profile_type (STRING);
                 optional int32 series_id (INTEGER(32,false));
                 required int32 rollup_row (INTEGER(32,false));
                 required int64 time (TIMESTAMP(NANOS,true));
                 required int32 profile_count (INTEGER(32,false));
                 required int32 first_profile (INTEGER(32,false));
                 required int64 sample_count (INTEGER(64,false));
                 required int64 first_sample (INTEGER(64,false));
                 required int32 rollup_sample_count (INTEGER(32,false));
                 required int64 first_rollup_sample (INTEGER(64,false));
                 required int64 total_value;"
            }
            Table::RollUpSamples(_) => {
                "required int32 rollup_row (INTEGER(32,false));
                 required int32 stacktrace_id (INTEGER(32,false));
                 required int64 value;"
            }
        };
        let span = if optional.spans { "optional fixed_len_byte_array(8) span_id;" } else { "" };
        let trace = if optional.traces { "optional fixed_len_byte_array(16) trace_id;" } else { "" };
        let annotations = match optional.annotations {
            true => {
                "required group annotations (MAP) { repeated group key_value {
                   required binary key (STRING);
                   required binary value (STRING); } }"
            }
            false => "",
        };
        let hours = match optional.hours {
            true => {
                "required group hours (LIST) { repeated group list { required group element {
                   required int64 min_time (TIMESTAMP(NANOS,true));
                   required int64 max_time (TIMESTAMP(NANOS,true));
                   required int32 profile_count (INTEGER(32,false));
                   required int32 first_profile (INTEGER(32,false));
                   required int64 sample_count (INTEGER(64,false));
                   required int64 first_sample (INTEGER(64,false));
                 } } }"
            }
            false => "",
        };
        format!("message {} {{ {service} {own} {span} {trace} {annotations} {hours} }}", self.name())
    }

    /// The columns that rows are sorted by, as indexes of [`Table::columns`].
    pub(crate) const fn sorted_by(self, version: u32) -> &'static [i32] {
        match self {
            Table::Series => &[0, 1, 2],
            Table::Profiles if version >= BY_HOUR_SINCE => &[0, 1, 3],
            Table::Profiles => &[0, 1, 2, 4, 6],
            Table::Samples => &[0, 1, 2],
            Table::Locations => &[0, 1, 2],
            Table::SpanFilters | Table::RollUpSpans => &[0],
            // Not sorted by profile type and series, because the totals of all series follow those of single ones.
            Table::RollUp(_) => &[0, 3],
            Table::RollUpSamples(_) => &[0, 1, 2],
            Table::Stacktraces | Table::FnTree | Table::Functions => &[0, 1],
        }
    }
}

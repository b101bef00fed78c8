//! The rows of a summary: the sums of a tenant for an hour or a day. See docs/reference/summary-format.md.

use std::ops::Range;
use std::sync::Arc;

use flamestore_model::frame::CodeKind;
use flamestore_model::labels::names::OTEL;
use flamestore_model::marks::Marks;
use flamestore_model::measure::Gauge;
use flamestore_model::senders::PROCESS_LABELS;
use flamestore_model::{Fault, ProfileType, TimeRange};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::CodeCost;
use crate::group::LabelList;
use crate::minutes::MinuteRows;

/// A summary has its files once for each scope.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum SectionScope {
    /// All instances of a service.
    Service,
    /// Its instances with the same values of some labels, such as the zone. The groups of a service add up to it.
    Group,
}

/// The stacks of this many services are read in a few seconds. More get summaries of five minutes, and estimates.
pub const FEW_SERVICES: usize = 100;
/// The period of these summaries.
pub const SHORTEST_PERIOD_NANOS: i64 = 300_000_000_000;

/// Labels of machines and containers. Like those of processes, they would give each instance a group of its own.
const PLACE_LABELS: [&str; 9] = [
    "node",
    "k8s.node.name",
    "k8s_node_name",
    "host_name",
    "container.id",
    "container_id",
    "pid",
    "process.pid",
    "process_pid",
];

/// Returns whether a label may divide a service into groups. [`OTEL`] tells two profilers apart.
pub fn may_divide(label: &str) -> bool {
    let is_internal = label.starts_with("__") && label != OTEL;
    !is_internal && !PROCESS_LABELS.contains(&label) && !PLACE_LABELS.contains(&label)
}

/// Only CPU time has functions in groups and in summaries of five minutes, and stored ids of functions. For all types, these
/// would double the work and the size of summaries.
pub fn is_cpu_time(profile_type: &ProfileType) -> bool {
    matches!(Gauge::of_type(profile_type), Gauge::Cores(_))
}

/// One profile type of one service, or of one of its groups.
#[derive(Debug, Clone)]
pub struct Section {
    /// The id of the part that has its rows, or else that of its summary.
    pub part: u128,
    pub scope: SectionScope,
    pub profile_type: Arc<str>,
    pub service: Arc<str>,
    /// A JSON object with the values of each label. A group has only the labels that divide its service.
    pub labels: Arc<str>,
    /// The times of the first and the last profile. `None` if only an earlier profile reaches into the window.
    pub times: Option<TimeRange>,
    /// The sum of all samples.
    pub total: i64,
    /// The amount that its functions share.
    pub amount: f64,
    pub has_annotations: bool,
    /// Empty if version 0.4 or an earlier one has written the summary.
    pub marks: Marks,
    /// The lookup tables on which the names of native code depend, as text.
    pub symbol_tables: Arc<str>,
    /// Its rows in the other files.
    pub load: Range<u64>,
    pub functions: Range<u64>,
    pub libraries: Range<u64>,
    /// Only days have these, and only if their blocks had all profiles.
    pub minutes: Option<MinuteRows>,
    /// Groups have none.
    pub tree: Option<TreeRows>,
    /// The first row of the [hours of its functions](FunctionHour). Groups have none.
    pub first_function_hour: Option<u64>,
}

/// The sums of a function in one hour of a day.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct FunctionHour {
    /// The plain sum of the stacks that contain it.
    pub total: i64,
    /// Its share of the hour's amount minus that of the hour's plain sum. It is 0 unless the profiles have different weights.
    pub extra_share: f64,
}

impl FunctionHour {
    /// Each function of a section has this many rows.
    pub const ROWS: usize = 24;
    /// A smaller extra share is an error of rounding.
    const MIN_EXTRA_SHARE: f64 = 1e-10;

    /// `hour` is the section that has the row.
    pub fn of(row: &CodeRow<'_>, hour: &Section) -> Self {
        let total = row.cost.total;
        let extra_share = share(row.amount.total, hour.amount) - share(total as f64, hour.total as f64);
        FunctionHour { total, extra_share: if extra_share.abs() < Self::MIN_EXTRA_SHARE { 0.0 } else { extra_share } }
    }

    /// Returns its share of the amount of an hour with this plain sum.
    pub fn share(self, of_all: i64) -> f64 {
        share(self.total as f64, of_all as f64) + self.extra_share
    }
}

/// Returns 0 for a share of nothing.
pub fn share(part: f64, whole: f64) -> f64 {
    if whole > 0.0 { part / whole } else { 0.0 }
}

/// The rows of the tree of a section. Its names have their origins.
#[derive(Debug, Clone, Default)]
pub struct TreeRows {
    pub nodes: Range<u64>,
    pub names: Range<u64>,
}

impl Section {
    /// Memory without the texts that neighbours share.
    pub fn bytes(&self) -> usize {
        size_of::<Self>() + self.service.len() + self.labels.len()
    }

    /// Returns the groups of a service. `groups` is sorted by profile type and service.
    pub fn groups_among<'a>(&self, groups: &'a [Section]) -> &'a [Section] {
        let order = |group: &Section| (&group.profile_type, &group.service).cmp(&(&self.profile_type, &self.service));
        let later = &groups[groups.partition_point(|group| order(group).is_lt())..];
        &later[..later.partition_point(|group| order(group).is_eq())]
    }

    pub fn rows(&self, table: CodeTable) -> Range<u64> {
        match table {
            CodeTable::Functions => self.functions.clone(),
            CodeTable::Libraries => self.libraries.clone(),
        }
    }
}

/// The integrals of a section over a time without a gap, within one minute or hour. A row without a length only counts the
/// profiles whose time is the end of the data, or exactly the start of that minute or hour.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct LoadRow {
    pub from_nanos: i64,
    /// Excluded.
    pub until_nanos: i64,
    /// The rate or level, times seconds.
    pub amount: f64,
    /// The part of `amount` that is no estimate.
    pub measured_amount: f64,
    /// `profiled_seconds`, and the seconds in which instances lack data.
    pub instance_seconds: f64,
    /// The seconds in which instances ran, summed over the instances.
    pub profiled_seconds: f64,
    /// The sum and the number of the profiles that start in this time.
    pub total: i64,
    pub profiles: u64,
}

impl LoadRow {
    /// Whether the row only tells that an instance lacks data. That counts while another selected instance of the service has
    /// some, so groups leave it to the query.
    pub fn is_gap(&self) -> bool {
        self.instance_seconds > 0.0 && self.profiled_seconds == 0.0 && self.amount == 0.0
    }

    /// Sorts the rows of several instances by time, and adds up those of the same time.
    pub fn unite(loads: &mut Vec<LoadRow>) {
        let key = |load: &LoadRow| (load.from_nanos, load.until_nanos, load.is_gap());
        loads.sort_by_key(key);
        loads.dedup_by(|next, last| {
            let is_same = key(next) == key(last);
            if is_same {
                last.add(next);
            }
            is_same
        });
    }

    /// Appends a load, or adds it to the last one if it continues that and `may_join` allows it.
    pub fn append_to(self, loads: &mut Vec<LoadRow>, may_join: bool) {
        let may_join = may_join && !self.is_gap();
        let continues = |last: &&mut LoadRow| may_join && last.until_nanos == self.from_nanos && !last.is_gap();
        let Some(last) = loads.last_mut().filter(continues) else { return loads.push(self) };
        last.until_nanos = self.until_nanos;
        last.add(&self);
    }

    pub(crate) fn add(&mut self, other: &LoadRow) {
        self.amount += other.amount;
        self.measured_amount += other.measured_amount;
        self.instance_seconds += other.instance_seconds;
        self.profiled_seconds += other.profiled_seconds;
        self.total = self.total.saturating_add(other.total);
        self.profiles += other.profiles;
    }
}

/// The load of a section, and its values of the labels by which a query groups.
#[derive(Debug)]
pub struct SectionLoad {
    pub group: LabelList,
    pub marks: Marks,
    pub rows: Vec<LoadRow>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CodeTable {
    Functions,
    Libraries,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SummaryFile {
    /// It lists the other files.
    Meta,
    Sections,
    Load,
    /// One file has those of both scopes.
    Minutes,
    /// With its names.
    Tree,
    Code(CodeTable),
}

/// The numbers that a reader needs of each [`CodeRow`]. The others may be 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CodeValues {
    None,
    Amounts,
    /// Also the plain sums, which are a quarter of the bytes.
    All,
    /// Only the totals, both as amounts and as plain sums. The rows have no library and no kind.
    Totals,
}

/// The sums of a function or a library in a section.
#[derive(Debug, Clone, Copy)]
pub struct CodeRow<'a> {
    /// Empty for a library.
    pub function: &'a str,
    /// Empty unless [only the file](flamestore_model::frame::Frame::file_beside_name) tells the function from its namesakes.
    pub file: &'a str,
    pub library: &'a str,
    /// The kind without the limit `own_code`.
    pub kind: CodeKind,
    /// The plain sums of the profiles whose time is in the window.
    pub cost: CodeCost,
    pub amount: CodeAmount,
}

impl CodeRow<'_> {
    pub fn id(&self) -> u64 {
        function_id(self.function, self.library, self.file)
    }
}

/// Takes the index of a section, and its next rows.
pub type CodeVisitor<'a> = dyn FnMut(usize, &mut [CodeRow<'_>]) -> Result<(), Fault> + 'a;

/// A function of a section without its names, which take several times as long to read.
#[derive(Debug, Clone, Copy)]
pub struct FunctionAmount {
    /// See [`function_id`].
    pub id: u64,
    pub amount: CodeAmount,
}

/// Takes the index of a section, and its next functions.
pub type AmountVisitor<'a> = dyn FnMut(usize, &[FunctionAmount]) -> Result<(), Fault> + 'a;

/// The total amount of a function in a section.
#[derive(Debug, Clone, Copy)]
pub struct FunctionTotal {
    /// Its row in the file.
    pub row: u64,
    /// See [`function_id`].
    pub id: u64,
    pub amount: CodeAmount,
}

pub type LibraryFilter = fn(&str) -> bool;

/// Tells from the other fields of a section whether its labels must be read.
pub type NeedsLabels<'a> = dyn Fn(&Section) -> bool + Sync + 'a;

/// Summaries store it, so it must not change. Among ten million functions, two have the same id in one of 400,000 cases.
#[inline]
pub fn function_id(function: &str, library: &str, file: &str) -> u64 {
    let of_file = xxh3_64(file.as_bytes());
    xxh3_64_with_seed(function.as_bytes(), xxh3_64_with_seed(library.as_bytes(), of_file))
}

/// The parts of the amount of a section in the stacks that end in some code, and in those that contain it.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct CodeAmount {
    pub own: f64,
    pub total: f64,
}

impl CodeAmount {
    /// `weight` is the amount of a stored value of 1.
    pub fn of(cost: CodeCost, weight: f64) -> Self {
        CodeAmount { own: cost.self_value as f64 * weight, total: cost.total as f64 * weight }
    }

    #[must_use]
    pub fn times(self, factor: f64) -> Self {
        CodeAmount { own: self.own * factor, total: self.total * factor }
    }
}

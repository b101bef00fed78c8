//! The interface to the summaries of a tenant, which answer some queries without samples.

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;

use async_trait::async_trait;
use flamestore_flamegraph::OrderedTree;
use flamestore_flamegraph::minutes::StepValues;
use flamestore_flamegraph::summary::{
    AmountVisitor, CodeTable, CodeValues, CodeVisitor, FunctionHour, FunctionTotal, LibraryFilter, LoadRow,
    NeedsLabels, Section, SectionScope, SummaryFile, TreeRows,
};
use flamestore_model::{Fault, ProfileType, Reads, Select, Selector, TenantId, TimeRange};

use crate::scope::DeletedProfiles;
use crate::shared_labels::SharedLabels;

/// Asks for the summaries that overlap a range.
#[derive(Debug, Clone, Copy)]
pub struct SummarySearch<'a> {
    pub range: TimeRange,
    /// The newest profiles that the summaries lack are looked for only among these.
    pub select: Option<&'a Select>,
    /// Whether it also wants those of five minutes, which have only the functions of CPU time.
    pub with_recent: bool,
}

impl SummarySearch<'_> {
    /// Asks for hours and days, as the index knows them.
    pub fn within(range: TimeRange) -> Self {
        SummarySearch { range, select: None, with_recent: false }
    }
}

/// A summary, and how it differs from the profiles of its reader.
pub struct FoundSummary {
    /// A summary that is written again gets another id.
    pub id: u128,
    pub window: TimeRange,
    /// The times of the profiles on which it depends.
    pub inputs: TimeRange,
    /// The length of the buckets of its load.
    pub bucket_nanos: i64,
    /// The services with profiles that it does not have. `None` if they are unknown.
    pub changed: Option<BTreeSet<String>>,
    /// It was written by the rules of an older version, so samples give a better answer.
    pub is_old_version: bool,
    /// Whether its functions have the files that tell namesakes apart.
    pub has_file_names: bool,
    /// Whether its sections can have [minutes](Section::minutes) and a tree.
    pub is_detailed: bool,
    /// Deleted profiles that it may still have.
    pub deleted: Vec<DeletedProfiles>,
    /// The time up to which its profiles may have been deleted.
    pub evicted_until_nanos: Option<i64>,
    /// The services whose profiles were not deleted even so.
    pub backfilled: BTreeSet<String>,
    /// `None` if the window has no data.
    pub files: Option<Arc<dyn SummaryFiles>>,
}

impl FoundSummary {
    pub fn is_unchanged(&self) -> bool {
        self.changed.as_ref().is_some_and(BTreeSet::is_empty)
    }

    /// Whether the services that are not in `changed` have the sums of their samples.
    pub fn is_valid(&self) -> bool {
        self.changed.is_some() && !self.is_old_version
    }
}

/// The rows that the selected services have in a block. Each profile type of a service is taken to have an equal part.
#[derive(Debug, Clone, Copy)]
pub struct BlockSize {
    pub range: TimeRange,
    pub services: usize,
    pub series: u64,
    pub profiles: u64,
    pub samples: u64,
}

pub type CachedResult = Arc<dyn Any + Send + Sync>;

/// The result cache of a process, for results that were computed from summaries. A key must name these and the question.
#[async_trait]
pub trait ResultCache: Send + Sync {
    async fn get(&self, tenant: &TenantId, key: &str) -> Option<CachedResult>;

    /// The result becomes stale with the [lookup tables](Section::symbol_tables) of its sections.
    fn insert(&self, tenant: &TenantId, key: &str, result: CachedResult, bytes: usize, tables: &BTreeSet<Arc<str>>);
}

/// The part of a section that a deletion matches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DeletedPart {
    Nothing,
    /// The section cannot tell its matching profiles from the others.
    Unknown,
    All,
}

impl DeletedPart {
    /// Returns the times at which a deletion can match a section. One without profiles of its own has the end of an earlier one.
    pub fn times_of(section: &Section, window: TimeRange) -> TimeRange {
        let before = window.from_nanos.saturating_sub(1_000_000);
        section.times.unwrap_or(TimeRange { from_nanos: before, to_nanos: before })
    }

    pub fn of(section: &Section, window: TimeRange, selector: &Selector, range: TimeRange) -> Result<Self, Fault> {
        let times = Self::times_of(section, window);
        if !range.overlaps(times) {
            return Ok(DeletedPart::Nothing);
        }
        Ok(match SharedLabels::parse(&section.labels)?.matches(selector) {
            Some(false) => DeletedPart::Nothing,
            Some(true) if range.covers(times) => DeletedPart::All,
            _ => DeletedPart::Unknown,
        })
    }
}

/// Decodes fetched rows, and blocks.
pub type CodeDecoder = Box<dyn FnOnce(&mut CodeVisitor<'_>) -> Result<(), Fault> + Send>;

/// The same for functions without their names.
pub type AmountDecoder = Box<dyn FnOnce(&mut AmountVisitor<'_>) -> Result<(), Fault> + Send>;

/// The same for the totals of some functions.
pub type TotalDecoder = Box<dyn FnOnce() -> Result<Vec<FunctionTotal>, Fault> + Send>;

/// The same for the load, with all rows of a section at once.
pub type LoadDecoder =
    Box<dyn FnOnce(&mut dyn FnMut(usize, &[LoadRow]) -> Result<(), Fault>) -> Result<(), Fault> + Send>;

/// The same for trees.
pub type TreeDecoder = Box<dyn FnOnce(&mut dyn FnMut(OrderedTree) -> Result<(), Fault>) -> Result<(), Fault> + Send>;

/// Takes the index of a function in each section, and returns its hours. Those of a missing function are 0.
pub type HourDecoder = Box<dyn FnOnce(&[Option<u64>]) -> Result<Vec<Vec<FunctionHour>>, Fault> + Send>;

/// The sections of one call must have the same scope, and be in their stored order. A summary can have several
/// [parts](Section::part), so their rows must be read through [`SummaryFiles::part_of`].
#[async_trait]
pub trait SummaryFiles: Send + Sync {
    /// Returns the part that has a service. It can have other services too. Its reads count for both.
    fn part_of(&self, service: &str) -> Arc<dyn SummaryFiles>;

    /// Returns the sections that may have a profile type, or else all, sorted by type and service.
    async fn sections_of(&self, scope: SectionScope, of_type: Option<&ProfileType>) -> Result<Arc<[Section]>, Fault>;

    /// Returns the sections of all services and types.
    async fn sections(&self) -> Result<Arc<[Section]>, Fault> {
        self.sections_of(SectionScope::Service, None).await
    }

    /// The same, but labels that are not needed stay empty. Labels are most of the work.
    async fn sections_with_some_labels(&self, needs_labels: &NeedsLabels<'_>) -> Result<Arc<[Section]>, Fault>;

    /// Prepares reads of a file.
    async fn open_ahead(&self, scope: SectionScope, file: SummaryFile);

    async fn loads(&self, sections: Vec<Section>) -> Result<LoadDecoder, Fault>;

    /// Returns loads of which no row reaches over one of the `cuts`. All sections must have minutes.
    async fn cut_loads(&self, sections: Vec<Section>, cuts: Vec<i64>, values: StepValues)
    -> Result<LoadDecoder, Fault>;

    async fn trees(&self, trees: Vec<TreeRows>) -> Result<TreeDecoder, Fault>;

    /// All sections that have functions must have their hours.
    async fn function_hours(&self, sections: Vec<Section>) -> Result<HourDecoder, Fault>;

    /// Returns the first row of each row group. Reads of different row groups share no page.
    async fn row_groups(&self, scope: SectionScope, table: CodeTable) -> Result<Vec<u64>, Fault>;

    async fn code(&self, table: CodeTable, sections: Vec<Section>, values: CodeValues) -> Result<CodeDecoder, Fault>;

    async fn function_amounts(&self, sections: Vec<Section>) -> Result<AmountDecoder, Fault>;

    /// Reads only the functions whose library is wanted.
    async fn function_totals(&self, sections: Vec<Section>, is_wanted: LibraryFilter) -> Result<TotalDecoder, Fault>;

    /// Returns whether the native code of a section would get the same names now.
    async fn has_current_names(&self, section: &Section) -> bool;

    fn reads(&self) -> Reads;
}

//! The streaming input of the block writer: a dataset in canonical order, row by row.

use flamestore_model::{Fault, Labels};
use flamestore_stacks::Line;

use crate::write::input::ProfileInput;

/// The rows of one service, in canonical order. They do not have to be in memory at once.
///
/// The writer first reads the profiles of all datasets ([`Pass::Survey`]). Then, for each dataset, it reads functions,
/// locations, function nodes, stacks and the profiles again, each once and in this order.
pub trait DatasetStream {
    /// The label `service_name` of all series, or an empty string if they have none.
    fn service_name(&self) -> &str;

    /// Passes every series and its profiles to `to`. All passes must give the same data, except for stack ids, which
    /// are used only in [`Pass::Write`].
    fn profiles(&mut self, pass: Pass, to: &mut dyn ProfileSink) -> Result<(), Fault>;

    /// The functions that locations and function nodes use, sorted by content. Ids start at 0.
    fn functions(&mut self, to: &mut dyn FnMut(FunctionRow<'_>) -> Result<(), Fault>) -> Result<(), Fault>;

    /// The locations that stacks use, sorted by content. Ids start at 0.
    fn locations(&mut self, to: &mut dyn FnMut(LocationRow<'_>) -> Result<(), Fault>) -> Result<(), Fault>;

    /// The function nodes that stacks use, in pre-order with siblings sorted by name. Ids start at 1, because the root
    /// is omitted.
    fn fn_nodes(&mut self, to: &mut dyn FnMut(FnNodeRow) -> Result<(), Fault>) -> Result<(), Fault>;

    /// The stacks that profiles use, in pre-order with siblings sorted by location. Ids start at 1, because the root is
    /// omitted.
    fn stacks(&mut self, to: &mut dyn FnMut(StackRow) -> Result<(), Fault>) -> Result<(), Fault>;
}

/// The purpose of reading the profiles.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pass {
    /// To count rows. Stack ids are ignored.
    Survey,
    /// To compare the ids of very many profiles, after their survey. Samples may be left out.
    Ids,
    /// To write them. Stack ids refer to the rows of [`DatasetStream::stacks`]. The samples of a profile must be sorted
    /// by stack id, span, trace and value.
    Write,
}

/// Receives the profiles of a dataset.
pub trait ProfileSink {
    /// Starts a series. The following profiles belong to it. Series must be sorted by (profile type, labels) and
    /// unique. A series without profiles is skipped. `period` is as in [`SeriesInput`](super::input::SeriesInput).
    fn series(&mut self, labels: &Labels, profile_type: &str, period: i64) -> Result<(), Fault>;

    /// Adds a profile. The profiles of a series must be sorted by (time, id).
    fn profile(&mut self, profile: &ProfileInput<'_>) -> Result<(), Fault>;
}

/// A function, or a name that occurs only in the function tree.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct FunctionRow<'a> {
    pub name: &'a str,
    /// System name, file name and first line. `None` if there is only a name.
    pub function: Option<(&'a str, &'a str, i64)>,
}

#[derive(Debug, Clone, Copy)]
pub struct LocationRow<'a> {
    pub mapping: Option<MappingRow<'a>>,
    pub address: u64,
    pub is_folded: bool,
    /// Innermost line first. Functions are new ids.
    pub lines: &'a [Line],
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct MappingRow<'a> {
    pub filename: &'a str,
    pub build_id: &'a str,
    pub memory_start: u64,
    pub memory_limit: u64,
    pub file_offset: u64,
    /// Same meaning as [`flamestore_stacks::Mapping::flags`].
    pub flags: u8,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FnNodeRow {
    /// Distance to the row of its parent, which is before this row.
    pub parent_delta: u32,
    /// The first function with its name.
    pub function: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StackRow {
    /// Distance to the row of its parent, which is before this row.
    pub parent_delta: u32,
    pub location: u32,
    /// The node of the function tree to which the stack belongs.
    pub fn_node: u32,
}

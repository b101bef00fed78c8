//! The request and the response of `/api/v1/source`.

pub(crate) use flamestore_report::source::short;
pub use flamestore_report::source::{Absence, AbsenceReason, SourceAnswer, SourceText};

/// A file as a profile names it, with the labels of its build. Unknown texts are empty.
#[derive(Debug, Clone, Default)]
pub struct Wanted {
    pub file: String,
    pub function: String,
    /// The last line with a cost. A shorter file is not the profiled one.
    pub line: usize,
    pub repository: String,
    pub git_ref: String,
    pub root_path: String,
    pub build_id: String,
}

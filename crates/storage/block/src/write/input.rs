//! The input of the block writer, borrowed from the head.

use flamestore_model::{Annotation, Labels, ProfileId, Values};
use flamestore_stacks::Symbols;

/// The profiles of one service. The writer iterates over them several times, and the order must be the same each time.
pub trait DatasetInput {
    /// The label `service_name` of all series, or an empty string if they have none.
    fn service_name(&self) -> &str;
    /// The symbols to which stack ids refer, as an [`Interner`](flamestore_stacks::Interner) has made them.
    fn symbols(&self) -> &Symbols;
    /// The series, sorted by (profile type, labels) and unique.
    fn series<'a>(&'a self) -> Box<dyn Iterator<Item = SeriesInput<'a>> + 'a>;
}

/// One series.
pub struct SeriesInput<'a> {
    pub labels: Labels,
    /// The text form of `ProfileType`, which is also the label `__profile_type__`.
    pub profile_type: &'a str,
    /// The largest sampling period of its profiles, in the unit of the period. 0 if it is unknown.
    pub period: i64,
    /// Sorted by (time, id). A series without profiles is skipped.
    pub profiles: Box<dyn Iterator<Item = ProfileInput<'a>> + 'a>,
}

/// One profile. A stack may occur several times with different spans.
#[derive(Debug, Clone, Copy)]
pub struct ProfileInput<'a> {
    pub time_nanos: i64,
    pub duration_nanos: i64,
    pub profile_id: ProfileId,
    /// In any order.
    pub stacks: &'a [u32],
    /// Same length as `stacks`.
    pub values: Values<'a>,
    /// 0 means none. Same length as `stacks`, or empty.
    pub span_ids: &'a [u64],
    /// 0 means none. Same length as `stacks`, or empty.
    pub trace_ids: &'a [u128],
    pub annotations: &'a [Annotation],
}

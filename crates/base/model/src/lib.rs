//! The words everything else is said in: tenant, labels, selector, profile type, time, fault.
//!
//! Pure: no tokio, no network, no disk, no clock. Nothing here knows the wire or the store.

pub mod annotation;
pub mod completeness;
pub mod cost;
pub mod dropped;
pub mod fault;
pub mod filter;
pub mod frame;
pub mod hole;
pub mod ids;
pub mod kubernetes;
pub mod labels;
pub mod marks;
pub mod meaning;
pub mod measure;
pub mod native;
mod packed_labels;
pub mod parameter;
pub mod profile_type;
pub mod profilers;
pub mod query_text;
pub mod re2;
pub mod reads;
pub mod requests;
pub mod select;
pub mod selector;
pub mod senders;
pub mod shell;
pub mod short_types;
pub mod stacks;
pub mod tenant;
pub mod time;
pub mod time_text;
pub mod unit;
pub mod values;
pub mod web_url;

pub use annotation::{Annotation, Note};
pub use completeness::{Completeness, INCOMPLETE_LABEL, Missing};
pub use cost::{Cost, QueryCost};
pub use fault::{Discard, Fault, FaultId, Kind};
pub use filter::{Filter, Links};
pub use hole::{Hole, HoleCause};
pub use ids::{AnyId, ProfileId, RETRY_WINDOW};
pub use labels::{Fingerprint, Label, LabelLookup, Labels, LabelsBuilder};
pub use meaning::synonyms::AskedType;
pub use native::{BuildId, CodeAddress, KernelStart, MappedBytes, SourceFrame, Symbolizer, Symbolizers, TableVersion};
pub use packed_labels::{LabelsRef, PackedLabels};
pub use profile_type::{ProfileType, QuantityKind};
pub use query_text::{QueryText, Question};
pub use reads::{QueryReport, Reads, ReportTotals};
pub use select::{
    LabelQuery, LabelSet, LabelsWanted, Point, Select, SeriesPoints, SpanQuery, StoredSeries, TreeQuery, value_of,
};
pub use selector::{MatchOp, Matcher, Selector};
pub use short_types::TypeWanted;
pub use stacks::{FrameFilter, FramePatterns, FrameVerdict, LeafFrame, StackFilter};
pub use tenant::TenantId;
pub use time::{MillisRange, TimeRange};
pub use unit::Unit;
pub use values::Values;

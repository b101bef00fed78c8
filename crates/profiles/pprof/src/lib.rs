//! The pprof format: decoding into columns in one pass, validation, normalisation and encoding.
//!
//! This crate uses no tokio, network, disk or clock. An uploaded file is processed in these steps:
//!
//! 1. [`decode`] inflates the bytes and decodes them in one pass into the columns of a [`Profile`].
//! 2. [`check`] rejects a profile that exceeds a tenant's limits or has a type name that queries cannot express.
//! 3. [`repair`] repairs problems in the file that would otherwise make normalising drop or merge samples.
//! 4. [`normalize`] repairs known defects of certain clients, drops samples without information and groups the others by
//!    labels. It never fails, and the result depends only on the bytes and the options.
//! 5. [`fit`] reduces a profile that has too many samples or bytes.
//! 6. [`encode::PprofWriter`] encodes profiles, for converters and query responses.

pub mod profile;

mod triple;

mod inflate;

pub mod decode;

mod check;

pub mod normalize;

pub mod encode;

mod repair;

mod requests;

mod copy;

pub mod counters;

mod fit;

mod sum;

pub use check::{ProfileLimits, check};
pub use decode::{decode, decode_within};
pub use fit::{FitLimits, fit};
pub use inflate::declared_bytes;
pub use normalize::{GROUP_ORDER, normalize};
pub use profile::{
    Dropped, Function, Group, Line, Location, MISSING, Mapping, NO_MAPPING, NormalizeOptions, Normalized, Profile,
    Sample, SampleLabel, Spy, StrRef, ValueType,
};
pub use repair::{CUT_FRAME, Repairs, repair, with_duration};
pub use requests::encode_requests;
pub use sum::sum;

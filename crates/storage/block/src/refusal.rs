//! Converts errors of the Parquet library to faults that name the object.

use std::io;

use flamestore_model::Fault;
use parquet::errors::ParquetError;

/// The error for an object whose content is damaged.
pub fn corrupt(object: &str, what: impl std::fmt::Display) -> Fault {
    Fault::corrupt(format!("block file {object} is damaged: {what}"))
}

/// The error for a file that cannot be decoded although its checksums are correct.
pub(crate) fn unreadable(object: &str) -> impl Fn(ParquetError) -> Fault {
    move |e| Fault::corrupt(format!("block file {object} cannot be decoded")).caused_by(e)
}

/// The error if the library cannot encode the data or the output cannot be written.
pub(crate) fn unwritable(object: &'static str) -> impl Fn(ParquetError) -> Fault {
    move |e| {
        let e = match e {
            ParquetError::External(e) => match e.downcast::<io::Error>().map(|e| e.downcast::<Fault>()) {
                Ok(Ok(fault)) => return fault,
                Ok(Err(e)) => ParquetError::External(e.into()),
                Err(e) => ParquetError::External(e),
            },
            e => e,
        };
        Fault::internal(format!("block file {object} cannot be encoded")).caused_by(e)
    }
}

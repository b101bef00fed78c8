//! Temporary files of a conversion.

use std::fs::File;
use std::io::{self, BufWriter, Write};

use flamestore_model::Fault;

use crate::budget::Budget;

pub(crate) type NewFile<'a> = &'a dyn Fn() -> io::Result<File>;

const BUFFER_BYTES: usize = 64 << 10;

/// A file that is written to its end, and then read.
pub(crate) struct Scratch<'a> {
    file: BufWriter<File>,
    size: u64,
    budget: &'a Budget<'a>,
}

impl<'a> Scratch<'a> {
    pub(crate) fn new(new_file: NewFile<'_>, budget: &'a Budget<'a>) -> Result<Self, Fault> {
        let file = new_file().map_err(|error| budget.fail(failed(&error)))?;
        Ok(Scratch { file: BufWriter::with_capacity(BUFFER_BYTES, file), size: 0, budget })
    }

    pub(crate) fn size(&self) -> u64 {
        self.size
    }

    pub(crate) fn append(&mut self, bytes: &[u8]) -> Result<(), Fault> {
        self.budget.spend_written(bytes.len())?;
        self.size += bytes.len() as u64;
        self.file.write_all(bytes).map_err(|error| self.budget.fail(failed(&error)))
    }

    pub(crate) fn finish(self) -> Result<File, Fault> {
        self.file.into_inner().map_err(|error| self.budget.fail(failed(error.error())))
    }
}

pub(crate) fn failed(error: &io::Error) -> Fault {
    Fault::unavailable(format!("cannot use a scratch file of the conversion: {error}"))
}

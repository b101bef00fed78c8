//! Reads unsigned LEB128 numbers, and texts with their length.

use flamestore_codec::wire::{MAX_VARINT_BYTES, read_varint};
use flamestore_model::Fault;

/// Reads values in order. Error messages contain `what`.
pub(crate) struct Cursor<'a> {
    rest: &'a [u8],
    what: &'static str,
}

impl<'a> Cursor<'a> {
    pub(crate) fn new(bytes: &'a [u8], what: &'static str) -> Self {
        Cursor { rest: bytes, what }
    }

    pub(crate) fn is_done(&self) -> bool {
        self.rest.is_empty()
    }

    pub(crate) fn number(&mut self) -> Result<u64, Fault> {
        read_varint(&mut self.rest).ok_or_else(|| match self.rest.len() {
            ..MAX_VARINT_BYTES => self.broken("ends in the middle of a node"),
            _ => self.broken("has a number of more than 64 bits"),
        })
    }

    /// Reads a length, and a text with this many bytes.
    pub(crate) fn text(&mut self) -> Result<&'a [u8], Fault> {
        let length = self.number()?;
        let split = usize::try_from(length).ok().and_then(|length| self.rest.split_at_checked(length));
        let (text, rest) = split.ok_or_else(|| self.broken("ends in the middle of a node"))?;
        self.rest = rest;
        Ok(text)
    }

    fn broken(&self, reason: &str) -> Fault {
        Fault::unprocessable(format!("the {} {reason}: it is cut short, or in another format", self.what))
    }
}

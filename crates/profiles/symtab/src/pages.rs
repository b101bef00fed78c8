//! Reads of a file of any size through a cache of fixed size.

use std::borrow::Cow;
use std::cell::RefCell;
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::rc::Rc;
use std::{fmt, io};

use flamestore_model::Fault;
use gimli::{Endianity, ReaderOffsetId, RunTimeEndian};

use crate::budget::Budget;

const PAGE_BYTES: usize = 4096;
/// The cost of a system call, in steps of the budget.
const MISS_STEPS: u64 = 64;
/// Longer strings are cut. Mangled names can be longer than their demangled form without parameters.
const MAX_TEXT_BYTES: u64 = 16 << 10;

/// A file that can be read at any offset.
#[allow(clippy::len_without_is_empty)]
pub trait ReadAt {
    fn len(&self) -> u64;
    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;
}

impl ReadAt for File {
    fn len(&self) -> u64 {
        self.metadata().map_or(0, |metadata| metadata.len())
    }

    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        FileExt::read_exact_at(self, buffer, offset)
    }
}

impl ReadAt for &[u8] {
    fn len(&self) -> u64 {
        <[u8]>::len(self) as u64
    }

    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let mut rest = usize::try_from(offset).ok().and_then(|offset| self.get(offset..)).unwrap_or_default();
        io::Read::read_exact(&mut rest, buffer)
    }
}

impl ReadAt for Vec<u8> {
    fn len(&self) -> u64 {
        Vec::len(self) as u64
    }

    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.as_slice().read_exact_at(buffer, offset)
    }
}

/// A direct-mapped cache of the pages of one file.
pub(crate) struct Pages<'a> {
    file: &'a dyn ReadAt,
    size: u64,
    endian: RunTimeEndian,
    pub(crate) budget: Rc<Budget<'a>>,
    slots: RefCell<Vec<Option<Box<Page>>>>,
}

struct Page {
    number: u64,
    bytes: [u8; PAGE_BYTES],
}

impl<'a> Pages<'a> {
    pub(crate) fn new(file: &'a dyn ReadAt, endian: RunTimeEndian, cache_bytes: usize, budget: Rc<Budget<'a>>) -> Self {
        // A power of two, so that a mask finds the slot.
        let slots = (0..1usize << (cache_bytes / PAGE_BYTES).max(1).ilog2()).map(|_| None).collect();
        Pages { file, size: file.len(), endian, budget, slots: RefCell::new(slots) }
    }

    pub(crate) fn all(&self) -> Data<'_> {
        Data { pages: self, start: 0, end: self.size }
    }

    /// Calls `visit` with the bytes from `offset` to the end of its page.
    #[inline]
    fn with_page<T>(&self, offset: u64, visit: impl FnOnce(&[u8]) -> T) -> gimli::Result<T> {
        if !self.budget.try_read() {
            return Err(gimli::Error::TooManyIterations);
        }
        let (number, within) = (offset / PAGE_BYTES as u64, offset as usize % PAGE_BYTES);
        let mut slots = self.slots.borrow_mut();
        let mask = slots.len() - 1;
        match &mut slots[number as usize & mask] {
            Some(page) if page.number == number => Ok(visit(&page.bytes[within..])),
            slot => Ok(visit(&self.load(slot, number)?.bytes[within..])),
        }
    }

    #[cold]
    fn load<'s>(&self, slot: &'s mut Option<Box<Page>>, number: u64) -> gimli::Result<&'s Page> {
        self.budget.try_spend(MISS_STEPS);
        let mut page = slot.take().unwrap_or_else(|| Box::new(Page { number, bytes: [0; PAGE_BYTES] }));
        page.number = number;
        let offset = number * PAGE_BYTES as u64;
        let length = (self.size - offset).min(PAGE_BYTES as u64) as usize;
        if let Err(error) = self.file.read_exact_at(&mut page.bytes[..length], offset) {
            self.budget.fail(unreadable(&error));
            return Err(gimli::Error::Io);
        }
        Ok(slot.insert(page))
    }
}

pub(crate) fn unreadable(error: &io::Error) -> Fault {
    Fault::unavailable(format!("cannot read the file: {error}"))
}

/// A range of a file. As a `gimli::Reader`, it is a cursor.
#[derive(Clone, Copy)]
pub(crate) struct Data<'a> {
    pages: &'a Pages<'a>,
    start: u64,
    end: u64,
}

impl<'a> Data<'a> {
    pub(crate) fn size(&self) -> u64 {
        self.end - self.start
    }

    pub(crate) fn none(&self) -> Data<'a> {
        Data { end: self.start, ..*self }
    }

    pub(crate) fn slice(&self, range: Range<u64>) -> Result<Data<'a>, Fault> {
        if range.start > range.end || range.end > self.size() {
            return Err(self.fault());
        }
        Ok(Data { pages: self.pages, start: self.start + range.start, end: self.start + range.end })
    }

    pub(crate) fn tail(&self, offset: u64) -> Result<Data<'a>, Fault> {
        self.slice(offset..self.size())
    }

    #[inline]
    pub(crate) fn read_at(&self, offset: u64, buffer: &mut [u8]) -> Result<(), Fault> {
        gimli::Reader::read_slice(&mut self.tail(offset)?, buffer).map_err(|_| self.fault())
    }

    fn array_at<const N: usize>(&self, offset: u64) -> Result<[u8; N], Fault> {
        let mut bytes = [0; N];
        self.read_at(offset, &mut bytes).map(|()| bytes)
    }

    pub(crate) fn u8_at(&self, offset: u64) -> Result<u8, Fault> {
        self.array_at(offset).map(|[byte]| byte)
    }

    pub(crate) fn u16_at(&self, offset: u64) -> Result<u16, Fault> {
        Ok(self.pages.endian.read_u16(&self.array_at::<2>(offset)?))
    }

    pub(crate) fn u32_at(&self, offset: u64) -> Result<u32, Fault> {
        Ok(self.pages.endian.read_u32(&self.array_at::<4>(offset)?))
    }

    pub(crate) fn u64_at(&self, offset: u64) -> Result<u64, Fault> {
        Ok(self.pages.endian.read_u64(&self.array_at::<8>(offset)?))
    }

    /// Reads the string that ends at the next NUL.
    pub(crate) fn text_at(&self, offset: u64) -> Result<String, Fault> {
        let mut text = self.tail(offset)?;
        text.end = text.end.min(text.start + MAX_TEXT_BYTES);
        match gimli::Reader::find(&text, 0) {
            Ok(length) => text.end = text.start + length,
            Err(_) if text.size() == MAX_TEXT_BYTES => {}
            Err(_) => return Err(self.fault()),
        }
        text.text().map_err(|_| self.fault())
    }

    /// Reads the whole range as a string.
    pub(crate) fn text(&self) -> gimli::Result<String> {
        let mut bytes = vec![0; self.size().min(MAX_TEXT_BYTES) as usize];
        gimli::Reader::read_slice(&mut { *self }, &mut bytes)?;
        Ok(String::from_utf8(bytes).unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned()))
    }

    #[cold]
    fn fault(&self) -> Fault {
        let outside = || Fault::invalid("the file is damaged: an offset points outside its section");
        self.pages.budget.check().err().unwrap_or_else(outside)
    }

    #[inline]
    fn require(&self, length: u64) -> gimli::Result<()> {
        if length <= self.size() { Ok(()) } else { Err(gimli::Error::UnexpectedEof(ReaderOffsetId(self.start))) }
    }
}

impl fmt::Debug for Data<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:#x}..{:#x}", self.start, self.end)
    }
}

impl gimli::Reader for Data<'_> {
    type Endian = RunTimeEndian;
    type Offset = u64;

    #[inline]
    fn endian(&self) -> RunTimeEndian {
        self.pages.endian
    }

    #[inline]
    fn len(&self) -> u64 {
        self.size()
    }

    fn empty(&mut self) {
        self.start = self.end;
    }

    #[inline]
    fn truncate(&mut self, length: u64) -> gimli::Result<()> {
        self.require(length)?;
        self.end = self.start + length;
        Ok(())
    }

    fn offset_from(&self, base: &Self) -> u64 {
        self.start - base.start
    }

    fn offset_id(&self) -> ReaderOffsetId {
        ReaderOffsetId(self.start)
    }

    fn lookup_offset_id(&self, id: ReaderOffsetId) -> Option<u64> {
        (self.start..=self.end).contains(&id.0).then(|| id.0 - self.start)
    }

    fn find(&self, byte: u8) -> gimli::Result<u64> {
        let mut at = self.start;
        while at < self.end {
            let (found, length) = self.pages.with_page(at, |page| {
                let page = &page[..(self.end - at).min(page.len() as u64) as usize];
                (page.iter().position(|&other| other == byte), page.len())
            })?;
            self.pages.budget.try_spend(found.unwrap_or(length) as u64 / 8);
            match found {
                Some(position) => return Ok(at + position as u64 - self.start),
                None => at += length as u64,
            }
        }
        Err(gimli::Error::UnexpectedEof(self.offset_id()))
    }

    #[inline]
    fn skip(&mut self, length: u64) -> gimli::Result<()> {
        self.require(length)?;
        self.start += length;
        Ok(())
    }

    #[inline]
    fn split(&mut self, length: u64) -> gimli::Result<Self> {
        let start = self.start;
        self.skip(length)?;
        Ok(Data { pages: self.pages, start, end: self.start })
    }

    fn to_slice(&self) -> gimli::Result<Cow<'_, [u8]>> {
        // A copy of any length would break the bound on memory.
        if self.size() > MAX_TEXT_BYTES {
            return Err(gimli::Error::Io);
        }
        let mut bytes = vec![0; self.size() as usize];
        { *self }.read_slice(&mut bytes)?;
        Ok(bytes.into())
    }

    fn to_string(&self) -> gimli::Result<Cow<'_, str>> {
        String::from_utf8(self.to_slice()?.into_owned()).map(Cow::Owned).map_err(|_| gimli::Error::BadUtf8)
    }

    fn to_string_lossy(&self) -> gimli::Result<Cow<'_, str>> {
        self.text().map(Cow::Owned)
    }

    #[inline]
    fn read_slice(&mut self, mut buffer: &mut [u8]) -> gimli::Result<()> {
        self.require(buffer.len() as u64)?;
        while !buffer.is_empty() {
            let copied = self.pages.with_page(self.start, |page| {
                let length = page.len().min(buffer.len());
                buffer[..length].copy_from_slice(&page[..length]);
                length
            })?;
            self.start += copied as u64;
            buffer = &mut buffer[copied..];
        }
        Ok(())
    }

    #[inline]
    fn read_u8(&mut self) -> gimli::Result<u8> {
        self.require(1)?;
        let byte = self.pages.with_page(self.start, |page| page[0])?;
        self.start += 1;
        Ok(byte)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_cross_pages_and_survive_eviction() {
        let mut file: Vec<u8> = (0..5 * PAGE_BYTES + 7).map(|at| (at % 251) as u8 | 1).collect();
        file[3 * PAGE_BYTES + 2] = 0;
        let pages = Pages::new(&file, RunTimeEndian::Big, 2 * PAGE_BYTES, Rc::new(Budget::new(0, &|| false)));
        let data = pages.all();
        for at in [4090, 0, 3 * PAGE_BYTES - 3, 4090, 5 * PAGE_BYTES - 1] {
            assert_eq!(data.u64_at(at as u64).unwrap().to_be_bytes(), file[at..at + 8]);
        }
        assert_eq!(gimli::Reader::find(&data.tail(5).unwrap(), 0), Ok(3 * PAGE_BYTES as u64 - 3));
        assert!(data.u64_at(5 * PAGE_BYTES as u64).is_err(), "beyond the end");
        assert!(data.slice(0..100).unwrap().text_at(0).is_err(), "the NUL is outside");
    }
}

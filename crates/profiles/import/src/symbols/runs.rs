//! The symbols of v2. Each table consists of runs, and a run has a header and the columns of up to 1,024 items.

use bytes::Bytes;
use flamestore_model::Fault;

use super::{Function, Line, Location, Mapping, Partition};
use crate::blob::Blob;
use crate::cursor::{Cursor, check, checked};
use crate::{damaged, packed};

pub(super) const PLACE_BYTES: u64 = 32;
const MAX_RUN_ITEMS: u64 = 1 << 16;

/// The rest of a table, at the columns of a run.
pub(super) struct Runs<'a> {
    table: &'a Bytes,
    input: Cursor<'a>,
    /// The rest of the header of the run, after the number of its items.
    header: Cursor<'a>,
    items: usize,
}

impl Runs<'_> {
    pub(super) fn load(blob: &Blob, places: &[Bytes; 4], out: &mut Partition) -> Result<(), Fault> {
        for (place, read) in places.iter().zip([locations, mappings, functions, strings]) {
            let mut place = Cursor(place);
            let (offset, bytes, checksum, mut left) = (place.u64()?, place.u32()?, place.u32()?, place.u32()?);
            let (_items_per_run, header_bytes) = (place.u32()?, place.u16()?);
            let table = blob.read(offset, bytes)?;
            check(&table, checksum)?;
            let mut runs = Runs { table: &table, input: Cursor(&table), header: Cursor(&[]), items: 0 };
            while left > 0 {
                runs.header = Cursor(checked(runs.input.take(header_bytes)?)?);
                let items = Some(runs.header.u32()?).filter(|items| (1..=left.min(MAX_RUN_ITEMS)).contains(items));
                runs.items = items.ok_or_else(|| damaged("a run has a wrong size"))? as usize;
                left -= runs.items as u64;
                read(&mut runs, out)?;
            }
        }
        Ok(())
    }

    /// Reads a column of `bytes`. An empty one has only zeros.
    fn column(&mut self, bytes: u64, count: usize) -> Result<Vec<i64>, Fault> {
        if bytes == 0 {
            return Ok(vec![0; count]);
        }
        let mut numbers = Vec::new();
        packed::delta(&mut Cursor(self.input.take(bytes)?), count, &mut numbers).map(|()| numbers)
    }

    /// Reads a column whose size is next in the header.
    fn next(&mut self) -> Result<Vec<i64>, Fault> {
        let bytes = self.header.u32()?;
        self.column(bytes, self.items)
    }
}

fn locations(run: &mut Runs<'_>, out: &mut Partition) -> Result<(), Fault> {
    let (mappings, counts) = (run.next()?, run.input.take(run.items as u64)?);
    let (lines, line_bytes) = (run.header.u32()?, run.header.u32()?);
    if lines != counts.iter().map(|count| u64::from(*count)).sum::<u64>() {
        return Err(damaged("a run has a wrong number of lines"));
    }
    out.reserve::<Location>(run.items as u64 + lines)?;
    let mut first = out.lines.len() as u32;
    let pairs = run.column(line_bytes, 2 * lines as usize)?;
    out.lines.extend(
        pairs.as_chunks().0.iter().map(|[id, number]| Line { function: *id as u32, number: (*number as i32).into() }),
    );
    for ((mapping, count), address) in mappings.into_iter().zip(counts).zip(run.next()?) {
        let lines = first..first + u32::from(*count);
        first = lines.end;
        out.locations.push(Location { mapping: mapping as u32, address: address as u64, lines });
    }
    let folded_bytes = run.header.u32()?;
    run.input.take(folded_bytes).map(drop)
}

fn mappings(run: &mut Runs<'_>, out: &mut Partition) -> Result<(), Fault> {
    out.reserve::<Mapping>(run.items as u64)?;
    let (strings, flags, numbers) = ([run.next()?, run.next()?], run.next()?, [run.next()?, run.next()?, run.next()?]);
    out.mappings.extend(flags.iter().enumerate().map(|(at, flags)| Mapping {
        strings: strings.each_ref().map(|column| column[at] as u32),
        numbers: numbers.each_ref().map(|column| column[at] as u64),
        flags: [8, 4, 2, 1].map(|bit| flags & bit != 0),
    }));
    Ok(())
}

fn functions(run: &mut Runs<'_>, out: &mut Partition) -> Result<(), Fault> {
    out.reserve::<Function>(run.items as u64)?;
    let (strings, start_lines) = ([run.next()?, run.next()?, run.next()?], run.next()?);
    out.functions.extend(start_lines.iter().enumerate().map(|(at, line)| Function {
        strings: strings.each_ref().map(|column| column[at] as u32),
        start_line: (*line as i32).into(),
    }));
    Ok(())
}

fn strings(run: &mut Runs<'_>, out: &mut Partition) -> Result<(), Fault> {
    let (_, length_bytes) = (run.header.u8()?, run.header.u8()? / 8);
    let mut lengths = Cursor(run.input.take(run.items as u64 * length_bytes)?);
    for _ in 0..run.items {
        let length = if length_bytes == 1 { lengths.u8() } else { lengths.u16() }?;
        out.reserve::<u8>(size_of::<Bytes>() as u64 + length)?;
        out.strings.push(run.table.slice_ref(run.input.take(length)?));
    }
    Ok(())
}

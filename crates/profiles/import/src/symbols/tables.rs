//! The symbols of v1, which are ranges of rows in four Parquet files.

use std::rc::Rc;

use bytes::Bytes;
use flamestore_model::Fault;

use super::{Function, Line, Location, Mapping, Partition};
use crate::cursor::Cursor;
use crate::table::{Column, Table};

/// A row group, the first row in it, and the number of rows.
pub(super) const RANGE_BYTES: u64 = 12;

/// The locations, mappings, functions and strings.
pub(crate) struct Tables(pub(crate) [Rc<Table>; 4]);

impl Tables {
    pub(super) fn load(&self, places: &[Bytes; 4], out: &mut Partition) -> Result<(), Fault> {
        let [locations, mappings, functions, strings] = &self.0;

        let (mut of_lines, mut of_numbers) = (locations.column("Line.FunctionId")?, locations.column("Line.Line")?);
        let (mut ids, mut numbers) = (Vec::new(), Vec::new());
        visit(locations, &places[0], ["MappingId", "Address"], |row, [mapping, address]| {
            of_lines.numbers(row, &mut ids)?;
            of_numbers.numbers(row, &mut numbers)?;
            out.reserve::<Location>(1 + ids.len() as u64)?;
            let first = out.lines.len() as u32;
            out.lines
                .extend(ids.iter().zip(&numbers).map(|(id, number)| Line { function: *id as u32, number: *number }));
            out.locations.push(Location {
                mapping: mapping as u32,
                address: address as u64,
                lines: first..out.lines.len() as u32,
            });
            Ok(())
        })?;

        let columns = [
            "Filename",
            "BuildId",
            "MemoryStart",
            "MemoryLimit",
            "FileOffset",
            "HasFunctions",
            "HasFilenames",
            "HasLineNumbers",
            "HasInlineFrames",
        ];
        visit(mappings, &places[1], columns, |_, [file, build, start, limit, offset, flags @ ..]| {
            let (strings, numbers) = ([file as u32, build as u32], [start, limit, offset].map(|number| number as u64));
            out.mappings.push(Mapping { strings, numbers, flags: flags.map(|flag| flag != 0) });
            out.reserve::<Mapping>(1)
        })?;

        visit(
            functions,
            &places[2],
            ["Name", "SystemName", "Filename", "StartLine"],
            |_, [strings @ .., start_line]| {
                out.functions.push(Function { strings: strings.map(|id| id as u32), start_line });
                out.reserve::<Function>(1)
            },
        )?;

        let (mut column, mut texts) = (strings.column("String")?, Vec::new());
        visit(strings, &places[3], [], |row, []| {
            column.texts(row, &mut texts)?;
            let text = texts.first().map_or(&[][..], |text| text);
            out.reserve::<u8>((size_of::<Bytes>() + text.len()) as u64)?;
            // A slice would keep the strings of all partitions in memory.
            out.strings.push(Bytes::copy_from_slice(text));
            Ok(())
        })
    }
}

/// Visits the rows of some ranges, with their numbers in some columns.
fn visit<const N: usize>(
    table: &Rc<Table>,
    ranges: &[u8],
    names: [&str; N],
    mut visit: impl FnMut(u64, [i64; N]) -> Result<(), Fault>,
) -> Result<(), Fault> {
    let mut columns: Vec<Column> = names.iter().map(|name| table.column(name)).collect::<Result<_, _>>()?;
    let (mut ranges, mut numbers) = (Cursor(ranges), [0; N]);
    while !ranges.0.is_empty() {
        let first = table.first_row(ranges.u32()?)? + ranges.u32()?;
        for row in first..first + ranges.u32()? {
            for (number, column) in numbers.iter_mut().zip(&mut columns) {
                *number = column.number(row)?;
            }
            visit(row, numbers)?;
        }
    }
    Ok(())
}

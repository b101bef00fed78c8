//! The line table of a unit, and the paths of its files.

use flamestore_model::Fault;
use gimli::{IncompleteLineProgram, LineInstruction, LineRow, Reader, Section};

use super::unit::Unit;
use super::{Error, line_number};
use crate::collector::Collector;
use crate::elf::layout::Code;
use crate::pages::Data;
use crate::store::{Position, StoreWriter, TextId};

/// gimli reserves an entry for up to each byte of the header, and fills one for up to each read. This allows about 20,000 files.
const MAX_HEADER_BYTES: u64 = 2 << 20;
const MAX_HEADER_READS: u64 = 80_000;

pub(super) struct Lines<'u, 'a> {
    unit: &'u Unit<'a>,
    program: Option<IncompleteLineProgram<Data<'a>>>,
    /// The paths that were used, by their numbers.
    files: Vec<Option<TextId>>,
}

impl<'u, 'a> Lines<'u, 'a> {
    pub(super) fn none(unit: &'u Unit<'a>) -> Self {
        Lines { unit, program: None, files: Vec::new() }
    }

    pub(super) fn open(unit: &'u Unit<'a>) -> Result<Self, Error> {
        let Some(offset) = unit.line_table else { return Ok(Self::none(unit)) };
        let section = &unit.dwarf.debug_line;
        if header_bytes(section.reader().tail(offset.0)?)? > MAX_HEADER_BYTES {
            return Err(Fault::invalid("the DWARF of the file has a line table with too many files").into());
        }
        let parsed = &unit.parsed;
        let parse = || section.program(offset, parsed.header.address_size(), parsed.comp_dir, parsed.name);
        let program = unit.budget.with_max_reads(MAX_HEADER_READS, parse).0?;
        // Numbers start at 1 before DWARF 5.
        Ok(Lines { unit, files: vec![None; program.header().file_names().len() + 1], program: Some(program) })
    }

    /// Adds the rows. This does not use gimli's iterator, which hides the ends of some discarded sequences and can grow without bound.
    pub(super) fn read(&mut self, number: u32, code: &Code, collector: &mut Collector<'_>) -> Result<(), Error> {
        let Some(header) = self.program.as_ref().map(IncompleteLineProgram::header) else { return Ok(()) };
        let (mut instructions, mut row) = (header.instructions(), LineRow::new(header));
        let mut previous: Option<LineRow> = None;
        // Later addresses of a discarded sequence can lie in the code, so only its first one tells.
        let mut is_code = false;
        while let Some(program) = &mut self.program
            && let Some(instruction) = instructions.next_instruction(program.header())?
        {
            match instruction {
                LineInstruction::DefineFile(_) | LineInstruction::AdvanceLine(i64::MIN) => continue,
                LineInstruction::SetAddress(address) => {
                    is_code = address >= row.address() && code.end_of_section(address).is_some();
                    previous = previous.filter(|_| is_code);
                }
                _ => {}
            }
            if !row.execute(instruction, program)? {
                continue;
            }
            let current = row;
            row.reset(program.header());
            if let Some(previous) = previous
                && let Some(addresses) = code.clip(previous.address()..current.address())
            {
                let file = self.file(previous.file_index(), &mut collector.store)?;
                collector.add_line(
                    number,
                    addresses,
                    Position { file, line: line_number(previous.line().map(u64::from)) },
                )?;
            }
            is_code &= !current.end_sequence();
            previous = is_code.then_some(current);
        }
        Ok(())
    }

    pub(super) fn file(&mut self, number: u64, store: &mut StoreWriter<'_>) -> Result<TextId, Fault> {
        let index = usize::try_from(number).unwrap_or(usize::MAX);
        match self.files.get(index) {
            None => Ok(TextId::default()),
            Some(Some(known)) => Ok(*known),
            Some(None) => {
                let file = store.text(&self.path(number).unwrap_or_default())?;
                Ok(*self.files[index].insert(file))
            }
        }
    }

    fn path(&self, number: u64) -> Option<String> {
        let header = self.program.as_ref()?.header();
        let file = header.file(number)?;
        let directory = |index| header.directory(index).and_then(|directory| self.unit.text(directory));
        // Directory 0 is that of the compilation, to which the others are relative.
        let base = directory(0).filter(|_| file.directory_index() != 0);
        Some(join([base, directory(file.directory_index()), Some(self.unit.text(file.path_name())?)]))
    }
}

fn header_bytes(mut table: Data<'_>) -> gimli::Result<u64> {
    let (_, format) = table.read_initial_length()?;
    if table.read_u16()? >= 5 {
        // The sizes of addresses and of segment selectors.
        table.skip(2)?;
    }
    table.read_length(format)
}

/// Joins the parts of a path, from the last absolute one on.
fn join(parts: [Option<String>; 3]) -> String {
    let mut path = String::new();
    for part in parts.into_iter().flatten() {
        if part.starts_with('/') || part.get(1..3).is_some_and(|root| root == ":\\" || root == ":/") {
            path.clear();
        } else if !path.is_empty() && !path.ends_with('/') {
            path.push('/');
        }
        path.push_str(&part);
    }
    path
}

//! Writes stacktraces.parquet, fn_tree.parquet, locations.parquet and functions.parquet.

use flamestore_model::Fault;
use parquet::data_type::ByteArray;

use crate::layout::Table;
use crate::write::rollup::SameFunctions;
use crate::write::stream::{DatasetStream, FunctionRow, LocationRow};
use crate::write::table::{EncodeOptions, Encoded, OpenGroup, TableWriter};

pub(crate) struct SymbolTables {
    functions: TableWriter,
    locations: TableWriter,
    fn_tree: TableWriter,
    stacktraces: TableWriter,
}

/// Number of rows of one dataset in each table.
#[derive(Debug, Default)]
pub(crate) struct SymbolRows {
    pub(crate) functions: u64,
    pub(crate) locations: u64,
    pub(crate) fn_tree: u64,
    pub(crate) stacktraces: u64,
}

pub(crate) struct EncodedSymbols {
    pub(crate) functions: Encoded,
    pub(crate) locations: Encoded,
    pub(crate) fn_tree: Encoded,
    pub(crate) stacktraces: Encoded,
}

impl SymbolTables {
    pub(crate) fn new(options: &EncodeOptions) -> Result<Self, Fault> {
        Ok(SymbolTables {
            functions: TableWriter::new(Table::Functions, options)?,
            locations: TableWriter::new(Table::Locations, options)?,
            fn_tree: TableWriter::new(Table::FnTree, options)?,
            stacktraces: TableWriter::new(Table::Stacktraces, options)?,
        })
    }

    /// Writes the symbols of one dataset.
    pub(crate) fn dataset(
        &mut self,
        service: &ByteArray,
        dataset: &mut dyn DatasetStream,
        mut same: Option<&mut SameFunctions>,
    ) -> Result<SymbolRows, Fault> {
        let mut rows = SymbolRows::default();
        let table = &mut self.functions;
        table.dataset()?;
        dataset.functions(&mut |row| function(table.next_row()?, service, next(&mut rows.functions)?, row))?;
        let table = &mut self.locations;
        table.dataset()?;
        let (mut id, mut mapping) = (0, Texts::default());
        dataset.locations(&mut |row| {
            let id = next(&mut id)?;
            same.iter_mut().for_each(|same| same.add_location(&row));
            // A location without lines has one row too.
            for index in 0..row.lines.len().max(1) {
                location(table.next_row()?, service, id, index, &row, &mut mapping)?;
                rows.locations += 1;
            }
            Ok(())
        })?;
        let table = &mut self.fn_tree;
        table.dataset()?;
        dataset.fn_nodes(&mut |row| {
            let g = table.next_row()?;
            g.text(0, service);
            g.u32(1, next_from_one(&mut rows.fn_tree)?);
            g.u32(2, row.parent_delta);
            g.u32(3, row.function);
            g.rows(1)
        })?;
        let table = &mut self.stacktraces;
        table.dataset()?;
        dataset.stacks(&mut |row| {
            same.iter_mut().for_each(|same| same.add_stack(row));
            let g = table.next_row()?;
            g.text(0, service);
            g.u32(1, next_from_one(&mut rows.stacktraces)?);
            g.u32(2, row.parent_delta);
            g.u32(3, row.location);
            g.u32(4, row.fn_node);
            g.rows(1)
        })?;
        Ok(rows)
    }

    pub(crate) fn held_bytes(&self) -> usize {
        let tables = [&self.functions, &self.locations, &self.fn_tree, &self.stacktraces];
        tables.into_iter().map(TableWriter::held_bytes).sum()
    }

    pub(crate) fn finish(self) -> Result<EncodedSymbols, Fault> {
        Ok(EncodedSymbols {
            functions: self.functions.finish()?,
            locations: self.locations.finish()?,
            fn_tree: self.fn_tree.finish()?,
            stacktraces: self.stacktraces.finish()?,
        })
    }
}

/// Counts a row and returns its id, starting at 0.
fn next(rows: &mut u64) -> Result<u32, Fault> {
    let id = u32::try_from(*rows).map_err(|_| too_many())?;
    *rows += 1;
    Ok(id)
}

/// Counts a row and returns its id, starting at 1.
fn next_from_one(rows: &mut u64) -> Result<u32, Fault> {
    *rows += 1;
    u32::try_from(*rows).map_err(|_| too_many())
}

#[cold]
fn too_many() -> Fault {
    Fault::internal(
        "a service has more than 4294967295 stacks, functions or locations in one block: make smaller blocks",
    )
}

fn function(g: &mut OpenGroup, service: &ByteArray, id: u32, row: FunctionRow<'_>) -> Result<(), Fault> {
    g.text(0, service);
    g.u32(1, id);
    g.text(2, &ByteArray::from(row.name));
    let system_name = row.function.map(|f| f.0).filter(|name| *name != row.name);
    g.set_present(3, system_name.is_some());
    if let Some(name) = system_name {
        g.text(3, &ByteArray::from(name));
    }
    g.set_present(4, row.function.is_some());
    if let Some((_, filename, _)) = row.function {
        g.text(4, &ByteArray::from(filename));
    }
    g.i64(5, row.function.map_or(0, |f| f.2));
    g.rows(1)
}

/// The texts of the previous mapping. Most locations have the same ones, so they are reused.
#[derive(Default)]
struct Texts {
    filename: Option<ByteArray>,
    build_id: Option<ByteArray>,
}

/// Returns `now` as a byte array, reusing the previous one if it is equal.
fn reuse<'t>(text: &'t mut Option<ByteArray>, now: &str) -> &'t ByteArray {
    let same = text.take().filter(|text| text.data() == now.as_bytes());
    text.insert(same.unwrap_or_else(|| ByteArray::from(now)))
}

fn location(
    g: &mut OpenGroup,
    service: &ByteArray,
    id: u32,
    index: usize,
    row: &LocationRow<'_>,
    texts: &mut Texts,
) -> Result<(), Fault> {
    let line = row.lines.get(index);
    g.text(0, service);
    g.u32(1, id);
    g.u32(2, index as u32);
    g.u64(3, row.address);
    g.bool(4, row.is_folded);
    g.set_present(5, line.is_some());
    g.set_present(6, line.is_some());
    if let Some(line) = line {
        g.u32(5, line.function);
        g.i64(6, line.line);
    }
    for column in 7..=12 {
        g.set_present(column, row.mapping.is_some());
    }
    if let Some(m) = &row.mapping {
        g.text(7, reuse(&mut texts.filename, m.filename));
        g.text(8, reuse(&mut texts.build_id, m.build_id));
        g.u64(9, m.memory_start);
        g.u64(10, m.memory_limit);
        g.u64(11, m.file_offset);
        g.u32(12, u32::from(m.flags));
    }
    g.rows(1)
}

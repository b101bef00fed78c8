//! Reads functions, locations and both trees of a dataset row by row.

use std::sync::Arc;

use flamestore_model::Fault;
use flamestore_stacks::Line;
use parquet::data_type::{BoolType, ByteArray, ByteArrayType, Int32Type, Int64Type};

use super::DatasetSource;
use super::rows::{Column, Portions};
use crate::layout::Table;
use crate::read::columns::{Checked, Decoded};
use crate::refusal::corrupt;
use crate::write::stream::{FnNodeRow, FunctionRow, LocationRow, MappingRow, StackRow};

/// Number of rows that are decoded at once.
const PORTION: u64 = 1 << 10;

/// A text column with its current row.
struct Texts {
    column: Column<ByteArrayType>,
    portion: Decoded<ByteArray>,
    next: usize,
    now: String,
    /// Whether the current row is not null.
    there: bool,
}

impl Texts {
    fn from(columns: &Arc<Checked>, path: &'static str, first: u64) -> Self {
        let column = Column::from(columns, path, first);
        Texts { column, portion: Decoded::none(), next: 0, now: String::new(), there: false }
    }

    fn fill(&mut self, rows: u64) -> Result<(), Fault> {
        self.next = 0;
        self.column.read(rows, &mut self.portion)
    }

    fn row(&mut self, columns: &Checked, i: usize) -> Result<(), Fault> {
        let value = self.portion.take(i, &mut self.next);
        self.there = value.is_some();
        self.now.clear();
        if let Some(value) = value {
            self.now.push_str(columns.text(value)?);
        }
        Ok(())
    }
}

/// Reads functions in the order of their ids, starting at 0.
pub struct FunctionReader {
    columns: Arc<Checked>,
    portions: Portions,
    names: Texts,
    system_names: Texts,
    filenames: Texts,
    start_lines: (Column<Int64Type>, Decoded<i64>),
    start_line: i64,
}

impl FunctionReader {
    pub(super) fn new(of: &DatasetSource) -> Result<Self, Fault> {
        let (columns, rows) = (of.columns(Table::Functions)?, of.range(Table::Functions));
        let texts = |path| Texts::from(&columns, path, rows.start);
        Ok(FunctionReader {
            names: texts("name"),
            system_names: texts("system_name"),
            filenames: texts("filename"),
            start_lines: (Column::from(&columns, "start_line", rows.start), Decoded::none()),
            start_line: 0,
            portions: Portions::of(rows, PORTION),
            columns,
        })
    }

    /// Moves to the next row. Returns false at the end.
    pub fn advance(&mut self) -> Result<bool, Fault> {
        let (more, fill) = self.portions.more();
        if let Some(rows) = fill {
            self.names.fill(rows)?;
            self.system_names.fill(rows)?;
            self.filenames.fill(rows)?;
            self.start_lines.0.required(rows, &mut self.start_lines.1)?;
        }
        if !more {
            return Ok(false);
        }
        let i = self.portions.take();
        self.names.row(&self.columns, i)?;
        self.system_names.row(&self.columns, i)?;
        self.filenames.row(&self.columns, i)?;
        self.start_line = self.start_lines.1.values[i];
        Ok(true)
    }

    /// The current row.
    pub fn row(&self) -> FunctionRow<'_> {
        let name = &*self.names.now;
        let system_name = if self.system_names.there { &*self.system_names.now } else { name };
        let function = self.filenames.there.then_some((system_name, &*self.filenames.now, self.start_line));
        FunctionRow { name, function }
    }
}

/// Reads locations in the order of their ids, starting at 0.
pub struct LocationReader {
    columns: Arc<Checked>,
    portions: Portions,
    ids: (Column<Int32Type>, Decoded<i32>),
    addresses: (Column<Int64Type>, Decoded<i64>),
    folded: (Column<BoolType>, Decoded<bool>),
    functions: (Column<Int32Type>, Decoded<i32>, usize),
    lines: (Column<Int64Type>, Decoded<i64>, usize),
    binaries: Texts,
    build_ids: Texts,
    /// Start, limit and offset.
    mappings: [(Column<Int64Type>, Decoded<i64>, usize); 3],
    flags: (Column<Int32Type>, Decoded<i32>, usize),
    /// Number of functions of the dataset.
    known: u64,
    next_id: u32,
    now: CurrentLocation,
}

/// The current location.
#[derive(Default)]
struct CurrentLocation {
    mapping: Option<[u64; 3]>,
    flags: u8,
    filename: String,
    build_id: String,
    address: u64,
    is_folded: bool,
    lines: Vec<Line>,
}

impl LocationReader {
    pub(super) fn new(of: &DatasetSource) -> Result<Self, Fault> {
        let (columns, rows) = (of.columns(Table::Locations)?, of.range(Table::Locations));
        let ints = |path| Column::from(&columns, path, rows.start);
        let longs = |path| (Column::from(&columns, path, rows.start), Decoded::none(), 0);
        Ok(LocationReader {
            ids: (ints("location_id"), Decoded::none()),
            addresses: (Column::from(&columns, "address", rows.start), Decoded::none()),
            folded: (Column::from(&columns, "is_folded", rows.start), Decoded::none()),
            functions: (ints("function_id"), Decoded::none(), 0),
            lines: longs("line"),
            binaries: Texts::from(&columns, "binary", rows.start),
            build_ids: Texts::from(&columns, "build_id", rows.start),
            mappings: ["mapping_start", "mapping_limit", "mapping_offset"].map(longs),
            flags: (ints("mapping_flags"), Decoded::none(), 0),
            known: of.rows.functions.count,
            next_id: 0,
            now: CurrentLocation::default(),
            portions: Portions::of(rows, PORTION),
            columns,
        })
    }

    /// Moves to the next location. Returns false at the end.
    pub fn advance(&mut self) -> Result<bool, Fault> {
        if !self.more()? {
            return Ok(false);
        }
        self.now.lines.clear();
        let i = self.row()?;
        if self.ids.1.values[i] as u32 != self.next_id {
            return Err(corrupt(self.columns.name(), "location ids are not consecutive"));
        }
        self.now.address = self.addresses.1.values[i] as u64;
        self.now.is_folded = self.folded.1.values[i];
        while self.more()? && self.ids.1.values.get(self.portions.taken).map(|id| *id as u32) == Some(self.next_id) {
            self.row()?;
        }
        self.next_id = self.next_id.saturating_add(1);
        Ok(true)
    }

    /// Returns whether there is another row, and decodes it.
    fn more(&mut self) -> Result<bool, Fault> {
        let (more, fill) = self.portions.more();
        if let Some(rows) = fill {
            self.ids.0.required(rows, &mut self.ids.1)?;
            self.addresses.0.required(rows, &mut self.addresses.1)?;
            self.folded.0.required(rows, &mut self.folded.1)?;
            for (column, portion, next) in [&mut self.functions, &mut self.flags] {
                *next = 0;
                column.read(rows, portion)?;
            }
            for (column, portion, next) in self.mappings.iter_mut().chain([&mut self.lines]) {
                *next = 0;
                column.read(rows, portion)?;
            }
            self.binaries.fill(rows)?;
            self.build_ids.fill(rows)?;
        }
        Ok(more)
    }

    /// Reads one row, which has one line of a location and the fields that all its rows share.
    fn row(&mut self) -> Result<usize, Fault> {
        let i = self.portions.take();
        let function = self.functions.1.take(i, &mut self.functions.2).map(|f| *f as u32);
        let line = self.lines.1.take(i, &mut self.lines.2).copied().unwrap_or(0);
        if let Some(function) = function {
            if u64::from(function) >= self.known {
                return Err(corrupt(self.columns.name(), "a line refers to a missing function"));
            }
            self.now.lines.push(Line { function, line });
        }
        let [start, limit, offset] =
            self.mappings.each_mut().map(|(_, portion, next)| portion.take(i, next).map(|n| *n as u64));
        self.now.mapping = start.map(|start| [start, limit.unwrap_or(0), offset.unwrap_or(0)]);
        self.now.flags = self.flags.1.take(i, &mut self.flags.2).map_or(0, |f| *f as u8);
        self.binaries.row(&self.columns, i)?;
        self.build_ids.row(&self.columns, i)?;
        self.now.filename.clone_from(&self.binaries.now);
        self.now.build_id.clone_from(&self.build_ids.now);
        Ok(i)
    }

    /// The current location. Function ids are those of this block.
    pub fn location(&self) -> LocationRow<'_> {
        let now = &self.now;
        let mapping = now.mapping.map(|[memory_start, memory_limit, file_offset]| MappingRow {
            filename: &now.filename,
            build_id: &now.build_id,
            memory_start,
            memory_limit,
            file_offset,
            flags: now.flags,
        });
        LocationRow { mapping, address: now.address, is_folded: now.is_folded, lines: &now.lines }
    }
}

/// Reads the nodes of the function tree in the order of their ids, starting at 1.
pub struct FnNodeReader {
    columns: Arc<Checked>,
    portions: Portions,
    deltas: (Column<Int32Type>, Decoded<i32>),
    functions: (Column<Int32Type>, Decoded<i32>),
    known: u64,
}

impl FnNodeReader {
    pub(super) fn new(of: &DatasetSource) -> Result<Self, Fault> {
        let (columns, rows) = (of.columns(Table::FnTree)?, of.range(Table::FnTree));
        let ints = |path| (Column::from(&columns, path, rows.start), Decoded::none());
        let (deltas, functions) = (ints("parent_delta"), ints("function_id"));
        Ok(FnNodeReader {
            deltas,
            functions,
            known: of.rows.functions.count,
            portions: Portions::of(rows, PORTION),
            columns,
        })
    }

    /// Returns the next node. The caller must check that its parent exists.
    pub fn advance(&mut self) -> Result<Option<FnNodeRow>, Fault> {
        let (more, fill) = self.portions.more();
        if let Some(rows) = fill {
            self.deltas.0.required(rows, &mut self.deltas.1)?;
            self.functions.0.required(rows, &mut self.functions.1)?;
        }
        if !more {
            return Ok(None);
        }
        let i = self.portions.take();
        let function = self.functions.1.values[i] as u32;
        if u64::from(function) >= self.known {
            return Err(corrupt(self.columns.name(), "a node refers to a missing function"));
        }
        Ok(Some(FnNodeRow { parent_delta: self.deltas.1.values[i] as u32, function }))
    }
}

/// Reads stacks in the order of their ids, starting at 1.
pub struct StackReader {
    columns: Arc<Checked>,
    portions: Portions,
    deltas: (Column<Int32Type>, Decoded<i32>),
    locations: (Column<Int32Type>, Decoded<i32>),
    fn_nodes: (Column<Int32Type>, Decoded<i32>),
    /// Number of function nodes, and of location rows, which limits the number of locations.
    known: (u64, u64),
}

impl StackReader {
    pub(super) fn new(of: &DatasetSource) -> Result<Self, Fault> {
        let (columns, rows) = (of.columns(Table::Stacktraces)?, of.range(Table::Stacktraces));
        let ints = |path| (Column::from(&columns, path, rows.start), Decoded::none());
        let (deltas, locations, fn_nodes) = (ints("parent_delta"), ints("location_id"), ints("fn_node_id"));
        let known = (of.rows.fn_tree.count, of.rows.locations.count);
        Ok(StackReader { deltas, locations, fn_nodes, known, portions: Portions::of(rows, PORTION), columns })
    }

    /// Returns the next stack. The caller must check that its parent exists.
    pub fn advance(&mut self) -> Result<Option<StackRow>, Fault> {
        let (more, fill) = self.portions.more();
        if let Some(rows) = fill {
            self.deltas.0.required(rows, &mut self.deltas.1)?;
            self.locations.0.required(rows, &mut self.locations.1)?;
            self.fn_nodes.0.required(rows, &mut self.fn_nodes.1)?;
        }
        if !more {
            return Ok(None);
        }
        let i = self.portions.take();
        let (location, fn_node) = (self.locations.1.values[i] as u32, self.fn_nodes.1.values[i] as u32);
        let beyond = |what: &str| corrupt(self.columns.name(), format_args!("a stack refers to a missing {what}"));
        if u64::from(fn_node) > self.known.0 {
            return Err(beyond("function node"));
        }
        if u64::from(location) >= self.known.1 {
            return Err(beyond("location"));
        }
        Ok(Some(StackRow { parent_delta: self.deltas.1.values[i] as u32, location, fn_node }))
    }
}

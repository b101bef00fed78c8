//! Merges the sorted functions of several sources.

use flamestore_block::read::source::{DatasetSource, FunctionReader};
use flamestore_block::write::stream::FunctionRow;
use flamestore_model::Fault;

use crate::merge::heap::Heap;
use crate::merge::ids::{Ids, IdsBuilder};
use crate::merge::used::Used;

struct Reader<'a> {
    source: &'a DatasetSource,
    rows: FunctionReader,
    used: &'a Used,
    id: u32,
    started: bool,
    functions: IdsBuilder,
    names: IdsBuilder,
}

/// Maps the old function ids of one source to new ones.
pub(crate) struct FunctionIds {
    pub(crate) functions: Ids,
    /// For each function, the new id of the first function with the same name.
    pub(crate) names: Ids,
}

/// Passes each distinct function that lines use to `to`. Adds a function for each name that only function nodes use.
pub(crate) fn merge(
    sources: &[DatasetSource],
    used: &[Used],
    new_ids: impl Fn() -> IdsBuilder,
    to: &mut dyn FnMut(FunctionRow<'_>) -> Result<(), Fault>,
) -> Result<Vec<FunctionIds>, Fault> {
    let mut readers = Vec::with_capacity(sources.len());
    let mut there = Vec::new();
    for (i, (source, used)) in (0u32..).zip(sources.iter().zip(used)) {
        let (functions, names) = (new_ids(), new_ids());
        let rows = source.functions()?;
        let mut reader = Reader { source, rows, used, id: 0, started: false, functions, names };
        if reader.next()? {
            there.push(i);
        }
        readers.push(reader);
    }
    let before = |readers: &[Reader<'_>], a: u32, b: u32| {
        (readers[a as usize].rows.row(), a) < (readers[b as usize].rows.row(), b)
    };
    let mut heap = Heap::of(there.into_iter(), |a, b| before(&readers, a, b));
    let mut group = Group::default();
    while let Some(i) = heap.first() {
        let reader = &mut readers[i as usize];
        let row = reader.rows.row();
        if !group.open || row.name != group.name {
            group.close(to)?;
            group.begin(row.name);
        }
        let (as_function, as_name) = (reader.used.functions.get(reader.id), reader.used.names.get(reader.id));
        group.is_wanted |= as_name;
        if as_function && (row.function.is_some() || !reader.used.is_all) {
            let (system_name, filename, start_line) =
                row.function.ok_or_else(|| reader.source.out_of_order("functions"))?;
            if !group.is_last(system_name, filename, start_line) {
                to(row)?;
                group.keep(system_name, filename, start_line)?;
            }
            reader.functions.push(group.next - 1)?;
        } else {
            reader.functions.skip()?;
        }
        reader.names.push(group.first)?;
        group.seen.take(&row);
        let there = reader.next()?;
        if there && reader.rows.row() <= group.seen.row() {
            return Err(reader.source.out_of_order("functions"));
        }
        heap.moved(there, |a, b| before(&readers, a, b));
    }
    group.close(to)?;
    let ids = readers
        .into_iter()
        .map(|reader| Ok(FunctionIds { functions: reader.functions.finish()?, names: reader.names.finish()? }));
    ids.collect()
}

impl Reader<'_> {
    /// Moves to the next used function.
    fn next(&mut self) -> Result<bool, Fault> {
        loop {
            self.id += u32::from(std::mem::replace(&mut self.started, true));
            if !self.rows.advance()? {
                return Ok(false);
            }
            if self.used.functions.get(self.id) || self.used.names.get(self.id) {
                return Ok(true);
            }
            self.functions.skip()?;
            self.names.skip()?;
        }
    }
}

/// An owned copy of a function, for comparisons.
#[derive(Default)]
struct OwnedFunction {
    name: String,
    is_function: bool,
    system_name: String,
    filename: String,
    start_line: i64,
}

impl OwnedFunction {
    fn take(&mut self, row: &FunctionRow<'_>) {
        row.name.clone_into(&mut self.name);
        self.is_function = row.function.is_some();
        if let Some((system_name, filename, start_line)) = row.function {
            system_name.clone_into(&mut self.system_name);
            filename.clone_into(&mut self.filename);
            self.start_line = start_line;
        }
    }

    fn row(&self) -> FunctionRow<'_> {
        let function = self.is_function.then_some((&*self.system_name, &*self.filename, self.start_line));
        FunctionRow { name: &self.name, function }
    }
}

/// The functions with the same name.
#[derive(Default)]
struct Group {
    open: bool,
    name: String,
    /// The id of the first function, even if it was not written yet.
    first: u32,
    /// The next id.
    next: u32,
    /// Whether a function node has the name.
    is_wanted: bool,
    /// The last function that was written.
    last: OwnedFunction,
    /// The last row that was read.
    seen: OwnedFunction,
}

impl Group {
    fn begin(&mut self, name: &str) {
        name.clone_into(&mut self.name);
        self.open = true;
        self.first = self.next;
        self.is_wanted = false;
        self.last.is_function = false;
    }

    fn is_last(&self, system_name: &str, filename: &str, start_line: i64) -> bool {
        let last = &self.last;
        last.is_function
            && (&*last.system_name, &*last.filename, last.start_line) == (system_name, filename, start_line)
    }

    fn keep(&mut self, system_name: &str, filename: &str, start_line: i64) -> Result<(), Fault> {
        system_name.clone_into(&mut self.last.system_name);
        filename.clone_into(&mut self.last.filename);
        self.last.start_line = start_line;
        self.last.is_function = true;
        self.count()
    }

    fn count(&mut self) -> Result<(), Fault> {
        let too_many = || Fault::internal("a service has more than 4294967295 functions in one block");
        self.next = self.next.checked_add(1).ok_or_else(too_many)?;
        Ok(())
    }

    /// Ends the group. If the name is used but has no used function, it is written without one.
    fn close(&mut self, to: &mut dyn FnMut(FunctionRow<'_>) -> Result<(), Fault>) -> Result<(), Fault> {
        if self.open && self.is_wanted && self.next == self.first {
            to(FunctionRow { name: &self.name, function: None })?;
            self.count()?;
        }
        self.open = false;
        Ok(())
    }
}

//! Reads and caches the symbols of a dataset. Flame graphs need only names, pprof needs everything.

use std::ops::Range;
use std::sync::Arc;

use flamestore_flamegraph::{NamesWithOrigins, TreeMerger, may_need_files, wanted_stacks};
use flamestore_model::{BuildId, Fault, StackFilter};
use flamestore_stacks::native::{UsedTables, may_have_addresses, unnamed_locations};
use flamestore_stacks::tables::{NO_MAPPING, ROOT};
use flamestore_stacks::{
    FRAME_RULES, FnTree, Function, Line, Location, Mapping, Reinterned, StackTree, Strings, Symbols,
    may_differ_by_process, reintern, sum_by_id,
};
use flamestore_tasks::{blocking, try_blocking};
use foldhash::fast::RandomState;
use futures::FutureExt;
use hashbrown::HashMap;
use parquet::data_type::ByteArray;

use crate::layout::Table;
use crate::read::Block;
use crate::read::batches::{contents, read_all};
use crate::read::cache::{CachedItem, Entry};
use crate::read::columns::Checked;
use crate::read::naming::NameSources;
use crate::read::sums::StackSums;
use crate::refusal::corrupt;

/// Maximum text size of one dataset, because string offsets have 32 bits.
pub const MAX_TEXT_BYTES: usize = u32::MAX as usize;

/// The names of a dataset's stacks.
pub(crate) enum StackNames {
    Plain(Arc<Symbols>),
    WithOrigins(Arc<NamesWithOrigins>),
    /// For a filter that needs files.
    All(Arc<AllSymbols>),
}

impl StackNames {
    pub(crate) fn add_to(&self, merger: &mut TreeMerger, sums: StackSums, filter: &StackFilter) {
        match self {
            _ if matches!(sums, StackSums::Nothing) => {}
            StackNames::WithOrigins(names) => merger.add_with_origins(names, &sums.listed(), filter),
            StackNames::Plain(symbols) => {
                let Some(values) = sums.by_stack() else { return };
                merger.add_stacks(symbols, values, filter);
            }
            StackNames::All(all) => {
                let Some(values) = sums.by_stack() else { return };
                merger.add_stacks(&all.symbols, all.translate(values), filter);
            }
        }
    }

    pub(crate) fn may_need_files(&self) -> bool {
        match self {
            StackNames::Plain(symbols) => may_need_files(&symbols.strings),
            StackNames::WithOrigins(_) | StackNames::All(_) => true,
        }
    }

    /// Returns whether the roll-up by function may have joined stacks that the query tells apart.
    pub(crate) fn splits_functions(&self) -> bool {
        match self {
            StackNames::Plain(_) => false,
            StackNames::WithOrigins(names) => names.has_namesakes(),
            StackNames::All(_) => true,
        }
    }
}

/// All symbols of a dataset.
pub(crate) struct AllSymbols {
    pub(crate) symbols: Symbols,
    /// The id in `symbols` of each stack of the block, if the symbols had to be interned again.
    stack_ids: Option<Vec<u32>>,
}

impl From<Reinterned> for AllSymbols {
    fn from(Reinterned { symbols, stack_ids }: Reinterned) -> Self {
        AllSymbols { symbols, stack_ids: Some(stack_ids) }
    }
}

impl AllSymbols {
    fn of(stored: Symbols, has_old_frames: bool) -> Result<Self, Fault> {
        Ok(match if has_old_frames { reintern(&stored)? } else { None } {
            None => AllSymbols { symbols: stored, stack_ids: None },
            Some(reinterned) => reinterned.into(),
        })
    }

    pub(crate) fn bytes(&self) -> usize {
        self.symbols.bytes() + self.stack_ids.as_deref().map_or(0, size_of_val)
    }

    /// Converts values by stack of the block to values by stack of `symbols`.
    pub(crate) fn translate(&self, values: Vec<i64>) -> Vec<i64> {
        let Some(ids) = &self.stack_ids else { return values };
        sum_by_id(ids.iter().copied(), &values, self.symbols.stacks.parent.len())
    }

    /// Returns for each stack of the block whether it matches a filter.
    pub(crate) fn wanted_stacks(&self, filter: &StackFilter) -> Vec<bool> {
        let wanted = wanted_stacks(&self.symbols, filter);
        let Some(ids) = &self.stack_ids else { return wanted };
        ids.iter().map(|id| wanted[*id as usize]).collect()
    }

    /// Returns the names with their origins, by stack of the block.
    fn names_with_origins(&self, service: &str) -> NamesWithOrigins {
        let names = NamesWithOrigins::new(&self.symbols, service);
        match &self.stack_ids {
            Some(ids) => names.renumbered(ids),
            None => names,
        }
    }

    /// Keeps what flame graphs need, by stack of the block.
    fn into_names(self) -> Symbols {
        let Symbols { strings, fn_tree, stacks: StackTree { mut fn_node, .. }, .. } = self.symbols;
        if let Some(ids) = self.stack_ids {
            fn_node = ids.into_iter().map(|id| fn_node[id as usize]).collect();
        }
        Symbols { strings, fn_tree, stacks: StackTree { fn_node, ..StackTree::default() }, ..Symbols::default() }
    }
}

impl Block {
    /// Returns the names of each dataset for a flame graph. Datasets must be in ascending order, here and below.
    pub(crate) async fn names_of(&self, datasets: &[usize]) -> Result<Vec<StackNames>, Fault> {
        Ok(self.plain_names_of(datasets).await?.into_iter().map(StackNames::Plain).collect())
    }

    /// Like [`Block::names_of`], without the cache.
    pub(crate) async fn uncached_names_of(&self, datasets: &[usize]) -> Result<Vec<StackNames>, Fault> {
        let loaded = self.load_names(datasets).await?;
        self.record_sources(&loaded.iter().map(|(_, sources)| sources).collect::<Vec<_>>()).await?;
        Ok(loaded.into_iter().map(|(names, _)| StackNames::Plain(Arc::new(names))).collect())
    }

    /// Returns `strings`, `fn_tree` and `stacks.fn_node` of each dataset.
    pub(crate) async fn plain_names_of(&self, datasets: &[usize]) -> Result<Vec<Arc<Symbols>>, Fault> {
        let load = async |missing: Vec<usize>| {
            let names = self.load_names(&missing).await?;
            Ok(names.into_iter().map(|(names, sources)| Entry::Names(Arc::new(names), sources)).collect())
        };
        let entries =
            self.cached_symbols(datasets, |i| CachedItem::Names(i as u32), |missing| Box::pin(load(missing))).await?;
        contents(entries, |entry| if let Entry::Names(names, _) = entry { Some(names) } else { None })
    }

    /// Returns the names of each dataset with their origins.
    pub(crate) async fn names_with_origins_of(&self, datasets: &[usize]) -> Result<Vec<StackNames>, Fault> {
        let load = async |missing: Vec<usize>| {
            let symbols = self.load_all(&missing, std::convert::identity).await?;
            let meta = self.meta.clone();
            let entry = move |(dataset, (all, sources)): (usize, (AllSymbols, NameSources))| {
                Entry::NamesWithOrigins(Arc::new(all.names_with_origins(&meta.datasets[dataset].service_name)), sources)
            };
            blocking(move || missing.into_iter().zip(symbols).map(entry).collect()).await
        };
        let item = |dataset: usize| CachedItem::NamesWithOrigins(dataset as u32);
        contents(self.cached_symbols(datasets, item, |missing| Box::pin(load(missing))).await?, |entry| match entry {
            Entry::NamesWithOrigins(names, _) => Some(StackNames::WithOrigins(names)),
            _ => None,
        })
    }

    pub(crate) async fn names_with_files_of(&self, datasets: &[usize]) -> Result<Vec<StackNames>, Fault> {
        Ok(self.symbols_of(datasets).await?.into_iter().map(StackNames::All).collect())
    }

    pub(crate) async fn symbols_of(&self, datasets: &[usize]) -> Result<Vec<Arc<AllSymbols>>, Fault> {
        Ok(self.symbols_with_sources(datasets).await?.into_iter().map(|(symbols, _)| symbols).collect())
    }

    pub(crate) async fn symbols_with_sources(
        &self,
        datasets: &[usize],
    ) -> Result<Vec<(Arc<AllSymbols>, NameSources)>, Fault> {
        let load = async |missing: Vec<usize>| {
            let symbols = self.load_all(&missing, Arc::new).await?;
            Ok(symbols.into_iter().map(|(symbols, sources)| Entry::Symbols(symbols, sources)).collect())
        };
        let entries =
            self.cached_symbols(datasets, |i| CachedItem::Symbols(i as u32), |missing| Box::pin(load(missing))).await?;
        contents(
            entries,
            |entry| if let Entry::Symbols(symbols, sources) = entry { Some((symbols, sources)) } else { None },
        )
    }

    /// The number of stack ids of a dataset: the root and one for each row.
    pub(crate) fn stack_count(&self, dataset: usize) -> Result<usize, Fault> {
        let rows = self.dataset(dataset)?.rows.stacktraces.count;
        usize::try_from(rows).map(|n| n + 1).map_err(|e| Fault::internal("a block has too many stacks").caused_by(e))
    }

    fn has_old_frames(&self) -> bool {
        self.meta.frame_rules < FRAME_RULES
    }

    /// Reads the names of each dataset. It needs all symbols if they may have parts that differ between processes, or
    /// if they are addresses with a lookup table.
    async fn load_names(&self, datasets: &[usize]) -> Result<Vec<(Symbols, NameSources)>, Fault> {
        let has_old_frames = self.has_old_frames();
        let stable = move |names: Symbols| {
            if has_old_frames && may_differ_by_process(&names.strings) {
                return Ok(None);
            }
            let tables = may_have_addresses(&names.strings).then(UsedTables::of_unread_builds).unwrap_or_default();
            Ok(Some((names, NameSources::from(tables))))
        };
        let mut names = self.load_symbols(datasets, false, stable).await?;
        Box::pin(self.check_builds(datasets, &mut names)).await?;
        let missing: Vec<usize> =
            datasets.iter().zip(&names).filter(|(_, names)| names.is_none()).map(|(dataset, _)| *dataset).collect();
        let mut others = Vec::new();
        if !missing.is_empty() {
            others = Box::pin(self.load_all(&missing, AllSymbols::into_names)).await?;
        }
        let mut others = others.into_iter();
        Ok(names.into_iter().filter_map(|names| names.or_else(|| others.next())).collect())
    }

    /// If the tenant has lookup tables, finds the builds of names that are addresses. Removes the names of datasets with
    /// a table.
    async fn check_builds(
        &self,
        datasets: &[usize],
        names: &mut [Option<(Symbols, NameSources)>],
    ) -> Result<(), Fault> {
        let has_addresses = |at: &usize| names[*at].as_ref().is_some_and(|(_, sources)| !sources.tables.is_empty());
        let positions: Vec<usize> = (0..names.len()).filter(has_addresses).collect();
        if positions.is_empty() {
            return Ok(());
        }
        let Some(symbolizer) = self.symbolizer().await else { return Ok(()) };
        let with_addresses: Vec<usize> = positions.iter().map(|at| datasets[*at]).collect();
        let builds = self.load_builds(&with_addresses).await?;
        for (at, builds) in positions.into_iter().zip(builds) {
            let tables = UsedTables::of(&builds, Some(symbolizer));
            names[at] = names[at].take().filter(|_| !tables.has_table()).map(|(names, _)| (names, tables.into()));
        }
        Ok(())
    }

    /// Reads all symbols of each dataset, adds the names of native code, and converts them.
    async fn load_all<T: Send + 'static>(
        &self,
        datasets: &[usize],
        convert: fn(AllSymbols) -> T,
    ) -> Result<Vec<(T, NameSources)>, Fault> {
        let has_old_frames = self.has_old_frames();
        let check = move |stored: Symbols| {
            let builds: Vec<BuildId> = unnamed_locations(&stored, 0).into_keys().collect();
            Ok(match builds.is_empty() {
                true => Loaded::Complete(convert(AllSymbols::of(stored, has_old_frames)?)),
                false => Loaded::Unnamed(Arc::new(stored), builds),
            })
        };
        let mut each = Vec::with_capacity(datasets.len());
        for loaded in self.load_symbols(datasets, true, check).await? {
            each.push(self.complete(loaded, convert).map(|done| done.map(|one| vec![one])).boxed());
        }
        read_all(each).await
    }

    async fn complete<T: Send + 'static>(
        &self,
        loaded: Loaded<T>,
        convert: fn(AllSymbols) -> T,
    ) -> Result<(T, NameSources), Fault> {
        let (stored, builds) = match loaded {
            Loaded::Complete(symbols) => return Ok((symbols, NameSources::default())),
            Loaded::Unnamed(stored, builds) => (stored, builds),
        };
        let symbolizer = self.symbolizer().await;
        let mut tables = UsedTables::of(&builds, symbolizer);
        if let Some(naming) = &self.naming
            && tables.has_table()
        {
            if let Some((named, sources)) = naming.name(stored.clone()).await {
                return blocking(move || (convert(named.into()), sources)).await;
            }
            tables = UsedTables::failed();
        }
        let has_old_frames = self.has_old_frames();
        try_blocking(move || {
            Ok((convert(AllSymbols::of(Arc::unwrap_or_clone(stored), has_old_frames)?), tables.into()))
        })
        .await
    }
}

/// The symbols of a dataset after they are read.
enum Loaded<T> {
    Complete(T),
    /// With the builds of the locations without lines.
    Unnamed(Arc<Symbols>, Vec<BuildId>),
}

/// Rows of the symbols of one dataset.
struct SymbolRows {
    stacks: Range<u64>,
    nodes: Range<u64>,
    functions: Range<u64>,
    locations: Range<u64>,
}

impl Block {
    /// Reads the symbols of each dataset, all or only the names, and converts them.
    async fn load_symbols<T: Send + 'static>(
        &self,
        datasets: &[usize],
        all: bool,
        convert: impl Fn(Symbols) -> Result<T, Fault> + Send + 'static,
    ) -> Result<Vec<T>, Fault> {
        let rows = datasets.iter().map(|i| {
            let rows = self.dataset(*i)?.rows;
            Ok::<_, Fault>(SymbolRows {
                stacks: rows.stacktraces.range(),
                nodes: rows.fn_tree.range(),
                functions: rows.functions.range(),
                locations: rows.locations.range(),
            })
        });
        let rows = rows.collect::<Result<Vec<_>, Fault>>()?;
        let each = |of: fn(&SymbolRows) -> &Range<u64>| rows.iter().map(|rows| of(rows).clone()).collect::<Vec<_>>();
        let (stacks, nodes, functions, locations) =
            (each(|r| &r.stacks), each(|r| &r.nodes), each(|r| &r.functions), each(|r| &r.locations));
        let stack_paths = if all { &["parent_delta", "location_id", "fn_node_id"][..] } else { &["fn_node_id"] };
        let function_paths = if all { &["name", "system_name", "filename", "start_line"][..] } else { &["name"] };
        let (stack_columns, node_columns, function_columns, location_columns) = futures::try_join!(
            self.columns(Table::Stacktraces, stack_paths, &stacks),
            self.columns(Table::FnTree, &["parent_delta", "function_id"], &nodes),
            self.columns(Table::Functions, function_paths, &functions),
            async {
                match all {
                    true => self.columns(Table::Locations, &LOCATION_PATHS, &locations).await.map(Some),
                    false => Ok(None),
                }
            }
        )?;
        try_blocking(move || {
            let function_columns = function_columns.check()?;
            let node_columns = node_columns.check()?;
            let stack_columns = stack_columns.check()?;
            let location_columns = location_columns.map(|columns| columns.check()).transpose()?;
            let decoded = rows.into_iter().map(|SymbolRows { stacks, nodes, functions, locations }| {
                let mut out = Symbols::default();
                let mut names = Names::new();
                let by_row = read_functions(&function_columns, functions, all, &mut names, &mut out)?;
                read_fn_tree(&node_columns, nodes, &by_row, &mut out)?;
                if let Some(columns) = &location_columns {
                    read_locations(columns, locations, &mut names, &mut out)?;
                }
                out.strings = names.strings;
                read_stacks(&stack_columns, stacks, all, &mut out)?;
                convert(out)
            });
            decoded.collect()
        })
        .await
    }
}

/// Interns strings.
struct Names {
    strings: Strings,
    known: HashMap<Vec<u8>, u32, RandomState>,
    text_bytes: usize,
}

impl Names {
    fn new() -> Self {
        Names { strings: Strings::default(), known: HashMap::from_iter([(Vec::new(), 0)]), text_bytes: 0 }
    }

    fn id(&mut self, columns: &Checked, bytes: &ByteArray) -> Result<u32, Fault> {
        if let Some(id) = self.known.get(bytes.data()) {
            return Ok(*id);
        }
        let text = columns.text(bytes)?;
        self.text_bytes += text.len();
        if self.text_bytes > MAX_TEXT_BYTES {
            return Err(corrupt(columns.name(), "one dataset has more than 4 GiB of names"));
        }
        let id = self.strings.push(text);
        self.known.insert(bytes.data().to_vec(), id);
        Ok(id)
    }

    /// Null becomes the empty string.
    fn id_or_empty(&mut self, columns: &Checked, bytes: Option<&ByteArray>) -> Result<u32, Fault> {
        bytes.map_or(Ok(0), |bytes| self.id(columns, bytes))
    }
}

/// Returns the name of each row. Also fills `functions` if `all` is set.
fn read_functions(
    columns: &Checked,
    rows: Range<u64>,
    all: bool,
    names: &mut Names,
    out: &mut Symbols,
) -> Result<Vec<u32>, Fault> {
    let rows = std::slice::from_ref(&rows);
    let mut by_row = Vec::new();
    for name in columns.texts("name", rows)?.values {
        by_row.push(names.id(columns, &name)?);
    }
    if !all {
        return Ok(by_row);
    }
    let system_names = columns.texts("system_name", rows)?.optional();
    let filenames = columns.texts("filename", rows)?.optional();
    let start_lines = columns.i64s("start_line", rows)?;
    for (i, name) in by_row.iter().enumerate() {
        let system_name = match &system_names[i] {
            Some(text) => names.id(columns, text)?,
            None => *name,
        };
        let filename = names.id_or_empty(columns, filenames[i].as_ref())?;
        out.functions.push(Function { name: *name, system_name, filename, start_line: start_lines[i] });
    }
    Ok(by_row)
}

fn read_fn_tree(columns: &Checked, rows: Range<u64>, functions: &[u32], out: &mut Symbols) -> Result<(), Fault> {
    let rows = std::slice::from_ref(&rows);
    let FnTree { parent, name } = &mut out.fn_tree;
    read_parents(columns, rows, parent)?;
    for function in columns.u32s("function_id", rows)? {
        let known = functions.get(function as u32 as usize);
        name.push(*known.ok_or_else(|| corrupt(columns.name(), "a node refers to a missing function"))?);
    }
    Ok(())
}

fn read_stacks(columns: &Checked, rows: Range<u64>, all: bool, out: &mut Symbols) -> Result<(), Fault> {
    let rows = std::slice::from_ref(&rows);
    let StackTree { parent, location, fn_node } = &mut out.stacks;
    let beyond = |item: &str| corrupt(columns.name(), format_args!("a stack refers to a missing {item}"));
    for node in columns.u32s("fn_node_id", rows)? {
        let node = node as u32;
        if node as usize >= out.fn_tree.parent.len() {
            return Err(beyond("function node"));
        }
        fn_node.push(node);
    }
    if all {
        read_parents(columns, rows, parent)?;
        for id in columns.u32s("location_id", rows)? {
            let id = id as u32;
            if id as usize >= out.locations.len() {
                return Err(beyond("location"));
            }
            location.push(id);
        }
    }
    Ok(())
}

/// Reads the parents of the nodes from 1 on. Each is `parent_delta` rows before its child.
pub fn read_parents(columns: &Checked, rows: &[Range<u64>], parent: &mut Vec<u32>) -> Result<(), Fault> {
    for (id, delta) in (1u32..).zip(columns.u32s("parent_delta", rows)?) {
        let up = id.checked_sub(delta as u32).filter(|up| *up < id);
        parent.push(up.ok_or_else(|| corrupt(columns.name(), "a node has an invalid parent"))?);
    }
    debug_assert_eq!(parent.first(), Some(&ROOT));
    Ok(())
}

const LOCATION_PATHS: [&str; 11] = [
    "location_id",
    "address",
    "is_folded",
    "function_id",
    "line",
    "binary",
    "build_id",
    "mapping_start",
    "mapping_limit",
    "mapping_offset",
    "mapping_flags",
];

fn read_locations(columns: &Checked, rows: Range<u64>, names: &mut Names, out: &mut Symbols) -> Result<(), Fault> {
    let rows = std::slice::from_ref(&rows);
    let ids = columns.u32s("location_id", rows)?;
    let address = columns.i64s("address", rows)?;
    let is_folded = columns.bools("is_folded", rows)?;
    let function = columns.optional_u32s("function_id", rows)?;
    let line = columns.optional_i64s("line", rows)?;
    let binary = columns.texts("binary", rows)?.optional();
    let build_id = columns.texts("build_id", rows)?.optional();
    let start = columns.optional_i64s("mapping_start", rows)?;
    let limit = columns.optional_i64s("mapping_limit", rows)?;
    let offset = columns.optional_i64s("mapping_offset", rows)?;
    let flags = columns.optional_u32s("mapping_flags", rows)?;

    let mut known: HashMap<Mapping, u32, RandomState> = HashMap::default();
    for i in 0..ids.len() {
        if let Some(function) = function[i] {
            let function = function as u32;
            if function as usize >= out.functions.len() {
                return Err(corrupt(columns.name(), "a line refers to a missing function"));
            }
            out.lines.push(Line { function, line: line[i].unwrap_or(0) });
        }
        let end_line = out.lines.len() as u32;
        let id = ids[i] as u32 as usize;
        if id + 1 == out.locations.len() {
            if let Some(open) = out.locations.last_mut() {
                open.end_line = end_line;
            }
            continue;
        }
        if id != out.locations.len() {
            return Err(corrupt(columns.name(), "location ids are not consecutive"));
        }
        let mapping = match start[i] {
            None => NO_MAPPING,
            Some(start) => {
                let mapping = Mapping {
                    memory_start: start as u64,
                    memory_limit: limit[i].unwrap_or(0) as u64,
                    file_offset: offset[i].unwrap_or(0) as u64,
                    filename: names.id_or_empty(columns, binary[i].as_ref())?,
                    build_id: names.id_or_empty(columns, build_id[i].as_ref())?,
                    flags: flags[i].unwrap_or(0) as u8,
                };
                let next = out.mappings.len() as u32;
                let id = *known.entry(mapping).or_insert(next);
                if id == next {
                    out.mappings.push(mapping);
                }
                id
            }
        };
        let first_line = end_line - u32::from(function[i].is_some());
        let (address, is_folded) = (address[i] as u64, is_folded[i]);
        out.locations.push(Location { mapping, address, is_folded, first_line, end_line });
    }
    Ok(())
}

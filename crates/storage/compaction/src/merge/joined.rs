//! Merges the rows of one service from several blocks, table by table.

use flamestore_block::read::source::DatasetSource;
use flamestore_block::write::stream::{
    DatasetStream, FnNodeRow, FunctionRow, LocationRow, Pass, ProfileSink, StackRow,
};
use flamestore_memory::Scratch;
use flamestore_model::Fault;

use super::functions::{self, FunctionIds};
use super::ids::{Ids, IdsBuilder};
use super::memory::{self, Memory};
use super::tree::{self, Branch, Node};
use super::used::Used;
use super::{locations, profiles};

/// The merged rows of one service from several blocks. Tables per source exist only from their creation until their
/// last use.
pub(super) struct Joined {
    service: String,
    sources: Vec<DatasetSource>,
    /// The sources whose pages are not kept for the next service, because memory is short.
    without_kept_pages: Vec<DatasetSource>,
    used: Vec<Used>,
    functions: Vec<FunctionIds>,
    locations: Vec<Ids>,
    fn_nodes: Vec<Ids>,
    stacks: Vec<Ids>,
    spill: Scratch,
    memory: Memory,
}

impl Joined {
    /// Each source says whether its pages are kept for the next service.
    pub(super) fn of(service: &str, sources: Vec<(DatasetSource, bool)>, spill: &Scratch, memory: &Memory) -> Self {
        Joined {
            service: service.to_owned(),
            without_kept_pages: sources.iter().filter(|(_, keeps)| !keeps).map(|(source, _)| source.clone()).collect(),
            sources: sources.into_iter().map(|(source, _)| source).collect(),
            used: Vec::new(),
            functions: Vec::new(),
            locations: Vec::new(),
            fn_nodes: Vec::new(),
            stacks: Vec::new(),
            spill: spill.clone(),
            memory: memory.clone(),
        }
    }

    fn drop_pages(&self) {
        self.without_kept_pages.iter().for_each(DatasetSource::drop_pages);
    }

    /// Reads all profiles to find the symbols that they use.
    fn survey(&mut self, to: &mut dyn ProfileSink) -> Result<(), Fault> {
        self.used = self.sources.iter().map(|source| Used::none(source, &self.memory)).collect();
        let (used, mut kept) = (&mut self.used, vec![0; self.sources.len()]);
        let mut mark = |source: usize, old: &[u32], new: &mut Vec<u32>| {
            kept[source] += 1;
            old.iter().for_each(|stack| used[source].stacks.set(*stack));
            new.extend_from_slice(old);
            Ok(())
        };
        profiles::walk(&self.sources, &self.memory, Some(&mut mark), to)?;
        for ((source, used), kept) in self.sources.iter().zip(&mut self.used).zip(kept) {
            self.memory.check_cancelled()?;
            if kept == source.rows().profiles.count {
                used.set_all();
            } else {
                used.complete(source)?;
                self.without_kept_pages.iter().for_each(DatasetSource::drop_pages);
            }
        }
        Ok(())
    }

    /// Counts the memory for reading a table of all sources until the result is dropped.
    fn reading(&self) -> memory::CountedMemory {
        self.drop_pages();
        let bytes: u64 = self.sources.iter().map(|source| memory::reader_bytes(source.meta(), source.rows())).sum();
        self.memory.hold(usize::try_from(bytes).unwrap_or(usize::MAX))
    }
}

impl DatasetStream for Joined {
    fn service_name(&self) -> &str {
        &self.service
    }

    fn profiles(&mut self, pass: Pass, to: &mut dyn ProfileSink) -> Result<(), Fault> {
        let _reading = self.reading();
        match pass {
            Pass::Survey => self.survey(to)?,
            Pass::Ids => profiles::walk(&self.sources, &self.memory, None, to)?,
            Pass::Write => {
                let ids = &mut self.stacks;
                let mut translate = |source: usize, old: &[u32], new: &mut Vec<u32>| {
                    let ids = &mut ids[source];
                    old.iter().try_for_each(|stack| ids.get(*stack).map(|id| new.push(id)))
                };
                profiles::walk(&self.sources, &self.memory, Some(&mut translate), to)?;
                self.stacks = Vec::new();
            }
        }
        self.drop_pages();
        Ok(())
    }

    fn functions(&mut self, to: &mut dyn FnMut(FunctionRow<'_>) -> Result<(), Fault>) -> Result<(), Fault> {
        let _reading = self.reading();
        let new_ids = || IdsBuilder::new(&self.spill, &self.memory);
        self.functions = functions::merge(&self.sources, &self.used, new_ids, to)?;
        Ok(())
    }

    fn locations(&mut self, to: &mut dyn FnMut(LocationRow<'_>) -> Result<(), Fault>) -> Result<(), Fault> {
        let _reading = self.reading();
        let new_ids = || IdsBuilder::new(&self.spill, &self.memory);
        let functions = self.functions.iter_mut().map(|ids| &mut ids.functions);
        self.locations = locations::merge(&self.sources, &self.used, functions, new_ids, to)?;
        Ok(())
    }

    fn fn_nodes(&mut self, to: &mut dyn FnMut(FnNodeRow) -> Result<(), Fault>) -> Result<(), Fault> {
        let _reading = self.reading();
        let mut branches = Vec::with_capacity(self.sources.len());
        for ((source, used), ids) in self.sources.iter().zip(&self.used).zip(&mut self.functions) {
            let mut rows = source.fn_nodes()?;
            branches.push(Branch {
                source,
                what: "function nodes",
                read: Box::new(move || {
                    let row = rows.advance()?;
                    Ok(row.map(|row| Node { parent_delta: row.parent_delta, key: row.function, payload: 0 }))
                }),
                translate: Box::new(move |node| Ok((ids.names.get(node.key)?, 0))),
                used: &used.fn_nodes,
                ids: IdsBuilder::new(&self.spill, &self.memory),
            });
        }
        self.fn_nodes =
            tree::merge(branches, &mut |parent_delta, function, _| to(FnNodeRow { parent_delta, function }))?;
        self.functions = Vec::new();
        Ok(())
    }

    fn stacks(&mut self, to: &mut dyn FnMut(StackRow) -> Result<(), Fault>) -> Result<(), Fault> {
        let _reading = self.reading();
        let mut branches = Vec::with_capacity(self.sources.len());
        let ids = self.locations.iter_mut().zip(&mut self.fn_nodes);
        for ((source, used), (locations, fn_nodes)) in self.sources.iter().zip(&self.used).zip(ids) {
            let mut rows = source.stacks()?;
            branches.push(Branch {
                source,
                what: "stacks",
                read: Box::new(move || {
                    let row = rows.advance()?;
                    Ok(row.map(|row| Node { parent_delta: row.parent_delta, key: row.location, payload: row.fn_node }))
                }),
                translate: Box::new(move |node| Ok((locations.get(node.key)?, fn_nodes.get(node.payload)?))),
                used: &used.stacks,
                ids: IdsBuilder::new(&self.spill, &self.memory),
            });
        }
        let memory = &self.memory;
        let mut given = 0u64;
        self.stacks = tree::merge(branches, &mut |parent_delta, location, fn_node| {
            given += 1;
            if given.is_multiple_of(1 << 16) {
                memory.check_cancelled()?;
            }
            to(StackRow { parent_delta, location, fn_node })
        })?;
        self.used = Vec::new();
        self.locations = Vec::new();
        self.fn_nodes = Vec::new();
        Ok(())
    }
}

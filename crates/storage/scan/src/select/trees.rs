//! Merges trees for flame graphs. Trees that exceed the memory limit are written to sorted files (runs), which are
//! merged at the end. So a result can have any size.

use std::io;
use std::sync::Arc;

use flamestore_block::Block;
use flamestore_flamegraph::may_need_files;
use flamestore_flamegraph::runs::{heaviest, merge_runs};
use flamestore_flamegraph::{Tree, TreeMerger};
use flamestore_head::DatasetHead;
use flamestore_memory::{Scratch, ScratchFile};
use flamestore_model::{Fault, Select};
use flamestore_stacks::{Reinterner, sum_by_id};

use crate::naming::SharedHead;
use crate::results::canonical_query;
use crate::select::Gather;
use crate::select::batch::PlacedQuery;
use crate::select::memory::{Bounds, Costs};

/// Maximum number of runs. Before another one is written, they are merged into one.
const MAX_RUNS: usize = 32;

/// The sum of several trees, in memory and in runs.
#[derive(Default)]
pub(crate) struct TreeSum {
    merger: TreeMerger,
    runs: Vec<Arc<ScratchFile>>,
}

pub(crate) struct TreePart {
    tree: Tree,
    runs: Vec<Arc<ScratchFile>>,
}

impl TreeSum {
    pub(super) fn is_in_memory(&self) -> bool {
        self.runs.is_empty()
    }

    /// Returns the merged tree. If it does not fit into memory, returns only the nodes with the largest totals.
    pub(super) fn finish(mut self, bounds: &Bounds) -> Result<Tree, Fault> {
        if self.runs.is_empty() {
            return Ok(self.merger.finish());
        }
        if !self.merger.is_empty() {
            let tree = std::mem::take(&mut self.merger).finish();
            self.runs.push(write(&bounds.scratch, &tree)?);
        }
        let runs = || Ok(self.runs.iter().map(ScratchFile::reader).collect());
        heaviest(runs, bounds.max_bytes / 2).map_err(unusable)
    }

    fn spill(&mut self, scratch: &Scratch) -> Result<(), Fault> {
        let tree = std::mem::take(&mut self.merger).finish();
        self.runs.push(write(scratch, &tree)?);
        drop(tree);
        if self.runs.len() >= MAX_RUNS {
            let readers: Vec<_> = self.runs.iter().map(ScratchFile::reader).collect();
            self.runs = vec![scratch.write(|to| merge_runs(readers, to)).map_err(unusable)?];
        }
        Ok(())
    }
}

fn write(scratch: &Scratch, tree: &Tree) -> Result<Arc<ScratchFile>, Fault> {
    scratch.write(|to| tree.write_run(to)).map_err(unusable)
}

fn unusable(e: io::Error) -> Fault {
    Fault::unavailable(
        "the answer does not fit into memory, and the folder pyroscopedb.data_path takes no files for the rest of it: is the disk \
         full?",
    )
    .caused_by(e)
}

impl Gather for TreeSum {
    type Query = PlacedQuery;
    type Part = TreePart;

    fn costs(PlacedQuery { query, .. }: &PlacedQuery) -> Costs {
        Costs::of_tree(query.needs_files())
    }

    fn select(PlacedQuery { query, .. }: &PlacedQuery) -> &Select {
        &query.select
    }

    fn canonical_query(PlacedQuery { query, .. }: &PlacedQuery) -> Option<String> {
        canonical_query("tree", query)
    }

    fn empty() -> Self {
        Self::default()
    }

    fn add_head(&mut self, PlacedQuery { query, .. }: &PlacedQuery, head: &DatasetHead) {
        head.add_tree(query, &mut self.merger);
    }

    fn uses_names(_: &PlacedQuery) -> bool {
        true
    }

    fn add_named_head(&mut self, PlacedQuery { query, .. }: &PlacedQuery, head: &SharedHead, names: &Reinterner) {
        let Some(sums) = head.read().sums_of_stacks(&query.select, names.stack_ids().len()) else { return };
        let symbols = names.symbols();
        let sums = sum_by_id(names.stack_ids().iter().copied(), &sums, symbols.stacks.parent.len());
        if query.origins || (query.files && may_need_files(&symbols.strings)) {
            let service = head.read().service().to_owned();
            self.merger.find_origins_and_add(symbols, &service, &sums, &query.stacks);
        } else {
            self.merger.add_stacks(symbols, sums, &query.stacks);
        }
    }

    async fn of_block(placed: &PlacedQuery, block: &Block) -> Result<Self, Fault> {
        let mut sum = TreeSum::default();
        block.add_tree_at(&placed.query, placed.place(), &mut sum.merger).await?;
        Ok(sum)
    }

    fn add(&mut self, part: Arc<TreePart>) {
        self.runs.extend_from_slice(&part.runs);
        if !self.merger.is_empty() {
            self.merger.add_tree(&part.tree);
            return;
        }
        self.merger = match Arc::try_unwrap(part) {
            Ok(part) => part.tree.into(),
            Err(cached) => cached.tree.clone().into(),
        };
    }

    fn into_part(self) -> TreePart {
        let TreeSum { merger, runs } = self;
        let mut tree = merger.finish();
        tree.shrink_to_fit();
        TreePart { tree, runs }
    }

    fn part_bytes(part: &TreePart) -> usize {
        // Results with runs are never cached.
        if part.runs.is_empty() { part.tree.bytes() } else { usize::MAX }
    }

    fn bytes(&self) -> usize {
        self.merger.bytes()
    }

    fn keep_within(&mut self, bounds: &Bounds) -> Result<(), Fault> {
        if bounds.is_large(self.bytes()) { self.spill(&bounds.scratch) } else { Ok(()) }
    }
}

//! Writes tree.parquet and tree_names.parquet of a day.

use flamestore_block::tables::{Encoded, TableWriter};
use flamestore_flamegraph::OrderedTree;
use flamestore_flamegraph::summary::TreeRows;
use flamestore_memory::Scratch;
use flamestore_model::Fault;
use parquet::data_type::ByteArray;

use super::next_row;
use crate::layout::Table;

pub(super) struct TreeWriter {
    nodes: TableWriter,
    names: TableWriter,
    /// Those of the last tree.
    rows: TreeRows,
}

impl TreeWriter {
    pub(super) fn new(spill: &Scratch) -> Result<Self, Fault> {
        let (nodes, names) = (Table::TREE.writer(spill)?, Table::TREE_NAMES.writer(spill)?);
        Ok(TreeWriter { nodes, names, rows: TreeRows::default() })
    }

    /// The root and the empty name get no row.
    pub(super) fn add(&mut self, key: &[ByteArray; 2], tree: &OrderedTree) -> Result<TreeRows, Fault> {
        self.nodes.dataset()?;
        for (node, value) in tree.values.iter().enumerate().skip(1) {
            let row = next_row(&mut self.nodes, key)?;
            row.u32(2, node as u32 - tree.nodes.parent[node]);
            row.u32(3, tree.nodes.name[node]);
            row.i64(4, *value);
            row.rows(1)?;
        }
        self.names.dataset()?;
        for name in 1..tree.names.len() as u32 {
            let row = next_row(&mut self.names, key)?;
            row.text(2, &tree.names.get(name).into());
            row.rows(1)?;
        }
        let TreeRows { nodes, names } = &self.rows;
        let nodes = nodes.end..nodes.end + tree.values.len() as u64 - 1;
        self.rows = TreeRows { nodes, names: names.end..names.end + tree.names.len() as u64 - 1 };
        Ok(self.rows.clone())
    }

    pub(super) fn finish(self) -> Result<[(&'static str, Encoded); 2], Fault> {
        Ok([(Table::TREE.file(), self.nodes.finish()?), (Table::TREE_NAMES.file(), self.names.finish()?)])
    }
}

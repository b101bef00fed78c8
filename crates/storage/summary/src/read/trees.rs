//! Reads the trees of a day.

use std::slice;

use flamestore_block::tables::{Checked, Columns, MAX_TEXT_BYTES, corrupt, read_parents};
use flamestore_flamegraph::OrderedTree;
use flamestore_flamegraph::summary::TreeRows;
use flamestore_model::Fault;

use super::SummaryReader;
use crate::layout::Table;

/// Fetched rows of trees.
pub struct EncodedTrees {
    nodes: Columns,
    names: Columns,
    trees: Vec<TreeRows>,
}

impl SummaryReader {
    /// Fetches some trees, which must be in their stored order.
    pub async fn trees(&self, trees: Vec<TreeRows>) -> Result<EncodedTrees, Fault> {
        let (nodes, names): (Vec<_>, Vec<_>) =
            trees.iter().map(|rows| (rows.nodes.clone(), rows.names.clone())).unzip();
        let (nodes, names) = futures::try_join!(
            Box::pin(self.files.columns(Table::TREE.file(), &["parent_delta", "name_id", "value"], &nodes)),
            Box::pin(self.files.columns(Table::TREE_NAMES.file(), &["name"], &names))
        )?;
        Ok(EncodedTrees { nodes, names, trees })
    }
}

impl EncodedTrees {
    /// It blocks.
    pub fn decode(self, found: &mut dyn FnMut(OrderedTree) -> Result<(), Fault>) -> Result<(), Fault> {
        let (nodes, names) = (self.nodes.check()?, self.names.check()?);
        self.trees.iter().try_for_each(|rows| found(decode(&nodes, &names, rows)?))
    }
}

fn decode(nodes: &Checked, names: &Checked, rows: &TreeRows) -> Result<OrderedTree, Fault> {
    let mut tree = OrderedTree { values: vec![0], ..OrderedTree::default() };
    let texts = names.required_texts("name", slice::from_ref(&rows.names))?;
    if texts.iter().map(|text| text.len()).sum::<usize>() > MAX_TEXT_BYTES {
        return Err(corrupt(names.name(), "one tree has more than 4 GiB of names"));
    }
    for text in &texts {
        tree.names.push(names.text(text)?);
    }
    let rows = slice::from_ref(&rows.nodes);
    read_parents(nodes, rows, &mut tree.nodes.parent)?;
    tree.nodes.name.extend(nodes.u32s("name_id", rows)?.into_iter().map(i32::cast_unsigned));
    tree.values.extend(nodes.i64s("value", rows)?);
    if tree.nodes.name.iter().max().is_some_and(|name| *name as usize >= tree.names.len()) {
        return Err(corrupt(nodes.name(), "a node refers to a missing name"));
    }
    Ok(tree)
}

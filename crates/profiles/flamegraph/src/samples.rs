//! The samples of single profiles, merged by function name within each profile.

use flamestore_model::{Labels, StackFilter};
use flamestore_stacks::Symbols;
use flamestore_stacks::tables::ROOT;
use flamestore_stacks::wanted::wanted;
use serde::{Deserialize, Serialize};

use crate::merge::TreeMerger;
use crate::tree::Tree;

/// Some profiles of one service. A row is one stack of one profile.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct SampleTable {
    /// The stacks of all rows. Its own values have no meaning.
    stacks: Tree,
    series: Vec<Labels>,
    profiles: Vec<ProfileRows>,
    /// The node in `stacks` and the value of each row.
    nodes: Vec<u32>,
    values: Vec<i64>,
}

/// A profile whose rows end at the first row of the next one.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct ProfileRows {
    series: usize,
    time_nanos: i64,
    first_row: usize,
}

/// The rows of one profile in one series.
#[derive(Debug, Clone, Copy)]
pub struct SampledProfile<'a> {
    pub labels: &'a Labels,
    pub time_nanos: i64,
    pub nodes: &'a [u32],
    pub values: &'a [i64],
}

impl SampleTable {
    pub fn stacks(&self) -> &Tree {
        &self.stacks
    }

    pub fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }

    /// Returns whether all indexes are in range. Check this after a transfer, before any other use.
    pub fn is_consistent(&self) -> bool {
        self.nodes.len() == self.values.len()
            && self.nodes.iter().all(|node| *node as usize <= self.stacks.len())
            && self.profiles.is_sorted_by_key(|profile| profile.first_row)
            && self.profiles.iter().all(|it| it.series < self.series.len() && it.first_row <= self.nodes.len())
    }

    pub fn profiles(&self) -> impl Iterator<Item = SampledProfile<'_>> {
        self.profiles.iter().enumerate().map(|(at, &ProfileRows { series, time_nanos, first_row })| {
            let rows = first_row..self.profiles.get(at + 1).map_or(self.nodes.len(), |next| next.first_row);
            let (nodes, values) = (&self.nodes[rows.clone()], &self.values[rows]);
            SampledProfile { labels: &self.series[series], time_nanos, nodes, values }
        })
    }

    /// Heap memory without the labels, which are shared.
    pub fn bytes(&self) -> usize {
        self.stacks.bytes() + size_of_val(&*self.profiles) + size_of_val(&*self.nodes) + size_of_val(&*self.values)
    }
}

/// Builds a [`SampleTable`] from the samples of one dataset.
#[derive(Debug)]
pub struct SampleCollector<'a> {
    symbols: &'a Symbols,
    /// Its nodes are still those of `symbols`.
    table: SampleTable,
    is_wanted: Vec<bool>,
    /// For each node, the number of rows after its last one was added.
    rows_after: Vec<usize>,
    /// The first row of the current profile.
    first_row: usize,
}

impl<'a> SampleCollector<'a> {
    /// Only stacks that match the filter count.
    pub fn new(symbols: &'a Symbols, filter: &StackFilter) -> Self {
        let mut is_wanted = wanted(&symbols.strings, &symbols.fn_tree.parent, &symbols.fn_tree.name, filter);
        is_wanted[ROOT as usize] = false;
        let rows_after = vec![0; is_wanted.len()];
        SampleCollector { symbols, table: SampleTable::default(), is_wanted, rows_after, first_row: 0 }
    }

    pub fn rows(&self) -> usize {
        self.table.nodes.len()
    }

    /// The following samples belong to this profile.
    pub fn start_profile(&mut self, labels: &Labels, time_nanos: i64) {
        self.first_row = self.rows();
        let SampleTable { series, profiles, .. } = &mut self.table;
        profiles.pop_if(|last| last.first_row == self.first_row);
        if series.last() != Some(labels) {
            series.push(labels.clone());
        }
        profiles.push(ProfileRows { series: series.len() - 1, time_nanos, first_row: self.first_row });
    }

    /// Adds a sample whose stack folds into a node of the function tree.
    #[inline]
    pub fn add(&mut self, node: u32, value: i64) {
        if value == 0 || !self.is_wanted[node as usize] {
            return;
        }
        let (SampleTable { nodes, values, .. }, rows_after) = (&mut self.table, &mut self.rows_after[node as usize]);
        if *rows_after > self.first_row {
            values[*rows_after - 1] = values[*rows_after - 1].saturating_add(value);
        } else {
            nodes.push(node);
            values.push(value);
            *rows_after = nodes.len();
        }
    }

    pub fn finish(self) -> SampleTable {
        let SampleCollector { symbols, mut table, rows_after, .. } = self;
        let mut merger = TreeMerger::default();
        let is_used = rows_after.iter().map(|rows| *rows > 0).collect();
        let merged = merger.insert_some(&symbols.strings, &symbols.fn_tree, is_used);
        table.nodes.iter_mut().for_each(|node| *node = merged[*node as usize]);
        SampleTable { stacks: merger.finish(), ..table }
    }
}

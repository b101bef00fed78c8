//! Query results to display: merged stacks or functions, with their selection.

use flamestore_flamegraph::tree::OTHER;
use flamestore_flamegraph::{FunctionTable, Tree};
use flamestore_model::frame::{function_of, may_be_label, selecting_name, without_position};
use flamestore_model::marks::Marks;

use crate::client::Client;
use crate::columns::plain;
use crate::failure::Failure;
use crate::latest::Latest;
use crate::merged::Selection;
use crate::quantity::{Quantity, Values, marks_of_sums};

const MAX_SUGGESTIONS: usize = 5;

/// Merged stacks with their query.
#[derive(Debug)]
pub(crate) struct Stacks {
    pub(crate) selection: Selection,
    pub(crate) tree: Tree,
    /// `None` if the values are plain sums.
    pub(crate) quantity: Option<Quantity>,
    /// Sums get them from [`Stacks::with_marks`].
    pub(crate) marks: Marks,
}

/// A table of functions, and their query.
#[derive(Debug)]
pub(crate) struct Functions {
    pub(crate) selection: Selection,
    pub(crate) table: FunctionTable,
    /// `None` if the values are plain sums.
    pub(crate) quantity: Option<Quantity>,
    /// Sums get them from [`Functions::with_summary`].
    pub(crate) marks: Marks,
}

impl Stacks {
    pub(crate) fn values(&self) -> Values<'_> {
        Values {
            profile_type: &self.selection.profile_type,
            quantity: self.quantity,
            marks: self.marks,
            whole: self.tree.total(),
        }
    }

    /// Adds the marks to sums, which come without them.
    pub(crate) fn with_marks(mut self, client: &Client) -> Result<Stacks, Failure> {
        if self.quantity.is_none() {
            self.marks = marks_of_sums(&self.selection.summary(client)?);
        }
        Ok(self)
    }
}

impl Functions {
    pub(crate) fn values(&self) -> Values<'_> {
        Values {
            profile_type: &self.selection.profile_type,
            quantity: self.quantity,
            marks: self.marks,
            whole: self.table.total,
        }
    }

    /// Adds the latest value to the quantity of a gauge, and the marks to sums.
    pub(crate) fn with_summary(mut self, client: &Client) -> Result<Functions, Failure> {
        match &mut self.quantity {
            Some(quantity) => {
                quantity.latest = Latest::fetch(client, &self.selection, None)?.map(|latest| latest.total)
            }
            None => self.marks = marks_of_sums(&self.selection.summary(client)?),
        }
        Ok(self)
    }

    /// Returns the function with this name, or the only one whose name contains the text.
    pub(crate) fn whole_name(&self, text: &str) -> Result<String, Failure> {
        let names = self.table.rows.iter().map(|row| row.name.as_str());
        let lower = text.to_lowercase();
        let is_namesake = |name: &str| may_be_label(name) && without_position(name) == text;
        if names.clone().any(|name| name == text || function_of(name) == text || is_namesake(name)) {
            return Ok(text.to_owned());
        }
        let selecting = selecting_name(text);
        if names.clone().any(|name| name == selecting) {
            return Ok(selecting.into_owned());
        }
        let found: Vec<&str> = names.filter(|name| name.to_lowercase().contains(&lower)).collect();
        match found[..] {
            // If names have lines, a function has several.
            [first, ..] if found.iter().all(|name| function_of(name) == function_of(first)) => Ok(first.to_owned()),
            [first, ..] if found.iter().all(|name| without_position(name) == without_position(first)) => {
                Ok(without_position(first).to_owned())
            }
            [] => Err(Failure::nothing(format!("no function contains {text:?}: `flamectl query` lists the functions"))),
            _ => {
                let count = found.len();
                let first = plain(&found[..found.len().min(MAX_SUGGESTIONS)].join(", "));
                Err(Failure::usage(format!("{count} functions contain {text:?}: use one of them, such as {first}")))
            }
        }
    }
}

/// The order of the children of a node. The truncated part comes last.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Order {
    ByName,
    /// The largest total first.
    ByTotal,
}

/// One node of a walk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) node: u32,
    /// 0 for the root.
    pub(crate) depth: usize,
    /// Whether it is the last sibling.
    pub(crate) is_last: bool,
}

/// Returns all nodes in pre-order, starting with the root. `totals` are the totals of the nodes.
pub(crate) fn walk(tree: &Tree, totals: &[i64], order: Order) -> Vec<Step> {
    let mut children: Vec<Vec<u32>> = vec![Vec::new(); tree.parents().len()];
    for (node, parent) in (0u32..).zip(tree.parents()).skip(1) {
        if let Some(list) = children.get_mut(*parent as usize) {
            list.push(node);
        }
    }
    let total = |node: u32| totals.get(node as usize).copied().unwrap_or(0);
    let mut steps = Vec::with_capacity(tree.parents().len());
    let mut todo = vec![Step { node: 0, depth: 0, is_last: true }];
    while let Some(step) = todo.pop() {
        steps.push(step);
        let mut list = children.get_mut(step.node as usize).map(std::mem::take).unwrap_or_default();
        list.sort_by(|a, b| {
            let a_name = tree.name_of(*a);
            let b_name = tree.name_of(*b);
            let by_total = if order == Order::ByTotal { total(*b).cmp(&total(*a)) } else { std::cmp::Ordering::Equal };
            (a_name == OTHER).cmp(&(b_name == OTHER)).then(by_total).then_with(|| a_name.cmp(b_name))
        });
        let last = list.last().copied();
        let depth = step.depth + 1;
        todo.extend(list.into_iter().rev().map(|node| Step { node, depth, is_last: Some(node) == last }));
    }
    steps
}

#[cfg(test)]
pub(crate) mod tests {
    use flamestore_flamegraph::TreeMerger;
    use flamestore_flamegraph::collapsed::Lines;
    use flamestore_model::ProfileType;

    use super::*;
    use flamestore_model::MillisRange;

    /// Creates a tree from folded stacks.
    pub(crate) fn tree(lines: &[&str]) -> Tree {
        let mut merger = TreeMerger::default();
        for line in lines {
            let (stack, value) = line.rsplit_once(' ').unwrap();
            let mut node = 0;
            let mut frames = stack.split(';').peekable();
            while let Some(frame) = frames.next() {
                let own = if frames.peek().is_none() { value.parse().unwrap() } else { 0 };
                node = merger.add_child(node, frame, own);
            }
        }
        merger.finish()
    }

    /// Converts a tree to folded stacks.
    pub(crate) fn folded(tree: &Tree) -> Vec<String> {
        Lines::of(tree).map(|line| line.trim_end().to_owned()).collect()
    }

    /// Sample data for the golden files: CPU time of a service in one hour.
    pub(crate) fn stacks() -> Stacks {
        let tree = tree(&[
            "main.main;main.work;encoding/json.(*Decoder).Decode 450000000",
            "main.main;main.work;encoding/json.(*Decoder).Decode;runtime.mallocgc 150000000",
            "main.main;main.work 200000000",
            "main.main;main.recurse;main.recurse;main.recurse 90000000",
            "main.main;other 10000000",
            "runtime.gcBgMarkWorker;a<b>&\"c\" 100000000",
        ]);
        let profile_type = ProfileType::parse("process_cpu:cpu:nanoseconds:cpu:nanoseconds").unwrap();
        let range = MillisRange { from_ms: 1_795_000_000_000, until_ms: 1_795_003_600_000 };
        Stacks {
            selection: Selection {
                short_type: None,
                profile_type,
                labels: r#"{service_name="checkout"}"#.into(),
                range,
                samples: Default::default(),
                file: None,
            },
            tree,
            quantity: None,
            marks: Marks::default(),
        }
    }

    /// The function table of the same sample data.
    pub(crate) fn functions() -> Functions {
        let Stacks { selection, tree, quantity, marks } = stacks();
        Functions { selection, table: FunctionTable::of(&tree), quantity, marks }
    }

    #[test]
    fn a_walk_goes_down_before_it_goes_on_and_ends_with_what_was_cut() {
        let tree = tree(&["a;x 1", "a;other 50", "a;y 3", "b 2"]);
        let names = |order| {
            let steps = walk(&tree, &tree.totals(), order);
            steps
                .iter()
                .map(|s| format!("{}{}{}", s.depth, tree.name_of(s.node), if s.is_last { "." } else { "" }))
                .collect::<Vec<_>>()
        };
        assert_eq!(names(Order::ByName), ["0.", "1a", "2x", "2y", "2other.", "1b."]);
        assert_eq!(names(Order::ByTotal), ["0.", "1a", "2y", "2x", "2other.", "1b."]);
    }
}

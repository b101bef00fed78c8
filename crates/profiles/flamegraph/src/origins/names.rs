//! Decides the origins of the frames of a dataset, and appends them to their names.

use flamestore_model::StackFilter;
use flamestore_model::frame::{Frame, ProfiledProgram, reveals_qualified_names};
use flamestore_stacks::tables::ROOT;
use flamestore_stacks::wanted::wanted_frames;
use flamestore_stacks::{FnTree, Function, Line, Strings, Symbols};
use hashbrown::HashMap;

use super::{FrameOrigin, SplitName};
use crate::merge::{TreeMerger, fold, with_value};

/// Stacks are few if at most one in this many has a value.
const FEW_STACKS_DIVISOR: usize = 32;

/// The function tree of a dataset with origins in its names. Siblings with one name and different origins are separate nodes.
#[derive(Debug)]
pub struct NamesWithOrigins {
    strings: Strings,
    tree: FnTree,
    /// The node of each stack.
    stack_nodes: Vec<u32>,
    has_namesakes: bool,
}

impl NamesWithOrigins {
    /// `symbols` needs all its tables.
    pub fn new(symbols: &Symbols, service: &str) -> Self {
        Self::of_stacks(symbols, service, &vec![true; symbols.stacks.parent.len()])
    }

    /// The wanted stacks must include their parents. The others get no node.
    fn of_stacks(symbols: &Symbols, service: &str, is_wanted: &[bool]) -> Self {
        let mut finder = OriginFinder::new(symbols, service);
        let mut builder = TreeBuilder::new(&symbols.fn_tree);
        let mut stack_nodes = vec![ROOT; is_wanted.len()];
        for stack in (1..is_wanted.len()).filter(|stack| is_wanted[*stack]) {
            let caller = stack_nodes[symbols.stacks.parent[stack] as usize];
            stack_nodes[stack] = builder.add_calls(caller, finder.leaf_names(stack), symbols.stacks.fn_node[stack]);
        }
        let has_namesakes = !builder.others.is_empty();
        NamesWithOrigins { strings: finder.strings, tree: builder.tree, stack_nodes, has_namesakes }
    }

    /// Returns whether some siblings have one name. Sums by function name do not tell them apart.
    pub fn has_namesakes(&self) -> bool {
        self.has_namesakes
    }

    /// Numbers the stacks anew. `old_ids` has the present id of each new one.
    #[must_use]
    pub fn renumbered(self, old_ids: &[u32]) -> Self {
        NamesWithOrigins { stack_nodes: old_ids.iter().map(|id| self.stack_nodes[*id as usize]).collect(), ..self }
    }

    /// Heap memory in bytes.
    pub fn bytes(&self) -> usize {
        let ids = self.tree.parent.capacity() + self.tree.name.capacity() + self.stack_nodes.capacity();
        self.strings.bytes() + ids * size_of::<u32>()
    }

    /// Returns for each node whether its stacks match a filter.
    fn matches(&self, filter: &StackFilter) -> Vec<bool> {
        let split = (0..self.strings.len() as u32).map(|id| SplitName::parse(self.strings.get(id)));
        let frames = Vec::from_iter(split.map(|it| it.map(|it| Frame::at(it.name, it.file)).unwrap_or_default()));
        wanted_frames(|id| frames[id as usize], &self.tree.parent, &self.tree.name, filter)
    }
}

impl TreeMerger {
    /// Like [`TreeMerger::add_stacks`], with origins in the names.
    pub fn add_with_origins(&mut self, names: &NamesWithOrigins, stack_values: &[i64], filter: &StackFilter) {
        if filter.wants_all()
            && let Some((tree, values)) = few_nodes(&names.tree, &names.stack_nodes, stack_values)
        {
            return self.add(&names.strings, &tree, values, filter);
        }
        let mut values = fold(stack_values, &names.stack_nodes, names.tree.parent.len());
        if !filter.wants_all() {
            for (value, is_wanted) in values.iter_mut().zip(names.matches(filter)) {
                *value *= i64::from(is_wanted);
            }
        }
        self.add(&names.strings, &names.tree, values, &StackFilter::default());
    }

    /// Like [`TreeMerger::add_with_origins`], for symbols that still grow. It looks only at the stacks with a value.
    pub fn find_origins_and_add(
        &mut self,
        symbols: &Symbols,
        service: &str,
        stack_values: &[i64],
        filter: &StackFilter,
    ) {
        let names = NamesWithOrigins::of_stacks(symbols, service, &with_value(&symbols.stacks.parent, stack_values));
        self.add_with_origins(&names, stack_values, filter);
    }
}

/// Returns the part of a tree that has the stacks with a value, and its self values. `None` if these are many. An hour of a gauge
/// has few of the stacks of its day, and each pass over all nodes would cost more than the rest of its merge.
fn few_nodes(tree: &FnTree, stack_nodes: &[u32], stack_values: &[i64]) -> Option<(FnTree, Vec<i64>)> {
    let max_stacks = stack_values.len() / FEW_STACKS_DIVISOR;
    let with_value = stack_values.iter().zip(stack_nodes).filter(|(value, _)| **value != 0);
    let stacks = Vec::from_iter(with_value.take(max_stacks + 1));
    if stacks.len() > max_stacks {
        return None;
    }
    let mut is_kept = vec![false; tree.parent.len()];
    is_kept[ROOT as usize] = true;
    let mut kept = vec![ROOT];
    for (_, leaf) in &stacks {
        let mut node = **leaf;
        while !std::mem::replace(&mut is_kept[node as usize], true) {
            kept.push(node);
            node = tree.parent[node as usize];
        }
    }
    kept.sort_unstable();
    let place: HashMap<u32, u32> = kept.iter().copied().zip(0..).collect();
    let mut values = vec![0i64; kept.len()];
    for (value, leaf) in stacks {
        let sum = &mut values[place[leaf] as usize];
        *sum = sum.saturating_add(*value);
    }
    let parent = kept.iter().map(|node| place[&tree.parent[*node as usize]]).collect();
    let name = kept.iter().map(|node| tree.name[*node as usize]).collect();
    Some((FnTree { parent, name }, values))
}

/// Builds the tree with origins beside the plain one. Nearly every plain node becomes one node, which is found without hashing.
struct TreeBuilder<'a> {
    plain: &'a FnTree,
    tree: FnTree,
    /// The first node that each plain one has become. The root means none.
    first_of_plain: Vec<u32>,
    /// The further ones, by parent and name.
    others: HashMap<(u32, u32), u32>,
    /// The plain nodes of the location that is being added.
    path: Vec<u32>,
}

impl<'a> TreeBuilder<'a> {
    fn new(plain: &'a FnTree) -> Self {
        let first_of_plain = vec![ROOT; plain.parent.len()];
        TreeBuilder { plain, tree: FnTree::default(), first_of_plain, others: HashMap::new(), path: Vec::new() }
    }

    /// Adds the calls of a location, whose `names` start with the innermost one. Returns the node of that one.
    fn add_calls(&mut self, caller: u32, names: &[u32], plain_leaf: u32) -> u32 {
        let callers = std::iter::successors(Some(plain_leaf), |node| Some(self.plain.parent[*node as usize]));
        self.path.clear();
        self.path.extend(callers.take(names.len()));
        let mut node = caller;
        for (at, name) in names.iter().enumerate().rev() {
            node = self.child(node, *name, self.path[at]);
        }
        node
    }

    fn child(&mut self, parent: u32, name: u32, plain: u32) -> u32 {
        let first = &mut self.first_of_plain[plain as usize];
        if *first == ROOT {
            *first = self.tree.push(parent, name);
        }
        if self.tree.parent[*first as usize] == parent && self.tree.name[*first as usize] == name {
            return *first;
        }
        *self.others.entry((parent, name)).or_insert_with(|| self.tree.push(parent, name))
    }
}

/// A frame whose texts are ids in the strings of its dataset.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct FrameIds {
    name: u32,
    file: u32,
    start_line: i64,
    binary: u32,
}

/// Decides the origin of each distinct frame once.
struct OriginFinder<'a> {
    symbols: &'a Symbols,
    service: &'a str,
    program: ProfiledProgram,
    /// The names with their origins. The following fields have ids in it.
    strings: Strings,
    by_text: HashMap<String, u32>,
    by_frame: HashMap<FrameIds, u32>,
    /// The names of each location that was seen, from its innermost call.
    by_location: Vec<Option<Box<[u32]>>>,
}

impl<'a> OriginFinder<'a> {
    fn new(symbols: &'a Symbols, service: &'a str) -> Self {
        OriginFinder {
            symbols,
            service,
            program: profiled_program(&symbols.strings, &symbols.functions, &symbols.lines),
            strings: Strings::default(),
            by_text: HashMap::new(),
            by_frame: HashMap::new(),
            by_location: vec![None; symbols.locations.len()],
        }
    }

    /// Returns the names of the location in which a stack ends, from its innermost call.
    fn leaf_names(&mut self, stack: usize) -> &[u32] {
        let location = self.symbols.stacks.location[stack] as usize;
        if self.by_location[location].is_none() {
            let frames = leaf_frames(self.symbols, stack);
            self.by_location[location] = Some(frames.into_iter().map(|frame| self.name_with_origin(frame)).collect());
        }
        self.by_location[location].as_deref().unwrap_or_default()
    }

    fn name_with_origin(&mut self, frame: FrameIds) -> u32 {
        *self.by_frame.entry(frame).or_insert_with(|| {
            let [name, file, binary] = [frame.name, frame.file, frame.binary].map(|id| self.symbols.strings.get(id));
            let frame = Frame { name, file, start_line: frame.start_line, binary, program: Some(&self.program) };
            let text = FrameOrigin::from_frame(frame, self.service).appended_to(name);
            *self.by_text.entry(text).or_insert_with_key(|text| self.strings.push(text))
        })
    }
}

/// Returns the frames of the location in which a stack ends, from its innermost call.
fn leaf_frames(symbols: &Symbols, stack: usize) -> Vec<FrameIds> {
    let location = symbols.stacks.location[stack];
    let mapping = symbols.mappings.get(symbols.locations[location as usize].mapping as usize);
    let binary = mapping.map_or(0, |mapping| mapping.filename);
    match symbols.lines_of(location) {
        // Only the function tree has a name for it.
        [] => {
            let name = symbols.fn_tree.name[symbols.stacks.fn_node[stack] as usize];
            vec![FrameIds { name, file: 0, start_line: 0, binary }]
        }
        lines => {
            let functions = lines.iter().map(|line| symbols.functions[line.function as usize]);
            functions
                .map(|it| FrameIds { name: it.name, file: it.filename, start_line: it.start_line, binary })
                .collect()
        }
    }
}

/// Returns whether the functions of a dataset may need their files. Their names are enough to tell that.
pub fn may_need_files(strings: &Strings) -> bool {
    !(0..strings.len() as u32).any(|id| reveals_qualified_names(strings.get(id)))
}

/// Describes the program that has some functions.
pub(crate) fn profiled_program(strings: &Strings, functions: &[Function], lines: &[Line]) -> ProfiledProgram {
    let mut numbers = Vec::from_iter(functions.iter().map(|function| function.start_line));
    for line in lines.iter().filter(|line| line.line > 0) {
        numbers[line.function as usize] = line.line;
    }
    let frames = functions.iter().map(|function| Frame {
        name: strings.get(function.name),
        file: strings.get(function.filename),
        ..Frame::default()
    });
    ProfiledProgram::of(frames.zip(numbers))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn few_stacks_keep_their_callers_and_their_sums() {
        // The root has the chains 1;2;4 and 1;3, and the leaf 5.
        let tree = FnTree { parent: vec![ROOT, ROOT, 1, 1, 2, ROOT], name: vec![0, 11, 12, 13, 14, 15] };
        let mut stack_nodes = vec![5; 3 * FEW_STACKS_DIVISOR];
        let mut values = vec![0; stack_nodes.len()];
        for (stack, node, value) in [(7, 4, 10), (9, 1, 20), (40, 4, 5)] {
            stack_nodes[stack] = node;
            values[stack] = value;
        }
        let (few, sums) = few_nodes(&tree, &stack_nodes, &values).unwrap();
        assert_eq!((few.parent, few.name, sums), (vec![ROOT, ROOT, 1, 2], vec![0, 11, 12, 14], vec![0, 20, 0, 15]));
        values[50] = 1;
        assert!(few_nodes(&tree, &stack_nodes, &values).is_none());
    }
}

//! Decides the origins of the frames of a dataset, and appends them to their names.

use flamestore_model::StackFilter;
use flamestore_model::frame::{Frame, ProfiledProgram, reveals_qualified_names};
use flamestore_stacks::tables::ROOT;
use flamestore_stacks::wanted::wanted_frames;
use flamestore_stacks::{FnTree, Function, Line, Strings, Symbols};
use hashbrown::HashMap;

use super::{FrameOrigin, SplitName};
use crate::merge::{TreeMerger, with_value};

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
        let mut finder = OriginFinder::new(symbols, service);
        let Some(name) = finder.names_of_plain_nodes() else {
            return Self::of_stacks(finder, &vec![true; symbols.stacks.parent.len()]);
        };
        NamesWithOrigins {
            strings: finder.strings,
            tree: FnTree { parent: symbols.fn_tree.parent.clone(), name },
            stack_nodes: symbols.stacks.fn_node.clone(),
            has_namesakes: false,
        }
    }

    /// The wanted stacks must include their parents. The others get no node.
    fn of_stacks(mut finder: OriginFinder<'_>, is_wanted: &[bool]) -> Self {
        let symbols = finder.symbols;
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
    /// Like [`TreeMerger::add_stacks`], with origins in the names. `stacks` has ids with values, and an id can occur several times.
    pub fn add_with_origins(&mut self, names: &NamesWithOrigins, stacks: &[(u32, i64)], filter: &StackFilter) {
        let leaves = stacks.iter().map(|(stack, value)| (names.stack_nodes[*stack as usize], *value));
        if filter.wants_all() && stacks.len() <= names.stack_nodes.len() / FEW_STACKS_DIVISOR {
            let (tree, values) = few_nodes(&names.tree, &Vec::from_iter(leaves));
            return self.add(&names.strings, &tree, values, filter);
        }
        let mut values = vec![0i64; names.tree.parent.len()];
        for (leaf, value) in leaves {
            values[leaf as usize] = values[leaf as usize].saturating_add(value);
        }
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
        let finder = OriginFinder::new(symbols, service);
        let names = NamesWithOrigins::of_stacks(finder, &with_value(&symbols.stacks.parent, stack_values));
        self.add_with_origins(&names, &stacks_with_value(stack_values), filter);
    }
}

/// Returns the ids and the values of the stacks that have one.
pub fn stacks_with_value(stack_values: &[i64]) -> Vec<(u32, i64)> {
    (0..).zip(stack_values.iter().copied()).filter(|(_, value)| *value != 0).collect()
}

/// Returns the part of a tree that has some nodes, and its self values. An hour of a gauge has few of the stacks of its day, and
/// the passes of a merge over all nodes would cost more than the rest of it.
fn few_nodes(tree: &FnTree, leaves: &[(u32, i64)]) -> (FnTree, Vec<i64>) {
    let mut is_kept = vec![false; tree.parent.len()];
    is_kept[ROOT as usize] = true;
    for (leaf, _) in leaves {
        let mut node = *leaf;
        while !std::mem::replace(&mut is_kept[node as usize], true) {
            node = tree.parent[node as usize];
        }
    }
    let mut kept = Vec::new();
    let mut places = Vec::with_capacity(is_kept.len());
    for (node, is_kept) in (0..).zip(is_kept) {
        places.push(kept.len() as u32);
        if is_kept {
            kept.push(node);
        }
    }
    let mut values = vec![0i64; kept.len()];
    for (leaf, value) in leaves {
        let sum = &mut values[places[*leaf as usize] as usize];
        *sum = sum.saturating_add(*value);
    }
    let parent = kept.iter().map(|node: &u32| places[tree.parent[*node as usize] as usize]).collect();
    let name = kept.iter().map(|node| tree.name[*node as usize]).collect();
    (FnTree { parent, name }, values)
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

    /// Returns the name of each node of the plain tree, if each function name has one origin. That holds for most compiled programs,
    /// and the locations tell it, which are far fewer than the stacks.
    fn names_of_plain_nodes(&mut self) -> Option<Vec<u32>> {
        let symbols = self.symbols;
        let mut by_plain_name = vec![None; symbols.strings.len()];
        for location in 0..symbols.locations.len() as u32 {
            if symbols.lines_of(location).is_empty() {
                return None;
            }
            for frame in frames_of_lines(symbols, location) {
                let name = self.name_with_origin(frame);
                if *by_plain_name[frame.name as usize].get_or_insert(name) != name {
                    return None;
                }
            }
        }
        let names = symbols.fn_tree.name.iter().skip(1).map(|name| by_plain_name[*name as usize]);
        std::iter::once(Some(0)).chain(names).collect()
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
    if !symbols.lines_of(location).is_empty() {
        return frames_of_lines(symbols, location).collect();
    }
    // Only the function tree has a name for it.
    let name = symbols.fn_tree.name[symbols.stacks.fn_node[stack] as usize];
    vec![FrameIds { name, file: 0, start_line: 0, binary: binary_of(symbols, location) }]
}

fn frames_of_lines(symbols: &Symbols, location: u32) -> impl Iterator<Item = FrameIds> {
    let binary = binary_of(symbols, location);
    let functions = symbols.lines_of(location).iter().map(|line| symbols.functions[line.function as usize]);
    functions.map(move |it| FrameIds { name: it.name, file: it.filename, start_line: it.start_line, binary })
}

fn binary_of(symbols: &Symbols, location: u32) -> u32 {
    let mapping = symbols.mappings.get(symbols.locations[location as usize].mapping as usize);
    mapping.map_or(0, |mapping| mapping.filename)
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
        let (few, sums) = few_nodes(&tree, &[(4, 10), (1, 20), (4, 5)]);
        assert_eq!((few.parent, few.name, sums), (vec![ROOT, ROOT, 1, 2], vec![0, 11, 12, 14], vec![0, 20, 0, 15]));
    }
}

//! The symbol tables, as columns. Ids are indexes. Trees have their root at 0 and parents before children.

/// The index of the root in both trees. It represents the empty stack.
pub const ROOT: u32 = 0;
/// The mapping index of locations without a mapping.
pub const NO_MAPPING: u32 = u32::MAX;

/// Number of rows from which a column grows by a quarter instead of doubling.
const LARGE_COLUMN: usize = 256;

/// Returns the maximum number of rows for which the columns of a new tree have memory, given the number of its nodes.
pub fn max_capacity(nodes: usize) -> usize {
    nodes + nodes.min(LARGE_COLUMN).max(nodes / 4)
}

/// Adds a row to a column. Unlike [`Vec::push`], it leaves little memory unused.
#[inline]
pub fn push<T>(column: &mut Vec<T>, value: T) {
    if column.len() == column.capacity() {
        reserve(column, 1);
    }
    column.push(value);
}

/// Makes room for more rows of a column. Unlike [`Vec::reserve`], it leaves little memory unused.
#[cold]
pub fn reserve<T>(column: &mut Vec<T>, rows: usize) {
    if column.len() + rows > LARGE_COLUMN {
        column.reserve_exact(rows.max(column.len() / 4));
    } else {
        column.reserve(rows);
    }
}

/// Distinct strings in one buffer. String 0 is empty.
#[derive(Debug, Clone)]
pub struct Strings {
    text: String,
    /// `ends[i]` is the end of string `i`, which starts at the end of string `i - 1`.
    ends: Vec<u32>,
}

impl Default for Strings {
    fn default() -> Self {
        Strings::with_capacity(0, 0)
    }
}

impl Strings {
    /// Has room for `count` strings beside the empty one, with `bytes` in all.
    pub fn with_capacity(count: usize, bytes: usize) -> Strings {
        let mut ends = Vec::with_capacity(count + 1);
        ends.push(0);
        Strings { text: String::with_capacity(bytes), ends }
    }

    #[inline]
    pub fn get(&self, id: u32) -> &str {
        let i = id as usize;
        let start = if i == 0 { 0 } else { self.ends[i - 1] as usize };
        &self.text[start..self.ends[i] as usize]
    }

    /// Returns the bytes of a string. Faster than [`Strings::get`], which checks character boundaries.
    #[inline]
    pub(crate) fn bytes_of(&self, id: u32) -> &[u8] {
        let i = id as usize;
        let start = if i == 0 { 0 } else { self.ends[i - 1] as usize };
        &self.text.as_bytes()[start..self.ends[i] as usize]
    }

    /// Adds a string and returns its id. Does not check for duplicates. The caller must keep the total size below 4
    /// GiB.
    pub fn push(&mut self, text: &str) -> u32 {
        if self.text.capacity() - self.text.len() < text.len() {
            self.text.reserve_exact(text.len().max(self.text.len() / 4).max(LARGE_COLUMN));
        }
        self.text.push_str(text);
        push(&mut self.ends, self.text.len() as u32);
        (self.ends.len() - 1) as u32
    }

    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// All strings without separators.
    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    /// Total size of all strings in bytes.
    pub fn text_len(&self) -> usize {
        self.text.len()
    }

    /// Always false, because string 0 always exists.
    pub fn is_empty(&self) -> bool {
        false
    }

    pub fn bytes(&self) -> usize {
        self.text.capacity() + self.ends.capacity() * 4
    }

    pub fn shrink_to_fit(&mut self) {
        self.text.shrink_to_fit();
        self.ends.shrink_to_fit();
    }
}

/// A function, as in `profile.proto`. Strings are ids in [`Strings`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Function {
    pub name: u32,
    pub system_name: u32,
    pub filename: u32,
    pub start_line: i64,
}

/// A mapped binary, as in `profile.proto`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Mapping {
    pub memory_start: u64,
    pub memory_limit: u64,
    pub file_offset: u64,
    pub filename: u32,
    pub build_id: u32,
    /// Bit 0 has_functions, 1 has_filenames, 2 has_line_numbers, 3 has_inline_frames.
    pub flags: u8,
}

impl Mapping {
    /// Moves the mapping, and an address in it, to their offsets in the file. These are the same in every process. The
    /// mapping still translates the address to the same place in the file.
    #[must_use]
    pub fn rebased(self, address: u64) -> (Mapping, u64) {
        // `perf` gives the kernel the address of its first symbol in place of an offset.
        let (start, file_offset) =
            if self.file_offset >> 63 == 1 { (self.file_offset, 0) } else { (self.memory_start, self.file_offset) };
        let size = self.memory_limit.checked_sub(start).filter(|size| *size > 0);
        let Some(memory_limit) = size.and_then(|size| size.checked_add(file_offset)) else { return (self, address) };
        let address =
            if (start..self.memory_limit).contains(&address) { address - start + file_offset } else { address };
        (Mapping { memory_start: file_offset, memory_limit, file_offset, ..self }, address)
    }
}

/// A code address with its lines, innermost inlined call first (the order of `profile.proto`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Location {
    /// Index of the mapping, or [`NO_MAPPING`].
    pub mapping: u32,
    pub address: u64,
    pub is_folded: bool,
    /// Half-open range in [`Symbols::lines`].
    pub first_line: u32,
    pub end_line: u32,
}

/// One source line of a location.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Line {
    pub function: u32,
    pub line: i64,
}

/// Stacktraces as a tree of locations. A stack id is the node of the leaf. The columns have equal length, and node 0 is
/// the root.
#[derive(Debug, Clone)]
pub struct StackTree {
    pub parent: Vec<u32>,
    pub location: Vec<u32>,
    /// The node of [`FnTree`] to which this stack belongs.
    pub fn_node: Vec<u32>,
}

impl StackTree {
    /// Adds a node and returns its id.
    pub(crate) fn push(&mut self, parent: u32, location: u32, fn_node: u32) -> u32 {
        push(&mut self.parent, parent);
        push(&mut self.location, location);
        push(&mut self.fn_node, fn_node);
        self.parent.len() as u32 - 1
    }
}

impl Default for StackTree {
    fn default() -> Self {
        StackTree { parent: vec![ROOT], location: vec![u32::MAX], fn_node: vec![ROOT] }
    }
}

/// The stack tree merged by function name, as shown in flame graphs. Each inlined call is a separate node. A location
/// without lines has the name `binary+0xoffset`.
#[derive(Debug, Clone)]
pub struct FnTree {
    pub parent: Vec<u32>,
    /// String ids.
    pub name: Vec<u32>,
}

impl FnTree {
    /// Adds a node and returns its id.
    pub fn push(&mut self, parent: u32, name: u32) -> u32 {
        push(&mut self.parent, parent);
        push(&mut self.name, name);
        self.parent.len() as u32 - 1
    }
}

impl Default for FnTree {
    fn default() -> Self {
        FnTree { parent: vec![ROOT], name: vec![0] }
    }
}

/// All symbols of one dataset. Blocks load only the parts that a query needs: flame graphs need `strings`,
/// `stacks.fn_node` and `fn_tree`; pprof needs all except `fn_tree`.
#[derive(Debug, Clone, Default)]
pub struct Symbols {
    pub strings: Strings,
    pub functions: Vec<Function>,
    pub mappings: Vec<Mapping>,
    pub locations: Vec<Location>,
    pub lines: Vec<Line>,
    pub stacks: StackTree,
    pub fn_tree: FnTree,
}

impl Symbols {
    /// Returns the allocated heap memory.
    pub fn bytes(&self) -> usize {
        self.strings.bytes()
            + self.functions.capacity() * size_of::<Function>()
            + self.mappings.capacity() * size_of::<Mapping>()
            + self.locations.capacity() * size_of::<Location>()
            + self.lines.capacity() * size_of::<Line>()
            + (self.stacks.parent.capacity() + self.stacks.location.capacity() + self.stacks.fn_node.capacity()) * 4
            + (self.fn_tree.parent.capacity() + self.fn_tree.name.capacity()) * 4
    }

    /// Returns the lines of a location.
    pub fn lines_of(&self, location: u32) -> &[Line] {
        let l = &self.locations[location as usize];
        &self.lines[l.first_line as usize..l.end_line as usize]
    }
}

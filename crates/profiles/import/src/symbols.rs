//! The stacks, locations, functions, mappings and strings of a dataset. They are divided into partitions, usually one for
//! each program. All references count within a partition, from 0.

mod runs;
mod tables;

use std::collections::HashMap;
use std::ops::Range;

use bytes::Bytes;
use flamestore_model::Fault;

use crate::blob::Blob;
use crate::cursor::{Cursor, check, checked, zigzag};
use crate::damaged;
use runs::Runs;
pub(crate) use tables::Tables;

/// The memory of one partition. That of a large program has a few ten MiB.
const MAX_PARTITION_BYTES: u64 = 256 << 20;
const MAX_DIRECTORY_BYTES: u64 = 16 << 20;
const MAGIC: &[u8] = b"sym1";
const FOOTER_BYTES: u64 = 24;

#[derive(Default)]
pub(crate) struct Partition {
    /// A stack id, divided by `tree_capacity`, selects the tree. The remainder is the node of the leaf.
    trees: Vec<Vec<Node>>,
    tree_capacity: u64,
    pub(crate) locations: Vec<Location>,
    pub(crate) lines: Vec<Line>,
    pub(crate) mappings: Vec<Mapping>,
    pub(crate) functions: Vec<Function>,
    pub(crate) strings: Vec<Bytes>,
    /// An estimate of the memory.
    pub(crate) bytes: u64,
}

struct Node {
    parent: u32,
    location: u32,
}

pub(crate) struct Location {
    pub(crate) mapping: u32,
    pub(crate) address: u64,
    pub(crate) lines: Range<u32>,
}

pub(crate) struct Line {
    pub(crate) function: u32,
    pub(crate) number: i64,
}

pub(crate) struct Mapping {
    /// The file name and the build id.
    pub(crate) strings: [u32; 2],
    /// The start, the limit and the offset in the file.
    pub(crate) numbers: [u64; 3],
    /// Whether it has functions, file names, lines and inlined calls.
    pub(crate) flags: [bool; 4],
}

pub(crate) struct Function {
    /// The name, the system name and the file.
    pub(crate) strings: [u32; 3],
    pub(crate) start_line: i64,
}

impl Partition {
    /// Visits the locations of a stack, the leaf first.
    pub(crate) fn visit_stack(&self, id: u64, mut visit: impl FnMut(u32) -> Result<(), Fault>) -> Result<(), Fault> {
        let (tree, mut at) = id.checked_div(self.tree_capacity).map_or((0, id), |tree| (tree, id % self.tree_capacity));
        while at > 0 {
            let node = self.trees.get(tree as usize).and_then(|tree| tree.get(at as usize));
            let node = node.filter(|node| u64::from(node.parent) < at).ok_or_else(|| damaged("a stack is missing"))?;
            visit(node.location)?;
            at = node.parent.into();
        }
        Ok(())
    }

    /// Counts memory before it is allocated.
    fn reserve<T>(&mut self, count: u64) -> Result<(), Fault> {
        self.bytes = self.bytes.saturating_add(count.saturating_mul(size_of::<T>() as u64));
        if self.bytes > MAX_PARTITION_BYTES {
            return Err(damaged(format!("the symbols of one program need more than {MAX_PARTITION_BYTES} bytes")));
        }
        Ok(())
    }

    fn add_tree(&mut self, blob: &Blob, header: &TreeHeader) -> Result<(), Fault> {
        self.reserve::<Node>(header.nodes)?;
        let data = blob.read(header.offset, header.bytes)?;
        check(&data, header.checksum)?;
        let (mut input, mut nodes, mut parent) = (Cursor(&data), Vec::new(), 0u32);
        while (nodes.len() as u64) < header.nodes {
            // A tag has the lengths of four numbers, which are two nodes.
            let tag = input.u8()?;
            for shift in [0, 4].into_iter().take((header.nodes - nodes.len() as u64) as usize) {
                parent = parent.wrapping_add(zigzag(input.little((tag >> shift & 3) + 1)?) as u32);
                nodes.push(Node { parent, location: input.little((tag >> shift >> 2 & 3) + 1)? as u32 });
            }
        }
        self.trees.push(nodes);
        self.tree_capacity = header.capacity;
        Ok(())
    }
}

struct TreeHeader {
    offset: u64,
    bytes: u64,
    nodes: u64,
    capacity: u64,
    checksum: u64,
}

impl TreeHeader {
    fn read(input: &mut Cursor<'_>) -> Result<Self, Fault> {
        let (offset, bytes, _, nodes, _) = (input.u64()?, input.u64()?, input.take(20)?, input.u32()?, input.u32()?);
        let (capacity, _, checksum) = (input.u32()?, input.take(12)?, input.u32()?);
        Ok(TreeHeader { offset, bytes, nodes, capacity, checksum })
    }
}

struct PartitionHeader {
    trees: Vec<TreeHeader>,
    /// Says where the locations, mappings, functions and strings are.
    places: [Bytes; 4],
}

pub(crate) struct Symbols {
    partitions: HashMap<u64, PartitionHeader>,
    /// Has the trees. Without `tables`, it also has the rest, as runs.
    blob: Blob,
    tables: Option<Tables>,
}

impl Symbols {
    pub(crate) fn of_v1(directory: &Blob, trees: Blob, tables: Tables) -> Result<Self, Fault> {
        Ok(Symbols { partitions: partitions(directory, 0, 0, 2)?, blob: trees, tables: Some(tables) })
    }

    pub(crate) fn of_v2(blob: Blob) -> Result<Self, Fault> {
        let footer = blob.tail(FOOTER_BYTES)?;
        let mut footer = Cursor(checked(&footer)?);
        let (_magic, _version, offset) = (footer.take(4)?, footer.u32()?, footer.u64()?);
        Ok(Symbols { partitions: partitions(&blob, offset, FOOTER_BYTES, 3)?, blob, tables: None })
    }

    pub(crate) fn load(&self, id: u64) -> Result<Partition, Fault> {
        let header = self.partitions.get(&id).ok_or_else(|| damaged("the symbols of a profile are missing"))?;
        let mut partition = Partition::default();
        header.trees.iter().try_for_each(|tree| partition.add_tree(&self.blob, tree))?;
        match &self.tables {
            Some(tables) => tables.load(&header.places, &mut partition)?,
            None => Runs::load(&self.blob, &header.places, &mut partition)?,
        }
        Ok(partition)
    }
}

/// Reads a directory, which is between `offset` and the last `bytes_after` of a blob.
fn partitions(
    blob: &Blob,
    offset: u64,
    bytes_after: u64,
    version: u64,
) -> Result<HashMap<u64, PartitionHeader>, Fault> {
    let length = parquet::file::reader::Length::len(blob).saturating_sub(offset).saturating_sub(bytes_after);
    let directory = blob.read(offset, length.min(MAX_DIRECTORY_BYTES))?;
    let mut input = Cursor(checked(&directory)?);
    let (magic, found) = (input.take(4)?, input.u32()?);
    if (magic, found) != (MAGIC, version) {
        return Err(damaged(format!("their version {found} is unknown")));
    }
    let (_, _bytes, list) = (input.u64()?, input.u64()?, input.u64()?);
    let (mut input, mut partitions) = (Cursor(&directory), HashMap::new());
    input.take(list)?;
    for _ in 0..input.u32()? {
        let (id, trees) = (input.u64()?, input.u32()?);
        let mut lengths = [runs::PLACE_BYTES; 4];
        for length in lengths.iter_mut().filter(|_| version == 2) {
            *length = input.u32()? * tables::RANGE_BYTES;
        }
        let trees = (0..trees).map(|_| TreeHeader::read(&mut input)).collect::<Result<_, _>>()?;
        let [locations, mappings, functions, strings] =
            lengths.map(|length| input.take(length).map(|bytes| directory.slice_ref(bytes)));
        partitions.insert(id, PartitionHeader { trees, places: [locations?, mappings?, functions?, strings?] });
    }
    Ok(partitions)
}

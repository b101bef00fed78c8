//! Finds the symbols of a source that are still used after deleted and duplicate profiles were removed.

use flamestore_block::read::source::DatasetSource;
use flamestore_model::Fault;

use crate::merge::bits::Bits;
use crate::merge::memory::{CountedMemory, Memory};
use crate::merge::tree::{Node, Path};

/// The used rows in each table of one dataset of one source.
pub(crate) struct Used {
    pub(crate) stacks: Bits,
    pub(crate) fn_nodes: Bits,
    pub(crate) locations: Bits,
    /// Functions that are used by lines.
    pub(crate) functions: Bits,
    /// Functions whose names are used by function nodes.
    pub(crate) names: Bits,
    /// All rows are marked, including those that are only a name.
    pub(crate) is_all: bool,
    _held: CountedMemory,
}

impl Used {
    pub(crate) fn none(source: &DatasetSource, memory: &Memory) -> Self {
        let rows = source.rows();
        let stacks = Bits::none(rows.stacktraces.count + 1);
        let fn_nodes = Bits::none(rows.fn_tree.count + 1);
        let locations = Bits::none(rows.locations.count);
        let (functions, names) = (Bits::none(rows.functions.count), Bits::none(rows.functions.count));
        let bytes = [&stacks, &fn_nodes, &locations, &functions, &names].iter().map(|bits| bits.bytes()).sum();
        Used { stacks, fn_nodes, locations, functions, names, is_all: false, _held: memory.hold(bytes) }
    }

    /// Marks all rows without reading them. This is exact if no profile was removed, because a block has no unused symbols.
    pub(crate) fn set_all(&mut self) {
        let Used { stacks, fn_nodes, locations, functions, names, is_all, .. } = self;
        [stacks, fn_nodes, locations, functions, names].into_iter().for_each(Bits::set_all);
        *is_all = true;
    }

    /// Marks everything that the marked stacks refer to.
    pub(crate) fn complete(&mut self, source: &DatasetSource) -> Result<(), Fault> {
        let mut stacks = source.stacks()?;
        let mut path = Path::<(u32, u32, bool)>::root();
        while let Some(row) = stacks.advance()? {
            let node = Node { parent_delta: row.parent_delta, key: row.location, payload: row.fn_node };
            let id = path.enter(node, (row.location, row.fn_node, false));
            if self.stacks.get(id.ok_or_else(|| source.out_of_order("stacks"))?) {
                for (id, (location, fn_node, seen)) in path.upwards() {
                    if std::mem::replace(seen, true) {
                        break;
                    }
                    self.stacks.set(id);
                    self.locations.set(*location);
                    self.fn_nodes.set(*fn_node);
                }
            }
        }
        let mut nodes = source.fn_nodes()?;
        let mut path = Path::<(u32, bool)>::root();
        while let Some(row) = nodes.advance()? {
            let node = Node { parent_delta: row.parent_delta, key: row.function, payload: 0 };
            let id = path.enter(node, (row.function, false));
            if self.fn_nodes.get(id.ok_or_else(|| source.out_of_order("function nodes"))?) {
                for (id, (function, seen)) in path.upwards() {
                    if std::mem::replace(seen, true) {
                        break;
                    }
                    self.fn_nodes.set(id);
                    self.names.set(*function);
                }
            }
        }
        let mut locations = source.locations()?;
        let mut id = 0;
        while locations.advance()? {
            if self.locations.get(id) {
                locations.location().lines.iter().for_each(|line| self.functions.set(line.function));
            }
            id += 1;
        }
        Ok(())
    }
}

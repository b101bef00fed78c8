//! Interns stored symbols again. Blocks of version 0.1 have load addresses and generated names as they were sent.

use std::borrow::Cow;

use flamestore_model::Fault;
use flamestore_pprof::fold_generated_name;

use super::index::Index;
use crate::tables::{Function, Line, Mapping, NO_MAPPING, ROOT, Strings, Symbols};

/// The version of the rules for addresses and generated names. Increase it if they change more frames, so that stored
/// symbols are checked again.
pub const FRAME_RULES: u32 = 1;

/// Symbols in which the same code of different processes is one frame.
#[derive(Debug)]
pub struct Reinterned {
    pub symbols: Symbols,
    /// The new id of each stored stack. Several stacks can have the same new id.
    pub stack_ids: Vec<u32>,
}

/// Returns whether [`reintern`] may change a tree of functions with these names.
pub fn may_differ_by_process(names: &Strings) -> bool {
    (0..names.len() as u32).map(|id| names.get(id)).any(|name| name.contains("+0x") || is_generated(name))
}

fn is_generated(name: &str) -> bool {
    matches!(fold_generated_name(name), Cow::Owned(_))
}

/// Returns `None` if no frame would change. All tables of `stored` must be complete, and their ids valid.
pub fn reintern(stored: &Symbols) -> Result<Option<Reinterned>, Fault> {
    let text = |id: u32| stored.strings.get(id);
    let moves = |mapping: &Mapping| mapping.rebased(0).0 != *mapping;
    if !stored.mappings.iter().any(moves) && !stored.functions.iter().any(|f| is_generated(text(f.name))) {
        return Ok(None);
    }
    let mut index = Index::default();
    let mut functions = vec![None; stored.functions.len()];
    let (mut locations, mut lines) = (Vec::with_capacity(stored.locations.len()), Vec::new());
    for (id, location) in (0u32..).zip(&stored.locations) {
        let (mapping, address) = match stored.mappings.get(location.mapping as usize) {
            None => (NO_MAPPING, location.address),
            Some(mapping) => {
                let (mapping, address) = mapping.rebased(location.address);
                let filename = index.string(text(mapping.filename).as_bytes())?;
                let build_id = index.string(text(mapping.build_id).as_bytes())?;
                (index.mapping(Mapping { filename, build_id, ..mapping })?, address)
            }
        };
        lines.clear();
        for line in stored.lines_of(id) {
            lines.push(Line {
                function: function_id(&mut index, stored, &mut functions, line.function)?,
                line: line.line,
            });
        }
        locations.push(index.location(mapping, address, location.is_folded, &lines)?);
    }
    let mut stack_ids = vec![ROOT; stored.stacks.parent.len()];
    for stack in 1..stack_ids.len() {
        let parent = stack_ids[stored.stacks.parent[stack] as usize];
        stack_ids[stack] = index.stack_child(parent, locations[stored.stacks.location[stack] as usize])?;
    }
    Ok(Some(Reinterned { symbols: index.symbols, stack_ids }))
}

/// Interns a function at its first use. Rows that are only the name of a load address are never used.
fn function_id(index: &mut Index, stored: &Symbols, known: &mut [Option<u32>], old: u32) -> Result<u32, Fault> {
    if let Some(id) = known[old as usize] {
        return Ok(id);
    }
    let f = stored.functions[old as usize];
    let [name, system_name, filename] =
        [f.name, f.system_name, f.filename].map(|id| index.name(stored.strings.get(id).as_bytes()));
    let id = index.function(Function { name: name?, system_name: system_name?, filename: filename?, ..f })?;
    Ok(*known[old as usize].insert(id))
}

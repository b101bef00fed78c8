//! Writes spans in ascending order as chunks, and then the index.

use std::io::Write;
use std::ops::Range;
use std::sync::Arc;

use flamestore_model::{Fault, Kind};
use foldhash::HashMap;

use super::chunk::{Chunk, Position, Scope, Span};
use super::index::{Entry, MAX_CHUNKS, TableIndex};
use crate::budget::Budget;
use crate::elf::layout::Mapping;
use crate::store::{self, ScopeId, Store, TextId};

/// The most remembered lookups in the store, for one chunk.
const MAX_LOOKUPS: usize = 1 << 14;

/// The sources of the frames of a span.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Names {
    /// The innermost scope.
    pub(crate) scope: Option<ScopeId>,
    /// Replaces the name of the outermost scope.
    pub(crate) symbol: Option<TextId>,
    /// The name of the outermost frame if it has no other.
    pub(crate) fallback: Option<TextId>,
    pub(crate) position: store::Position,
}

/// A scope of the chunk.
#[derive(Clone, Copy)]
struct Resolved {
    scope: u32,
    /// Set if the code is in an inlined function without a name. It then counts as the line of that call.
    position: Option<store::Position>,
}

pub(crate) struct TableWriter<'a> {
    store: Store<'a>,
    out: &'a mut dyn Write,
    budget: &'a Budget<'a>,
    entries: Vec<Entry>,
    written_bytes: u64,
    spans: u64,
    open: OpenChunk,
}

#[derive(Default)]
struct OpenChunk {
    chunk: Chunk,
    /// The store can have equal strings and scopes under several ids.
    strings: HashMap<Arc<str>, u32>,
    scopes: HashMap<Scope, u32>,
    text_ids: HashMap<TextId, u32>,
    scope_ids: HashMap<NamedScope, Option<Resolved>>,
}

/// A scope, with the symbol and the fallback name of its function.
type NamedScope = (Option<ScopeId>, Option<TextId>, Option<TextId>);

impl<'a> TableWriter<'a> {
    pub(crate) fn new(store: Store<'a>, out: &'a mut dyn Write, budget: &'a Budget<'a>) -> Self {
        TableWriter { store, out, budget, entries: Vec::new(), written_bytes: 0, spans: 0, open: OpenChunk::default() }
    }

    /// `addresses` has fewer than 2^32 bytes, and follows those of the last call.
    pub(crate) fn add(&mut self, addresses: Range<u64>, names: Names) -> Result<(), Fault> {
        self.budget.spend(1)?;
        if self.open.chunk.is_full() || self.open.text_ids.len().max(self.open.scope_ids.len()) > MAX_LOOKUPS {
            self.write_chunk()?;
        }
        let Some(Resolved { scope, position }) = self.resolve(names.scope, &names)? else { return Ok(()) };
        let position = self.position(position.unwrap_or(names.position))?;
        let size = (addresses.end - addresses.start) as u32;
        if let Some(last) = self.open.chunk.spans.last_mut()
            && (last.end(), last.scope, last.position) == (addresses.start, scope, position)
            && let Some(sum) = last.size.checked_add(size)
        {
            last.size = sum;
        } else {
            self.open.chunk.spans.push(Span { start: addresses.start, size, scope, position });
            self.spans += 1;
        }
        Ok(())
    }

    /// Copies a scope and its callers into the chunk. Returns `None` if the outermost function has no name.
    fn resolve(&mut self, id: Option<ScopeId>, names: &Names) -> Result<Option<Resolved>, Fault> {
        let key = (id, names.symbol, names.fallback);
        if let Some(&known) = self.open.scope_ids.get(&key) {
            return Ok(known);
        }
        let stored = id.map(|id| self.store.scope(id)).transpose()?.unwrap_or_default();
        let own_name = Some(stored.name).filter(|&name| name != TextId::default());
        let resolved = if stored.caller.is_none() {
            let name = names.symbol.or(own_name).or(names.fallback);
            name.map(|name| self.scope(name, stored.start_line, None)).transpose()?
        } else if let Some(caller) = self.resolve(stored.caller, names)? {
            let call = caller.position.unwrap_or(stored.call);
            Some(match own_name {
                Some(name) => {
                    let call = (caller.scope, self.position(call)?);
                    self.scope(name, stored.start_line, Some(call))?
                }
                None => Resolved { scope: caller.scope, position: Some(call) },
            })
        } else {
            None
        };
        self.open.scope_ids.insert(key, resolved);
        Ok(resolved)
    }

    fn scope(&mut self, name: TextId, start_line: u32, call: Option<(u32, Position)>) -> Result<Resolved, Fault> {
        let scope = Scope { name: self.string(name)?, start_line, call };
        let OpenChunk { chunk, scopes, .. } = &mut self.open;
        let index = scopes.entry(scope).or_insert_with(|| {
            chunk.scopes.push(scope);
            chunk.scopes.len() as u32 - 1
        });
        Ok(Resolved { scope: *index, position: None })
    }

    fn position(&mut self, position: store::Position) -> Result<Position, Fault> {
        Ok(Position { file: self.string(position.file)?, line: position.line })
    }

    fn string(&mut self, id: TextId) -> Result<u32, Fault> {
        let OpenChunk { chunk, strings, text_ids, .. } = &mut self.open;
        if let Some(&index) = text_ids.get(&id) {
            return Ok(index);
        }
        let text: Arc<str> = String::from_utf8_lossy(&self.store.text(id)?).into();
        self.budget.spend(text.len() as u64 / 4)?;
        let index = *strings.entry(text).or_insert_with_key(|text| chunk.add_string(text.clone()));
        text_ids.insert(id, index);
        Ok(index)
    }

    fn write_chunk(&mut self) -> Result<(), Fault> {
        let chunk = std::mem::take(&mut self.open).chunk;
        let (Some(first), Some(last)) = (chunk.spans.first(), chunk.spans.last()) else { return Ok(()) };
        if self.entries.len() == MAX_CHUNKS {
            return Err(Fault::new(
                Kind::TooLarge,
                format!("the table of the file needs more than {MAX_CHUNKS} chunks"),
            ));
        }
        self.write(&chunk.encode()?)?;
        self.entries.push(Entry { addresses: first.start..last.end(), end_offset: self.written_bytes });
        Ok(())
    }

    fn write(&mut self, bytes: &[u8]) -> Result<(), Fault> {
        self.budget.spend_written(bytes.len())?;
        self.written_bytes += bytes.len() as u64;
        self.out.write_all(bytes).map_err(|error| unwritable(&error))
    }

    /// Returns the position of the index, and the number of spans.
    pub(crate) fn finish(mut self, mappings: &[Mapping]) -> Result<(Range<u64>, u64), Fault> {
        self.write_chunk()?;
        let start = self.written_bytes;
        let index = TableIndex { mappings: mappings.to_vec(), chunks: std::mem::take(&mut self.entries) };
        self.write(&index.encode()?)?;
        self.out.flush().map_err(|error| unwritable(&error))?;
        Ok((start..self.written_bytes, self.spans))
    }
}

fn unwritable(error: &std::io::Error) -> Fault {
    Fault::unavailable(format!("cannot write the symbol table: {error}"))
}

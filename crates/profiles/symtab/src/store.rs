//! Strings and scopes of a conversion, in a scratch file. Sorted records refer to them by their offsets.

use std::fs::File;

use flamestore_model::{Fault, Kind};
use foldhash::HashMap;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::budget::Budget;
use crate::demangle::{cut, demangle_with_cost};
use crate::pages::Data;
use crate::scratch::{NewFile, Scratch};

/// The memory of an entry in a hash table that has just grown.
const ENTRY_BYTES: usize = 64;
/// The bytes that a demangler processes in one step of the budget.
const BYTES_PER_STEP: usize = 32;

/// The default is the empty string.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(crate) struct TextId(pub(crate) u32);

/// Later scopes have greater ids.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct ScopeId(pub(crate) u32);

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Position {
    pub(crate) file: TextId,
    pub(crate) line: u32,
}

/// A function, or one inlined call of a function.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Scope {
    pub(crate) caller: Option<ScopeId>,
    pub(crate) name: TextId,
    pub(crate) start_line: u32,
    /// The position of the call in the caller.
    pub(crate) call: Position,
}

pub(crate) struct StoreWriter<'a> {
    file: Scratch<'a>,
    /// Recent strings by their hash. It only saves work and space: a string may be stored twice.
    recent: HashMap<u64, TextId>,
    max_recent: usize,
    budget: &'a Budget<'a>,
}

impl<'a> StoreWriter<'a> {
    pub(crate) fn new(new_file: NewFile<'_>, cache_bytes: usize, budget: &'a Budget<'a>) -> Result<Self, Fault> {
        let mut file = Scratch::new(new_file, budget)?;
        // The empty string is at offset 0, so no scope is.
        file.append(&0u16.to_le_bytes())?;
        Ok(StoreWriter { file, recent: HashMap::default(), max_recent: cache_bytes / ENTRY_BYTES, budget })
    }

    pub(crate) fn text(&mut self, text: &str) -> Result<TextId, Fault> {
        self.intern(text, false)
    }

    /// Stores the demangled name of a symbol.
    pub(crate) fn symbol(&mut self, symbol: &str) -> Result<TextId, Fault> {
        self.intern(symbol, true)
    }

    fn intern(&mut self, text: &str, is_symbol: bool) -> Result<TextId, Fault> {
        if text.is_empty() {
            return Ok(TextId::default());
        }
        self.budget.spend(text.len() as u64 / 64)?;
        let hash = xxh3_64_with_seed(text.as_bytes(), is_symbol.into());
        if let Some(&id) = self.recent.get(&hash) {
            return Ok(id);
        }
        let demangled;
        let stored = if is_symbol {
            let cost;
            (demangled, cost) = demangle_with_cost(text);
            self.budget.spend((cost / BYTES_PER_STEP) as u64)?;
            &demangled
        } else {
            cut(text)
        };
        let id = TextId(self.append(&(stored.len() as u16).to_le_bytes())?);
        self.append(stored.as_bytes())?;
        if self.recent.len() >= self.max_recent {
            self.recent.clear();
        }
        self.recent.insert(hash, id);
        Ok(id)
    }

    pub(crate) fn scope(&mut self, scope: &Scope) -> Result<ScopeId, Fault> {
        let caller = scope.caller.map_or(0, |caller| caller.0);
        let fields = [caller, scope.name.0, scope.start_line, scope.call.file.0, scope.call.line];
        self.append(fields.map(u32::to_le_bytes).as_flattened()).map(ScopeId)
    }

    fn append(&mut self, bytes: &[u8]) -> Result<u32, Fault> {
        let too_large = |_| self.budget.fail(Fault::new(Kind::TooLarge, "the file has more than 4 GiB of names"));
        let offset = u32::try_from(self.file.size()).map_err(too_large)?;
        self.file.append(bytes).map(|()| offset)
    }

    pub(crate) fn finish(self) -> Result<File, Fault> {
        self.file.finish()
    }
}

pub(crate) struct Store<'a>(Data<'a>);

impl<'a> Store<'a> {
    /// `data` must be little-endian.
    pub(crate) fn new(data: Data<'a>) -> Self {
        Store(data)
    }

    pub(crate) fn text(&self, id: TextId) -> Result<Vec<u8>, Fault> {
        let mut bytes = vec![0; self.0.u16_at(id.0.into())?.into()];
        self.0.read_at(u64::from(id.0) + 2, &mut bytes).map(|()| bytes)
    }

    pub(crate) fn scope(&self, id: ScopeId) -> Result<Scope, Fault> {
        let mut fields = [[0; 4]; 5];
        self.0.read_at(id.0.into(), fields.as_flattened_mut())?;
        let [caller, name, start_line, file, line] = fields.map(u32::from_le_bytes);
        let (caller, call) = ((caller != 0).then_some(ScopeId(caller)), Position { file: TextId(file), line });
        Ok(Scope { caller, name: TextId(name), start_line, call })
    }
}

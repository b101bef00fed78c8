//! The blocks that this store has written recently, saved in its data folder. A start finds them even if a listing of
//! the bucket does not show them yet.
//!
//! The log is trimmed after a flush, and until the index lists the block, only a bucket listing shows it. Current
//! object stores list new objects at once, but proxies, caches and copies of buckets may not. The list is only a hint:
//! an entry without an object in the bucket is ignored.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::Path;

use flamestore_block::Ulid;
use flamestore_model::{Fault, TenantId};
use parking_lot::Mutex;

use crate::small_file;

const FILE: &str = "blocks-written";
/// By then listings are up to date, and the compactor has added the block to the index or replaced it.
const KEEP_MS: u64 = 2 * 86_400_000;
/// Maximum number of blocks. Beyond it, a new block replaces the oldest one of its tenant.
const MAX_BLOCKS: usize = 100_000;

/// Blocks by tenant.
pub(crate) type Blocks = BTreeMap<TenantId, BTreeSet<Ulid>>;

#[derive(Debug, Default)]
pub(crate) struct RecentBlocks(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    blocks: Blocks,
    count: usize,
    /// Whether the list changed since it was saved.
    changed: bool,
}

impl RecentBlocks {
    pub(crate) fn of(blocks: Blocks) -> Self {
        let count = blocks.values().map(BTreeSet::len).sum();
        RecentBlocks(Mutex::new(State { blocks, count, changed: false }))
    }

    pub(crate) fn add(&self, tenant: &TenantId, block: Ulid) {
        let mut state = self.0.lock();
        let full = state.count >= MAX_BLOCKS;
        let of_tenant = state.blocks.entry(tenant.clone()).or_default();
        if of_tenant.insert(block) && !(full && of_tenant.pop_first().is_some()) {
            state.count += 1;
        }
        state.changed = true;
    }

    /// Removes blocks that are listed in the index or deleted.
    pub(crate) fn forget(&self, tenant: &TenantId, blocks: &[Ulid]) {
        let mut state = self.0.lock();
        let Some(of_tenant) = state.blocks.get_mut(tenant) else { return };
        let gone = blocks.iter().filter(|block| of_tenant.remove(block)).count();
        state.count -= gone;
        state.changed |= gone > 0;
    }

    /// Saves the list. Tenants without blocks stay in it, because a listing may not show them either.
    pub(crate) fn save(&self, dir: &Path, now_ms: i64) -> Result<(), Fault> {
        let oldest = u64::try_from(now_ms).unwrap_or(0).saturating_sub(KEEP_MS);
        let text = {
            let mut state = self.0.lock();
            if !state.changed {
                return Ok(());
            }
            state.blocks.values_mut().for_each(|blocks| blocks.retain(|block| block.unix_ms() >= oldest));
            state.count = state.blocks.values().map(BTreeSet::len).sum();
            state.changed = false;
            to_text(&state.blocks)
        };
        small_file::replace(dir, FILE, text.as_bytes()).inspect_err(|_| self.0.lock().changed = true)
    }
}

/// Reads the saved list. It is empty at the first start.
pub(crate) fn load(dir: &Path) -> Result<Blocks, Fault> {
    let path = dir.join(FILE);
    match std::fs::read(&path) {
        Ok(text) => Ok(parse(&String::from_utf8_lossy(&text), &path)),
        Err(e) if e.kind() == ErrorKind::NotFound => Ok(Blocks::new()),
        Err(e) => Err(small_file::failed(&path, e)),
    }
}

/// Writes a line for each tenant: its name and its blocks.
fn to_text(blocks: &Blocks) -> String {
    let line = |(tenant, blocks): (&TenantId, &BTreeSet<Ulid>)| {
        let blocks: String = blocks.iter().map(|block| format!(" {block}")).collect();
        format!("{}{blocks}\n", tenant.as_str())
    };
    blocks.iter().map(line).collect()
}

fn parse(text: &str, path: &Path) -> Blocks {
    let mut blocks = Blocks::new();
    for line in text.lines() {
        let mut words = line.split(' ');
        let tenant = words.next().and_then(|name| TenantId::parse(name).ok());
        let ids: Option<BTreeSet<Ulid>> = words.map(Ulid::parse).collect();
        match tenant.zip(ids) {
            Some((tenant, ids)) => drop(blocks.insert(tenant, ids)),
            None => tracing::error!(path = %path.display(), line, "a line of this file cannot be read and is ignored"),
        }
    }
    blocks
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_are_remembered_until_they_are_replaced_or_old() {
        let dir = tempfile::tempdir().unwrap();
        let (a, b) = (TenantId::parse("a").unwrap(), TenantId::parse("b").unwrap());
        let id = |day: u64, n| Ulid::new(day * 86_400_000, n);
        let written = RecentBlocks::of(load(dir.path()).unwrap());
        for (tenant, block) in [(&a, id(10, 1)), (&a, id(13, 2)), (&a, id(13, 3)), (&b, id(10, 4))] {
            written.add(tenant, block);
        }
        written.forget(&a, &[id(13, 3), id(13, 9)]);
        written.save(dir.path(), 14 * 86_400_000).unwrap();
        let read = load(dir.path()).unwrap();
        assert_eq!(read[&a], BTreeSet::from([id(13, 2)]));
        assert!(read[&b].is_empty(), "the tenant stays");
        std::fs::write(dir.path().join(FILE), "a nonsense\nb\n\u{fffd}").unwrap();
        assert_eq!(load(dir.path()).unwrap().keys().collect::<Vec<_>>(), [&b]);
    }

    #[test]
    fn the_number_of_blocks_is_limited() {
        let written = RecentBlocks::default();
        let tenant = TenantId::parse("a").unwrap();
        (0..MAX_BLOCKS as u128 + 5).for_each(|n| written.add(&tenant, Ulid(n)));
        let state = written.0.lock();
        assert_eq!((state.count, state.blocks[&tenant].len()), (MAX_BLOCKS, MAX_BLOCKS));
        assert_eq!(state.blocks[&tenant].first(), Some(&Ulid(5)));
    }
}

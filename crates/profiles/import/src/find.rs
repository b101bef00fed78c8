//! Lists the objects of a bucket or a data folder, and the folders that look like data but have no known place in it.

use flamestore_model::Fault;

use crate::blob::Source;
use crate::bucket::SourceObject;
use crate::{v1, v2};

/// Pyroscope 2.x without a bucket keeps one at `v2/shared` in its data folder, beside the blocks of 1.x. Other buckets below
/// the source may belong to other installations, so they are only reported.
const NESTED_BUCKETS: [&str; 2] = ["v2/shared", "shared"];
/// Have no profiles. `dlq` has only the metadata of segments.
const WITHOUT_PROFILES: [&str; 4] = ["adhoc", "dlq", "lost+found", "markers"];
const DATA_FILES: [&str; 2] = ["block.bin", "profiles.parquet"];
/// Bounds the search of one unknown folder.
const MAX_SEARCHED_FOLDERS: usize = 200;

#[derive(Debug, Default)]
pub struct Listing {
    pub objects: Vec<SourceObject>,
    pub unread: Vec<UnreadFolder>,
}

#[derive(Debug)]
pub struct UnreadFolder {
    pub key: String,
    pub reason: UnreadReason,
}

#[derive(Debug)]
pub enum UnreadReason {
    /// It belongs to this tenant, which is marked for deletion.
    DeletedTenant(String),
    /// It has profiles of the first storage that are in no block yet.
    Head,
    /// It has this folder, which looks like a block.
    UnknownPlace(String),
    /// It is unknown, and its search has reached the limit.
    TooLarge,
    Unlisted(Fault),
}

/// Lists the objects of both storages.
pub fn find(source: &dyn Source) -> Result<Listing, Fault> {
    let mut finder = Finder { source, listing: Listing::default() };
    finder.bucket("", &source.folders("")?)?;
    Ok(finder.listing)
}

struct Finder<'a> {
    source: &'a dyn Source,
    listing: Listing,
}

impl Finder<'_> {
    /// `prefix` is empty or ends with a slash.
    fn bucket(&mut self, prefix: &str, names: &[String]) -> Result<(), Fault> {
        for name in names.iter().filter(|name| *name != "lost+found") {
            let top = format!("{prefix}{name}");
            let inner = self.source.folders(&top)?;
            // A tenant can have any name.
            if NESTED_BUCKETS.contains(&&*top) && !inner.iter().any(|child| v1::has_blocks(child)) {
                self.bucket(&format!("{top}/"), &inner)?;
                continue;
            }
            let mut others = Vec::new();
            for child in &inner {
                let folder = format!("{top}/{child}");
                if v1::has_blocks(child) {
                    self.blocks_of_tenant(name, &top, folder)?;
                } else if v2::is_shard(name, child) {
                    self.shard(&folder)?;
                } else if NESTED_BUCKETS.contains(&&*folder) {
                    self.bucket(&format!("{folder}/"), &self.source.folders(&folder)?)?;
                } else {
                    others.push(folder);
                }
            }
            match others.len() == inner.len() {
                true => self.unknown(top),
                false => others.into_iter().for_each(|folder| self.unknown(folder)),
            }
        }
        Ok(())
    }

    fn blocks_of_tenant(&mut self, tenant: &str, top: &str, folder: String) -> Result<(), Fault> {
        if v1::has_deleted_tenant(self.source, &folder)? || v1::has_deleted_tenant(self.source, top)? {
            self.listing.unread.push(UnreadFolder { key: folder, reason: UnreadReason::DeletedTenant(tenant.into()) });
            return Ok(());
        }
        let blocks = self.blocks(&folder)?;
        self.listing.objects.extend(blocks.into_iter().map(|key| SourceObject { key, tenant: Some(tenant.into()) }));
        Ok(())
    }

    fn shard(&mut self, shard: &str) -> Result<(), Fault> {
        for tenant in self.source.folders(shard)? {
            let keys = self.blocks(&format!("{shard}/{tenant}"))?.into_iter().map(|block| format!("{block}/block.bin"));
            self.listing.objects.extend(keys.map(|key| SourceObject { key, tenant: None }));
        }
        Ok(())
    }

    /// Returns the keys of the blocks in a folder, and searches its other folders.
    fn blocks(&mut self, folder: &str) -> Result<Vec<String>, Fault> {
        let keys = self.source.folders(folder)?.into_iter().map(|name| format!("{folder}/{name}"));
        let (blocks, others): (Vec<_>, Vec<_>) = keys.partition(|key| is_ulid(name_of(key)));
        others.into_iter().for_each(|other| self.unknown(other));
        Ok(blocks)
    }

    /// The import does not need the folder, so a fault does not end it.
    fn unknown(&mut self, key: String) {
        let reason = search(self.source, &key).unwrap_or_else(|fault| Some(UnreadReason::Unlisted(fault)));
        self.listing.unread.extend(reason.map(|reason| UnreadFolder { key, reason }));
    }
}

/// Returns `None` if nothing in a folder looks like a block.
fn search(source: &dyn Source, folder: &str) -> Result<Option<UnreadReason>, Fault> {
    let mut waiting = vec![folder.to_owned()];
    for _ in 0..MAX_SEARCHED_FOLDERS {
        let Some(key) = waiting.pop() else { break };
        if WITHOUT_PROFILES.contains(&name_of(&key)) {
            continue;
        }
        let inner = source.folders(&key)?;
        if let Some(block) = inner.iter().find(|name| is_ulid(name)) {
            let is_head = name_of(&key) == "head";
            return Ok(Some(if is_head {
                UnreadReason::Head
            } else {
                UnreadReason::UnknownPlace(format!("{key}/{block}"))
            }));
        }
        for file in DATA_FILES {
            if source.size(&format!("{key}/{file}"))?.is_some() {
                return Ok(Some(UnreadReason::UnknownPlace(key)));
            }
        }
        waiting.extend(inner.iter().map(|name| format!("{key}/{name}")));
    }
    Ok((!waiting.is_empty()).then_some(UnreadReason::TooLarge))
}

fn name_of(key: &str) -> &str {
    key.rsplit_once('/').map_or(key, |(_, name)| name)
}

fn is_ulid(name: &str) -> bool {
    name.len() == 26 && name.bytes().all(|byte| byte.is_ascii_alphanumeric())
}

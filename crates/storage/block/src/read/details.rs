//! Reads the `meta.json` of a block whose entry in the index is brief.

use std::sync::Arc;

use flamestore_model::Fault;

use crate::meta::{META_FILE, Meta};
use crate::read::Block;
use crate::read::cache::{CachedItem, Entry, Key};

impl Block {
    /// Returns the same block with its datasets and files. A [brief](Meta::is_brief) block has no rows without them.
    pub async fn detailed(&self) -> Result<Block, Fault> {
        if !self.meta.is_brief() {
            return Ok(self.clone());
        }
        let load = Box::pin(async {
            let key = self.key(META_FILE);
            let meta = Meta::from_json(&self.bucket.get(&key).await?).map_err(|fault| fault.at(&key))?;
            Ok(Entry::Meta(Arc::new(meta)))
        });
        let key = Key { tenant: self.tenant.clone(), block: self.meta.ulid, item: CachedItem::Meta };
        match self.cache.get(self.account(), key, load).await? {
            Entry::Meta(meta) => Ok(Block { meta, ..self.clone() }),
            _ => Err(Fault::internal("block cache: the entry of a meta.json has another type")),
        }
    }
}

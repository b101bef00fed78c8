//! Reads a folder of Parquet files that is not a block, with the caches and checksums of a block.

use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

use flamestore_model::{Fault, TenantId};
use flamestore_objstore::Bucket;
use futures::future::BoxFuture;

use crate::meta::{FileMeta, Meta};
use crate::read::cache::{CachedItem, Entry, Key};
use crate::read::columns::Columns;
use crate::read::{Block, BlockCache, BlockDamage};
use crate::ulid::Ulid;

/// The immutable files in `<tenant>/<parent>/<ULID>/`. It is cheap to clone.
#[derive(Debug, Clone)]
pub struct TableFolder {
    /// A block without datasets that has the files.
    block: Block,
}

/// Identifies a value that was decoded from the files of a folder, in the cache.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct DecodedKey {
    pub name: &'static str,
    /// Distinguishes the values with the same name.
    pub variant: Option<u64>,
}

fn wrong_entry() -> Fault {
    Fault::internal("block cache: the entry of a folder has another type")
}

impl TableFolder {
    /// `files` reads the list of the files. It runs only if the list is not cached.
    pub async fn open(
        bucket: Bucket,
        tenant: &TenantId,
        parent: Cow<'static, str>,
        ulid: Ulid,
        cache: Arc<BlockCache>,
        files: BoxFuture<'_, Result<Vec<FileMeta>, Fault>>,
    ) -> Result<Self, Fault> {
        let load = Box::pin(async {
            let files = files.await?;
            Ok(Entry::Meta(Arc::new(Meta { ulid, tenant: tenant.to_string(), files, ..Meta::default() })))
        });
        let key = Key { tenant: tenant.clone(), block: ulid, item: CachedItem::Meta };
        let Entry::Meta(meta) = cache.get(bucket.account(), key, load).await? else { return Err(wrong_entry()) };
        Ok(TableFolder { block: Block { folder: parent, ..Block::open(bucket, tenant.clone(), meta, cache)? } })
    }

    pub fn has(&self, file: &str) -> bool {
        self.block.meta.file_named(file).is_ok()
    }

    /// Verifies every checksum, and adds the damage to `damages`. Fails only if the bucket fails.
    pub async fn verify(&self, damages: &mut Vec<BlockDamage>) -> Result<(), Fault> {
        for file in &self.block.meta.files {
            Box::pin(self.block.verify_bytes(file, damages, &|_| {})).await?;
        }
        Ok(())
    }

    /// Loads some footers concurrently. An error occurs again when the file is read.
    pub async fn open_ahead(&self, files: Vec<&'static str>) {
        let opened = Vec::from_iter(files.into_iter().map(|file| self.block.open_named(None, file)));
        drop(futures::future::join_all(opened).await);
    }

    pub async fn row_count(&self, file: &'static str) -> Result<u64, Fault> {
        Ok(self.block.open_named(self.block.account(), file).await?.footer.rows())
    }

    /// Returns the first row of each row group.
    pub async fn row_groups(&self, file: &'static str) -> Result<Vec<u64>, Fault> {
        Ok(self.block.open_named(self.block.account(), file).await?.footer.group_rows.to_vec())
    }

    /// Fetches the pages with these rows and columns. Columns that the file does not have are skipped.
    pub async fn columns(&self, file: &'static str, paths: &[&str], rows: &[Range<u64>]) -> Result<Columns, Fault> {
        self.block.columns_of(file, paths, rows).await
    }

    /// Returns a value from the cache, or else from `decode`. `bytes_of` computes its memory.
    pub async fn decoded<T: Clone + Send + Sync + 'static>(
        &self,
        key: DecodedKey,
        decode: BoxFuture<'_, Result<T, Fault>>,
        bytes_of: fn(&T) -> usize,
    ) -> Result<T, Fault> {
        let load = async {
            let value = decode.await?;
            Ok(Entry::Decoded { bytes: bytes_of(&value), value: Arc::new(value) })
        };
        let entry = self.block.cache.get(self.block.account(), self.cache_key(key), load).await?;
        value_of(&entry).ok_or_else(wrong_entry)
    }

    /// Returns a value only if it is cached.
    pub fn cached<T: Clone + 'static>(&self, key: DecodedKey) -> Option<T> {
        value_of(&self.block.cache.look(None, &self.cache_key(key))?)
    }

    fn cache_key(&self, key: DecodedKey) -> Key {
        Key { tenant: self.block.tenant.clone(), block: self.block.meta.ulid, item: CachedItem::Decoded(key) }
    }
}

fn value_of<T: Clone + 'static>(entry: &Entry) -> Option<T> {
    let Entry::Decoded { value, .. } = entry else { return None };
    value.downcast_ref::<T>().cloned()
}

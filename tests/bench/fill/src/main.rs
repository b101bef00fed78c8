//! Copies blocks and summaries to more hours, services and days than the benchmark could push. The folders are those of
//! tenants, and no server may run on them. Standard input has a list of [`Change`]s as JSON, one for each copy.
//!
//! ```text
//! flamestore-bench-fill blocks FROM TO       adds copies of the blocks
//! flamestore-bench-fill summaries FROM TO    replaces all summaries with copies of those of the day of the blocks
//! flamestore-bench-fill widen FROM TO        replaces them with those of the day of TO, each with all copies of its services
//! ```

mod copy;
mod pages;
mod rename;
mod rewrite;
mod shift;
mod widen;

use std::error::Error;
use std::path::Path;
use std::sync::Arc;
use std::{env, fs, io};

use flamestore_block::Shard;
use flamestore_clock::SystemClock;
use flamestore_index::{Index, Snapshot};
use flamestore_model::TenantId;
use flamestore_objstore::Bucket;
use serde::Deserialize;

use crate::rename::Renames;

type Result<T, E = Box<dyn Error>> = std::result::Result<T, E>;

/// How a copy differs from its original.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Change {
    shift_nanos: i64,
    renames: Renames,
    /// Closes the open ends of the shards of blocks.
    shard: Option<Shard>,
    /// Selects the blocks that begin in the hour with this start, and gives their profiles new ids. Without it, all are copied.
    hour_nanos: Option<i64>,
}

fn main() -> Result<()> {
    let usage =
        "usage: flamestore-bench-fill blocks|summaries|widen FROM_TENANT_FOLDER TO_TENANT_FOLDER < CHANGES.json";
    let args: Vec<String> = env::args().skip(1).collect();
    let [command, from, to] = args.as_slice() else { return Err(usage.into()) };
    let copy = match command.as_str() {
        "blocks" => copy::blocks,
        "summaries" => copy::summaries,
        "widen" => widen::summaries,
        _ => return Err(usage.into()),
    };
    let changes: Vec<Change> = serde_json::from_reader(io::stdin().lock())?;
    let source = Tenant::open(Path::new(from))?;
    if source.index.blocks.is_empty() {
        return Err(format!("the index of {from} lists no blocks").into());
    }
    let mut target = Tenant::open(Path::new(to))?;
    copy(&source, &mut target, &changes)?;
    target.write_index()
}

struct Tenant<'a> {
    folder: &'a Path,
    index: Snapshot,
}

impl<'a> Tenant<'a> {
    /// Creates the tenant if it is missing.
    fn open(folder: &'a Path) -> Result<Self> {
        fs::create_dir_all(folder.join("index"))?;
        let name = folder.file_name().ok_or("a tenant's folder has no name")?.to_string_lossy();
        let bucket = Bucket::filesystem(folder.parent().ok_or("a tenant's folder is in no bucket")?)?;
        let index = Index::new(bucket, TenantId::parse(&name)?, Arc::new(SystemClock::default()));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let index = runtime.block_on(index.latest())?.snapshot?;
        Ok(Tenant { folder, index })
    }

    fn remove_summaries(&mut self) -> Result<()> {
        if self.folder.join("summaries").exists() {
            fs::remove_dir_all(self.folder.join("summaries"))?;
        }
        self.index.summaries.clear();
        Ok(())
    }

    fn write_index(mut self) -> Result<()> {
        // That of a large tenant, for which the copies stand.
        self.index.set_brief(true);
        self.index.seq += 1;
        Ok(fs::write(self.folder.join(format!("index/{:020}.json.zst", self.index.seq)), self.index.to_bytes()?)?)
    }
}

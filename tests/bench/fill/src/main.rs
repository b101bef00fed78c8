//! Fills the bucket of the benchmark `history` with more days and services than it could push. No server may run on it.
//!
//! ```text
//! flamestore-bench-fill TENANT_FOLDER add < SERVICES.json    writes compacted blocks of services with tiny profiles
//! flamestore-bench-fill TENANT_FOLDER repeat DAYS            copies the day of the blocks to so many days before it
//! ```

mod repeat;
mod shift;
mod tiny;

use std::error::Error;
use std::path::Path;
use std::{env, fs, io};

use flamestore_index::Snapshot;

type Result<T, E = Box<dyn Error>> = std::result::Result<T, E>;

fn main() -> Result<()> {
    let args: Vec<String> = env::args().skip(1).collect();
    let usage = "usage: flamestore-bench-fill TENANT_FOLDER add | repeat DAYS";
    let (tenant, command) = args.split_first().ok_or(usage)?;
    let (tenant, index) = (Path::new(tenant), Path::new(tenant).join("index"));
    let snapshots = fs::read_dir(&index)?.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>>>()?;
    let latest = snapshots.iter().filter(|path| path.extension().is_some_and(|it| it == "zst")).max();
    let mut snapshot = Snapshot::from_bytes(&fs::read(latest.ok_or("the tenant has no index")?)?)?;
    match command {
        [add] if add == "add" => tiny::add(tenant, &mut snapshot, &serde_json::from_reader(io::stdin().lock())?)?,
        [repeat, days] if repeat == "repeat" => repeat::repeat(tenant, &mut snapshot, days.parse()?)?,
        _ => return Err(usage.into()),
    }
    snapshot.set_brief(true);
    snapshot.seq += 1;
    Ok(fs::write(index.join(format!("{:020}.json.zst", snapshot.seq)), snapshot.to_bytes()?)?)
}

//! Copies the blocks and summaries of a day to the days before it. Files without times become hard links.

use std::fs;
use std::path::Path;

use flamestore_block::meta::{FileMeta, META_FILE};
use flamestore_block::summary::{Period, SummaryInfo};
use flamestore_block::{Meta, Origin, Ulid};
use flamestore_index::Snapshot;
use flamestore_objstore::sealed;
use serde::{Deserialize, Serialize};

use crate::Result;
use crate::shift::shifted;

#[derive(Serialize, Deserialize)]
struct SummaryMeta {
    summary: SummaryInfo,
    files: Vec<FileMeta>,
}

pub(crate) fn repeat(tenant: &Path, snapshot: &mut Snapshot, days: i64) -> Result<()> {
    let day = Period::Day.around(snapshot.blocks.first().ok_or("the tenant has no blocks")?.min_time_nanos);
    let blocks: Vec<Ulid> = snapshot.blocks.iter().map(|block| block.ulid).collect();
    let summaries: Vec<SummaryInfo> = snapshot.summaries.iter().filter(|it| day.covers(it.window())).cloned().collect();
    for back_nanos in (1..=days).map(|days| days * Period::Day.nanos()) {
        let earlier = |ulid: Ulid| Ulid::new(ulid.unix_ms() - back_nanos as u64 / 1_000_000, ulid.0);
        for ulid in &blocks {
            let [from, to] = [*ulid, earlier(*ulid)].map(|ulid| tenant.join(format!("blocks/{ulid}")));
            let mut meta = Meta::from_json(&fs::read(from.join(META_FILE))?)?;
            copy_files(&from, &to, &mut meta.files, back_nanos)?;
            meta.ulid = earlier(*ulid);
            (meta.sources, meta.origins) = (Vec::new(), vec![Origin::of_split(meta.ulid)]);
            meta.stats.bytes = meta.files.iter().map(|file| file.size).sum();
            let mut datasets = meta.datasets.to_vec();
            let times = datasets.iter_mut().flat_map(|it| [&mut it.min_time_nanos, &mut it.max_time_nanos]);
            times.chain([&mut meta.min_time_nanos, &mut meta.max_time_nanos]).for_each(|time| *time -= back_nanos);
            meta.datasets = datasets.into();
            fs::write(to.join(META_FILE), meta.to_json()?)?;
            snapshot.add(meta);
        }
        for info in &summaries {
            let folder = |ulid| tenant.join(format!("{}/{ulid}", info.period.folder()));
            let (from, to) = (folder(info.ulid), folder(earlier(info.ulid)));
            let mut meta: SummaryMeta = sealed::open(&fs::read(from.join(META_FILE))?)?;
            copy_files(&from, &to, &mut meta.files, back_nanos)?;
            meta.summary.ulid = earlier(info.ulid);
            fs::write(to.join(META_FILE), sealed::seal(serde_json::to_vec(&meta)?))?;
            snapshot.summaries.push(meta.summary);
        }
    }
    snapshot.summaries.sort_by_key(|info| (info.ulid.unix_ms(), info.period));
    Ok(())
}

fn copy_files(from: &Path, to: &Path, files: &mut [FileMeta], back_nanos: i64) -> Result<()> {
    fs::create_dir(to)?;
    for file in files {
        let (from, to) = (from.join(&file.path), to.join(&file.path));
        let Some((bytes, tail_bytes)) = shifted(&from, -back_nanos)? else {
            fs::hard_link(from, to)?;
            continue;
        };
        (file.size, file.tail_bytes, file.crc32c) = (bytes.len() as u64, tail_bytes, crc32c::crc32c(&bytes));
        file.piece_crc32c = bytes.chunks(file.piece_bytes as usize).map(crc32c::crc32c).collect();
        fs::write(to, bytes)?;
    }
    Ok(())
}

//! Copies the folders of blocks and summaries, and lists them in the index. Files that do not change become hard links.

use std::fs;
use std::path::Path;

use flamestore_block::meta::{FileMeta, META_FILE};
use flamestore_block::ulid::block_id;
use flamestore_block::{Meta, Origin, Ulid};
use flamestore_objstore::sealed;
use flamestore_summary::{Period, SummaryInfo};
use serde::{Deserialize, Serialize};

use crate::rewrite::rewritten;
use crate::{Change, Result, Tenant};

#[derive(Serialize, Deserialize)]
struct SummaryMeta {
    summary: SummaryInfo,
    files: Vec<FileMeta>,
}

pub(crate) fn blocks(source: &Tenant<'_>, target: &mut Tenant<'_>, changes: &[Change]) -> Result<()> {
    for change in changes {
        for block in &source.index.blocks {
            if change.hour_nanos.is_some_and(|start| start != Period::Hour.around(block.min_time_nanos).from_nanos) {
                continue;
            }
            let from = source.folder.join(format!("blocks/{}", block.ulid));
            let mut meta = changed(Meta::from_json(&fs::read(from.join(META_FILE))?)?, change)?;
            let to = target.folder.join(format!("blocks/{}", meta.ulid));
            copy_files(&from, &to, &mut meta.files, change)?;
            meta.stats.bytes = meta.files.iter().map(|file| file.size).sum();
            fs::write(to.join(META_FILE), meta.to_json()?)?;
            target.index.add(meta);
        }
    }
    Ok(())
}

fn changed(mut meta: Meta, change: &Change) -> Result<Meta> {
    meta.shard.from = change.renames.of_text(&meta.shard.from)?;
    meta.shard.until = meta.shard.until.map(|until| change.renames.of_text(&until)).transpose()?;
    if let Some(outer) = &change.shard {
        meta.shard.from = meta.shard.from.max(outer.from.clone());
        meta.shard.until = meta.shard.until.or(outer.until.clone());
    }
    meta.ulid = block_id(shifted_ms(meta.ulid, change), &[&meta.ulid.0.to_le_bytes(), meta.shard.from.as_bytes()]);
    // Of two blocks with a common origin, readers take only one.
    meta.level = meta.level.max(1);
    meta.origin = Origin::default();
    meta.origins = vec![Origin::of_split(meta.ulid)];
    meta.sources.clear();
    meta.min_time_nanos += change.shift_nanos;
    meta.max_time_nanos += change.shift_nanos;
    let mut datasets = meta.datasets.to_vec();
    for dataset in &mut datasets {
        dataset.min_time_nanos += change.shift_nanos;
        dataset.max_time_nanos += change.shift_nanos;
        dataset.service_name = change.renames.of_text(&dataset.service_name)?;
    }
    meta.datasets = datasets.into();
    Ok(meta)
}

pub(crate) fn summaries(source: &Tenant<'_>, target: &mut Tenant<'_>, changes: &[Change]) -> Result<()> {
    target.remove_summaries()?;
    let day = Period::Day.around(source.index.blocks[0].min_time_nanos);
    for change in changes {
        for info in source.index.summaries.iter().filter(|info| day.covers(info.window())) {
            let ulid = Ulid::new(shifted_ms(info.ulid, change), info.ulid.0);
            target.index.summaries.push(SummaryInfo { ulid, ..info.clone() });
            if info.is_empty {
                continue;
            }
            let from = source.folder.join(format!("{}/{}", info.period.folder(), info.ulid));
            let to = target.folder.join(format!("{}/{ulid}", info.period.folder()));
            let mut meta: SummaryMeta = sealed::open(&fs::read(from.join(META_FILE))?)?;
            meta.summary.ulid = ulid;
            // Another day has other pods, but the same code.
            let (code, others): (Vec<_>, Vec<_>) = meta.files.iter_mut().partition(|file| has_code(file));
            copy_files(&from, &to, others, change)?;
            code.iter().try_for_each(|file| fs::hard_link(from.join(&file.path), to.join(&file.path)))?;
            fs::write(to.join(META_FILE), sealed::seal(serde_json::to_vec(&meta)?))?;
        }
    }
    target.index.summaries.sort_by_key(|info| (info.ulid.unix_ms(), info.period));
    Ok(())
}

fn shifted_ms(ulid: Ulid, change: &Change) -> u64 {
    ulid.unix_ms().saturating_add_signed(change.shift_nanos / 1_000_000)
}

fn has_code(file: &FileMeta) -> bool {
    file.path.ends_with("functions.parquet") || file.path.ends_with("libraries.parquet")
}

fn copy_files<'a>(
    from: &Path,
    to: &Path,
    files: impl IntoIterator<Item = &'a mut FileMeta>,
    change: &Change,
) -> Result<()> {
    fs::create_dir_all(to)?;
    for file in files {
        let original = from.join(&file.path);
        let Some(new) = rewritten(&original, change).map_err(|e| format!("{}: {e}", original.display()))? else {
            fs::hard_link(original, to.join(&file.path))?;
            continue;
        };
        file.size = new.bytes.len() as u64;
        file.tail_bytes = new.tail_bytes;
        file.crc32c = crc32c::crc32c(&new.bytes);
        file.piece_crc32c = new.bytes.chunks(file.piece_bytes as usize).map(crc32c::crc32c).collect();
        fs::write(to.join(&file.path), new.bytes)?;
    }
    Ok(())
}

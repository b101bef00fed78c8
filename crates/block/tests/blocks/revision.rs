//! Tests that the same rows are always encoded as the same bytes, unless the writer's revision changes.

use flamestore_block::{BlockMeta, DatasetInput, REVISION, write_block};

use crate::made::{self, Size};
use crate::{block_meta, held};

const SIZE: Size = Size { functions: 20, stacks: 12, pods: 2, profiles: 300, samples: 40, links: false };

/// Checksums of the files of a block with roll-ups, in the order of `meta.json`.
fn checksums() -> Vec<(String, u32)> {
    let datasets: Vec<held::Dataset> = vec![made::dataset("checkout", 11, SIZE), made::dataset("payment", 12, SIZE)];
    let inputs: Vec<&dyn DatasetInput> = datasets.iter().map(|d| d as _).collect();
    let written = write_block(&inputs, &BlockMeta { level: 1, ..block_meta() }).unwrap();
    written.meta.files.into_iter().map(|file| (file.path, file.crc32c)).collect()
}

#[test]
fn another_revision_is_due_when_the_bytes_change() {
    let checksums: Vec<(String, u32)> = checksums();
    let said: Vec<(&str, u32)> = checksums.iter().map(|(path, crc)| (path.as_str(), *crc)).collect();
    let of_revision_5 = [
        ("series.parquet", 144721095),
        ("profiles.parquet", 4180537132),
        ("samples.parquet", 3190003453),
        ("stacktraces.parquet", 3844784848),
        ("fn_tree.parquet", 3139779852),
        ("locations.parquet", 111449213),
        ("functions.parquet", 3442261721),
        ("rollup_block.parquet", 4147719575),
        ("rollup_block_samples.parquet", 154652672),
        ("rollup_1h.parquet", 4030340870),
        ("rollup_1h_samples.parquet", 1908512103),
    ];
    assert_eq!(
        (REVISION, said.as_slice()),
        (5, of_revision_5.as_slice()),
        "the same rows are encoded differently: increase REVISION in layout.rs and update the checksums here"
    );
}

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
        ("series.parquet", 1679260193),
        ("profiles.parquet", 3815457797),
        ("samples.parquet", 4007909041),
        ("stacktraces.parquet", 3092920390),
        ("fn_tree.parquet", 3957685568),
        ("locations.parquet", 1779673755),
        ("functions.parquet", 1749797759),
        ("rollup_block.parquet", 2244627809),
        ("rollup_block_samples.parquet", 1509396556),
        ("rollup_1h.parquet", 2194243568),
        ("rollup_1h_samples.parquet", 553768235),
    ];
    assert_eq!(
        (REVISION, said.as_slice()),
        (5, of_revision_5.as_slice()),
        "the same rows are encoded differently: increase REVISION in layout.rs and update the checksums here"
    );
}

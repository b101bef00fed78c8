//! Tests that the same rows are always encoded as the same bytes, unless the writer's revision changes.

use flamestore_block::{BlockMeta, DatasetInput, REVISION, write_block};

use crate::made::{self, Size};
use crate::{block_meta, held, rolled};

const SIZE: Size = Size { functions: 20, stacks: 12, pods: 2, profiles: 300, samples: 40, links: false };

/// Checksums of the files of a block with roll-ups, in the order of `meta.json`.
fn checksums() -> Vec<(String, u32)> {
    let datasets: Vec<held::Dataset> =
        vec![rolled::with_many_lines(), made::dataset("checkout", 11, SIZE), made::dataset("payment", 12, SIZE)];
    let inputs: Vec<&dyn DatasetInput> = datasets.iter().map(|d| d as _).collect();
    let written = write_block(&inputs, &BlockMeta { level: 1, ..block_meta() }).unwrap();
    written.meta.files.into_iter().map(|file| (file.path, file.crc32c)).collect()
}

#[test]
fn another_revision_is_due_when_the_bytes_change() {
    let checksums: Vec<(String, u32)> = checksums();
    let said: Vec<(&str, u32)> = checksums.iter().map(|(path, crc)| (path.as_str(), *crc)).collect();
    let of_revision_8 = [
        ("series.parquet", 187407383),
        ("profiles.parquet", 3451963597),
        ("samples.parquet", 3368820089),
        ("stacktraces.parquet", 3111553972),
        ("fn_tree.parquet", 1529858950),
        ("locations.parquet", 3338499064),
        ("functions.parquet", 3298963388),
        ("rollup_tree.parquet", 2874303862),
        ("rollup_tree_samples.parquet", 51908872),
        ("rollup_block.parquet", 4034513788),
        ("rollup_block_samples.parquet", 3544670215),
        ("rollup_1h.parquet", 3132257804),
        ("rollup_1h_samples.parquet", 154970011),
    ];
    assert_eq!(
        (REVISION, said.as_slice()),
        (8, of_revision_8.as_slice()),
        "the same rows are encoded differently: increase REVISION in layout.rs and update the checksums here"
    );
}

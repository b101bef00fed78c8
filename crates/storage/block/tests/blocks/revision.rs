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
    let of_revision_11 = [
        ("series.parquet", 3125589023),
        ("profiles.parquet", 1011662346),
        ("samples.parquet", 4172641484),
        ("stacktraces.parquet", 3351009517),
        ("fn_tree.parquet", 872060339),
        ("locations.parquet", 2297936187),
        ("functions.parquet", 502826383),
        ("rollup_tree.parquet", 1229551740),
        ("rollup_tree_samples.parquet", 3099148169),
        ("rollup_block.parquet", 1240807572),
        ("rollup_block_samples.parquet", 744246596),
        ("rollup_1h.parquet", 4201173203),
        ("rollup_1h_samples.parquet", 4035594426),
    ];
    assert_eq!(
        (REVISION, said.as_slice()),
        (11, of_revision_11.as_slice()),
        "the same rows are encoded differently: increase REVISION in layout.rs and update the checksums here"
    );
}

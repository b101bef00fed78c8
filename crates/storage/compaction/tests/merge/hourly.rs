//! Merges blocks of both versions into blocks of either.

use flamestore_block::{BlockMeta, Hidden};
use flamestore_compaction::BlockLimits;
use flamestore_memory::Scratch;
use flamestore_model::{Selector, TimeRange};
use flamestore_objstore::Bucket;

use crate::made::{self, START_NANOS, STEP_NANOS};
use crate::same::{part, write};
use crate::{block_meta, files, merged_within, open, runtime, stored};

#[test]
fn a_day_with_late_profiles_and_a_deletion_equals_a_block_written_at_once() {
    let all = [made::over_hours("a", 1), made::over_hours("b", 2)];
    let range = TimeRange { from_nanos: START_NANOS + 200 * STEP_NANOS, to_nanos: START_NANOS + 300 * STEP_NANOS };
    let deleted = Hidden { selector: Selector::parse("{pod=\"a-0\"}").unwrap(), range };
    let mut shown = all.clone();
    for series in shown[0].series.iter_mut().filter(|series| deleted.selector.matches(&series.labels)) {
        series.profiles.retain(|profile| !range.contains(profile.time_nanos));
    }
    let dir = tempfile::tempdir().unwrap();
    let spill = Scratch::new(dir.path(), "compactor.data_dir");
    runtime().block_on(async {
        let bucket = Bucket::in_memory();
        let mut blocks = Vec::new();
        // The second block repeats a third of the profiles.
        for (datasets, version) in [(all.to_vec(), 2), (part(&all, 3, 0, 7, false), 1)] {
            let written = write(&datasets, &BlockMeta { max_version: version, ..block_meta(version.into()) }).unwrap();
            assert_eq!(written.meta.version, version);
            blocks.push(open(&bucket, stored(&bucket, &written).await, vec![deleted.clone()]));
        }
        let mut ids = Vec::new();
        for max_version in [1, 2] {
            let limits = BlockLimits { max_version, ..BlockLimits::default() };
            let found = merged_within(limits, &blocks, &spill, 64 << 20).await.unwrap().written.pop().unwrap();
            let expected = write(&shown, &BlockMeta { level: 1, max_version, ..block_meta(0) }).unwrap();
            assert_eq!(found.meta.version, max_version);
            assert!(files(&found) == files(&expected), "version {max_version}");
            ids.push(found.meta.ulid);
        }
        assert_ne!(ids[0], ids[1]);
    });
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0, "nothing is left in the folder");
}

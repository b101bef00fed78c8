//! Starts a store in a local folder, for all benchmarks.

use std::path::Path;
use std::sync::Arc;

use flamestore_block::BlockCache;
use flamestore_clock::{SeededRng, SystemClock};
use flamestore_engine::{Engine, EngineConfig, EngineParts, SilentEngineObserver};
use flamestore_objstore::Bucket;
use flamestore_scan::{ReadConfig, ReadContext};

pub(crate) async fn start_with(dir: &Path, change: impl FnOnce(&mut ReadConfig)) -> Arc<Engine> {
    let mut config = ReadConfig::in_dir(dir);
    let (bucket, clock) = (Bucket::filesystem(dir.join("bucket")).expect("a bucket"), Arc::new(SystemClock::default()));
    change(&mut config);
    let engine = Engine::new(EngineParts {
        memory: flamestore_memory::Budget::unlimited(),
        config: EngineConfig::in_dir(dir.join("data")),
        reads: ReadContext::new(
            &config,
            bucket.clone(),
            BlockCache::new(256 << 20),
            &flamestore_memory::Budget::unlimited(),
            clock.clone(),
            Arc::new(()),
        ),
        bucket,
        clock,
        rng: Arc::new(SeededRng::from_system()),
        observer: Arc::new(SilentEngineObserver),
        wal_observer: Arc::new(flamestore_wal::SilentWalObserver),
    });
    engine.start().await.expect("a start");
    Arc::new(engine)
}

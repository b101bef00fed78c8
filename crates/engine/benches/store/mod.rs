//! Starts a store in a local folder, for all benchmarks.

use std::path::Path;
use std::sync::Arc;

use flamestore_block::BlockCache;
use flamestore_clock::{SeededRng, SystemClock};
use flamestore_engine::{Engine, EngineConfig, EngineParts, SilentEngineObserver};
use flamestore_objstore::Bucket;

pub(crate) async fn start_with(dir: &Path, change: impl FnOnce(&mut EngineConfig)) -> Arc<Engine> {
    let mut config = EngineConfig::in_dir(dir.join("data"));
    change(&mut config);
    let engine = Engine::new(EngineParts {
        memory: flamestore_memory::Budget::unlimited(),
        config,
        bucket: Bucket::filesystem(dir.join("bucket")).expect("a bucket"),
        cache: BlockCache::new(256 << 20),
        clock: Arc::new(SystemClock::default()),
        rng: Arc::new(SeededRng::from_system()),
        observer: Arc::new(SilentEngineObserver),
        wal_observer: Arc::new(flamestore_wal::SilentWalObserver),
    });
    engine.start().await.expect("a start");
    Arc::new(engine)
}

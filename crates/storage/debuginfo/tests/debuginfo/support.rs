//! Processes that share a bucket and a clock, and ELF files.

use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;

use bytes::Bytes;
use flamestore_clock::{Clock, ManualClock, SeededRng};
use flamestore_debuginfo::{
    DebugFileServer, Debuginfo, DebuginfoConfig, DebuginfoObserver, DebuginfoParts, Decision, FileLabels, IncomingFile,
    Offer, Quality, Uploaded,
};
use flamestore_limits::{Limits, Overrides};
use flamestore_memory::Budget;
use flamestore_model::{BuildId, CodeAddress, Fault, Symbolizers, TenantId};
use flamestore_objstore::{Bucket, BucketOperation};
use flamestore_objstore_testing::{Faulty, Verdict};
use futures::{FutureExt, StreamExt, TryStreamExt};
use parking_lot::Mutex;
use tempfile::TempDir;

pub(crate) const MINUTE: Duration = Duration::from_secs(60);
pub(crate) const DAY: Duration = Duration::from_secs(86_400);
/// The address of the first function of each program.
pub(crate) const TEXT: u64 = 0x50_0000;

pub(crate) fn tenant() -> TenantId {
    TenantId::parse("shop").unwrap()
}

pub(crate) fn id(n: u32) -> BuildId {
    BuildId::parse(&format!("{n:016x}")).unwrap()
}

/// Builds a program without a C library. `language` is as for `cc -x`.
pub(crate) fn link(n: u32, language: &str, source: &str, flags: &[&str]) -> Bytes {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("source"), source).unwrap();
    let linker = format!("-Wl,--build-id=0x{},--section-start=.text={TEXT:#x},-e,{TEXT:#x}", id(n));
    let mut command = Command::new("cc");
    command.current_dir(&dir).args(["-nostdlib", "-static", &linker, "-o", "program", "-x", language, "source"]);
    let output = command.args(flags).output().expect("cc runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    std::fs::read(dir.path().join("program")).unwrap().into()
}

/// A program with DWARF. Its only function is in line 2.
pub(crate) fn with_lines(n: u32, function: &str) -> Bytes {
    link(n, "c", &format!("\nvoid {function}(void) {{}}\n"), &["-g"])
}

pub(crate) fn with_symbols(n: u32, function: &str) -> Bytes {
    link(n, "c", &format!("\nvoid {function}(void) {{}}\n"), &[])
}

pub(crate) fn incoming(file: Bytes) -> IncomingFile {
    let chunks: Vec<_> = file.chunks(5000).map(|chunk| Ok(file.slice_ref(chunk))).collect();
    IncomingFile { declared_bytes: None, chunks: futures::stream::iter(chunks).boxed() }
}

/// The offer of an eBPF agent.
pub(crate) fn of_agent(file_id: &str) -> Offer {
    Offer::new(FileLabels { name: "shop".into(), otel_file_id: file_id.into(), ..FileLabels::default() }, None, false)
}

pub(crate) fn of_quality(quality: Quality, force: bool) -> Offer {
    Offer::new(FileLabels::default(), Some(quality), force)
}

/// Offers and uploads a file with the quality `Dwarf` announced.
pub(crate) async fn store(process: &Debuginfo, n: u32, file: Bytes) -> Result<Uploaded, Fault> {
    let decision = process.offer(&tenant(), &id(n), of_quality(Quality::Dwarf, false)).await?;
    assert!(matches!(decision, Decision::FirstSeen | Decision::MayBeBetter), "{decision:?}");
    process.upload(&tenant(), &id(n), incoming(file)).await
}

/// Returns `function:line` of the first address as a query gets it, or `None` if the build id has no table.
pub(crate) async fn name_for(process: &Debuginfo, tenant: &TenantId, n: u32) -> Option<String> {
    let symbolizer = process.of(tenant).await.unwrap()?;
    symbolizer.version(&id(n))?;
    let frames = symbolizer.frames(&id(n), &[CodeAddress::Virtual(TEXT)]).await.unwrap();
    Some(frames[0].iter().map(|frame| format!("{}:{}", frame.function, frame.line)).collect())
}

pub(crate) async fn name(process: &Debuginfo, n: u32) -> Option<String> {
    name_for(process, &tenant(), n).await
}

/// Waits for the background work.
pub(crate) async fn settle() {
    tokio::time::sleep(MINUTE / 2).await;
}

#[derive(Default)]
pub(crate) struct Events {
    pub(crate) requests: Mutex<Vec<BucketOperation>>,
    pub(crate) failed_reads: Mutex<usize>,
    pub(crate) is_down: AtomicBool,
    pub(crate) hangs: AtomicBool,
}

impl DebuginfoObserver for Events {
    fn read_failed(&self, _: &TenantId) {
        *self.failed_reads.lock() += 1;
    }
}

pub(crate) struct World {
    /// Its requests are not counted and do not fail.
    pub(crate) bucket: Bucket,
    pub(crate) clock: Arc<ManualClock>,
    pub(crate) events: Arc<Events>,
    pub(crate) memory: Budget,
    pub(crate) servers: Vec<Arc<dyn DebugFileServer>>,
    pub(crate) multitenancy: bool,
    overrides: Arc<Overrides>,
    rng: Arc<SeededRng>,
    scratch: TempDir,
}

impl World {
    pub(crate) fn new() -> World {
        World {
            bucket: Bucket::in_memory(),
            clock: ManualClock::at_nanos(1_800_000_000_000_000_000),
            events: Arc::default(),
            memory: Budget::new("process", 256 << 20),
            servers: Vec::new(),
            multitenancy: false,
            overrides: Arc::new(Overrides::new(Limits::default())),
            rng: Arc::new(SeededRng::new(1)),
            scratch: tempfile::tempdir().unwrap(),
        }
    }

    /// Sets the limits of [`tenant`].
    pub(crate) fn limit(&self, limits: Limits) {
        self.overrides.replace([(tenant(), limits)]);
    }

    pub(crate) fn process(&self) -> Arc<Debuginfo> {
        let events = self.events.clone();
        let delays = self.events.clone();
        let rule = move |operation: BucketOperation, _: &_| {
            events.requests.lock().push(operation);
            if events.is_down.load(SeqCst) { Verdict::FailBefore } else { Verdict::Pass }
        };
        // Each request takes time, so that concurrent calls overlap.
        let delay = move |_: BucketOperation| {
            tokio::time::sleep(if delays.hangs.load(SeqCst) { DAY } else { Duration::from_millis(5) }).boxed()
        };
        let config = DebuginfoConfig {
            scratch_dir: self.scratch.path().to_owned(),
            receive_timeout: 2 * MINUTE,
            convert_timeout: 5 * MINUTE,
            max_concurrent_uploads: 2,
            multitenancy: self.multitenancy,
            max_concurrent_conversions: 1,
            cache_bytes: 64 << 20,
        };
        let parts = DebuginfoParts {
            bucket: self.bucket.clone().through(|store| Arc::new(Faulty::by_rule(store, rule).delayed(delay))),
            overrides: self.overrides.clone(),
            clock: self.clock.clone(),
            rng: self.rng.clone(),
            memory: self.memory.clone(),
            servers: self.servers.clone(),
            observer: self.events.clone(),
        };
        Debuginfo::new(config, parts)
    }

    /// Returns the requests to the bucket since the last call.
    pub(crate) fn take_requests(&self) -> Vec<BucketOperation> {
        std::mem::take(&mut self.events.requests.lock())
    }

    pub(crate) async fn keys(&self, folder: &str) -> Vec<String> {
        let objects = self.bucket.list(&format!("debug-info@flamestore/shop/{folder}"));
        objects.map_ok(|object| object.key).try_collect().await.unwrap()
    }

    /// Sweeps twice, with enough time in between to delete unlisted tables.
    pub(crate) async fn sweep(&self, process: &Debuginfo) {
        process.sweep(self.clock.now_millis()).await.unwrap();
        self.clock.advance(10 * MINUTE);
        process.sweep(self.clock.now_millis()).await.unwrap();
    }
}

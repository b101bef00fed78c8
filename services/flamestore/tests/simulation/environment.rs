//! The clock, the network, the bucket and the disk of simulated processes.

use std::collections::HashMap;
use std::fs::File;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use flamestore_clock::{Clock, Rng, SeededRng};
use flamestore_compactor::ManifestRules;
use flamestore_objstore::{Bucket, BucketOperation};
use flamestore_objstore_testing::{Faulty, Verdict};
use flamestore_remote::{Network, PeerConnection, not_connected};
use flamestore_ring::SimulatedNetwork;
use flamestore_rpc::ProcessService;
use flamestore_wal::LogDisk;
use futures::FutureExt;
use http::{Request, Response};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tonic::Status;
use tonic::body::Body;

use crate::store::Store;

/// 2026-01-01.
const START_NANOS: i64 = 1_767_225_600_000_000_000;

/// Tokio's paused clock, plus the time that was skipped.
#[derive(Debug)]
struct PausedClock {
    started: Instant,
    skipped_nanos: AtomicU64,
    /// Gives threads without a runtime the simulated time, too.
    runtime: tokio::runtime::Handle,
}

impl Clock for PausedClock {
    fn now_nanos(&self) -> i64 {
        START_NANOS + self.monotonic_nanos() as i64
    }

    fn monotonic_nanos(&self) -> u64 {
        let _runtime = self.runtime.enter();
        self.started.elapsed().as_nanos() as u64 + self.skipped_nanos.load(Ordering::Relaxed)
    }
}

/// The clock of one machine.
#[derive(Debug)]
pub(crate) struct SettableClock {
    right: Arc<dyn Clock>,
    pub(crate) ahead_secs: AtomicI64,
}

impl Clock for SettableClock {
    fn now_nanos(&self) -> i64 {
        self.right.now_nanos() + self.ahead_secs.load(Ordering::Relaxed) * 1_000_000_000
    }

    fn monotonic_nanos(&self) -> u64 {
        self.right.monotonic_nanos()
    }
}

/// The processes by the address of their gRPC port.
type Listeners = Mutex<HashMap<String, (Arc<Machine>, ProcessService)>>;

/// The surroundings of one cluster.
pub(crate) struct World {
    pub(crate) seed: u64,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) gossip: Arc<SimulatedNetwork>,
    pub(crate) store: Arc<Store>,
    pub(crate) listeners: Arc<Listeners>,
    /// Whether processes that start from now on send a request to the bucket again if it gets no response. That would defeat a
    /// [hold](crate::hold).
    pub(crate) hedges: AtomicBool,
    /// The rules of the processes that start from now on.
    pub(crate) manifests: Mutex<ManifestRules>,
    paused: Arc<PausedClock>,
}

impl World {
    pub(crate) fn new(seed: u64) -> Arc<Self> {
        let paused = PausedClock {
            started: Instant::now(),
            skipped_nanos: 0.into(),
            runtime: tokio::runtime::Handle::current(),
        };
        Self::with(seed, Arc::new(paused), Arc::default())
    }

    /// Another cluster in the same network, with its own gossip and an empty store.
    pub(crate) fn beside(&self) -> Arc<Self> {
        Self::with(self.seed, self.paused.clone(), self.listeners.clone())
    }

    fn with(seed: u64, paused: Arc<PausedClock>, listeners: Arc<Listeners>) -> Arc<Self> {
        let clock: Arc<dyn Clock> = paused.clone();
        let gossip = SimulatedNetwork::new(clock.clone());
        let store = Store::new(clock.clone());
        let beating = gossip.clone();
        tokio::spawn(async move {
            loop {
                sleep(Duration::from_secs(2)).await;
                beating.heartbeat();
            }
        });
        Arc::new(World {
            seed,
            clock,
            gossip,
            store,
            listeners,
            hedges: false.into(),
            manifests: Mutex::default(),
            paused,
        })
    }

    pub(crate) fn elapsed(&self) -> Duration {
        self.clock.since(0)
    }

    /// Lets time pass in which nothing happens. Timers do not fire for it, so it costs no CPU.
    pub(crate) async fn skip(&self, duration: Duration) {
        self.store.until_quiet().await;
        self.paused.skipped_nanos.fetch_add(duration.as_nanos() as u64, Ordering::Relaxed);
        self.gossip.heartbeat();
    }
}

/// The faults of one process.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Condition {
    pub(crate) is_dead: bool,
    /// All its input and output waits.
    pub(crate) is_paused: bool,
    /// Packets to it, and packets from it, are lost.
    pub(crate) is_deaf: bool,
    pub(crate) is_mute: bool,
    /// Packets and gossip reach only processes on the same side.
    pub(crate) side: u8,
    /// The share of its requests and responses that are lost, in percent.
    pub(crate) loss: u64,
    pub(crate) extra_delay: Duration,
    pub(crate) is_disk_full: bool,
    /// The shares of its bucket requests that fail before and after their effect, in percent.
    pub(crate) bucket_errors: (u64, u64),
    /// Of so many bucket requests with the same operation, one is lost without an error, or its response is. 0 loses none.
    pub(crate) bucket_loses_one_in: u64,
    pub(crate) bucket_delay: Duration,
}

/// The surroundings of one run of a process.
pub(crate) struct Machine {
    number: u64,
    world: Weak<World>,
    pub(crate) clock: Arc<SettableClock>,
    pub(crate) condition: watch::Sender<Condition>,
    /// It has had a fault since the cluster was last healthy.
    pub(crate) is_impaired: AtomicBool,
    /// The number of responses that its calls have got, by gRPC method.
    responses: Mutex<HashMap<String, u64>>,
    /// The number of its bucket requests that could be lost, by operation.
    lossy_requests: Mutex<HashMap<BucketOperation, u64>>,
    pub(crate) losses: Mutex<Vec<(BucketOperation, Verdict)>>,
}

impl Machine {
    pub(crate) fn new(world: &Arc<World>, number: u64) -> Arc<Self> {
        let number = SeededRng::new(world.seed).next_u64() ^ number;
        Arc::new(Machine {
            number,
            world: Arc::downgrade(world),
            clock: Arc::new(SettableClock { right: world.clock.clone(), ahead_secs: 0.into() }),
            condition: Default::default(),
            is_impaired: AtomicBool::default(),
            responses: Mutex::default(),
            lossy_requests: Mutex::default(),
            losses: Mutex::default(),
        })
    }

    pub(crate) fn responses(&self, method: &str) -> u64 {
        self.responses.lock().get(method).copied().unwrap_or(0)
    }

    fn now(&self) -> Condition {
        *self.condition.borrow()
    }

    /// A number below `max` that does not depend on the order in which tasks ask for it.
    fn random(&self, purpose: u64, max: u64) -> u64 {
        let mixed = SeededRng::new(self.number).next_u64() ^ self.clock.monotonic_nanos();
        SeededRng::new(SeededRng::new(mixed).next_u64() ^ purpose).next_u64() % max
    }

    /// Waits while the process is paused, and forever if it is dead.
    pub(crate) async fn running(&self) {
        drop(self.condition.subscribe().wait_for(|now| !now.is_paused && !now.is_dead).await);
    }

    pub(crate) async fn died(&self) {
        drop(self.condition.subscribe().wait_for(|now| now.is_dead).await);
    }

    /// Sends a message to another process. It never arrives if it is lost.
    async fn send(&self, to: &Machine) {
        self.running().await;
        let from_state = self.now();
        let to_state = to.now();
        let is_cut = from_state.is_mute || to_state.is_deaf || from_state.side != to_state.side;
        if is_cut || self.random(to.number, 100) < from_state.loss.max(to_state.loss) {
            return std::future::pending().await;
        }
        sleep(Duration::from_millis(1 + self.random(!to.number, 8)) + from_state.extra_delay + to_state.extra_delay)
            .await;
        to.running().await;
    }

    /// Responses and requests are lost in turns.
    fn loss(&self, operation: BucketOperation) -> Option<Verdict> {
        let one_in = self.now().bucket_loses_one_in;
        if one_in == 0 {
            return None;
        }
        let mut requests = self.lossy_requests.lock();
        let number = requests.entry(operation).or_default();
        *number += 1;
        if *number % one_in != one_in / 2 {
            return None;
        }
        let verdict = if (*number / one_in).is_multiple_of(2) { Verdict::LoseResponse } else { Verdict::LoseRequest };
        self.losses.lock().push((operation, verdict));
        Some(verdict)
    }

    pub(crate) fn bucket(self: &Arc<Self>) -> Bucket {
        let machine = self.clone();
        let world = self.world.upgrade().unwrap();
        let faulty = Faulty::by_rule(world.store.clone(), move |operation, key| {
            let purpose =
                key.as_ref().bytes().fold(operation as u64, |sum, byte| sum.wrapping_mul(31) ^ u64::from(byte));
            match (machine.random(purpose, 100), machine.now().bucket_errors) {
                (n, (before, _)) if n < before => Verdict::FailBefore,
                (n, (before, after)) if n < before + after => Verdict::FailAfter,
                _ => machine.loss(operation).unwrap_or(Verdict::Pass),
            }
        });
        let machine = self.clone();
        let delayed = faulty.delayed(move |operation| {
            let machine = machine.clone();
            async move {
                sleep(Duration::from_millis(5 + machine.random(operation as u64, 40)) + machine.now().bucket_delay)
                    .await;
                machine.running().await;
            }
            .boxed()
        });
        let bucket = Bucket::new(Arc::new(delayed), "").unwrap();
        if world.hedges.load(Ordering::Relaxed) { bucket.hedged() } else { bucket }
    }

    async fn call(self: Arc<Self>, address: String, request: Request<Body>) -> Result<Response<Body>, Status> {
        self.running().await;
        let listener = self.world.upgrade().and_then(|world| world.listeners.lock().get(&address).cloned());
        let Some((server, service)) = listener else { return Err(not_connected("connection refused")) };
        // The server handles a request even if the caller no longer waits.
        let exchange = {
            let client = self.clone();
            let server = server.clone();
            tokio::spawn(async move {
                let method = request.uri().path().rsplit('/').next().unwrap().to_owned();
                client.send(&server).await;
                let response = service.answer(request.map(axum::body::Body::new)).await;
                server.send(&client).await;
                *client.responses.lock().entry(method).or_default() += 1;
                response.map(Body::new)
            })
        };
        tokio::select! {
            biased;
            response = exchange => response.map_err(|e| Status::internal(e.to_string())),
            () = server.died() => {
                self.running().await;
                Err(Status::unavailable("connection reset"))
            }
        }
    }
}

pub(crate) struct Wire(pub(crate) Arc<Machine>);

impl Network for Wire {
    fn connect(&self, address: &str) -> PeerConnection {
        let machine = self.0.clone();
        let address = address.to_owned();
        PeerConnection::new(tower::service_fn(move |request| machine.clone().call(address.clone(), request)))
    }
}

impl LogDisk for Machine {
    fn sync(&self, _: &File) -> io::Result<()> {
        if self.now().is_disk_full { Err(io::ErrorKind::StorageFull.into()) } else { Ok(()) }
    }

    /// The paused clock does not advance while a blocking task runs.
    fn begin_append(&self) -> Option<Box<dyn Send>> {
        let (running, finished) = std::sync::mpsc::channel::<()>();
        tokio::task::spawn_blocking(move || finished.recv());
        Some(Box::new(running))
    }
}

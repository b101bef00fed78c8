//! Starts, stops and kills simulated processes.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use flamestore_clock::SeededRng;
use flamestore_config::{LoadContext, Loaded, load};
use flamestore_model::Fault;
use flamestore_ring::SimulatedGossip;
use flamestore_rpc::ProcessService;
use flamestore_server::{Context, Host, Node, RoleSpec};
use flamestore_telemetry::Traces;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::environment::{Condition, Machine, Wire, World};

const ROLES: [RoleSpec; 6] = [
    flamestore_ingester::ROLE,
    flamestore_store_gateway::ROLE,
    flamestore_querier::ROLE,
    flamestore_distributor::ROLE,
    flamestore_query_frontend::ROLE,
    flamestore_compactor::ROLE,
];
pub(crate) const INGESTER: &str = "ingester";
pub(crate) const FRONT: &str = "distributor,query-frontend,querier,store-gateway,compactor";
/// A single process, which joins no cluster.
pub(crate) const SINGLE: &str = "all";
pub(crate) const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(30);

/// The settings of a process, which outlast its runs.
#[derive(Debug, Clone)]
pub(crate) struct Pod {
    pub(crate) name: String,
    pub(crate) target: &'static str,
    pub(crate) host: u8,
    pub(crate) dir: PathBuf,
}

pub(crate) struct Process {
    pub(crate) context: Arc<Context>,
    pub(crate) machine: Arc<Machine>,
    pub(crate) http: ProcessService,
    world: Arc<World>,
    gossip: Arc<SimulatedGossip>,
    stop: CancellationToken,
    task: JoinHandle<Result<(), Fault>>,
}

impl Process {
    /// `run` distinguishes all runs of all processes.
    pub(crate) async fn start(world: &Arc<World>, pod: &Pod, flags: &[String], run: u64) -> Result<Process, Fault> {
        let own = [
            format!("-target={}", pod.target),
            format!("-memberlist.nodename={}", pod.name),
            format!("-pyroscopedb.data-path={}", pod.dir.display()),
            format!("-ring.heartbeat-timeout={}s", HEARTBEAT_TIMEOUT.as_secs()),
        ];
        let Loaded::Run(config) = load(&[&own, flags].concat(), &LoadContext::of_process(""))? else { unreachable!() };
        let machine = Machine::new(world, run);
        let grpc = SocketAddr::from(([127, 0, 0, pod.host], 9095));
        let gossip = world.gossip.node_with_clock(machine.clock.clone());
        let bucket = machine.bucket();
        let mut shared = http::Extensions::new();
        shared.insert::<Arc<dyn flamestore_wal::LogDisk>>(machine.clone());
        shared.insert(*world.manifests.lock());
        let host = Host {
            clock: machine.clock.clone(),
            rng: Arc::new(SeededRng::new(world.seed << 20 | run)),
            open_bucket: Box::new(move |_| Ok(bucket.clone())),
            network: Arc::new(Wire(machine.clone())),
            shared,
            gossip: (pod.target != SINGLE).then(|| gossip.clone() as _),
            traces: Traces::off(),
            grpc,
            http_port: 4040,
        };
        let node = Node::new(*config, &ROLES, host).await.inspect_err(|_| gossip.kill())?;
        let services = node.services()?;
        let context = node.context.clone();
        let stop = CancellationToken::new();
        world.listeners.lock().insert(grpc.to_string(), (machine.clone(), services.grpc));
        let running = {
            let stop = stop.clone();
            let world = world.clone();
            let machine = machine.clone();
            let gossip = gossip.clone();
            async move {
                let ended = node.run(&stop, async {}).await;
                end(&world, &machine, &gossip);
                ended
            }
        };
        Ok(Process {
            context,
            machine,
            http: services.http,
            world: world.clone(),
            gossip,
            stop,
            task: tokio::spawn(running),
        })
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.task.is_finished()
    }

    /// `is_isolated` also cuts the process off from gossip: in one direction if its calls are lost in only that one.
    pub(crate) fn set(&self, condition: Condition, is_isolated: bool) {
        if !self.has_ended() {
            self.machine.is_impaired.store(true, Ordering::Relaxed);
            self.machine.condition.send_replace(condition);
            let Condition { is_deaf, is_mute, side, .. } = condition;
            let is_both_ways = is_deaf == is_mute;
            self.gossip.set_partition(flamestore_ring::Partition {
                is_deaf: is_isolated && (is_both_ways || is_deaf),
                is_mute: is_isolated && (is_both_ways || is_mute),
                side,
            });
        }
    }

    pub(crate) async fn stop(mut self) -> Result<(), Fault> {
        self.stop.cancel();
        (&mut self.task).await.unwrap()
    }
}

/// Kills the process. Tasks that it has spawned wait forever at their next input or output.
impl Drop for Process {
    fn drop(&mut self) {
        self.task.abort();
        end(&self.world, &self.machine, &self.gossip);
    }
}

fn end(world: &World, machine: &Arc<Machine>, gossip: &SimulatedGossip) {
    machine.is_impaired.store(true, Ordering::Relaxed);
    machine.condition.send_modify(|condition| condition.is_dead = true);
    world.listeners.lock().retain(|_, (listening, _)| !Arc::ptr_eq(listening, machine));
    gossip.kill();
}

/// Replaces the files of a data folder by copies, so that tasks of a killed process have no open file or lock in it.
pub(crate) fn detach(dir: &Path) {
    let old = dir.with_extension("old");
    if std::fs::rename(dir, &old).is_ok() {
        copy_folder(&old, dir);
        let _ = std::fs::remove_dir_all(old);
    }
}

pub(crate) fn copy_folder(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap().flatten() {
        match entry.path().is_dir() {
            true => copy_folder(&entry.path(), &to.join(entry.file_name())),
            false => _ = std::fs::copy(entry.path(), to.join(entry.file_name())),
        }
    }
}

//! Connects a [`Node`] to the operating system: ports, gossip, signals and runtime files.

use std::sync::Arc;

use flamestore_clock::{Clock, SeededRng};
use flamestore_config::Config;
use flamestore_model::Fault;
use flamestore_remote::TcpNetwork;
use flamestore_ring::{SwimGossip, host_name};
use flamestore_tasks::{Periodic, blocking};
use flamestore_telemetry::{TraceSettings, Traces};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio_util::sync::CancellationToken;
use tower::Layer;

use crate::context::Host;
use crate::listeners::{Listeners, PortServices};
use crate::metrics::RequestMetrics;
use crate::node::{Node, TICK};
use crate::reload::ReloadMetrics;
use crate::role::RoleSpec;
use crate::trust::Trust;
use crate::{attached, confinement, membership, ports, reload, runtime, version};

/// Runs until a signal or a failure. A second signal aborts the shutdown; the next start then replays the log.
pub(crate) async fn run(config: Config, roles: &[RoleSpec], clock: Arc<dyn Clock>) -> Result<(), Fault> {
    let (mut signals, stop) = (Signals::listen(), CancellationToken::new());
    let aborted = async {
        signals.next().await;
        stop.cancel();
        signals.next().await;
        tracing::warn!("stopped at once: the unflushed profiles stay in the write-ahead log");
    };
    tokio::select! {
        served = serve(config, roles, clock, &stop) => served,
        () = aborted => Ok(()),
    }
}

async fn serve(
    config: Config,
    roles: &[RoleSpec],
    clock: Arc<dyn Clock>,
    stop: &CancellationToken,
) -> Result<(), Fault> {
    for note in &config.values.notes {
        tracing::info!("{note}");
    }
    let trust = Trust::load(&config)?;
    // SIGHUP ends a process that has nothing to reload.
    let has_secrets = config.auth.file.is_some() || !trust.is_empty();
    let hangup = has_secrets.then(|| signal(SignalKind::hangup()).ok()).flatten();
    let listeners = Listeners::bind(ports::config(&config, &trust)?).await?;
    let building = async {
        let gossip = start_gossip(&config, &trust, &clock).await?;
        let host = host(&config, &listeners, &trust, clock, gossip.clone())?;
        let node = Node::new(config, roles, host).await?;
        let ports = [vec![listeners.http_addr()], Vec::from_iter(listeners.grpc_addr()), listeners.extra_addrs()];
        confinement::check_upgrade(&node.context, &ports.concat()).await?;
        Ok::<_, Fault>((node, gossip))
    };
    let Some((node, gossip)) = stop.run_until_cancelled(building).await.transpose()? else { return Ok(()) };
    let context = &node.context;
    tokio::spawn(reload::run(vec![runtime::load(context).await?], context.config.runtime_config.period, None));
    let (requests, open) = (context.metrics.get::<RequestMetrics>(), listeners.open());
    tokio::spawn(async move { Periodic::pausing(TICK).run(|| async { requests.update_connections(&open) }).await });
    let reloads = context.metrics.get::<ReloadMetrics>();
    let credentials = context.authenticator.clone().map(|file| reloads.watch("credentials", file));
    let secrets = credentials.into_iter().chain(trust.watched(&reloads)).collect();
    tokio::spawn(reload::run(secrets, context.config.auth.reload_period, hangup));

    let (PortServices { http, grpc, extra, admin }, traced) = (node.services()?, context.traces.server());
    let [http, grpc, extra, admin] = [http, grpc, extra, admin].map(|service| traced.layer(service));
    let services = PortServices { http, grpc, extra, admin };
    if let Some(admin) = listeners.admin_addr() {
        tracing::info!(%admin, "admin port");
    }
    let grpc = listeners.grpc_addr().map(|address| address.to_string()).unwrap_or_default();
    let (http_tls, grpc_tls) = (trust.http.is_some(), trust.grpc.is_some());
    tracing::info!(http = %listeners.http_addr(), %grpc, http_tls, grpc_tls, "listening");
    if cfg!(debug_assertions) {
        tracing::info!("this build is not optimised: use `cargo xtask run` or a release for real loads and benchmarks");
    }
    if confinement::confines_routes(&context.config) {
        tracing::info!("serving only this machine: set -auth.file, or -auth.open=true, to serve others");
    }
    if context.config.server.attached {
        attached::report(listeners.http_addr());
    }
    for otlp in listeners.extra_addrs() {
        tracing::info!(%otlp, "listening for OTLP alone");
    }
    let (stop_serving, mut cut_connections) = (CancellationToken::new(), 0);
    let serving = tokio::spawn(listeners.run(services, stop_serving.clone()));
    let drain = async {
        stop_serving.cancel();
        cut_connections = serving.await.map_or(0, |drained| drained.aborted);
    };
    let stopped = stopping_without_gossip(node.run(stop, drain), gossip.as_deref(), stop).await;
    let traces = context.traces.clone();
    // Runs on the blocking pool, because it sends the remaining traces synchronously.
    let _ = blocking(move || traces.stop()).await;
    tracing::info!(cut_connections, "stopped");
    stopped
}

/// Stops the roles in order if gossip fails. The process would otherwise stay ready with an outdated ring.
async fn stopping_without_gossip(
    running: impl Future<Output = Result<(), Fault>>,
    gossip: Option<&SwimGossip>,
    stop: &CancellationToken,
) -> Result<(), Fault> {
    let Some(gossip) = gossip else { return running.await };
    let mut running = Box::pin(running);
    let fault = tokio::select! {
        stopped = &mut running => return stopped,
        fault = gossip.failed() => fault,
    };
    stop.cancel();
    running.await.and(Err(fault))
}

async fn start_gossip(
    config: &Config,
    trust: &Trust,
    clock: &Arc<dyn Clock>,
) -> Result<Option<Arc<SwimGossip>>, Fault> {
    if config.is_standalone() {
        return Ok(None);
    }
    let rng = SeededRng::from_system();
    let settings = confinement::gossip_settings(config)?;
    SwimGossip::start(&settings, &config.ring, trust.secret.clone(), clock.clone(), &rng).await.map(Some)
}

fn host(
    config: &Config,
    listeners: &Listeners,
    trust: &Trust,
    clock: Arc<dyn Clock>,
    gossip: Option<Arc<SwimGossip>>,
) -> Result<Host, Fault> {
    let rng = Arc::new(SeededRng::from_system());
    let traces = traces(config)?;
    let http = listeners.http_addr();
    let mut grpc = listeners.grpc_addr().unwrap_or(http);
    if let Some(gossip) = &gossip {
        grpc.set_ip(gossip.address().ip());
    }
    let network = TcpNetwork { traces: traces.clone(), tls: trust.client.clone(), secret: trust.secret.clone() };
    Ok(Host {
        clock,
        rng,
        open_bucket: Box::new(flamestore_bucket_config::open),
        network: Arc::new(network),
        shared: Default::default(),
        gossip: gossip.map(|gossip| gossip as _),
        traces,
        grpc,
        http_port: http.port(),
    })
}

fn traces(config: &Config) -> Result<Traces, Fault> {
    let service = match config.target.is_all() {
        true => "flamestore".to_owned(),
        false => format!("flamestore-{}", membership::roles(config)),
    };
    let settings = TraceSettings {
        enabled: config.tracing.enabled,
        otlp_endpoint: config.tracing.otlp_endpoint.clone(),
        service,
        instance: format!("{}:{}", host_name(), config.server.http_listen_port),
        version: version::NUMBER.into(),
    };
    Traces::start(&settings, |name| std::env::var(name).ok())
}

/// The signals that stop the process. The handlers are registered at the start, so that no signal is lost.
struct Signals {
    terminate: Option<Signal>,
    interrupt: Option<Signal>,
}

impl Signals {
    fn listen() -> Self {
        // If a handler cannot be registered, the signal kills the process.
        Signals { terminate: signal(SignalKind::terminate()).ok(), interrupt: signal(SignalKind::interrupt()).ok() }
    }

    async fn next(&mut self) {
        tokio::select! {
            () = received(&mut self.terminate) => {}
            () = received(&mut self.interrupt) => {}
        }
    }
}

async fn received(signal: &mut Option<Signal>) {
    let received = match signal {
        Some(signal) => signal.recv().await,
        None => None,
    };
    if received.is_none() {
        std::future::pending::<()>().await;
    }
}

//! The ingester as a role of a process.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_api::{Answer, Ingester, Query, QueryResult, Unlisted};
use flamestore_engine::{Engine, EngineParts, Replayed, identity};
use flamestore_ingest::{Upload, UploadResult, UploadStore};
use flamestore_memory::MemoryUse;
use flamestore_model::{Fault, TenantId};
use flamestore_remote::IngesterHandler;
use flamestore_ring::Role;
use flamestore_rpc::RequestBudget;
use flamestore_server::{Component, Context, RoleSpec, process_name};
use tokio_util::sync::CancellationToken;

use crate::config;
use crate::metrics::{self, Recorder};
use crate::writer::IndexWriter;

/// After the last block is listed, queries that use an older index snapshot still need this process.
const LAST_QUERIES: Duration = Duration::from_secs(2);

pub const ROLE: RoleSpec = RoleSpec {
    role: Role::Ingester,
    memory: &[MemoryUse::Requests, MemoryUse::Heads, MemoryUse::Queries],
    needs: None,
    member_id: Some(|config, rng| identity::load_or_make(&config.pyroscopedb.data_path, rng, &process_name(config))),
    build: |context| Box::pin(build(context)),
};

struct IngesterRole {
    context: Arc<Context>,
    engine: Arc<Engine>,
    /// `None` in a standalone process, whose engine reads all blocks itself.
    writer: Option<Arc<IndexWriter>>,
    uploads: UploadStore,
}

async fn build(context: Arc<Context>) -> Result<Arc<dyn Component>, Fault> {
    let (bucket, recorder) = (context.bucket()?, Recorder::new(&context));
    let (overrides, clock, rng) = (context.overrides.clone(), context.clock.clone(), context.rng.clone());
    let engine = Engine::new(EngineParts {
        config: config::engine(&context),
        bucket: bucket.clone(),
        reads: context.reads().await?,
        memory: context.memory.budget.clone(),
        clock: clock.clone(),
        rng: rng.clone(),
        observer: recorder.clone(),
        wal_observer: recorder,
    });
    let engine = Arc::new(engine.with_max_series(Arc::new(move |tenant| overrides.of(tenant).max_series(1))));
    let writer = (!context.is_standalone).then(|| IndexWriter::new(engine.clone(), bucket, clock.clone()));
    let ingester: Arc<dyn Ingester> = match &writer {
        Some(writer) => writer.clone(),
        None => {
            context.local_store.set(engine.clone());
            context.peers.local.querier.set(engine.clone());
            engine.clone()
        }
    };
    let uploads = UploadStore { ingester, overrides: context.overrides.clone(), clock, rng };
    let role = Arc::new(IngesterRole { context, engine, writer, uploads });
    role.context.peers.local.ingester.set(role.clone());
    Ok(role)
}

#[async_trait]
impl Component for IngesterRole {
    async fn start(&self) -> Result<(), Fault> {
        let Replayed { profiles, skipped, torn_bytes, damaged, took } = self.engine.start().await?;
        let (blocks, seconds) = (self.engine.stats().blocks, took.as_secs_f64());
        tracing::info!(blocks, profiles, skipped, torn_bytes, damaged, seconds, "log replayed");
        let Some(writer) = &self.writer else { return Ok(()) };
        writer.start().await
    }

    async fn run(&self, stop: CancellationToken) -> Result<(), Fault> {
        let storing = self.engine.run(stop.cancelled());
        let Some(writer) = &self.writer else { return storing.await };
        tokio::select! {
            biased;
            stored = storing => stored?,
            () = writer.run() => {}
        }
        writer.leave().await?;
        tokio::time::sleep(LAST_QUERIES).await;
        Ok(())
    }

    fn ready(&self) -> Result<(), Fault> {
        self.engine.ready()
    }

    fn update_metrics(&self) {
        metrics::update(&self.context, &self.engine.stats());
    }
}

#[async_trait]
impl IngesterHandler for IngesterRole {
    async fn upload(&self, tenant: &TenantId, uploads: Vec<Upload>, budget: &RequestBudget) -> Vec<UploadResult> {
        self.uploads.store(tenant, uploads, budget).await
    }

    async fn read(&self, tenant: &TenantId, unlisted: &Unlisted, query: &Query) -> Result<Answer<QueryResult>, Fault> {
        self.engine.read_unlisted(tenant, unlisted, query).await
    }

    async fn flush(&self, tenant: Option<&TenantId>) -> Result<(), Fault> {
        match &self.writer {
            Some(writer) => writer.flush(tenant).await,
            None => self.engine.flush().await,
        }
    }
}

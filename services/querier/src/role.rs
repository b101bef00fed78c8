//! The querier as a role of a process.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use flamestore_analysis::Session;
use flamestore_contract::{Answer, Reader};
use flamestore_memory::MemoryUse;
use flamestore_model::Fault;
use flamestore_reads::{ReadMetrics, SharedReads};
use flamestore_remote::RequestHandler;
use flamestore_request_codec::{decode_request, encode_response};
use flamestore_ring::Role;
use flamestore_server::{Component, Context, RoleSpec};
use flamestore_tasks::Priority;
use flamestore_telemetry::Metrics;

use crate::read::ClusterReader;

pub const ROLE: RoleSpec = RoleSpec {
    role: Role::Querier,
    memory: &[MemoryUse::Queries],
    metrics: &[Metrics::add::<ReadMetrics>],
    needs: Some(Role::StoreGateway),
    member_id: None,
    ui_constants: None,
    build: |context| Box::pin(async move { build(&context).await }),
};

async fn build(context: &Context) -> Result<Arc<dyn Component>, Fault> {
    let Context { cluster, peers, clock, config, .. } = context;
    let reads = SharedReads::of(context).await?;
    let max_bytes = config.querier.max_query_bytes;
    let reader =
        Arc::new(ClusterReader::new(cluster.clone(), peers.clone(), reads.context.clone(), clock.clone(), max_bytes));
    // The ingester of a standalone process answers whole reads: see ADR 10.
    if !context.is_standalone {
        peers.local.querier.set(reader.clone());
    }
    let querier = Arc::new(Querier { reader, reads, max_bytes });
    peers.local.requests.set(querier.clone());
    Ok(querier)
}

/// Runs the requests of query-frontends in other processes. Its own one needs no encoding, and uses the reader directly.
struct Querier {
    reader: Arc<dyn Reader>,
    reads: SharedReads,
    max_bytes: usize,
}

impl Component for Querier {
    fn update_metrics(&self) {
        self.reads.update_metrics();
    }
}

#[async_trait]
impl RequestHandler for Querier {
    async fn run(&self, request: Bytes, priority: Priority) -> Result<Answer<Bytes>, Fault> {
        let (mut limits, request) = decode_request(&request)?;
        limits.priority = priority;
        let answer =
            flamestore_analysis::answer(Session::new(self.reader.clone(), Arc::new(limits), self.max_bytes), request)
                .await?;
        let (response, rest) = answer.split();
        let encoded = encode_response(&response)?;
        Ok(rest.map(|()| encoded.into()))
    }
}

//! Reads the profiles that are in no listed block.

use std::time::Duration;

use async_trait::async_trait;
use flamestore_contract::{
    Answer, AnswerPart, AnswerSender, AnswerStream, Query, Reader, Scope, Unlisted, combine, next_part, produce,
};
use flamestore_index::Writer;
use flamestore_model::{Fault, FaultId, Missing, TenantId};
use flamestore_remote::is_unreachable;
use flamestore_ring::Member;

use super::sources::Sources;

/// Timeout for an ingester that sent no recent heartbeat or did not respond to the last call.
const UNRESPONSIVE_TIMEOUT: Duration = Duration::from_secs(2);
/// Time in which gossip usually announces a new member.
const GOSSIP_DELAY: Duration = Duration::from_secs(3);

/// Reads only the ingesters.
pub(super) struct Ingesters<'a>(pub(super) Sources<'a>);

#[async_trait]
impl Reader for Ingesters<'_> {
    async fn read(&self, tenant: &TenantId, queries: &[Query], out: &AnswerSender) -> Result<(), Fault> {
        combine(queries, self.0.ingesters(tenant, queries), self.0.merge_limits(), out).await
    }
}

impl Sources<'_> {
    /// Returns a stream for each writer. If one does not respond and may have profiles in the time range of a query, its
    /// answer is partial.
    pub(super) fn ingesters<'a>(&'a self, tenant: &'a TenantId, queries: &'a [Query]) -> Vec<AnswerStream<'a>> {
        let stream = |writer: &'a Writer| {
            produce(move |out| async move {
                let mut left = queries;
                let why = match self.read_ingester(tenant, writer, &mut left, &out).await {
                    Err(fault) if is_unreachable(&fault) => fault.message,
                    ended => return ended,
                };
                let lacks = |query: &Query| query.select().is_none_or(|select| writer.may_have(select.range));
                if left.iter().any(lacks) {
                    tracing::warn!(%tenant, ingester = writer.ingester, %why, "an ingester is missing: the answer is partial");
                }
                for partial in left.iter().map(lacks) {
                    let completeness = partial.then(|| Missing::ingester(&writer.ingester)).into_iter().collect();
                    out.send(AnswerPart {
                        answer: Answer { completeness, ..Answer::whole(None) },
                        is_last: true,
                        memory: None,
                    })
                    .await;
                }
                Ok(())
            })
        };
        self.listed.writers.iter().map(stream).collect()
    }

    /// Removes the queries that the ingester has answered from `left`.
    async fn read_ingester(
        &self,
        tenant: &TenantId,
        writer: &Writer,
        left: &mut &[Query],
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        let unreachable = |why: &'static str| Fault::of(FaultId::PartUnreachable, why);
        let member = self.member(writer).await.ok_or_else(|| unreachable("it is not a member of the cluster"))?;
        let mut listed_epochs: Vec<u64> = self.listed.epochs_since(&writer.ingester, writer.from_epoch).collect();
        listed_epochs.sort_unstable();
        listed_epochs.dedup();
        let scope =
            &Scope::Unlisted(Unlisted { snapshot: self.listed.seq, from_epoch: writer.from_epoch, listed_epochs });
        let (peer, queries) = (self.shared.peers.of(&member), *left);
        let mut parts = produce(|out| async move { peer.read(tenant, scope, queries, &out).await });
        let mut is_doubtful = !self.shared.cluster.is_healthy(&member) || self.shared.peers.is_avoided(&member);
        while !left.is_empty() {
            let next = next_part(&mut parts);
            let part = match std::mem::take(&mut is_doubtful) {
                true => tokio::time::timeout(UNRESPONSIVE_TIMEOUT, next)
                    .await
                    .map_err(|_| unreachable("it does not respond"))??,
                false => next.await?,
            };
            *left = &left[usize::from(part.is_last)..];
            out.send(part).await;
        }
        Ok(())
    }

    /// A starting ingester enters the index before gossip announces it, so it is awaited while the snapshot is new.
    async fn member(&self, writer: &Writer) -> Option<Member> {
        let age = Duration::from_millis(self.shared.cluster.clock().now_millis().abs_diff(self.listed.written_ms));
        let member = self.shared.cluster.await_member(&writer.ingester);
        tokio::time::timeout(GOSSIP_DELAY.saturating_sub(age), member).await.ok()?
    }
}

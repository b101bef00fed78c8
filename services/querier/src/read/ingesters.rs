//! Reads the profiles that are in no listed block. If their ingester does not answer, a failover ingester does.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_contract::{AnswerPart, AnswerSender, AnswerStream, Query, Reader, Scope, Unlisted, combine, produce};
use flamestore_index::{Writer, part_of};
use flamestore_model::{Completeness, Fault, FaultId, Missing, TenantId};
use flamestore_remote::{Failover, is_unreachable};
use flamestore_ring::{Member, Ring, Role, key};
use parking_lot::Mutex;

use super::sources::{Sources, forward, unanswered};
use super::{Shared, WITHOUT_INDEX};

/// Each one that is asked replays the log, so a slow bucket must not pass a query to all ingesters.
const MAX_STAND_INS: usize = 3;
/// The silence after which an ingester without a failover ingester is given up, if it has failed lately or sends no heartbeats.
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

/// Finds two ingesters in one read that may both have stored a retry. A failover ingester removes such copies itself.
#[derive(Default)]
struct Overlap {
    answering: HashSet<String>,
    /// The ingesters that the answering ones could not ask.
    unasked: HashSet<String>,
}

impl Overlap {
    /// Marks the answer that comes second of the two.
    fn mark(&mut self, ingester: &str, completeness: &mut Completeness) {
        self.answering.insert(ingester.to_owned());
        self.unasked.extend(completeness.take_unasked());
        completeness.add_if(!self.answering.is_disjoint(&self.unasked), Missing::Deduplication);
    }
}

impl Sources<'_> {
    /// Returns a stream for each writer that may have profiles in the time range of a query. The answers are partial if
    /// neither that ingester nor a failover ingester responds.
    pub(super) fn ingesters<'a>(&'a self, tenant: &'a TenantId, queries: &'a [Query]) -> Vec<AnswerStream<'a>> {
        let overlap = Arc::new(Mutex::new(Overlap::default()));
        let stream = |writer: &'a Writer| {
            let overlap = overlap.clone();
            produce(move |out| async move {
                let mut pending = queries;
                let why = match self.read_ingester(tenant, writer, &overlap, &mut pending, &out).await {
                    Err(fault) if is_unreachable(&fault) => fault.message,
                    ended => return ended,
                };
                let lacks = |query: &Query| may_have(writer, query);
                if pending.iter().any(lacks) {
                    tracing::info!(%tenant, ingester = writer.ingester, %why, "cannot read an ingester");
                }
                for partial in pending.iter().map(lacks) {
                    out.send(unanswered(partial.then(|| Missing::ingester(&writer.ingester)))).await;
                }
                Ok(())
            })
        };
        self.listed
            .root
            .writers()
            .iter()
            .filter(|writer| queries.iter().any(|it| may_have(writer, it)))
            .map(stream)
            .collect()
    }

    /// Removes the queries that the ingester has answered from `pending`.
    async fn read_ingester(
        &self,
        tenant: &TenantId,
        writer: &Writer,
        overlap: &Mutex<Overlap>,
        pending: &mut &[Query],
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        let Shared { cluster, peers, .. } = self.shared;
        let mut listed_epochs: Vec<u64> = self.listed.epochs_since(&writer.ingester, writer.from_epoch).collect();
        listed_epochs.sort_unstable();
        listed_epochs.dedup();
        let unlisted = Unlisted { snapshot: self.listed.root.seq(), from_epoch: writer.from_epoch, listed_epochs };

        let owner = self.member(writer).await;
        let is_doubtful = owner.as_ref().is_some_and(|owner| !cluster.is_healthy(owner) || peers.is_avoided(owner));
        let ring = cluster.ring(Role::Ingester);
        let note_overlap = |member: &Member, part: &mut AnswerPart| {
            if member.id == writer.ingester {
                overlap.lock().mark(&member.id, &mut part.answer.completeness);
            }
        };
        let failover =
            Failover::new(peers, Role::Ingester, owner.iter().chain(self.stand_ins(&ring, writer, &unlisted)))
                .moving_on(|fault| is_unreachable(fault) || fault.id == FaultId::BucketDenied)
                .giving_up_after(is_doubtful.then_some(UNRESPONSIVE_TIMEOUT))
                .inspecting(&note_overlap);

        let own = &Scope::Unlisted(unlisted.clone());
        let copy = &Scope::Copy { ingester: writer.ingester.clone(), unlisted };
        let scope_of = move |member: &Member| if member.id == writer.ingester { own } else { copy };
        let queries = *pending;
        let parts = produce(|out| async move { failover.read(tenant, scope_of, queries, &out).await });
        forward(parts, pending, out).await
    }

    /// All queriers ask them in the same order, so that a log is replayed once.
    fn stand_ins<'r>(&self, ring: &'r Ring, writer: &Writer, unlisted: &Unlisted) -> Vec<&'r Member> {
        // The log still has the profiles of the listed parts of an epoch that a replay has split.
        let has_listed_part = self
            .listed
            .origins()
            .any(|origin| unlisted.has(origin.epoch) && part_of(origin, &writer.ingester).is_some());
        if has_listed_part || self.listed.root.seq() == WITHOUT_INDEX {
            return Vec::new();
        }
        ring.owners(key(&[&writer.ingester]))
            .filter(|member| member.id != writer.ingester)
            .take(MAX_STAND_INS)
            .collect()
    }

    /// A starting ingester enters the index before gossip announces it, so it is awaited while the snapshot is new.
    async fn member(&self, writer: &Writer) -> Option<Member> {
        let age =
            Duration::from_millis(self.shared.cluster.clock().now_millis().abs_diff(self.listed.root.written_ms()));
        let member = self.shared.cluster.await_member(&writer.ingester);
        tokio::time::timeout(GOSSIP_DELAY.saturating_sub(age), member).await.ok()?
    }
}

fn may_have(writer: &Writer, query: &Query) -> bool {
    query.select().is_none_or(|select| writer.may_have(select.range))
}

//! Reads from the ingesters and store-gateways of one snapshot, with one call to each.

use async_trait::async_trait;
use flamestore_contract::{
    Answer, AnswerPart, AnswerSender, AnswerStream, MergeLimits, Query, Reader, combine, next_part,
};
use flamestore_index::Excerpt;
use flamestore_model::{Fault, Missing, TenantId};
use futures::future::try_join_all;
use futures::{StreamExt, stream};

use super::Shared;
use super::gateways::Division;

pub(super) struct Sources<'a> {
    pub(super) shared: &'a Shared,
    /// Has the entries for the queries of one read.
    pub(super) listed: &'a Excerpt,
    /// For further reads, which may need a newer snapshot.
    pub(super) cluster: &'a dyn Reader,
}

#[async_trait]
impl Reader for Sources<'_> {
    async fn read(&self, tenant: &TenantId, queries: &[Query], out: &AnswerSender) -> Result<(), Fault> {
        let is_quantity = |query: &Query| matches!(query, Query::Quantities(_));
        for queries in queries.chunk_by(|a, b| is_quantity(a) == is_quantity(b)) {
            if is_quantity(&queries[0]) {
                self.quantities(tenant, queries, out).await?;
                continue;
            }
            let mut sources = self.ingesters(tenant, queries);
            if queries.iter().any(Query::is_list) {
                sources = started(sources).await?;
            }
            let shares = self.shares(tenant, queries, Division::of(queries)).await?.shares;
            sources.extend(shares.into_iter().map(|share| self.gateway(tenant, share, queries.into())));
            combine(queries, sources, self.merge_limits(), out).await?;
        }
        Ok(())
    }
}

impl Sources<'_> {
    pub(super) fn merge_limits(&self) -> MergeLimits {
        MergeLimits { max_bytes: self.shared.max_merge_bytes, parallel: usize::MAX }
    }
}

/// Sends the answers of one source, and removes the queries that it has answered from `pending`.
pub(super) async fn forward(
    mut parts: AnswerStream<'_>,
    pending: &mut &[Query],
    out: &AnswerSender,
) -> Result<(), Fault> {
    while !pending.is_empty() {
        let part = next_part(&mut parts).await?;
        if part.is_last {
            *pending = &pending[1..];
        }
        out.send(part).await;
    }
    Ok(())
}

/// Stands for the answer of a source that cannot be read.
pub(super) fn unanswered(missing: Option<Missing>) -> AnswerPart {
    let answer = Answer { completeness: missing.into_iter().collect(), ..Answer::whole(None) };
    AnswerPart { answer, is_last: true, memory: None }
}

/// Waits for the first part of each ingester. A list cannot start again after its first part, so all reasons for a newer
/// snapshot must be known by then: a refusal is returned, and the streams of missing ingesters come first.
async fn started(mut sources: Vec<AnswerStream<'_>>) -> Result<Vec<AnswerStream<'_>>, Fault> {
    let mut firsts = Vec::new();
    for source in &mut sources {
        firsts.push(next_part(source));
    }
    let mut started: Vec<_> = try_join_all(firsts).await?.into_iter().zip(sources).collect();
    started.sort_by_key(|(first, _)| !first.answer.is_partial());
    Ok(started.into_iter().map(|(first, rest)| stream::iter([Ok(first)]).chain(rest).boxed()).collect())
}

//! Sends a request to the querier with the least work.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use flamestore_analysis::{AnyRequest, AnyResponse, ExpiredRequest, QueryLimits, RemoteQuerier, Session};
use flamestore_contract::Answer;
use flamestore_model::{Completeness, Fault, FaultId, Missing};
use flamestore_remote::{Failover, RunOutput, SignsOfLife, can_try_another};
use flamestore_request_codec::{decode_response, encode_request};
use flamestore_ring::{Member, PROTOCOL, Role};
use flamestore_server::Context;
use flamestore_tasks::blocking;
use futures::FutureExt;

use crate::pool::QuerierPool;

/// Smaller responses are decoded without a change of threads.
const SMALL_RESPONSE_BYTES: usize = 64 << 10;
/// A partial answer waits this long for that of another querier, or as long as it has taken itself.
const MIN_SECOND_TRY: Duration = Duration::from_secs(2);

fn missed_processes(answer: &Answer<AnyResponse>) -> usize {
    answer.completeness.iter().filter(|missing| matches!(missing, Missing::Process(_))).count()
}

/// Queriers of 0.7 ignore the rules for values.
fn is_current(querier: &Member) -> bool {
    querier.protocol >= PROTOCOL
}

impl QuerierPool {
    /// Whether there are queriers of 0.7, and no current one that has worked lately.
    pub(crate) fn has_only_previous_release(&self) -> bool {
        let ring = self.context.cluster.ring(Role::Querier);
        let is_usable = |querier: &Member| is_current(querier) && !self.context.peers.is_avoided(querier);
        !self.context.me().has(Role::Querier) && !ring.members().all(is_current) && !ring.members().any(is_usable)
    }

    /// Tries further queriers while one fails for a reason of its own, is silent, or cannot read the bucket. If one has
    /// missed a process, one more is asked, because the fault may be in its own network.
    pub(crate) async fn dispatch(
        &self,
        limits: &Arc<QueryLimits>,
        request: &AnyRequest,
    ) -> Result<Answer<AnyResponse>, Fault> {
        let mut others = self.queriers();
        if request.needs_current_querier(limits) {
            others.retain(is_current);
        }
        let first = self.assign(&mut others);
        // A tenant may get an error in place of the partial answer of a querier without the bucket.
        let mut failover = self
            .failover(first.as_ref(), &others)
            .moving_on(|fault| can_try_another(fault) || fault.id == FaultId::PartialResult);
        let clock = &self.context.clock;
        let started = clock.monotonic_nanos();
        let (querier, answer) = self.first_answer(&mut failover, limits, request).await?;
        if missed_processes(&answer) == 0 {
            return Ok(answer);
        }
        let patience = clock.since(started).max(MIN_SECOND_TRY);
        match tokio::time::timeout(patience, self.first_answer(&mut failover, limits, request)).await {
            Ok(Ok((_, second))) if missed_processes(&second) < missed_processes(&answer) && !second.lacks_bucket() => {
                self.context.peers.avoid(querier);
                Ok(second)
            }
            _ => Ok(answer),
        }
    }

    async fn first_answer<'a>(
        &'a self,
        failover: &mut Failover<'a>,
        limits: &'a Arc<QueryLimits>,
        request: &'a AnyRequest,
    ) -> Result<(&'a Member, Answer<AnyResponse>), Fault> {
        let ask =
            |querier, signs| async move { Ok((querier, self.run_at(querier, limits, request, signs).await?)) }.boxed();
        failover.first_answer(ask, |(_, answer)| answer.lacks_bucket()).await
    }

    async fn run_at(
        &self,
        querier: &Member,
        limits: &Arc<QueryLimits>,
        request: &AnyRequest,
        signs: SignsOfLife,
    ) -> Result<Answer<AnyResponse>, Fault> {
        let Context { peers, queue, .. } = &*self.context;
        let tenants = limits.tenants();
        if querier.id == peers.local.id {
            let _permit = queue.acquire(&tenants, limits.priority).await?;
            return self.run_here(limits, request.clone()).await;
        }
        let encoded = Bytes::from(encode_request(limits, request)?);
        let RunOutput { answer, memory: _memory } =
            peers.of(querier).run(&tenants, limits.priority, encoded, &signs).await?;
        let (encoded, rest) = answer.split();
        let response = match encoded.len() {
            ..=SMALL_RESPONSE_BYTES => decode_response(&encoded)?,
            _ => blocking(move || decode_response(&encoded)).await??,
        };
        Ok(rest.map(|()| response))
    }

    async fn run_here(&self, limits: &Arc<QueryLimits>, request: AnyRequest) -> Result<Answer<AnyResponse>, Fault> {
        let Context { peers, config, .. } = &*self.context;
        flamestore_analysis::answer(
            Session::new(peers.local.querier.get()?, limits.clone(), config.querier.max_query_bytes),
            request,
        )
        .await
    }
}

#[async_trait]
impl RemoteQuerier for QuerierPool {
    async fn completeness(&self, limits: &Arc<QueryLimits>, request: ExpiredRequest) -> Result<Completeness, Fault> {
        let request = AnyRequest::from(request);
        // The request that asks already has a slot of this process.
        let answer = match self.context.me().has(Role::Querier) {
            true => self.run_here(limits, request).await?,
            false => self.dispatch(limits, &request).await?,
        };
        Ok(answer.completeness)
    }
}

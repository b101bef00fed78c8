//! Distributes the blocks that a query needs over the store-gateways.

use std::collections::BTreeMap;
use std::time::Duration;

use flamestore_api::{BlockRef, DeletedProfiles, Query, Scope};
use flamestore_block::Meta;
use flamestore_index::{Snapshot, hidden};
use flamestore_model::{Fault, TenantId};
use flamestore_query::ReceivedAnswer;
use flamestore_remote::{can_try_another, no_member};
use flamestore_ring::{Role, key};
use futures::stream::{FuturesUnordered, StreamExt};

use super::{ClusterReader, PendingAnswer};

/// Length of a time window. Blocks that start in the same window are assigned to the same store-gateway, so that it can
/// cache their tables.
const WINDOW_NANOS: i64 = 6 * 3_600_000_000_000;
/// If a store-gateway has not responded after this time, the same request is also sent to another one.
const HEDGE_AFTER: Duration = Duration::from_secs(3);
/// Maximum number of store-gateways that are tried for the same blocks.
const MAX_GATEWAYS: usize = 3;

/// The blocks that one store-gateway reads.
struct Share {
    /// A ring key that the store-gateway owns. The next owners of the key are tried if it fails.
    key: u64,
    blocks: Vec<BlockRef>,
}

impl ClusterReader {
    /// Reads the blocks that may have matching profiles, each from the store-gateway that owns it. Returns one answer
    /// per store-gateway.
    pub(super) fn read_gateways<'a>(
        &'a self,
        tenant: &'a TenantId,
        listed: &Snapshot,
        query: &'a Query,
    ) -> Result<Vec<PendingAnswer<'a>>, Fault> {
        let ring = self.cluster.ring(Role::StoreGateway);
        let hidden = hidden(listed);
        let mut shares: BTreeMap<String, Share> = BTreeMap::new();
        for meta in listed.blocks.iter().filter(|meta| may_have(meta, query)) {
            let window = meta.min_time_nanos.div_euclid(WINDOW_NANOS).to_string();
            let key = key(&[tenant.as_str(), &window]);
            let Some(owner) = ring.owners(key).next() else {
                return Err(no_member(Role::StoreGateway));
            };
            let deleted = hidden.get(&meta.ulid).into_iter().flat_map(|hidden| hidden.iter());
            let deleted = deleted.map(|h| DeletedProfiles { selector: h.selector.clone(), range: h.range }).collect();
            let share = shares.entry(owner.id.clone()).or_insert_with(|| Share { key, blocks: Vec::new() });
            share.blocks.push(BlockRef { id: meta.ulid.0, deleted });
        }
        let read = |share| Box::pin(self.read_gateway(tenant, share, query)) as PendingAnswer<'a>;
        Ok(shares.into_values().map(read).collect())
    }

    async fn read_gateway(&self, tenant: &TenantId, share: Share, query: &Query) -> Result<ReceivedAnswer, Fault> {
        let ring = self.cluster.ring(Role::StoreGateway);
        let mut members: Vec<_> = ring.owners(share.key).take(MAX_GATEWAYS).collect();
        members.sort_by_cached_key(|member| self.peers.is_avoided(member));
        let scope = &Scope::Blocks(share.blocks);
        let read =
            move |(order, member)| async move { (order, self.peers.of(member).read(tenant, scope, query).await) };
        let mut untried = members.clone().into_iter().enumerate();
        let mut running = FuturesUnordered::new();
        let mut best = Err(no_member(Role::StoreGateway));
        loop {
            if running.is_empty() {
                match untried.next() {
                    Some(next) => running.push(read(next)),
                    None => return best,
                }
            }
            tokio::select! {
                biased;
                Some((order, answer)) = running.next() => match answer {
                    Err(fault) if can_try_another(&fault) => {
                        tracing::debug!(%tenant, %fault, "sending the query to the next store-gateway");
                        best = best.or(Err(fault));
                    }
                    Ok(received) if received.answer.lacks_bucket() => best = best.or(Ok(received)),
                    answer => {
                        members[..order].iter().for_each(|slower| self.peers.avoid(slower));
                        return answer;
                    }
                },
                () = tokio::time::sleep(HEDGE_AFTER), if untried.len() > 0 => {
                    running.extend(untried.next().map(read));
                }
            }
        }
    }
}

/// Returns whether a block may have matching profiles, according to its meta.
fn may_have(meta: &Meta, query: &Query) -> bool {
    query.select().is_none_or(|select| meta.may_have(select, Some(select.range)))
}

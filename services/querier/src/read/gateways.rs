//! Divides the blocks that a read needs among the store-gateways.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::sync::Arc;

use flamestore_block::{Block, Hidden, Meta, Ulid};
use flamestore_contract::{AnswerStream, BlockRef, DeletedProfiles, InstanceShare, Query, Scope, produce};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, FaultId, Missing, TenantId};
use flamestore_remote::{Failover, no_member};
use flamestore_ring::{Ring, Role, key};
use futures::StreamExt;

use super::WITHOUT_INDEX;
use super::layout::{Layout, Owner, member_indexes, window_of};
use super::sources::{Sources, forward, unanswered};

/// Number of `meta.json` files that a read fetches concurrently.
const PARALLEL_METAS: usize = 64;
/// A further store-gateway takes a share of a service for each this many rows, which are about 5 ms of work.
const ROWS_PER_SHARE: u64 = 64 << 10;

/// The unit that one store-gateway reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Division {
    /// All services of a time window.
    Time,
    ServicesAndTime,
    /// Some services, or some instances of a large one, at all times.
    Instances,
}

impl Division {
    pub(super) fn of(queries: &[Query]) -> Division {
        // A sample label can name a service, so one profile can be in several.
        let needs_whole_blocks = |query: &Query| match query {
            Query::Series(query) => query.options.needs_whole_profiles(),
            Query::Cost { .. } | Query::Bounds { .. } => true,
            _ => false,
        };
        if queries.iter().any(needs_whole_blocks) { Division::Time } else { Division::ServicesAndTime }
    }
}

/// The work of one store-gateway.
pub(super) struct Share {
    ring: Arc<Ring>,
    pub(super) owner: Owner,
    blocks: Vec<BlockRef>,
    pub(super) instances: InstanceShare,
}

pub(super) struct Shares {
    pub(super) shares: Vec<Share>,
    /// The layout of all blocks, if they are divided by services only.
    pub(super) layout: Option<Layout>,
    /// The estimated rows of profiles, if instances are divided among several store-gateways.
    pub(super) profiles: Option<u64>,
}

impl Sources<'_> {
    /// Divides the blocks that may have matching profiles.
    pub(super) async fn shares(
        &self,
        tenant: &TenantId,
        queries: &[Query],
        division: Division,
    ) -> Result<Shares, Fault> {
        let ring = self.shared.cluster.ring(Role::StoreGateway);
        let may_have =
            |meta: &&Meta| queries.iter().any(|it| it.select().is_none_or(|it| meta.may_have(it, Some(it.range))));
        let blocks: Vec<&Meta> = self.listed.blocks().filter(may_have).collect();
        let Some(newest) = blocks.iter().map(|meta| window_of(meta)).max() else {
            return Ok(Shares { shares: Vec::new(), layout: None, profiles: None });
        };
        if ring.is_empty() {
            return Err(no_member(Role::StoreGateway));
        }
        let is_divided = division != Division::Time && ring.len() > 1;
        let hidden = self.listed.root.hidden();
        let mut layouts = BTreeMap::new();
        let mut shares = BTreeMap::new();
        let details = if is_divided { self.details(tenant, &blocks).await } else { HashMap::new() };
        let blocks: Vec<&Meta> =
            blocks.into_iter().map(|meta| details.get(&meta.ulid).map_or(meta, Arc::as_ref)).collect();
        let block_ref =
            |meta: &Meta, datasets| block_ref(meta, hidden.get(&meta.ulid).map_or(&[], |it| &it[..]), datasets);
        let rows = (is_divided && division == Division::Instances).then(|| rows_by_service(&blocks, queries));
        let profiles = rows.as_ref().map(|rows| rows.values().sum());
        if let Some(owners) = rows.and_then(|rows| owners_of_instances(tenant, &blocks, rows, &ring)) {
            let blocks: Vec<BlockRef> = blocks.iter().map(|meta| block_ref(meta, Vec::new())).collect();
            let count = owners.len() as u32;
            let shares = (0..count).zip(owners).map(|(index, owner)| Share {
                ring: ring.clone(),
                owner,
                blocks: blocks.clone(),
                instances: InstanceShare { index, count },
            });
            return Ok(Shares { shares: shares.collect(), layout: None, profiles });
        }
        for meta in blocks {
            let window = if division == Division::Instances { newest } else { window_of(meta) };
            let layout = layouts.entry(window).or_insert_with(|| {
                let cuts = if is_divided {
                    self.shared.ranges.cuts(tenant, self.listed, &details, window)
                } else {
                    Arc::default()
                };
                // A range of services keeps its owner, and its cached results, when a new window begins.
                Layout::new(tenant, if division == Division::Instances { 0 } else { window }, cuts, &ring)
            });
            for (owner, datasets) in if is_divided && !meta.is_brief() {
                divide(meta, queries, layout)
            } else {
                vec![(layout.owner(""), Vec::new())]
            } {
                let share = shares.entry(owner.member).or_insert_with(|| Share {
                    ring: ring.clone(),
                    owner,
                    blocks: Vec::new(),
                    instances: InstanceShare::ALL,
                });
                share.blocks.push(block_ref(meta, datasets));
            }
        }
        let layout = layouts.remove(&newest).filter(|_| division == Division::Instances);
        Ok(Shares { shares: shares.into_values().collect(), layout, profiles })
    }

    /// Loads the details of brief blocks: of the selected ones, and of those whose services the layout needs. The store-gateway
    /// reports a block that cannot be read.
    async fn details(&self, tenant: &TenantId, selected: &[&Meta]) -> HashMap<Ulid, Arc<Meta>> {
        let (windows, reads): (BTreeSet<i64>, _) =
            (selected.iter().map(|meta| window_of(meta)).collect(), &self.shared.reads);
        let others = self.listed.blocks().filter(|meta| meta.shard.is_all() && windows.contains(&window_of(meta)));
        let mut brief = BTreeMap::new();
        for meta in selected.iter().copied().chain(others).filter(|meta| meta.is_brief()) {
            brief.entry(meta.ulid).or_insert_with(|| {
                Block::open(reads.bucket.clone(), tenant.clone(), Arc::new(meta.clone()), reads.cache.clone())
            });
        }
        let load = |block: Result<Block, Fault>| async move { block?.detailed().await };
        let mut loaded = futures::stream::iter(brief.into_values()).map(load).buffered(PARALLEL_METAS);
        let mut details = HashMap::new();
        while let Some(block) = loaded.next().await {
            match block {
                Ok(block) => drop(details.insert(block.meta().ulid, block.meta().clone())),
                Err(fault) if fault.is_data_loss() => {}
                Err(_) => break,
            }
        }
        details
    }

    /// Reads a share from its owner, or else from the next store-gateways on the ring.
    pub(super) fn gateway<'a>(
        &'a self,
        tenant: &'a TenantId,
        share: Share,
        queries: Cow<'a, [Query]>,
    ) -> AnswerStream<'a> {
        produce(move |out| async move {
            let Share { ring, owner, blocks, .. } = share;
            let peers = &*self.shared.peers;
            let mut members = Vec::from_iter(ring.members().nth(owner.member));
            for other in ring.owners(owner.key) {
                if members[0].id != other.id {
                    members.push(other);
                }
            }
            members.sort_by_cached_key(|member| peers.is_avoided(member));
            let scope = &Scope::Blocks(blocks);
            let failover = Failover::new(peers, Role::StoreGateway, members);
            let queries = &*queries;
            if self.listed.root.seq() != WITHOUT_INDEX {
                return failover.read(tenant, |_| scope, queries, &out).await;
            }
            // The answer is partial anyway, so it does not wait until the store-gateways have given up the bucket too.
            let failover = failover.without_bucket();
            let parts = produce(|out| async move { failover.read(tenant, |_| scope, queries, &out).await });
            let mut pending = queries;
            match forward(parts, &mut pending, &out).await {
                Err(fault) if fault.id == FaultId::PartUnreachable => {}
                ended => return ended,
            }
            for _ in pending {
                out.send(unanswered(Some(Missing::Bucket))).await;
            }
            Ok(())
        })
    }
}

fn block_ref(meta: &Meta, hidden: &[Hidden], datasets: Vec<Range<usize>>) -> BlockRef {
    let deleted = hidden.iter().map(|it| DeletedProfiles { selector: it.selector.clone(), range: it.range });
    BlockRef { id: meta.ulid.0, deleted: deleted.collect(), datasets }
}

/// Returns the store-gateways that share the instances of all blocks, if one large service has most of the selected rows.
/// `None` if the blocks are divided by services.
fn owners_of_instances(
    tenant: &TenantId,
    blocks: &[&Meta],
    rows: BTreeMap<&str, u64>,
    ring: &Ring,
) -> Option<Vec<Owner>> {
    let all_rows: u64 = rows.values().sum();
    let (service, most_rows) = rows.into_iter().max_by_key(|(_, rows)| *rows).unwrap_or_default();
    let count = if most_rows > all_rows / 2 { (most_rows / ROWS_PER_SHARE).max(1) } else { 1 };
    // Without the names of its services, a block cannot be given to their owners.
    if count == 1 && !blocks.iter().any(|meta| meta.is_brief()) {
        return None;
    }
    let key = key(&[tenant.as_str(), service]);
    // Each owner lists the instances itself, and only members with one protocol list them in the same order.
    let protocol = ring.owners(key).next()?.protocol;
    let owners = member_indexes(ring, key).zip(ring.owners(key)).filter(|(_, owner)| owner.protocol == protocol);
    Some(owners.take(count as usize).map(|(member, _)| Owner { member, key }).collect())
}

/// Estimates the rows of profiles of each selected service.
fn rows_by_service<'a>(blocks: &[&'a Meta], queries: &[Query]) -> BTreeMap<&'a str, u64> {
    let mut rows = BTreeMap::<&str, u64>::new();
    for dataset in blocks.iter().flat_map(|meta| meta.datasets.iter()).filter(|it| selects(queries, &it.service_name)) {
        *rows.entry(&dataset.service_name).or_default() += dataset.per_type(dataset.rows.profiles);
    }
    rows
}

fn selects(queries: &[Query], service: &str) -> bool {
    queries.iter().filter_map(Query::select).any(|select| select.selector.admits(SERVICE_NAME, service))
}

/// Returns the owners of the selected services of a block, each with its datasets. A single owner gets the whole block, so
/// that its cached results do not depend on the layout.
fn divide(meta: &Meta, queries: &[Query], layout: &Layout) -> Vec<(Owner, Vec<Range<usize>>)> {
    let mut owners: BTreeMap<usize, (Owner, Vec<Range<usize>>)> = BTreeMap::new();
    let mut previous = None;
    for (at, dataset) in meta.datasets.iter().enumerate() {
        let service = &dataset.service_name;
        if !selects(queries, service) {
            continue;
        }
        let owner = layout.owner(service);
        let (_, ranges) = owners.entry(owner.member).or_insert((owner, Vec::new()));
        let open = ranges.pop_if(|_| previous == Some(owner.member));
        ranges.push(open.map_or(at, |open| open.start)..at + 1);
        previous = Some(owner.member);
    }
    let mut owners: Vec<_> = owners.into_values().collect();
    if let [(_, ranges)] = &mut owners[..] {
        ranges.clear();
    }
    owners
}

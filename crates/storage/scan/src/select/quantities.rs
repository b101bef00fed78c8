//! Computes rates and levels for some services at a time. The sums of services add up, and each block has its services in
//! the order of their names, so a query over all services reads each page once, in bounded memory.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use flamestore_block::Block;
use flamestore_block::meta::DatasetMeta;
use flamestore_contract::{Answer, Merger, QuantityQuery, Query, QueryResult, Reader};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, Point, Select, SeriesPoints, TenantId, TimeRange};

use crate::read_context::{ReadContext, SnapshotReader};
use crate::snapshot::ReadSnapshot;

/// The first and the last name of consecutive services.
type Services = RangeInclusive<Arc<str>>;

impl ReadContext {
    pub(crate) async fn quantities(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        query: &QuantityQuery,
    ) -> Result<Answer<QueryResult>, Fault> {
        let Some(groups) = groups(&snapshot, query, (self.bounds.large_bytes() / size_of::<Point>()) as f64) else {
            return query.sum(&SnapshotReader(self, snapshot), tenant, &self.point_memory).await;
        };
        // The heads are read first and released, because the blocks take long.
        let ReadSnapshot { heads, blocks, partial } = snapshot;
        let mut merged = Answer::whole(());
        let of_heads = SnapshotReader(self, ReadSnapshot { heads, blocks: Arc::default(), partial });
        let recent = merged.add(of_heads.points(tenant, &query.points).await?);
        drop(of_heads);
        let mut merger = Merger::new(self.bounds.max_bytes);
        for services in groups {
            let more =
                query.more.iter().chain(&recent).filter(|series| has(&services, service_of(series))).cloned().collect();
            let query = QuantityQuery { more, ..query.clone() };
            let sum =
                query.sum(&SnapshotReader(self, restricted(&blocks, &services)), tenant, &self.point_memory).await?;
            merger = merger.add(merged.add(sum)).await?;
        }
        Ok(merged.map(|()| merger.finish(&Query::Quantities(query.clone()))))
    }
}

/// Divides the selected services into groups with about `max_profiles` in blocks. Returns `None` if one is enough.
fn groups(snapshot: &ReadSnapshot, query: &QuantityQuery, max_profiles: f64) -> Option<Vec<Services>> {
    let select = &query.points.select;
    let datasets = selected_datasets(snapshot, select);
    if datasets.clone().map(|dataset| profiles(dataset, select.range)).sum::<f64>() <= max_profiles {
        return None;
    }
    let heads: Vec<_> = snapshot.heads.iter().flat_map(|heads| heads.matching(select)).collect();
    let recent = heads.iter().map(|(service, _)| &**service).chain(query.more.iter().map(service_of));
    let mut sizes: BTreeMap<&str, f64> = recent.map(|service| (service, 0.0)).collect();
    datasets.for_each(|dataset| *sizes.entry(&dataset.service_name).or_default() += profiles(dataset, select.range));
    let mut groups = Vec::<Services>::new();
    let mut room = 0.0;
    for (service, size) in sizes {
        let first = groups.pop_if(|_| size <= room).map(|open| open.into_inner().0);
        room = if first.is_some() { room - size } else { max_profiles - size };
        groups.push(first.unwrap_or_else(|| service.into())..=service.into());
    }
    (groups.len() > 1).then_some(groups)
}

/// Returns the selected services of the blocks that overlap the range.
pub(super) fn selected_datasets<'a>(
    snapshot: &'a ReadSnapshot,
    select: &'a Select,
) -> impl Iterator<Item = &'a DatasetMeta> + Clone {
    snapshot.blocks.iter().filter(|block| block.meta().range().overlaps(select.range)).flat_map(move |block| {
        let is_selected = move |(at, dataset): &(usize, &DatasetMeta)| {
            block.has_dataset(*at) && select.selector.admits(SERVICE_NAME, &dataset.service_name)
        };
        block.meta().datasets.iter().enumerate().filter(is_selected).map(|(_, dataset)| dataset)
    })
}

/// Estimates the profiles of one type of a dataset in a time range.
pub(super) fn profiles(dataset: &DatasetMeta, range: TimeRange) -> f64 {
    let stored = dataset.range();
    let length = |from: i64, to: i64| (to as f64 - from as f64 + 1.0).max(0.0);
    let selected = length(stored.from_nanos.max(range.from_nanos), stored.to_nanos.min(range.to_nanos));
    let of_type = dataset.rows.profiles.count as f64 / dataset.profile_types.len().max(1) as f64;
    of_type * selected / length(stored.from_nanos, stored.to_nanos).max(1.0)
}

fn service_of(series: &SeriesPoints) -> &str {
    series.labels.get(SERVICE_NAME).unwrap_or_default()
}

fn has(services: &Services, service: &str) -> bool {
    (&**services.start()..=&**services.end()).contains(&service)
}

pub(crate) fn restricted(blocks: &[Arc<Block>], services: &Services) -> ReadSnapshot {
    let of_block = |block: &Arc<Block>| {
        let datasets = &block.meta().datasets;
        let first = datasets.partition_point(|dataset| *dataset.service_name < **services.start());
        let end = datasets.partition_point(|dataset| *dataset.service_name <= **services.end());
        (first < end).then(|| Arc::new(block.restricted_to(std::slice::from_ref(&(first..end)))))
    };
    ReadSnapshot { heads: Vec::new(), blocks: Arc::new(blocks.iter().filter_map(of_block).collect()), partial: false }
}

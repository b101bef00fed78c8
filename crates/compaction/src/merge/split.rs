//! Divides the result of a merge into blocks. A service that would be too large for one block gets blocks of its own, so
//! that it does not keep the other services from being merged.

use std::collections::BTreeSet;

use flamestore_block::ulid::block_id;
use flamestore_block::{Meta, Origin, Ulid};

use crate::plan::{ServiceNodes, large_services};

/// A block to write.
pub(super) struct Part {
    pub(super) ulid: Ulid,
    /// Indexes of its sources, in ascending order.
    pub(super) sources: Vec<usize>,
    pub(super) services: BTreeSet<String>,
    pub(super) origins: Vec<Origin>,
}

/// The part with the other services is the last one, because its origins say that the split is complete.
pub(super) fn parts(sources: &[&Meta], id: Ulid, max_service_nodes: u64) -> Vec<Part> {
    let large: BTreeSet<String> = match sources {
        [_] => BTreeSet::new(),
        _ => large_services(sources.iter().copied(), max_service_nodes).into_iter().map(str::to_owned).collect(),
    };
    let all = sources.iter().flat_map(|source| source.datasets.iter());
    let others: BTreeSet<String> =
        all.map(|d| &d.service_name).filter(|name| !large.contains(*name)).cloned().collect();
    let origins_of =
        |members: &[usize]| members.iter().flat_map(|i| sources[*i].origins().to_vec()).collect::<BTreeSet<_>>();
    let everything: Vec<usize> = (0..sources.len()).collect();
    if large.is_empty() || others.is_empty() {
        let origins = origins_of(&everything).into_iter().collect();
        return vec![Part { ulid: id, sources: everything, services: &large | &others, origins }];
    }
    let runs = runs(sources, &large, max_service_nodes);
    // Compactors with different limits must not write different blocks under one id.
    let id = block_id(id.unix_ms(), &[b"split", &id.0.to_be_bytes(), &max_service_nodes.to_le_bytes()]);
    let mut parts = Vec::new();
    for (number, run) in (0u64..).zip(runs) {
        let origins: BTreeSet<Origin> = origins_of(&run).iter().map(|origin| origin.split_by(id)).collect();
        let ulid = block_id(id.unix_ms(), &[&id.0.to_be_bytes(), &number.to_le_bytes()]);
        parts.push(Part { ulid, sources: run, services: large.clone(), origins: origins.into_iter().collect() });
    }
    let mut origins = origins_of(&everything);
    origins.insert(Origin::of_split(id));
    parts.push(Part { ulid: id, sources: everything, services: others, origins: origins.into_iter().collect() });
    parts
}

/// Groups the sources by time, so that no large service exceeds the limit in a group of several.
fn runs(sources: &[&Meta], large: &BTreeSet<String>, max_service_nodes: u64) -> Vec<Vec<usize>> {
    let has_large = |i: &usize| sources[*i].datasets.iter().any(|dataset| large.contains(&dataset.service_name));
    let mut by_time: Vec<usize> = (0..sources.len()).filter(has_large).collect();
    by_time.sort_by_key(|i| (sources[*i].min_time_nanos, *i));
    let (mut runs, mut nodes) = (Vec::<Vec<usize>>::new(), ServiceNodes::default());
    for i in by_time {
        match runs.last_mut().filter(|_| nodes.has_room_for(sources[i], max_service_nodes)) {
            Some(run) => run.push(i),
            None => {
                runs.push(vec![i]);
                nodes = ServiceNodes::default();
            }
        }
        nodes.add(sources[i]);
    }
    runs.iter_mut().for_each(|run| run.sort_unstable());
    runs
}

//! The entry of a block in version 3 of the index. It has what is needed to select the block and to count its flushes once.
//! The rest stays in its `meta.json`.

use std::collections::BTreeMap;

use flamestore_block::meta::BlockStats;
use flamestore_block::{Meta, Origin, Shard, Ulid};
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize)]
pub(crate) struct Brief {
    ulid: Ulid,
    level: u32,
    /// The version of the block, unless it is 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    version: Option<u32>,
    /// The times of the first and the last profile.
    time_nanos: [i64; 2],
    #[serde(default, skip_serializing_if = "Shard::is_all")]
    shard: Shard,
    /// Series, profiles, samples and bytes.
    stats: [u64; 4],
    /// The flushes by ingester: the first epoch, and the distance of each further one from the one before.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    epochs: BTreeMap<String, Vec<u64>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    deletions: Vec<Ulid>,
}

impl Brief {
    pub(crate) fn of(meta: &Meta) -> Self {
        let mut epochs = BTreeMap::new();
        for same in meta.origins().chunk_by(|a, b| a.ingester == b.ingester).filter(|same| same[0].is_flush()) {
            let distances = same.windows(2).map(|pair| pair[1].epoch.wrapping_sub(pair[0].epoch));
            epochs.insert(same[0].ingester.clone(), [same[0].epoch].into_iter().chain(distances).collect());
        }
        let BlockStats { series, profiles, samples, bytes } = meta.stats;
        Brief {
            ulid: meta.ulid,
            level: meta.level,
            version: (meta.version > 1).then_some(meta.version),
            time_nanos: [meta.min_time_nanos, meta.max_time_nanos],
            shard: meta.shard.clone(),
            stats: [series, profiles, samples, bytes],
            epochs,
            deletions: meta.deletions.clone(),
        }
    }

    pub(crate) fn into_meta(self, tenant: &str) -> Meta {
        let Brief {
            ulid,
            level,
            version,
            time_nanos: [min_time_nanos, max_time_nanos],
            shard,
            stats,
            epochs,
            deletions,
        } = self;
        let ([series, profiles, samples, bytes], mut origins) = (stats, Vec::new());
        for (ingester, distances) in epochs {
            let mut epoch = 0u64;
            for distance in distances {
                epoch = epoch.wrapping_add(distance);
                origins.push(Origin { ingester: ingester.clone(), epoch });
            }
        }
        Meta {
            version: version.unwrap_or(1),
            ulid,
            tenant: tenant.to_owned(),
            min_time_nanos,
            max_time_nanos,
            level,
            origin: origins.pop_if(|_| level == 0).unwrap_or_default(),
            sources: Vec::new(),
            origins,
            deletions,
            shard,
            frame_rules: 0,
            stats: BlockStats { series, profiles, samples, bytes },
            datasets: Default::default(),
            files: Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Snapshot;
    use crate::view::tests::{compacted, meta};

    #[test]
    fn a_brief_index_keeps_flushes_and_shards() {
        let mut merged = Meta { shard: Shard::only("a"), ..compacted(10, 1, &[&meta(1, 0), &meta(5, 0)]) };
        let mut snapshot = Snapshot::empty("t");
        snapshot.set_brief(true);
        snapshot.add(meta(7, 0));
        snapshot.add(Meta {
            origins: [vec![Origin::of_split(Ulid(9))], merged.origins.clone()].concat(),
            ..merged.clone()
        });
        merged.sources.clear();
        assert_eq!(Snapshot::from_bytes(&snapshot.to_bytes().unwrap()).unwrap().blocks, [meta(7, 0), merged]);
    }

    #[test]
    fn a_year_of_a_thousand_services_has_an_index_below_10_mb() {
        let mut snapshot = Snapshot::empty("anonymous");
        snapshot.set_brief(true);
        for (day, shard) in (20_000..20_365).flat_map(|day| (0..70u64).map(move |shard| (day, shard))) {
            let (start_ms, name) = (day * 86_400_000, |n: u64| format!("service-of-team-{n:04}"));
            let flush =
                |n: u64| Origin { ingester: format!("ingester-{}", n / 240), epoch: start_ms + n % 240 * 360_001 };
            snapshot.blocks.push(Meta {
                ulid: flamestore_block::ulid::block_id(start_ms, &[&shard.to_le_bytes()]),
                min_time_nanos: start_ms as i64 * 1_000_000,
                max_time_nanos: (start_ms as i64 + 86_399_999) * 1_000_000,
                origins: (0..720).filter(|_| shard == 69).map(flush).collect(),
                shard: Shard { from: name(shard * 14), until: Some(name(shard * 14 + 14)) },
                stats: BlockStats { series: 504, profiles: 1_451_520, samples: 290_304_000, bytes: 500_000_000 },
                level: 3,
                ..Meta::default()
            });
        }
        let json = zstd::decode_all(&snapshot.to_bytes().unwrap()[..]).unwrap();
        assert!(json.len() < 10_000_000, "{} bytes", json.len());
    }
}

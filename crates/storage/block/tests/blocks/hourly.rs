//! Tests blocks of version 2, in which large profile types are sorted by hour.

use flamestore_block::{BlockMeta, DatasetInput, Hidden, write_block};
use flamestore_model::{ProfileType, Selector, TimeRange, TreeQuery};

use crate::fleet::{cold, tree};
use crate::held::{Dataset, Profile};
use crate::made::{self, Rng, START_NANOS, Size, TYPES};
use crate::round_trip::same_answers;
use crate::verified::damages;
use crate::{block_meta, everything, naive, open, rolled};

const MINUTE: i64 = 60_000_000_000;

/// Takes minutes since the start. The end is excluded.
fn query(selector: &str, from: i64, until: i64) -> TreeQuery {
    let mut query = everything();
    query.select.profile_type = Some(ProfileType::parse(TYPES[1]).unwrap());
    query.select.selector = Selector::parse(selector).unwrap();
    query.select.range =
        TimeRange { from_nanos: START_NANOS + from * MINUTE, to_nanos: START_NANOS + until * MINUTE - 1 };
    query
}

fn random_query(rng: &mut Rng) -> TreeQuery {
    let selector = ["{}", "{}", "{pod=\"a-1\"}", "{zone!=\"us\"}", "{zone=\"us\"}"][rng.below(5) as usize];
    let step = [1, 60][rng.below(2) as usize];
    let [from, length] = [(); 2].map(|()| rng.below(300) as i64 / step * step);
    let mut query = query(selector, from - 60, from + length);
    match rng.below(6) {
        0 => query.select.profile_type = None,
        1 => query.select.span_ids = vec![2],
        2 => query.stacks.call_site = vec![format!("pkg{0}.f{0}", rng.below(7))],
        _ => {}
    }
    query
}

#[tokio::test]
async fn it_answers_as_its_profiles_would_also_after_a_deletion() {
    for seed in 0..2 {
        let mut rng = Rng(seed);
        let mut datasets = [made::over_hours("a", seed), rolled::dataset("b", seed, false)];
        let (bucket, mut block) = rolled::stored(&datasets).await;
        assert_eq!(block.meta().version, 2);
        assert_eq!(damages(&bucket, block.meta()).await, []);
        for round in 0..16 {
            if round == 10 {
                let select = query("{pod=\"a-1\"}", 50, 70).select;
                for series in datasets[0].series.iter_mut().filter(|series| select.selector.matches(&series.labels)) {
                    series.profiles.retain(|profile| !select.range.contains(profile.time_nanos));
                }
                block = block.hiding([Hidden { selector: select.selector, range: select.range }].into());
            }
            same_answers(&block, &datasets, &random_query(&mut rng)).await;
        }
    }
}

#[test]
fn a_block_has_version_1_unless_it_gains_from_version_2_and_may_have_it() {
    let version = |dataset: &Dataset, max_version| {
        let meta = BlockMeta { level: 2, max_version, ..block_meta() };
        write_block(&[dataset as &dyn DatasetInput], &meta).unwrap().meta.version
    };
    let large = made::over_hours("a", 1);
    assert_eq!([version(&large, 1), version(&large, 2)], [1, 2]);
    let with = |change: fn(&mut Vec<Profile>)| {
        let mut dataset = large.clone();
        dataset.series.iter_mut().for_each(|series| change(&mut series.profiles));
        version(&dataset, 2)
    };
    assert_eq!(with(|profiles| profiles.retain(|it| it.time_nanos < START_NANOS + 110 * MINUTE)), 1, "short");
    assert_eq!(with(|profiles| profiles.retain(|it| it.stacks.len() < 100)), 1, "small");
    assert_eq!(with(|profiles| profiles.last_mut().into_iter().for_each(|it| it.time_nanos = i64::MAX)), 1, "long");
}

/// Creates 30 series over 12 hours. Each has less than a page of samples, and repeats no stack often.
fn many_series() -> Dataset {
    let size = Size { functions: 300, stacks: 3_000, pods: 30, profiles: 0, samples: 1, links: false };
    let mut dataset = made::dataset("a", 7, size);
    let stacks = dataset.symbols.stacks.parent.len() as u64;
    let mut rng = Rng(3);
    for series in dataset.series.iter_mut().filter(|series| series.profile_type == TYPES[1]) {
        let profile = |tick: i64| {
            let (stacks, values) = (0..200).map(|_| (rng.below(stacks) as u32, 1)).unzip();
            Profile { time_nanos: START_NANOS + tick * 5 * MINUTE, stacks, values, ..Profile::default() }
        };
        series.profiles = (0..12 * 12).map(profile).collect();
    }
    dataset
}

#[tokio::test]
async fn a_short_range_reads_only_its_hour_and_whole_hours_read_their_trees() {
    let datasets = [many_series()];
    let (bucket, block) = rolled::stored(&datasets).await;
    let meta = block.meta();
    let short = query("{}", 310, 330);
    let (_, of_names) = cold(&bucket, meta, async |block| tree(block, &query("{}", 0, 720)).await).await;
    let (found, pages) = cold(&bucket, meta, async |block| tree(block, &short).await).await;
    assert_eq!(found, naive::tree(&datasets, &short));
    // Each of the two columns has 14 pages, of which an hour touches two.
    assert!(pages <= of_names + 4, "{pages} pages, of which about {of_names} have names");

    bucket.delete(&meta.key("samples.parquet")).await.unwrap();
    let hours = query("{}", 120, 360);
    assert_eq!(tree(&open(&bucket, (**meta).clone()), &hours).await, naive::tree(&datasets, &hours));
}

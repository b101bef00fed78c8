//! Tests the lists of spans that count the small ones instead of listing them.

use std::collections::BTreeMap;

use flamestore_flamegraph::heatmap::ObservedSeries;
use flamestore_model::{Labels, ProfileId, Selector, SpanQuery};

use crate::fleet::cold;
use crate::held::{Dataset, Profile, Series};
use crate::made::{self, Rng, START_NANOS, STEP_NANOS, Size, TYPES};
use crate::{everything, rolled};

const PROFILES: u64 = 3 * 240;

/// One process with two endpoints. Two threads share the spans of one of them. Each span is in two consecutive profiles.
fn traced() -> Dataset {
    let size = Size { functions: 5, stacks: 5, pods: 0, profiles: 0, samples: 1, links: false };
    let mut dataset = made::dataset("a", 1, size);
    let mut rng = Rng(5);
    for (name, thread, first_span) in [("get", "", 1 << 20), ("put", "t1", 2 << 20), ("put", "t2", 2 << 20)] {
        let profile = |tick: u64| {
            let span_ids = Vec::from_iter((0..60).map(|n| first_span + tick * 30 + n));
            Profile {
                time_nanos: START_NANOS + tick as i64 * STEP_NANOS,
                profile_id: ProfileId(u128::from(tick).to_be_bytes()),
                stacks: vec![1; span_ids.len()],
                values: span_ids.iter().map(|_| 1 + rng.below(1000) as i64).collect(),
                span_ids,
                ..Profile::default()
            }
        };
        let labels = [("__profile_type__", TYPES[1]), ("service_name", "a"), ("span_name", name), ("thread", thread)];
        let profiles = (0..PROFILES).map(profile).collect();
        dataset.series.push(Series { labels: Labels::from_pairs(labels), profile_type: TYPES[1].into(), profiles });
    }
    dataset.sort();
    dataset
}

/// The number of the spans of a name, their total, and the three largest with their values.
fn digest(all: &[ObservedSeries], name: &str) -> (u64, i64, Vec<(i64, u64)>) {
    let named = || all.iter().filter(|series| series.labels.get("span_name") == Some(name));
    let mut by_span = BTreeMap::<u64, i64>::new();
    named().flat_map(|series| &series.observed).for_each(|it| *by_span.entry(it.span_id).or_default() += it.value);
    let count = by_span.len() as u64 + named().map(|series| series.omitted.count).sum::<u64>();
    let total = by_span.values().sum::<i64>() + named().map(|series| series.omitted.total).sum::<i64>();
    let mut spans = Vec::from_iter(by_span.into_iter().map(|(span, value)| (-value, span)));
    spans.sort_unstable();
    (count, total, spans[..3].to_vec())
}

#[tokio::test]
async fn the_largest_spans_and_the_sum_of_the_others_equal_those_of_the_whole_list() {
    let (_, block) = rolled::stored(&[traced()]).await;
    assert_eq!(block.meta().version, 2);
    let select = everything().select;
    let whole = block.spans(&SpanQuery::all(select.clone())).await.unwrap();
    let thinned = block.spans(&SpanQuery { select, largest: Some(3) }).await.unwrap();
    for name in ["get", "put"] {
        assert_eq!(digest(&thinned, name), digest(&whole, name), "{name}");
        assert_eq!(digest(&thinned, name).0, (PROFILES + 1) * 30, "{name}");
    }
    let of_get = thinned.iter().filter(|series| series.labels.get("span_name") == Some("get"));
    assert!(of_get.map(|series| series.observed.len()).sum::<usize>() < 1_200);
}

#[tokio::test]
async fn the_largest_spans_of_whole_hours_need_no_samples() {
    let (bucket, block) = rolled::stored(&[traced()]).await;
    let mut select = everything().select;
    select.selector = Selector::parse(r#"{span_name="get"}"#).unwrap();
    let whole = SpanQuery { select, largest: Some(3) };
    let mut cut = whole.clone();
    cut.select.range.from_nanos = START_NANOS + 100 * STEP_NANOS;
    let listed = |all: Vec<ObservedSeries>| {
        let mut pieces = Vec::from_iter(all.into_iter().map(|series| (series.observed, series.omitted)));
        pieces.sort_by_key(|(observed, _)| observed[0].time_nanos);
        pieces
    };
    let of_samples = async |query| listed(block.without_optional_files().spans(query).await.unwrap());
    assert_eq!(listed(block.spans(&cut).await.unwrap()), of_samples(&cut).await);

    let expected = of_samples(&whole).await;
    for file in ["profiles.parquet", "samples.parquet"] {
        bucket.delete(&block.meta().key(file)).await.unwrap();
    }
    let (found, _) = cold(&bucket, block.meta(), async |block| block.spans(&whole).await.unwrap()).await;
    assert_eq!(listed(found), expected);
}

#[tokio::test]
async fn a_search_for_a_missing_span_reads_no_profiles() {
    let (bucket, block) = rolled::stored(&[traced()]).await;
    let of_span = |span| {
        let mut select = everything().select;
        select.span_ids = vec![span];
        SpanQuery::all(select)
    };
    let found = block.spans(&of_span((1 << 20) + 240 * 30)).await.unwrap();
    let times = Vec::from_iter(found.iter().flat_map(|series| &series.observed).map(|it| it.time_nanos));
    assert_eq!(times, [239, 240].map(|tick| START_NANOS + tick * STEP_NANOS), "it is in two hours");

    bucket.delete(&block.meta().key("profiles.parquet")).await.unwrap();
    let (found, _) = cold(&bucket, block.meta(), async |block| block.spans(&of_span(7)).await.unwrap()).await;
    assert!(found.is_empty());
}

//! Counts the bytes and pages that the timelines of a large service read.

use flamestore_clock::{Rng, SeededRng};
use flamestore_contract::{QuantityQuery, QuantitySteps, Query, SeriesQuery};
use flamestore_flamegraph::quantity::QuantityOptions;
use flamestore_flamegraph::series::{Grid, SeriesOptions};
use flamestore_model::{Labels, Missing, Point, ProfileId, Select, TimeRange, TreeQuery};

use crate::senders::{CPU, HOUR, SECOND, START, below};
use crate::store::{Row, Store};

const DAY: TimeRange = TimeRange { from_nanos: START, to_nanos: START + 24 * HOUR - 1 };
const PAGE_ROWS: u64 = 16 << 10;

/// Each series uses a millionth of a core.
async fn stored(pods: usize, span_names: usize, profiles: i64) -> Store {
    stored_in(Store::new(), pods, span_names, profiles).await
}

async fn stored_in(mut store: Store, pods: usize, span_names: usize, profiles: i64) -> Store {
    let rng = SeededRng::new(1);
    let mut rows = Vec::new();
    for pod in 0..pods {
        let point = |n| Point {
            time_nanos: START + n * 15 * SECOND + below(&rng, SECOND),
            duration_nanos: 15 * SECOND,
            total: 15_000,
            profile_id: ProfileId::v7(0, rng.next_u128()),
        };
        let points: Vec<Point> = (0..profiles).map(point).collect();
        for name in 0..span_names {
            let labels = Labels::from_pairs([
                ("__profile_type__", CPU),
                ("pod", &pod.to_string()),
                ("span_name", &name.to_string()),
            ]);
            rows.extend(points.iter().map(|&point| Row {
                labels: labels.clone(),
                point,
                span_id: 0,
                annotation: None,
            }));
        }
    }
    store.write(&rows).await;
    store
}

fn timeline() -> Query {
    let group_by = vec!["span_name".to_owned()];
    let options =
        QuantityOptions { step_ms: Some(600_000), group_by, plans_by: Some(Vec::new()), ..Default::default() };
    let steps = QuantitySteps { range: DAY, window: DAY, options, has_weights: true };
    Query::Quantities(QuantityQuery::new(TreeQuery::whole(Select::everything(DAY)), steps))
}

#[tokio::test]
async fn a_timeline_whose_rows_exceed_its_memory_decodes_few_pages_twice() {
    assert_few_pages_twice(1, 2 << 20).await;
}

/// The memory has room for the rows of five hours, which fill about four pages.
#[tokio::test]
async fn a_timeline_of_a_block_that_is_sorted_by_hour_decodes_few_pages_twice() {
    assert_few_pages_twice(2, 4 << 20).await;
}

async fn assert_few_pages_twice(version: u32, max_bytes: usize) {
    let store = stored_in(Store { max_version: version, ..Store::new() }, 16, 3, 5000).await;
    assert_eq!(store.blocks[0].version, version);
    let rows = store.blocks[0].stats.profiles;
    let file_bytes = store.blocks[0].files.iter().find(|file| file.path == "profiles.parquet").unwrap().size;
    let grid = Grid { start_ms: START / 1_000_000, end_ms: DAY.to_nanos / 1_000_000, step_ms: 60_000 };
    let series = SeriesQuery::new(TreeQuery::whole(Select::everything(DAY)), grid, SeriesOptions::default());
    for (query, columns) in [(timeline(), 3), (Query::Series(series), 2)] {
        let (answer, pages) = store.answer(query, max_bytes).await;
        assert!(pages < 2 * columns * rows.div_ceil(PAGE_ROWS), "{pages} pages of {columns} columns");
        assert!(answer.reads.bytes < 2 * file_bytes, "{} of {file_bytes} bytes", answer.reads.bytes);
    }
    let (answer, _) = store.answer(timeline(), 64 << 20).await;
    assert!(answer.reads.bytes < file_bytes * 2 / 3, "ids are not read: {} of {file_bytes} bytes", answer.reads.bytes);
}

#[tokio::test]
async fn the_memory_of_a_query_does_not_limit_its_series() {
    let (answer, _) = stored(600, 20, 8).await.answer(timeline(), 1 << 20).await;
    let summary = answer.quantities().unwrap().value.finish().total.summary;
    assert_eq!((summary.amount.round(), summary.profiles), (12_000.0 * 8.0 * 15_000.0, 600 * 8));
}

#[tokio::test]
async fn a_timeline_says_that_it_lacks_a_damaged_block() {
    for file in ["series.parquet", "profiles.parquet"] {
        let store = stored(2, 2, 10).await;
        let key = store.blocks[0].key(file);
        let mut bytes = store.bucket.get(&key).await.unwrap().to_vec();
        bytes[10] ^= 1;
        store.bucket.put(&key, bytes.into()).await.unwrap();
        assert_eq!(store.answer(timeline(), 1 << 20).await.0.completeness, Missing::Block.into(), "{file}");
    }
}

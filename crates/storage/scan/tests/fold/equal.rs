//! Compares the sums of blocks with those of points in memory. `FOLD_SEEDS` sets the number of seeds.

use std::collections::BTreeMap;
use std::fmt::Debug;

use flamestore_block::Hidden;
use flamestore_clock::SeededRng;
use flamestore_contract::{InstanceShare, QuantityQuery, QuantitySteps, Query, SeriesQuery};
use flamestore_flamegraph::quantity::QuantityOptions;
use flamestore_flamegraph::series::{Aggregation, Grid, SeriesOptions, select_series};
use flamestore_model::{Labels, Note, Point, ProfileType, Select, Selector, SeriesPoints, TimeRange, TreeQuery};

use crate::senders::{CPU, HOUR, LENGTH, MEMORY, SECOND, START, below, profiles};
use crate::store::{Row, Store};

/// The smaller one cuts reads between blocks and between instances, and reads the largest instance in parts.
const MEMORIES: [usize; 2] = [96 << 10, 64 << 20];
const SELECTORS: [&str; 6] = [
    "{}",
    "{}",
    "{pod=\"1\"}",
    "{endpoint=\"search\"}",
    "{service_name=\"unlabelled\"}",
    "{service_name=~\"s.*\", endpoint!=\"search\"}",
];

struct World {
    rng: SeededRng,
    store: Store,
    /// The rows of the blocks that are not deleted.
    stored: Vec<Row>,
    /// The rows that an ingester has.
    recent: Vec<Row>,
}

impl World {
    /// Two ingesters write blocks for the same times. Late profiles are in a further block, or not flushed yet. With an
    /// odd seed, the blocks are long, and one is sorted by hour.
    async fn new(seed: u64) -> World {
        let rng = SeededRng::new(seed);
        let block_nanos = [HOUR, LENGTH][seed as usize % 2];
        let mut blocks = BTreeMap::<(i64, i64), Vec<Row>>::new();
        let mut recent = Vec::new();
        for rows in profiles(&rng) {
            let offset = rows[0].point.time_nanos - START;
            match below(&rng, 100) {
                _ if offset > LENGTH - 600 * SECOND => recent.extend(rows),
                0 => recent.extend(rows),
                1 => blocks.entry((-1, 0)).or_default().extend(rows),
                n => blocks.entry((offset / block_nanos, n % 2)).or_default().extend(rows),
            }
        }
        let mut store = Store::new();
        for (key, rows) in &blocks {
            let is_large = block_nanos == LENGTH && *key == (0, 0);
            store.samples_per_row = if is_large { 100 } else { 1 };
            store.write(rows).await;
            assert_eq!(store.blocks.last().unwrap().version, if is_large { 2 } else { 1 });
            if below(&rng, 3) == 0 {
                store.hide_instances().await;
            }
        }
        let from_nanos = START + below(&rng, LENGTH);
        let range = TimeRange { from_nanos, to_nanos: from_nanos + below(&rng, HOUR / 2) };
        let selector = Selector::parse("{pod=\"2\", endpoint!=\"export\"}").unwrap();
        let mut stored: Vec<Row> = blocks.into_values().flatten().collect();
        stored.retain(|row| !(range.contains(row.point.time_nanos) && selector.matches(&row.labels)));
        store.deleted.push(Hidden { selector, range });
        World { rng, store, stored, recent }
    }

    fn pick<T: Copy>(&self, values: &[T]) -> T {
        values[below(&self.rng, values.len() as i64) as usize]
    }

    fn select(&self) -> Select {
        let from_nanos = START - HOUR / 2 + below(&self.rng, LENGTH / 2);
        let length = self.pick(&[20 * SECOND, HOUR, LENGTH / 2, LENGTH, LENGTH]);
        Select {
            profile_type: Some(ProfileType::parse(self.pick(&[CPU, CPU, MEMORY])).unwrap()),
            selector: Selector::parse(self.pick(&SELECTORS)).unwrap(),
            span_ids: Vec::from_iter(self.pick(&[None, None, Some(1)])),
            ..Select::everything(TimeRange { from_nanos, to_nanos: from_nanos + length })
        }
    }

    fn group_by(&self) -> Vec<String> {
        Vec::from_iter(self.pick(&[None, Some("pod"), Some("endpoint"), Some("service_name")]).map(str::to_owned))
    }
}

/// Returns the points of a query, regardless of its selector.
fn points(rows: &[Row], query: &TreeQuery) -> Vec<SeriesPoints> {
    let select = &query.select;
    let profile_type = select.profile_type.as_ref().map(ToString::to_string);
    let mut found = BTreeMap::<&Labels, SeriesPoints>::new();
    for Row { labels, point, span_id, annotation } in
        rows.iter().filter(|row| select.range.contains(row.point.time_nanos))
    {
        let has_sample = select.span_ids.is_empty() || select.span_ids.contains(span_id);
        if labels.get("__profile_type__") == profile_type.as_deref() && (has_sample || query.timed) {
            let empty = || SeriesPoints { labels: labels.clone(), points: Vec::new(), notes: Vec::new() };
            let series = found.entry(labels).or_insert_with(empty);
            series.points.push(Point { total: if has_sample { point.total } else { 0 }, ..*point });
            series.notes.extend(annotation.clone().map(|annotation| Note { time_nanos: point.time_nanos, annotation }));
        }
    }
    found.into_values().collect()
}

/// Compares the texts of two values, and allows for the rounding of numbers with a fraction.
#[track_caller]
fn assert_same(found: &impl Debug, expected: &impl Debug, context: &str) {
    let [found, expected] = [format!("{found:#?}"), format!("{expected:#?}")];
    let number =
        |line: &str| line.trim_end_matches(',').rsplit(' ').next().filter(|it| it.contains('.'))?.parse::<f64>().ok();
    for (line, (found, expected)) in found.lines().zip(expected.lines()).enumerate().filter(|(_, (a, b))| a != b) {
        let is_near = number(found).zip(number(expected)).is_some_and(|(a, b)| (a - b).abs() <= 1e-9 * a.abs() + 1e-5);
        assert!(is_near, "line {line} is {found} instead of {expected}: {context}");
    }
    assert_eq!(found.lines().count(), expected.lines().count(), "{context}");
}

async fn check_quantities(world: &World, seed: u64) {
    let select = world.select();
    let range = select.range;
    let options = QuantityOptions {
        step_ms: world.pick(&[None, Some((range.to_nanos - range.from_nanos) / 20_000_000)]),
        group_by: world.group_by(),
        exemplars: world.pick(&[false, true]),
        ends_now: world.pick(&[false, true]),
        plans_by: Some(Vec::new()),
        ..QuantityOptions::default()
    };
    let mut query = QuantityQuery::new(
        TreeQuery::whole(select),
        QuantitySteps { range, window: range, options, has_weights: true },
    );
    let context = format!("seed {seed}, {query:?}");
    query.more = points(&world.recent, &query.points).into();
    let mut expected = query.empty_sum(usize::MAX);
    let all = [&points(&world.stored, &query.points)[..], &query.more].concat();
    expected.add(range, &all, &query.points.select.selector).unwrap();
    let expected = (expected.tree_plan(), expected.finish());

    for max_bytes in MEMORIES {
        let count = world.pick(&[1, 3]);
        let mut sum = query.empty_sum(usize::MAX);
        for index in 0..count {
            let query = QuantityQuery { share: InstanceShare { index, count }, ..query.clone() };
            let (answer, _) = world.store.answer(Query::Quantities(query), max_bytes).await;
            assert!(!answer.is_partial(), "{context}");
            sum.merge(answer.quantities().unwrap().value, usize::MAX).unwrap();
        }
        sum.end_services();
        assert_same(
            &(sum.tree_plan(), sum.finish()),
            &expected,
            &format!("{count} shares in {max_bytes} bytes, {context}"),
        );
    }
}

async fn check_series(world: &World, seed: u64) {
    let select = world.select();
    let [start_ms, end_ms] = [select.range.from_nanos, select.range.to_nanos].map(|nanos| nanos / 1_000_000);
    let grid = Grid { start_ms, end_ms, step_ms: world.pick(&[45_000, 1_000_000]) };
    let aggregation = world.pick(&[Aggregation::Sum, Aggregation::Sum, Aggregation::Average]);
    let options = SeriesOptions {
        group_by: world.group_by(),
        aggregation,
        limit: 0,
        exemplars: world.pick(&[false, false, true]),
    };
    let query = SeriesQuery::new(TreeQuery::whole(Select { range: grid.read_range(), ..select }), grid, options);
    let mut all = points(&world.stored, &query.points);
    all.retain(|series| query.points.select.selector.matches(&series.labels));
    let (answer, _) = world.store.answer(Query::Series(query.clone()), MEMORIES[0]).await;
    assert_same(
        &answer.series().unwrap().value.finish(),
        &select_series(&all, grid, &query.options),
        &format!("seed {seed}, {query:?}"),
    );
}

/// The trees of one read share their reads of blocks.
async fn check_trees(world: &World, seed: u64) {
    let trees = [(); 6].map(|()| TreeQuery::whole(world.select()));
    let total = |query: &TreeQuery| {
        let all = points(&world.stored, query);
        let selected = all.iter().filter(|series| query.select.selector.matches(&series.labels));
        selected.flat_map(|series| &series.points).map(|point| point.total).sum::<i64>()
    };
    let (answers, _) = world.store.answers(&trees.clone().map(Query::Tree), world.pick(&MEMORIES)).await;
    for (query, answer) in trees.iter().zip(answers) {
        assert_eq!(answer.tree().unwrap().value.total(), total(query), "seed {seed}, {query:?}");
    }
}

#[tokio::test]
async fn blocks_memory_and_shares_do_not_change_a_sum() {
    for seed in 0..std::env::var("FOLD_SEEDS").map_or(2, |count| count.parse().unwrap()) {
        let world = World::new(seed).await;
        for _ in 0..12 {
            check_quantities(&world, seed).await;
            check_series(&world, seed).await;
            check_trees(&world, seed).await;
        }
    }
}

//! Tests that queries return the same results from roll-ups as from samples.

use flamestore_block::{Block, BlockMeta, DatasetInput, Hidden, Written, upload, write_block};
use flamestore_flamegraph::{FunctionTable, ProfileMerge, TreeLabels, TreeMerger};
use flamestore_model::{Kind, ProfileId, ProfileType, Selector, TenantId, TimeRange, TreeQuery};
use flamestore_objstore::Bucket;
use flamestore_stacks::tables::NO_MAPPING;
use flamestore_stacks::{Function, Line, Location};
use proptest::prelude::*;

use crate::held::{Dataset, Profile, fold_by_name};
use crate::made::{self, Rng, Size, TYPES};
use crate::round_trip::{runtime, same_answers};
use crate::{block_meta, everything, naive, open};

const SIZE: Size = Size { functions: 12, stacks: 30, pods: 3, profiles: 0, samples: 1, links: false };
const MINUTE: i64 = 60_000_000_000;
const FILES: [&str; 4] =
    ["rollup_block.parquet", "rollup_block_samples.parquet", "rollup_1h.parquet", "rollup_1h_samples.parquet"];

/// Creates many profiles with few stacks, with times of a few hours around zero. If `wild` is set, values can be very
/// large.
pub(crate) fn dataset(service: &str, seed: u64, wild: bool) -> Dataset {
    let mut rng = Rng(seed);
    let mut dataset = made::dataset(service, seed, SIZE);
    let stacks = dataset.symbols.stacks.parent.len() as u64;
    for series in &mut dataset.series {
        let (from, minutes) = (rng.below(150) as i64 - 90, 1 + rng.below(150));
        for _ in 0..rng.below(2 * minutes + 60) {
            let mut time_nanos = (from + rng.below(minutes) as i64) * MINUTE;
            if rng.once_in(2) {
                time_nanos += [-1, 1, 30_000_000_000][rng.below(3) as usize];
            }
            let mut profile = Profile {
                time_nanos,
                profile_id: ProfileId(u128::from(rng.below(1 << 40)).to_be_bytes()),
                ..Profile::default()
            };
            let samples = if rng.once_in(20) { 0 } else { rng.below(160) };
            for _ in 0..samples {
                let (stack, value) = (rng.below(stacks.min(6)), rng.below(1 << 63) as i64);
                profile.stacks.push(stack as u32);
                profile.values.push(if wild { value } else { value % 1000 });
            }
            series.profiles.push(profile);
        }
    }
    dataset.sort();
    dataset
}

pub(crate) fn written(datasets: &[Dataset]) -> Written {
    let inputs: Vec<&dyn DatasetInput> = datasets.iter().map(|d| d as _).collect();
    write_block(&inputs, &BlockMeta { level: 1, ..block_meta() }).unwrap()
}

pub(crate) async fn stored(datasets: &[Dataset]) -> (Bucket, Block) {
    let bucket = Bucket::in_memory();
    let meta = upload(&bucket, &TenantId::anonymous(), &written(datasets)).await.unwrap().meta;
    let block = open(&bucket, meta);
    (bucket, block)
}

async fn tree(block: &Block, query: &TreeQuery) -> naive::Stacks {
    let mut tree = TreeMerger::default();
    block.add_tree(query, &mut tree).await.unwrap();
    naive::stacks_of(&tree.finish())
}

async fn profile(block: &Block, query: &TreeQuery) -> naive::Stacks {
    let mut merge = ProfileMerge::default();
    block.add_profile(query, &mut merge).await.unwrap();
    naive::frames_of(&merge)
}

/// Generates times at bucket boundaries or at other minutes, or one nanosecond before or after them.
fn time() -> impl Strategy<Value = i64> {
    let at = prop_oneof![
        (-3i64..4).prop_map(|hour| hour * 60 * MINUTE),
        (-30i64..40).prop_map(|five| five * 5 * MINUTE),
        (-120i64..160).prop_map(|minute| minute * MINUTE),
    ];
    let at = (at, -1i64..2).prop_map(|(at, more)| at + more);
    prop_oneof![8 => at, 1 => Just(i64::MIN), 1 => Just(i64::MAX)]
}

fn range() -> impl Strategy<Value = TimeRange> {
    (time(), time()).prop_map(|(a, b)| TimeRange { from_nanos: a.min(b), to_nanos: a.max(b) })
}

fn query() -> impl Strategy<Value = TreeQuery> {
    let selectors = ["{}", "{service_name=\"a\"}", "{pod=~\".*-[01]\"}", "{pod=\"b-2\"}"];
    (0..3usize, prop::sample::select(selectors.to_vec()), range(), prop::option::weighted(0.2, 0u64..12)).prop_map(
        |(kind, selector, range, site)| {
            let mut query = everything();
            query.select.profile_type = Some(ProfileType::parse(TYPES[kind]).unwrap());
            query.select.selector = Selector::parse(selector).unwrap();
            query.select.range = range;
            query.stacks.call_site = site.iter().map(|f| format!("pkg{}.f{f}", f % 7)).collect();
            query
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(12))]

    #[test]
    fn a_rolled_up_block_answers_as_its_profiles_would(seed: u64, queries in prop::collection::vec(query(), 3..9)) {
        let datasets = [dataset("a", seed, false), dataset("b", seed ^ 5, false)];
        prop_assume!(datasets.iter().flat_map(|d| &d.series).any(|s| !s.profiles.is_empty()));
        runtime().block_on(async {
            let (_, block) = stored(&datasets).await;
            for query in queries.iter().chain([&everything()]) {
                same_answers(&block, &datasets, query).await;
            }
        });
    }

    #[test]
    fn sums_that_wrap_are_the_same_with_and_without_roll_ups(seed: u64, queries in prop::collection::vec(query(), 3..9)) {
        let datasets = [dataset("a", seed, true), dataset("b", seed ^ 5, true)];
        prop_assume!(datasets.iter().flat_map(|d| &d.series).any(|s| !s.profiles.is_empty()));
        runtime().block_on(async {
            let (_, block) = stored(&datasets).await;
            let raw = block.without_optional_files();
            for query in queries.iter().chain([&everything()]) {
                assert_eq!(tree(&block, query).await, tree(&raw, query).await, "{query:?}");
                assert!(profile(&block, query).await == profile(&raw, query).await, "{query:?}");
            }
        });
    }

    #[test]
    fn deleted_profiles_are_not_in_totals(
        seed: u64,
        deleted in prop::collection::vec((query(), range()), 1..3),
        queries in prop::collection::vec(query(), 2..8),
    ) {
        let datasets = [dataset("a", seed, false), dataset("b", seed ^ 5, false)];
        prop_assume!(datasets.iter().flat_map(|d| &d.series).any(|s| !s.profiles.is_empty()));
        let hidden: Vec<Hidden> = deleted
            .into_iter()
            .map(|(query, range)| Hidden { selector: query.select.selector, range })
            .collect();
        let mut left = datasets.to_vec();
        for series in left.iter_mut().flat_map(|d| &mut d.series) {
            let labels = &series.labels;
            series.profiles.retain(|p| {
                !hidden.iter().any(|h| h.selector.matches(labels) && h.range.contains(p.time_nanos))
            });
        }
        runtime().block_on(async {
            let (_, block) = stored(&datasets).await;
            let block = block.hiding(hidden.into());
            for query in queries.iter().chain([&everything()]) {
                assert_eq!(tree(&block, query).await, naive::tree(&left, query), "{query:?}");
                let expected = naive::frames_of(&naive::profile(&left, query));
                assert_eq!(profile(&block, query).await, expected, "{query:?}");
            }
        });
    }
}

/// Creates three series over four hours. They have so many samples that files are not fetched completely with their
/// footer.
fn long() -> Dataset {
    let size = Size { functions: 300, stacks: 700, pods: 3, profiles: 0, samples: 1, links: false };
    let mut dataset = made::dataset("a", 7, size);
    let mut rng = Rng(3);
    for series in dataset.series.iter_mut().filter(|s| s.profile_type == TYPES[1]) {
        series.profiles = (0..4 * 60 * 6)
            .map(|i| {
                let mut profile = Profile { time_nanos: i * MINUTE / 6, ..Profile::default() };
                for _ in 0..60 {
                    profile.stacks.push(1 + rng.below(40) as u32);
                    profile.values.push(1 + rng.below(1 << 30) as i64);
                }
                profile
            })
            .collect();
    }
    dataset.sort();
    dataset
}

#[test]
fn a_long_range_reads_roll_ups_and_few_samples() {
    let dataset = long();
    let datasets = std::slice::from_ref(&dataset);
    let at = |minute: i64, more: i64| minute * MINUTE + more;
    runtime().block_on(async {
        let (bucket, block) = stored(datasets).await;
        let paths: Vec<&str> = block.meta().files.iter().map(|f| f.path.as_str()).collect();
        assert!(FILES.iter().all(|file| paths.contains(file)), "{paths:?}");
        // Each query must work without the files in the last column.
        for (from, to, selector, unread) in [
            (i64::MIN, i64::MAX, "{}", &["samples.parquet", "rollup_1h_samples.parquet", "profiles.parquet"][..]),
            (
                i64::MIN,
                i64::MAX,
                "{pod=\"a-1\"}",
                &["samples.parquet", "rollup_1h_samples.parquet", "profiles.parquet"],
            ),
            (at(0, 0), at(120, -1), "{}", &["samples.parquet", "rollup_block.parquet"]),
            (at(0, 0), at(120, -1), "{pod=\"a-1\"}", &["samples.parquet", "rollup_block.parquet"]),
            (at(60, 0), i64::MAX, "{}", &["samples.parquet", "rollup_block.parquet"]),
            (at(6, 0), at(9, 0), "{}", &["rollup_block.parquet", "rollup_1h_samples.parquet"]),
        ] {
            let mut query = everything();
            query.select.profile_type = Some(ProfileType::parse(TYPES[1]).unwrap());
            query.select.selector = Selector::parse(selector).unwrap();
            query.select.range = TimeRange { from_nanos: from, to_nanos: to };
            for file in unread {
                bucket.delete(&block.meta().key(file)).await.unwrap();
            }
            let fresh = open(&bucket, (**block.meta()).clone());
            assert_eq!(tree(&fresh, &query).await, naive::tree(datasets, &query), "{query:?}");
            let cost = fresh.cost(&query.select, true).await.unwrap();
            for file in &written(datasets).files {
                bucket.put(&block.meta().key(file.0), file.1.bytes().unwrap()).await.unwrap();
            }
            let raw = open(&bucket, (**block.meta()).clone()).without_optional_files();
            let raw = raw.cost(&query.select, true).await.unwrap();
            assert_eq!((raw.samples, raw.profiles), (cost.samples, cost.profiles));
            assert_eq!(raw.bytes() > cost.bytes(), unread.contains(&"samples.parquet"), "{raw:?} {cost:?}");
        }
    });
}

/// Creates three series in which no stack repeats often, but all stacks are lines of a few functions.
pub(crate) fn with_many_lines() -> Dataset {
    let mut dataset = made::dataset("a", 7, Size { functions: 0, stacks: 0, ..SIZE });
    let symbols = &mut dataset.symbols;
    for number in 0..10 {
        let name = symbols.strings.push(&format!("f{number}"));
        symbols.functions.push(Function { name, system_name: name, filename: 0, start_line: 0 });
    }
    for id in 0..3000 {
        symbols.lines.push(Line { function: id % 10, line: id.into() });
        let (mapping, is_folded) = (NO_MAPPING, false);
        symbols.locations.push(Location { mapping, address: 0, is_folded, first_line: id, end_line: id + 1 });
        symbols.stacks.parent.push(if id < 100 { 0 } else { 1 + id % 7 });
        symbols.stacks.location.push(id);
    }
    fold_by_name(symbols);
    let mut rng = Rng(3);
    for series in dataset.series.iter_mut().filter(|s| s.profile_type == TYPES[1]) {
        let profile = |minute| {
            let (stacks, values) = (0..40).map(|_| (1 + rng.below(3000) as u32, 1 + rng.below(99) as i64)).unzip();
            Profile { time_nanos: minute * MINUTE, stacks, values, ..Profile::default() }
        };
        series.profiles = (0..120).map(profile).collect();
    }
    dataset.sort();
    dataset
}

#[test]
fn a_flame_graph_of_a_whole_block_reads_totals_by_function_and_an_export_does_not() {
    let datasets = [with_many_lines()];
    runtime().block_on(async {
        let (bucket, block) = stored(&datasets).await;
        let (mut query, rows) = (everything(), block.meta().datasets[0].rows);
        assert_eq!((rows.rollup_block.count, rows.rollup_tree.count, rows.rollup_tree_samples.count), (0, 1, 80));
        query.select.profile_type = Some(ProfileType::parse(TYPES[1]).unwrap());
        let (mut of_pod, mut below) = (query.clone(), query.clone());
        of_pod.select.selector = Selector::parse("{pod=\"a-1\"}").unwrap();
        below.stacks.call_site = vec!["f3".to_owned()];
        for query in [&query, &of_pod, &below] {
            same_answers(&block, &datasets, query).await;
        }
        same_answers(&open(&bucket, block.meta().without_trees()), &datasets, &query).await;
        let deleted = Hidden { selector: of_pod.select.selector.clone(), range: TimeRange::from_millis(0, 600_000) };
        let mut left = datasets.clone();
        for series in left[0].series.iter_mut().filter(|series| deleted.selector.matches(&series.labels)) {
            series.profiles.retain(|profile| !deleted.range.contains(profile.time_nanos));
        }
        assert_ne!(naive::tree(&left, &query), naive::tree(&datasets, &query));
        same_answers(&block.hiding([deleted].into()), &left, &query).await;
        for file in ["samples.parquet", "profiles.parquet"] {
            bucket.delete(&block.meta().key(file)).await.unwrap();
        }
        let fresh = open(&bucket, (**block.meta()).clone());
        assert_eq!(tree(&fresh, &query).await, naive::tree(&datasets, &query));
    });
}

#[test]
fn siblings_with_one_name_stay_apart_although_the_totals_by_function_join_them() {
    let mut dataset = with_many_lines();
    let symbols = &mut dataset.symbols;
    let name = symbols.functions[0].name;
    for function in &mut symbols.functions {
        let filename = symbols.strings.push(&format!("/app/{}.py", symbols.strings.get(function.name)));
        *function = Function { name, system_name: name, filename, start_line: 0 };
    }
    let mut query = everything();
    query.select.profile_type = Some(ProfileType::parse(TYPES[1]).unwrap());
    let self_values = |block: &Block, query: &TreeQuery| {
        let mut merger = TreeMerger::default();
        runtime().block_on(block.add_tree(query, &mut merger)).unwrap();
        let table = FunctionTable::of(&merger.finish().into_labels(&TreeLabels::default()));
        Vec::from_iter(table.rows.into_iter().map(|row| (row.name, row.self_value)))
    };
    let (_, with_unique_names) = runtime().block_on(stored(&[with_many_lines()]));
    let mut expected = self_values(&with_unique_names, &query);
    for (name, _) in &mut expected {
        *name = format!("f0 ({name}.py)");
    }
    fold_by_name(&mut dataset.symbols);
    let (_, block) = runtime().block_on(stored(&[dataset]));
    assert!(block.meta().datasets[0].rows.rollup_tree.count > 0);
    assert_eq!(self_values(&block, &TreeQuery { files: true, ..query }), expected);
}

#[test]
fn profile_ids_spans_and_damage() {
    let dataset = long();
    let datasets = std::slice::from_ref(&dataset);
    runtime().block_on(async {
        let (bucket, block) = stored(datasets).await;
        let mut query = everything();
        query.select.profile_type = Some(ProfileType::parse(TYPES[1]).unwrap());
        bucket.delete(&block.meta().key("rollup_block_samples.parquet")).await.unwrap();
        let e = block.add_tree(&query, &mut TreeMerger::default()).await.unwrap_err();
        assert!(e.kind == Kind::NotFound && e.message.contains("rollup_block_samples.parquet"), "{e}");
        assert!(block.has_optional_files() && !block.without_optional_files().has_optional_files());
        assert_eq!(tree(&block.without_optional_files(), &query).await, naive::tree(datasets, &query));
        // Queries for single profiles or samples cannot use roll-ups.
        query.select.profile_ids = vec![ProfileId::default()];
        assert_eq!(tree(&block, &query).await, naive::tree(datasets, &query));
        query.select.profile_ids.clear();
        query.select.span_ids = vec![5];
        assert_eq!(tree(&block, &query).await, naive::Stacks::new());
    });
}

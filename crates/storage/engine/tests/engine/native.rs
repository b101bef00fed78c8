//! Native code gets its names from lookup tables when heads and blocks are read.

#[path = "native/blocks.rs"]
mod blocks;
#[path = "native/tables.rs"]
mod tables;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use flamestore_contract::{Answer, Ingester, Reader};
use flamestore_engine::Engine;
use flamestore_flamegraph::{PprofMeta, ProfileMerge};
use flamestore_memory::{Budget, Usage};
use flamestore_model::{FaultId, FrameFilter, FramePatterns, Kind, StackFilter, TreeQuery};
use flamestore_scan::ReadConfig;
use proptest::prelude::*;

use crate::support::{Disk, everything, paths, query, runtime, shared_fail_points, tenant};
use tables::{BUILDS, DEEP, NativeSpec, Profiler, SPAN, Tables, Versions};

/// Values by frames from the root.
type Stacks = BTreeMap<Vec<String>, i64>;

struct Store {
    disk: Disk,
    engine: Arc<Engine>,
    tables: Arc<Tables>,
    pushes: AtomicU64,
    /// The names do not fit, so answers must be partial.
    lacks_memory: bool,
}

impl Store {
    async fn start() -> Self {
        Self::start_with(Budget::unlimited(), |_| {}).await
    }

    async fn start_with(read_memory: Budget, change: impl FnOnce(&mut ReadConfig)) -> Self {
        let tables = Arc::new(Tables::default());
        let disk = Disk { symbolizers: Some(tables.clone()), read_memory, ..Disk::in_memory() };
        let engine = disk.reading_with(change);
        engine.start().await.unwrap();
        Store { disk, engine, tables, pushes: AtomicU64::new(0), lacks_memory: false }
    }

    /// Pushes addresses for tenant 0.
    async fn push(&self, spec: &NativeSpec) {
        self.push_named(0, spec, &Versions::new()).await;
    }

    async fn push_named(&self, to: u8, spec: &NativeSpec, tables: &Versions) {
        let profile = spec.pushed(self.pushes.fetch_add(1, Ordering::SeqCst), tables);
        self.engine.push(&tenant(to), vec![profile]).await.pop().unwrap().unwrap();
    }

    async fn flush(&self) {
        self.engine.flush().await.unwrap();
        self.disk.clock.advance(Duration::from_secs(1));
    }

    async fn tree(&self, of: u8, query: &TreeQuery) -> Answer<Stacks> {
        let answer = self.engine.tree(&tenant(of), query).await.unwrap();
        assert_eq!(answer.is_partial(), self.lacks_memory || self.tables.failure.lock().is_some());
        answer.map(|tree| paths(&tree))
    }

    /// The flame graph, the export and the points.
    async fn answers(&self, of: u8, query: &TreeQuery) -> (Stacks, Stacks, Vec<(i64, i64)>) {
        let profile = self.engine.profile(&tenant(of), query).await.unwrap().value;
        let series = self.engine.points(&tenant(of), query).await.unwrap().value;
        let mut points: Vec<_> = series.iter().flat_map(|s| &s.points).map(|p| (p.time_nanos, p.total)).collect();
        points.sort_unstable();
        (self.tree(of, query).await.value, exported(&profile), points)
    }

    /// The tables whose names the flame graph of a service has, and the number of blocks whose results were cached.
    async fn named_by(&self, service: Option<u8>) -> (String, u64) {
        let answer = self.tree(0, &query(service, 0, everything())).await;
        let mut tables: Vec<&str> =
            answer.value.keys().flatten().filter_map(|name| Some(name.split_once("::")?.0)).collect();
        tables.sort_unstable();
        tables.dedup();
        (tables.join(" "), answer.reads.cached_blocks)
    }

    fn memory(&self, part: &str) -> Usage {
        self.disk.read_memory.usage().into_iter().find(|usage| usage.name == part).unwrap()
    }
}

/// The stacks of a pprof, with all fields of their frames. A push with names loses its addresses, so these are left out.
fn exported(merge: &ProfileMerge) -> Stacks {
    let mut stacks = Stacks::new();
    if merge.is_empty() {
        return stacks;
    }
    let p = flamestore_pprof::decode(&merge.to_pprof(&PprofMeta::default()), 1 << 30).unwrap();
    let frame = |location: &u32| {
        let l = &p.locations[*location as usize];
        let mapping = p.mappings.get(l.mapping as usize).map(|m| (p.str(m.filename), p.str(m.build_id), m.flags));
        let line = |line: &flamestore_pprof::profile::Line| {
            let f = &p.functions[line.function as usize];
            (p.str(f.name), p.str(f.system_name), p.str(f.filename), f.start_line, line.line)
        };
        let lines: Vec<_> = p.lines[l.first_line as usize..l.end_line as usize].iter().map(line).collect();
        format!("{mapping:?} {lines:?} {:x?}", lines.is_empty().then_some(l.address))
    };
    for (sample, value) in p.samples.iter().zip(&p.values) {
        *stacks.entry(p.locations_of(sample).iter().rev().map(frame).collect()).or_default() += value;
    }
    stacks
}

fn all() -> TreeQuery {
    query(None, 0, everything())
}

fn filtered(include: &[&str], exclude: &[&str], call_site: &[&str]) -> TreeQuery {
    let owned = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
    let patterns = FramePatterns { include: owned(include), exclude: owned(exclude), ..FramePatterns::default() };
    TreeQuery {
        stacks: StackFilter { call_site: owned(call_site), frames: FrameFilter::new(patterns).unwrap() },
        ..all()
    }
}

#[derive(Debug, Clone)]
enum Step {
    Push(NativeSpec),
    Flush,
}

fn step() -> impl Strategy<Value = Step> {
    let sample = (prop::collection::vec((0..4usize, 0..12u64), 1..5), 1..100i64);
    let profiler = prop_oneof![(1..4u64).prop_map(|pod| Profiler::Loaded(pod << 32)), Just(Profiler::Jemalloc)];
    let push = (0..2u8, 0..10i64, profiler, any::<bool>(), prop::collection::vec(sample, 1..12)).prop_map(
        |(service, second, profiler, has_git_ref, samples)| {
            Step::Push(NativeSpec { service, second, profiler, has_git_ref, samples })
        },
    );
    prop_oneof![3 => push, 1 => Just(Step::Flush)]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    /// Tenant 0 pushes addresses, tenant 1 names, and tenant 2 addresses without having the tables.
    #[test]
    fn answers_equal_those_of_profiles_that_were_pushed_with_names(
        steps in prop::collection::vec(step(), 1..10),
        upload_after in 0..4usize,
        keeps_results in any::<bool>(),
    ) {
        let _shared = shared_fail_points();
        runtime().block_on(async {
            let cache_bytes = if keeps_results { 1 << 20 } else { 0 };
            let store = Store::start_with(Budget::unlimited(), |config| config.result_cache_bytes = cache_bytes).await;
            let versions = Versions::from([(BUILDS[0].to_owned(), 1), (BUILDS[1].to_owned(), 1)]);
            let mut of_span = all();
            of_span.select.span_ids.push(SPAN);
            let queries = [
                all(),
                of_span,
                filtered(&["aa1::f1"], &[], &[]),
                filtered(&[], &["bb1::f2", "shop+0x2000"], &[]),
                filtered(&[], &[], &["aa1::f0"]),
            ];
            for (done, step) in steps.iter().enumerate() {
                match step {
                    Step::Flush => store.flush().await,
                    Step::Push(spec) => {
                        for (to, tables) in [(0, &Versions::new()), (1, &versions), (2, &Versions::new())] {
                            store.push_named(to, spec, tables).await;
                        }
                    }
                }
                let has_tables = done >= upload_after.min(steps.len() - 1);
                if has_tables {
                    versions.iter().for_each(|(build, version)| store.tables.upload(build, *version));
                }
                for query in &queries {
                    let expected = store.answers(if has_tables { 1 } else { 2 }, query).await;
                    assert_eq!(store.answers(0, query).await, expected, "after step {done}: {query:?}");
                }
                let of_other_tenant = store.tree(2, &all()).await.value;
                assert!(!of_other_tenant.keys().flatten().any(|name| name.contains("::")), "{of_other_tenant:?}");
            }
        });
    }
}

#[test]
fn two_builds_with_the_same_file_name_and_offsets_get_their_own_names() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        let store = Store::start().await;
        for build in 0..3 {
            // The table has three frames at instruction 0, and none at instruction 2.
            let samples = vec![(vec![(build, 0)], 1 << build), (vec![(build, 2)], 100)];
            store.push(&NativeSpec { samples, ..NativeSpec::of(0, 0) }).await;
        }
        store.tables.upload("aa", 1);
        store.tables.upload("bb", 1);
        let expected: Stacks =
            [("aa1::f2 aa1::f1 aa1::f0", 1), ("bb1::f2 bb1::f1 bb1::f0", 2), ("shop+0x2000", 4), ("shop+0x2020", 300)]
                .map(|(stack, value)| (stack.split(' ').map(str::to_owned).collect(), value))
                .into();
        for _ in ["head", "block"] {
            assert_eq!(store.tree(0, &all()).await.value, expected);
            let (_, export, points) = store.answers(0, &filtered(&["bb1::f1"], &[], &[])).await;
            assert_eq!((export.values().sum::<i64>(), points.len(), points[0].1), (2, 1, 2));
            let merge = store.engine.profile(&tenant(0), &all()).await.unwrap().value;
            let pprof = flamestore_pprof::decode(&merge.to_pprof(&PprofMeta::default()), 1 << 20).unwrap();
            assert!(pprof.locations.iter().all(|l| [0x2000, 0x2020].contains(&l.address)), "exports keep addresses");
            store.flush().await;
        }
    });
}

#[test]
fn cached_names_and_results_become_stale_exactly_when_a_table_of_theirs_changes() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        // Windows of several blocks, single results, results that are too large, and no results.
        for (age_days, cache_bytes, cached) in [(100, 1 << 20, 2), (0, 1 << 20, 2), (100, 2000, 0), (0, 0, 0)] {
            let store = Store::start_with(Budget::unlimited(), |config| config.result_cache_bytes = cache_bytes).await;
            for is_flushed in [true, true, false] {
                store.push(&NativeSpec::of(0, 100)).await;
                store.push(&NativeSpec { service: 1, ..NativeSpec::of(3, 100) }).await;
                if is_flushed {
                    store.flush().await;
                }
            }
            store.disk.clock.advance(Duration::from_secs(age_days * 86_400));
            let check = async |tables: &str, is_stale: bool, lookups: usize| {
                let when = format!("{:?}, {age_days} days, cache of {cache_bytes}", store.tables.versions());
                let first = (tables.to_owned(), if is_stale { 0 } else { cached });
                assert_eq!((store.named_by(Some(0)).await, store.tables.take_lookups()), (first, lookups), "{when}");
                let again = (tables.to_owned(), cached);
                assert_eq!((store.named_by(Some(0)).await, store.tables.take_lookups()), (again, 0), "{when}");
                let reads = store.tables.catalog_reads();
                assert_eq!(store.named_by(Some(1)).await, (String::new(), cached), "{when}");
                assert_eq!(store.tables.catalog_reads(), reads, "data with names needs no tables");
            };
            store.named_by(Some(1)).await;
            check("", true, 0).await;
            // The first table of a tenant makes it read the build ids.
            store.tables.upload("bb", 1);
            check("", true, 0).await;
            store.tables.upload("bb", 2);
            check("", false, 0).await;
            store.tables.upload("aa", 1);
            check("aa1", true, 300).await;
            store.tables.delete("bb");
            check("aa1", false, 0).await;
            store.tables.upload("aa", 2);
            check("aa2", true, 300).await;
            store.tables.delete("aa");
            check("", true, 0).await;
        }
    });
}

#[test]
fn a_table_that_cannot_be_read_gives_addresses_only_until_it_can() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        for failure in [FaultId::BucketFailing, FaultId::of_kind(Kind::Corrupt), FaultId::of_kind(Kind::NotFound)] {
            let store = Store::start().await;
            store.push(&NativeSpec::of(0, 10)).await;
            store.flush().await;
            store.push(&NativeSpec::of(0, 20)).await;
            let query = filtered(&["main3"], &[], &[]);
            let addresses = store.answers(0, &query).await;
            store.tables.upload("aa", 1);
            *store.tables.failure.lock() = Some(failure);
            for _ in 0..2 {
                assert_eq!(store.answers(0, &query).await, addresses);
                assert_eq!(store.named_by(None).await, (String::new(), 0));
            }
            assert_eq!(store.engine.reads().unreadable.unreported(), []);
            *store.tables.failure.lock() = None;
            assert_eq!((store.named_by(None).await, store.tables.take_lookups()), (("aa1".to_owned(), 0), 30));
        }
    });
}

#[test]
fn a_head_names_only_its_new_addresses_and_frees_its_names() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        let store = Store::start_with(Budget::new("process", 64 << 20), |_| {}).await;
        store.tables.upload("aa", 1);
        let lookups = async |instructions| {
            store.push(&NativeSpec::of(0, instructions)).await;
            store.push_named(1, &NativeSpec::of(0, instructions), &store.tables.versions()).await;
            assert_eq!(store.tree(0, &all()).await.value, store.tree(1, &all()).await.value);
            store.tables.take_lookups()
        };
        assert_eq!([lookups(5000).await, lookups(5000).await, lookups(5007).await], [5000, 0, 7]);
        assert!(store.memory("head_names").used_bytes > 5000 * 32);

        drop(store.disk.read_memory.try_reserve(64 << 20).expect("the names make room"));
        assert_eq!(store.memory("head_names").used_bytes, 0);
        assert_eq!(lookups(1).await, 5007);
        store.flush().await;
        assert_eq!(store.memory("head_names").used_bytes, 0);
    });
}

#[test]
fn queries_that_run_during_pushes_count_every_acknowledged_profile() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        let store = Store::start().await;
        store.tables.upload("aa", 1);
        let pushed = AtomicU64::new(0);
        let push = async {
            for n in 0..60 {
                let samples = vec![(vec![(0, 0)], 1), (vec![(0, n), (0, n + 1)], 2)];
                store.push(&NativeSpec { samples, ..NativeSpec::of(0, 0) }).await;
                pushed.fetch_add(1, Ordering::SeqCst);
            }
        };
        let read = async || {
            let mut before = 0;
            while before < 60 {
                before = pushed.load(Ordering::SeqCst) as i64;
                let (tree, export, points) = store.answers(0, &filtered(&[], &["none"], &[])).await;
                for total in [tree.values().sum(), export.values().sum(), points.iter().map(|p| p.1).sum::<i64>()] {
                    assert!(total >= 3 * before && total % 3 == 0, "{total} after {before} pushes");
                }
            }
        };
        tokio::join!(push, read(), read());
    });
}

#[test]
fn inlined_calls_are_counted_and_names_that_do_not_fit_stay_addresses() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        // The names exceed the budget of queries, and then also the memory of the process.
        for (process_bytes, tables) in [(256 << 20, "aa40"), (2 << 20, "")] {
            for is_flushed in [false, true] {
                let memory = Budget::new("process", process_bytes);
                let mut store = Store::start_with(memory, |config| config.max_query_memory_bytes = 1 << 20).await;
                store.push(&NativeSpec::of(0, 2000)).await;
                if is_flushed {
                    store.flush().await;
                }
                store.tables.upload("aa", DEEP);
                store.lacks_memory = tables.is_empty();
                assert_eq!(store.named_by(None).await.0, tables);
                let Usage { used_bytes, peak_bytes, .. } = store.memory("queries");
                let function_nodes = 1600 * DEEP as usize;
                assert_eq!(used_bytes, 0);
                assert!(tables.is_empty() || peak_bytes > 52 * function_nodes, "{peak_bytes}");
                assert_eq!(store.tree(0, &all()).await.value.values().sum::<i64>(), 2000);
            }
        }
    });
}

#[test]
fn a_result_that_was_too_large_for_the_cache_is_cached_when_names_make_it_small() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        let store = Store::start_with(Budget::unlimited(), |config| config.result_cache_bytes = 400_000).await;
        store.push(&NativeSpec::of(0, 5000)).await;
        store.flush().await;
        let cached_blocks = async || [store.named_by(None).await.1, store.named_by(None).await.1];
        assert_eq!(cached_blocks().await, [0, 0]);
        store.tables.upload("aa", 1);
        assert_eq!(cached_blocks().await, [0, 1]);
    });
}

//! Counts the pages that queries decode in blocks with many services, many spans or many processes.

use std::sync::Arc;

use flamestore_block::{Block, BlockCache, Meta, upload};
use flamestore_flamegraph::{ProfileMerge, TreeMerger};
use flamestore_model::{LabelsWanted, Matcher, Select, SpanQuery, TenantId, TimeRange, TreeQuery};
use flamestore_objstore::Bucket;
use flamestore_stacks::{Function, Line, Location, Mapping, Symbols};

use crate::held::{Dataset, Profile, fold_by_name};
use crate::made::{self, START_NANOS, STEP_NANOS, Size};
use crate::{everything, labels, naive, rolled, stored, written};

const SMALL: Size = Size { functions: 40, stacks: 60, pods: 4, profiles: 40, samples: 30, links: true };

/// Runs a query with an empty cache. Returns its result, and the number of pages that it has decoded.
pub(crate) async fn cold<T>(bucket: &Bucket, meta: &Arc<Meta>, query: impl AsyncFnOnce(&Block) -> T) -> (T, u64) {
    let cache = BlockCache::new(256 << 20);
    let block = Block::open(bucket.clone(), TenantId::anonymous(), meta.clone(), cache.clone()).unwrap();
    (query(&block).await, cache.decoded_pages())
}

/// The number of pages of some files.
async fn pages(block: &Block, files: &[&str]) -> u64 {
    let mut pages = 0;
    for file in files {
        let groups = block.inside(&format!("{file}.parquet")).await.unwrap().unwrap().row_groups;
        pages += groups.iter().flat_map(|group| &group.columns).map(|column| column.pages as u64).sum::<u64>();
    }
    pages
}

pub(crate) async fn tree(block: &Block, query: &TreeQuery) -> naive::Stacks {
    let mut tree = TreeMerger::default();
    block.add_tree(query, &mut tree).await.unwrap();
    naive::stacks_of(&tree.finish())
}

#[tokio::test]
async fn a_query_over_a_hundred_services_decodes_no_page_twice() {
    let datasets: Vec<Dataset> = (0..100).map(|i| made::dataset(&format!("s{i:03}"), i, SMALL)).collect();
    let (bucket, block) = rolled::stored(&datasets).await;
    let meta = block.meta();
    let mut all = everything();
    let range = TimeRange { from_nanos: START_NANOS + 5 * STEP_NANOS, to_nanos: START_NANOS + 30 * STEP_NANOS };
    let part = TreeQuery::whole(Select::everything(range));
    let of = |names: &[&str]| LabelsWanted::Of(names.iter().map(|name| (*name).to_owned()).collect());

    // The query-frontend adds this matcher to every query.
    all.select.selector.matchers.push(Matcher::not_equal("__sampled__", "true"));
    let services = of(&["service_name", "__profile_type__"]);
    let (found, decoded) = cold(&bucket, meta, async |b| labels(b, &all.select, services).await.unwrap()).await;
    assert_eq!((found.len(), decoded), (300, 0), "services are in meta.json");

    let (found, decoded) = cold(&bucket, meta, async |b| labels(b, &all.select, of(&["pod"])).await.unwrap()).await;
    assert!(found.len() == 400 && (1..=pages(&block, &["series"]).await).contains(&decoded), "{decoded}");

    let (_, decoded) = cold(&bucket, meta, async |b| b.points(&part).await.unwrap()).await;
    assert!(decoded <= pages(&block, &["series", "profiles"]).await, "{decoded}");

    let (_, decoded) =
        cold(&bucket, meta, async |b| b.spans(&SpanQuery::all(part.select.clone())).await.unwrap()).await;
    assert!(decoded <= pages(&block, &["series", "profiles", "samples"]).await, "{decoded}");

    let (found, decoded) = cold(&bucket, meta, async |b| tree(b, &part).await).await;
    let files: Vec<&str> = meta.files.iter().filter_map(|file| file.path.strip_suffix(".parquet")).collect();
    assert!(decoded <= pages(&block, &files).await, "{decoded}");
    assert_eq!(found, naive::tree(&datasets, &part));
}

#[tokio::test]
async fn services_without_a_matching_series_cost_only_their_series() {
    let size = Size { functions: 2_000, stacks: 3_000, profiles: 2, ..SMALL };
    let pods = |i| if i == 7 { 4 } else { 1 };
    let datasets: Vec<Dataset> =
        (0..20).map(|i| made::dataset(&format!("s{i:03}"), i, Size { pods: pods(i), ..size })).collect();
    let (bucket, block) = stored(&datasets).await;
    let series_pages = pages(&block, &["series"]).await;
    let (_, by_name) = cold(&bucket, block.meta(), async |b| tree(b, &of_service(7)).await).await;
    let last_pod = datasets[7].series.iter().filter_map(|series| series.labels.get("pod")).max().unwrap();
    for (pod, most_pages) in [(last_pod, by_name + series_pages), ("none", series_pages)] {
        let mut query = everything();
        query.select.selector.matchers.push(Matcher::equal("pod", pod));
        let (found, decoded) = cold(&bucket, block.meta(), async |b| tree(b, &query).await).await;
        assert_eq!(found, naive::tree(&datasets, &query));
        assert!(decoded <= most_pages, "{pod}: {decoded} pages instead of {most_pages}");
    }
}

fn of_service(dataset: usize) -> TreeQuery {
    let mut query = everything();
    query.select.selector.matchers.push(Matcher::equal("service_name", format!("s{dataset:03}")));
    query
}

#[tokio::test]
async fn a_flushed_block_with_many_services_has_small_pages() {
    let datasets: Vec<Dataset> = (0..32).map(|i| made::dataset(&format!("s{i:03}"), i, SMALL)).collect();
    let samples_of_a_page = async |block: &Block| {
        let groups = block.inside("samples.parquet").await.unwrap().unwrap().row_groups;
        let chunks = groups.iter().flat_map(|group| &group.columns).filter(|column| column.name == "stacktrace_id");
        chunks.map(|chunk| chunk.values / chunk.pages as u64).max().unwrap()
    };
    assert!(samples_of_a_page(&stored(&datasets[..31]).await.1).await > 32 << 10);
    let (_, block) = stored(&datasets).await;
    assert!(samples_of_a_page(&block).await <= 9 << 10);
    for query in (0..32).map(of_service) {
        assert_eq!(tree(&block, &query).await, naive::tree(&datasets, &query));
    }
}

#[tokio::test]
async fn an_uncached_query_keeps_no_names() {
    let datasets = [made::dataset("s000", 1, SMALL)];
    let (bucket, stored) = stored(&datasets).await;
    for uncached in [false, true] {
        let cache = BlockCache::new(64 << 20);
        let query = TreeQuery { uncached, ..everything() };
        let block = Block::open(bucket.clone(), TenantId::anonymous(), stored.meta().clone(), cache.clone()).unwrap();
        assert_eq!(tree(&block, &query).await, naive::tree(&datasets, &query));
        let misses = cache.misses();
        tree(&block, &everything()).await;
        assert_eq!(cache.misses() - misses, u64::from(uncached));
    }
}

#[tokio::test]
async fn a_query_for_a_span_or_trace_skips_the_samples_without_it() {
    let mut dataset = made::dataset("shop", 1, Size { links: false, ..SMALL });
    dataset.series.truncate(1);
    let profile = |i: u64| {
        let ids = || (0..1000).map(move |sample| 1 + i * 500 + sample / 2);
        Profile {
            time_nanos: START_NANOS + i as i64 * STEP_NANOS,
            stacks: (0..1000).map(|sample| 1 + sample % 20).collect(),
            values: vec![1 + i as i64; 1000],
            span_ids: ids().collect(),
            trace_ids: ids().map(|id| u128::from(id / 10 + 1) << 64).collect(),
            ..Profile::default()
        }
    };
    dataset.series[0].profiles = (0..600).map(profile).collect();
    let datasets = [dataset];
    let (bucket, block) = stored(&datasets).await;
    let mut damages = Vec::new();
    block.verify(&mut damages, &|_| {}).await.unwrap();
    assert_eq!(damages, []);
    // The first and the last sample, and a trace whose samples are in two filters.
    for (span_ids, trace_ids) in [(vec![1], vec![]), (vec![300_000], vec![]), (vec![], vec![1639 << 64])] {
        let query = TreeQuery::whole(Select { span_ids, trace_ids, ..everything().select });
        let (found, decoded) = cold(&bucket, block.meta(), async |b| tree(b, &query).await).await;
        assert!(!found.is_empty() && found == naive::tree(&datasets, &query), "{query:?}");
        let (same, without_filters) =
            cold(&bucket, block.meta(), async |b| tree(&b.without_optional_files(), &query).await).await;
        // The ids have ten pages, and the filters three.
        assert!(same == found && decoded + 4 <= without_filters, "{decoded} and {without_filters} pages");
    }
}

/// A dataset as version 0.1 has stored it: in each of three processes, a lambda calls the same native code.
fn with_load_addresses() -> Dataset {
    let mut s = Symbols::default();
    let filename = s.strings.push("/app/shop");
    let build_id = s.strings.push("b1");
    for process in 0..3u32 {
        let memory_start = 0x5500_0000_0000 + u64::from(process) * 0x1000;
        let memory_limit = memory_start + 0x8000;
        s.mappings.push(Mapping { memory_start, memory_limit, file_offset: 0x2000, filename, build_id, flags: 0 });
        let name = s.strings.push(&format!("Cart$$Lambda${process}/0x7f0{process}.run"));
        s.functions.push(Function { name, system_name: name, filename: 0, start_line: 0 });
        s.lines.push(Line { function: process, line: 1 });
        let at =
            |address, end_line| Location { mapping: process, address, is_folded: false, first_line: process, end_line };
        // The second address of a process is the first one of the next.
        s.locations.extend([at(0, process + 1), at(memory_start + 0x14c, process), at(memory_start + 0x114c, process)]);
        let lambda = s.stacks.parent.len() as u32;
        s.stacks.parent.extend([0, lambda, lambda]);
        s.stacks.location.extend(3 * process..3 * process + 3);
    }
    fold_by_name(&mut s);
    let mut dataset = Dataset { symbols: s, ..made::dataset("shop", 1, SMALL) };
    dataset.series.truncate(1);
    let stacks = vec![2, 3, 5, 6, 8, 9];
    let values = vec![1, 10, 2, 20, 3, 30];
    dataset.series[0].profiles = vec![Profile { time_nanos: START_NANOS, stacks, values, ..Profile::default() }];
    dataset
}

#[tokio::test]
async fn stored_frames_of_different_processes_are_merged() {
    let bucket = Bucket::in_memory();
    let meta = upload(&bucket, &TenantId::anonymous(), &written(&[with_load_addresses()])).await.unwrap().meta;
    let block = crate::open(&bucket, Meta { frame_rules: 0, ..meta });
    let stack = |leaf: &str| vec!["Cart$$Lambda_.run".to_owned(), leaf.to_owned()];
    let expected = naive::Stacks::from([(stack("shop+0x214c"), 6), (stack("shop+0x314c"), 60)]);
    assert_eq!(tree(&block, &everything()).await, expected);

    let mut below = everything();
    below.stacks.call_site = stack("shop+0x214c");
    assert_eq!(block.points(&below).await.unwrap()[0].points[0].total, 6);

    let mut export = ProfileMerge::default();
    block.add_profile(&everything(), &mut export).await.unwrap();
    let frames: Vec<(String, i64)> = naive::frames_of(&export).into_iter().map(|(k, v)| (k.join(" "), v)).collect();
    assert_eq!(frames.iter().map(|(_, value)| *value).collect::<Vec<_>>(), [6, 60]);
    assert!(frames[0].0.contains(r#""/app/shop b1 2000 a000 2000 0") 214c"#), "{frames:?}");
}

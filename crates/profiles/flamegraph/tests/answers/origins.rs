//! Tests the origins of the nodes of trees.

use flamestore_flamegraph::{
    FunctionTable, LibraryTotals, NamesWithOrigins, Tree, TreeLabels, TreeMerger, stacks_with_value, wanted_stacks,
};
use flamestore_model::frame::{CodeKind, OwnCode, without_position};
use flamestore_model::{FrameFilter, FramePatterns, StackFilter};
use proptest::prelude::*;

use crate::build::{Dataset, Frame, folded, strings};

const OWN_SEARCH: &str = "search@/app/shop/views.py";
const STANDARD_SEARCH: &str = "search@/usr/lib/python3.12/re/__init__.py";
const HANDLER: &str = "handle@/venv/lib/python3.12/site-packages/django/base.py";

fn with_origins(datasets: &[Dataset], own: OwnCode<'_>, filter: &StackFilter) -> Tree {
    let mut merger = TreeMerger::default();
    for Dataset { symbols, values, .. } in datasets {
        merger.add_with_origins(&NamesWithOrigins::new(symbols, own.service), &stacks_with_value(values), filter);
    }
    let tree = merger.finish();
    assert!(!tree.lacks_origins());
    tree.with_origins(own)
}

/// Returns `path library kind` for each node, sorted.
fn described(tree: &Tree) -> Vec<String> {
    let mut paths = vec![String::new()];
    let mut lines = Vec::new();
    for node in 1..=tree.len() as u32 {
        let path = format!("{}/{}", paths[tree.parents()[node as usize] as usize], tree.name_of(node));
        let origin = tree.origin(node).unwrap();
        lines.push(format!("{path} {} {}", origin.library, origin.kind.words()));
        paths.push(path);
    }
    lines.sort();
    lines
}

fn origins_of(datasets: &[Dataset], own: OwnCode<'_>) -> Vec<String> {
    described(&with_origins(datasets, own, &StackFilter::default()))
}

#[test]
fn functions_with_one_name_have_the_origins_of_their_files() {
    let dataset = folded(&format!("{HANDLER};{OWN_SEARCH};{STANDARD_SEARCH} 5"));
    let expected =
        ["/handle django dependency", "/handle/search shop own code", "/handle/search/search re standard library"];
    assert_eq!(origins_of(&[dataset], OwnCode::default()), expected);
}

#[test]
fn siblings_with_one_name_are_one_node_with_the_origin_of_the_larger() {
    for (own, expected) in [(3, "/search re standard library"), (5, "/search shop own code")] {
        let datasets =
            [folded(&format!("{OWN_SEARCH} {own}\n{STANDARD_SEARCH} 1")), folded(&format!("{STANDARD_SEARCH} 3"))];
        assert_eq!(origins_of(&datasets, OwnCode::default()), [expected]);
    }
}

#[test]
fn builds_in_different_folders_share_their_nodes_in_a_merge() {
    let mut merger = TreeMerger::default();
    for build in 0..10 {
        let dataset = folded(&format!("search@/releases/{build}/shop/views.py 1"));
        merger.find_origins_and_add(&dataset.symbols, "shop", &dataset.values, &StackFilter::default());
    }
    assert_eq!(merger.len(), 1);
}

#[test]
fn the_largest_package_is_own_code_unless_the_tenant_names_another() {
    // Recursion must not make the library the larger one.
    let stacks = "de.acme.Cart.load;org.rare.Db.next;org.rare.Db.next;org.rare.Db.next 9\nde.acme.Cart.load 2";
    let kinds = |prefixes: &[&str]| {
        let own = OwnCode { prefixes: &strings(prefixes), service: "api" };
        let tree = with_origins(&[folded(stacks)], own, &StackFilter::default());
        [1, 2].map(|node| tree.origin(node).unwrap().kind)
    };
    assert_eq!(kinds(&[]), [CodeKind::Own, CodeKind::Dependency]);
    assert_eq!(kinds(&["org.rare", "-de.acme"]), [CodeKind::Dependency, CodeKind::Own]);
}

#[test]
fn trees_that_share_their_totals_have_the_same_main_package() {
    let totals = LibraryTotals::default();
    let own_packages = |stacks: &str| {
        let tree = folded(stacks).tree().with_origins_sharing(OwnCode::default(), &totals);
        let own_nodes = (1..=tree.len() as u32).filter(|node| tree.is_own_code(*node) == Some(true));
        Vec::from_iter(own_nodes.map(|node| tree.origin(node).unwrap().library.clone()))
    };
    assert_eq!(own_packages("de.acme.Cache.put 9\norg.rare.Db.next 2"), ["de.acme"]);
    assert_eq!(own_packages("de.acme.Cache.put 1\norg.rare.Db.next 2\nio.other.Pool.get 5"), ["de.acme"]);
}

#[test]
fn names_without_origins_decide_by_themselves() {
    let tree = folded("main.charge;main.charge.deferwrap1;sync.Unlock;step 1").tree();
    assert_eq!((tree.lacks_origins(), tree.is_own_code(1)), (true, None));
    let tree = tree.with_origins(OwnCode::default());
    assert_eq!([1, 2, 3, 4].map(|node| tree.is_own_code(node)), [Some(true), Some(false), Some(false), None]);
}

#[test]
fn an_anonymous_function_is_own_code_only_if_no_own_code_calls_it() {
    let is_own = |callers: &str| {
        let tree = folded(&format!("{callers};./server.js:(anonymous:L#25:C#83):25 1")).tree();
        let tree = tree.with_origins(OwnCode::default());
        tree.is_own_code(tree.len() as u32) == Some(true)
    };
    assert!(!is_own("./server.js:keepReceipt:25"));
    assert!(!is_own("./server.js:keepReceipt:25;:map:0"));
    assert!(is_own("./server.js:timing:9;node_modules/koa-compose/index.js:dispatch:35"));
    assert!(is_own("./wrap.js:(anonymous:L#1:C#30):1"));
    assert!(is_own("node:events:emit:471"));
}

#[test]
fn functions_keep_the_origins_of_their_lines() {
    let stacks = "get (/app/shop/cart.py:7) 1\nget (/app/shop/cart.py:9) 1";
    let tree = with_origins(&[folded(stacks)], OwnCode::default(), &StackFilter::default()).by_function().unwrap();
    assert_eq!((tree.len(), tree.is_own_code(1)), (1, Some(true)));
}

#[test]
fn frames_with_one_shown_name_and_origin_are_listed_once() {
    let dataset = folded("de.acme.Cart.load_[j];de.acme.Cart.load_[i] 3\nde.acme.Cart.load_[0] 2");
    let mut merger = TreeMerger::default();
    merger.find_origins_and_add(&dataset.symbols, "shop", &dataset.values, &StackFilter::default());
    let (_, listed) = merger.finish().with_listed_origins(OwnCode::default());
    let found = Vec::from_iter(listed.iter().map(|origin| (origin.name.as_str(), origin.kind, origin.total)));
    assert_eq!(found, [("de.acme.Cart.load", CodeKind::Own, 5)]);
}

fn labelled(dataset: &Dataset, filter: &StackFilter) -> Tree {
    let mut merger = TreeMerger::default();
    merger.find_origins_and_add(&dataset.symbols, "shop", &dataset.values, filter);
    merger.finish().into_labels(&TreeLabels::default())
}

#[test]
fn namesakes_are_separate_functions_and_a_label_selects_one_in_every_kind_of_merge() {
    let dataset = folded(&format!("{HANDLER};{OWN_SEARCH} 6\n{HANDLER};{STANDARD_SEARCH} 4"));
    let table = FunctionTable::of(&labelled(&dataset, &StackFilter::default()));
    let rows = Vec::from_iter(table.rows.iter().map(|row| (&*row.name, row.total)));
    assert_eq!(rows, [("search (views.py)", 6), ("search (re/__init__.py)", 4), ("handle", 10)]);
    for (name, total) in [("search", 10), ("search (views.py)", 6), ("search (re/__init__.py)", 4)] {
        let frames = FrameFilter::new(FramePatterns { include: strings(&[name]), ..FramePatterns::default() }).unwrap();
        for filter in [StackFilter { frames, ..StackFilter::default() }, StackFilter::at(strings(&["handle", name]))] {
            let mut plain = TreeMerger::default();
            plain.add_stacks(&dataset.symbols, dataset.values.clone(), &filter);
            let stacks = dataset.values.iter().zip(wanted_stacks(&dataset.symbols, &filter));
            let of_stacks = stacks.filter(|(_, is_wanted)| *is_wanted).map(|(value, _)| value).sum();
            assert_eq!([labelled(&dataset, &filter).total(), plain.finish().total(), of_stacks], [total; 3], "{name}");
        }
    }
}

fn any_dataset() -> impl Strategy<Value = Vec<(Vec<Frame>, i64)>> {
    let names = [OWN_SEARCH, STANDARD_SEARCH, HANDLER, "search", "a\0own code\0b\0c", "nul@/app/x\0y/z\0.py"];
    let line = (prop::sample::select(names.to_vec()), 0..3_i64).prop_map(|(name, line)| (name.to_owned(), line));
    let frame = prop::collection::vec(line, 1..3).prop_map(|lines| Frame { lines, address: 0, mapping: None });
    prop::collection::vec((prop::collection::vec(frame, 1..5), 0..100_i64), 1..12)
}

/// The labels of the first two files have the same end, and the names without a file have several stored forms.
fn any_leaves() -> impl Strategy<Value = Vec<(Vec<Frame>, i64)>> {
    let files = ["get@/srv/shop/queue.py", "get@/usr/lib/python3.12/queue.py", "get@/srv/blog/views.py", HANDLER];
    let names = [&files[..], &["get", "Cart.add_[j]", "Cart.add_[i]", "python3+0x1", "python3+0x2", "other"]].concat();
    let line = prop::sample::select(names).prop_map(|name| (name.to_owned(), 0));
    let frame = prop::collection::vec(line, 1..3).prop_map(|lines| Frame { lines, address: 0, mapping: None });
    prop::collection::vec((prop::collection::vec(frame, 1..4), 0..100_i64), 1..12)
}

proptest! {
    #[test]
    fn the_leaves_of_a_function_select_its_self_value_in_the_table(samples in any_leaves(), count in 1..8_usize) {
        let mut dataset = Dataset::default();
        for (stack, value) in samples {
            dataset.sample(&stack, value);
        }
        let mut merger = TreeMerger::default();
        merger.find_origins_and_add(&dataset.symbols, "shop", &dataset.values, &StackFilter::default());
        let mut found = Vec::new();
        for function in merger.finish().largest_leaves(count) {
            let frames = FrameFilter::default().ending_in(function.frames);
            let wanted = wanted_stacks(&dataset.symbols, &StackFilter { frames, ..StackFilter::default() });
            let stacks = dataset.values.iter().zip(wanted).filter(|(_, is_wanted)| *is_wanted);
            found.push((function.label, stacks.map(|(value, _)| value).sum::<i64>()));
        }
        let table = FunctionTable::of(&labelled(&dataset, &StackFilter::default()).into_shown());
        let mut expected = Vec::from_iter(table.rows.into_iter().map(|row| (row.name, row.self_value)));
        expected.retain(|(name, value)| *value > 0 && name != "other");
        expected.sort_by_key(|(name, value)| (-value, name.clone()));
        expected.truncate(count);
        prop_assert_eq!(found, expected);
    }

    #[test]
    fn labelled_functions_add_up_to_those_of_their_name(samples in any_dataset()) {
        let mut dataset = Dataset::default();
        for (stack, value) in samples {
            dataset.sample(&stack, value);
        }
        let tree = labelled(&dataset, &StackFilter::default());
        let mut by_name = TreeMerger::default();
        let mut nodes = vec![0];
        for (node, value) in (0..).zip(tree.self_values()).skip(1) {
            let parent = nodes[tree.parents()[node as usize] as usize];
            nodes.push(by_name.add_child(parent, without_position(tree.name_of(node)), *value));
        }
        prop_assert_eq!(by_name.finish().to_bytes(), dataset.tree().to_bytes());
    }

    #[test]
    fn origins_change_neither_names_nor_values(samples in prop::collection::vec(any_dataset(), 1..4), filter in 0..3) {
        let excluding = FramePatterns { exclude: strings(&["handle"]), ..FramePatterns::default() };
        let filter = match filter {
            0 => StackFilter::default(),
            1 => StackFilter { call_site: strings(&["search"]), ..StackFilter::default() },
            _ => StackFilter { frames: FrameFilter::new(excluding).unwrap(), ..StackFilter::default() },
        };
        let mut plain = TreeMerger::default();
        let mut of_heads = TreeMerger::default();
        let mut datasets = Vec::new();
        for samples in samples {
            let mut dataset = Dataset::default();
            for (stack, value) in samples {
                dataset.sample(&stack, value);
            }
            dataset.add_to(&mut plain, &filter);
            of_heads.find_origins_and_add(&dataset.symbols, "", &dataset.values, &filter);
            datasets.push(dataset);
        }
        let of_blocks = with_origins(&datasets, OwnCode::default(), &filter);
        let of_heads = of_heads.finish().with_origins(OwnCode::default());
        let plain = plain.finish().to_bytes();
        prop_assert_eq!(&of_blocks.to_bytes(), &plain);
        prop_assert_eq!(&of_heads.to_bytes(), &plain);
        prop_assert_eq!(described(&of_heads), described(&of_blocks));
    }
}

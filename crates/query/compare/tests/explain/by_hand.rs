//! Small comparisons with results that are worked out by hand. Values are samples of 10 ms.

use flamestore_compare::{Comparer, Comparison, Runs, Setting, Side};
use flamestore_flamegraph::{Tree, TreeMerger};
use flamestore_model::QuantityKind;
use flamestore_report::{Conclusion, Row, RowKind};

pub(crate) const SETTING: Setting = Setting {
    periods: [None; 2],
    profiled: [10.0; 2],
    instances: [1.0; 2],
    same_time: false,
    same_instances: false,
    unit_seconds: Some(1e-9),
    unit_bytes: None,
    has_throttled_samples: false,
    is_waiting: false,
    may_warm_up: false,
    runs: Runs::No,
    work_ratio: None,
};

/// Parses stacks such as `main;work 80, main;idle 20`.
pub(crate) fn tree(stacks: &str) -> Tree {
    let mut merger = TreeMerger::default();
    for line in stacks.split(", ").filter(|line| !line.is_empty()) {
        let (stack, samples) = line.rsplit_once(' ').unwrap();
        let (callers, leaf) = stack.rsplit_once(';').unwrap_or(("", stack));
        let node = callers.split_terminator(';').fold(0, |node, name| merger.add_child(node, name, 0));
        merger.add_child(node, leaf, samples.parse::<i64>().unwrap() * 10_000_000);
    }
    merger.finish()
}

pub(crate) fn compare_in(setting: Setting, left: &str, right: &str) -> Comparison {
    compare_as(QuantityKind::Rate, setting, left, right)
}

fn compare_as(quantity: QuantityKind, setting: Setting, left: &str, right: &str) -> Comparison {
    let mut comparer = Comparer::new(quantity, usize::MAX);
    comparer.add_slice(Side::Left, &tree(left), setting.profiled[0]);
    comparer.add_slice(Side::Right, &tree(right), setting.profiled[1]);
    comparer.finish(setting)
}

pub(crate) fn compare(left: &str, right: &str) -> Comparison {
    compare_in(SETTING, left, right)
}

/// Describes the rows that are neither noise nor follow another.
pub(crate) fn findings(comparison: &Comparison) -> Vec<String> {
    let rows = comparison
        .rows(None, usize::MAX)
        .0
        .into_iter()
        .filter(|r| !matches!(r.kind, RowKind::Noise | RowKind::Follows));
    let related = |row: &Row| row.related.as_ref().map_or(String::new(), |name| format!(" ({name})"));
    rows.map(|row| format!("{} {:?} {:+.1}%{}", row.name, row.kind, row.change * 100.0, related(&row))).collect()
}

pub(crate) fn row(comparison: &Comparison, name: &str) -> Row {
    comparison.rows(Some(&|other| other == name), 1).0.remove(0)
}

#[test]
fn a_function_without_self_time_is_the_cause_of_its_callees() {
    let comparison = compare(
        "main;cause;malloc 100, main;cause;copy 100, main;rest 800",
        "main;cause;malloc 200, main;cause;copy 200, main;rest 800",
    );
    assert_eq!(findings(&comparison), ["cause Slower +20.0%"]);
    assert_eq!((comparison.verdict(), comparison.common), (Conclusion::Changed, 0.0));
    let cause = row(&comparison, "cause");
    assert_eq!((cause.total.left.share, cause.total.right.share, cause.own.right.sum), (0.2, 1.0 / 3.0, 0));
    assert_eq!((cause.total.left.cost, cause.total.right.cost), (2e8, 4e8));
    assert_eq!(cause.folded, ["main"]);
    assert!(comparison.rows(None, usize::MAX).0.iter().all(|row| row.name != "main"));
    assert_eq!(row(&comparison, "main").related.as_deref(), Some("cause"));
}

#[test]
fn the_cost_of_an_instance_tells_which_of_two_functions_changed() {
    assert_eq!(findings(&compare("m;a 8000, m;b 2000", "m;a 10000, m;b 2000")), ["a Slower +20.0%"]);
    assert_eq!(findings(&compare("m;a 8000, m;b 2000", "m;a 8000, m;b 1600")), ["b Faster -4.0%"]);
    let at_double_load = compare("m;a 8000, m;b 2000", "m;a 16000, m;b 6000");
    assert_eq!((findings(&at_double_load), at_double_load.common), (vec!["b Slower +10.0%".to_owned()], 1.0));
}

#[test]
fn a_shared_callee_names_the_caller_that_grew() {
    let comparison = compare(
        "m;a;malloc 500, m;a;x 1500, m;b;malloc 2000, m;b;y 6000",
        "m;a;malloc 1500, m;a;x 1500, m;b;malloc 2000, m;b;y 6000",
    );
    assert_eq!(findings(&comparison), ["a Slower +10.0%"]);
    let malloc = row(&comparison, "malloc");
    let callers: Vec<_> = malloc.callers.iter().map(|call| (&*call.name, call.change)).collect();
    assert_eq!((malloc.kind, callers), (RowKind::Follows, vec![("a", 0.1), ("b", 0.0)]));
}

#[test]
fn a_shared_callee_that_is_slower_for_all_callers_is_the_cause() {
    let comparison = compare(
        "m;a;malloc 500, m;a;x 1500, m;b;malloc 2000, m;b;y 6000",
        "m;a;malloc 1000, m;a;x 1500, m;b;malloc 4000, m;b;y 6000",
    );
    assert_eq!(findings(&comparison), ["malloc Slower +25.0%"]);
}

#[test]
fn independent_changes_have_their_own_rows() {
    let comparison =
        compare("m;a 1000, m;b 1000, m;c 1000, m;d 4000, m;e 3000", "m;a 3000, m;b 500, m;c 2000, m;d 4000, m;e 3000");
    assert_eq!(findings(&comparison), ["a Slower +20.0%", "c Slower +10.0%", "b Faster -5.0%"]);
}

#[test]
fn new_code_is_named_by_its_first_function() {
    let comparison = compare("m;a 5000, m;b;malloc 5000", "m;a 5000, m;b;malloc 5000, m;a;new;helper;malloc 500");
    assert_eq!(findings(&comparison), ["new Slower +5.0%"]);
}

#[test]
fn a_new_call_names_the_caller_also_if_cut_stacks_begin_with_the_callee() {
    let before = "m;a;f 2000, m;b 7000, malloc;refill 1000";
    assert_eq!(findings(&compare(before, &format!("{before}, m;a;f;malloc 500"))), ["f Slower +5.0%"]);
}

#[test]
fn a_slower_function_with_a_new_callee_is_one_cause() {
    let comparison = compare("m;f 3000, m;b 7000", "m;f 3500, m;f;malloc 500, m;b 7000");
    assert_eq!(findings(&comparison), ["f Slower +10.0%"]);
    let new = comparison.explanation.causes[0].new_part().unwrap();
    assert_eq!((&*new.names.after, new.values.before, new.values.after), ("f", 0.0, 5e9));
}

#[test]
fn recursion_counts_once() {
    let comparison = compare("m;f;g;f;g;f 1000, m;rest 9000", "m;f;g;f;g;f 2000, m;rest 9000");
    let f = row(&comparison, "f");
    assert_eq!((f.total.left.share, f.change), (0.1, 0.1));
    assert!(f.callers.iter().all(|call| call.left.share == 0.1), "{f:?}");
}

#[test]
fn one_more_sample_is_noise() {
    let comparison = compare("m;rare 1, m;rest 999", "m;rare 2, m;rest 998");
    assert_eq!((comparison.verdict(), row(&comparison, "rare").kind), (Conclusion::Unchanged, RowKind::Noise));
}

#[test]
fn load_makes_everything_grow_alike_and_a_longer_run_changes_nothing() {
    let left = "m;a 300, m;b 700";
    let right = "m;a 900, m;b 2100";
    let load = compare(left, right);
    assert_eq!((load.verdict(), load.common, load.change), (Conclusion::GrewAlike, 2.0, Some(2.0)));
    assert_eq!(compare(right, left).verdict(), Conclusion::ShrankAlike);
    let longer = compare_in(Setting { profiled: [10.0, 30.0], ..SETTING }, left, right);
    assert_eq!((longer.verdict(), longer.change), (Conclusion::Unchanged, Some(0.0)));
}

#[test]
fn renamed_and_inlined_code_has_moved() {
    let before = "m;old;x 60, m;old 40, m;rest 900";
    let renamed = compare(before, "m;new;x 60, m;new 40, m;rest 900");
    assert_eq!(findings(&renamed), ["new Moved +10.0% (old)", "old Moved -10.0% (new)"]);
    assert_eq!(renamed.verdict(), Conclusion::Unchanged);
    let called = "m;a;f;x 60, m;a;f 40, m;a 50, m;rest 850";
    let inlined = "m;a;x 60, m;a 90, m;rest 850";
    assert_eq!(findings(&compare(called, inlined)), ["f Moved -10.0% (a)"]);
    assert_eq!(findings(&compare(inlined, called)), ["f Moved +10.0% (a)"]);
    let once = compare("m;a;f 1000, m;a 500, m;b;f 1000, m;c 7500", "m;a 1500, m;b;f 1000, m;c 7500");
    assert_eq!(findings(&once), ["f Moved -10.0% (a)"]);
}

#[test]
fn work_that_another_caller_took_over_has_moved() {
    let comparison = compare(
        "m;a;f 1500, m;a 1000, m;b;f 500, m;b 1000, m;c 6000",
        "m;a;f 500, m;a 1000, m;b;f 1500, m;b 1000, m;c 6000",
    );
    assert_eq!(findings(&comparison), ["a Moved -10.0% (b)", "b Moved +10.0% (a)"]);
}

#[test]
fn a_function_that_has_moved_to_another_package_and_thread_is_no_new_work() {
    let before = "serve;push;handler.sanitize;insertionSort 600, serve;push 2000, serve;scrape 5000, loop;store 2400";
    let after = "serve;push 2000, serve;scrape 5000, loop;store 2400, loop;check;storage.sanitize;pdqsort 620";
    assert_eq!(compare(before, after).verdict(), Conclusion::Unchanged, "{:?}", findings(&compare(before, after)));
    // Its old stacks can be part of a larger move.
    let before = "a;push;handler.sanitize;insertionSort 600, a;push 4000, a 900, b;scrape 5000, loop;store 2400";
    let after = "b;push 4000, a 900, b;scrape 5000, loop;store 2400, loop;check;storage.sanitize;pdqsort 620";
    assert_eq!(compare(before, after).verdict(), Conclusion::Unchanged, "{:?}", findings(&compare(before, after)));
}

#[test]
fn the_samples_of_a_preempted_go_function_are_its_own() {
    let calm = "m;zip 180, m;zip;runtime.asyncPreempt 20, m;a 720, m;a;runtime.asyncPreempt 80";
    let busy =
        |zip: u32| format!("m;zip {zip}, m;zip;runtime.asyncPreempt {zip}, m;a 400, m;a;runtime.asyncPreempt 400");
    assert_eq!(compare(calm, &busy(100)).verdict(), Conclusion::Unchanged);
    assert_eq!(findings(&compare(calm, &busy(350))), findings(&compare("m;zip 200, m;a 800", "m;zip 700, m;a 800")));
}

#[test]
fn more_garbage_collection_is_no_load() {
    let stacks = |search: u32, collection: u32| {
        format!("m;search {search}, m;a 300, m;b 300, runtime.gcBgMarkWorker;runtime.gcDrain {collection}")
    };
    let comparison = compare(&stacks(300, 100), &stacks(900, 130));
    assert_eq!((findings(&comparison), comparison.explanation.scale), (vec!["search Slower +60.0%".to_owned()], 1.0));
}

#[test]
fn a_rename_does_not_hide_a_regression() {
    let comparison = compare("m;old;x 600, m;old;y 400, m;rest 9000", "m;new;x 1200, m;new;y 800, m;rest 9000");
    assert_eq!(findings(&comparison), ["new Slower +10.0% (old)", "old Moved -10.0% (new)"]);
    let build = |hash: &str, b: u32| {
        format!("m::h{hash};a::h{hash} 5000, m::h{hash};b::h{hash} {b}, m::h{hash};c::h{hash} 4000")
    };
    let rebuilt = compare(&build("0123456789abcdef", 1000), &build("fedcba9876543210", 2000));
    assert_eq!(findings(&rebuilt)[0], "b::hfedcba9876543210 Slower +10.0% (b::h0123456789abcdef)");
}

#[test]
fn changes_below_the_floor_are_causes_if_they_add_up() {
    let side = |each: u32| (0..20).map(|n| format!("m;f{n} {each}, ")).collect::<String>() + "m;a 450000, m;b 450000";
    let found = findings(&compare(&side(5000), &side(11_000)));
    assert!(found.len() == 20 && found.iter().all(|one| one.ends_with("Slower +0.6%")), "{found:?}");
}

#[test]
fn a_certain_change_below_the_floor_is_the_first_row_of_noise() {
    let side = |smallest: u32| {
        (0..2000).map(|n| format!("m;f{n} {}, ", 100 + n)).collect::<String>() + &format!("m;small {smallest}")
    };
    let first = |after: u32| compare(&side(10), &side(after)).rows(None, 1).0.remove(0);
    // The baseline has 2,199,010 samples, so 0.7 % are 15,393.
    let below = first(15_000);
    assert_eq!((&*below.name, below.kind, below.noise), ("small", RowKind::Noise, 0.007));
    assert_eq!(first(16_000).kind, RowKind::Slower);
}

#[test]
fn a_function_that_varies_in_the_baseline_needs_a_larger_change() {
    let kind = |baseline: [u32; 6], right: [u32; 6]| {
        let mut comparer = Comparer::new(QuantityKind::Rate, usize::MAX);
        for (side, slices) in [(Side::Left, baseline), (Side::Right, right)] {
            for job in slices {
                comparer.add_slice(side, &tree(&format!("m;job {job}, m;a 5000, m;b 4000")), 10.0);
            }
        }
        row(&comparer.finish(Setting { profiled: [60.0; 2], ..SETTING }), "job").kind
    };
    assert_eq!(kind([1000; 6], [1300; 6]), RowKind::Slower);
    assert_eq!(kind([200, 1800, 500, 1500, 1000, 1000], [1300; 6]), RowKind::Noise);
    // A deployment in the middle of the range is no variation.
    assert_eq!(kind([1000; 6], [1000, 1000, 1000, 1600, 1600, 1600]), RowKind::Slower);
}

#[test]
fn an_empty_side_has_no_change() {
    let comparison = compare("", "m;a 1, m;b 9");
    assert_eq!((comparison.verdict(), comparison.change), (Conclusion::NoData, None));
    let rows: Vec<_> = comparison.rows(None, 9).0.into_iter().map(|row| (row.name, row.change)).collect();
    assert_eq!(rows, [("m".to_owned(), 0.0), ("b".to_owned(), 0.0), ("a".to_owned(), 0.0)]);
    assert_eq!(compare("", "").functions(), 0);
}

#[test]
fn moved_lines_are_no_change() {
    let at = |first: u32| {
        format!("s (a.py:1);p (a.py:{first}) 1200, s (a.py:1);p (a.py:{}) 5000, s (a.py:2);r (a.py:30) 2500", first + 1)
    };
    let comparison = compare(&at(4), &at(5));
    assert_eq!((findings(&comparison), comparison.verdict()), (vec![], Conclusion::Unchanged));
    assert_eq!(row(&comparison, "p (a.py)").total.right.sum, 62_000_000_000);
}

#[test]
fn a_function_that_replaces_others_below_its_caller_adds_only_the_difference() {
    let before = "m;zip;old1;x 500, m;zip;old2;y 500, m;zip;copy 500, m;rest 8500";
    let after = |samples: u32| format!("m;zip;new;a {samples}, m;zip;copy 500, m;rest 8500");
    let slower =
        |samples| compare(before, &after(samples)).rows(None, 9).0.into_iter().find(|row| row.kind == RowKind::Slower);
    assert_eq!(slower(1000), None);
    assert_eq!(slower(3000).map(|row| (row.change * 100.0).round()), Some(20.0));
}

#[test]
fn a_leak_of_any_speed_is_the_first_row_beside_constant_memory() {
    for mib_per_hour in [20.0, 100.0, 300.0] {
        let mut comparer = Comparer::new(QuantityKind::Level, usize::MAX);
        for slice in 0..12 {
            // Ten profiles, in the middle of ten minutes.
            let mut merger = TreeMerger::default();
            let main = merger.add_child(0, "main", 0);
            let [load, serve] = ["load", "serve"].map(|name| merger.add_child(main, name, 0));
            (0..20).for_each(|n| _ = merger.add_child(load, &format!("f{n}"), 100 << 20));
            merger.add_child(serve, "buffer", 50 << 20);
            merger.add_child(
                serve,
                "leak",
                (mib_per_hour * (f64::from(slice) + 0.5) / 6.0 * f64::from(10 << 20)) as i64,
            );
            comparer.add_slice(if slice < 6 { Side::Left } else { Side::Right }, &merger.finish(), 10.0);
        }
        let comparison = comparer.finish(Setting { profiled: [60.0; 2], unit_seconds: None, ..SETTING });
        let first = comparison.rows(None, 1).0.remove(0);
        let growth = (first.total.right.cost - first.total.left.cost) / f64::from(1 << 20);
        assert_eq!(
            (&*first.name, first.kind, growth.round(), comparison.common),
            ("leak", RowKind::Slower, mib_per_hour, 0.0)
        );
    }
}

#[test]
fn most_of_the_baseline_is_not_faster_if_its_cost_is_the_same() {
    let before = "m;s;work 2700, m;s;tax 180, gc;drain 120";
    let comparison = compare(before, "m;s;work 2700, m;s;tax 180, gc;drain 600, m;s;check 3000, m;s;price 1500");
    assert_eq!(findings(&comparison), ["check Slower +100.0%", "price Slower +50.0%", "drain Slower +16.0%"]);
}

#[test]
fn a_new_closure_that_wraps_a_function_leaves_the_cause_to_it() {
    let after = "m;a 5000, m;b 5000, m;a;log.<locals>.inner 20, m;a;log.<locals>.inner;parse 1980";
    let first = compare("m;a 5000, m;b 5000", after).rows(None, 1).0.remove(0);
    assert_eq!((&*first.name, first.kind), ("parse", RowKind::Slower));
}

#[test]
fn the_program_is_not_slower_if_the_threads_of_its_runtime_leave_it_more_of_a_core() {
    let stacks = |work: u32, jit: u32| {
        format!("t;main;a {work}, t;main;b {work}, t;main;c {work}, t;c1;parse {jit}, t;c2;inline {jit}, t;sweep {jit}")
    };
    let found = findings(&compare(&stacks(2400, 900), &stacks(3000, 300)));
    assert!(found.len() == 3 && found.iter().all(|row| row.contains(" Faster ")), "{found:?}");
}

#[test]
fn the_noise_of_the_cost_has_the_spread_of_the_new_instances() {
    let verdict = |new: [u32; 3]| {
        let mut comparer = Comparer::new(QuantityKind::Rate, usize::MAX);
        let stacks = |samples: u32| tree(&format!("m;a {samples}, m;b {samples}"));
        for (side, instances) in [(Side::Left, [5000; 3]), (Side::Right, new)] {
            comparer.add_slice(side, &stacks(instances.iter().sum()), 30.0);
            instances.into_iter().for_each(|samples| comparer.add_instance(side, &stacks(samples), 10.0));
        }
        comparer.finish(Setting { profiled: [30.0; 2], instances: [3.0; 2], ..SETTING }).verdict()
    };
    assert_eq!([[5500; 3], [6000, 7000, 9000], [5000, 5000, 15000]].map(verdict), [Conclusion::GrewAlike; 3]);
    assert_eq!(verdict([4500, 5000, 7000]), Conclusion::Unchanged);
}

#[test]
fn a_few_threads_of_the_runtime_are_no_reference_for_the_whole_program() {
    let stacks = |work: u32, runtime: u32| {
        let handlers: String = (0..10).map(|n| format!("t;main;handler{n} {work}, ")).collect();
        format!("{handlers}t;collect {runtime}, t;watch {runtime}")
    };
    let comparison = compare(&stacks(930, 350), &stacks(1130, 260));
    assert!(findings(&comparison).iter().all(|row| !row.contains(" Slower ")), "{:?}", findings(&comparison));
    assert!((0.18..0.22).contains(&comparison.common), "{}", comparison.common);
}

#[test]
fn code_that_has_kept_its_cost_is_no_saving_under_more_load() {
    let comparison = compare("m;a 4000, m;b 4000, timer;tick 2000", "m;a 8000, m;b 8000, timer;tick 1980");
    assert!(findings(&comparison).iter().all(|row| !row.contains(" Faster ")), "{:?}", findings(&comparison));
    let stacks = |work: u32, tick: u32| {
        (0..9).map(|n| format!("t{n};f{n} {work}, ")).collect::<String>() + &format!("timer;tick {tick}")
    };
    let load = compare(&stacks(1000, 1000), &stacks(2000, 990));
    assert_eq!((findings(&load), load.verdict()), (vec![], Conclusion::GrewAlike));
    assert_eq!(findings(&compare(&stacks(1000, 1000), &stacks(2000, 300))), ["tick Faster -8.5%"]);
}

#[test]
fn a_part_of_the_work_that_grew_within_its_noise_is_no_load() {
    let stacks = |job: u32| {
        (0..20).map(|n| format!("t{n};f 300, ")).collect::<String>()
            + &format!("cron;job {job}, other;rest {}", 6000 - job.min(6000))
    };
    let mut comparer = Comparer::new(QuantityKind::Rate, usize::MAX);
    // The cost of the baseline is steady, but its job is not.
    for job in [100, 5900, 100, 5900, 100, 5900] {
        comparer.add_slice(Side::Left, &tree(&stacks(job)), 10.0);
        comparer.add_slice(Side::Right, &tree(&(stacks(3000) + ", cron;job 2000")), 10.0);
    }
    let comparison = comparer.finish(Setting { profiled: [60.0; 2], ..SETTING });
    assert!(comparison.change > Some(0.15) && comparison.noise < 0.05, "{:?}", comparison.change);
    assert_eq!((findings(&comparison), comparison.common), (vec![], 0.0));
}

#[test]
fn new_code_has_not_replaced_work_that_also_shrank_elsewhere() {
    let before =
        "m;app;list;score 2700, m;app;get;describe 1500, m;app;send 1200, load;import 3000, green;execute 2000";
    let after = "m;app;list;score 1080, m;app;get;describe 600, m;app;send 480, load;import 3000, green;execute 2000, m;app;list;count 1500";
    assert!(
        findings(&compare(before, after)).iter().any(|row| row.starts_with("count Slower")),
        "{:?}",
        findings(&compare(before, after))
    );
}

#[test]
fn new_code_has_not_replaced_work_that_has_kept_its_cost() {
    let stacks = |rest: u32| (0..6).map(|n| format!("t{n};f {rest}, ")).collect::<String>();
    let before = stacks(1000) + "m;checkout;write 1000";
    let comparison = compare(&before, &(stacks(2000) + "m;checkout;write 1050, m;checkout;validate 950"));
    assert_eq!(row(&comparison, "validate").kind, RowKind::Slower, "{:?}", findings(&comparison));
}

/// Compares two profiles of a level.
pub(crate) fn compare_levels(left: &str, right: &str) -> Comparison {
    compare_as(QuantityKind::Level, SETTING, left, right)
}

#[test]
fn a_leak_that_has_nearly_all_of_a_heap_is_no_load() {
    let heap = |leak: u32, requests: u32| {
        let handlers = ["list", "show"]
            .map(|name| format!("serve;{name};remember {leak}, serve;{name};remember;bytes.Clone {leak}"));
        format!("{}, serve;list;render {requests}, start;table 4", handlers.join(", "))
    };
    // 196 of 200 samples grow by 140, whatever the few others do.
    for requests in [0, 1, 5] {
        let comparison = compare_levels(&heap(49, 0), &heap(84, requests));
        assert_eq!((findings(&comparison), comparison.common), (vec!["remember Slower +70.0%".to_owned()], 0.0));
    }
    assert_eq!(findings(&compare_levels(&heap(99, 0), &heap(49, 0))), ["remember Faster -50.0%"]);
    assert_eq!(findings(&compare_levels("m;leak 200", "m;leak 400")), ["leak Slower +100.0%"]);
    let alone = |leak: u32| heap(leak, 0).replace(", start;table 4", "");
    assert_eq!(findings(&compare_levels(&alone(50), &alone(85))), ["remember Slower +70.0%"]);
    assert_eq!(compare_levels(&heap(49, 0), &heap(52, 1)).verdict(), Conclusion::Unchanged);
}

#[test]
fn leaked_goroutines_are_named_by_the_code_that_waits() {
    let goroutines = |leaked: u32| {
        format!(
            "main.watch;runtime.chanrecv;runtime.gopark {leaked}, main.serve;runtime.netpollblock;runtime.gopark 20"
        )
    };
    assert_eq!(findings(&compare_levels(&goroutines(980), &goroutines(1480))), ["main.watch Slower +50.0%"]);
}

#[test]
fn two_leaks_below_a_router_are_named_by_the_own_code_that_holds_them() {
    let heap = |carts: u32, logins: u32| {
        let decode = "net/http.serve;main.cart;main.keep;encoding/json.Unmarshal";
        format!("{decode};reflect.New {carts}, {decode};reflect.growslice {carts}, net/http.serve;main.login {logins}")
    };
    let comparison = compare_levels(&heap(300, 400), &heap(600, 800));
    assert_eq!(findings(&comparison), ["main.keep Slower +60.0%", "main.login Slower +40.0%"]);
}

#[test]
fn a_leak_beside_constant_memory_of_the_same_holder_is_named_by_its_share() {
    let heap = |leak: u32| format!("main.main;os.ReadFile 900, main.main;bufio.NewReader {leak}");
    assert_eq!(findings(&compare_levels(&heap(100), &heap(900))), ["bufio.NewReader Slower +80.0%"]);
}

#[test]
fn a_dominant_saving_does_not_hide_a_leak() {
    let comparison = compare_levels("m;cache 800, m;table 200", "m;cache 400, m;leak 100, m;table 200");
    assert_eq!(findings(&comparison), ["cache Faster -40.0%", "leak Slower +10.0%"]);
}

#[test]
fn a_level_has_more_load_if_many_functions_grow_alike() {
    let heap = |size: u32| (0..5).map(|n| format!("m;f{n} {size}, ")).collect::<String>() + "other;x 1";
    assert_eq!(compare_levels(&heap(200), &heap(400)).verdict(), Conclusion::GrewAlike);
}

#[test]
fn more_profiles_of_the_same_sampled_objects_do_not_reduce_the_noise_of_a_heap() {
    let verdict = |samples: [i64; 2]| {
        let mut comparer = Comparer::new(QuantityKind::Level, usize::MAX);
        for (side, samples) in [Side::Left, Side::Right].into_iter().zip(samples) {
            let mut merger = TreeMerger::default();
            merger.add_child(0, "cache", 100 * samples * (512 << 10));
            comparer.add_slice(side, &merger.finish(), 100.0);
        }
        comparer
            .finish(Setting { profiled: [100.0; 2], unit_seconds: None, unit_bytes: Some(1.0), ..SETTING })
            .verdict()
    };
    // 1.96 · √(2/90) is 29 %.
    assert_eq!([[90, 105], [90, 140]].map(verdict), [Conclusion::Unchanged, Conclusion::Changed]);
}

#[test]
fn a_gross_growth_is_no_scatter() {
    let stacks = |is_later: bool| {
        let samples = |n: usize| if is_later && n.is_multiple_of(2) { 400 } else { 100 };
        Vec::from_iter((0..40).map(|n| format!("main;f{n} {}", samples(n)))).join(", ")
    };
    let comparison = compare(&(stacks(false) + ", main;fetch 500"), &(stacks(true) + ", main;fetch 10000"));
    assert_eq!(row(&comparison, "fetch").kind, RowKind::Slower);
}

#[test]
fn a_new_middleware_has_its_own_work_and_not_that_of_the_requests() {
    let requests = |chain: &str, part: u32| {
        format!("{chain};cache;next;forward {}, {chain};file {}, {chain};cache {}", 15 * part, 6 * part, 2 * part)
    };
    let background = "read 800, collect 700";
    let old = format!("{}, {background}", requests("serve;next;errors;next", 100));
    let new = format!(
        "{}, serve;next;errors;next;log;write 230, serve;next;errors;next;log;format 150, {background}",
        requests("serve;next;errors;next;log;next", 100)
    );
    assert_eq!(findings(&compare(&old, &new)), ["log Slower +10.0%"]);
    assert_eq!(findings(&compare(&new, &old)), ["log Faster -9.1%"]);
    let through_router = |stacks: &str| stacks.replace("next;", "next;params;bind;trim;handle;");
    assert_eq!(findings(&compare(&through_router(&old), &through_router(&new))), ["log Slower +10.0%"]);
    // The baseline reaches a little beyond the change.
    let late =
        format!("{}, {}", old.replace(" 1500", " 1470"), "serve;next;errors;next;log;next;cache;next;forward 30");
    assert_eq!(findings(&compare(&late, &new)), ["log Slower +10.0%"]);
}

#[test]
fn a_new_function_that_calls_its_caller_for_more_work_has_that_work() {
    let old = "render;loop;escape 1000, render;text 1000, query 2000";
    let new = format!("{old}, render;include;render;loop;escape 400, render;include;render;text 400");
    assert_eq!(findings(&compare(old, &new)), ["include Slower +20.0%"]);
}

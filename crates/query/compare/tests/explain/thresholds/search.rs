//! The thresholds of `causes` and `locator`.

use flamestore_compare::{Runs, Setting};
use flamestore_report::{Conclusion, RowKind};

use super::{causes, many};
use crate::by_hand::{SETTING, compare, compare_in, compare_levels, findings, row};
use crate::own_code;

#[test]
fn half_a_percent_more_in_a_function_is_no_cause_with_any_number_of_samples() {
    let stacks = |large: u64| format!("m;large {large}, m;a 40000000, m;b 40000000");
    let found = |large| compare(&stacks(40_000_000), &stacks(large)).explanation.causes.len();
    assert_eq!([40_200_000, 40_600_000].map(found), [0, 1]);
}

#[test]
fn a_callee_that_is_slower_for_a_rare_caller_too_is_simpler_than_its_main_call() {
    let stacks = |main: u32, rare: u32| format!("m;a;malloc {main}, m;a 3000, m;b;malloc {rare}, m;b 3000, m;c 3000");
    assert_eq!(causes(&compare(&stacks(1000, 30), &stacks(2000, 40))), ["malloc"]);
}

#[test]
fn the_costs_decide_between_a_growth_and_a_saving_that_are_about_as_evident() {
    let stacks = |a: u32, c: u32| format!("m;a {a}, m;b 2000, m;c {c}");
    assert_eq!(causes(&compare(&stacks(3000, 100), &stacks(4200, 130))), ["a"]);
}

#[test]
fn a_function_that_grew_by_two_percent_shows_the_load() {
    assert_eq!(causes(&compare("m;a 800000, m;b 200000", "m;a 960000, m;b 204000")), ["a"]);
}

#[test]
fn a_level_that_grew_by_three_percent_has_no_dominant_function() {
    let found = |leak: u32| causes(&compare_levels("m;leak 100000", &format!("m;leak {leak}"))).len();
    assert_eq!([103_000, 107_000].map(found), [0, 1]);
}

#[test]
fn recordings_are_runs_if_the_rest_has_changed_its_rate_far_more_than_its_amount() {
    let are_runs = |rest: u32| {
        let setting = Setting { profiled: [10.0, 13.0], runs: Runs::Perhaps, ..SETTING };
        let after = format!("m;slow {}, m;a {rest}, m;b {rest}", 130_000 - 2 * rest);
        compare_in(setting, "m;slow 20000, m;a 40000, m;b 40000", &after).is_of_runs
    };
    assert_eq!([42_000, 44_000].map(are_runs), [true, false]);
}

#[test]
fn new_callees_are_one_change_of_their_caller_unless_it_has_most_of_the_baseline() {
    let found = |caller: u32| {
        let before = format!("m;caller {caller}, m;rest {}", 10_000 - caller);
        causes(&compare(&before, &format!("{before}, m;caller;encode 500, m;caller;log 400")))
    };
    assert_eq!(found(4000), ["caller"]);
    assert_eq!(found(6000), ["encode", "log"]);
}

#[test]
fn a_large_callee_follows_a_cause_if_it_has_a_notable_part_of_its_change() {
    let kind = |malloc: u32| {
        let before = "m;a;malloc 30000, m;b 70000";
        let after = format!("{before}, m;new {}, m;new;malloc {malloc}", 1000 - malloc);
        row(&compare(before, &after), "malloc").kind
    };
    assert_eq!([200, 50].map(kind), [RowKind::Follows, RowKind::Noise]);
}

#[test]
fn work_has_moved_if_the_other_caller_gains_about_as_much_in_the_same_functions() {
    let kind = |gain: u32| {
        let stacks = |a: u32, b: u32| {
            format!("m;a;malloc {a}, m;a;memcpy {a}, m;a 500, m;b;malloc {b}, m;b;memcpy {b}, m;b 500, m;c 20000")
        };
        row(&compare(&stacks(750, 250), &stacks(250, 250 + gain / 2)), "b").kind
    };
    assert_eq!([1200, 1600].map(kind), [RowKind::Moved, RowKind::Slower]);
}

#[test]
fn new_code_replaces_the_work_of_a_near_caller_only() {
    let kind = |depth: usize| {
        let calls: String = (1..depth).map(|n| format!("g{n};")).collect();
        let shared = format!("m;zip;{calls}tiny 5, m;rest 8500");
        let old = |samples: u32| many(20, |n| format!("m;zip;old{n} {samples}"));
        let after = format!("{shared}, {}, m;zip;{calls}new 500", old(25));
        row(&compare(&format!("{shared}, {}", old(50)), &after), "new").kind
    };
    assert_eq!([5, 10].map(kind), [RowKind::Moved, RowKind::Slower]);
}

/// Returns the change of a new function with 150 samples, beside ten others of its caller.
fn change_beside(before: u32, after: u32) -> f64 {
    let others = |samples: u32| many(10, |n| format!("m;zip;old{n} {samples}")) + ", m;rest 20000";
    let comparison = compare(&others(before), &format!("{}, m;zip;new 150", others(after)));
    let cause = comparison.explanation.causes.iter().find(|cause| *cause.names.after == *"new");
    cause.map_or(0.0, |cause| (cause.values.after - cause.values.before) / 1e7)
}

#[test]
fn other_stacks_of_the_caller_were_replaced_if_they_lose_much_and_beyond_chance() {
    assert!(change_beside(15, 10) < 110.0);
    assert_eq!(change_beside(30, 24), 150.0);
    assert_eq!(change_beside(7, 5), 150.0);
}

#[test]
fn more_causes_than_rounds_are_found_by_their_self_values() {
    let stacks = |samples: u32| many(300, |n| format!("f{n} {samples}")) + ", a 4000000, b 4000000";
    assert_eq!(causes(&compare(&stacks(1000), &stacks(5000))).len(), 300);
}

#[test]
fn only_the_most_evident_growths_are_proposed() {
    let stacks = |step: usize| many(20, |n| format!("m;f{n} {}", 1000 + step * (20 + n))) + ", m;a 90000, m;b 90000";
    let grown = compare(&stacks(0), &stacks(50)).explanation.grown;
    let names = Vec::from_iter(grown.iter().map(|cause| cause.names.after.to_string()));
    assert_eq!(names, Vec::from_iter((12..20).rev().map(|n| format!("f{n}"))));
}

#[test]
fn a_heap_that_doubles_in_three_functions_has_three_causes() {
    let heap = |size: u32| many(3, |n| format!("m;f{n} {size}"));
    assert_eq!(causes(&compare_levels(&heap(200), &heap(400))).len(), 3);
}

#[test]
fn stacks_that_gain_little_of_the_growth_of_a_heap_show_its_load() {
    let common = |cache: u32| {
        let after = format!("m;cache {cache}, m;leak {}", 20_000 - cache);
        compare_levels("m;cache 6000, m;leak 4000", &after).common
    };
    assert!(common(6600) > 0.09);
    assert_eq!(common(8400), 0.0);
}

#[test]
fn a_leak_in_a_heap_of_few_samples_is_compared_with_a_constant() {
    assert_eq!(findings(&compare_levels("m;table 50, m;leak 30", "m;table 50, m;leak 70")), ["leak Slower +50.0%"]);
}

#[test]
fn the_few_stacks_beside_a_dominant_function_do_not_reduce_its_change() {
    let comparison = compare_levels("m;leak 980, m;other 20", "m;leak 1960, m;other 40");
    assert_eq!(findings(&comparison), ["leak Slower +98.0%"]);
}

#[test]
fn a_little_more_waiting_in_own_code_does_not_explain_much_more_in_a_library() {
    let waits = |own: u32, library: u32| format!("serve;my.report;get {own}, dial;write {library}, upload;wait 20000");
    let comparison = own_code::compare(Setting { is_waiting: true, ..SETTING }, &waits(100, 5000), &waits(200, 11_000));
    assert_eq!(causes(&comparison)[0], "write");
}

#[test]
fn runs_whose_totals_differ_need_less_evidence_for_a_cause() {
    let stacks = |slow: u32, others: u32| format!("slow {slow}, {}", many(7, |n| format!("f{n} {others}")));
    let found = |runs| causes(&compare_in(Setting { runs, ..SETTING }, &stacks(30, 20), &stacks(75, 26)));
    assert_eq!([Runs::Yes, Runs::No].map(found), [vec!["slow"], vec![]]);
}

#[test]
fn a_call_is_the_cause_if_its_callee_has_other_calls() {
    let stacks =
        |sign: u32| format!("m;my.check;my.sign {sign}, m;my.check 3000, m;my.rest;my.sign 500, m;my.rest 4000");
    assert_eq!(causes(&own_code::compare(SETTING, &stacks(500), &stacks(3500))), ["my.check"]);
}

#[test]
fn an_own_callee_is_the_cause_if_it_has_most_of_the_change() {
    let cause = |sign: u32| {
        let before = "m;my.a 5000, m;my.b 5000";
        let after = format!("{before}, worker;my.job;my.sign {sign}, worker;my.job;my.send {}", 1000 - sign);
        causes(&own_code::compare(SETTING, before, &after)).remove(0)
    };
    assert_eq!([900, 600].map(cause), ["my.sign", "my.job"]);
}

#[test]
fn the_last_of_ten_middlewares_does_not_answer_for_the_requests() {
    let chain: String = (0..10).map(|n| format!("my.wrap{n};next{n};")).collect();
    let before = many(30, |n| format!("{chain}my.handler{n} 300")) + ", timer 3000";
    let comparison = own_code::compare(SETTING, &before, &format!("{before}, {chain}template 900"));
    assert_eq!((comparison.verdict(), row(&comparison, "template").caller), (Conclusion::Changed, None));
}

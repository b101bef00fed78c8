//! The thresholds of `comparison`.

use flamestore_compare::{Runs, Setting};
use flamestore_report::RowKind;

use super::many;
use crate::by_hand::{SETTING, compare, compare_in, row};

#[test]
fn counts_that_hardly_differ_are_the_same_work() {
    let common = |work_ratio: f64| {
        let setting = Setting { runs: Runs::Yes, work_ratio: Some(work_ratio), ..SETTING };
        compare_in(setting, "m;a 500, m;b 500", "m;a 500, m;b 500").common
    };
    assert_eq!(common(1.0005), 0.0);
    assert!(common(1.003) > 0.0);
}

#[test]
fn a_callee_with_nearly_all_of_the_change_is_folded_into_the_cause() {
    let is_folded = |callee: u32| {
        let before = "m;a;malloc 3000, m;b 7000";
        let after = format!("{before}, m;new {}, m;new;malloc {callee}", 2000 - callee);
        row(&compare(before, &after), "new").folded.contains(&"malloc".to_owned())
    };
    assert_eq!([1900, 1400].map(is_folded), [true, false]);
}

#[test]
fn a_near_miss_precedes_a_larger_change_that_is_plain_noise() {
    let first = |small: u32| {
        let after = format!("small {small}, large 10100, rest 90000");
        compare("small 100, large 10000, rest 90000", &after).rows(None, 1).0.remove(0)
    };
    assert_eq!((&*first(147).name, first(147).kind), ("small", RowKind::Noise));
    assert_ne!(first(130).name, "small");
}

#[test]
fn two_alternatives_to_a_cause_keep_their_rows() {
    let stacks = |slow: u32| format!("m;a 2, m;a;b 2, m;a;b;c 2, m;a;b;c;slow {slow}, m;x 5000, m;y 5000");
    let comparison = compare(&stacks(1000), &stacks(2000));
    assert_eq!(row(&comparison, "slow").folded, ["a", "m"]);
}

#[test]
fn a_row_names_twenty_folded_functions_and_counts_all() {
    let framework: String = (0..30).map(|n| format!("frame{n};")).collect();
    let stacks = |slow: u32| format!("{framework}slow {slow}, {framework}a 5000, {framework}b 5000");
    let slow = row(&compare(&stacks(1000), &stacks(2000)), "slow");
    assert_eq!((slow.folded.len(), slow.folded_count), (20, 30));
}

#[test]
fn a_row_has_the_five_callers_with_the_largest_changes() {
    let stacks = |step: usize| many(8, |n| format!("m;f{n};malloc {}", 100 + step * (n + 5))) + ", m;a 9000, m;b 9000";
    let callers = row(&compare(&stacks(0), &stacks(20)), "malloc").callers;
    assert_eq!(Vec::from_iter(callers.iter().map(|call| &*call.name)), ["f7", "f6", "f5", "f4", "f3"]);
}

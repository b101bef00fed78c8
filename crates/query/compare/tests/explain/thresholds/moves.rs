//! The thresholds of `moves`.

use flamestore_report::RowKind;

use crate::by_hand::{compare, findings, row};

#[test]
fn a_vanished_function_was_inlined_if_its_caller_has_gained_most_of_it() {
    let kind = |gain: u32| {
        let after = format!("m;a {}, m;b 9000, m;c 9000", 5000 + gain);
        row(&compare("m;a;f 1000, m;a 5000, m;b 9000, m;c 9000", &after), "f").kind
    };
    assert_eq!([700, 300].map(kind), [RowKind::Moved, RowKind::Faster]);
}

#[test]
fn rare_functions_at_the_same_position_do_not_hide_a_rename() {
    let comparison = compare("m;old 1000, m;rare 3, m;rest 9000", "m;new 2000, m;seldom 3, m;rest 9000");
    assert_eq!(findings(&comparison)[0], "new Slower +10.0% (old)");
}

#[test]
fn a_new_function_at_the_position_of_an_old_one_is_that_one_if_their_sizes_are_similar() {
    let related = |new: u32| {
        let comparison = compare("m;old 500, m;a 9000, m;b 9000", &format!("m;new {new}, m;a 9000, m;b 9000"));
        row(&comparison, "new").related
    };
    assert_eq!([1500, 3000].map(related), [Some("old".to_owned()), None]);
}

#[test]
fn three_renamed_functions_in_a_row_get_their_old_names() {
    let stacks = |[a, b, c, d]: [&str; 4]| format!("m;{a};{b};{c};{d} 1000, m;rest 9000");
    let comparison = compare(&stacks(["a", "b", "c", "d"]), &stacks(["w", "x", "y", "z"]));
    let mut renamed = Vec::from_iter(comparison.explanation.moved.iter().filter_map(|(_, new)| new.as_deref()));
    renamed.sort_unstable();
    assert_eq!(renamed, ["w", "x", "y"]);
}

#[test]
fn a_call_was_inlined_only_if_the_opposite_change_of_its_caller_is_evident() {
    let has_moved = |caller: u32| {
        let stacks = |shifted: u32| format!("m;a;f {}, m;a {}, m;b;f 1000, m;c 60000", 100 + shifted, caller - shifted);
        compare(&stacks(0), &stacks(300)).explanation.moved.iter().any(|(name, _)| **name == *"f")
    };
    assert_eq!([1000, 50_000].map(has_moved), [true, false]);
}

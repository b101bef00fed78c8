//! The thresholds of `noise` and `load`.

use flamestore_compare::{Comparer, Setting, Side};
use flamestore_model::QuantityKind;
use flamestore_report::RowKind;

use super::{causes, many};
use crate::by_hand::{SETTING, compare, row, tree};

/// Returns 40 stacks. On the right side, every other one is larger by `factor`, and the others are smaller by it.
fn scattered(samples: f64, factor: f64) -> String {
    many(40, |n| format!("m;f{n} {:.0}", if n % 2 == 0 { samples * factor } else { samples / factor }))
}

/// Returns the kind of a job with these samples in each slice, beside 40 steady functions.
fn kind_of_job(baseline: &[u32], right: &[u32]) -> RowKind {
    let mut comparer = Comparer::new(QuantityKind::Rate, usize::MAX);
    for (side, slices) in [(Side::Left, baseline), (Side::Right, right)] {
        for job in slices {
            comparer.add_slice(side, &tree(&format!("m;job {job}, {}", many(40, |n| format!("t{n} 1000")))), 10.0);
        }
    }
    let profiled = [baseline, right].map(|slices| 10.0 * slices.len() as f64);
    row(&comparer.finish(Setting { profiled, ..SETTING }), "job").kind
}

#[test]
fn stacks_with_one_sample_do_not_raise_the_threshold() {
    let stacks = |job: u32| format!("m;job {job}, m;a 9000, m;b 9000, {}", many(3000, |n| format!("m;rare{n} 1")));
    assert_eq!(causes(&compare(&stacks(1000), &stacks(1200))), ["job"]);
}

#[test]
fn a_gross_growth_in_one_instance_is_a_cause_if_it_is_large() {
    let kind = |job: u32| {
        let stacks = |job: u32, rest: u32| tree(&format!("m;job {job}, {}", many(4, |n| format!("t{n} {rest}"))));
        let mut comparer = Comparer::new(QuantityKind::Rate, usize::MAX);
        for (side, jobs) in [(Side::Left, [20, 100, 180]), (Side::Right, [100, 100, job])] {
            comparer.add_slice(side, &stacks(jobs.iter().sum(), 7500), 30.0);
            jobs.into_iter().for_each(|job| comparer.add_instance(side, &stacks(job, 2500), 10.0));
        }
        row(&comparer.finish(Setting { profiled: [30.0; 2], instances: [3.0; 2], ..SETTING }), "job").kind
    };
    assert_eq!([1000, 3100].map(kind), [RowKind::Noise, RowKind::Slower]);
}

#[test]
fn a_function_that_doubles_among_stacks_that_scatter_more_is_noise() {
    let comparison = compare(&(scattered(200.0, 1.0) + ", m;job 1000"), &(scattered(200.0, 2.0) + ", m;job 2500"));
    assert_eq!(row(&comparison, "job").kind, RowKind::Noise);
}

#[test]
fn measured_variation_counts_with_a_margin() {
    let kind = |job: u32| kind_of_job(&[800, 1200, 800, 1200, 800, 1200], &[job; 6]);
    assert_eq!([1330, 1450].map(kind), [RowKind::Noise, RowKind::Slower]);
}

#[test]
fn two_slices_of_a_function_count_less_than_the_steady_others() {
    assert_eq!(kind_of_job(&[700, 1300], &[2200; 2]), RowKind::Slower);
    assert_eq!(kind_of_job(&[700, 1300], &[1500; 2]), RowKind::Noise);
}

#[test]
fn only_the_largest_stacks_show_the_scatter() {
    let stacks = |factor: f64| {
        let large = many(200, |n| format!("m;f{n} {:.0}", if n % 2 == 0 { 2000.0 * factor } else { 2000.0 / factor }));
        format!("{large}, {}", many(1000, |n| format!("t;small{n} 13")))
    };
    assert!(compare(&stacks(1.0), &stacks(1.3)).explanation.causes.is_empty());
}

#[test]
fn a_few_stacks_show_no_scatter() {
    let has_causes = |count: usize| {
        let stacks = |samples: [u32; 2]| many(count, |n| format!("f{n} {}", samples[n % 2]));
        !causes(&compare(&stacks([1000, 1000]), &stacks([1500, 500]))).is_empty()
    };
    assert_eq!([20, 40].map(has_causes), [true, false]);
}

#[test]
fn without_instances_the_scatter_of_many_stacks_does_not_average_out() {
    let stacks = |scatter: f64, growth: f64| {
        let samples = |n: usize| if n.is_multiple_of(2) { 1000.0 * scatter } else { 1000.0 / scatter };
        let job = many(100, |n| format!("job;f{n} {:.0}", growth * samples(n)));
        format!("{job}, {}", many(100, |n| format!("t{n} {:.0}", samples(n))))
    };
    let kind = |growth: f64| row(&compare(&stacks(1.0, 1.0), &stacks(1.1, growth)), "job").kind;
    assert_eq!([1.25, 2.0].map(kind), [RowKind::Noise, RowKind::Slower]);
}

#[test]
fn a_rare_new_stack_is_noise_among_stacks_that_scatter() {
    let found = |new: u32| {
        let after = format!("{}, m;new {new}", scattered(10_000.0, 1.3));
        compare(&scattered(10_000.0, 1.0), &after).explanation.causes.len()
    };
    assert_eq!([400, 16_000].map(found), [0, 1]);
}

#[test]
fn small_stacks_vote_on_load_in_groups() {
    let before = many(30, |n| format!("t{n} 60"));
    let after = many(30, |n| format!("t{n} {}", if n % 3 == 2 { 78 } else { 60 }));
    assert!(compare(&before, &after).common > 0.09);
}

#[test]
fn a_third_of_the_stacks_that_grew_within_their_scatter_are_no_load() {
    let before = many(60, |n| format!("t{n} 1000"));
    let after = many(60, |n| format!("t{n} {}", [1200, 800][n % 2] * if n < 20 { 5 } else { 3 } / 3));
    let comparison = compare(&before, &after);
    assert!(comparison.change > Some(0.2) && comparison.explanation.causes.is_empty());
    assert_eq!(comparison.common, 0.0);
}

#[test]
fn the_rest_shows_no_load_if_causes_have_nearly_all_of_the_baseline() {
    let common = |gone: u32| compare(&format!("m;gone {gone}, m;a 500, m;b 500"), "m;a 1000, m;b 1000").common;
    assert_eq!([1000, 9000].map(common), [1.0, 0.0]);
}

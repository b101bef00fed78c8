//! The cases that the comments of the thresholds name, each with a history on both sides of its threshold.

mod amounts;
mod leaks;
mod steps;
mod versions;

use flamestore_detect::Method;

use crate::generator::{DAY, HOUR};
use crate::service::SHARES;
use crate::situations::{FIRST_NEW, heap, plan, three_pods, with_episodes};

#[test]
fn only_a_large_change_is_reported_during_the_warm_up() {
    let findings = |cost: f64, age: usize| {
        let service = three_pods(|plan, [function, _]| plan.add_work(function, 3, cost).1.builds = 1..2);
        service.detect(0..2 * HOUR + age).regressions.len()
    };
    assert_eq!([findings(0.1, 2), findings(0.1, 10), findings(0.02, 10), findings(0.02, 30)], [0, 1, 0, 1]);
}

#[test]
fn a_canary_that_needs_a_sixth_more_in_all_functions_may_only_have_an_older_node() {
    let findings = |load: f64| {
        let mut service = three_pods(|plan, _| plan.roll_out(1, 2 * HOUR, 0, 0..1));
        service.machines[FIRST_NEW].0 = load;
        service.detect(0..3 * HOUR).regressions.len()
    };
    assert_eq!([1.17, 1.3].map(findings), [0, 1]);
}

#[test]
fn a_step_is_a_regression_after_an_hour_and_not_after_half_an_hour() {
    let service = three_pods(|plan, [function, _]| {
        plan.roll_out(0, 0, 0, 0..0);
        plan.add_work(function, 3, 0.1).1.times[0].start = 3 * HOUR;
    });
    assert_eq!([30, 60].map(|age| service.detect(0..3 * HOUR + age).regressions.len()), [0, 1]);
}

#[test]
fn a_job_of_two_hours_is_no_regression_once_it_has_ended_and_one_of_five_is() {
    let findings = |hours: usize| {
        let (mut plan, function) = plan(DAY);
        plan.add_work(function, 3, 0.1).1.times[0] = 9 * HOUR..(9 + hours) * HOUR;
        plan.finish().detect(0..DAY).regressions.len()
    };
    assert_eq!([2, 5].map(findings), [0, 1]);
}

#[test]
fn an_episode_must_be_large_and_last() {
    let notices = |cost: f64, minutes: usize| {
        let (service, _) = with_episodes(4 * HOUR, cost, SHARES, Vec::from([2 * HOUR..2 * HOUR + minutes; 1]));
        service.detect(0..4 * HOUR).notices.len()
    };
    assert_eq!([notices(0.04, 25), notices(0.5, 5), notices(0.5, 25)], [0, 0, 1]);
}

#[test]
fn longer_waiting_must_add_a_tenth_of_a_thread() {
    let findings = |threads: f64| {
        let (service, _) = with_episodes(4 * HOUR, threads, Method::Waiting, Vec::from([2 * HOUR..3 * HOUR; 1]));
        service.detect(0..4 * HOUR).regressions.len()
    };
    assert_eq!([0.02, 0.2].map(findings), [0, 1]);
}

#[test]
fn a_slow_leak_needs_a_life_of_two_hours() {
    let (service, _) = heap(|hours| 0.1 * hours, |plan| plan.daily_load = 0.0);
    assert_eq!([90, 3 * HOUR].map(|age| service.detect(0..age).regressions.len()), [0, 1]);
}

#[test]
fn a_leak_must_add_a_twentieth_to_its_process() {
    let findings = |by_age| heap(by_age, |plan| plan.daily_load = 0.0).0.detect(0..DAY).regressions.len();
    assert_eq!([findings(|hours| 0.0015 * hours), findings(|hours| 0.004 * hours)], [0, 1]);
}

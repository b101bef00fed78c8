//! Histories of a JVM: its slow warm-up, and a heap that keeps its garbage.

use std::convert::Infallible;

use flamestore_detect::Detection;
use flamestore_model::senders::WarmUp;

use crate::generator::{ALL, HOUR, Plan};
use crate::script::{Script, Stacks, minute};
use crate::service::{SHARES, Service};
use crate::situations::{heap, plan};

const DEPLOYED: usize = HOUR;

/// Returns a JVM whose new version has more work in one function, depending on the hours since its start.
fn deployed(added: fn(f64) -> f64) -> Service {
    let (mut plan, function) = plan(2 * HOUR);
    let (_, work) = plan.add_work(function, 3, 1.0);
    work.builds = 1..2;
    work.by_age = Some(added);
    plan.roll_out(1, DEPLOYED, 0, ALL);
    let mut service = Plan { pods: 2, daily_load: 0.0, mix: 0.0, ..plan }.finish();
    // With equal machines and a constant load, the added work is the whole change.
    service.machines.iter_mut().for_each(|(load, _)| *load = 1.0);
    Service { warm_up: WarmUp::Slow, ..service }
}

fn at_age(service: &Service, minutes: usize) -> Detection<Infallible> {
    service.detect(DEPLOYED - 10..DEPLOYED + minutes)
}

#[test]
fn work_that_ends_with_the_warm_up_is_no_finding_at_any_age() {
    let service = deployed(|hours| if hours < 0.25 { 0.3 } else { 0.0 });
    for age in [6, 19, 21, 29] {
        let detection = at_age(&service, age);
        assert_eq!((detection.regressions, detection.notices), (vec![], vec![]), "minute {age}");
    }
    assert_eq!(at_age(&Service { warm_up: WarmUp::Quick, ..service }, 6).regressions.len(), 1);
}

#[test]
fn the_size_of_a_regression_is_that_after_the_warm_up() {
    let found = at_age(&deployed(|hours| if hours < 0.25 { 0.4 } else { 0.1 }), 30).regressions;
    let [found] = &found[..] else { panic!("{found:#?}") };
    for size in [found.change, found.measured.unwrap().change] {
        assert!((size / 0.1 - 1.0).abs() < 0.2, "{found:#?}");
    }
}

#[test]
fn only_a_gross_cause_is_reported_during_the_warm_up() {
    let findings = |service: Service| [6, 20].map(|age| at_age(&service, age).regressions.len());
    assert_eq!([findings(deployed(|_| 0.3)), findings(deployed(|_| 0.8))], [[0, 1], [1, 1]]);
}

/// Returns the stacks of a JVM at some age. A cold one interprets `my.cart`, so that the compiled function appears only later.
fn jvm_stacks(age: usize, cart: f64) -> Stacks {
    if age < 15 {
        Stacks::usual(0.9).with("my.cart;Interpreter", 0.01).with("my.load", 0.4)
    } else {
        Stacks::usual(0.9).with("my.cart", cart)
    }
}

/// Returns the findings and the young steps of pods that are replaced in the minute 180, each with its start and its percent.
fn after_replacement(version: &str, end: usize, cart: impl Fn(usize) -> f64) -> Vec<(usize, f64)> {
    let old = Script::new(SHARES).pods(2, "1", 0..180, |at| jvm_stacks(at, cart(at)));
    let Detection { regressions, notices, young, .. } =
        old.pods(2, version, 180..end, |at| jvm_stacks(at - 180, cart(at))).detect_in_jvm();
    let all = [regressions, notices, young].concat();
    all.iter().map(|found| (minute(found.since_ms), (100.0 * found.change).round())).collect()
}

#[test]
fn neither_the_start_nor_the_end_of_a_warm_up_is_a_step() {
    for version in ["1", "2"] {
        for end in [205, 225, 270] {
            assert_eq!(after_replacement(version, end, |_| 0.1), [], "version {version} until {end}");
            let slower = |at| if at < 180 { 0.1 } else { 0.3 };
            assert_eq!(after_replacement(version, end, slower), [(180, 20.0)], "version {version} until {end}");
        }
    }
}

#[test]
fn a_later_warm_up_does_not_end_a_step() {
    assert_eq!(after_replacement("1", 193, |at| if at < 90 { 0.1 } else { 0.3 }), [(90, 20.0)]);
}

#[test]
fn a_step_next_to_a_warm_up_is_found() {
    for start in [175, 200, 210] {
        let found = after_replacement("1", 300, |at| if at < start { 0.1 } else { 0.3 });
        assert!(matches!(found[..], [(since, 20.0)] if since.abs_diff(start) <= 5), "{start}: {found:?}");
    }
}

/// Returns a heap of 1 GB, to which one function of the new version adds some GB.
fn deployed_heap(held: fn(f64) -> f64) -> Service {
    let (service, _) = heap(held, |plan| {
        plan.pods = 2;
        plan.daily_load = 0.0;
        plan.extras[0].builds = 1..2;
        plan.roll_out(1, DEPLOYED, 0, ALL);
    });
    Service { keeps_garbage: true, may_restart: false, ..service }
}

fn regressions_and_notices(service: &Service, age: usize) -> [usize; 2] {
    let detection = at_age(service, age);
    [detection.regressions.len(), detection.notices.len()]
}

#[test]
fn the_garbage_of_a_full_cache_is_a_notice_until_two_collections_have_freed_it() {
    let service = deployed_heap(|hours| 2.0 * (hours % 0.625));
    assert_eq!([30, 140].map(|age| regressions_and_notices(&service, age)), [[0, 1], [0, 0]]);
    assert_eq!(regressions_and_notices(&Service { keeps_garbage: false, ..service }, 30), [1, 0]);
}

#[test]
fn a_leak_below_garbage_has_the_growth_of_its_floors() {
    let found = at_age(&deployed_heap(|hours| hours + 4.0 * (hours % 0.25)), 70).regressions;
    let [found] = &found[..] else { panic!("{found:#?}") };
    assert_eq!(found.version.as_deref(), Some("1.1"));
    assert!((found.leak().unwrap().growth_per_hour / 1e9 - 1.0).abs() < 0.2, "{found:#?}");
}

#[test]
fn a_leak_without_garbage_is_a_notice_at_first_and_a_regression_after_two_hours() {
    let service = deployed_heap(|hours| 2.0 * hours);
    assert_eq!([30, 2 * HOUR].map(|age| regressions_and_notices(&service, age)), [[0, 1], [1, 0]]);
}

#[test]
#[ignore = "long: takes over ten seconds"]
fn a_leak_that_comes_back_in_the_next_process_is_a_regression() {
    let (service, _) = heap(
        |hours| 2.0 * hours,
        |plan| {
            plan.pods = 2;
            plan.extras[0].builds = 1..2;
            [0, 40].into_iter().for_each(|age| plan.roll_out(1, DEPLOYED + age, 0, ALL));
        },
    );
    let service = Service { keeps_garbage: true, may_restart: false, ..service };
    assert_eq!([35, 75].map(|age| regressions_and_notices(&service, age)), [[0, 1], [1, 0]]);
}

//! Versions whose growth is spread over many functions.

use flamestore_detect::{Recheck, recheck};

use crate::generator::HOUR;
use crate::script::{Script, Stacks};
use crate::service::{SHARES, now};

const DEPLOY: usize = 2 * HOUR;
const END: usize = 3 * HOUR;

/// Returns a core in 30 handlers. Every third one has gained a part of its cost, each a little differently.
fn handlers(load: f64, gain: f64) -> Stacks {
    (0..30).fold(Stacks::default(), |all, number| {
        let factor = if number % 3 == 0 { 1.0 + gain * (0.82 + f64::from(number) / 75.0) } else { 1.0 };
        all.with(&format!("my.handler{number}"), load * factor * (0.971 + 0.002 * f64::from(number)) / 30.0)
    })
}

fn beside_old_pods() -> Script {
    Script::new(SHARES).pods(4, "1", 0..END, |_| handlers(1.0, 0.0))
}

fn canary(load: f64, gain: f64) -> Script {
    beside_old_pods().pods(2, "2", DEPLOY..END, |_| handlers(load, gain))
}

#[test]
fn a_spread_growth_in_one_new_pod_may_be_that_of_its_node() {
    let alone = || beside_old_pods().pods(1, "2", DEPLOY..END, |_| handlers(1.0, 0.54));
    assert_eq!(alone().detect().regressions, []);
    let detection = alone().pods(1, "2", DEPLOY..END, |_| handlers(1.0, 0.18)).detect();
    assert_eq!(detection.regressions, []);
    assert_eq!(detection.unexplained[0].measured.unwrap().at_equal_load, None);
}

#[test]
fn a_canary_with_a_spread_growth_is_a_regression_from_a_tenth() {
    let slower = canary(1.0, 0.39);
    let found = slower.detect().regressions;
    let [found] = &found[..] else { panic!("{found:#?}") };
    assert_eq!((&*found.function, (100.0 * found.change).round()), ("(all functions)", 13.0));
    assert_eq!(now(recheck(&slower, slower.measure(), found, slower.end_ms())), Recheck::Holds);

    for (load, gain, case) in [
        (1.13, 0.0, "a slower machine"),
        (1.05, 0.24, "a slower machine with a small growth"),
        (0.9, 0.39, "another mix of requests at the same cost"),
    ] {
        assert_eq!(canary(load, gain).detect().regressions, [], "{case}");
    }
}

#[test]
fn without_a_canary_a_spread_growth_is_left_to_the_counts_of_requests() {
    let spread_percent = |load: f64, gain: f64| {
        let old = Script::new(SHARES).pods(3, "1", 0..DEPLOY, |_| handlers(1.0, 0.0));
        let detection = old.pods(3, "2", DEPLOY..END, |_| handlers(load, gain)).detect();
        assert_eq!(detection.regressions, []);
        detection.unexplained[0].measured.unwrap().at_equal_load.map(|change| (100.0 * change).round())
    };
    assert_eq!([spread_percent(1.0, 0.39), spread_percent(1.13, 0.0)], [Some(13.0), None]);
}

#[test]
fn a_small_cause_does_not_hide_the_growth_of_the_library_around_it() {
    let stacks = |factor: f64, new: f64| {
        let library = (0..20).map(|number| format!("my.list;lib.find;lib.f{number}"));
        let all = library.fold(Stacks::usual(0.07), |all, stack| all.with(&stack, 0.0015 * factor));
        all.with("my.list;lib.find;lib.matches", new)
    };
    let old = Script::new(SHARES).pods(2, "1", 0..DEPLOY, |_| stacks(1.0, 0.0));
    let found = old.pods(2, "2", DEPLOY..END, |_| stacks(1.3, 0.004)).detect().regressions;
    let percents = Vec::from_iter(found.iter().map(|one| (one.place(), (100.0 * one.change).round())));
    assert_eq!(percents.iter().map(|(_, percent)| percent).sum::<f64>(), 13.0, "{percents:?}");
    assert!(percents.iter().all(|(place, _)| *place == "my.list"), "{percents:?}");
}

#[test]
fn a_new_function_does_not_hide_the_rewritten_one_around_it() {
    // Forty small functions replace forty others, and cost more. None of them is large enough for a cause.
    let stacks = |package: &str, cost: f64, new: f64| {
        let library = (0..40).map(|number| format!("my.list;lib.find;{package}.f{number}"));
        let all = library.fold(Stacks::usual(0.8), |all, stack| all.with(&stack, cost / 40.0));
        all.with("my.list;lib.matches", new)
    };
    let old = Script::new(SHARES).pods(2, "1", 0..DEPLOY, |_| stacks("old", 0.2, 0.0));
    let found = old.pods(2, "2", DEPLOY..END, |_| stacks("new", 0.33, 0.02)).detect().regressions;
    assert_eq!((100.0 * found.iter().map(|one| one.change).sum::<f64>()).round(), 15.0, "{found:#?}");
}

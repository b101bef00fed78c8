//! The thresholds of a share that rises without a deploy.

use flamestore_detect::{Recheck, Sufficiency, recheck};

use crate::generator::{DAY, HOUR};
use crate::script::{Script, Stacks, minute, within};
use crate::service::{SHARES, now};

/// Returns a pod in which `my.cart` has a share in each minute, beside one core of other work.
fn with_share(minutes: usize, share: impl Fn(usize) -> f64) -> Script {
    Script::new(SHARES).pods(1, "1", 0..minutes, |at| Stacks::usual(1.0).with("my.cart", share(at) / (1.0 - share(at))))
}

#[test]
fn a_step_at_9_17_is_found_at_9_15_and_its_sides_leave_out_the_minutes_around_that() {
    let found = with_share(DAY, |at| within(9 * HOUR + 17..DAY, at, 0.2, 0.1)).only();
    let times = [found.scopes.before.until_ms, found.since_ms, found.scopes.after.from_ms];
    assert_eq!(times.map(|time_ms| minute(time_ms) - 9 * HOUR), [10, 15, 20]);
}

#[test]
fn a_rise_from_10_to_20_percent_has_ended_at_13_and_not_at_15() {
    let has_ended = |later: f64| {
        let share = |at| within(3 * HOUR..9 * HOUR, at, 0.2, within(0..3 * HOUR, at, 0.1, later));
        with_share(12 * HOUR, share).only().ended_ms.is_some()
    };
    assert_eq!([0.13, 0.15].map(has_ended), [true, false]);
}

#[test]
fn a_quarter_of_an_hour_at_the_old_share_ends_only_a_clear_rise() {
    let state = |risen: f64| {
        let share = |at| within(2 * HOUR..4 * HOUR, at, risen, 0.2);
        let later = with_share(4 * HOUR + 15, share);
        now(recheck(&later, later.measure(), &with_share(4 * HOUR, share).only(), later.end_ms()))
    };
    assert_eq!([0.23, 0.28, 0.32].map(state), [Recheck::Unknown, Recheck::Unknown, Recheck::Ended]);
}

#[test]
fn a_rise_that_only_the_first_minutes_of_a_version_had_ends_even_if_it_is_small() {
    let until = |age: usize, early_minutes: usize| {
        let with_cart = |cost: f64| Stacks::usual(0.8).with("my.cart", cost);
        let new = |at| with_cart(within(2 * HOUR..2 * HOUR + early_minutes, at, 0.26, 0.21));
        Script::new(SHARES).pods(3, "1", 0..2 * HOUR, |_| with_cart(0.2)).pods(3, "2", 2 * HOUR..2 * HOUR + age, new)
    };
    let state = |early_minutes: usize, age: usize| {
        let later = until(age, early_minutes);
        now(recheck(&later, later.measure(), &until(early_minutes, early_minutes).only(), later.end_ms()))
    };
    assert_eq!([state(8, 23), state(40, 55)], [Recheck::Ended, Recheck::Holds]);
    // After the first hour, the side is only short because no analysis has renewed it.
    assert_eq!([state(8, 55), state(8, 65)], [Recheck::Ended, Recheck::Holds]);
}

#[test]
fn a_smaller_second_step_or_restart_is_found_beside_the_first() {
    // An instance goes from 1 to 1.3 cores, and then to 1.43.
    let stacks = |at: usize| Stacks::usual(0.9).with("my.cart", [0.1, 0.4, 0.53][at / (5 * HOUR)]);
    let running = Script::new(SHARES).pods(3, "1", 0..15 * HOUR, stacks);
    let lives = [0, 5, 10].map(|hour| hour * HOUR..(hour + 5) * HOUR);
    let restarted = lives.into_iter().fold(Script::new(SHARES), |all, life| all.pods(3, "1", life, stacks));
    for script in [running, restarted] {
        let percents = script.findings().into_iter().map(|found| (100.0 * found.change).round());
        assert_eq!(Vec::from_iter(percents), [30.0, 10.0]);
    }
}

#[test]
fn a_service_with_less_than_two_seconds_of_cpu_time_in_an_hour_is_not_judged() {
    let sufficiency = |seconds: f64| {
        let stacks = |_| Stacks::default().with("my.list", seconds / 3600.0);
        Script::new(SHARES).pods(1, "1", 0..2 * DAY, stacks).detect().sufficiency
    };
    assert_eq!([1.5, 2.5].map(sufficiency), [Sufficiency::TooFewSamples, Sufficiency::Enough]);
}

#[test]
fn a_side_grows_from_half_an_hour_to_four_hours_until_it_has_100_000_samples() {
    let minutes = |cores: f64| {
        let stacks = |at| Stacks::usual(cores).with("my.cart", cores * within(0..6 * HOUR, at, 0.1, 0.3));
        let side = Script::new(SHARES).pods(1, "1", 0..12 * HOUR, stacks).only().scopes.before;
        minute(side.until_ms) - minute(side.from_ms)
    };
    // 0.17 cores and a tenth more have 1,122 samples in a minute, and 100,980 in 90.
    assert_eq!([2.0, 0.17, 0.01].map(minutes), [30, 90, 240]);
}

#[test]
fn a_renamed_package_hides_no_step_at_another_time() {
    let stacks = |at: usize| {
        let package = if at < HOUR { "old" } else { "new" };
        let cart = Stacks::default().with("my.cart", within(0..2 * HOUR + 30, at, 0.2, 0.26));
        (0..45).fold(cart, |all, number| {
            all.with(&format!("my.list;{package}.f{number}"), 0.03 + 0.000_2 * f64::from(number))
        })
    };
    assert_eq!(Script::new(SHARES).pods(1, "1", 0..4 * HOUR, stacks).found(), "my.cart");
}

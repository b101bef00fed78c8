//! The thresholds of waiting, of episodes and of a creep.

use flamestore_detect::{Evidence, Method, Recheck, recheck};

use crate::generator::{DAY, HOUR};
use crate::script::{Script, Stacks, minute, ms, within};
use crate::service::{SHARES, now};

/// Returns three hours of a pod in which a lock has one waiting thread, and from 2:00 on a multiple for some minutes.
fn lock(factor: f64, minutes: usize, other_threads: f64) -> Script {
    Script::new(Method::Locks).pods(1, "1", 0..3 * HOUR, |at| {
        Stacks::usual(other_threads).with("my.save;lock", within(2 * HOUR..2 * HOUR + minutes, at, factor, 1.0))
    })
}

#[test]
fn four_times_the_collisions_at_a_lock_can_be_twice_the_traffic() {
    assert_eq!([4.0, 6.0].map(|factor| lock(factor, HOUR, 0.0).found()), ["", "my.save"]);
}

#[test]
fn a_stall_of_four_minutes_is_no_finding() {
    assert_eq!([4, 8].map(|minutes| lock(10.0, minutes, 0.0).found()), ["", "my.save"]);
}

#[test]
fn five_times_the_waiting_shows_in_the_total_if_it_was_an_eighth_of_that() {
    assert_eq!([7.0, 11.0].map(|others| lock(5.1, HOUR, others).found()), ["my.save", ""]);
}

#[test]
fn waiting_has_ended_below_a_quarter_of_its_rise() {
    let state = |threads: f64| {
        let waiting = |at| within(HOUR..2 * HOUR, at, 9.0, within(0..HOUR, at, 1.0, threads));
        let until =
            |end| Script::new(Method::Locks).pods(1, "1", 0..end, |at| Stacks::default().with("my.save", waiting(at)));
        let later = until(3 * HOUR);
        now(recheck(&later, later.measure(), &until(2 * HOUR).only(), later.end_ms()))
    };
    assert_eq!([2.5, 4.0].map(state), [Recheck::Ended, Recheck::Holds]);
}

#[test]
fn one_slow_call_of_three_shows_in_its_handler_and_one_of_six_does_not() {
    let found = |calls: f64| {
        let stacks = |at| {
            let slow = within(2 * HOUR..3 * HOUR, at, 5.1, 1.0);
            Stacks::usual(1.0)
                .with("my.cart;query", slow)
                .with("my.cart;fetch", calls - 1.0)
                .with("my.list;query", 20.0)
        };
        Script::new(Method::Waiting).pods(1, "1", 0..3 * HOUR, stacks).found()
    };
    assert_eq!([3.0, 6.0].map(found), ["my.cart", ""]);
}

#[test]
fn a_new_loop_sleeps_if_it_waits_with_whole_threads() {
    let found = |threads: f64| {
        let stacks =
            |at| Stacks::usual(1.0).with_thread("my.refresh;sleep", within(2 * HOUR..3 * HOUR, at, threads, 0.0));
        Script::new(Method::Waiting).pods(1, "1", 0..3 * HOUR, stacks).found()
    };
    assert_eq!([1.98, 1.6].map(found), ["", "my.refresh"]);
}

#[test]
fn waiting_that_begins_within_a_quarter_of_an_hour_of_a_deploy_has_its_version() {
    let version = |delay: usize| {
        let stacks = |at| Stacks::usual(1.0).with("my.cart;query", within(2 * HOUR + delay..DAY, at, 2.0, 0.1));
        Script::new(Method::Waiting)
            .pods(1, "1", 0..2 * HOUR, stacks)
            .pods(1, "2", 2 * HOUR..4 * HOUR, stacks)
            .only()
            .version
    };
    assert_eq!([12, 20].map(version), [Some("2".to_owned()), None]);
}

#[test]
fn an_episode_that_starts_just_before_a_cell_has_its_own_start() {
    // Two days have cells of an hour.
    let start = DAY + 9 * HOUR + 55;
    let stacks =
        |at| Stacks::default().with("my.list", 1.0).with("my.cart", within(start..start + HOUR, at, 1.5, 0.25));
    let found = Script::new(Method::Waiting).pods(1, "1", 0..2 * DAY, stacks).only();
    assert_eq!(found.since_ms, ms(start), "minute {}", minute(found.since_ms));
}

#[test]
fn a_handler_that_goes_from_30_to_45_percent_for_a_while_has_another_mix_of_requests() {
    let found = |usual: f64| {
        let stacks = |at| {
            let share = within(2 * HOUR..2 * HOUR + 25, at, 0.45, usual);
            Stacks::usual(1.0).with("my.cart", share / (1.0 - share))
        };
        Script::new(SHARES).pods(1, "1", 0..4 * HOUR, stacks).found()
    };
    assert_eq!([0.3, 0.18, 0.13].map(found), ["", "", "my.cart"]);
}

#[test]
fn a_creep_needs_four_days() {
    let creeps = |days: usize| {
        let stacks =
            |at| Stacks::default().with("my.list", 1.0).with("my.query", 0.02 + 0.3 * at as f64 / (days * DAY) as f64);
        let notices = Script::new(SHARES).pods(1, "1", 0..days * DAY, stacks).detect().notices;
        notices.iter().filter(|notice| notice.evidence == Evidence::Creep).count()
    };
    assert_eq!([3, 4].map(creeps), [0, 1]);
}

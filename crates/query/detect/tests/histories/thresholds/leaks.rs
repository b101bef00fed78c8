//! The thresholds of leaks, and of the list of growth.

use flamestore_detect::{Method, PreCheck, growth_report};

use crate::generator::{DAY, HOUR};
use crate::script::{Script, Stacks, ms, within};
use crate::service::now;

/// Returns a heap of some MiB, and the MiB that have leaked beside it.
fn heap(rest: f64, leaked: f64) -> Stacks {
    Stacks::default().with("my.load", rest).with("my.keep", leaked)
}

/// Returns one process in which `my.keep` gains some MiB evenly over its life.
fn leaking(minutes: usize, rest: f64, gain: f64) -> Script {
    Script::new(Method::Growth).pods(1, "1", 0..minutes, |at| heap(rest, gain * at as f64 / minutes as f64))
}

fn has_steady_row(script: &Script) -> bool {
    let growth = now(growth_report(script, script.measure(), ms(0), script.end_ms()));
    growth.report.rows.iter().any(|row| row.is_steady)
}

#[test]
fn a_leak_needs_twenty_samples_of_the_heap() {
    assert_eq!([8.0, 13.0].map(|gain| leaking(6 * HOUR, 50.0, gain).found()), ["", "my.keep"]);
}

#[test]
fn twenty_mib_more_in_a_heap_of_one_gib_are_only_a_row_of_the_list() {
    let script = leaking(6 * HOUR, 1024.0, 20.0);
    assert!(has_steady_row(&script) && script.found().is_empty());
}

#[test]
fn a_row_of_the_list_needs_seven_minutes_and_half_a_percent() {
    assert_eq!([6, 8].map(|minutes| has_steady_row(&leaking(minutes, 100.0, 30.0))), [false, true]);
    assert_eq!([40.0, 65.0].map(|gain| has_steady_row(&leaking(HOUR, 10_000.0, gain))), [false, true]);
}

#[test]
fn a_fast_leak_needs_a_life_of_25_minutes() {
    assert_eq!([18, 30].map(|minutes| leaking(minutes, 100.0, 500.0).found()), ["", "my.keep"]);
}

#[test]
fn a_leak_that_shows_only_in_the_end_of_a_life_must_begin_after_three_cells_of_that() {
    // An early step hides it in the whole life. The end starts at 12:00, and has cells of 24 minutes.
    let found = |flat_cells: usize| {
        let leaked = |at: usize| 0.2 * at.saturating_sub(12 * HOUR + 24 * flat_cells) as f64;
        let stacks = |at| heap(500.0, within(0..2 * HOUR, at, 10.0, 150.0) + leaked(at));
        Script::new(Method::Growth).pods(1, "1", 0..20 * HOUR, stacks).found()
    };
    assert_eq!([2, 3].map(found), ["", "my.keep"]);
}

#[test]
fn the_list_of_a_week_has_the_leak_of_a_process_that_restarts_every_40_minutes() {
    let stacks = |at: usize| heap(100.0, (at % 40) as f64);
    assert!(has_steady_row(&Script::new(Method::Growth).pods(1, "1", 0..7 * DAY, stacks)));
}

#[test]
fn a_pod_with_less_than_30_percent_of_the_pace_does_not_have_the_leak() {
    let affected = |pace: f64| {
        let stacks = |at: usize| heap(1000.0, pace * 100.0 * at as f64 / (6 * HOUR) as f64);
        leaking(6 * HOUR, 1000.0, 100.0).pods(1, "1", 0..6 * HOUR, stacks).only().instances.affected
    };
    assert_eq!([0.22, 0.38].map(affected), [1, 2]);
}

/// Returns the minutes at which the pre-check asks for an analysis, after one at minute 15.
fn asked(script: &Script, until: usize) -> Vec<usize> {
    let state = serde_json::json!({"seenMs": ms(15), "analysedMs": ms(15)});
    let mut check: PreCheck = serde_json::from_value(state).unwrap();
    (20..until).step_by(5).filter(|at| now(check.advance(script, script.measure(), ms(*at)))).collect()
}

#[test]
fn slow_growth_asks_for_an_analysis_at_a_tenth_and_at_most_every_two_hours() {
    let asked_at = |percent_in_hour: f64| asked(&leaking(5 * HOUR, 100.0, 5.0 * percent_in_hour), 5 * HOUR);
    assert_eq!(asked_at(2.0), [0; 0]);
    // At minute 20, the level is 100.8. It is a tenth higher 121 minutes later.
    assert_eq!(asked_at(5.0)[0], 145);
    assert_eq!(asked_at(15.0), [135, 255]);
}

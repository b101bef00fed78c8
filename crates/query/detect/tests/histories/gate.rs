//! The states in which a service is not judged, so that a gate waits.

use flamestore_detect::{Sufficiency, detect};

use crate::generator::HOUR;
use crate::script::{MAX_BYTES, Script, Stacks, ms, within};
use crate::service::{MINUTE_MS, SHARES, now};

#[test]
fn a_service_with_one_sample_a_minute_lacks_samples_and_not_time() {
    let sufficiency = |deploys: &[usize]| {
        let mut script = Script::new(SHARES);
        for (version, life) in deploys.windows(2).enumerate() {
            let stacks = |_| Stacks::default().with("my.list", 1.0 / 6_000.0);
            script = script.pods(1, &version.to_string(), life[0]..life[1], stacks);
        }
        script.detect().sufficiency
    };
    assert_eq!(sufficiency(&[0, 40, 60]), Sufficiency::TooFewSamples);
    // The deploy before had four hours on each side, and so enough samples.
    for age in [20, HOUR] {
        assert_eq!(sufficiency(&[0, 5 * HOUR, 10 * HOUR, 10 * HOUR + age]), Sufficiency::TooFewSamples, "{age}");
    }
}

#[test]
fn a_canary_with_too_few_samples_is_not_judged_at_any_age() {
    let sufficiency = |age: usize, samples_a_minute: f64, earlier_cart: f64| {
        let end = 5 * HOUR + age;
        let old = |at| Stacks::usual(0.9).with("my.cart", within(0..2 * HOUR, at, earlier_cart, 0.3));
        let canary = |_| Stacks::default().with("my.handler1", samples_a_minute / 6_000.0);
        Script::new(SHARES).pods(2, "1", 0..end, old).pods(1, "2", 5 * HOUR..end, canary).detect().sufficiency
    };
    assert_eq!(sufficiency(30, 1.0, 0.3), Sufficiency::YoungDeploy);
    assert_eq!(sufficiency(HOUR, 1.0, 0.3), Sufficiency::IdleDeploy);
    assert_eq!(sufficiency(HOUR, 1.0, 0.1), Sufficiency::IdleDeploy, "beside an earlier regression");
    assert_eq!(sufficiency(HOUR, 4.0, 0.3), Sufficiency::Enough);
}

#[test]
fn a_deploy_and_a_restart_have_an_age_unless_they_are_a_rollback_or_have_stopped() {
    let minutes = |versions: &[&str]| {
        let mut script = Script::new(SHARES);
        for (at, version) in versions.iter().enumerate() {
            let length = if at + 1 == versions.len() { 7 } else { HOUR };
            script = script.pods(2, version, at * HOUR..at * HOUR + length, |_| Stacks::usual(1.0));
        }
        script.detect().deploy_age_ms.map(|age_ms| age_ms / MINUTE_MS)
    };
    let stopped =
        Script::new(SHARES)
            .pods(2, "1", 0..HOUR, |_| Stacks::usual(1.0))
            .pods(2, "2", HOUR..HOUR + 7, |_| Stacks::usual(1.0));
    assert_eq!(now(detect(&stopped, stopped.measure(), ms(0), ms(2 * HOUR), MAX_BYTES)).deploy_age_ms, None);
    assert_eq!([minutes(&["1", "2"]), minutes(&["1", "1"]), minutes(&["1", "2", "1"])], [Some(7), Some(7), None]);
}

/// Returns the young steps of a pod in which `my.cart` adds a core to one in some minutes.
fn young_steps(minutes: usize, is_slow: impl Fn(usize) -> bool) -> Vec<String> {
    let stacks = |at| Stacks::usual(0.9).with("my.cart", if is_slow(at) { 1.1 } else { 0.1 });
    let young = Script::new(SHARES).pods(1, "1", 0..minutes, stacks).detect().young;
    young.into_iter().map(|step| step.function).collect()
}

#[test]
fn a_doubled_cost_is_a_young_step_from_its_first_minute_on() {
    for start in [3 * HOUR, 3 * HOUR + 7] {
        for age in 1..=20 {
            assert_eq!(young_steps(start + age, |at| at >= start), ["my.cart"], "{age} minutes after {start}");
        }
    }
}

#[test]
fn an_ended_spike_an_hourly_job_and_more_load_are_no_jump() {
    assert_eq!(young_steps(3 * HOUR + 3, |at| (3 * HOUR..3 * HOUR + 2).contains(&at)), [""; 0]);
    assert_eq!(young_steps(4 * HOUR + 2, |at| at % HOUR < 2), [""; 0]);
    let busier = |at| Stacks::usual(within(0..3 * HOUR, at, 1.0, 2.0));
    assert_eq!(Script::new(SHARES).pods(1, "1", 0..3 * HOUR + 2, busier).detect().young, []);
}

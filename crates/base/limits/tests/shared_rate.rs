//! Ten distributors enforce one rate limit by reporting to each other.

use std::time::Duration;

use flamestore_clock::ManualClock;
use flamestore_limits::{Limits, RateLimiter};
use flamestore_model::TenantId;

const DISTRIBUTORS: usize = 10;
const STEP: Duration = Duration::from_millis(100);
const STEPS_PER_REPORT: usize = 5;
const STEPS_PER_MINUTE: usize = 600;
/// The size of a push, in percent of what the limit allows in a step.
const PUSH_PERCENT: usize = 5;

/// `load` gives what a distributor gets in a step. Returns what is accepted in each of two minutes. Both are in percent of
/// the limit.
fn accepted(limits: &Limits, load: impl Fn(usize, usize) -> usize) -> [usize; 2] {
    let clock = ManualClock::at_nanos(0);
    let tenant = TenantId::anonymous();
    let push_bytes = (limits.ingestion_rate_bytes() * STEP.as_secs_f64()) as usize * PUSH_PERCENT / 100;
    let limiters = [(); DISTRIBUTORS].map(|()| RateLimiter::new(clock.clone()));
    let mut pushes = [0; 2];
    for step in 0..2 * STEPS_PER_MINUTE {
        for (at, limiter) in limiters.iter().enumerate() {
            for _ in 0..load(at, step) / PUSH_PERCENT {
                pushes[step / STEPS_PER_MINUTE] += usize::from(limiter.admit(&tenant, push_bytes, limits).is_ok());
            }
        }
        clock.advance(STEP);
        if step % STEPS_PER_REPORT == 0 {
            exchange_reports(&limiters, limits);
        }
    }
    pushes.map(|count| count * PUSH_PERCENT / STEPS_PER_MINUTE)
}

fn exchange_reports(limiters: &[RateLimiter], limits: &Limits) {
    for (at, sender) in limiters.iter().enumerate() {
        for (tenant, bytes) in sender.take_report() {
            for other in limiters[..at].iter().chain(&limiters[at + 1..]) {
                other.charge_reported(&tenant, bytes, limits);
            }
        }
    }
}

/// A sender that changes its distributor after `steps`.
fn moving(percent: usize, steps: usize) -> impl Fn(usize, usize) -> usize {
    move |at, step| if at == step / steps % DISTRIBUTORS { percent } else { 0 }
}

#[test]
fn a_tenant_gets_its_whole_limit_however_its_senders_spread() {
    // With the second rate, a report is larger than the bucket.
    for ingestion_rate_mb in [4.0, 32.0] {
        let limits = Limits { ingestion_rate_mb, ..Limits::default() };
        for loads in [&[100][..], &[60, 35, 5], &[10; DISTRIBUTORS]] {
            assert_eq!(accepted(&limits, |at, _| loads.get(at).copied().unwrap_or(0)), [100; 2], "{loads:?}");
        }
        for steps in [1, 7, 100] {
            assert_eq!(accepted(&limits, moving(100, steps)), [100; 2], "{steps}");
        }
    }
}

#[test]
fn a_tenant_gets_little_more_than_its_limit() {
    let limits = Limits::default();
    let fixed = [1, 2, 5, 10].map(|busy| accepted(&limits, |at, _| if at < busy { 300 } else { 0 }));
    let moved = [1, 7, 100].map(|steps| accepted(&limits, moving(300, steps)));
    for [first, second] in fixed.into_iter().chain(moved) {
        assert!((100..=120).contains(&first) && (95..=105).contains(&second), "{fixed:?}, {moved:?}");
    }
}

#[test]
fn the_debt_of_a_report_is_repaid_within_a_minute() {
    let limiter = RateLimiter::new(ManualClock::at_nanos(0));
    let limits = Limits::default();
    let tenant = TenantId::anonymous();
    limiter.charge_reported(&tenant, u64::MAX, &limits);
    assert_eq!(limiter.admit(&tenant, 0, &limits).unwrap_err().again_after_secs, Some(60));
    assert_eq!(limiter.take_report(), []);
}

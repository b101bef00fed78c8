//! Distributors enforce one rate limit by reporting to each other, and divide it among the services of the tenant.

use std::time::Duration;

use flamestore_clock::{ManualClock, Rng, SeededRng};
use flamestore_limits::{Limits, RateLimiter};
use flamestore_model::TenantId;

const DISTRIBUTORS: usize = 10;
const STEP: Duration = Duration::from_millis(100);
const STEPS_PER_REPORT: usize = 5;
const STEPS_PER_MINUTE: usize = 600;
/// The size of a push, in percent of what the limit allows in a step.
const PUSH_PERCENT: usize = 5;

fn limited() -> Limits {
    Limits { ingestion_rate_mb: 4.0, ..Limits::default() }
}

/// `load` gives what a distributor gets in a step. Returns what is accepted in each of two minutes. Both are in percent of
/// the limit.
fn accepted(limits: &Limits, load: impl Fn(usize, usize) -> usize) -> [usize; 2] {
    let clock = ManualClock::at_nanos(0);
    let tenant = TenantId::anonymous();
    let push_bytes = (limits.ingestion_rate_bytes().unwrap() * STEP.as_secs_f64()) as usize * PUSH_PERCENT / 100;
    let limiters = [(); DISTRIBUTORS].map(|()| RateLimiter::new(clock.clone()));
    limiters.iter().for_each(|limiter| limiter.set_distributors(DISTRIBUTORS));
    let mut pushes = [0; 2];
    for step in 0..2 * STEPS_PER_MINUTE {
        for (at, limiter) in limiters.iter().enumerate() {
            for _ in 0..load(at, step) / PUSH_PERCENT {
                pushes[step / STEPS_PER_MINUTE] +=
                    usize::from(limiter.admit(&tenant, "shop", push_bytes, limits).is_ok());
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
    let limits = limited();
    let fixed = [1, 2, 5, 10].map(|busy| accepted(&limits, |at, _| if at < busy { 300 } else { 0 }));
    let moved = [1, 7, 100].map(|steps| accepted(&limits, moving(300, steps)));
    for [first, second] in fixed.into_iter().chain(moved) {
        assert!((100..=120).contains(&first) && (95..=105).contains(&second), "{fixed:?}, {moved:?}");
    }
}

#[test]
fn the_debt_of_a_report_is_repaid_within_a_minute() {
    let limiter = RateLimiter::new(ManualClock::at_nanos(0));
    let limits = limited();
    let tenant = TenantId::anonymous();
    limiter.charge_reported(&tenant, u64::MAX, &limits);
    assert_eq!(limiter.admit(&tenant, "shop", 0, &limits).unwrap_err().again_after_secs, Some(60));
    assert_eq!(limiter.take_report(), []);
}

/// Services that are alike.
#[derive(Clone, Copy)]
struct Services {
    count: u64,
    /// Their total rate, in percent of the limit.
    percent: u64,
    /// They all use this distributor. Otherwise each push takes any.
    stay_at: Option<usize>,
}

fn services(count: u64, percent: u64) -> Services {
    Services { count, percent, stay_at: None }
}

/// Sends ten minutes at random times. Returns the admitted bytes of each service of each kind, in percent of the limit.
fn admitted(kinds: &[Services], distributors: usize) -> Vec<Vec<f64>> {
    const STEPS: usize = 10 * STEPS_PER_MINUTE;
    /// A push has a tenth of what the limit allows in a step.
    const PUSHES_AT_LIMIT: u64 = 10;
    let (clock, rng, limits) = (ManualClock::at_nanos(0), SeededRng::new(1), limited());
    let limiters = Vec::from_iter((0..distributors).map(|_| RateLimiter::new(clock.clone())));
    limiters.iter().for_each(|limiter| limiter.set_distributors(distributors));
    let push_bytes = (limits.ingestion_rate_bytes().unwrap() * STEP.as_secs_f64()) as usize / PUSHES_AT_LIMIT as usize;
    let mut percents = Vec::from_iter(kinds.iter().map(|kind| vec![0.0; kind.count as usize]));
    // Each chance of a push is taken by at most one kind. All chances are five times the limit.
    let kind_of = |chance: u64| (0..kinds.len()).find(|at| chance < kinds[..=*at].iter().map(|it| it.percent).sum());
    for step in 0..STEPS {
        for at in (0..5 * PUSHES_AT_LIMIT).filter_map(|_| kind_of(rng.next_u64() % 500)) {
            let service = (rng.next_u64() % kinds[at].count) as usize;
            let limiter = &limiters[kinds[at].stay_at.unwrap_or(rng.next_u64() as usize % distributors)];
            if limiter.admit(&TenantId::anonymous(), &format!("{at}-{service}"), push_bytes, &limits).is_ok() {
                percents[at][service] += 100.0 / (PUSHES_AT_LIMIT as f64 * STEPS as f64);
            }
        }
        clock.advance(STEP);
        if step % STEPS_PER_REPORT == 0 {
            exchange_reports(&limiters, &limits);
        }
    }
    percents
}

fn assert_whole_limit_is_used(percents: &[Vec<f64>]) {
    let total: f64 = percents.iter().flatten().sum();
    assert!((95.0..105.0).contains(&total), "{total}");
}

#[test]
fn large_services_do_not_take_the_rate_of_small_ones() {
    let staying = |at, kind| Services { stay_at: Some(at), ..kind };
    for (case, (large, small, distributors)) in [
        (services(1, 300), services(20, 20), 1),
        (services(3, 200), services(100, 40), 1),
        (services(1, 300), services(20, 20), 3),
        (services(3, 200), services(100, 40), 3),
        (services(1, 300), services(20, 20), 10),
        (services(1, 95), services(20, 20), 1),
        (services(30, 300), services(200, 20), 1),
        (staying(0, services(1, 300)), staying(1, services(20, 20)), 3),
        (staying(0, services(1, 300)), staying(0, services(20, 60)), 3),
    ]
    .into_iter()
    .enumerate()
    {
        let percents = admitted(&[large, small], distributors);
        let of_small: f64 = percents[1].iter().sum();
        assert!(of_small > 0.95 * small.percent as f64, "case {case}: {of_small}");
        assert_whole_limit_is_used(&percents);
    }
}

#[test]
fn services_that_are_alike_lose_alike() {
    for (count, distributors) in [(20, 1), (20, 3), (100, 1)] {
        let percents = admitted(&[services(count, 200)], distributors);
        let is_fair = |percent: &f64| (80.0..120.0).contains(&(percent * count as f64));
        assert!(percents[0].iter().all(is_fair), "{percents:?}");
        assert_whole_limit_is_used(&percents);
    }
}

#[test]
fn a_large_service_keeps_some_profiles_if_the_small_ones_alone_exceed_the_limit() {
    let percents = admitted(&[services(1, 100), services(500, 200)], 1);
    let of_a_small_one = percents[1].iter().sum::<f64>() / 500.0;
    assert!((0.5..5.0).contains(&(percents[0][0] / of_a_small_one)), "{} and {of_a_small_one}", percents[0][0]);
    assert_whole_limit_is_used(&percents);
}

//! Bytes a second by tenant: a token bucket each, in bounded memory.
//!
//! A distributor refills a bucket at its share of the limit. That is an equal share, unless [`RateLimiter::rebalance`] grants more.
//!
//! Hot: `benches/limits.rs`.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_model::{Fault, FaultId, TenantId};
use parking_lot::Mutex;

use crate::table::Limits;

/// Most tenants a limiter remembers; one that is forgotten starts again with a full bucket.
pub const MAX_TENANTS: usize = 65_536;
/// The longest wait that a refusal asks for, in seconds.
const MAX_AGAIN_AFTER_SECS: f64 = 3600.0;
/// The time over which the use of a limit is averaged.
const USAGE_WINDOW: Duration = Duration::from_secs(5);
/// A tenant is busy at a distributor if it uses this much of an equal share.
const BUSY_USAGE: f64 = 0.8;
/// It stays busy between two rounds of its agents, which push every 10 or 15 s.
const BUSY_FOR: Duration = Duration::from_secs(20);

/// Token buckets by tenant. The rate is a parameter of each call, so a reload does not concern the limiter.
#[derive(Debug)]
pub struct RateLimiter {
    clock: Arc<dyn Clock>,
    max_tenants: usize,
    buckets: Mutex<HashMap<TenantId, Bucket, foldhash::fast::RandomState>>,
}

/// What a tenant needs at one distributor.
#[derive(Debug, Clone, Copy)]
pub struct RateDemand {
    /// A part of its limit, from 0 to 1.
    pub share: f64,
    /// Whether an equal share may be too little.
    pub is_busy: bool,
}

#[derive(Debug, Clone, Copy)]
struct Rate {
    bytes_per_second: f64,
    burst_bytes: f64,
    equal_share: f64,
}

impl Rate {
    fn of(limits: &Limits, distributors: usize) -> Self {
        Rate {
            bytes_per_second: limits.ingestion_rate_bytes().max(0.0),
            burst_bytes: limits.ingestion_burst_bytes(),
            equal_share: 1.0 / distributors.max(1) as f64,
        }
    }
}

#[derive(Debug)]
struct Bucket {
    rate: Rate,
    granted_share: f64,
    tokens: f64,
    refilled_nanos: u64,
    pushed_nanos: u64,
    /// The moving average of the refills, as a part of the limit. Unlike the pushes, they continue while a debt is repaid.
    usage: f64,
    busy_until_nanos: u64,
}

impl Bucket {
    fn full(rate: Rate, now_nanos: u64) -> Self {
        Bucket {
            rate,
            granted_share: 0.0,
            tokens: rate.burst_bytes,
            refilled_nanos: now_nanos,
            pushed_nanos: now_nanos,
            usage: 0.0,
            busy_until_nanos: 0,
        }
    }

    fn share(&self) -> f64 {
        self.granted_share.max(self.rate.equal_share)
    }

    fn refill(&mut self, now_nanos: u64) {
        let secs = now_nanos.saturating_sub(self.refilled_nanos) as f64 / 1e9;
        let whole_limit = secs * self.rate.bytes_per_second;
        let tokens = (self.tokens + whole_limit * self.share()).min(self.rate.burst_bytes);
        if whole_limit > 0.0 {
            let usage = (tokens - self.tokens).max(0.0) / whole_limit;
            self.usage += (usage - self.usage) * (secs / USAGE_WINDOW.as_secs_f64()).min(1.0);
        }
        self.tokens = tokens;
        self.refilled_nanos = now_nanos;
    }

    /// Takes `n` tokens, or returns the number of missing ones. If `n` exceeds the size of the bucket, a full bucket
    /// admits it and goes into debt.
    fn take(&mut self, n: f64) -> Result<(), f64> {
        let missing = n.min(self.rate.burst_bytes) - self.tokens;
        if missing > 0.0 {
            return Err(missing);
        }
        self.tokens -= n;
        Ok(())
    }

    fn update_demand(&mut self, now_nanos: u64) -> RateDemand {
        let is_running_out = self.tokens < self.rate.burst_bytes / 2.0;
        if is_running_out || self.usage >= BUSY_USAGE * self.rate.equal_share {
            self.busy_until_nanos = now_nanos + BUSY_FOR.as_nanos() as u64;
        }
        let is_busy = now_nanos < self.busy_until_nanos;
        let share = if is_running_out {
            1.0
        } else if is_busy {
            // Otherwise, each distributor would start the next round of the agents with the whole limit.
            self.usage.max(self.rate.equal_share)
        } else {
            self.usage
        };
        RateDemand { share, is_busy }
    }
}

impl RateLimiter {
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self::with_max_tenants(clock, MAX_TENANTS)
    }

    /// A limiter that remembers fewer tenants.
    pub fn with_max_tenants(clock: Arc<dyn Clock>, max_tenants: usize) -> Self {
        RateLimiter { clock, max_tenants: max_tenants.max(1), buckets: Mutex::default() }
    }

    /// Refills the tenant's bucket and applies `work`.
    fn with_bucket<T>(&self, tenant: &TenantId, rate: Rate, work: impl FnOnce(&mut Bucket) -> T) -> T {
        let now_nanos = self.clock.monotonic_nanos();
        let mut buckets = self.buckets.lock();
        if buckets.len() >= self.max_tenants && !buckets.contains_key(tenant) {
            forget_the_longest_idle(&mut buckets);
        }
        let bucket = buckets.entry(tenant.clone()).or_insert(Bucket::full(rate, now_nanos));
        bucket.rate = rate;
        bucket.pushed_nanos = now_nanos;
        bucket.refill(now_nanos);
        work(bucket)
    }

    /// Admits a push whose first profile has `bytes`, or returns the exceeded limit. Each of several distributors
    /// enforces its share. A profile larger than the bucket needs a full bucket, which goes into debt.
    pub fn admit(&self, tenant: &TenantId, bytes: usize, limits: &Limits, distributors: usize) -> Result<(), Fault> {
        let rate = Rate::of(limits, distributors);
        let (Err(missing), share) =
            self.with_bucket(tenant, rate, |bucket| (bucket.take(bytes as f64), bucket.share()))
        else {
            return Ok(());
        };
        let mib = |bytes: f64| bytes / 1_048_576.0;
        let mut said = format!(
            "push rate limit ({:.1} MiB/s, burst {:.1} MiB) exceeded while adding {:.1} MiB: send fewer profiles, or raise \
             limits.ingestion_rate_mb or limits.ingestion_burst_size_mb of tenant {tenant}",
            mib(limits.ingestion_rate_bytes()),
            mib(rate.burst_bytes),
            mib(bytes as f64),
        );
        if share < 1.0 {
            said += &format!(
                "; {distributors} distributors share the rate by demand, and this one has {:.0} %",
                100.0 * share
            );
        }
        let wait = missing / (share * rate.bytes_per_second);
        let secs = if wait.is_finite() { wait.ceil().clamp(1.0, MAX_AGAIN_AFTER_SECS) } else { MAX_AGAIN_AFTER_SECS };
        Err(Fault::of(FaultId::RateLimited, said).again_after(secs as u32))
    }

    /// Charges a further profile of an admitted push. It is always admitted, if necessary as debt: a client could only
    /// repeat the whole push, including the stored part.
    pub fn owe(&self, tenant: &TenantId, bytes: usize, limits: &Limits, distributors: usize) {
        self.with_bucket(tenant, Rate::of(limits, distributors), |bucket| bucket.tokens -= bytes as f64);
    }

    /// Sets the share of each tenant's limit that this distributor may use until the next call.
    pub fn rebalance(&self, mut grant: impl FnMut(&TenantId, RateDemand) -> f64) {
        let now_nanos = self.clock.monotonic_nanos();
        for (tenant, bucket) in self.buckets.lock().iter_mut() {
            bucket.refill(now_nanos);
            bucket.granted_share = grant(tenant, bucket.update_demand(now_nanos));
        }
    }

    /// Tenants remembered.
    pub fn tenants(&self) -> usize {
        self.buckets.lock().len()
    }
}

/// Evicts an eighth of the table at once, which amortises the search.
fn forget_the_longest_idle(buckets: &mut HashMap<TenantId, Bucket, foldhash::fast::RandomState>) {
    let mut times: Vec<u64> = buckets.values().map(|b| b.pushed_nanos).collect();
    let keep_from = times.len() / 8;
    let (_, cut, _) = times.select_nth_unstable(keep_from);
    let cut = *cut;
    let mut left = keep_from + 1;
    buckets.retain(|_, b| {
        let goes = b.pushed_nanos <= cut && left > 0;
        left -= usize::from(goes);
        !goes
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use flamestore_clock::ManualClock;
    use flamestore_model::{Discard, Kind};

    impl RateLimiter {
        fn take(&self, tenant: &TenantId, n: f64, bytes_per_second: f64, burst_bytes: f64) -> Result<(), f64> {
            self.with_bucket(tenant, Rate { bytes_per_second, burst_bytes, equal_share: 1.0 }, |bucket| bucket.take(n))
        }
    }

    fn tenant(name: &str) -> TenantId {
        TenantId::parse(name).unwrap()
    }

    #[test]
    fn a_bucket_empties_and_fills_with_time_and_never_over_its_size() {
        let clock = ManualClock::at_nanos(0);
        let limiter = RateLimiter::new(clock.clone());
        let take = |name: &str, n| limiter.take(&tenant(name), n, 2.0, 10.0).is_ok();
        assert!(take("a", 10.0));
        assert!(!take("a", 1.0));
        clock.advance(Duration::from_millis(500));
        assert!(take("a", 1.0));
        clock.advance(Duration::from_secs(3600));
        assert!(take("a", 10.0));
        assert!(!take("a", 1.0));
        assert!(take("b", 10.0), "tenants do not share a bucket");
    }

    #[test]
    fn profiles_larger_than_the_bucket_need_a_full_one_and_leave_a_debt() {
        let clock = ManualClock::at_nanos(0);
        let limiter = RateLimiter::new(clock.clone());
        let t = tenant("a");
        limiter.take(&t, 1.0, 2.0, 10.0).unwrap();
        assert_eq!(limiter.take(&t, 16.0, 2.0, 10.0), Err(1.0));
        clock.advance(Duration::from_millis(500));
        limiter.take(&t, 16.0, 2.0, 10.0).unwrap();
        assert_eq!(limiter.take(&t, 2.0, 2.0, 10.0), Err(8.0), "6 are owed");
    }

    #[test]
    fn further_profiles_of_an_admitted_push_are_charged_as_debt() {
        let limiter = RateLimiter::new(ManualClock::at_nanos(0));
        let limits = Limits::default();
        let t = tenant("a");
        limiter.admit(&t, 3 << 20, &limits, 1).unwrap();
        limiter.owe(&t, 6 << 20, &limits, 1);
        // 5 MiB are owed, 1 more is wanted, and 4 MiB a second come.
        assert_eq!(limiter.admit(&t, 1 << 20, &limits, 1).unwrap_err().again_after_secs, Some(2));
    }

    #[test]
    fn the_refusal_names_the_limit_and_the_size() {
        let limiter = RateLimiter::new(ManualClock::at_nanos(0));
        let limits = Limits::default();
        limiter.admit(&tenant("a"), 4 << 20, &limits, 1).unwrap();
        let fault = limiter.admit(&tenant("a"), 2 << 20, &limits, 1).unwrap_err();
        assert_eq!((fault.kind, fault.discard), (Kind::Limited, Some(Discard::RateLimited)));
        // 2 MiB are missing, and 4 MiB a second come.
        assert_eq!(fault.again_after_secs, Some(1));
        let slow = Limits { ingestion_rate_mb: 0.25, ..Limits::default() };
        assert_eq!(limiter.admit(&tenant("a"), 2 << 20, &slow, 1).unwrap_err().again_after_secs, Some(8));
        for word in ["4.0 MiB", "2.0 MiB", "ingestion_rate_mb"] {
            assert!(fault.message.contains(word), "{}", fault.message);
        }
    }

    #[test]
    fn a_flood_of_tenants_does_not_grow_the_table() {
        let clock = ManualClock::at_nanos(0);
        let limiter = RateLimiter::with_max_tenants(clock.clone(), 16);
        for i in 0..1000 {
            clock.advance(Duration::from_nanos(1));
            assert!(limiter.take(&tenant(&format!("t{i}")), 1.0, 1.0, 1.0).is_ok());
            assert!(limiter.tenants() <= 16);
        }
        assert!(limiter.take(&tenant("t999"), 1.0, 1.0, 1.0).is_err(), "the newest are remembered");
    }
}

//! Bytes a second by tenant: a token bucket each, in bounded memory.
//!
//! Each distributor has the whole bucket of a tenant, and also takes from it what the others report as admitted.

use std::collections::HashMap;
use std::sync::Arc;

use flamestore_clock::Clock;
use flamestore_model::{Fault, FaultId, TenantId};
use parking_lot::Mutex;

use crate::table::Limits;

/// Most tenants a limiter remembers; one that is forgotten starts again with a full bucket.
pub const MAX_TENANTS: usize = 65_536;
/// The longest wait that a refusal asks for, in seconds.
const MAX_AGAIN_AFTER_SECS: f64 = 3600.0;
/// Reports of other distributors may be this late without costing a tenant any of its limit.
const MAX_SPILLED_SECS: f64 = 5.0;
/// Reports cause no debt that takes longer to repay.
const MAX_REPORTED_DEBT_SECS: f64 = 60.0;

/// Token buckets by tenant. The rate is a parameter of each call, so a reload does not concern the limiter.
#[derive(Debug)]
pub struct RateLimiter {
    clock: Arc<dyn Clock>,
    max_tenants: usize,
    buckets: Mutex<HashMap<TenantId, Bucket, foldhash::fast::RandomState>>,
}

#[derive(Debug, Clone, Copy)]
struct Bucket {
    tokens: f64,
    /// Tokens that found the bucket full. Had the pushes at other distributors been known at once, it would have had room.
    spilled: f64,
    /// Admitted by this distributor since its last report.
    unreported: f64,
    at_nanos: u64,
}

impl Bucket {
    fn full(now_nanos: u64, rate: f64, burst: f64) -> Bucket {
        Bucket { tokens: burst, spilled: MAX_SPILLED_SECS * rate, unreported: 0.0, at_nanos: now_nanos }
    }

    fn refill(&mut self, now_nanos: u64, rate: f64, burst: f64) {
        let secs = now_nanos.saturating_sub(self.at_nanos) as f64 / 1e9;
        let tokens = self.tokens + secs * rate;
        self.tokens = tokens.min(burst);
        self.spilled = (self.spilled + tokens - self.tokens).min(MAX_SPILLED_SECS * rate);
        self.at_nanos = now_nanos;
    }

    fn spend(&mut self, n: f64) {
        self.tokens -= n;
        self.unreported += n;
    }

    fn spend_reported(&mut self, n: f64, rate: f64) {
        let covered = n.min(self.spilled);
        let floor = self.tokens.min(-MAX_REPORTED_DEBT_SECS * rate);
        self.spilled -= covered;
        self.tokens = (self.tokens - (n - covered)).max(floor);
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

    /// Takes `n` tokens, or returns the number of missing ones. If `n` exceeds the size of the bucket, a full bucket
    /// admits it and goes into debt.
    fn take(&self, tenant: &TenantId, n: f64, rate: f64, burst: f64) -> Result<(), f64> {
        self.with_bucket(tenant, rate, burst, |bucket| {
            let missing = n.min(burst) - bucket.tokens;
            if missing > 0.0 {
                return Err(missing);
            }
            bucket.spend(n);
            Ok(())
        })
    }

    /// Refills the tenant's bucket and applies `work`.
    fn with_bucket<T>(&self, tenant: &TenantId, rate: f64, burst: f64, work: impl FnOnce(&mut Bucket) -> T) -> T {
        let now_nanos = self.clock.monotonic_nanos();
        let mut buckets = self.buckets.lock();
        if buckets.len() >= self.max_tenants && !buckets.contains_key(tenant) {
            forget_the_longest_idle(&mut buckets);
        }
        let bucket = buckets.entry(tenant.clone()).or_insert(Bucket::full(now_nanos, rate, burst));
        bucket.refill(now_nanos, rate, burst);
        work(bucket)
    }

    /// Admits a push whose first profile has `bytes`, or returns the exceeded limit. A profile larger than the bucket needs
    /// a full bucket, which goes into debt.
    pub fn admit(&self, tenant: &TenantId, bytes: usize, limits: &Limits) -> Result<(), Fault> {
        let (rate, burst) = (rate_of(limits), limits.ingestion_burst_bytes());
        let Err(missing) = self.take(tenant, bytes as f64, rate, burst) else {
            return Ok(());
        };
        let mib = |bytes: f64| bytes / 1_048_576.0;
        let said = format!(
            "push rate limit ({:.1} MiB/s, burst {:.1} MiB) exceeded while adding {:.1} MiB: send fewer profiles, or raise \
             limits.ingestion_rate_mb or limits.ingestion_burst_size_mb of tenant {tenant}",
            mib(limits.ingestion_rate_bytes()),
            mib(burst),
            mib(bytes as f64),
        );
        let wait = missing / rate;
        let secs = if wait.is_finite() { wait.ceil().clamp(1.0, MAX_AGAIN_AFTER_SECS) } else { MAX_AGAIN_AFTER_SECS };
        Err(Fault::of(FaultId::RateLimited, said).again_after(secs as u32))
    }

    /// Charges a further profile of an admitted push. It is always admitted, if necessary as debt: a client could only
    /// repeat the whole push, including the stored part.
    pub fn owe(&self, tenant: &TenantId, bytes: usize, limits: &Limits) {
        let (rate, burst) = (rate_of(limits), limits.ingestion_burst_bytes());
        self.with_bucket(tenant, rate, burst, |bucket| bucket.spend(bytes as f64));
    }

    /// Takes a charge back. Other distributors that have learned of it keep it.
    pub fn refund(&self, tenant: &TenantId, bytes: usize) {
        if let Some(bucket) = self.buckets.lock().get_mut(tenant) {
            bucket.tokens += bytes as f64;
            bucket.unreported = (bucket.unreported - bytes as f64).max(0.0);
        }
    }

    /// Returns the bytes that this distributor has admitted since the last call, ordered by tenant.
    pub fn take_report(&self) -> Vec<(TenantId, u64)> {
        let mut report = Vec::new();
        for (tenant, bucket) in self.buckets.lock().iter_mut().filter(|(_, bucket)| bucket.unreported > 0.0) {
            report.push((tenant.clone(), std::mem::take(&mut bucket.unreported) as u64));
        }
        report.sort_unstable();
        report
    }

    /// Charges bytes that another distributor has admitted.
    pub fn charge_reported(&self, tenant: &TenantId, bytes: u64, limits: &Limits) {
        let rate = rate_of(limits);
        self.with_bucket(tenant, rate, limits.ingestion_burst_bytes(), |bucket| {
            bucket.spend_reported(bytes as f64, rate)
        });
    }

    /// Tenants remembered.
    pub fn tenants(&self) -> usize {
        self.buckets.lock().len()
    }
}

/// Bytes a second with which a bucket is refilled.
fn rate_of(limits: &Limits) -> f64 {
    limits.ingestion_rate_bytes().max(0.0)
}

/// Evicts an eighth of the table at once, which amortises the search.
fn forget_the_longest_idle(buckets: &mut HashMap<TenantId, Bucket, foldhash::fast::RandomState>) {
    let mut times: Vec<u64> = buckets.values().map(|b| b.at_nanos).collect();
    let keep_from = times.len() / 8;
    let (_, cut, _) = times.select_nth_unstable(keep_from);
    let cut = *cut;
    let mut left = keep_from + 1;
    buckets.retain(|_, b| {
        let goes = b.at_nanos <= cut && left > 0;
        left -= usize::from(goes);
        !goes
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use flamestore_clock::ManualClock;
    use flamestore_model::{Discard, Kind};
    use std::time::Duration;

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
        limiter.admit(&t, 3 << 20, &limits).unwrap();
        limiter.owe(&t, 6 << 20, &limits);
        // 5 MiB are owed, 1 more is wanted, and 4 MiB a second come.
        assert_eq!(limiter.admit(&t, 1 << 20, &limits).unwrap_err().again_after_secs, Some(2));
    }

    #[test]
    fn the_refusal_names_the_limit_and_the_size() {
        let limiter = RateLimiter::new(ManualClock::at_nanos(0));
        let limits = Limits::default();
        limiter.admit(&tenant("a"), 4 << 20, &limits).unwrap();
        let fault = limiter.admit(&tenant("a"), 2 << 20, &limits).unwrap_err();
        assert_eq!((fault.kind, fault.discard), (Kind::Limited, Some(Discard::RateLimited)));
        // 2 MiB are missing, and 4 MiB a second come.
        assert_eq!(fault.again_after_secs, Some(1));
        let slow = Limits { ingestion_rate_mb: 0.25, ..Limits::default() };
        assert_eq!(limiter.admit(&tenant("a"), 2 << 20, &slow).unwrap_err().again_after_secs, Some(8));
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

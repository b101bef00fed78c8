//! Bytes a second by tenant: a token bucket each, in bounded memory.
//!
//! Each distributor has the whole bucket of a tenant, and also takes from it what the others report as admitted.
//! The lower half of a bucket is reserved for the services that stay within their share, which [`senders`] finds.

mod senders;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_model::{Fault, FaultId, TenantId};
use parking_lot::Mutex;

use crate::table::Limits;
use senders::{Excess, Senders, Standing, short_name};

/// Most tenants a limiter remembers; one that is forgotten starts again with a full bucket.
pub const MAX_TENANTS: usize = 65_536;
/// The longest wait that a refusal asks for, in seconds.
const MAX_AGAIN_AFTER_SECS: f64 = 3600.0;
/// Reports of other distributors may be this late without costing a tenant any of its limit.
const MAX_SPILLED_SECS: f64 = 5.0;
/// Reports cause no debt that takes longer to repay.
const MAX_REPORTED_DEBT_SECS: f64 = 60.0;
/// The services of a tenant are counted until its reserve has been untouched for this time.
const COUNT_SENDERS_FOR: Duration = Duration::from_secs(120);

/// Token buckets by tenant. The rate is a parameter of each call, so a reload does not concern the limiter.
#[derive(Debug)]
pub struct RateLimiter {
    clock: Arc<dyn Clock>,
    max_tenants: usize,
    distributors: AtomicUsize,
    buckets: Mutex<HashMap<TenantId, Bucket, foldhash::fast::RandomState>>,
}

/// The recent bytes a second that a service has sent to this distributor, whether they were admitted or not.
#[derive(Debug, Clone, PartialEq)]
pub struct OfferedRate {
    pub tenant: TenantId,
    pub service: String,
    pub bytes_per_second: f64,
}

#[derive(Debug, PartialEq)]
struct Shortage {
    missing_tokens: f64,
    /// Set if the service sends more than its share.
    excess: Option<Excess>,
}

#[derive(Debug)]
struct Bucket {
    tokens: f64,
    /// Tokens that found the bucket full. Had the pushes at other distributors been known at once, it would have had room.
    spilled: f64,
    /// Admitted by this distributor since its last report.
    unreported: f64,
    at_nanos: u64,
    /// `None` for a tenant that stays well within its limit.
    senders: Option<Box<Senders>>,
    /// The last time at which the bucket was short of tokens.
    low_at_nanos: u64,
}

impl Bucket {
    fn full(now_nanos: u64, rate: f64, burst: f64) -> Bucket {
        Bucket {
            tokens: burst,
            spilled: MAX_SPILLED_SECS * rate,
            unreported: 0.0,
            at_nanos: now_nanos,
            senders: None,
            low_at_nanos: 0,
        }
    }

    fn refill(&mut self, now_nanos: u64, rate: f64, burst: f64) {
        let secs = now_nanos.saturating_sub(self.at_nanos) as f64 / 1e9;
        let tokens = self.tokens + secs * rate;
        self.tokens = tokens.min(burst);
        self.spilled = (self.spilled + tokens - self.tokens).min(MAX_SPILLED_SECS * rate);
        self.at_nanos = now_nanos;
    }

    /// If `n` exceeds the size of the bucket, a full bucket admits it and goes into debt.
    fn take(&mut self, service: &str, n: f64, burst: f64) -> Result<(), Shortage> {
        if self.tokens < (n + burst / 2.0).min(burst) {
            self.low_at_nanos = self.at_nanos;
            self.senders.get_or_insert_with(|| Box::new(Senders::new(self.at_nanos)));
        }
        // Several distributors admit a large service at once, so their reports leave a debt, whatever the reserve is. Small
        // services may use that debt too, and it takes the place of the reserve.
        let credit = self.senders.as_ref().map_or(0.0, |senders| MAX_SPILLED_SECS * senders.reported());
        let reserve = (burst / 2.0 - credit).max(0.0);
        let (needed, excess) = match self.senders.as_ref().map(|senders| senders.standing_of(service)) {
            Some(Standing::Large(excess)) => ((n + reserve).min(burst), Some(excess)),
            Some(Standing::Small) => (n.min(burst) - credit, None),
            Some(Standing::Starved) | None => (n.min(burst), None),
        };
        if self.tokens < needed {
            self.count(service, n, false);
            return Err(Shortage { missing_tokens: needed - self.tokens, excess });
        }
        self.spend(service, n);
        Ok(())
    }

    fn spend(&mut self, service: &str, n: f64) {
        self.tokens -= n;
        self.unreported += n;
        self.count(service, n, true);
    }

    fn count(&mut self, service: &str, n: f64, is_admitted: bool) {
        if let Some(senders) = &mut self.senders {
            senders.add(service, n, is_admitted);
        }
    }

    fn spend_reported(&mut self, n: f64, rate: f64) {
        let covered = n.min(self.spilled);
        let floor = self.tokens.min(-MAX_REPORTED_DEBT_SECS * rate);
        self.spilled -= covered;
        self.tokens = (self.tokens - (n - covered)).max(floor);
        if let Some(senders) = &mut self.senders {
            senders.add_reported(n);
        }
    }
}

impl RateLimiter {
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self::with_max_tenants(clock, MAX_TENANTS)
    }

    /// A limiter that remembers fewer tenants.
    pub fn with_max_tenants(clock: Arc<dyn Clock>, max_tenants: usize) -> Self {
        RateLimiter { clock, max_tenants: max_tenants.max(1), distributors: 1.into(), buckets: Mutex::default() }
    }

    /// Sets the number of distributors that share the limits.
    pub fn set_distributors(&self, count: usize) {
        self.distributors.store(count.max(1), Ordering::Relaxed);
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
        if let Some(senders) = &mut bucket.senders {
            senders.update(now_nanos, rate, self.distributors.load(Ordering::Relaxed));
        }
        work(bucket)
    }

    /// Like [`Self::with_bucket`]. Returns `None` for a tenant without a limit.
    fn if_limited<T>(&self, tenant: &TenantId, limits: &Limits, work: impl FnOnce(&mut Bucket) -> T) -> Option<T> {
        let rate = limits.ingestion_rate_bytes()?;
        Some(self.with_bucket(tenant, rate, limits.ingestion_burst_bytes(), work))
    }

    /// Admits a push whose first profile has `bytes`, or returns the exceeded limit. A profile larger than the bucket needs
    /// a full bucket, which goes into debt.
    pub fn admit(&self, tenant: &TenantId, service: &str, bytes: usize, limits: &Limits) -> Result<(), Fault> {
        let Some(rate) = limits.ingestion_rate_bytes() else { return Ok(()) };
        let burst = limits.ingestion_burst_bytes();
        let taken = self.with_bucket(tenant, rate, burst, |bucket| bucket.take(service, bytes as f64, burst));
        let Err(Shortage { missing_tokens, excess }) = taken else { return Ok(()) };
        let mib = |bytes: f64| bytes / 1_048_576.0;
        let cause = excess.map_or(String::new(), |Excess { offered, share }| {
            let service = short_name(service);
            format!(" of {service:?}, which sends {:.2} MiB/s, more than its share of {:.2}", mib(offered), mib(share))
        });
        let said = format!(
            "push rate limit ({:.1} MiB/s, burst {:.1} MiB) exceeded while adding {:.1} MiB{cause}: send fewer profiles, or \
             raise limits.ingestion_rate_mb or limits.ingestion_burst_size_mb of tenant {tenant}",
            mib(rate),
            mib(burst),
            mib(bytes as f64),
        );
        let wait = missing_tokens / rate;
        let secs = if wait.is_finite() { wait.ceil().clamp(1.0, MAX_AGAIN_AFTER_SECS) } else { MAX_AGAIN_AFTER_SECS };
        Err(Fault::of(FaultId::RateLimited, said).again_after(secs as u32))
    }

    /// Charges a further profile of an admitted push. It is always admitted, if necessary as debt: a client could only
    /// repeat the whole push, including the stored part.
    pub fn owe(&self, tenant: &TenantId, service: &str, bytes: usize, limits: &Limits) {
        self.if_limited(tenant, limits, |bucket| bucket.spend(service, bytes as f64));
    }

    /// Counts a further profile of a refused push among the bytes that its service offers.
    pub fn count_refused(&self, tenant: &TenantId, service: &str, bytes: usize, limits: &Limits) {
        self.if_limited(tenant, limits, |bucket| bucket.count(service, bytes as f64, false));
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
        let Some(rate) = limits.ingestion_rate_bytes() else { return };
        self.with_bucket(tenant, rate, limits.ingestion_burst_bytes(), |bucket| {
            bucket.spend_reported(bytes as f64, rate)
        });
    }

    /// Stops counting the services of tenants that are no longer near their limits.
    pub fn forget_senders(&self) {
        let now_nanos = self.clock.monotonic_nanos();
        for bucket in self.buckets.lock().values_mut() {
            if Duration::from_nanos(now_nanos.saturating_sub(bucket.low_at_nanos)) > COUNT_SENDERS_FOR {
                bucket.senders = None;
            }
        }
    }

    /// Returns the largest services of each tenant that is near its limit.
    pub fn largest_senders(&self, for_each_tenant: usize) -> Vec<OfferedRate> {
        let mut found = Vec::new();
        for (tenant, bucket) in self.buckets.lock().iter() {
            let offered = bucket.senders.iter().flat_map(|senders| senders.offered());
            for (service, bytes_per_second) in offered.take(for_each_tenant) {
                found.push(OfferedRate { tenant: tenant.clone(), service: service.to_owned(), bytes_per_second });
            }
        }
        found
    }

    /// Tenants remembered.
    pub fn tenants(&self) -> usize {
        self.buckets.lock().len()
    }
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

    fn tenant(name: &str) -> TenantId {
        TenantId::parse(name).unwrap()
    }

    fn limited(ingestion_rate_mb: f64) -> Limits {
        Limits { ingestion_rate_mb, ..Limits::default() }
    }

    impl RateLimiter {
        /// Takes `n` tokens, or returns the number of missing ones.
        fn take(&self, tenant: &TenantId, n: f64, rate: f64, burst: f64) -> Result<(), f64> {
            let taken = self.with_bucket(tenant, rate, burst, |bucket| bucket.take("shop", n, burst));
            taken.map_err(|shortage| shortage.missing_tokens)
        }
    }

    #[test]
    fn without_a_limit_nothing_is_refused_and_with_0_only_one_burst_passes() {
        let limiter = RateLimiter::new(ManualClock::at_nanos(0));
        let admitted =
            |limits: Limits| (0..100).filter(|_| limiter.admit(&tenant("a"), "shop", 4 << 20, &limits).is_ok()).count();
        assert_eq!((admitted(Limits::default()), limiter.take_report()), (100, Vec::new()));
        assert_eq!(admitted(limited(0.0)), 1);
    }

    #[test]
    fn a_large_service_is_named_with_its_rates_until_it_stops() {
        let clock = ManualClock::at_nanos(0);
        let limiter = RateLimiter::new(clock.clone());
        let push = || {
            clock.advance(Duration::from_millis(100));
            limiter.admit(&tenant("a"), "batch", 1 << 20, &limited(4.0)).err()
        };
        let fault = Vec::from_iter((0..300).filter_map(|_| push())).pop().unwrap();
        let words =
            regex::Regex::new(r#"of "batch", which sends 10\.\d\d MiB/s, more than its share of 4.20"#).unwrap();
        assert!(words.is_match(&fault.message), "{fault}");
        limiter.forget_senders();
        let [largest] = &limiter.largest_senders(10)[..] else { panic!("one service has sent") };
        assert_eq!((&*largest.service, largest.bytes_per_second as u64 >> 20), ("batch", 10));

        clock.advance(COUNT_SENDERS_FOR + Duration::from_secs(1));
        limiter.forget_senders();
        assert_eq!(limiter.largest_senders(10), []);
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
        let limits = limited(4.0);
        let t = tenant("a");
        limiter.admit(&t, "shop", 3 << 20, &limits).unwrap();
        limiter.owe(&t, "shop", 6 << 20, &limits);
        // 5 MiB are owed, 1 more is wanted, and 4 MiB a second come.
        assert_eq!(limiter.admit(&t, "shop", 1 << 20, &limits).unwrap_err().again_after_secs, Some(2));
    }

    #[test]
    fn the_refusal_names_the_limit_and_the_size() {
        let limiter = RateLimiter::new(ManualClock::at_nanos(0));
        let limits = limited(4.0);
        limiter.admit(&tenant("a"), "shop", 4 << 20, &limits).unwrap();
        let fault = limiter.admit(&tenant("a"), "shop", 2 << 20, &limits).unwrap_err();
        assert_eq!((fault.kind, fault.discard), (Kind::Limited, Some(Discard::RateLimited)));
        // 2 MiB are missing, and 4 MiB a second come.
        assert_eq!(fault.again_after_secs, Some(1));
        let slow = limited(0.25);
        assert_eq!(limiter.admit(&tenant("a"), "shop", 2 << 20, &slow).unwrap_err().again_after_secs, Some(8));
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

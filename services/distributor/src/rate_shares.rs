//! Divides the rate limit of each tenant among the distributors by demand.
//!
//! Each distributor announces its demands in its member record. It always has an equal share of a limit. For a busy tenant,
//! it also takes what the others leave (max-min fairness).

use std::cmp::Reverse;
use std::time::Duration;

use flamestore_limits::RateLimiter;
use flamestore_ring::{MemberState, RateDemands, Role, key};
use flamestore_server::Context;
use flamestore_tasks::Periodic;
use parking_lot::Mutex;

const INTERVAL: Duration = Duration::from_millis(500);
/// A record must fit into a datagram. Tenants with smaller demands keep their equal shares.
const MAX_TENANTS: usize = 24;
/// Demands are in thousandths of a limit.
const WHOLE: f64 = 1000.0;
const MIN_DEMAND: u16 = 5;
/// A demand that has risen by this much is announced at once. Other changes wait for [`QUIET_ROUNDS`].
const URGENT_RISE: u16 = 100;
const QUIET_ROUNDS: u32 = 10;

/// Runs until the future is dropped.
pub(crate) async fn run(context: &Context, limiter: &RateLimiter) {
    if context.is_standalone {
        return;
    }
    let me = context.me().id;
    let shares = Mutex::new(Shares::default());
    let round = || async {
        let mut others = context.cluster.healthy(Role::Distributor);
        others.retain(|member| member.id != me && member.state == MemberState::Active);
        let demands: Vec<_> = others.into_iter().map(|member| member.rate_demands).collect();
        let news = shares.lock().rebalance(limiter, &demands);
        if let Some(demands) = news {
            context.announce_rate_demands(demands).await;
        }
    };
    Periodic::pausing(INTERVAL).run(round).await;
}

#[derive(Default)]
struct Shares {
    announced: Option<RateDemands>,
    quiet_rounds: u32,
}

impl Shares {
    /// Returns the demands of this distributor if they must be announced.
    fn rebalance(&mut self, limiter: &RateLimiter, others: &[Option<RateDemands>]) -> Option<RateDemands> {
        let mut demands = Vec::new();
        limiter.rebalance(|tenant, demand| {
            let thousandths = (demand.share * WHOLE).round() as u16;
            if thousandths < MIN_DEMAND {
                return 0.0;
            }
            let hash = format!("{:08x}", key(&[tenant.as_str()]) as u32);
            let is_visible = self.announced.as_ref().is_some_and(|own| demand_in(own, &hash).is_some());
            let share = if demand.is_busy && is_visible { fair_share(&hash, others) } else { 0.0 };
            demands.push((Reverse(thousandths), hash));
            share
        });
        demands.sort_unstable();
        let demands = demands.into_iter().take(MAX_TENANTS).map(|(Reverse(demand), hash)| (hash, demand)).collect();
        self.quiet_rounds = self.quiet_rounds.saturating_add(1);
        if !self.is_news(&demands) {
            return None;
        }
        *self = Shares { announced: Some(demands), quiet_rounds: 0 };
        self.announced.clone()
    }

    fn is_news(&self, demands: &RateDemands) -> bool {
        let Some(announced) = &self.announced else { return true };
        let has_risen = demands.iter().any(|(hash, demand)| *demand >= announced.get(hash).unwrap_or(&0) + URGENT_RISE);
        has_risen || (self.quiet_rounds >= QUIET_ROUNDS && demands != announced)
    }
}

/// Returns `None` if the list had no room for the tenant.
fn demand_in(demands: &RateDemands, hash: &str) -> Option<f64> {
    match demands.get(hash) {
        Some(demand) => Some(f64::from(*demand) / WHOLE),
        None => (demands.len() < MAX_TENANTS).then_some(0.0),
    }
}

/// The most that another distributor may need of a tenant's limit.
fn demand_of(other: Option<&RateDemands>, hash: &str, equal_share: f64) -> f64 {
    let Some(demands) = other else { return equal_share };
    let smallest = f64::from(demands.values().copied().min().unwrap_or(0)) / WHOLE;
    demand_in(demands, hash).unwrap_or(smallest.min(equal_share))
}

/// Gives each other distributor its demand, but no more than this one gets. Returns the rest.
fn fair_share(hash: &str, others: &[Option<RateDemands>]) -> f64 {
    let distributors = others.len() + 1;
    let mut demands: Vec<f64> =
        others.iter().map(|other| demand_of(other.as_ref(), hash, 1.0 / distributors as f64)).collect();
    demands.sort_by(f64::total_cmp);
    let mut rest = 1.0;
    for (served, demand) in demands.into_iter().enumerate() {
        rest -= demand.min(rest / (distributors - served) as f64);
    }
    rest
}

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;
    use flamestore_limits::Limits;
    use flamestore_model::TenantId;

    use super::*;

    const DISTRIBUTORS: usize = 10;
    const ROUNDS: usize = 120;

    /// `load` gives the pushes at a distributor in a round, in percent of the limit. Returns the accepted percentage of the
    /// limit in the first two minutes. An announcement takes a round to arrive.
    fn accepted(load: impl Fn(usize, usize) -> usize) -> [usize; 2] {
        let clock = ManualClock::at_nanos(0);
        let limits = Limits::default();
        let tenant = TenantId::anonymous();
        let push_bytes = (limits.ingestion_rate_bytes() * INTERVAL.as_secs_f64() / 100.0) as usize;
        let mut all = [(); DISTRIBUTORS].map(|()| (RateLimiter::new(clock.clone()), Shares::default()));
        let mut pushes = [0; 2];
        for round in 0..2 * ROUNDS {
            let announced: Vec<_> = all.iter().map(|(_, shares)| shares.announced.clone()).collect();
            for (at, (limiter, shares)) in all.iter_mut().enumerate() {
                for _ in 0..load(at, round) {
                    pushes[round / ROUNDS] +=
                        usize::from(limiter.admit(&tenant, push_bytes, &limits, DISTRIBUTORS).is_ok());
                }
                shares.rebalance(limiter, &[&announced[..at], &announced[at + 1..]].concat());
            }
            clock.advance(INTERVAL);
        }
        pushes.map(|count| count / ROUNDS)
    }

    #[test]
    fn a_tenant_gets_its_limit_however_its_senders_spread() {
        for loads in [&[25][..], &[95], &[60, 30, 5], &[50, 5, 5, 5, 5, 5, 5, 5, 5, 5], &[9; 10]] {
            let sent: usize = loads.iter().sum();
            assert_eq!(accepted(|at, _| loads.get(at).copied().unwrap_or(0)), [sent; 2], "{loads:?}");
        }
    }

    #[test]
    fn a_tenant_gets_little_more_than_its_limit() {
        for busy in [1, 2, 5, 10] {
            let [first, second] = accepted(|at, _| if at < busy { 300 } else { 2 });
            // Each distributor has a burst of its own, which is one second of the limit.
            assert!((99..=125).contains(&first) && (99..=101).contains(&second), "{busy}: {first}, {second}");
        }
        // A sender that moves every 10 s leaves shares behind, but must not gain by it.
        let [_, moving] = accepted(|at, round| if at == round / 20 % DISTRIBUTORS { 300 } else { 0 });
        assert!((50..=110).contains(&moving), "{moving}");
    }

    #[test]
    fn a_distributor_with_unknown_demands_keeps_its_equal_share() {
        let full = (0..MAX_TENANTS).map(|n| (n.to_string(), 900)).collect();
        assert_eq!(fair_share("tenant", &[None, Some(full), Some(RateDemands::new())]), 0.5);
    }
}

//! Finds the services that send more than their share of the rate of a tenant (max-min fairness).
//!
//! The share is the level at which all services would fit into the limit if none sent more than it.

use std::time::Duration;

/// Smaller services count together, and are never above the share.
const MAX_SENDERS: usize = 64;
const MAX_NAME_BYTES: usize = 128;
const UPDATE_INTERVAL: Duration = Duration::from_secs(1);
/// Bytes count half after this time.
const HALF_LIFE_SECS: f64 = 10.0;
/// A service that has got less than this part of its share may use the reserve, so that it never loses all profiles.
const MIN_ADMITTED: f64 = 0.5;
/// The sums lag behind a sender that changes its distributor. So services fit if they exceed the limit by at most this factor.
const TOLERANCE: f64 = 1.05;
/// The services outside of a full table can be as large as those at its lower quartile, and they are not cut. So only a service
/// with this multiple of that size is.
const MIN_LEVEL_FACTOR: f64 = 2.0;

/// The recent traffic of a tenant at one distributor. All amounts are sums that decay alike.
#[derive(Debug)]
pub(super) struct Senders {
    largest: Vec<Sender>,
    /// Offered by the services that are not in `largest`.
    rest_bytes: f64,
    /// Admitted by other distributors.
    reported_bytes: f64,
    /// The time in which the sums were collected.
    secs: f64,
    /// `None` while all services fit.
    share_bytes: Option<f64>,
    updated_nanos: u64,
}

#[derive(Debug)]
struct Sender {
    name: Box<str>,
    offered_bytes: f64,
    admitted_bytes: f64,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Standing {
    /// The service stays within its share.
    Small,
    /// It sends more, and has got little of its share.
    Starved,
    Large(Excess),
}

/// The rates of a service that sends more than its share, in bytes a second.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Excess {
    pub(super) offered: f64,
    pub(super) share: f64,
}

pub(super) fn short_name(service: &str) -> &str {
    &service[..service.floor_char_boundary(MAX_NAME_BYTES)]
}

impl Senders {
    pub(super) fn new(now_nanos: u64) -> Self {
        Senders {
            largest: Vec::new(),
            rest_bytes: 0.0,
            reported_bytes: 0.0,
            secs: 0.0,
            share_bytes: None,
            updated_nanos: now_nanos,
        }
    }

    /// Counts a profile. In a full table, a new service replaces the smallest one.
    pub(super) fn add(&mut self, service: &str, bytes: f64, is_admitted: bool) {
        let name = short_name(service);
        let admitted_bytes = if is_admitted { bytes } else { 0.0 };
        if let Some(known) = self.largest.iter_mut().find(|sender| &*sender.name == name) {
            known.offered_bytes += bytes;
            known.admitted_bytes += admitted_bytes;
            return;
        }
        let new = Sender { name: name.into(), offered_bytes: bytes, admitted_bytes };
        if self.largest.len() < MAX_SENDERS {
            self.largest.push(new);
        } else if let Some(smallest) =
            self.largest.iter_mut().min_by(|a, b| a.offered_bytes.total_cmp(&b.offered_bytes))
        {
            self.rest_bytes += std::mem::replace(smallest, new).offered_bytes;
        }
    }

    pub(super) fn add_reported(&mut self, bytes: f64) {
        self.reported_bytes += bytes;
    }

    /// Calculates the share again if that is due. `rate` is the limit of all `distributors` together.
    pub(super) fn update(&mut self, now_nanos: u64, rate: f64, distributors: usize) {
        let elapsed = Duration::from_nanos(now_nanos.saturating_sub(self.updated_nanos));
        if elapsed < UPDATE_INTERVAL {
            return;
        }
        self.updated_nanos = now_nanos;
        self.secs += elapsed.as_secs_f64();
        let decay = 0.5_f64.powf(elapsed.as_secs_f64() / HALF_LIFE_SECS);
        let of_senders = self.largest.iter_mut().flat_map(|it| [&mut it.offered_bytes, &mut it.admitted_bytes]);
        for sum in of_senders.chain([&mut self.rest_bytes, &mut self.reported_bytes, &mut self.secs]) {
            *sum *= decay;
        }
        // Without an equal part as its minimum, a distributor would give way to a large service at another one.
        let limit_bytes = TOLERANCE * rate * self.secs;
        let own_bytes = (limit_bytes - self.reported_bytes).max(limit_bytes / distributors as f64);
        self.largest.sort_by(|a, b| a.offered_bytes.total_cmp(&b.offered_bytes));
        self.share_bytes = self.level(own_bytes - self.rest_bytes);
    }

    /// Divides some bytes among the services, which are sorted.
    fn level(&self, mut left_bytes: f64) -> Option<f64> {
        let is_full = self.largest.len() == MAX_SENDERS;
        let min_level = if is_full { MIN_LEVEL_FACTOR * self.largest[MAX_SENDERS / 4].offered_bytes } else { 0.0 };
        for (at, sender) in self.largest.iter().enumerate() {
            let level = left_bytes / (self.largest.len() - at) as f64;
            if sender.offered_bytes > level {
                return Some(level.max(min_level));
            }
            left_bytes -= sender.offered_bytes;
        }
        None
    }

    pub(super) fn standing_of(&self, service: &str) -> Standing {
        let name = short_name(service);
        let sender = self.largest.iter().find(|sender| &*sender.name == name);
        let Some((sender, share_bytes)) = sender.zip(self.share_bytes).filter(|(it, share)| it.offered_bytes > *share)
        else {
            return Standing::Small;
        };
        if sender.admitted_bytes <= MIN_ADMITTED * share_bytes {
            return Standing::Starved;
        }
        Standing::Large(Excess { offered: self.per_second(sender.offered_bytes), share: self.per_second(share_bytes) })
    }

    /// Returns the bytes a second that the other distributors admit.
    pub(super) fn reported(&self) -> f64 {
        self.per_second(self.reported_bytes)
    }

    /// Before the first update, no time is counted yet.
    fn per_second(&self, bytes: f64) -> f64 {
        bytes / self.secs.max(UPDATE_INTERVAL.as_secs_f64() / 2.0)
    }

    /// Returns the services with the bytes a second that they offer, the largest first.
    pub(super) fn offered(&self) -> Vec<(&str, f64)> {
        let mut rates = Vec::from_iter(self.largest.iter().map(|it| (&*it.name, self.per_second(it.offered_bytes))));
        rates.sort_by(|a, b| b.1.total_cmp(&a.1));
        rates
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_names_neither_grows_the_table_nor_hides_a_large_service() {
        let mut senders = Senders::new(0);
        for number in 0..1000 {
            senders.add("large", 10.0, true);
            senders.add(&format!("{number}{}", "é".repeat(1000)), 1.0, true);
        }
        senders.update(1_000_000_000, 3000.0, 1);
        assert_eq!(senders.largest.len(), MAX_SENDERS);
        assert!(senders.largest.iter().all(|sender| sender.name.len() <= MAX_NAME_BYTES));
        let Standing::Large(Excess { offered, share }) = senders.standing_of("large") else { panic!("{senders:?}") };
        assert_eq!([offered, share].map(f64::round), [10_000.0, 2150.0]);
        assert_eq!(senders.standing_of("new"), Standing::Small);
    }
}

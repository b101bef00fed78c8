//! Checks passwords with bcrypt, so that wrong passwords do not delay right ones.
//!
//! A check takes about 80 ms of CPU. Both results are cached, equal checks run once, and callers take turns in a bounded
//! queue: first the names of an address, and then the addresses.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;

use flamestore_tasks::{blocking, cores};
use parking_lot::Mutex;
use quick_cache::sync::Cache;
use ring::hmac;
use tokio::sync::{Semaphore, watch};

use crate::error::CredentialsError;
use crate::refusal::{AuthRefusal, RefusalReason};
use crate::secret::random;

/// bcrypt ignores further bytes, so longer passwords are refused.
const MAX_PASSWORD_BYTES: usize = 72;
/// The size of each of the two caches.
const MAX_CACHED: usize = 16_384;
const MAX_RUNNING: usize = 4;
const MAX_WAITING: usize = 1024;
const MAX_WAITING_PER_ADDRESS: usize = 128;
const MAX_WAITING_PER_NAME: usize = 32;

/// An HMAC with the random key of this process.
type Tag = [u8; 32];
type Verify = Box<dyn Fn(&[u8], &str) -> bool + Send + Sync>;

/// One password to compare with one hash.
#[derive(Clone, Copy)]
pub(crate) struct Attempt<'a> {
    pub name: &'a str,
    pub password: &'a [u8],
    pub hash: &'a Arc<str>,
    /// The hash belongs to another name. The check only takes its time, and always fails.
    pub is_decoy: bool,
    pub address: Option<IpAddr>,
}

pub(crate) struct Passwords {
    key: hmac::Key,
    /// The caches are separate, so that wrong passwords cannot evict right ones. Their keys cover the hash, so the
    /// entries stay correct after a reload.
    right: Cache<Tag, ()>,
    wrong: Cache<Tag, ()>,
    queue: Mutex<Queue>,
    running: Semaphore,
    verify: Verify,
}

#[derive(Default)]
struct Queue {
    /// The results of waiting and running checks.
    results: HashMap<Tag, watch::Receiver<Option<bool>>>,
    lanes: HashMap<LaneKey, Lane>,
}

/// An address, and optionally a name that it sent.
type LaneKey = (Option<IpAddr>, Option<Tag>);

/// Lets one check at a time go on, in the order of arrival.
#[derive(Default)]
struct Lane {
    checks: usize,
    turn: Arc<tokio::sync::Mutex<()>>,
}

impl Passwords {
    pub(crate) fn new() -> Result<Arc<Self>, CredentialsError> {
        let verify = |password: &[u8], hash: &str| bcrypt::verify(password, hash).unwrap_or(false);
        Self::with((cores() / 2).clamp(1, MAX_RUNNING), Box::new(verify))
    }

    fn with(running: usize, verify: Verify) -> Result<Arc<Self>, CredentialsError> {
        Ok(Arc::new(Passwords {
            key: hmac::Key::new(hmac::HMAC_SHA256, &random::<32>()?),
            right: Cache::new(MAX_CACHED),
            wrong: Cache::new(MAX_CACHED),
            queue: Mutex::default(),
            running: Semaphore::new(running),
            verify,
        }))
    }

    /// Picks one of `choices` for a name. The result is stable, and callers cannot predict it.
    pub(crate) fn pick<'a, T>(&self, name: &str, choices: &'a [T]) -> Option<&'a T> {
        let [a, b, ..] = self.tag(&[name.as_bytes()]);
        choices.get(usize::from(u16::from_be_bytes([a, b])).checked_rem(choices.len())?)
    }

    /// Whether the password is cached as right.
    pub(crate) fn is_known(&self, attempt: Attempt<'_>) -> bool {
        self.right.get(&self.tag_of(attempt)).is_some()
    }

    /// Whether the password is right.
    pub(crate) async fn check(self: &Arc<Self>, attempt: Attempt<'_>) -> Result<bool, AuthRefusal> {
        if attempt.password.len() > MAX_PASSWORD_BYTES {
            return Ok(false);
        }
        let busy = || RefusalReason::Busy.because("too many passwords wait for their check: try again, or use a token");
        let tag = self.tag_of(attempt);
        let mut result = {
            // A check fills the cache before it leaves the queue. With the lock, one of the two has it.
            let mut queue = self.queue.lock();
            if self.right.get(&tag).is_some() {
                return Ok(true);
            }
            if self.wrong.get(&tag).is_some() {
                return Ok(false);
            }
            match queue.results.get(&tag) {
                Some(result) => result.clone(),
                None => self.enqueue(&mut queue, tag, attempt).ok_or_else(busy)?,
            }
        };
        let is_right = result.wait_for(Option::is_some).await.ok().and_then(|result| *result);
        is_right.ok_or_else(busy)
    }

    /// Starts a check if the queue has room. It has its own task, so it finishes even if its first caller disconnects.
    fn enqueue(
        self: &Arc<Self>,
        queue: &mut Queue,
        tag: Tag,
        attempt: Attempt<'_>,
    ) -> Option<watch::Receiver<Option<bool>>> {
        let address = attempt.address.map(network);
        let lanes = [(address, Some(self.tag(&[attempt.name.as_bytes()]))), (address, None)];
        let [of_name, of_address] = lanes.map(|key| queue.lanes.get(&key).map_or(0, |lane| lane.checks));
        // The second half of the queue is reserved for addresses that have no check in it.
        let room = if of_address == 0 { MAX_WAITING } else { MAX_WAITING / 2 };
        if queue.results.len() >= room || of_address >= MAX_WAITING_PER_ADDRESS || of_name >= MAX_WAITING_PER_NAME {
            return None;
        }
        let [name_turn, address_turn] = lanes.map(|key| {
            let lane = queue.lanes.entry(key).or_default();
            lane.checks += 1;
            Arc::clone(&lane.turn)
        });
        let (sender, result) = watch::channel(None);
        queue.results.insert(tag, result.clone());

        let (this, password, hash) = (Arc::clone(self), attempt.password.to_vec(), Arc::clone(attempt.hash));
        let is_decoy = attempt.is_decoy;
        tokio::spawn(async move {
            let _turns = (name_turn.lock().await, address_turn.lock().await, this.running.acquire().await);
            let checker = Arc::clone(&this);
            let verified = blocking(move || (checker.verify)(&password, &hash) && !is_decoy).await;
            if let Ok(is_right) = verified {
                let cache = if is_right { &this.right } else { &this.wrong };
                cache.insert(tag, ());
            }
            this.queue.lock().leave(&tag, lanes);
            sender.send_replace(verified.ok());
        });
        Some(result)
    }

    fn tag_of(&self, attempt: Attempt<'_>) -> Tag {
        self.tag(&[attempt.name.as_bytes(), attempt.hash.as_bytes(), attempt.password, &[u8::from(attempt.is_decoy)]])
    }

    /// The lengths are included, so that bytes cannot move from one part to the next.
    fn tag(&self, parts: &[&[u8]]) -> Tag {
        let mut context = hmac::Context::with_key(&self.key);
        for part in parts {
            context.update(&part.len().to_be_bytes());
            context.update(part);
        }
        let tag = context.sign();
        std::array::from_fn(|i| tag.as_ref()[i])
    }
}

impl Queue {
    fn leave(&mut self, tag: &Tag, lanes: [LaneKey; 2]) {
        self.results.remove(tag);
        for key in lanes {
            match self.lanes.get_mut(&key) {
                Some(lane) if lane.checks > 1 => lane.checks -= 1,
                _ => drop(self.lanes.remove(&key)),
            }
        }
    }
}

/// Returns the part of an address that identifies a caller. One IPv6 host can use a whole /64.
fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(v6) => Ipv6Addr::from_bits(v6.to_bits() & (u128::MAX << 64)).into(),
        v4 => v4,
    }
}

#[cfg(test)]
mod tests;

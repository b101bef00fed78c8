//! Pauses the requests to a host for as long as it asks. GitHub bans clients that go on.

use std::time::Duration;

use flamestore_clock::Clock;
use http::StatusCode;

use crate::web::Reply;

/// The pause if the host names none. It doubles with each refusal in a row.
const FIRST_PAUSE: Duration = Duration::from_secs(60);
const MIN_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(3600);

#[derive(Default)]
pub(super) struct RateLimit {
    paused_at_nanos: u64,
    pause: Duration,
    refusals: u32,
}

impl RateLimit {
    pub(super) fn pause_left(&self, clock: &dyn Clock) -> Option<Duration> {
        self.pause.checked_sub(clock.since(self.paused_at_nanos)).filter(|left| !left.is_zero())
    }

    /// Returns whether the reply is a refusal because of the rate.
    pub(super) fn observe(&mut self, reply: &Reply, clock: &dyn Clock) -> bool {
        // GitHub starts its headers with `x-`, and GitLab does not.
        let number = |name: &str| reply.header(name).or(reply.header(&format!("x-{name}")))?.trim().parse::<u64>().ok();
        let retry_after = number("retry-after").map(Duration::from_secs);
        let is_used_up = number("ratelimit-remaining") == Some(0);
        let now = Duration::from_millis(clock.now_millis().max(0).unsigned_abs());
        let until_reset = number("ratelimit-reset").map(|reset| Duration::from_secs(reset).saturating_sub(now));
        let until_reset = until_reset.filter(|_| is_used_up);

        let says_so = || String::from_utf8_lossy(reply.body.as_deref().unwrap_or_default()).contains("rate limit");
        let is_refusal = reply.status == StatusCode::TOO_MANY_REQUESTS
            || (reply.status == StatusCode::FORBIDDEN && (retry_after.is_some() || is_used_up || says_so()));
        let pause = match is_refusal {
            true => retry_after.or(until_reset).or(Some(FIRST_PAUSE.saturating_mul(1 << self.refusals.min(6)))),
            false => until_reset,
        };
        self.refusals = if is_refusal { self.refusals.saturating_add(1) } else { 0 };
        if let Some(pause) = pause {
            self.paused_at_nanos = clock.monotonic_nanos();
            self.pause = pause.clamp(MIN_PAUSE, MAX_PAUSE);
        }
        is_refusal
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;

    use super::*;

    const NOW: i64 = 1_800_000_000;

    /// Returns the pause in seconds after each of some equal replies.
    fn pauses<const N: usize>(status: u16, headers: &[(&'static str, &str)], body: &str) -> [u64; N] {
        let clock = ManualClock::at_nanos(NOW * 1_000_000_000);
        let reply = Reply {
            status: StatusCode::from_u16(status).unwrap(),
            headers: headers.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect(),
            body: Some(body.into()),
        };
        let mut limit = RateLimit::default();
        std::array::from_fn(|_| {
            limit.observe(&reply, &*clock);
            let pause = limit.pause_left(&*clock).unwrap_or_default();
            clock.advance(pause);
            assert_eq!(limit.pause_left(&*clock), None);
            pause.as_secs()
        })
    }

    #[test]
    fn the_pause_is_the_one_that_the_host_documents() {
        let reset = (NOW + 900).to_string();
        let used_up = [("x-ratelimit-remaining", "0"), ("x-ratelimit-reset", &reset)];
        assert_eq!(pauses(403, &used_up, ""), [900]);
        assert_eq!(pauses(200, &used_up, ""), [900]);
        assert_eq!(pauses(429, &[("ratelimit-remaining", "0"), ("ratelimit-reset", &reset)], ""), [900]);
        assert_eq!(pauses(403, &[("retry-after", "30"), used_up[0], used_up[1]], ""), [30]);
        assert_eq!(pauses(403, &[], "You have exceeded a secondary rate limit"), [60, 120, 240]);
        assert_eq!(pauses(429, &[("retry-after", "99999999")], ""), [3600]);
        assert_eq!(pauses(403, &[("x-ratelimit-remaining", "7"), used_up[1]], "Forbidden"), [0]);
    }
}

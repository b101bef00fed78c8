//! The keys of an issuer that publishes them at a URL.

use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::files::decode_text;
use crate::jwk::{KeySet, Signed};
use crate::jwt::Jwt;
use crate::network::{CallIssuer, IssuerRequest, IssuerResponse};

/// The keys with which the JWTs of an issuer are checked.
pub(crate) enum Keys {
    File(KeySet),
    Url(Arc<KeyCache>),
}

/// Keys of this age are fetched again in the background.
const REFRESH_AGE: Duration = Duration::from_secs(15 * 60);
/// Keys of this age are not used, because the issuer may have withdrawn them.
const MAX_AGE: Duration = Duration::from_secs(24 * 3600);
/// The least time between two fetches for unknown keys, which any caller can cause.
const UNKNOWN_KEY_PAUSE: Duration = Duration::from_secs(10);
/// The least time between a failed fetch and the next one.
const FAILURE_PAUSE: Duration = Duration::from_secs(2);

pub(crate) struct KeyCache {
    pub url: String,
    call: CallIssuer,
    clock: Arc<dyn Clock>,
    state: Mutex<State>,
}

/// All times are those of the monotonic clock.
#[derive(Default)]
struct State {
    keys: Option<(u64, Arc<KeySet>)>,
    /// The failure of the last fetch.
    failure: Option<(u64, String)>,
    fetched_for_unknown_key: Option<u64>,
    /// This channel closes when the running fetch ends.
    running: Option<watch::Receiver<()>>,
}

impl KeyCache {
    pub(crate) fn new(url: &str, call: &CallIssuer, clock: &Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(KeyCache {
            url: url.to_owned(),
            call: Arc::clone(call),
            clock: Arc::clone(clock),
            state: Mutex::default(),
        })
    }

    /// Checks a signature. The error is the reason why the keys cannot be fetched.
    pub(crate) async fn check(self: &Arc<Self>, jwt: &Jwt<'_>) -> Result<Signed, String> {
        let cached = self.usable(&self.state.lock());
        if let Some((age, keys)) = &cached {
            let signed = keys.check(jwt);
            if signed != Signed::UnknownKey {
                if *age >= REFRESH_AGE {
                    self.start_fetch(false);
                }
                return Ok(signed);
            }
        }
        if let Some(mut running) = self.start_fetch(cached.is_some()) {
            // Nothing is sent, so the result is always that the channel has closed.
            let _ = running.changed().await;
        }
        let (fetched, failure) = {
            let state = self.state.lock();
            (self.usable(&state), state.failure.clone())
        };
        match (fetched.map_or(Signed::UnknownKey, |(_, keys)| keys.check(jwt)), failure) {
            (Signed::UnknownKey, Some((_, why))) => Err(why),
            (signed, _) => Ok(signed),
        }
    }

    /// Returns the age of the keys and the keys, unless they are too old.
    fn usable(&self, state: &State) -> Option<(Duration, Arc<KeySet>)> {
        let (fetched, keys) = state.keys.as_ref()?;
        Some((self.clock.since(*fetched), Arc::clone(keys))).filter(|(age, _)| *age < MAX_AGE)
    }

    /// Starts a fetch unless one runs or a pause forbids it. Returns the running fetch.
    fn start_fetch(self: &Arc<Self>, is_for_unknown_key: bool) -> Option<watch::Receiver<()>> {
        let mut state = self.state.lock();
        if let Some(running) = state.running.as_ref().filter(|running| running.has_changed().is_ok()) {
            return Some(running.clone());
        }
        if state.failure.as_ref().is_some_and(|(time, _)| self.clock.since(*time) < FAILURE_PAUSE) {
            return None;
        }
        if is_for_unknown_key {
            if state.fetched_for_unknown_key.is_some_and(|time| self.clock.since(time) < UNKNOWN_KEY_PAUSE) {
                return None;
            }
            state.fetched_for_unknown_key = Some(self.clock.monotonic_nanos());
        } else if self.usable(&state).is_some_and(|(age, _)| age < REFRESH_AGE) {
            // Another request has fetched the keys in the meantime.
            return None;
        }
        let (sender, running) = watch::channel(());
        let this = Arc::clone(self);
        tokio::spawn(async move {
            this.fetch_now().await;
            drop(sender);
        });
        state.running = Some(running.clone());
        Some(running)
    }

    async fn fetch_now(&self) {
        let parse = |body: Vec<u8>| decode_text(&body).and_then(|text| KeySet::parse(&text)).map_err(|e| e.to_string());
        let fetched =
            (self.call)(IssuerRequest::get(&self.url)).await.and_then(IssuerResponse::into_body).and_then(parse);
        let mut state = self.state.lock();
        let now = self.clock.monotonic_nanos();
        match fetched {
            Ok(keys) => (state.keys, state.failure) = (Some((now, Arc::new(keys))), None),
            // The URL may have a password.
            Err(why) => state.failure = Some((now, why.replace(&self.url, "the URL of the keys"))),
        }
    }
}

//! Sends the requests to one server, within its rate limit, and explains its failures.

use std::collections::HashMap;
use std::sync::Arc;

use flamestore_tasks::blocking;
use http::StatusCode;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use tokio::sync::Semaphore;

use super::rate_limit::RateLimit;
use crate::answer::{Absence, AbsenceReason};
use crate::sources::SourceSettings;
use crate::text::Content;
use crate::web::Reply;

pub(super) const JSON: &str = "application/json";
/// GitHub counts concurrent requests against a client.
const MAX_CONCURRENT: usize = 4;
/// GitHub cuts a tree at 7 MB, and its JSON is larger than that.
const MAX_RESPONSE_BYTES: usize = 32 << 20;

pub(crate) struct Server {
    /// It may have a password, so messages have the name instead.
    pub(super) url: String,
    name: String,
    pub(super) settings: Arc<SourceSettings>,
    /// By [account](crate::Web::account), so that one token does not stop the others.
    rate_limits: Mutex<HashMap<String, RateLimit>>,
    slots: Semaphore,
}

impl Server {
    pub(crate) fn new(url: &str, name: &str, settings: Arc<SourceSettings>) -> Self {
        Server {
            url: url.to_owned(),
            name: name.to_owned(),
            settings,
            rate_limits: Mutex::default(),
            slots: Semaphore::new(MAX_CONCURRENT),
        }
    }

    pub(crate) async fn file(&self, route: &str, accept: &str) -> Result<Content, Absence> {
        let max_bytes = self.settings.max_file_bytes;
        let reply = self.send(route, accept, max_bytes).await?;
        // GitHub describes a folder or a submodule in JSON, whatever was asked for.
        let is_file = |reply: &Reply| !reply.header("content-type").is_some_and(|kind| kind.starts_with(JSON));
        Ok(reply.filter(is_file).map_or(Content::Missing, |reply| Content::of(reply.body, max_bytes)))
    }

    /// Returns `None` if the server does not have what the route names.
    pub(super) async fn get(&self, route: &str, accept: &str) -> Result<Option<Reply>, Absence> {
        self.send(route, accept, MAX_RESPONSE_BYTES).await
    }

    pub(super) async fn json<T: DeserializeOwned + Send + 'static>(&self, route: &str) -> Result<Option<T>, Absence> {
        match self.get(route, JSON).await? {
            Some(reply) => self.parse(reply.body).await.map(Some),
            None => Ok(None),
        }
    }

    pub(super) async fn parse<T: DeserializeOwned + Send + 'static>(
        &self,
        body: Option<Vec<u8>>,
    ) -> Result<T, Absence> {
        let parsed = blocking(move || serde_json::from_slice(&body?).ok()).await;
        parsed.ok().flatten().ok_or_else(|| self.unexpected())
    }

    pub(super) fn unexpected(&self) -> Absence {
        AbsenceReason::Unavailable
            .because(format!("{} sends an unexpected response: check its kind in source_hosts", self.name))
    }

    /// No message quotes the response, which could repeat a token.
    async fn send(&self, route: &str, accept: &str, max_bytes: usize) -> Result<Option<Reply>, Absence> {
        let name = &self.name;
        let _slot = self.slots.acquire().await;
        let account = self.settings.web.account(&self.url, route);
        self.check_rate_limit(&account)?;
        let reply = self.settings.web.get(&self.url, route, accept, max_bytes).await;
        let reply =
            reply.map_err(|fault| AbsenceReason::Unavailable.because(format!("{name} is not available: {fault}")))?;
        let is_limited =
            self.rate_limits.lock().entry(account.clone()).or_default().observe(&reply, &*self.settings.clock);
        if is_limited {
            self.check_rate_limit(&account)?;
        }
        match reply.status {
            StatusCode::OK => Ok(Some(reply)),
            // GitHub answers 422 for an unknown commit, and 409 for an empty repository.
            StatusCode::NOT_FOUND | StatusCode::GONE | StatusCode::CONFLICT | StatusCode::UNPROCESSABLE_ENTITY => {
                Ok(None)
            }
            status @ (StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) => Err(AbsenceReason::Denied
                .because(format!("{name} answers {status}: check its token in outbound.credentials_files"))),
            status => Err(AbsenceReason::Unavailable.because(format!("{name} answers {status}"))),
        }
    }

    fn check_rate_limit(&self, account: &str) -> Result<(), Absence> {
        match self.rate_limits.lock().get(account).and_then(|limit| limit.pause_left(&*self.settings.clock)) {
            Some(left) => Err(AbsenceReason::RateLimited.because(format!(
                "the rate limit of {} is used up: try again in {} s",
                self.name,
                left.as_secs_f64().ceil()
            ))),
            None => Ok(()),
        }
    }
}

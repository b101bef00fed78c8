//! The requests of an import to the server, for one tenant.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io::BufReader;
use std::time::Duration;

use flamestore_import::SourceSeries;
use flamestore_model::TimeRange;
use flamestore_model::time::HOUR_MS;
use flamestore_proto::push::v1::{PushRequest, RawProfileSeries};
use flamestore_proto::types::v1::{LabelNamesRequest, LabelNamesResponse, LabelPair};
use http::StatusCode;
use indicatif::ProgressBar;
use prost::Message;
use serde::Deserialize;

use super::Pyroscope;
use super::stored::{SeriesTimes, Stored};
use crate::cli::Connection;
use crate::client::{Client, Kept, Upload};
use crate::failure::{Exit, Failure};
use crate::times;

const TIMES_PATH: &str = "/api/v1/import/times";
/// The pause before a retry doubles within these bounds. Only the longest one is reported, because each flush causes short ones.
const FIRST_PAUSE: Duration = Duration::from_millis(250);
const MAX_PAUSE: Duration = Duration::from_secs(8);
/// Profiles that expire within this time count as expired, because the retention moves on while a request waits.
const EXPIRY_MARGIN_NANOS: i64 = 60_000_000_000;

pub(super) struct Target {
    pushes: Client,
    queries: Client,
    retry_for: Duration,
    /// As the server has read it.
    pub(super) tenant: String,
    /// The end of the retention at `connected_nanos`.
    kept_from_nanos: i64,
    connected_nanos: i64,
    /// Names with dots, by their form with underscores.
    dotted: BTreeMap<String, String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Times {
    tenant: String,
    kept_from_nanos: i64,
    series: Vec<SeriesTimes>,
}

impl Target {
    pub(super) fn connect(connection: &Connection, args: &Pyroscope, tenant: String) -> Result<Self, Failure> {
        let of_tenant = Connection { tenant: Some(tenant), ..connection.clone() };
        let url = args.query_url.clone().unwrap_or_else(|| connection.url.clone());
        let pushes = Client::new(&of_tenant)?;
        let queries = Client::new(&Connection { url, ..of_tenant })?;
        let connected_nanos = times::now_nanos();
        let Times { tenant, kept_from_nanos, .. } =
            get_times(&queries, "").map_err(|failure| match failure.status {
                Some(StatusCode::NOT_FOUND) => {
                    failure.at("an import needs Flamestore, and in a cluster the query-frontend at --query-url")
                }
                Some(StatusCode::FORBIDDEN) => {
                    failure.at("to import into another tenant, such as anonymous, use --source-tenant NAME=NEW")
                }
                _ => failure,
            })?;
        let end = times::now_nanos() / 1_000_000;
        let request = LabelNamesRequest { matchers: Vec::new(), start: end - HOUR_MS, end };
        let live: LabelNamesResponse = queries.call("querier.v1.QuerierService/LabelNames", &request)?;
        // A tenant that has both forms keeps both.
        let is_dotted = |name: &&String| name.contains('.') && !live.names.contains(&name.replace('.', "_"));
        let dotted = live.names.iter().filter(is_dotted).chain(&args.dotted_labels);
        let dotted: BTreeMap<_, _> = dotted.map(|name| (name.replace('.', "_"), name.clone())).collect();
        for (stored, name) in &dotted {
            note!("flamectl: {}", crate::columns::plain(&format!("{tenant}: the label {stored} becomes {name}")));
        }
        Ok(Target { pushes, queries, retry_for: args.retry_for, tenant, kept_from_nanos, connected_nanos, dotted })
    }

    /// The time of the oldest profile that is imported now. The server cannot tell whether it has had an expired one.
    pub(super) fn oldest_nanos(&self) -> i64 {
        self.kept_from_nanos.saturating_add(times::now_nanos() - self.connected_nanos + EXPIRY_MARGIN_NANOS)
    }

    pub(super) fn labels(&self, series: &SourceSeries) -> Vec<LabelPair> {
        let is_free = |new: &&String| series.labels.iter().all(|(name, _)| name != *new);
        let pair = |(name, value): &(String, String)| LabelPair {
            name: self.dotted.get(name).filter(is_free).unwrap_or(name).clone(),
            value: value.clone(),
        };
        series.labels.iter().map(pair).collect()
    }

    /// Returns the profiles with the service and the type of a series.
    pub(super) fn stored(&self, series: &SourceSeries, range: TimeRange, bar: &ProgressBar) -> Result<Stored, Failure> {
        Ok(Stored::of(self.with_retries(bar, || get_times(&self.queries, &self.times_query(series, range)))?.series))
    }

    fn times_query(&self, series: &SourceSeries, range: TimeRange) -> String {
        let oldest_nanos = self.oldest_nanos().max(0);
        let profile_type = series.profile_type.each_ref().map(|part| part.replace(':', "_")).join(":");
        let [from, until] = [range.from_nanos, range.to_nanos].map(|nanos| nanos.max(oldest_nanos) / 1_000_000_000);
        let [from, until] = [from, until + 1].map(|seconds| times::shown(seconds * 1000));
        let pairs = [("service", &series.service), ("type", &profile_type), ("from", &from), ("until", &until)];
        form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish()
    }

    /// Also returns whether the request was repeated. Its duplicates may then come from its own first attempt.
    pub(super) fn push(&self, series: Vec<RawProfileSeries>, bar: &ProgressBar) -> Result<(Kept, bool), Failure> {
        let body = PushRequest { series }.encode_to_vec();
        let path = "/api/v1/import";
        let content_type = "application/proto";
        let length = body.len() as u64;
        let upload = Upload { path, content_type, gzip: false, length, is_large: false };
        let is_retry = Cell::new(false);
        self.with_retries(bar, || {
            let was_sent = is_retry.replace(true);
            let kept = self.pushes.push(&upload, Duration::ZERO, || &body[..], |_, _| {})?;
            Ok((kept, was_sent))
        })
    }

    /// An import takes hours, so it also waits for a server that restarts.
    fn with_retries<T>(&self, bar: &ProgressBar, request: impl Fn() -> Result<T, Failure>) -> Result<T, Failure> {
        let mut pause = FIRST_PAUSE;
        let mut left = self.retry_for;
        loop {
            let failure = match request() {
                Err(failure)
                    if failure.exit != Exit::Refused || failure.status == Some(StatusCode::TOO_MANY_REQUESTS) =>
                {
                    failure
                }
                ended => return ended,
            };
            let Some(rest) = left.checked_sub(pause) else { return Err(failure) };
            if pause == MAX_PAUSE {
                bar.suspend(|| note!("flamectl: {failure}; trying again"));
            }
            std::thread::sleep(pause);
            pause = MAX_PAUSE.min(pause * 2);
            left = rest;
        }
    }
}

fn get_times(client: &Client, query: &str) -> Result<Times, Failure> {
    serde_json::from_reader(BufReader::new(client.get_stream(&format!("{TIMES_PATH}?{query}"))?))
        .map_err(Failure::bad_answer)
}

//! Plain HTTP endpoints for queries: `/pyroscope/render`, `/pyroscope/render-diff` and `/pyroscope/label-values`, also
//! without the prefix, `/api/v1/query`, and those of [`advice`], [`code`], [`costs`], [`export`], [`growth`], [`source`],
//! [`spans`] and [`times`].

mod advice;
mod code;
pub(crate) mod compare;
mod costs;
mod export;
mod growth;
pub(crate) mod regressions;
mod source;
mod spans;
mod times;

use std::collections::HashMap;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{RawQuery, State};
use axum::response::{IntoResponse, Response};
use flamestore_analysis::Caller;
use flamestore_flamegraph::series::Aggregation;
use flamestore_model::labels::names;
use flamestore_model::{Fault, QueryText, Question, Select, parameter, time_text};
use flamestore_rpc::{Access, HttpRoutes, plain_response};
use http::header::CONTENT_TYPE;

use crate::frontend::Frontend;
use crate::partial;
use crate::render::{self, FileFormat, RenderRequest, Selection};
use crate::text_query::{explain, run_text_query};

/// Returns the routes. They need the tenant that the RPC layer attaches to the request.
pub fn routes(frontend: Arc<Frontend>) -> HttpRoutes {
    let mut router = HttpRoutes::new();
    for prefix in ["/pyroscope", ""] {
        router = router
            .get(&format!("{prefix}/render"), Access::Read, render)
            .get(&format!("{prefix}/render-diff"), Access::Read, render_diff)
            .get(&format!("{prefix}/label-values"), Access::Read, label_values)
            .get(&format!("{prefix}/labels"), Access::Read, label_names);
    }
    router
        .get("/api/v1/query", Access::Read, query)
        .get("/api/v1/query/parse", Access::Read, parse_query)
        .post("/api/v1/export", Access::Read, export::export)
        .get("/api/v1/spans", Access::Read, spans::spans)
        .get("/api/v1/endpoints", Access::Read, spans::endpoints)
        .get("/api/v1/advice", Access::Read, advice::advice)
        .get("/api/v1/growth", Access::Read, growth::growth)
        .get("/api/v1/import/times", Access::Admin, times::times)
        .get("/api/v1/costs", Access::Read, costs::costs)
        .get("/api/v1/lines", Access::Read, code::lines)
        .post("/api/v1/lines", Access::Read, code::lines)
        .get("/api/v1/source", Access::Read, source::source)
        .get("/api/v1/commits", Access::Read, source::commits)
        .get("/api/v1/debuginfo/missing", Access::Read, code::missing_names)
        .post("/api/v1/debuginfo/missing", Access::Read, code::missing_names)
        .with_state(frontend)
}

const DEFAULT_ROWS: usize = 100;
const MAX_ROWS: usize = 10_000;

/// Parameters that older user interfaces and browsers add against caching.
const WITHOUT_EFFECT: [&str; 2] = ["refreshToken", "_"];

/// The parameters of a query string, by [`parameter::spelling`]. If a parameter is repeated, the first value is used.
pub(crate) struct Parameters(HashMap<String, String>);

impl Parameters {
    /// Reads the parameters of an endpoint.
    ///
    /// Errors: `Invalid` for a parameter that the endpoint does not have. If it were ignored, the response would be that
    /// to another request.
    pub(crate) fn read(query: Option<String>, known: &[&str]) -> Result<Self, Fault> {
        let is_known = |word: &str| known.iter().any(|known| parameter::spelling(known) == word);
        let mut all = HashMap::new();
        for (name, value) in form_urlencoded::parse(query.unwrap_or_default().as_bytes()) {
            let word = parameter::spelling(&name);
            if !is_known(&word) && !WITHOUT_EFFECT.contains(&&*name) && !name.is_empty() {
                return Err(Fault::invalid(format!("{name}: no such parameter: use {}", known.join(", "))));
            }
            all.entry(word).or_insert_with(|| value.into_owned());
        }
        Ok(Parameters(all))
    }

    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(&parameter::spelling(name)).map(String::as_str).filter(|v| !v.is_empty())
    }

    /// Reads a parameter whose empty value must not mean the default.
    fn get_even_if_empty(&self, name: &str) -> Option<&str> {
        self.0.get(&parameter::spelling(name)).map(String::as_str)
    }

    /// Reads a parameter that is false by default.
    fn switch(&self, name: &str) -> Result<bool, Fault> {
        match self.word(name).as_deref() {
            None | Some("false") => Ok(false),
            Some("true") => Ok(true),
            Some(other) => Err(Fault::invalid(format!("{name} is {other:?}: use true or false"))),
        }
    }

    /// Returns a value in lower case.
    fn word(&self, name: &str) -> Option<String> {
        self.get(name).map(str::to_ascii_lowercase)
    }

    /// Parses a time.
    fn time_ms(&self, name: &str, now_ms: i64) -> Result<Option<i64>, Fault> {
        let Some(text) = self.get(name) else { return Ok(None) };
        let nanos = time_text::parse_parameter(name, text, now_ms.saturating_mul(1_000_000))?;
        Ok(Some(nanos.div_euclid(1_000_000)))
    }

    fn max_nodes(&self) -> Result<Option<i64>, Fault> {
        let number =
            |text: &str| text.parse().map_err(|_| Fault::invalid(format!("max-nodes: {text:?} is not a whole number")));
        self.get("max-nodes").map(number).transpose()
    }

    /// Reads `aggregation`, which is that of the timeline. Returns the caller that sums gauges if `sum` is given.
    fn aggregated(&self, caller: Caller) -> Result<(Caller, Aggregation), Fault> {
        match self.word("aggregation").as_deref() {
            None => Ok((caller, Aggregation::Sum)),
            Some("sum") => Ok((caller.summing(), Aggregation::Sum)),
            Some("avg" | "average") => Ok((caller, Aggregation::Average)),
            Some(other) => Err(Fault::invalid(format!("unknown aggregation {other:?}: use sum or avg"))),
        }
    }

    /// Returns the number of rows to list.
    fn limit(&self) -> Result<usize, Fault> {
        let limit = self.get("limit").map_or(Some(DEFAULT_ROWS), |text| text.parse().ok());
        (limit.filter(|limit| (1..=MAX_ROWS).contains(limit)))
            .ok_or_else(|| Fault::invalid(format!("limit must be a whole number from 1 to {MAX_ROWS}")))
    }

    /// Returns the time range. The default is the last hour.
    pub(crate) fn range_ms(&self, from: &str, until: &str, now_ms: i64) -> Result<(i64, i64), Fault> {
        let until_ms = self.time_ms(until, now_ms)?.unwrap_or(now_ms);
        let from_ms = self.time_ms(from, now_ms)?.unwrap_or_else(|| until_ms.saturating_sub(LOOKBACK_MS));
        Ok((from_ms, until_ms))
    }

    /// Returns the query of a report that has one side. The default selects everything.
    fn single_query(&self) -> Result<QueryText, Fault> {
        match Question::parse(self.get("query").unwrap_or("{}"))? {
            Question::One(query) => Ok(query),
            Question::Versus(..) => Err(Fault::invalid("query: this route cannot compare with \"vs\"")),
        }
    }

    fn selection(&self, now_ms: i64) -> Result<Selection, Fault> {
        self.selection_of(["query", "from", "until"], now_ms)
    }

    /// Returns a side of a comparison. Parameters without a side apply to both.
    fn side(&self, side: &str, now_ms: i64) -> Result<Selection, Fault> {
        let own = [("query", "Query"), ("from", "From"), ("until", "Until")].map(|(common, own)| {
            let own = format!("{side}{own}");
            if self.get(&own).is_some() || self.get(common).is_none() { own } else { common.to_owned() }
        });
        self.selection_of(own.each_ref().map(String::as_str), now_ms)
    }

    fn selection_of(&self, [query, from, until]: [&str; 3], now_ms: i64) -> Result<Selection, Fault> {
        let text = self.get(query).ok_or_else(|| Fault::invalid(format!("{query:?} is required")))?;
        let (from_ms, until_ms) = self.range_ms(from, until, now_ms)?;
        Ok(Selection { query: text.to_owned(), from_ms, until_ms, max_nodes: self.max_nodes()? })
    }
}

/// Extracts the caller that the RPC layer attached to the request.
pub(crate) struct FromCaller(pub(crate) Caller);

impl axum::extract::FromRequestParts<Arc<Frontend>> for FromCaller {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut http::request::Parts, frontend: &Arc<Frontend>) -> Result<Self, Response> {
        frontend.caller(&parts.extensions).map(FromCaller).map_err(|fault| plain_response(fault).into_response())
    }
}

async fn render(
    State(frontend): State<Arc<Frontend>>,
    FromCaller(caller): FromCaller,
    RawQuery(query): RawQuery,
) -> Response {
    let answer = async {
        let known = ["query", "from", "until", "max-nodes", "format", "groupBy", "aggregation", "name"];
        let parameters = Parameters::read(query, &known)?;
        let (caller, aggregation) = parameters.aggregated(caller)?;
        // Pyroscope before 1.0 calls the query `name`.
        let text = if parameters.get("query").is_none() && parameters.get("name").is_some() { "name" } else { "query" };
        let selection = parameters.selection_of([text, "from", "until"], caller.limits.now_ms)?;
        if let Some(format) = FileFormat::parse(parameters.word("format").as_deref())? {
            return frontend.render_file(&caller, &selection, format).await;
        }
        let group_by = parameters.get("groupBy").map(str::to_owned);
        let rendered = render::render(&caller, RenderRequest { selection, group_by, aggregation }).await?;
        json(&rendered)
    };
    answer.await.unwrap_or_else(refused)
}

/// Handles `/api/v1/query`.
async fn query(
    State(frontend): State<Arc<Frontend>>,
    FromCaller(caller): FromCaller,
    RawQuery(query): RawQuery,
) -> Response {
    let answer = async {
        let parameters = Parameters::read(query, &["query", "from", "until", "max-nodes", "format", "aggregation"])?;
        let (caller, aggregation) = parameters.aggregated(caller)?;
        let selection = parameters.selection(caller.limits.now_ms)?;
        match FileFormat::parse(parameters.word("format").as_deref())? {
            None => json(&run_text_query(&caller, &selection, aggregation).await?),
            Some(format) => frontend.render_file(&caller, &selection, format).await,
        }
    };
    answer.await.unwrap_or_else(refused)
}

async fn parse_query(FromCaller(caller): FromCaller, RawQuery(query): RawQuery) -> Response {
    let answer = async {
        let selection = Parameters::read(query, &["query", "from", "until"])?.selection(caller.limits.now_ms)?;
        json(&explain(&caller, &selection).await?)
    };
    answer.await.unwrap_or_else(refused)
}

async fn render_diff(FromCaller(caller): FromCaller, RawQuery(query): RawQuery) -> Response {
    let answer = async {
        let known = [
            "leftQuery",
            "leftFrom",
            "leftUntil",
            "rightQuery",
            "rightFrom",
            "rightUntil",
            "query",
            "from",
            "until",
            "max-nodes",
            "format",
            "aggregation",
        ];
        let parameters = Parameters::read(query, &known)?;
        let (caller, _) = parameters.aggregated(caller)?;
        if let Some(other) = parameters.word("format").filter(|format| format != "json") {
            return Err(Fault::invalid(format!("unknown format {other:?}: use json")));
        }
        let now_ms = caller.limits.now_ms;
        let left = parameters.side("left", now_ms)?;
        let right = parameters.side("right", now_ms)?;
        json(&render::render_diff(&caller, left, right).await?)
    };
    answer.await.unwrap_or_else(refused)
}

/// Handles `/pyroscope/label-values`. Returns the values of a label between `from` and `until`. For `__name__`, returns
/// the profile types.
async fn label_values(FromCaller(caller): FromCaller, RawQuery(query): RawQuery) -> Response {
    let answer = async {
        let parameters = Parameters::read(query, &["label", "query", "from", "until"])?;
        let label = parameters.get("label").ok_or_else(|| Fault::invalid("label parameter is required"))?;
        let label = if label == names::PROFILE_NAME { names::PROFILE_TYPE } else { label };
        let values = match select(&caller, &parameters)? {
            Some(select) => caller.label_values(select, label).await?,
            None => Vec::new(),
        };
        json(&partial::label_values(&caller, label, values, false)?)
    };
    answer.await.unwrap_or_else(refused)
}

async fn label_names(FromCaller(caller): FromCaller, RawQuery(query): RawQuery) -> Response {
    let answer = async {
        let parameters = Parameters::read(query, &["query", "from", "until"])?;
        let names = match select(&caller, &parameters)? {
            Some(select) => caller.label_names(select).await?,
            None => Vec::new(),
        };
        json(&partial::label_names(&caller, names)?)
    };
    answer.await.unwrap_or_else(refused)
}

/// Default range.
const LOOKBACK_MS: i64 = 3_600_000;

/// Returns the selection of a label endpoint. Returns `None` if its range is older than the maximum lookback.
fn select(caller: &Caller, parameters: &Parameters) -> Result<Option<Select>, Fault> {
    let now_ms = caller.limits.now_ms;
    let (from_ms, until_ms) = parameters.range_ms("from", "until", now_ms)?;
    let selector = parameters.get("query").map(QueryText::selector_of).transpose()?.unwrap_or_default();
    let range = caller.limits.checked(from_ms, until_ms)?;
    Ok(range.map(|range| Select { selector, ..Select::everything(range) }))
}

pub(crate) fn json<T: serde::Serialize>(value: &T) -> Result<Response, Fault> {
    let mut body = serde_json::to_vec(value).map_err(|e| Fault::internal("cannot encode the response").caused_by(e))?;
    body.push(b'\n');
    Ok(([(CONTENT_TYPE, "application/json")], Body::from(body)).into_response())
}

pub(crate) fn refused(fault: Fault) -> Response {
    plain_response(fault).into_response()
}

//! The route `/api/v1/costs`.

use axum::extract::RawQuery;
use axum::response::Response;
use flamestore_analysis::costs::{CostsRequest, RowChoice};
use flamestore_model::query_text::parse_offset_ms;
use flamestore_model::{Fault, QueryText, Question};

use super::{FromCaller, Parameters, json, refused};

pub(super) async fn costs(FromCaller(caller): FromCaller, RawQuery(query): RawQuery) -> Response {
    let answer = async { json(&caller.run(request(query, caller.limits.now_ms)?).await?) };
    answer.await.unwrap_or_else(refused)
}

fn request(query: Option<String>, now_ms: i64) -> Result<CostsRequest, Fault> {
    let known = ["query", "from", "until", "by", "function", "library", "file", "compare", "round", "sort", "limit"];
    let parameters = Parameters::read(query, &known)?;
    let query: QueryText = match Question::parse(parameters.get("query").unwrap_or("{}"))? {
        Question::One(query) => query,
        Question::Versus(..) => return Err(Fault::invalid("query: use compare=7d instead of \"vs\"")),
    };
    let (from_ms, until_ms) = parameters.range_ms("from", "until", now_ms)?;
    let usual = CostsRequest::new(query, from_ms, until_ms);
    let text = |name| parameters.get(name).map(str::to_owned);
    Ok(CostsRequest {
        compare_ms: parameters.get("compare").map(parse_offset_ms).transpose().map_err(|fault| fault.at("compare"))?,
        may_estimate: parameters.switch("round")?,
        has_default_range: text("from").is_none() && text("until").is_none(),
        rows: RowChoice {
            by: text("by").unwrap_or_else(|| usual.rows.by.clone()),
            function: text("function"),
            library: text("library"),
            file: text("file"),
        },
        sorts_by_total: match parameters.word("sort").as_deref() {
            None | Some("self") => false,
            Some("total") => true,
            Some(other) => return Err(Fault::invalid(format!("unknown sort {other:?}: use self or total"))),
        },
        limit: parameters.limit()?,
        ..usual
    })
}

//! The routes `/api/v1/spans` and `/api/v1/endpoints`.

use axum::extract::RawQuery;
use axum::response::Response;
use flamestore_analysis::Caller;
use flamestore_analysis::endpoints::EndpointsRequest;
use flamestore_analysis::spans::SpansRequest;
use flamestore_model::query_text::parse_offset_ms;
use flamestore_model::{AnyId, Fault, Select, TimeRange, TypeWanted};

use super::{FromCaller, Parameters, json, refused};
use crate::render::stored_types;

pub(super) async fn spans(FromCaller(caller): FromCaller, RawQuery(query): RawQuery) -> Response {
    let answer = async { json(&caller.run(request(&caller, query).await?).await?) };
    answer.await.unwrap_or_else(refused)
}

pub(super) async fn endpoints(FromCaller(caller): FromCaller, RawQuery(query): RawQuery) -> Response {
    let answer = async {
        let parameters = Parameters::read(query, &["query", "from", "until", "compare", "limit"])?;
        let (from_ms, until_ms) = parameters.range_ms("from", "until", caller.limits.now_ms)?;
        let compare_ms =
            parameters.get("compare").map(parse_offset_ms).transpose().map_err(|fault| fault.at("compare"))?;
        let request =
            EndpointsRequest::new(parameters.single_query()?, from_ms, until_ms, compare_ms, parameters.limit()?);
        json(&caller.run(request).await?)
    };
    answer.await.unwrap_or_else(refused)
}

async fn request(caller: &Caller, query: Option<String>) -> Result<SpansRequest, Fault> {
    let parameters = Parameters::read(query, &["query", "from", "until", "id", "limit"])?;
    let query = parameters.single_query()?;
    let readings = parameters.get("id").map(AnyId::readings).transpose()?.unwrap_or_default();
    let (from_ms, until_ms) = parameters.range_ms("from", "until", caller.limits.now_ms)?;
    let range = caller.limits.checked(from_ms, until_ms)?.and_then(|it| caller.limits.moved_back(it, query.offset_ms));
    let has_all_types = !readings.is_empty() && query.profile_type == TypeWanted::Unsaid;
    let mut select =
        Select { selector: query.selector.clone(), ..Select::everything(range.unwrap_or(TimeRange::EMPTY)) };
    if !has_all_types {
        let chosen = query.profile_type.choose(&stored_types(caller, &query, range).await?)?;
        let chosen = caller.with_further_types(chosen, &query.profile_type, &query.selector, range).await?;
        select.profile_type = Some(chosen.profile_type);
        select.type_parts = chosen.parts;
    }
    Ok(SpansRequest { select, readings, limit: parameters.limit()? })
}

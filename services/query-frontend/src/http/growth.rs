//! The route `/api/v1/growth`.

use axum::extract::RawQuery;
use axum::response::Response;
use flamestore_analysis::regressions::GrowthRequest;
use flamestore_analysis::stacktraces::MergeForm;
use flamestore_model::TypeWanted;

use super::{FromCaller, Parameters, json, refused};
use crate::render::resolved;

pub(super) async fn growth(FromCaller(caller): FromCaller, RawQuery(query): RawQuery) -> Response {
    let answer = async {
        let parameters = Parameters::read(query, &["query", "from", "until", "limit"])?;
        let mut query = parameters.single_query()?;
        if query.profile_type == TypeWanted::Unsaid {
            query.profile_type = TypeWanted::Short("inuse_space".to_owned());
        }
        let selection = parameters.selection(caller.limits.now_ms)?;
        let selection = resolved(&caller, query, &selection, MergeForm::Tree).await?.merge;
        json(&caller.run(GrowthRequest { selection, limit: parameters.limit()? }).await?)
    };
    answer.await.unwrap_or_else(refused)
}

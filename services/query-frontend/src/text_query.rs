//! Handles `/api/v1/query` and `/api/v1/query/parse`: text queries for a flame graph or a comparison.

use std::collections::BTreeSet;

use flamestore_analysis::Caller;
use flamestore_analysis::stacktraces::{MergeForm, MergeRequest};
use flamestore_flamegraph::series::Aggregation;
use flamestore_model::short_types::{ChosenType, StoredTypes};
use flamestore_model::{Fault, ProfileType, QueryText, Question, TypeWanted, query_text};
use serde_json::{Value, json};

use crate::render::{
    Rendered, Resolved, Selection, check_hidden_label, flamegraph_with_timeline, range_of, render_comparison, resolved,
    stored_types,
};

/// Runs a text query. The response has the format of `/pyroscope/render`, or of `/pyroscope/render-diff` for a
/// comparison.
pub(crate) async fn run_text_query(
    caller: &Caller,
    selection: &Selection,
    aggregation: Aggregation,
) -> Result<Rendered, Fault> {
    match sides(caller, Question::parse(&selection.query)?, selection).await? {
        (only, None) => flamegraph_with_timeline(caller, only, None, aggregation).await,
        (left, Some(right)) => render_comparison(caller, left, right).await,
    }
}

/// Describes what a text query selects, so that clients need no parser of their own.
pub(crate) async fn explain(caller: &Caller, selection: &Selection) -> Result<Value, Fault> {
    let question = Question::parse(&selection.query)?;
    let (Question::One(first) | Question::Versus(first, _)) = &question;
    let names_type = first.profile_type != TypeWanted::Unsaid;
    let word = first.profile_type.word();
    let (left, right) = sides(caller, question, selection).await?;
    let side = |Resolved { merge, left_out }: Resolved| {
        let mut side = json!({
            "profileType": merge.wanted.profile_type.to_string(),
            "namesType": names_type,
            "selector": merge.wanted.selector.to_string(),
            "offsetMs": merge.offset_ms,
        });
        if !merge.wanted.type_parts.is_empty() {
            let types = merge.wanted.type_parts.iter().map(|part| part.profile_type.to_string());
            side["profileTypes"] = json!(types.collect::<BTreeSet<_>>());
        }
        if !merge.wanted.type_parts.is_empty() || !left_out.is_empty() {
            side["shortType"] = json!(word);
        }
        if !left_out.is_empty() {
            side["leftOut"] = json!(left_out);
        }
        side
    };
    let sides: Vec<Value> = [left].into_iter().chain(right).map(side).collect();
    Ok(json!({ "sides": sides }))
}

async fn sides(
    caller: &Caller,
    question: Question,
    selection: &Selection,
) -> Result<(Resolved, Option<Resolved>), Fault> {
    match question {
        Question::One(query) => Ok((resolved(caller, query, selection, MergeForm::Flamegraph).await?, None)),
        Question::Versus(left, right) => {
            let left_range = range_of(caller, &left, selection)?;
            let right_range = range_of(caller, &right, selection)?;
            let (of_left, of_right) =
                tokio::try_join!(stored_types(caller, &left, left_range), stored_types(caller, &right, right_range))?;
            let both = [(&left, &of_left, left_range), (&right, &of_right, right_range)];
            for (text, (query, stored, range)) in query_text::sides(selection.query.trim()).into_iter().zip(both) {
                if stored.is_empty() {
                    check_hidden_label(caller, text, query, range).await?;
                }
            }
            let [left_type, right_type] =
                types_of_both((&left.profile_type, &of_left), (&right.profile_type, &of_right))?;
            let side = |query: QueryText, stored: &StoredTypes, profile_type: ProfileType| {
                let left_out = query.profile_type.left_out(stored, &profile_type);
                let chosen = ChosenType { left_out, ..ChosenType::only(profile_type) };
                selection.resolved_as(caller, query, chosen, MergeForm::Flamegraph)
            };
            Ok((side(left, &of_left, left_type).await?, Some(side(right, &of_right, right_type).await?)))
        }
    }
}

/// Parses a query text that must not be a comparison, for response formats that do not support one.
pub(crate) async fn single_selection(
    caller: &Caller,
    selection: &Selection,
    form: MergeForm,
) -> Result<MergeRequest, Fault> {
    match Question::parse(&selection.query)? {
        Question::One(query) => Ok(resolved(caller, query, selection, form).await?.merge),
        Question::Versus(..) => Err(Fault::invalid("a comparison requires format=json of /api/v1/query")),
    }
}

/// Resolves a short type name for both sides of a comparison. If several stored types match, chooses one that both
/// sides have. If one side has no data, chooses the type of the other side. Otherwise the types must measure the same.
fn types_of_both(
    (left, of_left): (&TypeWanted, &StoredTypes),
    (right, of_right): (&TypeWanted, &StoredTypes),
) -> Result<[ProfileType; 2], Fault> {
    let of_left = of_left.all();
    let of_right = of_right.all();
    let common = if of_left.is_empty() || of_right.is_empty() { &of_left | &of_right } else { &of_left & &of_right };
    let of_this = left.among(&common)?;
    let of_other = right.among(&common)?;
    let alone = [left.among(&of_left)?, right.among(&of_right)?];
    let one_sided = !common.contains(&of_this) && alone[0] != alone[1] && !of_left.is_empty() && !of_right.is_empty();
    if of_this == of_other && !one_sided {
        return Ok([of_this, of_other]);
    }
    if !alone[0].is_comparable_with(&alone[1]) {
        return Err(Fault::invalid(format!(
            "profile types must match: left is {}, right is {}; select a common type with {{__profile_type__=\"…\"}}",
            alone[0], alone[1]
        )));
    }
    Ok(alone)
}

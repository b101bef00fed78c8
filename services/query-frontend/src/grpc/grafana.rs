//! Adapts answers to Grafana, which has no other place for a rate or a caveat than the values and names that it draws.

use flamestore_analysis::stacktraces::{MarkedRequest, MergeAnswer, MergeForm, MergeRequest, WeightedRequest};
use flamestore_analysis::{Caller, RatePoints, ValueRules};
use flamestore_model::senders::LONGEST_PROFILE_NANOS;
use flamestore_model::time::MILLISECOND_NANOS;
use flamestore_model::{Fault, ProfileType};
use flamestore_proto::querier::v1::SelectSeriesRequest;
use flamestore_rpc::Capabilities;

use crate::remark;

/// The data source divides the series of types in nanoseconds and bytes by the step, except for these.
const UNDIVIDED: [&str; 2] = ["memory:inuse_space:bytes:space:bytes", "heap:inuse_space:bytes:cpu:nanoseconds"];
/// Among the types in other units, it divides only these.
const DIVIDED: [&str; 10] = [
    "alloc:alloc_samples:count:cpu:nanoseconds",
    "block:contentions:count:contentions:count",
    "exception:exception:count:cpu:nanoseconds",
    "memory:alloc_in_new_tlab_objects:count::",
    "memory:alloc_objects:count:space:bytes",
    "mutex:contentions:count:contentions:count",
    "process_cpu:alloc_samples:count:cpu:nanoseconds",
    "process_cpu:cpu_samples:count:cpu:nanoseconds",
    "process_cpu:exception:count:cpu:nanoseconds",
    "process_cpu:samples:count::milliseconds",
];

const OVERLAPPING: &str = "estimate: this range's share of the longer profiles that overlap it";

fn capabilities(client: &http::Extensions) -> Capabilities {
    client.get().copied().unwrap_or_default()
}

pub(super) fn has_sent(client: &http::Extensions) -> bool {
    capabilities(client).grafana.is_some()
}

/// Returns a caller whose series Grafana draws at the height that they have in the web UI.
pub(super) fn for_series(
    caller: Caller,
    client: &http::Extensions,
    request: &SelectSeriesRequest,
    profile_type: &ProfileType,
) -> Caller {
    if request.aggregation.is_some() {
        return caller;
    }
    let Capabilities { grafana, is_connect_go, .. } = capabilities(client);
    let (rate_points, is_dividing) = match grafana {
        Some(grafana) => (RatePoints::Means, grafana.divides_by_step),
        // A data source that forwards no headers, or a program that adds up the points. Amounts suit both.
        None if is_connect_go => (RatePoints::Amounts, false),
        None => return caller,
    };
    let divides_by_step = is_dividing && is_divided_by_step(profile_type);
    let values = ValueRules { rate_points, divides_by_step, ..caller.limits.values };
    caller.with_values(values)
}

fn is_divided_by_step(profile_type: &ProfileType) -> bool {
    let id = profile_type.to_string();
    match profile_type.sample_unit.as_str() {
        "nanoseconds" | "ns" | "bytes" => !UNDIVIDED.contains(&id.as_str()),
        _ => DIVIDED.contains(&id.as_str()),
    }
}

/// Merges stacks. For Grafana, the graph of a gauge has its caveats, and a range within the profiles of a rate has its share
/// of them.
pub(super) async fn stacks(
    caller: &Caller,
    client: &http::Extensions,
    merge: MergeRequest,
) -> Result<MergeAnswer, Fault> {
    let is_view = matches!(merge.form, MergeForm::Flamegraph | MergeForm::Functions | MergeForm::Sandwich(_));
    if !has_sent(client) || !is_view || merge.max_functions.is_some() || merge.origins {
        return caller.run(merge).await;
    }
    if merge.wanted.profile_type.is_gauge() {
        let (answer, marks) = caller.run(MarkedRequest(merge)).await?;
        return Ok(with_remark(answer, &Vec::from_iter(marks.notes()).join(" ")));
    }
    let answer = caller.run(merge.clone()).await?;
    if is_within_profiles(caller, &merge, &answer).await? {
        share_of_overlapping(caller, merge).await
    } else {
        Ok(answer)
    }
}

/// Returns whether a range is short enough to lie within profiles, and has the time of none.
async fn is_within_profiles(caller: &Caller, merge: &MergeRequest, answer: &MergeAnswer) -> Result<bool, Fault> {
    let is_short = merge.end_ms.saturating_sub(merge.start_ms) <= LONGEST_PROFILE_NANOS / MILLISECOND_NANOS;
    if total(answer) != 0 || !is_short || merge.wanted.has_ids() {
        return Ok(false);
    }
    // A sandwich is also empty if the profiles lack its function.
    let is_sandwich = matches!(merge.form, MergeForm::Sandwich(_));
    Ok(!is_sandwich || total(&caller.run(MergeRequest { form: MergeForm::Flamegraph, ..merge.clone() }).await?) == 0)
}

async fn share_of_overlapping(caller: &Caller, merge: MergeRequest) -> Result<MergeAnswer, Fault> {
    let (mut answer, quantity) = caller.run(WeightedRequest(merge)).await?;
    answer.scale(quantity.scale * quantity.summary.covered_seconds);
    Ok(with_remark(answer, OVERLAPPING))
}

fn total(answer: &MergeAnswer) -> i64 {
    match answer {
        MergeAnswer::Flamegraph(graph) => graph.total,
        MergeAnswer::Functions(table) => table.total,
        MergeAnswer::Sandwich(sandwich) => sandwich.total,
        _ => 0,
    }
}

/// Only a graph with values has room for a remark.
fn with_remark(mut answer: MergeAnswer, text: &str) -> MergeAnswer {
    if let MergeAnswer::Flamegraph(graph) = &mut answer
        && graph.total > 0
        && !text.is_empty()
    {
        remark::add(&mut graph.names, &mut graph.levels, text);
    }
    answer
}

//! Adapts answers to Grafana, which has no other place for a rate or a caveat than the values and names that it draws.

use flamestore_analysis::stacktraces::{MarkedRequest, MergeAnswer, MergeRequest};
use flamestore_analysis::{Caller, RatePoints, ValueRules};
use flamestore_model::marks::{Mark, Marks};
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

/// These depend on the query. Those of a sender would stand in each of its graphs.
const CAVEATS_OF_RATES: [Mark; 5] =
    [Mark::ROUGH_DIVISION, Mark::TWO_PROFILERS, Mark::REFUSED_PROFILES, Mark::SINCE_START, Mark::MIXED_EVENTS];

fn capabilities(client: &http::Extensions) -> Capabilities {
    client.get().copied().unwrap_or_default()
}

pub(super) fn has_sent(client: &http::Extensions) -> bool {
    capabilities(client).grafana.is_some()
}

/// Also true for a data source that forwards no headers.
pub(super) fn may_have_sent(client: &http::Extensions) -> bool {
    has_sent(client) || capabilities(client).is_connect_go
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

/// Merges stacks. For Grafana, the root of a flame graph has caveats.
pub(super) async fn stacks(
    caller: &Caller,
    client: &http::Extensions,
    merge: MergeRequest,
) -> Result<MergeAnswer, Fault> {
    if !has_sent(client) {
        return caller.run(merge).await;
    }
    let is_gauge = merge.wanted.profile_type.is_gauge();
    let (mut answer, marks) = caller.run(MarkedRequest(merge)).await?;
    let shown = Marks::from_iter(marks.iter().filter(|mark| is_gauge || CAVEATS_OF_RATES.contains(mark)));
    // Only a graph with values has room for a remark.
    if let MergeAnswer::Flamegraph(graph) = &mut answer
        && graph.total > 0
        && !shown.is_empty()
    {
        remark::add(&mut graph.names, &mut graph.levels, &Vec::from_iter(shown.notes()).join(" "));
    }
    Ok(answer)
}

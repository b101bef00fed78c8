//! Gives Grafana the means of gauges. It draws the values as they are, and a sum of snapshots grows with the step and the range.

use flamestore_analysis::Caller;
use flamestore_analysis::diff::{DiffAnswer, DiffRequest};
use flamestore_analysis::quantities::{MAX_STEPS, QuantitiesRequest};
use flamestore_analysis::select::CheckedSelect;
use flamestore_analysis::series::{SeriesRequest, step_ms};
use flamestore_analysis::stacktraces::{MergeAnswer, MergeForm, MergeRequest, WeightedRequest};
use flamestore_flamegraph::quantity::{QuantityKind, QuantityOptions, QuantityPoint, QuantitySeries};
use flamestore_flamegraph::series::{Aggregation, Exemplar, Series, SeriesOptions, SeriesPoint};
use flamestore_model::{Fault, ProfileType};
use flamestore_rpc::Capabilities;

use crate::remark;

/// Grafana takes every other type in bytes for a rate, and divides its series by the step.
const KNOWN_IN_BYTES: &str = "memory:inuse_space:bytes:space:bytes";

const ADD_HEADER: &str =
    "sum of all snapshots: for the mean, give the data source the header X-Flamestore-Client: grafana";
const SUMS: &str = "sums of all snapshots: compare only the shares";

fn is_gauge(wanted: &CheckedSelect) -> bool {
    QuantityKind::of(&wanted.profile_type) == QuantityKind::Level && wanted.word.is_none() && !wanted.has_ids()
}

fn capabilities(client: &http::Extensions) -> Capabilities {
    client.get().copied().unwrap_or_default()
}

fn wants_means(client: &http::Extensions, wanted: &CheckedSelect) -> bool {
    capabilities(client).is_grafana && is_gauge(wanted)
}

/// Merges stacks. For Grafana, the flame graph of a gauge has the mean of the range and its marks, or says that it is a sum.
pub(super) async fn stacks(
    caller: &Caller,
    client: &http::Extensions,
    merge: MergeRequest,
) -> Result<MergeAnswer, Fault> {
    let Capabilities { is_grafana, may_be_grafana, .. } = capabilities(client);
    let is_graph = merge.form == MergeForm::Flamegraph && merge.max_functions.is_none();
    if !may_be_grafana || !is_gauge(&merge.wanted) || !is_graph {
        return caller.run(merge).await;
    }
    let (mut answer, quantity) = if is_grafana {
        caller.run(WeightedRequest(merge)).await.map(|(answer, quantity)| (answer, Some(quantity)))?
    } else {
        (caller.run(merge).await?, None)
    };
    if let MergeAnswer::Flamegraph(graph) = &mut answer {
        let mut remarks = vec![ADD_HEADER.to_owned()];
        if let Some(quantity) = quantity {
            graph.scale(quantity.scale);
            remarks = quantity.summary.marks.notes().collect();
        }
        if graph.total > 0 && !remarks.is_empty() {
            remark::add(&mut graph.names, &mut graph.levels, &remarks.join(" "));
        }
    }
    Ok(answer)
}

/// Compares stacks. For Grafana, the difference of a gauge says that its sides are sums.
pub(super) async fn diff(
    caller: &Caller,
    client: &http::Extensions,
    request: DiffRequest,
) -> Result<DiffAnswer, Fault> {
    let needs_remark = capabilities(client).may_be_grafana && is_gauge(&request.left.wanted);
    let mut answer = caller.run(request).await?;
    if let DiffAnswer::Flamegraph(diff) = &mut answer
        && needs_remark
        && diff.total > 0
    {
        remark::add(&mut diff.names, &mut diff.levels, SUMS);
    }
    Ok(answer)
}

/// Returns time series. Each point of a gauge has the mean of its step if the client wants that.
pub(super) async fn series(
    caller: &Caller,
    client: &http::Extensions,
    request: SeriesRequest,
) -> Result<Vec<Series>, Fault> {
    let is_wanted = wants_means(client, &request.wanted) && request.options.aggregation == Aggregation::Sum;
    let Some(step_ms) = step_ms(request.step_seconds).ok().flatten().filter(|_| is_wanted) else {
        return caller.run(request).await;
    };
    let SeriesRequest { wanted, start_ms, end_ms, options: SeriesOptions { group_by, limit, exemplars, .. }, .. } =
        request;
    let factor = if is_divided_by_step(&wanted.profile_type) { step_ms as f64 / 1e3 } else { 1.0 };
    // The mean of a longer step has the same height.
    let step_ms = step_ms * (end_ms.saturating_sub(start_ms).max(0) / step_ms / MAX_STEPS + 1);
    let is_grouped = !group_by.is_empty();
    let options = QuantityOptions { step_ms: Some(step_ms), group_by, limit, exemplars, ..QuantityOptions::default() };
    let found = caller.run(QuantitiesRequest { wanted, start_ms, end_ms, options }).await?;

    let point = |point: QuantityPoint| SeriesPoint {
        // The point of a series stands at the end of its step.
        time_ms: point.time_ms.saturating_add(step_ms).min(end_ms),
        value: point.value * factor,
        exemplar: point.exemplar.map(|exemplar| Exemplar {
            time_ms: exemplar.time_ms,
            profile_id: exemplar.profile_id,
            value: (exemplar.total as f64 * factor) as i64,
            labels: Vec::new(),
        }),
        annotations: point.annotations,
    };
    let series =
        |QuantitySeries { labels, points, .. }| Series { labels, points: points.into_iter().map(point).collect() };
    let all = if is_grouped { found.groups } else { vec![found.total] };
    Ok(all.into_iter().filter(|series| !series.points.is_empty()).map(series).collect())
}

fn is_divided_by_step(profile_type: &ProfileType) -> bool {
    profile_type.sample_unit == "bytes" && profile_type.to_string() != KNOWN_IN_BYTES
}

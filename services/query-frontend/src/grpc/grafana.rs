//! Adapts answers to Grafana, which draws values as they are. A sum of snapshots grows with the step and the range, so gauges get
//! means. A range within a profile would be empty, so it gets its share of the profile.

use flamestore_analysis::Caller;
use flamestore_analysis::diff::{DiffAnswer, DiffRequest};
use flamestore_analysis::quantities::{MAX_STEPS, QuantitiesRequest};
use flamestore_analysis::select::CheckedSelect;
use flamestore_analysis::series::{SeriesRequest, step_ms};
use flamestore_analysis::stacktraces::{MergeAnswer, MergeForm, MergeRequest, WeightedRequest};
use flamestore_flamegraph::quantity::{QuantityKind, QuantityOptions, QuantityPoint, QuantitySeries};
use flamestore_flamegraph::series::{Aggregation, Exemplar, Series, SeriesOptions, SeriesPoint};
use flamestore_model::labels::names;
use flamestore_model::meaning::table::CPU_TIME;
use flamestore_model::senders::{DATADOG_SPY, INTERVAL_LABEL, LONGEST_PROFILE_NANOS};
use flamestore_model::time::MILLISECOND_NANOS;
use flamestore_model::{Fault, ProfileType};
use flamestore_rpc::Capabilities;

use crate::remark;

/// Grafana takes every other type in bytes for a rate, and divides its series by the step.
const KNOWN_IN_BYTES: &str = "memory:inuse_space:bytes:space:bytes";

/// The usual length of the profiles of Datadog's profilers.
const DATADOG_PERIOD_MS: i64 = 60_000;

const ADD_HEADER: &str =
    "sum of all snapshots: for the mean, give the data source the header X-Flamestore-Client: grafana";
const SUMS: &str = "sums of all snapshots: compare only the shares";
const OVERLAPPING: &str = "estimate: this range's share of the longer profiles that overlap it";

fn is_gauge(wanted: &CheckedSelect) -> bool {
    wanted.profile_type.is_gauge() && wanted.word.is_none() && !wanted.has_ids()
}

pub(super) fn capabilities(client: &http::Extensions) -> Capabilities {
    client.get().copied().unwrap_or_default()
}

fn wants_means(client: &http::Extensions, wanted: &CheckedSelect) -> bool {
    capabilities(client).is_grafana && is_gauge(wanted)
}

/// Merges stacks. For Grafana, a gauge has the mean of the range and its marks, or its graph says that it is a sum. A range within
/// profiles has its share of them.
pub(super) async fn stacks(
    caller: &Caller,
    client: &http::Extensions,
    merge: MergeRequest,
) -> Result<MergeAnswer, Fault> {
    let is_view = matches!(merge.form, MergeForm::Flamegraph | MergeForm::Functions | MergeForm::Sandwich(_));
    if !capabilities(client).may_be_grafana || !is_view || merge.max_functions.is_some() || merge.origins {
        return caller.run(merge).await;
    }
    if wants_means(client, &merge.wanted) {
        let (mut answer, quantity) = caller.run(WeightedRequest(merge)).await?;
        scale(&mut answer, quantity.scale);
        return Ok(with_remark(answer, &Vec::from_iter(quantity.summary.marks.notes()).join(" ")));
    }
    let answer = caller.run(merge.clone()).await?;
    if is_within_profiles(caller, &merge, &answer).await? {
        return share_of_overlapping(caller, merge).await;
    }
    Ok(if is_gauge(&merge.wanted) { with_remark(answer, ADD_HEADER) } else { answer })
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
    let seconds = if quantity.kind == QuantityKind::Level { 1.0 } else { quantity.summary.covered_seconds };
    scale(&mut answer, quantity.scale * seconds);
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

fn scale(answer: &mut MergeAnswer, factor: f64) {
    match answer {
        MergeAnswer::Flamegraph(graph) => graph.scale(factor),
        MergeAnswer::Functions(table) => table.scale(factor),
        MergeAnswer::Sandwich(sandwich) => sandwich.scale(factor),
        _ => {}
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

/// Compares stacks. For Grafana, the sides of a gauge are means, or the graph says that they are sums.
pub(super) async fn diff(
    caller: &Caller,
    client: &http::Extensions,
    request: DiffRequest,
) -> Result<DiffAnswer, Fault> {
    let has_means = [&request.left, &request.right].iter().all(|side| wants_means(client, &side.wanted));
    let needs_remark = !has_means && capabilities(client).may_be_grafana && is_gauge(&request.left.wanted);
    let mut answer = caller.run(DiffRequest { has_means, ..request }).await?;
    if let DiffAnswer::Flamegraph(diff) = &mut answer
        && needs_remark
        && diff.total > 0
    {
        remark::add(&mut diff.names, &mut diff.levels, SUMS);
    }
    Ok(answer)
}

/// Returns time series. For Grafana, a point has the mean of its step if a sum would be drawn at a wrong height.
pub(super) async fn series(
    caller: &Caller,
    client: &http::Extensions,
    request: SeriesRequest,
) -> Result<Vec<Series>, Fault> {
    let is_plain =
        request.options.aggregation == Aggregation::Sum && request.wanted.word.is_none() && !request.wanted.has_ids();
    let step_ms = step_ms(request.step_seconds).ok().flatten().filter(|_| is_plain && capabilities(client).is_grafana);
    let Some(step_ms) = step_ms else { return caller.run(request).await };
    if is_gauge(&request.wanted) {
        return means(caller, request, step_ms).await;
    }
    let (sums, are_wrong) =
        futures::try_join!(caller.run(request.clone()), has_uneven_sums(caller, &request, step_ms))?;
    if are_wrong { means(caller, request, step_ms).await } else { Ok(sums) }
}

/// Returns whether a profiler has measured only a part of each interval, or sends profiles that are longer than a step. The labels
/// show that, and summaries have the values of each.
async fn has_uneven_sums(caller: &Caller, request: &SeriesRequest, step_ms: i64) -> Result<bool, Fault> {
    // The query for the sums reports a wrong range.
    let Ok(Some(range)) = caller.limits.checked(request.start_ms, request.end_ms) else { return Ok(false) };
    let values = async |name: &str, is_needed: bool| match is_needed {
        true => caller.label_values(request.wanted.over(range).select, name).await,
        false => Ok(Vec::new()),
    };
    let (intervals, spies) = futures::try_join!(
        values(INTERVAL_LABEL, CPU_TIME.includes(&request.wanted.profile_type)),
        values(names::SPY, step_ms < DATADOG_PERIOD_MS),
    )?;
    Ok(intervals.iter().any(|interval| interval != "0") || spies.iter().any(|spy| spy == DATADOG_SPY))
}

async fn means(caller: &Caller, request: SeriesRequest, step_ms: i64) -> Result<Vec<Series>, Fault> {
    let SeriesRequest { wanted, start_ms, end_ms, options: SeriesOptions { group_by, limit, exemplars, .. }, .. } =
        request;
    let factor = if is_divided_by_step(&wanted.profile_type) { step_ms as f64 / 1e3 } else { 1.0 };
    // The exemplar of a rate is the amount of its profile, as in a series of sums.
    let exemplar_factor = if is_gauge(&wanted) { factor } else { 1.0 };
    // The mean of a longer step has the same height.
    let step_ms = step_ms * (end_ms.saturating_sub(start_ms).max(0) / step_ms / MAX_STEPS + 1);
    let is_grouped = !group_by.is_empty();
    let options = QuantityOptions {
        step_ms: Some(step_ms),
        group_by,
        limit,
        exemplars,
        only_points: true,
        ..QuantityOptions::default()
    };
    let found = caller.run(QuantitiesRequest { wanted, start_ms, end_ms, options }).await?;

    let point = |point: QuantityPoint| SeriesPoint {
        // The point of a series stands at the end of its step.
        time_ms: point.time_ms.saturating_add(step_ms).min(end_ms),
        value: point.value * factor,
        exemplar: point.exemplar.map(|exemplar| Exemplar {
            time_ms: exemplar.time_ms,
            profile_id: exemplar.profile_id,
            value: (exemplar.total as f64 * exemplar_factor) as i64,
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
    QuantityKind::of(profile_type) == QuantityKind::Rate
        || (profile_type.sample_unit == "bytes" && profile_type.to_string() != KNOWN_IN_BYTES)
}

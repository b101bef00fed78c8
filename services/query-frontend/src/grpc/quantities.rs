//! Answers requests for quantities, and converts their results.

use flamestore_analysis::Caller;
use flamestore_analysis::latest::LatestValues;
use flamestore_analysis::quantities::{QuantitiesRequest, TreeQuantity};
use flamestore_analysis::select::SelectFields;
use flamestore_analysis::series::step_ms;
use flamestore_flamegraph::quantity::{
    Quantities, QuantityKind, QuantityOptions, QuantityPoint, QuantitySeries, Summary,
};
use flamestore_model::Fault;
use flamestore_model::marks::Mark;
use flamestore_model::time_text::millis;
use flamestore_proto::querier::v1 as wire;
use flamestore_proto::types::v1 as types;
use flamestore_tasks::blocking;
use flamestore_verdict::instance_outliers::{self, MAX_INSTANCES, Outlier};
use flamestore_verdict::trend;

use super::{annotation, pairs, stack_selector};

/// Handles `SelectQuantities`.
pub(super) async fn select(
    caller: &Caller,
    r: &wire::SelectQuantitiesRequest,
) -> Result<wire::SelectQuantitiesResponse, Fault> {
    let asked = request(r)?;
    let found = caller.run(asked.clone()).await?;
    let latest = if r.latest { caller.latest(asked, &found).await? } else { LatestValues::default() };
    let outliers = if r.outliers { outliers(&found.groups, r.step).await? } else { Vec::new() };
    Ok(wire::SelectQuantitiesResponse { outliers, ..response(found, latest, r.trend_bounds) })
}

fn request(r: &wire::SelectQuantitiesRequest) -> Result<QuantitiesRequest, Fault> {
    let fields = SelectFields {
        profile_type_id: &r.profile_type_id,
        label_selector: &r.label_selector,
        profile_ids: &r.profile_id_selector,
        span_ids: &r.span_selector,
        trace_ids: &r.trace_id_selector,
        stacks: stack_selector(r.stack_trace_selector.as_ref())?.0,
    };
    let options = QuantityOptions {
        step_ms: optional_step_ms(r.step)?,
        group_by: r.group_by.clone(),
        limit: r.limit as usize,
        points_limit: r.points_limit as usize,
        exemplars: r.exemplars,
        ..QuantityOptions::default()
    };
    Ok(QuantitiesRequest { wanted: fields.read()?, start_ms: millis(r.start), end_ms: millis(r.end), options })
}

/// Returns the groups that a merge asks for.
pub(super) fn groups(r: &wire::SelectMergeStacktracesRequest) -> Result<Option<QuantityOptions>, Fault> {
    let Some(groups) = &r.groups else { return Ok(None) };
    if !r.weighted {
        return Err(Fault::invalid("groups come with the weights of a merge: also set weighted"));
    }
    Ok(Some(QuantityOptions {
        step_ms: optional_step_ms(groups.step)?,
        group_by: groups.group_by.clone(),
        limit: groups.limit as usize,
        ..QuantityOptions::default()
    }))
}

fn optional_step_ms(seconds: f64) -> Result<Option<i64>, Fault> {
    if seconds == 0.0 { Ok(None) } else { step_ms(seconds) }
}

fn response(found: Quantities, latest: LatestValues, with_bounds: bool) -> wire::SelectQuantitiesResponse {
    let convert = |one: QuantitySeries, latest| {
        let trend_bounds = (with_bounds && !one.points.is_empty()).then(|| trend_bounds(&one));
        wire::QuantitySeries { latest, trend_bounds, ..series(one) }
    };
    let mut of_groups = latest.groups.into_iter();
    wire::SelectQuantitiesResponse {
        kind: kind(found.kind).into(),
        total: Some(convert(found.total, latest.total)),
        groups: found.groups.into_iter().map(|group| convert(group, of_groups.next().flatten())).collect(),
        total_groups: i64::try_from(found.total_groups).unwrap_or(i64::MAX),
        rest: found.rest.map(|rest| convert(rest, latest.rest)),
        is_estimate: found.is_estimate,
        outliers: Vec::new(),
    }
}

/// `asked` are the groups of the request.
pub(super) async fn of_tree(
    quantity: TreeQuantity,
    asked: Option<&wire::GroupsRequest>,
) -> Result<wire::TreeQuantity, Fault> {
    let outliers = match asked {
        Some(asked) if asked.outliers => outliers(&quantity.groups, asked.step).await?,
        _ => Vec::new(),
    };
    Ok(wire::TreeQuantity {
        kind: kind(quantity.kind).into(),
        summary: Some(summary(quantity.summary)),
        scale: quantity.scale,
        scale_per_instance: quantity.scale_per_instance,
        weight_error: quantity.weight_error,
        groups: quantity.groups.into_iter().map(series).collect(),
        outliers,
    })
}

async fn outliers(groups: &[QuantitySeries], step_seconds: f64) -> Result<Vec<wire::QuantityOutlier>, Fault> {
    let Some(step_ms) = optional_step_ms(step_seconds)? else {
        return Err(Fault::invalid("outliers are found in the steps of the groups: also set step"));
    };
    let largest = Vec::from_iter(groups.iter().take(MAX_INSTANCES).cloned());
    blocking(move || instance_outliers::find(&largest, step_ms).into_iter().map(outlier).collect()).await
}

fn outlier(Outlier { label, name, factor, from_ms, until_ms }: Outlier) -> wire::QuantityOutlier {
    wire::QuantityOutlier { label: label.to_owned(), name, factor, start: from_ms, end: until_ms }
}

fn kind(kind: QuantityKind) -> wire::QuantityKind {
    match kind {
        QuantityKind::Rate => wire::QuantityKind::Rate,
        QuantityKind::Level => wire::QuantityKind::Level,
    }
}

fn series(series: QuantitySeries) -> wire::QuantitySeries {
    wire::QuantitySeries {
        labels: pairs(series.labels),
        summary: Some(summary(series.summary)),
        points: series.points.into_iter().map(point).collect(),
        ..wire::QuantitySeries::default()
    }
}

fn trend_bounds(series: &QuantitySeries) -> wire::QuantityTrendBounds {
    let (lowest_baseline, highest_baseline) = trend::usual_baselines(series).into_inner();
    wire::QuantityTrendBounds {
        lowest_baseline,
        highest_baseline,
        silent_after: trend::silent_after_ms(&series.summary),
    }
}

fn point(point: QuantityPoint) -> wire::QuantityPoint {
    wire::QuantityPoint {
        timestamp: point.time_ms,
        value: point.value,
        instances: point.instances,
        annotations: point.annotations.into_iter().map(annotation).collect(),
        exemplar: point.exemplar.map(|exemplar| types::Exemplar {
            timestamp: exemplar.time_ms,
            profile_id: exemplar.profile_id.to_string(),
            value: exemplar.total,
            ..types::Exemplar::default()
        }),
    }
}

fn summary(summary: Summary) -> wire::QuantitySummary {
    wire::QuantitySummary {
        amount: summary.amount,
        measured_amount: summary.measured_amount,
        range_mean: summary.range_mean(),
        range_seconds: summary.range_seconds,
        is_short_run: summary.is_short_run,
        is_sparse: trend::is_sparse(&summary),
        mean: summary.mean,
        per_instance: summary.per_instance,
        instances: summary.instances,
        coverage: summary.coverage,
        covered_seconds: summary.covered_seconds,
        profiled_seconds: summary.profiled_seconds,
        share: summary.share,
        sum: summary.sum,
        profiles: i64::try_from(summary.profiles).unwrap_or(i64::MAX),
        first_time: summary.first_ms,
        last_time: summary.last_ms,
        highest: summary.highest,
        deviation: summary.deviation,
        marks: summary.marks.iter().map(mark).collect(),
    }
}

fn mark(mark: Mark) -> wire::QuantityMark {
    wire::QuantityMark {
        id: mark.id.to_owned(),
        title: mark.title.to_owned(),
        names_type: mark.names_type,
        text: mark.text.to_owned(),
    }
}

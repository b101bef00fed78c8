//! Handles `/pyroscope/render` and `/pyroscope/render-diff`, which return flame graphs in the JSON format of older
//! clients and scripts.

mod files;
mod page;
mod pprof;
mod samples;
mod stacks;

use std::collections::BTreeMap;

use flamestore_analysis::Caller;
use flamestore_analysis::diff::{DiffAnswer, DiffRequest};
use flamestore_analysis::series::TimelineRequest;
use flamestore_flamegraph::quantity::reach_range;
use flamestore_flamegraph::series::{Aggregation, Grid, Series, SeriesOptions};
use flamestore_flamegraph::timeline::{Timeline, render_step_seconds};
use flamestore_flamegraph::{Diff, Flamegraph};
use flamestore_model::meaning::most_useful;
use flamestore_model::query_text::{hidden_label_hint, hidden_selector};
use flamestore_model::senders::USUAL_DURATION_MS;
use flamestore_model::short_types::{ChosenType, StoredTypes, UncountedServices};
use flamestore_model::{Fault, ProfileType, QueryText, Select, TimeRange, TypeWanted, Unit};
use serde::Serialize;

use flamestore_analysis::select::CheckedSelect;
use flamestore_analysis::stacktraces::{MergeForm, MergeRequest};

use crate::partial;

pub(crate) use files::FileFormat;
pub(crate) use stacks::StackFormat;

/// A query text and its time range, not validated yet.
#[derive(Debug, Clone)]
pub struct Selection {
    pub query: String,
    pub from_ms: i64,
    pub until_ms: i64,
    pub max_nodes: Option<i64>,
}

/// A request for a flame graph and its timeline, not validated yet.
#[derive(Debug, Clone)]
pub struct RenderRequest {
    pub selection: Selection,
    /// Label to group timelines by.
    pub group_by: Option<String>,
    pub aggregation: Aggregation,
}

/// The response of both endpoints.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Rendered {
    version: u32,
    flamebearer: Flamebearer,
    metadata: Metadata,
    timeline: Option<TimelineJson>,
    groups: Option<BTreeMap<String, TimelineJson>>,
    /// Always null; clients expect the key.
    heatmap: Option<()>,
    #[serde(skip_serializing_if = "Option::is_none")]
    left_ticks: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    right_ticks: Option<i64>,
    /// The other profile types that a short type in the query means.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    left_out: Vec<UncountedServices>,
}

/// A query whose profile type is resolved.
pub(crate) struct Resolved {
    pub(crate) merge: MergeRequest,
    pub(crate) left_out: Vec<UncountedServices>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Flamebearer {
    names: Vec<String>,
    levels: Vec<Vec<i64>>,
    num_ticks: i64,
    max_self: i64,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Metadata {
    /// `single` has four numbers for each node, `double` seven.
    format: &'static str,
    spy_name: &'static str,
    sample_rate: u64,
    units: String,
    name: String,
}

#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
struct TimelineJson {
    /// Seconds since the epoch.
    start_time: i64,
    samples: Vec<u64>,
    /// Seconds.
    duration_delta: i64,
    watermarks: Option<()>,
}

/// Handles `/pyroscope/render` with a JSON response.
pub(crate) async fn render(caller: &Caller, request: RenderRequest) -> Result<Rendered, Fault> {
    let query = merge_request(caller, &request.selection, MergeForm::Flamegraph).await?;
    flamegraph_with_timeline(caller, query, request.group_by, request.aggregation).await
}

/// Returns a flame graph and its timeline.
pub(crate) async fn flamegraph_with_timeline(
    caller: &Caller,
    Resolved { merge, left_out }: Resolved,
    group_by: Option<String>,
    aggregation: Aggregation,
) -> Result<Rendered, Fault> {
    let [from_ms, until_ms] = [merge.start_ms, merge.end_ms].map(|ms| ms.saturating_sub(merge.offset_ms));
    let step_seconds = render_step_seconds(from_ms, until_ms);
    let step_ms = step_seconds * 1000;
    // The timeline has only whole steps, but only profiles in the range count. So its total equals that of the
    // flame graph.
    let start_ms = from_ms.div_euclid(step_ms) * step_ms;
    let end_ms = (until_ms.div_euclid(step_ms) + i64::from(until_ms.rem_euclid(step_ms) != 0)) * step_ms;
    let grid = Grid { start_ms, end_ms, step_ms };
    let options =
        SeriesOptions { group_by: group_by.iter().cloned().collect(), aggregation, ..SeriesOptions::default() };
    let shown = merge.wanted.profile_type.clone();
    let (graph, series) = caller.run(TimelineRequest { merge, grid, options }).await?;

    let lay = |series: Option<&Series>| {
        let points = series.into_iter().flat_map(|s| s.points.iter().map(|p| (p.time_ms, p.value)));
        TimelineJson::from(Timeline::of(points, from_ms, until_ms, step_seconds))
    };
    let groups = group_by.as_ref().map(|_| {
        let key = |s: &Series| s.labels.first().map_or_else(|| "*".to_owned(), |(_, value)| value.to_string());
        series.iter().map(|s| (key(s), lay(Some(s)))).collect()
    });
    // For compatibility with Pyroscope, the response has no total timeline if there are several groups.
    let whole = if series.len() == 1 { series.first() } else { None };
    Ok(Rendered {
        version: 1,
        metadata: Metadata::of(&shown.sample_type, &shown.sample_unit, "single"),
        flamebearer: partial::graph(caller, graph)?.into(),
        timeline: Some(lay(whole)),
        groups,
        heatmap: None,
        left_ticks: None,
        right_ticks: None,
        left_out,
    })
}

/// Handles `/pyroscope/render-diff`.
pub(crate) async fn render_diff(caller: &Caller, left: Selection, right: Selection) -> Result<Rendered, Fault> {
    let left = merge_request(caller, &left, MergeForm::Flamegraph).await.map_err(|f| f.at("left"))?;
    let right = merge_request(caller, &right, MergeForm::Flamegraph).await.map_err(|f| f.at("right"))?;
    render_comparison(caller, left, right).await
}

/// Compares two selections. Fails if their profile types measure different things.
pub(crate) async fn render_comparison(caller: &Caller, left: Resolved, right: Resolved) -> Result<Rendered, Fault> {
    let left_out = UncountedServices::merged(left.left_out, right.left_out);
    let left = left.merge;
    let right = right.merge;
    let profile_type = left.wanted.profile_type.clone();
    if !profile_type.is_comparable_with(&right.wanted.profile_type) {
        return Err(Fault::invalid(format!(
            "profile types must match: left is {profile_type}, right is {}",
            right.wanted.profile_type
        )));
    }
    let request = DiffRequest { left, right, form: MergeForm::Flamegraph, max_nodes: None, has_means: false };
    let DiffAnswer::Flamegraph(diff) = caller.run(request).await? else {
        return Err(Fault::internal("the diff has another format than the requested flame graph"));
    };
    let metadata = Metadata::of(&profile_type.sample_type, &profile_type.sample_unit, "double");
    Ok(Rendered { left_out, ..Rendered::double(partial::diff(caller, diff)?, metadata) })
}

/// Parses the query text. If it has a short profile type, resolves it with the types of the matching series.
async fn merge_request(caller: &Caller, selection: &Selection, form: MergeForm) -> Result<Resolved, Fault> {
    resolved(caller, QueryText::parse(&selection.query)?, selection, form).await
}

/// Resolves the profile type of the selection's query. A name like `checkout.cpu` has two meanings, and the second
/// one applies if only it has profiles.
pub(crate) async fn resolved(
    caller: &Caller,
    mut query: QueryText,
    selection: &Selection,
    form: MergeForm,
) -> Result<Resolved, Fault> {
    let range = range_of(caller, &query, selection)?;
    let mut stored = stored_types(caller, &query, range).await?;
    if stored.is_empty()
        && let Some(other) = QueryText::other_reading(&selection.query)
    {
        stored = stored_types(caller, &other, range).await?;
        if !stored.is_empty() {
            query = other;
        }
    }
    if stored.is_empty() {
        check_hidden_label(caller, &selection.query, &query, range).await?;
    }
    let chosen = query.profile_type.choose(&stored)?;
    selection.resolved_as(caller, query, chosen, form).await
}

/// Fails if a query without profiles would have some if its keyword `service` were a label.
pub(crate) async fn check_hidden_label(
    caller: &Caller,
    text: &str,
    query: &QueryText,
    range: Option<TimeRange>,
) -> Result<(), Fault> {
    let Some(selector) = hidden_selector(text) else { return Ok(()) };
    let hidden = QueryText { selector, ..query.clone() };
    let stored = stored_types(caller, &hidden, range).await?.all();
    match most_useful(&stored) {
        Some(profile_type) => Err(Fault::invalid(hidden_label_hint(&hidden.selector, profile_type))),
        None => Ok(()),
    }
}

/// Returns the range of a query, moved back by its offset.
pub(crate) fn range_of(caller: &Caller, query: &QueryText, selection: &Selection) -> Result<Option<TimeRange>, Fault> {
    let range = caller.limits.checked(selection.from_ms, selection.until_ms)?;
    Ok(range.and_then(|range| caller.limits.moved_back(range, query.offset_ms)))
}

pub(crate) async fn type_of(
    caller: &Caller,
    query: &QueryText,
    range: Option<TimeRange>,
) -> Result<ProfileType, Fault> {
    query.profile_type.among(&stored_types(caller, query, range).await?.all())
}

/// Returns the profile types of the matching series if they are needed to resolve the type of the query.
pub(crate) async fn stored_types(
    caller: &Caller,
    query: &QueryText,
    range: Option<TimeRange>,
) -> Result<StoredTypes, Fault> {
    let (TypeWanted::Short(_) | TypeWanted::Unsaid, Some(range)) = (&query.profile_type, range) else {
        return Ok(StoredTypes::default());
    };
    let within = async |range| {
        let select = Select { selector: query.selector.clone(), ..Select::everything(range) };
        caller.label_sets(select, &StoredTypes::labels()).await.map(|sets| StoredTypes::of(&sets))
    };
    let near = within(range.widened(USUAL_DURATION_MS)).await?;
    // The range can be within a long recording.
    if near.is_empty() { within(reach_range(range)).await } else { Ok(near) }
}

impl Selection {
    /// Adds the further types of the query to a chosen one.
    pub(crate) async fn resolved_as(
        &self,
        caller: &Caller,
        query: QueryText,
        chosen: ChosenType,
        form: MergeForm,
    ) -> Result<Resolved, Fault> {
        let range = range_of(caller, &query, self)?;
        let ChosenType { profile_type, parts, left_out } =
            caller.with_further_types(chosen, &query.profile_type, &query.selector, range).await?;
        let wanted = CheckedSelect { type_parts: parts, ..CheckedSelect::new(profile_type, query.selector) };
        let merge = MergeRequest::new(wanted, self.from_ms, self.until_ms);
        Ok(Resolved {
            merge: MergeRequest { offset_ms: query.offset_ms, max_nodes: self.max_nodes, form, ..merge },
            left_out,
        })
    }
}

impl Rendered {
    /// Converts a flame graph without a timeline.
    pub(crate) fn single(graph: Flamegraph, metadata: Metadata) -> Self {
        Rendered {
            version: 1,
            flamebearer: graph.into(),
            metadata,
            timeline: None,
            groups: None,
            heatmap: None,
            left_ticks: None,
            right_ticks: None,
            left_out: Vec::new(),
        }
    }

    /// Converts the comparison of two flame graphs.
    pub(crate) fn double(diff: Diff, metadata: Metadata) -> Self {
        Rendered {
            left_ticks: Some(diff.left_ticks),
            right_ticks: Some(diff.right_ticks),
            version: 1,
            flamebearer: diff.into(),
            metadata,
            timeline: None,
            groups: None,
            heatmap: None,
            left_out: Vec::new(),
        }
    }
}

impl Metadata {
    /// Metadata for a file without a declared value type.
    pub(crate) fn of_file(name: &str, format: &'static str) -> Self {
        Metadata { format, spy_name: "unknown", sample_rate: 100, units: String::new(), name: name.to_owned() }
    }

    /// Metadata for a saved flame graph.
    pub(crate) fn as_shown(name: &str, units: &str, sample_rate: u64, format: &'static str) -> Self {
        Metadata { format, spy_name: "", sample_rate, units: units.to_owned(), name: name.to_owned() }
    }

    pub(crate) fn of(name: &str, unit: &str, format: &'static str) -> Self {
        const SECOND: i64 = 1_000_000_000;
        // Clients show `samples` as time, with `sample_rate` of them in a second.
        let (units, sample_rate) = match (name, Unit::parse(unit)) {
            ("cpu", Unit::Time(nanos @ ..=SECOND)) => ("samples", (SECOND / nanos).unsigned_abs()),
            (_, Unit::Time(1)) => ("nanoseconds", 100),
            (_, Unit::Bytes(1)) => ("bytes", 100),
            ("inuse_objects" | "alloc_objects" | "goroutine" | "goroutines" | "samples", Unit::Count) => {
                ("objects", 100)
            }
            // The rate of these samples is not known.
            (_, Unit::Count) if name == "cpu" => ("count", 100),
            _ => (unit, 100),
        };
        Metadata { format, spy_name: "", sample_rate, units: units.to_owned(), name: name.to_owned() }
    }
}

impl From<Flamegraph> for Flamebearer {
    fn from(graph: Flamegraph) -> Self {
        Flamebearer { names: graph.names, levels: graph.levels, num_ticks: graph.total, max_self: graph.max_self }
    }
}

impl From<Diff> for Flamebearer {
    fn from(diff: Diff) -> Self {
        Flamebearer { names: diff.names, levels: diff.levels, num_ticks: diff.total, max_self: diff.max_self }
    }
}

impl From<Timeline> for TimelineJson {
    fn from(line: Timeline) -> Self {
        TimelineJson {
            start_time: line.start_seconds,
            samples: line.samples,
            duration_delta: line.step_seconds,
            watermarks: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_metadata_follows_from_the_unit() {
        for (name, unit, expected) in [
            ("cpu", "nanoseconds", ("samples", 1_000_000_000)),
            ("cpu", "us", ("samples", 1_000_000)),
            ("cpu", "Millisecond", ("samples", 1000)),
            ("cpu", "s", ("samples", 1)),
            ("cpu", "hours", ("hours", 100)),
            ("cpu", "samples", ("count", 100)),
            ("wall", "ns", ("nanoseconds", 100)),
            ("space", "B", ("bytes", 100)),
            ("space", "kilobytes", ("kilobytes", 100)),
            ("samples", "bytes", ("bytes", 100)),
            ("samples", "count", ("objects", 100)),
        ] {
            let metadata = Metadata::of(name, unit, "single");
            assert_eq!((metadata.units.as_str(), metadata.sample_rate), expected, "{name} {unit}");
        }
    }
}

//! `querier.v1.QuerierService`: converts requests and responses between protobuf messages and the types of this crate.

pub(crate) mod functions;
mod grafana;
mod quantities;

use std::sync::Arc;

use flamestore_analysis::Caller;
use flamestore_analysis::diff::{DiffAnswer, DiffRequest};
use flamestore_analysis::heatmap::{HeatmapRequest, HeatmapValue};
use flamestore_analysis::metadata::BoundsRequest;
use flamestore_analysis::select::SelectFields;
use flamestore_analysis::series::SeriesRequest;
use flamestore_analysis::stacktraces::{MergeAnswer, MergeForm, MergeRequest, PprofRequest, WeightedRequest};
use flamestore_flamegraph::group::LabelList;
use flamestore_flamegraph::heatmap::{CellExemplar, Heatmap, HeatmapOptions, Slot};
use flamestore_flamegraph::series::{Aggregation, Exemplar, Series, SeriesOptions};
use flamestore_flamegraph::{Diff, Flamegraph, GoPgo};
use flamestore_model::time_text::millis;
use flamestore_model::{Annotation, Cost, Fault, FrameFilter, FramePatterns, Label, Select, Selector, StackFilter};
use flamestore_proto::google::v1::Profile;
use flamestore_proto::querier::v1 as wire;
use flamestore_proto::querier::v1::querier_service_server::QuerierService;
use flamestore_proto::types::v1 as types;
use flamestore_rpc::to_status;
use prost::Message;
use tonic::{Request, Response, Status};

use crate::analyze::{Analysis, AnalyzeRequest};
use crate::frontend::Frontend;
use crate::partial;

/// The gRPC service of a [`Frontend`]. The Connect layer calls it too.
#[derive(Clone)]
pub struct QuerierRpc(pub Arc<Frontend>);

type Answer<T> = Result<Response<T>, Status>;

fn done<T>(result: Result<T, Fault>) -> Answer<T> {
    result.map(Response::new).map_err(to_status)
}

/// A request that asks for sums gets them, also of gauges and from Grafana.
pub(crate) fn aggregating(caller: Caller, aggregation: Option<i32>) -> Caller {
    if aggregation == Some(types::TimeSeriesAggregationType::Sum.into()) { caller.summing() } else { caller }
}

/// Returns the selection of a request for labels. Returns `None` if its range is older than the maximum lookback.
fn select(caller: &Caller, matchers: &[String], start: i64, end: i64) -> Result<Option<Select>, Fault> {
    let range = caller.limits.checked(start, end)?;
    let selector = Selector::parse_all(matchers)?;
    Ok(range.map(|range| Select { selector, ..Select::everything(range) }))
}

#[tonic::async_trait]
impl QuerierService for QuerierRpc {
    async fn profile_types(&self, request: Request<wire::ProfileTypesRequest>) -> Answer<wire::ProfileTypesResponse> {
        let answer = async {
            let caller = self.0.caller(request.extensions())?;
            let r = request.get_ref();
            let range = caller.limits.checked_or_last_hour(millis(r.start), millis(r.end))?;
            let found = match range {
                Some(range) => caller.profile_types(Select::everything(range)).await?,
                None => Vec::new(),
            };
            let profile_types: Vec<_> = found
                .into_iter()
                .map(|t| types::ProfileType {
                    id: t.to_string(),
                    name: t.name,
                    sample_type: t.sample_type,
                    sample_unit: t.sample_unit,
                    period_type: t.period_type,
                    period_unit: t.period_unit,
                })
                .collect();
            partial::allow_unmarked(&caller, profile_types.is_empty())?;
            Ok(wire::ProfileTypesResponse { profile_types })
        };
        done(answer.await)
    }

    async fn label_values(&self, request: Request<types::LabelValuesRequest>) -> Answer<types::LabelValuesResponse> {
        let answer = async {
            let caller = self.0.caller(request.extensions())?;
            let r = request.get_ref();
            if r.name.is_empty() {
                return Err(Fault::invalid("name is required: the name of a label"));
            }
            let Some(select) = select(&caller, &r.matchers, millis(r.start), millis(r.end))? else {
                return Ok(types::LabelValuesResponse::default());
            };
            let mut names = caller.label_values(select, &r.name).await?;
            names.retain(|value| value.starts_with(&r.prefix));
            let limit = if r.limit == 0 { usize::MAX } else { r.limit as usize };
            let truncated = names.len() > limit;
            names.truncate(limit);
            let names = partial::label_values(&caller, &r.name, names, grafana::may_have_sent(request.extensions()))?;
            Ok(types::LabelValuesResponse { names, truncated })
        };
        done(answer.await)
    }

    async fn label_names(&self, request: Request<types::LabelNamesRequest>) -> Answer<types::LabelNamesResponse> {
        let answer = async {
            let caller = self.0.caller(request.extensions())?;
            let r = request.get_ref();
            let names = match select(&caller, &r.matchers, millis(r.start), millis(r.end))? {
                Some(select) => caller.label_names(select).await?,
                None => Vec::new(),
            };
            Ok(types::LabelNamesResponse { names: partial::label_names(&caller, names)? })
        };
        done(answer.await)
    }

    async fn series(&self, request: Request<wire::SeriesRequest>) -> Answer<wire::SeriesResponse> {
        let answer = async {
            let caller = self.0.caller(request.extensions())?;
            let r = request.get_ref();
            let found = match select(&caller, &r.matchers, millis(r.start), millis(r.end))? {
                Some(select) => caller.label_sets(select, &r.label_names).await?,
                None => Vec::new(),
            };
            let labels_set =
                found.into_iter().map(|set| types::Labels { labels: set.into_iter().map(pair_of).collect() }).collect();
            let labels_set = partial::series(&caller, labels_set, |it: &mut types::Labels| &mut it.labels)?;
            Ok(wire::SeriesResponse { labels_set })
        };
        done(answer.await)
    }

    async fn select_merge_stacktraces(
        &self,
        request: Request<wire::SelectMergeStacktracesRequest>,
    ) -> Answer<wire::SelectMergeStacktracesResponse> {
        let answer = async {
            let r = request.get_ref();
            let caller = aggregating(self.0.caller(request.extensions())?, r.aggregation);
            let merge = MergeRequest { origins: r.origins, groups: quantities::groups(r)?, ..merge_request(r)? };
            let mut out = wire::SelectMergeStacktracesResponse::default();
            let merged = if r.weighted {
                let (merged, quantity) = caller.run(WeightedRequest(merge)).await?;
                out.quantity = Some(quantities::of_tree(quantity, r.groups.as_ref()).await?);
                merged
            } else {
                grafana::stacks(&caller, request.extensions(), merge).await?
            };
            match merged {
                MergeAnswer::Flamegraph(graph) => out.flamegraph = Some(flamegraph(partial::graph(&caller, graph)?)),
                MergeAnswer::FlamegraphAndFunctions(graph, table) => {
                    out.flamegraph = Some(flamegraph(partial::graph(&caller, graph)?));
                    out.functions = Some(functions::table(table));
                }
                MergeAnswer::WithOrigins(graph, table, origins) => {
                    out.flamegraph = Some(flamegraph(partial::graph(&caller, graph)?));
                    out.functions = Some(functions::table(table));
                    out.origins = origins.into_iter().map(functions::origin).collect();
                }
                MergeAnswer::Tree(bytes) => out.tree = bytes,
                MergeAnswer::Functions(table) => out.functions = Some(functions::table(table)),
                MergeAnswer::Sandwich(sandwich) => out.sandwich = Some(functions::sandwich(sandwich)),
                MergeAnswer::SandwichWithOrigins(sandwich, origins) => {
                    out.sandwich = Some(functions::sandwich(sandwich));
                    out.origins = origins.into_iter().map(functions::origin).collect();
                }
                MergeAnswer::Dot(text) => out.dot = text.unwrap_or_default(),
                MergeAnswer::Pprof(bytes) => {
                    out.pprof = Some(wire::PprofProfile { profile: Some(pprof(&bytes)?) });
                }
            }
            Ok(out)
        };
        done(answer.await)
    }

    async fn select_merge_span_profile(
        &self,
        request: Request<wire::SelectMergeSpanProfileRequest>,
    ) -> Answer<wire::SelectMergeSpanProfileResponse> {
        let answer = async {
            let r = request.get_ref();
            let caller = aggregating(self.0.caller(request.extensions())?, r.aggregation);
            let fields = SelectFields {
                profile_type_id: &r.profile_type_id,
                label_selector: &r.label_selector,
                span_ids: &r.span_selector,
                ..SelectFields::default()
            };
            let form = if r.format() == wire::ProfileFormat::Tree { MergeForm::Tree } else { MergeForm::Flamegraph };
            let merge = MergeRequest {
                max_nodes: r.max_nodes,
                form,
                ..MergeRequest::new(fields.read()?, millis(r.start), millis(r.end))
            };
            let mut out = wire::SelectMergeSpanProfileResponse::default();
            match caller.run(merge).await? {
                MergeAnswer::Tree(bytes) => out.tree = bytes,
                MergeAnswer::Flamegraph(graph) => out.flamegraph = Some(flamegraph(partial::graph(&caller, graph)?)),
                MergeAnswer::FlamegraphAndFunctions(..)
                | MergeAnswer::WithOrigins(..)
                | MergeAnswer::Functions(_)
                | MergeAnswer::Sandwich(_)
                | MergeAnswer::SandwichWithOrigins(..)
                | MergeAnswer::Dot(_)
                | MergeAnswer::Pprof(_) => {}
            }
            Ok(out)
        };
        done(answer.await)
    }

    async fn select_merge_profile(&self, request: Request<wire::SelectMergeProfileRequest>) -> Answer<Profile> {
        let answer = async {
            let r = request.get_ref();
            let caller = aggregating(self.0.caller(request.extensions())?, r.aggregation);
            let (stacks, go_pgo) = stack_selector(r.stack_trace_selector.as_ref())?;
            let fields = SelectFields {
                profile_type_id: &r.profile_type_id,
                label_selector: &r.label_selector,
                profile_ids: &r.profile_id_selector,
                trace_ids: &r.trace_id_selector,
                span_ids: &[],
                stacks,
            };
            let merge = MergeRequest {
                max_nodes: r.max_nodes,
                form: MergeForm::Pprof,
                go_pgo,
                ..MergeRequest::new(fields.read()?, millis(r.start), millis(r.end))
            };
            pprof(&caller.run(PprofRequest(merge)).await?)
        };
        done(answer.await)
    }

    async fn select_series(&self, request: Request<wire::SelectSeriesRequest>) -> Answer<wire::SelectSeriesResponse> {
        let answer = async {
            let r = request.get_ref();
            let caller = aggregating(self.0.caller(request.extensions())?, r.aggregation);
            let (stacks, _) = stack_selector(r.stack_trace_selector.as_ref())?;
            if r.exemplar_type() == types::ExemplarType::Span {
                return Err(Fault::invalid(
                    "exemplar_type of a series must be none or individual: only heatmaps support span exemplars",
                ));
            }
            let fields = SelectFields {
                profile_type_id: &r.profile_type_id,
                label_selector: &r.label_selector,
                stacks,
                ..SelectFields::default()
            };
            let options = SeriesOptions {
                group_by: r.group_by.clone(),
                aggregation: match r.aggregation() {
                    types::TimeSeriesAggregationType::Sum => Aggregation::Sum,
                    types::TimeSeriesAggregationType::Average => Aggregation::Average,
                },
                limit: r.limit.and_then(|n| usize::try_from(n).ok()).unwrap_or(0),
                exemplars: r.exemplar_type() == types::ExemplarType::Individual,
            };
            let wanted = fields.read()?;
            let caller = grafana::for_series(caller, request.extensions(), r, &wanted.profile_type);
            let series = SeriesRequest {
                wanted,
                start_ms: millis(r.start),
                end_ms: millis(r.end),
                step_seconds: r.step,
                options,
            };
            let series = caller.run(series).await?;
            let mut series: Vec<_> = series.into_iter().map(series_of_wire).collect();
            if grafana::has_sent(request.extensions()) {
                partial::mark_groups(&caller, &mut series)?;
            }
            Ok(wire::SelectSeriesResponse { series: partial::series(&caller, series, |it| &mut it.labels)? })
        };
        done(answer.await)
    }

    async fn select_quantities(
        &self,
        request: Request<wire::SelectQuantitiesRequest>,
    ) -> Answer<wire::SelectQuantitiesResponse> {
        let answer = async {
            let caller = self.0.caller(request.extensions())?;
            quantities::select(&caller, request.get_ref()).await
        };
        done(answer.await)
    }

    async fn select_heatmap(
        &self,
        request: Request<wire::SelectHeatmapRequest>,
    ) -> Answer<wire::SelectHeatmapResponse> {
        let answer = async {
            let caller = self.0.caller(request.extensions())?;
            let map = caller.run(heatmap_request(request.get_ref())?).await?;
            Ok(wire::SelectHeatmapResponse { series: partial::series(&caller, heatmap(map), |it| &mut it.labels)? })
        };
        done(answer.await)
    }

    async fn diff(&self, request: Request<wire::DiffRequest>) -> Answer<wire::DiffResponse> {
        let answer = async {
            let caller = self.0.caller(request.extensions())?;
            let r = request.into_inner();
            let caller = r.left.iter().chain(&r.right).map(|side| side.aggregation).fold(caller, aggregating);
            let side = |side: Option<wire::SelectMergeStacktracesRequest>, name: &'static str| {
                let side =
                    side.ok_or_else(|| Fault::invalid(format!("{name} is missing: a diff requires two selections")))?;
                if side.weighted {
                    return Err(Fault::invalid("the sides of a diff cannot be weighted").at(name));
                }
                merge_request(&side).map_err(|f| f.at(name))
            };
            let form = diff_form(&r)?;
            let (left, right) = (side(r.left, "left")?, side(r.right, "right")?);
            let request = DiffRequest { left, right, form, max_nodes: r.max_nodes, has_means: false };
            let compared = caller.run(request).await?;
            let mut out = wire::DiffResponse::default();
            match compared {
                DiffAnswer::Flamegraph(diff) => out.flamegraph = Some(flamegraph_diff(partial::diff(&caller, diff)?)),
                DiffAnswer::Functions(table) => out.functions = Some(functions::table_diff(table)),
                DiffAnswer::Sandwich(sides) => {
                    let [left, right] = sides.map(functions::sandwich);
                    out.sandwich = Some(wire::SandwichDiff { left: Some(left), right: Some(right) });
                }
            }
            Ok(out)
        };
        done(answer.await)
    }

    async fn get_profile_stats(
        &self,
        request: Request<types::GetProfileStatsRequest>,
    ) -> Answer<types::GetProfileStatsResponse> {
        let answer = async {
            let caller = self.0.caller(request.extensions())?;
            let tenants = caller.limits.tenants().len();
            if tenants != 1 {
                return Err(Fault::invalid(format!("expected 1 tenant, got {tenants}")));
            }
            let bounds = caller.run(BoundsRequest {}).await?;
            partial::allow_unmarked(&caller, bounds.is_none())?;
            Ok(match bounds {
                None => types::GetProfileStatsResponse::default(),
                Some(range) => types::GetProfileStatsResponse {
                    data_ingested: true,
                    oldest_profile_time: range.from_nanos / 1_000_000,
                    newest_profile_time: range.to_nanos / 1_000_000,
                },
            })
        };
        done(answer.await)
    }

    async fn analyze_query(&self, request: Request<wire::AnalyzeQueryRequest>) -> Answer<wire::AnalyzeQueryResponse> {
        let answer = async {
            let caller = self.0.caller(request.extensions())?;
            let r = request.into_inner();
            let request = AnalyzeRequest { query: r.query, start_ms: millis(r.start), end_ms: millis(r.end) };
            let analysis = self.0.analyze(&caller, &request).await?;
            partial::allow_unmarked(&caller, false)?;
            // Clients interpret an empty response as an unknown cost.
            Ok(analysis.map(analysis_of_wire).unwrap_or_default())
        };
        done(answer.await)
    }
}

/// User interfaces expect these scope names.
fn analysis_of_wire(analysis: Analysis) -> wire::AnalyzeQueryResponse {
    let Analysis { cost, readers, series } = analysis;
    let scope = |name: &str, cost: Cost| wire::QueryScope {
        component_type: name.to_owned(),
        component_count: readers,
        block_count: cost.parts,
        series_count: cost.series,
        profile_count: cost.profiles,
        sample_count: cost.samples,
        index_bytes: cost.index_bytes,
        profile_bytes: cost.profile_bytes,
        symbol_bytes: cost.symbol_bytes,
    };
    wire::AnalyzeQueryResponse {
        query_scopes: vec![scope("Short term", cost.heads), scope("Long term", cost.blocks)],
        query_impact: Some(wire::QueryImpact {
            total_bytes_in_time_range: cost.heads.bytes().saturating_add(cost.blocks.bytes()),
            total_queried_series: series,
            deduplication_needed: false,
        }),
    }
}

fn stack_selector(selector: Option<&types::StackTraceSelector>) -> Result<(StackFilter, Option<GoPgo>), Fault> {
    let Some(selector) = selector else { return Ok((StackFilter::default(), None)) };
    let go_pgo = selector
        .go_pgo
        .as_ref()
        .map(|p| GoPgo { keep_locations: p.keep_locations, aggregate_callees: p.aggregate_callees });
    let frames = match &selector.frame_filter {
        None => FrameFilter::default(),
        Some(filter) => FrameFilter::new(FramePatterns {
            include: filter.include_function_names.clone(),
            exclude: filter.exclude_function_names.clone(),
            include_regex: filter.include_function_name_regexes.clone(),
            exclude_regex: filter.exclude_function_name_regexes.clone(),
            leaves: Vec::new(),
        })?,
    };
    let call_site = selector.call_site.iter().map(|l| l.name.clone()).collect();
    Ok((StackFilter { frames, ..StackFilter::at(call_site) }, go_pgo))
}

pub(crate) fn merge_request(r: &wire::SelectMergeStacktracesRequest) -> Result<MergeRequest, Fault> {
    let (stacks, go_pgo) = stack_selector(r.stack_trace_selector.as_ref())?;
    let fields = SelectFields {
        profile_type_id: &r.profile_type_id,
        label_selector: &r.label_selector,
        profile_ids: &r.profile_id_selector,
        span_ids: &r.span_selector,
        trace_ids: &r.trace_id_selector,
        stacks,
    };
    let form = form_of(r.format(), r.sandwich_function.as_deref())?;
    let wanted = fields.read()?;
    Ok(MergeRequest {
        max_nodes: r.max_nodes,
        max_functions: r.max_functions,
        with_files: r.with_files,
        form,
        go_pgo,
        ..MergeRequest::new(wanted, millis(r.start), millis(r.end))
    })
}

/// Converts the requested format. Unknown formats were decoded as unset.
fn form_of(format: wire::ProfileFormat, sandwich_function: Option<&str>) -> Result<MergeForm, Fault> {
    Ok(match format {
        wire::ProfileFormat::Unspecified | wire::ProfileFormat::Flamegraph => MergeForm::Flamegraph,
        wire::ProfileFormat::Tree => MergeForm::Tree,
        wire::ProfileFormat::Dot => MergeForm::Dot,
        wire::ProfileFormat::Pprof => MergeForm::Pprof,
        wire::ProfileFormat::Functions => MergeForm::Functions,
        wire::ProfileFormat::Sandwich => MergeForm::Sandwich(
            sandwich_function
                .ok_or_else(|| {
                    Fault::invalid("PROFILE_FORMAT_SANDWICH requires sandwich_function: the function whose callers and callees are shown")
                })?
                .to_owned(),
        ),
    })
}

/// The format of the diff takes precedence over that of its left side.
fn diff_form(r: &wire::DiffRequest) -> Result<MergeForm, Fault> {
    let of_left = r.left.as_ref();
    let format = match (r.format(), of_left) {
        (wire::ProfileFormat::Unspecified, Some(left)) => left.format(),
        (format, _) => format,
    };
    let of_left = of_left.and_then(|left| left.sandwich_function.as_deref());
    form_of(format, r.sandwich_function.as_deref().or(of_left))
}

fn heatmap_request(r: &wire::SelectHeatmapRequest) -> Result<HeatmapRequest, Fault> {
    let counted = match r.query_type() {
        wire::HeatmapQueryType::Individual => HeatmapValue::Profiles,
        wire::HeatmapQueryType::Span => HeatmapValue::Spans,
        wire::HeatmapQueryType::Unspecified => {
            return Err(Fault::invalid("query_type must be HEATMAP_QUERY_TYPE_INDIVIDUAL or HEATMAP_QUERY_TYPE_SPAN"));
        }
    };
    let exemplars = match (r.exemplar_type(), counted) {
        (types::ExemplarType::Unspecified | types::ExemplarType::None, _) => false,
        (types::ExemplarType::Individual, HeatmapValue::Profiles)
        | (types::ExemplarType::Span, HeatmapValue::Spans) => true,
        _ => return Err(Fault::invalid("exemplar_type must be none or the same as query_type")),
    };
    let limit = match r.limit {
        Some(n) if n < 0 => return Err(Fault::invalid(format!("limit is {n} but must not be negative"))),
        n => n.and_then(|n| usize::try_from(n).ok()).unwrap_or(0),
    };
    let fields = SelectFields {
        profile_type_id: &r.profile_type_id,
        label_selector: &r.label_selector,
        ..SelectFields::default()
    };
    Ok(HeatmapRequest {
        wanted: fields.read()?,
        start_ms: millis(r.start),
        end_ms: millis(r.end),
        step_seconds: r.step,
        counted,
        options: HeatmapOptions { group_by: r.group_by.clone(), limit, exemplars },
    })
}

fn pprof(bytes: &[u8]) -> Result<Profile, Fault> {
    Profile::decode(bytes).map_err(|e| Fault::internal("cannot encode the merged profile").caused_by(e))
}

fn flamegraph(graph: Flamegraph) -> wire::FlameGraph {
    wire::FlameGraph { names: graph.names, levels: levels(graph.levels), total: graph.total, max_self: graph.max_self }
}

fn flamegraph_diff(diff: Diff) -> wire::FlameGraphDiff {
    wire::FlameGraphDiff {
        names: diff.names,
        levels: levels(diff.levels),
        total: diff.total,
        max_self: diff.max_self,
        left_ticks: diff.left_ticks,
        right_ticks: diff.right_ticks,
    }
}

fn levels(levels: Vec<Vec<i64>>) -> Vec<wire::Level> {
    levels.into_iter().map(|values| wire::Level { values }).collect()
}

fn pair_of(label: Label) -> types::LabelPair {
    types::LabelPair { name: label.name.to_string(), value: label.value.to_string() }
}

fn pairs(labels: LabelList) -> Vec<types::LabelPair> {
    labels
        .into_iter()
        .map(|(name, value)| types::LabelPair { name: name.to_string(), value: value.to_string() })
        .collect()
}

fn series_of_wire(series: Series) -> types::Series {
    let points = series
        .points
        .into_iter()
        .map(|p| types::Point {
            value: p.value,
            timestamp: p.time_ms,
            annotations: p.annotations.into_iter().map(annotation).collect(),
            exemplars: p.exemplar.into_iter().map(exemplar).collect(),
        })
        .collect();
    types::Series { labels: pairs(series.labels), points }
}

fn annotation(a: Annotation) -> types::ProfileAnnotation {
    types::ProfileAnnotation { key: a.key.to_string(), value: a.value.to_string() }
}

fn exemplar(e: Exemplar) -> types::Exemplar {
    types::Exemplar {
        timestamp: e.time_ms,
        profile_id: e.profile_id.to_string(),
        value: e.value,
        labels: pairs(e.labels),
        ..types::Exemplar::default()
    }
}

fn heatmap(map: Heatmap) -> Vec<types::HeatmapSeries> {
    let y_min: Vec<f64> = map.y_min.iter().map(|y| *y as f64).collect();
    map.series
        .into_iter()
        .map(|series| types::HeatmapSeries {
            labels: pairs(series.labels),
            slots: series.slots.into_iter().map(|slot| heatmap_slot(slot, &y_min)).collect(),
        })
        .collect()
}

fn heatmap_slot(slot: Slot, y_min: &[f64]) -> types::HeatmapSlot {
    types::HeatmapSlot {
        timestamp: slot.time_ms,
        y_min: y_min.to_vec(),
        counts: slot.counts.iter().map(|n| i32::try_from(*n).unwrap_or(i32::MAX)).collect(),
        exemplars: slot.exemplars.into_iter().map(cell_exemplar).collect(),
    }
}

/// Converts an exemplar. That of a span has a span id and a trace id instead of a profile id.
fn cell_exemplar(e: CellExemplar) -> types::Exemplar {
    let of_profile = e.span_id == 0;
    types::Exemplar {
        timestamp: e.time_ms,
        profile_id: if of_profile { e.profile_id.to_string() } else { String::new() },
        span_id: if of_profile { String::new() } else { format!("{:016x}", e.span_id) },
        trace_id: if e.trace_id == 0 { String::new() } else { format!("{:032x}", e.trace_id) },
        value: e.value,
        labels: pairs(e.labels),
    }
}

//! All requests that a querier runs. They travel as MessagePack, by the names of their variants and fields.

use bytes::Bytes;
use flamestore_contract::Answer;
use flamestore_detect::Recheck;
use flamestore_flamegraph::Flamegraph;
use flamestore_flamegraph::heatmap::Heatmap;
use flamestore_flamegraph::quantity::Quantities;
use flamestore_flamegraph::series::Series;
use flamestore_model::marks::Marks;
use flamestore_model::short_types::ChosenType;
use flamestore_model::{Fault, LabelQuery, LabelSet, QueryCost, TimeRange};
use flamestore_plan::{ExpiredRequest, QueryLimits, RatePoints, Session};
use flamestore_report::Report;
use flamestore_report::advice::AdviceReport;
use flamestore_report::costs::CostReport;
use flamestore_report::endpoints::EndpointReport;
use flamestore_report::growth::GrowthReport;
use flamestore_report::lines::LineReport;
use flamestore_report::missing_names::MissingNames;
use flamestore_report::regressions::{DeployMark, RegressionReport};
use flamestore_report::spans::SpanReport;
use futures::FutureExt;
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};

use crate::advice::{AdviceRequest, answer_advice};
use crate::compare::{CompareRequest, compare};
use crate::costs::{CostsRequest, answer_costs};
use crate::diff::{DiffAnswer, DiffRequest, answer_diff};
use crate::endpoints::{EndpointsRequest, answer_endpoints};
use crate::heatmap::{HeatmapRequest, answer_heatmap};
use crate::lines::files::names_file;
use crate::lines::{LinesRequest, NamesFileRequest, answer_lines};
use crate::metadata::{BoundsRequest, CostRequest, answer_bounds, answer_cost};
use crate::missing_names::{MissingNamesRequest, answer_missing_names};
use crate::page::{Page, while_opening};
use crate::quantities::{
    QuantitiesRequest, TreeQuantity, WeightedTree, WeightedTreeRequest, answer_quantities, weighted_tree, without_end,
};
use crate::regressions::growth::answer_growth;
use crate::regressions::screen::{analyse, answer_recheck, answer_screen};
use crate::regressions::{
    AnalyseRequest, Candidate, DeploysRequest, ExamineRequest, GrowthRequest, RecheckRequest, ScreenOutcome,
    ScreenRequest, answer_deploys, examine,
};
use crate::select::CheckedSelect;
use crate::series::{FUNCTION, SeriesRequest, TimelineRequest, answer_series, answer_timeline};
use crate::spans::{SpansRequest, answer_spans};
use crate::stacktraces::{
    MarkedRequest, MergeAnswer, MergeForm, MergeRequest, PprofRequest, WeightedRequest, answer_pprof, answer_stacks,
    marked_stacks, weighted_stacks,
};
use crate::totals::{TotalsRequest, WindowTotals, answer_totals};
use crate::types::{TypesRequest, answer_types, resolve_words};

/// A request with the type of its response.
pub trait QuerierRequest: Into<AnyRequest> + Send {
    type Response;

    /// Returns `None` for the response to another kind of request.
    fn response(any: AnyResponse) -> Option<Self::Response>;
}

/// Each line has a name, the request, its response, and the function that computes it.
macro_rules! requests {
    ($($name:ident($request:ty) -> $response:ty = $function:path;)*) => {
        #[derive(Debug, Clone, Serialize, Deserialize)]
        pub enum AnyRequest {
            $($name(Box<$request>),)*
        }

        #[derive(Debug, Serialize, Deserialize)]
        pub enum AnyResponse {
            $($name(Box<$response>),)*
        }

        $(impl From<$request> for AnyRequest {
            fn from(request: $request) -> Self {
                AnyRequest::$name(Box::new(request))
            }
        }

        impl QuerierRequest for $request {
            type Response = $response;

            fn response(any: AnyResponse) -> Option<$response> {
                if let AnyResponse::$name(response) = any { Some(*response) } else { None }
            }
        })*

        fn respond(session: &Session, request: AnyRequest) -> BoxFuture<'_, Result<AnyResponse, Fault>> {
            match request {
                $(AnyRequest::$name(request) => {
                    $function(session, *request).map(|response| Ok(AnyResponse::$name(Box::new(response?)))).boxed()
                })*
            }
        }
    };
}

requests! {
    Labels(LabelQuery) -> Vec<LabelSet> = Session::labels;
    Bounds(BoundsRequest) -> Option<TimeRange> = answer_bounds;
    Cost(CostRequest) -> (QueryCost, u64) = answer_cost;
    Expired(ExpiredRequest) -> () = Session::expired;
    Types(TypesRequest) -> ChosenType = answer_types;
    Stacks(MergeRequest) -> MergeAnswer = answer_stacks;
    MarkedStacks(MarkedRequest) -> (MergeAnswer, Marks) = marked_stacks;
    WeightedStacks(WeightedRequest) -> (MergeAnswer, TreeQuantity) = weighted_stacks;
    WeightedTree(WeightedTreeRequest) -> WeightedTree = weighted_tree;
    Pprof(PprofRequest) -> Bytes = answer_pprof;
    Diff(DiffRequest) -> DiffAnswer = answer_diff;
    Series(SeriesRequest) -> Vec<Series> = answer_series;
    Timeline(TimelineRequest) -> (Flamegraph, Vec<Series>) = answer_timeline;
    Quantities(QuantitiesRequest) -> Quantities = answer_quantities;
    Totals(TotalsRequest) -> Vec<WindowTotals> = answer_totals;
    Heatmap(HeatmapRequest) -> Heatmap = answer_heatmap;
    Compare(CompareRequest) -> Report = compare;
    Costs(CostsRequest) -> CostReport = answer_costs;
    Advice(AdviceRequest) -> AdviceReport = answer_advice;
    Spans(SpansRequest) -> SpanReport = answer_spans;
    Endpoints(EndpointsRequest) -> EndpointReport = answer_endpoints;
    Growth(GrowthRequest) -> GrowthReport = answer_growth;
    Lines(LinesRequest) -> LineReport = answer_lines;
    NamesFile(NamesFileRequest) -> bool = names_file;
    MissingNames(MissingNamesRequest) -> MissingNames = answer_missing_names;
    Examine(ExamineRequest) -> RegressionReport = examine;
    Deploys(DeploysRequest) -> Vec<DeployMark> = answer_deploys;
    Screen(ScreenRequest) -> Vec<ScreenOutcome> = answer_screen;
    Analyse(AnalyseRequest) -> Vec<Candidate> = analyse;
    Recheck(RecheckRequest) -> Recheck = answer_recheck;
}

/// Runs a request. The answer also tells what its session has read and missed.
pub async fn answer(session: Session, mut request: AnyRequest) -> Result<Answer<AnyResponse>, Fault> {
    Box::pin(resolve_words(&session, request.selections(&session.limits))).await?;
    let page = request.page(&session.limits);
    let response = match page {
        Some(page) => while_opening(&session, page, respond(&session, request)).await?,
        None => respond(&session, request).await?,
    };
    Ok(session.finish(response))
}

impl AnyRequest {
    /// Returns the selections that a client can send with a short type, each with its range.
    pub(crate) fn selections(&mut self, limits: &QueryLimits) -> Vec<(&mut CheckedSelect, Option<TimeRange>)> {
        // The request itself reports an invalid range.
        let checked = |start_ms, end_ms| limits.checked(start_ms, end_ms).ok().flatten();
        let merges = match self {
            AnyRequest::Stacks(merge) => vec![&mut **merge],
            AnyRequest::MarkedStacks(request) => vec![&mut request.0],
            AnyRequest::WeightedStacks(request) => vec![&mut request.0],
            AnyRequest::Pprof(request) => vec![&mut request.0],
            AnyRequest::Diff(request) => vec![&mut request.left, &mut request.right],
            AnyRequest::Compare(request) => vec![&mut request.left, &mut request.right],
            AnyRequest::Series(it) => return vec![(&mut it.wanted, checked(it.start_ms, it.end_ms))],
            AnyRequest::Quantities(it) => return vec![(&mut it.wanted, checked(it.start_ms, it.end_ms))],
            AnyRequest::Heatmap(it) => return vec![(&mut it.wanted, checked(it.start_ms, it.end_ms))],
            AnyRequest::Lines(it) => return vec![(&mut it.wanted, it.range)],
            AnyRequest::MissingNames(it) => return vec![(&mut it.wanted, it.range)],
            _ => Vec::new(),
        };
        let mut selections = Vec::new();
        for merge in merges {
            let range = merge.range(limits).ok().flatten();
            selections.push((&mut merge.wanted, range));
        }
        selections
    }

    /// Returns the selection if a page of one service starts with such a request.
    pub(crate) fn page(&self, limits: &QueryLimits) -> Option<Page> {
        let of = |wanted: &CheckedSelect, range| {
            let service = wanted.selector.service()?.to_owned();
            Some(Page { service, profile_type: wanted.profile_type.clone(), range })
        };
        match self {
            AnyRequest::WeightedStacks(it) if it.0.origins => of(&it.0.wanted, without_end(it.0.range(limits).ok()??)),
            AnyRequest::Lines(it) => of(&it.wanted, it.range?),
            AnyRequest::Deploys(it) => Some(Page {
                service: it.request.selector.service()?.to_owned(),
                profile_type: it.subject.profile_type.clone(),
                range: without_end(limits.readable(it.request.from_ms, it.request.until_ms)?),
            }),
            _ => None,
        }
    }

    /// Whether a querier of 0.7 would refuse the request, or answer it by other rules.
    pub fn needs_current_querier(&self, limits: &QueryLimits) -> bool {
        let values = limits.values;
        // The type of a word is known only when the request runs.
        let may_average = |wanted: &CheckedSelect| {
            values.averages_gauges && (wanted.word.is_some() || wanted.profile_type.is_gauge())
        };
        match self {
            AnyRequest::MarkedStacks(_) => true,
            AnyRequest::Stacks(merge) => may_average(&merge.wanted),
            AnyRequest::Pprof(request) => may_average(&request.0.wanted),
            AnyRequest::Diff(request) => may_average(&request.left.wanted) || may_average(&request.right.wanted),
            AnyRequest::Lines(request) => may_average(&request.wanted),
            AnyRequest::Timeline(request) => may_average(&request.merge.wanted),
            AnyRequest::Series(request) => {
                may_average(&request.wanted)
                    || values.rate_points != RatePoints::Sums
                    || request.options.group_by.iter().any(|name| name == FUNCTION)
            }
            _ => false,
        }
    }

    /// Whether the response can be many times as large as the merged data that it is made of.
    pub fn expands(&self) -> bool {
        matches!(self, AnyRequest::Pprof(_))
            || matches!(self, AnyRequest::Stacks(merge) if merge.form == MergeForm::Pprof)
    }
}

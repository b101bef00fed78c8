//! Handles `/api/v1/endpoints`: joins the costs of span names with their spans.

use std::collections::BTreeMap;

use flamestore_contract::Query;
use flamestore_flamegraph::quantity::QuantityOptions;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::marks::Mark;
use flamestore_model::meaning::table::REQUESTS;
use flamestore_model::measure::Gauge;
use flamestore_model::short_types::ChosenType;
use flamestore_model::{Fault, Matcher, ProfileType, QuantityKind, QueryText, Select, TimeRange};
use flamestore_plan::{MAX_MERGES, Session};
use flamestore_report::costs::CostReport;
use flamestore_report::endpoints::{EndpointReport, EndpointRow};
use flamestore_report::spans::{SPAN_NAME, SpanReport};
use flamestore_report::wording::cost_unit;
use flamestore_verdict::traffic::Traffic;
use foldhash::HashMap;
use futures::{FutureExt, StreamExt, TryStreamExt};
use serde::{Deserialize, Serialize};

use crate::confined::unless_refused;
use crate::costs::{CostsRequest, answer_costs};
use crate::quantities::quantity_query;
use crate::select::CheckedSelect;
use crate::spans::spans_by_name;
use crate::traffic::{read_traffic, stored_counts};
use crate::types::{TypesRequest, answer_types};

/// Maximum number of services that are read. The most expensive ones are.
const MAX_SERVICES: usize = 50;
/// A service has an earlier cost if it ran then for at least this part of the time that it runs now.
const MIN_EARLIER_TIME: f64 = 0.9;
/// The number of spans in a row.
const SLOWEST: usize = 3;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct EndpointsRequest {
    /// Has the selection and the range.
    costs: CostsRequest,
    compare_ms: i64,
    limit: usize,
}

impl EndpointsRequest {
    /// By default, the earlier range ends where this one starts.
    pub fn new(query: QueryText, from_ms: i64, until_ms: i64, compare_ms: Option<i64>, limit: usize) -> Self {
        let compare_ms = compare_ms.unwrap_or(until_ms.saturating_sub(from_ms));
        EndpointsRequest { costs: CostsRequest::new(query, from_ms, until_ms), compare_ms, limit }
    }

    fn costs_by(&self, label: &str, condition: Matcher, limit: usize) -> CostsRequest {
        let mut request =
            CostsRequest { selector: self.costs.selector.clone().and(condition), limit, ..self.costs.clone() };
        label.clone_into(&mut request.rows.by);
        request
    }
}

pub(crate) async fn answer_endpoints(session: &Session, request: EndpointsRequest) -> Result<EndpointReport, Fault> {
    let EndpointsRequest { compare_ms, limit, .. } = request;
    let CostsRequest { profile_type: wanted, selector, from_ms, until_ms, offset_ms, .. } = request.costs.clone();
    let named = selector.clone().and(Matcher::not_equal(SPAN_NAME, ""));
    let asked = session.limits.checked(from_ms, until_ms)?;
    let moved_back = |ms: i64| asked.and_then(|range| session.limits.moved_back(range, offset_ms.saturating_add(ms)));
    let range = moved_back(0);
    let (services, mut report) = services_with_endpoints(session, &request).await?;
    let mut reads = Vec::new();
    for service in &services {
        // One row has the samples without a span.
        let of_service = request.costs_by(SPAN_NAME, Matcher::equal(SERVICE_NAME, service), limit + 1);
        reads.push(answer_costs(session, CostsRequest { compare_ms: Some(compare_ms), ..of_service }).boxed());
    }
    let of_chosen_type = async {
        let ChosenType { profile_type, parts, .. } =
            answer_types(session, TypesRequest { wanted, selector: named.clone(), range, shown: None }).await?;
        let all = CheckedSelect { type_parts: parts.clone(), ..CheckedSelect::new(profile_type.clone(), selector) };
        let everything = Select::everything(range.unwrap_or(TimeRange::EMPTY));
        report.profile_type = profile_type.to_string();
        let select = Select { selector: named, profile_type: Some(profile_type), type_parts: parts, ..everything };
        futures::try_join!(
            traffic_by_service(session, &all, range, &services).boxed(),
            running_seconds(session, &all, range, &services).boxed(),
            running_seconds(session, &all, moved_back(compare_ms), &services).boxed(),
            spans_by_name(session, select, SLOWEST).boxed(),
        )
    };
    let costs = futures::stream::iter(reads).buffered(MAX_MERGES).try_collect::<Vec<_>>();
    let ((traffic, running, running_earlier, spans), costs) = futures::try_join!(of_chosen_type.boxed(), costs)?;
    if request.costs.selector.service().is_some()
        && let [only] = &costs[..]
    {
        report.unit.clone_from(&only.unit);
        report.seconds = only.seconds;
    }

    for (service, names) in services.iter().zip(costs) {
        let seconds = |of: &BTreeMap<String, f64>| of.get(service).copied().unwrap_or(0.0);
        // Otherwise a service that has just started would seem to have grown.
        let has_earlier = names.earlier_total.is_some_and(|total| total > 0.0)
            && seconds(&running_earlier) >= MIN_EARLIER_TIME * seconds(&running);
        report.marks |= names.marks;
        // Costs show a short run as an amount, but these rows are always means.
        if names.is_short_run {
            report.marks.insert(Mark::PART_OF_RANGE);
        }
        report.matched += names.matched - names.rows.iter().filter(|row| row.name.is_empty()).count();
        report.rows.extend(names.rows.into_iter().filter(|row| !row.name.is_empty()).map(|row| EndpointRow {
            service: service.clone(),
            name: row.name,
            cost: row.cost.total,
            earlier: row.earlier.filter(|_| has_earlier).map(|earlier| earlier.total),
            is_estimate: row.is_estimate,
            ..EndpointRow::default()
        }));
        report.rows.sort_by(|a, b| b.cost.total_cmp(&a.cost));
        report.rows.truncate(limit);
    }
    let (scale, _) = cost_unit(Gauge::of_type(&ProfileType::parse(&report.profile_type)?));
    for row in &mut report.rows {
        if let Some(traffic) = traffic.get(&row.service) {
            row.cost_of_each = traffic.cost_of_each_in(&row.name);
            // The rates of the traffic are means over the time with counts, and the cost is one over the range.
            row.requests = row.cost_of_each.map(|each| row.cost / (each * scale));
            if traffic.left_out_minutes() > 0 {
                report.marks.insert(Mark::WRONG_COUNTS);
            }
        }
    }
    add_spans(&mut report.rows, spans);
    Ok(report)
}

/// Returns the services to read, and the start of the report. If the request names its service, the report has no unit yet.
async fn services_with_endpoints(
    session: &Session,
    request: &EndpointsRequest,
) -> Result<(Vec<String>, EndpointReport), Fault> {
    let report = EndpointReport { compare_ms: request.compare_ms, ..EndpointReport::default() };
    if let Some(service) = request.costs.selector.service() {
        return Ok((vec![service.to_owned()], report));
    }
    let CostReport { rows, unit, seconds, matched, .. } =
        answer_costs(session, request.costs_by("service", Matcher::not_equal(SPAN_NAME, ""), MAX_SERVICES)).await?;
    let report = EndpointReport { unit, seconds, omitted_services: matched - rows.len(), ..report };
    Ok((rows.into_iter().map(|row| row.name).collect(), report))
}

/// Returns the traffic of those services that have counts of requests. Gauges have no cost of a request.
async fn traffic_by_service(
    session: &Session,
    all: &CheckedSelect,
    range: Option<TimeRange>,
    services: &[String],
) -> Result<BTreeMap<String, Traffic>, Fault> {
    let is_cost = QuantityKind::of(&all.profile_type) == QuantityKind::Rate && !REQUESTS.includes(&all.profile_type);
    let Some(range) = range.filter(|_| is_cost) else { return Ok(BTreeMap::new()) };
    let read = async |service: &String| {
        let Some(counts) = stored_counts(session, service, range).await? else { return Ok(None) };
        let selector = all.selector.clone().and(Matcher::equal(SERVICE_NAME, service));
        let traffic = read_traffic(session, &counts, &CheckedSelect { selector, ..all.clone() }, range).await?;
        Ok::<_, Fault>(traffic.map(|stored| (service.clone(), stored.traffic)))
    };
    let mut reads = Vec::new();
    for service in services {
        reads.push(read(service).boxed());
    }
    let found = futures::stream::iter(reads).buffered(MAX_MERGES).try_collect::<Vec<_>>().await;
    Ok(unless_refused("counts of requests", found)?.into_iter().flatten().collect())
}

/// Returns the time in which each of some services ran.
async fn running_seconds(
    session: &Session,
    all: &CheckedSelect,
    range: Option<TimeRange>,
    services: &[String],
) -> Result<BTreeMap<String, f64>, Fault> {
    let Some(range) = range.filter(|_| !services.is_empty()) else { return Ok(BTreeMap::new()) };
    let mut wanted = all.clone();
    wanted.selector.matchers.push(Matcher::any_of(SERVICE_NAME, services.iter().map(String::as_str))?);
    let options = QuantityOptions { group_by: vec![SERVICE_NAME.to_owned()], ..QuantityOptions::default() };
    let sum =
        session.read(Query::Quantities(quantity_query(&wanted, range, Some(range), options))).await?.quantities()?;
    Ok(sum.value.covered_by(SERVICE_NAME).into_iter().map(|(service, time)| (service, time.seconds())).collect())
}

fn add_spans(endpoints: &mut [EndpointRow], spans: SpanReport) {
    let mut by_name: HashMap<_, _> =
        endpoints.iter_mut().map(|it| ((it.service.clone(), it.name.clone()), it)).collect();
    for usual in spans.names {
        if let Some(endpoint) = by_name.get_mut(&(usual.service, usual.name)) {
            endpoint.spans = usual.spans;
            endpoint.usual = Some(usual.total as f64 / usual.spans as f64);
            endpoint.is_usual_below_sample = usual.is_usual_below_sample;
        }
    }
    for span in spans.rows {
        let label = |name: &str| span.labels.get(name).cloned().unwrap_or_default();
        if let Some(endpoint) = by_name.get_mut(&(label(SERVICE_NAME), label(SPAN_NAME))) {
            endpoint.slowest.push(span);
        }
    }
}

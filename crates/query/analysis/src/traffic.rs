//! Reads the counts of requests that belong to some profiles. The crate `verdict` judges them. See ADR 45.

use std::collections::BTreeSet;

use flamestore_compare::{Side, Sides};
use flamestore_contract::Query;
use flamestore_flamegraph::quantity::{Quantities, QuantityOptions, Summary};
use flamestore_model::labels::names::{PROFILE_NAME, PROFILE_TYPE, SERVICE_NAME, SPAN_NAME};
use flamestore_model::meaning::table::REQUESTS;
use flamestore_model::profilers::PROFILER_LABELS;
use flamestore_model::senders::{WarmUp, family_of};
use flamestore_model::time::{MILLISECOND_NANOS, MINUTE_MS};
use flamestore_model::{Fault, LabelQuery, LabelsWanted, Matcher, ProfileType, Select, Selector, TimeRange, requests};
use flamestore_plan::{Session, finished};
use flamestore_report::traffic::{RequestVerdict, TrafficChange};
use flamestore_verdict::labels::labels_of;
use flamestore_verdict::traffic::all_requests::{self, Circumstances};
use flamestore_verdict::traffic::changes::Changes;
use flamestore_verdict::traffic::coverage::{CountsAndCosts, covering_counts};
use flamestore_verdict::traffic::mix::{self, ChangedFunction, Mix};
use flamestore_verdict::traffic::{Rates, Traffic};

use crate::confined::{containing, sums_by};
use crate::quantities::{quantity_query, without_end};
use crate::select::CheckedSelect;

/// The largest endpoints are told apart. The others count as one.
const MAX_ENDPOINTS: usize = 1_000;
/// The counts are checked for each minute, or in this many steps of a longer range.
const MAX_STEPS: i64 = 120;

/// The counts that a service has.
#[derive(Debug, Clone)]
pub(crate) struct StoredCounts {
    service: String,
    profile_type: ProfileType,
    label_names: BTreeSet<String>,
    /// A profiler sends the counts with its profiles, so a time without counts had no requests.
    are_of_profiler: bool,
}

/// The traffic of some profiles, with the selection that further reads need.
#[derive(Debug, Clone)]
pub(crate) struct StoredTraffic {
    /// The profiles of the counted requests. Their selection is wider than asked if the counts lack some labels.
    wanted: CheckedSelect,
    pub(crate) traffic: Traffic,
}

pub(crate) fn changes_of(sides: &Sides<StoredTraffic>) -> Changes<'_> {
    Changes { traffic: sides.as_ref().map(|side| &side.traffic) }
}

impl StoredCounts {
    pub(crate) fn has_label(&self, name: &str) -> bool {
        self.label_names.contains(name)
    }

    /// Returns the conditions of a selector that the counts can have.
    fn selector_within(&self, selector: &Selector) -> Selector {
        let is_known = |matcher: &&Matcher| {
            self.label_names.contains(&matcher.name) && !matcher.name.starts_with("__") && matcher.name != SERVICE_NAME
        };
        let matchers = selector.matchers.iter().filter(is_known).cloned().collect();
        Selector { matchers }.and(Matcher::equal(SERVICE_NAME, &self.service))
    }
}

/// Returns the counts that a service has in a range, whose end is excluded.
pub(crate) async fn stored_counts(
    session: &Session,
    service: &str,
    range: TimeRange,
) -> Result<Option<StoredCounts>, Fault> {
    let matchers = vec![Matcher::equal(SERVICE_NAME, service), Matcher::equal(PROFILE_NAME, requests::NAME)];
    let select = Select { selector: Selector { matchers }, ..Select::everything(without_end(range)) };
    let wanted = LabelsWanted::Of([PROFILE_TYPE].into_iter().chain(PROFILER_LABELS).map(str::to_owned).collect());
    let sources =
        Vec::from_iter(session.labels(LabelQuery { select: select.clone(), wanted }).await?.iter().map(labels_of));
    let are_of_profiler = sources.iter().any(|labels| family_of(labels).counts_requests);
    let types = sources.iter().filter_map(|labels| ProfileType::parse(labels.get(PROFILE_TYPE)?).ok());
    let Some(profile_type) = types.filter(|one| REQUESTS.includes(one)).max() else { return Ok(None) };
    let names = session.labels(LabelQuery { select, wanted: LabelsWanted::Names }).await?;
    let label_names = names.iter().flatten().map(|label| label.name.to_string()).collect();
    Ok(Some(StoredCounts { service: service.to_owned(), profile_type, label_names, are_of_profiler }))
}

/// Returns `None` unless the counts cover the profiles, and hardly any others.
pub(crate) async fn read_traffic(
    session: &Session,
    counts: &StoredCounts,
    asked: &CheckedSelect,
    range: TimeRange,
) -> Result<Option<StoredTraffic>, Fault> {
    traffic_within(session, counts, asked, range, None).await
}

/// `whole` is the traffic of a range that contains this one.
async fn traffic_within(
    session: &Session,
    counts: &StoredCounts,
    asked: &CheckedSelect,
    range: TimeRange,
    whole: Option<&Traffic>,
) -> Result<Option<StoredTraffic>, Fault> {
    if asked.has_ids() || !asked.stacks.wants_all() {
        return Ok(None);
    }
    let profiles = summary_of(session, asked, range).await?;
    let selector = counts.selector_within(&asked.selector);
    let of_counts = CheckedSelect::new(counts.profile_type.clone(), selector.clone());
    let profiled = time_of(&profiles).cut(range);
    let steps = MinuteSteps::over(profiled);
    let requests = by_endpoint(session, &of_counts, profiled, steps).await?;
    let Some(counted) =
        covering_counts(requests.total.summary, profiles, counts.are_of_profiler, session.limits.now_ms)
    else {
        return Ok(None);
    };

    let range = time_of(&counted).cut(range);
    let wanted = CheckedSelect { selector, ..asked.clone() };
    let (costs, selected) =
        futures::try_join!(by_endpoint(session, &wanted, range, steps), summary_of(session, asked, range))?;
    let read = CountsAndCosts {
        profile_type: &asked.profile_type,
        range,
        step_ms: steps.step_ms,
        requests: &requests,
        counted,
        costs: &costs,
        selected_amount: selected.amount,
    };
    Ok(read.traffic(whole).map(|traffic| StoredTraffic { wanted, traffic }))
}

/// Returns `None` unless the counts cover both sides, and their profiles are exact enough for a verdict.
pub(crate) async fn traffic_of_sides(
    session: &Session,
    counts: Sides<&StoredCounts>,
    wanted: Sides<&CheckedSelect>,
    ranges: Sides<TimeRange>,
) -> Result<Option<Sides<StoredTraffic>>, Fault> {
    let (before, after) = futures::try_join!(
        Box::pin(read_traffic(session, counts.before, wanted.before, ranges.before)),
        Box::pin(read_traffic(session, counts.after, wanted.after, ranges.after)),
    )?;
    let (Some(before), Some(after)) = (before, after) else { return Ok(None) };
    let is_exact = before.traffic.has_exact_endpoints() && after.traffic.has_exact_endpoints();
    Ok(is_exact.then_some(Sides { before, after }))
}

/// Describes the change of the traffic. If all requests seem to cost more, it also reads the time after the warm-up.
pub(crate) async fn judge_traffic(
    session: &Session,
    counts: Sides<&StoredCounts>,
    traffic: &Sides<StoredTraffic>,
    circumstances: Circumstances,
) -> Result<TrafficChange, Fault> {
    let mut change = changes_of(traffic).describe(circumstances);
    if let Some(all) = &mut change.all_requests
        && all_requests::may_be_warm_up(all.verdict, circumstances)
        && !lasts(session, counts, traffic, circumstances).await?
    {
        all.verdict = RequestVerdict::WarmUp;
    }
    Ok(change)
}

async fn lasts(
    session: &Session,
    counts: Sides<&StoredCounts>,
    sides: &Sides<StoredTraffic>,
    circumstances: Circumstances,
) -> Result<bool, Fault> {
    let warm_time = all_requests::warm_time(&sides.after.traffic, circumstances);
    let Some(after) = part_of_traffic(session, counts.after, &sides.after, warm_time).await? else { return Ok(false) };
    let before = warm_baseline(session, counts.before, &sides.before, circumstances.warm_up).await?;
    Ok(all_requests::lasts(Changes { traffic: Sides { before: &before, after: &after } }, circumstances))
}

/// Returns the part of a baseline that warm processes are compared with.
pub(crate) async fn warm_baseline(
    session: &Session,
    counts: &StoredCounts,
    whole: &StoredTraffic,
    warm_up: WarmUp,
) -> Result<Traffic, Fault> {
    let warm_time = all_requests::warm_time_of_baseline(&whole.traffic, warm_up);
    Ok(part_of_traffic(session, counts, whole, warm_time).await?.unwrap_or_else(|| whole.traffic.clone()))
}

async fn part_of_traffic(
    session: &Session,
    counts: &StoredCounts,
    whole: &StoredTraffic,
    range: Option<TimeRange>,
) -> Result<Option<Traffic>, Fault> {
    let Some(range) = range else { return Ok(None) };
    let part = Box::pin(traffic_within(session, counts, &whole.wanted, range, Some(&whole.traffic))).await?;
    Ok(part.map(|part| part.traffic))
}

/// Returns the endpoint whose requests explain a cause, if there is one.
pub(crate) async fn endpoint_behind(
    session: &Session,
    traffic: &Sides<StoredTraffic>,
    changed: ChangedFunction,
) -> Result<Option<String>, Fault> {
    let Some(mix) = Mix::of(changes_of(traffic).traffic) else { return Ok(None) };
    let read = |side: Side| rates_of_function(session, &traffic[side], &changed.name);
    let (before, after) = futures::try_join!(read(Side::Left), read(Side::Right))?;
    Ok(mix.endpoint_behind(&Sides { before, after }, &changed).map(str::to_owned))
}

async fn rates_of_function(session: &Session, service: &StoredTraffic, function: &str) -> Result<Rates, Fault> {
    let all = service.wanted.over(without_end(service.traffic.range));
    let sums = sums_by(session, containing(all, function)?, [SPAN_NAME].into_iter()).await?;
    Ok(mix::rates_of_function(&sums, &service.traffic))
}

async fn summary_of(session: &Session, wanted: &CheckedSelect, range: TimeRange) -> Result<Summary, Fault> {
    Ok(read_quantities(session, wanted, range, range, QuantityOptions::default()).await?.total.summary)
}

async fn by_endpoint(
    session: &Session,
    wanted: &CheckedSelect,
    range: TimeRange,
    steps: MinuteSteps,
) -> Result<Quantities, Fault> {
    let options = QuantityOptions {
        step_ms: Some(steps.step_ms),
        group_by: vec![SPAN_NAME.to_owned()],
        limit: MAX_ENDPOINTS,
        ..QuantityOptions::default()
    };
    read_quantities(session, wanted, steps.range, range, options).await
}

async fn read_quantities(
    session: &Session,
    wanted: &CheckedSelect,
    of_steps: TimeRange,
    range: TimeRange,
    options: QuantityOptions,
) -> Result<Quantities, Fault> {
    let readable = (range.from_nanos < range.to_nanos).then_some(range);
    finished(session.read(Query::Quantities(quantity_query(wanted, of_steps, readable, options))).await?).await
}

/// Steps that begin at whole minutes, as the counts of Prometheus do.
#[derive(Clone, Copy)]
struct MinuteSteps {
    range: TimeRange,
    step_ms: i64,
}

impl MinuteSteps {
    fn over(range: TimeRange) -> Self {
        if range.from_nanos >= range.to_nanos {
            return MinuteSteps { range: TimeRange::from_millis(0, MINUTE_MS), step_ms: MINUTE_MS };
        }
        let minute_nanos = MINUTE_MS * MILLISECOND_NANOS;
        let range = TimeRange { from_nanos: range.from_nanos - range.from_nanos.rem_euclid(minute_nanos), ..range };
        let minutes = (range.to_nanos - range.from_nanos - 1) / (MAX_STEPS * minute_nanos) + 1;
        MinuteSteps { range, step_ms: minutes * MINUTE_MS }
    }
}

fn time_of(summary: &Summary) -> TimeRange {
    TimeRange { from_nanos: summary.first_ms * MILLISECOND_NANOS, to_nanos: summary.last_ms * MILLISECOND_NANOS }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_get_only_the_conditions_on_their_own_labels() {
        let counts = StoredCounts {
            service: "shop".into(),
            profile_type: ProfileType::default(),
            label_names: ["__name__", "service_name", "version"].map(str::to_owned).into(),
            are_of_profiler: false,
        };
        let asked = Selector::parse(r#"{__name__="process_cpu",service_name=~"sh.*",version="2",pod="a"}"#).unwrap();
        let expected = Selector::parse(r#"{service_name="shop",version="2"}"#).unwrap();
        assert!(counts.selector_within(&asked).has_conditions_of(&expected));
    }
}

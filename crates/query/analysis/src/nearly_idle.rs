//! Marks CPU time that is so low that Go's profiler misses a notable part of it.
//!
//! The total, or a group that is one service, gets the caveat if all of this holds:
//!
//! - The selection has whole services. A function or an endpoint of a busy process is cheap too, and is measured well.
//! - It needs less than [`MAX_CORES`] for each instance.
//! - It has a service in Go. The profile types tell that also for scraped services, whose labels name no language. They are read
//!   only if the other conditions hold.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_flamegraph::quantity::{Quantities, QuantitySeries, Summary};
use flamestore_model::labels::names::{PROFILE_TYPE, SERVICE_NAME};
use flamestore_model::marks::Mark;
use flamestore_model::meaning::table::CPU_TIME;
use flamestore_model::measure::Measure;
use flamestore_model::senders::{USUAL_DURATION_MS, has_types_of_go};
use flamestore_model::{LabelQuery, LabelsWanted, Matcher, Select, TimeRange, value_of};
use flamestore_plan::Session;

use crate::select::CheckedSelect;

/// Beside the kernel's count, Go programs of 2 to 14 mcores lacked a quarter to a half. The text of the mark has this number.
const MAX_CORES: f64 = 0.02;

/// Marks the summary of a whole selection.
pub(crate) async fn mark_nearly_idle_total(session: &Session, wanted: &CheckedSelect, total: &mut Summary) {
    if is_cpu_time_of_services(wanted) && is_nearly_idle(wanted, total) {
        let in_go = services_in_go(session, wanted, total, None).await;
        total.marks.set(Mark::NEARLY_IDLE, !in_go.is_empty());
    }
}

/// Marks the total, and the groups if they are services.
pub(crate) async fn mark_nearly_idle(session: &Session, wanted: &CheckedSelect, quantities: &mut Quantities) {
    if !is_cpu_time_of_services(wanted) {
        return;
    }
    let total = &mut quantities.total.summary;
    let is_total_idle = is_nearly_idle(wanted, total);
    let idle_groups = quantities.groups.iter().filter(|group| is_nearly_idle(wanted, &group.summary));
    let idle = BTreeSet::from_iter(idle_groups.filter_map(service_of));
    if !is_total_idle && idle.is_empty() {
        return;
    }
    // The types of all services are read for the total, and if the names are too many for a matcher.
    let only_idle = if is_total_idle { None } else { Matcher::any_of(SERVICE_NAME, idle).ok() };
    let in_go = services_in_go(session, wanted, total, only_idle).await;
    total.marks.set(Mark::NEARLY_IDLE, is_total_idle && !in_go.is_empty());
    for group in &mut quantities.groups {
        let is_go = service_of(group).is_some_and(|service| in_go.contains(service));
        let applies = is_go && is_nearly_idle(wanted, &group.summary);
        group.summary.marks.set(Mark::NEARLY_IDLE, applies);
    }
}

/// Returns none if the types cannot be read, because a caveat fails no query.
async fn services_in_go(
    session: &Session,
    wanted: &CheckedSelect,
    data: &Summary,
    only: Option<Matcher>,
) -> BTreeSet<String> {
    let range = TimeRange::from_millis(data.first_ms, data.last_ms).widened(USUAL_DURATION_MS);
    let mut select = Select { selector: wanted.selector.clone(), ..Select::everything(range) };
    select.selector.matchers.extend(only);
    let names = LabelsWanted::Of(vec![PROFILE_TYPE.to_owned(), SERVICE_NAME.to_owned()]);
    let sets = Box::pin(session.labels(LabelQuery { select, wanted: names })).await.unwrap_or_default();
    let mut types = BTreeMap::<&str, Vec<&str>>::new();
    for set in &sets {
        let service = value_of(set, SERVICE_NAME).unwrap_or_default();
        types.entry(service).or_default().extend(value_of(set, PROFILE_TYPE));
    }
    types.into_iter().filter(|(_, types)| has_types_of_go(types)).map(|(service, _)| service.to_owned()).collect()
}

fn is_cpu_time_of_services(wanted: &CheckedSelect) -> bool {
    let names_only_services = wanted.selector.matchers.iter().all(|matcher| matcher.name == SERVICE_NAME);
    CPU_TIME.includes(&wanted.profile_type) && names_only_services && wanted.stacks.wants_all() && !wanted.has_ids()
}

/// The SDK for Python sends allocations as Go does, and has a caveat of its own.
fn is_nearly_idle(wanted: &CheckedSelect, summary: &Summary) -> bool {
    let unit_seconds = Measure::of(&wanted.profile_type.sample_unit).unit_seconds().unwrap_or(0.0);
    let cores = summary.per_instance * unit_seconds;
    cores > 0.0 && cores < MAX_CORES && !summary.is_short_run && !summary.marks.contains(Mark::PYTHON_CPU)
}

/// Returns the service of a group that has no other label.
fn service_of(group: &QuantitySeries) -> Option<&str> {
    match &group.labels[..] {
        [(name, service)] if name == SERVICE_NAME => Some(service),
        _ => None,
    }
}

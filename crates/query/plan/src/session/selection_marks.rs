//! Finds the marks of quantities that follow from a selection as a whole, and that no stored profile has.

use std::collections::{BTreeMap, BTreeSet};
use std::slice;

use flamestore_contract::{QuantityQuery, Query, QueryResult, whole};
use flamestore_model::labels::names::{SERVICE_NAME, is_within_service};
use flamestore_model::marks::Mark;
use flamestore_model::senders::{PERF_EVENT, USUAL_DURATION_MS};
use flamestore_model::{Fault, LabelQuery, LabelSet, LabelsWanted, Select, value_of};

use super::{Session, has_range};

/// The services that get each mark.
#[derive(Default)]
pub(super) struct SelectionMarks {
    refused: Vec<String>,
    mixed: Vec<String>,
}

impl SelectionMarks {
    pub(super) fn add_to(&self, result: &mut QueryResult) {
        let QueryResult::Quantities(sum) = result else { return };
        for (mark, services) in [(Mark::REFUSED_PROFILES, &self.refused), (Mark::MIXED_EVENTS, &self.mixed)] {
            sum.mark_services(mark, &Vec::from_iter(services.iter().map(String::as_str)));
        }
    }
}

impl Session {
    /// Returns the marks of each query. A usual one needs no read for them.
    pub(super) async fn selection_marks(&self, queries: &[Query]) -> Result<Vec<SelectionMarks>, Fault> {
        let mut all = Vec::new();
        for query in queries {
            all.push(match query {
                Query::Quantities(quantities) if has_range(query) => SelectionMarks {
                    refused: self.services_with_refusals(quantities).await?,
                    mixed: self.services_with_mixed_events(quantities).await?,
                },
                _ => SelectionMarks::default(),
            });
        }
        Ok(all)
    }

    /// A refusal has no labels but its service. So a selector with only other labels, such as `namespace`, stands for the services
    /// of its stored profiles.
    async fn services_with_refusals(&self, query: &QuantityQuery) -> Result<Vec<String>, Fault> {
        let selector = &query.points.select.selector;
        let mut services = self.limits.refused_services(query.steps.range);
        services.retain(|service| selector.admits(SERVICE_NAME, service));
        let names_services = selector.matchers.iter().any(|matcher| matcher.name == SERVICE_NAME);
        let has_other_labels = selector.matchers.iter().any(|matcher| is_within_service(&matcher.name));
        if !services.is_empty() && !names_services && has_other_labels {
            let sets = self.selected_labels(query, &[SERVICE_NAME]).await?;
            let selected = BTreeSet::from_iter(sets.iter().filter_map(|set| value_of(set, SERVICE_NAME)));
            services.retain(|service| selected.contains(service));
        }
        Ok(services.into_iter().map(str::to_owned).collect())
    }

    /// All events of perf have one profile type. If the selection has several, the result has the empty name too, so that the
    /// total gets the mark also where each service has one event.
    async fn services_with_mixed_events(&self, query: &QuantityQuery) -> Result<Vec<String>, Fault> {
        let profile_type = query.points.select.profile_type.as_ref();
        let is_of_events = profile_type.is_some_and(|it| it.name == "perf" && it.sample_type == "events");
        if !is_of_events || query.steps.options.group_by.iter().any(|name| name == PERF_EVENT) {
            return Ok(Vec::new());
        }
        let sets = self.selected_labels(query, &[PERF_EVENT, SERVICE_NAME]).await?;
        let mut events = BTreeMap::<&str, BTreeSet<Option<&str>>>::new();
        for set in &sets {
            for service in ["", value_of(set, SERVICE_NAME).unwrap_or_default()] {
                events.entry(service).or_default().insert(value_of(set, PERF_EVENT));
            }
        }
        Ok(events.into_iter().filter(|(_, events)| events.len() > 1).map(|(service, _)| service.to_owned()).collect())
    }

    /// Returns some labels of the selected series. A profile that reaches into the range can have its time outside of it.
    async fn selected_labels(&self, query: &QuantityQuery, names: &[&str]) -> Result<Vec<LabelSet>, Fault> {
        let Select { profile_type, selector, type_parts, range, .. } = query.points.select.clone();
        let range = range.cut(query.steps.range.widened(USUAL_DURATION_MS));
        if range.is_empty() {
            return Ok(Vec::new());
        }
        let select = Select { profile_type, selector, type_parts, ..Select::everything(range) };
        let wanted = LabelsWanted::Of(names.iter().copied().map(str::to_owned).collect());
        let query = Query::Labels(LabelQuery { select, wanted });
        let mut parts = self.parts(slice::from_ref(&query));
        Ok(whole(&query, &mut parts, self.max_bytes).await?.labels()?.value)
    }
}

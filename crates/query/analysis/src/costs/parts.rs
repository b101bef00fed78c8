//! Reads the amount of each service, or of each of its label values.

use std::collections::BTreeMap;

use flamestore_contract::Query;
use flamestore_flamegraph::quantity::{CoveredTime, QuantityOptions, QuantitySeries};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::measure::Gauge;
use flamestore_model::short_types::StoredTypes;
use flamestore_model::{Fault, LabelQuery, LabelsWanted, Matcher, ProfileType, Select, TimeRange, TreeQuery};
use flamestore_report::costs::CostReport;
use flamestore_report::wording::cost_unit;
use flamestore_tasks::blocking;

use super::types::{Candidates, Counted};
use super::{CostsRequest, MAX_PROFILE_MS};
use crate::quantities::{quantity_query, without_end};
use crate::select::CheckedSelect;
use crate::session::Session;

/// The profiles of one service with one value of the label.
pub(super) struct Part {
    pub(super) service: String,
    pub(super) value: String,
    pub(super) query: TreeQuery,
    /// The integral of its rate or level over the seconds.
    pub(super) amount: f64,
}

/// The parts of one profile type.
pub(super) struct Parts {
    pub(super) select: Select,
    pub(super) parts: Vec<Part>,
    /// The seconds in which any part of the request has data.
    pub(super) seconds: f64,
}

/// The quantities of one profile type.
struct Measured {
    wanted: CheckedSelect,
    /// By service, and by the label of the rows.
    groups: Vec<QuantitySeries>,
    time_by_service: BTreeMap<String, CoveredTime>,
}

impl Session {
    /// Returns a report without costs, and the parts that count. `unit` is given for a second range.
    pub(super) async fn cost_parts(
        &self,
        request: &CostsRequest,
        range: Option<TimeRange>,
        unit: Option<&str>,
    ) -> Result<(CostReport, Vec<Parts>), Fault> {
        let starts = range.and_then(|range| self.with_earlier_starts(range));
        let candidates = self.candidates(request, starts, unit).await?;
        let report = CostReport { unit: candidates.unit.clone(), ..CostReport::default() };
        let Some((range, starts)) = range.zip(starts) else { return Ok((report, Vec::new())) };

        let group_by: Vec<String> = [SERVICE_NAME].into_iter().chain(request.rows.label()).map(str::to_owned).collect();
        let of_type = |profile_type: &ProfileType| CheckedSelect::new(profile_type.clone(), request.selector.clone());
        let measured = self.measure(candidates.types().into_iter().map(of_type).collect(), range, &group_by).await?;
        let times = measured.iter().map(|one| (&one.wanted.profile_type, &one.time_by_service)).collect();
        let Counted { services_by_type, time, left_out } = candidates.counted(&times);

        let mut all = Vec::new();
        for Measured { wanted, groups, .. } in &measured {
            let Some(services) = services_by_type.get(&wanted.profile_type) else { continue };
            let part = |group: &QuantitySeries| {
                let starts = if group.summary.profiles > 0 { range } else { starts };
                Part::of(wanted, starts, group, &group_by)
            };
            let parts = groups.iter().map(part).filter(|part| part.amount > 0.0 && services.contains(&part.service));
            let select = wanted.over(without_end(range)).select;
            all.push(Parts { select, parts: parts.collect(), seconds: time.seconds() });
        }
        let profile_types = services_by_type.keys().map(ToString::to_string).collect();
        Ok((CostReport { profile_types, left_out, ..report }, all))
    }

    /// Finds the wanted types among the profiles that start in a range, whose end is excluded.
    pub(super) async fn candidates(
        &self,
        request: &CostsRequest,
        starts: Option<TimeRange>,
        unit: Option<&str>,
    ) -> Result<Candidates, Fault> {
        let range = starts.map_or(TimeRange::EMPTY, without_end);
        let select = Select { selector: request.selector.clone(), ..Select::everything(range) };
        let series = self.labels(LabelQuery { select, wanted: LabelsWanted::Of(StoredTypes::labels()) }).await?;
        Candidates::new(&request.profile_type, &StoredTypes::of(&series), unit)
    }

    /// Extends a range to the starts of all profiles that can reach into it.
    fn with_earlier_starts(&self, range: TimeRange) -> Option<TimeRange> {
        let from_ms = range.from_nanos / 1_000_000 - MAX_PROFILE_MS;
        self.limits.moved_back(TimeRange::from_millis(from_ms, range.to_nanos / 1_000_000), 0)
    }

    async fn measure(
        &self,
        types: Vec<CheckedSelect>,
        range: TimeRange,
        group_by: &[String],
    ) -> Result<Vec<Measured>, Fault> {
        let options = QuantityOptions { group_by: group_by.to_vec(), ..QuantityOptions::default() };
        let query = |wanted| Query::Quantities(quantity_query(wanted, range, Some(range), options.clone()));
        let queries: Vec<Query> = types.iter().map(query).collect();
        let mut results = self.read_all(&queries);
        let mut measured = Vec::new();
        for wanted in types {
            let sum = results.next().await?.quantities()?.value;
            let finish = move || {
                let time_by_service = sum.covered_by(SERVICE_NAME);
                Measured { wanted, groups: sum.finish().groups, time_by_service }
            };
            measured.push(blocking(finish).await?);
        }
        Ok(measured)
    }
}

impl Part {
    /// The profiles of the group start in `starts`. The first label of `group_by` is the service, and the last one that
    /// of the rows.
    fn of(wanted: &CheckedSelect, starts: TimeRange, group: &QuantitySeries, group_by: &[String]) -> Part {
        let value = |name: &String| group.labels.iter().find(|label| label.0 == *name).map_or("", |label| &label.1);
        let values: Vec<&str> = group_by.iter().map(value).collect();
        let mut query = wanted.over(without_end(starts));
        let matchers = group_by.iter().zip(&values).map(|(name, value)| Matcher::equal(name, *value));
        query.select.selector.matchers.extend(matchers);
        let (scale, _) = cost_unit(Gauge::of_type(&wanted.profile_type));
        let amount = group.summary.mean * group.summary.covered_seconds * scale;
        Part { service: values[0].to_owned(), value: values[values.len() - 1].to_owned(), query, amount }
    }
}

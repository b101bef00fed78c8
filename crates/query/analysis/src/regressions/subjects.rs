//! Chooses the services and profile types to examine.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_model::labels::names;
use flamestore_model::measure::{Gauge, Measure};
use flamestore_model::senders::USUAL_DURATION_MS;
use flamestore_model::short_types::{StoredTypes, cpu_rank};
use flamestore_model::{Fault, LabelQuery, LabelSet, LabelsWanted, Matcher, ProfileType, Select, value_of};
use flamestore_report::regressions::{CheckStatus, ServiceCheck};
use serde::{Deserialize, Serialize};

use super::{RegressionRequest, deploys};
use crate::caller::Caller;

/// One profile type of one service.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Subject {
    pub service: String,
    pub profile_type: ProfileType,
}

impl Subject {
    pub fn check(&self, status: CheckStatus, reason: Option<String>) -> ServiceCheck {
        ServiceCheck { service: self.service.clone(), profile_type: self.profile_type.to_string(), status, reason }
    }
}

impl Caller {
    /// Returns the subjects that have profiles in the range, by service. The CPU type of a service is first.
    pub async fn subjects(&self, request: &RegressionRequest) -> Result<Vec<Subject>, Fault> {
        let series = self.service_series(request, USUAL_DURATION_MS, &[]).await?;
        let names_type = request.selector.matchers.iter().any(is_about_type);
        let all = StoredTypes::of(&series);
        let subjects = all.by_service().flat_map(|(service, stored)| {
            let usual = usual_types(stored);
            let chosen = if usual.is_empty() && names_type { stored.iter().cloned().collect() } else { usual };
            chosen.into_iter().map(move |profile_type| Subject { service: service.to_owned(), profile_type })
        });
        Ok(subjects.collect())
    }

    /// Returns the services that have profiles in a range, which can be longer than a request may be.
    pub async fn services_between(&self, from_ms: i64, until_ms: i64) -> Result<BTreeSet<String>, Fault> {
        let end = RegressionRequest::everything(until_ms - 1, until_ms);
        let series = self.service_series(&end, end.from_ms - from_ms, &[]).await?;
        Ok(series.iter().filter_map(|set| value_of(set, names::SERVICE_NAME)).map(str::to_owned).collect())
    }

    /// Returns one subject of each service that has had several versions in the range or shortly before it.
    pub async fn subjects_with_versions(&self, request: &RegressionRequest) -> Result<Vec<Subject>, Fault> {
        let labels = self.limits.version_labels.clone();
        let mut request = request.clone();
        request.selector.matchers.retain(|matcher| !labels.contains(&matcher.name));
        let series = self.service_series(&request, deploys::LOOKBACK_MS, &labels).await?;
        let mut versions: BTreeMap<&str, BTreeSet<Vec<Option<&str>>>> = BTreeMap::new();
        for set in &series {
            let of_service = versions.entry(value_of(set, names::SERVICE_NAME).unwrap_or_default()).or_default();
            of_service.insert(labels.iter().map(|label| value_of(set, label)).collect());
        }
        let all = StoredTypes::of(&series);
        let changed = all.by_service().filter(|(service, _)| versions[service].len() > 1);
        let subject = |(service, stored): (&str, &BTreeSet<ProfileType>)| {
            let profile_type = usual_types(stored).into_iter().chain(stored.iter().cloned()).next()?;
            Some(Subject { service: service.to_owned(), profile_type })
        };
        Ok(changed.filter_map(subject).collect())
    }

    /// Returns the distinct combinations of service, profile type and further labels.
    async fn service_series(
        &self,
        request: &RegressionRequest,
        lookback_ms: i64,
        further: &[String],
    ) -> Result<Vec<LabelSet>, Fault> {
        let range = self.limits.readable(request.from_ms.saturating_sub(lookback_ms), request.until_ms);
        let (true, Some(range)) = (self.limits.checked(request.from_ms, request.until_ms)?.is_some(), range) else {
            return Ok(Vec::new());
        };
        let select = Select { selector: request.selector.clone(), ..Select::everything(range) };
        let labels = [names::SERVICE_NAME, names::PROFILE_TYPE].map(str::to_owned);
        let wanted = LabelsWanted::Of([&labels, further].concat());
        self.run(LabelQuery { select, wanted }).await
    }
}

/// Whether a condition selects profile types.
pub(super) fn is_about_type(matcher: &Matcher) -> bool {
    [names::PROFILE_TYPE, names::PROFILE_NAME].contains(&matcher.name.as_str())
}

/// Returns at most one type for CPU and one for memory in use. Further ones would repeat their findings.
fn usual_types(stored: &BTreeSet<ProfileType>) -> Vec<ProfileType> {
    let memory_rank = |one: &ProfileType| {
        matches!(Gauge::of_type(one), Gauge::Level(Measure::Bytes(_)))
            .then_some(u8::from(one.sample_type != "inuse_space"))
    };
    let best = |rank: &dyn Fn(&ProfileType) -> Option<u8>| {
        stored.iter().filter_map(|one| Some((rank(one)?, one))).min().map(|(_, one)| one.clone())
    };
    best(&cpu_rank).into_iter().chain(best(&memory_rank)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_type_is_chosen_for_cpu_and_one_for_memory_in_use() {
        let cpu = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
        let samples = "process_cpu:samples:count:cpu:nanoseconds";
        let (wall, wall_cpu) = ("wall:wall:nanoseconds:wall:nanoseconds", "wall:cpu:nanoseconds:wall:nanoseconds");
        let (in_use, objects) = ("memory:inuse_space:bytes:space:bytes", "memory:inuse_objects:count:space:bytes");
        let (allocated, off_cpu) = ("memory:alloc_space:bytes:space:bytes", "off_cpu:cpu:nanoseconds:cpu:nanoseconds");
        for (stored, chosen) in [
            (vec![allocated, objects, in_use, samples, cpu, wall, wall_cpu], vec![cpu, in_use]),
            (vec![wall, wall_cpu], vec![wall_cpu]),
            (vec![samples, wall], vec![samples]),
            (vec![wall, "wall:samples:count:wall:nanoseconds"], vec![wall]),
            (vec![allocated, objects, off_cpu], vec![]),
        ] {
            let stored = stored.iter().map(|id| ProfileType::parse(id).unwrap()).collect();
            assert_eq!(usual_types(&stored).iter().map(ToString::to_string).collect::<Vec<_>>(), chosen);
        }
    }
}

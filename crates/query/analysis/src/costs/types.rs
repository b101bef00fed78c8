//! Chooses the profile type of each service, so that their costs have one unit and none counts twice.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_model::labels::names;
use flamestore_model::measure::Gauge;
use flamestore_model::{Fault, LabelQuery, LabelsWanted, ProfileType, Select, TimeRange, TypeWanted};
use flamestore_report::costs::{CostReport, UncountedServices};
use flamestore_report::regressions::CORES;
use flamestore_report::wording::cost_unit;

use super::CostsRequest;
use crate::regressions::{cpu_rank, types_by_service};
use crate::session::Session;

type ServicesByType = BTreeMap<ProfileType, BTreeSet<String>>;

impl Session {
    /// Returns a report with the unit and the types, and the services to read in each type. `unit` is given for a second range.
    pub(super) async fn types_to_add(
        &self,
        request: &CostsRequest,
        range: Option<TimeRange>,
        unit: Option<&str>,
    ) -> Result<(CostReport, ServicesByType), Fault> {
        let select =
            Select { selector: request.selector.clone(), ..Select::everything(range.unwrap_or(TimeRange::EMPTY)) };
        let wanted = LabelsWanted::Of([names::SERVICE_NAME, names::PROFILE_TYPE].map(str::to_owned).into());
        let series = self.labels(LabelQuery { select, wanted }).await?;
        let (stored, wanted) = (types_by_service(&series), &request.profile_type);
        let is_cpu = *wanted == TypeWanted::Unsaid || *wanted == TypeWanted::Short("cpu".to_owned());
        let unit_of = |profile_type: &ProfileType| cost_unit(Gauge::of_type(profile_type)).1;
        let usual = wanted.among(&Vec::from_iter(BTreeSet::from_iter(stored.values().flatten().cloned())))?;
        let unit = unit.unwrap_or(if is_cpu { CORES } else { unit_of(&usual) });

        let (mut added, mut left_out) = (ServicesByType::new(), ServicesByType::new());
        for (service, types) in stored {
            let mut candidates = Vec::from_iter(types);
            if is_cpu {
                candidates.retain(|one| cpu_rank(one).is_some());
                candidates.sort_by_key(cpu_rank);
            } else {
                let meant = wanted.among(&candidates)?;
                candidates.retain(|one| (&one.name, &one.sample_type) == (&meant.name, &meant.sample_type));
                candidates.retain(|one| !matches!(wanted, TypeWanted::Exact(id) if id != one));
            }
            // Beside a time, the count of its samples and the wall time say nothing more.
            if candidates.iter().any(|one| unit_of(one) == unit) {
                candidates.retain(|one| unit_of(one) == unit);
            } else {
                candidates.truncate(1);
            }
            for (place, one) in candidates.into_iter().enumerate() {
                let list = if place == 0 && unit_of(&one) == unit { &mut added } else { &mut left_out };
                list.entry(one).or_default().insert(service.to_owned());
            }
        }
        let left_out = left_out.into_iter().map(|(profile_type, services)| UncountedServices {
            profile_type: profile_type.to_string(),
            services: Vec::from_iter(services),
        });
        let profile_types = added.keys().map(ToString::to_string).collect();
        Ok((
            CostReport { unit: unit.to_owned(), profile_types, left_out: left_out.collect(), ..CostReport::default() },
            added,
        ))
    }
}

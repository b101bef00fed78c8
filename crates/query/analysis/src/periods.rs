//! Reads the stored sampling periods. Sampling noise depends on them.

use std::collections::BTreeMap;

use flamestore_model::labels::names::{PROFILE_TYPE, SAMPLING_PERIOD, SERVICE_NAME};
use flamestore_model::{Fault, LabelQuery, LabelSet, LabelsWanted, ProfileType, Select, value_of};
use flamestore_plan::Session;

/// The largest period by service and profile type, in the unit of the values. Old blocks and summaries have none.
#[derive(Debug, Default)]
pub(crate) struct Periods(BTreeMap<(String, String), i64>);

impl Periods {
    fn add(&mut self, set: &LabelSet) -> Option<()> {
        let type_id = value_of(set, PROFILE_TYPE)?;
        let period = value_of(set, SAMPLING_PERIOD)?.parse().ok()?;
        ProfileType::parse(type_id).ok().filter(|it| it.period_unit == it.sample_unit)?;
        let largest = self.0.entry((value_of(set, SERVICE_NAME)?.to_owned(), type_id.to_owned())).or_default();
        *largest = i64::max(*largest, period);
        Some(())
    }

    pub(crate) fn of(&self, service: &str, type_id: &str) -> Option<f64> {
        self.0.get(&(service.to_owned(), type_id.to_owned())).map(|period| *period as f64)
    }
}

/// Returns the labels of the series, and their largest period, in one read.
pub(crate) async fn series_and_period(
    session: &Session,
    select: Select,
) -> Result<(Vec<LabelSet>, Option<f64>), Fault> {
    let mut series = session.labels(LabelQuery { select, wanted: LabelsWanted::AllAndPeriod }).await?;
    let mut periods = Periods::default();
    for set in &mut series {
        periods.add(set);
        set.retain(|label| &*label.name != SAMPLING_PERIOD);
    }
    // A series can have several periods, or have one only in newer blocks.
    series.sort_unstable();
    series.dedup();
    Ok((series, periods.0.values().max().map(|period| *period as f64)))
}

pub(crate) async fn read_periods(session: &Session, select: Select) -> Result<Periods, Fault> {
    let wanted = LabelsWanted::Of([PROFILE_TYPE, SAMPLING_PERIOD, SERVICE_NAME].map(str::to_owned).into());
    let mut periods = Periods::default();
    for set in session.labels(LabelQuery { select, wanted }).await? {
        periods.add(&set);
    }
    Ok(periods)
}

//! Finds the part of a range in which silence means that no work was done: from the first data of the tenant to the newest
//! that can have arrived. Lists and costs divide amounts by its length, so that their rows add up.

use flamestore_contract::SummarySearch;
use flamestore_flamegraph::quantity::{Quantities, QuantityKind, is_short_run};
use flamestore_model::{Completeness, Fault, TimeRange};
use flamestore_plan::{Session, TenantLimits, is_day};

/// The time that an upload takes after the end of its profile.
const UPLOAD_MS: i64 = 5_000;
/// Longer profiles are recordings, and no sign that more is to come.
const MAX_DELAY_MS: i64 = 60_000;

/// The times of the data of a selection.
#[derive(Debug, Clone, Copy)]
pub(crate) struct DataTimes {
    pub(crate) first_ms: i64,
    pub(crate) last_ms: i64,
    longest_profile_ms: i64,
    kind: QuantityKind,
}

impl DataTimes {
    /// `None` if there is no data.
    pub(crate) fn of(quantities: &Quantities) -> Option<Self> {
        let summary = &quantities.total.summary;
        (summary.covered_seconds > 0.0).then_some(DataTimes {
            first_ms: summary.first_ms,
            last_ms: summary.last_ms,
            longest_profile_ms: quantities.longest_profile_ms,
            kind: quantities.kind,
        })
    }

    pub(crate) fn span(self, other: DataTimes) -> Self {
        DataTimes {
            first_ms: self.first_ms.min(other.first_ms),
            last_ms: self.last_ms.max(other.last_ms),
            longest_profile_ms: self.longest_profile_ms.max(other.longest_profile_ms),
            ..self
        }
    }

    pub(crate) fn seconds(self) -> f64 {
        (self.last_ms - self.first_ms).max(1) as f64 / 1e3
    }

    /// The time up to which all profiles have arrived.
    pub(crate) fn complete_until_ms(self, now_ms: i64) -> i64 {
        now_ms - self.longest_profile_ms.min(MAX_DELAY_MS) - UPLOAD_MS
    }
}

/// Returns the seconds of the known part of a range, whose end is excluded.
pub(crate) async fn known_seconds(session: &Session, range: TimeRange, data: DataTimes) -> Result<f64, Fault> {
    let from_ms = range.from_nanos.div_euclid(1_000_000);
    let until_ms = range.to_nanos.saturating_add(1).div_euclid(1_000_000);
    // One snapshot of a heap is no tiny mean.
    let range_seconds = until_ms.saturating_sub(from_ms) as f64 / 1e3;
    if data.kind == QuantityKind::Level && is_short_run(data.first_ms, data.last_ms, range_seconds) {
        return Ok(data.seconds());
    }
    let mut first_ms = data.first_ms;
    for tenant in &session.limits.tenants {
        if first_ms > from_ms {
            first_ms = first_ms.min(first_data_nanos(session, tenant, range).await?.div_euclid(1_000_000));
        }
    }
    let last_ms = data.last_ms.max(data.complete_until_ms(session.limits.now_ms));
    Ok((last_ms.min(until_ms) - first_ms.max(from_ms)).max(1) as f64 / 1e3)
}

/// Returns the time of the first data of a tenant. If that is before the range, it can be any time before the range.
pub(crate) async fn first_data_nanos(session: &Session, tenant: &TenantLimits, range: TimeRange) -> Result<i64, Fault> {
    let mut first = i64::MAX;
    let stored = TimeRange { from_nanos: tenant.oldest_nanos(), ..range };
    let summaries = session.reader.summaries(&tenant.id, SummarySearch::within(stored)).await?.value;
    let mut hours = summaries.iter().filter(|summary| !is_day(summary));
    if let Some((window, files)) = hours.find_map(|hour| Some((hour.window, hour.files.as_ref()?))) {
        if window.to_nanos < range.from_nanos {
            return Ok(window.to_nanos);
        }
        // The reads of the request report a summary that is damaged.
        let sections = files.sections().await.unwrap_or_default();
        first = sections.iter().filter_map(|section| Some(section.times?.from_nanos)).fold(first, i64::min);
    }
    if first > range.from_nanos {
        let mut bounds = session.reader.bounds(&tenant.id, tenant.kept_from_nanos).await?;
        first = bounds.value.map_or(first, |bounds| bounds.from_nanos.min(first));
        // The reads of the request report a process that is missing, if it matters for the range.
        bounds.completeness = Completeness::default();
        session.note(tenant, &bounds)?;
    }
    Ok(first)
}

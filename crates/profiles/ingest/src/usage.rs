//! Computes the resource usage that a profile reports: the sums of its values by service and profile type.

use std::collections::BTreeMap;

use flamestore_model::StoredSeries;
use flamestore_model::labels::names;
use flamestore_pprof::Normalized;

/// The sum of the values of one profile type of a service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServiceUsage {
    pub service: String,
    /// The full profile type, which includes the unit.
    pub profile_type: String,
    /// A negative sum counts as 0.
    pub value: u64,
}

/// Returns the usage of each service and profile type in the series of a profile, sorted.
pub(crate) fn of_profile(normalized: &Normalized, series: &[StoredSeries]) -> Vec<ServiceUsage> {
    let sums: Vec<Vec<i64>> = normalized.groups.iter().map(|group| column_sums(normalized, &group.rows)).collect();
    let mut values: BTreeMap<(&str, &str), i64> = BTreeMap::new();
    for StoredSeries { labels, group, column } in series {
        let label = |name| labels.get(name).unwrap_or_default();
        let value = values.entry((label(names::SERVICE_NAME), label(names::PROFILE_TYPE))).or_default();
        *value = value.saturating_add(sums[*group as usize][*column as usize]);
    }
    let usage = |((service, profile_type), value): ((&str, &str), i64)| ServiceUsage {
        service: service.to_owned(),
        profile_type: profile_type.to_owned(),
        value: u64::try_from(value).unwrap_or(0),
    };
    values.into_iter().map(usage).collect()
}

/// Sums each value column over some rows.
fn column_sums(normalized: &Normalized, rows: &[u32]) -> Vec<i64> {
    let mut sums = vec![0_i64; normalized.profile.sample_types.len()];
    for row in rows {
        for (sum, value) in sums.iter_mut().zip(normalized.profile.values_of(*row as usize)) {
            *sum = sum.saturating_add(*value);
        }
    }
    sums
}

#[cfg(test)]
mod tests {
    use flamestore_model::Labels;
    use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
    use flamestore_pprof::{NormalizeOptions, decode, normalize};

    use super::*;

    fn series(service: &str, profile_type: &str, group: u32, column: u32) -> StoredSeries {
        let labels = Labels::from_pairs([("service_name", service), ("__profile_type__", profile_type)]);
        StoredSeries { labels, group, column }
    }

    #[test]
    fn values_are_summed_by_service_and_profile_type() {
        let mut w = PprofWriter::new();
        w.sample_type("samples", "count");
        w.sample_type("cpu", "nanoseconds");
        let (leaf, root) = (w.frame("leaf"), w.frame("root"));
        w.sample(&[leaf, root], &[1, 10], &[]);
        w.sample(&[root], &[2, 20], &[]);
        w.sample(&[root], &[4, 40], &[EncodedLabel::Text { key: "route", text: "web" }]);
        let normalized = normalize(decode(&w.finish(), 0).unwrap(), &NormalizeOptions::default());
        let stored = [
            series("shop", "cpu", 0, 1),
            series("shop", "cpu", 1, 1),
            series("shop", "samples", 0, 0),
            series("web", "cpu", 1, 1),
        ];
        let usage = of_profile(&normalized, &stored);
        let sums: Vec<_> = usage.iter().map(|u| (&*u.service, &*u.profile_type, u.value)).collect();
        assert_eq!(sums, [("shop", "cpu", 70), ("shop", "samples", 3), ("web", "cpu", 40)]);
    }
}

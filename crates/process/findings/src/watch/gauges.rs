//! Shows the open findings as a bounded number of series.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use flamestore_model::TenantId;
use flamestore_report::regressions::Regression;
use flamestore_telemetry::metrics::{MAX_TENANT_LABELS, gauge};

use super::state::Tracked;
use crate::metrics::RegressionMetrics;

/// This many findings of each tenant get series before the further ones of any.
const SHOWN_FIRST: usize = 20;
/// Maximum number of findings with series.
const MAX_SHOWN: usize = 500;
/// Longer label values are cut. Names of C++ and Rust functions can have many kilobytes.
const MAX_VALUE_CHARS: usize = 500;

/// The labels of a series are fixed, so it has only those that alerts get by default.
const SERIES_LABELS: [&str; 11] = [
    "tenant",
    "service_name",
    "profile_type",
    "function",
    "version",
    "finding_group",
    "environment",
    "cluster",
    "namespace",
    "team",
    "owner",
];

/// Returns the labels of a finding, for series and alerts.
pub(super) fn labels_of<'a>(tenant: &TenantId, finding: &'a Regression) -> BTreeMap<&'a str, String> {
    let function = finding.function_in_alerts();
    let own = [
        ("tenant", tenant.as_str()),
        ("service_name", finding.service.as_str()),
        ("profile_type", finding.profile_type.as_str()),
        ("function", function.as_str()),
        ("version", finding.version.as_deref().unwrap_or_default()),
        ("finding_group", finding.group.as_str()),
    ];
    let cut = |value: &str| String::from_iter(value.chars().take(MAX_VALUE_CHARS));
    let copied = finding.alert_labels.iter().map(|(name, value)| (name.as_str(), cut(value)));
    copied.chain(own.map(|(name, value)| (name, cut(value)))).collect()
}

/// The series that exist. Only outdated ones are removed, so that no scrape misses an open finding.
#[derive(Default)]
pub(super) struct Gauges {
    tenants: BTreeSet<TenantId>,
    findings: BTreeSet<[String; SERIES_LABELS.len()]>,
}

impl Gauges {
    pub(super) fn show(&mut self, metrics: &RegressionMetrics, known: &BTreeMap<TenantId, Arc<[Tracked]>>) {
        let (mut counts, mut findings) = (Vec::new(), Vec::new());
        for (tenant, tracked) in known {
            let open = tracked.iter().filter(|one| one.is_open());
            counts.push((tenant, open.clone().count()));
            findings.extend(open.enumerate().map(|(rank, one)| (rank >= SHOWN_FIRST, tenant, &one.regression)));
        }
        counts.sort_by_key(|(_, open)| std::cmp::Reverse(*open));
        counts.truncate(MAX_TENANT_LABELS);
        findings.sort_by(|a, b| a.0.cmp(&b.0).then_with(|| a.2.cmp_by_cost(b.2)));
        findings.truncate(MAX_SHOWN);

        let mut outdated = std::mem::take(self);
        for (tenant, open) in counts {
            metrics.open.with([tenant.as_str()]).set(gauge(open));
            outdated.tenants.remove(tenant);
            self.tenants.insert(tenant.clone());
        }
        for (_, tenant, finding) in findings {
            let mut all = labels_of(tenant, finding);
            let values = SERIES_LABELS.map(|name| all.remove(name).unwrap_or_default());
            let labels = values.each_ref().map(String::as_str);
            metrics.share_increase.with(labels).set(finding.after.share - finding.before.share);
            metrics.cost.with(labels).set(finding.cost);
            outdated.findings.remove(&values);
            self.findings.insert(values);
        }
        outdated.tenants.iter().for_each(|tenant| metrics.open.remove([tenant.as_str()]));
        for labels in outdated.findings.iter().map(|values| values.each_ref().map(String::as_str)) {
            metrics.share_increase.remove(labels);
            metrics.cost.remove(labels);
        }
    }
}

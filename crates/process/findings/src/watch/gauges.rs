//! Shows the open findings as a bounded number of series.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use flamestore_model::TenantId;
use flamestore_report::regressions::Regression;
use flamestore_telemetry::metrics::{MAX_TENANT_LABELS, gauge};

use super::state::Tracked;
use crate::metrics::RegressionMetrics;

/// Maximum number of findings with series, for a tenant and for the process.
const MAX_SHOWN_OF_TENANT: usize = 20;
const MAX_SHOWN: usize = 500;
/// Longer label values are cut. Names of C++ and Rust functions can have many kilobytes.
const MAX_VALUE_CHARS: usize = 500;

pub(super) const LABEL_NAMES: [&str; 6] =
    ["tenant", "service_name", "profile_type", "function", "version", "finding_group"];

/// Returns the values of [`LABEL_NAMES`], for series and alerts.
pub(super) fn label_values(tenant: &TenantId, finding: &Regression) -> [String; 6] {
    let Regression { service, profile_type, version, group, .. } = finding;
    [
        tenant.as_str(),
        service,
        profile_type,
        &finding.function_in_alerts(),
        version.as_deref().unwrap_or_default(),
        group,
    ]
    .map(|value| value.chars().take(MAX_VALUE_CHARS).collect())
}

/// The series that exist. Only outdated ones are removed, so that no scrape misses an open finding.
#[derive(Default)]
pub(super) struct Gauges {
    tenants: BTreeSet<TenantId>,
    findings: BTreeSet<[String; 6]>,
}

impl Gauges {
    pub(super) fn show(&mut self, metrics: &RegressionMetrics, known: &BTreeMap<TenantId, Arc<[Tracked]>>) {
        let (mut counts, mut findings) = (Vec::new(), Vec::new());
        for (tenant, tracked) in known {
            let open = tracked.iter().filter(|one| one.is_open());
            counts.push((tenant, open.clone().count()));
            findings.extend(open.take(MAX_SHOWN_OF_TENANT).map(|one| (tenant, &one.regression)));
        }
        counts.sort_by_key(|(_, open)| std::cmp::Reverse(*open));
        counts.truncate(MAX_TENANT_LABELS);
        findings.sort_by(|a, b| a.1.cmp_by_cost(b.1));
        findings.truncate(MAX_SHOWN);

        let mut outdated = std::mem::take(self);
        for (tenant, open) in counts {
            metrics.open.with([tenant.as_str()]).set(gauge(open));
            outdated.tenants.remove(tenant);
            self.tenants.insert(tenant.clone());
        }
        for (tenant, finding) in findings {
            let values = label_values(tenant, finding);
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

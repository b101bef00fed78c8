//! Sends findings to Alertmanagers, with version 2 of their API.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use flamestore_config::Config;
use flamestore_model::{Fault, TenantId};
use flamestore_server::outbound::{Destination, Outbound};
use serde_json::{Value, json};

use super::gauges::labels_of;
use super::state::Tracked;
use crate::metrics::RegressionMetrics;

const TIMEOUT: Duration = Duration::from_secs(10);
const MAX_ALERTS_IN_REQUEST: usize = 64;
/// An alert that is not sent again ends after this number of evaluation intervals, or after the minimum. That leaves
/// time for a restart, or for another process to take over the tenant.
const LIFETIME_INTERVALS: u32 = 4;
const MIN_LIFETIME: Duration = Duration::from_secs(600);

pub(super) struct Alertmanagers {
    destinations: Vec<Destination>,
    lifetime_ms: i64,
    links_name_tenant: bool,
}

impl Alertmanagers {
    pub(super) fn new(config: &Config, outbound: &Outbound) -> Result<Self, Fault> {
        let section = &config.regressions;
        let destinations = section.alertmanager_urls.iter().map(|url| {
            let destination =
                outbound.destination(url.expose(), section.alertmanager_credentials_file.as_deref(), TIMEOUT);
            Ok(destination.map_err(|fault| fault.at("regressions.alertmanager_urls"))?.ending_with("/api/v2/alerts"))
        });
        Ok(Alertmanagers {
            destinations: destinations.collect::<Result<_, Fault>>()?,
            lifetime_ms: (section.evaluation_interval * LIFETIME_INTERVALS).max(MIN_LIFETIME).as_millis() as i64,
            links_name_tenant: config.multitenancy_enabled,
        })
    }

    /// Sends all alerts to each Alertmanager. The next call makes up for a failure.
    pub(super) async fn send(
        &self,
        metrics: &RegressionMetrics,
        known: &BTreeMap<TenantId, Arc<[Tracked]>>,
        now_ms: i64,
    ) {
        let mut due = Vec::new();
        for (tenant, tracked) in known {
            due.extend(tracked.iter().filter(|one| self.is_due(one, now_ms)).map(|one| (tenant, one)));
        }
        let calls: Vec<_> = self.destinations.iter().map(|to| self.send_to(to, metrics, &due, now_ms)).collect();
        futures::future::join_all(calls).await;
    }

    async fn send_to(&self, to: &Destination, metrics: &RegressionMetrics, due: &[(&TenantId, &Tracked)], now_ms: i64) {
        let [succeeded, failed] =
            ["success", "failure"].map(|result| metrics.alertmanager_requests_total.with([result]));
        for batch in due.chunks(MAX_ALERTS_IN_REQUEST) {
            let alerts: Value = batch.iter().map(|(tenant, tracked)| self.alert(tenant, tracked, now_ms)).collect();
            if let Err(fault) = post(to, alerts.to_string()).await {
                failed.inc();
                tracing::warn!(alertmanager = %to, %fault, "cannot send alerts; they will be sent again");
                return;
            }
            succeeded.inc();
        }
    }

    /// The end of an alert is repeated until the alert would have expired.
    fn is_due(&self, tracked: &Tracked, now_ms: i64) -> bool {
        tracked.closed_at_ms.is_none_or(|closed_ms| now_ms < closed_ms.saturating_add(self.lifetime_ms))
    }

    fn alert(&self, tenant: &TenantId, tracked: &Tracked, now_ms: i64) -> Value {
        let finding = &tracked.regression;
        let mut labels = json!({"alertname": "ProfileRegression", "severity": "warning"});
        for (name, value) in labels_of(tenant, finding) {
            if !value.is_empty() {
                labels[name] = value.into();
            }
        }
        let mut link = finding.link.clone();
        if self.links_name_tenant {
            link.push_str("&tenant=");
            link.extend(form_urlencoded::byte_serialize(tenant.as_str().as_bytes()));
        }
        let ends_ms = tracked.closed_at_ms.unwrap_or(now_ms.saturating_add(self.lifetime_ms));
        let mut alert = json!({
            "labels": labels,
            "annotations": {"summary": finding.summary, "link": link, "id": finding.id},
            // The times can come from the clocks of different processes, and Alertmanager refuses an end before the start.
            "startsAt": rfc3339(tracked.opened_at_ms.min(ends_ms)),
            "endsAt": rfc3339(ends_ms),
        });
        if let Some(remedy) = &finding.remedy {
            alert["annotations"]["remedy"] = remedy.as_str().into();
        }
        if !finding.instance_names.is_empty() {
            alert["annotations"]["instances"] = finding.instance_names.join(", ").into();
        }
        if link.starts_with("http") {
            alert["generatorURL"] = link.into();
        }
        alert
    }
}

async fn post(to: &Destination, body: String) -> Result<(), Fault> {
    match to.post(&[("Content-Type", "application/json")], body).await?.status() {
        status if status.is_success() => Ok(()),
        status => Err(Fault::unavailable(format!("the response has status {status}"))),
    }
}

fn rfc3339(time_ms: i64) -> String {
    let time = chrono::DateTime::from_timestamp_millis(time_ms).unwrap_or_default();
    time.to_rfc3339_opts(chrono::SecondsFormat::Millis, true)
}

#[cfg(test)]
mod tests {
    use super::super::state::tests::{MINUTE, opened};
    use super::*;

    #[test]
    fn an_alert_ends_in_the_future_until_its_finding_is_closed() {
        let sender = Alertmanagers { destinations: Vec::new(), lifetime_ms: 20 * MINUTE, links_name_tenant: true };
        let (tenant, mut tracked) = (TenantId::parse("a(1)").unwrap(), opened().tracked.remove(0));
        let link = "https://profiles.example.org/regression?service=checkout&tenant=a%281%29";
        let expected = json!({
            "labels": {
                "alertname": "ProfileRegression", "severity": "warning", "tenant": "a(1)",
                "service_name": "checkout", "profile_type": "cpu", "function": "encode", "version": "2",
                "finding_group": tracked.regression.group,
            },
            "annotations": {"summary": "encode is slower", "link": link, "id": "encode@2"},
            "startsAt": "1970-01-01T01:10:00.000Z", "endsAt": "1970-01-01T01:40:00.000Z", "generatorURL": link,
        });
        assert_eq!(sender.alert(&tenant, &tracked, 80 * MINUTE), expected);
        assert!(sender.is_due(&tracked, 9000 * MINUTE));
        tracked.accept(&Default::default(), 90 * MINUTE);
        assert_eq!(sender.alert(&tenant, &tracked, 95 * MINUTE)["endsAt"], "1970-01-01T01:30:00.000Z");
        assert!(sender.is_due(&tracked, 109 * MINUTE) && !sender.is_due(&tracked, 110 * MINUTE));
    }
}

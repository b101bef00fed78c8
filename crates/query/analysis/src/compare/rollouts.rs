//! Reads when the other versions of a service ran, so that a side can be measured outside of its rollouts.

use flamestore_compare::Sides;
use flamestore_contract::Query;
use flamestore_flamegraph::quantity::{QuantityOptions, QuantitySeries};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, Matcher, Selector, TimeRange};
use flamestore_verdict::comparison::rollout::{Total, total_outside};

use super::CompareRequest;
use super::parts::{Parts, step_ms};
use crate::confined::unless_refused;
use crate::quantities::{finished, quantity_query};
use crate::select::CheckedSelect;
use crate::session::Session;

impl Session {
    pub(super) async fn totals_outside_rollouts(
        &self,
        [left, right]: &[Parts; 2],
        request: &CompareRequest,
    ) -> Result<Sides<Option<Total>>, Fault> {
        let totals = futures::try_join!(
            self.total_outside_rollouts(left, &request.left.wanted),
            self.total_outside_rollouts(right, &request.right.wanted),
        );
        unless_refused("other versions", totals.map(|(before, after)| Sides { before, after }))
    }

    async fn total_outside_rollouts(&self, side: &Parts, wanted: &CheckedSelect) -> Result<Option<Total>, Fault> {
        let (Some(range), Some(quantities)) = (side.range, &side.quantities) else { return Ok(None) };
        let service = &side.facts.labels.service;
        if service.is_empty() {
            return Ok(None);
        }
        let others = self.other_versions(wanted, service, range).await?;
        Ok(total_outside(&quantities.total, step_ms(range), &others))
    }

    /// Returns the versions that only the conditions on version labels keep out of a selection.
    async fn other_versions(
        &self,
        wanted: &CheckedSelect,
        service: &str,
        range: TimeRange,
    ) -> Result<Vec<QuantitySeries>, Fault> {
        let (of_versions, matchers): (Vec<Matcher>, Vec<Matcher>) =
            wanted.selector.matchers.iter().cloned().partition(|one| self.limits.version_labels.contains(&one.name));
        if of_versions.is_empty() {
            return Ok(Vec::new());
        }
        let selector = Selector { matchers }.and(Matcher::equal(SERVICE_NAME, service));
        let mut group_by = Vec::from_iter(of_versions.iter().map(|matcher| matcher.name.clone()));
        group_by.sort();
        group_by.dedup();
        let options = QuantityOptions { step_ms: Some(step_ms(range)), group_by, ..QuantityOptions::default() };
        let query = quantity_query(&CheckedSelect { selector, ..wanted.clone() }, range, Some(range), options);
        let mut versions = finished(self.read(Query::Quantities(query)).await?).await?.groups;
        versions.retain(|version| !of_versions.iter().all(|matcher| holds(matcher, version)));
        Ok(versions)
    }
}

fn holds(condition: &Matcher, group: &QuantitySeries) -> bool {
    let label = group.labels.iter().find(|(name, _)| *name == condition.name);
    condition.matches_value(label.map_or("", |(_, value)| value))
}

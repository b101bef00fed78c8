//! Finds what a deletion takes from the summaries that are the only copy of their time.

use std::collections::BTreeSet;

use flamestore_block::Shard;
use flamestore_contract::DeletedPart;
use flamestore_index::{DeletedHistory, Snapshot};
use flamestore_model::{Fault, Selector, TenantId, TimeRange};
use flamestore_summary::{ListedSummary, Period};
use futures::{StreamExt, TryStreamExt};

use crate::admin::Admin;

/// Number of summaries that are read concurrently.
const PARALLEL_SUMMARIES: usize = 64;
/// Maximum number of services that a receipt names.
const MAX_NAMED_SERVICES: usize = 100;

impl Admin {
    /// Returns `None` if the deletion takes nothing from such summaries.
    pub(crate) async fn deleted_history(
        &self,
        tenant: &TenantId,
        index: &Snapshot,
        selector: &Selector,
        range: TimeRange,
    ) -> Result<Option<DeletedHistory>, Fault> {
        let mut hours = index.summaries_in(range);
        hours.retain(|summary| summary.info.period == Period::Hour && summary.is_evicted());
        let reads: Vec<_> = hours.iter().map(|hour| self.deleted_of_hour(tenant, hour, selector, range)).collect();
        let mut reads = futures::stream::iter(reads).buffer_unordered(PARALLEL_SUMMARIES);
        let mut found = DeletedHistory::default();
        while let Some((part, services)) = reads.try_next().await? {
            found.hours += u64::from(part != DeletedPart::Nothing);
            found.inexact_hours += u64::from(part == DeletedPart::Unknown);
            found.services.extend(services);
            while found.services.len() > MAX_NAMED_SERVICES {
                found.services.pop_last();
                found.has_more_services = true;
            }
        }
        Ok((found.hours > 0).then_some(found))
    }

    /// The part is unknown if that of any section is.
    async fn deleted_of_hour(
        &self,
        tenant: &TenantId,
        ListedSummary { info, .. }: &ListedSummary,
        selector: &Selector,
        range: TimeRange,
    ) -> Result<(DeletedPart, BTreeSet<String>), Fault> {
        let selected = selector.service().map(Shard::only).unwrap_or_default();
        let sections = match Box::pin(self.summary_sections(tenant, info, &selected)).await {
            // A damaged summary is deleted as a whole.
            Err(fault) if fault.is_data_loss() => return Ok((DeletedPart::Unknown, BTreeSet::new())),
            sections => sections?,
        };
        let mut of_hour = DeletedPart::Nothing;
        let mut services = BTreeSet::new();
        for section in sections.iter() {
            let part = DeletedPart::of(section, info.window(), selector, range)?;
            if part != DeletedPart::Nothing {
                services.insert(section.service.to_string());
                of_hour = if of_hour == DeletedPart::Unknown { of_hour } else { part };
            }
        }
        Ok((of_hour, services))
    }
}

//! Lists the profilers of the samples that a query reads. The probe is a part of the same read, and needs only the series that
//! the query needs too. Quantities and summaries tell their profilers without one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

use flamestore_contract::{AnswerPart, AnswerSender, AnswerStream, Query, produce, whole};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::profilers::{PROFILER_LABELS, ProfilerKind, ProfilerKinds};
use flamestore_model::senders::USUAL_DURATION_MS;
use flamestore_model::time::MILLISECOND_NANOS;
use flamestore_model::{Fault, LabelQuery, LabelSet, Labels, LabelsWanted, Matcher, Select, TenantId};
use futures::TryStreamExt;

use super::summed_range;
use crate::session::Session;

/// The services in which a read has met two profilers.
#[derive(Default)]
pub(crate) struct Contested(Mutex<BTreeSet<String>>);

impl Contested {
    pub(crate) fn extend(&self, services: impl Iterator<Item = String>) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).extend(services);
    }

    pub(super) fn may_be_in(&self, query: &Query) -> bool {
        let services = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        query
            .select()
            .is_some_and(|select| services.iter().any(|service| select.selector.admits(SERVICE_NAME, service)))
    }
}

pub(super) fn is_needed(query: &Query) -> bool {
    !matches!(query, Query::Quantities(_)) && summed_range(query).is_some()
}

impl Session {
    /// Reads samples. If they are of two profilers, the session knows that before the first part of their answer.
    pub(crate) async fn read_probing(
        &self,
        tenant: &TenantId,
        queries: &[Query],
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        let Some(contested) = self.contested.as_ref().filter(|_| queries.iter().any(is_needed)) else {
            return self.reader.read(tenant, queries, out).await;
        };
        let probes = &probes_for(queries);
        // These probes read beside the range. In the same read, the queries would report what is missing there.
        if queries.iter().filter_map(Query::select).any(is_short) {
            let mut parts = produce(|out| async move { self.reader.read(tenant, probes, &out).await });
            self.take_probes(probes, &mut parts, contested).await?;
            drop(parts);
            return self.reader.read(tenant, queries, out).await;
        }
        // After its query, a probe finds the series in the cache. But the heads of many services must not wait for it.
        let is_of_one_service =
            |query: &Query| query.select().is_some_and(|select| select.selector.service().is_some());
        let comes_first = matches!(queries, [only] if !only.is_list() && is_of_one_service(only));
        let (first, later) = queries.split_at(usize::from(comes_first));
        let all = &[first, &probes[..], later].concat();
        let mut parts = produce(|out| async move { self.reader.read(tenant, all, &out).await });
        let mut held = None;
        if let [query] = first {
            held = Some(whole(query, &mut parts, self.max_bytes).await?);
        }
        self.take_probes(probes, &mut parts, contested).await?;
        if let Some(answer) = held {
            out.send(AnswerPart::last(answer)).await;
        }
        while let Some(part) = parts.try_next().await? {
            out.send(part).await;
        }
        Ok(())
    }

    async fn take_probes(
        &self,
        probes: &[Query],
        parts: &mut AnswerStream<'_>,
        contested: &Contested,
    ) -> Result<(), Fault> {
        for probe in probes {
            // The queries themselves report what is missing.
            let found = whole(probe, parts, self.max_bytes).await?.labels()?;
            self.note_reads_ahead(found.reads);
            contested.extend(with_two_profilers(&found.value));
        }
        Ok(())
    }
}

/// Whether a range can lie between two profiles of a profiler. Spans are found by their ids in any case.
fn is_short(select: &Select) -> bool {
    !select.range.is_empty()
        && select.range.nanos() < USUAL_DURATION_MS * MILLISECOND_NANOS
        && !select.filters_samples()
}

/// Neighbours with the same type and range share a probe, as they share the pages of blocks.
fn probes_for(queries: &[Query]) -> Vec<Query> {
    let selects = Vec::from_iter(queries.iter().filter(|query| is_needed(query)).filter_map(Query::select));
    let are_alike = |a: &&Select, b: &&Select| {
        a.range == b.range && a.profile_type == b.profile_type && a.span_ids == b.span_ids && a.trace_ids == b.trace_ids
    };
    let names = Vec::from_iter([SERVICE_NAME].into_iter().chain(PROFILER_LABELS).map(str::to_owned));
    let probe = |alike| Query::Labels(LabelQuery { select: including(alike), wanted: LabelsWanted::Of(names.clone()) });
    selects.chunk_by(are_alike).filter(|alike| !alike[0].range.is_empty()).map(probe).collect()
}

/// Returns a selection that includes some that differ only in their selectors.
fn including(alike: &[&Select]) -> Select {
    let mut select = alike[0].clone();
    if is_short(&select) {
        select.range = select.range.widened(USUAL_DURATION_MS);
    }
    select.selector.matchers.retain(|matcher| alike.iter().all(|one| one.selector.matchers.contains(matcher)));
    if select.selector.service().is_none()
        && let Some(services) = alike.iter().map(|one| one.selector.service()).collect::<Option<Vec<_>>>()
    {
        select.selector.matchers.extend(Matcher::any_of(SERVICE_NAME, services).ok());
    }
    select
}

fn with_two_profilers(sets: &[LabelSet]) -> impl Iterator<Item = String> {
    let mut by_service = BTreeMap::<String, ProfilerKinds>::new();
    for set in sets {
        let labels = Labels::from_pairs(set.iter().map(|label| (&*label.name, &*label.value)));
        by_service.entry(labels.service().to_owned()).or_default().insert(ProfilerKind::of(&labels));
    }
    by_service.into_iter().filter(|(_, kinds)| kinds.are_several()).map(|(service, _)| service)
}

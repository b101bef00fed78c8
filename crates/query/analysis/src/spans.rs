//! Handles `/api/v1/spans`: lists the most expensive spans, or finds the samples of a trace, a span or a profile.

use std::cmp::Reverse;
use std::sync::Arc;

use flamestore_contract::{Answer, Query, QueryResult};
use flamestore_flamegraph::heatmap::Observation;
use flamestore_model::labels::names::{PROFILE_TYPE, SERVICE_NAME};
use flamestore_model::{AnyId, Fault, Labels, Select, TreeQuery};
use flamestore_report::spans::{SPAN_NAME, SpanName, SpanReport, SpanRow};
use flamestore_tasks::blocking;
use foldhash::HashMap;
use serde::{Deserialize, Serialize};

use crate::session::Session;

/// The memory of a span in the table, which doubles while it grows.
const SPAN_BYTES: usize = 512;
/// Further names of spans get no mean.
const MAX_NAMES: usize = 10_000;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SpansRequest {
    /// Needs a profile type if there are no `readings`.
    pub select: Select,
    /// The meanings of an id. The first one that has samples counts.
    pub readings: Vec<AnyId>,
    pub limit: usize,
}

impl Session {
    pub(crate) async fn spans(&self, request: SpansRequest) -> Result<SpanReport, Fault> {
        let SpansRequest { select, readings, limit } = request;
        let read = async |query, id: Option<AnyId>| {
            let max_spans = (self.max_bytes / SPAN_BYTES).max(2 * limit);
            self.fold(query, Table { id, max_spans, ..Table::default() }, Table::add_part).await
        };
        if readings.is_empty() {
            let table = read(Query::Spans(select), None).await?;
            return blocking(move || table.finish(limit)).await;
        }
        let totals = |select| Query::Points(TreeQuery::whole(select));
        for id in readings {
            let select = select.clone();
            let table = match id {
                AnyId::Span(span) => read(Query::Spans(Select { span_ids: vec![span], ..select }), Some(id)).await?,
                AnyId::Profile(one) => read(totals(Select { profile_ids: vec![one], ..select }), Some(id)).await?,
                AnyId::Trace(trace) => {
                    let select = Select { trace_ids: vec![trace], ..select };
                    let totals = read(totals(select.clone()), Some(id)).await?;
                    if totals.matched == 0 {
                        continue;
                    }
                    read(Query::Spans(select), Some(id)).await?.with_rest_of(totals)
                }
            };
            if table.matched > 0 {
                let report = blocking(move || table.finish(limit)).await?;
                return Ok(SpanReport { kind: Some(id.kind().to_owned()), ..report });
            }
        }
        Ok(SpanReport::default())
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Key {
    profile_type: Arc<str>,
    service: Arc<str>,
    span_id: u64,
}

struct Span {
    /// With the value of all observations.
    first: Observation,
    last_nanos: i64,
    labels: Labels,
}

/// Adds up the observations of each span, which can be in several profiles and series.
#[derive(Default)]
struct Table {
    id: Option<AnyId>,
    /// Beyond this number, the cheaper half is forgotten.
    max_spans: usize,
    spans: HashMap<Key, Span>,
    matched: usize,
    names: HashMap<String, SpanName>,
}

impl Table {
    fn add_part(&mut self, part: Answer<QueryResult>) -> Result<(), Fault> {
        if let QueryResult::Spans(all) = part.value {
            all.into_iter().for_each(|series| self.add(&series.labels, series.observed.into_iter()));
            return Ok(());
        }
        for series in part.points()?.value {
            self.add(&series.labels, series.points.iter().map(Observation::of_profile));
        }
        Ok(())
    }

    fn add(&mut self, labels: &Labels, observed: impl Iterator<Item = Observation>) {
        let [profile_type, service] = [PROFILE_TYPE, SERVICE_NAME].map(|name| labels.get(name).unwrap_or_default());
        let (profile_type, service) = (Arc::<str>::from(profile_type), Arc::<str>::from(service));
        let (matched_before, mut total) = (self.matched, 0_i64);
        for one in observed {
            let key = Key { profile_type: profile_type.clone(), service: service.clone(), span_id: one.span_id };
            let span = self.spans.entry(key).or_insert_with(|| {
                self.matched += 1;
                Span { first: Observation { value: 0, ..one }, last_nanos: one.time_nanos, labels: labels.clone() }
            });
            span.add(labels, one);
            total = total.saturating_add(one.value);
            if self.spans.len() > self.max_spans {
                self.spans = self.take_sorted(self.max_spans / 2).into_iter().collect();
            }
        }
        let has_room = |name: &&str| self.names.len() < MAX_NAMES || self.names.contains_key(*name);
        if let Some(name) = labels.get(SPAN_NAME).filter(|name| self.id.is_none() && has_room(name)) {
            let usual = self.names.entry(name.to_owned()).or_default();
            (usual.spans, usual.total) =
                (usual.spans + self.matched - matched_before, usual.total.saturating_add(total));
        }
    }

    /// Adds the samples that are in no span. `totals` has all samples, without their spans.
    fn with_rest_of(mut self, mut totals: Table) -> Table {
        for (key, span) in &self.spans {
            if let Some(rest) = totals.spans.get_mut(&Key { span_id: 0, ..key.clone() }) {
                rest.first.value = rest.first.value.saturating_sub(span.first.value);
            }
        }
        totals.spans.retain(|_, rest| rest.first.value > 0);
        self.matched += totals.spans.len();
        self.spans.extend(totals.spans);
        self
    }

    /// Empties the table, and returns its most expensive spans. Times come before other profile types.
    fn take_sorted(&mut self, limit: usize) -> Vec<(Key, Span)> {
        let mut all: Vec<_> = self.spans.drain().collect();
        let rank =
            |key: &Key| (!key.profile_type.starts_with("process_cpu:cpu:"), !key.profile_type.starts_with("wall:"));
        all.sort_unstable_by(|(a, x), (b, y)| {
            let by_type = (rank(a), &a.profile_type).cmp(&(rank(b), &b.profile_type));
            by_type.then(y.first.value.cmp(&x.first.value)).then_with(|| a.cmp(b))
        });
        all.truncate(limit);
        all
    }

    fn finish(mut self, limit: usize) -> SpanReport {
        let trace = self.id.filter(|id| matches!(id, AnyId::Trace(_)));
        let row = |(key, Span { first, last_nanos, labels }): (Key, Span)| SpanRow {
            profile_type: key.profile_type.to_string(),
            span_id: (key.span_id != 0).then(|| AnyId::Span(key.span_id).to_string()),
            trace_id: (first.trace_id != 0).then_some(AnyId::Trace(first.trace_id)).or(trace).map(|id| id.to_string()),
            profile_id: first.profile_id.to_string(),
            labels: (labels.iter().filter(|label| !label.name.starts_with("__")))
                .map(|label| (label.name.to_string(), label.value.to_string()))
                .collect(),
            start_ms: first.time_nanos / 1_000_000,
            last_ms: last_nanos / 1_000_000,
            value: first.value,
        };
        let rows = self.take_sorted(limit).into_iter().map(row).collect();
        let named = self.names.into_iter().filter(|(_, usual)| usual.spans > 0);
        let mut names: Vec<_> = named.map(|(name, usual)| SpanName { name, ..usual }).collect();
        names.sort_unstable_by_key(|usual| (Reverse(usual.total), usual.name.clone()));
        SpanReport { kind: None, matched: self.matched, rows, names }
    }
}

impl Span {
    fn add(&mut self, labels: &Labels, one: Observation) {
        let (value, trace_id) = (self.first.value.saturating_add(one.value), self.first.trace_id.max(one.trace_id));
        let first = if one.time_nanos < self.first.time_nanos { one } else { self.first };
        (self.first, self.last_nanos) = (Observation { value, trace_id, ..first }, self.last_nanos.max(one.time_nanos));
        if self.labels != *labels {
            let mut common = self.labels.to_builder();
            common.retain(|label| labels.get(&label.name) == Some(&label.value));
            self.labels = common.build();
        }
    }
}

#[cfg(test)]
mod tests {
    use flamestore_model::ProfileId;

    use super::*;

    #[test]
    fn a_full_table_keeps_the_most_expensive_spans_and_counts_all() {
        let mut table = Table { max_spans: 10, ..Table::default() };
        let span = |span_id: u64| {
            let value = (span_id * 37 % 101) as i64;
            Observation { time_nanos: 1, value, profile_id: ProfileId::default(), span_id, trace_id: 0 }
        };
        table.add(&Labels::from_pairs([(SPAN_NAME, "pay")]), (1..=100).map(span));
        assert!(table.spans.len() <= 10);
        let report = table.finish(3);
        assert_eq!(report.rows.iter().map(|row| row.value).collect::<Vec<_>>(), [100, 99, 98]);
        assert_eq!(report.names, [SpanName { name: "pay".to_owned(), spans: 100, total: 5050 }]);
    }
}

//! Handles `/api/v1/spans`: lists the most expensive spans, or finds the samples of a trace, a span or a profile.

use std::cmp::Reverse;
use std::sync::Arc;

use flamestore_compare::{sample_value, usual_period};
use flamestore_contract::{Answer, Query, QueryResult};
use flamestore_flamegraph::heatmap::{Observation, OmittedSpans};
use flamestore_model::labels::names::{PROFILE_TYPE, SERVICE_NAME};
use flamestore_model::measure::Measure;
use flamestore_model::{AnyId, Fault, Labels, ProfileType, Select, SpanQuery, TreeQuery};
use flamestore_plan::Session;
use flamestore_report::spans::{SPAN_NAME, SpanName, SpanReport, SpanRow};
use flamestore_tasks::blocking;
use foldhash::HashMap;
use serde::{Deserialize, Serialize};

use crate::overlap::with_overlapping;
use crate::periods::{Periods, read_periods};

/// The memory of a span in the table, which doubles while it grows.
const SPAN_BYTES: usize = 512;
/// Further names of spans get no mean.
const MAX_NAMES: usize = 10_000;
/// The usual cost of a name is below one sample if at most this part of its spans has a second one.
const MAX_WITH_SECOND_SAMPLE: f64 = 0.25;
/// Spans with that part have this many samples on average, if these occur at random.
const MAX_MEAN_SAMPLES: f64 = 1.3;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SpansRequest {
    /// Needs a profile type if there are no `readings`.
    pub select: Select,
    /// The meanings of an id. The first one that has samples counts.
    pub readings: Vec<AnyId>,
    pub limit: usize,
}

async fn span_table(session: &Session, query: Query, id: Option<AnyId>, limit: usize) -> Result<Table, Fault> {
    let max_spans = (session.max_bytes / SPAN_BYTES).max(2 * limit);
    session.fold(query, Table { id, max_spans, ..Table::default() }, Table::add_part).await
}

/// Returns all names, and as rows the `limit` most expensive spans of each.
pub(crate) async fn spans_by_name(session: &Session, select: Select, limit: usize) -> Result<SpanReport, Fault> {
    let table = span_table(session, Query::Spans(SpanQuery { select, largest: Some(limit) }), None, limit).await?;
    blocking(move || {
        let mut counts: HashMap<NameKey, usize> = HashMap::default();
        table.finish(|span| {
            let count =
                NameKey::of(&span.labels).map(|key| counts.entry(key).and_modify(|count| *count += 1).or_insert(1));
            count.is_some_and(|count| *count <= limit)
        })
    })
    .await
}

pub(crate) async fn answer_spans(session: &Session, request: SpansRequest) -> Result<SpanReport, Fault> {
    let SpansRequest { select, readings, limit } = request;
    if readings.is_empty() {
        let read = |select| span_table(session, Query::Spans(SpanQuery { select, largest: Some(limit) }), None, limit);
        let periods = Box::pin(read_periods(session, select.clone()));
        let (table, periods) = futures::try_join!(with_overlapping(session, select, read), periods)?;
        return blocking(move || Table { periods, ..table }.first_rows(limit)).await;
    }
    for id in readings {
        let select = match id {
            AnyId::Span(span) => Select { span_ids: vec![span], ..select.clone() },
            AnyId::Trace(trace) => Select { trace_ids: vec![trace], ..select.clone() },
            AnyId::Profile(one) => Select { profile_ids: vec![one], ..select.clone() },
        };
        let table = with_overlapping(session, select, |select| table_of_id(session, select, id, limit)).await?;
        if table.matched > 0 {
            let report = blocking(move || table.first_rows(limit)).await?;
            return Ok(SpanReport { kind: Some(id.kind().to_owned()), ..report });
        }
    }
    Ok(SpanReport::default())
}

/// `select` is narrowed to the id.
async fn table_of_id(session: &Session, select: Select, id: AnyId, limit: usize) -> Result<Table, Fault> {
    let query = match id {
        AnyId::Span(_) | AnyId::Trace(_) => Query::Spans(SpanQuery::all(select)),
        AnyId::Profile(_) => Query::Points(TreeQuery::whole(select)),
    };
    span_table(session, query, Some(id), limit).await
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Key {
    profile_type: Arc<str>,
    service: Arc<str>,
    span_id: u64,
}

/// Services often have spans with equal names.
#[derive(Clone, PartialEq, Eq, Hash)]
struct NameKey {
    service: String,
    name: String,
}

impl NameKey {
    fn of(labels: &Labels) -> Option<NameKey> {
        let service = labels.get(SERVICE_NAME).unwrap_or_default().to_owned();
        Some(NameKey { service, name: labels.get(SPAN_NAME)?.to_owned() })
    }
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
    names: HashMap<NameKey, SpanName>,
    periods: Periods,
}

impl Table {
    fn add_part(&mut self, part: Answer<QueryResult>) -> Result<(), Fault> {
        if let QueryResult::Spans(all) = part.value {
            all.into_iter().for_each(|series| self.add(&series.labels, series.observed.into_iter(), series.omitted));
            return Ok(());
        }
        for series in part.points()?.value {
            self.add(&series.labels, series.points.iter().map(Observation::of_profile), OmittedSpans::default());
        }
        Ok(())
    }

    fn add(&mut self, labels: &Labels, observed: impl Iterator<Item = Observation>, omitted: OmittedSpans) {
        let [profile_type, service] = [PROFILE_TYPE, SERVICE_NAME].map(|name| labels.get(name).unwrap_or_default());
        let profile_type = Arc::<str>::from(profile_type);
        let service = Arc::<str>::from(service);
        let matched_before = self.matched;
        self.matched += omitted.count as usize;
        let mut total = omitted.total;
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
        let has_room = |key: &NameKey| self.names.len() < MAX_NAMES || self.names.contains_key(key);
        if let Some(key) = NameKey::of(labels).filter(|key| self.id.is_none() && has_room(key)) {
            let usual = self.names.entry(key).or_default();
            usual.spans = usual.spans + self.matched - matched_before;
            usual.total = usual.total.saturating_add(total);
        }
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

    fn first_rows(self, limit: usize) -> SpanReport {
        let mut places = 0..;
        self.finish(|_| places.next() < Some(limit))
    }

    /// Marks the names whose spans rarely have a second sample.
    fn mark_short_names(&mut self) {
        let mut by_profiler: HashMap<(&str, &str), Vec<&Span>> = HashMap::default();
        for (key, span) in &self.spans {
            by_profiler.entry((&key.service, &key.profile_type)).or_default().push(span);
        }
        for ((service, profile_type), spans) in by_profiler {
            let values = Vec::from_iter(spans.iter().map(|span| span.first.value));
            let Some(period) = period(profile_type, &values, self.periods.of(service, profile_type)) else {
                continue;
            };
            let mut longer: HashMap<NameKey, usize> = HashMap::default();
            for span in spans {
                if let Some(key) = NameKey::of(&span.labels) {
                    *longer.entry(key).or_default() += usize::from(span.first.value as f64 >= 1.5 * period);
                }
            }
            // The table may lack cheap spans with several samples, which only the mean shows.
            let is_complete = self.spans.len() == self.matched;
            for (key, count) in longer {
                if let Some(usual) = self.names.get_mut(&key) {
                    let has_low_mean = (usual.total as f64) < MAX_MEAN_SAMPLES * period * usual.spans as f64;
                    usual.is_usual_below_sample =
                        count as f64 <= MAX_WITH_SECOND_SAMPLE * usual.spans as f64 && (is_complete || has_low_mean);
                }
            }
        }
    }

    /// `is_listed` gets the spans in the order of the rows.
    fn finish(mut self, mut is_listed: impl FnMut(&Span) -> bool) -> SpanReport {
        self.mark_short_names();
        let row = |(key, Span { first, last_nanos, labels }): (Key, Span)| SpanRow {
            profile_type: key.profile_type.to_string(),
            span_id: (key.span_id != 0).then(|| AnyId::Span(key.span_id).to_string()),
            trace_id: (first.trace_id != 0).then(|| AnyId::Trace(first.trace_id).to_string()),
            profile_id: first.profile_id.to_string(),
            labels: (labels.iter().filter(|label| !label.name.starts_with("__")))
                .map(|label| (label.name.to_string(), label.value.to_string()))
                .collect(),
            start_ms: first.time_nanos / 1_000_000,
            last_ms: last_nanos / 1_000_000,
            value: first.value,
        };
        let rows = self.take_sorted(usize::MAX).into_iter().filter(|(_, span)| is_listed(span)).map(row).collect();
        let named = self.names.into_iter().filter(|(_, usual)| usual.spans > 0);
        let mut names: Vec<_> =
            named.map(|(NameKey { service, name }, usual)| SpanName { name, service, ..usual }).collect();
        names.sort_unstable_by_key(|usual| (Reverse(usual.total), usual.name.clone(), usual.service.clone()));
        SpanReport { kind: None, matched: self.matched, rows, names }
    }
}

/// Estimates the value of one sample from the values of spans. Returns `None` if they are no times.
fn period(profile_type: &str, values: &[i64], stored: Option<f64>) -> Option<f64> {
    let Measure::Time(seconds) = Measure::of(&ProfileType::parse(profile_type).ok()?.sample_unit) else { return None };
    let period = sample_value(values, Some(seconds), stored);
    let is_divisor = values.iter().all(|value| *value as f64 % period == 0.0);
    Some(if is_divisor { period } else { usual_period(seconds, stored) })
}

impl Span {
    fn add(&mut self, labels: &Labels, one: Observation) {
        let value = self.first.value.saturating_add(one.value);
        let trace_id = self.first.trace_id.max(one.trace_id);
        let first = if one.time_nanos < self.first.time_nanos { one } else { self.first };
        self.first = Observation { value, trace_id, ..first };
        self.last_nanos = self.last_nanos.max(one.time_nanos);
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
        table.add(&Labels::from_pairs([(SPAN_NAME, "pay")]), (1..=100).map(span), OmittedSpans::default());
        assert!(table.spans.len() <= 10);
        let report = table.first_rows(3);
        assert_eq!(report.rows.iter().map(|row| row.value).collect::<Vec<_>>(), [100, 99, 98]);
        let [SpanName { name, spans, total, .. }] = &report.names[..] else { panic!("{report:?}") };
        assert_eq!((&**name, *spans, *total), ("pay", 100, 5050));
    }
}

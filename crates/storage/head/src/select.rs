//! Queries on a head.
//!
//! This is a hot path. Benchmark: `benches/merge.rs`.

use std::collections::BTreeMap;

use flamestore_flamegraph::heatmap::{Observation, ObservedSeries};
use flamestore_flamegraph::{ProfileMerge, SampleCollector, TreeMerger};
use flamestore_flamegraph::{may_need_files, wanted_stacks};
use flamestore_model::{
    Annotation, Filter, LabelsRef, Note, Point, Select, SeriesPoints, TimeRange, TreeQuery, Values,
};

use crate::dataset::DatasetHead;
use crate::samples::Samples;
use crate::series::{Row, Series};

/// A profile of a head. Appends do not move profiles, so a position stays valid.
#[derive(Debug, Clone, Copy, Default)]
pub struct HeadPosition {
    series: usize,
    row: usize,
}

impl DatasetHead {
    /// The labels of the series with a matching profile. If the query selects spans or traces, a profile matches if one
    /// of its samples does.
    pub fn series(&self, select: &Select) -> Vec<(LabelsRef<'_>, i64)> {
        let filter = Filter::new(select);
        let matching = self.series.iter().filter(|series| self.matches(series, &filter));
        matching.map(|series| (series.labels, series.period)).collect()
    }

    /// Returns whether [`DatasetHead::series`] has a result.
    pub fn has_match(&self, select: &Select) -> bool {
        let filter = Filter::new(select);
        self.series.iter().any(|series| self.matches(&series, &filter))
    }

    fn matches(&self, series: &Series<'_>, filter: &Filter<'_>) -> bool {
        let matches = |row: &Row| {
            row.matches(filter)
                && (!filter.looks_at_samples() || self.samples.get(&row.samples).with(filter.links()).next().is_some())
        };
        series.may_match(filter)
            && ((!filter.looks_at_samples() && filter.takes_some(series.range)) || series.rows.iter().any(matches))
    }

    /// The times of the first and the last profile since `from_nanos`.
    pub fn range_since(&self, from_nanos: i64) -> Option<TimeRange> {
        let range = self.range()?;
        if range.from_nanos >= from_nanos {
            return Some(range);
        }
        let times = self.series.iter().flat_map(|series| series.rows.iter().map(|row| row.time_nanos));
        let first = times.filter(|time| *time >= from_nanos).min()?;
        Some(TimeRange { from_nanos: first, ..range })
    }

    /// The times and totals of the matching profiles, in order of arrival. Totals include only matching samples.
    /// Profiles without a matching sample are skipped, unless the query is timed.
    pub fn points(&self, query: &TreeQuery) -> Vec<SeriesPoints> {
        let symbols = self.symbols();
        let stacks = (!query.stacks.wants_all()).then(|| wanted_stacks(symbols, &query.stacks));
        let wanted = stacks.map(|stacks| move |stack: u32| stacks[stack as usize]);
        self.points_where(query, symbols.stacks.parent.len(), wanted)
    }

    /// Like [`DatasetHead::points`], with the result of the stack filter for the first stacks. Profiles with other
    /// stacks are newer than that result, and are skipped.
    pub fn points_of_stacks(&self, query: &TreeQuery, wanted: &[bool]) -> Vec<SeriesPoints> {
        self.points_where(query, wanted.len(), Some(|stack: u32| wanted[stack as usize]))
    }

    fn points_where(
        &self,
        query: &TreeQuery,
        stack_count: usize,
        wanted: Option<impl Fn(u32) -> bool>,
    ) -> Vec<SeriesPoints> {
        let filter = Filter::new(&query.select);
        let total = |row: &Row| {
            if wanted.is_none() && !filter.looks_at_samples() {
                return Some(row.total);
            }
            let samples = self.samples.get(&row.samples);
            samples
                .with(filter.links())
                .filter(|&i| wanted.as_ref().is_none_or(|wanted| wanted(samples.stacks[i])))
                .map(|i| samples.values.at(i))
                .reduce(i64::saturating_add)
        };
        self.series
            .iter()
            .filter(|series| series.may_match(&filter))
            .filter_map(|series| {
                let (mut points, mut notes) = (Vec::new(), Vec::new());
                for row in series.rows.iter().filter(|row| row.matches(&filter) && self.is_within(row, stack_count)) {
                    let Some(total) = total(row).or(query.timed.then_some(0)) else { continue };
                    let duration_nanos = if query.timed { row.duration_nanos } else { 0 };
                    points.push(Point {
                        time_nanos: row.time_nanos,
                        duration_nanos,
                        total,
                        profile_id: row.profile_id,
                    });
                    let note =
                        |annotation: &Annotation| Note { time_nanos: row.time_nanos, annotation: annotation.clone() };
                    notes.extend(self.annotations.get(row.annotations).iter().map(note));
                }
                (!points.is_empty()).then(|| SeriesPoints { labels: query.labels_of(series.labels), points, notes })
            })
            .collect()
    }

    /// The total of each span in each matching profile, in order of arrival.
    pub fn spans(&self, select: &Select) -> Vec<ObservedSeries> {
        let filter = Filter::new(select);
        let of_row = |row: &Row| {
            let samples = self.samples.get(&row.samples);
            let mut sums: BTreeMap<(u64, u128), i64> = BTreeMap::new();
            for i in samples.with(filter.links()) {
                let span_id = samples.span_ids.get(i).copied().unwrap_or(0);
                if span_id != 0 || filter.links().looks_at_traces() {
                    let trace_id = samples.trace_ids.get(i).copied().unwrap_or(0);
                    let sum = sums.entry((span_id, trace_id)).or_default();
                    *sum = sum.saturating_add(samples.values.at(i));
                }
            }
            let (time_nanos, profile_id) = (row.time_nanos, row.profile_id);
            sums.into_iter().map(move |((span_id, trace_id), value)| Observation {
                time_nanos,
                value,
                profile_id,
                span_id,
                trace_id,
            })
        };
        self.series
            .iter()
            .filter(|series| series.may_match(&filter))
            .filter_map(|series| {
                let rows = series.rows.iter().filter(|row| row.matches(&filter));
                let observed: Vec<Observation> = rows.flat_map(of_row).collect();
                (!observed.is_empty()).then(|| ObservedSeries::new(series.labels.to_labels(), observed))
            })
            .collect()
    }

    /// Adds the matching samples to `into`, merged by function name.
    pub fn add_tree(&self, query: &TreeQuery, into: &mut TreeMerger) {
        let Some(sums) = self.sums(&query.select) else { return };
        if query.origins || (query.files && may_need_files(&self.symbols().strings)) {
            into.find_origins_and_add(self.symbols(), self.service(), &sums, &query.stacks);
        } else {
            into.add_stacks(self.symbols(), sums, &query.stacks);
        }
    }

    /// Adds the matching samples to `into`, merged by location.
    pub fn add_profile(&self, query: &TreeQuery, into: &mut ProfileMerge) {
        if let Some(sums) = self.sums(&query.select) {
            into.add(self.symbols(), sums, &query.stacks);
        }
    }

    /// The totals of the matching samples by stack id, limited to `i64::MAX`. `None` if no profile matches.
    pub fn sums(&self, select: &Select) -> Option<Vec<i64>> {
        self.sums_of_stacks(select, self.symbols().stacks.parent.len())
    }

    /// Like [`DatasetHead::sums`], for a moment at which the head had `stack_count` stacks. Profiles with other stacks
    /// are newer, and are skipped.
    pub fn sums_of_stacks(&self, select: &Select, stack_count: usize) -> Option<Vec<i64>> {
        let filter = Filter::new(select);
        let mut sums = Vec::new();
        for series in self.series.iter().filter(|series| series.may_match(&filter)) {
            for row in series.rows.iter().filter(|row| row.matches(&filter) && self.is_within(row, stack_count)) {
                if sums.is_empty() {
                    sums.resize(stack_count, 0);
                }
                let samples = self.samples.get(&row.samples);
                if filter.looks_at_samples() {
                    for i in samples.with(filter.links()) {
                        add_one(&mut sums, samples.stacks[i], samples.values.at(i));
                    }
                } else {
                    add_all(&mut sums, samples);
                }
            }
        }
        (!sums.is_empty()).then_some(sums)
    }

    /// Adds the matching profiles from a position on, until `into` has `max_rows`. Returns the position of the next one.
    ///
    /// `fn_nodes` has the function node of the first stacks. Profiles with other stacks are newer, and are skipped.
    pub fn collect_samples(
        &self,
        select: &Select,
        fn_nodes: &[u32],
        from: HeadPosition,
        max_rows: usize,
        into: &mut SampleCollector<'_>,
    ) -> Option<HeadPosition> {
        let filter = Filter::new(select);
        for (number, series) in self.series.iter().enumerate().skip(from.series).filter(|(_, it)| it.may_match(&filter))
        {
            let labels = series.labels.to_labels();
            let rows = series.rows.iter().enumerate().skip(if number == from.series { from.row } else { 0 });
            for (at, row) in rows.filter(|(_, row)| row.matches(&filter) && self.is_within(row, fn_nodes.len())) {
                if into.rows() >= max_rows {
                    return Some(HeadPosition { series: number, row: at });
                }
                into.start_profile(&labels, row.time_nanos);
                let samples = self.samples.get(&row.samples);
                for i in samples.with(filter.links()) {
                    into.add(fn_nodes[samples.stacks[i] as usize], samples.values.at(i));
                }
            }
        }
        None
    }

    /// Returns whether all stack ids of a profile are below `stack_count`.
    fn is_within(&self, row: &Row, stack_count: usize) -> bool {
        stack_count >= self.symbols().stacks.parent.len()
            || self.samples.get(&row.samples).stacks.iter().fold(0u32, |max, id| max.max(*id)) < stack_count as u32
    }
}

/// Adds the values of all samples by stack id. This is the inner loop of queries for flame graphs.
fn add_all(sums: &mut [i64], samples: Samples<'_>) {
    match samples.values {
        Values::Narrow(values) => {
            for (&stack, &value) in samples.stacks.iter().zip(values) {
                add_one(sums, stack, i64::from(value));
            }
        }
        Values::Wide(values) => {
            for (&stack, &value) in samples.stacks.iter().zip(values) {
                add_one(sums, stack, value);
            }
        }
    }
}

fn add_one(sums: &mut [i64], stack: u32, value: i64) {
    let sum = &mut sums[stack as usize];
    *sum = sum.saturating_add(value);
}

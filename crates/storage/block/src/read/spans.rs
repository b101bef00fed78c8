//! Lists the spans of profiles, or only the largest ones with the sum of the others. This code is hot: a day has millions.

use std::cmp::Reverse;
use std::ops::Range;

use flamestore_flamegraph::heatmap::{Observation, ObservedSeries, OmittedSpans};
use flamestore_model::labels::names::SPAN_NAME;
use flamestore_model::{Fault, Filter, Point, SpanQuery};
use flamestore_tasks::blocking;
use foldhash::{HashMap, HashSet};
use futures::FutureExt;

use crate::layout::Table;
use crate::read::Block;
use crate::read::batches::{Keeps, Needed};
use crate::read::pick::Detail;
use crate::read::pieces::{Matching, joined};
use crate::read::samples::{SampleBatch, Wanted};

/// A piece with fewer spans lists all, so that small answers are exact.
const MIN_THINNED_SPANS: usize = 256;
/// The spans of this many profiles at each end of a piece are listed, because they may continue in another piece.
const BORDER_PROFILES: usize = 2;
/// So are those of this time, which has more profiles if processes have equal labels.
const BORDER_NANOS: u64 = 30_000_000_000;

/// Series by their dataset and their index in it.
type SeriesSet = HashSet<(usize, usize)>;

impl Block {
    /// The total of each span in each matching profile. Samples without a span are skipped. A series can occur several times.
    pub async fn spans(&self, query: &SpanQuery) -> Result<Vec<ObservedSeries>, Fault> {
        let filter = &Filter::new(&query.select);
        let mut thinned = SeriesSet::default();
        if query.largest.is_some() {
            let batches = self.candidate_batches(filter, Keeps::Series);
            let ahead =
                self.open_ahead(if batches.is_empty() { vec![] } else { vec![Table::Profiles, Table::Samples] });
            thinned
                .extend(futures::join!(self.matching_of(&batches, filter), ahead).0?.iter().flat_map(with_own_spans));
        }
        let read = |matching| self.spans_of(matching, filter, query.largest, &thinned).boxed();
        self.read_profiles(filter, Needed::ProfilesWithIds, read).await
    }

    async fn spans_of(
        &self,
        matching: Vec<Matching>,
        filter: &Filter<'_>,
        largest: Option<usize>,
        thinned: &SeriesSet,
    ) -> Result<Vec<ObservedSeries>, Fault> {
        let mut collector = Collector::default();
        for (of, picked) in matching.iter().zip(self.pick(&matching, filter, Detail::Profiles).await?) {
            for series in picked.series {
                let first = collector.pieces.last().map_or(0, |piece| piece.profiles.end);
                collector.pieces.push(PieceSpans {
                    profiles: first..first + series.profiles,
                    largest: largest.filter(|_| thinned.contains(&(of.dataset, series.row))),
                    found: ObservedSeries::new(of.rows.labels(series.row).to_labels(), Vec::new()),
                });
            }
            collector.profiles.extend(picked.profiles);
            collector.sample_rows.extend(picked.samples);
        }
        let rows = joined(collector.sample_rows.iter().cloned());
        let add = |collector: &mut Collector, _, samples: SampleBatch<'_>| {
            collector.add(&samples);
            Ok(())
        };
        let collector = self.scan(Table::Samples, &rows, filter, Wanted::Spans, collector, add).await?;
        blocking(move || collector.finish()).await
    }
}

/// Returns the series that share no span with another one. A span has one name, and stays in one process. But a label such as
/// the thread can divide it.
fn with_own_spans(of: &Matching) -> Vec<(usize, usize)> {
    let rows: HashSet<usize> = of.pieces.iter().map(|piece| piece.row).collect();
    let mut by_name = HashMap::<_, Vec<usize>>::default();
    for row in rows {
        let series = &of.rows[row];
        let name = of.rows.labels(row).label(SPAN_NAME).map(|label| label.value.clone());
        by_name.entry((&series.profile_type, series.instance.map(|it| it.id), name)).or_default().push(row);
    }
    by_name.into_values().filter(|rows| rows.len() == 1).map(|rows| (of.dataset, rows[0])).collect()
}

struct PieceSpans {
    /// Indexes in the profiles of the collector.
    profiles: Range<usize>,
    largest: Option<usize>,
    found: ObservedSeries,
}

#[derive(Clone, Copy)]
struct Sample {
    profile: usize,
    span: u64,
    trace: u128,
    value: i64,
}

#[derive(Default)]
struct SpanSum {
    total: i64,
    is_listed: bool,
}

/// Gets the samples in the order of their rows, and keeps only those of one piece.
#[derive(Default)]
struct Collector {
    pieces: Vec<PieceSpans>,
    profiles: Vec<Point>,
    /// Those of each profile.
    sample_rows: Vec<Range<u64>>,
    piece: usize,
    profile: usize,
    samples: Vec<Sample>,
    sums: HashMap<u64, SpanSum>,
}

impl Collector {
    fn add(&mut self, batch: &SampleBatch<'_>) {
        for linked in batch.linked.unwrap_or_default().iter().filter(|linked| linked.span != 0) {
            while self.sample_rows[self.profile].end <= batch.first_row + linked.at as u64 {
                self.profile += 1;
            }
            while self.pieces[self.piece].profiles.end <= self.profile {
                self.end_piece();
            }
            let value = batch.values[linked.at];
            self.samples.push(Sample { profile: self.profile, span: linked.span, trace: linked.trace, value });
        }
    }

    fn finish(mut self) -> Vec<ObservedSeries> {
        if !self.samples.is_empty() {
            self.end_piece();
        }
        self.pieces.into_iter().map(|piece| piece.found).filter(|series| !series.observed.is_empty()).collect()
    }

    fn end_piece(&mut self) {
        if let Some(largest) = self.pieces[self.piece].largest {
            self.pieces[self.piece].found.omitted = self.thin(largest);
        }
        let key = |sample: &Sample| (sample.profile, sample.span, sample.trace);
        self.samples.sort_unstable_by_key(key);
        let observe = |same: &[Sample]| {
            let Point { time_nanos, profile_id, .. } = self.profiles[same[0].profile];
            let value = same.iter().map(|sample| sample.value).fold(0, i64::saturating_add);
            Observation { time_nanos, value, profile_id, span_id: same[0].span, trace_id: same[0].trace }
        };
        self.pieces[self.piece].found.observed = self.samples.chunk_by(|a, b| key(a) == key(b)).map(observe).collect();
        self.samples.clear();
        self.piece += 1;
    }

    /// The profiles of the current piece that are not at its borders.
    fn inner_profiles(&self) -> Range<usize> {
        let Range { start, end } = self.pieces[self.piece].profiles;
        let all = &self.profiles[start..end];
        let near = |end: Option<&Point>| {
            let is_near = |it: &&Point| end.is_some_and(|end| end.time_nanos.abs_diff(it.time_nanos) < BORDER_NANOS);
            all.iter().filter(is_near).count().max(BORDER_PROFILES)
        };
        start + near(all.first())..end.saturating_sub(near(all.last()))
    }

    /// Keeps the samples of the largest spans within the piece, and of those at its borders.
    fn thin(&mut self, largest: usize) -> OmittedSpans {
        let inner = self.inner_profiles();
        self.sums.clear();
        for sample in &self.samples {
            let sum = self.sums.entry(sample.span).or_default();
            sum.total = sum.total.saturating_add(sample.value);
            sum.is_listed |= !inner.contains(&sample.profile);
        }
        let mut others = Vec::from_iter(self.sums.iter_mut().filter(|(_, sum)| !sum.is_listed));
        let largest = largest.max(1);
        if others.len() < MIN_THINNED_SPANS.max(largest + 1) {
            return OmittedSpans::default();
        }
        others.select_nth_unstable_by_key(largest, |(span, sum)| (Reverse(sum.total), **span));
        let (listed, omitted) = others.split_at_mut(largest);
        listed.iter_mut().for_each(|(_, sum)| sum.is_listed = true);
        let total = omitted.iter().map(|(_, sum)| sum.total).fold(0, i64::saturating_add);
        let omitted = OmittedSpans { count: omitted.len() as u64, total };
        self.samples.retain(|sample| self.sums[&sample.span].is_listed);
        omitted
    }
}

//! Answers queries for spans, from their roll-up or from the samples.

use std::ops::Range;

use flamestore_flamegraph::heatmap::ObservedSeries;
use flamestore_model::labels::names::SPAN_NAME;
use flamestore_model::{Fault, Filter, Point, Select, SpanQuery};
use flamestore_tasks::blocking;
use foldhash::{HashMap, HashSet};
use futures::FutureExt;

use crate::layout::Table;
use crate::read::Block;
use crate::read::batches::{Keeps, Needed};
use crate::read::pick::Detail;
use crate::read::pieces::{Matching, Piece, joined};
use crate::read::rolled_spans::RolledSpans;
use crate::read::samples::{SampleBatch, Wanted};
use crate::span_list::{SpanList, SpanSample};

/// An hour of a series has about 240 profiles, and 15 to 30 rows in the roll-up.
const PROFILES_PER_ROLLED_ROW: u64 = 8;

/// Series by their dataset and their index in it.
type SeriesSet = HashSet<(usize, usize)>;

impl Block {
    /// The total of each span in each matching profile. A series can occur several times.
    pub async fn spans(&self, query: &SpanQuery) -> Result<Vec<ObservedSeries>, Fault> {
        let filter = &Filter::new(&query.select);
        let mut thinned = SeriesSet::default();
        let mut rolled = RolledSpans::default();
        let batches = self.candidate_batches(filter, Keeps::Series);
        if let Some(largest) = query.largest.filter(|_| !batches.is_empty()) {
            let uses_roll_up = self.uses_span_roll_up(filter, largest);
            let mut tables = vec![Table::Profiles, Table::Samples];
            tables.extend(uses_roll_up.then_some(Table::RollUpSpans));
            let mut matching = futures::join!(self.matching_of(&batches, filter), self.open_ahead(tables)).0?;
            thinned.extend(matching.iter().flat_map(with_own_spans));
            if uses_roll_up {
                for Matching { dataset, pieces, .. } in &mut matching {
                    pieces.retain(|piece| thinned.contains(&(*dataset, piece.row)));
                }
                rolled = Box::pin(self.rolled_spans(&matching, filter)).await?;
            }
        }
        let read = |mut matching: Vec<Matching>| {
            for of in &mut matching {
                of.pieces.retain(|piece| !rolled.pieces.contains(&piece.profiles.start));
            }
            self.spans_of(matching, filter, query.largest, &thinned).boxed()
        };
        let mut found = self.read_profiles(filter, Needed::ProfilesWithIds, read).await?;
        found.extend(rolled.series);
        Ok(found)
    }

    /// Like [`Block::estimated_profiles`], for a list of the `largest` spans. The hours in the roll-up count by its rows.
    pub async fn estimated_span_rows(&self, select: &Select, largest: usize) -> Result<u64, Fault> {
        let profiles = self.estimated_profiles(select).await?;
        let filter = &Filter::new(select);
        if !self.uses_span_roll_up(filter, largest) {
            return Ok(profiles);
        }
        let mut rolled = 0;
        for of in self.matching_of(&self.candidate_batches(filter, Keeps::Series), filter).await? {
            let thinned = SeriesSet::from_iter(with_own_spans(&of));
            let pieces = of.pieces.iter().filter(|piece| thinned.contains(&(of.dataset, piece.row)));
            rolled +=
                pieces.filter(|piece| self.may_be_rolled(&of, piece, filter)).map(Piece::profile_count).sum::<u64>();
        }
        Ok(profiles.saturating_sub(rolled) + rolled / PROFILES_PER_ROLLED_ROW)
    }

    async fn spans_of(
        &self,
        matching: Vec<Matching>,
        filter: &Filter<'_>,
        largest: Option<usize>,
        thinned: &SeriesSet,
    ) -> Result<Vec<ObservedSeries>, Fault> {
        if matching.iter().all(|of| of.pieces.is_empty()) {
            return Ok(Vec::new());
        }
        let mut collector = Collector { keeps_rest: filter.links().looks_at_traces(), ..Collector::default() };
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

/// Gets the samples in the order of their rows.
#[derive(Default)]
struct Collector {
    /// Whether the samples without a span count as the span 0.
    keeps_rest: bool,
    pieces: Vec<PieceSpans>,
    profiles: Vec<Point>,
    /// Those of each profile.
    sample_rows: Vec<Range<u64>>,
    piece: usize,
    profile: usize,
    list: SpanList,
}

impl Collector {
    fn add(&mut self, batch: &SampleBatch<'_>) {
        let keeps_rest = self.keeps_rest;
        for linked in batch.linked.unwrap_or_default().iter().filter(|linked| linked.span != 0 || keeps_rest) {
            while self.sample_rows[self.profile].end <= batch.first_row + linked.at as u64 {
                self.profile += 1;
            }
            while self.pieces[self.piece].profiles.end <= self.profile {
                self.end_piece();
            }
            let profile = self.profile - self.pieces[self.piece].profiles.start;
            let value = batch.values[linked.at];
            self.list.samples.push(SpanSample { profile, span: linked.span, trace: linked.trace, value });
        }
    }

    fn finish(mut self) -> Vec<ObservedSeries> {
        if !self.list.samples.is_empty() {
            self.end_piece();
        }
        self.pieces.into_iter().map(|piece| piece.found).filter(|series| !series.observed.is_empty()).collect()
    }

    fn end_piece(&mut self) {
        let PieceSpans { profiles, largest, found } = &mut self.pieces[self.piece];
        (found.observed, found.omitted) = self.list.end_piece(&self.profiles[profiles.clone()], *largest);
        self.piece += 1;
    }
}

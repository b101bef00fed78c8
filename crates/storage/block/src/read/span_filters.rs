//! Skips the samples whose Bloom filter has none of the spans or traces of a query.

use std::ops::Range;

use flamestore_model::{Fault, Filter, Links};
use flamestore_tasks::try_blocking;
use futures::{FutureExt, StreamExt, TryStreamExt};
use parquet::bloom_filter::Sbbf;

use crate::layout::{SPAN_FILTER_SAMPLES, Table};
use crate::read::Block;
use crate::read::pieces::{Matching, joined, overlaps};
use crate::read::samples::{SampleBatch, Wanted};
use crate::refusal::corrupt;

/// The filters of one request take about this much.
const FETCH_BYTES: u64 = 2 << 20;
const PARALLEL_FETCHES: usize = 12;
/// With more ids than this, most filters match by chance.
const MAX_IDS: usize = 256;
/// The size of a filter is a multiple of this.
const BLOCK_BYTES: usize = 32;

impl Block {
    pub(crate) fn uses_span_filters(&self, filter: &Filter<'_>) -> bool {
        let links = filter.links();
        let counts = [links.span_ids().map(<[_]>::len), links.trace_ids().map(<[_]>::len)];
        counts.into_iter().flatten().any(|ids| ids <= MAX_IDS)
            && !self.raw_only
            && self.meta.files.iter().any(|file| file.path == Table::SpanFilters.file())
    }

    /// Drops the pieces in which no sample has the wanted ids, so that their profiles are not read.
    pub(crate) async fn keep_pieces_with_ids(&self, datasets: &mut [Matching], links: &Links) -> Result<(), Fault> {
        let all = joined(datasets.iter().flat_map(|of| &of.pieces).map(|piece| piece.samples.clone()));
        let found = self.rows_with_ids(&all, links).await?;
        for of in datasets {
            of.pieces.retain(|piece| overlaps(&found, piece.samples.clone()).next().is_some());
        }
        Ok(())
    }

    /// Returns sorted ranges around the samples with the wanted ids. Filters match by chance too, so it reads the ids behind them.
    pub(crate) async fn rows_with_ids(&self, sorted: &[Range<u64>], links: &Links) -> Result<Vec<Range<u64>>, Fault> {
        let mut filters: Vec<u64> = sorted.iter().flat_map(filters_of).collect();
        filters.dedup();
        if filters.is_empty() {
            return Ok(Vec::new());
        }
        let per_fetch = self.rows_in(FETCH_BYTES, Table::SpanFilters).await? as usize;
        let reads = filters.chunks(per_fetch).map(|filters| self.matching_filters(filters, links).boxed());
        let reads = futures::stream::iter(Vec::from_iter(reads)).buffered(PARALLEL_FETCHES);
        let mut parts = Vec::new();
        for filter in reads.try_concat().await? {
            let first = filter * SPAN_FILTER_SAMPLES;
            parts.extend(overlaps(sorted, first..first + SPAN_FILTER_SAMPLES).map(|rows| (0, rows)));
        }
        let add = |found: &mut Vec<Range<u64>>, _, samples: SampleBatch<'_>| {
            let linked = samples.linked.unwrap_or_default();
            let rows = linked.first().zip(linked.last()).map(|(first, last)| (first.at as u64, last.at as u64 + 1));
            found.extend(rows.map(|(start, end)| samples.first_row + start..samples.first_row + end));
            Ok(())
        };
        self.scan_parts(Table::Samples, parts, links, Wanted::Nothing, Vec::new(), add).await
    }

    async fn matching_filters(&self, filters: &[u64], links: &Links) -> Result<Vec<u64>, Fault> {
        let rows: Vec<Range<u64>> = filters.iter().map(|filter| *filter..filter + 1).collect();
        let columns = self.columns(Table::SpanFilters, &["bloom_filter"], &joined(rows.clone())).await?;
        let links = links.clone();
        try_blocking(move || {
            let columns = columns.check()?;
            let mut matching = Vec::new();
            for row in rows {
                let filter = columns.texts("bloom_filter", std::slice::from_ref(&row))?.values.pop();
                let filter = filter.filter(|filter| filter.len().is_multiple_of(BLOCK_BYTES));
                let filter = filter.ok_or_else(|| corrupt(columns.name(), "a filter has a wrong size"))?;
                matching.extend(may_have(filter.data(), &links).then_some(row.start));
            }
            Ok(matching)
        })
        .await
    }
}

/// The rows of the filters of some samples.
fn filters_of(samples: &Range<u64>) -> Range<u64> {
    let first = samples.start / SPAN_FILTER_SAMPLES;
    first..if samples.is_empty() { first } else { samples.end.div_ceil(SPAN_FILTER_SAMPLES) }
}

fn may_have(filter: &[u8], links: &Links) -> bool {
    if filter.is_empty() {
        return false;
    }
    let filter = Sbbf::new(filter);
    links.span_ids().is_none_or(|ids| ids.iter().any(|id| filter.check(id.to_be_bytes().as_slice())))
        && links.trace_ids().is_none_or(|ids| ids.iter().any(|id| filter.check(id.to_be_bytes().as_slice())))
}

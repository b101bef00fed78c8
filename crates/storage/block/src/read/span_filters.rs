//! Skips the samples whose Bloom filter has none of the spans or traces of a query.

use std::ops::Range;

use flamestore_model::{Fault, Filter, Links};
use flamestore_tasks::try_blocking;
use parquet::bloom_filter::Sbbf;

use crate::layout::{SPAN_FILTER_SAMPLES, Table};
use crate::read::Block;
use crate::refusal::corrupt;

/// Number of filters that are fetched at once. Each has at most 96 KiB.
const FETCH_FILTERS: usize = 128;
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

    /// Returns the parts of sorted ranges of samples that may have the wanted ids. Each part keeps the number of its range.
    pub(crate) async fn with_wanted_ids(
        &self,
        ranges: Vec<(usize, Range<u64>)>,
        links: &Links,
    ) -> Result<Vec<(usize, Range<u64>)>, Fault> {
        let mut filters: Vec<u64> = ranges.iter().flat_map(|(_, rows)| filters_of(rows)).collect();
        filters.dedup();
        let mut matching = Vec::new();
        for filters in filters.chunks(FETCH_FILTERS) {
            let rows: Vec<Range<u64>> = filters.iter().map(|filter| *filter..filter + 1).collect();
            let (columns, links) = (self.columns(Table::SpanFilters, &["bloom_filter"], &rows).await?, links.clone());
            let check = move || {
                let columns = columns.check()?;
                let mut matching = Vec::new();
                for row in rows {
                    let filter = columns.texts("bloom_filter", std::slice::from_ref(&row))?.values.pop();
                    let filter = filter.filter(|filter| filter.len().is_multiple_of(BLOCK_BYTES));
                    let filter = filter.ok_or_else(|| corrupt(columns.name(), "a filter has a wrong size"))?;
                    matching.extend(may_have(filter.data(), &links).then_some(row.start));
                }
                Ok(matching)
            };
            matching.extend(try_blocking(check).await?);
        }
        let mut parts = Vec::new();
        for (number, rows) in ranges {
            for filter in filters_of(&rows).filter(|filter| matching.binary_search(filter).is_ok()) {
                let first = filter * SPAN_FILTER_SAMPLES;
                parts.push((number, rows.start.max(first)..rows.end.min(first + SPAN_FILTER_SAMPLES)));
            }
        }
        Ok(parts)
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

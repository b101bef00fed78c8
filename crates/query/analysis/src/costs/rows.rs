//! Adds up millions of rows by the hash of their names, and keeps the names only of the largest.
//!
//! Costs only grow. So a row of the answer has reached the smallest of the largest rows when its last cost is added, and
//! at that moment its name is at hand.

use std::cmp::Ordering;
use std::hint::black_box;
use std::ops::Range;
use std::sync::Arc;

use flamestore_flamegraph::summary::CodeAmount;
use flamestore_model::Fault;
use flamestore_model::frame::CodeKind;
use flamestore_model::measure::is_estimate;
use flamestore_report::costs::RowCost;
use foldhash::HashMap;
use hashbrown::HashTable;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{CostsRequest, Part};

/// The hash divides the rows into buckets. A pass has at least one, which limits the number of passes.
pub(super) const ALL_BUCKETS: Range<usize> = 0..256;

/// The texts that name a row.
#[derive(Clone, Copy, Default)]
pub(super) struct RowName<'a> {
    pub(super) name: &'a str,
    pub(super) library: &'a str,
    pub(super) file: &'a str,
}

/// A cost for a row.
pub(super) struct Addition<'a> {
    hash: u64,
    name: RowName<'a>,
    kind: Option<CodeKind>,
    cost: CodeAmount,
}

/// The sums of a row in the first range.
#[derive(Clone, Copy)]
pub(super) struct Row {
    hash: u64,
    pub(super) cost: RowCost,
    /// The start of the data of its parts.
    pub(super) first_ms: i64,
    /// The length of that data. It stops at 49 days, which is enough to tell a short run.
    pub(super) length_ms: u32,
    pub(super) kind: Option<CodeKind>,
    pub(super) is_estimate: bool,
    is_named: bool,
}

/// The rest of a row that may be among the largest.
pub(super) struct Named {
    pub(super) name: String,
    pub(super) library: String,
    pub(super) file: String,
    pub(super) earlier: RowCost,
}

pub(super) struct Rows {
    request: Arc<CostsRequest>,
    /// The first bucket of this pass.
    first_bucket: usize,
    /// The last ones are left to later passes until the others fit.
    buckets: Vec<HashTable<Row>>,
    named: HashMap<u64, Named>,
    /// A row below this rank cannot be in the answer.
    min_rank: [f64; 2],
    is_earlier: bool,
    /// Whether the first range leaves room in the answer for rows that only the earlier one has.
    has_room: bool,
    bytes: usize,
    max_bytes: usize,
}

impl<'a> Addition<'a> {
    /// Among ten million rows, two have the same hash in one of 400,000 cases.
    #[inline]
    pub(super) fn new(name: RowName<'a>, kind: Option<CodeKind>, cost: CodeAmount) -> Self {
        let texts = [name.file, name.library, name.name];
        let hash = texts.iter().fold(0, |seed, text| xxh3_64_with_seed(text.as_bytes(), seed));
        Addition { hash, name, kind, cost }
    }
}

/// The tables use the lowest and the highest bits.
fn bucket_of(hash: u64) -> usize {
    (hash >> 40) as usize % ALL_BUCKETS.end
}

impl Rows {
    pub(super) fn new(request: Arc<CostsRequest>, max_bytes: usize, buckets: Range<usize>) -> Self {
        Rows {
            request,
            first_bucket: buckets.start,
            buckets: buckets.map(|_| HashTable::new()).collect(),
            named: HashMap::default(),
            min_rank: [f64::NEG_INFINITY; 2],
            is_earlier: false,
            has_room: true,
            bytes: 0,
            max_bytes,
        }
    }

    /// Returns 0, or 1 if the costs of the earlier range are being added.
    pub(super) fn side(&self) -> usize {
        usize::from(self.is_earlier)
    }

    pub(super) fn begin_earlier_range(&mut self) {
        self.forget_names();
        self.is_earlier = true;
        self.has_room = self.count() < self.request.limit;
    }

    pub(super) fn add(&mut self, part: &Part, additions: &[Addition<'_>]) -> Result<(), Fault> {
        if !self.is_earlier {
            self.prefetch(additions);
            return additions.iter().try_for_each(|addition| self.add_row(addition, Some(part)));
        }
        for addition in additions {
            if self.has_room {
                self.add_row(addition, None)?;
            }
            if let Some(named) = self.named.get_mut(&addition.hash) {
                named.earlier.own += addition.cost.own;
                named.earlier.total += addition.cost.total;
            }
        }
        Ok(())
    }

    /// The rows of a fleet are too many for the caches of a core. In a loop this short, it waits for several of them at once.
    fn prefetch(&self, additions: &[Addition<'_>]) {
        for Addition { hash, .. } in additions {
            let bucket = self.buckets.get(bucket_of(*hash).wrapping_sub(self.first_bucket));
            black_box(bucket.and_then(|bucket| bucket.find(*hash, |_| true)).map(|row| row.hash));
        }
    }

    /// Without a part, the row gets no cost.
    fn add_row(&mut self, addition: &Addition<'_>, part: Option<&Part>) -> Result<(), Fault> {
        let Addition { hash, name, kind, cost } = *addition;
        let Some(bucket) = self.buckets.get_mut(bucket_of(hash).wrapping_sub(self.first_bucket)) else { return Ok(()) };
        let bytes_before = bucket.allocation_size();
        let row = bucket.entry(hash, |row| row.hash == hash, |row| row.hash).or_insert(Row::new(hash, kind)).into_mut();
        if let Some(part) = part {
            row.add(part, cost);
        }
        if !row.is_named && self.request.rank(row.cost) >= self.min_rank {
            row.is_named = true;
            let [name, library, file] = [name.name, name.library, name.file].map(str::to_owned);
            self.named.insert(hash, Named { name, library, file, earlier: RowCost::default() });
        }
        let grown_bytes = bucket.allocation_size() - bytes_before;
        if self.named.len() > 2 * self.request.limit {
            self.forget_names();
        }
        self.reserve(grown_bytes)
    }

    /// Counts memory, and leaves rows to later passes until it fits.
    pub(super) fn reserve(&mut self, bytes: usize) -> Result<(), Fault> {
        self.bytes += bytes;
        while self.bytes > self.max_bytes {
            if self.buckets.len() == 1 {
                let advice = "select fewer services, or use by=library";
                return Err(Fault::invalid(format!("the rows do not fit into querier.max_query_bytes: {advice}")));
            }
            let Some(bucket) = self.buckets.pop() else { break };
            self.bytes -= bucket.allocation_size();
            self.named.retain(|hash, _| bucket_of(*hash) < self.first_bucket + self.buckets.len());
        }
        Ok(())
    }

    /// Keeps the names of as many rows as the answer has.
    fn forget_names(&mut self) {
        let mut ranked: Vec<(&Row, &Named)> = self.named_rows().collect();
        ranked.sort_unstable_by(|(a, a_names), (b, b_names)| {
            let by_cost = self.request.rank(b.cost).partial_cmp(&self.request.rank(a.cost)).unwrap_or(Ordering::Equal);
            by_cost.then_with(|| a_names.texts().cmp(&b_names.texts()))
        });
        let Some((largest, others)) = ranked.split_at_checked(self.request.limit) else { return };
        let min_rank = largest.last().map_or([f64::INFINITY; 2], |(row, _)| self.request.rank(row.cost));
        for hash in Vec::from_iter(others.iter().map(|(row, _)| row.hash)) {
            self.named.remove(&hash);
            let bucket = &mut self.buckets[bucket_of(hash) - self.first_bucket];
            bucket.find_mut(hash, |row| row.hash == hash).into_iter().for_each(|row| row.is_named = false);
        }
        self.min_rank = min_rank;
    }

    /// Returns the rows that may be in the answer.
    pub(super) fn named_rows(&self) -> impl Iterator<Item = (&Row, &Named)> {
        let row = |hash: u64| self.buckets[bucket_of(hash) - self.first_bucket].find(hash, |row| row.hash == hash);
        self.named.iter().filter_map(move |(hash, named)| Some((row(*hash)?, named)))
    }

    /// Returns the number of rows of the first range.
    pub(super) fn count(&self) -> usize {
        self.buckets.iter().flatten().filter(|row| row.has_first_range()).count()
    }

    /// Returns the number of the other rows. They are added only while the answer has room.
    pub(super) fn count_of_earlier(&self) -> usize {
        self.buckets.iter().map(HashTable::len).sum::<usize>() - self.count()
    }

    /// Returns the buckets for the next pass, which are as many as those of this one. They are empty after the last pass.
    pub(super) fn next_buckets(&self) -> Range<usize> {
        let end = self.first_bucket + self.buckets.len();
        end..ALL_BUCKETS.end.min(end + self.buckets.len())
    }
}

impl Named {
    fn texts(&self) -> [&str; 3] {
        [&self.name, &self.library, &self.file]
    }
}

impl Row {
    fn new(hash: u64, kind: Option<CodeKind>) -> Self {
        Row {
            hash,
            cost: RowCost::default(),
            first_ms: i64::MAX,
            length_ms: 0,
            kind,
            is_estimate: false,
            is_named: false,
        }
    }

    fn has_first_range(&self) -> bool {
        self.first_ms != i64::MAX
    }

    fn add(&mut self, part: &Part, cost: CodeAmount) {
        self.cost.own += cost.own;
        self.cost.total += cost.total;
        self.is_estimate |= is_estimate(part.measured_share);
        let known_last_ms = if self.has_first_range() { self.first_ms + i64::from(self.length_ms) } else { i64::MIN };
        self.first_ms = self.first_ms.min(part.first_ms);
        self.length_ms = u32::try_from(known_last_ms.max(part.last_ms) - self.first_ms).unwrap_or(u32::MAX);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use flamestore_model::{QueryText, Selector, TypeWanted};

    use super::*;

    /// Adds all costs in as many passes as the memory requires. Returns the self costs of the named rows, and the passes.
    fn named_costs(costs: &[(String, f64)], max_bytes: usize) -> (BTreeMap<String, f64>, usize) {
        let query = QueryText { profile_type: TypeWanted::Unsaid, selector: Selector::default(), offset_ms: 0 };
        let request = Arc::new(CostsRequest { limit: 10, ..CostsRequest::new(query, 0, 1) });
        let part = Part {
            service: String::new(),
            value: String::new(),
            cost: 1.0,
            measured_share: 1.0,
            first_ms: 0,
            last_ms: 1,
        };
        let mut found = BTreeMap::new();
        let mut buckets = ALL_BUCKETS;
        let mut passes = 0;
        while !buckets.is_empty() {
            let mut rows = Rows::new(request.clone(), max_bytes, buckets);
            for (name, own) in costs {
                let cost = CodeAmount { own: *own, total: *own };
                rows.add(&part, &[Addition::new(RowName { name, ..RowName::default() }, None, cost)]).unwrap();
            }
            assert!(rows.named.len() <= 20);
            found.extend(rows.named_rows().map(|(row, named)| (named.name.clone(), row.cost.own)));
            buckets = rows.next_buckets();
            passes += 1;
        }
        (found, passes)
    }

    #[test]
    fn the_largest_rows_have_names_in_any_order_and_with_any_memory() {
        // Function 0 is small each time, but occurs most often. Many of the others are tied.
        let cost = |n: u64| {
            if n.is_multiple_of(3) {
                ("f0".to_owned(), 1.0)
            } else {
                (format!("f{}", n * 7919 % 5000), (n % 50) as f64)
            }
        };
        let mut costs: Vec<(String, f64)> = (0..30_000).map(cost).collect();
        let mut sums = BTreeMap::<String, f64>::new();
        costs.iter().for_each(|(name, own)| *sums.entry(name.clone()).or_default() += own);
        let mut expected = Vec::from_iter(sums);
        expected.sort_by(|a, b| b.1.total_cmp(&a.1));
        for (max_bytes, is_one_pass) in [(usize::MAX, true), (50_000, false)] {
            costs.reverse();
            let (found, passes) = named_costs(&costs, max_bytes);
            assert!(expected[..10].iter().all(|(name, own)| found.get(name) == Some(own)), "{found:?}");
            assert_eq!(passes == 1, is_one_pass);
        }
    }
}

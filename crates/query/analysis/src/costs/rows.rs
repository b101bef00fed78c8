//! Adds up millions of rows by their ids, and keeps the names only of the largest.
//!
//! Costs only grow. So a row of the answer has reached the smallest of the largest rows when its last cost is added, and
//! at that moment its names are at hand, or the place where they are stored.

use std::collections::BTreeSet;
use std::hint::black_box;
use std::ops::Range;
use std::sync::Arc;

use flamestore_flamegraph::summary::{CodeAmount, FunctionAmount, function_id};
use flamestore_model::Fault;
use flamestore_model::frame::CodeKind;
use flamestore_model::measure::is_estimate;
use flamestore_report::costs::RowCost;
use foldhash::HashMap;
use hashbrown::HashTable;

use super::{CostsRequest, Part};

/// The id divides the rows into buckets. A pass has at least one, which limits the number of passes.
pub(super) const ALL_BUCKETS: Range<usize> = 0..256;

/// The texts that name a row.
#[derive(Clone, Copy, Default)]
pub(super) struct RowName<'a> {
    pub(super) name: &'a str,
    pub(super) library: &'a str,
    pub(super) file: &'a str,
}

/// The sums of a row in the first range.
#[derive(Clone, Copy)]
pub(super) struct Row {
    id: u64,
    pub(super) cost: RowCost,
    /// The start of the data of its parts.
    pub(super) first_ms: i64,
    /// The length of that data. It stops at 49 days, which is enough to tell a short run.
    pub(super) length_ms: u32,
    pub(super) is_estimate: bool,
    is_candidate: bool,
}

/// The rest of a row that may be among the largest.
#[derive(Default)]
pub(super) struct Candidate {
    pub(super) name: String,
    pub(super) library: String,
    pub(super) file: String,
    pub(super) kind: Option<CodeKind>,
    pub(super) earlier: RowCost,
    /// Set until its names have been read from there.
    stored_in: Option<StoredPlace>,
}

/// A section of a summary, by its index in a list of batches.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StoredPlace {
    pub(super) batch: usize,
    pub(super) section: usize,
}

pub(super) struct Rows {
    request: Arc<CostsRequest>,
    /// The first bucket of this pass.
    first_bucket: usize,
    /// The last ones are left to later passes until the others fit.
    buckets: Vec<HashTable<Row>>,
    candidates: HashMap<u64, Candidate>,
    /// A row below this rank cannot be in the answer.
    min_rank: [f64; 2],
    is_earlier: bool,
    /// Whether the first range leaves room in the answer for rows that only the earlier one has.
    has_room: bool,
    bytes: usize,
    max_bytes: usize,
}

impl RowName<'_> {
    pub(super) fn with_amount(&self, amount: CodeAmount) -> FunctionAmount {
        FunctionAmount { id: function_id(self.name, self.library, self.file), amount }
    }
}

impl Candidate {
    pub(super) fn named(RowName { name, library, file }: RowName<'_>, kind: Option<CodeKind>) -> Self {
        Candidate { name: name.to_owned(), library: library.to_owned(), file: file.to_owned(), kind, ..Self::default() }
    }

    pub(super) fn stored_in(place: StoredPlace) -> Self {
        Candidate { stored_in: Some(place), ..Self::default() }
    }

    fn texts(&self) -> [&str; 3] {
        [&self.name, &self.library, &self.file]
    }
}

/// The tables use the lowest and the highest bits.
fn bucket_of(id: u64) -> usize {
    (id >> 40) as usize % ALL_BUCKETS.end
}

impl Rows {
    pub(super) fn new(request: Arc<CostsRequest>, max_bytes: usize, buckets: Range<usize>) -> Self {
        Rows {
            request,
            first_bucket: buckets.start,
            buckets: buckets.map(|_| HashTable::new()).collect(),
            candidates: HashMap::default(),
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
        self.drop_small_candidates();
        self.is_earlier = true;
        self.has_room = self.count() < self.request.limit;
    }

    /// An amount times `scale` is a cost. `describe` gets the index of a row that becomes a candidate.
    pub(super) fn add(
        &mut self,
        part: &Part,
        amounts: &[FunctionAmount],
        scale: f64,
        describe: &dyn Fn(usize) -> Candidate,
    ) -> Result<(), Fault> {
        if !self.is_earlier {
            self.warm_cache(amounts);
        }
        for (at, &FunctionAmount { id, amount }) in amounts.iter().enumerate() {
            let cost = amount.times(scale);
            if !self.is_earlier {
                self.update(id, |row| row.add(part, cost), || describe(at))?;
                continue;
            }
            if self.has_room {
                self.update(id, |_| {}, || describe(at))?;
            }
            if let Some(candidate) = self.candidates.get_mut(&id) {
                candidate.earlier.own += cost.own;
                candidate.earlier.total += cost.total;
            }
        }
        Ok(())
    }

    /// The rows of a fleet do not fit into the cache of the CPU. A loop this short loads several of them at the same time.
    fn warm_cache(&self, amounts: &[FunctionAmount]) {
        for FunctionAmount { id, .. } in amounts {
            let bucket = self.buckets.get(bucket_of(*id).wrapping_sub(self.first_bucket));
            black_box(bucket.and_then(|bucket| bucket.find(*id, |_| true)).map(|row| row.id));
        }
    }

    /// Creates the row if it is new, and ignores it if it belongs to another pass.
    fn update(&mut self, id: u64, change: impl Fn(&mut Row), describe: impl Fn() -> Candidate) -> Result<(), Fault> {
        let Some(bucket) = self.buckets.get_mut(bucket_of(id).wrapping_sub(self.first_bucket)) else { return Ok(()) };
        let mut grown_bytes = 0;
        let row = match bucket.find_entry(id, |row| row.id == id) {
            Ok(entry) => entry.into_mut(),
            Err(absent) => {
                let bucket = absent.into_table();
                let bytes_before = bucket.allocation_size();
                bucket.reserve(1, |row| row.id);
                grown_bytes = bucket.allocation_size() - bytes_before;
                bucket.insert_unique(id, Row::new(id), |row| row.id).into_mut()
            }
        };
        change(row);
        if !row.is_candidate && self.request.rank(row.cost) >= self.min_rank {
            row.is_candidate = true;
            self.candidates.insert(id, describe());
            if self.candidates.len() > 2 * self.request.limit {
                self.drop_small_candidates();
            }
        }
        if grown_bytes > 0 { self.reserve(grown_bytes) } else { Ok(()) }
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
            self.candidates.retain(|id, _| bucket_of(*id) < self.first_bucket + self.buckets.len());
        }
        Ok(())
    }

    /// Keeps as many candidates as the answer has rows, in the order in which the answer chooses them.
    fn drop_small_candidates(&mut self) {
        let mut ranked: Vec<(&Row, &Candidate)> = self.candidates().collect();
        ranked.sort_unstable_by(|(a, a_names), (b, b_names)| {
            let by_tie = || match self.request.rows.has_all_functions() {
                true => a.id.cmp(&b.id),
                false => a_names.texts().cmp(&b_names.texts()),
            };
            self.request.largest_first(a.cost, b.cost).then_with(by_tie)
        });
        let Some((largest, others)) = ranked.split_at_checked(self.request.limit) else { return };
        let min_rank = largest.last().map_or([f64::INFINITY; 2], |(row, _)| self.request.rank(row.cost));
        for id in Vec::from_iter(others.iter().map(|(row, _)| row.id)) {
            self.candidates.remove(&id);
            let bucket = &mut self.buckets[bucket_of(id) - self.first_bucket];
            bucket.find_mut(id, |row| row.id == id).into_iter().for_each(|row| row.is_candidate = false);
        }
        self.min_rank = min_rank;
    }

    /// Returns the rows that may be in the answer.
    pub(super) fn candidates(&self) -> impl Iterator<Item = (&Row, &Candidate)> {
        let row = |id: u64| self.buckets[bucket_of(id) - self.first_bucket].find(id, |row| row.id == id);
        self.candidates.iter().filter_map(move |(id, candidate)| Some((row(*id)?, candidate)))
    }

    /// Returns the places of the names that candidates lack, sorted.
    pub(super) fn places_of_names(&self) -> BTreeSet<StoredPlace> {
        self.candidates.values().filter_map(|candidate| candidate.stored_in).collect()
    }

    /// Completes the candidate with an id, if it lacks its names and they are stored at this place.
    pub(super) fn set_names(&mut self, id: u64, place: StoredPlace, describe: impl Fn() -> Candidate) {
        if let Some(candidate) = self.candidates.get_mut(&id).filter(|it| it.stored_in == Some(place)) {
            *candidate = Candidate { earlier: candidate.earlier, ..describe() };
        }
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

impl Row {
    fn new(id: u64) -> Self {
        Row { id, cost: RowCost::default(), first_ms: i64::MAX, length_ms: 0, is_estimate: false, is_candidate: false }
    }

    fn has_first_range(&self) -> bool {
        self.first_ms != i64::MAX
    }

    #[inline]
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
                let name = RowName { name, ..RowName::default() };
                let amounts = [name.with_amount(CodeAmount { own: *own, total: *own })];
                rows.add(&part, &amounts, 1.0, &|_| Candidate::named(name, None)).unwrap();
            }
            assert!(rows.candidates.len() <= 20);
            found.extend(rows.candidates().map(|(row, candidate)| (candidate.name.clone(), row.cost.own)));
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
        expected.sort_by_key(|(name, _)| function_id(name, "", ""));
        expected.sort_by(|a, b| b.1.total_cmp(&a.1));
        for (max_bytes, is_one_pass) in [(usize::MAX, true), (50_000, false)] {
            costs.reverse();
            let (found, passes) = named_costs(&costs, max_bytes);
            assert!(expected[..10].iter().all(|(name, own)| found.get(name) == Some(own)), "{found:?}");
            assert_eq!(passes == 1, is_one_pass);
        }
    }
}

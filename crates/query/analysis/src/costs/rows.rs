//! Adds up millions of rows by their ids, and keeps the names only of the largest.
//!
//! Costs only grow. So a row of the answer has reached the smallest of the largest rows when its last cost is added, and
//! at that moment its names are at hand. A row from a summary has the place where they are stored instead.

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
/// The memory of a row and of its entry in the index.
const ROW_BYTES: usize = size_of::<Row>() + 8;

/// One of the ranges of a request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Side {
    First,
    Earlier,
}

/// The cost of an amount of 1 in each range.
#[derive(Clone, Copy, Default)]
pub(super) struct Scales {
    /// `None` if the amount is not in the first range.
    first: Option<f64>,
    earlier: f64,
}

/// The texts that name a row.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RowName<'a> {
    pub(super) name: &'a str,
    pub(super) library: &'a str,
    pub(super) file: &'a str,
}

/// The sort key by which the answer chooses its rows.
pub(super) struct Rank<'a> {
    pub(super) cost: RowCost,
    pub(super) id: u64,
    pub(super) name: RowName<'a>,
}

/// The sums of a row. It has the size of a cache line.
#[derive(Clone, Copy)]
pub(super) struct Row {
    pub(super) id: u64,
    pub(super) cost: RowCost,
    pub(super) earlier: RowCost,
    /// The start of the data of its parts in the first range.
    pub(super) first_ms: i64,
    /// The length of that data. It stops at 49 days, which is enough to tell a short run.
    pub(super) length_ms: u32,
    pub(super) is_estimate: bool,
    is_candidate: bool,
    /// The first place that has its names. The first places of many rows share a few pages.
    place: StoredPlace,
}

pub(super) struct Names {
    pub(super) name: String,
    pub(super) library: String,
    pub(super) file: String,
    pub(super) kind: Option<CodeKind>,
}

/// A function in a summary: the number of a batch, and the distance from the first row of that.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StoredPlace {
    pub(super) batch: u32,
    pub(super) offset: u32,
}

const NO_PLACE: StoredPlace = StoredPlace { batch: u32::MAX, offset: u32::MAX };

pub(super) struct Rows {
    request: Arc<CostsRequest>,
    /// The buckets of this pass. The last ones are left to later passes until the others fit.
    buckets: Range<usize>,
    /// In the order of their first costs. Each summary lists the functions of a service in the same order, so the row that
    /// is needed next mostly follows the last one, and the CPU has loaded it.
    rows: Vec<Row>,
    /// The index of each row by its id.
    index: HashTable<u32>,
    /// The rows that may be among the largest, by their id. `None` until their stored names are read.
    candidates: HashMap<u64, Option<Names>>,
    /// A row below this rank cannot be in the answer.
    min_rank: [f64; 2],
    /// The first range has filled the answer, so the earlier one adds only to the candidates.
    is_full: bool,
    /// The memory that the table needs beside the rows.
    other_bytes: usize,
    max_bytes: usize,
}

impl Scales {
    pub(super) fn of(side: Side, scale: f64) -> Self {
        let mut scales = Scales::default();
        scales.add(side, scale);
        scales
    }

    pub(super) fn add(&mut self, side: Side, scale: f64) {
        match side {
            Side::First => *self.first.get_or_insert(0.0) += scale,
            Side::Earlier => self.earlier += scale,
        }
    }

    pub(super) fn of_both(self) -> f64 {
        self.first.unwrap_or(0.0) + self.earlier
    }
}

impl RowName<'_> {
    pub(super) fn with_amount(&self, amount: CodeAmount) -> FunctionAmount {
        FunctionAmount { id: function_id(self.name, self.library, self.file), amount }
    }
}

impl Names {
    pub(super) fn of(RowName { name, library, file }: RowName<'_>, kind: Option<CodeKind>) -> Self {
        Names { name: name.to_owned(), library: library.to_owned(), file: file.to_owned(), kind }
    }

    fn texts(&self) -> RowName<'_> {
        RowName { name: &self.name, library: &self.library, file: &self.file }
    }
}

/// The index uses the lowest and the highest bits.
fn bucket_of(id: u64) -> usize {
    (id >> 40) as usize % ALL_BUCKETS.end
}

impl Rows {
    pub(super) fn new(request: Arc<CostsRequest>, max_bytes: usize, buckets: Range<usize>) -> Self {
        Rows {
            request,
            buckets,
            rows: Vec::new(),
            index: HashTable::new(),
            candidates: HashMap::default(),
            min_rank: [f64::NEG_INFINITY; 2],
            is_full: false,
            other_bytes: 0,
            max_bytes,
        }
    }

    pub(super) fn add_named(
        &mut self,
        part: &Part,
        FunctionAmount { id, amount }: FunctionAmount,
        scales: Scales,
        names: impl FnOnce() -> Names,
    ) -> Result<(), Fault> {
        if let Some(at) = self.find_or_create(id)? {
            self.rows[at].add(part, amount, scales);
            self.nominate(at, || Some(names()));
        }
        Ok(())
    }

    /// Adds consecutive functions of a summary. This loop is hot: a month of a fleet has 70 million.
    pub(super) fn add_stored(
        &mut self,
        part: &Part,
        amounts: &[FunctionAmount],
        scales: Scales,
        first: StoredPlace,
    ) -> Result<(), Fault> {
        let mut at = 0;
        for (&FunctionAmount { id, amount }, offset) in amounts.iter().zip(first.offset..) {
            if self.rows.get(at).is_none_or(|row| row.id != id) {
                let Some(found) = self.find_or_create(id)? else { continue };
                at = found;
            }
            let row = &mut self.rows[at];
            row.add(part, amount, scales);
            if row.place == NO_PLACE {
                row.place = StoredPlace { offset, ..first };
            }
            at += 1;
        }
        Ok(())
    }

    #[inline]
    fn find(&self, id: u64) -> Option<usize> {
        self.index.find(id, |at| self.rows[*at as usize].id == id).map(|at| *at as usize)
    }

    /// Returns `None` if the row belongs to another pass, or cannot be in the answer.
    #[inline]
    fn find_or_create(&mut self, id: u64) -> Result<Option<usize>, Fault> {
        if !self.buckets.contains(&bucket_of(id)) || (self.is_full && !self.candidates.contains_key(&id)) {
            return Ok(None);
        }
        match self.find(id) {
            None => self.create(id),
            found => Ok(found),
        }
    }

    #[inline(never)]
    fn create(&mut self, id: u64) -> Result<Option<usize>, Fault> {
        self.reserve(0)?;
        if !self.buckets.contains(&bucket_of(id)) {
            return Ok(None);
        }
        let at = self.rows.len();
        if at == self.rows.capacity() {
            // Growing copies all rows, so it takes large steps. Memory that is never written costs nothing.
            self.rows.reserve_exact((15 * at).max(512).min(self.max_bytes / ROW_BYTES - at));
        }
        if at == self.index.capacity() {
            self.rebuild_index(2 * at);
        }
        self.rows.push(Row::new(id));
        self.index.insert_unique(id, at as u32, |at| self.rows[*at as usize].id);
        Ok(Some(at))
    }

    /// The index itself would visit the rows in random order to grow.
    fn rebuild_index(&mut self, capacity: usize) {
        self.index = HashTable::with_capacity(capacity);
        for (row, at) in self.rows.iter().zip(0..) {
            self.index.insert_unique(row.id, at, |at| self.rows[*at as usize].id);
        }
    }

    /// Counts memory, and leaves rows to later passes until there is room for another one.
    pub(super) fn reserve(&mut self, bytes: usize) -> Result<(), Fault> {
        self.other_bytes += bytes;
        while self.other_bytes + (self.rows.len() + 1) * ROW_BYTES > self.max_bytes {
            if self.buckets.len() == 1 {
                let advice = "select fewer services, or use by=library";
                return Err(Fault::invalid(format!("the rows do not fit into querier.max_query_bytes: {advice}")));
            }
            self.buckets.end -= self.buckets.len().div_ceil(5);
            self.rows.retain(|row| self.buckets.contains(&bucket_of(row.id)));
            self.candidates.retain(|id, _| self.buckets.contains(&bucket_of(*id)));
            self.rebuild_index(self.index.capacity());
        }
        Ok(())
    }

    /// Chooses the largest rows. The first call must follow the last cost of the first range.
    pub(super) fn end_range(&mut self) {
        if self.is_full {
            return;
        }
        for at in 0..self.rows.len() {
            if self.rows[at].place != NO_PLACE {
                self.nominate(at, || None);
            }
        }
        self.drop_small_candidates();
        self.is_full = self.count() >= self.request.limit;
    }

    /// Makes a row a candidate if it is large enough.
    fn nominate(&mut self, at: usize, names: impl FnOnce() -> Option<Names>) {
        let row = &mut self.rows[at];
        if !row.is_candidate && self.request.rank(row.cost) >= self.min_rank {
            row.is_candidate = true;
            self.candidates.insert(row.id, names());
            if self.candidates.len() > 2 * self.request.limit {
                self.drop_small_candidates();
            }
        }
    }

    /// Keeps as many candidates as the answer has rows.
    fn drop_small_candidates(&mut self) {
        let mut ranked = Vec::with_capacity(self.candidates.len());
        for (row, names) in self.all_candidates() {
            ranked.push(Rank { cost: row.cost, id: row.id, name: names.map(Names::texts).unwrap_or_default() });
        }
        ranked.sort_unstable_by(|a, b| self.request.chosen_first(a, b));
        let Some((largest, others)) = ranked.split_at_checked(self.request.limit) else { return };
        let min_rank = largest.last().map_or([f64::INFINITY; 2], |last| self.request.rank(last.cost));
        for at in Vec::from_iter(others.iter().filter_map(|other| self.find(other.id))) {
            self.candidates.remove(&self.rows[at].id);
            self.rows[at].is_candidate = false;
        }
        self.min_rank = min_rank;
    }

    fn all_candidates(&self) -> impl Iterator<Item = (&Row, Option<&Names>)> {
        self.candidates.iter().filter_map(|(id, names)| Some((&self.rows[self.find(*id)?], names.as_ref())))
    }

    /// Returns the rows that may be in the answer, as far as they have their names.
    pub(super) fn candidates(&self) -> impl Iterator<Item = (&Row, &Names)> {
        self.all_candidates().filter_map(|(row, names)| Some((row, names?)))
    }

    /// Returns the places of the names that candidates lack, sorted.
    pub(super) fn places_of_names(&self) -> Vec<StoredPlace> {
        let unnamed = self.all_candidates().filter(|(_, names)| names.is_none());
        let mut places = Vec::from_iter(unnamed.map(|(row, _)| row.place));
        places.sort_unstable();
        places
    }

    /// Returns false unless a candidate with this id lacks its names.
    pub(super) fn set_names(&mut self, id: u64, names: Names) -> bool {
        self.candidates.get_mut(&id).is_some_and(|known| known.replace(names).is_none())
    }

    /// Returns the number of rows of the first range.
    pub(super) fn count(&self) -> usize {
        self.rows.iter().filter(|row| row.has_first_range()).count()
    }

    /// Returns the number of the other rows. They are added only while the answer has room.
    pub(super) fn count_of_earlier(&self) -> usize {
        self.rows.len() - self.count()
    }

    /// Returns the buckets for the next pass, which are as many as those of this one. They are empty after the last pass.
    pub(super) fn next_buckets(&self) -> Range<usize> {
        self.buckets.end..ALL_BUCKETS.end.min(self.buckets.end + self.buckets.len())
    }
}

impl Row {
    fn new(id: u64) -> Self {
        Row {
            id,
            cost: RowCost::default(),
            earlier: RowCost::default(),
            first_ms: i64::MAX,
            length_ms: 0,
            is_estimate: false,
            is_candidate: false,
            place: NO_PLACE,
        }
    }

    fn has_first_range(&self) -> bool {
        self.first_ms != i64::MAX
    }

    #[inline]
    fn add(&mut self, part: &Part, amount: CodeAmount, scales: Scales) {
        self.earlier.own += amount.own * scales.earlier;
        self.earlier.total += amount.total * scales.earlier;
        let Some(scale) = scales.first else { return };
        self.cost.own += amount.own * scale;
        self.cost.total += amount.total * scale;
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
            covered_seconds: 1.0,
            profile_seconds: 0.0,
            marks: Default::default(),
            first_ms: 0,
            last_ms: 1,
        };
        let mut found = BTreeMap::new();
        let mut buckets = ALL_BUCKETS;
        let mut passes = 0;
        while !buckets.is_empty() {
            let mut rows = Rows::new(request.clone(), max_bytes, buckets);
            let scales = Scales::of(Side::First, 1.0);
            for ((name, own), offset) in costs.iter().zip(0..) {
                let name = RowName { name, ..RowName::default() };
                let amount = name.with_amount(CodeAmount { own: *own, total: *own });
                if offset % 7 == 0 {
                    rows.add_stored(&part, &[amount], scales, StoredPlace { batch: 0, offset }).unwrap();
                } else {
                    rows.add_named(&part, amount, scales, || Names::of(name, None)).unwrap();
                }
                assert!(rows.candidates.len() <= 20);
            }
            rows.end_range();
            for place in rows.places_of_names() {
                let name = &costs[place.offset as usize].0;
                assert!(
                    rows.set_names(function_id(name, "", ""), Names::of(RowName { name, ..RowName::default() }, None))
                );
            }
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

//! Results with a row for each profile or span. A list that gets large is sent to the caller in parts, so it can have any
//! length.

use std::sync::Arc;

use flamestore_block::Block;
use flamestore_contract::{Answer, AnswerPart, AnswerSender, QueryResult};
use flamestore_flamegraph::heatmap::{Observation, ObservedSeries, OmittedSpans};
use flamestore_flamegraph::wanted_stacks;
use flamestore_head::DatasetHead;
use flamestore_model::{
    Fault, Label, Labels, Note, Point, Select, SeriesPoints, SpanQuery, TenantId, TimeRange, TreeQuery,
};
use flamestore_stacks::Reinterner;
use foldhash::fast::RandomState;
use hashbrown::HashMap;
use hashbrown::hash_map::Entry;
use tokio::sync::mpsc;

use crate::naming::SharedHead;
use crate::read_context::ReadContext;
use crate::results::canonical_query;
use crate::select::Gather;
use crate::select::label_hash::LabelHasher;
use crate::select::memory::{Bounds, Costs};
use crate::snapshot::{ReadSnapshot, selected_datasets};

/// Adding up the cached points of more profiles takes about as long as reading their rows again.
const MAX_SHORT_LIST_BYTES: usize = 8 << 20;

pub(crate) trait List: Gather {
    fn into_result(self) -> QueryResult;
}

impl ReadContext {
    /// Returns whether the points of the selected blocks are few enough for the result cache.
    pub(super) fn has_short_list(&self, snapshot: &ReadSnapshot, select: &Select) -> bool {
        let profiles: u64 = selected_datasets(&snapshot.blocks, select).map(|it| it.per_type(it.rows.profiles)).sum();
        profiles <= (self.bounds.large_bytes().min(MAX_SHORT_LIST_BYTES) / size_of::<Point>()) as u64
    }

    /// Sends all parts of a list but the last one, which it returns.
    pub(crate) async fn list<L: List>(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        query: &L::Query,
        out: &AnswerSender,
    ) -> Result<Answer<QueryResult>, Fault> {
        let (sender, mut overflow) = mpsc::channel(1);
        let bounds = Arc::new(Bounds { overflow: Some(sender), ..Bounds::clone(&self.bounds) });
        // The channel closes when the query has dropped its bounds.
        let forward = async {
            while let Some(part) = overflow.recv().await {
                out.send(AnswerPart::more(part)).await;
            }
            Ok(())
        };
        let (last, ()) = futures::try_join!(self.gather_within::<L>(tenant, snapshot, query, bounds), forward)?;
        Ok(last.map(L::into_result))
    }
}

/// The rows of each series.
#[derive(Clone)]
struct Rows<T> {
    /// By the hash of the labels.
    by_labels: HashMap<u128, (Labels, Vec<T>), RandomState>,
    count: usize,
    /// Number of labels of all series.
    label_count: usize,
    hasher: LabelHasher,
}

impl<T: Clone> Rows<T> {
    fn none() -> Self {
        Rows { by_labels: HashMap::default(), count: 0, label_count: 0, hasher: LabelHasher::default() }
    }

    fn insert(&mut self, labels: Labels, rows: Vec<T>) {
        let hash = self.hasher.hash(labels.iter());
        self.append(hash, labels, rows);
    }

    fn append(&mut self, hash: u128, labels: Labels, mut rows: Vec<T>) {
        self.count += rows.len();
        match self.by_labels.entry(hash) {
            Entry::Occupied(known) => known.into_mut().1.append(&mut rows),
            Entry::Vacant(new) => {
                self.label_count += labels.len();
                new.insert((labels, rows));
            }
        }
    }

    fn add(&mut self, other: Self) {
        other.by_labels.into_iter().for_each(|(hash, (labels, rows))| self.append(hash, labels, rows));
    }

    /// Copies the rows of the others, and puts them before its own. Each series is allocated once.
    fn add_copies(&mut self, others: &[&Self]) {
        for (hash, (labels, _)) in others.iter().flat_map(|other| &other.by_labels) {
            if !self.by_labels.contains_key(hash) {
                self.append(*hash, labels.clone(), Vec::new());
            }
        }
        let mut pieces = Vec::with_capacity(others.len());
        for (hash, (_, rows)) in &mut self.by_labels {
            pieces.clear();
            pieces.extend(others.iter().filter_map(|other| Some(other.by_labels.get(hash)?.1.as_slice())));
            let count: usize = pieces.iter().map(|piece| piece.len()).sum();
            if count > 0 {
                let mut all = Vec::with_capacity(count + rows.len());
                pieces.iter().for_each(|piece| all.extend_from_slice(piece));
                all.append(rows);
                *rows = all;
                self.count += count;
            }
        }
    }

    fn into_values(self) -> impl Iterator<Item = (Labels, Vec<T>)> {
        self.by_labels.into_values()
    }

    fn shrink_to_fit(&mut self) {
        self.by_labels.values_mut().for_each(|(_, rows)| rows.shrink_to_fit());
    }

    /// Divides the time into ranges whose rows are no large result. Rows with the same time stay together.
    fn ranges(&self, bounds: &Bounds, time_nanos: impl Fn(&T) -> i64) -> Vec<TimeRange> {
        let mut times: Vec<i64> = self.by_labels.values().flat_map(|(_, rows)| rows).map(time_nanos).collect();
        times.sort_unstable();
        let mut starts: Vec<i64> = times.into_iter().step_by((bounds.large_bytes() / size_of::<T>()).max(1)).collect();
        starts.dedup();
        let ends = starts.iter().skip(1).map(|next| next - 1).chain([i64::MAX]);
        starts.iter().zip(ends).map(|(&from_nanos, to_nanos)| TimeRange { from_nanos, to_nanos }).collect()
    }

    /// Heap size without the text of labels, which is shared with heads and the block cache.
    fn bytes(&self) -> usize {
        let series = self.by_labels.len() * size_of::<(u128, Labels, Vec<T>)>();
        self.count * size_of::<T>() + series + self.label_count * size_of::<Label>()
    }
}

pub(crate) struct PointTable {
    points: Rows<Point>,
    notes: Rows<Note>,
    /// Results of the cache that are not copied yet.
    shared: Vec<Arc<PointTable>>,
    /// Whether some rows were sent to the caller, so that the table must not be cached.
    has_overflowed: bool,
}

impl PointTable {
    /// Copies all shared results at once, and the oldest first, so that the points of a series are nearly sorted.
    fn copy_shared(&mut self) {
        let mut shared = std::mem::take(&mut self.shared);
        if shared.is_empty() {
            return;
        }
        shared.sort_by_key(|part| part.points.by_labels.values().find_map(|(_, rows)| Some(rows.first()?.time_nanos)));
        self.points.add_copies(&shared.iter().map(|part| &part.points).collect::<Vec<_>>());
        self.notes.add_copies(&shared.iter().map(|part| &part.notes).collect::<Vec<_>>());
    }

    fn insert(&mut self, found: Vec<SeriesPoints>) {
        for SeriesPoints { labels, points, notes } in found {
            if !notes.is_empty() {
                self.notes.insert(labels.clone(), notes);
            }
            self.points.insert(labels, points);
        }
    }

    fn into_series(self) -> Vec<SeriesPoints> {
        let mut notes = self.notes.by_labels;
        let series = |(hash, (labels, points))| {
            let notes = notes.remove(&hash).map(|(_, notes)| notes).unwrap_or_default();
            SeriesPoints { labels, points, notes }
        };
        self.points.by_labels.into_iter().map(series).collect()
    }
}

impl List for PointTable {
    fn into_result(self) -> QueryResult {
        QueryResult::Points(self.into_series())
    }
}

impl Gather for PointTable {
    type Query = TreeQuery;
    type Part = Self;

    fn costs(query: &TreeQuery) -> Costs {
        let is_short = !query.timed && (query.joins_points || query.select.filters_samples());
        Costs::of_list(is_short).with_filter(&query.stacks)
    }

    fn select(query: &TreeQuery) -> &Select {
        &query.select
    }

    fn canonical_query(query: &TreeQuery) -> Option<String> {
        canonical_query(&format!("points {:?} {}", query.group_by, query.timed), query)
    }

    fn during(query: &TreeQuery, range: TimeRange) -> TreeQuery {
        TreeQuery { select: Select { range, ..query.select.clone() }, ..query.clone() }
    }

    fn empty() -> Self {
        PointTable { points: Rows::none(), notes: Rows::none(), shared: Vec::new(), has_overflowed: false }
    }

    fn add_head(&mut self, query: &TreeQuery, head: &DatasetHead) {
        self.insert(head.points(query));
    }

    fn uses_names(query: &TreeQuery) -> bool {
        !query.stacks.wants_all()
    }

    fn add_named_head(&mut self, query: &TreeQuery, head: &SharedHead, names: &Reinterner) {
        let wanted = wanted_stacks(names.symbols(), &query.stacks);
        let stacks: Vec<bool> = names.stack_ids().iter().map(|id| wanted[*id as usize]).collect();
        let points = head.read().points_of_stacks(query, &stacks);
        self.insert(points);
    }

    async fn of_block(query: &TreeQuery, block: &Block) -> Result<Self, Fault> {
        let mut table = Self::empty();
        table.insert(block.points(query).await?);
        Ok(table)
    }

    fn add(&mut self, part: Arc<Self>) {
        self.has_overflowed |= part.has_overflowed;
        match Arc::try_unwrap(part) {
            Ok(part) => {
                self.points.add(part.points);
                self.notes.add(part.notes);
            }
            Err(shared) => self.shared.push(shared),
        }
    }

    fn into_part(mut self) -> Self {
        self.copy_shared();
        self.points.shrink_to_fit();
        self.notes.shrink_to_fit();
        self
    }

    fn part_bytes(part: &Self) -> usize {
        if part.has_overflowed {
            return usize::MAX;
        }
        let labels = part.points.by_labels.values().map(|(labels, _)| labels.text_bytes()).sum::<usize>();
        let notes = part.notes.by_labels.values().flat_map(|(_, notes)| notes);
        let texts = notes.map(|note| note.annotation.text_bytes()).sum::<usize>();
        part.bytes() + labels + texts
    }

    fn bytes(&self) -> usize {
        let copy = |part: &Arc<Self>| part.points.count * size_of::<Point>() + part.notes.count * size_of::<Note>();
        self.points.bytes() + self.notes.bytes() + self.shared.iter().map(copy).sum::<usize>()
    }

    fn keep_within(&mut self, bounds: &Bounds) -> Result<(), Fault> {
        if !bounds.is_large(self.bytes()) {
            return Ok(());
        }
        self.copy_shared();
        let ranges = self.points.ranges(bounds, |point| point.time_nanos);
        let full = std::mem::replace(self, Self::empty());
        self.has_overflowed = true;
        let all = full.into_series();
        let part = |range| QueryResult::Points(all.iter().filter_map(|series| series.within(range)).collect());
        ranges.into_iter().try_for_each(|range| bounds.send(part(range)))
    }

    fn complete(&mut self, bounds: &Bounds) -> Result<(), Fault> {
        self.copy_shared();
        self.keep_within(bounds)
    }
}

#[derive(Clone)]
pub(crate) struct SpanTable {
    observed: Rows<Observation>,
    omitted: Rows<OmittedSpans>,
}

impl SpanTable {
    fn insert(&mut self, found: Vec<ObservedSeries>) {
        for ObservedSeries { labels, observed, omitted } in found {
            if omitted.count > 0 {
                self.omitted.insert(labels.clone(), vec![omitted]);
            }
            self.observed.insert(labels, observed);
        }
    }
}

impl List for SpanTable {
    fn into_result(self) -> QueryResult {
        let mut all =
            Vec::from_iter(self.observed.into_values().map(|(labels, rows)| ObservedSeries::new(labels, rows)));
        for (labels, parts) in self.omitted.into_values() {
            let count = parts.iter().map(|part| part.count).sum();
            let total = parts.iter().map(|part| part.total).fold(0, i64::saturating_add);
            all.push(ObservedSeries { labels, observed: Vec::new(), omitted: OmittedSpans { count, total } });
        }
        QueryResult::Spans(all)
    }
}

impl Gather for SpanTable {
    type Query = SpanQuery;
    type Part = Self;

    fn costs(query: &SpanQuery) -> Costs {
        Costs { largest_spans: query.largest, ..Costs::of_list(query.select.filters_samples()) }
    }

    fn select(query: &SpanQuery) -> &Select {
        &query.select
    }

    fn during(query: &SpanQuery, range: TimeRange) -> SpanQuery {
        SpanQuery { select: Select { range, ..query.select.clone() }, ..*query }
    }

    fn empty() -> Self {
        SpanTable { observed: Rows::none(), omitted: Rows::none() }
    }

    fn add_head(&mut self, query: &SpanQuery, head: &DatasetHead) {
        self.insert(head.spans(&query.select));
    }

    async fn of_block(query: &SpanQuery, block: &Block) -> Result<Self, Fault> {
        let mut table = Self::empty();
        table.insert(block.spans(query).await?);
        Ok(table)
    }

    fn add(&mut self, part: Arc<Self>) {
        let SpanTable { observed, omitted } = Arc::unwrap_or_clone(part);
        self.observed.add(observed);
        self.omitted.add(omitted);
    }

    fn into_part(self) -> Self {
        self
    }

    fn bytes(&self) -> usize {
        self.observed.bytes() + self.omitted.bytes()
    }

    fn keep_within(&mut self, bounds: &Bounds) -> Result<(), Fault> {
        if !bounds.is_large(self.bytes()) {
            return Ok(());
        }
        let full = std::mem::replace(&mut self.observed, Rows::none());
        for range in full.ranges(bounds, |observed| observed.time_nanos) {
            let within = |(labels, rows): &(Labels, Vec<Observation>)| {
                let observed: Vec<_> = rows.iter().filter(|it| range.contains(it.time_nanos)).copied().collect();
                (!observed.is_empty()).then(|| ObservedSeries::new(labels.clone(), observed))
            };
            bounds.send(QueryResult::Spans(full.by_labels.values().filter_map(within).collect()))?;
        }
        if self.omitted.count == 0 {
            return Ok(());
        }
        bounds.send(std::mem::replace(self, Self::empty()).into_result())
    }
}

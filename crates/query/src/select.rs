//! Query execution. Heads and blocks of one snapshot are read concurrently.

mod bounds;
mod cost;
mod gather;
mod groups;
mod label_hash;
mod labels;
pub(crate) mod memory;
mod trees;

use std::sync::Arc;

use flamestore_api::Answer;
use flamestore_block::Block;
use flamestore_flamegraph::heatmap::{Observation, ObservedSeries};
use flamestore_flamegraph::{ProfileMerge, Tree};
use flamestore_head::DatasetHead;
use flamestore_model::{Fault, FaultId, Label, Labels, Note, Point, Select, SeriesPoints, TenantId, TreeQuery};
use flamestore_symbols::wanted::wanted;
use flamestore_symbols::{Reinterner, sum_by_id};
use foldhash::fast::RandomState;
use hashbrown::HashMap;
use hashbrown::hash_map::Entry;

use crate::blocking;
use crate::naming::SharedHead;
use crate::read_context::ReadContext;
use crate::results::canonical_query;
use crate::select::label_hash::LabelHasher;
use crate::select::memory::{Bounds, Costs};
use crate::select::trees::TreeSum;
use crate::snapshot::ReadSnapshot;

/// A query result that is merged from heads and blocks.
trait Gather: Send + Sized + 'static {
    type Query: Clone + Send + Sync + 'static;
    /// The cacheable result for some blocks.
    type Part: Send + Sync + 'static;
    /// Estimated memory for computing a result.
    const COSTS: Costs = Costs::NONE;

    fn select(query: &Self::Query) -> &Select;
    /// The canonical text of the query without its time range. `None` if its results are not cached.
    fn canonical_query(_: &Self::Query) -> Option<String> {
        None
    }

    fn empty() -> Self;
    fn add_head(&mut self, query: &Self::Query, head: &DatasetHead);

    /// Whether the result depends on the names of functions.
    fn uses_names(_: &Self::Query) -> bool {
        false
    }

    /// Like [`Gather::add_head`], with the names of native code. It locks the head only to read its samples.
    fn add_named_head(&mut self, query: &Self::Query, head: &SharedHead, _: &Reinterner) {
        self.add_head(query, &head.read());
    }

    fn of_block(query: &Self::Query, block: &Block) -> impl Future<Output = Result<Self, Fault>> + Send;
    fn add(&mut self, part: Arc<Self::Part>);
    fn into_part(self) -> Self::Part;

    /// Heap size of a cacheable result. 0 for kinds that are not cached.
    fn part_bytes(_: &Self::Part) -> usize {
        0
    }

    /// Heap size of the result. 0 for kinds that are always small.
    fn bytes(&self) -> usize {
        0
    }

    /// Ensures that the result stays within the memory limits. Fails if it is too large, or moves it to a file.
    fn keep_within(&mut self, bounds: &Bounds) -> Result<(), Fault> {
        bounds.refuse_over(self.bytes())
    }

    /// Does the work that is deferred until all parts are added.
    fn complete(&mut self, _: &Bounds) -> Result<(), Fault> {
        Ok(())
    }
}

impl ReadContext {
    pub(crate) async fn points(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        query: &TreeQuery,
    ) -> Result<Answer<Vec<SeriesPoints>>, Fault> {
        let found: Answer<PointTable> = self.gather(tenant, snapshot, query).await?;
        Ok(found.map(PointTable::into_series))
    }

    pub(crate) async fn spans(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        select: &Select,
    ) -> Result<Answer<Vec<ObservedSeries>>, Fault> {
        let found: Answer<SpanTable> = self.gather(tenant, snapshot, select).await?;
        let series = |(labels, observed)| ObservedSeries { labels, observed };
        Ok(found.map(|table| table.0.by_labels.into_values().map(series).collect()))
    }

    pub(crate) async fn tree(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        query: &TreeQuery,
    ) -> Result<Answer<Tree>, Fault> {
        let found: Answer<TreeSum> = self.gather(tenant, snapshot, query).await?;
        let ((sum, rest), bounds) = (found.split(), self.bounds.clone());
        let tree =
            if sum.is_in_memory() { sum.finish(&bounds)? } else { blocking(move || sum.finish(&bounds)).await?? };
        Ok(rest.map(|()| tree))
    }

    pub(crate) async fn profile(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        query: &TreeQuery,
    ) -> Result<Answer<ProfileMerge>, Fault> {
        match self.gather(tenant, snapshot.clone(), query).await {
            // A tree of functions can have any size, because it can be moved to files.
            Err(fault) if fault.id == FaultId::MergeTooLarge => {
                tracing::info!(%tenant, %fault, "a merged profile has functions only");
                let (tree, rest) = Box::pin(self.tree(tenant, snapshot, query)).await?.split();
                let profile = blocking(move || ProfileMerge::from(tree)).await?;
                Ok(rest.map(|()| profile))
            }
            answer => answer,
        }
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

    fn shrink_to_fit(&mut self) {
        self.by_labels.values_mut().for_each(|(_, rows)| rows.shrink_to_fit());
    }

    /// Heap size without the text of labels, which is shared with heads and the block cache.
    fn bytes(&self) -> usize {
        let series = self.by_labels.len() * size_of::<(u128, Labels, Vec<T>)>();
        self.count * size_of::<T>() + series + self.label_count * size_of::<Label>()
    }
}

struct PointTable {
    points: Rows<Point>,
    notes: Rows<Note>,
    /// Results of the cache that are not copied yet.
    shared: Vec<Arc<PointTable>>,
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

impl Gather for PointTable {
    type Query = TreeQuery;
    type Part = Self;
    const COSTS: Costs = Costs::OF_PROFILES;

    fn select(query: &TreeQuery) -> &Select {
        &query.select
    }

    fn canonical_query(query: &TreeQuery) -> Option<String> {
        canonical_query(&format!("points {:?} {}", query.group_by, query.timed), query)
    }

    fn empty() -> Self {
        PointTable { points: Rows::none(), notes: Rows::none(), shared: Vec::new() }
    }

    fn add_head(&mut self, query: &TreeQuery, head: &DatasetHead) {
        self.insert(head.points(query));
    }

    fn uses_names(query: &TreeQuery) -> bool {
        !query.stacks.wants_all()
    }

    fn add_named_head(&mut self, query: &TreeQuery, head: &SharedHead, names: &Reinterner) {
        let symbols = names.symbols();
        let nodes = wanted(&symbols.strings, &symbols.fn_tree.parent, &symbols.fn_tree.name, &query.stacks);
        let stacks: Vec<bool> = names.function_nodes().map(|node| nodes[node as usize]).collect();
        let points = head.read().points_of_stacks(query, &stacks);
        self.insert(points);
    }

    async fn of_block(query: &TreeQuery, block: &Block) -> Result<Self, Fault> {
        let mut table = Self::empty();
        table.insert(block.points(query).await?);
        Ok(table)
    }

    fn add(&mut self, part: Arc<Self>) {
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
        let labels = part.points.by_labels.values().map(|(labels, _)| labels.text_bytes()).sum::<usize>();
        let notes = part.notes.by_labels.values().flat_map(|(_, notes)| notes);
        let texts = notes.map(|note| note.annotation.text_bytes()).sum::<usize>();
        part.bytes() + labels + texts
    }

    fn bytes(&self) -> usize {
        let copy = |part: &Arc<Self>| part.points.count * size_of::<Point>() + part.notes.count * size_of::<Note>();
        self.points.bytes() + self.notes.bytes() + self.shared.iter().map(copy).sum::<usize>()
    }

    fn complete(&mut self, bounds: &Bounds) -> Result<(), Fault> {
        self.copy_shared();
        self.keep_within(bounds)
    }
}

#[derive(Clone)]
struct SpanTable(Rows<Observation>);

impl SpanTable {
    fn insert(&mut self, found: Vec<ObservedSeries>) {
        found.into_iter().for_each(|series| self.0.insert(series.labels, series.observed));
    }
}

impl Gather for SpanTable {
    type Query = Select;
    type Part = Self;
    const COSTS: Costs = Costs::OF_PROFILES;

    fn select(query: &Select) -> &Select {
        query
    }

    fn empty() -> Self {
        SpanTable(Rows::none())
    }

    fn add_head(&mut self, query: &Select, head: &DatasetHead) {
        self.insert(head.spans(query));
    }

    async fn of_block(query: &Select, block: &Block) -> Result<Self, Fault> {
        let mut table = Self::empty();
        table.insert(block.spans(query).await?);
        Ok(table)
    }

    fn add(&mut self, part: Arc<Self>) {
        self.0.add(Arc::unwrap_or_clone(part).0);
    }

    fn into_part(self) -> Self {
        self
    }

    fn bytes(&self) -> usize {
        self.0.bytes()
    }
}

impl Gather for ProfileMerge {
    type Query = TreeQuery;
    type Part = Self;
    const COSTS: Costs = Costs::OF_EXPORTS;

    fn select(query: &TreeQuery) -> &Select {
        &query.select
    }

    fn canonical_query(query: &TreeQuery) -> Option<String> {
        canonical_query("profile", query)
    }

    fn empty() -> Self {
        ProfileMerge::default()
    }

    fn add_head(&mut self, query: &TreeQuery, head: &DatasetHead) {
        head.add_profile(query, self);
    }

    fn uses_names(_: &TreeQuery) -> bool {
        true
    }

    fn add_named_head(&mut self, query: &TreeQuery, head: &SharedHead, names: &Reinterner) {
        let Some(sums) = head.read().sums_of_stacks(&query.select, names.stack_ids().len()) else { return };
        let sums = sum_by_id(names.stack_ids().iter().copied(), &sums, names.symbols().stacks.parent.len());
        ProfileMerge::add(self, names.symbols(), sums, &query.stacks);
    }

    async fn of_block(query: &TreeQuery, block: &Block) -> Result<Self, Fault> {
        let mut merge = Self::empty();
        block.add_profile(query, &mut merge).await?;
        Ok(merge)
    }

    fn add(&mut self, part: Arc<Self>) {
        match Arc::try_unwrap(part) {
            Ok(part) => self.merge(part),
            Err(shared) => self.merge_copy(&shared),
        }
    }

    fn into_part(mut self) -> Self {
        self.shrink_to_fit();
        self
    }

    fn part_bytes(part: &Self) -> usize {
        ProfileMerge::bytes(part)
    }

    fn bytes(&self) -> usize {
        ProfileMerge::bytes(self)
    }
}

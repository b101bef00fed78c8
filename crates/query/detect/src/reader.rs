//! Reads the trees of a history, and caches their [`FunctionShares`]. The searches ask for many scopes more than once.

use std::sync::Arc;

use flamestore_compare::Sides;
use flamestore_flamegraph::Tree;
use foldhash::HashMap;

use crate::function_shares::FunctionShares;
use crate::history::{History, HistoryScope, InstanceSpan, ValueMeaning};

/// Maximum memory of the cache. When it is full, further scopes are read each time.
const MAX_CACHED_BYTES: usize = 16 << 20;

/// A time range with its shares.
#[derive(Debug)]
pub(crate) struct Cell {
    pub(crate) scope: HistoryScope,
    pub(crate) shares: Arc<FunctionShares>,
}

/// The profiles of two sides.
pub(crate) struct SideProfiles {
    /// With the origins of their frames.
    pub(crate) trees: Sides<Tree>,
    pub(crate) shares: Sides<Arc<FunctionShares>>,
}

pub(crate) struct Reader<'a, H> {
    pub(crate) history: &'a H,
    pub(crate) measure: ValueMeaning,
    /// The memory for one comparison.
    pub(crate) max_bytes: usize,
    cache: HashMap<HistoryScope, Arc<FunctionShares>>,
    cached_bytes: usize,
}

impl<'a, H: History> Reader<'a, H> {
    pub(crate) fn new(history: &'a H, measure: ValueMeaning, max_bytes: usize) -> Self {
        Reader { history, measure, max_bytes, cache: HashMap::default(), cached_bytes: 0 }
    }

    pub(crate) async fn sides(&mut self, scopes: Sides<&HistoryScope>) -> Result<SideProfiles, H::Error> {
        let mut read = Vec::new();
        let both = [scopes.before.clone(), scopes.after.clone()];
        self.history.trees_with_origins(&both, |tree| read.push(by_function(tree))).await?;
        let mut read = read.into_iter();
        let trees = Sides::from_fn(|_| read.next().unwrap_or_default());
        let ValueMeaning { unit_seconds, period, .. } = self.measure;
        let shares =
            Sides::from_fn(|side| self.cache(scopes[side], FunctionShares::of(&trees[side], unit_seconds, period)));
        Ok(SideProfiles { trees, shares })
    }

    /// Returns the shares of each scope. Those that are not cached are read together.
    pub(crate) async fn all_shares(&mut self, scopes: &[HistoryScope]) -> Result<Vec<Arc<FunctionShares>>, H::Error> {
        let cached = Vec::from_iter(scopes.iter().map(|scope| self.cache.get(scope).cloned()));
        let missing = Vec::from_iter(scopes.iter().filter(|scope| !self.cache.contains_key(scope)).cloned());
        let mut read = shares_of_all(self.history, self.measure, &missing).await?.into_iter();
        let mut all = Vec::new();
        for (scope, cached) in scopes.iter().zip(cached) {
            all.push(cached.unwrap_or_else(|| self.cache(scope, read.next().unwrap_or_default())));
        }
        Ok(all)
    }

    pub(crate) async fn shares(&mut self, scope: &HistoryScope) -> Result<Arc<FunctionShares>, H::Error> {
        Ok(self.all_shares(std::slice::from_ref(scope)).await?.pop().unwrap_or_default())
    }

    /// Returns the cells of the scopes that have data.
    pub(crate) async fn cells(&mut self, scopes: Vec<HistoryScope>) -> Result<Vec<Cell>, H::Error> {
        let shares = self.all_shares(&scopes).await?;
        let cells = scopes.into_iter().zip(shares).map(|(scope, shares)| Cell { scope, shares });
        Ok(cells.filter(|cell| cell.shares.total > 0.0).collect())
    }

    /// Returns the shares of a [sample](sample_of_instances) of the instances of each scope.
    pub(crate) async fn instances<const N: usize>(
        &mut self,
        scopes: [&HistoryScope; N],
        limit: usize,
    ) -> Result<[Vec<Arc<FunctionShares>>; N], H::Error> {
        let mut spans = self.history.instances(&scopes.map(Clone::clone)).await?.into_iter();
        let samples = scopes.map(|scope| sample_of_instances(scope, spans.next().unwrap_or_default(), limit));
        let mut all = self.all_shares(&samples.concat()).await?.into_iter();
        Ok(samples.map(|sample| all.by_ref().take(sample.len()).filter(|shares| shares.total > 0.0).collect()))
    }

    fn cache(&mut self, scope: &HistoryScope, shares: FunctionShares) -> Arc<FunctionShares> {
        let shares = Arc::new(shares);
        if self.cached_bytes + shares.bytes() <= MAX_CACHED_BYTES.min(self.max_bytes / 4) {
            self.cached_bytes += shares.bytes();
            self.cache.insert(scope.clone(), shares.clone());
        }
        shares
    }
}

/// Lines move between versions, so only whole functions can be compared.
pub(crate) fn by_function(tree: Tree) -> Tree {
    tree.by_function().unwrap_or(tree)
}

/// Reads the shares of each scope, without a cache.
pub(crate) async fn shares_of_all<H: History>(
    history: &H,
    measure: ValueMeaning,
    scopes: &[HistoryScope],
) -> Result<Vec<FunctionShares>, H::Error> {
    let mut all = Vec::with_capacity(scopes.len());
    let add = |tree| all.push(FunctionShares::of(&by_function(tree), measure.unit_seconds, measure.period));
    history.trees(scopes, add).await?;
    Ok(all)
}

pub(crate) async fn shares_of<H: History>(
    history: &H,
    measure: ValueMeaning,
    scope: HistoryScope,
) -> Result<FunctionShares, H::Error> {
    Ok(shares_of_all(history, measure, &[scope]).await?.pop().unwrap_or_default())
}

/// Returns the scopes of up to `limit` instances, evenly spread over their names. Those that ran less than half as long
/// as another one are left out. A single instance shows no variation, so it gives none.
fn sample_of_instances(scope: &HistoryScope, mut all: Vec<InstanceSpan>, limit: usize) -> Vec<HistoryScope> {
    let longest_ms = all.iter().map(|span| span.last_ms - span.first_ms).max().unwrap_or(0);
    all.retain(|span| 2 * (span.last_ms - span.first_ms) >= longest_ms);
    all.sort_by(|a, b| a.name.cmp(&b.name));
    let count = if all.len() > 1 { all.len().min(limit) } else { 0 };
    (0..count)
        .map(|n| HistoryScope { instance: Some(all[n * all.len() / count].name.clone()), ..scope.clone() })
        .collect()
}

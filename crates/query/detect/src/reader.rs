//! Reads a history, and remembers the summaries of the trees.

use std::sync::Arc;

use flamestore_compare::Sides;
use flamestore_flamegraph::Tree;
use foldhash::HashMap;

use crate::function_shares::FunctionShares;
use crate::history::{History, HistoryScope, InstanceSpan, ValueMeaning};

/// Maximum memory of the remembered shares.
const MAX_REMEMBERED_BYTES: usize = 16 << 20;

pub(crate) struct Reader<'a, H> {
    pub(crate) history: &'a H,
    pub(crate) measure: ValueMeaning,
    /// The memory for one comparison.
    pub(crate) max_bytes: usize,
    cells: HashMap<HistoryScope, Arc<FunctionShares>>,
    bytes: usize,
}

impl<'a, H: History> Reader<'a, H> {
    pub(crate) fn new(history: &'a H, measure: ValueMeaning, max_bytes: usize) -> Self {
        Reader { history, measure, max_bytes, cells: HashMap::default(), bytes: 0 }
    }

    /// Returns the trees of two sides, with origins, and their shares.
    pub(crate) async fn sides(
        &mut self,
        scopes: [&HistoryScope; 2],
    ) -> Result<(Sides<Tree>, Sides<Arc<FunctionShares>>), H::Error> {
        let mut read = Vec::new();
        self.history.trees_with_origins(&scopes.map(Clone::clone), |tree| read.push(by_function(tree))).await?;
        let mut read = read.into_iter();
        let trees = Sides::from_fn(|_| read.next().unwrap_or_default());
        let scopes = Sides::from(scopes);
        let ValueMeaning { unit_seconds, period, .. } = self.measure;
        let shares =
            Sides::from_fn(|side| self.remember(scopes[side], FunctionShares::of(&trees[side], unit_seconds, period)));
        Ok((trees, shares))
    }

    fn remember(&mut self, scope: &HistoryScope, cell: FunctionShares) -> Arc<FunctionShares> {
        let cell = Arc::new(cell);
        if self.bytes + cell.bytes() <= MAX_REMEMBERED_BYTES.min(self.max_bytes / 4) {
            self.bytes += cell.bytes();
            self.cells.insert(scope.clone(), cell.clone());
        }
        cell
    }

    /// Returns the shares of each scope. Those that are not remembered are read together.
    pub(crate) async fn all_shares(&mut self, scopes: &[HistoryScope]) -> Result<Vec<Arc<FunctionShares>>, H::Error> {
        let known: Vec<Option<Arc<FunctionShares>>> =
            scopes.iter().map(|scope| self.cells.get(scope).cloned()).collect();
        let missing: Vec<_> =
            scopes.iter().zip(&known).filter(|(_, cell)| cell.is_none()).map(|(it, _)| it.clone()).collect();
        let mut read = shares_of_all(self.history, self.measure, &missing).await?.into_iter();
        let cell = |(scope, known): (_, Option<_>)| {
            known.unwrap_or_else(|| self.remember(scope, read.next().unwrap_or_default()))
        };
        Ok(scopes.iter().zip(known).map(cell).collect())
    }

    pub(crate) async fn shares(&mut self, scope: &HistoryScope) -> Result<Arc<FunctionShares>, H::Error> {
        Ok(self.all_shares(std::slice::from_ref(scope)).await?.pop().unwrap_or_default())
    }

    /// Returns the cells of the scopes that have data.
    pub(crate) async fn cells(
        &mut self,
        scopes: Vec<HistoryScope>,
    ) -> Result<Vec<(HistoryScope, Arc<FunctionShares>)>, H::Error> {
        let cells = self.all_shares(&scopes).await?;
        Ok(scopes.into_iter().zip(cells).filter(|(_, cell)| cell.total > 0.0).collect())
    }

    /// Returns the shares of up to `limit` instances of each side. Those that ran only briefly are left out.
    pub(crate) async fn instances<const N: usize>(
        &mut self,
        sides: [&HistoryScope; N],
        limit: usize,
    ) -> Result<[Vec<Arc<FunctionShares>>; N], H::Error> {
        let mut spans = self.history.instances(&sides.map(Clone::clone)).await?.into_iter();
        let scopes = sides.map(|scope| some_instances(scope, spans.next().unwrap_or_default(), limit));
        let mut cells = self.all_shares(&scopes.concat()).await?.into_iter();
        Ok(scopes.map(|of_side| cells.by_ref().take(of_side.len()).filter(|cell| cell.total > 0.0).collect()))
    }
}

/// Lines move between versions, so only whole functions can be compared.
pub(crate) fn by_function(tree: Tree) -> Tree {
    tree.by_function().unwrap_or(tree)
}

/// Reads the shares of each scope.
pub(crate) async fn shares_of_all<H: History>(
    history: &H,
    measure: ValueMeaning,
    scopes: &[HistoryScope],
) -> Result<Vec<FunctionShares>, H::Error> {
    let mut cells = Vec::with_capacity(scopes.len());
    history
        .trees(scopes, |tree| cells.push(FunctionShares::of(&by_function(tree), measure.unit_seconds, measure.period)))
        .await?;
    Ok(cells)
}

pub(crate) async fn shares_of<H: History>(
    history: &H,
    measure: ValueMeaning,
    scope: HistoryScope,
) -> Result<FunctionShares, H::Error> {
    Ok(shares_of_all(history, measure, &[scope]).await?.pop().unwrap_or_default())
}

fn some_instances(scope: &HistoryScope, mut all: Vec<InstanceSpan>, limit: usize) -> Vec<HistoryScope> {
    let longest = all.iter().map(|span| span.last_ms - span.first_ms).max().unwrap_or(0);
    all.retain(|span| 2 * (span.last_ms - span.first_ms) >= longest);
    all.sort_by(|a, b| a.name.cmp(&b.name));
    let count = if all.len() > 1 { all.len().min(limit) } else { 0 };
    (0..count)
        .map(|n| HistoryScope { instance: Some(all[n * all.len() / count].name.clone()), ..scope.clone() })
        .collect()
}

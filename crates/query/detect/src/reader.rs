//! Reads a history, and remembers the summaries of the trees.

use std::sync::Arc;

use flamestore_flamegraph::Tree;
use foldhash::HashMap;

use crate::cell::Cell;
use crate::history::{History, HistoryScope, InstanceSpan, ValueMeaning};

/// Maximum memory of the remembered cells.
const MAX_CELL_BYTES: usize = 16 << 20;

pub(crate) struct Reader<'a, H> {
    pub(crate) history: &'a H,
    pub(crate) measure: ValueMeaning,
    /// The memory for one comparison.
    pub(crate) max_bytes: usize,
    cells: HashMap<HistoryScope, Arc<Cell>>,
    bytes: usize,
}

impl<'a, H: History> Reader<'a, H> {
    pub(crate) fn new(history: &'a H, measure: ValueMeaning, max_bytes: usize) -> Self {
        Reader { history, measure, max_bytes, cells: HashMap::default(), bytes: 0 }
    }

    /// Returns the trees of two sides, with origins, and their cells.
    pub(crate) async fn sides(&mut self, scopes: [&HistoryScope; 2]) -> Result<[(Tree, Arc<Cell>); 2], H::Error> {
        let mut trees = Vec::new();
        self.history.trees_with_origins(&scopes.map(Clone::clone), |tree| trees.push(by_function(tree))).await?;
        let mut trees = trees.into_iter();
        Ok(scopes.map(|scope| {
            let tree = trees.next().unwrap_or_default();
            let cell = self.remember(scope, Cell::of(&tree, self.measure.unit_seconds));
            (tree, cell)
        }))
    }

    fn remember(&mut self, scope: &HistoryScope, cell: Cell) -> Arc<Cell> {
        let cell = Arc::new(cell);
        if self.bytes + cell.bytes() <= MAX_CELL_BYTES.min(self.max_bytes / 4) {
            self.bytes += cell.bytes();
            self.cells.insert(scope.clone(), cell.clone());
        }
        cell
    }

    /// Returns the cell of each scope. Those that are not remembered are read together.
    pub(crate) async fn all_cells(&mut self, scopes: &[HistoryScope]) -> Result<Vec<Arc<Cell>>, H::Error> {
        let known: Vec<Option<Arc<Cell>>> = scopes.iter().map(|scope| self.cells.get(scope).cloned()).collect();
        let missing: Vec<_> =
            scopes.iter().zip(&known).filter(|(_, cell)| cell.is_none()).map(|(it, _)| it.clone()).collect();
        let mut read = cells_of(self.history, self.measure, &missing).await?.into_iter();
        let cell = |(scope, known): (_, Option<_>)| {
            known.unwrap_or_else(|| self.remember(scope, read.next().unwrap_or_default()))
        };
        Ok(scopes.iter().zip(known).map(cell).collect())
    }

    pub(crate) async fn cell(&mut self, scope: &HistoryScope) -> Result<Arc<Cell>, H::Error> {
        Ok(self.all_cells(std::slice::from_ref(scope)).await?.pop().unwrap_or_default())
    }

    /// Returns the cells of the scopes that have data.
    pub(crate) async fn cells(
        &mut self,
        scopes: Vec<HistoryScope>,
    ) -> Result<Vec<(HistoryScope, Arc<Cell>)>, H::Error> {
        let cells = self.all_cells(&scopes).await?;
        Ok(scopes.into_iter().zip(cells).filter(|(_, cell)| cell.total > 0.0).collect())
    }

    /// Returns the cells of up to `limit` instances of each side. Those that ran only briefly are left out.
    pub(crate) async fn instances<const N: usize>(
        &mut self,
        sides: [&HistoryScope; N],
        limit: usize,
    ) -> Result<[Vec<Arc<Cell>>; N], H::Error> {
        let mut spans = self.history.instances(&sides.map(Clone::clone)).await?.into_iter();
        let scopes = sides.map(|scope| some_instances(scope, spans.next().unwrap_or_default(), limit));
        let mut cells = self.all_cells(&scopes.concat()).await?.into_iter();
        Ok(scopes.map(|of_side| cells.by_ref().take(of_side.len()).filter(|cell| cell.total > 0.0).collect()))
    }
}

/// Lines move between versions, so only whole functions can be compared.
pub(crate) fn by_function(tree: Tree) -> Tree {
    tree.by_function().unwrap_or(tree)
}

/// Reads the cell of each scope.
pub(crate) async fn cells_of<H: History>(
    history: &H,
    measure: ValueMeaning,
    scopes: &[HistoryScope],
) -> Result<Vec<Cell>, H::Error> {
    let mut cells = Vec::with_capacity(scopes.len());
    history.trees(scopes, |tree| cells.push(Cell::of(&by_function(tree), measure.unit_seconds))).await?;
    Ok(cells)
}

pub(crate) async fn cell_of<H: History>(
    history: &H,
    measure: ValueMeaning,
    scope: HistoryScope,
) -> Result<Cell, H::Error> {
    Ok(cells_of(history, measure, &[scope]).await?.pop().unwrap_or_default())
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

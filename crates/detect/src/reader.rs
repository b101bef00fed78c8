//! Reads a history, and remembers the summaries of the trees.

use std::sync::Arc;

use flamestore_flamegraph::Tree;
use foldhash::HashMap;

use crate::cell::Cell;
use crate::history::{History, HistoryScope, ValueMeaning};

pub(crate) struct Reader<'a, H> {
    pub(crate) history: &'a H,
    pub(crate) measure: ValueMeaning,
    /// The memory for one comparison. The remembered cells get as much.
    pub(crate) max_bytes: usize,
    cells: HashMap<HistoryScope, Arc<Cell>>,
    bytes: usize,
}

impl<'a, H: History> Reader<'a, H> {
    pub(crate) fn new(history: &'a H, measure: ValueMeaning, max_bytes: usize) -> Self {
        Reader { history, measure, max_bytes: max_bytes / 2, cells: HashMap::default(), bytes: 0 }
    }

    pub(crate) async fn tree(&mut self, scope: &HistoryScope) -> Result<(Tree, Arc<Cell>), H::Error> {
        let tree = if scope.length() > 0 { self.history.tree(scope).await? } else { Tree::default() };
        let cell = Arc::new(Cell::of(&tree, self.measure.unit_seconds));
        if self.bytes + cell.bytes() <= self.max_bytes {
            self.bytes += cell.bytes();
            self.cells.insert(scope.clone(), cell.clone());
        }
        Ok((tree, cell))
    }

    pub(crate) async fn cell(&mut self, scope: &HistoryScope) -> Result<Arc<Cell>, H::Error> {
        match self.cells.get(scope) {
            Some(cell) => Ok(cell.clone()),
            None => Ok(self.tree(scope).await?.1),
        }
    }

    /// Returns the cells of the scopes that have data.
    pub(crate) async fn cells(
        &mut self,
        scopes: Vec<HistoryScope>,
    ) -> Result<Vec<(HistoryScope, Arc<Cell>)>, H::Error> {
        let mut cells = Vec::new();
        for scope in scopes {
            let cell = self.cell(&scope).await?;
            if cell.total > 0.0 {
                cells.push((scope, cell));
            }
        }
        Ok(cells)
    }

    /// Returns the cells of up to `limit` instances. Those that ran only briefly are left out.
    pub(crate) async fn instances(&mut self, scope: &HistoryScope, limit: usize) -> Result<Vec<Arc<Cell>>, H::Error> {
        let mut all = self.history.instances(scope).await?;
        let longest = all.iter().map(|span| span.last_ms - span.first_ms).max().unwrap_or(0);
        all.retain(|span| 2 * (span.last_ms - span.first_ms) >= longest);
        all.sort_by(|a, b| a.name.cmp(&b.name));
        let count = if all.len() > 1 { all.len().min(limit) } else { 0 };
        let of_instance =
            |n: usize| HistoryScope { instance: Some(all[n * all.len() / count].name.clone()), ..scope.clone() };
        let scopes = (0..count).map(of_instance).collect();
        Ok(self.cells(scopes).await?.into_iter().map(|(_, cell)| cell).collect())
    }
}

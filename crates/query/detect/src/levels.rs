//! The levels of the functions of a process, or of a service, over time.

use std::sync::Arc;

use crate::cell::{Cell, Key};
use crate::fleet::Fleet;
use crate::history::{History, HistoryScope};
use crate::reader::Reader;

/// The number of cells that a time is divided into.
const CELLS: i64 = 20;

#[derive(Debug, Clone)]
pub(crate) struct Level {
    pub(crate) scope: HistoryScope,
    pub(crate) cell: Arc<Cell>,
    /// The level of an instance.
    pub(crate) value: f64,
    /// The middle of its data, which a gap moves.
    centre_ms: f64,
}

/// The cells that have data, by their time.
#[derive(Debug)]
pub(crate) struct Levels(pub(crate) Vec<Level>);

impl Levels {
    pub(crate) async fn read<H: History>(
        reader: &mut Reader<'_, H>,
        timeline: &Fleet,
        scope: &HistoryScope,
    ) -> Result<Levels, H::Error> {
        Levels::read_parts(reader, timeline, scope.parts(CELLS)).await
    }

    pub(crate) async fn read_parts<H: History>(
        reader: &mut Reader<'_, H>,
        timeline: &Fleet,
        parts: Vec<HistoryScope>,
    ) -> Result<Levels, H::Error> {
        let mut levels = Vec::new();
        for (scope, cell) in reader.cells(parts).await? {
            let load = timeline.load(&timeline.whole, scope.from_ms, scope.until_ms);
            if load.per_instance() > 0.0 {
                levels.push(Level { scope, cell, value: load.per_instance(), centre_ms: load.centre_ms });
            }
        }
        Ok(Levels(levels))
    }

    /// Returns the time and the level of some keys in each cell.
    pub(crate) fn of(&self, keys: &[Key]) -> Vec<(f64, f64)> {
        self.0.iter().map(|level| (level.centre_ms, level.cell.share(keys).value * level.value)).collect()
    }

    /// Returns the level of all other stacks in each cell.
    pub(crate) fn without(&self, keys: &[Key]) -> Vec<f64> {
        self.0.iter().map(|level| (1.0 - level.cell.share(keys).value) * level.value).collect()
    }
}

//! Calls `flamestore-compare` for two trees. Each side is one slice, so it measures no noise but sampling. The other
//! noise is measured by [`contrast`](crate::contrast), which has the history.

use std::sync::Arc;

use flamestore_compare::{Comparer, Explanation, Located, Setting, Side, Sides};
use flamestore_flamegraph::Tree;
use flamestore_model::QuantityKind;

use crate::history::{History, ValueMeaning};
use crate::reader::Reader;

/// Whether a search for causes tells own code from libraries, or treats all functions alike.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OwnCodeUse {
    Ignored,
    Followed,
}

/// Returns the causes of the difference between two trees of a rate. A total divided by `profiled` is the cost of an
/// instance.
pub(crate) fn explain<H: History>(
    reader: &Reader<'_, H>,
    trees: Sides<&Tree>,
    profiled: Sides<f64>,
    own_code: OwnCodeUse,
) -> Explanation {
    let ValueMeaning { unit_seconds, unit_bytes, period, .. } = reader.measure;
    let setting = Setting {
        profiled: [profiled.before, profiled.after],
        instances: [1.0; 2],
        unit_seconds,
        unit_bytes,
        periods: [period; 2],
        ..Setting::default()
    };
    let mut comparer = joined(trees, reader.max_bytes);
    if own_code == OwnCodeUse::Ignored {
        comparer.forget_own_code();
    }
    let comparison = comparer.finish(setting);
    if comparison.is_truncated {
        reader.history.note_truncation();
    }
    comparison.explanation
}

/// Finds the own code that is responsible for the change of each function. See [`Comparer::locate`].
pub(crate) fn locate(trees: Sides<&Tree>, functions: &[Sides<Arc<str>>], scale: f64, max_bytes: usize) -> Vec<Located> {
    joined(trees, max_bytes).locate(functions, scale)
}

/// Adds each tree as the only slice of its side. The size of a slice only weighs it against other slices, so 1 will do.
fn joined(trees: Sides<&Tree>, max_bytes: usize) -> Comparer {
    let mut comparer = Comparer::new(QuantityKind::Rate, max_bytes);
    comparer.add_slice(Side::Left, trees.before, 1.0);
    comparer.add_slice(Side::Right, trees.after, 1.0);
    comparer
}

//! Finds the function whose allocations explain more garbage collection.
//!
//! A finding about the collector names no own code. So the allocated bytes of its two sides are compared, and their
//! largest cause is named if it is large enough.

use flamestore_compare::{CauseStacks, Located, Side};

use crate::cause_site::Site;
use crate::explain::{OwnCodeUse, explain, locate};
use crate::finding::Finding;
use crate::fleet::Fleet;
use crate::history::{History, ValueMeaning};
use crate::reader::Reader;

/// A function must add this part of the relative growth of the collections to the allocations. If the collector needs
/// 40 % more, it must add 10 %. It never needs more than 25 %.
const MIN_EXPLAINED: f64 = 0.25;

#[derive(Debug, Clone, PartialEq)]
pub struct Allocator {
    pub function: String,
    pub caller: Option<String>,
    /// The part that it adds to the allocations.
    pub change: f64,
}

/// `history` has the allocated bytes of the service in which `collections` were found.
pub async fn allocator<H: History>(
    history: &H,
    measure: ValueMeaning,
    collections: &Finding,
    max_bytes: usize,
) -> Result<Option<Allocator>, H::Error> {
    let mut reader = Reader::new(history, measure, max_bytes);
    let trees = reader.sides(collections.scopes.as_ref()).await?.trees;
    let trees = trees.as_ref();
    let totals = trees.map(|tree| tree.total() as f64);
    let mut profiled = totals;
    for side in [Side::Left, Side::Right] {
        let scope = &collections.scopes[side];
        let Some(fleet) = Fleet::read(history, scope).await? else { return Ok(None) };
        profiled[side] /= fleet.load_of_all(scope).per_instance().max(1e-9);
    }
    let explanation = explain(&reader, trees, profiled, OwnCodeUse::Ignored);
    let change_of =
        |cause: &CauseStacks| (cause.values.after / explanation.scale - cause.values.before) / totals.before;
    let min_change = MIN_EXPLAINED * (collections.change / collections.shares.before.share).min(1.0);
    let largest = explanation.causes.iter().max_by(|a, b| change_of(a).total_cmp(&change_of(b)));
    let Some(cause) = largest.filter(|cause| change_of(cause) >= min_change) else { return Ok(None) };
    let Located { inner, site, .. } =
        locate(trees, std::slice::from_ref(&cause.names), explanation.scale, reader.max_bytes).remove(0);
    let function = inner.as_ref().unwrap_or(&cause.names.after).to_string();
    Ok(Some(Allocator { caller: Site::of(trees, &function, site).caller, function, change: change_of(cause) }))
}

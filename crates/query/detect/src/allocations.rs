//! Finds the function whose allocations explain more garbage collection.

use flamestore_compare::{Located, Sides};

use crate::cause_site::Site;
use crate::explain::{OwnCodeUse, explain, locate};
use crate::finding::Finding;
use crate::fleet::Fleet;
use crate::history::{History, ValueMeaning};
use crate::reader::Reader;

/// A function explains the collections if the allocations grew by this part of their relative growth.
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
    let sides = [&collections.scopes.before, &collections.scopes.after];
    let (Sides { before: left, after: right }, _) = reader.sides(sides).await?;
    let mut profiled = [left.total() as f64, right.total() as f64];
    for (profiled, scope) in profiled.iter_mut().zip(sides) {
        let Some(fleet) = Fleet::read(history, scope).await? else { return Ok(None) };
        *profiled /= fleet.load(&fleet.whole, scope.from_ms, scope.until_ms).per_instance().max(1e-9);
    }
    let trees = Sides { before: &left, after: &right };
    let explanation = explain(&reader, trees, profiled.into(), OwnCodeUse::Ignored);
    let changes = explanation
        .causes
        .iter()
        .map(|cause| (cause, (cause.values.after / explanation.scale - cause.values.before) / left.total() as f64));
    let needed = MIN_EXPLAINED * (collections.change / collections.shares.before.share).min(1.0);
    let largest = changes.max_by(|a, b| a.1.total_cmp(&b.1)).filter(|(_, change)| *change >= needed);
    let Some((cause, change)) = largest else { return Ok(None) };
    let Located { inner, site, .. } =
        locate(trees, std::slice::from_ref(&cause.names), explanation.scale, reader.max_bytes).remove(0);
    let function = inner.as_ref().unwrap_or(&cause.names.after).to_string();
    Ok(Some(Allocator { caller: Site::of(trees, &function, site).caller, function, change }))
}

//! Finds the times of the first and the last profile of a tenant.

use flamestore_contract::Answer;
use flamestore_model::{Fault, FaultId, Missing, TimeRange};
use flamestore_tasks::blocking;

use crate::read_context::ReadContext;
use crate::snapshot::ReadSnapshot;

impl ReadContext {
    /// Ignores deleted profiles and those before `from_nanos`.
    pub(crate) async fn bounds(
        &self,
        snapshot: ReadSnapshot,
        from_nanos: i64,
    ) -> Result<Answer<Option<TimeRange>>, Fault> {
        let mut completeness = snapshot.completeness();
        let heads = snapshot.heads;
        let of_heads = move || heads.iter().filter_map(|heads| heads.range_since(from_nanos)).reduce(TimeRange::span);
        let mut value = blocking(of_heads).await?;
        // For most blocks the range in `meta.json` is exact. The others are read only if they could extend the result.
        let is_exact = |block: &&std::sync::Arc<flamestore_block::Block>| {
            block.hidden().is_empty() && block.meta().range().from_nanos >= from_nanos
        };
        let (exact, others): (Vec<_>, Vec<_>) = snapshot.blocks.iter().partition(is_exact);
        value = exact.into_iter().map(|block| block.meta().range()).chain(value).reduce(TimeRange::span);
        for block in others {
            let range = block.meta().range();
            let could_be = TimeRange { from_nanos: range.from_nanos.max(from_nanos), ..range };
            if range.to_nanos < from_nanos || value.is_some_and(|known| known.covers(could_be)) {
                continue;
            }
            match block.range_since(from_nanos).await {
                Ok(found) => value = value.into_iter().chain(found).reduce(TimeRange::span),
                Err(fault) if fault.is_data_loss() => completeness.add(Missing::Block),
                Err(fault) if fault.id == FaultId::BucketFailing => completeness.add(Missing::Bucket),
                Err(fault) => return Err(fault),
            }
        }
        Ok(Answer { completeness, ..Answer::whole(value) })
    }
}

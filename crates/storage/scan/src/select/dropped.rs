//! Finds out whether a query uses a label that selected series have [lost](flamestore_model::dropped).

use flamestore_contract::{Answer, Query};
use flamestore_model::dropped::{DROPPED_LABEL, can_be_lost};
use flamestore_model::{
    Fault, LabelQuery, LabelSet, LabelsWanted, Matcher, Missing, Reads, Select, TenantId, value_of,
};

use crate::read_context::ReadContext;
use crate::snapshot::{ReadSnapshot, selected_datasets};

impl ReadContext {
    /// Reads nothing unless a selected service has lost some label.
    pub(crate) async fn dropped_labels(
        &self,
        tenant: &TenantId,
        snapshot: &ReadSnapshot,
        query: &Query,
    ) -> Result<Answer<()>, Fault> {
        let mut answer = Answer::whole(());
        let Some((used, select)) = query.used_labels().zip(query.select()) else { return Ok(answer) };
        if !has_dropped_labels(snapshot, select) {
            return Ok(answer);
        }
        let mut select = select.clone();
        select.selector.matchers.retain(|matcher| !can_be_lost(&matcher.name));
        select.selector.matchers.push(Matcher::not_equal(DROPPED_LABEL, ""));
        let names = used.names().iter().copied().chain([DROPPED_LABEL]).map(str::to_owned).collect();
        let records = LabelQuery { select, wanted: LabelsWanted::Of(names) };
        let sets = answer.add(Box::pin(self.labels(tenant, snapshot.clone(), &records)).await?);

        let has_lost = |set: &LabelSet| {
            let value = |name: &str| value_of(set, name).unwrap_or_default();
            let may_match =
                |matcher: &Matcher| !can_be_lost(&matcher.name) || matcher.matches_value(value(&matcher.name));
            used.are_lost(value(DROPPED_LABEL), |name| !value(name).is_empty(), may_match)
        };
        answer.completeness.add_if(sets.iter().any(has_lost), Missing::DroppedLabel);
        // The query itself counts the blocks.
        answer.reads = Reads { blocks: 0, cached_blocks: 0, ..answer.reads };
        Ok(answer)
    }
}

fn has_dropped_labels(snapshot: &ReadSnapshot, select: &Select) -> bool {
    selected_datasets(&snapshot.blocks, select).any(|dataset| dataset.labels.contains_key(DROPPED_LABEL))
        || snapshot.heads.iter().flat_map(|heads| heads.matching(select)).any(|(_, head)| head.has_dropped_labels())
}

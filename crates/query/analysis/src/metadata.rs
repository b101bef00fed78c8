//! Queries for label names, label values, label sets, profile types, and the size of the stored data.

use flamestore_contract::Query;
use flamestore_model::labels::{is_legacy_name, names};
use flamestore_model::{
    Fault, Label, LabelQuery, LabelSet, LabelsWanted, ProfileType, QueryCost, Select, TimeRange, requests,
};
use flamestore_plan::Session;
use serde::{Deserialize, Serialize};

use crate::caller::Caller;

impl Caller {
    /// Returns all label names, sorted. UTF-8 names are included only if the client accepts them.
    pub async fn label_names(&self, select: Select) -> Result<Vec<String>, Fault> {
        let found = self.labels(select, LabelsWanted::Names).await?.into_iter().flatten();
        let shown = found.filter(|label| self.utf8_names || is_legacy_name(&label.name));
        Ok(shown.map(|label| label.name.to_string()).collect())
    }

    /// Returns the values of a label, sorted.
    pub async fn label_values(&self, select: Select, name: &str) -> Result<Vec<String>, Fault> {
        let found = self.labels(select, LabelsWanted::Of(vec![name.to_owned()])).await?;
        Ok(found.into_iter().flatten().map(|label| label.value.to_string()).collect())
    }

    /// Returns the distinct label sets of the series, sorted. They have only the requested labels, or all labels if
    /// `asked` is empty. UTF-8 names are omitted if the client does not accept them.
    pub async fn label_sets(&self, select: Select, asked: &[String]) -> Result<Vec<LabelSet>, Fault> {
        let readable = |name: &&String| self.utf8_names || is_legacy_name(name);
        let asked: Vec<String> = asked.iter().filter(readable).cloned().collect();
        let wanted = if asked.is_empty() { LabelsWanted::All } else { LabelsWanted::Of(asked) };
        let found = self.labels(select, wanted).await?;
        Ok(if self.utf8_names { found } else { without_utf8_names(found) })
    }

    /// Returns the profile types, sorted by id.
    pub async fn profile_types(&self, select: Select) -> Result<Vec<ProfileType>, Fault> {
        let ids = self.label_values(select, names::PROFILE_TYPE).await?;
        Ok(ids.iter().filter_map(|id| ProfileType::parse(id).ok()).collect())
    }

    /// Counts of requests appear only in an answer that tells their type, or to a question that names it.
    async fn labels(&self, mut select: Select, wanted: LabelsWanted) -> Result<Vec<LabelSet>, Fault> {
        let is_type = |name: &String| [names::PROFILE_TYPE, names::PROFILE_NAME].contains(&name.as_str());
        let tells_type = match &wanted {
            LabelsWanted::Names => false,
            LabelsWanted::Of(names) => names.iter().any(is_type),
            LabelsWanted::All | LabelsWanted::AllAndPeriod => true,
        };
        if !tells_type && select.profile_type.is_none() {
            select.selector = requests::hidden_in(select.selector);
        }
        self.run(LabelQuery { select, wanted }).await
    }
}

/// Asks for the times of the first and the last profile.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct BoundsRequest {}

/// Asks for the cost of a query, and for the number of its series if `exact` is set.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CostRequest {
    pub select: Select,
    pub exact: bool,
}

pub(crate) async fn answer_bounds(session: &Session, _: BoundsRequest) -> Result<Option<TimeRange>, Fault> {
    Ok(session.read(Query::Bounds { from_nanos: i64::MIN }).await?.bounds()?.value)
}

pub(crate) async fn answer_cost(
    session: &Session,
    CostRequest { select, exact }: CostRequest,
) -> Result<(QueryCost, u64), Fault> {
    let cost = session.read(Query::Cost { select: select.clone(), exact }).await?.cost()?.value;
    let series = if exact { session.labels(LabelQuery { select, wanted: LabelsWanted::All }).await?.len() } else { 0 };
    Ok((cost, series as u64))
}

/// Removes labels with UTF-8 names. Returns the distinct sets, sorted.
fn without_utf8_names(mut sets: Vec<LabelSet>) -> Vec<LabelSet> {
    sets.iter_mut().for_each(|set| set.retain(|label: &Label| is_legacy_name(&label.name)));
    sets.retain(|set| !set.is_empty());
    sets.sort_unstable();
    sets.dedup();
    sets
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(pairs: &[(&str, &str)]) -> LabelSet {
        pairs.iter().map(|(name, value)| Label { name: (*name).into(), value: (*value).into() }).collect()
    }

    #[test]
    fn sets_that_differ_only_in_utf8_names_are_merged() {
        let found = vec![
            set(&[("a", "2"), ("k8s.pod", "x")]),
            set(&[("a", "1"), ("k8s.pod", "x")]),
            set(&[("a", "2"), ("k8s.pod", "y")]),
            set(&[("k8s.pod", "x")]),
        ];
        assert_eq!(without_utf8_names(found), [set(&[("a", "1")]), set(&[("a", "2")])]);
    }
}

//! Queries for label names, label values, label sets and profile types.

use flamestore_api::Query;
use flamestore_model::labels::{is_legacy_name, names};
use flamestore_model::{Fault, Label, LabelQuery, LabelSet, LabelsWanted, ProfileType, Select};

use crate::frontend::{Analyzer, Caller};

impl Analyzer {
    /// Returns all label names, sorted. UTF-8 names are included only if the client accepts them.
    pub async fn label_names(&self, caller: &Caller, select: Select) -> Result<Vec<String>, Fault> {
        let found = self.labels(caller, select, LabelsWanted::Names).await?.into_iter().flatten();
        let shown = found.filter(|label| caller.utf8_names || is_legacy_name(&label.name));
        Ok(shown.map(|label| label.name.to_string()).collect())
    }

    /// Returns the values of a label, sorted.
    pub async fn label_values(&self, caller: &Caller, select: Select, name: &str) -> Result<Vec<String>, Fault> {
        let found = self.labels(caller, select, LabelsWanted::Of(vec![name.to_owned()])).await?;
        Ok(found.into_iter().flatten().map(|label| label.value.to_string()).collect())
    }

    /// Returns the distinct label sets of the series, sorted. They have only the requested labels, or all labels if
    /// `asked` is empty. UTF-8 names are omitted if the client does not accept them.
    pub async fn label_sets(&self, caller: &Caller, select: Select, asked: &[String]) -> Result<Vec<LabelSet>, Fault> {
        let readable = |name: &&String| caller.utf8_names || is_legacy_name(name);
        let asked: Vec<String> = asked.iter().filter(readable).cloned().collect();
        let wanted = if asked.is_empty() { LabelsWanted::All } else { LabelsWanted::Of(asked) };
        let found = self.labels(caller, select, wanted).await?;
        Ok(if caller.utf8_names { found } else { without_utf8_names(found) })
    }

    /// Returns the profile types, sorted by id.
    pub async fn profile_types(&self, caller: &Caller, select: Select) -> Result<Vec<ProfileType>, Fault> {
        let ids = self.label_values(caller, select, names::PROFILE_TYPE).await?;
        Ok(ids.iter().filter_map(|id| ProfileType::parse(id).ok()).collect())
    }

    async fn labels(&self, caller: &Caller, select: Select, wanted: LabelsWanted) -> Result<Vec<LabelSet>, Fault> {
        Ok(self.read(caller, Query::Labels(LabelQuery { select, wanted })).await?.labels()?.value)
    }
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

//! Answers queries for labels, from `meta.json` where that is enough.

use flamestore_model::labels::names;
use flamestore_model::{Fault, Filter, Label, LabelQuery, LabelSet, LabelsWanted, Matcher, StackFilter};

use crate::layout::Table;
use crate::meta::DatasetMeta;
use crate::read::batches::{Keeps, MAX_PARALLEL_BATCHES};
use crate::read::pick::Detail;
use crate::read::pieces::Matching;
use crate::read::sums::SampleRanges;
use crate::read::{Block, hidden};

impl Block {
    /// Calls `found` with the requested labels of the series with a matching profile. Sets can be repeated. If the query
    /// selects spans or traces, a profile matches if one of its samples does.
    pub async fn labels(&self, query: &LabelQuery, mut found: impl FnMut(LabelSet) + Send) -> Result<(), Fault> {
        let filter = &Filter::new(&query.select);
        let mut unknown = Vec::new();
        for (number, dataset) in self.candidates(filter) {
            match self.labels_in_meta(dataset, query, filter) {
                Some(sets) => sets.into_iter().for_each(&mut found),
                None => unknown.push(number),
            }
        }
        let keeps = if filter.looks_at_samples() { Keeps::Profiles } else { Keeps::Series };
        for some in self.series_batches(unknown, keeps).chunks(MAX_PARALLEL_BATCHES) {
            let mut matching = self.matching_of(some, filter).await?;
            if !filter.looks_at_samples() {
                for Matching { rows, pieces, .. } in &mut matching {
                    let mut is_certain = vec![false; rows.len()];
                    for piece in pieces.iter().filter(|piece| filter.takes_some(piece.range)) {
                        is_certain[piece.row] = hidden::times(&self.hidden, rows, piece.row).is_empty();
                    }
                    pieces.retain(|piece| !is_certain[piece.row]);
                    let certain = (0..rows.len()).filter(|row| is_certain[*row]);
                    query.wanted.each(certain.map(|row| rows.labels_and_period(row)), &mut found);
                }
            }
            let detail = if filter.looks_at_samples() { Detail::Profiles } else { Detail::Samples };
            let picked = self.pick(&matching, filter, detail).await?;
            let mut sums = Vec::new();
            if filter.looks_at_samples() {
                sums = self
                    .range_sums(Table::Samples, SampleRanges::of(&matching, &picked), filter, &StackFilter::default())
                    .await?;
            }
            let mut sums = sums.into_iter();
            for (of, picked) in matching.iter().zip(&picked) {
                let series = picked.series.iter().filter(|series| {
                    !filter.looks_at_samples() || sums.by_ref().take(series.profiles).flatten().count() > 0
                });
                query.wanted.each(series.map(|series| of.rows.labels_and_period(series.row)), &mut found);
            }
        }
        Ok(())
    }

    /// Returns `None` unless all series of the dataset match, and its description has the requested labels.
    fn labels_in_meta(&self, dataset: &DatasetMeta, query: &LabelQuery, filter: &Filter<'_>) -> Option<Vec<LabelSet>> {
        let select = &query.select;
        // The dataset is a candidate, so its service matches.
        let holds_for_all = |matcher: &Matcher| {
            matcher.name == names::SERVICE_NAME
                || (!dataset.labels.contains_key(&matcher.name) && matcher.matches_value(""))
        };
        let all_match = self.hidden.is_empty()
            && filter.takes_all(dataset.range())
            && !filter.looks_at_samples()
            && select.profile_type.is_none()
            && select.selector.matchers.iter().all(holds_for_all);
        let label = |name: &str, value: &str| Label { name: name.into(), value: value.into() };
        match &query.wanted {
            LabelsWanted::Names if all_match => Some(dataset.labels.keys().map(|name| vec![label(name, "")]).collect()),
            LabelsWanted::Of(wanted) if all_match => {
                let is_wanted = |name: &str| wanted.iter().any(|wanted| wanted == name);
                let is_in_meta = |name: &String| name == names::SERVICE_NAME || name == names::PROFILE_TYPE;
                let is_in_series = |name: &String| name == names::SAMPLING_PERIOD || dataset.labels.contains_key(name);
                if wanted.iter().any(|name| !is_in_meta(name) && is_in_series(name)) {
                    return None;
                }
                let set = |profile_type: &String| {
                    let labels = [(names::PROFILE_TYPE, profile_type), (names::SERVICE_NAME, &dataset.service_name)];
                    let labels = labels.into_iter().filter(|(name, value)| is_wanted(name) && !value.is_empty());
                    labels.map(|(name, value)| label(name, value)).collect::<LabelSet>()
                };
                Some(dataset.profile_types.iter().map(set).filter(|set| !set.is_empty()).collect())
            }
            _ => None,
        }
    }
}

//! Reads the points of many services with one query. They share the pages of blocks, which a query for each service would
//! decode again.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_api::Query;
use flamestore_detect::HistoryScope;
use flamestore_flamegraph::quantity::{Quantities, QuantitySum, read_range};
use flamestore_model::labels::names;
use flamestore_model::{Fault, LabelSet, MatchOp, Matcher, Select, Selector, SeriesPoints, TimeRange, TreeQuery};
use flamestore_query::blocking;

use super::Subject;
use super::history::readable;
use crate::frontend::{Analyzer, Caller};
use crate::quantities::without_end;

/// The points from which the quantities of one subject in a range are computed.
pub struct LoadedPoints {
    from_ms: i64,
    until_ms: i64,
    series: Arc<[SeriesPoints]>,
}

impl Analyzer {
    /// Returns the points of each subject. All subjects must have the same profile type.
    pub async fn points_of(
        &self,
        caller: &Caller,
        subjects: &[&Subject],
        from_ms: i64,
        until_ms: i64,
    ) -> Result<Vec<LoadedPoints>, Fault> {
        let mut by_service: BTreeMap<String, Vec<SeriesPoints>> = BTreeMap::new();
        if let (Some(first), Some(range)) = (subjects.first(), readable(self, caller, from_ms, until_ms)) {
            let services: Vec<String> = subjects.iter().map(|subject| regex::escape(&subject.service)).collect();
            let select = Select {
                profile_type: Some(first.profile_type.clone()),
                selector: Selector::default().and(Matcher::new(
                    names::SERVICE_NAME,
                    MatchOp::Regex,
                    services.join("|"),
                )?),
                ..Select::everything(read_range(without_end(range)))
            };
            let query = Query::Points(TreeQuery { timed: true, uncached: true, ..TreeQuery::whole(select) });
            for series in self.read(caller, query).await?.points()?.value {
                let service = series.labels.get(names::SERVICE_NAME).unwrap_or_default();
                by_service.entry(service.to_owned()).or_default().push(series);
            }
        }
        let loaded = |subject: &&Subject| LoadedPoints {
            from_ms,
            until_ms,
            series: by_service.remove(&subject.service).unwrap_or_default().into(),
        };
        Ok(subjects.iter().map(loaded).collect())
    }
}

impl LoadedPoints {
    pub(super) fn cover(&self, scope: &HistoryScope) -> bool {
        let is_whole_service = scope.version.is_none() && scope.instance.is_none();
        is_whole_service && self.from_ms <= scope.from_ms && scope.until_ms <= self.until_ms
    }

    pub(super) fn label_sets(&self) -> Vec<LabelSet> {
        self.series.iter().map(|series| series.labels.iter().cloned().collect()).collect()
    }

    /// Adds a range that the points cover to an empty sum. Its end is excluded.
    pub(super) async fn quantities(&self, mut sum: QuantitySum, range: TimeRange) -> Result<Quantities, Fault> {
        let series = self.series.clone();
        blocking(move || {
            sum.check(&series)?;
            sum.add(without_end(range), &series)?;
            Ok(sum.finish())
        })
        .await?
    }
}

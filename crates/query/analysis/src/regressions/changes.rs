//! Reads the labels and the paths of both sides of a finding, to tell what has changed.

use flamestore_compare::Sides;
use flamestore_contract::Query;
use flamestore_detect::{Finding, HistoryScope};
use flamestore_model::{Fault, LabelQuery, LabelSet, LabelsWanted, TreeQuery};
use flamestore_report::regressions::ObservedChange;
use flamestore_tasks::blocking;
use flamestore_verdict::regressions::changes::{Packages, labels_to_read, listed, of_labels, sides_of};
use flamestore_verdict::regressions::details::has_function;

use super::history::StoredHistory;
use crate::confined::{containing, unless_refused};
use crate::quantities::without_end;

impl StoredHistory<'_> {
    pub(super) async fn changes(&self, found: &Finding) -> Result<Vec<ObservedChange>, Fault> {
        let Some(sides) = sides_of(found) else { return Ok(Vec::new()) };
        let mut all = unless_refused("labels of a finding", self.changed_labels(found, &sides).await)?;
        // The code of a process stays, so a step has no other libraries.
        if has_function(found) && (found.version.is_some() || found.is_restart) {
            all.extend(unless_refused("paths of a finding", self.changed_packages(found, &sides).await)?);
        }
        Ok(listed(all))
    }

    async fn changed_labels(&self, found: &Finding, sides: &Sides<HistoryScope>) -> Result<Vec<ObservedChange>, Fault> {
        let versions = if found.version.is_some() { &self.session.limits.version_labels[..] } else { &[] };
        let names = labels_to_read(&self.varying_labels, versions);
        if names.is_empty() {
            return Ok(Vec::new());
        }
        let (before, after) =
            futures::try_join!(self.series_of(&sides.before, &names), self.series_of(&sides.after, &names))?;
        Ok(of_labels(Sides { before: &before[..], after: &after[..] }, versions))
    }

    async fn series_of(&self, scope: &HistoryScope, names: &[String]) -> Result<Vec<LabelSet>, Fault> {
        self.session
            .labels(LabelQuery { select: self.whole(scope).select, wanted: LabelsWanted::Of(names.to_vec()) })
            .await
    }

    /// The baseline is read only if a path has a version. It can lack the function, so it has all stacks of the place.
    async fn changed_packages(
        &self,
        found: &Finding,
        sides: &Sides<HistoryScope>,
    ) -> Result<Vec<ObservedChange>, Fault> {
        let later = self.packages(&sides.after, &found.function, found.place()).await?;
        if later.is_empty() {
            return Ok(Vec::new());
        }
        let earlier = self.packages(&sides.before, found.place(), found.place()).await?;
        Ok(later.changes_since(&earlier))
    }

    /// Returns the packages that `place` calls in the stacks of `function`.
    async fn packages(&self, scope: &HistoryScope, function: &str, place: &str) -> Result<Packages, Fault> {
        let query = Query::Profile(containing(self.whole(scope), function)?);
        let profile = self.session.read(query).await?.profile()?.value;
        let place = place.to_owned();
        blocking(move || Packages::of(&profile.paths(&place))).await
    }

    fn whole(&self, scope: &HistoryScope) -> TreeQuery {
        self.wanted(scope).within(self.readable(scope).map(without_end))
    }
}

//! Handles `/api/v1/commits`: the link to the commits between the two sides of a comparison.

use flamestore_model::{Fault, QueryText, Select, value_of};
use flamestore_report::commits::Commits;
use flamestore_report::regressions::QueryWindow;
use flamestore_source::Repository;

use crate::caller::Caller;
use crate::lines::{GIT_REF, REPOSITORY};

struct BuildLabels {
    repository: Repository,
    git_ref: String,
}

impl Caller {
    /// Returns `None` unless the sides have one revision each, which differ and are of one repository at a known host.
    pub async fn commits(&self, before: &QueryWindow, after: &QueryWindow) -> Result<Option<Commits>, Fault> {
        let Some(before) = self.only_revision(before).await? else { return Ok(None) };
        let Some(after) = self.only_revision(after).await? else { return Ok(None) };
        let repository = after.repository.to_string();
        if before.repository.to_string() != repository || before.git_ref == after.git_ref {
            return Ok(None);
        }
        let url = after.repository.comparison(&before.git_ref, &after.git_ref, &self.limits.source_hosts);
        Ok(url.map(|url| Commits { repository, from: before.git_ref, to: after.git_ref, url }))
    }

    async fn only_revision(&self, side: &QueryWindow) -> Result<Option<BuildLabels>, Fault> {
        let Some(range) = self.limits.checked(side.from_ms, side.until_ms)? else { return Ok(None) };
        let select = Select { selector: QueryText::selector_of(&side.query)?, ..Select::everything(range) };
        let sets = self.label_sets(select, &[REPOSITORY, GIT_REF].map(str::to_owned)).await?;
        let [labels] = &sets[..] else { return Ok(None) };
        let repository = value_of(labels, REPOSITORY).and_then(Repository::parse);
        let git_ref = value_of(labels, GIT_REF).map(str::to_owned);
        Ok(repository.zip(git_ref).map(|(repository, git_ref)| BuildLabels { repository, git_ref }))
    }
}

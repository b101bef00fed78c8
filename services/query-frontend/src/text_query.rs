//! Handles `/api/v1/query`: text queries for a flame graph or a comparison.

use flamestore_flamegraph::series::Aggregation;
use flamestore_model::{Fault, ProfileType, QueryText, Question};

use crate::frontend::Frontend;
use crate::render::{Rendered, Selection};
use flamestore_analysis::frontend::Caller;
use flamestore_analysis::stacktraces::{MergeForm, MergeRequest};

impl Frontend {
    /// Runs a text query. The response has the format of `/pyroscope/render`, or of `/pyroscope/render-diff` for a
    /// comparison.
    pub async fn run_text_query(&self, caller: &Caller, selection: &Selection) -> Result<Rendered, Fault> {
        match Question::parse(&selection.query)? {
            Question::One(query) => {
                let merge = self.resolved(caller, query, selection, MergeForm::Flamegraph).await?;
                self.flamegraph_with_timeline(caller, merge, None, Aggregation::Sum).await
            }
            Question::Versus(left, right) => {
                let profile_type = self.type_of_both(caller, &left, &right, selection).await?;
                let side = |query| selection.merge_of(query, profile_type.clone(), MergeForm::Flamegraph);
                let (left, right) = (side(left), side(right));
                self.render_comparison(caller, left, right).await
            }
        }
    }

    /// Parses a query text that must not be a comparison, for response formats that do not support one.
    pub(crate) async fn single_selection(
        &self,
        caller: &Caller,
        selection: &Selection,
        form: MergeForm,
    ) -> Result<MergeRequest, Fault> {
        match Question::parse(&selection.query)? {
            Question::One(query) => self.resolved(caller, query, selection, form).await,
            Question::Versus(..) => Err(Fault::invalid("a comparison requires format=json of /api/v1/query")),
        }
    }

    /// Resolves a short type name for both sides of a comparison. If several stored types match, chooses one that both
    /// sides have. If one side has no data, chooses the type of the other side.
    async fn type_of_both(
        &self,
        caller: &Caller,
        left: &QueryText,
        right: &QueryText,
        selection: &Selection,
    ) -> Result<ProfileType, Fault> {
        let left_range = self.range_of(caller, left, selection)?;
        let right_range = self.range_of(caller, right, selection)?;
        let (of_left, of_right) = tokio::try_join!(
            self.stored_types(caller, left, left_range),
            self.stored_types(caller, right, right_range)
        )?;
        let common: Vec<ProfileType> = if of_left.is_empty() || of_right.is_empty() {
            [&of_left[..], &of_right[..]].concat()
        } else {
            of_left.iter().filter(|t| of_right.contains(t)).cloned().collect()
        };
        let (of_this, of_other) = (left.profile_type.among(&common)?, right.profile_type.among(&common)?);
        let alone = [left.profile_type.among(&of_left)?, right.profile_type.among(&of_right)?];
        let one_sided =
            !common.contains(&of_this) && alone[0] != alone[1] && !of_left.is_empty() && !of_right.is_empty();
        if of_this != of_other || one_sided {
            return Err(Fault::invalid(format!(
                "profile types must match: left is {}, right is {}; select a common type with {{__profile_type__=\"…\"}}",
                alone[0], alone[1]
            )));
        }
        Ok(of_this)
    }
}

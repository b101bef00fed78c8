//! Divides a selection by the labels that tell builds apart, and chooses the parts to read.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use flamestore_contract::Query;
use flamestore_model::frame::function_of;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, LabelSet, Labels, Matcher, TreeQuery, value_of};
use flamestore_plan::Session;
use flamestore_report::lines::UnreadVersion;
use flamestore_verdict::labels::version_label;

use super::{GIT_REF, MAX_BUILDS, REPOSITORY, ROOT_PATH};
use crate::confined::containing;

pub(super) struct ReadPlan {
    /// The labels of each part, and its query.
    pub(super) reads: Vec<(Labels, Query)>,
    /// The total of the other parts.
    pub(super) unread_total: i64,
    /// The largest of them, if only one part is read.
    pub(super) unread_versions: Vec<UnreadVersion>,
    /// The number of further parts that may have the function.
    pub(super) omitted: usize,
    /// Empty if the profiles have none.
    pub(super) version_label: String,
}

pub(super) async fn plan(
    session: &Session,
    query: TreeQuery,
    function: &str,
    only_largest: bool,
) -> Result<ReadPlan, Fault> {
    let version_labels = &session.limits.version_labels;
    let names = version_labels.iter().map(String::as_str).chain([SERVICE_NAME, REPOSITORY, GIT_REF, ROOT_PATH]);
    let names: BTreeSet<&str> = names.collect();
    let all = totals(session, query.clone(), &names).await?;
    // Reading the function to rank the parts is worthwhile only if some must be left out.
    let max_reads = if only_largest { 1 } else { MAX_BUILDS };
    let with_function = containing(query.clone(), &function_of(function)).ok().filter(|_| all.len() > max_reads);
    let has_function_totals = with_function.is_some();
    let mut ranked = Vec::from_iter(match with_function {
        Some(query) => totals(session, query, &names).await?,
        None => all.clone(),
    });
    ranked.sort_by_key(|(_, total)| Reverse(*total));
    let omitted = ranked.len().saturating_sub(MAX_BUILDS);
    ranked.truncate(MAX_BUILDS);
    let mut chosen = Vec::from_iter(ranked.iter().map(|(set, _)| set.clone()));
    let candidates: Vec<String> = version_labels.iter().filter(|name| *name != GIT_REF).cloned().collect();
    let label = version_label(&chosen, &candidates).map(|label| label.name.to_owned()).unwrap_or_default();
    let unread_versions =
        if only_largest && has_function_totals { later_versions(&ranked, &label) } else { Vec::new() };
    chosen.truncate(chosen.len() - unread_versions.len());

    let unread = all.iter().filter(|(set, _)| !chosen.contains(*set));
    let used: BTreeSet<&str> = all.keys().chain(&chosen).flatten().map(|label| &*label.name).collect();
    let read = |set: &LabelSet| {
        let labels = Labels::from_pairs(set.iter().map(|label| (&*label.name, &*label.value)));
        let mut query = query.clone();
        // With one part, the unchanged query can use the cached results of other requests.
        if all.len() > 1 {
            let matchers = used.iter().map(|name| Matcher::equal(*name, labels.get(name).unwrap_or_default()));
            query.select.selector.matchers.extend(matchers);
        }
        (labels, Query::Profile(query))
    };
    Ok(ReadPlan {
        reads: chosen.iter().map(read).collect(),
        unread_total: unread.fold(0, |sum: i64, (_, total)| sum.saturating_add(*total)),
        unread_versions,
        omitted,
        version_label: label,
    })
}

/// Returns the parts after the first one, or none unless a version selects each part alone.
fn later_versions(ranked: &[(LabelSet, i64)], label: &str) -> Vec<UnreadVersion> {
    let versions: BTreeSet<&str> = ranked.iter().filter_map(|(set, _)| value_of(set, label)).collect();
    if versions.len() < ranked.len() {
        return Vec::new();
    }
    let unread = |(set, total): &(LabelSet, i64)| {
        Some(UnreadVersion { version: value_of(set, label)?.to_owned(), total: *total })
    };
    ranked.iter().skip(1).filter_map(unread).collect()
}

/// Returns the total of each group that has samples.
async fn totals(
    session: &Session,
    profiles: TreeQuery,
    names: &BTreeSet<&str>,
) -> Result<BTreeMap<LabelSet, i64>, Fault> {
    let group_by = Some(names.iter().map(|name| (*name).to_owned()).collect());
    let query = Query::Points(TreeQuery { group_by, joins_points: true, ..profiles });
    let totals = session.fold(query, BTreeMap::<LabelSet, i64>::new(), |totals, part| {
        for series in part.points()?.value {
            let total = totals.entry(series.labels.iter().cloned().collect()).or_default();
            *total = series.points.iter().fold(*total, |sum, point| sum.saturating_add(point.total));
        }
        Ok(())
    });
    Ok(totals.await?.into_iter().filter(|(_, total)| *total != 0).collect())
}

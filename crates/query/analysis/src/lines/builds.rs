//! Divides a selection by the labels that tell builds apart, and chooses the parts to read.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use flamestore_contract::Query;
use flamestore_model::frame::without_position;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, FrameFilter, Label, LabelSet, Labels, Matcher, TreeQuery};

use super::{GIT_REF, MAX_BUILDS, REPOSITORY, ROOT_PATH};
use crate::regressions::version_label;
use crate::session::Session;
use crate::totals::TotalsRequest;

pub(super) struct ReadPlan {
    /// The labels of each part, and its query.
    pub(super) reads: Vec<(Labels, Query)>,
    /// The total of the other parts.
    pub(super) unread_total: i64,
    /// The number of other parts that may have the function.
    pub(super) omitted: usize,
    /// Empty if the profiles have none.
    pub(super) version_label: String,
}

pub(super) async fn plan(session: &Session, query: TreeQuery, function: &str) -> Result<ReadPlan, Fault> {
    let version_labels = &session.limits.version_labels;
    let names = version_labels.iter().map(String::as_str).chain([SERVICE_NAME, REPOSITORY, GIT_REF, ROOT_PATH]);
    let names: BTreeSet<&str> = names.collect();
    let all = totals(session, query.clone(), &names).await?;
    // Reading samples to rank the parts is worthwhile only if some must be left out.
    let with_function = if all.len() > MAX_BUILDS { containing(query.clone(), function) } else { None };
    let mut ranked = Vec::from_iter(match with_function {
        Some(query) => totals(session, query, &names).await?,
        None => all.clone(),
    });
    ranked.sort_by_key(|(_, total)| Reverse(*total));
    let omitted = ranked.len().saturating_sub(MAX_BUILDS);
    let chosen: Vec<LabelSet> = ranked.into_iter().take(MAX_BUILDS).map(|(set, _)| set).collect();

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
    let candidates: Vec<String> = version_labels.iter().filter(|name| *name != GIT_REF).cloned().collect();
    Ok(ReadPlan {
        reads: chosen.iter().map(read).collect(),
        unread_total: unread.fold(0, |sum: i64, (_, total)| sum.saturating_add(*total)),
        omitted,
        version_label: version_label(&chosen, &candidates).map(|(name, _)| name.to_owned()).unwrap_or_default(),
    })
}

/// Returns the total of each group that has samples.
async fn totals(
    session: &Session,
    profiles: TreeQuery,
    names: &BTreeSet<&str>,
) -> Result<BTreeMap<LabelSet, i64>, Fault> {
    let group_by = names.iter().map(|name| ((*name).to_owned(), String::new())).collect();
    let windows =
        session.totals(TotalsRequest { profiles, group_by, ends_nanos: vec![i64::MAX], max_groups: 0 }).await?;
    let set_of = |values: &[String]| {
        let pairs = names.iter().zip(values).filter(|(_, value)| !value.is_empty());
        pairs.map(|(name, value)| Label { name: (*name).into(), value: value.as_str().into() }).collect()
    };
    let groups = windows.into_iter().flatten().flatten().filter(|(_, total)| *total != 0);
    Ok(groups.map(|(group, total)| (set_of(&group), i64::try_from(total).unwrap_or(i64::MAX))).collect())
}

/// Restricts a query to the stacks with a function. Returns `None` if its filter has no room for another pattern.
fn containing(mut query: TreeQuery, function: &str) -> Option<TreeQuery> {
    let mut patterns = query.stacks.frames.patterns().clone();
    // A name can have a position before or after the function, or before the closing bracket of `(anonymous)`.
    let name = regex::escape(without_position(function).trim_end_matches(')'));
    patterns.include_regex.push(format!("(^| - |:){name}\\)*($| \\(| - |:)"));
    query.stacks.frames = FrameFilter::new(patterns).ok()?;
    Some(query)
}

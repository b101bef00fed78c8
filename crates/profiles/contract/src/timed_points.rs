//! Reads the points from which quantities are computed.

use flamestore_flamegraph::budget;
use flamestore_model::kubernetes::POD_LABELS;
use flamestore_model::labels::names::{SERVICE_NAME, SPY};
use flamestore_model::profilers::PROFILER_LABELS;
use flamestore_model::{Fault, Matcher, Missing, Select, Selector, SeriesPoints, TenantId, TreeQuery};
use futures::TryStreamExt;

use crate::read::{Answer, Query, Reader};
use crate::stream::produce;

/// Labels that describe a whole process. Programs also give their samples labels such as `namespace`, `host` and `version`.
const SHARED_LABELS: [&[&str]; 3] = [&[SERVICE_NAME, SPY, "instance"], &POD_LABELS, &PROFILER_LABELS];

/// Returns the points of a timed query, with those of its [other series](other_series).
pub async fn timed_points(
    reader: &dyn Reader,
    tenant: &TenantId,
    query: &TreeQuery,
    max_bytes: usize,
) -> Result<Answer<Vec<SeriesPoints>>, Fault> {
    let queries = Vec::from_iter([query.clone()].into_iter().chain(other_series(&query.select)).map(Query::Points));
    let mut parts = produce(|out| async move { reader.read(tenant, &queries, &out).await });
    let mut answer = Answer::whole(());
    let mut series = Vec::new();
    let mut bytes = 0;
    let mut is_of_others = false;
    while let Some(mut part) = parts.try_next().await? {
        if is_of_others {
            // Their selectors are not the caller's, so the labels that these lack do not matter.
            let missing = part.answer.completeness.iter().filter(|missing| **missing != Missing::DroppedLabel);
            part.answer.completeness = missing.cloned().collect();
        }
        is_of_others |= part.is_last;
        let Some(result) = answer.add(part.answer) else { continue };
        let more = Answer::whole(result).points()?.value;
        bytes += more.iter().map(SeriesPoints::bytes).sum::<usize>();
        budget::within(bytes, max_bytes)?;
        series.extend(more);
    }
    Ok(answer.map(|()| series))
}

/// Whether its label has one value in all series of an instance.
fn is_shared(matcher: &Matcher) -> bool {
    matcher.name.starts_with("__") || SHARED_LABELS.iter().any(|names| names.contains(&&*matcher.name))
}

/// Returns disjoint queries for the series that a selection excludes, and that may share an instance with a selected one.
///
/// A filter must change neither the interval of an instance nor the time in which it ran, although an endpoint can be
/// missing in most profiles of its process.
pub fn other_series(select: &Select) -> Vec<TreeQuery> {
    if !select.profile_ids.is_empty() {
        return Vec::new();
    }
    let (mut matchers, filters): (Vec<_>, Vec<_>) = select.selector.matchers.iter().cloned().partition(is_shared);
    let mut queries = Vec::new();
    for filter in filters {
        let selector = Selector { matchers: matchers.clone() }.and(filter.clone().negated());
        let select = Select { profile_type: select.profile_type.clone(), selector, ..Select::everything(select.range) };
        queries.push(TreeQuery { timed: true, ..TreeQuery::whole(select) });
        matchers.push(filter);
    }
    queries
}

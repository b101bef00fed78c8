//! Reads the points from which quantities are computed.

use std::collections::BTreeSet;

use flamestore_flamegraph::budget;
use flamestore_flamegraph::quantity::points_need_schedule;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, Labels, Matcher, Select, Selector, SeriesPoints, TenantId, TreeQuery};
use futures::TryStreamExt;

use crate::read::{Answer, Query, Reader};
use crate::stream::produce;

/// The label that names the target of a scrape.
const INSTANCE: &str = "instance";
/// Maximum number of values that a matcher for other series lists.
const MAX_LISTED: usize = 256;

/// Returns the points of a timed query, with those of the [other series](other_series) of its instances.
pub async fn timed_points(
    reader: &dyn Reader,
    tenant: &TenantId,
    query: &TreeQuery,
    max_bytes: usize,
) -> Result<Answer<Vec<SeriesPoints>>, Fault> {
    let mut found = Found { answer: Answer::whole(()), series: Vec::new(), bytes: 0, max_bytes };
    found.read(reader, tenant, vec![query.clone()]).await?;
    let needing = found.series.iter().filter(|series| points_need_schedule(series));
    let others = other_series(&query.select, needing.map(|series| &series.labels));
    if !others.is_empty() {
        found.read(reader, tenant, others).await?;
    }
    Ok(found.answer.map(|()| found.series))
}

struct Found {
    answer: Answer<()>,
    series: Vec<SeriesPoints>,
    bytes: usize,
    max_bytes: usize,
}

impl Found {
    async fn read(&mut self, reader: &dyn Reader, tenant: &TenantId, queries: Vec<TreeQuery>) -> Result<(), Fault> {
        let queries: Vec<Query> = queries.into_iter().map(Query::Points).collect();
        let mut parts = produce(|out| async move { reader.read(tenant, &queries, &out).await });
        while let Some(part) = parts.try_next().await? {
            let Some(result) = self.answer.add(part.answer) else { continue };
            let more = Answer::whole(result).points()?.value;
            self.bytes += more.iter().map(SeriesPoints::bytes).sum::<usize>();
            budget::within(self.bytes, self.max_bytes)?;
            self.series.extend(more);
        }
        Ok(())
    }
}

/// Whether its label has one value in all series of an instance.
fn is_shared(matcher: &Matcher) -> bool {
    matcher.name.starts_with("__") || [SERVICE_NAME, INSTANCE].contains(&&*matcher.name)
}

/// Returns whether a selection can have [other series](other_series).
pub fn can_exclude_series(select: &Select) -> bool {
    select.profile_ids.is_empty() && !select.selector.matchers.iter().all(is_shared)
}

/// A filter must not change the interval of an instance, which can decide for how long its profiles stand: an
/// endpoint can be missing in most profiles of its process. This returns disjoint queries for the series that a selection
/// excludes, and that may share an instance with one of `needing`.
pub fn other_series<'a>(select: &Select, needing: impl Iterator<Item = &'a Labels>) -> Vec<TreeQuery> {
    if !can_exclude_series(select) {
        return Vec::new();
    }
    let (mut matchers, filters): (Vec<_>, Vec<_>) = select.selector.matchers.iter().cloned().partition(is_shared);
    let needing: Vec<&Labels> = needing.collect();
    if needing.is_empty() {
        return Vec::new();
    }
    for name in [SERVICE_NAME, INSTANCE] {
        let values: BTreeSet<&str> = needing.iter().map(|labels| labels.get(name).unwrap_or_default()).collect();
        matchers.extend((values.len() <= MAX_LISTED).then(|| Matcher::any_of(name, values).ok()).flatten());
    }
    let mut queries = Vec::new();
    for filter in filters {
        let selector = Selector { matchers: matchers.clone() }.and(filter.clone().negated());
        let select = Select { profile_type: select.profile_type.clone(), selector, ..Select::everything(select.range) };
        queries.push(TreeQuery { timed: true, ..TreeQuery::whole(select) });
        matchers.push(filter);
    }
    queries
}

//! Reads the points from which the quantities of a window are computed.

use std::collections::BTreeSet;

use flamestore_flamegraph::budget;
use flamestore_flamegraph::quantity::{is_needed, near_range, needs_schedule};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, Matcher, Select, Selector, SeriesPoints, TenantId, TimeRange, TreeQuery};
use futures::TryStreamExt;

use crate::read::{Answer, Query, Reader};
use crate::stream::produce;

/// The label that names the target of a scrape.
const INSTANCE: &str = "instance";
/// Maximum number of values that a matcher for other series lists.
const MAX_LISTED: usize = 256;

/// Returns the points of a timed query that matter for a window.
///
/// Where the interval of an instance decides for how long its profiles stand, a filter must not change that interval: an
/// endpoint can be missing in most profiles of its process. So the result also has the other series of such instances.
pub async fn timed_points(
    reader: &dyn Reader,
    tenant: &TenantId,
    query: &TreeQuery,
    window: TimeRange,
    max_bytes: usize,
) -> Result<Answer<Vec<SeriesPoints>>, Fault> {
    let mut found =
        Found { answer: Answer::whole(()), series: Vec::new(), near: near_range(window), bytes: 0, max_bytes };
    found.read(reader, tenant, &[Query::Points(query.clone())]).await?;
    if query.select.profile_ids.is_empty() {
        found.read(reader, tenant, &other_series(&query.select, &found.series)).await?;
    }
    Ok(found.answer.map(|()| found.series))
}

struct Found {
    answer: Answer<()>,
    series: Vec<SeriesPoints>,
    near: TimeRange,
    bytes: usize,
    max_bytes: usize,
}

impl Found {
    async fn read(&mut self, reader: &dyn Reader, tenant: &TenantId, queries: &[Query]) -> Result<(), Fault> {
        if queries.is_empty() {
            return Ok(());
        }
        let mut parts = produce(|out| async move { reader.read(tenant, queries, &out).await });
        while let Some(part) = parts.try_next().await? {
            let Some(result) = self.answer.add(part.answer) else { continue };
            for mut series in Answer::whole(result).points()?.value {
                series.points.retain(|point| is_needed(point, self.near));
                if !series.points.is_empty() {
                    series.points.shrink_to_fit();
                    self.bytes += series.bytes();
                    self.series.push(series);
                }
            }
            budget::within(self.bytes, self.max_bytes)?;
        }
        Ok(())
    }
}

/// Returns disjoint queries for the series that a selection excludes, and whose instances may need their times.
fn other_series(select: &Select, selected: &[SeriesPoints]) -> Vec<Query> {
    // These labels have one value in all series of an instance.
    let is_shared =
        |matcher: &Matcher| matcher.name.starts_with("__") || [SERVICE_NAME, INSTANCE].contains(&&*matcher.name);
    let (mut matchers, filters): (Vec<_>, Vec<_>) = select.selector.matchers.iter().cloned().partition(is_shared);
    let needing: Vec<&SeriesPoints> =
        selected.iter().filter(|one| !filters.is_empty() && needs_schedule(one)).collect();
    if needing.is_empty() {
        return Vec::new();
    }
    for name in [SERVICE_NAME, INSTANCE] {
        let values: BTreeSet<&str> = needing.iter().map(|one| one.labels.get(name).unwrap_or_default()).collect();
        matchers.extend((values.len() <= MAX_LISTED).then(|| Matcher::any_of(name, values).ok()).flatten());
    }
    let mut queries = Vec::new();
    for filter in filters {
        let selector = Selector { matchers: matchers.clone() }.and(filter.clone().negated());
        let select = Select { profile_type: select.profile_type.clone(), selector, ..Select::everything(select.range) };
        queries.push(Query::Points(TreeQuery { timed: true, ..TreeQuery::whole(select) }));
        matchers.push(filter);
    }
    queries
}

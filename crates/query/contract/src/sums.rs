//! Queries that add profiles up over time, and their computation from the points of any reader.
//!
//! The process that has the profiles computes these sums, so that only their steps travel.

use std::sync::Arc;

use flamestore_flamegraph::quantity::{BYTES_PER_POINT, QuantityOptions, QuantitySum, read_range};
use flamestore_flamegraph::series::{Grid, SeriesOptions, SeriesSum};
use flamestore_model::{Fault, FaultId, QuantityKind, SeriesPoints, TenantId, TimeRange, TreeQuery};
use flamestore_tasks::blocking;
use futures::TryStreamExt;
use serde::{Deserialize, Serialize};

use crate::read::{Answer, QueryResult, Reader};
use crate::stream::{AnswerPart, AnswerSender, AnswerStream};
use crate::timed_points::timed_points;

/// Shorter windows are not divided, because most of their profiles are those around them.
const MIN_DIVIDED_NANOS: i64 = 300_000_000_000;

#[derive(Debug, Clone)]
pub struct SeriesQuery {
    /// The profiles that count. It is not timed, and has the labels that the options need.
    pub points: TreeQuery,
    pub grid: Grid,
    pub options: SeriesOptions,
}

#[derive(Debug, Clone)]
pub struct QuantityQuery {
    /// The profiles in and around the window. It is timed, and has all labels.
    pub points: TreeQuery,
    pub steps: QuantitySteps,
    /// Further profiles that count. A reader needs all profiles of an instance to know its intervals and gaps, so it gets
    /// those that other readers have.
    pub more: Arc<[SeriesPoints]>,
}

/// The form of a sum of quantities.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct QuantitySteps {
    /// The range that the steps divide.
    pub range: TimeRange,
    /// The part of the range that may have profiles.
    pub window: TimeRange,
    pub options: QuantityOptions,
    /// Whether the sum also plans a flame graph.
    pub has_weights: bool,
}

impl SeriesQuery {
    pub fn new(profiles: TreeQuery, grid: Grid, options: SeriesOptions) -> Self {
        // Exemplars have all labels of their series.
        let group_by = (!options.exemplars).then(|| options.group_by.clone());
        SeriesQuery { points: TreeQuery { group_by, ..profiles }, grid, options }
    }

    pub(crate) fn empty_sum(&self) -> SeriesSum {
        SeriesSum::new(self.grid, self.options.clone())
    }

    /// Computes the sum from the answer to its points. Whenever it exceeds `part_bytes`, it is sent, and a new one begins.
    /// Returns the last one.
    pub async fn sum(
        &self,
        mut points: AnswerStream<'_>,
        part_bytes: usize,
        out: &AnswerSender,
    ) -> Result<Answer<QueryResult>, Fault> {
        let (mut sum, mut merged) = (self.empty_sum(), Answer::whole(()));
        while let Some(part) = points.try_next().await? {
            let Some(result) = merged.add(part.answer) else { continue };
            let mut groups = sum.by_group(Answer::whole(result).points()?.value);
            while !groups.is_empty() {
                let is_full;
                (is_full, sum, groups) =
                    blocking(move || (sum.add_within(&mut groups, part_bytes), sum, groups)).await?;
                if is_full {
                    out.send(AnswerPart::more(QueryResult::Series(std::mem::replace(&mut sum, self.empty_sum()))))
                        .await;
                }
            }
        }
        Ok(merged.map(|()| QueryResult::Series(sum)))
    }
}

impl QuantityQuery {
    /// The time range of `profiles` is ignored.
    pub fn new(mut profiles: TreeQuery, steps: QuantitySteps) -> Self {
        profiles.select.range = read_range(steps.window);
        QuantityQuery { points: TreeQuery { timed: true, group_by: None, ..profiles }, steps, more: Arc::default() }
    }

    pub fn empty_sum(&self, max_bytes: usize) -> QuantitySum {
        let QuantitySteps { range, options, has_weights, .. } = &self.steps;
        let kind = self.points.select.profile_type.as_ref().map_or(QuantityKind::Rate, QuantityKind::of);
        let sum = QuantitySum::new(kind, *range, options.clone(), max_bytes);
        if *has_weights { sum.with_weights() } else { sum }
    }

    /// Computes the sum from the points of a reader. If they need more than `max_bytes`, the profiles are counted, and
    /// then read in as many windows as they need.
    pub async fn sum(
        &self,
        reader: &dyn Reader,
        tenant: &TenantId,
        max_bytes: usize,
    ) -> Result<Answer<QueryResult>, Fault> {
        let (mut sum, mut merged) = (self.empty_sum(max_bytes), Answer::whole(()));
        let mut windows = vec![self.steps.window];
        while let Some(window) = windows.pop() {
            let mut query = self.points.clone();
            query.select.range = query.select.range.cut(read_range(window));
            let mut found = timed_points(reader, tenant, &query, window, max_bytes).await;
            if let Ok(found) = &mut found {
                found.value.extend(self.more.iter().filter_map(|series| series.within(query.select.range)));
            }
            match found.and_then(|found| sum.check(&found.value).map(|()| found)) {
                Ok(found) => {
                    let points = merged.add(found);
                    let selector = query.select.selector;
                    sum = blocking(move || sum.add(window, &points, &selector).map(|()| sum)).await??;
                }
                Err(fault) if fault.id == FaultId::MergeTooLarge && length(window) >= MIN_DIVIDED_NANOS => {
                    let cost = merged.add(reader.cost(tenant, &query.select, true).await?);
                    let bytes = (cost.heads.profiles + cost.blocks.profiles).saturating_mul(BYTES_PER_POINT as u64);
                    windows.extend(divide(window, bytes / max_bytes.max(1) as u64 + 2).rev());
                }
                Err(fault) => return Err(fault),
            }
        }
        Ok(merged.map(|()| QueryResult::Quantities(Box::new(sum))))
    }
}

fn length(window: TimeRange) -> i64 {
    window.to_nanos.saturating_sub(window.from_nanos)
}

/// Divides a window into equal ones: `count`, or fewer if they would be too short to help.
fn divide(window: TimeRange, count: u64) -> impl DoubleEndedIterator<Item = TimeRange> {
    let count = i64::try_from(count).unwrap_or(i64::MAX).min(length(window) / (MIN_DIVIDED_NANOS / 2));
    let step = length(window) / count;
    (0..count).map(move |n| TimeRange {
        from_nanos: window.from_nanos + n * step,
        to_nanos: if n + 1 == count { window.to_nanos } else { window.from_nanos + (n + 1) * step - 1 },
    })
}

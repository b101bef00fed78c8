//! Queries that add profiles up over time, and their computation from the points of any reader.
//!
//! The process that has the profiles computes these sums, so that only their steps travel.

use std::ops::Range;
use std::sync::Arc;

use flamestore_flamegraph::quantity::{QuantityOptions, QuantitySum, read_range};
use flamestore_flamegraph::series::{Grid, SeriesOptions, SeriesSum};
use flamestore_model::{Fault, QuantityKind, SeriesPoints, TimeRange, TreeQuery};
use flamestore_tasks::blocking;
use futures::TryStreamExt;
use serde::{Deserialize, Serialize};

use crate::read::{Answer, QueryResult};
use crate::stream::{AnswerPart, AnswerSender, AnswerStream};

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
    pub share: InstanceShare,
}

/// One of several equal parts of the selected instances. The readers of all parts get the same blocks and the same further
/// profiles. Their merged sum needs [`QuantitySum::end_services`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct InstanceShare {
    pub index: u32,
    pub count: u32,
}

impl InstanceShare {
    pub const ALL: InstanceShare = InstanceShare { index: 0, count: 1 };

    /// Returns its part of a list of instances. It has neighbours, because they share pages.
    pub fn of(self, instances: usize) -> Range<usize> {
        let start = |index: u32| instances * index as usize / self.count as usize;
        start(self.index)..start(self.index + 1)
    }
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

    /// Whether the result needs only the time and the stored total of each profile.
    pub fn is_plain_sum(&self) -> bool {
        !self.options.needs_whole_profiles() && !self.points.reads_samples()
    }

    pub fn empty_sum(&self) -> SeriesSum {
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
        let mut sum = self.empty_sum();
        let mut merged = Answer::whole(());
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
        QuantityQuery {
            points: TreeQuery { timed: true, group_by: None, ..profiles },
            steps,
            more: Arc::default(),
            share: InstanceShare::ALL,
        }
    }

    pub fn empty_sum(&self, max_bytes: usize) -> QuantitySum {
        let QuantitySteps { range, options, has_weights, .. } = &self.steps;
        let kind = self.points.select.profile_type.as_ref().map_or(QuantityKind::Rate, QuantityKind::of);
        let sum = QuantitySum::new(kind, *range, options.clone(), max_bytes);
        if *has_weights { sum.with_weights() } else { sum }
    }

    /// Computes the sum from all its [points](crate::timed_points()).
    pub async fn sum(&self, series: Vec<SeriesPoints>, max_bytes: usize) -> Result<QueryResult, Fault> {
        let mut sum = self.empty_sum(max_bytes);
        let window = self.steps.window;
        let selector = self.points.select.selector.clone();
        blocking(move || sum.add(window, &series, &selector).map(|()| QueryResult::Quantities(Box::new(sum)))).await?
    }
}

//! Estimates the cost of a query for a block.

use std::collections::BTreeSet;

use flamestore_model::{Cost, Fault, Filter, Select};
use futures::future::BoxFuture;

use crate::layout::Table;
use crate::read::Block;
use crate::read::batches::Keeps;
use crate::read::pick::Detail;
use crate::read::rollup::{Joining, by_table};
use crate::read::sums::total_length;

impl Block {
    /// Estimates what a query would read. If `exact` is set, it reads (and caches) the lists of series. Otherwise it
    /// reads nothing and counts all data of each service that may match.
    pub fn cost<'a>(&'a self, select: &'a Select, exact: bool) -> BoxFuture<'a, Result<Cost, Fault>> {
        Box::pin(async move {
            let filter = &Filter::new(select);
            let mut sum = Cost::default();
            for batch in self.candidate_batches(filter, Keeps::Series) {
                let whole = |dataset: &usize| {
                    let rows = self.rows_of(*dataset);
                    let series = rows.series.count;
                    let profiles = rows.profiles.count;
                    let samples = rows.samples.count;
                    Cost { series, profiles, samples, profile_bytes: u64::MAX, ..Cost::default() }
                };
                let costs =
                    if exact { self.exact_costs(&batch, filter).await? } else { batch.iter().map(whole).collect() };
                for (dataset, mut cost) in batch.into_iter().zip(costs).filter(|(_, cost)| cost.profiles > 0) {
                    let known = self.rows_of(dataset);
                    cost.index_bytes = self.bytes_of(Table::Series, known.series.count)?;
                    cost.profile_bytes = self.bytes_of(Table::Profiles, cost.profiles)?
                        + cost.profile_bytes.min(self.bytes_of(Table::Samples, cost.samples)?);
                    for table in [Table::Stacktraces, Table::FnTree, Table::Locations, Table::Functions] {
                        cost.symbol_bytes += self.bytes_of(table, known.of(table).count)?;
                    }
                    sum += cost;
                }
            }
            sum.parts = u64::from(sum.profiles > 0);
            Ok(sum)
        })
    }

    /// Estimates the number of matching profiles from the lists of series, as if each series were even over its time.
    pub async fn estimated_profiles(&self, select: &Select) -> Result<u64, Fault> {
        let filter = &Filter::new(select);
        let mut sum = 0.0;
        for of in self.matching_of(&self.candidate_batches(filter, Keeps::Series), filter).await? {
            for piece in &of.pieces {
                sum += (piece.profile_count() as f64 * piece.range.share_in(select.range)).ceil();
            }
        }
        Ok(sum as u64)
    }

    /// Counts the matching rows of each dataset. `profile_bytes` has the bytes of the samples, or of the roll-ups that
    /// replace them.
    async fn exact_costs(&self, batch: &[usize], filter: &Filter<'_>) -> Result<Vec<Cost>, Fault> {
        let mut matching = self.matching(batch, filter).await?;
        let all = self.pick(&matching, filter, Detail::Samples).await?;
        let totals = self.roll_up(&mut matching, filter, Joining::Series).await?;
        let rest = self.pick(&matching, filter, Detail::Samples).await?;
        let mut costs = Vec::with_capacity(batch.len());
        for ((all, totals), rest) in all.iter().zip(totals).zip(rest) {
            let mut profile_bytes = self.bytes_of(Table::Samples, total_length(&rest.samples))?;
            for (table, rows) in by_table(&totals) {
                profile_bytes += self.bytes_of(table, total_length(&rows))?;
            }
            let profiles = all.series.iter().map(|series| series.profiles as u64).sum();
            let series = BTreeSet::from_iter(all.series.iter().map(|series| series.row)).len() as u64;
            let samples = total_length(&all.samples);
            costs.push(Cost { series, profiles, samples, profile_bytes, ..Cost::default() });
        }
        Ok(costs)
    }

    /// The average size of `rows` rows of a file.
    fn bytes_of(&self, table: Table, rows: u64) -> Result<u64, Fault> {
        // The rows of the datasets are consecutive.
        let all =
            self.meta.datasets.iter().rev().map(|d| d.rows.of(table).range().end).find(|end| *end > 0).unwrap_or(0);
        let size = self.meta.file(table)?.size;
        let share = u128::from(size) * u128::from(rows) / u128::from(all.max(1));
        Ok(u64::try_from(share).unwrap_or(u64::MAX).min(size))
    }
}

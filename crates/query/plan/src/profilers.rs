//! Counts work once if two profilers have stored it under the same type. See ADR 17.
//!
//! A query is first read as it is, because nearly all services have one profiler. The read also tells whether it has met several.
//! Only then does [`division`] choose the profiles that count, and the query is read again in parts.

mod decisions;
mod division;
mod probe;
pub(crate) mod shares;

use std::sync::Arc;

use flamestore_contract::{AnswerPart, AnswerSender, Query, QueryResult, produce};
use flamestore_model::marks::Mark;
use flamestore_model::{Fault, Select, Selector, TimeRange};
use futures::{StreamExt, TryStreamExt};

use crate::limits::TenantLimits;
use crate::session::{Session, of_part, with_visible_series};
pub(crate) use decisions::Decisions;
use decisions::includes;
pub use division::{CountedPart, Division};
pub(crate) use probe::Contested;

impl Session {
    /// Like [`Session::read_stored`], but counts work once.
    pub(crate) async fn read_once(
        &self,
        tenant: &TenantLimits,
        mut queries: &[Query],
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        while let [first, later @ ..] = queries {
            let known = |query: &Query| self.decisions.for_query(&tenant.id, query);
            if let Some(division) = known(first).filter(|division| !division.is_empty()) {
                Box::pin(self.read_parts(tenant, first, &division, out)).await?;
                queries = later;
                continue;
            }
            let undivided = queries.iter().take_while(|query| known(query).is_none_or(|it| it.is_empty())).count();
            let needs_probes = queries[..undivided].iter().any(|it| probe::is_needed(it) && known(it).is_none());
            let session = self.with_probes(needs_probes);
            let answered = session.read_until_two_profilers(tenant, &queries[..undivided], out).await?;
            // Each new start of a read of quantities would fetch the recent points of all its queries again.
            let is_suspect = |query: &&Query| matches!(query, Query::Quantities(_)) || session.is_contested(query);
            let suspects = queries[answered..undivided].iter().take_while(is_suspect).count();
            for alike in queries[answered..answered + suspects].chunk_by(have_same_selection) {
                Box::pin(self.read_divided(tenant, alike, out)).await?;
            }
            queries = &queries[answered + suspects..];
        }
        Ok(())
    }

    /// Passes on the answers until one may count work twice. Returns their number.
    async fn read_until_two_profilers(
        &self,
        tenant: &TenantLimits,
        queries: &[Query],
        out: &AnswerSender,
    ) -> Result<usize, Fault> {
        let mut parts = produce(|out| async move { self.read_stored(tenant, queries, &out).await });
        let mut answered = 0;
        let mut has_begun = false;
        while let Some(part) = parts.try_next().await? {
            let Some(query) = queries.get(answered) else { break };
            if !has_begun && (self.is_contested(query) || has_two_profilers(&part)) {
                return Ok(answered);
            }
            has_begun = !part.is_last && (has_begun || part.answer.value.is_some());
            if part.is_last {
                self.decisions.insert(&tenant.id, query, Arc::default());
                answered += 1;
            }
            out.send(part).await;
        }
        Ok(queries.len())
    }

    fn is_contested(&self, query: &Query) -> bool {
        self.contested.as_ref().is_some_and(|contested| contested.may_be_in(query))
    }

    /// The queries have the same selection.
    async fn read_divided(&self, tenant: &TenantLimits, queries: &[Query], out: &AnswerSender) -> Result<(), Fault> {
        let Some(select) = selection(&queries[0]) else { return self.read_stored(tenant, queries, out).await };
        let division: Division = self.division(tenant, &select).await?.into();
        let all = [CountedPart::new(&select, Selector::default(), TimeRange::ALL, false)];
        for query in queries {
            self.decisions.insert(&tenant.id, query, division.clone());
            self.read_parts(tenant, query, if division.is_empty() { &all } else { &division }, out).await?;
        }
        Ok(())
    }

    /// Only guesses keep the mark: a summary also has it for profilers beside the range.
    async fn read_parts(
        &self,
        tenant: &TenantLimits,
        query: &Query,
        parts: &[CountedPart],
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        let mut sources = Vec::new();
        for CountedPart { part, is_guess } in parts {
            let Some(query) = of_part(query, part) else { continue };
            let answers = produce(|out| async move { self.read_stored(tenant, &[query], &out).await });
            let mark_guess = move |mut found: AnswerPart| {
                if let Some(QueryResult::Quantities(sum)) = &mut found.answer.value {
                    sum.set_mark(Mark::TWO_PROFILERS, *is_guess);
                }
                found
            };
            sources.push(answers.map_ok(mark_guess).boxed());
        }
        self.add_parts(query, sources, out).await
    }

    /// Returns the parts in which a query for quantities was read. There are none if it was read whole.
    pub async fn division_of(&self, mut select: Select) -> Result<Division, Fault> {
        let [tenant] = &self.limits.tenants[..] else { return Ok(Arc::default()) };
        with_visible_series(&mut select, tenant);
        self.resolve_pseudo_labels(tenant, &mut select).await?;
        Ok(self.decisions.for_select(&tenant.id, &select).unwrap_or_default())
    }
}

/// Returns the profiles that a query adds up. `None` if it adds none, or names them by their ids.
fn selection(query: &Query) -> Option<Select> {
    Some(Select { range: summed_range(query)?, ..query.select()?.clone() })
}

fn have_same_selection(a: &Query, b: &Query) -> bool {
    selection(a).zip(selection(b)).is_some_and(|(a, b)| includes(&a, &b) && includes(&b, &a))
}

fn summed_range(query: &Query) -> Option<TimeRange> {
    let select = query.select().filter(|select| select.profile_type.is_some() && select.profile_ids.is_empty())?;
    match query {
        Query::Labels(_) | Query::Cost { .. } => None,
        Query::Tree(tree) if tree.only_loads_names => None,
        Query::Quantities(query) => Some(query.steps.window),
        _ => Some(select.range),
    }
}

fn has_two_profilers(part: &AnswerPart) -> bool {
    matches!(&part.answer.value, Some(QueryResult::Quantities(sum)) if sum.has_two_profilers())
}

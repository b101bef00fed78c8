//! Decides what is estimated if the stacks that no summary has would take long to read. The cost of each service stays exact.

use flamestore_contract::Query;
use flamestore_flamegraph::summary::FEW_SERVICES;
use flamestore_model::Fault;
use flamestore_plan::{Plan, Session, narrowed};

use super::parts::Parts;

/// Stacks with this many bytes of symbols are read in a few seconds.
const MAX_EXACT_SYMBOL_BYTES: u64 = 8 << 20;
/// The number of services whose stacks are read even so.
const LARGEST_SERVICES: usize = 32;

/// Returns whether the samples that an exact plan needs have too many symbols.
pub(super) async fn needs_estimate(session: &Session, parts: &Parts, exact: Option<&Plan>) -> Result<bool, Fault> {
    if parts.parts.len() <= FEW_SERVICES {
        return Ok(false);
    }
    let mut queries = Vec::new();
    for (service, range) in exact.map_or(vec![(None, parts.range)], |plan| plan.rest().collect()) {
        let mut select = parts.wanted.over(range).select;
        narrowed(&mut select, service);
        queries.push(Query::Cost { select, exact: false });
    }
    let mut results = session.read_all(&queries);
    let mut symbol_bytes = 0;
    for _ in &queries {
        let cost = results.next().await?.cost()?.value;
        symbol_bytes += cost.heads.symbol_bytes + cost.blocks.symbol_bytes;
    }
    Ok(symbol_bytes > MAX_EXACT_SYMBOL_BYTES)
}

/// The amount of a part, by where its frames come from.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Sources {
    pub(super) summaries: f64,
    /// The part of `summaries` from those that reach beyond the range.
    pub(super) cut_summaries: f64,
    pub(super) samples: f64,
    /// The part of `samples` that may be in wrong stacks.
    pub(super) misplaced: f64,
    /// The samples are not read, so the frames of the summaries stand for them.
    pub(super) skips_samples: bool,
}

impl Sources {
    /// The amount that the frames add up to.
    pub(super) fn of_frames(&self) -> f64 {
        self.summaries + if self.skips_samples { 0.0 } else { self.samples }
    }

    pub(super) fn estimated_share(&self) -> f64 {
        let estimated = self.cut_summaries + if self.skips_samples { self.samples } else { 0.0 };
        if estimated > 0.0 { estimated / (self.summaries + self.samples) } else { 0.0 }
    }
}

/// Skips the samples of the parts that have summaries, except of those with the largest amounts in samples.
pub(super) fn skip_small_samples(parts: &mut [Sources]) {
    let mut summarised: Vec<&mut Sources> = parts.iter_mut().filter(|part| part.summaries > 0.0).collect();
    summarised.sort_by(|a, b| b.samples.total_cmp(&a.samples));
    summarised.into_iter().skip(LARGEST_SERVICES).for_each(|part| part.skips_samples = true);
}

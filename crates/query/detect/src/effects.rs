//! Attributes work of the runtime, such as garbage collection, to the findings that cause it.
//!
//! A function that allocates more also makes the garbage collector work more. That is one finding with an *effect*, and
//! not two findings. Work of the runtime is a finding of its own only if no cause of some size began with it.

use flamestore_compare::{MIN_CAUSE, Sides};
use flamestore_flamegraph::Tree;
use flamestore_model::frame::{CodeKind, Frame, OwnCode, RuntimeWork};
use flamestore_model::senders::WarmUp;
use flamestore_report::regressions::RuntimeEffect;

use crate::finding::Finding;
use crate::function_shares::{FunctionKey, FunctionShares, values_without};
use crate::statistics::{LIKELY_SCORE, Share};
use crate::suspect::Suspect;

/// A cause with a smaller part of the cost of an effect does not explain it. A function that adds 0.1 cores explains
/// 0.4 cores of garbage collection, but not a whole one.
const MIN_CAUSE_OF_EFFECT: f64 = 0.2;
/// More JIT compilation is a finding of a deploy only if it adds this part. A new version that compiles 2 % more for an
/// hour is none.
const MIN_COMPILATION: f64 = 0.05;

pub(crate) fn is_of_runtime(function: &str) -> bool {
    Frame { name: function, ..Frame::default() }.origin(OwnCode::default()).kind == CodeKind::Runtime
}

/// Returns the share of a tree that is work of the runtime, and belongs to none of some keys. `shares` are those of the
/// tree.
pub(crate) fn runtime_share(
    tree: &Tree,
    is_runtime: &[bool],
    explained: &[FunctionKey],
    shares: &FunctionShares,
) -> Share {
    let values = values_without(tree, explained).into_iter().zip(is_runtime);
    let sum: f64 = values.filter(|(_, is_runtime)| **is_runtime).map(|(value, _)| value).sum();
    Share { value: sum / shares.total, samples: shares.samples }
}

/// Returns the part of the former cost of an instance by which the runtime's work has grown beyond the load, or 0 if
/// sampling explains that. The ratios are those of the cost of an instance, and of its unchanged stacks.
pub(crate) fn runtime_change(shares: Sides<Share>, cost_ratio: f64, load_ratio: f64) -> f64 {
    let expected = Share { value: shares.before.value * load_ratio / cost_ratio, ..shares.before };
    let change = (shares.after.value - expected.value) * cost_ratio;
    if change >= MIN_CAUSE && expected.score(shares.after, 0.0) >= LIKELY_SCORE { change } else { 0.0 }
}

/// Removes the runtime's work that is no [`RuntimeWork`], such as scheduling, if a cause explains it. The measured
/// change of that cause has it as a part.
pub(crate) fn drop_explained_runtime(suspects: &mut Vec<Suspect>) {
    let causes = suspects.iter().filter(|suspect| suspect.is_certain && !suspect.is_of_runtime());
    let largest_cause = causes.map(|cause| cause.part).fold(0.0, f64::max);
    let is_other_work = |suspect: &Suspect| suspect.has_runtime_stacks && suspect.site.work.is_none();
    suspects.retain(|suspect| !(is_other_work(suspect) && largest_cause >= MIN_CAUSE_OF_EFFECT * suspect.part));
}

/// Turns the findings about work of the runtime into effects of the first cause that began with them. The findings must
/// be sorted by cost, and stay so.
pub(crate) fn with_effects(found: Vec<Finding>) -> Vec<Finding> {
    let (of_runtime, mut causes): (Vec<_>, Vec<_>) = found.into_iter().partition(|one| one.work().is_some());
    for one in of_runtime {
        match (causes.iter_mut().find(|cause| explains(cause, &one)), one.work()) {
            (Some(cause), Some(work)) => add_effect(cause, RuntimeEffect { work, cost: one.cost }),
            _ if is_warm_up(&one) => {}
            _ => causes.push(one),
        }
    }
    causes.sort_by(|a, b| b.cost.total_cmp(&a.cost));
    causes
}

/// An effect that goes on cannot come from a cause that has ended. Any changed code can make a JIT compiler work.
fn explains(cause: &Finding, effect: &Finding) -> bool {
    cause.identity().is_of_same_change(&effect.identity())
        && (cause.cost >= MIN_CAUSE_OF_EFFECT * effect.cost || effect.work() == Some(RuntimeWork::Compilation))
        && (cause.ended_ms.is_none() || effect.ended_ms.is_some())
}

fn add_effect(cause: &mut Finding, effect: RuntimeEffect) {
    if cause.work() == Some(effect.work) {
        cause.cost += effect.cost;
    } else if let Some(known) = cause.effects.iter_mut().find(|known| known.work == effect.work) {
        known.cost += effect.cost;
    } else {
        cause.effects.push(effect);
    }
}

/// Compilers work more in young processes, and their results differ a little between processes.
fn is_warm_up(found: &Finding) -> bool {
    let is_young = WarmUp::Slow.dominates(found.scopes.after.until_ms - found.since_ms);
    let lasts = found.change >= MIN_COMPILATION && !is_young;
    found.work() == Some(RuntimeWork::Compilation) && (found.version.is_some() || found.is_restart) && !lasts
}

#[cfg(test)]
mod tests {
    use flamestore_model::time::HOUR_MS;

    use super::*;
    use crate::finding::Evidence;
    use crate::history::HistoryScope;

    fn of_runtime(work: RuntimeWork, cost: f64) -> Finding {
        Finding { evidence: Evidence::Share { work: Some(work), is_certain: true }, cost, ..Finding::default() }
    }

    #[test]
    fn a_small_cause_does_not_explain_much_garbage_collection() {
        let cause = Finding { cost: 0.1, ..Finding::default() };
        let findings = |cost| with_effects(vec![of_runtime(RuntimeWork::GarbageCollection, cost), cause.clone()]).len();
        assert_eq!([0.4, 1.0].map(findings), [1, 2]);
    }

    #[test]
    fn more_compilation_is_a_finding_only_if_it_is_large_and_lasts() {
        let findings = |change: f64, until_ms: i64| {
            let scopes = Sides::from_fn(|_| HistoryScope::all(0, until_ms));
            let version = Some("2".to_owned());
            with_effects(vec![Finding { change, scopes, version, ..of_runtime(RuntimeWork::Compilation, 1.0) }]).len()
        };
        assert_eq!([findings(0.02, HOUR_MS), findings(0.1, HOUR_MS / 4), findings(0.1, HOUR_MS)], [0, 0, 1]);
    }
}

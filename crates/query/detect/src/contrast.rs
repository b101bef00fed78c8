//! Tests the causes of the difference between two sides against the noise of the service.
//!
//! The noise of a function has four parts: sampling, its variation over time, the scatter of all other functions between the
//! same two sides, and its variation between instances. [`proposal`] makes a [`Hypothesis`] of each cause, and tests it against
//! the first three, with the help of [`scatter`]. [`instances`] tests the remaining ones against the last.

mod hypothesis;
mod instances;
mod proposal;
mod scatter;

use std::sync::Arc;

use flamestore_compare::{Explanation, Located, MAX_CALLER_SHARE, STEADIER, Sides, runtime_work};
use flamestore_flamegraph::Tree;
use flamestore_report::regressions::{InstanceCount, MeasuredChange, MeasuredRange};

use crate::cause_site::{Site, compiling};
use crate::effects::{drop_explained_runtime, runtime_change, runtime_share};
use crate::explain::{OwnCodeUse, explain, locate};
use crate::finding::{Evidence, Finding};
use crate::fleet::Fleet;
use crate::function_shares::{FunctionShares, Key};
use crate::grid::Grid;
use crate::history::{History, HistoryScope};
use crate::reader::Reader;
use crate::statistics::Share;
use crate::suspect::Suspect;
use crate::window::{Window, nearest_parts};
use hypothesis::Hypothesis;
use proposal::Proposal;

/// The relative deviation that is assumed even if none is measured.
pub(crate) const MIN_DEVIATION: f64 = 0.012;
/// If the load of an instance falls below this part, work that does not depend on load gets a larger share.
pub(crate) const LOWER_LOAD: f64 = 0.85;
/// A side with fewer samples is not compared. A service with fewer samples in an hour, such as one that uses less than
/// 2 s of CPU time at 100 Hz, is not judged.
pub(crate) const MIN_SAMPLES: f64 = 200.0;
/// Maximum number of tested causes.
const MAX_CAUSES: usize = 8;
/// No function differs by this factor between processes of equal code. A function that is slower in only some new
/// instances looks like their variation, unless its share grows by half in all of them together.
const GROSS_RATIO: f64 = 1.5;
/// A runtime that spends this much more on compiling is warming up.
const WARMING_UP: f64 = 0.01;

#[derive(Debug)]
pub(crate) struct Contrast {
    pub(crate) windows: Sides<Window>,
    pub(crate) shares: Sides<Arc<FunctionShares>>,
    pub(crate) suspects: Vec<Suspect>,
    /// The functions that were renamed or inlined, with their new names.
    pub(crate) moved: Vec<(Key, Option<Key>)>,
    /// The ratio between the sides of what the unchanged stacks cost in an instance.
    pub(crate) load_ratio: f64,
    /// The shares of the runtime's work outside of the causes.
    runtime: Sides<Share>,
}

impl Contrast {
    /// While the runtime of the second side compiles more than that of the first, the next of `warmer` replaces that side.
    pub(crate) async fn read<H: History>(
        reader: &mut Reader<'_, H>,
        grid: &Grid,
        windows: Sides<Window>,
        warmer: Vec<Window>,
    ) -> Result<Contrast, H::Error> {
        let (mut contrast, trees) = Contrast::read_sides(reader, windows, warmer).await?;
        if !contrast.has_samples() {
            return Ok(contrast);
        }
        let explanation = contrast.explain(reader, trees.as_ref(), OwnCodeUse::Ignored);
        contrast.note_moves_and_load(&explanation);
        let is_runtime = trees.as_ref().map(runtime_work);
        let proposal =
            Proposal { contrast: &contrast, grid, trees: trees.as_ref(), is_runtime: &is_runtime, explanation };
        let hypotheses = contrast.hypotheses(reader, proposal);
        let of_program = hypotheses.iter().filter(|it| !it.suspect.is_of_runtime());
        let explained = Vec::from_iter(of_program.flat_map(|it| &it.suspect.keys).copied());
        contrast.runtime =
            Sides::from_fn(|side| runtime_share(&trees[side], &is_runtime[side], &explained, &contrast.shares[side]));
        drop(trees);
        contrast.suspects = instances::confirm(reader, grid, &contrast, hypotheses).await?;
        drop_explained_runtime(&mut contrast.suspects);
        Ok(contrast)
    }

    async fn read_sides<H: History>(
        reader: &mut Reader<'_, H>,
        mut windows: Sides<Window>,
        warmer: Vec<Window>,
    ) -> Result<(Contrast, Sides<Tree>), H::Error> {
        let (mut trees, mut shares) = reader.sides([&windows.before.scope, &windows.after.scope]).await?;
        for window in warmer {
            if compiling(&trees.after) < compiling(&trees.before) + WARMING_UP {
                break;
            }
            windows.after = window;
            (trees, shares) = reader.sides([&windows.before.scope, &windows.after.scope]).await?;
        }
        Ok((
            Contrast {
                windows,
                shares,
                suspects: Vec::new(),
                moved: Vec::new(),
                load_ratio: 1.0,
                runtime: Sides::default(),
            },
            trees,
        ))
    }

    fn explain<H: History>(&self, reader: &Reader<'_, H>, trees: Sides<&Tree>, own_code: OwnCodeUse) -> Explanation {
        // Profiles may cover only a part of the time, so the costs come from the timeline.
        let profiled =
            Sides::from_fn(|side| self.shares[side].total / self.windows[side].load.per_instance().max(1e-9));
        explain(reader, trees, profiled, own_code)
    }

    fn note_moves_and_load(&mut self, explanation: &Explanation) {
        let moved = explanation.moved.iter().map(|(old, new)| (Key::total(old), new.as_deref().map(Key::total)));
        self.moved = moved.filter(|(old, _)| self.shares.before.share(&[*old]).value > 0.0).collect();
        self.load_ratio = self.load_ratio_at(explanation.scale);
    }

    /// Returns the causes that both trees support, each with its own code.
    fn hypotheses<H: History>(&self, reader: &Reader<'_, H>, mut proposal: Proposal<'_>) -> Vec<Hypothesis> {
        let trees = proposal.trees;
        let mut located = located_hypotheses(&proposal, reader.max_bytes);
        // Only a search that knows the own code can tell more requests from slower ones.
        if located.iter().any(|(_, located)| located.wraps_all_requests) {
            proposal.explanation = self.explain(reader, trees, OwnCodeUse::Followed);
            located = located_hypotheses(&proposal, reader.max_bytes);
        }
        let all = located.into_iter().map(|(hypothesis, located)| self.lead_to_own_code(hypothesis, located, trees));
        all.filter(|hypothesis| proposal.is_new_work(&hypothesis.suspect)).collect()
    }

    fn lead_to_own_code(&self, mut hypothesis: Hypothesis, located: Located, trees: Sides<&Tree>) -> Hypothesis {
        let suspect = &mut hypothesis.suspect;
        // A function that only calls the runtime more often can have other growth by chance.
        if suspect.site.work.is_none() {
            if let Some(inner) = located.inner {
                hypothesis.function = vec![Key::total(&inner)];
                suspect.function = inner;
            }
            suspect.site = Site::of(trees, &suspect.function, located.site);
        }
        if let Some(key) = self.small_caller(suspect) {
            let Sides { before, after } = self.shares_of(&[key]);
            let least_rise = after.value - before.value - before.sampling_variance(after).sqrt();
            suspect.caller_change = least_rise / (1.0 - after.value);
        }
        hypothesis
    }

    /// Returns a step that has not ended. `exposed` is the number of instances like those of the second side.
    pub(crate) fn finding(
        &self,
        fleet: &Fleet,
        suspect: &Suspect,
        since_ms: i64,
        exposed: f64,
        instances: f64,
    ) -> Finding {
        let scopes = self.windows.as_ref().map(|window| &window.scope);
        let has_versions = [scopes.before, scopes.after].iter().any(|scope| scope.version.as_deref() != Some(""));
        let without_version = |scope: &HistoryScope| HistoryScope { version: None, ..scope.clone() };
        Finding {
            function: suspect.function.to_string(),
            caller: suspect.site.caller.clone(),
            call: suspect.site.call.clone(),
            has_grown_as_whole: suspect.site.has_grown_as_whole,
            since_ms,
            shares: suspect.shares,
            change: suspect.change / suspect.affected,
            cost: self.windows.after.load.per_instance() * exposed * suspect.part,
            instances: InstanceCount {
                affected: ((exposed * suspect.affected).round() as u32).max(1),
                total: (instances.round() as u32).max(1),
            },
            scopes: scopes.map(if has_versions { HistoryScope::clone } else { without_version }),
            measured: Some(self.measured_change(fleet, suspect)),
            evidence: Evidence::Share { work: suspect.site.work, is_certain: suspect.is_certain },
            ..Finding::default()
        }
    }

    /// Divides the change of the cost of an instance that has a suspect.
    fn measured_change(&self, fleet: &Fleet, suspect: &Suspect) -> MeasuredChange {
        let parts = nearest_parts(fleet, self.windows.as_ref());
        let of_instance = parts.as_ref().map(|part| part.load.per_instance()).ratio();
        let of_all = parts.as_ref().map(|part| part.load.mean()).ratio();
        // An autoscaler spreads the same load over more instances, each of which then costs as much as before.
        let load_change = |ratio: f64| (self.load_ratio * ratio / self.cost_ratio()).ln().abs();
        let is_of_all_instances = STEADIER * load_change(of_all) < load_change(of_instance);
        let cost_ratio = if is_of_all_instances { of_all } else { of_instance };
        let load_ratio = self.load_ratio * cost_ratio / self.cost_ratio();
        let of_mean_instance = suspect.part * cost_ratio;
        let function = of_mean_instance / suspect.affected;
        let others = self.suspects.iter().filter(|other| other.function != suspect.function && !other.is_of_runtime());
        let other_functions = others.map(|other| other.part * cost_ratio).sum();
        let mut runtime = runtime_change(self.runtime, cost_ratio, load_ratio);
        if suspect.is_of_runtime() {
            runtime = (runtime - of_mean_instance).max(0.0);
        }
        let range = |Window { scope, load }: Window| MeasuredRange {
            from_ms: scope.from_ms,
            until_ms: scope.until_ms,
            instances: load.instances(),
        };
        MeasuredChange {
            ranges: Some([range(parts.before), range(parts.after)]),
            is_of_all_instances,
            ..MeasuredChange::new(cost_ratio - 1.0 - of_mean_instance + function, function, runtime, other_functions)
        }
    }

    pub(crate) fn certain_suspects(&self) -> impl Iterator<Item = &Suspect> {
        self.suspects.iter().filter(|suspect| suspect.is_certain)
    }

    fn is_of_deploy(&self) -> bool {
        self.windows.before.scope.version != self.windows.after.scope.version
    }

    /// Returns the caller of a suspect, if the first side has it and it is small enough to tell about its callees.
    fn small_caller(&self, suspect: &Suspect) -> Option<Key> {
        let key = Key::total(suspect.site.caller.as_deref()?);
        let share = self.shares.before.share(&[key]).value;
        (share > 0.0 && share < MAX_CALLER_SHARE).then_some(key)
    }

    pub(crate) fn has_samples(&self) -> bool {
        self.shares.before.samples >= MIN_SAMPLES && self.shares.after.samples >= MIN_SAMPLES
    }

    pub(crate) fn shares_of(&self, keys: &[Key]) -> Sides<Share> {
        self.shares.as_ref().map(|side| side.share(keys))
    }

    /// Returns the change of the share of some keys.
    pub(crate) fn rise(&self, keys: &[Key]) -> f64 {
        self.shares.after.share(keys).value - self.shares.before.share(keys).value
    }

    pub(crate) fn scopes(&self) -> Sides<HistoryScope> {
        self.windows.as_ref().map(|window| window.scope.clone())
    }

    /// Returns the ratio between the sides of the cost of an instance.
    pub(crate) fn cost_ratio(&self) -> f64 {
        self.windows.after.load.per_instance() / self.windows.before.load.per_instance()
    }

    /// `scale` is the ratio between the sums of the unchanged stacks.
    fn load_ratio_at(&self, scale: f64) -> f64 {
        scale * self.shares.before.total / self.shares.after.total * self.cost_ratio()
    }
}

fn located_hypotheses(proposal: &Proposal<'_>, max_bytes: usize) -> Vec<(Hypothesis, Located)> {
    let hypotheses = proposal.hypotheses();
    if hypotheses.is_empty() {
        return Vec::new();
    }
    let functions = Vec::from_iter(hypotheses.iter().map(|hypothesis| hypothesis.names.clone()));
    let located = locate(proposal.trees, &functions, proposal.explanation.scale, max_bytes);
    hypotheses.into_iter().zip(located).collect()
}

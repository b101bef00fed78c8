//! Names the causes of the difference between two sides, and tests them against the noise of the service.
//!
//! `flamestore-compare` proposes the causes. Each becomes a [`Hypothesis`], and a [`Suspect`] if its change is still
//! significant after all four kinds of noise are added up:
//!
//! | noise | measured in | module |
//! |---|---|---|
//! | sampling | the numbers of samples | [`proposal`] |
//! | variation over time | the same stacks in the grid | [`proposal`] |
//! | scatter, as between two builds | all other functions of the two sides | [`scatter`] |
//! | variation between instances | the same stacks in single instances | [`instances`] |
//!
//! So a function that goes from 5 to 7 % is a suspect in a steady service, and none if it does that every few hours, or
//! if the other functions have changed as much. [`measured`] turns a suspect into a finding.

mod hypothesis;
mod instances;
mod measured;
mod proposal;
mod scatter;
mod spread;

use std::sync::Arc;

use flamestore_compare::{Explanation, Located, MAX_CALLER_SHARE, Sides, runtime_work};
use flamestore_flamegraph::Tree;
use flamestore_model::senders::WarmUp;

use crate::cause_site::Site;
use crate::effects::{drop_explained_runtime, runtime_share};
use crate::explain::{OwnCodeUse, explain, locate};
use crate::function_shares::{FunctionKey, FunctionShares, Portion};
use crate::grid::Grid;
use crate::history::{History, HistoryScope};
use crate::profiling::profiling_nodes;
use crate::reader::{Reader, SideProfiles};
use crate::statistics::Share;
use crate::suspect::Suspect;
use crate::window::Window;
use hypothesis::Hypothesis;
pub(crate) use measured::Exposure;
use proposal::Proposal;

/// The relative deviation that is assumed even if none is measured. So with any number of samples, a handler that grows
/// by 5 % is no finding.
pub(crate) const MIN_DEVIATION: f64 = 0.012;
/// The load of an instance is lower if it falls below this part. In a canary with 80 % of the load, a job with a fixed
/// cost has a larger share, and must be no finding.
pub(crate) const LOWER_LOAD: f64 = 0.85;
/// A side with fewer samples is not compared. A service with fewer samples in an hour, such as one that uses less than
/// 2 s of CPU time at 100 Hz, is not judged.
pub(crate) const MIN_SAMPLES: f64 = 200.0;
/// Maximum number of tested causes.
const MAX_CAUSES: usize = 8;
/// No function differs by this factor between processes of equal code. A function that is slower in only some new
/// instances looks like their variation, unless its share grows by half in all of them together.
pub(crate) const GROSS_RATIO: f64 = 1.5;
/// An instance costs clearly more if its cost has grown by this part. Weaker evidence counts from this size on: the largest
/// place of a deploy that has changed all functions, a [`spread`] growth, and the work of a profiler.
pub const CLEARLY_MORE: f64 = 0.1;

#[derive(Debug)]
pub(crate) struct Contrast {
    pub(crate) windows: Sides<Window>,
    pub(crate) shares: Sides<Arc<FunctionShares>>,
    pub(crate) suspects: Vec<Suspect>,
    /// A large growth of many functions together, which may include the suspects.
    pub(crate) spread: Option<Suspect>,
    /// The functions of the first side that were renamed or inlined.
    pub(crate) moved: Vec<FunctionKey>,
    /// The ratio between the sides of what the unchanged stacks cost in an instance.
    pub(crate) load_ratio: f64,
    /// The warm-up that the new processes of a deploy need.
    pub(crate) warm_up: WarmUp,
    /// The second side has only processes that still compile their code, so its cost says nothing about the later one.
    pub(crate) is_warming_up: bool,
    /// The first side may include a slow warm-up, whose end would look like a saving at equal load.
    pub(crate) has_cold_baseline: bool,
    /// The shares of the runtime's work outside of the causes.
    runtime: Sides<Share>,
}

impl Contrast {
    pub(crate) async fn read<H: History>(
        reader: &mut Reader<'_, H>,
        grid: &Grid,
        windows: Sides<Window>,
    ) -> Result<Contrast, H::Error> {
        let profiles = reader.sides(windows.as_ref().map(|window| &window.scope)).await?;
        Contrast::of(reader, grid, windows, profiles).await
    }

    /// Like [`Contrast::read`], with the profiles of the windows.
    pub(crate) async fn of<H: History>(
        reader: &mut Reader<'_, H>,
        grid: &Grid,
        windows: Sides<Window>,
        SideProfiles { trees, shares }: SideProfiles,
    ) -> Result<Contrast, H::Error> {
        let mut contrast = Contrast {
            windows,
            shares,
            suspects: Vec::new(),
            spread: None,
            moved: Vec::new(),
            load_ratio: 1.0,
            warm_up: WarmUp::Quick,
            is_warming_up: false,
            has_cold_baseline: false,
            runtime: Sides::default(),
        };
        if !contrast.has_samples() {
            return Ok(contrast);
        }
        let explanation = contrast.explain(reader, trees.as_ref(), OwnCodeUse::Ignored);
        contrast.moved = contrast.moved_functions(&explanation);
        contrast.load_ratio = contrast.load_ratio_at(explanation.scale);
        let is_runtime = trees.as_ref().map(runtime_work);
        let proposal = Proposal {
            contrast: &contrast,
            grid,
            trees: trees.as_ref(),
            is_runtime: &is_runtime,
            is_profiling: trees.as_ref().map(profiling_nodes),
            explanation,
        };
        let spread = proposal.spread_growth();
        let hypotheses = contrast.hypotheses(reader, proposal);
        contrast.runtime = contrast.runtime_beside(&hypotheses, &trees, &is_runtime);
        // The instances are read next, and need the memory.
        drop(trees);
        contrast.suspects = instances::confirm(reader, grid, &contrast, hypotheses).await?;
        contrast.spread = spread::confirm(reader, grid, &contrast, spread).await?;
        drop_explained_runtime(&mut contrast.suspects);
        Ok(contrast)
    }

    fn explain<H: History>(&self, reader: &Reader<'_, H>, trees: Sides<&Tree>, own_code: OwnCodeUse) -> Explanation {
        // Profiles may cover only a part of the time, so the costs come from the timeline.
        let profiled =
            Sides::from_fn(|side| self.shares[side].total / self.windows[side].load.per_instance().max(1e-9));
        explain(reader, trees, profiled, own_code)
    }

    fn moved_functions(&self, explanation: &Explanation) -> Vec<FunctionKey> {
        let all = explanation.moved.iter().map(|(old_name, _)| FunctionKey::total(old_name));
        all.filter(|key| self.shares.before.share(&[*key]).value > 0.0).collect()
    }

    /// Returns the hypotheses that the trees support, each with its own code.
    fn hypotheses<H: History>(&self, reader: &Reader<'_, H>, mut proposal: Proposal<'_>) -> Vec<Hypothesis> {
        let trees = proposal.trees;
        let mut located = located_hypotheses(&proposal, reader.max_bytes);
        // A router can grow by more requests or by slower ones. Only a search that knows the own code can tell which.
        if located.iter().any(|(_, located)| located.wraps_all_requests) {
            proposal.explanation = self.explain(reader, trees, OwnCodeUse::Followed);
            located = located_hypotheses(&proposal, reader.max_bytes);
        }
        let all = located.into_iter().map(|(hypothesis, located)| self.with_own_code(hypothesis, located, trees));
        all.filter(|hypothesis| proposal.is_new_work(&hypothesis.suspect)).collect()
    }

    /// Names a hypothesis after the own function that has its change, and notes how much the caller of that has grown.
    fn with_own_code(&self, mut hypothesis: Hypothesis, located: Located, trees: Sides<&Tree>) -> Hypothesis {
        let suspect = &mut hypothesis.suspect;
        // A function that only calls the runtime more often can have other growth by chance.
        if suspect.site.work.is_none() {
            if let Some(inner) = located.inner {
                hypothesis.function_keys = vec![FunctionKey::total(&inner)];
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

    /// Returns the shares of the runtime's work outside of the stacks of the program's causes.
    fn runtime_beside(&self, all: &[Hypothesis], trees: &Sides<Tree>, is_runtime: &Sides<Vec<bool>>) -> Sides<Share> {
        let of_program = all.iter().filter(|hypothesis| !hypothesis.suspect.is_of_runtime());
        let explained = Vec::from_iter(of_program.flat_map(|hypothesis| &hypothesis.suspect.keys).copied());
        Sides::from_fn(|side| runtime_share(&trees[side], &is_runtime[side], &explained, &self.shares[side]))
    }

    /// Returns the caller of a suspect, if the first side has it and it is small enough to tell about its callees.
    fn small_caller(&self, suspect: &Suspect) -> Option<FunctionKey> {
        let key = FunctionKey::total(suspect.site.caller.as_deref()?);
        let share = self.shares.before.share(&[key]).value;
        (share > 0.0 && share < MAX_CALLER_SHARE).then_some(key)
    }

    fn is_of_deploy(&self) -> bool {
        let Sides { before, after } = &self.windows;
        before.scope.version != after.scope.version || before.span_from_ms != after.span_from_ms
    }

    pub(crate) fn certain_suspects(&self) -> impl Iterator<Item = &Suspect> {
        self.suspects.iter().filter(|suspect| suspect.is_certain)
    }

    pub(crate) fn has_samples(&self) -> bool {
        self.shares.before.samples >= MIN_SAMPLES && self.shares.after.samples >= MIN_SAMPLES
    }

    pub(crate) fn shares_of<'a>(&self, portion: impl Into<Portion<'a>>) -> Sides<Share> {
        let portion = portion.into();
        self.shares.as_ref().map(|side| side.share(portion))
    }

    /// Returns the change of the share of some keys.
    pub(crate) fn rise<'a>(&self, portion: impl Into<Portion<'a>>) -> f64 {
        let Sides { before, after } = self.shares_of(portion);
        after.value - before.value
    }

    pub(crate) fn scopes(&self) -> Sides<HistoryScope> {
        self.windows.as_ref().map(|window| window.scope.clone())
    }

    /// Returns the sums of both trees.
    fn totals(&self) -> Sides<f64> {
        self.shares.as_ref().map(|side| side.total)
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

//! The full analysis of a time range, and its result.

use flamestore_compare::Sides;
use flamestore_model::QuantityKind;
use flamestore_model::frame::{CodeKind, Frame, OwnCode, RuntimeWork};
use flamestore_model::time::{DAY_MS, HOUR_MS, MINUTE_MS};
use flamestore_report::regressions::{RuntimeEffect, ShareEstimate, Waiting};
use serde::{Deserialize, Serialize};

use crate::amounts::episodes::{Episodes, Rises};
use crate::amounts::{self, creep, locks};
use crate::contrast::{Contrast, MIN_SAMPLES, Suspect};
use crate::course::MIN_DURATION_MS;
use crate::deploys::LoadChange;
use crate::fleet::Fleet;
use crate::grid::Grid;
use crate::history::{History, HistoryScope, RateMethod, ValueMeaning};
use crate::reader::Reader;
use crate::screen::Screen;
use crate::statistics::median;
use crate::window::Windows;
use crate::{deploys, growth, steps};

/// The time that is read before a range. It has the same hour of the day before.
pub const BASELINE_MS: i64 = 26 * HOUR_MS;
/// A cause with a smaller part of the cost of an effect does not explain it.
const MIN_CAUSE_OF_EFFECT: f64 = 0.2;
/// More JIT compilation is a finding of a deploy only if it adds this part.
const MIN_COMPILATION: f64 = 0.05;
/// More JIT compilation that ends within this time is a warm-up.
pub const MAX_WARM_UP_MS: i64 = HOUR_MS / 2;
/// Times are limited to this, so that their sums do not overflow.
const MAX_TIME_MS: i64 = 1_000_000 * DAY_MS;

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Detection {
    /// The most expensive one is first.
    pub regressions: Vec<Detected>,
    /// Large changes that are too young, too short or too gradual to be regressions, and steps that load may explain.
    pub notices: Vec<Detected>,
    pub sufficiency: Sufficiency,
    /// Not all episodes were examined.
    pub has_more_episodes: bool,
    /// That of the latest deploy.
    pub load_change: Option<LoadChange>,
    /// The end of the newest data.
    pub last_data_ms: Option<i64>,
}

/// Whether the absence of regressions means something.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Sufficiency {
    Enough,
    #[default]
    NoData,
    /// There is no baseline yet.
    TooShort,
    TooFewSamples,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DetectedKind {
    /// A new version is slower.
    Deploy,
    /// A function became slower without a deploy.
    #[default]
    Step,
    /// A level keeps growing.
    Growth,
}

/// A regression. Its function and version identify it; its times can move a little between analyses.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Detected {
    pub kind: DetectedKind,
    pub function: String,
    /// The nearest own code that calls the function.
    #[serde(skip)]
    pub caller: Option<String>,
    /// Set if the function is work of the runtime, and no other cause explains that.
    #[serde(skip)]
    pub work: Option<RuntimeWork>,
    /// Work of the runtime that grew at the same time.
    #[serde(skip)]
    pub effects: Vec<RuntimeEffect>,
    /// The version that brought it, if a deploy did.
    pub version: Option<String>,
    pub previous_version: Option<String>,
    pub since_ms: i64,
    /// The time of a rollback or fix. A gap in the data ends nothing.
    pub ended_ms: Option<i64>,
    pub before: ShareEstimate,
    pub after: ShareEstimate,
    /// The relative change of the cost of an affected instance.
    pub change: f64,
    /// The additional rate or level of all affected instances.
    pub cost: f64,
    /// The growth of the level of one instance.
    pub growth_per_hour: Option<f64>,
    /// A sudden fall of the level was taken for a restart. It is not stored.
    #[serde(skip)]
    pub assumes_restart: bool,
    /// It has grown over days.
    #[serde(skip)]
    pub is_gradual: bool,
    /// Set for waiting.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting: Option<Waiting>,
    /// The function of a library that the own code calls, or the own helper in which it waits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub call: Option<String>,
    /// Empty unless it is confined to a few instances.
    #[serde(skip)]
    pub instance_names: Vec<String>,
    pub affected_instances: u32,
    pub instances: u32,
    /// The sides of a comparison that shows it.
    pub baseline: HistoryScope,
    pub regressed: HistoryScope,
}

impl Detected {
    /// Returns a step that has not ended. `exposed` is the number of instances like those of the second side.
    pub(crate) fn of(suspect: &Suspect, contrast: &Contrast, since_ms: i64, exposed: f64, instances: f64) -> Detected {
        let Sides { before, after } = &contrast.windows;
        let side = |scope: &HistoryScope| {
            let has_versions = [before, after].iter().any(|window| window.scope.version.as_deref() != Some(""));
            HistoryScope { version: scope.version.clone().filter(|_| has_versions), ..scope.clone() }
        };
        Detected {
            function: suspect.function.to_string(),
            caller: suspect.site.caller.clone(),
            call: suspect.site.call.clone(),
            work: suspect.site.work,
            since_ms,
            before: suspect.shares.before,
            after: suspect.shares.after,
            change: suspect.change / suspect.affected,
            cost: after.load.per_instance() * exposed * suspect.part,
            affected_instances: ((exposed * suspect.affected).round() as u32).max(1),
            instances: (instances.round() as u32).max(1),
            baseline: side(&before.scope),
            regressed: side(&after.scope),
            ..Detected::default()
        }
    }

    /// Returns the own code that has the change, if there is some.
    pub fn place(&self) -> &str {
        self.caller.as_ref().unwrap_or(&self.function)
    }

    /// Returns the part of its later amount that the function would have without the change.
    pub fn old_part(&self) -> f64 {
        let odds = |share: f64| share / (1.0 - share);
        match (self.waiting, self.kind) {
            (Some(waiting), _) => waiting.before / waiting.after,
            (None, DetectedKind::Growth) => self.before.share / (self.before.share + self.change),
            (None, DetectedKind::Deploy | DetectedKind::Step) => odds(self.before.share) / odds(self.after.share),
        }
    }

    /// Compilers work more in young processes, and their results differ a little between processes.
    fn is_lasting_compilation(&self) -> bool {
        self.change >= MIN_COMPILATION && self.regressed.until_ms - self.since_ms >= MAX_WARM_UP_MS
    }

    /// Returns whether a later regression is this one again: the same function, from the same old level.
    fn includes(&self, later: &Detected) -> bool {
        let is_open = self.ended_ms.is_none_or(|ended_ms| later.since_ms <= ended_ms);
        let is_further = later.before.share > (self.before.share + self.after.share) / 2.0;
        self.function == later.function && is_open && (!is_further || self.version == later.version)
    }
}

/// Returns the regressions that were in effect at some time of a range. They may have begun up to [`BASELINE_MS`] before
/// it. `max_bytes` limits the comparison of two trees.
pub async fn detect<H: History>(
    history: &H,
    measure: ValueMeaning,
    from_ms: i64,
    until_ms: i64,
    max_bytes: usize,
) -> Result<Detection, H::Error> {
    let (from_ms, until_ms) = (from_ms.clamp(0, MAX_TIME_MS), until_ms.clamp(0, MAX_TIME_MS));
    let mut fleet = None;
    if from_ms < until_ms {
        fleet = Fleet::read(history, &HistoryScope::all((from_ms - BASELINE_MS).max(0), until_ms)).await?;
    }
    // The data may fill only a small part of a long range.
    if let Some(Fleet { whole, step_ms, .. }) = &fleet
        && *step_ms > 5 * MINUTE_MS
        && 2 * (whole.until_ms - whole.from_ms) < until_ms - from_ms
    {
        fleet = Fleet::read(history, &HistoryScope::all(whole.from_ms, whole.until_ms)).await?;
    }
    let last_data_ms = fleet.as_ref().map(|fleet| fleet.whole.until_ms);
    let Some(fleet) = fleet.filter(|fleet| fleet.whole.until_ms > from_ms) else {
        return Ok(Detection { last_data_ms, ..Detection::default() });
    };
    let mut reader = Reader::new(history, measure, max_bytes);
    let Detection { regressions, notices, sufficiency, has_more_episodes, load_change, .. } =
        match (measure.quantity, measure.method) {
            (QuantityKind::Level, _) => growth::regressions(&mut reader, &fleet).await?,
            (QuantityKind::Rate, RateMethod::Shares) => of_shares(&mut reader, &fleet, from_ms).await?,
            (QuantityKind::Rate, RateMethod::Locks | RateMethod::Waits) => {
                of_waiting(&mut reader, &fleet, from_ms).await?
            }
        };
    let [regressions, notices] = [distinct(regressions), notices].map(|mut all| {
        all.retain(|one| measure.min_change == 0.0 || one.change >= measure.min_change);
        all.retain(|one| one.ended_ms.is_none_or(|ended_ms| ended_ms > from_ms));
        all.sort_by(|a, b| b.cost.total_cmp(&a.cost));
        all
    });
    let regressions = with_effects(regressions);
    let sufficiency = if regressions.is_empty() { sufficiency } else { Sufficiency::Enough };
    Ok(Detection { regressions, notices, sufficiency, has_more_episodes, load_change, last_data_ms })
}

async fn of_waiting<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    from_ms: i64,
) -> Result<Detection, H::Error> {
    let grid;
    let Rises { examined, has_more } = if reader.measure.method == RateMethod::Locks {
        Rises { examined: locks::rises(fleet, reader.measure), has_more: false }
    } else {
        grid = Grid::read(reader, fleet).await?;
        Episodes::new(fleet, &grid, reader.measure).rises(reader, from_ms, |_| false).await?
    };
    let regressions = amounts::findings(reader, fleet, examined).await?;
    let sufficiency = amounts::sufficiency(fleet);
    Ok(Detection { regressions, sufficiency, has_more_episodes: has_more, ..Detection::default() })
}

/// Returns the young and the short episodes, and a slow creep, unless they are among some regressions. Also returns whether
/// more episodes remain.
async fn notices_of_shares<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    grid: &Grid,
    from_ms: i64,
    regressions: &[Detected],
) -> Result<(Vec<Detected>, bool), H::Error> {
    let starts_near = |cell: &HistoryScope| {
        regressions.iter().any(|one| (cell.from_ms - HOUR_MS / 2..cell.until_ms + HOUR_MS / 2).contains(&one.since_ms))
    };
    let rises = Episodes::new(fleet, grid, reader.measure).rises(reader, from_ms, starts_near).await?;
    let mut found = amounts::findings(reader, fleet, rises.examined).await?;
    found.retain(|one| one.ended_ms.unwrap_or(fleet.whole.until_ms) - one.since_ms < MIN_DURATION_MS);

    let mut gradual = amounts::findings(reader, fleet, Vec::from_iter(creep::rise(fleet, grid))).await?;
    let open = || regressions.iter().filter(|one| one.ended_ms.is_none());
    gradual.retain(|one| {
        let of_place = open().filter(|other| other.place() == one.function);
        of_place.map(|other| other.cost).sum::<f64>() < one.cost / 2.0
    });
    found.extend(gradual.into_iter().map(|one| Detected { is_gradual: true, ..one }));
    Ok((found, rises.has_more))
}

async fn of_shares<H: History>(reader: &mut Reader<'_, H>, fleet: &Fleet, from_ms: i64) -> Result<Detection, H::Error> {
    // Without a deploy, only a step can be found, and none is old enough yet.
    if fleet.runs.len() < 2 && fleet.whole.until_ms - fleet.whole.from_ms < steps::MIN_AGE_MS {
        return Ok(Detection { sufficiency: Sufficiency::TooShort, ..Detection::default() });
    }
    let grid = Grid::read(reader, fleet).await?;
    let windows = Windows::new(fleet, &grid);
    let deploys = deploys::compare(reader, windows, &grid).await?;
    let mut found = deploys::regressions(reader, fleet, &grid, &deploys).await?;
    found.extend(steps::regressions(reader, windows, &grid, &deploys).await?);
    // Alerts and gates depend on the regressions, so a failed search for notices must not discard them.
    let (mut notices, has_more_episodes) =
        notices_of_shares(reader, fleet, &grid, from_ms, &found).await.unwrap_or((Vec::new(), true));
    notices.extend(found.extract_if(.., |one| is_step_of_scheduler(one)));

    let covered_ms = fleet.load(&fleet.whole, fleet.whole.from_ms, fleet.whole.until_ms).covered_ms;
    let samples = median(grid.cells.iter().map(|(_, cell)| cell.samples)).unwrap_or(0.0);
    let sufficiency = if deploys.iter().any(|deploy| deploy.contrast.has_samples()) {
        Sufficiency::Enough
    } else if covered_ms < Screen::JUDGED_HISTORY_MS as f64 {
        Sufficiency::TooShort
    } else if samples * (HOUR_MS as f64 / grid.step_ms as f64) < MIN_SAMPLES {
        Sufficiency::TooFewSamples
    } else {
        Sufficiency::Enough
    };
    let latest = deploys.last().filter(|deploy| deploy.contrast.windows.after.scope.until_ms > from_ms);
    let load_change = latest.and_then(|deploy| deploy.load_change(fleet, &found));
    Ok(Detection { regressions: found, notices, sufficiency, has_more_episodes, load_change, ..Detection::default() })
}

/// Without a deploy, the runtime's own threads change with the load, as a scheduler that wakes idle threads more often.
fn is_step_of_scheduler(found: &Detected) -> bool {
    let kind = || Frame { name: &found.function, ..Frame::default() }.origin(OwnCode::default()).kind;
    found.kind == DetectedKind::Step && found.work.is_none() && found.caller.is_none() && kind() == CodeKind::Runtime
}

/// Joins the findings of one cause. If it ended and came back with the same version, the latest time stays.
fn distinct(mut found: Vec<Detected>) -> Vec<Detected> {
    // A step at the time of a deploy is that deploy.
    found.sort_by_key(|found| found.since_ms + if found.kind == DetectedKind::Step { HOUR_MS / 2 } else { 0 });
    let mut kept: Vec<Detected> = Vec::new();
    for later in found {
        if let Some(first) = kept.iter_mut().find(|first| first.includes(&later)) {
            first.ended_ms = first.ended_ms.zip(later.ended_ms).map(|(a, b)| a.max(b));
        } else {
            kept.retain(|first| (&first.function, &first.version) != (&later.function, &later.version));
            kept.push(later);
        }
    }
    kept
}

/// Turns the findings about work of the runtime into effects of the most expensive cause that began with them. Compilation
/// alone is a finding of a deploy only if it [lasts](Detected::is_lasting_compilation). The order by cost stays.
fn with_effects(found: Vec<Detected>) -> Vec<Detected> {
    let (of_runtime, mut causes): (Vec<_>, Vec<_>) = found.into_iter().partition(|one| one.work.is_some());
    for one in of_runtime {
        let explains = |cause: &&mut Detected| {
            cause.version == one.version
                && (cause.cost >= MIN_CAUSE_OF_EFFECT * one.cost || one.work == Some(RuntimeWork::Compilation))
                && cause.since_ms.abs_diff(one.since_ms) <= HOUR_MS as u64 / 2
                && (cause.ended_ms.is_none() || one.ended_ms.is_some())
        };
        match (causes.iter_mut().find(explains), one.work) {
            (Some(cause), Some(work)) => match cause.effects.iter_mut().find(|effect| effect.work == work) {
                Some(effect) => effect.cost += one.cost,
                None if cause.work == Some(work) => cause.cost += one.cost,
                None => cause.effects.push(RuntimeEffect { work, cost: one.cost }),
            },
            (None, Some(RuntimeWork::Compilation))
                if one.kind == DetectedKind::Deploy && !one.is_lasting_compilation() => {}
            _ => causes.push(one),
        }
    }
    causes.sort_by(|a, b| b.cost.total_cmp(&a.cost));
    causes
}

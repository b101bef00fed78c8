//! The full analysis of a time range, and its result.
//!
//! | [`Method`] | for example | regressions | notices |
//! |---|---|---|---|
//! | `Shares` | CPU time | [`deploys`] and restarts, [`steps`] | uncertain suspects, episodes, a creep |
//! | `Locks` | mutex delay | [`locks`] | |
//! | `Waiting` | wall time | episodes of [`waiting`] | |
//! | `Growth` | the live heap | [`growth`] | |
//!
//! Findings of the same cause are then joined, and work of the runtime becomes an effect of its cause.

use flamestore_model::time::{DAY_MS, HOUR_MS, MINUTE_MS};
use flamestore_report::regressions::{RegressionKind, SAME_START_MS, Sufficiency};

use crate::amounts::episodes::Episodes;
use crate::amounts::{self, creep, locks, shares, waiting};
use crate::change_point::MIN_DURATION_MS;
use crate::contrast::MIN_SAMPLES;
use crate::deploys::replacements::has_turnover;
use crate::deploys::{Deploy, LoadChange, WarmUps};
use crate::effects::with_effects;
use crate::finding::{Evidence, Finding};
use crate::fleet::Fleet;
use crate::grid::Grid;
use crate::history::{History, HistoryScope, Method, ValueMeaning};
use crate::pre_check::PreCheck;
use crate::reader::Reader;
use crate::statistics::median;
use crate::window::Windows;
use crate::{deploys, growth, steps, unexplained};

/// The time that is read before a range. It has yesterday's run of a daily job, and the time before that.
pub const BASELINE_MS: i64 = 26 * HOUR_MS;
/// Times are limited to this, so that their sums do not overflow.
const MAX_TIME_MS: i64 = 1_000_000 * DAY_MS;

#[derive(Debug, Clone, PartialEq)]
pub struct Detection<E> {
    /// The most expensive one is first.
    pub regressions: Vec<Finding>,
    /// The findings that are [notices](Finding::is_notice).
    pub notices: Vec<Finding>,
    /// The steps that hold at the end of the range, and are too young to be judged. The most expensive one is first.
    pub young: Vec<Finding>,
    pub sufficiency: Sufficiency,
    /// The time for which the latest deploy or restart has run, if it still does and is no rollback.
    pub deploy_age_ms: Option<i64>,
    /// Not all episodes were examined.
    pub has_more_episodes: bool,
    /// The error that has ended the search for episodes and creeps. Alerts and gates depend on the regressions, so
    /// these stay.
    pub notices_error: Option<E>,
    /// That of the latest deploy, also if it has a finding.
    pub load_change: Option<LoadChange>,
    /// The latest deploy, and those that have raised the cost. Only counts of requests can turn them into findings.
    pub unexplained: Vec<Finding>,
}

impl<E> Detection<E> {
    pub fn of(regressions: Vec<Finding>, sufficiency: Sufficiency) -> Self {
        Detection {
            regressions,
            notices: Vec::new(),
            young: Vec::new(),
            sufficiency,
            deploy_age_ms: None,
            has_more_episodes: false,
            notices_error: None,
            load_change: None,
            unexplained: Vec::new(),
        }
    }

    /// Adds a finding to the regressions or to the notices.
    pub fn add(&mut self, found: Finding) {
        let list = if found.is_notice() { &mut self.notices } else { &mut self.regressions };
        list.push(found);
    }
}

/// Returns the findings that were in effect at some time of a range. They may have begun up to [`BASELINE_MS`] before
/// it. `max_bytes` limits the comparison of two trees.
pub async fn detect<H: History>(
    history: &H,
    measure: ValueMeaning,
    from_ms: i64,
    until_ms: i64,
    max_bytes: usize,
) -> Result<Detection<H::Error>, H::Error> {
    let from_ms = from_ms.clamp(0, MAX_TIME_MS);
    let until_ms = until_ms.clamp(0, MAX_TIME_MS);
    let Some(fleet) = read_fleet(history, from_ms, until_ms).await? else {
        return Ok(Detection::of(Vec::new(), Sufficiency::NoData));
    };
    let mut reader = Reader::new(history, measure, max_bytes);
    let mut detection = match measure.method {
        Method::Shares { .. } => of_shares(&mut reader, &fleet, from_ms).await?,
        Method::Locks => of_locks(&mut reader, &fleet).await?,
        Method::Waiting => of_waiting(&mut reader, &fleet, from_ms).await?,
        Method::Growth => growth::regressions(&mut reader, &fleet).await?,
    };
    detection.regressions = with_effects(select(joined(detection.regressions), measure.method, from_ms));
    // The last deploy of a service that has stopped gets no older, so waiting for it would not help.
    detection.deploy_age_ms.take_if(|_| until_ms - fleet.whole.until_ms > deploys::MIN_AGE_MS + fleet.profile_ms);
    detection.notices = select(detection.notices, measure.method, from_ms);
    detection.young = select(joined(detection.young), measure.method, from_ms);
    detection.young.retain(|young| !detection.regressions.iter().any(|known| is_part_of(young, known)));
    // The finding of an earlier change says nothing about the latest deploy.
    let has_unjudged_deploy = matches!(detection.sufficiency, Sufficiency::YoungDeploy | Sufficiency::IdleDeploy);
    if !detection.regressions.is_empty() && !has_unjudged_deploy {
        detection.sufficiency = Sufficiency::Enough;
    }
    Ok(detection)
}

/// Returns whether a young step only repeats an open finding, as the end of a rollout does. A finding of less than
/// half its size does not explain it.
fn is_part_of(young: &Finding, known: &Finding) -> bool {
    let starts_together = young.since_ms.abs_diff(known.since_ms) <= SAME_START_MS;
    let is_alike = is_repeated_by(known, young) || (starts_together && known.place() == young.place());
    known.ended_ms.is_none() && is_alike && known.change >= young.change / 2.0
}

/// Reads a range and its baseline. Returns `None` if the range has no data.
async fn read_fleet<H: History>(history: &H, from_ms: i64, until_ms: i64) -> Result<Option<Fleet>, H::Error> {
    if from_ms >= until_ms {
        return Ok(None);
    }
    let mut fleet = Fleet::read(history, &HistoryScope::all((from_ms - BASELINE_MS).max(0), until_ms)).await?;
    // If the data fills less than half of a long range, it is read again in finer steps.
    if let Some(Fleet { whole, step_ms, .. }) = &fleet
        && *step_ms > 5 * MINUTE_MS
        && 2 * (whole.until_ms - whole.from_ms) < until_ms - from_ms
    {
        fleet = Fleet::read(history, &HistoryScope::all(whole.from_ms, whole.until_ms)).await?;
    }
    Ok(fleet.filter(|fleet| fleet.whole.until_ms > from_ms))
}

/// Keeps the findings that are large enough and have not ended before a time, the most expensive first.
fn select(mut found: Vec<Finding>, method: Method, from_ms: i64) -> Vec<Finding> {
    if let Method::Shares { min_change } = method {
        found.retain(|one| one.change >= min_change);
    }
    found.retain(|one| one.ended_ms.is_none_or(|ended_ms| ended_ms > from_ms));
    found.sort_by(|a, b| b.cost.total_cmp(&a.cost));
    found
}

async fn of_locks<H: History>(reader: &mut Reader<'_, H>, fleet: &Fleet) -> Result<Detection<H::Error>, H::Error> {
    let rises = locks::rises(fleet, reader.measure);
    let regressions = amounts::findings(reader, fleet, rises, locks::risen_places).await?;
    Ok(Detection::of(regressions, amounts::sufficiency(fleet)))
}

async fn of_waiting<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    from_ms: i64,
) -> Result<Detection<H::Error>, H::Error> {
    let grid = Grid::read(reader, fleet).await?;
    let rises = Episodes::of_waiting(fleet, &grid, reader.measure).rises(reader, from_ms, |_| false).await?;
    let regressions = amounts::findings(reader, fleet, rises.examined, waiting::risen_places).await?;
    Ok(Detection { has_more_episodes: rises.has_more, ..Detection::of(regressions, amounts::sufficiency(fleet)) })
}

async fn of_shares<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    from_ms: i64,
) -> Result<Detection<H::Error>, H::Error> {
    // Without a deploy, only a step can be found, and none is old enough yet.
    let may_have_deploy = fleet.spans.len() > 1 || fleet.spans.iter().any(|span| has_turnover(reader.history, span));
    if !may_have_deploy && fleet.whole.until_ms - fleet.whole.from_ms < steps::MIN_AGE_MS {
        return Ok(Detection::of(Vec::new(), Sufficiency::TooShort));
    }
    let mut grid = Grid::read(reader, fleet).await?;
    let windows = Windows::new(fleet, &grid);
    let deploys = deploys::compare(reader, windows, &grid).await?;
    let sufficiency = match sufficiency_of_shares(fleet, &grid, &deploys.compared) {
        Sufficiency::Enough if deploys.has_young => Sufficiency::YoungDeploy,
        Sufficiency::Enough if deploys.running.is_some_and(|deploy| deploy.lacks_samples) => Sufficiency::IdleDeploy,
        other => other,
    };
    grid.remove_cells(|span, scope| deploys.warm_ups.dominate(span, scope));
    let mut found = deploys::regressions(reader, fleet, &grid, &deploys.compared).await?;
    let steps = steps::find(reader, windows, &grid, &deploys).await?;
    found.extend(steps.lasting);
    let deploy_age_ms = deploys.running.map(|deploy| deploy.age_ms);
    let mut detection = Detection { young: steps.young, deploy_age_ms, ..Detection::of(Vec::new(), sufficiency) };
    match episodes_and_creeps(reader, fleet, &grid, &deploys.warm_ups, from_ms, &found).await {
        Ok(notices) => {
            detection.notices = notices.found;
            detection.has_more_episodes = notices.has_more_episodes;
        }
        Err(error) => detection.notices_error = Some(error),
    }
    detection.notices.extend(joined(found.extract_if(.., |one| one.is_notice()).collect()));
    let latest = deploys.compared.last().filter(|deploy| deploy.contrast.windows.after.scope.until_ms > from_ms);
    detection.load_change = latest.and_then(|deploy| deploy.load_change(fleet));
    Ok(Detection { regressions: found, unexplained: unexplained::deploys(fleet, &deploys.compared), ..detection })
}

fn sufficiency_of_shares(fleet: &Fleet, grid: &Grid, deploys: &[Deploy]) -> Sufficiency {
    let covered_ms = fleet.whole_load().covered_ms;
    let samples_of_cell = median(grid.cells.iter().map(|cell| cell.shares.samples)).unwrap_or(0.0);
    let has_samples = |deploy: &Deploy| deploy.contrast.has_samples();
    // A lack of samples comes before a lack of time, because waiting does not help against it.
    if deploys.last().is_some_and(has_samples) {
        Sufficiency::Enough
    } else if samples_of_cell * (HOUR_MS as f64 / grid.step_ms as f64) < MIN_SAMPLES {
        Sufficiency::TooFewSamples
    } else if covered_ms < PreCheck::JUDGED_HISTORY_MS as f64 && !deploys.iter().any(has_samples) {
        Sufficiency::TooShort
    } else {
        Sufficiency::Enough
    }
}

struct Notices {
    found: Vec<Finding>,
    has_more_episodes: bool,
}

/// Returns the episodes that are too young or too short for a step, and a slow creep, unless they are among some known
/// findings.
async fn episodes_and_creeps<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    grid: &Grid,
    warm_ups: &WarmUps,
    from_ms: i64,
    known: &[Finding],
) -> Result<Notices, H::Error> {
    let is_known = |cell: &HistoryScope| known.iter().any(|one| starts_near(one, cell));
    let mut rises = Episodes::of_shares(fleet, grid).rises(reader, from_ms, is_known).await?;
    // A share that rises with a deploy is left to the comparison of versions.
    rises.examined.retain(|rise| !rise.is_deploy() && !warm_ups.may_include(rise.since_ms));
    let mut found = amounts::findings(reader, fleet, rises.examined, shares::risen_places).await?;
    found.retain(|one| one.ended_ms.unwrap_or(fleet.whole.until_ms) - one.since_ms < MIN_DURATION_MS);

    let slow_rise = Vec::from_iter(creep::rise(fleet, grid));
    for one in amounts::findings(reader, fleet, slow_rise, shares::risen_places).await? {
        if is_mostly_unknown(&one, known) {
            found.push(Finding { evidence: Evidence::Creep, ..one });
        }
    }
    Ok(Notices { found, has_more_episodes: rises.has_more })
}

fn starts_near(finding: &Finding, cell: &HistoryScope) -> bool {
    (cell.from_ms - HOUR_MS / 2..cell.until_ms + HOUR_MS / 2).contains(&finding.since_ms)
}

/// Returns whether the open findings of the same place have less than half of the cost of a creep.
fn is_mostly_unknown(creep: &Finding, known: &[Finding]) -> bool {
    let its_steps = known.iter().filter(|other| other.ended_ms.is_none() && other.place() == creep.function);
    its_steps.map(|other| other.cost).sum::<f64>() < creep.cost / 2.0
}

/// Joins the findings of one cause. If it ended and came back with the same version, the latest time stays. Steps on top of
/// each other all stay, because only the caller knows which of them are worth an alert.
fn joined(mut found: Vec<Finding>) -> Vec<Finding> {
    // A step up to half an hour before a deploy is that deploy, so it sorts after it.
    found.sort_by_key(|found| found.since_ms + if found.kind() == RegressionKind::Change { HOUR_MS / 2 } else { 0 });
    let mut kept: Vec<Finding> = Vec::new();
    for later in found {
        if let Some(first) = kept.iter_mut().find(|first| is_repeated_by(first, &later)) {
            first.ended_ms = first.ended_ms.zip(later.ended_ms).map(|(a, b)| a.max(b));
        } else {
            kept.retain(|first| !is_replaced_by(first, &later));
            kept.push(later);
        }
    }
    kept
}

/// Returns whether a later finding is the first one again. It is not if it raises the function further, and has another version,
/// another time or a larger size.
fn is_repeated_by(first: &Finding, later: &Finding) -> bool {
    let is_step = matches!(later.evidence, Evidence::Share { .. });
    let is_larger = later.change > first.change;
    let first = first.identity();
    let later = later.identity();
    let is_own_step = is_step && (later.is_step_on_top_of(&first) || (later.raises_further(&first) && is_larger));
    let is_own_deploy = later.raises_further(&first) && first.version != later.version;
    first.is_continued_by(&later) && !is_own_step && !is_own_deploy
}

/// Returns whether a new finding is the return of an ended one, or the larger part of the same step.
fn is_replaced_by(first: &Finding, later: &Finding) -> bool {
    let first = first.identity();
    let later = later.identity();
    (first.function, first.version) == (later.function, later.version)
        && (!first.is_continued_by(&later) || first.is_of_same_change(&later))
}

#[cfg(test)]
mod tests {
    use flamestore_compare::Sides;

    use super::*;
    use crate::ShareEstimate;

    fn step(hour: i64, before: f64, after: f64) -> Finding {
        Finding {
            since_ms: hour * HOUR_MS,
            shares: Sides { before, after }.map(|share| ShareEstimate { share, error: 0.0 }),
            change: (after - before) / (1.0 - after),
            ..Finding::default()
        }
    }

    #[test]
    fn a_further_step_at_another_time_is_a_finding_of_any_size() {
        let first = step(1, 0.1, 0.3);
        let ended = Finding { ended_ms: Some(10 * HOUR_MS), ..step(5, 0.3, 0.6) };
        for further in [step(5, 0.3, 0.32), step(5, 0.3, 0.6), ended] {
            let both = [first.clone(), further];
            assert_eq!(joined(both.to_vec()), both);
        }
    }

    #[test]
    fn the_parts_and_repetitions_of_one_step_are_one_finding() {
        let large = step(1, 0.1, 0.3);
        assert_eq!(joined(vec![step(1, 0.05, 0.1), large.clone()]), std::slice::from_ref(&large));
        for repetition in [step(1, 0.3, 0.4), step(5, 0.1, 0.3)] {
            assert_eq!(joined(vec![large.clone(), repetition]), std::slice::from_ref(&large));
        }
    }

    #[test]
    fn a_small_cause_does_not_hide_a_large_young_step_in_its_place() {
        let cause = |function: &str, minute: i64, change: f64| Finding {
            function: function.to_owned(),
            caller: Some("cart".to_owned()),
            since_ms: minute * MINUTE_MS,
            change,
            ..Finding::default()
        };
        for function in ["encode", "query"] {
            let young = cause(function, 20, 0.5);
            assert_eq!([0.02, 0.3].map(|change| is_part_of(&young, &cause("encode", 0, change))), [false, true]);
        }
    }
}

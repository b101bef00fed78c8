//! Turns leaks into findings: one for each function, however many processes have it.
//!
//! | fact | comes from |
//! |---|---|
//! | size and instances | the latest process with the leak |
//! | start and version | the earliest one. If it leaks from its start, the processes before it decide |
//! | end | a rollback, or a later process without the leak |
//!
//! A restart frees the memory and ends nothing. If versions 2 and 3 leak and 1 and 4 do not, the finding names 2, and
//! ends with the last process of 3.
//!
//! Two kinds of leaks give no finding:
//!
//! - The leak is a *part* of another finding. A *common caller* is a function whose callees leak together, and its
//!   parts are the functions whose growth counts as its own.
//! - The leak follows the load: the levels of the whole service show that its function gives the memory back.
//!
//! A *span* is a time in which one version ran without a break.

use std::collections::BTreeSet;

use flamestore_compare::Sides;
use flamestore_model::time::HOUR_MS;
use flamestore_report::INTERVAL_SCORE;
use flamestore_report::regressions::InstanceCount;

use crate::ShareEstimate;
use crate::Sufficiency;
use crate::deploys::start_of;
use crate::detection::Detection;
use crate::extent::{AffectedInstances, extent};
use crate::finding::{Evidence, Finding, LeakEvidence};
use crate::fleet::{Fleet, VersionSpan};
use crate::function_shares::FunctionKey;
use crate::history::{History, HistoryScope};
use crate::leaks::{self, Leak, LeakInProcess, LeakReading, Process, leaks_of};
use crate::levels::GaugeReadings;
use crate::lives::{Criteria, Instance, MIN_LIFE_MS, Ranker};
use crate::old_generation::UNCONFIRMED;
use crate::onset::{Onset, onset};
use crate::reader::Reader;

/// Maximum number of earlier processes through which a leak is followed.
const MAX_TRACED: usize = 8;

enum Start {
    At(i64),
    /// The index of the first span that has the leak.
    WithSpan(usize),
}

pub(crate) async fn regressions<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
) -> Result<Detection<H::Error>, H::Error> {
    let ranker = Ranker { history: reader.history, measure: reader.measure, fleet, criteria: Criteria::FINDING };
    let ranked = ranker.rank().await?;
    let mut processes: Vec<Process> = Vec::new();
    for life in ranker.choose(&ranked).await? {
        let levels = life.levels(ranker.history, None, &life.scope).await?;
        processes.extend(leaks::search(&ranker, life, levels).await?.map(|searched| searched.process));
    }
    let functions = BTreeSet::from_iter(processes.iter().flat_map(|it| &it.leaks).map(|leak| &leak.function));
    let is_caller = |function: &String| processes.iter().any(|it| it.common_caller.as_ref() == Some(function));
    // The common callers come first, so that their parts give no further findings.
    let (callers, others): (Vec<&String>, Vec<&String>) = functions.into_iter().partition(|it| is_caller(it));
    let mut found: Vec<Finding> = Vec::new();
    for function in callers.into_iter().chain(others) {
        let mut leaks = leaks_of(&processes, function);
        if !is_caller(function) {
            leaks.retain(|one| !found.iter().any(|caller| is_part_of(one.leak, caller, &processes)));
        }
        drop_those_of_load(ranker.history, fleet, &mut leaks).await?;
        found.extend(finding(reader, &ranker, &ranked, &processes, &leaks).await?);
    }
    let sufficiency = if processes.is_empty() { Sufficiency::TooShort } else { Sufficiency::Enough };
    let notices = found.extract_if(.., |one| one.is_notice()).collect();
    Ok(Detection { notices, ..Detection::of(found, sufficiency) })
}

/// Returns the finding of the leaks of one function, which are sorted by the start of their processes.
async fn finding<H: History>(
    reader: &mut Reader<'_, H>,
    ranker: &Ranker<'_, H>,
    ranked: &[Instance],
    processes: &[Process],
    leaks: &[LeakInProcess<'_>],
) -> Result<Option<Finding>, H::Error> {
    let fleet = ranker.fleet;
    let Some(&earliest) = leaks.first() else { return Ok(None) };
    let latest = leaks.iter().max_by_key(|one| (one.process.life.scope.until_ms, one.leak.ramp.growth() as i64));
    let latest = *latest.unwrap_or(&earliest);
    let affected = extent(ranker.history, ranked, latest).await?;
    let mut finding = describe(reader, fleet, latest, affected).await?;
    if may_be_garbage(leaks) {
        finding.notice_reason = Some(UNCONFIRMED.to_owned());
    }
    match start_of_leak(ranker, earliest).await? {
        Start::At(time_ms) => finding.since_ms = time_ms,
        Start::WithSpan(span) => attribute_to_span(reader, fleet, &fleet.spans[span], &mut finding).await?,
    }
    let last_span = &fleet.spans[latest.process.life.span];
    if finding.version.is_some() && is_rolled_back(fleet, &fleet.spans[earliest.process.life.span], last_span) {
        finding.ended_ms = Some(last_span.until_ms);
    } else if fleet.continues_after(latest.process.life.scope.until_ms) {
        finding.ended_ms = time_of_fix(ranker.history, processes, latest).await?;
    }
    Ok(Some(finding))
}

/// Returns whether the growth of a function may only be dead objects in all its processes. It is taken for more if one of
/// them has ended, and a later one of its version grows alike: a JVM that runs out of memory can show no collection.
fn may_be_garbage(leaks: &[LeakInProcess<'_>]) -> bool {
    let is_unconfirmed = |one: &LeakInProcess<'_>| {
        one.process.life.collections.as_ref().is_some_and(|collections| !collections.confirm(&one.leak.ramp))
    };
    let lives = || leaks.iter().map(|one| &one.process.life);
    let is_repeated =
        lives().any(|life| lives().any(|later| later.span == life.span && later.scope.from_ms >= life.scope.until_ms));
    leaks.iter().all(is_unconfirmed) && !is_repeated
}

/// Returns whether the finding of a common caller already covers a leak. One process can show the leak at that caller,
/// and another one at a callee. A leak that grows by more than twice the cost of the finding is not covered.
fn is_part_of(leak: &Leak, caller: &Finding, processes: &[Process]) -> bool {
    let mut with_caller = processes.iter().filter(|it| it.common_caller.as_ref() == Some(&caller.function));
    leak.ramp.growth() <= 2.0 * caller.cost && with_caller.any(|process| process.parts.contains(&leak.function))
}

/// Drops the leaks whose memory the whole service gives back. This is tested only if one of their processes missed more
/// than an hour of the time, because such a process may have seen the load rise but not fall.
async fn drop_those_of_load<H: History>(
    history: &H,
    fleet: &Fleet,
    leaks: &mut Vec<LeakInProcess<'_>>,
) -> Result<(), H::Error> {
    let whole = HistoryScope::all(fleet.whole.from_ms, fleet.whole.until_ms);
    let brief = leaks.iter().find(|one| one.process.life.scope.length() + HOUR_MS < whole.length());
    if let Some(&LeakInProcess { process, .. }) = brief {
        let service = GaugeReadings::read(history, process.common_caller.as_deref(), fleet, &whole).await?;
        leaks.retain(|one| !one.leak.is_given_back(&service));
    }
    Ok(())
}

/// Returns whether only versions from before the first span with a leak follow the last one.
fn is_rolled_back(fleet: &Fleet, first: &VersionSpan, last: &VersionSpan) -> bool {
    let mut later = fleet.spans.iter().filter(|span| span.until_ms > last.until_ms);
    fleet.continues_after(last.until_ms) && later.all(|span| fleet.is_rollback(span, first))
}

/// Returns the end of the last process with a leak, if a later one lacks it. A young process can have a leak that is
/// still too small to be found in it.
async fn time_of_fix<H: History>(
    history: &H,
    processes: &[Process],
    LeakInProcess { process: last, leak }: LeakInProcess<'_>,
) -> Result<Option<i64>, H::Error> {
    let mut until_ms = last.life.scope.until_ms;
    for Process { life, .. } in processes {
        // During a rollout, a later process starts before the last one ends.
        if life.scope.from_ms + HOUR_MS >= until_ms && life.scope.until_ms > until_ms {
            match onset(history, last.common_caller.as_deref(), life, leak, life.scope.until_ms).await? {
                Some(Onset::Absent) => return Ok(Some(until_ms)),
                Some(_) => until_ms = life.scope.until_ms,
                None => {}
            }
        }
    }
    Ok(None)
}

/// Finds the start of a leak from the earliest process in which it was found.
async fn start_of_leak<H: History>(ranker: &Ranker<'_, H>, earliest: LeakInProcess<'_>) -> Result<Start, H::Error> {
    let LeakInProcess { process, leak } = earliest;
    let ramp_ms = leak.ramp.start_ms as i64;
    match onset(ranker.history, process.common_caller.as_deref(), &process.life, leak, ramp_ms).await? {
        Some(Onset::At(time_ms)) => Ok(Start::At(time_ms)),
        Some(Onset::Absent) | None if leak.ramp.first_cell > 1 => Ok(Start::At(ramp_ms)),
        _ => start_in_earlier_processes(ranker, earliest).await,
    }
}

/// Goes back from a process that leaks from its start, until one of its predecessors lacks the leak.
async fn start_in_earlier_processes<H: History>(
    ranker: &Ranker<'_, H>,
    LeakInProcess { process, leak }: LeakInProcess<'_>,
) -> Result<Start, H::Error> {
    // The span and the start of the earliest process that has the leak.
    let mut span = process.life.span;
    let mut since_ms = process.life.scope.from_ms;
    let mut later = process.life.clone();
    for _ in 0..MAX_TRACED {
        let Some(earlier) = ranker.previous(&later).await? else { return Ok(Start::WithSpan(span)) };
        match onset(ranker.history, process.common_caller.as_deref(), &earlier, leak, earlier.scope.until_ms).await? {
            Some(Onset::Earlier) => {
                span = earlier.span;
                since_ms = earlier.scope.from_ms;
            }
            Some(Onset::At(time_ms)) => return Ok(Start::At(time_ms)),
            Some(Onset::Absent) if earlier.span != span => return Ok(Start::WithSpan(span)),
            // The version ran without it.
            Some(Onset::Absent) if earlier.scope.length() >= MIN_LIFE_MS => break,
            Some(Onset::Absent) | None => {}
        }
        later = earlier;
    }
    Ok(Start::At(since_ms))
}

/// Records that a leak began with a span. Its version is the cause, unless the data begins with it.
async fn attribute_to_span<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    span: &VersionSpan,
    finding: &mut Finding,
) -> Result<(), H::Error> {
    finding.since_ms = start_of(reader, fleet, span).await?;
    if let Some(old) = fleet.predecessor(span) {
        finding.version = span.name();
        finding.previous_version = span.name().and(fleet.spans[old].name());
    }
    Ok(())
}

/// Returns a finding with the size of a leak, and without a version or an end.
async fn describe<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    LeakInProcess { process, leak }: LeakInProcess<'_>,
    extent: AffectedInstances,
) -> Result<Finding, H::Error> {
    let life = &process.life;
    let before = share_of(reader, leak, &leak.before).await?;
    let after = share_of(reader, leak, &leak.after).await?;
    let end = &leak.after.scope;
    let instances = |span: &VersionSpan| fleet.load(span, end.from_ms, end.until_ms).instances().max(1.0);
    let affected = match extent.names.len() {
        0 => (extent.part * instances(&fleet.spans[life.span])).max(1.0),
        named => named as f64,
    };
    Ok(Finding {
        function: leak.function.clone(),
        caller: leak.neighbour.caller.clone(),
        call: leak.neighbour.call.clone(),
        since_ms: leak.ramp.start_ms as i64,
        shares: Sides { before, after },
        change: leak.ramp.growth() / leak.before.total,
        cost: leak.ramp.growth() * affected,
        instances: InstanceCount {
            affected: affected.round() as u32,
            total: instances(&fleet.whole).max(affected).round() as u32,
        },
        scopes: Sides { before: leak.before.scope.clone(), after: end.clone() },
        evidence: Evidence::Leak(LeakEvidence {
            growth_per_hour: leak.ramp.slope * HOUR_MS as f64,
            assumes_restart: life.follows_fall || life.ends_with_fall,
            instance_names: extent.names,
        }),
        ..Finding::default()
    })
}

/// Returns the share of the function with all its callees, which rechecks compare.
async fn share_of<H: History>(
    reader: &mut Reader<'_, H>,
    leak: &Leak,
    side: &LeakReading,
) -> Result<ShareEstimate, H::Error> {
    let estimate = reader.shares(&side.scope).await?.share(&[FunctionKey::total(&leak.function)]).estimate(0.0);
    let largest_error = estimate.share.max(1.0 - estimate.share);
    Ok(ShareEstimate {
        error: estimate.error.max(INTERVAL_SCORE * leak.ramp.noise / side.total).min(largest_error),
        ..estimate
    })
}

//! Turns leaks into findings, with their start, their version and their end.

use std::collections::BTreeSet;

use flamestore_compare::Sides;
use flamestore_model::time::HOUR_MS;
use flamestore_report::regressions::InstanceCount;

use crate::ShareEstimate;
use crate::deploys::start_of;
use crate::detection::{Detection, Sufficiency};
use crate::extent::{AffectedInstances, extent};
use crate::finding::{Evidence, Finding, LeakEvidence};
use crate::fleet::{Fleet, VersionSpan};
use crate::function_shares::Key;
use crate::history::{History, HistoryScope};
use crate::leaks::{Leak, LeakReading, Process, leaking};
use crate::levels::GaugeReadings;
use crate::lives::{Demands, MIN_LIFE_MS, Ranker};
use crate::onset::{Onset, onset};
use crate::reader::Reader;

/// Maximum number of earlier processes through which a leak is followed.
const MAX_TRACED: usize = 8;

pub(crate) async fn regressions<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
) -> Result<Detection<H::Error>, H::Error> {
    let history = reader.history;
    let ranker = Ranker { history, measure: reader.measure, fleet, demands: Demands::FINDING };
    let ranked = ranker.rank().await?;
    let mut processes: Vec<Process> = Vec::new();
    let mut functions: BTreeSet<String> = BTreeSet::new();
    for life in ranker.choose(&ranked).await? {
        if let Some((process, _)) = Process::read(&ranker, life).await? {
            functions.extend(process.leaks.iter().map(|leak| leak.function.clone()));
            processes.push(process);
        }
    }
    let is_caller = |function: &String| processes.iter().any(|it| it.common_caller.as_ref() == Some(function));
    let (callers, others): (Vec<String>, Vec<String>) = functions.into_iter().partition(is_caller);
    let mut found: Vec<Finding> = Vec::new();
    for function in callers.iter().chain(&others) {
        let mut leaks = leaking(&processes, function);
        if !is_caller(function) {
            leaks.retain(|(_, leak)| !found.iter().any(|caller| is_part_of(leak, caller, &processes)));
        }
        drop_those_of_load(history, fleet, &mut leaks).await?;
        let Some(&(first, earliest)) = leaks.first() else { continue };
        leaks.sort_by_key(|(process, leak)| (process.life.scope.until_ms, leak.ramp.growth() as i64));
        let (last, latest) = leaks[leaks.len() - 1];
        let last_span = &fleet.spans[last.life.span];
        let affected = extent(history, &ranked, last, latest).await?;
        let mut finding = describe(reader, fleet, last, latest, affected).await?;
        trace_back(reader, &ranker, first, earliest, &mut finding).await?;
        if finding.version.is_some() && is_rolled_back(fleet, &fleet.spans[first.life.span], last_span) {
            finding.ended_ms = Some(last_span.until_ms);
        } else if fleet.continues_after(last.life.scope.until_ms) {
            finding.ended_ms = time_of_fix(history, &processes, last, latest).await?;
        }
        found.push(finding);
    }
    let sufficiency = if processes.is_empty() { Sufficiency::TooShort } else { Sufficiency::Enough };
    Ok(Detection::of(found, sufficiency))
}

/// One process can show a part of a leak whose common caller another one shows. A much larger leak is no such part.
fn is_part_of(leak: &Leak, caller: &Finding, processes: &[Process]) -> bool {
    let mut with_caller = processes.iter().filter(|it| it.common_caller.as_ref() == Some(&caller.function));
    leak.ramp.growth() <= 2.0 * caller.cost && with_caller.any(|process| process.parts.contains(&leak.function))
}

/// A process that ran for only a part of the time may have seen only rising load. The whole service shows the fall too.
async fn drop_those_of_load<H: History>(
    history: &H,
    fleet: &Fleet,
    leaks: &mut Vec<(&Process, &Leak)>,
) -> Result<(), H::Error> {
    let whole = HistoryScope::all(fleet.whole.from_ms, fleet.whole.until_ms);
    let brief = leaks.iter().copied().find(|(process, _)| process.life.scope.length() + HOUR_MS < whole.length());
    if let Some((process, _)) = brief {
        let service = GaugeReadings::read(history, process.common_caller.as_deref(), fleet, &whole).await?;
        leaks.retain(|(_, leak)| !leak.is_given_back(&service));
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
    last: &Process,
    leak: &Leak,
) -> Result<Option<i64>, H::Error> {
    let mut until_ms = last.life.scope.until_ms;
    for Process { life, .. } in processes {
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

/// Sets the start and the version of a leak. If a process has it from its start, the processes before it decide.
async fn trace_back<H: History>(
    reader: &mut Reader<'_, H>,
    ranker: &Ranker<'_, H>,
    Process { life, common_caller, .. }: &Process,
    leak: &Leak,
    finding: &mut Finding,
) -> Result<(), H::Error> {
    let fleet = ranker.fleet;
    let ramp = leak.ramp;
    finding.since_ms = ramp.start_ms as i64;
    match onset(ranker.history, common_caller.as_deref(), life, leak, finding.since_ms).await? {
        Some(Onset::At(time_ms)) => {
            finding.since_ms = time_ms;
            return Ok(());
        }
        Some(Onset::Absent) | None if ramp.first_cell > 1 => return Ok(()),
        _ => finding.since_ms = life.scope.from_ms,
    }
    // The earliest span that has it, and the process whose predecessor is read next.
    let (mut span, mut later) = (life.span, life.clone());
    for _ in 0..MAX_TRACED {
        let Some(earlier) = ranker.previous(&later).await? else {
            return blame(reader, fleet, &fleet.spans[span], finding).await;
        };
        match onset(ranker.history, common_caller.as_deref(), &earlier, leak, earlier.scope.until_ms).await? {
            Some(Onset::Earlier) => (span, finding.since_ms) = (earlier.span, earlier.scope.from_ms),
            Some(Onset::At(time_ms)) => {
                finding.since_ms = time_ms;
                break;
            }
            Some(Onset::Absent) if earlier.span != span => {
                return blame(reader, fleet, &fleet.spans[span], finding).await;
            }
            // The version ran without it.
            Some(Onset::Absent) if earlier.scope.length() >= MIN_LIFE_MS => break,
            Some(Onset::Absent) | None => {}
        }
        later = earlier;
    }
    Ok(())
}

/// Records that a leak began with a span. Its version is the cause, unless the data begins with it.
async fn blame<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    span: &VersionSpan,
    finding: &mut Finding,
) -> Result<(), H::Error> {
    finding.since_ms = start_of(reader, fleet, span).await?;
    if let Some(old) = fleet.predecessor(span) {
        (finding.version, finding.previous_version) = (span.name(), span.name().and(fleet.spans[old].name()));
    }
    Ok(())
}

async fn describe<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    Process { life, .. }: &Process,
    leak: &Leak,
    extent: AffectedInstances,
) -> Result<Finding, H::Error> {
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
    let estimate = reader.shares(&side.scope).await?.share(&[Key::total(&leak.function)]).estimate(0.0);
    let largest_error = estimate.share.max(1.0 - estimate.share);
    Ok(ShareEstimate { error: estimate.error.max(1.96 * leak.ramp.noise / side.total).min(largest_error), ..estimate })
}

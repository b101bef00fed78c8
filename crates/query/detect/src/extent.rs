//! Finds the instances that have a known leak.
//!
//! The eight steepest other instances of the same version are read, and a sample of eight of the rest. If only some of
//! the steepest have the leak, they are named, as for one pod of 300. Otherwise only their part is estimated.

use crate::fleet::Fleet;
use crate::history::{History, HistoryScope};
use crate::leaks::LeakInProcess;
use crate::levels::{Cells, GaugeReadings};
use crate::lives::Instance;

/// This many of the steepest instances are read, and at most as many of the others.
const READ_INSTANCES: usize = 8;
/// An instance has a leak if it gains this part of the growth from one third of the time to the next. An equal leak
/// gains a third, so one with less than 30 % of that pace does not count.
const MIN_AFFECTED: f64 = 0.1;

pub(crate) struct AffectedInstances {
    /// The part of the instances of the same span.
    pub(crate) part: f64,
    /// Empty unless the leak is confined to a few of them.
    pub(crate) names: Vec<String>,
}

pub(crate) async fn extent<H: History>(
    history: &H,
    ranked: &[Instance],
    known: LeakInProcess<'_>,
) -> Result<AffectedInstances, H::Error> {
    let peers = peers(ranked, known);
    let (steepest, others) = peers.split_at(peers.len().min(READ_INSTANCES));
    let mut names: Vec<String> = Vec::new();
    for scope in steepest {
        if has_leak(history, scope, known).await? {
            names.extend(scope.instance.clone());
        }
    }
    let sampled = others.len().min(READ_INSTANCES);
    let mut among_others = 0.0;
    for n in 0..sampled {
        let middle_of_stratum = (2 * n + 1) * others.len() / (2 * sampled);
        if has_leak(history, &others[middle_of_stratum], known).await? {
            among_others += others.len() as f64 / sampled as f64;
        }
    }
    let part = (1.0 + names.len() as f64 + among_others) / (1 + peers.len()) as f64;
    if names.len() == steepest.len() || among_others > 0.0 {
        return Ok(AffectedInstances { part, names: Vec::new() });
    }
    names.extend(known.process.life.scope.instance.clone());
    names.sort();
    Ok(AffectedInstances { part, names })
}

/// Returns the other instances that ran for at least half of the time of a leak, each during that time.
fn peers(ranked: &[Instance], LeakInProcess { process, leak }: LeakInProcess<'_>) -> Vec<HistoryScope> {
    let from_ms = leak.before.scope.from_ms;
    let until_ms = leak.after.scope.until_ms;
    let life = &process.life;
    ranked
        .iter()
        .filter(|other| other.span == life.span && other.scope.instance != life.scope.instance)
        .map(|other| other.scope.during(other.scope.from_ms.max(from_ms), other.scope.until_ms.min(until_ms)))
        .filter(|scope| 2 * scope.length() >= until_ms - from_ms)
        .collect()
}

async fn has_leak<H: History>(history: &H, scope: &HistoryScope, known: LeakInProcess<'_>) -> Result<bool, H::Error> {
    let Some(timeline) = Fleet::read(history, scope).await? else { return Ok(false) };
    let LeakInProcess { process, leak } = known;
    let thirds = Cells { timeline: &timeline, scopes: scope.parts(3) };
    let thirds = GaugeReadings::read_cells(history, process.common_caller.as_deref(), thirds).await?;
    // Its share says nothing, because it falls beside a faster leak.
    let min_gain = MIN_AFFECTED * (leak.after.held - leak.before.held);
    Ok(thirds.of(&leak.function).windows(2).any(|pair| pair[1].value - pair[0].value >= min_gain))
}

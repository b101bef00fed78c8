//! Finds the instances that have a known leak.

use crate::fleet::Fleet;
use crate::history::{History, HistoryScope};
use crate::leaks::{Leak, Process};
use crate::levels::GaugeReadings;
use crate::lives::Instance;

/// This many of the steepest instances are read, and at most as many of the others.
const READ_INSTANCES: usize = 8;
/// An instance has a leak if it gains this part of the growth from one third of the time to the next.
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
    process: &Process,
    leak: &Leak,
) -> Result<AffectedInstances, H::Error> {
    let peers = peers(ranked, process, leak);
    let (steepest, others) = peers.split_at(peers.len().min(READ_INSTANCES));
    let mut names: Vec<String> = Vec::new();
    for scope in steepest {
        if has_leak(history, scope, process, leak).await? {
            names.extend(scope.instance.clone());
        }
    }
    let sampled = others.len().min(READ_INSTANCES);
    let mut further = 0.0;
    for n in 0..sampled {
        if has_leak(history, &others[(2 * n + 1) * others.len() / (2 * sampled)], process, leak).await? {
            further += others.len() as f64 / sampled as f64;
        }
    }
    let part = (1.0 + names.len() as f64 + further) / (1 + peers.len()) as f64;
    if names.len() == steepest.len() || further > 0.0 {
        return Ok(AffectedInstances { part, names: Vec::new() });
    }
    names.extend(process.life.scope.instance.clone());
    names.sort();
    Ok(AffectedInstances { part, names })
}

/// Returns the other instances that ran for at least half of the time of a leak, each during that time.
fn peers(ranked: &[Instance], process: &Process, leak: &Leak) -> Vec<HistoryScope> {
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

async fn has_leak<H: History>(
    history: &H,
    scope: &HistoryScope,
    process: &Process,
    leak: &Leak,
) -> Result<bool, H::Error> {
    let Some(timeline) = Fleet::read(history, scope).await? else { return Ok(false) };
    let thirds =
        GaugeReadings::read_parts(history, process.common_caller.as_deref(), &timeline, &scope.parts(3)).await?;
    // Its share says nothing, because it falls beside a faster leak.
    let min_gain = MIN_AFFECTED * (leak.after.held - leak.before.held);
    Ok(thirds.of(&leak.function).windows(2).any(|pair| pair[1].1 - pair[0].1 >= min_gain))
}

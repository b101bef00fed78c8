//! Finds levels that keep growing, such as leaked memory.
//!
//! A restart frees the memory, so the mean of a fleet can be flat. The search therefore follows single processes.

use std::sync::Arc;

use flamestore_compare::CauseStacks;

use crate::cell::{Cell, Key};
use crate::contrast::{explain, function_of, keys_of};
use crate::deploys::start_of;
use crate::detection::{Detected, DetectedKind, Sufficiency};
use crate::fleet::{Fleet, Run};
use crate::history::{History, HistoryScope};
use crate::lives::{Life, MIN_LIFE, lives};
use crate::ramp::{Ramp, gives_back};
use crate::reader::Reader;
use crate::statistics::median;
use crate::{HOUR, MINUTE, ShareEstimate};

/// The number of cells of a life, and of the whole service.
const CELLS: i64 = 20;
/// A leak has grown by at least this part of the level of its process.
const MIN_GROWTH: f64 = 0.05;
/// A function grows faster than the rest of its process by at least this factor. Load makes all of them grow.
const MIN_OUTGROWTH: f64 = 1.25;
/// Without a leak, the level of a function can differ by this part between processes.
const BASE_DEVIATION: f64 = 0.4;

/// The cells of a life or of the service, each with the level of an instance.
struct Levels(Vec<(HistoryScope, Arc<Cell>, f64)>);

impl Levels {
    async fn read<H: History>(
        reader: &mut Reader<'_, H>,
        fleet: &Fleet,
        scope: &HistoryScope,
    ) -> Result<Levels, H::Error> {
        let cells = reader.cells(scope.parts(CELLS)).await?.into_iter();
        let level = |part: &HistoryScope| fleet.load(&fleet.whole, part.from_ms, part.until_ms).per_instance();
        Ok(Levels(
            cells
                .map(|(part, cell)| (level(&part), part, cell))
                .filter(|c| c.0 > 0.0)
                .map(|c| (c.1, c.2, c.0))
                .collect(),
        ))
    }

    /// Returns the time and the level of some keys in each cell.
    fn of(&self, keys: &[Key]) -> Vec<(f64, f64)> {
        let middle = |part: &HistoryScope| (part.from_ms + part.until_ms) as f64 / 2.0;
        self.0.iter().map(|(part, cell, level)| (middle(part), cell.share(keys).value * level)).collect()
    }

    /// Returns the ramp of some keys if they keep growing, and faster than the other ones.
    fn ramp(&self, keys: &[Key]) -> Option<Ramp> {
        let series = self.of(keys);
        let rest: Vec<f64> = self.0.iter().zip(&series).map(|(cell, (_, value))| cell.2 - value).collect();
        let ramp = Ramp::fit(&series, &rest).filter(|ramp| ramp.duration() >= 0.8 * MIN_LIFE as f64)?;
        let [early, late] = [ramp.first_cell, rest.len() - 3].map(|at| median(rest[at..at + 3].iter().copied()));
        let (early, late) = early.zip(late)?;
        let outgrows = (ramp.base + ramp.growth()) * early >= MIN_OUTGROWTH * ramp.base * late.max(early);
        let is_alone = early < MIN_GROWTH * ramp.base && ramp.growth() >= ramp.base;
        (ramp.growth() >= MIN_GROWTH * (early + ramp.base) && (outgrows || is_alone)).then_some(ramp)
    }
}

/// A function that keeps growing in a life.
struct Leak {
    cause: CauseStacks,
    ramp: Ramp,
    sides: [(HistoryScope, Arc<Cell>, f64); 2],
}

pub(crate) async fn regressions<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
) -> Result<(Vec<Detected>, Sufficiency), H::Error> {
    let lives = lives(reader.history, fleet).await?;
    let mut leaks: Vec<Vec<Leak>> = Vec::new();
    for life in &lives {
        leaks.push(leaks_of(reader, fleet, life).await?);
    }
    let mut found: Vec<Detected> = Vec::new();
    for (index, life) in lives.iter().enumerate() {
        for leak in &leaks[index] {
            let has_it = |other: &usize| leaks[*other].iter().any(|other| other.cause.names[1] == leak.cause.names[1]);
            if (0..index).any(|other| has_it(&other)) {
                continue;
            }
            let last =
                (index..lives.len()).filter(has_it).max_by_key(|other| lives[*other].scope.until_ms).unwrap_or(index);
            let latest = leaks[last].iter().find(|other| other.cause.names[1] == leak.cause.names[1]).unwrap_or(leak);
            let (run, last_run) = (&fleet.runs[life.run], &fleet.runs[lives[last].run]);
            let mut detected = describe(fleet, last_run, latest);
            detected.since_ms = leak.ramp.start_ms as i64;
            let slack = (life.scope.length() / CELLS * 3 / 2).max(30 * MINUTE);
            if detected.since_ms < life.scope.from_ms + slack {
                detected.since_ms = life.scope.from_ms;
                // A leak that begins with its process is older than that, unless an earlier process lacked it.
                if !lives[..index].iter().any(|other| other.run == life.run) {
                    trace_back(reader, fleet, run, leak, &mut detected).await?;
                }
            }
            // It has ended if a later process lacks it, or if only versions from before it still run.
            let until_ms = lives[last].scope.until_ms;
            let is_fixed =
                lives.iter().any(|other| other.scope.from_ms + HOUR >= until_ms && other.scope.until_ms > until_ms);
            let is_older =
                |other: &Run| fleet.runs.iter().any(|old| old.version == other.version && old.from_ms < run.from_ms);
            let mut later = fleet.runs.iter().filter(|other| other.until_ms > last_run.until_ms);
            let is_rolled_back =
                detected.version.is_some() && fleet.continues_after(last_run.until_ms) && later.all(is_older);
            detected.ended_ms = if is_rolled_back { Some(last_run.until_ms) } else { is_fixed.then_some(until_ms) };
            found.push(detected);
        }
    }
    Ok((found, if lives.is_empty() { Sufficiency::TooShort } else { Sufficiency::Enough }))
}

/// Sets the start and the version of a leak that a run has from its start. Earlier runs may have had it too briefly
/// to be judged, and then their last level shows for how long.
async fn trace_back<'a, H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &'a Fleet,
    mut run: &'a Run,
    Leak { cause, ramp, .. }: &Leak,
    detected: &mut Detected,
) -> Result<(), H::Error> {
    detected.since_ms = run.from_ms;
    while let Some(old) = fleet.predecessor(run).map(|old| &fleet.runs[old]) {
        let last = old.scope(run.from_ms - 15 * MINUTE, run.from_ms);
        let share = reader.cell(&last).await?.share(&keys_of(cause)).value;
        let excess = share * fleet.load(old, last.from_ms, last.until_ms).per_instance() - ramp.base;
        if excess <= BASE_DEVIATION * ramp.base + ramp.slope * (5 * MINUTE) as f64 {
            detected.since_ms = start_of(reader, fleet, run).await?;
            (detected.version, detected.previous_version) = (run.name(), run.name().and(old.name()));
            break;
        }
        let age = (excess / ramp.slope) as i64;
        detected.since_ms = (last.from_ms + last.length() / 2).saturating_sub(age).max(old.from_ms);
        if detected.since_ms > old.from_ms + (run.from_ms - old.from_ms) / 4 {
            break;
        }
        run = old;
    }
    Ok(())
}

async fn leaks_of<H: History>(reader: &mut Reader<'_, H>, fleet: &Fleet, life: &Life) -> Result<Vec<Leak>, H::Error> {
    let levels = Levels::read(reader, &life.timeline, &life.scope).await?;
    let Some((_, last, _)) = levels.0.last() else { return Ok(Vec::new()) };
    let large = last.shares().filter(|(key, share)| key.is_total() && *share >= MIN_GROWTH / 2.0);
    let ramps = large.filter_map(|(key, _)| levels.ramp(&[key]));
    let Some(largest) = ramps.max_by(|a, b| a.growth().total_cmp(&b.growth())) else { return Ok(Vec::new()) };

    let sides = [largest.first_cell.saturating_sub(1), levels.0.len() - 1].map(|at| levels.0[at].clone());
    let (left, _) = reader.tree(&sides[0].0).await?;
    let (right, _) = reader.tree(&sides[1].0).await?;
    let profiled = sides.each_ref().map(|(_, cell, level)| cell.total / level);
    let explanation = explain([&left, &right], profiled, None, reader.max_bytes);
    let service = Levels::read(reader, fleet, &HistoryScope::all(fleet.whole.from_ms, fleet.whole.until_ms)).await?;
    let leak = |cause: CauseStacks| {
        let keys = keys_of(&cause);
        let has_grown = cause.values[1] / profiled[1] - cause.values[0] / profiled[0] >= MIN_GROWTH / 2.0 * sides[0].2;
        let ramp = levels.ramp(&keys).filter(|_| has_grown)?;
        let follows_load = [&levels, &service].into_iter().any(|levels| gives_back(&levels.of(&keys), ramp.growth()));
        (!follows_load).then(|| Leak { cause, ramp, sides: sides.clone() })
    };
    Ok(explanation.causes.into_iter().filter_map(leak).collect())
}

fn describe(fleet: &Fleet, run: &Run, Leak { cause, ramp, sides }: &Leak) -> Detected {
    let instances = |run: &Run| fleet.load(run, sides[1].0.from_ms, sides[1].0.until_ms).instances().max(1.0);
    let [before, after] = sides.each_ref().map(|(_, cell, level)| {
        let share = cell.share(&function_of(cause));
        let estimate = share.estimate(0.0);
        ShareEstimate { error: estimate.error.max(1.96 * ramp.noise / level), ..estimate }
    });
    Detected {
        kind: DetectedKind::Growth,
        function: cause.names[1].to_string(),
        version: None,
        previous_version: None,
        since_ms: ramp.start_ms as i64,
        ended_ms: None,
        before,
        after,
        change: ramp.growth() / sides[0].2,
        cost: ramp.growth() * instances(run),
        growth_per_hour: Some(ramp.slope * HOUR as f64),
        affected_instances: instances(run).round() as u32,
        instances: instances(&fleet.whole).round() as u32,
        baseline: sides[0].0.clone(),
        regressed: sides[1].0.clone(),
    }
}

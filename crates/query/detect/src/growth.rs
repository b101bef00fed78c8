//! Finds levels that keep growing, such as leaked memory.
//!
//! A restart frees the memory, so the mean of a fleet can be flat. The search therefore follows single processes.

use flamestore_compare::{CauseStacks, Sides};

use crate::cell::Key;
use crate::contrast::{MAX_INSTANCES, explain, function_of, keys_of};
use crate::deploys::start_of;
use crate::detection::{Detected, DetectedKind, Sufficiency};
use crate::fleet::{Fleet, Run};
use crate::history::{History, HistoryScope, ValueMeaning};
use crate::levels::{Level, Levels};
use crate::lives::{Life, MIN_FAST_LIFE, MIN_LIFE, lives, previous};
use crate::onset::{Onset, onset};
use crate::place::{Ownership, Place};
use crate::ramp::{Ramp, gives_back};
use crate::reader::{Reader, some_instances};
use crate::statistics::median;
use crate::{HOUR, MINUTE, ShareEstimate};

/// A leak has grown by at least this part of the level of its process.
const MIN_GROWTH: f64 = 0.05;
/// A function grows faster than the rest of its process by at least this factor. Load makes all of them grow.
const MIN_OUTGROWTH: f64 = 1.25;
/// A leak that is found only in the last part of a life begins after this many cells of that part.
const MIN_FLAT_CELLS: usize = 3;
/// Maximum number of earlier processes through which a leak is followed.
const MAX_TRACED: usize = 8;
/// An instance has a leak if it gains this part of the growth from one third of the time to the next.
const MIN_AFFECTED: f64 = 0.1;
/// A share above this can hardly grow, so the bytes of such a function are compared.
const DOMINANT_SHARE: f64 = 0.5;
/// A fast leak has added this part of the level of its process, and this many bytes.
const MIN_FAST_GROWTH: f64 = 0.4;
const MIN_FAST_BYTES: f64 = (64 << 20) as f64;

/// A function that keeps growing in a life.
struct Leak {
    cause: CauseStacks,
    ramp: Ramp,
    sides: [Level; 2],
    place: Place,
}

/// Returns the growth from which a leak in a process of some level is fast.
pub(crate) fn fast_growth(level: f64, measure: ValueMeaning) -> f64 {
    measure.unit_bytes.map_or(f64::INFINITY, |bytes| (MIN_FAST_BYTES / bytes).max(MIN_FAST_GROWTH * level))
}

/// Returns the level of the mean instance in the last three times 5 minutes.
pub(crate) fn last_levels(fleet: &Fleet) -> [f64; 3] {
    [10, 5, 0].map(|minutes_ago| {
        let until_ms = fleet.whole.until_ms - minutes_ago * MINUTE;
        fleet.load(&fleet.whole, until_ms - 5 * MINUTE, until_ms).per_instance()
    })
}

/// Returns whether the mean instance grows at a pace that would add a fast growth in two hours.
pub(crate) fn may_be_fast(fleet: &Fleet, measure: ValueMeaning) -> bool {
    let [early, middle, late] = last_levels(fleet);
    early > 0.0 && (middle - early).min(late - middle) >= fast_growth(early, measure) / 24.0
}

pub(crate) async fn regressions<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
) -> Result<(Vec<Detected>, Sufficiency), H::Error> {
    let min_life = if may_be_fast(fleet, reader.measure) { MIN_FAST_LIFE } else { MIN_LIFE };
    let lives = lives(reader.history, fleet, min_life).await?;
    let mut leaks: Vec<Vec<Leak>> = Vec::new();
    for life in &lives {
        leaks.push(leaks_of(reader, fleet, life, min_life).await?);
    }
    let mut found: Vec<Detected> = Vec::new();
    for (index, life) in lives.iter().enumerate() {
        for leak in &leaks[index] {
            let has_it =
                |other: &usize| leaks[*other].iter().any(|other| other.cause.names.after == leak.cause.names.after);
            if (0..index).any(|other| has_it(&other)) {
                continue;
            }
            let last =
                (index..lives.len()).filter(has_it).max_by_key(|other| lives[*other].scope.until_ms).unwrap_or(index);
            let latest =
                leaks[last].iter().find(|other| other.cause.names.after == leak.cause.names.after).unwrap_or(leak);
            let (run, last_run) = (&fleet.runs[life.run], &fleet.runs[lives[last].run]);
            let mut detected = describe(fleet, last_run, latest, affected_part(reader, last_run, latest).await?);
            trace_back(reader, fleet, life, leak, &mut detected).await?;
            // It has ended if a later process lacks it, or if only versions from before it still run.
            let fixed_ms = time_of_fix(reader, &lives, lives[last].scope.until_ms, latest).await?;
            let is_older =
                |other: &Run| fleet.runs.iter().any(|old| old.version == other.version && old.from_ms < run.from_ms);
            let mut later = fleet.runs.iter().filter(|other| other.until_ms > last_run.until_ms);
            let is_rolled_back =
                detected.version.is_some() && fleet.continues_after(last_run.until_ms) && later.all(is_older);
            detected.ended_ms = if is_rolled_back { Some(last_run.until_ms) } else { fixed_ms };
            found.push(detected);
        }
    }
    Ok((found, if lives.is_empty() { Sufficiency::TooShort } else { Sufficiency::Enough }))
}

/// Returns the end of the last process with a leak, if a later one lacks it. A young process can have a leak that is
/// still too small to be found in it.
async fn time_of_fix<H: History>(
    reader: &mut Reader<'_, H>,
    lives: &[Life],
    mut until_ms: i64,
    Leak { cause, ramp, .. }: &Leak,
) -> Result<Option<i64>, H::Error> {
    let keys = keys_of(cause);
    for life in lives {
        if life.scope.from_ms + HOUR >= until_ms && life.scope.until_ms > until_ms {
            match onset(reader, life, &keys, ramp.slope, life.scope.until_ms).await? {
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
    fleet: &Fleet,
    life: &Life,
    Leak { cause, ramp, .. }: &Leak,
    detected: &mut Detected,
) -> Result<(), H::Error> {
    let keys = keys_of(cause);
    detected.since_ms = ramp.start_ms as i64;
    match onset(reader, life, &keys, ramp.slope, detected.since_ms).await? {
        Some(Onset::At(time_ms)) => {
            detected.since_ms = time_ms;
            return Ok(());
        }
        Some(Onset::Absent) | None if ramp.first_cell > 1 => return Ok(()),
        _ => detected.since_ms = life.scope.from_ms,
    }
    // The earliest run that has it, and the process whose predecessor is read next.
    let (mut run, mut later) = (life.run, life.clone());
    for _ in 0..MAX_TRACED {
        let Some(earlier) = previous(reader.history, fleet, &later).await? else {
            return blame(reader, fleet, &fleet.runs[run], detected).await;
        };
        match onset(reader, &earlier, &keys, ramp.slope, earlier.scope.until_ms).await? {
            Some(Onset::Earlier) => (run, detected.since_ms) = (earlier.run, earlier.scope.from_ms),
            Some(Onset::At(time_ms)) => {
                detected.since_ms = time_ms;
                break;
            }
            Some(Onset::Absent) if earlier.run != run => return blame(reader, fleet, &fleet.runs[run], detected).await,
            // The version ran without it.
            Some(Onset::Absent) if earlier.scope.length() >= MIN_LIFE => break,
            Some(Onset::Absent) | None => {}
        }
        later = earlier;
    }
    Ok(())
}

/// Records that a leak began with a run. Its version is the cause, unless the data begins with it.
async fn blame<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    run: &Run,
    detected: &mut Detected,
) -> Result<(), H::Error> {
    detected.since_ms = start_of(reader, fleet, run).await?;
    if let Some(old) = fleet.predecessor(run) {
        (detected.version, detected.previous_version) = (run.name(), run.name().and(fleet.runs[old].name()));
    }
    Ok(())
}

/// Returns the leaks of a life. A recent one has too few cells of a long life, so its end is read again more finely.
async fn leaks_of<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    life: &Life,
    min_life: i64,
) -> Result<Vec<Leak>, H::Error> {
    let whole = Levels::read(reader, &life.timeline, &life.scope).await?;
    let mut leaks = leaks_in(reader, fleet, &whole).await?;
    let may_be_recent = large_functions(&whole).into_iter().any(|key| ends_high(&whole, &[key]));
    let mut scope = life.scope.clone();
    while leaks.is_empty()
        && may_be_recent
        && scope.length() > if min_life < MIN_LIFE { 3 * min_life } else { 4 * min_life }
    {
        scope.from_ms = scope.until_ms - scope.length() * 2 / 5;
        let end = Levels::read(reader, &life.timeline, &scope).await?;
        leaks = leaks_in(reader, fleet, &end).await?;
        leaks.retain(|leak| leak.ramp.first_cell >= MIN_FLAT_CELLS && ends_high(&whole, &keys_of(&leak.cause)));
    }
    Ok(leaks)
}

async fn leaks_in<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    levels: &Levels,
) -> Result<Vec<Leak>, H::Error> {
    let measure = reader.measure;
    let Some(largest) = largest_ramp(levels, measure) else { return Ok(Vec::new()) };
    let sides = [largest.first_cell.saturating_sub(1), levels.0.len() - 1].map(|at| levels.0[at].clone());
    let [(left, _), (right, _)] = reader.sides([&sides[0].scope, &sides[1].scope]).await?;
    let trees = Sides { before: &left, after: &right };
    let profiled = Sides::from(sides.each_ref()).map(|side| side.cell.total / side.value);
    let explanation = explain(trees, profiled, measure, reader.max_bytes);
    let service = Levels::read(reader, fleet, &HistoryScope::all(fleet.whole.from_ms, fleet.whole.until_ms)).await?;
    let with_ramp = |cause: CauseStacks| {
        let keys = keys_of(&cause);
        let growth = cause.values.after / profiled.after - cause.values.before / profiled.before;
        let ramp = ramp_of(levels, &keys, measure).filter(|_| growth >= MIN_GROWTH / 2.0 * sides[0].value)?;
        let follows_load = [levels, &service].into_iter().any(|levels| gives_back(&levels.of(&keys), ramp.growth()));
        (!follows_load).then_some((cause, ramp))
    };
    let growing: Vec<_> = explanation.causes.into_iter().filter_map(with_ramp).collect();
    if growing.is_empty() {
        return Ok(Vec::new());
    }
    let ownership = Ownership::read(reader.history, &sides[1].scope).await?;
    let leak = |(cause, ramp): (CauseStacks, Ramp)| {
        let place = Place::of(trees, &cause.names, &ownership);
        Leak { cause, ramp, sides: sides.clone(), place }
    };
    Ok(growing.into_iter().map(leak).collect())
}

/// Returns the functions that are large enough at the end to have a leak.
fn large_functions(levels: &Levels) -> Vec<Key> {
    let shares = levels.0.last().into_iter().flat_map(|last| last.cell.shares());
    shares.filter(|(key, share)| key.is_total() && *share >= MIN_GROWTH / 2.0).map(|(key, _)| key).collect()
}

fn largest_ramp(levels: &Levels, measure: ValueMeaning) -> Option<Ramp> {
    let ramps = large_functions(levels).into_iter().filter_map(|key| ramp_of(levels, &[key], measure));
    ramps.max_by(|a, b| a.growth().total_cmp(&b.growth()))
}

/// Returns whether some keys end clearly above all their levels in the first two thirds.
fn ends_high(levels: &Levels, keys: &[Key]) -> bool {
    let series = levels.of(keys);
    let highest = series[..series.len() * 2 / 3].iter().map(|point| point.1).fold(0.0, f64::max);
    series.last().zip(levels.0.last()).is_some_and(|(own, all)| own.1 - highest >= MIN_GROWTH / 2.0 * all.value)
}

/// Returns the ramp of some keys if they keep growing, and faster than the other ones.
fn ramp_of(levels: &Levels, keys: &[Key], measure: ValueMeaning) -> Option<Ramp> {
    let rest = levels.without(keys);
    let ramp = Ramp::fit(&levels.of(keys), &rest)?;
    let is_fast = ramp.growth() >= fast_growth(rest[ramp.first_cell] + ramp.base, measure);
    if ramp.duration() < 0.8 * if is_fast { MIN_FAST_LIFE } else { MIN_LIFE } as f64 {
        return None;
    }
    let [early, late] = [ramp.first_cell, rest.len() - 3].map(|at| median(rest[at..at + 3].iter().copied()));
    let (early, late) = early.zip(late)?;
    let outgrows = (ramp.base + ramp.growth()) * early >= MIN_OUTGROWTH * ramp.base * late.max(early);
    let is_alone = early < MIN_GROWTH * ramp.base && ramp.growth() >= ramp.base;
    (ramp.growth() >= MIN_GROWTH * (early + ramp.base) && (outgrows || is_alone)).then_some(ramp)
}

/// Returns the part of the instances of a run that have a leak.
async fn affected_part<H: History>(reader: &mut Reader<'_, H>, run: &Run, leak: &Leak) -> Result<f64, H::Error> {
    let keys = keys_of(&leak.cause);
    let [first, last] = &leak.sides;
    let scope = run.scope(first.scope.from_ms, last.scope.until_ms);
    let spans = reader.history.instances(std::slice::from_ref(&scope)).await?.concat();
    let instances = some_instances(&scope, spans, MAX_INSTANCES);
    let share = |level: &Level| level.cell.share(&keys).value;
    let bytes = |level: &Level| share(level) * level.value;
    let has_gained = |earlier: &Level, later: &Level| {
        let is_dominant = share(earlier).max(share(first)) > DOMINANT_SHARE;
        let measure: &dyn Fn(&Level) -> f64 = if is_dominant { &bytes } else { &share };
        measure(later) - measure(earlier) >= MIN_AFFECTED * (measure(last) - measure(first))
    };
    let mut affected = 0.0;
    for instance in &instances {
        let Some(timeline) = Fleet::read(reader.history, instance).await? else { continue };
        let thirds = Levels::read_parts(reader, &timeline, instance.parts(3)).await?;
        if thirds.0.windows(2).any(|pair| has_gained(&pair[0], &pair[1])) {
            affected += 1.0;
        }
    }
    Ok(if instances.is_empty() { 1.0 } else { affected / instances.len() as f64 })
}

fn describe(fleet: &Fleet, run: &Run, Leak { cause, ramp, sides, place }: &Leak, affected_part: f64) -> Detected {
    let instances = |run: &Run| fleet.load(run, sides[1].scope.from_ms, sides[1].scope.until_ms).instances().max(1.0);
    let affected = (affected_part * instances(run)).max(1.0);
    let [before, after] = sides.each_ref().map(|Level { cell, value, .. }| {
        let share = cell.share(&function_of(cause));
        let estimate = share.estimate(0.0);
        let largest_error = estimate.share.max(1.0 - estimate.share);
        ShareEstimate { error: estimate.error.max(1.96 * ramp.noise / value).min(largest_error), ..estimate }
    });
    Detected {
        kind: DetectedKind::Growth,
        function: cause.names.after.to_string(),
        caller: place.caller.clone(),
        since_ms: ramp.start_ms as i64,
        before,
        after,
        change: ramp.growth() / sides[0].value,
        cost: ramp.growth() * affected,
        growth_per_hour: Some(ramp.slope * HOUR as f64),
        affected_instances: affected.round() as u32,
        instances: instances(&fleet.whole).round() as u32,
        baseline: sides[0].scope.clone(),
        regressed: sides[1].scope.clone(),
        ..Detected::default()
    }
}

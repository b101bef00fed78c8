//! Decides with few reads and little state when the full analysis is worth running.

use flamestore_model::QuantityKind;
use flamestore_model::time::{DAY_MS, HOUR_MS, MINUTE_MS};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::amounts::{episodes, locks};
use crate::cell::{Cell, Key};
use crate::contrast::{MIN_CHANGE, MIN_SAMPLES};
use crate::fleet::{Fleet, floor_to};
use crate::history::{History, HistoryScope, RateMethod, ValueMeaning, VersionSeries, highest};
use crate::lives::fast_growth;
use crate::reader::{cell_of, cells_of};
use crate::statistics::{CLEAR_SCORE, Share};
use crate::{canary, deploys, steps};

/// A comparison of a new version with the old one.
struct Look {
    age_ms: i64,
    /// The smallest rise that counts.
    min_change: f64,
}

const LOOKS: [Look; 5] = [
    Look { age_ms: deploys::MIN_AGE_MS, min_change: 0.03 },
    Look { age_ms: 9 * MINUTE_MS, min_change: 0.03 },
    Look { age_ms: 14 * MINUTE_MS, min_change: 0.03 },
    Look { age_ms: 30 * MINUTE_MS, min_change: MIN_CHANGE },
    Look { age_ms: 2 * HOUR_MS, min_change: MIN_CHANGE },
];
/// Maximum numbers of remembered versions and functions.
const MAX_VERSIONS: usize = 16;
const MAX_FUNCTIONS: usize = 128;
/// The shares are read for at least this time, and at most for an hour.
pub(crate) const WINDOW_MS: i64 = 15 * MINUTE_MS;
/// A rise must last for this many windows. Shorter ones are spikes.
const LASTING_WINDOWS: u8 = 4;
/// The weight of a window in the usual share and its deviation.
const WEIGHT: f64 = 0.125;
/// The relative deviation that is assumed even if none is measured.
const MIN_DEVIATION: f64 = 0.02;
/// A level is analysed when it has grown by this factor.
const GROWTH: f64 = 1.1;
/// Growth asks for an analysis at most this often. There is one each day anyway, for what the screen misses.
const PAUSE_MS: i64 = 2 * HOUR_MS;
/// Shares are stored as multiples of this.
const UNIT: f64 = 1.0 / u16::MAX as f64;

/// The state of the screen for one service and profile type.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Screen {
    /// The ends of the timeline and of the trees that were read, and the time of the last analysis.
    seen_ms: i64,
    read_ms: i64,
    analysed_ms: i64,
    versions: Vec<Seen>,
    functions: Vec<Usual>,
    /// The last trees had too few samples for an analysis.
    lacks_samples: bool,
    /// The lowest level of the mean instance since the last analysis, and that of the largest.
    level: u64,
    largest_level: u64,
    /// The lowest lasting wait for locks since it last rose. For other waiting, the total of the last window.
    waiting: u64,
    /// Some function waited longer in the last window than in the one before.
    has_waiting_risen: bool,
    /// The time and the level from which an instance has grown fast without a break. An analysis moves the time forward.
    fast_from: Option<(i64, u64)>,
}

/// A version that runs.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Seen {
    version: String,
    first_ms: i64,
    /// The version that it replaced, until all looks are taken.
    previous: Option<String>,
    looks: usize,
}

/// The hash of a function, its usual share, the mean deviation from that, and the number of windows above it.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
struct Usual(u32, u16, u16, u8);

impl Screen {
    /// A shorter history can only have regressions of deploys, which the screen finds without earlier state.
    pub const SHORT_HISTORY_MS: i64 = steps::MIN_AGE_MS;
    /// A history of this length has room for a step and its baseline, so the absence of regressions means something.
    pub const JUDGED_HISTORY_MS: i64 = 2 * steps::MIN_AGE_MS;

    pub fn lacks_samples(&self) -> bool {
        self.lacks_samples
    }

    /// Returns the start of the timeline that [`Screen::advance`] will read.
    pub fn next_from_ms(&self, until_ms: i64) -> i64 {
        floor_to((self.seen_ms - WINDOW_MS).max(until_ms - HOUR_MS), MINUTE_MS)
    }

    /// Reads the data up to a time. Returns whether [`detect`](crate::detect) should run now. An error leaves the state
    /// as it was.
    pub async fn advance<H: History>(
        &mut self,
        history: &H,
        measure: ValueMeaning,
        until_ms: i64,
    ) -> Result<bool, H::Error> {
        if until_ms + WINDOW_MS < self.seen_ms {
            // The clock was ahead. The screen would otherwise be blind until that time.
            *self = Screen::default();
        }
        if until_ms <= self.seen_ms {
            return Ok(false);
        }
        let from_ms = self.next_from_ms(until_ms);
        let Some(fleet) = Fleet::read(history, &HistoryScope::all(from_ms, until_ms)).await? else { return Ok(false) };
        let mut next = self.clone();
        if self.seen_ms == 0 {
            // The daily analyses of many services are spread over half a day.
            let hash = xxh3_64(&fleet.whole.points[0].value.to_le_bytes());
            next.analysed_ms = until_ms - (hash % (DAY_MS as u64 / 2)) as i64;
        }
        let may_ask = until_ms - self.analysed_ms >= PAUSE_MS;
        let is_due = match measure.quantity {
            QuantityKind::Rate if measure.method == RateMethod::Locks => next.waits_longer(&fleet, measure),
            QuantityKind::Rate if measure.method == RateMethod::Waits => {
                next.look_at_amounts(history, measure, &fleet, until_ms).await?
            }
            QuantityKind::Rate => {
                next.note_versions(&fleet);
                let is_slower = next.look_at_versions(history, measure, &fleet, until_ms).await?;
                next.look_at_shares(history, measure, until_ms).await? || is_slower
            }
            QuantityKind::Level => {
                let largest = largest_instance(history, &HistoryScope::all(from_ms, until_ms)).await?;
                let largest = largest.as_ref().unwrap_or(&fleet);
                let grew = has_grown(&mut next.level, &fleet) | has_grown(&mut next.largest_level, largest);
                let watched = if runs_away(largest, &fleet, measure) { largest } else { &fleet };
                next.has_grown_fast(watched, measure) || (grew && may_ask)
            }
        };
        let is_due = is_due || until_ms - next.analysed_ms >= DAY_MS;
        if is_due {
            next.analysed_ms = until_ms;
            next.level = 0;
            next.largest_level = 0;
        }
        // The profiles of a new version may arrive late. Levels need no such care, because they are compared with their lowest.
        let is_rate = measure.quantity == QuantityKind::Rate;
        *self = Screen { seen_ms: if is_rate { until_ms.min(fleet.whole.until_ms) } else { until_ms }, ..next };
        Ok(is_due)
    }

    fn note_versions(&mut self, fleet: &Fleet) {
        let known = std::mem::take(&mut self.versions);
        let mut runs: Vec<_> = fleet.runs.iter().collect();
        runs.sort_by_key(|run| (-run.until_ms, -run.from_ms));
        for run in runs.into_iter().take(MAX_VERSIONS) {
            let seen = known.iter().find(|seen| seen.version == run.version).cloned().unwrap_or_else(|| {
                let previous = fleet.predecessor(run).map(|old| &fleet.runs[old].version);
                let previous = previous.or(known.first().map(|seen| &seen.version)).cloned();
                Seen { version: run.version.clone(), first_ms: run.from_ms, previous, looks: 0 }
            });
            if self.versions.iter().all(|other| other.version != seen.version) {
                self.versions.push(seen);
            }
        }
    }

    /// Returns whether a function has a clearly larger share in a young version, or its instances a larger cost.
    async fn look_at_versions<H: History>(
        &mut self,
        history: &H,
        measure: ValueMeaning,
        fleet: &Fleet,
        until_ms: i64,
    ) -> Result<bool, H::Error> {
        let mut is_slower = false;
        for seen in &mut self.versions {
            let looks = LOOKS.iter().filter(|look| seen.first_ms + look.age_ms <= until_ms).count();
            if looks <= seen.looks {
                continue;
            }
            let Some(previous) = seen.previous.clone() else { continue };
            let before = HistoryScope::of_version(&previous, seen.first_ms - HOUR_MS, until_ms);
            let after = HistoryScope::of_version(&seen.version, seen.first_ms, until_ms);
            let [before, after] = &cells_of(history, measure, &[before, after]).await?[..] else { continue };
            let min_change = LOOKS[looks - 1].min_change.max(measure.min_change);
            let has_risen = |(key, _)| has_risen(before, after, key, min_change);
            // The full analysis also finds a baseline beyond a long gap.
            is_slower |=
                after.samples >= MIN_SAMPLES && (before.samples < MIN_SAMPLES || after.shares().any(has_risen));
            let cost = |version: &str| {
                let run = fleet.runs.iter().rfind(|run| run.version == version)?;
                Some(fleet.load(run, until_ms - deploys::MIN_AGE_MS, until_ms).per_instance())
                    .filter(|cost| *cost > 0.0)
            };
            is_slower |= cost(&previous)
                .zip(cost(&seen.version))
                .is_some_and(|(old, new)| new / old - 1.0 >= canary::MIN_CHANGE);
            seen.looks = looks;
            if looks == LOOKS.len() {
                seen.previous = None;
            }
        }
        Ok(is_slower)
    }

    /// Returns `None` unless about an interval has passed since the last tree.
    fn end_of_due_window(&self, until_ms: i64, interval_ms: i64) -> Option<i64> {
        let until_ms = floor_to(until_ms, MINUTE_MS);
        (until_ms - self.read_ms >= interval_ms - MINUTE_MS).then_some(until_ms)
    }

    /// Returns whether a function has been above its usual share for long enough.
    async fn look_at_shares<H: History>(
        &mut self,
        history: &H,
        measure: ValueMeaning,
        until_ms: i64,
    ) -> Result<bool, H::Error> {
        // A measure in which only large changes count needs few samples, so one window of each hour is enough.
        let (interval_ms, longest_ms) =
            if measure.min_change > 0.0 { (HOUR_MS, WINDOW_MS) } else { (WINDOW_MS, HOUR_MS) };
        let Some(until_ms) = self.end_of_due_window(until_ms, interval_ms) else { return Ok(false) };
        let scope = HistoryScope::all(self.read_ms.max(until_ms - longest_ms), until_ms);
        let hours = scope.length() as f64 / HOUR_MS as f64;
        let cell = cell_of(history, measure, scope).await?;
        self.read_ms = until_ms;
        self.lacks_samples = cell.samples / hours < MIN_SAMPLES;
        let risen = if cell.samples >= MIN_SAMPLES { self.note_shares(&cell) } else { Vec::new() };
        if risen.is_empty() {
            return Ok(false);
        }
        // The usual share of a function that was not remembered is a guess, so the hour before the rise is read.
        let earlier = HistoryScope::all(until_ms - 2 * HOUR_MS - WINDOW_MS, until_ms - HOUR_MS - WINDOW_MS);
        let earlier = cell_of(history, measure, earlier).await?;
        Ok(risen.into_iter().any(|key| has_risen(&earlier, &cell, key, MIN_CHANGE.max(measure.min_change))))
    }

    /// Updates the usual shares. Returns the functions that have been above them for long enough.
    fn note_shares(&mut self, cell: &Cell) -> Vec<Key> {
        let floor = self.share_of_unknown();
        let mut risen = Vec::new();
        let update = |(key, share): (Key, f64)| {
            let hash = hash_of(key);
            let unknown = Usual(hash, floor.unwrap_or(stored(share)), 0, 0);
            let known = self.functions.iter().find(|Usual(other, ..)| *other == hash).copied();
            let Usual(_, usual, deviation, above) = known.unwrap_or(unknown);
            let usual = f64::from(usual) * UNIT;
            let deviation = f64::from(deviation) * UNIT;
            let old = Share { value: usual, samples: cell.samples / WEIGHT };
            let is_above = share - usual >= (CLEAR_SCORE * deviation).max(MIN_CHANGE)
                && old.score(cell.share(&[key]), MIN_DEVIATION.powi(2)) >= CLEAR_SCORE;
            if is_above && above + 1 < LASTING_WINDOWS {
                // The first window can have too little of an episode for its analysis.
                risen.extend((above < 2 && share - usual >= episodes::MIN_SHARE).then_some(key));
                Usual(hash, stored(usual), stored(deviation), above + 1)
            } else if is_above || known.is_none() {
                if is_above {
                    risen.push(key);
                }
                Usual(hash, stored(share), stored(deviation), 0)
            } else {
                let deviation = deviation + WEIGHT * ((share - usual).abs() - deviation);
                Usual(hash, stored(usual + 2.0 * WEIGHT * (share - usual)), stored(deviation), 0)
            }
        };
        self.functions = largest_functions(cell).into_iter().map(update).collect();
        risen
    }

    /// Returns the most that a function had if it is not remembered.
    fn share_of_unknown(&self) -> Option<u16> {
        let least = self.functions.iter().map(|Usual(_, share, ..)| *share).min()?;
        Some(if self.functions.len() == MAX_FUNCTIONS { least } else { 0 })
    }

    /// Returns whether a function waits much longer than in the window before. It says so once more for the next window,
    /// because the rise may be too young for its analysis.
    async fn look_at_amounts<H: History>(
        &mut self,
        history: &H,
        measure: ValueMeaning,
        fleet: &Fleet,
        until_ms: i64,
    ) -> Result<bool, H::Error> {
        let Some(until_ms) = self.end_of_due_window(until_ms, WINDOW_MS) else { return Ok(false) };
        let cell = cell_of(history, measure, HistoryScope::all(until_ms - WINDOW_MS, until_ms)).await?;
        let total = fleet.load(&fleet.whole, until_ms - WINDOW_MS, until_ms).per_instance();
        let old_total = self.waiting as f64;
        let has_risen = |old_share: f64, share: f64| {
            let [before, after] = [old_share * old_total, share * total];
            after >= episodes::MIN_FACTOR_OF_PART * before && after - before >= episodes::min_waiting(measure) / 2.0
        };
        let functions = largest_functions(&cell);
        let floor = self.share_of_unknown();
        let may_have_risen = |(key, share): &(Key, f64)| {
            let known = self.functions.iter().find(|Usual(hash, ..)| *hash == hash_of(*key));
            known.map(|Usual(_, old, ..)| *old).or(floor).is_some_and(|old| has_risen(f64::from(old) * UNIT, *share))
        };
        let mut is_longer = functions.iter().any(may_have_risen);
        if is_longer {
            // The share of a function that was not remembered is a guess.
            let earlier = cell_of(history, measure, HistoryScope::all(self.read_ms - WINDOW_MS, self.read_ms)).await?;
            is_longer = functions.iter().any(|(key, share)| has_risen(earlier.share(&[*key]).value, *share));
        }
        self.functions = functions.into_iter().map(|(key, share)| Usual(hash_of(key), stored(share), 0, 0)).collect();
        self.waiting = total as u64;
        self.read_ms = until_ms;
        Ok(std::mem::replace(&mut self.has_waiting_risen, is_longer) || is_longer)
    }

    fn has_grown_fast(&mut self, fleet: &Fleet, measure: ValueMeaning) -> bool {
        let until_ms = fleet.whole.until_ms;
        let [early, _, late] = last_levels(fleet);
        let (from_ms, level) = self.fast_from.unwrap_or((until_ms - WINDOW_MS, early as u64));
        if !may_be_fast(fleet, measure) {
            self.fast_from = None;
            return false;
        }
        let is_due = until_ms - from_ms >= 2 * WINDOW_MS && late - level as f64 >= fast_growth(level as f64, measure);
        // The analysis may be a little too early to see the leak, so it is repeated after a window.
        self.fast_from = Some((if is_due { until_ms - WINDOW_MS } else { from_ms }, level));
        is_due
    }

    fn waits_longer(&mut self, fleet: &Fleet, measure: ValueMeaning) -> bool {
        let total = locks::lasting_total(fleet);
        let is_longer = total >= locks::raised(self.waiting as f64, measure);
        self.waiting = if is_longer { total as u64 } else { self.waiting.min(total as u64) };
        is_longer
    }
}

fn largest_functions(cell: &Cell) -> Vec<(Key, f64)> {
    let mut shares: Vec<(Key, f64)> = cell.shares().filter(|(key, _)| key.is_total()).collect();
    shares.sort_by(|(_, a), (_, b)| b.total_cmp(a));
    // Of a chain of functions with the same stacks, one is enough.
    shares.dedup_by(|(_, a), (_, b)| a == b);
    shares.truncate(MAX_FUNCTIONS);
    shares
}

fn hash_of(key: Key) -> u32 {
    (key.0 >> 32) as u32
}

fn stored(share: f64) -> u16 {
    (share / UNIT).round() as u16
}

/// Returns the level of the largest instance at each time. A leak in one of many hardly moves their mean.
async fn largest_instance<H: History>(history: &H, scope: &HistoryScope) -> Result<Option<Fleet>, H::Error> {
    let timelines = history.instance_timelines(scope, MINUTE_MS).await?;
    let points = highest(timelines.iter().flat_map(|(_, all)| all).flat_map(|series| &series.points));
    Ok(Fleet::of(vec![VersionSeries { version: String::new(), points, profile_ms: 0 }], MINUTE_MS, scope.until_ms))
}

/// Returns whether the largest instance is far above the mean one, and grows fast.
fn runs_away(largest: &Fleet, fleet: &Fleet, measure: ValueMeaning) -> bool {
    let [.., high] = last_levels(largest);
    let [.., mean] = last_levels(fleet);
    high - mean >= fast_growth(mean, measure) && may_be_fast(largest, measure)
}

fn has_grown(lowest: &mut u64, fleet: &Fleet) -> bool {
    let level = fleet.load(&fleet.whole, fleet.whole.from_ms, fleet.whole.until_ms).per_instance() as u64;
    *lowest = if *lowest == 0 { level } else { level.min(*lowest) };
    level as f64 > GROWTH * *lowest as f64
}

/// Returns the level of the mean instance in the last three times 5 minutes.
fn last_levels(fleet: &Fleet) -> [f64; 3] {
    [10, 5, 0].map(|minutes_ago| {
        let until_ms = fleet.whole.until_ms - minutes_ago * MINUTE_MS;
        fleet.load(&fleet.whole, until_ms - 5 * MINUTE_MS, until_ms).per_instance()
    })
}

/// Returns whether the mean instance grows at a pace that would add a fast growth in two hours.
fn may_be_fast(fleet: &Fleet, measure: ValueMeaning) -> bool {
    let [early, middle, late] = last_levels(fleet);
    early > 0.0 && (middle - early).min(late - middle) >= fast_growth(early, measure) / 24.0
}

/// Returns whether the stacks of a key add at least `change` to the cost, and clearly more than noise does.
fn has_risen(before: &Cell, after: &Cell, key: Key, change: f64) -> bool {
    let old = before.share(&[key]);
    let new = after.share(&[key]);
    new.value - old.value >= change * (1.0 - new.value) && old.score(new, MIN_DEVIATION.powi(2)) >= CLEAR_SCORE
}

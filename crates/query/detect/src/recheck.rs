//! Checks whether a known finding still holds, from the last 15 minutes and without its baseline.
//!
//! It reads the version of the finding, or else the newest one. A finding has ended if only its previous version runs.
//! Otherwise:
//!
//! | evidence | it holds if | it has ended if |
//! |---|---|---|
//! | a share | the function has half of the rise | it has less than 35 % of it, beyond sampling |
//! | waiting | the function has a quarter of the rise | it has less |
//! | all functions | both versions run, and the new one costs 10 % more, or half of a smaller size | that is not so |
//! | a leak | its version runs, or the function has half of the rise | a fast growth stands still |
//!
//! All other cases are unknown, and left to the full analysis.

use flamestore_compare::Sides;
use flamestore_flamegraph::Tree;
use flamestore_model::frame::function_of;
use flamestore_model::time::{HOUR_MS, MINUTE_MS};
use flamestore_report::regressions::Waiting;
use serde::{Deserialize, Serialize};

use crate::amounts::{locks, waiting};
use crate::contrast::MIN_SAMPLES;
use crate::finding::{Evidence, Finding, LeakEvidence};
use crate::fleet::{Fleet, VersionSpan};
use crate::function_shares::{FunctionKey, Portion};
use crate::history::{History, HistoryScope, Method, ValueMeaning};
use crate::lives::MIN_LIFE_MS;
use crate::pre_check::WINDOW_MS;
use crate::reader::{by_function, shares_of, shares_of_all};
use crate::statistics::{CLEAR_SCORE, MAX_PART_OF_RISE, Share};
use crate::window::SIDE_MS;
use crate::{canary, timeline};

/// A recheck reads at least this many profiles: two show that a version has ended, and the last can be missing.
const RECENT_PROFILES: i64 = 4;
/// A fast growth has ended if it stands still for this long, as that of a cache does when it is full.
const STILL_MS: i64 = 40 * MINUTE_MS;
/// Drift can take back a rise that is smaller than this part of the old share. So if a function went from 20 to 23 %, a
/// quarter of an hour at 20 % in the same version ends nothing. In the first hour of a version, it does end a finding
/// that only its first minutes have shown.
const MIN_CLEAR_RISE: f64 = 0.5;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Recheck {
    Holds,
    Ended,
    /// There is too little data, or the share is between the old and the new one.
    Unknown,
}

/// The last minutes of a service.
struct Recent<'a, H> {
    history: &'a H,
    measure: ValueMeaning,
    fleet: Fleet,
    scope: HistoryScope,
}

/// Returns the state of a finding in the last minutes before a time. The history must name the functions of the finding
/// by their [labels](Finding::function_label), and must give their bare names to no other function.
pub async fn recheck<H: History>(
    history: &H,
    measure: ValueMeaning,
    known: &Finding,
    until_ms: i64,
) -> Result<Recheck, H::Error> {
    let Some(recent) = Recent::read(history, measure, until_ms).await? else { return Ok(Recheck::Unknown) };
    let fleet = &recent.fleet;
    let newest = recent.running().rfind(|span| !is_version(span, &known.previous_version));
    let Some(span) = recent.span_of(&known.version).or(newest) else {
        // Only the previous version runs. The instances of the other one may only have stopped sending.
        let has_replaced = fleet.continues_after(fleet.whole.from_ms);
        return Ok(if has_replaced { Recheck::Ended } else { Recheck::Unknown });
    };
    match &known.evidence {
        Evidence::Waiting(waiting) => recent.of_waiting(known, *waiting, span).await,
        Evidence::AllFunctions => Ok(recent.of_all_functions(known)),
        // Only the counts can tell.
        Evidence::AllRequests => Ok(Recheck::Unknown),
        // Version 0.2 has stored findings about single lines, whose shares are not those of their functions.
        _ if function_of(&known.function) != known.function => Ok(Recheck::Unknown),
        Evidence::Leak(leak) => recent.of_leak(known, leak, span).await,
        Evidence::Share { .. } | Evidence::Episode | Evidence::Creep => recent.of_share(known, span).await,
    }
}

fn is_version(span: &VersionSpan, version: &Option<String>) -> bool {
    version.as_ref() == Some(&span.version)
}

/// Returns the part of the rise of a finding that a share has.
fn progress(known: &Finding, share: Share) -> f64 {
    timeline::progress(known.shares.map(|estimate| estimate.share), share.value)
}

impl<'a, H: History> Recent<'a, H> {
    async fn read(history: &'a H, measure: ValueMeaning, until_ms: i64) -> Result<Option<Self>, H::Error> {
        let mut scope = HistoryScope::all(until_ms - WINDOW_MS, until_ms);
        let Some(mut fleet) = Fleet::read(history, &scope).await? else { return Ok(None) };
        if RECENT_PROFILES * fleet.profile_ms > WINDOW_MS {
            scope.from_ms = until_ms - RECENT_PROFILES * fleet.profile_ms;
            fleet = Fleet::read(history, &scope).await?.unwrap_or(fleet);
        }
        Ok(Some(Recent { history, measure, fleet, scope }))
    }

    fn running(&self) -> impl DoubleEndedIterator<Item = &VersionSpan> {
        self.fleet.spans.iter().filter(|span| !self.fleet.continues_after(span.until_ms))
    }

    fn span_of(&self, version: &Option<String>) -> Option<&VersionSpan> {
        self.running().find(|span| is_version(span, version))
    }

    async fn share_in(&self, span: &VersionSpan, known: &Finding) -> Result<Share, H::Error> {
        // The instances before a young restart have the same version.
        let restarted_ms = if known.is_restart { known.scopes.after.from_ms } else { i64::MIN };
        let scope = span.scope(self.scope.from_ms.max(restarted_ms), self.scope.until_ms);
        let shares = shares_of(self.history, self.measure, scope).await?;
        Ok(shares.share(Portion { keys: &[FunctionKey::total(&known.function_label())], beside: &known.beside }))
    }

    async fn of_waiting(&self, known: &Finding, waiting: Waiting, newest: &VersionSpan) -> Result<Recheck, H::Error> {
        // A finding without a version can be in another span than the newest.
        let span = self.span_of(&known.scopes.after.version).unwrap_or(newest);
        let scope = span.scope(span.from_ms, span.until_ms);
        let total = self.fleet.load(span, scope.from_ms, scope.until_ms).per_instance();
        let mut amount = 0.0;
        let note = |tree: Tree| {
            let tree = by_function(tree);
            amount = match self.measure.method {
                Method::Locks => locks::places(&tree, total).amount(&known.function_label()),
                _ => waiting::amount_of(&tree, total, &known.function_label(), known.call_label().as_deref()),
            };
        };
        self.history.trees_with_origins(std::slice::from_ref(&scope), note).await?;
        let limit = waiting.before + MAX_PART_OF_RISE * (waiting.after - waiting.before);
        Ok(if amount * f64::from(known.instances.affected) >= limit { Recheck::Holds } else { Recheck::Ended })
    }

    fn of_all_functions(&self, known: &Finding) -> Recheck {
        let cost = |span| self.fleet.load(span, self.scope.from_ms, self.scope.until_ms).per_instance();
        let min_change = known.change.min(canary::MIN_CHANGE) / 2.0;
        match (self.span_of(&known.previous_version), self.span_of(&known.version)) {
            (Some(old), Some(new)) if cost(new) >= (1.0 + min_change) * cost(old) => Recheck::Holds,
            _ => Recheck::Ended,
        }
    }

    async fn of_leak(&self, known: &Finding, leak: &LeakEvidence, span: &VersionSpan) -> Result<Recheck, H::Error> {
        let is_fast = known.scopes.after.until_ms - known.since_ms < MIN_LIFE_MS * 4 / 5;
        if is_fast && self.stands_still(known, leak).await? {
            return Ok(Recheck::Ended);
        }
        if is_version(span, &known.version) || progress(known, self.share_in(span, known).await?) >= 0.5 {
            return Ok(Recheck::Holds);
        }
        // A restart frees the memory and fixes nothing. Only the full analysis can tell.
        Ok(Recheck::Unknown)
    }

    async fn of_share(&self, known: &Finding, span: &VersionSpan) -> Result<Recheck, H::Error> {
        let share = self.share_in(span, known).await?;
        if share.samples < MIN_SAMPLES {
            return Ok(Recheck::Unknown);
        }
        let Sides { before, after } = known.shares.map(|estimate| estimate.share);
        let progress = progress(known, share);
        let is_same_code = known.scopes.after.version.as_deref().unwrap_or("") == span.version;
        let is_early = known.scopes.after.length() < SIDE_MS && self.scope.until_ms - known.since_ms < HOUR_MS;
        let is_clearly_below = Share { value: after, ..share }.score(share, 0.0) < -CLEAR_SCORE;
        Ok(if progress >= 0.5 {
            Recheck::Holds
        } else if is_same_code && !is_early && after - before < MIN_CLEAR_RISE * before {
            if is_version(span, &known.version) { Recheck::Holds } else { Recheck::Unknown }
        } else if progress < 0.35 && is_clearly_below {
            Recheck::Ended
        } else {
            Recheck::Unknown
        })
    }

    /// A fast growth is reported before it can be told from a cache that fills up. Returns whether it has stopped in
    /// the process that had it. Its level then varies by less than a tenth of the expected growth. The mean of several
    /// processes would also be flat if they restart in turn.
    async fn stands_still(&self, known: &Finding, leak: &LeakEvidence) -> Result<bool, H::Error> {
        let scope = known.scopes.after.during(self.scope.until_ms - STILL_MS, self.scope.until_ms);
        let Some(process) = Fleet::read(self.history, &scope).await? else { return Ok(false) };
        let parts = scope.parts(4);
        let mut levels = Vec::new();
        for (part, shares) in parts.iter().zip(shares_of_all(self.history, self.measure, &parts).await?) {
            let level = process.load_of_all(part).per_instance();
            levels.push(level * shares.share(&[FunctionKey::total(&known.function_label())]).value);
        }
        levels.sort_by(f64::total_cmp);
        let expected = leak.growth_per_hour * STILL_MS as f64 / HOUR_MS as f64;
        Ok(matches!(levels[..], [low, .., high] if low > 0.0 && high - low < 0.1 * expected))
    }
}

//! Fills the minutes in which Prometheus was stopped. Counters keep counting, so a rate over the whole gap has their mean.

use std::ops::Range;
use std::sync::LazyLock;

use flamestore_model::time::MINUTE_MS;
use regex::{Captures, Regex};

use super::answer::Counts;
use super::{DUE_AFTER_MS, EVALUATED_AFTER_MS, NoCounts};
use crate::scrape::Scraper;
use crate::status::Reporter;
use crate::target::RequestQuery;

/// A rate below this part of its neighbours may lack samples.
const MIN_COMPLETE: f64 = 0.9;
/// The mean of a longer gap says little about its minutes.
const MAX_GAP_MS: i64 = 60 * MINUTE_MS;
/// After its start, Prometheus has a rate of up to three minutes for the minute that begins this much later.
const RECOVERY_MS: i64 = 2 * MINUTE_MS;

static RANGE: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"\[(\d{1,5})([sm])([\]:])").ok());
static RATE: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"\brate\s*\(").ok());

/// A time in which Prometheus has not answered.
#[derive(Clone, Copy)]
pub(super) struct Outage {
    /// The minute whose query failed first. Its samples are older than the outage.
    pub(super) minute_ms: i64,
    pub(super) last_failure_ms: i64,
}

/// Minutes whose own rates are too low or absent.
pub(super) struct Gap {
    pub(super) minutes_ms: Range<i64>,
    /// `None` until it has been asked for.
    mean: Option<Counts>,
}

impl Scraper {
    /// Sets or lengthens the gap, unless Prometheus has scraped during the outage.
    pub(super) async fn find_gap(
        &self,
        source: &RequestQuery,
        outage: Outage,
        gap: &mut Option<Gap>,
    ) -> Result<(), NoCounts> {
        let before = self.ask(source, &source.query, outage.minute_ms + EVALUATED_AFTER_MS).await?.total();
        let during = self.ask(source, &source.query, outage.last_failure_ms).await?.total();
        if during > 0.0 && during >= MIN_COMPLETE * before {
            return Ok(());
        }
        let start_ms = match gap {
            Some(known) if known.minutes_ms.contains(&outage.minute_ms) => known.minutes_ms.start,
            _ => outage.minute_ms + MINUTE_MS,
        };
        let end_ms = (outage.last_failure_ms + RECOVERY_MS).div_euclid(MINUTE_MS) * MINUTE_MS;
        *gap = Some(Gap { minutes_ms: start_ms..end_ms, mean: None });
        Ok(())
    }

    /// Waits for the first minute after a gap. Leaves out the series whose mean is unknown.
    pub(super) async fn mean_of(&self, source: &RequestQuery, gap: &mut Gap) -> Result<Counts, NoCounts> {
        if let Some(mean) = &gap.mean {
            return Ok(mean.clone());
        }
        let Range { start: start_ms, end: end_ms } = gap.minutes_ms;
        let wide = widened(&source.query, end_ms - start_ms - MINUTE_MS);
        let Some(wide) = wide.filter(|_| end_ms - start_ms <= MAX_GAP_MS) else { return Ok(Counts::default()) };
        self.board.report(Reporter::Target, true, Vec::new());
        self.wait_until(end_ms + DUE_AFTER_MS).await;
        let before = self.ask(source, &source.query, start_ms - MINUTE_MS + EVALUATED_AFTER_MS).await?;
        let after = self.ask(source, &source.query, end_ms + EVALUATED_AFTER_MS).await?;
        let mut mean = self.ask(source, &wide, end_ms - MINUTE_MS + EVALUATED_AFTER_MS).await?;
        // The counters of an instance that has started or ended in the gap lack its requests.
        mean.rates.retain(|labels, rates| {
            let neighbours = before.rate_of(labels).zip(after.rate_of(labels));
            neighbours.is_some_and(|(before, after)| rates.values().sum::<f64>() >= MIN_COMPLETE * before.min(after))
        });
        Ok(gap.mean.insert(mean).clone())
    }
}

/// Lengthens the ranges of a query. Returns `None` unless each is that of a `rate`, whose unit does not depend on it.
fn widened(query: &str, by_ms: i64) -> Option<String> {
    let (range, rate) = RANGE.as_ref().zip(RATE.as_ref())?;
    let ranges = range.find_iter(query).count();
    if ranges == 0 || ranges != rate.find_iter(query).count() {
        return None;
    }
    let longer = |found: &Captures<'_>| {
        let unit_seconds = if &found[2] == "m" { 60 } else { 1 };
        let seconds = found[1].parse::<i64>().unwrap_or(0) * unit_seconds + by_ms / 1000;
        format!("[{seconds}s{}", &found[3])
    };
    Some(range.replace_all(query, longer).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_ranges_of_rates_are_widened() {
        for (query, expected) in [
            (r#"sum(rate(calls{code=~"[2-5].."}[2m]))"#, Some(r#"sum(rate(calls{code=~"[2-5].."}[720s]))"#)),
            ("rate(a[3m:1m]) or rate (b[90s])", Some("rate(a[780s:1m]) or rate (b[690s])")),
            ("increase(calls[1m]) / 60", None),
            ("irate(calls[2m])", None),
            ("service:calls:rate2m", None),
        ] {
            assert_eq!(widened(query, 10 * MINUTE_MS).as_deref(), expected);
        }
    }
}

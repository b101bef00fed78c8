//! The full analysis of a time range, and its result.

use flamestore_model::QuantityKind;
use flamestore_report::regressions::ShareEstimate;
use serde::{Deserialize, Serialize};

use crate::contrast::{Contrast, MIN_SAMPLES, Suspect};
use crate::fleet::Fleet;
use crate::grid::Grid;
use crate::history::{History, HistoryScope, ValueMeaning};
use crate::reader::Reader;
use crate::statistics::median;
use crate::window::Windows;
use crate::{DAY, HOUR, deploys, growth, steps};

/// The time that is read before a range. It has the same hour of the day before.
pub const BASELINE_MS: i64 = 26 * HOUR;
/// Times are limited to this, so that their sums do not overflow.
const MAX_TIME: i64 = 1_000_000 * DAY;

#[derive(Debug, Clone, PartialEq)]
pub struct Detection {
    /// The most expensive one is first.
    pub regressions: Vec<Detected>,
    pub sufficiency: Sufficiency,
    /// The end of the newest data.
    pub last_data_ms: Option<i64>,
}

/// Whether the absence of regressions means something.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Sufficiency {
    Enough,
    NoData,
    /// There is no baseline yet.
    TooShort,
    TooFewSamples,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DetectedKind {
    /// A new version is slower.
    Deploy,
    /// A function became slower without a deploy.
    Step,
    /// A level keeps growing.
    Growth,
}

/// A regression. Its function and version identify it; its times can move a little between analyses.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Detected {
    pub kind: DetectedKind,
    pub function: String,
    /// The version that brought it, if a deploy did.
    pub version: Option<String>,
    pub previous_version: Option<String>,
    pub since_ms: i64,
    /// The time of a rollback or fix. A gap in the data ends nothing.
    pub ended_ms: Option<i64>,
    pub before: ShareEstimate,
    pub after: ShareEstimate,
    /// The relative change of the cost of an affected instance.
    pub change: f64,
    /// The additional rate or level of all affected instances.
    pub cost: f64,
    /// The growth of the level of one instance.
    pub growth_per_hour: Option<f64>,
    pub affected_instances: u32,
    pub instances: u32,
    /// The sides of a comparison that shows it.
    pub baseline: HistoryScope,
    pub regressed: HistoryScope,
}

impl Detected {
    /// Returns a step that has not ended.
    pub(crate) fn of(suspect: &Suspect, contrast: &Contrast, since_ms: i64, affected: f64, instances: f64) -> Detected {
        let [before, after] = &contrast.windows;
        let side = |scope: &HistoryScope| {
            let has_versions = contrast.windows.iter().any(|window| window.scope.version.as_deref() != Some(""));
            HistoryScope { version: scope.version.clone().filter(|_| has_versions), ..scope.clone() }
        };
        Detected {
            kind: DetectedKind::Step,
            function: suspect.function.to_string(),
            version: None,
            previous_version: None,
            since_ms,
            ended_ms: None,
            before: suspect.shares[0],
            after: suspect.shares[1],
            change: suspect.change,
            cost: after.load.per_instance() * affected * suspect.change / (1.0 + suspect.change),
            growth_per_hour: None,
            affected_instances: (affected.round() as u32).max(1),
            instances: (instances.round() as u32).max(1),
            baseline: side(&before.scope),
            regressed: side(&after.scope),
        }
    }

    /// Returns whether a later regression is this one again: the same function, from the same old level.
    fn includes(&self, later: &Detected) -> bool {
        let is_open = self.ended_ms.is_none_or(|ended_ms| later.since_ms <= ended_ms);
        let is_further = later.before.share > (self.before.share + self.after.share) / 2.0;
        self.function == later.function && is_open && (!is_further || self.version == later.version)
    }
}

/// Returns the regressions that were in effect at some time of a range. They may have begun up to [`BASELINE_MS`] before
/// it. The analysis needs about `max_bytes`, besides two trees.
pub async fn detect<H: History>(
    history: &H,
    measure: ValueMeaning,
    from_ms: i64,
    until_ms: i64,
    max_bytes: usize,
) -> Result<Detection, H::Error> {
    let (from_ms, until_ms) = (from_ms.clamp(0, MAX_TIME), until_ms.clamp(0, MAX_TIME));
    let mut fleet = None;
    if from_ms < until_ms {
        fleet = Fleet::read(history, &HistoryScope::all((from_ms - BASELINE_MS).max(0), until_ms)).await?;
    }
    // The data may fill only a small part of a long range.
    if let Some(Fleet { whole, step, .. }) = &fleet
        && *step > 5 * crate::MINUTE
        && 2 * (whole.until_ms - whole.from_ms) < until_ms - from_ms
    {
        fleet = Fleet::read(history, &HistoryScope::all(whole.from_ms, whole.until_ms)).await?;
    }
    let last_data_ms = fleet.as_ref().map(|fleet| fleet.whole.until_ms);
    let Some(fleet) = fleet.filter(|fleet| fleet.whole.until_ms > from_ms) else {
        return Ok(Detection { regressions: Vec::new(), sufficiency: Sufficiency::NoData, last_data_ms });
    };
    let mut reader = Reader::new(history, measure, max_bytes);
    let (found, sufficiency) = match measure.quantity {
        QuantityKind::Rate => of_rate(&mut reader, &fleet).await?,
        QuantityKind::Level => growth::regressions(&mut reader, &fleet).await?,
    };
    let mut regressions = distinct(found);
    regressions.retain(|found| found.ended_ms.is_none_or(|ended_ms| ended_ms > from_ms));
    regressions.sort_by(|a, b| b.cost.total_cmp(&a.cost));
    let sufficiency = if regressions.is_empty() { sufficiency } else { Sufficiency::Enough };
    Ok(Detection { regressions, sufficiency, last_data_ms })
}

async fn of_rate<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
) -> Result<(Vec<Detected>, Sufficiency), H::Error> {
    // Without a deploy, only a step can be found, and none is old enough yet.
    if fleet.runs.len() < 2 && fleet.whole.until_ms - fleet.whole.from_ms < steps::MIN_AGE {
        return Ok((Vec::new(), Sufficiency::TooShort));
    }
    let grid = Grid::read(reader, fleet).await?;
    let windows = Windows::new(fleet, &grid);
    let deploys = deploys::compare(reader, windows, &grid).await?;
    let mut found = deploys::regressions(reader, fleet, &grid, &deploys).await?;
    found.extend(steps::regressions(reader, windows, &grid, &deploys).await?);

    let covered_ms = fleet.load(&fleet.whole, fleet.whole.from_ms, fleet.whole.until_ms).covered_ms;
    let samples = median(grid.cells.iter().map(|(_, cell)| cell.samples)).unwrap_or(0.0);
    let sufficiency = if deploys.iter().any(|deploy| deploy.contrast.has_samples()) {
        Sufficiency::Enough
    } else if covered_ms < 2.0 * steps::MIN_AGE as f64 {
        Sufficiency::TooShort
    } else if samples * (HOUR as f64 / grid.step as f64) < MIN_SAMPLES {
        Sufficiency::TooFewSamples
    } else {
        Sufficiency::Enough
    };
    Ok((found, sufficiency))
}

/// Joins the findings of one cause. If it ended and came back with the same version, the latest time stays.
fn distinct(mut found: Vec<Detected>) -> Vec<Detected> {
    // A step at the time of a deploy is that deploy.
    found.sort_by_key(|found| found.since_ms + if found.kind == DetectedKind::Step { HOUR / 2 } else { 0 });
    let mut kept: Vec<Detected> = Vec::new();
    for later in found {
        if let Some(first) = kept.iter_mut().find(|first| first.includes(&later)) {
            first.ended_ms = first.ended_ms.zip(later.ended_ms).map(|(a, b)| a.max(b));
        } else {
            kept.retain(|first| (&first.function, &first.version) != (&later.function, &later.version));
            kept.push(later);
        }
    }
    kept
}

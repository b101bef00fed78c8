//! Says in one sentence what has changed, and whether the leading figure shows a change of the code.
//!
//! The first of these that applies gives the sentence:
//!
//! 1. The runs may have a fixed time, so nothing can be called slower.
//! 2. Some functions are causes: `1 function slower, 0 faster`.
//! 3. The counts of requests tell what has changed: `only the traffic changed`.
//! 4. Most functions grew or shrank alike, or nothing changed.

use flamestore_report::answer::{Figure, Tone};
use flamestore_report::traffic::{SAME_COST, TrafficChange};
use flamestore_report::{Conclusion, Report, RowKind, signed};

use super::{causes, kind_words};

const FIXED_TIME: &str = "the runs may have a fixed time, so the profiles show only where that time went";

pub(super) fn sentence(report: &Report) -> String {
    if report.benchmark_advice.is_some() {
        return FIXED_TIME.to_owned();
    }
    if report.verdict != Conclusion::Changed
        && let Some(sentence) = of_requests(report)
    {
        return sentence;
    }
    match report.verdict {
        Conclusion::Changed if report.common == 0.0 => count_causes(report),
        Conclusion::Changed => {
            format!("{}; besides, {} by {}", count_causes(report), alike(report), signed(report.common))
        }
        Conclusion::GrewAlike | Conclusion::ShrankAlike => alike(report).to_owned(),
        Conclusion::Unchanged if report.is_of_runs() => "no function stands out".to_owned(),
        Conclusion::Unchanged => "no function changed beyond noise".to_owned(),
        Conclusion::NoData => "a side has no samples".to_owned(),
    }
}

pub(super) fn alike(report: &Report) -> &'static str {
    if report.common > 0.0 { "most functions grew alike" } else { "most functions shrank alike" }
}

fn count_causes(report: &Report) -> String {
    // The limit of the request has left out some causes.
    if report.breakdown.as_ref().is_some_and(|breakdown| breakdown.other_causes.is_some()) {
        return "some functions changed beyond noise".to_owned();
    }
    let slower = count(report, RowKind::Slower);
    let faster = count(report, RowKind::Faster);
    let noun = if slower == 1 { "function" } else { "functions" };
    let words = kind_words(report);
    format!("{slower} {noun} {}, {faster} {}", words.slower, words.faster)
}

fn count(report: &Report, kind: RowKind) -> usize {
    causes(report).iter().filter(|cause| cause.kind == kind).count()
}

fn of_requests(report: &Report) -> Option<String> {
    let requests = report.requests.as_ref()?;
    if let Some(all) = requests.all_requests {
        return Some(all.words());
    }
    if count(report, RowKind::Traffic) == 0 {
        return None;
    }
    let has_dearer_endpoint = requests.endpoints.iter().any(|endpoint| endpoint.cost_of_each >= Some(SAME_COST));
    Some(if has_dearer_endpoint { "mostly the traffic changed" } else { "only the traffic changed" }.to_owned())
}

#[derive(Clone, Copy)]
pub(super) enum Direction {
    Up,
    Down,
}

impl Direction {
    /// Returns the direction that the sentence states. If there are causes, it is that of the largest.
    pub(super) fn of_conclusion(report: &Report) -> Option<Direction> {
        let do_requests_cost_more = report.requests.as_ref().is_some_and(|it| it.all_requests.is_some());
        match report.verdict {
            Conclusion::Changed if causes(report).first()?.kind == RowKind::Faster => Some(Direction::Down),
            Conclusion::Changed | Conclusion::GrewAlike => Some(Direction::Up),
            _ if do_requests_cost_more => Some(Direction::Up),
            Conclusion::ShrankAlike => Some(Direction::Down),
            Conclusion::Unchanged | Conclusion::NoData => None,
        }
    }

    pub(super) fn is_that_of(self, figure: &Figure) -> bool {
        match self {
            Direction::Up => figure.change > 0.0,
            Direction::Down => figure.change < 0.0,
        }
    }
}

/// With less load, a function can be slower while the whole shrinks. The figure then shows the load, and stays quiet.
pub(super) fn tone(report: &Report, lead: Option<&Figure>) -> Tone {
    let (Some(lead), Some(direction)) = (lead, Direction::of_conclusion(report)) else { return Tone::Quiet };
    if !report.doubts.is_empty() || !is_change_of_code(report) || !direction.is_that_of(lead) {
        return Tone::Quiet;
    }
    match direction {
        Direction::Up => Tone::Grew,
        Direction::Down => Tone::Shrank,
    }
}

fn is_change_of_code(report: &Report) -> bool {
    if report.benchmark_advice.is_some() {
        return false;
    }
    let do_requests_cost_more = report.requests.as_ref().and_then(TrafficChange::regression).is_some();
    // Sides that ran at the same time had about the same load, unless their counts tell.
    let has_same_load = report.concurrent && report.requests.is_none();
    report.verdict == Conclusion::Changed || do_requests_cost_more || has_same_load
}

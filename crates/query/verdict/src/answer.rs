//! Puts a finished comparison into words. The web UI, flamectl and MCP print them, and have none of their own.
//!
//! If four pods become two, and each costs 20 % more in all functions, the answer has these parts:
//!
//! ```text
//! lead        cost per instance +20.0% (noise ±0.5%)
//! second      total -40.0% (noise ±0.5%), 4.00 cores → 2.40 cores, 4 → 2 instances
//! conclusion  most functions grew alike
//! rest        more load, or a slower machine
//! ```
//!
//! The causes are read from the breakdown and not from the rows, so a search for functions does not change the answer.

mod caveats;
mod conclusion;
pub(crate) mod figures;
mod rest;
#[cfg(test)]
mod tests;

use flamestore_model::meaning::is_waiting;
use flamestore_model::meaning::table::WALL_TIME;
use flamestore_model::{ProfileType, QuantityKind};
use flamestore_report::answer::{ComparisonAnswer, KindWords};
use flamestore_report::traffic::TrafficLine;
use flamestore_report::{CauseCost, Conclusion, MAX_INSTANCE_RATIO, Report};

/// Where the profiles of a comparison come from, which its report does not tell.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sides {
    /// They are stored in a server.
    Stored,
    /// They are files, and one or both are recordings of a running service.
    Files,
    /// They are files of runs. The report itself knows runs of rates, but not those of gauges.
    FilesOfRuns,
}

/// Returns the answer for a report that has its doubts.
pub(crate) fn of(report: &Report, sides: Sides) -> ComparisonAnswer {
    let are_runs = sides == Sides::FilesOfRuns || report.is_of_runs();
    let conclusion = conclusion::sentence(report);
    let mut figures = figures::in_order(report, are_runs).into_iter();
    let lead = figures.next();
    let headline = match &lead {
        Some(lead) if !are_runs => format!("{}: {conclusion}", lead.text),
        _ => conclusion.clone(),
    };
    ComparisonAnswer {
        tone: conclusion::tone(report, lead.as_ref()),
        lead,
        second: figures.next(),
        conclusion,
        headline,
        rest: rest::of(report, are_runs),
        traffic: traffic(report),
        doubts: report.doubts.iter().map(|doubt| format!("Doubt: {}. {}.", doubt.reason, doubt.remedy)).collect(),
        caveats: caveats::of(report, sides),
        kinds: kind_words(report),
        are_runs,
    }
}

/// A gauge has no speed, and in a fixed time a function that takes more of it need not be slower.
pub(crate) fn kind_words(report: &Report) -> KindWords {
    let (slower, faster) = if report.quantity == QuantityKind::Level || report.benchmark_advice.is_some() {
        ("grew", "shrank")
    } else if profile_type(report).is_some_and(|it| is_waiting(&it)) {
        ("waited more", "waited less")
    } else {
        ("slower", "faster")
    };
    // With another load, such a function has changed by much more than its noise.
    let noise = if report.common == 0.0 { "noise" } else { "no cause" };
    // The handler of another endpoint has not moved.
    let moved = if report.are_endpoints { "alike" } else { "moved" };
    KindWords {
        slower: slower.to_owned(),
        faster: faster.to_owned(),
        moved: moved.to_owned(),
        follows: "follows".to_owned(),
        noise: noise.to_owned(),
        traffic: "traffic".to_owned(),
    }
}

/// A growth of all requests is the last line if there are causes. Without them, it is the conclusion.
fn traffic(report: &Report) -> Vec<TrafficLine> {
    let Some(requests) = &report.requests else { return Vec::new() };
    let mut lines = requests.in_words();
    if let Some(all) = requests.all_requests
        && report.verdict == Conclusion::Changed
    {
        lines.push(TrafficLine::of_service(format!("besides, {}", all.words())));
    }
    lines
}

/// Returns the causes, the largest first, and then the functions that only have other traffic.
fn causes(report: &Report) -> &[CauseCost] {
    report.breakdown.as_ref().map_or(&[], |breakdown| &breakdown.causes)
}

fn profile_type(report: &Report) -> Option<ProfileType> {
    ProfileType::parse(&report.profile_type).ok()
}

fn is_wall_time(report: &Report) -> bool {
    profile_type(report).is_some_and(|it| WALL_TIME.includes(&it))
}

/// Returns whether the code without a cause has changed less in all instances together than in one instance.
fn is_total_steadier(report: &Report) -> bool {
    let of_instance = 1.0 + report.common;
    let together = of_instance * (report.right.instances / report.left.instances);
    together.ln().abs() < of_instance.ln().abs()
}

/// Returns whether the service was scaled between the sides. A canary beside nine pods is no scaling.
fn is_scaled(report: &Report) -> bool {
    let ratio = report.right.instances / report.left.instances;
    !report.concurrent && ratio.ln().abs() > MAX_INSTANCE_RATIO.ln()
}

//! Chooses the figure with which a comparison leads.
//!
//! Runs have only their whole amounts, and sides that ran at the same time only the cost of an instance. Otherwise the total
//! of the service leads: it is what the service costs, and it stays the same if the load is spread over other instances. The
//! cost of an instance leads instead in two cases:
//!
//! - Each side has one instance, so both figures are the same.
//! - The instances have followed the load, and only their cost shows what the conclusion says. If four pods become two and a
//!   function adds 15 % to each, the total has fallen by 42 %, which must not stand above "1 function slower".

use flamestore_model::measure::{Gauge, Measure, instances};
use flamestore_report::answer::{Basis, Figure};
use flamestore_report::{Conclusion, MAX_INSTANCE_RATIO, Report, signed};

use super::conclusion::Direction;
use super::{is_scaled, is_total_steadier, profile_type};

/// Returns up to two figures, the leading one first.
pub(super) fn in_order(report: &Report, are_runs: bool) -> Vec<Figure> {
    let Some(instance) = of_instance(report) else { return Vec::new() };
    let Some(total) = of_whole(report) else { return vec![instance] };
    if are_runs {
        vec![total]
    } else if has_one_instance(report) || only_instance_agrees(report, &instance, &total) {
        vec![instance, total]
    } else {
        vec![total, instance]
    }
}

/// Returns whether a figure has changed by more than its noise.
fn is_beyond_noise(report: &Report, figure: &Figure) -> bool {
    figure.change.abs() > noise(report, figure.basis)
}

/// Returns a text such as `total +15.0%`.
pub(crate) fn change_words(basis: Basis, change: f64) -> String {
    let title = match basis {
        Basis::Total => "total",
        Basis::Instance => "cost per instance",
        Basis::Run => "whole run",
    };
    format!("{title} {}", signed(change))
}

fn noise(report: &Report, basis: Basis) -> f64 {
    match basis {
        Basis::Total => report.total_noise.unwrap_or(report.noise),
        Basis::Instance | Basis::Run => report.noise,
    }
}

/// A restart makes the mean number of instances a little more than 1.
fn has_one_instance(report: &Report) -> bool {
    report.left.instances.max(report.right.instances) <= MAX_INSTANCE_RATIO
}

fn only_instance_agrees(report: &Report, instance: &Figure, total: &Figure) -> bool {
    let Some(direction) = Direction::of_conclusion(report) else { return false };
    // An autoscaler answers slower code with more pods, each of which can then cost less.
    if is_total_steadier(report) || report.verdict == Conclusion::ShrankAlike {
        return false;
    }
    let shows_it = |figure: &Figure| direction.is_that_of(figure) && is_beyond_noise(report, figure);
    direction.is_that_of(instance) && (!direction.is_that_of(total) || (shows_it(instance) && !shows_it(total)))
}

fn of_instance(report: &Report) -> Option<Figure> {
    let change = report.change?;
    let text = words_with_noise(report, Basis::Instance, change);
    Some(Figure { basis: Basis::Instance, before: report.left.cost, after: report.right.cost, change, text })
}

fn of_whole(report: &Report) -> Option<Figure> {
    let change = report.total_change?;
    Some(if report.is_of_runs() { of_run(report, change) } else { of_all_instances(report, change) })
}

fn of_run(report: &Report, change: f64) -> Figure {
    let before = report.left.sum as f64;
    let after = report.right.sum as f64;
    let text = format!("{}: {}", change_words(Basis::Run, change), both_sides(report, before, after));
    Figure { basis: Basis::Run, before, after, change, text }
}

fn of_all_instances(report: &Report, change: f64) -> Figure {
    let Report { left, right, .. } = report;
    let mut text = words_with_noise(report, Basis::Total, change);
    text += &format!(", {}", both_sides(report, left.value, right.value));
    if is_scaled(report) {
        text += &format!(", {} → {}", (left.instances * 10.0).round() / 10.0, instances(right.instances));
    }
    Figure { basis: Basis::Total, before: left.value, after: right.value, change, text }
}

fn words_with_noise(report: &Report, basis: Basis, change: f64) -> String {
    format!("{} (noise ±{:.1}%)", change_words(basis, change), 100.0 * noise(report, basis))
}

fn both_sides(report: &Report, before: f64, after: f64) -> String {
    let gauge = profile_type(report).map_or(Gauge::Level(Measure::of(&report.unit)), |it| report.gauge(&it));
    format!("{} → {}", gauge.show(before), gauge.show(after))
}

//! Chooses the figure with which a comparison leads.
//!
//! Runs have only their whole amounts, and sides that ran at the same time only the cost of an instance. Otherwise the total
//! of the service leads, because that is what it costs. The cost of an instance leads instead in two cases:
//!
//! - Each side has one instance, so both figures are the same.
//! - Only that cost has moved as the conclusion says. If four pods become two and a function adds 15 % to each, the total
//!   has fallen by 42 %, which must not stand above "1 function slower".

use flamestore_model::measure::{Gauge, Measure, instances};
use flamestore_report::answer::{Basis, Figure};
use flamestore_report::{MAX_INSTANCE_RATIO, Report, signed};

use super::conclusion::Direction;
use super::{is_scaled, profile_type};

/// Scaling makes the cost of an instance very noisy, but not the total. So a total of +15 % leads beside a noise of 30 %.
const MAX_EVENED_OUT: f64 = 0.05;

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

/// A restart makes the mean number of instances a little more than 1.
fn has_one_instance(report: &Report) -> bool {
    report.left.instances.max(report.right.instances) <= MAX_INSTANCE_RATIO
}

fn only_instance_agrees(report: &Report, instance: &Figure, total: &Figure) -> bool {
    let Some(direction) = Direction::of_conclusion(report) else { return false };
    // If half the pods cost twice as much, the sign of the total is chance.
    let is_evened_out = is_scaled(report) && total.change.abs() <= report.noise.min(MAX_EVENED_OUT);
    direction.is_that_of(instance) && (!direction.is_that_of(total) || is_evened_out)
}

pub(super) fn of_instance(report: &Report) -> Option<Figure> {
    let change = report.change?;
    Some(Figure {
        basis: Basis::Instance,
        before: report.left.cost,
        after: report.right.cost,
        change,
        text: format!("cost per instance {} (noise ±{:.1}%)", signed(change), report.noise * 100.0),
    })
}

fn of_whole(report: &Report) -> Option<Figure> {
    let change = report.total_change?;
    Some(if report.is_of_runs() { of_run(report, change) } else { of_all_instances(report, change) })
}

fn of_run(report: &Report, change: f64) -> Figure {
    let before = report.left.sum as f64;
    let after = report.right.sum as f64;
    let text = format!("whole run {}: {}", signed(change), both_sides(report, before, after));
    Figure { basis: Basis::Run, before, after, change, text }
}

fn of_all_instances(report: &Report, change: f64) -> Figure {
    let Report { left, right, .. } = report;
    let mut text = format!("total {}: {}", signed(change), both_sides(report, left.value, right.value));
    if is_scaled(report) {
        text += &format!(", {} → {}", (left.instances * 10.0).round() / 10.0, instances(right.instances));
    }
    Figure { basis: Basis::Total, before: left.value, after: right.value, change, text }
}

fn both_sides(report: &Report, before: f64, after: f64) -> String {
    let gauge = profile_type(report).map_or(Gauge::Level(Measure::of(&report.unit)), |it| report.gauge(&it));
    format!("{} → {}", gauge.show(before), gauge.show(after))
}

//! Turns a suspect into a finding, with the measured change of the cost and its parts.
//!
//! If an instance costs 30 % more, that can be 15 % in the suspect, 5 % in other suspects, 4 % in the garbage collector
//! and 6 % more load. The whole change is measured in the totals of the timeline, and divided by the shares.
//!
//! More time has less noise, but also more drift of the traffic. So the [longest parts](longest_parts) of both sides are
//! measured, unless their load differs more than that of the minutes [next to the change](nearest_parts).

use flamestore_compare::{STEADIER, Sides};
use flamestore_model::senders::WarmUp;
use flamestore_report::INTERVAL_SCORE;
use flamestore_report::regressions::{InstanceCount, MeasuredChange, MeasuredRange};

use super::Contrast;
use crate::deploys::MIN_AGE_MS;
use crate::effects::runtime_change;
use crate::finding::{Evidence, Finding};
use crate::fleet::{Fleet, floor_to};
use crate::history::HistoryScope;
use crate::suspect::Suspect;
use crate::window::{SIDE_MS, Window};

/// A cost is measured over at least this many steps of the timeline, because one step can hold both sides. With steps of
/// ten minutes, it is measured for 40 minutes, although a quarter of a side of two hours has only 30.
const MIN_MEASURED_STEPS: i64 = 4;

/// Numbers of instances.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Exposure {
    /// Those like the second side, such as all that run the slower version. Not all of them need have the change.
    pub(crate) exposed: f64,
    pub(crate) total: f64,
}

/// The change of the whole cost between a part of each side.
struct Measurement {
    parts: Sides<Window>,
    cost_ratio: f64,
    /// The ratio is that of the sum of all instances, and not that of one.
    is_of_all_instances: bool,
}

impl Contrast {
    /// Returns a finding without a version and without an end.
    pub(crate) fn finding(&self, fleet: &Fleet, suspect: &Suspect, since_ms: i64, exposure: Exposure) -> Finding {
        Finding {
            function: suspect.function.to_string(),
            caller: suspect.site.caller.clone(),
            call: suspect.site.call.clone(),
            has_grown_as_whole: suspect.site.has_grown_as_whole,
            since_ms,
            shares: suspect.shares,
            beside: suspect.beside.clone(),
            change: suspect.change / suspect.affected,
            cost: self.windows.after.load.per_instance() * exposure.exposed * suspect.part,
            instances: InstanceCount {
                affected: ((exposure.exposed * suspect.affected).round() as u32).max(1),
                total: (exposure.total.round() as u32).max(1),
            },
            scopes: self.scopes_of_finding(),
            measured: Some(self.measured_change(fleet, suspect)),
            evidence: Evidence::Share { work: suspect.site.work, is_certain: suspect.is_certain },
            ..Finding::default()
        }
    }

    /// A service without a version label needs no condition on that label.
    fn scopes_of_finding(&self) -> Sides<HistoryScope> {
        let scopes = self.scopes();
        if [&scopes.before, &scopes.after].iter().all(|scope| scope.version.as_deref() == Some("")) {
            return scopes.map(|scope| HistoryScope { version: None, ..scope });
        }
        scopes
    }

    /// Divides the change of the cost of an instance that has a suspect.
    fn measured_change(&self, fleet: &Fleet, suspect: &Suspect) -> MeasuredChange {
        if self.is_warming_up {
            return self.change_of_causes(suspect);
        }
        let Measurement { parts, cost_ratio, is_of_all_instances } = self.best_measurement(fleet);
        let in_mean_instance = suspect.part * cost_ratio;
        let in_affected_instance = in_mean_instance / suspect.affected;
        let others =
            self.certain_suspects().filter(|other| other.function != suspect.function && !other.is_of_runtime());
        let other_functions = others.map(|other| other.part * cost_ratio).sum();
        let mut runtime = runtime_change(self.runtime, cost_ratio, self.load_ratio_with(cost_ratio));
        if suspect.is_of_runtime() {
            runtime = (runtime - in_mean_instance).max(0.0);
        }
        let whole = cost_ratio - 1.0 - in_mean_instance + in_affected_instance;
        let is_comparable = suspect.affected >= 1.0 && !self.has_cold_baseline;
        MeasuredChange {
            ranges: Some([range_of(&parts.before), range_of(&parts.after)]),
            is_of_all_instances,
            at_equal_load: is_comparable.then(|| self.cost_ratio() / self.load_ratio - 1.0),
            ..MeasuredChange::new(whole, in_affected_instance, runtime, other_functions)
        }
    }

    /// Prefers the longest parts, unless their load differs more, beyond sampling. If the unchanged stacks cost 1 % more
    /// in the nearest minutes and 8 % more in the longest parts, the traffic has drifted.
    fn best_measurement(&self, fleet: &Fleet) -> Measurement {
        let nearest = self.measurement(nearest_parts(fleet, self.windows.as_ref()));
        let longest = self.measurement(longest_parts(fleet, self.windows.as_ref(), &nearest.parts));
        let noise = INTERVAL_SCORE * (1.0 / self.shares.before.samples + 1.0 / self.shares.after.samples).sqrt();
        let is_steady = self.load_change_with(longest.cost_ratio) <= self.load_change_with(nearest.cost_ratio) + noise;
        if is_steady { longest } else { nearest }
    }

    /// An autoscaler spreads the same load over more instances, each of which then costs as much as before. So the sum
    /// of all instances is measured instead if its load is much steadier.
    fn measurement(&self, parts: Sides<Window>) -> Measurement {
        let ratio_of_one = parts.as_ref().map(|part| part.load.per_instance()).ratio();
        let ratio_of_all = parts.as_ref().map(|part| part.load.mean()).ratio();
        let is_of_all_instances = STEADIER * self.load_change_with(ratio_of_all) < self.load_change_with(ratio_of_one);
        let cost_ratio = if is_of_all_instances { ratio_of_all } else { ratio_of_one };
        Measurement { parts, cost_ratio, is_of_all_instances }
    }

    /// Returns the change that the causes add at equal load. During a warm-up, no more than that is known to last.
    fn change_of_causes(&self, suspect: &Suspect) -> MeasuredChange {
        let own = suspect.change / suspect.affected;
        let others = self.suspects.iter().filter(|other| other.function != suspect.function);
        let other_functions: f64 = others.map(|other| other.change).sum();
        MeasuredChange::new(own + other_functions, own, 0.0, other_functions)
    }

    /// Returns the ratio of the load if that of the whole cost is another one than between the windows.
    fn load_ratio_with(&self, cost_ratio: f64) -> f64 {
        self.load_ratio * cost_ratio / self.cost_ratio()
    }

    /// Returns the distance of that ratio from 1, in which a halving counts like a doubling.
    fn load_change_with(&self, cost_ratio: f64) -> f64 {
        self.load_ratio_with(cost_ratio).ln().abs()
    }
}

/// Returns about a quarter of each side, next to the change, where the traffic differs least. For sides of 30 minutes
/// around a deploy at 10:00, these are 9:51 to 9:59 and 10:05 to 10:13.
fn nearest_parts(fleet: &Fleet, sides: Sides<&Window>) -> Sides<Window> {
    let Sides { before, after } = sides;
    let step_ms = fleet.step_ms;
    let round_up = |time_ms: i64| floor_to(time_ms + step_ms - 1, step_ms);
    let length_ms = round_up((before.scope.length().max(SIDE_MS) / 4).max(MIN_MEASURED_STEPS * step_ms));
    // A slow warm-up is before the window, but the instances of a rollout start some minutes apart.
    let after_from_ms = round_up(after.scope.from_ms + (after.scope.length() / 4).min(MIN_AGE_MS));
    let after_until_ms = after_from_ms + length_ms;
    let before_until_ms = end_of_baseline(fleet, before, after_until_ms);
    Sides {
        before: part_of(fleet, before, before_until_ms - length_ms, before_until_ms),
        after: part_of(fleet, after, after_from_ms, after_until_ms),
    }
}

/// Extends the nearest parts to the end of the second side, and by as much in the first, but not into its warm-up. For
/// sides of 30 minutes around a deploy at 10:00, these are 9:34 to 9:59 and 10:05 to 10:30.
fn longest_parts(fleet: &Fleet, sides: Sides<&Window>, nearest: &Sides<Window>) -> Sides<Window> {
    let after = part_of(fleet, sides.after, nearest.after.scope.from_ms, sides.after.scope.until_ms);
    let until_ms = end_of_baseline(fleet, sides.before, after.scope.until_ms).max(nearest.before.scope.until_ms);
    let warm_ms = sides.before.span_from_ms + WarmUp::Slow.ms();
    let from_ms = (until_ms - after.scope.length()).max(warm_ms).min(nearest.before.scope.from_ms);
    Sides { before: part_of(fleet, sides.before, from_ms, until_ms), after }
}

/// In the last step of the first side, its instances are drained or changed. If it still runs, as beside a canary, both
/// parts have the same time.
fn end_of_baseline(fleet: &Fleet, before: &Window, after_until_ms: i64) -> i64 {
    after_until_ms.min(floor_to(before.scope.until_ms, fleet.step_ms) - fleet.step_ms)
}

/// Returns the whole window if the part has no data.
fn part_of(fleet: &Fleet, window: &Window, from_ms: i64, until_ms: i64) -> Window {
    let scope = window.scope.during(from_ms.max(window.scope.from_ms), until_ms.min(window.scope.until_ms));
    let spans = fleet.spans.iter().filter(|span| Some(&span.version) == scope.version.as_ref());
    let mut loads = spans.map(|span| fleet.load(span, scope.from_ms, scope.until_ms));
    match loads.find(|load| load.per_instance() > 0.0) {
        Some(load) => Window { scope, load, ..*window },
        None => window.clone(),
    }
}

fn range_of(Window { scope, load, .. }: &Window) -> MeasuredRange {
    MeasuredRange { from_ms: scope.from_ms, until_ms: scope.until_ms, instances: load.instances() }
}

#[cfg(test)]
mod tests {
    use flamestore_model::time::{HOUR_MS, MINUTE_MS};

    use super::*;
    use crate::history::{LoadPoint, VersionSeries};

    /// Returns the measured minutes of two sides of two hours.
    fn measured_minutes(step_minutes: i64) -> Sides<i64> {
        let step_ms = step_minutes * MINUTE_MS;
        let point = |step: i64| LoadPoint { time_ms: step * step_ms, value: 1.0, instances: 1.0 };
        let points = (0..4 * HOUR_MS / step_ms).map(point).collect();
        let series = VersionSeries { version: "1".into(), points, profile_ms: 15_000 };
        let fleet = Fleet::of(vec![series], step_ms, 4 * HOUR_MS).unwrap();
        let span = &fleet.spans[0];
        let sides = Sides { before: 0, after: 2 * HOUR_MS }.map(|from_ms| {
            let until_ms = from_ms + 2 * HOUR_MS;
            Window { scope: span.scope(from_ms, until_ms), load: fleet.load(span, from_ms, until_ms), span_from_ms: 0 }
        });
        nearest_parts(&fleet, sides.as_ref()).map(|part| part.scope.length() / MINUTE_MS)
    }

    #[test]
    fn the_nearest_parts_have_a_quarter_of_a_side_and_at_least_four_steps() {
        assert_eq!(measured_minutes(5), Sides { before: 30, after: 30 });
        assert_eq!(measured_minutes(10), Sides { before: 40, after: 40 });
    }
}

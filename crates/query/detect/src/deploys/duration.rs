//! Follows a regression of a deploy through the later versions, to find its end and its instances.
//!
//! A version inherits the regression from the one that it replaces, unless it is a rollback or its own deploy shows a
//! fix. The regression ends with the last version that has it, or earlier if the share falls back while that version
//! runs. If version 2 is slower, 3 changes other code and 4 has the fix, the finding names 2 and ends when 3 does. A
//! restart that shows a fix ends it too.

use flamestore_compare::Sides;

use super::{Deploy, start_of};
use crate::change_point::{MIN_DURATION_MS, locate_change, recovery};
use crate::contrast::{Contrast, Exposure};
use crate::finding::Finding;
use crate::fleet::{Fleet, VersionSpan};
use crate::function_shares::{FunctionKey, Portion};
use crate::grid::Grid;
use crate::history::History;
use crate::reader::Reader;
use crate::suspect::Suspect;
use crate::timeline::Point;

/// The spans that have a regression.
struct AffectedSpans<'a> {
    spans: Vec<&'a VersionSpan>,
    /// One of them has its code in other stacks, so the keys of the suspect no longer measure it.
    has_moved: bool,
    /// The time of a restart that has fixed it.
    fixed_ms: Option<i64>,
}

/// The effect of a later deploy on a regression.
enum Outcome {
    Kept,
    Moved,
    Fixed,
}

/// Returns the finding of a suspect of a deploy, or `None` if it was a transient.
pub(super) async fn finding<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    grid: &Grid,
    deploy: &Deploy,
    later_deploys: &[Deploy],
    suspect: &Suspect,
) -> Result<Option<Finding>, H::Error> {
    let Sides { before: old, after: new } = deploy.spans(fleet);
    let affected = affected_spans(fleet, deploy, later_deploys, suspect);
    let mut ended_ms = fleet.as_end(affected.spans.iter().map(|span| span.until_ms).max().unwrap_or(new.until_ms));
    if affected.fixed_ms.is_some() {
        ended_ms = affected.fixed_ms;
    } else if let Some(recovered_ms) = time_of_recovery(reader, fleet, grid, &affected, new.from_ms, suspect).await? {
        if recovered_ms - new.from_ms < MIN_DURATION_MS {
            return Ok(None);
        }
        ended_ms = Some(recovered_ms);
    }
    let exposure = exposure(fleet, &affected.spans, ended_ms.is_none());
    let since_ms = if deploy.is_restart() { old.until_ms } else { start_of(reader, fleet, new).await? };
    let found = Finding { ended_ms, ..deploy.contrast.finding(fleet, suspect, since_ms, exposure) };
    Ok(Some(deploy.attribute(fleet, found)))
}

fn affected_spans<'a>(
    fleet: &'a Fleet,
    deploy: &Deploy,
    later_deploys: &[Deploy],
    suspect: &Suspect,
) -> AffectedSpans<'a> {
    let first = deploy.succession.indexes.after;
    let mut indexes = vec![first];
    let mut has_moved = false;
    for (index, span) in fleet.spans.iter().enumerate().skip(first + 1) {
        let replaces_affected = fleet.predecessor(span).is_some_and(|old| indexes.contains(&old));
        if !replaces_affected || fleet.is_rollback(span, &fleet.spans[first]) {
            continue;
        }
        // A version that cannot be measured is assumed to have the regression.
        let later = measured_deploys(later_deploys, index).find(|later| !later.is_restart());
        if !has_moved && let Some(later) = later {
            match outcome(&later.contrast, suspect) {
                Outcome::Kept => {}
                Outcome::Moved => has_moved = true,
                Outcome::Fixed => continue,
            }
        }
        indexes.push(index);
    }
    let restarts = indexes.iter().flat_map(|index| measured_deploys(later_deploys, *index));
    let mut fixes = restarts.filter(|it| it.is_restart() && matches!(outcome(&it.contrast, suspect), Outcome::Fixed));
    let fixed_ms = fixes.next().map(|fix| fix.spans(fleet).after.from_ms);
    AffectedSpans { spans: indexes.iter().map(|index| &fleet.spans[*index]).collect(), has_moved, fixed_ms }
}

/// Returns the deploy and the restarts of a span that have enough samples.
fn measured_deploys(deploys: &[Deploy], index: usize) -> impl Iterator<Item = &Deploy> {
    deploys.iter().filter(move |deploy| deploy.succession.indexes.after == index && deploy.contrast.has_samples())
}

/// A fix takes back half of the rise of the slower stacks, and a quarter of it in their whole function. If only the
/// stacks fall, or if the function was renamed or inlined, the work has moved.
fn outcome(later: &Contrast, suspect: &Suspect) -> Outcome {
    let function = FunctionKey::total(&suspect.function);
    let have_stacks_fallen = later.rise(suspect.portion()) < -0.5 * suspect.rise();
    let has_function_fallen = later.rise(Portion { keys: &[function], ..suspect.portion() }) < -0.25 * suspect.rise();
    if !have_stacks_fallen {
        Outcome::Kept
    } else if has_function_fallen && !later.moved.contains(&function) {
        Outcome::Fixed
    } else {
        Outcome::Moved
    }
}

/// Returns the time after `from_ms` at which the share fell back while an affected version ran.
async fn time_of_recovery<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    grid: &Grid,
    affected: &AffectedSpans<'_>,
    from_ms: i64,
    suspect: &Suspect,
) -> Result<Option<i64>, H::Error> {
    if affected.has_moved {
        return Ok(None);
    }
    let mut timeline = grid.timeline(suspect.portion());
    timeline
        .points
        .retain(|point| point.from_ms >= from_ms && have_nearly_all_instances(fleet, &affected.spans, point));
    let Some(scope) = recovery(&timeline, suspect) else { return Ok(None) };
    locate_change(reader, scope, suspect.portion(), suspect.levels_of_fall()).await.map(Some)
}

/// A cell of the grid has all versions together. Beside nine old pods, a slow canary would look as if it had recovered.
fn have_nearly_all_instances(fleet: &Fleet, spans: &[&VersionSpan], point: &Point) -> bool {
    let instance_ms = |span: &VersionSpan| fleet.load(span, point.from_ms, point.until_ms).instance_ms;
    spans.iter().map(|span| instance_ms(span)).sum::<f64>() >= 0.9 * instance_ms(&fleet.whole)
}

/// Counts the instances of some spans: in the latest steps for an open finding, and otherwise at their peak.
fn exposure(fleet: &Fleet, spans: &[&VersionSpan], is_open: bool) -> Exposure {
    let all = fleet.whole.points.iter().rev().map(|point| exposure_at(fleet, spans, point.time_ms));
    let mut steps = Vec::from_iter(all.filter(|step| step.exposed > 0.0));
    if is_open {
        // The last step often lacks the instances whose profiles have not arrived.
        steps.truncate(3);
        let most = steps.iter().map(|step| step.exposed.round()).fold(0.0, f64::max);
        steps.retain(|step| step.exposed.round() == most);
    }
    // The number times its part prefers 10 of 10 instances to 10 of 12 during a rollout.
    let weight = |step: &Exposure| step.exposed * step.exposed / step.total;
    steps.into_iter().max_by(|a, b| weight(a).total_cmp(&weight(b))).unwrap_or(Exposure { exposed: 1.0, total: 1.0 })
}

fn exposure_at(fleet: &Fleet, spans: &[&VersionSpan], time_ms: i64) -> Exposure {
    let instances = |span: &VersionSpan| fleet.load(span, time_ms, time_ms + 1).instances();
    Exposure { exposed: spans.iter().map(|span| instances(span)).sum(), total: instances(&fleet.whole) }
}

#[cfg(test)]
mod tests {
    use flamestore_model::time::MINUTE_MS;

    use super::*;
    use crate::history::{LoadPoint, VersionSeries};

    /// Returns the exposure to version 2. Each version has its instances in each minute.
    fn exposure_of(old: &[f64], new: &[f64], is_open: bool) -> Exposure {
        let fleet = Fleet::of(vec![series("1", old), series("2", new)], MINUTE_MS, 3 * MINUTE_MS).unwrap();
        exposure(&fleet, &[&fleet.spans[1]], is_open)
    }

    fn series(version: &str, instances: &[f64]) -> VersionSeries {
        let points = (0..).zip(instances).map(|(minute, instances)| LoadPoint {
            time_ms: minute * MINUTE_MS,
            value: 1.0,
            instances: *instances,
        });
        VersionSeries { version: version.to_owned(), points: points.collect(), profile_ms: 30_000 }
    }

    #[test]
    fn an_incomplete_last_step_does_not_lower_the_instances_of_an_open_finding() {
        assert_eq!(exposure_of(&[3.0, 3.0], &[4.0, 4.0, 3.0], true), Exposure { exposed: 4.0, total: 7.0 });
    }

    #[test]
    fn an_ended_finding_has_the_instances_after_its_rollout() {
        assert_eq!(exposure_of(&[2.0], &[10.0, 10.0, 1.0], false), Exposure { exposed: 10.0, total: 10.0 });
    }
}

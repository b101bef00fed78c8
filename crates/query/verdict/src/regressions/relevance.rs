//! Decides which of the causes that were found are worth an alert. The others become notices: they are still listed, but alerts,
//! metrics and the gate of a rollout leave them out.
//!
//! The causes of one deploy, or of one change without a deploy, are judged together. They stay regressions if:
//!
//! 1. they are not likely to be traffic;
//! 2. they add at least `limits.min_regression_percent`, with the garbage collection that they cause;
//! 3. the whole cost has grown by half of that limit, as it was measured or at equal load.
//!
//! | causes | cost of an instance | its load | with the default of 5 % |
//! |---|---|---|---|
//! | +1.5 % | +46 % | any | a notice: they are small |
//! | +3 % and +4 % | +7 % | the same | regressions |
//! | +8 % | −10 % | the same | a notice: other code saves more |
//! | +8 % | −10 % | −17 % | a regression |
//!
//! Leaks and waiting are no parts of a cost, so these rules do not apply to them.
//!
//! A finding that has alerted becomes a notice again only if it [falls far below them](is_far_below_limit).

use flamestore_detect::{Detection, Finding};
use flamestore_model::frame::RuntimeWork;
use flamestore_report::regressions::{MeasuredChange, percent};

use super::details::has_function;
use crate::traffic::changes::Changes;

/// The whole cost must grow by this part of the limit. It is noisier than a cause, so causes of 6 % stand if it has grown by 3 %.
const MIN_MEASURED_PART: f64 = 0.5;

const MAY_BE_TRAFFIC: &str = "the requests have changed too, and can explain it";

/// Lets the counts of requests measure the cost at equal load. At another traffic they cannot, because the fixed work of an
/// instance is then divided among another number of requests.
pub fn with_counted_cost(found: Finding, changes: Changes<'_>) -> Finding {
    if changes.has_less_traffic() || changes.has_more_traffic() {
        return found;
    }
    let counted = changes.of_cost_at_equal_mix() - 1.0;
    let replace = |measured: MeasuredChange| MeasuredChange {
        at_equal_load: measured.at_equal_load.and(Some(counted)),
        ..measured
    };
    Finding { measured: found.measured.map(replace), ..found }
}

/// Makes a notice of a finding whose function may only have more calls, if the requests of its service could have brought those.
pub fn unless_more_calls(found: Finding, service: Changes<'_>) -> Finding {
    if found.has_grown_as_whole && !service.knows_endpoints() && service.may_have_busier_endpoint() {
        return Finding { notice_reason: Some(MAY_BE_TRAFFIC.to_owned()), ..found };
    }
    found
}

/// Moves the regressions that are not worth an alert to the notices. `min_change` is a fraction.
pub fn apply<E>(detection: &mut Detection<E>, min_change: f64) {
    let all = std::mem::take(&mut detection.regressions);
    for found in &all {
        let reason = if found.is_notice() { None } else { why_notice(found, &all, min_change) };
        if reason.is_some() {
            detection.add(Finding { notice_reason: reason, ..found.clone() });
            continue;
        }
        // This finding accounts for the cost of its version. An irrelevant one would hide that the cost is unexplained.
        detection
            .load_change
            .take_if(|load| found.version == load.version && (found.version.is_some() || found.is_restart));
        detection.add(found.clone());
    }
    // A young step holds a rollout back only if it can become a regression.
    detection.young.retain(|step| !step.is_notice());
    if detection.young.iter().map(|step| step.change).sum::<f64>() < min_change {
        detection.young.clear();
    }
}

/// Returns whether a finding is a notice whose causes add less than half of the limit, or whose whole cost has fallen. Its
/// alert then ends, as that of a cause that added 6 % in its first minutes and 1 % since. It stays if the causes vary between
/// 4 and 6 %, or the whole cost between 1 and 3 %. `all` are the findings of its analysis.
pub fn is_far_below_limit<'a>(found: &Finding, all: impl IntoIterator<Item = &'a Finding>, min_change: f64) -> bool {
    if found.notice_reason.is_none() || found.has_weak_evidence() || !is_part_of_cost(found) {
        return false;
    }
    let causes = all.into_iter().filter(|other| !other.has_weak_evidence());
    change_of_causes(found, causes) < min_change / 2.0 || change_of_whole_cost(found).is_some_and(|whole| whole < 0.0)
}

/// Applies the rules to a finding that has the whole change of its version.
pub fn judged_alone(found: Finding, min_change: f64) -> Finding {
    Finding { notice_reason: why_notice(&found, std::slice::from_ref(&found), min_change), ..found }
}

/// Returns a clause that follows "because", or `None` for a regression.
fn why_notice(found: &Finding, all: &[Finding], min_change: f64) -> Option<String> {
    if !is_part_of_cost(found) {
        return None;
    }
    if change_of_causes(found, all.iter().filter(|other| !other.is_notice())) < min_change {
        return Some(format!("the causes of this change add less than {} %", (min_change * 1000.0).round() / 10.0));
    }
    let whole = change_of_whole_cost(found)?;
    if whole >= MIN_MEASURED_PART * min_change {
        return None;
    }
    Some(if whole < 0.0 {
        format!("the whole cost has fallen by {}", percent(-whole))
    } else {
        format!("the whole cost has grown by only {}", percent(whole))
    })
}

fn is_part_of_cost(found: &Finding) -> bool {
    found.leak().is_none() && found.waiting().is_none()
}

fn change_of_causes<'a>(found: &Finding, causes: impl Iterator<Item = &'a Finding>) -> f64 {
    causes.filter(|other| adds_to(other, found)).map(change_with_effects).sum()
}

/// Returns the larger of two figures, because each can hide a regression. The measured one does at a lower load. The one at equal
/// load covers the whole sides, so the start of a process in the baseline looks like a saving.
fn change_of_whole_cost(found: &Finding) -> Option<f64> {
    let measured = found.measured?;
    let at_equal_load = measured.at_equal_load.filter(|change| change.is_finite())?;
    let of_request = found.requests.as_ref().and_then(|requests| requests.cost_of_each);
    Some(at_equal_load.max(of_request.unwrap_or(measured.change)))
}

/// A cause that was fixed adds nothing to one that lasts. A growth of all functions adds nothing to a single one, which would
/// otherwise be blamed for it.
fn adds_to(other: &Finding, found: &Finding) -> bool {
    found.identity().is_of_same_change(&other.identity())
        && (other.ended_ms.is_none() || found.ended_ms.is_some())
        && (has_function(other) || !has_function(found))
}

/// Every young process compiles more, so that effect does not count.
fn change_with_effects(cause: &Finding) -> f64 {
    let effects = cause.effects.iter().filter(|effect| effect.work != RuntimeWork::Compilation);
    let cost_of_effects: f64 = effects.map(|effect| effect.cost).sum();
    if cause.cost > 0.0 { cause.change * (1.0 + cost_of_effects / cause.cost) } else { cause.change }
}

#[cfg(test)]
mod tests {
    use flamestore_compare::Sides;
    use flamestore_detect::{Evidence, LoadChange, Sufficiency};
    use flamestore_report::regressions::{RuntimeEffect, Waiting};

    use super::*;
    use crate::regressions::requests::with_requests;
    use crate::traffic::Traffic;
    use crate::traffic::tests::{BASE, scaled, traffic};

    /// A cause of version 2, whose whole cost has changed by `whole` at equal load.
    fn cause(change: f64, whole: f64) -> Finding {
        let measured = MeasuredChange { at_equal_load: Some(whole), ..MeasuredChange::new(whole, change, 0.0, 0.0) };
        Finding { version: Some("2".into()), change, cost: change, measured: Some(measured), ..Finding::default() }
    }

    fn judged(found: &[Finding], min_change: f64) -> Detection<()> {
        let mut detection = Detection::of(found.to_vec(), Sufficiency::Enough);
        detection.load_change = Some(LoadChange { version: Some("2".into()), change: 0.46, scopes: Sides::default() });
        apply(&mut detection, min_change);
        assert_eq!(detection.regressions.len() + detection.notices.len(), found.len(), "all causes are listed");
        assert!(detection.notices.iter().all(Finding::is_notice));
        detection
    }

    fn alerts(found: &[Finding]) -> usize {
        judged(found, 0.05).regressions.len()
    }

    fn reason(found: Finding) -> Option<String> {
        judged(&[found], 0.05).notices.pop()?.notice_reason
    }

    #[test]
    fn a_small_cause_is_a_notice_however_much_the_cost_has_grown() {
        assert_eq!(reason(cause(0.015, 0.46)).unwrap(), "the causes of this change add less than 5 %");
        assert_eq!([0.049, 0.051].map(|change| alerts(&[cause(change, change)])), [0, 1]);
        assert_eq!(judged(&[cause(0.015, 0.015)], 0.01).regressions.len(), 1);
    }

    #[test]
    fn only_a_relevant_cause_accounts_for_the_cost_of_its_version() {
        assert!(judged(&[cause(0.015, 0.46)], 0.05).load_change.is_some());
        assert!(judged(&[cause(0.4, 0.46)], 0.05).load_change.is_none());
    }

    #[test]
    fn the_lasting_causes_of_one_change_add_up() {
        let with = |other: Finding| alerts(&[cause(0.03, 0.07), other]);
        let second = cause(0.04, 0.07);
        assert_eq!(with(second.clone()), 2);
        assert_eq!(with(Finding { version: Some("3".into()), ..second.clone() }), 0);
        assert_eq!(with(Finding { version: None, ..second.clone() }), 0, "a feature flag is not the version's fault");
        assert_eq!(with(Finding { since_ms: 3_600_000, ..second.clone() }), 0);
        assert_eq!(with(Finding { notice_reason: Some(MAY_BE_TRAFFIC.into()), ..second.clone() }), 0);
        let fixed = judged(&[cause(0.03, 0.07), Finding { ended_ms: Some(1), ..second }], 0.05);
        assert_eq!([fixed.notices[0].ended_ms, fixed.regressions[0].ended_ms], [None, Some(1)]);
    }

    #[test]
    fn an_ended_regression_stays_beside_a_larger_notice_of_its_function() {
        let ended = Finding { ended_ms: Some(i64::MAX), ..cause(0.08, 0.08) };
        let notice = Finding { since_ms: 4 * 3_600_000, notice_reason: Some(MAY_BE_TRAFFIC.into()), ..cause(0.1, 0.1) };
        assert_eq!(judged(&[ended.clone(), notice], 0.05).regressions, [ended]);
    }

    #[test]
    fn an_alert_ends_only_below_half_of_the_limit_or_for_a_fallen_cost() {
        let ends = |found: &[Finding]| {
            let Detection { regressions, notices, .. } = judged(found, 0.05);
            let all = [notices, regressions].concat();
            is_far_below_limit(&all[0], &all, 0.05)
        };
        assert_eq!([0.024, 0.026, 0.06].map(|change| ends(&[cause(change, change)])), [true, false, false]);
        assert_eq!([-0.001, 0.001].map(|whole| ends(&[cause(0.06, whole)])), [true, false]);
        assert!(!ends(&[cause(0.02, 0.04), cause(0.02, 0.04)]), "the causes add up");
        let evidence = Evidence::Share { work: None, is_certain: false };
        assert!(!ends(&[Finding { evidence, ..cause(0.2, 0.2) }]), "a doubt is no smaller size");
    }

    #[test]
    fn a_small_cause_does_not_alert_beside_a_growth_of_all_functions() {
        let all = Finding { evidence: Evidence::AllFunctions, ..cause(0.4, 0.42) };
        assert_eq!(judged(&[cause(0.02, 0.42), all.clone()], 0.05).regressions, std::slice::from_ref(&all));
        assert_eq!([0.05, 0.5].map(|min_change| judged_alone(all.clone(), min_change).is_notice()), [false, true]);
    }

    #[test]
    fn garbage_collection_counts_for_its_cause_and_compilation_does_not() {
        let with = |work| alerts(&[Finding { effects: vec![RuntimeEffect { work, cost: 0.04 }], ..cause(0.03, 0.07) }]);
        assert_eq!([RuntimeWork::GarbageCollection, RuntimeWork::Compilation].map(with), [1, 0]);
    }

    #[test]
    fn a_cheaper_version_has_no_regression_unless_its_load_has_fallen() {
        assert_eq!(reason(cause(0.08, -0.1)).unwrap(), "the whole cost has fallen by 10 %");
        assert_eq!(reason(cause(0.08, 0.02)).unwrap(), "the whole cost has grown by only 2.0 %");
        assert_eq!(reason(cause(0.06, 0.03)), None);
        let at_less_load = cause(0.08, 0.08).measured.map(|measured| measured.with_change(-0.1));
        assert_eq!(reason(Finding { measured: at_less_load, ..cause(0.08, 0.08) }), None);
    }

    #[test]
    fn a_start_in_the_baseline_is_no_saving() {
        let measured = cause(0.13, -0.38).measured.map(|measured| measured.with_change(0.53));
        assert_eq!(reason(Finding { measured, ..cause(0.13, -0.38) }), None);
    }

    #[test]
    fn counts_at_equal_traffic_measure_the_whole_cost() {
        let before = scaled(3.0, 1.0, 1.0);
        let alerts_with = |after: Traffic| {
            let changes = Changes { traffic: Sides { before: &before, after: &after } };
            alerts(&[with_requests(with_counted_cost(cause(0.08, 0.08), changes), changes, None)])
        };
        assert_eq!(alerts_with(scaled(3.0, 1.0, 1.08)), 1);
        assert_eq!(alerts_with(scaled(3.0, 1.0, 0.9)), 0, "all other code is faster");
        assert_eq!(alerts_with(scaled(3.0, 2.0, 1.6)), 1, "more requests share the fixed work");
    }

    #[test]
    fn waiting_needs_no_part_of_the_cost() {
        let evidence = Evidence::Waiting(Waiting { before: 0.1, after: 0.6 });
        assert_eq!(alerts(&[Finding { evidence, ..Finding::default() }]), 1);
    }

    #[test]
    fn more_calls_are_a_notice_if_the_requests_could_have_brought_them() {
        let is_notice = |before: Traffic, after: Traffic, has_grown_as_whole| {
            let service = Changes { traffic: Sides { before: &before, after: &after } };
            alerts(&[unless_more_calls(Finding { has_grown_as_whole, ..cause(0.14, 0.14) }, service)]) == 0
        };
        // The profiles have no span names.
        let counted = |reads, writes| traffic(3.0, &[("", 0.0, 90.0), ("GET", reads, 0.0), ("PUT", writes, 0.0)]);
        assert!(is_notice(counted(100.0, 10.0), counted(100.0, 30.0), true));
        assert!(!is_notice(counted(100.0, 10.0), counted(100.0, 30.0), false), "it does other work than before");
        assert!(!is_notice(counted(100.0, 10.0), counted(100.0, 10.0), true));
        assert!(!is_notice(counted(100.0, 10.0), counted(150.0, 15.0), true), "the mix is the same");

        let total = |requests| traffic(3.0, &[("", requests, 90.0)]);
        assert_eq!([70.0, 110.0, 150.0].map(|after| is_notice(total(100.0), total(after), true)), [false, false, true]);
        let busier = traffic(3.0, &[BASE[0], ("search", 30.0, 240.0)]);
        assert!(!is_notice(traffic(3.0, &BASE), busier, true), "the span names have told it from traffic");
    }
}

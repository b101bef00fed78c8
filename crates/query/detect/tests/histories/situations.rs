//! Single situations in the history of a real web application, with the findings that they must give.

use std::ops::Range;
use std::sync::atomic::Ordering;

use flamestore_detect::{Finding, Method, PreCheck, Recheck, Sufficiency, recheck};
use flamestore_report::regressions::RegressionKind;

use crate::generator::{ALL, DAY, HOUR, ORIGINALS, Plan};
use crate::service::{Extra, MINUTE_MS, Pod, SHARES, Service, ms, now};

/// Returns ten pods with one core each, and a function in the middle of their stacks.
pub(crate) fn plan(minutes: usize) -> (Plan, usize) {
    let original = &ORIGINALS[2];
    let (program, deviations) = (original.program.clone(), [0.003; 3]);
    let usual = Plan { minutes, pods: 10, samples: 6_000.0, daily_load: 0.3, mix: 0.05, moves: 0.0, ..Plan::new(1) };
    (Plan { original, program, deviations, own_deviation: 0.02, ..usual }, original.distinct[0])
}

/// Returns a plan in which the builds from 1 on have a new function, and the name of that.
fn with_slow_build(minutes: usize, cost: f64, builds: Range<usize>) -> (Plan, String) {
    let (mut plan, function) = plan(minutes);
    let (name, work) = plan.add_work(function, 3, cost);
    work.builds = builds;
    (plan, name)
}

fn only(service: &Service, minutes: Range<usize>) -> Finding {
    let mut found = service.detect(minutes).regressions;
    assert_eq!(found.len(), 1, "{found:#?}");
    found.remove(0)
}

#[track_caller]
fn assert_near(time_ms: i64, minute: usize, tolerance: i64) {
    assert!((time_ms - ms(minute)).abs() <= tolerance * MINUTE_MS, "minute {}", (time_ms - ms(0)) / MINUTE_MS);
}

/// Returns the minutes at which the screen asks for an analysis.
fn screened(service: &Service, minutes: Range<usize>) -> Vec<usize> {
    let mut state = serde_json::to_string(&PreCheck::default()).unwrap();
    let asks = |minute: &usize| {
        let mut screen: PreCheck = serde_json::from_str(&state).unwrap();
        let is_due = now(screen.advance(service, service.measure(), ms(*minute)));
        state = serde_json::to_string(&screen).unwrap();
        assert!(state.len() < 4_000);
        is_due
    };
    minutes.step_by(5).filter(asks).collect()
}

#[test]
fn a_slower_version_has_its_function_time_shares_and_cost() {
    let (mut plan, name) = with_slow_build(6 * HOUR, 0.1, 1..9);
    plan.daily_load = 0.0;
    plan.roll_out(1, 3 * HOUR, 20, ALL);
    plan.roll_out(2, 5 * HOUR, 20, ALL);
    let found = only(&plan.finish(), 0..6 * HOUR);
    assert_eq!(
        (found.kind(), found.function, found.since_ms, found.ended_ms),
        (RegressionKind::Deploy, name, ms(180), None)
    );
    assert_eq!((found.version.as_deref(), found.previous_version.as_deref()), (Some("1.1"), Some("1.0")));
    assert_eq!((found.instances.affected, found.instances.total, found.shares.before.share), (10, 10, 0.0));
    // The function has 0.1 of 1.1, and ten pods need one core more.
    assert!((found.shares.after.share - 0.091).abs() < 0.01 && (found.change - 0.1).abs() < 0.01, "{}", found.change);
    assert!((found.cost / 1e9 - 1.0).abs() < 0.15 && (0.000_2..0.01).contains(&found.shares.after.error));
}

#[test]
fn the_screen_finds_a_deploy_whose_profiles_arrive_late() {
    let (mut whole, _) = with_slow_build(65, 0.3, 1..2);
    whole.roll_out(1, 45, 0, ALL);
    let services = [with_slow_build(45, 0.3, 1..2).0.finish(), whole.finish()];
    let mut screen = PreCheck::default();
    let asks = [0, 1].map(|round| now(screen.advance(&services[round], services[round].measure(), ms(90 + round))));
    assert_eq!(asks, [false, true]);
}

#[test]
fn a_short_history_is_enough_for_a_deploy() {
    for (minutes, pods, rollout) in [(55, 4, 20), (6, 1, 0)] {
        let (mut plan, function) = plan(minutes);
        (plan.pods, plan.samples) = (pods, 700.0);
        let (name, work) = plan.add_work(function, 0, 0.2);
        work.builds = 1..2;
        plan.roll_out(1, minutes / 2, rollout, ALL);
        assert_eq!(only(&plan.finish(), 0..minutes).function, name);
    }
}

#[test]
fn a_canary_is_found_and_ends_with_its_rollback() {
    let (mut plan, name) = with_slow_build(6 * HOUR, 0.05, 1..2);
    plan.roll_out(1, 3 * HOUR, 0, 0..1);
    plan.roll_out(0, 4 * HOUR, 0, 0..1);
    let service = plan.finish();
    let open = only(&service, 0..4 * HOUR);
    assert_eq!((&open.function, open.instances.affected, open.instances.total, open.ended_ms), (&name, 1, 10, None));
    assert_eq!(only(&service, 0..6 * HOUR).ended_ms, Some(ms(4 * HOUR)));
    assert_eq!(service.detect(5 * HOUR..6 * HOUR).regressions, []);
    let state = |minute: usize| now(recheck(&service, service.measure(), &open, ms(minute)));
    assert_eq!([4 * HOUR, 4 * HOUR + 5, 7 * HOUR].map(state), [Recheck::Holds, Recheck::Ended, Recheck::Unknown]);
}

#[test]
fn a_rollback_that_loses_a_saving_is_no_regression() {
    let (mut plan, _) = with_slow_build(6 * HOUR, 0.1, 0..1);
    plan.roll_out(1, 3 * HOUR, 0, ALL);
    plan.roll_out(0, 4 * HOUR, 0, ALL);
    assert_eq!(plan.finish().detect(0..6 * HOUR).regressions, []);
}

#[test]
fn a_slow_version_that_returns_is_reported_again() {
    // It returns with a second rollout, and with a rollback from its fix.
    for between in [0, 2] {
        let (mut plan, name) = with_slow_build(8 * HOUR, 0.1, 1..2);
        for (build, hour) in [(1, 2), (between, 4), (1, 6)] {
            plan.roll_out(build, hour * HOUR, 0, ALL);
        }
        let found = only(&plan.finish(), 0..8 * HOUR);
        assert_eq!((found.function, found.since_ms, found.ended_ms), (name, ms(6 * HOUR), None));
    }
}

#[test]
fn a_recheck_sees_a_rollback_in_profiles_of_ten_minutes() {
    let (mut plan, _) = with_slow_build(6 * HOUR, 0.05, 1..2);
    plan.roll_out(1, 3 * HOUR, 0, ALL);
    plan.roll_out(0, 4 * HOUR, 0, ALL);
    let service = Service { profile_ms: 10 * MINUTE_MS, ..plan.finish() };
    let open = only(&service, 0..4 * HOUR);
    assert_eq!(now(recheck(&service, service.measure(), &open, ms(4 * HOUR + 25))), Recheck::Ended);
}

#[test]
fn a_later_version_ends_a_regression_only_if_it_fixes_it() {
    let (mut plan, _) = with_slow_build(8 * HOUR, 0.05, 1..3);
    for build in 1..4 {
        plan.roll_out(build, 2 * build * HOUR, 0, ALL);
    }
    plan.gaps.push(5 * HOUR..5 * HOUR + 40);
    let service = plan.finish();
    let open = only(&service, 0..5 * HOUR + 30);
    assert_eq!((open.ended_ms, only(&service, 0..8 * HOUR).ended_ms), (None, Some(ms(6 * HOUR))));
    let state = |minute: usize| now(recheck(&service, service.measure(), &open, ms(minute)));
    assert_eq!([5 * HOUR, 5 * HOUR + 30, 7 * HOUR].map(state), [Recheck::Holds, Recheck::Unknown, Recheck::Ended]);
}

#[test]
fn two_causes_in_one_version_give_two_findings() {
    let (mut plan, large) = with_slow_build(4 * HOUR, 0.1, 1..2);
    let (small, work) = plan.add_work(*plan.original.distinct.last().unwrap(), 3, 0.03);
    work.builds = 1..2;
    plan.roll_out(1, 2 * HOUR, 10, ALL);
    let found = plan.finish().detect(0..4 * HOUR).regressions;
    assert_eq!(found.into_iter().map(|found| found.function).collect::<Vec<_>>(), [large, small]);
}

/// The machine of the first new pod of [`three_pods`].
pub(crate) const FIRST_NEW: usize = 4;

/// Returns three pods of one core without any drift, in which version 1.1 starts after two hours.
pub(crate) fn three_pods(edit: impl FnOnce(&mut Plan, [usize; 2])) -> Service {
    let (mut plan, function) = plan(4 * HOUR);
    (plan.pods, plan.daily_load, plan.mix) = (3, 0.0, 0.0);
    let other = *plan.original.distinct.last().unwrap();
    edit(&mut plan, [function, other]);
    if plan.rollouts.is_empty() {
        plan.roll_out(1, 2 * HOUR, 0, ALL);
    }
    let mut service = plan.finish();
    service.machines.iter_mut().for_each(|(load, _)| *load = 1.0);
    service
}

#[test]
fn each_of_two_causes_has_its_own_cost() {
    let service = three_pods(|plan, functions| {
        functions
            .into_iter()
            .zip([1.0, 0.5])
            .for_each(|(function, cost)| plan.add_work(function, 3, cost).1.builds = 1..2);
    });
    let cores: Vec<f64> = service.detect(0..4 * HOUR).regressions.iter().map(|found| found.cost / 1e9).collect();
    assert!(matches!(cores[..], [a, b] if (a / 3.0 - 1.0).abs() < 0.05 && (b / 1.5 - 1.0).abs() < 0.05), "{cores:?}");
}

#[test]
fn a_deploy_that_is_slower_in_one_pod_of_three_says_so() {
    let service = three_pods(|plan, [function, _]| {
        let (_, work) = plan.add_work(function, 3, 0.5);
        (work.builds, work.machines) = (1..2, FIRST_NEW..FIRST_NEW + 1);
    });
    let found = only(&service, 0..4 * HOUR);
    assert_eq!((found.instances.affected, found.instances.total), (1, 3));
    assert!((found.cost / 0.5e9 - 1.0).abs() < 0.05 && (found.change / 0.5 - 1.0).abs() < 0.05, "{found:?}");
}

#[test]
fn the_job_of_a_leader_hides_no_regression_and_is_none() {
    let program = &ORIGINALS[2].program;
    let share = |f: &usize| program.stacks.iter().filter(|(stack, _)| stack.contains(f)).map(|it| it.1).sum::<f64>();
    // The larger a function, the more the job lowers its share.
    let large = ORIGINALS[2].distinct.iter().copied().find(|function| share(function) > 0.08).unwrap();
    let found = |cost: f64| {
        let service = three_pods(|plan, [small, _]| {
            // The first pod of each version has a job that doubles its cost.
            let (_, job) = plan.add_work(small, 3, 1.0);
            job.machines = 0..1;
            let next = Extra { machines: FIRST_NEW..FIRST_NEW + 1, ..job.clone() };
            plan.extras.push(next);
            plan.add_work(large, 0, cost).1.builds = 1..2;
        });
        service.detect(0..4 * HOUR).regressions.into_iter().map(|found| found.function).collect::<Vec<_>>()
    };
    assert_eq!(found(0.05), [program.names[large].clone()]);
    assert_eq!(found(0.0), [""; 0]);
}

#[test]
fn a_job_that_moves_to_the_canary_is_no_regression_unless_it_is_new() {
    let found = |handover: usize| {
        let service = three_pods(|plan, [function, _]| {
            plan.roll_out(1, 2 * HOUR, 0, 0..1);
            let (_, job) = plan.add_work(function, 3, 1.0);
            job.machines = FIRST_NEW..FIRST_NEW + 1;
            let mut former = Extra { machines: 1..2, ..job.clone() };
            former.times[0].end = handover;
            plan.extras.push(former);
        });
        service.detect(0..4 * HOUR).regressions.len()
    };
    assert_eq!([2 * HOUR, 0].map(found), [0, 1]);
}

#[test]
fn old_pods_on_standby_do_not_make_the_new_ones_slower() {
    let mut service = three_pods(|_, _| {});
    let idle = service.machines.len();
    service.machines.push((0.01, service.machines[0].1.clone()));
    service.pods.extend((0..3).map(|_| Pod { build: 0, life: 2 * HOUR..4 * HOUR, machine: idle }));
    assert_eq!(service.detect(0..4 * HOUR).regressions, []);
}

#[test]
fn a_canary_that_is_slower_everywhere_is_found_beyond_the_spread_of_the_other_pods() {
    let with_loads = |loads: [f64; 3]| {
        let mut service = three_pods(|plan, _| plan.roll_out(1, 2 * HOUR, 0, 0..1));
        [FIRST_NEW, 1, 2].into_iter().zip(loads).for_each(|(machine, load)| service.machines[machine].0 = load);
        service
    };
    let service = with_loads([1.3, 1.0, 1.0]);
    let found = only(&service, 0..2 * HOUR + 15);
    assert_eq!((&*found.function, found.instances.affected, found.instances.total), ("(all functions)", 1, 3));
    assert!((found.cost / 0.3e9 - 1.0).abs() < 0.05);
    assert!(screened(&service, 5..2 * HOUR + 20).contains(&(2 * HOUR + 15)));
    assert_eq!(with_loads([1.3, 0.8, 1.2]).detect(0..4 * HOUR).regressions, []);
}

#[test]
fn a_step_in_some_pods_has_no_version_and_ends_with_its_fix() {
    let (mut plan, function) = plan(DAY);
    let (name, work) = plan.add_work(function, 3, 0.1);
    (work.times[0], work.machines) = (9 * HOUR + 17..16 * HOUR + 40, 0..4);
    let service = plan.finish();
    let found = only(&service, 0..DAY);
    assert_eq!((found.kind(), found.function, found.version), (RegressionKind::Change, name, None));
    assert_eq!((found.instances.affected, found.instances.total), (4, 10));
    assert_near(found.since_ms, 9 * HOUR + 17, 10);
    assert_near(found.ended_ms.unwrap(), 16 * HOUR + 40, 10);
}

/// Returns three pods that are restarted at some minutes. Only those of the first restart have a new function.
fn restarted(cost: f64, minutes: &[usize]) -> Service {
    three_pods(|plan, [function, _]| {
        minutes.iter().for_each(|minute| plan.roll_out(0, *minute, 6, ALL));
        plan.add_work(function, 3, cost).1.machines = FIRST_NEW..2 * FIRST_NEW;
    })
}

#[test]
#[ignore = "long: examines a history at six times"]
fn a_restart_of_all_pods_is_a_deploy_without_a_version() {
    // The last old pod ends at minute 124.
    let service = restarted(0.1, &[120, 200]);
    assert_eq!(service.detect(0..127).sufficiency, Sufficiency::YoungDeploy);
    let found = only(&service, 0..130);
    assert_eq!((found.kind(), found.is_restart, &found.version), (RegressionKind::Deploy, true, &None));
    assert_eq!((found.since_ms, found.instances.affected, found.ended_ms), (ms(120), 3, None));
    assert!((found.change - 0.1).abs() < 0.01, "{}", found.change);
    assert_eq!(now(recheck(&service, service.measure(), &found, ms(130))), Recheck::Holds);
    assert_eq!(screened(&service, 5..135), [130]);
    assert_eq!(service.detect(0..150).young, []);
    assert_eq!(only(&service, 0..190).since_ms, ms(120));
    assert_eq!(only(&service, 0..4 * HOUR).ended_ms, Some(ms(204)));
}

#[test]
fn a_harmless_restart_is_judged_and_asks_for_no_analysis() {
    let service = restarted(0.0, &[120]);
    let detection = service.detect(0..135);
    assert_eq!((detection.sufficiency, detection.regressions, detection.young), (Sufficiency::Enough, vec![], vec![]));
    assert_eq!(screened(&service, 5..160), [0; 0]);
}

#[test]
#[ignore = "long: examines a day at five times"]
fn a_young_step_is_not_judged_until_it_has_ended_or_lasted() {
    let with_step = |end: usize| {
        let (mut plan, function) = plan(DAY + 3 * HOUR);
        let (name, work) = plan.add_work(function, 3, 0.1);
        work.times[0] = DAY + HOUR..DAY + end;
        (plan.finish(), name)
    };
    let (lasting, name) = with_step(3 * HOUR);
    for age in [15, 25, 35] {
        let detection = lasting.detect(DAY..DAY + HOUR + age);
        let young = Vec::from_iter(detection.young.iter().map(|step| &step.function));
        assert_eq!((young, detection.regressions.len()), (vec![&name], 0), "{age}");
    }
    let later = lasting.detect(DAY..DAY + 2 * HOUR);
    assert_eq!((later.young.len(), later.regressions.len()), (0, 1));
    assert_eq!(with_step(HOUR + 20).0.detect(DAY..DAY + HOUR + 35).young, []);
}

#[test]
fn a_service_without_labels_has_steps() {
    let (mut plan, name) = with_slow_build(6 * HOUR, 0.05, 1..2);
    plan.roll_out(1, 3 * HOUR, 20, ALL);
    let found = only(&Service { has_versions: false, has_pods: false, ..plan.finish() }, 0..6 * HOUR);
    assert_eq!((found.function, found.version, found.scopes.after.version), (name, None, None));
    assert_near(found.since_ms, 3 * HOUR + 10, 15);
}

#[test]
fn a_daily_job_is_no_regression_while_it_runs_nor_with_a_deploy() {
    let (mut plan, function) = plan(2 * DAY);
    plan.add_work(function, 3, 0.3).1.times = vec![5 * HOUR..8 * HOUR, DAY + 5 * HOUR..DAY + 8 * HOUR];
    plan.roll_out(1, DAY + 5 * HOUR, 0, ALL);
    let service = plan.finish();
    for until in [DAY + 5 * HOUR + 10, DAY + 7 * HOUR, 2 * DAY] {
        assert_eq!(service.detect(until - HOUR..until).regressions, [], "{until}");
    }
}

#[test]
fn a_step_within_a_long_gap_is_found_and_the_work_of_each_morning_is_not() {
    let (mut plan, function) = plan(2 * DAY);
    plan.gaps = vec![0..6 * HOUR, 22 * HOUR..DAY + 6 * HOUR];
    let (name, work) = plan.add_work(function, 3, 0.05);
    work.times[0].start = DAY;
    let morning = vec![6 * HOUR..14 * HOUR, DAY + 6 * HOUR..DAY + 14 * HOUR];
    plan.add_work(*plan.original.distinct.last().unwrap(), 3, 0.1).1.times = morning;
    let found = only(&plan.finish(), DAY + 7 * HOUR..DAY + 12 * HOUR);
    assert_eq!(found.function, name);
    assert_near(found.since_ms, DAY + 6 * HOUR, 10);
}

#[test]
fn a_lower_load_hides_no_regression_and_makes_none_of_background_work() {
    let (mut plan, _) = plan(DAY);
    let original = plan.original;
    let share = |function: usize| -> f64 {
        original.program.stacks.iter().filter(|(stack, _)| stack.contains(&function)).map(|(_, cost)| cost).sum()
    };
    let distance = |function: &&usize| ((share(**function) - 0.06).abs() * 1e6) as u64;
    let function = *original.distinct.iter().min_by_key(distance).unwrap();
    // The cost of the function in an instance stays the same, because the load falls by a third.
    let (name, work) = plan.add_work(function, 0, 0.5 * share(function));
    work.builds = 1..2;
    plan.add_work(*plan.original.distinct.last().unwrap(), 3, 0.1).1.by_age = Some(|_| 1.0);
    plan.daily_load = 0.0;
    plan.roll_out(1, 18 * HOUR, 0, ALL);
    let mut service = plan.finish();
    service.load[4 * HOUR..9 * HOUR].fill(0.5);
    service.load[18 * HOUR..].fill(2.0 / 3.0);
    let found = only(&service, 0..DAY);
    assert_eq!((found.function, found.version.as_deref()), (name, Some("1.1")));
}

/// Returns a canary of one pod with a part of the usual load, and the name of a function with 6 % of the cost.
/// In the canary, that function needs `factor` times as long for a request. All pods have a job with a fixed cost.
fn canary(load: f64, factor: f64) -> (Service, String) {
    let program = &ORIGINALS[2].program;
    let share = |f: usize| program.stacks.iter().filter(|(stack, _)| stack.contains(&f)).map(|it| it.1).sum::<f64>();
    let distance = |function: &usize| ((share(*function) - 0.06).abs() * 1e6) as u64;
    let function = ORIGINALS[2].distinct.iter().copied().min_by_key(distance).unwrap();
    let mut service = three_pods(|plan, [_, other]| {
        plan.add_work(function, 0, (factor - 1.0) * share(function)).1.builds = 1..2;
        plan.add_work(other, 3, 0.03).1.by_age = Some(|_| 1.0);
        plan.roll_out(1, 2 * HOUR, 0, 0..1);
    });
    service.machines[FIRST_NEW].0 = load;
    (service, program.names[function].clone())
}

#[test]
fn a_lower_load_is_said_also_if_the_background_dominates_or_a_slower_function_makes_up_for_it() {
    for (load, factor) in [(0.01, 1.0), (0.25, 1.0), (0.25, 3.0), (0.8, 1.4)] {
        let found = canary(load, factor).0.detect(2 * HOUR..2 * HOUR + 20);
        assert_eq!((found.regressions, found.notices), (vec![], vec![]), "{load}");
        assert!((found.load_change.unwrap().change - (load - 1.0)).abs() < 0.07, "{load}");
    }
}

#[test]
fn a_fixed_job_on_the_slower_machine_of_a_small_canary_is_no_regression() {
    let found = |factor: f64| {
        let (mut service, _) = canary(0.1, 1.0);
        let job = service.extras[1].clone();
        let costs = job.costs.iter().map(|(stack, cost)| (*stack, cost * (factor - 1.0))).collect();
        service.extras.push(Extra { costs, builds: 1..2, ..job });
        service.detect(2 * HOUR..2 * HOUR + 20).regressions.len()
    };
    assert_eq!([1.3, 3.0].map(found), [0, 1]);
}

#[test]
fn a_small_canary_is_judged_when_it_gets_the_usual_load() {
    let promoted = |factor: f64| {
        let (mut service, name) = canary(0.01, factor);
        // Another pod replaces the canary after 15 minutes.
        let pod = service.pods.iter_mut().find(|pod| pod.build == 1).unwrap();
        let life = 2 * HOUR + 15..std::mem::replace(&mut pod.life.end, 2 * HOUR + 15);
        service.pods.push(Pod { build: 1, life, machine: 0 });
        (service.detect(2 * HOUR..3 * HOUR), name)
    };
    let (slower, name) = promoted(2.0);
    let [found] = &slower.regressions[..] else { panic!("{slower:#?}") };
    assert_eq!((&found.function, found.version.as_deref(), found.since_ms), (&name, Some("1.1"), ms(2 * HOUR)));
    let (equal, _) = promoted(1.0);
    assert_eq!((equal.regressions, equal.load_change), (vec![], None));
}

#[test]
fn a_single_new_pod_at_equal_load_shows_a_change_of_four_percent() {
    let (service, name) = canary(1.0, 1.7);
    assert_eq!(only(&service, 2 * HOUR..2 * HOUR + 30).function, name);
}

#[test]
fn too_little_data_is_said() {
    let service = plan(3 * HOUR).0.finish();
    let sufficiency = |service: &Service, minutes| service.detect(minutes).sufficiency;
    assert_eq!(sufficiency(&service, 0..20), Sufficiency::TooShort);
    assert_eq!(service.trees_read.load(Ordering::Relaxed), 0);
    assert_eq!(sufficiency(&service, 0..3 * HOUR), Sufficiency::Enough);
    assert_eq!(sufficiency(&service, 4 * HOUR..5 * HOUR), Sufficiency::NoData);
    assert_eq!(sufficiency(&Service { samples: 0.1, ..service }, 0..3 * HOUR), Sufficiency::TooFewSamples);
}

#[test]
fn a_month_needs_a_bounded_number_of_trees() {
    let (mut plan, function) = plan(30 * DAY);
    plan.add_work(function, 3, 0.05).1.times[0].start = 20 * DAY + 100;
    let service = plan.finish();
    assert_near(only(&service, 0..30 * DAY).since_ms, 20 * DAY + 100, 15);
    assert!(service.trees_read.load(Ordering::Relaxed) < 300);
}

#[test]
fn the_screen_reports_a_deploy_within_15_minutes_and_a_step_within_90() {
    let (mut plan, name) = with_slow_build(12 * HOUR, 0.1, 1..9);
    plan.add_work(*plan.original.distinct.last().unwrap(), 3, 0.03).1.times[0].start = 10 * HOUR;
    plan.roll_out(1, 3 * HOUR + 1, 20, ALL);
    plan.roll_out(2, 6 * HOUR, 20, ALL);
    let service = plan.finish();
    let asked = screened(&service, 5..12 * HOUR);
    assert!((3 * HOUR..=3 * HOUR + 15).contains(&asked[0]) && asked.len() <= 8, "{asked:?}");
    assert_eq!(only(&service, asked[0] - HOUR..asked[0]).function, name);
    let later = *asked.iter().find(|minute| **minute > 6 * HOUR).unwrap();
    assert!((10 * HOUR..=11 * HOUR + 30).contains(&later), "{asked:?}");
    assert_eq!(service.detect(later - HOUR..later).regressions.len(), 2);
}

#[test]
fn a_screen_goes_on_after_its_clock_was_ahead() {
    let (mut plan, _) = with_slow_build(4 * HOUR, 0.1, 1..9);
    plan.roll_out(1, 2 * HOUR, 20, ALL);
    let service = plan.finish();
    let mut screen: PreCheck = serde_json::from_value(serde_json::json!({"seenMs": ms(24 * HOUR)})).unwrap();
    let asks = |minute: usize| now(screen.advance(&service, service.measure(), ms(minute)));
    assert!((HOUR..3 * HOUR).step_by(5).any(asks));
}

/// Returns the memory of a service in which a function holds more as its process gets older.
pub(crate) fn heap(by_age: fn(f64) -> f64, edit: impl FnOnce(&mut Plan)) -> (Service, String) {
    let (mut plan, function) = plan(DAY);
    let (name, work) = plan.add_work(function, 3, 1.0);
    work.by_age = Some(by_age);
    edit(&mut plan);
    (Service { is_level: true, samples: 300.0, ..plan.finish() }, name)
}

#[test]
#[ignore = "long: takes over ten seconds"]
fn a_leak_has_the_version_that_brought_it_despite_restarts() {
    let (service, name) = heap(
        |hours| 0.05 * hours,
        |plan| {
            plan.extras[0].builds = 1..3;
            for (build, hour) in [(1, 4), (1, 10), (2, 15), (3, 20)] {
                plan.roll_out(build, hour * HOUR, 10, ALL);
            }
        },
    );
    let found = only(&service, 0..DAY);
    assert_eq!((found.kind(), &found.function, found.version.as_deref()), (RegressionKind::Growth, &name, Some("1.1")));
    assert_eq!(found.since_ms, ms(4 * HOUR));
    assert_near(found.ended_ms.unwrap(), 20 * HOUR, 15);
    assert!((found.leak().unwrap().growth_per_hour / 0.05e9 - 1.0).abs() < 0.2);
    assert_eq!(only(&service, 0..16 * HOUR).ended_ms, None);
}

#[test]
fn a_heap_that_falls_again_and_again_within_one_process_has_no_leak() {
    let (service, name) = heap(|hours| 0.5 * (hours % 4.0), |_| {});
    assert_eq!(only(&service, 0..DAY).function, name);
    assert_eq!(Service { may_restart: false, ..service }.detect(0..DAY).regressions.len(), 0);
}

#[test]
fn a_leak_without_a_deploy_has_its_start_and_is_screened() {
    let (service, name) = heap(|hours| 0.05 * hours, |plan| plan.extras[0].times[0].start = 11 * HOUR);
    let found = only(&Service { has_pods: false, ..service }, 0..DAY);
    assert_eq!((found.function, found.version, found.ended_ms), (name, None, None));
    assert_near(found.since_ms, 11 * HOUR, 30);
    let (service, _) = heap(|hours| 0.05 * hours, |plan| plan.daily_load = 0.0);
    assert!(screened(&service, 5..8 * HOUR).len() >= 2);
}

#[test]
fn a_leak_counts_the_pods_that_have_it() {
    let found = [1, 3].map(|pods| {
        let edit = |plan: &mut Plan| (plan.pods, plan.extras[0].machines) = (3, 0..pods);
        only(&heap(|hours| 0.05 * hours, edit).0, 0..DAY)
    });
    assert_eq!(found.each_ref().map(|found| (found.instances.affected, found.instances.total)), [(1, 3), (3, 3)]);
    assert!((found[1].cost / found[0].cost - 3.0).abs() < 0.15);
    // The oldest pod had most of its leak before the two others started.
    let edit = |plan: &mut Plan| {
        (plan.minutes, plan.pods, plan.extras[0].times[0].end) = (3 * DAY, 3, 3 * DAY);
        plan.roll_out(0, 2 * DAY, 0, 1..3);
    };
    let found = only(&heap(|hours| 0.05 * hours, edit).0, 3 * DAY - HOUR..3 * DAY);
    assert_eq!((found.instances.affected, found.instances.total), (3, 3));
}

#[test]
fn a_leak_of_all_pods_is_not_confined_by_a_faster_leak_in_some() {
    let edit = |plan: &mut Plan| {
        plan.pods = 3;
        let (_, faster) = plan.add_work(plan.original.distinct[1], 3, 1.0);
        faster.by_age = Some(|hours| 0.5 * hours);
        faster.machines = 1..3;
    };
    let (service, name) = heap(|hours| 0.05 * hours, edit);
    let found = service.detect(0..DAY).regressions;
    let slower = found.iter().find(|found| found.function == name).expect("the slower leak");
    assert_eq!((slower.instances.affected, slower.instances.total), (3, 3));
}

#[test]
fn a_leak_that_dwarfs_a_heap_of_few_samples_is_one_finding_in_the_pods_that_have_it() {
    for (seed, pods) in [(0, 3), (1, 3), (2, 3), (3, 1)] {
        let edit = |plan: &mut Plan| {
            plan.pods = 3;
            plan.minutes = 2 * HOUR;
            plan.extras[0].machines = 0..pods;
            plan.extras[0].times[0].start = 20;
        };
        let (service, name) = heap(|hours| 150.0 * hours, edit);
        let found = only(&Service { seed, samples: 4.0, ..service }, 0..HOUR);
        assert_eq!((found.function, found.instances.affected), (name, pods as u32), "seed {seed}");
        assert!(found.shares.before.error <= 1.0, "seed {seed}");
    }
}

#[test]
fn a_recent_leak_is_found_in_an_old_process() {
    let (service, name) = heap(|hours| 0.05 * hours, |plan| plan.extras[0].times[0].start = 21 * HOUR);
    let found = only(&service, 0..DAY);
    assert_eq!(found.function, name);
    assert_near(found.since_ms, 21 * HOUR, 15);
}

#[test]
fn a_fast_leak_is_reported_within_30_minutes_and_a_cache_that_is_full_ends() {
    for start in [0, 11 * HOUR] {
        let (service, name) = heap(|hours| 1.5 * hours.min(0.75), |plan| plan.extras[0].times[0].start = start);
        let asked = screened(&service, 5..start + 60).into_iter().filter(|minute| *minute > start).collect::<Vec<_>>();
        let minute = *asked.iter().find(|minute| **minute >= start + 25).unwrap();
        // The cache is full after 45 minutes.
        assert!(minute <= start + 30 && asked.iter().all(|minute| *minute <= start + 45), "{asked:?}");
        let found = only(&service, 0..minute);
        assert_eq!((found.kind(), &found.function), (RegressionKind::Growth, &name));
        let state = |minute: usize| now(recheck(&service, service.measure(), &found, ms(start + minute)));
        assert_eq!([40, 65, 90].map(state), [Recheck::Holds, Recheck::Holds, Recheck::Ended]);
    }
}

#[test]
fn a_fast_leak_is_analysed_in_each_round_at_first_and_later_every_15_minutes() {
    let (service, _) = heap(|hours| 0.7 * hours, |plan| plan.daily_load = 0.0);
    // It has added 40 % after 35 minutes, and twice that after 70.
    let asked: Vec<usize> = screened(&service, 5..120).into_iter().filter(|minute| *minute >= 35).collect();
    let pauses = Vec::from_iter(asked.windows(2).map(|pair| pair[1] - pair[0]));
    assert!(asked[0] <= 45 && pauses.starts_with(&[5; 4]) && pauses.ends_with(&[15; 2]), "{asked:?}");
}

#[test]
fn a_leak_from_shortly_before_a_deploy_has_no_version() {
    let edit = |plan: &mut Plan| {
        plan.extras[0].times[0].start = 5 * HOUR;
        plan.roll_out(1, 6 * HOUR, 10, ALL);
    };
    let found = only(&heap(|hours| 0.03 * hours, edit).0, 0..DAY);
    assert_eq!(found.version, None);
    assert_near(found.since_ms, 5 * HOUR, 15);
}

#[test]
fn a_slow_leak_keeps_its_version_and_stays_open_through_short_lives() {
    let edit = |plan: &mut Plan| {
        plan.extras[0].builds = 1..9;
        for (build, hour) in [(1, 3), (2, 4), (3, 7), (4, 21)] {
            plan.roll_out(build, hour * HOUR, 10, ALL);
        }
    };
    let found = only(&heap(|hours| 0.01 * hours, edit).0, 0..DAY);
    assert_eq!((found.version.as_deref(), found.since_ms, found.ended_ms), (Some("1.1"), ms(3 * HOUR), None));
}

#[test]
fn load_and_a_cache_that_fills_up_are_no_leaks() {
    let (service, _) = heap(|hours| 1.0 - (-hours / 2.0).exp(), |plan| plan.roll_out(1, 14 * HOUR, 10, ALL));
    let detection = service.detect(0..DAY);
    assert_eq!((detection.regressions, detection.sufficiency), (vec![], Sufficiency::Enough));
}

#[test]
fn a_leak_in_one_pod_of_300_is_screened_and_named_from_few_trees() {
    let edit = |plan: &mut Plan| {
        plan.minutes = HOUR;
        plan.pods = 300;
        plan.daily_load = 0.0;
        plan.extras[0].machines = 217..218;
    };
    let (service, name) = heap(|hours| 3.0 * hours, edit);
    assert!(screened(&service, 5..HOUR).iter().any(|minute| *minute >= 30));
    let found = only(&service, 0..HOUR);
    assert_eq!((&found.function, found.instances.affected, found.instances.total), (&name, 1, 300));
    assert_eq!(found.leak().unwrap().instance_names, ["217"]);
    assert!(service.trees_read.load(Ordering::Relaxed) < 100);
}

/// Returns the waiting of three pods, to which a function adds two threads each.
fn contended(edit: impl FnOnce(&mut Plan)) -> (Service, String) {
    let (mut plan, function) = plan(4 * HOUR);
    plan.pods = 3;
    plan.daily_load = 0.0;
    let (name, _) = plan.add_work(function, 3, 2.0);
    edit(&mut plan);
    (Service { method: Some(Method::Locks), ..plan.finish() }, name)
}

#[test]
fn longer_waiting_without_a_deploy_is_screened_and_ends() {
    let (service, name) = contended(|plan| plan.extras[0].times[0] = 2 * HOUR..3 * HOUR);
    assert!(screened(&service, 5..3 * HOUR).contains(&(2 * HOUR + 15)));
    let open = only(&service, 0..2 * HOUR + 15);
    assert_eq!((open.kind(), &open.function, open.since_ms), (RegressionKind::Change, &name, ms(2 * HOUR)));
    assert!((open.cost / 6e9 - 1.0).abs() < 0.25, "{open:?}");
    let state = |minute: usize| now(recheck(&service, service.measure(), &open, ms(minute)));
    assert_eq!([2 * HOUR + 15, 3 * HOUR + 15].map(state), [Recheck::Holds, Recheck::Ended]);
    assert_eq!(only(&service, 0..4 * HOUR).ended_ms, Some(ms(3 * HOUR)));
}

#[test]
fn longer_waiting_in_a_canary_has_its_version() {
    let (service, name) = contended(|plan| {
        plan.extras[0].builds = 1..2;
        plan.roll_out(1, 2 * HOUR, 0, 0..1);
    });
    let found = only(&service, 0..2 * HOUR + 10);
    assert_eq!((found.function, found.version.as_deref(), found.instances.affected), (name, Some("1.1"), 1));
}

#[test]
fn a_brief_stall_and_twice_the_load_are_no_findings_about_locks() {
    let (mut service, _) = contended(|plan| plan.extras[0].times[0] = HOUR..HOUR + 4);
    service.load[3 * HOUR..].fill(2.0);
    assert_eq!(service.detect(0..4 * HOUR).regressions, []);
}

/// Returns a service in which own code adds `cost` to the total of 1 at some times.
pub(crate) fn with_episodes(minutes: usize, cost: f64, method: Method, times: Vec<Range<usize>>) -> (Service, String) {
    let (mut plan, function) = plan(minutes);
    plan.pods = 3;
    let (name, work) = plan.add_work(function, 3, cost);
    work.times = times;
    (Service { method: Some(method), own_function: Some(name.clone()), ..plan.finish() }, name)
}

#[test]
fn a_wait_that_hardly_moves_the_total_is_screened_and_ends() {
    let start = 25 * HOUR + 40;
    let (service, name) = with_episodes(28 * HOUR, 0.25, Method::Waiting, Vec::from([start..start + 50; 1]));
    let asked = screened(&service, 24 * HOUR..start + 40);
    assert!(asked.iter().any(|minute| (start + 10..start + 35).contains(minute)), "{asked:?}");
    let open = only(&service, start - HOUR..start + 15);
    assert_eq!((&open.function, open.ended_ms), (&name, None));
    assert_near(open.since_ms, start, 5);
    let state = |minute: usize| now(recheck(&service, service.measure(), &open, ms(minute)));
    assert_eq!([start + 30, start + 70].map(state), [Recheck::Holds, Recheck::Ended]);
    assert_near(only(&service, 24 * HOUR..28 * HOUR).ended_ms.unwrap(), start + 50, 5);
}

#[test]
fn a_young_and_an_ended_episode_are_notices() {
    let start = 25 * HOUR + 10;
    let (service, name) = with_episodes(30 * HOUR, 0.5, SHARES, Vec::from([start..start + 70; 1]));
    assert!(screened(&service, 23 * HOUR..start + 40).iter().any(|minute| *minute >= start + 15));
    for (until, ended) in [(start + 20, None), (30 * HOUR, Some(start + 70))] {
        let detection = service.detect(24 * HOUR..until);
        assert_eq!(detection.regressions, []);
        let [notice] = &detection.notices[..] else { panic!("{:#?}", detection.notices) };
        assert_eq!((&notice.function, notice.ended_ms.is_some()), (&name, ended.is_some()));
        assert_near(notice.since_ms, start, 5);
        assert_near(notice.ended_ms.unwrap_or(ms(until)), ended.unwrap_or(until), 5);
        assert!((notice.change / 0.5 - 1.0).abs() < 0.2, "{notice:?}");
    }
    assert_eq!(service.detect(24 * HOUR..start + HOUR).notices, [], "it is a regression by then");
}

#[test]
fn daily_and_hourly_jobs_are_no_episodes() {
    let daily = Vec::from_iter((0..7).map(|day| day * DAY + 3 * HOUR..day * DAY + 4 * HOUR));
    let hourly = Vec::from_iter((0..7 * 24).map(|hour| hour * HOUR + 5..hour * HOUR + 25));
    for method in [SHARES, Method::Waiting] {
        for times in [&daily, &hourly] {
            let (service, _) = with_episodes(7 * DAY, 0.5, method, times.clone());
            for minutes in [0..7 * DAY, 6 * DAY..6 * DAY + 3 * HOUR + 25] {
                let detection = service.detect(minutes);
                assert_eq!(detection.notices, []);
                assert!(method == SHARES || detection.regressions.is_empty(), "{detection:#?}");
            }
        }
    }
}

#[test]
fn a_creep_over_days_is_a_notice() {
    let (mut service, name) = with_episodes(5 * DAY, 0.2, SHARES, Vec::from([0..5 * DAY; 1]));
    service.extras[0].by_age = Some(|hours| 0.05 + hours / 120.0);
    let detection = service.detect(0..5 * DAY);
    assert_eq!(Vec::from_iter(detection.notices.iter().map(|notice| &notice.function)), [&name]);
}

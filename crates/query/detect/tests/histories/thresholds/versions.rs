//! The thresholds of the comparison of two versions.

use flamestore_compare::Sides;
use flamestore_detect::{Finding, HistoryScope, Recheck, ShareEstimate, allocator, recheck};

use crate::generator::HOUR;
use crate::script::{MAX_BYTES, Script, Stacks, minute, ms, within};
use crate::service::{SHARES, now};

const DEPLOY: usize = 2 * HOUR;
const END: usize = 3 * HOUR;

/// Returns three pods that version 2 replaces at once.
fn deploy(old: impl Fn(usize) -> Stacks, new: impl Fn(usize) -> Stacks) -> Script {
    Script::new(SHARES).pods(3, "1", 0..DEPLOY, old).pods(3, "2", DEPLOY..END, new)
}

/// Returns two old pods, and a new one beside them.
fn canary(old: impl Fn(usize) -> Stacks, new: impl Fn(usize) -> Stacks) -> Script {
    Script::new(SHARES).pods(2, "1", 0..END, old).pods(1, "2", DEPLOY..END, new)
}

/// Returns a core of which `my.cart` has a tenth before it grows, and whose other functions scatter.
fn with_cart(factor: f64, scatter: f64) -> Stacks {
    Stacks::scattered(0.9, scatter).with("my.cart", 0.1 * factor)
}

#[test]
fn equal_old_pods_do_not_make_the_size_of_a_slower_canary_exact() {
    let found = canary(|_| Stacks::usual(1.0), |_| Stacks::usual(1.3)).only();
    // 1.96 · 3 % · √(1/2 + 1/1)
    assert!((found.shares.before.error - 0.072).abs() < 0.002, "{found:?}");
}

#[test]
fn old_pods_with_less_than_a_third_of_an_even_share_are_on_standby() {
    // Two cores of work are an even share of 0.67 for each of three pods.
    let found = |old: f64| {
        canary(|at| Stacks::usual(within(0..DEPLOY, at, 1.0, old)), |_| Stacks::usual(2.0 - 2.0 * old)).found()
    };
    assert_eq!([0.18, 0.27].map(found), ["", "(all functions)"]);
}

#[test]
fn a_job_with_a_fixed_cost_in_a_canary_with_80_percent_of_the_load_is_no_finding() {
    let found = |job: f64| {
        canary(|_| Stacks::usual(0.8).with("my.job", 0.2), |_| Stacks::usual(0.64).with("my.job", job)).found()
    };
    assert_eq!([0.2, 0.25].map(found), ["", "my.job"]);
}

#[test]
fn only_a_night_with_about_the_same_low_load_shows_that_a_function_is_no_fixed_job() {
    let found = |load_at_night: f64| {
        let old = |at| {
            let load = within(0..2 * HOUR, at, load_at_night, 1.0);
            Stacks::usual(0.8 * load).with("my.cart", 0.2 * load)
        };
        let new = |_| Stacks::usual(0.8 * 0.6).with("my.cart", 0.2);
        Script::new(SHARES).pods(3, "1", 0..6 * HOUR, old).pods(3, "2", 6 * HOUR..7 * HOUR, new).found()
    };
    assert_eq!([0.62, 0.65].map(found), ["my.cart", ""]);
}

#[test]
fn a_function_that_is_slower_in_one_new_pod_must_grow_by_half_in_all_together() {
    let found = |factor_of_all: f64| {
        let usual = Script::new(SHARES).pods(3, "1", 0..DEPLOY, |_| with_cart(1.0, 0.0));
        let both = usual.pods(2, "2", DEPLOY..END, |_| with_cart(1.0, 0.0));
        both.pods(1, "2", DEPLOY..END, |_| with_cart(3.0 * factor_of_all - 2.0, 0.0)).found()
    };
    // The shares are 13.5 and 15.9 %, after 10 %.
    assert_eq!([1.4, 1.7].map(found), ["", "my.cart"]);
}

#[test]
fn among_functions_that_move_by_a_tenth_one_must_grow_by_about_half() {
    let regressions =
        |factor: f64| deploy(|_| with_cart(1.0, 0.0), |_| with_cart(factor, 0.1)).detect().regressions.len();
    assert_eq!([1.4, 1.6].map(regressions), [0, 1]);
}

#[test]
fn a_function_that_has_doubled_hides_no_second_regression() {
    let stacks = |cart: f64, list: f64| {
        let others = ["my.a", "my.b", "my.c", "my.d"].into_iter().zip([0.13, 0.14, 0.16, 0.17]);
        let both = Stacks::default().with("my.cart;encode", 0.1 * cart).with("my.cart;query", 0.08 * cart);
        others.fold(both.with("my.list", 0.22 * list), |all, (name, cost)| all.with(name, cost))
    };
    assert_eq!(deploy(|_| stacks(1.0, 1.0), |_| stacks(2.0, 1.3)).found(), "my.cart my.list");
}

fn with_two(cart: f64, list: f64) -> Stacks {
    Stacks::usual(0.8).with("my.cart", cart).with("my.list", list)
}

#[test]
fn a_second_cause_is_found_although_the_first_lowers_its_share() {
    // The share of `my.list` goes from 10 to 6.7, 9.7 or 12.5 %.
    let percents = |list: f64| {
        let deployed = deploy(|_| with_two(0.1, 0.1), |_| with_two(0.6, list));
        let stacks = |at| if at < 2 * HOUR { with_two(0.1, 0.1) } else { with_two(0.6, list) };
        [deployed, Script::new(SHARES).pods(3, "1", 0..4 * HOUR, stacks)]
            .map(|script| Vec::from_iter(script.findings().iter().map(|found| (100.0 * found.change).round())))
    };
    assert_eq!(percents(0.1), [[50.0]; 2]);
    assert_eq!(percents(0.15), [[50.0, 5.0]; 2]);
    assert_eq!(percents(0.2), [[50.0, 10.0]; 2]);
}

#[test]
fn a_hidden_second_cause_ends_with_its_own_fix_and_not_with_that_of_the_first() {
    let slower = || deploy(|_| with_two(0.1, 0.1), |_| with_two(0.6, 0.15));
    let stored: Finding = serde_json::from_value(serde_json::json!(slower().findings()[1])).unwrap();
    assert_eq!(stored.function, "my.list");
    for (cart, list, expected) in [
        (0.1, 0.15, Recheck::Holds),
        (0.6, 0.15, Recheck::Holds),
        (0.6, 0.1, Recheck::Ended),
        (0.1, 0.1, Recheck::Ended),
    ] {
        let later = slower().pods(3, "3", END..END + HOUR, |_| with_two(cart, list));
        assert_eq!(now(recheck(&later, later.measure(), &stored, later.end_ms())), expected, "{cart} {list}");
        let found = later.findings().into_iter().find(|found| found.function == "my.list").unwrap();
        assert_eq!(found.ended_ms.is_some(), expected == Recheck::Ended, "{cart} {list}");
    }
}

/// Returns the findings of a restart that adds some cores to `my.zip`. Before it, 30 % of the samples of each function end in
/// Go's preemption. After it, each function has another part there.
fn after_busy_restart(added: f64, later_parts: [f64; 3]) -> Vec<(String, f64, bool)> {
    let stacks = |added: f64, parts: [f64; 3]| {
        let handlers = (0..10).map(|number| (format!("my.handler{number}"), 0.041 + 0.002 * f64::from(number)));
        let all = handlers.chain([("my.zip".to_owned(), 0.5 + added)]).zip(parts.into_iter().cycle());
        all.fold(Stacks::default(), |all, ((name, cost), part)| {
            all.with(&name, cost * (1.0 - part)).with(&format!("{name};runtime.asyncPreempt"), cost * part)
        })
    };
    let old = Script::new(SHARES).pods(2, "1", 0..DEPLOY, |_| stacks(0.0, [0.3; 3]));
    let found = old.pods(2, "1", DEPLOY..END, |_| stacks(added, later_parts)).findings().into_iter();
    found.map(|one| (one.function.clone(), (100.0 * one.change).round(), one.is_notice())).collect()
}

#[test]
fn the_preemption_of_go_is_neither_a_cause_nor_scatter() {
    // As a callee, the preemption would make the first self values scatter, and would be the cause of the second ones.
    for parts in [[0.1, 0.5, 0.3], [0.6; 3]] {
        assert_eq!(after_busy_restart(0.44, parts), [("my.zip".to_owned(), 44.0, false)], "{parts:?}");
        assert_eq!(after_busy_restart(0.0, parts), [], "{parts:?}");
    }
}

#[test]
fn the_agent_of_a_profiler_is_a_finding_only_if_it_adds_a_tenth() {
    let found = |cart: f64, added: f64| {
        let upload = "Thread.run;io/pyroscope/vendor/okio/Buffer.write";
        deploy(|_| with_cart(1.0, 0.0), |_| with_cart(cart, 0.0).with_thread(upload, added)).findings().len()
    };
    assert_eq!([found(1.0, 0.08), found(1.3, 0.03), found(1.0, 0.12)], [0, 1, 1]);
}

/// Returns the notices of a deploy that moves most functions by 30 %. It adds some cores to `my.cart`, which had 0.3 of 1.
fn notices_of_upgrade(load: f64, added: f64) -> Vec<String> {
    let old = |_| Stacks::usual(0.7).with("my.cart", 0.3);
    let detection = deploy(old, |_| Stacks::scattered(0.7 * load, 0.3).with("my.cart", 0.3 * load + added)).detect();
    assert_eq!(detection.regressions, []);
    detection.notices.into_iter().map(|notice| notice.function).collect()
}

#[test]
fn a_deploy_that_changes_all_functions_gets_a_notice_if_it_costs_a_tenth_more() {
    assert_eq!([0.08, 0.12].map(|added| notices_of_upgrade(1.0, added)), [vec![], vec!["my.cart"]]);
}

#[test]
fn the_place_of_that_notice_has_a_quarter_of_the_increase() {
    // An instance goes from 1 to 1.4 cores. The load explains what `my.cart` does not.
    assert_eq!([0.08, 0.12].map(|added| notices_of_upgrade(1.4 - added, added)), [vec![], vec!["my.cart"]]);
}

#[test]
fn a_spike_in_a_part_of_the_first_half_hour_is_not_of_the_version() {
    let versions = |minutes: usize| {
        let new = |at| with_cart(within(DEPLOY..DEPLOY + minutes, at, 3.0, 1.0), 0.0);
        deploy(|_| with_cart(1.0, 0.0), new).findings().iter().filter(|found| found.version.is_some()).count()
    };
    assert_eq!([10, HOUR].map(versions), [0, 1]);
}

#[test]
fn the_measured_change_of_a_deploy_leaves_out_the_first_five_minutes() {
    let whole_change = |start_up: usize| {
        let new = |at| {
            let load = within(DEPLOY..DEPLOY + start_up, at, 2.0, 1.0);
            Stacks::usual(0.9 * load).with("my.cart", 0.3 * load)
        };
        let measured = deploy(|_| with_cart(1.0, 0.0), new).only().measured.unwrap();
        assert_eq!(measured.ranges.map(|[_, after]| minute(after.from_ms)), Some(DEPLOY + 5));
        (100.0 * measured.change).round()
    };
    // One of the 25 measured minutes then has 2.4 cores, and the others 1.2.
    assert_eq!([5, 6].map(whole_change), [20.0, 25.0]);
}

/// Returns the measured percent of a version that needs a fifth more, and the minutes of both sides that give it. The old
/// version starts in the minute `start`.
fn measured_at_load(start: usize, load: impl Fn(usize) -> f64) -> (f64, [usize; 2]) {
    let stacks = |at: usize, cart: f64| Stacks::usual(0.9 * load(at)).with("my.cart", cart * load(at));
    let old = Script::new(SHARES).pods(3, "1", start..DEPLOY, |at| stacks(at, 0.1));
    let measured = old.pods(3, "2", DEPLOY..END, |at| stacks(at, 0.3)).only().measured.unwrap();
    let minutes = measured.ranges.unwrap().map(|range| minute(range.until_ms) - minute(range.from_ms));
    ((100.0 * measured.change).round(), minutes)
}

#[test]
fn a_size_has_all_steady_minutes_so_a_few_busy_ones_hardly_move_it() {
    // 1.2 · (1 + 0.05 · 8 / 25). The eight busy minutes alone give 26 %.
    assert_eq!(measured_at_load(0, |at| within(DEPLOY + 5..DEPLOY + 13, at, 1.05, 1.0)), (22.0, [25, 25]));
}

#[test]
fn a_size_has_only_the_nearest_minutes_while_the_traffic_rises() {
    // 1.2 · 1.0425 / 0.9725. The longest parts give 40 %.
    assert_eq!(measured_at_load(0, |at| 0.4 + 0.005 * at as f64), (29.0, [8, 8]));
}

#[test]
fn a_size_leaves_out_the_warm_up_of_a_young_baseline() {
    let start = DEPLOY - 30;
    assert_eq!(measured_at_load(start, |at| within(start..start + 15, at, 1.5, 1.0)), (20.0, [14, 25]));
}

#[test]
fn an_earlier_deploy_is_left_to_the_counts_of_requests_if_it_costs_a_twentieth_more() {
    let versions = |cost: f64| {
        let script = deploy(|_| Stacks::usual(1.0), |_| Stacks::usual(cost));
        let unexplained = script.pods(3, "3", END..END + HOUR, |_| Stacks::usual(cost)).detect().unexplained;
        Vec::from_iter(unexplained.into_iter().filter_map(|candidate| candidate.version)).join(" ")
    };
    assert_eq!([1.04, 1.2 * 0.88].map(versions), ["3", "3 2"]);
}

#[test]
fn an_allocator_explains_more_collections_with_a_quarter_of_their_growth() {
    let is_named = |growth: f64, added: f64| {
        let allocations = deploy(|_| with_cart(1.0, 0.0), |_| with_cart(1.0 + added / 0.1, 0.0));
        let scope = |from, until| HistoryScope { from_ms: ms(from), until_ms: ms(until), ..HistoryScope::default() };
        let collections = Finding {
            shares: Sides::from_fn(|_| ShareEstimate { share: 0.1, error: 0.0 }),
            change: 0.1 * growth,
            scopes: Sides { before: scope(HOUR, DEPLOY), after: scope(DEPLOY, END) },
            ..Finding::default()
        };
        now(allocator(&allocations, allocations.measure(), &collections, MAX_BYTES)).is_some()
    };
    assert_eq!([is_named(0.4, 0.08), is_named(0.4, 0.12)], [false, true]);
    assert_eq!([is_named(3.0, 0.22), is_named(3.0, 0.28)], [false, true]);
}

/// Counts the findings about a new `encode` with 4 %, in a handler with 40 % whose `query` has lost a function with some cost.
fn findings_of_encode(lost: f64, scatter: f64) -> usize {
    let cart = |scatter| Stacks::scattered(0.6, scatter).with("my.cart;query;send", 0.4);
    let old = |_| cart(0.0).with("my.cart;query;marshal", lost);
    deploy(old, |_| cart(scatter).with("my.cart;encode", 0.04)).findings().len()
}

#[test]
fn a_new_function_may_be_old_work_if_its_caller_has_lost_a_quarter_of_that() {
    // The growth of the handler is within the scatter, so it does not confirm a doubted cause.
    assert_eq!([0.008, 0.012].map(|lost| findings_of_encode(lost, 0.12)), [1, 0]);
}

#[test]
fn a_new_function_may_be_old_work_if_all_others_move_by_a_sixth() {
    assert_eq!([0.14, 0.16].map(|scatter| findings_of_encode(0.0, scatter)), [1, 0]);
}

#[test]
fn a_version_whose_compiler_has_3_percent_against_1_is_compared_after_a_warm_up() {
    let skipped_minutes = |compilation: f64| {
        let stacks = |cart, compilation| with_cart(cart, 0.0).with_thread("thread;CompileBroker::run", compilation);
        let found = deploy(|_| stacks(1.0, 0.01), |_| stacks(2.0, compilation)).only();
        minute(found.scopes.after.from_ms) - DEPLOY
    };
    assert_eq!([0.018, 0.03].map(skipped_minutes), [0, 15]);
}

#[test]
fn the_successor_of_a_version_that_never_got_warm_is_compared_with_the_one_before() {
    let versions = |minutes: usize, factor_of_next: f64| {
        let script = Script::new(SHARES)
            .pods(3, "1", 0..DEPLOY, |_| with_cart(1.0, 0.0))
            .pods(3, "2", DEPLOY..DEPLOY + minutes, |_| with_cart(3.0, 0.0))
            .pods(3, "3", DEPLOY + minutes..END + HOUR, |_| with_cart(factor_of_next, 0.0));
        let found = script.detect_in_jvm().regressions.into_iter();
        Vec::from_iter(found.map(|one| format!("{} to {}", one.previous_version.unwrap(), one.version.unwrap())))
    };
    assert_eq!(versions(10, 3.0), ["1 to 3"]);
    assert_eq!(versions(30, 3.0), ["1 to 2"]);
    assert_eq!(versions(10, 1.0), Vec::<String>::new());
}

#[test]
fn a_baseline_within_its_own_warm_up_gives_no_cost_at_equal_load() {
    let has_cost = |deployed: usize| {
        let old = Script::new(SHARES).pods(3, "1", 0..deployed, |_| with_cart(1.0, 0.0));
        let found = old.pods(3, "2", deployed..deployed + HOUR, |_| with_cart(2.5, 0.0)).detect_in_jvm().regressions;
        let [found] = &found[..] else { panic!("{found:#?}") };
        found.measured.unwrap().at_equal_load.is_some()
    };
    assert_eq!([18, DEPLOY].map(has_cost), [false, true]);
}

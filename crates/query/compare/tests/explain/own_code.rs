//! Comparisons that know own code, which is named `my.…` here, and comparisons of amounts. Values are samples of 10 ms.

use flamestore_compare::{Comparer, Comparison, Runs, Setting, Side};
use flamestore_model::QuantityKind;
use flamestore_model::frame::OwnCode;
use flamestore_report::{Conclusion, Row};

use crate::by_hand::{SETTING, findings, tree};

pub(crate) fn compare(setting: Setting, left: &str, right: &str) -> Comparison {
    let own = OwnCode { prefixes: &["my".to_owned()], service: "shop" };
    let mut comparer = Comparer::new(QuantityKind::Rate, usize::MAX);
    comparer.add_slice(Side::Left, &tree(left).with_origins(own), setting.profiled[0]);
    comparer.add_slice(Side::Right, &tree(right).with_origins(own), setting.profiled[1]);
    comparer.finish(setting)
}

/// A service with a middleware, three handlers and a constant background.
fn service(load: u32) -> String {
    let handlers =
        ["list;encode", "show;render", "save;write"].map(|it| format!("serve;my.trace;route;my.{it} {load}, "));
    handlers.concat() + "timer;tick 1000, pool;poll 1000, stats;send 1000"
}

/// Returns the name, the caller and the call of the first cause of some new stacks.
fn cause_of(added: &str) -> [String; 3] {
    let comparison = compare(SETTING, &service(1000), &format!("{}, {added}", service(1000)));
    let Row { name, caller, call, .. } = comparison.rows(None, 1).0.remove(0);
    [name, caller.unwrap_or_default(), call.unwrap_or_default()]
}

#[test]
fn a_change_in_a_library_has_its_own_caller_and_the_call() {
    assert_eq!(cause_of("serve;my.trace;route;my.list;encode;reflect 900"), ["reflect", "my.list", "encode"]);
}

#[test]
fn changes_in_several_parts_of_a_library_are_one_of_its_own_caller() {
    let stacks = |slow: u32| {
        format!(
            "t;my.save;write;a;old 1000, t;my.save;write;a;x {slow}, t;my.save;write;b;old 1000, t;my.save;write;b;y {slow}, t;rest 8000"
        )
    };
    assert_eq!(findings(&compare(SETTING, &stacks(0), &stacks(500))), ["my.save Slower +10.0%"]);
}

#[test]
fn a_framework_leaves_the_cause_to_the_innermost_own_function() {
    assert_eq!(cause_of("worker;run;my.job;my.sign;hash;block 900"), ["my.sign", "", "hash"]);
}

#[test]
fn a_helper_of_other_code_leaves_the_cause_to_its_new_caller() {
    assert_eq!(cause_of("worker;run;my.job;my.show;render 900"), ["my.job", "", ""]);
}

#[test]
fn stacks_that_are_cut_within_a_recursive_hook_do_not_leave_the_cause_to_its_dispatcher() {
    let whole = "serve;my.trace;route;my.list;dispatch;my.mask;compile 400";
    let cut = "my.mask;next;dispatch;my.mask;compile 300, next;dispatch;my.mask;compile 200";
    assert_eq!(cause_of(&format!("{whole}, {cut}"))[0], "my.mask");
}

#[test]
fn a_torn_stack_does_not_move_the_cause_to_the_caller() {
    let stacks = |sign: u32| {
        format!("m;my.check;my.sign;hash {sign}, m;my.check;parse 3000, m;dumps;my.sign;hash 1, m;my.rest 4000")
    };
    assert_eq!(findings(&compare(SETTING, &stacks(1), &stacks(3500))), ["my.sign Slower +50.0%"]);
}

#[test]
fn a_middleware_answers_for_its_own_work_but_not_for_the_requests() {
    assert_eq!(cause_of("serve;my.trace;uuid 900"), ["uuid", "my.trace", "uuid"]);
    assert_eq!(cause_of("serve;my.trace;route;template;query 900"), ["template", "", ""]);
}

#[test]
fn more_requests_beside_a_constant_background_are_load_and_hide_no_cause() {
    let load = compare(SETTING, &service(1000), &service(2000));
    assert_eq!((findings(&load), load.verdict(), load.common), (vec![], Conclusion::GrewAlike, 1.0));
    let slower = compare(SETTING, &service(1000), &(service(2000) + ", serve;my.trace;route;my.save;check 600"));
    assert_eq!(findings(&slower), ["check Slower +5.0%"]);
}

#[test]
fn two_slower_handlers_of_three_are_no_load() {
    let slower = service(1000) + ", serve;my.trace;route;my.list;encode 1500, serve;my.trace;route;my.show;render 1200";
    let comparison = compare(SETTING, &service(1000), &slower);
    assert_eq!(findings(&comparison), ["my.list Slower +25.0%", "render Slower +20.0%"]);
    // With little work in the background, the steady handler is the most evident change.
    let quiet = |stacks: &str| stacks.replace("timer;tick 1000, pool;poll 1000, stats;send 1000", "timer;tick 600");
    let comparison = compare(SETTING, &quiet(&service(1000)), &quiet(&slower));
    assert_eq!(findings(&comparison), ["my.list Slower +41.7%", "render Slower +33.3%"]);
}

#[test]
fn a_faster_function_does_not_hide_the_slower_one_beside_it() {
    let stacks = |validate: u32, render: u32| {
        format!(
            "m;my.checkout;my.validate {validate}, m;my.checkout;my.render {render}, m;my.other 3000, m;my.rest 3000"
        )
    };
    let comparison = compare(SETTING, &stacks(300, 3700), &stacks(3800, 300));
    assert_eq!(findings(&comparison), ["my.validate Slower +35.0%", "my.render Faster -34.0%"]);
    let among_idle_threads = |validate, render| stacks(validate, render) + ", pool;wait 130000";
    let comparison = compare(SETTING, &among_idle_threads(300, 3700), &among_idle_threads(3800, 300));
    assert_eq!(findings(&comparison), ["my.validate Slower +2.5%", "my.render Faster -2.4%"]);
}

#[test]
fn a_lock_that_has_all_of_the_waiting_is_no_load() {
    let waits = |samples: u32| format!("serve;my.book;my.assign;lock {samples}");
    let comparison = compare(Setting { is_waiting: true, ..SETTING }, &waits(100), &waits(1200));
    assert_eq!(findings(&comparison), ["my.assign Slower +1100.0%"]);
}

#[test]
fn two_handlers_that_wait_come_before_the_threads_of_their_connections() {
    let waits = |report: u32, quote: u32, connections: u32| {
        format!("serve;my.report;get {report}, serve;my.quote;get {quote}, dial;write {connections}, upload;wait 6500")
    };
    let comparison =
        compare(Setting { is_waiting: true, ..SETTING }, &waits(2900, 100, 5400), &waits(6300, 1700, 11400));
    let names = Vec::from_iter(findings(&comparison).iter().map(|row| row.split(' ').next().unwrap().to_owned()));
    assert_eq!(names, ["my.report", "my.quote"]);
}

#[test]
fn a_run_that_takes_longer_is_slower() {
    for runs in [Runs::Likely, Runs::Perhaps] {
        let setting = Setting { profiled: [10.0, 25.0], runs, ..SETTING };
        let before = "m;price 800, m;format 200";
        let added = compare(setting, before, "m;price 800, m;price;load 1500, m;format 200");
        assert_eq!(findings(&added), ["load Slower +150.0%"]);
        assert_eq!((added.is_of_runs, added.change, added.common), (true, Some(0.0), 0.0));
        assert_eq!(findings(&compare(setting, before, "m;price 2300, m;format 200")), ["price Slower +150.0%"]);
    }
}

#[test]
fn a_service_that_lived_longer_is_no_run() {
    let setting = Setting { profiled: [10.0, 25.0], runs: Runs::Perhaps, ..SETTING };
    let comparison = compare(setting, "m;a 400, m;b 400, m;c 200", "m;a 1000, m;b 1000, m;c 1000");
    assert_eq!((findings(&comparison), comparison.is_of_runs), (vec!["c Slower +20.0%".to_owned()], false));
}

#[test]
fn a_shorter_recording_of_a_slower_service_is_no_faster_run() {
    for runs in [Runs::Likely, Runs::Perhaps] {
        let setting = Setting { profiled: [60.0, 30.0], runs, ..SETTING };
        let comparison = compare(setting, "m;a 1800, m;b 1200, m;c 600", "m;a 1800, m;b 600, m;c 300");
        assert_eq!((findings(&comparison), comparison.is_of_runs), (vec!["a Slower +50.0%".to_owned()], false));
    }
}

#[test]
fn a_large_endpoint_that_grew_beside_steady_ones_is_no_load() {
    let stacks = |samples: u32| {
        let parts = ["a", "b", "c", "d", "e"].map(|part| format!("serve;my.report;template;my.{part} {samples}, "));
        parts.concat() + "serve;my.list 500, serve;my.save 500"
    };
    assert_eq!(findings(&compare(SETTING, &stacks(200), &stacks(600))), ["template Slower +100.0%"]);
}

#[test]
fn a_saving_in_all_endpoints_does_not_hide_new_work_in_one() {
    let stacks = |slug: u32, query: u32| {
        let shared = ["list", "show"].map(|it| format!("t;my.{it};my.page 1000, t;my.{it};my.page;my.slug {slug}, "));
        shared.concat() + &format!("t;my.list;my.stock 50, t;my.list;my.stock;query {query}, gc;mark 1950")
    };
    let comparison = compare(SETTING, &stacks(1000, 0), &stacks(0, 1200));
    assert_eq!(findings(&comparison), ["my.slug Faster -33.3%", "query Slower +20.0%"]);
}

#[test]
fn a_change_that_begins_at_the_end_of_the_baseline_does_not_hide_itself() {
    let stacks = |slow: u32| tree(&format!("m;a 500, m;b 500, m;slow {slow}"));
    let mut comparer = Comparer::new(QuantityKind::Rate, usize::MAX);
    (0..5).for_each(|_| comparer.add_slice(Side::Left, &stacks(0), 10.0));
    comparer.add_unusual_slice(Side::Left, &stacks(1000));
    (0..6).for_each(|_| comparer.add_slice(Side::Right, &stacks(1000), 10.0));
    assert_eq!(findings(&comparer.finish(Setting { profiled: [60.0; 2], ..SETTING })), ["slow Slower +71.4%"]);
}

#[test]
fn more_compilation_is_a_cause_only_if_it_lasts() {
    let warming = service(1000) + ", start;CompileBroker::compiler_thread_loop 900";
    let young = compare(Setting { may_warm_up: true, ..SETTING }, &service(1000), &warming);
    assert_eq!((young.verdict(), young.is_warming_up), (Conclusion::Unchanged, true));
    assert_eq!(compare(SETTING, &service(1000), &warming).verdict(), Conclusion::Changed);
}

#[test]
fn time_without_a_stack_is_no_cause_and_hides_none() {
    for frame in ["[not sampled]", "[start-up]"] {
        let missed = format!("{}, {frame} 900", service(1000));
        let equal = compare(SETTING, &service(1000), &missed);
        assert_eq!((equal.verdict(), equal.has_unsampled_growth), (Conclusion::Unchanged, true));
        // A recorder keeps the total, so the functions lack that time.
        let [whole, lacking] =
            ["m;a 3000, m;b 2000, m;c 1000".to_owned(), format!("m;a 2550, m;b 1700, m;c 850, {frame} 900")];
        assert_eq!(compare(SETTING, &whole, &lacking).verdict(), Conclusion::Unchanged);
        assert_eq!(compare(SETTING, &lacking, &whole).verdict(), Conclusion::Unchanged);
        let fewer = compare(SETTING, &missed, &service(1000));
        assert_eq!((fewer.verdict(), fewer.has_unsampled_growth), (Conclusion::Unchanged, false));
        let slower = compare(SETTING, &service(1000), &format!("{missed}, serve;my.trace;route;my.list;my.sort 600"));
        assert_eq!(findings(&slower), ["my.sort Slower +10.0%"]);
    }
}

#[test]
fn a_multiple_of_the_time_without_a_stack_is_a_cause() {
    let script = |unsampled: u32| format!("sh;awk 800, sh;sort 200, [not sampled] {unsampled}");
    assert_eq!(findings(&compare(SETTING, &script(1000), &script(5000))), ["[not sampled] Slower +200.0%"]);
}

#[test]
fn imports_that_the_other_side_has_in_its_start_up_are_no_cause() {
    let before = "my.main;my.work 900, my.main;my.write 100, [start-up];python 100";
    let after =
        |imports: u32| format!("my.main;my.work 900, my.main;my.write 100, [start-up];python 20, load {imports}");
    let moved = compare(SETTING, before, &after(70));
    assert_eq!((moved.verdict(), moved.has_unsampled_growth), (Conclusion::Unchanged, true));
    assert_eq!(compare(SETTING, &after(70), before).verdict(), Conclusion::Unchanged);
    assert_eq!(compare(SETTING, before, &after(300)).rows(None, 1).0[0].name, "load");
}

#[test]
fn a_shorter_start_up_excuses_its_time_only_once() {
    let before = "my.main;my.work 9000, my.main;my.write 1000, [start-up];python 1000";
    let after = "my.main;my.work 9000, my.main;my.write 1000, my.main;my.sort 800, [start-up];python 200, load 700";
    assert_eq!(compare(SETTING, before, after).rows(None, 1).0[0].name, "my.sort");
}

#[test]
fn a_new_thread_is_called_after_its_library_and_not_after_its_start() {
    let start = "java/lang/Thread.run;java/util/concurrent/FutureTask.run";
    let thread = format!("{start};io/grpc/Worker.loop;io/grpc/Worker.send;java/util/zip/Deflater.deflate 900");
    assert_eq!(cause_of(&thread), ["io/grpc/Worker.loop", "", ""]);
}

#[test]
fn an_operator_leaves_the_cause_to_the_library_that_feeds_it() {
    let stacks = |failed: u32| {
        let map = "reactor/core/publisher/Map.onNext";
        let client = "io/netty/Loop.run;io/netty/Client.read";
        let error = "reactor/core/publisher/Retry.onError";
        let server = format!("io/netty/Loop.run;io/netty/Server.read;{map};io/netty/Server.write 5000");
        format!("{server}, {client};io/netty/Parser.next 900, {client};{map};{error} {failed}, timer 3000")
    };
    let comparison = compare(SETTING, &stacks(50), &stacks(1500));
    assert_eq!(comparison.rows(None, 1).0[0].name, "io/netty/Client.read");
}

#[test]
fn a_handler_does_not_answer_for_the_profiler_that_it_serves() {
    let [name, caller, _] = cause_of("serve;my.trace;net/http/pprof.Profile;compress/gzip.Write 900");
    assert_eq!([name, caller], ["net/http/pprof.Profile", ""]);
}

#[test]
fn two_new_threads_with_one_start_are_two_causes() {
    let threads = "java/lang/Thread.run;io/grpc/Worker.loop 900, java/lang/Thread.run;io/netty/Timer.tick 600";
    let comparison = compare(SETTING, &service(1000), &format!("{}, {threads}", service(1000)));
    assert_eq!(findings(&comparison), ["io/grpc/Worker.loop Slower +15.0%", "io/netty/Timer.tick Slower +10.0%"]);
}

#[test]
fn a_server_of_the_standard_library_keeps_the_growth_of_all_handlers_for_the_locator() {
    let stacks = |load: u32| {
        let handlers = ["list", "show", "save"].map(|name| format!("net/http.(*conn).serve;main.{name} {load}, "));
        tree(&(handlers.concat() + "runtime.mcall 3000, database/sql.clean 3000")).with_origins(OwnCode::default())
    };
    let mut comparer = Comparer::new(QuantityKind::Rate, usize::MAX);
    comparer.add_slice(Side::Left, &stacks(1000), SETTING.profiled[0]);
    comparer.add_slice(Side::Right, &stacks(2000), SETTING.profiled[1]);
    comparer.forget_own_code();
    assert_eq!(findings(&comparer.finish(SETTING)), ["net/http.(*conn).serve Slower +33.3%"]);
}

#[test]
fn a_library_call_that_replaces_many_small_ones_of_a_large_own_function_is_no_cause() {
    let side = |new: u32, small: u32| {
        let calls = Vec::from_iter((0..30).map(|call| format!("my.fill;call{call} {small}"))).join(", ");
        format!("my.fill;compile {new}, {calls}, my.encode 450")
    };
    assert_eq!(compare(SETTING, &side(10, 20), &side(310, 10)).verdict(), Conclusion::Unchanged);
    assert_eq!(compare(SETTING, &side(10, 20), &side(310, 20)).verdict(), Conclusion::Changed);
}

#[test]
fn small_new_callees_of_a_thread_of_the_standard_library_add_up() {
    let writer = "net/http.(*persistConn).writeLoop;net/http.(*Request).write";
    let old = format!("my.serve 90000, {writer} 10000");
    let new = format!("{old}, {writer};example.com/trace.Log 500, {writer};example.com/trace.Encode 500");
    assert_eq!(findings(&compare(SETTING, &old, &new))[0], "net/http.(*Request).write Slower +1.0%");
}

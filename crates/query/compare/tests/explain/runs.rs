//! Two runs, whose amounts of work may differ. Values are samples of 10 ms.

use flamestore_compare::{Comparer, Comparison, RunLimit, Runs, Setting, Side};
use flamestore_model::QuantityKind;
use flamestore_model::frame::OwnCode;
use flamestore_report::{Row, RowKind};

use crate::by_hand::{SETTING, tree};
use crate::random::Random;

/// Each stack is below the function of a Go benchmark, unless it starts with `runtime.` or `main.setUp`.
fn compare_as(runs: Runs, left: &str, right: &str) -> Comparison {
    let mut comparer = Comparer::new(QuantityKind::Rate, usize::MAX);
    for (side, stacks) in [(Side::Left, left), (Side::Right, right)] {
        let whole = |stack: &str| match stack.starts_with("runtime.") || stack.starts_with("main.setUp") {
            true => stack.to_owned(),
            false => format!("testing.(*B).runN;main.BenchmarkOrder;{stack}"),
        };
        let stacks = Vec::from_iter(stacks.split(", ").map(whole)).join(", ");
        comparer.add_slice(side, &tree(&stacks).with_origins(OwnCode::default()), 10.0);
    }
    comparer.finish(Setting { runs, ..SETTING })
}

/// Returns the causes of each reading.
fn readings_of(comparison: &Comparison) -> Vec<String> {
    let describe = |rows: &[Row]| {
        let causes = rows.iter().filter(|row| row.kind.is_cause());
        Vec::from_iter(causes.map(|row| format!("{} {:+.0}%", row.name, 100.0 * row.change))).join(", ")
    };
    let other = comparison.other_reading.iter().map(|reading| describe(&reading.rows));
    [describe(&comparison.rows(None, 9).0)].into_iter().chain(other).collect()
}

fn readings(left: &str, right: &str) -> Vec<String> {
    readings_of(&compare_as(Runs::WithoutDuration, left, right))
}

#[test]
fn two_functions_in_a_fixed_time_have_two_readings() {
    let fast = "main.parse 600, main.price 600";
    let slow = "main.parse 900, main.price 300";
    assert_eq!(readings(fast, slow), ["main.price -33%", "main.parse +100%"]);
    assert_eq!(readings(slow, fast), ["main.price +50%", "main.parse -50%"]);
    // The larger function keeps nearly all of the time, whatever it costs.
    assert_eq!(
        readings("main.parse 2520, main.price 280", "main.parse 2700, main.price 100"),
        ["main.price -7%", "main.parse +180%"]
    );
}

#[test]
fn fixed_work_decides_between_two_functions_also_on_a_slower_machine() {
    let fast = "main.parse 600, main.price 600";
    assert_eq!(readings(fast, "main.parse 1800, main.price 600"), ["main.parse +100%"]);
    assert_eq!(readings(fast, "main.parse 2160, main.price 720"), ["main.parse +100%"]);
    assert_eq!(readings("main.parse 1800, main.price 600", fast), ["main.parse -50%"]);
}

#[test]
fn a_third_function_decides_in_a_fixed_time() {
    let fast = "main.parse 500, main.price 500, main.ship 500";
    let slow = "main.parse 900, main.price 300, main.ship 300";
    assert_eq!(readings(fast, slow), ["main.parse +67%"]);
    assert_eq!(readings(slow, fast), ["main.parse -40%"]);
}

#[test]
fn the_set_up_and_the_runtime_do_not_decide() {
    let with = |other: &str, parse: u32| format!("main.parse {parse}, main.price {}, {other}", 1200 - parse);
    let constant = "main.setUp 800";
    assert_eq!(readings(&with(constant, 900), &with(constant, 600)).len(), 2);
    let [slow, fast] = [("runtime.gcBgMarkWorker 450", 900), ("runtime.gcBgMarkWorker 300", 600)];
    assert_eq!(readings(&with(slow.0, slow.1), &with(fast.0, fast.1)).len(), 2);
}

#[test]
fn fixed_work_with_many_causes_is_not_ruled_out() {
    let slow = "main.parse 600, main.price 600, main.pack 600, main.ship 400";
    let fast = "main.parse 200, main.price 200, main.pack 200, main.ship 400";
    let [fixed, other] = &readings(slow, fast)[..] else { panic!("{:?}", readings(slow, fast)) };
    assert!(!fixed.contains('+') && !fixed.is_empty(), "{fixed}");
    assert_eq!(other, "main.ship +36%");
}

#[test]
fn a_function_with_nearly_all_of_a_fixed_time_has_a_reading_too() {
    let compared = compare_as(
        Runs::Benchmark(RunLimit::Unknown),
        "main.parse 9600, main.price 400",
        "main.parse 9863, main.price 137",
    );
    assert_eq!(readings_of(&compared), ["main.price -3%", "main.parse +192%"]);
}

#[test]
fn a_cheaper_call_in_most_of_a_run_is_a_saving() {
    let indented = "main.encode;encoding/json.MarshalIndent;encoding/json.Marshal 250, \
                    main.encode;encoding/json.MarshalIndent;encoding/json.Indent 350, main.decode 400";
    let compact = "main.encode;encoding/json.Marshal 250, main.decode 400";
    assert_eq!(readings(indented, compact), ["encoding/json.MarshalIndent -35%"]);
}

#[test]
fn a_change_that_is_just_beyond_noise_has_both_readings_too() {
    for small in 5..12 {
        let slow = format!("main.parse;main.scan 150, main.parse;main.build 140, main.print {small}");
        let found = readings("main.parse;main.scan 110, main.parse;main.build 110, main.print 29", &slow);
        assert!(found == [""] || found.len() == 2, "{small}: {found:?}");
    }
}

#[test]
fn a_vanished_function_is_never_the_load() {
    let slow = "main.validate;regexp.MustCompile 1400, main.validate 20, main.decode 60";
    // The second run has the same work, and then the same time.
    for fixed in ["main.validate 22, main.decode 66", "main.validate 370, main.decode 1110"] {
        assert_eq!(readings(slow, fixed), ["regexp.MustCompile -95%"]);
    }
    let service = compare_as(Runs::No, slow, "main.validate 30, main.decode 90");
    assert_eq!(service.rows(None, 1).0[0].kind, RowKind::Faster);
}

#[test]
fn few_samples_of_fixed_work_are_judged_by_their_amounts() {
    assert_eq!(readings("main.pack 60, main.hash 60", "main.pack 126, main.hash 60"), ["main.pack +55%"]);
    // The other function is too small to show that the work is the same.
    assert_eq!(readings("main.pack 113, main.hash 8", "main.pack 354, main.hash 11"), ["main.pack +199%", ""]);
}

#[test]
fn a_benchmark_that_needs_twice_as_much_in_everything_is_undecided_and_a_recording_is_longer() {
    let [short, long] = ["main.parse 600, main.price 600", "main.parse 1200, main.price 1200"];
    assert_eq!(
        readings_of(&compare_as(Runs::Benchmark(RunLimit::Unknown), short, long)),
        ["", "main.BenchmarkOrder +100%"]
    );
    assert_eq!(readings(short, long), [""]);
    // A tool of fixed time needs far longer only if it has reached its least number of rounds.
    let of_fixed_time = |right| readings_of(&compare_as(Runs::Benchmark(RunLimit::Time), short, right)).len();
    assert_eq!([long, "main.parse 3000, main.price 3000"].map(of_fixed_time), [1, 2]);
}

#[test]
fn a_function_that_has_kept_its_amount_decides_only_if_the_time_may_not_be_fixed() {
    let count =
        |limit, right| readings_of(&compare_as(Runs::Benchmark(limit), "main.parse 450, main.price 250", right)).len();
    assert_eq!([RunLimit::Time, RunLimit::Unknown].map(|limit| count(limit, "main.parse 450, main.price 60")), [2, 1]);
    assert_eq!(
        [RunLimit::Unknown, RunLimit::Iterations].map(|limit| count(limit, "main.parse 450, main.price 125")),
        [2, 1]
    );
}

/// The speed of the machine, or the fixed time, varies by up to 10 %. A run has 200 to 3,000 samples.
#[test]
fn random_benchmarks_are_not_backwards_and_fixed_work_is_decided() {
    let mut random = Random(1);
    let mut undecided = 0;
    for case in 0..400 {
        let has_fixed_time = case % 2 == 0;
        let fast = Vec::from_iter((0..2 + random.below(5)).map(|_| random.between(0.1, 1.0)));
        let mut slow = fast.clone();
        slow[0] *= random.between(2.0, 5.0);
        let samples = random.between(200.0, 3000.0);
        let [fast, slow] = [&fast, &slow].map(|costs| {
            let whole: f64 = if has_fixed_time { costs } else { &fast }.iter().sum();
            let factor = samples / whole * random.between(0.95, 1.05);
            let stacks =
                costs.iter().enumerate().map(|(n, cost)| format!("main.f{n} {}", random.poisson(cost * factor)));
            Vec::from_iter(stacks).join(", ")
        });
        // Whether each reading has a slower function, and whether it has a faster one.
        let directions = |left: &str, right: &str| {
            let all = readings_of(&compare_as(Runs::Benchmark(RunLimit::Unknown), left, right));
            Vec::from_iter(all.iter().map(|causes| (causes.contains('+'), causes.contains('-'))))
        };
        let regression = directions(&fast, &slow);
        let repair = directions(&slow, &fast);
        assert_ne!(regression, [(false, true)], "{fast} → {slow}");
        assert!(repair.iter().any(|(is_slower, _)| !is_slower), "{slow} → {fast}");
        undecided += usize::from(!has_fixed_time && regression.len() > 1);
    }
    assert!(undecided <= 20, "{undecided} of 200");
}

#[test]
fn one_heavy_allocation_sample_of_the_jdk_is_no_cause() {
    let compare = |has_throttled_samples: bool, right: &str| {
        let mut comparer = Comparer::new(QuantityKind::Rate, usize::MAX);
        comparer.add_slice(Side::Left, &tree("fill;append 200, fill;compile 3500, encode 6300"), 6.0);
        comparer.add_slice(Side::Right, &tree(right), 6.0);
        let setting = Setting { profiled: [6.0; 2], runs: Runs::WithoutDuration, has_throttled_samples, ..SETTING };
        readings_of(&comparer.finish(setting))
    };
    let equal = "fill;append 600, fill;compile 3350, encode 6050";
    assert_eq!(compare(false, equal)[0], "append +4%");
    assert_eq!(compare(true, equal), [""]);
    assert_eq!(compare(true, "fill;append 20200, fill;compile 3500, encode 6300"), ["append +200%"]);
}

#[test]
fn a_tiny_set_up_does_not_take_the_place_of_the_unchanged_stacks() {
    let set_up = Vec::from_iter(('A'..='T').map(|letter| format!("main.setUp{letter} 7"))).join(", ");
    let found = readings(
        &format!("main.parse 6000, main.price 6000, {set_up}"),
        &format!("main.parse 10000, main.price 2000, {set_up}"),
    );
    let [faster, slower] = &found[..] else { panic!("{found:?}") };
    assert!(faster.starts_with("main.price -") && slower.starts_with("main.parse +"), "{found:?}");
}

#[test]
fn a_function_with_most_of_a_fixed_time_is_one_cause_also_if_it_has_own_callees() {
    let side = |[shade, squeeze, respond]: [u32; 3]| {
        format!("main.get;main.shade {shade}, main.get;main.squeeze {squeeze}, main.respond {respond}")
    };
    for [slow, fast] in [[[195, 36, 7], [186, 31, 30]], [[845, 74, 168], [686, 71, 355]]] {
        let found = readings_of(&compare_as(Runs::Benchmark(RunLimit::Unknown), &side(slow), &side(fast)));
        assert!(found.iter().any(|causes| causes.starts_with("main.get -")), "{found:?}");
    }
}

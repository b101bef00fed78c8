//! Two runs that did the same work. Values are samples of 10 ms.

use flamestore_compare::{Comparer, Comparison, Runs, Setting, Side};
use flamestore_model::QuantityKind;
use flamestore_model::frame::OwnCode;
use flamestore_report::{Conclusion, RowKind};

use crate::by_hand::{SETTING, tree};
use crate::random::Random;

const RUNS: Setting = Setting { runs: Runs::Yes, ..SETTING };

/// Each stack is below the function of a Go benchmark.
fn compare(setting: Setting, left: &str, right: &str) -> Comparison {
    let mut comparer = Comparer::new(QuantityKind::Rate, usize::MAX);
    for (side, stacks) in [(Side::Left, left), (Side::Right, right)] {
        let whole = |stack: &str| format!("testing.(*B).runN;main.BenchmarkOrder;{stack}");
        let stacks = Vec::from_iter(stacks.split(", ").map(whole)).join(", ");
        comparer.add_slice(side, &tree(&stacks).with_origins(OwnCode::default()), 10.0);
    }
    comparer.finish(setting)
}

fn describe(comparison: &Comparison) -> String {
    let causes = comparison.causes();
    Vec::from_iter(causes.iter().map(|row| format!("{} {:+.0}%", row.name, 100.0 * row.change))).join(", ")
}

fn causes(left: &str, right: &str) -> String {
    describe(&compare(RUNS, left, right))
}

#[test]
fn the_amounts_decide_between_two_functions_also_on_a_slower_machine() {
    let fast = "main.parse 600, main.price 600";
    assert_eq!(causes(fast, "main.parse 1800, main.price 600"), "main.parse +100%");
    assert_eq!(causes(fast, "main.parse 2160, main.price 720"), "main.parse +100%");
    assert_eq!(causes("main.parse 1800, main.price 600", fast), "main.parse -50%");
}

#[test]
fn counts_are_the_load() {
    let with = |work_ratio: f64| {
        let setting = Setting { work_ratio: Some(work_ratio), ..RUNS };
        describe(&compare(setting, "main.parse 600, main.price 600", "main.parse 900, main.price 300"))
    };
    assert_eq!([with(0.5), with(1.5)], ["main.parse +100%", "main.price -33%"]);
}

#[test]
fn a_function_that_has_kept_its_amount_is_no_cause_beside_many_faster_ones() {
    let slow = "main.parse 600, main.price 600, main.pack 600, main.ship 400";
    let found = causes(slow, "main.parse 200, main.price 200, main.pack 200, main.ship 400");
    assert!(!found.contains('+') && !found.is_empty(), "{found}");
}

#[test]
fn a_cheaper_call_in_most_of_a_run_is_a_saving() {
    let indented = "main.encode;encoding/json.MarshalIndent;encoding/json.Marshal 250, \
                    main.encode;encoding/json.MarshalIndent;encoding/json.Indent 350, main.decode 400";
    let compact = "main.encode;encoding/json.Marshal 250, main.decode 400";
    assert_eq!(causes(indented, compact), "encoding/json.MarshalIndent -35%");
}

#[test]
fn a_vanished_function_is_never_the_load() {
    let slow = "main.validate;regexp.MustCompile 1400, main.validate 20, main.decode 60";
    assert_eq!(causes(slow, "main.validate 22, main.decode 66"), "regexp.MustCompile -95%");
    let service = compare(SETTING, slow, "main.validate 30, main.decode 90");
    assert_eq!(service.rows(None, 1).0[0].kind, RowKind::Faster);
}

#[test]
fn a_clear_change_of_the_totals_needs_few_samples_to_name_its_cause() {
    assert_eq!(causes("main.pack 60, main.hash 60", "main.pack 126, main.hash 60"), "main.pack +55%");
    assert_eq!(causes("main.pack 113, main.hash 8", "main.pack 354, main.hash 11"), "main.pack +199%");
}

#[test]
fn a_growth_of_many_functions_alike_names_none() {
    let run = |samples: u32| Vec::from_iter((0..8).map(|n| format!("main.f{n} {samples}"))).join(", ");
    assert_eq!(compare(RUNS, &run(300), &run(600)).verdict(), Conclusion::GrewAlike);
}

#[test]
fn a_measured_growth_of_many_functions_alike_names_their_root() {
    let run = |samples: u32| {
        let rounds = Vec::from_iter((0..8).map(|n| format!("main.hash;main.f{n} {samples}"))).join(", ");
        format!("{rounds}, main.load 40")
    };
    let measured = |left: &str, right: &str| {
        let comparison = compare(Setting { runs: Runs::Measured, ..SETTING }, left, right);
        (describe(&comparison), comparison.common)
    };
    // `main.hash` goes from 400 to 600 samples, of 440.
    assert_eq!(causes(&run(50), &run(75)), "");
    assert_eq!(measured(&run(50), &run(75)), ("main.hash +45%".to_owned(), 0.0));
    assert_eq!(measured(&run(75), &run(50)), ("main.hash -31%".to_owned(), 0.0));
    assert_eq!(measured(&run(50), &run(52)), (String::new(), 0.0));
}

#[test]
fn a_profiler_that_attaches_late_adds_no_cause() {
    assert_eq!(causes("main.decode 57, [start-up] 3", "main.decode 44, [start-up] 37"), "");
}

/// The speed of the machine varies by up to 10 %. A run has 200 to 3,000 samples.
#[test]
fn the_causes_of_random_runs_are_found_and_never_backwards() {
    let mut random = Random(1);
    let mut missed = 0;
    for _ in 0..200 {
        let fast = Vec::from_iter((0..2 + random.below(5)).map(|_| random.between(0.1, 1.0)));
        let mut slow = fast.clone();
        slow[0] *= random.between(2.0, 5.0);
        let samples = random.between(200.0, 3000.0) / fast.iter().sum::<f64>();
        let [fast, slow] = [&fast, &slow].map(|costs| {
            let factor = samples * random.between(0.95, 1.05);
            let stacks =
                costs.iter().enumerate().map(|(n, cost)| format!("main.f{n} {}", random.poisson(cost * factor)));
            Vec::from_iter(stacks).join(", ")
        });
        let regression = causes(&fast, &slow);
        assert!(!regression.contains("main.f0 -"), "{fast} → {slow}");
        assert!(!causes(&slow, &fast).contains("main.f0 +"), "{slow} → {fast}");
        missed += usize::from(!regression.starts_with("main.f0 +"));
    }
    assert!(missed <= 10, "{missed} of 200");
}

#[test]
fn one_heavy_allocation_sample_of_the_jdk_is_no_cause() {
    let compare = |has_throttled_samples: bool, right: &str| {
        let mut comparer = Comparer::new(QuantityKind::Rate, usize::MAX);
        comparer.add_slice(Side::Left, &tree("fill;append 200, fill;compile 3500, encode 6300"), 6.0);
        comparer.add_slice(Side::Right, &tree(right), 6.0);
        describe(&comparer.finish(Setting { profiled: [6.0; 2], has_throttled_samples, ..RUNS }))
    };
    let equal = "fill;append 600, fill;compile 3350, encode 6050";
    assert_eq!(compare(false, equal), "append +4%");
    assert_eq!(compare(true, equal), "");
    assert_eq!(compare(true, "fill;append 20200, fill;compile 3500, encode 6300"), "append +200%");
}

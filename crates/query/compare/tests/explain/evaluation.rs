//! Generated regressions and harmless changes of real programs.
//!
//! `COMPARE_SEED` selects other cases. With `--nocapture`, the tests print their figures and each miss.

use flamestore_report::{Row, RowKind};

use crate::fleet::{Fleet, compare};
use crate::programs::{Original, originals};
use crate::random::Random;

const CASES: usize = 50;

fn random(test: u64) -> Random {
    let seed: u64 = std::env::var("COMPARE_SEED").map_or(1, |seed| seed.parse().unwrap());
    Random(seed << 8 | test)
}

/// Returns the name of the cause and the first three rows for regressions of 1 to 25 %. Both sides have their own number
/// of pods and their own load.
fn regressions(causes: fn(&Original) -> &[usize], mut random: Random) -> Vec<(String, Vec<Row>)> {
    let originals = originals();
    let case = |case: usize| {
        let original = &originals[case % originals.len()];
        let function = random.pick(causes(original));
        let cost = random.between(0.01, 0.25);
        let (program, cause) = original.regressed(function, case, cost, &mut random);
        let left = Fleet::random(&mut random);
        let right = Fleet { pods: 1 + random.below(10), load: left.load * random.between(0.7, 1.5), ..left };
        let (rows, _) = compare([(&original.program, left), (&program, right)], &mut random).rows(None, 3);
        if rows[0].name != cause || rows[0].kind != RowKind::Slower {
            let rows: Vec<_> =
                rows.iter().map(|row| format!("{} {:?} {:.4}", row.name, row.kind, row.change)).collect();
            println!("case {case}: {cause} {cost:.4}, {} and {} pods: {rows:?}", left.pods, right.pods);
        }
        (cause, rows)
    };
    (0..CASES).map(case).collect()
}

#[test]
fn the_cause_of_a_regression_is_in_the_first_rows() {
    let cases = regressions(|original| &original.distinct, random(0));
    let first = cases.iter().filter(|(cause, rows)| rows[0].name == *cause && rows[0].kind == RowKind::Slower).count();
    let three = cases.iter().filter(|(cause, rows)| rows.iter().any(|row| row.name == *cause)).count();
    println!("figures: first row {first}, first three rows {three}");
    assert!(first >= 45 && three >= 49, "first row {first}, first three rows {three}");
}

#[test]
fn a_cause_in_a_chain_is_the_first_row_or_folded_into_it() {
    let cases = regressions(|original| &original.middle, random(1));
    let named = |(cause, rows): &&(String, Vec<Row>)| rows[0].name == *cause;
    let folded = |(cause, rows): &&(String, Vec<Row>)| rows[0].folded.contains(cause);
    let three = |case: &&(String, Vec<Row>)| folded(case) || case.1.iter().any(|row| row.name == case.0);
    let three = cases.iter().filter(three).count();
    let named = cases.iter().filter(named).count();
    let folded = cases.iter().filter(folded).count();
    println!("figures: chains: first row {named}, folded into it {folded}, that or first three rows {three}");
    assert!(named + folded >= 45 && three >= 49, "first row {named}, folded {folded}, first three rows {three}");
}

#[test]
fn harmless_changes_show_no_slower_function() {
    let originals = originals();
    let mut random = random(2);
    let mut alarms = 0;
    for case in 0..CASES {
        let Original { program, middle, .. } = &originals[random.below(originals.len())];
        let function = random.pick(middle);
        let fleet = Fleet::random(&mut random);
        let same = || program.clone();
        let [(before, left), (after, right)] = match case % 10 {
            0 => [(same(), fleet), (same(), Fleet { load: fleet.load * random.between(0.3, 3.0), ..fleet })],
            1 => [(same(), fleet), (same(), Fleet { pods: fleet.pods * 3, ..fleet })],
            2 => [(same(), Fleet { gap: 3, ..fleet }), (same(), fleet)],
            3 => [(same(), fleet), (same().renamed(function, false), fleet)],
            4 => [(same(), fleet), (same().renamed(function, true), fleet)],
            5 => [(same(), fleet), (same().inlined(function, true), fleet)],
            6 => [(same(), fleet), (same().inlined(function, false), fleet)],
            7 => [(same().inlined(function, random.unit() < 0.5), fleet), (same(), fleet)],
            8 => [(same(), Fleet { pods: 9, ..fleet }), (same(), Fleet { pods: 1, ..fleet })],
            _ => [(same(), Fleet { seconds: 30.0, ..fleet }), (same(), Fleet { seconds: 30.0, ..fleet })],
        };
        let (rows, _) = compare([(&before, left), (&after, right)], &mut random).rows(None, usize::MAX);
        if let Some(row) = rows.iter().find(|row| row.kind == RowKind::Slower) {
            let changed = &program.names[function];
            println!("case {case}: {changed}, {left:?}: {} {:.4} ± {:.4}", row.name, row.change, row.noise);
            alarms += 1;
        }
    }
    println!("figures: false alarms {alarms}");
    assert!(alarms <= 2, "{alarms} false alarms");
}

//! The laws of the amounts of a comparison, for generated changes of real programs.

use flamestore_report::{CostChange, RowKind};

use crate::fleet::{Fleet, compare};
use crate::programs::originals;
use crate::random::Random;

const CASES: usize = 14;

#[test]
fn each_row_subtracts_and_the_causes_and_the_load_add_up_to_the_whole() {
    let originals = originals();
    let mut random = Random(63);
    let mut seen_kinds = Vec::new();
    let mut with_load = 0;
    for case in 0..CASES {
        let original = &originals[case % originals.len()];
        let mut changed =
            || original.regressed(random.pick(&original.middle), case, random.between(0.02, 0.5), &mut random).0;
        // The regression of the baseline is a saving.
        let before = changed();
        let after = changed();
        let left = Fleet::random(&mut random);
        let right = Fleet { pods: 1 + random.below(10), load: left.load * random.between(0.4, 2.5), ..left };
        let comparison = compare([(&before, left), (&after, right)], &mut random);
        let (rows, _) = comparison.rows(None, usize::MAX);
        let whole = comparison.whole();
        let is_close = |a: f64, b: f64| (a - b).abs() <= 1e-9 * whole.left.cost;

        for row in &rows {
            let CostChange { before, after, difference } = row.costs;
            assert!(is_close(after - before, difference) && before >= 0.0 && after >= 0.0, "case {case}: {row:?}");
            assert!(row.kind != RowKind::Faster || difference < 0.0, "case {case}: {row:?}");
            assert!(row.kind.is_cause() || (before, after) == (row.total.left.cost, row.total.right.cost));
            seen_kinds.push(row.kind);
        }
        for limit in [0, 1, usize::MAX] {
            let breakdown = comparison.breakdown(limit).unwrap();
            let parts = || {
                breakdown.causes.iter().map(|cause| cause.costs).chain(breakdown.other_causes).chain([breakdown.rest])
            };
            assert!(is_close(parts().map(|part| part.before).sum(), whole.left.cost), "case {case}");
            assert!(is_close(parts().map(|part| part.after).sum(), whole.right.cost), "case {case}");
            let change = comparison.change.unwrap() * whole.left.cost;
            assert!(is_close(parts().map(|part| part.difference).sum(), change), "case {case}");
            let causes = rows.iter().filter(|row| row.kind.is_cause()).take(limit);
            assert!(breakdown.causes.iter().map(|it| (&it.name, it.costs)).eq(causes.map(|it| (&it.name, it.costs))));

            // The rest is measured, and no remainder that hides causes which overlap.
            let CostChange { before, after, .. } = breakdown.rest;
            assert!(before > 0.0 && after > 0.0, "case {case}: {breakdown:?}");
            let is_as_load = (after / before / (1.0 + comparison.common) - 1.0).abs() < 0.25;
            assert!(!breakdown.is_load || is_as_load, "case {case}: {} in {breakdown:?}", comparison.common);
            with_load += usize::from(breakdown.is_load);
        }
    }
    assert!(with_load > 0 && seen_kinds.contains(&RowKind::Slower) && seen_kinds.contains(&RowKind::Faster));
}

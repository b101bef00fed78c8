//! Finds the source line that has most of the growth of a function. It also tells the anonymous functions of a file apart.
//!
//! Lines move between versions, so their numbers cannot pair them. Their amounts do: a later line with about the amount of an
//! earlier one is unchanged. A line is named if it is the only large one that remains.
//!
//! ```text
//! before   line 10: 90   line 20: 10
//! after    line 13: 92   line 23: 45    The growth is 37. Line 13 is the former line 10, so line 23 is named.
//! ```

use flamestore_compare::Sides;
use flamestore_report::regressions::SourcePosition;

/// A line with less than this part of the growth, such as 2 of 42, is too small to be named.
const MIN_PART_OF_GROWTH: f64 = 0.5;
/// Two lines are the same if their amounts differ by less than this part of the growth, as 90 and 92 do in the example.
const MAX_DIFFERENCE: f64 = 0.25;

#[derive(Debug, Clone)]
pub struct Line {
    pub position: SourcePosition,
    /// Its part of the function's amount on its side.
    pub part: f64,
}

/// `old_part` is the part of its later amount that the function would have without the growth.
pub fn changed_line(lines: Sides<Vec<Line>>, old_part: f64) -> Option<SourcePosition> {
    let growth = 1.0 - old_part;
    let mut candidates = lines.after;
    candidates.retain(|line| line.part >= MIN_PART_OF_GROWTH * growth);
    for earlier in lines.before {
        remove_nearest(&mut candidates, earlier.part * old_part, MAX_DIFFERENCE * growth);
    }
    let [Line { position, .. }] = <[Line; 1]>::try_from(candidates).ok()?;
    let is_known = !position.file.is_empty() && position.line > 0;
    is_known.then_some(position)
}

/// Removes the line whose part is nearest to `part`, if the difference is less than `max_difference`.
fn remove_nearest(lines: &mut Vec<Line>, part: f64, max_difference: f64) {
    let differences = lines.iter().map(|line| (line.part - part).abs());
    if let Some((index, difference)) = differences.enumerate().min_by(|(_, a), (_, b)| a.total_cmp(b))
        && difference < max_difference
    {
        lines.swap_remove(index);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A line has its number and its amount.
    fn line_between(before: &[(i64, f64)], after: &[(i64, f64)]) -> Option<i64> {
        let total = |lines: &[(i64, f64)]| lines.iter().map(|(_, amount)| amount).sum::<f64>();
        let line = |line, part| Line { position: SourcePosition { file: "cart.go".to_owned(), line }, part };
        let sides = Sides { before, after }
            .map(|lines| lines.iter().map(|(number, amount)| line(*number, amount / total(lines))).collect());
        changed_line(sides, total(before) / total(after)).map(|position| position.line)
    }

    #[test]
    fn the_line_that_grew_is_found_beside_a_larger_one_that_has_moved() {
        assert_eq!(line_between(&[(10, 90.0), (20, 10.0)], &[(13, 92.0), (23, 45.0)]), Some(23));
        assert_eq!(line_between(&[], &[(7, 40.0), (8, 2.0)]), Some(7));
    }

    #[test]
    fn a_growth_of_several_lines_names_none() {
        assert_eq!(line_between(&[(10, 50.0), (20, 50.0)], &[(10, 100.0), (20, 100.0)]), None);
    }
}

//! Reads the stacks of a finding on both sides, for the source line and the rule of advice that have most of its change.

use std::collections::BTreeMap;

use flamestore_compare::Sides;
use flamestore_contract::Query;
use flamestore_detect::{Detected, HistoryScope};
use flamestore_flamegraph::LibraryTotals;
use flamestore_model::{Fault, TreeQuery};
use flamestore_report::regressions::SourcePosition;
use flamestore_tasks::blocking;

use super::history::StoredHistory;
use crate::advice::{Remedy, amounts_by_rule, remedy_of};
use crate::confined::containing;
use crate::lines::clipped;
use crate::origins::with_origins;
use crate::quantities::without_end;

/// The part of a function's amount that each file and line has.
type Lines = Vec<((String, i64), f64)>;

impl StoredHistory<'_> {
    fn stacks_of(&self, found: &Detected) -> Result<[TreeQuery; 2], Fault> {
        let query = |scope: &HistoryScope| {
            containing(self.wanted(scope).within(self.readable(scope).map(without_end)), &found.function)
        };
        Ok([query(&found.baseline)?, query(&found.regressed)?])
    }

    pub(super) async fn remedy(&self, found: &Detected) -> Result<Option<Remedy>, Fault> {
        let queries = self.stacks_of(found)?.map(with_origins);
        let mut trees = self.session.read_all(&queries);
        let old_part = found.old_part();
        // By rule, its growth as a part of the function's later amount.
        let mut gains = BTreeMap::<&str, f64>::new();
        for weight in [-old_part, 1.0] {
            let tree = trees.next_with_origins(&self.subject.service, LibraryTotals::default()).await?;
            for (rule, amount) in amounts_by_rule(&tree) {
                *gains.entry(rule).or_default() += weight * amount.total / tree.total().max(1) as f64;
            }
        }
        Ok(remedy_of(|rule| gains.get(rule).is_some_and(|gain| *gain > (1.0 - old_part) / 2.0)))
    }

    pub(super) async fn source(&self, found: &Detected) -> Result<Option<SourcePosition>, Fault> {
        let queries = self.stacks_of(found)?.map(Query::Profile);
        let mut profiles = self.session.read_all(&queries);
        let mut sides = Sides::<Lines>::default();
        for lines in [&mut sides.before, &mut sides.after] {
            let profile = profiles.next().await?.profile()?.value;
            let place = found.place().to_owned();
            let (total, values) = blocking(move || (profile.total().max(1), profile.innermost_lines(&place))).await?;
            lines.extend(values.into_iter().map(|(line, value)| (line, value as f64 / total as f64)));
        }
        let position = changed_line(sides, found.old_part()).filter(|(file, line)| !file.is_empty() && *line > 0);
        Ok(position.map(|(file, line)| SourcePosition { file: clipped(&file), line }))
    }
}

/// Returns the one line that has at least half of the growth. Lines move between versions, so they are paired by their
/// amounts, and not by their numbers.
fn changed_line(Sides { before, after: mut candidates }: Sides<Lines>, old_part: f64) -> Option<(String, i64)> {
    let growth = 1.0 - old_part;
    candidates.retain(|(_, part)| *part >= growth / 2.0);
    for (_, part) in before {
        let distance = |at: &usize| (candidates[*at].1 - part * old_part).abs();
        let nearest = (0..candidates.len()).min_by(|a, b| distance(a).total_cmp(&distance(b)));
        if let Some(unchanged) = nearest.filter(|at| distance(at) < growth / 4.0) {
            candidates.swap_remove(unchanged);
        }
    }
    let [(line, _)] = <[_; 1]>::try_from(candidates).ok()?;
    Some(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line_between(before: &[(i64, f64)], after: &[(i64, f64)]) -> Option<i64> {
        let total = |lines: &[(i64, f64)]| lines.iter().map(|(_, amount)| amount).sum::<f64>();
        let sides = Sides { before, after }
            .map(|lines| lines.iter().map(|(line, amount)| ((String::new(), *line), amount / total(lines))).collect());
        changed_line(sides, total(before) / total(after)).map(|(_, line)| line)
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

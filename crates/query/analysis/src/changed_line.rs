//! Finds the source line that has most of the growth of a function. It also tells the anonymous functions of a file apart.

use flamestore_compare::Sides;
use flamestore_contract::Query;
use flamestore_model::{Fault, TreeQuery};
use flamestore_report::regressions::SourcePosition;
use flamestore_tasks::blocking;

use crate::confined::unless_refused;
use crate::lines::clipped;
use crate::session::Session;

/// The part of a function's amount that each file and line has.
type Lines = Vec<((String, i64), f64)>;

impl Session {
    /// `stacks` select the change before and after it, and `old_part` is the part of their later amount that they would have
    /// without it. Finds nothing if a limit forbids the read.
    pub(crate) async fn changed_line(
        &self,
        stacks: [TreeQuery; 2],
        place: &str,
        old_part: f64,
    ) -> Result<Option<SourcePosition>, Fault> {
        let sides = unless_refused("source line", self.lines_of_sides(stacks, place).await)?;
        let position = changed_line(sides, old_part).filter(|(file, line)| !file.is_empty() && *line > 0);
        Ok(position.map(|(file, line)| SourcePosition { file: clipped(&file), line }))
    }

    async fn lines_of_sides(&self, stacks: [TreeQuery; 2], place: &str) -> Result<Sides<Lines>, Fault> {
        let queries = stacks.map(Query::Profile);
        let mut profiles = self.read_all(&queries);
        let mut sides = Sides::<Lines>::default();
        for lines in [&mut sides.before, &mut sides.after] {
            let profile = profiles.next().await?.profile()?.value;
            let place = place.to_owned();
            let (total, values) = blocking(move || (profile.total().max(1), profile.innermost_lines(&place))).await?;
            lines.extend(values.into_iter().map(|(line, value)| (line, value as f64 / total as f64)));
        }
        Ok(sides)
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

//! Writes a comparison as Markdown, for a pull request or the summary of a job.

use std::io::{self, Write};

use flamestore_model::meaning::Meaning;
use flamestore_model::measure::Column;
use flamestore_report::gate::{ConditionOutcome, ConditionResult};
use flamestore_report::{CostChange, Report};

use super::table::{figure_beside_headline, footnotes, truncation};
use super::verdict::is_known;
use crate::columns::plain;
use crate::merged::Selection;

/// A job finds its earlier message by this first line.
const MARK: &str = "<!-- flamectl diff -->";
const MAX_CAUSES: usize = 10;

pub(super) fn write(
    out: &mut dyn Write,
    selection: &Selection,
    report: &Report,
    verdicts: &[ConditionResult],
) -> io::Result<()> {
    let answer = &report.answer;
    let profile_type = &selection.profile_type;
    let title = Meaning::of(profile_type).map(|meaning| meaning.title).filter(|title| !title.is_empty());
    let title = title.map_or_else(|| code(&profile_type.sample_type), str::to_owned);
    writeln!(out, "{MARK}\n### {title}: {}\n", plain(&answer.headline))?;
    for line in &answer.traffic {
        writeln!(out, "{}\n", line.words(code))?;
    }
    if let Some(figure) = figure_beside_headline(answer) {
        // The other figures have their noise in their text.
        let noise = report.is_of_runs().then(|| format!(" (noise ±{:.1}%)", report.noise * 100.0));
        writeln!(out, "{}{}\n", plain(&figure.text), noise.unwrap_or_default())?;
    }
    for iteration in &report.iterations {
        writeln!(out, "{}\n", code(&iteration.text))?;
    }
    for doubt in &answer.doubts {
        writeln!(out, "{}\n", plain(doubt))?;
    }
    write_verdicts(out, verdicts)?;
    write_functions(out, selection, report)?;
    let marks = selection.notes(report.left.marks | report.right.marks);
    for note in marks.chain(footnotes(report).map(plain)) {
        writeln!(out, "\n<sub>{note}</sub>")?;
    }
    Ok(())
}

pub(crate) fn write_verdicts(out: &mut dyn Write, verdicts: &[ConditionResult]) -> io::Result<()> {
    for verdict in verdicts {
        let word = match verdict.outcome {
            ConditionOutcome::Holds => "**Failed**",
            ConditionOutcome::Undecided => "**Undecided**",
            ConditionOutcome::Passes if is_known(verdict) => "Passed",
            ConditionOutcome::Passes => "**Warning**",
        };
        writeln!(out, "{word} {}: {}\n", code(&verdict.condition), code(&verdict.text))?;
    }
    Ok(())
}

pub(super) fn write_functions(out: &mut dyn Write, selection: &Selection, report: &Report) -> io::Result<()> {
    let gauge = report.gauge(&selection.profile_type);
    let causes = report.rows.iter().filter(|row| row.kind.is_in_breakdown()).take(MAX_CAUSES);
    let mut rows: Vec<(CostChange, &str, String)> = Vec::new();
    for row in causes {
        let path = Vec::from_iter(row.path().into_iter().map(cell));
        let source = row.source.as_ref().map(|source| format!(" at {}", cell(&source.to_string())));
        let kind = report.answer.kinds.of(row.kind);
        rows.push((report.shown(row.costs), kind, path.join(" → ") + &source.unwrap_or_default()));
    }
    for line in report.lines_after(rows.len()) {
        rows.push((report.shown(line.costs), line.kind, line.words));
    }
    let column = Column::of(gauge, rows.iter().flat_map(|(costs, ..)| [costs.before, costs.after]));
    writeln!(out, "| function | | before | after | difference |\n|---|---|--:|--:|--:|")?;
    for (CostChange { before, after, .. }, kind, function) in rows {
        let difference = column.difference(before, after);
        writeln!(out, "| {function} | {kind} | {} | {} | {difference} |", column.show(before), column.show(after))?;
    }
    if let Some(warning) = truncation(report) {
        writeln!(out, "\n**{}**", plain(warning))?;
    }
    Ok(())
}

/// Returns a code span, in which no name becomes markup, a link or a mention.
pub(crate) fn code(text: &str) -> String {
    let text = plain(text);
    let longest_run = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest_run + 1);
    let space = if longest_run > 0 || text.is_empty() { " " } else { "" };
    format!("{fence}{space}{text}{space}{fence}")
}

/// A bar ends a cell even within a code span. Renderers disagree about a backslash before an escaped one.
pub(crate) fn cell(text: &str) -> String {
    code(text).replace("\\|", "\\ |").replace('|', "\\|")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diff::tests::{compared, report};

    #[test]
    fn a_comparison_has_its_mark_its_noise_and_its_causes() {
        let mut out = Vec::new();
        write(&mut out, &compared().right, &report(), &[]).unwrap();
        let text = String::from_utf8(out).unwrap();
        assert!(
            text.starts_with("<!-- flamectl diff -->\n### CPU time: cost per instance +20.0% (noise ±2.7%)"),
            "{text}"
        );
        assert!(text.contains("\n| `shop.Price` | slower | 0.20 cores | 0.40 cores | +0.20 cores |\n"), "{text}");
    }

    #[test]
    fn a_name_stays_text() {
        assert_eq!(cell("operator|<b>@team\n# x"), r"`operator\|<b>@team # x`");
        assert_eq!(cell("List`1 ``[a](b)"), "``` List`1 ``[a](b) ```");
        assert_eq!(cell(r"a\|b"), r"`a\ \|b`");
    }
}

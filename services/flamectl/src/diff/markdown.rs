//! Writes a comparison as Markdown, for a pull request or the summary of a job.

use std::io::{self, Write};

use flamestore_model::meaning::Meaning;
use flamestore_model::measure::Column;
use flamestore_report::{CostChange, Report, Warning};

use super::runs::FileFacts;
use super::table::{caveats, lines_after, result};
use super::verdict::{Outcome, Verdict};
use crate::columns::plain;
use crate::merged::Selection;

/// A job finds its earlier message by this first line.
const MARK: &str = "<!-- flamectl diff -->";
const MAX_CAUSES: usize = 10;

pub(super) fn write(
    out: &mut dyn Write,
    selection: &Selection,
    report: &Report,
    files: &FileFacts,
    verdicts: &[Verdict],
) -> io::Result<()> {
    let profile_type = &selection.profile_type;
    let title = Meaning::of(profile_type).map(|meaning| meaning.title).filter(|title| !title.is_empty());
    let title = title.map_or_else(|| code(&profile_type.sample_type), str::to_owned);
    writeln!(out, "{MARK}\n### {title}: {}\n", result(report, files))?;
    for line in report.request_lines(code) {
        writeln!(out, "{line}\n")?;
    }
    let gauge = report.gauge(profile_type);
    if let Some(total) = report.total_words(gauge) {
        // Otherwise the title has the noise.
        let noise = report.is_of_runs().then(|| format!(" (noise ±{:.1}%)", report.noise * 100.0));
        writeln!(out, "{total}{}\n", noise.unwrap_or_default())?;
    }
    for timing in files.timings(report) {
        writeln!(out, "{}\n", code(&timing.words()))?;
    }
    write_verdicts(out, verdicts)?;
    write_functions(out, selection, report, files.are_runs)?;
    let marks = selection.notes(report.left.marks | report.right.marks);
    for note in marks.chain(caveats(selection, report).map(str::to_owned)) {
        writeln!(out, "\n<sub>{note}</sub>")?;
    }
    Ok(())
}

pub(crate) fn write_verdicts(out: &mut dyn Write, verdicts: &[Verdict]) -> io::Result<()> {
    for verdict in verdicts {
        let word = match verdict.outcome {
            Outcome::Holds => "**Failed**",
            Outcome::Undecided(_) => "**Undecided**",
            Outcome::Passes if verdict.is_known => "Passed",
            Outcome::Passes => "**Warning**",
        };
        writeln!(out, "{word} {}: {}\n", code(&verdict.condition), code(&verdict.says))?;
    }
    Ok(())
}

pub(super) fn write_functions(
    out: &mut dyn Write,
    selection: &Selection,
    report: &Report,
    are_runs: bool,
) -> io::Result<()> {
    let gauge = report.gauge(&selection.profile_type);
    let causes = report.rows.iter().filter(|row| row.kind.is_in_breakdown()).take(MAX_CAUSES);
    let mut rows: Vec<(CostChange, &str, String)> = Vec::new();
    for row in causes {
        let path = Vec::from_iter(row.path().into_iter().map(cell));
        let source = row.source.as_ref().map(|source| format!(" at {}", cell(&source.to_string())));
        rows.push((report.shown(row.costs), report.word(row.kind), path.join(" → ") + &source.unwrap_or_default()));
    }
    for line in lines_after(report, rows.len(), are_runs) {
        rows.push((report.shown(line.costs), line.kind, line.words.to_owned()));
    }
    let column = Column::of(gauge, rows.iter().flat_map(|(costs, ..)| [costs.before, costs.after]));
    writeln!(out, "| function | | before | after | difference |\n|---|---|--:|--:|--:|")?;
    for (CostChange { before, after, .. }, kind, function) in rows {
        let difference = column.difference(before, after);
        writeln!(out, "| {function} | {kind} | {} | {} | {difference} |", column.show(before), column.show(after))?;
    }
    if report.warnings.contains(&Warning::Truncated) {
        writeln!(out, "\n**The stacks exceed the memory of a query: some functions count as their callers.**")?;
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
        write(&mut out, &compared().right, &report(), &FileFacts::default(), &[]).unwrap();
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

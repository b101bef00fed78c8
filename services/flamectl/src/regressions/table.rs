//! Writes regressions as a table.

use std::collections::HashMap;
use std::io::{self, Write};

use flamestore_model::MillisRange;
use flamestore_model::measure::Column;
use flamestore_report::regressions::{CheckStatus, LIMITS_OF_SEARCH, Regression, RegressionReport, RegressionState};
use flamestore_report::wording::gauge_of;

use crate::columns::{Lines, plain};
use crate::paint::Paint;
use crate::times;

const HEAD: [&str; 9] = ["STATE", "COST", "BEFORE", "AFTER", "INSTANCES", "SINCE", "SERVICE", "VERSION", "FUNCTION"];
/// Maximum number of listed services that were not examined.
const MAX_NOTES: usize = 20;

/// `commits` has URLs by the id of a regression.
pub(super) fn write(
    out: &mut impl Write,
    report: &RegressionReport,
    url: &str,
    commits: &HashMap<&str, String>,
    paint: Paint,
) -> io::Result<()> {
    let rows: Vec<[String; 9]> = report.regressions.iter().map(|one| row(one, &report.regressions)).collect();
    let Lines { head, rows } = Lines::of(HEAD, &rows);
    if rows.is_empty() {
        let range = MillisRange { from_ms: report.from_ms, until_ms: report.until_ms };
        let is_examined = report.services.iter().any(|check| check.status == CheckStatus::Examined);
        writeln!(out, "{} from {range}", plain(&report.all_clear()))?;
        if is_examined {
            writeln!(out, "{}", paint.faint(&plain(&report.examined_measures())))?;
            writeln!(out, "{}", paint.faint(LIMITS_OF_SEARCH))?;
        }
        if let Some(others) = report.other_measures() {
            writeln!(out, "{}", paint.faint(&plain(&others)))?;
        }
    } else {
        writeln!(out, "{}", paint.head(&head))?;
    }
    for (regression, text) in report.regressions.iter().zip(rows) {
        let is_alarming = regression.state == RegressionState::Open && !regression.is_notice;
        writeln!(out, "{}", if is_alarming { paint.bad(&text) } else { text })?;
        if let (Some(size), Some(cause)) = (&regression.size, regression.cause_and_line()) {
            writeln!(out, "  {}: {}", plain(&size.text), plain(&cause))?;
        }
        if let Some(changed) = &regression.changed {
            writeln!(out, "  changed: {}", plain(changed))?;
        }
        let traffic = regression.traffic.iter().map(|line| line.words(str::to_owned));
        for line in traffic.chain(regression.parts.clone()).chain(regression.notice_sentence()) {
            writeln!(out, "  {}", plain(&line))?;
        }
        if let Some(remedy) = &regression.remedy {
            writeln!(out, "  {}", plain(remedy))?;
        }
        for line in regression.standing(&report.regressions) {
            writeln!(out, "  {}", plain(&line))?;
        }
        let server = if regression.link.starts_with('/') { url } else { "" };
        writeln!(out, "{}", paint.faint(&format!("  {server}{}", plain(&regression.link))))?;
        if let Some(url) = commits.get(regression.id.as_str()) {
            writeln!(out, "{}", paint.faint(&format!("  commits: {}", plain(url))))?;
        }
    }
    for line in report.traffic_lines().iter().take(MAX_NOTES) {
        writeln!(out, "{}", paint.faint(&plain(line)))?;
    }
    let mut notes: Vec<_> = report.services.iter().filter_map(|check| Some((check, check.reason.as_ref()?))).collect();
    // The limits of the search for locks are the same everywhere, and must not displace a service that was not judged.
    notes.sort_by_key(|(check, _)| check.status == CheckStatus::Examined);
    notes.dedup_by(|(a, _), (b, _)| {
        b.status == CheckStatus::Examined && (a.program_name(), &a.reason) == (b.program_name(), &b.reason)
    });
    for (check, reason) in notes.iter().take(MAX_NOTES) {
        let sample_type = check.profile_type.split(':').nth(1).unwrap_or_default();
        let name = check.program_name();
        let has_finding =
            report.regressions.iter().any(|it| it.program_name() == name && it.profile_type == check.profile_type);
        let verdict =
            if has_finding || check.status == CheckStatus::Examined { "judged in part" } else { "not judged" };
        writeln!(out, "{}", paint.faint(&plain(&format!("{verdict}: {name} ({sample_type}): {reason}"))))?;
    }
    if notes.len() > MAX_NOTES {
        writeln!(out, "{}", paint.faint(&format!("… and {} more; -o json shows all", notes.len() - MAX_NOTES)))?;
    }
    Ok(())
}

fn row(regression: &Regression, all: &[Regression]) -> [String; 9] {
    let Regression { before, after, instances, .. } = regression;
    let alike = all.iter().filter(|other| other.cost_unit == regression.cost_unit);
    let shares = [before, after].map(|one| format!("{:.1}% ±{:.1}", one.share * 100.0, one.error * 100.0));
    let [before, after] = regression.waiting_cells().unwrap_or(shares);
    [
        regression.state_word().to_owned(),
        Column::of(gauge_of(&regression.cost_unit), alike.map(|other| other.cost)).difference(0.0, regression.cost),
        before,
        after,
        format!("{}/{}", instances.affected, instances.total),
        times::shown(regression.since_ms),
        plain(&regression.program_name()),
        plain(regression.version_cell().unwrap_or("-")),
        plain(&(regression.function_label() + &regression.details())),
    ]
}

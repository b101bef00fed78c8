//! The source text in an answer of the tool `lines`.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use flamestore_report::lines::{Build, SourceFile};
use flamestore_source::{AbsenceReason, SourceAnswer, Wanted};

use crate::page::{Table, fraction, header, percentage};
use crate::{Toolbox, names};

/// The lines before and after each line with a cost.
const CONTEXT: i64 = 2;
const MAX_LINE_BYTES: usize = 160;
/// The costs are in the same answer, and must not wait long for a slow host.
const PATIENCE: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(crate) struct Listing {
    pub note: Option<String>,
    pub table: Option<Table>,
    /// Whether a link to a line would lead to other code.
    pub is_mismatch: bool,
}

impl Toolbox {
    /// Lists the most expensive file of a build. Shares are of `total`.
    pub(crate) async fn listing(&self, function: &str, build: &Build, total: i64, max_rows: usize) -> Listing {
        let has_lines = |file: &&SourceFile| !file.file.is_empty() && file.lines.iter().any(|line| line.line > 0);
        let Some(file) = build.files.iter().find(has_lines) else { return Listing::default() };
        let wanted = Wanted {
            file: file.file.clone(),
            function: function.to_owned(),
            line: file.lines.last().map_or(0, |last| usize::try_from(last.line).unwrap_or(0)),
            repository: build.repository.clone(),
            git_ref: build.git_ref.clone(),
            root_path: build.root_path.clone(),
            build_id: build.build_ids.first().cloned().unwrap_or_default(),
        };
        let tenants: Vec<_> = self.caller.limits.tenants().iter().map(|id| self.context.overrides.of(id)).collect();
        match self.sources.find_within(PATIENCE, tenants, wanted).await {
            SourceAnswer::Source(source) => Listing {
                note: Some(format!("Source of #1: {}", source.origin())),
                table: Some(table(file, &source.text, total, max_rows)),
                is_mismatch: false,
            },
            SourceAnswer::Absent(absence) if absence.reason == AbsenceReason::Off => Listing::default(),
            SourceAnswer::Absent(absence) => Listing {
                note: Some(format!("No source of #1: {}", absence.message)),
                table: None,
                is_mismatch: absence.reason == AbsenceReason::Mismatch,
            },
        }
    }
}

/// If the rows do not suffice for all lines, those around the most expensive ones are listed.
fn table(file: &SourceFile, text: &str, total: i64, max_rows: usize) -> Table {
    let texts: Vec<&str> = text.lines().collect();
    let mut by_cost: Vec<_> = file.lines.iter().filter(|line| line.line > 0).collect();
    by_cost.sort_by_key(|line| Reverse(line.sums.total));
    let near = |line: i64| [line].into_iter().chain(line - CONTEXT..=line + CONTEXT);
    let mut all = BTreeSet::new();
    let mut listed = BTreeSet::new();
    for number in by_cost.iter().flat_map(|line| near(line.line)).filter(|it| (1..=texts.len() as i64).contains(it)) {
        all.insert(number);
        if listed.len() < max_rows {
            listed.insert(number);
        }
    }
    let row = |number: i64| {
        let sums = file.lines.iter().find(|line| line.line == number).map(|line| [line.sums.own, line.sums.total]);
        let [own, with_callees] = sums
            .unwrap_or_default()
            .map(|value| if value == 0 { ".".into() } else { percentage(fraction(value, total)) });
        let text = names::shown(&texts[number as usize - 1].replace('\t', "    "), MAX_LINE_BYTES);
        (0.0, vec![own, with_callees, number.to_string(), text])
    };
    Table {
        header: header(&["self%", "total%", "line", "source"]),
        rows: listed.into_iter().map(row).collect(),
        all: (all.len(), 0.0),
        words: ("source lines", ""),
    }
}

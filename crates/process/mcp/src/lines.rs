//! The tool `lines`.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use flamestore_analysis::lines::LinesRequest;
use flamestore_analysis::quantities::{WeightedTree, without_end};
use flamestore_flamegraph::FunctionTable;
use flamestore_model::Fault;
use flamestore_model::frame::{function_of, without_position};
use flamestore_model::time::HOUR_MS;
use flamestore_report::lines::{Build, LineReport, SourceFile, SourceLine};
use flamestore_tasks::blocking;

use crate::arguments::Arguments;
use crate::functions::all_names;
use crate::links::pair;
use crate::page::{Page, Table, fraction, header, percentage};
use crate::source::Listing;
use crate::tools::Tool;
use crate::{Toolbox, names};

impl Toolbox {
    pub(crate) async fn lines(&self, arguments: &Arguments) -> Result<Page, Fault> {
        let scope = self.scope(arguments, self.period(arguments, HOUR_MS)?).await?;
        let WeightedTree { tree, quantity } = self.stacks(&scope).await?;
        let asked = arguments.get("function").unwrap_or_default().to_owned();
        let (frame, function) = blocking(move || resolve(&asked, &all_names(&FunctionTable::of(&tree)))).await??;
        let range = self.caller.limits.checked(scope.period.from_ms, scope.period.until_ms)?;
        let wanted = scope.wanted.clone();
        let range = range.map(without_end);
        // Only the shares count, which rounded means would distort.
        let caller = self.caller.clone().summing();
        let report =
            caller.run(LinesRequest { wanted, range, function: function.clone(), only_largest: false }).await?;

        let share = |value: i64| fraction(value, report.total);
        let cells = |value: i64| [percentage(share(value)), scope.show(&quantity.summary, share(value))];
        let build_row = |(number, build): (usize, &Build)| {
            let facts = [&build.service, &build.version, &build.git_ref].into_iter().chain(build.build_ids.first());
            let facts = names::list(facts.map(String::as_str).filter(|fact| !fact.is_empty()), 4);
            let [own, total] = [build.sums.own, build.sums.total].map(cells);
            (share(build.sums.own), [&[format!("#{number}")][..], &own, &total, &[facts]].concat())
        };
        let builds = Table {
            header: header(&["build", "self%", "self", "total%", "total", "service, version, revision, build id"]),
            rows: (1..).zip(&report.builds).take(arguments.max_rows()).map(build_row).collect(),
            all: (report.builds.len(), report.builds.iter().map(|build| share(build.sums.own)).sum()),
            words: ("builds", "the total as their self value"),
        };
        let found = by_cost(&report);
        let line_row = |&(number, file, line): &(usize, &SourceFile, &SourceLine)| {
            let place = format!("{}:{}", arguments.shown(file.path.as_ref().unwrap_or(&file.file)), line.line);
            let [own, total] = [line.sums.own, line.sums.total].map(cells);
            (share(line.sums.own), [&[format!("#{number}")][..], &own, &total, &[place]].concat())
        };
        let lines = Table {
            header: header(&["build", "self%", "self", "total%", "total", "file:line"]),
            rows: found.iter().take(arguments.max_rows()).map(line_row).collect(),
            all: (found.len(), found.iter().map(|(.., line)| share(line.sums.own)).sum()),
            words: ("lines", "the total as their self value"),
        };
        let mut notes = scope.notes(&quantity.summary);
        notes.extend(caveats(&report));
        notes.push(format!("Function: {}", arguments.shown(&function)));
        let listing = match report.builds.first() {
            Some(build) => self.listing(&function, build, report.total, arguments.max_rows()).await,
            None => Listing::default(),
        };
        let first_url = found.first().and_then(|(.., line)| line.url.as_ref()).filter(|_| !listing.is_mismatch);
        notes.extend(first_url.map(|url| format!("First line: {url}")));
        notes.extend(listing.note);
        Ok(Page {
            notes,
            tables: [builds, lines].into_iter().chain(listing.table).collect(),
            next: (Tool::CallersCallees, scope.arguments.clone().with("function", names::argument(&frame))),
            link: self.links.to("explore", [scope.link_parameters(), vec![pair("fn", &frame)]].concat()),
        })
    }
}

/// Returns the name for graphs and that for lines. They differ if the names of frames have lines.
fn resolve(asked: &str, frames: &[&str]) -> Result<(String, String), Fault> {
    let functions = Vec::from_iter(frames.iter().map(|name| without_position(name)).collect::<BTreeSet<_>>());
    let name = match names::function(asked, frames) {
        Ok(frame) if !functions.contains(&asked) => return Ok((frame.to_owned(), frame.to_owned())),
        Ok(_) => asked,
        Err(fault) => names::function(asked, &functions).map_err(|_| fault)?,
    };
    let frame = frames.iter().find(|frame| without_position(frame) == name).unwrap_or(&name);
    // One frame would stand for only one line of the function.
    Ok((function_of(frame).into_owned(), name.to_owned()))
}

/// Returns the lines of all builds, each with the number of its build.
fn by_cost(report: &LineReport) -> Vec<(usize, &SourceFile, &SourceLine)> {
    let mut found = Vec::new();
    for (number, build) in (1..).zip(&report.builds) {
        for file in &build.files {
            found.extend(file.lines.iter().map(|line| (number, file, line)));
        }
    }
    found.sort_by_key(|(.., line)| Reverse(line.sums.total));
    found
}

fn caveats(report: &LineReport) -> impl Iterator<Item = String> {
    let omitted_lines: usize = report.builds.iter().map(|build| build.omitted_lines).sum();
    let sentences = [
        (report.functions_only, "The selection is too large to keep its lines: use a shorter range.".to_owned()),
        (!report.has_lines && !report.functions_only, "The profiles have no line numbers for it.".to_owned()),
        (report.builds.len() > 1, "Each build has its own line numbers, so they are not added up.".to_owned()),
        (report.omitted_builds > 0, format!("{} more builds are left out: set version.", report.omitted_builds)),
        (omitted_lines > 0, format!("The {omitted_lines} cheapest lines are not counted below.")),
    ];
    sentences.into_iter().filter_map(|(applies, sentence)| applies.then_some(sentence))
}

//! Writes the lines of each build with their values and their text.

use std::collections::BTreeMap;
use std::io::{self, Write};

use flamestore_model::measure::{Column, Gauge, Measure, percent};

use super::texts::Text;
use super::{Build, Report, SourceFile, SourceLine};
use crate::columns::plain;
use crate::merged::Selection;
use crate::paint::Paint;

pub(super) struct Listing<'a> {
    pub(super) report: &'a Report,
    /// The number of lines around each line with a cost.
    pub(super) context: i64,
    pub(super) paint: Paint,
}

impl Listing<'_> {
    pub(super) fn write(&self, out: &mut impl Write, selection: &Selection) -> io::Result<()> {
        let Listing { report, paint, .. } = *self;
        writeln!(out, "{}total {}", selection.heading(), self.show(report.total))?;
        for build in &report.builds {
            // The service of a file is made up.
            let title = if selection.file.is_some() { report.function.clone() } else { self.title(build) };
            writeln!(out, "\n{}", paint.head(&plain(&title)))?;
            let part = |value| format!("{} ({:.2}%)", self.show(value), percent(value, report.total));
            writeln!(out, "self {}, total {}", part(build.own), part(build.total))?;
            for (file, text) in build.files.iter().zip(&build.texts).filter(|(file, _)| !file.lines.is_empty()) {
                self.write_file(out, file, text)?;
            }
            if build.omitted_lines > 0 {
                writeln!(out, "{}", paint.faint(&format!("… and {} cheaper lines", build.omitted_lines)))?;
            }
        }
        if report.omitted_builds > 0 {
            let left = format!("… and {} more builds; select one by its labels", report.omitted_builds);
            writeln!(out, "\n{}", paint.faint(&left))?;
        }
        Ok(())
    }

    fn show(&self, value: i64) -> String {
        Measure::of(&self.report.unit).show(value)
    }

    fn title(&self, build: &Build) -> String {
        let Build { service, version, git_ref, build_ids, .. } = build;
        let facts = [("", service), ("version ", version), ("revision ", git_ref), ("build id ", &build_ids.join(" "))];
        let known = facts.iter().filter(|(_, value)| !value.is_empty());
        let facts: Vec<String> = known.map(|(name, value)| format!("{name}{value}")).collect();
        format!("{} in {}", self.report.function, facts.join(", "))
    }

    fn write_file(&self, out: &mut impl Write, file: &SourceFile, found: &Result<Text, String>) -> io::Result<()> {
        let last_line = file.lines.last().map_or(0, |line| line.line);
        let (origin, text) = match found {
            Ok(Text { origin, lines, may_lack_lines: false, .. }) if (lines.len() as i64) < last_line => {
                (format!("no text: {origin} has only {} lines", lines.len()), &[][..])
            }
            Ok(Text { origin, lines, .. }) => (format!("text of {origin}"), &lines[..]),
            Err(why) => (format!("no text: {why}"), &[][..]),
        };
        let name = if file.file.is_empty() { "unknown file" } else { &file.file };
        writeln!(out, "\n{}", plain(&format!("{name} ({origin})")))?;
        let first_line = file.lines.iter().map(|line| line.line).find(|line| *line > 0).unwrap_or(1);
        let served_url = found.as_ref().ok().and_then(|text| Some(format!("{}#L{first_line}", text.url.as_ref()?)));
        let url = served_url.as_ref().unwrap_or(&file.url);
        if !url.is_empty() {
            writeln!(out, "{}", self.paint.faint(&plain(url)))?;
        }
        let head = format!("{:>10} {:>7} {:>10} {:>7} {:>6}", "SELF", "SELF %", "TOTAL", "TOTAL %", "LINE");
        writeln!(out, "{}", self.paint.head(&head))?;

        let around = |line: i64| line.saturating_sub(self.context)..=line.saturating_add(self.context);
        let near = file.lines.iter().filter(|line| line.line > 0).flat_map(|line| around(line.line));
        let near = near.filter(|number| *number >= file.start_line).chain([file.start_line]);
        let near = near.filter(|number| (1..=text.len() as i64).contains(number));
        let mut rows: BTreeMap<i64, Option<&SourceLine>> = near.map(|number| (number, None)).collect();
        rows.extend(file.lines.iter().map(|line| (line.line, Some(line))));
        let values = file.lines.iter().flat_map(|line| [line.own as f64, line.total as f64]);
        let column = Column::of(Gauge::Level(Measure::of(&self.report.unit)), values);
        let mut previous = 0;
        for (number, cost) in rows {
            if !text.is_empty() && previous > 0 && number > previous + 1 {
                writeln!(out, "{}", self.paint.faint(&format!("{:>44}", "…")))?;
            }
            previous = number;
            let [own, total] =
                cost.map_or([0, 0], |line| [line.own, line.total]).map(|value| self.cells(value, &column));
            let source = usize::try_from(number).ok().and_then(|number| text.get(number.checked_sub(1)?));
            let number = if number > 0 { number.to_string() } else { "?".to_owned() };
            let row = format!("{own} {total} {number:>6}  {}", source.map_or("", String::as_str));
            writeln!(out, "{}", row.trim_end())?;
        }
        Ok(())
    }

    fn cells(&self, value: i64, column: &Column) -> String {
        if value == 0 {
            return format!("{:>10} {:>7}", ".", "");
        }
        let share = percent(value, self.report.total);
        self.paint.heat(share, &format!("{:>10} {share:>6.2}%", column.show(value as f64)))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::answer::tests::functions;
    use crate::golden;

    #[test]
    fn the_listing_is_as_it_was() {
        let line = |line: i64, own: i64, total: i64| json!({"line": line, "self": own, "total": total});
        let report = json!({"function": "cart.Add", "unit": "nanoseconds", "total": 1000, "omittedBuilds": 2, "builds": [
            {"service": "shop", "version": "1.5", "gitRef": "0a1b2c3", "self": 160, "total": 460, "files": [{
                "file": "/app/cart.go", "startLine": 2, "url": "https://github.com/acme/shop/blob/0a1b2c3/cart.go#L2",
                "lines": [line(0, 10, 10), line(5, 150, 150), line(10, 0, 300)]}]},
            {"service": "shop\u{1b}", "buildIds": ["abcd"], "self": 40, "total": 50, "omittedLines": 7, "files": [
                {"file": "/app/cart.go", "lines": [line(40, 30, 40)]}, {"lines": [line(3, 10, 10)]}]},
        ]});
        let mut report: Report = serde_json::from_value(report).unwrap();
        let source = |file: &SourceFile| match file.file.as_str() {
            "" => Err("not found in .: set --source".to_owned()),
            _ => {
                let lines = (1..=10).map(|n| format!("text {n}")).collect();
                Ok(Text { origin: "cart.go".into(), url: None, lines, may_lack_lines: false })
            }
        };
        for build in &mut report.builds {
            build.texts = build.files.iter().map(source).collect();
        }
        let mut out = Vec::new();
        let listing = Listing { report: &report, context: 1, paint: Paint::OFF };
        listing.write(&mut out, &functions().selection).unwrap();
        golden::check("lines.table", &String::from_utf8(out).unwrap());
    }
}

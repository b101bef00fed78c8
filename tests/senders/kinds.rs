//! Compares the kinds of the largest functions with their labels.

use serde_json::Value;

use super::Checked;
use super::folder::{Folder, Service};
use super::pages::{Pages, Selection, list, number, text};

const LARGEST: &str = "40";
const MAX_WRONG: usize = 2;

struct Label<'a> {
    kinds: &'a str,
    name: &'a str,
    file: Option<&'a str>,
}

impl<'a> Label<'a> {
    fn parse(line: &'a str) -> Self {
        let mut columns = line.split('\t');
        Label { kinds: columns.next().expect("a kind"), name: columns.next().expect("a name"), file: columns.next() }
    }

    fn describes(&self, row: &Value) -> bool {
        let name = text(&row["name"]);
        let has_name = self.name.strip_suffix('*').map_or(name == self.name, |prefix| name.starts_with(prefix));
        has_name && self.file.is_none_or(|file| row["file"] == file)
    }
}

/// A function without a label is wrong too, so that a change of names cannot leave nothing to check.
fn fault_of(row: &Value, labels: &[Label]) -> Option<String> {
    let matching = labels.iter().filter(|label| label.describes(row));
    let right: Vec<&str> = matching.flat_map(|label| label.kinds.split('|')).collect();
    let kind = row["kind"].as_str().unwrap_or("unknown");
    if right.contains(&kind) {
        return None;
    }
    Some(format!("    {} is {kind}, but is labelled {right:?}", row["name"]))
}

/// `sort` is `self` or `total`.
pub(super) fn check(pages: &Pages, folder: &Folder, service: &Service, sort: &str) -> Checked {
    let Some(file) = &service.kinds else { return Ok(()) };
    let lines = String::from_utf8(folder.file(file)).unwrap();
    let labels: Vec<Label> = lines.lines().map(Label::parse).collect();
    let selection = Selection::new(service.main_type(), &[&service.name]);
    let report = pages.report("costs", &selection, &[("by", "function"), ("sort", sort), ("limit", LARGEST)])?;
    let rows: Vec<&Value> = list(&report["rows"]).iter().filter(|row| number(&row[sort]) > 0.0).collect();
    let wrong: Vec<String> = rows.iter().filter_map(|row| fault_of(row, &labels)).collect();
    if rows.is_empty() || wrong.len() > MAX_WRONG {
        return Err(format!("{} of {} kinds by {sort} are wrong:\n{}", wrong.len(), rows.len(), wrong.join("\n")));
    }
    let Some(prefix) = service.own_prefix.as_deref() else { return Ok(()) };
    if let Some(row) = rows.iter().find(|row| text(&row["name"]).starts_with(prefix) != (row["kind"] == "own")) {
        return Err(format!("own code is what starts with {prefix}, but {row}"));
    }
    Ok(())
}

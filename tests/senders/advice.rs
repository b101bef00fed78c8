//! Compares advice with the waste that the programs have.

use std::collections::BTreeSet;

use serde_json::Value;

use super::Checked;
use super::folder::{Folder, Service};
use super::pages::{Pages, Selection, list, number, text};

const NOT_JUDGED: &str = "not judged";

fn describe(item: &Value) -> String {
    let rule = text(&item["rule"]);
    item["caller"].as_str().map_or_else(|| rule.to_owned(), |caller| format!("{rule} in {caller}"))
}

fn compare(report: &Value, service: &Service) -> Checked {
    let Some(mut expected) = service.advice.clone() else { return Ok(()) };
    let name = service.name.as_str();
    let items = list(&report["advice"]).iter().filter(|item| item["service"] == name);
    let mut shown: Vec<String> = items.map(describe).collect();
    if report["judged"] == 0 || list(&report["notJudged"]).iter().any(|other| text(other) == name) {
        shown.push(NOT_JUDGED.to_owned());
    }
    shown.sort();
    expected.sort();
    if shown != expected {
        return Err(format!("advice for {name}: expected {expected:?}, but shown {shown:?}"));
    }
    Ok(())
}

pub(super) fn check(pages: &Pages, service: &Service) -> Checked {
    if service.advice.is_none() {
        return Ok(());
    }
    compare(&pages.report("advice", &Selection::new("cpu", &[&service.name]), &[])?, service)
}

/// Several services get the same advice together, the most expensive item first.
pub(super) fn check_fleet(pages: &Pages, services: &[Service]) -> Checked {
    let names: Vec<&str> = services.iter().filter(|it| it.advice.is_some()).map(|it| it.name.as_str()).collect();
    if names.len() < 2 {
        return Ok(());
    }
    let report = pages.report("advice", &Selection::new("cpu", &names), &[])?;
    let is_sorted = list(&report["advice"]).is_sorted_by(|a, b| number(&a["cost"]) >= number(&b["cost"]));
    if !is_sorted || report["services"] != names.len() {
        return Err(format!("advice has a wrong order or number of services: {report}"));
    }
    services.iter().try_for_each(|service| compare(&report, service))
}

#[test]
fn each_documented_rule_is_expected_in_a_real_program() {
    let manual = include_str!("../../docs/using/advice.md");
    let table =
        manual.lines().skip_while(|line| !line.starts_with("| rule |")).skip(2).take_while(|line| !line.is_empty());
    let documented: BTreeSet<&str> = table.filter_map(|line| line.split('`').nth(1)).collect();
    let folders = Folder::read_all();
    let services = folders.iter().flat_map(|folder| &folder.services);
    let items = services.filter_map(|service| service.advice.as_ref()).flatten().map(String::as_str);
    let expected: BTreeSet<&str> =
        items.filter(|item| *item != NOT_JUDGED).filter_map(|item| item.split(' ').next()).collect();
    assert_eq!(expected, documented);
}

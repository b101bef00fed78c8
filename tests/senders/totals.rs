//! Compares the totals of services, functions and endpoints with what was sent.

use std::collections::BTreeMap;

use flamestore_model::ProfileType;
use flamestore_model::short_types::word_for;

use super::Checked;
use super::folder::Service;
use super::pages::{Pages, Selection, list, number, text};

/// The total of a selection on each page, in the unit of the samples.
#[derive(Debug)]
pub(super) struct Shown {
    pub(super) flame_graph: f64,
    pub(super) services: f64,
    pub(super) costs: f64,
    /// The part of `services` that is no estimate. For a gauge, it is the plain sum of the profiles.
    measured: f64,
    is_estimate: bool,
    pub(super) stored_types: String,
}

impl Shown {
    pub(super) fn read(pages: &Pages, selection: &Selection) -> Result<Shown, String> {
        let services = pages.services(selection)?;
        let costs = pages.report("costs", selection, &[("by", "service")])?;
        let summaries = Vec::from_iter(list(&services["groups"]).iter().map(|group| &group["summary"]));
        let measured = if services["kind"] == "QUANTITY_KIND_LEVEL" { "sum" } else { "measuredAmount" };
        Ok(Shown {
            flame_graph: pages.flame_graph_total(selection)?,
            services: summaries.iter().map(|row| number(&row["rangeMean"]) * number(&row["rangeSeconds"])).sum(),
            costs: list(&costs["rows"]).iter().map(|row| selection.amount(&row["total"], &costs)).sum(),
            measured: summaries.iter().map(|row| number(&row[measured])).sum(),
            is_estimate: summaries.iter().any(|row| row["measuredAmount"] != row["amount"]),
            stored_types: costs["profileTypes"].to_string(),
        })
    }

    fn agrees_with(&self, sent: f64) -> bool {
        is_near(self.flame_graph, sent) && is_near(self.measured, sent) && is_near(self.costs, self.services)
    }
}

fn is_near(shown: f64, expected: f64) -> bool {
    shown > 0.0 && (shown - expected).abs() <= 0.01 * expected
}

pub(super) fn check(pages: &Pages, service: &Service, word: &str, sent: f64) -> Checked {
    let shown = Shown::read(pages, &Selection::new(word, &[&service.name]))?;
    let is_wrongly_estimated = word == "cpu" && !service.pauses && (shown.is_estimate || !is_near(shown.costs, sent));
    if !shown.agrees_with(sent) || is_wrongly_estimated {
        return Err(format!("{word}: sent {sent}, but {shown:?}"));
    }
    Ok(())
}

/// Each stored type has a short type that finds it.
pub(super) fn check_words(pages: &Pages, service: &Service) -> Checked {
    for stored in list(&pages.stored_types(&service.name)?["names"]).iter().map(text) {
        let word = ProfileType::parse(stored).ok().as_ref().and_then(word_for);
        let word = word.ok_or_else(|| format!("no short type finds {stored}"))?;
        if pages.flame_graph_total(&Selection::new(word, &[&service.name]))? == 0.0 {
            return Err(format!("{word} does not find {stored}"));
        }
    }
    Ok(())
}

pub(super) fn check_function(pages: &Pages, service: &Service) -> Checked {
    let Some(function) = &service.function else { return Ok(()) };
    let selection = Selection::new(service.main_type(), &[&service.name]).with_function(&function.name);
    let shown = Shown::read(pages, &selection)?;
    if !shown.agrees_with(function.total) {
        return Err(format!("the function {}: sent {}, but {shown:?}", function.name, function.total));
    }
    Ok(())
}

pub(super) fn check_endpoints(pages: &Pages, service: &Service) -> Checked {
    let selection = Selection::new(service.main_type(), &[&service.name]);
    let report = pages.report("endpoints", &selection, &[])?;
    let rows = list(&report["rows"]).iter();
    let shown = BTreeMap::from_iter(rows.map(|row| (text(&row["name"]), selection.amount(&row["cost"], &report))));
    let sent = &service.endpoints;
    let has_all = sent.iter().all(|(name, total)| shown.get(name.as_str()).is_some_and(|it| is_near(*it, *total)));
    if !has_all || shown.len() != sent.len() {
        return Err(format!("endpoints: sent {sent:?}, but shown {shown:?}"));
    }
    Ok(())
}

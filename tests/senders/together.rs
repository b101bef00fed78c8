//! Checks that services together give the sum of each alone.
//!
//! Services affect each other through their stored types. So each short type is asked for all its services at once, and
//! for one pair of services of any two sets of stored types.

use std::collections::BTreeMap;

use flamestore_tests::Client;

use super::folder::Folder;
use super::pages::{Pages, Selection};
use super::totals::Shown;
use super::{Checked, faults_of};

struct Alone<'a> {
    service: &'a str,
    shown: Shown,
}

pub(super) fn faults(client: &Client, folders: &[Folder]) -> Vec<String> {
    let from = folders.iter().map(|folder| folder.from).min().expect("a folder");
    let until = folders.iter().map(|folder| folder.until).max().expect("a folder");
    let pages = Pages { client, from, until };
    let mut checks = Vec::new();
    let mut by_word: BTreeMap<&str, Vec<Alone>> = BTreeMap::new();
    for service in folders.iter().flat_map(|folder| &folder.services) {
        for word in service.totals.keys() {
            match Shown::read(&pages, &Selection::new(word, &[&service.name])) {
                Ok(shown) => by_word.entry(word.as_str()).or_default().push(Alone { service: &service.name, shown }),
                Err(fault) => checks.push(Err(fault)),
            }
        }
    }
    for (word, services) in &by_word {
        checks.push(check_sum(&pages, word, &Vec::from_iter(services)));
        let by_types = BTreeMap::from_iter(services.iter().map(|alone| (&alone.shown.stored_types, alone)));
        let different: Vec<&Alone> = by_types.into_values().collect();
        for (index, first) in different.iter().enumerate() {
            checks.extend(different[..index].iter().map(|second| check_sum(&pages, word, &[*first, *second])));
        }
    }
    faults_of("together", checks)
}

fn check_sum(pages: &Pages, word: &str, parts: &[&Alone]) -> Checked {
    let services: Vec<&str> = parts.iter().map(|part| part.service).collect();
    let together = Shown::read(pages, &Selection::new(word, &services))?;
    let views: [(&str, f64, f64); 3] = [
        ("the flame graph", together.flame_graph, parts.iter().map(|part| part.shown.flame_graph).sum()),
        ("the list of services", together.services, parts.iter().map(|part| part.shown.services).sum()),
        ("Costs", together.costs, parts.iter().map(|part| part.shown.costs).sum()),
    ];
    for (view, shown, sum) in views {
        // Only rounding may differ, so that a large service does not hide the fault of a small one.
        if (shown - sum).abs() > 1e-6 * sum {
            return Err(format!("{word} of {services:?}: {view} has {shown}, but the sum is {sum}"));
        }
    }
    Ok(())
}

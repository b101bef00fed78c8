//! The tables of `flamectl query`.

use super::question::{EXACT, Question, SHOWN, of_rows};
use super::workload::{Functions, SELECTOR};
use crate::flamectl::{Ran, run};

pub(super) fn query(question: &Question<'_>, output: &str) -> Ran {
    let from = question.period.from.to_string();
    let until = question.period.until.to_string();
    let selection = [SELECTOR, "--type", question.measure.short_type, "--from", &from, "--until", &until];
    run(question.server, &[&["query", "--output", output], &selection[..]].concat())
}

pub(super) fn check(question: &Question<'_>) {
    let means = question.means();
    let rows = &query(question, "json").json()["functions"];
    question.compare("the means in flamectl's JSON", &of_rows(rows, "selfMean", 1.0), &means, EXACT);
    question.compare("the values in flamectl's JSON", &of_rows(rows, "self", 1.0), &question.means_or_sums(), EXACT);

    let mut shown = Functions::new();
    for line in query(question, "table").text().lines() {
        if let [number, unit, share, .., name] = Vec::from_iter(line.split_whitespace())[..]
            && share.ends_with('%')
            && means.contains_key(name)
        {
            shown.insert(name.to_owned(), question.read_shown(number, unit));
        }
    }
    question.compare("flamectl's table", &shown, &means, SHOWN);
}

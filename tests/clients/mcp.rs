//! The tool `top_functions` of `/mcp`.

use serde_json::json;

use super::question::{Question, SHOWN};
use super::workload::{Functions, SELECTOR};
use crate::api::mcp::call;

pub(super) fn check(question: &Question<'_>) {
    let arguments = json!({
        "labels": SELECTOR, "profile_type": question.measure.short_type,
        "from": question.period.from, "until": question.period.until,
    });
    let means = question.means();
    let mut shown = Functions::new();
    for line in call(&question.server.client(), "top_functions", arguments).lines() {
        if let [share, number, unit, .., name] = Vec::from_iter(line.split_whitespace())[..]
            && share.ends_with('%')
            && means.contains_key(name)
        {
            shown.insert(name.to_owned(), question.read_shown(number, unit));
        }
    }
    question.compare("MCP", &shown, &means, SHOWN);
}

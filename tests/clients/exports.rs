//! The files that the web UI and flamectl save, and the downloads of `/api/v1/query`.
//!
//! The browser makes its CSV and SVG from the calls of `ui.rs`, so its own tests have those.

use regex::Regex;
use serde_json::json;

use super::flamectl::query;
use super::question::{EXACT, Question, SHOWN, of_pprof};
use super::workload::{Functions, leaf};
use crate::api::arrow::rows;

type Reader = fn(&[u8]) -> Functions;

const FORMATS: [(&str, Reader); 2] = [("pprof", of_pprof), ("collapsed", of_folded)];

pub(super) fn check(question: &Question<'_>) {
    let weighted = question.means_or_amounts();
    for (format, read) in FORMATS {
        question.compare(&format!("the UI's {format}"), &read(&saved_by_ui(question, format)), &weighted, EXACT);
        question.compare(&format!("flamectl's {format}"), &read(query(question, format).bytes()), &weighted, EXACT);
        let found = read(&downloaded(question, format));
        question.compare(&format!("the download of {format}"), &found, &question.means_or_sums(), EXACT);
    }
    question.compare("flamectl's SVG", &of_svg(question), &question.means(), SHOWN);
    let stored = of_folded(rows(downloaded(question, "arrow").as_slice(), 0).join("\n").as_bytes());
    question.compare("Arrow", &stored, &question.workload.sums(question.measure, question.period), EXACT);
}

fn saved_by_ui(question: &Question<'_>, format: &str) -> Vec<u8> {
    let body = json!({"format": format, "selection": question.request(json!({"weighted": true}))}).to_string();
    body_of(question.server.client().exchange("/api/v1/export", "application/json", &[], body.as_bytes()))
}

fn downloaded(question: &Question<'_>, format: &str) -> Vec<u8> {
    let query = String::from_iter(form_urlencoded::byte_serialize(question.query().as_bytes()));
    let range = format!("from={}&until={}", question.period.from, question.period.until);
    body_of(question.server.client().fetch(&format!("/api/v1/query?format={format}&query={query}&{range}")))
}

#[track_caller]
fn body_of(response: Result<http::Response<Vec<u8>>, String>) -> Vec<u8> {
    let response = response.expect("a response");
    assert_eq!(response.status(), 200, "{}", String::from_utf8_lossy(response.body()));
    response.into_body()
}

/// Reads lines that end with a stack and a value.
fn of_folded(text: &[u8]) -> Functions {
    let mut functions = Functions::new();
    for line in std::str::from_utf8(text).expect("text").lines() {
        let [.., stack, value] = Vec::from_iter(line.split(' '))[..] else { panic!("{line}") };
        *functions.entry(leaf(stack).to_owned()).or_default() += value.parse::<f64>().expect("a value");
    }
    functions
}

fn of_svg(question: &Question<'_>) -> Functions {
    let tooltip = Regex::new(r"<title>(\w+): [^<]*, self ([\d.]+) (\w+)</title>").unwrap();
    let mut functions = Functions::new();
    for (_, [name, number, unit]) in tooltip.captures_iter(query(question, "svg").text()).map(|it| it.extract()) {
        if number.parse() != Ok(0.0) {
            functions.insert(name.to_owned(), question.read_shown(number, unit));
        }
    }
    functions
}

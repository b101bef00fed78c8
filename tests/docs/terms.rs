//! Checks that messages use the terms of the manual, so that an operator can look them up.

use std::path::PathBuf;

use flamestore_tests::files;
use regex::Regex;

use super::{read, root};

/// Each term of the manual, with the pattern of the words that it has replaced, and a message with such words.
/// Released names, such as `log_copy` and the folder `stand-in`, match no pattern.
const TERMS: [Term; 3] = [
    Term {
        word: "WAL archive",
        retired: r"cop(y|ies) of (the|its|a|their) (write-ahead )?log|log cop(y|ies)|sync copy",
        example: "The copy of the log is behind",
    },
    Term { word: "failover ingester", retired: r" stand-in|stands? in for", example: "no stand-in has answered" },
    Term {
        word: "caveat",
        retired: r"(the|its) marks? `|notes on accuracy",
        example: "the answer has the mark `python-cpu`",
    },
];

/// The code has the help of metrics and options in comments, so it is checked on the pages that are generated from it.
const GENERATED_PAGES: [&str; 5] = ["config.md", "errors.md", "flamectl.md", "metrics.md", "senders.md"];
const FOLDERS: [&str; 5] =
    ["crates", "services/ui/web", "deploy/prometheus", "deploy/grafana", "helm/flamestore/templates"];
const ENDINGS: [&str; 7] = ["rs", "ts", "tsx", "yaml", "json", "tpl", "txt"];
const FOLDERS_WITHOUT_MESSAGES: [&str; 2] = ["benches", "tests"];

struct Term {
    word: &'static str,
    retired: &'static str,
    example: &'static str,
}

impl Term {
    fn pattern(&self) -> Regex {
        Regex::new(&format!("(?i){}", self.retired)).unwrap()
    }
}

fn files_with_messages() -> Vec<PathBuf> {
    let mut found = Vec::from_iter(GENERATED_PAGES.map(|page| PathBuf::from("docs/reference").join(page)));
    let mut folders = Vec::from_iter(FOLDERS.map(|folder| root().join(folder)));
    for service in std::fs::read_dir(root().join("services")).unwrap() {
        folders.push(service.unwrap().path().join("src"));
    }
    for file in folders.iter().flat_map(|folder| files(folder)) {
        let path = file.strip_prefix(root()).unwrap();
        let has_ending = ENDINGS.iter().any(|ending| path.extension().is_some_and(|other| other == *ending));
        let is_skipped = FOLDERS_WITHOUT_MESSAGES.iter().any(|folder| path.iter().any(|part| part == *folder));
        if has_ending && !is_skipped {
            found.push(path.to_owned());
        }
    }
    found
}

/// Returns a file without its comments, on one line, so that a message matches even if it is wrapped.
fn without_comments(source: &str) -> String {
    let lines = source.lines().map(|line| line.trim_end_matches('\\').trim());
    let is_comment = |line: &&str| ["//", "/*", "*"].iter().any(|start| line.starts_with(start));
    Vec::from_iter(lines.filter(|line| !is_comment(line))).join(" ")
}

#[test]
fn messages_have_no_retired_terms() {
    let patterns = TERMS.map(|term| (term.word, term.pattern()));
    let paths = files_with_messages();
    assert!(paths.len() > 500, "only {} files were checked", paths.len());
    let mut retired = Vec::new();
    for path in paths {
        let text = without_comments(&read(&path));
        for (word, pattern) in &patterns {
            for found in pattern.find_iter(&text) {
                retired.push(format!("{}: write {word:?} for {:?}", path.display(), found.as_str()));
            }
        }
    }
    assert!(retired.is_empty(), "{retired:#?}");
}

#[test]
fn each_term_is_in_the_glossary_and_its_retired_words_are_found_in_a_wrapped_message() {
    let glossary = read("docs/GLOSSARY.md");
    for term in TERMS {
        assert!(glossary.contains(&format!("\n| {} |", term.word)), "the glossary lacks {:?}", term.word);
        let wrapped = format!("warn!(\"{}\");", term.example.replace(' ', " \\\n    "));
        assert!(term.pattern().is_match(&without_comments(&wrapped)), "{wrapped}");
    }
}

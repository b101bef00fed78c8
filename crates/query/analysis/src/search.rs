//! Selects functions by a text, a regular expression or their names.

use std::collections::HashSet;

use flamestore_model::frame::{function_of, may_be_label, without_position};
use regex::{Regex, RegexBuilder};
use serde::{Deserialize, Serialize};

/// A search with a longer text, or with a larger compiled expression, is only literal.
const MAX_PATTERN_BYTES: usize = 1 << 10;
const MAX_REGEX_BYTES: usize = 256 << 10;

/// The functions that a request asks for.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(from = "(String, Vec<String>)", into = "(String, Vec<String>)")]
pub struct Search {
    text: String,
    lower_case: String,
    regex: Option<Regex>,
    names: HashSet<String>,
}

impl Search {
    pub fn new(text: &str, names: Vec<String>) -> Search {
        let build = || RegexBuilder::new(text).case_insensitive(true).size_limit(MAX_REGEX_BYTES).build().ok();
        let regex = (text.len() <= MAX_PATTERN_BYTES).then(build).flatten();
        Search {
            text: text.to_owned(),
            lower_case: text.to_lowercase(),
            regex,
            names: names.iter().map(|name| function_of(name).into_owned()).collect(),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.text.is_empty() && self.names.is_empty()
    }

    /// Returns the names that have a file.
    pub(crate) fn labels(&self) -> impl Iterator<Item = &str> {
        self.names.iter().map(String::as_str).filter(|name| may_be_label(name))
    }

    /// A pasted name can be a regular expression that does not match the name, so the text is also searched literally.
    pub fn finds(&self, name: &str) -> bool {
        (self.names.is_empty() || self.names.contains(name) || self.names.contains(without_position(name)))
            && (self.regex.as_ref().is_some_and(|regex| regex.is_match(name))
                || name.to_lowercase().contains(&self.lower_case))
    }
}

impl From<(String, Vec<String>)> for Search {
    fn from((text, names): (String, Vec<String>)) -> Self {
        Search::new(&text, names)
    }
}

impl From<Search> for (String, Vec<String>) {
    fn from(search: Search) -> Self {
        (search.text, Vec::from_iter(search.names))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_finds_pasted_names_and_regular_expressions() {
        let name = "com.shop.Cart.add(java.lang.String)";
        for text in [name, "cart.ADD(", "^com.*add", ""] {
            assert!(Search::new(text, Vec::new()).finds(name), "{text}");
        }
        assert!(!Search::new("remove(", Vec::new()).finds(name));
        assert!(!Search::new("", vec!["com.shop.Cart.add".to_owned()]).finds(name));
    }
}

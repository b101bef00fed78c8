//! Selects functions by a text, a regular expression or their names.

use std::collections::HashSet;

use regex::{Regex, RegexBuilder};

/// A search with a longer text, or with a larger compiled expression, is only literal.
const MAX_PATTERN_BYTES: usize = 1 << 10;
const MAX_REGEX_BYTES: usize = 256 << 10;

/// The functions that a request asks for.
#[derive(Debug)]
pub struct Search {
    /// In lower case.
    text: String,
    regex: Option<Regex>,
    names: HashSet<String>,
}

impl Search {
    pub fn new(text: &str, names: Vec<String>) -> Search {
        let build = || RegexBuilder::new(text).case_insensitive(true).size_limit(MAX_REGEX_BYTES).build().ok();
        let regex = (text.len() <= MAX_PATTERN_BYTES).then(build).flatten();
        Search { text: text.to_lowercase(), regex, names: names.into_iter().collect() }
    }

    pub fn is_empty(&self) -> bool {
        self.text.is_empty() && self.names.is_empty()
    }

    /// A pasted name can be a regular expression that does not match the name, so the text is also searched literally.
    pub fn finds(&self, name: &str) -> bool {
        (self.names.is_empty() || self.names.contains(name))
            && (self.regex.as_ref().is_some_and(|regex| regex.is_match(name))
                || name.to_lowercase().contains(&self.text))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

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

    #[test]
    fn errors_name_the_invalid_field() {
        let side = |id: &str| json!({"profileTypeID": id, "labelSelector": "{}", "start": "1", "end": 2});
        let parse = |field: &str, value: Value| {
            let mut body = json!({"left": side("a:b:c:d:e"), "right": side("a:b:c:d:e")});
            body[field] = value;
            CompareRequest::parse(body.to_string().as_bytes())
        };
        assert_eq!(parse("limit", json!(7)).unwrap().limit, 7);
        for (field, value, words) in [
            ("limit", json!(10_001), "at most 10000"),
            ("limt", json!(1), "unknown field `limt`"),
            ("right", side("x:b:c:d:e"), "profile types must match"),
            ("left", json!({"selector": "{}"}), "left"),
            ("functions", json!(vec!["f"; 1001]), "1001 names"),
        ] {
            let fault = parse(field, value).unwrap_err();
            assert!(fault.message.contains(words), "{fault}");
        }
    }
}

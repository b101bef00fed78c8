//! The range of service names that a compacted block is responsible for.

use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{MatchOp, Selector};
use serde::{Deserialize, Serialize};

/// `from ≤ name < until`, by bytes. The default has all names.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Shard {
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub from: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
}

impl Shard {
    pub fn only(service: &str) -> Self {
        Shard { from: service.to_owned(), until: Some(format!("{service}\0")) }
    }

    pub fn is_all(&self) -> bool {
        self.from.is_empty() && self.until.is_none()
    }

    pub fn is_one_service(&self) -> bool {
        self.until.as_ref().and_then(|until| until.strip_suffix('\0')) == Some(&self.from)
    }

    /// Returns whether it is a range that several services can share, but not all.
    pub fn is_range(&self) -> bool {
        !self.is_all() && !self.is_one_service()
    }

    pub fn has(&self, service: &str) -> bool {
        *self.from <= *service && self.until.as_deref().is_none_or(|until| service < until)
    }

    /// Returns false if the selector names a service outside of the range.
    pub fn admits(&self, selector: &Selector) -> bool {
        let mut names = selector.matchers.iter().filter(|it| it.name == SERVICE_NAME && it.op == MatchOp::Equal);
        names.all(|matcher| self.has(&matcher.value))
    }

    /// Divides the range before each of some sorted names.
    pub fn cut(&self, cuts: &[String]) -> Vec<Shard> {
        let inside = cuts.iter().filter(|cut| self.has(cut) && **cut != self.from);
        let ends = inside.clone().cloned().map(Some).chain([self.until.clone()]);
        [&self.from]
            .into_iter()
            .chain(inside)
            .zip(ends)
            .map(|(from, until)| Shard { from: from.clone(), until })
            .collect()
    }
}

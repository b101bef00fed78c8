//! The differences between the two sides of a finding that their labels and paths show, and the words for them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Regression, RegressionKind};

/// The number of digits with which the words name a commit.
const SHORT_HASH_DIGITS: usize = 12;

/// A difference between the sides of a finding. It came at the same time, and need not be the cause.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ObservedChange {
    pub kind: ObservedChangeKind,
    /// The name of the library, the runtime or the label.
    pub name: String,
    /// The version or value in the baseline. It is empty if the baseline lacks the label.
    pub before: String,
    /// It is empty if the label was removed.
    pub after: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ObservedChangeKind {
    /// The version in the paths of a library that the own code of the finding calls.
    Library,
    /// The version of the language's runtime, from a label or from paths.
    Runtime,
    /// Another label that all instances share.
    Label,
    /// The commit or tag of the service, from a label such as `service_git_ref`.
    Revision,
}

impl ObservedChange {
    /// Returns a text such as `go-yaml 1.9.2 → 1.9.5`.
    fn words(&self) -> String {
        let name = &self.name;
        let [before, after] = [&self.before, &self.after].map(|value| shown(value));
        match self.kind {
            ObservedChangeKind::Library | ObservedChangeKind::Runtime => format!("{name} {before} → {after}"),
            ObservedChangeKind::Label => format!("label {name} {before} → {after}"),
            ObservedChangeKind::Revision => format!("revision {before} → {after}"),
        }
    }
}

fn shown(value: &str) -> &str {
    let is_hash = value.len() >= 40 && value.bytes().all(|byte| byte.is_ascii_hexdigit());
    match value {
        "" => "(none)",
        _ if is_hash => &value[..SHORT_HASH_DIGITS],
        _ => value,
    }
}

impl Regression {
    /// Sets `changes`, and their words in `changed`.
    pub fn set_changes(&mut self, changes: Vec<ObservedChange>) {
        let words = Vec::from_iter(changes.iter().map(ObservedChange::words));
        self.changed = (!words.is_empty()).then(|| words.join(", "));
        self.changes = changes;
    }

    /// Returns the next step if the changes suggest one. Leaks and waiting have remedies of their own.
    pub fn remedy_of_changes(&self) -> Option<String> {
        if self.kind == RegressionKind::Growth || self.waiting.is_some() {
            return None;
        }
        let upgrade = self.changes.iter().find(|change| change.kind == ObservedChangeKind::Library);
        if let Some(ObservedChange { name, before, after, .. }) = upgrade {
            return Some(format!("Read what {name} has changed from {before} to {after}, or try {before} again."));
        }
        let of_restart =
            "All instances were replaced without a new version. Look for a changed setting, flag or image.";
        self.is_restart.then(|| of_restart.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sentence_and_the_remedy_name_the_changes() {
        let change = |kind, name: &str, before: &str, after: &str| ObservedChange {
            kind,
            name: name.into(),
            before: before.into(),
            after: after.into(),
        };
        let mut found = Regression { service: "shop".into(), is_restart: true, ..Regression::default() };
        assert!(found.remedy_of_changes().unwrap().starts_with("All instances were replaced"));
        found.set_changes(vec![
            change(ObservedChangeKind::Library, "go-yaml", "1.9.2", "1.9.5"),
            change(ObservedChangeKind::Label, "cache", "", "off"),
            change(ObservedChangeKind::Revision, "commit", "v1", &"0123456789".repeat(4)),
        ]);
        found.put_into_words(0.1, None);
        let changed = "go-yaml 1.9.2 → 1.9.5, label cache (none) → off, revision v1 → 012345678901";
        assert!(found.summary.ends_with(&format!("UTC). Changed: {changed}")), "{}", found.summary);
        assert!(found.headline.as_ref().unwrap().ends_with(" since a restart"), "{:?}", found.headline);
        assert_eq!(
            found.remedy_of_changes().unwrap(),
            "Read what go-yaml has changed from 1.9.2 to 1.9.5, or try 1.9.2 again."
        );
    }
}

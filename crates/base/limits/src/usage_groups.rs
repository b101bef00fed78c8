//! Named parts of a tenant's data: which of them a series belongs to.

use std::borrow::Cow;
use std::collections::BTreeMap;

use flamestore_model::Selector;
use serde::{Deserialize, Serialize};

/// Most usage groups of a tenant: every push is matched against each, and each has metrics of its own.
pub const MAX_USAGE_GROUPS: usize = 50;

/// Name for data outside of all usage groups.
pub const NO_GROUP: &str = "other";

/// Usage groups by name, each with its selector, such as `{namespace="dev"}`. A name with `${labels.NAME}` stands for one
/// group for each value of that label.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(try_from = "BTreeMap<String, String>", into = "BTreeMap<String, String>")]
pub struct UsageGroups(Vec<Group>);

#[derive(Debug, Clone, PartialEq)]
struct Group {
    name: String,
    /// Empty for a name without labels.
    parts: Vec<NamePart>,
    selector: Selector,
    /// As it was written.
    text: String,
}

#[derive(Debug, Clone, PartialEq)]
enum NamePart {
    Text(String),
    Label(String),
}

/// A group that a series belongs to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UsageGroup<'a> {
    pub name: Cow<'a, str>,
    /// The name before the values of labels were put in.
    written: &'a str,
}

impl<'a> From<&'a str> for UsageGroup<'a> {
    fn from(name: &'a str) -> Self {
        UsageGroup { name: name.into(), written: name }
    }
}

impl UsageGroup<'_> {
    /// Returns its own setting, or else that of all groups of its written name.
    pub fn setting_in<'s, T>(&self, settings: &'s BTreeMap<String, T>) -> Option<&'s T> {
        settings.get(&*self.name).or_else(|| settings.get(self.written))
    }
}

impl Group {
    fn new(name: String, text: String) -> Result<Self, String> {
        if name.is_empty() || name == NO_GROUP {
            return Err(format!("a usage group cannot be called {name:?}"));
        }
        let selector = Selector::parse(&text).map_err(|fault| format!("usage group {name}: {fault}"))?;
        let parts =
            name_parts(&name).ok_or_else(|| format!("usage group {name}: write a label as ${{labels.NAME}}"))?;
        Ok(Group { name, parts, selector, text })
    }

    /// Returns `None` if a series does not match, or lacks a label of the name.
    fn of_series<'l>(&self, get: &impl Fn(&str) -> Option<&'l str>) -> Option<UsageGroup<'_>> {
        if !self.selector.matchers.iter().all(|matcher| matcher.matches_value(get(&matcher.name).unwrap_or(""))) {
            return None;
        }
        if self.parts.is_empty() {
            return Some(self.name.as_str().into());
        }
        let mut name = String::new();
        for part in &self.parts {
            match part {
                NamePart::Text(text) => name.push_str(text),
                NamePart::Label(label) => name.push_str(get(label).filter(|value| !value.is_empty())?),
            }
        }
        Some(UsageGroup { name: name.into(), written: &self.name })
    }
}

/// Returns `None` if a `${` is not the start of a label.
fn name_parts(name: &str) -> Option<Vec<NamePart>> {
    let Some((start, rest)) = name.split_once("${") else { return Some(Vec::new()) };
    let mut parts = vec![NamePart::Text(start.to_owned())];
    for piece in rest.split("${") {
        let (label, text) = piece.strip_prefix("labels.")?.split_once('}').filter(|(label, _)| !label.is_empty())?;
        parts.extend([NamePart::Label(label.to_owned()), NamePart::Text(text.to_owned())]);
    }
    Some(parts)
}

impl UsageGroups {
    pub const fn none() -> Self {
        UsageGroups(Vec::new())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The groups of a series whose labels `get` answers; [`NO_GROUP`] alone when there are groups and none fits.
    pub fn matching<'l>(&self, get: impl Fn(&str) -> Option<&'l str>) -> Vec<UsageGroup<'_>> {
        let found = Vec::from_iter(self.0.iter().filter_map(|group| group.of_series(&get)));
        if found.is_empty() && !self.is_empty() { vec![NO_GROUP.into()] } else { found }
    }
}

impl TryFrom<BTreeMap<String, String>> for UsageGroups {
    type Error = String;

    fn try_from(texts: BTreeMap<String, String>) -> Result<Self, String> {
        if texts.len() > MAX_USAGE_GROUPS {
            return Err(format!("{} usage groups are more than {MAX_USAGE_GROUPS}", texts.len()));
        }
        texts.into_iter().map(|(name, text)| Group::new(name, text)).collect::<Result<Vec<_>, _>>().map(UsageGroups)
    }
}

impl From<UsageGroups> for BTreeMap<String, String> {
    fn from(groups: UsageGroups) -> Self {
        groups.0.into_iter().map(|group| (group.name, group.text)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn groups(pairs: &[(&str, &str)]) -> Result<UsageGroups, String> {
        pairs.iter().map(|(n, s)| (n.to_string(), s.to_string())).collect::<BTreeMap<_, _>>().try_into()
    }

    #[test]
    fn a_series_is_in_every_group_that_fits_or_in_the_rest() {
        let groups =
            groups(&[("dev", "{ns=\"dev\"}"), ("cart", "{service_name=~\"cart-.*\"}"), ("all", "{}")]).unwrap();
        let of = |pairs: &'static [(&str, &str)]| {
            groups.matching(|name| pairs.iter().find(|(n, _)| *n == name).map(|(_, v)| *v))
        };
        assert_eq!(of(&[("ns", "dev"), ("service_name", "cart-eu")]), ["all", "cart", "dev"].map(UsageGroup::from));
        assert_eq!(of(&[]), ["all".into()]);
        assert!(UsageGroups::none().matching(|_| None).is_empty());
    }

    #[test]
    fn data_in_no_group_counts_as_other() {
        let groups = groups(&[("dev", "{ns=\"dev\"}")]).unwrap();
        assert_eq!(groups.matching(|_| None), [NO_GROUP.into()]);
    }

    #[test]
    fn a_name_with_labels_gives_a_group_for_each_value() {
        const NAME: &str = "${labels.ns}/${labels.service_name}!";
        let groups = groups(&[(NAME, "{}")]).unwrap();
        let of =
            |service: &'static str| groups.matching(|name| Some(if name == "ns" { "dev" } else { service })).remove(0);
        assert_eq!(["cart", "shop", ""].map(|service| of(service).name), ["dev/cart!", "dev/shop!", NO_GROUP]);
        let settings = BTreeMap::from([(NAME.to_owned(), 1), ("dev/shop!".to_owned(), 2)]);
        assert_eq!(["cart", "shop", ""].map(|service| of(service).setting_in(&settings)), [Some(&1), Some(&2), None]);
    }

    #[test]
    fn bad_groups_are_refused_by_name() {
        assert!(groups(&[("dev", "{ns=")]).unwrap_err().contains("usage group dev"));
        assert!(groups(&[("other", "{}")]).unwrap_err().contains("other"));
        for name in ["a/${labels.pod", "${pod}", "${labels.}"] {
            assert!(groups(&[(name, "{}")]).unwrap_err().contains("${labels.NAME}"), "{name}");
        }
        let many: BTreeMap<_, _> = (0..=MAX_USAGE_GROUPS).map(|i| (i.to_string(), "{}".to_owned())).collect();
        assert!(UsageGroups::try_from(many).unwrap_err().contains("50"));
    }
}

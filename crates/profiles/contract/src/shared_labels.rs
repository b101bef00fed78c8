//! The labels of the series of a section, which tell whether a selector takes all of them or none.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use flamestore_flamegraph::group::LabelList;
use flamestore_model::dropped::{ANY_NAME, DROPPED_LABEL, UsedLabels};
use flamestore_model::labels::LabelLookup;
use flamestore_model::labels::names::{OTEL, PROFILE_TYPE};
use flamestore_model::marks::{Mark, Marks};
use flamestore_model::profilers::{PROFILER_LABELS, ProfilerKind, ProfilerKinds};
use flamestore_model::senders::{MARK_LABELS, MarkFinder};
use flamestore_model::{Fault, Labels, Matcher, Selector};
use serde::de::{DeserializeSeed, IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

/// Maximum size of the listed values of one label. That is enough for a few hundred pods.
const MAX_LISTED_BYTES: usize = 8 << 10;

/// A series without a label has the empty value.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct SharedLabels(BTreeMap<String, Values>);

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(untagged)]
enum Values {
    One(String),
    Several(BTreeSet<String>),
    Unlisted,
}

impl Values {
    fn absent() -> Self {
        Values::One(String::new())
    }

    fn join(self, other: Values) -> Values {
        let all = match (self, other) {
            (Values::Unlisted, _) | (_, Values::Unlisted) => return Values::Unlisted,
            (Values::One(a), Values::One(b)) if a == b => return Values::One(a),
            (Values::One(a), Values::One(b)) => BTreeSet::from([a, b]),
            (Values::Several(mut all), Values::One(one)) | (Values::One(one), Values::Several(mut all)) => {
                if !all.insert(one) {
                    return Values::Several(all);
                }
                all
            }
            (Values::Several(mut all), Values::Several(more)) => {
                all.extend(more);
                all
            }
        };
        let bytes: usize = all.iter().map(|value| value.len() + "\"\",".len()).sum();
        if bytes <= MAX_LISTED_BYTES { Values::Several(all) } else { Values::Unlisted }
    }
}

impl SharedLabels {
    pub fn of(labels: &Labels) -> Self {
        let pairs = labels.iter().map(|label| (label.name.to_string(), Values::One(label.value.to_string())));
        SharedLabels(pairs.collect())
    }

    pub fn parse(json: &str) -> Result<Self, Fault> {
        Self::parse_only(json, &|_| true)
    }

    /// Skips the labels that are not wanted, which is several times faster. They then look absent.
    pub fn parse_only(json: &str, is_wanted: &dyn Fn(&str) -> bool) -> Result<Self, Fault> {
        let labels = WantedLabels(is_wanted).deserialize(&mut serde_json::Deserializer::from_str(json));
        labels.map_err(unreadable)
    }

    pub fn parse_names(json: &str) -> Result<impl Iterator<Item = Cow<'_, str>>, Fault> {
        let names: BTreeMap<Name<'_>, IgnoredAny> = serde_json::from_str(json).map_err(unreadable)?;
        Ok(names.into_keys().map(|Name(name)| name))
    }

    pub fn to_json(&self) -> String {
        serde_json::to_string(&self.0).unwrap_or_default()
    }

    /// Adds further series.
    #[must_use]
    pub fn join(mut self, mut other: SharedLabels) -> Self {
        for (name, values) in &mut self.0 {
            let theirs = other.0.remove(name).unwrap_or_else(Values::absent);
            *values = std::mem::replace(values, Values::Unlisted).join(theirs);
        }
        self.0.extend(other.0.into_iter().map(|(name, values)| (name, values.join(Values::absent()))));
        self
    }

    /// Returns the labels of a group of this service, from those that the group has stored.
    #[must_use]
    pub fn of_group(&self, stored: SharedLabels) -> Self {
        let mut all = self.clone();
        all.0.extend(stored.0);
        all
    }

    /// Returns only some labels, also those that are absent.
    #[must_use]
    pub fn only(&self, names: &[String]) -> Self {
        let pair = |name: &String| (name.clone(), self.0.get(name).cloned().unwrap_or_else(Values::absent));
        SharedLabels(names.iter().map(pair).collect())
    }

    /// Keeps the labels that `is_kept` accepts, and forgets their lists of values.
    #[must_use]
    pub fn without_lists(&self, is_kept: impl Fn(&str) -> bool) -> Self {
        let unlisted = |values: &Values| if let Values::One(_) = values { values.clone() } else { Values::Unlisted };
        let kept = self.0.iter().filter(|(name, _)| is_kept(name));
        SharedLabels(kept.map(|(name, values)| (name.clone(), unlisted(values))).collect())
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// The value in all series. `None` if they differ.
    pub fn value(&self, name: &str) -> Option<&str> {
        if self.0.contains_key(name) { self.get(name) } else { Some("") }
    }

    /// Returns those of some labels that all series have with the same value.
    pub fn pairs(&self, names: &[String]) -> LabelList {
        let pair = |name: &String| Some((name.clone(), self.get(name).filter(|value| !value.is_empty())?.to_owned()));
        names.iter().filter_map(pair).collect()
    }

    /// Selects the series with the values of the labels that have only one.
    pub fn matchers(&self) -> impl Iterator<Item = Matcher> {
        self.names().filter_map(|name| Some(Matcher::equal(name, self.get(name)?)))
    }

    /// The values of a label in which the series differ. `None` if they do not, or have too many.
    pub fn list(&self, name: &str) -> Option<&BTreeSet<String>> {
        if let Values::Several(values) = self.0.get(name)? { Some(values) } else { None }
    }

    /// The marks that any of the series may have.
    pub fn marks(&self, finder: &mut MarkFinder) -> Marks {
        let mut marks = finder.marks_of(self);
        for narrowed in self.narrowed(&MARK_LABELS) {
            marks |= finder.marks_of(&narrowed);
        }
        if self.profilers().are_several() {
            marks.insert(Mark::TWO_PROFILERS);
        }
        marks
    }

    /// The kinds of profilers that the series may be of.
    pub fn profilers(&self) -> ProfilerKinds {
        let mut kinds = ProfilerKinds::default();
        for narrowed in self.narrowed(&PROFILER_LABELS) {
            kinds.insert(ProfilerKind::of(&narrowed));
        }
        if kinds == ProfilerKinds::default() {
            kinds.insert(ProfilerKind::of(self));
        }
        kinds
    }

    /// Returns a copy for each listed value of some labels, in which the label has only that value.
    fn narrowed(&self, names: &[&str]) -> Vec<SharedLabels> {
        let mut copies = Vec::new();
        for name in names {
            for value in self.list(name).into_iter().flatten() {
                let mut copy = self.clone();
                copy.0.insert((*name).to_owned(), Values::One(value.clone()));
                copies.push(copy);
            }
        }
        copies
    }

    /// Returns whether a selected series may have lost a label that a query uses.
    pub fn may_have_lost(&self, used: &UsedLabels<'_>) -> bool {
        let has = |name: &str| self.get(name).is_some_and(|value| !value.is_empty());
        let is_lost = |record: &str| used.are_lost(record, has, |matcher| self.match_one(matcher) != Some(false));
        match self.0.get(DROPPED_LABEL) {
            None => false,
            Some(Values::One(record)) => is_lost(record),
            Some(Values::Several(records)) => records.iter().any(|record| is_lost(record)),
            Some(Values::Unlisted) => is_lost(ANY_NAME),
        }
    }

    /// Returns whether all series match or none. `None` if that is unknown.
    pub fn matches(&self, selector: &Selector) -> Option<bool> {
        let mut is_known = true;
        for matcher in &selector.matchers {
            match self.match_one(matcher) {
                Some(false) => return Some(false),
                verdict => is_known &= verdict.is_some(),
            }
        }
        is_known.then_some(true)
    }

    /// The same for one matcher.
    pub fn match_one(&self, matcher: &Matcher) -> Option<bool> {
        // The type of a series can have further names if it comes from OpenTelemetry.
        if matcher.name == PROFILE_TYPE {
            return self.value(OTEL).and(self.value(PROFILE_TYPE)).map(|_| matcher.matches(self));
        }
        if let Some(value) = self.value(&matcher.name) {
            return Some(matcher.matches_value(value));
        }
        let mut verdicts = self.list(&matcher.name)?.iter().map(|value| matcher.matches_value(value));
        let first = verdicts.next()?;
        verdicts.all(|verdict| verdict == first).then_some(first)
    }
}

fn unreadable(error: serde_json::Error) -> Fault {
    Fault::corrupt("the labels in a summary cannot be read").caused_by(error)
}

impl LabelLookup for SharedLabels {
    fn get(&self, name: &str) -> Option<&str> {
        if let Values::One(value) = self.0.get(name)? { Some(value) } else { None }
    }
}

/// Reads the labels that its function accepts.
struct WantedLabels<'a>(&'a dyn Fn(&str) -> bool);

#[derive(PartialEq, Eq, PartialOrd, Ord, Deserialize)]
struct Name<'a>(#[serde(borrow)] Cow<'a, str>);

impl<'de> DeserializeSeed<'de> for WantedLabels<'_> {
    type Value = SharedLabels;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<SharedLabels, D::Error> {
        deserializer.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for WantedLabels<'_> {
    type Value = SharedLabels;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object of labels")
    }

    fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<SharedLabels, M::Error> {
        let mut labels = BTreeMap::new();
        while let Some(Name(name)) = map.next_key()? {
            if (self.0)(&name) {
                labels.insert(name.into_owned(), map.next_value()?);
            } else {
                map.next_value::<IgnoredAny>()?;
            }
        }
        Ok(SharedLabels(labels))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_pods(pods: impl IntoIterator<Item = String>) -> SharedLabels {
        let series = |pod: String| SharedLabels::of(&Labels::from_pairs([("team", "a".to_owned()), ("pod", pod)]));
        let all = pods.into_iter().map(series).reduce(SharedLabels::join).unwrap();
        SharedLabels::parse(&all.to_json()).unwrap()
    }

    fn verdict(labels: &SharedLabels, selector: &str) -> Option<bool> {
        labels.matches(&Selector::parse(selector).unwrap())
    }

    #[test]
    fn a_section_has_the_marks_of_any_of_its_series() {
        let guessed = SharedLabels::of(&Labels::from_pairs([("__assumed__", "duration")]));
        assert_eq!(
            guessed.join(SharedLabels::default()).marks(&mut MarkFinder::default()).clause(),
            " [Guessed duration]"
        );
    }

    #[test]
    fn a_section_knows_the_labels_that_any_of_its_series_has_lost() {
        let lost = SharedLabels::of(&Labels::from_pairs([("team", "a"), (DROPPED_LABEL, "customer")]));
        let labels = lost.join(of_pods(["p1".to_owned()]));
        let may_have_lost = |selector: &str| {
            let selector = Selector::parse(selector).unwrap();
            labels.may_have_lost(&UsedLabels::of(&selector, &[]).unwrap())
        };
        assert!(may_have_lost(r#"{customer="c", team="a"}"#));
        assert!(!may_have_lost(r#"{customer="c", team="b"}"#));
        assert!(!may_have_lost(r#"{pod="p1"}"#));
    }

    #[test]
    fn a_list_decides_if_all_its_values_match_or_none() {
        let labels = of_pods(["p1", "p\"2"].map(String::from));
        assert_eq!(verdict(&labels, r#"{pod=~"p.*", team="a", zone=""}"#), Some(true));
        assert_eq!(verdict(&labels, r#"{pod="p3"}"#), Some(false));
        assert_eq!(verdict(&labels, r#"{pod="p1"}"#), None);
        assert_eq!(verdict(&labels, r#"{pod="p1", team="b"}"#), Some(false));
    }

    #[test]
    fn a_series_without_the_label_has_the_empty_value() {
        let labels = SharedLabels::of(&Labels::from_pairs([("team", "a")])).join(of_pods(["p1".to_owned()]));
        assert_eq!(labels.to_json(), r#"{"pod":["","p1"],"team":"a"}"#);
    }

    #[test]
    fn too_many_values_are_unknown() {
        let labels = of_pods((0..1000).map(|pod| format!("pod-{pod:04}")));
        assert_eq!(labels.to_json(), r#"{"pod":null,"team":"a"}"#);
        assert_eq!(verdict(&labels, r#"{pod="other"}"#), None);
    }
}

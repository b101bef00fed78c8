//! Resolves the arguments that select profiles. Its errors name what is stored instead.

use std::collections::BTreeSet;

use flamestore_analysis::quantities::{WeightedTree, WeightedTreeRequest};
use flamestore_analysis::select::CheckedSelect;
use flamestore_flamegraph::quantity::Summary;
use flamestore_model::labels::names::{PROFILE_TYPE, SERVICE_NAME};
use flamestore_model::measure::{Gauge, gaps, instances};
use flamestore_model::short_types::{ChosenType, StoredTypes, UncountedServices};
use flamestore_model::time_text::{parse_parameter, rfc3339};
use flamestore_model::{
    AnyId, Fault, FrameFilter, FramePatterns, LabelSet, Matcher, ProfileType, Select, Selector, StackFilter, TypeWanted,
};

use crate::arguments::Arguments;
use crate::links::pair;
use crate::{Toolbox, names};

pub(crate) const HOUR_MS: i64 = 3_600_000;
/// The longest usual duration of a profile. A short range can lie within a profile that starts before it.
const MAX_PROFILE_MS: i64 = 300_000;
const MAX_LISTED_TYPES: usize = 12;

/// A time range whose end is excluded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Period {
    pub(crate) from_ms: i64,
    pub(crate) until_ms: i64,
}

impl Period {
    pub(crate) fn checked(from_ms: i64, until_ms: i64) -> Result<Period, Fault> {
        let period = Period { from_ms: from_ms.max(1), until_ms };
        if period.length_ms() <= 0 {
            return Err(Fault::invalid(format!("the range {period} is empty: its start must be before its end")));
        }
        Ok(period)
    }

    pub(crate) fn length_ms(self) -> i64 {
        self.until_ms - self.from_ms
    }

    /// Adds the range to the arguments of a later call, for which `now` would be another time.
    pub(crate) fn fixed_in(self, arguments: Arguments) -> Arguments {
        arguments.with("from", rfc3339(self.from_ms)).with("until", rfc3339(self.until_ms))
    }

    pub(crate) fn link_parameters(self) -> Vec<(String, String)> {
        vec![pair("from", self.from_ms), pair("until", self.until_ms)]
    }
}

impl std::fmt::Display for Period {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "from {} to {}", rfc3339(self.from_ms), rfc3339(self.until_ms))
    }
}

/// Profiles of one type that exist.
#[derive(Debug, Clone)]
pub(crate) struct Scope {
    pub(crate) wanted: CheckedSelect,
    /// The other types that the arguments mean.
    pub(crate) left_out: Vec<UncountedServices>,
    pub(crate) period: Period,
    pub(crate) id: Option<AnyId>,
    /// The arguments that select the same profiles in a later call.
    pub(crate) arguments: Arguments,
}

impl Scope {
    pub(crate) fn query(&self) -> String {
        format!("{}{}", self.wanted.profile_type, self.wanted.selector)
    }

    /// One request has an amount, and no rate.
    pub(crate) fn gauge(&self) -> Gauge {
        let profile_type = &self.wanted.profile_type;
        if self.id.is_some() { Gauge::of(profile_type, false) } else { Gauge::of_type(profile_type) }
    }

    /// Returns sentences about the selection, its cost, and the types that it lacks.
    pub(crate) fn notes(&self, summary: &Summary) -> Vec<String> {
        let (mean, each) = (self.gauge().show(summary.mean), self.gauge().show(summary.per_instance));
        let (count, gaps) = (instances(summary.instances), gaps(summary.coverage));
        let stacks = if self.wanted.stacks.wants_all() { "" } else { " of the selected stacks" };
        let total = match self.id {
            Some(id) => format!("{} in the {} {id}", self.gauge().show(summary.sum), id.kind()),
            None => format!("{mean} on average ({count} with {each} each){gaps}"),
        };
        let mut notes = vec![format!("Profiles: {} {}", self.query(), self.period), format!("Total{stacks}: {total}.")];
        notes.extend(self.left_out.iter().map(UncountedServices::not_shown));
        notes
    }

    pub(crate) fn link_parameters(&self) -> Vec<(String, String)> {
        let FramePatterns { include_regex, exclude_regex, .. } = self.wanted.stacks.frames.patterns();
        let mut parameters = [vec![pair("query", self.query())], self.period.link_parameters()].concat();
        parameters.extend(self.id.map(|id| pair(id.kind(), id)));
        parameters.extend(include_regex.iter().map(|pattern| pair("keep", format!("/{pattern}/"))));
        parameters.extend(exclude_regex.iter().map(|pattern| pair("hide", format!("/{pattern}/"))));
        parameters
    }
}

impl Toolbox {
    pub(crate) fn time(&self, arguments: &Arguments, name: &str) -> Result<Option<i64>, Fault> {
        let parse = |text| parse_parameter(name, text, self.now_ms.saturating_mul(1_000_000));
        Ok(arguments.get(name).map(parse).transpose()?.map(|nanos| nanos / 1_000_000))
    }

    /// Reads `from` and `until`.
    pub(crate) fn period(&self, arguments: &Arguments, default_length_ms: i64) -> Result<Period, Fault> {
        let until_ms = self.time(arguments, "until")?.unwrap_or(self.now_ms);
        let from_ms = self.time(arguments, "from")?.unwrap_or(until_ms - default_length_ms);
        Period::checked(from_ms, until_ms)
    }

    pub(crate) fn select(&self, selector: &Selector, period: Period) -> Result<Select, Fault> {
        let Some(mut range) = self.caller.limits.checked(period.from_ms, period.until_ms)? else {
            return Err(Fault::invalid(format!(
                "the range {period} is older than the server returns: use a later one"
            )));
        };
        range.from_nanos = range.from_nanos.saturating_sub(MAX_PROFILE_MS * 1_000_000);
        Ok(Select { selector: selector.clone(), ..Select::everything(range) })
    }

    pub(crate) fn version_labels(&self) -> Vec<String> {
        self.caller.limits.version_labels.clone()
    }

    /// Returns the combinations of the profile type and some other labels. There is at least one.
    pub(crate) async fn stored(
        &self,
        selector: &Selector,
        period: Period,
        mut labels: Vec<String>,
    ) -> Result<Vec<LabelSet>, Fault> {
        labels.push(PROFILE_TYPE.to_owned());
        let sets = self.caller.label_sets(self.select(selector, period)?, &labels).await?;
        if sets.is_empty() { Err(Fault::invalid(self.why_empty(selector, period).await?)) } else { Ok(sets) }
    }

    /// Finds the first condition that leaves no profile, and names the values that would.
    async fn why_empty(&self, selector: &Selector, period: Period) -> Result<String, Fault> {
        let mut met = Selector::default();
        for matcher in &selector.matchers {
            let select = self.select(&met, period)?;
            let values = self.caller.label_values(select.clone(), &matcher.name).await?;
            let (name, values) = (names::word(&matcher.name), values.iter().map(String::as_str).collect::<Vec<_>>());
            if values.iter().any(|value| matcher.matches_value(value))
                || (values.is_empty() && matcher.matches_value(""))
            {
                met.matchers.push(matcher.clone());
            } else if !values.is_empty() {
                let (near, value) = (names::suggestions(&matcher.value, &values), names::quoted(&matcher.value));
                return Ok(format!(
                    "no profile has {name}{}{value} {period} (set from for an earlier time); {near}",
                    matcher.op.as_str()
                ));
            } else if ["span_id", "trace_id", "profile_id"].contains(&&*matcher.name) {
                return Ok(format!("{name} is no label: use the parameter id of spans or top_functions"));
            } else if matcher.name != SERVICE_NAME {
                let labels = self.caller.label_names(select).await?;
                let near = names::suggestions(&matcher.name, &public_labels(&labels));
                return Ok(format!("no profile has the label {name} {period}; {near}"));
            }
        }
        Ok(format!("there are no such profiles {period}: set an earlier from, or check the tenant"))
    }

    pub(crate) async fn scope(&self, arguments: &Arguments, period: Period) -> Result<Scope, Fault> {
        let (mut selector, labels) = (selector(arguments)?, self.version_labels());
        let version = arguments.get("version");
        let mut read = version.map(|_| labels.clone()).unwrap_or_default();
        read.push(SERVICE_NAME.to_owned());
        let mut sets = self.stored(&selector, period, read).await?;
        if let Some(version) = version {
            let Some(label) = labels.iter().find(|label| values(&sets, label).contains(version)) else {
                let known: Vec<&str> = labels.iter().flat_map(|label| values(&sets, label)).collect();
                let advice = match known[..] {
                    [] => format!("they have none of the labels {}", labels.join(", ")),
                    _ => names::suggestions(version, &known),
                };
                let version = names::quoted(version);
                return Err(Fault::invalid(format!("no profile has the version {version} {period}; {advice}")));
            };
            sets.retain(|set| value(set, label) == Some(version));
            selector.matchers.push(Matcher::equal(label.as_str(), version));
        }
        let ChosenType { profile_type, left_out } = choose_type(arguments, &sets)?;
        let wanted = CheckedSelect::new(profile_type, selector);
        let mut wanted = CheckedSelect { stacks: stack_filter(arguments)?, ..wanted };
        let id = arguments.get("id").map(AnyId::readings).transpose()?.map(|readings| readings[0]);
        id.into_iter().for_each(|id| wanted.add_id(id));
        let kept = arguments.only(&["service", "profile_type", "version", "labels", "stacks_with", "stacks_without"]);
        Ok(Scope { wanted, left_out, period, id, arguments: period.fixed_in(kept) })
    }

    /// Merges the stacks of a scope. The tree is not empty.
    pub(crate) async fn stacks(&self, scope: &Scope) -> Result<WeightedTree, Fault> {
        let Period { from_ms, until_ms } = scope.period;
        let range = self.caller.limits.checked(from_ms, until_ms)?;
        let mut stacks = self.caller.run(WeightedTreeRequest { wanted: scope.wanted.clone(), range }).await?;
        if stacks.tree.total() == 0 {
            let advice = if scope.id.is_some() {
                "call spans with this id"
            } else if scope.wanted.stacks.wants_all() {
                "set an earlier from"
            } else {
                "change stacks_with or stacks_without"
            };
            return Err(Fault::invalid(format!("there are no such stacks {}: {advice}", scope.period)));
        }
        if scope.id.is_some() {
            stacks.quantity.scale = stacks.quantity.summary.sum / stacks.tree.total() as f64;
        }
        Ok(stacks)
    }
}

/// Reads `service` and `labels`. The braces of `labels` are optional.
pub(crate) fn selector(arguments: &Arguments) -> Result<Selector, Fault> {
    let text = arguments.get("labels").unwrap_or_default().trim();
    let text = if text.ends_with('}') { text.to_owned() } else { format!("{{{text}}}") };
    let labels = Selector::parse(&text).map_err(|fault| fault.at("labels"))?;
    let service = arguments.get("service").map(|service| Matcher::equal(SERVICE_NAME, service));
    Ok(Selector { matchers: service.into_iter().chain(labels.matchers).collect() })
}

pub(crate) fn value<'a>(set: &'a LabelSet, name: &str) -> Option<&'a str> {
    set.iter().find(|label| &*label.name == name).map(|label| &*label.value)
}

pub(crate) fn values<'a>(sets: &'a [LabelSet], name: &str) -> BTreeSet<&'a str> {
    sets.iter().filter_map(|set| value(set, name)).collect()
}

pub(crate) fn public_labels(names: &[String]) -> Vec<&str> {
    names.iter().map(String::as_str).filter(|name| !name.starts_with("__")).collect()
}

pub(crate) fn profile_types(sets: &[LabelSet]) -> Vec<ProfileType> {
    values(sets, PROFILE_TYPE).into_iter().filter_map(|id| ProfileType::parse(id).ok()).collect()
}

/// Finds the stored type for a full id or a word. The default is CPU or wall time. If there is none, or if several
/// types have the word as their sample type, it is the first one.
pub(crate) fn choose_type(arguments: &Arguments, sets: &[LabelSet]) -> Result<ChosenType, Fault> {
    let asked = arguments.get("profile_type");
    let stored = StoredTypes::of(sets);
    let all = stored.all();
    let chosen = TypeWanted::parse(asked).and_then(|wanted| wanted.choose(&stored));
    let first = all.iter().find(|one| asked.is_none_or(|word| one.sample_type == word));
    let first = first.map(|first| ChosenType { profile_type: first.clone(), left_out: Vec::new() });
    chosen.ok().filter(|chosen| all.contains(&chosen.profile_type)).or(first).ok_or_else(|| {
        let known = names::list(values(sets, PROFILE_TYPE), MAX_LISTED_TYPES);
        Fault::invalid(format!("no profile has the type {}: use {known}", names::quoted(asked.unwrap_or_default())))
    })
}

/// A pasted name is often an invalid expression, or one that does not match the name. So it is also searched literally.
fn stack_filter(arguments: &Arguments) -> Result<StackFilter, Fault> {
    let pattern = |text: &str| {
        let literal = regex::escape(text);
        let alone = FramePatterns { include_regex: vec![text.to_owned()], ..FramePatterns::default() };
        if literal != text && FrameFilter::new(alone).is_ok() { format!("{literal}|{text}") } else { literal }
    };
    let [include_regex, exclude_regex] =
        ["stacks_with", "stacks_without"].map(|name| arguments.get(name).map(pattern).into_iter().collect());
    let frames = FrameFilter::new(FramePatterns { include_regex, exclude_regex, ..FramePatterns::default() })?;
    Ok(StackFilter { call_site: Vec::new(), frames })
}

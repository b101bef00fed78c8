//! Resolves the arguments that select profiles. Its errors name what is stored instead.

use std::collections::BTreeSet;

use flamestore_analysis::quantities::{WeightedTree, WeightedTreeRequest};
use flamestore_analysis::select::CheckedSelect;
use flamestore_flamegraph::quantity::{Summary, reach_range};
use flamestore_model::frame::may_be_label;
use flamestore_model::labels::names::{IDS, PROFILE_TYPE, SERVICE_NAME};
use flamestore_model::meaning::most_useful;
use flamestore_model::measure::{Gauge, estimate, gaps, instances, is_estimate};
use flamestore_model::senders::USUAL_DURATION_MS;
use flamestore_model::short_types::{ChosenType, StoredTypes, UncountedServices};
use flamestore_model::time_text::parse_parameter;
use flamestore_model::{
    AnyId, Fault, FrameFilter, FramePatterns, LabelSet, Matcher, MillisRange, Missing, ProfileType, Select, Selector,
    StackFilter, TimeRange, TypeWanted, value_of,
};

use crate::arguments::Arguments;
use crate::links::{pair, period_parameters};
use crate::{Toolbox, names};

const MAX_LISTED_TYPES: usize = 12;

pub(crate) fn checked_period(from_ms: i64, until_ms: i64) -> Result<MillisRange, Fault> {
    let period = MillisRange { from_ms: from_ms.max(1), until_ms };
    if period.length_ms() <= 0 {
        return Err(Fault::invalid(format!("the range from {period} is empty: its start must be before its end")));
    }
    Ok(period)
}

/// Profiles of one type that exist.
#[derive(Debug, Clone)]
pub(crate) struct Scope {
    pub(crate) wanted: CheckedSelect,
    /// The other types that the arguments mean.
    pub(crate) left_out: Vec<UncountedServices>,
    pub(crate) period: MillisRange,
    pub(crate) id: Option<AnyId>,
    /// The arguments that select the same profiles in a later call.
    pub(crate) arguments: Arguments,
}

impl Scope {
    pub(crate) fn query(&self) -> String {
        format!("{}{}", self.type_name(), self.wanted.selector)
    }

    /// The short type if several types are added up, and otherwise the id of the type.
    pub(crate) fn type_name(&self) -> String {
        let CheckedSelect { profile_type, type_parts, .. } = &self.wanted;
        let word = TypeWanted::parse(self.arguments.get("profile_type")).ok().and_then(|wanted| wanted.word());
        word.filter(|_| !type_parts.is_empty()).map_or_else(|| profile_type.to_string(), str::to_owned)
    }

    pub(crate) fn gauge(&self) -> Gauge {
        Gauge::of_type(&self.wanted.profile_type)
    }

    /// Formats a share of a selection. One request and a short run have an amount, and no rate.
    pub(crate) fn show(&self, summary: &Summary, share: f64) -> String {
        let amounts = Gauge::of(&self.wanted.profile_type, false);
        match self.id {
            Some(_) => amounts.show(share * summary.sum),
            None if summary.is_short_run => amounts.show(share * summary.amount),
            None => self.gauge().show(share * summary.mean),
        }
    }

    /// Formats the row of a list, whose rows add up. An estimate has a tilde.
    pub(crate) fn show_in_list(&self, summary: &Summary) -> String {
        let shown =
            if summary.is_short_run { self.show(summary, 1.0) } else { self.gauge().show(summary.range_mean()) };
        if is_estimate(summary.measured_share()) { format!("~{shown}") } else { shown }
    }

    /// Returns sentences about the selection, its cost, and the types that it lacks.
    pub(crate) fn notes(&self, summary: &Summary) -> Vec<String> {
        let whole = self.show(summary, 1.0);
        let each = self.gauge().show(summary.per_instance);
        let count = instances(summary.instances);
        let gaps = gaps(summary.coverage);
        let estimate = estimate(summary.measured_share(), || self.show(summary, summary.measured_share()));
        let stacks = if self.wanted.stacks.wants_all() { "" } else { " of the selected stacks" };
        let total = match self.id {
            Some(id) => format!("{whole} in the {} {id}", id.kind()),
            None if summary.is_short_run => format!("{whole} in one short run{estimate}"),
            None => format!("{whole} on average ({count} with {each} each){estimate}{gaps}"),
        };
        let mut notes =
            vec![format!("Profiles: {} from {}", self.query(), self.period), format!("Total{stacks}: {total}.")];
        notes.extend(self.left_out.iter().map(UncountedServices::note));
        notes.extend(summary.marks.notes());
        notes
    }

    pub(crate) fn link_parameters(&self) -> Vec<(String, String)> {
        let FramePatterns { include, exclude, include_regex, exclude_regex, .. } = self.wanted.stacks.frames.patterns();
        let mut parameters = [vec![pair("query", self.query())], period_parameters(self.period)].concat();
        parameters.extend(self.id.map(|id| pair(id.kind(), id)));
        parameters.extend(include.iter().map(|name| pair("keep", name)));
        parameters.extend(exclude.iter().map(|name| pair("hide", name)));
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
    pub(crate) fn period(&self, arguments: &Arguments, default_length_ms: i64) -> Result<MillisRange, Fault> {
        let until_ms = self.time(arguments, "until")?.unwrap_or(self.now_ms);
        let from_ms = self.time(arguments, "from")?.unwrap_or(until_ms - default_length_ms);
        checked_period(from_ms, until_ms)
    }

    pub(crate) fn select(&self, selector: &Selector, period: MillisRange) -> Result<Select, Fault> {
        let Some(range) = self.caller.limits.checked(period.from_ms, period.until_ms)? else {
            return Err(Fault::invalid(format!(
                "the range from {period} is older than the server returns: use a later one"
            )));
        };
        Ok(Select { selector: selector.clone(), ..Select::everything(range.widened(USUAL_DURATION_MS)) })
    }

    pub(crate) fn version_labels(&self) -> Vec<String> {
        self.caller.limits.version_labels.clone()
    }

    /// Returns the combinations of the profile type and some other labels. There is at least one.
    pub(crate) async fn stored(
        &self,
        selector: &Selector,
        period: MillisRange,
        mut labels: Vec<String>,
    ) -> Result<Vec<LabelSet>, Fault> {
        labels.push(PROFILE_TYPE.to_owned());
        let sets = self.caller.label_sets(self.select(selector, period)?, &labels).await?;
        if sets.is_empty() { Err(Fault::invalid(self.why_empty(selector, period).await?)) } else { Ok(sets) }
    }

    /// Finds the first condition that leaves no profile, and names the values that would.
    async fn why_empty(&self, selector: &Selector, period: MillisRange) -> Result<String, Fault> {
        let mut met = Selector::default();
        for matcher in &selector.matchers {
            let select = self.select(&met, period)?;
            let values = self.caller.label_values(select.clone(), &matcher.name).await?;
            let name = names::word(&matcher.name);
            let values = values.iter().map(String::as_str).collect::<Vec<_>>();
            if values.iter().any(|value| matcher.matches_value(value))
                || (values.is_empty() && matcher.matches_value(""))
            {
                met.matchers.push(matcher.clone());
            } else if !values.is_empty() {
                let near = names::suggestions(&matcher.value, &values);
                let value = names::quoted(&matcher.value);
                return Ok(format!(
                    "no profile has {name}{}{value} from {period} (set from for an earlier time); {near}",
                    matcher.op.as_str()
                ));
            } else if matcher.name != SERVICE_NAME && !IDS.contains(&&*matcher.name) {
                let labels = self.caller.label_names(select).await?;
                let near = names::suggestions(&matcher.name, &public_labels(&labels));
                return Ok(format!("no profile has the label {name} from {period}; {near}"));
            }
        }
        Ok(format!("there are no such profiles from {period}: set an earlier from, or check the tenant"))
    }

    pub(crate) async fn scope(&self, arguments: &Arguments, period: MillisRange) -> Result<Scope, Fault> {
        let mut selector = selector(arguments)?;
        let labels = self.version_labels();
        let version = arguments.get("version");
        let mut read = version.map(|_| labels.clone()).unwrap_or_default();
        read.push(SERVICE_NAME.to_owned());
        let id = arguments.get("id").map(AnyId::readings).transpose()?.map(|readings| readings[0]);
        let mut sets = match self.stored(&selector, period, read.clone()).await {
            // A span can be in a long profile whose time is outside of the period.
            Err(fault) if id.is_some() => {
                let reach = reach_range(TimeRange::from_millis(period.from_ms, period.until_ms));
                let reach = MillisRange { from_ms: reach.from_nanos / 1_000_000, until_ms: reach.to_nanos / 1_000_000 };
                self.stored(&selector, reach, read).await.map_err(|_| fault)?
            }
            found => found?,
        };
        if let Some(version) = version {
            let Some(label) = labels.iter().find(|label| values(&sets, label).contains(version)) else {
                let known: Vec<&str> = labels.iter().flat_map(|label| values(&sets, label)).collect();
                let advice = match known[..] {
                    [] => format!("they have none of the labels {}", labels.join(", ")),
                    _ => names::suggestions(version, &known),
                };
                let version = names::quoted(version);
                return Err(Fault::invalid(format!("no profile has the version {version} from {period}; {advice}")));
            };
            sets.retain(|set| value_of(set, label) == Some(version));
            selector.matchers.push(Matcher::equal(label.as_str(), version));
        }
        let (wanted, left_out) = self.select_types(arguments, &sets, selector, period).await?;
        let mut wanted = CheckedSelect { stacks: stack_filter(arguments)?, ..wanted };
        id.into_iter().for_each(|id| wanted.add_id(id));
        let kept = arguments.only(&["service", "profile_type", "version", "labels", "stacks_with", "stacks_without"]);
        Ok(Scope { wanted, left_out, period, id, arguments: kept.with_period(period) })
    }

    /// Selects the types that `profile_type` means. Also returns those that cannot be added.
    pub(crate) async fn select_types(
        &self,
        arguments: &Arguments,
        sets: &[LabelSet],
        selector: Selector,
        period: MillisRange,
    ) -> Result<(CheckedSelect, Vec<UncountedServices>), Fault> {
        let chosen = choose_type(arguments, sets)?;
        let wanted = TypeWanted::parse(arguments.get("profile_type"))?;
        let range = self.caller.limits.checked(period.from_ms, period.until_ms)?;
        let ChosenType { profile_type, parts, left_out } =
            self.caller.with_further_types(chosen, &wanted, &selector, range).await?;
        Ok((CheckedSelect { type_parts: parts, ..CheckedSelect::new(profile_type, selector) }, left_out))
    }

    /// Merges the stacks of a scope. The tree is not empty.
    pub(crate) async fn stacks(&self, scope: &Scope) -> Result<WeightedTree, Fault> {
        let MillisRange { from_ms, until_ms } = scope.period;
        let range = self.caller.limits.checked(from_ms, until_ms)?;
        let stacks = self.caller.run(WeightedTreeRequest { wanted: scope.wanted.clone(), range }).await?;
        if stacks.tree.total() == 0 {
            let advice = if scope.id.is_some() {
                "call spans with this id"
            } else if self.caller.report.completeness().lacks(&Missing::ExpiredProfiles) {
                "the profiles of this time have expired, so set a later from"
            } else if scope.wanted.stacks.wants_all() {
                "set an earlier from"
            } else {
                "change stacks_with or stacks_without"
            };
            return Err(Fault::invalid(format!("there are no such stacks from {}: {advice}", scope.period)));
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

pub(crate) fn values<'a>(sets: &'a [LabelSet], name: &str) -> BTreeSet<&'a str> {
    sets.iter().filter_map(|set| value_of(set, name)).collect()
}

pub(crate) fn public_labels(names: &[String]) -> Vec<&str> {
    names.iter().map(String::as_str).filter(|name| !name.starts_with("__")).collect()
}

pub(crate) fn profile_types(sets: &[LabelSet]) -> Vec<ProfileType> {
    values(sets, PROFILE_TYPE).into_iter().filter_map(|id| ProfileType::parse(id).ok()).collect()
}

/// Finds the stored type for a full id or a word. The default is CPU or wall time. If there is none, or if several
/// types have the word as their sample type, it is the most useful one.
fn choose_type(arguments: &Arguments, sets: &[LabelSet]) -> Result<ChosenType, Fault> {
    let asked = arguments.get("profile_type");
    let stored = StoredTypes::of(sets);
    let all = stored.all();
    let chosen = TypeWanted::parse(asked).and_then(|wanted| wanted.choose(&stored));
    let first = most_useful(all.iter().filter(|one| asked.is_none_or(|word| one.sample_type == word)));
    let first = first.map(|first| ChosenType::only(first.clone()));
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
    let mut patterns = FramePatterns::default();
    let FramePatterns { include, exclude, include_regex, exclude_regex, .. } = &mut patterns;
    for (argument, names, expressions) in
        [("stacks_with", include, include_regex), ("stacks_without", exclude, exclude_regex)]
    {
        match arguments.get(argument) {
            // Expressions do not see the file of a label.
            Some(label) if may_be_label(label) => names.push(label.to_owned()),
            text => expressions.extend(text.map(pattern)),
        }
    }
    let frames = FrameFilter::new(patterns)?;
    Ok(StackFilter { call_site: Vec::new(), frames })
}

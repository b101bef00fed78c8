//! The size and the sentence of a finding. Every page, command and alert repeats them.

use chrono::DateTime;
use flamestore_model::ProfileType;
use flamestore_model::meaning::table::{ALLOCATED_BYTES, GOROUTINES, WALL_TIME};
use flamestore_model::measure::{Measure, number};

use super::size::MAX_FACTOR;
use super::{ALL_FUNCTIONS, BYTES, CORES, Regression, RegressionKind, RuntimeEffect, Size, Topic, Waiting};
use crate::costs::amount;
use crate::traffic::{HOW_TO_COUNT, HOW_TO_COUNT_ENDPOINTS, TrafficChange};

const INFERRED: &str = "Own code was inferred from the packages. If this is a library, list yours in limits.own_code.";

impl Regression {
    /// Sets the topic, the size and all texts. `change` is the part that the cause adds to the cost of an affected instance, at
    /// equal load. `waste` is the title of the rule of advice that matches. The remedy of such a rule stays.
    pub fn put_into_words(&mut self, change: f64, waste: Option<&str>) {
        let topic = self.find_topic();
        self.topic = Some(topic);
        let (text, parts) = self.size_in_words(change, self.resource(topic)).map(|it| (it.size, it.parts)).unzip();
        self.size = Some(self.find_size(topic, change, text));
        self.parts = parts;
        self.cause = Some(self.with_library(topic, self.find_cause(topic, waste)));
        self.remedy = self.remedy.take().or_else(|| self.usual_remedy(topic).map(str::to_owned));
        if self.may_be_more_calls() {
            self.add_to_remedy(if self.requests.is_some() { HOW_TO_COUNT_ENDPOINTS } else { HOW_TO_COUNT });
        }
        if self.is_own_code_inferred {
            self.add_to_remedy(INFERRED);
        }
        self.renew_sentence();
    }

    fn add_to_remedy(&mut self, sentence: &str) {
        self.remedy = Some(self.remedy.take().map_or(sentence.to_owned(), |remedy| format!("{remedy} {sentence}")));
    }

    /// With counts and span names, a busier endpoint would be no finding.
    fn may_be_more_calls(&self) -> bool {
        self.has_grown_as_whole && self.requests.as_ref().is_none_or(|requests| !requests.knows_endpoints)
    }

    fn with_library(&self, topic: Topic, cause: String) -> String {
        match (&self.library, topic) {
            (None, _) => cause,
            (Some(library), Topic::Slower) => format!("the extra time is in {library}, where {cause}"),
            (Some(library), _) => format!("{cause}, within {library}"),
        }
    }

    /// Writes the headline and the summary again, as after the end of a finding. One without a size keeps its summary.
    pub fn renew_sentence(&mut self) {
        let (Some(size), Some(cause)) = (&self.size, self.cause_and_line()) else { return };
        let headline = self.find_headline(size);
        let parts =
            String::from_iter(self.request_lines().into_iter().chain(self.parts.clone()).map(|part| part + "; "));
        self.summary = format!("{headline}: {cause}{} ({parts}{})", self.confinement(), self.cost_and_time());
        self.summary.extend(self.changed.iter().map(|changed| format!(". Changed: {changed}")));
        self.headline = Some(headline);
    }

    /// Sets `traffic` for a response. It is not stored, so a finding of an earlier version gets it too.
    pub fn add_traffic(&mut self) {
        self.traffic = self.requests.as_ref().map_or(Vec::new(), TrafficChange::in_words);
    }

    fn request_lines(&self) -> Vec<String> {
        self.requests.as_ref().map_or(Vec::new(), |requests| requests.lines(str::to_owned))
    }

    /// Returns the cause, followed by the name of its file and the line.
    pub fn cause_and_line(&self) -> Option<String> {
        let cause = self.cause.as_ref()?;
        Some(self.source.as_ref().map_or_else(|| cause.clone(), |source| format!("{cause}, at {source}")))
    }

    fn has_type(&self, is_wanted: impl Fn(&ProfileType) -> bool) -> bool {
        ProfileType::parse(&self.profile_type).is_ok_and(|profile_type| is_wanted(&profile_type))
    }

    fn find_topic(&self) -> Topic {
        match self.waiting {
            _ if self.kind == RegressionKind::Growth => Topic::Leak,
            Some(_) if self.is_about_lock() => Topic::Lock,
            Some(_) => Topic::Waiting,
            None if self.has_type(|it| ALLOCATED_BYTES.includes(it)) => Topic::Allocations,
            None => Topic::Slower,
        }
    }

    /// `measured` is the text of a measured change.
    fn find_size(&self, topic: Topic, change: f64, measured: Option<String>) -> Size {
        if let Some(growth) = self.growth_per_hour {
            return Size { text: format!("grows by {} an hour", self.amount(growth)), change: None };
        }
        let Some(Waiting { before, after }) = self.waiting else {
            return Size { text: measured.unwrap_or_else(|| self.more_amount(topic)), change: Some(change) };
        };
        let object = if topic == Topic::Lock { " for a lock" } else { "" };
        if after < MAX_FACTOR * before {
            let factor = after / before;
            Size { text: format!("waits {factor:.0} times as long{object}"), change: Some(factor - 1.0) }
        } else {
            Size { text: format!("waits {}{object}", more_waiting(after - before)), change: None }
        }
    }

    fn more_amount(&self, topic: Topic) -> String {
        let of_instance = self.cost / f64::from(self.instances.affected.max(1));
        format!("{} more {}", self.amount(of_instance), self.resource(topic))
    }

    /// Returns the sentence that says why a cause is only a notice.
    pub fn notice_sentence(&self) -> Option<String> {
        self.notice_reason.as_ref().map(|reason| format!("This is a notice, because {reason}."))
    }

    fn resource(&self, topic: Topic) -> &str {
        match topic {
            Topic::Allocations => "allocated memory",
            _ if self.cost_unit == CORES => "CPU",
            _ if self.has_type(|it| WALL_TIME.includes(it)) => "wall time",
            _ => self.sample_type(),
        }
    }

    fn sample_type(&self) -> &str {
        self.profile_type.split(':').nth(1).unwrap_or_default()
    }

    /// Formats a value in the unit of the cost. A count gets the name of its objects.
    pub(crate) fn amount(&self, value: f64) -> String {
        if self.cost_unit != "count" {
            return amount(value, &self.cost_unit);
        }
        let objects = match self.sample_type() {
            _ if self.has_type(|it| GOROUTINES.includes(it)) => "goroutines",
            "thread" => "threads",
            other => other,
        };
        format!("{} {objects}", if value < 10.0 { number(value) } else { format!("{value:.0}") })
    }

    fn find_cause(&self, topic: Topic, waste: Option<&str>) -> String {
        let place = self.place();
        let function = &self.function;
        if function == ALL_FUNCTIONS {
            let words = match &self.requests {
                Some(requests) if requests.regression().is_some() => {
                    "requests cost more at equal traffic, and no function stands out"
                }
                _ if self.is_spread() => {
                    "many functions are slower than in the instances beside it, and none stands out"
                }
                Some(_) => "its requests cost more than those of the instances beside it",
                None => "all functions are slower than in the instances beside it, or it has more load",
            };
            return words.to_owned();
        }
        if let Some(work) = self.runtime_work {
            return match self.allocations {
                Some(_) => format!("{place} allocates more{}, which causes {}", self.callee(), work.words()),
                None => format!("the runtime spends the extra time on {}, in {function}", work.words()),
            };
        }
        if self.may_be_more_calls() {
            return format!("{place} has more calls, or slower ones");
        }
        if let Some(title) = waste {
            let mut letters = title.chars();
            let first: String = letters.next().into_iter().flat_map(char::to_lowercase).collect();
            return format!("{place} {first}{}{}", letters.as_str(), self.callee());
        }
        let callee = self.callee();
        match topic {
            Topic::Slower if callee.is_empty() => format!("{place} does more work"),
            Topic::Slower => format!("{place} spends the extra time{callee}"),
            Topic::Leak if self.cost_unit != BYTES => format!("they stay in {place}"),
            Topic::Leak | Topic::Allocations => format!("{place} allocates it{callee}"),
            // Go's profile of mutexes has the stack that has made others wait.
            Topic::Lock if callee.contains("Unlock") => format!("{place} holds the lock while others wait"),
            Topic::Lock | Topic::Waiting => format!("{place} waits{callee}"),
        }
    }

    fn usual_remedy(&self, topic: Topic) -> Option<&'static str> {
        Some(match topic {
            _ if self.is_spread() => {
                "Compare the versions for the functions that have grown, and look for a library that they share."
            }
            _ if self.requests.as_ref().and_then(TrafficChange::regression).is_some() => {
                "Look for a change that affects all code: the flags of the build, the runtime, the machines, or the size of the requests."
            }
            Topic::Slower if self.may_be_more_calls() => return None,
            Topic::Slower if self.runtime_work.is_some() || self.callee().is_empty() => return None,
            Topic::Slower => "Check whether this call runs more often than before, as in a loop, or with more data.",
            Topic::Leak if self.cost_unit == BYTES => {
                "Find what still refers to these objects. Release them, or limit their number."
            }
            Topic::Leak => "Find what they wait for. Make them end, for example with a timeout or a cancellation.",
            Topic::Lock => "Hold the lock for a shorter time, and do slow work outside of it.",
            Topic::Waiting => "Check the service, the pool or the other resource for which this call waits.",
            Topic::Allocations => "Reuse these objects, or create fewer of them.",
        })
    }

    /// Returns the library code below the place, such as ` in xml.Encode`. It can be empty.
    fn callee(&self) -> String {
        let function = &self.function;
        match (&self.caller, self.call.as_ref().filter(|call| *call != function)) {
            (Some(_), Some(call)) => format!(" in {function}, through {call}"),
            (Some(_), None) => format!(" in {function}"),
            (None, Some(call)) => format!(" in {call}"),
            (None, None) => String::new(),
        }
    }

    fn find_headline(&self, size: &Size) -> String {
        let mut headline = self.service.clone();
        if let Some(workload) = self.distinct_workload() {
            headline += &format!(" (workload {workload})");
        }
        if let Some(container) = self.container.as_ref().filter(|name| !name.is_empty()) {
            headline += &format!(" (container {container})");
        }
        headline += &self.deployment.suffix();
        let has_ended = self.ended_ms.is_some();
        let (present, past) = match self.find_topic() {
            Topic::Leak => ("grows ", "grew "),
            Topic::Lock | Topic::Waiting => ("waits ", "waited "),
            Topic::Slower | Topic::Allocations => ("needs ", "needed "),
        };
        headline += &format!(" {}{}", if has_ended { past } else { present }, size.text.trim_start_matches(present));
        if self.growth_per_hour.is_some() && self.instances.affected > 1 {
            headline += " per instance";
        }
        if let Some(version) = &self.version {
            headline += if has_ended { " with" } else { " since" };
            // A bare number would read like a time.
            if version.bytes().all(|byte| byte.is_ascii_digit()) {
                headline += " version";
            }
            headline += &format!(" {version}");
        }
        if self.is_restart {
            headline += if has_ended { " after a restart" } else { " since a restart" };
        }
        if self.is_gradual {
            headline += " after a slow rise";
        }
        if self.instances.affected < self.instances.total {
            headline += &format!(", in {} of {} instances", self.instances.affected, self.instances.total);
        }
        headline
    }

    fn confinement(&self) -> String {
        let endpoint = self.endpoint.iter().map(|name| format!(", only in {name}"));
        let label = self.label.iter().map(|label| format!(", only for {}={}", label.name, label.value));
        let instances = (!self.instance_names.is_empty()).then(|| format!(", on {}", self.instance_names.join(", ")));
        endpoint.chain(label).chain(instances).collect()
    }

    fn cost_and_time(&self) -> String {
        let mut text = match self.waiting {
            Some(_) if self.cost >= 1.0 => format!("{} more waiting threads in all", number(self.cost)),
            Some(_) => format!("{} in all", more_waiting(self.cost)),
            None => format!("{} more in all", self.amount(self.cost)),
        };
        for RuntimeEffect { work, cost } in &self.effects {
            text += &format!(", and {} for {}", self.amount(*cost), work.words());
        }
        match self.ended_ms {
            Some(ended_ms) => format!("{text}, from {} to {} UTC", time(self.since_ms), time(ended_ms)),
            None => format!("{text}, since {} UTC", time(self.since_ms)),
        }
    }
}

/// Formats a mean number of further waiting threads. Less than one is given as the time that it waits in a minute.
fn more_waiting(threads: f64) -> String {
    if threads < 1.0 {
        return format!("{} more a minute", Measure::Time(1.0).show_mean(threads * 60.0));
    }
    format!("with {} more threads", number(threads))
}

fn time(ms: i64) -> String {
    DateTime::from_timestamp_millis(ms).unwrap_or_default().format("%Y-%m-%d %H:%M").to_string()
}

#[cfg(test)]
mod tests {
    use flamestore_model::frame::RuntimeWork;

    use super::*;
    use crate::regressions::{ConfiningLabel, InstanceCount, MeasuredChange, SourcePosition};

    fn slower() -> Regression {
        Regression {
            service: "checkout".into(),
            profile_type: "process_cpu:cpu:nanoseconds:cpu:nanoseconds".into(),
            function: "xml.Encode".into(),
            caller: Some("main.save".into()),
            version: Some("1.8.2".into()),
            since_ms: 1_795_010_700_000,
            cost: 3.2,
            measured: Some(MeasuredChange::new(0.093, 0.093, 0.0, 0.0)),
            cost_unit: CORES.into(),
            instances: InstanceCount { affected: 40, total: 40 },
            ..Regression::default()
        }
    }

    fn in_words(mut regression: Regression, waste: Option<&str>) -> Regression {
        regression.put_into_words(0.093, waste);
        regression
    }

    #[test]
    fn a_sentence_has_one_size_the_cause_the_line_and_the_labels() {
        let found = Regression {
            source: Some(SourcePosition { file: "/app/store/save.go".into(), line: 50 }),
            endpoint: Some("/cart".into()),
            label: Some(ConfiningLabel { name: "tenant".into(), value: "acme".into() }),
            effects: vec![RuntimeEffect { work: RuntimeWork::GarbageCollection, cost: 0.5 }],
            ..slower()
        };
        assert_eq!(
            in_words(found, None).summary,
            "checkout needs 9.3 % more CPU since 1.8.2: main.save spends the extra time in xml.Encode, at save.go:50, \
             only in /cart, only for tenant=acme (+9.3 % in main.save; 3.20 cores more in all, and 0.500 cores for garbage collection, \
             since 2026-11-18 14:05 UTC)"
        );
    }

    #[test]
    fn a_baseline_near_zero_gives_an_amount_instead_of_a_percentage() {
        let mut found = Regression { measured: Some(MeasuredChange::new(4000.0, 4000.0, 0.0, 0.0)), ..slower() };
        found.put_into_words(4000.0, None);
        assert_eq!(
            (found.size, found.parts),
            (Some(Size { text: "0.0800 cores more CPU".into(), change: Some(4000.0) }), None)
        );
    }

    #[test]
    fn an_ended_finding_is_in_the_past_and_one_of_an_earlier_version_keeps_its_summary() {
        let mut found = in_words(Regression { instances: InstanceCount { affected: 1, total: 6 }, ..slower() }, None);
        found.ended_ms = Some(1_795_014_300_000);
        found.renew_sentence();
        assert_eq!(found.headline.unwrap(), "checkout needed 9.3 % more CPU with 1.8.2, in 1 of 6 instances");
        assert!(found.summary.ends_with("from 2026-11-18 14:05 to 2026-11-18 15:05 UTC)"), "{}", found.summary);

        let mut stored = Regression { summary: "old words".into(), ..slower() };
        stored.renew_sentence();
        assert_eq!(stored.summary, "old words");
    }

    #[test]
    fn the_rate_of_a_leak_in_several_instances_is_that_of_one() {
        let headline = |count| {
            let leak = Regression {
                kind: RegressionKind::Growth,
                growth_per_hour: Some(320.0 * 1_048_576.0),
                cost_unit: BYTES.into(),
                version: None,
                instances: InstanceCount { affected: count, total: count },
                ..slower()
            };
            in_words(leak, None).headline.unwrap()
        };
        assert_eq!(headline(1), "checkout grows by 320 MiB an hour");
        assert_eq!(headline(2), "checkout grows by 320 MiB an hour per instance");
    }

    #[test]
    fn each_measure_has_a_size_in_units_that_people_say() {
        let size = |profile_type: &str, unit: &str, regression: Regression| {
            let found = Regression { profile_type: profile_type.into(), cost_unit: unit.into(), ..regression };
            let found = in_words(found, None);
            (found.topic.unwrap(), found.size.unwrap().text)
        };
        let leak = |growth| Regression { kind: RegressionKind::Growth, growth_per_hour: Some(growth), ..slower() };
        let wait = |before, after| Regression { waiting: Some(Waiting { before, after }), ..slower() };
        let found = [
            size("memory:inuse_space:bytes:space:bytes", BYTES, leak(320.0 * 1_048_576.0)),
            size("goroutines:goroutine:count:goroutine:count", "count", leak(1520.0)),
            size("wall:wall:nanoseconds:wall:nanoseconds", "seconds/s", wait(0.1, 0.61)),
            size("mutex:delay:nanoseconds:contentions:count", "seconds/s", wait(0.0, 0.219)),
            size("wall:wall:nanoseconds:wall:nanoseconds", "seconds/s", wait(0.0, 12.5)),
            size("memory:alloc_space:bytes:space:bytes", "bytes/s", slower()),
        ];
        let expected = [
            (Topic::Leak, "grows by 320 MiB an hour"),
            (Topic::Leak, "grows by 1520 goroutines an hour"),
            (Topic::Waiting, "waits 6 times as long"),
            (Topic::Lock, "waits 13.1 s more a minute for a lock"),
            (Topic::Waiting, "waits with 12.5 more threads"),
            (Topic::Allocations, "9.3 % more allocated memory"),
        ];
        assert_eq!(found, expected.map(|(topic, text)| (topic, text.to_owned())));
    }

    #[test]
    fn a_cause_names_the_waste_the_allocations_or_the_doubt_about_a_canary() {
        let cause = |regression, waste| in_words(regression, waste).cause.unwrap();
        assert_eq!(cause(slower(), Some("Logs heavily")), "main.save logs heavily in xml.Encode");
        let work = Some(RuntimeWork::GarbageCollection);
        assert_eq!(
            cause(Regression { runtime_work: work, allocations: Some(0.3), ..slower() }, None),
            "main.save allocates more in xml.Encode, which causes garbage collection"
        );
        assert!(cause(Regression { function: ALL_FUNCTIONS.into(), ..slower() }, None).ends_with("more load"));
    }
}

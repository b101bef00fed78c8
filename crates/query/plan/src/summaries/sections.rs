//! Selects the sections of one summary: whole services where their labels suffice, and otherwise their groups.

use std::collections::BTreeSet;
use std::sync::Arc;

use flamestore_contract::{DeletedPart, DeletedProfiles, FoundSummary, SharedLabels, SummaryFiles};
use flamestore_flamegraph::summary::{Section, SectionScope, SummaryFile, may_divide};
use flamestore_model::dropped::{DROPPED_LABEL, UsedLabels};
use flamestore_model::labels::names::{OTEL, PROFILE_TYPE, SERVICE_NAME, SPAN_NAME};
use flamestore_model::marks::Mark;
use flamestore_model::profilers::{PROFILER_LABELS, ProfilerKinds};
use flamestore_model::senders::{MARK_LABELS, MarkFinder};
use flamestore_model::{Fault, Label, LabelSet, Matcher, Selector, TimeRange, value_of};
use flamestore_tasks::blocking;
use foldhash::{HashMap, HashSet};

use super::plan::{Choice, ChosenSection, Needs, SummaryContent, is_day};

/// The criteria by which a plan selects the sections of each summary.
pub(super) struct Question {
    needs: Needs,
    /// It also selects the profile type.
    selector: Selector,
    /// The services that must be read from samples, by window.
    skipped: HashMap<TimeRange, BTreeSet<String>>,
    /// The services of each profile type that another summary has given. A label that the answer lacks is empty.
    known: HashMap<String, HashSet<String>>,
}

/// The sections and labels that one summary contributes, and the services that it misses.
#[derive(Default)]
pub(super) struct Selection {
    pub(super) services: Vec<ChosenSection>,
    pub(super) groups: Vec<ChosenSection>,
    /// Those of missed services are right too, but incomplete.
    pub(super) label_sets: HashSet<LabelSet>,
    /// The services that only samples can answer for.
    pub(super) missed: BTreeSet<String>,
    /// Most services are missed, so one read of all samples is cheaper than one for each of them.
    pub(super) is_mostly_missed: bool,
    pub(super) lacks_history: bool,
    /// Profiles that are gone have lost a label of the query.
    pub(super) lacks_label: bool,
}

/// A selection in progress.
struct Selecting {
    question: Arc<Question>,
    choice: Choice,
    /// Those of services, not of groups.
    sections: Arc<[Section]>,
    found: Selection,
    label_names: HashSet<String>,
    /// The sections whose groups must decide.
    undecided: Vec<(Section, SharedLabels)>,
    /// It replaces the labels of chosen sections, which would be most of their memory.
    no_text: Arc<str>,
    mark_finder: MarkFinder,
}

enum Verdict {
    Excluded,
    Chosen,
    NeedsGroups,
    NeedsSamples,
}

impl Question {
    pub(super) fn new(needs: Needs, skipped: HashMap<TimeRange, BTreeSet<String>>, given: &HashSet<LabelSet>) -> Self {
        let mut known = HashMap::<String, HashSet<String>>::default();
        for set in given {
            let value = |name| value_of(set, name).unwrap_or_default().to_owned();
            known.entry(value(PROFILE_TYPE)).or_default().insert(value(SERVICE_NAME));
        }
        let of_type = needs.select.profile_type.iter().map(|it| Matcher::equal(PROFILE_TYPE, it.to_string()));
        Question { selector: of_type.fold(needs.select.selector.clone(), Selector::and), needs, skipped, known }
    }

    /// Also returns the window, for the case that the summary cannot be read.
    pub(super) async fn select(self: Arc<Self>, choice: Choice) -> (TimeRange, Result<(Choice, Selection), Fault>) {
        (choice.summary.window, Box::pin(self.try_select(choice)).await)
    }

    async fn try_select(self: Arc<Self>, mut choice: Choice) -> Result<(Choice, Selection), Fault> {
        let Some(files) = choice.summary.files.clone() else {
            return Ok(Selecting::new(self, choice, Arc::from([])).finish());
        };
        let files = self.selector.service().map_or_else(|| files.clone(), |service| files.part_of(service));
        let sections = if self.known.is_empty() || self.needs.select.profile_type.is_some() {
            let groups_ahead = async {
                // An error occurs again below.
                if self.likely_needs_groups(&choice.summary) {
                    drop(self.read(&*files, SectionScope::Group).await);
                }
            };
            let minutes_ahead = async {
                if self.needs.cuts_in(choice.summary.window).is_some() {
                    files.open_ahead(SectionScope::Service, SummaryFile::Minutes).await;
                }
            };
            futures::join!(self.read(&*files, SectionScope::Service), groups_ahead, minutes_ahead).0?
        } else {
            files.sections_with_some_labels(&|section| !self.knows(section) && self.admits(&section.service)).await?
        };
        if let (SummaryContent::Code(_) | SummaryContent::Tree, Some(changed), false) =
            (self.needs.content, &mut choice.summary.changed, choice.is_final)
        {
            for same in sections.chunk_by(|a, b| a.symbol_tables == b.symbol_tables) {
                if !files.has_current_names(&same[0]).await {
                    changed.extend(same.iter().map(|section| section.service.to_string()));
                }
            }
        }
        let selecting = Selecting::new(self.clone(), choice, sections);
        let selecting = blocking(move || selecting.with_services()).await??;
        if selecting.undecided.is_empty() {
            return Ok(selecting.finish());
        }
        let groups = self.read(&*files, SectionScope::Group).await?;
        blocking(move || selecting.with_groups(&groups).map(Selecting::finish)).await?
    }

    async fn read(&self, files: &dyn SummaryFiles, scope: SectionScope) -> Result<Arc<[Section]>, Fault> {
        let ahead = async {
            match self.needs.content {
                SummaryContent::LabelNames | SummaryContent::LabelValues | SummaryContent::Totals => {}
                SummaryContent::Load => files.open_ahead(scope, SummaryFile::Load).await,
                SummaryContent::Tree => files.open_ahead(scope, SummaryFile::Tree).await,
                SummaryContent::Code(table) => files.open_ahead(scope, SummaryFile::Code(table)).await,
            }
        };
        futures::join!(files.sections_of(scope, self.needs.select.profile_type.as_ref()), ahead).0
    }

    /// A service has several endpoints at any time. A label such as the version has one value in most hours, but not for a day.
    fn likely_needs_groups(&self, summary: &FoundSummary) -> bool {
        let mut names = self.selector.matchers.iter().map(|matcher| &matcher.name).chain(&self.needs.labels);
        names.any(|name| name == SPAN_NAME || (is_day(summary) && name != SERVICE_NAME && may_divide(name)))
    }

    /// A list of values has those that are stored, so it lacks nothing.
    fn used_labels(&self) -> Option<UsedLabels<'_>> {
        let group_by: &[String] =
            if self.needs.content == SummaryContent::LabelValues { &[] } else { &self.needs.labels };
        UsedLabels::of(&self.selector, group_by)
    }

    /// Returns whether the answer already has all that a section could add.
    fn knows(&self, section: &Section) -> bool {
        let is_asked = |name: &str| self.needs.labels.iter().any(|asked| asked == name);
        let profile_type = if is_asked(PROFILE_TYPE) { &*section.profile_type } else { "" };
        let service = if is_asked(SERVICE_NAME) { &*section.service } else { "" };
        self.known.get(profile_type).is_some_and(|services| services.contains(service))
    }

    fn admits(&self, service: &str) -> bool {
        self.selector.admits(SERVICE_NAME, service)
    }
}

impl Selecting {
    /// Starts with the services that have changed since the summary was written.
    fn new(question: Arc<Question>, choice: Choice, sections: Arc<[Section]>) -> Self {
        let mut found = Selection { lacks_history: choice.summary.changed.is_none(), ..Selection::default() };
        for service in choice.summary.changed.iter().flatten().filter(|service| question.admits(service)) {
            // The section of a service is better than its late profiles alone.
            if choice.is_final && sections.iter().any(|section| *section.service == **service) {
                found.lacks_history = true;
            } else {
                found.missed.insert(service.clone());
            }
        }
        let skipped = question.skipped.get(&choice.summary.window).into_iter().flatten();
        found.missed.extend(skipped.filter(|service| question.admits(service)).cloned());
        Selecting {
            question,
            choice,
            sections,
            found,
            label_names: HashSet::default(),
            undecided: Vec::new(),
            no_text: Arc::default(),
            mark_finder: MarkFinder::default(),
        }
    }

    fn with_services(mut self) -> Result<Self, Fault> {
        let (question, sections) = (self.question.clone(), self.sections.clone());
        let names = self.compared_labels();
        let of_marks: &[&str] = match question.needs.content {
            SummaryContent::Load | SummaryContent::Code(_) => &MARK_LABELS,
            SummaryContent::Totals | SummaryContent::Tree => &PROFILER_LABELS,
            SummaryContent::LabelNames | SummaryContent::LabelValues => &[],
        };
        let used = question.used_labels();
        let is_read =
            |name: &str| names.iter().any(|it| it == name) || of_marks.contains(&name) || name == DROPPED_LABEL;
        for section in sections.iter().filter(|section| question.admits(&section.service) && !question.knows(section)) {
            let labels = SharedLabels::parse_only(&section.labels, &is_read)?;
            if used.as_ref().is_some_and(|used| labels.may_have_lost(used)) {
                // Samples tell which series and times have lost the label.
                if !self.choice.is_final {
                    self.miss(section);
                    continue;
                }
                self.found.lacks_label = true;
            }
            match self.verdict(section, &labels) {
                Verdict::Excluded => {}
                Verdict::Chosen => self.choose(section, &labels)?,
                Verdict::NeedsGroups => self.undecided.push((section.clone(), labels)),
                Verdict::NeedsSamples => self.miss(section),
            }
        }
        Ok(self)
    }

    fn with_groups(mut self, all: &[Section]) -> Result<Self, Fault> {
        for (section, of_service) in std::mem::take(&mut self.undecided) {
            let groups = section.groups_among(all);
            if groups.is_empty() {
                self.miss(&section);
            }
            let first_chosen = self.found.groups.len();
            let mut profilers = ProfilerKinds::default();
            for group in groups {
                let labels = of_service.of_group(SharedLabels::parse(&group.labels)?);
                match self.verdict(group, &labels) {
                    Verdict::Excluded => {}
                    Verdict::Chosen => {
                        profilers.merge(labels.profilers());
                        // Only the section of the service stores them.
                        let symbol_tables = section.symbol_tables.clone();
                        self.choose(&Section { symbol_tables, ..group.clone() }, &labels)?;
                    }
                    Verdict::NeedsGroups | Verdict::NeedsSamples => self.miss(group),
                }
            }
            if profilers.are_several() {
                for chosen in &mut self.found.groups[first_chosen..] {
                    chosen.marks.insert(Mark::TWO_PROFILERS);
                }
            }
        }
        Ok(self)
    }

    /// A service is answered for all its sections or for none.
    fn finish(self) -> (Choice, Selection) {
        let mut found = self.found;
        let is_answered = |service: &str| !found.missed.contains(service);
        found.services.retain(|chosen| is_answered(&chosen.section.service));
        found.groups.retain(|chosen| is_answered(&chosen.section.service));
        if !found.missed.is_empty() {
            let services = self.sections.iter().map(|section| &*section.service);
            let answered = HashSet::from_iter(services.filter(|it| self.question.admits(it) && is_answered(it)));
            found.is_mostly_missed = found.missed.len() > answered.len();
        }
        let set = |name: String| vec![Label { name: name.into(), value: Arc::default() }];
        found.label_sets.extend(self.label_names.into_iter().map(set));
        (self.choice, found)
    }

    fn compared_labels(&self) -> Vec<String> {
        let selectors = self.choice.summary.deleted.iter().map(|it| &it.selector).chain([&self.question.selector]);
        let matched = selectors.flat_map(|selector| &selector.matchers).map(|matcher| matcher.name.clone());
        matched.chain(self.question.needs.labels.iter().cloned()).chain([OTEL.to_owned()]).collect()
    }

    fn verdict(&self, section: &Section, labels: &SharedLabels) -> Verdict {
        let Question { needs, selector, .. } = &*self.question;
        let Choice { summary, range, is_final, .. } = &self.choice;
        let matches = labels.matches(selector);
        let has_profile = has_profile(section, *range, needs.content);
        if matches == Some(false) || has_profile == Some(false) {
            return Verdict::Excluded;
        }
        let varying: Vec<&String> = needs.labels.iter().filter(|name| labels.value(name).is_none()).collect();
        let lists_labels = needs.content == SummaryContent::LabelNames
            || (needs.content == SummaryContent::LabelValues && !varying.is_empty());
        // Without samples, the sums of an hour outlast a deletion near it. Its lists of labels may have deleted ones.
        let times =
            if *is_final && !lists_labels { DeletedPart::times_of(section, summary.window) } else { TimeRange::ALL };
        let may_match = |deleted: &DeletedProfiles| {
            deleted.range.overlaps(times) && labels.matches(&deleted.selector) != Some(false)
        };
        if summary.deleted.iter().any(may_match) {
            return Verdict::NeedsSamples;
        }
        // A listed value can be that of a profile near the window, or of another group.
        let is_listed = matches!(varying[..], [name] if labels.list(name).is_some())
            && needs.content == SummaryContent::LabelValues
            && section.scope == SectionScope::Service
            && needs.select.range.covers(summary.inputs);
        if matches.is_some() && (varying.is_empty() || is_listed) {
            let lacks_details = match needs.content {
                SummaryContent::Tree => section.tree.is_none(),
                _ => needs.cuts_in(summary.window).is_some() && section.minutes.is_none(),
            };
            let is_exact = has_profile.is_some() && !(needs.annotations && section.has_annotations) && !lacks_details;
            return if is_exact || *is_final { Verdict::Chosen } else { Verdict::NeedsSamples };
        }
        let undecided = selector.matchers.iter().filter(|matcher| labels.match_one(matcher).is_none());
        let mut unknown = undecided.map(|matcher| &matcher.name).chain(varying);
        let has_content = match needs.content {
            SummaryContent::LabelValues | SummaryContent::Totals | SummaryContent::Load => true,
            SummaryContent::Code(_) => needs.is_code_of_cpu_time(),
            SummaryContent::LabelNames | SummaryContent::Tree => false,
        };
        // The type is undecided if only some series are of OpenTelemetry.
        let is_in_groups = unknown.all(|name| may_divide(name) || name == PROFILE_TYPE);
        if has_content && is_in_groups { Verdict::NeedsGroups } else { Verdict::NeedsSamples }
    }

    fn choose(&mut self, section: &Section, labels: &SharedLabels) -> Result<(), Fault> {
        let needs = &self.question.needs;
        match needs.content {
            SummaryContent::LabelNames => {
                for name in SharedLabels::parse_names(&section.labels)? {
                    if !self.label_names.contains(&*name) {
                        self.label_names.insert(name.into_owned());
                    }
                }
            }
            SummaryContent::LabelValues => {
                let sets = value_sets(labels, &needs.labels);
                self.found.label_sets.extend(sets.into_iter().filter(|set| !set.is_empty()));
            }
            SummaryContent::Totals | SummaryContent::Load | SummaryContent::Tree | SummaryContent::Code(_) => {
                let section = Section { labels: self.no_text.clone(), ..section.clone() };
                let list = match section.scope {
                    SectionScope::Service => &mut self.found.services,
                    SectionScope::Group => &mut self.found.groups,
                };
                let marks = section.marks | labels.marks(&mut self.mark_finder);
                list.push(ChosenSection { section, labels: labels.pairs(&needs.labels), marks });
            }
        }
        Ok(())
    }

    fn miss(&mut self, section: &Section) {
        self.found.missed.insert(section.service.to_string());
    }
}

/// Returns the distinct values of some labels, of which at most one has several.
fn value_sets(labels: &SharedLabels, names: &[String]) -> Vec<LabelSet> {
    let set_with = |listed: &str| {
        let pairs = names.iter().map(|name| (name, labels.value(name).unwrap_or(listed)));
        let present = pairs.filter(|(_, value)| !value.is_empty());
        present.map(|(name, value)| Label { name: name.as_str().into(), value: value.into() }).collect()
    };
    match names.iter().find_map(|name| labels.list(name)) {
        Some(values) => values.iter().map(|value| set_with(value)).collect(),
        None => vec![set_with("")],
    }
}

/// Returns whether a section has data of a range, or `None` if that is unknown. Only labels need a profile that starts in it.
fn has_profile(section: &Section, range: TimeRange, content: SummaryContent) -> Option<bool> {
    match section.times.filter(|times| times.overlaps(range)) {
        _ if matches!(content, SummaryContent::Totals | SummaryContent::Load | SummaryContent::Code(_)) => Some(true),
        None => Some(false),
        Some(times) => (range.contains(times.from_nanos) || range.contains(times.to_nanos)).then_some(true),
    }
}

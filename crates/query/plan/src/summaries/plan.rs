//! Divides a selection into the sections of summaries that can answer it, and the rest.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_contract::{Answer, FoundSummary, Query, SummaryFiles, SummarySearch};
use flamestore_flamegraph::budget;
use flamestore_flamegraph::group::LabelList;
use flamestore_flamegraph::minutes::{StepEnds, StepValues};
use flamestore_flamegraph::summary::{CodeTable, Section, SectionScope, SummaryFile, is_cpu_time};
use flamestore_model::labels::names::{PROFILE_TYPE, SERVICE_NAME};
use flamestore_model::marks::Marks;
use flamestore_model::time::{HOUR_NANOS, MINUTE_NANOS};
use flamestore_model::{Fault, LabelSet, Matcher, Missing, Select, TimeRange};
use foldhash::HashSet;
use futures::StreamExt;

use super::interrupt::Skipped;
use super::rest_of;
use super::sections::{Question, Selection};
use crate::limits::TenantLimits;
use crate::session::Session;

/// Number of summaries that are opened concurrently.
const PARALLEL_SUMMARIES: usize = 64;
/// The same for one service, which takes little of each. It covers the hours of a week.
pub(super) const PARALLEL_OF_ONE_SERVICE: usize = 200;
/// Maximum number of services whose samples of a day are read before its hours are tried.
const MAX_MISSED_IN_DAY: usize = 8;
/// The usual memory of one set of labels in an answer.
const LABEL_SET_BYTES: usize = 128;

/// The question to summaries.
#[derive(Clone)]
pub struct Needs {
    pub select: Select,
    /// The labels whose values the answer has.
    pub labels: Vec<String>,
    pub content: SummaryContent,
    /// The answer has the annotations of profiles, which summaries lack.
    pub annotations: bool,
    /// Summaries are used only where no samples remain.
    pub prefers_samples: bool,
    /// Summaries are used only where samples remain, because the request goes on to read those.
    pub needs_profiles: bool,
    /// The hours of a day take its place if it misses any service.
    pub prefers_hours: bool,
    /// The steps into which the hours of days must be cut.
    pub cuts: Option<StepEnds>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum SummaryContent {
    LabelNames,
    LabelValues,
    /// Only the plain sums of whole sections.
    Totals,
    Load,
    Tree,
    Code(CodeTable),
}

impl Needs {
    pub fn of(content: SummaryContent) -> Self {
        let select = Select::everything(TimeRange::EMPTY);
        Needs {
            select,
            labels: Vec::new(),
            content,
            annotations: false,
            prefers_samples: false,
            needs_profiles: false,
            prefers_hours: false,
            cuts: None,
        }
    }

    /// Returns whether the answer has only services and profile types, which sections have beside their labels.
    fn lists_sections(&self) -> bool {
        self.content == SummaryContent::LabelValues
            && self.select.profile_type.is_none()
            && self.labels.iter().all(|it| it == SERVICE_NAME || it == PROFILE_TYPE)
    }

    /// Returns the steps into which the loads of a window must be cut.
    pub(super) fn cuts_in(&self, window: TimeRange) -> Option<StepEnds> {
        self.cuts.filter(|_| window.nanos() > HOUR_NANOS)
    }

    /// An amount can be divided in proportion, but a profile would count at the wrong point.
    fn needs_single_profiles(&self) -> bool {
        self.cuts.is_some_and(|steps| steps.values == StepValues::Totals && !steps.are_multiples_of(MINUTE_NANOS))
    }

    pub(super) fn names_service(&self) -> bool {
        self.select.selector.service().is_some()
    }

    pub fn is_code_of_cpu_time(&self) -> bool {
        matches!(self.content, SummaryContent::Code(_)) && self.select.profile_type.as_ref().is_some_and(is_cpu_time)
    }
}

/// The sections of a summary that answer a part of the range, and are in the same files.
pub struct Piece {
    /// The id of the summary, or of its [part](Section::part).
    pub id: u128,
    pub window: TimeRange,
    pub range: TimeRange,
    /// No samples can take its place.
    pub is_final: bool,
    pub has_file_names: bool,
    pub files: Arc<dyn SummaryFiles>,
    /// They have the same scope, and are in their stored order.
    pub sections: Vec<ChosenSection>,
}

pub struct ChosenSection {
    pub section: Section,
    /// Its values of [`Needs::labels`].
    pub labels: LabelList,
    pub marks: Marks,
}

pub struct Plan {
    pub(super) needs: Needs,
    pub pieces: Vec<Arc<Piece>>,
    /// The answer of the summaries to a query for labels.
    pub(super) label_sets: HashSet<LabelSet>,
    /// The ranges to read from samples: for all services under `None`, and in addition for single ones.
    pub(super) rest: BTreeMap<Option<String>, Vec<TimeRange>>,
    /// Excludes the [services that are read whole](super::whole) from the rest of all services.
    pub(super) other_services: Option<Matcher>,
    /// The ranges that summaries answer although their samples remain.
    pub(super) with_samples: Vec<TimeRange>,
    listing: Answer<()>,
    opened: Vec<Arc<dyn SummaryFiles>>,
    /// Days whose hours may answer more: a label such as the version can have one value in most of them.
    coarse_days: Vec<TimeRange>,
}

impl Plan {
    pub fn rest(&self) -> impl Iterator<Item = (Option<&str>, TimeRange)> {
        self.rest.iter().flat_map(|(service, ranges)| ranges.iter().map(|range| (service.as_deref(), *range)))
    }

    /// Returns a query for each part of the rest.
    pub(super) fn rest_queries(&self, query: &Query) -> Vec<Query> {
        let mut of_all = query.clone();
        of_all.select_mut().into_iter().for_each(|select| select.selector.matchers.extend(self.other_services.clone()));
        self.rest().map(|(service, range)| rest_of(service.map_or(&of_all, |_| query), service, range)).collect()
    }

    /// Tells what was read so far, and whether a process was missing.
    pub fn answer(&self) -> Answer<()> {
        let mut answer = self.listing.clone();
        self.opened.iter().for_each(|files| answer.reads += files.reads());
        answer
    }

    fn add(&mut self, choice: Choice, selection: Selection) {
        let Choice { summary, range, lacks_samples, is_final } = choice;
        let Selection { services, groups, label_sets, missed, is_mostly_missed, lacks_history, lacks_label } =
            selection;
        self.listing.completeness.add_if(lacks_history, Missing::History);
        self.listing.completeness.add_if(lacks_label, Missing::DroppedLabel);
        let max_missed = if lacks_samples || self.needs.prefers_hours { 0 } else { MAX_MISSED_IN_DAY };
        if is_day(&summary) && missed.len() > max_missed {
            self.coarse_days.push(summary.window);
        }
        self.opened.extend(summary.files.clone());
        if is_mostly_missed && !is_final {
            self.rest.entry(None).or_default().push(range);
            return;
        }
        self.with_samples.extend((!lacks_samples).then_some(range));
        missed.into_iter().for_each(|service| self.rest.entry(Some(service)).or_default().push(range));
        self.label_sets.extend(label_sets);
        let FoundSummary { window, has_file_names, files: Some(files), .. } = summary else { return };
        for (id, sections) in [services, groups].into_iter().flat_map(by_part) {
            let files = files.part_of(&sections[0].section.service);
            self.pieces.push(Arc::new(Piece { id, window, range, is_final, has_file_names, files, sections }));
        }
    }
}

fn by_part(sections: Vec<ChosenSection>) -> BTreeMap<u128, Vec<ChosenSection>> {
    let mut parts = BTreeMap::<u128, Vec<ChosenSection>>::new();
    for chosen in sections {
        parts.entry(chosen.section.part).or_default().push(chosen);
    }
    parts
}

pub fn is_day(summary: &FoundSummary) -> bool {
    summary.window.nanos() > HOUR_NANOS
}

/// The time before which profiles may be deleted.
pub fn profiles_from(summary: &FoundSummary, tenant: &TenantLimits) -> i64 {
    tenant.kept_from_nanos.max(summary.evicted_until_nanos.map_or(i64::MIN, |nanos| nanos.saturating_add(1)))
}

pub(super) fn whole_buckets(range: TimeRange, bucket_nanos: i64) -> TimeRange {
    TimeRange {
        from_nanos: range.from_nanos + (-range.from_nanos).rem_euclid(bucket_nanos),
        to_nanos: range.to_nanos - (range.to_nanos + 1).rem_euclid(bucket_nanos),
    }
}

pub(super) fn joined(mut ranges: Vec<TimeRange>) -> Vec<TimeRange> {
    ranges.sort_unstable_by_key(|range| range.from_nanos);
    ranges.dedup_by(|next, last| {
        let touches = next.from_nanos - 1 <= last.to_nanos;
        if touches {
            *last = last.span(*next);
        }
        touches
    });
    ranges
}

/// Returns the part of an overlap with the range that a summary answers exactly.
pub type PartOf<'a> = dyn Fn(&FoundSummary, TimeRange) -> Option<TimeRange> + Sync + 'a;

/// A summary with its part of the range.
pub(super) struct Choice {
    pub(super) summary: FoundSummary,
    pub(super) range: TimeRange,
    lacks_samples: bool,
    pub(super) is_final: bool,
}

/// Makes the plans of one request. They leave out the summaries that it has found to be of no use.
pub struct Planner<'a> {
    session: &'a Session,
    skipped: Skipped,
}

impl<'a> Planner<'a> {
    pub(super) fn new(session: &'a Session) -> Self {
        Planner { session, skipped: Skipped::default() }
    }

    pub(super) fn skip(&mut self, more: Skipped) {
        self.skipped.merge(more);
    }

    /// Returns `None` if no summary has a part of the answer.
    pub async fn plan(
        &mut self,
        tenant: &TenantLimits,
        needs: &Needs,
        part_of: &PartOf<'_>,
    ) -> Result<Option<Plan>, Fault> {
        let needs = &Needs { prefers_samples: needs.prefers_samples || self.skipped.with_samples, ..needs.clone() };
        let mut select = needs.select.clone();
        select.range.from_nanos = select.range.from_nanos.max(tenant.oldest_nanos());
        let reaches_back = tenant.summaries_from_nanos.is_some();
        if select.range.is_empty() || (needs.prefers_samples && !reaches_back) {
            return Ok(None);
        }
        let search =
            SummarySearch { range: select.range, select: Some(&select), with_recent: needs.is_code_of_cpu_time() };
        while !self.skipped.all {
            let (mut found, listing) = self.session.reader.summaries(&tenant.id, search).await?.split();
            found.retain(|summary| !self.skipped.windows.contains(&summary.window));
            let (mut choices, gaps) = divide(found, select.range, tenant, needs, part_of);
            if choices.is_empty() {
                break;
            }
            let mut plan = Plan {
                needs: needs.clone(),
                pieces: Vec::new(),
                label_sets: HashSet::default(),
                rest: BTreeMap::from([(None, gaps)]),
                other_services: None,
                with_samples: Vec::new(),
                listing,
                opened: Vec::new(),
                coarse_days: Vec::new(),
            };
            // One summary has nearly all services and types. The others then need not read the labels of these.
            let later = choices.split_off(usize::from(needs.lists_sections()));
            let ahead = open_ahead(if choices.is_empty() { &[] } else { &later }, SummaryFile::Sections);
            let is_complete = futures::join!(self.add_choices(&mut plan, choices), ahead).0?
                && self.add_choices(&mut plan, later).await?;
            if is_complete && plan.coarse_days.is_empty() {
                plan.rest.values_mut().for_each(|ranges| *ranges = joined(std::mem::take(ranges)));
                return Ok(Some(plan));
            }
            self.skipped.windows.extend(plan.coarse_days);
        }
        Ok(None)
    }

    /// Returns false if a summary cannot be read. It is then skipped.
    async fn add_choices(&mut self, plan: &mut Plan, choices: Vec<Choice>) -> Result<bool, Fault> {
        let question = Arc::new(Question::new(plan.needs.clone(), self.skipped.services.clone(), &plan.label_sets));
        let select = |choice| question.clone().select(choice);
        let parallel = if plan.needs.names_service() { PARALLEL_OF_ONE_SERVICE } else { PARALLEL_SUMMARIES };
        let mut selected = futures::stream::iter(choices).map(select).buffered(parallel);
        let mut is_complete = true;
        while let Some((window, selection)) = selected.next().await {
            match selection {
                Ok((choice, selection)) => plan.add(choice, selection),
                Err(fault) => {
                    self.skipped.add_unreadable(window, &fault);
                    is_complete = false;
                }
            }
            if self.skipped.all {
                return Ok(false);
            }
            budget::within(plan.label_sets.len() * LABEL_SET_BYTES, self.session.max_bytes)?;
        }
        Ok(is_complete)
    }
}

pub(super) async fn open_ahead(choices: &[Choice], file: SummaryFile) {
    let files = choices.iter().filter_map(|choice| choice.summary.files.as_ref()).take(PARALLEL_SUMMARIES);
    futures::future::join_all(files.map(|files| files.open_ahead(SectionScope::Service, file))).await;
}

/// Takes the longest summaries first. Also returns the ranges that remain.
pub(super) fn divide(
    mut found: Vec<FoundSummary>,
    range: TimeRange,
    tenant: &TenantLimits,
    needs: &Needs,
    part_of: &PartOf<'_>,
) -> (Vec<Choice>, Vec<TimeRange>) {
    found.sort_by_key(|summary| -summary.window.nanos());
    let mut choices = Vec::new();
    let mut gaps = vec![range];
    for summary in found {
        let window = summary.window;
        let lacks_samples = window.from_nanos < profiles_from(&summary, tenant);
        let outlasts_samples = tenant.summaries_from_nanos.is_some() && window.nanos() >= HOUR_NANOS;
        let is_allowed = if lacks_samples { outlasts_samples && !needs.needs_profiles } else { !needs.prefers_samples };
        // An hour without samples is the best that is left, also for a part of it.
        let is_final = lacks_samples && !is_day(&summary) && !needs.needs_single_profiles();
        let Some(at) = gaps.iter().position(|gap| gap.overlaps(window)).filter(|_| is_allowed) else { continue };
        let TimeRange { from_nanos, to_nanos } = gaps[at];
        let overlap =
            TimeRange { from_nanos: from_nanos.max(window.from_nanos), to_nanos: to_nanos.min(window.to_nanos) };
        let part = if is_final { Some(overlap) } else { part_of(&summary, overlap).filter(|_| summary.is_valid()) };
        let Some(range) = part.filter(|part| !part.is_empty()) else { continue };
        let around = [
            TimeRange { from_nanos, to_nanos: range.from_nanos - 1 },
            TimeRange { from_nanos: range.to_nanos + 1, to_nanos },
        ];
        gaps.splice(at..=at, around.into_iter().filter(|gap| !gap.is_empty()));
        choices.push(Choice { summary, range, lacks_samples, is_final });
    }
    (choices, gaps)
}

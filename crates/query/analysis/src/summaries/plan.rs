//! Divides a selection into the sections of summaries that can answer it, and the rest.

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use flamestore_contract::{Answer, FoundSummary, SharedLabels, SummaryFiles};
use flamestore_flamegraph::summary::{CodeTable, Section};
use flamestore_model::labels::names::{PROFILE_TYPE, SERVICE_NAME};
use flamestore_model::{AskedType, Fault, Matcher, Missing, Select, Selector, TimeRange};
use flamestore_tasks::blocking;
use foldhash::{HashMap, HashSet};
use futures::StreamExt;

use crate::limits::TenantLimits;
use crate::session::Session;

/// Number of summaries that are opened concurrently.
const PARALLEL_SUMMARIES: usize = 64;
/// Maximum number of services whose samples of a day are read before its hours are tried.
const MAX_MISSED_IN_DAY: usize = 8;
const HOUR_NANOS: i64 = 3_600_000_000_000;

/// The question to summaries.
#[derive(Clone)]
pub(crate) struct Needs {
    pub(crate) select: Select,
    /// The labels that must have one value in a section.
    pub(crate) labels: Vec<String>,
    pub(crate) content: Content,
    /// The answer has the annotations of profiles, which summaries lack.
    pub(crate) annotations: bool,
    /// Summaries are used only where no samples remain.
    pub(crate) prefers_samples: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Content {
    Series,
    Load,
    Code(CodeTable),
}

impl Needs {
    pub(crate) fn of(content: Content) -> Self {
        let select = Select::everything(TimeRange::EMPTY);
        Needs { select, labels: Vec::new(), content, annotations: false, prefers_samples: false }
    }
}

/// The summaries that a request has found to be of no use, and single services in them.
#[derive(Default, Clone)]
pub(crate) struct Skipped {
    all: bool,
    windows: HashSet<TimeRange>,
    pub(crate) services: HashMap<TimeRange, BTreeSet<String>>,
}

impl Skipped {
    /// Skips a summary that is damaged or missing, and all of them if the bucket fails. Samples then give the answer, or
    /// report the failure.
    pub(crate) fn unless_read<T>(&mut self, window: TimeRange, read: Result<T, Fault>) -> Option<T> {
        let skip = |fault: Fault| {
            self.all |= !fault.is_data_loss();
            self.windows.insert(window);
        };
        read.map_err(skip).ok()
    }

    /// The same for rows that are decoded and added, which can also fail for the limits of the request.
    pub(crate) fn unless_damaged<T>(&mut self, window: TimeRange, added: Result<T, Fault>) -> Result<Option<T>, Fault> {
        match added {
            Err(fault) if !fault.is_data_loss() => Err(fault),
            added => Ok(self.unless_read(window, added)),
        }
    }
}

/// The part of a summary that answers a part of the range.
pub(crate) struct Piece {
    pub(crate) window: TimeRange,
    pub(crate) range: TimeRange,
    /// No samples can take its place.
    pub(crate) is_final: bool,
    pub(crate) files: Arc<dyn SummaryFiles>,
    all: Arc<[Section]>,
    chosen: Vec<(usize, Arc<SharedLabels>)>,
}

impl Piece {
    pub(crate) fn sections(&self) -> impl Iterator<Item = (&Section, &SharedLabels)> {
        self.chosen.iter().map(|(at, labels)| (&self.all[*at], &**labels))
    }
}

pub(crate) struct Plan {
    pub(crate) pieces: Vec<Arc<Piece>>,
    /// The ranges to read from samples: for all services under `None`, and in addition for single ones.
    rest: BTreeMap<Option<String>, Vec<TimeRange>>,
    listing: Answer<()>,
    /// Days whose hours may answer more: a label such as the version can have one value in most of them.
    coarse_days: Vec<TimeRange>,
}

impl Plan {
    pub(crate) fn rest(&self) -> impl Iterator<Item = (Option<&str>, TimeRange)> {
        self.rest.iter().flat_map(|(service, ranges)| ranges.iter().map(|range| (service.as_deref(), *range)))
    }

    /// Tells what was read so far, and whether a process was missing.
    pub(crate) fn answer(&self) -> Answer<()> {
        let mut answer = self.listing.clone();
        self.pieces.iter().for_each(|piece| answer.reads += piece.files.reads());
        answer
    }
}

pub(crate) fn is_day(summary: &FoundSummary) -> bool {
    summary.window.to_nanos - summary.window.from_nanos > HOUR_NANOS
}

/// The time before which profiles may be deleted.
pub(crate) fn profiles_from(summary: &FoundSummary, tenant: &TenantLimits) -> i64 {
    tenant.kept_from_nanos.max(summary.evicted_until_nanos.map_or(i64::MIN, |nanos| nanos.saturating_add(1)))
}

fn joined(mut ranges: Vec<TimeRange>) -> Vec<TimeRange> {
    ranges.sort_unstable_by_key(|range| range.from_nanos);
    ranges.dedup_by(|next, last| {
        let touches = next.from_nanos - 1 == last.to_nanos;
        last.to_nanos = if touches { next.to_nanos } else { last.to_nanos };
        touches
    });
    ranges
}

/// Returns the part of an overlap with the range that a summary answers exactly.
pub(crate) type PartOf<'a> = dyn Fn(&FoundSummary, TimeRange) -> Option<TimeRange> + Sync + 'a;

/// A summary with its part of the range.
struct Choice {
    summary: FoundSummary,
    range: TimeRange,
    lacks_samples: bool,
    is_final: bool,
    sections: Arc<[Section]>,
}

impl Session {
    /// Returns `None` if no summary has a part of the answer.
    pub(crate) async fn plan(
        &self,
        tenant: &TenantLimits,
        needs: &Needs,
        skipped: &mut Skipped,
        part_of: &PartOf<'_>,
    ) -> Result<Option<Plan>, Fault> {
        let mut select = needs.select.clone();
        select.range.from_nanos = select.range.from_nanos.max(tenant.oldest_nanos());
        let reaches_back = tenant.summaries_from_nanos.is_some();
        if select.range.is_empty() || (needs.prefers_samples && !reaches_back) {
            return Ok(None);
        }
        'summaries: while !skipped.all {
            let (mut found, listing) = self.reader.summaries(&tenant.id, select.range, Some(&select)).await?.split();
            found.retain(|summary| !skipped.windows.contains(&summary.window));
            let (choices, gaps) = divide(found, select.range, tenant, needs, part_of);
            let content = needs.content;
            let mut opened = futures::stream::iter(choices).map(|it| open(it, content)).buffered(PARALLEL_SUMMARIES);
            let (mut choices, mut is_complete) = (Vec::new(), true);
            while let Some((window, choice)) = opened.next().await {
                match skipped.unless_read(window, choice) {
                    Some(choice) => choices.push(choice),
                    None if skipped.all => break 'summaries,
                    None => is_complete = false,
                }
            }
            if !is_complete {
                continue;
            }
            if choices.is_empty() {
                break;
            }
            let (needs, services) = (needs.clone(), skipped.services.clone());
            let plan = blocking(move || select_sections(choices, gaps, &needs, &services, listing)).await??;
            if plan.coarse_days.is_empty() {
                return Ok(Some(plan));
            }
            skipped.windows.extend(plan.coarse_days);
        }
        Ok(None)
    }
}

/// Takes days first and then hours. Also returns the ranges that remain.
fn divide(
    mut found: Vec<FoundSummary>,
    range: TimeRange,
    tenant: &TenantLimits,
    needs: &Needs,
    part_of: &PartOf<'_>,
) -> (Vec<Choice>, Vec<TimeRange>) {
    found.sort_by_key(|summary| !is_day(summary));
    let (mut choices, mut gaps) = (Vec::new(), vec![range]);
    for summary in found {
        let window = summary.window;
        let lacks_samples = window.from_nanos < profiles_from(&summary, tenant);
        let is_allowed = if lacks_samples { tenant.summaries_from_nanos.is_some() } else { !needs.prefers_samples };
        // An hour without samples is the best that is left, also for a part of it.
        let is_final = lacks_samples && !is_day(&summary);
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
        choices.push(Choice { summary, range, lacks_samples, is_final, sections: Arc::default() });
    }
    (choices, gaps)
}

/// Reads the sections. Those with outdated names count as changed.
async fn open(mut choice: Choice, content: Content) -> (TimeRange, Result<Choice, Fault>) {
    let window = choice.summary.window;
    let Some(files) = choice.summary.files.clone() else { return (window, Ok(choice)) };
    let ahead = async {
        match content {
            Content::Series => {}
            Content::Load => files.open_ahead(None).await,
            Content::Code(table) => files.open_ahead(Some(table)).await,
        }
    };
    choice.sections = match futures::join!(files.sections(), ahead).0 {
        Ok(sections) => sections,
        Err(fault) => return (window, Err(fault)),
    };
    if let (Content::Code(_), Some(changed), false) = (content, &mut choice.summary.changed, choice.is_final) {
        for same in choice.sections.chunk_by(|a, b| a.symbol_tables == b.symbol_tables) {
            if !files.has_current_names(&same[0]).await {
                changed.extend(same.iter().map(|section| section.service.to_string()));
            }
        }
    }
    (window, Ok(choice))
}

fn select_sections(
    choices: Vec<Choice>,
    gaps: Vec<TimeRange>,
    needs: &Needs,
    skipped: &HashMap<TimeRange, BTreeSet<String>>,
    mut listing: Answer<()>,
) -> Result<Plan, Fault> {
    let Select { selector, profile_type, .. } = &needs.select;
    let of_type = profile_type.iter().map(|profile_type| Matcher::equal(PROFILE_TYPE, profile_type.to_string()));
    let selector = &of_type.fold(selector.clone(), Selector::and);
    let asked = profile_type.as_ref().map(AskedType::new);
    let (mut pieces, mut rest) = (Vec::new(), BTreeMap::from([(None, gaps)]));
    let mut coarse_days = Vec::new();
    // Most services have the same labels in all summaries.
    let mut parsed: HashMap<Arc<str>, (Arc<SharedLabels>, Option<bool>)> = HashMap::default();
    for Choice { summary, range, lacks_samples, is_final, sections } in choices {
        let has_hours = is_day(&summary);
        let FoundSummary { window, changed, deleted, files, .. } = summary;
        listing.completeness.add_if(changed.is_none(), Missing::History);
        let mut changed = changed.unwrap_or_default();
        // The section of a service is better than its late profiles alone.
        let has_section = |service: &String| is_final && sections.iter().any(|section| *section.service == **service);
        for service in changed.extract_if(.., has_section) {
            listing.completeness.add_if(selector.admits(SERVICE_NAME, &service), Missing::History);
        }
        let changed = changed.into_iter().chain(skipped.get(&window).into_iter().flatten().cloned());
        let mut missed: BTreeSet<String> = changed.filter(|service| selector.admits(SERVICE_NAME, service)).collect();
        let (mut chosen, mut first) = (Vec::new(), 0);
        for of_type in sections.chunk_by(|a, b| a.profile_type == b.profile_type) {
            let numbers = first..first + of_type.len();
            first = numbers.end;
            if asked.as_ref().is_some_and(|asked| !asked.may_be_among(&[of_type[0].profile_type.to_string()])) {
                continue;
            }
            for (at, section) in numbers.zip(of_type).filter(|(_, it)| selector.admits(SERVICE_NAME, &it.service)) {
                let (labels, matches) = match parsed.entry(section.labels.clone()) {
                    Entry::Occupied(known) => known.into_mut(),
                    Entry::Vacant(new) => {
                        let labels = Arc::new(SharedLabels::parse(&section.labels)?);
                        new.insert((labels.clone(), labels.matches(selector)))
                    }
                };
                let (matches, has_profile) = (*matches, has_profile(section, range, needs.content));
                if matches == Some(false) || has_profile == Some(false) {
                    continue;
                }
                let is_known = matches.is_some()
                    && needs.labels.iter().all(|name| labels.value(name).is_some())
                    && deleted.iter().all(|it| labels.matches(&it.selector) == Some(false));
                let is_exact = has_profile.is_some() && !(needs.annotations && section.has_annotations);
                if is_known && (is_exact || is_final) {
                    chosen.push((at, labels.clone()));
                } else {
                    missed.insert(section.service.to_string());
                }
            }
        }
        chosen.retain(|(at, _)| !missed.contains(&*sections[*at].service));
        if has_hours && missed.len() > if lacks_samples { 0 } else { MAX_MISSED_IN_DAY } {
            coarse_days.push(window);
        }
        if missed.len() > chosen.len() && !is_final {
            rest.entry(None).or_default().push(range);
            continue;
        }
        missed.into_iter().for_each(|service| rest.entry(Some(service)).or_default().push(range));
        let files = files.filter(|_| !chosen.is_empty());
        pieces.extend(files.map(|files| Arc::new(Piece { window, range, is_final, files, all: sections, chosen })));
    }
    Ok(Plan {
        pieces,
        rest: rest.into_iter().map(|(service, ranges)| (service, joined(ranges))).collect(),
        listing,
        coarse_days,
    })
}

/// Returns whether a section has data of a range, or `None` if that is unknown. Only series need a profile that starts in it.
fn has_profile(section: &Section, range: TimeRange, content: Content) -> Option<bool> {
    match section.times.filter(|times| times.overlaps(range)) {
        _ if content != Content::Series => Some(true),
        None => Some(false),
        Some(times) => (range.contains(times.from_nanos) || range.contains(times.to_nanos)).then_some(true),
    }
}

//! Integrates the readings of a selection over time, in total and by group.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::marks::Mark;
use flamestore_model::profilers::{ProfilerKind, ProfilerKinds};
use flamestore_model::time::MILLISECOND_NANOS;
use flamestore_model::{Annotation, Fault, Selector, SeriesPoints, TimeRange};
use serde::{Deserialize, Serialize};

use super::catalog::SeriesCatalog;
use super::extent::{CoveredTime, NanosRange, Steps, cover, unite};
use super::fold::{FoldOptions, InstanceSum};
use super::instance::{Instance, SeriesGroup};
use super::placement::{Placement, place};
use super::totals::Totals;
use super::weights::{TreePlan, Weights};
use super::{Quantities, QuantityKind, QuantityOptions, QuantitySeries};
use crate::budget;
use crate::group::LabelList;
use crate::series::annotate;
use crate::summary::{LoadRow, SectionLoad};

/// Computes the quantities of a range. Sums of different instances, or of different windows of the range, can be merged.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct QuantitySum {
    kind: QuantityKind,
    steps: Steps,
    options: QuantityOptions,
    #[serde(skip)]
    max_bytes: usize,
    total: Totals,
    /// The index in `groups` by labels.
    numbers: BTreeMap<LabelList, usize>,
    groups: Vec<Totals>,
    /// Memory of `numbers`, `groups`, `gaps` and `divided_services`.
    bytes: usize,
    annotations: BTreeMap<usize, BTreeSet<Annotation>>,
    weights: Option<Weights>,
    /// The duration of the longest profile in the range.
    #[serde(default)]
    longest_nanos: i64,
    /// By service, until [`QuantitySum::end_services`].
    #[serde(default)]
    gaps: BTreeMap<String, ServiceGaps>,
    #[serde(default)]
    is_estimate: bool,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    divided_services: BTreeSet<String>,
}

/// A gap is missing data only while another instance of its service has some, so it waits for all instances.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct ServiceGaps {
    covered: Vec<NanosRange>,
    instances: Vec<InstanceGaps>,
    /// Version 0.7 does not tell them.
    #[serde(default = "ProfilerKinds::all")]
    kinds: ProfilerKinds,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct InstanceGaps {
    /// Indexes in [`QuantitySum::groups`].
    groups: Vec<usize>,
    missing: Vec<NanosRange>,
}

impl InstanceSum for QuantitySum {
    fn add_instance(&mut self, instance: &Instance<'_>) -> Result<(), Fault> {
        if let Some(weights) = &mut self.weights {
            weights.add(instance, self.options.plans_by.as_deref());
            budget::within(weights.bytes(), self.max_bytes)?;
        }
        if !instance.is_present() && !instance.is_missing() {
            return Ok(());
        }
        for note in instance.notes() {
            annotate(self.annotations.entry(self.steps.index_of(note.time_nanos)).or_default(), &note.annotation);
        }
        let in_window = instance.readings.iter().filter(|reading| reading.is_in(instance.window));
        self.longest_nanos = in_window.map(|reading| reading.extent.nanos()).fold(self.longest_nanos, i64::max);
        let placements = place(instance, self.steps);
        self.total.add_instance(instance, &placements, &instance.whole);
        let groups = self.add_to_groups(instance, &placements)?;
        if (instance.is_filtered() || groups.len() > 1) && !self.divided_services.contains(instance.service()) {
            self.bytes += size_of::<String>() + instance.service().len();
            self.divided_services.insert(instance.service().to_owned());
        }

        let gaps = self.gaps.entry(instance.service().to_owned()).or_default();
        instance.presence.covered.iter().for_each(|extent| cover(&mut gaps.covered, *extent));
        if let Some(series) = instance.series().next() {
            gaps.kinds.insert(ProfilerKind::of(&series.labels));
        }
        if !instance.presence.missing.is_empty() {
            let missing = instance.presence.missing.clone();
            self.bytes += size_of::<InstanceGaps>() + size_of_val(&*groups) + size_of_val(&*missing);
            gaps.instances.push(InstanceGaps { groups, missing });
        }
        budget::within(self.bytes, self.max_bytes)
    }
}

impl QuantitySum {
    /// The caller must limit the number of steps. `max_bytes` limits the memory of the groups.
    pub fn new(kind: QuantityKind, range: TimeRange, options: QuantityOptions, max_bytes: usize) -> Self {
        let steps = Steps::new(NanosRange::of(range), options.step_ms);
        let total = Totals::new(steps, &options);
        QuantitySum {
            kind,
            steps,
            options,
            max_bytes,
            total,
            numbers: BTreeMap::new(),
            groups: Vec::new(),
            bytes: 0,
            annotations: BTreeMap::new(),
            weights: None,
            longest_nanos: 0,
            gaps: BTreeMap::new(),
            is_estimate: false,
            divided_services: BTreeSet::new(),
        }
    }

    /// Also collects what [`QuantitySum::tree_plan`] needs.
    #[must_use]
    pub fn with_weights(self) -> Self {
        QuantitySum { weights: Some(Weights::new(self.steps.range)), ..self }
    }

    /// Sets [`Quantities::is_estimate`], also for the sums that this one is merged into.
    #[must_use]
    pub fn estimated(self) -> Self {
        QuantitySum { is_estimate: true, ..self }
    }

    /// The options of a fold that adds a window of the range to this sum.
    pub fn fold_options(&self, window: TimeRange) -> FoldOptions {
        let range = TimeRange { from_nanos: self.steps.range.from, to_nanos: self.steps.range.until - 1 };
        FoldOptions { kind: self.kind, range, window: window.cut(range), ends_now: self.options.ends_now }
    }

    /// Adds a window of the range. `series` has all timed points of some services in [`read_range`](super::read_range), with
    /// all labels. Series that `selector` does not match only show when their instances ran.
    ///
    /// # Errors
    /// The groups need more memory than allowed.
    pub fn add(&mut self, window: TimeRange, series: &[SeriesPoints], selector: &Selector) -> Result<(), Fault> {
        let mut catalog = SeriesCatalog::new(self.fold_options(window), selector.clone());
        catalog.add_points(series);
        let mut fold = catalog.into_fold();
        for instance in 0..fold.instance_count() {
            fold.finish(instance, self)?;
        }
        self.end_services();
        Ok(())
    }

    /// Counts the missing data, and marks work that may count twice. The sum must have all selected instances of its services.
    pub fn end_services(&mut self) {
        for ServiceGaps { mut covered, instances, kinds } in std::mem::take(&mut self.gaps).into_values() {
            if kinds.are_several() {
                self.total.marks.insert(Mark::TWO_PROFILERS);
            }
            unite(&mut covered);
            for InstanceGaps { groups, missing } in instances {
                for gap in missing.iter().flat_map(|gap| gap.within(&covered)) {
                    self.total.add_missing(gap);
                    groups.iter().for_each(|group| self.groups[*group].add_missing(gap));
                }
            }
        }
    }

    /// Adds the selected sections of one service, as far as they are in a window. A load that reaches over the end of a step or
    /// of the window is divided in proportion.
    ///
    /// # Errors
    /// The groups need more memory than allowed.
    pub fn add_sections(&mut self, window: TimeRange, sections: &[SectionLoad]) -> Result<(), Fault> {
        let Some(window) = NanosRange::of(window).cut(self.steps.range) else { return Ok(()) };
        let all = || sections.iter().flat_map(|section| &section.rows);
        if !all().any(LoadRow::is_gap) {
            return sections.iter().try_for_each(|section| self.add_loads(window, section, &section.rows));
        }
        let with_data = all().filter(|load| !load.is_gap() && load.from_nanos < load.until_nanos);
        let mut covered = with_data.map(|load| NanosRange { from: load.from_nanos, until: load.until_nanos }).collect();
        unite(&mut covered);
        for section in sections {
            self.add_loads(window, section, &with_gaps_within(&section.rows, &covered))?;
        }
        Ok(())
    }

    fn add_loads(&mut self, window: NanosRange, section: &SectionLoad, loads: &[LoadRow]) -> Result<(), Fault> {
        // Most loads are much shorter than a step.
        let mut joined = Vec::new();
        let mut step = None::<NanosRange>;
        for load in loads {
            let fits = step.is_some_and(|step| step.contains(load.from_nanos) && load.until_nanos <= step.until);
            load.append_to(&mut joined, fits);
            if !fits {
                step = window
                    .contains(load.from_nanos)
                    .then(|| self.steps.around(load.from_nanos).1.cut(window))
                    .flatten();
            }
        }
        let loads = &joined;
        self.total.add_loads(window, loads, section.marks);
        if self.options.group_by.is_empty() {
            return Ok(());
        }
        let number = self.group(section.group.clone())?;
        let group = &mut self.groups[number];
        self.bytes -= group.bytes();
        group.add_loads(window, loads, section.marks);
        self.bytes += group.bytes();
        budget::within(self.bytes, self.max_bytes)
    }

    /// Returns the groups of an instance. It counts in each of them for all its time: a sample label that a profile lacks has
    /// the value 0. A series that has no profile in the range belongs to no group, unless the instance is idle in all of it.
    fn add_to_groups(&mut self, instance: &Instance<'_>, placements: &[Placement]) -> Result<Vec<usize>, Fault> {
        let mut numbers = Vec::new();
        if self.options.group_by.is_empty() {
            return Ok(numbers);
        }
        let is_idle = !instance.series().any(|series| series.is_in_range);
        let mut groups = instance.groups(Some(&self.options.group_by));
        while let Some(SeriesGroup { labels, series, parts }) = groups.next_group() {
            if is_idle || series.iter().any(|series| series.is_in_range) {
                let number = self.group(labels)?;
                let totals = &mut self.groups[number];
                self.bytes -= totals.bytes();
                totals.add_instance(instance, placements, parts);
                self.bytes += totals.bytes();
                numbers.push(number);
            }
        }
        Ok(numbers)
    }

    fn group(&mut self, labels: LabelList) -> Result<usize, Fault> {
        if let Some(number) = self.numbers.get(&labels) {
            return Ok(*number);
        }
        let totals = Totals::new(self.steps, &self.options);
        let texts = labels.iter().map(|pair| size_of_val(pair) + pair.0.len() + pair.1.len());
        self.bytes += totals.bytes() + texts.sum::<usize>();
        budget::within(self.bytes, self.max_bytes)?;
        self.numbers.insert(labels, self.groups.len());
        self.groups.push(totals);
        Ok(self.groups.len() - 1)
    }

    /// Adds a sum with the same range and options.
    ///
    /// # Errors
    /// The groups need more than `max_bytes`.
    pub fn merge(&mut self, other: QuantitySum, max_bytes: usize) -> Result<(), Fault> {
        self.max_bytes = max_bytes;
        self.total.merge(&other.total);
        self.longest_nanos = self.longest_nanos.max(other.longest_nanos);
        self.is_estimate |= other.is_estimate;
        self.divided_services.extend(other.divided_services);
        let mut new_numbers = BTreeMap::new();
        for (labels, number) in other.numbers {
            let group = self.group(labels)?;
            new_numbers.insert(number, group);
            let more = other.groups.get(number);
            self.groups[group].merge(more.ok_or_else(|| Fault::corrupt("a sum of quantities lacks a group"))?);
        }
        for (service, more) in other.gaps {
            let gaps = self.gaps.entry(service).or_default();
            gaps.covered.extend(more.covered);
            gaps.kinds.merge(more.kinds);
            for InstanceGaps { groups, missing } in more.instances {
                let groups = groups.iter().filter_map(|number| new_numbers.get(number)).copied().collect();
                gaps.instances.push(InstanceGaps { groups, missing });
            }
        }
        for (step, more) in other.annotations {
            more.iter().for_each(|annotation| annotate(self.annotations.entry(step).or_default(), annotation));
        }
        if let Some((weights, more)) = self.weights.as_mut().zip(other.weights) {
            weights.merge(more);
            budget::within(weights.bytes(), max_bytes)?;
        }
        Ok(())
    }

    /// The reads for a flame graph with the weights of the added profiles. It has no parts without
    /// [`QuantitySum::with_weights`].
    pub fn tree_plan(&self) -> TreePlan {
        self.weights.as_ref().map(Weights::plan).unwrap_or_default()
    }

    /// The same for each combination of the values of some labels.
    pub fn tree_plans_by(&self, labels: &[String], tolerated_error: f64) -> BTreeMap<LabelList, TreePlan> {
        self.weights.as_ref().map(|weights| weights.plans_by(labels, tolerated_error)).unwrap_or_default()
    }

    /// Keeps only the amounts, for a sum that is merged with another one of the same instances.
    pub fn forget_instances(&mut self) {
        self.groups.iter_mut().chain([&mut self.total]).for_each(Totals::forget_instances);
    }

    /// The services with an instance that the filter or the grouping has divided, as a label of samples does.
    pub fn divided_services(&self) -> &BTreeSet<String> {
        &self.divided_services
    }

    /// Whether a service in it has profiles of several [kinds](ProfilerKind) of profilers.
    pub fn has_two_profilers(&self) -> bool {
        self.total.marks.contains(Mark::TWO_PROFILERS)
    }

    /// Adds a mark to the total and all groups, or removes it.
    pub fn set_mark(&mut self, mark: Mark, applies: bool) {
        for totals in self.groups.iter_mut().chain([&mut self.total]) {
            totals.marks.set(mark, applies);
        }
    }

    /// Adds a mark of some services to the total, and to all groups except those of other services.
    pub fn mark_services(&mut self, mark: Mark, services: &[&str]) {
        if services.is_empty() {
            return;
        }
        self.total.marks.insert(mark);
        for (labels, number) in &self.numbers {
            if labels.iter().all(|(name, value)| name != SERVICE_NAME || services.contains(&value.as_str())) {
                self.groups[*number].marks.insert(mark);
            }
        }
    }

    /// Returns the time with data of each group.
    pub fn covered_by_group(&self) -> BTreeMap<LabelList, CoveredTime> {
        let time = |number: usize| CoveredTime::of(self.groups[number].covered().to_vec());
        self.numbers.iter().map(|(labels, number)| (labels.clone(), time(*number))).collect()
    }

    /// Returns the time with data for each value of a label of [`QuantityOptions::group_by`].
    pub fn covered_by(&self, label: &str) -> BTreeMap<String, CoveredTime> {
        let mut extents = BTreeMap::<&str, Vec<NanosRange>>::new();
        for (labels, number) in &self.numbers {
            let value = labels.iter().find(|(name, _)| name == label).map_or("", |(_, value)| value);
            extents.entry(value).or_default().extend(self.groups[*number].covered());
        }
        extents.into_iter().map(|(value, extents)| (value.to_owned(), CoveredTime::of(extents))).collect()
    }

    pub fn finish(self) -> Quantities {
        let QuantitySum { kind, steps, options, total, numbers, groups, mut annotations, is_estimate, .. } = self;
        let whole = total.amount();
        let has_steps = options.step_ms.is_some();
        let mut groups: Vec<Option<Totals>> = groups.into_iter().map(Some).collect();
        let take = |(labels, number): (LabelList, usize)| {
            let totals = groups[number].take().filter(Totals::has_data)?;
            // Rounding errors must not decide the order of equal groups.
            Some((totals.amount() as f32, labels, totals))
        };
        let mut groups: Vec<_> = numbers.into_iter().filter_map(take).collect();
        // Groups are already sorted by labels, and this sort is stable.
        groups.sort_by(|a, b| b.0.total_cmp(&a.0));
        let total_groups = groups.len();
        let rest = (options.limit > 0 && total_groups > options.limit).then(|| {
            let mut rest = Totals::new(steps, &QuantityOptions::default());
            groups.drain(options.limit..).for_each(|(_, _, group)| rest.merge(&group));
            rest.limit_to(&total);
            rest.finish(kind, whole, has_steps)
        });
        let listed = |(at, (_, labels, totals)): (usize, (f32, LabelList, Totals))| {
            let QuantitySeries { summary, points, .. } = totals.finish(kind, whole, has_steps);
            let has_points = options.points_limit == 0 || at < options.points_limit;
            QuantitySeries { labels, summary, points: if has_points { points } else { Vec::new() } }
        };
        let groups = groups.into_iter().enumerate().map(listed).collect();
        let mut total = total.finish(kind, whole, has_steps);
        for point in &mut total.points {
            let step = steps.index_of(point.time_ms.saturating_mul(MILLISECOND_NANOS));
            point.annotations.extend(annotations.remove(&step).unwrap_or_default());
        }
        let longest_profile_ms = self.longest_nanos / MILLISECOND_NANOS;
        Quantities { kind, total, groups, total_groups, rest, is_estimate, longest_profile_ms }
    }
}

/// Cuts the gaps of a section to the time in which any selected instance of its service has data.
fn with_gaps_within(loads: &[LoadRow], covered: &[NanosRange]) -> Vec<LoadRow> {
    let mut found = Vec::with_capacity(loads.len());
    for load in loads {
        if !load.is_gap() {
            found.push(*load);
            continue;
        }
        let gap = NanosRange { from: load.from_nanos, until: load.until_nanos };
        found.extend(gap.within(covered).map(|part| LoadRow {
            from_nanos: part.from,
            until_nanos: part.until,
            instance_seconds: load.instance_seconds * part.seconds() / gap.seconds(),
            ..LoadRow::default()
        }));
    }
    found
}

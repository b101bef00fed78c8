//! Integrates the readings of a selection over time, in total and by group.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_model::{Annotation, Fault, Selector, SeriesPoints, TimeRange};
use serde::{Deserialize, Serialize};

use super::extent::{CoveredTime, Extent, MILLISECOND, Steps, unite};
use super::instances::{Part, Service, by_service};
use super::presence::{self, Presence};
use super::readings::{self, Reading};
use super::totals::Totals;
use super::weights::{TreePlan, Weights};
use super::{Quantities, QuantityKind, QuantityOptions, QuantitySeries, StepExemplar};
use crate::budget;
use crate::group::{LabelList, key_of};
use crate::series::annotate;
use crate::summary::{LoadRow, SectionLoad};

/// Memory for each point of the service that is being added: its part, its reading, and its time in a schedule.
const BYTES_PER_POINT: usize = size_of::<Part<'_>>() + size_of::<Reading<'_>>() + size_of::<i64>();

/// Returns the memory for adding profiles to a sum. Services are added one at a time, so the largest one decides.
pub fn working_bytes(series: &[SeriesPoints]) -> usize {
    let points = |service: &Vec<&SeriesPoints>| service.iter().map(|one| one.points.len()).sum::<usize>();
    by_service(series).iter().map(points).max().unwrap_or(0).saturating_mul(BYTES_PER_POINT)
}

/// Computes the quantities of a range. The range can be added in several windows, and sums of different services or
/// tenants can be merged.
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
    /// Memory of `numbers` and `groups`.
    bytes: usize,
    annotations: BTreeMap<usize, BTreeSet<Annotation>>,
    weights: Option<Weights>,
    /// The duration of the longest profile in the range.
    #[serde(default)]
    longest_nanos: i64,
}

impl QuantitySum {
    /// The caller must limit the number of steps. `max_bytes` limits the memory of the groups.
    pub fn new(kind: QuantityKind, range: TimeRange, options: QuantityOptions, max_bytes: usize) -> Self {
        let steps = Steps::new(Extent::of(range), options.step_ms);
        let total = Totals::new(steps, options.exemplars);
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
        }
    }

    /// Also collects what [`QuantitySum::tree_plan`] needs.
    #[must_use]
    pub fn with_weights(self) -> Self {
        QuantitySum { weights: Some(Weights::new(self.steps.range)), ..self }
    }

    /// Adds a window of the range. `series` has all timed points of one tenant in [`read_range`](super::read_range), with
    /// all labels. Series that `selector` does not match only show the [schedule](super::needs_schedule) of their instances.
    ///
    /// # Errors
    /// The groups need more memory than allowed.
    pub fn add(&mut self, window: TimeRange, series: &[SeriesPoints], selector: &Selector) -> Result<(), Fault> {
        let Some(window) = Extent::of(window).cut(self.steps.range) else { return Ok(()) };
        let present = self.options.ends_now.then_some(self.steps.range.until);
        for found in by_service(series) {
            let service = Service::of(&found, selector);
            let instances = readings::of_service(&service, self.kind, present);
            if let Some(weights) = &mut self.weights {
                weights.add(window, &service.series, instances.iter().flat_map(|instance| &instance.readings));
                budget::within(weights.bytes(), self.max_bytes)?;
            }
            let mut group_of = vec![None; service.series.len()];
            for (instance, presence) in instances.iter().zip(presence::within(window, &instances)) {
                let has_profile = || instance.readings.iter().any(|reading| window.contains(reading.time()));
                if !presence.running.is_empty() || has_profile() {
                    let groups = self.groups_of(&instance.readings, &service, &mut group_of)?;
                    self.add_instance(&presence, &groups)?;
                    self.add_readings(&instance.readings, &group_of, window);
                }
            }
        }
        let series = series.iter().filter(|one| !one.notes.is_empty() && selector.matches(&one.labels));
        for note in series.flat_map(|one| &one.notes).filter(|note| window.contains(note.time_nanos)) {
            annotate(self.annotations.entry(self.steps.index_of(note.time_nanos)).or_default(), &note.annotation);
        }
        Ok(())
    }

    /// Adds the selected sections of one service, as far as they are in a window. A load that reaches over the end of a step or
    /// of the window is divided in proportion.
    ///
    /// # Errors
    /// The groups need more memory than allowed.
    pub fn add_sections(&mut self, window: TimeRange, sections: &[SectionLoad]) -> Result<(), Fault> {
        let Some(window) = Extent::of(window).cut(self.steps.range) else { return Ok(()) };
        let all = || sections.iter().flat_map(|section| &section.rows);
        if !all().any(LoadRow::is_gap) {
            return sections.iter().try_for_each(|section| self.add_loads(window, &section.group, &section.rows));
        }
        let with_data = all().filter(|load| !load.is_gap() && load.from_nanos < load.until_nanos);
        let mut covered = with_data.map(|load| Extent { from: load.from_nanos, until: load.until_nanos }).collect();
        unite(&mut covered);
        for SectionLoad { group, rows } in sections {
            self.add_loads(window, group, &with_gaps_within(rows, &covered))?;
        }
        Ok(())
    }

    fn add_loads(&mut self, window: Extent, group: &LabelList, loads: &[LoadRow]) -> Result<(), Fault> {
        // Most loads are much shorter than a step.
        let mut joined = Vec::new();
        let mut step = None::<Extent>;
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
        self.total.add_loads(window, loads);
        if self.options.group_by.is_empty() {
            return Ok(());
        }
        let number = self.group(group.clone())?;
        let group = &mut self.groups[number];
        self.bytes -= group.bytes();
        group.add_loads(window, loads);
        self.bytes += group.bytes();
        budget::within(self.bytes, self.max_bytes)
    }

    /// Returns the groups of an instance, and enters the group of each of its series. A series that has no profile in the
    /// range belongs to no group, unless the instance is idle for the whole range.
    fn groups_of(
        &mut self,
        readings: &[Reading<'_>],
        service: &Service<'_>,
        group_of: &mut [Option<usize>],
    ) -> Result<BTreeSet<usize>, Fault> {
        let mut found = BTreeSet::new();
        if self.options.group_by.is_empty() {
            return Ok(found);
        }
        let range = self.steps.range;
        let is_in_range = |reading: &Reading<'_>| reading.extent.cut(range).is_some() || range.contains(reading.time());
        let is_idle = !readings.iter().any(is_in_range);
        for part in readings.iter().filter(|reading| is_idle || is_in_range(reading)).flat_map(|r| r.parts) {
            let series = part.series as usize;
            if group_of[series].is_none() {
                let group = self.group(key_of(service.series[series], &self.options.group_by))?;
                group_of[series] = Some(group);
                found.insert(group);
            }
        }
        Ok(found)
    }

    fn group(&mut self, labels: LabelList) -> Result<usize, Fault> {
        if let Some(number) = self.numbers.get(&labels) {
            return Ok(*number);
        }
        let totals = Totals::new(self.steps, self.options.exemplars);
        let texts = labels.iter().map(|pair| size_of_val(pair) + pair.0.len() + pair.1.len());
        self.bytes += totals.bytes() + texts.sum::<usize>();
        budget::within(self.bytes, self.max_bytes)?;
        self.numbers.insert(labels, self.groups.len());
        self.groups.push(totals);
        Ok(self.groups.len() - 1)
    }

    /// An instance counts in each of its groups for all its time: a sample label that a profile lacks has the value 0.
    fn add_instance(&mut self, presence: &Presence, groups: &BTreeSet<usize>) -> Result<(), Fault> {
        self.total.add_instance(presence);
        for group in groups {
            let group = &mut self.groups[*group];
            self.bytes -= group.bytes();
            group.add_instance(presence);
            self.bytes += group.bytes();
            budget::within(self.bytes, self.max_bytes)?;
        }
        Ok(())
    }

    fn add_readings(&mut self, readings: &[Reading<'_>], group_of: &[Option<usize>], window: Extent) {
        let mut by_group = Vec::new();
        let mut overlaps = Vec::new();
        // The step in which the last reading has ended. Most readings are within that.
        let mut last = None::<(usize, Extent)>;
        for reading in readings {
            let Part { time, point, .. } = reading.parts[0];
            overlaps.clear();
            match (reading.extent.cut(window), last) {
                (Some(extent), Some((step, around))) if around.covers(extent) => {
                    overlaps.push((step, extent.seconds()))
                }
                (Some(extent), _) => {
                    overlaps.extend(self.steps.overlaps(extent));
                    last = Some(self.steps.around(extent.until - 1));
                }
                (None, _) if window.contains(time) => {}
                (None, _) => continue,
            }
            self.longest_nanos = self.longest_nanos.max(reading.extent.nanos());
            let add = |to: &mut Totals, total: i64| {
                let profile =
                    StepExemplar { profile_id: point.profile_id, time_ms: time.div_euclid(MILLISECOND), total };
                to.add(&overlaps, total as f64 * reading.factor, reading.measured_share, profile);
                if window.contains(time) {
                    to.count(total);
                }
            };
            if let [part] = reading.parts {
                add(&mut self.total, point.total);
                group_of[part.series as usize].into_iter().for_each(|group| add(&mut self.groups[group], point.total));
                continue;
            }
            add(&mut self.total, reading.total());
            by_group.clear();
            by_group.extend(reading.parts.iter().filter_map(|p| Some((group_of[p.series as usize]?, p.point.total))));
            by_group.sort_unstable();
            for parts in by_group.chunk_by(|a, b| a.0 == b.0) {
                add(&mut self.groups[parts[0].0], parts.iter().map(|part| part.1).fold(0, i64::saturating_add));
            }
        }
    }

    /// Adds a sum with the same range and options.
    ///
    /// # Errors
    /// The groups need more than `max_bytes`.
    pub fn merge(&mut self, other: QuantitySum, max_bytes: usize) -> Result<(), Fault> {
        self.max_bytes = max_bytes;
        self.total.merge(&other.total);
        self.longest_nanos = self.longest_nanos.max(other.longest_nanos);
        for (labels, number) in other.numbers {
            let group = self.group(labels)?;
            let more = other.groups.get(number);
            self.groups[group].merge(more.ok_or_else(|| Fault::corrupt("a sum of quantities lacks a group"))?);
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

    /// Returns the time with data for each value of a label of [`QuantityOptions::group_by`].
    pub fn covered_by(&self, label: &str) -> BTreeMap<String, CoveredTime> {
        let mut extents = BTreeMap::<&str, Vec<Extent>>::new();
        for (labels, number) in &self.numbers {
            let value = labels.iter().find(|(name, _)| name == label).map_or("", |(_, value)| value);
            extents.entry(value).or_default().extend(self.groups[*number].covered());
        }
        extents.into_iter().map(|(value, extents)| (value.to_owned(), CoveredTime::of(extents))).collect()
    }

    pub fn finish(self) -> Quantities {
        let QuantitySum { kind, steps, options, total, numbers, groups, mut annotations, longest_nanos, .. } = self;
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
            let mut rest = Totals::new(steps, false);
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
            let step = steps.index_of(point.time_ms.saturating_mul(MILLISECOND));
            point.annotations.extend(annotations.remove(&step).unwrap_or_default());
        }
        Quantities { kind, total, groups, total_groups, rest, longest_profile_ms: longest_nanos / MILLISECOND }
    }
}

/// Cuts the gaps of a section to the time in which any selected instance of its service has data.
fn with_gaps_within(loads: &[LoadRow], covered: &[Extent]) -> Vec<LoadRow> {
    let mut found = Vec::with_capacity(loads.len());
    for load in loads {
        if !load.is_gap() {
            found.push(*load);
            continue;
        }
        let gap = Extent { from: load.from_nanos, until: load.until_nanos };
        found.extend(gap.within(covered).map(|part| LoadRow {
            from_nanos: part.from,
            until_nanos: part.until,
            instance_seconds: load.instance_seconds * part.seconds() / gap.seconds(),
            ..LoadRow::default()
        }));
    }
    found
}

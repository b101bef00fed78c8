//! Splits a normalised pprof into series: one for each label group and sample type.

use std::sync::Arc;

use flamestore_contract::DroppedLabels;
use flamestore_limits::Limits;
use flamestore_limits::relabel::relabel;
use flamestore_model::labels::names;
use flamestore_model::{Fault, Label, Labels, LabelsBuilder, StoredSeries, dropped};
use flamestore_pprof::{Normalized, Profile, StrRef};

use crate::labels::{self, SeriesLabels};
use crate::losses::Losses;
use crate::surplus::{drop_sample_labels, drop_surplus, max_labels};

/// The result of [`into_series`].
#[derive(Debug, Default)]
pub struct SplitOutcome {
    /// Empty if the tenant's rules dropped everything.
    pub series: Vec<StoredSeries>,
    /// Number of samples that are not stored because of the tenant's rules.
    pub dropped_samples: u64,
    /// Number of samples with a label value that was cut.
    pub cut_labels: u64,
    /// Sample labels that no series can have.
    pub dropped_labels: DroppedLabels,
    /// Labels of a pod were dropped, because a series had too many.
    pub has_lost_labels: bool,
    /// The profile was made to fit, here or by its sender.
    pub is_reduced: bool,
}

/// Whether the tenant's relabeling rules change a profile.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rules {
    Apply,
    AlreadyApplied,
}

/// Removes the sample labels that a label of the series overrides. The limit of series may drop all that remain.
pub(crate) fn remove_overridden(normalized: &mut Normalized, series: &SeriesLabels, limits: &Limits) {
    let is_overridden = |name: &str| {
        let is_renamed = !limits.disable_label_sanitization && name.contains('.');
        if is_renamed { series.get(&name.replace('.', "_")).is_some() } else { series.get(name).is_some() }
    };
    for group in &mut normalized.groups {
        let profile = &normalized.profile;
        group.labels.retain(|label| !is_overridden(profile.str(label.0)) || Losses::is_record(profile, label));
    }
}

/// Splits a profile into the series to store and applies the tenant's rules. The rules for sample types see the series
/// labels and the type and unit of a value column, and can drop the column. The rules for series see the labels of a
/// group of samples, and can change them or drop the group.
pub fn into_series(
    normalized: &Normalized,
    series: &SeriesLabels,
    limits: &Limits,
    rules: Rules,
) -> Result<SplitOutcome, Fault> {
    let profile = &normalized.profile;
    let columns: Vec<u32> = (0u32..)
        .zip(&profile.sample_types)
        .filter(|(_, of_type)| {
            let mut labels = series.with_promoted(std::iter::empty());
            labels.set(names::TYPE, profile.str(of_type.kind)).set(names::UNIT, profile.str(of_type.unit));
            rules == Rules::AlreadyApplied || relabel(limits.sample_type_relabeling_rules.iter(), &mut labels)
        })
        .map(|(column, _)| column)
        .collect();
    let mut out =
        SplitOutcome { series: Vec::with_capacity(normalized.groups.len() * columns.len()), ..SplitOutcome::default() };
    let mut sample_names = SampleLabelNames { names: Vec::new(), keeps_dots: limits.disable_label_sanitization };
    let max_sample_labels = match limits.max_profile_stacktrace_sample_labels {
        0 => usize::MAX,
        max => max as usize,
    };
    let mut derived = DerivedLabels::default();
    for (group, samples) in (0u32..).zip(&normalized.groups) {
        let (losses, pairs) = Losses::among(profile, &samples.labels);
        let lost_earlier = losses.label_names.map(|names| sample_names.stored(names));
        let (pairs, surplus) = pairs.split_at(pairs.len().min(max_sample_labels));
        let surplus = Vec::from_iter(surplus.iter().map(|(name, _)| sample_names.stored(profile.str(*name))));
        let labels = series.with_promoted(sample_names.labels(profile, pairs));
        let labels = if rules == Rules::Apply { labels::relabelled(labels, limits) } else { Some(labels) };
        let Some(mut labels) = labels.filter(|_| !columns.is_empty()) else {
            out.dropped_samples += samples.rows.len() as u64;
            continue;
        };
        let of_pod = drop_surplus(&mut labels, series, limits);
        out.has_lost_labels |= !of_pod.is_empty();
        let of_samples = sample_names.names.iter().map(|(_, name)| &**name);
        let mut lost = drop_sample_labels(&mut labels, of_samples, series, limits);
        lost.extend(surplus.iter().map(|name| &**name));
        lost.extend(lost_earlier.iter().flat_map(|names| names.split(',')));
        for name in &lost {
            out.dropped_labels.insert(name);
        }
        lost.extend(of_pod.iter().map(|name| &**name));
        if labels::cut_sample_labels(&mut labels, series, limits) {
            out.cut_labels += samples.rows.len() as u64;
        }
        labels::validate(&labels, max_labels(&labels, series, limits), limits)?;
        if !lost.is_empty() {
            dropped::record(&mut labels, lost);
        }
        losses.mark(&mut labels);
        out.is_reduced |= losses.is_reduced;
        for (column, labels) in columns.iter().zip(derived.build(profile, &columns, &labels)) {
            out.series.push(StoredSeries { labels, group, column: *column });
        }
    }
    Ok(out)
}

/// The names of the sample labels of the previous group. The next group usually has the same names, so they share
/// memory.
struct SampleLabelNames {
    names: Vec<(StrRef, Arc<str>)>,
    keeps_dots: bool,
}

impl SampleLabelNames {
    fn stored(&self, name: &str) -> Arc<str> {
        if self.keeps_dots { name.into() } else { name.replace('.', "_").into() }
    }

    fn labels(&mut self, profile: &Profile, pairs: &[(StrRef, StrRef)]) -> impl Iterator<Item = Label> {
        self.names.truncate(pairs.len());
        pairs.iter().enumerate().map(|(at, (name, value))| {
            let name = match self.names.get(at) {
                Some((known, text)) if known == name => text.clone(),
                _ => {
                    let text = self.stored(profile.str(*name));
                    self.names.truncate(at);
                    self.names.push((*name, text.clone()));
                    text
                }
            };
            Label { name, value: profile.str(*value).into() }
        })
    }
}

/// The labels that the server derives from the sample type, the profile name and the service. Most groups of a profile
/// have the same ones, so they share memory.
#[derive(Default)]
struct DerivedLabels {
    name: Arc<str>,
    service: Arc<str>,
    /// The derived labels of each column, sorted by name.
    of_columns: Vec<[Label; 6]>,
}

impl DerivedLabels {
    /// Returns the final labels of a group for each column.
    fn build(&mut self, profile: &Profile, columns: &[u32], labels: &LabelsBuilder) -> impl Iterator<Item = Labels> {
        let value = |name| labels.value(name).cloned().unwrap_or_default();
        let name = value(names::PROFILE_NAME);
        let service = value(names::SERVICE_NAME);
        if self.of_columns.is_empty() || self.name != name || self.service != service {
            let of = |column: &u32| of_column(profile, *column, &name, &service);
            self.of_columns = columns.iter().map(of).collect();
            self.name = name;
            self.service = service;
        }
        self.of_columns.iter().map(|over| labels.build_with(over))
    }
}

fn of_column(profile: &Profile, column: u32, name: &str, service: &Arc<str>) -> [Label; 6] {
    let of_type = profile.sample_types.get(column as usize).copied().unwrap_or_default();
    let kind = profile.str(of_type.kind);
    let unit = profile.str(of_type.unit);
    let period_kind = profile.str(profile.period_type.kind);
    let period_unit = profile.str(profile.period_type.unit);
    let label = |name: &str, value: &str| Label { name: name.into(), value: value.into() };
    // The id of the type is split at its colons, so its parts cannot have any. Events of perf do: `cycles:u`.
    let id = [name, kind, unit, period_kind, period_unit].map(|part| part.replace(':', "_")).join(":");
    [
        label(names::PERIOD_TYPE, period_kind),
        label(names::PERIOD_UNIT, period_unit),
        label(names::PROFILE_TYPE, &id),
        Label { name: names::SERVICE_NAME_PRIVATE.into(), value: service.clone() },
        label(names::TYPE, kind),
        label(names::UNIT, unit),
    ]
}

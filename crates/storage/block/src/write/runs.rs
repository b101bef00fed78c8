//! Surveys a dataset before it is written: counts its rows and plans the row groups.

use std::collections::BTreeMap;
use std::ops::Range;

use flamestore_flamegraph::quantity::SeriesInstance;
use flamestore_model::{Fault, Labels, ProfileId};
use foldhash::fast::RandomState;
use hashbrown::{HashMap, HashSet};

use crate::write::hours::{HourSurvey, SeriesHour};
use crate::write::input::ProfileInput;
use crate::write::instances::InstanceSurvey;
use crate::write::stream::{DatasetStream, Pass, ProfileSink};

/// Smaller row groups are combined, because each adds a few hundred bytes to the footer.
pub(crate) const MIN_GROUP_ROWS: u64 = 64 << 10;
/// Maximum number of rows of a row group. For samples, the row group ends with the profile that exceeds it.
pub const MAX_GROUP_ROWS: u64 = 1 << 20;
/// A dictionary of values is used if each value occurs this often on average …
const MIN_REPEATS: usize = 4;
/// … and if there are at most this many distinct values.
pub(crate) const MAX_DISTINCT: usize = 128 << 10;

/// One profile type of a dataset. Its rows are consecutive in each file.
#[derive(Debug, Default)]
pub(crate) struct Run {
    pub(crate) profile_type: String,
    pub(crate) series: usize,
    pub(crate) profiles: u64,
    pub(crate) samples: u64,
    /// Whether a dictionary is used for the values.
    pub(crate) few_values: bool,
    /// Empty unless its rows are sorted by hour. They are sorted by series and time.
    pub(crate) hours: Vec<SeriesHour>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct SeriesSurvey {
    pub(crate) profiles: u64,
    pub(crate) samples: u64,
    pub(crate) min_time: i64,
    pub(crate) max_time: i64,
    pub(crate) total: i64,
    pub(crate) period: i64,
}

/// The survey of one dataset. It receives the profiles as a sink.
#[derive(Default)]
pub(crate) struct Survey {
    service: String,
    pub(crate) runs: Vec<Run>,
    /// The series with profiles.
    pub(crate) series: Vec<SeriesSurvey>,
    /// The instance of each of these series.
    pub(crate) instances: Vec<SeriesInstance>,
    pub(crate) profiles: u64,
    pub(crate) samples: u64,
    pub(crate) spans: bool,
    pub(crate) traces: bool,
    pub(crate) annotations: bool,
    /// Label name → number of values.
    pub(crate) labels: BTreeMap<String, u64>,
    seen: SurveyState,
}

/// State that is needed only during the survey.
#[derive(Default)]
struct SurveyState {
    labels: HashMap<String, HashSet<String, RandomState>, RandomState>,
    distinct: Distinct,
    /// `None` if the block cannot be sorted by hour.
    hours: Option<HourSurvey>,
    instances: InstanceSurvey,
    series: Option<(String, Labels)>,
    period: i64,
    /// Time and id of the last profile of the current series.
    at: Option<(i64, ProfileId)>,
}

impl Survey {
    /// Reads all profiles once and checks their order.
    pub(crate) fn of(dataset: &mut dyn DatasetStream, may_sort_by_hour: bool) -> Result<Self, Fault> {
        let mut survey = Survey { service: dataset.service_name().to_owned(), ..Survey::default() };
        survey.seen.hours = may_sort_by_hour.then(HourSurvey::default);
        dataset.profiles(Pass::Survey, &mut survey)?;
        survey.end_run();
        let seen = std::mem::take(&mut survey.seen);
        survey.labels = seen.labels.into_iter().map(|(name, values)| (name, values.len() as u64)).collect();
        survey.instances = seen.instances.finish(dataset)?;
        Ok(survey)
    }

    fn broken(&self, what: &str) -> Fault {
        Fault::internal(format!("block input: {what} in service {:?}", self.service))
    }

    fn end_run(&mut self) {
        let Some(run) = self.runs.last_mut() else { return };
        run.few_values = std::mem::take(&mut self.seen.distinct).few(run.samples);
        run.hours = self.seen.hours.as_mut().map(HourSurvey::end_type).unwrap_or_default();
    }

    /// Starts a series at its first profile, and a run at its first series.
    fn begin(&mut self) -> Result<(), Fault> {
        let Some((profile_type, labels)) = self.seen.series.clone() else {
            return Err(self.broken("a profile has no series"));
        };
        if self.runs.last().is_none_or(|run| run.profile_type != profile_type) {
            self.end_run();
            self.runs.push(Run { profile_type, ..Run::default() });
        }
        if let Some(run) = self.runs.last_mut() {
            run.series += 1;
        }
        for label in &labels {
            let values = match self.seen.labels.get_mut(&*label.name) {
                Some(values) => values,
                None => self.seen.labels.entry(label.name.to_string()).or_default(),
            };
            if !values.contains(&*label.value) {
                values.insert(label.value.to_string());
            }
        }
        self.series.push(SeriesSurvey {
            profiles: 0,
            samples: 0,
            min_time: i64::MAX,
            max_time: i64::MIN,
            total: 0,
            period: self.seen.period,
        });
        Ok(())
    }
}

impl ProfileSink for Survey {
    fn series(&mut self, labels: &Labels, profile_type: &str, period: i64) -> Result<(), Fault> {
        if self.seen.series.as_ref().is_some_and(|(t, l)| (&**t, l) >= (profile_type, labels)) {
            return Err(self.broken("series are out of order"));
        }
        self.seen.series = Some((profile_type.to_owned(), labels.clone()));
        self.seen.at = None;
        self.seen.period = period;
        self.seen.instances.series(labels, profile_type, period)
    }

    fn profile(&mut self, profile: &ProfileInput<'_>) -> Result<(), Fault> {
        let at = (profile.time_nanos, profile.profile_id);
        match self.seen.at.replace(at) {
            None => self.begin()?,
            Some(last) if last > at => return Err(self.broken("profiles are out of order")),
            Some(_) => {}
        }
        let mut total = 0i64;
        profile.values.each(|_, v| {
            total = total.saturating_add(v);
            self.seen.distinct.add(v);
        });
        let samples = profile.stacks.len() as u64;
        if let Some(one) = self.series.last_mut() {
            one.profiles += 1;
            one.samples += samples;
            one.min_time = one.min_time.min(profile.time_nanos);
            one.max_time = one.max_time.max(profile.time_nanos);
            one.total = one.total.saturating_add(total);
        }
        if let Some(run) = self.runs.last_mut() {
            run.profiles += 1;
            run.samples += samples;
        }
        if let Some(hours) = &mut self.seen.hours {
            hours.add(self.series.len() - 1, profile.time_nanos, samples);
        }
        self.profiles += 1;
        self.samples += samples;
        self.spans |= profile.span_ids.iter().any(|id| *id != 0);
        self.traces |= profile.trace_ids.iter().any(|id| *id != 0);
        self.annotations |= !profile.annotations.is_empty();
        self.seen.instances.profile(profile)
    }
}

/// Counts the distinct values of a run, up to [`MAX_DISTINCT`].
#[derive(Default)]
pub(crate) struct Distinct {
    seen: HashSet<i64, RandomState>,
    last: i64,
    many: bool,
}

impl Distinct {
    pub(crate) fn add(&mut self, value: i64) {
        if self.many || (value == self.last && !self.seen.is_empty()) {
            return;
        }
        self.last = value;
        self.seen.insert(value);
        if self.seen.len() > MAX_DISTINCT {
            self.many = true;
            self.seen = HashSet::default();
        }
    }

    pub(crate) fn few(&self, of: u64) -> bool {
        !self.many && self.seen.len() as u64 * MIN_REPEATS as u64 <= of
    }
}

/// Combines consecutive runs into row groups of samples, given the number of rows of each run.
pub(crate) fn groups(rows: impl Iterator<Item = u64>) -> Vec<Range<usize>> {
    let mut groups: Vec<Range<usize>> = Vec::new();
    let mut open = 0u64;
    for (i, n) in rows.enumerate() {
        match groups.last_mut() {
            Some(group) if open < MIN_GROUP_ROWS && open + n <= MAX_GROUP_ROWS => {
                group.end = i + 1;
                open += n;
            }
            _ => {
                groups.push(i..i + 1);
                open = n;
            }
        }
    }
    groups
}

/// Fails if there are too many profiles. Row numbers have 32 bits; only those of samples have 64.
pub(crate) fn check_sizes(surveys: &[Survey]) -> Result<(), Fault> {
    let profiles: u64 = surveys.iter().map(|s| s.profiles).sum();
    if profiles > u64::from(u32::MAX) {
        return Err(Fault::internal(format!(
            "a block can have at most 4294967295 profiles, but there are {profiles}: flush earlier"
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_consecutive_runs_share_a_row_group() {
        let m = MIN_GROUP_ROWS;
        assert_eq!(groups([1, 2, m, 1, m, m].into_iter()), [0..3, 3..5, 5..6]);
        assert_eq!(groups([1, MAX_GROUP_ROWS, 1].into_iter()), [0..1, 1..2, 2..3]);
        assert_eq!(groups(std::iter::empty()), Vec::<Range<usize>>::new());
    }
}

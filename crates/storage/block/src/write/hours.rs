//! Sorts the rows of a large profile type by hour first, so that a short range is in few pages. See ADR 38.
//!
//! Profiles arrive series by series. The survey counts the rows of each hour, which gives every profile its [`Place`] at
//! once. Its rows wait in a [`Spool`] until the type is complete.

mod spool;

use flamestore_model::time::HOUR_NANOS;
use flamestore_model::{Fault, TimeRange};

use crate::layout::{MAX_HOURS, hour_count, hour_of};
use crate::write::series::changed;
pub(crate) use spool::Spool;

/// A block of one hour also has some late profiles of the hour before.
const MIN_NANOS: i64 = 2 * HOUR_NANOS;
/// With fewer samples in an average hour, the whole type has only a few pages.
const MIN_HOUR_SAMPLES: u64 = 8 << 10;
/// With fewer profiles in an average hour of a series, the list of its hours would cost about as much as its profiles.
const MIN_HOUR_PROFILES: u64 = 8;

/// The profiles of one series in one hour.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SeriesHour {
    /// The index of the series in its dataset.
    pub(crate) series: usize,
    /// The times of the first and the last profile.
    pub(crate) range: TimeRange,
    pub(crate) profiles: u32,
    pub(crate) samples: u64,
}

/// Collects the hours of the series of one profile type.
#[derive(Default)]
pub(crate) struct HourSurvey {
    hours: Vec<SeriesHour>,
    range: Option<TimeRange>,
}

impl HourSurvey {
    pub(crate) fn add(&mut self, series: usize, time_nanos: i64, samples: u64) {
        let instant = TimeRange { from_nanos: time_nanos, to_nanos: time_nanos };
        if hour_count(*self.range.insert(self.range.map_or(instant, |range| range.span(instant)))) > MAX_HOURS {
            self.hours = Vec::new();
            return;
        }
        match self.hours.last_mut() {
            Some(last) if last.series == series && hour_of(last.range.from_nanos) == hour_of(time_nanos) => {
                last.range.to_nanos = time_nanos;
                last.profiles = last.profiles.saturating_add(1);
                last.samples += samples;
            }
            _ => self.hours.push(SeriesHour { series, range: instant, profiles: 1, samples }),
        }
    }

    /// Returns the hours, or none if the type is better sorted by series.
    pub(crate) fn end_type(&mut self) -> Vec<SeriesHour> {
        let HourSurvey { mut hours, range } = std::mem::take(self);
        let (Some(range), [first, .., last]) = (range, &hours[..]) else { return Vec::new() };
        let profiles: u64 = hours.iter().map(|hour| u64::from(hour.profiles)).sum();
        let samples: u64 = hours.iter().map(|hour| hour.samples).sum();
        let pays = first.series != last.series
            && range.nanos() >= MIN_NANOS
            && samples >= MIN_HOUR_SAMPLES * hour_count(range) as u64
            && profiles >= MIN_HOUR_PROFILES * hours.len() as u64;
        hours.truncate(if pays { hours.len() } else { 0 });
        hours.shrink_to_fit();
        hours
    }
}

/// The row of a profile, and that of its first sample.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) profile: u32,
    pub(crate) sample: u64,
}

impl Place {
    /// The number of profiles of the block was checked, so it cannot overflow unless the input changes.
    pub(crate) fn advance(&mut self, profiles: u32, samples: u64) -> Result<(), Fault> {
        self.profile = self.profile.checked_add(profiles).ok_or_else(changed)?;
        self.sample += samples;
        Ok(())
    }
}

/// The next free rows in each hour of a profile type.
pub(crate) struct HourPlaces {
    first_hour: i64,
    next: Vec<Place>,
}

impl HourPlaces {
    /// `start` is the place of the type.
    pub(crate) fn new(hours: &[SeriesHour], mut start: Place) -> Result<Self, Fault> {
        let range = hours.iter().map(|hour| hour.range).reduce(TimeRange::span).ok_or_else(changed)?;
        let first_hour = hour_of(range.from_nanos);
        let mut places = HourPlaces { first_hour, next: vec![Place::default(); hour_count(range)] };
        for hour in hours {
            let at = places.index(hour.range.from_nanos)?;
            places.next[at].advance(hour.profiles, hour.samples)?;
        }
        for next in &mut places.next {
            let size = std::mem::replace(next, start);
            start.advance(size.profile, size.sample)?;
        }
        Ok(places)
    }

    pub(crate) fn hour_count(&self) -> usize {
        self.next.len()
    }

    /// The position of the hour of a time.
    pub(crate) fn index(&self, time_nanos: i64) -> Result<usize, Fault> {
        let at = usize::try_from(hour_of(time_nanos) - self.first_hour).ok();
        at.filter(|at| *at < self.next.len()).ok_or_else(changed)
    }

    /// The place of the next profile of the hour of a time.
    pub(crate) fn next(&mut self, time_nanos: i64) -> Result<&mut Place, Fault> {
        let at = self.index(time_nanos)?;
        Ok(&mut self.next[at])
    }
}

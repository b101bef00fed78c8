//! Writes the series and profiles of one dataset, as they arrive or hour by hour.

use std::slice;

use flamestore_model::{Fault, Labels};
use parquet::data_type::ByteArray;

use crate::write::Writer;
use crate::write::hours::{HourPlaces, Place, SeriesHour, Spool};
use crate::write::input::ProfileInput;
use crate::write::runs::{Run, Survey};
use crate::write::series::{SeriesPlace, changed};
use crate::write::stream::ProfileSink;

/// Number of profiles between two calls of `on_progress`.
const PROGRESS_INTERVAL: u32 = 1 << 8;

pub(super) struct DatasetWriter<'w, 't> {
    writer: &'w mut Writer<'t>,
    service: ByteArray,
    survey: &'w Survey,
    later_types: slice::Iter<'w, Run>,
    profile_type: ByteArray,
    /// `None` if the current type is sorted by series.
    by_hour: Option<ByHour<'w>>,
    /// The number of series so far.
    written: usize,
    /// The current series as long as it has no profile.
    series: Option<(Labels, ByteArray)>,
    /// The id of the current series after its first profile.
    series_id: Option<u32>,
}

struct ByHour<'w> {
    /// Those of the series that have not begun.
    later_hours: &'w [SeriesHour],
    places: HourPlaces,
    spool: Spool,
}

impl<'w, 't> DatasetWriter<'w, 't> {
    pub(super) fn new(writer: &'w mut Writer<'t>, service: ByteArray, survey: &'w Survey) -> Self {
        DatasetWriter {
            writer,
            service,
            survey,
            later_types: survey.runs.iter(),
            profile_type: ByteArray::from(""),
            by_hour: None,
            written: 0,
            series: None,
            series_id: None,
        }
    }

    pub(super) fn finish(mut self) -> Result<(), Fault> {
        if self.written < self.survey.series.len() {
            return Err(changed());
        }
        self.end_type()
    }

    fn start_type(&mut self, profile_type: ByteArray) -> Result<(), Fault> {
        self.end_type()?;
        let hours = &self.later_types.next().ok_or_else(changed)?.hours;
        if !hours.is_empty() {
            let places = HourPlaces::new(hours, self.writer.next)?;
            let spool = Spool::new(places.hour_count(), self.writer.options.spill.clone());
            self.by_hour = Some(ByHour { later_hours: hours, places, spool });
        }
        if let Some(roll_ups) = &mut self.writer.roll_ups {
            roll_ups.start_type(&self.service, &profile_type);
        }
        self.profile_type = profile_type;
        Ok(())
    }

    fn end_type(&mut self) -> Result<(), Fault> {
        let writer = &mut *self.writer;
        writer.roll_ups.iter_mut().try_for_each(|roll_ups| roll_ups.end_type())?;
        let Some(ByHour { mut spool, .. }) = self.by_hour.take() else { return Ok(()) };
        while let Some((series, profile)) = spool.pop()? {
            let place = writer.profile(&self.service, &self.profile_type, series, &profile)?;
            if let Some(roll_ups) = &mut writer.roll_ups {
                roll_ups.add_by_hour(&profile, place)?;
            }
            if let Some(spans) = &mut writer.rolled_spans {
                spans.profile(series, &profile, place)?;
            }
            if place.profile.is_multiple_of(PROGRESS_INTERVAL) {
                writer.report_progress(spool.held_bytes())?;
            }
        }
        writer.roll_ups.iter_mut().try_for_each(|roll_ups| roll_ups.end_hours())
    }

    fn start_series(&mut self, labels: &Labels, profile_type: ByteArray) -> Result<u32, Fault> {
        if self.written == 0 || profile_type != self.profile_type {
            self.start_type(profile_type)?;
        }
        let survey = self.survey.series.get(self.written).ok_or_else(changed)?;
        let instance = self.survey.instances.get(self.written).ok_or_else(changed)?;
        let place = match &mut self.by_hour {
            Some(by_hour) => SeriesPlace::ByHour(by_hour.take_hours(self.written)?),
            None => SeriesPlace::Together(self.writer.next),
        };
        self.written += 1;
        let id = self.writer.series.series(&self.service, &self.profile_type, labels, survey, instance, &place)?;
        if let Some(roll_ups) = &mut self.writer.roll_ups {
            roll_ups.start_series(id)?;
        }
        Ok(id)
    }
}

impl ByHour<'_> {
    /// Returns the hours of the next series with their places.
    fn take_hours(&mut self, series: usize) -> Result<Vec<(SeriesHour, Place)>, Fault> {
        let own;
        (own, self.later_hours) = self.later_hours.split_at(self.later_hours.partition_point(|it| it.series == series));
        own.iter().map(|hour| Ok((*hour, *self.places.next(hour.range.from_nanos)?))).collect()
    }

    /// Returns the place that the profile will have.
    fn push(&mut self, series: u32, profile: &ProfileInput<'_>) -> Result<Place, Fault> {
        self.spool.push(self.places.index(profile.time_nanos)?, series, profile)?;
        let next = self.places.next(profile.time_nanos)?;
        let place = *next;
        next.advance(1, profile.stacks.len() as u64)?;
        Ok(place)
    }
}

impl ProfileSink for DatasetWriter<'_, '_> {
    fn series(&mut self, labels: &Labels, profile_type: &str, _: i64) -> Result<(), Fault> {
        self.series = Some((labels.clone(), ByteArray::from(profile_type)));
        self.series_id = None;
        Ok(())
    }

    fn profile(&mut self, profile: &ProfileInput<'_>) -> Result<(), Fault> {
        if let Some((labels, profile_type)) = self.series.take() {
            self.series_id = Some(self.start_series(&labels, profile_type)?);
        }
        let series = self.series_id.ok_or_else(changed)?;
        let place = match &mut self.by_hour {
            Some(by_hour) => by_hour.push(series, profile)?,
            None => self.writer.profile(&self.service, &self.profile_type, series, profile)?,
        };
        if let Some(roll_ups) = &mut self.writer.roll_ups {
            roll_ups.add(profile, place)?;
        }
        if place.profile.is_multiple_of(PROGRESS_INTERVAL) {
            self.writer.report_progress(self.by_hour.as_ref().map_or(0, |it| it.spool.held_bytes()))?;
        }
        Ok(())
    }
}

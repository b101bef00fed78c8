//! Writes series.parquet and profiles.parquet.

use flamestore_flamegraph::quantity::SeriesInstance;
use flamestore_model::{Fault, Labels};
use parquet::data_type::ByteArray;

use crate::layout::{BY_HOUR_SINCE, HOURS, Optional, Table};
use crate::write::hours::{Place, SeriesHour};
use crate::write::input::ProfileInput;
use crate::write::runs::SeriesSurvey;
use crate::write::table::{EncodeOptions, Encoded, TableWriter};

/// The index of the first column of [`HOURS`].
const FIRST_OF_HOURS: usize = 17;

/// The rows of a series in profiles.parquet and samples.parquet.
pub(crate) enum SeriesPlace {
    Together(Place),
    ByHour(Vec<(SeriesHour, Place)>),
}

pub(crate) struct Series {
    table: TableWriter,
    has_hours: bool,
    next_id: u32,
    /// The id of the first series of the current dataset.
    first_id: u32,
}

impl Series {
    pub(crate) fn new(options: &EncodeOptions) -> Result<Self, Fault> {
        let has_hours = options.version >= BY_HOUR_SINCE;
        let table = TableWriter::with(Table::Series, options, Optional { hours: has_hours, ..Optional::default() })?;
        Ok(Series { table, has_hours, next_id: 0, first_id: 0 })
    }

    pub(crate) fn dataset(&mut self) -> Result<(), Fault> {
        self.first_id = self.next_id;
        self.table.dataset()
    }

    /// Writes a series and returns its id.
    pub(crate) fn series(
        &mut self,
        service: &ByteArray,
        profile_type: &ByteArray,
        labels: &Labels,
        survey: &SeriesSurvey,
        instance: &SeriesInstance,
        place: &SeriesPlace,
    ) -> Result<u32, Fault> {
        let id = self.next_id;
        let g = self.table.next_row()?;
        g.text(0, service);
        g.text(1, profile_type);
        g.u32(2, id);
        g.u64(3, labels.fingerprint().0);
        g.map(4, 5, labels.iter().map(|l| (&*l.name, &*l.value)));
        g.i64(6, survey.min_time);
        g.i64(7, survey.max_time);
        // Cannot overflow: the number of profiles of the block was checked.
        g.u32(8, survey.profiles as u32);
        g.u64(10, survey.samples);
        g.i64(12, survey.total);
        g.u32(13, self.first_id + instance.id);
        g.bool(14, instance.has_unique_times);
        g.bool(15, instance.has_durations);
        g.i64(16, survey.period);
        let hours = match place {
            SeriesPlace::Together(place) => {
                g.u32(9, place.profile);
                g.u64(11, place.sample);
                &[][..]
            }
            SeriesPlace::ByHour(hours) => hours,
        };
        if self.has_hours {
            g.set_present(9, hours.is_empty());
            g.set_present(11, hours.is_empty());
            g.list(FIRST_OF_HOURS..FIRST_OF_HOURS + HOURS.len(), hours.len());
        }
        for (hour, place) in hours {
            g.i64(FIRST_OF_HOURS, hour.range.from_nanos);
            g.i64(FIRST_OF_HOURS + 1, hour.range.to_nanos);
            g.u32(FIRST_OF_HOURS + 2, hour.profiles);
            g.u32(FIRST_OF_HOURS + 3, place.profile);
            g.u64(FIRST_OF_HOURS + 4, hour.samples);
            g.u64(FIRST_OF_HOURS + 5, place.sample);
        }
        g.rows(1)?;
        self.next_id = id.checked_add(1).ok_or_else(changed)?;
        Ok(id)
    }

    pub(crate) fn held_bytes(&self) -> usize {
        self.table.held_bytes()
    }

    pub(crate) fn finish(self) -> Result<Encoded, Fault> {
        self.table.finish()
    }
}

pub(crate) struct ProfileRows {
    table: TableWriter,
    annotations: bool,
}

impl ProfileRows {
    /// `annotations` must be true if any profile has an annotation.
    pub(crate) fn new(options: &EncodeOptions, annotations: bool) -> Result<Self, Fault> {
        let table = TableWriter::with(Table::Profiles, options, Optional { annotations, ..Optional::default() })?;
        Ok(ProfileRows { table, annotations })
    }

    pub(crate) fn dataset(&mut self) -> Result<(), Fault> {
        self.table.dataset()
    }

    pub(crate) fn profile(
        &mut self,
        service: &ByteArray,
        profile_type: &ByteArray,
        series: u32,
        row: u32,
        profile: &ProfileInput<'_>,
    ) -> Result<(), Fault> {
        let g = self.table.next_row()?;
        g.text(0, service);
        g.text(1, profile_type);
        g.u32(2, series);
        g.u32(3, row);
        g.i64(4, profile.time_nanos);
        g.i64(5, profile.duration_nanos);
        g.fixed(6, &profile.profile_id.0);
        g.i64(7, profile.values.total());
        g.u32(8, u32::try_from(profile.stacks.len()).map_err(|_| too_many_samples())?);
        if self.annotations {
            g.map(9, 10, profile.annotations.iter().map(|a| (&*a.key, &*a.value)));
        }
        g.rows(1)
    }

    pub(crate) fn held_bytes(&self) -> usize {
        self.table.held_bytes()
    }

    pub(crate) fn finish(self) -> Result<Encoded, Fault> {
        self.table.finish()
    }
}

#[cold]
fn too_many_samples() -> Fault {
    Fault::internal("block input: a profile has more than 4294967295 samples")
}

/// The input returned different profiles than in the survey.
#[cold]
pub(crate) fn changed() -> Fault {
    Fault::internal("block input: the second pass returned different data")
}

//! Finds the instance of each series of a dataset, for series.parquet.

use flamestore_flamegraph::quantity::{InstanceFinder, SeriesInstance};
use flamestore_model::{Fault, Labels};

use crate::write::input::ProfileInput;
use crate::write::series::changed;
use crate::write::stream::{DatasetStream, Pass, ProfileSink};

/// It takes the profiles as a sink. Only the finder of the current profile type has a table.
#[derive(Default)]
pub(crate) struct InstanceSurvey {
    types: Vec<TypeSurvey>,
    /// The number of profile types that this pass has begun.
    begun: usize,
    /// The number of the current series within its type, from its first profile on.
    series: Option<u32>,
    next_series: u32,
}

struct TypeSurvey {
    profile_type: String,
    finder: InstanceFinder,
    series_count: u32,
}

impl InstanceSurvey {
    /// Ends the first pass, and makes the further ones that very many profiles need. Returns the instance of each series that
    /// has profiles. Ids count from the first series of the dataset.
    pub(crate) fn finish(mut self, dataset: &mut dyn DatasetStream) -> Result<Vec<SeriesInstance>, Fault> {
        self.end_type();
        while self.types.iter().any(|it| it.finder.needs_pass()) {
            self.begun = 0;
            dataset.profiles(Pass::Ids, &mut self)?;
            if self.begun < self.types.len() {
                return Err(changed());
            }
            self.end_type();
        }
        let mut all = Vec::new();
        for TypeSurvey { finder, .. } in self.types {
            let first = all.len() as u32;
            all.extend(
                finder.finish().into_iter().map(|instance| SeriesInstance { id: first + instance.id, ..instance }),
            );
        }
        Ok(all)
    }

    fn end_type(&mut self) {
        if let Some(current) = self.types[..self.begun].last_mut() {
            current.finder.end_pass();
        }
    }
}

impl ProfileSink for InstanceSurvey {
    fn series(&mut self, _: &Labels, profile_type: &str, _: i64) -> Result<(), Fault> {
        if self.types[..self.begun].last().is_none_or(|current| current.profile_type != profile_type) {
            self.end_type();
            if self.begun == self.types.len() {
                let finder = InstanceFinder::default();
                self.types.push(TypeSurvey { profile_type: profile_type.to_owned(), finder, series_count: 0 });
            }
            self.begun += 1;
            self.next_series = 0;
        }
        self.series = None;
        Ok(())
    }

    fn profile(&mut self, profile: &ProfileInput<'_>) -> Result<(), Fault> {
        let current = self.types[..self.begun].last_mut().ok_or_else(changed)?;
        let series = *self.series.get_or_insert(self.next_series);
        self.next_series = series + 1;
        if series == current.series_count {
            current.series_count = current.finder.add_series() + 1;
        }
        current.finder.add(series, profile.time_nanos, profile.duration_nanos, profile.profile_id);
        Ok(())
    }
}

//! A profile without values tells that its gauges are 0, so they are stored. Its rates are not, because they add nothing.
//!
//! The log refers to series by their group of samples, and normalising leaves no group of such a profile. So the log gets a
//! file with one sample, whose only value is in a further column that no series has.

use flamestore_model::frame::synthetic;
use flamestore_model::{ProfileType, StoredSeries};
use flamestore_pprof::encode::PprofWriter;
use flamestore_pprof::{Profile, ValueType};

/// Returns the file with the gauges of a profile without values, or `None` if it has none. `name` is the name of the profile.
pub(crate) fn gauges_at_zero(profile: &Profile, name: &str) -> Option<Vec<u8>> {
    let gauges = Vec::from_iter(profile.sample_types.iter().filter(|column| is_gauge(profile, name, column)));
    if gauges.is_empty() {
        return None;
    }
    let mut writer = PprofWriter::new();
    for gauge in &gauges {
        writer.sample_type(profile.str(gauge.kind), profile.str(gauge.unit));
    }
    writer.sample_type("placeholder", "count");
    let mut values = vec![0; gauges.len()];
    values.push(1);
    let frame = writer.frame(synthetic::STRIPPED);
    writer.sample(&[frame], &values, &[]);
    writer.time_nanos(profile.time_nanos);
    writer.duration_nanos(profile.duration_nanos);
    writer.period(profile.str(profile.period_type.kind), profile.str(profile.period_type.unit), profile.period);
    Some(writer.finish())
}

/// Removes the series of the further column of a file from [`gauges_at_zero`].
pub(crate) fn remove_placeholder(series: &mut Vec<StoredSeries>, file: &Profile) {
    series.retain(|series| series.column as usize + 1 < file.sample_types.len());
}

fn is_gauge(profile: &Profile, name: &str, column: &ValueType) -> bool {
    let profile_type = ProfileType {
        name: name.into(),
        sample_type: profile.str(column.kind).into(),
        sample_unit: profile.str(column.unit).into(),
        period_type: profile.str(profile.period_type.kind).into(),
        period_unit: profile.str(profile.period_type.unit).into(),
    };
    profile_type.is_gauge()
}

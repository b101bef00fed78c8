//! Copies parts of a decoded profile to a writer.

use foldhash::fast::RandomState;
use hashbrown::HashMap;

use crate::encode::PprofWriter;
use crate::profile::{Location, Profile, StrRef};

/// Returns a writer with the types and the times of a profile.
pub(crate) fn writer_like(profile: &Profile) -> PprofWriter {
    let mut writer = PprofWriter::new();
    for column in &profile.sample_types {
        writer.sample_type(profile.str(column.kind), profile.str(column.unit));
    }
    writer.period(profile.str(profile.period_type.kind), profile.str(profile.period_type.unit), profile.period);
    writer.default_sample_type(profile.str(profile.default_sample_type));
    writer.time_nanos(profile.time_nanos);
    writer.duration_nanos(profile.duration_nanos);
    writer
}

/// Copies locations to a writer. It reads each string once, because many lines can share a long name.
pub(crate) struct LocationWriter<'a> {
    profile: &'a Profile,
    strings: HashMap<StrRef, u32, RandomState>,
}

impl<'a> LocationWriter<'a> {
    pub(crate) fn of(profile: &'a Profile) -> Self {
        LocationWriter { profile, strings: HashMap::default() }
    }

    pub(crate) fn string(&mut self, text: StrRef, writer: &mut PprofWriter) -> u32 {
        *self.strings.entry(text).or_insert_with(|| writer.string(self.profile.str(text)))
    }

    pub(crate) fn write(&mut self, location: &Location, writer: &mut PprofWriter) -> u64 {
        let profile = self.profile;
        let mapping = profile.mappings.get(location.mapping as usize).map_or(0, |mapping| {
            let [filename, build_id] = [mapping.filename, mapping.build_id].map(|text| self.string(text, writer));
            writer.mapping(mapping, filename, build_id)
        });
        let mut lines = Vec::new();
        for line in &profile.lines[location.first_line as usize..location.end_line as usize] {
            let Some(function) = profile.functions.get(line.function as usize) else { continue };
            let [name, system_name, filename] =
                [function.name, function.system_name, function.filename].map(|text| self.string(text, writer));
            lines.push((writer.function(name, system_name, filename, function.start_line), line.line));
        }
        writer.location(mapping, location.address, &lines, location.is_folded)
    }
}

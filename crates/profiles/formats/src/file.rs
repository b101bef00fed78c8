//! Reads files of any format for display. Their values need neither a service nor a time.

use bytes::Bytes;
use flamestore_model::meaning::most_useful;
use flamestore_model::senders::PERF_EVENT;
use flamestore_model::{Fault, ProfileType};
use flamestore_pprof::Profile;

use crate::app_name::AppName;
use crate::caps::DecodeLimits;
use crate::detect::{self, Format};
use crate::ingest::Upload;
use crate::ingested::{Ingested, Notes};

/// The format, the profiles and the notes of a file.
#[derive(Debug)]
pub struct Contents {
    pub format: Format,
    pub profiles: Vec<Profile>,
    /// The values in the file. This list is never empty.
    pub values: Vec<Value>,
    pub notes: Notes,
}

/// One value type of a file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Value {
    /// Empty if the file does not contain the type of its values.
    pub name: String,
    pub unit: String,
    /// Positions of this value: the index of a profile, and one of its columns. There are several positions if the
    /// file has several profiles with this value.
    pub columns: Vec<(usize, usize)>,
}

impl Contents {
    /// Returns the index of the value to show first: the one that the file names, or else the most useful.
    pub fn default_value(&self) -> usize {
        let mut types = Vec::new();
        for (at, Value { name, unit, columns }) in self.values.iter().enumerate() {
            let profile = &self.profiles[columns[0].0];
            if !name.is_empty() && profile.str(profile.default_sample_type) == name {
                return at;
            }
            types.push(ProfileType {
                sample_type: name.clone(),
                sample_unit: unit.clone(),
                period_type: profile.str(profile.period_type.kind).to_owned(),
                ..ProfileType::default()
            });
        }
        let best = most_useful(&types);
        types.iter().position(|one| Some(one) == best).unwrap_or(0)
    }
}

/// Reads a file, which may be compressed with gzip. The maximum inflated size is `max_bytes`. Sample counts are not
/// converted to time.
///
/// Errors: `Unprocessable` if the format is not supported or the file is invalid. The message names the format or the
/// position of the error.
pub fn open(name: &str, file: &Bytes, max_bytes: usize) -> Result<Contents, Fault> {
    let format = detect::detect(name, file)?;
    let caps = DecodeLimits {
        max_inflated_bytes: max_bytes,
        max_profile_bytes: max_bytes,
        max_samples: 0,
        max_depth: 0,
        max_symbol_bytes: 0,
        ..DecodeLimits::default()
    };
    let service = AppName { app: "file".to_owned(), labels: Vec::new(), labels_ignored: 0 };
    let upload = Upload { counts_only: true, ..Upload::named(service, caps) };
    let mut read = Ingested::default();
    upload.read(format, file, None, &mut read)?;
    let mut contents = Contents { format, profiles: Vec::new(), values: Vec::new(), notes: read.notes };
    for raw in read.profiles {
        let event = raw.label(PERF_EVENT).map(str::to_owned);
        let profile = match raw.decoded {
            Some(decoded) => *decoded,
            None => flamestore_pprof::decode(&raw.pprof, max_bytes)?,
        };
        for (column, of_type) in profile.sample_types.iter().enumerate() {
            let is_untyped = matches!(format, Format::Folded | Format::Lines | Format::Trie | Format::Tree)
                && profile.str(of_type.kind) == "samples";
            let name = match &event {
                Some(event) => event.clone(),
                None if is_untyped => String::new(),
                None => profile.str(of_type.kind).to_owned(),
            };
            let position = (contents.profiles.len(), column);
            match contents.values.iter_mut().find(|value| value.name == name) {
                Some(known) => known.columns.push(position),
                None => {
                    let unit = profile.str(of_type.unit).to_owned();
                    contents.values.push(Value { name, unit, columns: vec![position] });
                }
            }
        }
        contents.profiles.push(profile);
    }
    if contents.values.is_empty() {
        let left_out = contents.notes.to_string();
        let reason = if left_out.is_empty() { left_out } else { format!("; left out: {left_out}") };
        return Err(Fault::unprocessable(format!("there is no stack with a value in the file{reason}")));
    }
    Ok(contents)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inflate::tests::gzip;

    fn values(name: &str, file: &[u8]) -> Vec<(String, String, i64)> {
        let contents = open(name, &Bytes::copy_from_slice(file), 1 << 20).unwrap();
        let sum = |value: &Value| {
            let column = |(profile, column): &(usize, usize)| {
                let profile = &contents.profiles[*profile];
                (0..profile.samples.len()).map(|row| profile.values_of(row)[*column]).sum::<i64>()
            };
            value.columns.iter().map(column).sum()
        };
        contents.values.iter().map(|value| (value.name.clone(), value.unit.clone(), sum(value))).collect()
    }

    #[test]
    fn files_of_all_formats_have_their_values() {
        let speedscope =
            br#"{"$schema":"https://www.speedscope.app/file-format-schema.json","shared":{"frames":[{"name":"a"}]},
            "profiles":[{"type":"sampled","name":"1","unit":"seconds","samples":[[0]],"weights":[1]},
                        {"type":"sampled","name":"2","unit":"seconds","samples":[[0]],"weights":[2]}]}"#;
        let value = |name: &str, unit: &str, sum| (name.to_owned(), unit.to_owned(), sum);
        for (file, expected) in [
            (&b"a;b 3\na 4\n"[..], vec![value("", "count", 7)]),
            (&gzip(b"a;b 3\n"), vec![value("", "count", 3)]),
            (&zstd::encode_all(&b"a;b 3\n"[..], 1).unwrap(), vec![value("", "count", 3)]),
            (b"P1;T2;a 3\n", vec![value("wall", "nanoseconds", 3000)]),
            (speedscope, vec![value("cpu", "nanoseconds", 3_000_000_000)]),
            (
                b"x 1 1.5: 7 cycles:\n\t1 main (x)\n\nx 1 2.5: faults:\n\t1 main (x)\n",
                vec![value("cycles", "count", 1), value("faults", "count", 1)],
            ),
        ] {
            assert_eq!(values("x", file), expected);
        }
        assert!(open("x", &Bytes::from_static(b"a 0"), 9).unwrap_err().message.contains("no stack"));
        assert!(open("x", &Bytes::from_static(b"{\"traceEvents\":[]}"), 99).unwrap_err().message.contains("Chrome"));
    }
}

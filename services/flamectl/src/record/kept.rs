//! Keeps recorded profiles in memory, and writes them to files.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use flamestore_flamegraph::TreeLabels;
use flamestore_flamegraph::collapsed::Lines;
use flamestore_model::labels::names::PROFILE_NAME;
use flamestore_model::marks::Marks;
use flamestore_model::time::MILLISECOND_NANOS;
use flamestore_model::{Fault, MillisRange};
use flamestore_record::{Recorded, Stacks};
use flate2::Compression;
use flate2::write::GzEncoder;

use crate::ending::{self, Ending};
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::run_note::RunNote;
use crate::{answer, merged, query, times};

/// A longer recording is shown as one profile.
const MAX_INTERVAL_BYTES: usize = 256 << 20;

/// Clones share the profiles.
#[derive(Clone, Default)]
pub(super) struct KeptProfiles(Arc<Mutex<Kept>>);

#[derive(Default)]
struct Kept {
    /// The sum of each kind, by the value of `__name__`.
    sums: BTreeMap<String, Sum>,
    /// The profiles themselves, if they are wanted and fit.
    intervals: Option<Vec<Recorded>>,
    interval_bytes: usize,
}

struct Sum {
    /// Those of the first profile.
    labels: Vec<(String, String)>,
    stacks: Stacks,
}

impl KeptProfiles {
    pub(super) fn with_intervals() -> Self {
        KeptProfiles(Arc::new(Mutex::new(Kept { intervals: Some(Vec::new()), ..Kept::default() })))
    }

    pub(super) fn take_intervals(&self) -> Option<Vec<Recorded>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).intervals.take()
    }

    pub(super) fn add(&self, profile: &Recorded) -> Result<(), Fault> {
        let stacks = Stacks::decode(&profile.pprof)?;
        let mut kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let first = || Sum { labels: profile.labels.clone(), stacks: Stacks::default() };
        kept.sums.entry(kind_of(profile).to_owned()).or_insert_with(first).stacks.merge(stacks);
        kept.interval_bytes += profile.pprof.len();
        if kept.interval_bytes > MAX_INTERVAL_BYTES {
            kept.intervals = None;
        }
        if let Some(intervals) = &mut kept.intervals {
            intervals.push(profile.clone());
        }
        Ok(())
    }

    /// Returns one profile of each kind.
    pub(super) fn sums(&self) -> io::Result<Vec<Recorded>> {
        let encode = |Sum { labels, stacks }: &Sum| {
            let mut gzip = GzEncoder::new(Vec::new(), Compression::default());
            gzip.write_all(&stacks.encode())?;
            Ok(Recorded { id: String::new(), labels: labels.clone(), pprof: gzip.finish()? })
        };
        self.0.lock().unwrap_or_else(PoisonError::into_inner).sums.values().map(encode).collect()
    }
}

fn kind_of(profile: &Recorded) -> &str {
    profile.labels.iter().find(|(name, _)| name == PROFILE_NAME).map_or("", |(_, value)| value)
}

/// The file of `--output`. It is opened before the recording, so that a mistake costs no run.
pub(super) struct OutputFile<'a> {
    pub(super) path: &'a Path,
    output: Output,
}

impl<'a> OutputFile<'a> {
    pub(super) fn open(path: &'a Path) -> Result<Self, Failure> {
        if !matches!(Ending::of(path), None | Some(Ending::Pprof | Ending::Svg | Ending::Collapsed)) {
            ending::warn_of_default(path, "a pprof", ".pb.gz, .svg and .folded");
        }
        Ok(OutputFile { path, output: Output::open(Some(path))? })
    }

    pub(super) fn write(
        mut self,
        profile: &Recorded,
        selector: String,
        range: MillisRange,
        note: &RunNote,
    ) -> Result<(), Failure> {
        let stacks = |labels: Option<&TreeLabels>| {
            let (profile_type, tree) = merged::most_useful_stacks(kind_of(profile), &profile.pprof, labels)?;
            let samples = Default::default();
            let selection =
                merged::Selection { profile_type, short_type: None, labels: selector, range, samples, file: None };
            Ok::<_, Failure>(answer::Stacks { selection, tree, quantity: None, marks: Marks::default() })
        };
        match Ending::of(self.path) {
            Some(Ending::Svg) => query::svg::write(&mut self.output, &stacks(Some(&TreeLabels::default()))?, None)?,
            Some(Ending::Collapsed) => write_folded(&mut self.output, &stacks(None)?)?,
            _ => self.output.write_all(&note.added_to(&profile.pprof)?)?,
        }
        self.output.finish()
    }
}

/// Folded text has no unit, and its readers take the numbers for samples at 100 Hz. So times are written as those.
fn write_folded(out: &mut dyn Write, stacks: &answer::Stacks) -> io::Result<()> {
    let sample = if stacks.selection.profile_type.sample_unit == "nanoseconds" { 10 * MILLISECOND_NANOS } else { 1 };
    Lines::of(&stacks.tree).in_unit(sample).try_for_each(|line| out.write_all(line.as_bytes()))
}

/// Writes a profile to a new file in the current folder, or else in the one for temporary files.
pub(super) fn save(profile: &Recorded, service: &str, from_ms: i64) -> Result<PathBuf, Failure> {
    let service = service.replace(|c: char| !c.is_alphanumeric() && c != '_', "-");
    let time = times::shown(from_ms).replace([':', '-'], "");
    let prefix = format!("{}-{time}-", &service[..service.floor_char_boundary(100)].trim_start_matches('-'));
    // `push` and `open` tell the two kinds of locks apart by this name.
    let suffix = format!(".{}.pb.gz", kind_of(profile).trim_start_matches("process_"));
    let write_in = |folder: &Path| {
        let mut file = tempfile::Builder::new().prefix(&prefix).suffix(&suffix).rand_bytes(4).tempfile_in(folder)?;
        file.write_all(&profile.pprof)?;
        let (_, path) = file.keep()?;
        Ok::<_, io::Error>(path)
    };
    write_in(Path::new("."))
        .map(|path| PathBuf::from(path.file_name().unwrap_or_default()))
        .or_else(|_| write_in(&std::env::temp_dir()))
        .map_err(|error| Failure::new(Exit::File, format!("the recording cannot be saved: {error}")))
}

#[cfg(test)]
mod tests {
    use flamestore_pprof::encode::PprofWriter;

    use super::*;

    #[test]
    fn a_recording_for_the_browser_keeps_its_intervals_beside_their_sum() {
        let kept = KeptProfiles::with_intervals();
        for start_nanos in [10, 50] {
            let mut pprof = PprofWriter::new();
            pprof.sample_type("cpu", "nanoseconds");
            pprof.time_nanos(start_nanos);
            let frame = pprof.frame("work");
            pprof.sample(&[frame], &[3], &[]);
            kept.add(&Recorded { id: String::new(), labels: Vec::new(), pprof: pprof.finish() }).unwrap();
        }
        let start = |profile: &Recorded| flamestore_pprof::decode(&profile.pprof, 0).unwrap().time_nanos;
        assert_eq!(Vec::from_iter(kept.take_intervals().unwrap().iter().map(start)), [10, 50]);
        assert_eq!(Vec::from_iter(kept.sums().unwrap().iter().map(start)), [10]);
    }
}

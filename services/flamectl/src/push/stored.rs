//! Describes what the server has stored of a file, and what it has assumed.

use std::collections::BTreeMap;
use std::fmt;

use flamestore_formats::Format;
use flamestore_model::ProfileType;
use flamestore_model::meaning::Meaning;
use flamestore_model::measure::Measure;
use serde_json::{Value, json};

use crate::client::Kept;

pub(super) const READ_AS_EVENTS: &str = "the numbers are too large for samples, so they count as events, such as cycles (for times, give --units nanoseconds)";

pub(super) struct Stored {
    pub(super) format: Format,
    pub(super) file_bytes: u64,
    pub(super) start_ms: i64,
    pub(super) kept: Kept,
}

impl Stored {
    pub(super) fn to_json(&self, file: &str) -> Value {
        json!({
            "file": file,
            "format": self.format.word(),
            "bytes": self.file_bytes,
            "totals": self.totals(),
            "assumed": {"sampleRate": self.kept.assumed.rate_hz, "duration": self.kept.assumed.duration, "clock": self.kept.assumed.clock, "events": self.kept.assumed.events},
            "marks": Vec::from_iter(self.kept.assumed.inexact.iter()),
            "measuredCores": self.kept.assumed.measured_millicores.map(|millicores| millicores as f64 / 1e3),
            "leftOut": self.kept.left_out,
        })
    }

    fn totals(&self) -> BTreeMap<&str, i64> {
        let mut totals = BTreeMap::<&str, i64>::new();
        for (profile_type, value) in &self.kept.totals {
            let total = totals.entry(profile_type).or_default();
            *total = total.saturating_add(*value);
        }
        totals
    }
}

impl fmt::Display for Stored {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let size = Measure::BYTES.show(i64::try_from(self.file_bytes).unwrap_or(i64::MAX));
        write!(f, "stored ({}, {size})", self.format.word())?;
        let amounts: Vec<String> = self.totals().into_iter().filter_map(|(id, total)| amount(id, total)).collect();
        if !amounts.is_empty() {
            write!(f, ": {}", amounts.join(", "))?;
        }
        f.write_str(&self.kept.assumed.inexact.clause())?;
        if let Some(load) = self.kept.assumed.measured_load() {
            write!(f, "; {load}")?;
        }
        if let Some(hz) = self.kept.assumed.rate_hz {
            write!(f, ", at an assumed {hz} Hz (give --sample-rate or --units)")?;
        }
        if self.kept.assumed.duration {
            f.write_str(", in the assumed duration of its busiest thread (give --from and --until)")?;
        }
        if self.kept.assumed.clock {
            f.write_str("; the file does not tell CPU time from wall time (give --type cpu or --type wall)")?;
        }
        if self.kept.assumed.events {
            write!(f, "; {READ_AS_EVENTS}")?;
        }
        if self.kept.assumed.cumulative {
            f.write_str(
                "; Go counts allocations and waits since its start, so later files of this process add only their gain",
            )?;
        }
        if !self.kept.left_out.is_empty() {
            write!(f, "; left out: {}", self.kept.left_out)?;
        }
        Ok(())
    }
}

fn amount(id: &str, total: i64) -> Option<String> {
    let profile_type = ProfileType::parse(id).ok()?;
    let title = Meaning::of(&profile_type).map(|meaning| meaning.title).filter(|title| !title.is_empty());
    let value = Measure::of(&profile_type.sample_unit).show(total);
    Some(format!("{} {value}", title.unwrap_or(&profile_type.sample_type)))
}

//! Limits warnings and errors that repeat, so that no code needs a limit of its own for a line that each request can cause.
//!
//! An event repeats another one if it comes from the same place in the code, and has the same texts. Numbers and ids do not
//! count in its error, or in the message of a library. An event can instead name all that counts in the field `repeat_key`.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use parking_lot::Mutex;
use tracing::Metadata;

use super::line::{Fields, Scalar};

/// An event that keeps repeating gets one line in this time.
const PERIOD_NANOS: u64 = 60_000_000_000;
/// The lines of the first period. They show examples, and a state that changes back and forth.
const FIRST_LINES: u32 = 3;
/// Beyond this number of different events, all those of one place in the code count as the same.
const MAX_EVENTS: usize = 1024;
/// Fields whose numbers and ids differ between repetitions.
const VARYING_FIELDS: [&str; 6] = ["address", "cause", "err", "error", "fault", "why"];

#[derive(Default)]
pub(super) struct Repeats(Mutex<HashMap<u64, Period>>);

struct Period {
    started_nanos: u64,
    lines_left: u32,
    suppressed: u64,
}

impl Period {
    fn has_ended(&self, now_nanos: u64) -> bool {
        now_nanos.saturating_sub(self.started_nanos) >= PERIOD_NANOS
    }
}

impl Repeats {
    /// Returns `None` if the event gets no line, and otherwise the number of its repetitions that got none since the last one.
    pub(super) fn admit(&self, event: &Metadata<'_>, fields: &Fields, now_nanos: u64) -> Option<u64> {
        let mut hasher = DefaultHasher::new();
        event.callsite().hash(&mut hasher);
        let key_of_place = hasher.finish();
        hash_texts(event, fields, &mut hasher);
        let mut key = hasher.finish();

        let mut periods = self.0.lock();
        if periods.len() >= MAX_EVENTS && !periods.contains_key(&key) {
            periods.retain(|known, period| *known == key_of_place || !period.has_ended(now_nanos));
            if periods.len() >= MAX_EVENTS {
                key = key_of_place;
            }
        }
        let first_lines = if fields.repeat_key.is_some() { 1 } else { FIRST_LINES };
        let period =
            periods.entry(key).or_insert(Period { started_nanos: now_nanos, lines_left: first_lines, suppressed: 0 });
        if period.has_ended(now_nanos) {
            period.started_nanos = now_nanos;
            period.lines_left = if period.suppressed > 0 { 1 } else { first_lines };
        }
        if period.lines_left == 0 {
            period.suppressed += 1;
            return None;
        }
        period.lines_left -= 1;
        Some(std::mem::take(&mut period.suppressed))
    }
}

fn hash_texts(event: &Metadata<'_>, fields: &Fields, hasher: &mut DefaultHasher) {
    if let Some(key) = &fields.repeat_key {
        return key.hash(hasher);
    }
    if event.module_path().is_some_and(|module| module.starts_with("flamestore")) {
        fields.message.hash(hasher);
    } else {
        hash_words(&fields.message, hasher);
    }
    for (name, value) in &fields.others {
        match value {
            Scalar::Text(text) if VARYING_FIELDS.contains(name) => hash_words(text, hasher),
            Scalar::Text(text) => text.hash(hasher),
            Scalar::Bare(_) => {}
        }
    }
}

/// Hashes the words that have no digit.
fn hash_words(text: &str, hasher: &mut DefaultHasher) {
    for word in text.split(|c: char| !c.is_alphanumeric()) {
        if !word.is_empty() && !word.contains(|c: char| c.is_ascii_digit()) {
            word.hash(hasher);
        }
    }
}

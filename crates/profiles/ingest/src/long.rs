//! Divides a long profile into consecutive parts, because a query looks only about an hour before its range.

use flamestore_contract::PushedProfile;
use flamestore_limits::Limits;
use flamestore_model::labels::names;
use flamestore_model::senders::{LONGEST_PROFILE_NANOS, MAX_DURATION_NANOS, Timing};
use flamestore_model::{Fault, ProfileType, QuantityKind, StoredSeries};
use flamestore_pprof::encode::encode_profile;
use flamestore_pprof::{NormalizeOptions, decode, normalize};

use crate::labels::SeriesLabels;
use crate::size::check_total;
use crate::split::{self, Rules};

const MAX_PART_NANOS: i64 = 3_600_000_000_000;

/// The plan for storing a profile as up to 24 parts of equal length.
pub(crate) struct Division {
    count: u8,
    duration_nanos: i64,
    /// The inflated size of all parts.
    pub(crate) bytes: usize,
}

impl Division {
    /// Returns `None` for a profile that is stored whole.
    pub(crate) fn of(whole: &PushedProfile, limits: &Limits) -> Option<Self> {
        if !is_long(whole) {
            return None;
        }
        let profile = &whole.decoded.as_ref()?.profile;
        let duration_nanos = profile.duration_nanos;
        let count = duration_nanos.unsigned_abs().div_ceil(MAX_PART_NANOS.unsigned_abs()) as u8;
        let division = Division { count, duration_nanos, bytes: profile.text.len().saturating_mul(count.into()) };
        // A file can have the time of its upload as its start. A part lasts longer than retries are recognised, so the retry
        // of such a file, or of a finished recording, gets the same decision.
        let is_past = whole.time_nanos.saturating_add(division.start_nanos(count - 1)) <= whole.received_nanos;
        let part_nanos = division.start_nanos(1);
        let is_divisible = whole.series.iter().all(|series| lasts_from_its_time(series, part_nanos));
        (is_past && is_divisible && check_total(division.bytes, limits).is_ok()).then_some(division)
    }

    /// Returns the parts that have samples. Their values add up exactly. A gauge is a snapshot, so only the first part has it.
    pub(crate) fn parts(
        &self,
        whole: &PushedProfile,
        labels: &SeriesLabels,
        limits: &Limits,
    ) -> Result<Vec<PushedProfile>, Fault> {
        let mut profile = decode(&whole.raw, 0)?;
        let values = std::mem::take(&mut profile.values);
        let mut is_divided = vec![true; profile.sample_types.len()];
        for gauge in whole.series.iter().filter(|series| !is_rate(series)) {
            is_divided[gauge.column as usize] = false;
        }
        let rules = if whole.is_imported { Rules::AlreadyApplied } else { Rules::Apply };
        let mut parts = Vec::new();
        for part in 0..self.count {
            profile.values = self.values_of(part, &values, &is_divided);
            profile.time_nanos = whole.time_nanos + self.start_nanos(part);
            profile.duration_nanos = self.start_nanos(part + 1) - self.start_nanos(part);
            let file = encode_profile(&profile);
            // The new file may exceed the limit. A replay of the log must still accept it.
            let file_bytes = u32::try_from(file.len()).unwrap_or(u32::MAX);
            let max_inflated_bytes = whole.options.max_inflated_bytes.max(file_bytes);
            let options = NormalizeOptions { max_inflated_bytes, ..whole.options };
            let mut normalized = normalize(decode(&file, 0)?, &options);
            split::remove_overridden(&mut normalized, labels, limits);
            let mut series = split::into_series(&normalized, labels, limits, rules)?.series;
            series.retain(|series| part == 0 || is_divided[series.column as usize]);
            if series.is_empty() {
                continue;
            }
            parts.push(PushedProfile {
                profile_id: whole.profile_id.of_part(part),
                time_nanos: profile.time_nanos,
                raw: file.into(),
                options,
                series,
                annotations: whole.annotations.clone(),
                decoded: Some(Box::new(normalized)),
                is_imported: whole.is_imported,
                received_nanos: whole.received_nanos,
            });
        }
        Ok(parts)
    }

    /// Returns the time from the start of the profile to that of a part.
    fn start_nanos(&self, part: u8) -> i64 {
        self.duration_nanos * i64::from(part) / i64::from(self.count)
    }

    /// The remainders of a column go to the parts in turn, so that small counts are spread evenly too.
    fn values_of(&self, part: u8, values: &[i64], is_divided: &[bool]) -> Vec<i64> {
        let count = i64::from(self.count);
        let mut turns = vec![0_i64; is_divided.len()];
        // Each part keeps a negative value, so that it drops the invalid sample as the whole profile does.
        let mut shares: Vec<i64> = values.iter().map(|&value| value.min(0)).collect();
        for (at, &value) in values.iter().enumerate().filter(|(_, value)| **value > 0) {
            let column = at % is_divided.len();
            if is_divided[column] {
                let gets_remainder = (i64::from(part) - turns[column]).rem_euclid(count) < value % count;
                shares[at] = value / count + i64::from(gets_remainder);
                turns[column] += value % count;
            } else if part == 0 {
                shares[at] = value;
            }
        }
        shares
    }
}

/// Returns whether a profile has a rate that lasts longer than a query looks before its range.
pub(crate) fn is_long(pushed: &PushedProfile) -> bool {
    let nanos = pushed.decoded.as_ref().map_or(0, |decoded| decoded.profile.duration_nanos);
    nanos > LONGEST_PROFILE_NANOS && nanos <= MAX_DURATION_NANOS && pushed.series.iter().any(is_rate)
}

fn is_rate(series: &StoredSeries) -> bool {
    let id = series.labels.get(names::PROFILE_TYPE).unwrap_or_default();
    ProfileType::parse(id).is_ok_and(|parsed| QuantityKind::of(&parsed) == QuantityKind::Rate)
}

/// Returns whether each part would stand for its own duration, from its time on.
fn lasts_from_its_time(series: &StoredSeries, part_nanos: i64) -> bool {
    let timing = Timing::of(&series.labels);
    !timing.time_is_end(true) && timing.interval_nanos.is_none_or(|nanos| nanos <= part_nanos)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_counts_are_spread_and_a_gauge_stays_in_the_first_part() {
        let division = Division { count: 3, duration_nanos: 3 * MAX_PART_NANOS, bytes: 0 };
        let parts = [0, 1, 2].map(|part| division.values_of(part, &[1, 5, 1, 0, 7, 6], &[true, false]));
        assert_eq!(parts, [[1, 5, 0, 0, 2, 6], [0, 0, 1, 0, 2, 0], [0, 0, 0, 0, 3, 0]]);
    }

    #[test]
    fn a_sample_with_a_negative_value_stays_invalid_in_each_part() {
        let division = Division { count: 2, duration_nanos: 2 * MAX_PART_NANOS, bytes: 0 };
        let parts = [0, 1].map(|part| division.values_of(part, &[4, -1], &[true, true]));
        assert_eq!(parts, [[2, -1], [2, -1]]);
    }
}

//! Replaces light stacks by a weighted sample of them.

use super::{Key, Rows};

/// Its multiples spread evenly between 0 and 1, without a period that stacks could share.
const GOLDEN_RATIO: f64 = 0.618_033_988_749_895;

/// Keeps the heavy stacks. Each run of light ones becomes one of them, chosen in proportion to their values. That favours no
/// function, and callers stay nearly exact because the stacks are sorted. A run ends with its labels, so their totals stay exact.
pub(super) fn resample(rows: &Rows, max_samples: usize) -> Rows {
    let columns = rows.values().next().map_or(0, Vec::len);
    let keys = Vec::from_iter(rows.keys());
    let further_sets = keys.windows(2).filter(|pair| pair[0].labels != pair[1].labels).count();
    let mut result = Rows::new();
    // A stack must get no value in a column in which it has none.
    for column in 0..columns {
        let values = Vec::from_iter(rows.iter().map(|(key, values)| (key, values[column])));
        let count = (max_samples / columns).saturating_sub(further_sets);
        let min_value = least_value(values.iter().map(|(_, value)| *value).collect(), count);
        let (mut kept, light): (Vec<_>, Vec<_>) = values.into_iter().partition(|(_, value)| *value >= min_value);
        for of_labels in light.chunk_by(|(a, _), (b, _)| a.labels == b.labels) {
            keep_one_of_each_run(of_labels, min_value, &mut kept);
        }
        for (key, value) in kept {
            result.entry(*key).or_insert_with(|| vec![0; columns])[column] = value;
        }
    }
    result
}

/// A run ends when it has `min_value`.
fn keep_one_of_each_run<'a>(light: &[(&'a Key, i64)], min_value: i64, kept: &mut Vec<(&'a Key, i64)>) {
    let mut start = 0;
    let mut sum = 0_i64;
    for (at, (_, value)) in light.iter().enumerate() {
        sum = sum.saturating_add(*value);
        if sum >= min_value || at + 1 == light.len() {
            let position = (kept.len() as f64 * GOLDEN_RATIO).fract() * sum as f64;
            kept.extend(key_at(&light[start..=at], position as i64).map(|key| (key, sum)));
            start = at + 1;
            sum = 0;
        }
    }
}

/// Returns the value that each sample needs, so that there are at most `count`.
fn least_value(mut values: Vec<i64>, mut count: usize) -> i64 {
    values.sort_unstable();
    let mut rest = values.iter().fold(0_i64, |sum, value| sum.saturating_add(*value));
    loop {
        let least = (rest / count.max(1) as i64).saturating_add(1);
        match values.pop() {
            Some(heaviest) if heaviest >= least && count > 1 => {
                rest -= heaviest;
                count -= 1;
            }
            _ => return least,
        }
    }
}

/// Returns the row at a position, if each row is as long as its value.
fn key_at<K: Copy>(rows: &[(K, i64)], mut position: i64) -> Option<K> {
    for (key, value) in rows {
        if position < *value {
            return Some(*key);
        }
        position -= value;
    }
    None
}

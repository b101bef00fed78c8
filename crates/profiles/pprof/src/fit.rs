//! Makes an oversized profile fit the limits of samples and bytes. The total of each sample type stays exact.
//!
//! Details give way in this order, until the profile fits:
//!
//! 1. The ids of spans and traces, those of the cheapest spans first.
//! 2. Labels with numerous values, such as the ids of requests. The cheapest sets of labels lose them first.
//! 3. Light stacks, which are resampled within each set of labels.
//!
//! The file itself records the loss in sample labels, so the result is the same whether a client or an ingester has written it.

mod labels;
mod resample;
mod write;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use flamestore_model::{Fault, FaultId};

use crate::profile::{NormalizeOptions, Normalized, Profile};
use crate::{decode, normalize};
use labels::NumerousLabels;
use resample::resample;

/// The sets of labels that always stay may number one in so many of the samples that each sample type may have.
const SAMPLES_PER_LABEL_SET: usize = 4;
/// An attempt aims at this share of the allowed bytes, because symbols shrink more slowly than samples.
const AIMED_SHARE: f64 = 0.9;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FitLimits {
    pub max_samples: usize,
    /// Of the uncompressed file.
    pub max_bytes: usize,
}

/// The identity of a sample. Samples with the same labels are adjacent, and sorted by their stacks.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    labels: LabelSet,
    ids: Ids,
    /// The index in the result of [`distinct_stacks`].
    stack: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct LabelSet {
    /// The index in [`Normalized::groups`].
    group: u32,
    /// The numerous labels of that group are dropped.
    is_partial: bool,
}

/// 0: none.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Ids {
    span: u64,
    trace: u128,
}

type Rows = BTreeMap<Key, Vec<i64>>;

/// Returns an uncompressed pprof within the limits. It depends only on the arguments.
///
/// Errors: `TooManySamples` or `ProfileTooLarge` if the limits have no room for one stack of each sample type.
pub fn fit(whole: &Normalized, limits: FitLimits) -> Result<Vec<u8>, Fault> {
    let FitLimits { max_samples, max_bytes } = limits;
    let too_many = || {
        let samples = whole.profile.samples.len();
        Fault::over(FaultId::TooManySamples, format_args!("the profile has {samples} samples"), max_samples)
    };
    let too_large = || {
        let problem = "the profile is larger than allowed, even with a single stack";
        Fault::over(FaultId::ProfileTooLarge, problem, format_args!("{max_bytes} bytes"))
    };
    let mut pprof = with_samples(whole, max_samples).ok_or_else(too_many)?;
    while pprof.len() > max_bytes {
        let larger = normalize(decode(&pprof, 0)?, &NormalizeOptions::default());
        let samples = larger.profile.samples.len();
        let columns = larger.profile.sample_types.len();
        let share = AIMED_SHARE * max_bytes as f64 / pprof.len() as f64;
        let fewer = ((samples as f64 * share) as usize).max(columns);
        if fewer >= samples {
            return Err(too_large());
        }
        pprof = with_samples(&larger, fewer).ok_or_else(too_large)?;
    }
    Ok(pprof)
}

/// Returns a pprof with at most `max_samples` samples, if there is one.
fn with_samples(whole: &Normalized, max_samples: usize) -> Option<Vec<u8>> {
    let stacks = distinct_stacks(&whole.profile);
    let mut rows = rows_of(whole, &stacks);
    let is_reduced = rows.len() > max_samples;
    if is_reduced {
        rows = keep_costliest(rows, max_samples, |key| key.ids, |key| Key { ids: Ids::default(), ..key });
    }
    let mut numerous = NumerousLabels::default();
    if rows.len() > max_samples {
        let max_sets = max_samples / SAMPLES_PER_LABEL_SET / whole.profile.sample_types.len();
        numerous = NumerousLabels::of(&whole.groups, max_sets);
        let without = |key: Key| Key { labels: numerous.removed_from(key.labels), ..key };
        rows = keep_costliest(rows, max_samples, |key| key.labels, without);
    }
    if rows.len() > max_samples {
        rows = resample(&rows, max_samples);
    }
    (rows.len() <= max_samples).then(|| write::pprof(whole, &rows, &stacks, &numerous, is_reduced))
}

/// The samples of each distinct stack.
type Stacks = Vec<Vec<u32>>;

/// Sorts the stacks by their functions from the root on, so that stacks which differ only in lines are adjacent.
fn distinct_stacks(profile: &Profile) -> Stacks {
    let function_of = |location: &crate::Location| {
        profile.lines[location.first_line as usize..location.end_line as usize].last().map(|line| line.function)
    };
    let functions = Vec::from_iter(profile.locations.iter().map(function_of));
    let stack = |row: &u32| profile.locations_of(&profile.samples[*row as usize]);
    let calls = |row: &u32| stack(row).iter().rev().map(|location| functions[*location as usize]);
    let mut rows = Vec::from_iter(0..profile.samples.len() as u32);
    rows.sort_by(|a, b| calls(a).cmp(calls(b)).then_with(|| stack(a).cmp(stack(b))));
    rows.chunk_by(|a, b| stack(a) == stack(b)).map(<[u32]>::to_vec).collect()
}

fn rows_of(whole: &Normalized, stacks: &Stacks) -> Rows {
    let mut stack_of = vec![0; whole.profile.samples.len()];
    for (stack, rows) in (0..).zip(stacks) {
        rows.iter().for_each(|row| stack_of[*row as usize] = stack);
    }
    let mut rows = Rows::new();
    for (index, group) in (0..).zip(&whole.groups) {
        let labels = LabelSet { group: index, is_partial: false };
        for (at, row) in group.rows.iter().enumerate() {
            let span = group.span_ids.get(at).copied().unwrap_or(0);
            let trace = group.trace_ids.get(at).copied().unwrap_or(0);
            let key = Key { labels, ids: Ids { span, trace }, stack: stack_of[*row as usize] };
            add(&mut rows, key, whole.profile.values_of(*row as usize));
        }
    }
    rows
}

fn add(rows: &mut Rows, key: Key, values: &[i64]) {
    let sums = rows.entry(key).or_insert_with(|| vec![0; values.len()]);
    for (sum, value) in sums.iter_mut().zip(values) {
        *sum = sum.saturating_add(*value);
    }
}

/// The samples that share a detail, such as the id of a span.
#[derive(Default)]
struct Share {
    /// The sum of the last sample type, which has the time or the bytes.
    cost: i64,
    samples: usize,
    is_kept: bool,
}

/// Removes a detail from samples, and merges those that become equal. The most expensive details stay with all their samples, as
/// far as there is room beside the merged ones.
fn keep_costliest<D: Ord>(
    rows: Rows,
    max_samples: usize,
    detail: impl Fn(Key) -> D,
    without: impl Fn(Key) -> Key,
) -> Rows {
    let mut merged = Vec::from_iter(rows.keys().copied().map(&without));
    merged.sort_unstable();
    merged.dedup();
    let mut room = max_samples.saturating_sub(merged.len());
    drop(merged);

    let mut shares: BTreeMap<D, Share> = BTreeMap::new();
    for (key, values) in rows.iter().filter(|(key, _)| without(**key) != **key) {
        let share = shares.entry(detail(*key)).or_default();
        share.cost = share.cost.saturating_add(values.last().copied().unwrap_or(0));
        share.samples += 1;
    }
    let mut by_cost = Vec::from_iter(shares.values_mut());
    by_cost.sort_by_key(|share| Reverse(share.cost));
    for share in by_cost {
        if share.samples <= room {
            room -= share.samples;
            share.is_kept = true;
        }
    }

    let mut result = Rows::new();
    for (key, values) in rows {
        let is_kept = shares.get(&detail(key)).is_some_and(|share| share.is_kept);
        add(&mut result, if is_kept { key } else { without(key) }, &values);
    }
    result
}

//! Keeps the converted profiles within a tenant's limits.
//!
//! Datadog's profilers send a whole minute, and tell its spans apart. A process with a few busy cores then has more samples than a
//! profile may have, and its user cannot change that. Totals stay exact.

use std::cmp::Reverse;

use flamestore_model::labels::names::{PROFILE_ID, SPAN_ID};
use flamestore_model::{Fault, FaultId};
use flamestore_pprof::{Profile, StrRef, decode, shrink};
use hashbrown::HashMap;

use crate::caps::{DecodeLimits, or_unlimited, profile_too_large};
use crate::ingested::Notes;

/// The spans that keep their ids have at most one in so many of the allowed samples.
const SPAN_SHARE: usize = 4;
/// A profile is refused if so few samples are still too large.
const MIN_SAMPLES: usize = 100;

/// Returns a pprof within the limits, and its decoded form if it is unchanged.
pub(super) fn to_limits(
    pprof: Vec<u8>,
    caps: &DecodeLimits,
    notes: &mut Notes,
) -> Result<(Vec<u8>, Option<Profile>), Fault> {
    if pprof.len() > caps.max_inflated_bytes {
        let limit = format_args!("{} bytes", caps.max_inflated_bytes);
        return Err(Fault::over(FaultId::UnfoldsTooLarge, "a converted profile takes more than allowed", limit));
    }
    let profile = decode(&pprof, caps.max_inflated_bytes)?;
    if profile.samples.len() <= or_unlimited(caps.max_samples) && pprof.len() <= or_unlimited(caps.max_profile_bytes) {
        return Ok((pprof, Some(profile)));
    }
    Ok((smaller(profile, caps, notes)?, None))
}

/// Drops the ids of the cheapest spans. If that is not enough, it drops all ids and resamples the lightest stacks, because that
/// would give a span the time of others.
fn smaller(mut profile: Profile, caps: &DecodeLimits, notes: &mut Notes) -> Result<Vec<u8>, Fault> {
    let max_bytes = or_unlimited(caps.max_profile_bytes);
    let mut max_samples = or_unlimited(caps.max_samples).min(profile.samples.len());
    notes.span_ids_dropped += drop_span_ids(&mut profile, max_samples / SPAN_SHARE);
    let merged = shrink(&[&profile], max_samples);
    if !merged.is_resampled && merged.pprof.len() <= max_bytes {
        return Ok(merged.pprof);
    }
    notes.span_ids_dropped += drop_span_ids(&mut profile, 0);
    loop {
        let pprof = shrink(&[&profile], max_samples).pprof;
        if pprof.len() <= max_bytes {
            return Ok(pprof);
        }
        max_samples /= 2;
        if max_samples < MIN_SAMPLES {
            return Err(profile_too_large(caps));
        }
    }
}

#[derive(Default)]
struct Span {
    /// The sum of the last column, which has the time or the bytes.
    cost: i64,
    /// The positions of its ids among the labels of the profile.
    labels: Vec<usize>,
}

/// Keeps the ids of the most expensive spans, in at most `max_samples` samples. Returns the number of the other spans.
fn drop_span_ids(profile: &mut Profile, max_samples: usize) -> u64 {
    let mut by_id: HashMap<StrRef, Span, foldhash::fast::RandomState> = HashMap::default();
    for (row, sample) in profile.samples.iter().enumerate() {
        for (at, label) in (sample.first_label as usize..).zip(profile.labels_of(sample)) {
            if label.text.len > 0 && [SPAN_ID, PROFILE_ID].contains(&profile.str(label.key)) {
                let span = by_id.entry(label.text).or_default();
                span.cost = span.cost.saturating_add(profile.values_of(row).last().copied().unwrap_or(0));
                span.labels.push(at);
            }
        }
    }
    let mut spans = Vec::from_iter(by_id.into_values());
    // A retry must get the same result.
    spans.sort_by_key(|span| (Reverse(span.cost), span.labels[0]));
    let mut samples = 0;
    let mut dropped = 0;
    for span in spans {
        samples += span.labels.len();
        if samples > max_samples {
            span.labels.iter().for_each(|at| profile.labels[*at].text = StrRef::default());
            dropped += 1;
        }
    }
    dropped
}

//! Stripped profiles have the labels and totals of profiles that sampling drops. They are stored only if the tenant's
//! limits enable this.

use flamestore_model::StoredSeries;
use flamestore_model::frame::synthetic;
use flamestore_model::labels::names;
use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_pprof::{NormalizeOptions, Normalized, Spy};

/// The value of the label `__sampled__` of stripped profiles.
pub const STRIPPED: &str = "true";

/// Returns a pprof with one sample per label group, which has the sums of the values. Stacks, spans and traces are
/// removed.
pub(crate) fn strip(normalized: &Normalized) -> Vec<u8> {
    let profile = &normalized.profile;
    let mut writer = PprofWriter::new();
    for of_type in &profile.sample_types {
        writer.sample_type(profile.str(of_type.kind), profile.str(of_type.unit));
    }
    let frame = writer.frame(synthetic::STRIPPED);
    let mut totals = vec![0_i64; profile.sample_types.len()];
    for group in &normalized.groups {
        totals.fill(0);
        for row in &group.rows {
            for (total, value) in totals.iter_mut().zip(profile.values_of(*row as usize)) {
                // Saturates, as when normalising sums equal stacks.
                *total = total.saturating_add(*value);
            }
        }
        let label = |(key, text): &(_, _)| EncodedLabel::Text { key: profile.str(*key), text: profile.str(*text) };
        let labels: Vec<EncodedLabel<'_>> = group.labels.iter().map(label).collect();
        writer.sample(&[frame], &totals, &labels);
    }
    writer.time_nanos(profile.time_nanos);
    writer.duration_nanos(profile.duration_nanos);
    writer.period(profile.str(profile.period_type.kind), profile.str(profile.period_type.unit), profile.period);
    writer.finish()
}

/// Returns the options for normalising a stripped pprof. It needs no repairs, because they were applied to the
/// original.
pub(crate) fn options(original: NormalizeOptions) -> NormalizeOptions {
    NormalizeOptions { go: false, spy: Spy::Other, ..original }
}

/// Adds the label `__sampled__` to stripped series. The tenant's limits for labels do not apply to it.
pub(crate) fn mark(series: &mut [StoredSeries]) {
    for one in series {
        let mut labels = one.labels.to_builder();
        labels.set(names::SAMPLED, STRIPPED);
        one.labels = labels.build();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use flamestore_pprof::{decode, normalize};

    fn options_of(spy: Spy) -> NormalizeOptions {
        NormalizeOptions { go: true, spy, ..NormalizeOptions::default() }
    }

    #[test]
    fn only_totals_and_labels_are_kept() {
        let mut w = PprofWriter::new();
        w.sample_type("samples", "count");
        w.sample_type("cpu", "nanoseconds");
        w.period("cpu", "nanoseconds", 10);
        let (leaf, root) = (w.frame("secret_leaf"), w.frame("secret_root"));
        let web = [
            EncodedLabel::Text { key: "route", text: "web" },
            EncodedLabel::Text { key: "span_id", text: "00000000000000ff" },
        ];
        w.sample(&[leaf, root], &[1, 10], &web);
        w.sample(&[root], &[2, 20], &[]);
        w.sample(&[leaf], &[3, i64::MAX], &[]);
        w.time_nanos(77);
        let whole = normalize(decode(&w.finish(), 0).unwrap(), &options_of(Spy::Other));
        let stripped = strip(&whole);
        assert!(!String::from_utf8_lossy(&stripped).contains("secret"));
        let back = normalize(decode(&stripped, 0).unwrap(), &options(options_of(Spy::Other)));
        assert_eq!((back.profile.time_nanos, back.profile.period, back.dropped.broken()), (77, 10, 0));
        let sums: Vec<(Vec<&str>, &[i64])> = back
            .groups
            .iter()
            .map(|g| {
                assert!(g.span_ids.is_empty(), "no span");
                let [row] = g.rows[..] else { panic!("one sample per group") };
                (
                    g.labels.iter().map(|(_, text)| back.profile.str(*text)).collect(),
                    back.profile.values_of(row as usize),
                )
            })
            .collect();
        assert_eq!(sums, [(vec!["web"], &[1, 10][..]), (vec![], &[5, i64::MAX][..])]);
        let names: Vec<_> = back.profile.functions.iter().map(|f| back.profile.str(f.name)).collect();
        assert_eq!(names, [synthetic::STRIPPED]);
    }
}

//! Labels the series of a long profile, so that a query for labels finds it.

use flamestore_model::labels::names;
use flamestore_model::senders::{ASSUMED_LABEL, ASSUMED_PLACEMENT, LONGEST_PROFILE_NANOS, MAX_DURATION_NANOS};
use flamestore_model::{ProfileType, QuantityKind, StoredSeries};

pub(crate) fn mark(series: &mut [StoredSeries], duration_nanos: i64) {
    if duration_nanos <= LONGEST_PROFILE_NANOS || duration_nanos > MAX_DURATION_NANOS {
        return;
    }
    for one in series.iter_mut().filter(|one| is_rate(one)) {
        let words = Vec::from_iter(one.labels.get(ASSUMED_LABEL).into_iter().chain([ASSUMED_PLACEMENT])).join(",");
        let mut labels = one.labels.to_builder();
        labels.set(ASSUMED_LABEL, words.as_str());
        one.labels = labels.build();
    }
}

fn is_rate(series: &StoredSeries) -> bool {
    let id = series.labels.get(names::PROFILE_TYPE).unwrap_or_default();
    ProfileType::parse(id).is_ok_and(|parsed| QuantityKind::of(&parsed) == QuantityKind::Rate)
}

#[cfg(test)]
mod tests {
    use flamestore_model::Labels;
    use flamestore_model::senders::MarkFinder;

    use super::*;

    #[test]
    fn labels_alone_show_a_long_profile() {
        for (hours, clause) in [(1, " [Assumed sample rate]"), (2, " [Assumed sample rate, Long profile]")] {
            let labels =
                Labels::from_pairs([(names::PROFILE_TYPE, "process_cpu:cpu:nanoseconds::"), (ASSUMED_LABEL, "rate")]);
            let mut series = [StoredSeries { labels, group: 0, column: 0 }];
            mark(&mut series, hours * 3_600_000_000_000);
            assert_eq!(MarkFinder::default().marks_of(&series[0].labels).clause(), clause);
        }
    }
}

//! Recognises the files that Go's runtime writes, whose columns mean something else than those of an SDK.
//!
//! | file | allocations and waits | live heap and goroutines |
//! |---|---|---|
//! | of an SDK | since the last file | the level |
//! | `/debug/pprof/heap`, without a duration | since the start of the process | the level |
//! | with `?seconds=30`, which adds a duration | in that time | the change in that time |

use flamestore_pprof::{Profile, StrRef};

/// Go rounds the scaled values of each snapshot.
const ROUNDING_BYTES: i64 = 64;

fn column(profile: &Profile, name: &str) -> Option<usize> {
    profile.sample_types.iter().position(|column| profile.bytes_of(column.kind) == name.as_bytes())
}

fn rows(profile: &Profile) -> impl Iterator<Item = &[i64]> {
    profile.values.chunks_exact(profile.sample_types.len().max(1))
}

/// Go labels the rows of a heap with the size of their objects.
fn is_of_go(profile: &Profile) -> bool {
    profile.labels.iter().any(|label| profile.bytes_of(label.key) == b"bytes")
        || profile.functions.iter().any(|function| profile.bytes_of(function.filename).ends_with(b".go"))
}

/// Returns whether it is a heap whose columns cover one time, so that no stack holds more than it has allocated. In the files of
/// SDKs, old objects do.
fn is_heap_of_one_time(profile: &Profile) -> bool {
    let Some((allocated, in_use)) = column(profile, "alloc_space").zip(column(profile, "inuse_space")) else {
        return false;
    };
    rows(profile).all(|row| row[in_use] <= row[allocated].saturating_add(ROUNDING_BYTES))
}

/// Returns whether an earlier file of the same process can have a part of these allocations or waits. `go test` writes one
/// file for each run.
pub(super) fn counts_since_start(profile: &Profile) -> bool {
    let is_of_test =
        || profile.functions.iter().any(|function| profile.bytes_of(function.name).starts_with(b"testing."));
    profile.duration_nanos == 0
        && (column(profile, "contentions").is_some() || is_heap_of_one_time(profile))
        && is_of_go(profile)
        && !is_of_test()
}

/// Returns whether it is the change of the goroutines. The one that has written the file has then always left a stack.
pub(super) fn is_change_of_goroutines(profile: &Profile) -> bool {
    profile.duration_nanos > 0
        && column(profile, "goroutine").is_some()
        && profile.values.iter().any(|value| *value < 0)
}

pub(super) fn is_change_of_heap(profile: &Profile) -> bool {
    profile.duration_nanos > 0 && is_heap_of_one_time(profile) && is_of_go(profile)
}

/// Removes the columns `inuse_*`. Returns the number of rows that had a value in them.
pub(super) fn remove_live_heap(profile: &mut Profile) -> u64 {
    let is_live = |kind: StrRef| profile.bytes_of(kind).starts_with(b"inuse_");
    let (removed, kept): (Vec<usize>, Vec<usize>) =
        (0..profile.sample_types.len()).partition(|at| is_live(profile.sample_types[*at].kind));
    let changes = rows(profile).filter(|row| removed.iter().any(|at| row[*at] != 0)).count();
    if is_live(profile.default_sample_type) {
        profile.default_sample_type = StrRef::default();
    }
    profile.values = rows(profile).flat_map(|row| kept.iter().map(|at| row[*at])).collect();
    profile.sample_types = kept.iter().map(|at| profile.sample_types[*at]).collect();
    changes as u64
}

#[cfg(test)]
mod tests {
    use flamestore_model::Fault;
    use flamestore_pprof::encode::PprofWriter;

    use crate::Ingested;
    use crate::testing::{folded, ingest};

    const HEAP: &[&str] = &["alloc_space", "inuse_space"];

    fn read(name: &str, types: &[&str], function: &str, values: &[i64], seconds: i64) -> Result<Ingested, Fault> {
        let mut pprof = PprofWriter::new();
        types.iter().for_each(|kind| pprof.sample_type(kind, "bytes"));
        pprof.duration_nanos(seconds * 1_000_000_000);
        let [function, file] = [function, "main.go"].map(|text| pprof.string(text));
        let function = pprof.function(function, function, file, 1);
        let location = pprof.location(0, 0, &[(function, 1)], false);
        pprof.sample(&[location], values, &[]);
        ingest(name, "pprof", "", "", pprof.finish().into())
    }

    #[test]
    fn the_difference_of_two_snapshots_has_no_live_heap_and_no_goroutines() {
        for change in [500, -500] {
            let ingested = read("a", HEAP, "f", &[900, change], 30).unwrap();
            assert_eq!(folded(&ingested.profiles[0]), "a memory:alloc_space:bytes:: f 900");
            assert_eq!(ingested.notes.gauge_changes, 1);
        }
        assert!(read("a", &["goroutine"], "f", &[-1], 30).unwrap_err().message.contains("?seconds"));
        assert!(read("a", &["goroutine"], "f", &[1], 30).is_ok());
    }

    #[test]
    fn snapshots_and_the_files_of_sdks_keep_their_live_heap() {
        for (name, values, seconds) in
            [("a", [900, 500], 0), ("a", [0, 500], 30), ("a{pyroscope_spy=gospy}", [900, 500], 30)]
        {
            let ingested = read(name, HEAP, "f", &values, seconds).unwrap();
            assert!(folded(&ingested.profiles[0]).ends_with("inuse_space:bytes:: f 500"), "{name} {values:?}");
        }
    }

    #[test]
    fn only_snapshots_of_a_running_program_are_marked_as_cumulative() {
        for (name, types, function, values, seconds, expected) in [
            ("a", HEAP, "f", [900, 500], 0, "true"),
            ("a", &["contentions", "delay"], "f", [1, 500], 0, "true"),
            ("a", HEAP, "f", [900, 500], 30, "false"),
            ("a", HEAP, "f", [0, 500], 0, "false"),
            ("a", HEAP, "testing.(*B).runN", [900, 500], 0, "false"),
            ("a{__delta__=false}", HEAP, "f", [900, 500], 0, "false"),
            ("a{otel.scope.name=com.grafana.pyroscope/godeltaprof}", HEAP, "f", [900, 500], 0, "false"),
        ] {
            let ingested = read(name, types, function, &values, seconds).unwrap();
            assert_eq!(
                ingested.profiles[0].label("__delta__"),
                Some(expected),
                "{name} {function} {values:?} {seconds}"
            );
            assert_eq!(ingested.assumed.cumulative.to_string(), expected);
        }
    }
}

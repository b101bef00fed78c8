//! Tests of repairs that are written into the file.

use flamestore_pprof::encode::PprofWriter;
use flamestore_pprof::{CUT_FRAME, Mapping, Profile, Repairs, decode, normalize, repair};
use proptest::prelude::*;

use crate::fixture::{folded, options, stack};

/// Repairs a profile and checks that the new file has the same content.
fn repaired(mut profile: Profile, max_depth: u32) -> (Repairs, Profile) {
    let (repairs, file) = repair(&mut profile, max_depth);
    let again = file.map_or_else(|| profile.clone(), |file| decode(&file, 0).unwrap());
    let rows = |profile: &Profile| -> Vec<(String, Vec<i64>)> {
        (0..profile.samples.len()).map(|row| (stack(profile, row as u32), profile.values_of(row).to_vec())).collect()
    };
    assert_eq!(rows(&profile), rows(&again));
    (repairs, again)
}

fn of_values(values: &[[i64; 2]]) -> Profile {
    let mut w = PprofWriter::new();
    w.sample_type("alloc_space", "bytes");
    w.sample_type("inuse_space", "bytes");
    let main = w.frame("main");
    values.iter().for_each(|values| w.sample(&[main], values, &[]));
    decode(&w.finish(), 0).unwrap()
}

#[test]
fn a_valid_profile_is_unchanged() {
    let mut profile = folded("cpu", &["a;b 1", "a 2"]);
    assert_eq!(repair(&mut profile, 2), (Repairs::default(), None));
}

#[test]
fn negative_values_become_zero_if_others_are_positive() {
    let (repairs, profile) = repaired(of_values(&[[10, -3], [-1, -2], [-5, 0], [4, 4]]), 0);
    assert_eq!(repairs.negative_values, 1);
    assert_eq!(profile.values, [10, 0, -1, -2, -5, 0, 4, 4]);
    let normalized = normalize(profile, &options());
    assert_eq!((normalized.profile.values, normalized.dropped.negative), (vec![14, 4], 2));
}

#[test]
fn a_deep_stack_keeps_its_leaf_and_its_root_side() {
    for (max, kept) in [
        (5, "a;b;c;d;e".to_owned()),
        (4, format!("a;b;{CUT_FRAME};e")),
        (2, format!("{CUT_FRAME};e")),
        (1, "e".to_owned()),
        (0, "a;b;c;d;e".to_owned()),
    ] {
        let (repairs, profile) = repaired(folded("cpu", &["a;b;c;d;e 3", "a 1"]), max);
        assert_eq!((stack(&profile, 0), stack(&profile, 1)), (kept, "a".to_owned()), "{max}");
        assert_eq!(repairs.cut_stacks, u64::from((1..5).contains(&max)), "{max}");
    }
}

#[test]
fn a_frame_of_c_in_a_go_profile_loses_its_empty_line() {
    let mut w = PprofWriter::new();
    w.sample_type("cpu", "nanoseconds");
    let (memory_start, memory_limit, filename, build_id) = (0x1000, 0x2000, Default::default(), Default::default());
    let mapping =
        w.mapping(&Mapping { memory_start, memory_limit, file_offset: 0, filename, build_id, flags: 0 }, 0, 0);
    let name = w.string("runtime.cgocall");
    let stack = [(0x1100, 0), (0x1200, name)].map(|(address, name)| {
        let function = w.function(name, name, 0, 0);
        w.location(mapping, address, &[(function, 0)], false)
    });
    w.sample(&stack, &[1], &[]);
    let (_, profile) = repaired(decode(&w.finish(), 0).unwrap(), 0);
    let lines: Vec<_> = profile.locations.iter().map(|l| (l.address, l.end_line - l.first_line)).collect();
    assert_eq!(lines, [(0x1100, 0), (0x1200, 1)]);
}

#[test]
fn the_last_frame_of_a_lock_of_the_go_runtime_gets_a_name() {
    let mut w = PprofWriter::new();
    w.sample_type("delay", "nanoseconds");
    let nameless = w.function(0, 0, 0, 0);
    let frames = [w.location(0, u64::MAX - 1, &[(nameless, 0)], false), w.frame("runtime.unlock")];
    w.sample(&frames, &[7], &[]);
    let (_, profile) = repaired(decode(&w.finish(), 0).unwrap(), 0);
    assert_eq!(stack(&profile, 0), "runtime.unlock;[unknown]");
}

#[test]
fn locations_without_symbols_keep_their_addresses() {
    let mut w = PprofWriter::new();
    w.sample_type("cpu", "nanoseconds");
    let (file, name) = (w.string("server"), w.string("main"));
    let none = Default::default();
    let mapping =
        Mapping { memory_start: 16, memory_limit: 99, file_offset: 0, filename: none, build_id: none, flags: 1 };
    let mapping = w.mapping(&mapping, file, 0);
    let main = w.function(name, 0, 0, 0);
    let locations = [w.location(mapping, 20, &[], false), w.location(mapping, 30, &[], false)];
    let named = w.location(mapping, 40, &[(main, 1)], false);
    locations.iter().for_each(|location| w.sample(&[*location, named], &[1], &[]));
    let (repairs, profile) = repaired(decode(&w.finish(), 0).unwrap(), 0);
    assert_eq!(repairs.objects, 2);
    let normalized = normalize(profile, &options()).profile;
    let stacks: Vec<String> = (0..2).map(|row| stack(&normalized, row)).collect();
    assert_eq!(stacks, ["main;server+0x14", "main;server+0x1e"]);
}

proptest! {
    #[test]
    fn positive_values_are_kept(values in proptest::collection::vec((-9..9i64, -9..9i64), 0..20)) {
        let values: Vec<[i64; 2]> = values.into_iter().map(|(a, b)| [a, b]).collect();
        let (_, profile) = repaired(of_values(&values), 0);
        let normalized = normalize(profile, &options());
        let sum = |column: usize| values.iter().map(|v| v[column].max(0)).sum::<i64>();
        let kept = normalized.profile.values.chunks(2).fold([0, 0], |sum, v| [sum[0] + v[0], sum[1] + v[1]]);
        prop_assert_eq!(kept, [sum(0), sum(1)]);
    }
}

#[test]
fn an_empty_stack_or_frame_does_not_cost_its_sample() {
    let mut w = PprofWriter::new();
    w.sample_type("off_cpu", "nanoseconds");
    let frames = [w.location(0, 0, &[], false), w.frame("main")];
    w.sample(&[], &[3], &[]);
    w.sample(&frames, &[7], &[]);
    let (_, profile) = repaired(decode(&w.finish(), 0).unwrap(), 0);
    assert_eq!(stack(&profile, 0), "[no stack]");
    assert_eq!(stack(&profile, 1), "main;[unknown]");
}

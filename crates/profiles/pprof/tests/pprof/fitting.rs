//! Tests of profiles that are made to fit limits.

use std::collections::BTreeMap;

use flamestore_model::FaultId;
use flamestore_pprof::encode::{PprofWriter, encode_profile};
use flamestore_pprof::{FitLimits, Normalized, decode, decode_within, fit, normalize};
use proptest::prelude::*;

use crate::fixture::{folded, options, show, stack};

fn of_lines(lines: impl IntoIterator<Item = String>) -> Normalized {
    let lines = Vec::from_iter(lines);
    normalize(folded("cpu", &Vec::from_iter(lines.iter().map(String::as_str))), &options())
}

fn samples(max_samples: usize) -> FitLimits {
    FitLimits { max_samples, max_bytes: usize::MAX }
}

fn fitted(whole: &Normalized, limits: FitLimits) -> Normalized {
    let pprof = fit(whole, limits).unwrap();
    assert_eq!(fit(whole, limits).unwrap(), pprof, "a retry must get the same file");
    let profile = decode(&pprof, 0).unwrap();
    assert!(profile.samples.len() <= limits.max_samples && pprof.len() <= limits.max_bytes);
    normalize(profile, &options())
}

/// Returns the totals by the values of a label.
fn by_label(normalized: &Normalized, name: &str) -> BTreeMap<String, i64> {
    let profile = &normalized.profile;
    let mut totals = BTreeMap::new();
    for group in &normalized.groups {
        let label = group.labels.iter().find(|(key, _)| profile.str(*key) == name);
        let total = totals.entry(label.map_or("", |(_, value)| profile.str(*value)).to_owned()).or_default();
        *total += group.rows.iter().map(|row| profile.values[*row as usize]).sum::<i64>();
    }
    totals
}

fn by_stack(normalized: &Normalized) -> BTreeMap<String, i64> {
    let mut totals = BTreeMap::new();
    for (row, value) in (0..).zip(&normalized.profile.values) {
        *totals.entry(stack(&normalized.profile, row)).or_default() += value;
    }
    totals
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn the_totals_of_labels_with_few_values_stay(
        lines in prop::collection::vec("[a-c](;[a-c]){0,5} [1-9] tier=[xy]( user=[a-z]{2})?( span_id=f{15}[a-f])?", 1..120),
        max_samples in 16..60usize,
    ) {
        let whole = of_lines(lines);
        prop_assert_eq!(by_label(&fitted(&whole, samples(max_samples)), "tier"), by_label(&whole, "tier"));
    }

    #[test]
    fn each_sample_type_keeps_its_total(
        rows in prop::collection::vec((0..50, 0..9i64, 0..1000i64), 1..100),
        max_samples in 2..40usize,
    ) {
        let mut writer = PprofWriter::new();
        writer.sample_type("objects", "count");
        writer.sample_type("space", "bytes");
        for (function, objects, bytes) in rows {
            let frame = writer.frame(&format!("f{function}"));
            writer.sample(&[frame], &[objects, bytes], &[]);
        }
        let whole = normalize(decode(&writer.finish(), 0).unwrap(), &options());
        let totals = |of: &Normalized| [0, 1].map(|at| of.profile.values.iter().skip(at).step_by(2).sum::<i64>());
        prop_assert_eq!(totals(&fitted(&whole, samples(max_samples))), totals(&whole));
    }
}

#[test]
fn a_profile_within_the_limits_loses_nothing_and_has_no_mark() {
    let trace = "trace_id=000000000000000000000000000000ab";
    let whole = of_lines([format!("a;b 2 tier=x span_id=00000000000000ab {trace}"), "a 1 tier=y".to_owned()]);
    assert_eq!(show(&fitted(&whole, samples(2))), show(&whole));
}

#[test]
fn the_cheapest_spans_lose_their_ids_and_stacks_stay_exact() {
    let whole = of_lines((1..=1000).map(|span| format!("f{} {span} span_id={span:016x}", span % 10)));
    let reduced = fitted(&whole, samples(100));
    let mut ids = Vec::from_iter(reduced.groups[0].span_ids.iter().copied().filter(|id| *id != 0));
    ids.sort_unstable();
    assert_eq!(ids, Vec::from_iter(911..=1000));
    assert_eq!(by_stack(&reduced), by_stack(&whole));
    assert_eq!(Vec::from_iter(by_label(&reduced, "__assumed__").into_keys()), ["reduced-profiles"]);
}

#[test]
fn cheap_values_of_a_numerous_label_are_dropped_and_recorded() {
    let line = |user| format!("f{} {user} user=u{user} tier=t{}", user % 5, user % 2);
    let whole = of_lines((1..=1000).map(line));
    let reduced = fitted(&whole, samples(100));
    let users = by_label(&reduced, "user");
    assert_eq!([users.get("u1000"), users.get("u911"), users.get("u910")], [Some(&1000), Some(&911), None]);
    assert_eq!(by_label(&reduced, "__dropped__")["user"], users[""]);
    assert_eq!(by_label(&reduced, "tier"), by_label(&whole, "tier"));
    assert_eq!(by_stack(&reduced), by_stack(&whole));
}

#[test]
fn a_heavy_stack_stays_and_a_function_of_only_light_stacks_keeps_its_share() {
    let light = (0..4000).flat_map(|at| [format!("route{at};copy 1"), format!("route{at};parse 3")]);
    let stacks = by_stack(&fitted(&of_lines(light.chain(["heavy 500".to_owned()])), samples(1000)));
    let of_copy: i64 = stacks.iter().filter(|(stack, _)| stack.ends_with("copy")).map(|(_, value)| value).sum();
    assert!((3800..4200).contains(&of_copy), "{of_copy}");
    assert_eq!(stacks["heavy"], 500);
}

#[test]
fn long_names_are_resampled_until_the_bytes_fit() {
    let whole = of_lines((0..1000).map(|at| format!("main;{at:0500} 3 tier=t{}", at % 2)));
    let reduced = fitted(&whole, FitLimits { max_samples: 16_000, max_bytes: 50_000 });
    assert_eq!(by_label(&reduced, "tier"), by_label(&whole, "tier"));
    assert!(reduced.profile.samples.len() > 50);
    let fault = fit(&whole, FitLimits { max_samples: 16_000, max_bytes: 400 }).unwrap_err();
    assert_eq!(fault.id, FaultId::ProfileTooLarge);
}

#[test]
fn a_large_file_is_read_only_if_its_columns_are_small() {
    let read = |lines: Vec<String>| decode_within(&encode_profile(&of_lines(lines).profile), 0, 16_000).map(drop);
    assert!(read(vec![format!("{} 1", "f".repeat(200_000))]).is_ok());
    let many = Vec::from_iter((0..1000).map(|at| format!("f{at} 1")));
    let deep = vec![format!("{}f 1", "f;".repeat(5000))];
    for lines in [many, deep] {
        assert_eq!(read(lines).unwrap_err().id, FaultId::ProfileTooLarge);
    }
}

//! Tests of profiles that are resampled to a number of samples.

use flamestore_pprof::{decode, shrink};
use proptest::prelude::*;

use crate::fixture::{folded, stack};

proptest! {
    #[test]
    fn the_total_and_the_heaviest_stack_stay(
        light in prop::collection::vec("[a-c](;[a-c]){0,5} [1-9]", 1..60),
        max_samples in 4..40usize,
    ) {
        let lines: Vec<&str> = light.iter().map(String::as_str).chain(["a;b;heavy 1000"]).collect();
        let part = folded("cpu", &lines);
        let once = decode(&shrink(&[&part], max_samples).pprof, 0).unwrap();
        let twice = decode(&shrink(&[&once, &part], max_samples).pprof, 0).unwrap();
        prop_assert!(twice.samples.len() <= max_samples);
        prop_assert_eq!(twice.values.iter().sum::<i64>(), 2 * part.values.iter().sum::<i64>());
        let heavy = twice.values.iter().position(|value| *value == 2000).unwrap();
        prop_assert_eq!(stack(&twice, heavy as u32), "a;b;heavy");
    }
}

#[test]
fn a_function_of_only_light_stacks_keeps_its_share() {
    let lines = Vec::from_iter((0..4000).flat_map(|at| [format!("route{at};copy 1"), format!("route{at};parse 3")]));
    let profile = folded("cpu", &Vec::from_iter(lines.iter().map(String::as_str)));
    let shrunk = decode(&shrink(&[&profile], 1000).pprof, 0).unwrap();
    let of_copy = (0..).zip(&shrunk.values).filter(|(row, _)| stack(&shrunk, *row).ends_with("copy"));
    let sum: i64 = of_copy.map(|(_, value)| value).sum();
    assert!((3800..4200).contains(&sum), "{sum}");
}

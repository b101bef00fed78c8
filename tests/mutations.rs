//! Gives each fuzz target seeded changes of its examples.

#[path = "fuzz/targets.rs"]
mod targets;

use std::path::Path;
use std::{fs, panic};

use flamestore_clock::{Rng, SeededRng};

/// Each target gets this many inputs, or fewer if they would have more bytes together.
const INPUTS: usize = 2_000;
const MAX_TOTAL_BYTES: usize = 4 << 20;

/// Makes a few changes that hit lengths, counts and delimiters.
fn mutated(example: &[u8], rng: &SeededRng) -> Vec<u8> {
    let below = |limit: usize| rng.next_u64() as usize % limit;
    let mut bytes = example.to_vec();
    for _ in 0..=below(4) {
        let start = below(bytes.len() + 1);
        let end = (start + 1 + below(16)).min(bytes.len());
        let first = start..end.min(start + 1);
        let (range, new) = match below(6) {
            0 => (first, vec![rng.next_u64() as u8]),
            1 => (first, vec![[0, 1, 0x7f, 0x80, 0xff][below(5)]]),
            2 => (first, [vec![0xff; below(10)], vec![1]].concat()),
            3 => (start..end, Vec::new()),
            4 => (start..start, example.iter().skip(below(example.len() + 1)).take(below(32)).copied().collect()),
            _ => (start..bytes.len(), Vec::new()),
        };
        bytes.splice(range, new);
    }
    bytes
}

#[test]
fn no_parser_fails_on_changed_examples() {
    for (name, check) in targets::TARGETS {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("fuzz/seeds").join(name);
        let mut examples: Vec<_> =
            fs::read_dir(folder).unwrap().map(|file| fs::read(file.unwrap().path()).unwrap()).collect();
        examples.sort();
        assert!(!examples.is_empty(), "{name} has no examples");
        let (rng, mut total_bytes) = (SeededRng::new(1), 0);
        for example in examples.iter().cycle().take(INPUTS) {
            let input = mutated(example, &rng);
            assert!(panic::catch_unwind(|| check(&input)).is_ok(), "{name} fails for {}", input.escape_ascii());
            total_bytes += input.len();
            if total_bytes > MAX_TOTAL_BYTES {
                break;
            }
        }
    }
}

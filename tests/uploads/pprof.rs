//! Tests the unusual pprof files of some profilers.

use flamestore_tests::gzip::gzip;
use flamestore_tests::protobuf::{field, number, varint};

use super::{Sender, values};

/// Creates a profile with the given sample types, additional strings, which start at index 5, and additional fields.
fn profile(sender: &Sender, types: &[(u64, u64)], strings: &[&[u8]], rest: &[Vec<u8>]) -> Vec<u8> {
    let of_type = |(kind, unit): &(u64, u64)| field(1, &[number(1, *kind), number(2, *unit)].concat());
    let known: [&[u8]; 4] = [b"", b"cpu", b"nanoseconds", b"main"];
    let mut out: Vec<u8> = types.iter().flat_map(of_type).collect();
    out.extend(rest.concat());
    known.iter().chain(strings).for_each(|s| out.extend(field(6, s)));
    out.extend(number(9, sender.now as u64 * 1_000_000_000));
    out.extend(field(11, &[number(1, 1), number(2, 2)].concat()));
    out.extend(number(12, 10_000_000));
    out
}

fn sample(stack: &[u64], sample_values: &[i64]) -> Vec<u8> {
    let packed = |numbers: Vec<u64>| numbers.into_iter().flat_map(varint).collect::<Vec<u8>>();
    let sample_values = sample_values.iter().map(|v| *v as u64).collect();
    field(2, &[field(1, &packed(stack.to_vec())), field(2, &packed(sample_values))].concat())
}

/// Returns a location with a function of the same id.
fn location(id: u64) -> Vec<u8> {
    field(4, &[number(1, id), field(4, &number(1, id))].concat())
}

fn function(id: u64, name: u64) -> Vec<u8> {
    field(5, &[number(1, id), number(2, name)].concat())
}

#[test]
fn strings_with_invalid_utf_8_lose_no_samples() {
    let sender = Sender::start();
    let label = field(3, &[number(1, 5), number(2, 6)].concat());
    let with_label = [field(1, &varint(1)), field(2, &varint(30)), label].concat();
    let strings: [&[u8]; 3] = [b"gr\xf6\xdfe", b"digest", &[0xd6, 0x14, 0x50, 0xff]];
    let body = profile(
        &sender,
        &[(1, 2)],
        &strings,
        &[field(2, &with_label), sample(&[1, 2], &[20]), location(1), location(2), function(1, 4), function(2, 3)],
    );
    sender.push_accepted("name=encoded&format=pprof", &gzip(&body));
    assert_eq!(sender.cpu("encoded"), values(&[("gr\u{fffd}\u{fffd}e", 50)]));
}

#[test]
fn only_negative_values_are_omitted() {
    let sender = Sender::start();
    let strings: [&[u8]; 3] = [b"alloc_space", b"inuse_space", b"bytes"];
    let body =
        profile(&sender, &[(4, 6), (5, 6)], &strings, &[sample(&[1], &[10_000, -500]), location(1), function(1, 3)]);
    let answer = sender.ingest("name=delta&format=pprof", &body);
    assert_eq!((answer.status, answer.left_out.as_str()), (200, "the negative values of 1 samples"));
    let totals = sender.totals("delta");
    let of = |kind: &str| totals.iter().find(|(name, _)| name.contains(kind)).map_or(0, |(_, total)| *total);
    assert_eq!((of("alloc_space"), of("inuse_space")), (10_000, 0), "{totals:?}");
}

#[test]
fn frames_without_symbols_are_not_merged() {
    let mut sender = Sender::start();
    let has_functions = number(7, 1);
    let mapping =
        field(3, &[number(1, 1), number(2, 0x40_0000), number(3, 0x50_0000), number(5, 4), has_functions].concat());
    let unnamed = |id, address| field(4, &[number(1, id), number(2, 1), number(3, address)].concat());
    let named = field(4, &[number(1, 3), number(2, 1), number(3, 0x40_1000), field(4, &number(1, 1))].concat());
    let body = profile(
        &sender,
        &[(1, 2)],
        &[b"/usr/bin/server"],
        &[
            sample(&[1, 3], &[30]),
            sample(&[2, 3], &[70]),
            mapping,
            unnamed(1, 0x40_2000),
            unnamed(2, 0x40_3000),
            named,
            function(1, 3),
        ],
    );
    sender.push_accepted("name=partial&format=pprof", &body);
    let expected = values(&[("server+0x2000", 30), ("server+0x3000", 70)]);
    assert_eq!(sender.cpu("partial"), expected);
    sender.restart();
    assert_eq!(sender.cpu("partial"), expected, "the log must contain the repaired profile");
}

#[test]
fn missing_names_and_mappings_lose_no_samples() {
    let sender = Sender::start();
    let no_mapping = field(4, &[number(1, 1), number(2, 99), field(4, &number(1, 1))].concat());
    let by_system_name = field(5, &[number(1, 1), number(3, 4)].concat());
    let body = profile(&sender, &[(1, 2)], &[b"_ZN4workEv"], &[sample(&[1], &[30]), no_mapping, by_system_name]);
    sender.push_accepted("name=missing&format=pprof", &body);
    assert_eq!(sender.cpu("missing"), values(&[("_ZN4workEv", 30)]));
}

#[test]
fn stacks_that_are_too_deep_keep_their_leaf() {
    let sender = Sender::start();
    let deep: Vec<u64> = std::iter::once(1).chain(std::iter::repeat_n(2, 2000)).collect();
    let body = profile(
        &sender,
        &[(1, 2)],
        &[b"leaf"],
        &[sample(&deep, &[30]), location(1), location(2), function(1, 4), function(2, 3)],
    );
    let answer = sender.ingest("name=deep&format=pprof", &body);
    assert_eq!(answer.left_out, "frames in the middle of 1 stacks that are too deep");
    assert_eq!(sender.cpu("deep"), values(&[("leaf", 30)]));
    let folded = format!("{}leaf 3\n", "main;".repeat(2000));
    assert_eq!(sender.ingest("name=deep-text", folded.as_bytes()).status, 200);
    assert_eq!(sender.cpu("deep-text"), values(&[("leaf", 30_000_000)]));
}

#[test]
fn types_with_colons_can_be_queried() {
    let sender = Sender::start();
    let strings: [&[u8]; 2] = [b"cycles:u_event", b"count"];
    let body = profile(&sender, &[(4, 5)], &strings, &[sample(&[1], &[30]), location(1), function(1, 3)]);
    sender.push_accepted("name=events&format=pprof", &body);
    let expected = "cycles_u_event:cycles_u_event:count:cpu:nanoseconds";
    assert_eq!(sender.totals("events"), values(&[(expected, 30)]));
}

//! Checks for each format that the sum of stored and skipped values equals the sum of sent values.

use flamestore_pprof::encode::PprofWriter;
use proptest::prelude::*;
use serde_json::json;

use crate::Ingested;
use crate::ingest::DEFAULT_PERIOD_NANOS;
use crate::jfr::tests::{chunk, execution_sample};
use crate::otlp;
use crate::test_messages::{bytes, number, packed};
use crate::testing::{ingest, sum};

/// Stacks of a few functions, the root first, with their values. Some have no frames.
type Sent = Vec<(Vec<usize>, u32)>;

const NAMES: [&str; 4] = ["main", "a b", "work", "größe"];

fn sent() -> impl Strategy<Value = Sent> {
    proptest::collection::vec((proptest::collection::vec(0..NAMES.len(), 0..5), 0..1000u32), 0..20)
}

fn names(stack: &[usize]) -> Vec<&'static str> {
    stack.iter().map(|name| NAMES[*name]).collect()
}

fn total(sent: &Sent) -> i64 {
    sent.iter().map(|(_, count)| i64::from(*count)).sum()
}

/// Returns the total of stacks with frames, and the number of stacks with a value but without frames.
fn framed(sent: &Sent) -> (i64, u64) {
    let (framed, bare): (Sent, Sent) = sent.iter().cloned().partition(|(stack, _)| !stack.is_empty());
    (total(&framed), bare.iter().filter(|(_, count)| *count > 0).count() as u64)
}

fn read(name: &str, format: &str, body: Vec<u8>) -> Ingested {
    ingest(name, format, "", "", body.into()).unwrap()
}

fn stored(ingested: &Ingested) -> i64 {
    ingested.profiles.iter().map(sum).sum()
}

/// Returns the total of the first values, and the number of samples without a stack. They are dropped when a profile is
/// normalised.
fn normalized(ingested: &Ingested) -> (i64, u64) {
    let mut kept = 0;
    let mut dropped = 0;
    for profile in &ingested.profiles {
        let profile = flamestore_pprof::decode(&profile.pprof, 0).unwrap();
        let normalized = flamestore_pprof::normalize(profile, &Default::default());
        let columns = normalized.profile.sample_types.len();
        kept += normalized.profile.values.iter().step_by(columns).sum::<i64>();
        dropped += normalized.dropped.stackless;
    }
    (kept, dropped)
}

fn uvarint(number: usize) -> Vec<u8> {
    crate::test_messages::varint(number as u64)
}

proptest! {
    #[test]
    fn folded_text(sent in sent(), uncounted in 0..3usize, separator in 0..3usize) {
        let thousands = |count: &u32| match (count * 7, ["", "'", "\u{a0}"][separator]) {
            (count, "") | (count @ ..1000, _) => count.to_string(),
            (count, separator) => format!("{}{separator}{:03}", count / 1000, count % 1000),
        };
        let line = |(stack, count): &(Vec<usize>, u32)| format!("{} {}\n", names(stack).join(";"), thousands(count));
        let mut text: String = sent.iter().map(line).collect();
        text.push_str("main 1\n");
        text.push_str(&"main;work\n".repeat(uncounted));
        let ingested = read("svc.alloc_space", "folded", text.into());
        // A line without a stack becomes an empty frame.
        prop_assert_eq!(stored(&ingested), total(&sent) * 7 + 1);
        prop_assert_eq!(ingested.notes.lines_without_count, uncounted as u64);
    }

    #[test]
    fn pprof_files(sent in sent()) {
        let mut writer = PprofWriter::new();
        writer.sample_type("alloc_space", "bytes");
        for (stack, count) in &sent {
            let locations: Vec<u64> = names(stack).iter().rev().map(|name| writer.frame(name)).collect();
            writer.sample(&locations, &[i64::from(*count)], &[]);
        }
        let ingested = read("svc", "pprof", writer.finish());
        prop_assert_eq!(normalized(&ingested), framed(&sent));
    }

    #[test]
    fn recordings(stacks in proptest::collection::vec(1..4u64, 0..30)) {
        // The third stack is not in the recording.
        let events: Vec<Vec<u8>> = stacks.iter().map(|stack| execution_sample(if *stack == 3 { 99 } else { *stack }, 1)).collect();
        let ingested = read("svc", "jfr", chunk(&events));
        prop_assert_eq!(stored(&ingested), stacks.len() as i64 * DEFAULT_PERIOD_NANOS);
    }

    #[test]
    fn lines(sent in sent()) {
        let stacks: Vec<String> = sent.iter().map(|(stack, _)| names(stack).join(";")).filter(|s| !s.is_empty()).collect();
        let ingested = read("svc.alloc_space", "lines", stacks.join("\n").into());
        prop_assert_eq!(stored(&ingested), stacks.len() as i64);
    }

    #[test]
    fn trie_and_tree(sent in sent(), without_stack in 0..2usize) {
        let mut trie = Vec::new();
        let mut tree = [uvarint(0), uvarint(without_stack), uvarint(sent.len())].concat();
        for (stack, count) in &sent {
            let text = names(stack).join(";");
            trie.extend([uvarint(text.len()), text.clone().into(), uvarint(*count as usize), uvarint(0)].concat());
            tree.extend([uvarint(text.len()), text.into(), uvarint(*count as usize), uvarint(0)].concat());
        }
        prop_assert_eq!(stored(&read("svc.alloc_space", "trie", trie)), total(&sent));
        let tree = read("svc.alloc_space", "tree", tree);
        prop_assert_eq!(stored(&tree), total(&sent) + without_stack as i64);
    }

    #[test]
    fn speedscope(sent in sent(), unit in 0..2usize) {
        let (unit, factor) = [("bytes", 1), ("microseconds", 1000)][unit];
        let file = json!({
            "$schema": "https://www.speedscope.app/file-format-schema.json",
            "shared": {"frames": NAMES.map(|name| json!({"name": name}))},
            "profiles": [{
                "type": "sampled", "name": "t", "unit": unit,
                "samples": sent.iter().map(|(stack, _)| stack).collect::<Vec<_>>(),
                "weights": sent.iter().map(|(_, count)| count).collect::<Vec<_>>(),
            }],
        });
        let ingested = read("svc", "speedscope", file.to_string().into());
        prop_assert_eq!(stored(&ingested), total(&sent) * factor);
    }

    #[test]
    fn speedscope_events(sent in sent(), has_end in any::<bool>()) {
let mut events = Vec::new();
let mut now = 0;
        for (stack, count) in &sent {
            let event = |kind: &str, frame: &usize, at: u32| json!({"type": kind, "frame": frame, "at": at});
            events.extend(stack.iter().map(|frame| event("O", frame, now)));
            now += count;
            events.extend(stack.iter().rev().map(|frame| event("C", frame, now)));
        }
        if !has_end {
            events.push(json!({"type": "O", "frame": 0, "at": now}));
        }
        let file = json!({
            "$schema": "https://www.speedscope.app/file-format-schema.json",
            "shared": {"frames": NAMES.map(|name| json!({"name": name}))},
            "profiles": [{"type": "evented", "name": "t", "unit": "bytes", "endValue": now + 7, "events": events}],
        });
        let ingested = read("svc", "speedscope", file.to_string().into());
        // Time without an open frame belongs to no stack.
        let (kept, open) = if has_end { (0, 0) } else { (7, 1) };
        prop_assert_eq!((stored(&ingested), ingested.notes.frames_without_end), (framed(&sent).0 + kept, open));
    }

    #[test]
    fn perf_script(sent in sent(), lost in 0..9u64, others in 0..3usize) {
        let mut text = format!("perf 1 1.0: 1 cpu-clock:\n\t1 main (x)\n\nperf 1 1.1: PERF_RECORD_LOST lost {lost}\n");
        text.push_str("perf 1 1.2: 0 cpu-clock:\n\t1 main (x)\n");
        text.push_str(&"\tno frame\n".repeat(others));
        text.push('\n');
        for (stack, count) in &sent {
            text.push_str(&format!("server 12 1.5: {count} cpu-clock:\n"));
            names(stack).iter().rev().for_each(|name| text.push_str(&format!("\t401136 {name} (/bin/x)\n")));
            text.push('\n');
        }
        // The command is a frame, so each sample has at least one frame.
        let ingested = read("svc", "perf", text.into());
        let dropped = (ingested.notes.samples_lost, ingested.notes.lines_without_count);
        prop_assert_eq!((stored(&ingested), dropped), (total(&sent) + 1, (lost, others as u64)));
    }

    #[test]
    fn v8_files(sent in sent(), of_root in 0..9u32, missing in 0..3usize) {
        let frame = |name: &str| json!({"functionName": name});
        let node = |(id, (_, count)): (usize, &(Vec<usize>, u32))| {
            json!({"id": id + 2, "callFrame": frame(NAMES[id % 4]), "hitCount": count, "selfSize": count})
        };
        let nodes: Vec<_> = sent.iter().enumerate().map(node).collect();
        let mut ids: Vec<usize> = (2..sent.len() + 2).collect();
        let root = json!({"id": 1, "callFrame": frame("(root)"), "children": ids});
        let mut deltas: Vec<u32> = sent.iter().map(|(_, count)| *count).collect();
        // Samples of the root, and of nodes that are not in the file.
        ids.extend([vec![1], vec![999; missing]].concat());
        deltas.extend([vec![of_root], vec![5; missing]].concat());
        // The first sample is at the start, and each lasts until the next one.
        deltas.insert(0, 0);
        let end: u32 = deltas.iter().sum();
        deltas.pop();
        let all = [vec![root], nodes.clone()].concat();
        let cpu = json!({"nodes": all, "startTime": 0, "endTime": end, "samples": ids, "timeDeltas": deltas});
        let ingested = read("svc", "cpuprofile", cpu.to_string().into());
        let all = total(&sent) + i64::from(of_root);
        prop_assert_eq!(stored(&ingested), (all + 5 * missing as i64) * 1000);
        // Older versions have nested nodes, and timestamps from a start in seconds.
        let head = json!({"functionName": "(root)", "id": 1, "hitCount": 0, "children": nodes});
        let timestamps: Vec<f64> = deltas.iter().scan(1_500_000.0 - f64::from(end), |now, delta| { *now += f64::from(*delta); Some(*now) }).collect();
        let cpu = json!({"head": head, "startTime": 0.5, "endTime": 1.5, "samples": ids, "timestamps": timestamps});
        let ingested = read("svc", "cpuprofile", cpu.to_string().into());
        prop_assert_eq!(stored(&ingested), (all + 5 * missing as i64) * 1000);
        let heap = json!({"head": {"callFrame": frame("(root)"), "selfSize": of_root, "children": nodes}});
        prop_assert_eq!(stored(&read("svc", "heapprofile", heap.to_string().into())), all);
    }

    #[test]
    fn heap_text(sent in sent()) {
        let line = |(stack, count): &(Vec<usize>, u32)| {
            let addresses: Vec<String> = stack.iter().map(|a| format!("0x{:x}", a + 64)).collect();
            format!("{count}: {count} [{count}: {count}] @ {}\n", addresses.join(" "))
        };
        let text = format!("heap profile: 0: 0 [0: 0] @ heapprofile\n{}", sent.iter().map(line).collect::<String>());
        prop_assert_eq!(normalized(&read("svc", "heap", text.into())), framed(&sent));
    }

    #[test]
    fn otlp_exports(sent in sent()) {
        let strings: Vec<u8> = ["", "space", "bytes"].iter().chain(&NAMES).flat_map(|s| bytes(5, s)).collect();
        let functions: Vec<u8> = (0..4).flat_map(|n| bytes(3, number(1, n + 3))).collect();
        let locations: Vec<u8> = (0..4).flat_map(|n| bytes(2, bytes(3, number(1, n + 1)))).collect();
        let stack = |(stack, _): &(Vec<usize>, u32)| {
            bytes(7, packed(1, &stack.iter().rev().map(|n| *n as u64 + 1).collect::<Vec<_>>()))
        };
        let stacks: Vec<u8> = sent.iter().flat_map(stack).collect();
        let tables = [bytes(1, ""), bytes(2, ""), locations, bytes(3, ""), functions, strings, bytes(7, ""), stacks];
        let sample = |(at, (_, count)): (usize, &(Vec<usize>, u32))| {
            bytes(2, [number(1, at as u64 + 1), packed(4, &[u64::from(*count)])].concat())
        };
        let samples: Vec<u8> = sent.iter().enumerate().flat_map(sample).collect();
        let profile = [bytes(1, [number(1, 1), number(2, 2)].concat()), samples].concat();
        let body = [bytes(1, bytes(2, bytes(2, profile))), bytes(2, tables.concat())].concat();
        let export = otlp::read(&body, None, &Default::default()).unwrap();
        prop_assert!(export.first_fault.is_none(), "{:?}", export.first_fault);
        let found = (stored(&export.ingested), export.ingested.notes.samples_dropped);
        prop_assert_eq!(found, (total(&sent), 0));
    }
}

//! Pushes a recording without names, in the forms of three kinds of profilers.

use std::collections::BTreeMap;

use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::Client;
use flamestore_tests::protobuf::{field, number, varint};

use super::recording::{Mapping, Recording};

pub(super) const PERIOD_NANOS: i64 = 50_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Agent {
    /// pprof with the addresses of the process, as gperftools and converters for `perf` write it.
    Pprof,
    /// pprof with the addresses of the file. A mapping claims to have functions as soon as one frame has a name.
    Alloy,
    /// OTLP with the addresses of the file, from the eBPF profiler of OpenTelemetry.
    Otlp,
}

impl Agent {
    pub(super) const ALL: [Agent; 3] = [Agent::Pprof, Agent::Alloy, Agent::Otlp];

    pub(super) fn push(self, client: &Client, service: &str, recording: &Recording, time_nanos: i64) {
        let (path, content_type, body) = match self {
            Agent::Otlp => {
                ("/v1development/profiles".into(), "application/x-protobuf", otlp(recording, service, time_nanos))
            }
            _ => {
                let path = format!("/ingest?name={service}&format=pprof");
                (path, "application/octet-stream", self.pprof(recording, time_nanos))
            }
        };
        let (status, text) = client.post(&path, content_type, &[], &body).unwrap();
        assert_eq!(status, 200, "{service}: {text}");
    }

    fn address(self, mapping: &Mapping, address: u64) -> u64 {
        if self == Agent::Pprof { address } else { mapping.to_virtual(address) }
    }

    fn pprof(self, recording: &Recording, time_nanos: i64) -> Vec<u8> {
        let mut writer = PprofWriter::new();
        writer.sample_type("cpu", "nanoseconds");
        writer.period("cpu", "nanoseconds", PERIOD_NANOS);
        writer.time_nanos(time_nanos);
        let mut mappings = Vec::new();
        for mapping in &recording.mappings {
            let (filename, build_id) = (writer.string(mapping.name()), writer.string(&mapping.build_id));
            let range = flamestore_pprof::Mapping {
                memory_start: self.address(mapping, mapping.start),
                memory_limit: self.address(mapping, mapping.limit),
                file_offset: mapping.file_offset,
                filename: Default::default(),
                build_id: Default::default(),
                flags: u8::from(self == Agent::Alloy),
            };
            mappings.push(writer.mapping(&range, filename, build_id));
        }
        for stack in &recording.stacks {
            let location = |address: &u64| {
                let index = recording.addresses[address];
                writer.location(mappings[index], self.address(&recording.mappings[index], *address), &[], false)
            };
            let locations: Vec<u64> = stack.iter().map(location).collect();
            writer.sample(&locations, &[PERIOD_NANOS], &[]);
        }
        writer.finish()
    }
}

/// Encodes a request of opentelemetry-proto 1.10. The first entry of each table is empty.
fn otlp(recording: &Recording, service: &str, time_nanos: i64) -> Vec<u8> {
    let mut strings = vec!["", "samples", "count", "cpu", "nanoseconds"];
    strings.extend(["profile.frame.type", "process.executable.build_id.gnu", "process.executable.build_id.htlhash"]);
    let text = |value: &str| field(2, &field(1, value.as_bytes()));
    let attribute = |key: u64, value: &str| field(6, &[number(1, key), text(value)].concat());
    let mut tables: Vec<u8> = [1, 2, 3, 4, 6, 7].into_iter().flat_map(|table| field(table, &[])).collect();
    tables.extend([attribute(5, "native"), attribute(7, "600dcafe4a110000f2bf38c493f5fb92")].concat());
    for (build_id, mapping) in (3..).zip(&recording.mappings) {
        let (start, limit) = (mapping.virtual_start, mapping.to_virtual(mapping.limit));
        let place = [number(1, start), number(2, limit), number(3, mapping.file_offset)].concat();
        tables.extend(field(1, &[place, number(4, strings.len() as u64), field(5, &[build_id, 2])].concat()));
        tables.extend(attribute(6, &mapping.build_id));
        strings.push(mapping.name());
    }
    let mut locations = BTreeMap::new();
    for (location, (address, mapping)) in (1..).zip(&recording.addresses) {
        let in_file = recording.mappings[*mapping].to_virtual(*address);
        tables.extend(field(2, &[number(1, *mapping as u64 + 1), number(2, in_file), field(4, &[1])].concat()));
        locations.insert(address, location);
    }
    tables.extend(strings.iter().flat_map(|string| field(5, string.as_bytes())));

    let (time, kind) = (time_nanos.to_le_bytes(), |name, unit| [number(1, name), number(2, unit)].concat());
    let mut profile = [field(1, &kind(1, 2)), field(5, &kind(3, 4)), number(6, PERIOD_NANOS as u64)].concat();
    profile.extend([&[3 << 3 | 1], &time[..]].concat());
    for (index, stack) in (1..).zip(&recording.stacks) {
        let indexes: Vec<u8> = stack.iter().flat_map(|address| varint(locations[address])).collect();
        tables.extend(field(7, &field(1, &indexes)));
        // A sample has times instead of values.
        profile.extend(field(2, &[number(1, index), field(5, &time)].concat()));
    }
    let resource = field(1, &[field(1, b"service.name"), text(service)].concat());
    [field(1, &[field(1, &resource), field(2, &field(2, &profile))].concat()), field(2, &tables)].concat()
}

//! Encodes one profile with the symbols that it uses.
//!
//! Symbols are already distinct, so arrays give them their new ids, and nothing is hashed.

use bytes::Bytes;
use flamestore_codec::wire::{put_bytes, put_number, put_varint};
use flamestore_model::Fault;

use crate::damaged;
use crate::series::SourceSeries;
use crate::symbols::Partition;

const MAX_PPROF_BYTES: usize = 32 << 20;

/// The columns of a row. Spans and traces can be empty.
#[derive(Default)]
pub(crate) struct Samples {
    pub(crate) stacks: Vec<i64>,
    pub(crate) values: Vec<i64>,
    pub(crate) spans: Vec<i64>,
    pub(crate) traces: Vec<Bytes>,
    pub(crate) time_nanos: i64,
    pub(crate) duration_nanos: i64,
}

impl Samples {
    /// The position, the stack and the value of each sample that a server keeps.
    pub(crate) fn with_values(&self) -> impl Iterator<Item = (usize, i64, i64)> {
        let all = self.stacks.iter().zip(&self.values).enumerate();
        all.map(|(at, (stack, value))| (at, *stack, *value)).filter(|(_, stack, value)| *stack != 0 && *value > 0)
    }
}

/// Numbers the used items of a table from 1.
#[derive(Default)]
struct Ids {
    /// 0 for an item that is not used.
    new: Vec<u32>,
    used: Vec<u32>,
}

impl Ids {
    fn reset(&mut self, items: usize) {
        self.used.drain(..).for_each(|old| self.new[old as usize] = 0);
        self.new.resize(items, 0);
    }

    #[inline]
    fn of(&mut self, old: u32) -> Result<u64, Fault> {
        let new = self.new.get_mut(old as usize).ok_or_else(|| damaged("a symbol is missing"))?;
        if *new == 0 {
            self.used.push(old);
            *new = self.used.len() as u32;
        }
        Ok((*new).into())
    }
}

/// The strings of a profile: the empty one, then those of the partition and others in the order of their first use.
#[derive(Default)]
struct Strings {
    ids: Ids,
    /// The id in the profile for each used string of the partition.
    positions: Vec<u64>,
    encoded: Vec<u8>,
    count: u64,
}

impl Strings {
    fn add(&mut self, text: &[u8]) -> u64 {
        put_bytes(&mut self.encoded, 6, text);
        self.count += 1;
        self.count - 1
    }

    fn of(&mut self, partition: &Partition, old: u32) -> Result<u64, Fault> {
        let at = self.ids.of(old)? as usize - 1;
        if at == self.positions.len() {
            let position = self.add(&partition.strings[old as usize]);
            self.positions.push(position);
        }
        check_size(&self.encoded).map(|()| self.positions[at])
    }
}

#[derive(Default)]
pub(crate) struct Encoder {
    locations: Ids,
    functions: Ids,
    mappings: Ids,
    strings: Strings,
    message: Vec<u8>,
    inner: Vec<u8>,
}

impl Encoder {
    pub(crate) fn encode(
        &mut self,
        series: &SourceSeries,
        samples: &Samples,
        partition: &Partition,
    ) -> Result<Vec<u8>, Fault> {
        self.locations.reset(partition.locations.len());
        self.functions.reset(partition.functions.len());
        self.mappings.reset(partition.mappings.len());
        self.strings.ids.reset(partition.strings.len());
        self.strings.positions.clear();
        self.strings.encoded.clear();
        self.strings.count = 0;
        self.strings.add(b"");

        let mut out = Vec::new();
        let [_, kinds @ ..] = &series.profile_type;
        for (field, kind) in [1, 11].into_iter().zip(kinds.chunks(2)) {
            self.message.clear();
            for (field, text) in (1..).zip(kind) {
                put_number(&mut self.message, field, self.strings.add(text.as_bytes()));
            }
            put_bytes(&mut out, field, &self.message);
        }
        self.add_samples(samples, partition, &mut out)?;
        self.add_locations(partition, &mut out)?;
        self.add_functions(partition, &mut out)?;
        self.add_mappings(partition, &mut out)?;
        out.extend_from_slice(&self.strings.encoded);
        put_number(&mut out, 9, samples.time_nanos as u64);
        put_number(&mut out, 10, samples.duration_nanos as u64);
        Ok(out)
    }

    fn add_samples(&mut self, samples: &Samples, partition: &Partition, out: &mut Vec<u8>) -> Result<(), Fault> {
        let Encoder { locations, strings, message, inner, .. } = self;
        let keys = [b"span_id".as_slice(), b"trace_id"].map(|key| strings.add(key));
        for (at, (stack, value)) in samples.stacks.iter().zip(&samples.values).enumerate() {
            message.clear();
            inner.clear();
            partition.visit_stack(*stack as u64, |location| locations.of(location).map(|id| put_varint(inner, id)))?;
            put_bytes(message, 1, inner);
            inner.clear();
            put_varint(inner, *value as u64);
            put_bytes(message, 2, inner);
            let span = samples.spans.get(at).copied().unwrap_or(0).to_le_bytes();
            let ids = [&span[..], samples.traces.get(at).map_or(&[][..], |trace| &trace[..trace.len().min(16)])];
            for (key, id) in keys.iter().zip(ids).filter(|(_, id)| id.iter().any(|byte| *byte != 0)) {
                let digits: Vec<u8> = id
                    .iter()
                    .flat_map(|byte| [byte >> 4, byte & 15])
                    .map(|n| b"0123456789abcdef"[usize::from(n)])
                    .collect();
                inner.clear();
                put_number(inner, 1, *key);
                put_number(inner, 2, strings.add(&digits));
                put_bytes(message, 3, inner);
            }
            put_bytes(out, 2, message);
            check_size(out)?;
        }
        Ok(())
    }

    fn add_locations(&mut self, partition: &Partition, out: &mut Vec<u8>) -> Result<(), Fault> {
        let Encoder { locations, functions, mappings, message, inner, .. } = self;
        for (id, old) in (1..).zip(&locations.used) {
            let location = &partition.locations[*old as usize];
            message.clear();
            put_number(message, 1, id);
            put_number(message, 2, if partition.mappings.is_empty() { 0 } else { mappings.of(location.mapping)? });
            put_number(message, 3, location.address);
            for line in &partition.lines[location.lines.start as usize..location.lines.end as usize] {
                inner.clear();
                put_number(inner, 1, functions.of(line.function)?);
                put_number(inner, 2, line.number as u64);
                put_bytes(message, 4, inner);
            }
            put_bytes(out, 4, message);
            check_size(out)?;
        }
        Ok(())
    }

    fn add_functions(&mut self, partition: &Partition, out: &mut Vec<u8>) -> Result<(), Fault> {
        let Encoder { functions, strings, message, .. } = self;
        for (id, old) in (1..).zip(&functions.used) {
            let function = &partition.functions[*old as usize];
            message.clear();
            put_number(message, 1, id);
            for (field, text) in (2..).zip(function.strings) {
                put_number(message, field, strings.of(partition, text)?);
            }
            put_number(message, 5, function.start_line as u64);
            put_bytes(out, 5, message);
        }
        Ok(())
    }

    fn add_mappings(&mut self, partition: &Partition, out: &mut Vec<u8>) -> Result<(), Fault> {
        let Encoder { mappings, strings, message, .. } = self;
        for (id, old) in (1..).zip(&mappings.used) {
            let mapping = &partition.mappings[*old as usize];
            let [file, build] = mapping.strings;
            let file = strings.of(partition, file)?;
            let stored_build = strings.of(partition, build)?;
            let build = plain_build_id(&partition.strings[build as usize])
                .map_or(stored_build, |id| strings.add(id.as_bytes()));
            message.clear();
            let fields =
                [id].into_iter().chain(mapping.numbers).chain([file, build]).chain(mapping.flags.map(u64::from));
            (1..).zip(fields).for_each(|(field, number)| put_number(message, field, number));
            put_bytes(out, 3, message);
            check_size(out).and_then(|()| check_size(&strings.encoded))?;
        }
        Ok(())
    }
}

/// With labels for a repository, Pyroscope wraps the build id in JSON. A push does that again.
fn plain_build_id(stored: &[u8]) -> Option<String> {
    #[derive(serde::Deserialize)]
    struct Wrapped {
        #[serde(default)]
        build_id: String,
    }
    stored.starts_with(b"{").then(|| serde_json::from_slice(stored).ok().map(|wrapped: Wrapped| wrapped.build_id))?
}

fn check_size(encoded: &[u8]) -> Result<(), Fault> {
    if encoded.len() > MAX_PPROF_BYTES {
        Err(damaged(format!("a profile has more than {MAX_PPROF_BYTES} bytes")))
    } else {
        Ok(())
    }
}

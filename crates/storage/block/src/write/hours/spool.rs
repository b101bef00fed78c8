//! Keeps the profiles of each hour, in a temporary file if there is a folder, and returns them hour by hour. This code is hot.

use std::collections::VecDeque;
use std::ops::Range;

use flamestore_codec::wire::{put_varint, read_varint};
use flamestore_memory::{Scratch, ScratchFile};
use flamestore_model::{Annotation, Fault, ProfileId, Values};

use crate::write::input::ProfileInput;

/// The buffer of an hour is written to the file at this size.
const CHUNK_BYTES: usize = 64 << 10;
/// Chunks are compressed, because repeated ids would make the file many times as large as the block.
const ZSTD_LEVEL: i32 = -1;

/// The bits that tell which ids a sample has.
const HAS_SPAN: u8 = 1;
const HAS_TRACE: u8 = 2;

pub(crate) struct Spool {
    folder: Option<Scratch>,
    file: Option<ScratchFile>,
    hours: Vec<Hour>,
    /// The hour that is being returned.
    hour: usize,
    /// Its bytes that were read last, of which `offset` are returned.
    chunk: Vec<u8>,
    offset: usize,
    decoded: Decoded,
}

/// Each chunk has whole profiles.
#[derive(Default)]
struct Hour {
    chunks: VecDeque<Chunk>,
    buffer: Vec<u8>,
}

struct Chunk {
    in_file: Range<u64>,
    plain_bytes: usize,
}

#[derive(Default)]
struct Decoded {
    stacks: Vec<u32>,
    values: Vec<i64>,
    span_ids: Vec<u64>,
    trace_ids: Vec<u128>,
    annotations: Vec<Annotation>,
}

impl Spool {
    pub(crate) fn new(hours: usize, folder: Option<Scratch>) -> Self {
        let hours = (0..hours).map(|_| Hour::default()).collect();
        Spool { folder, file: None, hours, hour: 0, chunk: Vec::new(), offset: 0, decoded: Decoded::default() }
    }

    pub(crate) fn held_bytes(&self) -> usize {
        let of_hour = |hour: &Hour| hour.buffer.capacity() + hour.chunks.capacity() * size_of::<Chunk>();
        self.hours.iter().map(of_hour).sum::<usize>() + self.chunk.capacity()
    }

    pub(crate) fn push(&mut self, hour: usize, series: u32, profile: &ProfileInput<'_>) -> Result<(), Fault> {
        let Hour { chunks, buffer } = &mut self.hours[hour];
        encode(series, profile, buffer);
        if let Some(folder) = self.folder.as_ref().filter(|_| buffer.len() >= CHUNK_BYTES) {
            let mut file = self.file.take().map_or_else(|| folder.file(), Ok)?;
            let start = file.len();
            file.append(&zstd::bulk::compress(buffer, ZSTD_LEVEL).map_err(|e| folder.unusable(e))?)?;
            chunks.push_back(Chunk { in_file: start..file.len(), plain_bytes: buffer.len() });
            self.file = Some(file);
            buffer.clear();
            buffer.shrink_to(2 * CHUNK_BYTES);
        }
        Ok(())
    }

    /// Removes the first profile of the first hour, and returns it with its series.
    pub(crate) fn pop(&mut self) -> Result<Option<(u32, ProfileInput<'_>)>, Fault> {
        while self.offset == self.chunk.len() {
            let Some(hour) = self.hours.get_mut(self.hour) else { return Ok(None) };
            self.offset = 0;
            if let Some((Chunk { in_file, plain_bytes }, file)) = hour.chunks.pop_front().zip(self.file.as_ref()) {
                let mut compressed = vec![0; (in_file.end - in_file.start) as usize];
                file.read_at(&mut compressed, in_file.start)?;
                self.chunk = zstd::bulk::decompress(&compressed, plain_bytes).map_err(|e| damaged().caused_by(e))?;
            } else {
                self.chunk = std::mem::take(&mut hour.buffer);
                self.hour += 1;
            }
        }
        let mut rest = &self.chunk[self.offset..];
        let next = self.decoded.next(&mut rest);
        self.offset = self.chunk.len() - rest.len();
        next.map(Some).ok_or_else(damaged)
    }
}

fn damaged() -> Fault {
    Fault::unavailable("a temporary file of a compaction is damaged")
}

/// Stacks ascend and values repeat, so both are stored relative to the previous sample.
fn encode(series: u32, profile: &ProfileInput<'_>, out: &mut Vec<u8>) {
    let has_ids = !profile.span_ids.is_empty() || !profile.trace_ids.is_empty();
    let [time, duration] = [profile.time_nanos, profile.duration_nanos].map(i64::cast_unsigned);
    let [samples, annotations] = [profile.stacks.len(), profile.annotations.len()].map(|count| count as u64);
    for number in [series.into(), time, duration, samples, annotations, has_ids.into()] {
        put_varint(out, number);
    }
    out.extend_from_slice(&profile.profile_id.0);
    for text in profile.annotations.iter().flat_map(|annotation| [&annotation.key, &annotation.value]) {
        put_varint(out, text.len() as u64);
        out.extend_from_slice(text.as_bytes());
    }
    let mut last_stack = 0u32;
    let mut last_value = 0;
    profile.values.each(|i, value| {
        put_varint(out, profile.stacks[i].wrapping_sub(last_stack).into());
        put_varint(out, (value ^ last_value).cast_unsigned());
        last_stack = profile.stacks[i];
        last_value = value;
    });
    for i in (0..profile.stacks.len()).filter(|_| has_ids) {
        let span = profile.span_ids.get(i).copied().unwrap_or(0);
        let trace = profile.trace_ids.get(i).copied().unwrap_or(0);
        out.push(u8::from(span != 0) * HAS_SPAN + u8::from(trace != 0) * HAS_TRACE);
        if span != 0 {
            out.extend_from_slice(&span.to_le_bytes());
        }
        if trace != 0 {
            out.extend_from_slice(&trace.to_le_bytes());
        }
    }
}

fn read_array<const N: usize>(input: &mut &[u8]) -> Option<[u8; N]> {
    input.split_off(..N)?.try_into().ok()
}

fn read_text<'a>(input: &mut &'a [u8]) -> Option<&'a str> {
    let length = read_varint(input)? as usize;
    str::from_utf8(input.split_off(..length)?).ok()
}

impl Decoded {
    fn next(&mut self, input: &mut &[u8]) -> Option<(u32, ProfileInput<'_>)> {
        let mut numbers = [0; 6];
        for number in &mut numbers {
            *number = read_varint(input)?;
        }
        let [series, time, duration, samples, annotations, has_ids] = numbers;
        let profile_id = ProfileId(read_array(input)?);
        self.annotations.clear();
        for _ in 0..annotations {
            self.annotations.push(Annotation::new(read_text(input)?, read_text(input)?));
        }
        self.read_values(input, samples)?;
        self.read_ids(input, samples * has_ids)?;
        let profile = ProfileInput {
            time_nanos: time.cast_signed(),
            duration_nanos: duration.cast_signed(),
            profile_id,
            stacks: &self.stacks,
            values: Values::Wide(&self.values),
            span_ids: &self.span_ids,
            trace_ids: &self.trace_ids,
            annotations: &self.annotations,
        };
        Some((series as u32, profile))
    }

    fn read_values(&mut self, input: &mut &[u8], samples: u64) -> Option<()> {
        self.stacks.clear();
        self.values.clear();
        let mut stack = 0u32;
        let mut value = 0;
        for _ in 0..samples {
            stack = stack.wrapping_add(read_varint(input)? as u32);
            value ^= read_varint(input)?.cast_signed();
            self.stacks.push(stack);
            self.values.push(value);
        }
        Some(())
    }

    fn read_ids(&mut self, input: &mut &[u8], samples: u64) -> Option<()> {
        self.span_ids.clear();
        self.trace_ids.clear();
        for _ in 0..samples {
            let [ids] = read_array(input)?;
            self.span_ids.push(if ids & HAS_SPAN == 0 { 0 } else { u64::from_le_bytes(read_array(input)?) });
            self.trace_ids.push(if ids & HAS_TRACE == 0 { 0 } else { u128::from_le_bytes(read_array(input)?) });
        }
        Some(())
    }
}

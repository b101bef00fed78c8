//! A chunk of a table: the frames of a range of addresses, with all their strings.

use std::sync::Arc;

use flamestore_codec::wire::put_varint;
use flamestore_model::{Fault, SourceFrame};

use super::part::{CHUNK, Input};
use crate::span::{MAX_DEPTH, MAX_NAME_BYTES};

/// The most strings, scopes or spans in a chunk.
const MAX_ITEMS: usize = 1 << 14;
/// A chunk is written when it has this many spans or scopes, or bytes of strings.
const FULL_ITEMS: usize = 4096;
const FULL_TEXT_BYTES: usize = 96 << 10;

/// Files and names are indexes of strings.
#[derive(Debug, Default)]
pub struct Chunk {
    pub(super) strings: Vec<Arc<str>>,
    pub(super) scopes: Vec<Scope>,
    pub(super) spans: Vec<Span>,
    text_bytes: usize,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(super) struct Position {
    pub(super) file: u32,
    pub(super) line: u32,
}

/// A function, or one inlined call of a function.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Scope {
    pub(super) name: u32,
    pub(super) start_line: u32,
    /// An earlier scope, and the position of the call in it.
    pub(super) call: Option<(u32, Position)>,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Span {
    pub(super) start: u64,
    pub(super) size: u32,
    pub(super) scope: u32,
    pub(super) position: Position,
}

impl Span {
    pub(super) fn end(&self) -> u64 {
        self.start + u64::from(self.size)
    }
}

impl Chunk {
    /// Decodes the bytes of a table that `TableIndex::chunk_of` names.
    pub fn decode(bytes: &[u8]) -> Result<Self, Fault> {
        CHUNK.open(bytes, Self::parse)
    }

    fn parse(input: &mut Input<'_>) -> Option<Self> {
        let strings: Vec<Arc<str>> = input
            .list(MAX_ITEMS, |input, _| input.text().filter(|text| text.len() <= MAX_NAME_BYTES).map(Arc::from))?;
        let string = |input: &mut Input<'_>| input.number().filter(|&index: &u32| (index as usize) < strings.len());
        let mut depths = Vec::new();
        let scopes = input.list(MAX_ITEMS, |input, before: &[Scope]| {
            let (name, start_line) = (string(input)?, input.number()?);
            let call = match input.number()? {
                0 => None,
                distance => {
                    let caller = (before.len() as u32).checked_sub(distance)?;
                    Some((caller, Position { file: string(input)?, line: input.number()? }))
                }
            };
            let depth = call.map_or(1, |(caller, _)| depths[caller as usize] + 1);
            depths.push(depth);
            (depth <= MAX_DEPTH).then_some(Scope { name, start_line, call })
        })?;
        let spans = input.list(MAX_ITEMS, |input, before: &[Span]| {
            let (end, scope, line) =
                before.last().map_or((0, 0, 0), |last| (last.end(), last.scope, last.position.line));
            let (start, size) = (end.checked_add(input.number()?)?, input.number::<u32>()?);
            start.checked_add(size.into())?;
            let scope = add_difference(scope, input.number()?);
            let position = Position { file: string(input)?, line: add_difference(line, input.number()?) };
            ((scope as usize) < scopes.len()).then_some(Span { start, size, scope, position })
        })?;
        let text_bytes = strings.iter().map(|text| text.len()).sum();
        Some(Chunk { strings, scopes, spans, text_bytes })
    }

    pub(super) fn encode(&self) -> Result<Vec<u8>, Fault> {
        let mut out = Vec::new();
        let put = |out: &mut Vec<u8>, numbers: &[u32]| numbers.iter().for_each(|&n| put_varint(out, n.into()));
        put_varint(&mut out, self.strings.len() as u64);
        for text in &self.strings {
            put_varint(&mut out, text.len() as u64);
            out.extend_from_slice(text.as_bytes());
        }
        put_varint(&mut out, self.scopes.len() as u64);
        for (index, scope) in (0u32..).zip(&self.scopes) {
            put(&mut out, &[scope.name, scope.start_line]);
            match scope.call {
                None => put(&mut out, &[0]),
                Some((caller, position)) => put(&mut out, &[index - caller, position.file, position.line]),
            }
        }
        put_varint(&mut out, self.spans.len() as u64);
        let (mut end, mut scope, mut line) = (0, 0, 0);
        for span in &self.spans {
            put_varint(&mut out, span.start - end);
            let position = span.position;
            put(&mut out, &[span.size, difference(scope, span.scope), position.file, difference(line, position.line)]);
            (end, scope, line) = (span.end(), span.scope, position.line);
        }
        CHUNK.seal(&out)
    }

    pub(super) fn add_string(&mut self, text: Arc<str>) -> u32 {
        self.text_bytes += text.len();
        self.strings.push(text);
        self.strings.len() as u32 - 1
    }

    /// A chunk that is not full can take one more span with all its scopes, within the limits of the decoder.
    pub(super) fn is_full(&self) -> bool {
        self.spans.len().max(self.scopes.len()).max(self.strings.len()) >= FULL_ITEMS
            || self.text_bytes >= FULL_TEXT_BYTES
    }

    /// The memory of the chunk.
    pub fn bytes(&self) -> usize {
        // Each string also has a pointer, a length and two reference counts.
        let strings = self.text_bytes + self.strings.len() * 4 * size_of::<usize>();
        size_of::<Self>() + strings + size_of_val(&self.scopes[..]) + size_of_val(&self.spans[..])
    }

    /// Returns the frames at a virtual address, the innermost first. An unknown address has none.
    pub fn frames(&self, address: u64) -> Vec<SourceFrame> {
        let span = self.spans.get(self.spans.partition_point(|span| span.end() <= address));
        let innermost = span.filter(|span| span.start <= address).map(|span| (span.scope, span.position));
        let frame = |(scope, position): (u32, Position)| {
            let scope = self.scopes[scope as usize];
            let [function, file] = [scope.name, position.file].map(|index| self.strings[index as usize].clone());
            SourceFrame { function, file, line: position.line, start_line: scope.start_line }
        };
        std::iter::successors(innermost, |&(scope, _)| self.scopes[scope as usize].call).map(frame).collect()
    }
}

/// The zigzag encoding of `to - from`, modulo 2^32.
fn difference(from: u32, to: u32) -> u32 {
    let signed = to.wrapping_sub(from) as i32;
    ((signed << 1) ^ (signed >> 31)) as u32
}

fn add_difference(from: u32, zigzag: u32) -> u32 {
    from.wrapping_add((zigzag >> 1) ^ (zigzag & 1).wrapping_neg())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nested(depth: u32) -> Chunk {
        let position = Position { file: 0, line: u32::MAX };
        let scope = |index: u32| Scope { name: 0, start_line: 1, call: index.checked_sub(1).map(|at| (at, position)) };
        let spans = vec![Span { start: 16, size: 4, scope: depth - 1, position }];
        Chunk { strings: vec!["f".into()], scopes: (0..depth).map(scope).collect(), spans, text_bytes: 1 }
    }

    #[test]
    fn the_depth_of_a_decoded_chunk_is_bounded() {
        let chunk = Chunk::decode(&nested(MAX_DEPTH as u32).encode().unwrap()).unwrap();
        assert_eq!([15, 16, 19, 20].map(|address| chunk.frames(address).len()), [0, MAX_DEPTH, MAX_DEPTH, 0]);
        assert_eq!(chunk.frames(16)[0].line, u32::MAX);
        assert!(Chunk::decode(&nested(MAX_DEPTH as u32 + 1).encode().unwrap()).is_err());
    }

    #[test]
    fn malformed_content_with_a_right_checksum_never_panics() {
        let sealed = nested(3).encode().unwrap();
        let content = zstd::bulk::decompress(&sealed[9..sealed.len() - 4], 1 << 10).unwrap();
        let mut refused = 0;
        for (at, byte) in (0..content.len()).flat_map(|at| [0, 1, 2, 5, 0x7f, 0xff].map(|byte| (at, byte))) {
            let mut changed = content.clone();
            changed[at] = byte;
            match Chunk::decode(&CHUNK.seal(&changed).unwrap()) {
                Ok(chunk) => (0..200).for_each(|address| assert!(chunk.frames(address).len() <= 3)),
                Err(_) => refused += 1,
            }
        }
        assert!(refused > content.len());
    }
}

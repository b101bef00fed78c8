//! Divides a stream of `perf script` into parts that can be decoded alone.

use std::io::{self, Read};

use memchr::memmem::rfind;

use super::{header, record};

pub struct PerfParts<R> {
    input: R,
    part_bytes: usize,
    buffer: Vec<u8>,
    /// The comments at the start, which have the rate. Each part gets them.
    comments: Vec<u8>,
    first_nanos: Option<i64>,
    last_nanos: Option<i64>,
}

impl<R: Read> PerfParts<R> {
    /// The last part has up to twice `part_bytes`, because a short one would not show the distance between samples.
    pub fn new(input: R, part_bytes: usize) -> Self {
        PerfParts { input, part_bytes, buffer: Vec::new(), comments: Vec::new(), first_nanos: None, last_nanos: None }
    }

    pub fn next_part(&mut self) -> io::Result<Option<Vec<u8>>> {
        let missing = 2 * self.part_bytes - self.buffer.len();
        let is_last = self.input.by_ref().take(missing as u64).read_to_end(&mut self.buffer)? < missing;
        if self.buffer.is_empty() {
            return Ok(None);
        }
        let end = if is_last { self.buffer.len() } else { end_of_samples(&self.buffer[..self.part_bytes]) };
        let mut part = self.comments.clone();
        part.extend(self.buffer.drain(..end));
        let lines = || part.split_inclusive(|byte| *byte == b'\n');
        if self.comments.is_empty() {
            let before_samples = lines().take_while(|line| time_of(line).is_none());
            self.comments = before_samples.filter(|line| line.starts_with(b"#")).flatten().copied().collect();
        }
        self.first_nanos = self.first_nanos.or_else(|| lines().find_map(time_of));
        self.last_nanos = lines().rev().find_map(time_of).or(self.last_nanos);
        Ok(Some(part))
    }

    /// Returns the time from the first sample to the last one so far.
    pub fn span_nanos(&self) -> i64 {
        self.first_nanos.zip(self.last_nanos).map_or(0, |(first, last)| last - first)
    }
}

/// An empty line follows each stack. Without stacks, each line is a sample.
fn end_of_samples(text: &[u8]) -> usize {
    let ends = ["\n\n", "\n\r\n", "\n"];
    ends.iter().find_map(|end| Some(rfind(text, end.as_bytes())? + end.len())).unwrap_or(text.len())
}

fn time_of(line: &[u8]) -> Option<i64> {
    let line = String::from_utf8_lossy(line);
    if line.starts_with('#') || record(&line).is_some() {
        return None;
    }
    header(&line)?.nanos
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{ingest_text, sum};

    #[test]
    fn parts_have_whole_samples_and_the_rate_of_the_header() {
        let sample = |second| format!("shop 7 {second}.000000: 9 cycles:\n\t10 work (/shop)\n\t20 main (/shop)\n\n");
        let text =
            format!("Warning:\n# cmdline : perf record -F 1000\n{}", Vec::from_iter((10..60).map(sample)).concat());
        let mut parts = PerfParts::new(text.as_bytes(), 300);
        let mut total = 0;
        while let Some(part) = parts.next_part().unwrap() {
            assert!(part.len() < 700);
            total += sum(&ingest_text("a", "perf", &String::from_utf8(part).unwrap()).unwrap().profiles[0]);
        }
        assert_eq!(total, 50_000_000);
        assert_eq!(parts.span_nanos(), 49_000_000_000);
    }
}

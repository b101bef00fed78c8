//! Reads the pipe of `perf record`: samples, and the files that the processes map.
//!
//! The records are those of perf_event_open(2), in the frame of `perf.data-file-format.txt` of Linux. Each core has its own buffer,
//! so they are not in the order of time. Addresses are therefore looked up only at the end of an interval.

use std::collections::HashMap;
use std::io::{BufReader, Read};
use std::sync::Arc;

use parking_lot::Mutex;

use crate::perf::binaries::{Binaries, Binary};
use crate::perf::claims::Shares;
use crate::perf::node::Owner;
use crate::process::Stat;
use crate::stacks::PERIOD_NANOS;

/// Stands for all frames of the kernel.
pub(super) const KERNEL: u64 = u64::MAX;

/// Further stacks of an interval keep only their leaf.
const MAX_FRAMES: usize = 1 << 19;
const MAX_PROCESSES: usize = 1 << 13;
const MAX_MAPPINGS: usize = 1 << 10;

const LOST: u32 = 2;
const FORK: u32 = 7;
const SAMPLE: u32 = 9;
const MMAP2: u32 = 10;
const HEADER_ATTR: u32 = 64;

/// The bits of `sample_type` for the fields of eight bytes before the call chain, and for those before the process id.
const BEFORE_CHAIN: u64 = BEFORE_PID | 0b11_1100_1110;
const BEFORE_PID: u64 = 1 << 16 | 1;
const EXCLUDE_KERNEL: u64 = 1 << 5;
const MODE_KERNEL: u16 = 1;
/// The mapping has a build id in place of its inode.
const HAS_BUILD_ID: u16 = 1 << 14;
/// Larger entries of a call chain are markers.
const MAX_ADDRESS: u64 = -4096_i64 as u64;

pub(super) struct Mapping {
    pub(super) start: u64,
    pub(super) limit: u64,
    pub(super) offset: u64,
    pub(super) path: String,
    pub(super) binary: Option<Arc<Binary>>,
    /// `None` if the process had ended already.
    pub(super) owner: Option<Owner>,
}

/// The samples of one interval.
#[derive(Default)]
pub(super) struct Window {
    /// By process and stack, the leaf first. Addresses of callers are within the call.
    pub(super) counts: HashMap<(u32, Vec<u64>), i64>,
    pub(super) lost: i64,
    pub(super) lacks_kernel: bool,
    /// The newest mapping of a process is last.
    pub(super) mappings: HashMap<u32, Vec<Arc<Mapping>>>,
}

impl Window {
    pub(super) fn mapping(&self, pid: u32, address: u64) -> Option<&Mapping> {
        self.mappings.get(&pid)?.iter().rev().find(|m| (m.start..m.limit).contains(&address)).map(|m| &**m)
    }
}

#[derive(Default)]
pub(super) struct Samples {
    root: u32,
    has_descendants: bool,
    sample_type: Option<u64>,
    window: Window,
    frames: usize,
    /// Time, parent and child.
    forks: Vec<(u64, u32, u32)>,
    pub(super) shares: Shares,
}

/// Reads until the pipe ends or is no stream of perf.
pub(super) fn read(output: &mut dyn Read, samples: &Mutex<Samples>, binaries: &Binaries) {
    let (mut output, mut start, mut header, mut body) = (BufReader::new(output), [0; 16], [0; 8], Vec::new());
    if output.read_exact(&mut start).is_err() || !start.starts_with(b"PERFILE2") {
        return;
    }
    while output.read_exact(&mut header).is_ok() {
        let [a, b, c, d, e, f, g, h] = header;
        let Some(size) = usize::from(u16::from_ne_bytes([g, h])).checked_sub(header.len()) else { return };
        body.resize(size, 0);
        if output.read_exact(&mut body).is_err() {
            return;
        }
        samples.lock().add(u32::from_ne_bytes([a, b, c, d]), u16::from_ne_bytes([e, f]), &body, binaries);
    }
}

impl Samples {
    pub(super) fn new(root: u32, has_descendants: bool) -> Self {
        Samples { root, has_descendants, ..Samples::default() }
    }

    /// Returns `None` for a record that is too short, or about a process that is not profiled.
    fn add(&mut self, kind: u32, misc: u16, body: &[u8], binaries: &Binaries) -> Option<()> {
        let long = |at: usize| Some(u64::from_ne_bytes(*body.get(at..)?.first_chunk()?));
        let int = |at: usize| Some(u32::from_ne_bytes(*body.get(at..)?.first_chunk()?));
        let pid = |at: usize| int(at).filter(|pid| self.has_descendants || *pid == self.root);
        match kind {
            // A second event has no samples.
            HEADER_ATTR if self.sample_type.is_none() => {
                self.sample_type = Some(long(24)?);
                self.window.lacks_kernel = long(40)? & EXCLUDE_KERNEL != 0;
            }
            SAMPLE => {
                let offset = |fields: u64| Some(8 * (self.sample_type? & fields).count_ones() as usize);
                let (pid, chain) = (pid(offset(BEFORE_PID)?)?, offset(BEFORE_CHAIN)?);
                let entries = (1..=long(chain)?).map_while(|at| long(chain + 8 * at as usize));
                let user = entries.filter(|address| *address < MAX_ADDRESS).enumerate();
                let user = user.map(|(depth, address)| address.saturating_sub(u64::from(depth > 0)));
                let stack = (misc & 7 == MODE_KERNEL).then_some(KERNEL).into_iter().chain(user).collect();
                self.count(pid, stack);
            }
            MMAP2 => {
                let (pid, start, offset) = (pid(0)?, long(8)?, long(24)?);
                let limit = start.checked_add(long(16)?)?;
                let path = String::from_utf8_lossy(body.get(64..)?.split(|byte| *byte == 0).next()?).into_owned();
                // Generated code has no file.
                if !path.starts_with("//") && self.has_room_for(pid) {
                    let inode = long(40).filter(|_| misc & HAS_BUILD_ID == 0);
                    let (binary, owner) = (binaries.open(pid, start..limit, &path, inode), Owner::of(pid));
                    let mappings = self.window.mappings.entry(pid).or_default();
                    mappings.retain(|old| old.start < start || old.limit > limit);
                    mappings.push(Arc::new(Mapping { start, limit, offset, path, binary, owner }));
                    mappings.drain(..mappings.len().saturating_sub(MAX_MAPPINGS));
                }
            }
            FORK if pid(0)? != int(4)? && self.forks.len() < MAX_PROCESSES => {
                self.forks.push((long(16)?, int(4)?, int(0)?));
            }
            LOST => self.window.lost = self.window.lost.saturating_add(i64::try_from(long(8)?).ok()?),
            _ => {}
        }
        Some(())
    }

    pub(super) fn knows(&self, pid: u32) -> bool {
        self.window.mappings.contains_key(&pid)
    }

    fn has_room_for(&self, pid: u32) -> bool {
        self.window.mappings.len() < MAX_PROCESSES || self.knows(pid)
    }

    fn count(&mut self, pid: u32, stack: Vec<u64>) {
        if self.shares.is_claimed(pid) {
            return;
        }
        let mut key = (pid, stack);
        if !self.window.counts.contains_key(&key) {
            if self.frames >= MAX_FRAMES {
                key.1 = key.1.first().copied().into_iter().collect();
            }
            self.frames += key.1.len();
        }
        *self.window.counts.entry(key).or_default() += 1;
    }

    pub(super) fn discard(&mut self, pid: u32) {
        self.window.counts.retain(|(of, _), _| *of != pid);
    }

    /// Ends an interval.
    pub(super) fn take(&mut self) -> Window {
        self.forks.sort_unstable();
        for (_, parent, child) in std::mem::take(&mut self.forks) {
            let mut mappings = self.window.mappings.get(&parent).cloned().unwrap_or_default();
            mappings.extend(self.window.mappings.remove(&child).unwrap_or_default());
            mappings.drain(..mappings.len().saturating_sub(MAX_MAPPINGS));
            if self.has_room_for(child) {
                self.window.mappings.insert(child, mappings);
            }
        }
        let mut mappings = self.window.mappings.clone();
        mappings.retain(|pid, _| *pid == self.root || Stat::of(*pid).is_some());
        self.window.counts.iter().for_each(|((pid, _), count)| self.shares.give(*pid, count * PERIOD_NANOS));
        self.shares.retain(|pid| Stat::of(pid).is_some());
        self.frames = 0;
        let next = Window { mappings, lacks_kernel: self.window.lacks_kernel, ..Window::default() };
        std::mem::replace(&mut self.window, next)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const USER: u64 = -512_i64 as u64;

    fn record(kind: u32, misc: u16, words: &[u64], text: &str) -> Vec<u8> {
        let mut body: Vec<u8> = words.iter().flat_map(|word| word.to_ne_bytes()).chain(text.bytes()).collect();
        body.resize(body.len().next_multiple_of(8), 0);
        [&kind.to_ne_bytes()[..], &misc.to_ne_bytes(), &(body.len() as u16 + 8).to_ne_bytes(), &body].concat()
    }

    /// The child 8 of process 7 is sampled before its fork is in the stream.
    fn stream() -> Vec<u8> {
        let pair = |first: u64, second: u64| first | second << 32;
        [
            b"PERFILE2\x10\0\0\0\0\0\0\0".to_vec(),
            record(HEADER_ATTR, 0, &[0, 0, 0, 0x67, 0, 0], ""),
            record(SAMPLE, 2, &[0x1010, pair(8, 8), 5, 1, 3, USER, 0x1010, 0x1021], ""),
            record(SAMPLE, 1, &[0xffff, pair(7, 9), 6, 1, 2, USER, 0x1030], ""),
            record(FORK, 0, &[pair(8, 7), pair(8, 7), 4], ""),
            record(MMAP2, 2, &[pair(7, 7), 0x1000, 0x1000, 0, 0, 0, 0, 0], "[vdso]\0"),
            record(LOST, 0, &[1, 12], ""),
        ]
        .concat()
    }

    fn window(bytes: &[u8], has_descendants: bool) -> Window {
        let samples = Mutex::new(Samples::new(7, has_descendants));
        read(&mut &*bytes, &samples, &Binaries::new(std::env::temp_dir()));
        samples.lock().take()
    }

    #[test]
    fn a_child_has_the_mappings_of_its_parent_in_any_order_of_records() {
        let window = window(&stream(), true);
        assert_eq!(window.counts, HashMap::from([((8, vec![0x1010, 0x1020]), 1), ((7, vec![KERNEL, 0x1030]), 1)]));
        assert_eq!(window.mapping(8, 0x1020).unwrap().path, "[vdso]");
        assert!(window.mapping(8, 0x2000).is_none());
        assert_eq!(window.lost, 12);
    }

    #[test]
    fn children_of_a_single_process_are_left_out() {
        assert_eq!(window(&stream(), false).counts, HashMap::from([((7, vec![KERNEL, 0x1030]), 1)]));
    }

    #[test]
    fn a_damaged_stream_has_no_more_samples_than_the_whole_one() {
        let whole = stream();
        for at in 0..whole.len() {
            let mut changed = whole.clone();
            changed[at] = 0xff;
            for bytes in [&whole[..at], &changed] {
                assert!(window(bytes, true).counts.values().sum::<i64>() <= 2, "{at}");
            }
        }
    }
}

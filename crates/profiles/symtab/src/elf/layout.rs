//! The addresses of the code, and their offsets in the file that was run.

use std::ops::Range;

use flamestore_model::KernelStart;
use object::elf;

use super::{Elf, MAX_SEGMENTS, Segment};

/// Linkers start a program at a multiple of this.
const BASE_ALIGN: u64 = 64 << 10;
/// The size of a section or a segment whose end is unknown.
const UNKNOWN_BYTES: u64 = 1 << 31;
const PAGE_BYTES: u64 = 4 << 10;
const ARM_PAGE_BYTES: u64 = 64 << 10;
/// lld and mold place a program at a multiple of this.
const LLD_BASE_ALIGN: u64 = 2 << 20;
/// A file with this much code has more than a page of headers and read-only data, which lld puts before the code.
const LARGE_CODE_BYTES: u64 = 256 << 10;
const MAX_COMMENT_BYTES: u64 = 4096;

/// Maps the file offsets of a segment with code to virtual addresses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Mapping {
    pub(crate) offset: u64,
    pub(crate) size: u64,
    pub(crate) address: u64,
}

impl Mapping {
    /// Keeps the address of a symbol of the kernel. It has no size, so it contains no offset.
    pub(crate) fn of_kernel(start: KernelStart, address: u64) -> Self {
        Mapping { offset: start as u64, size: 0, address }
    }

    fn pages(&self) -> Range<u64> {
        let end = self.offset.saturating_add(self.size).saturating_add(PAGE_BYTES - 1);
        page_of(self.offset)..page_of(end)
    }

    fn address_of(&self, offset: u64) -> Option<u64> {
        self.address.checked_add(offset.checked_sub(self.offset).filter(|&within| within < self.size)?)
    }

    fn is_guess(&self) -> bool {
        (self.offset, self.size) == (0, UNKNOWN_BYTES)
    }

    /// Returns by how much a guess may have put the code ahead of its offsets.
    fn lead(&self) -> u64 {
        if self.address % LLD_BASE_ALIGN == ARM_PAGE_BYTES { ARM_PAGE_BYTES } else { self.address % BASE_ALIGN }
    }

    /// Versions before 0.5 assumed a lead for each file with the comment of lld, and none for its other files. Their
    /// guess counts only if the names confirm it.
    fn confirmed_distance(&self, mapped: Range<u64>, named: Range<u64>) -> Option<u64> {
        if mapped.start > 0 {
            let filling = page_of(named.start).checked_sub(mapped.start)?;
            return self.distance(mapped, named).filter(|distance| *distance == filling);
        }
        let fits_without_lead = named.end.saturating_sub(self.address - self.lead()) <= mapped.end;
        let first_name = named.start.checked_sub(self.address)?;
        let is_confirmed = if self.lead() > 0 {
            first_name < self.lead() && !fits_without_lead
        } else {
            first_name < PAGE_BYTES || (fits_without_lead && mapped.end >= LARGE_CODE_BYTES)
        };
        is_confirmed.then_some(self.address)
    }

    /// Like [`Mapping::distance`], if the process runs the file from its start. `shared` is the least that it would run if
    /// the code shared the segment of the file's header.
    fn distance_from_start(&self, shared: Mapping, mapped_bytes: u64, first_name: u64) -> Option<u64> {
        // Code that is ahead has a segment of its own, which then starts in the first page.
        let has_own_segment = mapped_bytes < shared.size && page_of(first_name) == self.address;
        (self.address == shared.address || has_own_segment).then_some(self.address)
    }

    /// Returns by how much addresses exceed offsets in a file without segments. `mapped` is the part of the file that a
    /// process runs, so it must fit the addresses that have names.
    fn distance(&self, mapped: Range<u64>, named: Range<u64>) -> Option<u64> {
        let most = named.start.checked_sub(mapped.start)? / PAGE_BYTES * PAGE_BYTES;
        let end = mapped.end.checked_add(most)?;
        // A last symbol without a size reaches to the next section, which can be beyond the mapping.
        let fills_mapping =
            end.saturating_sub(named.end) < PAGE_BYTES && named.end.saturating_sub(end) < 2 * PAGE_BYTES;
        // Code is less far ahead than by default only after padding. Otherwise the mapping lacks the start of its segment.
        let is_possible = most > self.address || named.start.is_multiple_of(PAGE_BYTES);
        if (fills_mapping && is_possible) || most == self.address {
            return Some(most);
        }
        (self.address < most && named.end <= mapped.end + self.address).then_some(self.address)
    }
}

fn page_of(offset: u64) -> u64 {
    offset - offset % PAGE_BYTES
}

/// Returns the virtual address of an offset, if `mapped`, the part of the file around it that a process runs, fits a segment.
/// `named` are the addresses from the first name to the last.
pub(crate) fn address(mappings: &[Mapping], offset: u64, mapped: Range<u64>, named: Range<u64>) -> Option<u64> {
    if let Some(guess) = mappings.iter().find(|mapping| mapping.is_guess()) {
        let shared = mappings.iter().copied().find(|mapping| mapping.size > 0 && !mapping.is_guess());
        let distance = match shared {
            None => guess.confirmed_distance(mapped, named),
            Some(shared) if mapped.start == 0 => guess.distance_from_start(shared, mapped.end, named.start),
            Some(_) => guess.distance(mapped, named),
        };
        return distance?.checked_add(offset);
    }
    let (mapped, segments) = (page_of(mapped.start)..page_of(mapped.end), || mappings.iter().filter(|m| m.size > 0));
    let contains = |outer: &Range<u64>, inner: &Range<u64>| outer.start <= inner.start && inner.end <= outer.end;
    // A process can split the mapping of a segment, and a profiler can join it with its neighbours.
    if segments().any(|segment| contains(&segment.pages(), &mapped) || contains(&mapped, &segment.pages())) {
        return segments().find_map(|segment| segment.address_of(offset));
    }
    // patchelf moves the code in the file by whole pages, and keeps the build id.
    let mut moved =
        segments().filter(|segment| segment.pages().end - segment.pages().start == mapped.end - mapped.start);
    let segment = moved.next().filter(|_| moved.next().is_none())?;
    segment.address_of(segment.pages().start.checked_add(offset - mapped.start)?)
}

/// The address ranges of the sections with code, in ascending order.
pub(crate) struct Code(Vec<Range<u64>>);

impl Code {
    pub(crate) fn of(elf: &Elf<'_>) -> Self {
        let mut starts: Vec<u64> = elf.sections.iter().filter(|s| s.is_loaded()).map(|s| s.address).collect();
        starts.sort_unstable();
        let mut ranges = Vec::new();
        for section in elf.sections.iter().filter(|section| section.is_code()) {
            if section.size > 0 {
                ranges.push(section.addresses());
            } else if section.kind == elf::SHT_NOBITS {
                // Alloy sets the size of the sections that it removes to 0.
                let next = starts.get(starts.partition_point(|&start| start <= section.address));
                ranges.push(section.address..next.copied().unwrap_or(section.address.saturating_add(UNKNOWN_BYTES)));
            }
        }
        ranges.sort_unstable_by_key(|range| (range.start, range.end));
        Code(ranges)
    }

    /// Returns the end of the section with an address, or `None` if it is not code. Linkers give discarded functions such an address:
    /// 0, 1 or -1.
    pub(crate) fn end_of_section(&self, address: u64) -> Option<u64> {
        let section = self.0[..self.0.partition_point(|range| range.start <= address)].last()?;
        (address > 1 && address < section.end).then_some(section.end)
    }

    /// Cuts a range at the end of its section. Returns `None` if that leaves no code.
    pub(crate) fn clip(&self, range: Range<u64>) -> Option<Range<u64>> {
        let end = self.end_of_section(range.start)?.min(range.end);
        (range.start < end).then_some(range.start..end)
    }
}

pub(crate) fn mappings(elf: &Elf<'_>) -> Vec<Mapping> {
    let is_kernel = elf.sections.iter().any(|section| section.is_code() && section.address >> 63 == 1);
    let of_kernel = |start: KernelStart| Some(Mapping::of_kernel(start, elf.symbol(start.symbol()).ok()??));
    let starts = KernelStart::ALL.into_iter().filter(|_| is_kernel).filter_map(of_kernel);
    starts.chain(segments(elf).into_iter().filter(|segment| segment.size > 0)).take(MAX_SEGMENTS.into()).collect()
}

fn segments(elf: &Elf<'_>) -> Vec<Mapping> {
    let loads: Vec<Segment> = elf.segments.iter().filter(|segment| segment.kind == elf::PT_LOAD).copied().collect();
    let Some(first) = loads.first() else { return guesses(elf) };
    if loads.iter().all(|load| !load.is_code || load.file_bytes == load.memory_bytes)
        || elf.sections.iter().all(|section| !section.is_code() || section.kind != elf::SHT_NOBITS)
    {
        let mapping = |load: &Segment| Mapping { offset: load.offset, size: load.file_bytes, address: load.address };
        return loads.iter().filter(|load| load.is_code).map(mapping).collect();
    }
    // A section at the start of the first segment shows that the segment does not contain the file's header, as in a kernel.
    let has_header = !elf.sections.iter().any(|section| section.is_loaded() && section.address == first.address);
    reconstruct(&loads, if has_header { 0 } else { super::HEADER_BYTES as u64 })
}

/// `objcopy --only-keep-debug` removes the code and changes the offsets, but keeps addresses, sizes in memory and alignments. A linker
/// puts each segment at the first free offset that equals its address modulo its alignment, so these give the original offsets.
fn reconstruct(loads: &[Segment], mut free_offset: u64) -> Vec<Mapping> {
    let mut mappings = Vec::new();
    for load in loads {
        let offset = free_offset.saturating_add(load.address.wrapping_sub(free_offset) % load.align.max(1));
        if load.is_code {
            mappings.push(Mapping { offset, size: load.memory_bytes, address: load.address });
        }
        free_offset = offset.saturating_add(load.memory_bytes);
    }
    mappings
}

/// Alloy's files without code have no loadable segments. This assumes the default layout of their linker.
/// [`Mapping::distance`] corrects that where a profile allows it.
/// A second mapping reaches from the header into the last section with code. Tables of versions before 0.5 lack it.
fn guesses(elf: &Elf<'_>) -> Vec<Mapping> {
    let loaded = || elf.sections.iter().filter(|section| section.is_loaded());
    let Some(lowest) = loaded().map(|section| section.address).min() else { return Vec::new() };
    let code = loaded().filter(|section| section.is_code()).map(|section| section.address).min().unwrap_or(0);
    let before = loaded().map(|section| section.address).filter(|address| *address < code).max().unwrap_or(0);
    let plain = Mapping { offset: 0, size: UNKNOWN_BYTES, address: lowest - lowest % BASE_ALIGN };
    let last_code = loaded().filter(|section| section.is_code()).map(|section| section.address).max().unwrap_or(0);
    let shared = Mapping { size: last_code.saturating_sub(plain.address).saturating_add(1), ..plain };
    // lld and mold do not pad the file between segments, so the addresses of their code are one page ahead of the offsets.
    // Without its comment, such a file is known by the order of its sections.
    let is_mold = is_from(elf, b"mold");
    let has_their_order = loaded().any(|section| section.name == ".eh_frame" && section.address < code);
    if !is_mold && !has_their_order && !is_from(elf, b"LLD ") {
        return vec![plain, shared];
    }
    if elf.section(".symtab").is_none() {
        // Other names do not fill the mapping of a process, so nothing tells the size of a page.
        return Vec::new();
    }
    // Code that directly follows other sections shares their segment, and code at the start of a page may follow padding.
    let may_be_padded = code.is_multiple_of(PAGE_BYTES);
    let is_ahead = if may_be_padded { !is_mold } else { code - before >= PAGE_BYTES };
    if !is_ahead {
        return vec![plain, shared];
    }
    let has_large_pages = elf.machine == elf::EM_AARCH64.0 && (may_be_padded || code - before >= ARM_PAGE_BYTES);
    let lead = if has_large_pages { ARM_PAGE_BYTES } else { PAGE_BYTES };
    vec![Mapping { address: plain.address.saturating_add(lead), ..plain }, shared]
}

fn is_from(elf: &Elf<'_>, linker: &[u8; 4]) -> bool {
    let Some(comment) = elf.section(".comment").map(|section| elf.data(section)) else { return false };
    let mut bytes = vec![0; comment.size().min(MAX_COMMENT_BYTES) as usize];
    comment.read_at(0, &mut bytes).is_ok() && bytes.windows(4).any(|word| word == linker)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the offset of the last of some segments, each with its address and size.
    fn code_offset(align: u64, first_offset: u64, segments: &[(u64, u64)]) -> u64 {
        let load = |&(address, memory_bytes): &(u64, u64)| Segment {
            kind: elf::PT_LOAD,
            is_code: true,
            offset: 0,
            address,
            file_bytes: 0,
            memory_bytes,
            align,
        };
        reconstruct(&segments.iter().map(load).collect::<Vec<_>>(), first_offset).last().unwrap().offset
    }

    #[test]
    fn a_guess_must_fit_the_mapping_of_the_process() {
        let distance =
            |address, named| Mapping { offset: 0, size: UNKNOWN_BYTES, address }.distance(0x2000..0x9000, named);
        assert_eq!(distance(0, 0x3100..0x9f00), Some(0x1000), "the names fill the mapping");
        assert_eq!(distance(0, 0x5000..0x6000), Some(0), "few names, within the guessed place");
        assert_eq!(distance(0, 0x8000..0xa000), None, "few names, beyond it");
        assert_eq!(distance(0, 0x3000..0x20000), None, "only a part of the code is mapped");
        assert_eq!(distance(0x1000, 0x2100..0x9f00), None, "the first page is not mapped");
    }

    #[test]
    fn the_lead_in_a_table_of_an_earlier_version_must_be_confirmed() {
        let at = |lead, mapped, named| {
            address(&[Mapping { offset: 0, size: UNKNOWN_BYTES, address: lead }], 0x2200, mapped, named)
        };
        assert_eq!(at(PAGE_BYTES, 0x2000..0x9000, 0x3100..0x9f00), Some(0x3200), "the names fill the mapping");
        assert_eq!(at(PAGE_BYTES, 0x2000..0x9000, 0x5000..0x6000), None, "few names");
        assert_eq!(at(ARM_PAGE_BYTES, 0..0x3_0000, 0x1_0600..0x2_ff00), None, "--no-rosegment on arm64");
        assert_eq!(at(ARM_PAGE_BYTES, 0..0x3_0000, 0x1_1000..0x3_ff00), Some(0x1_2200), "Go on arm64");
    }

    #[test]
    fn a_table_of_an_earlier_version_without_a_lead_may_be_of_lld() {
        let plain = Mapping { offset: 0, size: UNKNOWN_BYTES, address: 0 };
        let at = |mapped, named| address(&[plain], 0x2200, mapped, named);
        assert_eq!(at(0x2000..0x9000, 0x2000..0x8f00), Some(0x2200), "GNU ld");
        assert_eq!(at(0x2000..0x9000, 0x3100..0x9f00), Some(0x3200), "lld");
        assert_eq!(at(0x2000..0x9000, 0x5000..0x6000), None, "few names fit both");
        assert_eq!(at(0..0x3000, 0x600..0x2f00), Some(0x2200), "gold");
        assert_eq!(at(0..0x3000, 0x1600..0x3f00), None, "a small file of lld");
        assert_eq!(at(0..0x3000, 0x1600..0x2f00), None, "the same with few names");
        assert_eq!(at(0..0x9_0000, 0x1000..0x8_ff00), Some(0x2200), "Go");
        let current = [plain, Mapping { size: 0x8f00, ..plain }];
        assert_eq!(address(&current, 0x2200, 0x2000..0x9000, 0x5000..0x6000), Some(0x2200));
    }

    #[test]
    fn a_mapping_must_fit_a_segment_or_have_its_size() {
        let code = [Mapping { offset: 0x2100, size: 0x3000, address: 0x40_2100 }];
        let at = |mapped| address(&code, 0x4200, mapped, 0..0);
        for (mapped, why) in [(0x2000..0x6000, "exact"), (0x4000..0x5000, "split"), (0..0x1_0000, "joined")] {
            assert_eq!(at(mapped), Some(0x40_4200), "{why}");
        }
        assert_eq!(at(0x3000..0x7000), Some(0x40_3200), "moved to the end");
        assert_eq!(at(0x1000..0x5000), None, "moved to the start, and beyond the code");
        assert_eq!(at(0x4000..0x7000), None, "moved and split");
    }

    #[test]
    fn the_offsets_of_each_linker_are_reconstructed() {
        assert_eq!(code_offset(0x1000, 0, &[(0, 0x618), (0x1000, 0x161)]), 0x1000, "GNU ld");
        assert_eq!(code_offset(0x20_0000, 0, &[(0x40_0000, 0x4e8), (0x60_0000, 0x161)]), 0x20_0000, "with huge pages");
        assert_eq!(code_offset(0x1000, 0, &[(0, 0x18a_cbf4), (0x18a_dc00, 0x35f_8490)]), 0x18a_cc00, "lld");
        assert_eq!(code_offset(0x1_0000, 0, &[(0x20_0000, 0x57c), (0x21_0580, 0x200)]), 0x580, "lld on arm64");
        assert_eq!(code_offset(0x1000, 0, &[(0x40_0000, 0x9_0000)]), 0, "gold and Go");
        assert_eq!(code_offset(0x20_0000, 64, &[(0xffff_ffff_8100_0000, 0x100_0000)]), 0x20_0000, "Linux");
    }

    #[test]
    fn code_that_shares_the_first_segment_is_not_taken_to_be_a_page_ahead() {
        for lead in [PAGE_BYTES, ARM_PAGE_BYTES] {
            let guesses = [
                Mapping { offset: 0, size: UNKNOWN_BYTES, address: lead },
                Mapping { offset: 0, size: lead + 0xf00, address: 0 },
            ];
            let at = |mapped| address(&guesses, 0x700, mapped, lead + 0x600..lead + 0xf00);
            assert_eq!(at(0..PAGE_BYTES), Some(lead + 0x700));
            assert_eq!(at(0..lead + PAGE_BYTES), None);
        }
    }
}

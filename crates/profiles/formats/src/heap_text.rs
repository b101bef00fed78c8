//! The textual heap profiles of gperftools and jemalloc.
//!
//! | | gperftools | jemalloc |
//! |---|---|---|
//! | first line | `heap profile: 2: 2048 [3: 4096] @ heap_v2/524288` | `heap_v2/524288` |
//! | a stack | `2: 2048 [3: 4096] @ 0x401136 0x401200` | `@ 0x401136 0x401200`, then `t*: 2: 2048 [3: 4096]` |
//! | mappings | `MAPPED_LIBRARIES:` and lines of `/proc/self/maps` | the same |
//!
//! Older versions of tcmalloc write `--- Memory map: ---` and shorter lines. `jeprof --raw` puts `--- symbol` and the
//! names of the addresses before the profile.
//!
//! The numbers are objects and bytes in use, followed by all allocated objects and bytes in brackets. If the first line
//! contains the mean number of bytes between two samples (`heap_v2/`), the values are scaled to estimate the real
//! memory, like in `pprof`.

use std::collections::BTreeMap;

use flamestore_model::Fault;
use flamestore_pprof::Mapping;
use flamestore_pprof::encode::PprofWriter;

use crate::caps::{DecodeLimits, or_unlimited, profile_too_large};
use crate::ingested::Notes;

const TYPES: [(&str, &str); 4] =
    [("alloc_objects", "count"), ("alloc_space", "bytes"), ("inuse_objects", "count"), ("inuse_space", "bytes")];
const MAPPED: [&str; 2] = ["MAPPED_LIBRARIES:", "--- Memory map: ---"];
const SYMBOLS: &str = "--- symbol";
/// Maximum number of mappings.
const MAX_MAPPINGS: usize = 1 << 14;
/// Further addresses get no name.
const MAX_NAMES: usize = 1 << 18;

/// Returns whether text starts like such a profile.
pub(crate) fn is_start(text: &[u8]) -> bool {
    text.starts_with(b"heap profile:") || text.starts_with(b"heap_v2/") || text.starts_with(SYMBOLS.as_bytes())
}

/// Converts a profile to a pprof. Returns `None` if it has no samples.
///
/// Errors: `Unprocessable` with the number of an invalid line, or `Invalid` if the profile exceeds a limit.
pub(crate) fn read(
    text: &[u8],
    time_nanos: i64,
    caps: &DecodeLimits,
    notes: &mut Notes,
) -> Result<Option<Vec<u8>>, Fault> {
    let text = String::from_utf8_lossy(text);
    let (symbols, text) = split_symbols(&text)?;
    let with_maps = MAPPED.iter().find_map(|title| text.split_once(title));
    let (heap, maps) = with_maps.unwrap_or((text, ""));
    let mut maps: Vec<Map<'_>> = maps.lines().filter_map(map_of).take(MAX_MAPPINGS).collect();
    maps.sort_by_key(|map| map.start);
    let mut lines = (symbols.lines().count()..).zip(heap.lines());
    let first = lines.next().map_or("", |(_, line)| line);
    if text.trim().is_empty() {
        return Ok(None);
    }
    if !is_start(first.as_bytes()) {
        return Err(Fault::unprocessable("heap profile: the first line must begin with `heap profile:` or `heap_v2/`"));
    }
    let between = bytes_between_samples(first)?;
    let mut totals = first.strip_prefix("heap profile:").and_then(|rest| counts_of(rest.split('@').next()?));
    // The sampler of tcmalloc knows only objects in use, and repeats their numbers in the brackets.
    let has_allocated =
        between == 0 || totals.is_none_or(|[objects, bytes, all, all_bytes]| (objects, bytes) != (all, all_bytes));
    let names = symbols.lines().filter_map(name_of).take(MAX_NAMES).collect();
    let mut heap = Heap { writer: PprofWriter::new(), maps, names, between, samples: 0, bytes: 0 };
    let mut bytes_in_use = 0i64;
    TYPES.iter().for_each(|(kind, unit)| heap.writer.sample_type(kind, unit));
    heap.writer.period("space", "bytes", heap.between);
    heap.writer.time_nanos(time_nanos);
    // jemalloc writes the stack on the line before its values.
    let mut stack: Option<&str> = None;
    for (number, line) in lines {
        let line = line.trim();
        if line.is_empty() || line.starts_with('#') || line.starts_with("---") {
            continue;
        }
        if let Some(addresses) = line.strip_prefix('@') {
            stack = Some(addresses);
            continue;
        }
        let line = match line.strip_prefix('t') {
            // The sum includes the values of single threads.
            Some(thread) if !thread.starts_with('*') => continue,
            Some(total) if stack.is_none() => {
                totals = counts_of(total.trim_start_matches('*'));
                continue;
            }
            Some(sum) => sum.trim_start_matches(['*', ':', ' ']),
            None => line,
        };
        let (counts, addresses) = line.split_once('@').unwrap_or((line, stack.unwrap_or("")));
        let counts = counts_of(counts).ok_or_else(|| {
            let shown: String = line.chars().take(60).collect();
            Fault::unprocessable(format!(
                "heap profile, line {}: {shown:?} is not `objects: bytes [objects: bytes] @ addresses`",
                number + 1
            ))
        })?;
        let [objects, bytes, ..] = counts;
        bytes_in_use = bytes_in_use.saturating_add(bytes);
        heap.add(if has_allocated { counts } else { [objects, bytes, 0, 0] }, addresses, caps)?;
    }
    // The mappings are the end of a whole file.
    if let Some([_, total, ..]) = totals.filter(|_| with_maps.is_none()) {
        notes.heap_bytes_missing += u64::try_from(total - bytes_in_use).unwrap_or(0);
    }
    Ok((heap.samples > 0).then(|| heap.writer.finish()))
}

/// Splits the output of `jeprof --raw` into its names and its profile. Other text has no names.
fn split_symbols(text: &str) -> Result<(&str, &str), Fault> {
    if !text.starts_with(SYMBOLS) {
        return Ok(("", text));
    }
    let profile = text.split_once("\n--- heap").map(|(_, rest)| rest.trim_start()).filter(|rest| !rest.is_empty());
    let why = "this output of `jeprof --raw` has no heap profile after its names: append the heap file to it";
    Ok(text.split_at(text.len() - profile.ok_or_else(|| Fault::unprocessable(why))?.len()))
}

/// Parses `0x401136 caller<401100>--inlined<401120>`.
fn name_of(line: &str) -> Option<(u64, &str)> {
    let (address, names) = line.strip_prefix("0x")?.split_once(' ')?;
    Some((hex(address)?, names.trim())).filter(|(_, names)| !names.starts_with("0x"))
}

/// Returns the functions at an address, the innermost first.
fn functions_in(names: &str) -> Vec<&str> {
    let is_separator = |at: &usize| !names[..*at].ends_with("operator");
    let (mut start, mut functions) = (0, Vec::new());
    for end in names.match_indices("--").map(|(at, _)| at).filter(is_separator).chain([names.len()]) {
        let name = &names[start..end];
        let tagged = name.strip_suffix('>').and_then(|name| name.rsplit_once('<'));
        // jeprof tells equal names apart by their addresses, which differ between builds.
        let plain = tagged.filter(|(_, tag)| tag.len() == 16 && hex(tag).is_some()).map_or(name, |(plain, _)| plain);
        functions.push(plain.trim_end_matches("[inline]"));
        start = end + 2;
    }
    functions.reverse();
    functions
}

struct Map<'a> {
    start: u64,
    end: u64,
    offset: u64,
    file: &'a str,
}

struct Heap<'a> {
    writer: PprofWriter,
    /// Sorted by start address.
    maps: Vec<Map<'a>>,
    names: BTreeMap<u64, &'a str>,
    /// Mean number of bytes between two samples. 0: all allocations were recorded.
    between: i64,
    samples: usize,
    bytes: usize,
}

impl Heap<'_> {
    fn add(
        &mut self,
        [in_use, in_use_bytes, allocated, allocated_bytes]: [i64; 4],
        stack: &str,
        caps: &DecodeLimits,
    ) -> Result<(), Fault> {
        let (allocated, allocated_bytes) = self.scaled(allocated, allocated_bytes);
        let (in_use, in_use_bytes) = self.scaled(in_use, in_use_bytes);
        let values = [allocated, allocated_bytes, in_use, in_use_bytes];
        if values == [0; 4] {
            return Ok(());
        }
        let mut locations = Vec::new();
        for (depth, address) in stack.split_whitespace().enumerate() {
            let Some(address) = hex(address) else { continue };
            // Except for the leaf, addresses are return addresses. The call is directly before them.
            let address = if depth == 0 { address } else { address.saturating_sub(1) };
            match self.names.get(&address) {
                Some(names) => {
                    // A short line can repeat a long name.
                    self.bytes += names.len() / 8;
                    locations.extend(functions_in(names).into_iter().map(|name| self.writer.frame(name)));
                }
                None => locations.push(self.location(address)),
            }
            if self.bytes + locations.len() > or_unlimited(caps.max_profile_bytes) {
                return Err(profile_too_large(caps));
            }
        }
        self.samples += 1;
        self.bytes += 8 + locations.len();
        if self.bytes > or_unlimited(caps.max_profile_bytes) {
            return Err(profile_too_large(caps));
        }
        self.writer.sample(&locations, &values, &[]);
        Ok(())
    }

    fn location(&mut self, address: u64) -> u64 {
        let before = self.maps.partition_point(|map| map.start <= address);
        let nearest = before.checked_sub(1).and_then(|at| self.maps.get(at));
        let mapping = match nearest.filter(|map| address < map.end) {
            Some(map) => {
                let file = self.writer.string(map.file);
                let mapping = Mapping {
                    memory_start: map.start,
                    memory_limit: map.end,
                    file_offset: map.offset,
                    filename: Default::default(),
                    build_id: Default::default(),
                    flags: 0,
                };
                self.writer.mapping(&mapping, file, 0)
            }
            None => 0,
        };
        self.writer.location(mapping, address, &[], false)
    }

    /// Estimates all objects and bytes from the sampled ones. An object of the mean size is sampled with probability 1
    /// - exp(-size / between).
    fn scaled(&self, objects: i64, bytes: i64) -> (i64, i64) {
        if self.between <= 1 || objects == 0 || bytes == 0 {
            return (objects, bytes);
        }
        let mean = bytes as f64 / objects as f64;
        let scale = 1.0 / (1.0 - (-mean / self.between as f64).exp());
        ((objects as f64 * scale).round() as i64, (bytes as f64 * scale).round() as i64)
    }
}

/// Parses the end of `… @ heap_v2/524288`. Returns 0 if all allocations were recorded.
///
/// Errors: `Unprocessable` for other kinds of profile, whose numbers have another meaning.
fn bytes_between_samples(first_line: &str) -> Result<i64, Fault> {
    let kind = match first_line.rsplit_once('@') {
        Some((_, kind)) => kind.trim(),
        None if first_line.starts_with("heap_v2/") => first_line.trim(),
        None => "heapprofile",
    };
    let (name, number) = kind.split_once('/').unwrap_or((kind, ""));
    let why = match (name, number.parse::<u32>()) {
        ("heapprofile", _) => return Ok(0),
        ("heap_v2" | "heapz_v2", Ok(bytes)) => return Ok(bytes.into()),
        ("heap", Ok(_)) => "the text form of Go's heap profile: fetch it without `?debug=1`",
        ("growth" | "growthz", _) => "a profile of tcmalloc's heap growth, not of allocations",
        ("fragmentation" | "fragmentationz", _) => "a profile of tcmalloc's fragmentation, not of allocations",
        _ => "a heap profile with an unknown sampling: the first line must end with `heapprofile` or `heap_v2/BYTES`",
    };
    Err(Fault::unprocessable(format!("this is {why}")))
}

/// Parses `2: 2048 [3: 4096]`.
fn counts_of(text: &str) -> Option<[i64; 4]> {
    let mut numbers =
        text.split([':', '[', ']', ' ', '\t']).filter(|word| !word.is_empty()).map(|word| word.parse().ok());
    let counts =
        [numbers.next()??, numbers.next()??, numbers.next().unwrap_or(Some(0))?, numbers.next().unwrap_or(Some(0))?];
    (numbers.next().is_none() && counts.iter().all(|n| *n >= 0)).then_some(counts)
}

/// Parses a line of `/proc/self/maps`, `start-end access offset device inode file`, or the older `start-end: file`.
fn map_of(line: &str) -> Option<Map<'_>> {
    // Files may have spaces in their names.
    let mut rest = line.trim();
    let mut word = || {
        let (word, next) = rest.split_once(char::is_whitespace)?;
        rest = next.trim_start();
        Some(word)
    };
    let (start, end) = word()?.split_once('-')?;
    if let Some(end) = end.strip_suffix(':') {
        let (file, offset) = rest.split_once(" (@").map_or((rest, "0"), |(file, more)| (file, more));
        return Some(Map { start: hex(start)?, end: hex(end)?, offset: hex(offset.split(')').next()?)?, file });
    }
    let (_access, offset, _device, _inode) = (word()?, word()?, word()?, word()?);
    let file = rest.strip_suffix(" (deleted)").unwrap_or(rest);
    (!file.is_empty()).then_some(Map { start: hex(start)?, end: hex(end)?, offset: hex(offset)?, file })
}

fn hex(text: &str) -> Option<u64> {
    u64::from_str_radix(text.trim_start_matches("0x"), 16).ok()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const MAPS: &str = "\nMAPPED_LIBRARIES:\n00400000-00500000 r-xp 00001000 08:01 1234 /usr/bin/server\n";

    /// Returns the addresses and values of each sample.
    fn samples(text: &str) -> Vec<(Vec<u64>, Vec<i64>)> {
        let pprof = read(text.as_bytes(), 7, &DecodeLimits::default(), &mut Notes::default()).unwrap().unwrap();
        let profile = flamestore_pprof::decode(&pprof, 0).unwrap();
        assert_eq!((profile.time_nanos, profile.str(profile.mappings[0].filename)), (7, "/usr/bin/server"));
        let addresses =
            |sample| profile.locations_of(sample).iter().map(|l| profile.locations[*l as usize].address).collect();
        let rows = profile.samples.iter().enumerate();
        rows.map(|(row, sample)| (addresses(sample), profile.values_of(row).to_vec())).collect()
    }

    #[test]
    fn both_variants_give_the_same_profile() {
        let gperftools = "heap profile: 2: 2048 [3: 4096] @ heapprofile\n  2: 2048 [ 3: 4096] @ 0x401136 0x401200\n";
        let expected = [(vec![0x40_1136, 0x40_11ff], vec![3, 4096, 2, 2048])];
        assert_eq!(samples(&format!("{gperftools}{MAPS}")), expected);
        let jemalloc = "heap_v2/1\n  t*: 2: 2048 [3: 4096]\n  t0: 2: 2048 [3: 4096]\n@ 0x401136 0x401200\n  t*: 2: 2048 [3: 4096]\n  t0: 2: 2048 [3: 4096]\n";
        assert_eq!(samples(&format!("{jemalloc}{MAPS}")), expected);
    }

    #[test]
    fn the_older_memory_map_is_read() {
        let text =
            "heap profile: 1: 8 [2: 9] @ heapprofile\n1: 8 [2: 9] @ 0x401136\n--- Memory map: ---\n\tbuild=/srv\n";
        for line in ["00400000-00500000: /usr/bin/server", "  00400000-00500000: /usr/bin/server (@1000) abcd"] {
            assert_eq!(samples(&format!("{text}{line}\n")), [(vec![0x40_1136], vec![2, 9, 1, 8])]);
        }
    }

    #[test]
    fn the_raw_output_of_jeprof_has_names() {
        let names = "--- symbol\nbinary=./shop\n0x0000000000000010 malloc<0000000000023910>\n\
            0x000000000000001f main<000000000000119b>--It::operator--()[inline]--fill<int>\n---\n--- heap\n";
        let read = |heap: &str| crate::testing::ingest_text("svc", "", &format!("{names}{heap}"));
        let whole = read("heap_v2/1\n@ 0x10 0x20\n  t*: 2: 600 [0: 0]\n").unwrap();
        assert!(crate::testing::folded(&whole.profiles[0]).ends_with("main;It::operator--();fill<int>;malloc 600"));
        assert!(read("").unwrap_err().message.contains("no heap profile after its names"));
        assert!(read("heap_v2/1\nwhat\n").unwrap_err().message.contains("line 8"));
    }

    #[test]
    fn mapped_files_may_have_spaces_in_their_names() {
        let map = |file: &str| {
            map_of(&format!("00400000-00500000 r-xp 00001000 08:01 1234    {file}")).map(|map| map.file.to_owned())
        };
        for (file, expected) in [("/opt/a b/c", "/opt/a b/c"), ("/bin/a (deleted)", "/bin/a"), ("[vdso]", "[vdso]")] {
            assert_eq!(map(file).as_deref(), Some(expected));
        }
        assert_eq!(map(""), None);
    }

    #[test]
    fn sampled_values_are_scaled() {
        let text = "heap profile: 2: 2048 [0: 0] @ heap_v2/524288\n  2: 2048 [0: 0] @ 0x401136\n";
        let (_, values) = samples(&format!("{text}{MAPS}")).remove(0);
        // 1 / (1 - exp(-1024 / 524288)) = 512.5…
        assert_eq!(values, [0, 0, 1025, 1_049_600]);
    }

    #[test]
    fn the_sampler_of_tcmalloc_has_only_objects_in_use() {
        for kind in ["heap_v2", "heapz_v2"] {
            let text = format!("heap profile: 2: 2048 [2: 2048] @ {kind}/524288\n2: 2048 [2: 2048] @ 0x401136\n{MAPS}");
            assert_eq!(samples(&text).remove(0).1, [0, 0, 1025, 1_049_600], "{kind}");
        }
    }

    #[test]
    fn profiles_with_other_numbers_are_refused_by_name() {
        for (kind, told) in
            [("growthz", "growth"), ("fragmentationz", "fragmentation"), ("heap/1048576", "Go"), ("heap", "sampling")]
        {
            let text = format!("heap profile: 1: 8 [1: 8] @ {kind}\n1: 8 [1: 8] @ 0x1\n");
            assert!(crate::testing::ingest_text("svc", "", &text).unwrap_err().message.contains(told), "{kind}");
        }
    }

    #[test]
    fn bytes_that_a_cut_file_lacks_are_reported() {
        for text in [
            "heap profile: 3: 900 [3: 900] @ heapprofile\n2: 600 [2: 600] @ 0x1\n",
            "heap_v2/1\n  t*: 3: 900 [0: 0]\n@ 0x1\n  t*: 2: 600 [0: 0]\n@ 0x2 0x",
        ] {
            assert_eq!(crate::testing::ingest_text("svc", "", text).unwrap().notes.heap_bytes_missing, 300, "{text}");
        }
    }

    #[test]
    fn the_error_has_the_number_of_the_invalid_line() {
        let fault = read(b"heap profile: 1: 2 [0: 0]\n  what: 3\n", 0, &DecodeLimits::default(), &mut Notes::default())
            .unwrap_err();
        assert!(fault.message.contains("line 2"), "{fault}");
        assert!(read(b"heap_v2/1\n", 0, &DecodeLimits::default(), &mut Notes::default()).unwrap().is_none());
    }

    proptest! {
        #[test]
        fn no_text_panics(text in "heap_v2/9\n([0-9a-fx]{0,3}|[:\\[\\]@*t\n -]|MAPPED_LIBRARIES:){0,40}") {
            let _ = read(text.as_bytes(), 0, &DecodeLimits::default(), &mut Notes::default());
        }
    }
}

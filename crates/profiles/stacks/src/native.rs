//! Finds the locations that lookup tables can name, and records which tables have named them.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_model::{BuildId, CodeAddress, KernelStart, MappedBytes, Symbolizer, TableVersion};

use crate::tables::{Mapping, Strings, Symbols};

/// No segment of a file is this large. Profilers send such a mapping to cover all addresses.
const HUGE_MAPPING_BYTES: u64 = u32::MAX as u64;

/// A location without lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnnamedLocation {
    pub address: CodeAddress,
    pub id: u32,
}

/// Returns whether a tree of functions with these names may have locations without lines.
pub fn may_have_addresses(names: &Strings) -> bool {
    names.text().contains("+0x")
}

/// Returns the locations from the id `first` on that have a build id and no lines.
pub fn unnamed_locations(symbols: &Symbols, first: usize) -> BTreeMap<BuildId, Vec<UnnamedLocation>> {
    let mut by_mapping: BTreeMap<u32, Vec<UnnamedLocation>> = BTreeMap::new();
    for (id, location) in symbols.locations.iter().enumerate().skip(first) {
        if location.first_line == location.end_line
            && let Some(mapping) = symbols.mappings.get(location.mapping as usize)
            && mapping.build_id != 0
            && let Some(address) = code_address(*mapping, symbols.strings.get(mapping.filename), location.address)
        {
            by_mapping.entry(location.mapping).or_default().push(UnnamedLocation { address, id: id as u32 });
        }
    }
    let mut by_build: BTreeMap<BuildId, Vec<UnnamedLocation>> = BTreeMap::new();
    for (mapping, mut locations) in by_mapping {
        if let Some(build_id) = BuildId::of_mapping(symbols.strings.get(symbols.mappings[mapping as usize].build_id)) {
            by_build.entry(build_id).or_default().append(&mut locations);
        }
    }
    by_build
}

/// Interprets a stored address. Blocks of version 0.1 have load addresses, so it is rebased first.
fn code_address(mapping: Mapping, filename: &str, address: u64) -> Option<CodeAddress> {
    let (Mapping { memory_start, memory_limit, file_offset, .. }, address) = mapping.rebased(address);
    let is_rebased = memory_start == file_offset && (memory_start..memory_limit).contains(&address);
    Some(if filename.starts_with("[kernel") {
        CodeAddress::Kernel(KernelStart::of_mapping(filename).filter(|_| is_rebased)?, address - memory_start)
    } else if !is_rebased {
        CodeAddress::Virtual(address)
    } else if memory_limit - memory_start >= HUGE_MAPPING_BYTES {
        // The mapping started at 0, and rebasing has added its offset.
        CodeAddress::Virtual(address - memory_start)
    } else {
        let (before, after) = ((address - memory_start) as u32, (memory_limit - address) as u32);
        CodeAddress::Offset(address, MappedBytes { before, after })
    })
}

/// The lookup tables on which some symbols, or a result of them, depend. The default depends on none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UsedTables {
    /// Sorted. The version is `None` for a build without a table.
    versions: Arc<[(BuildId, Option<TableVersion>)]>,
    /// The tenant had no tables, so the build ids of some addresses were not read.
    has_unread_builds: bool,
    has_failed: bool,
}

impl UsedTables {
    /// The present tables of some builds.
    pub fn of<'a>(builds: impl IntoIterator<Item = &'a BuildId>, symbolizer: Option<&dyn Symbolizer>) -> Self {
        let versions = builds.into_iter().map(|id| (id.clone(), symbolizer.and_then(|tables| tables.version(id))));
        UsedTables { versions: sorted(versions.collect()), ..Self::default() }
    }

    /// For addresses of unknown builds. This is current while the tenant has no tables.
    pub fn of_unread_builds() -> Self {
        UsedTables { has_unread_builds: true, ..Self::default() }
    }

    /// For addresses that have a table but did not get their names. This is never current.
    pub fn failed() -> Self {
        UsedTables { has_failed: true, ..Self::default() }
    }

    pub fn union<'a>(all: impl IntoIterator<Item = &'a UsedTables>) -> Self {
        let (mut union, mut more) = (Self::default(), Vec::new());
        for one in all {
            union.has_unread_builds |= one.has_unread_builds;
            union.has_failed |= one.has_failed;
            if union.versions.is_empty() {
                union.versions = one.versions.clone();
            } else if one.versions != union.versions {
                more.extend_from_slice(&one.versions);
            }
        }
        if !more.is_empty() {
            more.extend_from_slice(&union.versions);
            union.versions = sorted(more);
        }
        union
    }

    /// Returns whether no upload can make a difference.
    pub fn is_empty(&self) -> bool {
        self.versions.is_empty() && !self.has_unread_builds && !self.has_failed
    }

    pub fn has_failed(&self) -> bool {
        self.has_failed
    }

    /// Returns whether a build has a table.
    pub fn has_table(&self) -> bool {
        self.builds_with_table().next().is_some()
    }

    pub fn builds_with_table(&self) -> impl Iterator<Item = &BuildId> {
        self.versions.iter().filter(|(_, version)| version.is_some()).map(|(id, _)| id)
    }

    /// Returns whether `symbolizer` would give the same names.
    pub fn is_current(&self, symbolizer: Option<&dyn Symbolizer>) -> bool {
        let is_same = |(id, version): &(BuildId, _)| symbolizer.and_then(|tables| tables.version(id)) == *version;
        let is_complete = !self.has_unread_builds || symbolizer.is_none();
        !self.has_failed && is_complete && self.versions.iter().all(is_same)
    }

    /// Returns words for a summary: `BUILD=VERSION`, `BUILD=` for a build without a table, `unread` and `failed`.
    pub fn to_text(&self) -> String {
        let word = |(id, version): &(BuildId, Option<TableVersion>)| {
            format!("{id}={}", version.map_or(String::new(), |version| version.0.to_string()))
        };
        let flags = [(self.has_unread_builds, "unread"), (self.has_failed, "failed")];
        let flags = flags.into_iter().filter(|(is_set, _)| *is_set).map(|(_, word)| word.to_owned());
        self.versions.iter().map(word).chain(flags).collect::<Vec<_>>().join(" ")
    }

    /// The inverse of [`UsedTables::to_text`]. An unknown word counts as a failure.
    pub fn parse(text: &str) -> Self {
        let (mut used, mut versions) = (Self::default(), Vec::new());
        for word in text.split_whitespace() {
            match word.split_once('=').map(|(id, version)| (BuildId::parse(id), version.parse().ok())) {
                Some((Ok(id), version)) => versions.push((id, version.map(TableVersion))),
                None if word == "unread" => used.has_unread_builds = true,
                _ => used.has_failed = true,
            }
        }
        UsedTables { versions: sorted(versions), ..used }
    }

    /// Heap memory in bytes.
    pub fn bytes(&self) -> usize {
        let text = |(id, _): &(BuildId, _)| id.as_str().len() + 2 * size_of::<usize>();
        size_of_val(&*self.versions) + self.versions.iter().map(text).sum::<usize>()
    }
}

fn sorted(mut versions: Vec<(BuildId, Option<TableVersion>)>) -> Arc<[(BuildId, Option<TableVersion>)]> {
    versions.sort();
    versions.dedup();
    versions.into()
}

/// The amount by which symbols with names from lookup tables exceed the stored ones.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct AddedNames {
    /// Each inlined call adds nodes to the tree of functions.
    pub function_nodes: usize,
    /// Size of names, functions and lines.
    pub bytes: usize,
}

impl AddedNames {
    pub fn between(stored: &Symbols, named: &Symbols) -> Self {
        let bytes = |s: &Symbols| s.strings.text_len() + size_of_val(&*s.functions) + size_of_val(&*s.lines);
        AddedNames {
            function_nodes: named.fn_tree.parent.len().saturating_sub(stored.fn_tree.parent.len()),
            bytes: bytes(named).saturating_sub(bytes(stored)),
        }
    }
}

impl std::iter::Sum for AddedNames {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), |sum, one| AddedNames {
            function_nodes: sum.function_nodes + one.function_nodes,
            bytes: sum.bytes + one.bytes,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tables::{Line, Location, NO_MAPPING};

    fn mapping(memory_start: u64, memory_limit: u64, file_offset: u64) -> Mapping {
        Mapping { memory_start, memory_limit, file_offset, filename: 0, build_id: 0, flags: 0 }
    }

    #[test]
    fn an_address_is_an_offset_only_if_its_mapping_says_where_it_is_in_the_file() {
        use CodeAddress::{Offset, Virtual};
        let cases = [
            (
                mapping(0x5500_0000, 0x5500_8000, 0x2000),
                0x5500_014c,
                Offset(0x214c, MappedBytes { before: 0x14c, after: 0x7eb4 }),
            ),
            (
                mapping(0x40_0000, 0x40_8000, 0),
                0x40_114c,
                Offset(0x114c, MappedBytes { before: 0x114c, after: 0x6eb4 }),
            ),
            (mapping(0x5500_0000, 0x5500_8000, 0x2000), 0x40_114c, Virtual(0x40_114c)),
            (mapping(0, 0, 0), 0x40_114c, Virtual(0x40_114c)),
            (mapping(0, 0, 0x2000), 0x40_114c, Virtual(0x40_114c)),
            (mapping(0, u64::MAX, 0), 0x40_114c, Virtual(0x40_114c)),
            (mapping(0, u64::MAX, 0x2000), 0x40_114c, Virtual(0x40_114c)),
            (mapping(0, u64::MAX >> 1, 0x2000), 0x40_114c, Virtual(0x40_114c)),
        ];
        for (sent, address, expected) in cases {
            assert_eq!(code_address(sent, "/app", address), Some(expected), "as version 0.1 has stored {sent:x?}");
            let (stored, address) = sent.rebased(address);
            assert_eq!(code_address(stored, "/app", address), Some(expected), "{sent:x?}");
        }
    }

    #[test]
    fn an_address_of_the_kernel_counts_from_the_symbol_in_the_name_of_its_mapping() {
        let stext = 0xffff_ffff_9b00_0198;
        // `perf` gives the address of the symbol as the offset, and its converter to pprof gives 0.
        for sent in [mapping(stext, u64::MAX, stext), mapping(stext, u64::MAX, 0), mapping(0, u64::MAX, stext)] {
            let (stored, address) = sent.rebased(stext + 0x40);
            let expected = CodeAddress::Kernel(KernelStart::Stext, 0x40);
            assert_eq!(code_address(stored, "[kernel.kallsyms]_stext", address), Some(expected), "{sent:x?}");
        }
    }

    #[test]
    fn only_locations_with_a_build_id_and_without_lines_are_looked_up() {
        let mut s = Symbols::default();
        let binaries = [
            ("/app", "AB"),
            ("/app", r#"{"git_ref":"main","build_id":"ab"}"#),
            ("/app", r#"{"git_ref":"main"}"#),
            ("/app", "not/hex"),
            ("[kernel.kallsyms]", "cd"),
        ];
        for (filename, build_id) in binaries {
            let (filename, build_id) = (s.strings.push(filename), s.strings.push(build_id));
            s.mappings.push(Mapping { filename, build_id, ..mapping(0, 0x1000, 0) });
        }
        s.lines.push(Line { function: 0, line: 1 });
        for (mapping, end_line) in [(0, 0), (0, 1), (1, 0), (2, 0), (3, 0), (4, 0), (NO_MAPPING, 0)] {
            s.locations.push(Location { mapping, address: 7, is_folded: false, first_line: 0, end_line });
        }
        let expected = |ids: &[u32]| {
            let locations = ids.iter().map(|&id| UnnamedLocation {
                address: CodeAddress::Offset(7, MappedBytes { before: 7, after: 0xff9 }),
                id,
            });
            BTreeMap::from([(BuildId::parse("ab").unwrap(), locations.collect::<Vec<_>>())])
        };
        assert_eq!(unnamed_locations(&s, 0), expected(&[0, 2]));
        assert_eq!(unnamed_locations(&s, 1), expected(&[2]));
    }
}

//! Native code in profiles, and the lookup of its names.

use std::fmt;
use std::ops::RangeInclusive;
use std::pin::Pin;
use std::sync::Arc;

use crate::{Fault, TenantId};

/// Allowed number of hexadecimal digits of a build id.
const BUILD_ID_DIGITS: RangeInclusive<usize> = 2..=128;

/// The GNU build id of an executable or a shared library, in lower-case hexadecimal digits.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BuildId(Arc<str>);

impl BuildId {
    pub fn parse(text: &str) -> Result<Self, Fault> {
        if BUILD_ID_DIGITS.contains(&text.len()) && text.bytes().all(|c| c.is_ascii_hexdigit()) {
            return Ok(BuildId(text.to_ascii_lowercase().into()));
        }
        Err(Fault::invalid("gnu_build_id must be 2 to 128 hexadecimal digits"))
    }

    /// Reads the build id of a stored mapping. If its series has a source version, the text is JSON with a field
    /// `build_id`. simpleperf and older versions of perf pad ids of 8 or 16 bytes with zeros to 20.
    pub fn of_mapping(text: &str) -> Option<Self> {
        let text = Self::text_of_mapping(text);
        let is_padded = |digits: &usize| text.len() == 40 && text.trim_end_matches('0').len() <= *digits;
        Self::parse([16, 32].into_iter().find(is_padded).map_or(text, |digits| &text[..digits])).ok()
    }

    /// Like [`BuildId::of_mapping`], but also returns ids of other kinds. The text is empty if there is none.
    pub fn text_of_mapping(text: &str) -> &str {
        // A quote in a JSON string is escaped, so no other field can contain this.
        match text.split_once(r#""build_id":""#) {
            Some((_, rest)) => rest.split_once('"').map_or("", |(id, _)| id),
            None if text.starts_with('{') => "",
            None => text,
        }
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for BuildId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The position of an instruction in an executable or a shared library.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CodeAddress {
    /// An offset in the file, and the part of the file that the process has mapped around it.
    Offset(u64, MappedBytes),
    /// An address as in the headers of the file. Profiles have it if their mapping says nothing about the file.
    Virtual(u64),
    /// The distance from a symbol of the kernel, which is loaded at a random address.
    Kernel(KernelStart, u64),
}

/// The symbol at which `perf` starts the mapping of the kernel.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum KernelStart {
    Text,
    Stext,
}

impl KernelStart {
    pub const ALL: [KernelStart; 2] = [KernelStart::Text, KernelStart::Stext];

    pub const fn symbol(self) -> &'static str {
        match self {
            KernelStart::Text => "_text",
            KernelStart::Stext => "_stext",
        }
    }

    /// Reads the name of a mapping, such as `[kernel.kallsyms]_text`.
    pub fn of_mapping(name: &str) -> Option<Self> {
        let symbol = name.strip_prefix("[kernel.kallsyms]")?;
        Self::ALL.into_iter().find(|start| start.symbol() == symbol)
    }
}

/// The bytes of a mapping before an address, and from it on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MappedBytes {
    pub before: u32,
    pub after: u32,
}

/// One function at an address. An address has several if calls were inlined.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SourceFrame {
    /// Demangled.
    pub function: Arc<str>,
    /// Empty if it is unknown.
    pub file: Arc<str>,
    /// 0 if it is unknown.
    pub line: u32,
    /// The first line of the function. 0 if it is unknown.
    pub start_line: u32,
}

/// Identifies the lookup table of a build id. It changes when a file is replaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TableVersion(pub u64);

pub type TableRead<'a, T> = Pin<Box<dyn Future<Output = Result<T, Fault>> + Send + 'a>>;

/// The lookup tables of one tenant at one moment.
pub trait Symbolizer: Send + Sync {
    /// `None` if the tenant has no table for the build id. A download from debuginfod may then start. If that is
    /// unknown, there is a version whose lookups fail.
    fn version(&self, build_id: &BuildId) -> Option<TableVersion>;

    /// Returns the frames at each address, the innermost first. An unknown address has none.
    fn frames<'a>(
        &'a self,
        build_id: &'a BuildId,
        addresses: &'a [CodeAddress],
    ) -> TableRead<'a, Vec<Vec<SourceFrame>>>;
}

/// The lookup tables of all tenants.
pub trait Symbolizers: Send + Sync {
    /// Returns `None` if the tenant has no tables and cannot get any from debuginfod. The result is at most a few seconds old.
    fn of<'a>(&'a self, tenant: &'a TenantId) -> TableRead<'a, Option<Arc<dyn Symbolizer>>>;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn build_ids_are_hexadecimal_and_ignore_case() {
        for bad in ["", "a", "xyz", &"a".repeat(129), "ab/../cd"] {
            assert!(BuildId::parse(bad).is_err(), "{bad}");
        }
        assert_eq!(BuildId::parse("DEADbeef").unwrap().as_str(), "deadbeef");
    }

    #[test]
    fn the_build_id_of_a_mapping_is_found_beside_its_source_version() {
        let found = |text| BuildId::of_mapping(text).map(|id| id.to_string());
        assert_eq!(found("AB").as_deref(), Some("ab"));
        assert_eq!(
            found(r#"{"repository":"\"build_id\":\"cd\"","build_id":"ab","root_path":"/"}"#).as_deref(),
            Some("ab")
        );
        assert_eq!(found(r#"{"git_ref":"abcd"}"#), None);
        for id in [8, 16, 20, 32].map(|bytes| "a0".repeat(bytes)) {
            assert_eq!(BuildId::of_mapping(&format!("{id:0<40}")).unwrap().as_str(), id);
        }
    }
}

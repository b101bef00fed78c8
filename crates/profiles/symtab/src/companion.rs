//! The second file that DWARF can need, and uploads that consist of both files.
//!
//! Such an upload is the ELF file, its companion, and a [`trailer`]. It is still a valid ELF file.

use std::io::{self, BufReader, Read};
use std::ops::Range;
use std::rc::Rc;

use flamestore_model::{BuildId, Fault};

use crate::budget::Budget;
use crate::elf::inflate::content;
use crate::elf::{Elf, build_id};
use crate::pages::{ReadAt, unreadable};

const MAGIC: &[u8; 8] = b"FSCOMPN1";
const TRAILER_BYTES: u64 = 16;
/// Skeleton units have few abbreviations, and linkers put those of the program before those of its libraries.
const MAX_ABBREVIATION_BYTES: u64 = 16 << 20;
const MAX_LINK_BYTES: u64 = 4096 + 128;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Companion {
    /// The `.dwp` file of split DWARF.
    Package,
    /// The file into which `dwz` has moved what several files share.
    Shared(BuildId),
}

/// A file's reference to its companion.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    pub companion: Companion,
    /// Absolute, or relative to the folder of the file. A link to a package has none.
    pub path: Option<String>,
}

impl Companion {
    /// Returns `None` for any other file.
    pub fn of_file(file: &dyn ReadAt) -> Option<Self> {
        Self::of(&Elf::open(file, 0, Rc::new(Budget::new(file.len(), &|| false))).ok()?)
    }

    fn of(elf: &Elf<'_>) -> Option<Self> {
        if elf.section(".debug_cu_index").is_some() {
            return Some(Companion::Package);
        }
        let is_shared = elf.require_linked().is_err() && !elf.sections.iter().any(|section| section.is_code());
        is_shared.then(|| elf.build_id().or_else(|| Some(shared_file(elf)?.1)).map(Companion::Shared))?
    }
}

impl std::fmt::Display for Companion {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Companion::Package => f.write_str("the .dwp package"),
            Companion::Shared(id) => write!(f, "the shared file of dwz with the build id {id}"),
        }
    }
}

impl Link {
    pub(crate) fn of(elf: &Elf<'_>) -> Option<Self> {
        if let Some((path, id)) = shared_file(elf) {
            return Some(Link { companion: Companion::Shared(id), path: Some(path) });
        }
        let abbreviations = content(elf, elf.debug_section(".debug_abbrev")?).ok()?;
        has_skeleton(abbreviations.take(MAX_ABBREVIATION_BYTES))
            .map(|()| Link { companion: Companion::Package, path: None })
    }
}

/// Reads the path and the id of a shared file from GNU's section, or from that of DWARF 5.
fn shared_file(elf: &Elf<'_>) -> Option<(String, BuildId)> {
    let read = |name| {
        let mut bytes = Vec::new();
        content(elf, elf.debug_section(name)?).ok()?.take(MAX_LINK_BYTES).read_to_end(&mut bytes).ok()?;
        Some(bytes)
    };
    // DWARF 5 has a version and a flag before the path, and a length before the id.
    let (bytes, before_path, before_id) =
        read(".gnu_debugaltlink").map(|bytes| (bytes, 0, 0)).or_else(|| Some((read(".debug_sup")?, 3, 1)))?;
    let mut parts = bytes.get(before_path..)?.splitn(2, |byte| *byte == 0);
    Some((String::from_utf8_lossy(parts.next()?).into_owned(), build_id(parts.next()?.get(before_id..)?)?))
}

/// Looks for an abbreviation with the name of a `.dwo` file. Unlike units, these can be read as a stream.
fn has_skeleton(abbreviations: impl Read) -> Option<()> {
    let mut bytes = BufReader::new(abbreviations).bytes().map_while(Result::ok);
    let mut number = || {
        let mut value = 0u64;
        for shift in (0..64).step_by(7) {
            let byte = bytes.next()?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                break;
            }
        }
        Some(value)
    };
    loop {
        if number()? == 0 {
            continue;
        }
        let (_tag, _has_children) = (number()?, number()?);
        while let (name @ 1.., form) = (number()?, number()?) {
            if [gimli::DW_AT_dwo_name, gimli::DW_AT_GNU_dwo_name].iter().any(|dwo| name == u64::from(dwo.0)) {
                return Some(());
            }
            if form == u64::from(gimli::DW_FORM_implicit_const.0) {
                number()?;
            }
        }
    }
}

/// Returns the end of an upload in which a companion follows a file of `file_bytes`.
pub fn trailer(file_bytes: u64) -> Vec<u8> {
    [&file_bytes.to_le_bytes()[..], MAGIC].concat()
}

/// The files of an upload.
pub(crate) struct Upload<'a> {
    file: Part<'a>,
    companion: Option<Part<'a>>,
}

pub(crate) struct Files<'a> {
    pub(crate) elf: Elf<'a>,
    pub(crate) link: Option<Link>,
    /// The file of `link`.
    pub(crate) companion: Option<Elf<'a>>,
}

impl<'a> Upload<'a> {
    pub(crate) fn split(upload: &'a dyn ReadAt) -> Result<Self, Fault> {
        let (mut size, mut magic) = ([0; 8], [0; 8]);
        let end = upload.len().saturating_sub(TRAILER_BYTES);
        if end > 0 {
            let read = upload.read_exact_at(&mut size, end).and_then(|()| upload.read_exact_at(&mut magic, end + 8));
            read.map_err(|error| unreadable(&error))?;
        }
        let (size, part) = (u64::from_le_bytes(size), |range| Part { upload, range });
        Ok(match magic == *MAGIC && size < end {
            true => Upload { file: part(0..size), companion: Some(part(size..end)) },
            false => Upload { file: part(0..upload.len()), companion: None },
        })
    }

    pub(crate) fn open(&'a self, cache_bytes: usize, budget: &Rc<Budget<'a>>) -> Result<Files<'a>, Fault> {
        let cache_bytes = if self.companion.is_some() { cache_bytes / 2 } else { cache_bytes };
        let elf = Elf::open(&self.file, cache_bytes, budget.clone())?;
        if let Some(companion) = Companion::of(&elf) {
            let advice = "upload it with flamectl, together with the file that needs it";
            return Err(Fault::invalid(format!("the file is {companion}, which has no names alone: {advice}")));
        }
        elf.require_linked()?;
        let link = Link::of(&elf);
        let companion = self.companion.as_ref().map(|part| Elf::open(part, cache_bytes, budget.clone())).transpose()?;
        let wanted = link.as_ref().map(|link| link.companion.clone());
        if companion.as_ref().is_some_and(|companion| wanted.is_none() || Companion::of(companion) != wanted) {
            return Err(Fault::invalid("the second file of the upload is not the one that the DWARF refers to"));
        }
        Ok(Files { elf, link, companion })
    }
}

struct Part<'a> {
    upload: &'a dyn ReadAt,
    range: Range<u64>,
}

impl ReadAt for Part<'_> {
    fn len(&self) -> u64 {
        self.range.end - self.range.start
    }

    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.upload.read_exact_at(buffer, self.range.start + offset)
    }
}

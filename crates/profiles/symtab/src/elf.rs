//! The headers of an ELF file, and access to its sections.

pub(crate) mod call_frames;
mod foreign;
pub(crate) mod inflate;
pub(crate) mod layout;
pub(crate) mod symbols;

use std::ops::Range;
use std::rc::Rc;

use flamestore_model::{BuildId, Fault};
use gimli::RunTimeEndian;
use object::read::elf::{FileHeader, NoteIterator, ProgramHeader, SectionHeader};
use object::{Endianness, Pod, elf};

use crate::budget::Budget;
use crate::pages::{Data, Pages, ReadAt, unreadable};

/// Linked programs have fewer than a hundred sections.
const MAX_SECTIONS: u16 = 8192;
const MAX_SECTION_NAME_BYTES: usize = 64;
pub(crate) const MAX_SEGMENTS: u16 = 256;
const MAX_NOTE_BYTES: u64 = 4096;
/// The size of the largest header, that of a 64-bit file.
const HEADER_BYTES: usize = 64;

type Header32 = elf::FileHeader32<Endianness>;
type Header64 = elf::FileHeader64<Endianness>;

pub(crate) struct Elf<'a> {
    pub(crate) is_64: bool,
    pub(crate) is_big_endian: bool,
    pub(crate) machine: u16,
    kind: elf::FileType,
    pub(crate) sections: Vec<Section>,
    segments: Vec<Segment>,
    pages: Pages<'a>,
}

pub(crate) struct Section {
    pub(crate) name: String,
    pub(crate) address: u64,
    pub(crate) size: u64,
    kind: elf::SectionType,
    flags: elf::SectionFlags,
    offset: u64,
    link: u32,
    align: u64,
}

#[derive(Debug, Clone, Copy)]
struct Segment {
    kind: elf::ProgramType,
    is_code: bool,
    offset: u64,
    address: u64,
    file_bytes: u64,
    memory_bytes: u64,
    align: u64,
}

impl Section {
    /// A separate debug file keeps the headers of the loaded sections, but not their data.
    pub(crate) fn has_data(&self) -> bool {
        self.kind != elf::SHT_NOBITS && self.kind != elf::SHT_NULL && self.size > 0
    }

    pub(crate) fn is_code(&self) -> bool {
        self.is_loaded() && self.flags.contains(elf::SHF_EXECINSTR)
    }

    fn is_loaded(&self) -> bool {
        self.flags.contains(elf::SHF_ALLOC)
    }

    fn addresses(&self) -> Range<u64> {
        self.address..self.address.saturating_add(self.size)
    }
}

impl<'a> Elf<'a> {
    pub(crate) fn open(file: &'a dyn ReadAt, cache_bytes: usize, budget: Rc<Budget<'a>>) -> Result<Self, Fault> {
        let mut buffer = [0; HEADER_BYTES];
        let start = &mut buffer[..file.len().min(HEADER_BYTES as u64) as usize];
        file.read_exact_at(start, 0).map_err(|error| unreadable(&error))?;
        if !start.starts_with(&elf::ELFMAG) {
            return Err(Fault::invalid(format!("the file is not an ELF file: {}", foreign::describe(start))));
        }
        if start.len() < HEADER_BYTES {
            return Err(truncated("its header", HEADER_BYTES as u64, file.len()));
        }
        let (class @ (1 | 2), encoding @ (1 | 2)) = (start[4], start[5]) else {
            return Err(damaged("its header has an unknown class or byte order"));
        };
        let is_64 = class == elf::ELFCLASS64.0;
        let is_big_endian = encoding == elf::ELFDATA2MSB.0;
        let endian = if is_big_endian { RunTimeEndian::Big } else { RunTimeEndian::Little };
        let pages = Pages::new(file, endian, cache_bytes, budget);
        let mut elf = Elf {
            is_64,
            is_big_endian,
            machine: 0,
            kind: elf::ET_NONE,
            sections: Vec::new(),
            segments: Vec::new(),
            pages,
        };
        if is_64 { elf.read_headers::<Header64>() } else { elf.read_headers::<Header32>() }?;
        Ok(elf)
    }

    fn read_headers<H: FileHeader<Endian = Endianness>>(&mut self) -> Result<(), Fault> {
        let endian = self.endian();
        let header: H = read_pod(self.pages.all(), 0)?;
        self.kind = header.e_type(endian);
        self.machine = header.e_machine(endian).0;
        self.sections = self.read_sections(&header)?;
        self.segments = self.read_segments(&header)?;
        Ok(())
    }

    pub(crate) fn require_linked(&self) -> Result<(), Fault> {
        match self.kind {
            elf::ET_EXEC | elf::ET_DYN => Ok(()),
            elf::ET_REL => Err(unsupported("an object file, a .dwo file or a kernel module")),
            elf::ET_CORE => Err(unsupported("a core dump")),
            other => Err(unsupported(&format!("of the unknown type {}", other.0))),
        }
    }

    fn read_sections<H: FileHeader<Endian = Endianness>>(&self, header: &H) -> Result<Vec<Section>, Fault> {
        let endian = self.endian();
        let offset = header.e_shoff(endian).into();
        let count = header.e_shnum(endian);
        // A count of 0 with an offset means 65,280 or more.
        if count > MAX_SECTIONS || (count == 0 && offset != 0) {
            return Err(Fault::invalid(format!("the ELF file has more than {MAX_SECTIONS} sections")));
        }
        let headers: Vec<H::SectionHeader> =
            self.read_table("its section headers", offset, count, header.e_shentsize(endian))?;
        let names = match headers.get(usize::from(header.e_shstrndx(endian).0)) {
            Some(names) => {
                self.range("its section names", names.sh_offset(endian).into(), names.sh_size(endian).into())?
            }
            None if headers.is_empty() => return Ok(Vec::new()),
            None => return Err(damaged("it has no section with the names of its sections")),
        };
        let read = |header: &H::SectionHeader| {
            let name = names.text_at(header.sh_name(endian).into())?;
            let section = Section {
                name: name[..name.floor_char_boundary(MAX_SECTION_NAME_BYTES)].to_owned(),
                address: header.sh_addr(endian).into(),
                size: header.sh_size(endian).into(),
                kind: header.sh_type(endian),
                flags: header.sh_flags(endian),
                offset: header.sh_offset(endian).into(),
                link: header.sh_link(endian),
                align: header.sh_addralign(endian).into(),
            };
            if section.has_data() {
                self.range(&format!("its section {:?}", section.name), section.offset, section.size)?;
            }
            Ok(section)
        };
        headers.iter().map(read).collect()
    }

    fn read_segments<H: FileHeader<Endian = Endianness>>(&self, header: &H) -> Result<Vec<Segment>, Fault> {
        let endian = self.endian();
        let offset = header.e_phoff(endian).into();
        let count = header.e_phnum(endian);
        if count > MAX_SEGMENTS {
            return Err(Fault::invalid(format!("the ELF file has more than {MAX_SEGMENTS} segments")));
        }
        let headers: Vec<H::ProgramHeader> =
            self.read_table("its program headers", offset, count, header.e_phentsize(endian))?;
        let read = |header: &H::ProgramHeader| Segment {
            kind: header.p_type(endian),
            is_code: header.p_flags(endian).contains(elf::PF_X),
            offset: header.p_offset(endian).into(),
            address: header.p_vaddr(endian).into(),
            file_bytes: header.p_filesz(endian).into(),
            memory_bytes: header.p_memsz(endian).into(),
            align: header.p_align(endian).into(),
        };
        Ok(headers.iter().map(read).collect())
    }

    fn read_table<T: Pod>(&self, part: &str, offset: u64, count: u16, entry_bytes: u16) -> Result<Vec<T>, Fault> {
        if count == 0 {
            return Ok(Vec::new());
        }
        if usize::from(entry_bytes) != size_of::<T>() {
            return Err(damaged(&format!("{part} have the wrong size")));
        }
        let count = u64::from(count);
        let entry_bytes = u64::from(entry_bytes);
        let table = self.range(part, offset, count * entry_bytes)?;
        (0..count).map(|index| read_pod(table, index * entry_bytes)).collect()
    }

    fn range(&self, part: &str, offset: u64, size: u64) -> Result<Data<'_>, Fault> {
        let file = self.pages.all();
        let end = offset.saturating_add(size);
        if end > file.size() { Err(truncated(part, end, file.size())) } else { file.slice(offset..end) }
    }

    fn endian(&self) -> Endianness {
        if self.is_big_endian { Endianness::Big } else { Endianness::Little }
    }

    pub(crate) fn byte_order(&self) -> RunTimeEndian {
        gimli::Reader::endian(&self.pages.all())
    }

    pub(crate) fn budget(&self) -> &Rc<Budget<'a>> {
        &self.pages.budget
    }

    pub(crate) fn section(&self, name: &str) -> Option<&Section> {
        self.sections.iter().find(|section| section.name == name)
    }

    /// Finds a section by its name, such as `.debug_info`, or by the old name of its compressed form, `.zdebug_info`.
    pub(crate) fn debug_section(&self, name: &str) -> Option<&Section> {
        let section = self.section(name).or_else(|| self.section(&name.replacen('.', ".z", 1)));
        section.filter(|section| section.has_data())
    }

    /// Returns the loaded section with data that contains a virtual address.
    pub(crate) fn section_at(&self, address: u64) -> Option<&Section> {
        self.budget().try_spend(self.sections.len() as u64 / 4);
        let has_address = |section: &&Section| section.is_loaded() && section.addresses().contains(&address);
        self.sections.iter().filter(has_address).find(|section| section.has_data())
    }

    /// Returns the bytes of a section as they are stored.
    pub(crate) fn data(&self, section: &Section) -> Data<'_> {
        let stored = section.has_data().then(|| self.range("a section", section.offset, section.size).ok());
        stored.flatten().unwrap_or(self.pages.all().none())
    }

    /// Returns the bytes from a virtual address to the end of its section.
    pub(crate) fn data_at(&self, address: u64) -> Option<Data<'_>> {
        let section = self.section_at(address)?;
        self.data(section).tail(address - section.address).ok()
    }

    pub(crate) fn build_id(&self) -> Option<BuildId> {
        let sections = self.sections.iter().filter(|section| section.kind == elf::SHT_NOTE);
        // Tools that rewrite a file can leave stale offsets in its segments.
        let segments = self.segments.iter().filter(|segment| segment.kind == elf::PT_NOTE && self.sections.is_empty());
        let mut notes = sections
            .map(|section| (section.offset, section.size, section.align))
            .chain(segments.map(|segment| (segment.offset, segment.file_bytes, segment.align)));
        notes.find_map(|(offset, size, align)| {
            let mut bytes = vec![0; size.min(MAX_NOTE_BYTES) as usize];
            self.pages.all().read_at(offset, &mut bytes).ok()?;
            // Notes are the same in both classes.
            let mut notes = NoteIterator::<Header64>::new(self.endian(), align, &bytes).ok()?;
            while let Some(note) = notes.next().ok()? {
                if note.name() == elf::ELF_NOTE_GNU && note.n_type(self.endian()) == elf::NT_GNU_BUILD_ID {
                    return build_id(note.desc());
                }
            }
            None
        })
    }
}

pub(crate) fn build_id(bytes: &[u8]) -> Option<BuildId> {
    BuildId::parse(&bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>()).ok()
}

fn read_pod<T: Pod>(data: Data<'_>, offset: u64) -> Result<T, Fault> {
    let mut buffer = [0; HEADER_BYTES];
    let bytes = &mut buffer[..size_of::<T>()];
    data.read_at(offset, bytes)?;
    object::pod::from_bytes(bytes)
        .map(|(value, _)| *value)
        .map_err(|()| Fault::internal("an ELF header is not aligned"))
}

fn truncated(part: &str, end: u64, file_bytes: u64) -> Fault {
    Fault::invalid(format!("the ELF file is truncated: it has {file_bytes} bytes, but needs {end} for {part}"))
}

fn damaged(cause: &str) -> Fault {
    Fault::invalid(format!("the ELF file is damaged: {cause}"))
}

fn unsupported(kind: &str) -> Fault {
    Fault::invalid(format!("the ELF file is {kind}, not an executable, a shared library or the debug file of one"))
}

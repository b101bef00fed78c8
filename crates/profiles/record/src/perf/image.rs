//! The code of one process from one `exec` to the next, with its samples.

use std::collections::{BTreeMap, HashMap};
use std::fs::File;
use std::sync::Arc;

use crate::perf::binaries::Binary;
use crate::perf::map::{self, Owner};
use crate::perf::unwind::UnwindTable;
use crate::process::{Runtime, file_name};

/// Stands for all frames of the kernel.
pub(super) const KERNEL: u64 = u64::MAX;
const MAX_MAPPINGS: usize = 1 << 12;

pub(super) struct Mapping {
    pub(super) start: u64,
    pub(super) limit: u64,
    pub(super) offset: u64,
    pub(super) inode: Option<u64>,
    pub(super) path: String,
    pub(super) binary: Option<Arc<Binary>>,
    /// `None` if the process had ended already.
    pub(super) owner: Option<Owner>,
}

impl Mapping {
    /// Returns the table of its file, and the address that it has for an address of the process.
    pub(super) fn unwind_table(&self, address: u64) -> Option<(&UnwindTable, u64)> {
        let table = self.binary.as_ref()?.unwind_table()?;
        Some((table, table.frames.address_of((address - self.start).checked_add(self.offset)?)?))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Trace {
    /// 0 unless the process is Python or a JVM.
    pub(super) thread: u32,
    /// The leaf is first. The addresses of callers are within the call.
    pub(super) addresses: Vec<u64>,
    /// It lacks its root.
    pub(super) is_cut: bool,
}

#[derive(Clone, Default)]
pub(super) struct Image {
    pub(super) pid: u32,
    pub(super) runtime: Runtime,
    /// The first mapping.
    pub(super) program: Option<Arc<Mapping>>,
    /// By their start. They do not overlap, except where a part of an older one is left.
    pub(super) mappings: BTreeMap<u64, Arc<Mapping>>,
    pub(super) has_generated_code: bool,
    pub(super) owner: Option<Owner>,
    /// The names of its generated code. The file stays open, because that of a container is gone with its end.
    pub(super) map: Option<Arc<File>>,
    pub(super) has_ended: bool,
    pub(super) nanos: HashMap<Trace, i64>,
}

impl Image {
    pub(super) fn new(pid: u32) -> Image {
        Image { pid, ..Image::default() }
    }

    pub(super) fn of_child(&self, pid: u32) -> Image {
        Image { pid, owner: None, map: None, ..self.without_samples() }
    }

    pub(super) fn without_samples(&self) -> Image {
        Image {
            program: self.program.clone(),
            mappings: self.mappings.clone(),
            map: self.map.clone(),
            nanos: HashMap::new(),
            ..*self
        }
    }

    pub(super) fn add(&mut self, mapping: Mapping) {
        self.owner = mapping.owner.or(self.owner);
        if self.runtime == Runtime::Native {
            self.runtime = Runtime::of_file(&mapping.path);
        }
        let mapping = Arc::new(mapping);
        self.program.get_or_insert_with(|| mapping.clone());
        let last_before = self.mappings.range(..mapping.limit).next_back();
        let rest = last_before.filter(|(_, old)| old.limit > mapping.limit).map(|(_, old)| old.clone());
        while let Some((&start, _)) = self.mappings.range(mapping.start..mapping.limit).next() {
            self.mappings.remove(&start);
        }
        if self.mappings.len() < MAX_MAPPINGS {
            self.mappings.extend(rest.map(|rest| (mapping.limit, rest)));
            self.mappings.insert(mapping.start, mapping);
        }
    }

    pub(super) fn mapping(&self, address: u64) -> Option<&Mapping> {
        let (_, mapping) = self.mappings.range(..=address).next_back()?;
        (mapping.start..mapping.limit).contains(&address).then_some(mapping)
    }

    /// Without frame pointers, a wrong caller is an arbitrary number.
    pub(super) fn is_code(&self, address: u64) -> bool {
        address != KERNEL && (self.has_generated_code || self.mapping(address).is_some())
    }

    pub(super) fn is_go(&self) -> bool {
        let table = self.program.as_ref().and_then(|program| program.binary.as_ref()?.unwind_table());
        table.is_some_and(|table| table.frames.is_go)
    }

    pub(super) fn program_name(&self) -> &str {
        self.program.as_ref().map_or("", |program| file_name(&program.path))
    }

    pub(super) fn open_map(&mut self, now_nanos: i64) {
        if self.has_generated_code && self.map.is_none() {
            self.map = self.owner.and_then(|owner| map::open(owner, now_nanos)).map(Arc::new);
        }
    }
}

//! Lookup tables in memory, and profiles of the code that they describe.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use flamestore_contract::PushedProfile;
use flamestore_model::native::TableRead;
use flamestore_model::{
    BuildId, CodeAddress, Fault, FaultId, Labels, ProfileId, SourceFrame, StoredSeries, Symbolizer, Symbolizers,
    TableVersion, TenantId,
};
use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_pprof::{Mapping, NormalizeOptions, StrRef};
use parking_lot::Mutex;

use crate::support::{START_MS, TYPES, service, tenant};

/// Builds of files with the same name.
pub(crate) const BUILDS: [&str; 3] = ["aa", "bb", "cc"];
/// The offset of the code in each file.
const CODE_OFFSET: u64 = 0x2000;
const CODE_BYTES: u64 = 0x10_0000;
/// The address of offset 0 in the headers of each file.
const VIRTUAL_BASE: u64 = 0x40_0000;
/// Tables of this version have this many inlined calls at each address.
pub(crate) const DEEP: u64 = 40;

/// The content of a table. A fifth of the addresses are unknown, and the others have up to two inlined calls.
pub(crate) fn frames_at(build: &str, version: u64, offset: u64) -> Vec<SourceFrame> {
    let n = offset / 16 % (CODE_BYTES / 16);
    let frame = |depth: u64| SourceFrame {
        function: format!("{build}{version}::f{}", if version == DEEP { n + depth } else { (n + depth) % 4 }).into(),
        file: format!("{build}.cc").into(),
        line: (10 + n % 7) as u32,
        start_line: 10,
    };
    let depth = if version == DEEP { DEEP } else { n % 3 + 1 };
    if n % 5 == 4 { Vec::new() } else { (0..depth).map(frame).collect() }
}

/// The versions of the tables of one tenant.
pub(crate) type Versions = BTreeMap<String, u64>;

/// The tables of tenant 0. Other tenants have none.
#[derive(Default)]
pub(crate) struct Tables {
    versions: Mutex<Versions>,
    /// The error of every lookup.
    pub(crate) failure: Mutex<Option<FaultId>>,
    catalog_reads: AtomicUsize,
    addresses: Arc<AtomicUsize>,
}

impl Tables {
    pub(crate) fn upload(&self, build: &str, version: u64) {
        self.versions.lock().insert(build.to_owned(), version);
    }

    pub(crate) fn delete(&self, build: &str) {
        self.versions.lock().remove(build);
    }

    pub(crate) fn versions(&self) -> Versions {
        self.versions.lock().clone()
    }

    /// The number of addresses that were looked up since the last call.
    pub(crate) fn take_lookups(&self) -> usize {
        self.addresses.swap(0, Ordering::SeqCst)
    }

    pub(crate) fn catalog_reads(&self) -> usize {
        self.catalog_reads.load(Ordering::SeqCst)
    }
}

impl Symbolizers for Tables {
    fn of<'a>(&'a self, of: &'a TenantId) -> TableRead<'a, Option<Arc<dyn Symbolizer>>> {
        self.catalog_reads.fetch_add(1, Ordering::SeqCst);
        let now =
            Catalog { versions: self.versions(), failure: *self.failure.lock(), addresses: self.addresses.clone() };
        let has_tables = *of == tenant(0) && !now.versions.is_empty();
        Box::pin(async move { Ok(has_tables.then(|| Arc::new(now) as Arc<dyn Symbolizer>)) })
    }
}

struct Catalog {
    versions: Versions,
    failure: Option<FaultId>,
    addresses: Arc<AtomicUsize>,
}

impl Symbolizer for Catalog {
    fn version(&self, build_id: &BuildId) -> Option<TableVersion> {
        self.versions.get(build_id.as_str()).copied().map(TableVersion)
    }

    fn frames<'a>(
        &'a self,
        build_id: &'a BuildId,
        addresses: &'a [CodeAddress],
    ) -> TableRead<'a, Vec<Vec<SourceFrame>>> {
        Box::pin(async move {
            if let Some(id) = self.failure {
                return Err(Fault::of(id, "the table is not available"));
            }
            self.addresses.fetch_add(addresses.len(), Ordering::SeqCst);
            let frames = |address: &CodeAddress| {
                let offset = match *address {
                    CodeAddress::Offset(offset, _) | CodeAddress::Kernel(_, offset) => offset,
                    CodeAddress::Virtual(address) => address.wrapping_sub(VIRTUAL_BASE),
                };
                frames_at(build_id.as_str(), self.versions[build_id.as_str()], offset)
            };
            Ok(addresses.iter().map(frames).collect())
        })
    }
}

/// The form in which a profiler sends addresses.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Profiler {
    /// Load addresses, with the start of the mapping.
    Loaded(u64),
    /// Addresses of the file's headers, with a mapping that covers everything.
    Jemalloc,
}

/// An index in [`BUILDS`] and the number of an instruction. Other indexes are functions that the profiler has named.
pub(crate) type Frame = (usize, u64);

/// One push, with stacks from the root.
#[derive(Debug, Clone)]
pub(crate) struct NativeSpec {
    pub(crate) service: u8,
    pub(crate) second: i64,
    pub(crate) profiler: Profiler,
    /// The server then stores the build id as JSON.
    pub(crate) has_git_ref: bool,
    pub(crate) samples: Vec<(Vec<Frame>, i64)>,
}

/// The span of samples with an odd value.
pub(crate) const SPAN: u64 = 0xabc1;

impl NativeSpec {
    /// Each of the first instructions of a build, called by `main3`.
    pub(crate) fn of(build: usize, instructions: u64) -> Self {
        let samples = (0..instructions).map(|n| (vec![(3, 3), (build, n)], 1)).collect();
        NativeSpec { service: 0, second: 0, profiler: Profiler::Loaded(0x5500_0000), has_git_ref: false, samples }
    }

    /// Encodes the profile with the names from `tables`, and with addresses for the rest.
    pub(crate) fn pushed(&self, number: u64, tables: &Versions) -> PushedProfile {
        let time_nanos = START_MS * 1_000_000 + self.second * 1_000_000_000;
        let mut w = PprofWriter::new();
        w.sample_type("alloc", "count");
        let span = format!("{SPAN:016x}");
        for (stack, value) in &self.samples {
            let locations: Vec<u64> = stack.iter().rev().map(|frame| self.location(&mut w, *frame, tables)).collect();
            let label = (value % 2 == 1).then_some(EncodedLabel::Text { key: "span_id", text: &span });
            w.sample(&locations, &[*value], label.as_slice());
        }
        let mut labels = vec![("service_name", service(self.service)), ("__profile_type__", TYPES[0].to_owned())];
        labels.extend(self.has_git_ref.then(|| ("service_git_ref", "main".to_owned())));
        PushedProfile {
            is_imported: false,
            received_nanos: 0,
            profile_id: ProfileId::v7(0, u128::from(number) << 50 | 7),
            time_nanos,
            raw: w.finish().into(),
            options: NormalizeOptions::default(),
            series: vec![StoredSeries { labels: Labels::from_pairs(labels), group: 0, column: 0 }],
            annotations: Vec::new(),
            decoded: None,
        }
    }

    fn location(&self, w: &mut PprofWriter, (build, n): Frame, tables: &Versions) -> u64 {
        let Some(build) = BUILDS.get(build) else { return w.frame(&format!("main{n}")) };
        let offset = CODE_OFFSET + 16 * n;
        let frames = tables.get(*build).map(|version| frames_at(build, *version, offset)).unwrap_or_default();
        let mut lines = Vec::new();
        for frame in frames {
            let name = w.string(&frame.function);
            let file = w.string(&frame.file);
            lines.push((w.function(name, name, file, frame.start_line.into()), i64::from(frame.line)));
        }
        let (memory_start, memory_limit, address) = match self.profiler {
            Profiler::Loaded(start) => (start, start + CODE_BYTES, start + 16 * n),
            Profiler::Jemalloc => (0, u64::MAX, VIRTUAL_BASE + offset),
        };
        let filename = StrRef::default();
        let build_id = StrRef::default();
        let flags = if lines.is_empty() { 0 } else { 0b1111 };
        let mapping = Mapping { memory_start, memory_limit, file_offset: CODE_OFFSET, filename, build_id, flags };
        let filename = w.string("/app/shop");
        let build_id = w.string(build);
        let mapping = w.mapping(&mapping, filename, build_id);
        w.location(mapping, address, &lines, false)
    }
}

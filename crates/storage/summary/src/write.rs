//! Writes the files of a summary, section by section.

mod code_sums;
mod function_hours;
mod minutes;
mod trees;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use flamestore_block::meta::FileMeta;
use flamestore_block::tables::{Encoded, OpenGroup, TableWriter, put_file};
use flamestore_block::{Shard, Ulid};
use flamestore_flamegraph::OrderedTree;
use flamestore_flamegraph::minutes::MinuteRows;
use flamestore_flamegraph::summary::{CodeRow, LoadRow, SectionScope, TreeRows};
use flamestore_memory::Scratch;
use flamestore_model::marks::Marks;
use flamestore_model::{Fault, Hole, TenantId, TimeRange};
use flamestore_objstore::Bucket;
use futures::{StreamExt, TryStreamExt};
use parquet::data_type::ByteArray;

pub use code_sums::CodeSums;
use function_hours::HourWriter;
use minutes::MinuteWriter;
pub use minutes::MinutesByService;
use trees::TreeWriter;

use crate::info::{SUMMARY_VERSION, SummaryInfo, SummaryMeta, has_function_ids, summary_folder};
use crate::layout::{SummaryTable, Table};
use crate::part::{Part, draft_folder};

/// Number of files that are uploaded concurrently.
const PARALLEL_FILES: usize = 4;

/// A [`Section`](flamestore_flamegraph::summary::Section) with its rows.
#[derive(Debug, Default)]
pub struct SectionInput {
    pub labels: String,
    pub times: Option<TimeRange>,
    pub total: i64,
    pub amount: f64,
    pub has_annotations: bool,
    pub marks: Marks,
    pub symbol_tables: String,
    pub load: Vec<LoadRow>,
    pub functions: CodeSums,
    pub libraries: CodeSums,
    /// Empty if no label divides the service.
    pub groups: Vec<SectionInput>,
    /// From [`SummaryWriter::add_minutes`]. Those of its groups follow from it.
    pub minutes: Option<MinuteRows>,
    pub tree: Option<OrderedTree>,
}

impl SectionInput {
    /// Adds the sums of other instances. The rows of the load are only appended.
    pub fn add(&mut self, other: SectionInput) {
        self.times = self.times.into_iter().chain(other.times).reduce(TimeRange::span);
        self.total = self.total.saturating_add(other.total);
        self.amount += other.amount;
        self.has_annotations |= other.has_annotations;
        self.marks |= other.marks;
        self.load.extend(other.load);
        self.functions.merge(other.functions);
        self.libraries.merge(other.libraries);
    }
}

pub struct SummaryWriter {
    spill: Scratch,
    services: Files,
    /// `None` until a service has groups.
    groups: Option<Files>,
    minutes: Option<MinuteWriter>,
    trees: Option<TreeWriter>,
    function_hours: Option<HourWriter>,
    /// The first and the last one.
    services_seen: Option<RangeInclusive<String>>,
    has_addresses: bool,
}

/// The files of one scope.
struct Files {
    scope: SectionScope,
    services: TableWriter,
    load: TableWriter,
    functions: TableWriter,
    libraries: TableWriter,
}

/// The rows of a section in the files that only days have.
#[derive(Default)]
struct DetailRows {
    minutes: Option<MinuteRows>,
    tree: Option<TreeRows>,
    first_function_hour: Option<u64>,
}

/// An encoded summary that is not uploaded yet.
pub struct WrittenSummary {
    info: SummaryInfo,
    files: Vec<(&'static str, Encoded)>,
    services: Option<RangeInclusive<String>>,
}

/// The content of a part's `meta.json`, apart from its files.
pub struct NewPart {
    pub draft: Ulid,
    pub range: Shard,
    pub sources: Option<Ulid>,
    /// The state of its range, for the entry of its summary.
    pub entry: SummaryInfo,
    pub holes: Vec<Hole>,
}

impl SummaryWriter {
    pub fn new(spill: &Scratch) -> Result<Self, Fault> {
        let services = Files::new(SectionScope::Service, spill)?;
        Ok(SummaryWriter {
            spill: spill.clone(),
            services,
            groups: None,
            minutes: None,
            trees: None,
            function_hours: None,
            services_seen: None,
            has_addresses: false,
        })
    }

    /// Returns the rows of each service, for its section.
    pub fn add_minutes(
        &mut self,
        profile_type: &str,
        services: &MinutesByService,
    ) -> Result<BTreeMap<Arc<str>, MinuteRows>, Fault> {
        match &mut self.minutes {
            _ if services.is_empty() => Ok(BTreeMap::new()),
            Some(writer) => writer.add(profile_type, services),
            None => self.minutes.insert(MinuteWriter::new(&self.spill)?).add(profile_type, services),
        }
    }

    /// Sections must be sorted by profile type and service, and unique.
    pub fn add(&mut self, profile_type: &str, service: &str, section: &SectionInput) -> Result<(), Fault> {
        self.services_seen = Some(match self.services_seen.take().map(RangeInclusive::into_inner) {
            Some((first, last)) => first.min(service.to_owned())..=last.max(service.to_owned()),
            None => service.to_owned()..=service.to_owned(),
        });
        self.has_addresses |= !section.symbol_tables.is_empty();
        let key = [ByteArray::from(service), ByteArray::from(profile_type)];
        let has_ids = has_function_ids(SUMMARY_VERSION, profile_type);
        for (at, group) in section.groups.iter().enumerate() {
            let files = match &mut self.groups {
                Some(files) => files,
                None => self.groups.insert(Files::new(SectionScope::Group, &self.spill)?),
            };
            files.add(
                &key,
                group,
                DetailRows { minutes: section.minutes.map(|rows| rows.of_group(at)), ..DetailRows::default() },
                has_ids,
            )?;
        }
        let tree = match (&section.tree, &mut self.trees) {
            (None, _) => None,
            (Some(tree), Some(writer)) => Some(writer.add(&key, tree)?),
            (Some(tree), None) => Some(self.trees.insert(TreeWriter::new(&self.spill)?).add(&key, tree)?),
        };
        let functions = &section.functions;
        let first_function_hour = match &mut self.function_hours {
            _ if !functions.has_hours() => None,
            Some(writer) => Some(writer.add(&key, functions)?),
            None => Some(self.function_hours.insert(HourWriter::new(&self.spill)?).add(&key, functions)?),
        };
        self.services.add(&key, section, DetailRows { minutes: section.minutes, tree, first_function_hour }, has_ids)
    }

    pub fn finish(self, info: SummaryInfo) -> Result<WrittenSummary, Fault> {
        let info = SummaryInfo { is_empty: self.services_seen.is_none(), has_addresses: self.has_addresses, ..info };
        let mut files = Vec::new();
        for Files { scope, services, load, functions, libraries } in [self.services].into_iter().chain(self.groups) {
            for (table, writer) in SummaryTable::ALL.into_iter().zip([services, load, functions, libraries]) {
                files.push((Table(scope, table).file(), writer.finish()?));
            }
        }
        if let Some(minutes) = self.minutes {
            files.push((Table::MINUTES.file(), minutes.table.finish()?));
        }
        files.extend(self.trees.map(TreeWriter::finish).transpose()?.into_iter().flatten());
        if let Some(hours) = self.function_hours {
            files.push((Table::FUNCTION_HOURS.file(), hours.table.finish()?));
        }
        Ok(WrittenSummary { info, files, services: self.services_seen })
    }
}

impl Files {
    fn new(scope: SectionScope, spill: &Scratch) -> Result<Self, Fault> {
        let writer = |table| Table(scope, table).writer(spill);
        Ok(Files {
            scope,
            services: writer(SummaryTable::Services)?,
            load: writer(SummaryTable::Load)?,
            functions: writer(SummaryTable::Functions)?,
            libraries: writer(SummaryTable::Libraries)?,
        })
    }

    fn add(
        &mut self,
        key: &[ByteArray; 2],
        section: &SectionInput,
        DetailRows { minutes, tree, first_function_hour }: DetailRows,
        has_ids: bool,
    ) -> Result<(), Fault> {
        let row = next_row(&mut self.services, key)?;
        let times = section.times.unwrap_or(TimeRange { from_nanos: 1, to_nanos: 0 });
        row.text(2, &section.labels.as_str().into());
        row.i64(3, times.from_nanos);
        row.i64(4, times.to_nanos);
        row.i64(5, section.total);
        row.bool(6, section.has_annotations);
        row.text(7, &section.symbol_tables.as_str().into());
        row.u64(8, section.load.len() as u64);
        row.u64(9, section.functions.len() as u64);
        row.u64(10, section.libraries.len() as u64);
        row.f64(11, section.amount);
        let mark_ids = Vec::from_iter(section.marks.iter().map(|mark| mark.id)).join(" ");
        row.text(12, &mark_ids.as_str().into());
        let minutes = minutes.unwrap_or(MinuteRows { first: 0, stride: 0, groups: 0 });
        row.u64(13, minutes.first);
        row.u64(14, minutes.stride);
        row.u64(15, minutes.groups);
        row.i64(16, tree.as_ref().map_or(-1, |rows| rows.nodes.start as i64));
        let TreeRows { nodes, names } = tree.unwrap_or_default();
        row.u64(17, nodes.end - nodes.start);
        row.u64(18, names.start);
        row.u64(19, names.end - names.start);
        row.i64(20, first_function_hour.map_or(-1, u64::cast_signed));
        row.rows(1)?;
        self.load.dataset()?;
        for load in &section.load {
            let row = next_row(&mut self.load, key)?;
            row.i64(2, load.from_nanos);
            row.i64(3, load.until_nanos - load.from_nanos);
            row.f64(4, without_noise(load.amount));
            row.f64(5, load.instance_seconds);
            row.f64(6, load.profiled_seconds);
            row.i64(7, load.total);
            row.u64(8, load.profiles);
            row.f64(9, without_noise(load.amount - load.measured_amount));
            row.rows(1)?;
        }
        self.functions.dataset()?;
        for code in section.functions.rows() {
            let row = next_code_row(&mut self.functions, key, &code)?;
            row.text(6, &code.function.into());
            row.f64(7, code.amount.own);
            row.f64(8, code.amount.total);
            row.text(9, &code.file.into());
            row.u64(10, if has_ids { code.id() } else { 0 });
            row.rows(1)?;
        }
        self.libraries.dataset()?;
        for code in section.libraries.rows() {
            let row = next_code_row(&mut self.libraries, key, &code)?;
            row.f64(6, code.amount.own);
            row.f64(7, code.amount.total);
            row.rows(1)?;
        }
        Ok(())
    }
}

/// Rounds to 33 significant bits, or ten digits. The others would be half of the bytes of the load.
fn without_noise(amount: f64) -> f64 {
    const DROPPED_BITS: u32 = 20;
    f64::from_bits((amount.to_bits() + (1 << (DROPPED_BITS - 1))) >> DROPPED_BITS << DROPPED_BITS)
}

/// Begins a row with its service and profile type.
fn next_row<'a>(table: &'a mut TableWriter, key: &[ByteArray; 2]) -> Result<&'a mut OpenGroup, Fault> {
    let row = table.next_row()?;
    key.iter().enumerate().for_each(|(column, text)| row.text(column, text));
    Ok(row)
}

/// Begins a row with the columns that functions and libraries have in common.
fn next_code_row<'a>(
    table: &'a mut TableWriter,
    key: &[ByteArray; 2],
    code: &CodeRow<'_>,
) -> Result<&'a mut OpenGroup, Fault> {
    let row = next_row(table, key)?;
    row.text(2, &code.library.into());
    row.text(3, &code.kind.stored_words().into());
    row.i64(4, code.cost.self_value);
    row.i64(5, code.cost.total);
    Ok(row)
}

impl WrittenSummary {
    pub fn info(&self) -> &SummaryInfo {
        &self.info
    }

    /// Uploads a whole summary. Returns the entry for the index.
    pub async fn upload(self, bucket: &Bucket, tenant: &TenantId, holes: Vec<Hole>) -> Result<SummaryInfo, Fault> {
        let WrittenSummary { info, files, .. } = self;
        if info.is_empty {
            return Ok(info);
        }
        let folder = summary_folder(tenant, info.period, info.ulid);
        let files = put_files(bucket, &folder, files).await?;
        let meta = SummaryMeta { summary: info, holes, files, parts: Vec::new(), part: None };
        meta.write(bucket, &folder).await?;
        Ok(meta.summary)
    }

    /// Uploads a part. One without data gets only a `meta.json`, which tells other compactors that its range is done.
    pub async fn upload_part(self, bucket: &Bucket, tenant: &TenantId, new: NewPart) -> Result<SummaryMeta, Fault> {
        let NewPart { draft, range, sources, entry, holes } = new;
        let folder = format!("{}/{}", draft_folder(tenant, entry.period, draft), entry.ulid);
        let files = if entry.is_empty { Vec::new() } else { put_files(bucket, &folder, self.files).await? };
        let part = self.services.map(|services| {
            let (first_service, last_service) = services.into_inner();
            let has_addresses = entry.has_addresses;
            Part { range, draft, ulid: entry.ulid, first_service, last_service, has_addresses, sources }
        });
        let meta = SummaryMeta { summary: entry, holes, files, parts: Vec::new(), part };
        meta.write(bucket, &folder).await?;
        Ok(meta)
    }
}

async fn put_files(bucket: &Bucket, folder: &str, files: Vec<(&'static str, Encoded)>) -> Result<Vec<FileMeta>, Fault> {
    let described = files.iter().map(|(name, file)| file.describe(name)).collect();
    let puts = files.into_iter().map(|(name, file)| put_file(bucket, format!("{folder}/{name}"), file.content));
    let puts = Vec::from_iter(puts.map(Box::pin));
    futures::stream::iter(puts).buffer_unordered(PARALLEL_FILES).try_collect::<Vec<_>>().await?;
    Ok(described)
}

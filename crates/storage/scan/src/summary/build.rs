//! Writes a summary. Its sums come from the queries that it replaces, or from earlier summaries.

use std::collections::{BTreeMap, BTreeSet};
use std::slice;
use std::sync::Arc;

use flamestore_block::Block;
use flamestore_block::summary::{ListedSummary, SummaryInfo, SummaryWriter, WrittenSummary};
use flamestore_contract::{Reader, SharedLabels, SummaryFiles, timed_points};
use flamestore_flamegraph::ProfileMerge;
use flamestore_flamegraph::summary::{CodeTable, Section};
use flamestore_model::labels::names::{PROFILE_TYPE, SERVICE_NAME};
use flamestore_model::{
    Fault, FaultId, Matcher, ProfileType, QuantityKind, Select, Selector, SeriesPoints, TenantId, TimeRange, TreeQuery,
};
use flamestore_stacks::native::UsedTables;
use flamestore_tasks::blocking;

use super::StoredSummary;
use super::sums::SectionSums;
use crate::naming::QueryTables;
use crate::read_context::ReadContext;
use crate::select::by_service::ProfilesByService;
use crate::select::quantities::restricted;
use crate::snapshot::ReadSnapshot;

/// Maximum number of services that are summed together.
const MAX_SERVICES: usize = 64;
/// Memory for a stack, a profile or a row of code of these services.
const ROW_BYTES: u64 = 256;
/// Time after its window in which a summary is written again because a lookup of names has failed.
const RETRY_NAMES_NANOS: i64 = 86_400_000_000_000;

pub struct SummaryJob {
    pub info: SummaryInfo,
    /// The summaries whose sections are taken over, sorted by time: the former one of an hour, or the hours of a day.
    pub earlier: Vec<ListedSummary>,
    /// The blocks from which the other sections are computed. Without them, sections with deleted profiles are dropped.
    pub blocks: Option<Vec<Arc<Block>>>,
    /// The series of the blocks that queries see.
    pub visible: Selector,
}

impl SummaryJob {
    /// Joins or copies summaries, without any blocks.
    pub fn of_summaries(info: SummaryInfo, earlier: Vec<ListedSummary>) -> Self {
        SummaryJob { info, earlier, blocks: None, visible: Selector::default() }
    }
}

/// The sources of a section.
#[derive(Default)]
struct Inputs {
    /// Each with the index of its summary. Empty if the section is computed from blocks.
    sections: Vec<(usize, Section)>,
    rows: u64,
}

/// By service.
type Sums = BTreeMap<Arc<str>, SectionSums>;

impl ReadContext {
    /// Returns whether debug information has changed the names in a summary.
    pub async fn has_outdated_names(&self, tenant: &TenantId, info: &SummaryInfo) -> Result<bool, Fault> {
        let tables = QueryTables::new(self.naming.clone(), tenant.clone());
        if !info.has_addresses || tables.are_current(&UsedTables::of_unread_builds()).await {
            return Ok(false);
        }
        let summary = self.stored_summary(tenant, info.clone(), &tables);
        let is_old = info.window().to_nanos < self.clock.now_nanos() - RETRY_NAMES_NANOS;
        for same in summary.sections().await?.chunk_by(|a, b| a.symbol_tables == b.symbol_tables) {
            let is_given_up = is_old && UsedTables::parse(&same[0].symbol_tables).has_failed();
            if !is_given_up && !summary.has_current_names(&same[0]).await {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Fails if a block or an earlier summary cannot be read.
    pub async fn summarise(&self, tenant: &TenantId, job: SummaryJob) -> Result<WrittenSummary, Fault> {
        let tables = QueryTables::new(self.naming.clone(), tenant.clone());
        let listed: Vec<&ListedSummary> = job.earlier.iter().filter(|summary| !summary.info.is_empty).collect();
        let earlier: Vec<_> = listed.iter().map(|it| self.stored_summary(tenant, it.info.clone(), &tables)).collect();
        let mut writer = SummaryWriter::new(&self.bounds.scratch)?;
        for (profile_type, services) in inputs(&job, &listed, &earlier).await? {
            let mut services = &Vec::from_iter(services)[..];
            while let [(_, first), ..] = services {
                let mut free_rows = (self.bounds.max_bytes as u64 / ROW_BYTES).max(first.rows);
                let fits = |(_, inputs): &&(_, Inputs)| {
                    let left = free_rows.checked_sub(inputs.rows).inspect(|left| free_rows = *left);
                    left.is_some() && inputs.sections.is_empty() == first.sections.is_empty()
                };
                let batch;
                (batch, services) = services.split_at(services.iter().take(MAX_SERVICES).take_while(fits).count());
                let sums = match job.blocks.as_ref().filter(|_| first.sections.is_empty()) {
                    Some(blocks) => Box::pin(self.sums_of_blocks(tenant, &job, blocks, &profile_type, batch)).await?,
                    None => Box::pin(sums_of_summaries(&job.info, &earlier, batch)).await?,
                };
                let profile_type = profile_type.clone();
                let write = move || {
                    for (service, section) in sums.into_iter().filter_map(|(name, sums)| Some((name, sums.finish()?))) {
                        writer.add(&profile_type, &service, &section)?;
                    }
                    Ok::<_, Fault>(writer)
                };
                writer = blocking(write).await??;
            }
        }
        blocking(move || writer.finish(job.info)).await?
    }

    async fn sums_of_blocks(
        &self,
        tenant: &TenantId,
        SummaryJob { info, visible, .. }: &SummaryJob,
        blocks: &[Arc<Block>],
        profile_type: &str,
        batch: &[(Arc<str>, Inputs)],
    ) -> Result<Sums, Fault> {
        let services: Vec<Arc<str>> = batch.iter().map(|(service, _)| service.clone()).collect();
        let (Some(first), Some(last), Ok(parsed)) =
            (services.first(), services.last(), ProfileType::parse(profile_type))
        else {
            return Ok(Sums::new());
        };
        let (kind, window, bucket_nanos) = (QuantityKind::of(&parsed), info.window(), info.period.bucket_nanos());
        // An equal sign would also select the other names of the type.
        let selector = visible.clone().and(Matcher::any_of(PROFILE_TYPE, [profile_type])?);
        let query = |range| {
            let select = Select { selector: selector.clone(), ..Select::everything(range) };
            TreeQuery { uncached: true, ..TreeQuery::whole(select) }
        };
        let snapshot = restricted(blocks, &(first.clone()..=last.clone()));
        let timed = TreeQuery { timed: true, ..query(info.inputs()) };
        let points =
            timed_points(&self.reader(snapshot.clone()), tenant, &timed, window, self.bounds.max_bytes).await?;
        let points = if points.partial { Err(unreadable()) } else { Ok(points.value) }?;
        let names = services.clone();
        let mut sums = blocking(move || {
            let mut by_service: BTreeMap<&str, Vec<&SeriesPoints>> = BTreeMap::new();
            for series in &points {
                by_service.entry(series.labels.get(SERVICE_NAME).unwrap_or_default()).or_default().push(series);
            }
            let of_service = |service: Arc<str>| {
                let mut sums = SectionSums::default();
                sums.add_points(kind, window, bucket_nanos, by_service.get(&*service)?);
                Some((service, sums))
            };
            names.into_iter().filter_map(of_service).collect::<Sums>()
        })
        .await?;
        let (profiles, tables) = self.complete_profiles(tenant, snapshot, &query(window), &services).await?;
        let mut sums = blocking(move || {
            for (service, profile) in profiles {
                if let Some(sums) = sums.get_mut(&*service) {
                    sums.add_window(&service, window, &profile, &tables);
                }
            }
            sums
        })
        .await?;
        // These services have long profiles at the ends of the window, or instances with different intervals.
        for service in &services {
            let merges = sums.get_mut(service).map(|sums| std::mem::take(&mut sums.merges)).unwrap_or_default();
            for part in merges {
                let mut query = query(part.range);
                query.select.selector.matchers.extend(part.matcher);
                let snapshot = restricted(blocks, &(service.clone()..=service.clone()));
                let (mut profiles, tables) =
                    self.complete_profiles(tenant, snapshot, &query, slice::from_ref(service)).await?;
                let service = service.clone();
                let add = move || {
                    if let Some((sums, profile)) = sums.get_mut(&service).zip(profiles.remove(&*service)) {
                        sums.add_amounts(&service, part.weight, &profile, &tables);
                    }
                    sums
                };
                sums = blocking(add).await?;
            }
        }
        Ok(sums)
    }

    async fn complete_profiles(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        query: &TreeQuery,
        services: &[Arc<str>],
    ) -> Result<(BTreeMap<String, ProfileMerge>, UsedTables), Fault> {
        match self.gather_with_tables::<ProfilesByService>(tenant, snapshot.clone(), query, self.bounds.clone()).await {
            Ok((answer, tables)) if !answer.partial => return Ok((answer.value.0, tables)),
            Ok(_) => return Err(unreadable()),
            Err(fault) if fault.id != FaultId::MergeTooLarge => return Err(fault),
            Err(_) => {}
        }
        let mut profiles = BTreeMap::new();
        for service in services {
            let reader = self.reader(restricted(&snapshot.blocks, &(service.clone()..=service.clone())));
            let answer = reader.profile(tenant, query).await?;
            profiles.insert(service.to_string(), if answer.partial { Err(unreadable()) } else { Ok(answer.value) }?);
        }
        // The tables of these merges are unknown, so queries read the samples as long as they exist.
        Ok((profiles, UsedTables::failed()))
    }
}

fn unreadable() -> Fault {
    Fault::unavailable("a block of the window cannot be read")
}

/// Returns the sources of each section, by profile type and service.
async fn inputs(
    job: &SummaryJob,
    listed: &[&ListedSummary],
    earlier: &[StoredSummary],
) -> Result<BTreeMap<Arc<str>, BTreeMap<Arc<str>, Inputs>>, Fault> {
    let mut all: BTreeMap<Arc<str>, BTreeMap<Arc<str>, Inputs>> = BTreeMap::new();
    let mut changed: BTreeSet<String> = job.earlier.iter().flat_map(|it| &it.info.changed).cloned().collect();
    for (at, (ListedSummary { info, hidden, .. }, summary)) in listed.iter().zip(earlier).enumerate() {
        // A section cannot be written again without blocks, so it is dropped only for profiles that it has.
        let is_near = |range: TimeRange| job.blocks.is_some() || range.overlaps(info.window());
        let deletions: Vec<_> = hidden.iter().filter(|deleted| is_near(deleted.range)).collect();
        for section in summary.sections().await?.iter() {
            let labels = if deletions.is_empty() { None } else { Some(SharedLabels::parse(&section.labels)?) };
            let is_deleted = labels.is_some_and(|it| deletions.iter().any(|d| it.matches(&d.selector) != Some(false)));
            if is_deleted || (job.blocks.is_some() && !summary.has_current_names(section).await) {
                changed.insert(section.service.to_string());
                continue;
            }
            let inputs =
                all.entry(section.profile_type.clone()).or_default().entry(section.service.clone()).or_default();
            inputs.rows = inputs.rows.max(2 * (section.functions.end - section.functions.start));
            inputs.sections.push((at, section.clone()));
        }
    }
    let Some(blocks) = &job.blocks else { return Ok(all) };
    all.values_mut().for_each(|services| services.retain(|service, _| !changed.contains(&**service)));
    for dataset in blocks.iter().flat_map(|block| block.meta().datasets.iter()) {
        let is_needed = job.earlier.is_empty() || changed.contains(&dataset.service_name);
        if !is_needed || !dataset.range().overlaps(job.info.inputs()) {
            continue;
        }
        let stacks = if dataset.range().overlaps(job.info.window()) { dataset.rows.stacktraces.1 } else { 0 };
        for profile_type in dataset.profile_types.iter() {
            let services = all.entry(profile_type.as_str().into()).or_default();
            services.entry(dataset.service_name.as_str().into()).or_default().rows +=
                stacks + dataset.rows.profiles.1 / dataset.profile_types.len() as u64;
        }
    }
    Ok(all)
}

async fn sums_of_summaries(
    info: &SummaryInfo,
    earlier: &[StoredSummary],
    batch: &[(Arc<str>, Inputs)],
) -> Result<Sums, Fault> {
    let (mut sums, bucket_nanos) = (Sums::new(), info.period.bucket_nanos());
    for (at, summary) in earlier.iter().enumerate() {
        let all = batch.iter().flat_map(|(_, inputs)| &inputs.sections);
        let sections: Vec<Section> = all.filter(|(of, _)| *of == at).map(|(_, section)| section.clone()).collect();
        if sections.is_empty() {
            continue;
        }
        let code = |table| summary.code(table, sections.clone());
        let (loads, functions, libraries) = futures::try_join!(
            summary.loads(sections.clone()),
            code(CodeTable::Functions),
            code(CodeTable::Libraries)
        )?;
        let add = move || {
            loads(&mut |at, loads| {
                sums.entry(sections[at].service.clone()).or_default().add_section(&sections[at], loads, bucket_nanos)
            })?;
            for (table, decode) in [(CodeTable::Functions, functions), (CodeTable::Libraries, libraries)] {
                decode(&mut |at, row| {
                    sums.get_mut(&sections[at].service).into_iter().for_each(|sums| sums.code(table).add(row));
                    Ok(())
                })?;
            }
            Ok::<_, Fault>(sums)
        };
        sums = blocking(add).await??;
    }
    Ok(sums)
}

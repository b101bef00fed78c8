//! Writes a summary. Its sums come from the queries that it replaces, or from earlier summaries.

mod copy;
mod details;
mod groups;
mod inputs;
mod scanner;
mod sums;

use std::collections::{BTreeMap, BTreeSet};
use std::slice;
use std::sync::Arc;

use flamestore_block::read::restricted_to_services;
use flamestore_block::{Block, Shard};
use flamestore_contract::{Answer, SharedLabels};
use flamestore_flamegraph::quantity::{FoldOptions, Instance, InstanceSum, LoadSum};
use flamestore_flamegraph::summary::{CodeTable, is_cpu_time};
use flamestore_model::labels::names::PROFILE_TYPE;
use flamestore_model::time_text::rfc3339;
use flamestore_model::{
    Fault, FaultId, Matcher, Missing, ProfileType, QuantityKind, Select, Selector, TenantId, TimeRange, TreeQuery,
};
use flamestore_tasks::blocking;

use copy::{Copier, Sums};
use inputs::{Inputs, inputs};
pub use scanner::BlockScanner;
use sums::SectionSums;

use crate::info::{ListedSummary, Period, SummaryInfo};
use crate::stored::{StoredSummary, SummaryStore};
use crate::write::{SummaryWriter, WrittenSummary};

/// Maximum number of services that are summed together.
const MAX_SERVICES: usize = 64;
/// Memory for a stack, a profile or a row of code of these services.
const ROW_BYTES: u64 = 256;
const ALL_CODE: [CodeTable; 2] = [CodeTable::Functions, CodeTable::Libraries];
/// A merge of a shorter time is not divided.
const MIN_MERGE_NANOS: i64 = 10_000_000_000;

#[derive(Clone)]
pub struct SummaryJob {
    pub info: SummaryInfo,
    /// The range of a part, or all names.
    pub services: Shard,
    /// The summaries whose sections are taken over, sorted by time: the former one of an hour, or the hours of a day.
    pub earlier: Vec<ListedSummary>,
    /// The blocks from which the other sections are computed.
    pub blocks: Vec<Arc<Block>>,
    /// The blocks of a day that [gets minutes and trees](SummaryInfo::is_detailed).
    pub blocks_of_day: Vec<Arc<Block>>,
    /// If false, `earlier` has profiles that the blocks lack. Its sections are then never replaced, only dropped for a deletion.
    pub has_all_blocks: bool,
    /// Sections of `earlier` that are damaged are left out, and do not fail the job.
    pub salvages: bool,
    /// The series of the blocks that queries see.
    pub visible: Selector,
}

impl SummaryJob {
    /// Joins or copies summaries, without any blocks.
    pub fn of_summaries(info: SummaryInfo, services: Shard, earlier: Vec<ListedSummary>) -> Self {
        SummaryJob {
            info,
            services,
            earlier,
            blocks: Vec::new(),
            blocks_of_day: Vec::new(),
            has_all_blocks: false,
            salvages: false,
            visible: Selector::default(),
        }
    }

    fn has_blocks_of(&self, service: &str) -> bool {
        self.has_all_blocks || self.info.backfilled.contains(service)
    }
}

/// The services of a job that did not have all blocks, by their outcome.
#[derive(Debug, Default)]
pub struct ServiceOutcomes {
    /// They had no section.
    pub new: BTreeSet<String>,
    /// Their section was damaged.
    pub damaged: BTreeSet<String>,
    /// They have new profiles beside a section.
    pub late: BTreeSet<String>,
    /// They have lost a section, of which a deletion may match only a part.
    pub deleted: BTreeSet<String>,
    /// A part was so damaged that its services are unknown.
    pub has_lost_part: bool,
}

impl SummaryStore {
    /// Fails if the bucket does, or an earlier summary cannot be read. A service that is damaged or too large keeps what it had,
    /// and is [changed](SummaryInfo::changed) in the new summary.
    pub async fn summarise(
        &self,
        scanner: &impl BlockScanner,
        job: SummaryJob,
    ) -> Result<(WrittenSummary, ServiceOutcomes), Fault> {
        let mut listed = Vec::new();
        let mut earlier = Vec::new();
        for summary in job.earlier.iter().filter(|summary| !summary.info.is_empty) {
            earlier.extend(self.stored_parts(&summary.info, &job.services).await?);
            listed.resize(earlier.len(), summary);
        }
        let mut writer = SummaryWriter::new(scanner.scratch())?;
        let mut info = job.info.clone();
        let mut outcome = ServiceOutcomes::default();
        let mut all = inputs(&job, &listed, &earlier, &mut outcome).await?;
        if info.period == Period::FiveMinutes {
            all.retain(|profile_type, _| ProfileType::parse(profile_type).is_ok_and(|parsed| is_cpu_time(&parsed)));
        }
        for (profile_type, services) in all {
            let build =
                Build { scanner, tenant: &self.tenant, job: &job, earlier: &earlier, profile_type: &profile_type };
            let mut services = &Vec::from_iter(services)[..];
            while let [(_, first), ..] = services {
                let mut free_rows = (scanner.max_bytes() as u64 / ROW_BYTES).max(first.rows);
                let fits = |(_, inputs): &&(_, Inputs)| {
                    let left = free_rows.checked_sub(inputs.rows).inspect(|left| free_rows = *left);
                    left.is_some() && inputs.is_computed == first.is_computed
                };
                let batch;
                (batch, services) = services.split_at(services.iter().take(MAX_SERVICES).take_while(fits).count());
                let sums = match first.is_computed {
                    true => Box::pin(build.computed(batch, &mut info)).await?,
                    false => Box::pin(build.copied(batch, &mut outcome.damaged)).await?,
                };
                let finish = move || sums.into_iter().filter_map(|(name, sums)| Some((name, sums.finish()?))).collect();
                writer = Box::pin(build.write(writer, blocking(finish).await?)).await?;
            }
        }
        Ok((blocking(move || writer.finish(info)).await??, outcome))
    }
}

/// Makes the sections of one profile type.
struct Build<'a, S> {
    scanner: &'a S,
    tenant: &'a TenantId,
    job: &'a SummaryJob,
    earlier: &'a [StoredSummary],
    profile_type: &'a str,
}

/// The loads of some services. It ignores the others that their blocks have between them.
struct ServiceLoads(BTreeMap<Arc<str>, LoadSum>);

impl InstanceSum for ServiceLoads {
    fn add_instance(&mut self, instance: &Instance<'_>) -> Result<(), Fault> {
        if let Some(load) = self.0.get_mut(instance.service()) {
            load.add(instance);
        }
        Ok(())
    }
}

/// Whether another attempt would fail too.
fn is_lasting(fault: &Fault) -> bool {
    fault.is_data_loss() || fault.id == FaultId::MergeTooLarge
}

impl<S: BlockScanner> Build<'_, S> {
    /// Marks the services that fail in `info`.
    async fn computed(&self, batch: &[(Arc<str>, Inputs)], info: &mut SummaryInfo) -> Result<Sums, Fault> {
        let mut all = Sums::new();
        let services = Vec::from_iter(batch.iter().map(|(service, _)| service.clone()));
        if batch.len() > 1 {
            match self.add_blocks(&services, &mut all).await {
                Err(fault) if is_lasting(&fault) => all.clear(),
                ended => return ended.map(|()| all),
            }
        }
        for one @ (service, inputs) in batch {
            let mut sums = Sums::new();
            match self.add_blocks(slice::from_ref(service), &mut sums).await {
                Err(fault) if is_lasting(&fault) => {
                    let tenant = self.tenant;
                    let hour = rfc3339(info.window().from_nanos / 1_000_000);
                    tracing::warn!(%tenant, hour, %service, %fault, "a summary lacks a service; queries read its samples");
                    info.mark_changed(service);
                    if !inputs.sections.is_empty() {
                        sums = self.copy(slice::from_ref(one), &ALL_CODE).await?;
                    }
                }
                ended => ended?,
            }
            all.extend(sums);
        }
        Ok(all)
    }

    /// Adds the services whose sections are damaged to `damaged`. They keep their load if that can be read.
    async fn copied(&self, batch: &[(Arc<str>, Inputs)], damaged: &mut BTreeSet<String>) -> Result<Sums, Fault> {
        let copy = |batch, tables| Box::pin(self.copy(batch, tables));
        match copy(batch, &ALL_CODE).await {
            Err(fault) if fault.is_data_loss() && self.job.salvages => {}
            copied => return copied,
        }
        let mut all = Sums::new();
        for one in batch.chunks(1) {
            for tables in [&ALL_CODE[..], &[]] {
                match copy(one, tables).await {
                    Err(fault) if fault.is_data_loss() => drop(damaged.insert(one[0].0.to_string())),
                    copied => {
                        all.extend(copied?);
                        break;
                    }
                }
            }
        }
        Ok(all)
    }

    async fn copy(&self, batch: &[(Arc<str>, Inputs)], tables: &[CodeTable]) -> Result<Sums, Fault> {
        Copier { info: &self.job.info, earlier: self.earlier, batch, tables }.sums().await
    }

    fn query(&self, range: TimeRange) -> Result<TreeQuery, Fault> {
        // An equal sign would also select the other names of the type.
        let selector = self.job.visible.clone().and(Matcher::any_of(PROFILE_TYPE, [self.profile_type])?);
        Ok(TreeQuery { uncached: true, ..TreeQuery::whole(Select { selector, ..Select::everything(range) }) })
    }

    fn blocks_of(&self, services: &[Arc<str>]) -> Vec<Arc<Block>> {
        restricted_to_services(&self.job.blocks, &(services[0].clone()..=services[services.len() - 1].clone()))
    }

    /// After a failure, `sums` has what could be computed.
    async fn add_blocks(&self, services: &[Arc<str>], sums: &mut Sums) -> Result<(), Fault> {
        let Ok(parsed) = ProfileType::parse(self.profile_type) else { return Ok(()) };
        *sums = self.loads(services, QuantityKind::of(&parsed)).await?;
        self.add_code(services, None, sums).await?;
        for service in services.iter().filter(|_| is_cpu_time(&parsed)) {
            let Some(whole) = sums.get_mut(service) else { continue };
            for (labels, group) in std::mem::take(&mut whole.groups) {
                let mut of_group = Sums::from([(service.clone(), group)]);
                self.add_code(slice::from_ref(service), Some(&labels), &mut of_group).await?;
                whole.groups.extend(of_group.into_values().map(|group| (labels.clone(), group)));
            }
        }
        Ok(())
    }

    /// Adds the functions and libraries of the services, or of one of their groups.
    async fn add_code(
        &self,
        services: &[Arc<str>],
        group: Option<&SharedLabels>,
        sums: &mut Sums,
    ) -> Result<(), Fault> {
        let query = |range, more: Option<Matcher>| {
            let mut query = self.query(range)?;
            query.select.selector.matchers.extend(group.into_iter().flat_map(SharedLabels::matchers).chain(more));
            Ok::<_, Fault>(query)
        };
        self.add_merge(services, query(self.job.info.window(), None)?, None, sums).await?;
        // These services have long profiles at the ends of the window, or instances with different intervals.
        for service in services {
            for part in sums.get_mut(service).map(|sums| std::mem::take(&mut sums.merges)).unwrap_or_default() {
                let query = query(part.range, part.matcher)?;
                self.add_merge(slice::from_ref(service), query, Some(part.weight), sums).await?;
            }
        }
        Ok(())
    }

    /// Returns the sums of the services without their code.
    async fn loads(&self, services: &[Arc<str>], kind: QuantityKind) -> Result<Sums, Fault> {
        let info = &self.job.info;
        let whole = info.window();
        let empty = |service: &Arc<str>| (service.clone(), LoadSum::new(whole, info.period.bucket_nanos()));
        let loads = ServiceLoads(services.iter().map(empty).collect());
        let timed = TreeQuery { timed: true, ..self.query(info.inputs())? };
        let options = FoldOptions { kind, range: whole, window: whole, ends_now: false };
        let ServiceLoads(loads) = complete(self.scanner.fold(self.blocks_of(services), &timed, options, loads).await?)?;
        let has_groups = info.period != Period::FiveMinutes;
        let finish = move |(service, load)| (service, SectionSums::of_load(whole, load, has_groups));
        blocking(move || loads.into_iter().map(finish).collect()).await
    }

    /// Adds a merge with a weight to the amounts, or else the merge of the window. If that of one service does not fit into
    /// memory, its time is halved.
    async fn add_merge(
        &self,
        services: &[Arc<str>],
        mut query: TreeQuery,
        weight: Option<f64>,
        sums: &mut Sums,
    ) -> Result<(), Fault> {
        let mut ranges = vec![query.select.range];
        while let Some(range) = ranges.pop() {
            query.select.range = range;
            let blocks = self.blocks_of(services);
            let half = (range.to_nanos - range.from_nanos) / 2;
            let can_halve = services.len() == 1 && half >= MIN_MERGE_NANOS;
            let (profiles, tables) = match self.scanner.profiles_by_service(blocks, &query).await {
                Err(fault) if fault.id == FaultId::MergeTooLarge && can_halve => {
                    ranges.push(TimeRange { to_nanos: range.from_nanos + half, ..range });
                    ranges.push(TimeRange { from_nanos: range.from_nanos + half + 1, ..range });
                    continue;
                }
                gathered => gathered?,
            };
            let profiles = complete(profiles)?;
            let mut all = std::mem::take(sums);
            let add = move || {
                for (service, profile) in profiles {
                    match (all.get_mut(&*service), weight) {
                        (Some(sums), Some(weight)) => sums.add_amounts(&service, weight, &profile, &tables),
                        (Some(sums), None) => sums.add_window(&service, &profile, &tables),
                        (None, _) => {}
                    }
                }
                all
            };
            *sums = blocking(add).await?;
        }
        Ok(())
    }
}

fn complete<T>(answer: Answer<T>) -> Result<T, Fault> {
    match &answer.completeness {
        missing if missing.is_complete() => Ok(answer.value),
        missing if *missing == Missing::Block.into() => Err(Fault::corrupt("a block of the window is damaged")),
        missing => Err(Fault::unavailable(format!("cannot read {missing}"))),
    }
}

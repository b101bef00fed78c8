//! Opens the summaries of an index for a query, and finds the profiles that they do not have.

use std::sync::Arc;

use async_trait::async_trait;
use flamestore_block::{BlockCache, Hidden, Shard};
use flamestore_contract::{
    AmountDecoder, Answer, CodeDecoder, DeletedProfiles, FoundSummary, HourDecoder, LoadDecoder, Reader, SummaryFiles,
    TotalDecoder, TreeDecoder,
};
use flamestore_flamegraph::minutes::StepValues;
use flamestore_flamegraph::summary::{
    CodeTable, CodeValues, LibraryFilter, NeedsLabels, Section, SectionScope, SummaryFile, TreeRows,
};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, ProfileType, Reads, Select, TenantId, TimeRange, TreeQuery};
use flamestore_objstore::{Account, Bucket};
use flamestore_stacks::native::UsedTables;

use crate::info::{ListedSummary, SummaryInfo};
use crate::part::Part;
use crate::read::{SummaryReader, join_sections};

/// The functions that summaries need from the process that reads them.
#[async_trait]
pub trait SummaryHost: Send + Sync {
    /// Returns whether the names that came from these lookup tables are still valid.
    async fn has_current_names(&self, used: &UsedTables) -> bool;
    /// Counts an object that is damaged or missing.
    fn unreadable(&self, fault: &Fault);
}

/// The summaries of a tenant, for one query or one job.
pub struct SummaryStore {
    pub tenant: TenantId,
    pub bucket: Bucket,
    pub cache: Arc<BlockCache>,
    pub host: Arc<dyn SummaryHost>,
}

#[derive(Clone)]
pub(crate) struct StoredSummary {
    tenant: TenantId,
    pub(crate) info: Arc<SummaryInfo>,
    /// Only the parts for these services are read.
    services: Shard,
    bucket: Bucket,
    account: Arc<Account>,
    cache: Arc<BlockCache>,
    host: Arc<dyn SummaryHost>,
}

impl SummaryStore {
    /// Implements [`Reader::summaries`]. `unlisted` reads the profiles that the index of `listed` does not know.
    pub async fn find(
        &self,
        mut listed: Vec<ListedSummary>,
        unlisted: &dyn Reader,
        select: Option<&Select>,
    ) -> Result<Answer<Vec<FoundSummary>>, Fault> {
        let mut late = Vec::new();
        let mut rest = Answer::whole(());
        if let Some((select, range)) = select.zip(listed.iter().map(|it| it.info.inputs()).reduce(TimeRange::span)) {
            let select = Select { range, ..select.clone() };
            let group_by = Some(vec![SERVICE_NAME.to_owned()]);
            late = rest.add(
                unlisted
                    .points(&self.tenant, &TreeQuery { group_by, uncached: true, ..TreeQuery::whole(select) })
                    .await?,
            );
        }
        for series in late {
            let times = series.points.iter().map(|point| point.time_nanos);
            let Some((from_nanos, to_nanos)) = times.clone().min().zip(times.max()) else { continue };
            for ListedSummary { info, .. } in &mut listed {
                if info.inputs().overlaps(TimeRange { from_nanos, to_nanos }) {
                    info.mark_changed(series.labels.get(SERVICE_NAME).unwrap_or_default());
                }
            }
        }
        let found = |ListedSummary { info, hidden, evicted_until_nanos }| FoundSummary {
            id: info.ulid.0,
            window: info.window(),
            inputs: info.inputs(),
            bucket_nanos: info.period.bucket_nanos(),
            changed: (!info.is_outdated).then(|| info.changed.clone()),
            is_old_version: !info.has_current_version(),
            has_file_names: info.version > 1,
            is_detailed: info.is_detailed,
            deleted: hidden.into_iter().map(|Hidden { selector, range }| DeletedProfiles { selector, range }).collect(),
            evicted_until_nanos,
            backfilled: info.backfilled.clone(),
            files: (!info.is_empty).then(|| Arc::new(self.stored_summary(info, Shard::default())) as _),
        };
        Ok(rest.map(|()| listed.into_iter().map(found).collect()))
    }

    /// Returns the sorted parts of a summary. One that is not divided has none.
    pub async fn parts(&self, info: &SummaryInfo) -> Result<Arc<[Part]>, Fault> {
        SummaryReader::parts(&self.bucket, &self.tenant, info, &self.cache).await
    }

    /// Returns a whole summary, or each part of a divided one that may have services of a range.
    pub(crate) async fn stored_parts(&self, info: &SummaryInfo, services: &Shard) -> Result<Vec<StoredSummary>, Fault> {
        let summary = self.stored_summary(info.clone(), Shard::default());
        if !info.is_divided() {
            return Ok(vec![summary]);
        }
        let parts = summary.reported(self.parts(info).await)?;
        let needed = parts.iter().filter(|part| part.may_have(services));
        Ok(needed.map(|part| StoredSummary { services: part.range.clone(), ..summary.clone() }).collect())
    }

    pub(crate) fn stored_summary(&self, info: SummaryInfo, services: Shard) -> StoredSummary {
        let tenant = self.tenant.clone();
        let account = self.bucket.open_account();
        let bucket = self.bucket.on(account.clone());
        let cache = self.cache.clone();
        let host = self.host.clone();
        StoredSummary { tenant, info: Arc::new(info), services, bucket, account, cache, host }
    }
}

impl StoredSummary {
    async fn readers(&self) -> Result<Vec<SummaryReader>, Fault> {
        Box::pin(SummaryReader::open_range(&self.bucket, &self.tenant, &self.info, &self.services, &self.cache)).await
    }

    /// Opens the only part.
    async fn open(&self) -> Result<SummaryReader, Fault> {
        match <[SummaryReader; 1]>::try_from(self.reported(self.readers().await)?) {
            Ok([reader]) => Ok(reader),
            Err(_) => Err(Fault::internal("the rows of a summary must be read from one of its parts")),
        }
    }

    fn reported<T>(&self, read: Result<T, Fault>) -> Result<T, Fault> {
        read.inspect_err(|fault| self.reporter()(fault))
    }

    /// Returns a function that logs and counts damage.
    fn reporter(&self) -> impl FnOnce(&Fault) + Send + use<> {
        let tenant = self.tenant.clone();
        let host = self.host.clone();
        move |fault: &Fault| {
            if fault.is_data_loss() {
                tracing::warn!(%tenant, %fault, "a summary cannot be read: the samples are read instead");
                host.unreadable(fault);
            }
        }
    }
}

#[async_trait]
impl SummaryFiles for StoredSummary {
    fn part_of(&self, service: &str) -> Arc<dyn SummaryFiles> {
        Arc::new(StoredSummary { services: Shard::only(service), ..self.clone() })
    }

    async fn sections_of(&self, scope: SectionScope, of_type: Option<&ProfileType>) -> Result<Arc<[Section]>, Fault> {
        let readers = self.reported(self.readers().await)?;
        let reads = Vec::from_iter(readers.iter().map(|reader| reader.sections_of(scope, of_type)));
        self.reported(join_sections(reads).await)
    }

    async fn sections_with_some_labels(&self, needs_labels: &NeedsLabels<'_>) -> Result<Arc<[Section]>, Fault> {
        let readers = self.reported(self.readers().await)?;
        let reads = Vec::from_iter(readers.iter().map(|reader| reader.sections_with_some_labels(needs_labels)));
        self.reported(join_sections(reads).await)
    }

    async fn open_ahead(&self, scope: SectionScope, file: SummaryFile) {
        // It is not known yet which parts the query needs.
        if self.info.is_divided() && self.services.is_all() {
            drop(SummaryReader::parts(&self.bucket, &self.tenant, &self.info, &self.cache).await);
            return;
        }
        for reader in self.readers().await.unwrap_or_default() {
            reader.open_ahead(scope, file).await;
        }
    }

    async fn loads(&self, sections: Vec<Section>) -> Result<LoadDecoder, Fault> {
        let encoded = self.reported(self.open().await?.loads(sections).await)?;
        let report = self.reporter();
        Ok(Box::new(move |found| encoded.decode(found).inspect_err(report)))
    }

    async fn cut_loads(
        &self,
        sections: Vec<Section>,
        cuts: Vec<i64>,
        values: StepValues,
    ) -> Result<LoadDecoder, Fault> {
        let encoded = self.reported(self.open().await?.cut_loads(sections, cuts, values).await)?;
        let report = self.reporter();
        Ok(Box::new(move |found| encoded.decode(found).inspect_err(report)))
    }

    async fn trees(&self, trees: Vec<TreeRows>) -> Result<TreeDecoder, Fault> {
        let encoded = self.reported(self.open().await?.trees(trees).await)?;
        let report = self.reporter();
        Ok(Box::new(move |found| encoded.decode(found).inspect_err(report)))
    }

    async fn function_hours(&self, sections: Vec<Section>) -> Result<HourDecoder, Fault> {
        let encoded = self.reported(self.open().await?.function_hours(&sections).await)?;
        let report = self.reporter();
        Ok(Box::new(move |functions| encoded.decode(functions).inspect_err(report)))
    }

    async fn row_groups(&self, scope: SectionScope, table: CodeTable) -> Result<Vec<u64>, Fault> {
        self.reported(self.open().await?.row_groups(scope, table).await)
    }

    async fn code(&self, table: CodeTable, sections: Vec<Section>, values: CodeValues) -> Result<CodeDecoder, Fault> {
        let encoded = self.reported(self.open().await?.code(table, sections, values).await)?;
        let report = self.reporter();
        Ok(Box::new(move |found| encoded.decode(found).inspect_err(report)))
    }

    async fn function_amounts(&self, sections: Vec<Section>) -> Result<AmountDecoder, Fault> {
        let encoded = self.reported(self.open().await?.function_amounts(sections).await)?;
        let report = self.reporter();
        Ok(Box::new(move |found| encoded.decode(found).inspect_err(report)))
    }

    async fn function_totals(&self, sections: Vec<Section>, is_wanted: LibraryFilter) -> Result<TotalDecoder, Fault> {
        let encoded = self.reported(self.open().await?.function_totals(sections).await)?;
        let report = self.reporter();
        Ok(Box::new(move || encoded.decode(is_wanted).inspect_err(report)))
    }

    async fn has_current_names(&self, section: &Section) -> bool {
        self.host.has_current_names(&UsedTables::parse(&section.symbol_tables)).await
    }

    fn reads(&self) -> Reads {
        self.account.reads()
    }
}

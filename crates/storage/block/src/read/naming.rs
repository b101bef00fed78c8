//! Adds the names of native code to the symbols of a dataset, and keeps cached symbols in step with the lookup tables.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use flamestore_model::{BuildId, Fault, Symbolizer};
use flamestore_stacks::native::{AddedNames, UsedTables};
use flamestore_stacks::{Reinterned, Symbols};
use flamestore_tasks::try_blocking;
use futures::future::BoxFuture;

use crate::layout::Table;
use crate::read::cache::{CachedItem, Entry, Key};
use crate::read::{Block, Loading};

/// Access to the lookup tables for one read of a block. Their errors never reach the block.
pub trait Naming: fmt::Debug + Send + Sync {
    /// `None` if the tenant has no tables. This may read the bucket, so it is only called for data with addresses.
    fn symbolizer(&self) -> BoxFuture<'_, Option<&dyn Symbolizer>>;

    /// Interns the symbols again with names. `None` if this is not possible now.
    fn name(&self, stored: Arc<Symbols>) -> BoxFuture<'_, Option<(Reinterned, NameSources)>>;

    /// Is called before the read uses symbols that depend on tables. Fails if there is no memory to merge them.
    fn record(&self, sources: NameSources) -> BoxFuture<'_, Result<(), Fault>>;
}

/// The part that lookup tables have in the symbols of one or more datasets.
#[derive(Debug, Clone, Default)]
pub struct NameSources {
    pub tables: UsedTables,
    pub added: AddedNames,
}

impl From<UsedTables> for NameSources {
    fn from(tables: UsedTables) -> Self {
        NameSources { tables, added: AddedNames::default() }
    }
}

impl Block {
    /// Returns the same block with names for native code.
    #[must_use]
    pub fn named_by(self, naming: Arc<dyn Naming>) -> Self {
        Block { naming: Some(naming), ..self }
    }

    pub(crate) async fn symbolizer(&self) -> Option<&dyn Symbolizer> {
        self.naming.as_ref()?.symbolizer().await
    }

    /// Like [`Block::cached`], for symbols. Loads an entry again if its tables have changed.
    pub(crate) async fn cached_symbols<'a>(
        &'a self,
        datasets: &[usize],
        item: impl Fn(usize) -> CachedItem,
        load: impl FnOnce(Vec<usize>) -> Loading<'a, Entry>,
    ) -> Result<Vec<Entry>, Fault> {
        for dataset in datasets {
            let key = Key { tenant: self.tenant.clone(), block: self.meta.ulid, item: item(*dataset) };
            let Some(tables) = self.cache.tables_of(&key) else { continue };
            let symbolizer = self.symbolizer().await;
            if !tables.is_current(symbolizer) {
                self.cache.forget(&key, &tables);
            }
        }
        let entries = self.cached(datasets, item, load).await?;
        self.record_sources(&entries.iter().filter_map(Entry::sources).collect::<Vec<_>>()).await?;
        Ok(entries)
    }

    /// Tells the query on which tables the symbols of some datasets depend.
    pub(crate) async fn record_sources(&self, each: &[&NameSources]) -> Result<(), Fault> {
        let tables = UsedTables::union(each.iter().map(|one| &one.tables));
        let Some(naming) = self.naming.as_ref().filter(|_| !tables.is_empty()) else { return Ok(()) };
        naming.record(NameSources { tables, added: each.iter().map(|one| one.added).sum() }).await
    }

    /// Returns the build ids of the locations without lines of each dataset. This reads only two columns.
    pub(crate) async fn load_builds(&self, datasets: &[usize]) -> Result<Vec<BTreeSet<BuildId>>, Fault> {
        let rows: Vec<_> = datasets.iter().map(|dataset| self.rows_of(*dataset).locations.range()).collect();
        let columns = self.columns(Table::Locations, &["function_id", "build_id"], &rows).await?;
        try_blocking(move || {
            let columns = columns.check()?;
            let mut builds = Vec::with_capacity(rows.len());
            for rows in rows.chunks(1) {
                let functions = columns.optional_u32s("function_id", rows)?;
                let build_ids = columns.texts("build_id", rows)?.optional();
                let mut texts = BTreeSet::new();
                for (function, build_id) in functions.iter().zip(&build_ids) {
                    if let (None, Some(build_id)) = (function, build_id) {
                        texts.insert(columns.text(build_id)?);
                    }
                }
                builds.push(texts.into_iter().filter_map(BuildId::of_mapping).collect());
            }
            Ok(builds)
        })
        .await
    }
}

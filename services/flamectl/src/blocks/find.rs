//! Selects the blocks of a command: the named ones, or all live ones.

use clap::Args;
use flamestore_block::meta::meta_key;
use flamestore_block::upload::committed;
use flamestore_block::{Meta, Ulid};
use flamestore_index::{Snapshot, View};
use flamestore_model::time::MILLISECOND_NANOS;
use flamestore_model::{Fault, TenantId, TimeRange};
use futures::{StreamExt, TryStreamExt};

use crate::blocks::row::{Row, State};
use crate::blocks::store::Store;
use crate::failure::{Exit, Failure};
use crate::times;

/// Number of `meta.json` files that are read concurrently.
pub(crate) const MAX_PARALLEL_METAS: usize = 8;

/// Filters for blocks.
#[derive(Debug, Args)]
pub(crate) struct FilterArgs {
    /// Only blocks with profiles at or after this time: `now-1h`, 2026-02-28T10:00:00Z, or seconds or milliseconds since the
    /// epoch.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    from: Option<String>,

    /// Only blocks with profiles at or before this time.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    until: Option<String>,

    /// Only blocks with profiles of this service. Can be repeated.
    #[arg(long = "service", value_name = "NAME")]
    services: Vec<String>,
}

/// The parsed filters.
pub(crate) struct Filter<'a> {
    from_ms: Option<i64>,
    until_ms: Option<i64>,
    services: &'a [String],
}

impl FilterArgs {
    pub(crate) fn read(&self) -> Result<Filter<'_>, Failure> {
        let now = times::now_nanos();
        let read = |text: &Option<String>, option: &str| -> Result<_, Failure> {
            let time = text.as_ref().map(|text| times::parse_time(text, now).map_err(|e| e.at(option)));
            Ok(time.transpose()?.map(|nanos| nanos.div_euclid(MILLISECOND_NANOS)))
        };
        Ok(Filter {
            from_ms: read(&self.from, "--from")?,
            until_ms: read(&self.until, "--until")?,
            services: &self.services,
        })
    }
}

impl Filter<'_> {
    pub(crate) fn range(&self) -> TimeRange {
        TimeRange::from_millis(self.from_ms.unwrap_or(i64::MIN), self.until_ms.unwrap_or(i64::MAX))
    }

    /// Whether a block matches. A block without the necessary metadata does not.
    pub(crate) fn admits(&self, row: &Row) -> bool {
        self.from_ms.is_none_or(|from| row.max_time_ms.is_some_and(|max| max >= from))
            && self.until_ms.is_none_or(|until| row.min_time_ms.is_some_and(|min| min <= until))
            && (self.services.is_empty() || row.services.iter().any(|service| self.services.contains(service)))
    }
}

/// A block with its entry in the tenant's index.
pub(crate) struct Found {
    pub(crate) tenant: TenantId,
    pub(crate) meta: Meta,
    pub(crate) row: Row,
}

/// Parses block ids from the command line.
pub(crate) fn ids(texts: &[String]) -> Result<Vec<Ulid>, Failure> {
    let read = |text: &String| {
        Ulid::parse(text).ok_or_else(|| {
            Failure::usage(format!(
                "{text:?} is no id of a block: use an id of 26 characters from flamectl blocks list"
            ))
        })
    };
    texts.iter().map(read).collect()
}

pub(crate) fn view(store: &Store, tenant: &TenantId) -> Result<View, Failure> {
    let index = &store.index(tenant);
    store.wait(async {
        let mut view = index.view(MAX_PARALLEL_METAS).await?;
        // A block whose `meta.json` cannot be read stays brief; `verify` reports it.
        let load = |meta: Meta| async move {
            match if meta.is_brief() { index.read_meta(meta.ulid).await } else { Ok(None) } {
                Err(fault) if !fault.is_data_loss() => Err(fault),
                read => Ok(read.ok().flatten().unwrap_or(meta)),
            }
        };
        let live = futures::stream::iter(std::mem::take(&mut view.live)).map(load);
        view.live = live.buffered(MAX_PARALLEL_METAS).try_collect().await?;
        Ok(view)
    })
}

/// Returns the blocks with these ids, in the same order. Fails if one does not exist.
pub(crate) fn named(store: &Store, ids: &[Ulid]) -> Result<Vec<Found>, Failure> {
    let tenants = store.tenants()?;
    let mut snapshots: Vec<Option<Snapshot>> = tenants.iter().map(|_| None).collect();
    let mut found = Vec::with_capacity(ids.len());
    for id in ids {
        let mut of_anybody = None;
        for (tenant, known) in tenants.iter().zip(&mut snapshots) {
            let Some(meta) = store.wait(now(store, tenant, *id))? else { continue };
            if meta.tenant != tenant.as_str() || meta.ulid != *id {
                let key = meta_key(tenant, *id);
                return Err(Failure::new(Exit::Damaged, format!("{key} has the tenant or the id of another block")));
            }
            let snapshot = match known {
                Some(snapshot) => snapshot,
                // A damaged index may have no entry for the block. `verify` reports the damage.
                None => known.insert(
                    store
                        .wait(store.index(tenant).latest())?
                        .snapshot
                        .unwrap_or_else(|_| Snapshot::empty(tenant.as_str())),
                ),
            };
            of_anybody = Some(Found { tenant: tenant.clone(), row: row(&meta, snapshot), meta });
        }
        found.push(of_anybody.ok_or_else(|| {
            Failure::nothing(format!("there is no block {id}: flamectl blocks list --all shows all blocks"))
        })?);
    }
    Ok(found)
}

fn row(meta: &Meta, snapshot: &Snapshot) -> Row {
    let dead = snapshot.dead.iter().find(|d| d.ulid == meta.ulid);
    let state = match dead {
        Some(_) => State::Dead,
        None if snapshot.is_lost(meta.ulid) => State::Lost,
        None if meta.level > 0 && snapshot.seq > 0 && snapshot.block(meta.ulid).is_none() => State::Orphan,
        None => State::Live,
    };
    Row { why: dead.map(|d| d.why.as_str().to_owned()), ..Row::of(meta, state, snapshot) }
}

/// Returns all live blocks that match the filter.
pub(crate) fn counting(store: &Store, filter: &Filter<'_>) -> Result<Vec<Found>, Failure> {
    let mut found = Vec::new();
    for tenant in store.tenants()? {
        found.extend(counting_of(store, &tenant, filter)?);
    }
    Ok(found)
}

/// Returns the live blocks of a tenant that match the filter.
pub(crate) fn counting_of(store: &Store, tenant: &TenantId, filter: &Filter<'_>) -> Result<Vec<Found>, Failure> {
    let view = view(store, tenant)?;
    let found = view.live.into_iter().map(|meta| {
        let row = Row::of(&meta, State::Live, &view.snapshot);
        Found { tenant: tenant.clone(), meta, row }
    });
    Ok(found.filter(|found| filter.admits(&found.row)).collect())
}

/// Reads the `meta.json` of a block. Returns `None` if the block was deleted.
pub(crate) async fn now(store: &Store, tenant: &TenantId, id: Ulid) -> Result<Option<Meta>, Fault> {
    committed(store.bucket(), &meta_key(tenant, id)).await
}

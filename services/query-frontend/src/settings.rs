//! `settings.v1.SettingsService`: stores settings of user interfaces for a tenant.
//!
//! The settings of a tenant are stored in one document in the bucket, `<tenant>/settings/settings.*`.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_clock::Clock;
use flamestore_limits::{Limits, Overrides};
use flamestore_model::{Fault, Kind, TenantId};
use flamestore_objstore::Bucket;
use flamestore_objstore::document::{Document, EditLocks, WriteLimit, settings_folder};
use flamestore_proto::settings::v1 as wire;
use flamestore_proto::settings::v1::settings_service_server::SettingsService;
use flamestore_rpc::{Tenants, to_status};
use serde::{Deserialize, Serialize};
use tonic::{Request, Response, Status};

/// The service for the settings of all tenants. Cheap to clone.
#[derive(Clone)]
pub struct SettingsRpc(Arc<Store>);

struct Store {
    bucket: Bucket,
    overrides: Arc<Overrides>,
    clock: Arc<dyn Clock>,
    locks: EditLocks,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Stored {
    value: String,
    modified_at_ms: i64,
}

type ByName = BTreeMap<String, Stored>;

impl SettingsRpc {
    pub fn new(bucket: Bucket, overrides: Arc<Overrides>, clock: Arc<dyn Clock>) -> Self {
        SettingsRpc(Arc::new(Store { bucket, overrides, clock, locks: EditLocks::default() }))
    }
}

impl Store {
    fn document<'a>(&'a self, tenant: &'a TenantId) -> Document<'a> {
        Document {
            bucket: &self.bucket,
            locks: &self.locks,
            tenant,
            folder: settings_folder,
            name: "settings",
            what: "the settings",
        }
    }

    async fn read(&self, tenant: &TenantId) -> Result<ByName, Fault> {
        self.document(tenant).read().await
    }

    async fn set(&self, tenant: &TenantId, setting: wire::Setting) -> Result<wire::Setting, Fault> {
        if setting.name.is_empty() {
            return Err(Fault::invalid("the setting has no name"));
        }
        let limits = self.overrides.of(tenant);
        let (max_settings, max_bytes) = (limits.max_settings, limits.max_setting_size_bytes);
        let size = setting.name.len() + setting.value.len();
        if max_bytes > 0 && size as u64 > max_bytes {
            return Err(Fault::invalid(format!(
                "the setting has {size} bytes; limit {max_bytes}: shorten it, or raise limits.max_setting_size_bytes"
            )));
        }
        let change = |all: &mut ByName| {
            match all.get(&setting.name) {
                Some(known) if known.modified_at_ms > setting.modified_at => {
                    return Err(Fault::new(
                        Kind::Conflict,
                        format!("conflicting update of the setting {:?}: read it again before you write", setting.name),
                    ));
                }
                None if max_settings > 0 && all.len() as u64 >= max_settings => {
                    return Err(Fault::invalid(format!(
                        "there are {} settings; limit {max_settings}: delete some first, or raise limits.max_settings",
                        all.len()
                    )));
                }
                _ => {}
            }
            let stored = Stored { value: setting.value.clone(), modified_at_ms: setting.modified_at };
            all.insert(setting.name.clone(), stored);
            Ok(())
        };
        self.document(tenant).edit_within(write_limit(&limits, &*self.clock), change).await?;
        Ok(setting)
    }

    async fn delete(&self, tenant: &TenantId, name: &str) -> Result<(), Fault> {
        if name.is_empty() {
            return Err(Fault::invalid("name is required: the name of the setting to delete"));
        }
        let change = |all: &mut ByName| {
            all.remove(name);
            Ok(())
        };
        self.document(tenant).edit(change).await
    }
}

/// The limit for changes that add or replace an entry of a document. Deletions have none.
pub(crate) fn write_limit(limits: &Limits, clock: &dyn Clock) -> WriteLimit {
    WriteLimit { bytes_per_hour: limits.max_settings_bytes_per_hour, now_ms: clock.now_millis() }
}

/// The single tenant of a request.
pub(crate) fn tenant_of<T>(request: &Request<T>) -> Result<TenantId, Fault> {
    Tenants::of(request.extensions())?.single_or(Kind::Invalid).cloned()
}

#[tonic::async_trait]
impl SettingsService for SettingsRpc {
    async fn get(
        &self,
        request: Request<wire::GetSettingsRequest>,
    ) -> Result<Response<wire::GetSettingsResponse>, Status> {
        let answer = async {
            let all = self.0.read(&tenant_of(&request)?).await?;
            let settings = all.into_iter().map(|(name, stored)| wire::Setting {
                name,
                value: stored.value,
                modified_at: stored.modified_at_ms,
            });
            Ok(Response::new(wire::GetSettingsResponse { settings: settings.collect() }))
        };
        answer.await.map_err(to_status)
    }

    async fn set(
        &self,
        request: Request<wire::SetSettingsRequest>,
    ) -> Result<Response<wire::SetSettingsResponse>, Status> {
        let answer = async {
            let tenant = tenant_of(&request)?;
            let setting = request.into_inner().setting;
            let setting = setting.ok_or_else(|| Fault::invalid("the request has no setting"))?;
            let setting = Some(self.0.set(&tenant, setting).await?);
            Ok(Response::new(wire::SetSettingsResponse { setting }))
        };
        answer.await.map_err(to_status)
    }

    async fn delete(
        &self,
        request: Request<wire::DeleteSettingsRequest>,
    ) -> Result<Response<wire::DeleteSettingsResponse>, Status> {
        let answer = async {
            self.0.delete(&tenant_of(&request)?, &request.get_ref().name).await?;
            Ok(Response::new(wire::DeleteSettingsResponse {}))
        };
        answer.await.map_err(to_status)
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;

    use super::*;

    fn service_with(bucket: &Bucket, limits: Limits) -> SettingsRpc {
        SettingsRpc::new(bucket.clone(), Arc::new(Overrides::new(limits)), ManualClock::at_nanos(0))
    }

    fn setting(name: &str, value: &str, modified_at: i64) -> wire::Setting {
        wire::Setting { name: name.into(), value: value.into(), modified_at }
    }

    #[tokio::test]
    async fn the_newest_write_wins_for_each_tenant() {
        let bucket = Bucket::in_memory();
        let service = service_with(&bucket, Limits::default());
        let (a, b) = (TenantId::parse("a").unwrap(), TenantId::parse("b").unwrap());
        service.0.set(&a, setting("x", "1", 10)).await.unwrap();
        service.0.set(&a, setting("x", "2", 10)).await.unwrap();
        assert_eq!(service.0.set(&a, setting("x", "3", 9)).await.unwrap_err().kind, Kind::Conflict);
        assert_eq!(service.0.set(&a, setting("", "3", 9)).await.unwrap_err().kind, Kind::Invalid);
        let again = service_with(&bucket, Limits::default());
        assert_eq!(again.0.read(&a).await.unwrap()["x"], Stored { value: "2".into(), modified_at_ms: 10 });
        assert!(again.0.read(&b).await.unwrap().is_empty());
        let (one, other) =
            tokio::join!(service.0.set(&a, setting("y", "1", 10)), again.0.set(&a, setting("z", "1", 10)));
        assert!(one.is_ok() && other.is_ok());
        assert_eq!(
            again.0.read(&a).await.unwrap().len(),
            3,
            "a process keeps the settings that another one has written"
        );
        again.0.delete(&a, "y").await.unwrap();
        again.0.delete(&a, "z").await.unwrap();
        again.0.delete(&a, "x").await.unwrap();
        again.0.delete(&a, "x").await.unwrap();
        assert!(again.0.read(&a).await.unwrap().is_empty());
    }

    #[tokio::test]
    async fn settings_beyond_lowered_limits_can_be_read_and_deleted() {
        let (bucket, tenant) = (Bucket::in_memory(), TenantId::parse("a").unwrap());
        let unlimited = Limits { max_settings: 0, max_setting_size_bytes: 0, ..Limits::default() };
        let before = service_with(&bucket, unlimited).0;
        for name in ["x", "y", "z"] {
            before.set(&tenant, setting(name, &"v".repeat(70_000), 1)).await.unwrap();
        }
        let lowered = Limits { max_settings: 1, max_settings_bytes_per_hour: 1, ..Limits::default() };
        let after = service_with(&bucket, lowered).0;
        assert!(after.set(&tenant, setting("new", "v", 1)).await.is_err());
        assert_eq!(after.read(&tenant).await.unwrap(), before.read(&tenant).await.unwrap());
        after.delete(&tenant, "x").await.unwrap();
        assert_eq!(after.read(&tenant).await.unwrap().into_keys().collect::<Vec<_>>(), ["y", "z"]);
    }
}

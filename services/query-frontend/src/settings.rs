//! `settings.v1.SettingsService`: stores settings of user interfaces for a tenant.
//!
//! The settings of a tenant are stored in one document in the bucket, `<tenant>/settings/settings.*`.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_model::{Fault, Kind, TenantId};
use flamestore_objstore::Bucket;
use flamestore_proto::settings::v1 as wire;
use flamestore_proto::settings::v1::settings_service_server::SettingsService;
use flamestore_rpc::{Tenants, to_status};
use flamestore_storage::document::{Document, EditLocks};
use serde::{Deserialize, Serialize};
use tonic::{Request, Response, Status};

/// Maximum number of settings of a tenant.
pub const MAX_SETTINGS: usize = 1_000;
/// Maximum size of a setting, in bytes of its name and value.
pub const MAX_SETTING_BYTES: usize = 64 << 10;

/// The service for the settings of all tenants. Cheap to clone.
#[derive(Clone)]
pub struct SettingsRpc(Arc<Store>);

struct Store {
    bucket: Bucket,
    locks: EditLocks,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Stored {
    value: String,
    modified_at_ms: i64,
}

type ByName = BTreeMap<String, Stored>;

impl SettingsRpc {
    pub fn new(bucket: Bucket) -> Self {
        SettingsRpc(Arc::new(Store { bucket, locks: EditLocks::default() }))
    }
}

impl Store {
    fn document<'a>(&'a self, tenant: &'a TenantId) -> Document<'a> {
        Document { bucket: &self.bucket, locks: &self.locks, tenant, name: "settings", what: "the settings" }
    }

    async fn read(&self, tenant: &TenantId) -> Result<ByName, Fault> {
        self.document(tenant).read().await
    }

    async fn set(&self, tenant: &TenantId, setting: wire::Setting) -> Result<wire::Setting, Fault> {
        if setting.name.is_empty() {
            return Err(Fault::invalid("the setting has no name"));
        }
        if setting.name.len() + setting.value.len() > MAX_SETTING_BYTES {
            return Err(Fault::invalid(format!("the setting is larger than {MAX_SETTING_BYTES} bytes")));
        }
        let change = |all: &mut ByName| {
            match all.get(&setting.name) {
                Some(known) if known.modified_at_ms > setting.modified_at => {
                    return Err(Fault::new(
                        Kind::Conflict,
                        format!("conflicting update of the setting {:?}: read it again before you write", setting.name),
                    ));
                }
                None if all.len() >= MAX_SETTINGS => {
                    return Err(Fault::invalid(format!(
                        "there are {MAX_SETTINGS} settings already: delete some first"
                    )));
                }
                _ => {}
            }
            let stored = Stored { value: setting.value.clone(), modified_at_ms: setting.modified_at };
            all.insert(setting.name.clone(), stored);
            Ok(())
        };
        self.document(tenant).edit(change).await?;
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
    use super::*;

    fn setting(name: &str, value: &str, modified_at: i64) -> wire::Setting {
        wire::Setting { name: name.into(), value: value.into(), modified_at }
    }

    #[tokio::test]
    async fn the_newest_write_wins_for_each_tenant() {
        let bucket = Bucket::in_memory();
        let service = SettingsRpc::new(bucket.clone());
        let (a, b) = (TenantId::parse("a").unwrap(), TenantId::parse("b").unwrap());
        service.0.set(&a, setting("x", "1", 10)).await.unwrap();
        service.0.set(&a, setting("x", "2", 10)).await.unwrap();
        assert_eq!(service.0.set(&a, setting("x", "3", 9)).await.unwrap_err().kind, Kind::Conflict);
        assert_eq!(service.0.set(&a, setting("", "3", 9)).await.unwrap_err().kind, Kind::Invalid);
        let again = SettingsRpc::new(bucket);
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
}

//! Handles `/api/v1/debuginfo/missing`: the binaries whose frames have no names, by cost.

use flamestore_api::Query;
use flamestore_flamegraph::ProfileMerge;
use flamestore_model::{BuildId, Fault, TimeRange};
use flamestore_query::blocking;
use serde::Serialize;

use crate::frontend::{Analyzer, Caller};
use crate::lines::{Sums, clipped};
use crate::select::CheckedSelect;

const MAX_BINARIES: usize = 100;

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MissingNames {
    unit: String,
    total: i64,
    unnamed_self: i64,
    unnamed_total: i64,
    uploads_enabled: bool,
    functions_only: bool,
    binaries: Vec<Binary>,
    omitted_binaries: usize,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Binary {
    #[serde(skip_serializing_if = "Option::is_none")]
    build_id: Option<String>,
    #[serde(skip_serializing_if = "String::is_empty")]
    name: String,
    #[serde(flatten)]
    sums: Sums,
    /// The quality of the stored file.
    #[serde(skip_serializing_if = "Option::is_none")]
    stored: Option<&'static str>,
}

impl Analyzer {
    pub async fn missing_names(
        &self,
        caller: &Caller,
        wanted: &CheckedSelect,
        range: Option<TimeRange>,
    ) -> Result<MissingNames, Fault> {
        let (total, functions_only, unnamed) = {
            // Other queries wait until this one needs no more memory.
            let querier = self.admit(caller).await?;
            let profile = match range {
                Some(range) => querier.read(Query::Profile(wanted.over(range))).await?.profile()?.value,
                None => ProfileMerge::default(),
            };
            blocking(move || (profile.total(), profile.has_functions_only(), profile.unnamed())).await?
        };
        let mut binaries = Vec::new();
        for binary in unnamed.binaries.iter().take(MAX_BINARIES) {
            let build_id = BuildId::parse(&binary.build_id).ok();
            let stored = match &build_id {
                Some(build_id) => self.stored_quality(caller, build_id).await?,
                None => None,
            };
            let build_id = build_id.as_ref().map(BuildId::to_string);
            binaries.push(Binary { build_id, name: clipped(&binary.name), sums: binary.cost.into(), stored });
        }
        Ok(MissingNames {
            unit: wanted.profile_type.sample_unit.clone(),
            total,
            unnamed_self: unnamed.cost.self_value,
            unnamed_total: unnamed.cost.total,
            uploads_enabled: self.context.config.debug_info.enabled,
            functions_only,
            omitted_binaries: unnamed.binaries.len() - binaries.len(),
            binaries,
        })
    }

    /// With several tenants, returns the worst quality, and none if one of them lacks the file.
    async fn stored_quality(&self, caller: &Caller, build_id: &BuildId) -> Result<Option<&'static str>, Fault> {
        let (debuginfo, mut qualities) = (self.context.debuginfo()?, Vec::new());
        for tenant in &caller.tenants {
            qualities.push(debuginfo.state(tenant, build_id).await?.map(|stored| stored.quality));
        }
        Ok(qualities.into_iter().min().flatten().map(|quality| quality.as_str()))
    }
}

//! Handles `/api/v1/debuginfo/missing`: the binaries whose frames have no names, by cost.

use flamestore_model::{BuildId, Fault, TimeRange};
use flamestore_plan::Session;
use flamestore_report::missing_names::{Binary, MissingNames};
use flamestore_tasks::blocking;
use serde::{Deserialize, Serialize};

use crate::lines::{clipped, sums};
use crate::select::CheckedSelect;
use crate::stacktraces::read_profile;

const MAX_BINARIES: usize = 100;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct MissingNamesRequest {
    pub wanted: CheckedSelect,
    pub range: Option<TimeRange>,
}

pub(crate) async fn answer_missing_names(
    session: &Session,
    request: MissingNamesRequest,
) -> Result<MissingNames, Fault> {
    let profile = read_profile(session, &request.wanted, request.range).await?;
    let (total, functions_only, unnamed) =
        blocking(move || (profile.total(), profile.has_functions_only(), profile.unnamed())).await?;
    let binaries = unnamed.binaries.iter().take(MAX_BINARIES).map(|binary| Binary {
        build_id: BuildId::parse(&binary.build_id).ok().map(|id| id.to_string()),
        name: clipped(&binary.name),
        sums: sums(binary.cost),
        stored: None,
    });
    // The query-frontend sets `uploads_enabled`, and `stored` of each binary.
    Ok(MissingNames {
        unit: request.wanted.profile_type.sample_unit,
        total,
        unnamed_self: unnamed.cost.self_value,
        unnamed_total: unnamed.cost.total,
        uploads_enabled: false,
        functions_only,
        binaries: binaries.collect(),
        omitted_binaries: unnamed.binaries.len().saturating_sub(MAX_BINARIES),
    })
}

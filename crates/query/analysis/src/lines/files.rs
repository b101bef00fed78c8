//! Tells whether a source file is one that stored profiles name.

use flamestore_contract::Query;
use flamestore_model::labels::names::PROFILE_TYPE;
use flamestore_model::{Fault, LabelQuery, LabelsWanted, ProfileType, Select, TimeRange, TreeQuery, value_of};
use flamestore_plan::Session;
use flamestore_tasks::blocking;
use serde::{Deserialize, Serialize};

/// It reads all profiles of the tenant, so it suits only a server with a few files.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct NamesFileRequest {
    pub file: String,
}

pub(crate) async fn names_file(session: &Session, NamesFileRequest { file }: NamesFileRequest) -> Result<bool, Fault> {
    let all = Select::everything(TimeRange::ALL);
    let wanted = LabelsWanted::Of(vec![PROFILE_TYPE.to_owned()]);
    for labels in session.labels(LabelQuery { select: all.clone(), wanted }).await? {
        let Some(Ok(profile_type)) = value_of(&labels, PROFILE_TYPE).map(ProfileType::parse) else { continue };
        let of_type = TreeQuery::whole(Select { profile_type: Some(profile_type), ..all.clone() });
        let profile = session.read(Query::Profile(of_type)).await?.profile()?.value;
        let file = file.clone();
        if blocking(move || profile.names_file(&file)).await? {
            return Ok(true);
        }
    }
    Ok(false)
}

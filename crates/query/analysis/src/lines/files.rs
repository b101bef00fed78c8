//! Tells whether a source file is one that stored profiles name.

use flamestore_contract::Query;
use flamestore_model::{Fault, Select, TimeRange, TreeQuery};
use flamestore_tasks::blocking;
use serde::{Deserialize, Serialize};

use crate::session::Session;

/// It reads all profiles of the tenant, so it suits only a server with a few files.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct NamesFileRequest {
    pub file: String,
}

impl Session {
    pub(crate) async fn names_file(&self, NamesFileRequest { file }: NamesFileRequest) -> Result<bool, Fault> {
        let all = TreeQuery::whole(Select::everything(TimeRange::ALL));
        let profile = self.read(Query::Profile(all)).await?.profile()?.value;
        blocking(move || profile.names_file(&file)).await
    }
}

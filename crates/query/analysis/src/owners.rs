//! Tells own code from libraries by source files. Trees have only names, which often do not tell.

use std::collections::BTreeMap;

use flamestore_contract::Query;
use flamestore_model::frame::{CodeKind, OwnCode, function_of};
use flamestore_model::{Fault, Kind, TreeQuery};
use flamestore_tasks::blocking;

use crate::session::Session;

impl Session {
    /// Returns for the functions with a source file whether they are own code. Functions can share a name, such as `<lambda>`.
    /// It is own code only if all of them are.
    pub(crate) async fn owners(&self, query: TreeQuery, service: &str) -> Result<BTreeMap<String, bool>, Fault> {
        let Some(answer) = unless_refused("source files", self.read(Query::Profile(query)).await.map(Some))? else {
            return Ok(BTreeMap::new());
        };
        let profile = answer.profile()?.value;
        let prefixes = self.limits.own_code.clone();
        let service = service.to_owned();
        blocking(move || {
            let own = OwnCode { prefixes: &prefixes, service: &service };
            let mut frames = Vec::new();
            let totals = profile.own_totals(|frame| {
                let origin = frame.origin(own);
                frames.push((function_of(frame.name).into_owned(), !frame.file.is_empty(), origin.clone()));
                origin
            });
            let foreign = own.foreign(&totals);
            let mut owners = BTreeMap::new();
            for (name, has_file, origin) in frames {
                let is_foreign = foreign.contains(&*origin.library);
                if is_foreign || (has_file && origin.kind != CodeKind::Unknown) {
                    *owners.entry(name).or_insert(true) &= origin.kind == CodeKind::Own && !is_foreign;
                }
            }
            owners
        })
        .await
    }
}

/// A verdict stands without a detail whose read exceeds a limit. Other faults may be temporary, so they fail the request.
pub(crate) fn unless_refused<T: Default>(detail: &str, result: Result<T, Fault>) -> Result<T, Fault> {
    result.or_else(|fault| {
        if fault.kind != Kind::Invalid {
            return Err(fault);
        }
        tracing::warn!(%fault, "cannot read the {detail} for a verdict");
        Ok(T::default())
    })
}

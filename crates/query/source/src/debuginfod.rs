//! Reads source files from debuginfod, which finds them by the build id of a binary.

use std::sync::Arc;

use flamestore_model::BuildId;

use crate::answer::{Absence, AbsenceReason, SourceText, Wanted};
use crate::cache::SourceCache;
use crate::host::Server;
use crate::paths::normalised;
use crate::repository::encoded;
use crate::text::Content;

/// Asks the servers in their order.
pub(crate) async fn source(
    servers: &[Arc<Server>],
    cache: &SourceCache,
    build_id: &BuildId,
    wanted: &Wanted,
) -> Result<SourceText, Absence> {
    let file = &wanted.file;
    let Some(path) = normalised(file).filter(|path| file.starts_with('/') && !path.is_empty()) else {
        return Err(
            AbsenceReason::InvalidPath.because(format!("debuginfod needs an absolute path, and {file} is none"))
        );
    };
    let route = format!("/buildid/{build_id}/source/{}", encoded(&path));
    let content = cache.get(format!("debuginfod {route}"), download(servers, &route)).await?;
    let text = content.text(&path, &format!("/{path} from debuginfod"), wanted.line)?;
    Ok(SourceText { path: format!("/{path}"), repository: None, commit: None, url: None, text })
}

/// A missing file is a failure, so that it is not cached for long: the server may not have scanned the binary yet.
async fn download(servers: &[Arc<Server>], route: &str) -> Result<Content, Absence> {
    let mut absence = AbsenceReason::NotFound.because("debuginfod does not have the file for this build id");
    for server in servers {
        match server.file(route, "*/*").await {
            // A bucket answers 403 for an absent key unless the client may list it.
            Ok(Content::Missing) | Err(Absence { reason: AbsenceReason::Denied, .. }) => {}
            Ok(content) => return Ok(content),
            Err(failure) => absence = failure,
        }
    }
    Err(absence)
}

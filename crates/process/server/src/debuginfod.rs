//! The HTTP client for debuginfod servers.

use std::fmt;
use std::sync::Arc;

use flamestore_config::sections::{DebugInfoSection, Secret};
use flamestore_debuginfo::{Artifact, DebugFileServer, Download, IncomingFile, ServerAnswer};
use flamestore_model::{BuildId, Fault, Kind};
use futures::StreamExt;
use futures::future::BoxFuture;
use reqwest::Response;

use crate::outbound::{Destination, Outbound, failed};

/// The header with the path of the file on the server.
const FILE_HEADER: &str = "x-debuginfod-file";

pub(crate) struct Debuginfod(Destination);

impl Debuginfod {
    /// Returns the configured servers. The variable `DEBUGINFOD_URLS` is not read: distributions set it to public servers,
    /// which would then learn the build ids of private programs.
    pub(crate) fn all(config: &DebugInfoSection, outbound: &Outbound) -> Result<Vec<Arc<dyn DebugFileServer>>, Fault> {
        let server = |url: &Secret| match outbound.destination(url.expose(), None, config.upload_timeout) {
            Ok(destination) => Ok(Arc::new(Debuginfod(destination)) as Arc<dyn DebugFileServer>),
            Err(fault) => Err(Fault::invalid(format!("symbolizer.debuginfod_url: {fault}"))),
        };
        config.debuginfod_urls.iter().map(server).collect()
    }
}

impl fmt::Display for Debuginfod {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl DebugFileServer for Debuginfod {
    fn fetch<'a>(&'a self, build_id: &'a BuildId, artifact: Artifact) -> BoxFuture<'a, ServerAnswer> {
        let name = match artifact {
            Artifact::Debuginfo => "debuginfo",
            Artifact::Executable => "executable",
        };
        Box::pin(async move {
            let response = match self.0.get(&format!("/buildid/{build_id}/{name}"), &[]).await {
                Ok(response) => response,
                Err(fault) if fault.kind == Kind::Unavailable => return ServerAnswer::Down(fault),
                Err(fault) => return ServerAnswer::Failed(fault),
            };
            let status = response.status();
            let fault = || Fault::unavailable(format!("the server answers {status}"));
            match status.as_u16() {
                200 => ServerAnswer::Found(download(response)),
                // A bucket answers 403 for an absent key unless the client may list it.
                403 | 404 | 410 => ServerAnswer::Missing,
                429 | 502..=504 => ServerAnswer::Down(fault()),
                _ => ServerAnswer::Failed(fault()),
            }
        })
    }
}

fn download(response: Response) -> Download {
    let path = response.headers().get(FILE_HEADER).and_then(|path| path.to_str().ok());
    let name = path.and_then(|path| path.rsplit('/').next()).unwrap_or_default().to_owned();
    let declared_bytes = response.content_length();
    let chunks = futures::stream::try_unfold(response, |mut response| async move {
        let chunk = response.chunk().await.map_err(failed)?;
        Ok::<_, Fault>(chunk.map(|chunk| (chunk, response)))
    });
    Download { name, file: IncomingFile { declared_bytes, chunks: chunks.boxed() } }
}

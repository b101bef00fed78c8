//! The HTTP client for debuginfod servers.

use std::fmt;
use std::sync::Arc;

use flamestore_config::config::{DebugInfoSection, Secret};
use flamestore_debuginfo::{DebugFileServer, Download, IncomingFile};
use flamestore_model::{BuildId, Fault};
use futures::StreamExt;
use futures::future::BoxFuture;
use reqwest::{Response, StatusCode};

use crate::outbound::{Destination, reason};

/// The header with the path of the file on the server.
const FILE_HEADER: &str = "x-debuginfod-file";

pub(crate) struct Debuginfod(Destination);

impl Debuginfod {
    /// Returns the configured servers. The variable `DEBUGINFOD_URLS` is not read: distributions set it to public servers,
    /// which would then learn the build ids of private programs.
    pub(crate) fn all(config: &DebugInfoSection) -> Result<Vec<Arc<dyn DebugFileServer>>, Fault> {
        let server = |url: &Secret| match Destination::new(url.expose(), None, config.upload_timeout) {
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
    fn fetch<'a>(&'a self, build_id: &'a BuildId) -> BoxFuture<'a, Result<Option<Download>, Fault>> {
        Box::pin(async move {
            let response = self.0.get(&format!("/buildid/{build_id}/debuginfo")).send().await.map_err(failed)?;
            match response.status() {
                StatusCode::OK => Ok(Some(download(response))),
                StatusCode::NOT_FOUND => Ok(None),
                status => Err(Fault::unavailable(format!("the server answers {status}"))),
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

fn failed(error: reqwest::Error) -> Fault {
    Fault::unavailable(reason(error))
}

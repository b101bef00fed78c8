//! Writes the merged stacks of a selection as a pprof, as collapsed stacks, or as a call graph.

use std::io;

use axum::body::{Body, Bytes};
use axum::response::{IntoResponse, Response};
use flamestore_analysis::Caller;
use flamestore_analysis::export::{ExportRequest, exported_profile, exported_tree};
use flamestore_flamegraph::collapsed::Lines;
use flamestore_flamegraph::dot::DEFAULT_NODES;
use flamestore_flamegraph::{PprofMeta, ProfileMerge};
use flamestore_model::Fault;
use flamestore_rpc::ResponseMemory;
use flamestore_tasks::blocking;
use futures::stream;
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use serde::Deserialize;

use crate::frontend::Frontend;
use crate::partial;
use crate::render::pprof;

/// Approximate size of a chunk of a body.
pub(super) const CHUNK_BYTES: usize = 64 << 10;
const TEXT: &str = "text/plain; charset=utf-8";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum StackFormat {
    Dot,
    Pprof,
    Collapsed,
}

pub(crate) struct StackFile {
    pub(crate) response: Response,
    /// No sample matches.
    pub(crate) is_empty: bool,
}

impl Frontend {
    pub(crate) async fn stack_file(
        &self,
        caller: &Caller,
        request: ExportRequest,
        format: StackFormat,
    ) -> Result<StackFile, Fault> {
        match format {
            StackFormat::Dot => self.dot_file(caller, request).await,
            StackFormat::Pprof => self.pprof_file(caller, request).await,
            StackFormat::Collapsed => self.collapsed_file(caller, request).await,
        }
    }

    async fn dot_file(&self, caller: &Caller, mut request: ExportRequest) -> Result<StackFile, Fault> {
        // The limit is that of the drawing, which chooses its nodes from more stacks.
        let nodes = match request.merge.max_nodes.take() {
            None => DEFAULT_NODES,
            asked => caller.limits.max_nodes(asked)?,
        };
        let (profile, meta, _memory) = self.profile_of_file(caller, request).await?;
        let text = blocking(move || profile.dot(&meta, nodes)).await?;
        Ok(StackFile { is_empty: text.is_empty(), response: ([(CONTENT_TYPE, TEXT)], text).into_response() })
    }

    async fn pprof_file(&self, caller: &Caller, request: ExportRequest) -> Result<StackFile, Fault> {
        let (profile, meta, memory) = self.profile_of_file(caller, request).await?;
        let is_empty = profile.is_empty();
        let mut file = pprof::File::new(profile.into_chunks(meta));
        let name = "attachment; filename=\"profile.pb.gz\"";
        let headers = [(CONTENT_TYPE, "application/octet-stream"), (CONTENT_DISPOSITION, name)];
        let body = streamed(memory, move || file.next_chunk().transpose());
        Ok(StackFile { response: (headers, body).into_response(), is_empty })
    }

    async fn profile_of_file(
        &self,
        caller: &Caller,
        request: ExportRequest,
    ) -> Result<(ProfileMerge, PprofMeta, ResponseMemory), Fault> {
        let (profile, meta, memory) = self
            .compute(caller, async |session| {
                let (profile, meta) = exported_profile(session, request).await?;
                let memory = self.context.responses.hold(&caller.limits.tenants(), profile.bytes())?;
                Ok((profile, meta, memory))
            })
            .await?;
        Ok((profile, PprofMeta { comment: partial::mark_of_file(caller), ..meta }, memory))
    }

    async fn collapsed_file(&self, caller: &Caller, request: ExportRequest) -> Result<StackFile, Fault> {
        let (is_empty, mut lines, memory) = self
            .compute(caller, async |session| {
                let tree = exported_tree(session, request).await?;
                let memory = self.context.responses.hold(&caller.limits.tenants(), tree.bytes())?;
                blocking(move || (tree.total() == 0, Lines::of(tree), memory)).await
            })
            .await?;
        if let Some(mark) = partial::mark_of_file(caller) {
            lines = lines.below(&format!("[{mark}]"));
        }
        let next_chunk = move || {
            let mut chunk = lines.next()?;
            while chunk.len() < CHUNK_BYTES
                && let Some(line) = lines.next()
            {
                chunk.push_str(&line);
            }
            Some(Ok(chunk.into()))
        };
        Ok(StackFile { response: ([(CONTENT_TYPE, TEXT)], streamed(memory, next_chunk)).into_response(), is_empty })
    }
}

/// Encodes each chunk after the previous one was sent. `memory` counts their source until the body ends.
fn streamed(
    memory: ResponseMemory,
    mut next_chunk: impl FnMut() -> Option<io::Result<Bytes>> + Send + 'static,
) -> Body {
    Body::from_stream(stream::iter(std::iter::from_fn(move || {
        let _counted = &memory;
        next_chunk()
    })))
}

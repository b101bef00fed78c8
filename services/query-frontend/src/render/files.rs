//! Answers a query in the formats other than JSON.

use std::io;
use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::response::{IntoResponse, Response};
use flamestore_analysis::Caller;
use flamestore_analysis::stacktraces::{MergeAnswer, MergeForm, MergeRequest};
use flamestore_flamegraph::collapsed::Lines;
use flamestore_model::Fault;
use flamestore_rpc::ResponseMemory;
use flamestore_tasks::blocking;
use futures::stream;
use http::header::{CONTENT_DISPOSITION, CONTENT_SECURITY_POLICY, CONTENT_TYPE};

use crate::frontend::Frontend;
use crate::render::{Selection, page, pprof};
use crate::text_query::single_selection;

/// Approximate size of a chunk of a body.
pub(super) const CHUNK_BYTES: usize = 64 << 10;
const TEXT: &str = "text/plain; charset=utf-8";

/// A value of the parameter `format`, other than JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FileFormat {
    Dot,
    Pprof,
    Collapsed,
    Html,
    Arrow,
}

impl FileFormat {
    /// Reads a value in lower case. Returns `None` for JSON.
    pub(crate) fn parse(word: Option<&str>) -> Result<Option<FileFormat>, Fault> {
        Ok(Some(match word {
            None | Some("json" | "flamebearer" | "flamegraph") => return Ok(None),
            Some("dot") => FileFormat::Dot,
            Some("pprof") => FileFormat::Pprof,
            Some("collapsed" | "folded") => FileFormat::Collapsed,
            Some("html") => FileFormat::Html,
            Some("arrow") => FileFormat::Arrow,
            Some(other) => {
                return Err(Fault::invalid(format!(
                    "unknown format {other:?}: use json, dot, pprof, collapsed, html or arrow"
                )));
            }
        }))
    }
}

impl Frontend {
    /// Answers a query that is no comparison. DOT and collapsed stacks are empty if no profile matches.
    pub(crate) async fn render_file(
        self: &Arc<Self>,
        caller: &Caller,
        selection: &Selection,
        format: FileFormat,
    ) -> Result<Response, Fault> {
        let merge = single_selection(caller, selection, MergeForm::Flamegraph).await?;
        match format {
            FileFormat::Dot => {
                let merge = MergeRequest { form: MergeForm::Dot, ..merge };
                let MergeAnswer::Dot(text) = caller.run(merge).await? else {
                    return Err(Fault::internal("the merge has another format than the requested DOT"));
                };
                Ok(([(CONTENT_TYPE, TEXT)], text.unwrap_or_default()).into_response())
            }
            FileFormat::Pprof => {
                let file = "attachment; filename=\"profile.pb.gz\"";
                let headers = [(CONTENT_TYPE, "application/octet-stream"), (CONTENT_DISPOSITION, file)];
                let (profile, meta, memory) = self
                    .compute(caller, async |session| {
                        let (profile, meta) = session.whole_profile(&merge).await?;
                        let memory = self.context.responses.hold(&caller.limits.tenants(), profile.bytes())?;
                        Ok((profile, meta, memory))
                    })
                    .await?;
                let mut file = pprof::File::new(profile.into_chunks(meta));
                Ok((headers, streamed(memory, move || file.next_chunk().transpose())).into_response())
            }
            FileFormat::Arrow => {
                let file = "attachment; filename=\"samples.arrows\"";
                let headers = [(CONTENT_TYPE, "application/vnd.apache.arrow.stream"), (CONTENT_DISPOSITION, file)];
                Ok((headers, self.export_samples(caller, merge).await?).into_response())
            }
            FileFormat::Collapsed => {
                let (mut lines, memory) = self
                    .compute(caller, async |session| {
                        let tree = session.whole_tree(&merge).await?;
                        let memory = self.context.responses.hold(&caller.limits.tenants(), tree.bytes())?;
                        blocking(move || (Lines::of(tree), memory)).await
                    })
                    .await?;
                let next_chunk = move || {
                    let mut chunk = lines.next()?;
                    while chunk.len() < CHUNK_BYTES
                        && let Some(line) = lines.next()
                    {
                        chunk.push_str(&line);
                    }
                    Some(Ok(chunk.into()))
                };
                Ok(([(CONTENT_TYPE, TEXT)], streamed(memory, next_chunk)).into_response())
            }
            FileFormat::Html => {
                let (title, profile_type) = (selection.query.clone(), merge.wanted.profile_type.clone());
                let MergeAnswer::Flamegraph(graph) = caller.run(merge).await? else {
                    return Err(Fault::internal("the merge has another format than the requested flame graph"));
                };
                let text = blocking(move || page::of(&graph, &title, &profile_type)).await?;
                let headers = [(CONTENT_TYPE, "text/html; charset=utf-8"), (CONTENT_SECURITY_POLICY, page::POLICY)];
                Ok((headers, text).into_response())
            }
        }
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

//! Answers a query in the formats other than JSON.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use flamestore_flamegraph::Tree;
use flamestore_flamegraph::collapsed::Lines;
use flamestore_model::Fault;
use flamestore_query::blocking;
use futures::stream;
use http::header::{CONTENT_DISPOSITION, CONTENT_SECURITY_POLICY, CONTENT_TYPE};

use crate::frontend::Frontend;
use crate::render::{Selection, page};
use flamestore_analysis::export::CHUNK_BYTES;
use flamestore_analysis::frontend::Caller;
use flamestore_analysis::range;
use flamestore_analysis::stacktraces::{MergeAnswer, MergeForm, MergeRequest};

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
        let merge = self.single_selection(caller, selection, MergeForm::Flamegraph).await?;
        match format {
            FileFormat::Dot => {
                let merge = MergeRequest { form: MergeForm::Dot, ..merge };
                let MergeAnswer::Dot(text) = self.select_merge_stacktraces(caller, merge).await? else {
                    return Err(Fault::internal("the merge has another format than the requested DOT"));
                };
                Ok(([(CONTENT_TYPE, TEXT)], text.unwrap_or_default()).into_response())
            }
            FileFormat::Pprof => {
                let file = "attachment; filename=\"profile.pb.gz\"";
                let headers = [(CONTENT_TYPE, "application/octet-stream"), (CONTENT_DISPOSITION, file)];
                let merge = MergeRequest { form: MergeForm::Pprof, ..merge };
                Ok((headers, self.export(caller, merge).await?).into_response())
            }
            FileFormat::Arrow => {
                let file = "attachment; filename=\"samples.arrows\"";
                let headers = [(CONTENT_TYPE, "application/vnd.apache.arrow.stream"), (CONTENT_DISPOSITION, file)];
                Ok((headers, self.export_samples(caller, merge).await?).into_response())
            }
            FileFormat::Collapsed => {
                let tree = self.whole_tree(caller, &merge).await?;
                let mut lines = blocking(move || Lines::of(tree)).await?;
                let chunks = std::iter::from_fn(move || {
                    let mut chunk = lines.next()?;
                    while chunk.len() < CHUNK_BYTES
                        && let Some(line) = lines.next()
                    {
                        chunk.push_str(&line);
                    }
                    Some(Ok::<_, Infallible>(chunk))
                });
                Ok(([(CONTENT_TYPE, TEXT)], Body::from_stream(stream::iter(chunks))).into_response())
            }
            FileFormat::Html => {
                let (title, profile_type) = (selection.query.clone(), merge.wanted.profile_type.clone());
                let MergeAnswer::Flamegraph(graph) = self.select_merge_stacktraces(caller, merge).await? else {
                    return Err(Fault::internal("the merge has another format than the requested flame graph"));
                };
                let text = blocking(move || page::of(&graph, &title, &profile_type)).await?;
                let headers = [(CONTENT_TYPE, "text/html; charset=utf-8"), (CONTENT_SECURITY_POLICY, page::POLICY)];
                Ok((headers, text).into_response())
            }
        }
    }

    /// Merges the stacks of a request. Like a pprof, they are truncated only if the request has a limit.
    async fn whole_tree(&self, caller: &Caller, merge: &MergeRequest) -> Result<Tree, Fault> {
        let limits = self.limits(caller);
        let max_nodes = match merge.max_nodes {
            None | Some(0) if !limits.max_flamegraph_nodes_on_select_merge_profile => 0,
            asked => range::max_nodes(asked, &limits)?,
        };
        let mut tree = self.tree(caller, &merge.wanted, merge.range(&limits, self.now_ms())?).await?;
        blocking(move || {
            tree.truncate(max_nodes);
            tree
        })
        .await
    }
}

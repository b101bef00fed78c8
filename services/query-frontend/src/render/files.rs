//! Answers a query in the formats other than JSON.

use std::sync::Arc;

use axum::response::{IntoResponse, Response};
use flamestore_analysis::Caller;
use flamestore_analysis::export::ExportRequest;
use flamestore_analysis::stacktraces::{MergeAnswer, MergeForm};
use flamestore_model::Fault;
use flamestore_tasks::blocking;
use http::header::{CONTENT_DISPOSITION, CONTENT_SECURITY_POLICY, CONTENT_TYPE};

use crate::frontend::Frontend;
use crate::partial;
use crate::render::{Selection, StackFormat, page};
use crate::text_query::single_selection;

/// A value of the parameter `format`, other than JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FileFormat {
    Stacks(StackFormat),
    Html,
    Arrow,
}

impl FileFormat {
    /// Reads a value in lower case. Returns `None` for JSON.
    pub(crate) fn parse(word: Option<&str>) -> Result<Option<FileFormat>, Fault> {
        Ok(Some(match word {
            None | Some("json" | "flamebearer" | "flamegraph") => return Ok(None),
            Some("dot") => FileFormat::Stacks(StackFormat::Dot),
            Some("pprof") => FileFormat::Stacks(StackFormat::Pprof),
            Some("collapsed" | "folded") => FileFormat::Stacks(StackFormat::Collapsed),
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
            FileFormat::Stacks(format) => {
                let request = ExportRequest { merge, is_weighted: false };
                Ok(self.stack_file(caller, request, format).await?.response)
            }
            FileFormat::Arrow => {
                let file = "attachment; filename=\"samples.arrows\"";
                let headers = [(CONTENT_TYPE, "application/vnd.apache.arrow.stream"), (CONTENT_DISPOSITION, file)];
                Ok((headers, self.export_samples(caller, merge).await?).into_response())
            }
            FileFormat::Html => {
                let profile_type = merge.wanted.profile_type.clone();
                let MergeAnswer::Flamegraph(graph) = caller.run(merge).await? else {
                    return Err(Fault::internal("the merge has another format than the requested flame graph"));
                };
                let title = match partial::mark(caller, graph.total == 0)? {
                    Some(mark) => format!("[{mark}] {}", selection.query),
                    None => selection.query.clone(),
                };
                let text = blocking(move || page::of(&graph, &title, &profile_type)).await?;
                let headers = [(CONTENT_TYPE, "text/html; charset=utf-8"), (CONTENT_SECURITY_POLICY, page::POLICY)];
                Ok((headers, text).into_response())
            }
        }
    }
}

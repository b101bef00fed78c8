//! The routes about repositories: `/api/v1/source` and `/api/v1/commits`.

use std::sync::Arc;

use axum::extract::{RawQuery, State};
use axum::response::Response;
use flamestore_analysis::lines::NamesFileRequest;
use flamestore_model::Fault;
use flamestore_report::commits::CommitReport;
use flamestore_report::regressions::QueryWindow;
use flamestore_source::{AbsenceReason, SourceAnswer, Wanted};

use super::{FromCaller, Parameters, json, refused};
use crate::frontend::Frontend;

/// The default limit of the value of a label. Parameters end up in keys of the cache and in messages.
const MAX_NAME_BYTES: usize = 2048;

pub(super) async fn source(
    State(frontend): State<Arc<Frontend>>,
    FromCaller(caller): FromCaller,
    RawQuery(query): RawQuery,
) -> Response {
    let answer = async {
        let wanted = wanted(query)?;
        // The folder of `flamectl open` is wherever it was started, and may hold secrets.
        if frontend.context.config.server.attached
            && !caller.run(NamesFileRequest { file: wanted.file.clone() }).await?
        {
            return json(&SourceAnswer::Absent(
                AbsenceReason::NotFound.because("no profile that flamectl has opened names this file"),
            ));
        }
        let tenants: Vec<_> = caller.limits.tenants().iter().map(|id| frontend.context.overrides.of(id)).collect();
        json(&frontend.sources.find(&tenants, &wanted).await)
    };
    answer.await.unwrap_or_else(refused)
}

fn wanted(query: Option<String>) -> Result<Wanted, Fault> {
    let known = ["file", "function", "line", "repository", "gitRef", "rootPath", "buildId"];
    let parameters = Parameters::read(query, &known)?;
    let text = |name: &str| match parameters.get(name).unwrap_or_default() {
        text if text.len() > MAX_NAME_BYTES => {
            Err(Fault::invalid(format!("{name} has more than {MAX_NAME_BYTES} bytes")))
        }
        text => Ok(text.to_owned()),
    };
    if parameters.get("file").is_none() {
        return Err(Fault::invalid("\"file\" is required"));
    }
    let line = parameters.get("line").map_or(Ok(0), str::parse);
    Ok(Wanted {
        file: text("file")?,
        // Names of templates can be much longer.
        function: parameters.get("function").unwrap_or_default().to_owned(),
        line: line.map_err(|_| Fault::invalid("line must be a whole number"))?,
        repository: text("repository")?,
        git_ref: text("gitRef")?,
        root_path: text("rootPath")?,
        build_id: text("buildId")?,
    })
}

pub(super) async fn commits(FromCaller(caller): FromCaller, RawQuery(query): RawQuery) -> Response {
    let answer = async {
        let known =
            ["leftQuery", "leftFrom", "leftUntil", "rightQuery", "rightFrom", "rightUntil", "query", "from", "until"];
        let parameters = Parameters::read(query, &known)?;
        let window = |side: &str| {
            let side = parameters.side(side, caller.limits.now_ms)?;
            Ok::<_, Fault>(QueryWindow { query: side.query, from_ms: side.from_ms, until_ms: side.until_ms })
        };
        let commits = caller.commits(&window("left")?, &window("right")?).await?;
        json(&CommitReport { commits })
    };
    answer.await.unwrap_or_else(refused)
}

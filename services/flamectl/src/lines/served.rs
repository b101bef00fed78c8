//! Asks the server for the source text of the profiled revision.

use flamestore_source::{Absence, AbsenceReason, SourceAnswer, SourceText};
use form_urlencoded::Serializer;

use super::{Build, SourceFile};
use crate::client::Client;
use crate::failure::{Exit, Failure};

/// The result for one file.
pub(super) enum Served {
    Text(SourceText),
    /// The server has looked, and knows that there is no right text or cannot get it now.
    Absent(String),
    /// The server is not set up for this file. The text says why, unless it serves no source at all.
    NotSetUp(Option<String>),
}

pub(super) fn fetch(client: &Client, function: &str, build: &Build, file: &SourceFile) -> Result<Served, Failure> {
    if file.file.is_empty() {
        return Ok(Served::NotSetUp(None));
    }
    let query = Serializer::new(String::new())
        .append_pair("file", &file.file)
        .append_pair("function", function)
        .append_pair("line", &file.lines.last().map_or(0, |last| last.line.max(0)).to_string())
        .append_pair("repository", &build.repository)
        .append_pair("gitRef", &build.git_ref)
        .append_pair("rootPath", &build.root_path)
        .append_pair("buildId", build.build_ids.first().map_or("", String::as_str))
        .finish();
    let response = match client.get_stream(&format!("/api/v1/source?{query}")) {
        // Servers before version 0.4 lack the route.
        Err(failure) if failure.exit == Exit::Refused => return Ok(Served::NotSetUp(None)),
        // The costs are worth showing without the text.
        Err(failure) => return Ok(Served::Absent(failure.message)),
        Ok(response) => response,
    };
    Ok(match serde_json::from_reader(std::io::BufReader::new(response)).map_err(Failure::bad_answer)? {
        SourceAnswer::Source(source) => Served::Text(source),
        SourceAnswer::Absent(Absence { reason, message }) => match reason {
            AbsenceReason::Off => Served::NotSetUp(None),
            AbsenceReason::NoLabel | AbsenceReason::NotListed | AbsenceReason::External => {
                Served::NotSetUp(Some(message))
            }
            _ => Served::Absent(message),
        },
    })
}

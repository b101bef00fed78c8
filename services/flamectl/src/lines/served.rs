//! Asks the server for the source text of the profiled revision.

use flamestore_source::{Absence, AbsenceReason, SourceAnswer, SourceText};
use form_urlencoded::Serializer;

use super::{Build, SourceFile};
use crate::client::Client;
use crate::failure::Failure;

/// The result for one file.
pub(super) enum Served {
    Text(SourceText),
    Absent(Absence),
    /// The server was not asked, or serves no source at all.
    Off,
}

pub(super) struct Server<'a> {
    client: &'a Client,
    /// Each further request could wait for a whole time limit again.
    outage: Option<Absence>,
}

impl<'a> Server<'a> {
    pub(super) fn new(client: &'a Client) -> Self {
        Server { client, outage: None }
    }

    pub(super) fn fetch(&mut self, function: &str, build: &Build, file: &SourceFile) -> Result<Served, Failure> {
        if let Some(outage) = &self.outage {
            return Ok(Served::Absent(outage.clone()));
        }
        let served = ask(self.client, function, build, file)?;
        if let Served::Absent(absence @ Absence { reason: AbsenceReason::Unavailable, .. }) = &served {
            self.outage = Some(absence.clone());
        }
        Ok(served)
    }
}

fn ask(client: &Client, function: &str, build: &Build, file: &SourceFile) -> Result<Served, Failure> {
    let query = Serializer::new(String::new())
        .append_pair("file", &file.file)
        .append_pair("function", function)
        .append_pair("line", &file.last_line().to_string())
        .append_pair("repository", &build.repository)
        .append_pair("gitRef", &build.git_ref)
        .append_pair("rootPath", &build.root_path)
        .append_pair("buildId", build.build_ids.first().map_or("", String::as_str))
        .finish();
    let response = match client.get_stream(&format!("/api/v1/source?{query}")) {
        // The costs are worth showing without the text.
        Err(failure) => {
            return Ok(Served::Absent(Absence { reason: AbsenceReason::Unavailable, message: failure.message }));
        }
        Ok(response) => response,
    };
    Ok(match serde_json::from_reader(std::io::BufReader::new(response)).map_err(Failure::bad_answer)? {
        SourceAnswer::Source(source) => Served::Text(source),
        SourceAnswer::Absent(Absence { reason: AbsenceReason::Off, .. }) => Served::Off,
        SourceAnswer::Absent(absence) => Served::Absent(absence),
    })
}

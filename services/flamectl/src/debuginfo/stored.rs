//! `flamectl debuginfo list` and `delete`.

use std::io::Write;

use clap::Args;
use flamestore_model::BuildId;
use flamestore_model::measure::Measure;
use flamestore_proto::debuginfo::v1alpha1::object_metadata::State;
use flamestore_proto::debuginfo::v1alpha1::{
    DeleteDebuginfoRequest, DeleteDebuginfoResponse, ListDebuginfoRequest, ListDebuginfoResponse, ObjectMetadata,
};
use prost_types::Timestamp;
use serde::Serialize;
use serde_json::json;

use super::{Form, SERVICE, or_dash};
use crate::client::Client;
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::series::write_json;
use crate::{columns, times};

/// List the stored files, the newest first.
#[derive(Debug, Args)]
pub(crate) struct List {
    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "table")]
    output: Form,
}

/// Delete stored files. Their frames are shown as addresses again.
///
/// If a deletion fails, the others are tried nevertheless, and the exit code is that of the first failure.
#[derive(Debug, Args)]
pub(crate) struct Delete {
    /// GNU build ids, as `list` shows them.
    #[arg(required = true, value_name = "BUILD_ID", value_parser = parse_build_id)]
    build_ids: Vec<BuildId>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct StoredFile {
    build_id: String,
    name: String,
    quality: String,
    state: &'static str,
    size_bytes: i64,
    uploaded_at_ms: Option<i64>,
    used_at_ms: Option<i64>,
}

impl StoredFile {
    fn of(object: ObjectMetadata) -> StoredFile {
        let millis =
            |time: Timestamp| time.seconds.saturating_mul(1000).saturating_add(i64::from(time.nanos) / 1_000_000);
        let state = if object.state() == State::Uploaded { "uploaded" } else { "uploading" };
        let file = object.file.unwrap_or_default();
        StoredFile {
            build_id: file.gnu_build_id,
            name: file.name,
            quality: object.quality,
            state,
            size_bytes: object.size_bytes,
            uploaded_at_ms: object.finished_at.map(millis),
            used_at_ms: object.used_at.map(millis),
        }
    }

    fn row(&self) -> [String; 6] {
        [
            self.build_id.clone(),
            or_dash(&self.quality),
            Measure::BYTES.show(self.size_bytes),
            self.uploaded_at_ms.map_or(self.state.to_owned(), times::shown),
            or_dash(&self.used_at_ms.map(times::shown).unwrap_or_default()),
            or_dash(&self.name),
        ]
    }
}

pub(super) fn list(client: &Client, args: &List) -> Result<Exit, Failure> {
    let answer: ListDebuginfoResponse = client.call(&format!("{SERVICE}/ListDebuginfo"), &ListDebuginfoRequest {})?;
    let mut files: Vec<StoredFile> = answer.object.into_iter().map(StoredFile::of).collect();
    files.sort_by(|a, b| (b.uploaded_at_ms, &a.build_id).cmp(&(a.uploaded_at_ms, &b.build_id)));
    let mut out = Output::open(None)?;
    match args.output {
        Form::Json => write_json(&mut out, &json!({"files": files}))?,
        Form::Table if files.is_empty() => writeln!(out, "No files are stored")?,
        Form::Table => {
            let rows: Vec<_> = files.iter().map(StoredFile::row).collect();
            columns::write(&mut out, ["BUILD ID", "QUALITY", "SIZE", "UPLOADED", "USED", "NAME"], &rows)?;
        }
    }
    out.finish()?;
    Ok(Exit::Done)
}

pub(super) fn delete(client: &Client, args: &Delete) -> Result<Exit, Failure> {
    let (mut out, mut first_failure) = (Output::open(None)?, None);
    for build_id in &args.build_ids {
        let request = DeleteDebuginfoRequest { gnu_build_id: build_id.to_string() };
        match client.call(&format!("{SERVICE}/DeleteDebuginfo"), &request) {
            // A closed pipe must not end the deletions with success.
            Ok(DeleteDebuginfoResponse {}) => _ = writeln!(out, "{build_id}: deleted").and_then(|()| out.flush()),
            Err(failure) if failure.exit == Exit::Unreachable => return Err(failure),
            Err(failure) => {
                first_failure.get_or_insert(failure.exit);
                note!("flamectl: {}", failure.at(build_id));
            }
        }
    }
    Ok(first_failure.unwrap_or(Exit::Done))
}

fn parse_build_id(text: &str) -> Result<BuildId, String> {
    BuildId::parse(text).map_err(|_| "a build id has 2 to 128 hexadecimal digits".to_owned())
}

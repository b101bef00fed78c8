//! `flamectl debuginfo upload`: offers files to the server, and streams those that it asks for.

use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use flamestore_model::measure::Measure;
use flamestore_proto::debuginfo::v1alpha1::{
    FileMetadata, ShouldInitiateUploadRequest, ShouldInitiateUploadResponse, UploadFinishedRequest,
    UploadFinishedResponse, file_metadata,
};
use flamestore_symtab::Quality;
use serde::Serialize;
use serde_json::json;

use super::{Form, SERVICE};
use crate::client::{Client, Upload};
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::series::write_json;
use crate::{progress, times};

/// The protocol has no code for the reason of a refusal, so clients compare these texts.
const EXISTS: &str = "already exists";
const IN_PROGRESS: &str = "still in-progress";

/// Upload executables, shared libraries or their debug files.
///
/// A file must be in the ELF format, and have a GNU build id. It is sent only if the server has no file with that build id,
/// or a worse one. If a file fails, the others are sent nevertheless, and the exit code is that of the first failure. Each
/// upload may take 10 minutes, or --timeout if that is longer.
#[derive(Debug, Args)]
pub(crate) struct UploadFiles {
    /// The unstripped files, or those of `objcopy --only-keep-debug`.
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,

    /// Replace a stored file, even if it is as good or better.
    #[arg(long)]
    force: bool,

    /// Total time for retries of a file if the server is busy. 0 disables retries.
    #[arg(long, value_name = "DURATION", default_value = "1m", value_parser = times::parse_duration)]
    retry_for: Duration,

    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "table")]
    output: Form,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Outcome {
    file: String,
    build_id: String,
    quality: Quality,
    size_bytes: u64,
    /// False if the server already has such a file.
    uploaded: bool,
}

pub(super) fn run(client: &Client, args: &UploadFiles) -> Result<Exit, Failure> {
    let mut out = Output::open(None)?;
    let (mut outcomes, mut first_failure) = (Vec::new(), None);
    for path in &args.files {
        let name = path.display().to_string();
        let opened = File::open(path).map_err(|e| Failure::new(Exit::File, e.to_string()));
        match opened.and_then(|file| upload(client, args, &name, &file)).map_err(|failure| failure.at(&name)) {
            Ok(outcome) if args.output == Form::Json => outcomes.push(json!(outcome)),
            // A closed pipe must not end the uploads with success.
            Ok(outcome) => _ = writeln!(out, "{}", outcome.line()).and_then(|()| out.flush()),
            Err(failure) => {
                eprintln!("flamectl: {failure}");
                outcomes.push(json!({"file": name, "error": failure.message}));
                first_failure.get_or_insert(failure.exit);
                if failure.exit == Exit::Unreachable {
                    break;
                }
            }
        }
    }
    let written = if args.output == Form::Json { write_json(&mut out, &json!({"files": outcomes})) } else { Ok(()) };
    let written = written.and_then(|()| out.finish());
    first_failure.map_or_else(|| written.map(|()| Exit::Done), Ok)
}

fn upload(client: &Client, args: &UploadFiles, name: &str, file: &File) -> Result<Outcome, Failure> {
    let mut outcome = inspect(name, file)?;
    let metadata = FileMetadata {
        gnu_build_id: outcome.build_id.clone(),
        name: name.rsplit(['/', '\\']).next().unwrap_or(name).to_owned(),
        r#type: file_metadata::Type::ExecutableFull.into(),
        ..FileMetadata::default()
    };
    let quality = outcome.quality.as_str().to_owned();
    let offer = ShouldInitiateUploadRequest { file: Some(metadata), quality, force: args.force };
    let answer: ShouldInitiateUploadResponse = client.call(&format!("{SERVICE}/ShouldInitiateUpload"), &offer)?;
    match answer.reason.as_str() {
        _ if answer.should_initiate_upload => {}
        reason if reason.contains(EXISTS) => return Ok(outcome),
        reason if reason.contains(IN_PROGRESS) => {
            let message = "another upload of this build id has not finished: try again later, or use --force";
            return Err(Failure::new(Exit::ServerFailed, message));
        }
        reason => return Err(Failure::new(Exit::Refused, format!("the server refused the file: {reason}"))),
    }

    let (path, length) = (format!("/{SERVICE}/Upload/{}", outcome.build_id), outcome.size_bytes);
    let upload = Upload { path: &path, content_type: "application/octet-stream", gzip: false, length, is_large: true };
    let bar = progress::bytes(length);
    bar.set_message(name.to_owned());
    let body = || {
        bar.set_position(0);
        bar.wrap_read(FromStart { file, is_rewound: false }.take(length))
    };
    let waits = |why: &Failure, wait: Duration| {
        bar.suspend(|| eprintln!("flamectl: {name}: {why}; trying again in {:.1} s", wait.as_secs_f64()));
    };
    client.push(&upload, args.retry_for, body, waits)?;
    let finished = UploadFinishedRequest { gnu_build_id: outcome.build_id.clone() };
    let _: UploadFinishedResponse = client.call(&format!("{SERVICE}/UploadFinished"), &finished)?;
    outcome.uploaded = true;
    Ok(outcome)
}

fn inspect(name: &str, file: &File) -> Result<Outcome, Failure> {
    let unusable = |why: &str| Failure::new(Exit::File, why);
    let metadata = file.metadata().map_err(|e| unusable(&e.to_string()))?;
    if !metadata.is_file() {
        return Err(unusable("this is not a regular file"));
    }
    let info = flamestore_symtab::inspect(file).map_err(|fault| unusable(&fault.to_string()))?;
    let build_id = info.build_id.ok_or_else(|| {
        unusable("the file has no GNU build id: link it with -Wl,--build-id, or in Go with -ldflags=-B=gobuildid")
    })?;
    let quality =
        info.quality.ok_or_else(|| Failure::nothing("the file has no names: upload it before it is stripped"))?;
    Ok(Outcome {
        file: name.to_owned(),
        build_id: build_id.to_string(),
        quality,
        size_bytes: metadata.len(),
        uploaded: false,
    })
}

impl Outcome {
    fn line(&self) -> String {
        let Outcome { file, build_id, quality, size_bytes, uploaded } = self;
        let size = Measure::BYTES.show(i64::try_from(*size_bytes).unwrap_or(i64::MAX));
        let verb = if *uploaded { "uploaded" } else { "already stored" };
        let lack = if *quality < Quality::GoTable { "; it has no lines, which need DWARF (-g)" } else { "" };
        format!("{file}: {verb} (build id {build_id}, {quality}, {size}){lack}")
    }
}

/// Reads a file from its start, wherever an earlier attempt has ended.
struct FromStart<'a> {
    file: &'a File,
    is_rewound: bool,
}

impl Read for FromStart<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if !std::mem::replace(&mut self.is_rewound, true) {
            self.file.rewind()?;
        }
        self.file.read(buffer)
    }
}

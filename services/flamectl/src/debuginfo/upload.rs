//! `flamectl debuginfo upload`: offers files to the server, and streams those that it asks for.

use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use flamestore_model::measure::Measure;
use flamestore_proto::debuginfo::v1alpha1::{
    FileMetadata, ShouldInitiateUploadRequest, ShouldInitiateUploadResponse, UploadFinishedRequest,
    UploadFinishedResponse, file_metadata,
};
use flamestore_symtab::{FileInfo, Quality};
use serde::Serialize;
use serde_json::json;

use super::companions::Companions;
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
    /// The unstripped files, or those of `objcopy --only-keep-debug`. A .dwp package or a shared file of dwz is sent with
    /// the file that needs it; it is also found beside that file, or where that file names it.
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
    /// The file that the DWARF needs, and that was not found.
    #[serde(skip_serializing_if = "Option::is_none")]
    missing: Option<String>,
}

pub(super) fn run(client: &Client, args: &UploadFiles) -> Result<Exit, Failure> {
    let mut out = Output::open(None)?;
    let (mut outcomes, mut first_failure) = (Vec::new(), None);
    let (mut companions, files) = Companions::among(&args.files);
    for path in files {
        let name = path.display().to_string();
        match upload(client, args, path, &mut companions).map_err(|failure| failure.at(&name)) {
            Ok(outcome) if args.output == Form::Json => outcomes.push(json!(outcome)),
            // A closed pipe must not end the uploads with success.
            Ok(outcome) => _ = writeln!(out, "{}", outcome.line()).and_then(|()| out.flush()),
            Err(failure) => {
                note!("flamectl: {failure}");
                outcomes.push(json!({"file": name, "error": failure.message}));
                first_failure.get_or_insert(failure.exit);
                if failure.exit == Exit::Unreachable {
                    break;
                }
            }
        }
    }
    for unused in companions.unused().filter(|_| first_failure != Some(Exit::Unreachable)).collect::<Vec<_>>() {
        let message =
            "this file completes the DWARF of another: upload both together, a package under the name PROGRAM.dwp";
        note!("flamectl: {}: {message}", unused.display());
        outcomes.push(json!({"file": unused, "error": message}));
        first_failure.get_or_insert(Exit::File);
    }
    let written = if args.output == Form::Json { write_json(&mut out, &json!({"files": outcomes})) } else { Ok(()) };
    let written = written.and_then(|()| out.finish());
    first_failure.map_or_else(|| written.map(|()| Exit::Done), Ok)
}

/// Offers a file to the server if it exists, and has this build id and names. The server keeps the best of several.
pub(super) fn if_of_build(client: &Client, path: &Path, build_id: &str) -> Result<(), Failure> {
    let is_wanted =
        |info: FileInfo| info.quality.is_some() && info.build_id.is_some_and(|id| id.to_string() == build_id);
    if inspect(path).is_ok_and(|(_, info)| is_wanted(info)) {
        let files = vec![path.to_owned()];
        let args = UploadFiles { files, force: false, retry_for: Duration::from_secs(60), output: Form::Table };
        upload(client, &args, path, &mut Companions::among(&args.files).0)?;
    }
    Ok(())
}

fn upload(
    client: &Client,
    args: &UploadFiles,
    path: &Path,
    companions: &mut Companions<'_>,
) -> Result<Outcome, Failure> {
    let (name, (file, info)) = (&path.display().to_string(), inspect(path)?);
    if let Some((link, companion)) = info.missing.as_ref().and_then(|link| Some((link, companions.find(path, link)?))) {
        let body = Body { files: vec![&file, &companion.file], trailer: flamestore_symtab::trailer(info.size_bytes) };
        let size_bytes = info.size_bytes + companion.bytes + body.trailer.len() as u64;
        let both = FileInfo { quality: Some(Quality::Dwarf), missing: None, size_bytes, ..info.clone() };
        match send(client, args, Outcome::of(name, both)?, &body) {
            Err(failure) if failure.exit == Exit::Refused && !companion.is_given => {
                note!("flamectl: {name}: {failure}; trying without {}", link.companion);
            }
            Ok(sent) if sent.quality < Quality::Dwarf => {
                return Ok(Outcome {
                    missing: Some(format!("{} with all units of this build", link.companion)),
                    ..sent
                });
            }
            sent => return sent,
        }
    }
    send(client, args, Outcome::of(name, info)?, &Body { files: vec![&file], trailer: Vec::new() })
}

fn send(client: &Client, args: &UploadFiles, mut outcome: Outcome, body: &Body<'_>) -> Result<Outcome, Failure> {
    let name = &outcome.file;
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
    let read = || {
        bar.set_position(0);
        bar.wrap_read(body.read().take(length))
    };
    let waits = |why: &Failure, wait: Duration| {
        bar.suspend(|| note!("flamectl: {name}: {why}; trying again in {:.1} s", wait.as_secs_f64()));
    };
    let kept = client.push(&upload, args.retry_for, read, waits)?;
    outcome.quality = kept.quality.as_deref().and_then(Quality::parse).unwrap_or(outcome.quality);
    let finished = UploadFinishedRequest { gnu_build_id: outcome.build_id.clone() };
    let _: UploadFinishedResponse = client.call(&format!("{SERVICE}/UploadFinished"), &finished)?;
    outcome.uploaded = true;
    Ok(outcome)
}

fn inspect(path: &Path) -> Result<(File, FileInfo), Failure> {
    let unusable = |why: &dyn std::fmt::Display| Failure::new(Exit::File, why.to_string());
    if !path.metadata().map_err(|e| unusable(&e))?.is_file() {
        return Err(unusable(&"this is not a regular file"));
    }
    let file = File::open(path).map_err(|e| unusable(&e))?;
    let info = flamestore_symtab::inspect(&file).map_err(|fault| unusable(&fault))?;
    Ok((file, info))
}

impl Outcome {
    fn of(name: &str, info: FileInfo) -> Result<Self, Failure> {
        let no_id = "the file has no GNU build id: link it with -Wl,--build-id, or in Go with -ldflags=-B=gobuildid";
        let no_names = "the file has no names: upload it before it is stripped";
        Ok(Outcome {
            file: name.to_owned(),
            build_id: info.build_id.ok_or_else(|| Failure::new(Exit::File, no_id))?.to_string(),
            quality: info.quality.ok_or_else(|| Failure::nothing(no_names))?,
            size_bytes: info.size_bytes,
            uploaded: false,
            missing: info.missing.map(|link| link.companion.to_string()),
        })
    }

    fn line(&self) -> String {
        let Outcome { file, build_id, quality, size_bytes, uploaded, missing } = self;
        let size = Measure::BYTES.show(i64::try_from(*size_bytes).unwrap_or(i64::MAX));
        let verb = if *uploaded { "uploaded" } else { "already stored" };
        let lack = match missing {
            // The stored file may be better.
            _ if !uploaded => String::new(),
            Some(missing) => format!("; its inlined calls need {missing}: upload both files together"),
            None if *quality < Quality::GoTable => "; it has no lines, which need DWARF (-g)".to_owned(),
            None => String::new(),
        };
        format!("{file}: {verb} (build id {build_id}, {quality}, {size}){lack}")
    }
}

/// A file, or a file with its companion and their trailer.
struct Body<'a> {
    files: Vec<&'a File>,
    trailer: Vec<u8>,
}

impl Body<'_> {
    fn read(&self) -> Box<dyn Read + '_> {
        let before = |rest, file| Box::new(FromStart { file, is_rewound: false }.chain(rest)) as Box<dyn Read>;
        self.files.iter().copied().rfold(Box::new(&self.trailer[..]), before)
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

//! Sends the recordings.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use flamestore_pprof::encode::encode_profile;
use flamestore_tests::Client;
use flamestore_tests::gzip::gunzip;
use serde::Deserialize;

use super::Checked;
use super::folder::{Folder, Upload};

/// A line that `capture.py` writes.
#[derive(Deserialize)]
struct Captured {
    path: String,
    headers: BTreeMap<String, String>,
    body: String,
}

/// The `source.json` of a recording among the conformance cases.
#[derive(Deserialize)]
struct Source {
    requests: Vec<SourceRequest>,
}

#[derive(Deserialize)]
struct SourceRequest {
    path: String,
    query: String,
    headers: BTreeMap<String, String>,
    /// The name of a file.
    body: String,
}

pub(super) fn send_source(client: &Client, name: &str) -> Checked {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("conformance/cases/sources").join(name);
    let source: Source = serde_json::from_slice(&fs::read(folder.join("source.json")).unwrap()).unwrap();
    for SourceRequest { path, query, headers, body } in source.requests {
        post(client, &format!("{path}?{query}"), &headers, &fs::read(folder.join(body)).unwrap())?;
    }
    Ok(())
}

pub(super) fn send(client: &Client, folder: &Folder, upload: &Upload) -> Checked {
    let bytes = folder.file(&upload.file);
    let Some(path) = &upload.path else { return send_captured(client, &bytes) };
    let Some(minutes) = upload.minutes else { return post(client, path, &upload.headers, &bytes) };
    let mut profile = flamestore_pprof::decode(&bytes, 0).expect("a profile");
    for minute in 0..minutes {
        profile.time_nanos = (folder.from + 60 * minute) * 1_000_000_000;
        profile.duration_nanos = 60_000_000_000;
        post(client, path, &upload.headers, &encode_profile(&profile))?;
    }
    Ok(())
}

fn send_captured(client: &Client, file: &[u8]) -> Checked {
    for line in String::from_utf8(gunzip(file)).unwrap().lines() {
        let request: Captured = serde_json::from_str(line).unwrap();
        post(client, &request.path, &request.headers, &BASE64_STANDARD.decode(&request.body).unwrap())?;
    }
    Ok(())
}

fn post(client: &Client, path: &str, headers: &BTreeMap<String, String>, body: &[u8]) -> Checked {
    let content_type = headers.get("Content-Type").map_or("application/octet-stream", String::as_str);
    let others = headers.iter().filter(|(name, _)| name.as_str() != "Content-Type");
    let others: Vec<(&str, &str)> = others.map(|(name, value)| (name.as_str(), value.as_str())).collect();
    let (status, text) = client.post(path, content_type, &others, body)?;
    if status != 200 {
        return Err(format!("{path} got {status}: {text}"));
    }
    Ok(())
}

//! An in-memory object store with the XML API that S3 and Google Cloud Storage share. It can simulate faults, and does
//! not check signatures.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard};

use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{AppendHeaders, IntoResponse, Response};
use flamestore_objstore::{gcs, s3};
use tokio::net::TcpListener;
use tokio::runtime::Runtime;

use super::BUCKET;

/// Maximum number of keys and folders in a page of a listing, like in real stores.
const PAGE: usize = 1000;
const MAX_BODY_BYTES: usize = 64 << 20;
/// Modification time of all objects, in the two formats of responses.
const MODIFIED: (&str, &str) = ("Fri, 21 Nov 2025 08:00:00 GMT", "2025-11-21T08:00:00.000Z");

/// Faults and special settings of the store. The default has none.
#[derive(Debug, Clone, Copy, Default)]
pub struct StoreFaults {
    /// Overwrites existing objects despite `If-None-Match`.
    pub ignores_conditions: bool,
    /// Rejects conditional writes as not implemented.
    pub refuses_conditions: bool,
    /// Returns the whole object instead of the requested range.
    pub ignores_ranges: bool,
    /// Returns empty listings.
    pub lists_nothing: bool,
    /// Acknowledges deletions without deleting.
    pub deletes_nothing: bool,
    /// Always returns the first version of an object.
    pub keeps_the_first: bool,
    /// Denies this permission.
    pub forbids: Option<Right>,
    /// Number of requests to reject as too many.
    pub throttles: u32,
    /// Number of conditional writes to reject with status 409.
    pub conflicts: u32,
    /// Number of writes to execute but report as failed.
    pub loses_answers: u32,
    /// Number of requests without a response.
    pub hangs: u32,
    /// Reports that deleted objects are kept, by versioning (S3) or soft delete (Google Cloud Storage).
    pub keeps_deleted: bool,
    /// Denies access to the settings of the bucket, like roles that only allow access to objects.
    pub hides_settings: bool,
    /// Reports a storage class with a minimum storage duration (Google Cloud Storage).
    pub has_cold_class: bool,
    /// Rejects uploads without a checksum, like a bucket with a default retention of Object Lock.
    pub needs_checksums: bool,
    /// Number of pages of listings that are empty, as if they had passed only deleted objects.
    pub empty_pages: u32,
    /// Number of later pages of listings without a response.
    pub hanging_pages: u32,
}

/// Permissions that can be denied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Right {
    Write,
    Read,
    List,
    Delete,
    /// Permission for multipart uploads.
    Parts,
}

/// A running emulator with an empty bucket.
pub struct Emulator {
    addr: SocketAddr,
    inside: Arc<Inside>,
    _runtime: Runtime,
}

struct Inside {
    faults: Mutex<StoreFaults>,
    objects: Mutex<BTreeMap<String, Object>>,
    /// Parts of unfinished multipart uploads, by key and number.
    parts: Mutex<BTreeMap<(String, u32), axum::body::Bytes>>,
    first_pages: AtomicUsize,
}

#[derive(Clone)]
struct Object {
    content: axum::body::Bytes,
    generation: u64,
}

impl Emulator {
    pub fn start(faults: StoreFaults) -> Emulator {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
        let runtime = runtime.expect("a runtime");
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).expect("a free port");
        let addr = listener.local_addr().expect("its address");
        let inside = Arc::new(Inside {
            faults: Mutex::new(faults),
            objects: Mutex::default(),
            parts: Mutex::default(),
            first_pages: 0.into(),
        });
        let app = axum::Router::new().fallback(answer).with_state(inside.clone());
        runtime.spawn(async move { axum::serve(listener, app).await });
        Emulator { addr, inside, _runtime: runtime }
    }

    /// Returns settings to use the emulator as Google Cloud Storage.
    pub fn gcs(&self) -> gcs::GcsSettings {
        let endpoint = format!("http://{}", self.addr);
        gcs::GcsSettings { bucket: BUCKET.into(), service_account: String::new(), endpoint }
    }

    /// Returns settings to use the emulator as S3.
    pub fn s3(&self) -> s3::S3Settings {
        s3::S3Settings {
            endpoint: self.addr.to_string(),
            region: String::new(),
            bucket: BUCKET.into(),
            access_key_id: "any".into(),
            secret_access_key: "any".into(),
            insecure: true,
            skips_verification: false,
            style: s3::Style::Path,
            encryption: None,
        }
    }

    /// Returns server flags to use the emulator as Google Cloud Storage.
    pub fn flags(&self) -> Vec<String> {
        vec![
            "-storage.backend=gcs".into(),
            format!("-storage.gcs.bucket-name={BUCKET}"),
            format!("-storage.gcs.endpoint=http://{}", self.addr),
        ]
    }

    /// Replaces the simulated faults.
    pub fn set(&self, faults: StoreFaults) {
        self.inside.set(faults);
    }

    /// Returns the number of listings that were started.
    pub fn first_pages(&self) -> usize {
        self.inside.first_pages.load(Relaxed)
    }

    /// Returns the keys of all objects.
    pub fn keys(&self) -> Vec<String> {
        self.inside.objects().keys().cloned().collect()
    }
}

impl Inside {
    fn objects(&self) -> MutexGuard<'_, BTreeMap<String, Object>> {
        self.objects.lock().expect("no caller panics")
    }

    /// Replaces the simulated faults.
    fn set(&self, faults: StoreFaults) {
        *self.faults.lock().expect("no caller panics") = faults;
    }

    /// Decrements a counter of faults. Returns false if it was 0.
    fn takes(&self, which: impl Fn(&mut StoreFaults) -> &mut u32) -> bool {
        let mut faults = self.faults.lock().expect("no caller panics");
        let left = which(&mut faults);
        let some = *left > 0;
        *left = left.saturating_sub(1);
        some
    }
}

async fn answer(State(inside): State<Arc<Inside>>, request: Request) -> Response {
    let (head, body) = request.into_parts();
    let Ok(body) = to_bytes(body, MAX_BODY_BYTES).await else { return refuse(400, "EntityTooLarge") };
    if inside.takes(|h| &mut h.hangs) {
        std::future::pending::<()>().await;
    }
    if inside.takes(|h| &mut h.throttles) {
        return refuse(503, "SlowDown");
    }
    let path = decoded(head.uri.path());
    if path == format!("/storage/v1/b/{BUCKET}") {
        return settings(*inside.faults.lock().expect("no caller panics"));
    }
    let (bucket, key) = path.trim_start_matches('/').split_once('/').unwrap_or((path.trim_start_matches('/'), ""));
    if bucket != BUCKET {
        return refuse(404, "NoSuchBucket");
    }
    let faults = *inside.faults.lock().expect("no caller panics");
    let query: BTreeMap<String, String> =
        form_urlencoded::parse(head.uri.query().unwrap_or_default().as_bytes()).into_owned().collect();
    let right = match (&head.method, key) {
        _ if query.contains_key("uploads") || query.contains_key("uploadId") => Right::Parts,
        (&Method::GET, "") => Right::List,
        (&Method::GET | &Method::HEAD, _) => Right::Read,
        (&Method::PUT, _) => Right::Write,
        _ => Right::Delete,
    };
    // If listing is denied, real stores return 403 instead of 404 for missing objects.
    let hidden = faults.forbids == Some(Right::List) && right == Right::Read && !inside.objects().contains_key(key);
    if faults.forbids == Some(right) || hidden {
        return refuse(403, "AccessDenied");
    }
    if faults.needs_checksums && head.method == Method::PUT && !head.headers.contains_key("x-amz-checksum-sha256") {
        let message = "Content-MD5 OR x-amz-checksum- HTTP header is required";
        return (StatusCode::BAD_REQUEST, format!("<Error><Message>{message}</Message></Error>")).into_response();
    }
    if query.contains_key("continuation-token") && inside.takes(|h| &mut h.hanging_pages) {
        std::future::pending::<()>().await;
    }
    match right {
        Right::List => list(&inside, faults, &query),
        Right::Read => read(&inside, faults, &head.method, &head.headers, key),
        Right::Write => write(&inside, faults, &head.headers, key, body),
        Right::Parts => parts(&inside, faults, &head, &query, key, body),
        Right::Delete => {
            if !faults.deletes_nothing {
                inside.objects().remove(key);
            }
            let marker = faults.keeps_deleted.then_some(("x-amz-delete-marker", "true"));
            (StatusCode::NO_CONTENT, AppendHeaders(marker)).into_response()
        }
    }
}

/// Returns the settings of the bucket in the format of the JSON API of Google Cloud Storage.
fn settings(faults: StoreFaults) -> Response {
    if faults.hides_settings {
        return refuse(403, "AccessDenied");
    }
    let seconds = if faults.keeps_deleted { "604800" } else { "0" };
    let class = if faults.has_cold_class { "NEARLINE" } else { "STANDARD" };
    let policy = serde_json::json!({ "retentionDurationSeconds": seconds });
    axum::Json(serde_json::json!({ "softDeletePolicy": policy, "storageClass": class })).into_response()
}

fn write(inside: &Inside, faults: StoreFaults, headers: &HeaderMap, key: &str, content: axum::body::Bytes) -> Response {
    let asks = |name, value| headers.get(name).is_some_and(|v| v == value);
    let create = asks("if-none-match", "*") || asks("x-goog-if-generation-match", "0");
    if create && faults.refuses_conditions {
        return refuse(501, "NotImplemented");
    }
    if create && inside.takes(|h| &mut h.conflicts) {
        return refuse(409, "ConditionalRequestConflict");
    }
    let mut objects = inside.objects();
    let there = objects.get(key);
    if create && there.is_some() && !faults.ignores_conditions {
        return refuse(412, "PreconditionFailed");
    }
    let generation = there.map_or(1, |o| o.generation + 1);
    if there.is_none() || !faults.keeps_the_first {
        objects.insert(key.to_owned(), Object { content, generation });
    }
    drop(objects);
    if inside.takes(|h| &mut h.loses_answers) {
        return refuse(500, "InternalError");
    }
    described(generation).into_response()
}

fn read(inside: &Inside, faults: StoreFaults, method: &Method, headers: &HeaderMap, key: &str) -> Response {
    let Some(Object { content, generation }) = inside.objects().get(key).cloned() else {
        return refuse(404, "NoSuchKey");
    };
    let size = content.len();
    if method == Method::HEAD {
        return (described(generation), [("content-length", size.to_string())]).into_response();
    }
    let range = headers.get("range").and_then(|r| r.to_str().ok()?.strip_prefix("bytes=")?.split_once('-'));
    let Some((from, to)) = range.filter(|_| !faults.ignores_ranges) else {
        return (described(generation), content).into_response();
    };
    let from: usize = from.parse().expect("the start of the range");
    let end = to.parse::<usize>().map_or(size, |to| (to + 1).min(size));
    if from >= size {
        return refuse(416, "InvalidRange");
    }
    let range = [("content-range", format!("bytes {from}-{}/{size}", end - 1))];
    (StatusCode::PARTIAL_CONTENT, described(generation), range, content.slice(from..end)).into_response()
}

/// Handles multipart uploads.
fn parts(
    inside: &Inside,
    faults: StoreFaults,
    head: &axum::http::request::Parts,
    query: &BTreeMap<String, String>,
    key: &str,
    body: axum::body::Bytes,
) -> Response {
    let xml = |name: &str, inner: &str| {
        ([("content-type", "application/xml")], format!("<{name}>{inner}</{name}>")).into_response()
    };
    let mut parts = inside.parts.lock().expect("no caller panics");
    match head.method {
        Method::POST if query.contains_key("uploads") => {
            xml("InitiateMultipartUploadResult", "<UploadId>upload</UploadId>")
        }
        Method::PUT => {
            let number = query.get("partNumber").and_then(|n| n.parse().ok()).expect("a part has a number");
            parts.insert((key.to_owned(), number), body);
            ([("etag", format!("\"{number}\""))], "").into_response()
        }
        Method::POST => {
            let mut of_key = Vec::new();
            parts.retain(|(of, _), part| {
                if of == key {
                    of_key.push(part.clone());
                }
                of != key
            });
            drop(parts);
            let written = write(inside, faults, &HeaderMap::new(), key, of_key.concat().into());
            if !written.status().is_success() {
                return written;
            }
            xml("CompleteMultipartUploadResult", "<ETag>\"1\"</ETag>")
        }
        _ => {
            parts.retain(|(of, _), _| of != key);
            StatusCode::NO_CONTENT.into_response()
        }
    }
}

fn list(inside: &Inside, faults: StoreFaults, query: &BTreeMap<String, String>) -> Response {
    let text = |name: &str| query.get(name).map_or("", String::as_str);
    let prefix = text("prefix");
    let delimiter = text("delimiter");
    let after = text("continuation-token").max(text("start-after"));
    inside.first_pages.fetch_add(text("continuation-token").is_empty().into(), Relaxed);
    let mut entries = BTreeMap::new();
    for (key, object) in inside.objects().iter().filter(|(key, _)| key.starts_with(prefix) && !faults.lists_nothing) {
        let folder = (!delimiter.is_empty()).then(|| key[prefix.len()..].find(delimiter)).flatten();
        match folder.map(|at| &key[..prefix.len() + at + delimiter.len()]) {
            Some(folder) => entries.insert(folder.to_owned(), None),
            None => entries.insert(key.clone(), Some((object.content.len(), object.generation))),
        };
    }
    let mut left = entries.into_iter().filter(|(key, _)| key.as_str() > after).peekable();
    let mut xml = String::from("<ListBucketResult>");
    // `!` sorts before all keys.
    let mut last = escaped(after.max("!"));
    for (key, object) in left.by_ref().take(if inside.takes(|h| &mut h.empty_pages) { 0 } else { PAGE }) {
        let name = escaped(&key);
        xml += &match object {
            None => format!("<CommonPrefixes><Prefix>{name}</Prefix></CommonPrefixes>"),
            Some((size, generation)) => format!(
                "<Contents><Key>{name}</Key><Size>{size}</Size><LastModified>{}</LastModified>\
                 <ETag>\"{generation}\"</ETag></Contents>",
                MODIFIED.1
            ),
        };
        last = name;
    }
    if left.peek().is_some() {
        xml += &format!("<IsTruncated>true</IsTruncated><NextContinuationToken>{last}</NextContinuationToken>");
    }
    xml += "</ListBucketResult>";
    ([("content-type", "application/xml")], xml).into_response()
}

/// Returns the headers that describe an object.
fn described(generation: u64) -> [(&'static str, String); 3] {
    [
        ("etag", format!("\"{generation}\"")),
        ("x-goog-generation", generation.to_string()),
        ("last-modified", MODIFIED.0.to_owned()),
    ]
}

fn refuse(status: u16, code: &str) -> Response {
    let status = StatusCode::from_u16(status).expect("a status");
    (status, Body::from(format!("<Error><Code>{code}</Code></Error>"))).into_response()
}

fn decoded(path: &str) -> String {
    let form = format!("x={}", path.replace('+', "%2B").replace('&', "%26"));
    form_urlencoded::parse(form.as_bytes()).next().map(|(_, path)| path.into_owned()).unwrap_or_default()
}

fn escaped(key: &str) -> String {
    key.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

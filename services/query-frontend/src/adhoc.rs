//! `adhocprofiles.v1.AdHocProfileService`: stores uploaded files and shows them as flame graphs. Queries do not include
//! them.
//!
//! Each file is stored unchanged in one object of the bucket, `<tenant>/adhoc/<id>`.

mod file;
mod http;
mod id;
mod name;
mod quota;
mod rendered;

use std::collections::HashSet;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use flamestore_analysis::QueryLimits;
use flamestore_analysis::lines::report_of_profile;
use flamestore_clock::{Clock, Rng};
use flamestore_flamegraph::{Diff, FunctionTable, FunctionTableDiff, ListedOrigin, TreeLabels};
use flamestore_limits::Overrides;
use flamestore_memory::{ReadAttempt, RequestBudget, UploadSize};
use flamestore_model::frame::OwnCode;
use flamestore_model::{Fault, FaultId, Kind, TenantId, Unit};
use flamestore_objstore::document::EditLocks;
use flamestore_objstore::{Bucket, Object, sealed};
use flamestore_proto::adhocprofiles::v1 as wire;
use flamestore_proto::adhocprofiles::v1::ad_hoc_profile_service_server::AdHocProfileService;
use flamestore_proto::querier::v1::FunctionOrigin;
use flamestore_report::lines::LineReport;
use flamestore_rpc::{request_budget, to_status};
use flamestore_tasks::blocking;
use futures::{StreamExt, TryStreamExt, stream};
use serde::{Deserialize, Serialize};
use tonic::{Request, Response, Status};

use crate::adhoc::file::{DeclaredUnit, Opened, Wanted};
pub use crate::adhoc::http::routes;
use crate::adhoc::quota::Usage;
use crate::grpc::functions;
use crate::render::{Metadata, Rendered};
use crate::settings::tenant_of;

/// Size limit of an uploaded file, in bytes.
pub const MAX_FILE_BYTES: usize = 32 << 20;
/// Maximum number of files in a list, unless `max_adhoc_profiles` is larger. Older files are omitted.
pub const MAX_LISTED: usize = 1_000;
/// Number of names that a list reads at the same time.
const CONCURRENT_NAMES: usize = 32;

/// The service for uploaded files of all tenants. Cheap to clone.
#[derive(Clone)]
pub struct AdHocRpc {
    parts: Arc<AdHocParts>,
    /// A tenant's lock is held from the check of its limits to the end of the PUT.
    locks: Arc<EditLocks>,
}

/// Dependencies of ad hoc profiles.
pub struct AdHocParts {
    pub bucket: Bucket,
    pub overrides: Arc<Overrides>,
    pub clock: Arc<dyn Clock>,
    pub rng: Arc<dyn Rng>,
}

/// The JSON of an uploaded file in the bucket.
#[derive(Debug, Serialize, Deserialize)]
struct Stored {
    /// It comes first, so that a list need not read the file.
    name: String,
    uploaded_at_ms: i64,
    /// Base64.
    file: String,
}

type Answer<T> = Result<Response<T>, Status>;

fn folder(tenant: &TenantId) -> String {
    format!("{}/adhoc", tenant.as_str())
}

fn key(tenant: &TenantId, id: &str) -> Result<String, Fault> {
    if !id::is_valid(id) {
        return Err(Fault::invalid(format!("{id:?} is not the id of an uploaded profile")));
    }
    Ok(format!("{}/{id}", folder(tenant)))
}

fn not_found(id: &str) -> Fault {
    Fault::new(Kind::NotFound, format!("there is no uploaded profile {id}"))
}

fn decode_base64(text: &str) -> Result<Vec<u8>, Fault> {
    STANDARD.decode(text).map_err(|e| Fault::invalid("the profile is not base64").caused_by(e))
}

impl AdHocRpc {
    pub fn new(parts: AdHocParts) -> Self {
        AdHocRpc { parts: Arc::new(parts), locks: Arc::default() }
    }

    async fn load(&self, tenant: &TenantId, id: &str) -> Result<Stored, Fault> {
        let key = key(tenant, id)?;
        let object = self.parts.bucket.get(&key).await.map_err(|fault| match fault.kind {
            Kind::NotFound => not_found(id),
            _ => fault,
        })?;
        sealed::open(&object).map_err(|e| {
            let fault = Fault::corrupt(format!("cannot read the uploaded profile {id}")).caused_by(e);
            self.parts.bucket.damaged(&key, &fault);
            fault
        })
    }

    async fn objects(&self, tenant: &TenantId) -> Result<Vec<Object>, Fault> {
        self.parts.bucket.list(&folder(tenant)).try_collect().await
    }

    /// Fails if the limits of the tenant leave no room for another object of this size.
    async fn check_room(&self, tenant: &TenantId, bytes: usize) -> Result<(), Fault> {
        Usage::of(&self.objects(tenant).await?).check_room(bytes as u64, &self.parts.overrides.of(tenant))
    }

    fn max_nodes(&self, tenant: &TenantId, asked: Option<i64>) -> Result<usize, Fault> {
        QueryLimits::new([(tenant, &*self.parts.overrides.of(tenant))], 0).max_nodes(asked)
    }

    /// Returns `None` if no table is asked for.
    fn max_functions(&self, tenant: &TenantId, asked: Option<i64>) -> Result<Option<usize>, Fault> {
        asked.map(|rows| self.max_nodes(tenant, Some(rows))).transpose()
    }

    async fn upload(
        &self,
        tenant: &TenantId,
        request: wire::AdHocProfilesUploadRequest,
        request_budget: &RequestBudget,
    ) -> Result<wire::AdHocProfilesGetResponse, Fault> {
        let max_nodes = self.max_nodes(tenant, request.max_nodes)?;
        let now_ms = self.parts.clock.now_millis();
        let stored = Arc::new(Stored { name: request.name, uploaded_at_ms: now_ms, file: request.profile });
        let file = stored.file(request_budget).await?;
        if file.len() > MAX_FILE_BYTES {
            return Err(Fault::new(Kind::TooLarge, format!("the file is larger than {MAX_FILE_BYTES} bytes")));
        }
        // This first check saves the work of parsing.
        self.check_room(tenant, stored.name.len() + stored.file.len()).await?;
        let id = id::make(now_ms, self.parts.rng.next_u128(), &stored.name);
        // A file that cannot be displayed is not stored.
        let (declared_bytes, same) = (file::declared_bytes(&file), stored.clone());
        let open = move |cap| {
            file::open(&same.name, &file, Wanted::default(), cap).and_then(|opened| render(opened, max_nodes, None))
        };
        let shown = read(request_budget, declared_bytes, open).await?;
        let same = stored.clone();
        let object = blocking(move || serde_json::to_vec(&*same)).await?;
        let object = object.map_err(|e| Fault::internal("cannot encode the upload as JSON").caused_by(e))?;
        let object = sealed::seal(object);
        let _one_at_a_time = self.locks.of(tenant).lock().await;
        self.check_room(tenant, object.len()).await?;
        self.parts.bucket.put_create(&key(tenant, &id)?, object.into()).await?;
        Ok(wire::AdHocProfilesGetResponse { id, name: stored.name.clone(), uploaded_at: now_ms, ..shown })
    }

    async fn get(
        &self,
        tenant: &TenantId,
        request: wire::AdHocProfilesGetRequest,
        request_budget: &RequestBudget,
    ) -> Result<wire::AdHocProfilesGetResponse, Fault> {
        let max_nodes = self.max_nodes(tenant, request.max_nodes)?;
        let max_functions = self.max_functions(tenant, request.max_functions)?;
        let stored = self.load(tenant, &request.id).await?;
        let (name, uploaded_at) = (stored.name.clone(), stored.uploaded_at_ms);
        let file = Arc::new(stored).file(request_budget).await?;
        let (declared_bytes, of_file) = (file::declared_bytes(&file), name.clone());
        let prefixes = self.parts.overrides.of(tenant).own_code.clone();
        let open = move |cap| {
            let labels = request.with_files.then(TreeLabels::default);
            let wanted = Wanted {
                labels: labels.as_ref(),
                profile_type: request.profile_type.as_deref(),
                own_code: request.origins.then_some(OwnCode { prefixes: &prefixes, service: "" }),
                has_lines: !request.lines_of.is_empty(),
            };
            let opened = file::open(&of_file, &file, wanted, cap)?;
            let lines = if wanted.has_lines { json(&line_report(&opened, &request.lines_of))? } else { String::new() };
            Ok(wire::AdHocProfilesGetResponse { lines, ..render(opened, max_nodes, max_functions)? })
        };
        let shown = read(request_budget, declared_bytes, open).await?;
        Ok(wire::AdHocProfilesGetResponse { id: request.id, name, uploaded_at, ..shown })
    }

    /// Lists the uploaded files, the newest first.
    async fn list(&self, tenant: &TenantId) -> Result<Vec<wire::AdHocProfilesProfileMetadata>, Fault> {
        let mut objects = self.objects(tenant).await?;
        objects.sort_unstable_by(|a, b| b.key.cmp(&a.key));
        objects.truncate(MAX_LISTED.max(self.parts.overrides.of(tenant).max_adhoc_profiles as usize));
        let entries = Vec::from_iter(objects.iter().map(|object| self.entry(object)));
        let entries: Vec<_> = stream::iter(entries).buffered(CONCURRENT_NAMES).collect().await;
        Ok(entries.into_iter().flatten().collect())
    }

    /// Returns `None` for an object that is no upload.
    async fn entry(&self, object: &Object) -> Option<wire::AdHocProfilesProfileMetadata> {
        let id = object.key.rsplit('/').next()?;
        let (uploaded_at, name_in_id) = id::read(id)?;
        let stored = if id::may_lack_letters(id) { name::read(&self.parts.bucket, object).await } else { None };
        let name = stored.unwrap_or_else(|| name_in_id.to_owned());
        Some(wire::AdHocProfilesProfileMetadata { id: id.to_owned(), name, uploaded_at })
    }

    async fn diff(
        &self,
        tenant: &TenantId,
        request: wire::AdHocProfilesDiffRequest,
        request_budget: &RequestBudget,
    ) -> Result<wire::AdHocProfilesDiffResponse, Fault> {
        let max_nodes = self.max_nodes(tenant, request.max_nodes)?;
        let max_functions = self.max_functions(tenant, request.max_functions)?;
        let (left, right) =
            tokio::try_join!(self.load(tenant, &request.left_id), self.load(tenant, &request.right_id))?;
        let (left, right) = (Arc::new(left), Arc::new(right));
        let (left_file, right_file) = (left.file(request_budget).await?, right.file(request_budget).await?);
        let declared_bytes = file::declared_bytes(&left_file) + file::declared_bytes(&right_file);
        let prefixes = self.parts.overrides.of(tenant).own_code.clone();
        let compare = move |cap| {
            let own_code = request.origins.then_some(OwnCode { prefixes: &prefixes, service: "" });
            let labels = request.with_files.then(TreeLabels::default);
            let of = |stored: &Stored, file: &Bytes, profile_type: Option<&str>| {
                let wanted = Wanted { profile_type, own_code, labels: labels.as_ref(), has_lines: false };
                file::open(&stored.name, file, wanted, cap)
            };
            let (first_left, first_right) = (of(&left, &left_file, None)?, of(&right, &right_file, None)?);
            let both_nameless = first_left.unit == DeclaredUnit::Nothing && first_right.unit == DeclaredUnit::Nothing;
            let common = first_left.types.iter().filter(|t| both_nameless || first_right.types.contains(t));
            let profile_types: Vec<String> = common.cloned().collect();
            let asked = request.profile_type.as_ref().filter(|t| profile_types.contains(t));
            let default = first_left.types.get(first_left.chosen).filter(|t| profile_types.contains(t));
            let Some(wanted) = asked.or(default).or(profile_types.first()).cloned() else {
                return Err(Fault::invalid("the two profiles have no type in common"));
            };
            let left = of(&left, &left_file, Some(&wanted))?;
            let right = of(&right, &right_file, Some(&wanted))?;
            if let (DeclaredUnit::Unit(before), DeclaredUnit::Unit(after)) = (&left.unit, &right.unit)
                && Unit::parse(before) != Unit::parse(after)
            {
                return Err(Fault::invalid(format!(
                    "the two profiles have {wanted} in different units: {before} and {after}"
                )));
            }
            let diff = Diff::new(&left.tree, &right.tree, max_nodes);
            let metadata = metadata(&left, "double");
            let table = max_functions
                .map(|rows| FunctionTableDiff::of(FunctionTable::of(&left.tree), FunctionTable::of(&right.tree), rows));
            let of_table = table.iter().flat_map(|table| &table.rows).map(|row| &row.name);
            let origins = shown_origins([right.origins, left.origins].concat(), diff.names.iter().chain(of_table));
            let flamebearer_profile = json(&Rendered::double(diff, metadata))?;
            let functions = table.map(functions::table_diff);
            Ok(wire::AdHocProfilesDiffResponse { profile_types, flamebearer_profile, functions, origins })
        };
        read(request_budget, declared_bytes, compare).await
    }
}

impl Stored {
    /// Decodes the file from Base64 within the request's memory budget.
    async fn file(self: &Arc<Self>, request_budget: &RequestBudget) -> Result<Bytes, Fault> {
        let stored = self.clone();
        let read = move || {
            let file = decode_base64(&stored.file);
            let held = file.as_ref().map_or(0, Vec::capacity);
            (file, held)
        };
        let (file, part) = request_budget.work(self.file.len(), read).await?;
        request_budget.keep(part);
        file.map(Bytes::from)
    }
}

/// Opens a file within the request's memory budget. `declared_bytes` is its declared size. `open` gets the size limit.
async fn read<T: Send + 'static>(
    request_budget: &RequestBudget,
    declared_bytes: usize,
    open: impl Fn(usize) -> Result<T, Fault> + Send + Sync + 'static,
) -> Result<T, Fault> {
    let max_bytes = file::MAX_INFLATED_BYTES;
    let told = UploadSize { bytes: declared_bytes, max_bytes, memory_per_byte: file::MEMORY_PER_BYTE };
    let tried = move |cap| {
        ReadAttempt::of(open(cap).map(|opened| (opened, 0)), |fault| {
            cap != max_bytes && matches!(fault.id, FaultId::ProfileTooLarge | FaultId::UnfoldsTooLarge)
        })
    };
    Ok(request_budget.read(told, tried).await?.0)
}

/// Returns a response without the id, the name and the time of the file.
fn render(
    mut opened: Opened,
    max_nodes: usize,
    max_functions: Option<usize>,
) -> Result<wire::AdHocProfilesGetResponse, Fault> {
    let table = max_functions.map(|rows| {
        let mut table = FunctionTable::of(&opened.tree);
        table.truncate(rows);
        table
    });
    opened.tree.truncate(max_nodes);
    let metadata = metadata(&opened, "single");
    let graph = opened.tree.flamegraph();
    let of_table = table.iter().flat_map(|table| &table.rows).map(|row| &row.name);
    Ok(wire::AdHocProfilesGetResponse {
        origins: shown_origins(opened.origins, graph.names.iter().chain(of_table)),
        flamebearer_profile: json(&Rendered::single(graph, metadata))?,
        profile_type: opened.types.get(opened.chosen).cloned().unwrap_or_default(),
        profile_types: opened.types,
        functions: table.map(functions::table),
        ..Default::default()
    })
}

fn shown_origins<'a>(origins: Vec<ListedOrigin>, names: impl Iterator<Item = &'a String>) -> Vec<FunctionOrigin> {
    let shown: HashSet<&String> = names.collect();
    origins.into_iter().filter(|origin| shown.contains(&origin.name)).map(functions::origin).collect()
}

fn line_report(opened: &Opened, function: &str) -> LineReport {
    let unit = if let DeclaredUnit::Unit(unit) = &opened.unit { unit } else { "samples" };
    report_of_profile(&opened.with_lines, function, unit)
}

fn metadata(opened: &Opened, format: &'static str) -> Metadata {
    let name = opened.types.get(opened.chosen).map_or("", String::as_str);
    match &opened.unit {
        DeclaredUnit::Nothing => Metadata::of_file(name, format),
        DeclaredUnit::Unit(unit) => Metadata::of(name, unit, format),
        DeclaredUnit::Shown { units, sample_rate } => Metadata::as_shown(name, units, *sample_rate, format),
    }
}

fn json(answer: &impl Serialize) -> Result<String, Fault> {
    serde_json::to_string(answer).map_err(|e| Fault::internal("cannot encode the response").caused_by(e))
}

#[tonic::async_trait]
impl AdHocProfileService for AdHocRpc {
    async fn upload(
        &self,
        request: Request<wire::AdHocProfilesUploadRequest>,
    ) -> Answer<wire::AdHocProfilesGetResponse> {
        let request_budget = request_budget(request.extensions());
        let answer = async { self.upload(&tenant_of(&request)?, request.into_inner(), &request_budget).await };
        answer.await.map(Response::new).map_err(to_status)
    }

    async fn get(&self, request: Request<wire::AdHocProfilesGetRequest>) -> Answer<wire::AdHocProfilesGetResponse> {
        let request_budget = request_budget(request.extensions());
        let answer = async { self.get(&tenant_of(&request)?, request.into_inner(), &request_budget).await };
        answer.await.map(Response::new).map_err(to_status)
    }

    async fn list(&self, request: Request<wire::AdHocProfilesListRequest>) -> Answer<wire::AdHocProfilesListResponse> {
        let answer = async { self.list(&tenant_of(&request)?).await };
        let profiles = answer.await.map_err(to_status)?;
        Ok(Response::new(wire::AdHocProfilesListResponse { profiles }))
    }

    async fn diff(&self, request: Request<wire::AdHocProfilesDiffRequest>) -> Answer<wire::AdHocProfilesDiffResponse> {
        let request_budget = request_budget(request.extensions());
        let answer = async { self.diff(&tenant_of(&request)?, request.into_inner(), &request_budget).await };
        answer.await.map(Response::new).map_err(to_status)
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::{ManualClock, SeededRng};
    use flamestore_limits::Limits;

    use super::*;

    fn service() -> AdHocRpc {
        AdHocRpc::new(AdHocParts {
            bucket: Bucket::in_memory(),
            overrides: Arc::new(Overrides::new(Limits::default())),
            clock: ManualClock::at_nanos(1_795_000_000_000_000_000),
            rng: Arc::new(SeededRng::new(1)),
        })
    }

    fn file(name: &str, text: &str) -> wire::AdHocProfilesUploadRequest {
        let profile = STANDARD.encode(text);
        wire::AdHocProfilesUploadRequest { name: name.into(), profile, max_nodes: None }
    }

    #[tokio::test]
    async fn uploaded_files_are_listed_shown_and_compared() {
        let (service, tenant) = (service(), TenantId::parse("a").unwrap());
        let first = service.upload(&tenant, file("x.folded", "a;b 3\n"), &RequestBudget::default()).await.unwrap();
        let second = service.upload(&tenant, file("y.folded", "a;c 4\n"), &RequestBudget::default()).await.unwrap();
        let listed = service.list(&tenant).await.unwrap();
        assert_eq!(listed.len(), 2);
        assert_eq!(listed[0].uploaded_at, 1_795_000_000_000);
        let request = wire::AdHocProfilesGetRequest { id: first.id.clone(), ..Default::default() };
        assert_eq!(service.get(&tenant, request, &RequestBudget::default()).await.unwrap(), first);
        let request = wire::AdHocProfilesDiffRequest {
            left_id: first.id,
            right_id: second.id,
            max_functions: Some(10),
            ..Default::default()
        };
        let diff = service.diff(&tenant, request, &RequestBudget::default()).await.unwrap();
        assert!(diff.flamebearer_profile.contains(r#""leftTicks":3"#), "{}", diff.flamebearer_profile);
        assert_eq!(diff.functions.unwrap().total_functions, 3);
    }

    #[tokio::test]
    async fn a_listed_name_keeps_its_letters() {
        for name in ["Größe 测试 (v1.2) #3.folded", "a_b.txt", "\"quoted\"\\", &"n".repeat(255)] {
            let service = service();
            let tenant = TenantId::parse("a").unwrap();
            service.upload(&tenant, file(name, "a 1"), &RequestBudget::default()).await.unwrap();
            assert_eq!(service.list(&tenant).await.unwrap()[0].name, name);
        }
    }

    #[tokio::test]
    async fn a_file_has_origins_and_lines_like_a_service() {
        let service = service();
        let tenant = TenantId::parse("a").unwrap();
        let budget = RequestBudget::default();
        let stacks = "price (/app/shop.py:7);dumps (/venv/site-packages/yaml/dump.py:3) 3\nprice (/app/shop.py:9) 2\n";
        let id = service.upload(&tenant, file("x", stacks), &budget).await.unwrap().id;
        let lines_of = "price (/app/shop.py)".to_owned();
        let request = wire::AdHocProfilesGetRequest { id, origins: true, lines_of, ..Default::default() };
        let shown = service.get(&tenant, request, &budget).await.unwrap();
        let mut kinds = Vec::from_iter(shown.origins.iter().map(|origin| (&origin.name[..5], &*origin.kind)));
        kinds.sort_unstable();
        assert_eq!(kinds, [("dumps", "dependency"), ("price", "own"), ("price", "own")]);
        let lines: serde_json::Value = serde_json::from_str(&shown.lines).unwrap();
        assert_eq!(
            lines["builds"][0]["files"][0]["lines"],
            serde_json::json!([{"line": 7, "self": 0, "total": 3}, {"line": 9, "self": 2, "total": 2}])
        );
    }

    #[tokio::test]
    async fn another_tenants_file_is_not_found() {
        let (service, a, b) = (service(), TenantId::parse("a").unwrap(), TenantId::parse("b").unwrap());
        let id = service.upload(&a, file("x", "a 1"), &RequestBudget::default()).await.unwrap().id;
        let kind = async |id: &str| {
            let request = wire::AdHocProfilesGetRequest { id: id.into(), ..Default::default() };
            service.get(&b, request, &RequestBudget::default()).await.unwrap_err().kind
        };
        assert_eq!(kind(&id).await, Kind::NotFound);
        assert_eq!(kind(&format!("../../a/adhoc/{id}")).await, Kind::Invalid);
    }

    #[tokio::test]
    async fn the_table_has_the_functions_that_the_graph_cuts() {
        let service = service();
        let tenant = TenantId::parse("a").unwrap();
        let budget = RequestBudget::default();
        let id = service.upload(&tenant, file("x", "a 3\nb;log 2\nc;log 2\n"), &budget).await.unwrap().id;
        let request =
            wire::AdHocProfilesGetRequest { id, max_nodes: Some(1), max_functions: Some(10), ..Default::default() };
        let table = service.get(&tenant, request, &budget).await.unwrap().functions.unwrap();
        assert_eq!((&*table.functions[0].name, table.functions[0].self_), ("log", 4));
    }
}

//! `debuginfo.v1alpha1.DebuginfoService`: uploads of debug information, their list and their deletion.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response as Page};
use flamestore_debuginfo::{
    Debuginfo, Decision, FileLabels, FileState, IncomingFile, Offer, Quality, Uploaded, unknown_build_id,
};
use flamestore_model::{BuildId, Fault, Kind, TenantId};
use flamestore_proto::debuginfo::v1alpha1 as wire;
use flamestore_proto::debuginfo::v1alpha1::debuginfo_service_server::{DebuginfoService, DebuginfoServiceServer};
use flamestore_rpc::{Access, AuditDetail, HttpRoutes, Tenants, plain_response, served, stream_body, to_status};
use http::StatusCode;
use http::request::Parts;
use prost_types::Timestamp;
use tonic::{Request, Response, Status};

use crate::context::Context;
use crate::role::Endpoints;
use crate::same_bucket;

/// Clients compare this text, and stop asking if it matches.
const DISABLED: &str = "DebugInfo upload disabled";
/// Clients compare this text, and ask again later if it matches.
const IN_PROGRESS: &str =
    "A previous upload is still in-progress and not stale yet (only stale uploads can be retried).";

const QUALITY_HEADER: &str = "x-flamestore-quality";

#[derive(Clone)]
struct DebuginfoRpc {
    context: Arc<Context>,
    is_bucket_checked: Arc<AtomicBool>,
}

/// Adds the service, and the route for the files, which come as plain HTTP bodies.
pub fn add_to(endpoints: &mut Endpoints, context: &Arc<Context>) {
    let rpc = DebuginfoRpc { context: context.clone(), is_bucket_checked: Arc::default() };
    let methods = [
        ("ShouldInitiateUpload", Access::Upload),
        ("UploadFinished", Access::Upload),
        ("ListDebuginfo", Access::Read),
        ("DeleteDebuginfo", Access::Manage),
    ];
    endpoints.grpc.add_methods(served!(DebuginfoServiceServer::new(rpc.clone())), &methods);
    let path = "/debuginfo.v1alpha1.DebuginfoService/Upload/{gnu_build_id}";
    let route = HttpRoutes::new().post(path, Access::Upload, upload);
    endpoints.add_http(route.label("debuginfo_v1alpha1_DebuginfoService_Upload").streamed().with_state(rpc));
}

fn tenant(extensions: &http::Extensions) -> Result<TenantId, Fault> {
    Tenants::of(extensions)?.single_or(Kind::Invalid).cloned()
}

async fn upload(State(rpc): State<DebuginfoRpc>, Path(build_id): Path<String>, parts: Parts, body: Body) -> Page {
    match rpc.upload(&build_id, parts, body).await {
        Ok((Uploaded::Stored | Uploaded::NotBetter, quality)) => [(QUALITY_HEADER, quality)].into_response(),
        Ok((Uploaded::NotOffered, _)) => {
            let text = format!("no upload of {build_id} was started: call ShouldInitiateUpload first\n");
            (StatusCode::PRECONDITION_FAILED, text).into_response()
        }
        Err(fault) => plain_response(fault).into_response(),
    }
}

impl DebuginfoRpc {
    /// A distributor opens the bucket only now, so that pushes do not depend on it.
    async fn store(&self) -> Result<Arc<Debuginfo>, Fault> {
        if !self.is_bucket_checked.load(Relaxed) {
            self.is_bucket_checked.store(same_bucket::check_late(&self.context).await?, Relaxed);
        }
        self.context.debuginfo()
    }

    async fn offer(
        &self,
        tenant: &TenantId,
        request: wire::ShouldInitiateUploadRequest,
    ) -> Result<(bool, &str), Fault> {
        let wire::FileMetadata { gnu_build_id, go_build_id, otel_file_id, name, r#type } =
            request.file.unwrap_or_default();
        if !self.context.config.debug_info.enabled {
            return Ok((false, DISABLED));
        }
        if gnu_build_id.is_empty() {
            return Ok((false, "The file has no GNU build id, so no profile can refer to it."));
        }
        let build_id = BuildId::parse(&gnu_build_id)?;
        // A newer client may know more qualities. The file itself is inspected in any case.
        let quality = Quality::parse(&request.quality);
        let offer =
            Offer::new(FileLabels { name, go_build_id, otel_file_id, file_type: r#type }, quality, request.force);
        let decision = self.store().await?.offer(tenant, &build_id, offer).await?;
        Ok((decision.should_upload(), reason(decision)))
    }

    /// Also returns the quality of the stored file, if there is one.
    async fn upload(&self, build_id: &str, parts: Parts, body: Body) -> Result<(Uploaded, &'static str), Fault> {
        let (tenant, build_id) = (tenant(&parts.extensions)?, BuildId::parse(build_id)?);
        if !self.context.config.debug_info.enabled {
            return Ok((Uploaded::NotOffered, ""));
        }
        let (declared_bytes, chunks) = stream_body(&parts.headers, body);
        let store = self.store().await?;
        let uploaded = store.upload(&tenant, &build_id, IncomingFile { declared_bytes, chunks }).await?;
        let stored = store.state(&tenant, &build_id).await.ok().flatten();
        Ok((uploaded, stored.map_or("", |stored| stored.quality.as_str())))
    }

    async fn find(&self, tenant: &TenantId, build_id: &str) -> Result<FileState, Fault> {
        let build_id = BuildId::parse(build_id)?;
        self.store().await?.find(tenant, &build_id).await?.ok_or_else(|| unknown_build_id(&build_id))
    }
}

fn reason(decision: Decision) -> &'static str {
    match decision {
        Decision::FirstSeen => "First time we see this Build ID, therefore please upload!",
        Decision::Stale => "A previous upload was started but not finished and is now stale, so it can be retried.",
        Decision::MayBeBetter => "This file may have more debug information than the one that the server has.",
        Decision::Forced => "The upload is forced.",
        Decision::InProgress => IN_PROGRESS,
        Decision::AlreadyStored => {
            "Debuginfo already exists and is not marked as invalid, therefore no new upload is needed."
        }
        Decision::RefusedBefore => {
            "The same file was refused within the last day: it has no names, or exceeds a limit."
        }
    }
}

#[tonic::async_trait]
impl DebuginfoService for DebuginfoRpc {
    async fn should_initiate_upload(
        &self,
        request: Request<wire::ShouldInitiateUploadRequest>,
    ) -> Result<Response<wire::ShouldInitiateUploadResponse>, Status> {
        let tenant = tenant(request.extensions()).map_err(to_status)?;
        let (should_initiate_upload, reason) = self.offer(&tenant, request.into_inner()).await.map_err(to_status)?;
        Ok(Response::new(wire::ShouldInitiateUploadResponse { should_initiate_upload, reason: reason.to_owned() }))
    }

    /// The upload itself has stored the file, so this only reports whether it has.
    async fn upload_finished(
        &self,
        request: Request<wire::UploadFinishedRequest>,
    ) -> Result<Response<wire::UploadFinishedResponse>, Status> {
        let (tenant, build_id) = (tenant(request.extensions()).map_err(to_status)?, &request.get_ref().gnu_build_id);
        match self.find(&tenant, build_id).await.map_err(to_status)? {
            FileState::Stored(_) => Ok(Response::new(wire::UploadFinishedResponse {})),
            FileState::Uploading { .. } => {
                Err(Status::failed_precondition(format!("no usable file with the build id {build_id} was uploaded")))
            }
        }
    }

    async fn list_debuginfo(
        &self,
        request: Request<wire::ListDebuginfoRequest>,
    ) -> Result<Response<wire::ListDebuginfoResponse>, Status> {
        let tenant = tenant(request.extensions()).map_err(to_status)?;
        let listed = self.store().await.map_err(to_status)?.list(&tenant).await.map_err(to_status)?;
        let object = listed.into_iter().map(|(build_id, state)| metadata(build_id, state)).collect();
        Ok(Response::new(wire::ListDebuginfoResponse { object }))
    }

    async fn delete_debuginfo(
        &self,
        request: Request<wire::DeleteDebuginfoRequest>,
    ) -> Result<Response<wire::DeleteDebuginfoResponse>, Status> {
        let tenant = tenant(request.extensions()).map_err(to_status)?;
        let build_id = BuildId::parse(&request.get_ref().gnu_build_id).map_err(to_status)?;
        self.store().await.map_err(to_status)?.delete(&tenant, &build_id).await.map_err(to_status)?;
        let mut response = Response::new(wire::DeleteDebuginfoResponse {});
        response.extensions_mut().insert(AuditDetail(build_id.to_string()));
        Ok(response)
    }
}

fn metadata(gnu_build_id: String, state: FileState) -> wire::ObjectMetadata {
    let file = |FileLabels { name, go_build_id, otel_file_id, file_type }| {
        Some(wire::FileMetadata { gnu_build_id, go_build_id, otel_file_id, name, r#type: file_type })
    };
    let time =
        |ms: i64| Some(Timestamp { seconds: ms.div_euclid(1000), nanos: ms.rem_euclid(1000) as i32 * 1_000_000 });
    let size = |bytes: u64| i64::try_from(bytes).unwrap_or(i64::MAX);
    match state {
        FileState::Uploading { file: labels, started_ms } => wire::ObjectMetadata {
            file: file(labels),
            state: wire::object_metadata::State::Uploading.into(),
            started_at: time(started_ms),
            ..wire::ObjectMetadata::default()
        },
        FileState::Stored(stored) => wire::ObjectMetadata {
            file: file(stored.file),
            state: wire::object_metadata::State::Uploaded.into(),
            started_at: time(stored.started_ms),
            finished_at: time(stored.finished_ms),
            size_bytes: size(stored.file_bytes),
            quality: stored.quality.as_str().to_owned(),
            used_at: time(stored.used_ms),
            table_bytes: size(stored.table_bytes),
        },
    }
}

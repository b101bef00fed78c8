//! `debuginfo.v1alpha1.DebuginfoService`, disabled: the server does not symbolise addresses, so it needs no debug
//! information. Agents ask before they upload, and continue without an upload.

use axum::extract::Path;
use axum::response::{IntoResponse, Response as Page};
use flamestore_model::{Fault, Kind};
use flamestore_proto::debuginfo::v1alpha1 as wire;
use flamestore_proto::debuginfo::v1alpha1::debuginfo_service_server::{DebuginfoService, DebuginfoServiceServer};
use flamestore_rpc::{Access, HttpRoutes, Tenants, plain_response, served, to_status};
use http::StatusCode;
use http::request::Parts;
use tonic::{Request, Response, Status};

use crate::role::Endpoints;

/// Clients compare this text and stop asking if it matches.
const DISABLED: &str = "DebugInfo upload disabled";
/// Allowed number of hexadecimal digits of a build id.
const BUILD_ID_DIGITS: std::ops::RangeInclusive<usize> = 2..=40;

/// The disabled service.
#[derive(Debug, Clone, Copy)]
struct DebuginfoRpc;

/// Adds the service, and the route for plain HTTP uploads, which rejects all requests.
pub fn add_to(endpoints: &mut Endpoints) {
    let methods = [
        ("ShouldInitiateUpload", Access::Write),
        ("UploadFinished", Access::Write),
        ("ListDebuginfo", Access::Read),
        ("DeleteDebuginfo", Access::Manage),
    ];
    endpoints.grpc.add_methods(served!(DebuginfoServiceServer::new(DebuginfoRpc)), &methods);
    let path = "/debuginfo.v1alpha1.DebuginfoService/Upload/{gnu_build_id}";
    let route = HttpRoutes::new().post(path, Access::Write, upload).label("debuginfo_v1alpha1_DebuginfoService_Upload");
    endpoints.add_http(route);
}

fn check_tenant(extensions: &http::Extensions) -> Result<(), Fault> {
    Tenants::of(extensions)?.single_or(Kind::Invalid).map(drop)
}

async fn upload(Path(build_id): Path<String>, parts: Parts) -> Page {
    match check_tenant(&parts.extensions).and_then(|()| checked(&build_id)) {
        Err(fault) => plain_response(fault).into_response(),
        Ok(()) => {
            let text = format!("no upload of {build_id} was started: call ShouldInitiateUpload first ({DISABLED})\n");
            (StatusCode::PRECONDITION_FAILED, text).into_response()
        }
    }
}

fn checked(build_id: &str) -> Result<(), Fault> {
    if BUILD_ID_DIGITS.contains(&build_id.len()) && build_id.bytes().all(|c| c.is_ascii_hexdigit()) {
        return Ok(());
    }
    Err(Fault::invalid("gnu_build_id must be 2 to 40 hexadecimal digits"))
}

fn unknown(build_id: &str) -> Fault {
    match checked(build_id) {
        Ok(()) => Fault::new(Kind::NotFound, format!("there is no debug information of {build_id}: {DISABLED}")),
        Err(fault) => fault,
    }
}

#[tonic::async_trait]
impl DebuginfoService for DebuginfoRpc {
    async fn should_initiate_upload(
        &self,
        request: Request<wire::ShouldInitiateUploadRequest>,
    ) -> Result<Response<wire::ShouldInitiateUploadResponse>, Status> {
        check_tenant(request.extensions()).map_err(to_status)?;
        let reason = DISABLED.to_owned();
        Ok(Response::new(wire::ShouldInitiateUploadResponse { should_initiate_upload: false, reason }))
    }

    async fn upload_finished(
        &self,
        request: Request<wire::UploadFinishedRequest>,
    ) -> Result<Response<wire::UploadFinishedResponse>, Status> {
        check_tenant(request.extensions()).map_err(to_status)?;
        Err(to_status(unknown(&request.get_ref().gnu_build_id)))
    }

    async fn list_debuginfo(
        &self,
        request: Request<wire::ListDebuginfoRequest>,
    ) -> Result<Response<wire::ListDebuginfoResponse>, Status> {
        check_tenant(request.extensions()).map_err(to_status)?;
        Ok(Response::new(wire::ListDebuginfoResponse::default()))
    }

    async fn delete_debuginfo(
        &self,
        request: Request<wire::DeleteDebuginfoRequest>,
    ) -> Result<Response<wire::DeleteDebuginfoResponse>, Status> {
        check_tenant(request.extensions()).map_err(to_status)?;
        Err(to_status(unknown(&request.get_ref().gnu_build_id)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_build_ids_are_reported_as_invalid() {
        for bad in ["", "a", "xyz", &"a".repeat(41), "ab/../cd"] {
            assert_eq!(unknown(bad).kind, Kind::Invalid, "{bad}");
        }
        assert_eq!(unknown("DEADbeef").kind, Kind::NotFound);
    }
}

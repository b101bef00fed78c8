//! Serves Connect, gRPC, gRPC-web and plain HTTP on one port. Also checks credentials and tenants, and converts errors.
//!
//! A service implements only the trait that tonic generates. [`Router`] adds the other protocols and returns a
//! [`ProcessService`] for the listeners:
//!
//! ```ignore
//! let service = Router::new(RpcRoutes::of(served!(PusherServiceServer::new(pusher), caps.push), Access::Write))
//!     .plain(HttpRoutes::new().post("/ingest", Access::Write, ingest))
//!     .tenancy(Tenancy::Several)
//!     .gate(gate)
//!     .build()?;
//! ```
//!
//! Handlers get their tenants from [`Tenants`] and return faults with [`to_status`] or [`plain_response`].

pub mod body_budget;
pub mod caps;
pub mod errors;
mod internal;
pub mod json;
pub mod observe;
mod plain;
mod report;
mod response_budget;
pub mod router;
pub mod tenant;

mod accept;
mod body;
mod connect;
mod dispatch;
mod encoding;
mod escape;
mod gate;
mod grafana;
mod grpc;
mod guard;
mod gzip;
mod health;
mod methods;
mod origin;
mod paths;
mod pushes;
mod route_table;
mod routes;
mod tenant_shares;
mod timeout;
mod zstandard;

pub use accept::Capabilities;
pub use body::{read_body, read_raw_body, request_budget, stream_body};
pub use body_budget::{BodyBudget, BodyLimits};
pub use caps::BodyCaps;
pub use dispatch::ProcessService;
pub use encoding::accepts_encoding;
pub use errors::{plain_message, plain_response, to_status};
pub use escape::{header_text, html_text};
pub use flamestore_auth::{SessionId, TenantScope};
pub use gate::{
    AccessObserver, AuditDetail, Connection, Gate, LOGIN_COOKIE, RefusedRequest, Requester, SESSION_COOKIE, challenge,
};
pub use grafana::Grafana;
pub use guard::Guard;
pub use internal::is_internal;
pub use observe::{ObservedRequest, RequestObserver};
pub use origin::OwnOrigins;
pub use paths::PathPrefix;
pub use pushes::{FoundProfiles, PushFacts, PushObserver, PushTrace};
pub use response_budget::{ResponseBudget, ResponseMemory};
pub use route_table::DeclaredRoute;
pub use router::Router;
pub use routes::{Access, HttpRoutes, RpcRoutes, RpcService};
pub use tenant::{TENANT_HEADER, Tenancy, Tenants};

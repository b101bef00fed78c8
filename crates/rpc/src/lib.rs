//! Serves Connect, gRPC, gRPC-web and plain HTTP on one port. Also reads the tenants of requests and converts errors.
//!
//! A service implements only the trait that tonic generates. [`Router`] adds the other protocols and returns a
//! [`ProcessService`] for the listeners:
//!
//! ```ignore
//! let service = Router::new(Routes::new(served!(PusherServiceServer::new(pusher), caps.push)))
//! .tenancy(Tenancy::new(config.multitenancy)) .observer(metrics) .plain(axum::Router::new().route("/ingest",
//! named("ingest", post(ingest)))) .build()?;
//! ```
//!
//! Handlers get their tenants from [`Tenants`] and return faults with [`to_status`] or [`plain_response`].

pub mod body_budget;
pub mod caps;
pub mod decode_budget;
pub mod errors;
mod internal;
pub mod json;
pub mod observe;
mod report;
pub mod router;
pub mod tenant;

mod accept;
mod body;
mod connect;
mod encoding;
mod escape;
mod grpc;
mod gzip;
mod health;
mod methods;
mod origin;
mod overdraft;
mod zstandard;

pub use accept::Capabilities;
pub use body::{fault_in, read_body};
pub use body_budget::BodyBudget;
pub use caps::BodyCaps;
pub use decode_budget::{DecodeBudget, DecodeReservation, ReadAttempt, RequestBudget, UploadSize};
pub use encoding::accepts_encoding;
pub use errors::{plain_response, to_status};
pub use escape::{header_text, html_text};
pub use observe::{ObservedRequest, RequestObserver, named};
pub use report::QueryReport;
pub use router::{ProcessService, Router};
pub use tenant::{TENANT_HEADER, Tenancy, Tenants};

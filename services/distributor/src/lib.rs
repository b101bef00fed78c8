//! The distributor: receives uploads in every protocol and format, checks labels, quotas and rate limits, and sends the
//! profiles to ingesters ([`Distributor::push`]). It stores nothing, so any number can run.

mod admission;
mod content_id;
mod discovery;
pub mod grpc;
pub mod http;
mod import;
mod metrics;
mod namespaces;
mod observe;
pub mod otlp;
pub mod otlp_grpc;
pub mod otlp_http;
mod own_clock;
mod pauses;
mod push;
pub mod push_message;
mod rates;
mod raw;
mod reading;
mod receipt;
mod refusals;
mod repeats;
mod ring;
mod role;
mod scrape;
mod sick;
mod undecoded;

pub use metrics::DistributorMetrics;
pub use push::{Distributor, DistributorParts};
pub use receipt::PushReceipt;
pub use role::ROLE;

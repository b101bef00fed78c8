//! Access to object stores: buckets with a prefix, create-only puts and durable local files.
//!
//! The consistency of the database depends on create-only puts: one [`Bucket::put_create`] commits a block, and a
//! second writer gets [`Put::AlreadyExists`]. This crate does not depend on the content of the objects.

mod account;
mod activity;
mod aws_profile;
mod bucket;
mod credentials;
mod deleted;
mod durable;
mod endpoint;
mod hedge;
mod outage;
mod private_dir;
mod query_wait;
mod ranges;
mod refusal;
mod request_slots;

pub mod azure;
pub mod disk_cache;
pub mod document;
pub mod environment;
pub mod gcs;
pub mod observe;
pub mod remote;
pub mod s3;
pub mod sealed;
pub mod self_test;

pub use account::Account;
pub use bucket::{Bucket, LOCAL_GAP_BYTES, MAX_PARALLEL_RANGES, Object, PART_BYTES, Put, REMOTE_GAP_BYTES};
pub use disk_cache::{DiskCache, Immutable, Sound};
pub use environment::Environment;
pub use observe::{BucketCall, BucketObserver, BucketOperation};
pub use private_dir::create_private_dir;
pub use refusal::{is_disk_full, is_read_only};

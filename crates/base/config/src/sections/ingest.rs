//! Settings of ingestion: distributor, log, heads.

use std::time::Duration;

use crate::endpoint::Endpoint;
use crate::key::{active, ours};
use crate::setting::{positive, section};

const OTLP_GRPC_PORT: u16 = 4317;
const OTLP_HTTP_PORT: u16 = 4318;

section! {
    pub struct DistributorSection {
        /// Timeout of a push to an ingester.
        push_timeout: Duration = "5s", active("distributor.pushtimeout", "distributor.push.timeout");
        /// With multi-tenancy, all profiles of a tenant that sends at most this many bytes a second go to one ingester;
        /// 0 = each service is placed on its own.
        small_tenant_bytes: usize = "131072", ours("distributor.small_tenant_bytes", "distributor.small-tenant-bytes");
        /// Maximum total size of the request bodies in progress, as received. Further requests wait, then get 503. One
        /// body at a time may exceed it.
        max_inflight_bytes: usize = "67108864",
            ours("distributor.max_inflight_bytes", "distributor.max-inflight-bytes");
        /// Memory budget for decompressing and decoding requests, in bytes. Further requests wait, then get 503. A
        /// larger request is decoded alone, if the memory limit allows it.
        max_decoding_bytes: usize = "268435456",
            ours("distributor.max_decoding_bytes", "distributor.max-decoding-bytes");
        /// Maximum large uploads decoded concurrently; 0 = the number of cores.
        max_concurrent_decodes: usize = "0",
            ours("distributor.max_concurrent_decodes", "distributor.max-concurrent-decodes");
        /// Additional OTLP listener, as `host:port`. An empty `grpc:` section means 0.0.0.0:4317. The HTTP port always
        /// accepts OTLP.
        otlp_grpc: Option<Endpoint> = "",
            ours("distributor.receivers.otlp.protocols.grpc.endpoint", "distributor.otlp-grpc-endpoint"),
            endpoint(OTLP_GRPC_PORT);
        /// Second additional OTLP listener. An empty `http:` section means 0.0.0.0:4318. Both listeners accept gRPC and
        /// HTTP.
        otlp_http: Option<Endpoint> = "",
            ours("distributor.receivers.otlp.protocols.http.endpoint", "distributor.otlp-http-endpoint"),
            endpoint(OTLP_HTTP_PORT);
    }
}

section! {
    pub struct IngesterSection {
        /// Total size of all heads that triggers a flush; auto = as much as the memory limit allows.
        max_head_bytes: usize = "auto", ours("ingester.max_head_bytes", "ingester.max-head-bytes");
        /// Head age that triggers a flush; `pyroscopedb.max_block_duration` also applies.
        max_head_age: Duration = "15m", ours("ingester.max_head_age", "ingester.max-head-age"), positive;
        /// Uploads the write-ahead log to the WAL archive after (`async`) or before (`sync`) a push is acknowledged, so that
        /// it survives a lost disk. With S3, GCS or Azure, `auto` waits for the upload while the bucket works, and
        /// acknowledges from the disk while it fails or stalls. With a directory, it is `async` for a single process whose
        /// data folder is on another disk, and otherwise `none`. With a replication factor above 1, it is `sync`.
        log_copy: String = "auto", ours("ingester.log_copy", "ingester.log-copy")
            .one_of(&["auto", "none", "async", "sync"]);
        /// Minimum time between two uploads to the WAL archive; 0 = 1s with `async`, 500ms with `sync`, and 500ms on average
        /// with `auto`. Above 1s, `auto` is `async`.
        log_copy_interval: Duration = "0s", ours("ingester.log_copy_interval", "ingester.log-copy-interval");
        /// Above 1, selects `sync` for `ingester.log_copy`. The bucket does the replication.
        replication_factor: u64 = "1",
            active("ingester.lifecycler.ring.replication_factor", "distributor.replication-factor");
        /// Size of a write-ahead log segment.
        wal_segment_bytes: u64 = "134217728", ours("ingester.wal_segment_bytes", "ingester.wal-segment-bytes");
        /// Maximum size of a group commit.
        wal_commit_bytes: usize = "1048576", ours("ingester.wal_commit_bytes", "ingester.wal-commit-bytes");
        /// Maximum bytes queued for the write-ahead log. Further pushes wait, then get 503.
        wal_queue_bytes: usize = "33554432", ours("ingester.wal_queue_bytes", "ingester.wal-queue-bytes");
        /// Name of this ingester in the ring and in its blocks; empty = the hostname.
        id: String = "", active("ingester.lifecycler.id", "ingester.lifecycler.ID");
        /// Address advertised in the ring; empty = detected.
        address: String = "", active("ingester.lifecycler.address", "ingester.lifecycler.addr");
        /// Port at which other members reach the gRPC port of an ingester. 0 or the HTTP port =
        /// server.grpc_listen_port.
        port: u16 = "0", active("ingester.lifecycler.port", "ingester.lifecycler.port");
        /// Availability zone of this ingester.
        availability_zone: String = "", active("ingester.lifecycler.availability_zone", "ingester.availability-zone");
    }
}

fn endpoint(default_port: u16) -> impl Fn(Option<String>) -> Result<Option<Endpoint>, String> {
    move |text| text.map(|text| Endpoint::parse(&text, default_port)).transpose()
}

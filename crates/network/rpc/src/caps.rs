//! Size limits of requests.

/// Default limit of a push. It equals Pyroscope's default of `ingestion_body_limit_mb`.
pub const PUSH_BYTES: usize = 256 << 20;
/// Limit of all other messages.
pub const MESSAGE_BYTES: usize = 100 << 20;
/// Limit of messages about debug information, which are small.
pub const DEBUGINFO_BYTES: usize = 5 << 20;
/// Limit of a health check. No memory budget counts it.
const PROBE_BYTES: usize = 4 << 10;

/// Limits of inflated RPC messages, in bytes.
#[derive(Debug, Clone, Copy)]
pub struct BodyCaps {
    pub push: usize,
    pub debuginfo: usize,
    pub other: usize,
}

impl Default for BodyCaps {
    fn default() -> Self {
        BodyCaps { push: PUSH_BYTES, debuginfo: DEBUGINFO_BYTES, other: MESSAGE_BYTES }
    }
}

impl BodyCaps {
    /// Returns the limit for a path such as `/push.v1.PusherService/Push`.
    pub fn of(&self, path: &str) -> usize {
        if path.starts_with("/push.") || path.starts_with("/opentelemetry.") {
            self.push
        } else if path.starts_with("/debuginfo.") {
            self.debuginfo
        } else if path.starts_with("/grpc.health.") {
            PROBE_BYTES
        } else {
            self.other
        }
    }
}

/// Prepares a generated server for the router. Enables gzip in both directions, and replaces tonic's limit of 4 MB for
/// inflated messages. The default limit is [`MESSAGE_BYTES`].
///
/// ```ignore
/// let routes = Routes::new(served!(PusherServiceServer::new(pusher), caps.push));
/// ```
#[macro_export]
macro_rules! served {
    ($server:expr) => {
        $crate::served!($server, $crate::caps::MESSAGE_BYTES)
    };
    ($server:expr, $cap:expr) => {
        $server
            .accept_compressed(::tonic::codec::CompressionEncoding::Gzip)
            .send_compressed(::tonic::codec::CompressionEncoding::Gzip)
            .max_decoding_message_size($cap)
            .max_encoding_message_size(usize::MAX)
    };
}

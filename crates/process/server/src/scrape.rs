//! Requests to the URLs of `pyroscope.scrape_profiles`, with the CAs, credentials and headers of `outbound`.

use std::time::Duration;

use flamestore_model::Fault;
use http::StatusCode;

use crate::outbound::{Outbound, failed};

/// Returns any status with its body. Stops reading when the body has more than `max_bytes`.
pub async fn get(
    outbound: &Outbound,
    url: &str,
    timeout: Duration,
    max_bytes: usize,
) -> Result<(StatusCode, Vec<u8>), Fault> {
    let (mut response, mut body) = (outbound.destination(url, None, timeout)?.get("").await?, Vec::new());
    while body.len() <= max_bytes
        && let Some(chunk) = response.chunk().await.map_err(failed)?
    {
        body.extend_from_slice(&chunk);
    }
    Ok((response.status(), body))
}

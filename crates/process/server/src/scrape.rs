//! Requests for profiles and for lists of pods, whose bodies the caller reads piece by piece.

use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use flamestore_model::Fault;
use flamestore_trust::{Cas, ServerTrust};
use http::StatusCode;

use crate::outbound::{Outbound, failed};

pub struct OpenResponse(reqwest::Response);

impl OpenResponse {
    /// Returns a response with any status. The timeout covers its body.
    pub async fn get(
        client: &Outbound,
        url: &str,
        token_file: Option<&Path>,
        timeout: Duration,
    ) -> Result<Self, Fault> {
        client.destination(url, token_file, timeout)?.get("", &[]).await.map(OpenResponse)
    }

    pub fn status(&self) -> StatusCode {
        self.0.status()
    }

    pub async fn chunk(&mut self) -> Result<Option<Bytes>, Fault> {
        self.0.chunk().await.map_err(failed)
    }
}

/// No CA has signed a certificate for the address of a pod. Any is accepted, because the requests have no credentials.
pub fn client_for_pods() -> Result<Outbound, Fault> {
    Outbound::direct(ServerTrust::Any)
}

pub fn client_for_api_server(ca_file: &Path) -> Result<Outbound, Fault> {
    Outbound::direct(ServerTrust::Only(Cas::load("discovery.service_account_dir", &[ca_file.to_owned()])?))
}

//! Requests to a profiled service. It gets neither the credentials nor the certificate for the server.

use std::io::Read;

use flamestore_record::Fetch;
use flamestore_trust::ServerTrust;
use ureq::Agent;

use super::{tls, transport};
use crate::cli::Connection;
use crate::failure::Failure;

pub(crate) fn fetcher(connection: &Connection) -> Result<Fetch, Failure> {
    let anonymous = Connection { tls_cert: None, tls_key: None, ..connection.clone() };
    // An idle connection would break with the next restart of the service.
    let config = Agent::config_builder().http_status_as_error(false).max_idle_connections(0).build();
    let agent = transport::agent(config, tls::config(&anonymous, ServerTrust::System)?);
    Ok(Box::new(move |url, timeout, max_bytes| {
        let words = |error| match error {
            ureq::Error::Timeout(_) => format!("timeout after {} s", timeout.as_secs()),
            error => error.to_string(),
        };
        let answer = agent.get(url).config().timeout_global(Some(timeout)).build().call().map_err(words)?;
        let (status, mut body) = (answer.status(), Vec::new());
        let read = answer.into_body().into_reader().take(max_bytes as u64 + 1).read_to_end(&mut body);
        read.map(|_| (status, body)).map_err(|error| words(error.into()))
    }))
}

//! Sends messages of the Model Context Protocol.

use http::StatusCode;
use http::header::{ACCEPT, CONTENT_TYPE};
use serde_json::Value;

use super::{Client, refusal};
use crate::failure::Failure;

impl Client {
    /// Returns the JSON-RPC reply, which can also come with an error status. A notification gets none.
    pub(crate) fn post_mcp(&self, headers: &[(&str, &str)], message: &[u8]) -> Result<Option<Value>, Failure> {
        let post = self.agent.post(format!("{}/mcp", self.url)).header(ACCEPT, "application/json, text/event-stream");
        let post = headers.iter().fold(self.with_headers(post), |post, (name, value)| post.header(*name, *value));
        let sent = post.header(CONTENT_TYPE, "application/json").send(message);
        let mut response = match sent {
            Ok(response) if matches!(response.status(), StatusCode::BAD_REQUEST | StatusCode::NOT_FOUND) => response,
            sent => self.succeeded(sent)?,
        };
        let body = response.body_mut().read_to_vec().map_err(|e| self.unreachable(&e))?;
        let reply = serde_json::from_slice(&body).ok().filter(|reply: &Value| reply.get("jsonrpc").is_some());
        match (reply, response.status()) {
            (Some(reply), _) => Ok(Some(reply)),
            (None, StatusCode::ACCEPTED) => Ok(None),
            (None, StatusCode::OK) => Err(Failure::bad_answer("it is not JSON-RPC: check --url")),
            (None, status) => Err(refusal(status, &body, self.login.as_ref()).at(format!("{}/mcp", self.url))),
        }
    }
}

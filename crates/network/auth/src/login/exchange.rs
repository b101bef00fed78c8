//! The requests to a provider at the end of a login: for the tokens, and for further claims.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use form_urlencoded::{Serializer, byte_serialize};
use serde::Deserialize;
use serde_json::{Map, Value};

use super::discovery::Endpoints;
use super::flow::Attempt;
use super::{LoginClient, shown};
use crate::network::{IssuerRequest, IssuerResponse};
use crate::refusal::{AuthRefusal, RefusalReason};

#[derive(Default, Deserialize)]
struct TokenResponse {
    id_token: Option<String>,
    access_token: Option<String>,
    error: Option<String>,
    error_description: Option<String>,
}

pub(super) struct Tokens {
    pub id_token: String,
    pub access_token: Option<String>,
}

impl LoginClient {
    pub(super) async fn redeem(
        &self,
        endpoints: &Endpoints,
        attempt: &Attempt,
        code: &str,
    ) -> Result<Tokens, AuthRefusal> {
        let response = self.ask(self.token_request(endpoints, attempt, code)).await?;
        let status = response.status;
        let message = match serde_json::from_slice(&response.body).unwrap_or_default() {
            TokenResponse { id_token: Some(id_token), access_token, .. } if status.is_success() => {
                return Ok(Tokens { id_token, access_token });
            }
            TokenResponse { error: Some(error), error_description, .. } => {
                let secrets = self.client_secret.iter().map(String::as_str).chain([code]);
                let words = format!("{error}: {}", error_description.unwrap_or_default());
                let words = secrets.fold(words, |words, secret| words.replace(secret, "…"));
                format!("the provider refuses the code ({}): {}", shown(words.trim_end_matches(": ")), causes(&error))
            }
            _ => {
                format!("the provider answers {status} without an ID token: check that the client uses OpenID Connect")
            }
        };
        Err(RefusalReason::LoginFailed.because(message))
    }

    fn token_request(&self, endpoints: &Endpoints, attempt: &Attempt, code: &str) -> IssuerRequest {
        let mut form = Serializer::new(String::new());
        form.append_pair("grant_type", "authorization_code")
            .append_pair("code", code)
            .append_pair("redirect_uri", &attempt.redirect_uri)
            .append_pair("code_verifier", &attempt.code_verifier);
        let methods = endpoints.token_endpoint_auth_methods_supported.as_ref();
        let takes_basic = methods.is_none_or(|methods| methods.iter().any(|method| method == "client_secret_basic"));
        let mut authorization = None;
        match &self.client_secret {
            Some(secret) if takes_basic => {
                // RFC 6749 encodes both parts, unlike other uses of Basic.
                let parts = [&self.client_id, secret].map(|part| String::from_iter(byte_serialize(part.as_bytes())));
                authorization = Some(format!("Basic {}", BASE64_STANDARD.encode(parts.join(":"))));
            }
            secret => {
                form.append_pair("client_id", &self.client_id);
                form.extend_pairs(secret.iter().map(|secret| ("client_secret", secret)));
            }
        }
        IssuerRequest { url: endpoints.token_endpoint.clone(), authorization, form: Some(form.finish()) }
    }

    /// Returns the claims that some providers leave out of the ID token, such as long lists of groups. The inner error is
    /// a lasting one, with which a login can go on.
    pub(super) async fn user_info(
        &self,
        url: &str,
        access_token: &str,
    ) -> Result<Result<Map<String, Value>, String>, AuthRefusal> {
        let request =
            IssuerRequest { authorization: Some(format!("Bearer {access_token}")), ..IssuerRequest::get(url) };
        let parse =
            |body: Vec<u8>| serde_json::from_slice(&body).map_err(|_| "the response is not a JSON object".into());
        Ok(self.ask(request).await?.into_body().and_then(parse))
    }

    /// An outage ends the login. Otherwise a session could lack rights for its whole lifetime.
    async fn ask(&self, request: IssuerRequest) -> Result<IssuerResponse, AuthRefusal> {
        let down = |why: &str| {
            RefusalReason::ProviderUnavailable.because(format!("the provider cannot finish the login: {why}"))
        };
        let response = (self.call)(request).await.map_err(|why| down(&why))?;
        let status = response.status;
        if status.is_server_error() || status == http::StatusCode::TOO_MANY_REQUESTS {
            return Err(down(&format!("it answers {status}")));
        }
        Ok(response)
    }
}

/// Providers differ in their error codes, so only the two standard ones are trusted.
fn causes(error: &str) -> &'static str {
    match error {
        "invalid_grant" => "it has expired, or was used before",
        "invalid_client" => "check `client_id` and `client_secret_file` in auth.file",
        _ => "it has expired or was used before, or `client_id` or `client_secret_file` in auth.file is wrong",
    }
}

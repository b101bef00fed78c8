//! The messages for error responses.

use http::StatusCode;
use prost::Message;

use crate::client::target::{Login, STORED};
use crate::failure::{Exit, Failure, OLDER_SERVER};

/// Maximum number of characters that are shown from an error response in an unknown format.
const MAX_REFUSAL_CHARS: usize = 500;

/// `google.rpc.Status`, the format of OTLP errors.
#[derive(Clone, PartialEq, Message)]
struct RpcStatus {
    #[prost(int32, tag = "1")]
    code: i32,
    #[prost(string, tag = "2")]
    message: String,
}

/// Converts an error response to a failure. `login` is that of the request.
pub(super) fn refusal(status: StatusCode, body: &[u8], login: Option<&Login>) -> Failure {
    let exit = match status {
        StatusCode::NOT_IMPLEMENTED => Exit::Refused,
        status if status.is_server_error() => Exit::ServerFailed,
        _ => Exit::Refused,
    };
    let verb = if exit == Exit::Refused { "refused" } else { "failed" };
    let words = sentence(body).unwrap_or_else(|| status.canonical_reason().unwrap_or("no reason given").to_owned());
    let advice = advice(status, &words, login).map(|advice| format!("; {advice}")).unwrap_or_default();
    let words = match login {
        Some(login) => login.masked(words),
        None => words,
    };
    Failure::new(exit, format!("the server {verb} ({}): {words}{advice}", status.as_u16()))
}

/// Returns the remedy for a 401, a 403, or an unknown path, parameter or field.
fn advice(status: StatusCode, words: &str, login: Option<&Login>) -> Option<String> {
    // Servers also answer 401 to a missing or invalid tenant.
    let words = words.to_ascii_lowercase();
    let is_about_tenant = ["org id", "orgid", "tenant id"].iter().any(|word| words.contains(word));
    let has_unknown_name = ["no such parameter", "unknown field `"].iter().any(|word| words.contains(word));
    Some(match (status, login) {
        (StatusCode::BAD_REQUEST, _) if has_unknown_name => OLDER_SERVER.to_owned(),
        (StatusCode::UNAUTHORIZED, Some(login)) if login.source == STORED && words == "no org id" => {
            "your login has several tenants: choose with --tenant or FLAMESTORE_TENANT".to_owned()
        }
        (StatusCode::UNAUTHORIZED, _) if is_about_tenant => "check --tenant or FLAMESTORE_TENANT".to_owned(),
        (StatusCode::UNAUTHORIZED, None) => {
            "run `flamectl login`, set FLAMESTORE_TOKEN or FLAMESTORE_BASIC_AUTH, or use --tls-cert".to_owned()
        }
        (StatusCode::UNAUTHORIZED, Some(login)) if login.source == STORED => "run `flamectl login`".to_owned(),
        (StatusCode::UNAUTHORIZED, Some(login)) => format!("check {}", login.source),
        (StatusCode::FORBIDDEN, _) if words.contains("only the tenant anonymous") => {
            "flamectl sends that of --tenant or FLAMESTORE_TENANT".to_owned()
        }
        // A refusal that names a setting of the server has its own remedy.
        (StatusCode::FORBIDDEN, _) if !words.contains("auth.") => "use another credential or --tenant, or ask the operator for access".to_owned(),
        (StatusCode::NOT_FOUND, _) if words == "404 page not found" => {
            "check the URL and the version of the server; in a cluster, push to a distributor and query a query-frontend".to_owned()
        }
        _ => return None,
    })
}

/// Returns the message of an error response, which can be JSON, OTLP protobuf or plain text.
fn sentence(body: &[u8]) -> Option<String> {
    if let Ok(json) = serde_json::from_slice::<serde_json::Value>(body) {
        let message = json.get("message").and_then(|m| m.as_str()).filter(|m| !m.is_empty());
        return message.map(str::to_owned);
    }
    match std::str::from_utf8(body) {
        Ok(text) if !text.contains(|c: char| c.is_control() && !c.is_whitespace()) => {
            let text: String = text.trim().chars().take(MAX_REFUSAL_CHARS).collect();
            Some(text).filter(|t| !t.is_empty())
        }
        _ => RpcStatus::decode(body).ok().map(|s| s.message).filter(|m| !m.is_empty()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_servers_own_words_are_shown_in_every_form_they_come_in() {
        let say = |status: u16, body: &[u8]| refusal(StatusCode::from_u16(status).unwrap(), body, None);
        let connect = say(400, br#"{"code":"invalid_argument","message":"no such label"}"#);
        assert_eq!(connect, Failure::new(Exit::Refused, "the server refused (400): no such label"));
        let otlp = RpcStatus { code: 3, message: "no dictionary".into() }.encode_to_vec();
        assert_eq!(say(400, &otlp).message, "the server refused (400): no dictionary");
        assert_eq!(say(404, b"no such block\n").message, "the server refused (404): no such block");
        assert_eq!(say(413, b"").message, "the server refused (413): Payload Too Large");
    }

    #[test]
    fn an_unknown_path_points_to_the_url() {
        let message = refusal(StatusCode::NOT_FOUND, b"404 page not found\n", None).message;
        assert_eq!(
            message,
            "the server refused (404): 404 page not found; check the URL and the version of the server; in a cluster, \
             push to a distributor and query a query-frontend"
        );
    }

    #[test]
    fn only_what_may_pass_later_counts_as_a_failure_of_the_server() {
        let exit = |status: u16| refusal(StatusCode::from_u16(status).unwrap(), b"x", None).exit;
        assert_eq!([400, 401, 429, 501].map(exit), [Exit::Refused; 4]);
        assert_eq!([500, 503, 504].map(exit), [Exit::ServerFailed; 3]);
    }
}

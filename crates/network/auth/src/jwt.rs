//! The parts and claims of a signed JWT (RFC 7519).

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::refusal::{AuthRefusal, RefusalReason};
use crate::scheme::Scheme;

const MAX_JWT_BYTES: usize = 64 << 10;
const MAX_SUBJECT_CHARS: usize = 255;
/// The allowed difference between the clocks of the issuer and the server.
const LEEWAY_SECONDS: f64 = 60.0;

/// Keys and addresses of keys in the header are ignored: only the credentials file says which keys count.
#[derive(Deserialize)]
struct Header {
    alg: String,
    kid: Option<String>,
    crit: Option<Value>,
}

/// A JWT whose signature has not been checked.
pub(crate) struct Jwt<'a> {
    pub algorithm: String,
    pub key_id: Option<String>,
    /// The text that the signature covers.
    pub signed: &'a str,
    pub signature: Vec<u8>,
    has_critical_extensions: bool,
    claims: Map<String, Value>,
    /// The e-mail addresses that any source of the claims calls unverified.
    unverified: Vec<String>,
}

pub(crate) fn invalid(why: &str) -> AuthRefusal {
    RefusalReason::InvalidJwt.because(format!("invalid JWT: {why}"))
}

impl<'a> Jwt<'a> {
    /// Returns `None` if the token is not a JWT.
    pub(crate) fn parse(token: &'a [u8]) -> Option<Self> {
        let token = str::from_utf8(token).ok().filter(|token| token.len() <= MAX_JWT_BYTES)?;
        let (signed, signature) = token.rsplit_once('.')?;
        let (header, claims) = signed.split_once('.')?;
        let bytes = |part: &str| BASE64_URL_SAFE_NO_PAD.decode(part).ok();
        let header: Header = serde_json::from_slice(&bytes(header)?).ok()?;
        let claims = serde_json::from_slice(&bytes(claims)?).ok()?;
        Some(Jwt {
            algorithm: header.alg,
            key_id: header.kid,
            signed,
            signature: bytes(signature)?,
            has_critical_extensions: header.crit.is_some(),
            unverified: unverified_addresses(&claims),
            claims,
        })
    }

    pub(crate) fn issuer(&self) -> Option<&str> {
        self.text("iss")
    }

    pub(crate) fn text(&self, claim: &str) -> Option<&str> {
        self.claims.get(claim)?.as_str()
    }

    pub(crate) fn has_claim(&self, claim: &str) -> bool {
        find(&self.claims, claim).is_some_and(|value| !value.is_null())
    }

    /// Returns the values of a claim, each as JSON.
    pub(crate) fn values(&self, claim: &str) -> Vec<String> {
        find(&self.claims, claim).map(items).unwrap_or_default().iter().map(Value::to_string).collect()
    }

    /// Whether the provider has left out a claim for its size, as Entra ID does above 200 groups.
    pub(crate) fn has_overage(&self, claim: &str) -> bool {
        let is_elsewhere = self.claims.get("_claim_names").is_some_and(|names| names.get(claim).is_some());
        !self.has_claim(claim) && (is_elsewhere || (claim == "groups" && self.has("hasgroups", "true")))
    }

    /// Adds claims from another source. Those of the token take precedence.
    pub(crate) fn add_missing(&mut self, claims: Map<String, Value>) {
        self.unverified.extend(unverified_addresses(&claims));
        for (name, value) in claims {
            let own = self.claims.entry(name).or_insert(Value::Null);
            if own.is_null() {
                *own = value;
            }
        }
        // One source can have the address, and the other one its flag.
        self.unverified.extend(unverified_addresses(&self.claims));
    }

    pub(crate) fn is_unverified(&self, address: &str) -> bool {
        self.unverified.iter().any(|unverified| unverified.eq_ignore_ascii_case(address))
    }

    /// Returns `sub` in a form that is safe for logs.
    pub(crate) fn subject(&self) -> Option<String> {
        Some(self.claims.get("sub")?.as_str()?.chars().filter(|c| !c.is_control()).take(MAX_SUBJECT_CHARS).collect())
    }

    /// Checks everything that needs no key.
    pub(crate) fn check(&self, audiences: &[String], now_ms: i64) -> Result<(), AuthRefusal> {
        if Scheme::of(&self.algorithm).is_none() {
            return Err(invalid("`alg` must be RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384 or EdDSA"));
        }
        if self.has_critical_extensions {
            return Err(invalid("extensions in `crit` are not supported"));
        }
        let mut named = self.claims.get("aud").map(items).unwrap_or_default().iter().filter_map(Value::as_str);
        if !named.any(|name| audiences.iter().any(|audience| audience == name)) {
            return Err(invalid("`aud` has none of the audiences of its issuer"));
        }
        let now = now_ms as f64 / 1000.0;
        let expires =
            self.claims.get("exp").and_then(Value::as_f64).ok_or_else(|| invalid("`exp` must be a number"))?;
        if now >= expires + LEEWAY_SECONDS {
            return Err(RefusalReason::Expired.because("the JWT has expired"));
        }
        match self.claims.get("nbf").map(Value::as_f64) {
            Some(None) => Err(invalid("`nbf` must be a number")),
            Some(Some(start)) if now + LEEWAY_SECONDS < start => Err(invalid("`nbf` is in the future")),
            _ => Ok(()),
        }
    }

    /// Whether a claim is this value, or a list with it. `scope` and `scp` are lists with spaces as separators.
    pub(crate) fn has(&self, claim: &str, wanted: &str) -> bool {
        find(&self.claims, claim).map(items).unwrap_or_default().iter().any(|item| match item {
            Value::String(text) if matches!(claim, "scope" | "scp") => text.split(' ').any(|word| word == wanted),
            Value::String(text) => text == wanted,
            Value::Bool(value) => wanted.parse() == Ok(*value),
            Value::Number(number) => number.to_string() == wanted,
            _ => false,
        })
    }
}

/// Finds `email` beside a false `email_verified`, also inside objects and behind a prefix, as Auth0's namespaces are.
fn unverified_addresses(claims: &Map<String, Value>) -> Vec<String> {
    let mut found = Vec::new();
    for (name, value) in claims {
        if let Value::Object(inner) = value {
            found.extend(unverified_addresses(inner));
        } else if name.ends_with("email") && claims.get(&format!("{name}_verified")).is_some_and(is_denial) {
            found.extend(items(value).iter().filter_map(Value::as_str).map(str::to_owned));
        }
    }
    found
}

/// Some providers, such as Cognito, send the flag as a text.
fn is_denial(flag: &Value) -> bool {
    match flag {
        Value::Bool(is_true) => !is_true,
        Value::String(text) => text.eq_ignore_ascii_case("false") || text == "0",
        other => other.as_u64() == Some(0),
    }
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

/// Finds a claim by a path with dots. Names can have dots, too, as in `kubernetes.io.namespace`.
fn find<'a>(claims: &'a Map<String, Value>, path: &str) -> Option<&'a Value> {
    claims.get(path).or_else(|| {
        path.match_indices('.').find_map(|(dot, _)| find(claims.get(&path[..dot])?.as_object()?, &path[dot + 1..]))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_null_claim_counts_as_missing() {
        let parts = [r#"{"alg": "ES256"}"#, r#"{"sub": "ada", "groups": null}"#, ""];
        let token = parts.map(|part| BASE64_URL_SAFE_NO_PAD.encode(part)).join(".");
        let mut jwt = Jwt::parse(token.as_bytes()).unwrap();
        jwt.add_missing(serde_json::from_str(r#"{"sub": "other", "groups": ["perf"]}"#).unwrap());
        assert!(jwt.has("groups", "perf") && jwt.has("sub", "ada"));
    }
}

//! An issuer of JWTs, and the permissions that its tokens get.

use std::net::IpAddr;
use std::sync::Arc;

use http::Uri;

use crate::document::{GrantEntry, IssuerEntry, line_of, permission};
use crate::error::{CredentialsError, fail};
use crate::files::Files;
use crate::jwk::{KeySet, Signed};
use crate::jwt::{Jwt, invalid};
use crate::key_cache::KeyCache;
use crate::principal::{AuthMethod, Permission, Principal};
use crate::refusal::{AuthRefusal, RefusalReason};
use crate::settings::AuthSettings;

pub(crate) struct Issuer {
    /// The value of `iss`.
    pub name: Arc<str>,
    audiences: Vec<String>,
    keys: Keys,
    grants: Vec<Grant>,
}

enum Keys {
    File(KeySet),
    Url(Arc<KeyCache>),
}

struct Grant {
    claim: String,
    has: String,
    permission: Permission,
}

impl Issuer {
    pub(crate) fn read(
        entry: &IssuerEntry,
        settings: &AuthSettings,
        previous: &[Issuer],
        files: &mut Files,
    ) -> Result<Self, CredentialsError> {
        if entry.issuer.is_empty() || entry.issuer.contains(|c: char| c.is_control() || matches!(c, '"' | '\\')) {
            return fail("`issuer` must be the value of the claim `iss`");
        }
        if entry.audiences.is_empty() || entry.audiences.iter().any(String::is_empty) {
            return fail("`audiences` must have the accepted values of the claim `aud`");
        }
        if entry.grants.is_empty() {
            return fail("`grants` is empty, so every JWT would be refused");
        }
        let keys = if entry.keys.contains("://") {
            if !entry.keys.parse::<Uri>().is_ok_and(|url| matches!(url.scheme_str(), Some("http" | "https"))) {
                return fail("`keys` must be an https or http URL, or the path of a file");
            }
            let kept = previous.iter().filter_map(Issuer::cache).find(|cache| cache.url == entry.keys).cloned();
            Keys::Url(kept.unwrap_or_else(|| KeyCache::new(&entry.keys, &settings.fetch, &settings.clock)))
        } else {
            Keys::File(files.parse(&entry.keys, KeySet::parse).map_err(|e| e.at("`keys`"))?)
        };
        let grants = entry.grants.iter().map(|grant| {
            Grant::read(&grant.value, settings.multitenancy).map_err(|e| e.at(format!("grant in {}", line_of(grant))))
        });
        let grants = grants.collect::<Result<_, _>>()?;
        Ok(Issuer { name: entry.issuer.as_str().into(), audiences: entry.audiences.clone(), keys, grants })
    }

    fn cache(&self) -> Option<&Arc<KeyCache>> {
        match &self.keys {
            Keys::Url(cache) => Some(cache),
            Keys::File(_) => None,
        }
    }

    /// Returns a warning if somebody on the network could replace the keys.
    pub(crate) fn warning(&self) -> Option<String> {
        let url: Uri = self.cache()?.url.parse().ok()?;
        let host = url.host()?.trim_matches(['[', ']']);
        let is_loopback = host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback());
        (url.scheme_str() == Some("http") && !is_loopback)
            .then(|| format!("the keys of the issuer {} are fetched without TLS: use https or a file", self.name))
    }

    /// Checks a JWT that names this issuer.
    pub(crate) async fn verify(&self, jwt: &Jwt<'_>, now_ms: i64) -> Result<Principal, AuthRefusal> {
        jwt.check(&self.audiences, now_ms)?;
        let signed = match &self.keys {
            Keys::File(keys) => keys.check(jwt),
            Keys::Url(cache) => cache.check(jwt).await.map_err(|why| AuthRefusal {
                detail: Some(why),
                ..RefusalReason::KeysUnavailable.because("the keys of the JWT's issuer cannot be fetched: try again")
            })?,
        };
        if signed != Signed::Yes {
            return Err(invalid("no key of its issuer has signed it"));
        }
        let matching = self.grants.iter().filter(|grant| jwt.has(&grant.claim, &grant.has));
        let permissions: Arc<[Permission]> = matching.map(|grant| grant.permission.clone()).collect();
        if permissions.is_empty() {
            return Err(RefusalReason::NoGrant.because("the JWT is valid, but its claims match no grant"));
        }
        let principal = Principal::new(Arc::clone(&self.name), AuthMethod::Jwt, permissions);
        Ok(Principal { subject: jwt.subject().map(Arc::from), ..principal })
    }
}

impl Grant {
    fn read(entry: &GrantEntry, multitenancy: bool) -> Result<Self, CredentialsError> {
        if entry.claim.is_empty() || entry.has.is_empty() {
            return fail("`claim` and `has` must not be empty");
        }
        let permission = permission(&entry.roles, entry.tenants.as_deref(), entry.all_tenants, multitenancy)?;
        Ok(Grant { claim: entry.claim.clone(), has: entry.has.clone(), permission })
    }
}

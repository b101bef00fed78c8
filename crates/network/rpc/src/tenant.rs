//! Reads the tenants of a request from `X-Scope-OrgID`, for all protocols.

use std::sync::{Arc, LazyLock};

use axum::body::Body;
use axum::extract::FromRequestParts;
use flamestore_model::{Fault, FaultId, Kind, TenantId};
use http::request::Parts;
use http::{Extensions, HeaderMap, HeaderValue, Response};
use tonic::Status;

use crate::errors::{plain_response, to_status};

/// Name of the header and of the gRPC metadata key.
pub const TENANT_HEADER: &str = "x-scope-orgid";

/// The meaning of the tenant that a request names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tenancy {
    /// Each request must name its tenant.
    Several,
    /// All data belongs to the tenant `anonymous`. A request for another one is refused, because it would read or
    /// delete the profiles of everybody.
    Single,
    /// All data belongs to the tenant `anonymous`, whatever a request names.
    Ignored,
}

static ANONYMOUS: LazyLock<Tenants> = LazyLock::new(|| Tenants::one(TenantId::anonymous()));

impl Tenancy {
    /// Fails if a request names a tenant that cannot exist on this server.
    pub(crate) fn check(self, headers: &HeaderMap) -> Result<(), Fault> {
        let is_other = |name: &HeaderValue| !name.is_empty() && name != ANONYMOUS.ids[0].as_str();
        if self != Tenancy::Single || !headers.get_all(TENANT_HEADER).iter().any(is_other) {
            return Ok(());
        }
        let message = "the request names a tenant in X-Scope-OrgID, but this server has only the tenant anonymous: start \
                       it with -auth.multitenancy-enabled=true to keep tenants apart, or with \
                       -auth.multitenancy-enabled=false to merge them, or send no tenant";
        Err(Fault::of(FaultId::SingleTenant, message))
    }

    /// Returns the tenants of a request.
    ///
    /// # Errors
    /// `Unauthenticated` if the header is missing, empty or invalid, or if there are several headers with different
    /// tenants, for example because a proxy added one.
    pub fn read(self, headers: &HeaderMap) -> Result<Tenants, Fault> {
        if self != Tenancy::Several {
            return Ok(ANONYMOUS.clone());
        }
        let mut all = headers.get_all(TENANT_HEADER).iter();
        let first = all.next();
        if all.any(|other| Some(other) != first) {
            return Err(refuse("several X-Scope-OrgID headers with different tenants"));
        }
        let text = match first {
            Some(value) => value.to_str().map_err(|_| refuse("tenant ID contains unsupported characters"))?,
            None => "",
        };
        self.parse(text)
    }

    /// Parses one tenant, or several with `|` between them.
    pub(crate) fn parse(self, text: &str) -> Result<Tenants, Fault> {
        if self != Tenancy::Several {
            return Ok(ANONYMOUS.clone());
        }
        if let Ok(id) = TenantId::parse(text) {
            return Ok(Tenants::one(id));
        }
        // Queries ignore empty names among others, but writes reject them.
        if text.split('|').all(str::is_empty) {
            return Err(refuse("no org id"));
        }
        let ids = TenantId::parse_many(text)?;
        let several = ids.len() > 1 || text.split('|').any(str::is_empty);
        Ok(Tenants { ids: ids.into(), several })
    }
}

fn refuse(why: &'static str) -> Fault {
    Fault::new(Kind::Unauthenticated, why)
}

/// The tenants of a request: at least one, sorted, without duplicates.
///
/// This is an axum extractor. RPC handlers use [`Tenants::of_request`].
#[derive(Debug, Clone)]
pub struct Tenants {
    ids: Arc<[TenantId]>,
    several: bool,
}

#[derive(Debug, Clone)]
struct Refused(Arc<str>);

impl Tenants {
    pub(crate) fn one(id: TenantId) -> Self {
        Tenants { ids: Arc::new([id]), several: false }
    }

    /// Attaches the tenants or the fault to the request.
    pub(crate) fn attach(tenants: Result<Self, Fault>, extensions: &mut Extensions) {
        match tenants {
            Ok(tenants) => drop(extensions.insert(tenants)),
            Err(fault) => drop(extensions.insert(Refused(fault.message.into()))),
        }
    }

    /// Returns the tenants that the router attached to the request.
    ///
    /// # Errors
    /// `Unauthenticated`.
    pub fn of(extensions: &Extensions) -> Result<&Self, Fault> {
        extensions.get::<Tenants>().ok_or_else(|| {
            let why =
                extensions.get::<Refused>().map_or_else(|| "no org id".to_owned(), |refused| refused.0.to_string());
            Fault::new(Kind::Unauthenticated, why)
        })
    }

    /// Like [`Tenants::of`], for RPC handlers.
    ///
    /// # Errors
    /// `unauthenticated`.
    pub fn of_request<T>(request: &tonic::Request<T>) -> Result<&Self, Status> {
        Self::of(request.extensions()).map_err(to_status)
    }

    /// Returns all tenants, for queries.
    pub fn all(&self) -> &[TenantId] {
        &self.ids
    }

    /// Returns the only tenant, for writes.
    ///
    /// # Errors
    /// `Unauthenticated` if the request has several tenants.
    pub fn single(&self) -> Result<&TenantId, Fault> {
        self.single_or(Kind::Unauthenticated)
    }

    /// Like [`Tenants::single`], with another kind of fault. Used for requests that never support several tenants, such
    /// as those for settings.
    ///
    /// # Errors
    /// A fault of the given kind if the request has several tenants.
    pub fn single_or(&self, kind: Kind) -> Result<&TenantId, Fault> {
        match self.ids.first() {
            Some(id) if !self.several => Ok(id),
            _ => Err(Fault::new(kind, "multiple org IDs present: this request needs exactly one")),
        }
    }
}

impl<S: Sync> FromRequestParts<S> for Tenants {
    type Rejection = Response<Body>;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Self::Rejection> {
        Self::of(&parts.extensions).cloned().map_err(plain_response)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(header: Option<&str>) -> Result<(Vec<String>, bool), String> {
        let mut headers = HeaderMap::new();
        if let Some(header) = header {
            headers.insert(TENANT_HEADER, HeaderValue::from_bytes(header.as_bytes()).unwrap());
        }
        let tenants = Tenancy::Several.read(&headers).map_err(|f| f.message.to_string())?;
        Ok((tenants.all().iter().map(ToString::to_string).collect(), tenants.single().is_ok()))
    }

    #[test]
    fn tenant_headers_are_parsed() {
        let names = |all: &[&str]| all.iter().map(ToString::to_string).collect::<Vec<_>>();
        assert_eq!(read(None), Err("no org id".into()));
        assert_eq!(read(Some("")), Err("no org id".into()));
        assert_eq!(read(Some("|")), Err("no org id".into()));
        assert_eq!(read(Some("a")), Ok((names(&["a"]), true)));
        assert_eq!(read(Some("b|a|b")), Ok((names(&["a", "b"]), false)));
        assert_eq!(read(Some("a|a")), Ok((names(&["a"]), true)));
        assert_eq!(read(Some("a|")), Ok((names(&["a"]), false)));
        for bad in ["a/b", "a b", ".", "..", "a|..", "ü", &"a".repeat(151)] {
            assert!(read(Some(bad)).is_err(), "{bad}");
        }
    }

    #[test]
    fn several_headers_must_be_equal() {
        let read = |values: &[&'static str]| {
            let mut headers = HeaderMap::new();
            for value in values {
                headers.append(TENANT_HEADER, HeaderValue::from_static(value));
            }
            Tenancy::Several.read(&headers).map(|tenants| tenants.all().len()).map_err(|fault| fault.kind)
        };
        assert_eq!(read(&["a", "a"]), Ok(1));
        for differ in [&["a", "b"][..], &["b", "a"], &["a", ""], &["", "a"], &["a", "a", "b"], &["a|b", "a"]] {
            assert_eq!(read(differ), Err(Kind::Unauthenticated), "{differ:?}");
        }
    }

    #[test]
    fn a_single_tenant_refuses_other_names_unless_they_are_ignored() {
        let headers = |names: &[&'static str]| {
            HeaderMap::from_iter(names.iter().map(|name| (TENANT_HEADER.parse().unwrap(), name.parse().unwrap())))
        };
        for names in [&[][..], &[""], &["anonymous"]] {
            assert!(Tenancy::Single.check(&headers(names)).is_ok(), "{names:?}");
        }
        for names in [&["a"][..], &["a/b"], &["Anonymous"], &["anonymous|a"], &["anonymous", "a"], &["", "a"]] {
            assert_eq!(Tenancy::Single.check(&headers(names)).unwrap_err().id, FaultId::SingleTenant, "{names:?}");
            assert!(Tenancy::Ignored.check(&headers(names)).is_ok(), "{names:?}");
            assert_eq!(Tenancy::Ignored.read(&headers(names)).unwrap().single().unwrap().as_str(), "anonymous");
        }
    }
}

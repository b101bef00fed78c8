//! The checks of a request that need no credential: its peer, its host and its tenant.

use std::net::SocketAddr;
use std::sync::Arc;

use flamestore_model::{Fault, FaultId};
use http::Extensions;
use http::header::USER_AGENT;
use http::request::Parts;

use crate::gate::{AccessObserver, Connection, RefusedRequest};
use crate::origin::OwnOrigins;
use crate::routes::Access;
use crate::tenant::Tenancy;

/// The only path that every peer may ask for, under any name.
const READY: &str = "/ready";

/// Keeps other machines away from everything that has no secret, as the protected mode of Redis does.
#[derive(Clone, Default)]
pub struct Guard {
    /// Whether the public routes serve only loopback.
    pub confines_routes: bool,
    /// Whether the calls between members accept only loopback.
    pub confines_members: bool,
    pub origins: OwnOrigins,
    pub observer: Option<Arc<dyn AccessObserver>>,
}

/// The route of a request, as far as the checks need it.
pub(crate) struct Route<'a> {
    pub(crate) label: &'a str,
    pub(crate) access: Access,
    /// Whether the request has no side effects.
    pub(crate) reads: bool,
}

impl Guard {
    /// Checks a request to a public route.
    pub(crate) fn check(&self, parts: &Parts, route: &Route<'_>, tenancy: Tenancy) -> Result<(), Fault> {
        if parts.uri.path() == READY {
            return Ok(());
        }
        if self.confines_routes && is_remote(&parts.extensions) {
            let message = "this server has no credentials, so it serves only its own machine: set auth.file to require \
                           credentials, or -auth.open=true to let every machine push, read and delete profiles";
            return Err(self.refuse(parts, route, "not_loopback", Fault::of(FaultId::LoopbackOnly, message)));
        }
        self.origins.check_host(parts).map_err(|fault| self.refuse(parts, route, "foreign_host", fault))?;
        if !route.reads {
            self.origins.check_origin(parts)?;
        }
        if route.access != Access::Public {
            tenancy.check(&parts.headers).map_err(|fault| self.refuse(parts, route, "single_tenant", fault))?;
        }
        Ok(())
    }

    /// Checks a call of another member.
    pub(crate) fn check_member(&self, parts: &Parts, label: &str) -> Result<(), Fault> {
        if !self.confines_members || !is_remote(&parts.extensions) {
            return Ok(());
        }
        let message = "this process has no secret, so it accepts only members on its own machine: give all members \
                       cluster.secret_file, or -auth.open=true to let every process join";
        let route = Route { label, access: Access::Admin, reads: false };
        Err(self.refuse(parts, &route, "not_loopback", Fault::of(FaultId::LoopbackOnly, message)))
    }

    fn refuse(&self, parts: &Parts, route: &Route<'_>, reason: &'static str, fault: Fault) -> Fault {
        if let Some(observer) = &self.observer {
            observer.refused_peer(&RefusedRequest {
                credential: None,
                reason,
                message: &fault.message,
                detail: None,
                access: route.access,
                route: route.label,
                address: peer(&parts.extensions),
                user_agent: parts.headers.get(USER_AGENT),
            });
        }
        fault
    }
}

/// A request without a connection comes from this process.
fn peer(extensions: &Extensions) -> Option<SocketAddr> {
    extensions.get::<Connection>().map(|connection| connection.address)
}

/// A port on `::` sees the IPv4 peer 127.0.0.1 as `::ffff:127.0.0.1`.
fn is_remote(extensions: &Extensions) -> bool {
    peer(extensions).is_some_and(|address| !address.ip().to_canonical().is_loopback())
}

#[cfg(test)]
mod tests {
    use http::Request;

    use super::*;

    fn from(peer: &str, path: &str) -> Parts {
        let connection = Connection { address: peer.parse().unwrap(), is_tls: false, certificate: None };
        let request = Request::get(path).header("x-forwarded-for", "127.0.0.1").extension(connection);
        request.body(()).unwrap().into_parts().0
    }

    #[test]
    fn only_loopback_passes_a_confined_port() {
        let guard = Guard { confines_routes: true, confines_members: true, ..Guard::default() };
        let route = Route { label: "", access: Access::Public, reads: true };
        let check = |parts: &Parts| guard.check(parts, &route, Tenancy::Single).map_err(|fault| fault.id);
        for peer in ["127.0.0.1:1", "127.0.0.6:1", "[::1]:1", "[::ffff:127.0.0.1]:1"] {
            assert_eq!(check(&from(peer, "/")), Ok(()), "{peer}");
            assert!(guard.check_member(&from(peer, "/"), "").is_ok(), "{peer}");
        }
        for peer in ["192.0.2.1:1", "[::ffff:192.0.2.1]:1", "[fe80::1]:1", "[::127.0.0.1]:1"] {
            for path in ["/", "/ready/../config", "/config?/ready", "/api/v1/adhoc/ready"] {
                assert_eq!(check(&from(peer, path)), Err(FaultId::LoopbackOnly), "{peer} {path}");
            }
            assert_eq!(check(&from(peer, "/ready")), Ok(()), "{peer}");
            assert!(guard.check_member(&from(peer, "/ready"), "").is_err(), "{peer}");
        }
    }
}

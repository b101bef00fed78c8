//! Finds the declaration of the route that will handle a request.

use std::collections::{BTreeMap, HashMap};

use flamestore_model::Fault;
use http::Method;

use crate::methods::Methods;
use crate::routes::{Access, HttpRule, RpcRule};

/// The permission for a request without a route. It gets only an error, such as 404 or 405.
const NO_ROUTE: Access = Access::Any;

/// The value of [`DeclaredRoute::method`] for a method that is served with gRPC, gRPC-web and Connect.
const RPC: &str = "RPC";

/// A route and the permission that it requires.
#[derive(Debug, Clone)]
pub struct DeclaredRoute {
    /// The HTTP method, or `RPC`.
    pub method: String,
    pub path: String,
    pub access: Access,
}

pub(crate) struct RouteTable {
    /// axum uses the same matcher with the same paths, so both find the same route.
    http: matchit::Router<Vec<HttpRule>>,
    rpc: HashMap<String, Access, foldhash::fast::RandomState>,
    /// Path prefixes of services without descriptors, with the permission for the methods that they did not list.
    undescribed: Vec<(String, Access)>,
    pub(crate) declared: Vec<DeclaredRoute>,
}

impl RouteTable {
    /// # Errors
    /// `Internal` if paths conflict, or if a declaration names a method that its service does not have.
    pub(crate) fn new(http: Vec<HttpRule>, rpc: Vec<RpcRule>, methods: &Methods) -> Result<Self, Fault> {
        let mut table = RouteTable {
            http: matchit::Router::new(),
            rpc: HashMap::default(),
            undescribed: Vec::new(),
            declared: Vec::new(),
        };
        let mut by_path = BTreeMap::<String, Vec<HttpRule>>::new();
        for rule in http {
            let (method, path) = (rule.method.to_string(), rule.path.clone());
            table.declared.push(DeclaredRoute { method, path: path.clone(), access: rule.access });
            by_path.entry(path).or_default().push(rule);
        }
        for (path, rules) in by_path {
            table.http.insert(path, rules).map_err(|e| Fault::internal("two routes conflict").caused_by(e))?;
        }
        rpc.into_iter().try_for_each(|rule| table.add_service(rule, methods))?;
        let rpc = table.rpc.iter();
        table.declared.extend(rpc.map(|(path, &access)| DeclaredRoute {
            method: RPC.into(),
            path: path.clone(),
            access,
        }));
        table.declared.sort_by(|a, b| (&a.path, &a.method).cmp(&(&b.path, &b.method)));
        Ok(table)
    }

    fn add_service(&mut self, rule: RpcRule, methods: &Methods) -> Result<(), Fault> {
        let prefix = format!("/{}/", rule.service);
        let described: Vec<&str> = methods.paths().filter(|path| path.starts_with(&prefix)).collect();
        self.rpc.extend(described.iter().map(|path| ((*path).to_owned(), rule.others)));
        for (name, access) in rule.methods {
            if self.rpc.insert(format!("{prefix}{name}"), access).is_none() && !described.is_empty() {
                return Err(Fault::internal(format!("{} has no method {name}", rule.service)));
            }
        }
        if described.is_empty() {
            self.undescribed.push((prefix, rule.others));
        }
        Ok(())
    }

    /// Returns the permission for a plain HTTP request, and its route. If only the method differs, that is another
    /// route of the path.
    pub(crate) fn http(&self, method: &Method, path: &str) -> (Access, Option<&HttpRule>) {
        let rules = self.http.at(path).map_or(&[][..], |found| found.value);
        let method = if method == Method::HEAD { &Method::GET } else { method };
        match rules.iter().find(|rule| rule.method == method) {
            Some(rule) => (rule.access, Some(rule)),
            None => (NO_ROUTE, rules.first()),
        }
    }

    /// Returns the permission for an RPC.
    pub(crate) fn rpc(&self, path: &str) -> Access {
        let of_service = || self.undescribed.iter().find(|(prefix, _)| path.starts_with(prefix)).map(|(_, all)| all);
        self.rpc.get(path).or_else(of_service).copied().unwrap_or(NO_ROUTE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BodyCaps, HttpRoutes};

    fn table(http: HttpRoutes, service: &'static str, listed: &[(&'static str, Access)]) -> Result<RouteTable, Fault> {
        let methods = Methods::new(&[flamestore_proto::DESCRIPTOR_SET], &BodyCaps::default(), &[]).unwrap();
        RouteTable::new(
            http.rules,
            vec![RpcRule { service, methods: listed.to_vec(), others: Access::Admin }],
            &methods,
        )
    }

    #[test]
    fn methods_without_a_declared_role_need_admin() {
        for service in ["settings.v1.SettingsService", "without.Descriptors"] {
            let table = table(HttpRoutes::new(), service, &[("Get", Access::Read)]).unwrap();
            assert_eq!(table.rpc(&format!("/{service}/Get")), Access::Read);
            assert_eq!(table.rpc(&format!("/{service}/Set")), Access::Admin);
        }
    }

    #[test]
    fn a_misspelt_method_is_an_error() {
        let refused = table(HttpRoutes::new(), "settings.v1.SettingsService", &[("Got", Access::Read)]).err().unwrap();
        assert_eq!(refused.message, "settings.v1.SettingsService has no method Got");
    }

    #[test]
    fn the_method_and_the_most_specific_path_select_the_role() {
        let http = HttpRoutes::new()
            .get("/a/{id}", Access::Read, async || ())
            .delete("/a/{id}", Access::Manage, async || ())
            .get("/a/all", Access::Admin, async || ());
        let table = table(http, "a.B", &[]).unwrap();
        let (access, route) = table.http(&Method::GET, "/a/1");
        assert_eq!((access, &*route.unwrap().label), (Access::Read, "a_id"));
        assert_eq!(table.http(&Method::DELETE, "/a/1").0, Access::Manage);
        assert_eq!(table.http(&Method::HEAD, "/a/all").0, Access::Admin);
        assert_eq!(table.http(&Method::GET, "/a/1/2").0, NO_ROUTE);
    }
}

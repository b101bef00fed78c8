//! Tests which routes move to the admin port.

use serde_json::json;

use super::support::{AuthFiles, bearer, credential, token};
use super::wire::{Protocol, Wire, header};

#[test]
fn an_exclusive_admin_port_takes_the_pages_of_operators() {
    let files = AuthFiles::new(&json!({ "credentials": [credential("root", "admin", &["a"])] }));
    let server = files.start(&[
        "-admin-server.mode=exclusive",
        "-admin-server.http-listen-address=127.0.0.1",
        "-admin-server.http-listen-port=0",
    ]);
    let ports = [server.http(), server.grpc(), server.admin().unwrap()].map(Wire::plain);
    let get = |wire: &Wire, path, headers| wire.call(Protocol::Http("GET"), path, &headers);
    for (path, statuses) in [
        ("/ready", [200, 200, 200]),
        ("/metrics", [404, 404, 200]),
        ("/config", [404, 404, 200]),
        ("/ring", [404, 404, 200]),
        ("/api/v1/blocks", [200, 200, 404]),
    ] {
        assert_eq!(ports.each_ref().map(|wire| get(wire, path, bearer(&token("root"))).status()), statuses, "{path}");
    }
    let page = get(&ports[2], "/ring", vec![("user-agent", "Mozilla/5.0".into())]);
    assert!(page.status() == 401 && header(&page, "www-authenticate").starts_with("Basic "), "{page:?}");
}

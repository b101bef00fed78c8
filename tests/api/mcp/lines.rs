//! Tests the tool `lines`, and the hint at missing names.

use flamestore_tests::Server;
use serde_json::json;

use super::{MINUTE, call, follow, has, now, push};

#[test]
fn lines_are_listed_by_cost_for_each_build() {
    let server = Server::start(&[]);
    let client = server.client();
    let from = now() - MINUTE;
    let name = "shop.cpu{version=1,service_git_ref=v1,service_repository=github.com/acme/shop}";
    push(&client, name, from, &[("add (shop/cart.py:7)", 50), ("add (shop/cart.py:9);libz.so+0x1f", 30), ("idle", 20)]);
    push(&client, "shop.cpu{version=2}", from, &[("add (shop/cart.py:8)", 40), ("idle", 60)]);
    let answer = call(&client, "lines", json!({"function": "ad", "max_rows": 2}));
    has(&answer, &["not added up", "Function: add\n", "https://github.com/acme/shop/blob/v1/shop/cart.py#L7\n"]);
    has(&answer, &["\n#1 25.0% 30.0 s 40.0% 48.0 s shop, 1, v1\n#2 20.0% 24.0 s 20.0% 24.0 s shop, 2\n"]);
    has(&answer, &["\n#1 25.0% 30.0 s 25.0% 30.0 s shop/cart.py:7\n#2 ", "cart.py:8\nLeft out: 1 of 3 lines"]);
    has(&follow(&client, &answer), &["Function: add (shop/cart.py)"]);
    has(&call(&client, "lines", json!({"function": "idl"})), &["have no line numbers", "Function: idle", "No lines."]);
    has(&call(&client, "top_functions", json!({})), &["15.0% of the total is in native code without names"]);
}

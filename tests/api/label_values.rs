//! Tests the prefix and the limit of label values.

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::Server;
use serde_json::json;

#[test]
fn label_values_can_be_asked_with_a_prefix_and_a_limit() {
    let server = Server::start(&[]);
    let (client, now) = (server.client(), SystemClock::default().now_millis());
    for service in ["shop-b", "cart", "shop-a", "shop.c", "shop-c"] {
        assert_eq!(client.push_folded(service, now / 1000 - 10, "main 1\n").unwrap().0, 200);
    }
    for (prefix, limit, expected) in [
        ("", 0, json!({"names": ["cart", "shop-a", "shop-b", "shop-c", "shop.c"]})),
        ("shop-", 2, json!({"names": ["shop-a", "shop-b"], "truncated": true})),
        ("shop-", 3, json!({"names": ["shop-a", "shop-b", "shop-c"]})),
        ("shop.", 0, json!({"names": ["shop.c"]})),
        ("Shop", 1, json!({})),
    ] {
        let request =
            json!({"name": "service_name", "prefix": prefix, "limit": limit, "start": now - 60_000, "end": now});
        assert_eq!(client.call("querier.v1.QuerierService/LabelValues", &request), expected, "{request}");
    }
}

//! Tests the libraries and kinds of code in reports of costs.

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::Server;
use flamestore_tests::client::Client;
use serde_json::{Value, json};

fn push(client: &Client, service: &str, body: &[u8]) {
    let from = SystemClock::default().now_nanos() / 1_000_000_000 - 100;
    let path = format!("/ingest?name={service}&from={from}&until={}", from + 10);
    assert_eq!(client.post(&path, "", &[], body).unwrap().0, 200);
}

/// Returns the rows as `name|library|kind`, the largest self value first.
fn rows(client: &Client, parameters: &str) -> Vec<String> {
    let report: Value = serde_json::from_str(&client.get(&format!("/api/v1/costs?{parameters}")).unwrap()).unwrap();
    let text = |row: &Value| ["name", "library", "kind"].map(|field| row[field].as_str().unwrap_or_default()).join("|");
    report["rows"].as_array().unwrap().iter().map(text).collect()
}

#[test]
fn the_files_of_py_spy_tell_libraries_and_separate_functions_with_one_name() {
    let server = Server::start(&[]);
    let client = server.client();
    let file = |path: &str| {
        let frames = [("run", path), ("loads", "/usr/lib/python3.12/json/__init__.py")];
        let frames = frames.map(|(name, file)| json!({"name": name, "file": file, "line": 7, "col": null}));
        let thread =
            json!({"type": "sampled", "unit": "seconds", "samples": [[0], [0, 1]], "weights": [2, path.len()]});
        let schema = "https://www.speedscope.app/file-format-schema.json";
        json!({"$schema": schema, "shared": {"frames": frames}, "profiles": [thread]}).to_string()
    };
    push(&client, "worker", file("/srv/jobs/main.py").as_bytes());
    push(&client, "backend", file("/venv/lib/python3.12/site-packages/uvicorn/main.py").as_bytes());
    let mut functions = rows(&client, "by=function");
    functions.sort();
    assert_eq!(functions, ["loads|json|standard-library", "run|jobs|own", "run|uvicorn|dependency"]);
    assert_eq!(rows(&client, "by=service&function=run&library=jobs"), ["worker||"]);
}

#[test]
fn packages_of_other_organisations_are_dependencies_unless_the_setting_includes_them() {
    let stacks = b"de/acme/shop/Cart.load;org/rare/db/Cursor.next 9\nde/acme/shop/Cart.load;de/acme/money/Sum.add 4\n\
                   de/acme/shop/Cart.load 2\n";
    for (flags, kinds) in
        [(&[][..], ["dependency", "own"]), (&["-querier.own-code=org.rare,-de.acme.money"], ["own", "dependency"])]
    {
        let server = Server::start(flags);
        let client = server.client();
        push(&client, "api", stacks);
        let [db, money] = kinds;
        let libraries =
            [format!("org.rare.db||{db}"), format!("de.acme.money||{money}"), "de.acme.shop||own".to_owned()];
        assert_eq!(rows(&client, "by=library"), libraries);
        assert_eq!(rows(&client, "library=org.rare.db"), [format!("org/rare/db/Cursor.next|org.rare.db|{db}")]);
    }
}

#[test]
fn a_generic_function_is_found_by_the_name_that_pprof_prints() {
    let server = Server::start(&[]);
    let client = server.client();
    push(&client, "shop", b"main.main;main.Sum 4\nmain.main 1\n");
    assert_eq!(rows(&client, "function=main.Sum%5Bgo.shape.int%5D"), ["main.Sum|main|own"]);
}

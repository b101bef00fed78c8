//! Runs the recipes of the manual with `recipes/run`, and checks the stored profiles.

use std::path::Path;
use std::process::Command;

use flamestore_tests::client::CPU;
use flamestore_tests::run::run;
use flamestore_tests::{Server, tools};
use serde_json::Value;

use super::arrived::{Expect, label_values};
use super::{BUILD_LIMIT, java, node, sources};

const WALL: &str = "wall:wall:nanoseconds:wall:nanoseconds";
const BLOCK: &str = "block:delay:nanoseconds:contentions:count";
/// A quarter of a workload. A busy machine loses samples, and makes waits longer without a limit.
const LEAST_NANOS: i64 = 250_000_000;

/// Returns a server with the profiles of a recipe. `sdk` is the folder of an SDK that other tests use too.
fn follow(recipe: &str, sdk: Option<&Path>) -> Server {
    let server = Server::start(&[]);
    let dir = tempfile::tempdir().expect("a directory");
    let mut command = Command::new(sources("recipes/run"));
    command.arg(recipe).arg(server.client().url()).args(sdk).current_dir(dir.path());
    run(&mut command, BUILD_LIMIT);
    server
}

fn check_function(server: &Server, profile_type: &str, function: &str) {
    Expect::Amounts.check(
        server,
        profile_type,
        r#"{service_name="checkout", version="1.4"}"#,
        function,
        LEAST_NANOS..=i64::MAX,
    );
}

/// Checks that each worker is an instance, and has sent the function with this value of the label `task`.
fn check_workers(server: &Server, workers: usize, task: &str, function: &str) {
    let instances = label_values(server, "instance");
    assert_eq!(instances.len(), workers, "{instances:?}");
    for instance in instances {
        let selector = format!(r#"{{service_name="checkout", instance="{instance}", task="{task}"}}"#);
        Expect::Amounts.check(server, CPU, &selector, function, LEAST_NANOS..=i64::MAX);
    }
}

/// Checks that the function has the name of its span, and that the span is listed with an id.
fn check_span(server: &Server, function: &str) {
    Expect::Amounts.check(server, CPU, r#"{span_name="GET /price"}"#, function, LEAST_NANOS..=i64::MAX);
    let path = format!("/api/v1/spans?query={CPU}%7Bspan_name=%22GET%20/price%22%7D&from=now-1h&until=now");
    let spans: Value = serde_json::from_str(&server.client().get(&path).expect("the spans")).expect("JSON");
    assert_eq!(spans["rows"][0]["spanId"].as_str().map(str::len), Some(16), "{spans}");
}

#[test]
#[ignore = "measures the Python SDK; needs curl"]
fn each_worker_of_gunicorn_sends_profiles() {
    if tools::python_has("gunicorn") {
        check_workers(&follow("gunicorn", None), 2, "", "compute_price");
    }
}

#[test]
#[ignore = "measures the Python SDK; needs curl, and micromamba to install FastAPI, Celery, RQ and Redis"]
fn each_worker_of_fastapi_celery_and_rq_sends_profiles() {
    if !tools::python_has("pyroscope") || !tools::have("micromamba", "micromamba", &["--version"]) {
        return;
    }
    for (recipe, workers, task, function) in [
        ("fastapi", 1, "", "price"),
        ("celery", 2, "tasks.price", "compute_price"),
        ("rq", 1, "shop.compute_price", "compute_price"),
    ] {
        check_workers(&follow(recipe, None), workers, task, function);
    }
}

#[test]
#[ignore = "measures the Python SDK"]
fn python_sends_waiting_time_and_spans() {
    if tools::python_has("pyroscope.otel") {
        check_function(&follow("python_waiting", None), CPU, "fetch_price");
        check_span(&follow("python_spans", None), "compute_price");
    }
}

#[test]
#[ignore = "measures the Python SDK; needs curl"]
fn each_endpoint_of_fastapi_has_the_native_work_of_its_own_handler() {
    if !tools::python_has("pyroscope.otel") {
        return;
    }
    let server = follow("fastapi_spans", None);
    let endpoints = ["thread", "first", "second"];
    for endpoint in endpoints {
        let selector = format!(r#"{{span_name="GET /{endpoint}"}}"#);
        for handler in endpoints {
            let amount = if handler == endpoint { LEAST_NANOS..=i64::MAX } else { 0..=LEAST_NANOS };
            Expect::Amounts.check(&server, CPU, &selector, &format!("{handler}_handler"), amount);
        }
    }
}

#[test]
#[ignore = "measures version 2 of the Python SDK"]
fn python_sends_the_time_of_the_cpu_clock() {
    if tools::python_has("pyroscope") {
        let server = follow("python_cpu_clock", None);
        Expect::Amounts.check(&server, CPU, r#"{version="1.4"}"#, "compute_price", 900_000_000..=1_100_000_000);
    }
}

#[test]
#[ignore = "measures the Node SDK; needs curl"]
fn a_bundle_sends_waiting_time_with_the_lines_of_its_typescript() {
    let Some(sdk) = node::install() else { return };
    check_function(&follow("source_maps", Some(&sdk)), WALL, "shop.ts:fetchPrice:4");
}

#[test]
#[ignore = "measures the Java agent; needs Maven and curl"]
fn java_sends_waiting_time_beside_cpu_time() {
    let Some(sdk) = java::install() else { return };
    let server = follow("java_waiting", Some(&sdk));
    check_function(&server, WALL, "Shop.fetchPrice");
    check_function(&server, CPU, "Shop.computePrice");
}

#[test]
#[ignore = "measures the Java agent with that of OpenTelemetry; needs Maven and curl"]
fn java_sends_spans() {
    if tools::have("mvn", "mvn", &["--version"]) {
        check_span(&follow("java_spans", None), "Shop.computePrice");
    }
}

#[test]
#[ignore = "measures the Go SDK with that of OpenTelemetry"]
fn go_sends_waiting_time_and_spans() {
    if tools::have("go", "go", &["version"]) {
        let server = follow("go", None);
        check_function(&server, BLOCK, "main.fetchPrice");
        check_span(&server, "main.computePrice");
    }
}

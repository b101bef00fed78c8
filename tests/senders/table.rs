//! Checks each sentence of the table of senders, and each of its caveats, against a recording of that sender.

use std::collections::BTreeSet;

use flamestore_model::Labels;
use flamestore_model::senders::{SENDERS, Sender, sender_of};
use flamestore_tests::Client;
use flamestore_tests::client::CPU;
use serde_json::{Value, json};

use super::pages::{list, number, parse, text};

/// The times of all recordings, in milliseconds.
const RANGE: [i64; 2] = [1_795_000_000_000, 1_800_000_000_000];
const SECOND: f64 = 1e9;
const HEAP: &str = "memory:inuse_space:bytes:space:bytes";
const ALLOCATIONS: &str = "memory:alloc_space:bytes:space:bytes";
const GO_SAMPLES: &str = "process_cpu:samples:count:cpu:nanoseconds";
const WALL: &str = "wall:wall:nanoseconds:wall:nanoseconds";

/// The profiles of one service.
struct Recording<'a> {
    client: &'a Client,
    selector: String,
}

impl Recording<'_> {
    fn call(&self, method: &str, mut request: Value) -> Value {
        request["start"] = json!(RANGE[0]);
        request["end"] = json!(RANGE[1]);
        let path = format!("/querier.v1.QuerierService/{method}");
        let accept = [("Accept", "*/*; allow-utf8-labelnames=true")];
        parse(method, self.client.post(&path, "application/json", &accept, request.to_string().as_bytes())).unwrap()
    }

    fn series(&self) -> Vec<Labels> {
        let answer = self.call("Series", json!({"matchers": [format!("{{{}}}", self.selector)]}));
        let labels = |set: &Value| {
            Labels::from_pairs(list(&set["labels"]).iter().map(|it| (text(&it["name"]), text(&it["value"]))))
        };
        list(&answer["labelsSet"]).iter().map(labels).collect()
    }

    fn summary_of(&self, profile_type: &str, condition: &str, function: Option<&str>) -> Value {
        let selector = format!("{{{},{condition}}}", self.selector);
        let mut request = json!({"profileTypeID": profile_type, "labelSelector": selector});
        if let Some(function) = function {
            request["stackTraceSelector"] = json!({"frameFilter": {"includeFunctionNames": [function]}});
        }
        self.call("SelectQuantities", request)["total"]["summary"].take()
    }

    fn figure(&self, profile_type: &str, name: &str) -> f64 {
        number(&self.summary_of(profile_type, "", None)[name])
    }

    fn sum(&self, profile_type: &str) -> f64 {
        self.figure(profile_type, "sum")
    }

    /// The part of a type in the stacks that have a function.
    fn share(&self, profile_type: &str, function: &str) -> f64 {
        number(&self.summary_of(profile_type, "", Some(function))["sum"]) / self.sum(profile_type)
    }

    /// The part of a type that has no name of a span.
    fn share_outside_spans(&self, profile_type: &str) -> f64 {
        number(&self.summary_of(profile_type, r#"span_name="""#, None)["sum"]) / self.sum(profile_type)
    }

    /// The mean number of threads that a time stands for.
    fn threads(&self, profile_type: &str) -> f64 {
        self.sum(profile_type) / SECOND / self.figure(profile_type, "coveredSeconds")
    }

    fn sample_types(&self) -> BTreeSet<String> {
        self.series().iter().filter_map(|labels| labels.get("__type__")).map(str::to_owned).collect()
    }
}

struct Table<'a> {
    client: &'a Client,
    row: &'static Sender,
    /// The name of a row, and some of its words.
    quotes: Vec<(&'static str, &'static str)>,
    faults: Vec<String>,
}

impl<'a> Table<'a> {
    fn recording(&self, service: &str) -> Recording<'a> {
        Recording { client: self.client, selector: format!("service_name={service:?}") }
    }

    /// Goes on to a row. The service must have a series of that sender.
    fn row(&mut self, name: &str, service: &str) -> Recording<'a> {
        self.row = SENDERS.iter().find(|sender| sender.name == name).expect(name);
        let recording = self.recording(service);
        if !recording.series().iter().any(|labels| sender_of(labels).name == name) {
            self.faults.push(format!("{name}: no series of {service} has its labels"));
        }
        recording
    }

    fn says(&mut self, quote: &'static str, is_true: bool) {
        let name = self.row.name;
        if !statements(self.row).any(|statement| statement.contains(quote)) {
            self.faults.push(format!("{name} does not say {quote:?}"));
        }
        if !is_true {
            self.faults.push(format!("{name} says {quote:?}, but its recording contradicts that"));
        }
        self.quotes.push((name, quote));
    }

    /// For statements about other settings, or about what a profiler does not send. They come from its source or manual.
    fn cannot_show(&mut self, quotes: &[&'static str]) {
        quotes.iter().for_each(|quote| self.says(quote, true));
    }

    /// `start_ms` is that of the time which the first profile has measured, by its request or by the clock of its program.
    fn starts_at(&mut self, recording: &Recording, profile_type: &str, start_ms: i64) {
        let found = recording.figure(profile_type, "firstTime");
        if (found - start_ms as f64).abs() > 1500.0 {
            self.faults.push(format!("{}: {profile_type} starts at {found} instead of {start_ms}", self.row.name));
        }
    }
}

/// The sentences of a row, and the texts of its caveats.
fn statements(sender: &Sender) -> impl Iterator<Item = &'static str> {
    sender.types.split(". ").chain(sender.marks.iter().map(|(_, mark)| mark.text))
}

fn is_near(found: f64, expected: f64, tolerance: f64) -> bool {
    (found / expected - 1.0).abs() <= tolerance
}

/// The seconds of the kernel, here and below, are those of `recordings/truth/truth.json` or of a folder's `origin`.
fn check_go(table: &mut Table) {
    let shop = table.row("Go SDK: goroutines", "shop.golang.app");
    let goroutines = "goroutines:goroutine:count:goroutine:count";
    table.says("has the name `goroutines`", shop.sum(goroutines) > 0.0);
    table.starts_at(&shop, goroutines, 1_795_225_250_000);

    let steady = table.row("Go SDK: CPU", "go-steady");
    table.says("`cpu` is CPU time", is_near(steady.sum(CPU), 19.501 * SECOND, 0.15));
    table.says("`samples` counts the same", steady.sum(GO_SAMPLES) * 1e7 == steady.sum(CPU));
    table.starts_at(&steady, CPU, 1_798_588_838_849);

    let workers = table.row("Go SDK: memory, mutex, block", "go-workers");
    // Go takes a sample for each 512 KiB.
    table.says("scales sampled allocations up", workers.sum(ALLOCATIONS) / workers.sum("alloc_objects") < 1024.0);
    table.cannot_show(&["that of the last garbage collection"]);
    table.starts_at(&shop, ALLOCATIONS, 1_795_225_250_000);
}

fn check_node(table: &mut Table) {
    let steady = table.row("Node.js SDK: wall", "node-steady");
    let idle = table.recording("node-idle");
    let cpu = "wall:cpu:nanoseconds:wall:nanoseconds";
    table.says("the CPU time of the whole process", is_near(steady.sum(cpu), 19.799 * SECOND, 0.01));
    table.says("`wall:wall` lacks idle time", idle.threads(WALL) < 0.01 && idle.share(WALL, ":(idle):0") == 0.0);
    table.says("Non JS threads activity", idle.share(cpu, ":Non JS threads activity:0") > 0.5);
    table.says("on the frame (idle)", steady.share(cpu, ":(idle):0") > 0.5);
    table.starts_at(&steady, cpu, 1_798_588_843_160);

    let workers = table.row("Node.js SDK: heap", "node-workers");
    table.says("one frame without stacks, `(external)`", workers.share("inuse_space", ":(external):0") > 0.25);
    table.cannot_show(&["since the profiler started"]);
}

fn check_python(table: &mut Table) {
    let steady = table.row("Python SDK", "python-steady");
    let torch = table.recording("python-torch");
    table.says("with `gil_only=False` of all running threads", torch.share(CPU, "Conv2d._conv_forward") > 0.25);
    table.says("too much on a busy one", steady.sum(CPU) > 1.2 * 20.061 * SECOND);
    table.cannot_show(&["With `oncpu=False`", "since the profiler started"]);

    let steady = table.row("py-spy", "pyspy-steady");
    let is_too_high = steady.sum(CPU) > 1.2 * 19.98 * SECOND;
    table.says("also while they wait for a core", is_too_high);
    table.says("too much on a busy one", is_too_high);
    table.cannot_show(&["Without `--nonblocking`", "With `--idle`", "since the profiler started"]);

    let threads = table.row("flamectl record: wall", "record-python-threads");
    table.says("the time of each thread", is_near(threads.threads(WALL), 2.0, 0.01));
    table.says("Idle threads count", is_near(threads.share(WALL, "wait_for_orders"), 0.5, 0.01));

    let threads = table.row("flamectl record: Python", "record-python-threads");
    table.says("that the kernel has counted", is_near(threads.sum(CPU), 2.198 * SECOND, 0.01));
}

fn check_java(table: &mut Table) {
    let steady = table.row("Java agent", "java-steady");
    table.says("Those of the next row", is_near(steady.sum(CPU), 22.955 * SECOND, 0.03));
    table.cannot_show(&["It pauses with", "only the surviving objects of one interval"]);

    let events = table.row("Other Java profilers", "alloy-java-events");
    let recorded = table.recording("record-jvm");
    table.says("`cpu` is CPU time", events.share(CPU, "Work.spin") > 0.8 && events.share(WALL, "Work.spin") < 0.2);
    table.says("counts samples, not objects", recorded.sum("alloc_space") / recorded.sum("alloc_samples") > 100_000.0);
    table.cannot_show(&["thread-local buffers add up", "only the surviving objects of one interval"]);
}

fn check_other_sdks(table: &mut Table) {
    table.row("Rust and Ruby SDKs", "sdk-ruby-rails");
    let rust = table.row("Rust and Ruby SDKs", "rust-indexer");
    table.says("`cpu` is CPU time", rust.sample_types() == ["cpu".to_owned()].into() && rust.threads(CPU) < 1.0);

    let dotnet = table.row(".NET SDK", "sdk-dotnet");
    let gc = "gc:cpu:nanoseconds:cpu:nanoseconds";
    let shares = [CPU, gc].map(|profile_type| dotnet.share(profile_type, "Garbage Collector"));
    table.says("lacks the threads of the garbage collector", shares == [0.0, 1.0]);
    table.says("add both", dotnet.sum("cpu") == dotnet.sum(CPU) + dotnet.sum(gc));
    table.says("scaled up to objects", dotnet.sum("alloc_space") / dotnet.sum("alloc_samples") < 1024.0);
}

fn check_datadog(table: &mut Table) {
    let go = table.row("Datadog: Go", "datadog-go");
    let mut of_sdk = table.recording("shop.golang.app").sample_types();
    of_sdk.remove("samples");
    of_sdk.insert("requests".to_owned());
    table.says("The types of the Go SDK, without `samples`", go.sample_types() == of_sdk);
    table.cannot_show(&["when the program exits"]);

    let java = table.row("Datadog: Java", "datadog-java");
    let waiting = ".__futex_abstimed_wait_common";
    table.says("`cpu` is CPU time", java.share(CPU, waiting) < 0.1 && java.share(WALL, waiting) > 0.8);
    table.says("only the threads within a span", java.share_outside_spans(WALL) < 0.01);
    let garbage = "com/acme/Shop.renderPage";
    table.says(
        "has survived a garbage collection",
        java.share(ALLOCATIONS, garbage) > 0.9 && java.share(HEAP, garbage) < 0.1,
    );

    let node = table.row("Datadog: Node.js", "datadog-node");
    table.says("includes the threads of the runtime", node.share(CPU, "Non JS threads activity") > 0.1);
    table.says("`wall` lacks idle time", node.threads(WALL) < 0.1 && node.share(WALL, "(idle)") == 0.0);
    table.says("one frame without stacks, `(external)`", node.share(HEAP, "(external)") > 0.25);
    table.says("lose time to waiting frames", node.share(CPU, "(idle)") > 0.25);
    table.cannot_show(&["since the profiler started"]);

    let python = table.row("Datadog: Python", "datadog-python");
    table.says("`cpu` is CPU time", python.threads(CPU) < 0.1);
    table.says("`wall` includes idle threads", python.threads(WALL) > 2.0);
    table.says("lose time to waiting frames", python.share(CPU, "EpollSelector.select") > 0.25);
    table.says("misses much of the time of short handlers", python.share_outside_spans(CPU) > 0.75);
    table.cannot_show(&["since the profiler started"]);
}

fn check_ebpf(table: &mut Table) {
    let otel = table.row("OpenTelemetry and its eBPF profiler", "checkout");
    table.says("including the kernel's", otel.share(CPU, "do_syscall_64") > 0.0);
    table.says("one sample is 50 ms", otel.sum(CPU) % 50e6 == 0.0);
    // Some thread of a Go program waits at any time.
    table.says("a share of the waits", otel.threads("off_cpu") < 0.5);

    let alloy = table.row("Alloy's eBPF profiler", "alloy-ebpf");
    table.says("Those of the previous row", alloy.sum(CPU) == otel.sum(CPU));
    table.says(
        "last from one report to the next",
        is_near(alloy.figure(CPU, "coveredSeconds"), 15.0 * alloy.figure(CPU, "profiles"), 0.01),
    );
    table.says("a share of the waits", alloy.threads("off_cpu") < 0.5);
    table.starts_at(&alloy, CPU, 1_798_713_774_167);
}

fn check_scrapes(table: &mut Table) {
    let of_sdk = table.recording("shop.golang.app").sample_types();
    let alloy = table.row("Alloy's scrapes: memory, mutex, block", "alloy-scrape");
    table.says("Those of the next row", alloy.sample_types() == of_sdk);
    table.starts_at(&alloy, ALLOCATIONS, 1_798_765_200_000);

    let other = table.row("Other scrapes: memory, mutex, block", "scraped/godelta");
    table.says("The types of the Go SDK", other.sample_types().is_superset(&of_sdk));
    table.says("miss nothing", is_near(other.figure(ALLOCATIONS, "amount"), other.sum(ALLOCATIONS), 1e-6));
    table.cannot_show(&["at the next garbage collection"]);

    let alloy = table.row("Scrapes of Alloy or Grafana Agent", "alloy-scrape");
    table.says("14 s by default", is_near(alloy.sum(CPU) / alloy.figure(CPU, "amount"), 14.0 / 15.0, 0.01));
    table.starts_at(&alloy, CPU, 1_798_765_200_000);
}

/// The server must have all folders, and the sources `go-shop` and `go-scrape` of the conformance cases.
pub(super) fn faults(client: &Client) -> Vec<String> {
    let mut table = Table { client, row: &SENDERS[0], quotes: Vec::new(), faults: Vec::new() };
    for check in
        [check_go, check_node, check_python, check_java, check_other_sdks, check_datadog, check_ebpf, check_scrapes]
    {
        check(&mut table);
    }
    for sender in SENDERS {
        for statement in statements(sender) {
            if !table.quotes.iter().any(|(name, quote)| *name == sender.name && statement.contains(quote)) {
                table.faults.push(format!("{}: nothing checks {statement:?}", sender.name));
            }
        }
    }
    table.faults
}

//! Tests the exposition and the bounds of labels.

use flamestore_clock::ManualClock;
use flamestore_telemetry::Metrics;
use flamestore_telemetry::logging::{self, LogFormat};
use flamestore_telemetry::metrics::{
    MAX_SERIES, MAX_SERVICE_LABELS, MAX_TENANT_LABELS, SERIES_FOR_EACH_SERVICE, SERVICE, TENANT, metrics, profile_name,
    route,
};
use prometheus_client::encoding::prometheus_protobuf::prometheus_data_model::MetricFamily;
use prost::Message;

metrics! {
    struct Pushes("distributor") {
        /// Discarded samples.
        discarded: Counter["reason", TENANT] = "pyroscope_discarded_samples_total";
        /// Profiles.
        profiles: Counter[profile_name("profile_name")] = "pyroscope_profiles_total";
        /// Requests.
        requests: Counter[route("route"), "status"] = "pyroscope_requests_total";
        /// Sum of values.
        value: Counter[TENANT, SERVICE] = "flamestore_profile_value_total";
        /// Size of a profile, in a histogram
        /// with the ending of a counter.
        bytes: Histogram[profile_name("type"), TENANT] = "pyroscope_received_bytes_total", profile_bytes;
        /// Blocks, in a gauge with the ending of a histogram.
        blocks: Gauge["user"] = "pyroscope_blocks_count";
        /// Duration of a request.
        duration: Histogram = "pyroscope_request_duration_seconds", request_seconds;
    }
}

fn push(m: &Metrics, tenant: &str) {
    m.get::<Pushes>().bytes.with(["process_cpu", tenant]).observe(50_000.0);
    m.get::<Pushes>().value.with([tenant, "checkout"]).inc();
}

fn used() -> Metrics {
    let m = Metrics::default();
    push(&m, "team-a");
    let pushes = m.get::<Pushes>();
    pushes.discarded.with(["rate_limited", "team-a"]).inc_by(7);
    pushes.blocks.with(["team-a"]).set(4);
    pushes.duration.observe(0.02);
    m
}

fn text(m: &Metrics, accept: Option<&str>) -> (String, &'static str) {
    let exposed = m.expose(accept);
    (String::from_utf8(exposed.body).unwrap(), exposed.content_type)
}

/// The values of the series whose lines begin with `prefix`.
fn values(m: &Metrics, prefix: &str) -> Vec<f64> {
    let (out, _) = text(m, None);
    out.lines().filter_map(|line| line.strip_prefix(prefix)?.rsplit(' ').next()?.parse().ok()).collect()
}

#[test]
fn classic_text_has_the_exact_names_with_their_heads() {
    let (out, content_type) = text(&used(), None);
    assert_eq!(content_type, "text/plain; version=0.0.4; charset=utf-8");
    for line in [
        "pyroscope_request_duration_seconds_count 1",
        "pyroscope_received_bytes_total_sum{type=\"process_cpu\",tenant=\"team-a\"} 50000",
        "# TYPE pyroscope_discarded_samples_total counter",
        "# HELP pyroscope_discarded_samples_total Discarded samples.",
        "pyroscope_discarded_samples_total{reason=\"rate_limited\",tenant=\"team-a\"} 7",
        "# TYPE process_cpu_seconds_total counter",
        "# TYPE process_resident_memory_bytes gauge",
    ] {
        assert!(out.lines().any(|l| l.starts_with(line)), "{line}\n{out}");
    }
    assert!(!out.contains("_total_total") && !out.contains("# EOF") && !out.contains("# UNIT"));
    for line in out.lines() {
        let well = line.starts_with("# HELP ")
            || line.starts_with("# TYPE ")
            || line.rsplit_once(' ').is_some_and(|(_, v)| v == "+Inf" || v.parse::<f64>().is_ok());
        assert!(well, "{line}");
    }
}

#[test]
fn names_with_the_ending_of_another_type_are_untyped_in_classic_text_only() {
    let m = used();
    let name = "pyroscope_blocks_count";
    let (classic, _) = text(&m, None);
    assert!(classic.contains(&format!("# TYPE {name} untyped\n{name}{{user=\"team-a\"}} 4\n")), "{classic}");
    let histogram = "pyroscope_received_bytes_total";
    for part in ["bucket", "sum", "count"] {
        let head = format!("# TYPE {histogram}_{part} untyped\n{histogram}_{part}{{");
        assert!(classic.contains(&head), "{head}\n{classic}");
    }
    let (open_metrics, _) = text(&m, Some("application/openmetrics-text"));
    assert!(open_metrics.contains(&format!("# TYPE {name} gauge\n")), "{open_metrics}");
    assert!(open_metrics.contains(&format!("# TYPE {histogram} histogram\n")), "{open_metrics}");
}

#[test]
fn open_metrics_text_ends_as_it_must() {
    let (out, content_type) = text(&used(), Some("application/openmetrics-text;version=1.0.0"));
    assert!(content_type.starts_with("application/openmetrics-text"));
    assert!(out.ends_with("# EOF\n") && out.contains("# TYPE pyroscope_discarded_samples counter"));
}

#[test]
fn protobuf_carries_native_histograms() {
    let exposed = used()
        .expose(Some("application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited"));
    let mut body = exposed.body.as_slice();
    let mut names = Vec::new();
    while !body.is_empty() {
        let family = MetricFamily::decode_length_delimited(&mut body).unwrap();
        if family.name == "pyroscope_request_duration_seconds" {
            let h = family.metric[0].histogram.as_ref().unwrap();
            assert!(h.schema > 0 && !h.positive_span.is_empty() && !h.bucket.is_empty(), "{h:?}");
        }
        names.push(family.name);
    }
    assert!(names.iter().any(|n| n == "pyroscope_discarded_samples_total"), "{names:?}");
}

#[test]
fn the_reference_page_has_the_type_the_labels_and_the_help() {
    let page = used().reference_markdown();
    for row in [
        "| `pyroscope_received_bytes_total` | histogram | type, tenant | Size of a profile, in a histogram with the ending of a counter. |",
        "| `process_open_fds` | gauge |  | Open files and sockets. |",
    ] {
        assert!(page.contains(row), "{row}\n{page}");
    }
}

#[test]
fn services_beyond_the_limit_are_summed_as_other() {
    let m = Metrics::default();
    for i in 0..3 * MAX_SERVICE_LABELS {
        m.get::<Pushes>().value.with(["team-a", &format!("service-{i}")]).inc();
    }
    assert_eq!(values(&m, "flamestore_profile_value_total{").len(), MAX_SERVICE_LABELS + 1);
    let others = values(&m, "flamestore_profile_value_total{tenant=\"team-a\",service_name=\"other\"}");
    assert_eq!(others, [2.0 * MAX_SERVICE_LABELS as f64]);
}

#[test]
fn a_higher_limit_gives_each_service_its_series() {
    let m = Metrics::default().with_max_service_labels(2000);
    for i in 0..4000 {
        m.get::<Pushes>().value.with([["team-a", "team-b"][i % 2], &format!("service-{}", i / 2)]).inc();
    }
    assert_eq!(values(&m, "flamestore_profile_value_total{"), [1.0; 4000]);
}

#[test]
fn a_flood_of_tenants_and_names_is_counted_in_a_bounded_number_of_series() {
    let m = Metrics::default().with_max_service_labels(MAX_SERIES / SERIES_FOR_EACH_SERVICE);
    let pushes = m.get::<Pushes>();
    for i in 0..1500 {
        let (tenant, name) = (format!("t{i}"), format!("n{}", i % 499));
        pushes.discarded.with(["rate_limited", &tenant]).inc();
        pushes.bytes.with(["process_cpu", &tenant]).observe(1.0);
        pushes.value.with([&format!("t{}", i % 17), &format!("s{}", i % 97)]).inc();
        pushes.profiles.with([&name]).inc();
    }
    for (name, series) in [
        ("pyroscope_discarded_samples_total{", MAX_TENANT_LABELS + 1),
        ("pyroscope_received_bytes_total_count{", 21),
        ("flamestore_profile_value_total{", MAX_SERIES + 1),
        // `process_cpu` has one of the 64 places.
        ("pyroscope_profiles_total{", 63 + 1),
    ] {
        let values = values(&m, name);
        assert_eq!((values.len(), values.iter().sum::<f64>()), (series, 1500.0), "{name}");
    }
}

#[test]
fn series_of_idle_tenants_are_removed_and_make_room() {
    const HOUR: u64 = 3600;
    let m = Metrics::default().with_max_tenant_histograms(1);
    let value = |prefix: &str, tenant: &str| values(&m, &format!("{prefix}tenant=\"{tenant}\"")).pop();
    let histogram = |tenant| value("pyroscope_received_bytes_total_count{type=\"process_cpu\",", tenant);
    let counter = |tenant| value("flamestore_profile_value_total{", tenant);
    m.forget_idle_tenants(1000 * HOUR);
    push(&m, "early");
    push(&m, "late");
    assert_eq!(["early", "late", "other"].map(histogram), [Some(1.0), None, Some(1.0)]);

    m.forget_idle_tenants(1002 * HOUR);
    push(&m, "late");
    assert_eq!(["early", "late"].map(histogram), [None, Some(1.0)]);
    assert_eq!(["early", "late"].map(counter), [Some(1.0), Some(2.0)]);

    m.forget_idle_tenants(1049 * HOUR);
    assert_eq!(["early", "late"].map(counter), [None, Some(2.0)]);
}

#[test]
fn a_route_keeps_its_label_however_many_series_there_are() {
    let m = Metrics::default();
    for i in 0..2 * MAX_SERIES {
        m.get::<Pushes>().requests.with([&format!("r{}", i % 100), &(200 + i / 100).to_string()]).inc();
    }
    assert_eq!(values(&m, "pyroscope_requests_total{route=\"r").len(), 2 * MAX_SERIES);
}

#[test]
fn a_panic_of_any_thread_is_counted() {
    let _log = logging::init("error", LogFormat::parse("logfmt").unwrap(), ManualClock::at_nanos(0)).unwrap();
    let m = Metrics::default();
    assert_eq!(values(&m, "pyroscope_panic_total "), [0.0]);
    std::thread::spawn(|| panic!("a bug")).join().unwrap_err();
    assert_eq!(values(&m, "pyroscope_panic_total "), [1.0]);
}

//! Tests of the exposition.

use flamestore_model::Discard;
use flamestore_telemetry::metrics::distributor::ReceivedProfile;
use flamestore_telemetry::metrics::objstore::Operation;
use flamestore_telemetry::metrics::ring::RingMember;
use flamestore_telemetry::metrics::tenant_blocks::{self, TenantBlocks};
use flamestore_telemetry::metrics::{MAX_SERVICE_LABELS, MAX_TENANT_HISTOGRAMS, MAX_TENANT_LABELS, reference_markdown};
use flamestore_telemetry::{BuildInfo, Metrics};
use prometheus_client::encoding::prometheus_protobuf::prometheus_data_model::MetricFamily;
use prost::Message;

const BUILD: BuildInfo = BuildInfo { version: "1.2.3", revision: "abc", branch: "main", compiler: "rustc" };

fn used() -> Metrics {
    let m = Metrics::new(&BUILD);
    let route = m.http.route("POST", "push_v1_pusherservice_push");
    drop(route.begin());
    route.finished("200", 0.02, 1000, 10);
    m.distributor.received("team-a", "process_cpu").observe(&ReceivedProfile {
        compressed_bytes: 20_000,
        decompressed_bytes: 50_000,
        normalized_bytes: 40_000,
        samples: 300,
        samples_bytes: 9000,
        symbols_bytes: 41_000,
    });
    m.limits.discarded(Discard::RateLimited, "team-a", 7, 70);
    m.limits.reloaded(7, [("team-a", "ingestion_rate_mb", 9.0)]);
    m.head.size_bytes.with(["strings"]).set(5);
    m.wal.records_total.inc_by(3);
    m.query.duration_seconds.with(["SelectSeries"]).observe(0.3);
    m.compactor.compactor_compactions_total.inc();
    m.objstore.of("data").record(Operation::GetRange, 0.004, 10, false);
    m.ring.observe("ingester", &[RingMember { state: "ACTIVE", heartbeat_ms: 0 }], 1);
    m
}

fn text(m: &Metrics, accept: Option<&str>) -> (String, &'static str) {
    let exposed = m.expose(accept);
    (String::from_utf8(exposed.body).unwrap(), exposed.content_type)
}

#[test]
fn classic_text_has_the_exact_names_with_their_heads() {
    let (out, content_type) = text(&used(), None);
    assert_eq!(content_type, "text/plain; version=0.0.4; charset=utf-8");
    for line in [
        "pyroscope_build_info{version=\"1.2.3\",revision=\"abc\",branch=\"main\",goversion=\"rustc\"",
        "pyroscope_request_duration_seconds_count{method=\"POST\",route=\"push_v1_pusherservice_push\",status_code=\"200\",ws=\"false\"} 1",
        "pyroscope_inflight_requests{method=\"POST\",route=\"push_v1_pusherservice_push\"} 0",
        "pyroscope_distributor_received_compressed_bytes_sum{type=\"process_cpu\",tenant=\"team-a\"} 20000",
        "pyroscope_distributor_received_decompressed_bytes_total_sum{stage=\"normalized\",tenant=\"team-a\"} 40000",
        "# TYPE pyroscope_discarded_samples_total counter",
        "# HELP pyroscope_discarded_samples_total Discarded samples.",
        "pyroscope_discarded_samples_total{reason=\"rate_limited\",tenant=\"team-a\"} 7",
        "pyroscope_ingester_profile_samples_received_total 300",
        "pyroscope_compactor_compactions_total 1",
        "pyroscope_head_size_bytes{type=\"strings\"} 5",
        "pyroscope_query_frontend_duration_seconds_count{method=\"SelectSeries\"} 1",
        "objstore_bucket_operations_total{bucket=\"data\",operation=\"get_range\"} 1",
        "pyroscope_ring_members{name=\"ingester\",state=\"ACTIVE\"} 1",
        "pyroscope_ring_members{name=\"ingester\",state=\"LEAVING\"} 0",
        "pyroscope_limits_overrides{limit_name=\"ingestion_rate_mb\",tenant=\"team-a\"} 9",
        "flamestore_wal_records_total 3",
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
    m.compactor.blocks.set("team-a", TenantBlocks { marked: 4, ..TenantBlocks::default() });
    let name = "pyroscope_bucket_blocks_marked_for_deletion_count";
    let (classic, _) = text(&m, None);
    assert!(classic.contains(&format!("# TYPE {name} untyped\n{name}{{user=\"team-a\"}} 4\n")), "{classic}");
    let histogram = "pyroscope_distributor_received_decompressed_bytes_total";
    for part in ["bucket", "sum", "count"] {
        let head = format!("# TYPE {histogram}_{part} untyped\n{histogram}_{part}{{");
        assert!(classic.contains(&head), "{head}\n{classic}");
    }
    let (open_metrics, _) = text(&m, Some("application/openmetrics-text"));
    assert!(open_metrics.contains(&format!("# TYPE {name} gauge\n")), "{open_metrics}");
    assert!(open_metrics.contains(&format!("# TYPE {histogram} histogram\n")), "{open_metrics}");
}

#[test]
fn usage_is_summed_by_service_and_stays_bounded() {
    let m = used();
    let cpu = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
    m.distributor.used("team-a", "checkout", cpu, 30);
    m.distributor.used("team-a", "checkout", cpu, 12);
    for i in 0..3 * MAX_SERVICE_LABELS {
        m.distributor.used("team-a", &format!("service-{i}"), cpu, 1);
    }
    let (out, _) = text(&m, None);
    let of = |service: &str| format!("{{tenant=\"team-a\",service_name=\"{service}\",profile_type=\"{cpu}\"}}");
    assert!(out.contains(&format!("flamestore_profile_value_total{} 42\n", of("checkout"))), "{out}");
    assert!(out.contains(&format!("flamestore_profile_value_profiles_total{} 2\n", of("checkout"))), "{out}");
    let others = 2 * MAX_SERVICE_LABELS + 1;
    assert!(out.contains(&format!("flamestore_profile_value_total{} {others}\n", of("other"))), "{out}");
    let series = out.lines().filter(|l| l.starts_with("flamestore_profile_value_total{")).count();
    assert_eq!(series, MAX_SERVICE_LABELS + 1);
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
fn a_flood_of_tenants_and_names_does_not_grow_the_exposition() {
    let m = Metrics::new(&BUILD);
    for i in 0..3 * MAX_TENANT_LABELS {
        m.distributor.received(&format!("t{i}"), &format!("n{i}")).observe(&ReceivedProfile::default());
        m.limits.discarded(Discard::RateLimited, &format!("t{i}"), 1, 1);
    }
    let (out, _) = text(&m, None);
    let discarded: Vec<_> = out.lines().filter(|l| l.starts_with("pyroscope_discarded_samples_total{")).collect();
    assert_eq!(discarded.len(), MAX_TENANT_LABELS + 1);
    let other = format!("tenant=\"other\"}} {}", 2 * MAX_TENANT_LABELS);
    assert!(discarded.iter().any(|l| l.ends_with(&other)), "nothing is lost: {other}");
    let series = out.lines().filter(|l| l.starts_with("pyroscope_distributor_received_samples_count{")).count();
    assert!(series <= flamestore_telemetry::metrics::MAX_SERIES + 1, "{series}");
}

#[test]
fn the_reference_page_names_what_dashboards_ask_for() {
    let page = reference_markdown();
    for name in [
        "pyroscope_build_info",
        "pyroscope_request_duration_seconds",
        "pyroscope_discarded_samples_total",
        "pyroscope_compactor_compactions_total",
        "flamestore_wal_fsync_duration_seconds",
        "process_cpu_seconds_total",
        "objstore_bucket_operation_duration_seconds",
    ] {
        assert!(page.contains(&format!("| `{name}` |")), "{name}");
    }
}

fn push(m: &Metrics, tenant: &str) {
    let profile = ReceivedProfile { decompressed_bytes: 50_000, ..ReceivedProfile::default() };
    m.distributor.received(tenant, "process_cpu").observe(&profile);
    m.distributor.push_batch_series.with([tenant]).observe(1.0);
    m.distributor.used(tenant, "checkout", "process_cpu:cpu:nanoseconds:cpu:nanoseconds", 1);
}

/// The value of the first series whose line begins so.
fn value(out: &str, series: &str) -> Option<f64> {
    out.lines().find_map(|line| line.strip_prefix(series)?.trim().parse().ok())
}

#[test]
fn a_thousand_tenants_fit_into_a_scrape() {
    let m = Metrics::new(&BUILD);
    let idle = text(&m, None).0.lines().count();
    for i in 0..1000 {
        let tenant = format!("t{i}");
        push(&m, &tenant);
        let by_level = vec![(0, 2), (1, 1), (2, 0), (3, 0)];
        m.compactor.blocks.set(&tenant, TenantBlocks { by_level, index_seq: 3, ..TenantBlocks::default() });
    }
    m.compactor.blocks.choose();
    let (out, _) = text(&m, None);
    let histograms = out.lines().filter(|l| l.starts_with("pyroscope_distributor_received_samples_count{")).count();
    assert_eq!(histograms, MAX_TENANT_HISTOGRAMS + 1);
    assert!(out.lines().count() - idle < 10_000, "{} lines", out.lines().count());
    let sum = |name: &str| -> f64 {
        let of_family = out.lines().filter(|line| line.starts_with(name));
        of_family.map(|line| line.rsplit_once(' ').unwrap().1.parse::<f64>().unwrap()).sum()
    };
    assert_eq!(sum("pyroscope_distributor_received_decompressed_bytes_sum{"), 50_000_000.0);
    assert_eq!(sum("pyroscope_distributor_profiles_received_total{"), 1000.0);
    assert_eq!(sum("pyroscope_bucket_blocks_count{"), 3000.0);
}

#[test]
fn series_of_idle_tenants_go_and_their_place_is_free() {
    const HOUR: u64 = 3600;
    let m = Metrics::new(&BUILD).with_max_tenant_histograms(1);
    m.forget_idle_tenants(1000 * HOUR);
    push(&m, "early");
    push(&m, "late");
    let histogram = |tenant: &str| format!("pyroscope_distributor_push_batch_series_count{{tenant=\"{tenant}\"}}");
    let counter = |tenant: &str| {
        format!(
            "pyroscope_distributor_profiles_received_total{{tenant=\"{tenant}\",scope_name=\"\",scope_version=\"\"}}"
        )
    };
    let (out, _) = text(&m, None);
    assert_eq!((value(&out, &histogram("early")), value(&out, &histogram("late"))), (Some(1.0), None));
    assert_eq!(value(&out, &histogram("other")), Some(1.0));

    m.forget_idle_tenants(1002 * HOUR);
    push(&m, "late");
    let (out, _) = text(&m, None);
    assert_eq!((value(&out, &histogram("early")), value(&out, &histogram("late"))), (None, Some(1.0)));
    assert_eq!((value(&out, &counter("early")), value(&out, &counter("late"))), (Some(1.0), Some(2.0)));

    m.forget_idle_tenants(1049 * HOUR);
    let (out, _) = text(&m, None);
    assert_eq!((value(&out, &counter("early")), value(&out, &counter("late"))), (None, Some(2.0)));
}

#[test]
fn damaged_blocks_are_shown_by_tenant_however_many_tenants_there_are() {
    let m = Metrics::new(&BUILD);
    for i in 0..2 * tenant_blocks::MAX_TENANTS {
        m.compactor.blocks.set(&format!("t{i}"), TenantBlocks { marked: 1, ..TenantBlocks::default() });
    }
    let lost = |tenant: &str| format!("flamestore_compactor_lost_blocks{{tenant=\"{tenant}\"}}");
    let last = format!("t{}", 2 * tenant_blocks::MAX_TENANTS - 1);
    assert_eq!(value(&text(&m, None).0, &lost(&last)), None);
    m.compactor.blocks.set(&last, TenantBlocks { lost: 1, ..TenantBlocks::default() });
    assert_eq!(value(&text(&m, None).0, &lost(&last)), Some(1.0), "at once");
    m.compactor.blocks.choose();
    let (out, _) = text(&m, None);
    assert_eq!((value(&out, &lost(&last)), value(&out, &lost("other"))), (Some(1.0), Some(0.0)));
    let others = value(&out, "pyroscope_bucket_blocks_marked_for_deletion_count{user=\"other\"}");
    assert_eq!(others, Some(tenant_blocks::MAX_TENANTS as f64));
}

//! Configurations that must load as they stand, and mistakes that must be told well.

use std::collections::HashMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use flamestore_config::{Config, Endpoint, LoadContext, Loaded, RuntimeFiles, dump, load, reference_markdown, runtime};
use flamestore_limits::{Limits, Overrides};
use flamestore_model::TenantId;

const RUNBOOK: &str = "
storage:
  backend: filesystem
  filesystem:
    dir: /data
server:
  http_listen_port: 4040
pyroscopedb:
  retention_policy_min_free_disk_gb: 10
  retention_policy_min_disk_available_percentage: 0.05
  retention_policy_enforcement_interval: 5m
  max_block_duration: 3h
compactor:
  data_dir: /data/compactor
  compaction_interval: 2h
  cleanup_interval: 15m
  deletion_delay: 2h
  block_cleanup_enabled: true
limits:
  compactor_blocks_retention_period: 720h
  ingestion_rate_mb: 4
  ingestion_burst_size_mb: 8
";

/// Text of the note about a key that is not used yet.
const NOT_USED_YET: &str = ": accepted, not used yet: ";

const PLATFORM_OVERVIEW: &str = "
server: { http_listen_port: 4040 }
distributor:
  receivers:
    otlp:
      protocols:
        grpc: { endpoint: 0.0.0.0:4317, sample_rate: 100 }
ingester:
  lifecycler:
    ring: { replication_factor: 1 }
storage:
  trace: { backend: local, local: { path: /tmp/pyroscope } }
query: { max_duration: 24h, max_nodes: 10000 }
pyroscope:
  scrape_profiles:
    - { enabled: true, profile_id: my-app, targets: [ { process_name: my-process, profile_types: [cpu, memory] } ] }
";

fn world(files: &[(&str, &str)], env: &[(&str, &str)]) -> LoadContext {
    let own = |pairs: &[(&str, &str)]| -> HashMap<String, String> {
        pairs.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect()
    };
    let (files, env) = (own(files), own(env));
    LoadContext {
        env: Box::new(move |name| env.get(name).cloned()),
        read_file: Box::new(move |path| files.get(path).cloned().ok_or_else(|| io::ErrorKind::NotFound.into())),
        version: "flamestore, version 0".into(),
    }
}

fn args(line: &str) -> Vec<String> {
    line.split_whitespace().map(str::to_owned).collect()
}

fn run(line: &str, world: &LoadContext) -> Config {
    match load(&args(line), world) {
        Ok(Loaded::Run(config)) => *config,
        other => panic!("{line}: {other:?}"),
    }
}

fn refused(line: &str, world: &LoadContext) -> String {
    load(&args(line), world).map(|_| ()).unwrap_err().to_string()
}

#[test]
fn the_runbooks_file_loads_as_it_stands() {
    let c = run("-config.file=c.yaml", &world(&[("c.yaml", RUNBOOK)], &[]));
    assert_eq!(c.storage.filesystem_dir.to_str(), Some("/data"));
    assert_eq!(c.server.http_listen_port, 4040);
    assert_eq!(c.pyroscopedb.min_free_disk_gb, 10);
    assert_eq!(c.pyroscopedb.min_disk_available_share, 0.05);
    assert_eq!(c.pyroscopedb.max_block_duration, Duration::from_secs(3 * 3600));
    assert_eq!(c.compactor.compaction_interval, Duration::from_secs(7200));
    assert_eq!(c.compactor.deletion_delay, Duration::from_secs(7200));
    assert!(c.compactor.block_cleanup_enabled);
    assert_eq!(c.limits.retention(), Some(Duration::from_secs(720 * 3600)));
    assert_eq!(c.limits.ingestion_burst_bytes(), 8.0 * 1_048_576.0);
    let without_effect: Vec<_> = c.values.notes.iter().filter(|n| !n.contains(NOT_USED_YET)).collect();
    assert!(without_effect.is_empty(), "{:?}", c.values.notes);
    assert_eq!(c.compactor.data_dir.to_str(), Some("/data/compactor"));
}

#[test]
fn the_platform_overviews_file_loads_and_says_what_has_no_effect() {
    let c = run("server -config.file=c.yaml", &world(&[("c.yaml", PLATFORM_OVERVIEW)], &[]));
    let endpoint = |host: &str, port| Some(Endpoint { host: host.into(), port });
    assert_eq!((&c.distributor.otlp_grpc, &c.distributor.otlp_http), (&endpoint("0.0.0.0", 4317), &None));
    let sample_rate = "distributor.receivers.otlp.protocols.grpc.sample_rate";
    for path in [sample_rate, "storage.trace", "query"] {
        assert_eq!(
            c.values.notes.iter().filter(|n| n.starts_with(&format!("{path} ("))).count(),
            1,
            "{path}: {:?}",
            c.values.notes
        );
    }
    assert_eq!(c.values.notes.iter().filter(|n| !n.contains(NOT_USED_YET)).count(), 3, "{:?}", c.values.notes);
    assert_eq!(c.scrape_profiles[0]["targets"][0]["process_name"], "my-process");
}

#[test]
fn the_keys_for_former_rollbacks_are_accepted_and_logged() {
    let file = world(&[("c.yaml", "compactor: {block_version: 1, brief_index: false}")], &[]);
    for args in ["-config.file=c.yaml", "-compactor.block-version=1 -compactor.brief-index=false"] {
        let notes = run(args, &file).values.notes;
        assert!(notes.len() == 2 && notes.iter().all(|note| note.contains("without effect")), "{notes:?}");
    }
}

#[test]
fn the_block_pyroscope_may_have_any_value() {
    for file in ["pyroscope: true", "pyroscope: []", "pyroscope: [a]"] {
        assert_eq!(run("-config.file=c.yaml", &world(&[("c.yaml", file)], &[])).values.notes.len(), 1, "{file}");
    }
}

#[test]
fn an_otlp_protocol_is_switched_on_by_its_name_alone() {
    let endpoints = |file: &str| {
        let c = run("-config.file=c.yaml", &world(&[("c.yaml", file)], &[]));
        assert_eq!(c.values.notes, Vec::<String>::new(), "{file}");
        let show = |e: Option<Endpoint>| e.map(|e| format!("{}|{}", e.host, e.port)).unwrap_or_default();
        (show(c.distributor.otlp_grpc), show(c.distributor.otlp_http))
    };
    let all = "distributor: {receivers: {otlp: {protocols: {grpc: , http: {}}}}}";
    assert_eq!(endpoints(all), ("0.0.0.0|4317".into(), "0.0.0.0|4318".into()));
    let hosts = "distributor: {receivers: {otlp: {protocols: {grpc: {endpoint: localhost}, http: {endpoint: ':1'}}}}}";
    assert_eq!(endpoints(hosts), ("localhost|4317".into(), "|1".into()));
    assert_eq!(endpoints("distributor: {receivers: {otlp: {protocols: }}}"), (String::new(), String::new()));
    let bad = "distributor: {receivers: {otlp: {protocols: {grpc: {endpoint: 'http://a'}}}}}";
    let said = refused("-config.file=c.yaml", &world(&[("c.yaml", bad)], &[]));
    assert!(said.contains("distributor.receivers.otlp.protocols.grpc.endpoint: \"http://a\" is not"), "{said}");
}

#[test]
fn the_flags_of_the_bench_of_the_issue_and_of_the_chart_load() {
    let w = world(&[("/etc/pyroscope/config.yaml", "")], &[]);
    let bench = run(
        "-server.http-listen-port=4040 -storage.backend=filesystem -storage.filesystem.dir=run/bucket \
         -pyroscopedb.data-path=run/data -validation.reject-older-than=0 -validation.reject-newer-than=0 \
         -distributor.ingestion-rate-limit-mb=100000 -distributor.ingestion-burst-size-mb=100000 \
         -ingester.max-global-series-per-tenant=0 -querier.max-query-length=0",
        &w,
    );
    assert_eq!(bench.compactor.data_dir.to_str(), Some("run/data/compactor"));
    assert_eq!(bench.limits.reject_older_than.enabled(), None);
    assert_eq!(bench.limits.max_global_series_per_tenant, 0);
    assert!(bench.values.notes.iter().all(|n| n.contains(NOT_USED_YET)), "{:?}", bench.values.notes);

    let issue = run(
        "-target=all -server.http-listen-address=127.0.0.1 -server.http-listen-port=1 -server.grpc-listen-port=2 \
         -memberlist.bind-addr=127.0.0.1 -memberlist.bind-port=3 -storage.backend=filesystem -storage.filesystem.dir=D \
         -pyroscopedb.data-path=W",
        &w,
    );
    assert!(issue.target.is_all());
    assert_eq!((issue.server.http_listen_port, issue.server.grpc_listen_port, issue.memberlist.bind_port), (1, 2, 3));
    assert_eq!(issue.memberlist.bind_addr, ["127.0.0.1"]);

    let chart = run(
        "-target=ingester -self-profiling.disable-push=true -server.http-listen-port=4040 \
         -memberlist.cluster-label=ns-pyroscope-v1 -memberlist.join=dns+pyroscope-memberlist.ns.svc.cluster.local.:7946 \
         -config.file=/etc/pyroscope/config.yaml -runtime-config.file=/etc/pyroscope/overrides/overrides.yaml \
         -log.level=debug -query-backend.address=dns:///x:9095 -metastore.address=kubernetes:///x:9095 \
         -metastore.data-dir=./d -metastore.raft.bootstrap-expect-peers=3 -metastore.raft.auto-join \
         -architecture.storage=v1-v2-dual -write-path=combined -write-path.segment-writer-weight=1.0 \
         -enable-query-backend=true -distributor.replication-factor=3 -store-gateway.sharding-ring.replication-factor=3",
        &w,
    );
    assert!(chart.values.is_given("self_profiling.disable_push"));
    assert_eq!(chart.memberlist.join_members, ["dns+pyroscope-memberlist.ns.svc.cluster.local.:7946"]);
    assert_eq!(chart.server.log_level, "debug");
    let metastore = chart.values.notes.iter().filter(|n| n.contains("-metastore.")).count();
    assert_eq!(metastore, 1, "one line a part: {:?}", chart.values.notes);
}

#[test]
fn a_key_that_is_not_used_yet_is_kept_and_named_once_with_its_place_and_the_reason() {
    use flamestore_config::key::{KeyKind, KeyStatus};
    for key in &flamestore_config::keys::registry().keys {
        let KeyStatus::NotYet { why, .. } = key.status else { continue };
        if key.flag.is_empty() || matches!(key.kind, KeyKind::Limit(_)) {
            continue;
        }
        let c = run(&format!("-{}={}", key.flag, key.default), &world(&[], &[]));
        assert_eq!(c.values.notes, [format!("flag -{}{NOT_USED_YET}{why}", key.flag)]);
        assert!(c.values.is_given(key.path));
    }
    assert_eq!(run("", &world(&[], &[])).values.notes, Vec::<String>::new(), "defaults are not notes");
}

#[test]
fn flags_win_over_the_file_and_the_file_over_the_defaults() {
    let file = "server: {http_listen_port: 1, log_level: warn}\nlimits: {max_query_length: 2h}\nmemberlist: {join_members: [a]}\n";
    let w = world(&[("c.yaml", file)], &[]);
    let c = run("-config.file c.yaml -server.http-listen-port 2 -memberlist.join=b -memberlist.join=c", &w);
    assert_eq!((c.server.http_listen_port, c.server.log_level.as_str(), c.server.grpc_listen_port), (2, "warn", 9095));
    assert_eq!(c.limits.max_query_length.as_secs(), 7200);
    assert_eq!(c.memberlist.join_members, ["b", "c"]);
    let c = run("-config.file=c.yaml -querier.max-query-length=3h", &w);
    assert_eq!(c.limits.max_query_length.as_secs(), 3 * 3600);
    assert_eq!(c.memberlist.join_members, ["a"]);
}

#[test]
fn another_gossip_port_is_also_told_to_others() {
    let ports = |line: &str| {
        let members = run(line, &world(&[], &[])).memberlist;
        (members.bind_port, members.advertise_port)
    };
    assert_eq!(ports(""), (7946, 7946));
    assert_eq!(ports("-memberlist.bind-port=7947"), (7947, 7947));
    assert_eq!(ports("-memberlist.bind-port=7947 -memberlist.advertise-port=7946"), (7947, 7946));
}

#[test]
fn the_environment_is_put_in_only_when_asked_for() {
    let w = world(
        &[("c.yaml", "server: {http_listen_port: ${PORT:-4040}}\nstorage: {prefix: '${PREFIX}'}\n")],
        &[("PORT", "7")],
    );
    let c = run("-config.file=c.yaml -config.expand-env", &w);
    assert_eq!((c.server.http_listen_port, c.storage.prefix.as_str()), (7, ""));
    assert!(load(&args("-config.file=c.yaml"), &w).is_err());
}

#[test]
fn a_variable_is_a_value_and_not_yaml() {
    let values = [
        "!k9", "k9 #w", "k9\x07w", "a: b", "*a", "&a b", "[a", "{a}", "a,b", "'a", "\"a\\n\"", " a ", "a\nb: c",
        "null", "007", "no",
    ];
    for value in values {
        for (written, expected) in [
            ("\n    region: ${V}", value.to_owned()),
            ("\n    region: '${V}' # ${V}", value.to_owned()),
            ("\n    region: \"${V}\"", value.to_owned()),
            ("\n    region: |-\n      ${V}", value.to_owned()),
            ("\n    region: a-${V}-${V:-b}", format!("a-{value}-{value}")),
            (" { region: ${V}, bucket_name: b }", value.to_owned()),
        ] {
            let file = format!("storage:\n  s3:{written}\nmemberlist:\n  join_members: [a, ${{V}}]\n");
            let config = run("-config.file=c -config.expand-env", &world(&[("c", &file)], &[("V", value)]));
            assert_eq!(config.storage.s3.region, expected, "{written}");
            assert_eq!(config.memberlist.join_members, ["a", value]);
        }
    }
}

#[test]
fn a_variable_can_be_a_number_a_boolean_a_list_or_absent() {
    let file = "multitenancy_enabled: ${ON}
server: { http_listen_port: '${N}', grpc_listen_port: ${NONE} }
storage: { prefix: ${NONE:-\"\"}, s3: { region: ${NONE:-!a #b} } }
memberlist: { join_members: ${LIST} }
limits:
  ingestion_rate_mb: ${N}.5
  ingestion_relabeling_rules:
    - { target_label: shard, regex: ${N}, modulus: ${N}, action: hashmod }
    - { target_label: a, regex: '(.*)', replacement: '${1}' }
";
    let written = "multitenancy_enabled: true
server: { http_listen_port: 7 }
storage: { s3: { region: '!a #b' } }
memberlist: { join_members: [a, b] }
limits:
  ingestion_rate_mb: 7.5
  ingestion_relabeling_rules:
    - { target_label: shard, regex: '7', modulus: 7, action: hashmod }
    - { target_label: a, regex: '(.*)', replacement: '${1}' }
";
    let with_list = |list: &str| world(&[("c", file), ("d", written)], &[("ON", "yes"), ("N", "7\n"), ("LIST", list)]);
    let expanded = run("-config.file=c -config.expand-env", &with_list("a, b"));
    let plain = run("-config.file=d", &with_list(""));
    assert_eq!(dump::effective(&expanded.values), dump::effective(&plain.values));
    assert!(refused("-config.file=c -config.expand-env", &with_list("[a, b]")).contains("write its list as a,b"));
}

#[test]
fn a_file_is_read_as_editors_save_it_or_refused_with_the_cause() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("c.yaml");
    let load_bytes = |bytes: &[u8]| {
        std::fs::write(&path, bytes).unwrap();
        load(&[format!("-config.file={}", path.display())], &LoadContext::of_process("test"))
    };
    let text = "\u{feff}# größe\r\nstorage:\r\n  prefix: 1.10\r\n";
    for saved in [text.as_bytes().to_vec(), text.encode_utf16().flat_map(u16::to_le_bytes).collect()] {
        let Ok(Loaded::Run(config)) = load_bytes(&saved) else { panic!("{saved:?}") };
        assert_eq!(config.storage.prefix, "1.10");
    }
    assert!(load_bytes(b"# gr\xf6\xdfe\n").unwrap_err().message.contains("save it as UTF-8"));
}

#[test]
fn the_file_of_the_compose_cluster_loads() {
    let file = include_str!("../../../../deploy/compose/cluster-config.yaml");
    let world = world(&[("c.yaml", file)], &[("S3_ACCESS_KEY", "key"), ("S3_SECRET_KEY", "secret")]);
    let config = run("-target=distributor -config.file=c.yaml -config.expand-env", &world);
    assert_eq!(config.values.notes, Vec::<String>::new());
}

#[test]
fn mistakes_are_told_with_their_place_and_the_nearest_name() {
    for (file, says) in [
        (
            "server:\n  http_listen_prot: 1\n",
            "server.http_listen_prot (c.yaml:2): there is no such key; did you mean server.http_listen_port?",
        ),
        ("http_listen_port: 1\n", "did you mean server.http_listen_port?"),
        (
            "limits:\n\n  ingestion_rate: 4\n",
            "limits.ingestion_rate (c.yaml:3): there is no such key; did you mean limits.ingestion_rate_mb?",
        ),
        ("zebra: 1\n", "zebra (c.yaml:1): there is no such key"),
        ("server: 5\n", "is a block of keys"),
        ("server: {http_listen_port: many}\n", "\"many\" is not a port"),
        ("storage: {backend: swift}\n", "not one of filesystem, s3, gcs, azure"),
        ("storage: {backend: s3}\n", "storage.s3.bucket_name: must be set"),
        ("server: {http_tls_config: {cert_file: a.pem}}\n", "server.http_tls_config.key_file"),
        ("memberlist: {tls_enabled: true}\n", "set cluster.secret_file"),
        ("compactor: {cleanup_interval: 0}\n", "compactor.cleanup_interval: must be longer than 0"),
        ("ui: {frame_ancestors: [a.org, 'https://b.org', c.org]}\n", "\"a.org\", \"c.org\" are not origins"),
        ("target: distributer\n", "-modules lists them"),
        ("limits: {reject_older_than: 5}\n", "duration"),
        ("a: [\n", "not valid YAML"),
        ("server: {http_listen_port: 1, http_listen_port: 2}\n", "not valid YAML"),
        ("- a\n", "a map of keys"),
    ] {
        let said = refused("-config.file=c.yaml", &world(&[("c.yaml", file)], &[]));
        assert!(said.contains(says), "{file}: {said}");
    }
    assert!(refused("-config.file=none.yaml", &world(&[], &[])).contains("none.yaml"));
    let two = refused("-zebra=1 -server.http-listen-port=x", &world(&[], &[]));
    assert_eq!(two.lines().count(), 3, "all problems at once: {two}");
}

#[test]
fn unset_and_false_values_of_refused_keys_pass() {
    let file = "server: {http_tls_config: {cert_file: '', key_file: }}\nmemberlist: {tls_enabled: false}\nlimits:\n";
    run("-config.file=c.yaml", &world(&[("c.yaml", file)], &[]));
}

#[test]
fn asking_for_a_text_prints_it_and_ends() {
    for (flag, says) in [
        ("-version", "flamestore, version 0"),
        ("--version", "flamestore, version 0"),
        ("-modules", "query-frontend"),
        ("-h", "-server.http-listen-port"),
        ("-help", "-help-all"),
        ("-help-all", "-validation.max-profile-size-bytes"),
    ] {
        match load(&args(flag), &world(&[], &[])) {
            Ok(Loaded::Print(text)) => assert!(text.contains(says), "{flag}: {text}"),
            other => panic!("{flag}: {other:?}"),
        }
    }
}

#[test]
fn dumps_load_again_and_mask_secrets() {
    let file =
        "storage: {backend: s3, s3: {bucket_name: b, secret_access_key: hush}}\nlimits: {max_query_length: 2h}\n";
    let c = run("-config.file=c.yaml", &world(&[("c.yaml", file)], &[]));
    let (all, diff) = (dump::effective(&c.values), dump::diff(&c.values));
    for text in [&all, &diff] {
        assert!(!text.contains("hush") && text.contains("********"), "{text}");
    }
    assert!(diff.contains("max_query_length: 2h") && !diff.contains("max_query_lookback"), "{diff}");
    let again = run("-config.file=c.yaml", &world(&[("c.yaml", all.as_str())], &[]));
    assert_eq!(again.limits, c.limits);
    let default = run("-config.file=c.yaml", &world(&[("c.yaml", dump::default().as_str())], &[]));
    assert_eq!(dump::effective(&default.values), dump::default());
}

#[test]
fn users_in_addresses_are_masked() {
    let file = "runtime_config: {file: ['https://u:hush@host/a.yaml', b.yaml]}\n";
    let c = run("-config.file=c.yaml", &world(&[("c.yaml", file)], &[]));
    for text in [dump::effective(&c.values), dump::diff(&c.values)] {
        assert!(!text.contains("hush") && text.contains("@host/a.yaml") && text.contains("b.yaml"), "{text}");
    }
}

#[test]
fn a_variable_that_is_not_put_in_is_told() {
    let file = "storage: {filesystem: {dir: '${HOME}/x'}}\n";
    let w = world(&[("c.yaml", file)], &[("HOME", "/home")]);
    let [note] = &run("-config.file=c.yaml", &w).values.notes[..] else { panic!("one note") };
    assert!(note.contains("storage.filesystem.dir (c.yaml:1)") && note.contains("${HOME}"), "{note}");
    assert!(note.contains("-config.expand-env"), "{note}");
    assert_eq!(run("-config.file=c.yaml -config.expand-env", &w).values.notes, Vec::<String>::new());
}

#[test]
fn the_reference_names_every_key() {
    let page = reference_markdown() + &flamestore_config::ignored_markdown();
    for key in &flamestore_config::keys::registry().keys {
        assert!(key.path.is_empty() || page.contains(&format!("`{}`", key.path)), "{}", key.path);
        assert!(key.flag.is_empty() || page.contains(&format!("`-{}`", key.flag)), "{}", key.flag);
    }
}

#[test]
fn a_bad_runtime_file_leaves_the_last_good_overrides_in_force() {
    let overrides = Arc::new(Overrides::new(Limits { max_label_name_length: 7, ..Limits::default() }));
    let tenant = TenantId::parse("team-a").unwrap();
    let mut files = RuntimeFiles::new(Arc::clone(&overrides), true);
    let mut apply = |second: &str| {
        let first = "overrides:\n  team-a: {ingestion_rate_mb: 9, reject_older_than: 2h}\n";
        files.apply(&[("a.yaml".into(), first.into()), ("b.yaml".into(), second.into())])
    };
    let good = "overrides:\n  team-a: {ingestion_rate_mb: 11}\n  team-b:\n";
    assert!(matches!(apply(good), Ok(runtime::Reload::Replaced { .. })));
    assert_eq!(apply(good).unwrap(), runtime::Reload::Unchanged);
    let limits = overrides.of(&tenant);
    assert_eq!((limits.ingestion_rate_mb, limits.reject_older_than.as_secs()), (11.0, 7200));
    assert_eq!(limits.max_label_name_length, 7, "starts from this process's defaults");

    for (bad, says) in [
        (
            "overrides:\n  team-a:\n    ingestion_rate: 1\n",
            "b.yaml:3: tenant team-a: there is no limit \"ingestion_rate\"",
        ),
        ("overrides: {team/a: {}}\n", "unsupported character"),
        ("override: {}\n", "only overrides"),
        ("overrides: [1]\n", "map of limits"),
        ("overrides: {", "not valid YAML"),
    ] {
        for _ in 0..2 {
            let said = apply(bad).unwrap_err().to_string();
            assert!(said.contains(says), "{bad}: {said}");
        }
        assert_eq!(overrides.of(&tenant).ingestion_rate_mb, 11.0);
    }
    apply("overrides:\n").unwrap();
    assert_eq!(overrides.of(&tenant).ingestion_rate_mb, 9.0);
    let page = runtime::to_page(&overrides, true, |_| true);
    assert!(page.contains("ingestion_rate_mb: 9") && !page.contains("max_query_length"), "{page}");
    assert!(runtime::to_page(&overrides, false, |_| true).contains("max_query_length"));
}

#[test]
fn outbound_headers_are_not_shown() {
    let args = ["-outbound.headers=https://metrics.example X-Api-Key=hush".to_owned()];
    let Ok(Loaded::Run(config)) = load(&args, &LoadContext::of_process("test")) else { panic!("no configuration") };
    assert!(!dump::effective(&config.values).contains("hush") && !format!("{:?}", config.outbound).contains("hush"));
}

#[test]
fn a_gcs_key_in_a_variable_is_read_with_and_without_quotes() {
    let key = serde_json::json!({"type": "service_account", "private_key": "-----BEGIN\nabc: #\n-----END\n"});
    for written in ["${KEY}", "'${KEY}'", "|\n      ${KEY}"] {
        for text in [format!("{key}"), format!("{key:#}\n")] {
            let file = format!("storage:\n  gcs:\n    service_account: {written}\n    bucket_name: b\n");
            let config = run("-config.file=c -config.expand-env", &world(&[("c", &file)], &[("KEY", &text)]));
            let read: serde_json::Value = serde_json::from_str(config.storage.gcs.service_account.expose()).unwrap();
            assert_eq!(read, key, "{written} {text}");
        }
    }
}

#[test]
fn a_secret_of_the_wrong_type_is_not_quoted() {
    let said = refused("-config.file=c", &world(&[("c", "storage: {s3: {secret_access_key: [hunter2]}}")], &[]));
    assert!(said.contains("storage.s3.secret_access_key") && !said.contains("hunter2"), "{said}");
}

#[test]
fn no_error_quotes_a_variable_of_the_environment() {
    for (file, says) in [
        ("storage:\n  s3:\n    secret_access_key: ${S}\n   region: a\n", "not valid YAML: line 4"),
        ("storage:\n  s3:\n    insecure: true\n      ${S}\n", "storage.s3.insecure (c.yaml:3): invalid value"),
        ("storage: {s3: {secret_access_key:${S}}}", "(c.yaml:1): there is no such key"),
        ("storage: {s3: {${S}: a}}", "(c.yaml:1): there is no such key"),
        ("storage: {s3: {secret_access_key: *${S}}}", "not valid YAML"),
        ("storage: {prefix: &a '${S}', backend: *a}", "filesystem | s3"),
        ("${S}: 1\n${S}: 2\n", "a key is repeated"),
        ("target: ${S}", "target: invalid value"),
        ("server: {tls_min_version: '${S}', http_tls_config: {cert_file: a, key_file: b}}", "tls_min_version"),
        ("limits: {ingestion_relabeling_rules: [{action: '${S}'}]}", "invalid value"),
        ("storage: {prefix: '${S}', backend: tape}", "\"tape\" is not one of"),
    ] {
        let said =
            refused("-config.file=c.yaml -config.expand-env", &world(&[("c.yaml", file)], &[("S", "hush1,hush2")]));
        assert!(said.contains(says) && !said.contains("hush"), "{file}: {said}");
    }
}

#[test]
fn a_file_with_carriage_returns_as_line_ends_is_read() {
    let world = world(&[("c.yaml", "# ports\rserver:\r  http_listen_port: 7\r")], &[]);
    assert_eq!(run("-config.file=c.yaml", &world).server.http_listen_port, 7);
}

#[test]
fn words_and_numbers_in_relabeling_rules_need_no_quotes() {
    let quoted = "limits:
  ingestion_relabeling_rules:
    - { source_labels: ['on', '1'], separator: '0', regex: 'true', action: drop }
    - { target_label: 'y', regex: '8080', replacement: '012345678901' }
    - { target_label: shard, regex: '1.10', modulus: 4, action: hashmod }
";
    let limits = |file: &str| run("-config.file=c.yaml", &world(&[("c.yaml", file)], &[])).limits;
    assert_eq!(limits(&quoted.replace('\'', "")), limits(quoted));
}

#[test]
fn the_flags_and_keys_of_pyroscope_2_5_load() {
    let flags = "-memberlist.cas-retry-min-backoff=1s -memberlist.cas-retry-max-backoff 10s -memberlist.local-state-cache-enabled \
                 -profile-dump.retention=168h0m0s -querier.force-dataset-index-lookup -querier.dataset-index-shard-pruning \
                 -query-backend.dataset-lookup-from-metadata -metastore.snapshot-compact-on-restore \
                 -server.enable-open-metrics-text-created-samples -server.metrics-cache-duration=5s \
                 -server.tls-curve-preferences=X25519,CurveP256 -storage.storage-prefix=team/a -config.file=a.yaml";
    let file = "profile_dump: {retention: 168h}
server: {tls_curve_preferences: X25519, metrics_cache_duration: 5s}
limits: {force_dataset_index_lookup: false, dataset_lookup_from_metadata: false}";
    assert_eq!(run(flags, &world(&[("a.yaml", file)], &[])).storage.prefix, "team/a");
}

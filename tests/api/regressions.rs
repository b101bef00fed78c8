//! Tests `/api/v1/regressions` and `/api/v1/deploys` with profiles that are pushed with old times.

use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::Server;
use flamestore_tests::history::{CALLER, CAUSE, END, FLAGS, Past, SLOWER, USUAL, Work};
use serde_json::{Value, json};

use crate::flamectl::run;

const CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";

pub(super) fn start(more: &[&str]) -> Server {
    Server::start(&[&FLAGS[..], more].concat())
}

/// Returns some fields of each item of a list.
pub(super) fn fields(list: &Value, names: &[&str]) -> Value {
    let pick = |item: &Value| names.iter().map(|name| item[*name].clone()).collect::<Value>();
    list.as_array().expect("a list").iter().map(pick).collect()
}

#[track_caller]
fn assert_near(value: &Value, expected: f64, tolerance: f64) {
    assert!((value.as_f64().expect("a number") - expected).abs() <= tolerance, "{value} is not near {expected}");
}

#[test]
fn regressions_of_a_deploy_and_of_a_change_are_found_and_load_is_none() {
    let (mut server, past) = (start(&["-api.external-url=https://profiles.example.org/"]), Past::start());
    let client = server.client();
    past.push(&client, "checkout", "version=1.8.1", 90..150, USUAL);
    past.push(&client, "checkout", "version=1.8.2", 150..END, SLOWER);
    past.push(&client, "search", "", 45..150, USUAL);
    past.push(&client, "search", "", 150..END, Work { load: 2.0, ..SLOWER });
    past.push(&client, "busy", "version=1", 90..150, USUAL);
    past.push(&client, "busy", "version=2", 150..END, Work { load: 3.0, ..USUAL });
    past.push(&client, "new", "", 235..END, USUAL);

    let report = past.get(&client, "regressions", 120..END, "");
    let found = [
        json!(["search", CPU, CAUSE, "change", null, "open"]),
        json!(["checkout", CPU, CAUSE, "deploy", "1.8.2", "open"]),
    ];
    let names = ["service", "profileType", "function", "kind", "version", "state"];
    assert_eq!(fields(&report["regressions"], &names), json!(found), "{report:#}");
    let [change, deploy] = [&report["regressions"][0], &report["regressions"][1]];
    assert!(change.get("version").is_none());
    for (regression, cores) in [(change, 0.6), (deploy, 0.3)] {
        assert_near(&regression["sinceMs"], past.time_ms(150) as f64, 600_000.0);
        assert_near(&regression["before"]["share"], 0.063, 0.003);
        assert_near(&regression["after"]["share"], 0.163 / 1.1, 0.003);
        assert_near(&regression["cost"], cores, 0.05);
        assert_eq!(
            (&regression["costUnit"], &regression["instances"]),
            (&json!("cores"), &json!({"affected": 3, "total": 3}))
        );
    }
    let text = |field: &str| deploy[field].as_str().unwrap();
    assert_near(&deploy["size"]["change"], 0.1, 0.005);
    let size = deploy["size"]["text"].as_str().unwrap();
    let sentence = format!("checkout needs {size} since 1.8.2: {CALLER} spends the extra time in {CAUSE} (");
    assert!(size.ends_with(" % more CPU") && text("summary").starts_with(&sentence), "{deploy}");
    assert!(text("link").starts_with("https://profiles.example.org/regression?service=checkout&type="), "{deploy}");
    assert_eq!(deploy["baseline"]["query"], format!(r#"{CPU}{{service_name="checkout", version="1.8.1"}}"#));
    assert_eq!(
        fields(&report["services"], &["service", "status"]),
        json!([["busy", "examined"], ["checkout", "examined"], ["new", "insufficient"], ["search", "examined"]])
    );
    assert_eq!(report["partial"], false);

    let deploys = json!([["busy", "1", "2", past.time_ms(150)], ["checkout", "1.8.1", "1.8.2", past.time_ms(150)]]);
    for answer in [&report, &past.get(&client, "deploys", 120..END, "")] {
        assert_eq!(fields(&answer["deploys"], &["service", "previousVersion", "version", "timeMs"]), deploys);
    }

    let services =
        |minutes, query| fields(&past.get(&client, "regressions", minutes, query)["regressions"], &["service"]);
    assert_eq!(services(60..145, ""), json!([]));
    for query in ["checkout", r#"cpu{service_name="checkout"}"#, r#"{version="1.8.2"}"#] {
        assert_eq!(services(200..END, query), json!([["checkout"]]), "{query}");
    }
    for query in [r#"{version="1.8.1"}"#, "inuse_space{}", "absent"] {
        assert_eq!(services(120..END, query), json!([]), "{query}");
    }

    // Blocks give the same answer as heads.
    server.stop();
    server.start_again();
    let again = past.get(&server.client(), "regressions", 120..END, "");
    assert_eq!(fields(&again["regressions"], &["id", "summary"]), fields(&report["regressions"], &["id", "summary"]));
}

#[test]
fn regressions_follow_the_version_label_of_the_tenant_and_end_with_a_rollback() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("overrides.yaml");
    std::fs::write(&file, "overrides:\n  shop:\n    version_labels: [image]\n").unwrap();
    let server = start(&[
        "-auth.multitenancy-enabled=true",
        &format!("-runtime-config.file={}", file.display()),
        "-querier.max-query-length=2h",
        "-querier.max-concurrent=1",
    ]);
    let (past, shop) = (Past::start(), server.client().tenant("shop"));
    past.push(&shop, "app", "image=a", 60..130, USUAL);
    past.push(&shop, "app", "image=b", 130..190, SLOWER);
    let states = |minutes| fields(&past.get(&shop, "regressions", minutes, "")["regressions"], &["version", "state"]);
    assert_eq!(states(120..END), json!([["b", "open"]]));

    past.push(&shop, "app", "image=a", 190..END, USUAL);
    let report = past.get(&shop, "regressions", 120..END, "");
    assert_eq!(
        fields(&report["regressions"], &["versionLabel", "version", "state"]),
        json!([["image", "b", "resolved"]])
    );
    assert_near(&report["regressions"][0]["endedMs"], past.time_ms(190) as f64, 600_000.0);
    assert!(report["regressions"][0]["link"].as_str().unwrap().ends_with("&tenant=shop"), "{report}");
    assert_eq!(
        fields(&report["deploys"], &["version", "timeMs"]),
        json!([["b", past.time_ms(130)], ["a", past.time_ms(190)]])
    );
    assert_eq!(states(120..180), json!([["b", "open"]]));

    let other = past.get(&server.client().tenant("other"), "regressions", 120..END, "");
    assert_eq!((&other["regressions"], &other["services"]), (&json!([]), &json!([])));
    assert_eq!(server.client().try_get("/api/v1/regressions").unwrap().0, 401);
    assert_eq!(shop.try_get("/api/v1/regressions?from=now-3h").unwrap().0, 400);
}

#[test]
fn regressions_include_memory_that_keeps_growing() {
    const MIB: i64 = 1 << 20;
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    let heap = |cache: i64| format!("main;serve;buffer {}\nmain;serve;cache.Add {}\n", 200 * MIB, cache * MIB);
    past.push_each(&client, "leaking.inuse_space", "", 0..END, |minute| heap(20 + minute));
    past.push_each(&client, "warm.inuse_space", "", 0..END, |minute| heap(20 + 4 * minute.min(30)));

    let report = past.get(&client, "regressions", 120..END, "");
    assert_eq!(
        fields(&report["regressions"], &["service", "function", "kind", "costUnit"]),
        json!([["leaking", "cache.Add", "growth", "bytes"]]),
        "{report:#}"
    );
    assert_near(&report["regressions"][0]["growthPerHour"], (60 * MIB) as f64, (6 * MIB) as f64);
}

#[test]
fn regressions_refuse_invalid_parameters_and_accept_any_range() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    past.push(&client, "app", "version=1", 220..230, USUAL);
    past.push(&client, "app", "version=2", 230..END, USUAL);
    for route in ["regressions", "deploys"] {
        for (parameters, words) in [
            ("from=soon", "from"),
            ("from=now&until=now-1h", "is after"),
            ("query=%7Ba", "cannot be read"),
            ("query=%7Boffset%3D1d%7D", "offset"),
            ("service=app", "no such parameter"),
        ] {
            let (status, text) = client.try_get(&format!("/api/v1/{route}?{parameters}")).unwrap();
            assert!(status == 400 && text.contains(words), "{route}?{parameters}: {status} {text}");
        }
        for (parameters, deploys) in [
            ("", 1),
            ("from=0&until=2200-01-01", 1),
            ("from=1&until=2", 0),
            ("from=now&until=now", 0),
            ("from=2199-01-01&until=2200-01-01", 0),
        ] {
            let answer: Value =
                serde_json::from_str(&client.get(&format!("/api/v1/{route}?{parameters}")).unwrap()).unwrap();
            let found = (answer["deploys"].as_array().unwrap().len(), &answer["partial"]);
            assert_eq!(found, (deploys, &json!(false)), "{route}?{parameters}: {answer}");
        }
    }
}

#[test]
fn work_of_the_runtime_is_an_effect_and_a_cause_names_the_own_code_that_calls_it() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    // A pod has 30,000 samples in a profile of one core.
    let stacks = |compile: i64, gc: i64| {
        format!(
            "main.main;main.validate;regexp.MustCompile;regexp.parse {compile}\nmain.main;main.validate 3000\n\
             main.main;main.render 12000\nmain.main;main.decode 12000\nruntime.gcBgMarkWorker;runtime.gcDrain {gc}\n"
        )
    };
    let bytes =
        |cache: i64| format!("main.main;main.render 7000000000\nmain.main;main.cache;bytes.Clone {cache}000000000\n");
    for (service, compile, cache) in [("compiles", 6000, 3), ("allocates", 0, 13), ("tuned", 0, 3)] {
        let [cpu, allocated] = ["cpu", "alloc_space"].map(|name| format!("{service}.{name}"));
        past.push_each(&client, &cpu, "version=1", 90..150, |_| stacks(0, 3000));
        past.push_each(&client, &cpu, "version=2", 150..END, |_| stacks(compile, 6000));
        past.push_each(&client, &allocated, "version=1", 90..150, |_| bytes(3));
        past.push_each(&client, &allocated, "version=2", 150..END, |_| bytes(cache));
    }
    let found = |service| {
        let all = past.get(&client, "regressions", 120..END, service)["regressions"].clone();
        assert_eq!(all.as_array().unwrap().len(), 1, "{all:#}");
        (fields(&all, &["function", "caller", "runtimeWork"])[0].clone(), all[0].clone())
    };
    let (names, compiles) = found("compiles");
    assert_eq!(names, json!(["regexp.MustCompile", "main.validate", null]));
    assert_eq!(compiles["cause"], "main.validate compiles a regular expression again and again in regexp.MustCompile");
    assert!(compiles["remedy"].as_str().is_some_and(|it| it.starts_with("Compile ")), "{compiles}");
    assert_near(&compiles["cost"], 0.6, 0.01);
    assert_eq!(compiles["effects"][0]["work"], "garbage-collection");
    assert_near(&compiles["effects"][0]["cost"], 0.3, 0.01);
    let (names, allocates) = found("allocates");
    assert_eq!(names, json!(["bytes.Clone", "main.cache", "garbage-collection"]));
    assert_near(&allocates["allocations"], 1.0, 0.01);
    assert_eq!(found("tuned").0, json!(["runtime.gcDrain", null, "garbage-collection"]));
}

#[test]
fn source_files_tell_the_own_code_if_names_do_not() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    let (own, library) = ("/app/shop.py", "/venv/site-packages/schema/core.py");
    for minute in (180..END).step_by(5) {
        let (mut writer, version) = (PprofWriter::new(), 1 + i64::from(minute >= 210));
        writer.sample_type("cpu", "nanoseconds");
        writer.period("cpu", "nanoseconds", 10_000_000);
        let frames = [("order", own), ("Schema.load", library), ("Schema.check", library), ("render", own)];
        let [order, load, check, render] = frames.map(|(name, file)| {
            let [name, file] = [name, file].map(|text| writer.string(text));
            let function = writer.function(name, name, file, 1);
            writer.location(0, 0, &[(function, 2)], false)
        });
        for (stack, samples) in
            [(&[check, load, order][..], 3001 * version), (&[load, order], 3000), (&[render], 15_000)]
        {
            writer.sample(stack, &[samples * 10_000_000], &[]);
        }
        let [from, until] = [minute, minute + 5].map(|minute| past.time_ms(minute) / 1000);
        let path = format!("/ingest?name=shop%7Bversion%3D{version}%7D&format=pprof&from={from}&until={until}");
        assert_eq!(client.post(&path, "", &[], &writer.finish()).expect("an answer").0, 200);
    }
    let found = past.get(&client, "regressions", 200..END, "shop");
    assert_eq!(fields(&found["regressions"], &["function", "caller"]), json!([["Schema.check", "order"]]), "{found:#}");
    assert_eq!(found["regressions"][0]["source"], json!({"file": own, "line": 2}));
}

#[test]
fn a_small_change_in_a_closure_has_its_line_although_all_lines_have_moved() {
    let server = start(&["-regressions.min-percent=2"]);
    let past = Past::start();
    let client = server.client();
    let stacks = |first: i64, checkout: i64| {
        let handler = |line: i64| {
            let route = "./node_modules/express/lib/layer.js:handle:5";
            format!("{route};./server.js:(anonymous):{first};{route};./server.js:(anonymous):{}", first + line)
        };
        let others = (0..10).map(|n| format!("{};./lib.js:work{n}:1 1500\n", handler(10)));
        others.chain([format!("{} {checkout}\n./store.js:save:3 12000\n", handler(20))]).collect::<String>()
    };
    past.push_each(&client, "shop.cpu", "version=1", 90..150, |_| stacks(4, 3000));
    past.push_each(&client, "shop.cpu", "version=2", 150..END, |_| stacks(6, 3900));
    let found = &past.get(&client, "regressions", 120..END, "shop")["regressions"];
    let expected = json!([["./server.js:(anonymous)", {"file": "./server.js", "line": 26}]]);
    assert_eq!(fields(found, &["function", "source"]), expected, "{found:#}");
    assert_eq!(found[0]["size"]["text"], "3.0 % more CPU");
}

#[test]
fn a_finding_starts_with_the_measured_change_and_has_the_work_of_the_runtime_as_a_part() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    let stacks = |search: u32, collection: u32, load: u32| {
        let others = (0..8).map(|n| format!("main.serve;main.page{n} {}\n", load * 1000));
        let own = format!("main.serve;main.search {}\n", load * search);
        others.collect::<String>() + &own + &format!("runtime.gcBgMarkWorker;runtime.gcDrain {}\n", load * collection)
    };
    // The traffic was twice as high until a quarter of an hour before the deploy.
    past.push_each(&client, "shop.cpu", "version=1", 90..150, |minute| stacks(1000, 1000, 1 + u32::from(minute < 135)));
    past.push_each(&client, "shop.cpu", "version=2", 150..END, |_| stacks(4000, 2000, 1));
    let found = &past.get(&client, "regressions", 120..END, "shop")["regressions"][0];
    assert_eq!(found["size"]["text"], "40 % more CPU", "{found:#}");
    assert_eq!(found["parts"], "+30 % in main.search, +10 % for the runtime");
    assert_near(&found["size"]["change"], 0.3, 0.005);
}

#[test]
fn the_scheduler_is_a_part_of_a_cause_of_the_same_deploy_and_otherwise_a_finding() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    let stacks = |search: u32, yields: u32| {
        let others = String::from_iter((0..8).map(|n| format!("main.serve;main.page{n} 1000\n")));
        format!("{others}main.serve;main.search {search}\nruntime.mcall;runtime.gosched_m {yields}\n")
    };
    for (service, search) in [("slower.cpu", 4000), ("same.cpu", 1000)] {
        past.push_each(&client, service, "version=1", 90..150, |_| stacks(1000, 1000));
        past.push_each(&client, service, "version=2", 150..END, |_| stacks(search, 2000));
    }
    // A library calls this function of the runtime, so it is a cause of its own.
    let copies = |search, copies: u32| format!("{}net/http.serve;runtime.memmove {copies}\n", stacks(search, 0));
    past.push_each(&client, "copies.cpu", "version=1", 90..150, |_| copies(1000, 1000));
    past.push_each(&client, "copies.cpu", "version=2", 150..END, |_| copies(2000, 3000));
    let parts = |service| fields(&past.get(&client, "regressions", 120..END, service)["regressions"], &["parts"]);
    assert_eq!(parts("slower"), json!([["+30 % in main.search, +10 % for the runtime"]]));
    assert_eq!(parts("same"), json!([["+10 % in runtime.gosched_m"]]));
    assert_eq!(parts("copies").as_array().unwrap().len(), 2);
}

#[test]
fn a_gate_that_passes_says_if_the_load_of_the_new_version_may_hide_a_regression() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    let from = past.time_ms(120).to_string();
    for (service, load, words) in
        [("doubled", 2.0, "version 2 costs 100 % more"), ("canary", 0.3, "version 2 seems to have 70 % less load")]
    {
        let stacks = |load: f64| format!("main.serve;main.parse {0}\nmain.serve;main.render {0}\n", 9000.0 * load);
        past.push_each(&client, &format!("{service}.cpu"), "version=1", 90..150, |_| stacks(1.0));
        past.push_each(&client, &format!("{service}.cpu"), "version=2", 150..END, |_| stacks(load));
        let gate = run(&server, &["regressions", service, "--from", &from, "--fail"]);
        assert!(gate.text().contains(words), "{}", gate.text());
    }
}

#[test]
fn a_comparison_and_growth_tell_the_closures_of_a_file_apart_by_their_lines() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    let stacks = |kept: i64, grown: i64| {
        format!("./lib.js:work:1 {kept}\n./server.js:(anonymous):7 {kept}\n./server.js:(anonymous):26 {grown}\n")
    };
    past.push_each(&client, "shop.cpu", "version=1", 90..150, |_| stacks(9000, 1000));
    past.push_each(&client, "shop.cpu", "version=2", 150..END, |_| stacks(9000, 4000));
    past.push_each(&client, "shop.inuse_space", "", 90..END, |minute| stacks(300 << 20, minute << 20));
    let expected = json!(["./server.js:(anonymous)", {"file": "./server.js", "line": 26}]);

    let growth = past.get(&client, "growth", 90..END, "inuse_space{service_name=\"shop\"}");
    assert_eq!(fields(&growth["rows"], &["name", "source"])[0], expected, "{growth:#}");

    let from = past.time_ms(90).to_string();
    let diff = run(&server, &["diff", "{version=\"1\"}", "{version=\"2\"}", "--from", &from]);
    assert!(diff.text().contains("at server.js:26"), "{}", diff.text());
}

#[test]
fn a_finding_names_the_tenant_that_has_its_change_and_no_label_that_all_new_pods_have() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    let stacks = |export: i64| format!("main.serve;main.export {export}\nmain.serve;main.render 9000\n");
    for (service, others) in [("confined", 1000), ("spread", 4000)] {
        let name = format!("{service}.cpu");
        for (tenant, export) in [("acme", 4000), ("bolt", others), ("core", others)] {
            let labels = |version: u32| format!("pod={version}-#,version={version},hash=h{version},tenant={tenant}");
            past.push_each(&client, &name, &labels(1), 120..180, |_| stacks(1000));
            past.push_each(&client, &name, &labels(2), 180..END, |_| stacks(export));
        }
    }
    let found = &past.get(&client, "regressions", 170..END, "")["regressions"];
    let expected = json!([["spread", null], ["confined", {"name": "tenant", "value": "acme"}]]);
    assert_eq!(fields(found, &["service", "label"]), expected, "{found:#}");
}

#[test]
fn a_finding_names_the_endpoint_that_has_its_change() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    let stacks = |export: i64| format!("main.serve;main.export {export}\nmain.serve;main.render 9000\n");
    for (endpoint, export) in [("cart", 1000), ("report", 4000), ("search", 1000)] {
        let labels = |version: u32| format!("pod={version}-#,version={version},span_name={endpoint}");
        past.push_each(&client, "shop.cpu", &labels(1), 120..180, |_| stacks(1000));
        past.push_each(&client, "shop.cpu", &labels(2), 180..END, |_| stacks(export));
    }
    let found = &past.get(&client, "regressions", 170..END, "")["regressions"];
    assert_eq!(fields(found, &["function", "endpoint"]), json!([["main.export", "report"]]), "{found:#}");
}

#[test]
fn a_finding_names_no_renamed_endpoint_and_no_node_to_which_a_pod_has_moved() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    let push = |name: &str, labels: String, minutes, export: i64, render: i64| {
        let stacks = format!("main.serve;main.export {export}\nmain.serve;main.render {render}\n");
        past.push_each(&client, name, &labels, minutes, |_| stacks.clone());
    };
    // A third of the function is new, and so is a third of the values. The renamed endpoint has little other work.
    for (old, new, render) in [("a", "a", 9000), ("b", "b", 9000), ("c", "d", 1000)] {
        push("moved.cpu", format!("pod=1-{old}-#,version=1,node={old}"), 120..180, 4000, 9000);
        push("moved.cpu", format!("pod=2-{new}-#,version=2,node={new}"), 180..END, 6000, 9000);
        push("renamed.cpu", format!("pod=1-#,version=1,span_name={old}"), 120..180, 4000, render);
        push("renamed.cpu", format!("pod=2-#,version=2,span_name={new}"), 180..END, 6000, render);
    }
    let found = &past.get(&client, "regressions", 170..END, "")["regressions"];
    let expected = json!([["main.export", null, null], ["main.export", null, null]]);
    assert_eq!(fields(found, &["function", "label", "endpoint"]), expected, "{found:#}");
}

#[test]
fn a_measure_without_a_search_is_named() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    past.push(&client, "app", "", 220..END, USUAL);
    let mut writer = PprofWriter::new();
    writer.sample_type("exception", "count");
    writer.period("exception", "count", 1);
    let main = writer.frame("main");
    writer.sample(&[main], &[5], &[]);
    let from = past.time_ms(225) / 1000;
    let path = format!("/ingest?name=app&format=pprof&from={from}&until={}", from + 60);
    assert_eq!(client.post(&path, "", &[], &writer.finish()).expect("an answer").0, 200);
    let report = past.get(&client, "regressions", 200..END, "");
    let [other] = &report["unexaminedTypes"].as_array().unwrap()[..] else { panic!("{report:#}") };
    assert!(other["profileType"].as_str().unwrap().contains(":exception:count:"), "{other}");
}

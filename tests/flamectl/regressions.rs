//! Tests the explained comparison, through `flamectl diff` and through its endpoint.

use flamestore_pprof::encode::PprofWriter;
use serde_json::{Value, json};

use crate::flamectl::fake::{answer, serve};
use crate::flamectl::fleet::{Fleet, words};
use crate::flamectl::{Ran, push, run, run_at};

const CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
/// One core for a minute.
const USUAL: &str = "main;cause;malloc 600\nmain;cause;copy 600\nmain;rest 4800\n";

/// Compares two versions during one hour.
fn diff(fleet: &Fleet, right: &str, condition: &str) -> Ran {
    fleet.run(0..60, &["diff", r#"{version="1"}"#, &format!(r#"{{version="{right}"}}"#), "--fail-if", condition])
}

#[test]
fn a_slower_canary_beside_nine_pods_fails_the_build() {
    let fleet = Fleet::start();
    for pod in 0..9 {
        fleet.push(&format!("app.cpu{{version=1,pod={pod}}}"), 0..6, USUAL);
    }
    fleet.push("app.cpu{version=2,pod=a}", 0..6, "main;cause;malloc 1200\nmain;cause;copy 1200\nmain;rest 4800\n");
    fleet.push("app.cpu{version=3,pod=b}", 0..6, "main;cause;malloc 720\nmain;cause;copy 720\nmain;rest 5760\n");

    let ran = diff(&fleet, "2", "regression>5%");
    let table = words(&ran);
    assert_eq!((ran.code, ran.err.trim()), (Some(1), "FAIL regression>5%: cause (+20.00%)"), "{table}");
    assert!(
        table.contains("1.00 cores per instance, 9 instances")
            && table.contains("1.20 cores per instance, 1 instance,"),
        "{table}"
    );
    assert!(table.contains("FUNCTION\n0.20 cores 0.40 cores +0.20 cores slower cause\n"), "{table}");
    assert!(
        table.contains("+0.10 cores calls malloc\n") && table.contains("FAIL regression>5%: cause (+20.00%)\n"),
        "{table}"
    );
    assert_eq!(diff(&fleet, "2", "regression>25%").code, Some(0));

    let everywhere = diff(&fleet, "3", "regression>5%");
    assert_eq!(everywhere.code, Some(1), "{everywhere:?}");
    assert!(words(&everywhere).contains("FAIL regression>5%: cost per instance +20.0%\n"), "{everywhere:?}");

    // A condition on sums keeps its meaning.
    let sums = diff(&fleet, "2", "total>10%");
    assert!(sums.text().contains("ok   total>10%: 54.0 min to 7.20 min, -86.7%"), "{sums:?}");
    assert!(sums.err.contains("warning: 'total>10%' compares sums"), "{sums:?}");
}

#[test]
fn the_handler_of_another_endpoint_has_not_moved() {
    let fleet = Fleet::start();
    for name in ["showItem", "showCart"] {
        let stacks = format!("main;serve;{name};render 1200\nmain;serve;route 3000\n");
        fleet.push(&format!("app.cpu{{span_name={name}}}"), 0..15, &stacks);
    }
    let table = words(&fleet.run(0..15, &["diff", r#"{span_name="showItem"}"#, r#"{span_name="showCart"}"#]));
    assert!(table.contains("alike showCart (the same work as showItem)") && !table.contains("moved"), "{table}");
}

#[test]
fn harmless_changes_pass_the_build() {
    let fleet = Fleet::start();
    fleet.push("app.cpu{version=1}", 0..15, USUAL);
    fleet.push("app.cpu{version=longer}", 15..60, USUAL);
    fleet.push("app.cpu{version=renamed}", 15..30, &USUAL.replace("cause", "reason"));
    fleet.push("app.cpu{version=busy}", 15..30, &USUAL.replace("600", "1200").replace("4800", "9600"));
    for (version, line) in [
        ("longer", "cost per instance 0.0% (noise ±0.8%): no function changed beyond noise\n"),
        ("renamed", "0.00 cores 0.20 cores +0.20 cores moved reason (was in cause)\n"),
        ("busy", "cost per instance +100.0% (noise ±0.8%): most functions grew alike\n"),
        ("busy", "1.00 cores 2.00 cores +1.00 cores load (more load"),
    ] {
        let ran = diff(&fleet, version, "regression>0%");
        assert!(ran.code == Some(0) && words(&ran).contains(line), "{version}: {}", words(&ran));
    }
    assert_eq!(diff(&fleet, "busy", "cost>50%").code, Some(1));
    let sums = diff(&fleet, "longer", "total>10%");
    assert!(sums.code == Some(1) && sums.err.contains("use 'regression>5%'"), "{sums:?}");

    push(&fleet.server, "before", "main;rare 1\nmain;rest 999\n");
    push(&fleet.server, "after", "main;rare 2\nmain;rest 998\n");
    let ran = run(&fleet.server, &["diff", "before", "after", "--fail-if", "regression>0%", "-o", "json"]);
    assert_eq!(ran.json()["comparison"]["verdict"], "unchanged");
}

#[test]
fn a_canary_within_the_differences_between_pods_is_noise() {
    let fleet = Fleet::start();
    let stacks = |job: u32| format!("main;job {job}\nmain;a 3000\nmain;b 2000\n");
    for (pod, job) in [400, 1600, 700, 1300].into_iter().enumerate() {
        fleet.push(&format!("app.cpu{{version=1,replica={pod}}}"), 0..6, &stacks(job));
        fleet.push(&format!("app.cpu{{version=equal,replica={pod}}}"), 0..6, &stacks(1000));
    }
    fleet.push("app.cpu{version=2,replica=a}", 0..6, &stacks(1600));
    assert_eq!(diff(&fleet, "2", "regression>0%").code, Some(0));
    let ran = fleet.run(0..6, &["diff", r#"{version="equal"}"#, r#"{version="2"}"#, "--fail-if", "slower>9%"]);
    assert!(words(&ran).contains("FAIL slower>9%: job (+10.00%)"), "{ran:?}");
}

#[test]
fn differences_between_pods_do_not_hide_that_each_of_them_grew() {
    let fleet = Fleet::start();
    for (pod, samples) in [2000, 6000, 10_000].into_iter().enumerate() {
        fleet.push(&format!("app.cpu{{version=1,pod={pod}}}"), 0..3, &format!("main;work {samples}\n"));
        let more = format!("main;work {}\n", samples * 6 / 5);
        fleet.push(&format!("app.cpu{{version=same,pod={pod}}}"), 3..6, &more);
        fleet.push(&format!("app.cpu{{version=others,pod=new-{pod}}}"), 3..6, &more);
    }
    assert_eq!(["same", "others"].map(|version| diff(&fleet, version, "cost>19%").code), [Some(1), Some(0)]);
}

#[test]
fn the_endpoint_compares_levels_searches_and_filters() {
    let fleet = Fleet::start();
    for pod in 0..3 {
        fleet.push(
            &format!("app.inuse_space{{version=1,pod={pod}}}"),
            0..4,
            "main;Cache.add(int) 2000\nmain;rest 8000\n",
        );
    }
    fleet.push("app.inuse_space{version=2,pod=a}", 0..8, "main;Cache.add(int) 5000\nmain;rest 8000\n");
    let side = |version: &str| {
        let start = fleet.time(0) * 1000;
        let end = fleet.time(8) * 1000;
        let selector = format!(r#"{{version="{version}"}}"#);
        json!({"profileTypeID": "memory:inuse_space:bytes::", "labelSelector": selector, "start": start, "end": end})
    };
    let post = |body: Value| {
        fleet.server.client().post("/api/v1/compare", "application/json", &[], body.to_string().as_bytes()).unwrap()
    };
    let compare = |body: Value| serde_json::from_str::<Value>(&post(body).1).unwrap();
    let round = |value: &Value| (value.as_f64().unwrap() * 100.0).round() / 100.0;

    let report = compare(json!({"left": side("1"), "right": side("2"), "limit": 1}));
    assert_eq!(
        (&report["quantity"], &report["warnings"]),
        (&json!("level"), &json!(["left-incomplete", "unequal-sides"]))
    );
    assert_eq!(
        ["value", "cost", "instances", "sum"].map(|name| round(&report["left"][name])),
        [30e3, 10e3, 3.0, 120e3]
    );
    let row = &report["rows"][0];
    assert_eq!(
        (&row["name"], round(&row["change"]), round(&row["total"]["right"]["cost"])),
        (&json!("Cache.add(int)"), 0.3, 5000.0)
    );
    assert_eq!((report["rows"].as_array().unwrap().len(), &row["callers"][0]["name"]), (1, &json!("main")));

    let folded = compare(json!({"left": side("1"), "right": side("2"), "search": "MAIN"}));
    assert_eq!((&folded["matched"], &folded["rows"][0]["related"]), (&json!(1), &json!("Cache.add(int)")));
    let [left, right] = ["1", "2"].map(|version| {
        let mut side = side(version);
        side["stackTraceSelector"] = json!({"frameFilter": {"exclude": ["Cache.add(int)"]}});
        side
    });
    assert_eq!(compare(json!({"left": left, "right": right}))["verdict"], "unchanged");
    assert_eq!(compare(json!({"left": side("1"), "right": side("9")}))["verdict"], "no-data");
    assert_eq!(post(json!({"left": side("1")})).0, 400);
}

#[test]
fn pyroscope_gets_a_comparison_of_sums() {
    let mut pprof = PprofWriter::new();
    pprof.sample_type("cpu", "nanoseconds");
    let main = pprof.frame("main");
    pprof.sample(&[main], &[10_000_000], &[]);
    let pprof = pprof.finish();
    let pyroscope = serve(move |path| match path {
        "/api/v1/compare" => answer("404 Not Found", b"404 page not found"),
        path if path.ends_with("/SelectMergeProfile") => answer("200 OK", &pprof),
        _ => answer("200 OK", b""),
    });
    let diff = |condition: &str| run_at(&pyroscope, &["diff", "a", "b", "--type", CPU, "--fail-if", condition], b"");
    let ran = diff("total>10%");
    assert!(ran.text().contains("SELF BEFORE") && ran.text().contains("ok   total>10%: 10.0 ms to 10.0 ms"), "{ran:?}");
    assert!(ran.err.contains("the values are plain sums"), "{ran:?}");
    diff("regression>5%").failed(3, "needs /api/v1/compare");
}

#[test]
fn no_gate_passes_with_a_server_that_does_not_judge() {
    let fleet = Fleet::start();
    let side = json!({"profileTypeID": CPU, "labelSelector": "{}", "start": fleet.time(0) * 1000, "end": fleet.time(1) * 1000});
    let mut report = fleet.server.client().call("api/v1/compare", &json!({"left": side, "right": side}));
    report.as_object_mut().unwrap().remove("answer").unwrap();
    let older = serve(move |path| match path {
        "/api/v1/compare" => answer("200 OK", report.to_string().as_bytes()),
        path if path.starts_with("/api/v1/regressions") => answer("400 Bad Request", b"minShare: no such parameter"),
        _ => answer("200 OK", b""),
    });
    for arguments in [&["diff", "a", "b", "--type", CPU, "--fail-if", "total>10%"][..], &["regressions", "--fail"]] {
        run_at(&older, arguments, b"").failed(3, "upgrade the server first");
    }
}

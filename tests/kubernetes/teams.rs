//! Follows the guide for teams, with a real API server, and Gitea as the identity provider and the host of repositories.

mod installation;
mod person;

use flamestore_tests::gitea::{File, Gitea};
use flamestore_tests::history::{CAUSE, END, Past, SLOWER, USUAL};
use flamestore_tests::{Client, until};
use serde_json::{Value, json};

use self::installation::Installation;
use self::person::Person;
use super::api_server::ApiServer;
use super::pods::{PodRecord, Program, ip};
use super::{allocated, now_seconds, status, targets};

struct Team {
    tenant: &'static str,
    /// It is also the name of the repository.
    namespace: &'static str,
    member: &'static str,
}

const SHOP: Team = Team { tenant: "team-a", namespace: "shop", member: "alice" };
const BANK: Team = Team { tenant: "team-b", namespace: "bank", member: "bruno" };

fn create_team(gitea: &Gitea, Team { tenant, namespace, member }: &Team) {
    let user = json!({
        "username": member, "password": format!("{member}-password"), "email": format!("{member}@example.org"),
        "must_change_password": false,
    });
    gitea.post("/admin/users", &user);
    gitea.post(&format!("/admin/users/{member}/orgs"), &json!({"username": tenant}));
    gitea.create(namespace);
    gitea.commit(namespace, "v1", &[File::new("app.py", format!("def work():\n    return code_of_{namespace}\n"))]);
}

/// Starts a pod whose labels and annotations say that it belongs to the bank.
fn start_pod(api: &ApiServer, namespace: &str, number: u8) -> Program {
    let program = Program::start(&format!("{}:0", ip(number)), None);
    let port = program.port.to_string();
    let annotations = [("memory.scrape", "true"), ("memory.port", port.as_str()), ("tenant", BANK.tenant)];
    let mut record = PodRecord::create(api, namespace, number, "1", &annotations);
    let labels = json!({"metadata": {"labels": {"namespace": BANK.namespace, "tenant": BANK.tenant}}});
    api.patch(&format!("/api/v1/namespaces/{namespace}/pods/{}", record.name), &labels);
    record.run(api);
    program
}

/// Pushes `NAMESPACE/NAME` for three namespaces at once, as the profiler of a node does. Each sample names the bank.
/// Returns the status.
fn push_node(client: &Client, gitea: &Gitea, name: &str) -> u16 {
    let attribute = |key: &str, value: &str| json!({"key": key, "value": {"stringValue": value}});
    let profile = json!({
        "sampleType": {"typeStrindex": 1, "unitStrindex": 2},
        "periodType": {"typeStrindex": 3, "unitStrindex": 4}, "period": "50000000",
        "timeUnixNano": format!("{}000000000", now_seconds() - 120), "durationNano": "15000000000",
        "samples": [{"stackIndex": 1, "values": ["300"], "attributeIndices": [1]}],
    });
    let resources = [SHOP.namespace, BANK.namespace, "other"].map(|namespace| {
        let attributes = [
            attribute("namespace", namespace),
            attribute("service.name", &format!("{namespace}/{name}")),
            attribute("service_repository", &format!("{}/acme/{namespace}", gitea.url())),
            attribute("service_git_ref", "v1"),
        ];
        json!({"resource": {"attributes": attributes}, "scopeProfiles": [{"profiles": [profile]}]})
    });
    let request = json!({
        "resourceProfiles": resources,
        "dictionary": {
            "stringTable": ["", "samples", "count", "cpu", "nanoseconds", "work", "app.py", "namespace"],
            "mappingTable": [{}],
            "functionTable": [{}, {"nameStrindex": 5, "filenameStrindex": 6}],
            "locationTable": [{}, {"lines": [{"functionIndex": 1, "line": "2"}]}],
            "stackTable": [{}, {"locationIndices": [1]}],
            "attributeTable": [{}, {"keyStrindex": 7, "value": {"stringValue": BANK.namespace}}],
        },
    });
    client.post("/v1development/profiles", "application/json", &[], request.to_string().as_bytes()).unwrap().0
}

fn services(client: &Client) -> Value {
    let path =
        format!("/pyroscope/label-values?label=service_name&from={}&until={}", now_seconds() - 3600, now_seconds() + 1);
    serde_json::from_str(&client.get(&path).unwrap()).unwrap()
}

fn check_member(person: &Person, gitea: &Gitea, own: &Team, foreign: &Team) {
    let Team { namespace, .. } = own;
    let worker = format!("{namespace}/worker");
    let check = |wanted: &str, answers: &[String]| {
        for answer in answers {
            let leaks = [foreign.namespace, "other"].iter().any(|name| answer.contains(&format!("{name}/")));
            assert!(answer.contains(wanted) && !leaks, "{} expects only {wanted}: {answer}", own.member);
        }
    };
    let page = |path: &str| person.session.get(&format!("/api/v1/{path}")).unwrap();
    let source =
        |team: &Team| page(&format!("source?file=app.py&gitRef=v1&repository={}/acme/{}", gitea.url(), team.namespace));

    assert_eq!(services(&person.session), json!(["cart", "pay", "worker"].map(|name| format!("{namespace}/{name}"))));
    check(&worker, &[person.flamectl(&["top", "--by=service"]), person.tool("services", &json!({}))]);
    check(&format!("{namespace}/cart-"), &[page("status/targets"), person.flamectl(&["targets"])]);
    let findings = [
        page("regressions?from=now-2h&until=now"),
        person.flamectl(&["regressions", "--from=now-2h"]),
        person.tool("regressions", &json!({"from": "now-2h"})),
    ];
    check(&format!("{namespace}/pay"), &findings);
    check(CAUSE, &findings);
    let texts = [
        source(own),
        person.flamectl(&["lines", &worker, "work"]),
        person.tool("lines", &json!({"service": worker, "function": "work"})),
    ];
    check(&format!("code_of_{namespace}"), &texts);

    assert!(source(foreign).contains("not-listed"));
    for client in [&person.session, &person.agent] {
        let asking = client.clone().tenant(foreign.tenant);
        assert_eq!(asking.try_get("/api/v1/status/targets").unwrap().0, 403);
        assert_eq!(asking.try_get("/api/v1/costs").unwrap().0, 403);
        assert_eq!(asking.post("/mcp", "application/json", &[], b"{}").unwrap().0, 403);
    }
}

#[test]
#[ignore = "long: starts a cluster and a login provider; needs kube-apiserver, etcd, Helm, Go and Gitea"]
fn people_see_only_the_namespaces_of_their_teams() {
    let Some(api) = ApiServer::start(&[]) else { return };
    let Some(gitea) = Gitea::start() else { return };
    api.create("/api/v1/namespaces", &json!({"metadata": {"name": BANK.namespace}}));
    gitea.post("/orgs", &json!({"username": "platform"}));
    let installation = Installation::start(&api, &gitea);
    let _pods = [start_pod(&api, SHOP.namespace, 1), start_pod(&api, BANK.namespace, 2), start_pod(&api, "other", 3)];

    let past = Past::start();
    for team in [SHOP, BANK] {
        create_team(&gitea, &team);
        let writer = installation.client("writer").tenant(team.tenant);
        let service = format!("{}/pay", team.namespace);
        past.push(&writer, &service, "version=1", 120..180, USUAL);
        past.push(&writer, &service, "version=2", 180..END, SLOWER);
    }
    assert_eq!(push_node(&installation.profiler("writer"), &gitea, "worker"), 200);
    assert_eq!(push_node(&installation.profiler("narrow"), &gitea, "narrow"), 200);
    let refusals = status(&installation.client("grafana").tenant("platform"))["refusals"].clone();
    let mut refused =
        Vec::from_iter(refusals.as_array().unwrap().iter().map(|row| format!("{} {}", row["tenant"], row["service"])));
    refused.sort();
    assert_eq!(refused, [r#""platform" "bank/narrow""#, r#""platform" "shop/narrow""#]);
    for tenant in [SHOP.tenant, BANK.tenant, "platform"] {
        let reader = installation.client("grafana").tenant(tenant);
        until("a scrape", || {
            (allocated(&reader, "{}", "main.steadily") > 0.0)
                .then_some(())
                .ok_or_else(|| format!("{:?}", targets(&reader)))
        });
    }
    assert_eq!(
        services(&installation.client("grafana").tenant("platform")),
        json!(["other/cart", "other/narrow", "other/worker"])
    );
    // These stay in the tenants of their requests, so the teams must not see them.
    assert_eq!(push_node(&installation.client("writer").tenant("platform"), &gitea, "sdk"), 200);
    assert_eq!(push_node(&installation.profiler("writer").tenant("team-c"), &gitea, "proxied"), 200);

    for (own, foreign) in [(SHOP, BANK), (BANK, SHOP)] {
        check_member(&Person::log_in(&installation, own.member), &gitea, &own, &foreign);
    }
    let platform = Person::log_in(&installation, "owner");
    let costs = platform.flamectl(&["top", "--by=service", "--tenant=team-a|team-b"]);
    assert!(costs.contains("shop/pay") && costs.contains("bank/pay"), "{costs}");
    assert_eq!(targets(&platform.session).len(), 3);

    installation.reload_mapping("discovery: {tenants: ['oth* team-d']}");
    let reader = installation.client("grafana").tenant("team-d");
    until("a scrape for the new tenant", || {
        (allocated(&reader, "{}", "main.steadily") > 0.0).then_some(()).ok_or_else(|| format!("{:?}", targets(&reader)))
    });
    assert_eq!(services(&reader), json!(["other/cart"]));
    assert!(targets(&reader).iter().any(|target| target["tenant"] == "team-d"));
}

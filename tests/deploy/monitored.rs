//! A cluster that Prometheus scrapes, beside a foreign job.

use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};

use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::prometheus::Prometheus;
use flamestore_tests::protobuf::{field, number};
use flamestore_tests::{Client, files, until};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::now_seconds;

pub(super) const HOUR: i64 = 3600;
pub(super) const CPU: [&str; 2] = ["cpu", "nanoseconds"];
pub(super) const ROLES: [&str; 6] =
    ["store-gateway", "ingester", "querier", "query-frontend", "distributor", "compactor"];

pub(super) struct Monitored {
    pub prometheus: Prometheus,
    pub members: Vec<Member>,
    dir: TempDir,
    pushes: AtomicU64,
}

impl Monitored {
    /// Starts a process for each role, and Prometheus with these groups of rules. Returns when all are scraped.
    pub(super) fn start(flags: &[&str], rule_groups: &[Value]) -> Monitored {
        let dir = tempfile::tempdir().unwrap();
        let path = |name: &str| dir.path().join(name);
        fs::write(path("rules.yaml"), json!({"groups": rule_groups}).to_string()).unwrap();
        fs::write(path("overrides.yaml"), "overrides: {}").unwrap();
        let overrides = format!("-runtime-config.file={}", path("overrides.yaml").display());
        let common = [
            &overrides,
            "-runtime-config.reload-period=1s",
            "-compactor.compaction-interval=1s",
            "-compactor.cleanup-interval=1s",
            "-pyroscopedb.retention-policy-disable=true",
            "-validation.reject-older-than=0",
        ];
        let mut all = shared_directory(&path("bucket"));
        all.extend(common.iter().chain(flags).map(|flag| (*flag).to_owned()));
        let mut members = Vec::new();
        for role in ROLES {
            members.push(Member::start(role, role, &all, &members));
        }
        let addresses: Vec<SocketAddr> = members.iter().map(|member| member.server.http()).collect();
        fs::write(path("targets.json"), json!([{"targets": addresses}]).to_string()).unwrap();
        // The foreign job has Prometheus itself, and the metrics that Pyroscope would have. An expression that does not
        // select its job counts these twice.
        let prometheus = Prometheus::start(|own| {
            json!({
                "global": {"scrape_interval": "2s"},
                "rule_files": [path("rules.yaml")],
                "scrape_configs": [
                    {"job_name": "flamestore", "file_sd_configs": [{"files": [path("targets.json")], "refresh_interval": "1s"}]},
                    {
                        "job_name": "foreign",
                        "static_configs": [{"targets": [own]}, {"targets": addresses}],
                        "metric_relabel_configs": [{"source_labels": ["__name__"], "regex": "flamestore_.*", "action": "drop"}],
                    },
                ],
            })
        });
        until("a scrape of all targets", || match prometheus.values("max_over_time(up[1h]) == 1")?.len() {
            up if up == 2 * ROLES.len() + 1 => Ok(()),
            up => Err(format!("{up} are up")),
        });
        Monitored { prometheus, members, dir, pushes: AtomicU64::new(0) }
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub(super) fn member(&mut self, role: &str) -> &mut Member {
        self.members.iter_mut().find(|member| member.name == role).expect(role)
    }

    pub(super) fn client(&self, role: &str) -> Client {
        self.members.iter().find(|member| member.name == role).expect(role).server.client()
    }

    /// Pushes a profile to `/ingest`, and returns the status. No push is a retry of another.
    pub(super) fn push(&self, service: &str, pprof: &[u8]) -> u16 {
        let path = format!("/ingest?name={service}&format=pprof");
        let key = self.pushes.fetch_add(1, Ordering::Relaxed).to_string();
        self.client("distributor")
            .post(&path, "application/octet-stream", &[("Idempotency-Key", &key)], pprof)
            .expect("a response")
            .0
    }

    /// Returns the folder and the `meta.json` of each block in the bucket, including replaced ones.
    pub(super) fn blocks(&self) -> Vec<(PathBuf, Value)> {
        let metas = files(&self.path("bucket")).into_iter().filter(|file| file.ends_with("meta.json"));
        metas.map(|file| (file.with_file_name(""), serde_json::from_slice(&fs::read(file).unwrap()).unwrap())).collect()
    }
}

/// Creates a profile from `age` seconds ago. It has a sample with the value, and one whose location is missing.
pub(super) fn pprof([kind, unit]: [&str; 2], value: u64, age: i64) -> Vec<u8> {
    let sample_type = [number(1, 1), number(2, 2)].concat();
    let strings = ["", kind, unit, "main"].map(|text| field(6, text.as_bytes()));
    [
        field(1, &sample_type),
        field(2, &[number(1, 1), number(2, value)].concat()),
        field(2, &[number(1, 9), number(2, 1)].concat()),
        field(4, &[number(1, 1), field(4, &number(1, 1))].concat()),
        field(5, &[number(1, 1), number(2, 3)].concat()),
        strings.concat(),
        number(9, (now_seconds() - age) as u64 * 1_000_000_000),
        field(11, &sample_type),
        number(12, 1),
    ]
    .concat()
}

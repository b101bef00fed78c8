//! Allowed dependencies between the crates of the workspace, checked against `cargo metadata`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::Value;

use crate::shell::{Failure, output};

/// Each crate with its allowed dependencies, from the bottom up. `docs/ARCHITECTURE.md` has the reasons.
const ALLOWED: &[(&str, &[&str])] = &[
    ("model", &[]),
    ("clock", &[]),
    ("codec", &[]),
    ("memory", &["model"]),
    // Storage. These crates do not know network protocols.
    ("pprof", &["codec", "model"]),
    ("symbols", &["model", "pprof"]),
    ("symtab", &["codec", "model"]),
    ("flamegraph", &["codec", "model", "pprof", "symbols"]),
    ("report", &["model"]),
    ("compare", &["flamegraph", "model", "report", "symbols"]),
    ("detect", &["compare", "flamegraph", "model", "report"]),
    ("formats", &["codec", "model", "pprof"]),
    ("objstore", &["clock", "model"]),
    ("wal", &["clock", "model"]),
    ("head", &["flamegraph", "model", "pprof", "symbols"]),
    ("block", &["clock", "flamegraph", "memory", "model", "objstore", "symbols"]),
    ("index", &["block", "clock", "model", "objstore"]),
    ("compaction", &["block", "index", "memory", "model", "symbols"]),
    ("lease", &["block", "clock", "model", "objstore"]),
    ("recovery", &["clock", "model", "objstore"]),
    ("api", &["flamegraph", "memory", "model", "pprof"]),
    ("query", &["api", "block", "clock", "flamegraph", "head", "memory", "model", "objstore", "symbols"]),
    (
        "engine",
        &[
            "api",
            "block",
            "clock",
            "codec",
            "compaction",
            "head",
            "index",
            "memory",
            "model",
            "objstore",
            "pprof",
            "query",
            "recovery",
            "symbols",
            "wal",
        ],
    ),
    // Protocols. These crates do not know blocks.
    ("proto", &[]),
    ("auth", &["clock", "model"]),
    ("limits", &["clock", "model"]),
    // It reads through `api`, and knows no process.
    ("analysis", &["api", "compare", "detect", "flamegraph", "limits", "model", "report"]),
    ("config", &["limits", "model"]),
    ("telemetry", &["clock", "codec", "model", "pprof"]),
    ("trust", &["config", "model"]),
    ("ring", &["clock", "config", "model", "trust"]),
    // Opens the bucket of the configuration.
    ("storage", &["config", "model", "objstore"]),
    ("rpc", &["auth", "clock", "codec", "memory", "model", "proto"]),
    ("service", &["clock", "config", "limits", "model", "rpc", "telemetry", "trust"]),
    // These crates connect storage and protocols.
    ("debuginfo", &["clock", "limits", "memory", "model", "objstore", "storage", "symtab"]),
    ("import", &["codec", "model"]),
    ("record", &["clock", "formats", "model", "pprof", "symtab"]),
    ("ingest", &["api", "clock", "formats", "limits", "model", "pprof", "rpc"]),
    (
        "remote",
        &[
            "api",
            "clock",
            "flamegraph",
            "formats",
            "ingest",
            "memory",
            "model",
            "pprof",
            "proto",
            "query",
            "ring",
            "rpc",
            "symbols",
            "telemetry",
            "trust",
        ],
    ),
    // The web UI consists of static files.
    ("ui", &["rpc"]),
    (
        "server",
        &[
            "auth",
            "block",
            "clock",
            "config",
            "debuginfo",
            "index",
            "limits",
            "memory",
            "model",
            "objstore",
            "proto",
            "query",
            "recovery",
            "remote",
            "ring",
            "rpc",
            "service",
            "storage",
            "telemetry",
            "trust",
            "ui",
            "wal",
        ],
    ),
    (
        "admin",
        &[
            "api",
            "block",
            "clock",
            "compaction",
            "config",
            "index",
            "limits",
            "model",
            "objstore",
            "recovery",
            "remote",
            "rpc",
            "server",
        ],
    ),
    (
        "findings",
        &[
            "analysis",
            "auth",
            "config",
            "detect",
            "limits",
            "model",
            "objstore",
            "report",
            "ring",
            "rpc",
            "server",
            "storage",
            "telemetry",
        ],
    ),
    ("mcp", &["analysis", "api", "findings", "flamegraph", "limits", "model", "report", "rpc", "server"]),
    // The command line is a client and does not use the services. `flamectl blocks` reads buckets directly.
    (
        "flamectl",
        &[
            "auth",
            "block",
            "clock",
            "config",
            "flamegraph",
            "formats",
            "import",
            "index",
            "model",
            "objstore",
            "pprof",
            "proto",
            "record",
            "report",
            "storage",
            "symtab",
            "trust",
        ],
    ),
];

/// A role may use the crates above, except those in its row. It may never use another role.
const ROLES: &[(&str, &[&str])] = &[
    ("distributor", &["block", "engine", "index", "objstore", "wal"]),
    ("ingester", &["compaction"]),
    ("querier", &["engine", "formats", "wal"]),
    ("query-frontend", &["block", "engine", "wal"]),
    ("store-gateway", &["engine", "index", "wal"]),
    ("compactor", &["engine", "wal"]),
];

/// Crates that may use all others.
const FREE: &[&str] = &["bench-fill", "flamestore", "tests", "xtask"];

pub(crate) fn check() -> Result<(), Failure> {
    let text = output(Path::new("cargo"), &["metadata", "--format-version=1", "--no-deps"])?;
    let metadata: Value = serde_json::from_str(&text).map_err(|e| Failure(e.to_string()))?;
    let found = edges(&metadata);
    let faults = faults(&found);
    if faults.is_empty() { Ok(()) } else { Err(Failure(faults.join("\n"))) }
}

fn faults(found: &BTreeMap<String, BTreeSet<String>>) -> Vec<String> {
    let mut faults = Vec::new();
    for (from, used) in found {
        if FREE.contains(&from.as_str()) {
            continue;
        }
        if let Some((_, refused)) = ROLES.iter().find(|(name, _)| name == from) {
            let is_refused =
                |to: &&String| refused.contains(&to.as_str()) || ALLOWED.iter().all(|(name, _)| name != to);
            faults.extend(used.iter().filter(is_refused).map(|to| format!("{from} may not use {to}")));
            continue;
        }
        match ALLOWED.iter().find(|(name, _)| name == from) {
            None => faults.push(format!("crate {from} has no row in crates/xtask/src/edges.rs: say what it may use")),
            Some((_, allowed)) => faults.extend(
                used.iter().filter(|to| !allowed.contains(&to.as_str())).map(|to| format!("{from} may not use {to}")),
            ),
        }
    }
    faults
}

/// Our crates and what of ours each uses outside tests.
fn edges(metadata: &Value) -> BTreeMap<String, BTreeSet<String>> {
    let short = |name: &str| name.strip_prefix("flamestore-").unwrap_or(name).to_owned();
    let list = |v: &Value| v.as_array().cloned().unwrap_or_default();
    let packages = list(&metadata["packages"]);
    let ours: BTreeSet<&str> = packages.iter().filter_map(|p| p["name"].as_str()).collect();
    packages
        .iter()
        .filter_map(|p| {
            let used = list(&p["dependencies"])
                .iter()
                .filter(|d| d["kind"].as_str() != Some("dev"))
                .filter_map(|d| d["name"].as_str())
                .filter(|n| ours.contains(n))
                .map(short)
                .collect();
            Some((short(p["name"].as_str()?), used))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_upward_or_sideways_use_is_a_fault() {
        let uses = |pairs: &[(&str, &[&str])]| {
            pairs.iter().map(|(f, t)| (f.to_string(), t.iter().map(|s| s.to_string()).collect())).collect()
        };
        assert!(faults(&uses(&[("pprof", &["model"]), ("flamestore", &["engine", "rpc"])])).is_empty());
        assert_eq!(faults(&uses(&[("pprof", &["engine"])])), ["pprof may not use engine"]);
        assert_eq!(faults(&uses(&[("engine", &["rpc"])])), ["engine may not use rpc"]);
        assert_eq!(
            faults(&uses(&[("query-frontend", &["querier", "server"])])),
            ["query-frontend may not use querier"]
        );
        assert_eq!(faults(&uses(&[("server", &["ingester"])])), ["server may not use ingester"]);
        assert_eq!(faults(&uses(&[("newcomer", &[])])).len(), 1);
    }

    #[test]
    fn the_table_itself_has_no_circle() {
        for (i, (name, allowed)) in ALLOWED.iter().enumerate() {
            for used in *allowed {
                assert!(ALLOWED[..i].iter().any(|(n, _)| n == used), "{name} uses {used}, which stands above it");
            }
        }
    }
}

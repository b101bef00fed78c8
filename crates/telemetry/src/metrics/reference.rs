//! The reference page of the metrics, generated from what is registered.

use std::fmt::Write;

use super::{BuildInfo, Metrics};

const HEAD: &str = "\
# Metrics

Generated from the registry in `crates/telemetry`; do not edit by hand.

`/metrics` serves Prometheus text, OpenMetrics or protobuf, by content negotiation. Histograms have classic buckets, and
native buckets in protobuf. Names that begin with `flamestore_` are specific to Flamestore; the others are those of Grafana
Pyroscope.

Cardinality is bounded. Tenants and profile names above the limits are counted as `other`:

- 500 tenants have counters, until they have pushed nothing for two days.
- 20 tenants have histograms (`server.max_tenant_histograms`), until they have pushed nothing for an hour.
- The 100 tenants whose blocks changed last, and every tenant with damaged or lost blocks, have gauges of their blocks.
";

/// The page as Markdown, the same text for the same code.
pub fn reference_markdown() -> String {
    let metrics = Metrics::new(&BuildInfo { version: "", revision: "", branch: "", compiler: "" });
    let mut out = String::from(HEAD);
    let mut components: Vec<&str> = Vec::new();
    for family in &metrics.described {
        if !components.contains(&family.component) {
            components.push(family.component);
        }
    }
    for component in components {
        let _ = write!(out, "\n## {component}\n\n| metric | type | labels | |\n|---|---|---|---|\n");
        for family in metrics.described.iter().filter(|f| f.component == component) {
            let labels = family.labels.join(", ");
            let _ = writeln!(out, "| `{}` | {} | {labels} | {}. |", family.name, family.kind, family.help);
        }
    }
    out
}

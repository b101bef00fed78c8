//! The reference page of the metrics, generated from what is registered.

use std::fmt::Write;

use super::Metrics;
use super::declare::Described;

const HEAD: &str = "\
# Metrics

Generated from the declarations in the code; do not edit by hand.

`/metrics` serves Prometheus text, OpenMetrics or protobuf, by content negotiation. Histograms have classic buckets, and
native buckets in protobuf. Names that begin with `flamestore_` are specific to Flamestore; the others are those of Grafana
Pyroscope. A process has the metrics of its roles, and those that all roles share.

Cardinality is bounded. Tenants and profile names above the limits are counted as `other`:

- 500 tenants have counters, until they have pushed nothing for two days.
- 20 tenants have histograms (`server.max_tenant_histograms`), until they have pushed nothing for an hour.
- 500 services, and as many usage groups, have series of their own (`server.max_service_labels`).
- The 100 tenants whose blocks changed last, and every tenant with damaged or lost blocks, have gauges of their blocks.
";

impl Metrics {
    /// Returns the page with all registered metrics, as Markdown.
    pub fn reference_markdown(&self) -> String {
        let (mut out, registrar) = (String::from(HEAD), self.registrar.read());
        let mut described: Vec<_> = registrar.described.iter().collect();
        described.sort_by_key(|metric| metric.row.heading);
        for metrics in described.chunk_by(|a, b| a.row.heading == b.row.heading) {
            let _ = write!(out, "\n## {}\n\n| metric | type | labels | |\n|---|---|---|---|\n", metrics[0].row.heading);
            for Described { row, kind, labels } in metrics {
                let _ = writeln!(out, "| `{}` | {} | {} | {} |", row.name, kind.as_str(), labels.join(", "), row.help);
            }
        }
        out
    }
}

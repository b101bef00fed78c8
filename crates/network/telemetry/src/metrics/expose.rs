//! Exposition formats of metrics, negotiated with the scraper. The classic text keeps exact names.

use std::fmt::Write;

use prometheus_client::encoding::{prometheus_protobuf, text};
use prometheus_client::registry::Registry;

/// An exposition format.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MetricsFormat {
    /// `text/plain; version=0.0.4`, for curl and older scrapers.
    Classic,
    OpenMetrics,
    /// Length-delimited protobuf: the only one with native histograms.
    Protobuf,
}

impl MetricsFormat {
    pub const fn content_type(self) -> &'static str {
        match self {
            MetricsFormat::Classic => "text/plain; version=0.0.4; charset=utf-8",
            MetricsFormat::OpenMetrics => "application/openmetrics-text; version=1.0.0; charset=utf-8",
            MetricsFormat::Protobuf => {
                "application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited"
            }
        }
    }
}

/// A scrape's answer.
#[derive(Debug)]
pub struct Exposed {
    pub content_type: &'static str,
    pub body: Vec<u8>,
}

/// The form with the highest `q` in an `Accept` header; the first of equals, and classic text if none matches.
pub fn negotiate(accept: Option<&str>) -> MetricsFormat {
    let mut best = (MetricsFormat::Classic, 0.0_f64);
    for entry in accept.unwrap_or_default().split(',') {
        let mut parts = entry.split(';').map(str::trim);
        let media = parts.next().unwrap_or_default().to_ascii_lowercase();
        let (mut quality, mut delimited_families) = (1.0, true);
        for parameter in parts {
            match parameter.split_once('=').map(|(k, v)| (k.trim(), v.trim().trim_matches('"'))) {
                Some(("q", q)) => quality = q.parse().unwrap_or(0.0),
                Some(("proto", proto)) => delimited_families &= proto == "io.prometheus.client.MetricFamily",
                Some(("encoding", encoding)) => delimited_families &= encoding == "delimited",
                _ => {}
            }
        }
        let form = match media.as_str() {
            "application/vnd.google.protobuf" if delimited_families => MetricsFormat::Protobuf,
            "application/openmetrics-text" => MetricsFormat::OpenMetrics,
            "text/plain" | "text/*" | "*/*" => MetricsFormat::Classic,
            _ => continue,
        };
        if quality > best.1 {
            best = (form, quality);
        }
    }
    best.0
}

pub(super) fn expose(registry: &Registry, form: MetricsFormat) -> Exposed {
    let body = match form {
        MetricsFormat::Protobuf => prometheus_protobuf::encode_to_vec(registry).unwrap_or_default(),
        MetricsFormat::OpenMetrics => {
            let mut out = String::new();
            // Writing to a string cannot fail, nor can any encoder of ours.
            let _ = text::encode(&mut out, registry);
            out.into_bytes()
        }
        MetricsFormat::Classic => {
            let mut out = String::new();
            let _ = text::encode_registry(&mut out, registry);
            to_classic(&out).into_bytes()
        }
    };
    Exposed { content_type: form.content_type(), body }
}

/// OpenMetrics text as classic text: in which the header of a counter has the name of its samples.
fn to_classic(open_metrics: &str) -> String {
    let mut out = String::with_capacity(open_metrics.len() + 4096);
    let mut family = Family::default();
    for line in open_metrics.lines() {
        if let Some(rest) = line.strip_prefix("# HELP ") {
            family.write(&mut out);
            family = Family { help: rest.split_once(' ').map(|(_, text)| text), ..Family::default() };
        } else if let Some((name, kind)) = line.strip_prefix("# TYPE ").and_then(|rest| rest.split_once(' ')) {
            (family.name, family.kind) = (name, kind);
        } else if !line.starts_with('#') {
            family.samples.push(line);
        }
    }
    family.write(&mut out);
    out
}

/// A metric during the conversion.
#[derive(Default)]
struct Family<'a> {
    name: &'a str,
    kind: &'a str,
    help: Option<&'a str>,
    samples: Vec<&'a str>,
}

impl Family<'_> {
    /// Dashboards know some gauges whose names end in `_count` or `_total`, and a histogram whose name ends in `_total`. In classic text
    /// these endings belong to other types, as `promtool check metrics` says, so such metrics are untyped there. A
    /// histogram then is three metrics. Queries do not notice.
    fn write(&self, out: &mut String) {
        match self.kind {
            "" => {}
            "counter" => self.write_as(out, "_total", "counter"),
            "gauge" if ["_count", "_total"].iter().any(|end| self.name.ends_with(end)) => {
                self.write_as(out, "", "untyped")
            }
            "histogram" if self.name.ends_with("_total") => {
                for part in ["_bucket", "_sum", "_count"] {
                    let is_of_part = |line: &str| line[self.name.len()..].starts_with(part);
                    let samples = self.samples.iter().copied().filter(|line| is_of_part(line)).collect();
                    Family { samples, ..*self }.write_as(out, part, "untyped");
                }
            }
            kind => self.write_as(out, "", kind),
        }
    }

    fn write_as(&self, out: &mut String, suffix: &str, kind: &str) {
        let name = self.name;
        if let Some(help) = self.help {
            let _ = writeln!(out, "# HELP {name}{suffix} {help}");
        }
        let _ = writeln!(out, "# TYPE {name}{suffix} {kind}");
        for sample in &self.samples {
            out.push_str(sample);
            out.push('\n');
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_form_follows_the_accept_header() {
        let prometheus = "application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited;q=0.6,\
                          application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.5,text/plain;version=0.0.4;q=0.3,*/*;q=0.2";
        for (accept, form) in [
            (None, MetricsFormat::Classic),
            (Some(""), MetricsFormat::Classic),
            (Some("*/*"), MetricsFormat::Classic),
            (Some("text/html,application/xhtml+xml"), MetricsFormat::Classic),
            (Some("application/openmetrics-text; version=1.0.0,text/plain;q=0.5"), MetricsFormat::OpenMetrics),
            (
                Some("application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=text"),
                MetricsFormat::Classic,
            ),
            (Some(prometheus), MetricsFormat::Protobuf),
            (Some("application/openmetrics-text;q=0,text/plain;q=0.1"), MetricsFormat::Classic),
        ] {
            assert_eq!(negotiate(accept), form, "{accept:?}");
        }
    }
}

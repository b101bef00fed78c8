//! Call graphs as DOT text in the form that `go tool pprof -dot` writes, for viewers that expect it.

mod graph;
mod name;
mod scale;

use std::fmt::Write;

use crate::dot::graph::{Edge, Graph, Node};
use crate::dot::name::{escape, in_lines};
use crate::dot::scale::{Unit, percentage};
use crate::profile_merge::{PprofMeta, ProfileMerge};

/// Default maximum number of nodes of a graph.
pub const DEFAULT_NODES: usize = 100;
/// Upper limit for the number of nodes of a graph: viewers cannot lay out more.
pub const MAX_NODES: usize = 2_048;
/// Before drawing, the profile is truncated to this many frames, or to the number of graph nodes if that is larger.
pub const MIN_FRAMES: usize = 512;

impl ProfileMerge {
    /// Draws the call graph with at most `max_nodes` nodes (0: [`DEFAULT_NODES`]). The text is empty if there are no
    /// samples.
    pub fn dot(&self, meta: &PprofMeta, max_nodes: usize) -> String {
        if self.is_empty() {
            return String::new();
        }
        let max_nodes = if max_nodes == 0 { DEFAULT_NODES } else { max_nodes.min(MAX_NODES) };
        let mut cut = self.clone();
        cut.truncate(max_nodes.max(MIN_FRAMES));
        let graph = Graph::of(&cut, max_nodes);
        let total = cut.total();
        let lightest = graph.nodes.iter().map(Node::weight).filter(|w| *w > 0).min().unwrap_or(total);
        let drawing =
            Drawing { graph: &graph, total, unit: Unit::fitting(&meta.profile_type.sample_unit, lightest, total) };
        drawing.draw(&legend(meta, &drawing))
    }
}

fn legend(meta: &PprofMeta, drawing: &Drawing<'_>) -> Vec<String> {
    let Drawing { graph, total, unit } = drawing;
    let mut lines = Vec::new();
    if let Some(binary) = &graph.binary {
        lines.push(format!("File: {binary}"));
    }
    lines.extend(meta.comment.clone());
    lines.push(format!("Type: {}", meta.profile_type.sample_type));
    lines.push(format!("Time: {}", utc(meta.end_nanos.div_euclid(1_000_000_000))));
    let shown = graph.nodes.iter().fold(0i64, |sum, n| sum.saturating_add(n.flat));
    let (part, whole) = (unit.label(shown), unit.label(*total));
    lines.push(format!("Showing nodes accounting for {part}, {} of {whole} total", percentage(shown, *total)));
    if graph.dropped > 0 {
        let all = graph.nodes.len() + graph.dropped;
        lines.push(format!("Showing top {} nodes out of {all}", graph.nodes.len()));
    }
    lines
}

struct Drawing<'a> {
    graph: &'a Graph,
    total: i64,
    unit: Unit,
}

impl Drawing<'_> {
    fn draw(&self, legend: &[String]) -> String {
        let title = self.graph.binary.as_deref().unwrap_or("unnamed");
        let mut out = format!("digraph \"{}\" {{\nnode [style=filled fillcolor=\"#f8f8f8\"]\n", escape(title));
        let first = legend.first().map_or("", String::as_str);
        let lines: String = legend.iter().map(|line| escape(line) + "\\l").collect();
        put(
            &mut out,
            format_args!(
                "subgraph cluster_L {{ \"{}\" [shape=box fontsize=16 label=\"{lines}\" tooltip=\"{}\"] }}\n",
                escape(first),
                escape(title)
            ),
        );
        let max_flat = self.graph.nodes.iter().map(|n| n.flat).max().unwrap_or(0);
        for (id, node) in self.graph.nodes.iter().enumerate() {
            self.node(&mut out, id + 1, node, max_flat);
        }
        for edge in &self.graph.edges {
            self.edge(&mut out, edge);
        }
        out.push_str("}\n");
        out
    }

    fn node(&self, out: &mut String, id: usize, node: &Node, max_flat: i64) {
        let Node { flat, cum, .. } = *node;
        let share = |value| format!("{} ({})", self.unit.label(value), percentage(value, self.total));
        let value = match (flat, cum) {
            (0, 0) => "0".to_owned(),
            (0, cum) => format!("0 of {}", share(cum)),
            (flat, cum) if flat == cum => share(flat),
            (flat, cum) => format!("{}\\nof {}", share(flat), share(cum)),
        };
        // Font sizes range from 8 to 24 points. The square root keeps light nodes readable.
        let growth = if max_flat > 0 { (flat as f64 / max_flat as f64).max(0.0).sqrt() } else { 0.0 };
        let font_size = 8 + (16.0 * growth).ceil() as i64;
        let (line, fill) = self.colors(cum);
        put(
            out,
            format_args!(
                "N{id} [label=\"{}\\n{value}\" id=\"node{id}\" fontsize={font_size} shape=box \
                 tooltip=\"{} ({})\" color=\"{line}\" fillcolor=\"{fill}\"]\n",
                in_lines(&node.frame),
                escape(&node.frame.one_line()),
                self.unit.label(cum),
            ),
        );
    }

    fn edge(&self, out: &mut String, edge: &Edge) {
        let [from, to] = [edge.from, edge.to].map(|node| escape(&self.graph.nodes[node].frame.one_line()));
        let weight = self.unit.label(edge.weight);
        let inline = if edge.inline { "\\n (inline)" } else { "" };
        put(out, format_args!("N{} -> N{} [label=\" {weight}{inline}\"", edge.from + 1, edge.to + 1));
        let part = if self.total > 0 { edge.weight as f64 / self.total as f64 } else { 0.0 };
        let (thickness, width) = (1 + (part * 100.0) as i64, 1 + (part * 5.0) as i64);
        if thickness > 1 {
            put(out, format_args!(" weight={thickness}"));
        }
        if width > 1 {
            put(out, format_args!(" penwidth={width}"));
        }
        let arrow = if edge.residual { "..." } else { "->" };
        let tip = format!("{from} {arrow} {to} ({weight})");
        let (color, _) = self.colors(edge.weight);
        put(out, format_args!(" color=\"{color}\" tooltip=\"{tip}\" labeltooltip=\"{tip}\""));
        out.push_str(if edge.residual { " style=\"dotted\"]\n" } else { "]\n" });
    }

    /// Returns the line colour and the fill colour. Heavier nodes are redder.
    fn colors(&self, value: i64) -> (String, String) {
        let part = if self.total > 0 { (value as f64 / self.total as f64).clamp(0.0, 1.0) } else { 0.0 };
        // The power makes small values distinguishable, as most values are small.
        let heat = part.powf(0.3);
        let mix = |cold: f64, hot: f64| (cold + (hot - cold) * heat).round() as u8;
        let color = |cold: [f64; 3], hot: [f64; 3]| {
            format!("#{:02x}{:02x}{:02x}", mix(cold[0], hot[0]), mix(cold[1], hot[1]), mix(cold[2], hot[2]))
        };
        (color([178.0, 178.0, 172.0], [178.0, 0.0, 0.0]), color([237.0, 237.0, 235.0], [237.0, 213.0, 213.0]))
    }
}

fn put(out: &mut String, text: std::fmt::Arguments<'_>) {
    // Writing to a string cannot fail.
    let _ = out.write_fmt(text);
}

/// Formats a time as `YYYY-MM-DD hh:mm:ss UTC`.
fn utc(seconds: i64) -> String {
    chrono::DateTime::from_timestamp(seconds, 0).unwrap_or_default().to_string()
}

#[cfg(test)]
mod tests {
    use super::utc;

    #[test]
    fn dates_are_gregorian() {
        assert_eq!(utc(0), "1970-01-01 00:00:00 UTC");
        assert_eq!(utc(951_782_399), "2000-02-28 23:59:59 UTC");
        assert_eq!(utc(951_782_400), "2000-02-29 00:00:00 UTC");
        assert_eq!(utc(1_763_697_600), "2025-11-21 04:00:00 UTC");
        assert_eq!(utc(-1), "1969-12-31 23:59:59 UTC");
    }
}

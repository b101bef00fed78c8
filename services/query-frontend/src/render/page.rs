//! A flame graph as a page that needs no server and no script, for `format=html`.

use std::fmt::Write;

use flamestore_flamegraph::Flamegraph;
use flamestore_model::ProfileType;
use flamestore_rpc::html_text;

/// The content security policy of the page.
pub(super) const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'";
/// Narrower frames are not drawn, because they would be less than a pixel wide.
const MIN_PERCENT: f64 = 0.05;
/// Limits of the size of the page.
const MAX_FRAMES: usize = 50_000;
const MAX_NAME_CHARS: usize = 200;
const STYLE: &str = "body{font:13px sans-serif}div{position:relative;height:19px}\
    p{position:absolute;margin:0;line-height:18px;text-indent:3px;white-space:nowrap;overflow:hidden;\
    background:#f8c98b;box-shadow:inset -1px 0 #fff}p:hover{background:#f09d51}";

/// Draws a graph with one row for each level. The tooltip of a frame has its name, share and value.
pub(super) fn of(graph: &Flamegraph, query: &str, profile_type: &ProfileType) -> String {
    let (title, unit) = (escaped(&format!("{query} ({profile_type})")), escaped(&profile_type.sample_unit));
    let mut page = format!(
        "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><title>{title}</title><style>{STYLE}</style><h3>{title}</h3>\n"
    );
    if graph.total == 0 {
        return page + "No profiles match.\n";
    }
    let percent = |value: i64| value as f64 * 100.0 / graph.total as f64;
    let mut frames = 0;
    for level in &graph.levels {
        if frames >= MAX_FRAMES {
            return page + "Deeper frames are not shown.\n";
        }
        page.push_str("<div>");
        let mut end = 0i64;
        for node in level.chunks_exact(4) {
            let &[offset, total, _, name] = node else { continue };
            let start = end.saturating_add(offset);
            end = start.saturating_add(total);
            let (left, width) = (percent(start), percent(total));
            if width >= MIN_PERCENT {
                frames += 1;
                let name = escaped(graph.names.get(name as usize).map_or("", String::as_str));
                let _ = write!(
                    page,
                    "<p style=\"left:{left:.3}%;width:{width:.3}%\" title=\"{name}: {width:.2}%, {total} {unit}\">{name}</p>"
                );
            }
        }
        page.push_str("</div>\n");
    }
    page
}

fn escaped(text: &str) -> String {
    html_text(&text.chars().take(MAX_NAME_CHARS).collect::<String>())
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::TreeMerger;

    use super::*;

    #[test]
    fn frames_have_their_place_and_names_stay_text() {
        let mut merger = TreeMerger::default();
        merger.add_child(0, "a", 1);
        merger.add_child(0, "f<\"T\">", 3);
        let page = of(&merger.finish().flamegraph(), "<q>", &ProfileType::parse("a:b:bytes::").unwrap());
        let name = "f&lt;&quot;T&quot;&gt;";
        let frame = format!("<p style=\"left:25.000%;width:75.000%\" title=\"{name}: 75.00%, 3 bytes\">{name}</p>");
        assert!(page.contains(&frame) && page.contains("<h3>&lt;q&gt; (a:b:bytes::)</h3>"), "{page}");
    }
}

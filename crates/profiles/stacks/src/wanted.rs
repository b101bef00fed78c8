//! Evaluates stack filters for the nodes of a function tree. Each node represents all stacks with its path from the
//! root.

use flamestore_model::frame::Frame;
use flamestore_model::stacks::follow_call_site;
use flamestore_model::{FrameFilter, FrameVerdict, StackFilter};

use crate::tables::{ROOT, Strings};

/// Marks nodes whose path does not match the call site.
const NO_MATCH: u32 = u32::MAX;

/// Returns for each node of a function tree, given as its columns, whether its stacks match the filter. If the filter is
/// empty, all match, including the root.
pub fn wanted(strings: &Strings, parent: &[u32], name: &[u32], filter: &StackFilter) -> Vec<bool> {
    wanted_frames(|id| Frame::named(strings.get(id)), parent, name, filter)
}

/// Like [`wanted`], for a tree whose names stand for frames with files.
pub fn wanted_frames<'a>(
    frame: impl Fn(u32) -> Frame<'a>,
    parent: &[u32],
    name: &[u32],
    filter: &StackFilter,
) -> Vec<bool> {
    let mut wanted = matches_call_site(&frame, parent, name, &filter.call_site);
    if !filter.frames.wants_all() {
        for (wanted, verdict) in wanted.iter_mut().zip(verdicts(&frame, parent, name, &filter.frames)) {
            *wanted &= verdict.wanted();
        }
    }
    wanted
}

/// Returns for each node the result of the frame filter for all names on its path.
fn verdicts<'a>(
    frame: impl Fn(u32) -> Frame<'a>,
    parent: &[u32],
    name: &[u32],
    filter: &FrameFilter,
) -> Vec<FrameVerdict> {
    // Many nodes have the same name, so the result for each name is reused.
    let name_count = name.iter().max().map_or(0, |last| *last as usize + 1);
    let mut of_name: Vec<Option<FrameVerdict>> = vec![None; name_count];
    let mut verdicts = vec![filter.no_frames(); parent.len()];
    for node in 1..verdicts.len() {
        let name = name[node];
        let own = *of_name[name as usize].get_or_insert_with(|| filter.judge(frame(name)));
        verdicts[node] = verdicts[parent[node] as usize].and(own);
    }
    verdicts
}

/// Returns for each node whether its path from the root starts with the names of `call_site`. If it is empty, all nodes
/// match, including the root.
fn matches_call_site<'a>(
    frame: impl Fn(u32) -> Frame<'a>,
    parent: &[u32],
    name: &[u32],
    call_site: &[String],
) -> Vec<bool> {
    let complete = call_site.len() as u32;
    // For each node, the number of names of the call site that its path has matched so far.
    let mut matched = vec![NO_MATCH; parent.len()];
    matched[ROOT as usize] = 0;
    for node in 1..matched.len() {
        matched[node] = match matched[parent[node] as usize] {
            NO_MATCH => NO_MATCH,
            names if names == complete => complete,
            names => follow_call_site(call_site, names, frame(name[node])).unwrap_or(NO_MATCH),
        };
    }
    matched.into_iter().map(|names| names == complete).collect()
}

#[cfg(test)]
mod tests {
    use flamestore_model::FramePatterns;

    use super::*;

    #[test]
    fn a_call_site_is_a_path_of_names_from_the_root() {
        let mut strings = Strings::default();
        let (a, b) = (strings.push("a"), strings.push("b"));
        // root ─ a ─ b ─ a
        //      └ b ─ b
        let (parent, name) = ([ROOT, 0, 1, 2, 0, 4], [0, a, b, a, b, b]);
        let below = |site: &[&str]| {
            let site: Vec<String> = site.iter().map(|s| s.to_string()).collect();
            matches_call_site(|id| Frame::named(strings.get(id)), &parent, &name, &site)
        };
        assert_eq!(below(&[]), [true; 6]);
        assert_eq!(below(&["a"]), [false, true, true, true, false, false]);
        assert_eq!(below(&["a", "b"]), [false, false, true, true, false, false]);
        assert_eq!(below(&["b", "a"]), [false; 6]);
        assert_eq!(below(&["nowhere"]), [false; 6]);
    }

    #[test]
    fn frame_filters_apply_to_the_whole_path() {
        let mut strings = Strings::default();
        let (a, b) = (strings.push("a"), strings.push("b"));
        // root ─ a ─ b ─ a
        //      └ b ─ b
        let (parent, name) = ([ROOT, 0, 1, 2, 0, 4], [0, a, b, a, b, b]);
        let with = |include: &str, exclude: &str, site: &[&str]| {
            let patterns = FramePatterns {
                include: vec![include.to_owned()],
                exclude: vec![exclude.to_owned()],
                ..FramePatterns::default()
            };
            let call_site = site.iter().map(|s| (*s).to_owned()).collect();
            wanted(&strings, &parent, &name, &StackFilter { call_site, frames: FrameFilter::new(patterns).unwrap() })
        };
        assert_eq!(with("", "", &[]), [true; 6]);
        assert_eq!(with("a", "", &[]), [false, true, true, true, false, false]);
        assert_eq!(with("", "b", &[]), [true, true, false, false, false, false]);
        assert_eq!(with("b", "a", &[]), [false, false, false, false, true, true]);
        assert_eq!(with("b", "", &["a"]), [false, false, true, true, false, false]);
    }
}

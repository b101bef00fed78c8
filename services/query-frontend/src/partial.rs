//! Marks a partial answer in its body, for clients that show no headers, such as Grafana. Totals do not change.

use flamestore_analysis::Caller;
use flamestore_flamegraph::{Diff, Flamegraph};
use flamestore_model::{Fault, FaultId, Missing};
use flamestore_proto::google::v1::Profile;
use flamestore_proto::types::v1::LabelPair;

const LABEL: &str = "flamestore_incomplete";

/// Returns what the body must say that it lacks. Fails if it is empty and all profiles may be in the missing part, because a
/// client would show a time without profiles.
fn lacking(caller: &Caller, is_empty: bool) -> Result<Option<String>, Fault> {
    let missing = caller.report.completeness();
    if caller.reads_report || !missing.lacks_data() {
        return Ok(None);
    }
    if is_empty && missing.iter().any(Missing::may_be_everything) {
        return Err(Fault::of(
            FaultId::PartialResult,
            format!("no profiles were found, but the query cannot read {missing}"),
        ));
    }
    Ok(Some(format!("lacks {missing}")))
}

pub(crate) fn graph(caller: &Caller, mut graph: Flamegraph) -> Result<Flamegraph, Fault> {
    if let Some(lacking) = lacking(caller, graph.total == 0)? {
        mark_levels(&mut graph.names, &mut graph.levels, &lacking);
    }
    Ok(graph)
}

pub(crate) fn diff(caller: &Caller, mut diff: Diff) -> Result<Diff, Fault> {
    if let Some(lacking) = lacking(caller, diff.total == 0)? {
        mark_levels(&mut diff.names, &mut diff.levels, &lacking);
    }
    Ok(diff)
}

/// Adds a label to each series.
pub(crate) fn series<S>(
    caller: &Caller,
    mut series: Vec<S>,
    labels_of: fn(&mut S) -> &mut Vec<LabelPair>,
) -> Result<Vec<S>, Fault> {
    if let Some(lacking) = lacking(caller, series.is_empty())? {
        for labels in series.iter_mut().map(labels_of) {
            let at = labels.partition_point(|label| label.name.as_str() < LABEL);
            labels.insert(at, LabelPair { name: LABEL.into(), value: lacking.clone() });
        }
    }
    Ok(series)
}

/// Adds a comment.
pub(crate) fn pprof(caller: &Caller, mut profile: Profile) -> Result<Profile, Fault> {
    if let Some(lacking) = lacking(caller, profile.sample.is_empty())?.filter(|_| !profile.string_table.is_empty()) {
        profile.comment.push(profile.string_table.len() as i64);
        profile.string_table.push(format!("incomplete: {lacking}"));
    }
    Ok(profile)
}

/// Renames the root, which has the first name. Some clients have their own name for it, so it also gets a child without width.
fn mark_levels(names: &mut Vec<String>, levels: &mut Vec<Vec<i64>>, lacking: &str) {
    let Some(numbers_of_node) = levels.first().map(Vec::len) else { return };
    let root = std::mem::replace(&mut names[0], format!("total (incomplete: {lacking})"));
    // A function may have the same name as the root.
    let nodes = levels[1..].iter_mut().flat_map(|level| level.chunks_mut(numbers_of_node));
    let namesakes: Vec<&mut i64> = nodes.filter_map(|node| node.last_mut()).filter(|name| **name == 0).collect();
    if !namesakes.is_empty() {
        namesakes.into_iter().for_each(|name| *name = names.len() as i64);
        names.push(root);
    }
    if levels.len() == 1 {
        levels.push(Vec::new());
    }
    levels[1].extend(std::iter::repeat_n(0, numbers_of_node - 1).chain([names.len() as i64]));
    names.push(format!("[incomplete: {lacking}]"));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_changes_no_value_and_no_function() {
        let mut names = vec!["total".to_owned(), "main".to_owned()];
        let mut levels = vec![vec![0, 5, 0, 0], vec![0, 5, 2, 1], vec![2, 3, 3, 0]];
        mark_levels(&mut names, &mut levels, "lacks a block");
        assert_eq!(names, ["total (incomplete: lacks a block)", "main", "total", "[incomplete: lacks a block]"]);
        assert_eq!(levels, [vec![0, 5, 0, 0], vec![0, 5, 2, 1, 0, 0, 0, 3], vec![2, 3, 3, 2]]);
    }
}

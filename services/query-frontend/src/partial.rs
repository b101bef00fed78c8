//! Marks a partial answer in its body, for clients that show no headers, such as Grafana. Totals do not change.

use flamestore_analysis::Caller;
use flamestore_flamegraph::{Diff, Flamegraph};
use flamestore_model::{Fault, FaultId, Missing};
use flamestore_proto::google::v1::Profile;
use flamestore_proto::types::v1::{LabelPair, Series};

use crate::remark;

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
        remark::add(&mut graph.names, &mut graph.levels, &format!("incomplete: {lacking}"));
    }
    Ok(graph)
}

pub(crate) fn diff(caller: &Caller, mut diff: Diff) -> Result<Diff, Fault> {
    if let Some(lacking) = lacking(caller, diff.total == 0)? {
        remark::add(&mut diff.names, &mut diff.levels, &format!("incomplete: {lacking}"));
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

/// Marks the value by which each series is grouped. Profiles Drilldown shows it, and no other label.
pub(crate) fn mark_groups(caller: &Caller, series: &mut [Series]) -> Result<(), Fault> {
    if lacking(caller, series.is_empty())?.is_some() {
        series.iter_mut().filter_map(|series| series.labels.first_mut()).for_each(|it| it.value += " (incomplete)");
    }
    Ok(())
}

/// Adds a comment.
pub(crate) fn pprof(caller: &Caller, mut profile: Profile) -> Result<Profile, Fault> {
    if let Some(lacking) = lacking(caller, profile.sample.is_empty())?.filter(|_| !profile.string_table.is_empty()) {
        profile.comment.push(profile.string_table.len() as i64);
        profile.string_table.push(format!("incomplete: {lacking}"));
    }
    Ok(profile)
}

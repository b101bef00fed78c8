//! Marks a partial answer in its body, for clients that show no headers, such as Grafana. Totals do not change.
//!
//! The RPC layer refuses a partial answer to such a client, unless the report of the request notes a mark.

use flamestore_analysis::Caller;
use flamestore_flamegraph::{Diff, Flamegraph};
use flamestore_model::labels::names::PROFILE_TYPE;
use flamestore_model::{Fault, FaultId, INCOMPLETE_LABEL, Missing};
use flamestore_proto::types::v1::{LabelPair, Series};

use crate::remark;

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

/// Returns the text that the caller of this function must show in its body.
pub(crate) fn mark(caller: &Caller, is_empty: bool) -> Result<Option<String>, Fault> {
    let lacking = lacking(caller, is_empty)?;
    caller.report.note_marked();
    Ok(lacking.map(|lacking| format!("incomplete: {lacking}")))
}

/// Returns the mark of a file. Only clients that read the headers get a partial one, but the file outlives them.
pub(crate) fn mark_of_file(caller: &Caller) -> Option<String> {
    let missing = caller.report.completeness();
    missing.lacks_data().then(|| format!("incomplete: lacks {missing}"))
}

/// Lets an answer pass that has no measured value. Grafana needs such answers before it asks for those with marks.
pub(crate) fn allow_unmarked(caller: &Caller, is_empty: bool) -> Result<(), Fault> {
    mark(caller, is_empty).map(drop)
}

pub(crate) fn graph(caller: &Caller, mut graph: Flamegraph) -> Result<Flamegraph, Fault> {
    if let Some(mark) = mark(caller, graph.total == 0)? {
        remark::add(&mut graph.names, &mut graph.levels, &mark);
    }
    Ok(graph)
}

pub(crate) fn diff(caller: &Caller, mut diff: Diff) -> Result<Diff, Fault> {
    if let Some(mark) = mark(caller, diff.total == 0)? {
        remark::add(&mut diff.names, &mut diff.levels, &mark);
    }
    Ok(diff)
}

/// Adds a label to each series. An empty list gets a series that has only this label.
pub(crate) fn series<S: Default>(
    caller: &Caller,
    mut series: Vec<S>,
    labels_of: fn(&mut S) -> &mut Vec<LabelPair>,
) -> Result<Vec<S>, Fault> {
    if let Some(lacking) = lacking(caller, series.is_empty())? {
        caller.report.note_marked();
        if series.is_empty() {
            series.push(S::default());
        }
        for labels in series.iter_mut().map(labels_of) {
            let at = labels.partition_point(|label| label.name.as_str() < INCOMPLETE_LABEL);
            labels.insert(at, LabelPair { name: INCOMPLETE_LABEL.into(), value: lacking.clone() });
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

/// Adds the mark as the last value if the client shows the list to a person. A script would take it for a value.
pub(crate) fn label_values(
    caller: &Caller,
    label: &str,
    mut values: Vec<String>,
    is_shown: bool,
) -> Result<Vec<String>, Fault> {
    // Clients parse each type, so that list has no room for a mark.
    if label == PROFILE_TYPE {
        allow_unmarked(caller, values.is_empty())?;
    } else if is_shown {
        values.extend(mark(caller, values.is_empty())?);
    }
    Ok(values)
}

/// Adds the label of partial series as the last name.
pub(crate) fn label_names(caller: &Caller, mut names: Vec<String>) -> Result<Vec<String>, Fault> {
    if mark(caller, names.is_empty())?.is_some() {
        names.push(INCOMPLETE_LABEL.to_owned());
    }
    Ok(names)
}

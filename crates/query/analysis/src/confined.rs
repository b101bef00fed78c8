//! Reads a function by endpoint, by instance and by other labels, to find where its growth is.

use std::collections::BTreeSet;

use flamestore_compare::{Side, Sides};
use flamestore_contract::Query;
use flamestore_flamegraph::quantity::{Quantities, QuantityOptions};
use flamestore_model::labels::names::SPAN_NAME;
use flamestore_model::{Fault, FrameFilter, Kind, TimeRange, TreeQuery};
use flamestore_plan::{Session, finished};
use flamestore_report::regressions::ConfiningLabel;
use flamestore_verdict::confined::values::{Candidates, ConfiningValues};
use flamestore_verdict::confined::{LabelSums, instances};

use crate::quantities::{quantity_query, without_end};
use crate::select::CheckedSelect;

/// A function that has grown between two selections.
pub(crate) struct Grown<'a> {
    pub(crate) function: &'a str,
    pub(crate) wanted: Sides<&'a CheckedSelect>,
    pub(crate) ranges: Sides<TimeRange>,
    /// The part of its later value that it would have without the growth.
    pub(crate) old_part: f64,
    pub(crate) has_endpoints: bool,
    /// The labels beside the endpoint and the instance that may confine it.
    pub(crate) other_labels: &'a [String],
    /// `None` if no instances are to be named.
    pub(crate) instance_label: Option<&'a str>,
    /// The quantities of each side by that label, if they were read already.
    pub(crate) instances: Sides<Option<&'a Quantities>>,
}

#[derive(Default)]
pub(crate) struct Confined {
    pub(crate) endpoint: Option<String>,
    pub(crate) instances: Vec<String>,
    pub(crate) label: Option<ConfiningLabel>,
}

impl Grown<'_> {
    fn service(&self, side: Side) -> TreeQuery {
        self.wanted[side].over(without_end(self.ranges[side]))
    }
}

/// Reads the function on each side, and the service if a label value may have the growth. Leaves out what a limit forbids.
pub(crate) async fn confine(session: &Session, grown: &Grown<'_>) -> Result<Confined, Fault> {
    if !grown.has_endpoints && grown.instance_label.is_none() && grown.other_labels.is_empty() {
        return Ok(Confined::default());
    }
    unless_refused("labels of a function", Box::pin(read_confined(session, grown)).await)
}

async fn read_confined(session: &Session, grown: &Grown<'_>) -> Result<Confined, Fault> {
    let (before, after, instances_before, instances_after) = futures::try_join!(
        sums_of_function(session, grown, Side::Left),
        sums_of_function(session, grown, Side::Right),
        unread_instances(session, grown, Side::Left),
        unread_instances(session, grown, Side::Right),
    )?;
    let function = Sides { before, after };
    let mut instances = Vec::new();
    if let Some(before) = grown.instances.before.or(instances_before.as_ref())
        && let Some(after) = grown.instances.after.or(instances_after.as_ref())
    {
        let label = grown.instance_label.unwrap_or_default();
        instances = instances::with_growth(&function, Sides { before, after }, label, grown.old_part);
    }
    // The labels of a few instances, such as their node, would only repeat their names.
    let labels = if instances.is_empty() { grown.other_labels } else { &[] };
    let values = values_with_growth(session, grown, &function, labels).await;
    let ConfiningValues { endpoint, label } = unless_refused("labels of a service", values)?;
    Ok(Confined { endpoint, instances, label })
}

async fn sums_of_function(session: &Session, grown: &Grown<'_>, side: Side) -> Result<LabelSums, Fault> {
    let query = containing(grown.service(side), grown.function)?;
    let others = grown.other_labels.iter().map(String::as_str);
    sums_by(session, query, others.chain([SPAN_NAME]).chain(grown.instance_label)).await
}

pub(crate) async fn sums_by(
    session: &Session,
    query: TreeQuery,
    labels: impl Iterator<Item = &str>,
) -> Result<LabelSums, Fault> {
    let group_by = Vec::from_iter(BTreeSet::from_iter(labels.map(str::to_owned)));
    let query = Query::Points(TreeQuery { group_by: Some(group_by), joins_points: true, ..query });
    let sums = session.fold(query, LabelSums::default(), |sums, part| {
        for series in part.points()?.value {
            sums.add(series.labels, series.points.iter().map(|point| point.total as f64).sum());
        }
        Ok(())
    });
    sums.await
}

async fn values_with_growth(
    session: &Session,
    grown: &Grown<'_>,
    function: &Sides<LabelSums>,
    labels: &[String],
) -> Result<ConfiningValues, Fault> {
    let Some(candidates) = Candidates::of(function, labels, grown.old_part) else {
        return Ok(ConfiningValues::default());
    };
    let service = |side: Side| sums_by(session, grown.service(side), candidates.labels());
    let (before, after) = futures::try_join!(service(Side::Left), service(Side::Right))?;
    Ok(candidates.judge(&Sides { before, after }))
}

async fn unread_instances(session: &Session, grown: &Grown<'_>, side: Side) -> Result<Option<Quantities>, Fault> {
    let (Some(label), None) = (grown.instance_label, grown.instances[side]) else { return Ok(None) };
    let range = grown.ranges[side];
    let options = QuantityOptions { group_by: vec![label.to_owned()], ..QuantityOptions::default() };
    let query = quantity_query(grown.wanted[side], range, Some(range), options);
    finished(session.read(Query::Quantities(query)).await?).await.map(Some)
}

/// A verdict stands without a detail whose read exceeds a limit. Other faults may be temporary, so they fail the request.
pub(crate) fn unless_refused<T: Default>(detail: &str, result: Result<T, Fault>) -> Result<T, Fault> {
    result.or_else(|fault| {
        if fault.kind != Kind::Invalid {
            return Err(fault);
        }
        tracing::warn!(%fault, "cannot read the {detail} for a verdict");
        Ok(T::default())
    })
}

/// Restricts a query to the stacks that contain a function.
pub(crate) fn containing(mut query: TreeQuery, function: &str) -> Result<TreeQuery, Fault> {
    let mut patterns = query.stacks.frames.patterns().clone();
    patterns.include.push(function.to_owned());
    query.stacks.frames = FrameFilter::new(patterns)?;
    Ok(query)
}

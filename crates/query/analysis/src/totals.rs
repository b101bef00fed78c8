//! Exact totals of groups of series in consecutive windows, for recording rules.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_contract::Query;
use flamestore_model::{Fault, SeriesPoints, TreeQuery};
use flamestore_plan::Session;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct TotalsRequest {
    pub profiles: TreeQuery,
    /// The name of each label that tells groups apart, and the value of series that lack it.
    pub group_by: Vec<(String, String)>,
    /// The last time of each window, ascending.
    pub ends_nanos: Vec<i64>,
    /// Maximum number of groups in a window. 0 means unlimited.
    pub max_groups: u64,
}

/// The values of the labels of a group.
pub type GroupValues = Arc<[String]>;
/// `None` if the window has too many groups.
pub type WindowTotals = Option<BTreeMap<GroupValues, i128>>;

pub(crate) async fn answer_totals(session: &Session, request: TotalsRequest) -> Result<Vec<WindowTotals>, Fault> {
    let group_by = Some(request.group_by.iter().map(|(name, _)| name.clone()).collect());
    let query = Query::Points(TreeQuery { group_by, ..request.profiles.clone() });
    let windows = vec![Some(BTreeMap::new()); request.ends_nanos.len()];
    let added = session.fold(query, (request, windows), |(request, windows), part| {
        part.points()?.value.iter().for_each(|series| request.add(windows, series));
        Ok(())
    });
    Ok(added.await?.1)
}

impl TotalsRequest {
    fn add(&self, windows: &mut [WindowTotals], series: &SeriesPoints) {
        let value = |(name, absent): &(String, String)| series.labels.get(name).unwrap_or(absent).to_owned();
        let group: GroupValues = self.group_by.iter().map(value).collect();
        for point in &series.points {
            let index = self.ends_nanos.partition_point(|end_nanos| *end_nanos < point.time_nanos);
            let Some(window) = windows.get_mut(index) else { continue };
            let Some(groups) = window else { continue };
            *groups.entry(group.clone()).or_default() += i128::from(point.total);
            if self.max_groups > 0 && groups.len() as u64 > self.max_groups {
                *window = None;
            }
        }
    }
}

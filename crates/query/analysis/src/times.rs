//! The exact times of the profiles of each series, so that an import adds none twice.

use std::collections::BTreeMap;

use flamestore_contract::Query;
use flamestore_model::{Fault, ProfileId, TreeQuery};
use flamestore_plan::Session;
use serde::Serialize;

/// A response has about 20 bytes for each.
const MAX_TIMES: usize = 4 << 20;

/// A series can occur several times.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SeriesTimes {
    pub labels: BTreeMap<String, String>,
    pub live_nanos: Vec<i64>,
    pub imported_nanos: Vec<i64>,
}

pub async fn read_times(
    session: &Session,
    profiles: TreeQuery,
    is_imported: fn(ProfileId) -> bool,
) -> Result<Vec<SeriesTimes>, Fault> {
    let query = Query::Points(TreeQuery { uncached: true, ..profiles });
    let found = session.fold(query, (Vec::new(), 0, is_imported), |(all, count, is_imported), part| {
        for series in part.points()?.value {
            *count += series.points.len();
            let labels = series.labels.iter().map(|label| (label.name.to_string(), label.value.to_string())).collect();
            let times = |imported| {
                let points = series.points.iter().filter(|point| is_imported(point.profile_id) == imported);
                points.map(|point| point.time_nanos).collect()
            };
            all.push(SeriesTimes { labels, live_nanos: times(false), imported_nanos: times(true) });
        }
        match *count {
            ..=MAX_TIMES => Ok(()),
            _ => Err(Fault::invalid(format!("more than {MAX_TIMES} profiles match: use a shorter range"))),
        }
    });
    Ok(found.await?.0)
}

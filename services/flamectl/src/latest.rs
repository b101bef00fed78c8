//! Asks the server for the latest value of a gauge.

use std::collections::HashMap;

use flamestore_proto::querier::v1::{QuantitySeries, SelectQuantitiesRequest, SelectQuantitiesResponse};

use crate::client::Client;
use crate::failure::Failure;
use crate::merged::{self, Selection};

/// Values are in the sample unit.
pub(crate) struct Latest {
    pub(crate) total: f64,
    /// By the value of the label.
    pub(crate) groups: HashMap<String, f64>,
}

impl Latest {
    /// Returns `None` for a rate, for a file, and if the server cannot tell.
    pub(crate) fn fetch(client: &Client, selection: &Selection, label: Option<&str>) -> Result<Option<Self>, Failure> {
        if !selection.profile_type.is_gauge() || selection.file.is_some() {
            return Ok(None);
        }
        let group_by = Vec::from_iter(label.map(str::to_owned));
        let request = SelectQuantitiesRequest { group_by, latest: true, ..selection.quantities_request() };
        Ok(merged::quantities(client, &request)?.and_then(Latest::of))
    }

    fn of(answer: SelectQuantitiesResponse) -> Option<Self> {
        let of_group = |group: QuantitySeries| {
            let name = group.labels.first().map(|label| label.value.clone()).unwrap_or_default();
            Some((name, group.latest?))
        };
        Some(Latest { total: answer.total?.latest?, groups: answer.groups.into_iter().filter_map(of_group).collect() })
    }
}

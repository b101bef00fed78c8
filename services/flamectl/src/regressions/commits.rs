//! Asks the server for the links to the commits of deploys.

use std::collections::{HashMap, HashSet};

use flamestore_report::regressions::{Regression, RegressionKind};
use form_urlencoded::Serializer;
use serde_json::Value;

use crate::client::Client;

/// Each deploy takes a request.
const MAX_DEPLOYS: usize = 20;

/// Returns a URL for the first regression of each deploy, by its id. A link only adds to a row, so a failure leaves it out.
pub(super) fn urls<'a>(client: &Client, regressions: &'a [Regression]) -> HashMap<&'a str, String> {
    let mut seen = HashSet::new();
    let deploys = regressions.iter().filter(|one| one.kind == RegressionKind::Deploy && seen.insert(&one.group));
    deploys.take(MAX_DEPLOYS).filter_map(|one| Some((one.id.as_str(), url(client, one)?))).collect()
}

fn url(client: &Client, regression: &Regression) -> Option<String> {
    let mut query = Serializer::new(String::new());
    for (side, window) in [("left", &regression.baseline), ("right", &regression.comparison)] {
        query
            .append_pair(&format!("{side}Query"), &window.query)
            .append_pair(&format!("{side}From"), &window.from_ms.to_string())
            .append_pair(&format!("{side}Until"), &window.until_ms.to_string());
    }
    let response: Value =
        serde_json::from_str(&client.get(&format!("/api/v1/commits?{}", query.finish())).ok()?).ok()?;
    Some(response["commits"]["url"].as_str()?.to_owned())
}

//! Links findings and advice to the UI.

use flamestore_detect::BASELINE_MS;
use flamestore_report::advice::Advice;
use flamestore_report::regressions::{Deployment, Regression};

/// Returns the address of a regression's page in the UI. It is a path if `external_url` is empty.
pub(crate) fn link(external_url: &str, regression: &Regression, extra: &[(&str, String)]) -> String {
    // A request for all stored data starts in 1970. The page needs no more than a baseline before the regression.
    let earliest_ms = regression.since_ms.saturating_sub(BASELINE_MS);
    let extra = extra.iter().map(|(name, value)| match (*name, value.parse::<i64>()) {
        ("from", Ok(from_ms)) => (name, from_ms.max(earliest_ms).to_string()),
        _ => (name, value.clone()),
    });
    let Deployment { labels: groups, selector, .. } = &regression.deployment;
    let query = form_urlencoded::Serializer::new(String::new())
        .append_pair("service", &regression.service)
        .append_pair("type", &regression.profile_type)
        .append_pair("function", &regression.function)
        .append_pair("since", &regression.since_ms.to_string())
        .extend_pairs(regression.file.iter().map(|file| ("file", file)))
        .extend_pairs(regression.version.iter().map(|version| ("version", version)))
        .extend_pairs(regression.workload.iter().map(|workload| ("workload", workload)))
        .extend_pairs(groups.iter().filter(|_| selector.is_some()).map(|(name, value)| (format!("in.{name}"), value)))
        .extend_pairs(regression.is_notice.then_some(("notice", "1")))
        .extend_pairs(extra)
        .finish();
    format!("{external_url}/regression?{query}")
}

/// Returns the address of the stacks of some advice in the UI.
pub(crate) fn link_to_stacks(external_url: &str, advice: &Advice, extra: &[(&str, String)]) -> String {
    let query = form_urlencoded::Serializer::new(String::new())
        .append_pair("query", &advice.query)
        .extend_pairs(extra)
        .extend_pairs(advice.kept_frames().map(|function| ("keep", function)))
        .finish();
    format!("{external_url}/explore?{query}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn slower() -> Regression {
        let version = Some("1.8.2".into());
        Regression { service: "checkout".into(), version, since_ms: 1_795_010_700_000, ..Regression::default() }
    }

    #[test]
    fn a_link_starts_at_most_a_baseline_before_its_regression() {
        let since_ms = slower().since_ms;
        for (asked_ms, linked_ms) in [(1, since_ms - BASELINE_MS), (since_ms - 60_000, since_ms - 60_000)] {
            let link = link("", &slower(), &[("from", asked_ms.to_string()), ("tenant", "7".into())]);
            assert!(link.ends_with(&format!("&from={linked_ms}&tenant=7")), "{link}");
        }
    }

    #[test]
    fn names_are_escaped_in_links() {
        let regression = Regression { function: "a&b #c".into(), profile_type: "t".into(), ..slower() };
        assert_eq!(
            link("https://example.org/p", &regression, &[("tenant", "x".into())]),
            "https://example.org/p/regression?service=checkout&type=t&function=a%26b+%23c&since=1795010700000\
             &version=1.8.2&tenant=x"
        );
    }
}

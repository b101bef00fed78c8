//! Chooses the labels that divide a service into groups, such as its zone and its version.

use std::collections::BTreeSet;

use flamestore_contract::SharedLabels;
use flamestore_flamegraph::summary::may_divide;

/// Maximum number of groups of a section.
const MAX_GROUPS: usize = 16;

/// Returns the labels of some instances that can tell their group.
pub(super) fn group_key(labels: &SharedLabels) -> SharedLabels {
    labels.without_lists(may_divide)
}

/// Takes the labels with the fewest values first, as long as the groups are not too many. A label must have one value in
/// each key, so that no instance is in two groups.
pub(super) fn dividing_labels(keys: &[&SharedLabels]) -> Vec<String> {
    let names: BTreeSet<&str> = keys.iter().flat_map(|key| key.names()).collect();
    let count_groups = |names: &[&str]| {
        let values = |key: &&SharedLabels| names.iter().map(|name| key.value(name).map(str::to_owned)).collect();
        keys.iter().map(values).collect::<Option<BTreeSet<Vec<String>>>>().map(|groups| groups.len())
    };
    let counted = names.into_iter().filter_map(|name| Some((count_groups(&[name])?, name)));
    let mut chosen = Vec::new();
    for (_, name) in counted.filter(|(values, _)| *values > 1).collect::<BTreeSet<_>>() {
        chosen.push(name);
        if count_groups(&chosen) > Some(MAX_GROUPS) {
            chosen.pop();
        }
    }
    chosen.into_iter().map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use flamestore_model::Labels;

    use super::*;

    fn instance(number: u32) -> SharedLabels {
        let series = |endpoint: u32| {
            let values =
                [("team", 0), ("version", number % 2), ("zone", number % 3), ("rack", number % 5), ("pod", number)];
            let pairs = values.into_iter().chain([("endpoint", endpoint)]);
            SharedLabels::of(&Labels::from_pairs(pairs.map(|(name, value)| (name, value.to_string()))))
        };
        group_key(&series(0).join(series(1)))
    }

    fn labels_of(instances: u32) -> Vec<String> {
        let keys: Vec<SharedLabels> = (0..instances).map(instance).collect();
        dividing_labels(&Vec::from_iter(&keys))
    }

    #[test]
    fn labels_with_few_values_come_first() {
        assert_eq!(labels_of(1), [""; 0]);
        assert_eq!(labels_of(16), ["version", "zone", "rack"]);
        assert_eq!(labels_of(17), ["version", "zone"]);
    }
}

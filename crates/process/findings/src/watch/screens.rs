//! The state that the evaluation keeps of each subject between its rounds, and the number of subjects that fit into memory.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_analysis::regressions::ScreenState;

use super::subject_key::{SubjectId, SubjectKey, Subjects};

/// The memory of the largest kind of screen, which remembers the shares of functions.
const SCREEN_BYTES: usize = 2 << 10;
/// All screens may use one part in this many of the memory budget.
const MEMORY_SHARE: usize = 4;
/// Every process has room for this many screens beside its budget.
const MIN_SCREENS: usize = 12_000;

/// Returns the number of screens that a tenant may have. A quarter of the room stays free for the next tenant.
pub(super) fn max_screens(budget_bytes: usize, of_other_tenants: usize) -> usize {
    let of_process = (budget_bytes / MEMORY_SHARE / SCREEN_BYTES).max(MIN_SCREENS);
    of_process.saturating_sub(of_other_tenants) / 4 * 3
}

/// Returns what the screens of all tenants take from the memory budget.
pub(super) fn budgeted_bytes(screens: usize) -> usize {
    screens.saturating_sub(MIN_SCREENS) * SCREEN_BYTES
}

/// The screens of a tenant. They are only in memory: a new owner analyses each service's history once instead.
///
/// They keep no names, because each round lists the subjects anyway. The boxes keep the free slots of the map small.
#[derive(Default)]
pub(super) struct Screens(BTreeMap<SubjectId, Box<Screened>>);

#[derive(Default)]
pub(super) struct Screened {
    pub state: ScreenState,
    pub due: Option<Due>,
    pub added_ms: i64,
    pub analysed_ms: i64,
    /// The time from which the service has a baseline. `None` if it has one, but was not analysed yet.
    pub judged_from_ms: Option<i64>,
}

/// The reason for a full analysis, the most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Due {
    Suspect,
    /// The service has a history from before its screen, or a finding that rechecks cannot decide.
    CatchUp,
    /// The last analysis failed or had partial data.
    Retry,
}

impl Due {
    pub(super) fn label(self) -> &'static str {
        match self {
            Due::Suspect => "suspect",
            Due::CatchUp => "catch_up",
            Due::Retry => "retry",
        }
    }
}

impl Screens {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn contains(&self, key: &SubjectKey) -> bool {
        self.0.contains_key(&key.id())
    }

    pub(super) fn get(&self, key: &SubjectKey) -> Option<&Screened> {
        self.0.get(&key.id()).map(Box::as_ref)
    }

    pub(super) fn get_mut(&mut self, key: &SubjectKey) -> Option<&mut Screened> {
        self.0.get_mut(&key.id()).map(Box::as_mut)
    }

    pub(super) fn insert(&mut self, key: &SubjectKey, screened: Screened) {
        self.0.insert(key.id(), Box::new(screened));
    }

    pub(super) fn remove(&mut self, key: &SubjectKey) {
        self.0.remove(&key.id());
    }

    pub(super) fn keep_only(&mut self, subjects: &Subjects) {
        let ids: BTreeSet<SubjectId> = subjects.keys().map(SubjectKey::id).collect();
        self.0.retain(|id, _| ids.contains(id));
    }
}

#[cfg(test)]
mod tests {
    use flamestore_analysis::regressions::{DeploymentKey, Subject};
    use flamestore_model::ProfileType;
    use serde_json::{Value, json};
    use tikv_jemalloc_ctl::thread;

    use super::*;
    use crate::watch::subject_key::by_key;

    #[global_allocator]
    static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

    const SERVICES: usize = 300;
    /// The budget of a process with a memory limit of 1 GiB.
    const BUDGET_BYTES: usize = (768 - 44) << 20;

    /// Returns the profile types that are examined of a Go service, each with its state during a rollout. CPU time is first.
    fn go_types() -> Vec<(&'static str, Value)> {
        let functions = json!(Vec::from_iter((0..128).map(|hash| [hash, 300, 20, 1])));
        let version = |n: u8| json!({"version": format!("{n:040}"), "firstMs": 1, "previous": null, "looks": 2});
        let shares = json!({"versions": [version(1), version(2)], "functions": functions});
        let waits = json!({"waits": {"untilMs": 1, "functions": functions, "total": 1, "hasRisen": false}});
        vec![
            ("process_cpu:cpu:nanoseconds:cpu:nanoseconds", shares.clone()),
            ("memory:alloc_space:bytes:space:bytes", shares),
            ("block:delay:nanoseconds:contentions:count", waits),
            ("mutex:delay:nanoseconds:contentions:count", json!({"waiting": 1})),
            ("memory:inuse_space:bytes:space:bytes", json!({"level": 1})),
            ("goroutines:goroutine:count:goroutine:count", json!({"level": 1})),
        ]
    }

    fn subjects(types: &[(&str, Value)]) -> Subjects {
        let mut all = Vec::new();
        for number in 0..SERVICES {
            let service = format!("namespace-{number:05}/service-{number:05}");
            let labels = [("environment", "production"), ("cluster", "eu-west-1"), ("namespace", &service[..15])];
            let deployment = DeploymentKey::from(labels.map(|(group, value)| (group.to_owned(), value.to_owned())));
            for (id, _) in types {
                let whole = Subject::new(&service, ProfileType::parse(id).unwrap());
                all.push(Subject { deployment: deployment.clone(), ..whole });
            }
        }
        by_key(all)
    }

    /// Decodes each state, as from the response of a querier.
    fn screens(types: &[(&str, Value)]) -> Screens {
        let mut screens = Screens::default();
        for key in subjects(types).keys() {
            let (_, screen) = types.iter().find(|(id, _)| *id == key.profile_type).unwrap();
            let state = serde_json::from_str(&format!(r#"{{"screen":{screen},"version_label":"version"}}"#)).unwrap();
            screens.insert(key, Screened { state, ..Screened::default() });
        }
        assert_eq!(screens.len(), SERVICES * types.len());
        screens
    }

    fn bytes_of_a_service<T>(create: impl FnOnce() -> T) -> usize {
        let in_use =
            || thread::allocatedp::read().unwrap().get().wrapping_sub(thread::deallocatedp::read().unwrap().get());
        let before = in_use();
        let _created = create();
        in_use().wrapping_sub(before) as usize / SERVICES
    }

    #[test]
    fn a_state_has_the_form_that_version_0_7_exchanges() {
        for (id, screen) in go_types() {
            let state: ScreenState = serde_json::from_value(json!({"screen": screen})).unwrap();
            let encoded = serde_json::to_value(state).unwrap();
            for (field, value) in screen.as_object().unwrap() {
                assert_eq!(&encoded["screen"][field], value, "{id}: {field}");
            }
        }
    }

    #[test]
    fn the_largest_kind_of_screen_fits_its_bytes() {
        let types = go_types();
        let bytes = bytes_of_a_service(|| screens(&types[..1]));
        assert!((SCREEN_BYTES / 2..=SCREEN_BYTES).contains(&bytes), "{bytes}");
    }

    #[test]
    fn ten_thousand_go_services_are_watched_with_one_gib() {
        let types = go_types();
        assert!(max_screens(BUDGET_BYTES, 0) >= 10_000 * types.len());
        let kept = bytes_of_a_service(|| screens(&types));
        let during_a_round = bytes_of_a_service(|| subjects(&types));
        println!("bytes of a Go service: {kept} between rounds, and {during_a_round} more during a round");
        assert!(kept < 6500, "{kept}");
        assert!(10_000 * (kept + during_a_round) < BUDGET_BYTES / MEMORY_SHARE, "{kept} + {during_a_round}");
    }
}

//! Tells what differs between the two sides of a finding, as far as the profiles show it.
//!
//! | change | source | example |
//! |---|---|---|
//! | a library | the [`paths`] of the code that the place of the finding calls | `go-yaml 1.9.2 → 1.9.5` |
//! | the runtime | its label, or else the paths | `go 1.22.1 → 1.23.0` |
//! | a label | one value in all series of each side | `label cache on → off` |
//! | the revision | such a label with a known name | `revision 4be1 → 90ac` |
//!
//! A framework that only calls the place is left out, and so are the labels that each new process has.

mod paths;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use flamestore_compare::Sides;
use flamestore_detect::{Finding, HistoryScope};
use flamestore_flamegraph::CodePath;
use flamestore_model::labels::names::{SERVICE_NAME, SPAN_NAME};
use flamestore_model::senders::{PROCESS_LABELS, THREAD_LABELS};
use flamestore_model::time::HOUR_MS;
use flamestore_model::{LabelSet, value_of};
use flamestore_report::regressions::{ObservedChange, ObservedChangeKind};

use paths::Package;

/// Maximum number of listed changes of one kind.
const MAX_OF_KIND: usize = 3;
/// A change with a longer name or value is left out. Stored findings must stay small.
const MAX_TEXT_BYTES: usize = 128;

/// The labels of a revision, the most specific first. Here and below, `_` also stands for `.`.
const REVISION_LABELS: [&str; 5] = ["service_git_ref", "vcs_ref_head_revision", "git_sha", "git_commit", "commit"];
const RUNTIME_LABELS: [&str; 2] = ["process_runtime_version", "runtime_version"];
const RUNTIME_NAME_LABELS: [&str; 2] = ["process.runtime.name", "process_runtime_name"];
/// A label that ends with one of these, or with one and `_name`, differs between any two processes or rollouts.
const ENDINGS_OF_PROCESS: &str =
    "address host hostname id instance ip node pid pod port ppid replicaset revision_hash template_hash time uid";

/// Returns the profiles before and after the cause of a finding. Both sides of a leak are in one process, so its
/// baseline is the end of the previous version.
pub fn sides_of(found: &Finding) -> Option<Sides<HistoryScope>> {
    if found.leak().is_none() {
        return Some(found.scopes.clone());
    }
    let version = Some(found.previous_version.clone()?);
    let before = HistoryScope { from_ms: found.since_ms - HOUR_MS, until_ms: found.since_ms, version, instance: None };
    Some(Sides { before, after: found.scopes.after.clone() })
}

/// Returns the labels that differ between the series of a whole history. Only these can have changed.
pub fn varying_labels(series: &[LabelSet]) -> Vec<String> {
    let names = BTreeSet::from_iter(series.iter().flatten().map(|label| &*label.name));
    let varying = names.into_iter().filter(|name| only_value(series, name).is_none());
    varying.map(str::to_owned).collect()
}

/// Returns those of the [`varying_labels`] whose change a finding would list, and the labels that help to name them. It is
/// empty if no label needs to be read.
pub fn labels_to_read(varying: &[String], versions: &[String]) -> Vec<String> {
    let mut names = Vec::from_iter(varying.iter().filter(|name| kind_of_label(name, versions).is_some()).cloned());
    if !names.is_empty() {
        // The name of the service keeps a series that has none of the other labels.
        names.extend(RUNTIME_NAME_LABELS.into_iter().chain([SERVICE_NAME]).map(str::to_owned));
        names.sort();
        names.dedup();
    }
    names
}

/// Returns the changes of the labels. Those in `versions` would only repeat the version of the finding.
pub fn of_labels(series: Sides<&[LabelSet]>, versions: &[String]) -> Vec<ObservedChange> {
    let names = BTreeSet::from_iter(series.before.iter().chain(series.after).flatten().map(|label| &*label.name));
    let mut changes = Vec::new();
    for name in names {
        let (Some(before), Some(after)) = (only_value(series.before, name), only_value(series.after, name)) else {
            continue;
        };
        let Some(kind) = kind_of_label(name, versions) else { continue };
        // A new label tells no earlier revision or runtime.
        if before == after || (kind != ObservedChangeKind::Label && (before.is_empty() || after.is_empty())) {
            continue;
        }
        let change = ObservedChange { kind, name: name.to_owned(), before: before.to_owned(), after: after.to_owned() };
        changes.push(if kind == ObservedChangeKind::Runtime {
            with_runtime_name(change, series.after)
        } else {
            change
        });
    }
    changes.sort_by_key(|change| REVISION_LABELS.iter().position(|known| *known == change.name.replace('.', "_")));
    changes
}

/// Returns the value that all series have. It is empty if they all lack the label.
fn only_value<'a>(series: &'a [LabelSet], name: &str) -> Option<&'a str> {
    let mut values = series.iter().map(|set| value_of(set, name).unwrap_or_default());
    let first = values.next()?;
    values.all(|value| value == first).then_some(first)
}

/// Returns `None` for a label whose change tells nothing.
fn kind_of_label(name: &str, versions: &[String]) -> Option<ObservedChangeKind> {
    let plain = name.replace('.', "_");
    if REVISION_LABELS.contains(&plain.as_str()) {
        return Some(ObservedChangeKind::Revision);
    }
    if RUNTIME_LABELS.contains(&plain.as_str()) {
        return Some(ObservedChangeKind::Runtime);
    }
    let words = format!("_{}", plain.trim_end_matches("_name"));
    let is_of_process = PROCESS_LABELS.contains(&name)
        || THREAD_LABELS.contains(&name)
        || ENDINGS_OF_PROCESS.split(' ').any(|ending| words.ends_with(&format!("_{ending}")));
    let is_repetition = plain == "process_runtime_description" || versions.iter().any(|label| label == name);
    let is_left_out = is_of_process || is_repetition || name.starts_with("__") || name == SPAN_NAME;
    (!is_left_out).then_some(ObservedChangeKind::Label)
}

/// Turns `go1.22.1` into the runtime `go` with the version `1.22.1`.
fn with_runtime_name(change: ObservedChange, series: &[LabelSet]) -> ObservedChange {
    let mut names = RUNTIME_NAME_LABELS.iter().filter_map(|label| only_value(series, label));
    let name = names.find(|name| !name.is_empty()).unwrap_or("runtime");
    let [before, after] = [&change.before, &change.after].map(|it| it.strip_prefix(name).unwrap_or(it).to_owned());
    ObservedChange { kind: change.kind, name: name.to_owned(), before, after }
}

/// The versions of the packages in some stacks.
#[derive(Debug, Default)]
pub struct Packages(BTreeMap<Package, PackageUse>);

#[derive(Debug, Default)]
struct PackageUse {
    versions: BTreeSet<String>,
    /// The value of its most expensive path.
    cost: i64,
}

impl Packages {
    /// Keeps the runtimes, and the libraries that are called.
    pub fn of(paths: &[CodePath]) -> Packages {
        let mut all: BTreeMap<Package, PackageUse> = BTreeMap::new();
        for path in paths {
            let library = if path.is_called { paths::library(&path.path) } else { None };
            for (package, version) in library.into_iter().chain(paths::runtime(&path.path)) {
                let known = all.entry(package).or_default();
                known.versions.insert(version);
                known.cost = known.cost.max(path.total);
            }
        }
        Packages(all)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the packages that have none of their earlier versions, the most expensive first.
    pub fn changes_since(&self, earlier: &Packages) -> Vec<ObservedChange> {
        let mut all = Vec::from_iter(&self.0);
        all.sort_by_key(|(_, later)| Reverse(later.cost));
        let mut changes = Vec::new();
        for (package, later) in all {
            let Some(former) = earlier.0.get(package) else { continue };
            if former.versions.is_disjoint(&later.versions) {
                let [before, after] =
                    [former, later].map(|it| Vec::from_iter(it.versions.iter().cloned()).join(" and "));
                changes.push(ObservedChange {
                    kind: package.kind,
                    name: package.short_name().to_owned(),
                    before,
                    after,
                });
            }
        }
        changes
    }
}

/// Returns the changes that a finding lists, by their kind. Of one kind, the first ones stay.
pub fn listed(mut all: Vec<ObservedChange>) -> Vec<ObservedChange> {
    all.retain(|one| [&one.name, &one.before, &one.after].iter().all(|text| text.len() <= MAX_TEXT_BYTES));
    all.sort_by_key(|one| one.kind);
    let first_ones = all.chunk_by(|a, b| a.kind == b.kind).flat_map(|alike| {
        let limit = match alike[0].kind {
            ObservedChangeKind::Library | ObservedChangeKind::Label => MAX_OF_KIND,
            ObservedChangeKind::Runtime | ObservedChangeKind::Revision => 1,
        };
        alike.iter().take(limit)
    });
    first_ones.cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::labels::tests::set;

    fn words(changes: Vec<ObservedChange>) -> Vec<String> {
        listed(changes).iter().map(|it| format!("{:?} {} {}>{}", it.kind, it.name, it.before, it.after)).collect()
    }

    #[test]
    fn a_label_has_changed_if_each_side_has_one_value_and_it_names_no_process() {
        let pod = |version, runtime, more: &[(&str, &str)]| {
            let of_rollout = ["version", "commit", "service_git_ref", "k8s.node.name", "pod_template_hash", "pod"];
            let of_runtime = [("process.runtime.name", "go"), ("process.runtime.version", runtime)];
            set(&[&of_rollout.map(|name| (name, version))[..], &of_runtime, more].concat())
        };
        let before = [pod("1", "go1.22.1", &[("zone", "a")]), pod("1", "go1.22.1", &[("zone", "b")])];
        let after = [pod("2", "go1.23.0", &[("zone", "c"), ("cache", "off")])];
        let changes = of_labels(Sides { before: &before[..], after: &after[..] }, &["version".to_owned()]);
        assert_eq!(words(changes), ["Runtime go 1.22.1>1.23.0", "Label cache >off", "Revision service_git_ref 1>2"]);
        assert_eq!(of_labels(Sides { before: &[][..], after: &after[..] }, &[]), []);
    }

    #[test]
    fn labels_are_read_only_if_one_that_tells_something_varies() {
        let to_read = |cache| {
            let old = set(&[("cache", "on"), ("pod", "a"), ("version", "1")]);
            let new = set(&[("cache", cache), ("pod", "b"), ("version", "2")]);
            labels_to_read(&varying_labels(&[old, new]), &["version".to_owned()])
        };
        assert_eq!(to_read("on"), [""; 0]);
        assert_eq!(to_read("off"), ["cache", "process.runtime.name", "process_runtime_name", "service_name"]);
    }

    #[test]
    fn a_library_counts_if_it_is_called_and_has_none_of_its_versions() {
        let packages = |version: &str| {
            let path = |name: &str, version: &str, total, is_called| CodePath {
                path: format!("/go/pkg/mod/github.com/acme/{name}@v{version}/a.go"),
                total,
                is_called,
            };
            Packages::of(&[
                path("router", version, 100, false),
                path("kept", "1.0.0", 90, true),
                path("small", version, 5, true),
                path("yaml", version, 80, true),
            ])
        };
        let changes = packages("1.9.5").changes_since(&packages("1.9.2"));
        assert_eq!(words(changes), ["Library yaml 1.9.2>1.9.5", "Library small 1.9.2>1.9.5"]);
        assert_eq!(packages("1.9.5").changes_since(&Packages::default()), []);
    }
}

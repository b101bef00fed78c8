//! Compares a head with a naive model.

#[path = "../benches/go_like.rs"]
mod go_like;

use std::collections::BTreeMap;

use flamestore_flamegraph::{Tree, TreeMerger};
use flamestore_head::{DatasetHead, max_growth, max_growth_of_shared};
use flamestore_model::{
    Annotation, FrameFilter, FramePatterns, Kind, Labels, Point, ProfileId, ProfileType, Select, Selector, StackFilter,
    StoredSeries, TimeRange, TreeQuery,
};
use flamestore_pprof::profile::{Function, Line, Location, NO_MAPPING, Sample, StrRef};
use flamestore_pprof::{Group, Normalized, Profile};
use go_like::{Rng, Service};
use proptest::prelude::*;

#[global_allocator]
static ALLOC: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// A sample. Frames are function numbers, root first.
#[derive(Debug, Clone)]
struct Row {
    stack: Vec<u8>,
    values: [i64; 2],
    span: u64,
    trace: u128,
}

/// A profile with two sample types. Each group results in two series of the pod `pod + group`.
#[derive(Debug, Clone)]
struct Push {
    time_nanos: i64,
    id: u8,
    pod: u8,
    groups: Vec<Vec<Row>>,
}

fn id(n: u8) -> ProfileId {
    ProfileId([n; 16])
}

fn labels(pod: usize, column: usize) -> Labels {
    let kind = go_like::profile_type(column);
    Labels::from_pairs([("__profile_type__", kind), ("service_name", "checkout".into()), ("pod", format!("p{pod}"))])
}

impl Push {
    fn normalized(&self) -> Normalized {
        let mut p = Profile { duration_nanos: 10, ..Profile::default() };
        p.sample_types = vec![Default::default(); 2];
        for i in 0..=u8::MAX {
            let name = name_of(i);
            let name = {
                let offset = p.text.len() as u32;
                p.text.extend_from_slice(name.as_bytes());
                StrRef { offset, len: name.len() as u32 }
            };
            p.functions.push(Function { name, system_name: name, filename: StrRef::default(), start_line: 0 });
            p.lines.push(Line { function: u32::from(i), line: 1 });
            let at = u32::from(i);
            p.locations.push(Location {
                mapping: NO_MAPPING,
                address: u64::from(i),
                is_folded: false,
                first_line: at,
                end_line: at + 1,
            });
        }
        let mut groups = Vec::new();
        for rows in &self.groups {
            let mut group = Group::default();
            for row in rows {
                group.rows.push(p.samples.len() as u32);
                group.span_ids.push(row.span);
                group.trace_ids.push(row.trace);
                let first_location = p.sample_locations.len() as u32;
                p.sample_locations.extend(row.stack.iter().rev().map(|f| u32::from(*f)));
                let end_location = p.sample_locations.len() as u32;
                p.samples.push(Sample { first_location, end_location, first_label: 0, end_label: 0 });
                p.values.extend(row.values);
            }
            // Normalising omits the column if no sample has an id.
            if group.span_ids.iter().all(|id| *id == 0) {
                group.span_ids.clear();
            }
            if group.trace_ids.iter().all(|id| *id == 0) {
                group.trace_ids.clear();
            }
            groups.push(group);
        }
        Normalized { profile: p, groups, ..Normalized::default() }
    }

    fn stored(&self) -> Vec<StoredSeries> {
        let of = |group: usize, column: usize| StoredSeries {
            labels: labels(self.pod as usize + group, column),
            group: group as u32,
            column: column as u32,
        };
        (0..2).flat_map(|column| (0..self.groups.len()).map(move |group| of(group, column))).collect()
    }

    fn append_to(&self, head: &mut DatasetHead) {
        let appended = head.append(&self.normalized(), self.time_nanos, id(self.id), &self.stored()).unwrap();
        let values = self.groups.iter().flatten().flat_map(|row| row.values);
        assert_eq!(appended.samples, values.filter(|v| *v != 0).count() as u64);
    }
}

fn name_of(function: u8) -> String {
    format!("fn{function}")
}

fn head_of<'a>(pushes: impl IntoIterator<Item = &'a Push>) -> DatasetHead {
    let mut head = DatasetHead::new("checkout");
    pushes.into_iter().for_each(|push| push.append_to(&mut head));
    head
}

type Stacks = BTreeMap<Vec<String>, i64>;

/// Time, id and matching samples of a profile.
type Found = (i64, ProfileId, Vec<(Vec<String>, i64)>);

/// The expected result of a query: the profiles with a matching sample.
fn expected(pushes: &[Push], query: &TreeQuery) -> BTreeMap<Labels, Vec<Found>> {
    let s = &query.select;
    let mut out: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for push in pushes {
        for (g, column) in (0..push.groups.len()).flat_map(|g| [(g, 0), (g, 1)]) {
            let labels = labels(push.pod as usize + g, column);
            let wanted = s.profile_type.as_ref().is_none_or(|t| labels.get("__profile_type__") == Some(&t.to_string()))
                && s.selector.matches(&labels)
                && s.range.contains(push.time_nanos)
                && (s.profile_ids.is_empty() || s.profile_ids.contains(&id(push.id)));
            let samples: Vec<_> = push.groups[g]
                .iter()
                .filter(|row| row.values[column] != 0)
                .filter(|row| s.span_ids.is_empty() || row.span != 0 && s.span_ids.contains(&row.span))
                .filter(|row| s.trace_ids.is_empty() || row.trace != 0 && s.trace_ids.contains(&row.trace))
                .map(|row| (row.stack.iter().map(|f| name_of(*f)).collect::<Vec<_>>(), row.values[column]))
                .filter(|(stack, _)| wants(&query.stacks, stack))
                .collect();
            if wanted && !samples.is_empty() {
                out.entry(labels).or_default().push((push.time_nanos, id(push.id), samples));
            }
        }
    }
    out
}

/// Returns whether a stack, root first, matches a filter. The expressions of the filter must be literal text.
fn wants(filter: &StackFilter, stack: &[String]) -> bool {
    let p = filter.frames.patterns();
    let whole = |wanted: &String| stack.contains(wanted);
    let part = |wanted: &String| stack.iter().any(|name| name.contains(wanted));
    stack.starts_with(&filter.call_site)
        && p.include.iter().all(whole)
        && p.include_regex.iter().all(part)
        && !p.exclude.iter().any(whole)
        && !p.exclude_regex.iter().any(part)
}

fn points(head: &DatasetHead, query: &TreeQuery) -> BTreeMap<Labels, Vec<(i64, ProfileId, i64)>> {
    let of = |p: &Point| (p.time_nanos, p.profile_id, p.total);
    let mut out = BTreeMap::new();
    for series in head.points(query) {
        let mut points: Vec<_> = series.points.iter().map(of).collect();
        points.sort();
        assert!(out.insert(series.labels, points).is_none(), "duplicate series");
    }
    out
}

/// Returns the nonzero totals by stack.
fn sums(head: &DatasetHead, select: &Select) -> Stacks {
    let s = head.symbols();
    let mut out = Stacks::new();
    for (stack, value) in head.sums(select).unwrap_or_default().into_iter().enumerate() {
        let mut node = s.stacks.fn_node[stack];
        let mut names = Vec::new();
        while node != 0 {
            names.push(s.strings.get(s.fn_tree.name[node as usize]).to_string());
            node = s.fn_tree.parent[node as usize];
        }
        names.reverse();
        let sum = out.entry(names).or_default();
        *sum = sum.saturating_add(value);
    }
    out.retain(|_, sum| *sum != 0);
    out
}

fn tree(head: &DatasetHead, query: &TreeQuery) -> Tree {
    let mut merger = TreeMerger::default();
    head.add_tree(query, &mut merger);
    merger.finish()
}

fn series(head: &DatasetHead, select: &Select) -> Vec<Labels> {
    let mut all: Vec<Labels> = head.series(select).into_iter().map(|(labels, _)| labels.to_labels()).collect();
    all.sort();
    all
}

fn all_time() -> TimeRange {
    TimeRange { from_nanos: i64::MIN, to_nanos: i64::MAX }
}

fn everything() -> TreeQuery {
    TreeQuery::whole(Select::everything(all_time()))
}

fn of_type(column: usize) -> Select {
    let profile_type = ProfileType::parse(&go_like::profile_type(column)).ok();
    Select { profile_type, ..Select::everything(all_time()) }
}

fn value() -> impl Strategy<Value = i64> {
    prop_oneof![3 => Just(0), 6 => 1..100i64, 1 => (1i64 << 32)..(1 << 40), 1 => Just(i64::MAX)]
}

prop_compose! {
    fn any_row()(stack in prop::collection::vec(0..4u8, 1..5), a in value(), b in value(), span in 0..4u64, trace in 0..3u128)
        -> Row {
        Row { stack, values: [a, b], span, trace }
    }
}

prop_compose! {
    fn any_push()(
        time_nanos in 0..6i64, id in 0..5u8, pod in 0..3u8, linked in any::<bool>(),
        groups in prop::collection::vec(prop::collection::vec(any_row(), 0..6), 0..3),
    ) -> Push {
        let mut groups = groups;
        if !linked {
            groups.iter_mut().flatten().for_each(|row: &mut Row| (row.span, row.trace) = (0, 0));
        }
        Push { time_nanos, id, pod, groups }
    }
}

prop_compose! {
    fn any_filter()(
        call_site in prop_oneof![2 => Just(vec![]), 1 => prop::collection::vec(0..4u8, 1..3)],
        include in prop_oneof![3 => Just(vec![]), 1 => prop::collection::vec(0..4u8, 1..3)],
        exclude in prop_oneof![3 => Just(vec![]), 1 => prop::collection::vec(0..4u8, 1..3)],
        as_regex: bool,
    ) -> StackFilter {
        let names = |list: Vec<u8>| list.into_iter().map(name_of).collect::<Vec<_>>();
        let mut patterns = FramePatterns { include: names(include), exclude: names(exclude), ..FramePatterns::default() };
        if as_regex {
            std::mem::swap(&mut patterns.include, &mut patterns.include_regex);
            std::mem::swap(&mut patterns.exclude, &mut patterns.exclude_regex);
        }
        StackFilter { call_site: names(call_site), frames: FrameFilter::new(patterns).unwrap() }
    }
}

prop_compose! {
    fn any_query()(
        column in prop::option::of(0..2usize), from_nanos in -1..6i64, len in 0..7i64,
        selector in prop_oneof![Just("{}"), Just(r#"{pod="p1"}"#), Just(r#"{pod=~"p[12]"}"#), Just(r#"{x!=""}"#)],
        ids in prop_oneof![Just(vec![]), prop::collection::vec(0..6u8, 1..3)],
        span_ids in prop_oneof![2 => Just(vec![]), 1 => prop::collection::vec(0..5u64, 1..3)],
        trace_ids in prop_oneof![2 => Just(vec![]), 1 => prop::collection::vec(0..4u128, 1..3)],
        stacks in any_filter(),
    ) -> TreeQuery {
        let select = Select {
            profile_type: column.and_then(|c| ProfileType::parse(&go_like::profile_type(c)).ok()),
            selector: Selector::parse(selector).unwrap(),
            range: TimeRange { from_nanos, to_nanos: from_nanos + len },
            profile_ids: ids.into_iter().map(id).collect(),
            span_ids,
            trace_ids,
            type_parts: Vec::new(),
        };
        TreeQuery { stacks, ..TreeQuery::whole(select) }
    }
}

proptest! {
    #[test]
    fn queries_match_the_naive_model(pushes in prop::collection::vec(any_push(), 0..12), query in any_query()) {
        let head = head_of(&pushes);
        let found = expected(&pushes, &query);

        let total = |samples: &[(Vec<String>, i64)]| samples.iter().fold(0i64, |sum, s| sum.saturating_add(s.1));
        let mut by_hand = BTreeMap::new();
        for (labels, profiles) in &found {
            let mut points: Vec<_> = profiles.iter().map(|(t, id, samples)| (*t, *id, total(samples))).collect();
            points.sort();
            by_hand.insert(labels.clone(), points);
        }
        prop_assert_eq!(points(&head, &query), by_hand);

        let whole = TreeQuery::whole(query.select.clone());
        let found = expected(&pushes, &whole);
        let mut by_hand = Stacks::new();
        for (stack, value) in found.values().flatten().flat_map(|(_, _, samples)| samples) {
            let sum = by_hand.entry(stack.clone()).or_default();
            *sum = sum.saturating_add(*value);
        }
        by_hand.retain(|_, sum| *sum != 0);
        prop_assert_eq!(sums(&head, &query.select), by_hand);

        let all = Select { span_ids: vec![], ..query.select.clone() };
        let spans = head.spans(&all);
        for span in 1..4 {
            let mut of_span: BTreeMap<Labels, BTreeMap<(i64, ProfileId), Vec<i64>>> = BTreeMap::new();
            for (labels, o) in spans.iter().flat_map(|s| s.observed.iter().map(move |o| (&s.labels, o))) {
                if o.span_id == span {
                    let profiles = of_span.entry(labels.clone()).or_default();
                    profiles.entry((o.time_nanos, o.profile_id)).or_default().push(o.value);
                }
            }
            let only = TreeQuery::whole(Select { span_ids: vec![span], ..all.clone() });
            let total = |values: &[i64]| values.iter().copied().fold(0, i64::saturating_add);
            let mut by_hand: BTreeMap<Labels, BTreeMap<(i64, ProfileId), i64>> = BTreeMap::new();
            for (labels, profiles) in expected(&pushes, &only) {
                for (time, id, samples) in profiles {
                    let values: Vec<i64> = samples.iter().map(|(_, value)| *value).collect();
                    let sum = by_hand.entry(labels.clone()).or_default().entry((time, id)).or_default();
                    *sum = sum.saturating_add(total(&values));
                }
            }
            let of_span: BTreeMap<_, BTreeMap<_, _>> = of_span
                .into_iter()
                .map(|(labels, profiles)| (labels, profiles.into_iter().map(|(p, v)| (p, total(&v))).collect()))
                .collect();
            prop_assert_eq!(of_span, by_hand);
        }

        let unlinked = Select { trace_ids: vec![], ..all };
        let cost = head.cost(&unlinked);
        let looked_at = expected(&pushes, &TreeQuery::whole(unlinked));
        let samples = looked_at.values().flatten().map(|(_, _, samples)| samples.len() as u64).sum::<u64>();
        prop_assert_eq!(cost.series, looked_at.len() as u64);
        prop_assert_eq!(cost.profiles, looked_at.values().map(|profiles| profiles.len() as u64).sum::<u64>());
        prop_assert_eq!(cost.samples, samples);
        prop_assert!(cost.profile_bytes >= samples * 8 && cost.bytes() as usize <= head.bytes() * 2);

        prop_assert_eq!(series(&head, &query.select), found.keys().cloned().collect::<Vec<_>>());
        let times = expected(&pushes, &everything()).into_values().flatten().map(|p| p.0).collect::<Vec<_>>();
        prop_assert_eq!(head.range().map(|r| (r.from_nanos, r.to_nanos)), times.iter().min().copied().zip(times.iter().max().copied()));
    }

    #[test]
    fn results_do_not_depend_on_the_order_of_pushes(pushes in prop::collection::vec(any_push(), 0..12), query in any_query()) {
let ahead = head_of(&pushes);
let behind = head_of(pushes.iter().rev());
        prop_assert_eq!(points(&ahead, &query), points(&behind, &query));
        prop_assert_eq!(sums(&ahead, &query.select), sums(&behind, &query.select));
        prop_assert_eq!(series(&ahead, &query.select), series(&behind, &query.select));
        prop_assert_eq!(ahead.range(), behind.range());
    }

    #[test]
    fn sorted_series_have_every_sample_in_canonical_order(pushes in prop::collection::vec(any_push(), 0..12)) {
        let head = head_of(&pushes);
        let mut keys = Vec::new();
        let mut profiles = 0;
        for series in head.sorted_series() {
            keys.push((series.profile_type().to_string(), series.labels().clone()));
            let mut last = None;
            for p in series.profiles() {
                prop_assert!(last <= Some((p.time_nanos, p.profile_id)));
                prop_assert!(series.range().contains(p.time_nanos));
                last = Some((p.time_nanos, p.profile_id));
                profiles += 1;
                prop_assert_eq!(p.duration_nanos, 10);
                prop_assert_eq!(p.total, p.samples.values.iter().fold(0, i64::saturating_add));
                prop_assert!(p.samples.values.iter().all(|v| v != 0));
                prop_assert_eq!(p.samples.stacks.len(), p.samples.values.len());
                for links in [p.samples.span_ids.len(), p.samples.trace_ids.len()] {
                    prop_assert!(links == 0 || links == p.samples.stacks.len());
                }
            }
        }
        prop_assert!(keys.is_sorted());
        prop_assert_eq!(profiles, head.profiles());
        let by_hand: usize = expected(&pushes, &everything()).values().map(Vec::len).sum();
        prop_assert_eq!(profiles, by_hand as u64);
    }
}

fn row(stack: &[u8], values: [i64; 2]) -> Row {
    Row { stack: stack.to_vec(), values, span: 0, trace: 0 }
}

fn one(rows: Vec<Row>) -> Push {
    Push { time_nanos: 5, id: 1, pod: 0, groups: vec![rows] }
}

#[test]
fn equal_profiles_count_each_time() {
    let push = one(vec![row(&[1, 2], [3, 4])]);
    let head = head_of([&push, &push, &Push { id: 2, ..push.clone() }]);
    assert_eq!(tree(&head, &TreeQuery::whole(of_type(0))).total(), 9);
    assert_eq!((series(&head, &of_type(1)).len(), head.points(&TreeQuery::whole(of_type(1)))[0].points.len()), (1, 3));
}

#[test]
fn zeros_and_series_of_zeros_are_dropped() {
    let head = head_of([&one(vec![row(&[1], [0, 4]), row(&[2], [0, 0])])]);
    assert_eq!(series(&head, &of_type(0)), []);
    assert_eq!(series(&head, &of_type(1)).len(), 1);
    assert_eq!(head.profiles(), 1);
    let stored: Vec<_> = head.sorted_series().flat_map(|s| s.profiles()).map(|p| p.samples.stacks.len()).collect();
    assert_eq!(stored, [1]);
    let empty = head_of([&one(vec![row(&[2], [0, 0])]), &one(vec![])]);
    assert_eq!((empty.range(), empty.profiles()), (None, 0));
    assert!(empty.sums(&Select::everything(all_time())).is_none());
}

#[test]
fn a_gauge_that_is_zero_in_all_series_is_stored_without_stacks() {
    const HEAP: &str = "memory:inuse_space:bytes:space:bytes";
    let mut head = DatasetHead::new("checkout");
    for (time_nanos, first_value) in [(1, 100), (2, 0)] {
        let groups = vec![vec![row(&[1], [first_value, 4])], vec![row(&[2], [0, 4])]];
        let push = Push { time_nanos, id: 1, pod: 0, groups };
        let mut stored = push.stored();
        for series in stored.iter_mut().filter(|series| series.column == 0) {
            series.labels = Labels::from_pairs([("__profile_type__", HEAP), ("route", &series.group.to_string())]);
        }
        head.append(&push.normalized(), time_nanos, id(1), &stored).unwrap();
    }
    let query = TreeQuery::whole(Select { profile_type: ProfileType::parse(HEAP).ok(), ..of_type(0) });
    let points = head.points(&query).into_iter().flat_map(|series| series.points);
    let mut totals = Vec::from_iter(points.map(|point| (point.time_nanos, point.total)));
    totals.sort_unstable();
    assert_eq!(totals, [(1, 100), (2, 0), (2, 0)]);
    assert_eq!(tree(&head, &query).self_values(), [0, 100]);
}

#[test]
fn a_span_keeps_only_its_samples() {
    let mut rows = vec![row(&[1], [1, 1]), row(&[1], [10, 1]), row(&[2], [100, 1])];
    rows[0].span = 7;
    rows[2].span = 8;
    let head = head_of([&one(rows), &one(vec![row(&[1], [1000, 1])])]);
    let select = |span_ids: &[u64]| Select { span_ids: span_ids.to_vec(), ..of_type(0) };
    let total = |span_ids: &[u64]| tree(&head, &TreeQuery::whole(select(span_ids))).total();
    assert_eq!((total(&[]), total(&[7]), total(&[7, 8]), total(&[9]), total(&[0])), (1111, 1, 101, 0, 0));
    assert_eq!((head.series(&select(&[8])).len(), head.series(&select(&[9])).len()), (1, 0));
    assert_eq!(head.points(&TreeQuery::whole(select(&[9]))).len(), 0);
}

#[test]
fn a_tree_has_the_totals_below_the_call_site() {
    let head = head_of([&one(vec![row(&[1, 2], [3, 0]), row(&[1, 3], [4, 0]), row(&[2, 1], [5, 0])])]);
    let total = |call_site: &[u8]| {
        let call_site = call_site.iter().map(|f| name_of(*f)).collect();
        tree(&head, &TreeQuery { stacks: StackFilter::at(call_site), ..TreeQuery::whole(of_type(0)) }).total()
    };
    assert_eq!((total(&[]), total(&[1]), total(&[1, 3]), total(&[3])), (12, 7, 4, 0));
}

#[test]
fn groups_with_equal_labels_become_one_profile() {
    let mut linked = row(&[2], [4, 0]);
    linked.span = 9;
    let push = Push { groups: vec![vec![row(&[1], [3, 0])], vec![linked]], ..one(vec![]) };
    let mut stored = push.stored();
    stored.iter_mut().for_each(|s| s.labels = labels(0, s.column as usize));
    let mut head = DatasetHead::new("checkout");
    head.append(&push.normalized(), 5, id(1), &stored).unwrap();
    assert_eq!(head.points(&everything()).iter().map(|s| s.points.len()).collect::<Vec<_>>(), [1]);
    let profile = head.sorted_series().next().unwrap().profiles().next().unwrap();
    assert_eq!((profile.total, profile.samples.span_ids), (7, [0, 9].as_slice()));
}

#[test]
fn a_failed_append_is_invisible() {
    let push = one(vec![row(&[1], [3, 4])]);
    let good = push.stored();
    let mut head = DatasetHead::new("checkout");
    for (group, column) in [(1, 0), (0, 2)] {
        let bad = StoredSeries { group, column, ..good[0].clone() };
        let fault = head.append(&push.normalized(), 5, id(1), &[good[0].clone(), bad]).unwrap_err();
        assert_eq!(fault.kind, Kind::Internal);
    }
    let mut foreign = push.normalized();
    foreign.profile.sample_locations[0] = 256;
    assert!(head.append(&foreign, 5, id(1), &good).is_err());
    assert_eq!((head.range(), head.profiles(), series(&head, &of_type(0))), (None, 0, vec![]));
    push.append_to(&mut head);
    assert_eq!(tree(&head, &TreeQuery::whole(of_type(0))).total(), 3);
}

/// Allocated memory of this thread, including the rounding of the allocator.
fn allocated() -> u64 {
    use tikv_jemalloc_ctl::thread;
    thread::allocatedp::read().unwrap().get() - thread::deallocatedp::read().unwrap().get()
}

/// Returns a profile whose stacks share few frames.
fn with_distinct_stacks(stacks: u32, depth: u32, span: u64) -> Push {
    let frame = |stack: u32, at: u32| (stack.wrapping_mul(0x9e37_79b9).rotate_left(at) >> 24) as u8;
    let row = |stack| Row {
        stack: (0..depth).map(|at| frame(stack, at)).collect(),
        values: [1, i64::from(stack) << 20],
        span,
        trace: u128::from(span),
    };
    Push { time_nanos: 1, id: 1, pod: 1, groups: vec![(0..stacks).map(row).collect()] }
}

fn check_growth(push: &Push) {
    let normalized = push.normalized();
    let stored = push.stored();
    let said = max_growth(&normalized, &stored);
    // The patterns of generated names build their caches at first use. These belong to no head.
    DatasetHead::new("first").append(&normalized, push.time_nanos, id(push.id), &stored).unwrap();
    let before = allocated();
    let mut head = DatasetHead::new("checkout");
    head.append(&normalized, push.time_nanos, id(push.id), &stored).unwrap();
    let held = allocated() - before;
    assert!(held <= said as u64, "{held} bytes held, {said} said");
    let exact = max_growth_of_shared(&normalized, &stored);
    assert!(held <= exact as u64 && exact <= said, "{held} bytes held, {exact} measured, {said} said");
}

#[test]
fn frames_that_stacks_share_are_measured_once() {
    // Each stack has the same 99 callers and a leaf of its own.
    let row = |leaf| Row {
        stack: (0..100).map(|at| if at < 99 { at } else { leaf }).collect(),
        values: [1, 1],
        span: 0,
        trace: 0,
    };
    let rows: Vec<Row> = (100..=u8::MAX).cycle().take(3000).map(row).collect();
    let push = Push { time_nanos: 1, id: 1, pod: 1, groups: vec![rows] };
    let normalized = push.normalized();
    let stored = push.stored();
    let exact = max_growth_of_shared(&normalized, &stored);
    let said = max_growth(&normalized, &stored);
    assert!(exact * 5 < said, "{exact} measured, {said} said");
    check_growth(&push);
}

#[test]
fn a_large_profile_with_distinct_stacks_fits_into_a_small_container() {
    let push = with_distinct_stacks(14_000, 100, 0);
    check_growth(&push);
    let said = max_growth(&push.normalized(), &push.stored());
    assert!(said < 50 << 20, "{said} said");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn the_estimated_growth_is_an_upper_bound(
        push in any_push(), stacks in 1u32..500, depth in 1u32..60, span in 0u64..2
    ) {
        check_growth(&push);
        check_growth(&with_distinct_stacks(stacks, depth, span));
    }
}

#[test]
fn the_reported_size_matches_the_allocator() {
    let service = Service::new(3_000);
    let mut rng = Rng(3);
    let profiles: Vec<_> = (0..600).map(|_| service.profile(&mut rng, 4)).collect();
    let stored: Vec<_> = (0..40).map(|pod| go_like::series(pod, 4)).collect();
    // The first append compiles the patterns of generated names, which belong to no head.
    DatasetHead::new("first").append(&profiles[0], 0, ProfileId::default(), &stored[0]).unwrap();
    let before = allocated();
    // The labels are copied deeply, as in a real push, so that they are not shared.
    let mut head = DatasetHead::new("checkout");
    for (i, profile) in profiles.iter().enumerate() {
        let own: Vec<_> = stored[i % 40]
            .iter()
            .map(|s| StoredSeries { labels: Labels::from_pairs(s.labels.iter().map(|l| (&l.name, &l.value))), ..*s })
            .collect();
        head.append(profile, i as i64, ProfileId::default(), &own).unwrap();
        if i % 50 == 49 {
            let said = head.bytes() as f64;
            let held = (allocated() - before) as f64;
            // The engine adds an eighth for the size classes of the allocator.
            assert!((8.0 / 9.0..1.01).contains(&(said / held)), "said {said}, held {held} after {i} profiles");
        }
    }
}

#[test]
fn annotations_are_returned_with_points_and_sorted_series() {
    let noted = |n: u8| vec![Annotation::new("sampled", format!("{n}")), Annotation::new("throttled", "{}")];
    let mut head = DatasetHead::new("checkout");
    for n in 0..6u8 {
        let push = Push { time_nanos: i64::from(n), id: n, ..one(vec![row(&[1], [3, 0])]) };
        let annotations = if n % 3 == 0 { noted(n % 2) } else { Vec::new() };
        let time = push.time_nanos;
        let profile_id = id(push.id);
        head.append_annotated(&push.normalized(), time, profile_id, &push.stored(), &annotations).unwrap();
    }
    let found = head.points(&TreeQuery::whole(of_type(0)));
    let notes: Vec<_> =
        found[0].notes.iter().map(|n| (n.time_nanos, &*n.annotation.key, &*n.annotation.value)).collect();
    assert_eq!(notes, [(0, "sampled", "0"), (0, "throttled", "{}"), (3, "sampled", "1"), (3, "throttled", "{}")]);
    let mut early = of_type(0);
    early.range = TimeRange { from_nanos: 1, to_nanos: 3 };
    assert_eq!(head.points(&TreeQuery::whole(early))[0].notes.len(), 2, "only annotations of profiles in the range");

    let sorted: Vec<_> =
        head.sorted_series().flat_map(|s| s.profiles().map(|p| p.annotations.to_vec()).collect::<Vec<_>>()).collect();
    assert_eq!(sorted, [noted(0), vec![], vec![], noted(1), vec![], vec![]]);
}

#[test]
fn a_series_with_the_labels_of_a_pod_takes_less_than_300_bytes() {
    const PODS: usize = 1000;
    const TYPES: usize = 6;
    let row = Row { stack: vec![1], values: [1, 1], span: 0, trace: 0 };
    let profile = Push { time_nanos: 1, id: 1, pod: 0, groups: vec![vec![row]] }.normalized();
    let bytes_with = |pod_of: fn(usize) -> usize| {
        let mut head = DatasetHead::new("checkout");
        for (pod, kind) in (0..PODS).map(pod_of).flat_map(|pod| (0..TYPES).map(move |kind| (pod, kind))) {
            let common = (0..15).map(|i| (format!("app_kubernetes_io_{i}"), "eu-central-1".to_owned()));
            let of_type = (0..6).map(|i| (format!("__type_{i}__"), format!("memory:alloc_space:bytes:{kind}")));
            let of_pod =
                ["pod", "instance", "node"].map(|name| (name.to_owned(), format!("checkout-7c9f8d6b5-{pod:07}")));
            let labels = Labels::from_pairs(common.chain(of_type).chain(of_pod));
            head.append(&profile, 1, id(1), &[StoredSeries { labels, group: 0, column: 0 }]).unwrap();
        }
        head.bytes()
    };
    // Both heads have the same profiles, so the difference is the memory of the series.
    let per_series = (bytes_with(|pod| pod) - bytes_with(|_| 0)) / (PODS * TYPES);
    assert!(per_series < 300, "{per_series}");
}

#[test]
fn the_same_code_is_the_same_frame_in_every_process() {
    let mut head = DatasetHead::new("checkout");
    let mut first_bytes = None;
    for process in 0..50u8 {
        let row = Row { stack: vec![1, 2], values: [3, 3], span: 0, trace: 0 };
        let mut normalized = Push { time_nanos: 1, id: process, pod: 0, groups: vec![vec![row]] }.normalized();
        let p = &mut normalized.profile;
        let mut text = |text: &str| {
            p.text.extend_from_slice(text.as_bytes());
            StrRef { offset: (p.text.len() - text.len()) as u32, len: text.len() as u32 }
        };
        let name = text(&format!("Cart$$Lambda${process}/0x7f{process:02x}.run"));
        let filename = text("/app/shop");
        p.functions[1].name = name;
        p.functions[1].system_name = name;
        let memory_start = 0x5500_0000_0000 + (u64::from(process) << 20);
        let memory_limit = memory_start + 0x8000;
        let file_offset = 0x1000;
        let build_id = StrRef::default();
        p.mappings.push(flamestore_pprof::Mapping {
            memory_start,
            memory_limit,
            file_offset,
            filename,
            build_id,
            flags: 0,
        });
        p.locations[2] =
            Location { mapping: 0, address: memory_start + 0x14c, is_folded: false, first_line: 0, end_line: 0 };
        head.append(&normalized, 1, id(process), &[StoredSeries { labels: labels(0, 0), group: 0, column: 0 }])
            .unwrap();
        assert_eq!(*first_bytes.get_or_insert(head.symbols().bytes()), head.symbols().bytes());
    }
    let mut merger = TreeMerger::default();
    head.add_tree(&TreeQuery::whole(Select::everything(TimeRange { from_nanos: 0, to_nanos: 1 })), &mut merger);
    let tree = merger.finish();
    assert_eq!(
        (tree.name_of(1), tree.name_of(2), tree.self_values()),
        ("Cart$$Lambda_.run", "shop+0x114c", &[0, 0, 150][..])
    );
}

#[test]
fn queries_for_an_earlier_number_of_stacks_skip_whole_profiles_with_newer_ones() {
    let mut head = DatasetHead::new("checkout");
    let push = |head: &mut DatasetHead, id: u8, stacks: &[u8]| {
        let row = |leaf: &u8| Row { stack: vec![*leaf], values: [id.into(), 0], span: 0, trace: 0 };
        Push { time_nanos: 1, id, pod: 0, groups: vec![stacks.iter().map(row).collect()] }.append_to(head);
    };
    push(&mut head, 1, &[1, 2]);
    let stack_count = head.symbols().stacks.parent.len();
    push(&mut head, 10, &[1, 3]);
    push(&mut head, 100, &[2]);
    let query = TreeQuery::whole(Select::everything(TimeRange { from_nanos: 0, to_nanos: 1 }));
    assert_eq!(head.sums_of_stacks(&query.select, stack_count), Some(vec![0, 1, 101]));
    let series = head.points_of_stacks(&query, &[false, true, true]);
    assert_eq!(series[0].points.iter().map(|point| point.total).collect::<Vec<_>>(), [2, 100]);
}

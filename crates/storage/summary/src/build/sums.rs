//! The sums of one section while a summary is written.

use std::collections::BTreeMap;

use flamestore_contract::SharedLabels;
use flamestore_flamegraph::quantity::{LoadSum, TreePart, TreePlan, WindowLoad};
use flamestore_flamegraph::summary::{CodeAmount, CodeRow, CodeTable, LoadRow, Section};
use flamestore_flamegraph::{CodeCost, ProfileMerge};
use flamestore_model::TimeRange;
use flamestore_model::frame::{Frame, OwnCode, function_of};
use flamestore_stacks::native::UsedTables;
use hashbrown::HashMap;

use super::groups::{dividing_labels, group_key};
use crate::write::{CodeSums, SectionInput};

#[derive(Default)]
pub(super) struct SectionSums {
    labels: Option<SharedLabels>,
    tables: UsedTables,
    rest: SectionInput,
    /// The weight of the merge of the whole window in the amounts of the code.
    window_weight: f64,
    /// The other merges whose weighted sum gives these amounts.
    pub(super) merges: Vec<TreePart>,
    /// By their labels. Groups that no dividing label tells apart are added up at the end.
    pub(super) groups: BTreeMap<SharedLabels, SectionSums>,
}

impl SectionSums {
    pub(super) fn of_load(window: TimeRange, mut sum: LoadSum, has_groups: bool) -> Self {
        let mut whole = SectionSums::default();
        whole.set_plan(window, sum.plan());
        let (of_service, of_instances) = sum.take_loads();
        whole.add_load(of_service);
        let mut instances = Vec::new();
        for instance in of_instances {
            let labels = instance.series.iter().map(SharedLabels::of).reduce(SharedLabels::join).unwrap_or_default();
            instances.extend(has_groups.then(|| (group_key(&labels), instance.load)));
            whole.add_labels(labels);
        }
        let names = dividing_labels(&Vec::from_iter(instances.iter().map(|(key, _)| key)));
        if names.is_empty() {
            return whole;
        }
        for (key, load) in instances {
            whole.groups.entry(key.only(&names)).or_default().add_load(load);
        }
        let mut plans = sum.plans_by(&names);
        for (key, group) in &mut whole.groups {
            group.set_plan(window, plans.remove(&key.pairs(&names)).unwrap_or_default());
        }
        whole
    }

    fn set_plan(&mut self, window: TimeRange, TreePlan { mut parts, amount, .. }: TreePlan) {
        let of_window = parts.pop_if(|part| part.range == window && part.matcher.is_none());
        self.window_weight = of_window.map_or(0.0, |part| part.weight);
        self.merges = parts;
        self.rest.amount = amount;
    }

    fn add_load(&mut self, WindowLoad { rows, times, has_annotations, marks }: WindowLoad) {
        let rest = &mut self.rest;
        rest.total = rows.iter().map(|row| row.total).fold(rest.total, i64::saturating_add);
        rest.load.extend(rows);
        rest.times = rest.times.into_iter().chain(times).reduce(TimeRange::span);
        rest.has_annotations |= has_annotations;
        rest.marks |= marks;
    }

    pub(super) fn add_labels(&mut self, labels: SharedLabels) {
        self.labels = self.labels.take().into_iter().chain([labels]).reduce(SharedLabels::join);
    }

    /// Adds a merge of profiles whose time is in the window. Usually it gives the amounts too.
    pub(super) fn add_window(&mut self, service: &str, profile: &ProfileMerge, tables: &UsedTables) {
        let weight = self.window_weight;
        self.add_code(service, profile, tables, |cost| (cost, CodeAmount::of(cost, weight)));
    }

    /// Adds one of the [merges](Self::merges).
    pub(super) fn add_amounts(&mut self, service: &str, weight: f64, profile: &ProfileMerge, tables: &UsedTables) {
        self.add_code(service, profile, tables, |cost| (CodeCost::default(), CodeAmount::of(cost, weight)));
    }

    fn add_code(
        &mut self,
        service: &str,
        profile: &ProfileMerge,
        tables: &UsedTables,
        values: impl Fn(CodeCost) -> (CodeCost, CodeAmount),
    ) {
        self.tables = UsedTables::union([&self.tables, tables]);
        for table in [CodeTable::Functions, CodeTable::Libraries] {
            let mut kinds = HashMap::new();
            let costs = profile.cost_by(|frame: Frame<'_>| {
                let origin = frame.origin(OwnCode { prefixes: &[], service });
                let key = match table {
                    CodeTable::Functions => {
                        (function_of(frame.name).into_owned(), frame.file_beside_name().to_owned(), origin.library)
                    }
                    CodeTable::Libraries => (String::new(), String::new(), origin.library),
                };
                kinds.entry(key.clone()).or_insert(origin.kind);
                Some(key)
            });
            for (key, cost) in costs {
                let (function, file, library) = &key;
                let (cost, amount) = values(cost);
                self.code(table).add(CodeRow { function, file, library, kind: kinds[&key], cost, amount });
            }
        }
    }

    /// Adds a section of another summary, without its labels and its code.
    pub(super) fn add_section(&mut self, section: &Section, loads: &[LoadRow], bucket_nanos: i64) {
        self.tables = UsedTables::union([&self.tables, &UsedTables::parse(&section.symbol_tables)]);
        let rest = &mut self.rest;
        rest.times = rest.times.into_iter().chain(section.times).reduce(TimeRange::span);
        rest.total = rest.total.saturating_add(section.total);
        rest.amount += section.amount;
        rest.has_annotations |= section.has_annotations;
        rest.marks |= section.marks;
        loads.iter().for_each(|load| load.append_to(&mut rest.load, load.from_nanos % bucket_nanos != 0));
    }

    pub(super) fn code(&mut self, table: CodeTable) -> &mut CodeSums {
        match table {
            CodeTable::Functions => &mut self.rest.functions,
            CodeTable::Libraries => &mut self.rest.libraries,
        }
    }

    /// Returns `None` if the service has no data in the window.
    pub(super) fn finish(self) -> Option<SectionInput> {
        let section = SectionInput {
            labels: self.labels?.to_json(),
            symbol_tables: self.tables.to_text(),
            groups: finish_groups(self.groups),
            ..self.rest
        };
        (!section.load.is_empty()).then_some(section)
    }
}

/// The hours of a day can have more groups together than one section may have.
fn finish_groups(groups: BTreeMap<SharedLabels, SectionSums>) -> Vec<SectionInput> {
    let names = dividing_labels(&Vec::from_iter(groups.keys()));
    let mut joined: BTreeMap<String, SectionInput> = BTreeMap::new();
    for (key, group) in groups.into_iter().filter(|_| !names.is_empty()) {
        joined.entry(key.only(&names).to_json()).or_default().add(group.rest);
    }
    let finish = |(labels, mut group): (String, SectionInput)| {
        LoadRow::unite(&mut group.load);
        SectionInput { labels, ..group }
    };
    joined.into_iter().map(finish).collect()
}

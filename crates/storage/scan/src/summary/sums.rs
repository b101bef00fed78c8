//! The sums of one section while a summary is written.

use flamestore_block::summary::{CodeSums, SectionInput};
use flamestore_contract::SharedLabels;
use flamestore_flamegraph::ProfileMerge;
use flamestore_flamegraph::quantity::loads;
use flamestore_flamegraph::summary::{CodeRow, CodeTable, LoadRow, Section};
use flamestore_model::frame::{Frame, OwnCode, function_of};
use flamestore_model::{Fault, QuantityKind, SeriesPoints, TimeRange};
use flamestore_stacks::native::UsedTables;
use hashbrown::HashMap;

#[derive(Default)]
pub(super) struct SectionSums {
    labels: Option<SharedLabels>,
    tables: UsedTables,
    rest: SectionInput,
}

impl SectionSums {
    /// Adds all profiles of the service around a window.
    pub(super) fn add_points(
        &mut self,
        kind: QuantityKind,
        window: TimeRange,
        bucket_nanos: i64,
        series: &[&SeriesPoints],
    ) {
        self.rest.load = loads(kind, window, bucket_nanos, series);
        self.labels = series.iter().map(|one| SharedLabels::of(&one.labels)).reduce(SharedLabels::join);
        let times = series.iter().flat_map(|one| &one.points).map(|point| point.time_nanos);
        let instants =
            times.filter(|time| window.contains(*time)).map(|time| TimeRange { from_nanos: time, to_nanos: time });
        self.rest.times = instants.reduce(TimeRange::span);
        self.rest.has_annotations =
            series.iter().flat_map(|one| &one.notes).any(|note| window.contains(note.time_nanos));
    }

    pub(super) fn add_profile(&mut self, service: &str, profile: &ProfileMerge, tables: &UsedTables) {
        (self.rest.total, self.tables) = (profile.total(), tables.clone());
        for table in [CodeTable::Functions, CodeTable::Libraries] {
            let mut kinds = HashMap::new();
            let costs = profile.cost_by(|frame: Frame<'_>| {
                let origin = frame.origin(OwnCode { prefixes: &[], service });
                let function = if table == CodeTable::Functions { function_of(frame.name) } else { "".into() };
                let key = (function.into_owned(), origin.library);
                kinds.entry(key.clone()).or_insert(origin.kind);
                Some(key)
            });
            for (key, cost) in costs {
                self.code(table).add(CodeRow { function: &key.0, library: &key.1, kind: kinds[&key], cost });
            }
        }
    }

    /// Adds a section of another summary, without its code. Sections must be added in the order of time.
    pub(super) fn add_section(&mut self, section: &Section, loads: &[LoadRow], bucket_nanos: i64) -> Result<(), Fault> {
        let labels = SharedLabels::parse(&section.labels)?;
        self.labels = self.labels.take().into_iter().chain([labels]).reduce(SharedLabels::join);
        self.tables = UsedTables::union([&self.tables, &UsedTables::parse(&section.symbol_tables)]);
        let rest = &mut self.rest;
        rest.times = rest.times.into_iter().chain(section.times).reduce(TimeRange::span);
        rest.total = rest.total.saturating_add(section.total);
        rest.has_annotations |= section.has_annotations;
        loads.iter().for_each(|load| load.append_to(&mut rest.load, load.from_nanos % bucket_nanos != 0));
        Ok(())
    }

    pub(super) fn code(&mut self, table: CodeTable) -> &mut CodeSums {
        match table {
            CodeTable::Functions => &mut self.rest.functions,
            CodeTable::Libraries => &mut self.rest.libraries,
        }
    }

    /// Returns `None` if the service has no data in the window.
    pub(super) fn finish(self) -> Option<SectionInput> {
        let (labels, symbol_tables) = (self.labels?.to_json(), self.tables.to_text());
        (!self.rest.load.is_empty()).then_some(SectionInput { labels, symbol_tables, ..self.rest })
    }
}

//! The rows of a report of costs, and the frames that count for them.

use std::collections::BTreeMap;

use flamestore_flamegraph::summary::{CodeRow, CodeTable};
use flamestore_flamegraph::{CodeCost, ProfileMerge};
use flamestore_model::Fault;
use flamestore_model::frame::{CodeKind, Frame, OwnCode, function_of, may_be_foreign, names_of, selecting_name};
use flamestore_report::costs::{CostRow, RowCost};
use foldhash::{HashMap, HashSet};

use super::{Part, RowChoice};

/// The memory of a row beside its names.
const ROW_BYTES: usize = 256;

/// Each row has a cost in both ranges.
#[derive(Clone)]
pub(super) struct Table {
    pub(super) choice: RowChoice,
    /// The range whose costs are being added: 0, or 1 for the earlier one.
    pub(super) side: usize,
    own_code: Vec<String>,
    /// By the name, a zero byte and the library of a function.
    rows: HashMap<String, (Option<CodeKind>, [RowCost; 2])>,
    /// The totals of the libraries that look like own code, by service and library.
    own_totals: BTreeMap<String, BTreeMap<String, f64>>,
    /// Whether the kind of a row depends on `own_totals`.
    needs_libraries: bool,
    /// A buffer, because summaries add millions of rows.
    key: String,
    free_bytes: usize,
}

impl RowChoice {
    /// Returns the table of a summary that has the rows.
    pub(super) fn code(&self) -> CodeTable {
        if self.by == "function" || self.function.is_some() { CodeTable::Functions } else { CodeTable::Libraries }
    }

    fn has_kinds(&self) -> bool {
        matches!(&*self.by, "function" | "library")
    }

    /// Returns the name and the library of the row for which a frame counts. `value` is that of the label.
    fn row_of<'a>(
        &self,
        frame: &str,
        function: &'a str,
        library: &'a str,
        value: &'a str,
    ) -> Option<(&'a str, &'a str)> {
        let is_function = |wanted: &String| {
            (frame.contains(wanted) || function.contains(wanted) || frame.contains(['<', '[']))
                && names_of(frame).iter().any(|name| name == wanted)
        };
        if !self.function.as_ref().is_none_or(is_function) || self.library.as_ref().is_some_and(|it| it != library) {
            return None;
        }
        Some(match &*self.by {
            "function" => (function, library),
            "library" => (library, ""),
            _ => (value, ""),
        })
    }
}

impl Table {
    pub(super) fn new(mut choice: RowChoice, own_code: Vec<String>, free_bytes: usize) -> Self {
        choice.function = choice.function.map(|name| selecting_name(&name).into_owned());
        Table {
            choice,
            side: 0,
            own_code,
            rows: HashMap::default(),
            own_totals: BTreeMap::new(),
            needs_libraries: false,
            key: String::new(),
            free_bytes,
        }
    }

    /// Returns whether the libraries of summaries must be added, even if the rows are functions.
    pub(super) fn needs_libraries(&self) -> bool {
        self.needs_libraries
    }

    /// A value times `scale` is its cost.
    pub(super) fn add_profile(&mut self, profile: &ProfileMerge, part: &Part, scale: f64) -> Result<(), Fault> {
        let own = OwnCode { prefixes: &self.own_code, service: &part.service };
        let mut kinds = HashMap::default();
        let mut has_packages = false;
        let costs = profile.cost_by(|frame: Frame<'_>| {
            let origin = frame.origin(own);
            has_packages = has_packages || (origin.kind == CodeKind::Own && may_be_foreign(&origin.library));
            let function = function_of(frame.name);
            let (name, library) = self.choice.row_of(frame.name, &function, &origin.library, &part.value)?;
            let key = (name.to_owned(), library.to_owned());
            kinds.entry(key.clone()).or_insert(origin.kind);
            Some(key)
        });
        if has_packages && self.choice.has_kinds() {
            for (library, total) in profile.own_totals(own) {
                self.add_own_total(&part.service, &library, total * scale)?;
            }
        }
        costs.iter().try_for_each(|(key, cost)| self.add(&key.0, &key.1, kinds.get(key).copied(), scaled(*cost, scale)))
    }

    /// Adds a row of a table of a summary. Returns whether it counts.
    pub(super) fn add_code(
        &mut self,
        code: CodeTable,
        row: CodeRow<'_>,
        part: &Part,
        scale: f64,
    ) -> Result<bool, Fault> {
        let kind = OwnCode { prefixes: &self.own_code, service: &part.service }.configured(row.library, row.kind);
        if kind == CodeKind::Own && self.choice.has_kinds() {
            match code {
                CodeTable::Functions => self.needs_libraries = self.needs_libraries || may_be_foreign(row.library),
                CodeTable::Libraries => {
                    self.add_own_total(&part.service, row.library, row.cost.total as f64 * scale)?
                }
            }
        }
        let found = self.choice.row_of(row.function, row.function, row.library, &part.value);
        let Some((name, library)) = found.filter(|_| code == self.choice.code()) else { return Ok(false) };
        self.add(name, library, Some(kind), scaled(row.cost, scale))?;
        Ok(true)
    }

    fn add_own_total(&mut self, service: &str, library: &str, total: f64) -> Result<(), Fault> {
        if let Some(sum) = self.own_totals.get_mut(service).and_then(|totals| totals.get_mut(library)) {
            *sum += total;
            return Ok(());
        }
        self.reserve(library.len())?;
        self.own_totals.entry(service.to_owned()).or_default().insert(library.to_owned(), total);
        self.needs_libraries |= may_be_foreign(library);
        Ok(())
    }

    fn reserve(&mut self, name_bytes: usize) -> Result<(), Fault> {
        self.free_bytes = self.free_bytes.checked_sub(ROW_BYTES + name_bytes).ok_or_else(|| {
            Fault::invalid("the rows do not fit into querier.max_query_bytes: select fewer services, or use by=library")
        })?;
        Ok(())
    }

    /// Returns the libraries that look like own code, but have most of their total in services that depend on them.
    fn foreign_libraries(&self) -> HashSet<String> {
        let mut balances: HashMap<&str, f64> = HashMap::default();
        for (service, totals) in &self.own_totals {
            let totals: Vec<(&str, f64)> = totals.iter().map(|(library, total)| (&**library, *total)).collect();
            let foreign = HashSet::from_iter(OwnCode { prefixes: &self.own_code, service }.foreign(&totals));
            for (library, total) in totals {
                *balances.entry(library).or_default() += if foreign.contains(library) { total } else { -total };
            }
        }
        balances.into_iter().filter(|(_, balance)| *balance > 0.0).map(|(library, _)| library.to_owned()).collect()
    }

    pub(super) fn add(
        &mut self,
        name: &str,
        library: &str,
        kind: Option<CodeKind>,
        cost: RowCost,
    ) -> Result<(), Fault> {
        self.key.clear();
        self.key.extend([name, "\0", library]);
        if let Some((_, sums)) = self.rows.get_mut(&self.key) {
            let sum = &mut sums[self.side];
            *sum = RowCost { own: sum.own + cost.own, total: sum.total + cost.total };
            return Ok(());
        }
        self.reserve(self.key.len())?;
        let mut sums = [RowCost::default(); 2];
        sums[self.side] = cost;
        self.rows.insert(self.key.clone(), (kind, sums));
        Ok(())
    }

    pub(super) fn into_rows(self, has_earlier: bool) -> Vec<CostRow> {
        let by = &*self.choice.by;
        let foreign = self.foreign_libraries();
        let row = |(key, (kind, [cost, earlier])): (String, (Option<CodeKind>, [RowCost; 2]))| {
            let (name, library) = key.rsplit_once('\0').unwrap_or_default();
            let is_foreign =
                kind == Some(CodeKind::Own) && foreign.contains(if by == "library" { name } else { library });
            let kind = if is_foreign { Some(CodeKind::Dependency) } else { kind };
            CostRow {
                name: name.to_owned(),
                library: (by == "function").then(|| library.to_owned()),
                kind: kind.filter(|_| self.choice.has_kinds()),
                cost,
                earlier: has_earlier.then_some(earlier),
            }
        };
        self.rows.into_iter().map(row).collect()
    }
}

fn scaled(cost: CodeCost, scale: f64) -> RowCost {
    RowCost { own: cost.self_value as f64 * scale, total: cost.total as f64 * scale }
}

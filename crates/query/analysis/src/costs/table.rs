//! The rows of a report of costs, and the frames that count for them.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use flamestore_flamegraph::ProfileMerge;
use flamestore_flamegraph::summary::{CodeAmount, CodeRow, CodeTable};
use flamestore_flamegraph::tree::OTHER;
use flamestore_model::frame::{CodeKind, Frame, OwnCode, function_of, may_be_foreign, names_of, selecting_name};
use flamestore_model::{Fault, QuantityKind};
use flamestore_report::costs::CostRow;
use foldhash::{HashMap, HashSet};

use super::rows::{Candidate, Row, RowName, Rows, StoredPlace};
use super::{CostsRequest, Part, RowChoice};
use crate::advice::{BY_WASTE, rule_of};

/// The memory of the total of a library beside its name.
const LIBRARY_BYTES: usize = 128;

/// Each row has a cost in both ranges.
pub(super) struct Table {
    pub(super) request: Arc<CostsRequest>,
    pub(super) choice: RowChoice,
    pub(super) kind: QuantityKind,
    pub(super) rows: Rows,
    /// For each range, the cost whose division among the frames is an estimate.
    pub(super) estimated: [f64; 2],
    own_code: Arc<[String]>,
    /// The totals of the libraries that look like own code, by service and library.
    own_totals: BTreeMap<String, BTreeMap<String, f64>>,
    /// Whether the kind of a row depends on `own_totals`.
    needs_libraries: bool,
}

struct NamedAmount<'a> {
    name: RowName<'a>,
    kind: Option<CodeKind>,
    amount: CodeAmount,
}

impl RowChoice {
    /// Returns whether each function is a row, so that its id is enough to add it.
    pub(super) fn has_all_functions(&self) -> bool {
        self.by == "function" && self.function.is_none() && self.library.is_none() && self.file.is_none()
    }

    /// Returns the table of a summary that has the rows.
    pub(super) fn code(&self) -> CodeTable {
        if self.by == "function" || self.by == BY_WASTE || self.function.is_some() {
            CodeTable::Functions
        } else {
            CodeTable::Libraries
        }
    }

    fn has_kinds(&self) -> bool {
        matches!(&*self.by, "function" | "library")
    }

    /// Returns the row for which a frame counts. `code` names its function, and `value` is that of the label.
    fn row_of<'a>(&self, frame: &str, code: RowName<'a>, value: &'a str) -> Option<RowName<'a>> {
        if self.by == BY_WASTE {
            return rule_of(code.name, code.library, code.file).map(|rule| RowName {
                name: value,
                library: rule,
                file: "",
            });
        }
        let is_function = |wanted: &String| {
            (frame.contains(wanted) || code.name.contains(wanted) || frame.contains(['<', '[']))
                && names_of(frame).iter().any(|name| name == wanted)
        };
        // Summaries of version 1 have no files.
        let is_file = |wanted: &String| code.file.is_empty() || wanted == code.file;
        let is_chosen = self.function.as_ref().is_none_or(is_function)
            && self.library.as_ref().is_none_or(|wanted| wanted == code.library)
            && self.file.as_ref().is_none_or(is_file);
        is_chosen.then(|| match &*self.by {
            "function" => code,
            "library" => RowName { name: code.library, ..RowName::default() },
            _ => RowName { name: value, ..RowName::default() },
        })
    }
}

fn name_of<'a>(row: &CodeRow<'a>) -> RowName<'a> {
    RowName { name: row.function, library: row.library, file: row.file }
}

impl Table {
    pub(super) fn new(
        request: Arc<CostsRequest>,
        own_code: Vec<String>,
        max_bytes: usize,
        buckets: Range<usize>,
    ) -> Self {
        let mut choice = request.rows.clone();
        choice.function = choice.function.map(|name| selecting_name(&name).into_owned());
        Table {
            rows: Rows::new(request.clone(), max_bytes, buckets),
            request,
            choice,
            kind: QuantityKind::Rate,
            estimated: [0.0; 2],
            own_code: own_code.into(),
            own_totals: BTreeMap::new(),
            needs_libraries: false,
        }
    }

    /// Returns whether the libraries of summaries must be added, even if the rows are functions.
    pub(super) fn needs_libraries(&self) -> bool {
        self.needs_libraries
    }

    /// With several profile types, the libraries of one can decide the kind of a row of another.
    pub(super) fn require_libraries(&mut self) {
        self.needs_libraries = self.choice.has_kinds();
    }

    /// A value times `scale` is its cost.
    pub(super) fn add_profile(&mut self, profile: &ProfileMerge, part: &Part, scale: f64) -> Result<(), Fault> {
        let own = OwnCode { prefixes: &self.own_code, service: &part.service };
        let mut kinds = HashMap::default();
        let mut has_packages = false;
        let costs = profile.cost_by(|frame: Frame<'_>| {
            // The rest of truncated stacks may be any code.
            let is_rest = frame.name == OTHER && frame.file.is_empty() && frame.binary.is_empty();
            let origin = frame.origin(own);
            has_packages = has_packages || (origin.kind == CodeKind::Own && may_be_foreign(&origin.library));
            let function = function_of(frame.name);
            let code = RowName {
                name: &function,
                library: if is_rest { OTHER } else { &origin.library },
                file: frame.file_beside_name(),
            };
            let RowName { name, library, file } = self.choice.row_of(frame.name, code, &part.value)?;
            let key = (name.to_owned(), library.to_owned(), file.to_owned());
            if !is_rest {
                kinds.entry(key.clone()).or_insert(origin.kind);
            }
            Some(key)
        });
        if has_packages && self.choice.has_kinds() {
            for (library, total) in profile.own_totals(own) {
                self.add_own_total(&part.service, &library, total * scale)?;
            }
        }
        let mut rows = Vec::with_capacity(costs.len());
        for (key, cost) in &costs {
            let (name, library, file) = key;
            let name = RowName { name, library, file };
            rows.push(NamedAmount { name, kind: kinds.get(key).copied(), amount: CodeAmount::of(*cost, 1.0) });
        }
        self.add_named(part, &rows, scale)
    }

    /// Adds the whole cost of a part to the row of its value.
    pub(super) fn add_whole(&mut self, part: &Part) -> Result<(), Fault> {
        let name = RowName { name: &part.value, ..RowName::default() };
        let amount = CodeAmount { own: part.cost, total: part.cost };
        self.add_named(part, &[NamedAmount { name, kind: None, amount }], 1.0)
    }

    fn add_named(&mut self, part: &Part, rows: &[NamedAmount<'_>], scale: f64) -> Result<(), Fault> {
        let amounts = Vec::from_iter(rows.iter().map(|row| row.name.with_amount(row.amount)));
        self.rows.add(part, &amounts, scale, &|at| Candidate::named(rows[at].name, rows[at].kind))
    }

    /// Returns whether a function of a summary counts for a row.
    pub(super) fn selects(&self, row: &CodeRow<'_>) -> bool {
        self.choice.row_of(row.function, name_of(row), "").is_some()
    }

    /// Adds rows of a table of a summary. An amount times `scale` is its cost.
    pub(super) fn add_code(
        &mut self,
        code: CodeTable,
        rows: &[CodeRow<'_>],
        part: &Part,
        scale: f64,
    ) -> Result<(), Fault> {
        let prefixes = self.own_code.clone();
        let own = OwnCode { prefixes: &prefixes, service: &part.service };
        if code == CodeTable::Functions {
            self.look_for_packages(rows, own);
        } else if self.choice.has_kinds() {
            for row in rows.iter().filter(|row| own.configured(row.library, row.kind) == CodeKind::Own) {
                self.add_own_total(&part.service, row.library, row.amount.total * scale)?;
            }
        }
        if code != self.choice.code() {
            return Ok(());
        }
        let mut named = Vec::with_capacity(rows.len());
        for row in rows {
            if let Some(name) = self.choice.row_of(row.function, name_of(row), &part.value) {
                named.push(NamedAmount { name, kind: Some(own.configured(row.library, row.kind)), amount: row.amount });
            }
        }
        self.add_named(part, &named, scale)
    }

    /// Gives their names to the candidates that were added by the ids at this place.
    pub(super) fn add_names(&mut self, place: StoredPlace, rows: &[CodeRow<'_>], part: &Part) {
        let prefixes = self.own_code.clone();
        let own = OwnCode { prefixes: &prefixes, service: &part.service };
        self.look_for_packages(rows, own);
        for row in rows {
            self.rows.set_names(row.id(), place, || {
                Candidate::named(name_of(row), Some(own.configured(row.library, row.kind)))
            });
        }
    }

    fn look_for_packages(&mut self, functions: &[CodeRow<'_>], own: OwnCode<'_>) {
        if self.choice.has_kinds() && !self.needs_libraries {
            let mut libraries =
                functions.chunk_by(|a, b| a.library == b.library && a.kind == b.kind).map(|same| same[0]);
            self.needs_libraries = libraries
                .any(|row| own.configured(row.library, row.kind) == CodeKind::Own && may_be_foreign(row.library));
        }
    }

    fn add_own_total(&mut self, service: &str, library: &str, total: f64) -> Result<(), Fault> {
        if let Some(sum) = self.own_totals.get_mut(service).and_then(|totals| totals.get_mut(library)) {
            *sum += total;
            return Ok(());
        }
        self.rows.reserve(LIBRARY_BYTES + library.len())?;
        self.own_totals.entry(service.to_owned()).or_default().insert(library.to_owned(), total);
        self.needs_libraries |= may_be_foreign(library);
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

    /// Returns the rows of this pass that may be in the answer.
    pub(super) fn into_rows(self) -> Vec<CostRow> {
        let by = &*self.choice.by;
        let foreign = self.foreign_libraries();
        let row = |(row, Candidate { name, library, file, kind, earlier, .. }): (&Row, &Candidate)| {
            let is_foreign =
                *kind == Some(CodeKind::Own) && foreign.contains(if by == "library" { name } else { library });
            let kind = if is_foreign { Some(CodeKind::Dependency) } else { *kind };
            let last_ms = row.first_ms.saturating_add(row.length_ms.into());
            CostRow {
                name: name.clone(),
                library: (by == "function" || by == BY_WASTE).then(|| library.clone()),
                file: (!file.is_empty()).then(|| file.clone()),
                kind: kind.filter(|_| self.choice.has_kinds()),
                cost: row.cost,
                earlier: self.request.compare_ms.map(|_| *earlier),
                is_estimate: row.is_estimate,
                is_short_run: self.request.reads_as_amount(self.kind, row.first_ms, last_ms),
            }
        };
        self.rows.candidates().map(row).collect()
    }
}

//! The rows of a report of costs, and the frames that count for them.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use flamestore_flamegraph::summary::{CodeAmount, CodeRow, CodeTable};
use flamestore_flamegraph::tree::OTHER;
use flamestore_flamegraph::{ProfileMerge, Tree};
use flamestore_model::frame::{
    CodeKind, Frame, OwnCode, function_of, library_may_lack_path, may_be_foreign, selecting_name,
};
use flamestore_model::{Fault, QuantityKind};
use flamestore_report::costs::CostRow;
use foldhash::{HashMap, HashSet};

use super::rows::{Names, Rank, Row, RowName, Rows, Scales};
use super::{CostsRequest, Part, Parts, RowChoice};
use crate::advice::{BY_WASTE, amounts_by_rule};

/// The memory of the total of a library beside its name.
const LIBRARY_BYTES: usize = 128;

/// Each row has a cost in both ranges.
pub(super) struct Table {
    request: Arc<CostsRequest>,
    pub(super) choice: RowChoice,
    pub(super) rows: Rows,
    /// Some cost may be too high, and no samples remain to tell.
    pub(super) has_upper_bounds: bool,
    own_code: Arc<[String]>,
    /// The totals of the libraries that look like own code, by service and library.
    own_totals: BTreeMap<String, BTreeMap<String, f64>>,
}

/// A row that may be in the answer.
pub(super) struct ChosenRow {
    id: u64,
    pub(super) row: CostRow,
}

impl ChosenRow {
    pub(super) fn rank(&self) -> Rank<'_> {
        let CostRow { name, library, file, cost, .. } = &self.row;
        let name = RowName {
            name,
            library: library.as_deref().unwrap_or_default(),
            file: file.as_deref().unwrap_or_default(),
        };
        Rank { cost: *cost, id: self.id, name }
    }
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

    /// Returns whether a frame is of the chosen function, if there is one. `function` is its name in a row.
    fn selects_function(&self, frame: Frame<'_>, function: &str) -> bool {
        let Some(wanted) = &self.function else { return true };
        let may_have_name = frame.name.contains(wanted) || function.contains(wanted) || frame.name.contains(['<', '[']);
        frame.has_label(wanted) || (may_have_name && frame.is_selected_by(wanted))
    }

    /// Returns whether only the samples tell if a function of a summary has the chosen label.
    pub(super) fn may_be_other_file(&self, row: &CodeRow<'_>) -> bool {
        self.function.as_ref().is_some_and(|wanted| frame_of(row).may_have_label(wanted))
    }

    /// Like [`RowChoice::row_of`], for a row of a summary. It also checks the function.
    fn row_of_stored<'a>(&self, row: &CodeRow<'a>, value: &'a str) -> Option<RowName<'a>> {
        let is_selected = self.selects_function(frame_of(row), row.function) || self.may_be_other_file(row);
        if is_selected { self.row_of(name_of(row), value) } else { None }
    }

    /// Returns the row for which a selected function counts. `value` is that of the label.
    fn row_of<'a>(&self, code: RowName<'a>, value: &'a str) -> Option<RowName<'a>> {
        // Summaries of version 1 have no files.
        let is_file = |wanted: &String| code.file.is_empty() || wanted == code.file;
        let is_chosen =
            self.library.as_ref().is_none_or(|wanted| wanted == code.library) && self.file.as_ref().is_none_or(is_file);
        is_chosen.then(|| match &*self.by {
            "function" => code,
            "library" => RowName { name: code.library, ..RowName::default() },
            _ => RowName { name: value, ..RowName::default() },
        })
    }
}

fn frame_of<'a>(row: &CodeRow<'a>) -> Frame<'a> {
    Frame { file: row.file, ..Frame::named(row.function) }
}

fn name_of<'a>(row: &CodeRow<'a>) -> RowName<'a> {
    RowName { name: row.function, library: row.library, file: row.file }
}

pub(super) fn wrong_id(part: &Part) -> Fault {
    Fault::corrupt(format!("the id of a function of {} in a summary does not fit its names", part.service))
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
            has_upper_bounds: false,
            own_code: own_code.into(),
            own_totals: BTreeMap::new(),
        }
    }

    /// Returns whether the kind of a function in the answer depends on the totals of all libraries.
    pub(super) fn needs_libraries(&self) -> bool {
        let is_open = |names: &Names| names.kind == Some(CodeKind::Own) && may_be_foreign(&names.library);
        self.choice.has_kinds() && self.rows.candidates().any(|(_, names)| is_open(names))
    }

    pub(super) fn add_profile(&mut self, profile: &ProfileMerge, part: &Part, scales: Scales) -> Result<(), Fault> {
        let own = OwnCode { prefixes: &self.own_code, service: &part.service };
        let mut kinds = HashMap::default();
        let mut has_packages = false;
        let costs = profile.cost_by(|frame: Frame<'_>| {
            // The rest of truncated stacks may be any code.
            let is_rest = frame.name == OTHER && frame.file.is_empty() && frame.binary.is_empty();
            let origin = frame.origin(own);
            has_packages = has_packages || (origin.kind == CodeKind::Own && may_be_foreign(&origin.library));
            let function = function_of(frame.name);
            if !self.choice.selects_function(frame, &function) {
                return None;
            }
            let code = RowName {
                name: &function,
                library: if is_rest { OTHER } else { &origin.library },
                file: frame.file_beside_name(),
            };
            let RowName { name, library, file } = self.choice.row_of(code, &part.value)?;
            let key = (name.to_owned(), library.to_owned(), file.to_owned());
            if !is_rest {
                kinds.entry(key.clone()).or_insert(origin.kind);
            }
            Some(key)
        });
        if has_packages && self.choice.has_kinds() {
            for (library, total) in profile.own_totals(|frame| frame.origin(own)) {
                self.add_own_total(&part.service, &library, total * scales.of_both())?;
            }
        }
        let mut rows = Vec::with_capacity(costs.len());
        for (key, cost) in &costs {
            let (name, library, file) = key;
            let name = RowName { name, library, file };
            rows.push(NamedAmount { name, kind: kinds.get(key).copied(), amount: CodeAmount::of(*cost, 1.0) });
        }
        self.add_named(part, &rows, scales)
    }

    /// Adds the whole cost of each part to the row of its value.
    pub(super) fn add_whole(&mut self, all: &[Arc<Parts>]) -> Result<(), Fault> {
        for types in all.chunk_by(|a, b| a.side == b.side) {
            for part in types.iter().flat_map(|of_type| &of_type.parts) {
                let name = RowName { name: &part.value, ..RowName::default() };
                let amount = CodeAmount { own: part.cost, total: part.cost };
                self.add_named(part, &[NamedAmount { name, kind: None, amount }], Scales::of(types[0].side, 1.0))?;
            }
            self.rows.end_range();
        }
        Ok(())
    }

    /// Adds the functions of a rule.
    pub(super) fn add_waste(
        &mut self,
        rule: &str,
        amount: CodeAmount,
        part: &Part,
        scales: Scales,
    ) -> Result<(), Fault> {
        let name = RowName { name: &part.value, library: rule, file: "" };
        self.add_named(part, &[NamedAmount { name, kind: None, amount }], scales)
    }

    /// Adds the rules of advice in a tree with origins.
    pub(super) fn add_waste_of(&mut self, tree: &Tree, part: &Part, scales: Scales) -> Result<(), Fault> {
        amounts_by_rule(tree).into_iter().try_for_each(|(rule, amount)| self.add_waste(rule, amount, part, scales))
    }

    fn add_named(&mut self, part: &Part, rows: &[NamedAmount<'_>], scales: Scales) -> Result<(), Fault> {
        for row in rows {
            let mut identity = row.name;
            // Libraries of different languages can share a name, such as `os`.
            if self.choice.by == "library" {
                identity.library = row.kind.map_or("", CodeKind::words);
            }
            self.rows.add_named(part, identity.with_amount(row.amount), scales, || Names::of(row.name, row.kind))?;
        }
        Ok(())
    }

    /// Returns whether a function of a summary counts for a row.
    pub(super) fn selects(&self, row: &CodeRow<'_>) -> bool {
        self.choice.row_of_stored(row, "").is_some()
    }

    /// Adds rows of a table of a summary.
    pub(super) fn add_code(
        &mut self,
        code: CodeTable,
        rows: &[CodeRow<'_>],
        part: &Part,
        scales: Scales,
    ) -> Result<(), Fault> {
        let prefixes = self.own_code.clone();
        let own = OwnCode { prefixes: &prefixes, service: &part.service };
        if code == CodeTable::Libraries && self.choice.has_kinds() {
            for row in rows.iter().filter(|row| own.configured(row.library, row.kind) == CodeKind::Own) {
                self.add_own_total(&part.service, row.library, row.amount.total * scales.of_both())?;
            }
        }
        if code != self.choice.code() {
            return Ok(());
        }
        let mut named = Vec::with_capacity(rows.len());
        for row in rows {
            if let Some(name) = self.choice.row_of_stored(row, &part.value) {
                named.push(NamedAmount { name, kind: Some(own.configured(row.library, row.kind)), amount: row.amount });
            }
        }
        self.add_named(part, &named, scales)
    }

    /// Gives its names to a function that was added by its id.
    pub(super) fn set_names(&mut self, row: &CodeRow<'_>, part: &Part) -> Result<(), Fault> {
        let own = OwnCode { prefixes: &self.own_code, service: &part.service };
        let names = Names::of(name_of(row), Some(own.configured(row.library, row.kind)));
        if self.rows.set_names(row.id(), names) { Ok(()) } else { Err(wrong_id(part)) }
    }

    fn add_own_total(&mut self, service: &str, library: &str, total: f64) -> Result<(), Fault> {
        if let Some(sum) = self.own_totals.get_mut(service).and_then(|totals| totals.get_mut(library)) {
            *sum += total;
            return Ok(());
        }
        self.rows.reserve(LIBRARY_BYTES + library.len())?;
        self.own_totals.entry(service.to_owned()).or_default().insert(library.to_owned(), total);
        Ok(())
    }

    /// Returns the libraries that look like own code, but have most of their total in services that depend on them.
    fn foreign_libraries(&self) -> HashSet<String> {
        let mut balances: HashMap<&str, f64> = HashMap::default();
        for (service, totals) in &self.own_totals {
            let foreign = OwnCode { prefixes: &self.own_code, service }.foreign(totals);
            for (library, &total) in totals {
                *balances.entry(library).or_default() += if foreign.contains(&**library) { total } else { -total };
            }
        }
        balances.into_iter().filter(|(_, balance)| *balance > 0.0).map(|(library, _)| library.to_owned()).collect()
    }

    /// Returns the rows of this pass that may be in the answer.
    pub(super) fn into_rows(self, quantity: QuantityKind) -> Vec<ChosenRow> {
        let by = &*self.choice.by;
        let foreign = self.foreign_libraries();
        let own = OwnCode { prefixes: &self.own_code, service: "" };
        let row = |(row, Names { name, library, file, kind }): (&Row, &Names)| {
            let of_kind = if by == "library" { name } else { library };
            let is_by_name = if by == "library" {
                own.infers(name) || (library_may_lack_path(name) && own.includes(name).is_none())
            } else {
                own.guesses(name, library)
            };
            let is_kind_inferred = self.choice.has_kinds() && *kind == Some(CodeKind::Own) && is_by_name;
            let kind = if is_kind_inferred && foreign.contains(of_kind) { Some(CodeKind::Dependency) } else { *kind };
            let last_ms = row.first_ms.saturating_add(row.length_ms.into());
            let reported = CostRow {
                name: name.clone(),
                library: (by == "function" || by == BY_WASTE).then(|| library.clone()),
                file: (!file.is_empty()).then(|| file.clone()),
                kind: if self.choice.has_kinds() { kind } else { None },
                is_kind_inferred,
                cost: row.cost,
                earlier: self.request.compare_ms.map(|_| row.earlier),
                is_estimate: row.is_estimate,
                is_short_run: self.request.reads_as_amount(quantity, row.first_ms, last_ms),
                running_seconds: None,
            };
            ChosenRow { id: row.id, row: reported }
        };
        self.rows.candidates().map(row).collect()
    }
}

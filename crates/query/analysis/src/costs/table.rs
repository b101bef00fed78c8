//! The rows of a report of costs, and the frames that count for them.

use std::collections::BTreeMap;
use std::hash::BuildHasher;
use std::ops::Range;

use flamestore_flamegraph::ProfileMerge;
use flamestore_flamegraph::summary::{CodeAmount, CodeRow, CodeTable};
use flamestore_flamegraph::tree::OTHER;
use flamestore_model::frame::{CodeKind, Frame, OwnCode, function_of, may_be_foreign, names_of, selecting_name};
use flamestore_model::measure::is_estimate;
use flamestore_model::{Fault, QuantityKind};
use flamestore_report::costs::{CostRow, RowCost};
use foldhash::quality::FixedState;
use foldhash::{HashMap, HashSet};

use super::{CostsRequest, Part, RowChoice};
use crate::advice::{BY_WASTE, rule_of};

/// The memory of a row beside its names.
const ROW_BYTES: usize = 256;
/// The hashes of the keys of rows. A pass has at least one, which limits the number of passes.
pub(super) const ALL_HASHES: Range<u64> = 0..256;

/// Each row has a cost in both ranges.
#[derive(Clone)]
pub(super) struct Table {
    pub(super) choice: RowChoice,
    /// The range whose costs are being added: 0, or 1 for the earlier one.
    pub(super) side: usize,
    pub(super) kind: QuantityKind,
    own_code: Vec<String>,
    /// By the name, the library and the file, with zero bytes between them.
    rows: HashMap<String, Row>,
    /// The rows of this pass. The range shrinks until they fit.
    hashes: Range<u64>,
    /// The totals of the libraries that look like own code, by service and library.
    own_totals: BTreeMap<String, BTreeMap<String, f64>>,
    /// Whether the kind of a row depends on `own_totals`.
    needs_libraries: bool,
    /// A buffer, because summaries add millions of rows.
    key: String,
    free_bytes: usize,
}

#[derive(Clone)]
struct Row {
    kind: Option<CodeKind>,
    costs: [RowCost; 2],
    is_estimate: bool,
    /// The start and the end of the data of its parts in the first range.
    first_ms: i64,
    last_ms: i64,
}

/// The texts that name a row.
#[derive(Clone, Copy, Default)]
struct RowName<'a> {
    name: &'a str,
    library: &'a str,
    file: &'a str,
}

impl RowChoice {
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

impl Table {
    pub(super) fn new(mut choice: RowChoice, own_code: Vec<String>, free_bytes: usize, hashes: Range<u64>) -> Self {
        choice.function = choice.function.map(|name| selecting_name(&name).into_owned());
        Table {
            choice,
            side: 0,
            kind: QuantityKind::Rate,
            own_code,
            rows: HashMap::default(),
            hashes,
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
        for (key, cost) in &costs {
            let (name, library, file) = key;
            self.add(RowName { name, library, file }, kinds.get(key).copied(), part, CodeAmount::of(*cost, scale))?;
        }
        Ok(())
    }

    /// Adds the whole cost of a part to the row of its value.
    pub(super) fn add_whole(&mut self, part: &Part) -> Result<(), Fault> {
        self.add(
            RowName { name: &part.value, ..RowName::default() },
            None,
            part,
            CodeAmount { own: part.cost, total: part.cost },
        )
    }

    /// Adds a row of a table of a summary. An amount times `scale` is its cost. Returns whether the row counts.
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
                CodeTable::Libraries => self.add_own_total(&part.service, row.library, row.amount.total * scale)?,
            }
        }
        let name = RowName { name: row.function, library: row.library, file: row.file };
        let found = self.choice.row_of(row.function, name, &part.value);
        let Some(name) = found.filter(|_| code == self.choice.code()) else { return Ok(false) };
        self.add(name, Some(kind), part, CodeAmount { own: row.amount.own * scale, total: row.amount.total * scale })?;
        Ok(true)
    }

    fn add_own_total(&mut self, service: &str, library: &str, total: f64) -> Result<(), Fault> {
        if let Some(sum) = self.own_totals.get_mut(service).and_then(|totals| totals.get_mut(library)) {
            *sum += total;
            return Ok(());
        }
        self.make_room(library.len())?;
        self.free_bytes -= ROW_BYTES + library.len();
        self.own_totals.entry(service.to_owned()).or_default().insert(library.to_owned(), total);
        self.needs_libraries |= may_be_foreign(library);
        Ok(())
    }

    /// Leaves rows to later passes until another one fits.
    fn make_room(&mut self, name_bytes: usize) -> Result<(), Fault> {
        while self.free_bytes < ROW_BYTES + name_bytes {
            let Range { start, end } = self.hashes;
            if end - start == 1 {
                let advice = "select fewer services, or use by=library";
                return Err(Fault::invalid(format!("the rows do not fit into querier.max_query_bytes: {advice}")));
            }
            self.hashes.end -= (end - start).div_ceil(4);
            for (key, _) in self.rows.extract_if(|key, _| !self.hashes.contains(&hash_of(key))) {
                self.free_bytes += ROW_BYTES + key.len();
            }
        }
        Ok(())
    }

    /// Returns the rows for the next pass, which are as many as those of this one. The range is empty after the last pass.
    pub(super) fn next_hashes(&self) -> Range<u64> {
        let Range { start, end } = self.hashes;
        end..ALL_HASHES.end.min(end + (end - start))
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

    fn add(&mut self, name: RowName<'_>, kind: Option<CodeKind>, part: &Part, cost: CodeAmount) -> Result<(), Fault> {
        self.key.clear();
        self.key.extend([name.name, "\0", name.library, "\0", name.file]);
        if let Some(row) = self.rows.get_mut(&self.key) {
            row.add(self.side, part, cost);
            return Ok(());
        }
        if self.hashes.contains(&hash_of(&self.key)) {
            self.make_room(self.key.len())?;
        }
        if !self.hashes.contains(&hash_of(&self.key)) {
            return Ok(());
        }
        self.free_bytes -= ROW_BYTES + self.key.len();
        let mut row =
            Row { kind, costs: Default::default(), is_estimate: false, first_ms: i64::MAX, last_ms: i64::MIN };
        row.add(self.side, part, cost);
        self.rows.insert(self.key.clone(), row);
        Ok(())
    }

    pub(super) fn into_rows(self, request: &CostsRequest) -> Vec<CostRow> {
        let by = &*self.choice.by;
        let foreign = self.foreign_libraries();
        let row = |(key, row): (String, Row)| {
            let Row { kind, costs: [cost, earlier], is_estimate, first_ms, last_ms } = row;
            let (rest, file) = key.rsplit_once('\0').unwrap_or_default();
            let (name, library) = rest.rsplit_once('\0').unwrap_or_default();
            let is_foreign =
                kind == Some(CodeKind::Own) && foreign.contains(if by == "library" { name } else { library });
            let kind = if is_foreign { Some(CodeKind::Dependency) } else { kind };
            CostRow {
                name: name.to_owned(),
                library: (by == "function" || by == BY_WASTE).then(|| library.to_owned()),
                file: (!file.is_empty()).then(|| file.to_owned()),
                kind: kind.filter(|_| self.choice.has_kinds()),
                cost,
                earlier: request.compare_ms.map(|_| earlier),
                is_estimate,
                is_short_run: request.reads_as_amount(self.kind, first_ms, last_ms),
            }
        };
        self.rows.into_iter().map(row).collect()
    }
}

fn hash_of(key: &str) -> u64 {
    FixedState::default().hash_one(key) % ALL_HASHES.end
}

impl Row {
    fn add(&mut self, side: usize, part: &Part, cost: CodeAmount) {
        self.costs[side].own += cost.own;
        self.costs[side].total += cost.total;
        if side == 0 {
            self.is_estimate |= is_estimate(part.measured_share);
            self.first_ms = self.first_ms.min(part.first_ms);
            self.last_ms = self.last_ms.max(part.last_ms);
        }
    }
}

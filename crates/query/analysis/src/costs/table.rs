//! The rows of a report of costs, and the frames that count for them.

use flamestore_flamegraph::summary::CodeRow;
use flamestore_flamegraph::{CodeCost, ProfileMerge};
use flamestore_model::Fault;
use flamestore_model::frame::{CodeKind, Frame, OwnCode, function_of, names_of};
use flamestore_report::costs::{CostRow, RowCost};
use foldhash::HashMap;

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
    /// A buffer, because summaries add millions of rows.
    key: String,
    free_bytes: usize,
}

impl RowChoice {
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
    pub(super) fn new(choice: RowChoice, own_code: Vec<String>, free_bytes: usize) -> Self {
        Table { choice, side: 0, own_code, rows: HashMap::default(), key: String::new(), free_bytes }
    }

    /// A value times `scale` is its cost.
    pub(super) fn add_profile(&mut self, profile: &ProfileMerge, part: &Part, scale: f64) -> Result<(), Fault> {
        let mut kinds = HashMap::default();
        let costs = profile.cost_by(|frame: Frame<'_>| {
            let origin = frame.origin(OwnCode { prefixes: &self.own_code, service: &part.service });
            let function = function_of(frame.name);
            let (name, library) = self.choice.row_of(frame.name, &function, &origin.library, &part.value)?;
            let key = (name.to_owned(), library.to_owned());
            kinds.entry(key.clone()).or_insert(origin.kind);
            Some(key)
        });
        costs.iter().try_for_each(|(key, cost)| self.add(&key.0, &key.1, kinds.get(key).copied(), scaled(*cost, scale)))
    }

    /// Adds a row of a summary. Returns whether it counts.
    pub(super) fn add_code(&mut self, row: CodeRow<'_>, value: &str, scale: f64) -> Result<bool, Fault> {
        let Some((name, library)) = self.choice.row_of(row.function, row.function, row.library, value) else {
            return Ok(false);
        };
        let is_own = self.own_code.iter().any(|prefix| !prefix.is_empty() && row.library.starts_with(prefix));
        self.add(name, library, Some(if is_own { CodeKind::Own } else { row.kind }), scaled(row.cost, scale))?;
        Ok(true)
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
        self.free_bytes = self.free_bytes.checked_sub(ROW_BYTES + self.key.len()).ok_or_else(|| {
            Fault::invalid("the rows do not fit into querier.max_query_bytes: select fewer services, or use by=library")
        })?;
        let mut sums = [RowCost::default(); 2];
        sums[self.side] = cost;
        self.rows.insert(self.key.clone(), (kind, sums));
        Ok(())
    }

    pub(super) fn into_rows(self, has_earlier: bool) -> Vec<CostRow> {
        let by = &*self.choice.by;
        let row = |(key, (kind, [cost, earlier])): (String, (Option<CodeKind>, [RowCost; 2]))| {
            let (name, library) = key.rsplit_once('\0').unwrap_or_default();
            CostRow {
                name: name.to_owned(),
                library: (by == "function").then(|| library.to_owned()),
                kind: kind.filter(|_| matches!(by, "function" | "library")),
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

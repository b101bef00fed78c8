//! The tool `top_functions`.

use std::cmp::Reverse;

use flamestore_analysis::quantities::WeightedTree;
use flamestore_analysis::search::Search;
use flamestore_flamegraph::{FunctionTable, FunctionTableRow};
use flamestore_model::Fault;
use flamestore_model::frame::unnamed_binary;
use flamestore_model::time::HOUR_MS;
use flamestore_tasks::blocking;

use crate::arguments::Arguments;
use crate::links::pair;
use crate::page::{Page, Table, fraction, header, percentage};
use crate::tools::Tool;
use crate::{Toolbox, names};

/// A smaller share of frames without names is not mentioned.
const MIN_UNNAMED: f64 = 0.01;

impl Toolbox {
    pub(crate) async fn top_functions(&self, arguments: &Arguments) -> Result<Page, Fault> {
        let scope = self.scope(arguments, self.period(arguments, HOUR_MS)?).await?;
        let WeightedTree { tree, quantity } = self.stacks(&scope).await?;
        let mut parameters = scope.link_parameters();
        parameters.extend(arguments.get("name_filter").map(|filter| pair("search", filter)));
        let arguments = arguments.clone();
        let link = self.links.to("explore", parameters);
        blocking(move || {
            let functions = FunctionTable::of(&tree);
            let filter = arguments.get("name_filter").unwrap_or_default();
            let search = Search::new(filter, Vec::new());
            let mut found: Vec<_> = functions.rows.iter().filter(|row| search.finds(&row.name)).collect();
            if arguments.get("sort_by") == Some("total") {
                found.sort_by_key(|row| Reverse(row.total));
            }
            let Some(first) = found.first() else {
                let near = names::suggestions(filter, &all_names(&functions));
                return Err(Fault::invalid(format!("no function matches {}; {near}", names::quoted(filter))));
            };
            let share = |value| fraction(value, functions.total);
            let cells = |value| [percentage(share(value)), scope.show(&quantity.summary, share(value))];
            let row = |row: &&FunctionTableRow| {
                let name = [arguments.shown(&row.name)];
                (share(row.self_value), [&cells(row.self_value)[..], &cells(row.total), &name].concat())
            };
            let table = Table {
                header: header(&["self%", "self", "total%", "total", "function"]),
                rows: found.iter().take(arguments.max_rows()).map(row).collect(),
                all: (found.len(), found.iter().map(|row| share(row.self_value)).sum()),
                words: ("functions", "the total as their self value"),
            };
            let mut notes = scope.notes(&quantity.summary);
            if found.len() < functions.rows.len() {
                let count = functions.rows.len() - found.len();
                let rest = percentage(1.0 - table.all.1);
                notes.push(format!(
                    "name_filter hides {count} functions, with {rest} of the total as their self value."
                ));
            }
            let unnamed = functions.rows.iter().filter(|row| unnamed_binary(&row.name).is_some());
            let unnamed: f64 = unnamed.map(|row| share(row.self_value)).sum();
            if unnamed >= MIN_UNNAMED {
                notes.push(format!(
                    "{} of the total is in native code without names (binary+0xaddress). `flamectl debuginfo missing` \
                     lists the files to upload.",
                    percentage(unnamed)
                ));
            }
            let mut next = scope.arguments.clone().with("function", names::argument(&first.name));
            scope.id.into_iter().for_each(|id| next.set("id", id.to_string()));
            Ok(Page { notes, tables: vec![table], next: (Tool::CallersCallees, next), link })
        })
        .await?
    }
}

/// Returns the names of a table, the largest self value first.
pub(crate) fn all_names(functions: &FunctionTable) -> Vec<&str> {
    functions.rows.iter().map(|row| row.name.as_str()).collect()
}

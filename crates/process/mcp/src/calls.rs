//! The tool `callers_callees`.

use std::cmp::Reverse;

use flamestore_analysis::quantities::WeightedTree;
use flamestore_flamegraph::{FunctionTable, Half, HalfNode, Sandwich};
use flamestore_model::Fault;
use flamestore_model::time::HOUR_MS;
use flamestore_tasks::blocking;

use crate::arguments::Arguments;
use crate::functions::all_names;
use crate::links::pair;
use crate::page::{Page, Table, fraction, header, percentage};
use crate::tools::Tool;
use crate::{Toolbox, names};

/// The size of each half of the sandwich. Lighter calls are counted together.
const MAX_NODES: usize = 50_000;

impl Toolbox {
    pub(crate) async fn callers_callees(&self, arguments: &Arguments) -> Result<Page, Fault> {
        let scope = self.scope(arguments, self.period(arguments, HOUR_MS)?).await?;
        let WeightedTree { tree, quantity } = self.stacks(&scope).await?;
        let arguments = arguments.clone();
        let links = self.links.clone();
        blocking(move || {
            let functions = FunctionTable::of(&tree);
            let function = names::function(arguments.get("function").unwrap_or_default(), &all_names(&functions))?;
            let sandwich = Sandwich::of(&tree, function, MAX_NODES);
            // A stack with recursion counts once for each call.
            let of_calls = sandwich.callees.0.first().map_or(0, |root| root.total);
            let show = |value: i64| scope.show(&quantity.summary, fraction(value, tree.total()));
            let table = |half: &Half, column: &str, noun: &'static str| {
                let mut calls: Vec<_> = half.0.iter().skip(1).filter(|node| node.parent == 0).collect();
                calls.sort_by_key(|node| (node.truncated, Reverse(node.total)));
                let share = |node: &&HalfNode| fraction(node.total, of_calls);
                let row = |node: &&HalfNode| {
                    let name = if node.truncated { "(many small ones)" } else { &sandwich.names[node.name] };
                    (share(node), vec![percentage(share(node)), show(node.total), arguments.shown(name)])
                };
                Table {
                    header: header(&[
                        "share",
                        if scope.id.is_some() || quantity.summary.is_short_run { "sum" } else { "mean" },
                        column,
                    ]),
                    rows: calls.iter().take(arguments.max_rows()).map(row).collect(),
                    all: (calls.len(), calls.iter().map(share).sum()),
                    words: (noun, "the function"),
                }
            };
            let part =
                |value| format!("{} ({} of the total)", show(value), percentage(fraction(value, functions.total)));
            let mut notes = scope.notes(&quantity.summary);
            let recursion =
                if of_calls > sandwich.total { " It is recursive: the tables count each call." } else { "" };
            notes.push(format!(
                "With callees: {}. Self: {}.{recursion}",
                part(sandwich.total),
                part(sandwich.self_value)
            ));
            notes.push(format!("Function: {}", arguments.shown(function)));
            let tables =
                vec![table(&sandwich.callers, "caller", "callers"), table(&sandwich.callees, "callee", "callees")];
            Ok(Page {
                notes,
                tables,
                next: (Tool::Series, scope.arguments.clone().with("function", names::argument(function))),
                link: links.to("explore", [scope.link_parameters(), vec![pair("fn", function)]].concat()),
            })
        })
        .await?
    }
}

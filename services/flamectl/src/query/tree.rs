//! Prints the call tree as indented text.

use std::io::{self, Write};

use flamestore_model::measure::percent;

use crate::answer::{Order, Stacks, walk};
use crate::columns::Lines;
use crate::paint::Paint;

/// Writes a line for each node. Callees are below their caller, and those with the largest totals are first.
pub(crate) fn write(out: &mut dyn Write, answer: &Stacks, paint: Paint) -> io::Result<()> {
    let tree = &answer.tree;
    let values = answer.values();
    let totals = tree.totals();
    let show = values.column(totals.iter().chain(tree.self_values()).copied());
    let value = |values: &[i64], node: u32| values.get(node as usize).copied().unwrap_or(0);
    let share = |node: u32| percent(value(&totals, node), values.whole);
    let steps = walk(tree, &totals, Order::ByTotal);
    // Text for each depth: a vertical line if more siblings follow, and spaces otherwise.
    let mut rails: Vec<&str> = Vec::new();
    let mut rows = Vec::new();
    for step in &steps {
        let mut name = "total".to_owned();
        if step.depth > 0 {
            rails.truncate(step.depth - 1);
            let branch = if step.is_last { "└─ " } else { "├─ " };
            name = format!("{}{branch}{}", rails.concat(), tree.name_of(step.node));
            rails.push(if step.is_last { "   " } else { "│  " });
        }
        let own = show(value(tree.self_values(), step.node));
        rows.push([show(value(&totals, step.node)), format!("{:.2}%", share(step.node)), own, name]);
    }
    let lines = Lines::of(["TOTAL", "TOTAL %", "SELF", "FUNCTION"], &rows);
    writeln!(out, "{}", paint.head(&lines.head))?;
    steps.iter().zip(&lines.rows).try_for_each(|(step, line)| writeln!(out, "{}", paint.heat(share(step.node), line)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answer::tests::stacks;
    use crate::golden;

    #[test]
    fn the_tree_is_as_it_was() {
        let mut out = Vec::new();
        write(&mut out, &stacks(), Paint::OFF).unwrap();
        golden::check("query.tree", &String::from_utf8(out).unwrap());
    }
}

//! Prints the call tree as indented text.

use std::io::{self, Write};

use flamestore_model::measure::percent;

use crate::answer::{Order, Stacks, Step, walk};
use crate::columns::Lines;
use crate::paint::Paint;

/// Writes a line for each node. Callees are below their caller, and those with the largest totals are first.
/// It leaves out the nodes whose total is below `min_percent`.
pub(crate) fn write(out: &mut dyn Write, answer: &Stacks, min_percent: f64, paint: Paint) -> io::Result<()> {
    let tree = &answer.tree;
    let values = answer.values();
    let totals = tree.totals();
    let show = values.column(totals.iter().chain(tree.self_values()).copied());
    let value = |values: &[i64], node: u32| values.get(node as usize).copied().unwrap_or(0);
    let share = |node: u32| percent(value(&totals, node), values.whole);
    let mut steps = walk(tree, &totals, Order::ByTotal);
    let nodes = steps.len();
    steps.retain(|step| step.depth == 0 || share(step.node) >= min_percent);
    mark_last_siblings(&mut steps);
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
    for (step, line) in steps.iter().zip(&lines.rows) {
        writeln!(out, "{}", paint.heat(share(step.node), line))?;
    }
    if steps.len() < nodes {
        let left = format!("… and {} more below {min_percent} %; --max-nodes N shows them", nodes - steps.len());
        writeln!(out, "{}", paint.faint(&left))?;
    }
    Ok(())
}

fn mark_last_siblings(steps: &mut [Step]) {
    // By depth: whether a sibling follows.
    let mut has_later = Vec::new();
    for step in steps.iter_mut().rev() {
        has_later.resize(step.depth + 1, false);
        step.is_last = !std::mem::replace(&mut has_later[step.depth], true);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answer::tests::stacks;
    use crate::golden;

    #[test]
    fn the_tree_is_as_it_was() {
        let mut out = Vec::new();
        write(&mut out, &stacks(), 0.0, Paint::OFF).unwrap();
        golden::check("query.tree", &String::from_utf8(out).unwrap());
    }
}

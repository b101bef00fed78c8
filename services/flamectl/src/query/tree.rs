//! Prints the call tree as indented text.

use std::io::{self, Write};

use flamestore_model::measure::percent;

use crate::answer::{Order, Stacks, walk};
use crate::columns::plain;
use crate::paint::Paint;

/// Writes a line for each node. Callees are below their caller, and those with the largest totals are first.
pub(crate) fn write(out: &mut dyn Write, answer: &Stacks, paint: Paint) -> io::Result<()> {
    let (tree, shown) = (&answer.tree, answer.values());
    let (whole, width) = (shown.whole, shown.width());
    let totals = tree.totals();
    let value = |values: &[i64], node: u32| values.get(node as usize).copied().unwrap_or(0);
    writeln!(
        out,
        "{}",
        paint.head(&format!("{:>width$} {:>7} {:>width$}  {}", "TOTAL", "TOTAL %", "SELF", "FUNCTION"))
    )?;
    // Text for each depth: a vertical line if more siblings follow, and spaces otherwise.
    let mut rails: Vec<&str> = Vec::new();
    for step in walk(tree, &totals, Order::ByTotal) {
        let (total, own) = (value(&totals, step.node), value(tree.self_values(), step.node));
        let share = percent(total, whole);
        let total = paint.heat(share, &format!("{:>width$} {share:>6.2}%", shown.show(total)));
        write!(out, "{total} {:>width$}  ", shown.show(own))?;
        if step.depth == 0 {
            writeln!(out, "total")?;
            continue;
        }
        rails.truncate(step.depth - 1);
        let branch = if step.is_last { "└─ " } else { "├─ " };
        writeln!(out, "{}{}", paint.faint(&format!("{}{branch}", rails.concat())), plain(tree.name_of(step.node)))?;
        rails.push(if step.is_last { "   " } else { "│  " });
    }
    Ok(())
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

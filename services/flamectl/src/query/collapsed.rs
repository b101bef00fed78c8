//! Writes folded stacks: one line such as `main;work;decode 450000000` for each stack.

use std::io::{self, Write};

use flamestore_flamegraph::Tree;
use flamestore_flamegraph::collapsed::Lines;

/// Writes a line for each stack with a self value, sorted by name.
///
/// Replaces `;` and line breaks in names by `:` and spaces, because they are separators of the format.
pub(crate) fn write(out: &mut dyn Write, tree: &Tree) -> io::Result<()> {
    Lines::of(tree).try_for_each(|line| out.write_all(line.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answer::tests::{folded, stacks, tree};
    use crate::golden;

    #[test]
    fn the_collapsed_form_is_as_it_was() {
        golden::check("query.collapsed", &(folded(&stacks().tree).join("\n") + "\n"));
    }

    #[test]
    fn a_name_cannot_break_a_line() {
        let mut out = Vec::new();
        let mut merger = flamestore_flamegraph::TreeMerger::default();
        merger.add_child(0, "a;b\nc", 5);
        write(&mut out, &merger.finish()).unwrap();
        assert_eq!(out, b"a:b c 5\n");
        assert_eq!(folded(&tree(&["b 1", "a;c 2", "a 3"])), ["a 3", "a;c 2", "b 1"]);
    }
}

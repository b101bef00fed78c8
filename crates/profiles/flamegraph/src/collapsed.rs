//! Collapsed stacks: one line such as `main;work;decode 450000000` for each stack.

use std::borrow::Borrow;

use crate::children::Children;
use crate::tree::Tree;

/// The lines of a tree, each with its line break, sorted by name. They are made one at a time, because the text repeats
/// the callers of each stack and can be far larger than the tree.
///
/// `;` and line breaks in names become `:` and spaces, because they are separators of the format.
pub struct Lines<T> {
    tree: T,
    children: Children,
    /// Nodes to visit, each with the length of its callers' text.
    todo: Vec<(u32, usize)>,
    stack: String,
    /// The value that is written as 1.
    unit: i64,
}

impl<T: Borrow<Tree>> Lines<T> {
    pub fn of(tree: T) -> Self {
        let children = Children::of(tree.borrow());
        let todo = children.get(0).iter().rev().map(|node| (*node, 0)).collect();
        Lines { tree, children, todo, stack: String::new(), unit: 1 }
    }

    /// Gives all stacks a further root frame. The format has no comments, and every tool shows such a frame.
    #[must_use]
    pub fn below(mut self, frame: &str) -> Self {
        self.stack = frame.chars().map(without_separator).chain([';']).collect();
        for (_, callers) in &mut self.todo {
            *callers = self.stack.len();
        }
        self
    }

    /// Rounds the values to multiples of a unit. Stacks with less than half of it get no line.
    #[must_use]
    pub fn in_unit(self, unit: i64) -> Self {
        Lines { unit, ..self }
    }
}

impl<T: Borrow<Tree>> Iterator for Lines<T> {
    type Item = String;

    fn next(&mut self) -> Option<String> {
        let tree = self.tree.borrow();
        loop {
            let (node, callers) = self.todo.pop()?;
            self.stack.truncate(callers);
            self.stack.extend(tree.name_of(node).chars().map(without_separator));
            let value = tree.self_values()[node as usize].saturating_add(self.unit / 2) / self.unit;
            let line = (value != 0).then(|| format!("{} {value}\n", self.stack));
            self.stack.push(';');
            self.todo.extend(self.children.get(node).iter().rev().map(|child| (*child, self.stack.len())));
            if line.is_some() {
                return line;
            }
        }
    }
}

fn without_separator(c: char) -> char {
    match c {
        ';' => ':',
        '\n' | '\r' => ' ',
        c => c,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::TreeMerger;

    #[test]
    fn each_stack_with_a_value_is_one_line() {
        let mut merger = TreeMerger::default();
        merger.add_child(0, "z;b\nc", 5);
        let main = merger.add_child(0, "main", 0);
        let work = merger.add_child(main, "work", 3);
        merger.add_child(work, "leaf", 2);
        merger.add_child(main, "idle", 1);
        let tree = merger.finish();
        assert_eq!(Lines::of(&tree).below("a;b").last().unwrap(), "a:b;z:b c 5\n");
        let text: String = Lines::of(tree).collect();
        assert_eq!(text, "main;idle 1\nmain;work 3\nmain;work;leaf 2\nz:b c 5\n");
        assert_eq!(Lines::of(Tree::default()).next(), None);
    }
}

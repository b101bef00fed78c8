//! Finds the stacks that a flame graph does not tell apart, because they differ only in lines and addresses.

use crate::write::stream::{LocationRow, StackRow};

/// Maximum number of stacks or locations of a dataset (32 MiB). A larger one gets no totals by function.
const MAX_ROWS: usize = 4 << 20;
/// Marks a stack with a location without lines. Debug information can name it later, so it stands only for itself.
const UNNAMED: u32 = 1 << 31;

/// The rows of one dataset must be added in the order of their ids, locations first.
#[derive(Default)]
pub(crate) struct SameFunctions {
    is_unnamed: Vec<bool>,
    /// The first stack of each node of the function tree, or 0.
    of_node: Vec<u32>,
    /// The result for each stack from 1 on.
    of_stack: Vec<u32>,
    is_too_large: bool,
}

impl SameFunctions {
    pub(crate) fn add_location(&mut self, location: &LocationRow<'_>) {
        if self.has_room(self.is_unnamed.len()) {
            self.is_unnamed.push(location.lines.is_empty());
        }
    }

    pub(crate) fn add_stack(&mut self, StackRow { parent_delta, location, fn_node }: StackRow) {
        if !self.has_room(self.of_stack.len().max(fn_node as usize)) {
            return;
        }
        let id = self.of_stack.len() as u32 + 1;
        let is_below_unnamed = self.entry(id.saturating_sub(parent_delta)) & UNNAMED != 0;
        if is_below_unnamed || self.is_unnamed.get(location as usize) != Some(&false) {
            return self.of_stack.push(id | UNNAMED);
        }
        self.of_node.resize(self.of_node.len().max(fn_node as usize + 1), 0);
        let first = &mut self.of_node[fn_node as usize];
        *first = if *first == 0 { id } else { *first };
        self.of_stack.push(*first);
    }

    /// Returns the first stack with the same functions.
    pub(crate) fn first_like(&self, stack: u32) -> u32 {
        self.entry(stack) & !UNNAMED
    }

    pub(crate) fn is_too_large(&self) -> bool {
        self.is_too_large
    }

    pub(crate) fn held_bytes(&self) -> usize {
        self.is_unnamed.capacity() + (self.of_node.capacity() + self.of_stack.capacity()) * size_of::<u32>()
    }

    fn entry(&self, stack: u32) -> u32 {
        self.of_stack.get((stack as usize).wrapping_sub(1)).copied().unwrap_or(0)
    }

    fn has_room(&mut self, rows: usize) -> bool {
        if rows >= MAX_ROWS {
            *self = SameFunctions { is_too_large: true, ..SameFunctions::default() };
        }
        !self.is_too_large
    }
}

#[cfg(test)]
mod tests {
    use flamestore_stacks::Line;

    use super::*;

    #[test]
    fn stacks_with_the_same_functions_are_joined_unless_they_have_a_frame_without_a_name() {
        let mut same = SameFunctions::default();
        for lines in [&[Line { function: 0, line: 1 }][..], &[Line { function: 0, line: 2 }], &[], &[]] {
            same.add_location(&LocationRow { mapping: None, address: 0, is_folded: false, lines });
        }
        // Two lines of a function call the same address of two builds, which calls the function again.
        for (parent_delta, location, fn_node) in [(1, 0, 1), (1, 2, 2), (1, 0, 3), (4, 1, 1), (1, 3, 2), (1, 0, 3)] {
            same.add_stack(StackRow { parent_delta, location, fn_node });
        }
        assert_eq!([0, 1, 2, 3, 4, 5, 6].map(|stack| same.first_like(stack)), [0, 1, 2, 3, 1, 5, 6]);
    }
}

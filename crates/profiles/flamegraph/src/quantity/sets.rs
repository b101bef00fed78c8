//! Union-find. The smallest element of a set stands for it.

/// The parent of each element.
#[derive(Debug, Default)]
pub(super) struct DisjointSets(Vec<u32>);

impl DisjointSets {
    pub(super) fn new(elements: usize) -> Self {
        DisjointSets((0..elements as u32).collect())
    }

    /// Adds an element in a set of its own, and returns it.
    pub(super) fn add(&mut self) -> u32 {
        let element = self.0.len() as u32;
        self.0.push(element);
        element
    }

    pub(super) fn find(&mut self, mut element: u32) -> u32 {
        while self.0[element as usize] != element {
            let grandparent = self.0[self.0[element as usize] as usize];
            self.0[element as usize] = grandparent;
            element = grandparent;
        }
        element
    }

    /// Returns whether the elements were in different sets.
    pub(super) fn join(&mut self, a: u32, b: u32) -> bool {
        let a = self.find(a);
        let b = self.find(b);
        self.0[a.max(b) as usize] = a.min(b);
        a != b
    }
}

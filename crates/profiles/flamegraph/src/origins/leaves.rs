//! Finds the functions with the largest self values, and the frames that select exactly the stacks of each.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeMap;

use flamestore_model::LeafFrame;
use flamestore_model::frame::shown_name;

use super::SplitName;
use crate::tree::{OTHER, Tree};

/// A row of the function table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeafFunction {
    pub label: String,
    /// No frame is in two functions.
    pub frames: Vec<LeafFrame>,
}

/// The label of each function, by its shown name and then by its stable file.
type LabelsByName<'a> = BTreeMap<Cow<'a, str>, BTreeMap<&'a str, Cow<'a, str>>>;

impl Tree {
    /// Returns at most `count` functions, the largest first. None has an empty name or the name [`OTHER`]. The tree must have
    /// its stored names, with files.
    pub fn largest_leaves(&self, count: usize) -> Vec<LeafFunction> {
        let mut values = vec![0i64; self.names.len()];
        for (name, value) in self.name.iter().zip(&self.self_values) {
            values[*name as usize] = values[*name as usize].saturating_add(*value);
        }
        let labels = self.name_labels();
        let mut by_name = LabelsByName::new();
        let mut sums = BTreeMap::<Cow<'_, str>, i64>::new();
        for (id, label) in labels.iter().enumerate() {
            let text = self.names.get(id as u32);
            let (name, file) = SplitName::parse(text).map_or((text, ""), |split| (split.name, split.file));
            let label = by_name.entry(shown_name(name)).or_default().entry(file).or_insert_with(|| shown_name(label));
            let sum = sums.entry(label.clone()).or_default();
            *sum = sum.saturating_add(values[id]);
        }
        sums.retain(|label, sum| *sum > 0 && !label.is_empty() && *label != OTHER);
        let mut largest = Vec::from_iter(sums);
        largest.sort_by_key(|(_, sum)| Reverse(*sum));
        largest.truncate(count);
        let mut functions = Vec::new();
        for (label, _) in largest {
            functions.push(LeafFunction { frames: frames_with(&label, &by_name), label: label.into_owned() });
        }
        functions
    }
}

/// Only namesakes get a file, because a filter with files loads all symbols of a block.
fn frames_with(label: &str, by_name: &LabelsByName<'_>) -> Vec<LeafFrame> {
    let mut frames = Vec::new();
    for (name, by_file) in by_name {
        if by_file.values().all(|own| own == label) {
            frames.push(LeafFrame { name: name.to_string(), file: None });
            continue;
        }
        for (file, _) in by_file.iter().filter(|(_, own)| *own == label) {
            frames.push(LeafFrame { name: name.to_string(), file: Some((*file).to_owned()) });
        }
    }
    frames
}

//! Gives the functions of trees with origins their labels, so that namesakes stay apart. See ADR 44.

use std::borrow::Cow;
use std::sync::Arc;

use flamestore_model::frame::{FunctionInFile, FunctionLabels};
use parking_lot::Mutex;

use super::SplitName;
use crate::tree::Tree;

/// The labels that all trees of one answer share.
#[derive(Debug, Clone, Default)]
pub struct TreeLabels(Arc<Mutex<FunctionLabels>>);

impl TreeLabels {
    /// See [`FunctionLabels::keeping`].
    pub fn keeping<'a>(names: impl IntoIterator<Item = &'a str>) -> Self {
        TreeLabels(Arc::new(Mutex::new(FunctionLabels::keeping(names))))
    }

    /// Makes a bare name of a label, and returns its file.
    pub fn take_file(&self, label: &mut String) -> Option<String> {
        let (name, file) = self.0.lock().split(label)?;
        let file = file.to_owned();
        label.truncate(name.len());
        Some(file)
    }
}

impl Tree {
    /// Replaces each name and its origin with its label.
    pub fn into_labels(self, labels: &TreeLabels) -> Tree {
        if !self.add_functions_to(labels) {
            return self.with_plain_names();
        }
        let labels = labels.0.lock();
        self.renamed(|text| only_label(text, &labels)).unwrap_or(self)
    }

    /// Replaces each name with its label. The origins must still be in the names, and stay there.
    pub fn labelled(self, labels: &TreeLabels) -> Tree {
        if !self.add_functions_to(labels) {
            return self;
        }
        let labels = labels.0.lock();
        self.renamed(|text| with_label(text, &labels)).unwrap_or(self)
    }

    /// Returns the label that [`Tree::into_labels`] gives to each name, if the tree is alone in its answer.
    pub(super) fn name_labels(&self) -> Vec<Cow<'_, str>> {
        let labels = TreeLabels::default();
        self.add_functions_to(&labels);
        let labels = labels.0.lock();
        (0..self.names.len() as u32).map(|id| only_label(self.names.get(id), &labels)).collect()
    }

    /// Returns false if no function has a file, so that none gets a label.
    fn add_functions_to(&self, labels: &TreeLabels) -> bool {
        let texts = (0..self.names.len() as u32).map(|id| self.names.get(id));
        let functions = Vec::from_iter(texts.filter_map(function_in));
        let has_files = functions.iter().any(|function| !function.file.is_empty());
        if has_files {
            labels.0.lock().add(&functions);
        }
        has_files
    }
}

fn function_in(text: &str) -> Option<FunctionInFile<'_>> {
    let SplitName { name, kind, library, file } = SplitName::parse(text)?;
    Some(FunctionInFile { name, file, library, kind })
}

fn only_label<'a>(text: &'a str, labels: &FunctionLabels) -> Cow<'a, str> {
    function_in(text).map_or(text.into(), |function| labels.label(&function))
}

fn with_label<'a>(text: &'a str, labels: &FunctionLabels) -> Cow<'a, str> {
    let Some(function) = function_in(text) else { return text.into() };
    match labels.label(&function) {
        Cow::Borrowed(_) => text.into(),
        Cow::Owned(label) => (label + &text[function.name.len()..]).into(),
    }
}

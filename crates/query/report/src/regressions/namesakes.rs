//! Keeps the findings of functions with one name apart.
//!
//! An id and an alert have the bare name. Only a finding whose id a namesake has taken gets its label instead.

use super::Regression;
use crate::wording::id;

/// Answers can have more or less of the same path.
pub(super) fn are_other_files(a: Option<&str>, b: Option<&str>) -> bool {
    a.zip(b).is_some_and(|(a, b)| a.rsplit('/').zip(b.rsplit('/')).any(|(a, b)| a != b))
}

impl Regression {
    pub fn has_other_file_than(&self, other: &Regression) -> bool {
        are_other_files(self.file.as_deref(), other.file.as_deref())
    }

    /// Takes the id of its label, if a known namesake has its id, or if it is known by that one already.
    pub fn avoid_id_of_namesake<'a>(&mut self, known: impl IntoIterator<Item = &'a Regression>) {
        let Some(of_label) = self.id_of_label() else { return };
        let mut known = known.into_iter().filter(|other| !self.is_other_step_than(other));
        if known.any(|other| other.id == of_label || (other.id == self.id && other.has_other_file_than(self))) {
            self.id = of_label;
        }
    }

    /// Returns the function as alerts and metrics name it. Findings with different ids differ in that too.
    pub fn function_in_alerts(&self) -> String {
        if self.id_of_label().is_some_and(|id| id == self.id) { self.function_label() } else { self.function.clone() }
    }

    fn id_of_label(&self) -> Option<String> {
        self.file.is_some().then(|| id(&Regression { function: self.function_label(), ..self.clone() }))
    }
}

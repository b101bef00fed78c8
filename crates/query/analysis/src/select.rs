//! Validates the selection fields of a request.

use flamestore_model::short_types::{TypePart, usual_type};
use flamestore_model::{AnyId, Fault, ProfileId, ProfileType, Select, Selector, StackFilter, TimeRange, TreeQuery};
use serde::{Deserialize, Serialize};

/// Maximum number of ids in a selector.
pub const MAX_SELECTED_IDS: usize = 10_000;

/// Selection fields that requests for merges and series share, not validated yet.
#[derive(Debug, Clone, Default)]
pub struct SelectFields<'a> {
    pub profile_type_id: &'a str,
    pub label_selector: &'a str,
    pub profile_ids: &'a [String],
    pub span_ids: &'a [String],
    pub trace_ids: &'a [String],
    pub stacks: StackFilter,
}

impl SelectFields<'_> {
    /// Validates the fields.
    pub fn read(&self) -> Result<CheckedSelect, Fault> {
        if !self.span_ids.is_empty() && !self.trace_ids.is_empty() {
            return Err(Fault::invalid("span_selector and trace_id_selector cannot be combined: send one of them"));
        }
        let usual = usual_type(self.profile_type_id);
        Ok(CheckedSelect {
            word: usual.is_some().then(|| self.profile_type_id.to_owned()),
            profile_type: usual.map_or_else(|| ProfileType::parse(self.profile_type_id), Ok)?,
            type_parts: Vec::new(),
            selector: Selector::parse(self.label_selector)?,
            profile_ids: ids("profile_id_selector", "a UUID", self.profile_ids, ProfileId::parse)?,
            span_ids: ids("span_selector", "16 hex digits", self.span_ids, |s| hex(s, 16).map(|v| v as u64))?,
            trace_ids: ids("trace_id_selector", "32 hex digits", self.trace_ids, |s| hex(s, 32))?,
            stacks: self.stacks.clone(),
        })
    }
}

/// Validated selection fields, without a time range.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CheckedSelect {
    pub profile_type: ProfileType,
    /// A short type. The session of the request replaces it with `profile_type` and `type_parts`.
    #[serde(default)]
    pub word: Option<String>,
    /// See [`Select::type_parts`].
    #[serde(default)]
    pub type_parts: Vec<TypePart>,
    pub selector: Selector,
    pub profile_ids: Vec<ProfileId>,
    pub span_ids: Vec<u64>,
    pub trace_ids: Vec<u128>,
    pub stacks: StackFilter,
}

impl CheckedSelect {
    /// Selects whole profiles.
    pub fn new(profile_type: ProfileType, selector: Selector) -> Self {
        CheckedSelect {
            profile_type,
            word: None,
            type_parts: Vec::new(),
            selector,
            profile_ids: Vec::new(),
            span_ids: Vec::new(),
            trace_ids: Vec::new(),
            stacks: StackFilter::default(),
        }
    }

    pub fn has_ids(&self) -> bool {
        !(self.profile_ids.is_empty() && self.span_ids.is_empty() && self.trace_ids.is_empty())
            || self.selector.names_ids()
    }

    /// Narrows the selection to the samples of an id.
    pub fn add_id(&mut self, id: AnyId) {
        match id {
            AnyId::Span(id) => self.span_ids.push(id),
            AnyId::Trace(id) => self.trace_ids.push(id),
            AnyId::Profile(id) => self.profile_ids.push(id),
        }
    }

    /// Like [`Self::over`]. With `None`, the query matches nothing and is not read.
    pub fn within(&self, range: Option<TimeRange>) -> TreeQuery {
        self.over(range.unwrap_or(TimeRange::EMPTY))
    }

    pub fn over(&self, range: TimeRange) -> TreeQuery {
        TreeQuery {
            group_by: None,
            timed: false,
            uncached: false,
            origins: false,
            joins_points: false,
            files: false,
            only_loads_names: false,
            select: Select {
                profile_type: Some(self.profile_type.clone()),
                selector: self.selector.clone(),
                range,
                profile_ids: self.profile_ids.clone(),
                span_ids: self.span_ids.clone(),
                trace_ids: self.trace_ids.clone(),
                type_parts: self.type_parts.clone(),
            },
            stacks: self.stacks.clone(),
        }
    }
}

fn hex(text: &str, digits: usize) -> Option<u128> {
    (text.len() == digits && text.bytes().all(|c| c.is_ascii_hexdigit()))
        .then(|| u128::from_str_radix(text, 16).ok())?
}

fn ids<T>(field: &str, form: &str, texts: &[String], parse: impl Fn(&str) -> Option<T>) -> Result<Vec<T>, Fault> {
    if texts.len() > MAX_SELECTED_IDS {
        return Err(Fault::invalid(format!(
            "{field} has {} ids, but at most {MAX_SELECTED_IDS} are allowed",
            texts.len()
        )));
    }
    texts.iter().map(|t| parse(t).ok_or_else(|| Fault::invalid(format!("{field}: {t:?} is not {form}")))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_name_the_field_with_an_invalid_id() {
        let base = SelectFields { profile_type_id: "a:b:c:d:e", label_selector: "{}", ..SelectFields::default() };
        let short = ["abc".to_string()];
        let sixteen = ["00000000000000ff".to_string()];
        let with = |f: SelectFields<'_>| f.read().map(|w| w.span_ids);
        assert_eq!(with(SelectFields { span_ids: &sixteen, ..base.clone() }).unwrap(), [255]);
        let e = with(SelectFields { span_ids: &short, ..base.clone() }).unwrap_err();
        assert!(e.message.contains("span_selector"), "{e}");
        assert!(with(SelectFields { span_ids: &sixteen, trace_ids: &short, ..base.clone() }).is_err());
        assert!(with(SelectFields { profile_ids: &short, ..base }).is_err());
    }
}

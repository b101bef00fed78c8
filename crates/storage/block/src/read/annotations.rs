//! Decodes the annotations of profiles from the two columns of their map.

use std::ops::Range;

use flamestore_model::{Annotation, Fault};
use foldhash::fast::RandomState;
use hashbrown::HashMap;

use crate::layout::{ANNOTATION_KEY, ANNOTATION_VALUE};
use crate::read::columns::Checked;
use crate::refusal::corrupt;

/// The required columns. Files without annotations have neither.
pub(crate) const PATHS: [&str; 2] = [ANNOTATION_KEY.path, ANNOTATION_VALUE.path];

/// Returns the annotations of each row, or an empty list if the file has no such columns. Equal annotations share their
/// memory.
pub(crate) fn of(columns: &Checked, rows: &[Range<u64>]) -> Result<Vec<Vec<Annotation>>, Fault> {
    let [key, value] = PATHS;
    if !columns.has(key) || !columns.has(value) {
        return Ok(Vec::new());
    }
    let (keys, values) = (columns.texts(key, rows)?, columns.texts(value, rows)?);
    if keys.definition_levels != values.definition_levels
        || keys.repetition_levels != values.repetition_levels
        || keys.values.len() != values.values.len()
    {
        return Err(corrupt(columns.name(), "the numbers of annotation keys and values differ"));
    }
    let mut pairs = keys.values.iter().zip(&values.values);
    let mut known: HashMap<(&str, &str), Annotation, RandomState> = HashMap::default();
    let mut out: Vec<Vec<Annotation>> = Vec::new();
    for (definition, repetition) in keys.definition_levels.iter().zip(&keys.repetition_levels) {
        if *repetition == 0 {
            out.push(Vec::new());
        }
        if *definition > 0 {
            let (k, v) = pairs.next().ok_or_else(|| corrupt(columns.name(), "an annotation is missing"))?;
            let (k, v) = (columns.text(k)?, columns.text(v)?);
            let annotation = known.entry((k, v)).or_insert_with(|| Annotation::new(k, v));
            out.last_mut()
                .ok_or_else(|| corrupt(columns.name(), "an annotation has no profile"))?
                .push(annotation.clone());
        }
    }
    if out.len() as u64 != rows.iter().map(|r| r.end - r.start).sum::<u64>() {
        return Err(corrupt(columns.name(), "the numbers of annotations and profiles differ"));
    }
    Ok(out)
}

//! Reads the values of keys as their types.

use std::path::PathBuf;
use std::time::Duration;

use flamestore_limits::HumanDuration;
use serde_json::Value;

use crate::config::Secret;
use crate::values::ConfigValues;

/// Typed look-ups by path. The registry guarantees that each path is there and has its kind; tests hold it to that.
pub(crate) struct Read<'a> {
    pub(crate) values: &'a ConfigValues,
}

impl<'a> Read<'a> {
    pub(crate) fn value(&self, path: &str) -> &'a Value {
        debug_assert!(self.values.get(path).is_some(), "{path} is not a key with an effect");
        self.values.get(path).unwrap_or(&Value::Null)
    }

    pub(crate) fn text(&self, path: &str) -> String {
        self.value(path).as_str().unwrap_or_default().to_owned()
    }

    /// `None` if the text is empty.
    pub(crate) fn file(&self, path: &str) -> Option<PathBuf> {
        Some(self.text(path)).filter(|text| !text.is_empty()).map(PathBuf::from)
    }

    pub(crate) fn secret(&self, path: &str) -> Secret {
        Secret(self.text(path))
    }

    pub(crate) fn bool(&self, path: &str) -> bool {
        self.value(path).as_bool().unwrap_or_default()
    }

    /// `auto` is the largest number. The process lowers it to what its memory and cores allow.
    pub(crate) fn int(&self, path: &str) -> u64 {
        let value = self.value(path);
        value.as_u64().unwrap_or(if value == crate::kind::AUTO { u64::MAX } else { 0 })
    }

    pub(crate) fn size(&self, path: &str) -> usize {
        usize::try_from(self.int(path)).unwrap_or(usize::MAX)
    }

    pub(crate) fn port(&self, path: &str) -> u16 {
        u16::try_from(self.int(path)).unwrap_or_default()
    }

    pub(crate) fn float(&self, path: &str) -> f64 {
        self.value(path).as_f64().unwrap_or_default()
    }

    pub(crate) fn duration(&self, path: &str) -> Duration {
        self.value(path).as_str().and_then(|t| t.parse::<HumanDuration>().ok()).unwrap_or_default().0
    }

    pub(crate) fn list(&self, path: &str) -> Vec<String> {
        let items = self.value(path).as_array();
        items.into_iter().flatten().filter_map(|i| i.as_str().map(str::to_owned)).collect()
    }

    pub(crate) fn durations(&self, path: &str) -> Result<Vec<Duration>, String> {
        self.list(path).iter().map(|t| Ok(t.parse::<HumanDuration>()?.0)).collect()
    }
}

//! Declares settings. One row gives the field, the default, the key, the flag and the help:
//!
//! ```text
//! /// Query timeout.
//! timeout: Duration = "1m", ours("querier.timeout", "querier.timeout"), positive;
//! ```
//!
//! The optional function at the end checks or converts the value. The type of its argument, or else that of the field,
//! is the kind of the key.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use flamestore_limits::HumanDuration;
use serde_json::Value;

use crate::key::{Key, KeyKind};
use crate::kind::AUTO;
use crate::values::ConfigValues;

/// A struct of settings.
pub(crate) trait Section {
    fn keys() -> Vec<Key>;

    /// A field with a problem gets the default of its type.
    fn read(values: &ConfigValues, problems: &mut Vec<String>) -> Self;
}

/// Declares a [`Section`] with its rows, and after `with` the sections in it.
macro_rules! section {
    (
        $(#[$attribute:meta])*
        pub struct $name:ident {
            $( $(#[doc = $doc:literal])+ $field:ident: $type:ty = $default:literal, $key:expr $(, $convert:expr)?; )*
        } $(with { $( $part:ident: $part_type:ty, )* })?
    ) => {
        $(#[$attribute])*
        #[derive(Debug, Clone)]
        pub struct $name {
            $( $(#[doc = $doc])+ pub $field: $type, )*
            $($( pub $part: $part_type, )*)?
        }

        impl crate::setting::Section for $name {
            fn keys() -> Vec<crate::key::Key> {
                let own = vec![$(
                    $key.described(
                        crate::setting::kind_of::<_, $type>(section!(@convert $($convert)?)),
                        $default,
                        concat!($($doc),+),
                    ),
                )*];
                [own, $($( <$part_type as crate::setting::Section>::keys(), )*)?].concat()
            }

            fn read(values: &crate::values::ConfigValues, problems: &mut Vec<String>) -> Self {
                $name {
                    $( $field: crate::setting::field(values, $key.path, section!(@convert $($convert)?), problems), )*
                    $($( $part: crate::setting::Section::read(values, problems), )*)?
                }
            }
        }
    };
    (@convert) => { Ok };
    (@convert $convert:expr) => { $convert };
}

/// Declares keys without fields. A row begins with its [`KeyKind`].
macro_rules! keys {
    ($( $(#[doc = $doc:literal])+ $kind:ident = $default:literal, $key:expr; )*) => {
        [$( $key.described(crate::key::KeyKind::$kind, $default, concat!($($doc),+)), )*]
    };
}

pub(crate) use {keys, section};

pub(crate) fn kind_of<S: Setting, T>(_convert: impl Fn(S) -> Result<T, String>) -> KeyKind {
    S::KIND
}

pub(crate) fn field<S: Setting, T: Default>(
    values: &ConfigValues,
    path: &str,
    convert: impl Fn(S) -> Result<T, String>,
    problems: &mut Vec<String>,
) -> T {
    convert(values.setting(path)).map_err(|why| problems.push(format!("{path}: {why}"))).unwrap_or_default()
}

impl ConfigValues {
    pub(crate) fn setting<S: Setting>(&self, path: &str) -> S {
        debug_assert!(self.get(path).is_some(), "{path} is not a key with an effect");
        S::of(self.get(path).unwrap_or(&Value::Null))
    }
}

/// A type that a key can have.
pub(crate) trait Setting {
    const KIND: KeyKind;

    /// Converts a value that [`KeyKind::read`] has checked.
    fn of(value: &Value) -> Self;
}

macro_rules! settings {
    ($( $type:ty: $kind:ident = |$value:ident| $of:expr; )*) => {$(
        impl Setting for $type {
            const KIND: KeyKind = KeyKind::$kind;

            fn of($value: &Value) -> Self {
                $of
            }
        }
    )*};
}

settings! {
    bool: Bool = |value| value.as_bool().unwrap_or_default();
    // `auto` is the largest number. The process lowers it to what its memory and cores allow.
    u64: Int = |value| value.as_u64().unwrap_or(if value == AUTO { u64::MAX } else { 0 });
    usize: Int = |value| u64::of(value).try_into().unwrap_or(usize::MAX);
    u16: Port = |value| u64::of(value).try_into().unwrap_or_default();
    f64: Float = |value| value.as_f64().unwrap_or_default();
    String: Text = |value| value.as_str().unwrap_or_default().into();
    PathBuf: Text = |value| String::of(value).into();
    Secret: Secret = |value| Secret(String::of(value));
    Duration: Duration = |value| String::of(value).parse::<HumanDuration>().unwrap_or_default().0;
    Value: Any = |value| value.clone();
}

impl<S: Setting> Setting for Vec<S> {
    const KIND: KeyKind = KeyKind::List;

    fn of(value: &Value) -> Self {
        value.as_array().into_iter().flatten().map(S::of).collect()
    }
}

/// An empty text or a duration of 0 is `None`.
impl<S: Setting + Default + PartialEq> Setting for Option<S> {
    const KIND: KeyKind = S::KIND;

    fn of(value: &Value) -> Self {
        Some(S::of(value)).filter(|setting| *setting != S::default())
    }
}

/// A secret that `Debug` and pages do not show.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Secret(pub(crate) String);

impl Secret {
    /// The secret, for use in credentials.
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_empty() { "Secret(empty)" } else { "Secret(********)" })
    }
}

pub(crate) fn positive(duration: Duration) -> Result<Duration, String> {
    if duration.is_zero() { Err("must be longer than 0".into()) } else { Ok(duration) }
}

pub(crate) fn at_least_one(number: usize) -> Result<usize, String> {
    Ok(number.max(1))
}

pub(crate) fn without_last_slash(path: String) -> Result<String, String> {
    Ok(path.trim_end_matches('/').into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_redacted() {
        assert_eq!(format!("{:?}", Secret("hush".into())), "Secret(********)");
    }
}

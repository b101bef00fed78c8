//! Reading a value as the kind its key has, into one normal form.

use flamestore_limits::HumanDuration;
use serde_json::Value;

use crate::key::KeyKind;

pub(crate) const AUTO: &str = "auto";

impl KeyKind {
    /// Whether the flag may stand alone, meaning true.
    pub(crate) fn is_bool(self) -> bool {
        matches!(self, KeyKind::Bool | KeyKind::Limit(flamestore_limits::LimitKind::Bool))
    }

    /// The word for help texts.
    pub(crate) fn word(self) -> String {
        use flamestore_limits::LimitKind as L;
        match self {
            KeyKind::Bool | KeyKind::Limit(L::Bool) => "bool".into(),
            KeyKind::Int | KeyKind::Limit(L::Int) => "int".into(),
            KeyKind::IntOrAuto => "int \\| auto".into(),
            KeyKind::Port => "port".into(),
            KeyKind::Float | KeyKind::Limit(L::Float) => "number".into(),
            KeyKind::Text | KeyKind::Limit(L::Text) => "text".into(),
            KeyKind::Secret => "secret".into(),
            KeyKind::Duration | KeyKind::Limit(L::Duration) => "duration".into(),
            KeyKind::List => "list".into(),
            KeyKind::OneOf(words) => words.join(" \\| "),
            KeyKind::Limit(L::Structured) => "map or list".into(),
            KeyKind::Any => "any".into(),
        }
    }

    /// The value in normal form; the error says what was expected, without the key's name.
    pub(crate) fn read(self, value: &Value) -> Result<Value, String> {
        let shown = || match value {
            _ if matches!(self, KeyKind::Secret) => "the value".to_owned(),
            // A mistyped header or URL can become a map with a secret.
            Value::Object(_) => "a map (quote a text that has \": \")".to_owned(),
            Value::String(s) => format!("{s:?}"),
            other => other.to_string(),
        };
        let text = || match value {
            Value::String(s) => Ok(s.clone()),
            Value::Bool(_) | Value::Number(_) => Ok(value.to_string()),
            _ => Err(format!("{} is not a text", shown())),
        };
        match self {
            KeyKind::Any | KeyKind::Limit(_) => Ok(value.clone()),
            KeyKind::Bool => match text()?.as_str() {
                "true" | "True" | "TRUE" | "t" | "T" | "1" => Ok(Value::Bool(true)),
                "false" | "False" | "FALSE" | "f" | "F" | "0" | "" => Ok(Value::Bool(false)),
                _ => Err(format!("{} is neither true nor false", shown())),
            },
            KeyKind::Int => {
                let n: Option<i64> = text().ok().and_then(|t| t.parse().ok());
                // A negative number is an old way to say 0.
                n.map(|n| Value::from(n.max(0))).ok_or_else(|| format!("{} is not a whole number", shown()))
            }
            KeyKind::IntOrAuto if value == AUTO => Ok(value.clone()),
            KeyKind::IntOrAuto => KeyKind::Int.read(value).map_err(|error| format!("{error} or {AUTO}")),
            KeyKind::Port => {
                let n: Option<u16> = text().ok().and_then(|t| t.parse().ok());
                n.map(Value::from).ok_or_else(|| format!("{} is not a port, 0 to 65535", shown()))
            }
            KeyKind::Float => {
                let n: Option<f64> = text().ok().and_then(|t| t.parse().ok()).filter(|n: &f64| n.is_finite());
                n.map(Value::from).ok_or_else(|| format!("{} is not a number", shown()))
            }
            KeyKind::Text | KeyKind::Secret => text().map(Value::String),
            KeyKind::Duration => text()?.parse::<HumanDuration>().map(|d| Value::String(d.to_string())),
            KeyKind::OneOf(words) => match text()? {
                known if words.contains(&known.as_str()) => Ok(Value::String(known)),
                _ => Err(format!("{} is not one of {}", shown(), words.join(", "))),
            },
            KeyKind::List => match value {
                Value::Array(items) => items.iter().map(|i| KeyKind::Text.read(i)).collect(),
                _ => Ok(text()?.split(',').map(str::trim).filter(|s| !s.is_empty()).map(Value::from).collect()),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn each_kind_reads_yaml_and_flag_forms_alike() {
        for (kind, from, to) in [
            (KeyKind::Bool, json!("true"), json!(true)),
            (KeyKind::Bool, json!(false), json!(false)),
            (KeyKind::Int, json!("12"), json!(12)),
            (KeyKind::Int, json!(-1), json!(0)),
            (KeyKind::IntOrAuto, json!("auto"), json!("auto")),
            (KeyKind::IntOrAuto, json!("7"), json!(7)),
            (KeyKind::Port, json!("4040"), json!(4040)),
            (KeyKind::Float, json!("0.05"), json!(0.05)),
            (KeyKind::Text, json!(7), json!("7")),
            (KeyKind::Duration, json!("2h"), json!("2h")),
            (KeyKind::Duration, json!(0), json!("0s")),
            (KeyKind::List, json!("a, b,"), json!(["a", "b"])),
            (KeyKind::List, json!(["a", 1]), json!(["a", "1"])),
            (KeyKind::OneOf(&["s3"]), json!("s3"), json!("s3")),
        ] {
            assert_eq!(kind.read(&from), Ok(to), "{kind:?} {from}");
        }
        for (kind, from) in [
            (KeyKind::Bool, json!("yep")),
            (KeyKind::Int, json!("1.5")),
            (KeyKind::Port, json!(65536)),
            (KeyKind::Float, json!("x")),
            (KeyKind::Text, json!({})),
            (KeyKind::Duration, json!(5)),
            (KeyKind::OneOf(&["s3"]), json!("swift")),
            (KeyKind::List, json!([[1]])),
        ] {
            assert!(kind.read(&from).is_err(), "{kind:?} {from}");
        }
    }
}

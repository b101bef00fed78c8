//! The reasons why data is not stored, with their words.

use flamestore_model::{Fault, FaultId};

#[derive(Clone, Copy)]
pub(crate) enum Cause<'a> {
    /// The sender gets this error.
    Refused(&'a Fault),
    /// An accepted upload had samples of these types, which have no profile type.
    DroppedTypes(&'a str),
    /// An accepted upload had these parts that are invalid or cannot be read.
    DroppedSamples(&'a str),
    /// The setting with this name has dropped samples.
    DroppedByRules(&'static str),
}

impl Cause<'_> {
    pub(super) fn reason(self) -> &'static str {
        match self {
            Cause::Refused(fault) => fault.id.as_str(),
            Cause::DroppedTypes(_) => "dropped-types",
            Cause::DroppedSamples(_) => "dropped-samples",
            Cause::DroppedByRules(_) => "dropped-by-rules",
        }
    }

    pub(super) fn message(self) -> String {
        match self {
            Cause::Refused(fault) => fault.message.to_string(),
            Cause::DroppedTypes(names) => format!("these types are not stored: {names}"),
            Cause::DroppedSamples(parts) => format!("these parts are not stored: {parts}"),
            Cause::DroppedByRules(key) => format!("{key} drops samples"),
        }
    }

    pub(super) fn remedy(self) -> String {
        match self {
            Cause::Refused(fault) if fault.id == FaultId::Cancelled => {
                "if the sender was not stopping, raise its timeout, or give the ingesters more CPU".to_owned()
            }
            Cause::Refused(fault) => match fault.id.entry() {
                entry if entry.keys.is_empty() => entry.advice.to_owned(),
                entry => format!("{}; see {}", entry.advice, entry.keys.join(", ")),
            },
            Cause::DroppedTypes(_) => "if you need them, upgrade Flamestore or report their names".to_owned(),
            Cause::DroppedSamples(_) => {
                "if they are more than a few samples or a tool's messages, check the sender".to_owned()
            }
            Cause::DroppedByRules(key) => format!("if you need them, change {key}"),
        }
    }
}

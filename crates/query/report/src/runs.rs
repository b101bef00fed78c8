//! The facts about the run behind some profiles, which flamectl passes to a comparison in a label.

use serde::{Deserialize, Serialize};

pub const RUN_LABEL: &str = "profile_run";
/// Two runs of equal code and equal work on one machine usually differ by less than this part.
pub const MAX_MACHINE_CHANGE: f64 = 0.2;

/// The value of [`RUN_LABEL`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RunKind {
    /// A part of the life of a process. It has a rate, but no amount of work.
    Service,
    /// A command that may still be running.
    Command,
    /// A run to its end. Two of them did the same work, unless they have the frames of a benchmark tool.
    Whole,
    /// A run with a fixed amount of work, whatever its frames are.
    FixedWork,
    /// A benchmark that does as many iterations as fit into its time.
    FixedTime,
    /// Runs with fixed work, whose totals `flamectl bench` has scaled to a change that it has proven.
    Measured,
}

impl RunKind {
    pub fn as_str(self) -> &'static str {
        match self {
            RunKind::Service => "service",
            RunKind::Command => "command",
            RunKind::Whole => "whole",
            RunKind::FixedWork => "fixed-work",
            RunKind::FixedTime => "fixed-time",
            RunKind::Measured => "measured",
        }
    }

    pub fn parse(text: &str) -> Option<RunKind> {
        let all = [
            RunKind::Service,
            RunKind::Command,
            RunKind::Whole,
            RunKind::FixedWork,
            RunKind::FixedTime,
            RunKind::Measured,
        ];
        all.into_iter().find(|kind| kind.as_str() == text)
    }

    pub fn label(self) -> (String, String) {
        (RUN_LABEL.to_owned(), self.as_str().to_owned())
    }
}

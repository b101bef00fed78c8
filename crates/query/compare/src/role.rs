//! The kind of code that a frame belongs to, as far as the choice of a cause depends on it.

use flamestore_flamegraph::{FrameOrigin, Tree};
use flamestore_model::frame::{CodeKind, Frame, OwnCode, is_profiler};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Role {
    #[default]
    Unknown,
    /// Own code, and those of its anonymous functions that leave their work to their callers.
    Application,
    Library,
    /// The runtime or the standard library.
    BuiltIn,
    Profiler,
}

impl Role {
    pub(crate) fn of(tree: &Tree, node: u32) -> Role {
        tree.origin(node).map_or(Role::Unknown, Role::of_origin)
    }

    pub(crate) fn of_origin(origin: &FrameOrigin) -> Role {
        match origin.kind {
            CodeKind::Unknown => Role::Unknown,
            CodeKind::Own => Role::Application,
            _ if is_profiler(&origin.library) => Role::Profiler,
            CodeKind::Dependency => Role::Library,
            CodeKind::Runtime | CodeKind::StandardLibrary => Role::BuiltIn,
        }
    }
}

/// Returns the kind of code that the name of a function shows without its file.
pub(crate) fn kind_by_name(name: &str) -> CodeKind {
    Frame { name, ..Frame::default() }.origin(OwnCode::default()).kind
}

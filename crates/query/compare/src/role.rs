//! The part that a frame can have in a cause.

use flamestore_flamegraph::{FrameOrigin, Tree};
use flamestore_model::frame::{CodeKind, is_profiler};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Role {
    #[default]
    Unknown,
    /// Also an anonymous function that leaves its work to its caller.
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

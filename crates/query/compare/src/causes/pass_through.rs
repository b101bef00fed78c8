//! Recognises pass-through functions: those that only pass work on, and so say nothing as a cause.
//!
//! They are the built-in frames at the start of a thread, such as `Thread.run`, and the operators of streams, such as
//! `Map.onNext`. Below the application's code they need no care, because the locator names that code.

use std::sync::Arc;

use flamestore_model::frame::is_operator;

use crate::ids::{ByFunction, ByNode, FunctionId};
use crate::role::Role;
use crate::stacks::Stacks;

pub(super) struct PassThrough<'a> {
    names: &'a ByFunction<Arc<str>>,
    /// Whether a node and all its ancestors are built in, as the start of a thread or an event loop are.
    pub(super) starts_thread: ByNode<bool>,
    /// Whether a node or one of its ancestors belongs to the application.
    pub(super) is_within_application: ByNode<bool>,
    functions: ByFunction<Roles>,
}

/// The roles of the nodes of a function.
#[derive(Clone, Copy)]
struct Roles {
    any_is_built_in: bool,
    any_is_application: bool,
    all_start_threads: bool,
}

impl<'a> PassThrough<'a> {
    pub(super) fn new(stacks: &Stacks, names: &'a ByFunction<Arc<str>>) -> Self {
        let mut starts_thread = ByNode::filled(true, stacks.len());
        let mut is_within_application = ByNode::filled(false, stacks.len());
        let without_nodes = Roles { any_is_built_in: false, any_is_application: false, all_start_threads: true };
        let mut functions = ByFunction::filled(without_nodes, names.len());
        functions[FunctionId::ROOT].all_start_threads = false;
        for node in stacks.frames() {
            let parent = stacks.parent(node);
            let role = stacks.roles[node];
            starts_thread[node] = starts_thread[parent] && role == Role::BuiltIn;
            is_within_application[node] = is_within_application[parent] || role == Role::Application;
            let roles = &mut functions[stacks.function(node)];
            roles.any_is_built_in |= role == Role::BuiltIn;
            roles.any_is_application |= role == Role::Application;
            roles.all_start_threads &= starts_thread[node];
        }
        PassThrough { names, starts_thread, is_within_application, functions }
    }

    pub(super) fn is_operator(&self, function: FunctionId) -> bool {
        is_operator(&self.names[function])
    }

    /// Returns whether a function passes work on in all of its stacks.
    pub(super) fn always_passes_on(&self, function: FunctionId) -> bool {
        self.functions[function].all_start_threads || self.is_operator(function)
    }

    /// Returns whether a function is neither built in nor an operator.
    pub(super) fn may_do_work(&self, function: FunctionId) -> bool {
        !self.functions[function].any_is_built_in && !self.is_operator(function)
    }

    pub(super) fn is_application(&self, function: FunctionId) -> bool {
        self.functions[function].any_is_application
    }
}

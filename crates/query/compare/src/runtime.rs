//! Finds the work of the runtime, such as garbage collection and scheduling.
//!
//! That work is an effect of the program: it grows with slower code as well as with more load. So it is evidence of neither.
//!
//! A stack is work of the runtime if it enters a [`RuntimeWork`], or if it has only frames of the runtime. Other code of the
//! runtime does the work of the program that calls it, as for an allocation.

use std::sync::Arc;

use flamestore_flamegraph::Tree;
use flamestore_model::frame::{CodeKind, RuntimeWork};

use crate::ids::{ByFunction, ByNode, FunctionId};
use crate::role::kind_by_name;
use crate::stacks::Stacks;

/// The code of a frame, or of a whole stack.
#[derive(Clone, Copy, PartialEq)]
enum Code {
    Program,
    /// Only code of the runtime.
    Runtime,
    /// The entry of a [`RuntimeWork`], or a stack that has one.
    RuntimeWork,
}

/// Returns for each node of a tree whether the stacks that end in it are work of the runtime.
pub fn runtime_work(tree: &Tree) -> Vec<bool> {
    mark_runtime_work(tree.parents(), tree.name_ids(), |node| tree.name_of(node as u32))
}

/// Like [`runtime_work`], for the stacks of a comparison.
pub(crate) fn runtime_work_of(stacks: &Stacks, names: &ByFunction<Arc<str>>) -> ByNode<bool> {
    let functions = stacks.function_column();
    mark_runtime_work(stacks.parent_column(), functions, |node| &names[FunctionId(functions[node])]).into()
}

fn mark_runtime_work<'a>(parents: &[u32], functions: &[u32], name_of_node: impl Fn(usize) -> &'a str) -> Vec<bool> {
    let mut of_functions = vec![None; functions.iter().max().map_or(0, |last| *last as usize + 1)];
    let mut of_stacks = vec![Code::Runtime; parents.len()];
    for node in 1..parents.len() {
        let of_function = *of_functions[functions[node] as usize].get_or_insert_with(|| code_of(name_of_node(node)));
        of_stacks[node] = match (of_stacks[parents[node] as usize], of_function) {
            (Code::RuntimeWork, _) | (_, Code::RuntimeWork) => Code::RuntimeWork,
            (Code::Runtime, Code::Runtime) => Code::Runtime,
            _ => Code::Program,
        };
    }
    // The stack without frames is no work of the runtime.
    of_stacks[0] = Code::Program;
    of_stacks.into_iter().map(|code| code != Code::Program).collect()
}

fn code_of(name: &str) -> Code {
    match (RuntimeWork::of(name), kind_by_name(name)) {
        (Some(_), _) => Code::RuntimeWork,
        (None, CodeKind::Runtime) => Code::Runtime,
        (None, _) => Code::Program,
    }
}

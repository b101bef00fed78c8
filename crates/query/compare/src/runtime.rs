//! Finds the work of the runtime, such as garbage collection and scheduling.
//!
//! That work is an effect of the program: it grows with slower code as well as with more load. So it is evidence of neither.

use flamestore_flamegraph::Tree;
use flamestore_model::frame::{CodeKind, Frame, OwnCode, RuntimeWork};

#[derive(Clone, Copy, PartialEq)]
enum Role {
    Program,
    /// Code of the runtime. It does the program's work if the program calls it, as for an allocation.
    Runtime,
    /// The entry of a [`RuntimeWork`].
    Work,
}

/// Returns for each node of a tree whether the stacks that end in it are work of the runtime.
pub fn runtime_work(tree: &Tree) -> Vec<bool> {
    runtime_work_in(tree.parents(), tree.name_ids(), |node| tree.name_of(node as u32))
}

/// These are the stacks that enter a [`RuntimeWork`], and those that have only frames of the runtime.
pub(crate) fn runtime_work_in<'a>(parents: &[u32], functions: &[u32], name_of: impl Fn(usize) -> &'a str) -> Vec<bool> {
    let mut of_functions = vec![None; functions.iter().max().map_or(0, |last| *last as usize + 1)];
    let mut of_stacks = vec![Role::Runtime; parents.len()];
    for node in 1..parents.len() {
        let of_function = *of_functions[functions[node] as usize].get_or_insert_with(|| role(name_of(node)));
        of_stacks[node] = match (of_stacks[parents[node] as usize], of_function) {
            (Role::Work, _) | (_, Role::Work) => Role::Work,
            (Role::Runtime, Role::Runtime) => Role::Runtime,
            _ => Role::Program,
        };
    }
    of_stacks[0] = Role::Program;
    of_stacks.into_iter().map(|role| role != Role::Program).collect()
}

fn role(name: &str) -> Role {
    let kind = Frame { name, ..Frame::default() }.origin(OwnCode::default()).kind;
    match (RuntimeWork::of(name), kind) {
        (Some(_), _) => Role::Work,
        (None, CodeKind::Runtime) => Role::Runtime,
        (None, _) => Role::Program,
    }
}

//! Finds the stacks that are the work of a profiler or of its agent.
//!
//! In a thread of a profiler, all libraries work for it. A library that an agent calls may only be traced, and one below a profiler
//! that the program has called may only get labels. Own code is never profiling, and answers for its calls of an agent.

use flamestore_flamegraph::Tree;
use flamestore_model::frame::{CodeKind, is_agent, is_profiler};

/// The code for which a frame works.
#[derive(Clone, Copy, PartialEq)]
enum Client {
    /// Only the runtime and the standard library are above it.
    Thread,
    Own,
    Library,
    Agent,
    Profiler,
    /// A profiler that the program has called.
    CalledProfiler,
}

/// Returns for each node whether the stacks that end in it are profiling. The tree must have origins.
pub fn profiling_nodes(tree: &Tree) -> Vec<bool> {
    let is_own = tree.nodes_with_origin(|origin| origin.kind == CodeKind::Own);
    let is_of_profiler = tree.nodes_with_origin(|origin| is_profiler(&origin.library));
    let is_of_agent = tree.nodes_with_origin(|origin| is_agent(&origin.library));
    let is_library = tree.nodes_with_origin(|origin| origin.kind == CodeKind::Dependency);
    let mut leads_to_own_code = is_own.clone();
    for (node, parent) in tree.parents().iter().enumerate().skip(1).rev() {
        leads_to_own_code[*parent as usize] |= leads_to_own_code[node];
    }
    let mut clients = vec![Client::Thread; is_own.len()];
    for node in 1..clients.len() {
        clients[node] = match clients[tree.parents()[node] as usize] {
            _ if is_own[node] => Client::Own,
            Client::Profiler => Client::Profiler,
            Client::Thread | Client::Agent if is_of_profiler[node] && !leads_to_own_code[node] => Client::Profiler,
            _ if is_of_profiler[node] && !leads_to_own_code[node] => Client::CalledProfiler,
            Client::Own => Client::Own,
            _ if is_of_agent[node] && !leads_to_own_code[node] => Client::Agent,
            _ if is_library[node] => Client::Library,
            client => client,
        };
    }
    clients
        .into_iter()
        .map(|client| matches!(client, Client::Agent | Client::Profiler | Client::CalledProfiler))
        .collect()
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::TreeMerger;
    use flamestore_model::frame::OwnCode;

    use super::*;

    #[test]
    fn a_wrapper_of_own_code_and_a_tracer_below_it_are_no_profiling() {
        for (stack, expected) in [
            ("main.serve;github.com/grafana/pyroscope-go.TagWrapper;runtime/pprof.Labels", [false, true, true]),
            ("main.serve;github.com/grafana/pyroscope-go.TagWrapper;main.list", [false; 3]),
            (
                "main.serve;github.com/grafana/pyroscope-go.TagWrapper;github.com/yuin/goldmark.Convert",
                [false, true, false],
            ),
            ("main.serve;github.com/DataDog/dd-trace-go/v2/tracer.StartSpan;time.Now", [false; 3]),
            ("runtime.goexit;github.com/DataDog/dd-trace-go/v2/tracer.flush;time.Now", [false, true, true]),
        ] {
            let mut merger = TreeMerger::default();
            stack.split(';').fold(0, |node, name| merger.add_child(node, name, 1));
            assert_eq!(profiling_nodes(&merger.finish().with_origins(OwnCode::default()))[1..], expected, "{stack}");
        }
    }
}

//! Tells whose code a finding names: that of the service, or else that of a library.
//!
//! The largest node of the function decides. The runtime and the standard library work for the nearest other code above them. So
//! in `run;sentry_sdk.send;gzip.compress`, the time of `compress` belongs to `sentry_sdk`.

use flamestore_detect::profiling_nodes;
use flamestore_flamegraph::{FrameOrigin, Tree};
use flamestore_model::frame::{CodeKind, OwnCode};
use flamestore_report::regressions::PROFILING;

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Owner {
    /// Set unless it is own code.
    pub library: Option<String>,
    /// Only the names and sizes of packages make it own code.
    pub is_inferred: bool,
}

/// `tree` must have origins.
pub fn owner_in(tree: &Tree, function: &str, own: OwnCode<'_>) -> Owner {
    let nodes = (0..).zip(tree.totals()).skip(1).filter(|(node, _)| tree.name_of(*node) == function);
    let largest = nodes.max_by_key(|(_, total)| *total).map(|(node, _)| node);
    let stack = std::iter::successors(largest, |node| Some(tree.parents()[*node as usize]));
    let mut origins = stack.take_while(|node| *node != 0).filter_map(|node| tree.origin(node));
    if largest.is_some_and(|node| profiling_nodes(tree)[node as usize]) {
        return Owner { library: Some(PROFILING.to_owned()), is_inferred: false };
    }
    let Some(FrameOrigin { kind, library, file }) = origins.find(|origin| !works_for_its_caller(origin)) else {
        return Owner::default();
    };
    match kind {
        CodeKind::Own => Owner { library: None, is_inferred: file.is_empty() && own.guesses(function, library) },
        CodeKind::Dependency => Owner { library: Some(library.clone()), is_inferred: false },
        _ => Owner::default(),
    }
}

fn works_for_its_caller(origin: &FrameOrigin) -> bool {
    matches!(origin.kind, CodeKind::Runtime | CodeKind::StandardLibrary)
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::TreeMerger;

    use super::*;

    fn owner_of_leaf(stack: &str, prefixes: &[String]) -> (Option<String>, bool) {
        let mut merger = TreeMerger::default();
        stack.split(';').fold(0, |node, name| merger.add_child(node, name, 1));
        let own = OwnCode { prefixes, service: "shop" };
        let owner = owner_in(&merger.finish().with_origins(own), stack.rsplit(';').next().unwrap(), own);
        (owner.library, owner.is_inferred)
    }

    #[test]
    fn a_cause_without_own_code_belongs_to_the_nearest_library() {
        for (stack, library) in [
            ("run (threading.py:9);send (sentry_sdk/worker.py:3);compress (gzip.py:5)", Some("sentry_sdk")),
            ("main.serve;net/http/pprof.Profile;runtime/pprof.StopCPUProfile", Some(PROFILING)),
            (".[libc.so.6+0x3c04f];.WallClockASGCT::sharedSignalHandler", Some(PROFILING)),
            ("com/datadog/debugger/sink/ProbeStatusSink.flush;com/squareup/moshi/Moshi.adapter", Some(PROFILING)),
            ("java/lang/Thread.run;com/timgroup/statsd/StatsDSender$1.run;java/lang/Thread.sleep", Some(PROFILING)),
            ("datadog/trace/instrumentation/RouteHandlerWrapper.handle;io/vertx/ext/Body.read", Some("io.vertx")),
            ("net/http.(*persistConn).readLoop", None),
            ("main.serve", None),
        ] {
            assert_eq!(owner_of_leaf(stack, &[]), (library.map(str::to_owned), false), "{stack}");
        }
    }

    #[test]
    fn a_package_is_inferred_own_code_until_the_tenant_lists_it() {
        assert_eq!(owner_of_leaf("com/acme/Cart.add", &[]), (None, true));
        assert_eq!(owner_of_leaf("com/acme/Cart.add", &["com.acme".to_owned()]), (None, false));
    }
}

//! Removes the threads that wait for work from a tree. They wait longer when a service has less to do.
//!
//! A worker and a handler can wait in the same function, so the callers decide. A worker waits in the first or second
//! own function of its thread:
//!
//! ```text
//!   Thread.run ; Pool.start ; Worker.loop ; Queue.take       idle
//!   conn.serve ; main.checkout ; runtime.chanrecv            a handler, because a framework calls it
//! ```

use flamestore_flamegraph::Tree;
use flamestore_model::frame::CodeKind;

/// A JVM also parks idle threads. Returns the self values without the parked threads that acquire no lock.
pub(super) fn without_parked_threads(tree: &Tree) -> Vec<i64> {
    let mut values = tree.self_values().to_vec();
    let mut acquires = vec![false; values.len()];
    for (node, value) in values.iter_mut().enumerate().skip(1) {
        let name = tree.name_of(node as u32);
        let is_lock = ["Lock.lock", "Lock.tryLock", "StampedLock."].iter().any(|method| name.contains(method));
        acquires[node] = is_lock || acquires[tree.parents()[node] as usize];
        if name.contains("Unsafe.park") && !acquires[node] {
            *value = 0;
        }
    }
    values
}

/// The position of a frame in its thread.
#[derive(Clone, Copy, PartialEq)]
enum Position {
    /// Code that starts threads.
    Start,
    /// The first own function of a thread. It is often only a closure.
    Entry,
    /// The second one.
    Loop,
    /// One of these two waits for a queue here.
    Idle,
    /// All other frames.
    Work,
}

/// Returns the self values without the workers whose loop waits for a queue. A handler that waits for a channel has a
/// framework above it, so it stays.
pub(super) fn without_idle_workers(tree: &Tree) -> Vec<i64> {
    let values = tree.self_values().iter().zip(positions(tree));
    values.map(|(value, position)| if position == Position::Idle { 0 } else { *value }).collect()
}

/// Returns whether a function is called only at the start of threads of its own, so that it handles no request. In a
/// tree without own code, that is assumed.
pub(super) fn is_loop_of_threads(tree: &Tree, function: &str) -> bool {
    let mut of_function = (0..).zip(positions(tree)).skip(1).filter(|(node, _)| tree.name_of(*node) == function);
    let has_own_code = || (1..tree.parents().len() as u32).any(|node| tree.is_own_code(node) == Some(true));
    of_function.all(|(_, position)| position != Position::Work) || !has_own_code()
}

fn positions(tree: &Tree) -> Vec<Position> {
    let mut positions = vec![Position::Start];
    for node in 1..tree.parents().len() as u32 {
        let is_own = tree.is_own_code(node) == Some(true);
        let position = match positions[tree.parents()[node as usize] as usize] {
            Position::Start if is_own => Position::Entry,
            Position::Start if starts_threads(tree, node) => Position::Start,
            Position::Entry if is_own => Position::Loop,
            Position::Entry | Position::Loop if !is_own && takes_work(tree, node) => Position::Idle,
            Position::Idle => Position::Idle,
            _ => Position::Work,
        };
        positions.push(position);
    }
    positions
}

fn starts_threads(tree: &Tree, node: u32) -> bool {
    let libraries = ["threading", "concurrent", "java.lang", "java.util", "sync", "golang.org/x/sync"];
    tree.origin(node).is_some_and(|origin| origin.kind == CodeKind::Runtime || libraries.contains(&&*origin.library))
}

fn takes_work(tree: &Tree, node: u32) -> bool {
    let functions = ["runtime.chanrecv", "runtime.selectgo", "sync.(*Cond).Wait", "Queue.take", "Queue.poll"];
    functions.iter().any(|function| tree.name_of(node).contains(function))
        || tree.origin(node).is_some_and(|origin| origin.library == "queue")
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::TreeMerger;
    use flamestore_model::frame::OwnCode;

    use super::*;

    fn tree(stack: &str) -> Tree {
        let mut merger = TreeMerger::default();
        let (callers, leaf) = stack.rsplit_once(';').unwrap();
        let caller = callers.split(';').fold(0, |node, name| merger.add_child(node, name, 0));
        merger.add_child(caller, leaf, 1);
        merger.finish().with_origins(OwnCode::default())
    }

    fn is_idle(stack: &str) -> bool {
        without_idle_workers(&tree(stack)).iter().all(|value| *value == 0)
    }

    #[test]
    fn a_handler_is_no_loop_of_a_thread() {
        assert!(is_loop_of_threads(&tree("main.main.func1;main.refresh;time.Sleep"), "main.refresh"));
        assert!(!is_loop_of_threads(&tree("net/http.(*conn).serve;main.pay;runtime.chanrecv1"), "main.pay"));
    }

    #[test]
    fn a_worker_that_waits_for_its_queue_is_idle() {
        for stack in [
            "main.worker;runtime.chanrecv2",
            "main.main.func1;main.(*Pool).span;runtime.selectgo",
            "java/lang/Thread.span;com/shop/Worker.span;java/util/concurrent/LinkedBlockingQueue.take",
            "span (/usr/lib/python3.11/threading.py:975);work (/app/jobs.py:9);get (/usr/lib/python3.11/queue.py:171)",
        ] {
            assert!(is_idle(stack), "{stack}");
        }
    }

    #[test]
    fn a_handler_and_a_job_that_wait_are_not_idle() {
        for stack in [
            "net/http.(*conn).serve;main.checkout;runtime.chanrecv1",
            "main.worker;net/http.(*Client).Do;runtime.selectgo",
            "main.worker;main.export;main.acquire;runtime.chanrecv1",
        ] {
            assert!(!is_idle(stack), "{stack}");
        }
    }
}

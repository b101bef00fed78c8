//! Removes the threads that wait for work from a tree. They wait longer when a service has less to do.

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
    /// The first own function of a thread, and the second. The first is often only a closure.
    Entry,
    Loop,
    Idle,
    Work,
}

/// Returns the self values without the workers whose loop waits for a queue. A handler that waits for a channel has a
/// framework above it, so it stays.
pub(super) fn without_idle_workers(tree: &Tree) -> Vec<i64> {
    let mut values = tree.self_values().to_vec();
    let mut positions = vec![Position::Start];
    for (node, value) in (0..).zip(&mut values).skip(1) {
        let is_own = tree.origin(node).is_some_and(|origin| origin.kind == CodeKind::Own);
        let position = match positions[tree.parents()[node as usize] as usize] {
            Position::Start if is_own => Position::Entry,
            Position::Start if starts_threads(tree, node) => Position::Start,
            Position::Entry if is_own => Position::Loop,
            Position::Entry | Position::Loop if !is_own && takes_work(tree, node) => Position::Idle,
            Position::Idle => Position::Idle,
            _ => Position::Work,
        };
        positions.push(position);
        if position == Position::Idle {
            *value = 0;
        }
    }
    values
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

    fn is_idle(stack: &str) -> bool {
        let mut merger = TreeMerger::default();
        let (callers, leaf) = stack.rsplit_once(';').unwrap();
        let caller = callers.split(';').fold(0, |node, name| merger.add_child(node, name, 0));
        merger.add_child(caller, leaf, 1);
        without_idle_workers(&merger.finish().with_origins(OwnCode::default())).iter().all(|value| *value == 0)
    }

    #[test]
    fn a_worker_that_waits_for_its_queue_is_idle() {
        for stack in [
            "main.worker;runtime.chanrecv2",
            "main.main.func1;main.(*Pool).run;runtime.selectgo",
            "java/lang/Thread.run;com/shop/Worker.run;java/util/concurrent/LinkedBlockingQueue.take",
            "run (/usr/lib/python3.11/threading.py:975);work (/app/jobs.py:9);get (/usr/lib/python3.11/queue.py:171)",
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

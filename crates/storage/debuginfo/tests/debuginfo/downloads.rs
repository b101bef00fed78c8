//! Files from debuginfod.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

use bytes::Bytes;
use flamestore_debuginfo::{Artifact, DebugFileServer, Download, ServerAnswer};
use flamestore_model::{BuildId, Fault, Symbolizers};
use futures::future::BoxFuture;
use parking_lot::Mutex;

use crate::support::{MINUTE, World, id, incoming, name, settle, store, tenant, with_lines, with_symbols};

#[derive(Default)]
struct Server {
    files: Mutex<BTreeMap<BuildId, Bytes>>,
    requests: AtomicUsize,
    executables: Mutex<BTreeMap<BuildId, Bytes>>,
    executable_requests: AtomicUsize,
    is_down: AtomicBool,
    fails_for_absent_files: AtomicBool,
}

impl Server {
    fn add_to(world: &mut World) -> Arc<Server> {
        let server = Arc::new(Server::default());
        world.servers.push(server.clone());
        server
    }

    fn take_requests(&self) -> usize {
        self.requests.swap(0, SeqCst)
    }
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("fake")
    }
}

impl DebugFileServer for Server {
    fn fetch<'a>(&'a self, build_id: &'a BuildId, artifact: Artifact) -> BoxFuture<'a, ServerAnswer> {
        let (files, requests) = match artifact {
            Artifact::Debuginfo => (&self.files, &self.requests),
            Artifact::Executable => (&self.executables, &self.executable_requests),
        };
        requests.fetch_add(1, SeqCst);
        let answer = match files.lock().get(build_id) {
            _ if self.is_down.load(SeqCst) => ServerAnswer::Down(Fault::unavailable("down")),
            Some(file) => ServerAnswer::Found(Download { name: "a".into(), file: incoming(file.clone()) }),
            None if self.fails_for_absent_files.load(SeqCst) => ServerAnswer::Failed(Fault::unavailable("500")),
            None => ServerAnswer::Missing,
        };
        Box::pin(async { answer })
    }
}

#[tokio::test(start_paused = true)]
async fn a_query_starts_one_download_from_the_first_server_that_has_an_intact_file() {
    let mut world = World::new();
    let servers = [(); 3].map(|()| Server::add_to(&mut world));
    servers[0].files.lock().insert(id(1), with_lines(1, "truncated").slice(..1000));
    servers[1].files.lock().insert(id(1), with_lines(1, "checkout"));
    let (process, other) = (world.process(), world.process());
    for _ in 0..10 {
        assert_eq!(name(&process, 1).await, None);
    }
    settle().await;
    assert_eq!(name(&process, 1).await.as_deref(), Some("checkout:2"));
    world.clock.advance(60 * MINUTE);
    assert_eq!(name(&other, 1).await.as_deref(), Some("checkout:2"));
    settle().await;
    assert_eq!(servers.map(|server| server.take_requests()), [1, 1, 0]);
}

#[tokio::test(start_paused = true)]
async fn a_miss_is_remembered_for_ten_minutes_and_writes_nothing() {
    let mut world = World::new();
    let (server, process) = (Server::add_to(&mut world), world.process());
    let mut requests = Vec::new();
    for _ in 0..4 {
        assert_eq!(name(&process, 1).await, None);
        settle().await;
        requests.push(server.take_requests());
        world.clock.advance(5 * MINUTE);
    }
    assert_eq!((requests, world.keys("").await.len()), (vec![1, 0, 1, 0], 0));
}

#[tokio::test(start_paused = true)]
async fn a_failing_server_is_asked_ever_more_rarely() {
    let mut world = World::new();
    let (server, process) = (Server::add_to(&mut world), world.process());
    server.files.lock().insert(id(1), with_lines(1, "checkout"));
    server.is_down.store(true, SeqCst);
    let mut asked_at = Vec::new();
    for seconds in (0..100).step_by(10) {
        name(&process, 100 + seconds).await;
        name(&process, 1).await;
        settle().await;
        asked_at.extend(vec![seconds; server.take_requests()]);
        world.clock.advance(Duration::from_secs(10));
    }
    assert_eq!(asked_at, [0, 10, 30, 70]);
    server.is_down.store(false, SeqCst);
    world.clock.advance(2 * MINUTE);
    name(&process, 1).await;
    settle().await;
    assert_eq!(name(&process, 1).await.as_deref(), Some("checkout:2"));
}

#[tokio::test(start_paused = true)]
async fn a_stripped_file_is_replaced_and_a_file_that_is_no_better_is_fetched_once() {
    let mut world = World::new();
    let (server, process) = (Server::add_to(&mut world), world.process());
    server.files.lock().extend([(id(1), with_lines(1, "complete")), (id(2), with_symbols(2, "no_better"))]);
    for n in 1..=2 {
        store(&process, n, with_symbols(n, "stripped")).await.unwrap();
    }
    let mut names = Vec::new();
    for _ in 0..3 {
        names = vec![name(&process, 1).await.unwrap(), name(&process, 2).await.unwrap()];
        settle().await;
        world.clock.advance(60 * MINUTE);
    }
    assert_eq!(names, ["complete:2", "stripped:0"]);
    assert_eq!(server.take_requests(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_file_with_another_build_id_is_not_stored_and_the_queue_is_bounded() {
    let mut world = World::new();
    let (server, process) = (Server::add_to(&mut world), world.process());
    server.files.lock().insert(id(1), with_lines(2, "other"));
    let symbolizer = process.of(&tenant()).await.unwrap().unwrap();
    assert!((1..1000).all(|n| symbolizer.version(&id(n)).is_none()));
    settle().await;
    assert_eq!((server.take_requests(), world.keys("tables").await.len()), (256, 0));
}

#[tokio::test(start_paused = true)]
async fn a_failure_for_one_build_id_does_not_pause_the_server() {
    let mut world = World::new();
    let (server, process) = (Server::add_to(&mut world), world.process());
    server.files.lock().insert(id(1), with_lines(1, "checkout"));
    server.fails_for_absent_files.store(true, SeqCst);
    for n in [2, 3, 2, 1] {
        name(&process, n).await;
        settle().await;
    }
    assert_eq!(name(&process, 1).await.as_deref(), Some("checkout:2"));
    assert_eq!((server.take_requests(), server.executable_requests.load(SeqCst)), (3, 0));
}

#[tokio::test(start_paused = true)]
async fn an_executable_is_fetched_once_if_no_server_has_a_debug_file_and_a_later_one_replaces_it() {
    let mut world = World::new();
    let ([first, second], process) = ([(); 2].map(|()| Server::add_to(&mut world)), world.process());
    first.executables.lock().extend([1, 2].map(|n| (id(n), with_symbols(n, "executable"))));
    second.files.lock().insert(id(2), with_lines(2, "debug"));
    let names = async || {
        let mut names = Vec::new();
        for _ in 0..3 {
            names = vec![name(&process, 1).await, name(&process, 2).await];
            settle().await;
            world.clock.advance(60 * MINUTE);
        }
        names.into_iter().flatten().collect::<Vec<_>>()
    };
    assert_eq!(names().await, ["executable:0", "debug:2"]);
    assert_eq!([&first, &second].map(|server| server.executable_requests.load(SeqCst)), [1, 0]);
    second.files.lock().insert(id(1), with_lines(1, "later"));
    assert_eq!(names().await, ["later:2", "debug:2"]);
}

#[tokio::test(start_paused = true)]
async fn a_file_is_used_without_its_shared_file_and_completed_when_the_server_has_that() {
    let mut world = World::new();
    let server = Server::add_to(&mut world);
    let source = r#"void checkout(void) {}
        asm(".section .gnu_debugaltlink; .asciz \"shared\"; .byte 0, 0, 0, 0, 0, 0, 0, 2; .text");"#;
    server.files.lock().insert(id(1), crate::support::link(1, "c", source, &["-g"]));
    server.fails_for_absent_files.store(true, SeqCst);
    let process = world.process();
    let quality_after_a_query = async || {
        name(&process, 1).await;
        settle().await;
        process.state(&tenant(), &id(1)).await.unwrap().unwrap().quality
    };
    assert_eq!(quality_after_a_query().await, flamestore_debuginfo::Quality::PartialDwarf);

    // Like a shared file, this has a build id and no code, and is not linked.
    let mut shared = crate::support::link(2, "assembler", ".data\n.long 1\n", &[]).to_vec();
    shared[16] = 1;
    server.files.lock().insert(id(2), shared.into());
    world.clock.advance(11 * MINUTE);
    assert_eq!(quality_after_a_query().await, flamestore_debuginfo::Quality::Dwarf);
}

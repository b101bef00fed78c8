//! Tests a server on a small disk that receives several times as much data.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;
use std::time::Duration;

use flamestore_clock::{Clock, Rng, SeededRng, SystemClock};
use flamestore_tests::client::Flame;
use flamestore_tests::run::signal;
use flamestore_tests::server::DEFAULT_TIMEOUTS;
use flamestore_tests::server::Server;
use flamestore_tests::{files, tools, until};
use serde_json::{Value, json};

const DISK_MIB: u64 = 16;
/// Number of stacks in a push. Their names compress badly, so each push needs about 40 kB both in the log and in a
/// block.
const STACKS: usize = 800;
const PUSHES: usize = 700;

/// A small mounted file system, which is unmounted on drop.
pub(crate) struct SmallDisk(PathBuf);

impl SmallDisk {
    /// Mounts a file system, which requires root. Skips the test if that fails.
    pub(crate) fn new(dir: &Path, mib: u64) -> Option<SmallDisk> {
        Self::mount(dir, &format!("size={mib}m"))
    }

    fn mount(dir: &Path, options: &str) -> Option<SmallDisk> {
        let args = ["-t", "tmpfs", "-o", options, "tmpfs", dir.to_str().expect("a path in UTF-8")];
        tools::have("the permission to mount a file system", "mount", &args).then(|| SmallDisk(dir.to_owned()))
    }

    pub(super) fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("-l").arg(&self.0).status();
    }
}

/// Starts a server with all data on the disk. It keeps `free_share` of the disk free.
fn start_on(disk: &SmallDisk, free_share: &str) -> Server {
    start_with_flags(disk, free_share, &[])
}

pub(crate) fn start_with_flags(disk: &SmallDisk, free_share: &str, more_flags: &[&str]) -> Server {
    let flags = [
        format!("-storage.filesystem.dir={}", disk.0.join("bucket").display()),
        format!("-pyroscopedb.data-path={}", disk.0.join("local").display()),
        format!("-pyroscopedb.retention-policy-min-disk-available-percentage={free_share}"),
        "-pyroscopedb.retention-policy-enforcement-interval=20ms".into(),
        "-ingester.max-head-bytes=500000".into(),
        "-ingester.wal-segment-bytes=200000".into(),
        "-distributor.ingestion-rate-limit-mb=1000".into(),
        "-distributor.ingestion-burst-size-mb=1000".into(),
    ];
    Server::start(&flags.iter().map(String::as_str).chain(more_flags.iter().copied()).collect::<Vec<_>>())
}

/// Returns stacks that need about 40 kB both in the log and in a block.
pub(crate) fn stacks(push: usize, rng: &SeededRng) -> String {
    let mut stacks = format!("main;push{push} 1\n");
    for _ in 0..STACKS {
        stacks += &format!("main;{:x} 1\n", rng.next_u128());
    }
    stacks
}

#[test]
#[ignore = "long: takes half a minute; needs root, to mount a file system"]
fn the_oldest_blocks_are_deleted_if_the_disk_is_full() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(disk) = SmallDisk::new(dir.path(), DISK_MIB) else { return };
    let mut server = start_with_flags(&disk, "0.5", &[DEFAULT_TIMEOUTS]);
    let client = server.client();
    let rng = SeededRng::new(9);
    let start = SystemClock::default().now_millis() / 1000;
    let mut refused = 0;
    let mut sent = 0;
    for push in 0..PUSHES {
        let stacks = stacks(push, &rng);
        sent += stacks.len() as u64;
        wait_for_flushes(&disk);
        // While the disk is full, pushes fail, but a retry succeeds.
        until("a successful push", || {
            let (status, text) = client.push_folded("full", start, &stacks).expect("an answer");
            assert!(matches!(status, 200 | 503), "push {push}: {status} {text}");
            refused += usize::from(status == 503);
            if status == 200 { Ok(()) } else { Err(text) }
        });
    }
    println!("pushed {} MB with a disk of {DISK_MIB} MiB, {refused} pushes failed", sent / 1_000_000);
    assert!(sent > DISK_MIB << 20, "the load must be larger than the disk");
    server.wait_for_log("the disk is nearly full");
    assert_eq!(client.get("/ready").expect("ready").trim(), "ready");
    let newest = format!("push{}", PUSHES - 1);
    assert!(holds(&server, start, &newest), "the newest push must be stored");
    // The oldest push is deleted. An empty answer has no place for the mark of that loss.
    let (status, text) = query_function(&server, start, "push0");
    assert!(status == 503 && text.contains("deleted for space"), "{status} {text}");
    // The server can start with the remaining data.
    server.kill();
    server.start_again();
    assert!(holds(&server, start, &newest), "after a restart");
}

/// Waits until the log has less than an eighth of the disk. Unoptimised flushes are slower than pushes, and the blocks
/// are to fill the disk.
fn wait_for_flushes(disk: &SmallDisk) {
    until("a short log", || {
        let bytes = local_bytes(disk);
        if bytes < (DISK_MIB << 20) / 8 { Ok(()) } else { Err(format!("{bytes} bytes")) }
    });
}

/// Waits until each cut of the only tenant's heads has its block.
fn wait_for_cut_heads(server: &Server) {
    until("the end of all flushes", || {
        let metrics = server.client().get("/metrics")?;
        let sum = |name: &str| -> u64 {
            metrics.lines().filter_map(|line| line.strip_prefix(name)?.rsplit(' ').next()?.parse::<u64>().ok()).sum()
        };
        let cuts = sum("pyroscope_head_flushed_reason_total");
        let blocks = sum("pyroscope_head_flushed_block_profiles_count");
        if cuts > 0 && blocks == cuts { Ok(()) } else { Err(format!("{blocks} blocks of {cuts} cuts")) }
    });
}

fn local_bytes(disk: &SmallDisk) -> u64 {
    let size = |file: &PathBuf| file.metadata().map_or(0, |metadata| metadata.len());
    files(&disk.0.join("local")).iter().map(size).sum()
}

/// Returns the folders of the blocks on the disk.
fn blocks(disk: &SmallDisk) -> Vec<PathBuf> {
    let folder = disk.0.join("bucket/anonymous/blocks");
    let mut blocks: Vec<_> = fs::read_dir(folder).into_iter().flatten().map(|e| e.expect("a folder").path()).collect();
    blocks.sort();
    blocks
}

/// Pushes until the disk has `count` blocks. Returns the number of pushes.
fn fill(server: &Server, disk: &SmallDisk, count: usize) -> usize {
    let client = server.client();
    let rng = SeededRng::new(7);
    let now = SystemClock::default().now_millis() / 1000;
    let mut pushed = 0;
    until("enough blocks", || {
        let (status, text) = client.push_folded("full", now, &stacks(pushed, &rng)).expect("an answer");
        assert_eq!(status, 200, "{text}");
        pushed += 1;
        let found = blocks(disk).len();
        if found >= count { Ok(()) } else { Err(format!("{found} blocks")) }
    });
    pushed
}

/// Writes a file that leaves `bytes` free on the disk.
pub(crate) fn leave_free(disk: &SmallDisk, bytes: u64) {
    let free = df(disk, "avail");
    let others = fs::OpenOptions::new().create(true).append(true).open(disk.0.join("others")).expect("a file");
    let mut left = free.saturating_sub(bytes);
    let chunk = [1; 4096];
    while left > 0 {
        let size = left.min(chunk.len() as u64) as usize;
        match (&others).write(&chunk[..size]) {
            Ok(written) => left -= written as u64,
            Err(_) => break,
        }
    }
}

/// Lets a server without retention by disk space write blocks, and kills it. Returns the blocks.
fn fill_without_retention(disk: &SmallDisk, count: usize) -> Vec<PathBuf> {
    let mut server = start_with_flags(disk, "0.1", &["-pyroscopedb.retention-policy-disable=true"]);
    fill(&server, disk, count);
    // On a busy machine flushes lag, and their replay would need more space than the deletion of these few blocks frees.
    wait_for_cut_heads(&server);
    server.kill();
    let mut found = blocks(disk);
    // The kill can leave an incomplete block, which the server may delete.
    found.retain(|block| block.join("meta.json").exists());
    found
}

/// Makes the disk as small as its content and `free_bytes`, so that no other files are needed to fill it.
fn shrink(disk: &SmallDisk, free_bytes: u64) {
    remount(disk, &format!("size={}", df(disk, "used") + free_bytes));
}

fn remount(disk: &SmallDisk, option: &str) {
    let status = Command::new("mount").args(["-o", &format!("remount,{option}")]).arg(&disk.0).status();
    assert!(status.expect("mount runs").success());
}

fn df(disk: &SmallDisk, column: &str) -> u64 {
    let said = Command::new("df").args([&format!("--output={column}"), "-B1"]).arg(&disk.0).output().expect("df runs");
    String::from_utf8_lossy(&said.stdout).lines().last().and_then(|line| line.trim().parse().ok()).expect("a number")
}

fn push_small(server: &Server, function: &str) -> (u16, String) {
    let now = SystemClock::default().now_millis() / 1000;
    server.client().push_folded("full", now, &format!("main;{function} 1\n")).expect("an answer")
}

fn push_until_accepted(server: &Server, function: &str) {
    until("a successful push", || match push_small(server, function) {
        (200, _) => Ok(()),
        (_, text) => Err(text),
    });
    assert!(holds(server, SystemClock::default().now_millis() / 1000 - 600, function));
}

fn losses(server: &Server) -> Vec<Value> {
    let listed: Value =
        serde_json::from_str(&server.client().get("/api/v1/losses").expect("the losses")).expect("JSON");
    listed["losses"].as_array().expect("a list").clone()
}

#[test]
#[ignore = "needs root, to mount a file system"]
fn a_server_that_starts_on_a_disk_full_of_profiles_deletes_the_oldest_and_lists_the_loss() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(disk) = SmallDisk::new(dir.path(), DISK_MIB) else { return };
    let before = fill_without_retention(&disk, 12);
    shrink(&disk, 0);
    let server = start_on(&disk, "0.1");
    push_until_accepted(&server, "afterwards");
    let left = blocks(&disk);
    assert!(
        !left.contains(&before[0]) && left.contains(&before[before.len() - 1]),
        "only the oldest blocks must be deleted"
    );
    let listed = losses(&server);
    assert!(matches!(&listed[..], [one] if one["kind"] == "space" && one["name"] == "disk"), "{listed:?}");
}

#[test]
#[ignore = "needs root, to mount a file system"]
fn other_files_cost_no_profiles_and_pushes_are_refused_until_they_are_gone() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(disk) = SmallDisk::new(dir.path(), DISK_MIB) else { return };
    let before = fill_without_retention(&disk, 8);
    leave_free(&disk, 0);
    // A file beside the tenants is no profile either.
    let others = disk.0.join("bucket/others");
    fs::rename(disk.0.join("others"), &others).expect("a move");
    let server = start_on(&disk, "0.25");
    server.wait_for_log("other files have filled it");
    let (status, refusal) = push_small(&server, "refused");
    assert!(status == 503 && refusal.contains("is nearly full"), "{status} {refusal}");
    fs::remove_file(others).expect("a deletion");
    push_until_accepted(&server, "afterwards");
    assert!(before.iter().all(|block| block.join("meta.json").exists()));
    assert_eq!(losses(&server), Vec::<Value>::new());
}

#[test]
#[ignore = "needs root, to mount a file system"]
fn pushes_are_refused_for_the_disk_of_the_bucket_although_that_of_the_log_has_room() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(disk) = SmallDisk::new(dir.path(), DISK_MIB) else { return };
    let server = Server::start(&[&format!("-storage.filesystem.dir={}", disk.0.join("bucket").display())]);
    assert_eq!(push_small(&server, "before").0, 200);
    leave_free(&disk, 512 << 10);
    let (status, refusal) = push_small(&server, "refused");
    assert!(status == 503 && refusal.contains("pushes need 1 MiB of free space"), "{status} {refusal}");
    fs::remove_file(disk.0.join("others")).expect("a deletion");
    assert_eq!(push_small(&server, "afterwards").0, 200);
}

#[test]
#[ignore = "needs root, to mount a file system"]
fn the_oldest_blocks_are_deleted_if_no_inodes_are_free() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(disk) = SmallDisk::mount(dir.path(), "size=256m,nr_inodes=400") else { return };
    let server = start_on(&disk, "0.1");
    fill(&server, &disk, 16);
    wait_for_cut_heads(&server);
    let before = blocks(&disk);
    signal(server.pid(), "STOP");
    remount(&disk, &format!("nr_inodes={}", df(&disk, "iused") + 1));
    signal(server.pid(), "CONT");
    let rng = SeededRng::new(8);
    let now = SystemClock::default().now_millis() / 1000;
    let mut pushed = 0;
    until("new blocks on a disk without free inodes", || {
        let answer = server.client().push_folded("full", now, &stacks(1000 + pushed, &rng));
        pushed += 1;
        let new = blocks(&disk).iter().filter(|block| !before.contains(block)).count();
        if new >= 3 { Ok(()) } else { Err(format!("{new} new blocks; {answer:?}")) }
    });
    assert!(!blocks(&disk).contains(&before[0]), "the oldest block must be deleted");
}

#[test]
#[ignore = "needs root, to mount a file system"]
fn blocks_with_hard_links_are_not_all_deleted() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(disk) = SmallDisk::new(dir.path(), DISK_MIB) else { return };
    let before = fill_without_retention(&disk, 12);
    let copied = Command::new("cp").arg("-al").arg(disk.0.join("bucket")).arg(disk.0.join("backup")).status();
    assert!(copied.expect("cp runs").success());
    shrink(&disk, 256 << 10);
    let server = start_on(&disk, "0.1");
    server.wait_for_log("deleting blocks does not free it");
    // The server checks the disk many times during this delay.
    thread::sleep(Duration::from_secs(2));
    let left = blocks(&disk).len();
    assert!(left >= before.len(), "only {left} of {} blocks remain", before.len());
    let metrics = server.client().get("/metrics").expect("the metrics");
    let stopped = r#"flamestore_compactor_disk_retention_stopped{reason="nothing_freed"} 1"#;
    assert!(metrics.contains(stopped), "{metrics}");
}

/// Starts a server with default settings, whose flushes are not due for minutes.
fn start_with_defaults(disk: &SmallDisk, fail_points: &str, more_flags: &[&str]) -> Server {
    let bucket = format!("-storage.filesystem.dir={}", disk.0.join("bucket").display());
    let local = format!("-pyroscopedb.data-path={}", disk.0.join("local").display());
    let flags = [bucket.as_str(), local.as_str(), "-distributor.ingestion-burst-size-mb=1000"];
    Server::start_with(&[&flags[..], more_flags].concat(), &[("FAILPOINTS", fail_points)])
}

/// Repeats each push until it is stored. The same seed gives the same stacks, which a block has only once.
fn push_seeds(server: &Server, seeds: impl IntoIterator<Item = u64>) {
    let now = SystemClock::default().now_millis() / 1000;
    for seed in seeds {
        until("a successful push", || {
            match server.client().push_folded("full", now, &stacks(0, &SeededRng::new(seed)))? {
                (200, _) => Ok(()),
                (_, text) => Err(text),
            }
        });
    }
}

fn stored_pushes(server: &Server) -> i64 {
    let now = SystemClock::default().now_millis() / 1000;
    server.client().cpu("{}", now - 3600, now + 60).total / 10_000_000 / (STACKS as i64 + 1)
}

#[test]
#[ignore = "needs root, to mount a file system"]
fn the_log_is_flushed_before_it_fills_a_small_disk() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(disk) = SmallDisk::new(dir.path(), 8) else { return };
    let server = start_with_defaults(&disk, "", &[]);
    push_seeds(&server, [1; 300]);
    assert_eq!(stored_pushes(&server), 300);
    assert!(!server.log().contains("level=error"), "{}", server.log());
}

#[test]
#[ignore = "needs root, to mount a file system"]
fn pushes_can_use_most_of_the_disk_during_a_flush_but_leave_room_for_it() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(disk) = SmallDisk::new(dir.path(), 8) else { return };
    let mut server = start_with_defaults(&disk, "engine-before-upload=return", &[]);
    let now = SystemClock::default().now_millis() / 1000;
    let stacks = stacks(0, &SeededRng::new(1));
    let push = || server.client().push_folded("full", now, &stacks).expect("an answer");
    let accepted = (0..1000).take_while(|_| push().0 == 200).count();
    let (_, refusal) = push();
    assert!(refusal.contains("kept for the flush"), "{refusal}");
    assert!(local_bytes(&disk) > 5 << 20, "{refusal}");
    server.kill();
    server.start_again();
    push_seeds(&server, [1]);
    assert_eq!(stored_pushes(&server), accepted as i64 + 1);
}

#[test]
#[ignore = "needs root, to mount a file system"]
fn a_log_on_a_full_disk_is_flushed_or_the_error_says_how_much_to_free() {
    for fits_into_reserve in [true, false] {
        let dir = tempfile::tempdir().expect("a directory");
        let Some(disk) = SmallDisk::new(dir.path(), DISK_MIB) else { return };
        let mut server = start_with_defaults(&disk, "", &[]);
        // With a larger log that cannot be flushed, the server would not be ready until there is space.
        let seeds: Vec<u64> = if fits_into_reserve { vec![0; 30] } else { (0..15).collect() };
        push_seeds(&server, seeds.iter().copied());
        server.kill();
        leave_free(&disk, 0);
        server.start_again();
        if !fits_into_reserve {
            server.wait_for_log("is full: free 2 MiB");
            let others = fs::File::options().write(true).open(disk.0.join("others")).expect("a file");
            others.set_len(others.metadata().expect("its size").len() - (2 << 20)).expect("less of it");
        }
        server.wait_for_log("blocks written");
        push_seeds(&server, [0]);
        assert_eq!(stored_pushes(&server), seeds.len() as i64 + 1);
    }
}

#[test]
#[ignore = "needs root, to mount a file system"]
fn the_blocks_of_an_unfinished_flush_are_not_deleted_for_space() {
    const TENANTS: [&str; 3] = ["a", "b", "c"];
    let dir = tempfile::tempdir().expect("a directory");
    let Some(disk) = SmallDisk::new(dir.path(), DISK_MIB) else { return };
    // Two blocks are written, which together exceed the minimum that is always kept.
    let server = start_with_defaults(&disk, "engine-before-block=2*off->return", &["-auth.multitenancy-enabled=true"]);
    let now = SystemClock::default().now_millis() / 1000;
    let rng = SeededRng::new(3);
    let clients = TENANTS.map(|tenant| server.client().tenant(tenant));
    let mut rounds = 0;
    // The flush starts when the log has a quarter of the disk. The folder also has the reserve.
    while local_bytes(&disk) < (DISK_MIB << 20) / 4 + (256 << 10) {
        for client in &clients {
            assert_eq!(client.push_folded("full", now, &stacks(rounds, &rng)).expect("an answer").0, 200);
        }
        rounds += 1;
    }
    server.wait_for_log("blocks written");
    signal(server.pid(), "STOP");
    shrink(&disk, 0);
    signal(server.pid(), "CONT");
    server.wait_for_log("only the newest blocks are left");
    for client in &clients {
        assert_eq!(client.cpu("{}", now - 60, now + 60).total / 10_000_000, (rounds * (STACKS + 1)) as i64);
    }
}

/// Queries only the stacks with one function, because the whole flame graph is large.
fn query_function(server: &Server, start: i64, function: &str) -> (u16, String) {
    let end = SystemClock::default().now_millis() / 1000 + 1;
    let request = json!({
        "profileTypeID": "process_cpu:cpu:nanoseconds:cpu:nanoseconds",
        "labelSelector": r#"{service_name="full"}"#,
        "start": (start - 1) * 1000, "end": end * 1000,
        "stackTraceSelector": { "frameFilter": { "include": [function] } },
    });
    let path = "/querier.v1.QuerierService/SelectMergeStacktraces";
    server.client().post(path, "application/json", &[], request.to_string().as_bytes()).expect("an answer")
}

fn holds(server: &Server, start: i64, function: &str) -> bool {
    let (status, text) = query_function(server, start, function);
    assert_eq!(status, 200, "{text}");
    Flame::read(&serde_json::from_str::<Value>(&text).expect("JSON")["flamegraph"]).total > 0
}

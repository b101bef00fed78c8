//! Tests a bucket in a local directory.

use std::fs;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::{Server, until};

/// A library that makes `fsync` fail for directories, like in shared folders of some virtual machines.
const NO_DIRECTORY_SYNC: &str = r#"
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <sys/stat.h>
int fsync(int file) {
    static int (*next)(int);
    struct stat found;
    if (fstat(file, &found) == 0 && S_ISDIR(found.st_mode)) {
        errno = EINVAL;
        return -1;
    }
    if (!next) next = (int (*)(int))dlsym(RTLD_NEXT, "fsync");
    return next(file);
}
"#;

#[test]
fn the_server_warns_if_directories_cannot_be_synced() {
    let dir = tempfile::tempdir().expect("a directory");
    let library = flamestore_tests::preload::library(dir.path(), NO_DIRECTORY_SYNC);
    let mut server = Server::start_with(&[], &[("LD_PRELOAD", &library)]);
    assert!(server.log().contains("cannot sync directories"), "{}", server.log());
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    let (status, body) = server.client().push_folded("shop", now, "main;serve 3\n").expect("an answer");
    assert_eq!(status, 200, "{body}");
    server.stop();
    server.start_again_with(&[("LD_PRELOAD", &library)]);
    assert_eq!(server.client().cpu(r#"{service_name="shop"}"#, now - 600, now + 60).total, 3 * 10_000_000);
}

#[test]
fn incomplete_files_of_a_killed_server_are_deleted() {
    let mut server = Server::start(&[]);
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    let (status, body) = server.client().push_folded("shop", now, "main;serve 3\n").expect("an answer");
    assert_eq!(status, 200, "{body}");
    server.kill();
    let folder = server.bucket().join("anonymous/blocks/01KAMXZZZZZZZZZZZZZZZZZZZZ");
    fs::create_dir_all(&folder).expect("a folder");
    let left = folder.join("samples.parquet#1");
    fs::write(&left, "an incomplete file").expect("a file");
    server.start_again();
    until("the deletion of the incomplete file", || if left.exists() { Err("it still exists".into()) } else { Ok(()) });
}

#[test]
fn an_empty_bucket_is_an_error_only_after_blocks_were_written() {
    let message = "names another bucket or prefix than before";
    let mut server = Server::start(&["-self-profiling.disable-push=true"]);
    server.stop();
    server.start_again();
    assert!(!server.log().contains(message), "{}", server.log());
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    let (status, body) = server.client().push_folded("shop", now, "main;serve 3\n").expect("an answer");
    assert_eq!(status, 200, "{body}");
    server.stop();
    fs::rename(server.bucket(), server.bucket().with_extension("away")).expect("another bucket");
    server.start_again();
    server.wait_for_log(message);
}

//! Gives the recordings that are files to `flamectl query`, and compares its answers with those after a push.

use flamestore_tests::Server;
use flamestore_tests::golden::TIMELESS;

use super::REPLAY;
use super::folder::{Folder, Upload};
use crate::flamectl::run;

/// The others are whole requests of an SDK.
fn is_file(upload: &Upload) -> bool {
    let is_form = upload.headers.get("Content-Type").is_some_and(|kind| kind.starts_with("multipart/"));
    !is_form && upload.path.as_ref().is_some_and(|path| !path.starts_with("/push.v1"))
}

#[test]
#[ignore = "long: takes half a minute"]
fn a_query_of_a_file_equals_a_push_and_a_query() {
    let server = Server::start(&[TIMELESS.as_slice(), REPLAY.as_slice(), &["-auth.multitenancy-enabled"]].concat());
    let mut compared = 0;
    for folder in Folder::read_all() {
        for upload in folder.uploads.iter().filter(|upload| is_file(upload)) {
            let file = folder.path_of(&upload.file).display().to_string();
            let tenant = format!("--tenant=t{compared}");
            let (from, until) = (format!("--from={}", folder.from - 3600), format!("--until={}", folder.until + 3600));
            let start = format!("--from={}", folder.from);
            let is_otlp = upload.path.as_ref().is_some_and(|path| path.ends_with("/profiles"));
            let options = if is_otlp { &[][..] } else { &["--service=file", &start] };
            run(&server, &[&[&tenant, "push", &file], options].concat()).text();
            let of_push = run(&server, &[&tenant, "query", "{}", "-o", "collapsed", &from, &until]);
            let of_file = run(&server, &["query", &file, "-o", "collapsed"]);
            assert!(!of_file.text().is_empty() && of_file.text() == of_push.text(), "{file}");
            compared += 1;
        }
    }
    assert!(compared >= 25, "{compared} files were compared");
}

//! Tests `flamectl lines`.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use flamestore_tests::{Server, tools};

use super::{push, run};
use crate::api::lines::push_cart;
use crate::api::mcp::has;

const SOURCE: &[u8] =
    b"\xef\xbb\xbfpackage cart\r\nfunc Add() {\r\n\tsort.Ints(a) // caf\xe9 \x1b[2J\r\n\tAdd()\r\n}\r\n";

fn write_source(root: &Path) {
    fs::create_dir_all(root.join("shop/cart")).unwrap();
    fs::write(root.join("shop/cart/cart.go"), SOURCE).unwrap();
}

#[test]
fn the_text_comes_from_the_given_folder_and_never_from_outside() {
    let server = Server::start(&[]);
    let dir = tempfile::tempdir().unwrap();
    push_cart(&server.client(), "shop{version=1.5}", "abcd", 2, 1_000_000);
    let checkout = dir.path().join("checkout");
    let other = dir.path().join("other");
    write_source(&checkout);
    let lines = |service: &str, function: &str, source: &Path, form: &str| {
        run(&server, &["lines", service, function, "--source", source.to_str().unwrap(), "-o", form])
    };
    let ran = lines("shop", "add", &checkout, "table");
    has(
        ran.text(),
        &["cart.Add in shop, version 1.5, build id abcd\n", "/app/cart/cart.go (text of shop/cart/cart.go)"],
    );
    has(ran.text(), &["2 func Add() {\n", "50.00%", "70.00% 3 sort.Ints(a) // café [2J\n.", "40.00% 4 Add()\n. . 5 }"]);
    assert!(ran.err.is_empty() && !ran.text().contains(['\r', '\u{1b}']), "{ran:?}");
    assert_eq!(lines("shop", "cart.Add", &checkout, "json").json()["builds"][0]["total"], 7_000_000);

    fs::create_dir(&other).unwrap();
    let outside = checkout.join("shop/cart/cart.go");
    std::os::unix::fs::symlink(&outside, other.join("cart.go")).unwrap();
    std::os::unix::fs::symlink(checkout.join("shop/cart"), other.join("cart")).unwrap();
    push(&server, "paths", &format!("f ({}:3) 1\nf (../checkout/shop/cart/cart.go:3) 1\nplain 1\n", outside.display()));
    for ran in [lines("shop", "cart.Add", &other, "table"), lines("paths", "f", &other, "table")] {
        assert!(ran.text().contains("no text: not found") && !ran.text().contains("sort.Ints"), "{ran:?}");
    }

    push(&server, "script", "work (a.py:3) 1\nwork (a.py:4) 2\n");
    has(lines("script", "wor", &other, "table").text(), &["33.33% 3\n", "66.67% 4"]);
    fs::write(other.join("a.py"), "def work():\n    pass\ndef rest():\n    pass\n").unwrap();
    has(lines("script", "work", &other, "table").text(), &["no text: the profile's lines do not belong to a.py"]);
    lines("paths", "plain", &other, "table").failed(7, "no line numbers for plain");
    lines("shop", "pay", &other, "table").failed(7, "no function contains \"pay\"");
    lines("shop", "a", &other, "table").failed(2, "2 functions contain");
    lines("nobody", "f", &other, "table").failed(7, "no profiles");
    lines("shop", "cart.Add", &outside, "table").failed(6, "cart.go: ");
}

#[test]
#[ignore = "needs git"]
fn another_revision_or_a_changed_file_gets_a_warning() {
    if !tools::have("git", "git", &["--version"]) {
        return;
    }
    let server = Server::start(&[]);
    let dir = tempfile::tempdir().unwrap();
    let git = |arguments: &[&str]| {
        let mut command = Command::new("git");
        command.args(["-c", "user.name=a", "-c", "user.email=a@example.org", "-c", "commit.gpgsign=false"]);
        flamestore_tests::run::run(command.args(arguments).current_dir(dir.path()), Duration::from_secs(60))
    };
    let warning = |service: &str| {
        let ran = run(&server, &["lines", service, "cart.Add", "--source", dir.path().to_str().unwrap()]);
        has(ran.text(), &["func Add()"]);
        ran.err
    };
    write_source(dir.path());
    push_cart(&server.client(), "tagged{service_git_ref=v1}", "", 2, 1);
    has(&warning("tagged"), &["git does not know"]);
    for arguments in [&["init"][..], &["add", "."], &["commit", "-m", "Add"], &["tag", "v1"]] {
        git(arguments);
    }
    let commit = git(&["rev-parse", "--short", "HEAD"]);
    push_cart(&server.client(), &format!("shop{{service_git_ref={}}}", commit.trim()), "", 2, 1);
    assert_eq!([warning("tagged"), warning("shop")], ["", ""]);
    fs::write(dir.path().join("shop/cart/cart.go"), [b"\n", SOURCE].concat()).unwrap();
    has(&warning("shop"), &["warning: shop/cart/cart.go was changed since"]);
    git(&["commit", "-am", "Move"]);
    has(&warning("tagged"), &["warning: the profiled revision is v1, but "]);
}

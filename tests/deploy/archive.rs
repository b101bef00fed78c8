//! Tests that the release archive works without the repository.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use flamestore_tests::files;
use flamestore_tests::programs::{all_built, built};
use flamestore_tests::run::run;

use super::installed::check_installation;

const LIMIT: Duration = Duration::from_secs(600);

#[test]
#[ignore = "long: takes a minute; needs binutils and GNU tar"]
fn the_archive_works_outside_of_the_repository() {
    let dir = tempfile::tempdir().unwrap();
    let out = dir.path().join("dist");
    let home = dir.path().join("usr");
    fs::create_dir(&home).unwrap();
    let mut dist = Command::new(built("flamestore-xtask"));
    dist.args(["dist", "--binaries"]).arg(all_built()).arg("--out").arg(&out);
    // Unoptimised programs have nearly a gigabyte, which takes a minute at the default level.
    dist.env("GZIP", "-1");
    let said = run(dist.env("SOURCE_DATE_EPOCH", "1700000000"), LIMIT);
    run(Command::new("sha256sum").args(["--check", "SHA256SUMS"]).current_dir(&out), LIMIT);
    check_image(&out.join("image"));
    run(Command::new("tar").args(["--strip-components=1", "-xf", said.trim(), "-C"]).arg(&home), LIMIT);
    for file in
        ["share/man/man1/flamestore.1", "share/man/man1/flamectl-push.1", "share/bash-completion/completions/flamectl"]
    {
        assert!(fs::metadata(home.join(file)).is_ok_and(|f| f.len() > 100), "{file}");
    }
    let notices = fs::read_to_string(home.join("share/doc/flamestore/THIRD-PARTY-NOTICES")).unwrap();
    for text in ["tokio", "memberlist", "Permission is hereby granted"] {
        assert!(notices.contains(text), "the notices lack {text}");
    }
    let has_ui = repository().join("services/ui/dist/index.html").exists();
    assert_eq!(notices.contains("preact"), has_ui, "the notices name the packages of the UI if it is built");
    for role in ["distributor", "ingester", "querier", "query-frontend", "store-gateway", "compactor"] {
        let said = run(Command::new(home.join(format!("bin/flamestore-{role}"))).arg("-version").env_clear(), LIMIT);
        assert!(said.contains(env!("CARGO_PKG_VERSION")), "{role}: {said}");
        assert!(out.join(format!("image/root/usr/bin/flamestore-{role}")).exists(), "{role}");
    }

    check_manual(&home.join("share/doc/flamestore"));
    check_installation(&home, &home.join("share/doc/flamestore/flamestore.yaml"));
}

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// Checks that the archive has the manual, and that every link in it leads to a file of the archive.
fn check_manual(manual: &Path) {
    for file in [
        "docs/using/tutorial.md",
        "docs/using/shop.py",
        "docs/flame-graph.png",
        "helm/flamestore/README.md",
        "deploy/prometheus/rules/health.yaml",
        "deploy/grafana/dashboards/operations.json",
    ] {
        assert!(manual.join(file).is_file(), "the archive lacks {file}");
    }
    let readme = fs::read_to_string(manual.join("README.md")).unwrap();
    assert_eq!(readme, fs::read_to_string(repository().join("README.md")).unwrap(), "the README has lost a link");

    let mut broken = Vec::new();
    for page in files(manual).iter().filter(|file| file.extension().is_some_and(|extension| extension == "md")) {
        let prose: String = fs::read_to_string(page).unwrap().split("```").step_by(2).collect();
        let links = prose.split("](").skip(1).chain(prose.split("src=\"").skip(1));
        for target in links.filter_map(|link| link.split([')', '#', '"']).next()) {
            if !target.contains(':') && !page.with_file_name(target).exists() {
                broken.push(format!("{}: {target}", page.display()));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

/// Checks that the folder of the image has all files that the Dockerfile copies and the programs need.
fn check_image(image: &Path) {
    let dockerfile = fs::read_to_string(image.join("Dockerfile")).unwrap();
    assert!(dockerfile.starts_with("FROM scratch\n") && !dockerfile.contains("--from"), "{dockerfile}");
    for copy in dockerfile.lines().filter_map(|line| line.strip_prefix("COPY ")) {
        let source = copy.split_whitespace().find(|word| !word.starts_with("--")).unwrap();
        assert!(image.join(source).is_dir(), "{copy}");
    }
    // The programs must start with the dynamic loader and the libraries of the image.
    let root = image.join("root");
    let loader = ["lib64/ld-linux-x86-64.so.2", "lib/ld-linux-aarch64.so.1"].map(|path| root.join(path));
    let loader = loader.iter().find(|path| path.exists()).expect("a loader");
    let libraries: Vec<String> = ["lib", "lib64", "usr/lib"].iter().flat_map(|top| folders(&root.join(top))).collect();
    for program in ["flamestore", "flamectl", "pyroscope"] {
        let mut version = Command::new(loader);
        version.arg("--inhibit-cache").arg("--library-path").arg(libraries.join(":"));
        let said = run(version.arg(root.join("usr/bin").join(program)).arg("--version"), LIMIT);
        assert!(said.contains(env!("CARGO_PKG_VERSION")), "{program}: {said}");
    }
}

/// Returns a folder and its direct subfolders.
fn folders(top: &Path) -> Vec<String> {
    let inner = fs::read_dir(top).into_iter().flatten().map(|entry| entry.unwrap().path()).filter(|path| path.is_dir());
    std::iter::once(top.to_owned()).chain(inner).map(|path| path.display().to_string()).collect()
}

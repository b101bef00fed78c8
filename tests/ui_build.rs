//! Tests when the build script of the web UI runs npm.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use flamestore_tests::run::run;
use flamestore_tests::tools;

const LIMIT: Duration = Duration::from_secs(1200);

/// A program that prints the code that the build script generates. It replaces the server, which takes minutes to
/// compile.
const MAIN: &str = r#"fn main() { print!("{}", include_str!(concat!(env!("OUT_DIR"), "/dist.rs"))); }"#;
const MANIFEST: &str = "[package]\nname = 'ui-folder'\nversion = '0.0.0'\nedition = '2024'\n";

/// Returns the page in the folder that the generated code embeds.
fn embedded_page(code: &str) -> Option<String> {
    let folder = code.split('"').nth(1).expect("a folder");
    fs::read_to_string(Path::new(folder).join("index.html")).ok()
}

#[test]
#[ignore = "long: builds the UI again; needs git and Node.js"]
fn cargo_install_from_git_builds_the_ui_and_cargo_run_does_not() {
    if !tools::have("git", "git", &["--version"]) || !tools::have("npm", "npm", &["--version"]) {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let checkout = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let repository = dir.path().join("git");
    let package = repository.join("crates/network/ui");
    let list = ["ls-files", "services/ui", "docs/using", "crates/network/ui/build.rs"];
    for file in run(Command::new("git").args(list).current_dir(&checkout), LIMIT).lines() {
        fs::create_dir_all(repository.join(file).parent().unwrap()).unwrap();
        fs::copy(checkout.join(file), repository.join(file)).unwrap();
    }
    fs::create_dir(package.join("src")).unwrap();
    fs::write(package.join("src/main.rs"), MAIN).unwrap();
    fs::write(package.join("Cargo.toml"), MANIFEST).unwrap();
    for args in [&["init"][..], &["add", "."], &["commit", "--no-gpg-sign", "--message=test"]] {
        let identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
        run(Command::new("git").args(identity).args(args).current_dir(&repository), LIMIT);
    }
    let cargo = |args: &[&str]| {
        let mut cargo = Command::new(env!("CARGO"));
        cargo.env("CARGO_HOME", dir.path().join("cargo")).env("CARGO_TARGET_DIR", dir.path().join(args[0]));
        cargo.env_remove("RUSTC_WORKSPACE_WRAPPER");
        run(cargo.args(args).current_dir(&package), LIMIT)
    };

    assert_eq!(embedded_page(&cargo(&["run"])), None);
    assert!(!repository.join("services/ui/node_modules").exists());

    let url = format!("file://{}", repository.display());
    cargo(&["install", "--debug", "--git", &url, "--root", dir.path().to_str().unwrap()]);
    let page = embedded_page(&run(&mut Command::new(dir.path().join("bin/ui-folder")), LIMIT));
    assert!(page.as_ref().is_some_and(|page| page.contains("src=\"./assets/")), "{page:?}");
}

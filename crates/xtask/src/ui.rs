//! Builds the web UI with Node.js, and tests it in Chromium.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, SystemTime};

use crate::shell::{self, Failure, Profile, root};

pub(crate) const DIR: &str = "services/ui";
const SOURCES: &[&str] =
    &["web", "scripts", "package-lock.json", "tsconfig.json", "vite.config.ts", "../../docs/using/send-profiles.md"];

/// Delays before retries of downloads.
const PAUSES: &[Duration] = &[Duration::from_secs(5), Duration::from_secs(30)];

/// Builds the UI in `services/ui/dist` for the next `cargo build`. Does nothing if it is up to date.
pub(crate) fn build() -> Result<(), Failure> {
    let dir = root().join(DIR);
    let built = newest(&dir.join("dist/index.html"));
    if SOURCES.iter().all(|source| newest(&dir.join(source)) < built) {
        return Ok(());
    }
    install()?;
    npm(&["run", "build"])
}

pub(crate) fn is_built() -> bool {
    root().join(DIR).join("dist/index.html").exists()
}

/// Builds the UI if Node.js is installed. The server also works without it.
pub(crate) fn build_if_possible() -> Result<(), Failure> {
    let node = Command::new("npm").arg("--version").stdout(Stdio::null()).status();
    if node.is_ok_and(|status| status.success()) {
        return build();
    }
    eprintln!("xtask: Node.js is not installed: building without the web UI");
    Ok(())
}

/// Runs lints, unit tests, and browser tests with the real server. `--short` and `--long` select a project of
/// `playwright.config.ts`, and `--screenshots` also writes `docs/ui`.
pub(crate) fn test(flags: &[&str]) -> Result<(), Failure> {
    let browser: &[&str] = match flags {
        [] => &["run", "browser"],
        ["--short"] => &["run", "browser", "--", "--project=short"],
        ["--long"] => &["run", "browser", "--", "--project=long"],
        ["--screenshots"] => &["run", "screenshots"],
        _ => return Err(Failure(format!("ui-test takes --short, --long or --screenshots, not {}", flags.join(" ")))),
    };
    install()?;
    npm(&["run", "lint"])?;
    npm(&["run", "unit"])?;
    build()?;
    shell::build_programs(Profile::Dev)?;
    npm(browser)
}

/// Installs the npm packages, unless they are up to date.
pub(crate) fn install() -> Result<(), Failure> {
    let dir = root().join(DIR);
    // npm writes this file at the end of an installation.
    if newest(&dir.join("node_modules/.package-lock.json")) > newest(&dir.join("package-lock.json")) {
        return Ok(());
    }
    let install = || npm(&["ci", "--no-audit", "--no-fund"]);
    for pause in PAUSES {
        match install() {
            Ok(()) => return Ok(()),
            Err(failure) => eprintln!("xtask: {failure}; retry in {} s", pause.as_secs()),
        }
        sleep(*pause);
    }
    install()
}

fn npm(args: &[&str]) -> Result<(), Failure> {
    shell::run(Path::new("npm"), &[&["--prefix", DIR], args].concat())
}

/// Returns the last change of a file, or of any file in a folder. Returns the Unix epoch if it does not exist.
fn newest(path: &Path) -> SystemTime {
    let changed = fs::metadata(path).and_then(|m| m.modified()).unwrap_or(SystemTime::UNIX_EPOCH);
    let inside = fs::read_dir(path).into_iter().flatten().flatten().map(|entry| newest(&entry.path()));
    inside.fold(changed, SystemTime::max)
}

//! `cargo xtask`: the commands for development.

mod bench;
mod conformance;
mod dependency_cache;
mod dist;
mod edges;
mod features;
mod fuzz;
mod names;
mod notices;
mod packages;
mod references;
mod rust_version;
mod shell;
mod test_run;
mod ui;
mod upgrade;
mod walk;

use std::path::Path;
use std::process::ExitCode;

use shell::{Failure, Profile, cargo, root};

const USAGE: &str = "\
cargo xtask run [flags]   build flamestore and flamectl, and start the server on port 4040 with its data in ./data
                          (flags go to the server)
cargo xtask run --dev [flags]
                          the same with the unoptimised programs of the tests, which are rebuilt in seconds
cargo xtask test [names]  run the tests that need only Rust, a C compiler and make (names: parts of test names)
    -p CRATE              build and run only the tests of one crate; `-p tests` has those of the real programs
    --all                 also run the short tests with SDKs, object stores and other tools (see .ci/install)
    --long                run only the long tests
    --measure             run only the tests that bound the figures of live profilers, one at a time
    --skip NAME           leave out the tests with this part in their names
cargo xtask conformance [flags]
                          compare the answers of one process and of a cluster with recorded answers of Pyroscope
                          (requires Python; --only REGEX, --show ID; --help lists all flags)
cargo xtask upgrade-test [REV]
                          build the previous release, or a git revision, and move a cluster under load to it and back
cargo xtask check         check format, dependencies, features, rust-version, type names, docs/WALK.md, lints and
                          docs/reference (--no-clippy leaves out the lints, which .ci/run has in its build)
cargo xtask references    generate docs/reference, and the layers in docs/ARCHITECTURE.md
cargo xtask bench SCENARIO [flags]
                          measure the release server under load (requires Go; scenarios: tests/bench/README.md)
cargo xtask microbench [crate]
                          run the benchmarks of the crates with the release profile
cargo xtask fuzz [secs]   run all fuzz targets, for this many seconds in all (600)
cargo xtask ui            build the web UI for the next build of flamestore (requires Node.js)
cargo xtask ui-test       run lints, unit tests and browser tests of the UI (--short or --long for a part; --screenshots also writes docs/ui)
cargo xtask dist [flags]  write a release to target/dist: archive, image folder, checksums
                          (--binaries DIR, --out DIR, --only image)
cargo xtask cache save|restore DIR
                          copy the compiled dependencies of the tests to a folder, or back
cargo xtask ci            run check and test
";

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = args.iter().map(String::as_str).collect();
    let done = match words.as_slice() {
        ["run", "--dev", flags @ ..] => run(Profile::Dev, flags),
        ["run", flags @ ..] => run(Profile::Release, flags),
        ["test", args @ ..] => test_run::run(args),
        ["set-up-nextest"] => test_run::set_up_nextest(),
        ["conformance", flags @ ..] => conformance::run(flags),
        ["upgrade-test"] => upgrade::test(None),
        ["upgrade-test", revision] => upgrade::test(Some(revision)),
        ["check"] => check(Clippy::Run),
        ["check", "--no-clippy"] => check(Clippy::Skip),
        ["references"] => references::write(),
        ["bench", args @ ..] => bench::run(args),
        ["microbench"] => cargo(&["bench", "--workspace", "--bench", "*"]),
        ["microbench", name] => cargo(&["bench", "--package", &format!("flamestore-{name}"), "--bench", "*"]),
        ["fuzz"] => fuzz::run(600),
        ["fuzz", seconds] => match seconds.parse() {
            Ok(seconds) => fuzz::run(seconds),
            Err(_) => Err(Failure(format!("{seconds:?} is not a number of seconds"))),
        },
        ["cache", "save", folder] => dependency_cache::save(Path::new(folder)),
        ["cache", "restore", folder] => dependency_cache::restore(Path::new(folder)),
        ["ci"] => check(Clippy::Run).and_then(|()| test_run::run(&[])),
        ["dist", flags @ ..] => dist::dist(flags),
        ["ui"] => ui::build(),
        ["ui-test", flags @ ..] => ui::test(flags),
        ["help" | "--help" | "-h"] => {
            print!("{USAGE}");
            Ok(())
        }
        _ => {
            eprint!("{USAGE}");
            return ExitCode::from(2);
        }
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            eprintln!("xtask: {failure}");
            ExitCode::FAILURE
        }
    }
}

fn run(profile: Profile, flags: &[&str]) -> Result<(), Failure> {
    ui::build_if_possible()?;
    eprintln!("xtask: building flamestore and flamectl (the first time takes some minutes)");
    let programs = shell::build_programs(profile)?;
    let data = root().join("data");
    let bucket = format!("-storage.filesystem.dir={}", data.join("bucket").display());
    let local = format!("-pyroscopedb.data-path={}", data.join("local").display());
    eprintln!("xtask: the command line is {}", programs.join("flamectl").display());
    eprintln!("xtask: http://localhost:4040, data in {}", data.display());
    let mut all: Vec<&str> = vec!["-target=all", "-storage.backend=filesystem", &bucket, &local];
    all.extend(flags);
    shell::run(&programs.join("flamestore"), &all)
}

#[derive(PartialEq)]
enum Clippy {
    Run,
    Skip,
}

fn check(clippy: Clippy) -> Result<(), Failure> {
    cargo(&["fmt", "--all", "--check"])?;
    edges::check()?;
    features::check()?;
    rust_version::check()?;
    names::check()?;
    walk::check()?;
    if clippy == Clippy::Run {
        cargo(&["clippy", "--workspace", "--all-targets", "--", "-D", "warnings"])?;
    }
    references::check()
}

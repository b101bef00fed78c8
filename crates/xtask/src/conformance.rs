//! Runs `tests/conformance`, which compares the answers of the server with recorded answers of Pyroscope.

use std::path::{Path, PathBuf};

use crate::shell::{self, Failure, Profile, root};

/// Flags with which no server is built.
const WITHOUT_BUILD: &[&str] = &["--server", "--list", "--show", "--record", "--help", "-h"];

const INSTALL: &str = "\
conformance needs Python 3.11 or later with grpcio. If .ci/install has run, use its Python:
    source .ci/env
Otherwise install Python, and then run:
    python3 -m venv target/venv
    target/venv/bin/pip install --constraint tests/requirements.txt grpcio
    export FLAMESTORE_TEST_PYTHON=$PWD/target/venv/bin/python";

pub(crate) fn run(flags: &[&str]) -> Result<(), Failure> {
    let python = PathBuf::from(std::env::var_os("FLAMESTORE_TEST_PYTHON").unwrap_or_else(|| "python3".into()));
    check_python(&python)?;
    let mut command = shell::command(&python);
    command.env("PYTHONPATH", root().join("tests")).args(["-B", "-m", "conformance"]).args(flags);
    let mut names = flags.iter().filter_map(|flag| flag.split('=').next());
    if !names.any(|name| WITHOUT_BUILD.contains(&name)) {
        let programs = shell::build_programs(Profile::Dev)?;
        command.arg("--server").arg(programs.join("flamestore"));
    }
    shell::finish(&mut command)
}

fn check_python(python: &Path) -> Result<(), Failure> {
    let probe = "import sys, grpc; assert sys.version_info >= (3, 11), sys.version";
    shell::output(python, &["-c", probe]).map(drop).map_err(|cause| Failure(format!("{cause}\n\n{INSTALL}")))
}

//! Builds the fuzz targets in `tests/fuzz` with coverage instrumentation on the stable compiler, and runs them.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::shell::{Failure, host, root, target_dir};

/// The compiler flags of `cargo fuzz` without a sanitizer: coverage counters for libFuzzer.
const COVERAGE: &str = "-Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=4 \
     -Cllvm-args=-sanitizer-coverage-inline-8bit-counters -Cllvm-args=-sanitizer-coverage-pc-table \
     -Cllvm-args=-sanitizer-coverage-trace-compares -Ccodegen-units=1 --cfg fuzzing";
const MAX_INPUT_BYTES: u32 = 64 << 10;
const MAX_RESIDENT_MIB: u32 = 1024;
/// Timeout of an input in wall-clock time. It is long because the machine may be busy.
const MAX_INPUT_SECONDS: u32 = 30;

/// Divides a time among the targets. After a crash, the input is in `target/fuzz/artifacts`.
pub(crate) fn run(total_seconds: u32) -> Result<(), Failure> {
    let (home, out) = (root().join("tests/fuzz"), target_dir().join("fuzz"));
    let target = host()?;
    let built = Command::new("cargo")
        // With an explicit target, build scripts are not instrumented.
        .args(["build", "--release", "--bins", "--target", &target])
        .env("RUSTFLAGS", COVERAGE)
        .env("CARGO_TARGET_DIR", &out)
        .current_dir(&home)
        .status()?;
    if !built.success() {
        return Err(Failure(format!("the fuzz targets cannot be built: {built}")));
    }
    let names = targets(&home)?;
    // For libFuzzer, 0 means no limit.
    let seconds = (total_seconds as usize / names.len().max(1)).max(1);
    for name in names {
        let (corpus, artifacts) = (out.join("corpus").join(&name), out.join("artifacts").join(&name));
        fs::create_dir_all(&corpus)?;
        fs::create_dir_all(&artifacts)?;
        println!("fuzzing {name} for {seconds} s");
        let ran = Command::new(out.join(&target).join("release/flamestore-fuzz"))
            .env("FLAMESTORE_FUZZ_TARGET", &name)
            .arg(&corpus)
            .arg(home.join("seeds").join(&name))
            .args([format!("-max_total_time={seconds}"), format!("-max_len={MAX_INPUT_BYTES}")])
            .args([
                format!("-rss_limit_mb={MAX_RESIDENT_MIB}"),
                format!("-timeout={MAX_INPUT_SECONDS}"),
                "-print_final_stats=1".into(),
            ])
            .arg(format!("-artifact_prefix={}/", artifacts.display()))
            .output()?;
        let text = String::from_utf8_lossy(&ran.stderr);
        for line in text.lines().filter(|l| l.starts_with("stat::number_of_executed_units")) {
            println!("  {line}");
        }
        if !ran.status.success() {
            return Err(Failure(format!("fuzz target {name} failed:\n{text}")));
        }
    }
    Ok(())
}

fn targets(home: &Path) -> Result<Vec<String>, Failure> {
    let mut names: Vec<String> = fs::read_dir(home.join("seeds"))?
        .filter_map(|entry| Some(entry.ok()?.path().file_stem()?.to_str()?.to_owned()))
        .collect();
    names.sort();
    Ok(names)
}

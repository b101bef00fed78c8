//! Runs a scenario of the benchmark, which is the Go program in `tests/bench`.

use std::env;

use crate::shell::{Failure, cargo, command, finish, root, target_dir};

/// With one of these flags, the benchmark needs no server from this checkout.
const WITHOUT_BUILD: [&str; 4] = ["binary", "url", "h", "help"];

pub(crate) fn run(args: &[&str]) -> Result<(), Failure> {
    // `go -C` would resolve a relative `CARGO_TARGET_DIR` in another folder.
    let target = root().join(target_dir());
    let program = target.join("go/bench");
    finish(command("go").args(["-C", "tests/bench", "build", "-buildvcs=false", "-o"]).arg(&program))?;

    let mut bench = command(&program);
    // Paths in flags are relative to the folder of the caller.
    bench.current_dir(env::current_dir()?).args(args.iter().take(1));
    if needs_build(args) {
        cargo(&["build", "--release", "--package", "flamestore", "--package", "flamestore-bench-fill"])?;
        bench.arg("-binary").arg(target.join("release/flamestore"));
    }
    finish(bench.args(args.iter().skip(1)))
}

/// Flags after `--` belong to the server, and do not count.
fn needs_build(args: &[&str]) -> bool {
    let flags = args.iter().take_while(|arg| **arg != "--").filter_map(|arg| arg.strip_prefix('-'));
    let mut names = flags.filter_map(|flag| flag.trim_start_matches('-').split('=').next());
    !args.is_empty() && !names.any(|name| WITHOUT_BUILD.contains(&name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_server_is_built_unless_the_flags_name_one() {
        assert!(needs_build(&["push", "-against", "old", "--", "-url=x"]));
        assert!(!needs_build(&["push", "-binary", "old"]));
        assert!(!needs_build(&["fleet", "--url=http://localhost:4040"]));
        assert!(!needs_build(&[]));
    }
}

//! Tests `flamectl bench`. The commands print their results as Go does, so no test depends on the speed of the machine.

use std::fs;
use std::os::unix::fs::symlink;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use flamestore_tests::programs::{binary, built, isolated};
use flamestore_tests::run::signal;
use flamestore_tests::{tools, until};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::Ran;

const GATE: [&str; 2] = ["--fail-if", "regression>5%"];
/// It leaves a temporary folder, a child, and a process in another session, and writes their ids to a file.
const LEAVES_PROCESSES: &str =
    r#"mktemp -d; sleep 600 & child=$!; setsid sleep 600 & echo $$ $child $! > "$IDS.new"; mv "$IDS.new" "$IDS""#;

struct Project {
    root: TempDir,
}

impl Project {
    fn new() -> Project {
        let project = Project { root: tempfile::tempdir().unwrap() };
        for folder in ["shop", "tmp"] {
            fs::create_dir(project.path(folder)).unwrap();
        }
        project
    }

    /// Its benchmark took 100 ns in the last commit.
    fn in_git() -> Project {
        let project = Project::new();
        project.write("nanos", "100");
        project.write("deleted", "");
        project.write(".gitignore", "ignored\n");
        project.git("init --quiet");
        project.git("add .");
        project.git("-c user.name=a -c user.email=a@example.org commit --quiet --message first");
        project
    }

    fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.path("shop").join(name), text).unwrap();
    }

    fn program(&self, program: &Path) -> Command {
        let mut command = isolated(program);
        command.current_dir(self.path("shop")).env("PATH", std::env::var_os("PATH").unwrap());
        command.env("TMPDIR", self.path("tmp")).env("IDS", self.path("ids"));
        command
    }

    fn git(&self, words: &str) -> String {
        Ran::of(self.program("git".as_ref()).args(words.split(' ')).output().unwrap()).text().to_owned()
    }

    fn command(&self, args: &[&str]) -> Command {
        let mut command = self.program(&built("flamectl"));
        command.args(["bench", "--profile-time", "0"]).args(args);
        command
    }

    fn bench(&self, args: &[&str]) -> Ran {
        Ran::of(self.command(args).output().unwrap())
    }

    #[track_caller]
    fn check_nothing_is_left(&self) {
        assert_eq!(fs::read_dir(self.path("tmp")).unwrap().count(), 0);
        assert!(!self.path("shop/.git/worktrees").exists());
        for id in fs::read_to_string(self.path("ids")).unwrap_or_default().split_whitespace() {
            assert!(!Path::new("/proc").join(id).exists(), "process {id} is left");
        }
    }
}

/// Returns a command that prints the results of two benchmarks.
fn printing(price: &str, tax: &str) -> String {
    format!(r"printf 'BenchmarkPrice\t9\t%s ns/op\t64 B/op\nBenchmarkTax\t9\t%s ns/op\n' {price} {tax}")
}

#[test]
fn one_slower_benchmark_fails_after_a_warm_up_and_alternating_runs() {
    let project = Project::new();
    let before = format!("printf a >> order; {}", printing("100", "900"));
    let after = format!("printf b >> order; {}", printing("120", "450"));
    let ran = project.bench(&[&before, &after, GATE[0], GATE[1]]);
    let table = String::from_utf8_lossy(&ran.out).split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!(ran.code, Some(1), "{ran:?}");
    for row in [
        "100 ns 120 ns +20.0% +20.0% to +20.0% slower BenchmarkPrice",
        "900 ns 450 ns -50.0% -50.0% to -50.0% faster BenchmarkTax",
        "FAIL regression>5%: BenchmarkPrice +20.0%",
    ] {
        assert!(table.contains(row), "{table}");
    }
    assert_eq!(fs::read_to_string(project.path("shop/order")).unwrap(), ["ab", "ab", "ba", "ab", "ba", "ab"].concat());
    project.check_nothing_is_left();
}

#[test]
fn each_format_has_the_verdict_and_the_log_has_it_too() {
    let project = Project::new();
    let [before, after] = [printing("100", "900"), printing("120", "900")];
    let ran = project.bench(&[&before, &after, GATE[0], GATE[1], "-f", "bench.md"]);
    ran.failed(1, "FAIL regression>5%: BenchmarkPrice +20.0%");
    let markdown = fs::read_to_string(project.path("shop/bench.md")).unwrap();
    assert!(markdown.starts_with("<!-- flamectl bench -->\n"), "{markdown}");
    assert!(markdown.contains("| `BenchmarkPrice` | 100 ns | 120 ns | +20.0% |"), "{markdown}");

    let answer = project.bench(&[&after, &before, GATE[0], GATE[1], "-o", "json"]).json();
    assert_eq!(answer["conditions"][0]["holds"], false);
    assert_eq!(answer["bench"]["rows"][0]["kind"], "faster");
    assert_eq!(answer["bench"]["rows"][0]["bytes"], json!([64.0, 64.0]));
    assert_eq!(answer["bench"]["rows"][1]["kind"], "noise");
}

#[test]
fn too_few_runs_are_undecided() {
    let ran = Project::new().bench(&["true", "true", GATE[0], GATE[1], "--max-time", "0"]);
    ran.failed(9, "--max-time");
    assert!(String::from_utf8_lossy(&ran.out).contains("the whole command, which has printed no benchmark"), "{ran:?}");
}

#[test]
fn a_benchmark_that_vanishes_does_not_pass_but_a_new_one_does() {
    let project = Project::new();
    let both = printing("100", "900");
    let one = format!("{both} | grep Price");
    let ran = project.bench(&[&both, &one, GATE[0], GATE[1], "-o", "markdown"]);
    ran.failed(9, "only before: BenchmarkTax");
    assert_eq!(project.bench(&[&one, &both, GATE[0], GATE[1]]).code, Some(0));

    let later = format!("if test -e ran; then {one}; else touch ran; {both}; fi");
    let ran = project.bench(&[&both, &later, "--warmup", "0"]);
    ran.failed(7, "BenchmarkTax had a result in the first run, but none in run 2");
}

#[test]
fn a_harness_without_results_is_not_judged_by_its_wall_time() {
    let pytest = "echo 3 skipped # pytest --benchmark-only";
    for command in ["echo '# JMH version: 1.37'", "echo PASS # ./bench -test.bench=Typo", pytest] {
        Project::new().bench(&[command, command]).failed(7, "has printed no time of a benchmark");
        Project::new().bench(&[command, command, "--same-work"]).failed(7, "has printed no time of a benchmark");
    }
}

#[test]
fn an_unknown_harness_is_refused_unless_its_work_is_fixed() {
    let project = Project::new();
    let [before, after] = ["echo parse x 900 ops/sec", "echo parse x 300 ops/sec"];
    project.bench(&[before, after, GATE[0], GATE[1]]).failed(7, "add --same-work\n  parse x 900 ops/sec");
    let answer = project.bench(&[before, after, "--same-work", "--max-time", "0", "-o", "json"]).json();
    assert_eq!(answer["bench"]["rows"][0]["name"], "wall time");
}

#[test]
fn a_command_that_fails_is_quoted_and_leaves_nothing() {
    let project = Project::new();
    let ran = project.bench(&["true", &format!("{LEAVES_PROCESSES}; echo no $((6 * 7)) >&2; exit 3")]);
    ran.failed(11, "has failed (exit status: 3)");
    ran.failed(11, "\n  no 42");
    project.check_nothing_is_left();
}

#[test]
fn a_command_that_hangs_is_ended_even_if_it_ignores_sigterm() {
    let project = Project::new();
    let hangs = format!("trap '' TERM; {LEAVES_PROCESSES}; wait");
    project.bench(&[&hangs, "true", "--run-timeout", "1s"]).failed(11, "has not ended within 1s (--run-timeout)");
    project.check_nothing_is_left();
}

#[test]
#[ignore = "needs git"]
fn an_interrupt_leaves_no_process_and_no_worktree() {
    let project = Project::in_git();
    let mut command = project.command(&["--against", "HEAD", &format!("{LEAVES_PROCESSES}; wait")]);
    let child = command.stderr(Stdio::piped()).spawn().unwrap();
    until("the start of the command", || fs::metadata(project.path("ids")).map_err(|error| error.to_string()));
    signal(child.id(), "INT");
    let ended = child.wait_with_output().unwrap();
    assert_eq!(ended.status.signal(), Some(2));
    assert!(String::from_utf8_lossy(&ended.stderr).contains("interrupted"));
    project.check_nothing_is_left();
}

#[test]
#[ignore = "needs git"]
fn the_working_tree_is_compared_with_a_revision_and_stays_as_it_is() {
    let project = Project::in_git();
    project.write("nanos", "150");
    project.write("untracked", "");
    project.write("ignored", "");
    fs::remove_file(project.path("shop/deleted")).unwrap();
    let status = project.git("status --porcelain --ignored");
    let index = fs::read(project.path("shop/.git/index")).unwrap();

    let build = "test ! -e ignored && cp nanos built";
    let run = printing("$(cat built)", "$(test -e untracked -a ! -e deleted && echo 2 || echo 1)");
    let mut command = project.command(&["--against", "HEAD", "--build", build, &run, "-o", "json"]);
    // As in a hook of git.
    command.env("GIT_INDEX_FILE", project.path("shop/.git/index"));
    let answer = Ran::of(command.output().unwrap()).json();
    let percent = |row: usize| (100.0 * answer["bench"]["rows"][row]["change"].as_f64().unwrap()).round();
    assert_eq!([percent(0), percent(1)], [50.0, 100.0]);

    project.bench(&["--against", "HEAD", "--build", "exit 1", "true"]).failed(11, "the build of HEAD (");
    project.bench(&["--against", "nowhere", "true"]).failed(2, "git has no revision \"nowhere\"");
    assert_eq!(fs::read(project.path("shop/.git/index")).unwrap(), index);
    assert_eq!(project.git("status --porcelain --ignored"), status);
    project.check_nothing_is_left();
}

#[test]
#[ignore = "needs git"]
fn the_sides_do_not_share_the_folders_of_cargo() {
    let project = Project::in_git();
    let write_program = |nanos: u32| {
        project.write("rust/main.rs", &format!(r#"fn main() {{ println!("BenchmarkPrice\t9\t{nanos} ns/op") }}"#));
    };
    fs::create_dir(project.path("shop/rust")).unwrap();
    let manifest = "[package]\nname = 'shop'\nedition = '2021'\n[[bin]]\nname = 'shop'\npath = 'main.rs'\n";
    project.write("rust/Cargo.toml", manifest);
    write_program(100);
    project.git("add .");
    project.git("-c user.name=a -c user.email=a@example.org commit --quiet --message second");
    write_program(150);

    let shared = project.path("shared");
    let cargo_home = project.path("cargo");
    fs::create_dir(&cargo_home).unwrap();
    // The proxy of rustup would need the real home folder.
    let toolchain = Path::new(env!("CARGO")).parent().unwrap();
    let path = format!("{}:{}", toolchain.display(), std::env::var("PATH").unwrap());
    let run = ["--build", "cd rust && cargo build --offline", "rust/target/debug/shop", GATE[0], GATE[1]];
    for key in ["target-dir", "build-dir", "CARGO_TARGET_DIR"] {
        let mut command = project.command(&["--against", "HEAD"]);
        command.args(run).env("PATH", &path).env("CARGO_HOME", &cargo_home);
        let mut config = String::new();
        if key.starts_with("CARGO_") {
            command.env(key, &shared);
        } else {
            config = format!("[build]\n{key} = '{}'\n", shared.display());
        }
        fs::write(cargo_home.join("config.toml"), config).unwrap();
        let ran = Ran::of(command.output().unwrap());
        assert!(String::from_utf8_lossy(&ran.out).contains("FAIL regression>5%: BenchmarkPrice +50.0%"), "{ran:?}");
        assert!(!shared.exists(), "{key}");
    }
}

#[test]
#[ignore = "needs git"]
fn a_submodule_behind_a_link_stays() {
    let project = Project::in_git();
    project.git("clone --quiet . vendor/lib");
    project.git("add vendor/lib");
    fs::rename(project.path("shop/vendor"), project.path("shared")).unwrap();
    symlink(project.path("shared"), project.path("shop/vendor")).unwrap();
    let ran = project.bench(&["--against", "HEAD", "true", "--max-time", "0"]);
    assert_eq!(ran.code, Some(0), "{ran:?}");
    assert!(project.path("shared/lib/nanos").exists());
    project.check_nothing_is_left();
}

#[test]
#[ignore = "measures py-spy; needs git"]
fn the_profiles_name_the_function_and_the_line_in_the_working_tree() {
    if !tools::have("py-spy", "py-spy", &["--version"]) {
        return;
    }
    binary();
    let script = |extra: &str, nanos: u32| {
        let price = format!("def price():\n    sum_of = 0\n    {extra}\n");
        let tax = "def tax():\n    for n in range(10_000_000): n * n\n";
        format!("{price}{tax}tax()\nprice()\nprint('BenchmarkShop\\t1\\t{nanos} ns/op')\n")
    };
    let project = Project::in_git();
    project.write("shop.py", &script("pass", 100));
    project.git("add .");
    project.git("-c user.name=a -c user.email=a@example.org commit --quiet --message second");
    project.write("shop.py", &script("for n in range(30_000_000): n * n", 400));
    // Only the profiled runs need to do the work.
    let choose = "if grep -qzx record /proc/$PPID/cmdline; then cat shop.py; else tail -1 shop.py; fi > run.py";
    let run = format!("{choose}; {} run.py", tools::python());

    let mut command = project.program(&built("flamectl"));
    command.args(["bench", "--against", "HEAD", &run, "--profile-time", "1ms", "-o", "json"]).args(GATE);
    let ran = Ran::of(command.output().unwrap());
    ran.failed(1, "'regression>5%' fails: BenchmarkShop +300.0%");
    ran.failed(1, "at run.py:3");
    let answer: Value = serde_json::from_slice(&ran.out).unwrap();
    let cause = &answer["comparison"]["rows"][0];
    assert_eq!(cause["name"], "price");
    assert_eq!(cause["source"]["file"], json!(project.path("shop").canonicalize().unwrap().join("run.py")));
    project.check_nothing_is_left();
}

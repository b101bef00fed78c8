//! Runs the `console` blocks of the tutorial, of the page about queries and of the README, and compares what the
//! commands print with the pages.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::time::Duration;

use flamestore_tests::programs::{binary, built};
use flamestore_tests::run::run;
use flamestore_tests::{Server, tools};
use regex::Regex;

use super::{read, root};

const LIMIT: Duration = Duration::from_secs(300);
/// Largest difference between a recorded share and that on the page, in percentage points. Besides the noise of a few
/// hundred samples, it allows for other processors and other versions of Python.
const SHARE_TOLERANCE: f64 = 30.0;

static TIME: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\d{4}-\d\d-\d\dT[\d:.]+Z|\b(from|until)=\d+").expect("a valid pattern"));
/// Durations, shares, changes and the number of functions.
static MEASUREMENT: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"[+-]?\d+\.\d+(%|pp)|[\d.]+ (s|ms|µs|ns)\b|\d+ functions").expect("a valid pattern"));
/// The ends of verdicts that depend on the speed of the machine or on single samples.
static ASIDE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r" \([\d.]+ m?s →.*|; (single runs|others save).*|  \(new\)$").expect("a valid pattern")
});
static SHARE: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"[ (](\d+\.\d+)%").expect("a valid pattern"));

/// A command of a page, and the lines below it.
struct Step {
    command: String,
    output: Vec<String>,
}

fn steps(page: &str) -> Vec<Step> {
    let text = read(page);
    let blocks = text.split("```").filter_map(|block| block.strip_prefix("console\n"));
    let mut steps: Vec<Step> = Vec::new();
    for line in blocks.flat_map(str::lines) {
        if let Some(command) = line.strip_prefix("$ ") {
            steps.push(Step { command: command.to_owned(), output: Vec::new() });
            continue;
        }
        let step = steps.last_mut().expect("a block starts with a command");
        if step.command.ends_with('\\') {
            step.command = format!("{}\n{line}", step.command);
        } else {
            step.output.push(line.to_owned());
        }
    }
    assert!(!steps.is_empty(), "{page} has no commands");
    steps
}

/// The shell of a reader.
struct Terminal {
    /// Stands for `localhost:4040`.
    address: String,
    folder: PathBuf,
    path: String,
}

impl Terminal {
    fn open(folder: &Path, server: Option<&Server>) -> Terminal {
        binary();
        let mut terminal = Terminal {
            address: server.map_or("127.0.0.1:1".to_owned(), |server| server.http().to_string()),
            folder: folder.canonicalize().unwrap(),
            path: std::env::var("PATH").unwrap_or_default(),
        };
        terminal.add_to_path(&built("flamectl"));
        terminal
    }

    /// Makes `python3` the interpreter itself, as a virtual environment does. Version managers put a script in its place.
    fn with_python(mut self) -> Terminal {
        let interpreter = run(Command::new(tools::python()).args(["-c", "import sys; print(sys.executable)"]), LIMIT);
        self.add_to_path(Path::new(interpreter.trim()));
        self
    }

    fn add_to_path(&mut self, program: &Path) {
        self.path = format!("{}:{}", program.parent().unwrap().display(), self.path);
    }

    /// Runs a command, which must succeed. Returns its output and errors, with the address and folder of the pages.
    fn run(&self, command: &str) -> String {
        let address = &self.address;
        let script = format!("exec 2>&1\n{}", command.replace("localhost:4040", address));
        let mut bash = Command::new("bash");
        bash.args(["-o", "pipefail", "-c", &script]).current_dir(&self.folder);
        bash.env("PATH", &self.path).env("FLAMESTORE_URL", format!("http://{address}"));
        let printed = run(&mut bash, LIMIT);
        println!("$ {command}\n{printed}");
        printed.replace(address, "127.0.0.1:4040").replace(self.folder.to_str().unwrap(), "/tmp/shop")
    }
}

/// Returns the words of a line that are the same in every recording.
fn fixed_words(line: &str) -> Vec<String> {
    let line = TIME.replace_all(line, "");
    let line = ASIDE.replace(&line, "");
    let line = MEASUREMENT.replace_all(&line, "");
    // These stand in place of a measurement, or draw a tree.
    let varying = [".", "=", "new", "│", "├─", "└─"];
    line.split_whitespace().filter(|word| !varying.contains(word)).map(str::to_owned).collect()
}

fn largest_share(line: &str) -> f64 {
    SHARE.captures_iter(line).map(|share| share[1].parse().unwrap()).fold(0.0, f64::max)
}

/// Whether another recording may lack this line of a page.
fn is_optional(line: &str) -> bool {
    let is_omission = line.starts_with('…');
    let is_rare_frame = line.ends_with("[start-up]") || line.ends_with("[no Python frame]");
    line.is_empty() || is_omission || is_rare_frame
}

/// Checks that each command prints the lines of the page, with similar shares. It may print further lines, and
/// the order of small rows varies.
fn check_recordings(page: &str, terminal: &Terminal) {
    for step in steps(page) {
        let printed = terminal.run(&step.command);
        for expected in step.output.iter().filter(|line| !is_optional(line)) {
            let words = fixed_words(expected);
            let share = largest_share(expected);
            let is_printed = printed
                .lines()
                .any(|line| fixed_words(line) == words && (largest_share(line) - share).abs() <= SHARE_TOLERANCE);
            assert!(is_printed, "{page}: `{}` has printed no line like\n{expected}", step.command);
        }
    }
}

fn has_py_spy() -> bool {
    tools::have("py-spy", "py-spy", &["--version"])
}

#[test]
#[ignore = "measures py-spy"]
fn the_tutorial_finds_the_slower_function_and_fails_the_build() {
    if !has_py_spy() {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    fs::copy(root().join("docs/using/shop.py"), folder.path().join("shop.py")).unwrap();
    check_recordings("docs/using/tutorial.md", &Terminal::open(folder.path(), None).with_python());
}

#[test]
#[ignore = "measures py-spy"]
fn the_steps_of_the_readme_show_the_functions_of_a_program() {
    if has_py_spy() {
        let folder = tempfile::tempdir().unwrap();
        std::os::unix::fs::symlink(root().join("docs"), folder.path().join("docs")).unwrap();
        check_recordings("README.md", &Terminal::open(folder.path(), None).with_python());
    }
}

#[test]
#[ignore = "needs curl"]
fn the_example_queries_print_what_the_page_shows() {
    const PAGE: &str = "docs/using/queries.md";
    const FLAG: &str = "-validation.reject-older-than=0";
    if !tools::have("curl", "curl", &["--version"]) {
        return;
    }
    let text = read(PAGE);
    assert!(text.contains(FLAG), "{PAGE} starts the server with other flags");
    let folder = tempfile::tempdir().unwrap();
    let server = Server::start(&[FLAG]);
    let terminal = Terminal::open(folder.path(), Some(&server));

    let without_times = |line: &str| TIME.replace_all(line.trim_end(), "TIME").into_owned();
    for step in steps(PAGE) {
        let output = terminal.run(&step.command);
        // The page leaves out the link that follows a push.
        let lines = output.lines().filter(|line| !line.starts_with("flamectl: flame graph: "));
        let printed: Vec<_> = lines.map(without_times).collect();
        let expected: Vec<_> = step.output.iter().map(|line| without_times(line)).collect();
        assert_eq!(printed, expected, "{PAGE}: {}", step.command);
    }

    let selector_row = Regex::new(r"(?m)^\| `(\{.*\})` \| .* \| ([\d.]+ s) \|$").unwrap();
    assert!(selector_row.is_match(&text), "{PAGE} has no table of selectors");
    for row in selector_row.captures_iter(&text) {
        let printed = terminal.run(&format!("flamectl query '{}' --sums", &row[1]));
        assert!(printed.contains(&format!("total {},", &row[2])), "{PAGE}: {}", &row[0]);
    }
}

//! Checks that the SDK snippets of the manual are excerpts of the programs that `tests/compat` runs. They may differ
//! in the service name, the server address and the intervals, which are shorter in tests.

use super::{read, replaced, snippet};

pub(super) const PAGE: &str = "docs/using/send-profiles.md";
const ADDRESS: &str = "\"http://localhost:4040\"";

fn without_spaces(code: &str) -> String {
    code.split_whitespace().collect()
}

/// Checks that the paragraphs of a snippet occur in the program, in the same order.
fn check_excerpt(heading: &str, program: &str, differences: &[(&str, &str)]) {
    let source = without_spaces(&read(format!("tests/compat/{program}")));
    let mut rest = source.as_str();
    for paragraph in replaced(&snippet(PAGE, heading), differences).split("\n\n") {
        let found = rest.split_once(&without_spaces(paragraph));
        rest = found.unwrap_or_else(|| panic!("tests/compat/{program} lacks this code of {PAGE}:\n{paragraph}")).1;
    }
}

#[test]
fn the_go_snippet_is_tested_code() {
    let address = (ADDRESS, "os.Args[1],\n\tLogger:          errorLog{}");
    check_excerpt("Go", "go/main.go", &[("checkout", "compat.golang"), address, ("15 *", "2 *")]);
}

#[test]
fn the_go_recipes_are_tested_code() {
    let program = read("tests/compat/recipes/go/main.go");
    for heading in ["Send the waiting time", "Link spans"] {
        let code = snippet(PAGE, heading);
        assert!(program.contains(&code), "the program lacks this code of {PAGE}:\n{code}");
    }
}

#[test]
fn the_python_snippet_is_tested_code() {
    let differences =
        [("checkout", "compat.python"), (ADDRESS, "sys.argv[1]"), ("=15,", "=UPLOAD_SECONDS,"), ("524288", "4096")];
    check_excerpt("Python", "python/app.py", &differences);
}

#[test]
fn the_node_snippet_is_tested_code() {
    let address = ("'http://localhost:4040'", "process.argv[2]");
    let differences = [("checkout", "compat.nodejs"), address, ("15000", "2000"), ("524288", "4096")];
    check_excerpt("Node.js", "node/app.js", &differences);
}

#[test]
fn the_rust_snippet_is_tested_code() {
    check_excerpt("Rust", "rust/src/main.rs", &[("checkout", "compat.rust"), (ADDRESS, "url"), ("(15)", "(2)")]);
}

#[test]
fn the_java_snippet_has_the_tested_variables() {
    let snippet = snippet(PAGE, "Java");
    let variables = snippet.split_whitespace().filter_map(|word| word.split_once('='));
    let calls: Vec<_> = variables.map(|(name, value)| format!(".env({name:?}, {value:?})")).collect();
    let differences = [
        ("checkout", "compat.java"),
        (ADDRESS, "url"),
        ("\"512k\"", "ALLOCATION_INTERVAL"),
        ("$APP_VERSION,pod=$HOSTNAME,service_repository=$GIT_REPOSITORY,service_git_ref=$GIT_COMMIT", "1.4"),
        ("10ms", "1ms"),
        ("15s", "2s"),
    ];
    let test = read("tests/compat/java.rs");
    for call in replaced(&calls.join("\n"), &differences).lines() {
        assert!(test.contains(call), "tests/compat/java.rs lacks {call}");
    }
    assert_eq!(test.matches(".env(\"PYROSCOPE_").count(), calls.len(), "the snippet lacks a variable");
}

//! Runs the commands of the README and of the guides.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::programs::built;
use flamestore_tests::run::run;
use flamestore_tests::{Server, files};

const LIMIT: Duration = Duration::from_secs(300);

/// Prefixes of the commands to run.
const PROGRAMS: [&str; 4] = ["curl ", "flamectl ", "printf ", "export "];
/// Commands that contain one of these texts are skipped, because they need other programs or services.
const SKIPPED: [&str; 8] =
    ["flamectl record ", "flamectl open ", "cargo ", "go tool ", "perf script", "py-spy ", "=s3 ", "docker "];

/// A CPU profile of V8.
const CPU_PROFILE: &str = r#"{"nodes":[
{"id":1,"callFrame":{"functionName":"(root)","scriptId":"0","url":"","lineNumber":-1,"columnNumber":-1},"hitCount":0,"children":[2]},
{"id":2,"callFrame":{"functionName":"work","scriptId":"1","url":"file:///a.js","lineNumber":1,"columnNumber":1},"hitCount":2}],
"startTime":1000000,"endTime":1030000,"samples":[2,2],"timeDeltas":[10000,10000]}"#;
/// A heap profile of gperftools or jemalloc.
const HEAP_PROFILE: &str = "heap profile:      1:     1024 [     2:     2048] @ heapprofile
     1:     1024 [     2:     2048] @ 0x401000 0x401100

MAPPED_LIBRARIES:
00400000-00500000 r-xp 00000000 00:00 0          /usr/bin/app
";

/// A command and its position in the documentation.
struct Example {
    location: String,
    command: String,
}

/// Returns the commands in `sh` code blocks, including continuation lines.
fn examples(path: &Path) -> Vec<Example> {
    let text = std::fs::read_to_string(path).expect("a page");
    let mut found = Vec::new();
    let mut inside = false;
    let mut open = String::new();
    for (line, number) in text.lines().zip(1..) {
        if line.starts_with("```") {
            inside = line == "```sh";
        } else if inside && !line.trim().is_empty() && !line.starts_with('#') {
            open += line;
            match open.strip_suffix('\\') {
                Some(begun) => open = begun.to_owned(),
                None => {
                    let location = format!("{}:{number}", path.file_name().unwrap_or_default().to_string_lossy());
                    found.push(Example { location, command: std::mem::take(&mut open) });
                }
            }
        }
    }
    found
}

fn pages() -> Vec<PathBuf> {
    let top = super::root();
    let mut pages = [files(&top.join("docs/using")), files(&top.join("docs/operations"))].concat();
    pages.retain(|page| page.extension().is_some_and(|e| e == "md"));
    // Its commands need a server with credentials. `deploy::credentials` runs them.
    pages.retain(|page| !page.ends_with("security.md"));
    // The commands of retention.md remove the profiles that the other pages use.
    pages.sort_by_key(|page| (page.ends_with("retention.md"), page.file_name().map(ToOwned::to_owned)));
    pages.insert(0, top.join("README.md"));
    pages
}

/// Starts a server with the services of the examples. They have profiles of today and of a week ago, in blocks.
fn server() -> Server {
    let mut server = Server::start(&["-validation.reject-older-than=0"]);
    let client = server.client();
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    for at in [now - 60, now - 60 - 7 * 86_400] {
        for (name, more) in [
            ("checkout.cpu%7Bversion=1.4,pod=a1%7D", "&sampleRate=100"),
            ("checkout.cpu%7Bversion=1.5,pod=a1%7D", "&sampleRate=100"),
            ("checkout.alloc_space%7Bpod=a1%7D", "&units=bytes"),
        ] {
            let path = format!("/ingest?name={name}&format=folded&from={at}&until={at}{more}");
            let pushed =
                client.post(&path, "text/plain", &[], b"main;checkout.Pay 30\nmain;idle 5\n").expect("an answer");
            assert_eq!(pushed.0, 200, "{path}: {}", pushed.1);
        }
    }
    server.stop();
    server.start_again();
    server
}

#[test]
#[ignore = "needs curl, jq and the real time"]
fn documented_commands_succeed() {
    let server = server();
    let home = tempfile::tempdir().expect("a directory");
    let at = |name: &str| home.path().join(name).display().to_string();
    let config = format!("storage: {{filesystem: {{dir: {}}}}}\n", server.bucket().display());
    std::fs::write(at("flamestore.yaml"), config).expect("a file");
    let jfr = Path::new(env!("CARGO_MANIFEST_DIR")).join("../crates/profiles/formats/tests/fixtures/jfr/jdk-17.jfr.gz");
    std::fs::copy(jfr, at("app.jfr")).expect("a recording");
    std::fs::write(at("node.cpuprofile"), CPU_PROFILE).expect("a profile");
    std::fs::write(at("jeprof.out.heap"), HEAP_PROFILE).expect("a profile");
    let block = files(&server.bucket()).into_iter().find(|file| file.ends_with("meta.json")).expect("a block");
    let block = block.parent().and_then(Path::file_name).expect("its folder").to_string_lossy().into_owned();
    let address = server.http().to_string();
    // Replaces texts that depend on the machine.
    let here = [
        ("localhost:4040", address.as_str()),
        ("/etc/flamestore.yaml", &at("flamestore.yaml")),
        ("filesystem.dir=/data", &format!("filesystem.dir={}", server.bucket().display())),
        ("/tmp/blocks", &at("blocks")),
        ("/etc/bash_completion.d/", &at("")),
        ("/usr/local/share/man/man1", &at("man1")),
        ("01KAJ939G0V1D0K20BV89T4VFT", &block),
        ("remove-tenant team-a", "remove-tenant anonymous"),
        ("X-Scope-OrgID: team-a", "X-Scope-OrgID: anonymous"),
        ("flamectl watch", "flamectl watch --count 1"),
        ("$GITHUB_STEP_SUMMARY", "summary.md"),
    ];
    let programs = built("flamectl").parent().expect("a folder").display().to_string();
    let path = format!("{programs}:{}", std::env::var("PATH").unwrap_or_default());
    let shell = |command: &str| {
        let mut bash = Command::new("bash");
        bash.args(["-o", "pipefail", "-c", command]).current_dir(home.path());
        bash.env("PATH", &path).env("FLAMESTORE_URL", format!("http://{address}"));
        run(&mut bash, LIMIT)
    };
    shell("flamectl query checkout --file cpu.pb.gz && cp cpu.pb.gz before.pb.gz && cp cpu.pb.gz after.pb.gz");
    shell("flamectl query checkout --type alloc_space -o pprof --file heap.pb.gz");

    let mut ran = 0;
    for Example { location, command } in pages().iter().flat_map(|page| examples(page)) {
        let runs_here = PROGRAMS.iter().any(|program| command.starts_with(program));
        if !runs_here || SKIPPED.iter().any(|word| command.contains(word)) {
            println!("{location}: not run: {command}");
            continue;
        }
        let command = here.iter().fold(command, |command, (printed, here)| command.replace(printed, here));
        // Shows the position of the command if it fails.
        println!("{location}: {command}");
        // By default, curl succeeds even if the status is an error.
        let command = command.replace("curl ", "curl --fail-with-body ");
        // The exit code is 1 if a condition is true, and 10 because the history here is too short to show a leak.
        let verdict =
            [("--fail-if", 1), ("flamectl growth", 10)].into_iter().find(|(words, _)| command.contains(words));
        shell(&match verdict {
            Some((_, code)) => format!("{{ {command}\n}} || [ $? -eq {code} ]"),
            None => command,
        });
        ran += 1;
    }
    assert!(ran >= 20, "{ran} commands were run");
}

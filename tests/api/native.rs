//! Tests native frames without symbols, with the addresses of real processes.

use std::fs;
use std::process::Command;
use std::time::Duration;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::protobuf::{field, number};
use flamestore_tests::run::run;
use flamestore_tests::{Server, tools};

const LIMIT: Duration = Duration::from_secs(300);
const PROCESSES: u64 = 3;

/// Prints an address in its own code and one in a library, and then its mappings.
const PROGRAM: &str = r#"
#include <stdio.h>
void *in_library(void);
__attribute__((noinline)) void *here(void) { return __builtin_return_address(0); }
__attribute__((noinline)) void *in_program(void) { return (char *)here() - 1; }
int main(void) {
    printf("%lx %lx\n", (unsigned long)in_library(), (unsigned long)in_program());
    FILE *maps = fopen("/proc/self/maps", "r");
    for (int c; (c = fgetc(maps)) != EOF;) putchar(c);
}
"#;
const LIBRARY: &str = r"
static __attribute__((noinline)) void *here(void) { return __builtin_return_address(0); }
void *in_library(void) { return (char *)here() - 1; }
";

/// Converts the output of the program to a profile with one stack of 10 ms.
fn pprof(output: &str, time_nanos: u64) -> Vec<u8> {
    let hex = |text: &str| u64::from_str_radix(text, 16).unwrap();
    let (addresses, maps) = output.split_once('\n').unwrap();
    let kind = [number(1, 1), number(2, 2)].concat();
    let mut profile = [field(1, &kind), field(11, &kind), number(9, time_nanos), number(12, 1)].concat();
    profile.extend(["", "cpu", "nanoseconds"].iter().flat_map(|text| field(6, text.as_bytes())));
    for (id, address) in (1..).zip(addresses.split(' ').map(hex)) {
        let mapping = maps.lines().find_map(|line| {
            let words: Vec<&str> = line.split_whitespace().collect();
            let (start, limit) = words[0].split_once('-').map(|(start, limit)| (hex(start), hex(limit)))?;
            (start..limit).contains(&address).then(|| (start, limit, hex(words[2]), words[5]))
        });
        let (start, limit, offset, path) = mapping.unwrap();
        profile.extend(field(6, path.as_bytes()));
        let mapping = [number(1, id), number(2, start), number(3, limit), number(4, offset), number(5, 2 + id)];
        profile.extend(field(3, &mapping.concat()));
        profile.extend(field(4, &[number(1, id), number(2, id), number(3, address)].concat()));
    }
    profile.extend(field(2, &[number(1, 1), number(1, 2), number(2, 10_000_000)].concat()));
    profile
}

#[test]
#[ignore = "needs Go and a C compiler"]
fn processes_share_their_frames_and_go_tool_pprof_can_symbolize_the_export() {
    if !tools::have("go", "go", &["version"]) || !tools::have("cc", "cc", &["--version"]) {
        return;
    }
    let (server, dir) = (Server::start(&[]), tempfile::tempdir().unwrap());
    let now_nanos = SystemClock::default().now_nanos();
    fs::write(dir.path().join("program.c"), PROGRAM).unwrap();
    fs::write(dir.path().join("library.c"), LIBRARY).unwrap();
    let cc = |args: &[&str]| run(Command::new("cc").current_dir(dir.path()).args(["-g", "-O0"]).args(args), LIMIT);
    cc(&["-shared", "-fPIC", "library.c", "-o", "libshop.so"]);
    for (service, flags) in
        [("pie", &["-fPIE", "-pie"][..]), ("fixed", &["-no-pie"]), ("packed", &["-no-pie", "-Wl,-z,noseparate-code"])]
    {
        cc(&[flags, &["program.c", "-o", service, "-L.", "-lshop", "-Wl,-rpath,$ORIGIN"]].concat());
        for process in 0..PROCESSES {
            let body = pprof(&run(&mut Command::new(dir.path().join(service)), LIMIT), now_nanos as u64 - process);
            let path = format!("/ingest?name={service}&format=pprof");
            assert_eq!(server.client().post(&path, "application/octet-stream", &[], &body).unwrap().0, 200);
        }
        let now = now_nanos / 1_000_000_000;
        let flame = server.client().cpu(&format!("{{service_name=\"{service}\"}}"), now - 60, now + 1);
        assert_eq!((flame.totals.len(), flame.total as u64), (2, PROCESSES * 10_000_000), "{flame:?}");

        let url = format!("http://{}/api/v1/query?query={service}&format=pprof", server.http());
        let mut go = Command::new("go");
        let traces =
            run(go.args(["tool", "pprof", "-symbolize=local", "-traces", &url]).env("PPROF_TMPDIR", dir.path()), LIMIT);
        let words: Vec<&str> = traces.split_whitespace().collect();
        assert!(words.windows(3).any(|stack| stack == ["30ms", "in_library", "in_program"]), "{service}: {traces}");
    }
}

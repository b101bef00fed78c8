//! Reads the state of a process from `/proc`.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use flamestore_symtab::CallFrames;
use nix::libc::{O_NOFOLLOW, O_NONBLOCK};

/// The unit of times in `/proc`, on every architecture that has the profilers.
const TICK_NANOS: i64 = 10_000_000;
const MAX_TEXT_BYTES: u64 = 256 << 10;
/// The kernel cuts the name of a process to this length.
const MAX_COMM_BYTES: usize = 15;
const VERSION_VARIABLES: [&str; 3] = ["SERVICE_VERSION", "APP_VERSION", "DD_VERSION"];
/// Options of interpreters whose value is the next argument.
const OPTIONS_WITH_VALUES: [&str; 8] = ["-cp", "-classpath", "--class-path", "-p", "-X", "-W", "-r", "--require"];

/// A process or a thread at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stat {
    pub name: String,
    pub state: char,
    pub(crate) parent: u32,
    pub(crate) group: u32,
    pub(crate) user_nanos: i64,
    pub(crate) system_nanos: i64,
    /// The CPU time of the children for which it has waited.
    pub(crate) children_nanos: i64,
    threads: u64,
    start_ticks: u64,
    /// It changes with each `exec`. 0 without the permission to trace the process.
    pub(crate) stack_address: u64,
}

impl Stat {
    pub fn of(pid: u32) -> Option<Stat> {
        Stat::parse(&text(format!("/proc/{pid}/stat")).ok()?)
    }

    fn parse(text: &str) -> Option<Stat> {
        let (name, rest) = text.split_once('(')?.1.rsplit_once(") ")?;
        let fields: Vec<&str> = rest.split(' ').collect();
        // The numbers of proc(5).
        let field = |number: usize| fields.get(number - 3)?.parse::<u64>().ok();
        let nanos = |number| Some(i64::try_from(field(number)?).ok()?.saturating_mul(TICK_NANOS));
        Some(Stat {
            name: name.to_owned(),
            state: rest.chars().next()?,
            parent: u32::try_from(field(4)?).ok()?,
            group: u32::try_from(field(5)?).ok()?,
            user_nanos: nanos(14)?,
            system_nanos: nanos(15)?,
            children_nanos: nanos(16)?.saturating_add(nanos(17)?),
            threads: field(20)?,
            start_ticks: field(22)?,
            stack_address: field(28).unwrap_or(0),
        })
    }

    pub fn has_exited(&self) -> bool {
        matches!(self.state, 'Z' | 'X') && self.threads <= 1
    }

    pub(crate) fn cpu_nanos(&self) -> i64 {
        self.user_nanos.saturating_add(self.system_nanos)
    }
}

/// The time for which a thread has run, and that for which it has waited for a core.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Scheduled {
    pub(crate) run_nanos: i64,
    pub(crate) wait_nanos: i64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Runtime {
    #[default]
    Native,
    Node,
    Dotnet,
    Python,
    Jvm,
}

impl Runtime {
    pub(crate) fn uses_perf(self) -> bool {
        self == Runtime::Native || self.writes_perf_map()
    }

    pub(crate) fn writes_perf_map(self) -> bool {
        matches!(self, Runtime::Node | Runtime::Dotnet)
    }

    pub(crate) fn of_program(name: &str) -> Runtime {
        match name {
            "java" => Runtime::Jvm,
            "node" | "nodejs" => Runtime::Node,
            "dotnet" => Runtime::Dotnet,
            _ if is_versioned(name, "python") => Runtime::Python,
            _ => Runtime::Native,
        }
    }

    /// Returns the runtime that a program or a library is.
    pub(crate) fn of_file(path: &str) -> Runtime {
        let name = file_name(path.trim_end_matches(" (deleted)"));
        let libraries = [
            ("libjvm.so", Runtime::Jvm),
            ("libpython", Runtime::Python),
            ("libnode.so", Runtime::Node),
            ("libcoreclr.so", Runtime::Dotnet),
        ];
        let library = libraries.into_iter().find(|(start, _)| name.starts_with(start));
        library.map_or_else(|| Runtime::of_program(name), |(_, runtime)| runtime)
    }
}

/// Whether a file has this name, with or without a version after it.
pub(crate) fn is_versioned(file: &str, name: &str) -> bool {
    file.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with(|c: char| c.is_ascii_digit()))
}

/// A process. Another one that gets its id later is a different one. Older ones are less.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Process {
    start_ticks: u64,
    pub(crate) pid: u32,
}

impl Process {
    pub(crate) fn find(pid: u32) -> Option<(Process, Stat)> {
        Stat::of(pid)
            .filter(|stat| !stat.has_exited())
            .map(|stat| (Process { pid, start_ticks: stat.start_ticks }, stat))
    }

    /// Includes those that have exited, and for which nobody has waited yet.
    pub(crate) fn all() -> Vec<(Process, Stat)> {
        let of_pid = |pid| Stat::of(pid).map(|stat| (Process { pid, start_ticks: stat.start_ticks }, stat));
        numbers_in("/proc").into_iter().filter_map(of_pid).collect()
    }

    pub(crate) fn path(self, name: &str) -> PathBuf {
        PathBuf::from(format!("/proc/{}/{name}", self.pid))
    }

    pub(crate) fn stat(self) -> Option<Stat> {
        Stat::of(self.pid).filter(|stat| stat.start_ticks == self.start_ticks)
    }

    pub(crate) fn is_alive(self) -> bool {
        self.stat().is_some_and(|stat| !stat.has_exited())
    }

    pub(crate) fn age(self) -> Option<Duration> {
        let uptime = Duration::try_from_secs_f64(text("/proc/uptime").ok()?.split(' ').next()?.parse().ok()?).ok()?;
        Some(uptime.saturating_sub(Duration::from_nanos(self.start_ticks.saturating_mul(TICK_NANOS.cast_unsigned()))))
    }

    pub(crate) fn threads(self) -> Vec<u32> {
        numbers_in(self.path("task"))
    }

    pub(crate) fn thread(self, id: u32) -> Option<Stat> {
        Stat::parse(&text(self.path(&format!("task/{id}/stat"))).ok()?)
    }

    pub(crate) fn scheduled(self, thread: u32) -> Option<Scheduled> {
        let text = text(self.path(&format!("task/{thread}/schedstat"))).ok()?;
        let mut numbers = text.split(' ').map_while(|number| number.parse().ok());
        Some(Scheduled { run_nanos: numbers.next()?, wait_nanos: numbers.next()? })
    }

    /// Returns the id that a thread has in its container, and its name.
    pub(crate) fn identity(self, thread: u32) -> Option<(u32, String)> {
        Some((inner_pid(thread), self.thread(thread)?.name))
    }

    pub(crate) fn program(self) -> Option<PathBuf> {
        fs::read_link(self.path("exe")).ok()
    }

    /// Returns the texts of `cmdline` or `environ`.
    pub(crate) fn list(self, file: &str) -> Vec<String> {
        text(self.path(file)).unwrap_or_default().split_terminator('\0').map(str::to_owned).collect()
    }

    /// Whether the process, its program, or the script, module or archive of an interpreter has this name.
    pub(crate) fn is_named(self, stat: &Stat, name: &str) -> bool {
        has_name(&stat.name, &self.list("cmdline"), name)
    }

    pub(crate) fn runtime(self) -> io::Result<Runtime> {
        Ok(self.runtime_file()?.map_or(Runtime::Native, |path| Runtime::of_file(&path)))
    }

    /// Returns the program if that is a runtime, and otherwise the first library that is one.
    fn runtime_file(self) -> io::Result<Option<String>> {
        let is_runtime = |path: &String| Runtime::of_file(path) != Runtime::Native;
        let program = fs::read_link(self.path("exe"))?.to_string_lossy().into_owned();
        if is_runtime(&program) {
            return Ok(Some(program));
        }
        let lines = BufReader::new(File::open(self.path("maps"))?).split(b'\n').map_while(Result::ok);
        let is_library = |line: &String| file_name(line).starts_with("lib");
        Ok(lines.map(|line| String::from_utf8_lossy(&line).into_owned()).filter(is_library).find(is_runtime))
    }

    /// Returns 11 for Python 3.11, if the name of its file tells that.
    pub(crate) fn python_minor_version(self) -> Option<u32> {
        let path = self.runtime_file().ok()??;
        file_name(&path).split_once("python3.")?.1.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
    }

    pub(crate) fn is_go(self) -> bool {
        File::open(self.path("exe")).is_ok_and(|file| CallFrames::read(&file, 0).is_ok_and(|frames| frames.is_go))
    }

    /// Returns the version in the environment, or else the start of the build id of a native program.
    pub(crate) fn version(self) -> Option<String> {
        version_in(&self.list("environ")).or_else(|| {
            self.runtime().ok().filter(|runtime| *runtime == Runtime::Native)?;
            let id = flamestore_symtab::inspect(&File::open(self.path("exe")).ok()?).ok()?.build_id?;
            Some(id.as_str().chars().take(12).collect())
        })
    }
}

/// Returns the last word of a line of `/proc/PID/status`.
pub(crate) fn status(pid: u32, key: &str) -> Option<String> {
    let status = text(format!("/proc/{pid}/status")).ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(':'))?;
    line.split_whitespace().next_back().map(str::to_owned)
}

/// Returns the id that a process has in its own container.
pub(crate) fn inner_pid(pid: u32) -> u32 {
    status(pid, "NSpid").and_then(|text| text.parse().ok()).unwrap_or(pid)
}

/// Opens a file whose name the profiled process controls, so it may be a link or a pipe instead.
pub(crate) fn open_regular(path: impl AsRef<Path>) -> io::Result<File> {
    let file = File::options().read(true).custom_flags(O_NOFOLLOW | O_NONBLOCK).open(path)?;
    if file.metadata()?.is_file() { Ok(file) } else { Err(io::Error::other("it is not a regular file")) }
}

pub(crate) fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// Returns the name of the script, the module or the archive that the command of an interpreter runs.
pub fn script_of(arguments: &[String]) -> Option<&str> {
    let (program, rest) = arguments.split_first()?;
    match Runtime::of_program(file_name(program)) {
        Runtime::Native => return None,
        Runtime::Dotnet => return rest.first().map(|word| file_name(word)).filter(|name| name.ends_with(".dll")),
        Runtime::Node | Runtime::Python | Runtime::Jvm => {}
    }
    let mut rest = rest.iter();
    while let Some(word) = rest.next().filter(|word| !matches!(word.as_str(), "-c" | "-e")) {
        if OPTIONS_WITH_VALUES.contains(&word.as_str()) {
            rest.next();
        } else if !word.starts_with('-') {
            return Some(file_name(word));
        }
    }
    None
}

fn has_name(comm: &str, arguments: &[String], name: &str) -> bool {
    // Threads of the kernel have no arguments.
    let Some(program) = arguments.first() else { return false };
    let mut names = [Some(file_name(program)), script_of(arguments)].into_iter().flatten();
    let is_cut = comm.len() == MAX_COMM_BYTES && names.clone().any(|full| full.starts_with(comm));
    (comm == name && !is_cut) || names.any(|full| full == name)
}

fn version_in(environment: &[String]) -> Option<String> {
    let variable = |name: &str| environment.iter().find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
    let attributes = variable("OTEL_RESOURCE_ATTRIBUTES").unwrap_or_default().split(',');
    let of_otel = attributes.filter_map(|pair| pair.trim().strip_prefix("service.version="));
    let mut versions = of_otel.chain(VERSION_VARIABLES.into_iter().filter_map(variable));
    versions.find(|version| !version.is_empty()).map(|version| version.chars().take(128).collect())
}

fn text(path: impl AsRef<Path>) -> io::Result<String> {
    let mut bytes = Vec::with_capacity(1024);
    File::open(path)?.take(MAX_TEXT_BYTES).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

fn numbers_in(dir: impl AsRef<Path>) -> Vec<u32> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        line.split_whitespace().map(str::to_owned).collect()
    }

    #[test]
    fn a_name_may_look_like_the_fields_after_it() {
        let stat = Stat::parse("7 (a) Z (b) S 3 7 7 0 -1 0 0 0 0 0 25 5 0 0 20 0 4 0 900 0 0\n").unwrap();
        assert_eq!((stat.name.as_str(), stat.state, stat.parent), ("a) Z (b", 'S', 3));
        assert_eq!((stat.cpu_nanos(), stat.start_ticks), (300_000_000, 900));
    }

    #[test]
    fn a_name_is_that_of_the_program_or_its_script_and_never_of_another_argument() {
        for (comm, line, name, matches) in [
            ("shop", "/bin/shop --port 1", "shop", true),
            ("shop", "/bin/shop", "sho", false),
            ("vim", "vim shop", "shop", false),
            ("shop", "", "shop", false),
            ("python3", "python3 -X dev -u /app/shop.py", "shop.py", true),
            ("python3", "python3 lint.py shop.py", "shop.py", false),
            ("java", "java -cp lib.jar com.Shop", "com.Shop", true),
            ("java", "java -Xmx1g -jar /app/shop.jar", "shop.jar", true),
            ("a-very-long-nam", "./a-very-long-name", "a-very-long-name", true),
            ("a-very-long-nam", "./a-very-long-name", "a-very-long-nam", false),
        ] {
            assert_eq!(has_name(comm, &words(line), name), matches, "{name} in {line}");
        }
    }

    #[test]
    fn the_version_of_opentelemetry_is_preferred() {
        let environment = words("APP_VERSION=2 OTEL_RESOURCE_ATTRIBUTES=a=b,service.version=1.4 SERVICE_VERSION=");
        assert_eq!(version_in(&environment).as_deref(), Some("1.4"));
        assert_eq!(version_in(&words("SERVICE_VERSION= APP_VERSION=2")).as_deref(), Some("2"));
    }
}

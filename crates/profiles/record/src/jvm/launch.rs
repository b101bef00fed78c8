//! Lets a JVM start its first recording itself. Attaching takes about a second, in which the program would run unseen.

use std::env;
use std::ffi::{OsStr, OsString};
use std::fs;
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use super::{GRACE, STACK_DEPTH, events, period_millis};
use crate::budget::CpuBudget;
use crate::process::{Process, Runtime, file_name};
use crate::target::Target;

/// An earlier JVM takes no settings of events in its options, and reports the recording on its standard output.
const MIN_VERSION: u32 = 17;
const START: &str = "-XX:StartFlightRecording=name=";
const NAME_PREFIX: &str = "flamestore-";
/// The starts of the options that leave room for the flight recorder. Beside others, it can fail the JVM or write to its output.
const HARMLESS: [&str; 12] = [
    "-D",
    "-Xms",
    "-Xss",
    "-ea",
    "-da",
    "-server",
    "-XX:+Use",
    "--add-opens=",
    "--add-exports=",
    "--enable-",
    "--class-path=",
    "--module-path=",
];
/// Such options whose value is the next argument.
const HARMLESS_WITH_VALUE: [&str; 7] =
    ["-cp", "-classpath", "--class-path", "-p", "--module-path", "--add-opens", "--add-exports"];
/// The programs of a JDK that pass an option to their JVM if it has the prefix [`FOR_JVM`].
const TOOLS: [&str; 6] = ["jar", "javac", "javadoc", "javap", "jdeps", "jlink"];
const FOR_JVM: &str = "-J";
/// The flight recorder needs about a quarter of this.
const MIN_HEAP_MIB: u64 = 32;

/// The first recording of a JVM that is about to start. Its folder is removed when it is dropped.
pub struct FirstRecording {
    pub options: Vec<OsString>,
    _folder: TempDir,
}

impl FirstRecording {
    /// Returns `None` unless the command is a JVM that is known to accept the options. Any other one would refuse to start.
    pub fn of(program: &OsStr, arguments: &[OsString], target: &Target) -> Option<FirstRecording> {
        let period = format!("{}ms", period_millis(&CpuBudget::new(target.cpu_budget, target.sample_rate)));
        let mut settings = String::new();
        for (_, event, key, value) in events(&period).into_iter().filter(|(kind, ..)| target.wants(*kind)) {
            settings += &format!(",+{event}#enabled=true,+{event}#stackTrace=true,+{event}#{key}={value}");
        }
        let path = program.to_string_lossy();
        let (prefix, is_harmless) = match file_name(&path) {
            name if TOOLS.contains(&name) => (FOR_JVM, tool_has_only_harmless_options(arguments)),
            name if Runtime::of_program(name) == Runtime::Jvm => ("", has_only_harmless_options(arguments)),
            _ => return None,
        };
        if settings.is_empty()
            || !is_harmless
            || !has_harmless_variables()
            || !has_flight_recorder(&release_of(program)?)
        {
            return None;
        }
        // A JVM may pass its options on to others, as in JMH. In a folder, each writes a file of its own.
        let folder = tempfile::Builder::new().prefix(NAME_PREFIX).rand_bytes(16).tempdir_in("/tmp").ok()?;
        let name = folder.path().file_name()?.to_str()?;
        let seconds = (target.interval + GRACE).as_secs();
        let options = [
            "-Xlog:jfr+startup=off".to_owned(),
            format!("-XX:FlightRecorderOptions=stackdepth={STACK_DEPTH}"),
            format!("{START}{name},filename=/tmp/{name},duration={seconds}s,dumponexit=true,settings=none{settings}"),
        ];
        Some(FirstRecording {
            options: options.map(|option| format!("{prefix}{option}").into()).into(),
            _folder: folder,
        })
    }
}

/// Returns the name of the recording that a JVM has in its options. Its folder in `/tmp` has the same name.
pub(super) fn name_of_recording(process: Process) -> Option<String> {
    let options = process.list("cmdline");
    let settings = options.iter().find_map(|option| option.trim_start_matches(FOR_JVM).strip_prefix(START))?;
    let (name, _) = settings.split_once(',')?;
    let is_ours = name.strip_prefix(NAME_PREFIX)?.chars().all(|letter| letter.is_ascii_alphanumeric());
    is_ours.then(|| name.to_owned())
}

fn has_harmless_variables() -> bool {
    let variables = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"].into_iter().filter_map(env::var_os);
    let mut variables = variables.map(|options| options.to_string_lossy().into_owned());
    variables.all(|options| options.split_whitespace().all(is_harmless))
}

fn tool_has_only_harmless_options(arguments: &[OsString]) -> bool {
    arguments.iter().all(|argument| argument.to_string_lossy().strip_prefix(FOR_JVM).is_none_or(is_harmless))
}

fn has_only_harmless_options(arguments: &[OsString]) -> bool {
    let mut arguments = arguments.iter().map(|argument| argument.to_string_lossy());
    while let Some(argument) = arguments.next() {
        let starts_program = ["-jar", "-m", "--module"].contains(&&*argument) || !argument.starts_with(['-', '@']);
        if starts_program {
            return true;
        } else if HARMLESS_WITH_VALUE.contains(&&*argument) {
            arguments.next();
        } else if !is_harmless(&argument) {
            return false;
        }
    }
    false
}

fn is_harmless(option: &str) -> bool {
    if let Some(size) = option.strip_prefix("-Xmx") {
        let mebibytes = size.strip_suffix(['m', 'M']).and_then(|number| number.parse::<u64>().ok());
        return size.ends_with(['g', 'G']) || mebibytes.is_some_and(|size| size >= MIN_HEAP_MIB);
    }
    // The flight recorder needs the folder for temporary files, and no security manager.
    let is_needed = ["-Djava.io.tmpdir", "-Djava.security.manager"].iter().any(|start| option.starts_with(start));
    HARMLESS.iter().any(|start| option.starts_with(start)) && !is_needed
}

/// Reads the file `release` of the JDK whose launcher a program is.
fn release_of(program: &OsStr) -> Option<String> {
    let launcher = if program.as_encoded_bytes().contains(&b'/') {
        PathBuf::from(program)
    } else {
        env::split_paths(&env::var_os("PATH")?).map(|folder| folder.join(program)).find(|path| path.is_file())?
    };
    let launcher = fs::canonicalize(launcher).ok()?;
    fs::read_to_string(launcher.parent().and_then(Path::parent)?.join("release")).ok()
}

fn has_flight_recorder(release: &str) -> bool {
    let value = |key: &str| release.lines().find_map(|line| line.strip_prefix(key)).unwrap_or_default();
    let version = value("JAVA_VERSION=\"").split(['.', '-', '"']).next().and_then(|major| major.parse::<u32>().ok());
    version.is_some_and(|version| version >= MIN_VERSION)
        && value("MODULES=").split([' ', '"']).any(|module| module == "jdk.jfr")
        && !release.to_lowercase().contains("openj9")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_recent_hotspot_with_the_module_gets_the_options() {
        for (release, expected) in [
            ("JAVA_VERSION=\"17.0.15\"\nMODULES=\"java.base jdk.jfr\"", true),
            ("JAVA_VERSION=\"25\"\nMODULES=\"java.base jdk.jfr jdk.net\"", true),
            ("JAVA_VERSION=\"21.0.2\"\nMODULES=\"java.base jdk.management.jfr\"", false),
            ("JAVA_VERSION=\"11.0.22\"\nMODULES=\"java.base jdk.jfr\"", false),
            ("JAVA_VERSION=\"1.8.0_402\"", false),
            ("JAVA_VERSION=\"21.0.2\"\nMODULES=\"java.base jdk.jfr\"\nJVM_VARIANT=\"Openj9\"", false),
        ] {
            assert_eq!(has_flight_recorder(release), expected, "{release}");
        }
    }

    #[test]
    fn a_tool_of_the_jdk_passes_only_prefixed_options_to_its_jvm() {
        for (arguments, expected) in [("-Xlint @files", true), ("A.java -J-Xmx1g", true), ("A.java -J-Xmx4m", false)] {
            let words = Vec::from_iter(arguments.split(' ').map(OsString::from));
            assert_eq!(tool_has_only_harmless_options(&words), expected, "{arguments}");
        }
    }

    #[test]
    fn an_unknown_option_of_the_jvm_leaves_the_command_as_it_is() {
        for (arguments, expected) in [
            ("Main -Xlog:disable @file", true),
            ("-Xmx1g -Da=b -cp lib -XX:+UseZGC -jar app.jar --verbose", true),
            ("-Xmx4m Main", false),
            ("-XX:StartFlightRecording Main", false),
            ("-Djava.io.tmpdir=/none Main", false),
            ("-Xlog:disable Main", false),
            ("@options Main", false),
            ("-version", false),
        ] {
            let words = Vec::from_iter(arguments.split(' ').map(OsString::from));
            assert_eq!(has_only_harmless_options(&words), expected, "{arguments}");
        }
    }
}

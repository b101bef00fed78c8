//! Lets a JVM start its first recording itself. Attaching takes about a second, in which the program would run unseen.

use std::env;
use std::ffi::{OsStr, OsString};
use std::fs;
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use super::{GRACE, STACK_DEPTH, events};
use crate::budget::CpuBudget;
use crate::process::{Process, Runtime, file_name};
use crate::target::Target;

/// An earlier JVM takes no settings of events in its options, and reports the recording on its standard output.
const MIN_VERSION: u32 = 17;
const START: &str = "-XX:StartFlightRecording=name=";
const NAME_PREFIX: &str = "flamestore-";
/// With these options of the user, ours could fail the JVM, or its recording could not be fetched.
const CONFLICTS: [&str; 3] = ["FlightRecord", "DisableAttachMechanism", "--limit-modules"];

/// The first recording of a JVM that is about to start. Its folder is removed when it is dropped.
pub struct FirstRecording {
    pub options: Vec<OsString>,
    _folder: TempDir,
}

impl FirstRecording {
    /// Returns `None` unless the command is a JVM that is known to accept the options. Any other one would refuse to start.
    pub fn of(program: &OsStr, arguments: &[OsString], target: &Target) -> Option<FirstRecording> {
        let period = format!("{}ms", CpuBudget::new(target.cpu_budget).shortest_period_nanos() / 1_000_000);
        let mut settings = String::new();
        for (_, event, key, value) in events(&period).into_iter().filter(|(kind, ..)| target.wants(*kind)) {
            settings += &format!(",+{event}#enabled=true,+{event}#stackTrace=true,+{event}#{key}={value}");
        }
        if settings.is_empty() || has_conflict(arguments) || !has_flight_recorder(&release_of(program)?) {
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
        Some(FirstRecording { options: options.map(OsString::from).into(), _folder: folder })
    }
}

/// Returns the name of the recording that a JVM has in its options. Its folder in `/tmp` has the same name.
pub(super) fn name_of_recording(process: Process) -> Option<String> {
    let options = process.list("cmdline");
    let (name, _) = options.iter().find_map(|option| option.strip_prefix(START))?.split_once(',')?;
    let is_ours = name.strip_prefix(NAME_PREFIX)?.chars().all(|letter| letter.is_ascii_alphanumeric());
    is_ours.then(|| name.to_owned())
}

/// A file of arguments is not read, so it counts as a conflict.
fn has_conflict(arguments: &[OsString]) -> bool {
    let variables = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"].into_iter().filter_map(env::var_os);
    variables.chain(arguments.iter().cloned()).any(|options| {
        let options = options.to_string_lossy();
        options.starts_with('@') || CONFLICTS.iter().any(|conflict| options.contains(conflict))
    })
}

/// Reads the file `release` of the JDK whose launcher a program is.
fn release_of(program: &OsStr) -> Option<String> {
    if Runtime::of_program(file_name(&program.to_string_lossy())) != Runtime::Jvm {
        return None;
    }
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
    fn options_of_the_user_for_the_flight_recorder_come_first() {
        for (option, expected) in [("-XX:StartFlightRecording", true), ("@options", true), ("-Xmx1g", false)] {
            assert_eq!(has_conflict(&[option.into()]), expected, "{option}");
        }
    }
}

//! Decodes speedscope files with sampled and evented profiles (<https://www.speedscope.app/file-format-schema.json>).
//!
//! The file contains the unit of weights and times: CPU time, wall time or bytes. The unit `none` means sample counts.
//! Their meaning depends on the sample rate of the request and the type in the application name.

mod file;

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, HashMap};

use flamestore_model::frame::synthetic;
use flamestore_model::{Fault, FaultId, Kind};

use crate::assumed::Assumed;
use crate::folded::Fraction;
use crate::ingest::{Lasted, Upload};
use crate::ingested::{Ingested, Notes};
use crate::speedscope::file::{EventKind, File, Frame, Profile};
use crate::stacks::{NodeId, StackFrame, Stacks};
use crate::suffix::{self, Clock, TreeType};

/// The required part of the URL in `$schema`. Some programs write different prefixes and suffixes.
const SCHEMA: &str = "speedscope.app/file-format-schema.json";
/// These sample the wall clock by default. A weight of rbspy is the time since the sample before, so it includes waiting even
/// with `--on-cpu`.
const WALL_EXPORTERS: [&str; 3] = ["Excimer", "pyinstrument", "rbspy"];

/// Reads a file. Its profiles are threads, so those of one type are stored as one profile, which counts as one instance.
///
/// Errors: `Unprocessable` if the file is not valid speedscope or is inconsistent.
pub(crate) fn read(upload: &Upload<'_>, body: &[u8], out: &mut Ingested) -> Result<(), Fault> {
    let file: File<'_> = serde_json::from_slice(body)
        .map_err(|e| Fault::unprocessable(format!("speedscope: the body is not the JSON it should be: {e}")))?;
    let is_unsaid = file.schema.is_empty() && !file.profiles.is_empty();
    if !is_unsaid && !file.schema.contains(SCHEMA) {
        return Err(Fault::unprocessable(format!(
            "speedscope: \"$schema\" must be \"https://www.{SCHEMA}\", not {:?}",
            file.schema
        )));
    }
    // Profiles with one name must be adjacent to become one thread.
    let mut order: Vec<usize> = (0..file.profiles.len()).collect();
    order.sort_by_key(|index| file.profiles[*index].name.as_deref());
    let Ingested { profiles, notes, assumed } = convert(upload, &file, &order)?;
    out.assumed.include(assumed);
    out.profiles.extend(profiles);
    out.notes.add(&notes);
    Ok(())
}

/// Converts the profiles of a file in the order of these indexes.
fn convert(upload: &Upload<'_>, file: &File<'_>, order: &[usize]) -> Result<Ingested, Fault> {
    let mut out = Ingested::default();
    let mut merged: BTreeMap<[&str; 3], (&str, TreeType, Stacks)> = BTreeMap::new();
    let exporter = file.exporter.as_deref().unwrap_or_default();
    let clock = clock_of(exporter, &file.shared.frames);
    // Beside bytes, as in the files of memray, counts are allocations.
    let has_bytes = file.profiles.iter().any(|profile| matches!(Unit::parse(&profile.unit), Ok(Unit::Bytes(_))));
    let mut unfolded = 0usize;
    let mut longest_nanos = 0;
    let mut assumed = Assumed::default();
    for index in order {
        let profile = &file.profiles[*index];
        let of_profile = |fault: Fault| fault.at(format_args!("speedscope: profile {index}"));
        let mut unit = Unit::parse(&profile.unit).map_err(of_profile)?;
        if exporter.starts_with("rbspy") {
            unit = unit_of_rbspy(profile, unit)?;
        }
        if unit == Unit::None && has_bytes {
            unit = Unit::Objects;
        }
        let (service, mut tree_type) = service_and_type(upload, unit, clock)?;
        // The converter of Austin writes both clocks into one file.
        match profile.name.as_deref().and_then(|name| name.split_once(" time profile for ")) {
            Some(("Wall", _)) if matches!(unit, Unit::Time(_)) => tree_type = suffix::wall(upload.period_nanos),
            Some(("CPU", _)) if matches!(unit, Unit::Time(_)) => tree_type = suffix::cpu(upload.period_nanos),
            _ => assumed.clock |= upload.assumes_clock(tree_type),
        }
        if let Unit::Time(nanos) = unit {
            longest_nanos = longest_nanos.max((length(profile) * nanos).round() as i64);
            // Events have their times. Samples have only weights, which lack the idle time.
            assumed.duration |= upload.duration_nanos == 0 && !profile.weights.is_empty();
        }
        if unit == Unit::None {
            assumed.include(upload.assumed_for_counts(tree_type));
        }
        let thread = profile.name.as_deref().unwrap_or_default();
        let key = [tree_type.name, tree_type.sample_type, tree_type.sample_unit];
        let (.., stacks) = merged.entry(key).or_insert_with(|| (service, tree_type, Stacks::new(&upload.caps, 1)));
        let before = stacks.bytes();
        stacks.start_thread(thread);
        count(profile, &file.shared.frames, unit.factor(tree_type), stacks, &mut out.notes).map_err(of_profile)?;
        // Profiles share the frames of the file, so a small file can expand to a large result.
        unfolded += stacks.bytes() - before;
        if unfolded > upload.caps.max_inflated_bytes {
            return Err(Fault::over(
                FaultId::UnfoldsTooLarge,
                "speedscope: the profiles of the file unfold to more than allowed",
                format_args!("{} bytes", upload.caps.max_inflated_bytes),
            ));
        }
    }
    for (service, tree_type, stacks) in merged.into_values() {
        let mut labels = upload.labels_with_service(tree_type.name, service);
        upload.assume(Assumed { clock: assumed.clock && tree_type.is_cpu_time(), ..assumed }, &mut labels, &mut out);
        upload.push_tree(&stacks, tree_type, labels, Lasted::AtLeast(longest_nanos), &mut out)?;
    }
    Ok(out)
}

/// dotnet-trace samples all threads, also those that wait in native code.
fn clock_of(exporter: &str, frames: &[Frame<'_>]) -> Clock {
    let is_wall = WALL_EXPORTERS.iter().any(|name| exporter.starts_with(name))
        || frames.iter().any(|frame| frame.name == "UNMANAGED_CODE_TIME");
    if is_wall { Clock::Wall } else { Clock::Unknown }
}

/// Returns the time that a profile covers, in its unit. `endValue` of sampled profiles is not reliable: rbspy writes the
/// number of processes there.
fn length(profile: &Profile<'_>) -> f64 {
    match profile.events.first().zip(profile.events.last()) {
        Some((first, last)) => last.at.0.max(profile.end_value.0) - first.at.0,
        None => profile.weights.iter().map(|weight| weight.0).sum(),
    }
}

/// Returns the real unit of a profile of rbspy. For recordings without times, it writes one second for each sample.
///
/// Errors: `Unprocessable` for a file with subprocesses. Each of its profiles has the weights of all.
fn unit_of_rbspy(profile: &Profile<'_>, declared: Unit) -> Result<Unit, Fault> {
    if profile.weights.len() > profile.samples.len() {
        return Err(Fault::unprocessable(
            "speedscope: rbspy mixes up the times of subprocesses in this format: use `--format collapsed` and send sampleRate",
        ));
    }
    Ok(if profile.weights.iter().all(|weight| weight.0 == 1.0) { Unit::None } else { declared })
}

/// The unit of the numbers in a file.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Unit {
    /// Time, with the unit in nanoseconds.
    Time(f64),
    /// A size, with the unit in bytes.
    Bytes(f64),
    /// Numbers of allocations.
    Objects,
    /// Sample counts.
    None,
}

impl Unit {
    fn parse(name: &str) -> Result<Unit, Fault> {
        Ok(match flamestore_model::Unit::parse(name) {
            flamestore_model::Unit::Time(nanos) => Unit::Time(nanos as f64),
            flamestore_model::Unit::Bytes(bytes) => Unit::Bytes(bytes as f64),
            _ if matches!(name.trim().to_ascii_lowercase().as_str(), "none" | "") => Unit::None,
            _ => {
                return Err(Fault::unprocessable(format!(
                    "unknown unit {name:?}: use none, nanoseconds, microseconds, milliseconds, seconds or bytes"
                )));
            }
        })
    }

    /// Returns the factor for converting numbers of the file to stored values.
    fn factor(self, tree_type: TreeType) -> f64 {
        match self {
            Unit::Time(factor) | Unit::Bytes(factor) => factor,
            Unit::Objects => 1.0,
            Unit::None => tree_type.factor() as f64,
        }
    }
}

/// Returns the service and the profile type. The type is the suffix of the application name if it fits the unit.
/// Otherwise it follows from the unit, and from the clock for times. The service is the name without its type suffix.
fn service_and_type<'u>(upload: &'u Upload<'_>, unit: Unit, clock: Clock) -> Result<(&'u str, TreeType), Fault> {
    let own = match unit {
        Unit::Time(_) => clock.tree_type(upload.period_nanos),
        Unit::Bytes(_) => suffix::plain("memory", "samples", "bytes"),
        Unit::Objects => suffix::plain("memory", "samples", "count"),
        Unit::None => return upload.service_and_type().map_err(|fault| fault.as_kind(Kind::Unprocessable)),
    };
    Ok((upload.service(), upload.named_type().filter(|named| named.sample_unit == own.sample_unit).unwrap_or(own)))
}

fn count(
    profile: &Profile<'_>,
    frames: &[Frame<'_>],
    scale: f64,
    stacks: &mut Stacks,
    notes: &mut Notes,
) -> Result<(), Fault> {
    match &*profile.kind {
        "sampled" => count_samples(profile, frames, scale, stacks),
        "evented" => count_events(profile, frames, scale, stacks, notes),
        other => Err(Fault::unprocessable(format!("the type is {other:?}: it must be \"sampled\" or \"evented\""))),
    }
}

fn count_samples(profile: &Profile<'_>, frames: &[Frame<'_>], scale: f64, stacks: &mut Stacks) -> Result<(), Fault> {
    let samples = profile.samples.len();
    let weights = profile.weights.len();
    if samples != weights {
        return Err(Fault::unprocessable(format!("there are {samples} samples and {weights} weights")));
    }
    let mut fraction = Fraction::default();
    // One sample can have a million frames, so they are not collected.
    let mut known = HashMap::<u32, StackFrame<'_>, foldhash::fast::RandomState>::default();
    for (sample, weight) in profile.samples.iter().zip(&profile.weights) {
        if weight.0 < 0.0 {
            return Err(Fault::unprocessable(format!("a weight is negative: {}", weight.0)));
        }
        for index in sample {
            if let Entry::Vacant(entry) = known.entry(*index) {
                entry.insert(stack_frame(frames, *index, stacks)?);
            }
        }
        let value = fraction.whole(weight.0 * scale);
        let node = if sample.is_empty() {
            stacks.under(&[], synthetic::NO_STACK.as_bytes())
        } else {
            stacks.stack(sample.iter().map(|index| known[index]))
        };
        stacks.add(node, value);
    }
    Ok(())
}

fn count_events(
    profile: &Profile<'_>,
    frames: &[Frame<'_>],
    scale: f64,
    stacks: &mut Stacks,
    notes: &mut Notes,
) -> Result<(), Fault> {
    let mut open: Vec<u32> = Vec::new();
    let mut callers: Vec<NodeId> = Vec::new();
    let mut last = f64::NEG_INFINITY;
    // Uses the difference of rounded times, so that rounding errors do not accumulate.
    let between = |from: f64, to: f64| ((to * scale).round() - (from * scale).round()) as i64;
    for event in &profile.events {
        let at = event.at.0;
        let frame = event.frame.0;
        if at < last {
            return Err(Fault::unprocessable(format!("the event at {at} comes after one at {last}")));
        }
        if let Some(node) = callers.last() {
            stacks.add(*node, between(last, at));
        }
        last = at;
        match event.kind {
            EventKind::Open => {
                let opened = stack_frame(frames, frame, stacks)?;
                let node = stacks.under(&callers, opened);
                open.push(frame);
                callers.push(node);
            }
            EventKind::Close if open.last() == Some(&frame) => {
                open.pop();
                callers.pop();
            }
            EventKind::Close => {
                return Err(Fault::unprocessable(format!(
                    "the event at {at} closes frame {frame}, which is not the innermost open one"
                )));
            }
        }
    }
    // Frames without a closing event end with the profile.
    notes.frames_without_end += callers.len() as u64;
    if let Some(node) = callers.last()
        && profile.end_value.0 > last
    {
        stacks.add(*node, between(last, profile.end_value.0));
    }
    Ok(())
}

fn stack_frame<'f>(frames: &'f [Frame<'_>], index: u32, stacks: &mut Stacks) -> Result<StackFrame<'f>, Fault> {
    match frames.get(index as usize) {
        Some(Frame { name, file, line }) => {
            Ok(StackFrame { name: name.as_bytes(), source: stacks.source(&file.0, "", line.0) })
        }
        None => Err(Fault::unprocessable(format!("frame {index} is used, but the file has {} frames", frames.len()))),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::testing::{duration, folded, ingest_text, sources};

    /// Reads a file with the frames a, b and c and these profiles. Returns the types with their stacks.
    fn read(app: &str, profiles: &str) -> Result<Vec<String>, Fault> {
        let file = format!(
            r#"{{"$schema": {SCHEMA:?}, "profiles": [{profiles}],
                "shared": {{"frames": [{{"name": "a"}}, {{"name": "b", "line": 3}}, {{"name": "c"}}]}}}}"#
        );
        let ingested = ingest_text(app, "speedscope", &file)?;
        Ok(ingested.profiles.iter().map(folded).collect())
    }

    fn sampled(unit: &str, weights: &str) -> String {
        format!(
            r#"{{"type": "sampled", "name": "t", "unit": "{unit}", "startValue": 0, "endValue": 1,
                "samples": [[0], [0, 1]], "weights": {weights}}}"#
        )
    }

    #[test]
    fn counts_beside_bytes_are_allocations() {
        let both = [sampled("bytes", "[42, 7]"), sampled("none", "[2, 1]")].join(",");
        let expected = ["svc memory:samples:bytes:: a 42, a;b 7", "svc memory:samples:count:: a 2, a;b 1"];
        assert_eq!(read("svc", &both).unwrap(), expected);
    }

    #[test]
    fn weights_in_all_time_units_become_nanoseconds() {
        for (unit, weights, expected) in [
            ("nanoseconds", "[42, 7]", "a 42, a;b 7"),
            ("microseconds", "[42, 0.5]", "a 42000, a;b 500"),
            ("milliseconds", "[42, 7]", "a 42000000, a;b 7000000"),
            ("seconds", "[0.01, 0.02]", "a 10000000, a;b 20000000"),
            (" Seconds", "[0.01, 0.02]", "a 10000000, a;b 20000000"),
            ("none", "[42, 7]", "a 420000000, a;b 70000000"),
        ] {
            let read = read("svc.cpu", &sampled(unit, weights)).unwrap();
            assert_eq!(read, [format!("svc process_cpu:cpu:nanoseconds:cpu:nanoseconds {expected}")], "{unit}");
        }
    }

    #[test]
    fn the_type_in_the_name_is_used_if_it_fits_the_unit() {
        for (app, unit, expected) in [
            ("svc", "bytes", "svc memory:samples:bytes::"),
            ("svc.cpu", "bytes", "svc memory:samples:bytes::"),
            ("svc.alloc_space", "bytes", "svc memory:alloc_space:bytes::"),
            ("svc.wall", "nanoseconds", "svc wall:wall:nanoseconds:cpu:nanoseconds"),
            ("svc.alloc_space", "nanoseconds", "svc process_cpu:cpu:nanoseconds:cpu:nanoseconds"),
            ("svc.api", "nanoseconds", "svc.api process_cpu:cpu:nanoseconds:cpu:nanoseconds"),
        ] {
            let read = read(app, &sampled(unit, "[42, 7]")).unwrap();
            assert_eq!(read, [format!("{expected} a 42, a;b 7")], "{app} {unit}");
        }
    }

    #[test]
    fn the_clock_and_the_unit_depend_on_the_program_that_wrote_the_file() {
        let wall = "svc wall:wall:nanoseconds:cpu:nanoseconds";
        let cpu = "svc process_cpu:cpu:nanoseconds:cpu:nanoseconds";
        let read = |app: &str, exporter: &str, leaf: &str, profile: &str| {
            let frames = format!(r#"{{"frames": [{{"name": "a"}}, {{"name": "{leaf}"}}]}}"#);
            let file = format!(r#"{{"exporter": "{exporter}", "shared": {frames}, "profiles": [{profile}]}}"#);
            ingest_text(app, "speedscope", &file).map(|ingested| folded(&ingested.profiles[0]))
        };
        let times = sampled("nanoseconds", "[3, 4]");
        let native = "UNMANAGED_CODE_TIME";
        assert_eq!(read("svc", "", native, &times).unwrap(), format!("{wall} a 3, a;{native} 4"));
        assert_eq!(read("svc.cpu", "", native, &times).unwrap(), format!("{cpu} a 3, a;{native} 4"));
        assert_eq!(read("svc", "pyinstrument", "b", &times).unwrap(), format!("{wall} a 3, a;b 4"));
        assert_eq!(read("svc", "rbspy@0.45.0", "b", &times).unwrap(), format!("{wall} a 3, a;b 4"));
        assert_eq!(read("svc", "py-spy@0.4.3", "b", &times).unwrap(), format!("{cpu} a 3, a;b 4"));
        let of_austin = times.replace(r#""t""#, r#""Wall time profile for 42:123""#);
        assert_eq!(read("svc.cpu", "", "b", &of_austin).unwrap(), format!("{wall} a 3, a;b 4"));
        let counted = read("svc", "rbspy@0.4.0", "b", &sampled("seconds", "[1, 1]"));
        assert_eq!(counted.unwrap(), format!("{cpu} a 10000000, a;b 10000000"));
        let mixed = read("svc", "rbspy@0.4.0", "b", &sampled("seconds", "[0, 0.01, 0.01]"));
        assert!(mixed.unwrap_err().message.contains("subprocesses"));
    }

    #[test]
    fn the_duration_is_at_least_that_of_the_longest_thread() {
        // The request has ten seconds.
        for (weights, seconds) in [("[1, 2]", 10), ("[20, 40]", 60)] {
            let profiles = [sampled("seconds", weights), sampled("seconds", "[2, 2]")].join(",");
            let file =
                format!(r#"{{"shared": {{"frames": [{{"name": "a"}}, {{"name": "b"}}]}}, "profiles": [{profiles}]}}"#);
            let ingested = ingest_text("svc", "speedscope", &file).unwrap();
            assert_eq!(duration(&ingested.profiles[0]), seconds * 1_000_000_000);
        }
    }

    #[test]
    fn frames_keep_their_files_and_lines_unless_these_are_invalid() {
        let frames = r#"[{"name": "run", "file": "C:\\a.py", "line": 3}, {"name": "run", "file": "b.py", "line": "4"},
            {"name": "x", "file": null, "line": -1}, {"name": "y", "file": [7], "line": null}]"#;
        let profile = r#"{"type": "sampled", "unit": "none", "samples": [[0, 1, 2, 3]], "weights": [1]}"#;
        let file = format!(r#"{{"shared": {{"frames": {frames}}}, "profiles": [{profile}]}}"#);
        let ingested = ingest_text("svc", "speedscope", &file).unwrap();
        assert_eq!(sources(&ingested.profiles[0]), [r"run|C:\a.py|3|", "run|b.py|4|", "x||0|", "y||0|"]);
    }

    #[test]
    fn numbers_may_be_strings() {
        let read = read("svc", &sampled("seconds", r#"["0.01", " 0,02"]"#)).unwrap();
        assert_eq!(read, ["svc process_cpu:cpu:nanoseconds:cpu:nanoseconds a 10000000, a;b 20000000"]);
    }

    #[test]
    fn frames_without_a_closing_event_end_with_the_profile() {
        let evented = r#"{"type": "evented", "name": "t", "unit": "seconds", "startValue": 0, "endValue": 100,
            "events": [{"type": "O", "frame": 0, "at": 0}, {"type": "O", "frame": 1, "at": 40}]}"#;
        let expected = "svc process_cpu:cpu:nanoseconds:cpu:nanoseconds a 40000000000, a;b 60000000000";
        assert_eq!(read("svc", evented).unwrap(), [expected]);
    }

    #[test]
    fn equal_profiles_of_a_file_are_merged_and_their_number_does_not_change_the_type() {
        let seconds = sampled("seconds", "[1, 2]");
        let bytes = sampled("bytes", "[3, 4]");
        assert_eq!(
            read("svc", &format!("{seconds}, {bytes}, {seconds}")).unwrap(),
            [
                "svc memory:samples:bytes:: a 3, a;b 4",
                "svc process_cpu:cpu:nanoseconds:cpu:nanoseconds a 2000000000, a;b 4000000000",
            ]
        );
    }

    #[test]
    fn evented_profiles_count_all_intervals() {
        let evented = r#"{"type": "evented", "name": "t", "unit": "microseconds", "events": [
            {"type": "O", "frame": 0, "at": 0}, {"type": "O", "frame": 1, "at": 4}, {"type": "C", "frame": 1, "at": 20},
            {"type": "C", "frame": 0, "at": 30}]}"#;
        assert_eq!(
            read("svc", evented).unwrap(),
            ["svc process_cpu:cpu:nanoseconds:cpu:nanoseconds a 14000, a;b 16000"]
        );
    }

    #[test]
    fn an_inconsistent_file_is_unprocessable() {
        let event = |kind: &str, frame: u32, at: u32| format!(r#"{{"type": "{kind}", "frame": {frame}, "at": {at}}}"#);
        let evented = |events: &[String]| {
            format!(r#"{{"type": "evented", "name": "t", "unit": "seconds", "events": [{}]}}"#, events.join(","))
        };
        for profile in [
            sampled("seconds", "[1]"),
            sampled("seconds", "[1, -1]"),
            r#"{"type": "sampled", "unit": "seconds", "samples": [[3]], "weights": [1]}"#.to_owned(),
            r#"{"type": "sampled", "unit": "seconds", "samples": [[-1]], "weights": [1]}"#.to_owned(),
            r#"{"type": "other"}"#.to_owned(),
            evented(&[event("O", 3, 0)]),
            evented(&[event("C", 0, 0)]),
            evented(&[event("O", 0, 5), event("C", 0, 4)]),
            evented(&[event("O", 0, 0), event("O", 1, 1), event("C", 0, 2)]),
            format!("{}, {}", sampled("parsecs", "[1, 1]"), sampled("seconds", "[1, 1]")),
        ] {
            assert_eq!(read("svc", &profile).unwrap_err().kind, Kind::Unprocessable, "{profile}");
        }
        assert_eq!(read("my.app", &sampled("none", "[1, 1]")).unwrap_err().kind, Kind::Unprocessable);
        assert!(ingest_text("svc", "speedscope", r#"{"$schema": "x"}"#).unwrap_err().message.contains("$schema"));
        assert!(ingest_text("svc", "speedscope", "text").is_err());
    }

    proptest! {
        #[test]
        fn no_text_panics(profile in r#"(\{"type":"(sampled|evented)","(samples|events|weights)":\[*[0-9{},.-]{0,9}\]*\}|.{0,20})"#) {
            let _ = read("svc", &profile);
        }
    }
}

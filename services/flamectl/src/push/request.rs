//! Builds the request for a file.

use flamestore_formats::Format;
use flamestore_model::time::MILLISECOND_NANOS;
use form_urlencoded::Serializer;

use crate::failure::Failure;

use crate::push::{Push, body};
use crate::times;

const OTLP_PATH: &str = "/v1development/profiles";

/// The request for a file.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Request {
    /// Path with the query string.
    pub(crate) path: String,
    pub(crate) content_type: &'static str,
    /// Whether to declare gzip in a header. OTLP requires it, but `/ingest` detects gzip.
    pub(crate) says_gzip: bool,
    /// The time that the options give the profile.
    pub(crate) start_nanos: Option<i64>,
    /// Changes to a pprof before it is sent.
    pub(crate) changes: Changes,
}

/// Values of the command line that are written to fields of a pprof.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Changes {
    /// Start time in nanoseconds since the Unix epoch.
    from_nanos: Option<i64>,
    until_nanos: Option<i64>,
    /// `block` or `mutex` for contention profiles, whose sample types are the same.
    locks: Option<&'static str>,
}

impl Changes {
    /// A file of Go with a duration is a difference. If a file has none, the server takes that of the request.
    pub(crate) fn keep_duration(&mut self) {
        self.until_nanos = None;
    }

    pub(crate) fn apply(&self, mut file: Vec<u8>) -> Result<Vec<u8>, Failure> {
        if let Some(from) = self.from_nanos {
            let duration = self.until_nanos.map(|until| until.saturating_sub(from).max(0));
            file = body::with_time(file, from, duration)?;
        }
        Ok(match self.locks {
            Some(kind) => body::of_locks(&file, kind),
            None => file,
        })
    }
}

/// Parses `name=value`. The labels are sent in the name parameter, which does not support escaping, so some characters
/// are not allowed.
pub(crate) fn parse_label(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("write name=value")?;
    let (name, value) = (name.trim(), value.trim());
    if name.is_empty() {
        return Err("the name is missing: write name=value".to_owned());
    }
    if value.contains([',', '}']) {
        return Err(format!("the value {value:?} contains ',' or '}}', which is not supported"));
    }
    Ok((name.to_owned(), value.to_owned()))
}

/// Parses a sample rate.
pub(crate) fn parse_rate(text: &str) -> Result<f64, String> {
    let rate = text.trim().parse().ok().filter(|rate: &f64| *rate > 0.0 && rate.is_finite());
    rate.ok_or_else(|| "write a number above 0, such as 100 or 49.5".to_owned())
}

/// Builds the request for a file.
pub(crate) fn build(
    args: &Push,
    file: &str,
    format: Format,
    is_gzip: bool,
    now_nanos: i64,
) -> Result<Request, Failure> {
    if matches!(format, Format::Otlp | Format::OtlpJson) {
        return otlp(args, format, is_gzip);
    }
    let mut query = Serializer::new(String::new());
    query.append_pair("name", &name(args, format)?);
    query.append_pair("format", format.word());
    let time = |option: &str, text: &Option<String>| {
        text.as_ref().map(|text| times::parse_time(text, now_nanos).map_err(|e| e.at(option))).transpose()
    };
    let (from_nanos, until_nanos) = (time("--from", &args.from)?, time("--until", &args.until)?);
    for (key, nanos) in [("from", from_nanos), ("until", until_nanos)] {
        if let Some(nanos) = nanos {
            query.append_pair(key, &(nanos / MILLISECOND_NANOS).to_string());
        }
    }
    let rate = args.sample_rate.map(|hz| hz.to_string());
    for (key, value) in [
        ("spyName", &args.spy_name),
        ("sampleRate", &rate),
        ("units", &args.units),
        ("aggregationType", &args.aggregation),
    ] {
        if let Some(value) = value {
            query.append_pair(key, value);
        }
    }
    if from_nanos.is_some() && until_nanos.is_some() {
        query.append_pair("markAssumed", "true");
    }
    if needs_suffix(args, format) {
        query.append_pair("ignoreSuffix", "true");
    }
    let path = format!("/ingest?{}", query.finish());
    let changes = match format {
        // Like the server, uses the end as the time if there is no start.
        Format::Pprof => Changes { from_nanos: from_nanos.or(until_nanos), until_nanos, locks: locks(args, file) },
        _ => Changes::default(),
    };
    let content_type = if changes.locks.is_some() { body::FORM_TYPE } else { "application/octet-stream" };
    Ok(Request { path, content_type, says_gzip: false, start_nanos: from_nanos.or(until_nanos), changes })
}

fn otlp(args: &Push, format: Format, is_gzip: bool) -> Result<Request, Failure> {
    let is_said = args.service.is_some() || args.name.is_some() || args.profile_type.is_some();
    if is_said || !args.labels.is_empty() || args.from.is_some() || args.until.is_some() {
        return Err(Failure::usage(
            "an OTLP file contains its service, labels, type and time: omit --service, --name, --label, --type, --from and --until",
        ));
    }
    let content_type = if format == Format::OtlpJson { "application/json" } else { "application/x-protobuf" };
    Ok(Request {
        path: OTLP_PATH.to_owned(),
        content_type,
        says_gzip: is_gzip,
        start_nanos: None,
        changes: Changes::default(),
    })
}

/// Returns `block` or `mutex` if the type option or the file name contains it.
fn locks(args: &Push, file: &str) -> Option<&'static str> {
    let said = args.profile_type.as_deref().unwrap_or_else(|| file.rsplit(['/', '\\']).next().unwrap_or(file));
    let said = said.to_ascii_lowercase();
    ["block", "mutex"].into_iter().find(|kind| said.starts_with(kind) || said.contains(&format!(".{kind}")))
}

/// Returns whether the server would take the part after a dot of the service for the profile type.
fn needs_suffix(args: &Push, format: Format) -> bool {
    let has_dot = args.service.as_ref().is_some_and(|service| service.contains('.'));
    has_dot && args.name.is_none() && args.profile_type.is_none() && !format.says_its_types()
}

/// Returns the name parameter, `service.type{label=value}`.
fn name(args: &Push, format: Format) -> Result<String, Failure> {
    let is_named_by_type = !format.says_its_types();
    let app = match (&args.name, &args.service) {
        (Some(name), _) => name.clone(),
        (None, Some(service)) if service.contains(['{', '}']) => {
            return Err(Failure::usage(
                "--service must contain only a name: use --label for labels, or --name for everything",
            ));
        }
        (None, Some(service)) => match (&args.profile_type, is_named_by_type) {
            (Some(kind), false) if format == Format::Pprof && matches!(kind.as_str(), "block" | "mutex") => {
                service.clone()
            }
            (Some(_), false) => {
                return Err(Failure::usage(format!("a {} file contains its profile type: omit --type", format.word())));
            }
            (Some(profile_type), true) => format!("{service}.{profile_type}"),
            (None, _) if needs_suffix(args, format) => format!("{service}.cpu"),
            (None, _) => service.clone(),
        },
        (None, None) => return Err(Failure::usage("the service is missing: use --service")),
    };
    if args.labels.is_empty() {
        return Ok(app);
    }
    let labels: Vec<String> = args.labels.iter().map(|(name, value)| format!("{name}={value}")).collect();
    let labels = labels.join(",");
    Ok(match app.trim_end().strip_suffix('}') {
        // The name already contains labels.
        Some(open) if open.trim_end().ends_with('{') => format!("{open}{labels}}}"),
        Some(open) => format!("{open},{labels}}}"),
        None => format!("{app}{{{labels}}}"),
    })
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::cli::{Cli, Command};

    const NOW: i64 = 1_795_000_205_000_000_000;

    fn build(words: &str, format: Format) -> Result<Request, Failure> {
        let words = ["flamectl", "push", "x"].into_iter().chain(words.split_whitespace());
        match Cli::try_parse_from(words).unwrap().command {
            Command::Push(args) => super::build(&args, "x", format, true, NOW),
            other => panic!("{other:?}"),
        }
    }

    fn name(words: &str, format: Format) -> String {
        let path = build(words, format).unwrap().path;
        let (_, query) = path.split_once('?').unwrap();
        form_urlencoded::parse(query.as_bytes()).find(|(key, _)| key == "name").unwrap().1.into_owned()
    }

    #[test]
    fn the_name_says_service_type_and_labels() {
        for (words, format, expected) in [
            ("--service a", Format::Folded, "a"),
            ("--service a.b", Format::Folded, "a.b.cpu"),
            ("--service a.b", Format::Pprof, "a.b"),
            ("--service a --type wall --label k=v --label l=w", Format::Speedscope, "a.wall{k=v,l=w}"),
            ("--name a.cpu{x=y} --label k=v", Format::Folded, "a.cpu{x=y,k=v}"),
            ("--name a{} --label k=v", Format::Folded, "a{k=v}"),
        ] {
            assert_eq!(name(words, format), expected, "{words}");
        }
    }

    #[test]
    fn times_and_rates_travel_in_the_query() {
        let request = build("--service a --from now-1h --until now --sample-rate 99 --spy-name pyspy", Format::Lines);
        assert_eq!(
            request.unwrap().path,
            "/ingest?name=a&format=lines&from=1794996605000&until=1795000205000&spyName=pyspy&sampleRate=99&markAssumed=true"
        );
    }

    #[test]
    fn a_pprof_of_locks_says_of_which() {
        let Command::Push(args) = Cli::try_parse_from(["flamectl", "push", "x", "--service", "a"]).unwrap().command
        else {
            panic!("a push")
        };
        for (file, kind) in [("a/block.pb.gz", Some("block")), ("x.mutex.pb", Some("mutex")), ("blocks/cpu.pb", None)] {
            assert_eq!(locks(&args, file), kind, "{file}");
        }
        let request = build("--service a --type block --from now", Format::Pprof).unwrap();
        assert_eq!((request.content_type, request.changes.from_nanos), (body::FORM_TYPE, Some(NOW)));
    }

    #[test]
    fn an_otlp_file_goes_to_its_own_door_and_says_who_it_is_of() {
        let request = build("", Format::OtlpJson).unwrap();
        assert_eq!((&*request.path, request.content_type, request.says_gzip), (OTLP_PATH, "application/json", true));
        assert!(build("--service a", Format::Otlp).unwrap_err().message.contains("--service"));
    }

    #[test]
    fn unsupported_options_are_refused_with_the_one_to_use() {
        assert!(build("", Format::Folded).unwrap_err().message.contains("--service"));
        assert!(build("--service a --type cpu", Format::Pprof).unwrap_err().message.contains("--type"));
        assert!(build("--service a{b=c}", Format::Folded).unwrap_err().message.contains("--label"));
        assert!(build("--service a --from soon", Format::Folded).unwrap_err().message.starts_with("--from"));
        assert!(parse_label("a=b,c").is_err());
        assert!(parse_label("=b").is_err());
        assert!(parse_label("ab").is_err());
        assert_eq!(parse_label("a = b=c "), Ok(("a".into(), "b=c".into())));
    }
}

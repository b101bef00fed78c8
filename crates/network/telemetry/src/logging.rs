//! The log: one line an event on standard error, as logfmt or JSON.
//!
//! Threads that log only put their line into a bounded [`queue`]; a thread of its own writes. When standard error is not
//! read (a full pipe, a blocked log driver), lines are dropped and counted, and nothing else is held up.

mod line;
mod queue;
mod repeats;
mod rfc3339;

use std::backtrace::{Backtrace, BacktraceStatus};
use std::fmt;
use std::panic::PanicHookInfo;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::channel;
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_model::Fault;
use tracing::{Event, Level, Metadata, Subscriber};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields, FormattedFields, MakeWriter};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt;

use line::{Fields, Line, Scalar};
use queue::Queue;
use repeats::Repeats;

pub use queue::dropped_lines;

/// The longest wait at the end of the process for the last lines to be written.
const MAX_LAST_WRITE: Duration = Duration::from_secs(1);

/// Format of log lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum LogFormat {
    /// `ts=… level=info caller=… msg="…" key=value`.
    #[default]
    Logfmt,
    /// One JSON object a line with the same keys.
    Json,
}

impl LogFormat {
    /// `logfmt` or `json`.
    pub fn parse(text: &str) -> Result<Self, Fault> {
        match text {
            "logfmt" => Ok(LogFormat::Logfmt),
            "json" => Ok(LogFormat::Json),
            other => Err(Fault::invalid(format!("log format {other:?} is neither logfmt nor json"))),
        }
    }
}

/// Libraries with verbose logs, which are logged from `warn` upwards.
const QUIET: [&str; 16] = [
    "h2",
    "hickory_net",
    "hickory_proto",
    "hickory_resolver",
    "hyper",
    "hyper_util",
    "memberlist_core",
    "memberlist_net",
    "object_store",
    "opentelemetry",
    "opentelemetry_sdk",
    "pprof",
    "rmcp",
    "tonic",
    "tower",
    "opentelemetry-otlp",
];

/// Parts of the messages of the gossip library that an operator can act on.
const GOSSIP_WARNINGS: [&str; 7] = [
    "conflicting address",
    "error accepting",
    "error reading",
    "failed to decode",
    "queue full",
    "stream: failed to receive",
    "too many pending",
];

/// The log of this process. Dropping it writes what is queued, and gives up after a second if standard error is not
/// read.
#[derive(Debug)]
#[must_use = "dropping it ends the log"]
pub struct Log(Queue);

impl Drop for Log {
    fn drop(&mut self) {
        self.0.close(MAX_LAST_WRITE);
    }
}

/// Installs the log for the whole process, including panics. `level` is debug, info, warn or error.
pub fn init(level: &str, format: LogFormat, clock: Arc<dyn Clock>) -> Result<Log, Fault> {
    let queue = Queue::new();
    subscriber(level, format, clock.clone(), queue.clone())?
        .try_init()
        .map_err(|e| Fault::internal("the log is already on").caused_by(e))?;
    let writer = queue.clone();
    std::thread::Builder::new()
        .name("log-writer".into())
        .spawn(move || writer.write_to(std::io::stderr(), |lines| dropped_notice(format, &*clock, lines)))
        .map_err(|e| {
            Fault::unavailable("cannot start the thread that writes the log: too many threads?").caused_by(e)
        })?;
    // The standard hook writes to standard error on the thread that panics, which may block for ever.
    std::panic::set_hook(Box::new(log_panic));
    Ok(Log(queue))
}

/// Writes a final message to standard error, and gives up after a second if it is not read.
pub fn write_last(text: String) {
    let (written, wait) = channel();
    std::thread::spawn(move || {
        eprint!("{text}");
        let _ = written.send(());
    });
    let _ = wait.recv_timeout(MAX_LAST_WRITE);
}

/// The line that reports dropped lines.
fn dropped_notice(format: LogFormat, clock: &dyn Clock, lines: u64) -> String {
    let mut line = Line::new(format);
    line.text("ts", &rfc3339::utc_millis(clock.now_nanos()));
    line.text("level", level_word(Level::WARN));
    line.text("caller", module_path!());
    line.quoted("msg", "log lines were dropped here: standard error was not read in time");
    line.value("lines", &line::Scalar::Bare(lines.to_string()));
    line.finish() + "\n"
}

static PANICS: AtomicU64 = AtomicU64::new(0);

/// The number of panics since the start of the log.
pub fn panics() -> u64 {
    PANICS.load(Ordering::Relaxed)
}

fn log_panic(panic: &PanicHookInfo<'_>) {
    PANICS.fetch_add(1, Ordering::Relaxed);
    let thread = std::thread::current();
    let thread = thread.name().unwrap_or("unnamed");
    let place = panic.location().map(ToString::to_string).unwrap_or_default();
    let payload = panic.payload();
    let text = payload.downcast_ref::<&str>().copied().or_else(|| payload.downcast_ref::<String>().map(String::as_str));
    let why = text.unwrap_or("no message");
    let backtrace = Backtrace::capture();
    if backtrace.status() == BacktraceStatus::Captured {
        tracing::error!(thread, place, why, %backtrace, "a thread panicked: this is a bug");
    } else {
        tracing::error!(thread, place, why, "a thread panicked: this is a bug");
    }
}

/// The subscriber that [`init`] installs, with an output of the caller's choice.
pub fn subscriber<W>(
    level: &str,
    format: LogFormat,
    clock: Arc<dyn Clock>,
    writer: W,
) -> Result<impl Subscriber + Send + Sync + 'static, Fault>
where
    W: for<'a> MakeWriter<'a> + Send + Sync + 'static,
{
    let level = match level {
        "debug" => Level::DEBUG,
        "info" => Level::INFO,
        "warn" => Level::WARN,
        "error" => Level::ERROR,
        other => return Err(Fault::invalid(format!("log level {other:?} is not one of debug, info, warn, error"))),
    };
    let quiet = level.min(Level::WARN);
    let filter = Targets::new().with_default(level).with_targets(QUIET.map(|target| (target, quiet)));
    // Any client can make rustls warn with each connection. The listeners log failed handshakes themselves.
    let filter = filter.with_target("rustls", LevelFilter::OFF);
    let lines = Lines { level, format, clock, repeats: Repeats::default() };
    let layer = tracing_subscriber::fmt::layer().fmt_fields(SpanFields(format)).event_format(lines).with_writer(writer);
    Ok(tracing_subscriber::registry().with(filter).with(layer))
}

/// Writes events.
struct Lines {
    level: Level,
    format: LogFormat,
    clock: Arc<dyn Clock>,
    repeats: Repeats,
}

impl<S, N> FormatEvent<S, N> for Lines
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(&self, ctx: &FmtContext<'_, S, N>, mut writer: Writer<'_>, event: &Event<'_>) -> fmt::Result {
        let mut fields = Fields::default();
        event.record(&mut fields);
        let meta = event.metadata();
        let level = level_of(meta, &fields);
        if level > self.level {
            return Ok(());
        }
        let mut suppressed = 0;
        if level <= Level::WARN && self.level != Level::DEBUG {
            let Some(count) = self.repeats.admit(meta, &fields, self.clock.monotonic_nanos()) else { return Ok(()) };
            suppressed = count;
        }
        let mut line = Line::new(self.format);
        line.text("ts", &rfc3339::utc_millis(self.clock.now_nanos()));
        line.text("level", level_word(level));
        line.text("caller", fields.target.as_deref().unwrap_or(meta.target()));
        line.quoted("msg", &fields.message);
        fields.others.iter().for_each(|(name, value)| line.value(name, value));
        if suppressed > 0 {
            line.value("suppressed", &Scalar::Bare(suppressed.to_string()));
        }
        for span in ctx.event_scope().into_iter().flat_map(|scope| scope.from_root()) {
            if let Some(formatted) = span.extensions().get::<FormattedFields<N>>() {
                line.raw(&formatted.fields);
            }
        }
        writeln!(writer, "{}", line.finish())
    }
}

/// Writes the fields of spans, to be put behind every event inside them.
struct SpanFields(LogFormat);

impl<'w> FormatFields<'w> for SpanFields {
    fn format_fields<R: tracing_subscriber::field::RecordFields>(
        &self,
        mut writer: Writer<'w>,
        recorded: R,
    ) -> fmt::Result {
        let mut fields = Fields::default();
        recorded.record(&mut fields);
        let mut line = Line::new(self.0);
        fields.others.iter().for_each(|(name, value)| line.value(name, value));
        writer.write_str(line.inner())
    }
}

/// The library of gossip reports the usual signs of a restarted peer as errors, such as a ping for its former name.
fn level_of(event: &Metadata<'_>, fields: &Fields) -> Level {
    if !event.target().starts_with("memberlist") {
        *event.level()
    } else if GOSSIP_WARNINGS.iter().any(|part| fields.message.contains(part)) && !has_peer_closed(fields) {
        Level::WARN
    } else {
        Level::DEBUG
    }
}

/// A member that stops closes its connections, also in the middle of an exchange.
fn has_peer_closed(fields: &Fields) -> bool {
    fields.others.iter().any(|(_, Scalar::Text(text) | Scalar::Bare(text))| {
        text == "unexpected end of file" || text.starts_with("Connection reset")
    })
}

fn level_word(level: Level) -> &'static str {
    match level {
        Level::ERROR => "error",
        Level::WARN => "warn",
        Level::INFO => "info",
        Level::DEBUG | Level::TRACE => "debug",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use flamestore_clock::ManualClock;
    use parking_lot::Mutex;
    use std::io;

    #[derive(Clone, Default)]
    struct Sink(Arc<Mutex<Vec<u8>>>);

    impl io::Write for Sink {
        fn write(&mut self, buf: &[u8]) -> io::Result<usize> {
            self.0.lock().extend_from_slice(buf);
            Ok(buf.len())
        }
        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    impl<'a> MakeWriter<'a> for Sink {
        type Writer = Sink;
        fn make_writer(&'a self) -> Sink {
            self.clone()
        }
    }

    fn lines(level: &str, format: LogFormat, log: impl FnOnce()) -> String {
        lines_at(ManualClock::at_nanos(1_795_234_567_890_000_000), level, format, log)
    }

    fn lines_at(clock: Arc<ManualClock>, level: &str, format: LogFormat, log: impl FnOnce()) -> String {
        let sink = Sink::default();
        let subscriber = subscriber(level, format, clock, sink.clone()).unwrap();
        tracing::subscriber::with_default(subscriber, log);
        let bytes = sink.0.lock().clone();
        String::from_utf8(bytes).unwrap()
    }

    fn refuse(tenant: &str, err: &str) {
        tracing::warn!(tenant, err, "request refused");
    }

    #[test]
    fn a_repeated_error_is_logged_once_a_minute_with_its_count_and_hides_no_other() {
        let clock = ManualClock::at_nanos(0);
        let flood = || (0..100).for_each(|n| refuse("team-1", &format!("cannot put 01J{n}/meta.json after {n} ms")));
        let out = lines_at(clock.clone(), "info", LogFormat::Logfmt, || {
            flood();
            refuse("team-1", "the disk is full");
            refuse("team-2", "cannot put 01J0/meta.json after 0 ms");
            clock.advance(Duration::from_secs(59));
            flood();
            clock.advance(Duration::from_secs(1));
            flood();
        });
        let counts: Vec<_> = out.lines().map(|line| line.split_once("suppressed=").map(|(_, count)| count)).collect();
        assert_eq!(counts, [None, None, None, None, None, Some("197")], "{out}");
        assert!(out.contains("the disk is full") && out.contains("team-2"), "{out}");
        assert_eq!(lines("debug", LogFormat::Logfmt, flood).lines().count(), 100);
    }

    #[test]
    fn an_event_can_name_what_counts_as_a_repetition() {
        let out = lines("info", LogFormat::Logfmt, || {
            for (reason, agent) in [("expired", "a"), ("expired", "b"), ("unknown", "c")] {
                tracing::warn!(agent, repeat_key = reason, "request refused");
            }
        });
        let ends: Vec<_> = out.lines().filter_map(|line| line.rsplit(' ').next()).collect();
        assert_eq!(ends, ["agent=a", "agent=c"]);
    }

    #[test]
    fn warnings_about_names_that_differ_only_in_a_number_are_all_logged() {
        let out = lines("info", LogFormat::Logfmt, || {
            for number in 0..6 {
                tracing::warn!("overrides: team-{number}: the retention is short");
            }
        });
        assert_eq!(out.lines().count(), 6, "{out}");
    }

    #[test]
    fn events_that_all_differ_are_limited_too() {
        let out = lines("info", LogFormat::Logfmt, || (0..2000).for_each(|n| refuse(&n.to_string(), "")));
        assert_eq!(out.lines().count(), 1024 + 3);
    }

    #[test]
    fn errors_of_gossip_are_warnings_only_if_an_operator_can_act() {
        let routine = || tracing::error!(target: "memberlist_core::network", "got ping for unexpected node");
        assert_eq!(lines("info", LogFormat::Logfmt, routine), "");
        assert!(lines("debug", LogFormat::Logfmt, routine).contains("level=debug"));
        for (err, is_warning) in [("unexpected end of file", false), ("no installed keys", true)] {
            let ended = || tracing::error!(target: "memberlist_core::network", %err, "stream: failed to receive");
            assert_eq!(lines("info", LogFormat::Logfmt, ended).contains("level=warn"), is_warning, "{err}");
        }
        let foreign = || tracing::error!(target: "memberlist_core::network", "failed to decode message");
        assert!(lines("info", LogFormat::Logfmt, foreign).contains("level=warn"));
    }

    #[test]
    fn logfmt_lines_read_as_operators_grep_them() {
        let out = lines("info", LogFormat::Logfmt, || {
            let _span = tracing::info_span!("push", tenant = "team a").entered();
            tracing::info!(target: "compactor", blocks = 3, "retention: deleting old blocks");
            tracing::error!(err = "no \"space\"\nleft", path = %"/data", ok = false, "flush failed");
            tracing::debug!("not shown");
        });
        assert_eq!(
            out,
            "ts=2026-11-21T04:16:07.890Z level=info caller=compactor msg=\"retention: deleting old blocks\" blocks=3 \
             tenant=\"team a\"\n\
             ts=2026-11-21T04:16:07.890Z level=error caller=flamestore_telemetry::logging::tests msg=\"flush failed\" \
             err=\"no \\\"space\\\"\\nleft\" path=/data ok=false tenant=\"team a\"\n"
        );
    }

    #[test]
    fn json_lines_hold_the_same_keys() {
        let out = lines("debug", LogFormat::Json, || {
            let _span = tracing::info_span!("push", tenant = "a").entered();
            tracing::debug!(target: "t", n = 1, f = 0.5, ok = true, text = "q\"", "hi");
        });
        let parsed: serde_json::Value = serde_json::from_str(&out).unwrap();
        assert_eq!(
            parsed,
            serde_json::json!({"ts": "2026-11-21T04:16:07.890Z", "level": "debug", "caller": "t", "msg": "hi",
                "n": 1, "f": 0.5, "ok": true, "text": "q\"", "tenant": "a"})
        );
    }

    #[test]
    fn libraries_are_only_heard_when_they_warn() {
        let out = lines("debug", LogFormat::Logfmt, || {
            tracing::debug!(target: "h2::client", "frame");
            tracing::warn!(target: "h2::client", "trouble");
        });
        assert!(!out.contains("frame") && out.contains("trouble"), "{out}");
    }

    #[test]
    fn unknown_levels_and_formats_are_refused() {
        let clock = ManualClock::at_nanos(0);
        assert!(subscriber("loud", LogFormat::Json, clock, io::stderr).is_err());
        assert!(LogFormat::parse("xml").is_err());
    }
}

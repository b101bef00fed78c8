//! Takes a recording to a server, to a file or to the browser. What does not arrive is saved.

use flamestore_flamegraph::quantity::is_short_run;
use flamestore_model::{MillisRange, shell};
use flamestore_record::{ProfileKind, Recorded, Sink, Status, Target};

use super::kept::{self, KeptProfiles, OutputFile};
use super::{Record, say, sink};
use crate::cli::Connection;
use crate::client::Client;
use crate::failure::{Exit, Failure};
use crate::run_note::RunNote;
use crate::{debuginfo, links, local, open};

/// The links of a recording begin and end this much beside it.
const MARGIN_MS: i64 = 1000;

pub(super) struct Destination<'a> {
    /// `None` with `--output` or `--open`.
    server: Option<Server>,
    file: Option<OutputFile<'a>>,
    opens: bool,
    /// The profiles that no server has.
    pub(super) kept: KeptProfiles,
    service: String,
    selector: String,
    /// With the profile type.
    query: String,
}

struct Server {
    url: String,
    tenant: Option<String>,
    last_exit: sink::LastExit,
}

impl<'a> Destination<'a> {
    pub(super) fn new(connection: &Connection, args: &'a Record, target: &Target) -> Result<(Self, Sink), Failure> {
        if args.open {
            local::find_program()?;
        }
        let selector = links::selector(&target.service, &target.labels).to_string();
        let kind = target.kinds.first().filter(|kind| **kind != ProfileKind::Cpu);
        let mut destination = Destination {
            server: None,
            file: args.output.as_deref().map(OutputFile::open).transpose()?,
            opens: args.open,
            kept: if args.open { KeptProfiles::with_intervals() } else { KeptProfiles::default() },
            service: target.service.clone(),
            query: links::query(&selector, kind.map(|kind| kind.as_str())),
            selector,
        };
        if args.open || destination.file.is_some() {
            let sink = sink::to_memory(destination.kept.clone());
            return Ok((destination, sink));
        }
        let client = Client::new(connection)?;
        let last_exit = sink::LastExit::default();
        let url = client.url().to_owned();
        let tenant = connection.tenant.clone();
        destination.server = Some(Server { url, tenant, last_exit: last_exit.clone() });
        Ok((destination, sink::to_server(client, last_exit)))
    }

    /// Returns the link to the profiles in the server, if there is one.
    pub(super) fn link(&self, from_ms: i64, until_ms: Option<i64>) -> Option<String> {
        let Server { url, tenant, .. } = self.server.as_ref()?;
        Some(links::to_graph(url, tenant.as_deref(), &self.query, from_ms, until_ms))
    }

    /// With `--open`, it returns only after a failure.
    pub(super) fn finish(mut self, status: &Status, range: MillisRange, note: &RunNote) -> Result<Exit, Failure> {
        let &Status { pushed, dropped, .. } = status;
        if pushed == 0 && dropped == 0 {
            return Err(match self.file.filter(|file| file.path.is_file()) {
                Some(old) => {
                    let message = format!("no samples were recorded, so {} is still the old file", old.path.display());
                    Failure::new(Exit::File, message)
                }
                None => Failure::nothing("no samples were recorded"),
            });
        }
        let around = MillisRange { from_ms: range.from_ms - MARGIN_MS, until_ms: range.until_ms + MARGIN_MS };
        let profiles = self.kept.sums()?;
        if let Some(link) = self.link(around.from_ms, Some(around.until_ms)).filter(|_| pushed > 0) {
            say(&format!("flame graph: {link}"));
        }
        // The first profile is the only one, unless a program has sent another type than was asked for.
        let mut undelivered = &profiles[..];
        if self.opens && self.file.is_none() {
            say("the recording lasts until Ctrl-C; to keep it, export it from the page, or record with --output");
        }
        if let (Some(file), [first, others @ ..]) = (self.file.take(), undelivered) {
            let path = file.path;
            file.write(first, self.selector.clone(), range, note)
                .or_else(|failure| self.save(&profiles, range).and(Err(failure)))?;
            say(&format!("wrote {}", path.display()));
            undelivered = others;
        }
        let shown = self.opens.then(|| self.show(&profiles, shown_range(around)));
        self.save(undelivered, range)?;
        shown.transpose()?;
        if dropped > 0 {
            let last_exit = self.server.and_then(|server| *server.last_exit.lock().ok()?);
            let message = format!("{dropped} of {} profiles were not stored in the server", pushed + dropped);
            return Err(Failure::new(last_exit.unwrap_or(Exit::Unreachable), message));
        }
        Ok(Exit::Done)
    }

    fn save(&self, profiles: &[Recorded], range: MillisRange) -> Result<(), Failure> {
        for profile in profiles {
            let path = kept::save(profile, &self.service, range.from_ms)?;
            say(&format!("saved what was not delivered; to see it: flamectl open {}", shell::path(&path)));
        }
        Ok(())
    }

    fn show(&self, sums: &[Recorded], range: MillisRange) -> Result<(), Failure> {
        let server = open::start_server(None)?;
        let mut push = sink::to_server(server.client()?, sink::LastExit::default());
        for profile in self.kept.take_intervals().as_deref().unwrap_or(sums) {
            push(profile).map_err(|refusal| Failure::new(Exit::ServerFailed, refusal.message))?;
        }
        for profile in sums {
            let decoded = flamestore_pprof::decode(&profile.pprof, 0).map_err(Failure::usage)?;
            debuginfo::upload_local(&server.client()?, &debuginfo::unnamed_binaries(&decoded));
        }
        Err(open::show(&server, &links::to_run(&server.url, &self.query, range), true))
    }
}

/// The page takes a short recording for a run only if its range is much longer than the recording.
fn shown_range(recorded: MillisRange) -> MillisRange {
    let length_ms = recorded.until_ms - recorded.from_ms;
    let wide = MillisRange { from_ms: recorded.from_ms - length_ms, until_ms: recorded.until_ms + length_ms / 2 };
    let wide_seconds = (wide.until_ms - wide.from_ms) as f64 / 1e3;
    if is_short_run(recorded.from_ms, recorded.until_ms, wide_seconds) { wide } else { recorded }
}

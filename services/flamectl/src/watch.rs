//! `flamectl watch`: refreshes the table of the last minutes.

use std::io::{IsTerminal, Write};
use std::thread;
use std::time::Duration;

use clap::{Args, ColorChoice};
use flamestore_model::MillisRange;
use flamestore_model::short_types::UncountedServices;
use flamestore_model::time::MILLISECOND_NANOS;

use crate::answer::Functions;
use crate::client::Client;
use crate::failure::{Exit, Failure};
use crate::merged::{Naming, Selection, Weights};
use crate::output::Output;
use crate::paint::Paint;
use crate::query::{self, table};
use crate::selector::Wanted;
use crate::times;
use crate::{profile_type, selector};

/// Moves the cursor to the top left corner and clears the rest of the screen. This causes less flicker than clearing
/// the screen first.
const HOME: &str = "\x1b[H\x1b[J";

/// Show the functions with the largest values continuously, until Ctrl-C.
///
/// On a terminal, each table replaces the previous one.
#[derive(Debug, Args)]
pub(crate) struct Watch {
    #[arg(help = selector::HELP)]
    selector: Option<String>,

    #[arg(long = "type", value_name = "TYPE", help = profile_type::HELP)]
    profile_type: Option<String>,

    /// Time range of each table.
    #[arg(long, value_name = "DURATION", default_value = "5m", value_parser = times::parse_duration)]
    window: Duration,

    /// Pause between two tables.
    #[arg(long, value_name = "DURATION", default_value = "5s", value_parser = times::parse_duration)]
    interval: Duration,

    /// Rows of the table. 0 shows all functions.
    #[arg(long, value_name = "ROWS", default_value_t = 20)]
    limit: usize,

    /// Exit after this many tables. Default: unlimited.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    count: Option<u64>,

    /// Show the sums of the profiles instead of rates and gauges.
    #[arg(long)]
    sums: bool,
}

impl Watch {
    fn weights(&self) -> Weights {
        if self.sums { Weights::Sums } else { Weights::Time }
    }
}

pub(crate) fn run(client: &Client, args: &Watch, color: ColorChoice) -> Result<Exit, Failure> {
    let wanted = selector::read(args.selector.as_deref(), args.profile_type.as_deref())?;
    let in_place = std::io::stdout().is_terminal();
    let paint = Paint::for_stdout(color);
    let mut shown = 0;
    loop {
        let mut screen: Vec<u8> = Vec::new();
        let mut found = None;
        match look(client, &wanted, args) {
            Ok((answer, left_out)) => {
                table::write(&mut screen, &answer, args.limit, 0.0, paint)?;
                found = Some((answer, left_out));
            }
            // Temporary errors are shown and retried; errors in the query end the command.
            Err(failure) if is_passing(failure.exit) => writeln!(screen, "{}", paint.bad(&failure.to_string()))?,
            Err(failure) => return Err(failure),
        }
        let mut out = Output::open_painted(None)?;
        if in_place {
            write!(out, "{HOME}")?;
        } else if shown > 0 {
            writeln!(out)?;
        }
        out.write_all(&screen)?;
        out.finish()?;
        if let Some((answer, left_out)) = found {
            profile_type::note_left_out(&left_out);
            query::note_sums(args.weights(), answer.quantity.is_some());
            client.note_truncation();
        }
        shown += 1;
        if args.count.is_some_and(|count| shown >= count) {
            return Ok(Exit::Done);
        }
        thread::sleep(args.interval);
    }
}

fn look(client: &Client, wanted: &Wanted, args: &Watch) -> Result<(Functions, Vec<UncountedServices>), Failure> {
    let now_ms = times::now_nanos() / MILLISECOND_NANOS;
    let until_now = MillisRange { from_ms: now_ms, until_ms: now_ms };
    let range = MillisRange { from_ms: until_now.back_by(args.window).from_ms, until_ms: now_ms };
    let (selection, left_out) = Selection::without_warning(client, wanted.clone(), range.back_by(wanted.back))?;
    Ok((query::functions(client, &selection, args.weights(), Naming::Labels)?.with_summary(client)?, left_out))
}

fn is_passing(exit: Exit) -> bool {
    matches!(exit, Exit::Unreachable | Exit::ServerFailed | Exit::Nothing)
}

//! The command line of a server program.

use std::io::{self, Write};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::SystemClock;
use flamestore_config::{Config, LoadContext, Loaded, load};
use flamestore_memory::Limit;
use flamestore_model::Fault;
use flamestore_telemetry::logging::{self, LogFormat};

use crate::role::RoleSpec;
use crate::{attached, metrics, process, system, version};

/// Stack size of threads. In unoptimised builds, the nested futures of a compaction need more than the default 2 MiB.
/// Unused stack uses no memory.
const THREAD_STACK_BYTES: usize = 8 << 20;

/// Time limit for blocking tasks that are still running at the end of the process.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs the roles that `-target` selects. A program with one role needs no `-target`.
pub fn main(roles: &[RoleSpec]) -> ExitCode {
    let mut args: Vec<String> = std::env::args().skip(1).collect();
    if let [only] = args.as_slice()
        && let Some(page) = only.strip_prefix("-reference=")
    {
        return print_reference(page, roles);
    }
    if let [only] = roles {
        args.insert(0, format!("-target={}", only.role.as_str()));
    }
    let config = match load(&args, &LoadContext::of_process(version::line())) {
        Ok(Loaded::Print(text)) => return print(&(text + "\n")),
        Ok(Loaded::Run(config)) => *config,
        Err(fault) => return failed(&fault),
    };
    match serve(config, roles) {
        Ok(()) => ExitCode::SUCCESS,
        Err(fault) => failed(&fault),
    }
}

fn serve(config: Config, roles: &[RoleSpec]) -> Result<(), Fault> {
    if let Some(other) = config.target.roles().find(|role| roles.iter().all(|spec| spec.role != *role)) {
        return Err(Fault::invalid(format!(
            "-target: this program has no {}: `flamestore` has all roles",
            other.as_str()
        )));
    }
    let clock = Arc::new(SystemClock::default());
    let _log = logging::init(&config.server.log_level, LogFormat::parse(&config.server.log_format)?, clock.clone())?;
    flamestore_telemetry::allocator::return_freed_memory(Limit::find(config.memory_limit).bytes);
    system::raise_open_file_limit();
    if config.server.attached {
        attached::end_with_input()?;
    }
    #[cfg(debug_assertions)]
    let _failpoints = fail::FailScenario::setup();
    #[cfg(debug_assertions)]
    crate::halt::arm()?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .thread_stack_size(THREAD_STACK_BYTES)
        .enable_all()
        .thread_name("flamestore")
        .on_thread_start(flamestore_telemetry::allocator::share_arenas(flamestore_tasks::cores()))
        .build()
        .map_err(|e| Fault::internal("the async runtime cannot be started").caused_by(e))?;
    let ended = runtime.block_on(process::run(config, roles, clock));
    // Only an aborted log replay or merge can still be running. The next start repeats it.
    runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);
    ended
}

/// Prints an error with all its causes.
fn failed(fault: &Fault) -> ExitCode {
    let mut text = format!("flamestore: {fault}\n");
    let mut cause = std::error::Error::source(fault);
    while let Some(e) = cause {
        text += &format!("  because: {e}\n");
        cause = e.source();
    }
    logging::write_last(text);
    ExitCode::FAILURE
}

/// Prints a generated reference page, for `cargo xtask references`.
fn print_reference(page: &str, roles: &[RoleSpec]) -> ExitCode {
    let text = match page {
        "config" => flamestore_config::reference_markdown(),
        "config-ignored" => flamestore_config::ignored_markdown(),
        "errors" => flamestore_rpc::errors::reference_markdown(),
        "metrics" => metrics::of_roles(roles).reference_markdown(),
        "senders" => flamestore_model::senders::reference(),
        "types" => format!("{:#}\n", serde_json::json!(flamestore_model::short_types::table_for_ui())),
        "ui-constants" => roles.iter().filter_map(|role| role.ui_constants).map(|generate| generate()).collect(),
        _ => {
            let pages = "config, config-ignored, errors, metrics, senders, types or ui-constants";
            eprintln!("flamestore: unknown reference page {page:?}: use {pages}");
            return ExitCode::FAILURE;
        }
    };
    print(&text)
}

/// A reader that closes the pipe early, as `head` does, is no failure.
fn print(text: &str) -> ExitCode {
    match io::stdout().write_all(text.as_bytes()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            eprintln!("flamestore: the output cannot be written: {error}");
            ExitCode::FAILURE
        }
        _ => ExitCode::SUCCESS,
    }
}

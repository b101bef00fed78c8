//! The parts of a server that depend on the operating system.

/// A program on macOS starts with a limit of 256, which connections, logs and blocks soon reach.
#[cfg(target_os = "macos")]
pub(crate) fn raise_open_file_limit() {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

    /// Some versions of macOS refuse more, even without a hard limit.
    const OPEN_MAX: u64 = 10_240;

    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted = maximum.unwrap_or(OPEN_MAX).min(OPEN_MAX);
    if current.is_some_and(|current| current < wanted)
        && let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), maximum })
    {
        tracing::warn!(%error, "the limit of open files cannot be raised: set it with `ulimit -n`");
    }
}

/// The service manager or the container sets the limit.
#[cfg(not(target_os = "macos"))]
pub(crate) fn raise_open_file_limit() {}

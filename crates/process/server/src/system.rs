//! The limit of open files.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Some versions of macOS refuse more, even without a hard limit.
const MAX_ON_MACOS: u64 = 10_240;
/// With fewer, the connections of 2,000 pods do not stay open.
const MIN_ADVISED: u64 = 8192;

/// Containers and shells start with a soft limit of 1,024 or less, which the connections of some hundred pods reach.
pub(crate) fn raise_open_file_limit() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted =
        if cfg!(target_os = "macos") { Some(maximum.unwrap_or(MAX_ON_MACOS).min(MAX_ON_MACOS)) } else { maximum };
    if current.is_some_and(|current| wanted.is_none_or(|wanted| current < wanted))
        && let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: wanted, maximum })
    {
        tracing::warn!(%error, "the limit of open files cannot be raised: set it with `ulimit -n`");
    }
    if let Some(limit) = open_file_limit().filter(|limit| *limit < MIN_ADVISED) {
        tracing::warn!(
            limit,
            "the limit of open files is low, so few senders can keep their connections: raise the hard limit to {MIN_ADVISED} \
             or more, with LimitNOFILE in systemd or `ulimits` in compose"
        );
    }
}

pub(crate) fn open_file_limit() -> Option<u64> {
    getrlimit(Resource::Nofile).current
}

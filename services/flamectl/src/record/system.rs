//! The parts of `record` that depend on the operating system. Only Linux runs commands: elsewhere, a URL is the only target.

#[cfg(target_os = "linux")]
pub(crate) use linux::*;
#[cfg(not(target_os = "linux"))]
pub(crate) use other::*;

pub(super) const OWN_PROGRAM: &str = "/proc/self/exe";

#[cfg(target_os = "linux")]
mod linux {
    use nix::libc::{SI_KERNEL, siginfo_t};
    use nix::sys::wait::{Id, WaitPidFlag, waitid};

    /// Returns a mask, whose lowest bit is signal 1.
    pub(crate) fn ignored_signals() -> u64 {
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        let mask = status.lines().find_map(|line| u64::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
        mask.unwrap_or(0)
    }

    pub(crate) fn adopt_orphans() {
        let _ = capctl::prctl::set_subreaper(true);
    }

    pub(crate) fn is_from_kernel(signal: &siginfo_t) -> bool {
        signal.si_code == SI_KERNEL
    }

    /// Whether a child has ended for which nobody has waited yet.
    pub(crate) fn has_ended_child() -> bool {
        waitid(Id::All, WaitPidFlag::WEXITED | WaitPidFlag::WNOHANG | WaitPidFlag::WNOWAIT)
            .is_ok_and(|it| it.pid().is_some())
    }
}

#[cfg(not(target_os = "linux"))]
mod other {
    use nix::libc::{SIGHUP, siginfo_t};

    /// Safe code cannot read the mask here. SIGHUP counts as ignored, so that no handler undoes `nohup`.
    pub(crate) fn ignored_signals() -> u64 {
        1 << (SIGHUP - 1)
    }

    pub(crate) fn adopt_orphans() {}

    pub(crate) fn is_from_kernel(_: &siginfo_t) -> bool {
        false
    }

    pub(crate) fn has_ended_child() -> bool {
        false
    }
}

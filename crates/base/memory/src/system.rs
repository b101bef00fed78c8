//! Reads memory limits from the operating system. Only Linux has cgroups.

use std::fs;
use std::path::{Path, PathBuf};

/// Returns the lowest limit of the process's memory cgroup and its ancestors.
pub(crate) fn cgroup(root: &Path) -> Option<u64> {
    let groups = fs::read_to_string(root.join("proc/self/cgroup")).ok()?;
    let mut limits = Vec::new();
    for line in groups.lines() {
        // The format is `hierarchy:controllers:path`. In cgroup v2 the hierarchy is 0 and there are no controllers.
        let mut parts = line.splitn(3, ':');
        let (Some(hierarchy), Some(controllers), Some(path)) = (parts.next(), parts.next(), parts.next()) else {
            continue;
        };
        let mounted = root.join("sys/fs/cgroup");
        if controllers.split(',').any(|c| c == "memory") {
            limits.extend(limits_of(&mounted.join("memory"), path, "memory.limit_in_bytes"));
        } else if hierarchy == "0" && controllers.is_empty() {
            limits.extend(limits_of(&mounted, path, "memory.max"));
            // Above this limit, the kernel throttles the process until it is of no use.
            limits.extend(limits_of(&mounted, path, "memory.high"));
        }
    }
    limits.into_iter().min()
}

/// Returns the limits of a cgroup and its ancestors. In a container, `path` may be a path of the host, of which only
/// the last group is mounted, as the root. Therefore groups that do not exist are skipped.
fn limits_of(mounted: &Path, path: &str, file: &str) -> Vec<u64> {
    let inside: PathBuf = path.split('/').filter(|part| !part.is_empty() && *part != "..").collect();
    // An unlimited group has "max", which is skipped, or in cgroup v1 a number near 2^63, which exceeds any machine's
    // memory.
    let read = |dir: &Path| fs::read_to_string(mounted.join(dir).join(file)).ok()?.trim().parse().ok();
    inside.ancestors().filter_map(read).collect()
}

/// Returns the size of the physical memory.
#[cfg(not(target_os = "macos"))]
pub(crate) fn machine(root: &Path) -> Option<u64> {
    let text = fs::read_to_string(root.join("proc/meminfo")).ok()?;
    let total = text.lines().find_map(|line| line.strip_prefix("MemTotal:"))?;
    total.trim().strip_suffix("kB")?.trim().parse::<u64>().ok()?.checked_mul(1024)
}

/// Runs the program, because the system call needs `unsafe`.
#[cfg(target_os = "macos")]
pub(crate) fn machine(root: &Path) -> Option<u64> {
    let output = std::process::Command::new(root.join("usr/sbin/sysctl")).args(["-n", "hw.memsize"]).output().ok()?;
    str::from_utf8(&output.stdout).ok()?.trim().parse().ok()
}

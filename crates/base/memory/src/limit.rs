//! Finds the memory limit of the process.

use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};

/// The source of a limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LimitSource {
    /// The configuration.
    Flag,
    /// The memory cgroup of a container or a service.
    Cgroup,
    /// The physical memory of the machine.
    Machine,
    /// No limit was found.
    None,
}

impl fmt::Display for LimitSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            LimitSource::Flag => "-memory-limit",
            LimitSource::Cgroup => "cgroup",
            LimitSource::Machine => "machine",
            LimitSource::None => "none",
        })
    }
}

/// The memory limit of the process. Above it, the kernel may kill the process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limit {
    /// `None` if no limit was found.
    pub bytes: Option<u64>,
    pub source: LimitSource,
}

impl Limit {
    /// Returns the lowest of the configured limit, the cgroup limit and the physical memory. If `said_bytes` is 0, no
    /// limit is configured.
    pub fn find(said_bytes: u64) -> Self {
        Self::find_in(Path::new("/"), said_bytes)
    }

    /// Like [`Limit::find`], but reads `proc` and `sys` under `root`.
    pub fn find_in(root: &Path, said_bytes: u64) -> Self {
        let found = [
            (Some(said_bytes).filter(|bytes| *bytes > 0), LimitSource::Flag),
            (cgroup(root), LimitSource::Cgroup),
            (machine(root), LimitSource::Machine),
        ];
        let known = found.into_iter().filter_map(|(bytes, source)| Some((bytes?, source)));
        match known.min_by_key(|(bytes, _)| *bytes) {
            Some((bytes, source)) => Limit { bytes: Some(bytes), source },
            None => Limit { bytes: None, source: LimitSource::None },
        }
    }
}

/// Returns the lowest limit of the process's memory cgroup and its ancestors.
fn cgroup(root: &Path) -> Option<u64> {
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

fn machine(root: &Path) -> Option<u64> {
    let text = fs::read_to_string(root.join("proc/meminfo")).ok()?;
    let total = text.lines().find_map(|line| line.strip_prefix("MemTotal:"))?;
    total.trim().strip_suffix("kB")?.trim().parse::<u64>().ok()?.checked_mul(1024)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn system(files: &[(&str, &str)]) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let path = dir.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        dir
    }

    const MEMINFO: (&str, &str) = ("proc/meminfo", "MemTotal:        1048576 kB\nMemFree: 5 kB\n");

    fn find(files: &[(&str, &str)], said: u64) -> (Option<u64>, LimitSource) {
        let Limit { bytes, source } = Limit::find_in(system(files).path(), said);
        (bytes, source)
    }

    #[test]
    fn the_smallest_group_of_version_2_counts() {
        let files = [
            ("proc/self/cgroup", "0::/kubepods/pod1/box\n"),
            ("sys/fs/cgroup/kubepods/pod1/box/memory.max", "max\n"),
            ("sys/fs/cgroup/kubepods/pod1/memory.max", "268435456\n"),
            ("sys/fs/cgroup/kubepods/memory.max", "536870912\n"),
            MEMINFO,
        ];
        assert_eq!(find(&files, 0), (Some(256 << 20), LimitSource::Cgroup));
        assert_eq!(find(&files, 1 << 20), (Some(1 << 20), LimitSource::Flag));
        assert_eq!(
            find(&files, 1 << 40),
            (Some(256 << 20), LimitSource::Cgroup),
            "the kernel enforces the cgroup limit"
        );
    }

    #[test]
    fn the_lower_of_memory_high_and_memory_max_counts() {
        for (high, max, expected) in [("1000", "2000", 1000), ("2000", "1000", 1000), ("1000", "max", 1000)] {
            let files = [
                ("proc/self/cgroup", "0::/system.slice/flamestore.service\n"),
                ("sys/fs/cgroup/system.slice/flamestore.service/memory.high", high),
                ("sys/fs/cgroup/system.slice/flamestore.service/memory.max", max),
                ("sys/fs/cgroup/system.slice/memory.high", "max\n"),
                MEMINFO,
            ];
            assert_eq!(find(&files, 0), (Some(expected), LimitSource::Cgroup), "{high} {max}");
        }
    }

    #[test]
    fn in_a_container_the_group_is_mounted_as_the_root() {
        let files = [
            ("proc/self/cgroup", "9:name=systemd:/x\n4:cpu,memory:/docker/1234\n0::/\n"),
            ("sys/fs/cgroup/memory/memory.limit_in_bytes", "134217728\n"),
            MEMINFO,
        ];
        assert_eq!(find(&files, 0), (Some(128 << 20), LimitSource::Cgroup));
    }

    #[test]
    fn without_a_group_the_machine_is_the_limit() {
        let unlimited = [
            ("proc/self/cgroup", "4:memory:/\n"),
            ("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n"),
            MEMINFO,
        ];
        assert_eq!(find(&unlimited, 0), (Some(1 << 30), LimitSource::Machine));
        assert_eq!(find(&[], 0), (None, LimitSource::None));
        assert_eq!(find(&[], 5), (Some(5), LimitSource::Flag));
    }
}

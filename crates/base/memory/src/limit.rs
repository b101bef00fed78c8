//! Finds the memory limit of the process.

use std::fmt;
use std::path::Path;

use crate::system::{cgroup, machine};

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

#[cfg(test)]
mod tests {
    use std::fs;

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

//! The paths of a commit.

use std::time::Duration;

use crate::cache::Cached;
use crate::repository::is_segment;

/// The paths of about 150,000 files.
const MAX_BYTES: usize = 8 << 20;
const TOO_LARGE_LIFETIME: Duration = Duration::from_secs(10 * 60);
/// The host may have been slow or busy only for a moment.
const TOO_SLOW_LIFETIME: Duration = Duration::from_secs(60);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PathKind {
    File,
    SymbolicLink,
    Submodule,
}

/// The reason why a listing has ended early.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Excess {
    Size,
    Time,
}

#[derive(Clone, Default)]
pub(crate) struct Tree {
    /// For each kind, one path on each line.
    paths: [String; 3],
    /// With an excess, the tree has no paths, because no match would be certain.
    pub excess: Option<Excess>,
}

impl Tree {
    pub(crate) fn add(&mut self, kind: PathKind, path: &str) {
        if self.paths.iter().map(String::len).sum::<usize>() + path.len() >= MAX_BYTES {
            self.give_up(Excess::Size);
        }
        // A crafted commit can have a folder `..`, which a URL would resolve.
        if self.excess.is_none() && !path.contains('\n') && path.split('/').all(is_segment) {
            self.paths[kind as usize].extend([path, "\n"]);
        }
    }

    pub(crate) fn give_up(&mut self, excess: Excess) {
        self.paths = Default::default();
        self.excess.get_or_insert(excess);
    }

    pub(crate) fn paths(&self, kind: PathKind) -> impl Iterator<Item = &str> {
        self.paths[kind as usize].split_terminator('\n')
    }
}

impl Cached for Tree {
    fn bytes(&self) -> usize {
        self.paths.iter().map(String::capacity).sum()
    }

    fn lifetime(&self) -> Duration {
        match self.excess {
            None => Duration::MAX,
            Some(Excess::Size) => TOO_LARGE_LIFETIME,
            Some(Excess::Time) => TOO_SLOW_LIFETIME,
        }
    }
}

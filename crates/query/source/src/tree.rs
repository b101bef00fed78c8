//! The paths of the files of a commit.

use std::time::Duration;

use crate::cache::Cached;
use crate::repository::is_segment;

/// The paths of about 150,000 files.
const MAX_BYTES: usize = 8 << 20;
/// A listing may have ended only because the host was slow.
const INCOMPLETE_LIFETIME: Duration = Duration::from_secs(10 * 60);

#[derive(Default)]
pub(crate) struct Tree {
    /// One path on each line.
    paths: String,
    /// The listing has reached a limit of size, time or requests. It then has no paths, because no match would be certain.
    pub is_incomplete: bool,
}

impl Tree {
    pub(crate) fn add(&mut self, path: &str) {
        if self.paths.len() + path.len() >= MAX_BYTES {
            self.give_up();
        }
        // A crafted commit can have a folder `..`, which a URL would resolve.
        if !self.is_incomplete && !path.contains('\n') && path.split('/').all(is_segment) {
            self.paths.extend([path, "\n"]);
        }
    }

    pub(crate) fn give_up(&mut self) {
        *self = Tree { paths: String::new(), is_incomplete: true };
    }

    pub(crate) fn paths(&self) -> impl Iterator<Item = &str> {
        self.paths.split_terminator('\n')
    }
}

impl Cached for Tree {
    fn bytes(&self) -> usize {
        self.paths.capacity()
    }

    fn lifetime(&self) -> Duration {
        if self.is_incomplete { INCOMPLETE_LIFETIME } else { Duration::MAX }
    }
}

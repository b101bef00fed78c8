//! Remembers the content of the first row of each series and time, to compare its copies in other objects with it.

use std::collections::BTreeMap;

use flamestore_import::Content;

/// About 30 MiB.
const MAX_PROFILES: usize = 1 << 19;

/// The time of a profile, and a hash of its tenant, type and labels.
pub(super) type ProfileKey = (i64, u64);

#[derive(Default)]
pub(super) struct KeptContents {
    contents: BTreeMap<ProfileKey, Content>,
    /// The latest time of a profile for which there was no room.
    incomplete_until_nanos: Option<i64>,
}

impl KeptContents {
    pub(super) fn get(&self, key: ProfileKey) -> Option<Content> {
        self.contents.get(&key).copied()
    }

    pub(super) fn may_lack(&self, (time_nanos, _): ProfileKey) -> bool {
        Some(time_nanos) <= self.incomplete_until_nanos
    }

    pub(super) fn add(&mut self, key: ProfileKey, content: Content) {
        if self.contents.len() < MAX_PROFILES {
            self.contents.insert(key, content);
        } else {
            self.incomplete_until_nanos = self.incomplete_until_nanos.max(Some(key.0));
        }
    }

    /// Objects are read in the order of their first times, so no later one has these profiles.
    pub(super) fn forget_before(&mut self, time_nanos: i64) {
        self.contents = self.contents.split_off(&(time_nanos, 0));
    }
}

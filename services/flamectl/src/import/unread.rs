//! Says what an import has found in the source and does not read.

use std::collections::BTreeMap;

use flamestore_import::{UnreadFolder, UnreadReason};

use crate::blocks::store::told;
use crate::columns::plain;

const MAX_SHOWN_FOLDERS: usize = 50;

/// A number of things, and the object of the first.
#[derive(Default)]
pub(super) struct Tally {
    count: u64,
    first: String,
}

impl Tally {
    pub(super) fn add(&mut self, key: &str) {
        if self.count == 0 {
            self.first = key.to_owned();
        }
        self.count += 1;
    }
}

#[derive(Default)]
pub(super) struct Unread {
    pub(super) folders: Vec<UnreadFolder>,
    /// Datasets, by their kind.
    pub(super) unknown_kinds: BTreeMap<u32, Tally>,
    pub(super) incomplete: Tally,
    pub(super) marked: Tally,
}

impl Unread {
    /// Those without a warning are what Pyroscope itself no longer reads.
    pub(super) fn messages(&self) -> Vec<String> {
        let mut lines: Vec<String> = self.folders.iter().take(MAX_SHOWN_FOLDERS).map(of_folder).collect();
        if let more @ 1.. = self.folders.len() - lines.len() {
            lines.push(format!("warning: not read: {more} more folders"));
        }
        for (kind, Tally { count, first }) in &self.unknown_kinds {
            lines.push(format!("warning: not read: {count} datasets of the unknown kind {kind}, the first in {first}"));
        }
        if let Tally { count: count @ 1.., first } = &self.incomplete {
            lines.push(format!("warning: not read: {count} objects that are incomplete or gone, such as {first}"));
        }
        if let Tally { count: count @ 1.., first } = &self.marked {
            lines.push(format!("not read: {count} blocks that are marked for deletion, such as {first}"));
        }
        lines.iter().map(|line| plain(line)).collect()
    }
}

fn of_folder(UnreadFolder { key, reason }: &UnreadFolder) -> String {
    let why = match reason {
        UnreadReason::DeletedTenant(_) => return format!("not read: {key}: the tenant is marked for deletion"),
        UnreadReason::Head => "it has profiles that are in no block yet: stop Pyroscope, and import again".to_owned(),
        UnreadReason::UnknownPlace(block) => {
            format!(
                "{block} looks like a block, but is in an unknown place: if it is in another bucket, import that too"
            )
        }
        UnreadReason::TooLarge => "it is unknown, and has too many folders to search it for blocks".to_owned(),
        UnreadReason::Unlisted(fault) => told(fault),
    };
    format!("warning: not read: {key}: {why}")
}

//! Counts the profiles of an import by their outcome, and decides whether the import has succeeded.

use std::fmt;

use crate::columns::plain;
use crate::failure::{Exit, Failure};

/// A profile has one sample type.
#[derive(Default)]
pub(super) struct Counts {
    pub(super) imported: u64,
    /// Includes the copies in the bucket.
    pub(super) present: u64,
    /// Those of `present` whose content is not that of the kept profile.
    pub(super) differing: u64,
    pub(super) first_differing: String,
    /// Those of `present` for whose comparison there was no memory.
    pub(super) uncompared: u64,
    /// The server has dropped them because it knew their ids, but does not show them.
    pub(super) deleted: u64,
    pub(super) expired: u64,
    pub(super) stripped: u64,
    pub(super) refused: u64,
    pub(super) first_refusal: String,
}

impl Counts {
    pub(super) fn warning(&self) -> Option<String> {
        let Counts { differing, first_differing, .. } = self;
        (*differing > 0).then(|| {
            format!(
                "{differing} skipped profiles have the labels and the time of a kept one, but another content; the first is {}",
                plain(first_differing)
            )
        })
    }

    /// An import succeeds if the server has some of its profiles, and has turned none away.
    pub(super) fn verdict(&self) -> Result<(), Failure> {
        let refused = |message: String| Err(Failure::new(Exit::Refused, message));
        match self {
            Counts { deleted: deleted @ 1.., .. } => refused(format!(
                "{deleted} profiles were not stored: they were deleted after an earlier import, and the server takes them for \
                 retries for 30 minutes after that import: import again later"
            )),
            Counts { refused: count @ 1.., .. } => refused(format!("the server refused {count} profiles")),
            Counts { imported: 0, present: 0, expired: 1.., .. } => {
                Err(Failure::nothing("nothing was stored: the profiles are older than the retention"))
            }
            Counts { imported: 0, present: 0, .. } => {
                Err(Failure::nothing("nothing was stored: no profiles with stacks match the selection"))
            }
            _ => Ok(()),
        }
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "imported {} profiles; {} were copies or already stored", self.imported, self.present)?;
        for (count, what) in [
            (self.differing, "of these differ from the kept profile"),
            (self.uncompared, "of these were not compared with the kept profile"),
            (self.deleted, "came with another import in the last 30 minutes and were deleted"),
            (self.expired, "are older than the retention"),
            (self.stripped, "have no stacks"),
        ] {
            if count > 0 {
                write!(f, "; {count} {what}")?;
            }
        }
        if self.refused > 0 {
            write!(f, "; the server refused {}, at first {}", self.refused, plain(&self.first_refusal))?;
        }
        Ok(())
    }
}

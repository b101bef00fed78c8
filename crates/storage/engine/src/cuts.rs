//! The LSNs at which a replay has split epochs, saved in the data folder.
//!
//! If the log does not fit into memory, a replay writes blocks while it reads. Such a block has only a part of an
//! epoch, so its epoch number does not tell which records it has. Therefore this file records the LSN range of the part
//! before the block is written. The rest of the epoch is flushed last, under the number of the epoch itself. If that
//! block exists, the whole epoch is in blocks.
//!
//! A later replay may have more or less memory, and then splits the remaining records differently.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;

use flamestore_model::Fault;

use crate::small_file;

const FILE: &str = "replay-parts";

/// The part number of a whole epoch, or of the rest of a split one.
pub(crate) const REST: u32 = 0;

/// Returns the name of the ingester in the origin of a part's blocks.
pub(crate) fn origin_name(ingester: &str, part: u32) -> String {
    match part {
        REST => ingester.to_owned(),
        part => format!("{ingester}.{part}"),
    }
}

/// The first and the last LSN of each part, by epoch.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Cuts(BTreeMap<u64, Vec<(u64, u64)>>);

impl Cuts {
    /// Reads the file. The result is empty if the file does not exist.
    pub(crate) fn load(dir: &Path) -> Result<Self, Fault> {
        let path = dir.join(FILE);
        match std::fs::read_to_string(&path) {
            // Ignoring a damaged file could duplicate profiles.
            Ok(text) => Self::parse(&text).ok_or_else(|| {
                Fault::corrupt(format!("{} cannot be read: restore it, or delete it with the log", path.display()))
            }),
            Err(e) if e.kind() == ErrorKind::NotFound => Ok(Self::default()),
            Err(e) => Err(small_file::failed(&path, e)),
        }
    }

    pub(crate) fn save(&self, dir: &Path) -> Result<(), Fault> {
        small_file::replace(dir, FILE, self.to_text().as_bytes())
    }

    /// Adds a part of an epoch and returns its number.
    pub(crate) fn cut(&mut self, epoch: u64, first_lsn: u64, last_lsn: u64) -> u32 {
        let parts = self.0.entry(epoch).or_default();
        parts.push((first_lsn, last_lsn));
        parts.len() as u32
    }

    /// The parts of an epoch that may have the record with this LSN.
    pub(crate) fn parts_with(&self, epoch: u64, lsn: u64) -> impl Iterator<Item = u32> {
        let parts = self.0.get(&epoch).map(Vec::as_slice).unwrap_or_default();
        (1..).zip(parts).filter(move |(_, (first, last))| (*first..=*last).contains(&lsn)).map(|(part, _)| part)
    }

    /// Removes epochs below this one, which are completely in blocks.
    pub(crate) fn forget_below(&mut self, epoch: u64) {
        self.0 = self.0.split_off(&epoch);
    }

    /// Writes a line for each epoch: its number, and the first and last LSN of each part.
    pub(crate) fn to_text(&self) -> String {
        let line = |(epoch, parts): (&u64, &Vec<(u64, u64)>)| {
            let parts: String = parts.iter().map(|(first, last)| format!(" {first}-{last}")).collect();
            format!("{epoch}{parts}\n")
        };
        self.0.iter().map(line).collect()
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let part = |word: &str| {
            let (first, last) = word.split_once('-')?;
            Some((first.parse().ok()?, last.parse().ok()?))
        };
        let line = |line: &str| {
            let mut words = line.split(' ');
            Some((words.next()?.parse().ok()?, words.map(part).collect::<Option<Vec<_>>>()?))
        };
        text.lines().map(line).collect::<Option<_>>().map(Cuts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_are_restored_after_a_restart() {
        let dir = tempfile::tempdir().unwrap();
        let mut cuts = Cuts::load(dir.path()).unwrap();
        let parts = |cuts: &Cuts, epoch, lsn| cuts.parts_with(epoch, lsn).collect::<Vec<_>>();
        assert!(parts(&cuts, 7, 1).is_empty());
        // The second start has less memory than the first and splits the unflushed records again.
        assert_eq!((cuts.cut(7, 1, 10), cuts.cut(7, 4, 8), cuts.cut(8, 9, 20)), (1, 2, 1));
        cuts.save(dir.path()).unwrap();
        let mut cuts = Cuts::load(dir.path()).unwrap();
        assert_eq!(
            [1, 4, 8, 10, 11].map(|lsn| parts(&cuts, 7, lsn)),
            [vec![1], vec![1, 2], vec![1, 2], vec![1], vec![]]
        );
        cuts.forget_below(8);
        assert_eq!((parts(&cuts, 7, 1), parts(&cuts, 8, 9)), (vec![], vec![1]));
        std::fs::write(dir.path().join(FILE), "7 x\n").unwrap();
        assert!(Cuts::load(dir.path()).unwrap_err().message.contains(FILE));
    }
}

//! The statement of what an answer lacks. It travels from the readers to every response.

use std::collections::BTreeSet;
use std::fmt;

const NEWEST: &str = "the newest profiles";

/// A reason why an answer is not exact.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Missing {
    Bucket,
    /// A block is damaged or gone.
    Block,
    /// A block of the time was given up.
    LostBlock,
    /// An ingester was given up, and its disk may have had profiles of the time.
    LostDisk,
    /// Blocks of the time were deleted before their retention, for a full disk or a size limit.
    DeletedForSpace,
    /// Some samples have lost a label by which the query selects or groups.
    DroppedLabel,
    /// The lookup of names for native code has failed.
    Names,
    /// Only summaries remain of a time, and they cannot answer the query.
    ExpiredProfiles,
    /// The summaries of a time without profiles lack some of its data.
    History,
    /// The totals are exact, but the stacks did not fit into the memory of a query.
    Stacks,
    /// Two ingesters have stored retried profiles, and no merge has removed the second copies yet.
    Deduplication,
    /// The answering ingester has stored profiles while this other one could not be asked whether it has them. A querier
    /// replaces it by [`Missing::Deduplication`] if it reads both, and otherwise removes it.
    Unasked(String),
    /// A process did not respond.
    Process(String),
}

impl Missing {
    const FIXED: [Missing; 11] = [
        Missing::Bucket,
        Missing::Block,
        Missing::LostBlock,
        Missing::LostDisk,
        Missing::DeletedForSpace,
        Missing::DroppedLabel,
        Missing::Names,
        Missing::ExpiredProfiles,
        Missing::History,
        Missing::Stacks,
        Missing::Deduplication,
    ];

    pub fn ingester(id: &str) -> Self {
        Missing::Process(format!("ingester {id}"))
    }

    /// The profiles that an ingester has received since the last upload of its log.
    pub fn newest_of_ingester(id: &str) -> Self {
        Missing::Process(format!("{NEWEST} of ingester {id}"))
    }

    /// The word for programs.
    pub fn kind(&self) -> &'static str {
        match self {
            Missing::Bucket => "bucket",
            Missing::Block => "block",
            Missing::LostBlock | Missing::LostDisk | Missing::DeletedForSpace => "lost",
            Missing::DroppedLabel => "dropped-label",
            Missing::Names => "names",
            Missing::ExpiredProfiles => "expired-profiles",
            Missing::History => "history",
            Missing::Stacks => "stacks",
            Missing::Deduplication | Missing::Unasked(_) => "deduplication",
            Missing::Process(_) => "process",
        }
    }

    /// The text for people. It also encodes the reason between processes, so it must not change.
    pub fn name(&self) -> &str {
        match self {
            Missing::Bucket => "bucket",
            Missing::Block => "a block",
            Missing::LostBlock => "a lost block",
            Missing::LostDisk => "the last profiles of a lost ingester",
            Missing::DeletedForSpace => "profiles that were deleted for space",
            Missing::DroppedLabel => "a label that was dropped at a limit",
            Missing::Names => "names of native code",
            Missing::ExpiredProfiles => "expired profiles (only their summaries remain)",
            Missing::History => "expired profiles that no summary has",
            Missing::Stacks => "stacks over querier.max_query_bytes",
            Missing::Deduplication | Missing::Unasked(_) => "which retried profiles count twice",
            Missing::Process(name) => name,
        }
    }

    /// Whether a part of the system fails, so that a later query may get more.
    pub fn is_failure(&self) -> bool {
        !self.is_loss() && !matches!(self, Missing::ExpiredProfiles | Missing::History | Missing::Stacks)
    }

    fn is_loss(&self) -> bool {
        matches!(self, Missing::LostBlock | Missing::LostDisk | Missing::DeletedForSpace | Missing::DroppedLabel)
    }

    /// Whether all profiles of a query may be in the missing part, and not only the last ones before a crash.
    pub fn may_be_everything(&self) -> bool {
        match self {
            Missing::Process(name) => !name.starts_with(NEWEST),
            Missing::Bucket
            | Missing::Block
            | Missing::LostBlock
            | Missing::DeletedForSpace
            | Missing::DroppedLabel => true,
            _ => false,
        }
    }
}

/// The label that marks a series as partial, for clients that see no headers.
pub const INCOMPLETE_LABEL: &str = "flamestore_incomplete";

/// All that an answer lacks. The default is a complete answer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Completeness(BTreeSet<Missing>);

impl Completeness {
    /// Reads the [names](Missing::name) of a message.
    pub fn parse<'a>(names: impl IntoIterator<Item = &'a str>) -> Self {
        let parse = |name: &str| {
            let fixed = Missing::FIXED.into_iter().find(|missing| missing.name() == name);
            fixed.unwrap_or_else(|| Missing::Process(name.to_owned()))
        };
        names.into_iter().map(parse).collect()
    }

    pub fn is_complete(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether totals may be wrong.
    pub fn lacks_data(&self) -> bool {
        self.iter().any(|missing| *missing != Missing::Stacks)
    }

    pub fn lacks(&self, missing: &Missing) -> bool {
        self.0.contains(missing)
    }

    /// For work that must go on after a loss, because waiting would not bring the profiles back.
    #[must_use]
    pub fn without_losses(&self) -> Self {
        self.iter().filter(|missing| !missing.is_loss()).cloned().collect()
    }

    /// Removes all [`Missing::Unasked`], and returns their ingesters.
    pub fn take_unasked(&mut self) -> Vec<String> {
        let mut ingesters = Vec::new();
        self.0.retain(|missing| {
            let Missing::Unasked(ingester) = missing else { return true };
            ingesters.push(ingester.clone());
            false
        });
        ingesters
    }

    pub fn add(&mut self, missing: Missing) {
        self.0.insert(missing);
    }

    pub fn add_if(&mut self, is_missing: bool, missing: Missing) {
        self.0.extend(is_missing.then_some(missing));
    }

    pub fn merge(&mut self, other: &Completeness) {
        self.0.extend(other.iter().cloned());
    }

    /// Processes come last.
    pub fn iter(&self) -> impl Iterator<Item = &Missing> {
        self.0.iter()
    }
}

impl From<Missing> for Completeness {
    fn from(missing: Missing) -> Self {
        Completeness(BTreeSet::from([missing]))
    }
}

impl FromIterator<Missing> for Completeness {
    fn from_iter<I: IntoIterator<Item = Missing>>(all: I) -> Self {
        Completeness(all.into_iter().collect())
    }
}

impl fmt::Display for Completeness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.iter().map(Missing::name)).join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_reason_is_read_back_from_its_name() {
        let all: Completeness = Missing::FIXED.into_iter().chain([Missing::ingester("a")]).collect();
        assert_eq!(Completeness::parse(all.iter().map(Missing::name)), all);
        assert!(Completeness::parse([]).is_complete());
    }
}

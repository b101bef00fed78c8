//! The profiles that clients have sent, and the promises about each answer.

use std::collections::BTreeMap;
use std::time::Duration;

pub(crate) const TENANTS: usize = 2;

#[derive(Debug, Clone, Default)]
pub(crate) struct Profile {
    /// The name of its only frame.
    pub(crate) number: usize,
    pub(crate) tenant: usize,
    pub(crate) service: u64,
    pub(crate) time_nanos: i64,
    pub(crate) is_folded: bool,
    pub(crate) is_expired: bool,
    /// It has the size of a real profile.
    pub(crate) is_large: bool,
    /// The number of separate profiles with this content: those that were sent, and the times of the acknowledged ones.
    pub(crate) sent: i64,
    pub(crate) acknowledged: Vec<Duration>,
    /// A client is still sending it.
    pub(crate) is_in_flight: bool,
    /// The time at which a client last stopped sending it.
    pub(crate) sent_until: Duration,
    /// The time at which its deletion was confirmed.
    pub(crate) deleted: Option<Duration>,
    /// It was deleted during a fault, so that a querier may not have read the deletion.
    pub(crate) has_unknown_deletion: bool,
    /// A deletion or a restore may apply to it.
    pub(crate) may_be_gone: bool,
    /// The mode of the log copy allows its loss, which answers must report.
    pub(crate) may_be_lost: bool,
    /// The number of its retries during a fault. Each may count until the cluster has healed.
    pub(crate) risky_retries: i64,
}

#[derive(Default)]
pub(crate) struct Model {
    pub(crate) profiles: Vec<Profile>,
    /// Until the current fault has healed, profiles that were acknowledged after this time may be only on a disk that
    /// the cluster has given up.
    pub(crate) stranded_after: Option<Duration>,
    /// The same for a disk whose ingester may be retired. Answers without its profiles must report a loss.
    pub(crate) retired_after: Option<Duration>,
    /// A disk with acknowledged profiles is gone, so answers report a loss for the rest of the run.
    pub(crate) has_lost_disk: bool,
    /// Ingesters may be unable to tell each other about their profiles.
    pub(crate) is_split: bool,
    /// The network of a process loses messages, so a distributor may itself retry a profile that is stored.
    pub(crate) loses_messages: bool,
    /// The mode is `sync`, and only one process has a fault. Queries of the other ones must then get complete answers.
    pub(crate) must_be_complete: bool,
    /// A front has a wrong clock and withdraws, so another fault is a second one.
    pub(crate) has_withdrawn_front: bool,
    /// A process is slow, or loses only some of its calls. A query may then exceed the patience of its client.
    pub(crate) may_time_out: bool,
    /// By tenant, whether it has a setting, a recording rule and debug information. `None` if that is not checked.
    pub(crate) has_documents: [Option<bool>; TENANTS],
    /// The mode of the log copy has allowed a loss, which some process must count.
    pub(crate) has_loss: bool,
    /// Broken promises that were found outside of queries.
    pub(crate) violations: Vec<String>,
}

/// A query with status 200.
pub(crate) struct Answer {
    pub(crate) tenant: usize,
    pub(crate) until_nanos: i64,
    pub(crate) started: Duration,
    /// The values of the model at the start.
    pub(crate) stranded_after: Option<Duration>,
    pub(crate) retired_after: Option<Duration>,
    pub(crate) is_partial: bool,
    pub(crate) reports_loss: bool,
    pub(crate) lacks_bucket: bool,
    pub(crate) counts: BTreeMap<usize, i64>,
}

impl Model {
    pub(crate) fn check(&self, answer: &Answer) -> Result<(), String> {
        if let Some((number, _)) = answer.counts.range(self.profiles.len()..).next() {
            return Err(format!("P7: profile {number} was pushed to another installation"));
        }
        for profile in &self.profiles {
            let count = answer.counts.get(&profile.number).copied().unwrap_or(0);
            if let Some(promise) = self.broken_promise(profile, count, answer) {
                return Err(format!("{promise}: it counts {count} times: {profile:?}"));
            }
        }
        Ok(())
    }

    /// Describes a profile that counts more often than it was sent.
    pub(crate) fn duplicate(&self, answer: &Answer) -> Option<String> {
        let found = answer.counts.iter().find(|(number, count)| **count > self.profiles[**number].sent);
        found.map(|(number, count)| format!("profile {number} counts {count} times"))
    }

    fn broken_promise(&self, profile: &Profile, count: i64, answer: &Answer) -> Option<&'static str> {
        let retired = [self.retired_after, answer.retired_after].into_iter().filter(|_| answer.reports_loss);
        let due_before =
            retired.chain([self.stranded_after, answer.stranded_after]).flatten().fold(answer.started, Duration::min);
        let is_due = |time: &&Duration| **time < due_before;
        let due = profile.acknowledged.iter().filter(is_due).count() as i64;
        if profile.tenant != answer.tenant {
            (count > 0).then_some("P7: a tenant sees the profile of another")
        } else if profile.is_expired || profile.time_nanos > answer.until_nanos {
            (count > 0).then_some("P3: a profile outside of the retention or the range is shown")
        } else if profile.deleted.is_some_and(|deleted| deleted < answer.started) {
            let may_be_shown = answer.lacks_bucket && profile.has_unknown_deletion;
            (count > 0 && !may_be_shown).then_some("P2: a deleted profile has returned")
        } else if count > profile.sent + profile.risky_retries {
            Some("P2: a profile counts twice")
        } else {
            // A client that retries has no acknowledgement. A stand-in leaves the profile to the ingester that has the retry.
            let is_retried =
                profile.risky_retries > 0 && (profile.is_in_flight || profile.sent_until >= answer.started);
            let is_marked = answer.is_partial || (answer.reports_loss && profile.may_be_lost);
            let is_missing = count < due && !is_marked && !profile.may_be_gone && !is_retried;
            is_missing.then_some("P1, P6, P9: a complete answer lacks an acknowledged profile")
        }
    }

    pub(crate) fn begin_losing_messages(&mut self) {
        self.loses_messages = true;
        for profile in self.profiles.iter_mut().filter(|profile| profile.is_in_flight && !profile.is_folded) {
            profile.risky_retries += 1;
        }
    }

    /// Allows the loss of the profiles that were acknowledged after a time.
    pub(crate) fn allow_loss(&mut self, after: Duration) {
        self.has_lost_disk = true;
        for profile in &mut self.profiles {
            profile.may_be_lost |= profile.is_in_flight || profile.acknowledged.iter().any(|time| *time >= after);
        }
    }
}

//! The member table of one process. It keeps the newest record of each member, in whatever order records arrive.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use flamestore_config::Role;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::member::Member;

/// Maximum number of members. Records of further members are rejected.
const MAX_MEMBERS: usize = 10_000;
/// Number of heartbeat timeouts after which a member without local profiles is removed.
const SILENT_TIMEOUTS: i64 = 10;

/// The gossip record of a member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Entry {
    #[serde(flatten)]
    pub(crate) member: Member,
    /// The member's gossip address, to join it again after a network partition. Empty if unknown.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) gossip_address: String,
    /// Time at which the member left or was removed. The record stays for some time as a tombstone, because older
    /// records of the member would add it again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) gone_ms: Option<i64>,
}

/// The effect of a record on the table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Merged {
    Old,
    Heartbeat,
    Change,
}

impl Entry {
    /// Orders the records of a member. A removal is newer than a record with the same heartbeat.
    fn version(&self) -> (i64, bool) {
        (self.member.heartbeat_ms, self.is_gone())
    }

    pub(crate) fn is_gone(&self) -> bool {
        self.gone_ms.is_some()
    }
}

#[derive(Debug, Default)]
pub(crate) struct Table {
    entries: Mutex<BTreeMap<String, Entry>>,
    /// Id and start time of this process, after its first heartbeat.
    own: Mutex<Option<(String, i64)>>,
    changes: watch::Sender<u64>,
}

impl Table {
    /// Merges a record, if it is newer than the present one.
    pub(crate) fn merge(&self, entry: Entry) -> Merged {
        let member = &entry.member;
        if self.own.lock().as_ref().is_some_and(|(id, started)| *id == member.id && *started < member.started_ms) {
            tracing::error!(
                member = member.id,
                other = member.grpc_address,
                "two processes have the same id: give each its own name and data folder"
            );
        }
        self.merge_into(&mut self.entries.lock(), entry)
    }

    fn merge_into(&self, entries: &mut BTreeMap<String, Entry>, entry: Entry) -> Merged {
        let before = entries.get(&entry.member.id);
        if before.is_some_and(|before| before.version() >= entry.version()) {
            return Merged::Old;
        }
        if before.is_none() && entries.len() >= MAX_MEMBERS {
            tracing::warn!(member = entry.member.id, max = MAX_MEMBERS, "rejected a member: the member table is full");
            return Merged::Old;
        }
        let same = match before {
            Some(before) => before.is_gone() == entry.is_gone() && before.member.equals_except_heartbeat(&entry.member),
            None => entry.is_gone(),
        };
        entries.insert(entry.member.id.clone(), entry);
        if same {
            return Merged::Heartbeat;
        }
        self.changes.send_modify(|n| *n += 1);
        Merged::Change
    }

    /// Stores the record of this process with a new heartbeat, and returns it.
    pub(crate) fn record_heartbeat(&self, mut me: Member, gossip_address: String, now_ms: i64) -> Entry {
        *self.own.lock() = Some((me.id.clone(), me.started_ms));
        let mut entries = self.entries.lock();
        // If the clock was set back, the other members know a later heartbeat. The new one must be later still.
        let last = entries.get(&me.id).map_or(i64::MIN, |e| e.member.heartbeat_ms);
        me.heartbeat_ms = now_ms.max(last.saturating_add(1));
        let entry = Entry { member: me, gossip_address, gone_ms: None };
        self.merge_into(&mut entries, entry.clone());
        entry
    }

    /// Adds a member with a record that is older than any other one. Returns the record to broadcast if it is new.
    pub(crate) fn recall(&self, silent: Member) -> Option<Entry> {
        let entry =
            Entry { member: Member { heartbeat_ms: 0, ..silent }, gossip_address: String::new(), gone_ms: None };
        (self.merge_into(&mut self.entries.lock(), entry.clone()) != Merged::Old).then_some(entry)
    }

    /// Marks a member as removed, and returns the record to broadcast.
    pub(crate) fn forget(&self, id: &str, now_ms: i64) -> Option<Entry> {
        let mut entries = self.entries.lock();
        let known = entries.get(id).filter(|e| !e.is_gone())?;
        let entry = Entry { gone_ms: Some(now_ms), ..known.clone() };
        self.merge_into(&mut entries, entry.clone());
        Some(entry)
    }

    /// Deletes old tombstones, and removes members that have sent no heartbeat for a long time. Ingesters are never
    /// removed, because they may have profiles on their disks. Nothing is removed if most members are silent, because
    /// this process is then probably partitioned.
    pub(crate) fn clean(&self, now_ms: i64, heartbeat_timeout: Duration, gone_timeout: Duration) {
        let millis = |duration: Duration| i64::try_from(duration.as_millis()).unwrap_or(i64::MAX);
        let (timeout, gone_timeout) = (millis(heartbeat_timeout), millis(gone_timeout));
        let long = timeout.saturating_mul(SILENT_TIMEOUTS);
        let mut entries = self.entries.lock();
        entries.retain(|_, entry| entry.gone_ms.is_none_or(|gone| now_ms.saturating_sub(gone) < gone_timeout));
        let silent = |entry: &Entry, ms| now_ms.saturating_sub(entry.member.heartbeat_ms) >= ms;
        let members = entries.values().filter(|e| !e.is_gone());
        let (all, heard) = members.fold((0, 0), |(all, heard), e| (all + 1, heard + usize::from(!silent(e, timeout))));
        if 2 * heard <= all {
            return;
        }
        let mut forgotten = 0;
        for entry in entries.values_mut() {
            if !entry.is_gone() && !entry.member.has(Role::Ingester) && silent(entry, long) {
                tracing::info!(member = entry.member.id, "removed a member that sent no heartbeats");
                entry.gone_ms = Some(now_ms);
                forgotten += 1;
            }
        }
        if forgotten > 0 {
            self.changes.send_modify(|n| *n += 1);
        }
    }

    pub(crate) fn members(&self) -> Vec<Member> {
        self.entries.lock().values().filter(|e| !e.is_gone()).map(|e| e.member.clone()).collect()
    }

    pub(crate) fn len(&self) -> usize {
        self.entries.lock().len()
    }

    /// All records, including tombstones.
    pub(crate) fn entries(&self) -> Vec<Entry> {
        self.entries.lock().values().cloned().collect()
    }

    /// The gossip addresses of the members.
    pub(crate) fn gossip_addresses(&self) -> Vec<SocketAddr> {
        self.entries.lock().values().filter(|e| !e.is_gone()).filter_map(|e| e.gossip_address.parse().ok()).collect()
    }

    pub(crate) fn changed(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::ingester;

    const TIMEOUT: Duration = Duration::from_secs(60);
    const MINUTE: i64 = 60_000;

    fn ids(table: &Table) -> Vec<String> {
        table.members().into_iter().map(|m| m.id).collect()
    }

    fn querier(id: &str) -> Member {
        Member { roles: vec![Role::Querier], ..ingester(id) }
    }

    #[test]
    fn the_newest_record_wins_in_any_order() {
        let (one, two) = (Table::default(), Table::default());
        let mut records = vec![one.record_heartbeat(ingester("a"), String::new(), 100)];
        records.push(one.record_heartbeat(ingester("a"), String::new(), 90));
        records.extend(one.forget("a", 95));
        assert!(records[0].member.heartbeat_ms < records[1].member.heartbeat_ms);
        records.reverse();
        let merged: Vec<_> = records.into_iter().map(|r| two.merge(r)).collect();
        assert_eq!(merged, [Merged::Heartbeat, Merged::Old, Merged::Old]);
        assert!(ids(&two).is_empty());
        // The member is still running.
        assert_eq!(two.merge(one.record_heartbeat(ingester("a"), String::new(), 120)), Merged::Change);
        assert_eq!(two.merge(one.record_heartbeat(ingester("a"), String::new(), 130)), Merged::Heartbeat);
        assert_eq!(ids(&two), ["a"]);
    }

    #[test]
    fn silent_members_are_removed_except_ingesters() {
        let table = Table::default();
        for member in [querier("q-0"), ingester("i-0")] {
            table.record_heartbeat(member, String::new(), 0);
        }
        let now = 20 * MINUTE;
        table.clean(now, TIMEOUT, 5 * TIMEOUT);
        assert_eq!(ids(&table), ["i-0", "q-0"]);
        for id in ["q-1", "q-2", "q-3"] {
            table.record_heartbeat(querier(id), String::new(), now);
        }
        table.clean(now, TIMEOUT, 5 * TIMEOUT);
        assert_eq!(ids(&table), ["i-0", "q-1", "q-2", "q-3"]);
        assert_eq!(table.len(), 5);
        table.clean(now + 5 * MINUTE, TIMEOUT, 5 * TIMEOUT);
        assert_eq!(table.len(), 4);
    }
}

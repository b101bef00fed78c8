//! The member table of one process. It keeps the newest record of each member, in whatever order records arrive.
//!
//! The age of a record is measured by monotonic clocks only: each process adds the time for which it has had the record.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::ops::RangeBounds;
use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_config::Role;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::member::{Member, is_minority};

/// Maximum number of members. Records of further members are rejected.
const MAX_MEMBERS: usize = 10_000;
/// Number of heartbeat timeouts after which a member without local profiles is removed.
const SILENT_TIMEOUTS: u32 = 10;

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
    /// Time since the heartbeat or the removal. `None` for a member that was never heard.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    age_ms: Option<u64>,
    /// The member's clock at the heartbeat, if `heartbeat_ms` is later because the clock was set back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    clock_ms: Option<i64>,
    /// The bucket of the running members that the sender knows. It tells the cluster of a member that has no bucket or starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cluster_bucket: Option<String>,
}

/// A record in the table.
#[derive(Debug)]
struct Known {
    /// Has its age at `since_nanos`.
    entry: Entry,
    since_nanos: u64,
    clock_skew_ms: i64,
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

    fn bucket(&self) -> Option<&str> {
        self.member.running_bucket().or(self.cluster_bucket.as_deref())
    }
}

#[derive(Debug)]
pub(crate) struct Table {
    clock: Arc<dyn Clock>,
    entries: Mutex<BTreeMap<String, Known>>,
    /// Id and start time of this process, after its first heartbeat.
    own: Mutex<Option<(String, i64)>>,
    changes: watch::Sender<u64>,
    /// The bucket of the last member that was ignored.
    foreign_bucket: Mutex<Option<String>>,
}

impl Table {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Self {
        Table {
            clock,
            entries: Mutex::default(),
            own: Mutex::default(),
            changes: watch::Sender::default(),
            foreign_bucket: Mutex::default(),
        }
    }

    /// Merges a record, if it is newer than the present one.
    pub(crate) fn merge(&self, entry: Entry) -> Merged {
        let mut entries = self.entries.lock();
        if self.is_foreign(&entries, &entry) {
            return Merged::Old;
        }
        let member = &entry.member;
        // A start in the future is that of an earlier process with a wrong clock.
        let is_later = |started: i64| started < member.started_ms && member.started_ms <= self.clock.now_millis();
        if self.own.lock().as_ref().is_some_and(|(id, started)| *id == member.id && is_later(*started)) {
            tracing::error!(
                member = member.id,
                other = member.grpc_address,
                "two processes have the same id: give each its own name and data folder"
            );
        }
        self.merge_into(&mut entries, entry)
    }

    /// The running members of a table have one bucket. A starting process prefers those that have its own.
    fn is_foreign(&self, entries: &BTreeMap<String, Known>, entry: &Entry) -> bool {
        let Some(theirs) = entry.bucket() else { return false };
        let me = self.own.lock().as_ref().and_then(|(id, _)| entries.get(id)).map(|known| &known.entry.member);
        let ours = me.and_then(Member::running_bucket).or_else(|| bucket_of_others(entries, &entry.member.id));
        if ours.is_none_or(|ours| ours == theirs) || me.is_some_and(|me| me.bucket == theirs) {
            return false;
        }
        if !entry.is_gone() && self.foreign_bucket.lock().replace(theirs.to_owned()).as_deref() != Some(theirs) {
            tracing::warn!(
                member = entry.member.id,
                address = entry.gossip_address,
                "ignoring members that use another bucket or prefix: correct their storage settings, or give each cluster its own \
                 memberlist.cluster_label; if the cluster has moved to that bucket, restart this process"
            );
        }
        true
    }

    fn merge_into(&self, entries: &mut BTreeMap<String, Known>, mut entry: Entry) -> Merged {
        let before = entries.get(&entry.member.id).map(|known| &known.entry);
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
        if !same && let Some(bucket) = entry.member.running_bucket().filter(|_| !entry.is_gone()) {
            // A process that starts at a former address of another cluster may have heard of that one first.
            let own = self.own.lock();
            let is_me = |id: &String| own.as_ref().is_some_and(|(own, _)| own == id);
            entries.retain(|id, known| is_me(id) || known.entry.bucket().is_none_or(|other| other == bucket));
        }
        let now_ms = self.clock.now_millis();
        let by_time = now_ms.saturating_sub(entry.gone_ms.unwrap_or(entry.member.heartbeat_ms));
        let age_ms = *entry.age_ms.get_or_insert(by_time.try_into().unwrap_or(0));
        let their_now_ms = entry.clock_ms.unwrap_or(entry.member.heartbeat_ms).saturating_add_unsigned(age_ms);
        let (since_nanos, clock_skew_ms) = (self.clock.monotonic_nanos(), their_now_ms.saturating_sub(now_ms));
        entries.insert(entry.member.id.clone(), Known { entry, since_nanos, clock_skew_ms });
        if same {
            return Merged::Heartbeat;
        }
        self.changes.send_modify(|n| *n += 1);
        Merged::Change
    }

    /// Stores the record of this process with a new heartbeat, and returns it.
    pub(crate) fn record_heartbeat(&self, mut me: Member, gossip_address: String) -> Entry {
        *self.own.lock() = Some((me.id.clone(), me.started_ms));
        let (mut entries, now_ms) = (self.entries.lock(), self.clock.now_millis());
        // If the clock was set back, the other members know a later heartbeat. The new one must be later still.
        let last = entries.get(&me.id).map_or(i64::MIN, |known| known.entry.member.heartbeat_ms);
        me.heartbeat_ms = now_ms.max(last.saturating_add(1));
        let clock_ms = (me.heartbeat_ms != now_ms).then_some(now_ms);
        let cluster_bucket = match me.running_bucket() {
            Some(_) => None,
            None => bucket_of_others(&entries, &me.id).map(str::to_owned),
        };
        let entry = Entry { member: me, gossip_address, gone_ms: None, age_ms: Some(0), clock_ms, cluster_bucket };
        self.merge_into(&mut entries, entry.clone());
        entry
    }

    /// Adds a member with a record that is older than any other one. Returns the record to broadcast if it is new.
    pub(crate) fn recall(&self, silent: Member) -> Option<Entry> {
        let member = Member { heartbeat_ms: 0, ..silent };
        let mut entries = self.entries.lock();
        let cluster_bucket = bucket_of_others(&entries, &member.id).map(str::to_owned);
        let entry = Entry {
            member,
            gossip_address: String::new(),
            gone_ms: None,
            age_ms: None,
            clock_ms: None,
            cluster_bucket,
        };
        (self.merge_into(&mut entries, entry.clone()) != Merged::Old).then_some(entry)
    }

    /// Marks a member as removed, and returns the record to broadcast.
    pub(crate) fn forget(&self, id: &str) -> Option<Entry> {
        let mut entries = self.entries.lock();
        let entry = self.tombstone(entries.get(id).filter(|known| !known.entry.is_gone())?);
        self.merge_into(&mut entries, entry.clone());
        Some(entry)
    }

    fn tombstone(&self, known: &Known) -> Entry {
        Entry { gone_ms: Some(self.clock.now_millis()), age_ms: Some(0), ..known.entry.clone() }
    }

    /// Deletes old tombstones, and removes members that have sent no heartbeat for a long time. Ingesters stay,
    /// because they may have profiles on their disks. Nothing is removed while most members and half of the ingesters are
    /// silent. This process may then be cut off, and must not forget that it is in the minority.
    pub(crate) fn clean(&self, heartbeat_timeout: Duration, gone_timeout: Duration) {
        let mut entries = self.entries.lock();
        entries.retain(|_, known| !known.entry.is_gone() || self.age(known) < gone_timeout);
        let members = entries.values().filter(|known| !known.entry.is_gone());
        let (heard, lost): (Vec<_>, Vec<_>) = members.partition(|known| self.age(known) < heartbeat_timeout);
        let [heard_members, lost_members] =
            [&heard, &lost].map(|all| Vec::from_iter(all.iter().map(|known| &known.entry.member)));
        if is_minority(&heard_members, &lost_members) {
            return;
        }
        let long = heartbeat_timeout.saturating_mul(SILENT_TIMEOUTS);
        let silent =
            lost.into_iter().filter(|known| !known.entry.member.has(Role::Ingester) && self.age(known) >= long);
        for entry in silent.map(|known| self.tombstone(known)).collect::<Vec<_>>() {
            tracing::info!(member = entry.member.id, "removed a member that sent no heartbeats");
            self.merge_into(&mut entries, entry);
        }
    }

    fn age(&self, known: &Known) -> Duration {
        Duration::from_millis(known.entry.age_ms.unwrap_or(0)).saturating_add(self.clock.since(known.since_nanos))
    }

    pub(crate) fn members(&self) -> Vec<Member> {
        let now_ms = self.clock.now_millis();
        let entries = self.entries.lock();
        entries.values().filter(|known| !known.entry.is_gone()).filter_map(|known| self.shown(known, now_ms)).collect()
    }

    /// A member that is too old must get no call. An ingester may have profiles outside of blocks, so it stays as one that was
    /// never heard and has no address. It is then listed as unhealthy, read from its WAL archive, and can be forgotten.
    fn shown(&self, known: &Known, now_ms: i64) -> Option<Member> {
        let member = &known.entry.member;
        if member.is_too_old() {
            return member.has(Role::Ingester).then(|| Member {
                id: member.id.clone(),
                roles: vec![Role::Ingester],
                zone: member.zone.clone(),
                version: member.version.clone(),
                silence: Duration::from_millis(now_ms.unsigned_abs()),
                ..Member::default()
            });
        }
        let silence = self.age(known);
        let heartbeat_ms = member.heartbeat_ms.min(now_ms.saturating_sub_unsigned(millis(silence)));
        Some(Member { heartbeat_ms, silence, clock_skew_ms: known.clock_skew_ms, ..member.clone() })
    }

    /// The records of the members that are too old, and have sent a heartbeat within `max_silence`.
    pub(crate) fn too_old(&self, max_silence: Duration) -> Vec<Entry> {
        let entries = self.entries.lock();
        let heard = entries.values().filter(|known| !known.entry.is_gone() && self.age(known) < max_silence);
        heard.map(|known| &known.entry).filter(|entry| entry.member.is_too_old()).cloned().collect()
    }

    pub(crate) fn foreign_bucket(&self) -> Option<String> {
        self.foreign_bucket.lock().clone()
    }

    pub(crate) fn len(&self) -> usize {
        self.entries.lock().len()
    }

    /// All records, including tombstones.
    pub(crate) fn entries(&self) -> Vec<Entry> {
        let entry = |known: &Known| Entry { age_ms: Some(millis(self.age(known))), ..known.entry.clone() };
        self.entries.lock().values().map(entry).collect()
    }

    /// The gossip addresses of the members whose last heartbeat has an age in this range.
    pub(crate) fn gossip_addresses(&self, ages: impl RangeBounds<Duration>) -> BTreeSet<SocketAddr> {
        let entries = self.entries.lock();
        let members = entries.values().filter(|known| !known.entry.is_gone() && ages.contains(&self.age(known)));
        members.filter_map(|known| known.entry.gossip_address.parse().ok()).collect()
    }

    pub(crate) fn changed(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }
}

/// Returns the bucket of the running members, apart from one whose record is being replaced.
fn bucket_of_others<'a>(entries: &'a BTreeMap<String, Known>, id: &str) -> Option<&'a str> {
    let mut others = entries.values().map(|known| &known.entry).filter(|it| !it.is_gone() && it.member.id != id);
    others.find_map(|other| other.member.running_bucket())
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;

    use super::*;
    use crate::testing::ingester;

    const MINUTE: Duration = Duration::from_secs(60);

    fn table() -> (Table, Arc<ManualClock>) {
        let clock = ManualClock::at_nanos(1_800_000_000_000_000_000);
        (Table::new(clock.clone()), clock)
    }

    fn beat(table: &Table, member: Member) -> Entry {
        table.record_heartbeat(member, String::new())
    }

    fn ids(table: &Table) -> Vec<String> {
        table.members().into_iter().map(|m| m.id).collect()
    }

    /// The silence and the skew of the only member, in seconds.
    fn seen(table: &Table) -> (u64, i64) {
        let [member] = &table.members()[..] else { panic!("{table:?}") };
        (member.silence.as_secs(), member.clock_skew_ms / 1000)
    }

    fn querier(id: &str) -> Member {
        Member { roles: vec![Role::Querier], ..ingester(id) }
    }

    #[test]
    fn the_newest_record_wins_in_any_order() {
        let ((one, clock), (two, _)) = (table(), table());
        let mut records = vec![beat(&one, ingester("a"))];
        clock.jump_back(MINUTE);
        records.push(beat(&one, ingester("a")));
        records.extend(one.forget("a"));
        assert!(records[0].member.heartbeat_ms < records[1].member.heartbeat_ms);
        records.reverse();
        let merged: Vec<_> = records.into_iter().map(|r| two.merge(r)).collect();
        assert_eq!(merged, [Merged::Heartbeat, Merged::Old, Merged::Old]);
        assert!(ids(&two).is_empty());
        // The member is still running.
        assert_eq!(two.merge(beat(&one, ingester("a"))), Merged::Change);
        assert_eq!(two.merge(beat(&one, ingester("a"))), Merged::Heartbeat);
        assert_eq!(ids(&two), ["a"]);
    }

    #[test]
    fn silent_members_are_removed_except_ingesters() {
        let (table, clock) = table();
        let clean_after = |time| {
            clock.advance(time);
            table.clean(MINUTE, 5 * MINUTE);
        };
        for member in [querier("q-0"), ingester("i-0")] {
            beat(&table, member);
        }
        clean_after(20 * MINUTE);
        assert_eq!(ids(&table), ["i-0", "q-0"]);
        beat(&table, querier("q-9"));
        clean_after(20 * MINUTE);
        beat(&table, ingester("i-0"));
        clean_after(Duration::ZERO);
        assert_eq!(ids(&table), ["i-0"], "the silent members are the majority, but none is an ingester");
        for id in ["q-1", "q-2", "q-3"] {
            beat(&table, querier(id));
        }
        for _ in 0..2 {
            clean_after(Duration::ZERO);
            assert_eq!(ids(&table), ["i-0", "q-1", "q-2", "q-3"]);
            assert_eq!(table.len(), 6);
            clock.jump_ahead(60 * MINUTE);
        }
        clean_after(5 * MINUTE);
        assert_eq!(table.len(), 4);
    }

    #[test]
    fn silence_does_not_depend_on_any_wall_clock() {
        let ((sender, its_clock), (receiver, clock), (late, late_clock)) = (table(), table(), table());
        its_clock.jump_ahead(10 * MINUTE);
        receiver.merge(beat(&sender, ingester("a")));
        assert_eq!(seen(&receiver), (0, 600));
        its_clock.jump_back(10 * MINUTE);
        receiver.merge(beat(&sender, ingester("a")));
        clock.advance(2 * MINUTE);
        clock.jump_back(60 * MINUTE);
        assert_eq!(seen(&receiver), (120, 0));
        assert_eq!(receiver.members()[0].heartbeat_ms, clock.now_millis() - 120_000);
        late_clock.advance(2 * MINUTE);
        late.merge(receiver.entries().remove(0));
        assert_eq!(seen(&late), (120, 0), "a process that joins later learns the age");
    }

    #[test]
    fn a_member_that_is_too_old_is_hidden_or_silent_until_its_upgrade() {
        let (sender, _) = table();
        let (receiver, clock) = table();
        let protocol = crate::MIN_PROTOCOL - 1;
        for member in [ingester("i"), querier("q")] {
            receiver.merge(beat(&sender, Member { protocol, ..member }));
        }
        let [silent] = &receiver.members()[..] else { panic!("{receiver:?}") };
        assert_eq!((&*silent.id, &*silent.grpc_address, silent.heartbeat_ms), ("i", "", 0));
        assert!(silent.silence > 60 * MINUTE && silent.state == crate::MemberState::Joining);
        assert_eq!(receiver.too_old(MINUTE).len(), 2);

        receiver.merge(beat(&sender, Member { protocol: crate::MIN_PROTOCOL, ..querier("q") }));
        assert_eq!(ids(&receiver), ["i", "q"]);
        assert_eq!(receiver.too_old(MINUTE).len(), 1);
        clock.advance(MINUTE);
        assert_eq!(receiver.too_old(MINUTE), [], "a dead member must not prevent an upgrade");
    }

    fn in_bucket(id: &str, bucket: &str) -> Member {
        Member { bucket: bucket.into(), ..ingester(id) }
    }

    /// Returns the tables of a member with a bucket, and of one without.
    fn cluster(name: &str) -> [Table; 2] {
        let [with, without] = [table().0, table().0];
        without.merge(with.record_heartbeat(in_bucket(&format!("{name}-ingester"), name), String::new()));
        with.merge(without.record_heartbeat(in_bucket(&format!("{name}-distributor"), ""), String::new()));
        [with, without]
    }

    fn send(from: &Table, to: &Table) {
        from.entries().into_iter().for_each(|entry| _ = to.merge(entry));
    }

    #[test]
    fn running_members_with_different_buckets_stay_apart() {
        let others = cluster("b");
        for table in &cluster("a") {
            others.iter().for_each(|other| send(other, table));
            assert_eq!(ids(table), ["a-distributor", "a-ingester"]);
        }
    }

    #[test]
    fn a_starting_member_prefers_the_cluster_with_its_bucket() {
        let starting = table().0;
        starting
            .record_heartbeat(Member { state: crate::MemberState::Joining, ..in_bucket("new", "a") }, String::new());
        send(&cluster("b")[0], &starting);
        assert_eq!(ids(&starting), ["b-distributor", "b-ingester", "new"]);
        for name in ["a", "b"] {
            send(&cluster(name)[0], &starting);
            assert_eq!(ids(&starting), ["a-distributor", "a-ingester", "new"]);
        }
    }

    #[test]
    fn a_member_without_a_bucket_follows_its_only_ingester_to_another_one() {
        let [ingester, distributor] = cluster("a");
        distributor.merge(ingester.record_heartbeat(in_bucket("a-ingester", "b"), String::new()));
        ingester.merge(distributor.record_heartbeat(in_bucket("a-distributor", ""), String::new()));
        assert_eq!(ids(&ingester), ["a-distributor", "a-ingester"]);
        assert_eq!(distributor.members()[1].bucket, "b");
    }
}

//! The ingesters that must be asked about a profile.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::Arc;

use flamestore_clock::Clock;
use flamestore_contract::{Lookup, Presence};
use flamestore_model::{ProfileId, RETRY_WINDOW};
use flamestore_ring::Member;

/// Beyond this number of series, all are forgotten.
const MAX_SERIES: usize = 200_000;
/// Beyond this number of profiles in doubt, the oldest ones are forgotten.
const MAX_DOUBTS: usize = 50_000;

/// Counts the changes of the state, to order them against the start of a lookup.
pub(crate) type Tick = u64;
/// An ingester, and the indexes of the ids to ask it about.
pub(super) type Call = (Arc<Member>, Vec<usize>);

pub(super) struct LookupState {
    /// The version of the member table that `ingesters` is from.
    pub(super) table_version: Option<u64>,
    /// The other ingesters, sorted by id.
    ingesters: Vec<Ingester>,
    /// For each series, the indexes of the ingesters that may have it, each with the time since which that is known.
    sharers: HashMap<u32, Vec<(usize, Tick)>>,
    /// The ingesters that may have stored a profile.
    doubts: HashMap<ProfileId, Vec<Arc<str>>>,
    /// The keys of `doubts` with their monotonic times, oldest first.
    doubt_order: VecDeque<(ProfileId, u64)>,
    tick: Tick,
    clock: Arc<dyn Clock>,
}

struct Ingester {
    member: Arc<Member>,
    is_reachable: bool,
    /// It replays its log, and so compares its ids by itself. That ends when it asks about a new profile.
    is_starting: bool,
    /// The last time at which it became reachable again.
    returned_at: Tick,
    /// The last time at which a profile was stored without its response, until it has compared that id.
    unasked_at: Option<Tick>,
}

impl LookupState {
    pub(super) fn new(clock: Arc<dyn Clock>) -> Self {
        let (ingesters, sharers, doubts, doubt_order) = Default::default();
        LookupState { table_version: None, ingesters, sharers, doubts, doubt_order, tick: 0, clock }
    }

    /// Returns whether an ingester has joined, left or restarted.
    pub(super) fn set_ingesters(&mut self, members: Vec<Member>) -> bool {
        let process = |member: &Member| (member.id.clone(), member.started_ms);
        if self.ingesters.iter().map(|known| process(&known.member)).eq(members.iter().map(process)) {
            return false;
        }
        let ingester = |member: Member| {
            let known = self.ingesters.iter().find(|known| process(&known.member) == process(&member));
            Ingester {
                is_reachable: known.is_none_or(|known| known.is_reachable),
                is_starting: known.is_some_and(|known| known.is_starting),
                returned_at: known.map_or(0, |known| known.returned_at),
                unasked_at: known.and_then(|known| known.unasked_at),
                member: member.into(),
            }
        };
        self.ingesters = members.into_iter().map(ingester).collect();
        self.forget_series();
        true
    }

    pub(super) fn forget_series(&mut self) {
        self.sharers.clear();
    }

    /// Returns the current time, and the ingesters to ask.
    pub(super) fn plan(&mut self, ids: &[ProfileId]) -> (Tick, Vec<Call>) {
        let mut calls: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        if self.sharers.len() > MAX_SERIES {
            self.forget_series();
        }
        self.tick += 1;
        for (at, id) in ids.iter().enumerate().filter(|_| !self.ingesters.is_empty()) {
            let Some(series) = id.series() else { continue };
            let mut asked: Vec<usize> = self.doubts(*id).filter_map(|writer| self.index_of(writer)).collect();
            let everyone = || (0..self.ingesters.len()).map(|index| (index, self.tick)).collect();
            asked.extend(self.sharers.entry(series).or_insert_with(everyone).iter().map(|(index, _)| *index));
            asked.sort_unstable();
            asked.dedup();
            for index in asked {
                if self.ingesters[index].is_reachable {
                    calls.entry(index).or_default().push(at);
                }
            }
        }
        (self.tick, calls.into_iter().map(|(index, ids)| (self.ingesters[index].member.clone(), ids)).collect())
    }

    /// Records the response to a lookup that was planned at `started`.
    pub(super) fn answered(&mut self, member: &Member, id: ProfileId, answer: Presence, started: Tick) {
        if let Some(writers) = self.doubts.get_mut(&id).filter(|_| answer < Presence::Pending) {
            writers.retain(|writer| **writer != member.id);
        }
        if answer == Presence::Absent
            && let Some(index) = self.index_of(&member.id)
            && let Some(sharers) = id.series().and_then(|series| self.sharers.get_mut(&series))
        {
            // The ingester may have got the series after it responded, and has then asked this one.
            sharers.retain(|(sharer, since)| *sharer != index || *since > started);
        }
    }

    /// Notes the ingesters that may have the series of new profiles, and were unreachable at some time since `started`.
    pub(super) fn note_unasked(&mut self, ids: &[ProfileId], started: Tick) {
        self.tick += 1;
        let was_unreachable = |it: &Ingester| !it.is_starting && (!it.is_reachable || it.returned_at > started);
        for (index, ingester) in self.ingesters.iter_mut().enumerate().filter(|(_, it)| was_unreachable(it)) {
            let may_have = |series: u32| {
                self.sharers.get(&series).is_none_or(|sharers| sharers.iter().any(|(sharer, _)| *sharer == index))
            };
            if ids.iter().filter_map(|id| id.series()).any(may_have) {
                ingester.unasked_at = Some(self.tick);
            }
        }
    }

    pub(super) fn now(&self) -> Tick {
        self.tick
    }

    /// Records that an ingester has compared all ids that were stored until `started`.
    pub(super) fn compared(&mut self, member: &Member, started: Tick) {
        if let Some(index) = self.index_of(&member.id) {
            self.ingesters[index].unasked_at.take_if(|at| *at <= started);
        }
    }

    pub(super) fn unasked(&self) -> Vec<Arc<Member>> {
        self.members(|ingester| ingester.unasked_at.is_some())
    }

    /// Records a lookup by another process.
    pub(super) fn asked(&mut self, Lookup { ids, writer, in_doubt }: &Lookup) {
        self.tick += 1;
        if let Some(index) = self.index_of(writer) {
            self.ingesters[index].is_starting &= *in_doubt;
            for series in ids.iter().filter_map(|id| id.series()) {
                let Some(sharers) = self.sharers.get_mut(&series) else { continue };
                sharers.retain(|(sharer, _)| *sharer != index);
                sharers.push((index, self.tick));
            }
        }
        if *in_doubt {
            self.add_doubts(ids, writer.as_str().into());
        }
    }

    fn add_doubts(&mut self, ids: &[ProfileId], writer: Arc<str>) {
        for id in ids.iter().filter(|id| id.series().is_some()) {
            let writers = self.doubts.entry(*id).or_insert_with(|| {
                self.doubt_order.push_back((*id, self.clock.monotonic_nanos()));
                Vec::with_capacity(1)
            });
            if !writers.contains(&writer) {
                writers.push(writer.clone());
            }
        }
        while let Some(&(id, since)) = self.doubt_order.front()
            && (self.doubt_order.len() > MAX_DOUBTS || self.clock.since(since) > RETRY_WINDOW)
        {
            self.doubt_order.pop_front();
            self.doubts.remove(&id);
        }
    }

    /// The ingesters that may have stored a profile and have not denied it.
    pub(super) fn doubts(&self, id: ProfileId) -> impl Iterator<Item = &str> {
        self.doubts.get(&id).into_iter().flatten().map(|writer| &**writer)
    }

    pub(super) fn is_member(&self, id: &str) -> bool {
        self.index_of(id).is_some()
    }

    /// Returns whether the ingester counted as reachable before.
    pub(super) fn failed(&mut self, member: &Member, is_starting: bool) -> bool {
        let Some(index) = self.index_of(&member.id) else { return false };
        self.ingesters[index].is_starting = is_starting;
        std::mem::take(&mut self.ingesters[index].is_reachable)
    }

    pub(super) fn responded(&mut self, member: &Member) {
        let Some(index) = self.index_of(&member.id) else { return };
        self.tick += 1;
        self.ingesters[index].is_reachable = true;
        self.ingesters[index].returned_at = self.tick;
    }

    pub(super) fn ingesters(&self) -> Vec<Arc<Member>> {
        self.members(|_| true)
    }

    pub(super) fn reachable(&self) -> Vec<Arc<Member>> {
        self.members(|ingester| ingester.is_reachable)
    }

    pub(super) fn unreachable(&self) -> Vec<Arc<Member>> {
        self.members(|ingester| !ingester.is_reachable)
    }

    fn members(&self, filter: impl Fn(&&Ingester) -> bool) -> Vec<Arc<Member>> {
        self.ingesters.iter().filter(filter).map(|ingester| ingester.member.clone()).collect()
    }

    fn index_of(&self, id: &str) -> Option<usize> {
        self.ingesters.binary_search_by(|ingester| ingester.member.id.as_str().cmp(id)).ok()
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;

    use super::*;

    fn member(id: &str) -> Member {
        Member { id: id.into(), ..Member::default() }
    }

    fn state() -> LookupState {
        let mut state = LookupState::new(ManualClock::at_nanos(0));
        state.set_ingesters(vec![member("a"), member("b")]);
        state
    }

    fn id(n: u128) -> ProfileId {
        ProfileId::of_content(7, n)
    }

    fn asked(state: &mut LookupState, n: u128) -> Vec<String> {
        state.plan(&[id(n)]).1.into_iter().map(|(member, _)| member.id.clone()).collect()
    }

    fn lookup(writer: &str, n: u128, in_doubt: bool) -> Lookup {
        Lookup { ids: vec![id(n)], writer: writer.into(), in_doubt }
    }

    #[test]
    fn only_ingesters_that_share_a_series_are_asked_again() {
        let mut state = state();
        let (started, calls) = state.plan(&[id(1)]);
        assert_eq!(calls.len(), 2);
        state.answered(&member("a"), id(1), Presence::Absent, started);
        state.answered(&member("b"), id(1), Presence::SeriesOnly, started);
        assert_eq!(asked(&mut state, 2), ["b"]);
        state.answered(&member("b"), id(2), Presence::Absent, state.tick);
        assert_eq!(asked(&mut state, 3), [""; 0]);
        state.asked(&lookup("a", 4, false));
        assert_eq!(asked(&mut state, 5), ["a"]);
    }

    #[test]
    fn a_silent_ingester_is_unasked_until_a_later_comparison() {
        let mut state = state();
        let (started, _) = state.plan(&[id(1)]);
        state.answered(&member("a"), id(1), Presence::Absent, started);
        for name in ["a", "b"] {
            state.failed(&member(name), false);
        }
        state.note_unasked(&[id(2)], started);
        state.compared(&member("b"), started);
        assert_eq!(state.unasked().iter().map(|member| &member.id).collect::<Vec<_>>(), ["b"]);
        state.compared(&member("b"), state.now());
        assert!(state.unasked().is_empty());
    }

    #[test]
    fn a_starting_ingester_is_not_unasked_until_it_gets_new_profiles() {
        let mut state = state();
        state.failed(&member("a"), true);
        state.note_unasked(&[id(1)], state.now());
        assert!(state.unasked().is_empty());
        state.asked(&lookup("a", 2, false));
        state.note_unasked(&[id(2)], state.now());
        assert_eq!(state.unasked().len(), 1);
    }

    #[test]
    fn a_late_denial_does_not_undo_a_newer_lookup() {
        let mut state = state();
        let (started, _) = state.plan(&[id(1)]);
        state.asked(&lookup("a", 2, false));
        for name in ["a", "b"] {
            state.answered(&member(name), id(1), Presence::Absent, started);
        }
        assert_eq!(asked(&mut state, 3), ["a"]);
    }

    #[test]
    fn a_doubt_lasts_until_its_ingester_denies_the_profile() {
        let mut state = state();
        state.asked(&lookup("a", 1, true));
        for (name, answer, remains) in
            [("b", Presence::Absent, true), ("a", Presence::Pending, true), ("a", Presence::SeriesOnly, false)]
        {
            state.answered(&member(name), id(1), answer, state.tick);
            assert_eq!(state.doubts(id(1)).eq(["a"]), remains, "{name}: {answer:?}");
        }
    }
}

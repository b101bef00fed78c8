//! Merges the profiles of several sources in the order of series, time and id, without duplicates.

use std::collections::{HashSet, VecDeque};

use flamestore_block::read::source::{DatasetSource, ProfileHead, ProfileReader};
use flamestore_block::write::ProfileInput;
use flamestore_block::write::stream::ProfileSink;
use flamestore_model::{Fault, Labels, ProfileId, RETRY_WINDOW};

use crate::merge::heap::Heap;
use crate::merge::memory::Memory;

/// Translates the stack ids of a profile. Gets the source index and the old ids, and writes the new ones.
pub(crate) type Stacks<'s> = dyn FnMut(usize, &[u32], &mut Vec<u32>) -> Result<(), Fault> + 's;

/// Maximum number of ids of one series that are compared.
const MAX_RECENT_IDS: usize = 16_384;

/// The ids of a series that a retry gets again, within the time in which it is recognised. A profile without a time of its
/// own has that of its arrival, so its copies differ in it.
#[derive(Default)]
struct RetriedIds {
    /// Oldest first.
    order: VecDeque<ProfileHead>,
    ids: HashSet<ProfileId>,
}

impl RetriedIds {
    /// Profiles must be passed in the order of time.
    fn is_copy(&mut self, head: ProfileHead) -> bool {
        if head.profile_id.series().is_none() {
            return false;
        }
        let oldest_nanos = head.time_nanos.saturating_sub(RETRY_WINDOW.as_nanos() as i64);
        while let Some(old) =
            self.order.pop_front_if(|old| old.time_nanos < oldest_nanos || self.ids.len() > MAX_RECENT_IDS)
        {
            self.ids.remove(&old.profile_id);
        }
        let is_new = self.ids.insert(head.profile_id);
        self.order.extend(is_new.then_some(head));
        !is_new
    }
}

/// Passes every series and profile that is not hidden to the sink. Of the copies that a repeated push has left, only the
/// first one is used. Without `stacks`, the profiles have no samples.
pub(crate) fn walk(
    sources: &[DatasetSource],
    memory: &Memory,
    mut stacks: Option<&mut Stacks<'_>>,
    to: &mut dyn ProfileSink,
) -> Result<(), Fault> {
    let mut readers = Vec::with_capacity(sources.len());
    let mut left = Vec::new();
    for (i, source) in (0u32..).zip(sources) {
        let mut reader = source.profiles()?;
        if reader.next_series()? {
            left.push(i);
        }
        readers.push(reader);
    }
    let mut ids = Vec::new();
    while let Some((profile_type, labels)) = left.iter().filter_map(|i| readers[*i as usize].series()).min() {
        memory.check_cancelled()?;
        let series = (profile_type.to_owned(), labels.clone());
        let members: Vec<u32> = left.iter().copied().filter(|i| is(&readers[*i as usize], &series)).collect();
        let period = members.iter().map(|i| readers[*i as usize].period()).fold(0, i64::max);
        to.series(&series.1, &series.0, period)?;
        one_series(sources, &mut readers, &members, &mut ids, stacks.as_deref_mut(), to)?;
        for i in members {
            let reader = &mut readers[i as usize];
            if !reader.next_series()? {
                left.retain(|other| *other != i);
            } else if reader.series().is_none_or(|next| next <= (&series.0, &series.1)) {
                return Err(sources[i as usize].out_of_order("series"));
            }
        }
    }
    Ok(())
}

fn is(reader: &ProfileReader, series: &(String, Labels)) -> bool {
    reader.series().is_some_and(|(profile_type, labels)| profile_type == series.0 && *labels == series.1)
}

/// Merges the profiles of the current series of `members`.
fn one_series(
    sources: &[DatasetSource],
    readers: &mut [ProfileReader],
    members: &[u32],
    ids: &mut Vec<u32>,
    mut stacks: Option<&mut Stacks<'_>>,
    to: &mut dyn ProfileSink,
) -> Result<(), Fault> {
    let mut heads: Vec<Option<ProfileHead>> = Vec::with_capacity(members.len());
    for i in members {
        heads.push(readers[*i as usize].next_profile()?);
    }
    let key = |head: &ProfileHead| (head.time_nanos, head.profile_id);
    let before = |heads: &[Option<ProfileHead>], a: u32, b: u32| {
        (heads[a as usize].as_ref().map(key), a) < (heads[b as usize].as_ref().map(key), b)
    };
    let some = (0..members.len() as u32).filter(|m| heads[*m as usize].is_some());
    let mut heap = Heap::of(some, |a, b| before(&heads, a, b));
    let (mut kept, mut retried) = (None::<(ProfileHead, u32)>, RetriedIds::default());
    while let Some(member) = heap.first() {
        let source = members[member as usize] as usize;
        let Some(head) = heads[member as usize] else { break };
        let is_copy = match kept {
            // One push can have several rows of a series. They share their source, time and id.
            Some((last, from)) if last == head => from != member,
            _ => retried.is_copy(head),
        };
        if !is_copy {
            if let Some(stacks) = &mut stacks {
                let profile = readers[source].profile()?;
                ids.clear();
                stacks(source, profile.stacks, ids)?;
                to.profile(&ProfileInput { stacks: ids, ..profile })?;
            } else {
                to.profile(&readers[source].without_samples(head))?;
            }
            kept = Some((head, member));
        }
        let next = readers[source].next_profile()?;
        if next.as_ref().is_some_and(|next| key(next) < key(&head)) {
            return Err(sources[source].out_of_order("profiles"));
        }
        heads[member as usize] = next;
        heap.moved(next.is_some(), |a, b| before(&heads, a, b));
    }
    Ok(())
}

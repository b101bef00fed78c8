//! Exchanges the member table with other nodes: single records as broadcasts, and the whole table when two nodes
//! synchronise.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use memberlist::delegate::NodeDelegate;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::table::{Entry, Merged, Table};

/// Maximum size of a member table from another node.
const MAX_STATE_BYTES: usize = 16 << 20;

/// Maximum size of the records for one node in one round. A packet holds only four records, too few for the heartbeats
/// of a large cluster. `memberlist` splits the records of a round into packets.
const MAX_ROUND_BYTES: usize = 60_000;

/// Queue of records to broadcast. It has at most one record for each member: a newer record replaces an older one.
pub(super) struct Messages {
    /// Number of times that each node sends a new record, for each decimal digit of the number of members.
    sends_per_digit: u32,
    queue: Mutex<BTreeMap<String, Message>>,
    /// Notified after records were sent.
    done: watch::Sender<()>,
}

struct Message {
    bytes: Bytes,
    sends_left: u32,
}

impl Messages {
    pub(super) fn new(retransmit_factor: u64) -> Self {
        let sends_per_digit = u32::try_from(retransmit_factor).unwrap_or(u32::MAX).clamp(1, 100);
        Messages { sends_per_digit, queue: Mutex::default(), done: watch::Sender::default() }
    }

    pub(super) fn broadcast(&self, entry: &Entry) {
        let Some(bytes) = encode(entry) else { return };
        self.queue.lock().insert(entry.member.id.clone(), Message { bytes, sends_left: u32::MAX });
    }

    /// Waits until the queue has no record of this member.
    pub(super) async fn sent(&self, id: &str) {
        let mut done = self.done.subscribe();
        while self.queue.lock().contains_key(id) {
            if done.changed().await.is_err() {
                return;
            }
        }
    }

    /// Takes the records for one round. Those above `packet_bytes` stay in the queue.
    fn take(&self, packet_bytes: usize, members: usize, encoded_len: impl Fn(Bytes) -> (usize, Bytes)) -> Vec<Bytes> {
        let sends = self.sends_per_digit * (members.max(1).ilog10() + 1);
        let (mut taken, mut remaining_bytes) = (Vec::new(), MAX_ROUND_BYTES);
        let mut queue = self.queue.lock();
        queue.retain(|_, message| {
            let (len, bytes) = encoded_len(message.bytes.clone());
            if len > packet_bytes.min(remaining_bytes) {
                return true;
            }
            remaining_bytes -= len;
            taken.push(bytes);
            message.sends_left = message.sends_left.min(sends) - 1;
            message.sends_left > 0
        });
        drop(queue);
        if !taken.is_empty() {
            self.done.send_replace(());
        }
        taken
    }
}

pub(super) fn encode(entry: &Entry) -> Option<Bytes> {
    let encoded = serde_json::to_vec(entry).map(Bytes::from);
    encoded.inspect_err(|error| tracing::error!(%error, "cannot encode a member record")).ok()
}

/// Connects the member table with the gossip protocol.
#[derive(Clone)]
pub(super) struct TableDelegate {
    table: Arc<Table>,
    messages: Arc<Messages>,
}

impl TableDelegate {
    pub(super) fn new(table: Arc<Table>, messages: Arc<Messages>) -> Self {
        TableDelegate { table, messages }
    }

    /// Merges a record into the table, and broadcasts it if other nodes may lack it.
    fn merge(&self, entry: Entry) {
        let is_needed = match self.table.merge(entry.clone()) {
            Merged::Old => false,
            Merged::Heartbeat => entry.is_gone(),
            Merged::Change => true,
        };
        if is_needed {
            self.messages.broadcast(&entry);
        }
    }
}

impl NodeDelegate for TableDelegate {
    async fn notify_message(&self, message: Cow<'_, [u8]>) {
        #[cfg(debug_assertions)]
        fail::fail_point!("gossip-message");
        match serde_json::from_slice::<Entry>(&message) {
            Ok(entry) => self.merge(entry),
            // The error quotes a string. A later version sends one to say why it refuses this process.
            Err(error) => tracing::warn!(%error, "cannot decode a gossip message"),
        }
    }

    async fn broadcast_messages<F>(&self, limit: usize, encoded_len: F) -> impl Iterator<Item = Bytes> + Send
    where
        F: Fn(Bytes) -> (usize, Bytes) + Send + Sync + 'static,
    {
        self.messages.take(limit, self.table.len(), encoded_len).into_iter()
    }

    async fn local_state(&self, _join: bool) -> Bytes {
        serde_json::to_vec(&self.table.entries()).map(Bytes::from).unwrap_or_default()
    }

    async fn merge_remote_state(&self, state: &[u8], _join: bool) {
        if state.len() > MAX_STATE_BYTES {
            return tracing::warn!(
                bytes = state.len(),
                max = MAX_STATE_BYTES,
                "ignored a member table that is too large"
            );
        }
        match serde_json::from_slice::<Vec<Entry>>(state) {
            Ok(entries) => entries.into_iter().for_each(|entry| self.merge(entry)),
            Err(error) => tracing::warn!(%error, "cannot decode the member table of another node"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::member::Member;
    use crate::testing::ingester;

    fn new_table() -> Arc<Table> {
        Arc::new(Table::new(flamestore_clock::ManualClock::at_nanos(1_800_000_000_000_000_000)))
    }

    fn of_size(bytes: Bytes) -> (usize, Bytes) {
        (bytes.len() + 8, bytes)
    }

    #[tokio::test]
    async fn a_hundred_members_fit_in_one_round() {
        let (table, messages) = (new_table(), Arc::new(Messages::new(1)));
        for n in 0..100 {
            let me = Member { id: format!("flamestore-ingester-{n}.flamestore-headless"), ..ingester("i") };
            messages.broadcast(&table.record_heartbeat(me, "10.0.0.1:7946".into()));
        }
        let packet = messages.take(super::super::MAX_PACKET_BYTES, 100, of_size);
        assert_eq!(packet.len(), 100);

        let from_packet = TableDelegate::new(new_table(), Arc::new(Messages::new(1)));
        for message in packet {
            from_packet.notify_message(Cow::Owned(message.to_vec())).await;
        }
        assert_eq!(from_packet.table.members(), table.members());

        let from_state = TableDelegate::new(new_table(), Arc::new(Messages::new(1)));
        let state = TableDelegate::new(table.clone(), messages).local_state(true).await;
        from_state.merge_remote_state(&state, true).await;
        assert_eq!(from_state.table.members(), table.members());
        // Invalid messages are ignored.
        from_state.notify_message(Cow::Borrowed(b"{")).await;
        from_state.merge_remote_state(b"[1]", false).await;
        assert_eq!(from_state.table.members().len(), 100);
    }

    #[tokio::test]
    async fn a_record_is_sent_a_limited_number_of_times() {
        let messages = Messages::new(4);
        let table = new_table();
        messages.broadcast(&table.record_heartbeat(ingester("a"), String::new()));
        assert!(messages.take(10, 1, of_size).is_empty());
        let sent = (0..100).take_while(|_| !messages.take(1000, 12, of_size).is_empty()).count();
        assert_eq!(sent, 8);
        messages.sent("a").await;
    }

    #[test]
    fn changes_are_forwarded_but_not_heartbeats() {
        let sender = new_table();
        let receiver = TableDelegate::new(new_table(), Arc::new(Messages::new(1)));
        let beat = |zone: &str| sender.record_heartbeat(Member { zone: zone.into(), ..ingester("a") }, String::new());
        let forwarded = [beat("x"), beat("x"), beat("y"), sender.forget("a").unwrap()].map(|entry| {
            receiver.merge(entry);
            receiver.messages.take(1000, 1, of_size).len()
        });
        assert_eq!(forwarded, [1, 0, 1, 1]);
    }
}

//! Keeps this version apart from members whose protocol is below [`MIN_PROTOCOL`](crate::MIN_PROTOCOL). The member table
//! gives them no work. This module says why on both sides, and stops a process that has started into their cluster.

use std::time::Duration;

use bytes::Bytes;
use flamestore_model::Fault;

use super::Shared;
use crate::member::{Member, MemberState, OLDEST_VERSION, PROTOCOL};
use crate::table::Entry;

/// A member that is heard again does not change the table, so the table is also read at this interval.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const REPORT_INTERVAL: Duration = Duration::from_secs(60);
/// Time after its start in which a process may not have found its cluster yet.
const JOIN_TIME_MS: i64 = 60_000;

fn reason(old: &Member) -> String {
    format!(
        "{} runs version {}, but version {} needs {OLDEST_VERSION} or later in its cluster: upgrade all processes to \
         {OLDEST_VERSION} first, or stop all of them and then start the new version",
        old.id,
        old.version,
        env!("CARGO_PKG_VERSION"),
    )
}

/// Returns whether the cluster was that of an old member before it was that of this version. It was not if a running member of
/// this version has started before the old one, or so long ago that it has been accepted.
///
/// Members of the previous release do not count, because they accept the old one.
fn has_precedence(old: &Member, heard: &[Member], now_ms: i64) -> bool {
    let established_ms = old.started_ms.max(now_ms - JOIN_TIME_MS);
    let is_established = |member: &Member| {
        member.protocol >= PROTOCOL && member.state != MemberState::Joining && member.started_ms < established_ms
    };
    !heard.iter().any(is_established)
}

/// Encodes a text for an old process. It cannot decode a JSON string as a member record, and logs an error that quotes it.
fn notice(text: &str) -> Bytes {
    serde_json::Value::from(text).to_string().into()
}

impl Shared {
    fn heard_old_members(&self) -> Vec<Entry> {
        self.table.too_old(self.heartbeat_timeout / 2)
    }

    /// Returns if this process has started into a cluster that still has old members.
    pub(super) async fn refusal(&self) -> Fault {
        let mut changes = self.table.changed();
        loop {
            let mut heard = self.table.members();
            heard.retain(|member| member.silence < self.heartbeat_timeout);
            let old_members = self.heard_old_members();
            let now_ms = self.clock.now_millis();
            if let Some(old) = old_members.iter().find(|old| has_precedence(&old.member, &heard, now_ms)) {
                return Fault::invalid(format!("cannot join the cluster: {}", reason(&old.member)));
            }
            if !old_members.is_empty() {
                // The members that have shown this may be restarted next, and the cluster must not end with them.
                return std::future::pending().await;
            }
            drop(tokio::time::timeout(CHECK_INTERVAL, changes.changed()).await);
        }
    }

    /// Reports each old process when it appears, and then periodically. Runs until the future is dropped.
    pub(super) async fn report_old_members(&self) {
        let mut changes = self.table.changed();
        let mut reported: Vec<(String, i64)> = Vec::new();
        let mut round_nanos = self.clock.monotonic_nanos();
        loop {
            if self.clock.since(round_nanos) >= REPORT_INTERVAL {
                reported.clear();
                round_nanos = self.clock.monotonic_nanos();
            }
            for old in self.heard_old_members() {
                let process = (old.member.id.clone(), old.member.started_ms);
                if !reported.contains(&process) {
                    reported.push(process);
                    self.report(&old).await;
                }
            }
            drop(tokio::time::timeout(CHECK_INTERVAL, changes.changed()).await);
        }
    }

    async fn report(&self, old: &Entry) {
        let text = format!("incompatible versions: {}", reason(&old.member));
        tracing::error!(address = old.gossip_address, "{text}");
        let Ok(address) = old.gossip_address.parse() else { return };
        if let Err(error) = self.protocol.nodes().await.send(&address, notice(&text)).await {
            tracing::debug!(%address, %error, "cannot tell an old member that it is refused");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::member::MIN_PROTOCOL;
    use crate::testing::ingester;

    const NOW_MS: i64 = 1_800_000_000_000;

    fn started(protocol: u32, seconds_ago: i64) -> Member {
        Member { protocol, started_ms: NOW_MS - 1000 * seconds_ago, ..ingester("a") }
    }

    #[test]
    fn the_error_for_a_notice_quotes_it() {
        let text = reason(&ingester("a"));
        let error = serde_json::from_slice::<Entry>(&notice(&text)).unwrap_err();
        assert!(error.to_string().contains(&text), "{error}");
    }

    #[test]
    fn the_version_that_had_the_cluster_first_keeps_it() {
        let old_since = |seconds_ago| started(MIN_PROTOCOL - 1, seconds_ago);
        let starting = Member { state: MemberState::Joining, ..started(PROTOCOL, 90) };
        for (case, old, heard, expected) in [
            ("a start into an old cluster", old_since(3600), vec![started(PROTOCOL, 1)], true),
            ("several late joins", old_since(3600), vec![started(PROTOCOL, 30), started(PROTOCOL, 50)], true),
            ("a slow start", old_since(3600), vec![starting], true),
            ("an unfinished upgrade", old_since(600), vec![started(MIN_PROTOCOL, 3600), started(PROTOCOL, 1)], true),
            ("an old process joins", old_since(5), vec![started(PROTOCOL, 10)], false),
            ("restarts beside it", old_since(3600), vec![started(PROTOCOL, 1), started(PROTOCOL, 90)], false),
        ] {
            assert_eq!(has_precedence(&old, &heard, NOW_MS), expected, "{case}");
        }
    }
}

//! The peers that this process has refused, for the log and for Status.

use std::collections::HashMap;
use std::net::IpAddr;

use flamestore_report::targets::RefusedPeer;
use flamestore_rpc::RefusedRequest;

use super::user_agent;

pub(crate) const MAX_PEERS: usize = 1000;
/// A peer is forgotten after this time without a refusal.
const KEEP_MS: i64 = 24 * 3_600_000;
/// In a full list, a peer makes room after this time. Senders push far more often, so it has gone or was mended.
const GONE_AFTER_MS: i64 = 10 * 60_000;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Added {
    New,
    Known,
    ListIsFull,
}

#[derive(Default)]
pub(super) struct RefusedPeers(HashMap<(IpAddr, &'static str), RefusedPeer>);

impl RefusedPeers {
    /// Counts a refusal under its address and reason.
    pub(super) fn add(&mut self, address: IpAddr, request: &RefusedRequest<'_>, now_ms: i64) -> Added {
        let address = address.to_canonical();
        if let Some(peer) = self.0.get_mut(&(address, request.reason)) {
            peer.requests += 1;
            peer.last_ms = now_ms;
            return Added::Known;
        }
        if self.0.len() >= MAX_PEERS {
            self.0.retain(|_, peer| now_ms - peer.last_ms < GONE_AFTER_MS);
        }
        if self.0.len() >= MAX_PEERS {
            return Added::ListIsFull;
        }
        let peer = RefusedPeer {
            address: address.to_string(),
            reason: request.reason.to_owned(),
            message: request.message.to_owned(),
            user_agent: user_agent(request).unwrap_or_default().into_owned(),
            requests: 1,
            last_ms: now_ms,
        };
        self.0.insert((address, request.reason), peer);
        Added::New
    }

    pub(super) fn list(&mut self, now_ms: i64) -> Vec<RefusedPeer> {
        self.0.retain(|_, peer| now_ms - peer.last_ms < KEEP_MS);
        self.0.values().cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use flamestore_rpc::Access;

    use super::*;

    const REQUEST: RefusedRequest<'static> = RefusedRequest {
        credential: None,
        reason: "not_loopback",
        message: "",
        detail: None,
        access: Access::Write,
        route: "ingest",
        address: None,
        user_agent: None,
    };

    fn address(number: usize) -> IpAddr {
        Ipv4Addr::from(number as u32).into()
    }

    #[test]
    fn a_full_list_keeps_the_peers_that_are_still_refused() {
        let mut peers = RefusedPeers::default();
        assert!((0..MAX_PEERS).all(|number| peers.add(address(number), &REQUEST, 0) == Added::New));
        assert_eq!(peers.add(address(MAX_PEERS), &REQUEST, 1), Added::ListIsFull);
        assert_eq!(peers.add(address(7), &REQUEST, 2), Added::Known);
        assert_eq!(peers.add(address(MAX_PEERS), &REQUEST, GONE_AFTER_MS), Added::New);

        let mut listed = Vec::from_iter(peers.list(GONE_AFTER_MS).into_iter().map(|it| (it.address, it.requests)));
        listed.sort();
        assert_eq!(listed, [("0.0.0.7".to_owned(), 2), ("0.0.3.232".to_owned(), 1)]);
        assert_eq!(peers.list(GONE_AFTER_MS + KEEP_MS), []);
    }
}

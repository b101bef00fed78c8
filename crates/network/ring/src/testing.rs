//! Creates members for the tests of this crate.

use flamestore_config::Role;

use crate::member::{Member, MemberState, PROTOCOL};

pub(crate) fn ingester(id: &str) -> Member {
    Member {
        id: id.into(),
        roles: vec![Role::Ingester],
        grpc_address: format!("{id}:9095"),
        http_address: format!("{id}:4040"),
        zone: String::new(),
        state: MemberState::Active,
        started_ms: 1,
        heartbeat_ms: 0,
        version: "test".into(),
        protocol: PROTOCOL,
        ..Member::default()
    }
}

pub(crate) fn in_zone(id: &str, zone: &str) -> Member {
    Member { zone: zone.into(), ..ingester(id) }
}

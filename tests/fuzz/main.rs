//! Fuzzes the target that `FLAMESTORE_FUZZ_TARGET` names.
#![no_main]

// Records are private to the engine, which has their property tests.
#[path = "../../crates/storage/engine/src/record.rs"]
#[expect(dead_code, reason = "the target only decodes and encodes")]
mod record;
mod targets;

use std::sync::LazyLock;

use bytes::Bytes;
use libfuzzer_sys::fuzz_target;

use record::Logged;
use targets::{Check, TARGETS};

static CHECK: LazyLock<Check> = LazyLock::new(|| {
    let wanted = std::env::var("FLAMESTORE_FUZZ_TARGET").expect("the name of a target");
    TARGETS
        .iter()
        .chain([&("record", log_record as Check)])
        .find(|(name, _)| *name == wanted)
        .expect("a known target")
        .1
});

fuzz_target!(|bytes: &[u8]| CHECK(bytes));

/// Log records. A decoded record must be the same after it is encoded and decoded again.
fn log_record(bytes: &[u8]) {
    let Ok(logged) = Logged::decode(Bytes::copy_from_slice(bytes)) else { return };
    let epoch = logged.epoch;
    let tenant = logged.tenant.clone();
    let Ok(profile) = logged.into_profile() else { return };
    let written = Bytes::from(record::encode(epoch, &tenant, &profile).concat());
    let Ok(again) = Logged::decode(written) else { panic!("cannot decode an encoded record") };
    assert_eq!((again.epoch, &again.tenant), (epoch, &tenant));
    let Ok(again) = again.into_profile() else { panic!("cannot decode an encoded record") };
    assert_eq!(
        (again.profile_id, again.time_nanos, &again.raw),
        (profile.profile_id, profile.time_nanos, &profile.raw)
    );
    assert_eq!(again.series.len(), profile.series.len());
    for (again, series) in again.series.iter().zip(&profile.series) {
        assert_eq!((&again.labels, again.group, again.column), (&series.labels, series.group, series.column));
    }
}

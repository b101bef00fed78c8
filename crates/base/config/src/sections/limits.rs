//! The keys of the default limits, from the table in `flamestore-limits`.

use flamestore_limits::{Effect, LimitSpec, Limits, SPECS};

use crate::key::{Key, KeyKind, KeyStatus, active};
use crate::setting::Section;
use crate::values::ConfigValues;

impl Section for Limits {
    fn keys() -> Vec<Key> {
        SPECS.iter().map(key).collect()
    }

    fn read(values: &ConfigValues, _: &mut Vec<String>) -> Self {
        values.limits.clone()
    }
}

fn key(spec: &LimitSpec) -> Key {
    let key = active(spec.path, spec.flag.unwrap_or("")).described(KeyKind::Limit(spec.kind), "", spec.doc);
    match spec.effect {
        Effect::Enforced => key,
        Effect::NotYet(why) => key.not_yet(why),
        Effect::None(why) => Key { status: KeyStatus::NoEffect(why), ..key },
    }
}

//! Resolves a short name such as `cpu` to a stored profile type.

use flamestore_model::ProfileType;
use flamestore_model::labels::names;
use flamestore_proto::querier::v1::{SeriesRequest, SeriesResponse};

use crate::client::Client;
use crate::failure::Failure;
use crate::shown;
use crate::times::Range;

/// Help text for all commands with a profile type.
pub(crate) const HELP: &str = "Profile type: a word such as cpu, wall, alloc_space, memory or goroutine, or a complete \
                               type from `flamectl types`. Default: cpu, or the only stored type";

/// Default profile type.
const DEFAULT: &str = "cpu";

/// The longest usual duration of a profile, in milliseconds.
const MAX_PROFILE_MS: i64 = 300_000;

/// Common aliases of sample types. The first sample type that is stored is used.
const SAYINGS: &[(&str, &[&str])] = &[
    ("memory", &["inuse_space", "alloc_space", "alloc_in_new_tlab_bytes"]),
    ("heap", &["inuse_space", "alloc_space", "alloc_in_new_tlab_bytes"]),
    ("alloc_space", &["alloc_in_new_tlab_bytes"]),
    ("alloc_objects", &["alloc_in_new_tlab_objects"]),
    ("goroutine", &["goroutines"]),
    ("goroutines", &["goroutine"]),
    ("mutex", &["delay", "contentions"]),
    ("block", &["delay", "contentions"]),
];

/// Resolves a word to one of the profile types that are stored for a selector. Returns a full id unchanged.
pub(crate) fn resolve(client: &Client, word: Option<&str>, labels: &str, range: Range) -> Result<ProfileType, Failure> {
    if let Some(id) = word.filter(|w| w.contains(':')) {
        return ProfileType::parse(id).map_err(Failure::usage);
    }
    let mut stored = stored(client, labels, range)?;
    if stored.is_empty() {
        // A short range can lie within a profile that starts before it.
        let before = Range { from_ms: range.from_ms.saturating_sub(MAX_PROFILE_MS).max(1), until_ms: range.from_ms };
        stored = self::stored(client, labels, before).unwrap_or_default();
    }
    match (word, stored.as_slice()) {
        (_, []) => Err(shown::nothing(client, labels, range)),
        (Some(word), stored) => choose(word, stored),
        (None, [one]) => Ok(one.clone()),
        (None, stored) => choose(DEFAULT, stored),
    }
}

/// Returns the types of the profiles that start in a range.
fn stored(client: &Client, labels: &str, range: Range) -> Result<Vec<ProfileType>, Failure> {
    let request = SeriesRequest {
        matchers: vec![labels.to_owned()],
        label_names: vec![names::PROFILE_TYPE.to_owned()],
        start: range.from_ms,
        end: range.until_ms,
    };
    let answer: SeriesResponse = client.call("querier.v1.QuerierService/Series", &request)?;
    let pairs = answer.labels_set.iter().flat_map(|set| &set.labels);
    let ids = pairs.filter(|pair| pair.name == names::PROFILE_TYPE).map(|pair| pair.value.as_str());
    Ok(ids.filter_map(|id| ProfileType::parse(id).ok()).collect())
}

/// Finds a type by its sample type, by an alias, or by its name if only one type has that name.
fn choose(word: &str, stored: &[ProfileType]) -> Result<ProfileType, Failure> {
    let list = |types: &[&ProfileType]| types.iter().map(|t| format!("\n  {t}")).collect::<String>();
    let others = SAYINGS.iter().find(|(saying, _)| *saying == word).map_or(&[][..], |(_, others)| others);
    for sample_type in std::iter::once(&word).chain(others) {
        let called = |t: &&ProfileType| t.sample_type == *sample_type && (!is_lock(word) || t.name == word);
        let mut found: Vec<&ProfileType> = stored.iter().filter(called).collect();
        found.dedup();
        match found.as_slice() {
            [] => {}
            [one] => return Ok((*one).clone()),
            several => {
                return Err(Failure::usage(format!(
                    "{word:?} matches several profile types: select one with --type:{}",
                    list(several)
                )));
            }
        }
    }
    let named: Vec<&ProfileType> = stored.iter().filter(|t| t.name == word).collect();
    match named.as_slice() {
        [one] => Ok((*one).clone()),
        [] => Err(Failure::nothing(format!(
            "there is no profile type {word:?}: select another one with --type:{}",
            list(&stored.iter().collect::<Vec<_>>())
        ))),
        several => {
            Err(Failure::usage(format!("{word:?} has several profile types: select one with --type:{}", list(several))))
        }
    }
}

/// Whether the word is `block` or `mutex`. Their profiles have the same sample types.
fn is_lock(word: &str) -> bool {
    matches!(word, "mutex" | "block")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::failure::Exit;

    fn stored(ids: &[&str]) -> Vec<ProfileType> {
        ids.iter().map(|id| ProfileType::parse(id).unwrap()).collect()
    }

    #[test]
    fn a_word_means_the_stored_type_that_is_called_so() {
        let all = stored(&[
            "process_cpu:cpu:nanoseconds:cpu:nanoseconds",
            "process_cpu:samples:count:cpu:nanoseconds",
            "memory:inuse_space:bytes:space:bytes",
            "memory:alloc_space:bytes:space:bytes",
            "mutex:delay:nanoseconds:contentions:count",
            "block:delay:nanoseconds:contentions:count",
            "goroutines:goroutine:count:goroutine:count",
        ]);
        for (word, name, sample_type) in [
            ("cpu", "process_cpu", "cpu"),
            ("memory", "memory", "inuse_space"),
            ("alloc_space", "memory", "alloc_space"),
            ("mutex", "mutex", "delay"),
            ("block", "block", "delay"),
            ("goroutines", "goroutines", "goroutine"),
        ] {
            let found = choose(word, &all).unwrap();
            assert_eq!((&*found.name, &*found.sample_type), (name, sample_type), "{word}");
        }
    }

    #[test]
    fn a_word_that_means_none_or_several_lists_what_there_is() {
        let all = stored(&["mutex:delay:nanoseconds:contentions:count", "block:delay:nanoseconds:contentions:count"]);
        let several = choose("delay", &all).unwrap_err();
        assert_eq!(several.exit, Exit::Usage);
        assert!(several.message.contains("block:delay:nanoseconds:contentions:count"), "{several}");
        let none = choose("cpu", &all).unwrap_err();
        assert_eq!(none.exit, Exit::Nothing);
        assert!(none.message.contains("mutex:delay"), "{none}");
    }
}

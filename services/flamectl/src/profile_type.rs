//! Resolves a word such as `cpu` to a stored profile type, by the rules that the server uses.

use flamestore_model::labels::names;
use flamestore_model::meaning::most_useful;
use flamestore_model::query_text::{hidden_label_hint, hidden_selector};
use flamestore_model::senders::{LONGEST_PROFILE_NANOS, USUAL_DURATION_MS};
use flamestore_model::short_types::{ChosenType, StoredTypes, UncountedServices};
use flamestore_model::{MillisRange, ProfileType, TypeWanted};
use flamestore_proto::querier::v1::{SeriesRequest, SeriesResponse};
use serde::Deserialize;

use crate::client::Client;
use crate::columns::plain;
use crate::failure::Failure;
use crate::shown;

/// Help text for all commands with a profile type.
pub(crate) const HELP: &str = "Profile type: a word such as cpu, wall, alloc_space, memory or goroutine, or a complete \
                               type from `flamectl types`. Default: cpu, then wall, then the only stored type";

/// The meaning of a word for a selection.
pub(crate) struct ResolvedType {
    pub(crate) profile_type: ProfileType,
    /// The word to send instead of the type, if the server adds up several types for it.
    pub(crate) short_type: Option<String>,
    pub(crate) left_out: Vec<UncountedServices>,
}

/// A side in the response of `/api/v1/query/parse`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ParsedSide {
    short_type: Option<String>,
    #[serde(default)]
    left_out: Vec<UncountedServices>,
}

#[derive(Deserialize)]
struct Parsed {
    sides: [ParsedSide; 1],
}

/// Resolves a word to one of the profile types that are stored for a selector. Returns a full id unchanged.
pub(crate) fn resolve(
    client: &Client,
    word: Option<&str>,
    labels: &str,
    range: MillisRange,
) -> Result<ResolvedType, Failure> {
    let wanted = TypeWanted::parse(word).map_err(Failure::usage)?;
    if let TypeWanted::Exact(profile_type) = wanted {
        return Ok(ResolvedType { profile_type, short_type: None, left_out: Vec::new() });
    }
    let mut stored = stored(client, labels, range)?;
    if stored.is_empty() {
        // A short range can lie within a profile.
        let from_ms = range.from_ms.saturating_sub(LONGEST_PROFILE_NANOS / 1_000_000).max(1);
        let around = MillisRange { from_ms, until_ms: range.until_ms.saturating_add(USUAL_DURATION_MS) };
        stored = self::stored(client, labels, around).unwrap_or_default();
    }
    if stored.is_empty() {
        return Err(hidden_label(client, labels, range).unwrap_or_else(|| shown::nothing(client, labels, range)));
    }
    let ChosenType { profile_type, left_out, .. } = choose(&wanted, &stored)?;
    let mut resolved = ResolvedType { profile_type, short_type: None, left_out };
    // Whether the further types can be added depends on the times of their profiles. Other servers cannot add them.
    if !resolved.left_out.is_empty()
        && let Some(ParsedSide { short_type: Some(word), left_out }) = parsed(client, word, labels, range)
    {
        resolved.short_type = Some(word);
        resolved.left_out = left_out;
    }
    Ok(resolved)
}

/// Returns the type that a file names as its default, or else its most useful one if the default of services is missing.
pub(crate) fn of_file(
    client: &Client,
    default_sample_type: &str,
    labels: &str,
    range: MillisRange,
) -> Result<Option<String>, Failure> {
    let stored = stored(client, labels, range)?;
    let all = stored.all();
    let has_usual = TypeWanted::parse(None).is_ok_and(|usual| choose(&usual, &stored).is_ok());
    let named = all.iter().find(|one| one.sample_type == default_sample_type);
    Ok(named.or_else(|| most_useful(&all)).filter(|_| !has_usual).map(ToString::to_string))
}

/// Returns the stored type that a query of some profiles would show. The word `None` is the default of services.
pub(crate) fn shown(
    client: &Client,
    word: Option<&str>,
    labels: &str,
    range: MillisRange,
) -> Result<Option<ProfileType>, Failure> {
    let stored = stored(client, labels, range)?;
    let chosen = TypeWanted::parse(word).ok().and_then(|wanted| choose(&wanted, &stored).ok());
    Ok(chosen.map(|chosen| chosen.profile_type))
}

/// Returns the failure for a selector without profiles whose service is the value of a stored label `service`.
fn hidden_label(client: &Client, labels: &str, range: MillisRange) -> Option<Failure> {
    let hidden = hidden_selector(&labels.replace("service_name=", "service="))?;
    let types = stored(client, &hidden.to_string(), range).ok()?.all();
    let hint = hidden_label_hint(&hidden, most_useful(&types)?);
    Some(Failure::nothing(format!("there are no profiles of {labels} from {range}; {hint}")))
}

fn parsed(client: &Client, word: Option<&str>, labels: &str, range: MillisRange) -> Option<ParsedSide> {
    let parameters = form_urlencoded::Serializer::new(String::new())
        .append_pair("query", &format!("{}{labels}", word.unwrap_or_default()))
        .append_pair("from", &range.from_ms.to_string())
        .append_pair("until", &range.until_ms.to_string())
        .finish();
    let response = client.get(&format!("/api/v1/query/parse?{parameters}")).ok()?;
    serde_json::from_str(&response).ok().map(|Parsed { sides: [side] }| side)
}

/// Warns of the other types that a word means.
pub(crate) fn note_left_out(left_out: &[UncountedServices]) {
    for one in left_out {
        note!("flamectl: warning: {}", plain(&one.note()));
    }
}

/// Returns the types of the profiles that start in a range.
fn stored(client: &Client, labels: &str, range: MillisRange) -> Result<StoredTypes, Failure> {
    let request = SeriesRequest {
        matchers: vec![labels.to_owned()],
        label_names: StoredTypes::labels(),
        start: range.from_ms,
        end: range.until_ms,
    };
    let answer: SeriesResponse = client.call("querier.v1.QuerierService/Series", &request)?;
    let mut stored = StoredTypes::default();
    for set in &answer.labels_set {
        let value = |name: &str| set.labels.iter().find(|pair| pair.name == name).map_or("", |pair| &pair.value);
        stored.add(value(names::SERVICE_NAME), value(names::PROFILE_TYPE));
    }
    Ok(stored)
}

fn choose(wanted: &TypeWanted, stored: &StoredTypes) -> Result<ChosenType, Failure> {
    let all = stored.all();
    if let Some(chosen) = wanted.choose(stored).ok().filter(|chosen| all.contains(&chosen.profile_type)) {
        return Ok(chosen);
    }
    let word = match (wanted, all.first()) {
        (TypeWanted::Short(word), _) => word,
        (_, Some(only)) if all.len() == 1 => {
            return Ok(ChosenType::only(only.clone()));
        }
        _ => "cpu",
    };
    let list = |types: &[&ProfileType]| types.iter().map(|one| format!("\n  {one}")).collect::<String>();
    let named: Vec<&ProfileType> = all.iter().filter(|one| one.sample_type == word || one.name == word).collect();
    if named.len() > 1 {
        let types = list(&named);
        return Err(Failure::usage(format!("{word:?} matches several profile types: select one with --type:{types}")));
    }
    let types = list(&Vec::from_iter(&all));
    Err(Failure::nothing(format!("there is no profile type {word:?}: select another one with --type:{types}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::failure::Exit;

    const MUTEX: &str = "mutex:delay:nanoseconds:contentions:count";
    const BLOCK: &str = "block:delay:nanoseconds:contentions:count";

    fn chosen(word: Option<&str>, ids: &[&str]) -> Result<String, Failure> {
        let mut stored = StoredTypes::default();
        ids.iter().for_each(|id| stored.add("shop", id));
        choose(&TypeWanted::parse(word).unwrap(), &stored).map(|chosen| chosen.profile_type.to_string())
    }

    #[test]
    fn the_only_stored_type_is_the_default() {
        assert_eq!(chosen(None, &[MUTEX]).unwrap(), MUTEX);
        assert_eq!(chosen(None, &[MUTEX, BLOCK]).unwrap_err().exit, Exit::Nothing);
    }

    #[test]
    fn a_word_that_means_none_or_several_lists_what_there_is() {
        let several = chosen(Some("delay"), &[MUTEX, BLOCK]).unwrap_err();
        assert_eq!(several.exit, Exit::Usage);
        assert!(several.message.contains(BLOCK), "{several}");
        let none = chosen(Some("cpu"), &[MUTEX, BLOCK]).unwrap_err();
        assert_eq!(none.exit, Exit::Nothing);
        assert!(none.message.contains(MUTEX), "{none}");
    }
}

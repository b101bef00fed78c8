//! The secrets of a credential: hashes of tokens and of passwords.

use std::ops::RangeInclusive;
use std::sync::Arc;

use chrono::{DateTime, NaiveDate, NaiveDateTime, NaiveTime};
use ring::digest::{SHA256, digest};
use ring::rand::{SecureRandom, SystemRandom};

use crate::document::SecretEntry;
use crate::error::{CredentialsError, fail};
use crate::files::Files;

/// The longest token. A session cookie with it stays below the 4 KiB that browsers store.
pub(crate) const MAX_TOKEN_BYTES: usize = 2048;
/// Shorter tokens can be guessed, because their checks are not slowed down.
pub(crate) const STRONG_TOKEN_BYTES: usize = 16;
/// A check of the highest cost takes seconds.
const BCRYPT_COSTS: RangeInclusive<u32> = 4..=16;

pub(crate) type Sha256 = [u8; 32];

/// The stored form of a secret.
#[derive(PartialEq, Eq)]
pub(crate) enum Verifier {
    Token(Sha256),
    Password(Arc<str>),
}

pub(crate) struct Secret {
    pub verifier: Verifier,
    /// The position in `secrets`, from 1.
    pub label: Arc<str>,
    /// Whether the token is known to be short.
    pub is_weak: bool,
    expires_ms: Option<i64>,
}

impl Secret {
    pub(crate) fn read(entry: &SecretEntry, position: usize, files: &mut Files) -> Result<Self, CredentialsError> {
        let (verifier, is_weak) = match (&entry.sha256, &entry.file, &entry.bcrypt) {
            (Some(hex), None, None) => (Verifier::Token(parse_sha256(hex)?), false),
            (None, Some(path), None) => files.parse(path, parse_token)?,
            (None, None, Some(hash)) => (Verifier::Password(parse_bcrypt(hash)?), false),
            _ => return fail("a secret needs exactly one of `sha256`, `file` and `bcrypt`"),
        };
        let expires_ms = entry.expires.as_deref().map(parse_expiry).transpose()?;
        Ok(Secret { verifier, label: position.to_string().into(), is_weak, expires_ms })
    }

    pub(crate) fn has_expired(&self, now_ms: i64) -> bool {
        self.expires_ms.is_some_and(|end| now_ms >= end)
    }

    pub(crate) fn password_hash(&self) -> Option<&Arc<str>> {
        match &self.verifier {
            Verifier::Password(hash) => Some(hash),
            Verifier::Token(_) => None,
        }
    }
}

fn parse_sha256(hex: &str) -> Result<Sha256, CredentialsError> {
    let digits: Option<Vec<u8>> = hex.chars().map(|c| c.to_digit(16).map(|digit| digit as u8)).collect();
    let Some(digits) = digits.filter(|digits| digits.len() == 64) else {
        return fail("`sha256` must be the hash of the token, as 64 hexadecimal digits: `flamectl token` prints it");
    };
    let hash = std::array::from_fn(|i| (digits[2 * i] << 4) | digits[2 * i + 1]);
    if hash == sha256(b"") || hash == sha256(b"\n") {
        return fail("`sha256` is the hash of an empty token");
    }
    Ok(hash)
}

/// Returns the verifier of the token in a file, and whether the token is weak.
fn parse_token(text: &str) -> Result<(Verifier, bool), CredentialsError> {
    match text.trim() {
        "" => fail("the file is empty"),
        token if token.contains(char::is_control) => fail("the file must have only the token, on one line"),
        token if token.len() > MAX_TOKEN_BYTES => fail(format!("the token has more than {MAX_TOKEN_BYTES} bytes")),
        token => Ok((Verifier::Token(sha256(token.as_bytes())), token.len() < STRONG_TOKEN_BYTES)),
    }
}

fn parse_bcrypt(hash: &str) -> Result<Arc<str>, CredentialsError> {
    match hash.parse::<bcrypt::HashParts>() {
        Ok(parts) if BCRYPT_COSTS.contains(&parts.get_cost()) => Ok(hash.into()),
        Ok(_) => fail(format!("the cost of `bcrypt` must be {} to {}", BCRYPT_COSTS.start(), BCRYPT_COSTS.end())),
        Err(_) => fail("`bcrypt` must be a hash of 60 characters: the text after the colon of `htpasswd -nBC 10 NAME`"),
    }
}

/// Parses the value of `expires` into milliseconds since the epoch. A date means its start, and the default zone is UTC.
///
/// # Errors
/// The text is neither a date nor a timestamp.
pub fn parse_expiry(text: &str) -> Result<i64, CredentialsError> {
    let in_utc = || {
        let date = || text.parse::<NaiveDate>().map(|date| date.and_time(NaiveTime::MIN));
        text.replacen(' ', "T", 1).parse::<NaiveDateTime>().or_else(|_| date()).map(|t| t.and_utc().timestamp_millis())
    };
    // The parser also accepts short years, and would read `01-03-27` as a date in the year 1.
    let has_year = text.split_once('-').is_some_and(|(year, _)| year.len() == 4);
    match DateTime::parse_from_rfc3339(text).map(|time| time.timestamp_millis()).or_else(|_| in_utc()) {
        Ok(ms) if has_year => Ok(ms),
        _ => fail("`expires` must be a date or a timestamp, such as 2027-03-01 or 2027-03-01T12:00:00Z"),
    }
}

pub(crate) fn sha256(bytes: &[u8]) -> Sha256 {
    let hash = digest(&SHA256, bytes);
    std::array::from_fn(|i| hash.as_ref()[i])
}

/// Returns the value of `sha256` for a token.
pub fn token_sha256(token: &str) -> String {
    hex(&sha256(token.as_bytes()))
}

/// Returns a token of 256 random bits. Its prefix lets secret scanners recognise it.
///
/// # Errors
/// The system has no randomness.
pub fn new_token() -> Result<String, CredentialsError> {
    Ok(format!("fst_{}", hex(&random::<32>()?)))
}

/// Returns unpredictable bytes. They come from the system, because a seeded generator must not make secrets.
pub(crate) fn random<const N: usize>() -> Result<[u8; N], CredentialsError> {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes).map_or_else(|_| fail("the system provides no random numbers"), |()| Ok(bytes))
}

pub(crate) fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expiry_is_a_date_or_a_timestamp() {
        const MARCH_FIRST: i64 = 1_803_859_200_000;
        for (text, seconds) in [
            ("2027-03-01", 0),
            ("2027-03-01T00:01:00Z", 60),
            ("2027-03-01T02:00:00+01:00", 3600),
            ("2027-03-01 00:00:05", 5),
            ("2027-03-01T00:00:05", 5),
        ] {
            assert_eq!(parse_expiry(text), Ok(MARCH_FIRST + seconds * 1000), "{text}");
        }
        for text in ["", "90d", "now", "2027", "2027-02-30", "01-03-27", "03/01/2027", "1803859200"] {
            assert!(parse_expiry(text).is_err(), "{text}");
        }
    }

    #[test]
    fn the_hash_of_a_token_is_that_of_sha256sum() {
        let hash = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(token_sha256("abc"), hash);
        assert_eq!(parse_sha256(&hash.to_uppercase()), Ok(sha256(b"abc")));
    }
}

//! The public keys of an issuer (RFC 7517), and the signature algorithms that each type of key allows (RFC 7518).

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use ring::signature::{RsaPublicKeyComponents, UnparsedPublicKey};
use serde::Deserialize;

use crate::error::{CredentialsError, fail};
use crate::jwt::Jwt;
use crate::scheme::Scheme;

/// A JWT without a key id is tried with each key, so their number has a bound.
const MAX_KEYS: usize = 128;
const MIN_RSA_BYTES: usize = 2048 / 8;

#[derive(Deserialize)]
struct Jwk {
    kty: String,
    kid: Option<String>,
    alg: Option<String>,
    #[serde(rename = "use")]
    usage: Option<String>,
    key_ops: Option<Vec<String>>,
    crv: Option<String>,
    n: Option<String>,
    e: Option<String>,
    x: Option<String>,
    y: Option<String>,
}

enum Material {
    Rsa(RsaPublicKeyComponents<Vec<u8>>),
    Curve { name: String, point: Vec<u8> },
}

struct Key {
    id: Option<String>,
    /// The only algorithm of the key, if the issuer names one.
    algorithm: Option<String>,
    material: Material,
}

impl Key {
    /// Returns `None` for a key that cannot verify supported signatures.
    fn of(jwk: Jwk) -> Option<Key> {
        let verifies = jwk.usage.is_none_or(|usage| usage == "sig")
            && jwk.key_ops.is_none_or(|operations| operations.iter().any(|operation| operation == "verify"))
            && jwk.alg.as_deref().is_none_or(|algorithm| Scheme::of(algorithm).is_some());
        let bytes = |text: Option<String>| BASE64_URL_SAFE_NO_PAD.decode(text?.trim_end_matches('=')).ok();
        // Some issuers write a leading zero.
        let number = |text| Some(bytes(text)?.into_iter().skip_while(|byte| *byte == 0).collect::<Vec<u8>>());
        let material = match (jwk.kty.as_str(), jwk.crv.as_deref()) {
            ("RSA", _) => {
                let n = number(jwk.n).filter(|n| n.len() >= MIN_RSA_BYTES)?;
                Material::Rsa(RsaPublicKeyComponents { n, e: number(jwk.e)? })
            }
            ("EC", Some(name @ ("P-256" | "P-384"))) => {
                let length = if name == "P-256" { 32 } else { 48 };
                let x = padded(number(jwk.x)?, length)?;
                let y = padded(number(jwk.y)?, length)?;
                // The first byte marks an uncompressed point.
                Material::Curve { name: name.to_owned(), point: [vec![4], x, y].concat() }
            }
            ("OKP", Some(name @ "Ed25519")) => Material::Curve { name: name.to_owned(), point: bytes(jwk.x)? },
            _ => return None,
        };
        verifies.then_some(Key { id: jwk.kid, algorithm: jwk.alg, material })
    }

    fn has_signed(&self, jwt: &Jwt<'_>) -> bool {
        if self.algorithm.as_ref().is_some_and(|only| *only != jwt.algorithm) {
            return false;
        }
        let (message, signature) = (jwt.signed.as_bytes(), &jwt.signature);
        match (&self.material, Scheme::of(&jwt.algorithm)) {
            (Material::Rsa(key), Some(Scheme::Rsa(parameters))) => key.verify(parameters, message, signature).is_ok(),
            (Material::Curve { name, point }, Some(Scheme::Curve(curve, algorithm))) if name == curve => {
                UnparsedPublicKey::new(*algorithm, point).verify(message, signature).is_ok()
            }
            _ => false,
        }
    }
}

/// Some issuers leave out the leading zeros of a coordinate. Returns `None` if it is too long.
fn padded(number: Vec<u8>, length: usize) -> Option<Vec<u8>> {
    Some([vec![0; length.checked_sub(number.len())?], number].concat())
}

/// The result of checking the signature of a JWT.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Signed {
    Yes,
    /// The JWT names a key of the set, and that key has not signed it.
    No,
    /// A newer set may have the key.
    UnknownKey,
}

pub(crate) struct KeySet(Vec<Key>);

impl KeySet {
    /// Parses a JWK set. Keys of other types or for other purposes are skipped.
    pub(crate) fn parse(text: &str) -> Result<KeySet, CredentialsError> {
        #[derive(Deserialize)]
        struct Set {
            keys: Vec<serde_json::Value>,
        }
        let Ok(set) = serde_json::from_str::<Set>(text) else {
            return fail("this is not a JWK set, which is JSON with `keys`: use the `jwks_uri` of the issuer");
        };
        let keys: Vec<Key> =
            set.keys.into_iter().filter_map(|jwk| Key::of(serde_json::from_value(jwk).ok()?)).collect();
        match keys.len() {
            0 => fail("the JWK set has no key for signatures with RSA (2048 bits or more), P-256, P-384 or Ed25519"),
            1..=MAX_KEYS => Ok(KeySet(keys)),
            _ => fail(format!("the JWK set has more than {MAX_KEYS} keys")),
        }
    }

    pub(crate) fn check(&self, jwt: &Jwt<'_>) -> Signed {
        let is_named = |key: &Key| key.id.is_some() && key.id == jwt.key_id;
        let may_fit = |key: &&Key| is_named(key) || key.id.is_none() || jwt.key_id.is_none();
        if self.0.iter().filter(may_fit).any(|key| key.has_signed(jwt)) {
            Signed::Yes
        } else if self.0.iter().any(is_named) {
            Signed::No
        } else {
            Signed::UnknownKey
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_coordinate_without_its_leading_zero_gets_it_back() {
        let [x, y] = [31, 32].map(|length| BASE64_URL_SAFE_NO_PAD.encode(vec![7; length]));
        let text = serde_json::json!({"keys": [{"kty": "EC", "crv": "P-256", "x": x, "y": y}]}).to_string();
        let KeySet(keys) = KeySet::parse(&text).unwrap();
        let Material::Curve { point, .. } = &keys[0].material else { panic!("the key is not that of a curve") };
        assert_eq!(*point, [vec![4, 0], vec![7; 63]].concat());
    }
}

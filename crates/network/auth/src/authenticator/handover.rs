//! Hands a browser's session over to `flamectl login`: the cookie becomes a code, and the code a token.
//!
//! All three have the same content, so they have the same rights and the same end. Each is sealed for its own
//! [`Purpose`], so none can stand for another.

use std::net::IpAddr;
use std::time::Duration;

use super::{Authenticator, Check};
use crate::login::{Login, no_randomness};
use crate::principal::{AuthMethod, Principal};
use crate::refusal::{AuthRefusal, RefusalReason};
use crate::secret::token_sha256;
use crate::session::{Purpose, SealedCookie};

/// The time that a person has to paste a code.
pub const CODE_LIFETIME: Duration = Duration::from_secs(5 * 60);
/// Lets secret scanners recognise a token.
pub(super) const TOKEN_PREFIX: &str = "fsl_";

impl Authenticator {
    /// Returns a code for the session in a cookie. `challenge` is the [`token_sha256`] of a verifier that only flamectl
    /// knows.
    ///
    /// # Errors
    /// The cookie is not that of a running session.
    pub async fn issue_code(
        &self,
        cookie: &str,
        challenge: &str,
        address: Option<IpAddr>,
    ) -> Result<String, AuthRefusal> {
        let credentials = self.credentials.load_full();
        let check = self.check(&credentials, address);
        let end_ms = check.now_ms.saturating_add(CODE_LIFETIME.as_millis() as i64);
        let purpose = Purpose::Code { challenge: challenge.to_owned(), end_ms };
        let (_, sealed) = check.convert(cookie, Purpose::Cookie, purpose).await?;
        Ok(format!("{end_ms}.{sealed}"))
    }

    /// Returns the bearer token for a code, which any process may have issued.
    ///
    /// # Errors
    /// The code is altered, expired or for another verifier, or its session has ended.
    pub async fn redeem_code(
        &self,
        code: &str,
        verifier: &str,
        address: Option<IpAddr>,
    ) -> Result<(Principal, String), AuthRefusal> {
        let credentials = self.credentials.load_full();
        let check = self.check(&credentials, address);
        let (end_ms, sealed) = code.split_once('.').ok_or_else(wrong_code)?;
        let end_ms = end_ms.parse::<i64>().ok().filter(|end_ms| check.now_ms < *end_ms).ok_or_else(wrong_code)?;
        let purpose = Purpose::Code { challenge: token_sha256(verifier), end_ms };
        match check.convert(sealed, purpose, Purpose::Token).await {
            Ok((principal, sealed)) => Ok((principal, format!("{TOKEN_PREFIX}{sealed}"))),
            Err(refusal) if refusal.reason == RefusalReason::SessionEnded => Err(wrong_code()),
            Err(refusal) => Err(refusal),
        }
    }
}

fn wrong_code() -> AuthRefusal {
    RefusalReason::LoginFailed.because("the code is incomplete, has expired, or is for another run of `flamectl login`")
}

impl Check<'_> {
    /// Checks a token without its prefix.
    pub(super) async fn session_token(&self, sealed: &[u8]) -> Result<Principal, AuthRefusal> {
        let session = self.session(str::from_utf8(sealed).unwrap_or_default(), Purpose::Token).await?;
        let secret = Some(session.secret().into());
        Ok(Principal { method: AuthMethod::Token, secret, ..session })
    }

    /// Checks a session, and seals it for another purpose.
    async fn convert(&self, sealed: &str, from: Purpose, to: Purpose) -> Result<(Principal, String), AuthRefusal> {
        let principal = self.session(sealed, from.clone()).await?;
        let converted = SealedCookie::parse_as(sealed, from).and_then(|cookie| self.reseal(&cookie, &to));
        Ok((principal, converted.ok_or_else(no_randomness)?))
    }

    fn reseal(&self, cookie: &SealedCookie, purpose: &Purpose) -> Option<String> {
        let sessions = &self.credentials.sessions;
        if let Some(login) = Login::of_session(self.credentials, cookie, self.now_ms) {
            return sessions.reseal(cookie, login.cookie_key(), purpose);
        }
        let credential = self.credentials.by_name.get(cookie.name.as_str())?;
        credential.secrets.iter().find_map(|secret| sessions.reseal(cookie, &secret.verifier, purpose))
    }
}

//! Finds out who sent a request and what they may do. This crate knows no routes.
//!
//! An [`Authenticator`] reads the credentials file, and turns what a request [presents](Presented) into a [`Principal`]
//! or an [`AuthRefusal`]. No error and no `Debug` output contains a secret. `docs/adr/0019-credentials.md` has the reasons
//! for the design.

mod authenticator;
mod credentials;
mod document;
mod edit;
mod error;
mod files;
mod issuer;
mod jwk;
mod jwt;
mod key_cache;
mod login;
mod logout;
mod network;
mod passwords;
mod presented;
mod principal;
mod refusal;
mod role;
mod scheme;
mod secret;
mod session;
mod settings;

pub use authenticator::{Authenticator, CODE_LIFETIME, REVOKE_AFTER};
pub use edit::{NewCredential, NewSecret};
pub use error::CredentialsError;
pub use login::{ATTEMPT_LIFETIME, FinishedLogin, LoginAccount, LoginReply, NewSession, Provider, StartedLogin};
pub use logout::{Logouts, SessionId};
pub use network::{CallIssuer, IssuerRequest, IssuerResponse};
pub use presented::{DATADOG_KEY_HEADER, ID_TOKEN_HEADER, Presented};
pub use principal::{AuthMethod, Principal, TenantScope, User};
pub use refusal::{AuthRefusal, RefusalReason};
pub use role::AccessRole;
pub use secret::{new_token, parse_expiry, token_sha256};
pub use session::SESSION_LIFETIME;
pub use settings::AuthSettings;

//! The settings with which credentials are loaded.

use std::path::PathBuf;
use std::sync::Arc;

use flamestore_clock::Clock;

use crate::network::CallIssuer;

pub struct AuthSettings {
    /// The credentials file.
    pub file: PathBuf,
    /// A further key for session cookies. Sessions work across processes and restarts without it.
    pub session_key_file: Option<PathBuf>,
    /// The codes and tokens of `flamectl login` are bound to it. It can be empty.
    pub external_url: String,
    pub multitenancy: bool,
    pub clock: Arc<dyn Clock>,
    pub call: CallIssuer,
}

//! The files with the tokens of `flamectl login`.

use std::io::{self, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::PathBuf;
use std::{env, fs};

use flamestore_auth::token_sha256;
use tempfile::NamedTempFile;

use crate::failure::Failure;

/// The file for one server. Its name is the hash of the URL, so another scheme, host, port or prefix gets no token.
pub(crate) struct TokenFile {
    folder: PathBuf,
    path: PathBuf,
}

impl TokenFile {
    /// Returns `None` if the environment names no folder.
    pub(crate) fn of(url: &str) -> Option<TokenFile> {
        let config = variable("XDG_CONFIG_HOME").or_else(|| Some(variable("HOME")?.join(".config")));
        let folder = variable("FLAMESTORE_LOGINS").or_else(|| Some(config?.join("flamectl/logins")))?;
        Some(TokenFile { path: folder.join(token_sha256(url)), folder })
    }

    /// An unreadable file counts as none, because services often run with the home folder of another user.
    pub(crate) fn read(&self) -> Option<String> {
        fs::read_to_string(&self.path).ok()
    }

    pub(super) fn write(&self, token: &str) -> Result<(), Failure> {
        self.replace(token).map_err(|e| self.failure(&e))
    }

    /// Returns whether there was a file.
    pub(super) fn remove(&self) -> Result<bool, Failure> {
        match fs::remove_file(&self.path) {
            Ok(()) => Ok(true),
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(false),
            Err(e) => Err(self.failure(&e)),
        }
    }

    /// A temporary file has the mode 0600 from its start.
    fn replace(&self, token: &str) -> io::Result<()> {
        fs::DirBuilder::new().recursive(true).mode(0o700).create(&self.folder)?;
        let mut file = NamedTempFile::new_in(&self.folder)?;
        file.write_all(token.as_bytes())?;
        file.persist(&self.path)?;
        Ok(())
    }

    fn failure(&self, error: &io::Error) -> Failure {
        Failure::file(&self.path.display().to_string(), error)
    }
}

fn variable(name: &str) -> Option<PathBuf> {
    env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from)
}

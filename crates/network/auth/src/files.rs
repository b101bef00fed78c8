//! Reads the credentials file and the files that it names, and notices changes of their content.

use std::fs::File;
use std::io::{ErrorKind, Read};
use std::path::{Path, PathBuf};

use flamestore_codec::text;
use ring::digest::{Context, SHA256};

use crate::error::{CredentialsError, fail};

const MAX_FILE_BYTES: u64 = 16 << 20;

/// Reads the files of one load, and hashes their content.
pub(crate) struct Files {
    /// The base of relative paths in the credentials file.
    directory: PathBuf,
    content: Context,
}

impl Files {
    pub(crate) fn beside(credentials: &Path) -> Self {
        Files {
            directory: credentials.parent().map(Path::to_owned).unwrap_or_default(),
            content: Context::new(&SHA256),
        }
    }

    /// Reads a file. The error does not have the path.
    pub(crate) fn bytes(&mut self, path: &Path) -> Result<Vec<u8>, CredentialsError> {
        let bytes = read(path).or_else(|error| fail(format!("the file cannot be read: {error}")))?;
        let length = bytes.len() as u64;
        if length > MAX_FILE_BYTES {
            return fail(format!("the file has more than {MAX_FILE_BYTES} bytes"));
        }
        self.content.update(&length.to_be_bytes());
        self.content.update(&bytes);
        Ok(bytes)
    }

    /// Reads and parses a text file that the credentials file names.
    pub(crate) fn parse<T>(
        &mut self,
        written: &str,
        parse: impl FnOnce(&str) -> Result<T, CredentialsError>,
    ) -> Result<T, CredentialsError> {
        let path = self.directory.join(written);
        let parsed = self.bytes(&path).and_then(|bytes| parse(&decode_text(&bytes)?));
        // Other text may be a secret that was written in place of its path.
        let is_path = written.starts_with(['/', '.']) || path.exists();
        parsed.map_err(|error| if is_path { error.at(path.display()) } else { error })
    }

    /// Returns whether a file that the credentials file names is absent or has only white space. That counts as content.
    pub(crate) fn is_blank(&mut self, written: &str) -> bool {
        let is_blank = match read(&self.directory.join(written)) {
            Ok(bytes) => decode_text(&bytes).is_ok_and(|text| text.trim().is_empty()),
            Err(error) => error.kind() == ErrorKind::NotFound,
        };
        self.content.update(&[is_blank.into()]);
        is_blank
    }

    /// Returns a hash of everything that was read.
    pub(crate) fn fingerprint(self) -> Vec<u8> {
        self.content.finish().as_ref().to_vec()
    }
}

/// Reads at most one byte more than the limit.
fn read(path: &Path) -> std::io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

pub(crate) fn decode_text(bytes: &[u8]) -> Result<String, CredentialsError> {
    text::decode(bytes).or_else(|error| fail(error.to_string()))
}

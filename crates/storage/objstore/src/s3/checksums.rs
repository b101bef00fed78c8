//! Adds checksums to uploads once the store has asked for them.
//!
//! A bucket with a default retention of Object Lock refuses uploads without a checksum. Some other stores refuse those
//! with one, so it is not sent from the start.

use std::sync::OnceLock;

use object_store::Error;
use object_store::aws::{AmazonS3, AmazonS3Builder, Checksum};

pub(crate) struct Checksums {
    builder: AmazonS3Builder,
    client: OnceLock<Option<AmazonS3>>,
}

impl Checksums {
    /// The signature of a request needs the SHA-256 of its body anyway.
    pub(super) fn new(builder: AmazonS3Builder) -> Self {
        Checksums { builder: builder.with_checksum_algorithm(Checksum::SHA256), client: OnceLock::new() }
    }

    /// The client that sends checksums. `None` while the store needs none.
    pub(crate) fn client(&self) -> Option<&AmazonS3> {
        self.client.get()?.as_ref()
    }

    /// Turns checksums on if the error of an upload asks for them. Returns whether the upload should be repeated.
    pub(crate) fn turn_on_after(&self, error: &Error) -> bool {
        // The error code differs between stores, but all of them name this header as an alternative.
        let is_asked = error.to_string().to_ascii_lowercase().contains("content-md5");
        is_asked && self.client.get_or_init(|| self.builder.clone().build().ok()).is_some()
    }
}

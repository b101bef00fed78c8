//! Opens the bucket of Pyroscope.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::path::Path;

use bytes::Bytes;
use flamestore_config::sections::Backend;
use flamestore_import::Source;
use flamestore_model::Fault;

use crate::blocks::storage::StorageArgs;
use crate::blocks::store::Store;
use crate::failure::Failure;

/// The default of `storage.filesystem.dir` in Pyroscope 2.x. That of 1.x is also ours.
const DEFAULT_DIR_OF_2X: &str = "./data/v2/shared";

pub(super) fn open(source: Option<&str>, storage: &StorageArgs) -> Result<Store, Failure> {
    let Some(source) = source else { return open_configured(storage) };
    let Some((scheme, rest)) = source.split_once("://").filter(|(scheme, _)| *scheme != "file") else {
        let dir = source.strip_prefix("file://").unwrap_or(source);
        return storage.with(&[("backend", "filesystem"), ("filesystem.dir", dir), ("prefix", "")]).open(None);
    };
    let (backend, name_flag) = match scheme {
        "s3" => ("s3", "s3.bucket-name"),
        "gs" | "gcs" => ("gcs", "gcs.bucket-name"),
        "az" | "azure" => ("azure", "azure.container-name"),
        _ => return Err(Failure::usage(format!("{scheme}:// is unknown: use s3://, gs://, azure:// or a directory"))),
    };
    let (name, prefix) = rest.split_once('/').unwrap_or((rest, ""));
    storage.with(&[("backend", backend), (name_flag, name), ("prefix", prefix.trim_matches('/'))]).open(None)
}

fn open_configured(storage: &StorageArgs) -> Result<Store, Failure> {
    let config = storage.config()?;
    let has_default_dir =
        config.storage.backend == Backend::Filesystem && !config.values.is_given("storage.filesystem.dir");
    if !has_default_dir || !Path::new(DEFAULT_DIR_OF_2X).is_dir() {
        return storage.open(None);
    }
    if config.storage.filesystem_dir.is_dir() {
        let other = config.storage.filesystem_dir.display();
        note!("flamectl: reading {DEFAULT_DIR_OF_2X}; to import {other} too, name it as the source of another import");
    }
    storage.with(&[("filesystem.dir", DEFAULT_DIR_OF_2X)]).open(None)
}

impl Source for Store {
    fn folders(&self, folder: &str) -> Result<Vec<String>, Fault> {
        self.try_wait(self.bucket().list_dirs(folder))
    }

    fn size(&self, key: &str) -> Result<Option<u64>, Fault> {
        Ok(self.try_wait(self.bucket().head(key))?.map(|object| object.bytes))
    }

    fn read(&self, key: &str, range: Range<u64>) -> Result<Bytes, Fault> {
        self.try_wait(self.bucket().get_range(key, range))
    }

    fn scratch(&self) -> io::Result<File> {
        tempfile::tempfile()
    }
}

//! Opens the bucket of Pyroscope.

use std::fs::File;
use std::io;
use std::ops::Range;

use bytes::Bytes;
use flamestore_import::Source;
use flamestore_model::Fault;

use crate::blocks::storage::StorageArgs;
use crate::blocks::store::Store;
use crate::failure::Failure;

pub(super) fn open(source: Option<&str>, storage: &StorageArgs) -> Result<Store, Failure> {
    let Some(source) = source else { return storage.open(None) };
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

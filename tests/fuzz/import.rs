//! Buckets of Pyroscope. Checksums would stop almost every changed input, so the fuzzing build of the reader ignores its own.

use std::ops::Range;

use bytes::Bytes;
use flamestore_import::{ImportedRows, Source, SourceObject};
use flamestore_model::{Fault, Kind};

const V1_FILES: [&str; 9] = [
    "meta.json",
    "index.tsdb",
    "profiles.parquet",
    "index.symdb",
    "stacktraces.symdb",
    "locations.parquet",
    "mappings.parquet",
    "functions.parquet",
    "strings.parquet",
];
/// A small input can claim any number of rows.
const MAX_ROWS: usize = 64;

struct Files(Vec<(&'static str, Bytes)>);

impl Files {
    fn get(&self, key: &str) -> Option<&Bytes> {
        self.0.iter().find(|(name, _)| key.ends_with(name)).map(|(_, bytes)| bytes)
    }
}

impl Source for Files {
    fn folders(&self, _: &str) -> Result<Vec<String>, Fault> {
        Ok(Vec::new())
    }

    fn size(&self, key: &str) -> Result<Option<u64>, Fault> {
        Ok(self.get(key).map(|bytes| bytes.len() as u64))
    }

    fn read(&self, key: &str, range: Range<u64>) -> Result<Bytes, Fault> {
        Ok(self.get(key).expect("only files with a size are read").slice(range.start as usize..range.end as usize))
    }

    fn scratch(&self) -> std::io::Result<std::fs::File> {
        tempfile::tempfile()
    }
}

/// The files of a block, separated by `|||`.
pub(crate) fn v1(mut bytes: &[u8]) {
    let files = V1_FILES.map(|name| {
        let file = &bytes[..bytes.windows(3).position(|word| word == b"|||").unwrap_or(bytes.len())];
        bytes = bytes.get(file.len() + 3..).unwrap_or_default();
        (name, Bytes::copy_from_slice(file))
    });
    check(&Files(files.into()), &SourceObject { key: "block".into(), tenant: Some("a".into()) });
}

pub(crate) fn v2(bytes: &[u8]) {
    check(
        &Files(vec![("block.bin", Bytes::copy_from_slice(bytes))]),
        &SourceObject { key: "block.bin".into(), tenant: None },
    );
}

/// Each profile must be a valid pprof, and each fault must count as damage.
fn check(files: &Files, object: &SourceObject) {
    let read = || {
        for dataset in object.datasets(files)?.unwrap_or_default().iter().take(4) {
            let (_count, mut rows) = (dataset.count_profiles(files), ImportedRows::open(files, dataset)?);
            for _ in 0..MAX_ROWS {
                let Some(row) = rows.next_row()? else { break };
                if let Some(Err(fault)) = rows.pprof(&row)?.map(|pprof| flamestore_pprof::decode(&pprof, 0)) {
                    assert_ne!(fault.id, flamestore_model::FaultId::ProfileMalformed, "{fault}");
                }
            }
        }
        Ok::<_, Fault>(())
    };
    assert!(read().err().is_none_or(|fault| fault.kind == Kind::Corrupt));
}

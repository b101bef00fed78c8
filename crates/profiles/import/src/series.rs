//! The labels of the series of a dataset, from its TSDB index.

use std::collections::HashMap;

use bytes::Bytes;
use flamestore_model::Fault;
use flamestore_model::labels::names;
use flamestore_model::labels::names::UNKNOWN_SERVICE;

use crate::blob::Blob;
use crate::cursor::{Cursor, checked};
use crate::damaged;

const START: &[u8] = b"\xba\xaa\xd7\x00\x02";
const CONTENTS_BYTES: u64 = 76;
const ALIGN: u64 = 16;
const MAX_ITEMS: usize = 1 << 22;
const MAX_LABEL_BYTES: usize = 1 << 20;
/// The labels that repeat the profile type or the service. A push derives them again.
const DERIVED: [&str; 6] = [
    names::TYPE,
    names::UNIT,
    names::PERIOD_TYPE,
    names::PERIOD_UNIT,
    names::PROFILE_TYPE,
    names::SERVICE_NAME_PRIVATE,
];

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SourceSeries {
    /// As a client pushes them: with `__name__` and `service_name`, but without the rest of the profile type.
    pub labels: Vec<(String, String)>,
    pub service: String,
    /// The name, the type and unit of samples, and those of the period.
    pub profile_type: [String; 5],
}

impl SourceSeries {
    pub fn from_labels(mut labels: Vec<(String, String)>) -> Self {
        labels.retain(|(_, value)| !value.is_empty());
        let get = |wanted| labels.iter().find(|(name, _)| name == wanted).map(|(_, value)| value.clone());
        let profile_type = [names::PROFILE_NAME, names::TYPE, names::UNIT, names::PERIOD_TYPE, names::PERIOD_UNIT];
        let profile_type = profile_type.map(|name| get(name).unwrap_or_default());
        let service = get(names::SERVICE_NAME).or_else(|| get(names::SERVICE_NAME_PRIVATE));
        let service = service.unwrap_or_else(|| UNKNOWN_SERVICE.into());
        labels.retain(|(name, _)| {
            !DERIVED.contains(&name.as_str()) && ![names::SERVICE_NAME, names::DELTA].contains(&name.as_str())
        });
        labels.push((names::SERVICE_NAME.into(), service.clone()));
        labels.sort();
        SourceSeries { labels, service, profile_type }
    }
}

pub(crate) struct SeriesIndex {
    blob: Blob,
    strings: Vec<Bytes>,
    /// The offset of each series, by the number that the rows have.
    offsets: HashMap<u32, u64>,
}

impl SeriesIndex {
    pub(crate) fn open(blob: Blob) -> Result<Self, Fault> {
        if blob.read(0, START.len() as u64)? != START {
            return Err(damaged("its version is unknown"));
        }
        let contents = blob.tail(CONTENTS_BYTES)?;
        let mut contents = Cursor(checked(&contents)?);
        let (strings_at, mut offset, end) = (contents.u64()?, contents.u64()?, contents.u64()?);
        let length = Cursor(&blob.read(strings_at, 4)?).u32()?;
        let table = blob.read(strings_at + 4, length + 4)?;
        let mut input = Cursor(checked(&table)?);
        let count = (input.u32()? as usize).min(MAX_ITEMS);
        let string = |_| input.varint().and_then(|length| Ok(table.slice_ref(input.take(length)?)));
        let strings = (0..count).map(string).collect::<Result<_, _>>()?;

        let mut index = SeriesIndex { blob, strings, offsets: HashMap::new() };
        while let Some(start) = offset.checked_next_multiple_of(ALIGN).filter(|start| *start < end) {
            if index.offsets.len() == MAX_ITEMS {
                return Err(damaged(format!("it has more than {MAX_ITEMS} series")));
            }
            let number;
            (number, offset) = index.entry(start, |_, _| Ok(()))?;
            index.offsets.insert(number, start);
        }
        Ok(index)
    }

    pub(crate) fn get(&self, number: u32) -> Result<SourceSeries, Fault> {
        let offset = self.offsets.get(&number).ok_or_else(|| damaged("the series of a profile is missing"))?;
        let (mut labels, mut bytes) = (Vec::new(), 0);
        self.entry(*offset, |name, value| {
            bytes += name.len() + value.len() + size_of::<(String, String)>();
            labels.push((String::from_utf8_lossy(name).into_owned(), String::from_utf8_lossy(value).into_owned()));
            if bytes > MAX_LABEL_BYTES { Err(damaged("the labels of a series are too long")) } else { Ok(()) }
        })?;
        Ok(SourceSeries::from_labels(labels))
    }

    /// Visits the labels of a series. Returns its number and its end.
    fn entry(
        &self,
        offset: u64,
        mut visit: impl FnMut(&[u8], &[u8]) -> Result<(), Fault>,
    ) -> Result<(u32, u64), Fault> {
        let start = self.blob.read(offset, 5)?;
        let mut after_length = Cursor(&start);
        let length = after_length.varint()? + 4;
        let offset = offset + 5 - after_length.0.len() as u64;
        let entry = self.blob.read(offset, length)?;
        let mut input = Cursor(checked(&entry)?);
        let _fingerprint = input.u64()?;
        for _ in 0..input.varint()? {
            let mut string = || self.strings.get(input.varint()? as usize).ok_or_else(|| damaged("a label is missing"));
            visit(string()?, string()?)?;
        }
        let (_chunks, _start, _span, _size) = (input.varint()?, input.varint()?, input.varint()?, input.varint()?);
        Ok((input.varint()? as u32, offset + length))
    }
}

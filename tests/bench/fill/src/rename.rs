//! Replaces names in a Parquet column of strings. A new name is as long as the old one, so the bytes of a page can change
//! without decoding its rows, of which `service_name` has one for each sample.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fs::File;
use std::sync::Arc;

use bytes::Bytes;
use parquet::basic::{Compression, LogicalType, PageType};
use parquet::column::page::{CompressedPage, Page, PageWriter};
use parquet::column::writer::ColumnCloseResult;
use parquet::file::metadata::ColumnChunkMetaData;
use parquet::file::page_index::offset_index::OffsetIndexMetaData;
use parquet::file::reader::SerializedPageReader;
use parquet::file::writer::{SerializedPageWriter, TrackedWrite};
use regex::bytes::{Captures, Regex};
use serde::Deserialize;

use crate::Result;

/// That of compacted blocks and summaries, so that copies have the size of their originals.
const ZSTD_LEVEL: i32 = 9;

/// New names by old ones, which may be parts of strings. They must keep the order of the rows.
#[derive(Deserialize)]
#[serde(try_from = "Option<BTreeMap<String, String>>")]
pub(crate) struct Renames {
    new_names: BTreeMap<Vec<u8>, String>,
    /// `None` if there are none.
    old_names: Option<Regex>,
}

impl TryFrom<Option<BTreeMap<String, String>>> for Renames {
    type Error = String;

    fn try_from(names: Option<BTreeMap<String, String>>) -> Result<Self, String> {
        let mut names = names.unwrap_or_default();
        if let Some((old, new)) = names.iter().find(|(old, new)| old.len() != new.len()) {
            return Err(format!("{old:?} and {new:?} differ in length"));
        }
        names.retain(|old, new| old != new);
        // In reverse, a name is tried before its prefixes.
        let choices: Vec<String> = names.keys().rev().map(|old| regex::escape(old)).collect();
        let old_names = (!choices.is_empty()).then(|| Regex::new(&choices.join("|"))).transpose();
        Ok(Renames {
            old_names: old_names.map_err(|e| e.to_string())?,
            new_names: names.into_iter().map(|(old, new)| (old.into_bytes(), new)).collect(),
        })
    }
}

impl Renames {
    pub(crate) fn of_text(&self, text: &str) -> Result<String> {
        Ok(String::from_utf8(self.apply(text.as_bytes()).into_owned())?)
    }

    /// The result is borrowed if nothing has changed.
    fn apply<'a>(&self, bytes: &'a [u8]) -> Cow<'a, [u8]> {
        let Some(old_names) = &self.old_names else { return Cow::Borrowed(bytes) };
        old_names.replace_all(bytes, |found: &Captures<'_>| &self.new_names[&found[0]])
    }
}

pub(crate) struct RenamedChunk {
    pub(crate) bytes: Bytes,
    pub(crate) description: ColumnCloseResult,
}

/// Returns `None` if the column has none of the names.
pub(crate) fn renamed(
    source: &Arc<File>,
    chunk: &ColumnChunkMetaData,
    index: &OffsetIndexMetaData,
    rows: usize,
    renames: &Renames,
) -> Result<Option<RenamedChunk>> {
    if renames.old_names.is_none() || chunk.column_descr().logical_type_ref() != Some(&LogicalType::String) {
        return Ok(None);
    }
    let mut pages = SerializedPageReader::new(source.clone(), chunk, rows, None)?.collect::<Result<Vec<_>, _>>()?;
    let mut has_changed = false;
    for page in &mut pages {
        let content = content(page)?;
        if let Cow::Owned(new) = renames.apply(content) {
            *content = new.into();
            has_changed = true;
        }
    }
    has_changed.then(|| write(pages, chunk, index.clone(), rows)).transpose()
}

fn content(page: &mut Page) -> Result<&mut Bytes> {
    match page {
        Page::DataPage { buf, .. } | Page::DictionaryPage { buf, .. } => Ok(buf),
        Page::DataPageV2 { .. } => Err("a data page has version 2".into()),
    }
}

/// Leaves out the statistics, which have the old names. Flamestore does not read them.
fn write(
    pages: Vec<Page>,
    chunk: &ColumnChunkMetaData,
    mut index: OffsetIndexMetaData,
    rows: usize,
) -> Result<RenamedChunk> {
    let mut sink = TrackedWrite::new(Vec::new());
    let mut writer = SerializedPageWriter::new(&mut sink);
    let mut locations = index.page_locations.iter_mut();
    let mut compressor = zstd::bulk::Compressor::new(ZSTD_LEVEL)?;
    for mut page in pages {
        let content = content(&mut page)?;
        let size = content.len();
        if chunk.compression() != Compression::UNCOMPRESSED {
            *content = compressor.compress(content)?.into();
        }
        let written = writer.write_page(CompressedPage::new(page, size))?;
        if written.page_type != PageType::DICTIONARY_PAGE {
            let location = locations.next().ok_or("the offset index lacks a page")?;
            location.offset = written.offset as i64;
            location.compressed_page_size = written.bytes_written as i32;
        }
    }
    let bytes = Bytes::from(sink.into_inner()?);
    let metadata = (chunk.clone().into_builder())
        .clear_statistics()
        .set_total_compressed_size(bytes.len() as i64)
        .set_dictionary_page_offset(chunk.dictionary_page_offset().map(|_| 0))
        .set_data_page_offset(index.page_locations.first().ok_or("a column has no pages")?.offset)
        .build()?;
    let description = ColumnCloseResult {
        bytes_written: bytes.len() as u64,
        rows_written: rows as u64,
        metadata,
        bloom_filter: None,
        column_index: None,
        offset_index: Some(index),
    };
    Ok(RenamedChunk { bytes, description })
}

//! Edits the bytes of the pages of a Parquet column without decoding its rows, of which a service has millions.

use std::borrow::Cow;
use std::fs::File;
use std::sync::Arc;

use bytes::Bytes;
use flamestore_summary::Period;
use parquet::basic::{Compression, Encoding, LogicalType, PageType};
use parquet::column::page::{CompressedPage, Page, PageWriter};
use parquet::column::writer::ColumnCloseResult;
use parquet::file::metadata::ColumnChunkMetaData;
use parquet::file::page_index::offset_index::OffsetIndexMetaData;
use parquet::file::reader::SerializedPageReader;
use parquet::file::writer::{SerializedPageWriter, TrackedWrite};

use crate::{Change, Result};

/// That of compacted blocks and summaries, so that copies have the size of their originals.
const ZSTD_LEVEL: i32 = 9;

pub(crate) struct EditedChunk {
    pub(crate) bytes: Bytes,
    pub(crate) description: ColumnCloseResult,
}

/// Changes the names and profile ids in a column. Returns `None` if it stays the same.
pub(crate) fn edited(
    source: &Arc<File>,
    chunk: &ColumnChunkMetaData,
    index: &OffsetIndexMetaData,
    rows: usize,
    change: &Change,
) -> Result<Option<EditedChunk>> {
    let column = chunk.column_descr();
    let may_have_names = !change.renames.is_empty() && column.logical_type_ref() == Some(&LogicalType::String);
    // The copies of an hour are merged into one block, in which equal ids would compress to nothing.
    let needs_new_ids = change.hour_nanos.is_some() && column.name() == "profile_id";
    if !may_have_names && !needs_new_ids {
        return Ok(None);
    }
    let mut pages = SerializedPageReader::new(source.clone(), chunk, rows, None)?.collect::<Result<Vec<_>, _>>()?;
    let mut has_changed = false;
    for page in &mut pages {
        let has_values = page.encoding() == Encoding::PLAIN;
        let content = content(page)?;
        if needs_new_ids && has_values {
            let hours = (change.shift_nanos / Period::Hour.nanos()) as u8;
            *content = content.iter().map(|byte| byte ^ hours).collect();
            has_changed = true;
        } else if may_have_names && let Cow::Owned(new) = change.renames.apply(content) {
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

/// Leaves out the statistics, which have the old values. Flamestore does not read them.
fn write(
    pages: Vec<Page>,
    chunk: &ColumnChunkMetaData,
    mut index: OffsetIndexMetaData,
    rows: usize,
) -> Result<EditedChunk> {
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
    Ok(EditedChunk { bytes, description })
}

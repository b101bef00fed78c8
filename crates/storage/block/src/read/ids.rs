//! Copies the ids of profiles from their pages. The library counts a reference for each value, which takes longer than all
//! other work for a row of a timeline.

use std::ops::Range;

use bytes::Bytes;
use flamestore_model::{Fault, ProfileId};
use parquet::basic::{Encoding, Type};
use parquet::column::page::{Page, PageReader};

use crate::read::columns::Checked;
use crate::refusal::{corrupt, unreadable};

const PATH: &str = "profile_id";
const ID_BYTES: usize = size_of::<ProfileId>();

/// It moves forwards only. Rows are those of the file.
pub(crate) struct IdCursor {
    columns: Checked,
    /// The remaining pages of the open row group, which ends before `group_end`.
    pages: Option<Box<dyn PageReader>>,
    group_end: u64,
    /// The ids of the rows of the last page.
    page: Bytes,
    rows: Range<u64>,
}

impl IdCursor {
    pub(crate) fn new(columns: Checked) -> Self {
        IdCursor { columns, pages: None, group_end: 0, page: Bytes::new(), rows: 0..0 }
    }

    /// Appends the ids of some rows.
    pub(crate) fn read(&mut self, mut rows: Range<u64>, to: &mut Vec<ProfileId>) -> Result<(), Fault> {
        while !rows.is_empty() {
            if !self.seek(rows.start)? {
                to.extend(decode_ids(&self.columns, &[rows])?);
                break;
            }
            let end = rows.end.min(self.rows.end);
            let (ids, _) = self.page.as_chunks::<ID_BYTES>();
            let wanted = (rows.start - self.rows.start) as usize..(end - self.rows.start) as usize;
            to.extend(ids[wanted].iter().map(|id| ProfileId(*id)));
            rows.start = end;
        }
        Ok(())
    }

    /// Decompresses the page of a row. Returns false if its row group is not encoded as our writer does it.
    fn seek(&mut self, row: u64) -> Result<bool, Fault> {
        let footer = self.columns.footer();
        if row >= self.group_end
            && let Some((group, _)) = footer.by_group(&(row..row + 1)).next()
        {
            self.pages = Some(self.columns.pages_of(PATH, group, Type::FIXED_LEN_BYTE_ARRAY)?.pages);
            self.rows = footer.group_rows[group]..footer.group_rows[group];
            self.group_end = footer.group_rows[group + 1];
        }
        let unreadable = unreadable(self.columns.name());
        while !self.rows.contains(&row) {
            let Some(mut pages) = self.pages.take() else { return Ok(false) };
            let next = pages.peek_next_page().map_err(&unreadable)?;
            let Some(count) = next.and_then(|page| page.num_rows) else { return Ok(false) };
            let end = self.rows.end.saturating_add(count as u64);
            if end <= row {
                pages.skip_next_page().map_err(&unreadable)?;
                self.rows = end..end;
            } else if let Some(Page::DataPage { buf, encoding: Encoding::PLAIN, .. }) =
                pages.get_next_page().map_err(&unreadable)?
                && Some(buf.len()) == count.checked_mul(ID_BYTES)
            {
                self.page = buf;
                self.rows = self.rows.end..end;
            } else {
                return Ok(false);
            }
            self.pages = Some(pages);
        }
        Ok(true)
    }
}

/// Decodes ids of any encoding.
pub(crate) fn decode_ids(columns: &Checked, rows: &[Range<u64>]) -> Result<Vec<ProfileId>, Fault> {
    let ids = columns.fixed(PATH, rows)?;
    let ids: Result<_, _> = ids.iter().map(|id| id.data().try_into().map(ProfileId)).collect();
    ids.map_err(|_| corrupt(columns.name(), "a profile id is too short"))
}

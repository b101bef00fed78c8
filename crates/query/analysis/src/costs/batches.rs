//! Divides the sections that both ranges need into reads, so that each page of a summary is decoded once.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_contract::CodeDecoder;
use flamestore_flamegraph::summary::{CodeTable, CodeValues, Section};
use flamestore_model::Fault;
use flamestore_plan::{Interrupt, Piece};
use futures::StreamExt;

use super::frames::{Frames, PartSection};
use super::parts::{Part, Parts};
use super::rows::{Scales, Side};

/// Number of batches that are fetched concurrently. Each has about 64 Ki rows.
pub(super) const PARALLEL_READS: usize = 32;

/// A section of a summary, and what it counts for.
pub(super) struct Stored {
    pub(super) section: Section,
    pub(super) scales: Scales,
    /// Those of the first range that has the section.
    parts: Arc<Parts>,
    part: usize,
}

/// The sections of one row group, in their stored order.
pub(super) struct Batch {
    /// Its index among the batches.
    pub(super) number: u32,
    /// The first range that needs it.
    pub(super) side: Side,
    pub(super) piece: Arc<Piece>,
    pub(super) sections: Vec<Stored>,
}

/// The sections that are needed of a file, by their first row.
struct NeededFile {
    piece: Arc<Piece>,
    sections: BTreeMap<u64, Stored>,
}

pub(super) async fn batches(frames: &[Frames], code: CodeTable) -> Result<Vec<Arc<Batch>>, Interrupt> {
    let open = |file: NeededFile| async move {
        (file.piece.files.row_groups(file.piece.sections[0].section.scope, code).await, file)
    };
    let mut opened = futures::stream::iter(needed_files(frames, code)).map(open).buffered(PARALLEL_READS);
    let mut batches = Vec::new();
    while let Some((groups, NeededFile { piece, mut sections })) = opened.next().await {
        let groups = groups.map_err(|fault| Interrupt::not_fetched(piece.window, &fault))?;
        for first_row in groups.iter().rev() {
            let sections = Vec::from_iter(sections.split_off(first_row).into_values());
            if let Some(side) = sections.iter().map(|stored| stored.parts.side).min() {
                batches.push(Batch { number: 0, side, piece: piece.clone(), sections });
            }
        }
    }
    // The rows of the same services follow each other, so their sums stay in the cache of the CPU.
    batches.sort_by(|a, b| a.sections[0].section.service.cmp(&b.sections[0].section.service));
    Ok(batches.into_iter().zip(0..).map(|(batch, number)| Arc::new(Batch { number, ..batch })).collect())
}

fn needed_files(frames: &[Frames], code: CodeTable) -> Vec<NeededFile> {
    let mut files = BTreeMap::new();
    for of_type @ Frames { parts, scales, .. } in frames {
        for PartSection { piece, section, part, fraction } in of_type.sections() {
            let rows = section.rows(code);
            if rows.is_empty() {
                continue;
            }
            let new_file = || NeededFile { piece: piece.clone(), sections: BTreeMap::new() };
            let file = files.entry((piece.id, section.scope)).or_insert_with(new_file);
            let new = || Stored { section: section.clone(), scales: Scales::default(), parts: parts.clone(), part };
            file.sections.entry(rows.start).or_insert_with(new).scales.add(parts.side, scales[part] * fraction);
        }
    }
    files.into_values().collect()
}

impl Stored {
    pub(super) fn part(&self) -> &Part {
        &self.parts.parts[self.part]
    }
}

impl Batch {
    pub(super) fn to_read(&self) -> Vec<Section> {
        self.sections.iter().map(|stored| stored.section.clone()).collect()
    }

    pub(super) fn first_function_row(&self) -> u64 {
        self.sections[0].section.functions.start
    }

    /// Returns the section that has a row of the file of functions.
    pub(super) fn section_of(&self, row: u64) -> &Stored {
        &self.sections[self.sections.partition_point(|stored| stored.section.functions.end <= row)]
    }

    /// Fetches the names of the functions in some sorted rows. The decoder visits each with its index in `rows`.
    pub(super) async fn names(&self, rows: &[u64]) -> Result<CodeDecoder, Fault> {
        let only = |row: &u64| Section { functions: *row..*row + 1, ..self.section_of(*row).section.clone() };
        self.piece.files.code(CodeTable::Functions, rows.iter().map(only).collect(), CodeValues::None).await
    }
}

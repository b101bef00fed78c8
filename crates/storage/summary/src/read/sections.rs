//! Reads the list of the sections of a summary.

use std::ops::Range;
use std::slice;
use std::sync::Arc;

use flamestore_block::tables::{Checked, DecodedKey, joined};
use flamestore_flamegraph::minutes::MinuteRows;
use flamestore_flamegraph::summary::{NeedsLabels, Section, SectionScope, TreeRows};
use flamestore_model::marks::Mark;
use flamestore_model::{AskedType, Fault, ProfileType, TimeRange};
use flamestore_tasks::try_blocking;
use xxhash_rust::xxh3::xxh3_64;

use super::{SummaryReader, version1};
use crate::layout::{SummaryTable, Table};

/// The columns that tell where the rows of each section are.
const PLACES: [&str; 4] = ["profile_type", "load_rows", "function_rows", "library_rows"];
const DETAILS: [&str; 8] =
    ["service_name", "min_time", "max_time", "total_value", "has_annotations", "symbol_tables", "amount", "marks"];
const MINUTE_ROWS: [&str; 3] = ["first_minute_row", "minute_stride", "minute_groups"];
const TREE_ROWS: [&str; 4] = ["first_tree_row", "tree_rows", "first_tree_name", "tree_names"];
const FUNCTION_HOUR_ROW: &str = "first_function_hour_row";
const LABELS: &str = "labels";

/// The cache entry with the sections of all services, whose labels are empty.
const WITHOUT_LABELS: DecodedKey = DecodedKey { name: "sections without labels", variant: None };

/// The cache entry with the sections of a profile type, or else of all types.
fn cache_key(scope: SectionScope, of_type: Option<&ProfileType>) -> DecodedKey {
    let variant = of_type.map(|asked| xxh3_64(asked.to_string().as_bytes()));
    DecodedKey { name: Table(scope, SummaryTable::Services).file(), variant }
}

/// A section without its details.
struct Place {
    row: u64,
    profile_type: Arc<str>,
    load: Range<u64>,
    functions: Range<u64>,
    libraries: Range<u64>,
}

impl SummaryReader {
    /// Returns the sections of all services and types.
    pub async fn sections(&self) -> Result<Arc<[Section]>, Fault> {
        self.sections_of(SectionScope::Service, None).await
    }

    /// Returns the sections that may have a profile type, or else all, sorted by type and service.
    pub async fn sections_of(
        &self,
        scope: SectionScope,
        of_type: Option<&ProfileType>,
    ) -> Result<Arc<[Section]>, Fault> {
        if scope == SectionScope::Group && !self.files.has(Table(scope, SummaryTable::Services).file()) {
            return Ok(Arc::default());
        }
        self.cached_sections(cache_key(scope, of_type), scope, of_type).await
    }

    /// Returns the sections of all services and types. Labels that are not needed stay empty.
    pub async fn sections_with_some_labels(&self, needs_labels: &NeedsLabels<'_>) -> Result<Arc<[Section]>, Fault> {
        let scope = SectionScope::Service;
        let listed = self.cached_sections(WITHOUT_LABELS, scope, None).await?;
        let needed = listed.iter().zip(0..).filter(|(section, _)| needs_labels(section));
        let rows = joined(needed.map(|(_, row)| row..row + 1));
        if rows.is_empty() {
            return Ok(listed);
        }
        let table = Table(scope, SummaryTable::Services);
        let columns = Box::pin(self.files.columns(table.file(), &[LABELS], &rows)).await?;
        try_blocking(move || {
            let mut sections = listed.to_vec();
            let labels = texts(&columns.check()?, LABELS, &rows)?;
            for (row, labels) in rows.into_iter().flatten().zip(labels) {
                sections[row as usize].labels = labels;
            }
            Ok(sections.into())
        })
        .await
    }

    async fn cached_sections(
        &self,
        key: DecodedKey,
        scope: SectionScope,
        of_type: Option<&ProfileType>,
    ) -> Result<Arc<[Section]>, Fault> {
        let has_labels = key != WITHOUT_LABELS;
        let read = Box::pin(async { self.read_sections(scope, of_type, has_labels).await.map(Arc::<[Section]>::from) });
        self.files.decoded(key, read, |sections| sections.iter().map(Section::bytes).sum()).await
    }

    /// A request that has looked for its profile type has read the sections of all types.
    fn among_cached_sections(&self, scope: SectionScope, of_type: &ProfileType) -> Option<Vec<Section>> {
        let all: Arc<[Section]> = self.files.cached(cache_key(scope, None))?;
        let asked = AskedType::new(of_type);
        let by_type = all.chunk_by(|a, b| a.profile_type == b.profile_type);
        Some(
            by_type.filter(|same| asked.may_be_among(&[same[0].profile_type.to_string()])).flatten().cloned().collect(),
        )
    }

    async fn read_sections(
        &self,
        scope: SectionScope,
        of_type: Option<&ProfileType>,
        has_labels: bool,
    ) -> Result<Vec<Section>, Fault> {
        if let Some(sections) = of_type.and_then(|asked| self.among_cached_sections(scope, asked)) {
            return Ok(sections);
        }
        let table = Table(scope, SummaryTable::Services);
        let all = 0..self.files.row_count(table.file()).await?;
        let columns = Box::pin(self.files.columns(table.file(), &PLACES, slice::from_ref(&all))).await?;
        let asked = of_type.map(AskedType::new);
        let places = try_blocking(move || places(&columns.check()?, all, asked.as_ref())).await?;

        let rows = joined(places.iter().map(|place| place.row..place.row + 1));
        let mut paths = [&DETAILS[..], &MINUTE_ROWS, &TREE_ROWS, &[FUNCTION_HOUR_ROW]].concat();
        if has_labels {
            paths.push(LABELS);
        }
        let columns = Box::pin(self.files.columns(table.file(), &paths, &rows)).await?;
        let is_version1 = self.is_version1();
        let part = self.id.0;
        let mut found =
            try_blocking(move || with_details(&columns.check()?, &rows, places, part, scope, is_version1, has_labels))
                .await?;
        if !is_version1 {
            return Ok(found);
        }
        let table = Table(scope, SummaryTable::Load);
        let rows = 0..found.last().map_or(0, |section| section.load.end);
        let load = Box::pin(self.files.columns(table.file(), &["amount"], slice::from_ref(&rows))).await?;
        try_blocking(move || version1::set_amounts(&mut found, &load.check()?.f64s("amount", &[rows])?).map(|()| found))
            .await
    }
}

/// Neighbours share equal texts.
fn texts(columns: &Checked, path: &str, rows: &[Range<u64>]) -> Result<Vec<Arc<str>>, Fault> {
    let mut texts: Vec<Arc<str>> = Vec::new();
    for value in columns.required_texts(path, rows)? {
        let same = texts.last().filter(|last| last.as_bytes() == value.data()).cloned();
        texts.push(same.map_or_else(|| columns.text(&value).map(Arc::from), Ok)?);
    }
    Ok(texts)
}

fn places(columns: &Checked, all: Range<u64>, asked: Option<&AskedType>) -> Result<Vec<Place>, Fault> {
    let all = &[all];
    let ranges = |path| {
        let mut end = 0u64;
        let next = |count: i64| {
            let start = end;
            end = end.saturating_add(count as u64);
            start..end
        };
        Ok::<_, Fault>(columns.i64s(path, all)?.into_iter().map(next).collect::<Vec<_>>())
    };
    let load = ranges("load_rows")?;
    let functions = ranges("function_rows")?;
    let libraries = ranges("library_rows")?;
    let mut found = Vec::new();
    let mut first = 0;
    for same in texts(columns, "profile_type", all)?.chunk_by(Arc::ptr_eq) {
        let rows = first..first + same.len();
        first = rows.end;
        if asked.is_none_or(|asked| asked.may_be_among(&[same[0].to_string()])) {
            found.extend(rows.map(|row| Place {
                row: row as u64,
                profile_type: same[0].clone(),
                load: load[row].clone(),
                functions: functions[row].clone(),
                libraries: libraries[row].clone(),
            }));
        }
    }
    Ok(found)
}

/// The result is empty for a summary of a version before 0.7.
fn minute_rows(columns: &Checked, rows: &[Range<u64>]) -> Result<Vec<MinuteRows>, Fault> {
    if !columns.has(MINUTE_ROWS[0]) {
        return Ok(Vec::new());
    }
    let [first, strides, groups] = MINUTE_ROWS.map(|path| columns.i64s(path, rows));
    let each = first?.into_iter().zip(strides?).zip(groups?);
    Ok(each
        .map(|((first, stride), groups)| MinuteRows {
            first: first as u64,
            stride: stride as u64,
            groups: groups as u64,
        })
        .collect())
}

/// The same for trees.
fn tree_rows(columns: &Checked, rows: &[Range<u64>]) -> Result<Vec<Option<TreeRows>>, Fault> {
    if !columns.has(TREE_ROWS[0]) {
        return Ok(Vec::new());
    }
    let [first_nodes, nodes, first_names, names] = TREE_ROWS.map(|path| columns.i64s(path, rows));
    let range =
        |(first, count): (i64, i64)| Some(u64::try_from(first).ok()?..(first as u64).checked_add(count as u64)?);
    let each = first_nodes?.into_iter().zip(nodes?).zip(first_names?.into_iter().zip(names?));
    Ok(each.map(|(nodes, names)| Some(TreeRows { nodes: range(nodes)?, names: range(names)? })).collect())
}

fn with_details(
    columns: &Checked,
    rows: &[Range<u64>],
    places: Vec<Place>,
    part: u128,
    scope: SectionScope,
    is_version1: bool,
    has_labels: bool,
) -> Result<Vec<Section>, Fault> {
    let services = texts(columns, "service_name", rows)?;
    let labels = if has_labels { texts(columns, LABELS, rows)? } else { vec![Arc::default(); services.len()] };
    let marks =
        if columns.has("marks") { texts(columns, "marks", rows)? } else { vec![Arc::default(); services.len()] };
    let tables = texts(columns, "symbol_tables", rows)?;
    let first = columns.i64s("min_time", rows)?;
    let last = columns.i64s("max_time", rows)?;
    let totals = columns.i64s("total_value", rows)?;
    let has_annotations = columns.bools("has_annotations", rows)?;
    let amounts = if is_version1 { vec![0.0; totals.len()] } else { columns.f64s("amount", rows)? };
    let minutes = minute_rows(columns, rows)?;
    let trees = tree_rows(columns, rows)?;
    let hour_rows = if columns.has(FUNCTION_HOUR_ROW) { columns.i64s(FUNCTION_HOUR_ROW, rows)? } else { Vec::new() };
    let section = |(at, place): (usize, Place)| Section {
        part,
        scope,
        profile_type: place.profile_type,
        service: services[at].clone(),
        labels: labels[at].clone(),
        times: Some(TimeRange { from_nanos: first[at], to_nanos: last[at] }).filter(|times| !times.is_empty()),
        total: totals[at],
        amount: amounts[at],
        has_annotations: has_annotations[at],
        marks: marks[at].split_whitespace().filter_map(Mark::with_id).collect(),
        symbol_tables: tables[at].clone(),
        load: place.load,
        functions: place.functions,
        libraries: place.libraries,
        minutes: minutes.get(at).copied().filter(|rows| rows.groups > 0),
        tree: trees.get(at).cloned().flatten(),
        first_function_hour: hour_rows.get(at).and_then(|row| u64::try_from(*row).ok()),
    };
    Ok(places.into_iter().enumerate().map(section).collect())
}

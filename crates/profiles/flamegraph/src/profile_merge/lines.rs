//! The cost of each source line of a function.
//!
//! As in `go tool pprof -list`, an inlined call is a frame of its own, and a stack counts once for each line on it.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeMap;

use flamestore_stacks::Function;

use crate::profile_merge::marks::{CodeCost, Mark};
use crate::profile_merge::{ProfileMerge, Tables};
use flamestore_model::frame::{Frame, NamedPosition, java_file};

/// The lines of a function in the binaries with one build id.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BinaryLines {
    /// Empty if the profiles have none.
    pub build_id: String,
    /// The path of one of the binaries. Empty if the profiles have none.
    pub binary: String,
    pub cost: CodeCost,
    /// The most expensive first.
    pub files: Vec<FileLines>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileLines {
    /// Empty if it is unknown.
    pub file: String,
    /// The first line of the function. 0 if it is unknown.
    pub start_line: i64,
    pub cost: CodeCost,
    /// By number. 0 stands for unknown lines.
    pub lines: Vec<(i64, CodeCost)>,
}

impl BinaryLines {
    pub fn has_line_numbers(&self) -> bool {
        self.files.iter().flat_map(|file| &file.lines).any(|(line, _)| *line > 0)
    }

    /// Keeps the most expensive files and lines. Returns the number of removed lines.
    pub fn truncate(&mut self, max_files: usize, max_lines: usize) -> usize {
        let count = |files: &[FileLines]| files.iter().map(|file| file.lines.len()).sum::<usize>();
        let before = count(&self.files);
        self.files.truncate(max_files);
        let rank = |file: usize, (line, cost): &(i64, CodeCost)| (Reverse(cost.total), file, *line);
        let mut ranks = Vec::new();
        for (at, file) in self.files.iter().enumerate() {
            ranks.extend(file.lines.iter().map(|line| rank(at, line)));
        }
        if ranks.len() > max_lines {
            let first_removed = *ranks.select_nth_unstable(max_lines).1;
            for (at, file) in self.files.iter_mut().enumerate() {
                file.lines.retain(|line| rank(at, line) < first_removed);
            }
        }
        before - count(&self.files)
    }
}

/// The position of the frames of a function, as far as their locations do not have it.
pub(super) struct Position<'a> {
    file: Cow<'a, str>,
    line: i64,
    start_line: i64,
}

/// The keys of the costs of a binary or a file, and of its parts.
struct Keys<Detail, Parts> {
    key: usize,
    detail: Detail,
    parts: Parts,
}

type FileKeys = Keys<i64, BTreeMap<i64, usize>>;

impl ProfileMerge {
    /// Returns whether the lines of any function would be in this file.
    pub fn names_file(&self, file: &str) -> bool {
        self.tables.functions.iter().any(|function| source_file(&self.tables, function) == file)
    }

    /// Returns the lines of a function for each build id, the most expensive first.
    ///
    /// Some profilers [write the line into the name](NamedPosition). Then `name` can be the function alone, or the name
    /// of any of its frames.
    pub fn lines(&self, name: &str) -> Vec<BinaryLines> {
        let tables = &self.tables;
        let asked = NamedPosition::parse(name);
        let positions: Vec<_> = tables.functions.iter().map(|row| position(tables, row, name, asked)).collect();
        let build_ids = tables.build_ids();
        let mut binaries: BTreeMap<&str, Keys<&str, BTreeMap<&str, FileKeys>>> = BTreeMap::new();
        let mut marks = Vec::new();
        let mut keys = 0;
        let mut new_key = || {
            keys += 1;
            keys - 1
        };
        for (location, row) in (0..).zip(&tables.locations) {
            for (depth, frame) in tables.lines_of(location).iter().enumerate() {
                let Some(position) = &positions[frame.function as usize] else { continue };
                let binary = binaries.entry(build_ids.get(row.mapping as usize).map_or("", String::as_str));
                let path = tables.binary_path(row.mapping);
                let binary = binary.or_insert_with(|| Keys { key: new_key(), detail: path, parts: BTreeMap::new() });
                let file = binary.parts.entry(&*position.file);
                let file = file.or_insert_with(|| Keys { key: new_key(), detail: 0, parts: BTreeMap::new() });
                if position.start_line > 0 && (file.detail == 0 || position.start_line < file.detail) {
                    file.detail = position.start_line;
                }
                let line = if frame.line > 0 { frame.line } else { position.line };
                let line_key = *file.parts.entry(line).or_insert_with(&mut new_key);
                marks.extend([binary.key, file.key, line_key].map(|key| Mark { location, key, is_leaf: depth == 0 }));
            }
        }
        let costs = self.cost_of_marks(&marks, keys);
        let file_lines = |(file, keys): (&str, FileKeys)| {
            let lines = keys.parts.into_iter().map(|(line, key)| (line, costs[key]));
            let lines = lines.filter(|(_, cost)| cost.total != 0).collect();
            FileLines { file: file.to_owned(), start_line: keys.detail, cost: costs[keys.key], lines }
        };
        let mut found = Vec::new();
        for (build_id, keys) in binaries.into_iter().filter(|(_, keys)| costs[keys.key].total != 0) {
            let mut files: Vec<_> = keys.parts.into_iter().map(file_lines).filter(|f| f.cost.total != 0).collect();
            files.sort_by_key(|file| Reverse(file.cost.total));
            let build_id = build_id.to_owned();
            let binary = keys.detail.to_owned();
            found.push(BinaryLines { build_id, binary, cost: costs[keys.key], files });
        }
        found.sort_by_key(|binary| Reverse(binary.cost.total));
        found
    }

    /// Returns the value of each file and line of a function. A stack counts only for its innermost frame of that function,
    /// so neither a recursive call nor an outer anonymous function has the work of an inner one.
    pub fn innermost_lines(&self, name: &str) -> BTreeMap<(String, i64), i64> {
        let tables = &self.tables;
        let asked = NamedPosition::parse(name);
        let positions: Vec<_> = tables.functions.iter().map(|row| position(tables, row, name, asked)).collect();
        let line_in = |location: u32| {
            tables.lines_of(location).iter().find_map(|frame| {
                let position = positions[frame.function as usize].as_ref()?;
                Some((&*position.file, if frame.line > 0 { frame.line } else { position.line }))
            })
        };
        let mut of_stack = vec![None];
        let mut sums = BTreeMap::<(&str, i64), i64>::new();
        for (stack, value) in self.values.iter().enumerate().skip(1) {
            let line = line_in(tables.location[stack]).or(of_stack[tables.parent[stack] as usize]);
            of_stack.push(line);
            if let Some(line) = line.filter(|_| *value > 0) {
                let sum = sums.entry(line).or_default();
                *sum = sum.saturating_add(*value);
            }
        }
        sums.into_iter().map(|((file, line), value)| ((file.to_owned(), line), value)).collect()
    }
}

/// Returns `None` if the function is not the one with the asked name.
pub(super) fn position<'a>(
    tables: &'a Tables,
    function: &Function,
    asked_name: &str,
    asked: Option<NamedPosition<'_>>,
) -> Option<Position<'a>> {
    let name = tables.strings.get(function.name);
    let file = tables.strings.get(function.filename);
    // The frames of `(anonymous)` can have their line before the closing bracket.
    if !name.contains(asked.map_or(asked_name, |asked| asked.function).trim_end_matches(')')) {
        return None;
    }
    let named = NamedPosition::parse(name);
    // If a profile has fields for positions, the line in a name tells functions apart, such as anonymous ones.
    let is_other_line = |named: NamedPosition<'_>| {
        let asked = asked.filter(|asked| file.is_empty() || asked.line == 0);
        asked.is_some_and(|asked| (asked.function, asked.file) == (named.function, named.file))
    };
    let has_label = Frame { name, file, start_line: function.start_line, ..Frame::default() }.has_label(asked_name);
    if name != asked_name
        && !has_label
        && !named.is_some_and(|named| named.function == asked_name || is_other_line(named))
    {
        return None;
    }
    let file = source_file(tables, function);
    Some(Position { file, line: named.map_or(0, |named| named.line), start_line: function.start_line })
}

pub(super) fn source_file<'a>(tables: &'a Tables, function: &Function) -> Cow<'a, str> {
    let name = tables.strings.get(function.name);
    let file = tables.strings.get(function.filename);
    match NamedPosition::parse(name) {
        _ if !file.is_empty() => file.into(),
        Some(named) if !named.file.is_empty() => named.file.into(),
        named => java_file(named.map_or(name, |named| named.function)).unwrap_or_default().into(),
    }
}

//! The merged tables, and a view of borrowed tables of the same form.

use std::fmt::Write;

use flamestore_model::frame::Frame;
use flamestore_model::stacks::follow_call_site;
use flamestore_model::{BuildId, FrameFilter, FrameVerdict, StackFilter};
use flamestore_stacks::tables::{NO_MAPPING, ROOT, push};
use flamestore_stacks::{Function, Line, Location, Mapping, Strings, Symbols};

/// No row (yet).
pub(crate) const NONE: u32 = u32::MAX;

/// The mapping of locations without a mapping.
pub(crate) const EMPTY_MAPPING: Mapping =
    Mapping { memory_start: 0, memory_limit: 0, file_offset: 0, filename: 0, build_id: 0, flags: 0 };

/// Tables with rows like those of [`flamestore_stacks::tables`]. Stack node 0 is the root.
#[derive(Debug, Clone)]
pub(crate) struct Tables {
    pub(crate) strings: Strings,
    pub(crate) functions: Vec<Function>,
    pub(crate) mappings: Vec<Mapping>,
    pub(crate) locations: Vec<Location>,
    pub(crate) lines: Vec<Line>,
    /// One entry per stack node.
    pub(crate) parent: Vec<u32>,
    /// One entry per stack node.
    pub(crate) location: Vec<u32>,
}

impl Default for Tables {
    fn default() -> Self {
        Tables {
            strings: Strings::default(),
            functions: Vec::new(),
            mappings: Vec::new(),
            locations: Vec::new(),
            lines: Vec::new(),
            parent: vec![ROOT],
            location: vec![NONE],
        }
    }
}

impl Tables {
    pub(crate) fn lines_of(&self, location: u32) -> &[Line] {
        let l = &self.locations[location as usize];
        &self.lines[l.first_line as usize..l.end_line as usize]
    }

    pub(crate) fn unsymbolized_name(&self, location: u32) -> String {
        View::from(self).unsymbolized_name(location)
    }

    /// Returns the build id of each mapping, without the source version that ingesters store with it.
    pub(crate) fn build_ids(&self) -> Vec<String> {
        let texts = self.mappings.iter().map(|row| BuildId::text_of_mapping(self.strings.get(row.build_id)));
        texts.map(|text| BuildId::of_mapping(text).map_or_else(|| text.to_owned(), |id| id.to_string())).collect()
    }

    /// Returns the path of the binary of a mapping. It is empty for [`NO_MAPPING`].
    pub(crate) fn binary_path(&self, mapping: u32) -> &str {
        self.mappings.get(mapping as usize).map_or("", |row| self.strings.get(row.filename))
    }

    pub(crate) fn push_function(&mut self, row: Function) -> u32 {
        self.functions.push(row);
        self.functions.len() as u32 - 1
    }

    pub(crate) fn push_mapping(&mut self, row: Mapping) -> u32 {
        self.mappings.push(row);
        self.mappings.len() as u32 - 1
    }

    pub(crate) fn push_location(&mut self, row: Location) -> u32 {
        self.locations.push(row);
        self.locations.len() as u32 - 1
    }

    pub(crate) fn push_stack(&mut self, parent: u32, location: u32) -> u32 {
        push(&mut self.parent, parent);
        push(&mut self.location, location);
        self.parent.len() as u32 - 1
    }

    pub(crate) fn shrink_to_fit(&mut self) {
        self.strings.shrink_to_fit();
        self.functions.shrink_to_fit();
        self.mappings.shrink_to_fit();
        self.locations.shrink_to_fit();
        self.lines.shrink_to_fit();
        self.parent.shrink_to_fit();
        self.location.shrink_to_fit();
    }

    pub(crate) fn bytes(&self) -> usize {
        self.strings.bytes()
            + self.functions.capacity() * size_of::<Function>()
            + self.mappings.capacity() * size_of::<Mapping>()
            + self.locations.capacity() * size_of::<Location>()
            + self.lines.capacity() * size_of::<Line>()
            + (self.parent.capacity() + self.location.capacity()) * 4
    }
}

/// Borrowed tables of a dataset or of another merge.
#[derive(Clone, Copy)]
pub(crate) struct View<'a> {
    pub(crate) strings: &'a Strings,
    pub(crate) functions: &'a [Function],
    pub(crate) mappings: &'a [Mapping],
    pub(crate) locations: &'a [Location],
    pub(crate) lines: &'a [Line],
    pub(crate) parent: &'a [u32],
    pub(crate) location: &'a [u32],
}

impl<'a> From<&'a Symbols> for View<'a> {
    fn from(s: &'a Symbols) -> Self {
        View {
            strings: &s.strings,
            functions: &s.functions,
            mappings: &s.mappings,
            locations: &s.locations,
            lines: &s.lines,
            parent: &s.stacks.parent,
            location: &s.stacks.location,
        }
    }
}

impl<'a> From<&'a Tables> for View<'a> {
    fn from(t: &'a Tables) -> Self {
        View {
            strings: &t.strings,
            functions: &t.functions,
            mappings: &t.mappings,
            locations: &t.locations,
            lines: &t.lines,
            parent: &t.parent,
            location: &t.location,
        }
    }
}

impl View<'_> {
    /// Sets the values of stacks that do not match the filter to zero.
    pub(crate) fn apply_filter(&self, filter: &StackFilter, values: &mut [i64]) {
        if !filter.call_site.is_empty() {
            self.apply_call_site(&filter.call_site, values);
        }
        if !filter.frames.wants_all() {
            self.apply_frame_filter(&filter.frames, values);
        }
    }

    /// Sets the values of stacks that are not at or below the call site to zero.
    fn apply_call_site(&self, call_site: &[String], values: &mut [i64]) {
        // For each stack, the number of call-site names that its path matches so far. NONE if the path does not match.
        let mut matched = vec![NONE; self.parent.len()];
        matched[ROOT as usize] = 0;
        for node in 1..matched.len() {
            matched[node] = self.descend(matched[self.parent[node] as usize], self.location[node], call_site);
        }
        for (value, matched) in values.iter_mut().zip(matched) {
            if matched as usize != call_site.len() {
                *value = 0;
            }
        }
    }

    /// Sets the values of stacks whose frames do not match the filter to zero.
    fn apply_frame_filter(&self, filter: &FrameFilter, values: &mut [i64]) {
        // Many stacks contain the same location, so its result is cached.
        let mut of_location: Vec<Option<FrameVerdict>> = vec![None; self.locations.len()];
        let mut verdicts = vec![filter.no_frames(); self.parent.len()];
        for node in 1..verdicts.len() {
            let location = self.location[node];
            let own = *of_location[location as usize].get_or_insert_with(|| self.judge(filter, location));
            verdicts[node] = verdicts[self.parent[node] as usize].and(own);
        }
        for (value, verdict) in values.iter_mut().zip(verdicts) {
            if !verdict.wanted() {
                *value = 0;
            }
        }
    }

    fn judge(&self, filter: &FrameFilter, location: u32) -> FrameVerdict {
        let row = &self.locations[location as usize];
        let lines = &self.lines[row.first_line as usize..row.end_line as usize];
        if lines.is_empty() {
            return filter.judge(Frame::named(&self.unsymbolized_name(location)));
        }
        lines.iter().rev().fold(filter.no_frames(), |all, line| all.and(filter.judge(self.frame(line))))
    }

    fn frame(&self, line: &Line) -> Frame<'_> {
        let Function { name, filename, start_line, .. } = self.functions[line.function as usize];
        Frame { name: self.strings.get(name), file: self.strings.get(filename), start_line, ..Frame::default() }
    }

    /// Matches the calls of one location, the outermost first.
    fn descend(&self, mut matched: u32, location: u32, call_site: &[String]) -> u32 {
        let row = &self.locations[location as usize];
        let lines = &self.lines[row.first_line as usize..row.end_line as usize];
        let goes_on = |matched: u32, frame: Frame<'_>| follow_call_site(call_site, matched, frame).unwrap_or(NONE);
        let open = |matched: u32| (matched as usize) < call_site.len();
        if lines.is_empty() && open(matched) {
            return goes_on(matched, Frame::named(&self.unsymbolized_name(location)));
        }
        for line in lines.iter().rev() {
            if !open(matched) {
                break;
            }
            matched = goes_on(matched, self.frame(line));
        }
        matched
    }

    /// Returns the name of a location without lines: `binary+0xaddress`.
    pub(crate) fn unsymbolized_name(&self, location: u32) -> String {
        let row = &self.locations[location as usize];
        let path = match row.mapping {
            NO_MAPPING => "",
            some => self.strings.get(self.mappings[some as usize].filename),
        };
        let binary = path.rsplit(['/', '\\']).next().filter(|name| !name.is_empty()).unwrap_or("unknown");
        let mut name = binary.to_owned();
        // Writing to a string cannot fail.
        let _ = write!(name, "+0x{:x}", row.address);
        name
    }
}

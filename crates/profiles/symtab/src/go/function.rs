//! Converts the record of a function to spans.

use std::collections::HashMap;
use std::rc::Rc;

use flamestore_model::Fault;

use super::damaged;
use super::module::Module;
use super::table::Table;
use crate::demangle::without_shapes;
use crate::pages::Data;
use crate::span::{Frame, MAX_DEPTH, SpanSink};

/// Offsets in a function record that are the same in all formats.
const NAME: u64 = 4;
const FILES: u64 = 20;
const LINES: u64 = 24;
const PCDATA_COUNT: u64 = 28;
const UNIT: u64 = 32;
/// The positions of the inlined calls in the two lists that follow a record.
const PCDATA_CALLS: u64 = 2;
const FUNCDATA_CALLS: u64 = 3;

/// Maximum number of changes of one value in a function, at 8 bytes each. Code after them gets no names.
const MAX_RUNS: usize = 1 << 17;
/// Maximum size of the cached names, and of the cached files.
const MAX_TEXT_BYTES: usize = 256 << 10;
const TEXT_OVERHEAD_BYTES: usize = 64;

pub(super) struct Functions<'a> {
    table: &'a Table<'a>,
    module: &'a Module<'a>,
    has_dwarf: bool,
    names: Texts<'a>,
    paths: Texts<'a>,
    // The values of the current function.
    files: Runs,
    lines: Runs,
    calls: Runs,
}

struct Function<'a> {
    name: u32,
    start_line: u32,
    /// The index of its first file in `Table::units`.
    unit: u64,
    /// The inlined calls. A caller precedes its callees.
    tree: Option<Data<'a>>,
}

struct OwnedFrame {
    function: Rc<str>,
    file: Rc<str>,
    line: u32,
    start_line: u32,
}

impl<'a> Functions<'a> {
    pub(super) fn new(table: &'a Table<'a>, module: &'a Module<'a>, has_dwarf: bool) -> Self {
        let (names, paths) = (Texts::new(table.names, without_shapes), Texts::new(table.files, str::to_owned));
        let [files, lines, calls] = <[Runs; 3]>::default();
        Functions { table, module, has_dwarf, names, paths, files, lines, calls }
    }

    pub(super) fn add(&mut self, index: u64, sink: &mut dyn SpanSink) -> Result<(), Fault> {
        let (entry, end) = (self.table.entry(index)?, self.table.entry(index + 1)?);
        if entry > end || end > self.table.entry(self.table.function_count)? {
            return Err(damaged("its functions are not in order"));
        }
        let function = self.load(index, (end - entry) as u32)?;
        let (address, mut frames, mut offset) = (self.module.text + entry, Vec::new(), 0);
        // C functions have no lines, so that they are left to the other sources.
        while let Some(line) = self.lines.at(offset) {
            let ends = [&self.files, &self.calls].map(|runs| runs.at(offset).map_or(line.end, |run| run.end));
            let end = ends.into_iter().fold(line.end, u32::min);
            frames.clear();
            self.frames_at(&function, offset, &mut frames)?;
            if !frames.is_empty() {
                let frames: Vec<Frame<'_>> = frames.iter().map(OwnedFrame::borrowed).collect();
                sink.add(address + u64::from(offset)..address + u64::from(end), &frames)?;
            }
            offset = end;
        }
        Ok(())
    }

    /// Reads a record, and makes its values the current ones.
    fn load(&mut self, index: u64, code_bytes: u32) -> Result<Function<'a>, Fault> {
        let (table, format) = (self.table, self.table.format);
        let record = table.functions.tail(table.functions.u32_at(index * 8 + 4)?.into())?;
        let listed = |position: u64| record.u32_at(format.function_bytes + 4 * position);
        let pcdata_count = u64::from(record.u32_at(PCDATA_COUNT)?);
        let funcdata_count = u64::from(record.u8_at(format.function_bytes - 1)?);
        let calls = if pcdata_count > PCDATA_CALLS { listed(PCDATA_CALLS)? } else { 0 };
        let tree = if funcdata_count > FUNCDATA_CALLS { listed(pcdata_count + FUNCDATA_CALLS)? } else { u32::MAX };
        self.files.load(table, record.u32_at(FILES)?, code_bytes)?;
        self.lines.load(table, record.u32_at(LINES)?, code_bytes)?;
        self.calls.load(table, calls, code_bytes)?;
        Ok(Function {
            name: record.u32_at(NAME)?,
            start_line: format.function_start_line.map_or(Ok(0), |at| record.u32_at(at))?,
            unit: record.u32_at(UNIT)?.into(),
            tree: self.module.funcdata.filter(|_| tree != u32::MAX).map(|data| data.tail(tree.into())).transpose()?,
        })
    }

    /// Appends the frames at an offset in the code of the current function, the innermost first.
    fn frames_at(&mut self, of: &Function<'_>, mut offset: u32, frames: &mut Vec<OwnedFrame>) -> Result<(), Fault> {
        let (format, mut callee) = (self.table.format, u64::MAX);
        while let Some(index) = self.calls.value_at(offset).map(u64::from) {
            let Some(tree) = of.tree else {
                // The line is that of an unknown inlined function, so it must not be reported for this one.
                if !self.has_dwarf {
                    frames.push(OwnedFrame { line: 0, ..self.frame(of, 0, of.name, of.start_line)? });
                }
                return Ok(());
            };
            if index >= callee {
                // In some `init` functions of Go 1.26, an inlined call is its own call site. Its callers are then unknown.
                let function = self.names.get(of.name)?;
                frames.push(OwnedFrame { function, file: Rc::from(""), line: 0, start_line: of.start_line });
                return Ok(());
            }
            let field = |at: u64| tree.u32_at(index * format.call_bytes + at);
            if frames.len() + 1 < MAX_DEPTH {
                let start_line = format.call_start_line.map_or(Ok(0), field)?;
                frames.push(self.frame(of, offset, field(format.call_name)?, start_line)?);
            }
            // The call site is an instruction that has the line of the call.
            (offset, callee) = (field(format.call_site)?, index);
        }
        frames.push(self.frame(of, offset, of.name, of.start_line)?);
        Ok(())
    }

    fn frame(&mut self, of: &Function<'_>, offset: u32, name: u32, start_line: u32) -> Result<OwnedFrame, Fault> {
        let path = self.files.value_at(offset).map(|file| self.table.units.u32_at(4 * (of.unit + u64::from(file))));
        let file = match path.transpose()? {
            None | Some(u32::MAX) => Rc::from(""),
            Some(path) => self.paths.get(path)?,
        };
        let line = self.lines.value_at(offset).unwrap_or(0);
        Ok(OwnedFrame { function: self.names.get(name)?, file, line, start_line })
    }
}

impl OwnedFrame {
    fn borrowed(&self) -> Frame<'_> {
        Frame { function: &self.function, file: &self.file, line: self.line, start_line: self.start_line }
    }
}

/// A value for each instruction of a function.
#[derive(Default)]
struct Runs(Vec<Run>);

/// The instructions from the end of the previous run.
#[derive(Clone, Copy)]
struct Run {
    end: u32,
    value: i32,
}

impl Runs {
    /// Decodes pairs of a change of the value and a length. The position 0 stands for no values.
    fn load(&mut self, table: &Table<'_>, position: u32, code_bytes: u32) -> Result<(), Fault> {
        self.0.clear();
        let (mut at, mut run) = (u64::from(position), Run { end: 0, value: -1 });
        while position != 0 && run.end < code_bytes && self.0.len() < MAX_RUNS {
            let zigzag = varint(table.values, &mut at)?;
            if zigzag == 0 && !self.0.is_empty() {
                break;
            }
            run.value = run.value.wrapping_add((zigzag >> 1) as i32 ^ -((zigzag & 1) as i32));
            let end = u64::from(run.end) + u64::from(varint(table.values, &mut at)?) * table.quantum;
            run.end = end.min(code_bytes.into()) as u32;
            self.0.push(run);
        }
        Ok(())
    }

    fn at(&self, offset: u32) -> Option<Run> {
        self.0.get(self.0.partition_point(|run| run.end <= offset)).copied()
    }

    /// A negative value stands for none.
    fn value_at(&self, offset: u32) -> Option<u32> {
        u32::try_from(self.at(offset)?.value).ok()
    }
}

fn varint(data: Data<'_>, at: &mut u64) -> Result<u32, Fault> {
    let mut value = 0;
    for shift in (0..32).step_by(7) {
        let byte = data.u8_at(*at)?;
        *at += 1;
        value |= u32::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Ok(value);
        }
    }
    Err(damaged("a number is too long"))
}

/// A part of the table with strings, and a cache of them by offset.
struct Texts<'a> {
    data: Data<'a>,
    convert: fn(&str) -> String,
    cached: HashMap<u32, Rc<str>>,
    cached_bytes: usize,
}

impl<'a> Texts<'a> {
    fn new(data: Data<'a>, convert: fn(&str) -> String) -> Self {
        Texts { data, convert, cached: HashMap::new(), cached_bytes: 0 }
    }

    fn get(&mut self, offset: u32) -> Result<Rc<str>, Fault> {
        if let Some(text) = self.cached.get(&offset) {
            return Ok(text.clone());
        }
        if self.cached_bytes > MAX_TEXT_BYTES {
            self.cached.clear();
            self.cached_bytes = 0;
        }
        let text: Rc<str> = (self.convert)(&self.data.text_at(offset.into())?).into();
        self.cached_bytes += text.len() + TEXT_OVERHEAD_BYTES;
        self.cached.insert(offset, text.clone());
        Ok(text)
    }
}

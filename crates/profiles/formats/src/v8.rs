//! Decodes the `.cpuprofile` and `.heapprofile` files of V8, which Node.js and Chrome write.
//!
//! The format is defined by the types `Profile` and `SamplingHeapProfile` of the Chrome DevTools Protocol. CPU profiles
//! of Chrome up to 2015 and of the package `v8-profiler` have nested nodes, times in seconds, and maybe timestamps
//! instead of time differences.

mod nested;

use flamestore_model::Fault;
use flamestore_model::frame::synthetic;
use flamestore_model::time::{MICROSECOND_NANOS, MILLISECOND_NANOS, SECOND_NANOS};
use hashbrown::HashMap;
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::assumed::Assumed;
use crate::caps::DecodeLimits;
use crate::folded::Fraction;
use crate::ingest::Lasted;
use crate::ingested::Notes;
use crate::number::{Index, Number, Text, or_missing};
use crate::stacks::{NodeId, StackFrame, Stacks};
use crate::suffix::Clock;
use crate::v8::nested::NestedNode;

/// The default sampling interval of V8.
const DEFAULT_PERIOD_NANOS: i64 = 1_000_000;
/// The frame of samples that were taken while the thread waited for events.
const IDLE: &str = "(idle)";
/// The frame of V8's samples outside of JavaScript.
const PROGRAM: &str = "(program)";
/// If a profiler rests while the program waits, a gap of more periods than this is such a wait.
const MAX_PERIODS_PER_SAMPLE: f64 = 10.0;
/// Fewer samples do not tell their period.
const MIN_SAMPLES_FOR_PERIOD: usize = 30;
/// The name of the root node, which is not a function.
const ROOT: &str = "(root)";
/// Maximum stack depth. V8 records at most 255 frames.
const MAX_DEPTH: usize = 1024;
const ANONYMOUS: &str = "(anonymous)";
/// Parts of the addresses of scripts.
const SCRIPTS: [&str; 5] = [".js", ".mjs", ".cjs", ".ts", "node:"];
/// The file that Vernier, a profiler of wall time for Ruby, gives to methods in C.
const VERNIER_NATIVE_FILE: &str = "<cfunc>";

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct CpuProfile<'a> {
    #[serde(borrow, default)]
    nodes: Vec<CpuNode<'a>>,
    /// The root of nested nodes.
    #[serde(borrow, default)]
    head: Option<&'a RawValue>,
    /// Microseconds of a monotonic clock, or seconds if the nodes are nested.
    #[serde(default)]
    start_time: Number,
    #[serde(default)]
    end_time: Number,
    /// Node ids.
    #[serde(default)]
    samples: Vec<Index>,
    /// Microseconds since the previous sample, or since the start for the first one. Negative if the samples are not
    /// sorted by time.
    #[serde(default)]
    time_deltas: Vec<Number>,
    /// Microseconds of the same clock.
    #[serde(default)]
    timestamps: Vec<Number>,
    /// Whether start and end are rounded down to whole seconds, as `v8-profiler` writes them.
    #[serde(skip)]
    is_rounded: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct CpuNode<'a> {
    id: Index,
    #[serde(borrow)]
    call_frame: CallFrame<'a>,
    #[serde(default)]
    hit_count: Number,
    /// Milliseconds, in the oldest files.
    #[serde(default)]
    self_time: Number,
    #[serde(default)]
    children: Vec<Index>,
    /// Older versions write this instead of `children`.
    #[serde(default)]
    parent: Option<Index>,
    #[serde(default, deserialize_with = "or_missing")]
    position_ticks: Vec<LineTicks>,
}

/// The samples that a node itself has in one line of its script, from 1.
#[derive(Deserialize)]
struct LineTicks {
    line: Index,
    ticks: Index,
}

impl CpuNode<'_> {
    /// Divides the value of the node among its lines, by their samples. Hits without a line get the line 0.
    fn values_by_line(&self, value: i64) -> Vec<(u32, i64)> {
        let with_line: i128 = self.position_ticks.iter().map(|it| i128::from(it.ticks.0)).sum();
        let all = with_line.max(i128::from(self.hit_count.0 as u32)).max(1);
        let mut lines = Vec::new();
        let mut ticks = 0;
        let mut given = 0;
        for one in &self.position_ticks {
            ticks += i128::from(one.ticks.0);
            let so_far = (i128::from(value) * ticks / all) as i64;
            lines.push((one.line.0, so_far - given));
            given = so_far;
        }
        lines.push((0, value - given));
        lines.retain(|(_, value)| *value > 0);
        lines
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct CallFrame<'a> {
    #[serde(borrow, default)]
    function_name: Option<Text<'a>>,
    /// The script. Empty for built-in functions.
    #[serde(borrow, default, deserialize_with = "or_missing")]
    url: Text<'a>,
    /// The first line of the function, from 0. Negative if it is unknown.
    #[serde(default, deserialize_with = "or_missing")]
    line_number: Option<Number>,
}

impl CallFrame<'_> {
    fn name(&self) -> &str {
        self.function_name.as_ref().map(|name| &*name.0).filter(|name| !name.is_empty()).unwrap_or(ANONYMOUS)
    }

    /// `line` is 0 if it is unknown.
    fn stack_frame(&self, line: u32, stacks: &mut Stacks) -> StackFrame<'_> {
        let file = self.url.0.strip_prefix("file://").unwrap_or(&self.url.0);
        let start_line = self.line_number.as_ref().map_or(0, |line| (line.0 + 1.0) as u32);
        let line = if file.is_empty() { 0 } else { line };
        StackFrame { name: self.name().as_bytes(), source: stacks.source(file, "", line).starting_at(start_line) }
    }
}

/// Indexes of nodes by their ids.
type ById = HashMap<Index, usize, foldhash::fast::RandomState>;

/// Returns the profile in an answer of the inspector, `{"profile": …}` or `{"result": {"profile": …}}`. Other text is
/// returned unchanged.
fn without_answer(body: &[u8]) -> &[u8] {
    #[derive(Deserialize)]
    struct Answer<'a> {
        #[serde(borrow)]
        profile: Option<&'a RawValue>,
        #[serde(borrow)]
        result: Option<&'a RawValue>,
    }
    let inner = |text| {
        let answer: Answer<'_> = serde_json::from_slice(text).ok()?;
        answer.profile.or(answer.result).map(|inner| inner.get().as_bytes())
    };
    let result = inner(body).unwrap_or(body);
    inner(result).unwrap_or(result)
}

impl<'a> CpuProfile<'a> {
    /// Converts nested nodes and their times to the present format. Returns the index of each node's caller.
    fn flatten(&mut self, head: &'a RawValue) -> Result<Vec<Option<usize>>, Fault> {
        let nested = nested::nodes(head).map_err(|fault| fault.at("cpuprofile"))?;
        let callers = nested.iter().map(|node| node.caller).collect();
        self.nodes = nested
            .into_iter()
            .map(|node| CpuNode {
                id: node.id,
                call_frame: node.call_frame,
                hit_count: node.hit_count,
                self_time: node.self_time,
                children: Vec::new(),
                parent: None,
                position_ticks: Vec::new(),
            })
            .collect();
        self.is_rounded = self.start_time.0.fract() == 0.0 && self.end_time.0.fract() == 0.0;
        self.start_time.0 *= (SECOND_NANOS / MICROSECOND_NANOS) as f64;
        self.end_time.0 *= (SECOND_NANOS / MICROSECOND_NANOS) as f64;
        Ok(callers)
    }

    /// Returns the samples with their times, sorted by time. Returns none unless each sample has a time.
    fn timed_samples(&self) -> Vec<(Index, f64)> {
        let ids = self.samples.iter().copied();
        let mut samples: Vec<(Index, f64)> = if self.time_deltas.len() >= self.samples.len() {
            let times = self.time_deltas.iter().scan(self.start_time.0, |now, delta| {
                *now += delta.0;
                Some(*now)
            });
            ids.zip(times).collect()
        } else if self.timestamps.len() >= self.samples.len() {
            ids.zip(self.timestamps.iter().map(|time| time.0)).collect()
        } else {
            Vec::new()
        };
        samples.sort_by(|a, b| a.1.total_cmp(&b.1));
        samples
    }

    /// Other profilers write this format too. The stacks of JavaScript end while it waits.
    fn clock(&self) -> Clock {
        let frames = || self.nodes.iter().map(|node| &node.call_frame);
        let is_script = |url: &str| SCRIPTS.iter().any(|part| url.contains(part));
        if frames().any(|frame| frame.url.0 == VERNIER_NATIVE_FILE || frame.url.0.ends_with(".rb")) {
            Clock::Wall
        } else if frames().any(|frame| [IDLE, PROGRAM].contains(&frame.name()) || is_script(&frame.url.0)) {
            Clock::Cpu
        } else {
            Clock::Unknown
        }
    }

    /// Returns the usual microseconds between samples, if the profiler takes none outside of JavaScript, as in Bun.
    fn period_if_it_rests(&self, samples: &[(Index, f64)]) -> Option<f64> {
        let samples_always = self.nodes.iter().any(|node| [IDLE, PROGRAM].contains(&node.call_frame.name()));
        if samples_always || samples.len() < MIN_SAMPLES_FOR_PERIOD {
            return None;
        }
        let mut gaps: Vec<f64> = samples.windows(2).map(|pair| pair[1].1 - pair[0].1).collect();
        gaps.sort_by(f64::total_cmp);
        let median = gaps[gaps.len() / 2];
        // Converters write weights as gaps. Those are not regular.
        let is_regular = median > 0.0 && gaps[gaps.len() * 9 / 10] <= 2.0 * median;
        is_regular.then_some(median)
    }

    /// Returns the nanoseconds of each node, followed by those of unknown nodes, and the duration of the profile.
    fn values(&self, at: &ById, options: CpuOptions, notes: &mut Notes) -> (Vec<i64>, Lasted, Assumed) {
        let period_nanos = options.period_nanos.unwrap_or(DEFAULT_PERIOD_NANOS);
        let assumed_if = |uses_period: bool| {
            if uses_period && options.period_nanos.is_none() {
                Assumed::period(period_nanos)
            } else {
                Assumed::default()
            }
        };
        let start = self.start_time.0;
        let end = self.end_time.0;
        let nanos = |micros: f64| (micros * MICROSECOND_NANOS as f64).round() as i64;
        let mut fraction = Fraction::default();
        let samples = self.timed_samples();
        let Some(((_, first), (_, last))) = samples.first().zip(samples.last()) else {
            let lasted = Lasted::Exactly(nanos(end - start));
            if self.nodes.iter().any(|node| node.self_time.0 > 0.0) {
                let of_node = |node: &CpuNode<'_>| fraction.whole(node.self_time.0.max(0.0) * MILLISECOND_NANOS as f64);
                return (self.nodes.iter().map(of_node).collect(), lasted, Assumed::default());
            }
            let hits = self.hits(at);
            let all: f64 = hits.iter().map(|hits| *hits as f64).sum();
            let of_hit =
                if end > start { (end - start) * MICROSECOND_NANOS as f64 / all.max(1.0) } else { period_nanos as f64 };
            let values = hits.iter().map(|hits| fraction.whole(*hits as f64 * of_hit)).collect();
            return (values, lasted, assumed_if(end <= start));
        };
        // Timestamps may be of another clock than start and end.
        let has_end = !self.is_rounded && start <= *last && *last <= end;
        let (end, lasted) = if has_end {
            (end, Lasted::Exactly(nanos(end - start)))
        } else {
            let usual = match samples.len() {
                1 => period_nanos as f64 / MICROSECOND_NANOS as f64,
                count => (last - first) / (count - 1) as f64,
            };
            (last + usual, Lasted::Exactly(nanos(last + usual - first)))
        };
        let mut values = vec![0i64; self.nodes.len() + 1];
        let ends = samples.iter().skip(1).map(|(_, time)| *time).chain([end]);
        let period = if options.keeps_idle { None } else { self.period_if_it_rests(&samples) };
        for ((id, time), next) in samples.iter().zip(ends) {
            let gap = next - time;
            let micros = period.filter(|period| gap > MAX_PERIODS_PER_SAMPLE * period).unwrap_or(gap);
            let idle_millis = (gap - micros) * MICROSECOND_NANOS as f64 / MILLISECOND_NANOS as f64;
            notes.idle_millis = notes.idle_millis.saturating_add(idle_millis.round() as u64);
            let value = &mut values[at.get(id).copied().unwrap_or(self.nodes.len())];
            *value = value.saturating_add(fraction.whole(micros * MICROSECOND_NANOS as f64));
        }
        (values, lasted, assumed_if(!has_end && samples.len() == 1))
    }

    /// Returns the index of each node's caller.
    fn callers(&self, at: &ById) -> Vec<Option<usize>> {
        let mut callers: Vec<Option<usize>> =
            self.nodes.iter().map(|node| node.parent.and_then(|id| at.get(&id).copied())).collect();
        for (caller, node) in self.nodes.iter().enumerate() {
            for child in node.children.iter().filter_map(|id| at.get(id)) {
                if let Some(slot) = callers.get_mut(*child) {
                    *slot = Some(caller);
                }
            }
        }
        callers
    }

    /// Returns the number of samples of each node, followed by that of unknown nodes.
    fn hits(&self, at: &ById) -> Vec<i64> {
        let mut hits: Vec<i64> = self.nodes.iter().map(|node| node.hit_count.0.max(0.0) as i64).collect();
        if hits.iter().all(|hits| *hits == 0) {
            hits.push(0);
            for id in &self.samples {
                hits[at.get(id).copied().unwrap_or(self.nodes.len())] += 1;
            }
        }
        hits
    }
}

/// The parts of a request that apply to a CPU profile.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct CpuOptions {
    /// The time of a sample in a file without any times.
    pub(crate) period_nanos: Option<i64>,
    /// V8 samples by the wall clock, so its idle samples belong only into a profile of that time.
    pub(crate) keeps_idle: bool,
}

pub(crate) struct CpuStacks {
    pub(crate) stacks: Stacks,
    pub(crate) lasted: Lasted,
    pub(crate) assumed: Assumed,
    pub(crate) clock: Clock,
}

/// Reads a CPU profile. Values are in nanoseconds. A sample lasts until the next one, and the last one until the end of
/// the profile, as in Chrome's DevTools. If samples have no times, the duration of the profile is divided among them.
/// Samples of nodes that are not in the file get the frame `[no stack]`.
///
/// Errors: `Unprocessable` if the JSON is invalid or the nodes contain a cycle.
pub(crate) fn read_cpu(
    body: &[u8],
    options: CpuOptions,
    caps: &DecodeLimits,
    notes: &mut Notes,
) -> Result<CpuStacks, Fault> {
    let mut profile: CpuProfile<'_> =
        serde_json::from_slice(without_answer(body)).map_err(|e| wrong("cpuprofile", &e))?;
    let nested_callers = profile.head.map(|head| profile.flatten(head)).transpose()?;
    if profile.nodes.is_empty() {
        return Err(Fault::unprocessable("cpuprofile: the file has no nodes"));
    }
    let at: ById = profile.nodes.iter().enumerate().map(|(at, node)| (node.id, at)).collect();
    let callers = nested_callers.unwrap_or_else(|| profile.callers(&at));
    let clock = profile.clock();
    let options = CpuOptions { keeps_idle: options.keeps_idle || clock == Clock::Wall, ..options };
    let (values, lasted, assumed) = profile.values(&at, options, notes);
    let mut stacks = Stacks::new(caps, 1);
    let mut frames = Vec::new();
    for (leaf, value) in values.into_iter().enumerate().filter(|(_, value)| *value > 0) {
        frames.clear();
        let mut next = Some(leaf);
        while let Some((at, node)) = next.and_then(|at| Some((at, profile.nodes.get(at)?))) {
            if frames.len() == MAX_DEPTH {
                return Err(Fault::unprocessable(format!(
                    "cpuprofile: a stack has more than {MAX_DEPTH} frames, or calls itself in a circle"
                )));
            }
            frames.push(node.call_frame.stack_frame(0, &mut stacks));
            next = callers.get(at).copied().flatten();
        }
        // Samples of the root itself keep it as their only frame.
        if frames.len() > 1 {
            frames.pop_if(|root| root.name == ROOT.as_bytes());
        }
        if matches!(frames[..], [only] if only.name == IDLE.as_bytes()) && !options.keeps_idle {
            notes.add_idle(value);
            continue;
        }
        let Some(node) = profile.nodes.get(leaf) else {
            let stack = stacks.under(&[], synthetic::NO_STACK.as_bytes());
            stacks.add(stack, value);
            continue;
        };
        for (line, value) in node.values_by_line(value) {
            frames[0] = node.call_frame.stack_frame(line, &mut stacks);
            let stack = stacks.stack(frames.iter().rev().copied());
            stacks.add(stack, value);
        }
    }
    Ok(CpuStacks { stacks, lasted, assumed, clock })
}

#[derive(Deserialize)]
struct HeapProfile<'a> {
    #[serde(borrow)]
    head: &'a RawValue,
}

/// Reads a heap profile. Values are bytes in use. Errors: `Unprocessable` if the JSON is invalid.
pub(crate) fn read_heap(body: &[u8], caps: &DecodeLimits) -> Result<Stacks, Fault> {
    let profile: HeapProfile<'_> =
        serde_json::from_slice(without_answer(body)).map_err(|e| wrong("heapprofile", &e))?;
    let nodes = nested::nodes(profile.head).map_err(|fault| fault.at("heapprofile"))?;
    let has_root = nodes.first().is_some_and(|root| root.call_frame.name() == ROOT);
    let mut stacks = Stacks::new(caps, 1);
    let mut callers: Vec<NodeId> = Vec::new();
    for NestedNode { call_frame, bytes, depth, .. } in &nodes {
        let is_root = *depth == 0 && has_root;
        callers.truncate(depth.saturating_sub(usize::from(has_root)));
        let bytes = bytes.0.max(0.0).round() as i64;
        if !is_root || bytes > 0 {
            let frame = call_frame.stack_frame(0, &mut stacks);
            let own = stacks.under(&callers, frame);
            stacks.add(own, bytes);
            if !is_root {
                callers.push(own);
            }
        }
    }
    Ok(stacks)
}

fn wrong(format: &str, error: &serde_json::Error) -> Fault {
    Fault::unprocessable(format!("{format}: the body is not the JSON it should be: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(name: &str) -> String {
        format!(r#""callFrame":{{"functionName":"{name}","scriptId":"0","url":"","lineNumber":-1,"columnNumber":-1}}"#)
    }

    fn nodes() -> String {
        let root = frame("(root)");
        let work = frame("work");
        let leaf = frame("");
        format!(
            r#""nodes":[{{"id":1,{root},"hitCount":0,"children":[2]}},{{"id":2,{work},"hitCount":2,"children":[7]}},{{"id":7,{leaf},"hitCount":1}}]"#
        )
    }

    fn cpu(rest: &str) -> Vec<(String, i64)> {
        read(&format!("{{{},{rest}}}", nodes()))
    }

    #[test]
    fn frames_keep_their_scripts() {
        let frame = |url: &str| format!(r#""callFrame":{{"functionName":"run","url":"{url}"}}"#);
        let [own, timers] = ["file:///app/a.js", "node:timers"].map(frame);
        let cpu = format!(r#"{{"nodes":[{{"id":1,{timers},"children":[2]}},{{"id":2,{own},"hitCount":1}}]}}"#);
        let heap = format!(r#"{{"head":{{{timers},"children":[{{{own},"selfSize":8}}]}}}}"#);
        for (format, file) in [("cpuprofile", cpu), ("heapprofile", heap)] {
            let ingested = crate::testing::ingest_text("svc", format, &file).unwrap();
            assert_eq!(crate::testing::sources(&ingested.profiles[0]), ["run|node:timers|0|", "run|/app/a.js|0|"]);
        }
    }

    #[test]
    fn the_time_of_a_function_is_divided_among_its_sampled_lines() {
        let by_line = |hits: u32, ticks: &str| {
            let frame = r#""callFrame":{"functionName":"run","url":"file:///app/a.js","lineNumber":4}"#;
            let file =
                format!(r#"{{"nodes":[{{"id":1,{frame},"hitCount":{hits},"positionTicks":{ticks}}}],"endTime":1}}"#);
            let ingested = crate::testing::ingest_text("svc", "cpuprofile", &file).unwrap();
            let profile = flamestore_pprof::decode(&ingested.profiles[0].pprof, 0).unwrap();
            let leaves =
                profile.samples.iter().map(|sample| profile.locations[profile.locations_of(sample)[0] as usize]);
            let lines = leaves.map(|leaf| profile.lines[leaf.first_line as usize].line);
            Vec::from_iter(lines.zip(profile.values.iter().copied()))
        };
        let ticks = r#"[{"line":7,"ticks":2},{"line":9,"ticks":1}]"#;
        assert_eq!(by_line(3, ticks), [(7, 666), (9, 334)]);
        assert_eq!(by_line(4, ticks), [(7, 500), (9, 250), (0, 250)]);
        assert_eq!(by_line(3, "null"), [(0, 1000)]);
    }

    type Folded = Vec<(String, i64)>;

    fn read_with(file: &str, options: CpuOptions) -> Result<(Folded, Lasted, Notes), Fault> {
        let mut notes = Notes::default();
        let CpuStacks { stacks, lasted, .. } =
            read_cpu(file.as_bytes(), options, &DecodeLimits::default(), &mut notes)?;
        Ok((stacks.folded(), lasted, notes))
    }

    fn read(file: &str) -> Vec<(String, i64)> {
        read_with(file, CpuOptions::default()).unwrap().0
    }

    #[test]
    fn a_sample_lasts_until_the_next_one() {
        // The samples were taken after 1, 1.5 and 3.5 ms. Without an end, the last one has their mean distance.
        for (end, of_work, micros) in [(4010, 1_000_000, 4000), (3510, 500_000, 3500), (0, 1_750_000, 3750)] {
            let times = format!(r#""startTime":10,"endTime":{end},"samples":[2,7,2],"timeDeltas":[1000,500,2000]"#);
            let (stacks, lasted, _) = read_with(&format!("{{{},{times}}}", nodes()), CpuOptions::default()).unwrap();
            assert_eq!(stacks, [("work".to_owned(), of_work), ("work;(anonymous)".to_owned(), 2_000_000)], "{end}");
            assert_eq!(lasted, Lasted::Exactly(micros * 1000), "{end}");
        }
    }

    #[test]
    fn samples_may_stand_in_another_order_than_they_were_taken() {
        // The samples were taken after 1, 0.5, 2 and 4 ms.
        let times = r#""startTime":0,"endTime":4100,"samples":[2,7,2,2],"timeDeltas":[1000.0,-500,1500,2000]"#;
        assert_eq!(cpu(times), [("work".to_owned(), 3_100_000), ("work;(anonymous)".to_owned(), 500_000)]);
    }

    #[test]
    fn a_wait_without_samples_is_no_cpu_time() {
        let mut deltas = [1000; 40];
        deltas[20] = 2_001_000;
        let file = format!(r#"{{{},"endTime":2041000,"samples":{:?},"timeDeltas":{deltas:?}}}"#, nodes(), [2; 40]);
        let (stacks, _, notes) = read_with(&file, CpuOptions::default()).unwrap();
        assert_eq!((stacks, notes.idle_millis), (vec![("work".to_owned(), 40_000_000)], 2000));
        let (wall, ..) = read_with(&file, CpuOptions { keeps_idle: true, ..CpuOptions::default() }).unwrap();
        assert_eq!(wall, [("work".to_owned(), 2_040_000_000)]);
    }

    #[test]
    fn idle_time_is_no_cpu_time() {
        let nodes = [(1, "(root)", "2,3"), (2, "work", ""), (3, "(idle)", "")]
            .map(|(id, name, children)| format!(r#"{{"id":{id},{},"children":[{children}]}}"#, frame(name)));
        let file = format!(r#"{{"nodes":[{}],"endTime":9000,"samples":[2,3],"timeDeltas":[0,2000]}}"#, nodes.join(","));
        let (stacks, _, notes) = read_with(&file, CpuOptions::default()).unwrap();
        assert_eq!((stacks, notes.idle_millis), (vec![("work".to_owned(), 2_000_000)], 7));
        let (stacks, _, notes) = read_with(&file, CpuOptions { keeps_idle: true, period_nanos: None }).unwrap();
        assert_eq!((&stacks[0], notes.idle_millis), (&("(idle)".to_owned(), 7_000_000), 0));
    }

    #[test]
    fn samples_without_a_function_are_those_of_the_root() {
        let times = r#""startTime":0,"endTime":3000,"samples":[1,2],"timeDeltas":[0,1000]"#;
        assert_eq!(cpu(times), [("(root)".to_owned(), 1_000_000), ("work".to_owned(), 2_000_000)]);
        let heap =
            format!(r#"{{"head":{{{},"selfSize":16,"children":[{{{},"selfSize":8}}]}}}}"#, frame("(root)"), frame("a"));
        let expected = [("(root)".to_owned(), 16), ("a".to_owned(), 8)];
        assert_eq!(read_heap(heap.as_bytes(), &DecodeLimits::default()).unwrap().folded(), expected);
    }

    #[test]
    fn a_sample_of_a_node_that_is_not_there_has_no_stack() {
        let file = format!(r#"{{{},"samples":[2,99],"timeDeltas":[1000,500]}}"#, nodes());
        assert_eq!(read(&file), [("[no stack]".to_owned(), 500_000), ("work".to_owned(), 500_000)]);
    }

    #[test]
    fn without_times_the_duration_is_divided_among_the_samples() {
        let expected = [("work".to_owned(), 2_000_000), ("work;(anonymous)".to_owned(), 1_000_000)];
        assert_eq!(cpu(r#""startTime":0,"endTime":3000"#), expected);
    }

    #[test]
    fn nested_nodes_of_older_versions_are_read() {
        let leaf = r#"{"functionName":"","id":7,"hitCount":1,"children":[]}"#;
        let work = format!(r#"{{"functionName":"work","id":2,"hitCount":2,"children":[{leaf}]}}"#);
        let head = format!(r#""head":{{"functionName":"(root)","id":1,"hitCount":0,"children":[{work}]}}"#);
        let values = |nanos: [i64; 2]| [("work".to_owned(), nanos[0]), ("work;(anonymous)".to_owned(), nanos[1])];
        for (times, expected) in [
            (r#""startTime":5.5,"endTime":5.503"#, [2_000_000, 1_000_000]),
            (
                r#""startTime":5.5,"endTime":5.504,"samples":[2,7,2],"timestamps":[5501000,5501500,5503500]"#,
                [1_000_000, 2_000_000],
            ),
            // Start and end were rounded to whole seconds, or are of another clock.
            (
                r#""startTime":5,"endTime":6,"samples":[2,7,2],"timestamps":[5501000,5501500,5503500]"#,
                [1_750_000, 2_000_000],
            ),
            (
                r#""startTime":9.5,"endTime":9.6,"samples":[2,7,2],"timestamps":[1000,1500,3500]"#,
                [1_750_000, 2_000_000],
            ),
            // The default interval of V8 is 1 ms.
            (r#""startTime":5,"endTime":5,"samples":[2,7,2]"#, [2_000_000, 1_000_000]),
        ] {
            assert_eq!(read(&format!(r#"{{"typeId":"CPU",{head},{times}}}"#)), values(expected), "{times}");
        }
        let of_samples = format!(r#"{{{},"samples":[2,7,2]}}"#, head.replace("hitCount", "unused"));
        let options = CpuOptions { period_nanos: Some(10_000_000), keeps_idle: false };
        assert_eq!(read_with(&of_samples, options).unwrap().0, values([20_000_000, 10_000_000]));
        let in_millis = head.replace(r#""hitCount":2"#, r#""selfTime":7.5"#).replace("hitCount", "selfTime");
        assert_eq!(read(&format!("{{{in_millis}}}")), values([7_500_000, 1_000_000]));
    }

    #[test]
    fn numbers_may_be_strings_or_have_a_fraction() {
        let file = format!(r#"{{{},"startTime":0,"samples":[2,7,2],"timeDeltas":[1000,500,2000]}}"#, nodes());
        for (number, other) in [(r#""id":2,"#, r#""id":2.0,"#), (r#""id":7,"#, r#""id":"7","#), ("2000", "\"2000.0\"")]
        {
            assert_eq!(read(&file.replace(number, other)), read(&file), "{other}");
        }
    }

    #[test]
    fn answers_of_the_inspector_contain_the_profile() {
        let profile = format!(r#"{{{},"startTime":0,"endTime":3000}}"#, nodes());
        for answer in [format!(r#"{{"profile":{profile}}}"#), format!(r#"{{"id":3,"result":{{"profile":{profile}}}}}"#)]
        {
            assert_eq!(read(&answer), read(&profile));
        }
    }

    #[test]
    fn nodes_can_be_nested_deeper_than_the_json_parser_allows() {
        let deep = |depth: usize| {
            let open = format!(r#"{{{},"selfSize":0,"children":["#, frame("f"));
            let leaf = format!(r#"{{{},"selfSize":8}}"#, frame("leaf"));
            format!(r#"{{"head":{}{leaf}{}}}"#, open.repeat(depth), "]}".repeat(depth))
        };
        let stacks = read_heap(deep(255).as_bytes(), &DecodeLimits::default()).unwrap().folded();
        assert_eq!(stacks, [(format!("{}leaf", "f;".repeat(255)), 8)]);
        assert!(read_heap(deep(5000).as_bytes(), &DecodeLimits::default()).is_err());
    }

    #[test]
    fn heap_values_are_bytes() {
        let root = frame("(root)");
        let work = frame("work");
        let leaf = frame("leaf");
        let text = format!(
            r#"{{"head":{{{root},"selfSize":0,"id":1,"children":[{{{work},"selfSize":2048,"id":2,"children":[{{{leaf},"selfSize":8}}]}}]}},"samples":[]}}"#
        );
        let expected = [("work".to_owned(), 2048), ("work;leaf".to_owned(), 8)];
        assert_eq!(read_heap(text.as_bytes(), &DecodeLimits::default()).unwrap().folded(), expected);
    }

    #[test]
    fn invalid_files_are_rejected() {
        let circle = format!(r#"{{"nodes":[{{"id":1,{},"hitCount":1,"children":[1]}}],"endTime":5}}"#, frame("a"));
        for body in ["", "{}", "[]", &circle] {
            assert!(read_with(body, CpuOptions::default()).is_err(), "{body}");
        }
        assert!(read_heap(b"{}", &DecodeLimits::default()).is_err());
        let deep = format!("{}{}", r#"{"head":{"children":["#, r#"{"children":["#.repeat(100_000));
        assert!(read_heap(deep.as_bytes(), &DecodeLimits::default()).is_err());
    }
}

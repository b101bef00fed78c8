//! Divides the events of a recording among its series, and names their frames.

use std::collections::BTreeMap;

use flamestore_model::frame::synthetic;
use flamestore_model::senders::{DATADOG_SPY, PERF_EVENT};
use flamestore_model::{Fault, FaultId};
use flamestore_pprof::CUT_FRAME;

use crate::caps::{DecodeLimits, TruncatedStack};
use crate::datadog;
use crate::ingest::{DEFAULT_PERIOD_NANOS, Lasted, Upload};
use crate::ingested::{Ingested, Notes};
use crate::jfr::allocations::largest_later_weight;
use crate::jfr::chunk::{Broken, Chunk};
use crate::jfr::datadog::{DatadogChunk, objects_and_bytes};
use crate::jfr::kinds::{CPU_TIME_SAMPLE, Event, ProfileKind};
use crate::jfr::labels::LabelsSnapshot;
use crate::jfr::load::MeasuredLoad;
use crate::jfr::metadata::{Record, Slot, Types};
use crate::jfr::pools::Pools;
use crate::jfr::sampling::{Sampling, Settings, Weight};
use crate::jfr::series::{Correlation, Map, Series, Thread};
use crate::jfr::threads::{self, OTHER_POOLS};

/// Approximate memory of objects without their texts, for the size limit.
const SERIES_BYTES: usize = 4096;
const SAMPLE_BYTES: usize = 160;
const STACK_BYTES: usize = 96;
const NAME_BYTES: usize = 96;
const KNOWN_BYTES: usize = 32;
const JFR_EVENT: &str = "jfr_event";

/// The aggregated events of all chunks of a recording.
pub(super) struct Recording<'c> {
    caps: &'c DecodeLimits,
    /// The period of the request, for a recording without an interval.
    period_nanos: Option<i64>,
    /// The sampling of the last chunk that has settings.
    sampling: Sampling,
    /// Start and end of each chunk.
    spans: Vec<(i64, i64)>,
    load: MeasuredLoad,
    /// The number of requests by the index of their endpoint's name.
    requests: Map<u32, i64>,
    series: Vec<Series>,
    by_key: Map<(ProfileKind, String), usize>,
    /// The frame names of all chunks.
    names: Vec<String>,
    by_name: Map<String, u32>,
    bytes: usize,
}

impl<'c> Recording<'c> {
    pub(super) fn new(period_nanos: Option<i64>, caps: &'c DecodeLimits) -> Self {
        Recording {
            caps,
            period_nanos,
            sampling: Settings::default().sampling(period_nanos.unwrap_or(DEFAULT_PERIOD_NANOS)),
            spans: Vec::new(),
            load: MeasuredLoad::default(),
            requests: Map::default(),
            series: Vec::new(),
            by_key: Map::default(),
            names: Vec::new(),
            by_name: Map::default(),
            bytes: 0,
        }
    }

    /// Aggregates the events of a chunk. `notes` counts invalid events and samples that the
    /// profiler reported as lost. Nothing of a malformed chunk is kept.
    pub(super) fn chunk<'a>(&mut self, chunk: Chunk<'a>, notes: &mut Notes) -> Result<(), Broken> {
        chunk.events().try_for_each(|event| event.map(drop))?;
        let mut types = Types::read(&chunk)?;
        let pools = Pools::read(&chunk, &mut types)?;
        let mut kinds: Map<i64, Option<Event>> = Map::default();
        let datadog = DatadogChunk::read(&chunk, &mut types, &pools, |endpoint| self.count_request(endpoint))?;
        if datadog.has_live_objects {
            // Snapshots must not add up, so the last one counts.
            self.series.iter_mut().filter(|it| it.profile_kind == ProfileKind::DatadogHeap).for_each(Series::clear);
        }
        // Caches names and stacks of this chunk by key.
        let mut cache = ChunkCache {
            pools: &pools,
            chunk,
            datadog,
            has_cpu_time: has_event(&chunk, &types, CPU_TIME_SAMPLE),
            max_weight: self.spans.is_empty().then(|| largest_later_weight(&chunk, &mut types)).flatten(),
            methods: Map::default(),
            stacks: Map::default(),
            threads: Map::default(),
        };
        let mut record = Record::default();
        if let Some(settings) = Settings::read(&chunk, &mut types, &pools) {
            self.sampling = settings.sampling(self.period_nanos.unwrap_or(DEFAULT_PERIOD_NANOS));
        }
        self.sampling.observe(&chunk, &mut types, self.period_nanos);
        self.spans.push((chunk.start_nanos, chunk.start_nanos.saturating_add(chunk.duration_nanos)));
        for event in chunk.events() {
            let (id, mut cursor) = event?;
            let kind = match kinds.get(&id) {
                Some(kind) => *kind,
                None => {
                    // Ids without a type are not cached, because there may be as many as events.
                    let Some(name) = types.name(id) else { continue };
                    *kinds.entry(id).or_insert(Event::of(name).or(types.has_stack(id).then_some(Event::Ignored)))
                }
            };
            let Some(kind) = kind else { continue };
            let counted = types
                .value(id, &mut cursor, &mut record)
                .and_then(|()| self.event(kind, types.name(id).unwrap_or_default(), &mut cache, &mut record, notes));
            match counted {
                Ok(()) => {}
                Err(Broken::Malformed(_)) => notes.events_unreadable += 1,
                Err(refused) => return Err(refused),
            }
        }
        Ok(())
    }

    fn count_request(&mut self, endpoint: String) -> Result<u32, Broken> {
        self.spend(KNOWN_BYTES)?;
        let name = self.intern(endpoint)?;
        *self.requests.entry(name).or_default() += 1;
        Ok(name)
    }

    fn event<'a>(
        &mut self,
        kind: Event,
        name: &str,
        cache: &mut ChunkCache<'_, 'a>,
        record: &mut Record<'a>,
        notes: &mut Notes,
    ) -> Result<(), Broken> {
        match kind {
            Event::ExecutionSample => self.execution_sample(cache, record)?,
            Event::CpuTimeSample => {
                let time = cache.chunk.nanos(record.number(Slot::SamplingPeriod));
                self.count(ProfileKind::Cpu, [time, 0], cache, record)?;
            }
            Event::CpuTimeSamplesLost => {
                notes.samples_lost += u64::try_from(record.number(Slot::LostSamples)).unwrap_or_default();
            }
            Event::WallClockSample => {
                // Consecutive idle samples are one event, which may contain their total time. If there are many
                // threads, each is sampled less often than once per interval.
                let estimate = record.number(Slot::Samples).max(1).saturating_mul(self.sampling.wall_nanos);
                let time = estimate.max(cache.chunk.nanos(record.number(Slot::TimeSpan)));
                self.wall_clock_sample(time, cache, record)?;
            }
            Event::AllocationSample => {
                let weight = record.number(Slot::Weight).min(cache.max_weight.unwrap_or(i64::MAX));
                self.count(ProfileKind::AllocSample, [1, weight], cache, record)?;
            }
            Event::Amount(profile_kind, slot) => self.count(profile_kind, [1, record.number(slot)], cache, record)?,
            Event::Lasting(profile_kind) => {
                let time = cache.chunk.nanos(record.number(Slot::Duration));
                self.count(profile_kind, [1, time], cache, record)?;
            }
            Event::LiveObject => {
                // async-profiler gives the allocation of the same object this weight.
                let bytes = record.number(Slot::AllocationSize).max(self.sampling.alloc_bytes);
                self.count(ProfileKind::LiveBytes, [bytes, 0], cache, record)?;
                self.count(ProfileKind::Live, [1, 0], cache, record)?;
            }
            Event::DatadogSample(profile_kind) => {
                let period = cache.datadog_period(profile_kind).unwrap_or(DEFAULT_PERIOD_NANOS);
                let time = record.number(Slot::Weight).max(1).saturating_mul(period);
                self.count(profile_kind, [time, 0], cache, record)?;
            }
            Event::DatadogAllocation => {
                self.count(ProfileKind::DatadogAllocations, objects_and_bytes(record), cache, record)?;
            }
            // Nearly all objects that have not yet seen a collection are garbage.
            Event::DatadogLiveObject if record.number(Slot::Age) == 0 => {}
            Event::DatadogLiveObject => {
                self.count(ProfileKind::DatadogHeap, objects_and_bytes(record), cache, record)?
            }
            Event::CpuLoad => self.load.add(record),
            Event::CpuInformation => self.load.set_machine(record),
            Event::Ignored if cache.pools.stack(record.number(Slot::StackTrace)).is_empty() => {}
            Event::Ignored => notes.ignore_events(name, 1),
        }
        Ok(())
    }

    fn execution_sample(&mut self, cache: &mut ChunkCache<'_, '_>, record: &Record<'_>) -> Result<(), Broken> {
        let state = cache.pools.state(record.number(Slot::State));
        // Before version 4, and with `nobatch`, async-profiler writes wall-clock samples as execution samples. Only they
        // have a state if another event is sampled, too.
        if self.sampling.has_wall_clock && (state != "STATE_DEFAULT" || self.sampling.event == "wall") {
            return self.wall_clock_sample(self.sampling.wall_nanos, cache, record);
        }
        let (profile_kind, value) = match self.sampling.execution {
            // CPU time must not be counted twice.
            Weight::Nanos(_) if state == "STATE_SLEEPING" || cache.has_cpu_time => return Ok(()),
            Weight::Nanos(nanos) => (ProfileKind::Cpu, nanos),
            Weight::Calls(calls) => (ProfileKind::MethodCalls, calls),
            Weight::Events(events) => (ProfileKind::PerfEvents, events),
        };
        self.count(profile_kind, [value, 0], cache, record)
    }

    /// Adds wall-clock time. If that is the sampled event, the time of running threads is CPU time, too.
    fn wall_clock_sample(
        &mut self,
        nanos: i64,
        cache: &mut ChunkCache<'_, '_>,
        record: &Record<'_>,
    ) -> Result<(), Broken> {
        if self.sampling.event == "wall" && cache.pools.state(record.number(Slot::State)) != "STATE_SLEEPING" {
            self.count(ProfileKind::Cpu, [nanos, 0], cache, record)?;
        }
        self.count(ProfileKind::Wall, [nanos, 0], cache, record)
    }

    /// Returns the time that the chunks cover. With `jfrsync`, those of the JDK and of async-profiler overlap.
    fn covered_nanos(&mut self) -> i64 {
        self.spans.sort_unstable();
        let mut covered = 0i64;
        let mut latest = i64::MIN;
        for (start, end) in &self.spans {
            covered = covered.saturating_add(end.saturating_sub(latest.max(*start)).max(0));
            latest = latest.max(*end);
        }
        covered
    }

    /// Adds an event to the values of its stack.
    fn count(
        &mut self,
        profile_kind: ProfileKind,
        values: [i64; 2],
        cache: &mut ChunkCache<'_, '_>,
        record: &Record<'_>,
    ) -> Result<(), Broken> {
        if values == [0, 0] {
            return Ok(());
        }
        let series = self.series(profile_kind, cache)?;
        self.series[series].is_assumed |= self.assumes_period(profile_kind, cache);
        self.series[series].is_of_jdk_sampler |=
            profile_kind == ProfileKind::Cpu && self.sampling.event.is_empty() && !cache.has_cpu_time;
        self.series[series].events += 1;
        self.series[series].cut_events += u64::from(cache.pools.is_cut(record.number(Slot::StackTrace)));
        // No stack has the key 0.
        let key = if record.number(Slot::Failed) == 0 { record.number(Slot::StackTrace) } else { 0 };
        let stack = self.stack(series, key, cache)?;
        let span_id = match profile_kind {
            // The spans of live objects have ended long ago.
            ProfileKind::DatadogHeap => 0,
            _ if profile_kind.is_of_datadog() => record.number(Slot::RootSpanId),
            _ => record.number(Slot::SpanId),
        };
        let correlation = Correlation {
            context: record.number(Slot::ContextId),
            span_id,
            endpoint: cache.datadog.endpoints.get(&span_id).copied(),
            span_name: record.number(Slot::SpanName),
            trace_id: (record.number(Slot::TraceIdHi), record.number(Slot::TraceIdLo)),
            thread: self.thread(record.number(Slot::Thread), cache)?,
        };
        if self.series[series].add(stack, correlation, values) {
            self.spend(SAMPLE_BYTES)?;
        }
        Ok(())
    }

    /// Returns whether neither the recording nor the request tells the time of a sample.
    fn assumes_period(&self, profile_kind: ProfileKind, cache: &ChunkCache<'_, '_>) -> bool {
        let is_known = match profile_kind {
            ProfileKind::Cpu if self.sampling.event != "wall" => cache.has_cpu_time || self.sampling.knows_execution,
            ProfileKind::Cpu | ProfileKind::Wall => self.sampling.knows_wall,
            ProfileKind::DatadogCpu | ProfileKind::DatadogWall => cache.datadog_period(profile_kind).is_some(),
            _ => true,
        };
        !is_known && self.period_nanos.is_none()
    }

    fn thread(&mut self, key: i64, cache: &mut ChunkCache<'_, '_>) -> Result<Thread, Broken> {
        let DecodeLimits { max_thread_pools, has_details, .. } = *self.caps;
        if max_thread_pools == 0 && !has_details {
            return Ok(Thread::default());
        }
        if let Some(thread) = cache.threads.get(&key) {
            return Ok(*thread);
        }
        let Some((id, name)) = cache.pools.thread(key) else { return Ok(Thread::default()) };
        let pool = (max_thread_pools > 0).then(|| self.intern(threads::pool_of(&name))).transpose()?;
        Ok(*cache.threads.entry(key).or_insert(Thread { id: has_details.then_some(id), pool }))
    }

    /// Returns the series of a profile type for the active event.
    fn series(&mut self, profile_kind: ProfileKind, cache: &ChunkCache<'_, '_>) -> Result<usize, Broken> {
        // Most events belong to one of the recently added series.
        let is_it = |s: &Series| s.profile_kind == profile_kind && s.event == self.sampling.event;
        if let Some(at) = self.series.iter().rev().take(4).position(is_it) {
            return Ok(self.series.len() - 1 - at);
        }
        if let Some(at) = self.by_key.get(&(profile_kind, self.sampling.event.clone())) {
            return Ok(*at);
        }
        self.spend(SERIES_BYTES + self.sampling.event.len())?;
        let at = self.series.len();
        self.by_key.insert((profile_kind, self.sampling.event.clone()), at);
        let period = match self.sampling.execution {
            Weight::Nanos(nanos) if profile_kind != ProfileKind::Wall => nanos,
            _ => self.sampling.wall_nanos,
        };
        let period = cache.datadog_period(profile_kind).unwrap_or(period);
        self.series.push(Series::new(profile_kind, self.sampling.event.clone(), period));
        Ok(at)
    }

    /// Returns the index of a stack in a series.
    fn stack(&mut self, series: usize, key: i64, cache: &mut ChunkCache<'_, '_>) -> Result<u32, Broken> {
        if let Some(stack) = cache.stacks.get(&(series, key)) {
            return Ok(*stack);
        }
        let frames = cache.pools.stack(key);
        let TruncatedStack { leaf, has_cut_frame, rest } = TruncatedStack::of(frames, self.caps.max_depth);
        let mut locations = Vec::with_capacity(rest.len() + 2);
        if let Some(leaf) = leaf {
            self.frame(series, *leaf, cache, &mut locations)?;
        }
        if has_cut_frame {
            let cut = self.intern(CUT_FRAME.to_owned())?;
            self.location(series, cut, 0, &mut locations)?;
        }
        for frame in rest {
            self.frame(series, *frame, cache, &mut locations)?;
        }
        if cache.pools.is_cut(key) {
            let cut = self.intern(CUT_FRAME.to_owned())?;
            self.location(series, cut, 0, &mut locations)?;
        }
        if locations.is_empty() {
            let name = self.intern(synthetic::NO_STACK.to_owned())?;
            self.location(series, name, 0, &mut locations)?;
        }
        let of_locations = 2 * std::mem::size_of::<u64>() * locations.len();
        let (stack, is_new) = self.series[series].stack(locations);
        cache.stacks.insert((series, key), stack);
        self.spend(if is_new { KNOWN_BYTES + STACK_BYTES + of_locations } else { KNOWN_BYTES })?;
        Ok(stack)
    }

    /// Adds a frame to a stack. Frames with unknown methods are skipped.
    fn frame(
        &mut self,
        series: usize,
        (method, line): (i64, i64),
        cache: &mut ChunkCache<'_, '_>,
        locations: &mut Vec<u64>,
    ) -> Result<(), Broken> {
        let name = match cache.methods.get(&method) {
            Some(name) => *name,
            None => {
                let name = match cache.pools.method(method) {
                    Some((class, method)) => Some(self.name(&class, &method)?),
                    None => None,
                };
                cache.methods.insert(method, name);
                name
            }
        };
        name.map_or(Ok(()), |name| self.location(series, name, line, locations))
    }

    fn location(&mut self, series: usize, name: u32, line: i64, locations: &mut Vec<u64>) -> Result<(), Broken> {
        let Some(series) = self.series.get_mut(series) else { return Ok(()) };
        let (location, bytes) = series.location(name, line, &self.names);
        locations.push(location);
        self.spend(bytes)
    }

    /// Returns the index of a frame name.
    fn name(&mut self, class: &str, method: &str) -> Result<u32, Broken> {
        // Stubs and other code without a class also have the dot.
        self.intern(format!("{}.{method}", flamestore_model::frame::fold_generated_name(class)))
    }

    fn intern(&mut self, name: String) -> Result<u32, Broken> {
        // Known names also count, because building the same long name for many methods takes time.
        self.spend(name.len())?;
        if let Some(id) = self.by_name.get(&name) {
            return Ok(*id);
        }
        self.spend(NAME_BYTES + name.len())?;
        let id = self.names.len() as u32;
        self.names.push(name.clone());
        self.by_name.insert(name, id);
        Ok(id)
    }

    fn spend(&mut self, bytes: usize) -> Result<(), Broken> {
        self.bytes = self.bytes.saturating_add(bytes);
        if self.bytes <= self.caps.max_inflated_bytes {
            return Ok(());
        }
        Err(Broken::LimitExceeded(self.too_large()))
    }

    fn too_large(&self) -> Fault {
        Fault::over(
            FaultId::UnfoldsTooLarge,
            "JFR: the stacks of the recording take more than allowed",
            format_args!("{} bytes", self.caps.max_inflated_bytes),
        )
    }

    /// Adds one profile per series to `out`.
    pub(super) fn finish(
        mut self,
        upload: &Upload<'_>,
        snapshot: &LabelsSnapshot,
        out: &mut Ingested,
    ) -> Result<(), Fault> {
        let duration_nanos = upload.duration_nanos(Lasted::Exactly(self.covered_nanos()));
        let mut built = 0usize;
        // Profiles with equal labels get their ids by their order. Version 0.3 has no bytes of live objects, so they come
        // last, and a retry across the upgrade keeps the ids of the others.
        self.series.sort_by_key(|series| series.profile_kind == ProfileKind::LiveBytes);
        let kinds = Vec::from_iter(self.series.iter().map(|series| series.profile_kind));
        let is_replaced = |series: &Series| series.profile_kind.replacement().is_some_and(|kind| kinds.contains(&kind));
        self.series.retain(|series| !series.is_empty() && !is_replaced(series));
        let is_of_datadog = upload.spy_name == DATADOG_SPY || kinds.iter().any(|kind| kind.is_of_datadog());
        let scope = datadog::scope_label(upload, "java").filter(|_| is_of_datadog);
        let max_bytes = self.caps.max_inflated_bytes;
        for series in std::mem::take(&mut self.series) {
            let mut labels = upload.labels_with_service(series.profile_kind.shape().name, &upload.name.app);
            labels.extend(scope.clone());
            if !series.event.is_empty() {
                labels.push((JFR_EVENT.to_owned(), series.event.clone()));
            }
            if series.profile_kind == ProfileKind::PerfEvents {
                labels.push((PERF_EVENT.to_owned(), series.event.clone()));
            }
            upload.assume(series.assumed(&self.load), &mut labels, out);
            let pools = series.largest_pools(self.caps.max_thread_pools);
            let pool_name = |pool: u32| match self.names.get(pool as usize) {
                Some(name) if pools.binary_search(&pool).is_ok() => name.as_str(),
                _ => OTHER_POOLS,
            };
            let pprof = series
                .finish(upload.from_nanos, duration_nanos, |it| it.texts(snapshot, &self.names, pool_name), max_bytes)
                .filter(|pprof| pprof.len() <= max_bytes);
            let Some(pprof) = pprof else { return Err(self.too_large()) };
            built += pprof.len();
            if built > self.caps.max_inflated_bytes {
                return Err(self.too_large());
            }
            out.push_timed(labels, pprof, upload.arrival());
        }
        let named = |(name, count): (&u32, &i64)| Some((self.names.get(*name as usize)?.clone(), *count));
        let by_endpoint = BTreeMap::from_iter(self.requests.iter().filter_map(named));
        datadog::push_requests(upload, scope, duration_nanos, &by_endpoint, out);
        Ok(())
    }
}

/// Cached lookups in the pools of a chunk.
struct ChunkCache<'p, 'a> {
    pools: &'p Pools<'a>,
    chunk: Chunk<'a>,
    datadog: DatadogChunk,
    /// Whether the chunk has events with their CPU time.
    has_cpu_time: bool,
    /// The limit for the weight of an allocation sample. Only the first chunk has one.
    max_weight: Option<i64>,
    /// Index of the frame name by method key. `None` if the method is unknown.
    methods: Map<i64, Option<u32>>,
    stacks: Map<(usize, i64), u32>,
    threads: Map<i64, Thread>,
}

impl ChunkCache<'_, '_> {
    fn datadog_period(&self, profile_kind: ProfileKind) -> Option<i64> {
        match profile_kind {
            ProfileKind::DatadogCpu => self.datadog.cpu_nanos,
            ProfileKind::DatadogWall => self.datadog.wall_nanos,
            _ => None,
        }
    }
}

/// Returns whether a chunk has an event with this name.
fn has_event(chunk: &Chunk<'_>, types: &Types, name: &str) -> bool {
    // In chunks of older programs, the type does not exist and no events have to be read.
    types.has_name(name) && chunk.events().flatten().any(|(id, _)| types.name(id) == Some(name))
}

//! Plans the day of a large fleet with the real sizes. The blocks are only descriptions, and a merge keeps their bytes.

use flamestore_block::meta::{DatasetMeta, FileMeta};
use flamestore_block::{Origin, Shard};

use super::*;
use crate::split::{origin_of_part, parts};

const HOUR_MS: i64 = 3_600_000;
const SETTLE_MS: i64 = 1_200_000;
const MAX_BYTES: u64 = 512 << 20;
const SERVICES_PER_INGESTER: u64 = 170;
const FLUSHES_PER_HOUR: i64 = 5;
/// The average of a service in one flush. The largest service has ten times as much as the smallest.
const SERVICE_BYTES: u64 = 700 << 10;

/// The work of the jobs of one level.
#[derive(Debug, Default, Clone)]
struct Work {
    job_bytes: Vec<u64>,
    blocks_read: usize,
    blocks_written: usize,
    /// Each has symbols and roll-ups of its own, so their number decides the CPU time beside the bytes.
    datasets_written: usize,
    /// The entries of `sources` and `origins` in the new blocks.
    ids_written: usize,
}

struct Fleet {
    ingesters: u64,
    config: PlanConfig,
    blocks: Vec<Meta>,
    flushed: usize,
    work: BTreeMap<u32, Work>,
}

fn hash(number: u64) -> u64 {
    let mixed = (number + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (mixed ^ (mixed >> 31)).wrapping_mul(0xbf58_476d_1ce4_e5b9) >> 16
}

fn described(services: &BTreeMap<String, u64>, range: TimeRange) -> Meta {
    let mut template = DatasetMeta::default();
    let dataset = |(name, bytes): (&String, &u64)| {
        template.rows.samples.count = *bytes;
        DatasetMeta { service_name: name.clone(), ..template.clone() }
    };
    let size = services.values().sum();
    let path = "samples.parquet".to_owned();
    let mut meta = Meta {
        min_time_nanos: range.from_nanos,
        max_time_nanos: range.to_nanos,
        datasets: services.iter().map(dataset).collect(),
        files: vec![FileMeta { path, size, crc32c: 0, tail_bytes: 0, piece_bytes: 0, piece_crc32c: Vec::new() }],
        ..Meta::default()
    };
    meta.stats.bytes = size;
    meta
}

impl Fleet {
    fn new(ingesters: u64, max_memory_bytes: u64) -> Self {
        let config = PlanConfig {
            ranges: [1, 6, 24].map(Duration::from_hours).to_vec(),
            settle: Duration::from_millis(SETTLE_MS as u64),
            max_memory_bytes,
            limits: BlockLimits { max_bytes: MAX_BYTES, ..BlockLimits::default() },
        };
        Fleet { ingesters, config, blocks: Vec::new(), flushed: 0, work: BTreeMap::new() }
    }

    fn flush(&mut self, ingester: u64, from_ms: i64) {
        let numbers = ingester * SERVICES_PER_INGESTER..(ingester + 1) * SERVICES_PER_INGESTER;
        let service = |number| (format!("{:012x}", hash(number)), SERVICE_BYTES * (2 + hash(number) % 19) / 11);
        let range = TimeRange::from_millis(from_ms, from_ms + HOUR_MS / FLUSHES_PER_HOUR - 1);
        self.flushed += 1;
        self.blocks.push(Meta {
            ulid: block_id(from_ms as u64, &[&self.flushed.to_le_bytes()]),
            origin: Origin { ingester: format!("ingester-{ingester}"), epoch: self.flushed as u64 },
            ..described(&numbers.map(service).collect(), range)
        });
    }

    fn flush_hour(&mut self, hour: i64) {
        for flush in 0..FLUSHES_PER_HOUR {
            for ingester in 0..self.ingesters {
                self.flush(ingester, hour * HOUR_MS + flush * HOUR_MS / FLUSHES_PER_HOUR);
            }
        }
    }

    fn jobs(&self, hour: i64) -> Vec<Job> {
        plan(&self.blocks, &BTreeSet::new(), (hour + 1) * HOUR_MS + SETTLE_MS, &self.config)
    }

    /// Runs the jobs that are due after an hour.
    fn compact(&mut self, hour: i64) {
        while let jobs @ [_, ..] = &self.jobs(hour)[..] {
            jobs.iter().for_each(|job| self.run(job));
        }
    }

    fn run(&mut self, job: &Job) {
        let sources = Vec::from_iter(&job.sources);
        let range = sources.iter().map(|source| source.range()).reduce(|a, b| a.span(b)).unwrap();
        let mut all: BTreeMap<&str, u64> = BTreeMap::new();
        for dataset in sources.iter().flat_map(|source| source.datasets.iter()) {
            *all.entry(&dataset.service_name).or_default() += dataset.rows.samples.count;
        }
        let mut written = Vec::new();
        for part in parts(&sources, job.id(), &job.cuts, &BTreeSet::new(), job.limits) {
            let services = part.services.iter().map(|name| (name.clone(), all[name.as_str()])).collect();
            written.push(Meta {
                ulid: part.ulid,
                level: job.level,
                shard: part.shard,
                sources: part.sources.iter().map(|at| sources[*at].ulid).collect(),
                origins: Vec::from_iter(origin_of_part(sources.iter().copied(), part.ulid)),
                ..described(&services, range)
            });
        }
        let (last, others) = written.split_last_mut().unwrap();
        last.origins = sources.iter().flat_map(|source| source.origins()).cloned().collect();
        last.origins.extend(others.iter().map(|other| Origin::of_split(other.ulid)));
        last.origins.sort();

        let work = self.work.entry(job.level).or_default();
        work.job_bytes.push(job.bytes());
        work.blocks_read += sources.len();
        work.blocks_written += written.len();
        work.datasets_written += written.iter().map(|block| block.datasets.len()).sum::<usize>();
        work.ids_written += written.iter().map(|block| block.sources.len() + block.origins.len()).sum::<usize>();
        self.blocks.retain(|block| sources.iter().all(|source| source.ulid != block.ulid));
        self.blocks.extend(written);
    }

    fn after_a_day(ingesters: u64, max_memory_bytes: u64) -> Self {
        let mut fleet = Fleet::new(ingesters, max_memory_bytes);
        for hour in 0..24 {
            fleet.flush_hour(hour);
            fleet.compact(hour);
        }
        fleet
    }

    /// The average number of blocks whose shard has the name of a service. A query reads their `meta.json`.
    fn overlap(&self) -> f64 {
        let names = (0..SERVICES_PER_INGESTER).map(|number| format!("{:012x}", hash(number)));
        let found: usize = names.map(|name| self.blocks.iter().filter(|block| block.shard.has(&name)).count()).sum();
        found as f64 / SERVICES_PER_INGESTER as f64
    }

    /// The average number of blocks that have profiles of a service.
    fn blocks_per_service(&self) -> f64 {
        let datasets: usize = self.blocks.iter().map(|block| block.datasets.len()).sum();
        datasets as f64 / (self.ingesters * SERVICES_PER_INGESTER) as f64
    }
}

/// The share of the busiest of four compactors, if each job goes to the one that is free first.
fn busiest_of_four(jobs: &[Job]) -> f64 {
    let mut done = [0; 4];
    for job in jobs {
        *done.iter_mut().min().unwrap() += job.bytes();
    }
    *done.iter().max().unwrap() as f64 / done.iter().sum::<u64>() as f64
}

#[test]
fn the_work_for_a_service_does_not_grow_with_the_fleet() {
    // The smaller memory allows twelve sources in a job.
    for (max_memory_bytes, max_overlap) in [(1 << 30, 1.05), (84 << 20, 8.0)] {
        let small = Fleet::after_a_day(6, max_memory_bytes);
        let large = Fleet::after_a_day(60, max_memory_bytes);
        for level in 1..=3 {
            let counts = |fleet: &Fleet| {
                let work = &fleet.work[&level];
                let bytes = work.job_bytes.iter().sum::<u64>() as usize;
                [bytes, work.blocks_read, work.blocks_written, work.datasets_written]
            };
            let (of_small, of_large) = (counts(&small), counts(&large));
            println!("level {level}: {of_small:?} {of_large:?}, {} jobs", large.work[&level].job_bytes.len());
            assert!(of_small.iter().zip(of_large).all(|(small, large)| large <= 12 * small), "level {level}");
        }
        for fleet in [&small, &large] {
            println!("overlap {}, blocks of a service {}", fleet.overlap(), fleet.blocks_per_service());
            assert!(fleet.work[&1].blocks_written <= 3 * fleet.flushed);
            for work in fleet.work.values() {
                assert!(work.job_bytes.iter().all(|bytes| *bytes <= 8 * MAX_BYTES));
                assert!(work.ids_written <= 64 * work.blocks_written, "{} ids", work.ids_written);
            }
            let bytes = bytes(&Vec::from_iter(&fleet.blocks));
            assert!(bytes / fleet.blocks.len() as u64 > MAX_BYTES / 3 * 2, "the blocks of a day are full");
            assert!(fleet.overlap() <= max_overlap && fleet.blocks_per_service() <= 1.05);
        }
    }
}

#[test]
fn four_compactors_share_an_hour() {
    for ingesters in [4, 6, 12, 18, 30, 45, 60, 120] {
        let mut fleet = Fleet::new(ingesters, 1 << 30);
        fleet.flush_hour(0);
        let share = busiest_of_four(&fleet.jobs(0));
        assert!(share <= 0.35, "{ingesters} ingesters: {share}");
    }
}

#[test]
fn a_compactor_that_comes_later_makes_the_same_cuts() {
    let mut fleet = Fleet::new(30, 1 << 30);
    fleet.flush_hour(0);
    let first = fleet.jobs(0).remove(0);
    fleet.run(&first);
    fleet.flush(7, 0);
    fleet.flush_hour(1);
    let later = fleet.jobs(1);
    assert!(first.cuts.len() > 8 && later.len() > 8);
    assert!(later.iter().all(|job| first.cuts.iter().all(|cut| job.cuts.contains(cut))));
}

#[test]
fn late_flushes_are_not_cut_into_all_shards() {
    let mut fleet = Fleet::new(30, 1 << 30);
    fleet.flush_hour(0);
    fleet.compact(0);
    fleet.flush(0, 0);
    assert_eq!(fleet.jobs(0), []);
    fleet.flush(1, 0);
    let before = fleet.blocks.len();
    fleet.compact(0);
    assert!((2..=6).contains(&(fleet.blocks.len() + 2 - before)));
}

#[test]
fn the_narrow_shards_of_an_earlier_release_do_not_multiply_blocks() {
    let mut fleet = Fleet::new(6, 1 << 30);
    fleet.flush_hour(0);
    let cuts = Vec::from_iter((1..256).map(|number| format!("{number:02x}")));
    for job in fleet.jobs(0) {
        fleet.run(&Job { cuts: cuts.clone(), ..job });
    }
    assert!(fleet.blocks.len() > 20 * fleet.flushed && fleet.blocks.iter().all(|it| it.shard != Shard::default()));
    fleet.work.clear();
    fleet.flushed = 1000;
    for hour in 1..24 {
        fleet.flush_hour(hour);
        fleet.compact(hour);
    }
    assert!(fleet.work[&1].blocks_written <= 3 * (fleet.flushed - 1000));
    assert!(fleet.blocks_per_service() <= 2.0, "{}", fleet.blocks_per_service());
    assert!(fleet.blocks.iter().all(|block| block.level == 3));
}

#[test]
fn a_fleet_that_grows_during_the_day_ends_with_few_blocks_for_each_service() {
    let mut fleet = Fleet::new(1, 1 << 30);
    for hour in 0..24 {
        fleet.ingesters = 1 + hour as u64;
        fleet.flush_hour(hour);
        fleet.compact(hour);
    }
    println!("overlap {}, blocks of a service {}", fleet.overlap(), fleet.blocks_per_service());
    assert!(fleet.work[&1].blocks_written <= 3 * fleet.flushed);
    assert!(fleet.blocks_per_service() <= 2.0);
}

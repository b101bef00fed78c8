//! Draws histories from recordings of real programs before and after real changes. `tests/recordings/README.md` describes them.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::io::Read;
use std::ops::Range;
use std::path::{Path, PathBuf};

use flamestore_detect::{Finding, History, HistoryScope, InstanceSpan, LoadPoint, ValueMeaning, VersionSeries, detect};
use flamestore_flamegraph::{Tree, TreeMerger};
use flamestore_model::frame::without_position;
use flamestore_model::senders::WarmUp;
use regex::{NoExpand, Regex};
use serde_json::Value;

use crate::evaluation::seeds_or;
use crate::random::Random;
use crate::service::{MINUTE_MS, SHARES, ms, now};

const SAMPLE_NANOS: i64 = 10_000_000;
/// The minutes for which a new process has the samples of its start, if these were recorded.
const WARM_UP: usize = 3;

/// The samples of one process, in random order. Each is a node of `stacks`.
fn samples(path: &Path, has_bare_names: bool, stacks: &mut TreeMerger, random: &mut Random) -> Vec<u32> {
    let mut text = String::new();
    let mut samples = Vec::new();
    flate2::read::GzDecoder::new(std::fs::File::open(path).unwrap()).read_to_string(&mut text).unwrap();
    // The server removes the parts of generated names that differ between processes.
    let text = Regex::new(r"\$\$Lambda(\$\d+)?[./]0x[0-9a-f]+").unwrap().replace_all(&text, NoExpand("$$Lambda"));
    // The frames of the previous stack, with their nodes. Most stacks begin like it.
    let mut path: Vec<(&str, u32)> = Vec::new();
    for (stack, count) in text.lines().filter_map(|line| line.rsplit_once(' ')) {
        let mut leaf = 0;
        for (depth, frame) in stack.split(';').enumerate() {
            if path.get(depth).is_none_or(|(known, _)| *known != frame) {
                path.truncate(depth);
                let name = if has_bare_names { without_position(frame) } else { frame };
                path.push((frame, stacks.add_child(leaf, name, 0)));
            }
            leaf = path[depth].1;
        }
        samples.extend(std::iter::repeat_n(leaf, count.parse().unwrap()));
    }
    (1..samples.len()).for_each(|at| samples.swap(at, random.below(at + 1)));
    samples
}

struct Pod {
    is_new: bool,
    name: String,
    version: &'static str,
    life: Range<usize>,
    /// The samples of each minute of its life.
    minutes: Vec<Vec<u32>>,
}

struct Recorded {
    stacks: Tree,
    pods: Vec<Pod>,
    changed: usize,
    end: usize,
}

/// `rolling` and `unlabelled` replace a pod every 2 minutes, `canary` adds one, `step` changes the running pods, and `single`
/// has one pod without labels.
fn pods(scenario: &str, [olds, news]: [usize; 2], changed: usize, end: usize) -> Vec<Pod> {
    let versions = match scenario {
        "unlabelled" | "single" => ["", ""],
        "step" => ["1", "1"],
        _ => ["1", "2"],
    };
    let counts = match scenario {
        "single" => [1, 1],
        "canary" => [olds, 1],
        _ => [olds.min(news); 2],
    };
    let pod = |side: usize, n: usize| {
        let replaced = if scenario == "step" { changed } else { changed + 2 * n };
        let life = if side == 1 { replaced..end } else { 0..if scenario == "canary" { end } else { replaced } };
        let name = format!("{}-{n}", versions[side].len() + side * usize::from(scenario != "step"));
        Pod { is_new: side == 1, name, version: versions[side], life, minutes: Vec::new() }
    };
    (0..2).flat_map(|side| (0..counts[side]).map(move |n| pod(side, n))).collect()
}

impl Recorded {
    /// Each recorded sample is used at most once, unless `cores` asks for a higher load.
    fn new(folder: &Path, case: &Value, scenario: &str, cores: Option<f64>, random: &mut Random) -> Recorded {
        let files = ["old", "new"].map(|side| case[side]["recordings"].as_array().unwrap());
        let changed = 60 * case["hours"].as_u64().unwrap_or(1) as usize;
        let end = changed + case["minutes_after"].as_u64().unwrap_or(60) as usize;
        let mut pods = pods(scenario, files.map(Vec::len), changed, end);
        let phase = random.unit();
        let first = random.below(6);
        let mut stacks = TreeMerger::default();
        let load = |minute: usize| {
            let running = pods.iter().filter(|pod| pod.life.contains(&minute)).count();
            (1.0 + 0.4 * (std::f64::consts::TAU * (minute as f64 / 1440.0 + phase)).sin()) / running as f64
        };
        let loads: Vec<f64> = (0..end).map(load).collect();
        let cost = |pod: &Pod| if pod.is_new { 1.0 + case["truth"]["added"].as_f64().unwrap() } else { 1.0 };
        let mut read = |(n, pod): (usize, &Pod)| {
            let files = files[usize::from(pod.is_new)];
            let has_bare_names = case["bare_names"] == true;
            let file = files[(first + n) % files.len()].as_str().unwrap();
            [file.to_owned(), file.replace(".folded", ".warm.folded")].map(|file| match folder.join(file) {
                path if path.exists() => samples(&path, has_bare_names, &mut stacks, random),
                _ => Vec::new(),
            })
        };
        let recordings: Vec<[Vec<u32>; 2]> = pods.iter().enumerate().map(&mut read).collect();
        let highest = |(pod, [steady, _]): (&Pod, &[Vec<u32>; 2])| {
            0.95 * steady.len() as f64 / cost(pod) / loads[pod.life.clone()].iter().sum::<f64>()
        };
        let olds = pods.iter().filter(|pod| !pod.is_new).count() as f64;
        let scale =
            cores.map_or(pods.iter().zip(&recordings).map(highest).fold(f64::MAX, f64::min), |it| it * 6e3 * olds);
        for (pod, [mut steady, starting]) in pods.iter_mut().zip(recordings) {
            for minute in pod.life.clone() {
                let is_starting = pod.is_new && !starting.is_empty() && minute < pod.life.start + WARM_UP;
                let count = random.poisson(scale * cost(pod) * loads[minute] * if is_starting { 2.0 } else { 1.0 });
                pod.minutes.push(match if is_starting { &starting } else { &steady } {
                    all if is_starting || cores.is_some() => (0..count).map(|_| random.pick(all)).collect(),
                    _ => steady.split_off(steady.len().saturating_sub(count as usize)),
                });
            }
        }
        Recorded { stacks: stacks.finish(), pods, changed, end }
    }

    /// Returns the selected pods, each with its minutes that start in a scope.
    fn select(&self, scope: &HistoryScope) -> impl Iterator<Item = (&Pod, Range<usize>)> {
        let minute = |time_ms: i64| usize::try_from((time_ms - ms(0) + MINUTE_MS - 1) / MINUTE_MS).unwrap_or(0);
        let is_selected = |pod: &&Pod| {
            scope.version.as_ref().is_none_or(|it| it == pod.version)
                && scope.instance.as_ref().is_none_or(|it| *it == pod.name)
        };
        let within =
            move |pod: &Pod| pod.life.start.max(minute(scope.from_ms))..pod.life.end.min(minute(scope.until_ms));
        self.pods
            .iter()
            .filter(is_selected)
            .map(move |pod| (pod, within(pod)))
            .filter(|(_, minutes)| !minutes.is_empty())
    }
}

impl History for Recorded {
    type Error = Infallible;

    async fn timeline(&self, scope: &HistoryScope, step_ms: i64) -> Result<Vec<VersionSeries>, Infallible> {
        assert_eq!(step_ms, MINUTE_MS);
        let mut versions: BTreeMap<&str, BTreeMap<usize, LoadPoint>> = BTreeMap::new();
        for (pod, minutes) in self.select(scope) {
            for minute in minutes {
                let empty = LoadPoint { time_ms: ms(minute), value: 0.0, instances: 0.0 };
                let point = versions.entry(pod.version).or_default().entry(minute).or_insert(empty);
                point.value += pod.minutes[minute - pod.life.start].len() as f64 * SAMPLE_NANOS as f64 / 60.0;
                point.instances += 1.0;
            }
        }
        let series = |(version, points): (&str, BTreeMap<_, _>)| VersionSeries {
            version: version.to_owned(),
            points: points.into_values().collect(),
            profile_ms: MINUTE_MS,
        };
        Ok(versions.into_iter().map(series).collect())
    }

    async fn instances(&self, scopes: &[HistoryScope]) -> Result<Vec<Vec<InstanceSpan>>, Infallible> {
        let span = |(pod, minutes): (&Pod, Range<usize>)| InstanceSpan {
            name: pod.name.clone(),
            first_ms: ms(minutes.start),
            last_ms: ms(minutes.end),
        };
        Ok(scopes.iter().map(|scope| self.select(scope).map(span).collect()).collect())
    }

    async fn trees(&self, scopes: &[HistoryScope], mut each: impl FnMut(Tree) + Send) -> Result<(), Infallible> {
        for scope in scopes {
            let mut columns = self.stacks.clone().into_columns();
            for (pod, minutes) in self.select(scope) {
                let samples = minutes.flat_map(|minute| &pod.minutes[minute - pod.life.start]);
                samples.for_each(|node| columns.self_values[*node as usize] += SAMPLE_NANOS);
            }
            // A stored tree has no frames without samples.
            let mut merger = TreeMerger::default();
            merger.add_tree(&Tree::from_columns(columns).unwrap());
            each(merger.finish());
        }
        Ok(())
    }
}

/// Returns whether a case has its expected result in all its histories.
fn is_right(folder: &Path, case: &Value, seed: u64) -> bool {
    let matches = |key: &str, found: &Finding| {
        case["truth"][key].as_str().is_some_and(|pattern| Regex::new(pattern).unwrap().is_match(&found.function))
    };
    let cores = std::env::var("DETECT_CORES").ok().map(|it| it.parse().unwrap());
    let mut random = Random(seed);
    let scenarios = case["scenarios"].as_array().map(|all| all.iter().filter_map(Value::as_str).collect());
    let judge = |scenario: &str| {
        let history = Recorded::new(folder, case, scenario, cores, &mut random);
        let measure = ValueMeaning {
            method: SHARES,
            unit_seconds: Some(1e-9),
            unit_bytes: None,
            period: None,
            may_restart: true,
            warm_up: WarmUp::Quick,
            keeps_garbage: false,
        };
        let found = now(detect(&history, measure, ms(history.changed - 10), ms(history.end), 32 << 20)).regressions;
        let version = ["rolling", "canary"].contains(&scenario).then_some("2");
        let is_right = match case["kind"] == "harmless" {
            true => found.iter().all(|one| matches("tolerated", one)),
            false => found
                .iter()
                .any(|one| (matches("exact", one) || matches("near", one)) && one.version.as_deref() == version),
        };
        let brief = |f: &Finding| format!("{} {:?} {:.3}+{:.3}", f.function, f.caller, f.shares.before.share, f.change);
        let verdict = if is_right { "right" } else { "WRONG" };
        println!("{verdict} {seed} {} {scenario}: {:?}", case["name"], found.iter().map(brief).collect::<Vec<_>>());
        is_right
    };
    scenarios.unwrap_or(vec!["rolling", "canary"]).into_iter().map(judge).fold(true, |all, one| all & one)
}

/// The results of the cases of one kind, each with several seeds.
#[derive(Debug, Default)]
struct Score {
    right: usize,
    of: usize,
}

/// Asserts that a list of cases has at least the shares of right results that the detection has reached.
///
/// `DETECT_RECORDINGS` names another folder, `DETECT_SEEDS` other seeds, and `DETECT_CORES` the load of a pod.
fn assert_no_decline(list: &str, regressions: Score, harmless: Score) {
    let own = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/recordings");
    let folder = std::env::var_os("DETECT_RECORDINGS").map_or(own, PathBuf::from);
    let all: Value = serde_json::from_slice(&std::fs::read(folder.join("cases.json")).unwrap()).unwrap();
    let mut scores: BTreeMap<&str, Score> = BTreeMap::new();
    for seed in seeds_or(1..6) {
        for case in all[list].as_array().unwrap() {
            let score = scores.entry(case["kind"].as_str().unwrap()).or_default();
            score.right += usize::from(is_right(&folder, case, seed));
            score.of += 1;
        }
    }
    println!("{list}: {scores:?}");
    for (kind, reached) in [("regression", regressions), ("harmless", harmless)] {
        let score = &scores[kind];
        assert!(score.right * reached.of >= reached.right * score.of, "{kind}: {score:?} is worse than {reached:?}");
    }
}

#[test]
#[ignore = "long: replays recordings"]
fn real_regressions_are_found_and_harmless_upgrades_are_not() {
    assert_no_decline("cases", Score { right: 20, of: 20 }, Score { right: 20, of: 20 });
}

#[test]
#[ignore = "long: replays recordings"]
fn real_regressions_with_few_samples_are_mostly_found() {
    assert_no_decline("later", Score { right: 15, of: 20 }, Score { right: 20, of: 20 });
}

#[test]
#[ignore = "long: replays recordings"]
fn real_regressions_that_were_not_used_for_tuning_are_found() {
    assert_no_decline("blind", Score { right: 20, of: 20 }, Score { right: 20, of: 20 });
}

//! A run: a cluster under load goes through a fault, and then through another one or an action of an operator. It must be
//! exact after each.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use flamestore_clock::{Rng, SeededRng};
use flamestore_compactor::ManifestRules;
use flamestore_model::RETRY_WINDOW;
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::actions::Action;
use crate::client::{Client, Reply};
use crate::environment::World;
use crate::model::{Answer, Model, Profile, TENANTS};
use crate::process::{FRONT, INGESTER, Pod, Process};

pub(crate) const SERVICES: u64 = 6;
/// P4: the time in which the cluster heals after a fault has ended.
const HEALING: Duration = Duration::from_secs(60);
/// A lost request to merge the copies of a retry is repeated after a minute.
const MERGING: Duration = Duration::from_secs(150);
const RETENTION_HOURS: i64 = 120;
const HOUR_NANOS: i64 = 3_600_000_000_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    None,
    Async,
    Sync,
    /// The default with an object store: pushes wait for the bucket while it works.
    Auto,
}

impl Mode {
    /// Whether a takeover cannot know that the archive is whole, and so may report a loss.
    pub(crate) fn may_lag(self) -> bool {
        matches!(self, Mode::Async | Mode::Auto)
    }
}

pub(crate) struct Scenario {
    pub(crate) world: Arc<World>,
    pub(crate) mode: Mode,
    pub(crate) pods: Vec<(Pod, Option<Process>)>,
    pub(crate) model: Arc<Mutex<Model>>,
    pub(crate) dir: PathBuf,
    /// The running processes that clients call.
    clients: Arc<Mutex<Vec<Client>>>,
    rng: SeededRng,
    pub(crate) flags: Vec<String>,
    pub(crate) runs: u64,
    pub(crate) has_fault: bool,
    pushes: JoinSet<()>,
    /// Queries in the background.
    checks: JoinSet<()>,
    history: Vec<String>,
}

/// The steps of a run.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Plan {
    /// The seed chooses them.
    Random,
    Only(Action),
}

pub(crate) async fn run(seed: u64, plan: Plan, dir: &Path) -> Result<(), String> {
    let mut scenario = Scenario::new(seed, dir);
    let result = scenario.run(plan).await;
    result.map_err(|why| {
        format!("{why}\n  at {:?}, after\n  {}", scenario.world.elapsed(), scenario.history.join("\n  "))
    })
}

/// Whether the tenants are stored like large ones: in split blocks, with a brief index and summaries.
fn is_large(seed: u64) -> bool {
    seed % 5 == 2
}

/// Whether all compacted blocks and all summaries are in manifests, like those of settled days.
fn has_manifests(seed: u64) -> bool {
    seed % 4 != 1
}

impl Scenario {
    fn new(seed: u64, dir: &Path) -> Self {
        let lagging = if (seed / 6).is_multiple_of(2) { Mode::Auto } else { Mode::Async };
        let mode = [Mode::Sync, lagging, Mode::None][(seed % 3) as usize];
        let rng = SeededRng::new(!seed);
        let flags = [
            &format!("-ingester.log-copy={mode:?}").to_lowercase(),
            &format!("-ingester.max-head-age={}s", [20, 60, 900][(rng.next_u64() % 3) as usize]),
            // Only the choice of the mode reads these two. The world provides the bucket.
            "-storage.backend=s3",
            "-storage.s3.bucket-name=simulated",
            "-auth.multitenancy-enabled=true",
            "-compactor.compaction-interval=40s",
            "-compactor.cleanup-interval=30s",
            &format!("-compactor.blocks-retention-period={RETENTION_HOURS}h"),
            "-validation.reject-older-than=0",
            "-querier.max-query-length=0",
            "-tenant-settings.recording-rules.enabled=true",
        ];
        let mut flags: Vec<String> = flags.map(String::from).into();
        if is_large(seed) {
            flags.extend(
                ["-compactor.max-block-bytes=6000", "-compactor.summary-retention-period=90d"].map(String::from),
            );
        }
        // In most runs, each tenant uses all ingesters.
        if seed % 7 != 6 {
            flags.push("-distributor.small-tenant-bytes=0".into());
        }
        let world = World::new(seed);
        if has_manifests(seed) {
            *world.manifests.lock() = ManifestRules { open_days: 0, min_entries: 1 };
        }
        let history = vec![flags[..2].join(" ")];
        let (pods, model, clients, pushes, checks) = Default::default();
        Scenario {
            world,
            mode,
            pods,
            model,
            dir: dir.into(),
            clients,
            rng,
            flags,
            runs: 0,
            has_fault: false,
            pushes,
            checks,
            history,
        }
    }

    async fn run(&mut self, plan: Plan) -> Result<(), String> {
        // The remainder of the first division selects the mode.
        let has_two_faults = matches!(plan, Plan::Random) && (self.world.seed / 3).is_multiple_of(2);
        // Actions may hold requests.
        self.world.hedges.store(has_two_faults, Ordering::Relaxed);
        for target in [INGESTER, INGESTER, INGESTER, FRONT, FRONT] {
            let pod = self.add_pod(target);
            self.start(pod).await?;
        }
        sleep(Duration::from_secs(2)).await;
        if has_manifests(self.world.seed) {
            self.store_history().await?;
        }
        let action = match plan {
            Plan::Only(action) => action,
            Plan::Random => {
                self.survive_fault().await?;
                if has_two_faults {
                    return self.survive_fault().await;
                }
                self.random_action()
            }
        };
        self.load(Duration::from_secs(3), 8).await?;
        self.act(action).await?;
        self.heal().await?;
        if matches!(plan, Plan::Only(Action::RetryBesidePause)) && !self.has_counted_duplicates().await {
            return Err("no ingester has counted a profile that was stored twice".into());
        }
        Ok(())
    }

    /// Pushes profiles of earlier days, and waits until each index has them in manifests.
    async fn store_history(&mut self) -> Result<(), String> {
        for tenant in 0..TENANTS {
            for _ in 0..2 {
                let batch = [3, 26, 30].map(|age_hours| self.profile_of_age(tenant, age_hours));
                self.push(batch.into());
                self.settle().await?;
            }
        }
        self.flush().await?;
        for _ in 0..40 {
            sleep(Duration::from_secs(5)).await;
            let keys = self.world.store.keys().await;
            let has_manifests =
                |tenant| keys.iter().any(|key| key.as_ref().starts_with(&format!("tenant-{tenant}/index/manifests/")));
            if (0..TENANTS).all(has_manifests) {
                self.note("the indexes have manifests".into());
                return Ok(());
            }
        }
        Err("the indexes get no manifests".into())
    }

    async fn has_counted_duplicates(&self) -> bool {
        // Ingesters compare their ids every five seconds.
        sleep(Duration::from_secs(15)).await;
        let mut processes = self.pods.iter().flat_map(|(_, process)| process);
        processes.any(|process| {
            process.context.metrics.get::<flamestore_ingester::WalMetrics>().stored_twice_total.get() > 0
        })
    }

    pub(crate) async fn survive_fault(&mut self) -> Result<(), String> {
        self.load(Duration::from_secs(3), 8).await?;
        self.begin_fault();
        self.fault().await?;
        self.heal().await
    }

    pub(crate) fn begin_fault(&mut self) {
        self.has_fault = true;
        self.model.lock().is_split = true;
    }

    pub(crate) fn random(&self, max: u64) -> u64 {
        self.rng.next_u64() % max
    }

    pub(crate) fn note(&mut self, step: String) {
        tracing::warn!("STEP {:?} {step}", self.world.elapsed());
        self.history.push(format!("{:8.3} s {step}", self.world.elapsed().as_secs_f64()));
    }

    pub(crate) fn add_pod(&mut self, target: &'static str) -> usize {
        let name = format!("{}-{}", if target == FRONT { "front" } else { target }, self.pods.len());
        self.pods.push((Pod { dir: self.dir.join(&name), name, target, host: self.new_host() }, None));
        self.pods.len() - 1
    }

    pub(crate) fn new_host(&self) -> u8 {
        self.pods.iter().map(|(pod, _)| pod.host).max().unwrap_or(0) + 1
    }

    pub(crate) async fn start(&mut self, at: usize) -> Result<(), String> {
        self.runs += 1;
        let pod = self.pods[at].0.clone();
        let started = Process::start(&self.world, &pod, &self.flags, self.runs).await;
        let process = started.map_err(|fault| format!("{} does not start: {fault}", pod.name))?;
        self.note(format!("start {} at host {}", process.context.me().id, pod.host));
        self.replace(at, Some(process));
        Ok(())
    }

    /// Returns the previous process of the pod. Dropping it kills it.
    pub(crate) fn replace(&mut self, at: usize, process: Option<Process>) -> Option<Process> {
        let previous = std::mem::replace(&mut self.pods[at].1, process);
        let fronts = self.pods.iter().filter(|(pod, _)| pod.target != INGESTER);
        *self.clients.lock() = fronts.flat_map(|(_, process)| process).map(Client::of).collect();
        previous
    }

    pub(crate) fn client(&self) -> Client {
        let clients = self.clients.lock();
        clients[self.random(clients.len() as u64) as usize].clone()
    }

    /// Runs steps of clients that are spread over a time.
    pub(crate) async fn load(&mut self, duration: Duration, steps: u64) -> Result<(), String> {
        for _ in 0..steps {
            sleep(Duration::from_millis(self.random(2 * duration.as_millis() as u64 / steps))).await;
            match self.random(20) {
                0 => self.delete().await,
                1..5 => _ = self.query(self.random(TENANTS as u64) as usize, self.random(4) == 0).await?,
                5 => self.push_folded(),
                _ => self.push_new(),
            }
            self.check_in_background();
        }
        Ok(())
    }

    /// Checks all profiles of each tenant, without delaying the next step.
    pub(crate) fn check_in_background(&mut self) {
        for tenant in 0..TENANTS {
            let world = self.world.clone();
            let model = self.model.clone();
            let clients = self.clients.lock().clone();
            let client = clients[(self.checks.len() / TENANTS + tenant) % clients.len()].clone();
            self.checks.spawn(async move {
                for is_of_the_past in [false].into_iter().chain(is_large(world.seed).then_some(true)) {
                    if let Err(violation) = check(&world, &model, &client, tenant, is_of_the_past).await {
                        model.lock().violations.push(violation);
                    }
                }
            });
        }
    }

    /// Waits for the pushes and queries in the background.
    pub(crate) async fn settle(&mut self) -> Result<(), String> {
        let ended = async { while self.pushes.join_next().await.or(self.checks.join_next().await).is_some() {} };
        tokio::time::timeout(HEALING, ended).await.map_err(|_| "P4: pushes are refused".to_owned())?;
        self.model.lock().violations.pop().map_or(Ok(()), Err)
    }

    fn new_profile(&self, tenant: usize) -> Profile {
        let age_hours = match self.random(30) {
            0 => RETENTION_HOURS + 24,
            1 => 3,
            _ => 0,
        };
        self.profile_of_age(tenant, age_hours)
    }

    fn profile_of_age(&self, tenant: usize, age_hours: i64) -> Profile {
        let mut model = self.model.lock();
        let profile = Profile {
            number: model.profiles.len(),
            tenant,
            service: self.random(SERVICES),
            time_nanos: self.world.clock.now_nanos() - age_hours * HOUR_NANOS,
            is_expired: age_hours > RETENTION_HOURS,
            is_large: model.profiles.len().is_multiple_of(8),
            sent: 1,
            is_in_flight: true,
            ..Profile::default()
        };
        model.profiles.push(profile.clone());
        profile
    }

    /// Pushes a batch of new profiles in the background.
    pub(crate) fn push_new(&mut self) {
        let tenant = self.random(TENANTS as u64) as usize;
        let batch = (0..=self.random(4)).map(|_| self.new_profile(tenant)).collect();
        self.push(batch);
    }

    /// Retries a push through any distributor until it succeeds, as agents do.
    fn push(&mut self, batch: Vec<Profile>) {
        let world = self.world.clone();
        let model = self.model.clone();
        let clients = self.clients.clone();
        let rng = SeededRng::new(self.rng.next_u64());
        let timeout = Duration::from_secs([10, 60][self.random(2) as usize]);
        self.pushes.spawn(async move {
            let mut was_split = false;
            for attempt in 0.. {
                let client = {
                    let clients = clients.lock();
                    clients[(rng.next_u64() % clients.len() as u64) as usize].clone()
                };
                was_split |= model.lock().is_split;
                let loses_messages = model.lock().loses_messages;
                for profile in &batch {
                    let known = &mut model.lock().profiles[profile.number];
                    known.risky_retries += i64::from(was_split && (attempt > 0 || !known.acknowledged.is_empty()));
                    known.risky_retries += i64::from(loses_messages);
                }
                let reply = client.push(&batch, timeout).await;
                was_split |= model.lock().is_split;
                tracing::info!(
                    "PUSH {:?} {:?} {reply:?}",
                    world.elapsed(),
                    batch.iter().map(|p| p.number).collect::<Vec<_>>()
                );
                if record(&mut model.lock(), &batch, &reply, world.elapsed()) {
                    break;
                }
                sleep(Duration::from_millis(500 << attempt.min(4))).await;
            }
            for profile in &batch {
                let known = &mut model.lock().profiles[profile.number];
                known.is_in_flight = false;
                known.sent_until = world.elapsed();
            }
        });
    }

    /// Pushes the same folded text twice, without retries. These are two profiles.
    fn push_folded(&mut self) {
        let mut profile = self.new_profile(0);
        profile.sent = 2;
        profile.is_folded = true;
        profile.time_nanos = profile.time_nanos / 1_000_000_000 * 1_000_000_000;
        self.model.lock().profiles[profile.number] = profile.clone();
        let world = self.world.clone();
        let model = self.model.clone();
        let client = self.client();
        self.pushes.spawn(async move {
            for _ in 0..2 {
                let reply = client.push_folded(&profile, Duration::from_secs(60)).await;
                record(&mut model.lock(), std::slice::from_ref(&profile), &reply, world.elapsed());
            }
            model.lock().profiles[profile.number].is_in_flight = false;
        });
    }

    /// Pushes acknowledged profiles again, as after a lost response.
    pub(crate) fn push_again(&mut self) {
        let is_recent = |time: &Duration| self.world.elapsed() - *time < RETRY_WINDOW;
        let is_safe = |p: &&Profile| {
            !p.is_folded
                && !p.is_in_flight
                && !p.may_be_gone
                && !p.may_be_lost
                && p.acknowledged.first().is_some_and(is_recent)
        };
        let stored: Vec<Profile> = self.model.lock().profiles.iter().filter(is_safe).cloned().collect();
        for tenant in 0..TENANTS {
            let batch: Vec<Profile> =
                stored.iter().filter(|p| p.tenant == tenant && self.random(3) == 0).cloned().collect();
            if !batch.is_empty() {
                batch.iter().for_each(|profile| self.model.lock().profiles[profile.number].is_in_flight = true);
                self.push(batch);
            }
        }
    }

    pub(crate) async fn delete(&mut self) {
        let tenant = self.random(TENANTS as u64) as usize;
        let service = self.random(SERVICES);
        self.delete_from(tenant, Some(service)).await;
    }

    /// Deletes the profiles of a service. Without one, removes the tenant. Returns whether that was confirmed.
    pub(crate) async fn delete_from(&mut self, tenant: usize, service: Option<u64>) -> bool {
        let started = self.world.elapsed();
        let until_ms = self.world.clock.now_millis();
        let is_selected = |profile: &&mut Profile| {
            let is_in_range = profile.time_nanos / 1_000_000 <= until_ms;
            profile.tenant == tenant && service.is_none_or(|service| service == profile.service && is_in_range)
        };
        // Queries in the background can miss the profiles before the response.
        self.model.lock().profiles.iter_mut().filter(is_selected).for_each(|profile| profile.may_be_gone = true);
        let reply = self.client().delete(tenant, service, until_ms).await;
        for profile in self.model.lock().profiles.iter_mut().filter(is_selected) {
            let was_stored = profile.acknowledged.iter().filter(|time| **time < started).count() as i64 == profile.sent;
            let may_arrive_again = profile.risky_retries > 0 && self.has_fault;
            if reply.status == 202 && was_stored && !may_arrive_again {
                profile.has_unknown_deletion |= self.has_fault && profile.deleted.is_none();
                profile.deleted.get_or_insert(self.world.elapsed());
            }
        }
        self.note(format!("delete service {service:?} of tenant {tenant}: {}", reply.status));
        reply.status == 202
    }

    /// Checks one query. Returns why its answer is not exact, if it is not.
    pub(crate) async fn query(&mut self, tenant: usize, is_of_the_past: bool) -> Result<Option<Problem>, String> {
        let problem = check(&self.world, &self.model, &self.client(), tenant, is_of_the_past).await?;
        if let Some(violation) = self.model.lock().violations.pop() {
            return Err(violation);
        }
        for process in self.pods.iter().flat_map(|(_, process)| process) {
            let budget = &process.context.memory.budget;
            if budget.used_bytes() > budget.max_bytes() {
                return Err(format!("P5: {} exceeds its memory", process.context.me().id));
            }
        }
        Ok(problem)
    }

    /// Waits until all pushes are acknowledged and all answers exact, also after retries of stored profiles.
    pub(crate) async fn heal(&mut self) -> Result<(), String> {
        self.note("the fault has ended".into());
        let ended = self.world.elapsed();
        for is_after_retries in [false, true] {
            sleep(Duration::from_secs(if is_after_retries { 1 } else { 8 })).await;
            self.model.lock().stranded_after = None;
            let started = if is_after_retries { self.world.elapsed() } else { ended };
            while let Some(problem) = self.problem().await? {
                if matches!(problem, Problem::UnmarkedDuplicate(_)) {
                    return Err(format!("P2: no mark tells that {problem}"));
                }
                let limit = if matches!(problem, Problem::Incomplete(_)) { HEALING } else { MERGING };
                if self.world.elapsed() > started + limit {
                    return Err(format!("P4: the cluster has not healed: {problem}"));
                }
                sleep(Duration::from_secs(4)).await;
            }
            self.model.lock().retired_after = None;
            self.model.lock().is_split = false;
            self.model.lock().loses_messages = false;
            if !is_after_retries {
                self.push_again();
                self.push_new();
            }
        }
        self.has_fault = false;
        self.model.lock().has_loss = false;
        self.model.lock().must_be_complete = false;
        self.model.lock().may_time_out = false;
        for process in self.pods.iter().flat_map(|(_, process)| process) {
            process.machine.is_impaired.store(false, Ordering::Relaxed);
        }
        self.check_documents().await?;
        match self.pods.iter().find(|(_, process)| process.as_ref().is_some_and(Process::has_ended)) {
            Some((pod, _)) => Err(format!("P4: {} has ended", pod.name)),
            None => Ok(()),
        }
    }

    async fn problem(&mut self) -> Result<Option<Problem>, String> {
        while self.pushes.try_join_next().is_some() {}
        let mut problem = (!self.pushes.is_empty()).then(|| Problem::Incomplete("pushes are refused".into()));
        for tenant in 0..TENANTS {
            problem = problem.or(self.query(tenant, false).await?);
        }
        let is_uncounted = self.model.lock().has_loss && self.counted_losses() == 0;
        Ok(problem.or_else(|| is_uncounted.then(|| Problem::Incomplete("no process has counted the loss".into()))))
    }

    pub(crate) fn counted_losses(&self) -> u64 {
        self.pods
            .iter()
            .flat_map(|(_, process)| process)
            .map(|process| process.context.metrics.get::<flamestore_server::LossMetrics>().lost_total.get())
            .sum()
    }

    pub(crate) async fn check_documents(&mut self) -> Result<(), String> {
        for tenant in 0..TENANTS {
            let Some(expected) = self.model.lock().has_documents[tenant] else { continue };
            let found = self.client().documents(tenant).await?;
            if found != [expected; 3] {
                return Err(format!("tenant {tenant} has a setting, a rule and debug information: {found:?}"));
            }
        }
        Ok(())
    }
}

/// A state that is allowed during a fault, and until the cluster has healed.
pub(crate) enum Problem {
    Incomplete(String),
    Duplicate(String),
    UnmarkedDuplicate(String),
}

impl std::fmt::Display for Problem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (Problem::Incomplete(text) | Problem::Duplicate(text) | Problem::UnmarkedDuplicate(text)) = self;
        f.write_str(text)
    }
}

/// Compares the answer to one query with the model.
pub(crate) async fn check(
    world: &World,
    model: &Mutex<Model>,
    client: &Client,
    tenant: usize,
    is_of_the_past: bool,
) -> Result<Option<Problem>, String> {
    let started = world.elapsed();
    let stranded_after = model.lock().stranded_after;
    let retired_after = model.lock().retired_after;
    let until_ms = world.clock.now_millis() + if is_of_the_past { -3_600_000 } else { 600_000 };
    // Costs come from summaries. They show which profiles count, but not how often.
    let (Reply { status, missing, reports_loss, reports_duplicates, body, .. }, counts) = if is_large(world.seed)
        && is_of_the_past
    {
        let (reply, numbers) = client.costs(tenant, until_ms).await;
        let sent = |number: usize| (number, model.lock().profiles.get(number).map_or(1, |profile| profile.sent));
        // Summaries outlast the profiles.
        let is_kept = |number: &usize| !model.lock().profiles.get(*number).is_some_and(|profile| profile.is_expired);
        (reply, numbers.into_iter().filter(is_kept).map(sent).collect())
    } else {
        client.query(tenant, until_ms).await
    };
    let has_failed = status != 200 && !(status == 0 && model.lock().may_time_out);
    if (has_failed || missing.is_some()) && model.lock().must_be_complete && !client.is_impaired() {
        return Err(format!("P10: with one fault, the query at {started:?} got status {status} and lacks {missing:?}"));
    }
    match status {
        200 => {
            let answer = Answer {
                tenant,
                until_nanos: until_ms * 1_000_000,
                started,
                stranded_after,
                retired_after,
                is_partial: missing.is_some(),
                reports_loss,
                lacks_bucket: missing.as_ref().is_some_and(|missing| missing.contains("bucket")),
                counts,
            };
            let model = model.lock();
            model.check(&answer).map_err(|broken| format!("{broken}, in the query at {started:?}"))?;
            let partial = missing.map(|missing| Problem::Incomplete(format!("an answer lacks {missing:?}")));
            let is_false_loss = reports_loss && !model.has_lost_disk;
            let partial =
                partial.or_else(|| is_false_loss.then(|| Problem::Incomplete("an answer reports a loss".into())));
            let duplicate = match model.duplicate(&answer) {
                Some(text) if !reports_duplicates => Some(Problem::UnmarkedDuplicate(text)),
                _ => reports_duplicates.then(|| Problem::Duplicate("an answer reports duplicates".into())),
            };
            Ok(partial.or(duplicate))
        }
        0 | 503 | 504 => Ok(Some(Problem::Incomplete(format!("status {status} {body:?}")))),
        _ => Err(format!("P8: a valid query got status {status} {body:?}")),
    }
}

/// Records the response to a push. Returns whether it is final.
fn record(model: &mut Model, batch: &[Profile], reply: &Reply, now: Duration) -> bool {
    match reply.status {
        200 => {
            for profile in batch {
                let known = &mut model.profiles[profile.number];
                known.acknowledged.extend(((known.acknowledged.len() as i64) < known.sent).then_some(now));
            }
        }
        0 => return false,
        503 | 504 if !reply.body.is_empty() => return false,
        _ => model.violations.push(format!("P6, P8: a valid push got {reply:?}")),
    }
    true
}

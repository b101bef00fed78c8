//! The faults of a run. Each one begins, lasts for a while under load, and ends.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::sleep;

use crate::environment::Condition;
use crate::process::{FRONT, HEARTBEAT_TIMEOUT, INGESTER, Process, copy_folder, detach};
use crate::scenario::{Mode, Scenario};

/// The age of profiles that an `async` copy may lack: its interval and an upload.
const COPY_DELAY: Duration = Duration::from_millis(1200);

impl Scenario {
    pub(crate) async fn fault(&mut self) -> Result<(), String> {
        // The fault hits pushes at any stage.
        (0..3).for_each(|_| self.push_new());
        sleep(Duration::from_millis(self.random(200))).await;
        let fault = self.random(16);
        let hits_several = matches!(fault, 2 | 4 | 8..=10) || self.model.lock().has_withdrawn_front;
        self.model.lock().must_be_complete = self.mode == Mode::Sync && !hits_several;
        match fault {
            0 | 1 => self.kill_and_restart().await,
            2 => self.swap_addresses().await,
            3 => self.lose_disks(1).await,
            4 => self.lose_disks(usize::MAX).await,
            5 | 6 => self.forget().await,
            7 => self.leave_and_join().await,
            8 => self.copy_volume().await,
            9 => self.fail_bucket_for_all().await,
            10 => self.kill_all().await,
            _ => self.impair().await,
        }
    }

    /// The pods of a kind that are running, in random order.
    pub(crate) fn running(&self, target: &str) -> Vec<usize> {
        let mut found: Vec<usize> = (0..self.pods.len()).collect();
        found.retain(|at| self.pods[*at].0.target == target && self.pods[*at].1.is_some());
        let first = self.random(found.len() as u64) as usize;
        found.rotate_left(first);
        found
    }

    pub(crate) fn process(&self, at: usize) -> &Process {
        self.pods[at].1.as_ref().unwrap()
    }

    /// Applies load for less than the heartbeat timeout, or long enough for a takeover.
    async fn last(&mut self) -> Result<(), String> {
        let seconds = [2, 12, 50][self.random(3) as usize];
        self.load(Duration::from_secs(seconds), 4 + seconds / 6).await
    }

    /// The time after which acknowledged profiles may be on one disk only.
    pub(crate) fn unreplicated_after(&self) -> Option<Duration> {
        match self.mode {
            Mode::Sync => None,
            Mode::Async => Some(self.world.elapsed().saturating_sub(COPY_DELAY)),
            Mode::Auto => Some(self.world.elapsed()),
            Mode::None => Some(Duration::ZERO),
        }
    }

    /// A takeover of an archive that lags lacks the last profiles until their ingester returns.
    pub(crate) fn expect_takeover(&self) {
        self.model.lock().retired_after = self.unreplicated_after().filter(|_| self.mode.may_lag());
    }

    pub(crate) fn kill(&mut self, at: usize) {
        self.note(format!("kill {}", self.pods[at].0.name));
        self.replace(at, None);
        detach(&self.pods[at].0.dir);
    }

    async fn kill_and_restart(&mut self) -> Result<(), String> {
        let at = self.running([INGESTER, INGESTER, FRONT][self.random(3) as usize])[0];
        self.expect_takeover();
        self.kill(at);
        self.last().await?;
        if self.random(2) == 0 {
            self.pods[at].0.host = self.new_host();
        }
        self.start(at).await
    }

    /// The ingesters start first. Until a front is back, clients get no response.
    async fn kill_all(&mut self) -> Result<(), String> {
        let ingesters = self.running(INGESTER);
        let fronts = self.running(FRONT);
        self.expect_takeover();
        for at in &fronts {
            self.process(*at).set(Condition { is_dead: true, ..Condition::default() }, true);
        }
        ingesters.iter().for_each(|at| self.kill(*at));
        for at in ingesters[1..].iter().chain(&fronts) {
            self.start(*at).await?;
        }
        self.last().await?;
        self.start(ingesters[0]).await
    }

    async fn swap_addresses(&mut self) -> Result<(), String> {
        let first = self.running(INGESTER)[0];
        let others = self.running([INGESTER, FRONT][self.random(2) as usize]);
        let second = *others.iter().find(|at| **at != first).unwrap();
        self.expect_takeover();
        self.kill(first);
        self.kill(second);
        (self.pods[first].0.host, self.pods[second].0.host) = (self.pods[second].0.host, self.pods[first].0.host);
        self.start(second).await?;
        self.last().await?;
        self.start(first).await
    }

    async fn lose_disks(&mut self, count: usize) -> Result<(), String> {
        let lost: Vec<usize> = self.running(INGESTER).into_iter().take(count).collect();
        for at in &lost {
            self.kill(*at);
            self.note(format!("lose the disk of {}", self.pods[*at].0.name));
            std::fs::remove_dir_all(&self.pods[*at].0.dir).unwrap();
        }
        match self.unreplicated_after() {
            // The bucket has worked, so no profile is lost, whatever the answers report.
            Some(_) if self.mode == Mode::Auto => self.model.lock().has_lost_disk = true,
            Some(after) => self.model.lock().allow_loss(after),
            None => {}
        }
        self.model.lock().has_loss = self.mode == Mode::None;
        if count == 1 && self.random(2) == 0 {
            self.last().await?;
        }
        for at in lost {
            if self.random(2) == 0 {
                self.pods[at].0.host = self.new_host();
            }
            self.start(at).await?;
        }
        self.load(Duration::from_secs(4), 6).await
    }

    /// The bucket fails for all, and pushes continue. An ingester is then lost with its disk before the bucket returns, so
    /// answers lack acknowledged profiles, and must say so.
    pub(crate) async fn lose_disk_in_outage(&mut self) -> Result<(), String> {
        // Ingesters need the bucket for their first profile of a tenant.
        (0..12).for_each(|_| self.push_new());
        self.settle().await?;
        self.begin_fault();
        let began = self.world.elapsed();
        let ingesters = self.running(INGESTER);
        let failing = Condition { bucket_errors: (100, 0), ..Condition::default() };
        ingesters.iter().for_each(|at| self.process(*at).set(failing, false));
        self.load(Duration::from_secs(12), 20).await?;
        let from_disk = |at: &usize| {
            let metrics = self.process(*at).context.metrics.get::<flamestore_ingester::WalMetrics>();
            metrics.acknowledged_from_disk_total.get()
        };
        let lost = ingesters.iter().copied().max_by_key(from_disk).unwrap();
        if from_disk(&lost) == 0 {
            return Err("no push was acknowledged from the disk".into());
        }
        self.kill(lost);
        std::fs::remove_dir_all(&self.pods[lost].0.dir).unwrap();
        self.model.lock().allow_loss(began);
        self.running(INGESTER).iter().for_each(|at| self.process(*at).set(Condition::default(), false));
        self.load(HEARTBEAT_TIMEOUT * 2, 10).await?;
        self.model.lock().has_loss = true;
        self.start(lost).await
    }

    /// An operator forgets an ingester and deletes profiles. Then the ingester returns.
    async fn forget(&mut self) -> Result<(), String> {
        let at = self.running(INGESTER)[0];
        let id = self.process(at).context.me().id;
        let is_killed = self.random(2) == 0;
        self.model.lock().retired_after = self.unreplicated_after();
        if is_killed {
            self.kill(at);
        } else {
            self.note(format!("pause {id}"));
            self.model.lock().begin_losing_messages();
            self.process(at).set(Condition { is_paused: true, ..Condition::default() }, true);
        }
        self.load(HEARTBEAT_TIMEOUT / 2, 3).await?;
        // It is a second fault to forget a process that continues later.
        self.model.lock().must_be_complete &= is_killed;
        // The second request does not wait for the member to become unhealthy.
        let client = self.client();
        let statuses = [client.forget(&id).await.status, client.forget(&id).await.status];
        self.note(format!("forget {id}: {statuses:?}"));
        self.load(Duration::from_secs(6), 3).await?;
        for _ in 0..3 {
            self.delete().await;
        }
        if is_killed {
            self.start(at).await?;
        } else {
            self.process(at).set(Condition::default(), false);
        }
        self.load(Duration::from_secs(3), 5).await
    }

    async fn leave_and_join(&mut self) -> Result<(), String> {
        // Retries must count once at any time.
        self.model.lock().is_split = false;
        let at = self.running(INGESTER)[0];
        self.note(format!("stop {}", self.pods[at].0.name));
        let stopping = tokio::spawn(self.replace(at, None).unwrap().stop());
        self.load(Duration::from_secs(6), 6).await?;
        stopping.await.unwrap().map_err(|fault| format!("a stop failed: {fault}"))?;
        self.push_again();
        detach(&self.pods[at].0.dir);
        let joining = if self.random(2) == 0 { at } else { self.add_pod(INGESTER) };
        self.start(joining).await?;
        self.push_again();
        self.load(Duration::from_secs(3), 4).await
    }

    /// A process starts from a copy of a volume. It is refused, unless the original seems to be dead.
    async fn copy_volume(&mut self) -> Result<(), String> {
        let original = self.running(INGESTER)[0];
        let copy = self.add_pod(INGESTER);
        self.note(format!("copy the volume of {}", self.pods[original].0.name));
        copy_folder(&self.pods[original].0.dir, &self.pods[copy].0.dir);
        self.load(Duration::from_secs(2), 4).await?;
        if self.random(2) == 0 {
            let refused = self.start(copy).await.err().filter(|why| why.contains("is a copy of"));
            return refused.map(drop).ok_or_else(|| "a copy of a running ingester has started".to_owned());
        }
        self.model.lock().stranded_after = Some(Duration::ZERO);
        self.process(original).set(Condition { is_paused: true, ..Condition::default() }, true);
        self.start(copy).await?;
        self.load(Duration::from_secs(6), 4).await?;
        self.process(original).set(Condition::default(), false);
        self.load(Duration::from_secs(8), 2).await?;
        sleep(Duration::from_secs(8)).await;
        let ended = [original, copy].into_iter().find(|at| self.process(*at).has_ended());
        let ended = ended.ok_or("two ingesters keep running with one name")?;
        self.kill(ended);
        self.start(ended).await
    }

    async fn fail_bucket_for_all(&mut self) -> Result<(), String> {
        let healthy = Condition::default();
        let condition = match self.random(if self.world.hedges.load(Ordering::Relaxed) { 4 } else { 2 }) {
            0 => Condition { bucket_errors: (100, 0), ..healthy },
            1 => Condition { bucket_errors: (15, 15), ..healthy },
            2 => Condition { bucket_loses_one_in: 1, ..healthy },
            _ => Condition { bucket_loses_one_in: 10, ..healthy },
        };
        self.note(format!("all: {condition:?}"));
        let all = [self.running(INGESTER), self.running(FRONT)].concat();
        all.iter().for_each(|at| self.process(*at).set(condition, false));
        self.last().await?;
        all.iter().for_each(|at| self.process(*at).set(Condition::default(), false));
        Ok(())
    }

    /// One process has a fault of its network, its disk or its access to the bucket.
    async fn impair(&mut self) -> Result<(), String> {
        let at = self.running([INGESTER, INGESTER, INGESTER, FRONT][self.random(4) as usize])[0];
        let healthy = Condition::default();
        let cut = Condition { is_deaf: true, is_mute: true, ..Condition::default() };
        let (condition, is_isolated) = match self.random(11) {
            0 => (Condition { is_paused: true, ..healthy }, true),
            1 => (Condition { bucket_errors: (100, 0), ..cut }, true),
            2 => (cut, self.random(2) == 0),
            3 => (Condition { is_deaf: true, ..healthy }, self.random(2) == 0),
            4 => (Condition { is_mute: true, ..healthy }, self.random(2) == 0),
            5 => (Condition { loss: 30, ..healthy }, false),
            6 => (Condition { extra_delay: Duration::from_millis(700), ..healthy }, false),
            7 => (Condition { is_disk_full: true, ..healthy }, false),
            8 => (Condition { bucket_errors: (100, 0), ..healthy }, false),
            9 => (Condition { bucket_errors: (20, 30), ..healthy }, false),
            _ => (healthy, true),
        };
        self.note(format!("{}: {condition:?}, without gossip: {is_isolated}", self.pods[at].0.name));
        self.expect_takeover();
        if condition.is_paused || condition.is_deaf || condition.is_mute || condition.loss > 0 {
            self.model.lock().begin_losing_messages();
        }
        self.model.lock().may_time_out = condition.loss > 0 || !condition.extra_delay.is_zero();
        let can_write = !condition.is_paused && condition.bucket_errors == (0, 0);
        let is_running = |other: &usize| self.pods[*other].1.is_some() && (*other != at || can_write);
        let writers = self.records_of(&Vec::from_iter((0..self.pods.len()).filter(is_running))).await;
        self.process(at).set(condition, is_isolated);
        self.last().await?;
        self.process(at).set(healthy, false);
        let taken_over = self.taken_over(&writers).await;
        if taken_over.is_empty() {
            Ok(())
        } else {
            Err(format!("P11: {taken_over:?} could write, and were taken over"))
        }
    }
}

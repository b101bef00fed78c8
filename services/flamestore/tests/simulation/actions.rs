//! The actions of operators, wrong clocks, and faults whose effects show after days.

use std::sync::atomic::Ordering;
use std::time::Duration;

use flamestore_model::RETRY_WINDOW;
use flamestore_remote::Peer;
use parking_lot::Mutex;
use tokio::time::{sleep, timeout};

use crate::client::Client;
use crate::environment::Condition;
use crate::model::{Model, TENANTS};
use crate::process::{FRONT, HEARTBEAT_TIMEOUT, INGESTER, Process, SINGLE, copy_folder, detach};
use crate::scenario::{Mode, SERVICES, Scenario, check};

/// Longer than the default `compactor.deletion_delay`, and shorter than the delay for leftovers.
const HALF_A_DAY: Duration = Duration::from_secs(13 * 3600);
/// Time for a compaction or a cleanup of the run, with a repetition.
const ROUND: Duration = Duration::from_secs(100);

#[derive(Debug, Clone, Copy)]
pub(crate) enum Action {
    OldDisk,
    SlowSuccessor,
    RemoveTenant,
    SingleProcess,
    StrayProcess,
    Restore,
    SecondInstallation,
    WrongClock,
    RetryBesidePause,
    EvenPartition,
    PartitionWithoutBucket,
    LossOfMost,
    CompactorAhead,
    /// Only for [`Mode::Auto`].
    LostDiskInOutage,
}

impl Action {
    /// A change of this list changes the steps of all seeds.
    const USUAL: [Action; 9] = [
        Action::OldDisk,
        Action::SlowSuccessor,
        Action::RemoveTenant,
        Action::SingleProcess,
        Action::StrayProcess,
        Action::Restore,
        Action::SecondInstallation,
        Action::WrongClock,
        Action::RetryBesidePause,
    ];
}

impl Scenario {
    pub(crate) fn random_action(&self) -> Action {
        match self.world.seed % 13 {
            4 => Action::EvenPartition,
            9 => Action::PartitionWithoutBucket,
            7 => Action::LossOfMost,
            _ => Action::USUAL[self.random(Action::USUAL.len() as u64) as usize],
        }
    }

    pub(crate) async fn act(&mut self, action: Action) -> Result<(), String> {
        self.note(format!("{action:?}"));
        for tenant in 0..TENANTS {
            self.client().store_documents(tenant).await?;
            self.model.lock().has_documents[tenant] = Some(true);
        }
        self.settle().await?;
        match action {
            Action::OldDisk => self.start_with_old_disk().await,
            Action::SlowSuccessor => self.delay_successor().await,
            Action::RemoveTenant => self.reuse_tenant().await,
            Action::SingleProcess => self.change_to_single_process().await,
            Action::StrayProcess => self.start_stray_process().await,
            Action::Restore => self.restore().await,
            Action::SecondInstallation => self.start_second_installation().await,
            Action::WrongClock => self.set_clock().await,
            Action::RetryBesidePause => self.retry_beside_pause().await,
            Action::EvenPartition => self.partition_evenly(true).await,
            Action::PartitionWithoutBucket => self.partition_evenly(false).await,
            Action::CompactorAhead => self.start_compactor_ahead().await,
            Action::LostDiskInOutage => self.lose_disk_in_outage().await,
            Action::LossOfMost => self.lose_most_members().await,
        }
    }

    /// Pushes some batches, so that most ingesters have profiles in memory.
    async fn fill(&mut self) -> Result<(), String> {
        (0..4).for_each(|_| self.push_new());
        self.settle().await
    }

    pub(crate) async fn flush(&self) -> Result<(), String> {
        for at in self.running(INGESTER) {
            self.process(at)
                .context
                .peers
                .local
                .flush(None)
                .await
                .map_err(|fault| format!("a flush failed: {fault}"))?;
        }
        Ok(())
    }

    async fn stop(&mut self, at: usize, process: Process) -> Result<(), String> {
        self.note(format!("stop {}", self.pods[at].0.name));
        process.stop().await.map_err(|fault| format!("a stop failed: {fault}"))?;
        detach(&self.pods[at].0.dir);
        Ok(())
    }

    /// Deletes all profiles of a tenant, in one way or the other. No block names their origins afterwards.
    async fn delete_everything(&mut self, tenant: usize) -> Result<(), String> {
        self.settle().await?;
        let mut is_confirmed = true;
        if self.random(2) == 0 {
            is_confirmed = self.delete_from(tenant, None).await;
            self.model.lock().has_documents[tenant] = Some(false);
        } else {
            for service in 0..SERVICES {
                is_confirmed &= self.delete_from(tenant, Some(service)).await;
            }
        }
        is_confirmed.then_some(()).ok_or_else(|| "a deletion was refused".into())
    }

    /// Waits until no deletion of a tenant has one of these states.
    async fn await_deletions(&mut self, tenant: usize, states: &[&str]) -> Result<(), String> {
        let started = self.world.elapsed();
        loop {
            let found = self.client().deletion_states(tenant).await;
            if found.as_ref().is_some_and(|found| found.iter().all(|state| !states.contains(&&**state))) {
                return self.query(tenant, false).await.map(drop);
            }
            if self.world.elapsed() > started + ROUND {
                return Err(format!("the deletions of tenant {tenant} stay in the states {found:?}"));
            }
            sleep(Duration::from_secs(5)).await;
        }
    }

    async fn skip(&mut self, duration: Duration) -> Result<(), String> {
        self.settle().await?;
        self.world.skip(duration).await;
        self.note(format!("{duration:?} have passed"));
        Ok(())
    }

    /// Lets the deletion delay pass. The deletions of a tenant without profiles must then be done, and its blocks gone.
    async fn finish_deletions(&mut self, tenant: usize) -> Result<(), String> {
        self.await_deletions(tenant, &["hidden"]).await?;
        self.skip(HALF_A_DAY).await?;
        self.await_deletions(tenant, &["hidden", "rewritten"]).await?;
        let folder = format!("tenant-{tenant}/blocks/");
        match self.world.store.keys().await.into_iter().find(|key| key.as_ref().starts_with(&folder)) {
            Some(key) => Err(format!("the deletions are done, but the bucket has {key}")),
            None => Ok(()),
        }
    }

    /// An ingester starts with a copy of its data folder from before a deletion that was done days ago.
    async fn start_with_old_disk(&mut self) -> Result<(), String> {
        self.fill().await?;
        let at = self.running(INGESTER)[0];
        let tenant = self.random(TENANTS as u64) as usize;
        let old = self.dir.join("old");
        copy_folder(&self.pods[at].0.dir, &old);
        self.delete_everything(tenant).await?;
        self.finish_deletions(tenant).await?;
        self.skip(4 * HALF_A_DAY).await?;
        let process = self.replace(at, None).unwrap();
        self.stop(at, process).await?;
        self.pods[at].0.dir = old;
        self.start(at).await?;
        self.load(Duration::from_secs(3), 4).await
    }

    /// A successor waits just before the commit of a block, while clients retry and the ingester returns. Then it commits a
    /// second block with the same profiles, which must not outlast their deletion.
    async fn delay_successor(&mut self) -> Result<(), String> {
        self.fill().await?;
        sleep(Duration::from_secs(2)).await;
        let at = self.running(INGESTER)[0];
        let id = self.process(at).context.me().id;
        self.begin_fault();
        self.model.lock().retired_after = self.unreplicated_after();
        self.kill(at);
        let mut commit = self.world.store.holds.next({
            let id = id.clone();
            move |request| request.is_commit_of(&id)
        });
        for _ in 0..2 {
            self.client().forget(&id).await;
        }
        // Without an archive, or without profiles in it, no successor writes a block.
        let key = timeout(Duration::from_secs(5), commit.reached()).await.ok();
        let commit = key.is_some().then_some(commit);
        let tenant = usize::from(key.is_some_and(|key| key.as_ref().starts_with("tenant-1/")));
        (0..3).for_each(|_| self.push_again());
        self.load(Duration::from_secs(2), 2).await?;
        self.start(at).await?;
        sleep(Duration::from_secs(3)).await;
        drop(commit);
        self.heal().await?;
        self.delete_everything(tenant).await?;
        self.finish_deletions(tenant).await
    }

    /// A tenant is removed under load, and its name is used again at once.
    async fn reuse_tenant(&mut self) -> Result<(), String> {
        let tenant = self.random(TENANTS as u64) as usize;
        (0..3).for_each(|_| self.push_new());
        if !self.delete_from(tenant, None).await {
            return Err("the removal of a tenant was refused".into());
        }
        self.model.lock().has_documents[tenant] = Some(false);
        self.check_documents().await?;
        self.client().store_documents(tenant).await?;
        self.model.lock().has_documents[tenant] = Some(true);
        self.load(Duration::from_secs(3), 8).await?;
        self.skip(HALF_A_DAY).await?;
        self.load(Duration::from_secs(32), 4).await
    }

    /// The cluster is killed, a single process uses its bucket, and the cluster returns with its disks.
    async fn change_to_single_process(&mut self) -> Result<(), String> {
        self.fill().await?;
        let ingesters = self.running(INGESTER);
        let fronts = self.running(FRONT);
        let single = self.add_pod(SINGLE);
        self.begin_fault();
        self.expect_takeover();
        fronts.iter().for_each(|at| self.process(*at).set(Condition { is_dead: true, ..Condition::default() }, true));
        ingesters.iter().for_each(|at| self.kill(*at));
        if self.random(2) == 0 {
            self.pods[single].0.dir = self.pods[ingesters[0]].0.dir.clone();
        }
        self.start(single).await?;
        fronts.iter().for_each(|at| _ = self.replace(*at, None));
        self.load(Duration::from_secs(8), 10).await?;
        self.delete().await;
        self.fill().await?;
        // Without a copy, only a clean stop leaves the profiles to the cluster.
        if self.mode == Mode::None || self.random(2) == 0 {
            let process = self.pods[single].1.take().unwrap();
            self.stop(single, process).await?;
        } else {
            sleep(Duration::from_secs(2)).await;
            self.process(single).set(Condition { is_dead: true, ..Condition::default() }, true);
            self.pods[single].1 = None;
            // Its disk may never return, and a single process does not tell that its copy is whole.
            self.model.lock().has_lost_disk |= self.mode.may_lag();
            detach(&self.pods[single].0.dir);
        }
        for at in fronts {
            self.start(at).await?;
            self.check_in_background();
        }
        for at in ingesters {
            self.start(at).await?;
        }
        self.load(Duration::from_secs(3), 4).await
    }

    /// A single process is started on the bucket of the running cluster by mistake. It must take over no ingester.
    async fn start_stray_process(&mut self) -> Result<(), String> {
        self.fill().await?;
        let at = self.add_pod(SINGLE);
        self.begin_fault();
        self.runs += 1;
        let started = Process::start(&self.world, &self.pods[at].0, &self.flags, self.runs).await;
        let process = started.map_err(|fault| format!("the single process does not start: {fault}"))?;
        for _ in 0..5 {
            self.load(Duration::from_secs(5), 2).await?;
            self.fill().await?;
        }
        if process.context.metrics.get::<flamestore_ingester::WalMetrics>().takeovers_total.get() > 0 {
            return Err("a single process has taken over a running ingester".into());
        }
        if process.has_ended() {
            return Err(format!("the single process has ended: {:?}", process.stop().await));
        }
        let (reply, _) = Client::of(&process).query(0, self.world.clock.now_millis()).await;
        if reply.missing.is_none() {
            return Err(format!("the answer of a single process beside a cluster is not partial: {reply:?}"));
        }
        self.stop(at, process).await
    }

    /// Under running processes, the bucket is restored or emptied, or the folder of a tenant is deleted.
    async fn restore(&mut self) -> Result<(), String> {
        self.flush().await?;
        self.world.store.until_quiet().await;
        let mut backup = self.world.store.backup().await;
        let backed_up = self.world.elapsed();
        for _ in 0..2 {
            self.load(Duration::from_secs(2), 5).await?;
            self.fill().await?;
            self.flush().await?;
        }
        self.check_in_background();
        self.settle().await?;
        self.world.store.until_quiet().await;
        let kept: &[usize] = [&[0, 1][..], &[], &[1]][self.random(3) as usize];
        if kept.len() < TENANTS {
            backup = self.world.store.backup().await;
            backup.retain(|(key, _)| !kept.is_empty() && !key.as_ref().starts_with("tenant-0/"));
        }
        self.world.store.restore(backup).await;
        self.note(format!("restore the bucket with the tenants {kept:?}"));
        for profile in &mut self.model.lock().profiles {
            let is_later = |time: &Duration| *time > backed_up && kept.len() == TENANTS;
            profile.may_be_gone |= !kept.contains(&profile.tenant) || profile.acknowledged.iter().any(is_later);
            profile.deleted.take_if(|time| is_later(time));
        }
        for tenant in (0..TENANTS).filter(|tenant| !kept.contains(tenant)) {
            self.model.lock().has_documents[tenant] = None;
        }
        self.begin_fault();
        // Queriers use an index for some seconds before they check it again.
        self.model.lock().stranded_after = Some(self.world.elapsed());
        self.load(Duration::from_secs(6), 10).await?;
        sleep(Duration::from_secs(5)).await;
        self.model.lock().stranded_after = None;
        self.load(Duration::from_secs(6), 10).await?;
        self.fill().await?;
        self.flush().await
    }

    /// A second cluster starts on a copy of the bucket. It must have the profiles of the copy, and no later ones.
    async fn start_second_installation(&mut self) -> Result<(), String> {
        self.fill().await?;
        sleep(Duration::from_secs(2)).await;
        self.world.store.until_quiet().await;
        let world = self.world.beside();
        let profiles = self.model.lock().profiles.clone();
        world.store.restore(self.world.store.backup().await).await;
        // The copy of a running ingester's `async` log may lack its last profiles.
        let model = Mutex::new(Model { profiles, has_lost_disk: self.mode.may_lag(), ..Model::default() });
        let mut processes = Vec::new();
        for target in [INGESTER, FRONT] {
            let at = self.add_pod(target);
            self.runs += 1;
            let started = Process::start(&world, &self.pods[at].0, &self.flags, self.runs).await;
            processes.push(started.map_err(|fault| format!("the second installation does not start: {fault}"))?);
        }
        let client = Client::of(&processes[1]);
        let deadline = self.world.elapsed() + 3 * HEARTBEAT_TIMEOUT;
        loop {
            self.load(Duration::from_secs(10), 3).await?;
            let mut problem = None;
            for tenant in 0..TENANTS {
                let checked = check(&world, &model, &client, tenant, false).await;
                problem = problem.or(checked.map_err(|broken| format!("in the second installation: {broken}"))?);
            }
            match problem {
                // Without copies of the logs, its answers stay partial.
                Some(problem) if self.mode != Mode::None && self.world.elapsed() > deadline => {
                    return Err(format!("the second installation has not recovered: {problem}"));
                }
                Some(_) if self.mode != Mode::None => {}
                _ => return Ok(()),
            }
        }
    }

    /// The clock of a process jumps, and is corrected after deletions and a fault.
    async fn set_clock(&mut self) -> Result<(), String> {
        // A distributor with a larger error would replace the times of profiles.
        let (target, ahead_secs) =
            [(INGESTER, -86_400), (INGESTER, -300), (INGESTER, 600), (INGESTER, 86_400), (FRONT, -300), (FRONT, 300)]
                [self.random(6) as usize];
        let at = self.running(target)[0];
        let clock = self.process(at).machine.clock.clone();
        self.note(format!("the clock of {} is {ahead_secs} s ahead", self.pods[at].0.name));
        clock.ahead_secs.store(ahead_secs, Ordering::Relaxed);
        for _ in 0..3 {
            self.fill().await?;
            self.delete().await;
        }
        self.begin_fault();
        // An ingester drops the saved ids of profiles if its clock is this far ahead, as the manual says.
        if ahead_secs > RETRY_WINDOW.as_secs() as i64 {
            clock.ahead_secs.store(0, Ordering::Relaxed);
            self.skip(RETRY_WINDOW).await?;
        }
        self.model.lock().has_withdrawn_front = target == FRONT;
        self.fault().await?;
        self.note("the clock is corrected".into());
        clock.ahead_secs.store(0, Ordering::Relaxed);
        Ok(())
    }

    /// By the clock of a further compactor, all blocks have expired.
    async fn start_compactor_ahead(&mut self) -> Result<(), String> {
        self.flush().await?;
        let at = self.add_pod("compactor");
        self.runs += 1;
        let started = Process::start(&self.world, &self.pods[at].0, &self.flags, self.runs).await;
        let process = started.map_err(|fault| format!("the compactor does not start: {fault}"))?;
        process.machine.clock.ahead_secs.store(40 * 86_400, Ordering::Relaxed);
        // A process measures its clock when it hears the others.
        self.world.gossip.heartbeat();
        let runs = process.context.metrics.get::<flamestore_compactor::CompactorMetrics>().runs_started_total.clone();
        self.load(ROUND, 6).await?;
        // It must not resume just because it no longer hears the others.
        process.set(Condition::default(), true);
        sleep(ROUND).await;
        process.set(Condition::default(), false);
        let while_ahead = runs.get();
        process.machine.clock.ahead_secs.store(0, Ordering::Relaxed);
        sleep(ROUND).await;
        if while_ahead > 0 || runs.get() == 0 {
            return Err(format!("the compactor had {while_ahead} runs with a wrong clock, and {} in all", runs.get()));
        }
        self.stop(at, process).await
    }

    /// Clients retry stored pushes while an ingester is silent for less than the heartbeat timeout.
    async fn retry_beside_pause(&mut self) -> Result<(), String> {
        self.fill().await?;
        let at = self.running(INGESTER)[0];
        self.begin_fault();
        self.note(format!("pause {}", self.pods[at].0.name));
        self.process(at).set(Condition { is_paused: true, ..Condition::default() }, true);
        // The distributors notice the pause by other pushes.
        (0..6).for_each(|_| self.push_new());
        sleep(Duration::from_secs(7)).await;
        (0..3).for_each(|_| self.push_again());
        self.load(Duration::from_secs(6), 2).await?;
        self.process(at).set(Condition::default(), false);
        Ok(())
    }
}

//! Actions in which half of the members or more fall silent. Only the dead ones may be taken over.

use std::time::Duration;

use flamestore_objstore::Bucket;
use flamestore_recovery::{LogFolder, WriterRecord};
use tokio::time::sleep;

use crate::environment::Condition;
use crate::process::{FRONT, HEARTBEAT_TIMEOUT, INGESTER};
use crate::scenario::{Mode, Scenario};

/// Long enough for the turns of all successors, and for their takeovers.
const SILENT_TIMEOUTS: u32 = 4;

impl Scenario {
    fn bucket(&self) -> Bucket {
        Bucket::new(self.world.store.clone(), "").unwrap()
    }

    /// Returns the records of the ingesters among some pods.
    pub(crate) async fn records_of(&self, pods: &[usize]) -> Vec<WriterRecord> {
        let mut records = WriterRecord::all(&self.bucket()).await.unwrap();
        records.retain(|record| pods.iter().any(|at| self.process(*at).context.me().id == record.name));
        records
    }

    /// Returns the names of those whose log has been ended.
    pub(crate) async fn taken_over(&self, records: &[WriterRecord]) -> Vec<String> {
        let mut names = Vec::new();
        for record in records {
            let (_, last) = LogFolder::new(self.bucket(), &record.name, record.generation).last().await.unwrap();
            if last.is_fence || !record.is_current(&self.bucket()).await.unwrap() {
                names.push(record.name.clone());
            }
        }
        names
    }

    /// Lets a heartbeat timeout pass, with or without pushes.
    async fn pass_timeout(&mut self, is_idle: bool) -> Result<(), String> {
        if is_idle {
            sleep(HEARTBEAT_TIMEOUT).await;
            return Ok(());
        }
        self.load(HEARTBEAT_TIMEOUT, 6).await
    }

    /// Three processes with one ingester are cut off from three with two. The first side may lose the bucket too.
    pub(crate) async fn partition_evenly(&mut self, keeps_bucket: bool) -> Result<(), String> {
        let added = self.add_pod(FRONT);
        self.start(added).await?;
        // Meanwhile, the ingesters announce that their copies are whole.
        sleep(Duration::from_secs(4)).await;
        let ingesters = self.running(INGESTER);
        let fronts = self.running(FRONT);
        let writers = if keeps_bucket { &ingesters } else { &ingesters[1..] };
        let records = self.records_of(writers).await;
        let is_idle = keeps_bucket && self.random(2) == 0;
        self.note(format!("an even partition, without pushes: {is_idle}"));
        self.begin_fault();
        self.model.lock().begin_losing_messages();
        let cut_off = [ingesters[0], fronts[0], fronts[1]];
        let condition =
            Condition { side: 1, bucket_errors: (if keeps_bucket { 0 } else { 100 }, 0), ..Condition::default() };
        cut_off.iter().for_each(|at| self.process(*at).set(condition, false));
        if !keeps_bucket {
            self.expect_takeover();
            (0..6).for_each(|_| self.push_new());
        }
        for _ in 0..SILENT_TIMEOUTS {
            self.pass_timeout(is_idle).await?;
        }
        let cluster = &self.process(ingesters[0]).context.cluster;
        let healthy = cluster.members().iter().filter(|member| cluster.is_healthy(member)).count();
        if healthy != cut_off.len() || records.len() != writers.len() {
            return Err(format!(
                "the partition has not happened: {healthy} healthy members, {} records",
                records.len()
            ));
        }
        let taken_over = self.taken_over(&records).await;
        cut_off.iter().for_each(|at| self.process(*at).set(Condition::default(), false));
        if taken_over.is_empty() { Ok(()) } else { Err(format!("P11: {taken_over:?} ran, and were taken over")) }
    }

    /// All but one ingester and one front die. They return only after the survivor has had time to take them over.
    pub(crate) async fn lose_most_members(&mut self) -> Result<(), String> {
        let ingesters = self.running(INGESTER);
        let fronts = self.running(FRONT);
        let dead = [&ingesters[1..], &fronts[1..]].concat();
        let records = self.records_of(&dead).await;
        let is_idle = self.random(2) == 0;
        self.begin_fault();
        self.expect_takeover();
        dead.iter().for_each(|at| self.kill(*at));
        let survivors = [ingesters[0], fronts[0]].map(|at| self.process(at).context.clone());
        let withdrawal = tokio::spawn(async move {
            while !survivors.iter().any(|survivor| survivor.me().is_withdrawn) {
                sleep(Duration::from_millis(500)).await;
            }
        });
        for _ in 0..SILENT_TIMEOUTS {
            self.pass_timeout(is_idle).await?;
        }
        if withdrawal.is_finished() {
            return Err("P11: a survivor has withdrawn".into());
        }
        withdrawal.abort();
        let taken_over = self.taken_over(&records).await;
        if taken_over.len() != if self.mode == Mode::None { 0 } else { ingesters.len() - 1 } {
            return Err(format!("P4: the survivor has taken over {taken_over:?}"));
        }
        for at in dead {
            self.start(at).await?;
        }
        Ok(())
    }
}

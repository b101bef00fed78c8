//! Decides whether an ingester is alive. Gossip can fail between running processes, so only its log in the bucket tells.

use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_model::Fault;
use flamestore_objstore::Bucket;

use crate::{LogFolder, WriterRecord};

/// A heartbeat timeout has this many intervals.
const INTERVALS_OF_TIMEOUT: u32 = 6;
/// Some stores allow only one write a second to one object.
const MIN_INTERVAL: Duration = Duration::from_secs(1);
/// A single process on the bucket of a cluster does not know its timeout, and assumes this interval.
const MAX_INTERVAL: Duration = Duration::from_secs(10);
/// A running ingester gives a sign of life at least in every second interval. After this many without one, it is dead.
const STILL_INTERVALS: u32 = 4;

/// Returns the interval at which an idle ingester writes its [`LogFolder::alive_key`], and at which others look at it.
pub fn life_interval(heartbeat_timeout: Duration) -> Duration {
    (heartbeat_timeout / INTERVALS_OF_TIMEOUT).clamp(MIN_INTERVAL, MAX_INTERVAL)
}

/// The results of looking at the log of one ingester repeatedly.
#[derive(Debug)]
pub struct LogWatch {
    interval: Duration,
    /// `None` at first, and after a failed look.
    last: Option<Look>,
    has_shown_life: bool,
}

#[derive(Debug)]
struct Look {
    generation: u64,
    last_number: u64,
    last_lsn: u64,
    alive_text: Option<Vec<u8>>,
    is_fenced: bool,
    monotonic_nanos: u64,
    /// The time for which the looks have succeeded, and have found no sign of life.
    still: Duration,
}

impl LogWatch {
    pub fn new(heartbeat_timeout: Duration) -> Self {
        LogWatch { interval: life_interval(heartbeat_timeout), last: None, has_shown_life: false }
    }

    /// Call this at least once in each [`life_interval`].
    pub async fn look(&mut self, bucket: &Bucket, writer: &WriterRecord, clock: &dyn Clock) -> Result<(), Fault> {
        let before = self.last.take().filter(|before| before.generation == writer.generation);
        let folder = LogFolder::new(bucket.clone(), &writer.name, writer.generation);
        let recent = folder.since(before.as_ref().map_or(0, |before| before.last_number));
        let ((last_number, header), alive_text) = futures::try_join!(recent.last(), folder.alive_text())?;
        let mut still = Duration::ZERO;
        if let Some(before) = before {
            // A takeover writes and deletes objects too, but adds no record.
            if header.last_lsn > before.last_lsn || (alive_text.is_some() && alive_text != before.alive_text) {
                self.has_shown_life = true;
            } else {
                // Between two distant looks, the bucket may have been down for the ingester too.
                still = before.still + clock.since(before.monotonic_nanos).min(self.interval * 3 / 2);
            }
        }
        self.last = Some(Look {
            generation: writer.generation,
            last_number,
            last_lsn: header.last_lsn,
            alive_text,
            is_fenced: header.is_fence,
            monotonic_nanos: clock.monotonic_nanos(),
            still,
        });
        self.has_shown_life &= !header.is_fence && self.dead_for().is_none();
        Ok(())
    }

    /// Starts again after a failure of the bucket, in which the ingester may have been unable to write.
    pub fn interrupt(&mut self) {
        self.last = None;
    }

    /// An ingester that is neither alive nor [dead](LogWatch::dead_for) has not been watched for long enough.
    pub fn is_alive(&self) -> bool {
        self.has_shown_life
    }

    /// Returns for how long the ingester has counted as dead.
    pub fn dead_for(&self) -> Option<Duration> {
        self.last.as_ref()?.still.checked_sub(self.interval * STILL_INTERVALS)
    }

    pub fn is_fenced(&self) -> bool {
        self.last.as_ref().is_some_and(|look| look.is_fenced)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use flamestore_clock::ManualClock;

    use super::*;
    use crate::CopyHeader;

    struct Watched {
        bucket: Bucket,
        folder: LogFolder,
        clock: Arc<ManualClock>,
        watch: LogWatch,
    }

    impl Watched {
        async fn new() -> Self {
            let bucket = Bucket::in_memory();
            let folder = LogFolder::new(bucket.clone(), "owner", 0);
            let watch = LogWatch::new(Duration::from_secs(60));
            let mut watched = Watched { bucket, folder, clock: ManualClock::at_nanos(0), watch };
            watched.append(1).await;
            watched.look_after(0).await;
            watched
        }

        async fn append(&self, number: u64) {
            let header = CopyHeader { last_lsn: number, ..CopyHeader::default() };
            self.folder.create(number, header.encode().to_vec().into()).await.unwrap();
        }

        async fn look_after(&mut self, seconds: u64) {
            self.clock.advance(Duration::from_secs(seconds));
            let writer = WriterRecord { name: "owner".into(), ..WriterRecord::default() };
            self.watch.look(&self.bucket, &writer, &*self.clock).await.unwrap();
        }

        async fn seconds_until_dead(&mut self) -> u64 {
            for seconds in (10..1000).step_by(10) {
                self.look_after(10).await;
                if self.watch.dead_for().is_some() {
                    assert!(!self.watch.is_alive());
                    return seconds;
                }
            }
            panic!("the ingester stays alive");
        }
    }

    #[tokio::test]
    async fn records_and_the_object_of_an_idle_ingester_are_signs_of_life() {
        let mut watched = Watched::new().await;
        assert!(!watched.watch.is_alive());
        for round in 2..12 {
            if round < 7 {
                watched.append(round).await;
            } else {
                watched.bucket.put(&watched.folder.alive_key(), round.to_string().into()).await.unwrap();
            }
            watched.look_after(10).await;
            watched.look_after(10).await;
            assert!(watched.watch.is_alive() && watched.watch.dead_for().is_none(), "{round}");
        }
        assert_eq!(watched.seconds_until_dead().await, 30);
    }

    #[tokio::test]
    async fn a_takeover_is_no_sign_of_life() {
        let mut watched = Watched::new().await;
        let (number, fence) = watched.folder.fence().await.unwrap();
        watched.folder.finish(number, fence).await.unwrap();
        assert_eq!(watched.seconds_until_dead().await, 40);
        assert!(watched.watch.is_fenced());
    }

    #[tokio::test]
    async fn time_without_looks_hardly_counts() {
        let mut watched = Watched::new().await;
        watched.look_after(3600).await;
        assert_eq!(watched.seconds_until_dead().await, 30);
        watched.watch.interrupt();
        assert_eq!(watched.seconds_until_dead().await, 50);
    }
}

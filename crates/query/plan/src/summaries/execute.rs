//! The executor: it plans, reads, and plans again without the summaries that were of no use.

use std::collections::BTreeSet;

use async_trait::async_trait;
use flamestore_model::{Fault, TimeRange};
use flamestore_tasks::blocking;
use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt};

use super::interrupt::{Interrupt, Reason, Skipped};
use super::plan::Planner;
use crate::session::Session;

/// Work that reads summaries. It starts from the beginning after each [`Interrupt`] that is not a failure.
#[async_trait]
pub trait Attempt: Send {
    type Output;

    async fn run(&mut self, planner: &mut Planner<'_>) -> Result<Self::Output, Interrupt>;
}

/// The loop ends because each interrupt leaves more to samples, and a plan without summaries is not interrupted.
pub async fn execute<A: Attempt>(session: &Session, mut attempt: A) -> Result<A::Output, Fault> {
    let mut planner = Planner::new(session);
    loop {
        match attempt.run(&mut planner).await {
            Ok(output) => return Ok(output),
            Err(Interrupt(Reason::Failed(fault))) => return Err(fault),
            Err(Interrupt(Reason::Replan(skipped))) => planner.skip(*skipped),
        }
    }
}

/// The services for which the rows of a summary have no exact answer.
pub type MissedServices = BTreeSet<String>;

type AddRows<S> = Box<dyn FnOnce(&mut S, &mut MissedServices) -> Result<(), Fault> + Send>;

/// One read of rows of a summary, which are then added to a sum.
pub struct PieceRead<S> {
    window: TimeRange,
    fetch: BoxFuture<'static, Result<AddRows<S>, Fault>>,
}

impl<S: Send + 'static> PieceRead<S> {
    /// `add` may block.
    pub fn new<R: Send + 'static>(
        window: TimeRange,
        fetch: impl Future<Output = Result<R, Fault>> + Send + 'static,
        add: impl FnOnce(&mut S, R, &mut MissedServices) -> Result<(), Fault> + Send + 'static,
    ) -> Self {
        let fetch = async move {
            let rows = fetch.await?;
            let add: AddRows<S> = Box::new(move |sum, missed| add(sum, rows, missed));
            Ok(add)
        };
        PieceRead { window, fetch: fetch.boxed() }
    }

    async fn fetch(self) -> (TimeRange, Result<AddRows<S>, Fault>) {
        (self.window, self.fetch.await)
    }
}

/// Fetches up to `parallel` reads at a time, and adds them in their order. It goes on after a missed service, so that one new
/// plan leaves all such services to samples.
pub async fn add_reads<S: Send + 'static>(
    mut sum: S,
    reads: Vec<PieceRead<S>>,
    parallel: usize,
) -> Result<S, Interrupt> {
    let fetches = Vec::from_iter(reads.into_iter().map(PieceRead::fetch));
    let mut fetches = futures::stream::iter(fetches).buffered(parallel);
    let mut skipped = Skipped::default();
    while let Some((window, fetched)) = fetches.next().await {
        let add = move |add: AddRows<S>| {
            let mut missed = MissedServices::new();
            add(&mut sum, &mut missed)?;
            Ok((sum, missed))
        };
        let missed;
        (sum, missed) = match add_fetched(window, fetched, add).await {
            Ok(added) => added,
            Err(Interrupt(Reason::Replan(unreadable))) => {
                skipped.merge(*unreadable);
                return Err(Interrupt::skipping(skipped));
            }
            Err(failed) => return Err(failed),
        };
        if !missed.is_empty() {
            skipped.services.entry(window).or_default().extend(missed);
        }
    }
    if skipped.services.is_empty() { Ok(sum) } else { Err(Interrupt::skipping(skipped)) }
}

/// Passes the fetched rows of the summary of a window to `add`, on another thread.
pub async fn add_fetched<R: Send + 'static, T: Send + 'static>(
    window: TimeRange,
    fetched: Result<R, Fault>,
    add: impl FnOnce(R) -> Result<T, Fault> + Send + 'static,
) -> Result<T, Interrupt> {
    let rows = fetched.map_err(|fault| Interrupt::not_fetched(window, &fault))?;
    blocking(move || add(rows)).await?.map_err(|fault| Interrupt::not_added(window, fault))
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use flamestore_model::FaultId;

    use super::*;

    fn window(number: i64) -> TimeRange {
        TimeRange { from_nanos: number, to_nanos: number }
    }

    fn missing(number: i64, service: &'static str) -> PieceRead<()> {
        PieceRead::new(window(number), ready(Ok(())), move |_, (), missed| {
            missed.insert(service.to_owned());
            Ok(())
        })
    }

    fn failing_to_add(number: i64, fault: Fault) -> PieceRead<()> {
        PieceRead::new(window(number), ready(Ok(())), |_, (), _| Err(fault))
    }

    async fn reason_of(reads: Vec<PieceRead<()>>) -> Reason {
        add_reads((), reads, 2).await.expect_err("the reads must be interrupted").0
    }

    #[tokio::test]
    async fn one_new_plan_leaves_out_the_missed_services_and_the_damaged_summary() {
        let reads = vec![missing(1, "cart"), missing(2, "shop"), failing_to_add(3, Fault::corrupt("damaged"))];
        let Reason::Replan(skipped) = reason_of(reads).await else { panic!("damage must not fail the request") };
        assert_eq!(skipped.services[&window(1)], BTreeSet::from(["cart".to_owned()]));
        assert_eq!(skipped.services[&window(2)], BTreeSet::from(["shop".to_owned()]));
        assert_eq!(Vec::from_iter(skipped.windows), [window(3)]);
        assert!(!skipped.all);
    }

    #[tokio::test]
    async fn a_failure_of_the_bucket_leaves_the_answer_to_samples() {
        let read = PieceRead::new(window(1), ready(Err(Fault::unavailable("no answer"))), |_, (), _| Ok(()));
        assert!(matches!(reason_of(vec![read]).await, Reason::Replan(skipped) if skipped.all));
    }

    #[tokio::test]
    async fn an_exceeded_limit_fails_the_request() {
        let reads = vec![missing(1, "cart"), failing_to_add(2, Fault::of(FaultId::MergeTooLarge, "too large"))];
        assert!(matches!(reason_of(reads).await, Reason::Failed(fault) if fault.id == FaultId::MergeTooLarge));
    }
}

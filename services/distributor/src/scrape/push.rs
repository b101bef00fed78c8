//! Pushes recorded profiles to the distributor of this process. The limits of the tenant apply as to any push.

use std::sync::Arc;

use flamestore_formats::{Arrival, Identity, RawProfile};
use flamestore_model::labels::names::PROFILE_NAME;
use flamestore_model::{Fault, FaultId, Kind, TenantId, requests};
use flamestore_pprof::Spy;
use flamestore_record::{Board, PushPauses, Recorded, Refusal, Sink};
use flamestore_server::Context;
use tokio::runtime::Handle;
use tokio_util::task::TaskTracker;

use super::backlog::Backlog;
use super::tenants::ScrapeTenants;
use crate::refusals::{self, Cause, service_of};
use crate::{Distributor, content_id};

/// The waiting profiles of all scrapes get the memory of the process divided by this number.
const BACKLOG_SHARE: usize = 16;

#[derive(Clone)]
pub(super) struct Pusher {
    context: Arc<Context>,
    pub(super) distributor: Arc<Distributor>,
    backlog: Arc<Backlog>,
    pub(super) tenants: Arc<ScrapeTenants>,
    /// The pushes of scraped profiles.
    pub(super) tasks: TaskTracker,
}

impl Pusher {
    pub(super) fn new(context: Arc<Context>, distributor: Arc<Distributor>) -> Self {
        let process = &context.memory.budget;
        let memory = process.part("scrapes", process.whole_bytes() / BACKLOG_SHARE);
        let backlog = Arc::new(Backlog::new(memory));
        let tenants = Arc::new(ScrapeTenants::new(distributor.namespaces.clone(), context.clock.clone()));
        Pusher { context, distributor, backlog, tenants, tasks: TaskTracker::new() }
    }

    /// Pushes in the background, until the profile is stored or refused for good.
    pub(super) fn submit(&self, tenant: TenantId, board: Arc<Board>, profile: Recorded) {
        let held = if self.distributor.namespaces.mapping().is_empty() {
            self.backlog.reserve(profile.bytes())
        } else {
            self.backlog.reserve_share(&tenant, profile.bytes())
        };
        let Some(held) = held else {
            let message = "too many profiles wait for the ingesters or for the rate limit";
            self.report_lost(&tenant, service_of(&profile.labels), &Fault::of(FaultId::Overloaded, message));
            board.report_push(Some(&Refusal { message: message.into(), is_temporary: false }));
            return board.count(0, 1);
        };
        let profile = raw(&profile);
        let pusher = self.clone();
        self.tasks.spawn(async move {
            let _held = held;
            let mut pauses = PushPauses::default();
            loop {
                let pushed = Box::pin(pusher.clone().push(tenant.clone(), profile.clone(), is_temporary)).await;
                board.report_push(pushed.as_ref().err());
                match pushed {
                    Ok(()) => return board.count(1, 0),
                    Err(refusal) if !refusal.is_temporary => return board.count(0, 1),
                    Err(_) => tokio::time::sleep(pauses.next(&*pusher.context.rng)).await,
                }
            }
        });
    }

    /// Returns the sink of a recorder, which has a thread and a backlog of its own.
    pub(super) fn sink(&self, tenant: TenantId) -> Sink {
        let runtime = Handle::current();
        let pusher = self.clone();
        Box::new(move |profile| {
            // The recorder repeats too, but gives up the oldest profiles of a full backlog.
            let pushing = runtime.spawn(pusher.clone().push(tenant.clone(), raw(profile), |_| false));
            // Unlike `Handle::block_on`, this does not panic if the process stops meanwhile.
            let pushed = futures::executor::block_on(pushing);
            pushed.unwrap_or_else(|error| Err(Refusal { message: error.to_string(), is_temporary: false }))
        })
    }

    /// Reports a profile that does not get as far as its push.
    pub(super) fn report_lost(&self, tenant: &TenantId, service: &str, fault: &Fault) {
        self.distributor.refusals.add_undecoded(refusals::Refusal::new(tenant, service, Cause::Refused(fault)), 0);
    }

    async fn push(self, tenant: TenantId, profile: RawProfile, repeats: fn(&Fault) -> bool) -> Result<(), Refusal> {
        let pushed = self.distributor.push_own(&tenant, [profile], repeats, &self.context.request_budget()).await;
        pushed.map(drop).map_err(|fault| Refusal { is_temporary: is_temporary(&fault), message: fault.to_string() })
    }
}

/// The limit of series concerns only one profile, which must not hold up the others.
fn is_temporary(fault: &Fault) -> bool {
    (fault.kind.invites_retry() && fault.id != FaultId::TooManySeries) || fault.kind == Kind::TimedOut
}

fn raw(Recorded { id, labels, pprof }: &Recorded) -> RawProfile {
    let are_counts = labels.iter().any(|(name, value)| name == PROFILE_NAME && value == requests::NAME);
    RawProfile {
        labels: labels.as_slice().into(),
        pprof: pprof.clone().into(),
        spy: Spy::Other,
        arrival: Arrival::Push,
        decoded: None,
        identity: if are_counts { content_id::of_counts(id) } else { Identity::of_client_id(id.as_bytes()) },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::content_id::ContentIds;

    #[test]
    fn a_repeated_minute_of_counts_is_recognised_although_its_values_differ() {
        let is_recognised = |name: &str| {
            let [first, second] = [1, 2].map(|value| {
                let labels = vec![(PROFILE_NAME.to_owned(), name.to_owned())];
                let profile = raw(&Recorded { id: "7".into(), labels, pprof: vec![value] });
                ContentIds::default().next(&TenantId::anonymous(), flamestore_model::Fingerprint(1), &profile)
            });
            first.map(|it| it.id) == second.map(|it| it.id)
        };
        assert_eq!([requests::NAME, "process_cpu"].map(is_recognised), [true, false]);
    }
}

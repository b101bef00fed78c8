//! Adds the counts of requests to a comparison.

use flamestore_compare::{STEADIER, Sides};
use flamestore_model::meaning::is_waiting;
use flamestore_model::meaning::table::REQUESTS;
use flamestore_model::{Fault, QuantityKind};
use flamestore_report::traffic::RequestVerdict;
use flamestore_report::{Conclusion, Report, Row, RowKind, Warning};
use futures::{StreamExt, TryStreamExt};

use super::CompareRequest;
use super::parts::Parts;
use crate::confined::unless_refused;
use crate::session::{MAX_MERGES, Session};
use crate::traffic::{ChangedFunction, Circumstances, StoredCounts, Traffic};

/// Maximum number of causes that are tested. Each needs a read of both sides.
pub(super) const MAX_CAUSES: usize = 20;

#[derive(Default)]
pub(super) enum Counts {
    #[default]
    Absent,
    /// The service has counts, but they do not cover both sides.
    Unused,
    Used(Box<(Sides<StoredCounts>, Sides<Traffic>)>),
}

impl Counts {
    /// Returns whether both sides are load tests or benchmarks that have stated their requests.
    pub(super) fn are_of_runs(&self) -> bool {
        matches!(self, Counts::Used(used) if used.1.before.is_one_number && used.1.after.is_one_number)
    }

    /// Returns whether the sides agree far better in their rates of requests than in their numbers, as those of a service do.
    pub(super) fn have_kept_rate(&self) -> bool {
        let Counts::Used(used) = self else { return false };
        let change = |of: fn(&Traffic) -> f64| used.1.as_ref().map(of).ratio().ln().abs();
        STEADIER * change(Traffic::rate) < change(Traffic::number)
    }

    /// Returns the ratio between the sides of the number of requests.
    pub(super) fn ratio(&self) -> Option<f64> {
        let Counts::Used(used) = self else { return None };
        Some(used.1.as_ref().map(Traffic::number).ratio())
    }
}

impl Session {
    pub(super) async fn counts_of(&self, sides: &[Parts; 2], request: &CompareRequest) -> Result<Counts, Fault> {
        unless_refused("counts of requests", self.read_counts(sides, request).await)
    }

    async fn read_counts(&self, [left, right]: &[Parts; 2], request: &CompareRequest) -> Result<Counts, Fault> {
        let (Some(before), Some(after)) = (left.range, right.range) else { return Ok(Counts::Absent) };
        let has_services = !left.labels.service.is_empty() && !right.labels.service.is_empty();
        if !has_services || REQUESTS.includes(&request.left.wanted.profile_type) {
            return Ok(Counts::Absent);
        }
        let stored = futures::try_join!(
            self.stored_counts(&left.labels.service, before),
            self.stored_counts(&right.labels.service, after)
        )?;
        let counts = match stored {
            (Some(before), Some(after)) => Sides { before, after },
            (None, None) => return Ok(Counts::Absent),
            _ => return Ok(Counts::Unused),
        };
        let wanted = Sides { before: &request.left.wanted, after: &request.right.wanted };
        let traffic = self.traffic_of_sides(counts.as_ref(), wanted, Sides { before, after }).await?;
        Ok(traffic.map_or(Counts::Unused, |traffic| Counts::Used(Box::new((counts, traffic)))))
    }

    /// `causes` are the largest ones, whatever rows the report lists.
    pub(super) async fn add_requests(
        &self,
        report: &mut Report,
        causes: &[Row],
        counts: Counts,
        right: &Parts,
        request: &CompareRequest,
    ) -> Result<(), Fault> {
        let are_stated = counts.are_of_runs();
        let (stored, traffic) = match counts {
            Counts::Absent => return Ok(()),
            Counts::Unused => {
                report.warnings.push(Warning::UnusedRequests);
                return Ok(());
            }
            Counts::Used(used) => *used,
        };
        let profile_type = &request.left.wanted.profile_type;
        let may_be_traffic = QuantityKind::of(profile_type) == QuantityKind::Rate && !is_waiting(profile_type);
        let tested = if may_be_traffic { &causes[..causes.len().min(MAX_CAUSES)] } else { &[] };
        let tests = Vec::from_iter(tested.iter().map(|row| Box::pin(self.endpoint_behind(&traffic, changed(row)))));
        let endpoints = futures::stream::iter(tests).buffered(MAX_MERGES).try_collect::<Vec<_>>().await;
        let mut remaining = Vec::from_iter(causes);
        for (cause, endpoint) in causes.iter().zip(unless_refused("endpoints of the causes", endpoints)?) {
            if let Some(endpoint) = endpoint {
                report.excuse(&cause.name, endpoint);
                remaining.retain(|other| other.name != cause.name);
            }
        }
        if remaining.is_empty() && report.verdict == Conclusion::Changed {
            report.verdict = Conclusion::without_causes(report.common);
        }
        let circumstances = Circumstances {
            explained: remaining.iter().map(|row| row.change).sum(),
            noise: report.noise,
            is_of_runs: report.is_of_runs(),
            warms_up_slowly: right.labels.warms_up_slowly || report.warnings.contains(&Warning::WarmingUp),
        };
        let mut requests = self.judge_traffic(stored.as_ref(), &traffic, circumstances).await?;
        // Stated counts are the load, so no other traffic can be the reason.
        if are_stated && let Some(all) = &mut requests.all_requests {
            all.verdict = RequestVerdict::CostMore;
        }
        report.requests = Some(requests);
        Ok(())
    }
}

fn changed(row: &Row) -> ChangedFunction<'_> {
    ChangedFunction {
        name: &row.name,
        has_own_caller: row.caller.is_some(),
        has_grown: row.kind == RowKind::Slower,
        noise: row.noise / row.total.left.share.max(row.total.right.share),
    }
}

//! Finds a version that is slower in all functions than the one that runs beside it. Shares do not show that.
//!
//! Instances behind one load balancer have the same load, so their whole costs can be compared. It is a finding if:
//!
//! - the versions have run side by side for some minutes, and the old one still gets traffic in two or more instances;
//! - a new instance costs [`MIN_CHANGE`] more in each third of that time, beyond what the suspects of its deploy
//!   explain;
//! - that clearly exceeds the differences between the old instances.
//!
//! So a canary with 1.3 cores beside two pods with 1.0 is a finding, and beside pods with 0.8 and 1.2 it is none.
//!
//! If the shares show a [spread growth](Deploy::spread_change), one slower machine cannot be the reason. The cost then only has to
//! confirm that growth, and [`CLEARLY_MORE`] is enough.

use std::sync::Arc;

use flamestore_compare::Sides;
use flamestore_model::time::HOUR_MS;
use flamestore_report::INTERVAL_SCORE;
use flamestore_report::regressions::{ALL_FUNCTIONS, InstanceCount, MeasuredChange};

use crate::ShareEstimate;
use crate::amounts::LASTING_MS;
use crate::contrast::CLEARLY_MORE;
use crate::deploys::{Deploy, MIN_AGE_MS};
use crate::finding::{Evidence, Finding};
use crate::fleet::{Fleet, Load};
use crate::function_shares::FunctionShares;
use crate::history::{History, HistoryScope};
use crate::reader::Reader;
use crate::statistics::CLEAR_SCORE;

/// A version that is slower in all functions must cost this much more. Machines and processes of equal code differ by
/// less, so a canary that needs a sixth more may only run on an older node.
pub const MIN_CHANGE: f64 = 0.2;
/// The relative deviation between instances that is assumed even if none is measured. Two old pods can cost the same by
/// chance, so the cost of a canary beside them still has an error of 7 %.
const MIN_DEVIATION: f64 = 0.03;
/// Maximum number of the instances of a version that are read.
const MAX_INSTANCES: usize = 10;
/// Old instances with less than this part of an even share of the work are on standby, as after a blue-green deploy.
const MIN_TRAFFIC: f64 = 1.0 / 3.0;

/// Returns the finding about all functions of a deploy. It ends when the versions no longer run side by side.
pub(crate) async fn slower_everywhere<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    deploy: &Deploy,
) -> Result<Option<Finding>, H::Error> {
    let Some(overlap) = Overlap::of(fleet, deploy) else { return Ok(None) };
    let change = overlap.change_in(&overlap.scope);
    if !change.is_finite() || !overlap.is_slower_throughout() || !overlap.has_baseline() {
        return Ok(None);
    }
    let Some(error) = standard_error(reader, &overlap).await? else { return Ok(None) };
    let is_clear = change.ln_1p() >= CLEAR_SCORE * error;
    Ok(is_clear.then(|| overlap.finding(change, error)))
}

/// Returns the standard error of the logarithm of the ratio between both versions' costs. It assumes that new instances
/// differ as much as old ones, so it needs two old ones.
async fn standard_error<H: History>(
    reader: &mut Reader<'_, H>,
    overlap: &Overlap<'_>,
) -> Result<Option<f64>, H::Error> {
    let scopes = overlap.scopes();
    let [old, new] = reader.instances([&scopes.before, &scopes.after], MAX_INSTANCES).await?;
    if old.len() < 2 {
        return Ok(None);
    }
    let old_count = overlap.loads_in(&overlap.scope).before.instances();
    let new_count = new.len().max(1) as f64;
    Ok(Some((variance_between(&old) * (1.0 / old_count + 1.0 / new_count)).sqrt()))
}

/// Returns the variance of the logarithm of an instance's cost: that between machines, plus that of sampling.
fn variance_between(instances: &[Arc<FunctionShares>]) -> f64 {
    let mean = instances.iter().map(|instance| instance.total).sum::<f64>() / instances.len() as f64;
    let squares: f64 = instances.iter().map(|instance| (instance.total / mean).ln().powi(2)).sum();
    let degrees_of_freedom = instances.len() as f64 - 1.0;
    let of_sampling = 1.0 / instances[0].samples;
    let of_machines = squares / degrees_of_freedom - of_sampling;
    // Few instances can be alike by chance. The margin is 5 for two of them, and 1.4 for ten.
    let margin = 1.0 + 4.0 / degrees_of_freedom;
    (of_machines * margin).max(MIN_DEVIATION.powi(2)) + of_sampling
}

/// The last hour in which both versions of a deploy ran, without the start of the new one.
struct Overlap<'a> {
    fleet: &'a Fleet,
    deploy: &'a Deploy,
    scope: HistoryScope,
}

impl<'a> Overlap<'a> {
    fn of(fleet: &'a Fleet, deploy: &'a Deploy) -> Option<Self> {
        let Sides { before: old, after: new } = deploy.spans(fleet);
        let until_ms = old.until_ms.min(new.until_ms);
        let warm_ms = (new.from_ms + MIN_AGE_MS).max(deploy.contrast.windows.after.scope.from_ms);
        let scope = HistoryScope::all(warm_ms.max(until_ms - HOUR_MS), until_ms);
        let has_lasted = scope.length() >= LASTING_MS && !deploy.contrast.is_warming_up;
        (has_lasted && new.name().is_some()).then_some(Overlap { fleet, deploy, scope })
    }

    fn scopes(&self) -> Sides<HistoryScope> {
        self.deploy.spans(self.fleet).map(|span| span.scope(self.scope.from_ms, self.scope.until_ms))
    }

    fn loads_in(&self, scope: &HistoryScope) -> Sides<Load> {
        self.deploy.spans(self.fleet).map(|span| self.fleet.load(span, scope.from_ms, scope.until_ms))
    }

    /// Returns the change of the cost of an instance beyond the causes of the deploy. If it costs 43 % more, and a slower
    /// function adds 10 %, that is 30 %.
    fn change_in(&self, scope: &HistoryScope) -> f64 {
        let cost_ratio = self.loads_in(scope).map(|load| load.per_instance()).ratio();
        cost_ratio / (1.0 + self.deploy.explained_change()) - 1.0
    }

    /// A process that warms up is slower only at first. A rollout adds such processes all the time, so the number of
    /// new instances must also stay within 20 %.
    fn is_slower_throughout(&self) -> bool {
        let instances = self.loads_in(&self.scope).after.instances();
        let min_change = if self.deploy.spread_change.is_some() { CLEARLY_MORE } else { MIN_CHANGE };
        self.scope.parts(3).iter().all(|third| {
            let is_stable = (self.loads_in(third).after.instances() - instances).abs() <= 0.2 * instances;
            is_stable && self.change_in(third) >= min_change
        })
    }

    /// Returns whether the old version has two or more instances, and these still get traffic.
    fn has_baseline(&self) -> bool {
        let old = self.loads_in(&self.scope).before;
        let is_on_standby = old.per_instance() < MIN_TRAFFIC * self.even_share();
        old.instances() >= 1.5 && !is_on_standby
    }

    /// Returns what an instance would cost if all of both versions shared the work evenly.
    ///
    /// That work is the lower of two totals. The present one is too high if the new version is much slower, and the one
    /// before the deploy is too high if the traffic has fallen since.
    fn even_share(&self) -> f64 {
        let spans = self.deploy.spans(self.fleet);
        let deploy_ms = spans.after.from_ms;
        let former_total = self.fleet.load(spans.before, deploy_ms - LASTING_MS, deploy_ms).mean();
        let Sides { before: old, after: new } = self.loads_in(&self.scope);
        former_total.min(old.mean() + new.mean()) / (old.instances() + new.instances())
    }

    /// All functions together always have a share of 100 %. So the shares of this finding are the costs of both versions,
    /// as parts of the new one.
    fn finding(&self, change: f64, error: f64) -> Finding {
        let Sides { before: old, after: new } = self.deploy.spans(self.fleet);
        let Sides { before, after } = self.loads_in(&self.scope);
        let explained = self.deploy.explained_change();
        let whole_change = after.per_instance() / before.per_instance() - 1.0;
        Finding {
            function: ALL_FUNCTIONS.to_owned(),
            version: new.name(),
            previous_version: old.name(),
            since_ms: new.from_ms,
            ended_ms: self.fleet.as_end(self.scope.until_ms),
            shares: Sides {
                before: ShareEstimate { share: 1.0 / (1.0 + change), error: INTERVAL_SCORE * error },
                after: ShareEstimate { share: 1.0, error: 0.0 },
            },
            change,
            measured: Some(MeasuredChange {
                at_equal_load: self.deploy.spread_change,
                ..MeasuredChange::new(whole_change, whole_change - explained, 0.0, explained)
            }),
            cost: before.per_instance() * change * after.instances(),
            instances: InstanceCount {
                affected: (after.instances().round() as u32).max(1),
                total: (before.instances() + after.instances()).round() as u32,
            },
            scopes: self.scopes(),
            evidence: Evidence::AllFunctions,
            ..Finding::default()
        }
    }
}

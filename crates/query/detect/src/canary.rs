//! Finds a version that is slower in all functions than the one that runs beside it. Shares do not show that.

use flamestore_compare::Sides;
use flamestore_model::time::HOUR_MS;
use flamestore_report::regressions::{ALL_FUNCTIONS, InstanceCount, MeasuredChange};

use crate::ShareEstimate;
use crate::amounts::LASTING_MS;
use crate::deploys::{Deploy, MIN_AGE_MS};
use crate::finding::{Evidence, Finding};
use crate::fleet::Fleet;
use crate::history::{History, HistoryScope};
use crate::reader::Reader;
use crate::statistics::CLEAR_SCORE;

/// A version that is slower in all functions must cost this much more. Machines and processes of equal code differ by
/// less, so a canary that needs 10 % more may only run on an older node.
pub const MIN_CHANGE: f64 = 0.2;
/// The relative deviation between instances that is assumed even if none is measured.
const MIN_DEVIATION: f64 = 0.03;
const MAX_INSTANCES: usize = 10;
/// Old instances with less than this part of an even share of their former work are on standby.
const MIN_TRAFFIC: f64 = 1.0 / 3.0;

/// Returns the change that the suspects of a deploy and the work that it has taken over leave. It ends when the versions no longer run side by side.
pub(crate) async fn slower_everywhere<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    deploy: &Deploy,
) -> Result<Option<Finding>, H::Error> {
    let [old, new] = deploy.spans(fleet);
    let last_ms = old.until_ms.min(new.until_ms);
    let from_ms = (new.from_ms + MIN_AGE_MS).max(deploy.contrast.windows.after.scope.from_ms).max(last_ms - HOUR_MS);
    let shared = HistoryScope::all(from_ms, last_ms);
    if shared.length() < LASTING_MS || new.name().is_none() {
        return Ok(None);
    }
    let explained = deploy.explained();
    let loads = |scope: &HistoryScope| [old, new].map(|span| fleet.load(span, scope.from_ms, scope.until_ms));
    let change_in = |scope: &HistoryScope| {
        let [before, after] = loads(scope);
        after.per_instance() / before.per_instance() / (1.0 + explained) - 1.0
    };
    let (change, [before, after]) = (change_in(&shared), loads(&shared));
    // A process that still warms up is slower only at first. During a rollout, the instances are not equally old.
    let holds = shared.parts(3).iter().all(|part| {
        change_in(part) >= MIN_CHANGE
            && (loads(part)[1].instances() - after.instances()).abs() <= 0.2 * after.instances()
    });
    let former = fleet.load(old, new.from_ms - LASTING_MS, new.from_ms);
    // At night all instances have less work.
    let even = former.mean().min(before.mean() + after.mean()) / (before.instances() + after.instances());
    if !holds || !change.is_finite() || before.instances() < 1.5 || before.per_instance() < MIN_TRAFFIC * even {
        return Ok(None);
    }
    let sides = [old, new].map(|span| span.scope(from_ms, last_ms));
    let [olds, news] = reader.instances([&sides[0], &sides[1]], MAX_INSTANCES).await?;
    if olds.len() < 2 {
        return Ok(None);
    }
    let usual = olds.iter().map(|cell| cell.total).sum::<f64>() / olds.len() as f64;
    let squares: f64 = olds.iter().map(|cell| (cell.total / usual).ln().powi(2)).sum();
    // Few instances can be alike by chance.
    let freedom = olds.len() as f64 - 1.0;
    let sampling = 1.0 / olds[0].samples;
    let variance = ((squares / freedom - sampling) * (1.0 + 4.0 / freedom)).max(MIN_DEVIATION.powi(2)) + sampling;
    let error = (variance * (1.0 / before.instances() + 1.0 / news.len().max(1) as f64)).sqrt();
    let total = after.per_instance() / before.per_instance() - 1.0;
    Ok((change.ln_1p() >= CLEAR_SCORE * error).then(|| Finding {
        function: ALL_FUNCTIONS.to_owned(),
        version: new.name(),
        previous_version: old.name(),
        since_ms: new.from_ms,
        ended_ms: Some(last_ms).filter(|last_ms| fleet.continues_after(*last_ms)),
        shares: Sides {
            before: ShareEstimate { share: 1.0 / (1.0 + change), error: 1.96 * error },
            after: ShareEstimate { share: 1.0, error: 0.0 },
        },
        change,
        measured: Some(MeasuredChange::new(total, total - explained, 0.0, explained)),
        cost: before.per_instance() * change * after.instances(),
        instances: InstanceCount {
            affected: (after.instances().round() as u32).max(1),
            total: (before.instances() + after.instances()).round() as u32,
        },
        scopes: sides.into(),
        evidence: Evidence::AllFunctions,
        ..Finding::default()
    }))
}

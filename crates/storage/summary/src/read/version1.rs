//! Gives summaries of version 1 the amounts of today, as far as they have the facts.
//!
//! Their load let each profile stand until the next one, which invents work for a process that is often idle. Their plain
//! sums are exact, so these become the amount, unless the sender pauses or was sampled.

use std::collections::BTreeMap;

use flamestore_flamegraph::CodeCost;
use flamestore_flamegraph::summary::{CodeAmount, LoadRow, Section};
use flamestore_model::senders::Timing;
use flamestore_model::{Fault, Labels, ProfileType, QuantityKind};

use crate::layout::{SummaryTable, Table};

pub(super) fn has_column(table: Table, path: &str) -> bool {
    match table {
        Table(_, SummaryTable::Services) => path != "amount",
        _ => !["estimated_amount", "self_amount", "total_amount", "file"].contains(&path),
    }
}

/// `stored` is the column `amount` of the load.
pub(super) fn set_amounts(sections: &mut [Section], stored: &[f64]) -> Result<(), Fault> {
    for section in sections {
        let rows = stored.get(section.load.start as usize..section.load.end as usize);
        let rows = rows.ok_or_else(|| Fault::corrupt("a summary lacks rows of its load"))?;
        let is_plain_sum = is_rate(section) && !section.has_annotations && !may_pause(section);
        section.amount = if is_plain_sum { section.total as f64 } else { rows.iter().sum() };
    }
    Ok(())
}

/// Scales the load of a section to its amount.
pub(super) fn correct_loads(section: &Section, loads: &mut [LoadRow]) {
    let stored: f64 = loads.iter().map(|load| load.amount).sum();
    if stored <= 0.0 {
        return;
    }
    let measured = if is_rate(section) { section.amount.min(section.total as f64) } else { section.amount };
    for load in loads {
        let share = load.amount / stored;
        load.amount = section.amount * share;
        load.measured_amount = measured * share;
    }
}

pub(super) fn code_amount(section: &Section, cost: CodeCost) -> CodeAmount {
    CodeAmount::of(cost, if section.total > 0 { section.amount / section.total as f64 } else { 0.0 })
}

fn is_rate(section: &Section) -> bool {
    ProfileType::parse(&section.profile_type).is_ok_and(|it| QuantityKind::of(&it) == QuantityKind::Rate)
}

fn may_pause(section: &Section) -> bool {
    let labels: BTreeMap<String, Option<String>> = serde_json::from_str(&section.labels).unwrap_or_default();
    let pairs = labels.iter().map(|(name, value)| (name, value.as_deref().unwrap_or("several")));
    let timing = Timing::of(&Labels::from_pairs(pairs));
    timing.pauses || timing.interval_nanos.is_some()
}

//! Decides for each section of a new summary whether it is copied from earlier summaries or computed from blocks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use flamestore_block::Hidden;
use flamestore_contract::{DeletedPart, SharedLabels, SummaryFiles};
use flamestore_flamegraph::summary::Section;
use flamestore_model::Fault;

use super::{ServiceOutcomes, SummaryJob};
use crate::info::{ListedSummary, SummaryInfo};
use crate::stored::StoredSummary;

/// A day has about twice the functions of an hour, with their hours, and its groups have them several times.
const ROWS_PER_FUNCTION: u64 = 11;

/// The sources of a section.
#[derive(Default)]
pub(super) struct Inputs {
    /// Each with the index of its summary.
    pub(super) sections: Vec<(usize, Section)>,
    /// It is computed from blocks, and `sections` count only if that fails.
    pub(super) is_computed: bool,
    pub(super) rows: u64,
}

/// By profile type and service.
pub(super) type AllInputs = BTreeMap<Arc<str>, BTreeMap<Arc<str>, Inputs>>;

/// `earlier` has whole summaries and parts, and `listed` the entry of each.
pub(super) async fn inputs(
    job: &SummaryJob,
    listed: &[&ListedSummary],
    earlier: &[StoredSummary],
    outcome: &mut ServiceOutcomes,
) -> Result<AllInputs, Fault> {
    // The services of which a deletion or new names change a section.
    let mut all = AllInputs::new();
    let mut affected = BTreeSet::new();
    for (at, (ListedSummary { info, hidden, .. }, summary)) in listed.iter().zip(earlier).enumerate() {
        let sections = match summary.sections().await {
            Err(fault) if fault.is_data_loss() && job.salvages && info.is_divided() => {
                outcome.has_lost_part = true;
                continue;
            }
            sections => sections?,
        };
        for section in sections.iter().filter(|section| job.services.has(&section.service)) {
            let mut deleted = DeletedPart::Nothing;
            let has_blocks = job.has_blocks_of(&section.service);
            for request in hidden {
                // Deleted profiles around the window change its amounts too.
                let range = if has_blocks { info.inputs() } else { request.range };
                deleted = deleted.max(DeletedPart::of(section, info.window(), &request.selector, range)?);
            }
            if deleted != DeletedPart::Nothing {
                affected.insert(section.service.to_string());
                let takes_more = deleted == DeletedPart::Unknown && !has_blocks;
                outcome.deleted.extend(takes_more.then(|| section.service.to_string()));
                continue;
            }
            if has_blocks && !summary.has_current_names(section).await {
                affected.insert(section.service.to_string());
            }
            let inputs = entry(&mut all, &section.profile_type, &section.service);
            inputs.rows = inputs.rows.max(ROWS_PER_FUNCTION * (section.functions.end - section.functions.start));
            inputs.sections.push((at, without_deleted_values(section, info, hidden)?));
        }
    }
    let is_changed =
        |service: &str| job.earlier.iter().all(|it| it.info.is_outdated || it.info.changed.contains(service));
    let is_old_version = job.has_all_blocks && job.earlier.iter().any(|it| !it.info.is_valid());
    let is_needed = |service: &str| is_old_version || is_changed(service) || affected.contains(service);
    for (service, inputs) in all.values_mut().flatten() {
        inputs.is_computed = job.has_blocks_of(service) && is_needed(service);
    }
    let had_sections: BTreeSet<Arc<str>> = all.values().flat_map(BTreeMap::keys).cloned().collect();
    for dataset in job.blocks.iter().flat_map(|block| block.meta().datasets.iter()) {
        let service = &*dataset.service_name;
        if !job.services.has(service) || !is_needed(service) || !dataset.range().overlaps(job.info.inputs()) {
            continue;
        }
        let is_in_window = dataset.range().overlaps(job.info.window());
        outcome.new.extend((!had_sections.contains(service)).then(|| service.to_owned()));
        for profile_type in dataset.profile_types.iter() {
            let inputs = entry(&mut all, profile_type, service);
            if job.has_blocks_of(service) || inputs.sections.is_empty() {
                let stacks = if is_in_window { dataset.rows.stacktraces.count } else { 0 };
                inputs.rows += stacks + dataset.rows.profiles.count / dataset.profile_types.len() as u64;
                inputs.is_computed = true;
            } else if is_in_window && is_changed(service) {
                outcome.late.insert(service.to_owned());
            }
        }
    }
    Ok(all)
}

/// The lists of a section also have the values of profiles near its window. It loses them if those may be deleted.
fn without_deleted_values(section: &Section, info: &SummaryInfo, requests: &[Hidden]) -> Result<Section, Fault> {
    for request in requests.iter().filter(|request| request.range.overlaps(info.inputs())) {
        let labels = SharedLabels::parse(&section.labels)?;
        if labels.matches(&request.selector) != Some(false) {
            return Ok(Section { labels: labels.without_lists(|_| true).to_json().into(), ..section.clone() });
        }
    }
    Ok(section.clone())
}

fn entry<'a>(all: &'a mut AllInputs, profile_type: &str, service: &str) -> &'a mut Inputs {
    all.entry(profile_type.into()).or_default().entry(service.into()).or_default()
}

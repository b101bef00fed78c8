//! Adds minutes and trees to the sections of a day. They come from its blocks, because its hours have neither.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_block::read::restricted_to_services;
use flamestore_contract::SharedLabels;
use flamestore_flamegraph::quantity::{DaySum, FoldOptions, Instance, InstanceSum};
use flamestore_flamegraph::{OrderedTree, Tree, budget};
use flamestore_model::{Fault, Missing, ProfileType, QuantityKind, Selector, TreeQuery};
use flamestore_tasks::try_blocking;
use futures::{StreamExt, TryStreamExt};

use super::{BlockScanner, Build, complete, is_lasting};
use crate::write::{MinutesByService, SectionInput, SummaryWriter};

/// Number of trees that are merged concurrently.
const PARALLEL_TREES: usize = 4;

/// Sorted by service.
pub(super) type Sections = Vec<(Arc<str>, SectionInput)>;

/// The groups of some services.
struct DaySums {
    by_service: BTreeMap<Arc<str>, Vec<(Selector, DaySum)>>,
    bytes: usize,
    max_bytes: usize,
}

impl InstanceSum for DaySums {
    fn add_instance(&mut self, instance: &Instance<'_>) -> Result<(), Fault> {
        let mut groups = self.by_service.get_mut(instance.service()).into_iter().flatten();
        if let Some((_, sum)) = groups.find(|(selector, _)| instance.matches(selector)) {
            self.bytes -= sum.bytes();
            sum.add(instance);
            self.bytes += sum.bytes();
        }
        budget::within(self.bytes, self.max_bytes)
    }
}

impl<S: BlockScanner> Build<'_, S> {
    /// Writes sections with their details. A service gets none if it is too large, or if its blocks differ from its load.
    pub(super) async fn write(&self, mut writer: SummaryWriter, sections: Sections) -> Result<SummaryWriter, Fault> {
        let mut pending = vec![sections];
        while let Some(mut sections) = pending.pop() {
            let sums = match Box::pin(self.day_sums(&sections)).await {
                Err(fault) if is_lasting(&fault) && sections.len() > 1 => {
                    let later = sections.split_off(sections.len() / 2);
                    pending.extend([later, sections]);
                    continue;
                }
                Err(fault) if is_lasting(&fault) => None,
                sums => sums?,
            };
            let profile_type = self.profile_type.to_owned();
            (writer, sections) = try_blocking(move || {
                let minutes = sums.map(|sums| sums.finish(&sections)).unwrap_or_default();
                let places = writer.add_minutes(&profile_type, &minutes)?;
                sections.iter_mut().for_each(|(service, section)| section.minutes = places.get(service).copied());
                Ok((writer, sections))
            })
            .await?;
            writer = Box::pin(self.write_with_trees(writer, sections)).await?;
        }
        Ok(writer)
    }

    async fn write_with_trees(&self, mut writer: SummaryWriter, sections: Sections) -> Result<SummaryWriter, Fault> {
        let reads = Vec::from_iter(sections.into_iter().map(|(service, section)| async move {
            let tree = Box::pin(self.day_tree(&service, section.total)).await?;
            Ok::<_, Fault>((service, section, tree))
        }));
        let mut reads = futures::stream::iter(reads).buffered(PARALLEL_TREES);
        while let Some((service, mut section, tree)) = reads.try_next().await? {
            let profile_type = self.profile_type.to_owned();
            if self.job.info.is_detailed && (tree.is_none() || section.minutes.is_none()) {
                tracing::info!(
                    tenant = %self.tenant, day = %self.job.info.ulid, %service, profile_type,
                    has_tree = tree.is_some(), has_minutes = section.minutes.is_some(),
                    "a service is too large for the details of a day, or its blocks differ from its hours; queries read its samples"
                );
            }
            writer = try_blocking(move || {
                section.tree = tree.as_ref().map(OrderedTree::of);
                writer.add(&profile_type, &service, &section).map(|()| writer)
            })
            .await?;
        }
        Ok(writer)
    }

    /// Returns the tree of a service with its origins, if it is complete and has the total of its section.
    async fn day_tree(&self, service: &Arc<str>, total: i64) -> Result<Option<Tree>, Fault> {
        if !self.job.info.is_detailed {
            return Ok(None);
        }
        let query = TreeQuery { origins: true, ..self.query(self.job.info.window())? };
        let blocks = restricted_to_services(&self.job.blocks_of_day, &(service.clone()..=service.clone()));
        let answer = self.scanner.tree(blocks, query).await;
        if answer.as_ref().is_ok_and(|answer| answer.completeness.lacks(&Missing::Stacks)) {
            return Ok(None);
        }
        match answer.and_then(complete) {
            Err(fault) if is_lasting(&fault) => Ok(None),
            tree => Ok(Some(tree?).filter(|tree| tree.total() == total)),
        }
    }

    async fn day_sums(&self, sections: &Sections) -> Result<Option<DaySums>, Fault> {
        let info = &self.job.info;
        let (true, Ok(profile_type), Some((first, _)), Some((last, _))) =
            (info.is_detailed, ProfileType::parse(self.profile_type), sections.first(), sections.last())
        else {
            return Ok(None);
        };
        let kind = QuantityKind::of(&profile_type);
        let day = info.window();
        let mut sums = DaySums { by_service: BTreeMap::new(), bytes: 0, max_bytes: self.scanner.max_bytes() };
        for (service, section) in sections {
            for selector in group_selectors(section)? {
                let sum = DaySum::new(kind, day);
                sums.bytes += sum.bytes();
                budget::within(sums.bytes, sums.max_bytes)?;
                sums.by_service.entry(service.clone()).or_default().push((selector, sum));
            }
        }
        let timed = TreeQuery { timed: true, ..self.query(info.inputs())? };
        let blocks = restricted_to_services(&self.job.blocks_of_day, &(first.clone()..=last.clone()));
        let options = FoldOptions { kind, range: day, window: day, ends_now: false };
        complete(self.scanner.fold(blocks, &timed, options, sums).await?).map(Some)
    }
}

fn group_selectors(section: &SectionInput) -> Result<Vec<Selector>, Fault> {
    if section.groups.is_empty() {
        return Ok(vec![Selector::default()]);
    }
    let selector = |labels: SharedLabels| Selector { matchers: labels.matchers().collect() };
    section.groups.iter().map(|group| SharedLabels::parse(&group.labels).map(selector)).collect()
}

impl DaySums {
    /// Keeps the services whose minutes fit their loads.
    fn finish(mut self, sections: &Sections) -> MinutesByService {
        let mut found = MinutesByService::new();
        for (service, section) in sections {
            let sums = self.by_service.remove(service).unwrap_or_default();
            let groups = if section.groups.is_empty() { std::slice::from_ref(section) } else { &section.groups };
            let fitted = sums.into_iter().zip(groups).map(|((_, sum), group)| sum.finish().fitted_to(&group.load));
            found.extend(fitted.collect::<Option<_>>().map(|minutes| (service.clone(), minutes)));
        }
        found
    }
}

//! Adds up the sections of earlier summaries: the hours of a day, or the services of an hour that have not changed.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_contract::{CodeDecoder, LoadDecoder, SharedLabels, SummaryFiles};
use flamestore_flamegraph::summary::{CodeTable, CodeValues, Section, SectionScope, is_cpu_time};
use flamestore_model::time::HOUR_NANOS;
use flamestore_model::{Fault, ProfileType};
use flamestore_tasks::blocking;

use super::groups::group_key;
use super::inputs::Inputs;
use super::sums::SectionSums;
use crate::info::{Period, SummaryInfo};
use crate::stored::StoredSummary;

/// By service.
pub(super) type Sums = BTreeMap<Arc<str>, SectionSums>;

/// Copies some services of one profile type.
pub(super) struct Copier<'a> {
    pub(super) info: &'a SummaryInfo,
    pub(super) earlier: &'a [StoredSummary],
    pub(super) batch: &'a [(Arc<str>, Inputs)],
    pub(super) tables: &'a [CodeTable],
}

/// The fetched rows of some sections of one summary.
struct Fetched {
    sections: Vec<Section>,
    loads: LoadDecoder,
    code: Vec<(CodeTable, CodeDecoder)>,
    bucket_nanos: i64,
    /// The number of the hour in its day, if the day keeps the hours of these functions.
    hour: Option<usize>,
}

impl Copier<'_> {
    pub(super) async fn sums(&self) -> Result<Sums, Fault> {
        let mut sums = Sums::new();
        for (summary, sections) in self.sections() {
            let fetched = self.fetch(summary, sections.clone(), self.tables).await?;
            let fetched = Fetched { hour: self.hour_of(summary), ..fetched };
            let add = move || {
                for section in &sections {
                    sums.entry(section.service.clone()).or_default().add_labels(SharedLabels::parse(&section.labels)?);
                }
                fetched.add_to(&mut sums, |sums, at| sums.get_mut(&sections[at].service)).map(|()| sums)
            };
            sums = blocking(add).await??;
        }
        // Without groups, a service loses no data. Queries for their labels then read samples.
        match Box::pin(self.groups()).await {
            Ok(groups) => groups.into_iter().for_each(|(name, it)| sums.entry(name).or_default().groups = it.groups),
            Err(fault) if fault.is_data_loss() => {}
            Err(fault) => return Err(fault),
        }
        Ok(sums)
    }

    /// Returns sums that have only groups. A section without groups is one, because other hours may have further values.
    async fn groups(&self) -> Result<Sums, Fault> {
        let mut sums = Sums::new();
        for (summary, sections) in self.sections() {
            let stored_type = sections[0].profile_type.clone();
            let Ok(profile_type) = ProfileType::parse(&stored_type) else { continue };
            let tables = if is_cpu_time(&profile_type) { self.tables } else { &[] };
            let stored = summary.sections_of(SectionScope::Group, Some(&profile_type)).await?;
            let mut undivided = Vec::new();
            let mut groups = Vec::new();
            for section in sections {
                let labels = SharedLabels::parse(&section.labels)?;
                let own = section.groups_among(&stored);
                for group in own {
                    groups.push((group.clone(), group_key(&labels.of_group(SharedLabels::parse(&group.labels)?))));
                }
                undivided.extend(own.is_empty().then(|| (section, group_key(&labels))));
            }
            for of_scope in [undivided, groups].into_iter().filter(|of_scope| !of_scope.is_empty()) {
                let fetched = self.fetch(summary, of_scope.iter().map(|(it, _)| it.clone()).collect(), tables).await?;
                let add = move || {
                    let mut each = Vec::from_iter(of_scope.iter().map(|(section, key)| {
                        sums.entry(section.service.clone()).or_default().groups.remove(key).unwrap_or_default()
                    }));
                    fetched.add_to(&mut each, |each, at| each.get_mut(at))?;
                    for ((section, key), group) in of_scope.into_iter().zip(each) {
                        sums.entry(section.service).or_default().groups.insert(key, group);
                    }
                    Ok::<_, Fault>(sums)
                };
                sums = blocking(add).await??;
            }
        }
        Ok(sums)
    }

    fn hour_of(&self, summary: &StoredSummary) -> Option<usize> {
        let joins_hours = self.earlier.iter().all(|earlier| earlier.info.period == Period::Hour);
        let nanos = summary.info.window().from_nanos - self.info.window().from_nanos;
        (self.info.is_detailed && joins_hours).then_some((nanos / HOUR_NANOS) as usize)
    }

    /// Returns the summaries that have sections of the batch, in the order of time.
    fn sections(&self) -> Vec<(&StoredSummary, Vec<Section>)> {
        let mut found: Vec<_> = self.earlier.iter().map(|summary| (summary, Vec::new())).collect();
        for (at, section) in self.batch.iter().flat_map(|(_, inputs)| &inputs.sections) {
            found[*at].1.push(section.clone());
        }
        found.retain(|(_, sections)| !sections.is_empty());
        found
    }

    async fn fetch(
        &self,
        summary: &StoredSummary,
        sections: Vec<Section>,
        tables: &[CodeTable],
    ) -> Result<Fetched, Fault> {
        let code: Vec<_> = tables.iter().map(|table| summary.code(*table, sections.clone(), CodeValues::All)).collect();
        let (loads, code) = futures::try_join!(summary.loads(sections.clone()), futures::future::try_join_all(code))?;
        let code = tables.iter().copied().zip(code).collect();
        Ok(Fetched { sections, loads, code, bucket_nanos: self.info.period.bucket_nanos(), hour: None })
    }
}

impl Fetched {
    /// `sums_of` finds the sums for the index of a section.
    fn add_to<T>(self, all: &mut T, sums_of: impl Fn(&mut T, usize) -> Option<&mut SectionSums>) -> Result<(), Fault> {
        (self.loads)(&mut |at, loads| {
            if let Some(sums) = sums_of(all, at) {
                sums.add_section(&self.sections[at], loads, self.bucket_nanos);
            }
            Ok(())
        })?;
        for (table, decode) in self.code {
            decode(&mut |at, rows| {
                let Some(sums) = sums_of(all, at).map(|sums| sums.code(table)) else { return Ok(()) };
                for row in rows.iter().copied() {
                    match (table, self.hour) {
                        (CodeTable::Functions, Some(hour)) => sums.add_of_hour(row, &self.sections[at], hour),
                        _ => sums.add(row),
                    }
                }
                Ok(())
            })?;
        }
        Ok(())
    }
}

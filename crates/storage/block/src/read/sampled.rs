//! Reads the samples of single profiles, in parts of bounded size.

use std::ops::Range;

use flamestore_flamegraph::{SampleCollector, SampleTable};
use flamestore_model::{Fault, Filter, Labels, Select, TreeQuery};
use flamestore_tasks::try_blocking;
use futures::FutureExt;

use crate::layout::Table;
use crate::read::Block;
use crate::read::batches::{Needed, batches_of};
use crate::read::pick::Detail;
use crate::read::pieces::Matching;
use crate::read::samples::{SampleBatch, Wanted};
use crate::refusal::corrupt;

/// Consecutive profiles of a block, which [`Block::samples`] reads together.
#[derive(Debug)]
pub struct SampleRead(Vec<Listed>);

#[derive(Debug, Clone)]
struct Listed {
    dataset: usize,
    labels: Labels,
    time_nanos: i64,
    samples: Range<u64>,
}

impl SampleRead {
    pub fn bytes(&self) -> usize {
        size_of_val(&*self.0)
    }
}

impl Block {
    /// Lists the matching profiles, divided into reads of at most `max_rows` samples or of a single profile.
    pub async fn sample_reads(&self, select: &Select, max_rows: u64) -> Result<Vec<SampleRead>, Fault> {
        let filter = &Filter::new(select);
        let list = async |matching: Vec<Matching>| {
            let mut listed = Vec::new();
            for (of, picked) in matching.iter().zip(self.pick(&matching, filter, Detail::Profiles).await?) {
                let mut profiles = picked.profiles.iter().zip(picked.samples);
                for series in &picked.series {
                    let (dataset, labels) = (of.dataset, of.rows.labels(series.row).to_labels());
                    listed.extend(profiles.by_ref().take(series.profiles).map(|(profile, samples)| Listed {
                        dataset,
                        labels: labels.clone(),
                        time_nanos: profile.time_nanos,
                        samples,
                    }));
                }
            }
            Ok(listed)
        };
        let listed = self.read_profiles(filter, Needed::AllProfiles, |matching| list(matching).boxed()).await?;
        Ok(batches_of(max_rows, listed, |it| it.samples.end - it.samples.start).into_iter().map(SampleRead).collect())
    }

    /// Returns the matching samples of the profiles of a read, in one table for each service.
    pub async fn samples(
        &self,
        SampleRead(profiles): SampleRead,
        query: &TreeQuery,
    ) -> Result<Vec<SampleTable>, Fault> {
        let mut datasets: Vec<usize> = profiles.iter().map(|profile| profile.dataset).collect();
        datasets.dedup();
        let ranges: Vec<Range<u64>> = profiles.iter().map(|profile| profile.samples.clone()).collect();
        let add = |each: &mut Vec<Vec<(u32, i64)>>, profile: usize, samples: SampleBatch<'_>| {
            let to = &mut each[profile];
            samples.each(|stack, value| {
                to.push((stack, value));
                Ok(())
            })
        };
        let filter = Filter::new(&query.select);
        let empty = ranges.iter().map(|rows| Vec::with_capacity((rows.end - rows.start) as usize)).collect();
        let scan = self.scan(Table::Samples, &ranges, &filter, Wanted::Stacks, empty, add);
        let (samples, names) = futures::try_join!(scan.boxed(), self.plain_names_of(&datasets).boxed())?;
        let (stacks, object) = (query.stacks.clone(), self.meta.key(Table::Samples.file()));
        try_blocking(move || {
            let (mut samples, mut tables) = (samples.into_iter(), Vec::new());
            for (profiles, symbols) in profiles.chunk_by(|a, b| a.dataset == b.dataset).zip(names) {
                let mut collector = SampleCollector::new(&symbols, &stacks);
                for (profile, samples) in profiles.iter().zip(samples.by_ref()) {
                    collector.start_profile(&profile.labels, profile.time_nanos);
                    for (stack, value) in samples {
                        let node = symbols.stacks.fn_node.get(stack as usize);
                        collector.add(*node.ok_or_else(|| corrupt(&object, "a stack id is too large"))?, value);
                    }
                }
                tables.push(collector.finish());
            }
            Ok(tables)
        })
        .await
    }
}

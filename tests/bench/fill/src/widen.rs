//! Writes the summaries of a day again, with renamed copies of all their services.

use std::collections::BTreeMap;
use std::fs;

use flamestore_block::BlockCache;
use flamestore_flamegraph::summary::{CodeRow, CodeTable, CodeValues, Section, SectionScope, is_cpu_time};
use flamestore_memory::Scratch;
use flamestore_model::{Fault, ProfileType, TenantId};
use flamestore_objstore::Bucket;
use flamestore_summary::{Period, SUMMARY_VERSION, SectionInput, SummaryInfo, SummaryReader, SummaryWriter};

use crate::rename::Renames;
use crate::{Change, Result, Tenant};

const CACHE_BYTES: u64 = 256 << 20;

/// Takes the day of the target's blocks. To save time, only whole services have functions, and only those of CPU time.
pub(crate) fn summaries(source: &Tenant<'_>, target: &mut Tenant<'_>, changes: &[Change]) -> Result<()> {
    target.remove_summaries()?;
    let day = Period::Day.around(target.index.blocks.first().ok_or("the target has no blocks")?.min_time_nanos);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    for info in source.index.summaries.iter().filter(|info| day.covers(info.window())) {
        let written = runtime.block_on(widened(source, target, info, changes))?;
        target.index.summaries.push(written);
    }
    Ok(())
}

async fn widened(
    source: &Tenant<'_>,
    target: &Tenant<'_>,
    info: &SummaryInfo,
    changes: &[Change],
) -> Result<SummaryInfo> {
    let tenant = TenantId::parse(&source.index.tenant)?;
    let reader = SummaryReader::open(bucket_of(source)?, &tenant, info, BlockCache::new(CACHE_BYTES)).await?;
    let groups = reader.sections_of(SectionScope::Group, None).await?;
    let spill = target.folder.join("spill");
    let mut writer = SummaryWriter::new(&Scratch::new(&spill, "the target"))?;
    for of_type in reader.sections().await?.chunk_by(|a, b| a.profile_type == b.profile_type) {
        let has_functions = is_cpu_time(&ProfileType::parse(&of_type[0].profile_type)?);
        for Change { renames, .. } in changes {
            let mut inputs = copies(&reader, of_type, renames).await?;
            add_code(&reader, CodeTable::Libraries, of_type, renames, &mut inputs).await?;
            if has_functions {
                add_code(&reader, CodeTable::Functions, of_type, renames, &mut inputs).await?;
            }
            let mut by_service = BTreeMap::<&str, Vec<SectionInput>>::new();
            let of_groups: Vec<Section> = of_type.iter().flat_map(|it| it.groups_among(&groups)).cloned().collect();
            for (group, input) in of_groups.iter().zip(copies(&reader, &of_groups, renames).await?) {
                by_service.entry(&group.service).or_default().push(input);
            }
            for (section, input) in of_type.iter().zip(inputs) {
                let groups = by_service.remove(&*section.service).unwrap_or_default();
                let service = renames.of_text(&section.service)?;
                writer.add(&section.profile_type, &service, &SectionInput { groups, ..input })?;
            }
        }
    }
    let written = writer
        .finish(SummaryInfo { version: SUMMARY_VERSION, is_detailed: false, ..info.clone() })?
        .upload(&bucket_of(target)?, &tenant, Vec::new())
        .await?;
    if spill.exists() {
        fs::remove_dir_all(spill)?;
    }
    Ok(written)
}

fn bucket_of(tenant: &Tenant<'_>) -> Result<Bucket> {
    Ok(Bucket::filesystem(tenant.folder.parent().ok_or("a tenant's folder is in no bucket")?)?)
}

/// Returns the sections with their loads.
async fn copies(reader: &SummaryReader, sections: &[Section], renames: &Renames) -> Result<Vec<SectionInput>> {
    let mut inputs = Vec::new();
    for section in sections {
        inputs.push(SectionInput {
            labels: renames.of_text(&section.labels)?,
            times: section.times,
            total: section.total,
            amount: section.amount,
            ..SectionInput::default()
        });
    }
    reader.loads(sections.to_vec()).await?.decode(|at, rows| {
        inputs[at].load = rows.to_vec();
        Ok(())
    })?;
    Ok(inputs)
}

async fn add_code(
    reader: &SummaryReader,
    table: CodeTable,
    sections: &[Section],
    renames: &Renames,
    inputs: &mut [SectionInput],
) -> Result<()> {
    let renamed = |text: &str| renames.of_text(text).map_err(|error| Fault::invalid(error.to_string()));
    reader.code(table, sections.to_vec(), CodeValues::All).await?.decode(&mut |at, rows| {
        let input = &mut inputs[at];
        let sums = if table == CodeTable::Functions { &mut input.functions } else { &mut input.libraries };
        for row in rows {
            sums.add(CodeRow { function: &renamed(row.function)?, library: &renamed(row.library)?, ..*row });
        }
        Ok(())
    })?;
    Ok(())
}

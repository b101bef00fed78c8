//! Reads the functions of a summary that has several row groups and pages, and more names than fit into a dictionary.

use flamestore_block::BlockCache;
use flamestore_flamegraph::CodeCost;
use flamestore_flamegraph::summary::{CodeAmount, CodeRow, CodeTable, CodeValues, Section, function_id};
use flamestore_memory::Scratch;
use flamestore_model::TenantId;
use flamestore_model::frame::CodeKind;
use flamestore_objstore::Bucket;
use flamestore_summary::{SUMMARY_VERSION, SectionInput, SummaryInfo, SummaryReader, SummaryWriter};
use serde_json::json;

const TYPES: [&str; 2] = ["memory:alloc_space:bytes:space:bytes", "process_cpu:cpu:nanoseconds:cpu:nanoseconds"];
const SERVICES: usize = 9;
const FUNCTIONS: usize = 9_000;

/// The first third is common to all services.
fn name(service: usize, function: usize) -> String {
    let owner = if function < FUNCTIONS / 3 { 0 } else { service };
    format!("example.com/größe/{function:05}/a/rather/long/path/of/service{owner}.Handle")
}

fn library(function: usize) -> String {
    format!("library{}", function / 700)
}

fn section(service: usize) -> SectionInput {
    let mut input = SectionInput::default();
    for function in 0..FUNCTIONS {
        input.functions.add(CodeRow {
            function: &name(service, function),
            file: ["", "a.py"][function % 2],
            library: &library(function),
            kind: [CodeKind::Own, CodeKind::Runtime][function % 2],
            cost: CodeCost { self_value: service as i64, total: function as i64 },
            amount: CodeAmount { own: service as f64, total: function as f64 },
        });
    }
    input
}

async fn stored() -> SummaryReader {
    let dir = tempfile::tempdir().unwrap();
    let mut writer = SummaryWriter::new(&Scratch::new(dir.path(), "test")).unwrap();
    for profile_type in TYPES {
        for service in 0..SERVICES {
            writer.add(profile_type, &service.to_string(), &section(service)).unwrap();
        }
    }
    let info = json!({"version": SUMMARY_VERSION, "ulid": "01KAHVBV00DDGV35MZQEJ4MD8Y", "period": "day"});
    let info: SummaryInfo = serde_json::from_value(info).unwrap();
    let bucket = Bucket::in_memory();
    let tenant = TenantId::anonymous();
    let info = writer.finish(info).unwrap().upload(&bucket, &tenant, Vec::new()).await.unwrap();
    SummaryReader::open(bucket, &tenant, &info, BlockCache::new(1 << 20)).await.unwrap()
}

#[tokio::test]
async fn chosen_sections_have_their_functions_by_name_and_by_id() {
    let reader = stored().await;
    for of_type in reader.sections().await.unwrap().chunks(SERVICES) {
        let services = [0, 4, 5, 8];
        let sections: Vec<Section> = services.iter().map(|service| of_type[*service].clone()).collect();
        let mut ids = Vec::new();
        let code = reader.code(CodeTable::Functions, sections.clone(), CodeValues::All).await.unwrap();
        code.decode(&mut |at, rows| {
            for row in rows {
                let function = ids.len() % FUNCTIONS;
                assert_eq!([row.function, row.library], [name(services[at], function), library(function)]);
                assert_eq!(row.file, ["", "a.py"][function % 2]);
                assert_eq!(row.kind, [CodeKind::Own, CodeKind::Runtime][function % 2]);
                assert_eq!([row.cost.self_value, row.cost.total], [services[at] as i64, function as i64]);
                ids.push((at, row.id(), CodeAmount { own: services[at] as f64, total: function as f64 }));
            }
            Ok(())
        })
        .unwrap();
        assert_eq!(ids.len(), services.len() * FUNCTIONS);

        let mut stored_ids = Vec::new();
        let amounts = reader.function_amounts(sections.clone()).await.unwrap();
        amounts
            .decode(&mut |at, rows| {
                stored_ids.extend(rows.iter().map(|row| (at, row.id, row.amount)));
                Ok(())
            })
            .unwrap();
        assert!(stored_ids == ids);

        let rows = sections.iter().flat_map(|section| section.functions.clone());
        let all = rows.zip(ids).map(|(row, (_, id, amount))| (row, id, amount.total));
        let expected = Vec::from_iter(all.filter(|(_, _, total)| library(*total as usize).ends_with('2')));
        let totals = reader.function_totals(sections).await.unwrap().decode(|library| library.ends_with('2')).unwrap();
        assert!(!expected.is_empty() && totals.iter().map(|it| (it.row, it.id, it.amount.total)).eq(expected));
    }
}

#[test]
fn the_id_of_a_function_is_that_of_the_format() {
    // From Python's xxhash.
    assert_eq!(function_id("handle", "shop", "views.py"), 0xc5e7_930d_8405_376b);
}

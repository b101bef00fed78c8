//! Tests a query for origins in a process that has little memory.

use flamestore_contract::Query;
use flamestore_model::{Labels, Point, ProfileId, Select, TimeRange, TreeQuery};
use flamestore_stacks::tables::NO_MAPPING;
use flamestore_stacks::{Function, Line, Location, Symbols};

use crate::senders::{CPU, START};
use crate::store::{Row, Store};

/// Returns one stack with a function of its own in each frame.
fn deep_stack(frames: u32) -> Symbols {
    let mut symbols = Symbols::default();
    for id in 0..frames {
        let name = symbols.strings.push(&format!("f{id}"));
        symbols.functions.push(Function { name, system_name: name, filename: 0, start_line: 0 });
        symbols.lines.push(Line { function: id, line: 0 });
        let location = Location { mapping: NO_MAPPING, address: 0, is_folded: false, first_line: id, end_line: id + 1 };
        symbols.locations.push(location);
        symbols.stacks.parent.push(id);
        symbols.stacks.location.push(id);
        symbols.stacks.fn_node.push(symbols.fn_tree.push(id, name));
    }
    symbols
}

#[tokio::test]
async fn a_tree_lacks_its_origins_if_only_the_names_fit_into_memory() {
    let mut store = Store { symbols: deep_stack(2_000), ..Store::new() };
    let point = Point { time_nanos: START, duration_nanos: 0, total: 7, profile_id: ProfileId::v7(0, 1) };
    let labels = Labels::from_pairs([("__profile_type__", CPU)]);
    store.write(&[Row { labels, point, span_id: 0, annotation: None }]).await;

    let query = TreeQuery { origins: true, ..TreeQuery::whole(Select::everything(TimeRange::ALL)) };
    for (max_merge_bytes, lacks_origins) in [(1 << 20, false), (32 << 10, true)] {
        let (answer, _) = store.answer(Query::Tree(query.clone()), max_merge_bytes).await;
        let tree = answer.tree().unwrap().value;
        assert_eq!((tree.total(), tree.lacks_origins()), (7, lacks_origins));
    }
}

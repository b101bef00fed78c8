//! Tests a query for origins in a process that has little memory.

use flamestore_contract::Query;
use flamestore_model::{Labels, Missing, Point, ProfileId, Select, TimeRange, TreeQuery};

use crate::senders::{CPU, START};
use crate::store::{Row, Store, deep_stack};

#[tokio::test]
async fn a_tree_lacks_its_origins_if_only_the_names_fit_into_memory() {
    let mut store = Store { symbols: deep_stack(2_000), ..Store::new() };
    let point = Point { time_nanos: START, duration_nanos: 0, total: 7, profile_id: ProfileId::v7(0, 1) };
    let labels = Labels::from_pairs([("__profile_type__", CPU)]);
    store.write(&[Row { labels, point, span_id: 0, annotation: None }]).await;

    let query = TreeQuery { origins: true, ..TreeQuery::whole(Select::everything(TimeRange::ALL)) };
    for (max_merge_bytes, lacks_origins) in [(1 << 20, false), (32 << 10, true)] {
        let (answer, _) = store.answer(Query::Tree(query.clone()), max_merge_bytes).await;
        assert_eq!(answer.completeness.lacks(&Missing::Stacks), lacks_origins);
        let tree = answer.tree().unwrap().value;
        assert_eq!((tree.total(), tree.lacks_origins()), (7, lacks_origins));
    }
}

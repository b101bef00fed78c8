//! A clock that jumps does not delete what is not expired.

use std::time::Duration;

use flamestore_index::Index;

use crate::same::{filled, live};
use crate::support::{World, runtime, tenant_of};

const YEAR: Duration = Duration::from_secs(365 * 86_400);

async fn clean(world: &World, times: u32) {
    for _ in 0..times {
        world.compactor().clean_all().await.unwrap();
        world.clock.advance(Duration::from_secs(60));
    }
}

#[test]
fn a_clock_that_jumps_ahead_for_a_while_deletes_nothing() {
    runtime().block_on(async {
        let world = filled(|_| {}).await;
        clean(&world, 1).await;
        let before = live(&world, 0).await;
        world.clock.jump_ahead(YEAR);
        clean(&world, 10).await;
        assert_eq!(live(&world, 0).await, before);
        world.clock.jump_back(YEAR);
        clean(&world, 2).await;
        world.check("afterwards").await;
        // A jump that lasts for the deletion delay is believed.
        world.clock.jump_ahead(YEAR);
        clean(&world, 35).await;
        assert_eq!(live(&world, 0).await, []);
    });
}

#[test]
fn blocks_marked_by_a_process_whose_clock_was_ahead_come_back() {
    runtime().block_on(async {
        let mut world = filled(|_| {}).await;
        clean(&world, 1).await;
        let before = live(&world, 0).await;
        world.clock.jump_ahead(YEAR);
        world.crash().await;
        clean(&world, 2).await;
        assert_eq!(live(&world, 0).await, [], "a new process knows only this time");
        world.clock.jump_back(YEAR);
        // Also if the tenant is idle.
        world.compactor().clean_changed(false).await.unwrap();
        assert_eq!(live(&world, 0).await, before);
        world.check("back").await;
        world.crash().await;
        world.check("after a restart").await;
        // At the right time, expired blocks and their bytes are deleted.
        world.clock.advance(Duration::from_secs(2 * 86_400));
        clean(&world, 35).await;
        assert_eq!(world.bucket.list_dirs("tenant-0/blocks").await.unwrap(), [] as [String; 0]);
    });
}

#[test]
fn only_the_time_up_to_a_block_that_a_wrong_clock_has_deleted_stays_evicted() {
    runtime().block_on(async {
        for position in [0, 2, 5] {
            let mut world = filled(|_| {}).await;
            clean(&world, 1).await;
            let mut before = live(&world, 0).await;
            before.sort_by_key(|meta| meta.max_time_nanos);
            let deleted = &before[position];
            world.clock.jump_ahead(YEAR);
            world.crash().await;
            clean(&world, 2).await;
            // The deletion of a block begins with this file.
            world.bucket.delete(&format!("tenant-0/blocks/{}/meta.json", deleted.ulid)).await.unwrap();
            world.clock.jump_back(YEAR);
            clean(&world, 1).await;
            let view = Index::new(world.bucket.clone(), tenant_of(0), world.clock.clone()).view(4).await.unwrap();
            assert_eq!(view.live.len(), before.len() - 1);
            assert_eq!(view.snapshot.evicted_until_nanos, Some(deleted.max_time_nanos), "block {position}");
        }
    });
}

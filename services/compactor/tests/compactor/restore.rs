//! A corrected retention restores the blocks that a wrong one has marked.

use std::collections::BTreeMap;
use std::time::Duration;

use flamestore_admin::receipt::DeletionState;
use flamestore_limits::Limits;

use crate::same::{filled, live};
use crate::support::{World, runtime, tenant_of};

/// Sets the retention of tenant 0, or restores the default. Then cleans the tenants that are not idle.
async fn keep(world: &World, period: Option<&str>) {
    let overrides = &world.compactor().admin.parts.overrides;
    let limits = |period: &str| {
        let mut limits = Limits::clone(overrides.defaults());
        limits.set("compactor_blocks_retention_period", &period.into()).unwrap();
        (tenant_of(0), limits)
    };
    overrides.replace(BTreeMap::from_iter(period.map(limits)));
    for _ in 0..2 {
        world.compactor().clean_changed(false).await.unwrap();
        world.clock.advance(Duration::from_secs(1));
    }
}

#[test]
fn marked_blocks_return_as_far_as_the_present_retention_keeps_them() {
    runtime().block_on(async {
        let mut world = filled(|_| {}).await;
        keep(&world, None).await;
        let all = live(&world, 0).await;
        keep(&world, Some("6m")).await;
        assert_eq!(live(&world, 0).await, []);
        // The six blocks end 180 to 175 minutes ago.
        keep(&world, Some("177m30s")).await;
        assert_eq!(live(&world, 0).await.len(), 3);
        keep(&world, None).await;
        assert_eq!(live(&world, 0).await, all);
        world.check("restored").await;
        world.clock.advance(Duration::from_secs(3600));
        world.crash().await;
        keep(&world, None).await;
        world.check("after the deletion delay").await;
    });
}

#[test]
fn deletions_that_were_requested_in_the_meantime_stay_in_force() {
    runtime().block_on(async {
        let mut world = filled(|_| {}).await;
        keep(&world, None).await;
        keep(&world, Some("6m")).await;
        let selector = "{service_name=\"svc-0\"}";
        world.compactor().admin.delete(&tenant_of(0), selector, 0, i64::MAX / 1_000_000).await.unwrap();
        world.pushed.retain(|profile| profile.tenant != 0 || profile.service != 0);
        keep(&world, None).await;
        world.check("restored without the deleted profiles").await;
        world.compactor().compact_all().await.unwrap();
        world.clock.advance(Duration::from_secs(3600));
        keep(&world, None).await;
        world.crash().await;
        world.check("rewritten").await;
        assert_eq!(world.compactor().admin.deletions(&tenant_of(0)).await.unwrap()[0].state, DeletionState::Done);
    });
}

#[test]
fn a_removed_tenant_does_not_return() {
    runtime().block_on(async {
        let mut world = filled(|_| {}).await;
        keep(&world, None).await;
        keep(&world, Some("6m")).await;
        world.compactor().admin.remove_tenant(&tenant_of(0)).await.unwrap();
        world.pushed.retain(|profile| profile.tenant != 0);
        keep(&world, None).await;
        world.check("removed").await;
    });
}

//! Deletes expired and replaced debug information.

use flamestore_admin::Admin;
use flamestore_server::Context;
use flamestore_tasks::Periodic;
use flamestore_telemetry::metrics::{gauge, metrics};

use crate::idle::CHECK_EVERY;

metrics! {
    pub(crate) struct SweepMetrics("debug information") {
        /// Build ids with a lookup table, at the compactor's last sweep.
        files: Gauge = "flamestore_debuginfo_files";
        /// Total size of the lookup tables, at the compactor's last sweep.
        stored_bytes: Gauge = "flamestore_debuginfo_stored_bytes";
    }
}

/// Sweeps as often as idle tenants are checked, because each sweep lists the tables of every tenant that has any.
pub(crate) async fn sweep_periodically(context: &Context, admin: &Admin) {
    let (config, metrics) = (&context.config.compactor, context.metrics.get::<SweepMetrics>());
    if !config.block_cleanup_enabled {
        return;
    }
    let sweep = || async {
        let swept = async { context.debuginfo()?.sweep(admin.deletion_clock.now_millis()).await };
        match swept.await {
            Ok(totals) => {
                metrics.files.set(gauge(totals.files));
                metrics.stored_bytes.set(gauge(totals.table_bytes));
            }
            Err(fault) => {
                tracing::warn!(target: "compactor", %fault, "compactor: cleanup of debug information failed; it will be retried");
            }
        }
    };
    Periodic::pausing(config.cleanup_interval.saturating_mul(CHECK_EVERY as u32)).run(sweep).await;
}

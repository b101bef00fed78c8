//! Deletes expired and replaced debug information.

use flamestore_admin::Admin;
use flamestore_server::Context;
use flamestore_telemetry::metrics::gauge;

use crate::idle::CHECK_EVERY;

/// Sweeps as often as idle tenants are checked, because each sweep lists the tables of every tenant that has any.
pub(crate) async fn sweep_periodically(context: &Context, admin: &Admin) {
    let (config, metrics) = (&context.config.compactor, &context.metrics.debuginfo);
    if !config.block_cleanup_enabled {
        return;
    }
    loop {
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
        tokio::time::sleep(config.cleanup_interval.saturating_mul(CHECK_EVERY as u32)).await;
    }
}

//! Lets deletions flush a store.

use std::sync::Arc;

use async_trait::async_trait;
use flamestore_admin::Flush;
use flamestore_engine::Engine;
use flamestore_model::{Fault, TenantId};

pub(crate) struct EngineFlusher(pub(crate) Arc<Engine>);

#[async_trait]
impl Flush for EngineFlusher {
    async fn flush(&self, _: &TenantId) -> Result<(), Fault> {
        self.0.flush().await
    }
}

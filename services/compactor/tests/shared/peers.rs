//! Lets deletions flush a store.

use std::sync::Arc;

use async_trait::async_trait;
use flamestore_admin::DeletionPeers;
use flamestore_engine::Engine;
use flamestore_model::{Fault, TenantId};

pub(crate) struct OneEngine(pub(crate) Arc<Engine>);

#[async_trait]
impl DeletionPeers for OneEngine {
    async fn flush(&self, _: &TenantId) -> Result<(), Fault> {
        self.0.end_segment().await;
        self.0.flush().await
    }
}

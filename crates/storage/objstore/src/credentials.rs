//! The source of the credentials of a remote store, so that its failure is not taken for one of the store.

use flamestore_model::{Fault, FaultId};
use futures::future::{BoxFuture, FutureExt};
use object_store::CredentialProvider;

use crate::refusal;

type Fetch = Box<dyn Fn() -> BoxFuture<'static, object_store::Result<()>> + Send + Sync>;

pub(crate) struct CredentialSource {
    pub(crate) name: &'static str,
    fetch: Fetch,
}

impl CredentialSource {
    pub(crate) fn new<T: 'static>(
        name: &'static str,
        provider: std::sync::Arc<dyn CredentialProvider<Credential = T>>,
    ) -> Self {
        let fetch = move || {
            let provider = provider.clone();
            async move { provider.get_credential().await.map(drop) }.boxed()
        };
        CredentialSource { name, fetch: Box::new(fetch) }
    }

    /// Fetches the credentials. The client of the store then has them in its cache.
    pub(crate) async fn check(&self) -> Result<(), Fault> {
        (self.fetch)().await.map_err(|error| {
            let message = format!(
                "the bucket's self-test: cannot get credentials from {}: {}",
                self.name,
                refusal::cause(&error)
            );
            Fault::of(FaultId::BucketFailing, message).caused_by(error)
        })
    }
}

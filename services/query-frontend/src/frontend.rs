//! The state that all query endpoints share.

use std::sync::Arc;

use flamestore_analysis::frontend::Analyzer;

pub struct Frontend(pub(crate) Arc<Analyzer>);

impl std::ops::Deref for Frontend {
    type Target = Arc<Analyzer>;

    fn deref(&self) -> &Arc<Analyzer> {
        &self.0
    }
}

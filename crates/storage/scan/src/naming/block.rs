//! Names the symbols of one read of a block, and collects the tables on which its result depends.

use std::fmt;
use std::sync::Arc;

use flamestore_block::{NameSources, Naming};
use flamestore_memory::Reservation;
use flamestore_model::{Fault, Symbolizer};
use flamestore_stacks::native::{AddedNames, UsedTables};
use flamestore_stacks::{Reinterned, Symbols};
use futures::future::BoxFuture;

use crate::naming::{NamedSymbols, QueryTables, StoredSymbols};
use crate::select::memory::{Costs, grow};

pub(crate) struct BlockNaming {
    tables: Arc<QueryTables>,
    used: parking_lot::Mutex<UsedTables>,
    costs: Costs,
    /// The memory of the read.
    memory: tokio::sync::Mutex<Reservation>,
}

impl BlockNaming {
    /// `memory` is the reservation for the stored symbols. It grows with the names.
    pub(crate) fn new(tables: Arc<QueryTables>, costs: Costs, memory: Reservation) -> Arc<Self> {
        Arc::new(BlockNaming { tables, used: Default::default(), costs, memory: tokio::sync::Mutex::new(memory) })
    }

    pub(crate) fn used_tables(&self) -> UsedTables {
        self.used.lock().clone()
    }
}

impl StoredSymbols for Symbols {
    fn with<T>(&self, read: impl FnOnce(&Symbols) -> T) -> T {
        read(self)
    }
}

impl Naming for BlockNaming {
    fn symbolizer(&self) -> BoxFuture<'_, Option<&dyn Symbolizer>> {
        Box::pin(self.tables.symbolizer())
    }

    fn name(&self, stored: Arc<Symbols>) -> BoxFuture<'_, Option<(Reinterned, NameSources)>> {
        Box::pin(async move {
            let NamedSymbols { interner, tables } = self.tables.extend(NamedSymbols::default(), stored.clone()).await?;
            let added = AddedNames::between(&stored, interner.symbols());
            Some((interner.finish(), NameSources { tables, added }))
        })
    }

    fn record(&self, sources: NameSources) -> BoxFuture<'_, Result<(), Fault>> {
        let mut used = self.used.lock();
        *used = UsedTables::union([&*used, &sources.tables]);
        let bytes = self.costs.of_added(sources.added);
        Box::pin(async move {
            let mut memory = self.memory.lock().await;
            grow(&mut memory, bytes).await
        })
    }
}

impl fmt::Debug for BlockNaming {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "BlockNaming({})", self.tables.tenant)
    }
}
